//! The exports for restore jobs (`pkg-config/src/database/archive/restore-target.ts`). Their rows and commands are operations of `Engine::call`.

use super::engine::Engine;
use crate::cluster::fill;
use crate::executor::restore::batch_bounds;
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
impl Engine {
    /// See [`fill::has_items`].
    #[wasm_bindgen(js_name = hasItems)]
    pub fn has_items(&self) -> bool {
        fill::has_items(self.database.region.cluster())
    }

    /// The offsets that divide a piece into requests; `undefined` if it is malformed.
    #[wasm_bindgen(js_name = restoreBounds)]
    pub fn restore_bounds(&self, piece: &[u8]) -> Option<Vec<usize>> {
        let bounds = batch_bounds(piece)?;
        Some(match bounds.as_slice() {
            [first, .., last] if self.database.region.executor.shared_catalog.is_some() => vec![*first, *last],
            _ => bounds,
        })
    }

    /// Whether the whole database is being restored. Every shard knows that, whereas only the root has the job.
    #[wasm_bindgen(js_name = isRestoring)]
    pub fn is_restoring(&self) -> bool {
        let region = &self.database.region;
        (region.executor.shared_catalog.as_ref())
            .map_or(region.catalog().is_restoring(), |catalog| catalog.is_restoring())
    }

    /// The names of the tables that a job is filling.
    #[wasm_bindgen(js_name = unfilledTables)]
    pub fn unfilled_tables(&self, job: u32) -> Vec<String> {
        let tables = self.database.region.cluster().latest_catalog().after(None);
        let own = tables.filter(|table| table.is_unfilled() && table.fill().is_some_and(|fill| fill.job == job));
        own.map(|table| table.name.to_string()).collect()
    }
}
