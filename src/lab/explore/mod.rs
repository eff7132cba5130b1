//! Exploration for `shake`: exposes requests to behaviour that DynamoDB permits but rarely shows.
//!
//! Requests are numbered in arrival order. A schedule assigns an [`Event`] to some of them. It contains no times, so any subset of a
//! schedule is a valid schedule. An event is a candidate only if it changes the response or the data, which the explorer tests on forks
//! of the executor.

mod delayed;
mod history;

use super::inject::{Effect, Exception, Fault, FaultInjector, Selector};
use crate::cluster::{Purpose, Random, Ticket};
use crate::executor::{CallResult, Executor, ItemAction, Request, Response, is_eventual_read};
use crate::ordered::OrderedMap;
use crate::request::plan::{Get, Outcome, Work, Write};
use crate::table::TableId;
use crate::time::{Span, Time};
use crate::value::Item;
use delayed::Delayed;
use history::History;
use serde::Serialize;
use std::rc::Rc;

/// How often requests with the same operation and table are cancelled or partly processed. An application may limit its retries.
const REPEATS_MAX: usize = 2;

/// Something that can happen to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Event {
    /// An eventually consistent read sees the state before the request with this number.
    OlderThan(u32),
    /// The response to a write is lost, and the client retries it.
    SentTwice,
    /// A transaction is cancelled by a conflict on one of its items.
    Conflict,
    /// A batch returns unprocessed items.
    Unprocessed,
    /// A request is delayed in transit, and executed after the later request with this number.
    After(u32),
}

impl Event {
    /// The bit that identifies its kind.
    pub fn kind(self) -> u32 {
        match self {
            Event::OlderThan(_) => 1,
            Event::SentTwice => 2,
            Event::Conflict => 4,
            Event::After(_) => 8,
            Event::Unprocessed => 16,
        }
    }

    /// The event of a kind; `request` is the other request that it refers to, if any.
    pub fn of(kind: u32, request: u32) -> Option<Event> {
        let events = [
            Event::OlderThan(request),
            Event::SentTwice,
            Event::Conflict,
            Event::After(request),
            Event::Unprocessed,
        ];
        events.into_iter().find(|event| event.kind() == kind)
    }
}

/// The settings of an [`Explorer`].
#[derive(Clone, Copy, Debug)]
pub struct ExplorerOptions {
    /// Seeds the random events.
    pub seed: u64,
    /// The bits of the enabled [kinds](Event::kind).
    pub kinds: u32,
    /// Whether to compute each request's candidate events.
    pub finds_candidates: bool,
    /// The probability of an unscheduled event, in millionths.
    pub chance: u32,
    /// Requests beyond this number stay pending forever.
    pub requests_max: u32,
}

/// The log entry of one request.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LoggedRequest {
    /// The operation's name.
    pub operation: &'static str,
    /// The first table that it accesses.
    pub table: Option<String>,
    /// The index that it reads.
    pub index: Option<String>,
    /// Whether it may change items.
    pub is_write: bool,
    /// The events that could have happened to it.
    #[serde(rename = "possible")]
    pub candidates: Vec<Event>,
    /// The event that did.
    #[serde(rename = "met")]
    pub event: Option<Event>,
    /// The requests that were executed while it was delayed.
    pub overtaken_by: Vec<u32>,
    /// Whether other requests were in transit at the same time.
    #[serde(rename = "hasCompany")]
    pub is_concurrent: bool,
}

/// The rest of the request path, below the explorer.
pub trait Target {
    /// The executor, and the injector through which conflicts and unprocessed items are caused.
    fn parts(&mut self) -> (&mut Executor, &mut FaultInjector);
    /// Runs a request without exploration.
    fn run(&mut self, now: Time, request: Request<'_>) -> CallResult;
}

/// A request with its number and execution time.
#[derive(Clone, Copy)]
struct Call<'a> {
    number: u32,
    now: Time,
    request: Request<'a>,
}

impl Call<'_> {
    fn run(self, target: &mut impl Target) -> CallResult {
        target.run(self.now, self.request)
    }

    fn run_with_fault(self, target: &mut impl Target, effect: Effect) -> CallResult {
        let fault = target.parts().1.add(Fault {
            selector: Selector::All,
            after: 0,
            times: Some(1),
            effect,
            delay: Span::ZERO,
        });
        let result = self.run(target);
        target.parts().1.remove(fault);
        result
    }
}

