//! Reads archives for the package. Invalid bytes cause a `SnapshotError`.

#![allow(clippy::missing_errors_doc, reason = "every error is damage, or full memory")]

use super::memory::Memory;
use super::options::EngineOptions;
use super::paging::{ReadRound, figures, is_done};
use super::snapshot::{check_room, corrupt};
use crate::archive::{self, Bounds};
use crate::store::Corrupt;
use crate::store::root::{CataloguePlace, Root};
use crate::table::TableId;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::json;
use wasm_bindgen::prelude::*;

fn undecodable() -> JsValue {
    corrupt(Corrupt::Undecodable)
}

fn decode_root(root: &[u8], generation: f64) -> Result<Root, JsValue> {
    Root::decode(generation as u64, root).map_err(corrupt)
}

fn decode_key(text: &str) -> Result<Option<Vec<u8>>, JsValue> {
    let key = BASE64_STANDARD.decode(text).map_err(|_| undecodable())?;
    Ok(Some(key).filter(|key| !key.is_empty()))
}

/// See [`archive::describe_log`].
#[wasm_bindgen(js_name = describeLog)]
pub fn describe_log(log: &[u8], first: f64) -> Result<String, JsValue> {
    serde_json::to_string(&archive::describe_log(log, first as u64).map_err(corrupt)?).map_err(|_| undecodable())
}

/// The last group of a checkpoint, and the location of its catalog.
#[wasm_bindgen(js_name = describeRoot)]
pub fn describe_root(root: &[u8], generation: f64) -> Result<String, JsValue> {
    let root = decode_root(root, generation)?;
    match root.catalogue {
        CataloguePlace::Segment(location, _) => {
            Ok(json!({"group": root.group, "catalog": figures(location)}).to_string())
        }
        CataloguePlace::Page(_) => Err(undecodable()),
    }
}

/// [`archive::describe_base`] as JSON: `{ change, segments, heads }`, with the length and the checksum of each head.
#[wasm_bindgen(js_name = describeBase)]
pub fn describe_base(root: &[u8], generation: f64, catalog: &[u8]) -> Result<String, JsValue> {
    let (change, segments) = archive::describe_base(&decode_root(root, generation)?, catalog).map_err(corrupt)?;
    let heads: Vec<_> = segments.iter().map(|own| [own.head_bytes, own.head_checksum]).collect();
    let segments: Vec<_> = segments.iter().map(|own| own.location().map(figures)).collect();
    Ok(json!({"change": change, "segments": segments, "heads": heads}).to_string())
}

/// See [`archive::ShardReader`].
#[wasm_bindgen]
pub struct ShardReader {
    reader: archive::ShardReader,
    memory: Memory,
    piece_bytes: usize,
}

#[wasm_bindgen]
impl ShardReader {
    /// `options` are those of an engine, for its memory limit.
    #[wasm_bindgen(constructor)]
    pub fn new(
        root: &[u8],
        generation: f64,
        catalog: &[u8],
        group: f64,
        pending_since: Option<f64>,
        piece_bytes: usize,
        options: JsValue,
    ) -> Result<ShardReader, JsValue> {
        let memory = EngineOptions::read(options)?.memory();
        check_room(&memory, catalog.len())?;
        let bounds = Bounds {
            group: group as u64,
            pending_since: pending_since.map(|group| group as u64),
            piece_bytes,
        };
        let reader = archive::ShardReader::new(&decode_root(root, generation)?, catalog, bounds).map_err(corrupt)?;
        Ok(ShardReader {
            reader,
            memory,
            piece_bytes,
        })
    }

    /// All control logs precede the other calls.
    #[wasm_bindgen(js_name = loadControl)]
    pub fn load_control(&mut self, log: &[u8]) -> Result<(), JsValue> {
        self.reader.load_control(log).map_err(corrupt)
    }

    /// JSON with all tables or `only` one, the schema version, the right neighbour, and the lead of each unfinished transaction.
    pub fn describe(&self, only: Option<u32>) -> Result<String, JsValue> {
        let tables = self.reader.tables().list(only.map(TableId)).map(|(table, is_backup)| {
            json!({"id": table.id.0, "name": table.name.as_str(), "uuid": table.uuid.to_string(), "isBackup": is_backup})
        });
        let description = json!({
            "tables": tables.collect::<serde_json::Value>(),
            "version": self.reader.subscriptions(),
            "neighbour": self.reader.state.neighbour(),
            "leads": self.reader.state.leads().ok_or_else(undecodable)?,
        });
        Ok(description.to_string())
    }

    pub fn definitions(&self, only: Option<u32>) -> Result<Vec<u8>, JsValue> {
        self.reader.tables().encode(only.map(TableId)).map_err(corrupt)
    }

    pub fn select(&mut self, definitions: &[u8], second: Option<f64>) -> Result<Option<usize>, JsValue> {
        (self.reader.select(definitions, second.map(|second| second as u64))).map_err(corrupt)
    }

    #[wasm_bindgen(js_name = isFirstLayer)]
    pub fn is_first_layer(&self, layer: usize) -> bool {
        self.reader.is_first_layer(layer)
    }

    #[wasm_bindgen(js_name = baseBytes)]
    pub fn base_bytes(&self, layer: usize, last: &str) -> Result<f64, JsValue> {
        Ok(self.reader.base_bytes(layer, decode_key(last)?.as_deref()) as f64)
    }

    /// The position is an empty string at the start and at the end of a layer. Returns `undefined` after a miss.
    #[wasm_bindgen(js_name = readLayer)]
    pub fn read_layer(&mut self, layer: usize, last: &str) -> Result<Option<String>, JsValue> {
        check_room(&self.memory, self.piece_bytes)?;
        match self.reader.read_layer(layer, decode_key(last)?.as_deref()) {
            Ok(last) => Ok(Some(BASE64_STANDARD.encode(last.unwrap_or_default()))),
            Err(unread) => is_done(Err(unread)).map(|_| None),
        }
    }

    #[wasm_bindgen(js_name = beginRound)]
    pub fn begin_round(&self) -> ReadRound {
        ReadRound::begin(self.reader.pager())
    }

    #[wasm_bindgen(js_name = openLog)]
    pub fn open_log(&mut self, log: Vec<u8>) -> Result<(), JsValue> {
        check_room(&self.memory, self.piece_bytes.min(log.len()))?;
        self.reader.open_log(log).map_err(corrupt)
    }

    #[wasm_bindgen(js_name = readLog)]
    pub fn read_log(&mut self, offset: usize) -> Result<Option<usize>, JsValue> {
        self.reader.read_log(offset).map_err(corrupt)
    }

    /// `lead` must be another reader.
    #[wasm_bindgen(js_name = readTransaction)]
    pub fn read_transaction(
        &mut self,
        transaction: usize,
        lead: &ShardReader,
        first: usize,
    ) -> Result<Option<usize>, JsValue> {
        (self.reader.read_transaction(transaction, &lead.reader.state, first)).map_err(corrupt)
    }

    #[wasm_bindgen(js_name = pieceRows)]
    pub fn piece_rows(&self) -> usize {
        self.reader.piece_rows()
    }

    #[wasm_bindgen(js_name = takePiece)]
    pub fn take_piece(&mut self) -> Result<Vec<u8>, JsValue> {
        postcard::to_vec(&self.reader.take_piece()).map_err(|_| undecodable())
    }
}
