//! An append-only run whose oldest entries expire: stream records, and PITR history.
//!
//! ```text
//! key := number:u64be time:u64be suffix        numbers and times both ascend, so either can be searched
//! ```

use super::run::PLAIN_LENGTHS;
use super::{Entry, Eras, Pager, Run, RunWriter, Scan, Segment, SegmentPool, Unread};
use crate::features::Feature;
use crate::fields::{self, Decoder, Encoder, FieldError};
use crate::value::key::{KeyRange, OrderedBytes};
use std::rc::Rc;

const RUN: u64 = 1;
const ERAS: u64 = 2;
const CEILING: u64 = 3;
const EXPIRED: u64 = 5;

/// A stored log. The unit of time is the owner's.
#[derive(Clone, Debug, Default)]
pub struct Log {
    run: Run,
    /// After the clock was set back: entries up to each number count as no later than its time.
    ceilings: Vec<(u64, u64)>,
    /// The number of the last entry that was dropped.
    pub expired: u64,
    /// Of a PITR history, whose times are ticks. Its keys have only their seconds.
    pub eras: Eras,
}

impl PartialEq for Log {
    fn eq(&self, other: &Log) -> bool {
        self.segments()
            .iter()
            .map(Rc::as_ptr)
            .eq(other.segments().iter().map(Rc::as_ptr))
    }
}

impl Eq for Log {}

fn word(key: &[u8], at: usize) -> u64 {
    let word = key.get(at..).and_then(|rest| rest.first_chunk());
    word.map_or(0, |word| u64::from_be_bytes(*word))
}

impl Log {
    /// The key of an entry.
    pub fn key(number: u64, time: u64, suffix: &[u8]) -> Vec<u8> {
        [&number.to_be_bytes(), &time.to_be_bytes(), suffix].concat()
    }

    /// The number in a key.
    pub fn number(key: &[u8]) -> u64 {
        word(key, 0)
    }

    /// The suffix of a key.
    pub fn suffix(key: &[u8]) -> &[u8] {
        key.get(16..).unwrap_or_default()
    }

    /// The time of the entry with this key.
    pub fn time(&self, key: &[u8]) -> u64 {
        let ceilings = self.ceilings.iter().filter(|(last, _)| Log::number(key) <= *last);
        let tick = Eras::tick(self.eras.of_batch(Log::number(key)), word(key, 8));
        ceilings.fold(tick, |time, (_, ceiling)| time.min(*ceiling))
    }

    /// Its segments.
    pub fn segments(&self) -> &[Rc<Segment>] {
        self.run.segments()
    }

    /// The number and time of the last entry.
    pub fn last(&self) -> Option<(u64, u64)> {
        let key = self.segments().last()?.last.as_bytes();
        Some((Log::number(key), self.time(key)))
    }

    /// Dates all later entries to `time`.
    pub fn set_back(&mut self, time: u64) {
        if let Some((number, _)) = self.last().filter(|(_, last)| *last > time) {
            self.ceilings.retain(|(_, ceiling)| *ceiling < time);
            self.ceilings.push((number, time));
        }
    }

    /// Drops its first segments.
    pub fn drop_segments(&mut self, count: usize) {
        if let Some(last) = count.checked_sub(1).and_then(|at| self.segments().get(at)) {
            self.expired = self.expired.max(Log::number(last.last.as_bytes()));
            self.run = self.segments().iter().skip(count).cloned().collect();
        }
    }

