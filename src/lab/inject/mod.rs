//! Faults that a caller has asked for: which requests they strike, and what is answered then.
//!
//! A request is planned first, so what is wrong with it is told as always. Then the faults look at the plan. Each counts the requests
//! that it is about. The first whose turn it is strikes: the request is refused, or carried out in part, or carried out with its answer
//! lost or late. A region without faults asks one question more than one that knows none.

mod action;
mod exception;
mod key;

pub use exception::Exception;
pub use key::LostKey;

use super::{Answer, Answered, Caller, Region, located};
use crate::cluster::Ticket;
use crate::error::key::KeyTrouble;
use crate::error::{CancellationReason, Error};
use crate::ordered::OrderedMap;
use crate::request::Operation;
use crate::request::plan::{Plan, ShardAsk, Work};
use crate::request::respond::Reply;
use crate::table::Origin;
use crate::time::{Span, Time};
use action::{Action, actions, is_about};

/// A fault: which requests it strikes, and how.
#[derive(Clone, Debug)]
pub struct Fault {
    /// The requests that it counts.
    pub among: Among,
    /// How many of them it leaves alone first.
    pub after: u32,
    /// How many it strikes then; `None` for all.
    pub times: Option<u32>,
    /// What becomes of them.
    pub blow: Blow,
    /// How much later they are answered.
    pub delay: Span,
}

/// The requests that a fault counts.
#[derive(Clone, Debug)]
pub enum Among {
    /// Those that are right, and can come to what the fault answers.
    Fitting {
        /// Of this operation only.
        operation: Option<Operation>,
        /// Those that touch this table only.
        table: Option<String>,
    },
    /// All, in the order in which they arrive. If the one that it is to strike cannot come to what the fault answers, nothing happens to
    /// that. So the number of a request names it, whatever a caller sends.
    Arrivals,
}

/// What becomes of a request that is struck.
#[derive(Clone, Copy, Debug)]
pub enum Blow {
    /// It is carried out.
    None,
    /// What a table out of capacity answers. Of a batch, one action is still done if there are several.
    Throttled,
    /// It is refused.
    Refused(Exception),
    /// It is carried out, and answered with this all the same.
    Lost(Exception),
}

/// Names a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FaultId(pub u32);

/// The faults of a region, and the answers that they hold back.
#[derive(Debug, Default)]
pub(super) struct Faults {
    /// Those that have something to strike yet, in the order in which they were set.
    rules: Vec<Rule>,
    /// How often each has struck, by identifier.
    strikes: Vec<u32>,
    /// By the time at which they are given.
    held: OrderedMap<(Time, Ticket), Answered>,
}

/// A fault, with what is left of its figures.
#[derive(Debug)]
struct Rule {
    id: FaultId,
    fault: Set,
}

/// What a caller has set.
#[derive(Debug)]
enum Set {
    /// Requests are struck.
    Fault(Fault),
    /// A key cannot be used.
    Key(LostKey),
}

/// What a fault does to one request.
#[derive(Debug, Default)]
struct Strike {
    /// What is refused of a batch that is carried out.
    refused: Vec<(usize, Error)>,
    /// Refuses the request.
    refusal: Option<Error>,
    amendment: Amendment,
}

/// What a fault makes of the answer to a request that was carried out.
#[derive(Debug, Default)]
pub(super) struct Amendment {
    /// The answer instead.
    instead: Option<Error>,
    delay: Span,
}

impl Faults {
    #[inline]
    pub(super) fn are_set(&self) -> bool {
        !self.rules.is_empty()
    }

    pub(super) fn held(&self) -> usize {
        self.held.len()
    }

    /// When the next answer that is held back is given.
    #[inline]
    pub(super) fn next_release(&self) -> Option<Time> {
        self.held.as_slice().first().map(|((at, _), _)| *at)
    }

    /// The next answer that has been held back until `now`.
    #[inline]
    pub(super) fn release(&mut self, now: Time) -> Option<Answered> {
        let (place, _) = self.held.as_slice().first()?;
        let place = *place;
        if place.0 <= now { self.held.remove(&place) } else { None }
    }

    /// Has an answer that is held back given to another ticket.
    pub(super) fn answer_as(&mut self, held: Ticket, other: Ticket) {
        let mut held = self.held.iter_mut().filter(|((_, ticket), _)| *ticket == held);
        if let Some((_, answered)) = held.next() {
            answered.ticket = other;
        }
    }

    /// Refuses what needs a key that cannot be used.
    fn keep_keys(&mut self, mut plan: Plan, origin: &Origin, now: Time) -> Result<Plan, Error> {
        if is_own_reader(&plan.work) {
            return Ok(plan);
        }
        for Rule { id, fault } in &self.rules {
            if let Set::Key(key) = fault
                && let Err(refusal) = key.keep_from(&mut plan, origin, now)
            {
                if let Some(strikes) = self.strikes.get_mut(id.0 as usize) {
                    *strikes = strikes.saturating_add(1);
                }
                return Err(refusal);
            }
        }
        Ok(plan)
    }

