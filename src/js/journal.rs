//! The journal for the package's persistence: groups, checkpoints, and a database made of them again. JavaScript reads and writes the
//! store, and names the values in it.

use super::engine::{Engine, attach_shard};
use super::memory::Memory;
use super::options::EngineOptions;
use super::paging::{self, ReadRound, is_done};
use super::snapshot::{check_room, corrupt};
use crate::persistence::{Batch, BatchSequencer, CheckpointOptions, CheckpointStep, Fallback, Mode, Preload, Replay};
use crate::runs::{Location, SegmentName};
use crate::store::answer::{KeptAnswer, Sender};
use crate::store::page::PagePlace;
use crate::store::root::{CataloguePlace, Root};
use crate::store::{Corrupt, group, value};
use std::collections::VecDeque;
use std::rc::Rc;
use wasm_bindgen::prelude::*;

/// What one call carries out of a journal: some 10 milliseconds.
const REPLAYED_BYTES: usize = 1024 * 1024;

#[wasm_bindgen]
impl Engine {
    /// What has changed since the group before, as a journal value with one group; `undefined` if nothing has. The first group of a term
    /// says after which group its owner went on. If it `is_required`, there is a group even without changes.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = takeGroup)]
    pub fn take_group(
        &mut self,
        term: f64,
        number: f64,
        opened: Option<f64>,
        is_required: bool,
    ) -> Result<Option<Vec<u8>>, JsValue> {
        let mut records = self
            .journal
            .writer(group::ROOM_BYTES, self.region.executor.unpersisted_bytes());
        if let Some(after) = opened {
            records.opened(after as u64);
        }
        self.region.global.track_changes(&mut self.region.executor);
        let has_changed = self.journal.write_batch(&self.region, &mut records).map_err(corrupt)?;
        self.region.executor.mark_persisted();
        self.capture();
        if !has_changed && !is_required {
            return Ok(None);
        }
        group::seal(term as u64, number as u64, records)
            .map(Some)
            .map_err(corrupt)
    }

    /// Says that what changes from now on will be taken in groups, and whether reads fall back to the stored state while the storage fails.
    /// `is_latest` says that no newer root than the one that was opened exists, or can still arrive.
    #[wasm_bindgen(js_name = beginJournal)]
    pub fn begin_journal(&mut self, has_fallback: bool, is_latest: bool) {
        if !is_latest {
            self.journal.expect_checkpoint();
        }
        self.region.executor.mark_persisted();
        if has_fallback {
            let revision = self.revision();
            self.fallback = Fallback::new(&self.region, revision);
        }
    }

    /// Takes everything for stored, in a checkpoint that is to begin at once.
    pub fn adopt(&mut self) {
        self.region.global.track_changes(&mut self.region.executor);
        self.journal.mark_persisted(&self.region);
        self.region.executor.mark_persisted();
        self.capture();
    }

    /// Under the revision that the host has last read, which is the one that it will mark as stored.
    fn capture(&mut self) {
        self.fallback.capture(&self.journal, &self.region, self.revision);
    }

    /// Says that the group or the checkpoint that was taken at this revision is stored.
    #[wasm_bindgen(js_name = markStored)]
    pub fn mark_stored(&mut self, revision: u32) {
        self.fallback.mark_stored(revision);
    }

    /// Whether the next commit has to be a checkpoint instead of a group.
    #[wasm_bindgen(js_name = needsCheckpoint)]
    pub fn needs_checkpoint(&self) -> bool {
        self.journal.needs_checkpoint(&self.region)
    }

    /// The length of the last catalogue.
    #[wasm_bindgen(js_name = catalogueBytes)]
    pub fn catalogue_bytes(&self) -> usize {
        self.journal.catalogue_bytes
    }

    /// Begins a checkpoint, right after a group was taken or everything adopted. `mode` is `routine`, `compact` or `salvage`.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = startCheckpoint)]
    pub fn start_checkpoint(
        &mut self,
        term: f64,
        part_bytes: u32,
        is_encrypted: bool,
        mode: &str,
    ) -> Result<(), JsValue> {
        let options = CheckpointOptions {
            epoch: term as u64,
            part_bytes,
            is_encrypted,
            mode: match mode {
                "compact" => Mode::Compact,
                "salvage" => Mode::Salvage,
                _ => Mode::Routine,
            },
        };
        let checkpoint = self
            .journal
            .begin_checkpoint(&mut self.region, options)
            .map_err(corrupt)?;
        self.checkpoint = Some(Box::new(checkpoint));
        Ok(())
    }