    /// The key of the first entry at or after `time`.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn first_key_at(&self, time: u64) -> Result<Option<OrderedBytes>, Unread> {
        self.run.first_key(|key| self.time(key) < time)
    }

    /// Starts a scan. On a miss it reads about `ahead_bytes` ahead.
    pub fn scan(&self, range: KeyRange, is_forward: bool, ahead_bytes: usize) -> Scan {
        Scan::new(vec![(self.run.clone(), range)], is_forward, ahead_bytes)
    }

    /// Appends its fields. All segments must be stored.
    pub fn write(&self, out: &mut Encoder) {
        self.run.write(RUN, out);
        for (number, time) in self.ceilings.iter().filter(|(number, _)| *number >= self.expired) {
            out.field(CEILING, |out| {
                out.uint(*number);
                out.uint(*time);
            });
        }
        out.field(EXPIRED, |out| out.uint(self.expired));
        if Feature::Backups.is_built() && !self.eras.is_empty() {
            out.field(ERAS, |out| self.eras.write(out));
        }
    }

    /// Reads what [`Log::write`] wrote.
    ///
    /// # Errors
    /// [`FieldError`]
    pub fn read(mut input: Decoder<'_>, pool: &mut SegmentPool) -> Result<Log, FieldError> {
        let (mut log, mut lengths) = (Log::default(), None);
        while let Some((tag, mut content)) = input.field()? {
            match tag {
                PLAIN_LENGTHS => lengths = Some(content),
                RUN => log.run = Run::read(content, lengths.take(), pool)?,
                CEILING => log.ceilings.push((content.uint()?, content.uint()?)),
                ERAS if Feature::Backups.is_built() => log.eras = Eras::read(content)?,
                EXPIRED => log.expired = content.uint()?,
                _ => fields::skip(tag)?,
            }
        }
        Ok(log)
    }
}

/// Drops the expired segments of a log, and appends entries. Small segments at its end are rewritten with the new entries, so that their
/// number stays logarithmic.
#[derive(Debug)]
pub struct LogAppend {
    /// The result so far.
    pub log: Log,
    retained_from: u64,
    /// The log before its end was taken, and the scan of that end.
    tail: Option<(Run, Scan)>,
    writer: RunWriter,
}

impl LogAppend {
    /// Entries before the time `retained_from` have expired. The new ones have about `new_bytes`.
    pub fn new(log: &Log, retained_from: u64, new_bytes: usize, pager: &Rc<Pager>) -> Self {
        let mut log = log.clone();
        log.drop_segments(log.run.segments_before(|key| log.time(key) < retained_from));
        let retained = log.run.clone();
        let (mut kept, mut bytes) = (retained.segments(), new_bytes);
        let segment_bytes = pager.segment_bytes.get();
        while let [earlier @ .., last] = kept
            && last.bytes as usize <= (2 * bytes).min(segment_bytes.saturating_sub(bytes))
        {
            (kept, bytes) = (earlier, bytes + last.bytes as usize);
        }
        let tail: Run = retained.segments().iter().skip(kept.len()).cloned().collect();
        let mut writer = RunWriter::new(pager, false);
        writer.keep_compression(tail.segments(), false);
        LogAppend {
            log: Log {
                run: kept.iter().cloned().collect(),
                ..log
            },
            retained_from,
            tail: Some((
                retained.clone(),
                Scan::new(vec![(tail, KeyRange::all())], true, segment_bytes),
            )),
            writer,
        }
    }

    /// Copies the end of the log. It must succeed before the first [`LogAppend::add`]. A damaged end is kept as it is.
    ///
    /// # Errors
    /// [`Unread::Miss`]
    pub fn copy_tail(&mut self, pager: &Rc<Pager>) -> Result<(), Unread> {
        while let Some((_, scan)) = &mut self.tail {
            match scan.next_entry() {
                // Only the start of a log can be dropped.
                Ok(Some(entry))
                    if self.log.run.is_empty()
                        && self.log.time(entry.key) < self.retained_from
                        && self.writer.is_new() =>
                {
                    self.log.expired = self.log.expired.max(Log::number(entry.key));
                }
                Ok(Some(entry)) => self
                    .writer
                    .add(&entry)
                    .into_iter()
                    .for_each(|segment| self.log.run.push(segment)),
                Ok(None) => self.tail = None,
                Err(Unread::Miss) => return Err(Unread::Miss),
                Err(Unread::Failed) => self.keep_tail(pager),
            }
        }
        Ok(())
    }

    /// Keeps the end of the log as it is, unless it is copied already.
    pub fn keep_tail(&mut self, pager: &Rc<Pager>) {
        if let Some((whole, _)) = self.tail.take() {
            (self.log.run, self.writer) = (whole, RunWriter::new(pager, false));
        }
    }

    /// Appends an entry, or completes the last segment if there is none. Returns whether the log has a new segment.
    pub fn add(&mut self, entry: Option<&Entry<'_>>) -> bool {
        let segment = match entry {
            Some(entry) => self.writer.add(entry),
            None => self.writer.finish(),
        };
        segment.map(|segment| self.log.run.push(segment)).is_some()
    }
}