/// Applies scheduled and random events to the requests of a region, and logs them.
#[derive(Debug)]
pub struct Explorer {
    options: ExplorerOptions,
    random: Random,
    /// By request number.
    schedule: OrderedMap<u32, Event>,
    history: History,
    log: Vec<LoggedRequest>,
    /// In arrival order.
    delayed: Vec<Delayed>,
}

impl Explorer {
    /// An explorer with an empty schedule.
    pub fn new(options: ExplorerOptions) -> Self {
        Explorer {
            options,
            random: Random::new(options.seed, Purpose::Workload),
            schedule: OrderedMap::new(),
            history: History::default(),
            log: Vec::new(),
            delayed: Vec::new(),
        }
    }

    /// Schedules an event for the request with this number, counted from 1.
    pub fn schedule(&mut self, request: u32, event: Event) {
        self.schedule.insert(request, event);
    }

    /// The requests so far, in arrival order.
    pub fn log(&self) -> &[LoggedRequest] {
        &self.log
    }

    /// Logs a new request, and delays or executes it.
    #[inline(never)]
    pub fn call(&mut self, target: &mut impl Target, now: Time, request: Request<'_>) -> CallResult {
        let number = self.log.len() as u32 + 1;
        if number > self.options.requests_max {
            return CallResult::pending(Ticket(u32::MAX), false);
        }
        let call = Call { number, now, request };
        let (executor, faults) = target.parts();
        let work = work_of(executor, request);
        let (first, is_write) = (ItemAction::all(&work).into_iter().flatten().next(), writes_items(&work));
        self.log.push(LoggedRequest {
            operation: request.operation.name(),
            table: first.map(|action| action.table().name.to_string()),
            index: first.and_then(ItemAction::index),
            is_write,
            candidates: Vec::new(),
            event: None,
            overtaken_by: Vec::new(),
            is_concurrent: !self.delayed.is_empty(),
        });
        // Requests are not delayed while the application's own faults may delay responses: no caller would await such a response.
        if !faults.is_active()
            && let Some(Event::After(other)) = self.choose_delay(number)
        {
            return CallResult::pending(self.delay(executor, call, other), is_write);
        }
        let result = self.execute(target, call);
        self.overtake(target, now, number);
        result
    }

    /// Executes a request with its event, if it gets one.
    fn execute(&mut self, target: &mut impl Target, call: Call<'_>) -> CallResult {
        let (executor, _) = target.parts();
        let work = work_of(executor, call.request);
        let stale = Event::OlderThan(call.number);
        if writes_items(&work) && (self.finds(stale) || self.schedule.values().any(|event| *event == stale)) {
            self.history.push(executor.fork(), call, tables_of(&work));
        }
        match &work {
            Work::Write(write) => self.write(target, call, write),
            Work::TransactWrite(_) | Work::TransactGet(_) => {
                let cancel = Effect::Reject(Exception::TransactionCanceledException);
                self.inject(target, call, Event::Conflict, cancel)
            }
            Work::BatchWrite(writes) if writes.len() > 1 => {
                self.inject(target, call, Event::Unprocessed, Effect::Throttle)
            }
            _ => self.read(target, call, &work),
        }
    }

    /// A read may be stale, and a batch may return unprocessed keys.
    fn read(&mut self, target: &mut impl Target, call: Call<'_>, work: &Work) -> CallResult {
        let current = call.run(target);
        let Response::Done(tree) = &current.response else {
            return current;
        };
        let tables = tables_of(work);
        let may_be_stale = !tables.is_empty() && is_eventual_read(work);
        let mut candidates = Vec::new();
        if may_be_stale && self.finds(Event::OlderThan(0)) {
            candidates = self.history.stale_reads(call, &tables, tree);
        }
        let is_batch = matches!(work, Work::BatchGet(gets) if gets.len() > 1);
        let is_batch = is_batch && !self.is_exhausted(call.number, Event::Unprocessed);
        if is_batch && self.finds(Event::Unprocessed) {
            candidates.push(Event::Unprocessed);
        }
        let applies = |event| match event {
            Event::OlderThan(_) => may_be_stale,
            _ => is_batch && event == Event::Unprocessed,
        };
        match self.choose(call.number, candidates, applies) {
            Some(Event::OlderThan(write)) => CallResult {
                response: self
                    .history
                    .read_before(write, call)
                    .map_or(current.response, Response::Done),
                ..current
            },
            Some(Event::Unprocessed) => call.run_with_fault(target, Effect::Throttle),
            _ => current,
        }
    }

