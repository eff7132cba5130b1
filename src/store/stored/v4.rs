//! What format version 4 adds. It is released: these types and the order of their members never change.

use super::v2::{self, Stored};
use crate::table::{
    self, BackupId, BackupKind, Counts, Ending, Failure, Origin, Progress, TableId, TableName, TransferCounts,
    TransferId, TransferKind, Uuid,
};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A backup without its rows.
#[derive(Serialize, Deserialize)]
pub struct Backup {
    pub created_ms: u64,
    pub mark: u32,
    pub name: Rc<str>,
    pub is_system: bool,
    pub table: v2::Table,
    pub items: u64,
    pub bytes: u64,
    pub rows: u32,
}

impl Stored<table::Backup> for Backup {
    fn of(living: table::Backup) -> Self {
        let table::Backup {
            id: BackupId { created_ms, mark },
            name,
            kind,
            table,
            counts: Counts { items, bytes },
            rows,
        } = living;
        Backup {
            created_ms,
            mark,
            name,
            is_system: match kind {
                BackupKind::User => false,
                BackupKind::System => true,
            },
            table: Stored::of(Rc::unwrap_or_clone(table)),
            items,
            bytes,
            rows: rows.0,
        }
    }

    fn live(self) -> table::Backup {
        let Backup {
            created_ms,
            mark,
            name,
            is_system,
            table,
            items,
            bytes,
            rows,
        } = self;
        table::Backup {
            id: BackupId { created_ms, mark },
            name,
            kind: if is_system {
                BackupKind::System
            } else {
                BackupKind::User
            },
            table: Rc::new(table.live()),
            counts: Counts { items, bytes },
            rows: TableId(rows),
        }
    }
}

/// An export or an import.
#[derive(Serialize, Deserialize)]
pub struct Transfer {
    pub created_ms: u64,
    pub mark: u32,
    pub kind: Kind,
    pub region: Rc<str>,
    pub account: Rc<str>,
    pub table: Rc<str>,
    pub uuid: [u8; 16],
    pub request: Rc<[u8]>,
    pub until_ms: u64,
    /// Nothing while it is under way.
    pub ending: Option<Ended>,
}

/// What a job does.
#[derive(Serialize, Deserialize)]
pub enum Kind {
    Export,
    Import,
    BulkPut,
}

/// How a job has ended.
#[derive(Serialize, Deserialize)]
pub struct Ended {
    pub at_ms: u64,
    pub read: u64,
    pub written: u64,
    pub errors: u64,
    pub bytes: u64,
    /// Code and message.
    pub failure: Option<(Rc<str>, Rc<str>)>,
}

impl Stored<table::Transfer> for Transfer {
    fn of(living: table::Transfer) -> Self {
        let table::Transfer {
            id: TransferId { created_ms, mark },
            kind,
            origin: Origin { region, account },
            table,
            uuid,
            request,
            until_ms,
            progress,
            moved: _,
        } = living;
        Transfer {
            created_ms,
            mark,
            kind: match kind {
                TransferKind::Export => Kind::Export,
                TransferKind::Import => Kind::Import,
                TransferKind::BulkPut => Kind::BulkPut,
            },
            region,
            account,
            table: table.shared(),
            uuid: uuid.bytes(),
            request,
            until_ms,
            ending: match progress {
                Progress::Waiting | Progress::Running | Progress::Cancelling => None,
                Progress::Ended(ending) => Some(Stored::of(Rc::unwrap_or_clone(ending))),
            },
        }
    }

    /// A job that was under way is waiting again; who reads it knows that its host is gone.
    fn live(self) -> table::Transfer {
        let Transfer {
            created_ms,
            mark,
            kind,
            region,
            account,
            table,
            uuid,
            request,
            until_ms,
            ending,
        } = self;
        table::Transfer {
            id: TransferId { created_ms, mark },
            kind: match kind {
                Kind::Export => TransferKind::Export,
                Kind::Import => TransferKind::Import,
                Kind::BulkPut => TransferKind::BulkPut,
            },
            origin: Origin { region, account },
            table: TableName::new(&table),
            uuid: Uuid::from_random(uuid),
            request,
            until_ms,
            progress: ending.map_or(Progress::Waiting, |ended| Progress::Ended(Rc::new(ended.live()))),
            moved: Rc::default(),
        }
    }
}

impl Stored<Ending> for Ended {
    fn of(living: Ending) -> Self {
        let Ending {
            at_ms,
            counts:
                TransferCounts {
                    read,
                    written,
                    errors,
                    bytes,
                },
            failure,
        } = living;
        Ended {
            at_ms,
            read,
            written,
            errors,
            bytes,
            failure: failure.map(|Failure { code, message }| (code, message)),
        }
    }

    fn live(self) -> Ending {
        let Ended {
            at_ms,
            read,
            written,
            errors,
            bytes,
            failure,
        } = self;
        Ending {
            at_ms,
            counts: TransferCounts {
                read,
                written,
                errors,
                bytes,
            },
            failure: failure.map(|(code, message)| Failure { code, message }),
        }
    }
}
