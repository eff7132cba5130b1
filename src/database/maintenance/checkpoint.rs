//! Takes one checkpoint from its flush, through its merges, to its root.

use super::garbage::{Cleanup, Occasion};
use super::{BUSY_SHARE, Compaction, Maintenance, Step};
use crate::cluster::paging;
use crate::database::Contents;
use crate::database::merger::{Goal, Room};
use crate::database::outbox::{Outbox, ensure};
use crate::database::protocol::{Action, JournalSize, RootId, Violation};
use crate::database::shared::OVERSIZED_LOAD;
use crate::database::space::Phase;
use crate::persistence::{Checkpoint, CheckpointOptions, CheckpointStep, Inventory, Mode};
use crate::store::Corrupt;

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
pub(super) enum Purpose {
    /// Bounds the journal. The previous checkpoint is retained, in case the storage damages this one.
    Routine,
    /// Replaces all earlier data, to compact or to migrate it.
    Replace,
    /// The same, and commits changes that no batch has.
    Commit,
}

/// A checkpoint whose root is not known to be stored.
#[derive(Debug)]
pub(super) struct Running {
    pub checkpoint: Checkpoint,
    pub purpose: Purpose,
    /// The journal that it replaces.
    pub replaced: JournalSize,
    /// The length of its last batch.
    pub batch_bytes: u64,
    /// Whether it has reserved its memory.
    pub is_admitted: bool,
    /// True from the end of its flush until it is sealed: see [`Maintenance::defers_root`].
    pub awaits_merges: bool,
    pub goal: Goal,
    /// Whether a compaction was unfinished when it began.
    pub continues_compaction: bool,
    pub ending: Ending,
    /// Set once everything else is stored.
    pub root: Option<(RootId, Vec<u8>)>,
    /// How often the write of the root has failed.
    pub failures: u64,
    /// A root that has failed is retried only when the journal has grown by its limit again, or on request.
    pub is_paused: bool,
}

/// The result of a checkpoint, which takes effect once its garbage is deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Ending {
    /// Whether it has left merges to a later checkpoint.
    pub is_unfinished: bool,
    /// The output of its merges, in bytes.
    pub merged: u64,
    /// Whether it was started to reclaim space.
    pub reclaims: bool,
    /// Whether it deletes the dropped tables of a database that is closing.
    pub drops: bool,
    /// Whether it directly follows another one, whose surplus it releases. Writes probably continue, and need the same reserve.
    pub follows: bool,
}

impl Maintenance {
    /// Starts a checkpoint that commits `batch`, in place of a running one.
    pub fn start_commit(&mut self, contents: &mut Contents<'_>, batch: u64, mode: Mode) -> Result<(), Violation> {
        self.abandon();
        self.move_compaction(Compaction::Writing, Compaction::Requested);
        self.start(contents, batch, 0, mode, Purpose::Commit)?;
        self.is_overdue = false;
        Ok(())
    }

    /// Drops the running checkpoint, and with it the merges that it has taken over.
    pub(super) fn abandon(&mut self) {
        if let Some(running) = self.running.take() {
            self.may_have_orphans = true;
            // If it has begun a compaction, only its own bases know which trees that has to merge.
            self.merger.is_compaction_unfinished &= running.continues_compaction;
            self.merger.cancel();
        }
    }

    pub(super) fn checkpoint_options(&self, mode: Mode) -> CheckpointOptions {
        CheckpointOptions {
            epoch: self.epoch,
            part_bytes: self.options.part_bytes,
            is_encrypted: self.options.is_encrypted,
            mode,
        }
    }

