//! The block cache, with CLOCK eviction. Several databases may share one.
//!
//! Segments refer to their blocks weakly, so a block stays readable while the cache, a scan or a pin holds it. Unless memory is scarce,
//! eviction happens only when a round of loading begins or ends, and spares what was read since the last eviction.

use super::Segment;
use super::block::Block;
use super::head::Head;
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::{Rc, Weak};

/// The target sizes of new blocks and segments.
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
            block_bytes: 8 * 1024,
            segment_bytes: 2 * 1024 * 1024,
        }
    }
}

/// The heads and blocks that stay in memory for later reads.
#[derive(Debug)]
pub struct Cache {
    capacity: usize,
    /// Tests use small ones.
    pub sizes: Sizes,
    bytes: Cell<usize>,
    /// The part of them in heads.
    head_bytes: Cell<usize>,
    round: Cell<u32>,
    ring: RefCell<VecDeque<Slot>>,
}

#[derive(Debug)]
pub(super) enum Cached {
    Head(Rc<Head>),
    Block(Rc<Block>),
}

#[derive(Debug)]
struct Slot {
    cached: Cached,
    segment: Weak<Segment>,
    /// The round in which the clock hand last passed it.
    passed: u32,
}

impl Cached {
    fn bytes(&self) -> usize {
        match self {
            Cached::Head(head) => head.memory_bytes(),
            Cached::Block(block) => block.memory_bytes(),
        }
    }

    fn head_bytes(&self) -> usize {
        match self {
            Cached::Head(head) => head.memory_bytes(),
            Cached::Block(_) => 0,
        }
    }

    fn used(&self) -> u32 {
        match self {
            Cached::Head(head) => head.used.get(),
            Cached::Block(block) => block.used.get(),
        }
    }
}

impl Cache {
    /// A capacity of `usize::MAX` makes every database that uses it fully resident.
    pub fn new(capacity: usize, sizes: Sizes) -> Rc<Cache> {
        Rc::new(Cache {
            capacity,
            sizes,
            bytes: Cell::new(0),
            head_bytes: Cell::new(0),
            round: Cell::new(1),
            ring: RefCell::default(),
        })
    }

    /// The configured size, in bytes.
    pub fn capacity(&self) -> usize {
        self.capacity
    }

    /// The current size, in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes.get()
    }

    pub(super) fn round(&self) -> u32 {
        self.round.get()
    }

    pub(super) fn insert(&self, segment: &Rc<Segment>, cached: Cached) {
        self.bytes.set(self.bytes() + cached.bytes());
        self.head_bytes.update(|bytes| bytes + cached.head_bytes());
        self.ring.borrow_mut().push_back(Slot {
            cached,
            segment: Rc::downgrade(segment),
            passed: self.round(),
        });
    }

    /// Evicts down to the capacity, and starts the next round.
    pub(super) fn begin_round(&self) {
        self.evict_to(self.capacity);
        self.round.set(self.round().wrapping_add(1));
    }

    /// Frees half of the cache, because memory is scarce. Returns false if nothing could be freed.
    pub fn shrink(&self) -> bool {
        let before = self.bytes();
        self.evict_to(before / 2);
        if self.bytes() == before {
            self.round.set(self.round().wrapping_add(1));
            self.evict_to(before / 2);
        }
        self.bytes() < before
    }

    fn subtract(&self, evicted: &Cached) {
        self.bytes.set(self.bytes() - evicted.bytes());
        self.head_bytes.update(|bytes| bytes - evicted.head_bytes());
    }

    fn evict_to(&self, bytes: usize) {
        let (mut ring, round) = (self.ring.borrow_mut(), self.round());
        for _ in 0..2 * ring.len() {
            let Some(mut slot) = ring.pop_front_if(|_| self.bytes() > bytes) else {
                return;
            };
            let used = slot.cached.used();
            // Each head saves a round trip for a whole segment, so they may keep half of the cache.
            let is_kept = matches!(slot.cached, Cached::Head(_)) && self.head_bytes.get() <= bytes / 2;
            if is_kept || used == round || used.wrapping_sub(slot.passed).cast_signed() > 0 {
                slot.passed = round;
                ring.push_back(slot);
            } else {
                self.subtract(&slot.cached);
            }
        }
    }

    /// Drops the blocks of segments that no longer exist.
    pub fn purge(&self) {
        self.ring.borrow_mut().retain(|slot| {
            let is_alive = slot.segment.strong_count() > 0;
            if !is_alive {
                self.subtract(&slot.cached);
            }
            is_alive
        });
    }
}
