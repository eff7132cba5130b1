//! Reads one shard at a cut, in bounded memory.
//!
//! The caller first supplies the control logs and selects the tables. It then reads the base, the logs and the unfinished transactions, in
//! this order. Each read adds to the current *piece* until that is full, and returns a position from which another reader can continue.

use super::base::{BaseRuns, Layer};
use super::tables::Tables;
use super::values::{self, RawRecord};
use crate::fields::Decoder;
use crate::replica::{Canary, is_in};
use crate::runs::{Pager, Scan, Unread};
use crate::shard::archived::{self, CutState};
use crate::shard::{RowId, RowImage};
use crate::store::Corrupt;
use crate::store::records::{self, Record};
use crate::store::root::Root;
use crate::store::value::Encoding;
use crate::table::TableId;
use crate::value::Item;
use crate::value::key::{KeyRange, PartitionHash, hash_of};
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

/// The part of a shard's history to read.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// The last group of the cut.
    pub group: u64,
    /// The oldest group with locks or a decision that exist at the cut. The removals of earlier ones may not be in the control logs.
    pub pending_since: Option<u64>,
    /// A piece is full once so many bytes were read for it.
    pub piece_bytes: usize,
}

#[derive(Debug, Default)]
struct Piece {
    rows: BTreeMap<RowId, Option<Item>>,
    /// Includes the rows that were skipped or overwritten, so it also bounds the work.
    bytes: usize,
}

impl Piece {
    fn add(&mut self, image: RowImage, is_wanted: bool) {
        self.bytes += image.size_bytes();
        if is_wanted {
            self.rows.insert(image.row, image.item);
        }
    }
}

/// The reader of one shard.
#[derive(Debug)]
pub struct ShardReader {
    /// The shard's range and transactions.
    pub state: CutState,
    bounds: Bounds,
    base_group: u64,
    runs: BaseRuns,
    local: Tables,
    /// The catalog of a database that has split.
    shared: Option<Tables>,
    selected: Tables,
    layers: Vec<(TableId, Layer)>,
    /// The scan of the current layer, with the blocks that it has read ahead.
    scan: Option<Scan>,
    log: Vec<u8>,
    /// The contents of its groups between the base and the cut.
    groups: Vec<(u64, Range<usize>)>,
    piece: Piece,
}

#[allow(
    clippy::missing_errors_doc,
    reason = "every error is damage, or the data of a later release"
)]
impl ShardReader {
    /// Starts from a base.
    pub fn new(root: &Root, catalog: &[u8], bounds: Bounds) -> Result<Self, Corrupt> {
        let mut reader = ShardReader {
            state: CutState::default(),
            bounds,
            base_group: root.group,
            runs: BaseRuns::new(),
            local: Tables::default(),
            shared: None,
            selected: Tables::default(),
            layers: Vec::new(),
            scan: None,
            log: Vec::new(),
            groups: Vec::new(),
            piece: Piece::default(),
        };
        values::visit(values::catalog(root, catalog)?, &mut |record| {
            reader.runs.load(record)?;
            reader.load(root.group, record)
        })?;
        Ok(reader)
    }

    /// Applies the next control log: one that changes the catalog, or has a group from [`Bounds::pending_since`] on.
    pub fn load_control(&mut self, log: &[u8]) -> Result<(), Corrupt> {
        for (number, content) in self.groups_of(log)? {
            values::visit(log.get(content).unwrap_or_default(), &mut |record| {
                self.load(number, record)
            })?;
        }
        Ok(())
    }

    fn groups_of(&self, log: &[u8]) -> Result<Vec<(u64, Range<usize>)>, Corrupt> {
        let mut groups = values::groups(log)?;
        groups.retain(|(number, _)| self.base_group < *number && *number <= self.bounds.group);
        Ok(groups)
    }

    fn load(&mut self, group: u64, record: RawRecord<'_>) -> Result<(), Corrupt> {
        match record.kind {
            Some(records::SHARD_STATE) => {
                let (key, value) = record.state()?;
                if let Some(records) = archived::catalog_records(key, value) {
                    self.shared = Some(Tables::decode(records)?);
                } else if !archived::is_transaction(key)
                    || self.bounds.pending_since.is_some_and(|since| since <= group)
                    || is_in(Canary::RestoreStaleLocks)
                {
                    self.state.load(key, value).ok_or(Corrupt::Undecodable)?;
                }
                Ok(())
            }
            // A backup in a log is a difference from its table, so only those of the base can be read.
            Some(records::BACKUP) if group > self.base_group => Ok(()),
            Some(records::PUT | records::DELETE) => Ok(()),
            Some(_) | None => self.local.load(record.bytes),
        }
    }

    /// The tables of the database, if this is its root.
    pub fn tables(&self) -> &Tables {
        self.shared.as_ref().unwrap_or(&self.local)
    }

    /// The source and the name of each subscription that a restore reads, including those of the schema version.
    pub fn subscriptions(&self) -> &[(String, String)] {
        &self.local.subscriptions
    }

    /// Selects the tables to read, by the root's [`Tables::encode`]. With `second`, their layers undo the PITR history in the base. Returns
    /// the number of layers, or `None` if a table has no such history.
    pub fn select(&mut self, definitions: &[u8], second: Option<u64>) -> Result<Option<usize>, Corrupt> {
        (self.selected, self.layers) = (Tables::decode(definitions)?, Vec::new());
        for (table, _) in self.selected.list(None) {
            let Some(layers) = self.runs.layers(table.id, second) else {
                return Ok(None);
            };
            self.layers.extend(layers.into_iter().map(|layer| (table.id, layer)));
        }
        Ok(Some(self.layers.len()))
    }

