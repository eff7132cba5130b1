//! Wasm memory, which ends: by its nature at 4 GB, earlier where the host or the options say so. All engines of a process share it.
//!
//! An allocation that finds no room traps, and a trap ends the database. So near the end a region asks before it grows, and
//! [`Memory`] looks for as much room, and for a reserve beside it. The reserve is what any request may take while it is carried out.
//! It also makes up for estimates that are too low, since it has to be there again before the next request that grows.
//!
//! Memory grows in pages, and the allocator asks for no more than it needs. But each growth detaches every view that JavaScript holds, and is
//! a reason for V8 to collect all garbage: grown by a thirty-second each time, a process with many objects took twice as long to fill a database.
//! So whenever memory has grown, an eighth of it is asked for at once and given back to the allocator. Growth is then geometric,
//! and a database that fills up detaches views a few dozen times rather than thousands.
//!
//! The same shows where the host's memory ends. The eighth is asked for again once half of it may be written, so the end is found while
//! there is room. Then every database of the process looks before it grows.

use super::budget::Budget;
use super::paging::shrink_caches;
use crate::executor::{HostMemory, MemoryEstimate};
use core::arch::wasm32::memory_size;
use std::cell::Cell;

const PAGE_BYTES: usize = 64 * 1024;
/// What 32 bits can address.
const PAGES_MAX: usize = 1 << 16;
/// One part in this many of the memory is kept as room to grow. Memory would grow more often by a smaller share, and be wasted by a larger one.
const SHARE: usize = 8;
/// The reserve is an eighth of the limit, within these bounds: a reply of 16 MB takes some 100 MB until it is JSON over HTTP.
const RESERVE_BYTES_MIN: usize = 16 * 1024 * 1024;
const RESERVE_BYTES_MAX: usize = 256 * 1024 * 1024;
/// The reserve under a limit that is above the budget. That limit is the isolate's: an allocation beyond it does not trap.
const ISOLATE_RESERVE_BYTES: usize = 4 * 1024 * 1024;
/// Other databases are freed so far below the size at which writes are rejected. That keeps the reserve in one piece.
const EVICTION_MARGIN_BYTES: usize = 2 * 1024 * 1024;
/// Room is looked for in pieces as large as an item, since what a full memory has left lies between items.
const PIECE_BYTES: usize = 400 * 1024;
/// A search that must not grow the memory much looks for so many adjacent parts of a buffer.
const EXTENT_PARTS: usize = 16;
/// The most that the allocator puts between adjacent allocations.
const HEADER_BYTES: u64 = 32;

/// What all databases of the process know of the memory that they share.
#[derive(Debug)]
struct Shared {
    /// Its size when room was last looked for.
    pages: Cell<usize>,
    /// How much may be written before room is looked for again: half of what was there.
    unspent_bytes: Cell<usize>,
    /// The size at which the host had no more to give.
    end_pages: Cell<usize>,
}

thread_local! {
    static SHARED: Shared = const {
        Shared {
            pages: Cell::new(0),
            unspent_bytes: Cell::new(0),
            end_pages: Cell::new(PAGES_MAX),
        }
    };
}

impl Shared {
    /// Whether there is room to write so much without a look, and to gather so much.
    fn spend(&self, bytes: usize, buffer: usize) -> bool {
        let left = self.unspent_bytes.get().checked_sub(bytes);
        self.unspent_bytes.set(left.unwrap_or(0));
        left.is_some_and(|left| left >= buffer)
    }

    /// Makes room to grow, and for `growth` at once. Returns false if the host has not as much.
    fn make_room(&self, growth: usize) -> bool {
        let size = memory_size(0);
        let spare = size / SHARE * PAGE_BYTES;
        let has_room = take(spare.saturating_add(growth)).is_some();
        if !has_room && take(spare).is_none() {
            self.end_pages.set(size);
        }
        self.pages.set(memory_size(0));
        self.unspent_bytes.set(spare / 2);
        has_room
    }
}

/// Memory as one database sees it: it may have a limit of its own.
#[derive(Debug)]
pub struct Memory {
    limit_pages: usize,
    /// From this size on, the limit is near.
    near_pages: usize,
    reserve_bytes: usize,
    budget: Option<Budget>,
}

