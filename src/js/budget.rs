//! The memory that all databases of a process share: their caches, their reservations, and what only the package can free.

use super::heap;
use crate::runs::{Cache, Reservation, Sizes};
use serde::Deserialize;
use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};
use wasm_bindgen::prelude::*;

/// A reservation without progress for so long holds up no other work: its storage may hang, or its Durable Object may be gone.
const STALLED_MS: u64 = 2_000;

thread_local! {
    // A user takes a list out of its cell, so that a trap cannot leave it borrowed.
    static CACHES: RefCell<Vec<Weak<Cache>>> = const { RefCell::new(Vec::new()) };
    static RESERVATIONS: RefCell<Vec<Weak<Reservation>>> = const { RefCell::new(Vec::new()) };
    static USES: Cell<u64> = const { Cell::new(0) };
}

#[wasm_bindgen]
extern "C" {
    /// `BudgetHost` in `pkg-config/src/database/options/memory-budget.ts`.
    #[derive(Clone, Debug)]
    #[wasm_bindgen(is_type_of = JsValue::is_object)]
    pub type BudgetHost;

    #[wasm_bindgen(method, js_name = freeOrphan)]
    pub fn free_orphan(this: &BudgetHost) -> bool;
    #[wasm_bindgen(method)]
    pub fn unload(this: &BudgetHost) -> bool;
    #[wasm_bindgen(method)]
    pub fn flush(this: &BudgetHost, bytes: f64, is_urgent: bool);
    #[wasm_bindgen(method, js_name = isFlushing)]
    pub fn is_flushing(this: &BudgetHost) -> Option<bool>;
    #[wasm_bindgen(method)]
    pub fn now(this: &BudgetHost) -> f64;
}

impl<'de> Deserialize<'de> for BudgetHost {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        serde_wasm_bindgen::preserve::deserialize(deserializer)
    }
}

/// A cache that memory pressure may evict from, unless its database is resident.
pub fn new_cache(capacity: usize, segment_bytes: Option<u32>) -> Rc<Cache> {
    let mut sizes = Sizes::default();
    sizes.segment_bytes = segment_bytes.map_or(sizes.segment_bytes, |bytes| bytes as usize);
    let (cache, mut caches) = (Cache::new(capacity, sizes), CACHES.take());
    caches.retain(|cache| cache.strong_count() > 0);
    if capacity < usize::MAX {
        caches.push(Rc::downgrade(&cache));
    }
    CACHES.set(caches);
    cache
}

/// Makes a cache the most recently used one.
#[inline]
pub fn touch(cache: &Cache) {
    USES.set(USES.get() + 1);
    cache.last_use.set(USES.get());
}

/// Evicts up to `bytes` from the least recently used cache, but leaves `floor` in all together. Returns false if that frees nothing.
pub fn evict(bytes: u64, floor: u64) -> bool {
    let (caches, mut total, mut victim) = (CACHES.take(), 0, None::<Rc<Cache>>);
    for cache in caches.iter().filter_map(Weak::upgrade) {
        total += cache.bytes() as u64;
        if cache.bytes() > 0 && victim.as_ref().is_none_or(|victim| cache.last_use < victim.last_use) {
            victim = Some(cache);
        }
    }
    CACHES.set(caches);
    total > floor && victim.is_some_and(|victim| victim.shrink_by(bytes.min(total - floor) as usize))
}

/// The sum of the reservations. Given the time, it leaves out the stalled ones.
pub fn reserved(now_ms: Option<u64>) -> u64 {
    let (mut reservations, mut total) = (RESERVATIONS.take(), 0);
    reservations.retain(|reservation| {
        let Some(reservation) = reservation.upgrade() else {
            return false;
        };
        if now_ms.is_none_or(|now_ms| reservation.idle_ms(now_ms) < STALLED_MS) {
            total += reservation.bytes;
        }
        true
    });
    RESERVATIONS.set(reservations);
    total
}

/// Reserves memory below `ceiling`. Work that frees memory must also run in a full one, so `overdraft`, and any one reservation, may exceed it.
/// Only that one is granted unless the memory `has_range` for all of them.
pub fn reserve(
    host: &BudgetHost,
    bytes: u64,
    ceiling: u64,
    overdraft: u64,
    has_range: &dyn Fn(u64) -> bool,
) -> Option<Rc<Reservation>> {
    let free = overdraft.max(ceiling.saturating_sub(heap::live()));
    let fits = |others| others == 0 || others + bytes <= free && has_range(others + bytes);
    (fits(reserved(None)) || fits(reserved(Some(host.now() as u64)))).then(|| {
        let (reservation, mut reservations) = (Reservation::new(bytes), RESERVATIONS.take());
        reservations.push(Rc::downgrade(&reservation));
        RESERVATIONS.set(reservations);
        reservation
    })
}
