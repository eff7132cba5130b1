//! Collects table statistics from partitions, for DescribeTable and other table operations.

use super::{Admin, Output, Step, take};
use crate::cluster::message::{ActorId, ControlMessage, PartitionId, RequestId};
use crate::cluster::topology::statistics::{FollowUp, StatisticsQuery};
use crate::replica::{self, Measure};
use crate::table::{Table, TableStatistics};
use std::rc::Rc;

impl Admin {
    /// Queries every partition of a table, and responds with the totals.
    #[inline(never)]
    pub(super) fn query_statistics(
        &mut self,
        request: RequestId,
        table: Rc<Table>,
        then: FollowUp,
        out: &mut Output<'_>,
    ) {
        let ticket = take(&mut self.next.statistics_query);
        let query = StatisticsQuery::new(request, table, then, &self.layout);
        for (partition, leader) in query.pending() {
            let message = replica::Message::Measure { ticket, partition };
            out.runtime
                .send(ActorId::Admin, ActorId::Replica(leader), message.into());
        }
        self.statistics_queries.insert(ticket, query);
    }

    fn finish_statistics(&mut self, query: StatisticsQuery, out: &mut Output<'_>) {
        let (request, table, then, statistics) = query.into_parts();
        let id = table.id;
        self.answer(request, table, statistics, out);
        match then {
            FollowUp::Respond => {}
            FollowUp::RespondAndRetire => self.retire(id, out),
        }
    }

    pub(super) fn answer(
        &self,
        request: RequestId,
        table: Rc<Table>,
        statistics: TableStatistics,
        out: &mut Output<'_>,
    ) {
        let statistics = Box::new(TableStatistics {
            counted_ms: out.runtime.date().whole_ms(),
            ..statistics
        });
        out.send(
            ActorId::Router,
            ControlMessage::Table {
                request,
                table,
                statistics,
            },
        );
    }

    /// Handles a partition's report.
    #[inline(never)]
    pub(in crate::cluster) fn on_measured(
        &mut self,
        ticket: u32,
        partition: PartitionId,
        measure: &Measure,
        out: &mut Output<'_>,
    ) {
        let Some(query) = self.statistics_queries.get_mut(&ticket) else {
            return;
        };
        query.count(partition, measure);
        if query.is_complete()
            && let Some(query) = self.statistics_queries.remove(&ticket)
        {
            self.finish_statistics(query, out);
        }
    }

    /// A replica is unavailable: retries with another after a delay.
    #[cold]
    pub(in crate::cluster) fn on_not_served(&mut self, message: replica::Message, out: &mut Output<'_>) {
        let replica::Message::Measure { ticket, partition } = message else {
            unreachable!("the admin actor asks replicas for figures only");
        };
        out.set_timer(out.runtime.timing().retry(), Step::MeasureAgain(ticket, partition));
    }

    /// Retries with the partition's replicas in rotation.
    pub(super) fn measure_again(&mut self, ticket: u32, partition: PartitionId, out: &mut Output<'_>) {
        let place = self.layout.partition(partition);
        let count = place.map_or(0, |place| place.replicas.len() as u64);
        let at = out.runtime.now().micros() / out.runtime.timing().retry().micros().max(1) % count.max(1);
        let Some(replica) = place.and_then(|place| place.replicas.get(at as usize)) else {
            return self.on_measured(ticket, partition, &Measure::default(), out);
        };
        let message = replica::Message::Measure { ticket, partition };
        out.runtime
            .send(ActorId::Admin, ActorId::Replica(*replica), message.into());
    }
}
