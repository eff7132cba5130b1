//! Exploration for `shake`: sets the schedule, and reads the request log.

use super::engine::Engine;
use super::to_js;
use crate::lab::explore::{Event, Explorer, ExplorerOptions};
use crate::region::{Region, RegionOptions};
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
impl Engine {
    /// Starts exploration: see [`ExplorerOptions`]. `plan` is the schedule, with three numbers per event: its request, its kind, and the
    /// other request that it refers to.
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
                && let Some(event) = Event::of(kind, other)
            {
                explorer.schedule(request, event);
            }
        }
        self.region.explorer = Some(Box::new(explorer));
    }

    /// Frees all data. A late caller may still write to the request area, but must not call the engine.
    pub fn retire(&mut self) {
        self.region = Region::new(RegionOptions::default());
    }

    /// The explorer's request log, as a JS array.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn asked(&self) -> Result<JsValue, JsValue> {
        let asked = self.region.explorer.as_deref().map(Explorer::log).unwrap_or_default();
        to_js(asked)
    }
}
