//! Moves every holder of rows to the bases of a new checkpoint, in one step.

use super::{Base, Rows, TableSnapshot};
use crate::ordered::OrderedMap;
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
}

impl Rebase {
    /// Adds a base that has the rows of `image`.
    pub fn add(&mut self, image: TableSnapshot, base: Rc<Base>) {
        if let Some(address) = image.base().map(|old| Rc::as_ptr(old).addr())
            && let Some(bucket) = self.successors.get_mut(address % BUCKETS)
        {
            bucket.insert(address, Successor { image, base });
        }
    }

    /// The successor of a base, and its rows as an overlay on that base.
    pub fn successor(&self, old: &Rc<Base>) -> Option<(&Rc<Base>, &TableSnapshot)> {
        let address = Rc::as_ptr(old).addr();
        let successor = self.successors.get(address % BUCKETS)?.get(&address)?;
        Some((&successor.base, &successor.image))
    }

    /// Moves rows to the successor of their base, if it has one.
    pub fn rows(&self, rows: &mut Rows) {
        if let Some((base, image)) = rows.base().and_then(|old| self.successor(old)) {
            *rows = rows.rebased(&image.part(&rows.hashes()), base);
        }
    }

    /// The same for each partition of a snapshot.
    pub fn snapshot(&self, snapshot: &mut TableSnapshot) {
        snapshot.partitions_mut().for_each(|rows| self.rows(rows));
    }
}
