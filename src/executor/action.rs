//! Flattens work into its item reads and writes, for features that inspect a request. It allocates, so the plain request path avoids it.

use crate::request::plan::{Get, Source, Walk, Work, Write};
use crate::table::Table;
use std::rc::Rc;

/// One read or write of a request.
#[derive(Clone, Copy, Debug)]
pub enum ItemAction<'a> {
    /// Reads one item.
    Get(&'a Get),
    /// Writes or checks one item.
    Write(&'a Write),
    /// Reads a range of a table or an index.
    Walk(&'a Walk),
}

impl<'a> ItemAction<'a> {
    /// The actions of `work`, in request order. `None` stands for an invalid action of a transaction.
    pub fn all(work: &'a Work) -> Vec<Option<Self>> {
        match work {
            Work::Get(get) => vec![Some(Self::Get(get))],
            Work::Write(write) => vec![Some(Self::Write(write))],
            Work::Walk(walk) => vec![Some(Self::Walk(walk))],
            Work::BatchGet(gets) => gets.iter().map(Self::Get).map(Some).collect(),
            Work::BatchWrite(writes) => writes.iter().map(Self::Write).map(Some).collect(),
            Work::Walks(walks) => walks.iter().map(Self::Walk).map(Some).collect(),
            Work::TransactGet(gets) => gets.iter().map(|get| get.as_ref().ok().map(Self::Get)).collect(),
            Work::TransactWrite(transaction) => {
                let writes = transaction.actions.iter();
                writes.map(|write| write.as_ref().ok().map(Self::Write)).collect()
            }
            Work::Shard(_) | Work::Control(_) | Work::Answer => Vec::new(),
        }
    }

    /// The table that it accesses.
    pub fn table(self) -> &'a Rc<Table> {
        match self {
            Self::Get(Get { table, .. }) | Self::Write(Write { table, .. }) | Self::Walk(Walk { table, .. }) => table,
        }
    }

    /// The table or the index that it accesses.
    pub fn source(self) -> Source {
        match self {
            Self::Walk(walk) => walk.source,
            Self::Get(_) | Self::Write(_) => Source::Table,
        }
    }

    /// The name of the index that it reads.
    pub fn index(self) -> Option<String> {
        let table = self.table();
        let name = match self.source() {
            Source::Table => return None,
            Source::Local(position) => table.local_indexes.get(position)?.name.as_str(),
            Source::Global(id) | Source::Vector(id) => table.fed_indexes().find(|index| index.id == id)?.name.as_str(),
        };
        Some(name.to_owned())
    }
}
