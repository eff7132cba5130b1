//! A memory budget that several databases share. Before memory grows beyond it, the host frees databases that it can reload.
//!
//! The allocator keeps no statistics, so free memory is measured by allocating it.

use super::memory::{size_bytes, take};
use serde::Deserialize;
use wasm_bindgen::prelude::*;

/// Free memory is counted in chunks of this size. Smaller holes are not counted.
const CHUNK_BYTES: usize = 64 * 1024;
/// Kept free in addition to what a request needs: for its response, and for the next page of a database that is loading.
const HEADROOM_BYTES: usize = 2 * 1024 * 1024;

#[wasm_bindgen]
extern "C" {
    /// The package's registry of loaded databases.
    #[derive(Clone, Debug)]
    #[wasm_bindgen(is_type_of = JsValue::is_object)]
    type Registry;

    /// Whether more than one database is loaded.
    #[wasm_bindgen(method, js_name = hasOthers)]
    fn has_others(this: &Registry) -> bool;

    /// Frees one engine, never the calling one. Returns false if none can be freed.
    #[wasm_bindgen(method)]
    fn evict(this: &Registry) -> bool;
}

/// The option `budget` of an engine.
#[derive(Clone, Debug, Deserialize)]
pub struct Budget {
    #[serde(with = "serde_wasm_bindgen::preserve")]
    registry: Registry,
    /// A budget below the memory limit. Without one, the limit is the budget.
    pub bytes: Option<f64>,
}

impl Budget {
    /// Frees one other database. Returns false if none can be freed.
    pub fn evict(&self) -> bool {
        self.registry.evict()
    }

    /// Frees other databases until `bytes` are free below the address `line`, or none is left to free.
    pub fn reclaim(&self, bytes: usize, line: u64) {
        while self.registry.has_others() && !is_free_below(bytes.saturating_add(HEADROOM_BYTES), line) && self.evict() {
        }
    }
}

fn is_free_below(bytes: usize, line: u64) -> bool {
    // The allocator uses the end of memory last, so the search is complete when it gets there.
    let last = size_bytes().saturating_sub(2 * CHUNK_BYTES as u64).max(line);
    let mut held = Vec::new();
    let mut missing = bytes;
    while missing > 0 {
        let Some(chunk) = held.try_reserve(1).ok().and_then(|()| take(CHUNK_BYTES)) else {
            return false;
        };
        let end = chunk.as_ptr().addr() as u64 + CHUNK_BYTES as u64;
        if end > last {
            return false;
        }
        if end <= line {
            missing = missing.saturating_sub(CHUNK_BYTES);
        }
        held.push(chunk);
    }
    true
}
