//! A run: segments with ascending keys.

use super::prefixes::Prefixes;
use super::{Segment, SegmentPool, Sums, Unread};
use crate::fields::{Decoder, Encoder, FieldError, require};
use crate::value::key::{KeyRange, OrderedBytes};
use std::rc::Rc;

/// The field before a run with compressed segments, which has the length of each before compression. It is required, so that an earlier
/// release rejects the catalog instead of reporting damaged blocks.
pub(super) const PLAIN_LENGTHS: u64 = 7;
/// The field after a run with [`Bounds`]. It is required, because the entries outside them are outdated.
pub(super) const BOUNDS: u64 = 9;

/// A sorted run. Clones share their segments.
#[derive(Clone, Debug, Default)]
pub struct Run {
    /// With the prefixes of their last keys.
    segments: Option<Rc<(Vec<Rc<Segment>>, Prefixes)>>,
    /// In the input of a merge, they cover the entries from its position on.
    pub(super) sums: Sums,
    bytes: u64,
    pub(super) bounds: Option<Rc<Bounds>>,
}

/// Restricts a run to some entries of its segments. Only a merge that passes damage creates them.
#[derive(Debug)]
pub(super) struct Bounds {
    pub range: KeyRange,
    /// The sums of the entries after the range.
    pub excess: Sums,
    /// Whether the damage is within the range.
    pub is_retained: bool,
}

impl FromIterator<Rc<Segment>> for Run {
    fn from_iter<I: IntoIterator<Item = Rc<Segment>>>(segments: I) -> Run {
        let mut run = Run::default();
        segments.into_iter().for_each(|segment| run.push(segment));
        run
    }
}

impl Run {
    /// Its segments, in key order.
    pub fn segments(&self) -> &[Rc<Segment>] {
        self.segments.as_deref().map_or(&[], |(segments, _)| segments)
    }

    /// Whether it has no entries.
    pub fn is_empty(&self) -> bool {
        self.segments.is_none()
    }

    /// The sums of its entries.
    pub fn sums(&self) -> Sums {
        self.sums
    }

    /// Its size before compression.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Whether a merge has found it damaged.
    pub(super) fn is_retained(&self) -> bool {
        self.bounds.as_ref().is_some_and(|bounds| bounds.is_retained)
    }

    /// Whether `key` is within its bounds.
    pub(super) fn covers(&self, key: &[u8]) -> bool {
        self.bounds.as_ref().is_none_or(|bounds| bounds.range.contains(key))
    }

    /// The part of `range` within its bounds.
    pub(super) fn clip(&self, range: KeyRange) -> KeyRange {
        match &self.bounds {
            Some(bounds) => range.intersection(bounds.range.clone()),
            None => range,
        }
    }

    /// Whether its first segment is shared with the range that a merge has split off before it.
    pub(super) fn is_remainder(&self) -> bool {
        self.bounds.as_ref().is_some_and(|bounds| bounds.range.to.is_none())
    }

    /// `sums` are those of the entries within the bounds.
    pub(super) fn restrict(&mut self, bounds: Bounds, sums: Sums) {
        (self.bounds, self.sums) = (Some(Rc::new(bounds)), sums);
    }

    /// The input of a merge, with `first` in place of its first `count` segments.
    pub(super) fn spliced(&self, count: usize, mut first: Run) -> Run {
        for segment in self.segments().iter().skip(count) {
            first.push(Rc::clone(segment));
        }
        (first.bounds, first.sums) = (self.bounds.clone().filter(|_| !self.is_remainder()), self.sums);
        first
    }

    /// Appends a segment whose keys follow all others.
    pub fn push(&mut self, segment: Rc<Segment>) {
        self.sums = self.sums + segment.sums;
        self.bytes += u64::from(segment.bytes);
        let (segments, prefixes) = Rc::make_mut(self.segments.get_or_insert_default());
        prefixes.push(segment.last.as_bytes());
        segments.push(segment);
    }

    /// The number of leading segments whose last keys satisfy `is_before`.
    pub(super) fn segments_before(&self, is_before: impl Fn(&[u8]) -> bool) -> usize {
        self.segments()
            .partition_point(|segment| is_before(segment.last.as_bytes()))
    }

    /// The segment that would hold `key`.
    pub(super) fn position(&self, key: &[u8]) -> usize {
        self.segments.as_deref().map_or(0, |(segments, prefixes)| {
            prefixes.position(key, |at| Some(segments.get(at)?.last.as_bytes()))
        })
    }