    /// Counts a request, and finds out what is done to it. `plan` is `None` if it is refused anyway.
    fn strike(&mut self, operation: Operation, tree: &[u8], plan: Option<&Plan>) -> Option<Strike> {
        let mut struck = None;
        self.rules.retain_mut(|Rule { id, fault }| {
            let Set::Fault(fault) = fault else { return true };
            let strike = plan.and_then(|plan| fault.strike(operation, tree, &plan.work));
            let counts_all = matches!(fault.among, Among::Arrivals);
            if strike.is_none() && !counts_all {
                return true;
            }
            if fault.after > 0 {
                fault.after -= 1;
                return true;
            }
            // Of two faults whose turn it is, the one that was set first strikes; the other waits for the next request.
            if strike.is_none() || struck.is_some() {
                return !counts_all;
            }
            struck = strike;
            if let Some(strikes) = self.strikes.get_mut(id.0 as usize) {
                *strikes = strikes.saturating_add(1);
            }
            fault.times = fault.times.map(|times| times.saturating_sub(1));
            fault.times != Some(0)
        });
        struck
    }
}

impl Fault {
    /// What it does to a request; `None` if it is not about that, or cannot come of it.
    fn strike(&self, operation: Operation, tree: &[u8], work: &Work) -> Option<Strike> {
        let (wanted, table) = match &self.among {
            Among::Fitting { operation, table } => (*operation, table.as_deref()),
            Among::Arrivals => (None, None),
        };
        if wanted.is_some_and(|wanted| wanted != operation) {
            return None;
        }
        let is_hit = |action: &Action<'_>| table.is_none_or(|table| action.is_on(table));
        let actions: Vec<_> = actions(work)?
            .into_iter()
            .map(|action| (action, is_hit(&action)))
            .collect();
        let is_about_table = match (table, actions.is_empty()) {
            (Some(table), true) => is_about(tree, work, table),
            (_, _) => actions.is_empty() || actions.iter().any(|(_, is_hit)| *is_hit),
        };
        if !is_about_table {
            return None;
        }
        let mut strike = Strike::default();
        strike.amendment.delay = self.delay;
        match self.blow {
            Blow::None => {}
            Blow::Refused(exception) => strike.refusal = Some(exception.answer(operation, work, &actions)?),
            Blow::Lost(exception) => strike.amendment.instead = Some(exception.answer(operation, work, &actions)?),
            Blow::Throttled => strike.throttle(work, &actions)?,
        }
        Some(strike)
    }
}

