//! The messages of the quorum protocol, and their handlers.
//!
//! Envelopes between two regions arrive in order. One that would change a row that is locked for a third region waits for the lock.

use super::{Participant, RoundNumber, RowName, strong_replica};
use crate::error::Error;
use crate::global::batch::SentRow;
use crate::global::receipt::Receipt;
use crate::global::{VersionedRow, region_name};
use crate::table::TableName;
use crate::time::Time;
use std::collections::VecDeque;
use std::rc::Rc;

/// A message between two regions.
#[derive(Clone, Debug)]
pub enum Message {
    /// The sender starts sending its rows of a table that has replicas in these regions.
    Hello { table: TableName, replicas: Vec<Rc<str>> },
    /// Requests the latest rows of some tables, and locks on the rows to write.
    Prepare {
        round: RoundNumber,
        tables: Vec<TableName>,
        rows: Vec<RowName>,
        until: Time,
    },
    /// The reply, which follows the rows. It is not granted if another round holds one of the locks.
    Vote { round: RoundNumber, is_granted: bool },
    /// Releases a round's locks, and requests confirmation that the preceding rows arrived in time and are stored.
    Confirm {
        round: RoundNumber,
        tables: Vec<TableName>,
        until: Time,
    },
    /// The reply.
    Confirmed { round: RoundNumber },
}

/// The part of a batch for STRONG tables. Its rows are processed before its messages.
#[derive(Clone, Debug)]
pub(in crate::global) struct Envelope {
    pub rows: Vec<SentRow>,
    pub(super) messages: Vec<Message>,
    /// The version counter when it was sent.
    pub count: u64,
    /// The lowest count among the versions that its batch covers.
    pub oldest: u64,
}

impl Envelope {
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.messages.is_empty()
    }
}

/// A [`Message::Confirmed`] to send once the preceding rows are stored.
#[derive(Debug)]
pub struct Confirmation {
    to: Rc<str>,
    round: RoundNumber,
    until: Time,
    receipt: Receipt,
}

impl Confirmation {
    pub fn is_storing(&self) -> bool {
        matches!(self.receipt, Receipt::Storing(_))
    }
}

