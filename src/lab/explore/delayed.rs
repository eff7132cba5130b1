//! Delays requests in transit, so that later ones overtake them.
//!
//! A delay lasts until another request has been executed, not for a time. If that request never comes, the delay ends when the clock
//! advances, which it does once the application is idle, or after [`OVERTAKERS_MAX`] requests.

use super::{Call, Event, Explorer, Target};
use crate::cluster::{Ticket, set_ttl_lag};
use crate::executor::{Completed, Executor, Freshness, OwnedRequest};
use crate::time::{Span, Time};

/// The virtual time after which a delay ends.
const TIMEOUT: Span = Span::from_ms(1);

/// Bounds a delay, so that an application that polls for a write eventually sees it.
const OVERTAKERS_MAX: u32 = 100;

/// A request in transit.
#[derive(Debug)]
pub struct Delayed {
    pub number: u32,
    /// It is executed after the request with this number.
    pub after: u32,
    is_paused: bool,
    deadline: Time,
    ticket: Ticket,
    request: OwnedRequest,
}

impl Explorer {
    /// Holds a request back, and returns its caller's ticket.
    pub(super) fn delay(&mut self, executor: &mut Executor, call: Call<'_>, event: Event) -> Ticket {
        let ticket = executor.new_ticket(call.now);
        self.mark_concurrent();
        self.delayed.push(Delayed {
            number: call.number,
            after: match event {
                Event::After(other) | Event::Paused(other) => other,
                _ => u32::MAX,
            },
            is_paused: matches!(event, Event::Paused(_)),
            deadline: call.now + TIMEOUT,
            ticket,
            request: OwnedRequest::new(call.request),
        });
        ticket
    }

    /// Logs that another request is in transit together with the delayed ones.
    pub(super) fn mark_concurrent(&mut self) {
        for other in &self.delayed {
            if let Some(logged) = self.log.get_mut(other.number as usize - 1) {
                logged.is_concurrent = true;
            }
        }
    }

    /// Keeps paused requests in transit while the clock advances by `span`.
    pub fn prolong_pauses(&mut self, span: Span) {
        for delayed in self.delayed.iter_mut().filter(|delayed| delayed.is_paused) {
            delayed.deadline = delayed.deadline + span;
        }
    }

    /// When the next delay times out, or the response to a delayed request is due. Without the latter, a virtual clock would jump to
    /// the next unrelated event, such as a TTL sweep, before the caller gets its response.
    pub fn next_deadline(&self) -> Option<Time> {
        let deadlines = self.delayed.iter().map(|delayed| delayed.deadline);
        deadlines.chain(self.responses_due).min()
    }

    /// Gives the completed responses to delayed requests their callers' tickets. The host collects them next.
    pub fn redirect(&mut self, executor: &mut Executor) {
        self.responses_due = None;
        for completed in &mut executor.pending.completed {
            if let Some(index) = self.redirects.iter().position(|(from, _)| *from == completed.ticket) {
                completed.ticket = self.redirects.swap_remove(index).1;
            }
        }
    }

    /// Executes the requests whose delays have timed out.
    pub fn step(&mut self, target: &mut impl Target, now: Time) {
        while let Some(index) = self.delayed.iter().position(|delayed| delayed.deadline <= now) {
            self.resume(target, now, index);
        }
    }

    /// Logs that a request was executed, and executes those that waited for it.
    pub(super) fn overtake(&mut self, target: &mut impl Target, now: Time, number: u32) {
        for delayed in self.delayed.iter().filter(|delayed| delayed.number < number) {
            if let Some(logged) = self.log.get_mut(delayed.number as usize - 1) {
                logged.overtaken_by.push(number);
            }
        }
        if self.ttl_lags_until == Some(number) {
            let executor = target.parts().0;
            set_ttl_lag(&mut executor.cluster, Span::ZERO);
            executor.step(now);
        }
        let is_due = |other: &Delayed| other.after == number || number.saturating_sub(other.number) >= OVERTAKERS_MAX;
        while let Some(index) = self.delayed.iter().position(is_due) {
            self.resume(target, now, index);
        }
    }

    pub(super) fn resume(&mut self, target: &mut impl Target, now: Time, index: usize) {
        let delayed = self.delayed.remove(index);
        let (number, ticket, request) = (delayed.number, delayed.ticket, delayed.request.as_request());
        let call = self.execute(target, Call { number, now, request });
        let (pending, is_write) = (&mut target.parts().0.pending, call.is_write);
        self.responses_due.get_or_insert(delayed.deadline.min(now + TIMEOUT));
        match call.response.finished() {
            Ok(result) => pending.completed.push_back(Completed {
                ticket,
                result,
                is_write,
                freshness: Freshness::default(),
            }),
            // Without latency, only a quorum of regions, a cluster fault or a delayed response leaves a request pending.
            Err(execution) => return self.redirects.push((execution, ticket)),
        }
        self.overtake(target, now, number);
    }
}
