//! Lines of an import's objects as items of a table to be.

use super::ion;
use crate::cluster::Restored;
use crate::error::{Error, Unavailable};
use crate::executor::{HostMemory, MemoryEstimate};
use crate::expression::ExpressionCache;
use crate::request::inputs::{ImportTable, InputFormat};
use crate::request::plan::{Action, Work};
use crate::request::{Context, Operation, dispatch, tree, wire};
use crate::table::{Catalog, Origin, Transfer, TransferCounts, settled};
use crate::value::Item;
use crate::value::flat::{Map, Tag, Writer};
use std::cell::Cell;
use std::rc::Rc;

/// An item takes so much more in memory than in its line, at most.
const GROWTH_MAX: usize = 2;
/// What is said of a line that DynamoDB refuses without a word.
const NO_OBJECT: &str = r#"this line is no object of JSON, such as {"Item": {"id": {"S": "a"}}}"#;

/// A table that is being filled from lines of `{"Item": {...}}`, in JSON or Ion.
#[derive(Debug)]
pub struct ImportLines {
    restored: Restored,
    is_ion: bool,
    /// The table as it will be: items are checked as PutItem checks them.
    catalog: Catalog,
    expressions: ExpressionCache,
    origin: Origin,
    room: Rc<dyn HostMemory>,
    /// Where callers see the counts while the import goes on.
    moved: Rc<Cell<TransferCounts>>,
    /// The beginning of a line whose end has not come.
    rest: Vec<u8>,
    counts: TransferCounts,
    /// Lines of this object so far.
    lines: u64,
    /// The first thing that was wrong: the line's place in its object, and what.
    fault: Option<(u64, String)>,
}

/// Why a line is no item.
enum Fault {
    /// It cannot be read, and so nothing behind it.
    Line(String),
    /// What it says cannot be in the table.
    Item(String),
}

fn said(error: &Error) -> String {
    error.message().unwrap_or_default().into_owned()
}

impl ImportLines {
    pub(super) fn new(transfer: &Transfer, restored: Restored, room: Rc<dyn HostMemory>) -> Self {
        let asked = tree::decode::<ImportTable<'_>>(&transfer.request);
        let mut catalog = Catalog::new();
        catalog.insert(Rc::new(settled(restored.table())));
        ImportLines {
            restored,
            is_ion: asked.is_ok_and(|asked| asked.input_format == InputFormat::Ion),
            catalog,
            expressions: ExpressionCache::new(),
            origin: Origin::new("", ""),
            room,
            moved: Rc::clone(&transfer.moved),
            rest: Vec::new(),
            counts: TransferCounts::default(),
            lines: 0,
            fault: None,
        }
    }

    /// What has come of the lines so far.
    pub fn counts(&self) -> TransferCounts {
        self.counts
    }

    /// The first thing that was wrong since this was asked last: where in its object, and what.
    pub fn take_fault(&mut self) -> Option<(u64, String)> {
        self.fault.take()
    }

    /// About how many bytes the items have.
    pub(super) fn bytes(&self) -> usize {
        usize::try_from(self.counts.bytes).unwrap_or(usize::MAX)
    }

    pub(super) fn into_table(self) -> Restored {
        self.restored
    }

