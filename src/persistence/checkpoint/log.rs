//! A log's part in a checkpoint: new stream records or PITR history are appended, and expired ones are dropped.

use crate::cluster::backup::UndoBatch;
use crate::features::Feature;
use crate::runs::{Entry, Eras, Log, LogAppend, Pager, Segment, Slice, Unread, Value};
use crate::store::stream_log;
use crate::table::StreamRecord;
use std::collections::VecDeque;
use std::ops::Range;
use std::rc::Rc;

/// Computes the next state of a log.
#[derive(Debug)]
pub(super) struct LogJob {
    append: LogAppend,
    pager: Rc<Pager>,
    entries: Option<Entries>,
    /// In salvage mode: the segments that are yet to be checked.
    unchecked: usize,
    /// In salvage mode: the time up to which entries were dropped.
    pub lost_until: Option<u64>,
}

#[derive(Debug)]
enum Entries {
    /// With the positions of those that are left.
    Records(Rc<VecDeque<StreamRecord>>, Range<usize>),
    /// With the position in the first batch.
    Undo(VecDeque<UndoBatch>, usize),
}

impl LogJob {
    /// Appends the first `count` records. Those before the time `retained_from`, in microseconds, have expired.
    pub fn of_stream(
        log: &Log,
        records: &Rc<VecDeque<StreamRecord>>,
        count: usize,
        retained_from: u64,
        pager: &Rc<Pager>,
    ) -> Self {
        let expired = records
            .partition_point(|record| record.at.micros() < retained_from)
            .min(count);
        let bytes = records
            .range(expired..count)
            .map(|record| record.size_bytes() + 64)
            .sum();
        let mut job = LogJob::new(
            log,
            retained_from,
            bytes,
            Entries::Records(Rc::clone(records), expired..count),
            pager,
        );
        if let Some(last) = expired.checked_sub(1).and_then(|at| records.get(at)) {
            job.append.log.expired = last.number.as_u64();
        }
        job
    }

    /// Appends batches of PITR history. Those before the second `retained_from` have expired.
    pub fn of_history(log: &Log, batches: &VecDeque<UndoBatch>, retained_from: u64, pager: &Rc<Pager>) -> Self {
        Feature::Backups.assert_built();
        let retained: VecDeque<UndoBatch> = batches
            .iter()
            .filter(|batch| batch.second >= retained_from)
            .cloned()
            .collect();
        let changes = retained.iter().flat_map(UndoBatch::reversed);
        let bytes = changes
            .map(|change| change.after.map_or(0, |row| row.size_bytes()) + 64)
            .sum();
        let expired = batches.iter().take_while(|batch| batch.second < retained_from).last();
        let mut job = LogJob::new(log, retained_from, bytes, Entries::Undo(retained, 0), pager);
        if let Some(last) = expired {
            job.append.log.expired = last.number;
        }
        job
    }

    fn new(log: &Log, retained_from: u64, bytes: usize, entries: Entries, pager: &Rc<Pager>) -> Self {
        LogJob {
            append: LogAppend::new(log, retained_from, bytes, pager),
            pager: Rc::clone(pager),
            entries: Some(entries),
            unchecked: 0,
            lost_until: None,
        }
    }

    /// Makes it drop everything up to the last damaged segment.
    pub fn salvage(&mut self) {
        self.unchecked = usize::MAX;
    }

    pub fn keep_tail(&mut self) {
        self.append.keep_tail(&self.pager);
    }

    /// The log so far.
    pub fn log(&self) -> &Log {
        &self.append.log
    }

    /// Produces at most one segment. Returns `None` when it is done.
    pub fn work(&mut self, slice: &mut Slice) -> Result<Option<Option<Rc<Segment>>>, Unread> {
        self.append.copy_tail(&self.pager)?;
        let Some(entries) = &mut self.entries else {
            if Feature::Transfers.is_built() {
                self.drop_damaged()?;
            }
            return Ok(None);
        };
        let has_segment = loop {
            match entries.append_next(&mut self.append, slice) {
                Some(false) if slice.is_over(&self.pager) => break false,
                Some(false) => {}
                Some(true) => break true,
                None => {
                    self.entries = None;
                    break self.append.add(None);
                }
            }
        };
        Ok(Some(self.log().segments().last().filter(|_| has_segment).cloned()))
    }

    fn drop_damaged(&mut self) -> Result<(), Unread> {
        self.unchecked = self.unchecked.min(self.log().segments().len());
        while let Some(segment) = self
            .unchecked
            .checked_sub(1)
            .and_then(|at| self.log().segments().get(at))
        {
            match segment.load() {
                Ok(_) => self.unchecked -= 1,
                Err(Unread::Miss) => return Err(Unread::Miss),
                Err(Unread::Failed) => {
                    let time = self.log().time(segment.last.as_bytes());
                    self.lost_until = Some(time);
                    self.append.log.eras.floor = self.log().eras.floor.max(time);
                    self.append.log.drop_segments(std::mem::take(&mut self.unchecked));
                }
            }
        }
        Ok(())
    }
}

impl Entries {
    /// Returns whether the next entry has completed a segment; `None` at the end.
    fn append_next(&mut self, log: &mut LogAppend, slice: &mut Slice) -> Option<bool> {
        let mut add = |entry: Entry<'_>| {
            slice.add(&entry);
            Some(log.add(Some(&entry)))
        };
        match self {
            Entries::Records(records, left) => {
                let (key, bytes) = stream_log::entry(records.get(left.next()?)?);
                add(Entry {
                    key: &key,
                    value: Some(Value { bytes: &bytes, size: 0 }),
                    replaced: None,
                })
            }
            Entries::Undo(batches, at) => {
                let batch = batches.front()?;
                let Some(change) = batch.reversed_at(*at) else {
                    batches.pop_front();
                    *at = 0;
                    return Some(false);
                };
                *at += 1;
                let key = Log::key(batch.number, Eras::second(batch.second), change.row.key());
                add(Entry {
                    key: &key,
                    ..change.entry()
                })
            }
        }
    }
}