    /// Continues the checkpoint. Returns the location and the bytes of the next value, `null` once the root is next, and `undefined` after
    /// a miss.
    ///
    /// # Errors
    /// A JS `Error` if a segment that has to be copied is damaged.
    #[wasm_bindgen(js_name = stepCheckpoint)]
    pub fn step_checkpoint(&mut self) -> Result<JsValue, JsValue> {
        let checkpoint = self.checkpoint.as_mut().ok_or_else(|| corrupt(Corrupt::Undecodable))?;
        Ok(match checkpoint.step(&mut self.journal.inventory).map_err(corrupt)? {
            CheckpointStep::Write(location, bytes) => paging::value_to_store(location, &bytes).into(),
            CheckpointStep::Commit => JsValue::NULL,
            CheckpointStep::Load => JsValue::UNDEFINED,
        })
    }

    /// The value of the checkpoint's root. `group` was the last one when it began.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(js_name = checkpointRoot)]
    pub fn checkpoint_root(&mut self, generation: f64, group: f64) -> Result<Vec<u8>, JsValue> {
        let checkpoint = self.checkpoint.as_ref().ok_or_else(|| corrupt(Corrupt::Undecodable))?;
        (checkpoint.root(generation as u64, group as u64, &mut self.journal.inventory)).map_err(corrupt)
    }

    /// Continues from the checkpoint, whose root is stored. Returns whether it has left work for another one.
    #[wasm_bindgen(js_name = finishCheckpoint)]
    pub fn finish_checkpoint(&mut self, keeps_previous: bool) -> bool {
        let Some(checkpoint) = self.checkpoint.take() else {
            return false;
        };
        let is_unfinished = checkpoint.is_unfinished();
        (self.journal).finish_checkpoint(*checkpoint, keeps_previous, &mut self.region, &mut self.fallback);
        is_unfinished
    }

    /// Drops the checkpoint.
    #[wasm_bindgen(js_name = abandonCheckpoint)]
    pub fn abandon_checkpoint(&mut self) {
        self.checkpoint = None;
    }

    /// The number under which the next checkpoint writes its segments.
    #[wasm_bindgen(js_name = nextCheckpoint)]
    pub fn next_checkpoint(&self) -> f64 {
        self.journal.inventory.next_checkpoint() as f64
    }

    /// Adds a segment that an interrupted checkpoint has left, with its number of parts. Unless it `is_abandoned`, its owner may still
    /// store a root that lists it.
    #[wasm_bindgen(js_name = addLeftover)]
    pub fn add_leftover(&mut self, name: &[f64], parts: u32, is_abandoned: bool) {
        if let Some(name) = name.first_chunk().map(segment_name) {
            let location = Location {
                name,
                bytes: parts,
                part_bytes: 1,
                is_encrypted: false,
            };
            self.journal.inventory.add_leftover(location, !is_abandoned);
        }
    }

    /// The locations of the segments to delete, one after another.
    pub fn garbage(&self) -> Vec<f64> {
        self.journal.inventory.garbage().flat_map(paging::figures).collect()
    }

    /// Forgets what [`Engine::garbage`] has returned, because it is deleted.
    #[wasm_bindgen(js_name = forgetGarbage)]
    pub fn forget_garbage(&mut self, locations: &[f64]) {
        let names = locations
            .chunks(5)
            .filter_map(|location| location.first_chunk().map(segment_name));
        self.journal.inventory.forget(&mut names.collect::<Vec<_>>());
    }

    /// Keeps the answer that the registers have, for the case that its sender asks again. The sender has the answers of all its calls up to
    /// `answered`. An answer is stored with the changes of its call, if it is kept before anything else is called.
    #[wasm_bindgen(js_name = keepAnswer)]
    pub fn keep_answer(&mut self, sender: f64, number: f64, answered: f64) {
        let outcome = self.outcome();
        self.journal.dedup.insert(KeptAnswer {
            sender: Sender(sender as u64),
            number: number as u64,
            answered: answered as u64,
            outcome,
        });
    }

