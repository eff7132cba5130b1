//! Takes checkpoints, and deletes what they supersede.
//!
//! It has one action in flight, beside that of a commit and that of a merge. Commits wait for it only if the next checkpoint is due.

use super::Contents;
use super::buffer::Buffer;
use super::debt::Debt;
use super::merger::{Goal, Merger, Room};
use super::outbox::{Outbox, ensure};
use super::protocol::{
    Action, Event, Failure, Id, JournalSize, Layout, Outcome, Ownership, Retained, RootId, StorageOptions, Violation,
};
use super::space::{Phase, Space};
use crate::cluster::paging;
use crate::features::Feature;
use crate::persistence::{Checkpoint, CheckpointOptions, CheckpointStep, Journal, Loss, Mode};
use crate::region::Region;
use crate::replica::{Canary, is_in};
use crate::runs::{Location, Reservation, SegmentName};
use crate::store::records::Tally;
use crate::store::{Corrupt, value};
use std::rc::Rc;

/// At this multiple of the limit, checkpoints have evidently failed to keep up, and writes wait for one.
const OVERDUE_FACTOR: u64 = 2;
/// Once this share of the limit is committed during a checkpoint, another one is likely to follow.
const BUSY_SHARE: u64 = 4;
/// After so many trims without a load, the reserve returns what that has added.
const SETTLING_TRIMS: u8 = 4;
/// How long a flush waits for a read that it can do without.
const PATIENCE_MS: u64 = 1_000;
/// A full storage has a tree rewritten if this share of it is obsolete.
const RECLAIMED_SHARE: i64 = 256;
/// Flushes and merges hold their data as blocks, as a segment, and as the value to write.
const MEMORY_FACTOR: u64 = 3;
/// They work on one segment at a time.
const MEMORY_BYTES_MAX: u64 = 10 << 20;
/// The generations of one epoch.
const ROOTS_PER_EPOCH: u64 = 1 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Purpose {
    /// Bounds the journal. The previous checkpoint is retained, in case the storage damages this one.
    Routine,
    /// Replaces all earlier data, to compact or to migrate it.
    Replace,
    /// The same, and commits changes that no batch has.
    Commit,
}

/// A checkpoint whose root is not known to be stored.
#[derive(Debug)]
struct Running {
    checkpoint: Checkpoint,
    purpose: Purpose,
    /// The journal that it replaces.
    replaced: JournalSize,
    /// The length of its last batch.
    batch_bytes: u64,
    /// Whether it has reserved its memory.
    is_admitted: bool,
    /// True from the end of its flush until it is sealed: see [`Maintenance::defers_root`].
    awaits_merges: bool,
    goal: Goal,
    ending: Ending,
    /// Set once everything else is stored.
    root: Option<(RootId, Vec<u8>)>,
    /// How often the write of the root has failed.
    failures: u64,
    /// A root that has failed is retried only when the journal has grown by its limit again, or on request.
    is_paused: bool,
}

/// The result of a checkpoint, which takes effect once its garbage is deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Ending {
    /// Whether it has left merges to a later checkpoint.
    is_unfinished: bool,
    /// The output of its merges, in bytes.
    merged: u64,
    /// Whether it was started to reclaim space.
    reclaims: bool,
    /// Whether it deletes the dropped tables of a database that is closing.
    drops: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Compaction {
    Requested,
    Writing,
    Deleting,
}

#[derive(Debug)]
enum Cleanup {
    Idle,
    List,
    /// The segments that the host has yet to get, and those that it has.
    Delete(Vec<Location>, Vec<SegmentName>),
}

/// Why garbage is being collected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Occasion {
    /// Before a checkpoint writes, or after a claim.
    Preparation,
    Root(Ending),
    /// An abandoned checkpoint may have filled the storage.
    Full,
    /// See [`Maintenance::is_collection_due`].
    Released,
}

/// The action in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    ListLeftovers,
    /// A load, a yield or the write of a segment.
    Flush,
    CommitRoot,
    ListGarbage,
    DeleteGarbage,
}

