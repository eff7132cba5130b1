//! The mode in which one root commits all changes, or nothing does. The *base* is the stored state before such an attempt.
//!
//! Its commits encode a batch for the tallies, and drop it. Its checkpoints are *staged*: they write their segments, but no catalog and no
//! root. All of them use the base's next checkpoint number, so every release finds those segments as the leftovers of one checkpoint.

use super::{Health, Writer};
use crate::canary::{Canary, is_in};
use crate::database::Contents;
use crate::database::outbox::ensure;
use crate::database::protocol::{
    Action, AttemptState, Event, Failure, Id, Outcome, Ownership, ResponseKind, Violation, Wait,
};
use crate::persistence::Mode;

/// A loop of requests would not reach the event loop, where the checkpoints and the heartbeat of a lock run.
const RESPONSES_PER_TURN: u32 = 256;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Attempt {
    #[default]
    None,
    /// The writer is still an ordinary one, and this job waits for the base to be complete.
    Beginning(Id),
    /// With the number of responses since one has yielded.
    Running(u32),
    /// With the reserve that the new state needs, in bytes. It ends when the root is stored.
    Publishing(u64),
    /// The writer has stopped for good.
    Failed(Discard),
}

/// The deletion of a failed attempt's segments, each stage with its job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Discard {
    Idle,
    Requested(Id),
    /// With the action in flight.
    Deleting(Id, Id),
}

impl Attempt {
    /// Whether the engine may have changes that must not be stored without all others.
    pub fn is_private(self) -> bool {
        !matches!(self, Attempt::None | Attempt::Beginning(_))
    }

    pub fn is_deleting(self) -> bool {
        matches!(self, Attempt::Failed(Discard::Requested(_) | Discard::Deleting(..)))
    }
}

impl Writer {
    pub fn attempt_state(&self) -> AttemptState {
        match self.attempt {
            Attempt::None => AttemptState::None,
            Attempt::Beginning(_) => AttemptState::Beginning,
            Attempt::Running(_) => AttemptState::Running,
            Attempt::Publishing(_) => AttemptState::Publishing,
            Attempt::Failed(_) if self.out.may_have_published() => AttemptState::InDoubt,
            Attempt::Failed(_) => AttemptState::Failed,
        }
    }

    pub(super) fn begin_attempt(&mut self) -> Result<Id, Violation> {
        let is_possible = self.attempt == Attempt::None && self.ownership != Ownership::Shared;
        ensure(is_possible, "a single owner makes one attempt at a time")?;
        // It ends an outage, or fails with it.
        self.next_commit();
        let job = self.out.new_id();
        self.attempt = Attempt::Beginning(job);
        Ok(job)
    }

    /// Segments without a batch or a root would look like a database that has lost its root. The batch also gives the next owner another
    /// epoch, and so other segment names.
    pub(super) fn lacks_base_batch(&self) -> bool {
        matches!(self.attempt, Attempt::Beginning(_)) && !self.has_batch && !is_in(Canary::AttemptWithoutBatch)
    }

    /// Begins the attempt once its base is complete, and deletes the segments of a failed one once no write is in flight.
    #[inline(never)]
    pub(super) fn step_attempt(&mut self, contents: &mut Contents<'_>) -> Result<(), Violation> {
        let maintenance = &self.maintenance;
        match self.attempt {
            Attempt::Beginning(_) if maintenance.lacks_base_root() => self.maintenance.request_base_root(),
            Attempt::Beginning(job) => {
                let is_stored = self.commit.is_none() && self.unloads.is_empty() && !self.is_due(contents);
                if is_stored && self.health == Health::Working && maintenance.is_settled() {
                    self.attempt = Attempt::Running(0);
                    self.maintenance.begin_attempt(contents.journal);
                    self.out.begin_attempt();
                    self.out.emit(Event::Staged { job });
                }
            }
            Attempt::Failed(Discard::Requested(job))
                if maintenance.action().is_none()
                    && maintenance.merger.writing().is_none()
                    && !maintenance.space.is_busy() =>
            {
                // A root that may be stored has taken their checkpoint number, so none of them is found then.
                let segments = contents.journal.inventory.unpublished();
                let action = self.out.send(Action::DeleteGarbage { segments })?;
                self.attempt = Attempt::Failed(Discard::Deleting(job, action));
            }
            Attempt::None | Attempt::Running(_) | Attempt::Publishing(_) | Attempt::Failed(_) => {}
        }
        Ok(())
    }

