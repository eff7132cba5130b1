//! The engine's part of `status()` (`pkg-config/src/api/status`).

use super::engine::Engine;
use crate::executor::MemoryEstimate;
use crate::persistence::largest_holder;
use wasm_bindgen::prelude::*;

/// Memory counts as full if a write that needs so much would be rejected. That is an item of the maximum size with its copies.
const WRITE_BYTES: usize = 2 << 20;

#[wasm_bindgen]
impl Engine {
    /// The stored bytes, 1 if the storage is full, the memory limit, 1 if the memory is full, 1 if it is too full for a recent request,
    /// 1 if the last rejection for lack of space is recent, and 1 if the reserve is short.
    pub fn resources(&self) -> Vec<f64> {
        let executor = &self.database.region.executor;
        vec![
            self.database.stored_bytes() as f64,
            executor.gate.limits.is_some_and(|limits| limits.is_full).into(),
            executor.memory().limit_bytes() as f64,
            (!executor.memory().has_free(MemoryEstimate::Grow(WRITE_BYTES))).into(),
            self.memory.repeats_rejection().into(),
            executor.gate.has_recent_rejection(executor.now()).into(),
            self.database.is_reserve_short().into(),
        ]
    }

    /// Whether a write has lacked space, and none has been found since. If it `probes`, the next poll tries to reserve that space.
    #[wasm_bindgen(js_name = lacksSpace)]
    pub fn lacks_space(&self, probes: bool) -> bool {
        let gate = &self.database.region.executor.gate;
        if probes {
            gate.probed.set(gate.rejected.0);
        }
        gate.rejected.0 > 0
    }

    /// See [`largest_holder`].
    #[wasm_bindgen(js_name = largestHolder)]
    pub fn largest_holder(&self) -> String {
        largest_holder(&self.database.region)
    }
}

#[cfg(feature = "metrics")]
#[wasm_bindgen]
impl Engine {
    /// The total size of the allocations of all databases.
    #[wasm_bindgen(js_name = liveBytes)]
    pub fn live_bytes() -> f64 {
        super::heap::live() as f64
    }

    /// The time of the oldest record that a named subscription has not handled, then that subscription's source and name. It is empty if
    /// there is none or it cannot be read, and `undefined` after a cache miss.
    #[wasm_bindgen(js_name = oldestUnhandled)]
    pub fn oldest_unhandled(&self) -> Option<Vec<String>> {
        use crate::runs::Unread;
        let subscriptions = &self.database.journal.subscriptions;
        match subscriptions.oldest_unhandled(&self.database.region.executor) {
            Ok(Some((at, key))) => Some(vec![at.whole_ms().to_string(), key.source.clone(), key.name.clone()]),
            Ok(None) | Err(Unread::Failed) => Some(Vec::new()),
            Err(Unread::Miss) => None,
        }
    }
}
