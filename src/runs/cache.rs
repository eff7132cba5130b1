//! One capacity and eviction policy for the heads, blocks and rows of a database.
//!
//! The policy follows S3-FIFO. A block enters a short probation queue, and moves to the main queue only if range reads return to it. So
//! neither a scan nor the neighbours of hot rows displace the working set. In the main queue, each hit earns another pass, up to a limit.
//!
//! Indexes refer to their entries weakly, so an entry stays readable while the cache, a scan or a pin holds it. Unless memory is scarce,
//! eviction happens only between requests and rounds of loading, and spares what was read since the last eviction.

use super::Segment;
use super::block::Block;
use super::head::Head;
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::fmt::Debug;
use std::rc::{Rc, Weak};

/// In a full cache, the probation queue keeps this share.
const PROBATION_SHARE: usize = 16;
const HITS_MAX: u8 = 3;
/// The cache remembers as many misses as it holds rows of this size.
const ROW_BYTES: usize = 1024;
/// The unit of the cache's clock.
const TICK_BYTES: usize = 256;

/// The target sizes of new blocks and segments, before compression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sizes {
    /// A block ends with the entry that reaches this size.
    pub block_bytes: usize,
    /// A segment ends with the block that reaches this size.
    pub segment_bytes: usize,
}

impl Default for Sizes {
    fn default() -> Self {
        Sizes {
            block_bytes: 3584,
            segment_bytes: 2 * 1024 * 1024,
        }
    }
}

/// The reads of one entry.
#[derive(Clone, Debug, Default)]
pub struct Usage {
    /// The round of the last one.
    round: Cell<u32>,
    hits: Cell<u8>,
}

impl Usage {
    fn count_hit(&self) {
        self.hits.update(|hits| HITS_MAX.min(hits + 1));
    }
}

/// A decoded row. The layer above defines it, and keeps its index.
pub trait CachedRow: Debug {
    /// Its reads.
    fn usage(&self) -> &Usage;
    /// Its size, which must not change.
    fn memory_bytes(&self) -> usize;
    /// Whether no read can find it any more.
    fn is_obsolete(&self) -> bool;
}

/// The heads, blocks and rows that stay in memory for later reads.
#[derive(Debug)]
pub struct Cache {
    capacity: usize,
    /// Tests use small ones.
    pub sizes: Sizes,
    /// Orders the caches of a process. The host sets it.
    pub last_use: Cell<u64>,
    head_bytes: Cell<usize>,
    round: Cell<u32>,
    /// Advances with the bytes that are inserted.
    clock: Cell<u32>,
    has_evicted: Cell<bool>,
    /// A bit for each row that has missed, and their number. It is cleared when an eighth is set, like the doorkeeper of TinyLFU.
    missed: RefCell<(Vec<u8>, usize)>,
    probation: Queue,
    main: Queue,
}

#[derive(Clone, Debug)]
pub(super) enum Cached {
    Head(Rc<Head>),
    Block(Rc<Block>),
    Row(Rc<dyn CachedRow>),
}

#[derive(Debug)]
struct Slot {
    cached: Cached,
    /// That of a head or a block.
    segment: Weak<Segment>,
    bytes: usize,
}

#[derive(Debug, Default)]
struct Queue {
    slots: RefCell<VecDeque<Slot>>,
    bytes: Cell<usize>,
}

impl Queue {
    #[inline(never)]
    fn push(&self, slot: Slot) {
        self.bytes.update(|bytes| bytes + slot.bytes);
        self.slots.borrow_mut().push_back(slot);
    }

    fn pop(&self) -> Option<Slot> {
        let slot = self.slots.borrow_mut().pop_front()?;
        self.bytes.update(|bytes| bytes - slot.bytes);
        Some(slot)
    }

    fn len(&self) -> usize {
        self.slots.borrow().len()
    }
}

impl Cached {
    pub fn bytes(&self) -> usize {
        match self {
            Cached::Head(head) => head.memory_bytes(),
            Cached::Block(block) => block.memory_bytes(),
            Cached::Row(row) => row.memory_bytes(),
        }
    }

    pub fn usage(&self) -> &Usage {
        match self {
            Cached::Head(head) => &head.usage,
            Cached::Block(block) => &block.usage,
            Cached::Row(row) => row.usage(),
        }
    }
}

impl Slot {
    fn head_bytes(&self) -> usize {
        usize::from(matches!(self.cached, Cached::Head(_))) * self.bytes
    }

    fn is_obsolete(&self) -> bool {
        match &self.cached {
            Cached::Head(_) | Cached::Block(_) => self.segment.strong_count() == 0,
            Cached::Row(row) => row.is_obsolete(),
        }
    }
}

impl Cache {
    /// A capacity of `usize::MAX` makes every database that uses it fully resident.
    pub fn new(capacity: usize, sizes: Sizes) -> Rc<Cache> {
        Rc::new(Cache {
            capacity,
            sizes,
            last_use: Cell::new(0),
            head_bytes: Cell::new(0),
            round: Cell::new(1),
            clock: Cell::new(1),
            has_evicted: Cell::new(false),
            missed: RefCell::default(),
            probation: Queue::default(),
            main: Queue::default(),
        })
    }

    /// The configured size, in bytes.
    pub fn capacity(&self) -> usize {
        self.capacity
    }

    /// The current size, in bytes.
    pub fn bytes(&self) -> usize {
        self.probation.bytes.get() + self.main.bytes.get()
    }

