//! The witness role: keeps the latest writes of tables that have no replica in this region. They are stored like a replica's, because the
//! witness is part of quorums.

use crate::btree::Tree;
use crate::global::batch::SentRow;
use crate::global::clock::VersionClock;
use crate::global::durability::Durability;
use crate::global::table::TrackedTable;
use crate::global::{StorageMark, VersionedRow};
use crate::ordered::{OrderedMap, OrderedSet};
use crate::store::records::RecordWriter;
use crate::store::witness::{WitnessedRow, WitnessedTable};
use crate::table::{Ancestors, TableName};
use std::rc::Rc;

/// The witness state of one table.
#[derive(Debug, Default)]
struct TableState {
    rows: TrackedTable,
    replicas: Vec<Rc<str>>,
    /// The replicas that have sent their rows. Until all have, this region may lack committed writes: earlier releases stored
    /// nothing in a witness.
    synced: OrderedSet<Rc<str>>,
    epoch: u32,
    /// The mark with which the epoch is stored; `None` until there is one.
    epoch_mark: Option<StorageMark>,
    /// Distinguishes it from an earlier table of the same name.
    incarnation: u64,
}

impl TableState {
    fn is_synced(&self) -> bool {
        self.replicas.iter().all(|replica| self.synced.contains(replica))
    }
}

/// The tables for which this region is a witness.
#[derive(Debug, Default)]
pub struct Witness {
    tables: OrderedMap<TableName, TableState>,
    /// True if something other than rows has changed since [`Witness::take_unrecorded`].
    has_changed: bool,
}

impl Witness {
    /// Whether its image is empty.
    pub fn has_no_tables(&self) -> bool {
        self.tables.is_empty()
    }

    /// Adds or updates a table whose rows a replica starts sending.
    pub fn add_table(&mut self, table: &TableName, replicas: &[Rc<str>], clock: &VersionClock) {
        let known = self.tables.get_or_insert_with(table.clone(), || TableState {
            incarnation: clock.tick(),
            ..TableState::default()
        });
        known.rows.set_recipients(replicas, 0);
        known.replicas = replicas.to_vec();
        if std::mem::replace(&mut known.epoch, clock.epoch()) != clock.epoch() {
            known.epoch_mark = None;
            self.has_changed = true;
        }
    }

    /// Records that a replica's rows of a table have arrived.
    pub fn mark_synced(&mut self, table: &TableName, from: &Rc<str>) {
        if let Some(known) = self.tables.get_mut(table) {
            self.has_changed |= known.synced.insert(Rc::clone(from));
        }
    }

    pub fn has(&self, table: &TableName) -> bool {
        self.tables.contains_key(table)
    }

    /// Whether all replicas of a table have sent their rows. True for a table that is not witnessed here.
    pub fn is_synced(&self, table: &TableName) -> bool {
        self.tables.get(table).is_none_or(TableState::is_synced)
    }

    /// Whether the epochs of all tables are stored.
    pub fn has_stored_epochs(&self, durability: &Durability) -> bool {
        let mut marks = self.tables.values().map(|known| known.epoch_mark);
        marks.all(|mark| mark.is_some_and(|mark| durability.is_stored(mark)))
    }

    pub fn knows(&self, table: &TableName, row: &VersionedRow) -> bool {
        self.tables.get(table).is_some_and(|known| known.rows.knows(row))
    }

    /// Keeps a replica's write, and forwards it to the other replica.
    pub fn receive(&mut self, SentRow { table, row, doubt }: SentRow, from: &str) {
        if let Some(known) = self.tables.get_mut(&table) {
            known.rows.receive_as_witness(row, doubt, from);
        }
    }

    /// As [`TrackedTable::drain_outbox`], for all tables.
    pub fn drain_outboxes(&mut self, to: &str, oldest: &mut u64) -> Vec<SentRow> {
        let mut sent = Vec::new();
        for (table, known) in self.tables.iter_mut() {
            known.rows.drain_outbox(table, to, &mut sent, oldest);
        }
        sent
    }

    /// As [`TrackedTable::take_unrecorded`]. Other changes count as versions with the `current` count.
    pub fn take_unrecorded(&mut self, current: u64) -> Option<u64> {
        let rows = self
            .tables
            .iter_mut()
            .filter_map(|(_, known)| known.rows.take_unrecorded());
        rows.chain(std::mem::take(&mut self.has_changed).then_some(current))
            .min()
    }

