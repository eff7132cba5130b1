//! The times of records that were persisted before their log entries reached the shard chain.
//!
//! A record's time decides whether its shard rolls over, and so its sequence number. The journal stores each number once, so the chain must
//! later create identical records.

use crate::cluster::message::SequenceNumber;
use crate::replica::Entry;
use crate::time::Time;
use std::collections::VecDeque;

/// The last log entry and the time of each such commit batch, in ascending order.
#[derive(Clone, Debug, Default)]
pub(super) struct RecordTimes(VecDeque<(SequenceNumber, Time)>);

impl RecordTimes {
    /// Assigns a time to the entries up to `last` that have none.
    pub fn fix(&mut self, last: SequenceNumber, time: Time) {
        if self.0.back().is_none_or(|(fixed, _)| *fixed < last) {
            self.0.push_back((last, time));
        }
    }

    /// The time of an entry's records: the fixed one, or else `now`.
    pub fn of(&self, entry: &Entry, now: Time) -> Time {
        let position = self.0.partition_point(|(last, _)| *last < entry.sequence);
        self.0.get(position).map_or(now, |(_, time)| *time)
    }

    /// As [`RecordTimes::of`], for the next entry of the log. Drops a batch after its last entry.
    pub fn take(&mut self, entry: &Entry, now: Time) -> Time {
        let time = self.of(entry, now);
        self.0.pop_front_if(|(last, _)| *last <= entry.sequence);
        time
    }
}
