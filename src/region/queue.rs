//! The requests that arrive while the region is stalled.
//!
//! They are executed in their order of arrival, one at a time, so a request sees every earlier write whether or not its rows were cached.
//! Meanwhile their blocks are prefetched, so that loads overlap.

use crate::cluster::{Cluster, Ticket, paging};
use crate::executor::{CallResult, Executor, MemoryEstimate, OwnedRequest, Request, Response};
use crate::request::plan::Work;
use crate::runs::Unread;
use crate::time::Time;
use std::collections::VecDeque;

/// Prefetching further ahead would evict blocks before they are used.
const PREFETCHED_MAX: usize = 64;

/// A FIFO queue of requests.
#[derive(Debug, Default)]
pub struct RequestQueue {
    pub(super) requests: VecDeque<Queued>,
}

#[derive(Debug)]
pub(super) struct Queued {
    pub ticket: Ticket,
    pub now: Time,
    /// `None` for a barrier.
    pub request: Option<OwnedRequest>,
    /// Whether the events before its arrival have been started.
    pub is_caught_up: bool,
    /// Present until its blocks are in memory. The request is planned again when it is executed.
    work: Option<Work>,
}

impl RequestQueue {
    /// Whether no request is waiting.
    pub fn is_empty(&self) -> bool {
        self.requests.is_empty()
    }

    /// A ticket that completes once all earlier requests have been executed; `None` if they have been.
    pub fn push_barrier(&mut self, executor: &mut Executor) -> Option<Ticket> {
        let now = executor.now();
        let ticket = executor.cluster.is_stalled().then(|| executor.new_ticket(now))?;
        self.requests.push_back(Queued {
            ticket,
            now,
            request: None,
            is_caught_up: true,
            work: None,
        });
        Some(ticket)
    }

    #[cold]
    pub(super) fn push(
        &mut self,
        executor: &mut Executor,
        now: Time,
        request: Request<'_>,
        is_caught_up: bool,
    ) -> CallResult {
        let work = executor.plan(request).ok().map(|plan| plan.work);
        let is_write =
            (work.as_ref()).is_some_and(|work| MemoryEstimate::of(work, &executor.cluster) != MemoryEstimate::Read);
        let ticket = executor.new_ticket(now);
        let mut queued = Queued {
            ticket,
            now,
            request: Some(OwnedRequest::new(request)),
            is_caught_up,
            work,
        };
        if self.requests.len() < PREFETCHED_MAX {
            queued.prefetch(&executor.cluster);
        }
        self.requests.push_back(queued);
        CallResult {
            response: Response::Pending(ticket),
            is_write,
            may_be_stale: false,
        }
    }

    pub(super) fn prefetch(&mut self, cluster: &Cluster) {
        for queued in self.requests.iter_mut().take(PREFETCHED_MAX) {
            queued.prefetch(cluster);
        }
    }
}

impl Queued {
    fn prefetch(&mut self, cluster: &Cluster) {
        self.work
            .take_if(|work| paging::prefetch(cluster, work) != Err(Unread::Miss));
    }
}
