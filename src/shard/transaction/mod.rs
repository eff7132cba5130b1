//! Transactions across shards. The owner of the first key leads.
//!
//! A write transaction is a two-phase commit with presumed abort (`lead`, `participant`). Rows are locked from prepare to decide
//! (`locking`), so transactions are serializable. A read transaction reads and then validates, and takes locks only after a conflict (`read`).

mod lead;
mod locking;
mod participant;
mod read;
pub mod tokens;

pub use lead::{Decision, Inquire, write};
pub use locking::{QueuedPrepare, ShrinkingPrepare};
pub use participant::{Commit, Decide, Locks, Prepare, Vote};
pub use read::{Observation, Observe, Validate, read};

use super::map::ShardNumber;
use super::node::Node;
use super::rows::RowId;
use crate::ordered::OrderedMap;
use crate::time::Time;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// Identifies one attempt at a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TransactionId {
    pub lead: ShardNumber,
    random: u64,
}

impl TransactionId {
    fn new(node: &Node) -> Self {
        let (lead, random) = (node.number(), node.random().bits());
        TransactionId { lead, random }
    }
}

/// The transactions in which a shard takes part.
#[derive(Debug, Default)]
pub struct Transactions {
    /// Those that it leads, until they have ended.
    attempts: OrderedMap<TransactionId, lead::Attempt>,
    /// Those that have locked rows here.
    prepared: OrderedMap<TransactionId, participant::Locks>,
    /// The read transactions that have not validated yet.
    watches: OrderedMap<TransactionId, read::Watch>,
}

impl Transactions {
    /// Whether it has locks or a decision to resolve.
    pub fn is_busy(&self) -> bool {
        !self.attempts.is_empty() || !self.prepared.is_empty()
    }

    /// Whether a lock, or the first key of a transaction that it leads, is at or above a hash.
    pub fn has_any_from(&self, hash: u64) -> bool {
        let mut locked = self.prepared.values().flat_map(|locks| &locks.rows);
        self.attempts.values().any(|attempt| attempt.hash >= hash) || locked.any(|row| row.hash() >= hash)
    }

    /// When its oldest lock was taken.
    pub fn locked_since(&self) -> Option<Time> {
        self.prepared.values().map(|locks| locks.since).min()
    }

    /// Notes that a row has changed.
    pub fn invalidate(&mut self, row: &RowId) {
        self.watches.iter_mut().for_each(|(_, watch)| watch.invalidate(row));
    }
}

/// Restores the stored locks and decisions, and resumes their resolution.
pub fn recover(node: &Rc<Node>, now: Time) -> Option<()> {
    lead::recover(node)?;
    participant::recover(node, now)
}
