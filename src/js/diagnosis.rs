//! Passes a [`Diagnosis`] to `pkg-config/src/database/engine/hints.ts`.

use super::engine::Engine;
use super::to_js;
use crate::error::item::{WrongAttribute, type_name};
use crate::executor::Request;
use crate::request::Operation;
use crate::request::plan::Diagnosis;
use serde::Serialize;
use wasm_bindgen::prelude::*;

/// `Diagnosis` in `pkg-config/src/database/engine/engine.ts`.
#[derive(Default, Serialize)]
struct Fields<'a> {
    table: &'a str,
    key: Vec<[&'a str; 2]>,
    problem: &'a str,
    attribute: &'a str,
}

impl<'a> Fields<'a> {
    fn of(diagnosis: &'a Diagnosis) -> Self {
        let (key, (problem, attribute)) = match diagnosis {
            Diagnosis::MissingTable(table) => {
                return Fields {
                    table,
                    problem: "table",
                    ..Fields::default()
                };
            }
            Diagnosis::Table(key) => (key, ("none", "")),
            Diagnosis::WrongKey(key, wrong) => match wrong {
                WrongAttribute::Missing { name } => (key, ("missing", name.as_str())),
                WrongAttribute::Type { name, actual: "M", .. } => (key, ("map", name.as_str())),
                WrongAttribute::Type { name, .. } => (key, ("type", name.as_str())),
                WrongAttribute::Extra => (key, ("extra", "")),
            },
        };
        let attributes = key.attributes.iter();
        Fields {
            table: &key.table,
            key: attributes.map(|(name, kind)| [name, type_name(*kind)]).collect(),
            problem,
            attribute,
        }
    }
}

#[wasm_bindgen]
impl Engine {
    /// The diagnosis of the rejected request in the first `length` bytes of the request area, or `undefined`. It executes nothing, and leaves
    /// the registers as they are.
    #[cold]
    #[wasm_bindgen(unchecked_return_type = "host.Diagnosis | undefined")]
    pub fn diagnose(&mut self, operation: usize, length: usize) -> JsValue {
        let mut diagnose = || {
            let tree = self.request.get(..length).filter(|_| self.can_copy(length))?;
            let request = Request::new(*Operation::ALL.get(operation)?, tree);
            let diagnosis = self.database.readable().ok()?.executor.diagnose(request)?;
            to_js(&Fields::of(&diagnosis)).ok()
        };
        diagnose().unwrap_or_default()
    }
}
