//! Encodes and compresses the segments of a run, without the cache.

use super::head::{self, KeyHashes};
use super::{Entry, Pager, Segment, Sums, block};
use crate::bytes;
use crate::compression::Compressor;
use crate::fields::Encoder;
use std::rc::Rc;

/// A block below this share of the target size is not compressed.
const SHORT_BLOCK_SHARE: usize = 4;

/// Encodes entries with ascending keys as segments.
#[derive(Debug)]
pub struct RunWriter {
    pub(super) pager: Rc<Pager>,
    has_filters: bool,
    last: Vec<u8>,
    pub(super) block_bytes: usize,
    block: Encoder,
    block_sums: Sums,
    compressor: Compressor,
    segment: PartialSegment,
}

#[derive(Debug, Default)]
struct PartialSegment {
    blocks: Vec<u8>,
    plain_bytes: usize,
    handles: Encoder,
    plain_lengths: Encoder,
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
            block_bytes: pager.cache.sizes.block_bytes,
            compressor: Compressor::default(),
            segment: PartialSegment::default(),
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
            let KeyHashes { partition, whole } = KeyHashes::of(entry.key);
            if self.segment.hashes.last() != Some(&partition) {
                self.segment.hashes.push(partition);
            }
            self.segment.keys.push(whole);
        }
        let previous: &[u8] = if self.block.0.is_empty() { &[] } else { &self.last };
        block::write_entry(entry, previous, &mut self.block);
        self.block_sums = self.block_sums + entry.sums();
        self.last.clear();
        self.last.extend_from_slice(entry.key);
        if self.block.0.len() < self.block_bytes {
            return None;
        }
        self.end_block();
        let (segment, pager) = (&self.segment, &self.pager);
        let is_full = segment.plain_bytes >= pager.cache.sizes.segment_bytes
            || segment.handles.0.len() + segment.blocks.len() >= pager.segment_bytes.get();
        is_full.then(|| self.finish())?
    }

    #[inline(never)]
    fn end_block(&mut self) {
        let (plain, segment) = (&self.block.0, &mut self.segment);
        if plain.is_empty() {
            return;
        }
        let compresses = self.pager.compresses.get() && plain.len() >= self.block_bytes / SHORT_BLOCK_SHARE;
        let compressed = compresses.then(|| self.compressor.compress(plain)).flatten();
        let stored = compressed.unwrap_or(plain);
        head::write_handle(stored, &self.last, self.block_sums, &mut segment.handles);
        segment.plain_lengths.uint(compressed.map_or(0, |_| plain.len() as u64));
        segment.blocks.extend_from_slice(stored);
        segment.plain_bytes += plain.len();
        segment.sums = segment.sums + std::mem::take(&mut self.block_sums);
        self.block.0.clear();
    }

    /// Completes the current segment, unless it is empty.
    pub fn finish(&mut self) -> Option<Rc<Segment>> {
        self.end_block();
        let done = std::mem::take(&mut self.segment);
        // A checkpoint keeps the writers of all its logs.
        (self.block, self.compressor) = Default::default();
        (!done.blocks.is_empty()).then(|| {
            let head = head::write(&done.handles.0, &done.plain_lengths.0, &done.hashes, &done.keys);
            Segment::new(
                &self.pager,
                &head,
                &done.blocks,
                done.plain_bytes,
                &self.last,
                done.sums,
            )
        })
    }
}
