//! The requests of this region, from the first question to the others until their callers are answered.

use super::letters::Word;
use super::scope::Scope;
use super::{Agreement, RoundNumber};
use crate::cluster::{Measured, Ticket};
use crate::error::Error;
use crate::error::table::ReplicaFault;
use crate::region::global::arrivals::Arrivals;
use crate::region::{Answer, Answered, Caller, Region};
use crate::request::Operation;
use crate::request::plan::{Plan, Work};
use crate::table::TableName;
use crate::time::{Span, Time};
use std::rc::Rc;

/// For so long a request waits for other regions. Before, it may have waited as long for others of its own region.
pub(super) const PATIENCE: Span = Span::from_ms(2000);

/// How far a round is.
#[derive(Debug)]
pub(super) enum Stage {
    /// Another round of this region has one of its rows.
    Waiting,
    /// Other regions are asked.
    Asking {
        /// The regions' common counter at that moment.
        since: u64,
        agreed: Vec<Rc<str>>,
        refused: Vec<Rc<str>>,
    },
    /// It is carried out when what has arrived by then is written.
    Ready { since: u64, arrived: Vec<(TableName, u64)> },
    /// It waits for another round to repair rows that it may show, and starts over no earlier than `not_before`.
    Repairing { repair: RoundNumber, not_before: Time },
    /// It is carried out.
    Running { since: u64 },
    /// It is still carried out, but its callers have been told that it has failed.
    Late,
    /// Another region is to confirm its answers. That also confirms these revisions of its tables.
    Confirming(Vec<(TableName, u64)>),
}

/// Requests of this region that others agree on together. There are several if they have waited for the same rows.
#[derive(Debug)]
pub struct Round {
    requests: Vec<Request>,
    pub(super) scope: Scope,
    pub(super) stage: Stage,
    pub(super) until: Time,
    /// When it began to be carried out.
    pub(super) begun: Option<Time>,
    /// True once it has waited for a repair.
    pub(super) has_repaired: bool,
}

#[derive(Debug)]
struct Request {
    ticket: Ticket,
    caller: Option<Caller>,
    operation: Operation,
    tree: Rc<[u8]>,
    measured: Measured,
    /// The ticket of its execution in this region. It differs from the caller's, who may get a timeout while the execution continues.
    execution: Option<Ticket>,
    answered: Option<Answered>,
}

impl Round {
    /// A round without requests so far.
    pub(super) fn new(scope: Scope, now: Time) -> Self {
        Round {
            requests: Vec::new(),
            scope,
            stage: Stage::Waiting,
            until: now + PATIENCE,
            begun: None,
            has_repaired: false,
        }
    }

    fn is_read(&self) -> bool {
        self.scope.writes.is_empty()
    }

    /// Whether it is given up after some time. A read that has been agreed on is answered whenever it is carried out.
    pub(super) fn has_end(&self) -> bool {
        match self.stage {
            Stage::Late => false,
            Stage::Running { .. } => !self.is_read(),
            _ => true,
        }
    }

    /// Whether it may have written something that no other region has.
    fn is_open(&self) -> bool {
        let is_begun = matches!(self.stage, Stage::Running { .. } | Stage::Late | Stage::Confirming(_));
        is_begun && !self.is_read()
    }
}

impl Agreement {
    pub(super) fn is_running(&self, round: RoundNumber) -> bool {
        let round = self.rounds.get(&round);
        round.is_some_and(|round| matches!(round.stage, Stage::Running { .. } | Stage::Late))
    }

    pub(super) fn is_asking(&self, round: RoundNumber) -> bool {
        let round = self.rounds.get(&round);
        round.is_some_and(|round| matches!(round.stage, Stage::Asking { .. }))
    }

    /// The rounds that wait for a row which another one has.
    fn behind(&self, scope: &Scope) -> Vec<RoundNumber> {
        let rounds = self.rounds.iter();
        let behind = rounds.filter(|(_, other)| matches!(other.stage, Stage::Waiting) && other.scope.meets(scope));
        behind.map(|(number, _)| *number).collect()
    }

    /// Whether a round has to wait for another one of this region: one that has its rows, or has waited for them longer.
    fn has_to_wait(&self, number: RoundNumber, round: &Round, now: Time, own: &Rc<str>) -> bool {
        let holders = round.scope.writes.iter().filter_map(|row| self.locks.holder(row, now));
        let is_held = holders
            .into_iter()
            .any(|lock| lock.region == *own && lock.round != number);
        let is_new = matches!(round.stage, Stage::Waiting);
        is_held || (is_new && self.behind(&round.scope).iter().any(|other| *other < number))
    }

