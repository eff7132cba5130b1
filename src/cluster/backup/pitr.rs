//! The PITR history of a table: its current rows, and an undo log with one batch of before-images per second.

use crate::rows::{Row, TableSnapshot};
use crate::sort;
use crate::table::Table;
use crate::value::Item;
use crate::value::key::OrderedBytes;
use std::collections::VecDeque;

/// The PITR history of a table. Current rows are shared with the table, so it costs only the rows that were replaced or deleted.
///
/// Seconds count from the Unix epoch.
#[derive(Clone, Debug)]
pub struct PitrHistory {
    epoch: u64,
    /// The rows at the end of the last recorded second.
    rows: TableSnapshot,
    /// The open second, whose changes are not recorded yet.
    current: u64,
    /// Oldest first. A second without changes has no batch.
    undo_log: VecDeque<UndoBatch>,
    /// The number of batches that have left the retention period.
    expired: usize,
}

/// The before-images of the rows that changed in one second.
#[derive(Clone, Debug)]
pub struct UndoBatch {
    /// When the changes happened.
    pub second: u64,
    /// In the order of the changes: a second may have been stored in parts.
    pub images: Vec<BeforeImage>,
}

/// A row before a change.
#[derive(Clone, Debug)]
pub enum BeforeImage {
    /// The row that was replaced or deleted.
    Row(Row),
    /// The key attributes of a row that did not exist.
    Absent(Item),
}

/// The net change of a row over a period, for incremental exports.
#[derive(Clone, Debug)]
pub struct NetChange {
    /// The second of its last write.
    pub second: u64,
    /// The old image.
    pub before: Option<Row>,
    /// The new image.
    pub after: Option<Row>,
}

impl PitrHistory {
    /// Starts with `rows`, in the middle of `second`. Later changes in that second are dated to the next one, so that `rows` can be
    /// restored.
    pub fn new(epoch: u64, second: u64, rows: TableSnapshot) -> Self {
        PitrHistory {
            epoch,
            rows,
            current: second + 1,
            undo_log: VecDeque::new(),
            expired: 0,
        }
    }

    /// Closes the open second and opens `second`, at whose start the table has `rows`.
    pub fn advance(&mut self, second: u64, table: &Table, rows: TableSnapshot) {
        if second > self.current {
            self.record(self.current, table, rows);
            self.current = second;
        }
    }

    /// Records the changes that lead to `rows`, dated to `second` or to the open second if that is later.
    pub fn record(&mut self, second: u64, table: &Table, rows: TableSnapshot) {
        self.current = self.current.max(second);
        self.undo_log.extend(self.pending(table, &rows));
        self.rows = rows;
    }

    /// The batch of the open second so far, given the table's present `rows`.
    pub fn pending(&self, table: &Table, rows: &TableSnapshot) -> Option<UndoBatch> {
        let changes = rows.changes_since(&self.rows);
        let images = changes.iter().map(|change| match change.before {
            Some(row) => BeforeImage::Row(row.clone()),
            None => BeforeImage::Absent(table.key_of(change.row.item().attributes())),
        });
        let (second, images): (_, Vec<_>) = (self.current, images.collect());
        (!images.is_empty()).then_some(UndoBatch { second, images })
    }

    /// Appends a stored before-image. `second` must not be earlier than the last batch.
    pub fn push(&mut self, second: u64, image: BeforeImage) {
        match self.undo_log.back_mut().filter(|last| last.second == second) {
            Some(last) => last.images.push(image),
            None => self.undo_log.push_back(UndoBatch {
                second,
                images: vec![image],
            }),
        }
    }

    /// Continues from `rows` and `second` once the stored history is loaded.
    pub fn resume(&mut self, second: u64, rows: TableSnapshot) {
        self.rows = rows;
        self.current = self.current.max(second);
    }

    /// Dates all later changes to `second`, and reopens it: the clock was set back.
    pub fn set_back(&mut self, second: u64) {
        self.current = self.current.min(second);
        let later = self.undo_log.partition_point(|batch| batch.second <= second);
        for image in self
            .undo_log
            .split_off(later)
            .into_iter()
            .flat_map(|batch| batch.images)
        {
            self.push(second, image);
        }
    }

