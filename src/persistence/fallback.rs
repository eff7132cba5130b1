//! Serves reads from the last stored state while the storage fails.
//!
//! The region keeps its unpersisted changes, because the failed commit batch may have reached the storage and is retried. So reads go to a
//! second, read-only region, which is built when the first of them arrives. A successful write only pays for a [`StoredState`].

use super::Journal;
use super::stored_state::StoredState;
use crate::cluster::Ticket;
use crate::cluster::paging;
use crate::error::{Error, Unavailable};
use crate::executor::{CallResult, Completed, Request, RequestMeter, Response};
use crate::global;
use crate::live::{LiveId, LiveUpdate};
use crate::ordered::OrderedMap;
use crate::region::Region;
use crate::request::plan::Work;
use crate::rows::Rebase;
use crate::time::Time;
use std::collections::VecDeque;

/// Decides which state the readers of a stored region see.
#[derive(Debug, Default)]
pub struct Fallback {
    /// The stored state, then the changes of the batches in flight, each with its revision. Empty if reads never fall back.
    states: VecDeque<(u32, StoredState)>,
    /// Present while requests do not go to the region itself.
    outage: Option<Box<Outage>>,
    /// Counts the beginnings and ends of outages.
    switches: u32,
    /// The views of past outages that still have requests.
    former: Vec<View>,
}

/// The read-only region.
#[derive(Debug)]
struct View {
    region: Region,
    /// The requests that are waiting for stored rows: the caller's ticket, by this region's.
    tickets: OrderedMap<Ticket, Ticket>,
}

#[derive(Debug)]
enum Outage {
    /// The storage fails.
    Failing { reason: String, view: Option<Box<View>> },
    /// Another process owns the database.
    Fenced { reason: String },
}

impl Fallback {
    /// A fallback for a region that is entirely stored.
    pub fn new(region: &Region, revision: u32) -> Self {
        let mut journal = Journal::new();
        journal.mark_persisted(region);
        Fallback {
            states: VecDeque::from([(revision, StoredState::of(&journal, region))]),
            ..Fallback::default()
        }
    }

    /// Makes reads wait for the storage from now on, instead of falling back.
    pub fn disable(&mut self) {
        self.states.clear();
    }

    /// Records the state of the batch that the journal has just written. It must be called for every batch.
    pub fn capture(&mut self, journal: &Journal, region: &Region, revision: u32) {
        if !self.states.is_empty() {
            self.states.push_back((revision, StoredState::of(journal, region)));
        }
    }

    /// Makes the state that was captured at `revision` the one to fall back to.
    pub fn mark_stored(&mut self, revision: u32) {
        if let Some(count) = self.states.iter().rposition(|(captured, _)| *captured == revision)
            && let Some((_, mut state)) = self.states.pop_front()
        {
            self.states.drain(..count).for_each(|(_, next)| state.apply(next));
            self.states.push_front((revision, state));
        }
    }

    /// Whether the state of an earlier revision is known to be stored.
    pub fn is_stored(&self, revision: u32) -> bool {
        (self.states.front()).is_some_and(|(stored, _)| stored.wrapping_sub(revision).cast_signed() >= 0)
    }

    /// Whether the region at `revision` has unstored changes, but none that a request reads. Its response need not wait for them.
    #[inline]
    pub fn is_read_stored(&self, region: &mut Region, revision: u32, request: Request<'_>) -> bool {
        let Some((_, stored)) = self.states.front().filter(|(stored, _)| *stored != revision) else {
            return false;
        };
        let plan = region.executor.plan(request);
        self.outage.is_none() && plan.is_ok_and(|plan| stored.has_result(region.cluster(), &plan.work))
    }

    /// Begins an outage because the storage fails, or ends it if there is no `reason`.
    pub fn set_failure(&mut self, region: &mut Region, reason: Option<String>) {
        region.executor.reject_writes(reason.clone());
        let reason = reason.filter(|_| !self.states.is_empty());
        self.switch(region, reason.map(|reason| Outage::Failing { reason, view: None }));
    }

    /// Rejects every request from now on.
    pub fn set_taken(&mut self, region: &mut Region, reason: String) {
        region.executor.reject_writes(Some(reason.clone()));
        self.switch(region, Some(Outage::Fenced { reason }));
    }

    fn switch(&mut self, region: &mut Region, outage: Option<Outage>) {
        if let Some(view) = self.built_view() {
            region.live.absorb(std::mem::take(&mut view.live));
        }
        let former = std::mem::replace(&mut self.outage, outage.map(Box::new));
        if let Some(Outage::Failing { view: Some(view), .. }) = former.map(|outage| *outage) {
            self.former.extend(Some(*view).filter(|view| !view.tickets.is_empty()));
        }
        self.switches = self.switches.wrapping_add(1);
    }

    /// Whether requests must go to [`Fallback::call`].
    #[inline]
    pub fn is_active(&self) -> bool {
        self.outage.is_some()
    }

    /// Changes whenever streams have something else to read for a reason other than a new record.
    #[inline]
    pub fn switches(&self) -> u32 {
        self.switches
    }

