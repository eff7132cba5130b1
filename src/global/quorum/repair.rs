//! Read repair: a row whose version is in doubt gets a new version with a quorum before a request returns it.
//!
//! A write does that in its own round, which locks its rows anyway. A read starts a round without requests for it, and then restarts.

use super::rounds::{Round, Stage, TIMEOUT};
use super::scope::Scope;
use super::{Participant, Quorum, RoundNumber, RowName};
use crate::global::latest;
use crate::ordered::OrderedSet;
use crate::time::{Span, Time};

/// The delay before a repair is retried after a conflict.
const BACKOFF: Span = Span::from_ms(50);

impl Round {
    /// When it restarts, if the repair that it waits for has ended.
    pub(super) fn resumes_at(&self, quorum: &Quorum) -> Option<Time> {
        match self.stage {
            Stage::Repairing { repair, not_before } if !quorum.rounds.contains_key(&repair) => Some(not_before),
            _ => None,
        }
    }
}

impl Participant<'_> {
    /// The rows in doubt that a request may read.
    fn rows_in_doubt(&self, scope: &Scope) -> OrderedSet<RowName> {
        let walked = scope.walks.iter().flat_map(|table| {
            let rows = self
                .tracked(table)
                .into_iter()
                .flat_map(|tracked| tracked.in_doubt(self.now));
            rows.map(|row| (table.clone(), row.clone()))
        });
        walked
            .chain(scope.reads.iter().filter(|row| self.is_in_doubt(row)).cloned())
            .collect()
    }

    fn is_in_doubt(&self, (table, row): &RowName) -> bool {
        let tracked = self.tracked(table);
        tracked.is_some_and(|tracked| tracked.is_in_doubt(row.as_bytes(), self.now))
    }

    /// Starts the repair of the rows in doubt that a round reads. Returns false if there are none.
    pub(super) fn begin_repair(&mut self, number: RoundNumber) -> bool {
        let Some(round) = self.global.quorum.rounds.get(&number) else {
            return false;
        };
        let scope = Scope {
            tables: round.scope.tables.clone(),
            writes: self.rows_in_doubt(&round.scope),
            ..Scope::default()
        };
        if scope.writes.is_empty() {
            return false;
        }
        let (repair, now) = (self.global.clock.tick(), self.now);
        let rounds = &mut self.global.quorum.rounds;
        if let Some(round) = rounds.get_mut(&number) {
            let is_retry = std::mem::replace(&mut round.has_repaired, true);
            let not_before = if is_retry { now + BACKOFF } else { now };
            round.stage = Stage::Repairing { repair, not_before };
            if !is_retry {
                // The repair has a timeout of its own.
                round.until = now + TIMEOUT + TIMEOUT;
            }
        }
        rounds.insert(repair, Round::new(scope, now));
        self.prepare(repair);
        true
    }

    /// Gives new versions to the rows in doubt that a round has locked.
    pub(super) fn repropose(&mut self, number: RoundNumber) {
        let Some(round) = self.global.quorum.rounds.get(&number) else {
            return;
        };
        let until = round.until;
        for row in round.scope.writes.clone() {
            let table = latest(self.executor, &row.0).filter(|_| self.is_in_doubt(&row));
            let version = table.map(|table| self.global.next_version(self.executor, table));
            if let (Some(version), Some(tracked)) = (version, self.tracked_mut(&row.0)) {
                tracked.repropose(row.1.as_bytes(), &version, until);
            }
        }
        self.global.record(self.executor);
    }

    /// Restarts the reads whose repairs have ended.
    pub(super) fn resume_repaired(&mut self) {
        let (quorum, now) = (&self.global.quorum, self.now);
        for number in quorum.select(|round| round.resumes_at(quorum).is_some_and(|at| at <= now)) {
            self.prepare(number);
        }
    }
}
