//! The PITR history of a table: its current rows, and an undo log with one batch of changes per second.
//!
//! A checkpoint moves the batches to a stored [`Log`]. Its keys are a batch's number, its second and a row's key. Each entry is the change
//! reversed: its value is the row before, and it replaces the row after.

use crate::rows::{Build, ChangedRow, Rebase, Row, TableSnapshot};
use crate::runs::{ClockStep, Eras, Log};
use crate::table::Recovery;
use crate::time::Time;
use std::collections::VecDeque;
use std::rc::Rc;

/// The PITR history of a table. Current rows are shared with the table, so it costs only the rows that were replaced or deleted.
///
/// Changes are recorded by epoch second. The history is ordered and read by tick, which differs once the clock was set back: see [`Eras`].
#[derive(Clone, Debug)]
pub struct PitrHistory {
    epoch: u64,
    /// The rows at the end of the last batch.
    rows: TableSnapshot,
    /// The open second, whose changes may not all be recorded yet.
    current: u64,
    /// The batches that lead to the base of `rows`.
    pub(super) stored: Log,
    /// The later ones, oldest first. A second without changes has none, and one that spans a checkpoint has several.
    pub(super) undo_log: VecDeque<UndoBatch>,
    next_number: u64,
}

/// Changes of one second.
#[derive(Clone, Debug)]
pub struct UndoBatch {
    /// Counts the batches of a history.
    pub number: u64,
    /// When the changes happened.
    pub second: u64,
    /// The image before and after each change, in key order.
    changes: Rc<[(Option<Row>, Option<Row>)]>,
}

impl UndoBatch {
    /// Its changes, each reversed.
    pub fn reversed(&self) -> impl Iterator<Item = ChangedRow<'_>> {
        (0..).map_while(|at| self.reversed_at(at))
    }

    /// One of [`UndoBatch::reversed`].
    pub fn reversed_at(&self, at: usize) -> Option<ChangedRow<'_>> {
        let (before, after) = self.changes.get(at)?;
        Some(ChangedRow {
            before: after.as_ref(),
            after: before.as_ref(),
            row: before.as_ref().or(after.as_ref())?,
        })
    }

    fn undo(&self, rows: &mut TableSnapshot) {
        for change in self.reversed() {
            rows.apply(change.row.key(), change.before, change.after);
        }
    }
}

impl PitrHistory {
    /// Starts with `rows`, in the middle of `second`. Later changes in that second are dated to the next one, so that `rows` can be
    /// restored.
    pub fn new(epoch: u64, second: u64, rows: TableSnapshot) -> Self {
        let mut stored = Log::default();
        stored.eras = Eras::new(second, second);
        PitrHistory {
            epoch,
            rows,
            current: second + 1,
            stored,
            undo_log: VecDeque::new(),
            next_number: 1,
        }
    }

    /// Closes the open second and opens `second`, at whose start the table has `rows`.
    pub fn advance(&mut self, second: u64, rows: TableSnapshot) {
        if self.tick(second) > self.current {
            self.record(0, rows);
            self.skip_to(second);
        }
    }

    /// [`PitrHistory::advance`] for a table without unrecorded changes.
    pub(super) fn skip_to(&mut self, second: u64) {
        self.current = self.current.max(self.tick(second));
    }

    /// Whether all changes up to `rows` are recorded.
    pub(super) fn ends_with(&self, rows: &TableSnapshot) -> bool {
        rows.changes_since(&self.rows).iter().next().is_none()
    }

    /// Records the changes that lead to `rows`, dated to `second` or to the open second if that is later.
    pub fn record(&mut self, second: u64, rows: TableSnapshot) {
        self.current = self.current.max(self.tick(second));
        let changes = rows.changes_since(&self.rows);
        let changes = changes
            .iter()
            .map(|change| (change.before.cloned(), change.after.cloned()))
            .collect();
        self.push(self.current, changes);
        self.rows = rows;
    }

    fn push(&mut self, second: u64, changes: Vec<(Option<Row>, Option<Row>)>) {
        if !changes.is_empty() {
            let (number, changes) = (self.next_number, changes.into());
            self.undo_log.push_back(UndoBatch {
                number,
                second,
                changes,
            });
            self.next_number += 1;
            self.stored.eras.note_change(Eras::second(second));
        }
    }

    /// Continues from `rows` and `second` once a checkpoint is loaded. `images` is the history in the pages of formats 4 to 9, oldest first:
    /// each change's second, its row's key, and the row before it.
    pub fn resume(&mut self, second: u64, rows: TableSnapshot, images: Vec<(u64, Box<[u8]>, Option<Row>)>) {
        let mut earlier = rows.clone();
        let mut changes: Vec<_> = (images.into_iter().rev())
            .filter_map(|(second, key, before)| {
                let after = earlier.get(&key).ok().flatten();
                earlier.apply(&key, after.as_ref(), before.as_ref());
                (before != after).then_some((second, key, before, after))
            })
            .collect();
        changes.reverse();
        for batch in changes.chunk_by(|a, b| a.0 == b.0 && a.1 < b.1) {
            let images = batch
                .iter()
                .map(|(_, _, before, after)| (before.clone(), after.clone()));
            self.push(batch.first().map_or(0, |(second, ..)| *second), images.collect());
        }
        self.rows = rows;
        self.current = self.current.max(self.tick(second));
    }

