//! What a request is about, as far as regions agree on it.

use super::RowName;
use crate::ordered::{OrderedMap, OrderedSet};
use crate::region::global::arrivals::Arrivals;
use crate::request::plan::{Get, Walk, Work, Write};
use crate::table::{Table, TableName};
use std::rc::Rc;

/// Whether work is to be agreed on by several regions.
#[inline]
pub(in crate::region) fn is_strong(work: &Work) -> bool {
    let is_walk = |walk: &Walk| walk.consistent && walk.table.is_strong();
    match work {
        Work::Write(write) => write.table.is_strong(),
        Work::Get(get) => get.consistent && get.table.is_strong(),
        Work::Walk(walk) => is_walk(walk),
        Work::Walks(walks) => walks.iter().any(is_walk),
        Work::BatchGet(gets) => gets.iter().any(|get| get.consistent && get.table.is_strong()),
        Work::BatchWrite(writes) => writes.iter().any(|write| write.table.is_strong()),
        Work::TransactWrite(transaction) => {
            let mut writes = transaction.actions.iter().flatten();
            writes.any(|write| write.table.is_strong())
        }
        Work::TransactGet(gets) => gets.iter().flatten().any(|get| get.table.is_strong()),
        Work::Shard(_) | Work::Control(_) | Work::Answer => false,
    }
}

/// What a request touches in tables that are strong everywhere.
#[derive(Debug, Default)]
pub struct Scope {
    /// The tables, each with the other regions that take part.
    pub tables: OrderedMap<TableName, Vec<Rc<str>>>,
    /// The rows that it writes.
    pub writes: OrderedSet<RowName>,
    /// The single rows that it reads.
    pub reads: OrderedSet<RowName>,
    /// The tables of which it may read any row.
    pub walks: Vec<TableName>,
}

impl Scope {
    /// What work touches.
    pub fn of(work: &Work) -> Scope {
        let mut scope = Scope::default();
        match work {
            Work::Write(write) => scope.write(write),
            Work::BatchWrite(writes) => writes.iter().for_each(|write| scope.write(write)),
            Work::Get(get) => scope.read(get),
            Work::BatchGet(gets) => gets.iter().for_each(|get| scope.read(get)),
            Work::Walk(walk) => scope.walk(walk),
            Work::Walks(walks) => walks.iter().for_each(|walk| scope.walk(walk)),
            Work::TransactWrite(_) | Work::TransactGet(_) | Work::Shard(_) | Work::Control(_) | Work::Answer => {}
        }
        scope
    }

    /// Takes a table in. Returns false if regions do not agree on it.
    fn takes(&mut self, table: &Table) -> bool {
        let Some(peers) = table.peers() else {
            return false;
        };
        self.tables.insert(table.name.clone(), peers);
        true
    }

    fn write(&mut self, write: &Write) {
        if self.takes(&write.table) {
            self.writes.insert((write.table.name.clone(), write.key.bytes.clone()));
        }
    }

    fn read(&mut self, get: &Get) {
        if self.takes(&get.table) {
            self.reads.insert((get.table.name.clone(), get.key.bytes.clone()));
        }
    }

    fn walk(&mut self, walk: &Walk) {
        if self.takes(&walk.table) {
            self.walks.push(walk.table.name.clone());
        }
    }

    /// All regions that take part beside this one.
    pub fn peers(&self) -> Vec<Rc<str>> {
        let mut peers: Vec<Rc<str>> = self.tables.values().flatten().cloned().collect();
        crate::sort::by(&mut peers, |one, other| one.cmp(other));
        peers.dedup();
        peers
    }

    pub fn table_names(&self) -> Vec<TableName> {
        self.tables.keys().cloned().collect()
    }

    /// Whether it writes a row that another request writes, too.
    pub fn meets(&self, other: &Scope) -> bool {
        self.writes.iter().any(|row| other.writes.contains(row))
    }

    /// Whether it writes nothing that another request does not write.
    pub fn is_within(&self, other: &Scope) -> bool {
        self.writes.iter().all(|row| other.writes.contains(row))
    }

    /// Whether it may show what another request writes.
    pub fn may_show(&self, other: &Scope) -> bool {
        let shows = |row: &RowName| self.walks.contains(&row.0) || self.reads.contains(row);
        self.meets(other) || other.writes.iter().any(shows)
    }

    /// Whether something is yet to be written here that it has to see: whatever other regions have told by its number of arrivals. A row that it
    /// writes is locked, so nothing more can come for that.
    pub fn awaits(&self, table: &TableName, arrivals: &Arrivals, by: u64) -> bool {
        let is_missing = |rows: &OrderedSet<RowName>, by: u64| {
            let mut rows = rows.iter().filter(|row| row.0 == *table);
            rows.any(|row| arrivals.lacks(row.1.as_bytes(), by))
        };
        let walks = self.walks.contains(table);
        is_missing(&self.writes, u64::MAX) || is_missing(&self.reads, by) || (walks && arrivals.lack_any(by))
    }
}
