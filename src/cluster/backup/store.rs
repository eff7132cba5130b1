//! The state behind backups, PITR and exports. It reads the cluster's rows and never changes the cluster.

use super::PitrHistory;
use crate::cluster::admin::Exported;
use crate::cluster::{ChangeCursor, ChangedTables, Cluster};
use crate::features::Feature;
use crate::ordered::OrderedMap;
use crate::request::plan::{RestoreSource, Source};
use crate::rows::{Rebase, TableSnapshot};
use crate::runs::{ClockStep, Eras};
use crate::table::{Table, TableId, TransferId};
use crate::time::Time;
use std::ops::Range;
use std::rc::Rc;

/// The retention period is applied to idle tables at this interval, in seconds.
const IDLE_EXPIRY_SECONDS: u64 = 3600;

/// The rows of backups, PITR histories and pending exports. Their definitions are in the catalogue.
#[derive(Clone, Debug, Default)]
pub struct BackupStore {
    /// By the table id under which the backup's rows are stored.
    pub(super) backups: OrderedMap<TableId, TableSnapshot>,
    pub(super) histories: OrderedMap<TableId, PitrHistory>,
    /// Exports that the host has not started. The table may be deleted in the meantime.
    pub(super) exports: OrderedMap<TransferId, (Rc<Table>, ExportRows)>,
    /// Counts the histories that were started.
    epoch: u64,
    /// Each table's rows at the end of the second in which PITR was enabled, for exports. They are not persisted.
    first_seconds: OrderedMap<TableId, TableSnapshot>,
    /// The open second of the histories; `None` without any.
    second: Option<u64>,
    /// The last second in which PITR was enabled for a table.
    last_enabled: u64,
    /// The position at which the open second began.
    cursor: ChangeCursor,
    /// Counts the backward steps of the clock.
    pub steps: u32,
}

/// The content of an export.
#[derive(Clone, Debug)]
pub enum ExportRows {
    /// A full export.
    Full(TableSnapshot),
    /// An incremental export of these seconds.
    Incremental(PitrHistory, Range<u64>),
}

impl BackupStore {
    /// The PITR history of a table, if PITR is enabled.
    pub fn history(&self, table: TableId) -> Option<&PitrHistory> {
        self.histories.get(&table).filter(|_| Feature::Backups.is_built())
    }

    /// No history has an open second before this one.
    pub fn open_second(&self) -> u64 {
        self.second.unwrap_or(0)
    }

    /// Whether the open second has ended. Checked before every change, so it must stay trivial.
    #[inline]
    pub(in crate::cluster) fn is_due(&self, now: Time) -> bool {
        Feature::Backups.is_built() && self.second.is_some_and(|second| now.whole_ms() / 1000 > second)
    }

    /// Moves the backups and histories to a new checkpoint.
    pub(in crate::cluster) fn rebase(&mut self, rebase: &Rebase) {
        if !Feature::Backups.is_built() {
            return;
        }
        self.backups.iter_mut().for_each(|(_, rows)| rebase.snapshot(rows));
        self.histories
            .iter_mut()
            .for_each(|(_, history)| history.rebase(rebase));
        // They would keep obsolete segments stored for the whole retention period.
        self.first_seconds
            .retain(|_, rows| rows.base().is_none_or(|base| base.is_empty()));
    }

    /// Starts or drops a table's history, to match its PITR setting.
    pub(super) fn set_pitr(&mut self, cluster: &Cluster, id: TableId, since_ms: Option<u64>) {
        self.last_enabled = self.last_enabled.max(since_ms.unwrap_or(0) / 1000);
        match since_ms {
            None => {
                self.histories.remove(&id);
                self.first_seconds.remove(&id);
            }
            Some(_) if self.histories.contains_key(&id) => {}
            Some(since_ms) => {
                let rows = cluster
                    .admin
                    .table(id)
                    .map(|table| cluster.snapshot(table, Source::Table));
                self.epoch += 1;
                let history = PitrHistory::new(self.epoch, since_ms / 1000, rows.unwrap_or_default());
                self.histories.insert(id, history);
            }
        }
        let now = cluster.date().whole_ms() / 1000;
        self.second = (!self.histories.is_empty()).then(|| self.second.unwrap_or(now));
    }

