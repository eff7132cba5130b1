//! Snapshots: the whole database as bytes, and databases made of them. Format version 2 stored them in chunks.

use super::engine::Engine;
use super::memory::Memory;
use super::options::EngineOptions;
use super::paging::{self, ReadRound, is_done};
use crate::executor::{HostMemory, MemoryEstimate};
use crate::persistence::Inventory;
use crate::region::{Region, Restore};
use crate::runs::{Location, SegmentName};
use crate::store::Corrupt;
use crate::store::manifest::{self, Generation, Manifest};
use crate::store::snapshot::{ChunkedRecovery, Sink, SnapshotReader, SnapshotWriter};
use js_sys::Reflect;
use std::rc::Rc;
use wasm_bindgen::prelude::*;

/// Snapshots cross the boundary in pieces of about this size: they may be larger than what memory has left.
const PIECE_BYTES: usize = 1024 * 1024;
/// So many times what it takes when it is stored may a small row take in memory.
const GROWTH_MAX: usize = 4;

#[wasm_bindgen]
impl Engine {
    /// Begins to write the whole database as it is now.
    ///
    /// # Errors
    /// As [`Engine::fork`], and while the database is being restored.
    #[wasm_bindgen(js_name = startSnapshot)]
    pub fn start_snapshot(&mut self) -> Result<SnapshotJob, JsValue> {
        let region = self.readable()?;
        (region.catalog().check_available()).map_err(|error| JsError::new(&error.to_string()))?;
        Ok(SnapshotJob(SnapshotWriter::new(region.image())))
    }
}

/// A snapshot being written. It holds the database as it was when the job began.
#[wasm_bindgen]
pub struct SnapshotJob(SnapshotWriter);

#[wasm_bindgen]
impl SnapshotJob {
    /// The next piece of the bytes: empty after the last, and `undefined` after a miss.
    ///
    /// # Errors
    /// A JS `Error` if a block is damaged.
    #[wasm_bindgen(js_name = nextPiece)]
    pub fn next_piece(&mut self) -> Result<Option<Vec<u8>>, JsValue> {
        let mut piece = Vec::new();
        while piece.len() < PIECE_BYTES {
            if !is_done(self.0.prepare())? {
                return Ok((!piece.is_empty()).then_some(piece));
            }
            if !self.0.write_next(&mut piece).map_err(corrupt)? {
                break;
            }
        }
        Ok(Some(piece))
    }
}

/// A database being made from a snapshot's bytes.
#[wasm_bindgen]
pub struct RestoreJob {
    reader: SnapshotReader,
    restoring: Restoring,
    inventory: Inventory,
}

#[wasm_bindgen]
impl RestoreJob {
    /// Begins without any bytes.
    ///
    /// # Errors
    /// A JS `TypeError` for wrong options.
    #[wasm_bindgen(constructor)]
    pub fn new(options: JsValue) -> Result<RestoreJob, JsValue> {
        Ok(RestoreJob {
            reader: SnapshotReader::new(),
            restoring: Restoring::begin(EngineOptions::read(options)?)?,
            inventory: Inventory::default(),
        })
    }

    /// Takes in the next piece of the bytes.
    ///
    /// # Errors
    /// A JS `Error` for bytes that are damaged, foreign or of another version, or if memory is full.
    pub fn feed(&mut self, piece: &[u8]) -> Result<(), JsValue> {
        self.reader.feed(piece, self.restoring.sink(piece)?).map_err(corrupt)
    }

    /// Whether [`RestoreJob::take_segment`] has a segment.
    #[wasm_bindgen(js_name = hasSegment)]
    pub fn has_segment(&self) -> bool {
        (self.restoring.region.spill.as_ref()).is_some_and(|spill| !spill.segments.is_empty())
    }

    /// The location and the bytes of a segment, which the host must store before it calls [`RestoreJob::finish`]. It is named like a
    /// segment of the first checkpoint, so that the next owner deletes it after a crash. No owner has its writer epoch, 0.
    #[wasm_bindgen(js_name = takeSegment, unchecked_return_type = "unknown[] | undefined")]
    pub fn take_segment(&mut self, number: f64, part_bytes: u32, is_encrypted: bool) -> Option<js_sys::Array> {
        let spill = self.restoring.region.spill.as_mut()?;
        let segment = spill.segments.pop_front()?;
        let location = Location {
            name: SegmentName {
                checkpoint: self.inventory.next_checkpoint(),
                epoch: 0,
                number: number as u64,
            },
            bytes: segment.stored_bytes,
            part_bytes,
            is_encrypted,
        };
        let bytes = segment.to_bytes().ok()?;
        self.inventory.add(location, Some(&segment), false);
        segment.mark_stored(location);
        // The cache evicts only between rounds.
        drop(ReadRound::begin(&spill.pager));
        Some(paging::value_to_store(location, &bytes))
    }

    /// The database.
    ///
    /// # Errors
    /// A JS `Error` if the bytes end too early.
    pub fn finish(self) -> Result<Engine, JsValue> {
        self.reader.finish().map_err(corrupt)?;
        let mut engine = self.restoring.finish()?;
        engine.database.journal.inventory = self.inventory;
        Ok(engine)
    }
}

