//! Transactions of writes: from their first row in the ledger to their last, and what the partitions are asked in between.

use super::ledger::{Progress, Record};
use super::live::{Live, Participant, Phase};
use super::{Access, BEGIN, Coordinator, DECIDE, END, MARK, answer, log, owner, tokens};
use crate::cluster::message::not_found;
use crate::cluster::message::{ActorId, PartitionId, RequestId, TransactionId, TransactionMessage};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::Layout;
use crate::error::{CancellationReason, Error, Invalid};
use crate::replica::{Decision, Foreseen, Part, Prepare};
use crate::request::plan::{Outcome, TransactWrite, Write, Written};
use crate::request::token::ContentDigest;
use crate::runs::Unread;
use crate::store::token::Tokens;
use crate::value::Item;
use std::rc::Rc;

/// The response to a transaction whose token is known.
fn replay(has_same_content: bool, images: Vec<usize>) -> Result<Outcome, Error> {
    match has_same_content {
        true => Ok(Outcome::Replayed(images)),
        false => Err(Error::IdempotentParameterMismatchException),
    }
}

impl Coordinator {
    pub(super) fn begin(
        &mut self,
        request: RequestId,
        transaction: Box<TransactWrite>,
        layout: Rc<Layout>,
        out: &mut Runtime,
    ) {
        let found = (transaction.token.as_ref()).map_or(Ok(None), |token| out.tokens.find(&token.name(), out.now()));
        let paged = match found {
            Ok(paged) => paged,
            Err(Unread::Failed) => return answer(out, request, Err(Error::unreadable(&Tokens::TABLE))),
            Err(Unread::Miss) => {
                let message = TransactionMessage::Write {
                    request,
                    transaction,
                    layout,
                };
                return out.stall(ActorId::Router, ActorId::Coordinator, message.into());
            }
        };
        let Access::Open(ledger) = &self.access else {
            unreachable!("transactions begin when the ledger is open");
        };
        let ledger = Rc::clone(ledger);
        self.sweep_if_due(&ledger, out);
        let id = self.next_id();
        let TransactWrite { actions, token } = *transaction;
        let content = token.as_ref().map(|token| token.content);
        let Some(name) = ledger.name(id, token.as_ref()) else {
            return answer(out, request, Err(Error::InternalServerError));
        };
        if let Some(live) = self.live.iter().find(|live| live.name == name) {
            let error = if live.content == content {
                Error::TransactionInProgressException
            } else {
                Error::IdempotentParameterMismatchException
            };
            return answer(out, request, Err(error));
        }
        let Some((participants, outcomes)) = self.share(actions, &layout) else {
            return answer(out, request, Err(not_found()));
        };
        if let Some(known) = paged {
            return answer(
                out,
                request,
                replay(content == Some(ContentDigest(known.content)), known.images),
            );
        }
        let mut live = Live {
            id,
            request: Some(request),
            name,
            content,
            participants,
            phase: Phase::Beginning,
            outcomes,
            images: Vec::new(),
            error: None,
        };
        for halves in &self.halves {
            live.split(halves);
        }
        // With earlier ones that are asked for again, in their order: partitions refuse what is older than the last.
        if !self.is_ticking || self.live.iter().all(|other| other.phase != Phase::Beginning) {
            log(out, ledger.route, id, BEGIN, ledger.begin(&live));
        }
        self.live.push(live);
    }

