//! Backfills of stored rows: runs that are computed from other runs, in bounded memory.
//!
//! A new index is derived from the base of its table. A point-in-time restore undoes stored history on top of it. Either way, later changes
//! lie above the result and do not wait for it.
//!
//! ```text
//! field 1 := the base that it starts from
//! field 3 := a tier of its output
//! field 5 := the last key of its input that the output covers
//! field 7 := second:varint log      for a restore
//! ```

use super::{Base, Derivation, Row};
use crate::canary::{Canary, is_in};
use crate::fields::{self, Decoder, Encoder, FieldError, require};
use crate::probe::{Limit, limit, reached};
use crate::runs::{Entry, Log, Pager, Run, RunWriter, Runs, Scan, Segment, SegmentPool, Sums, Unread, Value};
use crate::sort;
use crate::value::key::{KeyRange, OrderedBytes};
use std::cell::{Cell, RefCell};
use std::ops::Range;
use std::rc::Rc;

const UNDER: u64 = 1;
const TIER: u64 = 3;
const POSITION: u64 = 5;
const UNDO: u64 = 7;

/// The input entries of one [`Build::advance`].
const SLICE_ENTRIES: usize = 128;
/// Progress is stored after so many segments of input, because a sparse index may never fill one with output.
const UNSTORED_SEGMENTS: usize = 2;
/// A buffer has this share more capacity for its last entry.
const BUFFER_SLACK_SHARE: usize = 16;
/// Restores of restores nest only while each is incomplete.
const DEPTH_MAX: usize = 64;

/// A backfill. Any reader of its base may advance it.
#[derive(Debug)]
pub struct Build {
    under: Rc<Base>,
    recipe: Recipe,
    state: RefCell<State>,
    /// Set while the cluster advances it in the background.
    pub is_background: Cell<bool>,
}

#[derive(Clone, Debug)]
enum Recipe {
    Index(Derivation),
    /// Undoes the changes after the second.
    Undo(Log, u64),
}

/// The part of a backfill that a checkpoint stores.
#[derive(Clone, Debug, Default)]
pub struct BuildProgress {
    /// Its runs so far.
    pub output: Runs,
    position: Option<OrderedBytes>,
}

#[derive(Debug, Default)]
struct State {
    progress: BuildProgress,
    scan: Option<Scan>,
    buffer: Buffer,
    /// The entries of the current slice so far.
    entries: usize,
    result: Option<Runs>,
}

/// Unsorted output.
#[derive(Debug, Default)]
struct Buffer {
    bytes: Vec<u8>,
    entries: Vec<Buffered>,
    /// The input that it was computed from.
    input_bytes: usize,
    /// The length of `bytes` at which it becomes a run.
    bytes_max: usize,
}

#[derive(Debug)]
struct Buffered {
    key: Range<usize>,
    /// Its end, and its size.
    value: Option<(usize, u32)>,
    replaced: Option<u32>,
}

impl Buffer {
    fn push(&mut self, entry: &Entry<'_>) {
        let (start, length) = (
            self.bytes.len(),
            entry.key.len() + entry.value.map_or(0, |value| value.bytes.len()),
        );
        if start + length >= self.bytes_max {
            // The last entry must not double it.
            self.bytes.reserve_exact(length);
        }
        self.bytes.extend_from_slice(entry.key);
        let key = start..self.bytes.len();
        self.bytes
            .extend_from_slice(entry.value.map_or(&[], |value| value.bytes));
        self.entries.push(Buffered {
            key,
            value: entry.value.map(|value| (self.bytes.len(), value.size)),
            replaced: entry.replaced,
        });
    }

    fn into_run(self, pager: &Rc<Pager>, has_filters: bool) -> Run {
        let slice = |range: Range<usize>| self.bytes.get(range).unwrap_or_default();
        let entries = self.entries.iter().map(|entry| Entry {
            key: slice(entry.key.clone()),
            value: entry.value.map(|(end, size)| Value {
                bytes: slice(entry.key.end..end),
                size,
            }),
            replaced: entry.replaced,
        });
        let mut entries: Vec<(Entry<'_>, usize)> = entries.zip(0..).collect();
        sort::by(&mut entries, |a, b| {
            crate::bytes::compare(a.0.key, b.0.key).then(a.1.cmp(&b.1))
        });
        let merged = entries.chunk_by(|a, b| a.0.key == b.0.key).filter_map(|versions| {
            let replaced = versions.first()?.0.replaced;
            Some(Entry {
                replaced,
                ..versions.last()?.0
            })
        });
        let (mut writer, mut run, mut sums) = (RunWriter::new(pager, has_filters), Run::default(), Sums::default());
        for entry in merged.filter(Entry::has_effect) {
            sums = sums + entry.sums();
            writer.add(&entry).into_iter().for_each(|segment| run.push(segment));
        }
        writer.finish().into_iter().for_each(|segment| run.push(segment));
        pager.check_step(run.sums() == sums, "a backfill writes every entry");
        run
    }
}

impl Build {
    fn new(under: Rc<Base>, recipe: Recipe, progress: BuildProgress) -> Rc<Build> {
        Rc::new(Build {
            under,
            recipe,
            state: RefCell::new(State {
                progress,
                ..State::default()
            }),
            is_background: Cell::new(false),
        })
    }

