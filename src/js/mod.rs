//! The only code that knows JavaScript: the exported engine, its snapshots, its journal, faults, metrics and the conversion of options.

mod budget;
mod cluster;
pub mod engine;
pub mod explore;
mod faults;
pub mod journal;
mod memory;
mod metrics;
pub mod opfs;
mod options;
mod paging;
mod policy;
mod regions;
pub mod snapshot;
mod subscriptions;
pub mod transfers;

use wasm_bindgen::JsValue;

/// Converts a value to plain JS objects and arrays. No data can make it fail.
fn to_js(value: &(impl serde::Serialize + ?Sized)) -> Result<JsValue, JsValue> {
    Ok(value.serialize(&serde_wasm_bindgen::Serializer::json_compatible())?)
}