    /// The ledger has taken in what was written to it, or has refused it.
    pub(super) fn on_recorded(
        &mut self,
        id: TransactionId,
        part: Part,
        result: Result<Written, Error>,
        out: &mut Runtime,
    ) {
        if part == MARK && id == self.incarnation() {
            return self.on_marked(out);
        }
        if part == END {
            self.ending.retain(|(known, _)| *known != id);
            return;
        }
        let Some(at) = self.find(id) else { return };
        let Some(live) = self.live.get_mut(at) else { return };
        match (live.phase, part, result) {
            (Phase::Beginning, BEGIN, Ok(_)) => self.prepare(id, out),
            (Phase::Beginning, BEGIN, Err(Error::ConditionalCheckFailedException { item: Some(row) })) => {
                self.on_known(at, &row, out);
            }
            (Phase::Beginning, BEGIN, Err(error)) => {
                live.error = Some(error);
                self.finish(at, out);
            }
            (Phase::Deciding, DECIDE, Ok(_)) => self.end(id, Decision::Commit, out),
            // Refused before it was written: nothing is decided.
            (Phase::Deciding, DECIDE, Err(error @ Error::ThrottlingException { .. })) => {
                live.error = Some(error);
                self.end(id, Decision::Cancel, out);
            }
            // Whether it is decided is the ledger's to know, and the next incarnation's to ask.
            (Phase::Deciding, DECIDE, Err(error)) => {
                if let Some(request) = live.request.take() {
                    answer(out, request, Err(error));
                }
            }
            // What an earlier incarnation has written, or what was answered before.
            (
                Phase::Beginning | Phase::Preparing | Phase::Deciding | Phase::Committing | Phase::Cancelling,
                _,
                Ok(_) | Err(_),
            ) => {}
        }
    }

    /// A transaction's token stands for another one, or did.
    fn on_known(&mut self, at: usize, row: &Item, out: &mut Runtime) {
        let Access::Open(ledger) = &self.access else { return };
        let ledger = Rc::clone(ledger);
        match Record::read(row) {
            // It was written before: the answer was lost with the leader.
            Some(known) if self.live.get(at).is_some_and(|live| live.id == known.transaction) => {
                self.prepare(known.transaction, out);
            }
            Some(known) if !known.is_expired(out.now()) => {
                let live = self.live.remove(at);
                if let Some(request) = live.request {
                    answer(out, request, replay(known.content == live.content, known.images));
                }
            }
            Some(_) | None => {
                // The token is free again. Transactions that began meanwhile go first: a new identifier keeps their order.
                let mut live = self.live.remove(at);
                live.id = self.next_id();
                let write = ledger.put(&live.name, &live.record(Progress::Begun));
                log(out, ledger.route, live.id, BEGIN, write);
                self.live.push(live);
            }
        }
    }

    /// Asks the partitions to prepare.
    fn prepare(&mut self, id: TransactionId, out: &mut Runtime) {
        let behind = self.asked_again();
        let Some(live) = self.find(id).and_then(|at| self.live.get_mut(at)) else {
            return;
        };
        live.phase = Phase::Preparing;
        for participant in &mut live.participants {
            participant.owes = true;
            participant.prepare = Some(Rc::new(Prepare {
                transaction: id,
                partition: participant.route.partition,
                record: live.name.key.bytes.clone(),
                actions: std::mem::take(&mut participant.actions),
            }));
            if !behind.contains(&participant.route.partition) {
                participant.prepare(out);
            }
        }
        self.decide_if_answered(id, out);
    }

    pub(super) fn on_prepared(
        &mut self,
        id: TransactionId,
        from: PartitionId,
        outcome: Result<Vec<(Part, Foreseen)>, Error>,
        out: &mut Runtime,
    ) {
        let Some(live) = self.find(id).and_then(|at| self.live.get_mut(at)) else {
            return;
        };
        // An answer to an earlier incarnation, which asked before it was lost.
        if live.phase != Phase::Preparing {
            return;
        }
        if let Some(participant) = live.participant(from) {
            participant.owes = false;
            participant.may_hold = match &outcome {
                Ok(outcomes) => participant.is_asked_again || outcomes.iter().all(|(_, outcome)| outcome.is_ok()),
                Err(_) => true,
            };
        }
        match outcome {
            Ok(outcomes) => {
                for (part, outcome) in outcomes {
                    if let Some(place) = live.outcomes.get_mut(part as usize) {
                        *place = Some(outcome);
                    }
                }
            }
            Err(error) => live.error = Some(error),
        }
        self.decide_if_answered(id, out);
    }