impl Participant<'_> {
    /// Processes envelopes until all that remain are blocked.
    pub(super) fn process_inbox(&mut self) {
        let mut has_progressed = true;
        while std::mem::take(&mut has_progressed) {
            let senders: Vec<Rc<str>> = self.global.quorum.inbox.keys().cloned().collect();
            for from in senders {
                while let Some(envelope) = self.next_envelope(&from) {
                    has_progressed = true;
                    self.receive_rows(&from, envelope.rows, envelope.count);
                    self.global.record(self.executor);
                    for message in envelope.messages {
                        self.handle(&from, message);
                    }
                }
            }
        }
    }

    /// Sets up the witness state for the tables that a region's next envelope introduces, because its rows need it.
    fn peek_hellos(&mut self, from: &Rc<str>) {
        let quorum = &mut self.global.quorum;
        let envelope = quorum.inbox.get(from).and_then(VecDeque::front);
        for message in envelope.iter().flat_map(|envelope| &envelope.messages) {
            if let Message::Hello { table, replicas } = message
                && !replicas.contains(region_name(self.executor))
            {
                quorum.witness.add_table(table, replicas, &self.global.clock);
            }
        }
        self.global.record(self.executor);
    }

    /// A region's next envelope, unless it is blocked by a third region's lock or by an epoch that is not stored.
    fn next_envelope(&mut self, from: &Rc<str>) -> Option<Envelope> {
        self.peek_hellos(from);
        let (own, now, quorum) = (region_name(self.executor), self.now, &self.global.quorum);
        let envelope = quorum.inbox.get(from)?.front()?;
        let is_locked = envelope.rows.iter().any(|SentRow { table, row, .. }| {
            let holder = quorum.locks.holder(&(table.clone(), row.bytes.clone()), now);
            holder.is_some_and(|lock| {
                // A local round blocks nothing before it runs: received rows are applied first.
                let yields = lock.region == *own && !quorum.is_running(lock.round);
                lock.region != *from && lock.region != row.version.region && !yields && !self.knows(table, row)
            })
        });
        let is_early = envelope.messages.iter().any(|message| match message {
            Message::Prepare { tables, until, .. } => {
                now < *until && !tables.iter().all(|table| self.has_stored_epoch(table))
            }
            Message::Hello { .. } | Message::Vote { .. } | Message::Confirm { .. } | Message::Confirmed { .. } => false,
        });
        if is_locked || is_early {
            return None;
        }
        let inbox = &mut self.global.quorum.inbox;
        let queue = inbox.get_mut(from)?;
        let envelope = queue.pop_front();
        if queue.is_empty() {
            inbox.remove(from);
        }
        envelope
    }

    /// Whether this region has this version of a row, or a later one.
    fn knows(&self, table: &TableName, row: &VersionedRow) -> bool {
        match strong_replica(self.executor, table) {
            Some(_) => self.tracked(table).is_some_and(|tracked| tracked.knows(row)),
            None => self.global.quorum.witness.knows(table, row),
        }
    }

    /// Whether this region is a replica or the witness of a STRONG table.
    fn is_member(&self, table: &TableName) -> bool {
        strong_replica(self.executor, table).is_some() || self.global.quorum.witness.has(table)
    }

    fn receive_rows(&mut self, from: &Rc<str>, rows: Vec<SentRow>, count: u64) {
        self.global.track_changes(self.executor);
        for mut sent in rows {
            // This region completes the quorum of a write that arrives in time.
            sent.doubt = sent.doubt.filter(|until| *until <= self.now);
            if strong_replica(self.executor, &sent.table).is_none() {
                self.global.quorum.witness.receive(sent, from);
                continue;
            }
            let SentRow { table, row, doubt } = sent;
            let tracked = self.tracked_mut(&table).filter(|tracked| tracked.existed_at(count));
            if tracked.is_some_and(|tracked| tracked.receive_strong(row, doubt, from)) && doubt.is_some() {
                self.global.quorum.last_doubt = self.global.clock.tick();
            }
        }
        self.global.apply_arrivals(self.executor, self.now);
    }

    fn handle(&mut self, from: &Rc<str>, message: Message) {
        match message {
            Message::Hello { table, .. } => {
                self.global.quorum.witness.mark_synced(&table, from);
                self.global.record(self.executor);
            }
            Message::Prepare {
                round,
                tables,
                rows,
                until,
            } => {
                let witness = &self.global.quorum.witness;
                let can_vote =
                    |table| self.is_member(table) && witness.is_synced(table) && self.has_stored_epoch(table);
                if tables.iter().all(can_vote) {
                    let is_granted = self.grant_locks(from, round, &rows, until);
                    self.global.quorum.send(from, Message::Vote { round, is_granted });
                }
            }
            Message::Vote { round, is_granted } => self.count_vote(from, round, is_granted),
            Message::Confirm { round, tables, until } => {
                self.global.quorum.locks.release(round);
                if self.now < until && tables.iter().all(|table| self.is_member(table)) {
                    // Without a storage, having received the rows is enough.
                    let tables = if self.executor.has_journal() { &tables[..] } else { &[] };
                    let (to, receipt) = (Rc::clone(from), Receipt::new(self.global, self.executor, tables));
                    self.global.quorum.confirmations.push(Confirmation {
                        to,
                        round,
                        until,
                        receipt,
                    });
                    self.send_confirmations();
                }
            }
            Message::Confirmed { round } => self.commit(round),
        }
    }

    /// Sends the confirmations whose rows are stored, and drops those whose rounds have timed out.
    pub(super) fn send_confirmations(&mut self) {
        if self.global.quorum.confirmations.is_empty() {
            return;
        }
        self.global.track_changes(self.executor);
        for mut waiting in std::mem::take(&mut self.global.quorum.confirmations) {
            if waiting.receipt.poll(self.global, self.executor) {
                let round = waiting.round;
                self.global.quorum.send(&waiting.to, Message::Confirmed { round });
            } else if self.now < waiting.until {
                self.global.quorum.confirmations.push(waiting);
            }
        }
    }

    /// Locks rows for another region's round. Returns false on a conflict. The earlier round wins against a local one that has no vote yet.
    fn grant_locks(&mut self, to: &Rc<str>, round: RoundNumber, rows: &[RowName], until: Time) -> bool {
        let quorum = &self.global.quorum;
        let holders = rows.iter().filter_map(|row| quorum.locks.holder(row, self.now));
        let losers: Vec<_> = holders.map(|lock| lock.round).filter(|other| *other != round).collect();
        if losers
            .iter()
            .any(|other| *other < round || !quorum.is_preparing(*other))
        {
            return false;
        }
        for number in losers {
            self.end_round(number, Some(Error::ReplicatedWriteConflictException));
        }
        self.global.quorum.locks.lock(rows.iter(), to, round, Some(until));
        true
    }
}
