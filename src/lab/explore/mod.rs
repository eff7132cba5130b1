//! A region that is shaken: what AWS may do to a request, and hardly ever does while somebody looks.
//!
//! It numbers the requests in the order of their arrival, and carries out a plan: a list of [`Event`]s, each of one request. A plan
//! names no times, so any part of it can be left out and the rest means the same. Only what makes a difference to the answer or to
//! the data is an event; the region finds out on copies of itself.

#[path = "delayed.rs"]
mod late;
#[path = "history.rs"]
mod past;
#[path = "footprint.rs"]
mod touched;

use super::{Among, Answer, Blow, Caller, Exception, Fault, Region};
use crate::cluster::{Purpose, Random, Ticket};
use crate::ordered::OrderedMap;
use crate::request::Operation;
use crate::request::plan::Work;
use crate::time::{Span, Time};
use late::Late;
use past::Past;
use serde::Serialize;
use touched::{Touched, differs};

/// What may happen to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Event {
    /// A read that is not strongly consistent is answered by replicas that do not have that request yet, nor those after it.
    OlderThan(u32),
    /// The answer to a write is lost, and the client sends the write again.
    SentTwice,
    /// A transaction meets another one at one of its items, and is cancelled.
    Conflict,
    /// A batch is done in part; the rest comes back unprocessed.
    Unprocessed,
    /// A request takes so long on its way that it is carried out after that other one, which was made later.
    After(u32),
}

impl Event {
    /// The kinds of events, each with a bit of its own.
    pub fn kind(self) -> u32 {
        match self {
            Event::OlderThan(_) => 1,
            Event::SentTwice => 2,
            Event::Conflict => 4,
            Event::After(_) => 8,
            Event::Unprocessed => 16,
        }
    }

    /// The event of a kind; `request` is the other request that it is about.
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

/// How a region is shaken.
#[derive(Clone, Copy, Debug)]
pub struct Shaking {
    /// What is drawn follows from it.
    pub seed: u64,
    /// The [kinds](Event::kind) of events that may happen.
    pub kinds: u32,
    /// True if it is found out what could have happened to each request.
    pub looks: bool,
    /// How often something that could happen does, in millionths. Beside that, what is planned happens.
    pub chance: u32,
    /// Requests after so many are never answered.
    pub requests_max: u32,
}

/// A request that was made.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Asked {
    /// The operation.
    pub operation: &'static str,
    /// The first table that it is about.
    pub table: Option<String>,
    /// The index that it reads.
    pub index: Option<String>,
    /// Whether it may change something.
    pub is_write: bool,
    /// What could have happened to it.
    pub possible: Vec<Event>,
    /// What did.
    pub met: Option<Event>,
    /// The requests that were carried out while this one was on its way.
    pub overtaken_by: Vec<u32>,
    /// Whether others were on their way at the same time.
    pub has_company: bool,
}

/// How often requests of one kind are cancelled, or done in part.
const AGAIN_MAX: usize = 2;

/// One call, to be made again.
#[derive(Clone, Copy)]
struct Call<'a> {
    now: Time,
    caller: Option<&'a Caller>,
    operation: Operation,
    tree: &'a [u8],
}

impl Call<'_> {
    fn on(self, region: &mut Region) -> Answer {
        region.call_as(self.now, self.caller, self.operation, self.tree)
    }
}

/// What shakes a region.
#[derive(Debug)]
pub struct Shaken {
    shaking: Shaking,
    random: Random,
    /// By the request's number.
    plan: OrderedMap<u32, Event>,
    past: Past,
    asked: Vec<Asked>,
    /// In the order of their arrival.
    late: Vec<Late>,
}

impl Shaken {
    /// Nothing has been asked, and nothing is planned.
    pub fn new(shaking: Shaking) -> Self {
        Shaken {
            shaking,
            random: Random::new(shaking.seed, Purpose::Workload),
            plan: OrderedMap::new(),
            past: Past::default(),
            asked: Vec::new(),
            late: Vec::new(),
        }
    }

