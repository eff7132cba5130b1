//! Waits until a region has applied and stored what it has received so far.

use super::StorageMark;
use crate::region::Region;
use crate::table::TableName;

/// What a region has to apply and store before it acknowledges a message.
#[derive(Debug)]
pub enum Receipt {
    /// The arrivals of each table up to a number are to be applied.
    Applying(Vec<(TableName, u64)>),
    /// They are applied.
    Storing(StorageMark),
}

impl Receipt {
    /// For everything that a region has received for these tables.
    pub fn new(region: &Region, tables: &[TableName]) -> Self {
        let arrived = |table: &TableName| Some((table.clone(), region.followed(table)?.arrivals().count()));
        Receipt::Applying(tables.iter().filter_map(arrived).collect())
    }

    /// Whether it is all stored. The region must have followed its tables.
    pub fn poll(&mut self, region: &Region) -> bool {
        if let Receipt::Applying(arrived) = self {
            let is_missing = |(table, by): &(TableName, u64)| {
                let followed = region.followed(table);
                followed.is_some_and(|followed| followed.arrivals().lack_any(*by))
            };
            if !arrived.iter().any(is_missing) {
                *self = Receipt::Storing(region.global.durability.latest());
            }
        }
        matches!(self, Receipt::Storing(mark) if region.global.durability.is_stored(*mark))
    }
}