    /// Everything so far is stored with this mark.
    pub fn mark_recorded(&mut self, mark: StorageMark) {
        for (_, known) in self.tables.iter_mut() {
            known.epoch_mark.get_or_insert(mark);
        }
    }

    /// As [`TrackedTable::backlog`].
    pub fn backlog(&self, is_open: impl Fn(&str) -> bool) -> Option<u64> {
        self.tables
            .values()
            .filter_map(|known| known.rows.backlog(&is_open))
            .min()
    }

    /// As [`TrackedTable::forget`].
    pub fn forget(&mut self, before: u64, is_open: impl Fn(&str) -> bool) {
        for (_, known) in self.tables.iter_mut() {
            known.rows.forget(before, &is_open);
        }
    }

    /// Of the tables that have a replica in a region, drops those that do not stay.
    pub fn retain(&mut self, region: &Rc<str>, stays: impl Fn(&TableName) -> bool) {
        let before = self.tables.len();
        self.tables
            .retain(|table, known| !known.replicas.contains(region) || stays(table));
        self.has_changed |= self.tables.len() != before;
    }

    /// The state to store.
    pub fn image(&self) -> WitnessImage {
        let tables = self.tables.iter().map(|(name, known)| {
            let table = WitnessedTable {
                name: name.clone(),
                epoch: known.epoch,
                is_whole: known.is_synced(),
                replicas: known.replicas.clone(),
            };
            (
                (name.clone(), known.incarnation),
                (table, known.rows.versions().clone()),
            )
        });
        WitnessImage(tables.collect())
    }

    /// Replays a stored table.
    pub fn restore_table(&mut self, table: WitnessedTable) {
        if table.replicas.is_empty() {
            self.tables.remove(&table.name);
            return;
        }
        let known = self.tables.get_or_insert_with(table.name, TableState::default);
        known.synced = table.replicas.iter().filter(|_| table.is_whole).cloned().collect();
        (known.replicas, known.epoch) = (table.replicas, table.epoch);
        known.epoch_mark = Some(StorageMark::default());
    }

    /// Replays a stored row. Returns false if its table is not there.
    pub fn restore_row(&mut self, row: WitnessedRow) -> bool {
        let written = VersionedRow {
            bytes: row.bytes,
            key: row.key,
            item: row.item,
            version: row.version,
            ancestors: Ancestors::default(),
            lost: None,
        };
        let known = self.tables.get_mut(&row.table);
        known.map(|known| known.rows.restore(written, true)).is_some()
    }

    /// Moves the clock past everything that was replayed, and resends it to the replicas.
    pub fn resume(&mut self, clock: &VersionClock) {
        for (_, known) in self.tables.iter_mut() {
            clock.observe(Default::default(), 0, known.epoch);
            for VersionedRow { version, .. } in known.rows.versions().iter() {
                clock.observe(version.at, version.count, version.epoch);
            }
            known.rows.set_recipients(&known.replicas, 0);
        }
    }
}

/// A snapshot of a witness, by table and incarnation.
#[derive(Debug, Default)]
pub struct WitnessImage(OrderedMap<(TableName, u64), (WitnessedTable, Tree<VersionedRow>)>);

impl WitnessImage {
    /// Whether it has no tables.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Writes how it differs from an earlier one.
    pub fn write_since(&self, before: &WitnessImage, out: &mut RecordWriter) {
        for (_, (table, _)) in before.0.iter().filter(|(id, _)| !self.0.contains_key(*id)) {
            out.witnessed_table(&WitnessedTable {
                replicas: Vec::new(),
                ..table.clone()
            });
        }
        let none = Tree::new();
        for (id, (table, rows)) in self.0.iter() {
            let stored = before.0.get(id);
            if stored.is_none_or(|(stored, _)| stored != table) {
                out.witnessed_table(table);
            }
            let changes = stored.map_or(&none, |(_, rows)| rows).diff(rows);
            for row in changes.filter_map(|change| change.after) {
                out.witnessed_row(&WitnessedRow {
                    table: table.name.clone(),
                    bytes: row.bytes.clone(),
                    key: row.key.clone(),
                    item: row.item.clone(),
                    version: row.version.clone(),
                });
            }
        }
    }
}
