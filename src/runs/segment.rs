//! A segment: a head and blocks, written once. It is created in memory, and gets a location when a checkpoint stores it.

use super::block::Block;
use super::cache::Cached;
use super::head::Head;
use super::{Pager, Sums, Unread, read_all};
use crate::checksum::crc32c;
use crate::fields::{Decoder, Encoder, FieldError, require};
use crate::ordered::OrderedMap;
use crate::value::key::OrderedBytes;
use std::cell::{Cell, RefCell};
use std::ops::Range;
use std::rc::{Rc, Weak};

/// A segment up to this share of the target size is read whole, which saves the round trip between its head and its blocks.
const SMALL_SHARE: usize = 32;

/// The storage key of a segment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SegmentName {
    /// The number of the checkpoint that wrote it. All leftovers of an interrupted checkpoint share it, so one listing finds them.
    pub checkpoint: u64,
    /// The epoch of its writer.
    pub epoch: u64,
    /// Counts the segments of that epoch.
    pub number: u64,
}

/// Where and how a segment is stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Location {
    /// Its key.
    pub name: SegmentName,
    /// Its length.
    pub bytes: u32,
    /// The length of the values into which it is divided; 0 for a single value.
    pub part_bytes: u32,
    /// Whether the host encrypted it.
    pub is_encrypted: bool,
}

impl Location {
    /// Appends it.
    pub fn write(&self, out: &mut Encoder) {
        let SegmentName {
            checkpoint,
            epoch,
            number,
        } = self.name;
        for value in [
            checkpoint,
            epoch,
            number,
            self.bytes.into(),
            self.part_bytes.into(),
            self.is_encrypted.into(),
        ] {
            out.uint(value);
        }
    }

    /// Reads what [`Location::write`] wrote.
    ///
    /// # Errors
    /// [`FieldError::Malformed`]
    pub fn read(input: &mut Decoder<'_>) -> Result<Location, FieldError> {
        Ok(Location {
            name: SegmentName {
                checkpoint: input.uint()?,
                epoch: input.uint()?,
                number: input.uint()?,
            },
            bytes: input.u32()?,
            part_bytes: input.u32()?,
            is_encrypted: input.uint()? != 0,
        })
    }
}

/// An immutable part of a run.
#[derive(Debug)]
pub struct Segment {
    pub(super) pager: Rc<Pager>,
    /// Its last key.
    pub last: OrderedBytes,
    /// The sums of its entries.
    pub sums: Sums,
    /// Its length.
    pub bytes: u32,
    head_bytes: u32,
    head_checksum: u32,
    location: Cell<Option<Location>>,
    head: RefCell<Weak<Head>>,
    /// Present until it is stored, and in a resident database.
    kept: RefCell<Option<Loaded>>,
}

/// Holds a whole segment in memory.
#[derive(Clone, Debug)]
pub struct Loaded {
    head: Rc<Head>,
    blocks: Vec<Rc<Block>>,
}

impl Loaded {
    /// The bytes to store.
    pub fn to_bytes(&self) -> Vec<u8> {
        let blocks = self.blocks.iter().map(|block| &*block.bytes);
        std::iter::once(&*self.head.bytes)
            .chain(blocks)
            .collect::<Vec<_>>()
            .concat()
    }
}

impl Segment {
    /// A new segment, from its encoded head and blocks.
    pub(super) fn new(
        pager: &Rc<Pager>,
        head: &[u8],
        blocks: Vec<Rc<Block>>,
        last: &[u8],
        sums: Sums,
    ) -> Option<Rc<Segment>> {
        let bytes = (head.len() + blocks.iter().map(|block| block.bytes.len()).sum::<usize>()) as u32;
        let Ok(decoded) = Head::read(head, bytes, last).map(Rc::new) else {
            pager.ensure(false, "a head that was just written is well formed");
            return None;
        };
        for (handle, block) in decoded.blocks.iter().zip(&blocks) {
            handle.block.replace(Rc::downgrade(block));
        }
        Some(Rc::new(Segment {
            pager: Rc::clone(pager),
            last: OrderedBytes::new(last),
            sums,
            bytes,
            head_bytes: head.len() as u32,
            head_checksum: crc32c(&[head]),
            location: Cell::new(None),
            head: RefCell::new(Rc::downgrade(&decoded)),
            kept: RefCell::new(Some(Loaded { head: decoded, blocks })),
        }))
    }

