//! Moves every holder of rows to the bases of a new checkpoint, in one step.

use super::{Base, Rows, TableSnapshot};
use crate::ordered::OrderedMap;
use std::cell::RefCell;
use std::rc::Rc;

/// An insertion into an [`OrderedMap`] takes linear time, so thousands of bases are divided among several.
const BUCKETS: usize = 31;

/// The successor of each base that a checkpoint has replaced.
#[derive(Debug, Default)]
pub struct Rebase {
    /// By the address of the old base.
    successors: [OrderedMap<usize, Successor>; BUCKETS],
}

#[derive(Debug)]
struct Successor {
    /// The rows of `base`, as an overlay on the old one.
    image: TableSnapshot,
    base: Rc<Base>,
    /// By its first hash, the partition that was moved last: before and after.
    moved: RefCell<OrderedMap<u64, (Rows, Rows)>>,
}

impl Rebase {
    /// Adds a base that has the rows of `image`.
    pub fn add(&mut self, image: TableSnapshot, base: Rc<Base>) {
        if let Some(address) = image.base().map(|old| Rc::as_ptr(old).addr())
            && let Some(bucket) = self.successors.get_mut(address % BUCKETS)
        {
            let moved = RefCell::default();
            bucket.insert(address, Successor { image, base, moved });
        }
    }

    /// The successor of a base, and its rows as an overlay on that base.
    pub fn successor(&self, old: &Rc<Base>) -> Option<(&Rc<Base>, &TableSnapshot)> {
        self.find(old).map(|successor| (&successor.base, &successor.image))
    }

    fn find(&self, old: &Rc<Base>) -> Option<&Successor> {
        let address = Rc::as_ptr(old).addr();
        self.successors.get(address % BUCKETS)?.get(&address)
    }

    /// Moves rows to the successor of their base, if it has one. The holders of a partition have nearly the same version, so each is
    /// derived from the previous one. They then keep sharing their trees, and the next commit compares only its own changes.
    pub fn rows(&self, rows: &mut Rows) {
        let Some(Successor { image, base, moved }) = rows.base().and_then(|old| self.find(old)) else {
            return;
        };
        let (hashes, mut moved) = (rows.hashes(), moved.borrow_mut());
        let rebased = match moved.get(hashes.start()).filter(|(other, _)| other.hashes() == hashes) {
            Some((other, rebased)) => rows.rebased_like(other, rebased.clone()),
            None => rows.rebased(&image.part(&hashes), base),
        };
        moved.insert(*hashes.start(), (std::mem::replace(rows, rebased.clone()), rebased));
    }

    /// The same for each partition of a snapshot.
    pub fn snapshot(&self, snapshot: &mut TableSnapshot) {
        snapshot.partitions_mut().for_each(|rows| self.rows(rows));
    }
}
