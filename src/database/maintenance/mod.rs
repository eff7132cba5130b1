//! Takes checkpoints, and deletes what they supersede.
//!
//! It has one action in flight, beside that of a commit and that of a merge. Commits wait for it only if the next checkpoint is due.

mod checkpoint;
mod garbage;
mod triggers;

use super::Contents;
use super::buffer::Buffer;
use super::debt::Debt;
use super::merger::{Goal, Merger};
use super::outbox::Outbox;
use super::protocol::{Action, Event, Failure, Id, Layout, Outcome, Ownership, RootId, StorageOptions, Violation};
use super::space::{Phase, Space};
use crate::features::Feature;
use crate::persistence::{Journal, Loss, Mode};
use crate::region::Region;
use crate::replica::{Canary, is_in};
use crate::runs::Reservation;
use crate::store::records::Tally;
use crate::store::value;
use checkpoint::{Purpose, Running};
use garbage::{Cleanup, Occasion};
use std::rc::Rc;

/// At this multiple of the limit, checkpoints have evidently failed to keep up, and writes wait for one.
const OVERDUE_FACTOR: u64 = 2;
/// Once this share of the limit is committed during a checkpoint, another one is likely to follow.
const BUSY_SHARE: u64 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Compaction {
    Requested,
    Writing,
    Deleting,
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
    /// See [`Database::limit_checkpoints`](super::Database::limit_checkpoints).
    pub garbage_limit: Option<u64>,
    /// In a shared store: the steps by which the merges of the current root are behind.
    pub merge_lag: u64,
    /// Whether new checkpoints are those of an attempt, which have no catalog and no root.
    pub is_staging: bool,
    options: StorageOptions,
    epoch: u64,
    /// The journal after `checkpointed`.
    pub buffer: Buffer,
    /// Whether a batch of this owner has taken it past its limit.
    is_grown: bool,
    /// Whether the previous root retains so many segments that an idle database takes another checkpoint.
    has_surplus: bool,
    /// The bytes committed since a trim became due.
    bytes_since_trim: u64,
    /// The consecutive trims that have found few.
    idle_trims: u8,
    current: Option<RootId>,
    /// The retained root before it. `Some(None)` stands for the journal alone, before the first one.
    spare: Option<Option<RootId>>,
    /// The generation of the last root that was withdrawn. It is not reused, so a late write cannot replace a later root.
    withdrawn: u64,
    running: Option<Running>,
    /// The memory of the last checkpoint, until its merges end.
    reservation: Option<Rc<Reservation>>,
    is_checkpoint_requested: bool,
    /// Whether the next checkpoint is the base of an attempt.
    is_base_requested: bool,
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
            garbage_limit: None,
            merge_lag: 0,
            is_staging: false,
            goal: Goal::Compact,
            may_drop: false,
            buffer: Buffer::new(&options, region, journal),
            is_grown: false,
            has_surplus: false,
            bytes_since_trim: 0,
            idle_trims: 0,
            current: options.root,
            spare: None,
            withdrawn: 0,
            running: None,
            reservation: None,
            is_checkpoint_requested: false,
            is_base_requested: false,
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
        if maintenance.is_shared() {
            maintenance.limit_steps(region, journal, maintenance.options.has_timers);
        }
        maintenance
    }

    fn is_shared(&self) -> bool {
        self.options.ownership == Ownership::Shared
    }

    /// The size of the journal that a checkpoint in progress is flushing.
    pub fn flushing_bytes(&self) -> Option<u64> {
        let running = self.running.as_ref().filter(|running| !running.is_paused);
        running.map(|running| running.replaced.bytes)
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
        let is_quiet = self.step.is_none() && self.merger.writing().is_none() && !is_deleting;
        if !self.is_halted {
            self.space.step(contents, is_working, is_quiet, is_committing, out)?;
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

    /// Whether an attempt needs a root of this owner first. Data of an earlier layout has no runs to build on. Without a lock, a late root
    /// of an earlier owner would take the attempt's checkpoint number, and so hide its leftovers.
    pub fn lacks_base_root(&self) -> bool {
        let StorageOptions {
            ownership,
            layout,
            root,
            ..
        } = self.options;
        self.current == root && (ownership == Ownership::Fenced || layout != Layout::Segments)
    }

    /// That root retains no earlier one, because the leftovers of earlier attempts would stay with it, in the space that this one needs.
    pub fn request_base_root(&mut self) {
        self.request_checkpoint();
        self.is_base_requested = self.running.is_none();
    }

    /// Whether no checkpoint, deletion or change of the reserve is incomplete.
    pub fn is_settled(&self) -> bool {
        !self.is_checkpointing() && !self.has_work() && !self.space.is_busy()
    }

    pub fn begin_attempt(&mut self, journal: &Journal) {
        self.merger.attempt = Some(journal.inventory.next_checkpoint());
        (self.is_staging, self.space.is_in_attempt, self.is_overdue) = (true, true, false);
    }

    pub fn halt(&mut self) {
        self.is_halted = true;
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

    #[inline(never)]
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
    #[inline(never)]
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
                // After a staged checkpoint, only segments are obsolete.
                if self.is_staging && matches!(self.occasion, Occasion::Root(_)) {
                    return Ok(Some((Step::ListGarbage, Action::ListGarbage { retained: None })));
                }
                // Without a root, a snapshot of format 2 would look like an orphan.
                let retained = (!commits || self.current.is_some()).then(|| self.retained());
                (Step::ListGarbage, Action::ListGarbage { retained })
            }
        }))
    }

    /// Stops waiting for a load.
    pub fn note_slow_load(&mut self, action: Id) {
        match (self.step.take_if(|(own, _)| *own == action), &mut self.running) {
            (Some(_), Some(running)) => running.checkpoint.keep_log_tails(),
            _ => self.merger.note_slow_load(action),
        }
    }

    /// Takes the successful outcome of the action in flight.
    #[inline(never)]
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
