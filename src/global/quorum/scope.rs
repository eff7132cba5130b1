//! The read and write sets of a request in STRONG tables.

use super::RowName;
use crate::executor::ItemAction;
use crate::global::arrivals::Arrivals;
use crate::ordered::{OrderedMap, OrderedSet};
use crate::request::plan::{Walk, Work};
use crate::table::TableName;
use std::rc::Rc;

/// Whether work writes to a STRONG table, or reads one with strong consistency.
#[inline]
pub fn needs_quorum(work: &Work) -> bool {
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

/// The STRONG tables and rows that a request accesses.
#[derive(Debug, Default)]
pub struct Scope {
    /// The tables, each with its peer regions.
    pub tables: OrderedMap<TableName, Vec<Rc<str>>>,
    /// The rows that it writes.
    pub writes: OrderedSet<RowName>,
    /// The single rows that it reads.
    pub reads: OrderedSet<RowName>,
    /// The tables of which it may read any row.
    pub walks: Vec<TableName>,
}

impl Scope {
    pub fn of(work: &Work) -> Scope {
        let mut scope = Scope::default();
        for action in ItemAction::all(work).into_iter().flatten() {
            let Some(peers) = action.table().peers() else { continue };
            let table = action.table().name.clone();
            scope.tables.insert(table.clone(), peers);
            match action {
                ItemAction::Write(write) => _ = scope.writes.insert((table, write.key.bytes.clone())),
                ItemAction::Get(get) => _ = scope.reads.insert((table, get.key.bytes.clone())),
                ItemAction::Walk(_) => scope.walks.push(table),
            }
        }
        scope
    }

    /// The peer regions of all its tables.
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
    pub fn conflicts_with(&self, other: &Scope) -> bool {
        self.writes.iter().any(|row| other.writes.contains(row))
    }

    /// Whether its write set is a subset of another request's.
    pub fn is_within(&self, other: &Scope) -> bool {
        self.writes.iter().all(|row| other.writes.contains(row))
    }

    /// Whether it may read what another request writes.
    pub fn may_see(&self, other: &Scope) -> bool {
        let reads = |row: &RowName| self.walks.contains(&row.0) || self.reads.contains(row);
        self.conflicts_with(other) || other.writes.iter().any(reads)
    }

    /// Whether a received row that it must see is not applied yet: for reads, one of the first `by` arrivals. A row that it writes is
    /// locked, so nothing more can arrive for it.
    pub fn awaits(&self, table: &TableName, arrivals: &Arrivals, by: u64) -> bool {
        let is_missing = |rows: &OrderedSet<RowName>, by: u64| {
            let mut rows = rows.iter().filter(|row| row.0 == *table);
            rows.any(|row| arrivals.lacks(row.1.as_bytes(), by))
        };
        let walks = self.walks.contains(table);
        is_missing(&self.writes, u64::MAX) || is_missing(&self.reads, by) || (walks && arrivals.lack_any(by))
    }
}
