//! Exploration for `shake`: sets the schedule, and reads the request log.

use super::engine::Engine;
use super::to_js;
use crate::lab::explore::{Event, Explorer, ExplorerOptions};
use crate::region::{Region, RegionOptions};
use crate::time::{Span, Time};
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
impl Engine {
    /// Starts exploration: see [`ExplorerOptions`]. `plan` is the schedule, with three numbers per event: its request, its kind with the
    /// selected item in the upper 16 bits, and its number: see [`Event::of`].
    pub fn shake(&mut self, seed: f64, kinds: u32, looks: bool, chance: u32, requests_max: u32, plan: &[u32]) {
        let mut explorer = Explorer::new(ExplorerOptions {
            seed: seed as i64 as u64,
            kinds,
            finds_candidates: looks,
            chance,
            requests_max,
        });
        for event in plan.chunks_exact(3) {
            if let [request, kind, other] = *event
                && let Some(event) = Event::of(kind & 0xffff, other, kind >> 16)
            {
                explorer.schedule(request, event);
            }
        }
        explorer.start(&mut self.database.region.executor);
        self.database.region.explorer = Some(Box::new(explorer));
    }

    /// Logs the new requests of another region that is explored together with this one.
    #[wasm_bindgen(js_name = observeRegion)]
    pub fn observe_region(&mut self, now_ms: f64, other: &Engine) {
        let Some(mut explorer) = self.database.region.explorer.take() else {
            return;
        };
        if let Some(remote) = &other.database.region.explorer {
            explorer.observe(&mut self.database.region, Time::from_ms(now_ms), remote);
        }
        self.database.region.explorer = Some(explorer);
        self.database
            .region
            .global
            .process_reports(&mut self.database.region.executor);
    }

    /// Keeps paused requests in transit while the clock advances by so many milliseconds.
    #[wasm_bindgen(js_name = prolongPauses)]
    pub fn prolong_pauses(&mut self, ms: f64) {
        if let Some(explorer) = &mut self.database.region.explorer {
            explorer.prolong_pauses(Span::from_micros(Time::from_ms(ms).micros()));
        }
    }

    /// Frees all data. A late caller may still write to the request area, but must not call the engine.
    pub fn retire(&mut self) {
        self.database.region = Region::new(RegionOptions::default());
    }

    /// The explorer's request log, as a JS array.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(unchecked_return_type = "unknown")]
    pub fn asked(&self) -> Result<JsValue, JsValue> {
        let asked = self
            .database
            .region
            .explorer
            .as_deref()
            .map(Explorer::log)
            .unwrap_or_default();
        to_js(asked)
    }
}