    /// Closes the open second if it has ended, and applies the retention period.
    pub(super) fn advance(&mut self, cluster: &Cluster) {
        if !self.is_due(cluster.date()) {
            return;
        }
        let now_ms = cluster.date().whole_ms();
        let (mut changed, open) = (self.cursor.advance(cluster), self.open_second());
        // A new history dates the rest of its first second to the next one, and records it when that ends.
        if open <= self.last_enabled + 1 || open / IDLE_EXPIRY_SECONDS < now_ms / 1000 / IDLE_EXPIRY_SECONDS {
            changed = ChangedTables::All;
        }
        for (id, history) in self.histories.iter_mut() {
            if !changed.contains(*id) {
                if changed.needs_cross_check(cluster)
                    && let Some(table) = cluster.admin.table(*id)
                {
                    let rows = cluster.snapshot(table, Source::Table);
                    assert!(history.ends_with(&rows), "PITR skips only unchanged tables");
                }
                history.skip_to(now_ms / 1000);
                continue;
            }
            let rows = cluster.admin.table(*id).map(|table| {
                let rows = cluster.snapshot(table, Source::Table);
                history.advance(now_ms / 1000, rows.clone());
                rows
            });
            if let Some(recovery) = cluster.latest_catalog().recovery(*id) {
                let (first, earliest) = (recovery.since_ms / 1000, recovery.earliest(now_ms));
                history.mark_expired(recovery, cluster.date());
                history.expire_before(history.eras().floor);
                if earliest > first {
                    self.first_seconds.remove(id);
                } else if let Some(rows) = rows.filter(|_| self.second == Some(first)) {
                    self.first_seconds.insert(*id, rows);
                }
            }
        }
        self.second = Some(now_ms / 1000);
    }

    /// The dates of each history.
    pub fn eras(&self) -> impl Iterator<Item = &Eras> {
        self.histories.values().map(PitrHistory::eras)
    }

    /// Starts an era in each history: the date was `before`, and is earlier now.
    pub(super) fn step_back(&mut self, cluster: &Cluster, before: Time) {
        let to = cluster.date().whole_ms() / 1000;
        for (id, history) in self.histories.iter_mut() {
            if let Some((table, recovery)) = cluster.admin.table(*id).zip(cluster.latest_catalog().recovery(*id)) {
                history.record(0, cluster.snapshot(table, Source::Table));
                history.mark_expired(recovery, before);
                let from = Eras::second(history.current_second()).max(before.whole_ms() / 1000);
                history.step_back(ClockStep { from, to });
            }
        }
        self.first_seconds.clear();
        self.second = self.second.and(Some(to));
        self.last_enabled = self.last_enabled.min(to);
        self.steps = self.steps.wrapping_add(1);
    }

    /// The rows from which a table is restored.
    pub(super) fn restore_source(&mut self, cluster: &Cluster, source: &RestoreSource) -> Option<TableSnapshot> {
        self.advance(cluster);
        match source {
            RestoreSource::Backup(backup) => self.backups.get(&backup.rows).cloned(),
            RestoreSource::Table(table, second) => {
                let history = self.history(table.id)?;
                Some(history.at(tick_of(history, second.unwrap_or_default(), cluster)))
            }
            RestoreSource::Copy(..) => None,
        }
    }

    /// Pins the rows of an export until the host takes them.
    pub(super) fn pin_export(&mut self, cluster: &Cluster, id: TransferId, table: Rc<Table>, period: Exported) {
        self.advance(cluster);
        let Some(history) = self.history(table.id) else {
            return;
        };
        let now = cluster.date().whole_ms() / 1000;
        let recovery = cluster.latest_catalog().recovery(table.id);
        let tick = |second| tick_of(history, second, cluster);
        let present = || cluster.snapshot(&table, Source::Table);
        let at = |second| match second < now {
            true => history.at(tick(second)),
            false => present(),
        };
        let rows = match period {
            // The history dates the writes of its first second to the next one.
            Exported::At(second) if recovery.is_some_and(|recovery| recovery.since_ms / 1000 == tick(second)) => {
                let pinned = self.first_seconds.get(&table.id).cloned();
                ExportRows::Full(pinned.unwrap_or_else(|| at(second + 1)))
            }
            Exported::At(second) => ExportRows::Full(at(second)),
            Exported::Between(from, to) if to > now => {
                let mut history = history.clone();
                history.record(now, present());
                ExportRows::Incremental(history, tick(from)..tick(to))
            }
            Exported::Between(from, to) => ExportRows::Incremental(history.clone(), tick(from)..tick(to)),
        };
        self.exports.insert(id, (table, rows));
    }
}

/// The tick of a second that the admin actor has accepted.
fn tick_of(history: &PitrHistory, second: u64, cluster: &Cluster) -> u64 {
    let tick = history.eras().locate_last(second, cluster.date().whole_ms() / 1000);
    tick.unwrap_or(history.eras().floor)
}
