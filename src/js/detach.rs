//! The export for `pkg-config/src/hosts/durable-object/kept-engine.ts`.

use super::engine::Engine;
use super::request_log::close_request_log;
use crate::time::Time;
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
impl Engine {
    /// See [`Database::detach`](crate::database::Database::detach). Returns the last batch, and the journal's bytes and values.
    pub fn detach(&mut self, now_ms: f64) -> Option<Vec<f64>> {
        let (batch, journal) = self.database.detach(Time::from_ms(now_ms))?;
        close_request_log(self);
        self.large_update = None;
        self.set_flags();
        Some(vec![batch as f64, journal.bytes as f64, journal.values as f64])
    }
}