    /// Has the requests that wait for the rows of a round go with it.
    fn gather(&mut self, number: RoundNumber, round: &mut Round) {
        for other in self.behind(&round.scope) {
            let is_within = |other: &Round| other.scope.is_within(&round.scope);
            if other != number && self.rounds.get(&other).is_some_and(is_within) {
                let joined = self.rounds.remove(&other);
                round
                    .requests
                    .extend(joined.into_iter().flat_map(|joined| joined.requests));
            }
        }
    }
}

impl Region {
    /// Begins a request that several regions have to agree on. `None` if this one answers it alone: until all of them have the table, and if this
    /// is a copy, which knows no other regions.
    #[cold]
    #[inline(never)]
    pub(in crate::region) fn begin_strong(
        &mut self,
        now: Time,
        caller: Option<&Caller>,
        (operation, tree): (Operation, &[u8]),
        plan: &Plan,
    ) -> Option<Answer> {
        if matches!(plan.work, Work::TransactWrite(_) | Work::TransactGet(_)) {
            let error = Error::invalid(ReplicaFault::StrongWith { what: "transactions" });
            self.is_write = false;
            self.cluster.count_refused(now, &error);
            return Some(Answer::Failed(error));
        }
        self.cluster.latest_catalog().regions().next()?;
        let scope = Scope::of(&plan.work);
        if scope.tables.is_empty() {
            return None;
        }
        let measured = self.cluster.measure(now, operation, &plan.work);
        let ticket = self.new_ticket(now);
        let number = self.global.clock.tick();
        let request = Request {
            ticket,
            caller: caller.cloned(),
            operation,
            tree: Rc::from(tree),
            measured,
            execution: None,
            answered: None,
        };
        let round = Round {
            requests: vec![request],
            ..Round::new(scope, now)
        };
        self.global.agreement.rounds.insert(number, round);
        self.ask(now, number);
        Some(Answer::Pending(ticket))
    }

    /// Asks the other regions, unless another round of this one is at the same rows.
    pub(super) fn ask(&mut self, now: Time, number: RoundNumber) {
        let since = self.global.clock.tick();
        let own = Rc::clone(&self.origin.region);
        let agreement = &mut self.global.agreement;
        let waits = |round: &Round| agreement.has_to_wait(number, round, now, &own);
        if agreement.rounds.get(&number).is_none_or(waits) {
            return;
        }
        let Some(mut round) = agreement.rounds.remove(&number) else {
            return;
        };
        if matches!(round.stage, Stage::Waiting) {
            round.until = now + PATIENCE;
            agreement.gather(number, &mut round);
        }
        let rows = &round.scope.writes;
        let is_free = |row: &&_| agreement.locks.holder(row, now).is_none();
        let free: Vec<_> = rows.iter().filter(is_free).cloned().collect();
        agreement.locks.lock(free.iter(), &own, number, None);
        let ask = Word::Ask {
            round: number,
            tables: round.scope.table_names(),
            rows: rows.iter().cloned().collect(),
            until: round.until,
        };
        agreement.tell_all(&round.scope.peers(), &ask);
        round.stage = Stage::Asking {
            since,
            agreed: Vec::new(),
            refused: Vec::new(),
        };
        agreement.rounds.insert(number, round);
    }

    /// Takes note that another region has answered, and finds out whether enough of them have agreed.
    pub(super) fn note_agreed(&mut self, now: Time, from: &Rc<str>, number: RoundNumber, is_taken: bool) {
        let own = Rc::clone(&self.origin.region);
        let agreement = &mut self.global.agreement;
        let Some(round) = agreement.rounds.get_mut(&number) else {
            return;
        };
        let Stage::Asking { since, agreed, refused } = &mut round.stage else {
            return;
        };
        let answers = if is_taken { &mut *refused } else { &mut *agreed };
        answers.push(Rc::clone(from));
        let has_agreed = |peers: &Vec<Rc<str>>| peers.iter().any(|peer| agreed.contains(peer));
        let locks = &mut agreement.locks;
        let is_free = |row: &_| locks.holder(row, now).is_none_or(|lock| lock.round == number);
        let Scope { tables, writes, .. } = &round.scope;
        if tables.values().all(has_agreed) && writes.iter().all(is_free) {
            locks.lock(writes.iter(), &own, number, None);
            let (since, tables) = (*since, round.scope.table_names());
            let count = |table: &TableName| self.arrivals(table).map_or(0, |arrivals| arrivals.count());
            let arrived = tables.into_iter().map(|table| (table.clone(), count(&table))).collect();
            if let Some(round) = self.global.agreement.rounds.get_mut(&number) {
                round.stage = Stage::Ready { since, arrived };
            }
        } else if agreed.len() + refused.len() >= round.scope.peers().len() {
            self.end_round(now, number, Some(Error::ReplicatedWriteConflictException));
        }
    }

