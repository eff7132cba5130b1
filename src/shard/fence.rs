//! Decides which rows may be written now: the served range, the hold of a split, and row locks. TTL obeys it too.

use super::map::HashRange;
use super::rows::RowId;
use crate::cluster::ExpiryFilter;
use crate::replica::{Canary, is_in};
use crate::table::{RowKey, TableId};
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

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
}

impl ExpiryFilter for Fence {
    fn may_delete(&self, table: TableId, key: &RowKey) -> bool {
        let is_free = || !self.is_exclusive.get() && !self.is_locked(&RowId::new(table, key.bytes.as_bytes()));
        self.serves(key.hash.0) && !self.holds(key.hash.0) && is_free() || is_in(Canary::ExpireAnyRow)
    }
}
