//! What regions tell each other about requests.
//!
//! Letters between two regions arrive in order. One that would change a row which is locked for a third region waits until it is not.

use super::{RoundNumber, RowName};
use crate::error::Error;
use crate::region::Region;
use crate::region::global::receipt::Receipt;
use crate::region::global::{Batch, GlobalRows, Sent};
use crate::table::TableName;
use crate::time::Time;
use std::collections::VecDeque;
use std::rc::Rc;

/// What regions tell each other beside rows.
#[derive(Clone, Debug)]
pub enum Word {
    /// The sender begins to tell what it has of a table, which these regions have.
    Greet { table: TableName, replicas: Vec<Rc<str>> },
    /// The sender wants to hear what there is of some tables, and to have some rows for itself.
    Ask {
        round: RoundNumber,
        tables: Vec<TableName>,
        rows: Vec<RowName>,
        until: Time,
    },
    /// It has heard it, and has the rows unless they are taken.
    Agree { round: RoundNumber, is_taken: bool },
    /// The sender is done with those rows, and wants to know whether what it has sent has arrived in time and is stored.
    Confirm {
        round: RoundNumber,
        tables: Vec<TableName>,
        until: Time,
    },
    /// It is.
    Confirmed { round: RoundNumber },
}

/// Rows and words of another region that are to be taken in.
#[derive(Debug)]
pub struct Letter {
    rows: Vec<Sent>,
    words: Vec<Word>,
    /// The regions' common counter when it was sent.
    count: u64,
    /// As [`Batch::oldest`].
    pub(super) oldest: u64,
}

/// A [`Word::Confirmed`] that is sent when the rows before it are stored.
#[derive(Debug)]
pub struct Confirmation {
    to: Rc<str>,
    round: RoundNumber,
    until: Time,
    receipt: Receipt,
}

impl Confirmation {
    pub(super) fn is_storing(&self) -> bool {
        matches!(self.receipt, Receipt::Storing(_))
    }
}

impl Region {
    /// Takes in what another region has sent about tables that are strong everywhere.
    pub(in crate::region::global) fn receive_letter(&mut self, now: Time, batch: &Batch) {
        let (rows, words) = batch.strong.clone();
        if rows.is_empty() && words.is_empty() {
            return;
        }
        let inbox = &mut self.global.agreement.inbox;
        let letters = inbox.get_or_insert_with(Rc::clone(&batch.from), VecDeque::new);
        letters.push_back(Letter {
            rows,
            words,
            count: batch.count,
            oldest: batch.oldest,
        });
        self.go_on_strong(now);
    }

    /// Reads what has arrived, as far as it does not have to wait.
    pub(super) fn read_letters(&mut self, now: Time) {
        let mut goes_on = true;
        while goes_on {
            goes_on = false;
            let senders: Vec<Rc<str>> = self.global.agreement.inbox.keys().cloned().collect();
            for from in senders {
                while let Some(letter) = self.next_letter(now, &from) {
                    goes_on = true;
                    self.take_in(now, &from, letter.rows, letter.count);
                    self.record_global();
                    for word in letter.words {
                        self.hear(now, &from, word);
                    }
                }
            }
        }
    }

    /// Sets up the tables that a region's next letter introduces to its witness: the letter's rows need them.
    fn read_greetings(&mut self, from: &Rc<str>) {
        let GlobalRows { agreement, clock, .. } = &mut self.global;
        let letter = agreement.inbox.get(from).and_then(VecDeque::front);
        for word in letter.iter().flat_map(|letter| &letter.words) {
            if let Word::Greet { table, replicas } = word
                && !replicas.contains(&self.origin.region)
            {
                agreement.witnessed.meet(table, replicas, clock);
            }
        }
        self.record_global();
    }

