//! Delays requests in transit, so that later ones overtake them.
//!
//! A delay lasts until another request has been executed, not for a time. If that request never comes, the delay ends when the clock
//! advances, which it does once the application is idle, or after [`OVERTAKERS_MAX`] requests.

use super::{Call, Explorer, Target};
use crate::cluster::Ticket;
use crate::executor::{Completed, Executor, OwnedRequest};
use crate::time::{Span, Time};

/// The virtual time after which a delay ends.
const TIMEOUT: Span = Span::from_ms(1);

/// Bounds a delay, so that an application that polls for a write eventually sees it.
const OVERTAKERS_MAX: u32 = 100;

/// A request in transit.
#[derive(Debug)]
pub struct Delayed {
    number: u32,
    /// It is executed after the request with this number.
    after: u32,
    deadline: Time,
    ticket: Ticket,
    request: OwnedRequest,
}

impl Explorer {
    /// Holds a request back, and returns its caller's ticket.
    pub(super) fn delay(&mut self, executor: &mut Executor, call: Call<'_>, after: u32) -> Ticket {
        let ticket = executor.new_ticket(call.now);
        for other in &self.delayed {
            if let Some(logged) = self.log.get_mut(other.number as usize - 1) {
                logged.is_concurrent = true;
            }
        }
        self.delayed.push(Delayed {
            number: call.number,
            after,
            deadline: call.now + TIMEOUT,
            ticket,
            request: OwnedRequest::new(call.request),
        });
        ticket
    }

    /// When the next delay times out.
    pub fn next_deadline(&self) -> Option<Time> {
        self.delayed.iter().map(|delayed| delayed.deadline).min()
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
        let is_due = |other: &Delayed| other.after == number || number.saturating_sub(other.number) >= OVERTAKERS_MAX;
        while let Some(index) = self.delayed.iter().position(is_due) {
            self.resume(target, now, index);
        }
    }

    fn resume(&mut self, target: &mut impl Target, now: Time, index: usize) {
        let delayed = self.delayed.remove(index);
        let (number, ticket, request) = (delayed.number, delayed.ticket, delayed.request.as_request());
        let call = self.execute(target, Call { number, now, request });
        let (pending, is_write) = (&mut target.parts().0.pending, call.is_write);
        match call.response.finished() {
            Ok(result) => pending.completed.push_back(Completed {
                ticket,
                result,
                is_write,
            }),
            // Without latency, only a cluster fault or a delayed response leaves a request pending.
            Err(execution) => return pending.redirect(execution, ticket),
        }
        self.overtake(target, now, number);
    }
}
