//! The admin actor's questions to partitions: what they hold. DescribeTable answers with the sum.

use super::{Admin, Output, Step, take};
use crate::cluster::message::{ActorId, ControlMessage, PartitionId, RequestId};
use crate::cluster::topology::statistics::{FollowUp, StatisticsQuery};
use crate::replica::{self, Measure};
use crate::table::{Table, TableStatistics};
use std::rc::Rc;

impl Admin {
    /// Asks every partition of a table what it holds, and answers with the sum.
    #[inline(never)]
    pub(super) fn census(&mut self, request: RequestId, table: Rc<Table>, then: FollowUp, out: &mut Output<'_>) {
        let ticket = take(&mut self.next.census);
        let census = StatisticsQuery::new(request, table, then, &self.layout);
        for (partition, leader) in census.missing() {
            let message = replica::Message::Measure { ticket, partition };
            out.runtime
                .send(ActorId::Admin, ActorId::Replica(leader), message.into());
        }
        self.statistics_queries.insert(ticket, census);
    }

    fn finish_census(&mut self, census: StatisticsQuery, out: &mut Output<'_>) {
        let (request, table, then, statistics) = census.into_answer();
        let id = table.id;
        self.answer(request, table, statistics, out);
        match then {
            FollowUp::Answer => {}
            FollowUp::AnswerAndRetire => self.retire(id, out),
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
            counted_ms: out.runtime.now().whole_ms(),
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

    /// Takes in what a partition holds.
    #[inline(never)]
    pub(in crate::cluster) fn on_measured(
        &mut self,
        ticket: u32,
        partition: PartitionId,
        measure: &Measure,
        out: &mut Output<'_>,
    ) {
        let Some(census) = self.statistics_queries.get_mut(&ticket) else {
            return;
        };
        census.count(partition, measure);
        if census.is_complete()
            && let Some(census) = self.statistics_queries.remove(&ticket)
        {
            self.finish_census(census, out);
        }
    }

    /// A replica cannot say what its partition holds: another is asked, after a while.
    #[cold]
    pub(in crate::cluster) fn on_not_served(&mut self, message: replica::Message, out: &mut Output<'_>) {
        let replica::Message::Measure { ticket, partition } = message else {
            unreachable!("the admin actor asks replicas for figures only");
        };
        out.set_timer(out.runtime.timing().retry(), Step::MeasureAgain(ticket, partition));
    }

    /// Asks any replica of a partition what it holds, in turn.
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
