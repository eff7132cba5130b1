//! Writes the warnings about a resource policy to the host's console when a request attaches it.

use crate::executor::{Request, Response};
use crate::features::Feature;
use crate::request::Operation;
use crate::request::policy::warnings;
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
extern "C" {
    // A replaced `console.warn` may throw, which must not unwind through the engine.
    #[wasm_bindgen(js_namespace = console, catch)]
    pub(super) fn warn(message: &str) -> Result<(), JsValue>;
}

/// Warns about the policy that an accepted request attaches, if any.
#[inline]
pub(super) fn warn_about(request: Request<'_>, response: &Response) {
    #[cold]
    fn warn_all(request: Request<'_>) {
        let knows_source_ip = (request.caller).is_some_and(|caller| caller.environment.source_ip.is_some());
        for warning in warnings(request.operation, request.tree, knows_source_ip) {
            let _ = warn(&format!("snowglobe: {warning}"));
        }
    }
    if Feature::Access.is_built()
        && matches!(request.operation, Operation::PutResourcePolicy | Operation::CreateTable)
        && !matches!(response, Response::Failed(_))
    {
        warn_all(request);
    }
}
