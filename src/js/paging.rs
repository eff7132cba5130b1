//! Stored rows for the package: the rounds in which it loads blocks, and the jobs that read everything.

use super::engine::Engine;
use super::to_js;
use crate::cluster::{Ticket, paging};
use crate::executor::{Executor, Response};
use crate::persistence::{Preload, StoredPart, Verification, distinct_segments, stored_parts};
use crate::runs::{Location, Pager, Read, Round, Scope, Unread};
use js_sys::{Array, Float64Array, Uint8Array};
use serde::Serialize;
use std::rc::Rc;
use wasm_bindgen::prelude::*;

/// A fork of a larger database reads its blocks on demand.
const PINNED_BYTES_MAX: u64 = 1 << 30;

/// A location as the package takes it: checkpoint, epoch, number, length and part length.
pub(super) fn figures(location: Location) -> [f64; 5] {
    let name = location.name;
    [
        name.checkpoint as f64,
        name.epoch as f64,
        name.number as f64,
        location.bytes.into(),
        location.part_bytes.into(),
    ]
}

/// A location and its bytes, as a pair.
pub(super) fn value_to_store(location: Location, bytes: &[u8]) -> Array {
    Array::of2(&Float64Array::from(&figures(location)[..]), &Uint8Array::from(bytes))
}

/// A read that the package retries after a round: true if it is done, false after a miss.
pub(super) fn is_done(read: Result<(), Unread>) -> Result<bool, JsValue> {
    match read {
        Ok(()) => Ok(true),
        Err(Unread::Miss) => Ok(false),
        Err(Unread::Failed) => Err(super::snapshot::corrupt(crate::store::Corrupt::Unreadable)),
    }
}

#[wasm_bindgen]
extern "C" {
    /// The segments of a storage that reads synchronously.
    #[wasm_bindgen(typescript_type = "host.DirectSource")]
    pub type DirectSource;

    /// See [`Pager::is_local`].
    #[wasm_bindgen(method, getter = isLocal)]
    fn is_local(this: &DirectSource) -> bool;

    /// It never throws, and never calls the module.
    #[wasm_bindgen(method, js_name = readInto)]
    fn read_into(
        this: &DirectSource,
        checkpoint: f64,
        epoch: f64,
        number: f64,
        part_bytes: u32,
        offset: u32,
        target: &mut [u8],
    ) -> bool;
}

/// The reads of one round. Freeing it ends the round.
#[wasm_bindgen]
pub struct ReadRound {
    attempt: Option<Scope>,
    round: Rc<Round>,
}

#[wasm_bindgen]
impl ReadRound {
    fn of(round: Rc<Round>) -> ReadRound {
        ReadRound { attempt: None, round }
    }

    pub(super) fn begin(pager: &Rc<Pager>) -> ReadRound {
        ReadRound::of(Round::begin(pager))
    }

    /// The location, offset and length of each read, one after another.
    pub fn reads(&self) -> Vec<f64> {
        let read = |read: &Read| {
            figures(read.location)
                .into_iter()
                .chain([read.range.start.into(), read.range.len() as f64])
        };
        self.round.reads.iter().flat_map(read).collect()
    }

    /// See [`Round::awaits_memory`].
    #[wasm_bindgen(js_name = awaitsMemory)]
    pub fn awaits_memory(&self) -> bool {
        self.round.awaits_memory()
    }

    /// See [`Round::is_merge`].
    #[wasm_bindgen(js_name = isMerge)]
    pub fn is_merge(&self) -> bool {
        self.round.is_merge()
    }

    /// See [`Round::supply`].
    pub fn supply(&self, index: usize, bytes: &[u8], is_shared: bool) -> bool {
        (self.round.reads.get(index)).is_some_and(|read| self.round.supply(read, bytes, is_shared))
    }