    /// Where it is stored; `None` until then.
    pub fn location(&self) -> Option<Location> {
        self.location.get()
    }

    /// Records that it is stored. Its blocks move to the cache if there is room.
    pub fn mark_stored(self: &Rc<Self>, location: Location) {
        self.location.set(Some(location));
        let cache = &self.pager.cache;
        if !self.pager.is_resident()
            && let Some(Loaded { head, blocks }) = self.kept.take()
        {
            cache.insert(self, Cached::Head(head));
            if cache.bytes() + self.bytes as usize <= cache.capacity() && self.pager.has_room(self.bytes as usize) {
                for block in blocks {
                    cache.insert(self, Cached::Block(block));
                }
            }
        }
    }

    /// Appends its description. It must be stored.
    pub(super) fn write(&self, out: &mut Encoder) {
        self.pager
            .ensure(self.location().is_some(), "a catalog lists only stored segments");
        self.location().unwrap_or_default().write(out);
        out.uint(self.head_bytes.into());
        out.uint(self.head_checksum.into());
        out.bytes(self.last.as_bytes());
        self.sums.write(out);
    }

    /// The head, if it is in memory. It requests nothing.
    pub(super) fn cached_head(&self) -> Option<Rc<Head>> {
        self.head.borrow().upgrade()
    }

    pub(super) fn head(self: &Rc<Self>) -> Result<Rc<Head>, Unread> {
        let head = match self.cached_head() {
            Some(head) => head,
            None => {
                let is_small = self.bytes as usize <= self.pager.cache.sizes.segment_bytes / SMALL_SHARE;
                let range = 0..if is_small { self.bytes } else { self.head_bytes };
                self.pager.read_directly(self, &range);
                self.cached_head().ok_or_else(|| self.pager.request(self, range))?
            }
        };
        head.used.set(self.pager.cache.round());
        self.pager.pin(Cached::Head(Rc::clone(&head)));
        Ok(head)
    }

    pub(super) fn block(self: &Rc<Self>, head: &Head, at: usize) -> Result<Rc<Block>, Unread> {
        let handle = head.blocks.get(at).ok_or(Unread::Failed)?;
        if handle.block.borrow().strong_count() == 0 {
            self.pager.read_directly(self, &handle.range);
        } else {
            self.pager.stats.update(|mut stats| {
                stats.hits += 1;
                stats
            });
        }
        let Some(block) = handle.block.borrow().upgrade() else {
            return Err(self.pager.request(self, handle.range.clone()));
        };
        block.used.set(self.pager.cache.round());
        self.pager.pin(Cached::Block(Rc::clone(&block)));
        Ok(block)
    }

    /// Requests a block that a scan is going to need.
    pub(super) fn prefetch(self: &Rc<Self>, head: &Head, at: usize) {
        let Some(handle) = head.blocks.get(at) else { return };
        match handle.block.borrow().upgrade() {
            Some(block) => self.pager.pin(Cached::Block(block)),
            None => drop(self.pager.request(self, handle.range.clone())),
        }
    }

