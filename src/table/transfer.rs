//! Jobs that move data between tables and buckets: exports and imports. The host carries them out.

use super::{BackupId, Origin, Table, TableName, TableStatus, Uuid};
use std::cell::Cell;
use std::rc::Rc;

/// What tells a job apart from all others of its region. It is written as a backup's.
pub type TransferId = BackupId;

/// What a job does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferKind {
    /// Writes a table to a bucket.
    Export,
    /// Makes a table of what is in a bucket.
    Import,
    /// Puts what is in a bucket into a table.
    BulkPut,
}

/// The code of a bulk operation that a caller has ended.
pub const CANCELLED: &str = "RequestCancelled";

/// How long the record of a job is kept.
const KEPT_MS: u64 = 90 * 24 * 60 * 60 * 1000;

/// A job, with what was asked for and what has come of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transfer {
    /// Names it in its ARN, and says when it was begun.
    pub id: TransferId,
    /// What it does.
    pub kind: TransferKind,
    /// Whom the ARNs are for that it writes.
    pub origin: Origin,
    /// The table.
    pub table: TableName,
    /// Which of that name.
    pub uuid: Uuid,
    /// The request as it was sent, a flat tree.
    pub request: Rc<[u8]>,
    /// Up to when an export shows the table, in epoch milliseconds.
    pub until_ms: u64,
    /// Where it stands.
    pub progress: Progress,
    /// What the host has moved so far. It changes while the job goes on, and is not stored.
    pub moved: Rc<Cell<TransferCounts>>,
}

/// Where a job stands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The host has not begun it.
    Waiting,
    /// The host is about it.
    Running,
    /// The host is about it, and is to stop.
    Cancelling,
    /// It has ended.
    Ended(Rc<Ending>),
}

/// How a job has ended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ending {
    /// When, in epoch milliseconds.
    pub at_ms: u64,
    /// What it came to.
    pub counts: TransferCounts,
    /// Why it failed.
    pub failure: Option<Failure>,
}

/// How much a job has moved.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TransferCounts {
    /// Items that were read, those with errors included.
    pub read: u64,
    /// Items that were written.
    pub written: u64,
    /// Items and objects that could not be read.
    pub errors: u64,
    /// The bytes that were read.
    pub bytes: u64,
}

/// Why a job failed, as descriptions show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// `FailureCode`
    pub code: Rc<str>,
    /// `FailureMessage`
    pub message: Rc<str>,
}

impl Transfer {
    /// Whether its record is forgotten by now.
    pub fn is_forgotten(&self, now_ms: u64) -> bool {
        self.id.created_ms + KEPT_MS < now_ms
    }

    /// How it has ended, as a caller sees it: an import goes on while its table is being made.
    pub fn ending(&self, table: Option<&Rc<Table>>) -> Option<&Ending> {
        let is_making = table.is_some_and(|table| table.uuid == self.uuid && table.status == TableStatus::Creating);
        match &self.progress {
            Progress::Ended(ending) if !is_making => Some(ending),
            Progress::Ended(_) | Progress::Waiting | Progress::Running | Progress::Cancelling => None,
        }
    }

    /// What it has moved: so far, or in all.
    pub fn counts(&self, ending: Option<&Ending>) -> Option<TransferCounts> {
        match (ending, &self.progress) {
            (Some(ending), _) => Some(ending.counts),
            (None, Progress::Waiting) => None,
            (None, Progress::Running | Progress::Cancelling | Progress::Ended(_)) => Some(self.moved.get()),
        }
    }

    /// The same job in another state.
    pub fn at(&self, progress: Progress) -> Rc<Self> {
        Rc::new(Transfer {
            progress,
            ..self.clone()
        })
    }

    /// The job after its host is gone: what was under way has failed.
    pub fn settled(self: &Rc<Self>, now_ms: u64) -> Rc<Self> {
        match self.progress {
            Progress::Ended(_) => Rc::clone(self),
            Progress::Waiting | Progress::Running | Progress::Cancelling => self.at(Progress::Ended(Rc::new(Ending {
                at_ms: now_ms,
                counts: TransferCounts::default(),
                failure: Some(Failure {
                    code: "InternalServerError".into(),
                    message: "The database was closed before this had ended".into(),
                }),
            }))),
        }
    }
}
