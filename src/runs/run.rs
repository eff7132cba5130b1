//! A run: segments with ascending keys.

use super::prefixes::Prefixes;
use super::{Segment, SegmentPool, Sums, Unread};
use crate::fields::{Decoder, Encoder, FieldError, require};
use crate::value::key::OrderedBytes;
use std::rc::Rc;

/// The field before a run with compressed segments, which has the length of each before compression. It is required, so that an earlier
/// release rejects the catalog instead of reporting damaged blocks.
pub(super) const PLAIN_LENGTHS: u64 = 7;

/// A sorted run. Clones share their segments.
#[derive(Clone, Debug, Default)]
pub struct Run {
    /// With the prefixes of their last keys.
    segments: Option<Rc<(Vec<Rc<Segment>>, Prefixes)>>,
    sums: Sums,
    bytes: u64,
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
            count => self.segments().iter().skip(count).cloned().collect(),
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

    /// The sums of the entries from `key` on. It reads one block.
    pub(super) fn sums_from(&self, key: &[u8]) -> Result<Sums, Unread> {
        let Some([segment, later @ ..]) = self.segments().get(self.position(key)..) else {
            return Ok(Sums::default());
        };
        let head = segment.head()?;
        let at = head.position(key);
        let block = segment.block(&head, at)?;
        segment.note_read(&head, at, &block);
        let entries = (block.position(key)..)
            .map_while(|at| block.entry(at))
            .map(|entry| entry.sums());
        let blocks = head.blocks.iter().skip(at + 1).map(|block| head.sums(block));
        Ok(entries
            .chain(blocks)
            .chain(later.iter().map(|segment| segment.sums))
            .sum())
    }

    /// Appends it as a field with this tag.
    pub(super) fn write(&self, tag: u64, out: &mut Encoder) {
        let segments = || self.segments().iter();
        if segments().any(|segment| segment.bytes != segment.stored_bytes) {
            out.field(PLAIN_LENGTHS, |out| {
                segments().for_each(|segment| out.uint(segment.bytes.into()))
            });
        }
        out.field(tag, |out| segments().for_each(|segment| segment.write(out)));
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
