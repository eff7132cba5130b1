//! Counts the rows and bytes of a table and its indexes, partition by partition.

use super::{Layout, TableOrIndex};
use crate::cluster::message::{PartitionId, ReplicaId, RequestId};
use crate::replica::Measure;
use crate::table::{Counts, Table, TableStatistics};
use std::rc::Rc;

/// A count that is going on, and the request it is for.
#[derive(Clone, Debug)]
pub(in crate::cluster) struct StatisticsQuery {
    request: RequestId,
    table: Rc<Table>,
    then: FollowUp,
    statistics: TableStatistics,
    missing: Vec<Missing>,
}

/// What happens once everything is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cluster) enum FollowUp {
    /// The request is answered.
    Answer,
    /// The request is answered and the table's partitions go.
    AnswerAndRetire,
}

/// A partition that has not been counted.
#[derive(Clone, Copy, Debug)]
struct Missing {
    partition: PartitionId,
    leader: ReplicaId,
    /// Position among the table's fed indexes of the one it belongs to; none for the table's own.
    index: Option<usize>,
}

impl StatisticsQuery {
    /// A census of the partitions of a table, none of which has answered.
    pub(in crate::cluster) fn new(request: RequestId, table: Rc<Table>, then: FollowUp, layout: &Layout) -> Self {
        let indexes = table.fed_indexes().enumerate();
        let indexes = indexes.map(|(at, index)| (Some(at), TableOrIndex::index(table.id, index.id)));
        let missing = std::iter::once((None, TableOrIndex::table(table.id)))
            .chain(indexes)
            .filter_map(|(index, place)| Some((index, layout.get(place)?)))
            .flat_map(|(index, partitions)| {
                partitions.all().iter().map(move |partition| Missing {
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
            missing,
        }
    }

    /// The partitions that have not been counted, and their leaders.
    pub(in crate::cluster) fn missing(&self) -> impl Iterator<Item = (PartitionId, ReplicaId)> {
        self.missing.iter().map(|missing| (missing.partition, missing.leader))
    }

    /// Whether every partition has answered.
    pub(in crate::cluster) fn is_complete(&self) -> bool {
        self.missing.is_empty()
    }

    /// Takes in the measure of a partition; one that has answered before is not counted again.
    pub(in crate::cluster) fn count(&mut self, partition: PartitionId, measure: &Measure) {
        let Some(at) = self.missing.iter().position(|missing| missing.partition == partition) else {
            return;
        };
        let missing = self.missing.swap_remove(at);
        let statistics = &mut self.statistics;
        match missing.index {
            Some(index) => add(statistics.fed_mut(index), measure.rows),
            None => {
                add(Some(&mut statistics.table), measure.rows);
                for (sum, local) in statistics.local_indexes.iter_mut().zip(&measure.locals) {
                    add(Some(sum), *local);
                }
            }
        }
    }

    /// What was asked, by whom, and the sums.
    pub(in crate::cluster) fn into_answer(self) -> (RequestId, Rc<Table>, FollowUp, TableStatistics) {
        (self.request, self.table, self.then, self.statistics)
    }
}

fn add(sum: Option<&mut Counts>, counts: Counts) {
    if let Some(sum) = sum {
        sum.items += counts.items;
        sum.bytes += counts.bytes;
    }
}
