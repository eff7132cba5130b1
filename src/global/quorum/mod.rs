//! Multi-Region strong consistency: a request to a STRONG table needs a quorum of two out of three regions.
//!
//! One of the three may be a witness, which keeps the latest writes but no table. Any two quorums intersect, so no acknowledged write is
//! lost. A *round* has three steps:
//!
//! 1. The region that received the request sends `Prepare`. Each peer sends the rows that the sender may lack, then a `Vote`. A write also
//!    locks its items there, so that a concurrent write from another region is rejected. One vote in favour is enough.
//! 2. Once the received rows for its items are applied, the request is executed as on any other table.
//! 3. Its writes are sent to the peers with `Confirm`. When one has stored them and replies `Confirmed`, the caller gets the response. A
//!    read needs this step only if it may have returned a write that no other region has stored.
//!
//! A round times out after two seconds. The peers then release its locks and no longer confirm it, which is safe because the regions share
//! one clock. An unconfirmed write loses to any later one, and its caller gets an error. The originating region keeps its own locks until
//! the execution ends, which can take longer if a partition has lost its leader. A write that is applied that late is rolled back.
//!
//! A write that missed its quorum is *in doubt*: another region may hold a later write that does not know of it. After a restart, all stored
//! versions are in doubt. Before a request returns such a row, the row is rewritten under a new version (read repair), so that a value that
//! was read cannot disappear.
//!
//! Writes from one region to one item do not conflict. They queue behind the round in flight, and then share one round.

mod locks;
mod message;
mod repair;
mod rounds;
mod scope;
mod witness;

pub(super) use message::Envelope;
pub use scope::needs_quorum;
pub(super) use witness::{Witness, WitnessImage};

use super::table::{TrackedTable, Verdict};
use super::{GlobalTables, latest};
use crate::error::Error;
use crate::error::table::ReplicaFault;
use crate::executor::{CallResult, Executor, Request};
use crate::ordered::OrderedMap;
use crate::request::plan::Work;
use crate::table::{Table, TableName};
use crate::time::Time;
use crate::value::key::OrderedBytes;
use locks::Locks;
use message::{Confirmation, Message};
use rounds::Round;
use scope::Scope;
use std::collections::VecDeque;
use std::rc::Rc;

/// A row's table and key.
type RowName = (TableName, OrderedBytes);

/// Identifies a round among those of all regions. An earlier round has a lower number.
type RoundNumber = u64;

/// One region's state in the quorum protocol.
#[derive(Debug, Default)]
pub(super) struct Quorum {
    rounds: OrderedMap<RoundNumber, Round>,
    locks: Locks,
    inbox: OrderedMap<Rc<str>, VecDeque<Envelope>>,
    outbox: OrderedMap<Rc<str>, Vec<Message>>,
    /// Confirmations that wait for the storage.
    confirmations: Vec<Confirmation>,
    pub witness: Witness,
    /// The version counter when a write last came into doubt here.
    last_doubt: u64,
}

impl Quorum {
    /// The verdict on a write that belongs to a local round that has not timed out. It is dated to the start of the execution, so that
    /// later writes of other regions win.
    pub fn proposal(&self, table: &TableName, row: &[u8], now: Time) -> Option<Verdict> {
        if self.rounds.is_empty() {
            return None;
        }
        let lock = self.locks.get(&(table.clone(), OrderedBytes::new(row)))?;
        let round = self.rounds.get(&lock.round)?;
        let (at, until) = (round.started?, round.until);
        (now < until).then_some(Verdict::Proposed { at, until })
    }

    /// Takes the messages for a region, and the rows that the witness forwards to it. `count` is the current version counter.
    pub fn take_envelope(&mut self, to: &str, count: u64) -> Envelope {
        let mut oldest = count;
        Envelope {
            rows: self.witness.drain_outboxes(to, &mut oldest),
            messages: self.outbox.remove(to).unwrap_or_default(),
            count,
            oldest,
        }
    }

    pub fn enqueue(&mut self, from: &Rc<str>, envelope: Envelope) {
        let inbox = self.inbox.get_or_insert_with(Rc::clone(from), VecDeque::new);
        inbox.push_back(envelope);
    }

    /// Announces to a region that this one starts sending its rows of a table.
    pub fn greet(&mut self, region: &Rc<str>, table: &Table, own: &Rc<str>) {
        let others = table.global.iter().flat_map(|global| global.regions());
        let replicas = std::iter::once(Rc::clone(own)).chain(others).collect();
        let table = table.name.clone();
        self.send(region, Message::Hello { table, replicas });
    }

    /// The lowest count among the versions in the inbox, and those that the witness has yet to forward.
    pub fn backlog(&self, is_open: impl Fn(&str) -> bool) -> Option<u64> {
        let received = self.inbox.values().flatten().map(|envelope| envelope.oldest);
        received.chain(self.witness.backlog(is_open)).min()
    }

    fn send(&mut self, region: &Rc<str>, message: Message) {
        self.outbox
            .get_or_insert_with(Rc::clone(region), Vec::new)
            .push(message);
    }