    /// The region that readers see.
    ///
    /// # Errors
    /// ServiceUnavailable if another process owns the database, or if there is no memory for the indexes of the stored state.
    pub fn readable<'r>(&'r mut self, region: &'r mut Region) -> Result<&'r mut Region, Error> {
        match (self.outage.as_deref_mut(), self.states.front()) {
            (Some(Outage::Fenced { reason }), _) => {
                Err(Error::ServiceUnavailable(Unavailable::Stale { reason: reason.clone() }))
            }
            (Some(Outage::Failing { reason, view }), Some((_, stored))) => match view {
                Some(view) => Ok(&mut view.region),
                None => {
                    let mut built = stored.region(region)?;
                    built.executor.reject_writes(Some(reason.clone()));
                    built.live = region.live.sibling();
                    let tickets = OrderedMap::new();
                    Ok(&mut view.insert(Box::new(View { region: built, tickets })).region)
                }
            },
            (Some(Outage::Failing { .. }), None) | (None, _) => Ok(region),
        }
    }

    fn built_view(&mut self) -> Option<&mut Region> {
        Some(&mut self.view()?.region)
    }

    /// Moves the stored states to a new checkpoint.
    pub fn rebase(&mut self, rebase: &Rebase, journal: &Journal) {
        self.states
            .iter_mut()
            .for_each(|(_, state)| state.rebase(rebase, journal));
        // An outage can outlast a root, and the view's live queries compare their rows with its own.
        if let Some(view) = self.built_view() {
            paging::rebase(view.cluster_mut(), rebase);
            view.live.rebase(rebase);
        }
    }

    /// The read-only regions, which may have reads that are waiting for stored rows.
    pub fn regions(&mut self) -> impl Iterator<Item = &mut Region> {
        let current = match self.outage.as_deref_mut() {
            Some(Outage::Failing { view, .. }) => view.as_deref_mut(),
            Some(Outage::Fenced { .. }) | None => None,
        };
        self.former.iter_mut().chain(current).map(|view| &mut view.region)
    }

    /// The next response to a read that was pending.
    pub fn next_completion(&mut self) -> Option<Completed> {
        let take = |view: &mut View| {
            let completed = view.region.executor.pending.next_completed()?;
            let ticket = view.tickets.remove(&completed.ticket)?;
            Some(Completed { ticket, ..completed })
        };
        self.former.retain(|view| !view.tickets.is_empty());
        self.former.iter_mut().find_map(take).or_else(|| take(self.view()?))
    }

    fn view(&mut self) -> Option<&mut View> {
        match self.outage.as_deref_mut()? {
            Outage::Failing { view, .. } => view.as_deref_mut(),
            Outage::Fenced { .. } => None,
        }
    }

    /// Runs a request during an outage. It changes nothing, and is pending only while it waits for stored rows.
    #[cold]
    #[inline(never)]
    pub fn call(&mut self, region: &mut Region, now: Time, request: Request<'_>) -> CallResult {
        let has_peers = region.catalog().regions().next().is_some();
        let (response, may_be_stale, meter) = match self.readable(region) {
            Err(error) => (Response::Failed(error), true, None),
            Ok(view) => {
                let plan = view.executor.plan(request).ok();
                let meter = plan
                    .as_ref()
                    .map(|plan| RequestMeter::start(&view.executor.cluster, now, request.operation, &plan.work));
                match view.executor.write_rejection().map(str::to_owned) {
                    // Other regions may have acknowledged later writes.
                    Some(reason) if has_peers && plan.is_some_and(|plan| is_strong_read(&plan.work)) => {
                        let error = Error::ServiceUnavailable(Unavailable::Stale { reason });
                        (Response::Failed(error), true, meter)
                    }
                    _ => {
                        let call = view.handle(now, request);
                        (call.response, call.may_be_stale, meter)
                    }
                }
            }
        };
        if let (Response::Failed(error @ Error::ServiceUnavailable(_)), Some(meter)) = (&response, meter) {
            meter.fail(&mut region.executor.cluster.counters(), now, error);
        }
        let response = match (response, self.view()) {
            (Response::Pending(own), Some(view)) => {
                let ticket = region.executor.new_ticket(now);
                view.tickets.insert(own, ticket);
                Response::Pending(ticket)
            }
            (response, _) => response,
        };
        CallResult {
            response,
            is_write: false,
            may_be_stale,
        }
    }

    /// The next update of a live query. During an outage, queries that were opened before it get none.
    pub fn next_live(&mut self, region: &mut Region) -> Option<LiveUpdate> {
        let region = if self.is_active() { self.built_view()? } else { region };
        region.live.next_update(&mut region.executor)
    }

    /// Ends a live query, in whichever region it was opened.
    pub fn close_live(&mut self, region: &mut Region, id: LiveId) {
        region.live.close(id);
        if let Some(view) = self.built_view() {
            view.live.close(id);
        }
    }
}

fn is_strong_read(work: &Work) -> bool {
    global::needs_quorum(work) && matches!(work, Work::Get(_) | Work::BatchGet(_) | Work::Walk(_) | Work::Walks(_))
}
