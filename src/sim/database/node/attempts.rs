//! The host's part of an attempt: it begins one, publishes it or discards it, and may fail any write on the way.

use super::{Node, failure, full};
use crate::database::{Action, AttemptState, Job, Ownership, RootId};
use crate::sim::database::dice::Dice;
use crate::sim::database::report::{Checked, Coverage, ensure};
use crate::sim::database::timeline::Tick;

/// Work that takes more storage actions does not end.
const ACTIONS_MAX: u64 = 100_000;

impl Node {
    pub fn attempt(&self) -> AttemptState {
        self.database.attempt_state()
    }

    pub fn is_in_attempt(&self) -> bool {
        self.attempt() != AttemptState::None
    }

    /// Performs actions until `stops`, or none is left. Returns false if it has stopped after `crash_after` of them instead.
    fn drive(
        &mut self,
        crash_after: Option<u64>,
        coverage: &mut Coverage,
        stops: impl Fn(&Node) -> bool,
    ) -> Checked<bool> {
        for _ in 0..crash_after.unwrap_or(ACTIONS_MAX) {
            if stops(self) || !self.step(coverage)? {
                return Ok(true);
            }
        }
        ensure!(crash_after.is_some(), "an attempt hangs", "{:?}", self.attempt());
        Ok(false)
    }

    /// Returns false if the process is to crash before the attempt runs.
    pub fn begin_attempt(&mut self, tick: Tick, crash_after: Option<u64>, coverage: &mut Coverage) -> Checked<bool> {
        self.process.now = tick;
        coverage.hit_if(
            self.process.taken.is_none(),
            "attempt of a process that has not written",
        );
        coverage.hit_if(
            !self.process.background.is_empty(),
            "attempt that waits for a checkpoint",
        );
        self.database.request(Job::Attempt)?;
        if !self.drive(crash_after, coverage, |node| node.attempt() != AttemptState::Beginning)? {
            return Ok(false);
        }
        let state = self.attempt();
        ensure!(state != AttemptState::Beginning, "an attempt hangs", "at its start");
        let is_running = state == AttemptState::Running;
        // The next owner would take the same epoch, and a new database would look as if it had lost its root.
        let has_batch = self.process.taken.is_some();
        ensure!(!is_running || has_batch, "an attempt has no batch", "at tick {tick}");
        let is_fenced = self.ownership == Ownership::Fenced;
        let has_root = self.process.root.is_some();
        ensure!(
            !is_running || !is_fenced || has_root,
            "a late root can take the checkpoint of an attempt",
            "at tick {tick}"
        );
        coverage.hit_if(is_running && is_fenced, "attempt without a lock");
        Ok(true)
    }

    /// Returns false if the process is to crash before that has ended.
    pub fn publish(&mut self, tick: Tick, crash_after: Option<u64>, coverage: &mut Coverage) -> Checked<bool> {
        let base = self.database.last_batch();
        self.request_root(tick, coverage)?;
        let has_ended = self.drive(crash_after, coverage, |_| false)?;
        if self.attempt() == AttemptState::None {
            // The archive would report a gap.
            let root = self.storage.root();
            let follows = root.is_some_and(|root| root.batch > base) && self.process.published == Some(base + 1);
            ensure!(follows, "a root does not follow its base", "{root:?} after {base}");
            coverage.hit("attempt published");
        }
        Ok(has_ended)
    }

    fn request_root(&mut self, tick: Tick, coverage: &mut Coverage) -> Checked {
        (self.process.now, self.process.published) = (tick, None);
        coverage.hit_if(self.has_unpublished(), "root over staged checkpoints");
        self.database.request(Job::Publish)?;
        Ok(())
    }

    fn has_unpublished(&self) -> bool {
        let first = self.database.journal.inventory.next_checkpoint();
        (self.storage.leftovers(first).iter()).any(|segment| segment.name.epoch == self.epoch)
    }

    fn pending_write(&self, is_root: bool) -> Option<usize> {
        self.process.background.iter().position(|(_, action)| match is_root {
            true => matches!(action, Action::CommitRoot { .. }),
            false => matches!(action, Action::WriteSegment { .. }),
        })
    }