    fn decide_if_answered(&mut self, id: TransactionId, out: &mut Runtime) {
        let Access::Open(ledger) = &self.access else { return };
        let Some(live) = self.find(id).and_then(|at| self.live.get_mut(at)) else {
            return;
        };
        if !live.is_answered() {
            return;
        }
        if live.is_prepared() {
            live.phase = Phase::Deciding;
            live.weigh();
            log(out, ledger.route, id, DECIDE, ledger.decide(live));
        } else {
            self.end(id, Decision::Cancel, out);
        }
    }

    /// Tells the partitions how it ends.
    pub(super) fn end(&mut self, id: TransactionId, decision: Decision, out: &mut Runtime) {
        let Some(at) = self.find(id) else { return };
        let Some(live) = self.live.get_mut(at) else { return };
        live.phase = match decision {
            Decision::Commit => Phase::Committing,
            Decision::Cancel => Phase::Cancelling,
        };
        for participant in &mut live.participants {
            if participant.may_hold {
                participant.owes = true;
                participant.decide(id, decision, out);
            }
        }
        if live.is_answered() {
            self.finish(at, out);
        }
    }

    pub(super) fn on_decided(
        &mut self,
        id: TransactionId,
        from: PartitionId,
        collections: &[(Part, u64)],
        out: &mut Runtime,
    ) {
        let Some(at) = self.find(id) else { return };
        let Some(live) = self.live.get_mut(at) else { return };
        for (part, bytes) in collections {
            if let Some(Some(Ok(written))) = live.outcomes.get_mut(*part as usize) {
                written.collection_bytes = Some(*bytes);
            }
        }
        if let Some(participant) = live.participant(from) {
            participant.owes = false;
        }
        if matches!(live.phase, Phase::Committing | Phase::Cancelling) && live.is_answered() {
            self.finish(at, out);
        }
    }

    /// A transaction is over: the ledger keeps what its token needs, and whoever waits for it is answered.
    fn finish(&mut self, at: usize, out: &mut Runtime) {
        let live = self.live.remove(at);
        // What did not get its first row has no row: the one under its name, if there is one, is another transaction's.
        if live.phase != Phase::Beginning
            && let Access::Open(ledger) | Access::Recovering(ledger, _) = &self.access
        {
            let write = if live.is_remembered() && !tokens::page_out(&live, out) {
                ledger.put(&live.name, &live.record(Progress::Finished(out.now().whole_ms())))
            } else {
                ledger.delete(&live.name)
            };
            log(out, ledger.route, live.id, END, write.clone());
            self.ending.push((live.id, write));
        }
        if let Some(request) = live.request {
            answer(out, request, live.result());
        }
    }
}

impl Coordinator {
    /// The partitions that a transaction concerns, what it asks of each, and the outcomes that are known before anybody is asked;
    /// `None` if a partition is gone.
    fn share(
        &self,
        actions: Vec<Result<Write, Invalid>>,
        layout: &Layout,
    ) -> Option<(Vec<Participant>, Vec<Option<Foreseen>>)> {
        let mut participants: Vec<Participant> = Vec::with_capacity(1);
        let mut outcomes = Vec::with_capacity(actions.len());
        for (part, action) in (0..).zip(actions) {
            let write = match action {
                Ok(write) => write,
                Err(cause) => {
                    outcomes.push(Some(Err(CancellationReason::ValidationError(cause))));
                    continue;
                }
            };
            outcomes.push(None);
            let partition = owner(layout, &write.table, write.key.hash)?;
            match participants
                .iter_mut()
                .find(|known| known.route.partition == partition.id)
            {
                Some(participant) => participant.actions.push((part, write)),
                None => participants.push(Participant {
                    route: self.route(partition),
                    actions: vec![(part, write)],
                    prepare: None,
                    owes: false,
                    may_hold: true,
                    is_asked_again: false,
                }),
            }
        }
        Some((participants, outcomes))
    }
}