    /// Plans an event.
    pub fn plan(&mut self, request: u32, event: Event) {
        self.plan.insert(request, event);
    }

    /// The requests so far, the first one first.
    pub fn asked(&self) -> &[Asked] {
        &self.asked
    }

    /// Makes a call to a region, which does not shake meanwhile.
    #[inline(never)]
    pub(super) fn call(
        &mut self,
        region: &mut Region,
        now: Time,
        caller: Option<&Caller>,
        operation: Operation,
        tree: &[u8],
    ) -> Answer {
        let number = self.asked.len() as u32 + 1;
        if number > self.shaking.requests_max {
            return Answer::Pending(Ticket(u32::MAX));
        }
        let call = Call {
            now,
            caller,
            operation,
            tree,
        };
        let touched = Touched::by(region.plan(caller, operation, tree).ok().as_ref());
        self.asked.push(Asked {
            operation: operation.name(),
            table: touched.table_name(),
            index: touched.index.clone(),
            is_write: touched.is_write,
            possible: Vec::new(),
            met: None,
            overtaken_by: Vec::new(),
            has_company: !self.late.is_empty(),
        });
        // Where a caller's own fault may hold an answer back, nobody would wait for that of a late request.
        if !region.faults.are_set()
            && let Some(Event::After(other)) = self.lateness(number)
        {
            return self.delay(region, call, number, other);
        }
        let answer = self.carry_out(region, call, number);
        self.overtake(region, now, number);
        answer
    }

    /// Carries out a request with what happens to it.
    fn carry_out(&mut self, region: &mut Region, call: Call<'_>, number: u32) -> Answer {
        let plan = region.plan(call.caller, call.operation, call.tree).ok();
        let touched = Touched::by(plan.as_ref());
        self.remember(region, call.now, number, &touched);
        match plan.map(|plan| plan.work) {
            Some(Work::Write(_)) => self.write(region, call, number, &touched),
            Some(Work::TransactWrite(_) | Work::TransactGet(_)) => self.meet(region, call, number, Event::Conflict),
            Some(Work::BatchWrite(writes)) if writes.len() > 1 => self.meet(region, call, number, Event::Unprocessed),
            Some(Work::BatchGet(gets)) => self.read(region, call, number, &touched, gets.len() > 1),
            _ => self.read(region, call, number, &touched, false),
        }
    }

    /// Whether a request that has just arrived comes late.
    fn lateness(&mut self, number: u32) -> Option<Event> {
        let any = Event::After(u32::MAX);
        let planned = self
            .plan
            .get(&number)
            .copied()
            .filter(|event| event.kind() == any.kind());
        let is_drawn = self.shaking.kinds & any.kind() != 0 && self.random.happens(self.shaking.chance);
        let event = planned.or(is_drawn.then_some(any));
        if let Some(asked) = self.asked.last_mut() {
            asked.met = event;
        }
        event
    }

    /// A read, of which any replica may be asked. Of a batch, a part may be left out.
    fn read(&mut self, region: &mut Region, call: Call<'_>, number: u32, touched: &Touched, is_batch: bool) -> Answer {
        let present = call.on(region);
        let Answer::Done(tree) = &present else {
            return present;
        };
        let mut possible = Vec::new();
        if touched.may_be_stale && self.looks_for(Event::OlderThan(0)) {
            possible = self.past.differing(call, touched, tree);
        }
        let is_batch = is_batch && !self.is_enough(number, Event::Unprocessed);
        if is_batch && self.looks_for(Event::Unprocessed) {
            possible.push(Event::Unprocessed);
        }
        let fits = |event| match event {
            Event::OlderThan(_) => touched.may_be_stale,
            _ => is_batch && event == Event::Unprocessed,
        };
        match self.happens(number, possible, fits) {
            Some(Event::OlderThan(request)) => self.past.answer(call, request).unwrap_or(present),
            Some(Event::Unprocessed) => struck(region, call, Blow::Throttled),
            _ => present,
        }
    }

