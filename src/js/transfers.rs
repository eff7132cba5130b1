//! Exports and imports, for the host that moves the data: it takes a job, reads or writes its lines, and says how it has ended.

use super::engine::Engine;
use crate::cluster::backup::jobs;
use crate::error::Error;
use crate::executor::CallResult;
use crate::request::respond::answer_transfer;
use crate::request::wire;
use crate::table::{Ending, Failure, Transfer, TransferCounts, TransferId};
use crate::time::Time;
use crate::transfer::{self, ExportWriter, ImportReader};
use wasm_bindgen::prelude::*;

/// Lines cross the boundary in pieces of about this size.
const PIECE_BYTES: usize = 1024 * 1024;

#[wasm_bindgen]
impl Engine {
    /// The next job for the host: its id and, behind a blank, its description in JSON. It is under way from now on.
    #[wasm_bindgen(js_name = takeTransfer)]
    pub fn take_transfer(&mut self) -> Option<String> {
        let transfer = jobs::start_next(self.database.region.cluster_mut())?;
        Some(format!("{} {}", transfer.id, describe(&transfer)?))
    }

    /// The content of an export; `undefined` if it was given out before.
    #[wasm_bindgen(js_name = startExport)]
    pub fn start_export(&mut self, id: &str) -> Option<ExportJob> {
        ExportWriter::start(self.database.region.cluster_mut(), TransferId::parse(id)?).map(ExportJob)
    }

    /// Begins to take in the content of an import.
    #[wasm_bindgen(js_name = startImport)]
    pub fn start_import(&mut self, id: &str) -> Option<ImportJob> {
        ImportReader::start(&mut self.database.region.executor, TransferId::parse(id)?).map(ImportJob)
    }

    /// Puts the item of a line into the table of a bulk operation. Returns a status, and fills in the registers, as [`Engine::call`] does.
    #[wasm_bindgen(js_name = putLine)]
    pub fn put_line(&mut self, id: &str, line: &[u8], now_ms: f64) -> u32 {
        let answer = match TransferId::parse(id) {
            Some(id) => transfer::put_line(&mut self.database.region, Time::from_ms(now_ms), id, line),
            None => CallResult::rejected(Error::InternalServerError),
        };
        let status = self.load_call(answer);
        self.finish(status)
    }

    /// Whether a caller has asked to end a job.
    #[wasm_bindgen(js_name = isCancelled)]
    pub fn is_cancelled(&self, id: &str) -> bool {
        TransferId::parse(id).is_none_or(|id| transfer::is_cancelled(self.database.region.cluster(), id))
    }

    /// Adds to the input bytes that a running job reports.
    #[wasm_bindgen(js_name = addProcessedBytes)]
    pub fn add_processed_bytes(&self, id: &str, bytes: u32) {
        let Some(id) = TransferId::parse(id) else { return };
        transfer::add_processed_bytes(self.database.region.cluster(), id, u64::from(bytes));
    }

    /// Ends a job that makes no table: with its items, those that could not be put, and its bytes. If it has failed as a whole, `failure` is
    /// AWS's code and sentence for that, else it is empty.
    #[wasm_bindgen(js_name = endTransfer)]
    pub fn end_transfer(&mut self, id: &str, now_ms: f64, items: f64, errors: f64, bytes: f64, failure: Vec<String>) {
        let Some(id) = TransferId::parse(id) else { return };
        let ending = Ending {
            counts: TransferCounts {
                read: items as u64,
                written: items as u64,
                errors: errors as u64,
                bytes: bytes as u64,
            },
            failure: failure_of(failure),
            ..Ending::default()
        };
        transfer::finish(&mut self.database.region, Time::from_ms(now_ms), id, ending);
    }

    /// Whether the storage has space for the table of an import. If not, its reserve tries to grow.
    #[wasm_bindgen(js_name = coversImport)]
    pub fn covers_import(&self, job: &ImportJob) -> bool {
        let executor = &self.database.region.executor;
        !executor.has_journal() || executor.gate.covers(job.0.stored_bytes())
    }

    /// Ends an import that has read so many bytes: its table appears with all items that could be read.
    #[wasm_bindgen(js_name = endImport)]
    pub fn end_import(&mut self, id: &str, now_ms: f64, job: ImportJob, bytes: f64, failure: Vec<String>) {
        let Some(id) = TransferId::parse(id) else { return };
        let ending = Ending {
            counts: TransferCounts {
                bytes: bytes as u64,
                ..job.0.counts()
            },
            failure: failure_of(failure),
            ..Ending::default()
        };
        job.0
            .finish(&mut self.database.region, Time::from_ms(now_ms), id, ending);
    }
}

/// The description of a job, in JSON.
pub(super) fn describe(transfer: &Transfer) -> Option<String> {
    let (tree, mut text) = (answer_transfer(transfer, None, &transfer.origin).ok()?, Vec::new());
    wire::write_body(&tree, &mut text).ok()?;
    String::from_utf8(text).ok()
}

fn failure_of(told: Vec<String>) -> Option<Failure> {
    let mut told = told.into_iter();
    Some(Failure {
        code: told.next()?.into(),
        message: told.next().unwrap_or_default().into(),
    })
}

/// The lines of an export.
#[wasm_bindgen]
pub struct ExportJob(pub(super) ExportWriter);

#[wasm_bindgen]
impl ExportJob {
    /// The next lines: empty after the last, and `undefined` after a miss.
    ///
    /// # Errors
    /// A JS `Error` if a block is damaged.
    #[wasm_bindgen(js_name = nextPiece)]
    pub fn next_piece(&mut self) -> Result<Option<Vec<u8>>, JsValue> {
        match self.0.next_chunk(PIECE_BYTES) {
            Ok(lines) => Ok(Some(lines)),
            Err(cause) => super::paging::is_done(Err(cause)).map(|_| None),
        }
    }

    /// The key of the object that says what was written.
    pub fn manifest(&self) -> String {
        self.0.manifest().to_owned()
    }

    /// How many items there have been so far.
    pub fn items(&self) -> f64 {
        self.0.items() as f64
    }
}

/// A table being made of lines.
#[wasm_bindgen]
pub struct ImportJob(ImportReader);

#[wasm_bindgen]
impl ImportJob {
    /// Takes in the next piece of an object. Returns false if the rest of it is not to be read.
    ///
    /// # Errors
    /// A JS `Error` if memory is full.
    pub fn feed(&mut self, piece: &[u8]) -> Result<bool, JsValue> {
        let full = |error: Error| js_sys::Error::new(&error.message().unwrap_or_default()).into();
        self.0.feed(piece).map_err(full)
    }

    /// Takes in the last line of an object.
    #[wasm_bindgen(js_name = endObject)]
    pub fn end_object(&mut self) {
        self.0.end_object();
    }

    /// Leaves an object that cannot be read, for this reason.
    #[wasm_bindgen(js_name = refuseObject)]
    pub fn refuse_object(&mut self, reason: String) {
        self.0.reject_object(reason);
    }

    /// The first thing that was wrong since this was asked last: the item's place in its object, a blank, and the reason.
    #[wasm_bindgen(js_name = takeFault)]
    pub fn take_fault(&mut self) -> Option<String> {
        self.0.take_error().map(|(item, reason)| format!("{item} {reason}"))
    }
}
