//! Settings of a table beside its definition: time to live and its sweepers, Kinesis destinations, tags, policies and Contributor
//! Insights. Also when a changed setting takes effect.

use super::{Admin, Effect, OBSERVING, Output, STREAM_SETTLING, Step, take};
use crate::cluster::consumers::ttl::Sweeper;
use crate::cluster::message::StreamMessage;
use crate::cluster::message::{ActorId, RequestId, SweeperId};
use crate::cluster::topology::TableOrIndex;
use crate::error::Error;
use crate::features::Feature;
use crate::table::{
    Annotation, Changes, KinesisAsked, KinesisChange, KinesisDestination, KinesisStatus, StreamReader, StreamView,
    Table, TableId, TableStatistics, TimeToLiveChange, annotate, insights_settled,
};
use std::rc::Rc;

impl Admin {
    /// UpdateTimeToLive: sweepers begin, or end.
    #[inline(never)]
    pub(super) fn change_time_to_live(
        &mut self,
        request: RequestId,
        table: &Table,
        change: TimeToLiveChange,
        out: &mut Output<'_>,
    ) {
        let (id, mut next) = (table.id, table.clone());
        match change.applied(next.time_to_live.as_ref(), out.runtime.date().whole_ms()) {
            Ok(changed) => next.time_to_live = Some(changed),
            Err(fault) => return out.fail(request, Error::invalid(fault)),
        }
        self.publish(next.clone(), out);
        self.end_sweepers(id, out);
        self.begin_sweepers(id, out);
        self.answer(request, Rc::new(next), TableStatistics::default(), out);
    }

    /// Gives every partition of a table whose items expire a sweeper.
    pub(super) fn begin_sweepers(&mut self, id: TableId, out: &mut Output<'_>) {
        let Some(table) = self.table(id).cloned() else { return };
        let setting = table.time_to_live.as_ref();
        let Some(setting) = setting.filter(|setting| setting.status.is_on() && !self.is_expiry_paused) else {
            return;
        };
        let partitions = self.layout.get(TableOrIndex::table(id)).cloned();
        for partition in partitions.iter().flat_map(|partitions| partitions.all()) {
            let actor = SweeperId(take(&mut self.next.sweeper));
            let sweeper = Sweeper::new(actor, Rc::clone(&table), setting.attribute.clone(), partition.route());
            out.effects.push(Effect::Sweeper(Box::new(sweeper)));
            out.tell(ActorId::Sweeper(actor), StreamMessage::Begin);
            self.sweepers.push((id, actor));
            self.add_reader(partition.id, ActorId::Sweeper(actor));
        }
        self.resume_table_builds(id, out);
    }

    /// Stops or resumes TTL deletions in all tables. A view of an earlier time must not change; a fork of it may.
    pub(in crate::cluster) fn pause_expiry(&mut self, is_paused: bool, out: &mut Output<'_>) {
        if std::mem::replace(&mut self.is_expiry_paused, is_paused) == is_paused {
            return;
        }
        for id in self.names.iter().map(|(id, _)| *id).collect::<Vec<_>>() {
            self.end_sweepers(id, out);
            self.begin_sweepers(id, out);
        }
    }

    pub(super) fn end_sweepers(&mut self, table: TableId, out: &mut Output<'_>) {
        let ending = self.sweepers.iter().filter(|(swept, _)| *swept == table);
        let ending: Vec<ActorId> = ending.map(|(_, actor)| ActorId::Sweeper(*actor)).collect();
        self.sweepers.retain(|(swept, _)| *swept != table);
        for sweeper in ending {
            out.tell(sweeper, StreamMessage::End);
            self.remove_reader(sweeper);
        }
    }

    /// Enables, disables or updates a Kinesis destination.
    #[inline(never)]
    pub(super) fn change_kinesis(
        &mut self,
        request: RequestId,
        table: &Table,
        change: &KinesisChange,
        out: &mut Output<'_>,
    ) {
        Feature::Kinesis.assert_built();
        if let Err(fault) = change.check(table) {
            return out.fail(request, Error::invalid(fault));
        }
        let (id, mut next) = (table.id, table.clone());
        match change.asked {
            KinesisAsked::Enable(precision) => {
                let reader = StreamReader::Kinesis(Rc::clone(&change.arn));
                let label_ms = self.next_label(&next.name, out.runtime.date().whole_ms());
                let stream = self.open_stream(&next, StreamView::NewAndOldImages, label_ms, reader, out);
                next.kinesis.retain(|known| known.arn != change.arn);
                next.kinesis.push(KinesisDestination {
                    arn: Rc::clone(&change.arn),
                    status: KinesisStatus::Enabling,
                    precision,
                    stream,
                });
            }
            KinesisAsked::Disable => {
                let stream = next.destination_mut(&change.arn).map(|known| {
                    known.status = KinesisStatus::Disabling;
                    known.stream
                });
                if let Some(stream) = stream {
                    self.close_stream(stream, out);
                }
            }
            KinesisAsked::Update(precision) => {
                if let Some(known) = next.destination_mut(&change.arn) {
                    known.status = KinesisStatus::Updating;
                    known.precision = precision;
                }
            }
        }
        self.publish(next.clone(), out);
        if self.options.transient_states {
            out.set_timer(STREAM_SETTLING, Step::Kinesis(id));
        } else {
            self.settle_kinesis(id, out);
        }
        self.answer(request, Rc::new(next), TableStatistics::default(), out);
    }

    /// Brings the states of a table's Kinesis destinations to rest.
    pub(super) fn settle_kinesis(&mut self, id: TableId, out: &mut Output<'_>) {
        Feature::Kinesis.assert_built();
        let Some(mut next) = self.table(id).map(|table| Table::clone(table)) else {
            return;
        };
        self.settle_streams(id);
        next.settle_kinesis();
        self.publish(next, out);
    }

    /// Changes what a table carries beside its definition. The answer shows Contributor Insights on their way; without transient
    /// states they have arrived by the next request.
    #[inline(never)]
    pub(super) fn annotate(
        &mut self,
        request: RequestId,
        planned: &Table,
        table: &Table,
        change: &Annotation,
        out: &mut Output<'_>,
    ) {
        let now_ms = out.runtime.date().whole_ms();
        let next = match annotate(planned, table, change, now_ms, self.options.transient_states) {
            Ok(next) => next,
            Err(error) => return out.fail(request, error),
        };
        if self.options.transient_states {
            let changes = self.changes.get_or_insert_with(table.id, Changes::default);
            if let Err(error) = changes.annotate(table, &next, change, now_ms) {
                return out.fail(request, error);
            }
            self.publish(next.clone(), out);
            if matches!(change, Annotation::Insights { .. }) {
                out.set_timer(OBSERVING, Step::Observed(table.id));
            }
        } else {
            self.publish(insights_settled(&next), out);
        }
        self.answer(request, Rc::new(next), TableStatistics::default(), out);
    }
}
