//! The exports by which the package carries a shard's messages (`pkg-config/src/integrations/cloudflare`).

use super::engine::Engine;
use super::to_js;
use crate::executor::Request;
use crate::request::Operation;
use crate::table::IndexStatus;
use crate::time::Time;
use serde::Serialize;
use wasm_bindgen::prelude::*;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Message<'a> {
    id: u32,
    to: Option<u32>,
    is_begin: bool,
    ends_slice: bool,
    bytes: &'a serde_bytes::Bytes,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    has_completions: bool,
    deadline: f64,
    is_busy: bool,
    is_erased: bool,
}

fn optional(value: Option<impl Serialize>) -> Result<JsValue, JsValue> {
    value.map_or(Ok(JsValue::UNDEFINED), |value| to_js(&value))
}

#[wasm_bindgen]
impl Engine {
    /// The next message for another shard, or `undefined`. It may be sent once all changes so far are stored.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = takeMessage, unchecked_return_type = "host.ShardMessage | undefined")]
    pub fn take_message(&self) -> Result<JsValue, JsValue> {
        let Some(message) = self.database.region.shard.get().and_then(|shard| shard.take_message()) else {
            return Ok(JsValue::UNDEFINED);
        };
        Ok(serde_wasm_bindgen::to_value(&Message {
            id: message.id,
            to: message.to,
            is_begin: message.kind == "Begin",
            ends_slice: message.ends_slice,
            bytes: serde_bytes::Bytes::new(&message.bytes),
        })?)
    }

    /// A message for the log, or `undefined`.
    #[wasm_bindgen(js_name = takeWarning)]
    pub fn take_warning(&self) -> Option<String> {
        self.database.region.shard.get()?.take_warning()
    }

    /// Supplies the reply to a message, or `undefined` if it has failed. A step must follow.
    #[wasm_bindgen(js_name = deliverReply)]
    pub fn deliver_reply(&self, id: u32, bytes: Option<Vec<u8>>) {
        if let Some(shard) = self.database.region.shard.get() {
            shard.deliver_reply(id, bytes);
        }
    }

    /// The shard's completions, deadline, outstanding work and erasure.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = shardStatus, unchecked_return_type = "host.ShardStatus")]
    pub fn shard_status(&self) -> Result<JsValue, JsValue> {
        optional(self.database.region.shard.get().map(|shard| Status {
            has_completions: !self.database.region.executor.pending.completed.is_empty(),
            deadline: shard.deadline().map_or(f64::NAN, Time::as_ms),
            is_busy: shard.is_busy(),
            is_erased: shard.is_erased(),
        }))
    }

    /// The shard's part of `status()`; `undefined` without `spread`.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = shardHealth, unchecked_return_type = "host.ShardHealth | undefined")]
    pub fn shard_health(&self) -> Result<JsValue, JsValue> {
        optional(self.database.region.shard.get().map(|shard| shard.health()))
    }

    /// The shard's place in its database; `undefined` before the first split.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = shardIdentity, unchecked_return_type = "host.ShardIdentity | undefined")]
    pub fn shard_identity(&self) -> Result<JsValue, JsValue> {
        optional(self.database.region.shard.get().and_then(|shard| shard.identity()))
    }

    /// A number that changes with [`Engine::shard_routing`]; 0 while there is none.
    #[wasm_bindgen(js_name = routingVersion)]
    pub fn routing_version(&self) -> f64 {
        self.database
            .region
            .shard
            .get()
            .map_or(0, |shard| shard.routing_version()) as f64
    }

    /// The map and key names by which a client routes requests.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = shardRouting, unchecked_return_type = "host.Routing")]
    pub fn shard_routing(&self) -> Result<JsValue, JsValue> {
        optional(self.database.region.shard.get().and_then(|shard| shard.routing()))
    }

    /// Whether this engine plans reads of a GSI or a vector index: it exists, and its backfill is complete. It needs no other shard.
    #[wasm_bindgen(js_name = isIndexReadable)]
    pub fn is_index_readable(&self, table: &str, index: &str) -> bool {
        let executor = &self.database.region.executor;
        let catalog = executor.shared_catalog.as_ref().unwrap_or(executor.catalog());
        let mut indexes = catalog.get(table).into_iter().flat_map(|table| table.fed_indexes());
        indexes.any(|own| own.name.as_str() == index && !matches!(own.status, IndexStatus::Creating { .. }))
    }

    /// The shard that probably owns the first key of the request in the request area, unless it is this one.
    pub fn locate(&mut self, operation: usize, length: usize) -> Option<u32> {
        let request = Request::new(*Operation::ALL.get(operation)?, self.request.get(..length)?);
        let plan = self.database.region.executor.plan(request).ok()?;
        self.database.region.shard.get()?.locate(&plan.work)
    }
}