impl Memory {
    /// Memory that is to end at `limit_bytes`, or where it ends by itself.
    pub fn new(limit_bytes: Option<f64>) -> Self {
        let limit_pages = limit_bytes.map_or(PAGES_MAX, |bytes| (bytes / PAGE_BYTES as f64) as usize);
        let limit_pages = limit_pages.min(PAGES_MAX);
        let reserve_bytes = (limit_pages / 8 * PAGE_BYTES).clamp(RESERVE_BYTES_MIN, RESERVE_BYTES_MAX);
        Memory {
            limit_pages,
            near_pages: limit_pages.saturating_sub(2 * reserve_bytes / PAGE_BYTES),
            reserve_bytes,
            budget: None,
        }
    }

    /// The same memory for a database that has others freed before it grows beyond the budget. An empty database takes memory, too, so
    /// this may free some at once.
    pub fn with_budget(mut self, budget: Budget) -> Self {
        self.near_pages = match budget.bytes {
            Some(bytes) => {
                self.reserve_bytes = ISOLATE_RESERVE_BYTES;
                (bytes as usize).saturating_sub(RESERVE_BYTES_MIN) / PAGE_BYTES
            }
            None => self.near_pages.saturating_sub(EVICTION_MARGIN_BYTES / PAGE_BYTES),
        };
        if memory_size(0) >= self.near_pages {
            budget.reclaim(0, bytes_of(self.near_pages));
        }
        self.budget = Some(budget);
        self
    }

    /// Makes room to grow if memory has grown since that was last done, or if `growth` may take what there was.
    pub fn keep_room(&self, growth: usize) {
        SHARED.with(|shared| {
            let has_room = shared.spend(growth, 0) && memory_size(0) == shared.pages.get();
            if !has_room && memory_size(0) < self.scarce_pages() {
                shared.make_room(0);
            }
        });
    }

    /// From this size on, room is looked for before anything grows.
    fn scarce_pages(&self) -> usize {
        self.near_pages.min(SHARED.with(|shared| shared.end_pages.get()))
    }

    /// Where the host's memory ends early, as much is left as was unspent when that was found: half of a share.
    fn reserve_bytes(&self) -> usize {
        let left = SHARED.with(|shared| shared.end_pages.get()) / SHARE / 2 * PAGE_BYTES;
        left.min(self.reserve_bytes)
    }

    /// Whether what is needed can be had, if necessary from other databases or the block caches. `bytes` is all that the request takes.
    #[cold]
    fn finds(&self, need: MemoryEstimate, bytes: usize) -> bool {
        if let Some(budget) = &self.budget {
            budget.reclaim(bytes, bytes_of(self.near_pages));
        }
        while !self.fits(need) {
            if !self.budget.as_ref().is_some_and(Budget::evict) && !shrink_caches() {
                return false;
            }
        }
        true
    }

    /// Whether what is needed can be had, and the reserve beside it.
    fn fits(&self, need: MemoryEstimate) -> bool {
        // A full database can be emptied, and an emptied one be read: each goes deeper into the reserve.
        let whole = self.reserve_bytes();
        let (reserve, growth) = match need {
            MemoryEstimate::Grow(bytes) => (whole, bytes),
            // A few small objects can fragment the memory of an idle database for good. So the first write of a batch accepts a reserve in
            // pieces. The last reserve below the limit is still in one.
            MemoryEstimate::GrowWithBuffer { growth, buffer } if buffer == growth && self.has_own_limit() => {
                (buffer, whole.saturating_add(growth))
            }
            MemoryEstimate::GrowWithBuffer { growth, buffer } => (whole.saturating_add(buffer), growth),
            MemoryEstimate::Delete => (whole / 2, 0),
            MemoryEstimate::Read => (whole / 4, 0),
        };
        let mut taken: Vec<Vec<u8>> = Vec::new();
        let is_too_much = reserve as u64 + growth as u64 > bytes_of(self.limit_pages);
        if is_too_much || taken.try_reserve_exact(growth / PIECE_BYTES + 2).is_err() {
            return false;
        }
        // Only growth ends at the limit: another database, with none, may have filled the memory beyond it.
        if growth == 0 {
            return take(reserve).is_some();
        }
        let pieces = (0..growth).step_by(PIECE_BYTES).map(|at| PIECE_BYTES.min(growth - at));
        let wanted = std::iter::once(reserve).chain(pieces);
        taken.extend(wanted.map_while(|bytes| self.take_within(bytes)));
        taken.len() == 1 + growth.div_ceil(PIECE_BYTES)
    }

