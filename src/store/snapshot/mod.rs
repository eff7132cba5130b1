//! Writes a region as a stream of frames, and reads it back.
//!
//! Writing takes a [`RegionImage`]: tables with row sources that stay as they were when the image was taken (copy-on-write
//! trees), so a snapshot is consistent however long it takes and whatever is written meanwhile. Reading hands records to a
//! [`Sink`] as they arrive. Both need memory for one frame, not for a second database.
//!
//! Only what cannot be derived is stored: items, not keys; base tables, not indexes; records that can still be read. Opening a
//! snapshot computes the rest from the schema, so an index can never disagree with its table after a restart.

mod chunked;
mod reader;
mod writer;

pub use chunked::ChunkedRecovery;
pub use reader::SnapshotReader;
pub use writer::SnapshotWriter;

use crate::rows::TableSnapshot;
use crate::table::{ChangeStream, History, Scaling, StreamRecord, Table};
use crate::time::Time;
use crate::value::Item;
use std::rc::Rc;

/// What a region keeps besides its tables: identity and the counters that make generated names unique.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegionRecord {
    /// The seed everything generated follows from.
    pub seed: u64,
    /// The generator's position in its sequence.
    pub generator: [u64; 2],
    /// The next table's id.
    pub next_table: u32,
    /// The next global index's id.
    pub next_index: u32,
    /// The next stream's id.
    pub next_stream: u32,
    /// The region's time, in epoch milliseconds.
    pub now_ms: u64,
}

/// One table of an image.
pub struct TableImage {
    /// The schema.
    pub table: Rc<Table>,
    /// The rows.
    pub rows: TableSnapshot,
}

/// A region at one instant.
pub struct RegionImage {
    /// Identity and counters.
    pub region: RegionRecord,
    /// All tables.
    pub tables: Vec<TableImage>,
    /// All streams, those of tables that are gone included.
    pub streams: Vec<StreamImage>,
    /// Stream records before this time have expired.
    pub retained_from: Time,
}

/// One stream of an image.
pub struct StreamImage {
    /// The stream.
    pub stream: Rc<ChangeStream>,
    /// What its shard chains have seen, in the order of their partitions' hashes.
    pub histories: Vec<History>,
}

/// Receives a snapshot's contents in order: the region, then each table followed by its rows in key order, then each stream
/// followed by its shard chains, each followed by its records.
pub trait Sink {
    /// Called once, first.
    fn region(&mut self, region: RegionRecord);
    /// Called for each table.
    fn table(&mut self, table: Table);
    /// Called after a table whose capacity moves by itself.
    fn scaling(&mut self, scaling: Scaling);
    /// Called for each row of the last table.
    fn row(&mut self, item: Item);
    /// Called for each stream.
    fn stream(&mut self, stream: ChangeStream);
    /// Called for each shard chain of the last stream, without its records.
    fn shard_chain(&mut self, history: History);
    /// Called for each record of the last shard chain.
    fn change(&mut self, record: StreamRecord);
}

#[cfg(test)]
mod tests;
