//! For the host of a shared store. It replaces its database, or that one's writer, whenever another instance has written. So it keeps the
//! reserve itself, and carries a compaction from one to the next.
//!
//! An instance may get only a second of CPU time, and an interrupted checkpoint is lost. So each checkpoint is a *step* of a fixed size, and
//! merges that fall behind get more steps instead of larger ones.

use super::Database;
use super::maintenance::Maintenance;
use crate::cluster::paging;
use crate::executor::{Limits, Patience};
use crate::persistence::{Batch, Journal};
use crate::region::Region;
use crate::time::Time;

/// A step flushes and merges so many segments, over all trees. Only a flush can exceed that.
const STEP_SEGMENTS: u64 = 2;
/// A log of so many times its limit is flushed without merges, because replaying it has already taken much of an instance's time.
pub(super) const OVERSIZED_LOAD: u64 = 3;
/// Merges that are behind shorten the log to no less than this share of its limit.
const LAGGING_SHARE_MAX: u64 = 16;

impl Maintenance {
    pub(super) fn limit_steps(&mut self, region: &Region, journal: &Journal, has_timers: bool) {
        let Some(pager) = paging::pager(region.cluster()) else {
            return;
        };
        pager.is_short_lived.set(true);
        pager.has_few_calls.set(!has_timers);
        self.merger.input_limit = Some(STEP_SEGMENTS * pager.cache.sizes.segment_bytes as u64);
        self.merger.is_limit_fixed = true;
        self.measure_steps(region, journal);
    }

    /// Follows a new root.
    pub(super) fn measure_steps(&mut self, region: &Region, journal: &Journal) {
        let Some(step) = self
            .merger
            .input_limit
            .filter(|step| *step > 0 && self.merger.is_limit_fixed)
        else {
            return;
        };
        self.merge_lag = paging::merge_lag(region.cluster(), self.merger.least_input()) / step;
        let trees = region.cluster().layout().iter().count() as u64;
        let input = journal.inventory.listed_plain_bytes() + trees * self.merger.least_input();
        self.debt.further_steps = input / step;
    }

    /// Whether the last batch, of `added` bytes, starts an early checkpoint for the sake of merges.
    pub(super) fn crosses_lagging_limit(&self, added: u64) -> bool {
        let (share, bytes) = ((1 + self.merge_lag).min(LAGGING_SHARE_MAX), self.buffer.size.bytes);
        share > 1 && self.buffer.load(share * (bytes - added), 0) == 0 && self.buffer.load(share * bytes, 0) > 0
    }
}

/// The limits of a shared store that is full.
#[derive(Clone, Copy, Debug)]
pub struct Shortage {
    /// The first checkpoint since it became full.
    pub first_checkpoint: u64,
    /// The space for deletions whose items stay stored.
    pub margin: u32,
    /// Whether space is being reclaimed. All writes wait then, unless it `rejects`.
    pub is_paused: bool,
    /// Whether a write that needs space is rejected. Otherwise it waits.
    pub rejects: bool,
}

impl Database {
    /// Applies the batches that other instances have committed after its last one. The host then [attaches](Database::attach) it again.
    /// Returns false if they need a replay. The database must then be discarded, because it may have a part of them.
    pub fn apply_in_place(&mut self, batches: &[Batch], date: Time) -> bool {
        let is_idle = self.is_saved() && !self.is_commit_due() && !self.is_holding() && !self.fallback.is_active();
        let Some(writer) = self.writer.as_ref().filter(|writer| is_idle && writer.is_replaceable()) else {
            return false;
        };
        if self.journal.apply_in_place(&mut self.region, batches, date).is_none() {
            return false;
        }
        let saved = batches
            .iter()
            .map(|batch| batch.plain_bytes().saturating_sub(batch.content.len()) as u64);
        self.journal.saved_bytes = writer.maintenance.buffer.saved_bytes + saved.sum::<u64>();
        self.writer = None;
        true
    }

    /// Sets the memory of the writes in one commit batch, and the limits of a full store.
    pub fn limit_writes(&mut self, batch_bytes: u64, shortage: Option<Shortage>) {
        let mut limits = Limits {
            patience: Patience::Always,
            batch_bytes,
            credit: i64::MAX / 2,
            ..Limits::default()
        };
        if let Some(shortage) = shortage {
            (limits.credit, limits.margin) = (0, shortage.margin.into());
            (limits.is_full, limits.is_paused) = (true, shortage.is_paused);
            limits.admits_deletions = shortage.is_paused && shortage.rejects;
            limits.refuses_until = if shortage.rejects { Time::MAX } else { Time::default() };
        }
        self.region.executor.gate.limits = Some(limits);
        self.region.executor.gate.demand.set(None);
        if let Some(writer) = &mut self.writer {
            (writer.maintenance.space).set_shortage(&mut self.region, shortage);
        }
    }

    /// The fields of `MaintenanceLoad` in `pkg-config/src/database/shared-log/merge-pace.ts`, in that order.
    pub fn maintenance_load(&self) -> [u64; 4] {
        let Some(writer) = &self.writer else { return [0; 4] };
        let Maintenance {
            merge_lag,
            debt,
            buffer,
            ..
        } = &writer.maintenance;
        let log_load = buffer.load(buffer.size.bytes, buffer.size.values);
        [*merge_lag, 1 + debt.further_steps, log_load, buffer.batch_bytes]
    }

    /// During a cleanup: lets any instance continue it after `seconds`, from the next commit on.
    pub fn postpone_cleanup(&mut self, seconds: u32) {
        if let Some(writer) = &mut self.writer {
            writer.maintenance.debt.postpone(self.region.date(), seconds.into());
        }
    }

    /// After a checkpoint of a compaction or a cleanup: the trees whose merge of all runs has yet to begin.
    pub fn unmerged_trees(&self) -> String {
        (self.writer.as_ref()).map_or_else(String::new, |writer| writer.maintenance.merger.unmerged_trees())
    }

    /// At the same time: whether its merges erase everything that was deleted before them.
    pub fn has_erased(&self) -> bool {
        (self.writer.as_ref()).is_some_and(|writer| writer.maintenance.merger.has_erased())
    }

    /// After the request for such a checkpoint: continues from [`Database::unmerged_trees`], or starts over.
    pub fn resume_compaction(&mut self, unmerged: Option<String>) {
        if let Some(writer) = &mut self.writer {
            let merger = &mut writer.maintenance.merger;
            merger.is_compaction_unfinished = unmerged.is_some();
            merger.inherited = unmerged.unwrap_or_default();
        }
    }

    /// Once its garbage is deleted: moves the deadline, with the next commit. `began` is needed if it began in another database.
    pub fn finish_compaction(&mut self, is_erased: bool, began: Option<Time>) {
        if let Some(writer) = &mut self.writer {
            let debt = &mut writer.maintenance.debt;
            if let Some(began) = began {
                debt.assume_deletions(began);
            }
            debt.finish(&self.region, is_erased, false);
        }
    }
}