    /// Backpressure in a running attempt: a response waits only for checkpoints that have fallen behind.
    pub(super) fn pace_attempt(&mut self, kind: ResponseKind) -> Option<Wait> {
        let Attempt::Running(responses) = &mut self.attempt else {
            return None;
        };
        *responses = (*responses + 1) % RESPONSES_PER_TURN;
        let yields = *responses == 0 && self.has_timers;
        let waits = kind == ResponseKind::Write && self.maintenance.throttles();
        Some(Wait {
            job: waits.then(|| self.next_commit()),
            yields,
            needs_check: false,
        })
    }

    /// Makes the next commit the one that stores the root. After a failure, that commit is rejected.
    pub(super) fn publish(&mut self, contents: &Contents<'_>) -> Result<Id, Violation> {
        ensure(self.attempt.is_private(), "only an attempt is published")?;
        if matches!(self.attempt, Attempt::Running(_)) {
            let reserve = self.maintenance.space.cover_attempt(contents, &mut self.out)?;
            (self.attempt, self.rewrite) = (Attempt::Publishing(reserve), Some(Mode::Routine));
        }
        Ok(self.next_commit())
    }

    /// After each outcome: ends the attempt if its root is stored.
    pub(super) fn note_publication(&mut self, contents: &mut Contents<'_>) {
        if matches!(self.attempt, Attempt::Publishing(_)) && self.out.end_attempt() {
            self.attempt = Attempt::None;
            (self.maintenance.space.is_in_attempt, self.maintenance.merger.attempt) = (false, None);
            // If the deletion of the base fails, readers must not fall back to a part of the attempt.
            self.mark_stored(contents, self.taken);
        }
    }

    /// Ends an attempt that has not begun, or stops the writer for good. Returns whether it has done the latter.
    #[cold]
    pub(super) fn fail_attempt(&mut self, contents: &mut Contents<'_>, failure: Failure, reason: &str) -> bool {
        self.cancel_beginning();
        let stops = matches!(self.attempt, Attempt::Running(_) | Attempt::Publishing(_));
        if stops {
            (self.attempt, self.health) = (Attempt::Failed(Discard::Idle), Health::Lost(failure));
            contents.fallback.set_taken(contents.region, reason.to_owned());
            self.maintenance.halt();
        }
        stops
    }

    pub(super) fn cancel_beginning(&mut self) {
        if let Attempt::Beginning(job) = self.attempt {
            self.attempt = Attempt::None;
            self.out.emit(Event::Rejected { job });
        }
    }

    #[cold]
    pub(super) fn discard(&mut self, contents: &mut Contents<'_>) -> Option<Id> {
        if self.fail_attempt(contents, Failure::Transient, "the upgrade has failed") {
            self.reject_waiting();
        }
        match self.attempt {
            Attempt::Failed(Discard::Idle) => {
                let job = self.out.new_id();
                self.attempt = Attempt::Failed(Discard::Requested(job));
                Some(job)
            }
            Attempt::Failed(Discard::Requested(job) | Discard::Deleting(job, _)) => Some(job),
            Attempt::None | Attempt::Beginning(_) | Attempt::Running(_) | Attempt::Publishing(_) => None,
        }
    }

    /// Takes an outcome before anything else does. Returns whether it belongs to the discard.
    pub(super) fn complete_in_attempt(
        &mut self,
        contents: &mut Contents<'_>,
        id: Id,
        outcome: &Outcome,
    ) -> Result<bool, Violation> {
        match (self.attempt, outcome) {
            (Attempt::Failed(Discard::Deleting(job, action)), outcome) if action == id => {
                let mut next = Discard::Idle;
                match outcome {
                    Outcome::Partial => {
                        next = Discard::Deleting(job, self.out.send(Action::DeleteGarbage { segments: Vec::new() })?);
                    }
                    Outcome::Failed(..) => self.out.emit(Event::Rejected { job }),
                    _ => self.out.emit(Event::Staged { job }),
                }
                self.attempt = Attempt::Failed(next);
                return Ok(true);
            }
            // A reclamation could free nothing of the base.
            (Attempt::Running(_) | Attempt::Publishing(_), Outcome::Failed(Failure::Full, reason)) => {
                self.fail(contents, Failure::Full, reason.clone());
            }
            (Attempt::Publishing(needed), Outcome::Reserved(held)) if *held < needed => {
                self.fail(contents, Failure::Full, "the storage is full".to_owned());
            }
            _ => {}
        }
        Ok(false)
    }
}
