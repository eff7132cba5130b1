//! Reads a stream piece by piece, as it arrives.

use super::Sink;
use crate::features::Feature;
use crate::fields::Decoder;
use crate::store::frame::{FORMAT_VERSION, FrameReader};
use crate::store::stored::v2::{Record, Stored};
use crate::store::stored::v8;
use crate::store::{Corrupt, change, scaling_fields, stream_fields};
use crate::table::Table;
use crate::value::Item;
use crate::value::flat::Cursor;

/// Takes a snapshot's stream apart.
#[derive(Debug, Default)]
pub struct SnapshotReader {
    frames: FrameReader,
    tables: u32,
    rows: u64,
    region_seen: bool,
    place: Section,
    ended: bool,
}

/// What a record may belong to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Section {
    #[default]
    Tables,
    Streams,
    ShardChains,
}

impl SnapshotReader {
    /// Waits for the stream's first byte.
    pub fn new() -> Self {
        SnapshotReader::default()
    }

    /// Adds the next piece of the stream and hands on what it completes.
    ///
    /// # Errors
    /// [`Corrupt`]; what was handed on before is then worthless.
    pub fn feed(&mut self, piece: &[u8], sink: &mut dyn Sink) -> Result<(), Corrupt> {
        self.frames.feed(piece);
        while let Some(record) = self.next_record()? {
            let record = match record {
                v8::Record::Former(record) => record,
                v8::Record::Scaling(_) | v8::Record::ScalingWithFields(..)
                    if self.ended || self.tables == 0 || self.place != Section::Tables =>
                {
                    return Err(Corrupt::Undecodable);
                }
                v8::Record::Scaling(scaling) => {
                    Feature::Metrics.require()?;
                    sink.scaling(scaling.live());
                    continue;
                }
                v8::Record::ScalingWithFields(scaling, fields) => {
                    Feature::Metrics.require()?;
                    let mut scaling = scaling.live();
                    scaling_fields::read(Decoder(&fields), &mut scaling)?;
                    sink.scaling(scaling);
                    continue;
                }
            };
            if self.ended || self.region_seen == matches!(record, Record::Region(_)) {
                return Err(Corrupt::Undecodable);
            }
            match record {
                Record::Region(region) => {
                    self.region_seen = true;
                    sink.region(region.live());
                }
                Record::Table(table) => {
                    if self.place != Section::Tables {
                        return Err(Corrupt::Undecodable);
                    }
                    self.tables += 1;
                    let table: Table = table.live();
                    table.require_features()?;
                    sink.table(table);
                }
                Record::Rows(bytes) => self.hand_on(&bytes, sink)?,
                Record::Stream(stream) => {
                    self.place = Section::Streams;
                    let mut stream = stream.live();
                    stream_fields::read(Decoder(self.frames.fields()), &mut stream)?;
                    sink.stream(stream);
                }
                Record::ShardChain(shard_chain) => {
                    if self.place == Section::Tables {
                        return Err(Corrupt::Undecodable);
                    }
                    self.place = Section::ShardChains;
                    sink.shard_chain(shard_chain.live());
                }
                Record::Changes(bytes) => {
                    if self.place != Section::ShardChains {
                        return Err(Corrupt::Undecodable);
                    }
                    let mut cursor = Cursor::new(&bytes);
                    while !cursor.is_empty() {
                        self.rows += 1;
                        sink.change(change::read(&mut cursor).ok_or(Corrupt::Undecodable)?);
                    }
                }
                Record::End { tables, rows } => {
                    if (tables, rows) != (self.tables, self.rows) {
                        return Err(Corrupt::Undecodable);
                    }
                    self.ended = true;
                }
            }
        }
        Ok(())
    }

    fn next_record(&mut self) -> Result<Option<v8::Record>, Corrupt> {
        match self.frames.version()? {
            Some(FORMAT_VERSION) => Ok(self.frames.next_record()?.map(v8::Record::Former)),
            _ => self.frames.next_record(),
        }
    }

    /// Confirms that the stream was whole.
    ///
    /// # Errors
    /// [`Corrupt::Torn`] if its end has not come.
    pub fn finish(self) -> Result<(), Corrupt> {
        if self.ended && self.frames.is_between_frames() {
            Ok(())
        } else {
            Err(Corrupt::Torn)
        }
    }

    fn hand_on(&mut self, bytes: &[u8], sink: &mut dyn Sink) -> Result<(), Corrupt> {
        if self.tables == 0 || self.place != Section::Tables {
            return Err(Corrupt::Undecodable);
        }
        let mut cursor = Cursor::new(bytes);
        while !cursor.is_empty() {
            let value = cursor.value().map_err(|_| Corrupt::Undecodable)?;
            let item = Item::from_stored(value.bytes()).ok_or(Corrupt::Undecodable)?;
            self.rows += 1;
            sink.row(item);
        }
        Ok(())
    }
}
