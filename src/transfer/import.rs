//! Reads the lines of an import into a new table.

use super::catalog_of;
use crate::cluster::TableBuilder;
use crate::cluster::backup::jobs;
use crate::error::Error;
use crate::executor::{Executor, HostMemory, MemoryEstimate};
use crate::expression::ExpressionCache;
use crate::region::Region;
use crate::request::plan::{Action, Work};
use crate::request::{Context, Operation, dispatch, wire};
use crate::table::{Catalog, Ending, Origin, TransferCounts, TransferId};
use crate::time::Time;
use crate::value::Item;
use crate::value::flat::{Map, Tag, Writer};
use std::cell::Cell;
use std::rc::Rc;

/// The memory of an item is at most this multiple of its line.
const GROWTH_MAX: usize = 2;
/// The message for a line that DynamoDB rejects without one.
const NOT_AN_OBJECT: &str = r#"expected a JSON object, such as {"Item": {"id": {"S": "a"}}}"#;

/// An import in progress. It reads lines of `{"Item": {...}}` in DynamoDB JSON.
#[derive(Debug)]
pub struct ImportReader {
    builder: TableBuilder,
    /// Has the new table, so that items are validated as by PutItem.
    catalog: Catalog,
    expressions: ExpressionCache,
    origin: Origin,
    memory: Rc<dyn HostMemory>,
    /// The counts that DescribeImport reports meanwhile.
    progress: Rc<Cell<TransferCounts>>,
    /// The start of a line that continues in the next chunk.
    partial_line: Vec<u8>,
    counts: TransferCounts,
    /// The lines read from the current object.
    lines: u64,
    /// See [`ImportReader::take_error`].
    first_error: Option<(u64, String)>,
}

enum LineError {
    /// The rest of the object is skipped.
    Malformed(String),
    /// Only this item is skipped.
    InvalidItem(String),
}

fn message_of(error: &Error) -> String {
    error.message().unwrap_or_default().into_owned()
}

impl ImportReader {
    /// Starts an import. `None` if there is no such job.
    pub fn start(executor: &mut Executor, id: TransferId) -> Option<Self> {
        let job = Rc::clone(executor.catalog().transfer(id)?);
        let builder = jobs::begin_import(&mut executor.cluster, id)?;
        Some(ImportReader {
            catalog: catalog_of(builder.table()),
            builder,
            expressions: ExpressionCache::new(),
            origin: Origin::new("", ""),
            memory: Rc::clone(executor.memory()),
            progress: Rc::clone(&job.moved),
            partial_line: Vec::new(),
            counts: TransferCounts::default(),
            lines: 0,
            first_error: None,
        })
    }

    /// The counts so far.
    pub fn counts(&self) -> TransferCounts {
        self.counts
    }

    /// The first error since the last call: the index of the line in its object, and the message.
    pub fn take_error(&mut self) -> Option<(u64, String)> {
        self.first_error.take()
    }

    /// The approximate size of the items.
    fn bytes(&self) -> usize {
        usize::try_from(self.counts.bytes).unwrap_or(usize::MAX)
    }

    /// The estimated stored size of its table and indexes.
    pub fn stored_bytes(&self) -> u64 {
        crate::rows::flushed_overlay_bytes(self.builder.table(), &self.builder.rows())
    }

    /// Ends the import at `now`. Its table appears with all valid items.
    pub fn finish(self, region: &mut Region, now: Time, id: TransferId, ending: Ending) {
        region.step(now);
        region.executor.add_unpersisted(MemoryEstimate::Grow(self.bytes()));
        let at_ms = region.cluster().calendar().date(now).whole_ms();
        jobs::finish_import(region.cluster_mut(), id, self.builder, Ending { at_ms, ..ending });
    }

