//! The updates of live queries, for the package.

use super::engine::{Engine, Register, Status};
use crate::executor::Response;
use crate::request::respond::LiveResponse;
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
impl Engine {
    /// Loads the registers with the next update of a live query, whose id is the ticket; 0 when there is none. An update above
    /// `bytes_max` is pending instead, and [`Engine::take_large_update`] has it.
    #[wasm_bindgen(js_name = nextLive)]
    pub fn next_live(&mut self, bytes_max: Option<usize>) -> u32 {
        let Some((id, update)) = self.database.fallback.next_live(&mut self.database.region) else {
            self.set_flags();
            return 0;
        };
        let status = match update {
            Ok(update) if bytes_max.is_some_and(|bytes| update.bytes() > bytes) => {
                self.large_update = Some(update);
                Status::Pending
            }
            update => {
                let encoded = update.and_then(|mut update| update.next_part(usize::MAX));
                self.load(encoded.map_or_else(Response::Failed, Response::Done))
            }
        };
        self.set(Register::Ticket, id.0);
        self.finish(status);
        1
    }

    /// The update that [`Engine::next_live`] has left pending.
    #[wasm_bindgen(js_name = takeLargeUpdate)]
    pub fn take_large_update(&mut self) -> Option<LargeUpdate> {
        self.large_update.take().map(LargeUpdate)
    }
}

/// An update that the host reads in parts. It shares its items with the query, and later writes do not affect it.
#[wasm_bindgen]
pub struct LargeUpdate(LiveResponse);

#[wasm_bindgen]
impl LargeUpdate {
    /// See [`LiveResponse::next_part`].
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = nextPart)]
    pub fn next_part(&mut self, bytes: Option<usize>) -> Result<Vec<u8>, JsError> {
        (self.0.next_part(bytes.unwrap_or(usize::MAX))).map_err(|_| JsError::new("The update could not be encoded"))
    }

    /// See [`LiveResponse::has_changes`].
    #[wasm_bindgen(js_name = hasChanges)]
    pub fn has_changes(&self) -> bool {
        self.0.has_changes()
    }
}
