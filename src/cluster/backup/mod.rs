//! On-demand backups, point-in-time recovery (PITR), and the cluster's side of export and import jobs.
//!
//! The admin actor validates requests and keeps the definitions; [`BackupStore`] holds the rows, as [`TableSnapshot`]s. So a backup costs a
//! pointer per partition, and later the space of the rows that have changed since. Restoring one is as cheap.

pub mod archived;
pub mod jobs;
mod net_changes;
mod pitr;
mod store;

pub use net_changes::{NetChange, NetChanges};
pub use pitr::{PitrHistory, UndoBatch};
pub use store::{BackupStore, ExportRows};

use super::admin::{BackupEffect, check_second, resolve_source};
use super::{Cluster, TableBuilder};
use crate::error::Error;
use crate::features::Feature;
use crate::request::plan::{RestoreSource, Source};
use crate::rows::TableSnapshot;
use crate::runs::{Ambiguity, Log};
use crate::table::{Backup, Recovery, Table, TableId};
use crate::time::Time;
use std::rc::Rc;

impl BackupEffect {
    pub(super) fn apply(self, cluster: &mut Cluster) {
        Feature::Backups.assert_built();
        match self {
            BackupEffect::Create(request) => {
                let rows = cluster.snapshot(&request.table, Source::Table);
                let counts = rows.counts();
                let id = cluster.with_admin(|admin, out| admin.enter_backup(*request, counts, out));
                cluster.backups.backups.insert(id, rows);
            }
            BackupEffect::Delete(id) => drop(cluster.backups.backups.remove(&id)),
            BackupEffect::SetPitr(id, recovery) => {
                let since_ms = recovery.map(|recovery| recovery.since_ms);
                with_store(cluster, |store, cluster| store.set_pitr(cluster, id, since_ms));
            }
            BackupEffect::Restore(request, restore) => {
                let rows = with_store(cluster, |store, cluster| store.restore_source(cluster, &restore.source));
                let source = restore.source.clone();
                let table = cluster.with_admin(|admin, out| admin.restored_table(*restore, out));
                let builder = match source {
                    RestoreSource::Backup(_) | RestoreSource::Table(..) => {
                        TableBuilder::with_rows(table, rows.unwrap_or_default().detached())
                    }
                    RestoreSource::Copy(_, items) => {
                        let mut builder = cluster.begin_restore(table);
                        for item in items.iter() {
                            let added = builder.add(item.clone());
                            debug_assert!(added.is_ok(), "a restored table has the keys of its source");
                        }
                        builder
                    }
                };
                let (table, states) = builder.into_parts();
                cluster.with_admin(|admin, out| admin.make_restored(request, table, &states, out));
            }
            BackupEffect::Export(id, table, period) => {
                with_store(cluster, |store, cluster| store.pin_export(cluster, id, table, period));
            }
        }
    }
}

/// Lets the store read the cluster that contains it.
fn with_store<T>(cluster: &mut Cluster, act: impl FnOnce(&mut BackupStore, &Cluster) -> T) -> T {
    let mut store = std::mem::take(&mut cluster.backups);
    let result = act(&mut store, cluster);
    cluster.backups = store;
    result
}

/// Records the changes of the second that has ended. Called before the first change of a new second.
#[cold]
#[inline(never)]
pub(super) fn close_second(cluster: &mut Cluster) {
    Feature::Backups.assert_built();
    with_store(cluster, BackupStore::advance);
}

/// Continues the PITR histories after the date was set back from `before`.
pub fn step_back(cluster: &mut Cluster, before: Time) {
    let now_ms = cluster.date().whole_ms();
    if !Feature::Backups.is_built() || before.whole_ms() / 1000 <= now_ms / 1000 {
        return;
    }
    with_store(cluster, |store, cluster| store.step_back(cluster, before));
    for (table, recovery) in cluster.latest_catalog().recoveries().clone() {
        // The window must not extend over expired history, nor start in the future.
        let retained_ms = recovery.since_ms.max(recovery.earliest(before.whole_ms()) * 1000);
        cluster.admin.set_recovery_start(table, retained_ms.min(now_ms));
    }
}

/// The rows of a restore that another region executes.
///
/// # Errors
/// The service's error if the source cannot be restored.
pub fn source_rows(cluster: &mut Cluster, source: &mut RestoreSource) -> Result<TableSnapshot, Error> {
    let is_latest = matches!(source, RestoreSource::Table(_, None));
    resolve_source(cluster.latest_catalog(), source, cluster.date())?;
    close_second(cluster);
    if let RestoreSource::Table(table, Some(second)) = source
        && let Some(history) = cluster.backups.history(table.id).filter(|_| !is_latest)
    {
        check_second(history.eras(), *second, &cluster.runtime).map_err(Error::InvalidRestoreTimeException)?;
    }
    Ok(with_store(cluster, |store, cluster| store.restore_source(cluster, source)).unwrap_or_default())
}