    /// Takes in the next piece of an object. Returns false if the rest of it is not to be read.
    ///
    /// # Errors
    /// ServiceUnavailable if memory is full.
    pub fn feed(&mut self, piece: &[u8]) -> Result<bool, Error> {
        let gathered = self.bytes().saturating_mul(GROWTH_MAX);
        let growth = piece.len().saturating_mul(GROWTH_MAX);
        if !self.room.has_free(MemoryEstimate::GrowWithBuffer {
            growth,
            buffer: gathered,
        }) {
            return Err(Error::ServiceUnavailable(Unavailable::Memory {
                limit_bytes: self.room.limit_bytes(),
            }));
        }
        self.counts.bytes += piece.len() as u64;
        self.moved.set(self.counts);
        let mut rest = piece;
        while let Some(end) = rest.iter().position(|byte| *byte == b'\n') {
            let (line, behind) = rest.split_at(end);
            rest = behind.get(1..).unwrap_or_default();
            let goes_on = if self.rest.is_empty() {
                self.line(line)
            } else {
                let mut whole = std::mem::take(&mut self.rest);
                whole.extend_from_slice(line);
                self.line(&whole)
            };
            if !goes_on {
                return Ok(false);
            }
        }
        self.rest.extend_from_slice(rest);
        // No item is that long.
        if self.rest.len() <= wire::BODY_BYTES_MAX {
            return Ok(true);
        }
        let endless = std::mem::take(&mut self.rest);
        Ok(self.line(&endless))
    }

    /// Takes in the last line of an object, which needs no newline.
    pub fn end_object(&mut self) {
        let last = std::mem::take(&mut self.rest);
        self.line(&last);
        self.lines = 0;
        self.moved.set(self.counts);
    }

    /// Leaves an object that cannot be read, for this reason.
    pub fn refuse_object(&mut self, reason: String) {
        self.rest.clear();
        self.counts.read += 1;
        self.note(reason);
        self.lines = 0;
    }

    fn note(&mut self, reason: String) {
        self.counts.errors += 1;
        self.fault.get_or_insert((self.lines, reason));
    }

    fn line(&mut self, line: &[u8]) -> bool {
        if line.trim_ascii().is_empty() {
            return true;
        }
        self.counts.read += 1;
        let added = self.item(line).and_then(|item| {
            // It has the table's key: that was checked.
            let added = self.restored.add(item);
            added.map_err(|_| Fault::Item(said(&Error::InternalServerError)))
        });
        let goes_on = match added {
            Ok(_) => {
                self.counts.written += 1;
                true
            }
            Err(Fault::Item(reason)) => {
                self.note(reason);
                true
            }
            Err(Fault::Line(reason)) => {
                self.note(reason);
                false
            }
        };
        self.lines += 1;
        goes_on
    }

    /// The item of a line, as PutItem takes it.
    fn item(&mut self, line: &[u8]) -> Result<Item, Fault> {
        let mut request = Writer::new();
        let open = request.open_uncounted(Tag::M);
        request.text(b"TableName");
        request.scalar(Tag::S, self.restored.table().name.as_str().as_bytes());
        let members = 1 + usize::from(self.copy_item(line, &mut request).map_err(Fault::Line)?);
        request.close_counted(open, members);
        let context = Context {
            expressions: &mut self.expressions,
            catalog: &self.catalog,
            origin: &self.origin,
        };
        let planned = dispatch(Operation::PutItem, request.bytes(), context);
        let put = match planned.map_err(|error| Fault::Item(said(&error)))?.work {
            Work::Write(write) => write,
            _ => unreachable!("PutItem writes"),
        };
        match &put.action {
            Action::Put(item) => Ok(item.clone()),
            _ => unreachable!("PutItem puts"),
        }
    }

    /// Writes the item of a line as a member of a request. Returns false if there is none.
    fn copy_item(&self, line: &[u8], request: &mut Writer) -> Result<bool, String> {
        let name = b"Item";
        if self.is_ion {
            let item = ion::read_line(line)?;
            if let Some(item) = &item {
                request.text(name);
                request.entries(item);
            }
            return Ok(item.is_some());
        }
        let tree = wire::read_body(Operation::PutItem, line).map_err(|error| {
            let reason = said(&error);
            if reason.is_empty() {
                NO_OBJECT.to_owned()
            } else {
                reason
            }
        })?;
        let item = Map::read(&tree).ok().and_then(|members| members.get(name));
        if let Some(item) = item {
            request.text(name);
            request.copy(item);
        }
        Ok(item.is_some())
    }
}
