//! Writes the warnings about a resource policy to the host's console when a request attaches it.

use crate::region::{Answer, Caller, Region};
use crate::request::Operation;
use crate::request::policy::warnings;
use crate::time::Time;
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
extern "C" {
    // A replaced `console.warn` may throw, which must not unwind through the engine.
    #[wasm_bindgen(js_namespace = console, catch)]
    fn warn(message: &str) -> Result<(), JsValue>;
}

/// True for the operations that can attach a policy.
pub(super) fn is_attached_by(operation: Operation) -> bool {
    matches!(operation, Operation::PutResourcePolicy | Operation::CreateTable)
}

/// Runs an operation, and warns about the policy that it attaches, if any.
#[inline(never)]
pub(super) fn call(
    region: &mut Region,
    now: Time,
    caller: Option<&Caller>,
    operation: Operation,
    tree: &[u8],
) -> Answer {
    let answer = region.call_as(now, caller, operation, tree);
    if is_attached_by(operation) && !matches!(answer, Answer::Failed(_)) {
        let knows_source_ip = caller.is_some_and(|caller| caller.environment.source_ip.is_some());
        for warning in warnings(operation, tree, knows_source_ip) {
            let _ = warn(&format!("snowglobe: {warning}"));
        }
    }
    answer
}
