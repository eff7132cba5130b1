//! Requests about tables that are strong in all regions.
//!
//! Three regions take part. One of them may be a witness, which has the latest writes and no table. A request is answered when two of the
//! three agree on it. As any two of them have one in common, nothing is forgotten that two have agreed on.
//!
//! 1. The region that was asked *asks* the others. Each tells first what it has and the asker may not. A write also locks its items there:
//!    another region that wants to write them meanwhile is refused. One answer is enough.
//! 2. The request is carried out as in any other table, once what has been told about its items is written.
//! 3. What it has written goes to the others. When one *confirms* that it has stored it, the caller gets its answer. A read needs that only if
//!    it may have shown a write that no other region has stored yet.
//!
//! The regions have two seconds for all that. After that, the others no longer keep the items locked, and nobody confirms anything: regions have
//! one clock. So a write that nobody has confirmed by then loses to any that was made later, and its caller is told that it has failed. Only the
//! region that was asked keeps its own locks until the request has been carried out. That can take longer, if a partition has lost its leader.
//! A write that is carried out so late is taken back.
//!
//! A write that missed its quorum is *in doubt*: another region may hold a later write that does not know of it. After a restart, all stored
//! versions are in doubt. Before a request shows such a row, the row is written again under a new version (read repair), so what was shown
//! stays.
//!
//! Writes of one region to one item do not refuse each other. Those that come while others are on their way wait, and then go together: the
//! regions agree on all of them at once.
//!
//! | File | Has |
//! |---|---|
//! | `scope.rs` | what a request is about |
//! | `rounds.rs` | the requests of this region, from the first question to the answer |
//! | `repair.rs` | read repair of rows that are in doubt |
//! | `letters.rs` | what the regions tell each other |
//! | `locks.rs` | which region has which rows for itself |
//! | `witness.rs` | the latest writes of tables that this region does not have |

#[path = "message.rs"]
mod letters;
mod locks;
mod repair;
mod rounds;
mod scope;
mod witness;

pub(super) use letters::Word;
pub(in crate::region) use scope::is_strong;

use super::coordination::stored_catalog;
use super::rows::Verdict;
use super::{Sent, WrittenRow};
use crate::ordered::OrderedMap;
use crate::region::Region;
use crate::table::{Table, TableName};
use crate::time::Time;
use crate::value::key::OrderedBytes;
use letters::{Confirmation, Letter};
use locks::Locks;
use rounds::Round;
use std::collections::VecDeque;
use std::rc::Rc;
pub(super) use witness::{WitnessImage, Witnessed};

/// A row, by its table and its key.
type RowName = (TableName, OrderedBytes);

/// Names a round of requests among those of all regions. An earlier one has a lower number.
type RoundNumber = u64;

/// What a region knows of requests about tables that are strong everywhere.
#[derive(Debug, Default)]
pub(super) struct Agreement {
    rounds: OrderedMap<RoundNumber, Round>,
    locks: Locks,
    inbox: OrderedMap<Rc<str>, VecDeque<Letter>>,
    outgoing: OrderedMap<Rc<str>, Vec<Word>>,
    /// Confirmations that wait for the storage.
    confirmations: Vec<Confirmation>,
    pub(super) witnessed: Witnessed,
    /// The regions' common counter when a write last came into doubt here.
    doubted: u64,
}

impl Agreement {
    /// The verdict on a write, if a request of this region makes it just now and in time. It counts as written when that began, so that what
    /// was written elsewhere since then wins.
    pub(super) fn proposal(&self, table: &TableName, row: &[u8], now: Time) -> Option<Verdict> {
        if self.rounds.is_empty() {
            return None;
        }
        let lock = self.locks.get(&(table.clone(), OrderedBytes::new(row)))?;
        let round = self.rounds.get(&lock.round)?;
        let until = round.until;
        round
            .begun
            .filter(|_| now < until)
            .map(|at| Verdict::Proposed { at, until })
    }

    /// What another region is to be told: rows of tables for which this one is a witness, and words.
    pub(super) fn take(&mut self, to: &str, oldest: &mut u64) -> (Vec<Sent>, Vec<Word>) {
        (
            self.witnessed.take(to, oldest),
            self.outgoing.remove(to).unwrap_or_default(),
        )
    }

