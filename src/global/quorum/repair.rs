//! Read repair: a row whose version is in doubt gets a new version with a quorum before a request shows it.
//!
//! A write does that in its own round, which locks its rows anyway. A read starts a round without requests for it, and then starts over.

use super::rounds::{PATIENCE, Round, Stage};
use super::scope::Scope;
use super::{Agreement, RoundNumber, RowName};
use crate::ordered::OrderedSet;
use crate::region::Region;
use crate::time::{Span, Time};

/// After a repair that has met a conflict, the next one waits so long.
const BACKOFF: Span = Span::from_ms(50);

impl Round {
    /// When it starts over, if the repair that it waits for has ended.
    pub(super) fn resumes_at(&self, agreement: &Agreement) -> Option<Time> {
        match self.stage {
            Stage::Repairing { repair, not_before } if !agreement.rounds.contains_key(&repair) => Some(not_before),
            _ => None,
        }
    }
}

/// The rows in doubt that a request may read.
fn rows_in_doubt(region: &Region, scope: &Scope, now: Time) -> OrderedSet<RowName> {
    let is_in_doubt = |(table, row): &&RowName| {
        let followed = region.followed(table);
        followed.is_some_and(|followed| followed.is_in_doubt(row.as_bytes(), now))
    };
    let walked = scope.walks.iter().flat_map(|table| {
        let rows = region
            .followed(table)
            .into_iter()
            .flat_map(|followed| followed.in_doubt(now));
        rows.map(|row| (table.clone(), row.clone()))
    });
    walked.chain(scope.reads.iter().filter(is_in_doubt).cloned()).collect()
}

impl Region {
    /// Starts the repair of the rows in doubt that a round reads. Returns false if there are none.
    pub(super) fn begin_repair(&mut self, now: Time, number: RoundNumber) -> bool {
        let Some(round) = self.global.agreement.rounds.get(&number) else {
            return false;
        };
        let scope = Scope {
            tables: round.scope.tables.clone(),
            writes: rows_in_doubt(self, &round.scope, now),
            ..Scope::default()
        };
        if scope.writes.is_empty() {
            return false;
        }
        let repair = self.global.clock.tick();
        let rounds = &mut self.global.agreement.rounds;
        if let Some(round) = rounds.get_mut(&number) {
            let is_retry = std::mem::replace(&mut round.has_repaired, true);
            let not_before = if is_retry { now + BACKOFF } else { now };
            round.stage = Stage::Repairing { repair, not_before };
            if !is_retry {
                // The repair has a timeout of its own.
                round.until = now + PATIENCE + PATIENCE;
            }
        }
        rounds.insert(repair, Round::new(scope, now));
        self.ask(now, repair);
        true
    }

    /// Gives new versions to the rows in doubt that a round has locked.
    pub(super) fn propose_again(&mut self, now: Time, number: RoundNumber) {
        let Some(round) = self.global.agreement.rounds.get(&number) else {
            return;
        };
        let until = round.until;
        for (name, row) in round.scope.writes.clone() {
            let followed = self.followed(&name);
            let is_in_doubt = followed.is_some_and(|followed| followed.is_in_doubt(row.as_bytes(), now));
            let version = self
                .latest(&name)
                .filter(|_| is_in_doubt)
                .map(|table| self.next_version(table));
            if let (Some(version), Some(followed)) = (version, self.followed_mut(&name)) {
                followed.propose_again(row.as_bytes(), &version, until);
            }
        }
        self.record_global();
    }

    /// Lets the reads start over whose repairs have ended.
    pub(super) fn resume_repaired(&mut self, now: Time) {
        let agreement = &self.global.agreement;
        let rounds = agreement.rounds.iter();
        let due = rounds.filter(|(_, round)| round.resumes_at(agreement).is_some_and(|at| at <= now));
        for number in due.map(|(number, _)| *number).collect::<Vec<_>>() {
            self.ask(now, number);
        }
    }
}