    /// The run without the leading segments whose last keys satisfy `is_before`.
    pub(super) fn without(&self, is_before: impl Fn(&[u8]) -> bool) -> Run {
        match self.segments_before(is_before) {
            0 => self.clone(),
            count => self.spliced(count, Run::default()),
        }
    }

    /// The first key that does not satisfy `is_before`, which must be monotonic.
    pub(super) fn first_key(&self, is_before: impl Fn(&[u8]) -> bool) -> Result<Option<OrderedBytes>, Unread> {
        let Some(segment) = self.segments().get(self.segments_before(&is_before)) else {
            return Ok(None);
        };
        let head = segment.head()?;
        let block = segment.block(&head, head.partition_point(&is_before).min(head.blocks.len() - 1))?;
        let at = block.partition_point(&is_before).min(block.len() - 1);
        Ok(Some(OrderedBytes::new(block.key(at))))
    }

    /// The sums of the entries from `key` on. It reads one block, unless `key` directly follows one.
    pub(super) fn sums_from(&self, key: &[u8]) -> Result<Sums, Unread> {
        let mut sums = Sums::default();
        match &self.bounds {
            None if key.is_empty() => return Ok(self.sums),
            Some(bounds) if key <= bounds.range.from.as_bytes() => return Ok(self.sums),
            Some(bounds) if bounds.range.contains(key) => sums = sums - bounds.excess,
            Some(_) => return Ok(sums),
            None => {}
        }
        let Some((earlier, [segment, later @ ..])) = self.segments().split_at_checked(self.position(key)) else {
            return Ok(sums);
        };
        sums = later.iter().fold(sums, |sums, segment| sums + segment.sums);
        let follows = |last: &[u8]| key.split_last() == Some((&0, last));
        if earlier.last().is_some_and(|previous| follows(previous.last.as_bytes())) {
            return Ok(sums + segment.sums);
        }
        let head = segment.head()?;
        let at = head.position(key);
        sums = sums + head.sums_from(at);
        if (head.blocks.get(at.wrapping_sub(1))).is_some_and(|previous| follows(head.last(previous))) {
            return Ok(sums);
        }
        let block = segment.block(&head, at)?;
        segment.note_read(&head, at, &block);
        let before = (0..block.position(key)).map_while(|at| block.entry(at));
        Ok(before.fold(sums, |sums, entry| sums - entry.sums()))
    }

    /// Appends it as a field with this tag.
    pub(super) fn write(&self, tag: u64, out: &mut Encoder) {
        let segments = || self.segments().iter();
        for (segment, next) in segments().zip(segments().skip(1)) {
            // No opening would accept the catalog.
            (segment.pager).check_step(segment.last < next.last, "the segments of a run ascend");
        }
        if segments().any(|segment| segment.bytes != segment.stored_bytes) {
            out.field(PLAIN_LENGTHS, |out| {
                segments().for_each(|segment| out.uint(segment.bytes.into()))
            });
        }
        out.field(tag, |out| segments().for_each(|segment| segment.write(out)));
        if let Some(bounds) = &self.bounds {
            out.field(BOUNDS, |out| {
                out.bytes(bounds.range.from.as_bytes());
                out.bytes(bounds.range.to.as_ref().map_or(&[], OrderedBytes::as_bytes));
                bounds.excess.write(out);
                out.uint(bounds.is_retained.into());
                self.sums.write(out);
            });
        }
    }

    /// Reads the content of [`BOUNDS`].
    pub(super) fn read_bounds(&mut self, mut input: Decoder<'_>) -> Result<(), FieldError> {
        let (from, to) = (OrderedBytes::new(input.bytes()?), input.bytes()?);
        let to = (!to.is_empty()).then(|| OrderedBytes::new(to));
        let bounds = Bounds {
            range: KeyRange { from, to },
            excess: Sums::read(&mut input)?,
            is_retained: input.uint()? > 0,
        };
        self.restrict(bounds, Sums::read(&mut input)?);
        Ok(())
    }

    /// `lengths` is the content of a preceding [`PLAIN_LENGTHS`].
    pub(super) fn read(
        mut input: Decoder<'_>,
        mut lengths: Option<Decoder<'_>>,
        pool: &mut SegmentPool,
    ) -> Result<Run, FieldError> {
        let mut run = Run::default();
        while !input.0.is_empty() {
            let segment = pool.read(&mut input, lengths.as_mut().map(Decoder::u32).transpose()?)?;
            require(
                run.segments()
                    .last()
                    .is_none_or(|previous| previous.last < segment.last),
            )?;
            run.push(segment);
        }
        Ok(run)
    }
}
