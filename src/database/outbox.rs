//! Numbers the actions for the host, and checks the storage invariants on them, also in release builds.
//!
//! Its knowledge comes only from the actions and their outcomes, so it shares no mistake with the code that decides on them.

use super::protocol::{Action, Batches, Event, Id, Output, RootId, StorageOptions, Violation};
use crate::persistence::Inventory;
use crate::runs::SegmentName;
use std::collections::VecDeque;

/// Fails unless the invariant holds.
pub(super) fn ensure(holds: bool, invariant: &'static str) -> Result<(), Violation> {
    if holds { Ok(()) } else { Err(Violation(invariant)) }
}

/// What an action stores if it succeeds.
#[derive(Clone, Copy, Debug)]
enum Effect {
    Nothing,
    Batch(u64),
    Segment(SegmentName),
    Root(RootId),
}

#[derive(Debug)]
pub(super) struct Outbox {
    queue: VecDeque<Output>,
    last_id: Id,
    in_flight: Vec<(Id, Effect)>,
    /// The last batch that may be stored.
    sent: u64,
    /// The last one that is.
    stored: u64,
    /// The stored segments, in order.
    segments: Vec<SegmentName>,
    last_written: Option<SegmentName>,
    /// The roots that may be stored, each with its segments in order.
    roots: Vec<(RootId, Vec<SegmentName>)>,
    /// The generation of the last root that is.
    current: Option<u64>,
    /// During an attempt: the last batch of its base.
    base: Option<u64>,
}

impl Outbox {
    pub fn new(options: &StorageOptions, inventory: &Inventory) -> Self {
        let listed = || inventory.names().filter(|name| inventory.is_retained(*name)).collect();
        Outbox {
            queue: VecDeque::new(),
            last_id: 0,
            in_flight: Vec::new(),
            sent: options.batch,
            stored: options.batch,
            segments: inventory.names().collect(),
            last_written: None,
            roots: options.root.map(|root| (root, listed())).into_iter().collect(),
            current: options.root.map(|root| root.generation),
            base: None,
        }
    }

    /// From now on, only a root that commits may follow on what is stored. So the checks of deletions retain all of that.
    pub fn begin_attempt(&mut self) {
        self.base = Some(self.stored);
    }

    /// Whether the root of the attempt may be stored.
    pub fn may_have_published(&self) -> bool {
        (self.roots.last().zip(self.base)).is_some_and(|((root, _), base)| root.batch > base)
    }

    /// Ends the attempt if that root is stored, and returns whether it is.
    pub fn end_attempt(&mut self) -> bool {
        self.base.take_if(|base| self.stored > *base).is_some()
    }

    pub fn new_id(&mut self) -> Id {
        self.last_id += 1;
        self.last_id
    }

    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub fn pop(&mut self) -> Option<Output> {
        self.queue.pop_front()
    }

    pub fn emit(&mut self, event: Event) {
        self.queue.push_back(Output::Event(event));
    }

    /// Announces a root with the segments that it lists, the catalog last, before it is sent for the first time.
    pub fn add_root(&mut self, root: RootId, commits: bool, mut listed: Vec<SegmentName>) -> Result<(), Violation> {
        let are_stored = listed.iter().all(|name| self.segments.binary_search(name).is_ok());
        ensure(are_stored, "a root lists only stored segments")?;
        // The next owner finds a segment in the catalog, or under the number of a later checkpoint.
        ensure(
            listed.last() == self.last_written.as_ref(),
            "no segment is written between a catalog and its root",
        )?;
        ensure(
            self.base.is_none_or(|base| commits && root.batch == base + 1),
            "the root of an attempt follows its base",
        )?;
        if commits {
            ensure(root.batch > self.sent, "a root that commits has a new batch number")?;
            self.sent = root.batch;
        } else {
            ensure(root.batch <= self.stored, "a root includes only stored batches")?;
        }
        crate::sort::ascending(&mut listed);
        self.roots.push((root, listed));
        Ok(())
    }