    fn write(&mut self, region: &mut Region, call: Call<'_>, number: u32, touched: &Touched) -> Answer {
        let answer = call.on(region);
        let matters = self.looks_for(Event::SentTwice) && matters_twice(region, call, touched, &answer);
        let possible = matters.then_some(Event::SentTwice).into_iter().collect();
        match self.happens(number, possible, |planned| planned == Event::SentTwice) {
            Some(Event::SentTwice) => call.on(region),
            _ => answer,
        }
    }

    /// A request to which one thing may happen before it is carried out.
    fn meet(&mut self, region: &mut Region, call: Call<'_>, number: u32, event: Event) -> Answer {
        let is_enough = self.is_enough(number, event);
        let possible = (self.looks_for(event) && !is_enough).then_some(event);
        match self.happens(number, possible.into_iter().collect(), |planned| {
            planned == event && !is_enough
        }) {
            Some(Event::Conflict) => struck(region, call, Blow::Refused(Exception::TransactionCanceledException)),
            Some(Event::Unprocessed) => struck(region, call, Blow::Throttled),
            _ => call.on(region),
        }
    }

    /// Whether requests of the same kind have met an event so often that another would be bad luck: an application may give up after some
    /// attempts.
    fn is_enough(&self, number: u32, event: Event) -> bool {
        let Some(own) = self.asked.get(number as usize - 1) else {
            return false;
        };
        let is_same = |known: &&Asked| (known.operation, &known.table) == (own.operation, &own.table);
        let met = self.asked.iter().filter(|known| known.met == Some(event));
        met.filter(is_same).count() >= AGAIN_MAX
    }

    fn looks_for(&self, event: Event) -> bool {
        self.shaking.looks && self.shaking.kinds & event.kind() != 0
    }

    /// Keeps the region as it is before a write, if a read may be older than that.
    fn remember(&mut self, region: &Region, now: Time, number: u32, touched: &Touched) {
        let is_planned = || self.plan.values().any(|event| *event == Event::OlderThan(number));
        if touched.is_write && (self.looks_for(Event::OlderThan(0)) || is_planned()) {
            self.past.keep(region.fork(), now, number, touched.tables.clone());
        }
    }

    /// What happens to a request: what is planned, if that fits, or perhaps one of what is possible. One that comes late has met enough.
    fn happens(&mut self, number: u32, possible: Vec<Event>, fits: impl Fn(Event) -> bool) -> Option<Event> {
        let asked = self.asked.get_mut(number as usize - 1)?;
        if asked.met.is_none() {
            asked.met = self.plan.get(&number).copied().filter(|event| fits(*event));
        }
        if asked.met.is_none() && !possible.is_empty() && self.random.happens(self.shaking.chance) {
            let place = self.random.below(possible.len() as u64);
            asked.met = possible.get(place as usize).copied();
        }
        asked.possible = possible;
        asked.met
    }
}

/// Makes a call that a fault strikes.
fn struck(region: &mut Region, call: Call<'_>, blow: Blow) -> Answer {
    let fault = region.set_fault(Fault {
        among: Among::Arrivals,
        after: 0,
        times: Some(1),
        blow,
        delay: Span::ZERO,
    });
    let answer = call.on(region);
    region.clear_fault(fault);
    answer
}

/// Whether a write that was just carried out makes a difference when it is carried out again: to its answer, or to its item.
fn matters_twice(region: &Region, call: Call<'_>, touched: &Touched, answer: &Answer) -> bool {
    if !matches!(answer, Answer::Done(_)) {
        return false;
    }
    let (mut once, mut twice) = (region.fork(), region.fork());
    differs(&call.on(&mut twice), answer) || touched.row(&mut twice) != touched.row(&mut once)
}