    /// The next letter of a region, if it changes nothing that is locked for a third one.
    fn next_letter(&mut self, now: Time, from: &Rc<str>) -> Option<Letter> {
        self.read_greetings(from);
        let own = &self.origin.region;
        let agreement = &self.global.agreement;
        let letter = agreement.inbox.get(from)?.front()?;
        let is_locked = letter.rows.iter().any(|Sent { table, row, .. }| {
            let holder = agreement.locks.holder(&(table.clone(), row.bytes.clone()), now);
            holder.is_some_and(|lock| {
                // A request of this region holds nothing up before it is carried out: what has arrived is written first.
                let is_between = lock.region == *own && !agreement.is_running(lock.round);
                lock.region != *from && lock.region != row.version.region && !is_between && !self.knows(table, row)
            })
        });
        let is_early = letter.words.iter().any(|word| match word {
            Word::Ask { tables, until, .. } => now < *until && !tables.iter().all(|table| self.has_stored_epoch(table)),
            Word::Greet { .. } | Word::Agree { .. } | Word::Confirm { .. } | Word::Confirmed { .. } => false,
        });
        if is_locked || is_early {
            return None;
        }
        let inbox = &mut self.global.agreement.inbox;
        let letters = inbox.get_mut(from)?;
        let letter = letters.pop_front();
        if letters.is_empty() {
            inbox.remove(from);
        }
        letter
    }

    fn take_in(&mut self, now: Time, from: &Rc<str>, rows: Vec<Sent>, count: u64) {
        self.follow_global();
        for mut sent in rows {
            // With this region, a write that arrives in time has its quorum.
            sent.doubt = sent.doubt.filter(|until| *until <= now);
            if !self.latest(&sent.table).is_some_and(|own| own.is_strong()) {
                self.global.agreement.witnessed.keep(sent, from);
                continue;
            }
            let Sent { table, row, doubt } = sent;
            let followed = self.followed_mut(&table).filter(|followed| followed.is_meant(count));
            if followed.is_some_and(|followed| followed.take_in(row, doubt, from)) && doubt.is_some() {
                self.global.agreement.doubted = self.global.clock.tick();
            }
        }
        self.settle_rows(now);
    }

    fn hear(&mut self, now: Time, from: &Rc<str>, word: Word) {
        match word {
            Word::Greet { table, .. } => {
                self.global.agreement.witnessed.note_heard(&table, from);
                self.record_global();
            }
            Word::Ask {
                round,
                tables,
                rows,
                until,
            } => {
                let is_whole = |table: &TableName| self.has(table) && self.global.agreement.witnessed.is_whole(table);
                if tables.iter().all(is_whole) && tables.iter().all(|table| self.has_stored_epoch(table)) {
                    let is_taken = !self.give_rows(now, from, round, &rows, until);
                    self.global.agreement.tell(from, Word::Agree { round, is_taken });
                }
            }
            Word::Agree { round, is_taken } => self.note_agreed(now, from, round, is_taken),
            Word::Confirm { round, tables, until } => {
                self.global.agreement.locks.release(round);
                if now < until && tables.iter().all(|table| self.has(table)) {
                    // Without a storage, having received the rows is enough.
                    let receipt = Receipt::new(self, if self.has_storage() { &tables } else { &[] });
                    let to = Rc::clone(from);
                    let confirmations = &mut self.global.agreement.confirmations;
                    confirmations.push(Confirmation {
                        to,
                        round,
                        until,
                        receipt,
                    });
                    self.send_confirmations(now);
                }
            }
            Word::Confirmed { round } => self.note_confirmed(now, round),
        }
    }

    /// Sends the confirmations whose rows are stored, and drops those whose rounds have timed out.
    pub(super) fn send_confirmations(&mut self, now: Time) {
        if self.global.agreement.confirmations.is_empty() {
            return;
        }
        self.follow_global();
        for mut waiting in std::mem::take(&mut self.global.agreement.confirmations) {
            if waiting.receipt.poll(self) {
                let round = waiting.round;
                self.global.agreement.tell(&waiting.to, Word::Confirmed { round });
            } else if now < waiting.until {
                self.global.agreement.confirmations.push(waiting);
            }
        }
    }

    /// Locks rows for another region. Returns false if one of them is taken. Of two requests that no third region has decided between, the
    /// earlier one gets them.
    fn give_rows(&mut self, now: Time, to: &Rc<str>, round: RoundNumber, rows: &[RowName], until: Time) -> bool {
        let agreement = &self.global.agreement;
        let holders = rows.iter().filter_map(|row| agreement.locks.holder(row, now));
        let mut later = Vec::new();
        for holder in holders.filter(|lock| lock.round != round) {
            if holder.round < round || !agreement.is_asking(holder.round) {
                return false;
            }
            later.push(holder.round);
        }
        for number in later {
            self.end_round(now, number, Some(Error::ReplicatedWriteConflictException));
        }
        self.global.agreement.locks.lock(rows.iter(), to, round, Some(until));
        true
    }
}