    pub(super) fn start(
        &mut self,
        contents: &mut Contents<'_>,
        batch: u64,
        batch_bytes: u64,
        mode: Mode,
        purpose: Purpose,
    ) -> Result<(), Violation> {
        ensure(self.step.is_none(), "checkpoints do not overlap")?;
        if self.space.phase == Phase::Flushing {
            // The copies may have taken the space that the flush needs.
            contents.journal.inventory.revert_encryption();
        }
        let options = self.checkpoint_options(mode);
        let mut checkpoint = (contents.journal.begin_checkpoint(contents.region, options)).map_err(unencodable)?;
        if self.is_staging {
            checkpoint.stage();
        }
        let ending = Ending {
            reclaims: self.space.is_reclaiming() || self.space.has_shortage,
            drops: self.is_drop_due(),
            follows: self.has_surplus && !self.options.has_timers,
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
            checkpoint,
            purpose,
            replaced: std::mem::take(&mut self.buffer.size),
            batch_bytes,
            is_admitted: false,
            awaits_merges: false,
            goal,
            continues_compaction: self.merger.is_compaction_unfinished,
            ending,
            root: None,
            failures: 0,
            is_paused: false,
        });
        self.buffer.saved_bytes = 0;
        (self.checkpointed, self.must_migrate, self.is_base_requested) = (batch, false, false);
        (self.is_checkpoint_requested, self.is_grown, self.has_surplus) = (false, false, false);
        // Other instances leave new ones at any time.
        self.has_listed_leftovers &= !self.is_shared();
        Ok(())
    }

    /// Whether a checkpoint has begun, and its root is not known to be stored.
    pub fn is_checkpointing(&self) -> bool {
        self.running.is_some()
    }

    pub(super) fn root_failures(&self) -> u64 {
        self.running.as_ref().map_or(0, |running| running.failures)
    }

    /// Begins to retry a root that has failed. Returns whether there is one.
    pub fn retry_root(&mut self) -> bool {
        self.running.iter_mut().for_each(|running| running.is_paused = false);
        self.root_failures() > 0
    }

    /// Lets a root that is not stored fail like a segment, so that its checkpoint is abandoned. A retry would keep the segments, and
    /// they may have taken the space that the root needs.
    pub fn withdraw_root(&mut self, inventory: &mut Inventory) {
        if let Some((root, _)) = self.running.as_mut().and_then(|running| running.root.take()) {
            self.withdrawn = root.generation;
            inventory.withdraw_root();
        }
    }

    pub(super) fn awaits_merges(&self) -> bool {
        self.running.as_ref().is_some_and(|running| running.awaits_merges)
    }

    pub(super) fn is_compacting(&self) -> bool {
        (self.running.as_ref()).is_some_and(|running| running.checkpoint.options.mode == Mode::Compact)
    }

    /// Whether the merges end with the running checkpoint. In a shared store, only its draft lets others find their segments.
    fn ends_merges(&self) -> bool {
        self.is_shared() || self.is_closing || self.is_compacting()
    }

    /// A root waits for merges unless another one is likely to follow. Otherwise a short-lived process would never install any.
    pub(super) fn defers_root(&self) -> bool {
        let JournalSize { bytes, values } = self.buffer.size;
        let is_quiet = self.buffer.load(BUSY_SHARE * bytes, BUSY_SHARE * values) == 0;
        if self.merger.is_stalled() {
            return is_quiet && !self.buffer.is_overrun && self.is_compacting() && !self.is_closing;
        }
        self.merger.is_active() && (is_quiet || self.ends_merges())
    }

    #[inline(never)]
    pub(super) fn seal(&mut self) {
        let ends_merges = self.ends_merges();
        let Some(running) = &mut self.running else { return };
        running.checkpoint.seal();
        running.awaits_merges = false;
        (running.ending.merged, running.ending.is_unfinished) = self.merger.note_install();
        // The reserve covers a flush, or one segment of a merge.
        if running.ending.reclaims || self.space.is_reclaiming() {
            let has_room = running.goal.is_forced() && running.ending.merged == 0;
            running.checkpoint.limit_encryption(has_room.into());
        }
        // Otherwise a read that hangs would be tried for good.
        if running.ending.reclaims && running.goal.is_forced() {
            running.ending.is_unfinished &= running.ending.merged > 0;
        }
        if ends_merges || running.checkpoint.options.mode == Mode::Salvage {
            self.merger.cancel();
        }
    }

    pub(super) fn write(
        &mut self,
        contents: &mut Contents<'_>,
        out: &mut Outbox,
    ) -> Result<Option<(Step, Action)>, Violation> {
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
                self.merger.has_been_full = self.space.first_checkpoint > 0;
                (self.merger).add_flush(
                    trees,
                    running.goal,
                    inventory,
                    self.buffer.capacity,
                    running.batch_bytes,
                );
                if let Some(merged) = self
                    .debt
                    .merged_trees(running.goal)
                    .filter(|_| !running.ending.reclaims)
                {
                    self.merger.continue_from(merged);
                }
                let replayed = running.replaced.bytes.saturating_sub(running.batch_bytes);
                let load = self.buffer.load(replayed, running.replaced.values);
                if self.merger.is_limit_fixed && load >= OVERSIZED_LOAD && !running.ending.reclaims {
                    self.merger.postpone();
                }
                running.awaits_merges = true;
                if commits {
                    self.seal();
                }
                return Ok(None);
            }
            (Err(Corrupt::Unreadable), _) => return Ok(Some((Step::Flush, Action::ReportUnreadable))),
            (Err(cause), _) => return Err(unencodable(cause)),
            (Ok(CheckpointStep::Staged), _) => return self.finish(contents).map(|()| None),
            (Ok(CheckpointStep::Commit), Some(root)) => root.clone(),
            (Ok(CheckpointStep::Commit), None) => {
                let last = self.current.map_or(0, |current| current.generation);
                let root = RootId {
                    generation: first.max(last.max(self.withdrawn) + 1),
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

    /// Continues from the checkpoint, whose root is stored unless it is staged.
    pub(super) fn finish(&mut self, contents: &mut Contents<'_>) -> Result<(), Violation> {
        let Some(Running {
            mut checkpoint,
            purpose,
            mut ending,
            root,
            ..
        }) = self.running.take()
        else {
            return Err(Violation("an outcome fits its action"));
        };
        let keeps_previous = purpose == Purpose::Routine;
        ending.is_unfinished = root.is_some() && (ending.is_unfinished || checkpoint.is_unfinished());
        self.losses = std::mem::take(&mut checkpoint.losses);
        (contents.journal).finish_checkpoint(checkpoint, keeps_previous, contents.region, contents.fallback);
        contents.region.executor.gate.failed_flushes = 0;
        self.buffer.resize(contents.region, contents.journal);
        self.measure_steps(contents.region, contents.journal);
        if !ending.follows {
            self.space.limit_reserve(contents.region);
        }
        self.space
            .note_root(contents, self.buffer.size.bytes, self.buffer.saved_bytes);
        if ending.merged > 0 {
            self.space.note_step(contents.region, ending.merged);
        }
        if let Some((root, _)) = root {
            let previous = self.current.replace(root);
            self.spare = keeps_previous.then_some(previous);
        }
        self.move_compaction(Compaction::Writing, Compaction::Deleting);
        (self.cleanup, self.occasion) = (Cleanup::List, Occasion::Root(ending));
        Ok(())
    }
}

fn unencodable(_: Corrupt) -> Violation {
    Violation("a checkpoint can be encoded")
}
