//! Writes row versions to the journal, and recovers them.

use super::durability::Durability;
use super::quorum::{Witness, WitnessImage};
use super::table::{TrackedTable, item_of};
use super::{GlobalTables, VersionedRow, global_tables};
use crate::btree::Tree;
use crate::executor::Executor;
use crate::features::Feature;
use crate::ordered::OrderedMap;
use crate::request::plan::Source;
use crate::store::Corrupt;
use crate::store::records::RecordWriter;
use crate::store::witness::{WitnessedRow, WitnessedTable};
use crate::table::{Ancestors, RowVersion, TableId};
use crate::time::Time;
use crate::value::Item;

/// The versions in a journal.
#[derive(Debug, Default)]
pub struct StoredVersions {
    tables: OrderedMap<TableId, Tree<VersionedRow>>,
    witnessed: WitnessImage,
}

impl StoredVersions {
    /// A region's versions, as of its last [`GlobalTables::track_changes`].
    pub fn of(global: &GlobalTables) -> Self {
        if !Feature::GlobalTables.is_built() {
            return StoredVersions::default();
        }
        let mut tables = OrderedMap::new();
        for (id, tracked) in global.tables.iter() {
            tables.insert(*id, tracked.versions().clone());
        }
        let witnessed = global.quorum.witness.image();
        StoredVersions { tables, witnessed }
    }

    /// Writes the versions that have changed since the last commit batch.
    pub fn write_changes(&mut self, global: &GlobalTables, out: &mut RecordWriter) {
        let had_none = self.tables.is_empty() && self.witnessed.is_empty();
        if had_none && global.tables.is_empty() && global.quorum.witness.has_no_tables() {
            return;
        }
        let now = StoredVersions::of(global);
        now.write_since(self, out);
        *self = now;
    }

    /// Writes all of them, for a checkpoint.
    pub fn write(&self, out: &mut RecordWriter) {
        self.write_since(&StoredVersions::default(), out);
    }

    fn write_since(&self, before: &StoredVersions, out: &mut RecordWriter) {
        if !Feature::GlobalTables.is_built() {
            return;
        }
        self.witnessed.write_since(&before.witnessed, out);
        let none = Tree::new();
        for (table, versions) in self.tables.iter() {
            let changes = before.tables.get(table).unwrap_or(&none).diff(versions);
            for row in changes.filter_map(|change| change.after) {
                out.written(*table, &row.key, &row.version, &row.ancestors);
            }
        }
    }
}

/// The versions that were read from a storage.
#[derive(Debug, Default)]
pub struct RecoveredVersions {
    /// In journal order: each row's key, its version, and the versions that it replaced.
    tables: OrderedMap<TableId, Vec<(Item, RowVersion, Ancestors)>>,
    witnessed: Witness,
}

impl RecoveredVersions {
    /// Replays a row's version.
    pub fn add(&mut self, table: TableId, key: Item, version: RowVersion) {
        Feature::GlobalTables.assert_built();
        let known = self.tables.get_or_insert_with(table, Vec::new);
        known.push((key, version, Ancestors::default()));
    }

    /// The version that was added last, for the records that complete it.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] if there is none.
    pub fn last(&mut self, table: TableId) -> Result<(&mut RowVersion, &mut Ancestors), Corrupt> {
        let last = self.tables.get_mut(&table).and_then(|known| known.last_mut());
        let (_, version, ancestors) = last.ok_or(Corrupt::Undecodable)?;
        Ok((version, ancestors))
    }

    /// Replays a table for which the region is a witness.
    pub fn add_witnessed(&mut self, table: WitnessedTable) {
        Feature::GlobalTables.assert_built();
        self.witnessed.restore_table(table);
    }

    /// Replays a row of such a table.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] if its table was not added.
    pub fn add_witnessed_row(&mut self, row: WitnessedRow) -> Result<(), Corrupt> {
        Feature::GlobalTables.assert_built();
        self.witnessed
            .restore_row(row)
            .then_some(())
            .ok_or(Corrupt::Undecodable)
    }

    /// Installs them in the recovered region, which was last stored at the time `stored`.
    pub fn restore(mut self, global: &mut GlobalTables, executor: &mut Executor, stored: Time) {
        if !Feature::GlobalTables.is_built() {
            return;
        }
        for table in global_tables(executor) {
            let clock = &global.clock;
            clock.observe(stored, 0, table.sync().epoch);
            let rows = executor.cluster.snapshot(&table, Source::Table);
            let mut tracked = TrackedTable::new(rows.clone(), 0);
            for (key, version, ancestors) in self.tables.remove(&table.id).unwrap_or_default() {
                let Some(bytes) = table.row_key(key.attributes()).map(|key| key.bytes) else {
                    continue;
                };
                clock.observe(version.at, version.count, version.epoch);
                let row = VersionedRow {
                    item: item_of(&rows, bytes.as_bytes()),
                    bytes,
                    key,
                    version,
                    ancestors,
                    lost: None,
                };
                tracked.restore(row, table.is_strong());
            }
            global.tables.insert(table.id, tracked);
        }
        global.record_commits(executor);
        self.witnessed.resume(&global.clock);
        global.quorum.witness = self.witnessed;
        global.durability = Durability::recovered(executor.cluster.latest_catalog());
    }
}
