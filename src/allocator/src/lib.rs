//! The standard allocator with a count of live bytes. In the engine's own crate, the compiler could inline it into every allocation and drop.

use cap::Cap;
use std::alloc::System;

/// It has no limit, because a failed allocation traps.
#[global_allocator]
static ALLOCATOR: Cap<System> = Cap::new(System, usize::MAX);

/// The total size of all allocations, without the allocator's headers.
#[inline]
#[must_use]
pub fn live_bytes() -> usize {
    usize::MAX - ALLOCATOR.remaining()
}