    pub(super) fn index(table: Rc<Base>, derivation: Derivation) -> Rc<Build> {
        Build::new(table, Recipe::Index(derivation), BuildProgress::default())
    }

    /// The rows at the end of `second`, from a base and the history that leads to it. The suffix of each entry in `history` is a row's key,
    /// its value is the row before a change, and it replaces the row after that change.
    pub fn undo(base: &Base, history: Log, second: u64) -> Rc<Base> {
        let build = Build::new(base.detached(), Recipe::Undo(history, second), BuildProgress::default());
        Rc::new(Base::new(&base.pager, Runs::default(), Some(build)))
    }

    /// The base that it starts from.
    pub(super) fn source(&self) -> &Base {
        &self.under
    }

    /// An independent backfill that continues from its progress, on a copy of that base.
    pub(super) fn resumed_on(&self, under: Rc<Base>) -> Rc<Build> {
        let copy = Build::new(under, self.recipe.clone(), self.progress());
        copy.is_background.set(self.is_background.get());
        copy
    }

    /// The arguments of [`Build::undo`], unless this is the backfill of an index.
    pub fn undo_input(&self) -> Option<(&Base, &Log, u64)> {
        match &self.recipe {
            Recipe::Undo(log, second) => Some((&self.under, log, *second)),
            Recipe::Index(_) => None,
        }
    }

    /// Its runs, once it is complete.
    pub fn result(&self) -> Option<Runs> {
        self.state.borrow().result.clone()
    }

    /// Completes it, and returns its runs.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn complete(&self) -> Result<Runs, Unread> {
        loop {
            match self.result() {
                Some(runs) => return Ok(runs),
                None => self.advance()?,
            }
        }
    }

    /// The totals so far.
    pub(super) fn sums(&self) -> Sums {
        let output = self.state.borrow().progress.output.sums();
        match self.recipe {
            Recipe::Index(_) => output,
            Recipe::Undo(..) => output + self.under.sums(&(0..=u64::MAX)),
        }
    }

    /// The number of rows that it starts from.
    pub fn source_rows(&self) -> i64 {
        self.under.sums(&(0..=u64::MAX)).count
    }

    /// Whether the host meters it, and it needs several parts however few rows it has.
    pub fn has_metered_parts(&self) -> bool {
        let pager = &self.under.pager;
        let part_bytes = UNSTORED_SEGMENTS * pager.cache.sizes.segment_bytes;
        pager.meters_backfills.get() && self.under.sums(&(0..=u64::MAX)).bytes > part_bytes as i64
    }

    /// Whether the base that it starts from is complete.
    pub fn can_start(&self) -> bool {
        self.under.build().is_none()
    }

    /// Whether there is memory for its smallest buffer.
    pub fn has_memory(&self) -> bool {
        self.under.pager.has_room(2 * self.under.pager.buffer_bytes_min())
    }

    /// Its progress so far.
    pub fn progress(&self) -> BuildProgress {
        self.state.borrow().progress.clone()
    }

    /// Lets a merge change the form of its output.
    pub(super) fn edit_output(&self, edit: &mut dyn FnMut(&mut Runs)) {
        edit(&mut self.state.borrow_mut().progress.output);
    }