    /// Loads all of it.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn load(self: &Rc<Self>) -> Result<Loaded, Unread> {
        let head = self.head().map_err(|_| self.pager.request(self, 0..self.bytes))?;
        let mut blocks = Vec::with_capacity(head.blocks.len());
        read_all((0..head.blocks.len()).map(|at| self.block(&head, at).map(|block| blocks.push(block))))?;
        Ok(Loaded { head, blocks })
    }

    /// In a resident database, keeps it in memory for the rest of its life.
    pub fn keep_if_resident(&self, loaded: &Loaded) {
        if self.pager.is_resident() {
            self.kept.replace(Some(loaded.clone()));
        }
    }

    /// A copy that has nothing in memory, so that it is read from the storage; `None` if it is not stored.
    pub fn uncached(&self) -> Option<Rc<Segment>> {
        Some(Rc::new(Segment {
            pager: Rc::clone(&self.pager),
            last: self.last.clone(),
            location: Cell::new(Some(self.location()?)),
            head: RefCell::default(),
            kept: RefCell::default(),
            ..*self
        }))
    }

    /// Verifies, caches and pins the bytes of `range`. Returns the ranges that are missing or damaged.
    pub(super) fn install(
        self: &Rc<Self>,
        range: Range<u32>,
        bytes: &[u8],
        pinned: &mut Vec<Cached>,
    ) -> Vec<Range<u32>> {
        let verified = |part: &Range<u32>, checksum: u32| {
            let part = bytes.get(part.start.checked_sub(range.start)? as usize..(part.end - range.start) as usize)?;
            (crc32c(&[part]) == checksum).then_some(part)
        };
        let cache = &self.pager.cache;
        let head = match self.cached_head() {
            Some(head) => head,
            None => {
                let head = verified(&(0..self.head_bytes), self.head_checksum);
                let Some(head) = head.and_then(|head| Head::read(head, self.bytes, self.last.as_bytes()).ok()) else {
                    return vec![range];
                };
                let head = Rc::new(head);
                self.head.replace(Rc::downgrade(&head));
                cache.insert(self, Cached::Head(Rc::clone(&head)));
                head
            }
        };
        head.used.set(cache.round());
        pinned.push(Cached::Head(Rc::clone(&head)));
        // A read this long belongs to a merge or to a bulk load, which would otherwise displace the working set.
        let is_bulk = range.len() > cache.sizes.segment_bytes / 4;
        let first = head.blocks.partition_point(|handle| handle.range.start < range.start);
        let covered = head
            .blocks
            .iter()
            .skip(first)
            .take_while(|handle| handle.range.end <= range.end);
        let mut damaged = Vec::new();
        for handle in covered {
            if let Some(block) = handle.block.borrow().upgrade() {
                pinned.push(Cached::Block(block));
                continue;
            }
            let block = verified(&handle.range, handle.checksum);
            let Some(block) = block
                .and_then(|block| Block::read(block, head.last(handle)).ok())
                .map(Rc::new)
            else {
                damaged.push(handle.range.clone());
                continue;
            };
            handle.block.replace(Rc::downgrade(&block));
            pinned.push(Cached::Block(Rc::clone(&block)));
            if !is_bulk || !self.pager.is_resident() && cache.bytes() < cache.capacity() {
                cache.insert(self, Cached::Block(block));
            }
        }
        damaged
    }
}

/// The segments of a catalogue that is being read. Trees that list the same segment share it.
#[derive(Debug)]
pub struct SegmentPool {
    /// The pager of the database.
    pub pager: Rc<Pager>,
    /// All segments so far.
    pub segments: OrderedMap<SegmentName, Rc<Segment>>,
}

impl SegmentPool {
    /// Reads what [`Segment::write`] wrote.
    pub(super) fn read(&mut self, input: &mut Decoder<'_>) -> Result<Rc<Segment>, FieldError> {
        let location = Location::read(input)?;
        let segment = Segment {
            pager: Rc::clone(&self.pager),
            bytes: location.bytes,
            location: Cell::new(Some(location)),
            head_bytes: input.u32()?,
            head_checksum: input.u32()?,
            last: OrderedBytes::new(input.bytes()?),
            sums: Sums::read(input)?,
            head: RefCell::default(),
            kept: RefCell::default(),
        };
        require((1..segment.bytes).contains(&segment.head_bytes))?;
        Ok(Rc::clone(
            self.segments.get_or_insert_with(location.name, || Rc::new(segment)),
        ))
    }
}
