//! Detects the host's memory limit and fragmentation by trial allocations. The count of live bytes shows neither.
//!
//! Wasm memory never shrinks, and the allocator grows it only if no free block is large enough.

use core::arch::wasm32::memory_size;
use std::cell::Cell;

const PAGE_BYTES: u64 = 64 * 1024;
/// The size of the 32-bit address space.
pub const BYTES_MAX: u64 = 1 << 32;
/// The largest allocation that a write retains, apart from a large entry. That is allocated with its plan, and checked then.
const ITEM_BYTES: u64 = 400 * 1024;
/// Enough for a page and its JSON.
const KEPT_BYTES_MAX: u64 = 4 << 20;

thread_local! {
    /// The size at which the host refused to grow the memory.
    static END: Cell<u64> = const { Cell::new(BYTES_MAX) };
    /// The smallest need that counts as fragmented, and the live bytes below which it is tried again.
    static FRAGMENTED: Cell<(u64, u64)> = const { Cell::new((BYTES_MAX, 0)) };
}

/// The total size of all allocations.
#[inline]
pub fn live() -> u64 {
    snowglobe_allocator::live_bytes() as u64
}

/// The size of wasm memory.
#[inline]
pub fn size() -> u64 {
    memory_size(0) as u64 * PAGE_BYTES
}

/// The size beyond which the host has little more, as far as it is known.
#[inline]
pub fn end() -> u64 {
    END.get()
}

/// An empty buffer of this capacity, unless the host has no memory for it.
#[inline(never)]
pub fn allocate(bytes: u64) -> Option<Vec<u8>> {
    let mut buffer = Vec::new();
    buffer.try_reserve_exact(bytes.try_into().ok()?).ok()?;
    // An unused allocation would be optimised away.
    core::hint::black_box(&mut buffer);
    Some(buffer)
}

/// Grows the memory unless so many adjacent bytes are free. That finds the host's end while some memory is left.
pub fn grow_ahead(bytes: u64) {
    if allocate(bytes).is_none() {
        END.set(end().min(size()));
    }
}

/// Whether there are free blocks for `bytes` of items, and for `buffers` of `buffer_bytes` each, without growth beyond `size_max`.
///
/// A trial that fails has grown the memory by one block. So it is repeated only after data was freed, and the closer the memory is to
/// `limit`, the more.
pub fn has_blocks(bytes: u64, buffers: u64, buffer_bytes: u64, size_max: u64, limit: u64) -> bool {
    let ((fragmented, retry_below), live) = (FRAGMENTED.get(), live());
    if live < retry_below {
        FRAGMENTED.set((BYTES_MAX, 0));
    } else if bytes >= fragmented && size() > size_max {
        return false;
    }
    let (mut held, mut found, size_before) = (Vec::new(), 0, size());
    // What responses have added beyond `size_max` stays free for them. If items took it, each response would grow the memory again.
    let kept = size_before.saturating_sub(size_max + (1 << 20)).min(KEPT_BYTES_MAX) * u64::from(bytes > 0);
    while found < kept + bytes || (held.len() as u64) < buffers {
        let is_buffer = (held.len() as u64) < buffers;
        let block_bytes = if is_buffer {
            buffer_bytes
        } else if found < kept {
            bytes.clamp(PAGE_BYTES, ITEM_BYTES).min(kept - found)
        } else {
            ITEM_BYTES.min(kept + bytes - found)
        };
        let Some(block) = held.try_reserve(1).ok().and_then(|()| allocate(block_bytes)) else {
            return false;
        };
        held.push(block);
        found += if is_buffer { 0 } else { block_bytes };
        if !is_buffer && size() > size_max.max(size_before) {
            let blocks_left = limit.saturating_sub(size()) / ITEM_BYTES;
            FRAGMENTED.set((found.min(bytes).div_ceil(2), live - live / (blocks_left + 2)));
            return false;
        }
    }
    true
}

/// Whether one buffer of `bytes` can be allocated without growth beyond `size_max`. A trial of the whole would cause that growth, so it
/// counts adjacent blocks: the allocator splits a free range from its start, and uses the end of the memory last.
pub fn has_range(bytes: u64, size_max: u64) -> bool {
    const BLOCK_BYTES: u64 = 4 * PAGE_BYTES;
    const HEADER_BYTES_MAX: u64 = 32;
    if size() + bytes <= size_max {
        return true;
    }
    let size_max = size_max.max(size());
    let (mut held, mut found, mut end) = (Vec::new(), 0, 0);
    if live() + bytes > size_max || held.try_reserve((size_max / BLOCK_BYTES) as usize).is_err() {
        return false;
    }
    while let Some(block) = allocate(BLOCK_BYTES) {
        let start = block.as_ptr().addr() as u64;
        held.push(block);
        if start.abs_diff(end) > HEADER_BYTES_MAX {
            found = 0;
        }
        (found, end) = (found + BLOCK_BYTES, start + BLOCK_BYTES);
        let is_last = end + BLOCK_BYTES + PAGE_BYTES > size();
        if found >= bytes || is_last && end + bytes - found + BLOCK_BYTES + PAGE_BYTES > size_max {
            break;
        }
    }
    found >= bytes
}
