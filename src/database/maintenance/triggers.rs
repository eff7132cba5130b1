//! Decides when a checkpoint starts, and when commits wait for one.

use super::checkpoint::Purpose;
use super::garbage::Occasion;
use super::{BUSY_SHARE, Compaction, Maintenance, OVERDUE_FACTOR};
use crate::database::Contents;
use crate::database::merger::Goal;
use crate::database::outbox::Outbox;
use crate::database::protocol::{Event, Id, JournalSize, Layout, Violation};
use crate::database::space::Phase;
use crate::persistence::{Inventory, Mode};
use crate::region::Region;

/// After so many trims without a load, the reserve returns what that has added.
const SETTLING_TRIMS: u8 = 4;
/// The previous root of an idle database may retain this share of the current root's segments in addition.
const SURPLUS_SHARE: u64 = 10;

impl Maintenance {
    /// Whether the journal after the current root is much too long.
    pub fn is_far_behind(&self) -> bool {
        let replaced = self
            .running
            .as_ref()
            .map(|running| running.replaced)
            .unwrap_or_default();
        let JournalSize { bytes, values } = self.buffer.size;
        self.buffer.load(bytes + replaced.bytes, values + replaced.values) >= OVERDUE_FACTOR
    }

    /// The failed checkpoints that the recovered journal suggests. A shared store attempts one at each multiple of the limit, and reloads its
    /// engine after the write of another instance. A single owner finds out with its first write, which must not be rejected.
    pub fn earlier_failures(&self) -> u8 {
        u8::from(self.buffer.exceeds(OVERDUE_FACTOR))
            + u8::from(self.is_shared() && self.buffer.exceeds(2 * OVERDUE_FACTOR))
    }

    fn is_compaction_due(&self) -> bool {
        matches!(self.compaction, Some((_, Compaction::Requested)))
            && self.running.is_none()
            && self.space.phase == Phase::Idle
            && !self.is_staging
    }

    pub(super) fn is_drop_due(&self) -> bool {
        self.may_drop && self.epoch > 0 && self.debt.has_dropped()
    }

    pub(super) fn move_compaction(&mut self, from: Compaction, to: Compaction) {
        if let Some((_, stage)) = self.compaction.as_mut().filter(|(_, stage)| *stage == from) {
            *stage = to;
        }
    }

    /// Whether a checkpoint waits for the next commit to start it.
    pub fn is_requested(&self) -> bool {
        let is_untrimmed = self.is_grown || self.has_surplus;
        let is_last = self.is_closing && (is_untrimmed || self.merger.has_uninstalled() || self.is_drop_due());
        let is_needed = self.is_checkpoint_requested || self.is_compaction_due() || self.merger.needs_root() || is_last;
        (is_needed || self.space.is_reclaiming()) && self.can_start()
    }

    fn can_start(&self) -> bool {
        // The end of one checkpoint decides whether reclaiming needs another.
        let has_space = match self.space.phase {
            Phase::Idle => true,
            Phase::Flushing | Phase::Merging => !matches!(self.occasion, Occasion::Root(_)),
            Phase::Releasing | Phase::Refilling | Phase::Returning(_) => false,
        };
        self.running.is_none() && self.step.is_none() && has_space
    }

    pub fn request_checkpoint(&mut self) {
        self.is_checkpoint_requested |= self.running.is_none();
        self.retry_root();
    }

    /// Under sustained writes, it only asks for the next trim: the buffer is going to fill anyway.
    pub fn request_trim(&mut self, region: &Region, out: &mut Outbox) {
        let is_busy = self
            .buffer
            .load(BUSY_SHARE * std::mem::take(&mut self.bytes_since_trim), 0)
            > 0;
        self.idle_trims = if is_busy { 0 } else { self.idle_trims.saturating_add(1) };
        let is_untrimmed = self.is_grown || self.has_surplus;
        let is_deferred = is_untrimmed && is_busy;
        self.is_checkpoint_requested |= !is_deferred && (is_untrimmed || self.has_ended_merges());
        if self.idle_trims >= SETTLING_TRIMS {
            self.space.settle(region);
        } else if is_deferred || self.space.is_oversized(region) {
            out.emit(Event::TrimDue);
        }
    }

