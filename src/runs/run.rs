//! A run: segments with ascending keys. [`RunWriter`] produces them.

use super::block::{self, Block};
use super::head::{self, HASH_BYTES};
use super::{Entry, Pager, Segment, SegmentPool, Sums, Unread, filter};
use crate::bytes;
use crate::fields::{Decoder, Encoder, FieldError, require};
use crate::value::key::OrderedBytes;
use std::rc::Rc;

/// A sorted run. Clones share their segments.
#[derive(Clone, Debug, Default)]
pub struct Run {
    segments: Option<Rc<Vec<Rc<Segment>>>>,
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
        self.segments.as_deref().map_or(&[], Vec::as_slice)
    }

    /// Whether it has no entries.
    pub fn is_empty(&self) -> bool {
        self.segments.is_none()
    }

    /// The sums of its entries.
    pub fn sums(&self) -> Sums {
        self.sums
    }

    /// Its stored size.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Appends a segment whose keys follow all others.
    pub fn push(&mut self, segment: Rc<Segment>) {
        self.sums = self.sums + segment.sums;
        self.bytes += u64::from(segment.bytes);
        Rc::make_mut(self.segments.get_or_insert_default()).push(segment);
    }

    /// The number of leading segments whose last keys satisfy `is_before`.
    pub(super) fn segments_before(&self, is_before: impl Fn(&[u8]) -> bool) -> usize {
        self.segments()
            .partition_point(|segment| is_before(segment.last.as_bytes()))
    }

    /// The segment that would hold `key`.
    pub(super) fn position(&self, key: &[u8]) -> usize {
        self.segments_before(|last| bytes::compare(last, key).is_lt())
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
        let entries = (block.position(key)..)
            .map_while(|at| block.entry(at))
            .map(|entry| entry.sums());
        let blocks = head.blocks.iter().skip(at + 1).map(|block| head.sums(block));
        Ok(entries
            .chain(blocks)
            .chain(later.iter().map(|segment| segment.sums))
            .sum())
    }

    pub(super) fn write(&self, out: &mut Encoder) {
        self.segments().iter().for_each(|segment| segment.write(out));
    }

    pub(super) fn read(mut input: Decoder<'_>, pool: &mut SegmentPool) -> Result<Run, FieldError> {
        let mut run = Run::default();
        while !input.0.is_empty() {
            let segment = pool.read(&mut input)?;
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

/// Encodes entries with ascending keys as segments.
#[derive(Debug)]
pub struct RunWriter {
    pub(super) pager: Rc<Pager>,
    has_filters: bool,
    last: Vec<u8>,
    block: Encoder,
    block_sums: Sums,
    blocks: Vec<Rc<Block>>,
    handles: Encoder,
    bytes: usize,
    sums: Sums,
    hashes: Vec<u64>,
    keys: Vec<u64>,
}

impl RunWriter {
    /// Filters help only in trees that are searched by key or by partition hash.
    pub fn new(pager: &Rc<Pager>, has_filters: bool) -> Self {
        RunWriter {
            pager: Rc::clone(pager),
            has_filters,
            last: Vec::new(),
            block: Encoder::default(),
            block_sums: Sums::default(),
            blocks: Vec::new(),
            handles: Encoder::default(),
            bytes: 0,
            sums: Sums::default(),
            hashes: Vec::new(),
            keys: Vec::new(),
        }
    }

    /// Whether nothing was added yet.
    pub(super) fn is_new(&self) -> bool {
        self.last.is_empty()
    }

    /// Appends an entry. Returns a segment if this has completed one.
    pub fn add(&mut self, entry: &Entry<'_>) -> Option<Rc<Segment>> {
        if entry.value.is_none() && entry.replaced.is_none() {
            return None;
        }
        if !self.last.is_empty() && bytes::compare(&self.last, entry.key).is_ge() {
            self.pager.ensure(false, "the keys of a run ascend");
            return None;
        }
        if self.has_filters {
            let hash = filter::hash(entry.key.get(..HASH_BYTES).unwrap_or(entry.key));
            if self.hashes.last() != Some(&hash) {
                self.hashes.push(hash);
            }
            self.keys.push(filter::hash(entry.key));
        }
        let previous: &[u8] = if self.block.0.is_empty() { &[] } else { &self.last };
        block::write_entry(entry, previous, &mut self.block);
        self.block_sums = self.block_sums + entry.sums();
        self.last.clear();
        self.last.extend_from_slice(entry.key);
        if self.block.0.len() >= self.pager.cache.sizes.block_bytes {
            self.end_block();
        }
        if self.bytes >= self.pager.segment_bytes.get() {
            self.finish()
        } else {
            None
        }
    }

    fn end_block(&mut self) {
        if self.block.0.is_empty() {
            return;
        }
        let Ok(block) = Block::read(&self.block.0, &self.last) else {
            return self.pager.ensure(false, "a block that was just written is well formed");
        };
        head::write_handle(&block.bytes, &self.last, self.block_sums, &mut self.handles);
        self.bytes += block.bytes.len();
        self.sums = self.sums + std::mem::take(&mut self.block_sums);
        self.blocks.push(Rc::new(block));
        self.block.0.clear();
    }

    /// Completes the current segment, unless it is empty.
    pub fn finish(&mut self) -> Option<Rc<Segment>> {
        self.end_block();
        let next = RunWriter {
            last: self.last.clone(),
            ..RunWriter::new(&self.pager, self.has_filters)
        };
        let done = std::mem::replace(self, next);
        (!done.blocks.is_empty()).then(|| {
            let head = head::write(&done.handles.0, &done.hashes, &done.keys);
            Segment::new(&done.pager, &head, done.blocks, &done.last, done.sums)
        })?
    }
}
