//! Applies table definitions that were decided elsewhere: a shard's tables follow the catalog of its database.

use super::{Admin, Output};
use crate::table::{StreamId, Table, TableId};

impl Admin {
    /// Creates a table or replaces its definition. It must have no GSI or vector index; existing ones are dropped.
    pub(in crate::cluster) fn install(&mut self, table: Table, out: &mut Output<'_>) {
        let id = table.id;
        let Some(current) = self.table(id).cloned() else {
            return self.restore(&table, &[], out);
        };
        if *current == table {
            return;
        }
        for index in current.fed_indexes() {
            self.drop_index(id, index.id, out);
        }
        let has_same_ttl = current.time_to_live == table.time_to_live;
        self.publish(table, out);
        if !has_same_ttl {
            self.end_sweepers(id, out);
            self.begin_sweepers(id, out);
        }
    }

    /// Deletes a table. Its streams stay readable.
    pub(in crate::cluster) fn uninstall(&mut self, id: TableId, out: &mut Output<'_>) {
        self.forget(id, out);
        self.retire(id, out);
    }

    pub(in crate::cluster) fn disable_stream(&mut self, id: StreamId, out: &mut Output<'_>) {
        self.close_stream(id, out);
        self.tell_router(out);
    }
}
