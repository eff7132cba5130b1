//! What tables were: the rows of backups, and those of tables with point-in-time recovery at each second.
//!
//! Rows are held as the copy-on-write trees that the table itself had. So a backup costs a pointer for each partition, and later the
//! space of what has changed since. Restoring one is as cheap.

mod jobs;
mod pitr;

pub use jobs::ExportRows;
pub use pitr::{Changed, Past, Replaced, Second};

use super::admin::{BackUp, Output};
use super::message::RequestId;
use super::{Cluster, Misfit, Restored};
use crate::ordered::OrderedMap;
use crate::replica::State;
use crate::request::plan::{Restore, RestoreSource};
use crate::rows::TableSnapshot;
use crate::table::{Backup, Counts, Recovery, Table, TableId, TransferId};
use crate::time::Time;
use crate::value::key::PartitionHash;
use std::rc::Rc;

/// The rows of backups and of the past.
#[derive(Clone, Debug, Default)]
pub(super) struct Archive {
    /// By the number under which they are stored.
    backups: OrderedMap<TableId, TableSnapshot>,
    /// By table.
    pasts: OrderedMap<TableId, Past>,
    /// Counts the histories that were started.
    epoch: u64,
    /// By table: its rows at the end of the second in which PITR was enabled, for exports. They are not stored.
    first_seconds: OrderedMap<TableId, TableSnapshot>,
    /// The second that the pasts are in, counted from the epoch; `None` without any.
    second: Option<u64>,
    /// What the host has yet to export.
    exports: OrderedMap<TransferId, (Rc<Table>, ExportRows)>,
}

impl Archive {
    /// True if a second has ended that is to be remembered. Asked before each change, so it must cost nothing.
    #[inline]
    pub fn is_due(&self, now: Time) -> bool {
        self.second.is_some_and(|second| now.whole_ms() / 1000 > second)
    }
}

impl Cluster {
    /// Takes the rows of a table as they are.
    pub(super) fn take_backup(&mut self, asked: BackUp) {
        let rows = self.rows(&asked.table);
        let counts = Counts {
            items: rows.count() as u64,
            bytes: rows.size_bytes(),
        };
        let id = self.with_admin(|admin, out| admin.enter_backup(asked, counts, out));
        self.archive.backups.insert(id, rows);
    }

    pub(super) fn drop_backup(&mut self, id: TableId) {
        self.archive.backups.remove(&id);
    }

    /// Begins to remember what a table is from now on, or forgets it.
    pub(super) fn recover(&mut self, id: TableId, recovery: Option<Recovery>) {
        match recovery {
            None => {
                self.archive.pasts.remove(&id);
                self.archive.first_seconds.remove(&id);
            }
            Some(_) if self.archive.pasts.contains_key(&id) => {}
            Some(recovery) => {
                let table = self.admin.table(id).cloned();
                let rows = table.map(|table| self.rows(&table)).unwrap_or_default();
                self.archive.epoch += 1;
                let past = Past::begin(self.archive.epoch, recovery.since_ms / 1000, rows);
                self.archive.pasts.insert(id, past);
            }
        }
        let now = self.now().whole_ms() / 1000;
        self.archive.second = (!self.archive.pasts.is_empty()).then(|| self.archive.second.unwrap_or(now));
    }

    /// Takes in the past up to now: a second that nothing has followed on may not be in it.
    fn catch_up_past(&mut self) {
        if self.archive.is_due(self.now()) {
            self.remember();
        }
    }

    /// Remembers what the second that has ended has changed.
    #[cold]
    #[inline(never)]
    pub(super) fn remember(&mut self) {
        let now_ms = self.now().whole_ms();
        let mut pasts = std::mem::take(&mut self.archive.pasts);
        for (id, past) in pasts.iter_mut() {
            let table = self.admin.table(*id).cloned();
            if let Some(table) = &table {
                past.note(now_ms / 1000, table, self.rows(table));
            }
            if let Some(recovery) = self.admin.catalog().recovery(*id) {
                let (first, earliest) = (recovery.since_ms / 1000, recovery.earliest(now_ms));
                past.forget_before(earliest);
                if earliest > first {
                    self.archive.first_seconds.remove(id);
                } else if let Some(table) = table.filter(|_| self.archive.second == Some(first)) {
                    let rows = self.rows(&table);
                    self.archive.first_seconds.insert(*id, rows);
                }
            }
        }
        self.archive.pasts = pasts;
        self.archive.second = Some(now_ms / 1000);
    }