    /// Loads the registers with the answer to a call that was made before; returns its status, and `undefined` if nothing was kept of it.
    #[wasm_bindgen(js_name = keptAnswer)]
    pub fn kept_answer(&mut self, sender: f64, number: f64) -> Option<u32> {
        let outcome = self.journal.dedup.get(Sender(sender as u64), number as u64)?.clone();
        Some(self.repeat(outcome))
    }

    /// Rejects writes with this reason, and serves reads from the stored state if there is a fallback, until it is called without one.
    #[wasm_bindgen(js_name = refuseWrites)]
    pub fn refuse_writes(&mut self, reason: Option<String>) {
        self.fallback.set_failure(&mut self.region, reason);
    }

    /// Rejects every request with this reason, for good.
    #[wasm_bindgen(js_name = refuseRequests)]
    pub fn refuse_requests(&mut self, reason: String) {
        self.fallback.set_taken(&mut self.region, reason);
    }

    /// Whether the last response shows nothing but the stored state, because the storage fails.
    #[wasm_bindgen(js_name = isResponseStored)]
    pub fn is_response_stored(&self) -> bool {
        self.fallback.is_active() && !self.is_response_late
    }

    /// Whether the last response shows only items that are stored, although other changes are not.
    #[wasm_bindgen(js_name = isReadStored)]
    pub fn is_read_stored(&self) -> bool {
        self.is_read_stored
    }

    /// Whether the last response is valid even if another process has written to the storage.
    #[wasm_bindgen(js_name = mayResponseBeStale)]
    pub fn may_response_be_stale(&self) -> bool {
        self.may_be_stale
    }
}

/// The bytes with which each journal value begins, before its first group.
#[wasm_bindgen(js_name = valueHeaderBytes)]
pub fn value_header_bytes() -> usize {
    value::HEADER_BYTES
}

/// The format version of a stored value; `undefined` if Snowglobe has not written it.
#[wasm_bindgen(js_name = formatVersion)]
pub fn format_version(stored: &[u8]) -> Option<u16> {
    value::version_of(stored)
}

/// A database being read from pages and a journal.
#[wasm_bindgen]
pub struct ReplayJob {
    replay: Replay,
    root: Option<Root>,
    groups: BatchSequencer,
    /// The groups in their order, once it is known, and the number of the last.
    ordered: Option<(VecDeque<Batch>, u64)>,
    preload: Option<Preload>,
    options: EngineOptions,
    memory: Rc<Memory>,
}

#[wasm_bindgen]
impl ReplayJob {
    /// Begins with the bytes of a root and the generation that its key names, or without one if there has never been a checkpoint. The
    /// options are those of the database to be.
    ///
    /// # Errors
    /// A JS `Error` for a root that is torn, foreign or another's, a `TypeError` for wrong options.
    #[wasm_bindgen(constructor)]
    pub fn new(root: Option<Vec<u8>>, generation: f64, options: JsValue) -> Result<ReplayJob, JsValue> {
        let options = EngineOptions::read(options)?;
        let memory = Rc::new(options.memory());
        Ok(ReplayJob {
            replay: Replay::new(options.region(&memory)?),
            root: root
                .map(|root| Root::decode(generation as u64, &root))
                .transpose()
                .map_err(corrupt)?,
            groups: BatchSequencer::default(),
            ordered: None,
            preload: None,
            options,
            memory,
        })
    }

    /// The last group whose changes are in the checkpoint; 0 without one.
    #[wasm_bindgen(getter)]
    pub fn group(&self) -> f64 {
        self.root.map_or(0.0, |root| root.group as f64)
    }

    /// Where the catalogue is: its location, or in formats 3 to 9 the term, the number and the length of its page.
    #[wasm_bindgen(getter, js_name = cataloguePlace)]
    pub fn catalogue_place(&self) -> Vec<f64> {
        match self.root.map(|root| root.catalogue) {
            Some(CataloguePlace::Segment(location, _)) => paging::figures(location).to_vec(),
            Some(CataloguePlace::Page(page)) => figures([page]),
            None => Vec::new(),
        }
    }

