//! The hooks of `snowglobe/sync`: see `pkg-config/src/database/engine/replica-hooks.ts`.

use super::engine::Engine;
use crate::database::Database;
use crate::error::Error;
use crate::error::spread::RelayedError;
use crate::executor::{CallResult, Caller, InputKind, MemoryEstimate, Request};
use crate::request::policy::Environment;
use crate::request::{Operation, wire};
use crate::sync::{self, SyncHost};
use crate::time::Time;
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
extern "C" {
    /// See [`SyncHost`].
    #[derive(Debug)]
    #[wasm_bindgen(typescript_type = "host.OutboxHooks")]
    pub type Outbox;

    /// Empty, or the initial of an exception's name followed by its message.
    #[wasm_bindgen(method, js_name = admit)]
    fn rejection(this: &Outbox, request: &[u8]) -> String;
    #[wasm_bindgen(method, js_name = confirm)]
    fn changes(this: &Outbox, is_commit: bool) -> String;
}

impl SyncHost for Outbox {
    fn admit(&self, request: &[u8]) -> Result<(), Error> {
        let rejection = self.rejection(request);
        let name = match rejection.as_bytes().first() {
            None => return Ok(()),
            Some(b'N') => "NotSubscribedException",
            Some(b'L') => "LimitExceededException",
            Some(_) => "ValidationException",
        };
        let message = rejection.get(1..).unwrap_or_default().to_owned();
        Err(Error::Relayed(Box::new(RelayedError { name, message })))
    }

    fn confirm(&self, is_commit: bool) -> Vec<u8> {
        self.changes(is_commit).into_bytes()
    }
}

#[wasm_bindgen]
impl Engine {
    /// The lines of a replica's state; `undefined` for another database that has tables.
    #[wasm_bindgen(js_name = replicaState)]
    pub fn replica_state(&self) -> Option<Vec<u8>> {
        let region = &self.database.region;
        let state = region.sync.state.borrow();
        (state.exists() || region.catalog().is_empty()).then(|| state.text())
    }

    /// Captures all writes from now on, and changes the state.
    #[wasm_bindgen(js_name = attachOutbox)]
    pub fn attach_outbox(&mut self, outbox: Outbox, changes: &str) {
        let region = &mut self.database.region;
        region.sync.host = Some(Box::new(outbox));
        region.sync.store(&mut region.executor, changes.as_bytes());
    }

    /// See [`sync::evaluate`].
    pub fn evaluate(&mut self, transaction: &str, image: &str) -> Option<Vec<u8>> {
        let executor = &mut self.database.region.executor;
        sync::evaluate(executor, transaction.as_bytes(), image.as_bytes())
    }
}

/// Runs a commit of the host. Its rows are the JSON of a BatchWriteItem of any size.
#[cold]
pub(super) fn commit(database: &mut Database, now: Time, rows: &[u8]) -> Result<CallResult, Error> {
    let executor = &database.region.executor;
    // Planning copies them before the executor's own check.
    executor.check_resources(match rows.len() {
        ..0x1_0000 => MemoryEstimate::Delete,
        bytes => MemoryEstimate::GrowWithBuffer {
            growth: 6 * bytes,
            buffer: bytes,
        },
    })?;
    let caller = Caller {
        origin: executor.origin().clone(),
        principal: None,
        environment: Environment::default(),
        input: InputKind::SyncCommit,
    };
    let request = Request {
        caller: Some(&caller),
        operation: Operation::BatchWriteItem,
        tree: &wire::read_body(Operation::BatchWriteItem, rows)?,
    };
    Ok(super::engine::handle(database, None, now, request))
}
