//! Writes of other regions that this region has received and has yet to apply.
//!
//! Each row has at most one write in flight: of two, the older could be applied last. The write is conditional on the row being unchanged,
//! because a local write that is queued before it is the later one and must win.

use super::VersionedRow;
use crate::btree::{self, Tree};
use crate::time::{Span, Time};
use crate::value::Item;
use crate::value::key::OrderedBytes;
use std::collections::VecDeque;

/// A failed write is retried after this time.
const RETRY_DELAY: Span = Span::from_ms(1000);

/// How the write of a received row has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteOutcome {
    Applied,
    /// The row had changed.
    Overtaken,
    /// It may have been applied or not.
    Failed,
}

#[derive(Clone, Debug)]
struct Arrival {
    /// The latest known version, which the row is to have.
    target: VersionedRow,
    /// The number of the first arrival that the row lacks.
    first: u64,
    /// The lowest count among the versions that it lacks.
    oldest: u64,
    attempt: Option<Attempt>,
    /// Versions whose writes were reported as failed. Each may yet be applied, until a later write of the row has a definite result.
    in_doubt: Vec<VersionedRow>,
}

/// A write in flight.
#[derive(Clone, Debug)]
struct Attempt {
    row: VersionedRow,
    /// The number of the first arrival since it began, and the lowest count since then.
    next: Option<(u64, u64)>,
    /// True once its item was seen in the table.
    is_visible: bool,
}

impl btree::Row for Arrival {
    fn key(&self) -> &[u8] {
        self.target.bytes.as_bytes()
    }
    fn weight(&self) -> usize {
        1
    }
    fn same(&self, other: &Self) -> bool {
        self.first == other.first
    }
}

/// The rows of one table that lack a received write.
#[derive(Debug, Default)]
pub struct Arrivals {
    rows: Tree<Arrival>,
    /// How many writes have arrived.
    count: u64,
    /// Rows that may be written now.
    due: Vec<OrderedBytes>,
    /// Rows whose write has failed, in the order of their retries.
    delayed: VecDeque<(Time, OrderedBytes)>,
}

impl Arrivals {
    pub fn keys(&self) -> impl Iterator<Item = &OrderedBytes> {
        self.rows.iter().map(|arrival| &arrival.target.bytes)
    }

    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// The number of the latest arrival.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// The version that a row is to have.
    pub fn target(&self, row: &[u8]) -> Option<&VersionedRow> {
        self.rows.get(row).map(|arrival| &arrival.target)
    }

    /// Whether a row lacks something that had arrived by that number.
    pub fn lacks(&self, row: &[u8], by: u64) -> bool {
        self.rows.get(row).is_some_and(|arrival| arrival.first <= by)
    }

    /// Whether any row does.
    pub fn lack_any(&self, by: u64) -> bool {
        self.rows.iter().any(|arrival| arrival.first <= by)
    }

    /// The lowest count among the versions that are not applied.
    pub fn backlog(&self) -> Option<u64> {
        self.rows.iter().map(|arrival| arrival.oldest).min()
    }

    /// Adds a version that a row is to have.
    pub fn add(&mut self, target: VersionedRow) {
        self.count += 1;
        let count = target.version.count;
        let (first, oldest, mut attempt, in_doubt) = match self.rows.remove(target.bytes.as_bytes()) {
            Some(known) => (known.first, known.oldest.min(count), known.attempt, known.in_doubt),
            None => (self.count, count, None, Vec::new()),
        };
        match &mut attempt {
            Some(Attempt { next, .. }) => {
                *next = Some(next.map_or((self.count, count), |(first, oldest)| (first, oldest.min(count))));
            }
            None => self.due.push(target.bytes.clone()),
        }
        self.rows.insert(Arrival {
            target,
            first,
            oldest,
            attempt,
            in_doubt,
        });
    }

    /// A local write has replaced a row's target.
    pub fn supersede(&mut self, local: &VersionedRow) {
        self.update(local.bytes.as_bytes(), |arrival| arrival.target = local.clone());
    }

    /// A replicated write has given a row this item. Returns its version.
    pub fn explain(&mut self, row: &[u8], item: Option<&Item>) -> Option<VersionedRow> {
        self.update(row, |arrival| {
            let attempt = arrival.attempt.as_mut();
            if let Some(attempt) = attempt.filter(|attempt| !attempt.is_visible && attempt.row.item.as_ref() == item) {
                attempt.is_visible = true;
                return Some(attempt.row.clone());
            }
            let late = arrival.in_doubt.iter().rposition(|row| row.item.as_ref() == item)?;
            Some(arrival.in_doubt.remove(late))
        })?
    }

    /// The rows that may be written now.
    pub fn take_due(&mut self, now: Time) -> Vec<OrderedBytes> {
        while let Some((_, row)) = self.delayed.pop_front_if(|(at, _)| *at <= now) {
            self.due.push(row);
        }
        std::mem::take(&mut self.due)
    }

    /// Begins to write a row. Returns its target, unless a write is in flight.
    pub fn begin(&mut self, row: &[u8]) -> Option<VersionedRow> {
        self.update(row, |arrival| {
            arrival.attempt.is_none().then(|| {
                arrival.attempt = Some(Attempt {
                    row: arrival.target.clone(),
                    next: None,
                    is_visible: false,
                });
                arrival.target.clone()
            })
        })?
    }

    /// Ends the write in flight.
    pub fn finish(&mut self, row: &OrderedBytes, now: Time, outcome: WriteOutcome) {
        match outcome {
            WriteOutcome::Applied | WriteOutcome::Overtaken => self.due.push(row.clone()),
            WriteOutcome::Failed => self.delayed.push_back((now + RETRY_DELAY, row.clone())),
        }
        self.update(row.as_bytes(), |arrival| {
            let Some(attempt) = arrival.attempt.take() else { return };
            if outcome != WriteOutcome::Failed {
                arrival.in_doubt.clear();
            } else if !attempt.is_visible && arrival.in_doubt.iter().all(|row| row.version != attempt.row.version) {
                arrival.in_doubt.push(attempt.row.clone());
            }
            if outcome == WriteOutcome::Applied {
                (arrival.first, arrival.oldest) = attempt.next.unwrap_or((arrival.first, arrival.oldest));
            }
        });
    }

    /// Removes a row that has its target's item and no write in flight or in doubt. Returns the target, and the lowest count that it covers.
    pub fn complete(&mut self, row: &[u8], item: Option<&Item>) -> Option<(VersionedRow, u64)> {
        let arrival = self.rows.get(row)?;
        if arrival.attempt.is_some() || !arrival.in_doubt.is_empty() || arrival.target.item.as_ref() != item {
            return None;
        }
        self.rows.remove(row).map(|arrival| (arrival.target, arrival.oldest))
    }

    fn update<T>(&mut self, row: &[u8], change: impl FnOnce(&mut Arrival) -> T) -> Option<T> {
        let mut arrival = self.rows.get(row)?.clone();
        let result = change(&mut arrival);
        self.rows.insert(arrival);
        Some(result)
    }
}
