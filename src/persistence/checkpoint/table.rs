//! A table's or a backup's part in a checkpoint.

use super::log::LogJob;
use super::tree::TreeJob;
use super::{FlushedTree, Loss, Mode};
use crate::cluster::{Cluster, backup, paging};
use crate::persistence::journal::{StoredTable, write_shares};
use crate::persistence::trees;
use crate::rows::{Derivation, Derived, Rebase};
use crate::runs::{Eras, Segment, Slice, Unread};
use crate::store::Corrupt;
use crate::store::records::{RecordWriter, RunsOf};
use crate::table::{Backup, Recovery, Table};
use std::rc::Rc;

#[derive(Debug)]
pub(super) struct TableJob {
    table: Rc<Table>,
    backup: Option<Rc<Backup>>,
    rows: TreeJob,
    derived: Vec<(Derivation, TreeJob)>,
    /// With the epoch of the history.
    history: Option<(Recovery, u64, LogJob)>,
}

impl TableJob {
    /// `None` for rows without a base.
    pub fn new(stored: &StoredTable, cluster: &Cluster, mode: Mode) -> Option<TableJob> {
        let (table, base) = (&stored.table, stored.rows.base()?);
        let mut rows = TreeJob::new(stored.rows.clone(), true)?;
        let mut derived: Vec<(Derivation, TreeJob)> = Vec::new();
        // Salvage drops the indexes, which are then backfilled.
        for derivation in Derivation::all(table).filter(|_| stored.backup.is_none() && mode != Mode::Salvage) {
            let old = base.derived(&derivation);
            let is_shared = derived.iter().any(|(known, _)| known.is_like(&derivation));
            if is_shared || old.build().is_some_and(|build| !build.can_start()) {
                continue;
            }
            let image = paging::derived_snapshot(cluster, &derivation, &stored.rows);
            let mut job = TreeJob::new(image, derivation.is_hashed())?;
            if let Derived::Expiry(_) = derivation.tree {
                let first = job
                    .image
                    .overlay(None)
                    .find_map(|change| change.after?.key().first_chunk().copied());
                let stored = if old.is_empty() { u64::MAX } else { old.earliest };
                let known = stored.min(first.map_or(u64::MAX, u64::from_be_bytes));
                job.earliest = known.max(paging::earliest_expiry(cluster, table.id).unwrap_or(0));
            }
            derived.push((derivation, job));
        }
        let mut history = (stored.recovery.zip(cluster.backups().history(table.id))).map(|(recovery, history)| {
            let (log, batches) = history.parts();
            let retained_from = history.retained_from(&recovery, cluster.date()) + 1;
            (
                recovery,
                history.epoch(),
                LogJob::of_history(log, batches, retained_from, &base.pager),
            )
        });
        if mode == Mode::Salvage {
            rows.salvage(Some(table));
            history.iter_mut().for_each(|(.., job)| job.salvage());
        }
        Some(TableJob {
            table: Rc::clone(table),
            backup: stored.backup.clone(),
            rows,
            derived,
            history,
        })
    }

    fn trees(&mut self) -> impl Iterator<Item = &mut TreeJob> {
        std::iter::once(&mut self.rows).chain(self.derived.iter_mut().map(|(_, job)| job))
    }

    /// Produces at most one segment. Returns `None` when it is done.
    pub fn work(&mut self, slice: &mut Slice, losses: &mut Vec<Loss>) -> Result<Option<Option<Rc<Segment>>>, Unread> {
        for tree in self.trees() {
            if let Some(segment) = tree.work(slice, losses)? {
                return Ok(Some(segment));
            }
        }
        let Some((recovery, _, job)) = &mut self.history else {
            return Ok(None);
        };
        let worked = job.work(slice)?;
        if let Some(tick) = job.lost_until.take() {
            let second = Eras::second(tick);
            // The date of an earlier era may be in the future.
            if Eras::era(tick) == job.log().eras.current() {
                recovery.since_ms = recovery.since_ms.max(second.saturating_mul(1000));
            }
            losses.push(Loss::History(self.table.name.to_string(), second));
        }
        Ok(worked)
    }

    /// Adds its trees, once the work is done.
    pub fn flushed(&mut self, trees: &mut Vec<FlushedTree>) {
        let derived = self
            .derived
            .iter_mut()
            .map(|(derivation, job)| (Some(&*derivation), job));
        for (derivation, job) in std::iter::once((None, &mut self.rows)).chain(derived) {
            trees.push(FlushedTree {
                id: trees::id_of(&self.table, derivation.map(|derivation| &derivation.tree)),
                table: self.table.name.to_string(),
                is_backup: self.backup.is_some(),
                is_shared: false,
                index: derivation.and_then(Derivation::index_name),
                has_filters: derivation.is_none_or(Derivation::is_hashed),
                bytes: job.flushed_bytes(),
                base: Rc::downgrade(job.successor()),
            });
        }
    }

    pub fn keep_log_tail(&mut self) {
        self.history.iter_mut().for_each(|(.., job)| job.keep_tail());
    }

    pub fn seal(&mut self) {
        self.trees().for_each(TreeJob::seal);
    }

    /// Visits the segments that the catalogue is going to list.
    pub fn segments(&mut self, visit: &mut dyn FnMut(&Rc<Segment>)) {
        self.trees().for_each(|tree| tree.segments(visit));
        self.history
            .iter()
            .flat_map(|(.., job)| job.log().segments())
            .for_each(visit);
    }

    /// Writes its definition and its runs to the catalogue.
    pub fn list(&mut self, catalogue: &mut RecordWriter) -> Result<(), Corrupt> {
        let id = self.table.id;
        match &self.backup {
            Some(backup) => catalogue.backup(backup, None)?,
            None => catalogue.table(&self.table)?,
        }
        catalogue.runs(RunsOf::Table(id), |out| {
            let derived = self
                .derived
                .iter_mut()
                .map(|(derivation, job)| (Some(&derivation.tree), job));
            for (tree, job) in std::iter::once((None, &mut self.rows)).chain(derived) {
                let progress = job.progress();
                trees::write(tree, job.successor(), progress.as_ref(), out);
            }
        });
        write_shares(id, &self.rows.image, catalogue);
        if let Some((recovery, _, job)) = &self.history {
            catalogue.recovery(id, Some(recovery));
            catalogue.runs(RunsOf::History(id), |out| job.log().write(out));
        }
        Ok(())
    }

    /// Adds its new bases to `rebase`, and gives the PITR history its new log.
    pub fn finish(self, cluster: &mut Cluster, rebase: &mut Rebase) {
        let (image, base) = self.rows.finish();
        for (derivation, job) in self.derived {
            let (entries, successor) = job.finish();
            // Its index may have been deleted meanwhile, and a new one must not inherit the tree.
            let known = image.base().and_then(|old| old.known(&derivation));
            if known.as_ref().map(Rc::as_ptr) == entries.base().map(Rc::as_ptr) {
                base.set_derived(&derivation, &successor);
            }
            rebase.add(entries, successor);
        }
        // An index that was created meanwhile restarts its backfill from the new base.
        for (derivation, old) in image.base().map(|old| old.derived_in_use()).unwrap_or_default() {
            if rebase.successor(&old).is_none() {
                rebase.add(derivation.snapshot(&image), base.derived(&derivation));
            }
        }
        rebase.add(image, base);
        if let Some((_, epoch, job)) = self.history {
            backup::set_history_log(cluster, self.table.id, epoch, job.log().clone());
        }
    }
}