/// Key prefix of a database's manifests.
#[wasm_bindgen(js_name = manifestPrefix)]
pub fn manifest_prefix(database: &str) -> String {
    manifest::manifest_prefix(database)
}

/// Key prefix of a database's chunks.
#[wasm_bindgen(js_name = chunkPrefix)]
pub fn chunk_prefix(database: &str) -> String {
    manifest::chunk_prefix(database)
}

/// The generation that a key names, or `undefined`.
#[wasm_bindgen(js_name = generationOf)]
pub fn generation_of(database: &str, key: &str) -> Option<f64> {
    manifest::generation_of(database, key).map(|generation| generation.0 as f64)
}

/// A snapshot being read.
#[wasm_bindgen]
pub struct RecoveryJob {
    recovery: ChunkedRecovery,
    restoring: Restoring,
    database: String,
    generation: Generation,
    chunk_count: u32,
}

#[wasm_bindgen]
impl RecoveryJob {
    /// Begins with the manifest's bytes. The options are those of the database to be.
    ///
    /// # Errors
    /// A JS `Error` for a manifest that is torn or of another generation, a `TypeError` for wrong options.
    #[wasm_bindgen(constructor)]
    pub fn new(database: String, generation: f64, manifest: &[u8], options: JsValue) -> Result<RecoveryJob, JsValue> {
        let options = EngineOptions::read(options)?;
        let manifest = Manifest::decode(manifest).map_err(corrupt)?;
        let generation = Generation(generation as u64);
        if manifest.generation != generation {
            return Err(corrupt(Corrupt::Checksum));
        }
        let mut restoring = Restoring::begin(options)?;
        // Opening writes nothing.
        restoring.region.spill = None;
        Ok(RecoveryJob {
            chunk_count: manifest.chunk_count,
            recovery: ChunkedRecovery::new(manifest),
            restoring,
            database,
            generation,
        })
    }

    /// How many chunks there are.
    #[wasm_bindgen(getter, js_name = chunkCount)]
    pub fn chunk_count(&self) -> u32 {
        self.chunk_count
    }

    /// The key of a chunk.
    #[wasm_bindgen(js_name = chunkKey)]
    pub fn chunk_key(&self, index: u32) -> String {
        manifest::chunk_key(&self.database, self.generation, index)
    }

    /// Takes the next chunk.
    ///
    /// # Errors
    /// A JS `Error` if it is not exactly what was written in its place, or if memory is full.
    pub fn feed(&mut self, chunk: &[u8]) -> Result<(), JsValue> {
        self.recovery.feed(chunk, self.restoring.sink(chunk)?).map_err(corrupt)
    }

    /// The recovered database.
    ///
    /// # Errors
    /// A JS `Error` if anything is missing.
    pub fn finish(self) -> Result<Engine, JsValue> {
        self.recovery.finish().map_err(corrupt)?;
        self.restoring.finish()
    }
}

/// A database being restored from a snapshot's records.
struct Restoring {
    region: Restore,
    memory: Rc<Memory>,
    options: EngineOptions,
}

impl Restoring {
    fn begin(options: EngineOptions) -> Result<Self, JsValue> {
        let memory = Rc::new(options.memory());
        let mut region = Region::restore(options.region(&memory)?);
        region.spill.take_if(|spill| spill.pager.is_resident());
        Ok(Restoring {
            region,
            memory,
            options,
        })
    }

    /// The sink for a chunk's records, if there is memory for them.
    fn sink(&mut self, chunk: &[u8]) -> Result<&mut dyn Sink, JsValue> {
        check_room(&self.memory, chunk.len())?;
        Ok(&mut self.region)
    }

    fn finish(self) -> Result<Engine, JsValue> {
        let region = self.region.finish().map_err(|_| corrupt(Corrupt::Undecodable))?;
        Ok(Engine::opened(region, self.memory, &self.options))
    }
}

/// To be asked before each piece that was stored, with its length. It is let in as long as it can be read afterwards.
///
/// # Errors
/// A JS `Error` once memory is full.
pub(super) fn check_room(memory: &Memory, piece_bytes: usize) -> Result<(), JsValue> {
    memory.keep_room(piece_bytes.saturating_mul(GROWTH_MAX) as u64);
    if memory.has_free(MemoryEstimate::Read) {
        return Ok(());
    }
    let limit = memory.limit_bytes() >> 20;
    let text = format!("the stored database does not fit in memory: all databases in a process share {limit} MB");
    let error = js_sys::Error::new(&text);
    // What is stored is whole: nobody is to open an older snapshot in its place.
    error.set_name("MemoryFullError");
    Err(error.into())
}

/// Stored data that was refused, as a JS error. Its `isNewer` is true for data of a later release.
pub(super) fn corrupt(reason: Corrupt) -> JsValue {
    let error = js_sys::Error::new(&reason.to_string());
    if let Corrupt::Unsupported(_) = reason {
        // It is not damage, so recovery must not fall back to an older checkpoint.
        error.set_name("MissingFeatureError");
        return error.into();
    }
    error.set_name("SnapshotError");
    // It cannot fail: the object is new, and nobody else has it.
    let _ = Reflect::set(&error, &"isNewer".into(), &reason.is_newer().into());
    error.into()
}
