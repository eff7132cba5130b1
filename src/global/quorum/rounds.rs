//! Drives the rounds of local requests, from `Prepare` to the response.

use super::message::Message;
use super::scope::Scope;
use super::{Execute, Participant, Quorum, RoundNumber};
use crate::cluster::Ticket;
use crate::error::Error;
use crate::executor::{CallResult, Completed, Freshness, OwnedRequest, Request, RequestMeter};
use crate::global::region_name;
use crate::request::plan::Work;
use crate::table::TableName;
use crate::time::{Span, Time};
use std::rc::Rc;

/// How long a round waits for other regions. It may first have queued as long behind local rounds.
pub(super) const TIMEOUT: Span = Span::from_ms(2000);

/// The state of a round. `since` is the version counter when `Prepare` was sent.
#[derive(Debug)]
pub(super) enum Stage {
    /// Another local round holds one of its rows.
    Queued,
    /// Waits for votes.
    Preparing {
        since: u64,
        granted: Vec<Rc<str>>,
        denied: Vec<Rc<str>>,
    },
    /// Has a quorum, and waits until each table's arrivals up to a number are applied.
    Ready { since: u64, arrived: Vec<(TableName, u64)> },
    /// Waits for another round to repair rows that it may read, and restarts no earlier than `not_before`.
    Repairing { repair: RoundNumber, not_before: Time },
    /// Its requests are executing.
    Running { since: u64 },
    /// Still executing, but its callers have received a timeout.
    Late,
    /// Waits for `Confirmed`, which also confirms these revisions of its tables.
    Confirming(Vec<(TableName, u64)>),
}

/// Local requests that share one quorum. There are several if they queued for the same rows.
#[derive(Debug)]
pub struct Round {
    requests: Vec<RoundRequest>,
    pub(super) scope: Scope,
    pub(super) stage: Stage,
    pub(super) until: Time,
    /// When its execution started.
    pub(super) started: Option<Time>,
    /// Whether it has waited for a repair.
    pub(super) has_repaired: bool,
}

#[derive(Debug)]
struct RoundRequest {
    ticket: Ticket,
    request: OwnedRequest,
    meter: RequestMeter,
    /// The ticket of its local execution. It differs from the caller's, who may get a timeout while the execution continues.
    execution: Option<Ticket>,
    response: Option<Completed>,
}

impl Round {
    /// A round without requests.
    pub(super) fn new(scope: Scope, now: Time) -> Self {
        Round {
            requests: Vec::new(),
            scope,
            stage: Stage::Queued,
            until: now + TIMEOUT,
            started: None,
            has_repaired: false,
        }
    }

    fn is_read(&self) -> bool {
        self.scope.writes.is_empty()
    }

    fn is_queued(&self) -> bool {
        matches!(self.stage, Stage::Queued)
    }

    fn is_running(&self) -> bool {
        matches!(self.stage, Stage::Running { .. } | Stage::Late)
    }

    /// A read that has its quorum responds however long its execution takes.
    pub(super) fn can_time_out(&self) -> bool {
        match self.stage {
            Stage::Late => false,
            Stage::Running { .. } => !self.is_read(),
            _ => true,
        }
    }

    /// Whether it may have written something that no other region has.
    fn has_unconfirmed_writes(&self) -> bool {
        (self.is_running() || matches!(self.stage, Stage::Confirming(_))) && !self.is_read()
    }
}

impl Quorum {
    pub(super) fn is_running(&self, round: RoundNumber) -> bool {
        self.rounds.get(&round).is_some_and(Round::is_running)
    }

    pub(super) fn is_preparing(&self, round: RoundNumber) -> bool {
        let round = self.rounds.get(&round);
        round.is_some_and(|round| matches!(round.stage, Stage::Preparing { .. }))
    }

    /// The queued rounds that write a row of `scope`.
    fn queued_for(&self, scope: &Scope) -> Vec<RoundNumber> {
        self.select(|other| other.is_queued() && other.scope.conflicts_with(scope))
    }

    /// Whether another local round holds a round's rows, or has queued for them longer.
    fn must_queue(&self, number: RoundNumber, round: &Round, now: Time, own: &Rc<str>) -> bool {
        let mut holders = round.scope.writes.iter().filter_map(|row| self.locks.holder(row, now));
        holders.any(|lock| lock.region == *own && lock.round != number)
            || (round.is_queued() && self.queued_for(&round.scope).iter().any(|other| *other < number))
    }