    /// Distinguishes this history from one that the table had before PITR was disabled. Zero for one that was read from storage.
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// The open second, to which unrecorded changes belong.
    pub fn current_second(&self) -> u64 {
        self.current
    }

    /// The number of batches ever recorded, including expired ones.
    pub fn batch_count(&self) -> usize {
        self.expired + self.undo_log.len()
    }

    /// The retained batches after the first `count` ever recorded.
    pub fn batches_after(&self, count: usize) -> impl Iterator<Item = &UndoBatch> {
        self.undo_log.iter().skip(count.saturating_sub(self.expired))
    }

    /// Whether `second` has ended and all its changes are recorded.
    pub fn is_closed(&self, second: u64) -> bool {
        second < self.current
    }

    /// Drops the batches that are only needed to restore seconds before `second`.
    pub fn expire_before(&mut self, second: u64) {
        while self.undo_log.front().is_some_and(|oldest| oldest.second <= second) {
            self.undo_log.pop_front();
            self.expired += 1;
        }
    }

    /// The rows at the end of `second`.
    pub fn at(&self, second: u64, table: &Table) -> TableSnapshot {
        let mut rows = self.rows.clone();
        for batch in self.undo_order(second) {
            batch.undo(&mut rows, table);
        }
        rows
    }

    /// The rows at the end of second `first` and of each later second with changes, oldest first. Only closed seconds are included.
    pub fn snapshots_from(&self, first: u64, table: &Table) -> Vec<(u64, TableSnapshot)> {
        if !self.is_closed(first) {
            return Vec::new();
        }
        let mut rows = self.rows.clone();
        let mut snapshots = Vec::new();
        for batch in self.undo_order(first) {
            snapshots.push((batch.second, rows.clone()));
            batch.undo(&mut rows, table);
        }
        snapshots.push((first, rows));
        snapshots.reverse();
        snapshots
    }

    /// The batches after `second`, newest first.
    fn undo_order(&self, second: u64) -> impl Iterator<Item = &UndoBatch> {
        self.undo_log
            .iter()
            .rev()
            .take_while(move |batch| batch.second > second)
    }

    /// The history without the changes of `second` and later ones.
    pub fn truncated(&self, second: u64, table: &Table) -> PitrHistory {
        if !self.is_closed(second) {
            return self.clone();
        }
        let earlier = self.undo_log.iter().take_while(|batch| batch.second < second);
        PitrHistory {
            rows: self.at(second.saturating_sub(1), table),
            current: second,
            undo_log: earlier.cloned().collect(),
            ..*self
        }
    }

    /// The net changes from the start of second `from` to the start of second `to`, in key order.
    pub fn changes_between(&self, from: u64, to: u64, table: &Table) -> Vec<NetChange> {
        let before = self.at(from.saturating_sub(1), table);
        let after = self.at(to.saturating_sub(1), table);
        let batches = self.undo_log.iter().filter(|batch| (from..to).contains(&batch.second));
        let mut writes: Vec<(OrderedBytes, u64)> = batches
            .flat_map(|batch| batch.images.iter().map(|image| (image.key(table), batch.second)))
            .collect();
        sort::by(&mut writes, |a, b| a.cmp(b));
        let last_write = |key: &[u8]| {
            let end = writes.partition_point(|(written, _)| written.as_bytes() <= key);
            writes.get(end.saturating_sub(1)).map_or(from, |(_, second)| *second)
        };
        let changes = after.changes_since(&before);
        let changes = changes.iter().map(|change| NetChange {
            second: last_write(change.row.key()),
            before: change.before.cloned(),
            after: change.after.cloned(),
        });
        changes.collect()
    }
}

impl UndoBatch {
    fn undo(&self, rows: &mut TableSnapshot, table: &Table) {
        for image in self.images.iter().rev() {
            match image {
                BeforeImage::Row(row) => rows.set(row.key(), Some(row)),
                BeforeImage::Absent(_) => rows.set(image.key(table).as_bytes(), None),
            }
        }
    }
}

impl BeforeImage {
    fn key(&self, table: &Table) -> OrderedBytes {
        match self {
            BeforeImage::Row(row) => OrderedBytes::new(row.key()),
            BeforeImage::Absent(key) => match table.row_key(key.attributes()) {
                Some(key) => key.bytes,
                None => unreachable!("a row has its table's key"),
            },
        }
    }
}
