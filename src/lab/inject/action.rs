//! Lists the item reads and writes of a request, for faults to match against.

use crate::error::throttling::{Access, Limit};
use crate::error::{Error, ThrottlingReason};
use crate::request::plan::{Control, Get, Source, Walk, Work, Write};
use crate::request::table_named;
use crate::table::{BillingMode, Table};

/// One read or write of a request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Action<'a> {
    pub(super) table: &'a Table,
    source: Source,
    access: Access,
}

impl<'a> Action<'a> {
    fn get(get: &'a Get) -> Self {
        Action {
            table: &get.table,
            source: Source::Table,
            access: Access::Read,
        }
    }

    fn write(write: &'a Write) -> Self {
        Action {
            table: &write.table,
            source: Source::Table,
            access: Access::Write,
        }
    }

    fn walk(walk: &'a Walk) -> Self {
        Action {
            table: &walk.table,
            source: walk.source,
            access: Access::Read,
        }
    }

    pub(super) fn is_on(&self, table: &str) -> bool {
        self.table.name.as_str() == table
    }

    /// The throttling reason for exceeding `limit`.
    pub(super) fn reason(&self, limit: Limit, provisioned: bool) -> ThrottlingReason {
        let index = match self.source {
            Source::Global(id) | Source::Vector(id) => self.table.fed_indexes().find(|index| index.id == id),
            // An LSI shares its table's capacity.
            Source::Table | Source::Local(_) => None,
        };
        ThrottlingReason {
            access: self.access,
            limit,
            provisioned,
            table: self.table.name.as_str().to_owned(),
            index: index.map(|index| index.name.as_str().to_owned()),
            resource: String::new(),
        }
    }

    /// The throttling error for the table's billing mode.
    pub(super) fn throttled(&self) -> Error {
        Error::throttled(vec![match self.table.billing {
            BillingMode::Provisioned => self.reason(Limit::Provisioned, true),
            BillingMode::PayPerRequest => self.reason(Limit::KeyRange, false),
        }])
    }
}

/// The actions of `work`, in order; `None` for a transaction with an invalid action, which is cancelled anyway.
pub(super) fn actions(work: &Work) -> Option<Vec<Action<'_>>> {
    Some(match work {
        Work::Get(get) => vec![Action::get(get)],
        Work::BatchGet(gets) => gets.iter().map(Action::get).collect(),
        Work::Write(write) => vec![Action::write(write)],
        Work::BatchWrite(writes) => writes.iter().map(Action::write).collect(),
        Work::TransactWrite(transaction) => {
            let writes = transaction.actions.iter();
            writes
                .map(|write| write.as_ref().ok().map(Action::write))
                .collect::<Option<_>>()?
        }
        Work::TransactGet(gets) => {
            let gets = gets.iter();
            gets.map(|get| get.as_ref().ok().map(Action::get))
                .collect::<Option<_>>()?
        }
        Work::Walk(walk) => vec![Action::walk(walk)],
        // They all read one table or index, and produce one page.
        Work::Walks(walks) => walks.first().map(Action::walk).into_iter().collect(),
        Work::Shard(_) | Work::Control(_) | Work::Answer => Vec::new(),
    })
}

/// Whether a request without item actions names a table.
pub(super) fn names_table(tree: &[u8], work: &Work, table: &str) -> bool {
    match work {
        Work::Control(Control::Create(spec)) => spec.name.as_str() == table,
        Work::Control(Control::Of(of, _)) => of.name.as_str() == table,
        _ => table_named(tree).is_some_and(|named| named == table),
    }
}