    /// Whether a row that was read from a tree of this size should be cached. While all blocks fit, it would only be a second copy.
    /// Nothing is evicted during a request, so one may exceed the capacity only by a little.
    pub fn wants_row(&self, tree_bytes: impl FnOnce() -> u64) -> bool {
        let has_room = self.bytes().saturating_sub(self.capacity) < self.sizes.segment_bytes;
        has_room && (self.has_evicted.get() || tree_bytes() > self.capacity as u64)
    }

    /// Records the miss of a row. Returns whether the cache has room for it, or has seen it miss recently.
    pub(super) fn note_miss(&self, hash: u32) -> bool {
        if self.bytes() < self.capacity - self.capacity / PROBATION_SHARE {
            return true;
        }
        let (bits, count) = &mut *self.missed.borrow_mut();
        if *count >= bits.len() {
            (*bits, *count) = (vec![0; self.capacity / ROW_BYTES + 1], 0);
        }
        let (at, mask) = (hash as usize % bits.len(), 1 << (hash >> 29));
        let is_known = bits[at] & mask != 0;
        bits[at] |= mask;
        *count += usize::from(!is_known);
        is_known
    }

    /// Adds a row.
    pub fn insert_row(&self, row: Rc<dyn CachedRow>, is_on_probation: bool) {
        self.enqueue(is_on_probation, Weak::new(), Cached::Row(row));
    }

    pub(super) fn insert(&self, segment: Weak<Segment>, cached: Cached) {
        self.enqueue(matches!(cached, Cached::Block(_)), segment, cached);
    }

    #[inline(never)]
    fn enqueue(&self, is_on_probation: bool, segment: Weak<Segment>, cached: Cached) {
        let bytes = cached.bytes() + size_of::<Slot>();
        let slot = Slot { cached, segment, bytes };
        self.head_bytes.update(|total| total + slot.head_bytes());
        (self.clock).update(|clock| clock.wrapping_add(bytes.div_ceil(TICK_BYTES) as u32));
        let queue = if is_on_probation { &self.probation } else { &self.main };
        queue.push(slot);
    }

    /// Records a read. At most one in each round counts as a hit.
    pub(super) fn touch(&self, usage: &Usage, is_hit: bool) {
        if usage.round.replace(self.round.get()) != self.round.get() && is_hit {
            usage.count_hit();
        }
    }

    /// Counts a hit if the main queue would have kept a block since its `last` read. That time outlives the block. Reads within the span
    /// of the probation queue count as one, because each page of a scan returns to the blocks of the previous one.
    pub(super) fn note_block_read(&self, usage: &Usage, last: &Cell<u32>) {
        let (now, span) = (self.clock.get(), self.capacity / TICK_BYTES);
        let age = (last.get() != 0).then(|| now.wrapping_sub(last.get()) as usize);
        if age.is_none_or(|age| age > span / PROBATION_SHARE) {
            last.set(now);
            if age.is_some_and(|age| age <= span) {
                usage.count_hit();
            }
        }
    }

    /// Evicts down to the capacity, and starts the next round.
    pub(super) fn begin_round(&self) {
        if self.bytes() > self.capacity {
            self.evict_to(self.capacity);
        }
        self.round.update(|round| round.wrapping_add(1));
    }

    /// Frees about so many bytes, because memory is scarce. Returns false if nothing could be freed.
    #[cold]
    pub fn shrink_by(&self, bytes: usize) -> bool {
        let before = self.bytes();
        self.evict_to(before.saturating_sub(bytes));
        if self.bytes() == before {
            self.round.update(|round| round.wrapping_add(1));
            self.evict_to(before.saturating_sub(bytes));
        }
        for queue in [&self.probation, &self.main] {
            if queue.len() == 0 {
                queue.slots.take();
            }
        }
        self.bytes() < before
    }

    #[inline(never)]
    fn evict_to(&self, bytes: usize) {
        // The next eviction takes what is spared on probation. The main queue must not pay for it.
        let (mut unseen, mut spared) = (self.probation.len(), 0);
        for _ in 0..usize::from(HITS_MAX + 2) * (unseen + self.main.len()) {
            if self.bytes() - spared <= bytes {
                return;
            }
            let is_probation = unseen > 0 && self.probation.bytes.get() - spared > bytes / PROBATION_SHARE;
            let queue = if is_probation { &self.probation } else { &self.main };
            let Some(slot) = queue.pop() else { return };
            unseen -= usize::from(is_probation);
            let Usage { round, hits } = slot.cached.usage();
            // Each head saves a round trip for a whole segment, so they may keep half of the cache.
            if *round == self.round || slot.head_bytes() > 0 && self.head_bytes.get() <= bytes / 2 {
                spared += usize::from(is_probation) * slot.bytes;
                queue.push(slot);
            } else if hits.replace(hits.get().saturating_sub(1)) > 0 {
                self.main.push(slot);
            } else {
                self.head_bytes.update(|total| total - slot.head_bytes());
                self.has_evicted.set(true);
            }
        }
    }

    /// Drops what no read can find any more, and evicts for the rows that a checkpoint has added.
    pub fn purge(&self) {
        for queue in [&self.probation, &self.main] {
            for slot in (0..queue.len()).filter_map(|_| queue.pop()) {
                if slot.is_obsolete() {
                    self.head_bytes.update(|total| total - slot.head_bytes());
                } else {
                    queue.push(slot);
                }
            }
        }
        self.evict_to(self.capacity);
    }
}