    /// The pager that has the misses of [`ShardReader::read_layer`].
    pub fn pager(&self) -> &Rc<Pager> {
        self.runs.pager()
    }

    /// Whether a layer is the first of its table, which has only puts and no key twice.
    pub fn is_first_layer(&self, layer: usize) -> bool {
        matches!(self.layers.get(layer), Some((_, Layer::Rows(_))))
    }

    /// The estimated bytes of the base up to a position. Hashes are uniform.
    pub fn base_bytes(&self, layer: usize, last: Option<&[u8]>) -> u64 {
        let (first, end) = self.state.hashes().into_inner();
        let passed = last
            .and_then(hash_of)
            .map_or(0, |hash| hash.0.min(end).saturating_sub(first));
        let mut sizes = self.layers.iter().map(|(_, layer)| layer.bytes());
        let earlier: u64 = sizes.by_ref().take(layer).sum();
        let part =
            u128::from(sizes.next().unwrap_or(0)) * u128::from(passed) / (u128::from(end.saturating_sub(first)) + 1);
        earlier + part as u64
    }

    /// Reads a layer of the base after the key `last`. Returns the next `last`, or `None` at its end. A layer that this reader has begun must
    /// be continued. After a miss, repeat the call.
    pub fn read_layer(&mut self, layer: usize, last: Option<&[u8]>) -> Result<Option<Vec<u8>>, Unread> {
        let ((table, layer), hashes) = (self.layers.get(layer).ok_or(Unread::Failed)?, self.state.hashes());
        let range = KeyRange::hashes(PartitionHash(*hashes.start()), PartitionHash(*hashes.end()));
        let scan = self.scan.get_or_insert_with(|| layer.scan(range, last));
        while let Some(entry) = scan.next_entry()?
            && let Some(key) = layer.row_key(entry.key)
        {
            let item = entry
                .value
                .map(|value| Item::from_stored(value.bytes).ok_or(Unread::Failed));
            let (row, item) = (RowId::new(*table, key), item.transpose()?);
            let is_wanted = hashes.contains(&row.hash()) && (item.is_some() || !matches!(layer, Layer::Rows(_)));
            self.piece.add(RowImage { row, item }, is_wanted);
            if self.piece.bytes >= self.bounds.piece_bytes {
                return Ok(Some(entry.key.to_vec()));
            }
        }
        self.scan = None;
        Ok(None)
    }

    /// Supplies the log for [`ShardReader::read_log`].
    pub fn open_log(&mut self, log: Vec<u8>) -> Result<(), Corrupt> {
        (self.groups, self.log) = (self.groups_of(&log)?, log);
        Ok(())
    }

    /// Reads the log from a byte offset. Returns the next offset, or `None` at its end, which frees the log.
    pub fn read_log(&mut self, offset: usize) -> Result<Option<usize>, Corrupt> {
        let hashes = self.state.hashes();
        for (_, content) in &self.groups {
            let mut input = Decoder(self.log.get(content.start.max(offset)..content.end).unwrap_or_default());
            while let Some(stored) = RawRecord::take(&mut input)? {
                values::visit(stored.bytes, &mut |record| {
                    match image_of(record, &self.selected)?.filter(|image| hashes.contains(&image.row.hash())) {
                        Some(image) => self.piece.add(image, true),
                        // Skipping is cheap, so it counts less.
                        None => self.piece.bytes += record.bytes.len() / 8,
                    }
                    Ok(())
                })?;
                if self.piece.bytes >= self.bounds.piece_bytes {
                    return Ok(Some(content.end - input.0.len()));
                }
            }
        }
        (self.groups, self.log) = Default::default();
        Ok(None)
    }

    /// Reads the images of one transaction of [`CutState::leads`], from the one at `first`. Returns the next `first`, or `None` at their end.
    pub fn read_transaction(
        &mut self,
        transaction: usize,
        lead: &CutState,
        first: usize,
    ) -> Result<Option<usize>, Corrupt> {
        let images = self
            .state
            .committed_images(transaction, lead)
            .ok_or(Corrupt::Undecodable)?;
        for (at, image) in images.into_iter().enumerate().skip(first) {
            let is_wanted = self.selected.get(TableId(image.row.table)).is_some();
            self.piece.add(image, is_wanted);
            if self.piece.bytes >= self.bounds.piece_bytes {
                return Ok(Some(at + 1));
            }
        }
        Ok(None)
    }

    /// The number of rows in the piece.
    pub fn piece_rows(&self) -> usize {
        self.piece.rows.len()
    }

    /// Takes the piece: the last image of each row, ordered by table and key.
    pub fn take_piece(&mut self) -> Vec<RowImage> {
        let rows = std::mem::take(&mut self.piece).rows.into_iter();
        rows.map(|(row, item)| RowImage { row, item }).collect()
    }
}

/// The put or delete in a record, if its table is selected. All records are decoded, so that a required one of a later release is rejected.
fn image_of(record: RawRecord<'_>, selected: &Tables) -> Result<Option<RowImage>, Corrupt> {
    let mut image = None;
    records::read(record.bytes, Encoding::Tagged, &mut |decoded| {
        if let Record::Put(id, item) | Record::Delete(id, item) = decoded
            && let Some(table) = selected.get(id)
        {
            let key = table.row_key(item.attributes()).ok_or(Corrupt::Undecodable)?;
            image = Some(RowImage {
                row: RowId::new(id, key.bytes.as_bytes()),
                item: (record.kind == Some(records::PUT)).then_some(item),
            });
        }
        Ok(())
    })?;
    Ok(image)
}
