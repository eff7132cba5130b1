//! Which region has which rows for itself.

use super::{RoundNumber, RowName};
use crate::ordered::OrderedMap;
use crate::time::Time;
use std::rc::Rc;

/// A row that one round of requests has for itself.
#[derive(Debug)]
pub struct Lock {
    pub region: Rc<str>,
    pub round: RoundNumber,
    /// When it ends by itself; `None` for those of this region.
    until: Option<Time>,
}

impl Lock {
    fn is_over(&self, now: Time) -> bool {
        self.until.is_some_and(|until| until <= now)
    }
}

/// The rows that are locked.
#[derive(Debug, Default)]
pub struct Locks(OrderedMap<RowName, Lock>);

impl Locks {
    /// Locks rows. Whoever had them has them no more.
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

    /// True while nobody has a row.
    #[inline]
    pub fn are_free(&self) -> bool {
        self.0.is_empty()
    }

    /// Gives the rows of a round back.
    pub fn release(&mut self, round: RoundNumber) {
        self.0.retain(|_, lock| lock.round != round);
    }

    /// Forgets the locks that have ended.
    pub fn forget(&mut self, now: Time) {
        self.0.retain(|_, lock| !lock.is_over(now));
    }

    /// The lock of a row, as it was seen last.
    pub fn get(&self, row: &RowName) -> Option<&Lock> {
        self.0.get(row)
    }

    /// Who has a row for itself.
    pub fn holder(&self, row: &RowName, now: Time) -> Option<&Lock> {
        self.0.get(row).filter(|lock| !lock.is_over(now))
    }

    /// When the next one ends by itself.
    pub fn next_end(&self) -> Option<Time> {
        self.0.values().filter_map(|lock| lock.until).min()
    }
}
