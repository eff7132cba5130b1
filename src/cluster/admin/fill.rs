//! Creates and activates the tables that a restore from an archive fills.

use super::{Admin, Output, take};
use crate::cluster::message::ActorId;
use crate::cluster::runtime::trace::EventKind;
use crate::table::{
    IndexId, KinesisStatus, PolicySlot, ProvisionedThroughput, Recovery, StreamReader, StreamView, Table, TableId,
    Uuid, insights_settled, settled,
};
use std::rc::Rc;

impl Admin {
    /// Creates an empty table from an archived definition, with new ids. Settings that start background work are off.
    pub(in crate::cluster) fn create_unfilled(&mut self, archived: &Table, out: &mut Output<'_>) {
        let now_ms = out.runtime.date().whole_ms();
        let mut table = Table {
            id: TableId(take(&mut self.next.table)),
            uuid: Uuid::from_random(self.random.bytes()),
            created_ms: now_ms,
            throughput: ProvisionedThroughput::new(archived.throughput.units),
            stream: archived.stream.filter(|stream| stream.view.is_some()),
            stream_policy: PolicySlot::default(),
            time_to_live: None,
            kinesis: Vec::new(),
            insights: None,
            scaling: None,
            ..settled(archived)
        };
        for index in &mut table.global_indexes {
            (index.id, index.insights) = (IndexId(take(&mut self.next.index)), None);
        }
        for index in &mut table.vector_indexes {
            index.id = IndexId(take(&mut self.next.index));
        }
        self.build(&table, &[], out);
        self.begin_stream(&mut table, out);
        self.settle_streams(table.id);
        (out.runtime).record(ActorId::Admin, EventKind::TableCreated(table.name.clone()));
        self.publish(table, out);
    }

    /// Applies the settings that [`Admin::create_unfilled`] omits. Kinesis records and the PITR window start now.
    pub(in crate::cluster) fn restore_settings(
        &mut self,
        id: TableId,
        archived: &Table,
        recovery: Option<Recovery>,
        out: &mut Output<'_>,
    ) {
        let Some(filled) = self.table(id).cloned() else { return };
        let now_ms = out.runtime.date().whole_ms();
        let mut table = Table {
            stream_policy: archived.stream_policy.clone(),
            time_to_live: archived.time_to_live.clone(),
            kinesis: archived.kinesis.clone(),
            insights: archived.insights,
            scaling: archived.scaling.clone(),
            ..Table::clone(&filled)
        };
        for (index, source) in table.global_indexes.iter_mut().zip(&archived.global_indexes) {
            index.insights = source.insights;
        }
        table.settle_kinesis();
        table
            .kinesis
            .retain(|destination| destination.status == KinesisStatus::Active);
        for destination in &mut table.kinesis {
            let reader = StreamReader::Kinesis(Rc::clone(&destination.arn));
            let label_ms = self.next_label(&filled.name, now_ms);
            destination.stream = self.open_stream(&filled, StreamView::NewAndOldImages, label_ms, reader, out);
        }
        self.settle_streams(id);
        self.publish(insights_settled(&table), out);
        self.begin_sweepers(id, out);
        self.follow_capacity(id, out.runtime);
        if let Some(Recovery { days, .. }) = recovery {
            self.switch_recovery(id, Some(Recovery { since_ms: now_ms, days }), out);
        }
    }

    /// Replaces a definition that differs only in [`Table::restoring`].
    pub(in crate::cluster) fn set_restoring(&mut self, table: Table, out: &mut Output<'_>) {
        let id = table.id;
        self.publish(table, out);
        self.finish_restore(id, out);
    }
}