    /// A single write may be retried.
    fn write(&mut self, target: &mut impl Target, call: Call<'_>, write: &Write) -> CallResult {
        let first = call.run(target);
        let matters = self.finds(Event::SentTwice) && retry_matters(target.parts().0, call, write, &first.response);
        let candidates = matters.then_some(Event::SentTwice).into_iter().collect();
        match self.choose(call.number, candidates, |event| event == Event::SentTwice) {
            Some(Event::SentTwice) => call.run(target),
            _ => first,
        }
    }

    /// Executes a request whose only possible event is caused by a fault.
    fn inject(&mut self, target: &mut impl Target, call: Call<'_>, event: Event, effect: Effect) -> CallResult {
        let is_allowed = !self.is_exhausted(call.number, event);
        let candidates = (self.finds(event) && is_allowed).then_some(event).into_iter().collect();
        if self.choose(call.number, candidates, |other| other == event && is_allowed) == Some(event) {
            call.run_with_fault(target, effect)
        } else {
            call.run(target)
        }
    }

    /// Whether requests like this one have had an event [`REPEATS_MAX`] times.
    fn is_exhausted(&self, number: u32, event: Event) -> bool {
        let Some(own) = self.log.get(number as usize - 1) else {
            return false;
        };
        let is_alike = |other: &&LoggedRequest| (other.operation, &other.table) == (own.operation, &own.table);
        let affected = self.log.iter().filter(|other| other.event == Some(event));
        affected.filter(is_alike).count() >= REPEATS_MAX
    }

    /// Whether candidates of this event's kind are computed.
    fn finds(&self, event: Event) -> bool {
        self.options.finds_candidates && self.options.kinds & event.kind() != 0
    }

    /// Decides whether the request that has just arrived is delayed.
    fn choose_delay(&mut self, number: u32) -> Option<Event> {
        let any = Event::After(u32::MAX);
        let scheduled = self.schedule.get(&number).filter(|event| event.kind() == any.kind());
        let is_drawn = self.options.kinds & any.kind() != 0 && self.random.happens(self.options.chance);
        let event = scheduled.copied().or(is_drawn.then_some(any));
        self.log.last_mut()?.event = event;
        event
    }

    /// Chooses a request's event: the scheduled one if it applies, otherwise perhaps a random candidate. A delayed request gets no
    /// second event.
    fn choose(&mut self, number: u32, candidates: Vec<Event>, applies: impl Fn(Event) -> bool) -> Option<Event> {
        let logged = self.log.get_mut(number as usize - 1)?;
        if logged.event.is_none() {
            logged.event = self.schedule.get(&number).copied().filter(|event| applies(*event));
        }
        if logged.event.is_none() && !candidates.is_empty() && self.random.happens(self.options.chance) {
            let index = self.random.below(candidates.len() as u64);
            logged.event = candidates.get(index as usize).copied();
        }
        logged.candidates = candidates;
        logged.event
    }
}

/// An invalid request has no work, and so no events but a delay.
fn work_of(executor: &mut Executor, request: Request<'_>) -> Work {
    executor.plan(request).map_or(Work::Answer, |plan| plan.work)
}

fn writes_items(work: &Work) -> bool {
    matches!(work, Work::Write(_) | Work::BatchWrite(_) | Work::TransactWrite(_))
}

fn tables_of(work: &Work) -> Vec<TableId> {
    let actions = ItemAction::all(work).into_iter().flatten();
    actions.map(|action| action.table().id).collect()
}

fn read_item(executor: &mut Executor, write: &Write) -> Option<Item> {
    let get = Get {
        table: Rc::clone(&write.table),
        key: write.key.clone(),
        consistent: true,
    };
    executor.cluster.submit(executor.now(), Work::Get(Box::new(get)));
    match executor.cluster.next_completion()?.result {
        Ok(Outcome::Got(item)) => item,
        _ => None,
    }
}

/// Whether repeating a write that has just succeeded changes its response or its item.
fn retry_matters(executor: &Executor, call: Call<'_>, write: &Write, first: &Response) -> bool {
    let Response::Done(first) = first else { return false };
    let (mut once, mut twice) = (executor.fork(), executor.fork());
    let second = twice.call(call.now, call.request).response;
    !matches!(second, Response::Done(second) if second == *first)
        || read_item(&mut twice, write) != read_item(&mut once, write)
}
