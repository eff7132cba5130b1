//! The versions of rows in the journal: writes them, and reads them back.

use super::WrittenRow;
use super::durability::Durability;
use super::rows::{Followed, item_of};
use super::strong::{WitnessImage, Witnessed};
use crate::btree::Tree;
use crate::ordered::OrderedMap;
use crate::region::Region;
use crate::request::plan::Source;
use crate::store::Corrupt;
use crate::store::records::RecordWriter;
use crate::store::witness::{WitnessedRow, WitnessedTable};
use crate::table::{Ancestors, RowVersion, TableId};
use crate::time::Time;
use crate::value::Item;

/// The versions that a journal has.
#[derive(Debug, Default)]
pub struct StoredVersions {
    tables: OrderedMap<TableId, Tree<WrittenRow>>,
    witnessed: WitnessImage,
}

impl StoredVersions {
    /// Those of a region, as of its last [`Region::follow_global`].
    pub fn of(region: &Region) -> Self {
        let mut tables = OrderedMap::new();
        for (id, followed) in region.global.tables.iter() {
            tables.insert(*id, followed.versions().clone());
        }
        let witnessed = region.global.agreement.witnessed.image();
        StoredVersions { tables, witnessed }
    }

    /// Writes those that have changed in a region since the last group.
    pub fn write_changes(&mut self, region: &Region, out: &mut RecordWriter) {
        let now = StoredVersions::of(region);
        now.write_since(self, out);
        *self = now;
    }

    /// Writes all of them, for a checkpoint.
    pub fn write(&self, out: &mut RecordWriter) {
        self.write_since(&StoredVersions::default(), out);
    }

    fn write_since(&self, before: &StoredVersions, out: &mut RecordWriter) {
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
    /// In their order: the key of each row, its version, and what that has replaced.
    tables: OrderedMap<TableId, Vec<(Item, RowVersion, Ancestors)>>,
    witnessed: Witnessed,
}

impl RecoveredVersions {
    pub fn add(&mut self, table: TableId, key: Item, version: RowVersion) {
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

    pub fn add_witnessed(&mut self, table: WitnessedTable) {
        self.witnessed.restore_table(table);
    }

    /// # Errors
    /// [`Corrupt::Undecodable`] if its table was not added.
    pub fn add_witnessed_row(&mut self, row: WitnessedRow) -> Result<(), Corrupt> {
        self.witnessed
            .restore_row(row)
            .then_some(())
            .ok_or(Corrupt::Undecodable)
    }

    /// Gives them to the recovered region, whose time was `stored` when it was stored last.
    pub fn restore(mut self, region: &mut Region, stored: Time) {
        for table in region.global_tables() {
            let clock = &region.global.clock;
            clock.observe(stored, 0, table.sync().epoch);
            let rows = region.cluster.walked(&table, Source::Table);
            let mut followed = Followed::new(rows.clone(), 0);
            for (key, version, ancestors) in self.tables.remove(&table.id).unwrap_or_default() {
                let Some(bytes) = table.row_key(key.attributes()).map(|key| key.bytes) else {
                    continue;
                };
                clock.observe(version.at, version.count, version.epoch);
                let row = WrittenRow {
                    item: item_of(&rows, bytes.as_bytes()).cloned(),
                    bytes,
                    key,
                    version,
                    ancestors,
                    lost: None,
                };
                followed.restore(row, table.is_strong());
            }
            region.global.tables.insert(table.id, followed);
        }
        self.witnessed.resume(&region.global.clock);
        region.global.agreement.witnessed = self.witnessed;
        region.global.durability = Durability::recovered(region.cluster.latest_catalog());
    }
}
