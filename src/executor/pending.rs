//! Tracks pending requests, from their submission until the host takes their responses.

use super::{Completed, Cost, Freshness, Receipts, RequestMeter};
use crate::cluster::Ticket;
use crate::error::Error;
use crate::ordered::{OrderedMap, OrderedQueue};
use crate::request::plan::Outcome;
use crate::request::respond::Reply;
use crate::table::Origin;
use crate::time::{Span, Time};
use std::collections::VecDeque;

/// A change to the response of a request that is executed normally.
#[derive(Debug, Default)]
pub struct Override {
    /// Replaces the response.
    pub error: Option<Error>,
    /// Delays the response.
    pub delay: Span,
}

/// The state needed to respond to a request that the cluster is still executing.
#[derive(Debug)]
pub(super) struct InFlight {
    /// The ticket that the caller holds, which need not be the cluster's.
    pub ticket: Ticket,
    pub reply: Reply,
    pub origin: Origin,
    pub meter: RequestMeter,
    pub is_write: bool,
    /// Its estimated cost at admission.
    pub cost: Cost,
    pub freshness: Freshness,
    pub change: Option<Box<Override>>,
}

/// The pending requests of an executor.
#[derive(Debug, Default)]
pub struct Pending {
    /// By the cluster's ticket.
    pub(super) in_flight: OrderedQueue<Ticket, Box<InFlight>>,
    /// Responses that an [`Override`] delays, by release time.
    delayed: OrderedMap<(Time, Ticket), Completed>,
    /// The callers' tickets of the requests that a feature completes itself.
    aliases: OrderedMap<Ticket, Ticket>,
    /// Responses for the host to take. A feature that issues its own tickets adds their responses here.
    pub completed: VecDeque<Completed>,
    /// The receipts of the responses.
    pub receipts: Receipts,
    /// Work without a caller whose outcome a shard is waiting for, and that outcome once it is known.
    pub awaited: Option<(Ticket, Option<Result<Outcome, Error>>)>,
}

impl Pending {
    /// The number of requests that are in flight or whose responses are delayed.
    pub fn count(&self) -> usize {
        self.in_flight.keys().len() + self.delayed.len()
    }

    /// The cluster's tickets of the requests in flight.
    pub fn tickets(&self) -> impl Iterator<Item = Ticket> {
        self.in_flight.keys().copied()
    }

    /// Whether the cluster is still executing a request.
    pub fn is_in_flight(&self, ticket: Ticket) -> bool {
        self.in_flight.get(&ticket).is_some()
    }

    /// The freshness that the response to a request in flight will have.
    pub fn freshness(&mut self, ticket: Ticket) -> Option<&mut Freshness> {
        Some(&mut self.in_flight.get_mut(&ticket)?.freshness)
    }

    /// Delivers the response to a pending request under another ticket.
    pub fn redirect(&mut self, from: Ticket, to: Ticket) {
        if let Some(request) = self.in_flight.get_mut(&from) {
            request.ticket = to;
        } else if let Some((_, response)) = self.delayed.iter_mut().find(|((_, ticket), _)| *ticket == from) {
            response.ticket = to;
            self.receipts.redirect(from, to);
        } else if from != to {
            self.aliases.insert(from, to);
        }
    }

    /// Takes the next response for the host.
    pub fn next_completed(&mut self) -> Option<Completed> {
        let mut completed = self.completed.pop_front()?;
        self.receipts.resume(completed.ticket);
        while let Some(ticket) = self.aliases.remove(&completed.ticket) {
            completed.ticket = ticket;
        }
        Some(completed)
    }

    /// When the next delayed response is due.
    #[inline]
    pub fn next_release(&self) -> Option<Time> {
        self.delayed.as_slice().first().map(|((at, _), _)| *at)
    }

    /// Completes the delayed responses that are due.
    #[inline]
    pub fn release(&mut self, now: Time) {
        while let Some(&(key, _)) = self.delayed.as_slice().first().filter(|((at, _), _)| *at <= now) {
            self.completed.extend(self.delayed.remove(&key));
        }
    }

    #[cold]
    pub(super) fn complete_with(&mut self, now: Time, mut response: Completed, change: Override) {
        if let Some(error) = change.error {
            response.result = Err(error);
        }
        if change.delay > Span::ZERO {
            self.delayed.insert((now + change.delay, response.ticket), response);
        } else {
            self.completed.push_back(response);
        }
    }
}