    /// Begins the next attempt of a job. It lasts until the round is freed.
    pub fn enter(&mut self) {
        self.attempt.get_or_insert_with(|| self.round.enter());
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StorageStats {
    stored_bytes: f64,
    segments: usize,
    runs: usize,
    cached_bytes: usize,
    cache_hits: f64,
    cache_misses: f64,
    read_bytes: f64,
}

#[wasm_bindgen]
impl Engine {
    /// Starts a round with the misses of a job; `undefined` without stored rows.
    #[wasm_bindgen(js_name = beginRound)]
    pub fn begin_round(&self) -> Option<ReadRound> {
        self.memory.keep_room(0);
        paging::pager(self.database.region.cluster()).map(ReadRound::begin)
    }

    /// The next round of a request, a live query, a backfill or a sweep.
    #[wasm_bindgen(js_name = nextRound)]
    pub fn next_round(&mut self) -> Option<ReadRound> {
        self.database.next_round().map(ReadRound::of)
    }

    /// Lets requests read from segments without a round.
    #[wasm_bindgen(js_name = setDirectSource)]
    pub fn set_direct_source(&self, source: DirectSource) {
        if let Some(pager) = paging::pager(self.database.region.cluster()) {
            let is_local = source.is_local();
            let read = move |location: Location, offset: u32, target: &mut [u8]| {
                let [checkpoint, epoch, number, ..] = figures(location);
                source.read_into(checkpoint, epoch, number, location.part_bytes, offset, target)
            };
            pager.set_direct_reader(Box::new(read), is_local);
        }
    }

    /// See [`Executor::make_read_only`].
    #[wasm_bindgen(js_name = makeReadOnly)]
    pub fn make_read_only(&mut self) {
        self.database.region.executor.make_read_only();
    }

    /// Whether a backfill of stored rows is in progress.
    #[wasm_bindgen(js_name = isBackfilling)]
    pub fn is_backfilling(&self) -> bool {
        paging::is_building(self.database.region.cluster())
    }

    /// See [`paging::pause_backfills`].
    #[wasm_bindgen(js_name = pauseBackfills)]
    pub fn pause_backfills(&mut self, is_paused: bool) {
        paging::pause_backfills(self.database.region.cluster_mut(), is_paused);
    }

    /// Continues the work that has waited for a round of [`Engine::next_round`]. Call [`Engine::run_queued`] next.
    #[wasm_bindgen(js_name = resumeReads)]
    pub fn resume_reads(&mut self, round: &ReadRound) {
        self.database.resume(&round.round);
    }

    /// See [`Region::run_queued`](crate::region::Region::run_queued).
    #[wasm_bindgen(js_name = runQueued)]
    pub fn run_queued(&mut self) -> bool {
        self.database.region.run_queued()
    }

    /// See [`Region::cancel`](crate::region::Region::cancel).
    pub fn cancel(&mut self, ticket: u32) -> bool {
        self.database.region.cancel(Ticket(ticket))
    }

    /// Whether a request may be partly executed, or executed without a response.
    #[wasm_bindgen(js_name = isMidWrite)]
    pub fn is_mid_write(&self) -> bool {
        let Executor { cluster, pending, .. } = &self.database.region.executor;
        cluster.is_stalled() || cluster.pending() > 0 || pending.next_release().is_some()
    }

    /// See [`paging::is_job_loading`].
    #[wasm_bindgen(js_name = isJobLoading)]
    pub fn is_job_loading(&self) -> bool {
        paging::is_job_loading(self.database.region.cluster())
    }

    /// Returns a status like a request that does nothing. It is pending until the earlier writes have been executed.
    pub fn marker(&mut self) -> u32 {
        let response = (self.database.region.push_marker()).map_or(Response::Done(Vec::new()), Response::Pending);
        let status = self.load(response);
        self.finish(status)
    }

    /// Loads the stored rows of a fork for the rest of its life, if they fit, so that it outlives its origin. Returns false after a miss.
    pub fn pin(&mut self) -> bool {
        let region = &self.database.region;
        let pins = self.pins.get_or_insert_with(|| {
            let pager = paging::pager(region.cluster()).filter(|pager| !pager.is_resident());
            let pins = Preload::new(
                pager
                    .map(|_| distinct_segments(stored_parts(region)))
                    .unwrap_or_default(),
            );
            let fits = |bytes| bytes <= PINNED_BYTES_MAX && pager.is_some_and(|pager| pager.has_room(bytes as usize));
            if fits(pins.pending_bytes()) {
                pins
            } else {
                Preload::default()
            }
        });
        pins.run() != Err(Unread::Miss)
    }

    /// The name of the table of each part with known damage, each followed by a space.
    #[wasm_bindgen(js_name = damagedTables)]
    pub fn damaged_tables(&self) -> String {
        self.tables_of(&StoredPart::has_known_damage)
    }

    /// The same for the items in which a merge has found a mismatch. Those of an index are left to a verification, which compares it whole.
    #[wasm_bindgen(js_name = mismatchedTables)]
    pub fn mismatched_tables(&self) -> String {
        self.tables_of(&|part| !part.is_index() && part.has_mismatch())
    }

    fn tables_of(&self, selects: &dyn Fn(&StoredPart) -> bool) -> String {
        let mut names = String::new();
        for part in stored_parts(&self.database.region).iter().filter(|part| selects(part)) {
            names.push_str(&part.table);
            names.push(' ');
        }
        names
    }

    /// Begins to verify the stored data.
    #[wasm_bindgen(js_name = startVerification)]
    pub fn start_verification(&self) -> VerificationJob {
        VerificationJob(Verification::new(&self.database.region))
    }

    /// The size of the stored data and the counters of the cache, as a JS object.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = storageStats, unchecked_return_type = "unknown")]
    pub fn storage_stats(&self) -> Result<JsValue, JsValue> {
        let (pager, parts) = (
            paging::pager(self.database.region.cluster()),
            stored_parts(&self.database.region),
        );
        let counters = pager.map(|pager| pager.stats()).unwrap_or_default();
        to_js(&StorageStats {
            stored_bytes: self.database.journal.inventory.bytes() as f64,
            runs: parts.iter().map(|part| part.runs).sum(),
            segments: distinct_segments(parts).len(),
            cached_bytes: pager.map_or(0, |pager| pager.cache.bytes()),
            cache_hits: counters.hits as f64,
            cache_misses: counters.misses as f64,
            read_bytes: counters.read_bytes as f64,
        })
    }
}

/// A verification of the checkpoint that was current when it began.
#[wasm_bindgen]
pub struct VerificationJob(Verification);

#[wasm_bindgen]
impl VerificationJob {
    /// Continues it. Returns the problems as a JS array once it is done, and `undefined` until then.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(unchecked_return_type = "unknown")]
    pub fn run(&mut self) -> Result<JsValue, JsValue> {
        if self.0.run() {
            to_js(&self.0.problems)
        } else {
            Ok(JsValue::UNDEFINED)
        }
    }
}
