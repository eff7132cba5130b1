//! Requests that come late: others overtake them on their way.
//!
//! How late is told by a request, not by a time. One that waits for a request that never comes goes on when nobody asks for anything
//! any more, because the clock moves then, or when many others have overtaken it.

use super::{Call, Shaken};
use crate::cluster::Ticket;
use crate::region::{Answer, Answered, Caller, Region};
use crate::request::Operation;
use crate::time::{Span, Time};

/// How long the clock stands before a late request goes on.
const LATE: Span = Span::from_ms(1);

/// By so many requests one is overtaken at most. Whoever asks again and again until a write is there may rely on its coming.
const OVERTAKERS_MAX: u32 = 100;

/// A request that is on its way.
#[derive(Debug)]
pub struct Late {
    number: u32,
    /// It is carried out after that request.
    after: u32,
    at: Time,
    ticket: Ticket,
    caller: Option<Caller>,
    operation: Operation,
    tree: Vec<u8>,
}

impl Shaken {
    /// Keeps a request back.
    pub(super) fn delay(&mut self, region: &mut Region, call: Call<'_>, number: u32, after: u32) -> Answer {
        let ticket = region.new_ticket(call.now);
        for late in &self.late {
            if let Some(asked) = self.asked.get_mut(late.number as usize - 1) {
                asked.has_company = true;
            }
        }
        self.late.push(Late {
            number,
            after,
            at: call.now + LATE,
            ticket,
            caller: call.caller.cloned(),
            operation: call.operation,
            tree: call.tree.to_vec(),
        });
        Answer::Pending(ticket)
    }

    /// When the next late request goes on.
    pub fn next_deadline(&self) -> Option<Time> {
        self.late.iter().map(|late| late.at).min()
    }

    /// Carries out what has waited until `now`.
    pub(in crate::region) fn step(&mut self, region: &mut Region, now: Time) {
        while let Some(place) = self.late.iter().position(|late| late.at <= now) {
            self.go_on(region, now, place);
        }
    }

    /// Notes that a request has been carried out, and carries out what has waited for it.
    pub(super) fn overtake(&mut self, region: &mut Region, now: Time, number: u32) {
        for late in self.late.iter().filter(|late| late.number < number) {
            if let Some(asked) = self.asked.get_mut(late.number as usize - 1) {
                asked.overtaken_by.push(number);
            }
        }
        let is_due = |late: &Late| late.after == number || number.saturating_sub(late.number) >= OVERTAKERS_MAX;
        while let Some(place) = self.late.iter().position(is_due) {
            self.go_on(region, now, place);
        }
    }

    fn go_on(&mut self, region: &mut Region, now: Time, place: usize) {
        let late = self.late.remove(place);
        let call = Call {
            now,
            caller: late.caller.as_ref(),
            operation: late.operation,
            tree: &late.tree,
        };
        let result = match self.carry_out(region, call, late.number) {
            Answer::Done(tree) => Ok(tree),
            Answer::Failed(error) => Err(error),
            // Only a fault leaves requests pending where the network has no latency: one of the cluster, or one that holds answers back.
            Answer::Pending(pending) => return region.answer_as(pending, late.ticket),
        };
        region.completed.push_back(Answered {
            ticket: late.ticket,
            result,
            is_write: region.is_write,
        });
        self.overtake(region, now, late.number);
    }
}
