//! The exports by which a session measures its requests: see [`Receipts`](crate::executor::Receipts).

use super::engine::Engine;
use crate::executor::Executor;
use crate::time::Span;
use wasm_bindgen::prelude::*;

/// Rounds up, so that a request faster than a microsecond is not counted as instant.
fn span(ms: f64) -> Span {
    Span::from_micros((ms * 1000.0).ceil() as u64)
}

#[wasm_bindgen]
impl Engine {
    /// From now on, the host reports the latency of each response.
    #[wasm_bindgen(js_name = measureLatency)]
    pub fn measure_latency(&mut self) {
        self.database.region.executor.pending.receipts.is_timed = true;
    }

    /// From now on, [`Engine::consumed_units`] is known.
    #[wasm_bindgen(js_name = measureUnits)]
    pub fn measure_units(&mut self) {
        self.database.region.executor.pending.receipts.has_units = true;
    }

    /// The capacity units of the last response; NaN if they are unknown.
    #[wasm_bindgen(js_name = consumedUnits)]
    pub fn consumed_units(&self) -> f64 {
        let halves = self.database.region.executor.pending.receipts.half_units();
        halves.map_or(f64::NAN, |halves| halves as f64 / 2.0)
    }

    /// Counts the latency of the last response.
    #[wasm_bindgen(js_name = settleReceipt)]
    pub fn settle_receipt(&mut self, ms: f64) {
        self.database.region.executor.settle_receipt(span(ms));
    }

    /// Postpones that, for a response that waits for the storage.
    #[wasm_bindgen(js_name = holdReceipt)]
    pub fn hold_receipt(&mut self, number: u32) {
        self.database.region.executor.pending.receipts.hold(number);
    }

    /// Counts the latency of such a response. It is NaN if the request has failed.
    #[wasm_bindgen(js_name = releaseReceipt)]
    pub fn release_receipt(&mut self, number: u32, ms: f64) {
        let Executor { pending, cluster, .. } = &mut self.database.region.executor;
        let measured = (!ms.is_nan()).then(|| span(ms));
        pending.receipts.release(&mut cluster.counters(), number, measured);
    }
}
