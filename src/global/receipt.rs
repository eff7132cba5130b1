//! Waits until a region has applied and stored what it has received so far.

use super::{GlobalTables, StorageMark};
use crate::executor::Executor;
use crate::table::TableName;

/// The rows that a region must apply and store before it acknowledges a message.
#[derive(Debug)]
pub enum Receipt {
    /// The arrivals of each table up to a number are to be applied.
    Applying(Vec<(TableName, u64)>),
    /// They are applied.
    Storing(StorageMark),
}

impl Receipt {
    /// For everything that a region has received for these tables.
    pub fn new(global: &GlobalTables, executor: &Executor, tables: &[TableName]) -> Self {
        let arrived = |table: &TableName| Some((table.clone(), global.tracked(executor, table)?.arrivals().count()));
        Receipt::Applying(tables.iter().filter_map(arrived).collect())
    }

    /// Whether it is all stored. [`GlobalTables::track_changes`] must have run.
    pub fn poll(&mut self, global: &GlobalTables, executor: &Executor) -> bool {
        if let Receipt::Applying(arrived) = self {
            let is_missing = |(table, by): &(TableName, u64)| {
                let tracked = global.tracked(executor, table);
                tracked.is_some_and(|tracked| tracked.arrivals().lack_any(*by))
            };
            if !arrived.iter().any(is_missing) {
                *self = Receipt::Storing(global.durability.latest());
            }
        }
        matches!(self, Receipt::Storing(mark) if global.durability.is_stored(*mark))
    }
}