    /// After a root. The inputs of the merges that it has installed stay until the next one, which an idle database would never store.
    /// A root without merges requests nothing, so the checkpoints end with the merges.
    pub(super) fn note_surplus(&mut self, inventory: &Inventory, has_merged: bool, out: &mut Outbox) {
        let bytes = inventory.superseded_bytes();
        let is_large = SURPLUS_SHARE * bytes > inventory.listed_bytes() && self.buffer.load(2 * bytes, 0) > 0;
        self.has_surplus = has_merged && is_large && !self.is_shared() && self.running.is_none() && !self.is_staging;
        if self.has_surplus && self.options.has_timers {
            out.emit(Event::TrimDue);
        } else {
            // A trim would need a timer or an alarm.
            self.is_checkpoint_requested |= self.has_surplus;
        }
    }

    /// Whether merges have ended after the last checkpoint was sealed.
    pub(super) fn has_ended_merges(&self) -> bool {
        self.merger.has_uninstalled() && !self.merger.has_debt && !self.awaits_merges()
    }

    pub fn close(&mut self, region: &Region) {
        (self.is_closing, self.may_drop) = (true, !self.is_shared());
        self.space.settle(region);
    }

    pub fn request_compaction(&mut self, goal: Goal, out: &mut Outbox) -> Id {
        self.retry_root();
        self.space.allow_reclaiming();
        self.merger.is_compaction_unfinished &= std::mem::replace(&mut self.goal, goal) == goal;
        self.compaction
            .get_or_insert_with(|| (out.new_id(), Compaction::Requested))
            .0
    }

    pub fn reject_compaction(&mut self, out: &mut Outbox) {
        self.merger.is_compaction_unfinished = false;
        if let Some((job, _)) = self.compaction.take() {
            out.emit(Event::Rejected { job });
        }
    }

    /// Directly after the changes up to `batch` were taken: starts a checkpoint if one is due.
    pub fn start_if_due(
        &mut self,
        contents: &mut Contents<'_>,
        batch: u64,
        is_new: bool,
        out: &mut Outbox,
    ) -> Result<(), Violation> {
        if !is_new && !self.is_requested() {
            return Ok(());
        }
        let added = if is_new { self.buffer.batch_bytes } else { 0 };
        let is_long = if self.is_shared() {
            // Only the instance that crosses a multiple of the limit starts one. If it crashes, the one that crosses the next does.
            let JournalSize { bytes, values } = self.buffer.size;
            self.buffer.load(bytes, values) > self.buffer.load(bytes - added, values.saturating_sub(1))
                || self.crosses_lagging_limit(added)
        } else {
            self.buffer.is_full() || self.is_overdue
        };
        if !self.can_start() {
            self.is_checkpoint_requested |= is_long && !self.is_shared();
            if self.buffer.exceeds(1 + self.root_failures()) {
                self.retry_root();
            }
        } else if self.space.is_reclaiming() {
            self.start(contents, batch, added, Mode::Compact, Purpose::Replace)?;
        } else if self.is_compaction_due() {
            self.move_compaction(Compaction::Requested, Compaction::Writing);
            if self.goal == Goal::Compact || self.is_shared() {
                self.debt.begin_compaction(self.merger.is_compaction_unfinished);
            } else {
                self.debt.begin_cleanup(self.goal, contents.region.date());
            }
            self.start(contents, batch, added, Mode::Compact, Purpose::Replace)?;
        } else if self.is_requested() || is_long || self.must_migrate {
            let migrates = self.options.layout == Layout::Pages && self.current == self.options.root;
            let purpose = if migrates || self.is_shared() || self.is_drop_due() || self.is_base_requested {
                Purpose::Replace
            } else {
                Purpose::Routine
            };
            self.start(contents, batch, added, Mode::Routine, purpose)?;
        }
        if !self.is_grown && self.buffer.exceeds(1) && !self.buffer.is_full() {
            (self.is_grown, self.bytes_since_trim, self.idle_trims) = (true, 0, 0);
            out.emit(Event::TrimDue);
        }
        Ok(())
    }

    /// Whether the next commit has to wait. In a shared store, the host decides that by [`Maintenance::is_far_behind`].
    pub fn throttles(&self) -> bool {
        let is_full = self.buffer.is_full() || self.buffer.is_overrun;
        !self.is_shared() && (is_full && self.has_work() || self.merger.throttles() && !self.is_closing)
    }

    /// Whether the first commit has to wait for an overdue checkpoint.
    pub fn catch_up(&mut self) -> bool {
        self.running.is_some() && std::mem::take(&mut self.is_overdue)
    }
}