impl Strike {
    /// Refuses what a table out of capacity does; `None` if the request needs none.
    fn throttle(&mut self, work: &Work, actions: &[(Action<'_>, bool)]) -> Option<()> {
        let throttled = |(action, is_hit): &(Action<'_>, bool)| is_hit.then(|| action.throttled());
        match work {
            Work::BatchGet(_) | Work::BatchWrite(_) => {
                let all = actions.iter().enumerate();
                self.refused = all.filter_map(|(at, action)| Some((at, throttled(action)?))).collect();
                // A batch of which nothing is done fails as a whole, and tells nobody what is unprocessed.
                if self.refused.len() == actions.len() && actions.len() > 1 {
                    self.refused.remove(0);
                }
            }
            Work::TransactWrite(_) | Work::TransactGet(_) => {
                let reasons = actions.iter().map(|action| match throttled(action) {
                    Some(error) => CancellationReason::of(error),
                    None => Ok(CancellationReason::None),
                });
                let reasons = reasons.collect::<Result<_, _>>().ok()?;
                self.refusal = Some(Error::TransactionCanceledException { reasons });
            }
            _ => self.refusal = Some(throttled(actions.first()?)?),
        }
        Some(())
    }
}

/// Takes what is refused out of a batch, and has the answer tell of it.
fn partly(plan: Plan, refused: Vec<(usize, Error)>) -> Plan {
    let Plan { mut work, reply } = plan;
    match &mut work {
        Work::BatchGet(gets) => leave_out(gets, &refused),
        Work::BatchWrite(writes) => leave_out(writes, &refused),
        _ => assert!(refused.is_empty(), "only batches are done in part"),
    }
    let reply = match refused.is_empty() {
        true => reply,
        false => Reply::Partly(Box::new(reply), refused),
    };
    Plan { work, reply }
}

fn leave_out<T>(actions: &mut Vec<T>, refused: &[(usize, Error)]) {
    let mut places = 0..;
    actions.retain(|_| {
        let at = places.next();
        !refused.iter().any(|(refused, _)| Some(*refused) == at)
    });
}

/// The service's own readers of streams, whose places stay good, are not among a caller's requests.
fn is_own_reader(work: &Work) -> bool {
    match work {
        Work::Shard(read) => matches!(read.ask, ShardAsk::Records { from, .. } if from.issued_ms.is_none()),
        _ => false,
    }
}

impl Region {
    /// Sets a fault. Forks do not have it.
    pub fn set_fault(&mut self, fault: Fault) -> FaultId {
        let id = FaultId(u32::try_from(self.faults.strikes.len()).unwrap_or(u32::MAX));
        self.faults.strikes.push(0);
        if fault.times != Some(0) {
            let fault = Set::Fault(fault);
            self.faults.rules.push(Rule { id, fault });
        }
        id
    }

    /// Takes a key from all tables that are encrypted with it, until the fault is taken back.
    pub fn lose_key(&mut self, key: String, trouble: KeyTrouble) -> FaultId {
        let id = FaultId(u32::try_from(self.faults.strikes.len()).unwrap_or(u32::MAX));
        self.faults.strikes.push(0);
        let since = self.now();
        let fault = Set::Key(LostKey { key, trouble, since });
        self.faults.rules.push(Rule { id, fault });
        id
    }

    /// Takes a fault back.
    pub fn clear_fault(&mut self, id: FaultId) {
        self.faults.rules.retain(|rule| rule.id != id);
    }

    /// Takes all faults back.
    pub fn clear_faults(&mut self) {
        self.faults.rules.clear();
    }

    /// How often a fault has struck.
    pub fn strikes(&self, id: FaultId) -> u32 {
        self.faults.strikes.get(id.0 as usize).copied().unwrap_or(0)
    }

    /// Goes on with a planned request where faults are set.
    #[cold]
    #[inline(never)]
    pub(super) fn call_among_faults(
        &mut self,
        now: Time,
        caller: Option<&Caller>,
        (operation, tree): (Operation, &[u8]),
        planned: Result<Plan, Error>,
    ) -> Answer {
        let origin = caller.map_or(&self.origin, |caller| &caller.origin);
        let planned = planned.and_then(|plan| self.faults.keep_keys(plan, origin, now));
        let plan = planned.as_ref().ok();
        if plan.is_some_and(|plan| is_own_reader(&plan.work)) {
            return self.carry_out(now, caller, (operation, tree), planned);
        }
        let Some(strike) = self.faults.strike(operation, tree, plan) else {
            return self.carry_out(now, caller, (operation, tree), planned);
        };
        if let Some(plan) = plan {
            let measured = self.cluster.measure(now, operation, &plan.work);
            let errors = [&strike.refusal, &strike.amendment.instead];
            for error in errors.into_iter().flatten() {
                self.cluster.count_fault(&measured, error);
            }
            let refused = strike.refused.iter().map(|(at, error)| (*at, error));
            self.cluster.count_throttled_parts(&measured, refused);
        }
        let origin = caller.map_or(&self.origin, |caller| &caller.origin);
        let amendment = Amendment {
            instead: strike.amendment.instead.map(|error| located(error, origin)),
            ..strike.amendment
        };
        let answer = match strike.refusal {
            Some(error) => {
                let error = located(error, origin);
                self.is_write = false;
                Answer::Failed(error)
            }
            None => {
                let planned = planned.map(|plan| partly(plan, strike.refused));
                self.carry_out(now, caller, (operation, tree), planned)
            }
        };
        let result = match answer {
            Answer::Done(tree) => Ok(tree),
            Answer::Failed(error) => Err(error),
            Answer::Pending(ticket) => {
                if let Some(waiting) = self.waiting.get_mut(&ticket) {
                    waiting.amendment = Some(Box::new(amendment));
                }
                return Answer::Pending(ticket);
            }
        };
        if amendment.delay > Span::ZERO {
            let ticket = self.new_ticket(now);
            let is_write = self.is_write;
            self.amend(
                Answered {
                    ticket,
                    result,
                    is_write,
                },
                amendment,
            );
            return Answer::Pending(ticket);
        }
        match amendment.instead.map_or(result, Err) {
            Ok(tree) => Answer::Done(tree),
            Err(error) => Answer::Failed(error),
        }
    }

    /// Completes a request whose answer a fault changes or holds back.
    #[cold]
    pub(super) fn amend(&mut self, mut answered: Answered, amendment: Amendment) {
        if let Some(error) = amendment.instead {
            answered.result = Err(error);
        }
        if amendment.delay > Span::ZERO {
            let at = self.cluster.now() + amendment.delay;
            self.faults.held.insert((at, answered.ticket), answered);
        } else {
            self.completed.push_back(answered);
        }
    }
}
