//! The content of exports and imports: lines of text for items, and items of lines, a piece at a time. The host reads and writes the
//! buckets.

mod bulk;
mod export;
mod import;
mod ion;

pub use export::ExportLines;
pub use import::ImportLines;

use crate::error::Error;
use crate::error::SerializationFault;
use crate::executor::Reading;
use crate::executor::{CallResult, MemoryEstimate, Request, Response};
use crate::expression::ExpressionCache;
use crate::region::Region;
use crate::request::plan::export_query;
use crate::request::{Context, Operation, dispatch};
use crate::table::{Catalog, Ending, Progress, Table, Transfer, TransferId, settled};
use crate::time::Time;
use std::rc::Rc;

impl Region {
    /// Whether a job waits for the host.
    pub fn has_waiting_transfer(&self) -> bool {
        self.executor.cluster.has_waiting_transfer()
    }

    /// The next job for the host, which is under way from now on.
    pub fn take_transfer(&mut self) -> Option<Rc<Transfer>> {
        self.executor.cluster.take_transfer()
    }

    /// The content of an export. It is given out once.
    pub fn export_lines(&mut self, id: TransferId) -> Option<ExportLines> {
        let transfer = Rc::clone(self.executor.cluster.catalog().transfer(id)?);
        let (table, rows) = self.executor.cluster.take_export(id)?;
        let filter = Self::export_filter(&transfer, &table);
        Some(ExportLines::new(&transfer, table, rows, filter))
    }

    /// What a filter leaves of an export. It was planned before, when the export was asked for.
    fn export_filter(transfer: &Transfer, table: &Table) -> Option<Reading> {
        let (operation, request) = export_query(&transfer.request, table.name.as_str())?;
        // The table may be gone by now.
        let mut catalog = Catalog::new();
        catalog.insert(Rc::new(settled(table)));
        let context = Context {
            expressions: &mut ExpressionCache::default(),
            catalog: &catalog,
            origin: &transfer.origin,
        };
        dispatch(operation, &request, context).and_then(Reading::of).ok()
    }

    /// Begins to take in the content of an import.
    pub fn import_lines(&mut self, id: TransferId) -> Option<ImportLines> {
        let transfer = Rc::clone(self.executor.cluster.catalog().transfer(id)?);
        let restored = self.executor.cluster.begin_import(id)?;
        Some(ImportLines::new(&transfer, restored, Rc::clone(self.executor.memory())))
    }

    /// Puts the item of a line into the table of a bulk operation, as PutItem does. A line that cannot be read is a SerializationException.
    pub fn put_line(&mut self, now: Time, id: TransferId, line: &[u8]) -> CallResult {
        let transfer = self.executor.cluster.catalog().transfer(id).cloned();
        let answer = match transfer.as_ref().and_then(|transfer| bulk::request(transfer, line)) {
            Some(request) => self.handle(now, Request::new(Operation::PutItem, &request)),
            None => CallResult::rejected(Error::SerializationException(SerializationFault::NotJson)),
        };
        if let Some(transfer) = transfer {
            let mut moved = transfer.moved.get();
            moved.read += 1;
            moved.bytes += line.len() as u64 + 1;
            moved.errors += u64::from(matches!(
                answer.response,
                Response::Failed(Error::ValidationException(_))
            ));
            transfer.moved.set(moved);
        }
        answer
    }

    /// Whether a caller has asked to end a job.
    pub fn is_cancelled(&self, id: TransferId) -> bool {
        let transfer = self
            .executor
            .cluster
            .transfers()
            .iter()
            .find(|transfer| transfer.id == id);
        transfer.is_none_or(|transfer| transfer.progress == Progress::Cancelling)
    }

    /// Ends a job at `now`.
    pub fn end_transfer(&mut self, now: Time, id: TransferId, ending: Ending) {
        self.step(now);
        let at_ms = now.whole_ms();
        self.executor.cluster.end_transfer(id, Ending { at_ms, ..ending });
    }

    /// Ends an import at `now`: its table appears with all items that could be read.
    pub fn end_import(&mut self, now: Time, id: TransferId, lines: ImportLines, ending: Ending) {
        self.step(now);
        self.executor.add_unpersisted(MemoryEstimate::Grow(lines.bytes()));
        let at_ms = now.whole_ms();
        self.executor
            .cluster
            .end_import(id, lines.into_table(), Ending { at_ms, ..ending });
    }
}