#[derive(Debug)]
pub(super) struct Maintenance {
    /// The last batch of the latest checkpoint that was started.
    pub checkpointed: u64,
    pub losses: Vec<Loss>,
    pub merger: Merger,
    pub space: Space,
    pub debt: Debt,
    /// Whether the archive has released garbage that the last collection has kept.
    pub is_collection_due: bool,
    options: StorageOptions,
    epoch: u64,
    /// The journal after `checkpointed`.
    pub buffer: Buffer,
    /// Whether a batch of this owner has taken it past its limit.
    is_grown: bool,
    /// The bytes committed since a trim became due.
    bytes_since_trim: u64,
    /// The consecutive trims that have found few.
    idle_trims: u8,
    current: Option<RootId>,
    /// The retained root before it. `Some(None)` stands for the journal alone, before the first one.
    spare: Option<Option<RootId>>,
    running: Option<Running>,
    /// The memory of the last checkpoint, until its merges end.
    reservation: Option<Rc<Reservation>>,
    is_checkpoint_requested: bool,
    compaction: Option<(Id, Compaction)>,
    /// The goal of the last one that was requested.
    goal: Goal,
    cleanup: Cleanup,
    occasion: Occasion,
    has_listed_leftovers: bool,
    /// Whether a checkpoint or a cleanup may have been interrupted. Its values are deleted before more are written.
    may_have_orphans: bool,
    /// Whether the first batch starts a checkpoint.
    must_migrate: bool,
    /// Whether earlier owners crashed before they completed a checkpoint.
    is_overdue: bool,
    is_closing: bool,
    /// Whether closing may still start a checkpoint for dropped tables.
    may_drop: bool,
    /// Set once no write can succeed any more.
    is_halted: bool,
    step: Option<(Id, Step)>,
}

impl Maintenance {
    pub fn new(options: StorageOptions, region: &Region, journal: &Journal) -> Self {
        let mut maintenance = Maintenance {
            checkpointed: 0,
            losses: Vec::new(),
            options,
            epoch: options.epoch.unwrap_or_default(),
            merger: Merger::default(),
            space: Space::new(&options, region, journal),
            debt: Debt::new(journal),
            is_collection_due: false,
            goal: Goal::Compact,
            may_drop: false,
            buffer: Buffer::new(&options, region, journal),
            is_grown: false,
            bytes_since_trim: 0,
            idle_trims: 0,
            current: options.root,
            spare: None,
            running: None,
            reservation: None,
            is_checkpoint_requested: false,
            compaction: None,
            cleanup: Cleanup::Idle,
            occasion: Occasion::Preparation,
            has_listed_leftovers: false,
            may_have_orphans: true,
            must_migrate: options.layout == Layout::Pages,
            is_overdue: false,
            step: None,
            is_closing: false,
            is_halted: false,
        };
        maintenance.is_overdue = !maintenance.is_shared() && maintenance.buffer.exceeds(OVERDUE_FACTOR);
        maintenance
    }

    fn is_shared(&self) -> bool {
        self.options.ownership == Ownership::Shared
    }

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

    /// The size of the journal that a checkpoint in progress is flushing.
    pub fn flushing_bytes(&self) -> Option<u64> {
        let running = self.running.as_ref().filter(|running| !running.is_paused);
        running.map(|running| running.replaced.bytes)
    }

    fn root_failures(&self) -> u64 {
        self.running.as_ref().map_or(0, |running| running.failures)
    }

    fn is_compaction_due(&self) -> bool {
        matches!(self.compaction, Some((_, Compaction::Requested)))
            && self.running.is_none()
            && self.space.phase == Phase::Idle
    }

    fn is_drop_due(&self) -> bool {
        self.may_drop && self.epoch > 0 && self.debt.has_dropped()
    }

    fn move_compaction(&mut self, from: Compaction, to: Compaction) {
        if let Some((_, stage)) = self.compaction.as_mut().filter(|(_, stage)| *stage == from) {
            *stage = to;
        }
    }