/// All backups with their rows, in catalogue order.
pub fn list(cluster: &Cluster) -> impl Iterator<Item = (&Rc<Backup>, &TableSnapshot)> {
    let backups = cluster.latest_catalog().backups().iter();
    let backups = backups.filter(|_| Feature::Backups.is_built());
    backups.filter_map(|backup| Some((backup, cluster.backups.backups.get(&backup.rows)?)))
}

/// Prepares for a checkpoint of the committed state: each PITR history records its open second so far, and each backup gets a base of its own.
pub fn begin_checkpoint(cluster: &mut Cluster) {
    if !Feature::Backups.is_built() {
        return;
    }
    with_store(cluster, |store, cluster| {
        for (id, history) in store.histories.iter_mut() {
            if let Some(table) = cluster.admin.table(*id) {
                history.record(0, cluster.snapshot(table, Source::Table));
            }
            if let Some(recovery) = cluster.latest_catalog().recovery(*id) {
                history.mark_expired(recovery, cluster.date());
            }
        }
        for (_, rows) in store.backups.iter_mut() {
            *rows = std::mem::take(rows).detached();
        }
    });
}

/// Replaces the stored part of a PITR history, unless PITR was disabled since that history had this epoch.
pub fn set_history_log(cluster: &mut Cluster, table: TableId, epoch: u64, log: Log) {
    Feature::Backups.assert_built();
    if let Some(history) = cluster
        .backups
        .histories
        .get_mut(&table)
        .filter(|history| history.epoch() == epoch)
    {
        history.set_log(log);
    }
}

/// Adds a backup that was read from storage.
pub fn load_backup(cluster: &mut Cluster, backup: Rc<Backup>, rows: TableSnapshot) {
    Feature::Backups.assert_built();
    cluster.backups.backups.insert(backup.rows, rows);
    cluster.with_admin(|admin, out| admin.list_backup(backup, out));
}

/// Adds a PITR history that was read from storage. Its table must exist.
pub fn load_history(cluster: &mut Cluster, table: TableId, recovery: Recovery, history: PitrHistory) {
    Feature::Backups.assert_built();
    cluster.backups.histories.insert(table, history);
    cluster.with_admin(|admin, out| admin.switch_recovery(table, Some(recovery), out));
}

/// Resets every table to the end of `second`, and drops those whose history does not reach it. Returns false if no table is left.
///
/// # Errors
/// [`Ambiguity`], if the second is ambiguous for any table.
pub fn rewind(cluster: &mut Cluster, second: u64, occurrence: Option<usize>) -> Result<bool, Ambiguity> {
    if cluster.backups.is_due(cluster.date()) {
        close_second(cluster);
    }
    let now_ms = cluster.date().whole_ms();
    let tables: Vec<Rc<Table>> = cluster.latest_catalog().after(None).cloned().collect();
    let mut has_tables = false;
    let now = now_ms / 1000;
    let confirmed: Vec<u64> = cluster
        .backups
        .eras()
        .filter_map(|eras| eras.confirmed_start(second, now))
        .collect();
    if occurrence.is_none() {
        let step = cluster.backups.eras().find_map(|eras| eras.repeating_step(second, now));
        cluster.runtime.repeated_by.set(step);
    }
    pause_ttl(cluster);
    for table in tables {
        let recovery = cluster.latest_catalog().recovery(table.id);
        let is_retained = recovery.is_some_and(|recovery| recovery.earliest(now_ms) <= second);
        let history = cluster.backups.history(table.id).filter(|_| is_retained);
        let tick = history.map_or(Ok(None), |history| {
            let eras = history.eras();
            match eras.locate(second, now, occurrence) {
                // The writes to another table have confirmed the correction.
                Err(Ambiguity { step, .. }) if confirmed.contains(&step.to) && eras.is_idle(step.to, second) => {
                    Ok(eras.locate_last(second, now))
                }
                located => located,
            }
        })?;
        let rows = history.zip(tick).map(|(history, tick)| match history.is_closed(tick) {
            true => history.at(tick),
            false => cluster.snapshot(&table, Source::Table),
        });
        cluster.with_admin(|admin, out| admin.discard(table.id, out));
        if let Some(rows) = rows {
            has_tables |= cluster
                .restore(TableBuilder::with_rows(Table::clone(&table), rows))
                .is_ok();
        }
    }
    // The router learns of these tables only after the catalogue updates that were in flight to it.
    while cluster.catalog().version() != cluster.latest_catalog().version()
        && let Some(next) = cluster.next_deadline()
    {
        cluster.step(next);
    }
    Ok(has_tables)
}

/// Stops TTL deletions, for a cluster that shows a fixed state.
pub fn pause_ttl(cluster: &mut Cluster) {
    cluster.with_admin(|admin, out| admin.pause_expiry(true, out));
}