    /// Merges the queued rounds that write only rows of `round` into it.
    fn merge_queued(&mut self, round: &mut Round) {
        for other in self.queued_for(&round.scope) {
            if self
                .rounds
                .get(&other)
                .is_some_and(|other| other.scope.is_within(&round.scope))
                && let Some(other) = self.rounds.remove(&other)
            {
                round.requests.extend(other.requests);
            }
        }
    }
}

impl Participant<'_> {
    /// Starts a round for one request.
    pub(super) fn begin(&mut self, request: Request<'_>, work: &Work, scope: Scope) -> CallResult {
        let meter = RequestMeter::start(&self.executor.cluster, self.now, request.operation, work);
        let ticket = self.executor.new_ticket(self.now);
        self.global.process_reports(self.executor);
        let number = self.global.clock.tick();
        let mut round = Round::new(scope, self.now);
        round.requests.push(RoundRequest {
            ticket,
            request: OwnedRequest::new(request),
            meter,
            execution: None,
            response: None,
        });
        let is_write = !round.is_read();
        self.global.quorum.rounds.insert(number, round);
        self.prepare(number);
        CallResult::pending(ticket, is_write)
    }

    /// Sends a round's `Prepare`, unless it must queue.
    pub(super) fn prepare(&mut self, number: RoundNumber) {
        let since = self.global.clock.tick();
        let (own, now, quorum) = (region_name(self.executor), self.now, &mut self.global.quorum);
        if (quorum.rounds.get(&number)).is_none_or(|round| quorum.must_queue(number, round, now, own)) {
            return;
        }
        let Some(mut round) = quorum.rounds.remove(&number) else {
            return;
        };
        if round.is_queued() {
            round.until = now + TIMEOUT;
            quorum.merge_queued(&mut round);
        }
        let rows = &round.scope.writes;
        let free: Vec<_> = rows
            .iter()
            .filter(|row| quorum.locks.holder(row, now).is_none())
            .collect();
        quorum.locks.lock(free.into_iter(), own, number, None);
        let prepare = Message::Prepare {
            round: number,
            tables: round.scope.table_names(),
            rows: rows.iter().cloned().collect(),
            until: round.until,
        };
        quorum.broadcast(&round.scope, &prepare);
        round.stage = Stage::Preparing {
            since,
            granted: Vec::new(),
            denied: Vec::new(),
        };
        quorum.rounds.insert(number, round);
    }

    /// Counts a vote. The round is ready once each of its tables has a quorum, and fails if all peers have voted without one.
    pub(super) fn count_vote(&mut self, from: &Rc<str>, number: RoundNumber, is_granted: bool) {
        let Quorum { rounds, locks, .. } = &mut self.global.quorum;
        let Some(round) = rounds.get_mut(&number) else { return };
        let Stage::Preparing { since, granted, denied } = &mut round.stage else {
            return;
        };
        let votes = if is_granted { &mut *granted } else { &mut *denied };
        votes.push(Rc::clone(from));
        let has_quorum = |peers: &Vec<Rc<str>>| peers.iter().any(|peer| granted.contains(peer));
        let is_free = |row: &_| locks.holder(row, self.now).is_none_or(|lock| lock.round == number);
        let Scope { tables, writes, .. } = &round.scope;
        if tables.values().all(has_quorum) && writes.iter().all(is_free) {
            locks.lock(writes.iter(), region_name(self.executor), number, None);
            let (since, tables) = (*since, round.scope.table_names());
            let count = |table: &TableName| self.tracked(table).map_or(0, |table| table.arrivals().count());
            let arrived = tables.iter().map(|table| (table.clone(), count(table))).collect();
            if let Some(round) = self.global.quorum.rounds.get_mut(&number) {
                round.stage = Stage::Ready { since, arrived };
            }
        } else if granted.len() + denied.len() >= round.scope.peers().len() {
            self.end_round(number, Some(Error::ReplicatedWriteConflictException));
        }
    }

    /// Runs the rounds that have a quorum, once the rows that they must see are applied.
    pub(super) fn run_ready(&mut self, mut execute: impl Execute) {
        let is_ready = |round: &Round| matches!(round.stage, Stage::Ready { .. });
        if !self.global.quorum.rounds.values().any(is_ready) {
            return;
        }
        self.global.apply_arrivals(self.executor, self.now);
        for number in self.global.quorum.select(|round| self.can_run(round)) {
            self.run(number, &mut execute);
        }
    }

    fn can_run(&self, round: &Round) -> bool {
        let Stage::Ready { arrived, .. } = &round.stage else {
            return false;
        };
        let is_blocked = |(table, by): &(TableName, u64)| {
            let tracked = self.tracked(table);
            tracked.is_some_and(|tracked| round.scope.awaits(table, tracked.arrivals(), *by))
                || !self.has_stored_epoch(table)
        };
        // The outcome of a late write is unknown.
        let is_late = |other: &Round| matches!(other.stage, Stage::Late) && round.scope.may_see(&other.scope);
        !arrived.iter().any(is_blocked) && !self.global.quorum.rounds.values().any(is_late)
    }

    fn run(&mut self, number: RoundNumber, execute: &mut impl Execute) {
        let round = self.global.quorum.rounds.get(&number);
        let Some(&Stage::Ready { since, .. }) = round.map(|round| &round.stage) else {
            return;
        };
        if since < self.global.quorum.last_doubt {
            // The peers may lack a write that came into doubt after they voted.
            return self.prepare(number);
        }
        if self.begin_repair(number) {
            return;
        }
        let (started, _) = self.global.clock.stamp(self.now);
        self.repropose(number);
        let Some(round) = self.global.quorum.rounds.get_mut(&number) else {
            return;
        };
        round.stage = Stage::Running { since };
        round.started = Some(started);
        // The round itself stays in place, because it decides the versions of the writes.
        let mut requests = std::mem::take(&mut round.requests);
        for entry in &mut requests {
            let call = execute(self.global, self.executor, entry.request.as_request());
            let (ticket, is_write) = (entry.ticket, call.is_write);
            self.executor.pending.receipts.defer(ticket);
            (entry.execution, entry.response) = match call.response.finished() {
                Ok(result) => (
                    None,
                    Some(Completed {
                        ticket,
                        result,
                        is_write,
                        freshness: Freshness::default(),
                    }),
                ),
                Err(execution) => (Some(execution), None),
            };
        }
        if let Some(round) = self.global.quorum.rounds.get_mut(&number) {
            round.requests = requests;
        }
        self.collect_results();
    }

    /// Takes the responses of running rounds out of the executor's queue, and requests confirmation for the rounds that are done.
    pub(super) fn collect_results(&mut self) {
        let (quorum, completed) = (&mut self.global.quorum, &mut self.executor.pending.completed);
        if !quorum.rounds.values().any(Round::is_running) {
            return;
        }
        for response in std::mem::take(completed) {
            let running = quorum.rounds.iter_mut().filter(|(_, round)| round.is_running());
            let mut requests = running.flat_map(|(_, round)| &mut round.requests);
            match requests.find(|entry| entry.execution == Some(response.ticket)) {
                Some(entry) => {
                    let ticket = entry.ticket;
                    self.executor.pending.receipts.redirect(response.ticket, ticket);
                    entry.response = Some(Completed { ticket, ..response });
                }
                None => completed.push_back(response),
            }
        }
        let is_done = |round: &Round| round.requests.iter().all(|entry| entry.response.is_some());
        for number in quorum.select(|round| round.is_running() && is_done(round)) {
            self.request_confirmation(number);
        }
    }

    /// Sends a round's `Confirm`. A read needs none if another region has everything that it may have returned.
    fn request_confirmation(&mut self, number: RoundNumber) {
        self.global.track_changes(self.executor);
        let count = self.global.clock.tick();
        let Some(mut round) = self.global.quorum.rounds.remove(&number) else {
            return;
        };
        let unconfirmed = |table: &TableName| Some((table.clone(), self.tracked(table)?.unconfirmed()?));
        let revisions: Vec<_> = round.scope.tables.keys().filter_map(unconfirmed).collect();
        // A received row may not be stored in any other region yet.
        let is_durable = !self.executor.has_journal() || revisions.is_empty();
        let quorum = &mut self.global.quorum;
        let others = quorum.rounds.values();
        let visible = others.filter(|other| other.has_unconfirmed_writes() && round.scope.may_see(&other.scope));
        let visible_until = visible.map(|other| other.until).min();
        let is_over = match round.stage {
            Stage::Late => {
                quorum.last_doubt = count;
                true
            }
            Stage::Running { since } if round.is_read() && since < quorum.last_doubt => {
                // It may have read a write that has timed out since.
                round.requests.iter_mut().for_each(|entry| entry.response = None);
                quorum.rounds.insert(number, round);
                return self.prepare(number);
            }
            _ => {
                let is_safe_read = round.is_read() && visible_until.is_none() && is_durable;
                if round.is_read() {
                    round.until = visible_until.unwrap_or(round.until);
                }
                if !is_safe_read {
                    let confirm = Message::Confirm {
                        round: number,
                        tables: round.scope.table_names(),
                        until: round.until,
                    };
                    quorum.broadcast(&round.scope, &confirm);
                }
                round.stage = Stage::Confirming(revisions);
                is_safe_read
            }
        };
        quorum.rounds.insert(number, round);
        if is_over {
            self.end_round(number, None);
        }
    }

    /// Ends a round whose writes another region has confirmed.
    pub(super) fn commit(&mut self, number: RoundNumber) {
        let Some(round) = self.global.quorum.rounds.get(&number) else {
            return;
        };
        let Stage::Confirming(revisions) = &round.stage else {
            return;
        };
        let (revisions, writes, until) = (revisions.clone(), round.scope.writes.clone(), round.until);
        for (table, revision) in revisions {
            if let Some(tracked) = self.tracked_mut(&table) {
                tracked.confirm(revision);
                let rows = writes.iter().filter(|row| row.0 == table);
                rows.for_each(|row| tracked.resolve_doubt(row.1.as_bytes(), until));
            }
        }
        self.end_round(number, None);
    }

    /// Fails the rounds that have timed out.
    pub(super) fn expire_rounds(&mut self) {
        let now = self.now;
        for number in self
            .global
            .quorum
            .select(|round| round.can_time_out() && round.until <= now)
        {
            let count = self.global.clock.tick();
            let quorum = &mut self.global.quorum;
            let Some(round) = quorum.rounds.get(&number) else {
                continue;
            };
            let error = match &round.stage {
                Stage::Preparing { denied, .. } if !denied.is_empty() => Error::ReplicatedWriteConflictException,
                Stage::Confirming(_) => {
                    quorum.last_doubt = count;
                    Error::InternalServerError
                }
                _ => Error::InternalServerError,
            };
            // The rounds that queue behind it would fail the same way.
            if !round.is_queued() {
                for other in quorum.queued_for(&round.scope) {
                    self.end_round(other, Some(error.clone()));
                }
            }
            self.end_round(number, Some(error));
        }
    }

    /// Responds to a round's requests: with an error, or with their confirmed results.
    pub(super) fn end_round(&mut self, number: RoundNumber, error: Option<Error>) {
        let quorum = &mut self.global.quorum;
        let Some(mut round) = quorum.rounds.remove(&number) else {
            return;
        };
        if matches!(round.stage, Stage::Preparing { .. } | Stage::Ready { .. }) {
            // An expired `Confirm` only releases the locks at the peers.
            let release = Message::Confirm {
                round: number,
                tables: Vec::new(),
                until: self.now,
            };
            quorum.broadcast(&round.scope, &release);
        }
        if !matches!(round.stage, Stage::Late) {
            // A failed write that may have taken effect must not be retried as a rejected one is.
            let is_write = round.has_unconfirmed_writes();
            for entry in &mut round.requests {
                let Some(error) = &error else {
                    self.executor.pending.completed.extend(entry.response.take());
                    continue;
                };
                entry.meter.fail(&mut self.executor.cluster.counters(), self.now, error);
                self.executor.pending.completed.push_back(Completed {
                    ticket: entry.ticket,
                    result: Err(error.clone()),
                    is_write,
                    freshness: Freshness::default(),
                });
            }
        }
        if matches!(round.stage, Stage::Running { .. }) {
            // Its rows stay locked until the outcome is known.
            round.stage = Stage::Late;
            quorum.rounds.insert(number, round);
            return;
        }
        quorum.locks.release(number);
        for number in quorum.queued_for(&round.scope) {
            self.prepare(number);
        }
    }
}
