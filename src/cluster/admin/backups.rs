//! Backups, point-in-time recovery and restores, as far as they are definitions: which there are, what may be asked of them, and when
//! they go. `cluster::backup` keeps the rows.

use super::{Admin, BackupEffect, CREATING, Effect, Output, Step, take};
use crate::cluster::message::{ActorId, ControlMessage, RequestId};
use crate::cluster::runtime::Runtime;
use crate::error::Error;
use crate::error::backup::NoBackup;
use crate::features::Feature;
use crate::replica::State;
use crate::request::plan::{Outcome, RecoveryChange, RecoveryState, Restore, RestoreSource};
use crate::runs::Eras;
use crate::table::{
    Backup, BackupId, BackupKind, Catalog, Counts, RECOVERY_DAYS, Recovery, Second, Table, TableId, TableStatistics,
    TableStatus, settled,
};
use crate::time::{Span, Time};
use crate::value::key::PartitionHash;
use std::rc::Rc;

/// How long a new table cannot be backed up, where states are shown that pass.
const PREPARING: Span = Span::from_ms(3_000);

/// A backup to take: the cluster has the rows.
#[derive(Debug)]
pub struct BackUp {
    /// Who is answered, if anybody asked.
    pub request: Option<RequestId>,
    /// The table.
    pub table: Rc<Table>,
    /// The backup's name.
    pub name: Rc<str>,
    /// Who makes it.
    pub kind: BackupKind,
}

impl Admin {
    /// CreateBackup.
    #[inline(never)]
    pub(super) fn back_up(&mut self, request: RequestId, table: &Rc<Table>, name: Rc<str>, out: &mut Output<'_>) {
        Feature::Backups.assert_built();
        if !self.is_ready(table, out.runtime.date()) {
            return out.fail(request, unavailable(table));
        }
        out.effects.push(Effect::Backup(BackupEffect::Create(Box::new(BackUp {
            request: Some(request),
            table: Rc::clone(table),
            name,
            kind: BackupKind::User,
        }))));
    }

    /// Whether a table can be backed up yet.
    fn is_ready(&self, table: &Table, now: Time) -> bool {
        let made = Time::from_whole_ms(table.created_ms) + CREATING + PREPARING;
        !self.options.transient_states || now >= made || now.whole_ms() < table.created_ms
    }

    /// Lists a backup whose rows have been taken, and answers whoever asked for it.
    pub(in crate::cluster) fn enter_backup(&mut self, taken: BackUp, counts: Counts, out: &mut Output<'_>) -> TableId {
        let rows = TableId(take(&mut self.next.table));
        let mut id = BackupId {
            created_ms: out.runtime.date().whole_ms(),
            mark: match taken.kind {
                BackupKind::User => self.random.bits() as u32,
                BackupKind::System => 0,
            },
        };
        // A table may be made and deleted twice within a millisecond.
        while self.catalog.backup(&taken.table.name, id).is_some() {
            id.created_ms += 1;
        }
        let backup = Rc::new(Backup {
            id,
            name: taken.name,
            kind: taken.kind,
            table: taken.table,
            counts,
            rows,
        });
        self.list_backup(Rc::clone(&backup), out);
        if let Some(request) = taken.request {
            let outcome = Box::new(Outcome::Backup(backup));
            out.send(ActorId::Router, ControlMessage::Backups { request, outcome });
        }
        rows
    }

    /// Lists a backup. One of a deleted table goes when its time has come.
    pub(in crate::cluster) fn list_backup(&mut self, backup: Rc<Backup>, out: &mut Output<'_>) {
        self.next.table = self.next.table.max(backup.rows.0 + 1);
        if let Some(expires_ms) = backup.expires_ms() {
            let left = out.runtime.until(Time::from_whole_ms(expires_ms));
            out.set_timer(left, Step::BackupExpired(backup.rows));
        }
        self.catalog.add_backup(backup);
        self.tell_router(out);
    }

    /// DeleteBackup.
    pub(super) fn delete_backup(&mut self, request: RequestId, rows: TableId, out: &mut Output<'_>) {
        Feature::Backups.assert_built();
        self.forget_backup(rows, out);
        let outcome = Box::new(Outcome::Answered);
        out.send(ActorId::Router, ControlMessage::Backups { request, outcome });
    }

    pub(in crate::cluster) fn forget_backup(&mut self, rows: TableId, out: &mut Output<'_>) {
        Feature::Backups.assert_built();
        if self.catalog.remove_backup(rows).is_some() {
            out.effects.push(Effect::Backup(BackupEffect::Delete(rows)));
            self.tell_router(out);
        }
    }