    /// Forgets the root of this action, which is not stored.
    pub fn withdraw_root(&mut self, id: Id) -> Result<(), Violation> {
        let is_root = |(own, effect): &(Id, Effect)| *own == id && matches!(effect, Effect::Root(_));
        self.roots.pop();
        ensure(self.in_flight.iter().any(is_root), "an outcome fits its action")
    }

    pub fn send(&mut self, action: Action) -> Result<Id, Violation> {
        let (effect, id) = (self.check(&action)?, self.new_id());
        self.in_flight.push((id, effect));
        self.queue.push_back(Output::Action(id, action));
        Ok(id)
    }

    fn check(&mut self, action: &Action) -> Result<Effect, Violation> {
        let changes_base = matches!(
            action,
            Action::Commit { .. } | Action::Unload { .. } | Action::Reserve { bytes: 0 }
        );
        ensure(self.base.is_none() || !changes_base, "an attempt retains its base")?;
        match action {
            Action::Commit {
                batches: Some(batches), ..
            }
            | Action::Unload { batches } => {
                let Batches { first, last, value, .. } = batches;
                self.sent += u64::from(value.is_some());
                ensure(
                    (*first, *last) == (self.stored + 1, self.sent),
                    "batches are consecutive",
                )?;
                return Ok(Effect::Batch(*last));
            }
            Action::WriteSegment { location, .. } => {
                let is_new = self.segments.binary_search(&location.name).is_err();
                ensure(is_new, "a segment is never overwritten")?;
                self.last_written = Some(location.name);
                return Ok(Effect::Segment(location.name));
            }
            &Action::CommitRoot { generation, batch, .. } => {
                ensure(Some(generation) > self.current, "generations ascend")?;
                return Ok(Effect::Root(RootId { generation, batch }));
            }
            Action::ListGarbage {
                retained: Some(retained),
            } => {
                let current = self.current;
                ensure(
                    retained.roots.first().copied() == current,
                    "the current root is retained",
                )?;
                (self.roots)
                    .retain(|(root, _)| Some(root.generation) > current || retained.roots.contains(&root.generation));
                let oldest = current.and(self.roots.first()).map_or(0, |(root, _)| root.batch);
                ensure(
                    retained.batch <= oldest,
                    "the journal after a retained root is retained",
                )?;
            }
            Action::DeleteGarbage { segments } => {
                for garbage in segments {
                    let is_listed = (self.roots.iter()).any(|(_, listed)| listed.binary_search(&garbage.name).is_ok());
                    ensure(!is_listed, "garbage is in no retained root")?;
                    let writes =
                        |(_, effect): &(Id, Effect)| matches!(effect, Effect::Segment(name) if *name == garbage.name);
                    ensure(!self.in_flight.iter().any(writes), "garbage is not being written")?;
                    if let Ok(at) = self.segments.binary_search(&garbage.name) {
                        self.segments.remove(at);
                    }
                }
            }
            Action::Commit { batches: None, .. } => {
                ensure(self.stored == self.sent, "a commit leaves no batch in doubt")?
            }
            Action::Claim
            | Action::ListLeftovers { .. }
            | Action::Load { .. }
            | Action::Yield
            | Action::Reserve { .. }
            | Action::ReportUnreadable
            | Action::ListGarbage { retained: None } => {}
        }
        Ok(Effect::Nothing)
    }

    pub fn complete(&mut self, id: Id, has_succeeded: bool) -> Result<(), Violation> {
        let at = self.in_flight.iter().position(|(other, _)| *other == id);
        let (_, effect) = self
            .in_flight
            .swap_remove(at.ok_or(Violation("an action completes once"))?);
        match if has_succeeded { effect } else { Effect::Nothing } {
            Effect::Nothing => {}
            Effect::Batch(last) => self.stored = self.stored.max(last),
            Effect::Segment(name) => {
                let at = self.segments.partition_point(|other| *other < name);
                self.segments.insert(at, name);
            }
            Effect::Root(root) => {
                self.stored = self.stored.max(root.batch);
                self.current = Some(root.generation);
            }
        }
        Ok(())
    }
}
