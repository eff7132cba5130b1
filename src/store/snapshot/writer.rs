//! Writes a region as a stream, one frame at a time.

use super::{RegionImage, RegionRecord, StreamImage, TableImage};
use crate::rows::TableSnapshot;
use crate::runs::Unread;
use crate::store::stored::v2::{Record, Stored};
use crate::store::stored::v8;
use crate::store::{Corrupt, change, frame, scaling_fields, stream_fields, stream_log};
use crate::table::{ChangeStream, History, RecordNumber, Scaling, Table};
use crate::time::Time;
use crate::value::key::KeyRange;
use std::collections::VecDeque;
use std::ops::ControlFlow;

/// Produces a snapshot's stream, a frame at a time.
pub struct SnapshotWriter {
    version: u16,
    region: Option<RegionRecord>,
    waiting: VecDeque<TableImage>,
    /// The rows or records that are being written.
    body: Option<Body>,
    /// The next frame of the body.
    frame: Frame,
    retained_from: Time,
    /// Of the last table written.
    scaling: Option<Scaling>,
    streams: VecDeque<StreamImage>,
    /// Shard chains of the last stream written.
    histories: VecDeque<History>,
    tables_written: u32,
    rows_written: u64,
    ended: bool,
}

enum Body {
    /// With the keys that are not read yet.
    Rows(TableSnapshot, KeyRange),
    /// With the number of the next record.
    Changes(History, RecordNumber),
}

#[derive(Default)]
struct Frame {
    bytes: Vec<u8>,
    /// Present once the frame is complete: the start of the next one, which is empty after the last.
    overflow: Option<Vec<u8>>,
}

impl Frame {
    /// Adds a row or a record. Breaks if that belongs to the next frame.
    fn push(&mut self, write: impl FnOnce(&mut Vec<u8>)) -> ControlFlow<()> {
        if self.bytes.len() > frame::ROWS_FRAME_BYTES {
            write(self.overflow.insert(Vec::new()));
            return ControlFlow::Break(());
        }
        write(&mut self.bytes);
        ControlFlow::Continue(())
    }
}

impl SnapshotWriter {
    /// Starts with the first frame of `image`.
    pub fn new(image: RegionImage) -> Self {
        let scales = |image: &TableImage| scaling_of(&image.table).is_some();
        SnapshotWriter {
            version: match image.tables.iter().any(scales) {
                true => frame::FORMAT_VERSION_SCALING,
                false => frame::FORMAT_VERSION,
            },
            region: Some(image.region),
            waiting: image.tables.into(),
            body: None,
            frame: Frame::default(),
            retained_from: image.retained_from,
            scaling: None,
            streams: image.streams.into(),
            histories: VecDeque::new(),
            tables_written: 0,
            rows_written: 0,
            ended: false,
        }
    }

    /// Reads the content of the next frame.
    ///
    /// # Errors
    /// [`Unread`]. The call can be repeated.
    pub fn prepare(&mut self) -> Result<(), Unread> {
        let (frame, count) = (&mut self.frame, &mut self.rows_written);
        match &mut self.body {
            _ if frame.overflow.is_some() => {}
            Some(Body::Rows(rows, rest)) => drop(rows.scan(rest, true, &mut |row| {
                *count += 1;
                frame.push(|bytes| bytes.extend_from_slice(row.item().bytes()))
            })?),
            Some(Body::Changes(history, next)) => stream_log::scan(history, *next, usize::MAX, &mut |record| {
                (*count, *next) = (*count + 1, record.number.next());
                frame.push(|bytes| change::write(&record, bytes))
            })?,
            None => {
                let history = self.histories.front_mut();
                return history.map_or(Ok(()), |history| stream_log::trim(history, self.retained_from));
            }
        }
        frame.overflow.get_or_insert_default();
        Ok(())
    }

    /// Appends the next frame to `out`; false once the stream is complete and nothing was appended.
    ///
    /// # Errors
    /// [`Corrupt::Unreadable`] if [`SnapshotWriter::prepare`] fails.
    pub fn write_next(&mut self, out: &mut Vec<u8>) -> Result<bool, Corrupt> {
        self.prepare().map_err(|_| Corrupt::Unreadable)?;
        if let Some(scaling) = self.scaling.take() {
            let record = match scaling_fields::write(&scaling) {
                fields if fields.is_empty() => v8::Record::Scaling(Stored::of(scaling)),
                fields => v8::Record::ScalingWithFields(Stored::of(scaling), fields),
            };
            frame::write_frame(out, &record)?;
            return Ok(true);
        }
        let mut fields = Vec::new();
        let record = if let Some(region) = self.region.take() {
            frame::write_header(out, self.version);
            Record::Region(Stored::of(region))
        } else if let Some(body) = self.body.take() {
            let next = self.frame.overflow.take().unwrap_or_default();
            let bytes = std::mem::replace(&mut self.frame.bytes, next);
            let record = match body {
                Body::Rows(..) => Record::Rows(bytes),
                Body::Changes(..) => Record::Changes(bytes),
            };
            self.body = (!self.frame.bytes.is_empty()).then_some(body);
            record
        } else if let Some(image) = self.waiting.pop_front() {
            self.tables_written += 1;
            let record = Record::Table(Box::new(Stored::of(Table::clone(&image.table))));
            self.scaling = scaling_of(&image.table);
            self.body = Some(Body::Rows(image.rows, KeyRange::all()));
            record
        } else if let Some(history) = self.histories.pop_front() {
            let record = Record::ShardChain(Stored::of(history.clone()));
            let has_records = !history.records.is_empty() || stream_log::has_stored(&history, RecordNumber::ZERO);
            self.body = has_records.then_some(Body::Changes(history, RecordNumber::ZERO));
            record
        } else if let Some(image) = self.streams.pop_front() {
            self.histories = image.histories.into();
            fields = stream_fields::write(&image.stream);
            Record::Stream(Box::new(Stored::of(ChangeStream::clone(&image.stream))))
        } else if !self.ended {
            self.ended = true;
            Record::End {
                tables: self.tables_written,
                rows: self.rows_written,
            }
        } else {
            return Ok(false);
        };
        match self.version {
            frame::FORMAT_VERSION => frame::write_frame_with_fields(out, &record, &fields)?,
            _ => frame::write_frame_with_fields(out, &v8::Record::Former(record), &fields)?,
        }
        Ok(true)
    }

    /// The whole stream at once: [`SnapshotWriter::write_next`] to the end.
    ///
    /// # Errors
    /// None that data can cause; see [`frame::write_frame`].
    pub fn write_all(mut self) -> Result<Vec<u8>, Corrupt> {
        let mut out = Vec::new();
        while self.write_next(&mut out)? {}
        Ok(out)
    }
}

/// What moves by itself in a table of its own. What is for replicas in other regions is left out, as they are.
fn scaling_of(table: &Table) -> Option<Scaling> {
    let targets = table.scaling.iter().flat_map(|scaling| &scaling.targets);
    let targets: Vec<_> = targets.filter(|target| target.of.region.is_none()).cloned().collect();
    (!targets.is_empty()).then_some(Scaling { targets })
}