    /// A table with point-in-time recovery is being deleted: a backup of it stays.
    pub(super) fn back_up_deleted(&mut self, table: &Rc<Table>, out: &mut Output<'_>) {
        if !Feature::Backups.is_built() {
            return;
        }
        if self.catalog.recovery(table.id).is_none() {
            return;
        }
        out.effects.push(Effect::Backup(BackupEffect::Create(Box::new(BackUp {
            request: None,
            table: Rc::clone(table),
            name: Backup::system_name(table),
            kind: BackupKind::System,
        }))));
        self.switch_recovery(table.id, None, out);
    }

    /// DescribeContinuousBackups and UpdateContinuousBackups.
    #[inline(never)]
    pub(super) fn recovery(
        &mut self,
        request: RequestId,
        table: &Table,
        change: Option<RecoveryChange>,
        out: &mut Output<'_>,
    ) {
        Feature::Backups.assert_built();
        let now = out.runtime.date();
        let now_ms = now.whole_ms();
        let is_ready = self.is_ready(table, now);
        if change.is_some() && !is_ready {
            return out.fail(request, unavailable(table));
        }
        let known = self.catalog.recovery(table.id).copied();
        match change {
            None => {}
            Some(RecoveryChange::Off) => self.switch_recovery(table.id, None, out),
            Some(RecoveryChange::On(days)) => {
                let mut recovery = known.unwrap_or(Recovery {
                    since_ms: now_ms,
                    days: RECOVERY_DAYS,
                });
                // What has been forgotten does not come back with a longer period.
                recovery.since_ms = recovery.since_ms.max(recovery.earliest(now_ms) * 1000);
                recovery.days = days.unwrap_or(recovery.days);
                self.switch_recovery(table.id, Some(recovery), out);
            }
        }
        let recovery = self.catalog.recovery(table.id);
        let state = RecoveryState {
            is_ready,
            recovery: recovery.map(|recovery| (recovery.days, recovery.window(now_ms))),
        };
        let outcome = Box::new(Outcome::Recovery(state));
        out.send(ActorId::Router, ControlMessage::Backups { request, outcome });
    }

    /// Has the cluster keep what a table was, or keep it no more.
    pub(in crate::cluster) fn switch_recovery(
        &mut self,
        table: TableId,
        recovery: Option<Recovery>,
        out: &mut Output<'_>,
    ) {
        if self.catalog.recovery(table).copied() == recovery {
            return;
        }
        self.catalog.set_recovery(table, recovery);
        out.effects.push(Effect::Backup(BackupEffect::SetPitr(table, recovery)));
        self.tell_router(out);
    }

    /// See [`Catalog::set_recovery_start`].
    pub(in crate::cluster) fn set_recovery_start(&mut self, table: TableId, since_ms: u64) {
        self.catalog.set_recovery_start(table, since_ms);
    }

    /// Deletes a system backup, unless the clock was set back since its timer was set.
    pub(super) fn expire_backup(&mut self, rows: TableId, out: &mut Output<'_>) {
        Feature::Backups.assert_built();
        let backup = self.catalog.backups().iter().find(|backup| backup.rows == rows);
        let expires_ms = backup.and_then(|backup| backup.expires_ms()).unwrap_or(0);
        match out.runtime.until(Time::from_whole_ms(expires_ms)) {
            Span::ZERO => self.forget_backup(rows, out),
            left => out.set_timer(left, Step::BackupExpired(rows)),
        }
    }

    /// Takes a table away at once, without a backup.
    pub(in crate::cluster) fn discard(&mut self, table: TableId, out: &mut Output<'_>) {
        self.switch_recovery(table, None, out);
        self.forget(table, out);
        self.retire(table, out);
    }

    /// Switches recovery on for a table, where the region keeps the past of all.
    pub(super) fn begin_history(&mut self, table: TableId, out: &mut Output<'_>) {
        if !Feature::Backups.is_built() {
            return;
        }
        if let Some(days) = self.options.history_days {
            let since_ms = out.runtime.date().whole_ms();
            self.switch_recovery(table, Some(Recovery { since_ms, days }), out);
        }
    }

    /// RestoreTableFromBackup and RestoreTableToPointInTime.
    #[inline(never)]
    pub(super) fn restore_from(&mut self, request: RequestId, mut restore: Restore, out: &mut Output<'_>) {
        Feature::Backups.assert_built();
        let is_latest = matches!(restore.source, RestoreSource::Table(_, None));
        if let Err(error) = resolve_source(&self.catalog, &mut restore.source, out.runtime.date()) {
            return out.fail(request, error);
        }
        if let RestoreSource::Table(table, Some(second)) = &restore.source
            && !is_latest
            && let Some(cause) = ambiguity(table.id, *second, out)
        {
            return out.fail(request, Error::InvalidRestoreTimeException(cause));
        }
        if self.catalog.get(restore.spec.name.as_str()).is_some() {
            let table = restore.spec.name.to_string();
            return out.fail(request, Error::TableAlreadyExistsException { table });
        }
        out.effects
            .push(Effect::Backup(BackupEffect::Restore(request, Box::new(restore))));
    }

