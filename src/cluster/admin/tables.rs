//! The life of a table: created, changed, dropped, forgotten.

use super::{Admin, CREATING, DELETING, Output, Step, UPDATING, take};
use crate::cluster::message::{ActorId, RequestId};
use crate::cluster::runtime::trace::EventKind;
use crate::cluster::topology::statistics::FollowUp;
use crate::table::{
    Birth, Changes, IndexId, StreamChange, Table, TableChange, TableId, TableSpec, TableStatistics, TableStatus, Uuid,
    apply_change, settled,
};
use crate::time::Time;
use std::rc::Rc;

impl Admin {
    /// CreateTable.
    #[inline(never)]
    pub(super) fn create(&mut self, request: RequestId, spec: TableSpec, out: &mut Output<'_>) {
        if let Err(error) = self.catalog.check_creatable(&spec.name) {
            return out.fail(request, error);
        }
        let mut table = self.new_table(spec, out.runtime.date());
        self.build(&table, &[], out);
        self.begin_stream(&mut table, out);
        out.runtime
            .record(ActorId::Admin, EventKind::TableCreated(table.name.clone()));
        if self.options.transient_states {
            self.publish(table.clone(), out);
            out.set_timer(CREATING, Step::Created(table.id));
        } else {
            self.publish(settled(&table), out);
        }
        let (id, statistics) = (table.id, TableStatistics::empty(&table));
        self.begin_history(id, out);
        self.answer(request, Rc::new(table), statistics, out);
        self.warm_up(id, out);
    }

    /// A table with identifiers that nothing else has.
    pub(super) fn new_table(&mut self, spec: TableSpec, now: Time) -> Table {
        let birth = Birth {
            id: TableId(take(&mut self.next.table)),
            uuid: Uuid::from_random(self.random.bytes()),
            first_index: IndexId(self.next.index),
            now_ms: now.whole_ms(),
        };
        let table = spec.into_table(birth, TableStatus::Creating);
        self.next.index += table.fed_indexes().count() as u32;
        table
    }

    /// UpdateTable.
    #[inline(never)]
    pub(super) fn update(&mut self, request: RequestId, table: &Table, change: &TableChange, out: &mut Output<'_>) {
        if self.options.transient_states {
            let now_ms = out.runtime.date().whole_ms();
            let after = apply_change(table, change, IndexId(self.next.index), now_ms);
            let changes = self.changes.get_or_insert_with(table.id, Changes::default);
            if let Err(error) = changes.update(table, &after, change, now_ms) {
                return out.fail(request, error);
            }
        }
        let mut table = table.clone();
        if let Some(global) = &mut table.global {
            Rc::make_mut(global).end_overrides(change);
        }
        let updating = self.carry_out(&table, change, out);
        // Partitions are counted for the answer before they are split.
        self.query_statistics(request, Rc::new(updating), FollowUp::Respond, out);
        self.warm_up(table.id, out);
    }

    /// Changes a table, as somebody or its own scaling asks for. Returns it as it is shown meanwhile.
    pub(super) fn carry_out(&mut self, table: &Table, change: &TableChange, out: &mut Output<'_>) -> Table {
        let id = table.id;
        let now_ms = out.runtime.date().whole_ms();
        let index = IndexId(take(&mut self.next.index));
        let mut updating = apply_change(table, change, index, now_ms);
        match change.stream {
            None => {}
            Some(StreamChange::Enable(_)) => self.begin_stream(&mut updating, out),
            Some(StreamChange::Disable) => {
                if let Some(stream) = self.own_stream(id) {
                    self.close_stream(stream, out);
                }
            }
        }
        if self.options.transient_states {
            self.publish(updating.clone(), out);
            if updating.former.is_some() {
                out.set_timer(UPDATING, Step::Updated(id));
            }
        } else {
            self.settle(&updating, out);
        }
        self.follow_capacity(id, out.runtime);
        updating
    }

    /// DeleteTable.
    #[inline(never)]
    pub(super) fn delete(&mut self, request: RequestId, table: &Rc<Table>, out: &mut Output<'_>) {
        let id = table.id;
        self.back_up_deleted(table, out);
        let deleting = Table {
            status: TableStatus::Deleting,
            ..Table::clone(table)
        };
        let then = if self.options.transient_states {
            self.publish(deleting.clone(), out);
            out.set_timer(DELETING, Step::Deleted(id));
            FollowUp::Respond
        } else {
            // Requests stop here; the replicas go once they have been counted for the answer.
            self.forget(id, out);
            FollowUp::RespondAndRetire
        };
        self.query_statistics(request, Rc::new(deleting), then, out);
    }

    /// Takes a table from the catalog: nothing finds it any more.
    pub(super) fn forget(&mut self, id: TableId, out: &mut Output<'_>) {
        self.close_streams(id, out);
        self.end_sweepers(id, out);
        self.changes.remove(&id);
        if let Some(name) = self.names.remove(&id) {
            self.catalog.remove(name.as_str());
            self.tell_router(out);
            out.runtime.record(ActorId::Admin, EventKind::TableDeleted(name));
        }
    }
}
