//! Write access to the metrics, for the executor's request metering.

use super::admin::Admin;
use super::consumers::Consumers;
use super::message::{PartitionId, ShardChainId};
use super::router::Router;
use super::runtime::Runtime;
use super::topology::TableOrIndex;
use crate::error::Error;
use crate::features::Feature;
use crate::metrics::{Metric, Place};
use crate::table::Table;
use crate::time::{Span, Time};
use crate::value::key::PartitionHash;
use std::rc::Rc;

/// The metrics, with the topology needed to attribute a request to a partition.
#[derive(Debug)]
pub struct Counters<'a> {
    pub(super) runtime: &'a mut Runtime,
    pub(super) admin: &'a mut Admin,
    pub(super) router: &'a Router,
    pub(super) consumers: &'a Consumers,
}

impl Counters<'_> {
    /// The counters of a table or index for the minute of `at`.
    #[inline]
    pub fn of(&mut self, table: &Table, place: TableOrIndex, at: Time) -> &mut Place {
        self.runtime.metrics_mut().of(table, place, at)
    }

    /// The counters of the table itself.
    pub fn of_table(&mut self, table: &Table, at: Time) -> &mut Place {
        self.of(table, TableOrIndex::table(table.id), at)
    }

    /// The counters to charge for consumed capacity, positioned on the partition that owns `hash`. Also schedules auto
    /// scaling, which has no timer while a table is idle.
    #[inline]
    pub fn for_capacity(&mut self, table: &Table, place: TableOrIndex, hash: PartitionHash, at: Time) -> &mut Place {
        if table.scaling.is_some() && !self.admin.follows_capacity(table.id) {
            self.admin.follow_capacity(table.id, self.runtime);
        }
        let counts = self.runtime.metrics_mut().of(table, place, at);
        if !counts.is_in_partition(hash)
            && let Some(partitions) = self.admin.layout().get(place)
            && let Some((partition, owned)) = partitions.owner_with_range(hash)
        {
            counts.enter_partition(partition.id, owned);
        }
        counts
    }

    /// Counts a rejected request in UserErrors, unless the error is a server error.
    #[cold]
    pub fn count_rejected(&mut self, at: Time, error: &Error) {
        if !Feature::Metrics.is_built() {
            return;
        }
        if error.http_status() < 500 {
            self.runtime.metrics_mut().note_user_error(at);
        }
    }

    /// Samples the ReplicationLatency of a global table to another region.
    pub fn count_replication_latency(&mut self, table: &Table, region: &Rc<str>, at: Time, latency: Span) {
        self.of_table(table, at)
            .spread_to(region, Metric::ReplicationLatency, latency);
    }

    /// The partition that owns a hash.
    pub fn owner(&self, place: TableOrIndex, hash: PartitionHash) -> Option<PartitionId> {
        Some(self.admin.layout().get(place)?.owner(hash)?.id)
    }

    /// The table whose stream a shard chain belongs to.
    pub fn table_of(&self, chain: ShardChainId) -> Option<Rc<Table>> {
        let name = self.consumers.shard_chains.get(chain)?.table_name();
        self.router.catalog().get(name.as_str()).cloned()
    }
}