    /// The table that a restore makes, before anything of it is there.
    pub(in crate::cluster) fn restored_table(&mut self, restore: Restore, out: &Output<'_>) -> Table {
        let restoring = restore.source.summary();
        let mut table = self.new_table(restore.spec, out.runtime.date());
        table.restoring = Some(Rc::new(restoring));
        table
    }

    /// Makes a table of rows that were.
    pub(in crate::cluster) fn make_restored(
        &mut self,
        request: RequestId,
        table: Table,
        shares: &[(PartitionHash, State)],
        out: &mut Output<'_>,
    ) {
        let statistics = TableStatistics::empty(&table);
        let shown = Rc::new(table.clone());
        self.make_filled(table, shares, out);
        self.answer(request, shown, statistics, out);
    }

    /// Makes a table that has rows from the start. It is ACTIVE once its indexes are filled.
    pub(in crate::cluster) fn make_filled(
        &mut self,
        mut table: Table,
        shares: &[(PartitionHash, State)],
        out: &mut Output<'_>,
    ) {
        self.build(&table, shares, out);
        self.begin_stream(&mut table, out);
        for index in table.fed_indexes() {
            self.filling.insert(index.id, table.id);
        }
        let id = table.id;
        self.publish(table, out);
        self.begin_builds(id, out);
        if self.options.transient_states {
            out.set_timer(CREATING, Step::Restored(id));
        } else {
            self.finish_restore(id, out);
        }
    }

    /// Lets a table that was made of rows be used, once everything of it is there.
    pub(super) fn finish_restore(&mut self, id: TableId, out: &mut Output<'_>) {
        let Some(table) = self.table(id).filter(|table| !table.is_unfilled()).cloned() else {
            return;
        };
        if table.status == TableStatus::Creating && !self.is_filling(id) && !self.building.contains_key(&id) {
            self.settle_streams(id);
            self.publish(settled(&table), out);
            self.begin_history(id, out);
            self.warm_up(id, out);
        }
    }
}

/// Checks that a source can be restored now, and replaces "the latest restorable time" with that second.
pub fn resolve_source(catalog: &Catalog, source: &mut RestoreSource, now: Time) -> Result<(), Error> {
    match source {
        RestoreSource::Copy(..) => {}
        RestoreSource::Backup(backup) => {
            if catalog.backup(&backup.table.name, backup.id).is_none() {
                let arn = backup.id.to_string();
                return Err(Error::BackupNotFoundException(NoBackup::Absent { arn }));
            }
        }
        RestoreSource::Table(table, second) => {
            let Some(recovery) = catalog.recovery(table.id) else {
                let table = table.name.to_string();
                return Err(Error::PointInTimeRecoveryUnavailableException(NoBackup::RecoveryOff {
                    table,
                }));
            };
            let window = recovery.window(now.whole_ms());
            let asked = *second.get_or_insert(window.latest);
            if !(window.earliest..=window.latest).contains(&asked) {
                return Err(Error::InvalidRestoreTimeException(NoBackup::Time {
                    asked: Second(asked).to_string(),
                    earliest: Second(window.earliest).to_string(),
                    latest: Second(window.latest).to_string(),
                }));
            }
        }
    }
    Ok(())
}

/// The error for a second that a table's history does not have exactly once.
pub(super) fn ambiguity(table: TableId, second: u64, out: &Output<'_>) -> Option<NoBackup> {
    check_second(&(out.eras)(table)?, second, out.runtime).err()
}

/// Checks that a second within the PITR window stands for one state.
pub fn check_second(eras: &Eras, second: u64, runtime: &Runtime) -> Result<(), NoBackup> {
    let now = runtime.date().whole_ms() / 1000;
    let step = match eras.locate(second, now, None) {
        Ok(Some(_)) => {
            runtime
                .repeated_by
                .update(|step| step.or(eras.repeating_step(second, now)));
            return Ok(());
        }
        Ok(None) => eras.step_after(Eras::era(eras.floor)).unwrap_or_default(),
        Err(ambiguity) => ambiguity.step,
    };
    let [from, to] = [step.from, step.to].map(|second| Second(second).to_string());
    Err(NoBackup::Ambiguous { from, to })
}

fn unavailable(table: &Table) -> Error {
    Error::ContinuousBackupsUnavailableException(NoBackup::Unavailable {
        table: table.name.to_string(),
    })
}
