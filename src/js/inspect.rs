//! Describes and watches the simulated cluster, and sets its network.

use super::engine::Engine;
use super::to_js;
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
impl Engine {
    /// Partitions and replicas, as a JS object.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(unchecked_return_type = "unknown")]
    pub fn describe(&self) -> Result<JsValue, JsValue> {
        to_js(&self.database.region.describe())
    }

    /// Notes what [`Engine::view`] tells, from now on or no more.
    pub fn observe(&mut self, is_observed: bool) {
        self.database.region.cluster_mut().set_watched(is_observed);
    }

    /// A number that grows whenever a view may have something new.
    pub fn activity(&self) -> f64 {
        self.database.region.cluster().inspect().activity() as f64
    }

    /// What is new in the cluster since the last view, as a JS object. If it is `whole`, partitions and network are there in any case.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(unchecked_return_type = "unknown")]
    pub fn view(&mut self, whole: bool) -> Result<JsValue, JsValue> {
        let view = self.database.region.cluster_mut().watch_update(whole);
        to_js(&view)
    }

    /// What happened after the first `after` things that did, as far as it is kept: a JS object.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(unchecked_return_type = "unknown")]
    pub fn trace(&self, after: f64) -> Result<JsValue, JsValue> {
        to_js(&self.database.region.event_log(after as u64))
    }

    /// What Contributor Insights have counted, as a JS object; `undefined` if there is no such table or index.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(unchecked_return_type = "unknown")]
    pub fn contributors(&self, table: &str, index: Option<String>) -> Result<JsValue, JsValue> {
        let serializer = serde_wasm_bindgen::Serializer::json_compatible().serialize_bytes_as_arrays(false);
        match self.database.region.contributors(table, index.as_deref()) {
            Some(contributions) => Ok(serde::Serialize::serialize(&contributions, &serializer)?),
            None => Ok(JsValue::UNDEFINED),
        }
    }

    /// Changes the simulated network: `{ latencyMs: [min, max], loss, reorder }`.
    ///
    /// # Errors
    /// A JS `TypeError` that says which figure is out of range; nothing changes then.
    #[wasm_bindgen(js_name = setNetwork)]
    pub fn set_network(&mut self, options: JsValue) -> Result<(), JsValue> {
        let network = super::options::NetworkOptions::read(options)?;
        self.database
            .region
            .set_network(network.latency_ms, network.loss, network.reorder)
            .map_err(super::options::bad_network)
    }
}