    /// Has another region know that this one begins to tell what it has of a table.
    pub(super) fn greet(&mut self, region: &Rc<str>, table: &Table, own: &Rc<str>) {
        let others = table.global.iter().flat_map(|global| global.regions());
        let replicas = std::iter::once(Rc::clone(own)).chain(others).collect();
        let table = table.name.clone();
        self.tell(region, Word::Greet { table, replicas });
    }

    /// The lowest count among the versions that wait in letters, or that the witness has yet to forward.
    pub(super) fn backlog(&self, is_open: impl Fn(&str) -> bool) -> Option<u64> {
        let letters = self.inbox.values().flatten().map(|letter| letter.oldest);
        letters.chain(self.witnessed.backlog(is_open)).min()
    }

    /// Whether something that another region has told is yet to be taken in.
    pub(super) fn is_behind(&self) -> bool {
        !self.inbox.is_empty()
    }

    /// True while regions agree on nothing.
    #[inline]
    pub(in crate::region) fn is_quiet(&self) -> bool {
        self.rounds.is_empty() && self.locks.are_free()
    }

    /// When something happens though nobody tells anything.
    pub(in crate::region) fn next_deadline(&self) -> Option<Time> {
        let rounds = self.rounds.values().filter(|round| round.has_end());
        let ends = rounds.map(|round| round.resumes_at(self).unwrap_or(round.until).min(round.until));
        let locks = self.locks.next_end().filter(|_| self.is_behind());
        ends.chain(locks).min()
    }

    fn tell(&mut self, region: &Rc<str>, word: Word) {
        self.outgoing.get_or_insert_with(Rc::clone(region), Vec::new).push(word);
    }

    fn tell_all(&mut self, regions: &[Rc<str>], word: &Word) {
        for region in regions {
            self.tell(region, word.clone());
        }
    }
}

impl Region {
    /// Goes on with whatever can go on now.
    pub(in crate::region) fn go_on_strong(&mut self, now: Time) {
        let agreement = &self.global.agreement;
        if agreement.rounds.is_empty() && !agreement.is_behind() && agreement.confirmations.is_empty() {
            return;
        }
        self.take_results(now);
        self.give_up_late(now);
        self.global.agreement.locks.forget(now);
        self.read_letters(now);
        self.send_confirmations(now);
        self.run_ready(now);
        self.resume_repaired(now);
    }

    /// Whether a request with a timeout waits for this region's storage. A virtual clock should wait for it, too.
    pub fn is_storage_awaited(&self) -> bool {
        let mut confirmations = self.global.agreement.confirmations.iter();
        let mut tables = self.cluster.latest_catalog().after(None);
        confirmations.any(Confirmation::is_storing)
            || !self
                .global
                .agreement
                .witnessed
                .has_stored_epochs(&self.global.durability)
            || tables.any(|table| table.is_strong() && !self.has_stored_epoch(&table.name))
    }

    /// Whether the epoch of a table is stored. Before that, this region takes part in no quorum: a later opening could use the epoch again.
    fn has_stored_epoch(&self, table: &TableName) -> bool {
        let stored = stored_catalog(self).get(table.as_str());
        match self.latest(table).filter(|own| own.is_strong()) {
            Some(own) => stored.is_some_and(|stored| stored.sync().epoch == own.sync().epoch),
            None => self
                .global
                .agreement
                .witnessed
                .has_stored_epochs(&self.global.durability),
        }
    }

    /// Whether this region takes part in what is written in a table.
    fn has(&self, table: &TableName) -> bool {
        let own = self.latest(table);
        own.is_some_and(|own| own.is_strong()) || self.global.agreement.witnessed.has(table)
    }

    /// Whether a row is known here as it is told, or has been written later.
    fn knows(&self, table: &TableName, row: &WrittenRow) -> bool {
        let own = self.latest(table).filter(|own| own.is_strong());
        match own {
            Some(own) => (self.global.tables.get(&own.id)).is_some_and(|rows| rows.knows(row)),
            None => self.global.agreement.witnessed.knows(table, row),
        }
    }
}
