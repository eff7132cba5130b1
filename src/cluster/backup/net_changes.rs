//! The net changes of a table over a period, for incremental exports. It holds the old image of each change in the period.

use super::PitrHistory;
use crate::rows::{READ_AHEAD_BYTES, Row, TableSnapshot};
use crate::runs::{Eras, Log, Scan, Unread};
use crate::sort;
use crate::value::key::{KeyRange, OrderedBytes};
use std::ops::Range;

/// The net change of a row over a period.
#[derive(Clone, Debug)]
pub struct NetChange {
    /// The second of its last write.
    pub second: u64,
    /// The old image.
    pub before: Option<Row>,
    /// The new image.
    pub after: Option<Row>,
}

/// Yields the net changes in key order.
#[derive(Debug)]
pub struct NetChanges {
    /// Present until the changes are collected.
    history: Option<PitrHistory>,
    seconds: Range<u64>,
    scan: Option<Scan>,
    /// Oldest first while they are collected. Then one per row, with the highest key first.
    changes: Vec<Change>,
    /// The rows at the end of the period.
    after: TableSnapshot,
}

#[derive(Debug)]
struct Change {
    key: OrderedBytes,
    order: usize,
    second: u64,
    before: Option<Row>,
}

impl NetChanges {
    /// The changes of these ticks.
    pub fn new(history: PitrHistory, seconds: Range<u64>) -> Self {
        NetChanges {
            after: history.at(seconds.end.saturating_sub(1)),
            history: Some(history),
            seconds,
            scan: None,
            changes: Vec::new(),
        }
    }

    /// The next change.
    ///
    /// # Errors
    /// [`Unread`]. The call can be repeated.
    pub fn next_change(&mut self) -> Result<Option<NetChange>, Unread> {
        self.collect()?;
        while let Some(change) = self.changes.last() {
            let after = self.after.get(change.key.as_bytes())?;
            if let Some(Change { second, before, .. }) = self.changes.pop().filter(|change| change.before != after) {
                return Ok(Some(NetChange { second, before, after }));
            }
        }
        Ok(None)
    }

    fn collect(&mut self) -> Result<(), Unread> {
        let Some(history) = &self.history else { return Ok(()) };
        let (log, changes) = (&history.stored, &mut self.changes);
        let mut push = |key: &[u8], second, before| {
            let (key, order) = (OrderedBytes::new(key), changes.len());
            changes.push(Change {
                key,
                order,
                second: Eras::second(second),
                before,
            });
        };
        if self.scan.is_none() {
            let range = log
                .first_key_at(self.seconds.start)?
                .map(|from| KeyRange { from, to: None });
            self.scan = Some(log.scan(range.unwrap_or_else(KeyRange::nothing), true, READ_AHEAD_BYTES));
        }
        while let Some(scan) = &mut self.scan
            && let Some(entry) = scan
                .next_entry()?
                .filter(|entry| log.time(entry.key) < self.seconds.end)
        {
            let key = Log::suffix(entry.key);
            push(
                key,
                log.time(entry.key),
                entry.value.map(|value| Row::decode(key, value)).transpose()?,
            );
        }
        for batch in history
            .undo_log
            .iter()
            .filter(|batch| self.seconds.contains(&batch.second))
        {
            batch
                .reversed()
                .for_each(|change| push(change.row.key(), batch.second, change.after.cloned()));
        }
        sort::by(changes, |a, b| b.key.cmp(&a.key).then(a.order.cmp(&b.order)));
        changes.dedup_by(|later, first| {
            let is_same_row = later.key == first.key;
            if is_same_row {
                first.second = later.second;
            }
            is_same_row
        });
        (self.history, self.scan) = (None, None);
        Ok(())
    }
}
