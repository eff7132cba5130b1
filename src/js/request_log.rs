//! Opens, reads and closes an engine's request log.

use super::engine::Engine;
use super::to_js;
use crate::request_log::RequestLog;
use std::cell::RefCell;
use std::rc::Rc;
use wasm_bindgen::prelude::*;

/// The entries after a sequence number, as a JS object. The first call opens the log.
///
/// # Errors
/// None that data can cause.
#[wasm_bindgen(js_name = readRequestLog, unchecked_return_type = "unknown")]
pub fn read_request_log(engine: &mut Engine, after: f64) -> Result<JsValue, JsValue> {
    let log = engine.request_log.get_or_insert_default();
    engine.database.region.executor.observer = Some(Rc::<RefCell<RequestLog>>::clone(log));
    to_js(&log.borrow_mut().read(after as u64, engine.database.region.catalog()))
}

/// Stops recording, and frees the entries.
#[wasm_bindgen(js_name = closeRequestLog)]
pub fn close_request_log(engine: &mut Engine) {
    engine.request_log = None;
    engine.database.region.executor.observer = None;
}