    fn broadcast(&mut self, scope: &Scope, message: &Message) {
        for region in scope.peers() {
            self.send(&region, message.clone());
        }
    }

    /// The numbers of the rounds that match a predicate, oldest first.
    fn select(&self, matches: impl Fn(&Round) -> bool) -> Vec<RoundNumber> {
        let rounds = self.rounds.iter().filter(|(_, round)| matches(round));
        rounds.map(|(number, _)| *number).collect()
    }
}

/// A region running the protocol at one moment.
struct Participant<'r> {
    global: &'r mut GlobalTables,
    executor: &'r mut Executor,
    now: Time,
}

impl Participant<'_> {
    fn tracked(&self, table: &TableName) -> Option<&TrackedTable> {
        self.global.tracked(self.executor, table)
    }

    fn tracked_mut(&mut self, table: &TableName) -> Option<&mut TrackedTable> {
        self.global.tracked_mut(self.executor, table)
    }

    fn has_stored_epoch(&self, table: &TableName) -> bool {
        self.global.has_stored_epoch(self.executor, table)
    }
}

/// This region's replica of a STRONG table; `None` in a witness.
fn strong_replica<'e>(executor: &'e Executor, table: &TableName) -> Option<&'e Rc<Table>> {
    latest(executor, table).filter(|table| table.is_strong())
}

impl GlobalTables {
    /// Starts a round for work that [`needs_quorum`]. `None` if this region responds alone: until all replicas are active, and in a fork,
    /// which has no peers.
    #[cold]
    #[inline(never)]
    pub fn begin_round(
        &mut self,
        executor: &mut Executor,
        now: Time,
        request: Request<'_>,
        work: &Work,
    ) -> Option<CallResult> {
        if matches!(work, Work::TransactWrite(_) | Work::TransactGet(_)) {
            let error = Error::invalid(ReplicaFault::StrongWith { what: "transactions" });
            return Some(executor.execute(now, request, Err(error)));
        }
        executor.cluster.latest_catalog().regions().next()?;
        let scope = Scope::of(work);
        let global = self;
        (!scope.tables.is_empty()).then(|| Participant { global, executor, now }.begin(request, work, scope))
    }

    /// Expires timed-out rounds, processes the inbox, and runs ready rounds. `execute` is the request path below the quorum.
    #[inline]
    pub fn step_quorum(&mut self, executor: &mut Executor, now: Time, execute: impl Execute) {
        if !self.restores.is_empty() {
            self.expire_restores(executor, now);
        }
        let quorum = &self.quorum;
        if !(quorum.rounds.is_empty() && quorum.inbox.is_empty() && quorum.confirmations.is_empty()) {
            self.participate(executor, now, execute);
        }
    }

    #[inline(never)]
    fn participate(&mut self, executor: &mut Executor, now: Time, execute: impl Execute) {
        let global = self;
        let mut participant = Participant { global, executor, now };
        participant.collect_results();
        participant.expire_rounds();
        participant.global.quorum.locks.expire(now);
        participant.process_inbox();
        participant.send_confirmations();
        participant.run_ready(execute);
        participant.resume_repaired();
    }

    /// Whether there is no round, lock or pending restore, and so no deadline.
    #[inline]
    pub fn is_quiescent(&self) -> bool {
        self.quorum.rounds.is_empty() && self.quorum.locks.is_empty() && self.restores.is_empty()
    }

    /// When [`GlobalTables::step_quorum`] has work to do even if no message arrives.
    pub fn next_deadline(&self) -> Option<Time> {
        let quorum = &self.quorum;
        let rounds = quorum.rounds.values().filter(|round| round.can_time_out());
        let ends = rounds.map(|round| round.resumes_at(quorum).unwrap_or(round.until).min(round.until));
        let locks = quorum.locks.next_expiry().filter(|_| !quorum.inbox.is_empty());
        ends.chain(locks)
            .chain(self.restores.iter().map(|restore| restore.deadline))
            .min()
    }

    /// Whether a request with a timeout waits for this region's storage. A virtual clock should then wait too.
    pub fn is_storage_awaited(&self, executor: &Executor) -> bool {
        let mut tables = executor.cluster.latest_catalog().after(None);
        self.quorum.confirmations.iter().any(Confirmation::is_storing)
            || !self.quorum.witness.has_stored_epochs(&self.durability)
            || tables.any(|table| table.is_strong() && !self.has_stored_epoch(executor, &table.name))
    }

    /// Whether a table's epoch is stored. Until then this region joins no quorum, because a later opening could reuse the epoch.
    fn has_stored_epoch(&self, executor: &Executor, table: &TableName) -> bool {
        let stored = self.stored_catalog(executor).get(table.as_str());
        match strong_replica(executor, table) {
            Some(own) => stored.is_some_and(|stored| stored.sync().epoch == own.sync().epoch),
            None => self.quorum.witness.has_stored_epochs(&self.durability),
        }
    }
}

/// Plans and executes a request that has its quorum.
pub trait Execute: FnMut(&mut GlobalTables, &mut Executor, Request<'_>) -> CallResult {}

impl<F: FnMut(&mut GlobalTables, &mut Executor, Request<'_>) -> CallResult> Execute for F {}