    /// Dates all later changes to `second`, and reopens it: they were made on another clock.
    pub fn set_back(&mut self, second: u64) {
        self.stored.eras.clamp(second);
        let second = self.tick(second);
        self.current = self.current.min(second);
        self.stored.set_back(second);
        for batch in &mut self.undo_log {
            batch.second = batch.second.min(second);
        }
    }

    /// Starts an era. All changes so far must be recorded.
    pub fn step_back(&mut self, step: ClockStep) {
        self.stored.eras.begin(self.next_number, step);
        self.current = self.tick(step.to);
    }

    /// Its dates.
    pub fn eras(&self) -> &Eras {
        &self.stored.eras
    }

    /// The tick of a second in the current era.
    pub fn tick(&self, second: u64) -> u64 {
        Eras::tick(self.eras().current(), second)
    }

    /// The earliest tick that is retained at `now`.
    pub fn retained_from(&self, recovery: &Recovery, now: Time) -> u64 {
        let now_ms = now.whole_ms();
        self.eras().retained_from(recovery.earliest(now_ms), now_ms / 1000)
    }

    /// Marks the expired ticks, so that they do not return if the clock is set back.
    pub fn mark_expired(&mut self, recovery: &Recovery, now: Time) {
        self.stored.eras.floor = self.retained_from(recovery, now);
    }

    /// Takes the log of a checkpoint that is being loaded.
    pub fn load_log(&mut self, log: Log) {
        let first = self.eras().floor;
        self.stored.eras = match log.eras.is_empty() {
            true => Eras::new(first, log.last().map_or(first, |(_, last)| last)),
            false => log.eras.clone(),
        };
        self.set_log(log);
    }

    /// Distinguishes this history from one that the table had before PITR was disabled. Zero for one that was read from storage.
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// The open second, to which unrecorded changes belong.
    pub fn current_second(&self) -> u64 {
        self.current
    }

    /// The stored log, and the batches after it.
    pub fn parts(&self) -> (&Log, &VecDeque<UndoBatch>) {
        (&self.stored, &self.undo_log)
    }

    /// Replaces the stored log, and drops the batches that it has or that it has expired.
    pub fn set_log(&mut self, mut log: Log) {
        let floor = log.eras.floor.max(self.eras().floor);
        log.eras = std::mem::take(&mut self.stored.eras);
        log.eras.floor = floor;
        let last = log.last().map_or(0, |(number, _)| number).max(log.expired);
        self.undo_log.retain(|batch| batch.number > last);
        self.next_number = self.next_number.max(last.saturating_add(1)).max(log.eras.first_batch());
        self.stored = log;
    }

    pub(super) fn rebase(&mut self, rebase: &Rebase) {
        rebase.snapshot(&mut self.rows);
    }

    /// Whether `second` has ended and all its changes are recorded.
    pub fn is_closed(&self, second: u64) -> bool {
        second < self.current
    }

    /// Drops the batches in memory that are only needed to restore seconds before `second`.
    pub fn expire_before(&mut self, second: u64) {
        while self.undo_log.pop_front_if(|oldest| oldest.second <= second).is_some() {}
    }

    /// The rows at the end of `second`. It reads nothing: stored history is undone by a backfill.
    pub fn at(&self, second: u64) -> TableSnapshot {
        match self
            .rows
            .base()
            .filter(|_| self.stored.last().is_some_and(|(_, last)| last > second))
        {
            Some(base) => TableSnapshot::on(
                Some(&Build::undo(base, self.stored.clone(), second)),
                self.rows.boundaries(),
            ),
            None => self.undone_after(second),
        }
    }

    fn undone_after(&self, second: u64) -> TableSnapshot {
        let mut rows = self.rows.clone();
        self.undo_order(second).for_each(|batch| batch.undo(&mut rows));
        rows
    }

    /// The rows at the end of second `first` and of each later second with changes, oldest first. Only closed seconds are included. `first`
    /// must not precede the last checkpoint.
    pub fn snapshots_from(&self, first: u64) -> Vec<(u64, TableSnapshot)> {
        if !self.is_closed(first) {
            return Vec::new();
        }
        let mut rows = self.rows.clone();
        let mut snapshots = Vec::new();
        for batch in self.undo_order(first) {
            snapshots.push((batch.second, rows.clone()));
            batch.undo(&mut rows);
        }
        snapshots.push((first, rows));
        snapshots.reverse();
        snapshots
    }

    /// The batches in memory after `second`, newest first.
    fn undo_order(&self, second: u64) -> impl Iterator<Item = &UndoBatch> {
        self.undo_log
            .iter()
            .rev()
            .take_while(move |batch| batch.second > second)
    }

    /// The history without the changes of `second` and later ones, as far as they are after the last checkpoint.
    pub fn truncated(&self, second: u64) -> PitrHistory {
        if !self.is_closed(second) {
            return self.clone();
        }
        let earlier = self.undo_log.iter().take_while(|batch| batch.second < second);
        PitrHistory {
            rows: self.undone_after(second.saturating_sub(1)),
            current: second,
            stored: self.stored.clone(),
            undo_log: earlier.cloned().collect(),
            ..*self
        }
    }
}