    /// Reads the next chunk of an object. Returns false if the rest of the object must be skipped.
    ///
    /// # Errors
    /// ServiceUnavailable if memory is full.
    pub fn feed(&mut self, chunk: &[u8]) -> Result<bool, Error> {
        let buffer = self.bytes().saturating_mul(GROWTH_MAX);
        let growth = chunk.len().saturating_mul(GROWTH_MAX);
        self.memory.check(MemoryEstimate::GrowWithBuffer { growth, buffer })?;
        self.counts.bytes += chunk.len() as u64;
        self.report_progress();
        let mut rest = chunk;
        while let Some(end) = rest.iter().position(|byte| *byte == b'\n') {
            let (line, tail) = rest.split_at(end);
            rest = tail.get(1..).unwrap_or_default();
            let can_continue = if self.partial_line.is_empty() {
                self.read_line(line)
            } else {
                let mut whole = std::mem::take(&mut self.partial_line);
                whole.extend_from_slice(line);
                self.read_line(&whole)
            };
            if !can_continue {
                return Ok(false);
            }
        }
        self.partial_line.extend_from_slice(rest);
        // No item is that long.
        if self.partial_line.len() <= wire::BODY_BYTES_MAX {
            return Ok(true);
        }
        let oversized = std::mem::take(&mut self.partial_line);
        Ok(self.read_line(&oversized))
    }

    /// Reads the last line of an object, which needs no newline.
    pub fn end_object(&mut self) {
        let last = std::mem::take(&mut self.partial_line);
        self.read_line(&last);
        self.lines = 0;
        self.report_progress();
    }

    /// Keeps the byte count, which the host reports.
    fn report_progress(&self) {
        let bytes = self.progress.get().bytes;
        self.progress.set(TransferCounts { bytes, ..self.counts });
    }

    /// Skips an object that the host cannot read.
    pub fn reject_object(&mut self, reason: String) {
        self.partial_line.clear();
        self.counts.read += 1;
        self.record_error(reason);
        self.lines = 0;
    }

    fn record_error(&mut self, reason: String) {
        self.counts.errors += 1;
        self.first_error.get_or_insert((self.lines, reason));
    }

    fn read_line(&mut self, line: &[u8]) -> bool {
        if line.trim_ascii().is_empty() {
            return true;
        }
        self.counts.read += 1;
        let added = self.item(line).and_then(|item| {
            // Cannot fail: the key was validated.
            let added = self.builder.add(item);
            added.map_err(|_| LineError::InvalidItem(message_of(&Error::InternalServerError)))
        });
        let can_continue = !matches!(added, Err(LineError::Malformed(_)));
        match added {
            Ok(_) => self.counts.written += 1,
            Err(LineError::InvalidItem(reason) | LineError::Malformed(reason)) => self.record_error(reason),
        }
        self.lines += 1;
        can_continue
    }

    /// The item of a line, validated as by PutItem.
    fn item(&mut self, line: &[u8]) -> Result<Item, LineError> {
        let mut request = Writer::new();
        let open = request.open_uncounted(Tag::M);
        request.text(b"TableName");
        request.scalar(Tag::S, self.builder.table().name.as_str().as_bytes());
        let fields = 1 + usize::from(copy_item(line, &mut request).map_err(LineError::Malformed)?);
        request.close_counted(open, fields);
        let context = Context {
            expressions: &mut self.expressions,
            catalog: &self.catalog,
            origin: &self.origin,
        };
        let planned = dispatch(Operation::PutItem, request.bytes(), context);
        let put = match planned
            .map_err(|error| LineError::InvalidItem(message_of(&error)))?
            .work
        {
            Work::Write(write) => write,
            _ => unreachable!("PutItem writes"),
        };
        match &put.action {
            Action::Put(item) => Ok(item.clone()),
            _ => unreachable!("PutItem puts"),
        }
    }
}

/// Copies the `Item` field of a line into a request. Returns false if there is none.
fn copy_item(line: &[u8], request: &mut Writer) -> Result<bool, String> {
    let name = b"Item";
    let tree = wire::read_body(Operation::PutItem, line).map_err(|error| {
        let reason = message_of(&error);
        if reason.is_empty() {
            NOT_AN_OBJECT.to_owned()
        } else {
            reason
        }
    })?;
    let item = Map::read(&tree).ok().and_then(|fields| fields.get(name));
    if let Some(item) = item {
        request.text(name);
        request.copy(item);
    }
    Ok(item.is_some())
}
