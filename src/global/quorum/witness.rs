//! The latest writes of tables that this region does not have: it is their witness. They are stored like a replica's, because the witness is
//! part of quorums.

use super::WrittenRow;
use crate::btree::Tree;
use crate::ordered::{OrderedMap, OrderedSet};
use crate::region::global::clock::VersionClock;
use crate::region::global::durability::Durability;
use crate::region::global::rows::Followed;
use crate::region::global::{Sent, StorageMark, take_rows};
use crate::store::records::RecordWriter;
use crate::store::witness::{WitnessedRow, WitnessedTable};
use crate::table::{Ancestors, TableName};
use std::rc::Rc;

/// A table that is elsewhere.
#[derive(Debug, Default)]
struct Elsewhere {
    rows: Followed,
    replicas: Vec<Rc<str>>,
    /// Those that have sent what they have. Until all have, this region may lack what two regions have agreed on: earlier releases stored
    /// nothing in a witness.
    heard: OrderedSet<Rc<str>>,
    epoch: u32,
    /// The mark with which the epoch is stored; `None` until there is one.
    epoch_mark: Option<StorageMark>,
    /// Distinguishes it from an earlier table of the same name.
    incarnation: u64,
}

impl Elsewhere {
    fn is_whole(&self) -> bool {
        self.replicas.iter().all(|replica| self.heard.contains(replica))
    }
}

/// The tables for which this region is a witness.
#[derive(Debug, Default)]
pub struct Witnessed {
    tables: OrderedMap<TableName, Elsewhere>,
    /// True if something other than rows has changed since [`Witnessed::take_unrecorded`].
    has_changed: bool,
}

impl Witnessed {
    /// Takes note that a region begins to send what it has of a table.
    pub fn meet(&mut self, table: &TableName, replicas: &[Rc<str>], clock: &VersionClock) {
        let known = self.tables.get_or_insert_with(table.clone(), || Elsewhere {
            incarnation: clock.tick(),
            ..Elsewhere::default()
        });
        known.rows.meet(replicas, 0);
        known.replicas = replicas.to_vec();
        if std::mem::replace(&mut known.epoch, clock.epoch()) != clock.epoch() {
            known.epoch_mark = None;
            self.has_changed = true;
        }
    }

    /// Takes note that it has all that a region had of a table.
    pub fn note_heard(&mut self, table: &TableName, from: &Rc<str>) {
        if let Some(known) = self.tables.get_mut(table) {
            self.has_changed |= known.heard.insert(Rc::clone(from));
        }
    }

    pub fn has(&self, table: &TableName) -> bool {
        self.tables.contains_key(table)
    }

    /// Whether nothing is missing that it once had of a table, or it was never asked to have anything.
    pub fn is_whole(&self, table: &TableName) -> bool {
        self.tables.get(table).is_none_or(Elsewhere::is_whole)
    }

    /// Whether the epochs of all tables are stored.
    pub fn has_stored_epochs(&self, durability: &Durability) -> bool {
        let mut marks = self.tables.values().map(|known| known.epoch_mark);
        marks.all(|mark| mark.is_some_and(|mark| durability.is_stored(mark)))
    }

    pub fn knows(&self, table: &TableName, row: &WrittenRow) -> bool {
        self.tables.get(table).is_some_and(|known| known.rows.knows(row))
    }

    /// Keeps a write that another region has sent, for the third one.
    pub fn keep(&mut self, Sent { table, row, doubt }: Sent, from: &str) {
        if let Some(known) = self.tables.get_mut(&table) {
            known.rows.keep(row, doubt, from);
        }
    }

    /// What a region has yet to be sent.
    pub fn take(&mut self, to: &str, oldest: &mut u64) -> Vec<Sent> {
        let mut sent = Vec::new();
        for (table, known) in self.tables.iter_mut() {
            take_rows(table, &mut known.rows, to, &mut sent, oldest);
        }
        sent
    }

    /// As [`Followed::take_unrecorded`]. Other changes count as versions with the `present` count.
    pub fn take_unrecorded(&mut self, present: u64) -> Option<u64> {
        let rows = self
            .tables
            .iter_mut()
            .filter_map(|(_, known)| known.rows.take_unrecorded());
        rows.chain(std::mem::take(&mut self.has_changed).then_some(present))
            .min()
    }

    /// Everything so far is stored with this mark.
    pub fn note_recorded(&mut self, mark: StorageMark) {
        for (_, known) in self.tables.iter_mut() {
            known.epoch_mark.get_or_insert(mark);
        }
    }

    /// As [`Followed::backlog`].
    pub fn backlog(&self, is_open: impl Fn(&str) -> bool) -> Option<u64> {
        self.tables
            .values()
            .filter_map(|known| known.rows.backlog(&is_open))
            .min()
    }

    /// As [`Followed::forget`].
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

    /// What is to be stored.
    pub fn image(&self) -> WitnessImage {
        let tables = self.tables.iter().map(|(name, known)| {
            let table = WitnessedTable {
                name: name.clone(),
                epoch: known.epoch,
                is_whole: known.is_whole(),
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
        let known = self.tables.get_or_insert_with(table.name, Elsewhere::default);
        known.heard = table.replicas.iter().filter(|_| table.is_whole).cloned().collect();
        (known.replicas, known.epoch) = (table.replicas, table.epoch);
        known.epoch_mark = Some(StorageMark::default());
    }

    /// Replays a stored row. Returns false if its table is not there.
    pub fn restore_row(&mut self, row: WitnessedRow) -> bool {
        let written = WrittenRow {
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

    /// Moves the clock past everything that was replayed, and has it all sent to the replicas again.
    pub fn resume(&mut self, clock: &VersionClock) {
        for (_, known) in self.tables.iter_mut() {
            clock.observe(Default::default(), 0, known.epoch);
            for WrittenRow { version, .. } in known.rows.versions().iter() {
                clock.observe(version.at, version.count, version.epoch);
            }
            known.rows.meet(&known.replicas, 0);
        }
    }
}

/// What a witness has at one moment, by table and incarnation.
#[derive(Debug, Default)]
pub struct WitnessImage(OrderedMap<(TableName, u64), (WitnessedTable, Tree<WrittenRow>)>);

impl WitnessImage {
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
