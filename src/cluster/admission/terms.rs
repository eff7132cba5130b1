//! What a table or an index may consume, by its settings.

use super::bucket::Flow;
use crate::cluster::topology::split_points::SplitPoints;
use crate::cluster::topology::{Partitions, TableOrIndex};
use crate::error::throttling::Limit;
use crate::limits;
use crate::table::{BillingMode, OnDemandThroughput, Table, Throughput, WarmThroughput};

/// The terms of a table or an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Terms {
    /// True if capacity is provisioned.
    pub provisioned: bool,
    /// For reads.
    pub read: Allowance,
    /// For writes.
    pub write: Allowance,
    /// Into what all hashes are divided for the warm throughput.
    pub split_points: SplitPoints,
}

/// What one kind of requests may consume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Allowance {
    /// Of the whole table or index.
    pub whole: Flow,
    /// What it is when that is exceeded.
    pub limit: Limit,
    /// Of each key range.
    pub range: Flow,
}

impl Terms {
    /// The terms of a table or an index with these partitions; `None` if the table has no such index.
    pub fn of(table: &Table, place: TableOrIndex, partitions: &Partitions) -> Option<Terms> {
        let (units, on_demand, warm) = match place.index {
            None => (table.throughput.units, table.on_demand, table.warm),
            Some(id) => {
                let index = table.global_indexes.iter().find(|index| index.id == id)?;
                (index.throughput.units, index.on_demand, index.warm)
            }
        };
        // Each cut that was not made for the sake of warm throughput has given it another partition.
        let split_points = SplitPoints::for_ranges(warm.partitions());
        let cuts = partitions.all().iter().map(|partition| partition.first);
        let added = cuts.filter(|first| split_points.range_of(*first).0 != *first).count() as u64;
        let warm = WarmThroughput {
            read: warm.read.saturating_add(added * limits::PARTITION_READ_UNITS),
            write: warm.write.saturating_add(added * limits::PARTITION_WRITE_UNITS),
        };
        Some(Terms::new(table.billing, units, on_demand, (warm, split_points)))
    }

    /// The terms that follow from settings.
    pub fn new(
        billing: BillingMode,
        units: Throughput,
        on_demand: Option<OnDemandThroughput>,
        (warm, split_points): (WarmThroughput, SplitPoints),
    ) -> Terms {
        let on_demand = on_demand.unwrap_or_default();
        let allowance = |units, ceiling: Option<u64>, warm: u64, account: u64, partition| {
            let (per_second, seconds, limit) = match (billing, ceiling) {
                (BillingMode::Provisioned, _) => (units, limits::BURST_SECONDS, Limit::Provisioned),
                (BillingMode::PayPerRequest, Some(ceiling)) if ceiling <= warm => (ceiling, 1, Limit::MaxOnDemand),
                (BillingMode::PayPerRequest, None) if account <= warm => (account, 1, Limit::Account),
                // That all partitions together have no more is told as if one had none.
                (BillingMode::PayPerRequest, Some(_) | None) => (warm, 1, Limit::KeyRange),
            };
            Allowance {
                whole: Flow { per_second, seconds },
                limit,
                range: Flow {
                    per_second: partition,
                    seconds: 1,
                },
            }
        };
        Terms {
            provisioned: billing == BillingMode::Provisioned,
            read: allowance(
                units.read,
                on_demand.read_max,
                warm.read,
                limits::TABLE_READ_UNITS_MAX,
                limits::PARTITION_READ_UNITS,
            ),
            write: allowance(
                units.write,
                on_demand.write_max,
                warm.write,
                limits::TABLE_WRITE_UNITS_MAX,
                limits::PARTITION_WRITE_UNITS,
            ),
            split_points,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn on_demand_the_least_of_ceiling_warm_throughput_and_account_decides() {
        let warm = WarmThroughput {
            read: 12_000,
            write: 50_000,
        };
        let warm = (warm, SplitPoints::for_ranges(50));
        let ceiling = Some(OnDemandThroughput {
            read_max: Some(7),
            write_max: None,
        });
        let terms = Terms::new(BillingMode::PayPerRequest, Throughput::default(), ceiling, warm);
        assert!(!terms.provisioned);
        assert_eq!((terms.read.limit, terms.read.whole.per_second), (Limit::MaxOnDemand, 7));
        assert_eq!(
            (terms.write.limit, terms.write.whole.per_second),
            (Limit::Account, 40_000)
        );
        let terms = Terms::new(BillingMode::PayPerRequest, Throughput::default(), None, warm);
        assert_eq!(
            (terms.read.limit, terms.read.whole.per_second),
            (Limit::KeyRange, 12_000)
        );
        let ceiling = Some(OnDemandThroughput {
            read_max: Some(12_001),
            write_max: None,
        });
        let terms = Terms::new(BillingMode::PayPerRequest, Throughput::default(), ceiling, warm);
        assert_eq!(terms.read.limit, Limit::KeyRange);
        let units = Throughput { read: 5, write: 6 };
        let terms = Terms::new(BillingMode::Provisioned, units, None, warm);
        assert!(terms.provisioned);
        assert_eq!(
            (terms.write.limit, terms.write.whole.per_second),
            (Limit::Provisioned, 6)
        );
        assert_eq!(terms.read.whole.seconds, 300);
    }
}