    /// Fails a write of the attempt, and discards that. The write may take effect before its failure, or after the discard.
    /// Returns false if it has met no write to fail.
    pub fn fail_attempt(&mut self, tick: Tick, dice: &mut Dice, coverage: &mut Coverage) -> Checked<bool> {
        let is_root = dice.one_in(2);
        // Only a full storage fails an attempt that is still running.
        let is_full = !is_root && self.pending_write(false).is_some() || dice.one_in(3);
        if is_root || self.pending_write(false).is_none() {
            self.request_root(tick, coverage)?;
        }
        self.drive(None, coverage, |node| {
            node.pending_write(is_root).is_some() || !node.is_in_attempt()
        })?;
        let Some(at) = self.pending_write(is_root).filter(|_| self.is_in_attempt()) else {
            self.drive(None, coverage, |_| false)?;
            return Ok(false);
        };
        let (id, write) = self.process.background.remove(at);
        let (mut late, arrival) = (Some(write), dice.below(3));
        if let Some(write) = late.take_if(|_| arrival == 0) {
            self.deliver(write)?;
        }
        self.complete(id, if is_full { full() } else { failure() })?;
        let state = self.attempt();
        let is_expected = match state {
            AttemptState::InDoubt => is_root,
            AttemptState::Failed => !is_root,
            // It was the write of a merge, or of a checkpoint that the root replaces.
            AttemptState::Publishing => !is_root && !is_full,
            AttemptState::None | AttemptState::Beginning | AttemptState::Running => false,
        };
        ensure!(is_expected, "an attempt survives a failure", "{state:?}");
        coverage.hit_if(is_root, "failed root of an attempt");
        self.discard(None, coverage)?;
        if let Some(write) = late.filter(|_| arrival == 1) {
            coverage.hit_if(is_root, "root that arrives after a discard");
            self.deliver(write)?;
        }
        Ok(true)
    }

    fn deliver(&mut self, write: Action) -> Checked {
        if let Action::WriteSegment { location, value } = write {
            self.storage.put_segment(location, value);
        } else if let Action::CommitRoot {
            generation,
            batch,
            value,
            ..
        } = write
        {
            self.put_root(RootId { generation, batch }, value, true)?;
            self.process.landed = self.process.taken;
        }
        Ok(())
    }

    /// The process has to be replaced afterwards.
    pub fn discard(&mut self, crash_after: Option<u64>, coverage: &mut Coverage) -> Checked {
        let had_segments = self.has_unpublished();
        self.database.request(Job::Discard)?;
        let is_pinned = self.variation.is_some_and(|variation| variation.has_outside_readers);
        if self.drive(crash_after, coverage, |_| false)? && !is_pinned {
            ensure!(!self.has_unpublished(), "a discard leaves segments", "{}", self.epoch);
            coverage.hit_if(had_segments, "segments of an attempt discarded");
        }
        Ok(())
    }

    /// A host that keeps its engine across a reset finds the storage unchanged, so only the engine can refuse that.
    pub fn check_not_kept(&mut self, coverage: &mut Coverage) -> Checked {
        coverage.hit_if(!self.has_unpublished(), "reset of an attempt without segments");
        let kept = self.database.detach(self.database.region.now());
        ensure!(kept.is_none(), "the engine of an attempt is kept", "{kept:?}");
        Ok(())
    }

    /// After a reopening: the catalog knows each segment, or a listing finds it. That stops at the first number without one.
    pub fn check_leftovers(&self, coverage: &mut Coverage) -> Checked {
        let inventory = &self.database.journal.inventory;
        let (known, first) = (inventory.names().collect::<Vec<_>>(), inventory.next_checkpoint());
        let mut end = first;
        for name in self.storage.leftovers(0).iter().map(|segment| segment.name) {
            end += u64::from(name.checkpoint == end);
            let is_found = (first..end).contains(&name.checkpoint) || known.contains(&name);
            ensure!(is_found, "a segment leaks", "{name:?}, with leftovers from {first}");
        }
        coverage.hit_if(end > first, "leftovers of an attempt");
        Ok(())
    }
}
