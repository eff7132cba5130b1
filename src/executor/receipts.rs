//! Receipts, by which the host adds what only it knows to a request's metrics, and learns the capacity that the request has consumed.
//!
//! The core reads no clock, and the host holds a response until the storage has confirmed it. So on a real clock, SuccessfulRequestLatency
//! is counted when the host returns the receipt. One that it leaves unclaimed counts with its simulated latency.

use super::{RequestMeter, Usage};
use crate::cluster::{Counters, Ticket};
use crate::error::Error;
use crate::features::Feature;
use crate::ordered::OrderedQueue;
use crate::request::plan::Outcome;
use crate::request::respond::Reply;
use crate::time::{Span, Time};

/// Describes one executed request.
#[derive(Debug)]
struct Receipt {
    /// A successful request whose latency is not counted yet, and the time of its completion.
    uncounted: Option<(RequestMeter, Time)>,
    half_units: Option<u64>,
}

/// The receipts of the responses that the host has not sent yet.
#[derive(Debug, Default)]
pub struct Receipts {
    /// Whether the host measures latency.
    pub is_timed: bool,
    /// Whether it reads the consumed capacity.
    pub has_units: bool,
    /// That of the last response.
    current: Option<Receipt>,
    /// Those of the completions that the host has not taken.
    completed: OrderedQueue<Ticket, Receipt>,
    /// Those of the responses that wait for the storage, by a number of the host.
    held: OrderedQueue<Ticket, Receipt>,
}

impl Receipts {
    /// Counts a completed request. Its receipt is for `ticket`, or else for the immediate response.
    #[inline]
    pub fn issue(
        &mut self,
        counters: &mut Counters<'_>,
        meter: RequestMeter,
        ticket: Option<Ticket>,
        at: Time,
        (reply, result): (&Reply, &Result<Outcome, Error>),
    ) {
        if !Feature::Metrics.is_built() {
            return;
        }
        let is_success = meter.finish(counters, at, result);
        if is_success && !self.is_timed {
            meter.count_latency(counters, at, Span::ZERO);
        }
        if !self.is_timed && !self.has_units {
            return;
        }
        let receipt = Receipt {
            half_units: (self.has_units).then(|| Usage::of(&meter, result, reply.is_full_select()).half_units()),
            uncounted: (is_success && self.is_timed).then_some((meter, at)),
        };
        match ticket {
            Some(ticket) => self.completed.insert(ticket, receipt),
            None => {
                self.settle(counters, Span::ZERO);
                self.current = Some(receipt);
            }
        }
    }

    /// Issues the receipt of a request that another shard has executed and counted.
    pub fn issue_forwarded(&mut self, half_units: Option<u64>) {
        let uncounted = None;
        self.current = Some(Receipt { uncounted, half_units });
    }

    /// The consumed capacity of the last response, if it is known.
    pub fn half_units(&self) -> Option<u64> {
        self.current.as_ref()?.half_units
    }

    /// Counts the latency of the last response, which is at least the simulated one.
    #[inline]
    pub fn settle(&mut self, counters: &mut Counters<'_>, measured: Span) {
        if Feature::Metrics.is_built()
            && let Some(receipt) = &self.current
        {
            receipt.count(counters, measured);
            self.current = None;
        }
    }

    /// Notes that the last response has become the completion of a ticket.
    #[inline]
    pub fn defer(&mut self, ticket: Ticket) {
        if let Some(receipt) = self.current.take_if(|_| Feature::Metrics.is_built()) {
            self.completed.insert(ticket, receipt);
        }
    }

    /// The reverse: the completion of a ticket is the last response.
    #[inline]
    pub fn resume(&mut self, ticket: Ticket) {
        if Feature::Metrics.is_built()
            && let Some(receipt) = self.completed.remove(&ticket)
        {
            self.current = Some(receipt);
        }
    }

    /// Notes that a completion has another ticket now.
    #[inline]
    pub fn redirect(&mut self, from: Ticket, to: Ticket) {
        if Feature::Metrics.is_built()
            && let Some(receipt) = self.completed.remove(&from)
        {
            self.completed.insert(to, receipt);
        }
    }

    /// Keeps the receipt of the last response until [`Receipts::release`].
    pub fn hold(&mut self, number: u32) {
        if let Some(receipt) = self.current.take() {
            self.held.insert(Ticket(number), receipt);
        }
    }

    /// Counts the latency of a held response. It has none if the storage has failed it.
    pub fn release(&mut self, counters: &mut Counters<'_>, number: u32, measured: Option<Span>) {
        if let Some((receipt, measured)) = self.held.remove(&Ticket(number)).zip(measured) {
            receipt.count(counters, measured);
        }
    }
}

impl Receipt {
    fn count(&self, counters: &mut Counters<'_>, measured: Span) {
        if let Some((meter, at)) = &self.uncounted {
            meter.count_latency(counters, *at, measured);
        }
    }
}