    /// Takes note that another region has what a round has written.
    pub(super) fn note_confirmed(&mut self, now: Time, number: RoundNumber) {
        let round = self.global.agreement.rounds.get(&number);
        let Some(round) = round else { return };
        let Stage::Confirming(revisions) = &round.stage else {
            return;
        };
        let (revisions, writes, until) = (revisions.clone(), round.scope.writes.clone(), round.until);
        for (table, revision) in revisions {
            if let Some(followed) = self.followed_mut(&table) {
                followed.confirm(revision);
                let rows = writes.iter().filter(|row| row.0 == table);
                rows.for_each(|row| followed.resolve_doubt(row.1.as_bytes(), until));
            }
        }
        self.end_round(now, number, None);
    }

    /// Carries out what others have agreed to, once all is written here that it has to see.
    pub(super) fn run_ready(&mut self, now: Time) {
        let is_ready = |round: &Round| matches!(round.stage, Stage::Ready { .. });
        if !self.global.agreement.rounds.values().any(is_ready) {
            return;
        }
        self.settle_rows(now);
        let rounds = self.global.agreement.rounds.iter();
        let ready: Vec<RoundNumber> = rounds
            .filter(|(_, round)| self.can_run(round))
            .map(|(number, _)| *number)
            .collect();
        for number in ready {
            self.run(now, number);
        }
    }

    /// What has arrived for a table of this region.
    fn arrivals(&self, table: &TableName) -> Option<&Arrivals> {
        Some(self.followed(table)?.arrivals())
    }

    fn can_run(&self, round: &Round) -> bool {
        let Stage::Ready { arrived, .. } = &round.stage else {
            return false;
        };
        let awaits = |(table, by): &(TableName, u64)| {
            let arrivals = self.arrivals(table);
            arrivals.is_some_and(|arrivals| round.scope.awaits(table, arrivals, *by)) || !self.has_stored_epoch(table)
        };
        // Nobody knows what becomes of a write that is late.
        let is_late = |other: &Round| matches!(other.stage, Stage::Late) && round.scope.may_show(&other.scope);
        !arrived.iter().any(awaits) && !self.global.agreement.rounds.values().any(is_late)
    }

    fn run(&mut self, now: Time, number: RoundNumber) {
        let round = self.global.agreement.rounds.get(&number);
        let Some(&Stage::Ready { since, .. }) = round.map(|round| &round.stage) else {
            return;
        };
        if since < self.global.agreement.doubted {
            // The others may lack a write that nobody has confirmed.
            return self.ask(now, number);
        }
        if self.begin_repair(now, number) {
            return;
        }
        let (begun, _) = self.global.clock.stamp(now);
        self.propose_again(now, number);
        let Some(round) = self.global.agreement.rounds.get_mut(&number) else {
            return;
        };
        round.stage = Stage::Running { since };
        round.begun = Some(begun);
        let requests = round.requests.iter();
        let requests = requests.map(|asked| {
            (
                asked.ticket,
                asked.caller.clone(),
                asked.operation,
                Rc::clone(&asked.tree),
            )
        });
        for (at, (ticket, caller, operation, tree)) in requests.collect::<Vec<_>>().into_iter().enumerate() {
            let caller = caller.as_ref();
            let planned = self.plan(caller, operation, &tree);
            let (execution, result) = match self.answer(now, caller, operation, &tree, planned) {
                Answer::Done(tree) => (None, Some(Ok(tree))),
                Answer::Failed(error) => (None, Some(Err(error))),
                Answer::Pending(pending) => (Some(pending), None),
            };
            let round = self.global.agreement.rounds.get_mut(&number);
            if let Some(asked) = round.and_then(|round| round.requests.get_mut(at)) {
                asked.execution = execution;
                asked.answered = result.map(|result| Answered {
                    ticket,
                    result,
                    is_write: self.is_write,
                });
            }
        }
        self.take_results(now);
    }

    /// Takes back the answers that the region's own replicas have given since.
    pub(super) fn take_results(&mut self, now: Time) {
        let agreement = &mut self.global.agreement;
        let is_running = |round: &Round| matches!(round.stage, Stage::Running { .. } | Stage::Late);
        if !agreement.rounds.values().any(is_running) {
            return;
        }
        for answered in std::mem::take(&mut self.completed) {
            let running = agreement.rounds.iter_mut().filter(|(_, round)| is_running(round));
            let mut requests = running.flat_map(|(_, round)| &mut round.requests);
            match requests.find(|asked| asked.execution == Some(answered.ticket)) {
                Some(asked) => {
                    let ticket = asked.ticket;
                    asked.answered = Some(Answered { ticket, ..answered });
                }
                None => self.completed.push_back(answered),
            }
        }
        let is_done = |round: &Round| round.requests.iter().all(|asked| asked.answered.is_some());
        let rounds = agreement.rounds.iter();
        let done = rounds.filter(|(_, round)| is_running(round) && is_done(round));
        for number in done.map(|(number, _)| *number).collect::<Vec<_>>() {
            self.confirm(now, number);
        }
    }

