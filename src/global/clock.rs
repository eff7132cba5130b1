//! A hybrid logical clock that orders the writes of global tables.
//!
//! A new version is later than every version that the joined regions have seen, regardless of the host's clock. So a clock that was set back
//! cannot make a write lose against the one that it replaced.

use crate::time::Time;
use std::cell::Cell;
use std::rc::Rc;

/// The clock of one region. Joined regions share it.
#[derive(Debug, Default)]
pub struct VersionClock(Rc<Cell<Reading>>);

#[derive(Clone, Copy, Debug, Default)]
struct Reading {
    at: Time,
    count: u64,
    /// The highest epoch that an earlier opening has stored.
    stored_epoch: u32,
}

impl VersionClock {
    /// The counter, which orders all events of the joined regions.
    pub fn count(&self) -> u64 {
        self.0.get().count
    }

    /// Advances the counter and returns it.
    pub fn tick(&self) -> u64 {
        let count = self.count() + 1;
        self.observe(Time::default(), count, 0);
        count
    }

    /// The time and the count of a new version.
    pub fn stamp(&self, now: Time) -> (Time, u64) {
        let at = self.0.get().at.max(now);
        // While the host's clock is behind, `at` stands still. The count then orders the writes of regions that are opened separately.
        let count = if now < at { now.whole_ms() } else { 0 };
        self.observe(at, count, 0);
        (at, self.tick())
    }

    /// The epoch of this opening: see [`crate::table::RowVersion::epoch`].
    pub fn epoch(&self) -> u32 {
        self.0.get().stored_epoch.saturating_add(1)
    }

    /// Moves the clock past a stored version.
    pub fn observe(&self, at: Time, count: u64, epoch: u32) {
        let known = self.0.get();
        self.0.set(Reading {
            at: known.at.max(at),
            count: known.count.max(count),
            stored_epoch: known.stored_epoch.max(epoch),
        });
    }

    /// Shares another region's clock from now on.
    pub fn join(&mut self, other: &VersionClock) {
        let own = self.0.get();
        other.observe(own.at, own.count, own.stored_epoch);
        self.0 = Rc::clone(&other.0);
    }
}
