//! The rows that another replica has yet to be sent.

use crate::value::key::OrderedBytes;

/// Below this length, looking for duplicates is not worth the time.
const COMPACTED_MIN: usize = 1024;

/// The keys of the rows to send to one region.
#[derive(Debug)]
pub struct Outbox {
    /// The regions' counter when the replica joined.
    pub since: u64,
    /// May contain duplicates.
    rows: Vec<OrderedBytes>,
    /// The lowest count among the versions for which they were added.
    oldest: Option<u64>,
    /// At this length, duplicates are removed. While the other region is closed, the list would otherwise grow with each write.
    compact_at: usize,
}

impl Outbox {
    pub fn new(since: u64) -> Self {
        Outbox {
            since,
            rows: Vec::new(),
            oldest: None,
            compact_at: COMPACTED_MIN,
        }
    }

    /// Adds a row that has received a version with this count.
    pub fn push(&mut self, row: OrderedBytes, count: u64) {
        self.oldest = Some(self.oldest.map_or(count, |oldest| oldest.min(count)));
        self.rows.push(row);
        if self.rows.len() >= self.compact_at {
            self.compact();
            self.compact_at = COMPACTED_MIN.max(2 * self.rows.len());
        }
    }

    /// The lowest count among the versions that were not sent.
    pub fn backlog(&self) -> Option<u64> {
        self.oldest
    }

    /// Empties it. Returns each key once, in order.
    pub fn take(&mut self) -> Vec<OrderedBytes> {
        self.compact();
        std::mem::replace(self, Outbox::new(self.since)).rows
    }

    fn compact(&mut self) {
        crate::sort::by(&mut self.rows, |a, b| a.cmp(b));
        self.rows.dedup();
    }
}
