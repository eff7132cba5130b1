//! Parses the options of `db.faults`, and rejects faults that AWS never produces.

use super::engine::Engine;
use super::options::type_error;
use crate::error::key::KeyTrouble;
use crate::lab::inject::{Effect, Exception, Fault, FaultId, LostKey, Selector};
use crate::request::Operation;
use crate::time::Span;
use serde::Deserialize;
use wasm_bindgen::prelude::*;

/// The options of a fault. The package has checked the types.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct FaultOptions {
    operation: Option<String>,
    table: Option<String>,
    after: u32,
    /// Unlimited if absent.
    times: Option<u32>,
    error: Option<String>,
    carried_out: bool,
    throttled: bool,
    delay_ms: f64,
}

#[wasm_bindgen]
impl Engine {
    /// Adds a fault, and returns its id.
    ///
    /// # Errors
    /// A JS `TypeError` for names that are unknown or do not go together.
    #[wasm_bindgen(js_name = setFault)]
    pub fn set_fault(&mut self, options: JsValue) -> Result<u32, JsValue> {
        let options: FaultOptions = serde_wasm_bindgen::from_value(options)?;
        let fault = options.fault().map_err(|reason| type_error(&reason))?;
        Ok(self.database.region.faults.add(fault).0)
    }

    /// Makes a KMS key unusable, and returns the id of that fault.
    ///
    /// # Errors
    /// A JS `TypeError` for an unknown trouble.
    #[wasm_bindgen(js_name = loseKey)]
    pub fn lose_key(&mut self, key: String, trouble: &str) -> Result<u32, JsValue> {
        let trouble = match trouble {
            "disabled" => KeyTrouble::Disabled,
            "pendingDeletion" => KeyTrouble::PendingDeletion,
            "deleted" => KeyTrouble::Deleted,
            "denied" => KeyTrouble::Denied,
            _ => return Err(type_error(&format!("Unknown KMS key failure '{trouble}'"))),
        };
        let since = self.database.region.date();
        Ok(self.database.region.faults.lose_key(LostKey { key, trouble, since }).0)
    }

    /// Removes a fault.
    #[wasm_bindgen(js_name = clearFault)]
    pub fn clear_fault(&mut self, id: u32) {
        self.database.region.faults.remove(FaultId(id));
    }

    /// Removes all faults.
    #[wasm_bindgen(js_name = clearFaults)]
    pub fn clear_faults(&mut self) {
        self.database.region.faults.clear();
    }

    /// How many requests a fault has affected.
    pub fn strikes(&self, id: u32) -> u32 {
        self.database.region.faults.hits(FaultId(id))
    }
}

impl FaultOptions {
    fn fault(self) -> Result<Fault, String> {
        let operation = self.operation.as_deref().map(operation).transpose()?;
        let effect = match (&self.error, self.throttled, self.carried_out) {
            (Some(name), _, false) => Effect::Reject(exception(name, operation)?),
            (Some(name), _, true) => match exception(name, operation)? {
                exception if exception.may_hide_success() => Effect::LoseResponse(exception),
                _ => {
                    let able = names(|exception| exception.may_hide_success());
                    return Err(format!(
                        "{name} means that DynamoDB did not execute the request; with carriedOut, use one of {able}"
                    ));
                }
            },
            (None, true, _) => match operation {
                Some(operation) if !Exception::ThrottlingException.applies_to(operation) => {
                    return Err(format!(
                        "{} consumes no table capacity, so it cannot be throttled",
                        operation.name()
                    ));
                }
                Some(_) | None => Effect::Throttle,
            },
            (None, false, _) => Effect::None,
        };
        Ok(Fault {
            selector: Selector::Matching {
                operation,
                table: self.table,
            },
            after: self.after,
            times: self.times,
            effect,
            delay: Span::from_micros((self.delay_ms * 1000.0) as u64),
        })
    }
}

fn operation(name: &str) -> Result<Operation, String> {
    Operation::named(name)
        .ok_or_else(|| format!("Unknown operation '{name}'; expected a DynamoDB operation such as 'PutItem'"))
}

fn exception(name: &str, operation: Option<Operation>) -> Result<Exception, String> {
    let found = Exception::ALL
        .iter()
        .copied()
        .find(|exception| exception.name() == name);
    let exception =
        found.ok_or_else(|| format!("Unknown error '{name}' for a fault; use one of {}", names(|_| true)))?;
    match operation {
        Some(operation) if !exception.applies_to(operation) => Err(format!(
            "{} never fails with {name} in DynamoDB; use one of {}",
            operation.name(),
            names(|exception| exception.applies_to(operation))
        )),
        Some(_) | None => Ok(exception),
    }
}

fn names(are_meant: impl Fn(&Exception) -> bool) -> String {
    let meant = Exception::ALL.iter().filter(|exception| are_meant(exception));
    meant.map(|exception| exception.name()).collect::<Vec<_>>().join(", ")
}
