//! A transaction's questions to a partition, and their answers.

use super::id::{Part, PartitionId, SequenceNumber, TransactionId};
use crate::error::CancellationReason;
use crate::request::plan::{Write, Written};
use crate::rows::{Base, Row};
use crate::value::key::{KeyRange, OrderedBytes};
use std::rc::Rc;

/// Item collections, and the writes in whose answers their sizes belong.
pub type Collections = Vec<(Part, KeyRange)>;

/// What a transaction asks of one partition.
#[derive(Clone, Debug)]
pub struct Prepare {
    /// The transaction.
    pub transaction: TransactionId,
    /// The partition that is asked.
    pub partition: PartitionId,
    /// Its row in the coordinator's ledger: whoever finds a prepared transaction can look up what became of it.
    pub record: OrderedBytes,
    /// Its writes in this partition.
    pub actions: Vec<(Part, Write)>,
}

/// What a write of a transaction would come to, or why it cannot be done.
pub type Foreseen = Result<Written, CancellationReason>;

/// How a transaction ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Its writes happen.
    Commit,
    /// They do not.
    Cancel,
}

/// A row as a transaction of reads sees it.
#[derive(Clone, Debug)]
pub struct Seen {
    /// The row.
    pub row: Option<Row>,
    /// The base that it was read from, unless it was in memory.
    pub base: Option<Rc<Base>>,
    /// The place in the log of the last write in the partition.
    pub written: SequenceNumber,
    /// The place in the log of the last deletion in the partition: what tells one absence of a row from another.
    pub deleted: SequenceNumber,
    /// True if a transaction is about to write the row.
    pub pending: bool,
}

impl Seen {
    /// True if the row was not written between two looks at it.
    pub fn is_unchanged_since(&self, earlier: &Seen) -> bool {
        match (&self.row, &earlier.row) {
            // A row that is held cannot be confused with a later one: its place in memory is not used again.
            (Some(row), Some(before)) => {
                let is_stored = (self.base.as_ref().zip(earlier.base.as_ref())).is_some_and(|(a, b)| Rc::ptr_eq(a, b));
                row.is(before) || is_stored || self.written == earlier.written
            }
            (None, None) => self.deleted == earlier.deleted,
            (Some(_), None) | (None, Some(_)) => false,
        }
    }
}
