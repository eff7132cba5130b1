//! Table statistics: sums the item counts and sizes of a table and its indexes over their partitions.

use super::{Layout, TableOrIndex};
use crate::replica::{Measure, PartitionId, ReplicaId, RequestId};
use crate::table::{Counts, Table, TableStatistics};
use std::rc::Rc;

/// A scatter-gather query for the statistics in the response to a table operation.
#[derive(Clone, Debug)]
pub struct StatisticsQuery {
    request: RequestId,
    table: Rc<Table>,
    then: FollowUp,
    statistics: TableStatistics,
    pending: Vec<Pending>,
}

/// The action when all partitions have reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FollowUp {
    Respond,
    /// Respond, then remove the table's partitions.
    RespondAndRetire,
}

/// A partition that has not reported yet.
#[derive(Clone, Copy, Debug)]
struct Pending {
    partition: PartitionId,
    leader: ReplicaId,
    /// Position of its index in `Table::fed_indexes`; `None` for the base table.
    index: Option<usize>,
}

impl StatisticsQuery {
    pub fn new(request: RequestId, table: Rc<Table>, then: FollowUp, layout: &Layout) -> Self {
        let indexes = table.fed_indexes().enumerate();
        let indexes = indexes.map(|(at, index)| (Some(at), TableOrIndex::index(table.id, index.id)));
        let pending = std::iter::once((None, TableOrIndex::table(table.id)))
            .chain(indexes)
            .filter_map(|(index, place)| Some((index, layout.get(place)?)))
            .flat_map(|(index, partitions)| {
                partitions.all().iter().map(move |partition| Pending {
                    partition: partition.id,
                    leader: partition.leader,
                    index,
                })
            })
            .collect();
        StatisticsQuery {
            request,
            then,
            statistics: TableStatistics::empty(&table),
            table,
            pending,
        }
    }

    /// The partitions that have not reported yet, with their leaders.
    pub fn pending(&self) -> impl Iterator<Item = (PartitionId, ReplicaId)> {
        self.pending.iter().map(|pending| (pending.partition, pending.leader))
    }

    pub fn is_complete(&self) -> bool {
        self.pending.is_empty()
    }

    /// Adds a partition's report. Duplicates are ignored.
    pub fn count(&mut self, partition: PartitionId, measure: &Measure) {
        let Some(at) = self.pending.iter().position(|pending| pending.partition == partition) else {
            return;
        };
        let pending = self.pending.swap_remove(at);
        let statistics = &mut self.statistics;
        match pending.index {
            Some(index) => add(statistics.fed_mut(index), measure.rows),
            None => {
                add(Some(&mut statistics.table), measure.rows);
                for (sum, local) in statistics.local_indexes.iter_mut().zip(&measure.locals) {
                    add(Some(sum), *local);
                }
            }
        }
    }

    pub fn into_parts(self) -> (RequestId, Rc<Table>, FollowUp, TableStatistics) {
        (self.request, self.table, self.then, self.statistics)
    }
}

fn add(sum: Option<&mut Counts>, counts: Counts) {
    if let Some(sum) = sum {
        sum.items += counts.items;
        sum.bytes += counts.bytes;
    }
}