    /// Has another region confirm that it has what a round has written. A read needs that only if it may have shown what no other has.
    fn confirm(&mut self, now: Time, number: RoundNumber) {
        self.follow_global();
        let doubt = self.global.clock.tick();
        let Some(mut round) = self.global.agreement.rounds.remove(&number) else {
            return;
        };
        let unconfirmed = |table: &TableName| Some((table.clone(), self.followed(table)?.unconfirmed()?));
        let revisions: Vec<_> = round.scope.tables.keys().filter_map(unconfirmed).collect();
        // A row that was received may be stored in no other region yet.
        let is_durable = !self.has_storage() || revisions.is_empty();
        let agreement = &mut self.global.agreement;
        let others = agreement.rounds.values();
        let open = others.filter(|other| other.is_open() && round.scope.may_show(&other.scope));
        let open = open.map(|other| other.until).min();
        let mut is_shown = false;
        match round.stage {
            Stage::Late => agreement.doubted = doubt,
            Stage::Running { since } if round.is_read() && since < agreement.doubted => {
                // It may have shown a write that was given up meanwhile.
                round.requests.iter_mut().for_each(|asked| asked.answered = None);
                agreement.rounds.insert(number, round);
                return self.ask(now, number);
            }
            _ => {
                // A read that can have shown only what others have, too, is answered at once.
                is_shown = round.is_read() && open.is_none() && is_durable;
                if round.is_read() {
                    round.until = open.unwrap_or(round.until);
                }
                let confirm = Word::Confirm {
                    round: number,
                    tables: round.scope.table_names(),
                    until: round.until,
                };
                if !is_shown {
                    agreement.tell_all(&round.scope.peers(), &confirm);
                }
                round.stage = Stage::Confirming(revisions);
            }
        }
        let is_over = is_shown || matches!(round.stage, Stage::Late);
        agreement.rounds.insert(number, round);
        if is_over {
            self.end_round(now, number, None);
        }
    }

    /// Gives up the requests that have waited too long.
    pub(super) fn give_up_late(&mut self, now: Time) {
        let rounds = self.global.agreement.rounds.iter();
        let late = rounds.filter(|(_, round)| round.has_end() && round.until <= now);
        for number in late.map(|(number, _)| *number).collect::<Vec<_>>() {
            let doubt = self.global.clock.tick();
            let agreement = &mut self.global.agreement;
            let Some(round) = agreement.rounds.get_mut(&number) else {
                continue;
            };
            let error = match &round.stage {
                Stage::Asking { refused, .. } if !refused.is_empty() => Error::ReplicatedWriteConflictException,
                Stage::Confirming(_) => {
                    agreement.doubted = doubt;
                    Error::InternalServerError
                }
                _ => Error::InternalServerError,
            };
            // Those that wait for its rows would fare no better.
            let behind = match agreement.rounds.get(&number) {
                Some(round) if !matches!(round.stage, Stage::Waiting) => agreement.behind(&round.scope),
                _ => Vec::new(),
            };
            for number in behind {
                self.end_round(now, number, Some(error.clone()));
            }
            self.end_round(now, number, Some(error));
        }
    }

    /// Answers the requests of a round: with an error, or with what another region has confirmed.
    pub(super) fn end_round(&mut self, now: Time, number: RoundNumber, error: Option<Error>) {
        let agreement = &mut self.global.agreement;
        let Some(mut round) = agreement.rounds.remove(&number) else {
            return;
        };
        if matches!(round.stage, Stage::Asking { .. } | Stage::Ready { .. }) {
            // It gives back the rows that others have locked for it.
            let (tables, until) = (Vec::new(), now);
            let confirm = Word::Confirm {
                round: number,
                tables,
                until,
            };
            agreement.tell_all(&round.scope.peers(), &confirm);
        }
        if !matches!(round.stage, Stage::Late) {
            // A failed write that may have taken effect must not be retried as a rejected one is.
            let is_write = round.is_open();
            for asked in &mut round.requests {
                let Some(error) = &error else {
                    self.completed.extend(asked.answered.take());
                    continue;
                };
                self.cluster.count_error(&asked.measured, now, error);
                self.completed.push_back(Answered {
                    ticket: asked.ticket,
                    result: Err(error.clone()),
                    is_write,
                });
            }
        }
        let agreement = &mut self.global.agreement;
        if matches!(round.stage, Stage::Running { .. }) {
            // Its rows stay locked until it is known what has become of them.
            round.stage = Stage::Late;
            agreement.rounds.insert(number, round);
            return;
        }
        agreement.locks.release(number);
        for number in agreement.behind(&round.scope) {
            self.ask(now, number);
        }
    }
}