    /// Room that does not lie behind the limit. To look for it may make memory grow, so what lies in the last reserve counts as behind.
    fn take_within(&self, bytes: usize) -> Option<Vec<u8>> {
        if self.limit_pages == PAGES_MAX {
            return take(bytes);
        }
        let limit = bytes_of(self.limit_pages);
        let line = limit.saturating_sub(self.reserve_bytes() as u64);
        // Memory never shrinks, so the search itself must not exceed the limit.
        if bytes > PIECE_BYTES && size_bytes() + bytes as u64 > limit && !has_extent(bytes, line) {
            return None;
        }
        take(bytes).filter(|room| address_of(room) + bytes as u64 <= line)
    }

    /// Whether the configured limit is reached before the end of the host's memory.
    fn has_own_limit(&self) -> bool {
        self.limit_pages < SHARED.with(|shared| shared.end_pages.get())
    }
}

fn address_of(room: &[u8]) -> u64 {
    room.as_ptr().addr() as u64
}

/// Whether so many adjacent bytes are free below the address `line`. Memory grows at most one part beyond it.
fn has_extent(bytes: usize, line: u64) -> bool {
    let part = bytes.div_ceil(EXTENT_PARTS);
    let (mut held, mut end, mut adjacent) = (Vec::new(), 0, 0);
    if held
        .try_reserve_exact((size_bytes().max(line) / part as u64) as usize)
        .is_err()
    {
        return false;
    }
    while adjacent < EXTENT_PARTS {
        let Some(room) = take(part) else { return false };
        let is_adjacent = address_of(&room).wrapping_sub(end) <= HEADER_BYTES;
        end = address_of(&room) + part as u64;
        // The allocator uses the end of memory last.
        if end > line && end + (part + PAGE_BYTES) as u64 > size_bytes() {
            return false;
        }
        adjacent = usize::from(end <= line) * (usize::from(is_adjacent) * adjacent + 1);
        held.push(room);
    }
    true
}

impl HostMemory for Memory {
    #[inline]
    fn has_free(&self, need: MemoryEstimate) -> bool {
        if need == MemoryEstimate::Read && memory_size(0) < self.scarce_pages() {
            return true;
        }
        let (growth, buffer) = match need {
            MemoryEstimate::Grow(bytes) => (bytes, 0),
            MemoryEstimate::GrowWithBuffer { growth, buffer } => (growth, buffer),
            MemoryEstimate::Read | MemoryEstimate::Delete => (0, 0),
        };
        let is_plenty = memory_size(0) + growth.saturating_add(buffer) / PAGE_BYTES < self.scarce_pages();
        let has_room = SHARED.with(|shared| {
            shared.spend(growth, buffer) || is_plenty && shared.make_room(growth.saturating_add(buffer))
        });
        is_plenty && has_room || self.finds(need, growth.saturating_add(buffer))
    }
    fn limit_bytes(&self) -> u64 {
        let ends_early = SHARED.with(|shared| shared.end_pages.get()) < PAGES_MAX;
        bytes_of(if ends_early {
            self.limit_pages.min(memory_size(0))
        } else {
            self.limit_pages
        })
    }
}

/// The size of wasm memory.
pub fn size_bytes() -> u64 {
    bytes_of(memory_size(0))
}

/// In 64 bits, since the end of all memory is more than 32 hold.
fn bytes_of(pages: usize) -> u64 {
    pages as u64 * PAGE_BYTES as u64
}

/// Memory that is free or can be had, until it is dropped.
pub fn take(bytes: usize) -> Option<Vec<u8>> {
    let mut room: Vec<u8> = Vec::new();
    room.try_reserve_exact(bytes).ok()?;
    // Without a use the allocation would be optimised away.
    core::hint::black_box(&mut room);
    Some(room)
}
