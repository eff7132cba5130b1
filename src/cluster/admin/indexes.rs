//! Indexes that are added to a table in use, or dropped from it: when a changed table is ACTIVE again, and when a new index can
//! be read.

use super::{Admin, BACKFILLING, Output, Step};
use crate::cluster::message::ActorId;
use crate::cluster::runtime::trace::EventKind;
use crate::cluster::topology::TableOrIndex;
use crate::features::Feature;
use crate::metrics::Metric;
use crate::table::{IndexId, IndexStatus, Table, TableId, settled};
use std::rc::Rc;

impl Admin {
    /// Brings a changed table to rest. Dropped indexes go; a new one starts to be filled.
    #[inline(never)]
    pub(super) fn settle(&mut self, updating: &Table, out: &mut Output<'_>) {
        let mut next = settled(updating);
        self.settle_streams(updating.id);
        if let Some(base) = out.runtime.base(updating.id) {
            base.forget_dropped(updating, &Rc::new(updating.clone()));
        }
        for index in updating.fed_indexes() {
            match index.status {
                IndexStatus::Deleting => self.drop_index(updating.id, index.id, out),
                IndexStatus::Creating { .. } if !self.propagators.contains_key(&index.id) => {
                    self.add_index(updating, index.id, out);
                    self.filling.insert(index.id, updating.id);
                }
                IndexStatus::Creating { .. } | IndexStatus::Updating | IndexStatus::Active => {}
            }
        }
        for (index, _, status) in next.fed_statuses_mut() {
            if self.filling.contains_key(&index) {
                *status = IndexStatus::Creating { backfilling: true };
            }
        }
        self.publish(next, out);
        self.begin_builds(updating.id, out);
    }

    /// Whether an index of a table is being filled.
    pub(super) fn is_filling(&self, table: TableId) -> bool {
        self.filling.values().any(|filled| *filled == table)
    }

    /// A propagator has copied what there was. When all of an index have, it can be used.
    #[inline(never)]
    pub(super) fn on_filled(&mut self, propagator: ActorId, index: IndexId, out: &mut Output<'_>) {
        self.copying.retain(|known| *known != propagator);
        self.succeed_closed(out);
        // Indexes that came with their table are in use from the start: nothing was there to copy.
        let Some(&table) = self.filling.get(&index) else { return };
        let mut propagators = self.propagators.get(&index).into_iter().flatten();
        if propagators.any(|id| self.copying.contains(&ActorId::Propagator(*id))) {
            return;
        }
        match self.building.get_mut(&table) {
            Some(building) => building.indexes.push(index),
            None => self.on_index_complete(table, index, out),
        }
    }

    pub(super) fn on_index_complete(&mut self, table: TableId, index: IndexId, out: &mut Output<'_>) {
        if self.options.transient_states {
            out.set_timer(BACKFILLING, Step::Filled(table, index));
        } else {
            self.activate(table, index, out);
        }
    }

    pub(super) fn activate(&mut self, table: TableId, index: IndexId, out: &mut Output<'_>) {
        // The index may have been dropped while it was shown as backfilling.
        if self.filling.remove(&index).is_none() {
            return;
        }
        let Some(mut next) = self.table(table).map(|table| Table::clone(table)) else {
            return;
        };
        let own_name = next.name.clone();
        for (known, name, status) in next.fed_statuses_mut() {
            // One that is shown as DELETING goes when the update ends.
            if known == index && *status != IndexStatus::Deleting {
                *status = IndexStatus::Active;
                let (table, index) = (own_name.clone(), name.clone());
                out.runtime
                    .record(ActorId::Admin, EventKind::IndexBackfilled { table, index });
            }
        }
        if Feature::Metrics.is_built() {
            let now = out.runtime.now();
            let place = TableOrIndex::index(next.id, index);
            let counts = out.runtime.metrics_mut().of(&next, place, now);
            counts.add(Metric::OnlineIndexPercentageProgress, 100);
            // Filling an index costs nothing, and is never throttled.
            counts.add(Metric::OnlineIndexConsumedWriteCapacity, 0);
            counts.add(Metric::OnlineIndexThrottleEvents, 0);
        }
        self.publish(next, out);
        // A table that was made of rows has waited for this.
        self.finish_restore(table, out);
    }
}
