//! Creates and activates the tables that a restore from an archive fills.

use super::{Admin, Output, take};
use crate::cluster::message::ActorId;
use crate::cluster::runtime::trace::EventKind;
use crate::table::{IndexId, PolicySlot, ProvisionedThroughput, Table, TableId, Uuid, settled};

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

    /// Replaces a definition that differs only in [`Table::restoring`].
    pub(in crate::cluster) fn set_restoring(&mut self, table: Table, out: &mut Output<'_>) {
        let id = table.id;
        self.publish(table, out);
        self.finish_restore(id, out);
    }
}
