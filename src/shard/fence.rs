//! Decides which rows may be written now: the served range, the hold of a split, and row locks. TTL obeys it too.

use super::map::HashRange;
use super::rows::RowId;
use crate::cluster::ExpiryFilter;
use crate::replica::{Canary, is_in};
use crate::table::{RowKey, TableId};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

/// The operations that a split blocks while it hands over the hashes from a cut on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Hold {
    /// Nothing.
    #[default]
    None,
    /// New writes and prepares in that range.
    Writes(u64),
    /// Also all index changes and catalog changes.
    All(u64),
}

#[derive(Debug, Default)]
pub struct Fence {
    /// The stored range, while the shard is active.
    pub served: Cell<Option<HashRange>>,
    pub hold: Cell<Hold>,
    /// The rows of prepared transactions.
    pub locks: RefCell<BTreeSet<RowId>>,
    /// The rows of each request that waits for locks, in the order in which they are served.
    waiters: RefCell<VecDeque<Rc<[RowId]>>>,
    /// Set once the shard is known to have been rolled back.
    pub is_rolled_back: Cell<bool>,
    /// Set while the outbox has no room for deletions.
    pub is_outbox_full: Cell<bool>,
    /// Set while a task waits for work that it has submitted to the cluster. Nothing else may run until it continues.
    pub is_exclusive: Cell<bool>,
}

impl Fence {
    pub fn serves(&self, hash: u64) -> bool {
        self.served.get().is_some_and(|range| range.contains(hash))
    }

    pub fn holds(&self, hash: u64) -> bool {
        match self.hold.get() {
            Hold::None => false,
            Hold::Writes(cut) | Hold::All(cut) => hash >= cut,
        }
    }

    pub fn holds_all(&self) -> bool {
        matches!(self.hold.get(), Hold::All(_))
    }

    pub fn is_locked(&self, row: &RowId) -> bool {
        self.locks.borrow().contains(row)
    }

    pub fn are_unlocked(&self, rows: &[RowId]) -> bool {
        !rows.iter().any(|row| self.is_locked(row))
    }

    /// Queues a request for rows. It must drop the result as soon as it is next, or it blocks the others.
    pub fn enqueue(&self, rows: &[RowId], has_priority: bool) -> Waiter<'_> {
        let (rows, mut waiters) = (Rc::<[RowId]>::from(rows), self.waiters.borrow_mut());
        match has_priority {
            true => waiters.push_front(Rc::clone(&rows)),
            false => waiters.push_back(Rc::clone(&rows)),
        }
        Waiter { fence: self, rows }
    }
}

/// A place in the queue for locks.
pub struct Waiter<'a> {
    fence: &'a Fence,
    rows: Rc<[RowId]>,
}

impl Waiter<'_> {
    /// Whether it is the first whose rows are all unlocked. So a lock that is stuck delays only the requests for its row.
    pub fn is_next(&self) -> bool {
        let (fence, waiters) = (self.fence, self.fence.waiters.borrow());
        let mut earlier = waiters.iter().take_while(|rows| !Rc::ptr_eq(rows, &self.rows));
        fence.are_unlocked(&self.rows) && !earlier.any(|rows| fence.are_unlocked(rows))
    }
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        (self.fence.waiters.borrow_mut()).retain(|rows| !Rc::ptr_eq(rows, &self.rows));
    }
}

impl ExpiryFilter for Fence {
    fn may_delete(&self, table: TableId, key: &RowKey) -> bool {
        let is_free = || !self.is_exclusive.get() && !self.is_locked(&RowId::new(table, key.bytes.as_bytes()));
        let is_served = self.serves(key.hash.0) && !self.is_rolled_back.get();
        is_served && !self.is_outbox_full.get() && !self.holds(key.hash.0) && is_free() || is_in(Canary::ExpireAnyRow)
    }
}
