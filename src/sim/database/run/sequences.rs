//! Sequences of requests and jobs that reach the states which single steps rarely do.

use super::super::item::KEYS;
use super::super::model::{TABLE_NAMES, TableNumber};
use super::super::report::Checked;
use super::super::{control, data};
use super::{Action, Run};
use crate::database::Job;
use crate::probe::{Limit, limit};

impl Run<'_> {
    /// A sequence of requests to send instead of a step, because single steps rarely line up like that.
    pub(super) fn draw_sequence(&self, step: u32) -> Option<Action> {
        let mut dice = self.node.variation?.dice(5, step);
        // Small segments change the inputs of a merge at almost every step.
        let merges_in_turns = limit(Limit::JointTrees, usize::MAX) == 1
            && limit(Limit::MergeStep, usize::MAX) == 1
            && self.profile.sizes.segment_bytes > 1_024;
        match dice.below(300) {
            0..2 => Some(|run| run.restore_alone()),
            2..6 if merges_in_turns => Some(|run| run.compact_beside_backup()),
            6..8 if !self.node.is_shared() && !self.node.is_in_attempt() => {
                Some(|run| run.retry_root_beside_live_scans())
            }
            _ => None,
        }
    }

    /// An outage that outlasts a root, while the live queries of its read-only view wait for blocks.
    fn retry_root_beside_live_scans(&mut self) -> Checked {
        self.complete_job(Job::Checkpoint)?;
        data::write(self)?;
        self.drain()?;
        self.flush()?;
        self.node.fail_root(self.timeline.tick(), &mut self.coverage)?;
        self.open_live_scans(7, 1)?;
        self.flush()?;
        self.node.close_live_scans()
    }

    /// Completes the requests in flight, and then a checkpoint of this kind.
    fn complete_job(&mut self, job: Job) -> Checked {
        self.drain()?;
        self.flush()?;
        self.node.database.request(job)?;
        self.flush()?;
        while self.node.step_checkpoint(&mut self.coverage)? {}
        Ok(())
    }

    /// The first request may delete a backup instead.
    fn back_up(&mut self, table: TableNumber) -> Checked {
        for _ in 0..2 {
            if self.model.backups.last().is_none_or(|last| last.table != table) {
                control::back_up_one_of(self, vec![table])?;
                self.drain()?;
            }
        }
        Ok(())
    }

    /// A table and its backup merge the same runs, and the table also a newer one. The table is new, because merges leave small segments.
    fn compact_beside_backup(&mut self) -> Checked {
        self.drain()?;
        if self.model.existing().count() == TABLE_NAMES.len() {
            control::delete_table(self)?;
            self.drain()?;
        }
        let table = self.model.tables.len();
        control::create_table(self)?;
        self.drain()?;
        if !self.model.existing().any(|existing| existing == table) {
            return Ok(());
        }
        let (first, second) = (self.dice.below(KEYS), self.dice.below(KEYS));
        for keys in [0..KEYS, first..first + 1] {
            data::put_all(self, table, keys)?;
            self.complete_job(Job::Checkpoint)?;
        }
        self.back_up(table)?;
        data::put_all(self, table, second..second + 1)?;
        self.complete_job(Job::Compact)
    }

    /// Restores a backup after all tables are deleted, so that no other tree decides how it is committed.
    fn restore_alone(&mut self) -> Checked {
        self.drain()?;
        if control::existing_backups(self).is_empty() {
            return Ok(());
        }
        for _ in TABLE_NAMES {
            control::delete_table(self)?;
            self.drain()?;
        }
        self.flush()?;
        for _ in 0..2 {
            if self.model.existing().next().is_none() {
                control::restore(self)?;
                self.drain()?;
            }
        }
        // Without latency, one commit has all of that.
        let restored = self.model.existing().last();
        if let Some(table) = restored.filter(|_| !self.dice.one_in(3)) {
            self.back_up(table)?;
            control::delete_table(self)?;
            self.drain()?;
        }
        self.flush()?;
        self.coverage.hit("restore after the last table is deleted");
        self.try_recovery()
    }
}
