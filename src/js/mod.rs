//! The only code that knows JavaScript: the exported engine, its snapshots, its journal, faults, metrics and the conversion of options.

#[cfg(feature = "backups")]
mod archive;
#[cfg(feature = "transfers")]
pub mod backups;
mod budget;
#[cfg(feature = "simulation")]
mod cluster;
pub mod database;
#[cfg(feature = "metrics")]
mod detach;
mod diagnosis;
pub mod engine;
#[cfg(feature = "simulation")]
pub mod explore;
#[cfg(feature = "simulation")]
mod faults;
mod health;
mod heap;
#[cfg(feature = "simulation")]
mod inspect;
mod live;
mod memory;
#[cfg(feature = "metrics")]
mod metrics;
pub mod opfs;
mod options;
mod output;
mod paging;
mod policy;
#[cfg(feature = "metrics")]
mod receipts;
#[cfg(feature = "global-tables")]
mod regions;
pub mod replay;
#[cfg(feature = "metrics")]
pub mod request_log;
#[cfg(feature = "backups")]
mod restore;
#[cfg(feature = "backups")]
mod salvage;
#[cfg(feature = "spread")]
mod shard;
#[cfg(feature = "backups")]
pub mod shipping;
pub mod snapshot;
mod subscriptions;
mod sync;
#[cfg(feature = "transfers")]
pub mod transfers;
mod upgrades;

use wasm_bindgen::prelude::*;

// The package declares the plain objects that cross the boundary. Signatures name them as `host.Name`.
#[wasm_bindgen(typescript_custom_section)]
const HOST_TYPES: &str = "import type * as host from './database/engine/host-types.js';";

/// Converts a value to plain JS objects and arrays. No data can make it fail.
fn to_js(value: &(impl serde::Serialize + ?Sized)) -> Result<JsValue, JsValue> {
    Ok(value.serialize(&serde_wasm_bindgen::Serializer::json_compatible())?)
}