    /// Processes one slice of its input.
    ///
    /// # Errors
    /// [`Unread`]. Repeating the call completes the same slice. It also fails if there is no memory for its output.
    pub fn advance(&self) -> Result<(), Unread> {
        let under = match self.under.parts() {
            (_, Some(build)) => return build.advance(),
            (runs, None) => runs,
        };
        let (state, pager) = (&mut *self.state.borrow_mut(), &self.under.pager);
        let segment_bytes = pager.cache.sizes.segment_bytes;
        if state.result.is_some() {
            return Ok(());
        }
        if state.buffer.entries.is_empty() {
            let sizes = [pager.buffer_bytes(), pager.buffer_bytes_min()];
            let Some(bytes) = sizes.into_iter().find(|bytes| pager.has_room(2 * bytes)) else {
                // Its own output may hold the memory that it lacks.
                pager.wants_checkpoint.update(|wants| wants || pager.backlog.get() > 0);
                return Err(Unread::Failed);
            };
            state.buffer.bytes_max = bytes;
            // Concurrent backfills must not count on the same free memory.
            let expected = under.bytes().min(bytes as u64) as usize;
            state
                .buffer
                .bytes
                .reserve_exact(expected + expected / BUFFER_SLACK_SHARE);
        }
        let buffer_bytes = state.buffer.bytes_max;
        let position = state.progress.position.as_ref().map(OrderedBytes::as_bytes);
        let scan = state.scan.get_or_insert_with(|| match &self.recipe {
            // Only then are the sums of its input known without a read.
            Recipe::Index(_) if position.is_none() && under.is_settled() => {
                under.scan(&KeyRange::all(), true, buffer_bytes / 2).counting()
            }
            Recipe::Index(_) => under.scan(
                &position.into_iter().fold(KeyRange::all(), KeyRange::after),
                true,
                buffer_bytes / 2,
            ),
            Recipe::Undo(log, _) => log.scan(
                position.into_iter().fold(KeyRange::all(), KeyRange::before),
                false,
                buffer_bytes / 2,
            ),
        });
        // A slice of large rows would be many parts long.
        let input_bytes_max = match pager.meters_backfills.get() {
            true => UNSTORED_SEGMENTS * segment_bytes,
            false => usize::MAX,
        };
        let mut is_done = false;
        while !is_done
            && state.buffer.input_bytes < input_bytes_max
            && state.entries < limit(Limit::BackfillSlice, SLICE_ENTRIES)
            && state.buffer.bytes.len() < buffer_bytes
        {
            is_done = !self.recipe.convert(scan.next_entry()?, &mut state.buffer)?;
            state.entries += 1;
            state.buffer.input_bytes += scan.last_bytes();
        }
        state.entries = 0;
        reached("stop: slice of a backfill", || !is_done);
        let is_overdue = state.buffer.input_bytes >= UNSTORED_SEGMENTS * segment_bytes;
        pager.wants_checkpoint.update(|wants| wants || is_overdue);
        if is_done || is_overdue || state.buffer.bytes.len() >= buffer_bytes {
            let is_hashed = !matches!(&self.recipe, Recipe::Index(derivation) if !derivation.is_hashed());
            let run = std::mem::take(&mut state.buffer).into_run(pager, is_hashed);
            pager.backlog.update(|bytes| bytes.saturating_add(run.bytes() as usize));
            state.progress.output.push(run);
            state.progress.position = scan.last_key().map(OrderedBytes::new);
            reached("stop: buffer of a backfill", || !is_done);
            if is_in(Canary::BackfillSkipsRow) && !is_done {
                scan.next_entry()?;
            }
        }
        if is_done {
            let is_whole = scan.consumed_sums().is_none_or(|read| read == under.sums());
            pager.check_step(is_whole, "a backfill reads every row");
            state.scan = None;
            state.result = Some(match self.recipe {
                Recipe::Index(_) => state.progress.output.clone(),
                Recipe::Undo(..) => under.below(&state.progress.output),
            });
        }
        Ok(())
    }

    /// Visits the segments of its input.
    pub(super) fn sources(&self, visit: &mut dyn FnMut(&Rc<Segment>)) {
        self.under.segments(visit);
        if let Recipe::Undo(log, _) = &self.recipe {
            log.segments().iter().for_each(visit);
        }
    }

    pub(super) fn write(&self, progress: Option<&BuildProgress>, out: &mut Encoder) {
        out.field(UNDER, |out| self.under.write(None, out));
        if let Some(BuildProgress {
            output,
            position: Some(position),
        }) = progress
        {
            output.write(TIER, out);
            out.field(POSITION, |out| out.0.extend_from_slice(position.as_bytes()));
        }
        if let Recipe::Undo(log, second) = &self.recipe {
            out.field(UNDO, |out| {
                out.uint(*second);
                log.write(out);
            });
        }
    }

    pub(super) fn read(
        mut input: Decoder<'_>,
        derivation: Option<&Derivation>,
        pool: &mut SegmentPool,
        depth: usize,
    ) -> Result<Rc<Build>, FieldError> {
        require(depth < DEPTH_MAX)?;
        let (mut under, mut progress) = (None, BuildProgress::default());
        let mut recipe = derivation.cloned().map(Recipe::Index);
        while let Some((tag, mut content)) = input.field()? {
            match tag {
                UNDER => under = Some(Base::read_nested(content, None, pool, depth + 1)?),
                TIER => progress.output.read_tier(content, pool)?,
                POSITION => progress.position = Some(OrderedBytes::new(content.0)),
                UNDO => {
                    let second = content.uint()?;
                    recipe = Some(Recipe::Undo(Log::read(content, pool)?, second));
                }
                _ => fields::skip(tag)?,
            }
        }
        let (under, recipe) = under.zip(recipe).ok_or(FieldError::Malformed)?;
        Ok(Build::new(under, recipe, progress))
    }
}

impl Recipe {
    /// Buffers the output for one input entry. Returns false at the end of the input.
    fn convert(&self, entry: Option<Entry<'_>>, buffer: &mut Buffer) -> Result<bool, Unread> {
        match (self, entry) {
            (Recipe::Index(derivation), Some(entry)) => {
                let row = entry.value.map(|value| Row::decode(entry.key, value)).transpose()?;
                if let Some(row) = row.and_then(|row| derivation.entry(&row)) {
                    buffer.push(&Entry {
                        key: row.key(),
                        value: Some(row.value()),
                        replaced: None,
                    });
                }
            }
            (Recipe::Undo(log, second), Some(entry)) if log.time(entry.key) > *second => {
                let key = Log::suffix(entry.key);
                buffer.push(&Entry { key, ..entry });
            }
            (Recipe::Index(_) | Recipe::Undo(..), _) => return Ok(false),
        }
        Ok(true)
    }
}
