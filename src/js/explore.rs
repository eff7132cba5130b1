//! The engine of a database that a test shakes: what is to happen to its requests, and what did.

use super::engine::Engine;
use crate::lab::explore::{Event, Explorer, ExplorerOptions};
use crate::region::{Region, RegionOptions};
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
impl Engine {
    /// Has requests from now on meet the events of `plan`, three numbers each: the request's, the kind of the event, and the request
    /// that an answer is to be older than. Beside these, what can happen does in `chance` of a million cases, as `seed` says.
    pub fn shake(&mut self, seed: f64, kinds: u32, looks: bool, chance: u32, requests_max: u32, plan: &[u32]) {
        let mut explorer = Explorer::new(ExplorerOptions {
            seed: seed as i64 as u64,
            kinds,
            finds_candidates: looks,
            chance,
            requests_max,
        });
        for event in plan.chunks_exact(3) {
            if let [request, kind, than] = *event
                && let Some(event) = Event::of(kind, than)
            {
                explorer.schedule(request, event);
            }
        }
        self.region.explorer = Some(Box::new(explorer));
    }

    /// Lets go of all data. Whoever is late may still write a request, but the engine is not to be called any more.
    pub fn retire(&mut self) {
        self.region = Region::new(RegionOptions::default());
    }

    /// The requests since then, as a JS array.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn asked(&self) -> Result<JsValue, JsValue> {
        let serializer = serde_wasm_bindgen::Serializer::json_compatible();
        let asked = self.region.explorer.as_deref().map(Explorer::log).unwrap_or_default();
        Ok(serde::Serialize::serialize(asked, &serializer)?)
    }
}