    /// Makes a table of a backup, or of what another one was.
    pub(super) fn restore_from(&mut self, request: RequestId, restore: Restore) {
        self.catch_up_past();
        let rows = match &restore.source {
            RestoreSource::Backup(backup) => self.archive.backups.get(&backup.rows).cloned(),
            RestoreSource::Table(table, second) => {
                let past = self.archive.pasts.get(&table.id);
                past.map(|past| past.at(second.unwrap_or_default(), table))
            }
        };
        let rows = rows.unwrap_or_default();
        self.with_admin(|admin, out| {
            let table = admin.restored_table(restore, out);
            let shares = states(&table, rows);
            admin.make_restored(request, table, &shares, out);
        });
    }

    /// All backups, with their rows by partition.
    pub fn backups(&self) -> impl Iterator<Item = (&Rc<Backup>, &TableSnapshot)> {
        let backups = self.admin.catalog().backups().iter();
        backups.filter_map(|backup| Some((backup, self.archive.backups.get(&backup.rows)?)))
    }
    /// The tables with point-in-time recovery.
    pub fn recoveries(&self) -> &OrderedMap<TableId, Recovery> {
        self.admin.catalog().recoveries()
    }
    /// What a table was, if it has point-in-time recovery.
    pub fn past(&self, table: TableId) -> Option<&Past> {
        self.archive.pasts.get(&table)
    }

    /// Puts a backup back.
    pub fn restore_backup(&mut self, backup: Rc<Backup>, rows: TableSnapshot) {
        self.archive.backups.insert(backup.rows, rows);
        self.with_admin(|admin, out| admin.list_backup(backup, out));
    }
    /// Puts back what a table was. The table is there already.
    pub fn restore_past(&mut self, table: TableId, recovery: Recovery, past: Past) {
        self.archive.pasts.insert(table, past);
        self.with_admin(|admin, out| admin.switch_recovery(table, Some(recovery), out));
    }

    /// Makes every table what it was at the end of a second. Those that do not remember it go; false if none stays.
    pub fn rewind(&mut self, second: u64) -> bool {
        let now_ms = self.now().whole_ms();
        let tables: Vec<Rc<Table>> = self.admin.catalog().after(None).cloned().collect();
        let mut stays = false;
        self.freeze();
        for table in tables {
            let recovery = self.admin.catalog().recovery(table.id);
            let is_kept = recovery.is_some_and(|recovery| recovery.earliest(now_ms) <= second);
            let past = self.archive.pasts.get(&table.id).filter(|_| is_kept);
            let rows = past.map(|past| match past.is_over(second) {
                true => past.at(second, &table),
                false => self.rows(&table),
            });
            self.with_admin(|admin, out| admin.discard(table.id, out));
            if let Some(rows) = rows {
                stays |= self.restore_rows(&table, rows).is_ok();
            }
        }
        // The router learns of these tables only after the catalogue updates that were in flight to it.
        while self.catalog().version() != self.admin.catalog().version()
            && let Some(next) = self.next_deadline()
        {
            self.step(next);
        }
        stays
    }

    /// Stops TTL deletions, for a cluster that shows a fixed state.
    pub fn freeze(&mut self) {
        self.with_admin(|admin, out| admin.pause_expiry(true, out));
    }

    /// Puts a table back with these rows, which stay shared.
    ///
    /// # Errors
    /// As [`Cluster::restore`].
    pub fn restore_rows(&mut self, table: &Table, rows: TableSnapshot) -> Result<(), Misfit> {
        self.restore(Restored::new(table.clone(), states(table, rows)))
    }

    /// Has the admin actor do something, and does what follows from it.
    pub(super) fn with_admin<T>(&mut self, act: impl FnOnce(&mut super::Admin, &mut Output<'_>) -> T) -> T {
        let mut effects = Vec::new();
        let mut out = Output {
            runtime: &mut self.runtime,
            effects: &mut effects,
        };
        let done = act(&mut self.admin, &mut out);
        self.apply_effects(effects);
        done
    }
}

/// The initial state of each partition. The rows stay shared; only LSI entries are derived one by one.
fn states(table: &Table, rows: TableSnapshot) -> Vec<(PartitionHash, State)> {
    let states = rows.into_partitions().map(|(first, rows)| {
        let mut state = State::new(table.local_indexes.len());
        if table.local_indexes.is_empty() {
            state.rows = rows;
        } else {
            rows.iter().for_each(|row| state.load(table, row.clone()));
        }
        (first, state)
    });
    states.collect()
}