    /// Whether a checkpoint waits for the next commit to start it.
    pub fn is_requested(&self) -> bool {
        let is_last = self.is_closing && (self.is_grown || self.merger.has_uninstalled() || self.is_drop_due());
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
        let is_deferred = self.is_grown && is_busy;
        self.is_checkpoint_requested |= !is_deferred && (self.is_grown || self.has_ended_merges());
        if self.idle_trims >= SETTLING_TRIMS {
            self.space.settle(region);
        } else if is_deferred || self.space.is_oversized(region) {
            out.emit(Event::TrimDue);
        }
    }

    /// Whether merges have ended after the last checkpoint was sealed.
    fn has_ended_merges(&self) -> bool {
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

    /// Takes a batch that had `bytes` before compression.
    pub fn note_batch(&mut self, bytes: u64, saved_bytes: u64, tally: Tally) {
        self.buffer.add_batch(bytes, saved_bytes);
        self.bytes_since_trim += bytes;
        self.merger.note_batch(bytes);
        self.space.note_batch(bytes, saved_bytes, tally);
    }

    /// Corrects [`Maintenance::note_batch`] for a batch that got no value of its own.
    pub fn note_append(&mut self) {
        self.buffer.size.bytes = self.buffer.size.bytes.saturating_sub(value::HEADER_BYTES as u64);
        self.buffer.size.values = self.buffer.size.values.saturating_sub(1);
    }

    /// Lets the host delete the claims of earlier epochs, which every ownership check would list.
    pub fn note_claim(&mut self, claimed: u64) {
        self.epoch = claimed;
        self.cleanup = Cleanup::Delete(Vec::new(), Vec::new());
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
            if !self.merger.is_compaction_unfinished {
                self.debt.begin();
            }
            self.start(contents, batch, added, Mode::Compact, Purpose::Replace)?;
        } else if self.is_requested() || is_long || self.must_migrate {
            let migrates = self.options.layout == Layout::Pages && self.current == self.options.root;
            let purpose = if migrates || self.is_shared() || self.is_drop_due() {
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

    /// Starts a checkpoint that commits `batch`, in place of a running one.
    pub fn start_commit(&mut self, contents: &mut Contents<'_>, batch: u64, mode: Mode) -> Result<(), Violation> {
        self.abandon();
        self.move_compaction(Compaction::Writing, Compaction::Requested);
        self.start(contents, batch, 0, mode, Purpose::Commit)?;
        self.is_overdue = false;
        Ok(())
    }

    /// Drops the running checkpoint, and with it the merges that it has taken over.
    fn abandon(&mut self) {
        if self.running.take().is_some() {
            self.may_have_orphans = true;
            self.merger.cancel();
        }
    }

    fn checkpoint_options(&self, mode: Mode) -> CheckpointOptions {
        CheckpointOptions {
            epoch: self.epoch,
            part_bytes: self.options.part_bytes,
            is_encrypted: self.options.is_encrypted,
            mode,
        }
    }

    fn start(
        &mut self,
        contents: &mut Contents<'_>,
        batch: u64,
        batch_bytes: u64,
        mode: Mode,
        purpose: Purpose,
    ) -> Result<(), Violation> {
        ensure(self.step.is_none(), "checkpoints do not overlap")?;
        let options = self.checkpoint_options(mode);
        let checkpoint = contents.journal.begin_checkpoint(contents.region, options);
        let ending = Ending {
            reclaims: self.space.is_reclaiming() || self.space.has_shortage,
            drops: self.is_drop_due(),
            ..Ending::default()
        };
        self.may_drop &= !ending.drops;
        let is_thorough = self.compaction.is_some() && matches!(self.goal, Goal::ERASE | Goal::Compact);
        let phase = if self.space.has_shortage {
            Phase::Merging
        } else {
            self.space.phase
        };
        let goal = match (phase, mode) {
            (Phase::Merging, Mode::Compact) if !is_thorough => Goal::Obsolete(RECLAIMED_SHARE),
            (Phase::Idle | Phase::Merging, Mode::Compact) => self.goal,
            (Phase::Idle, _) => Goal::Routine,
            _ => Goal::Deferred,
        };
        if self.space.phase == Phase::Flushing {
            // The previous checkpoint is deleted before this one writes.
            contents.journal.inventory.release_previous();
            (self.spare, self.may_have_orphans, self.merger.is_compaction_unfinished) = (None, true, false);
        }
        self.running = Some(Running {
            checkpoint: checkpoint.map_err(unencodable)?,
            purpose,
            replaced: std::mem::take(&mut self.buffer.size),
            batch_bytes,
            is_admitted: false,
            awaits_merges: false,
            goal,
            ending,
            root: None,
            failures: 0,
            is_paused: false,
        });
        self.buffer.saved_bytes = 0;
        (self.checkpointed, self.must_migrate) = (batch, false);
        (self.is_checkpoint_requested, self.is_grown) = (false, false);
        // Other instances leave new ones at any time.
        self.has_listed_leftovers &= !self.is_shared();
        Ok(())
    }

    /// Whether a checkpoint or a cleanup is in progress.
    pub fn has_work(&self) -> bool {
        let is_running = self.running.as_ref().is_some_and(|running| !running.is_paused);
        self.step.is_some() || !self.is_halted && (is_running || !matches!(self.cleanup, Cleanup::Idle))
    }

    /// The action in flight, apart from that of a merge.
    pub fn action(&self) -> Option<Id> {
        self.step.map(|(id, _)| id)
    }

    /// Whether the host should wait before it closes the storage.
    pub fn is_busy(&self) -> bool {
        let is_merging = self.merger.writing().is_some() || self.merger.is_active() && !self.is_closing;
        self.has_work() || is_merging || self.space.is_busy()
    }

    /// Continues the work on the reserve.
    pub fn step_space(
        &mut self,
        contents: &Contents<'_>,
        is_working: bool,
        is_committing: bool,
        out: &mut Outbox,
    ) -> Result<(), Violation> {
        let is_deleting = self.space.phase == Phase::Refilling && self.occasion == Occasion::Full;
        // A batch that arrived after the release would take the space that its flush needs.
        let awaits_batch = self.space.phase == Phase::Releasing && is_committing;
        let is_quiet = self.step.is_none() && self.merger.writing().is_none() && !is_deleting && !awaits_batch;
        if !self.is_halted {
            self.space.step(contents, is_working, is_quiet, out)?;
        }
        if self.space.phase == Phase::Releasing {
            self.merger.cancel();
            self.retry_root();
        }
        if Feature::Backups.is_built() && self.is_collection_due && is_working {
            self.start_collection();
        }
        Ok(())
    }

    /// A running checkpoint collects the garbage at its end.
    fn start_collection(&mut self) {
        if self.current.is_some() && self.running.is_none() && !self.has_work() && self.space.phase == Phase::Idle {
            (self.cleanup, self.occasion) = (Cleanup::List, Occasion::Released);
        }
    }

    pub fn needs_space(&self) -> bool {
        self.space.is_scarce() || self.occasion == Occasion::Full
    }

    /// See [`Space::publish`].
    pub fn publish_limits(&self, region: &mut Region, is_working: bool) -> bool {
        (self.space).publish(region, is_working, self.is_busy(), self.is_compacting())
    }

    /// After [`Maintenance::start_commit`]: whether the commit is incomplete. A single owner's includes the deletion of earlier data,
    /// which recovery or an earlier release could open in its place.
    pub fn is_committing(&self) -> bool {
        self.has_work() && (self.running.is_some() || !self.is_shared())
    }

    /// Whether the next commit has to wait. In a shared store, the host decides that by [`Maintenance::is_far_behind`].
    pub fn throttles(&self) -> bool {
        let is_full = self.buffer.is_full() || self.buffer.is_overrun;
        !self.is_shared() && (is_full && self.has_work() || self.merger.throttles() && !self.is_closing)
    }

    pub fn halt(&mut self) {
        self.is_halted = true;
    }

    /// Whether the first commit has to wait for an overdue checkpoint.
    pub fn catch_up(&mut self) -> bool {
        self.running.is_some() && std::mem::take(&mut self.is_overdue)
    }

    /// Begins to retry a root that has failed. Returns whether there is one.
    pub fn retry_root(&mut self) -> bool {
        self.running.iter_mut().for_each(|running| running.is_paused = false);
        self.root_failures() > 0
    }

    /// Begins to delete the segments of an abandoned checkpoint, and the output of merges that no root has.
    pub fn discard_output(&mut self) {
        self.merger.cancel();
        if self.running.is_none() && !self.has_work() && !self.is_shared() {
            (self.cleanup, self.occasion) = (Cleanup::List, Occasion::Full);
        }
    }

    fn awaits_merges(&self) -> bool {
        self.running.as_ref().is_some_and(|running| running.awaits_merges)
    }

    fn is_compacting(&self) -> bool {
        (self.running.as_ref()).is_some_and(|running| running.checkpoint.options.mode == Mode::Compact)
    }

    /// Whether the merges end with the running checkpoint. In a shared store, only its draft lets others find their segments.
    fn ends_merges(&self) -> bool {
        self.is_shared() || self.is_closing || self.is_compacting()
    }

    /// A root waits for merges unless another one is likely to follow. Otherwise a short-lived process would never install any.
    fn defers_root(&self) -> bool {
        let JournalSize { bytes, values } = self.buffer.size;
        let is_quiet = self.buffer.load(BUSY_SHARE * bytes, BUSY_SHARE * values) == 0;
        if self.merger.is_stalled() {
            return is_quiet && !self.buffer.is_overrun && self.is_compacting() && !self.is_closing;
        }
        self.merger.is_active() && (is_quiet || self.ends_merges())
    }

    fn seal(&mut self) {
        let ends_merges = self.ends_merges();
        let Some(running) = &mut self.running else { return };
        running.checkpoint.seal();
        running.awaits_merges = false;
        (running.ending.merged, running.ending.is_unfinished) = self.merger.note_install();
        // Otherwise a read that hangs would be tried for good.
        if running.ending.reclaims && running.goal.is_forced() {
            running.ending.is_unfinished &= running.ending.merged > 0;
        }
        if ends_merges || running.checkpoint.options.mode == Mode::Salvage {
            self.merger.cancel();
        }
    }

    /// Sends at most one action, because the host takes the pager's requests with each load.
    pub fn step(&mut self, contents: &mut Contents<'_>, out: &mut Outbox) -> Result<(), Violation> {
        while out.is_empty() && !self.is_halted && self.space.phase != Phase::Releasing {
            if self.merger.has_debt && (!self.is_closing || self.awaits_merges()) {
                self.step_merger(contents, out)?;
            }
            if !out.is_empty() || self.step.is_some() || !self.has_work() || self.awaits_merges() && self.defers_root()
            {
                break;
            }
            if self.awaits_merges() {
                self.seal();
            } else if let Some((step, action)) = self.next_action(contents, out)? {
                self.step = Some((out.send(action)?, step));
            }
        }
        Reservation::renew(self.reservation.as_deref());
        if !self.has_work() && !self.merger.is_active() {
            self.reservation = None;
        }
        Ok(())
    }

    fn step_merger(&mut self, contents: &mut Contents<'_>, out: &mut Outbox) -> Result<(), Violation> {
        let has_catalogue = self
            .running
            .as_ref()
            .is_some_and(|running| running.checkpoint.has_catalogue());
        // Until the root is stored, the next owner would not find the segment. Until the cleanup ends, it would raise the peak of space.
        let may_write = !has_catalogue && matches!(self.cleanup, Cleanup::Idle) || is_in(Canary::MergeAfterCatalog);
        let options = may_write.then(|| self.checkpoint_options(Mode::Routine));
        self.merger.step(&mut contents.journal.inventory, options, out)?;
        if self.options.has_timers && self.has_ended_merges() {
            out.emit(Event::TrimDue);
        }
        Ok(())
    }

    /// `None` at the end of a flush. Deletions come first: under steady writes there is always another checkpoint to write.
    fn next_action(
        &mut self,
        contents: &mut Contents<'_>,
        out: &mut Outbox,
    ) -> Result<Option<(Step, Action)>, Violation> {
        let commits = self
            .running
            .as_ref()
            .is_some_and(|running| running.purpose == Purpose::Commit);
        let seeks_orphans = self.may_have_orphans && !self.is_shared();
        Ok(Some(match &mut self.cleanup {
            Cleanup::Delete(segments, _) => {
                let segments = std::mem::take(segments);
                (Step::DeleteGarbage, Action::DeleteGarbage { segments })
            }
            Cleanup::Idle if !self.has_listed_leftovers => {
                let checkpoint = contents.journal.inventory.next_checkpoint();
                (Step::ListLeftovers, Action::ListLeftovers { checkpoint, commits })
            }
            Cleanup::Idle if !seeks_orphans => return self.write(contents, out),
            Cleanup::Idle | Cleanup::List => {
                // The leftovers of earlier owners may not have been listed yet.
                self.may_have_orphans &= self.occasion == Occasion::Released;
                self.is_collection_due = false;
                // Without a root, a snapshot of format 2 would look like an orphan.
                let retained = (!commits || self.current.is_some()).then(|| self.retained());
                (Step::ListGarbage, Action::ListGarbage { retained })
            }
        }))
    }

    fn write(&mut self, contents: &mut Contents<'_>, out: &mut Outbox) -> Result<Option<(Step, Action)>, Violation> {
        let first = if self.is_shared() {
            1
        } else {
            self.epoch * ROOTS_PER_EPOCH
        };
        let running = self.running.as_mut().ok_or(Violation("a step has work"))?;
        let (inventory, commits) = (&mut contents.journal.inventory, running.purpose == Purpose::Commit);
        if let Some(pager) = paging::pager(contents.region.cluster()).filter(|_| !running.is_admitted) {
            // Most routine checkpoints merge little.
            let merged = inventory.listed_plain_bytes() / if running.goal.is_forced() { 1 } else { 8 };
            // The previous reservation still counts, so a busy database gives way to those that wait.
            self.reservation = pager.reserve(MEMORY_BYTES_MAX.min(MEMORY_FACTOR * (running.replaced.bytes + merged)));
            running.is_admitted = self.reservation.is_some();
            if !running.is_admitted {
                return Ok(Some((Step::Flush, Action::Load { patience_ms: None })));
            }
        }
        let (RootId { generation, batch }, value) = match (running.checkpoint.step(inventory), &running.root) {
            (Ok(CheckpointStep::Write(location, value)), _) => {
                return Ok(Some((Step::Flush, Action::WriteSegment { location, value })));
            }
            (Ok(CheckpointStep::Load), _) => {
                let patience_ms = running.checkpoint.is_load_optional().then_some(PATIENCE_MS);
                return Ok(Some((Step::Flush, Action::Load { patience_ms })));
            }
            (Ok(CheckpointStep::Yield), _) => return Ok(Some((Step::Flush, Action::Yield))),
            (Ok(CheckpointStep::Flushed(trees)), _) => {
                if self.space.is_reclaiming() && !running.ending.reclaims {
                    running.goal = Goal::Deferred;
                }
                self.merger.room = running.ending.reclaims.then_some(Room {
                    bytes: self.space.merge_room,
                    first_checkpoint: u64::from(!self.space.skips_cuts) * self.space.first_checkpoint,
                });
                (self.merger).add_flush(
                    trees,
                    running.goal,
                    inventory,
                    self.buffer.capacity,
                    running.batch_bytes,
                );
                running.awaits_merges = true;
                if commits {
                    self.seal();
                }
                return Ok(None);
            }
            (Err(Corrupt::Unreadable), _) => return Ok(Some((Step::Flush, Action::ReportUnreadable))),
            (Err(cause), _) => return Err(unencodable(cause)),
            (Ok(CheckpointStep::Commit), Some(root)) => root.clone(),
            (Ok(CheckpointStep::Commit), None) => {
                let root = RootId {
                    generation: self.current.map_or(first, |current| first.max(current.generation + 1)),
                    batch: self.checkpointed,
                };
                out.add_root(root, commits, std::mem::take(&mut running.checkpoint.listed))?;
                let value = running.checkpoint.root(root.generation, root.batch, inventory);
                running.root.insert((root, value.map_err(unencodable)?)).clone()
            }
        };
        Ok(Some((
            Step::CommitRoot,
            Action::CommitRoot {
                generation,
                batch,
                commits,
                value,
            },
        )))
    }

    /// Before this owner's first root, only the one that it has opened is retained.
    fn retained(&self) -> Retained {
        let roots = self.current.into_iter().chain(self.spare.flatten());
        Retained {
            roots: roots.map(|root| root.generation).collect(),
            batch: self.spare.unwrap_or(self.current).map_or(0, |oldest| oldest.batch),
        }
    }

    /// Stops waiting for a load.
    pub fn note_slow_load(&mut self, action: Id) {
        match (self.step.take_if(|(own, _)| *own == action), &mut self.running) {
            (Some(_), Some(running)) => running.checkpoint.keep_log_tails(),
            _ => self.merger.note_slow_load(action),
        }
    }

    /// Takes the successful outcome of the action in flight.
    pub fn complete(
        &mut self,
        contents: &mut Contents<'_>,
        outcome: Outcome,
        out: &mut Outbox,
    ) -> Result<(), Violation> {
        let inventory = &mut contents.journal.inventory;
        match (self.step.take().map(|(_, step)| step), outcome) {
            (Some(Step::Flush), _) | (Some(Step::DeleteGarbage), Outcome::Partial) => {}
            (Some(Step::ListLeftovers), Outcome::Leftovers(leftovers)) => {
                // Without a lock, an earlier owner may still store a root that lists them.
                let may_be_listed = self.options.ownership == Ownership::Fenced;
                leftovers
                    .into_iter()
                    .for_each(|location| inventory.add_leftover(location, may_be_listed));
                self.has_listed_leftovers = true;
                if self.is_shared() {
                    self.delete_segments(contents.journal);
                }
            }
            (Some(Step::CommitRoot), _) => self.finish(contents)?,
            // Other instances still read the previous root, so the next checkpoint deletes its segments.
            (Some(Step::ListGarbage), _) if self.is_shared() => self.end_cleanup(contents, out),
            (Some(Step::ListGarbage), _) => self.delete_segments(contents.journal),
            (Some(Step::DeleteGarbage), outcome) => {
                if let Cleanup::Delete(_, names) = &mut self.cleanup {
                    if let Outcome::Pinned(last) = outcome {
                        names.retain(|name| name.checkpoint > last);
                    }
                    inventory.forget(names);
                }
                self.end_cleanup(contents, out);
            }
            (Some(Step::ListLeftovers) | None, _) => return Err(Violation("an outcome fits its action")),
        }
        Ok(())
    }

    /// Continues from the checkpoint, whose root is stored.
    fn finish(&mut self, contents: &mut Contents<'_>) -> Result<(), Violation> {
        let Some(Running {
            mut checkpoint,
            purpose,
            mut ending,
            root: Some((root, _)),
            ..
        }) = self.running.take()
        else {
            return Err(Violation("an outcome fits its action"));
        };
        let keeps_previous = purpose == Purpose::Routine;
        ending.is_unfinished |= checkpoint.is_unfinished();
        self.losses = std::mem::take(&mut checkpoint.losses);
        (contents.journal).finish_checkpoint(checkpoint, keeps_previous, contents.region, contents.fallback);
        self.buffer.resize(contents.region, contents.journal);
        self.space
            .note_root(contents, self.buffer.size.bytes, self.buffer.saved_bytes);
        if ending.merged > 0 {
            self.space.note_step(contents.region, ending.merged);
        }
        self.spare = Some(self.current.replace(root)).filter(|_| keeps_previous);
        self.move_compaction(Compaction::Writing, Compaction::Deleting);
        (self.cleanup, self.occasion) = (Cleanup::List, Occasion::Root(ending));
        Ok(())
    }

    fn delete_segments(&mut self, journal: &mut Journal) {
        // Until this owner has a root, a late one of an earlier owner may become current, and may list that owner's segments.
        let mut deletes_all = self.options.ownership != Ownership::Fenced || self.current != self.options.root;
        // Its own root may need their space. The host then fences late roots: see `Action::DeleteGarbage`.
        if !deletes_all && self.needs_space() && self.options.layout == Layout::Segments && !self.options.has_newer_root
        {
            journal.inventory.release_doubtful();
            deletes_all = true;
        }
        let writing = self.merger.writing().filter(|_| !is_in(Canary::CollectMergeOutput));
        let garbage = journal.inventory.garbage().filter(|garbage| Some(*garbage) != writing);
        let segments: Vec<Location> = garbage
            .filter(|garbage| deletes_all || garbage.name.epoch == self.epoch)
            .collect();
        let names = segments.iter().map(|segment| segment.name).collect();
        self.cleanup = Cleanup::Delete(segments, names);
    }

    fn end_cleanup(&mut self, contents: &Contents<'_>, out: &mut Outbox) {
        self.cleanup = Cleanup::Idle;
        let Occasion::Root(ending) = std::mem::replace(&mut self.occasion, Occasion::Preparation) else {
            return;
        };
        let compaction = self.compaction.take_if(|(_, stage)| *stage == Compaction::Deleting);
        let (job, is_unfinished) = (compaction.map(|(job, _)| job), ending.is_unfinished);
        // In a shared store, later checkpoints delete the garbage.
        let is_compacted = job.is_some() && !is_unfinished && !self.is_shared();
        if ending.reclaims {
            // While a fork or a snapshot keeps the inputs, further merges would only use up the reserve.
            let inventory = &contents.journal.inventory;
            let is_pinned =
                ending.merged > 0 && inventory.bytes() > inventory.listed_bytes() + self.space.merge_room / 2;
            self.space.note_usage(inventory.bytes());
            self.space.note_round(ending.merged, is_unfinished && !is_pinned);
        }
        if job.is_some() {
            self.debt.note_progress();
        }
        if ending.drops {
            self.debt.forget_dropped();
        }
        if is_compacted {
            let inventory = &contents.journal.inventory;
            let has_garbage = inventory.bytes() > inventory.listed_bytes();
            self.debt.finish(contents.region, self.merger.has_erased(), has_garbage);
            self.space.probe();
        }
        if is_compacted || self.is_closing {
            self.space.settle(contents.region);
        } else if self.options.has_timers && self.space.is_oversized(contents.region) {
            out.emit(Event::TrimDue);
        }
        out.emit(Event::Checkpointed { job, is_unfinished });
    }

    /// Takes the failure of a merge's action. Returns whether the checkpoint that waits for the merge fails with it.
    pub fn fail_merge(&mut self, action: Id, failure: Failure) -> bool {
        self.merger.complete(action, false);
        let is_full = failure == Failure::Full;
        let fails_checkpoint = self.awaits_merges() && (is_full || self.is_shared() || self.is_compacting());
        if is_full && !fails_checkpoint && !self.space.note_exhaustion() {
            self.discard_output();
        }
        fails_checkpoint
    }

    /// Whether the running checkpoint began before the reserve was released, so that a new one would delete more garbage first.
    pub fn predates_reclamation(&self) -> bool {
        let is_earlier = |running: &Running| !running.ending.reclaims && running.root.is_none();
        self.space.phase == Phase::Flushing && self.running.as_ref().is_some_and(is_earlier)
    }

    /// Takes the failure of the action in flight. Returns whether that belonged to [`Maintenance::discard_output`].
    /// If it `restarts`, the reclamation continues with a new checkpoint.
    pub fn fail(&mut self, restarts: bool, out: &mut Outbox) -> bool {
        let retries_root = !self.is_shared();
        match self
            .running
            .as_mut()
            .filter(|running| running.root.is_some() && retries_root)
        {
            // It may be stored, so its segments cannot be deleted, and further checkpoints would pile up.
            Some(running) => (running.failures, running.is_paused) = (running.failures + 1, true),
            None => {
                self.abandon();
                self.may_have_orphans = true;
            }
        }
        (self.step, self.cleanup) = (None, Cleanup::Idle);
        if !restarts {
            self.space.note_round(0, false);
        }
        match &mut self.compaction {
            // It continues once space is reclaimed.
            Some((_, stage)) if restarts || self.space.phase == Phase::Releasing => *stage = Compaction::Requested,
            _ => self.reject_compaction(out),
        }
        std::mem::replace(&mut self.occasion, Occasion::Preparation) == Occasion::Full
    }
}

fn unencodable(_: Corrupt) -> Violation {
    Violation("a checkpoint can be encoded")
}
