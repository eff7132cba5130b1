//! What a request asks of a table or an index, and what it has consumed in the end.

use super::outcome::End;
use crate::cluster::topology::TableOrIndex;
use crate::error::throttling::Access;
use crate::request::capacity::{self, Units};
use crate::request::plan::{Action, Get, Source, Walk, Write, Written};
use crate::table::Table;
use crate::value::Item;
use crate::value::key::PartitionHash;
use std::rc::Rc;

/// One action of a request.
#[derive(Clone, Debug)]
pub(crate) struct Claim {
    pub table: Rc<Table>,
    pub place: TableOrIndex,
    pub hash: PartitionHash,
    pub kind: Kind,
    /// What it took when it was let in: the least that it can consume, or more where more is known.
    pub taken: Units,
}

/// What kind of action it is.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    /// Reads an item.
    Get { consistent: bool },
    /// Reads an item in a transaction.
    TransactGet,
    /// Writes an item.
    Write,
    /// Writes an item, or checks it, in a transaction.
    TransactWrite,
    /// Reads a page.
    Walk {
        source: Source,
        consistent: bool,
        /// True if it goes over one partition key only.
        is_query: bool,
    },
}

impl Claim {
    pub fn get(get: &Get) -> Claim {
        let kind = Kind::Get {
            consistent: get.consistent,
        };
        Claim::read(get, kind, capacity::read_units(0, get.consistent))
    }

    pub fn transact_get(get: &Get) -> Claim {
        Claim::read(get, Kind::TransactGet, capacity::transacted_read(0))
    }

    fn read(get: &Get, kind: Kind, taken: Units) -> Claim {
        Claim {
            table: Rc::clone(&get.table),
            place: TableOrIndex::table(get.table.id),
            hash: get.key.hash,
            kind,
            taken,
        }
    }

    pub fn write(write: &Write) -> Claim {
        Claim {
            table: Rc::clone(&write.table),
            place: TableOrIndex::table(write.table.id),
            hash: write.key.hash,
            kind: Kind::Write,
            taken: Claim::least_of(write),
        }
    }

    /// The least that a write can consume.
    #[inline]
    pub fn least_of(write: &Write) -> Units {
        capacity::write_units(match &write.action {
            Action::Put(item) => write.table.stored_size(item),
            Action::Replace(replacement) => replacement
                .item
                .as_ref()
                .map_or(0, |item| write.table.stored_size(item)),
            Action::Update { .. } | Action::Delete | Action::Expire { .. } | Action::Migrate(_) | Action::Check => 0,
        })
    }

    pub fn transact_write(write: &Write) -> Claim {
        let claim = Claim::write(write);
        Claim {
            kind: Kind::TransactWrite,
            // For preparing, and for committing.
            taken: claim.taken + claim.taken,
            ..claim
        }
    }

    /// A page claims of the key range in which it begins. A search claims nothing: it consumes no units.
    pub fn walk(walk: &Walk) -> Option<Claim> {
        let place = match walk.source {
            Source::Table | Source::Local(_) => TableOrIndex::table(walk.table.id),
            Source::Global(index) => TableOrIndex::index(walk.table.id, index),
            Source::Vector(_) => return None,
        };
        Some(Claim {
            table: Rc::clone(&walk.table),
            place,
            hash: *walk.hashes.start(),
            kind: Kind::Walk {
                source: walk.source,
                consistent: walk.consistent,
                is_query: walk.hashes.start() == walk.hashes.end(),
            },
            taken: capacity::read_units(0, walk.consistent),
        })
    }

    /// Whether it reads or writes.
    pub fn access(&self) -> Access {
        match self.kind {
            Kind::Get { .. } | Kind::TransactGet | Kind::Walk { .. } => Access::Read,
            Kind::Write | Kind::TransactWrite => Access::Write,
        }
    }

    /// True if all that it consumes is consumed at its hash.
    pub fn is_in_one_place(&self) -> bool {
        !matches!(self.kind, Kind::Walk { is_query: false, .. })
    }

    /// What it has consumed in the end, and how: a transaction that had been done before has only read.
    #[inline]
    pub fn consumed(&self, end: &End<'_>) -> (Access, Units) {
        let units = match end {
            End::Read(item) => self.consumed_by_read(*item),
            End::Wrote(written) => self.consumed_by_write(written),
            End::Replayed(bytes) => return (Access::Read, capacity::transacted_read(*bytes)),
            End::Walked(page) => match self.kind {
                Kind::Walk { source, consistent, .. } => capacity::page_total(source, consistent, page),
                Kind::Get { .. } | Kind::TransactGet | Kind::Write | Kind::TransactWrite => self.taken,
            },
            End::Throttled => Units::NONE,
            End::Failed => self.taken,
        };
        (self.access(), units)
    }

    fn consumed_by_read(&self, item: Option<&Item>) -> Units {
        let bytes = item.map_or(0, Item::size_bytes);
        match self.kind {
            Kind::Get { consistent } => capacity::read_units(bytes, consistent),
            Kind::TransactGet => capacity::transacted_read(bytes),
            Kind::Write | Kind::TransactWrite | Kind::Walk { .. } => Units::NONE,
        }
    }

    fn consumed_by_write(&self, written: &Written) -> Units {
        let (before, after) = (written.before.as_ref(), written.after.as_ref());
        let once = capacity::own_write(&self.table, before, after);
        match self.kind {
            // For preparing, and for committing; its indexes are charged once.
            Kind::TransactWrite => once + capacity::table_write(&self.table, before, after),
            Kind::Get { .. } | Kind::TransactGet | Kind::Write | Kind::Walk { .. } => once,
        }
    }
}
