//! Row locks, held by rounds of this region or of others.

use super::{RoundNumber, RowName};
use crate::ordered::OrderedMap;
use crate::time::Time;
use std::rc::Rc;

/// A round's exclusive lock on a row.
#[derive(Debug)]
pub struct Lock {
    pub region: Rc<str>,
    pub round: RoundNumber,
    /// When it expires; `None` for a local round.
    until: Option<Time>,
}

impl Lock {
    fn is_expired(&self, now: Time) -> bool {
        self.until.is_some_and(|until| until <= now)
    }
}

/// The lock table.
#[derive(Debug, Default)]
pub struct Locks(OrderedMap<RowName, Lock>);

impl Locks {
    /// Locks rows, replacing any existing locks.
    pub fn lock<'r>(
        &mut self,
        rows: impl Iterator<Item = &'r RowName>,
        region: &Rc<str>,
        round: RoundNumber,
        until: Option<Time>,
    ) {
        for row in rows {
            let region = Rc::clone(region);
            self.0.insert(row.clone(), Lock { region, round, until });
        }
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Releases the locks of a round.
    pub fn release(&mut self, round: RoundNumber) {
        self.0.retain(|_, lock| lock.round != round);
    }

    /// Removes expired locks.
    pub fn expire(&mut self, now: Time) {
        self.0.retain(|_, lock| !lock.is_expired(now));
    }

    /// A row's lock, even if it has expired.
    pub fn get(&self, row: &RowName) -> Option<&Lock> {
        self.0.get(row)
    }

    /// A row's lock, unless it has expired.
    pub fn holder(&self, row: &RowName, now: Time) -> Option<&Lock> {
        self.0.get(row).filter(|lock| !lock.is_expired(now))
    }

    pub fn next_expiry(&self) -> Option<Time> {
        self.0.values().filter_map(|lock| lock.until).min()
    }
}
