//! The exports for `pkg-config/src/database/archive/backlog.ts`.

use super::engine::Engine;
use crate::persistence::shipment;
use wasm_bindgen::prelude::*;

/// See [`shipment::reseal`]. The count follows the value as `u32le`.
#[wasm_bindgen(js_name = resealGroups)]
pub fn reseal_groups(term: f64, first: f64, stored: &[u8], from: f64, to: f64) -> Vec<u8> {
    let (mut value, count) = shipment::reseal(term as u64, first as u64, stored, from as u64..=to as u64);
    value.reserve_exact(size_of::<u32>());
    value.extend_from_slice(&count.to_le_bytes());
    value
}

/// See [`shipment::empty_root`].
#[wasm_bindgen(js_name = emptyRoot)]
pub fn empty_root() -> Vec<u8> {
    shipment::empty_root().unwrap_or_default()
}

/// See [`shipment::empty_catalog`].
#[wasm_bindgen(js_name = emptyCatalog)]
pub fn empty_catalog() -> Vec<u8> {
    shipment::empty_catalog()
}

/// Whether the head and all blocks of a segment match their checksums.
#[wasm_bindgen(js_name = isSegmentIntact)]
pub fn is_segment_intact(segment: &[u8], head_bytes: usize, head_checksum: u32) -> bool {
    crate::runs::verify_checksums(segment, head_bytes, head_checksum).is_ok()
}

#[wasm_bindgen]
impl Engine {
    /// See [`Inventory::held`](crate::persistence::Inventory::held).
    #[wasm_bindgen(js_name = holdSegments)]
    pub fn hold_segments(&mut self, checkpoint: f64) {
        self.database.journal.inventory.held = checkpoint as u64;
    }

    /// See [`Database::collect_garbage`](crate::database::Database::collect_garbage).
    #[wasm_bindgen(js_name = collectGarbage)]
    pub fn collect_garbage(&mut self) {
        self.database.collect_garbage();
    }

    /// See [`Database::needs_space`](crate::database::Database::needs_space).
    #[wasm_bindgen(js_name = needsSpace)]
    pub fn needs_space(&self) -> bool {
        self.database.needs_space()
    }

    /// The stored size of the current checkpoint.
    #[wasm_bindgen(js_name = checkpointBytes)]
    pub fn checkpoint_bytes(&self) -> f64 {
        self.database.journal.inventory.listed_bytes() as f64
    }
}