    /// Takes in the catalogue's page; returns the term, the number and the length of each page that is to follow.
    ///
    /// # Errors
    /// A JS `Error` if it is not what was stored there, or if memory is full.
    pub fn catalogue(&mut self, page: &[u8]) -> Result<Vec<f64>, JsValue> {
        check_room(&self.memory, page.len())?;
        let root = self.root.ok_or_else(|| corrupt(Corrupt::Undecodable))?;
        self.replay.catalogue(&root.catalogue, page).map_err(corrupt)?;
        Ok(figures(self.replay.pages()))
    }

    /// Takes in the next page.
    ///
    /// # Errors
    /// As of [`ReplayJob::catalogue`].
    pub fn page(&mut self, page: &[u8]) -> Result<(), JsValue> {
        check_room(&self.memory, page.len())?;
        self.replay.page(page).map_err(corrupt)
    }

    /// Takes in a journal value, whose key says its term and the number of its first group; in any order.
    ///
    /// # Errors
    /// A JS `Error` if it is no journal value, or if memory is full.
    pub fn journal(&mut self, term: f64, first: f64, stored: &[u8]) -> Result<(), JsValue> {
        check_room(&self.memory, stored.len())?;
        self.groups.add(term as u64, first as u64, stored).map_err(corrupt)
    }

    /// Carries out the next part of the journal. Returns the number of the last group when all is done, `undefined` before.
    ///
    /// # Errors
    /// A JS `Error` if a group is missing, or if memory is full.
    pub fn replay(&mut self) -> Result<Option<f64>, JsValue> {
        let (mut contents, last) = match self.ordered.take() {
            Some(ordered) => ordered,
            None => {
                let ordered = std::mem::take(&mut self.groups).order(self.root.map_or(0, |root| root.group));
                let (contents, last) = ordered.map_err(corrupt)?;
                (contents.into(), last)
            }
        };
        let mut bytes = 0;
        while bytes < REPLAYED_BYTES
            && let Some(batch) = contents.pop_front()
        {
            check_room(&self.memory, batch.content.len())?;
            self.replay.batch(&batch).map_err(corrupt)?;
            bytes += batch.content.len();
        }
        let is_last = contents.is_empty();
        self.ordered = Some((contents, last));
        Ok(is_last.then_some(last as f64))
    }

    /// After the replay: continues loading the segments of a resident database. Returns the bytes that are left.
    ///
    /// # Errors
    /// A JS `Error` if a segment is damaged, or if memory is full.
    pub fn preload(&mut self, skips_damage: bool) -> Result<f64, JsValue> {
        let preload = self.preload.get_or_insert_with(|| self.replay.preload(skips_damage));
        if !is_done(preload.run())? {
            check_room(&self.memory, REPLAYED_BYTES)?;
        }
        Ok(preload.pending_bytes() as f64)
    }

    /// Starts a round with the reads of [`ReplayJob::preload`].
    #[wasm_bindgen(js_name = beginRound)]
    pub fn begin_round(&self) -> ReadRound {
        ReadRound::begin(Some(self.replay.pager()))
    }

    /// The recovered database.
    ///
    /// # Errors
    /// A JS `Error` if what was read cannot be in a database.
    pub fn finish(self) -> Result<Engine, JsValue> {
        let (mut region, mut journal) = self.replay.finish().map_err(corrupt)?;
        attach_shard(&mut region, &self.options, journal.shard_state.take())?;
        let mut engine = Engine::around(region, self.memory, self.options.edge(), self.options.seed);
        engine.journal = journal;
        Ok(engine)
    }
}

/// The term, the number and the length of each page, one after another.
fn figures(pages: impl IntoIterator<Item = PagePlace>) -> Vec<f64> {
    pages
        .into_iter()
        .flat_map(|page| [page.term as f64, page.number as f64, f64::from(page.bytes)])
        .collect()
}

fn segment_name([checkpoint, epoch, number]: &[f64; 3]) -> SegmentName {
    SegmentName {
        checkpoint: *checkpoint as u64,
        epoch: *epoch as u64,
        number: *number as u64,
    }
}
