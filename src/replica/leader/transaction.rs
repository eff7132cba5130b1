//! The leader's part in transactions: decides what a transaction's writes come to, and locks their rows until it ends.
//!
//! A prepared transaction is in the log, so all replicas know it. Until it ends, nobody else writes its rows. So what was decided
//! when it was prepared still holds at the end, however late that is. Nobody waits for a locked row: a write that meets one
//! fails. So transactions cannot wait for each other in a circle.
//!
//! Transactions have logical timestamps, and a partition takes them in that order. It refuses one that is not above all that it
//! has prepared. The one coordinator sends preparations in the order of their timestamps over a link that keeps the order. So
//! only one kind is ever refused: a preparation that was still on its way when its transaction was given up.

use super::Leader;
use super::answer::{Waiting, collection};
use super::write::Outcome;
use crate::error::{CancellationReason, Error};
use crate::replica::core::Core;
use crate::replica::log::{Change, Hold, Prepared};
use crate::replica::state::State;
use crate::replica::transaction::Collections;
use crate::replica::{
    ActorId, Decision, Entries, Foreseen, LOG_ENTRIES_MAX, Outbox, Part, Prepare, Reply, RowChange, TransactionId,
};
use crate::request::plan::{Get, Write, Written};
use crate::sort;
use std::rc::Rc;

/// What transactions hold, as far as appended.
#[derive(Clone, Debug, Default)]
pub(super) struct Held {
    transactions: Vec<Rc<Prepared>>,
    /// The newest transaction that was prepared.
    newest: TransactionId,
}

impl Held {
    /// What transactions hold, as far as applied.
    pub fn of(state: &State) -> Self {
        Held {
            transactions: state.prepared.clone(),
            newest: state.newest_transaction,
        }
    }
    /// A transaction is prepared.
    pub fn add(&mut self, prepared: Rc<Prepared>) {
        self.newest = self.newest.max(prepared.transaction);
        self.transactions.push(prepared);
    }
    /// True if a transaction holds the row.
    #[inline]
    pub fn holds(&self, key: &[u8]) -> bool {
        self.transactions.iter().any(|held| held.hold(key).is_some())
    }
    /// True if a transaction is prepared.
    fn has(&self, transaction: TransactionId) -> bool {
        self.transactions.iter().any(|held| held.transaction == transaction)
    }
    /// A transaction ends.
    pub fn take(&mut self, transaction: TransactionId) -> Option<Rc<Prepared>> {
        let at = self
            .transactions
            .iter()
            .position(|held| held.transaction == transaction)?;
        Some(self.transactions.remove(at))
    }
}

impl Leader {
    /// The rows as a transaction of reads finds them.
    #[inline(never)]
    pub(super) fn on_look(
        core: &Core,
        from: ActorId,
        transaction: TransactionId,
        gets: &[(Part, Get)],
        out: &mut impl Outbox,
    ) {
        let look = |(part, get): &(Part, Get)| match core.state.look(get.key.bytes.as_bytes()) {
            Ok(seen) => Ok((*part, seen)),
            Err(_) => Err(Box::new(Error::unreadable(&get.table.name))),
        };
        let seen = gets.iter().map(look).collect();
        out.reply(from, Reply::Looked { transaction, seen });
    }

    #[inline(never)]
    pub(super) fn on_prepare(&mut self, core: &mut Core, from: ActorId, prepare: &Prepare, out: &mut impl Outbox) {
        let transaction = prepare.transaction;
        // An earlier leader has prepared it, and its answer was lost. The rows cannot have changed since, so the outcome is the same.
        let is_again = self.held.has(transaction);
        let mut outcomes = Vec::<(Part, Foreseen)>::with_capacity(prepare.actions.len());
        let mut changes = Vec::with_capacity(prepare.actions.len());
        let mut held = Vec::with_capacity(prepare.actions.len());
        let mut collections = Collections::new();
        for (part, write) in &prepare.actions {
            let part = *part;
            let ranges = collection(part, write);
            let key = write.key.bytes.clone();
            match self
                .foresee(core, transaction, write, is_again, out.collection_bytes_max())
                .map_err(CancellationReason::of)
            {
                Ok((change, written)) => {
                    let writes = change.is_some();
                    changes.extend(change);
                    collections.extend(ranges);
                    held.push(Hold { key, writes });
                    outcomes.push((part, Ok(written)));
                }
                Err(Ok(reason)) => outcomes.push((part, Err(reason))),
                Err(Err(error)) => {
                    self.answer(
                        core,
                        from,
                        Reply::unprepared(transaction, core.partition, error),
                        Vec::new(),
                        out,
                    );
                    return;
                }
            }
        }
        let is_prepared = outcomes.iter().all(|(_, outcome)| outcome.is_ok());
        let answer = Reply::Prepared {
            transaction,
            partition: core.partition,
            outcome: Box::new(Ok(outcomes)),
        };
        if !is_prepared || is_again {
            return self.answer(core, from, answer, Vec::new(), out);
        }
        sort::by(&mut held, |a, b| a.key.cmp(&b.key));
        let prepared = Rc::new(Prepared {
            transaction,
            record: prepare.record.clone(),
            held,
            changes,
            collections,
        });
        self.held.add(Rc::clone(&prepared));
        self.append_answered(core, from, Change::Prepare(prepared), answer, Vec::new(), out);
    }

    /// What a write of a transaction will come to.
    fn foresee(
        &self,
        core: &Core,
        transaction: TransactionId,
        write: &Write,
        is_again: bool,
        collection_bytes_max: u64,
    ) -> Result<(Option<RowChange>, Written), Error> {
        if core.log.len() >= LOG_ENTRIES_MAX && !is_again {
            return Err(Error::ThrottlingException { reasons: Vec::new() });
        }
        if !is_again && (transaction <= self.held.newest || self.held.holds(write.key.bytes.as_bytes())) {
            return Err(Error::TransactionConflictException);
        }
        Ok(match self.decide(core, write, collection_bytes_max)? {
            Outcome::Change(change, written) => (Some(change), *written),
            Outcome::Nothing(written) => (None, *written),
        })
    }

    #[inline(never)]
    pub(super) fn on_decide(
        &mut self,
        core: &mut Core,
        from: ActorId,
        transaction: TransactionId,
        decision: Decision,
        out: &mut impl Outbox,
    ) {
        // What is still to come of the transaction, if anything is, comes too late.
        self.held.newest = self.held.newest.max(transaction);
        let collections = Box::default();
        let answer = Reply::Decided {
            transaction,
            partition: core.partition,
            collections,
        };
        let Some(held) = self.held.take(transaction) else {
            // It was refused here, or has ended before.
            return self.answer(core, from, answer, Vec::new(), out);
        };
        let (change, collections) = match decision {
            Decision::Commit => {
                let collections = held.collections.clone();
                (Change::Commit(held), collections)
            }
            Decision::Cancel => (Change::Cancel(transaction), Vec::new()),
        };
        self.append_answered(core, from, change, answer, collections, out);
    }

    /// Appends and replicates a change that is answered when it is committed.
    fn append_answered(
        &mut self,
        core: &mut Core,
        to: ActorId,
        change: Change,
        answer: Reply,
        collections: Collections,
        out: &mut impl Outbox,
    ) {
        let entry = self.append(core, None, change);
        self.waiting.push_back(Waiting {
            sequence: entry.sequence,
            to,
            answer,
            is_read: false,
            collections,
        });
        self.replicate(core, Entries::One(entry), out);
    }
}
