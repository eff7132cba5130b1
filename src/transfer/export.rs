//! Writes the lines of a full or incremental export.

use super::{catalog_of, ion};
use crate::cluster::Cluster;
use crate::cluster::backup::{ExportRows, NetChange, NetChanges, jobs};
use crate::executor::SnapshotQuery;
use crate::expression::ExpressionCache;
use crate::request::inputs::{ExportFormat, ExportTableToPointInTime, ExportViewType};
use crate::request::plan::export_query;
use crate::request::respond::manifest;
use crate::request::{Context, dispatch, tree, wire};
use crate::rows::{Row, TableSnapshot};
use crate::runs::Unread;
use crate::table::{Table, Transfer, TransferId};
use crate::value::Item;
use crate::value::key::KeyRange;
use std::ops::ControlFlow;
use std::rc::Rc;

/// An export in progress. It writes the rows in key order.
#[derive(Debug)]
pub struct ExportWriter {
    table: Rc<Table>,
    content: Content,
    /// The filter and the projection.
    filter: Option<SnapshotQuery>,
    is_ion: bool,
    manifest: String,
    items: u64,
}

#[derive(Debug)]
enum Content {
    /// The rows, and the keys that are not written yet.
    Full(TableSnapshot, KeyRange),
    Incremental(Box<NetChanges>, ExportViewType),
}

impl ExportWriter {
    /// Starts an export. `None` if there is no such job, or it was started before.
    pub fn start(cluster: &mut Cluster, id: TransferId) -> Option<Self> {
        let transfer = Rc::clone(cluster.catalog().transfer(id)?);
        let (table, rows) = jobs::take_export(cluster, id)?;
        Some(ExportWriter::new(&transfer, table, rows))
    }

    /// Starts a full export whose rows are passed to [`ExportWriter::lines_of`].
    pub fn without_rows(transfer: &Transfer, table: Rc<Table>) -> Self {
        ExportWriter::new(transfer, table, ExportRows::Full(TableSnapshot::default()))
    }

    fn new(transfer: &Transfer, table: Rc<Table>, rows: ExportRows) -> Self {
        let input = tree::decode::<ExportTableToPointInTime<'_>>(&transfer.request).ok();
        let format = input.as_ref().and_then(|input| input.export_format);
        let content = match rows {
            ExportRows::Full(rows) => Content::Full(rows, KeyRange::all()),
            ExportRows::Incremental(history, seconds) => {
                let changes = Box::new(NetChanges::new(history, seconds));
                let view = input.and_then(|input| input.incremental_export_specification?.export_view_type);
                Content::Incremental(changes, view.unwrap_or(ExportViewType::NewAndOldImages))
            }
        };
        ExportWriter {
            filter: plan_filter(transfer, &table),
            table,
            content,
            is_ion: format == Some(ExportFormat::Ion),
            manifest: manifest(transfer),
            items: 0,
        }
    }

    /// The lines of those rows that pass the filter.
    pub fn lines_of(&mut self, rows: impl Iterator<Item = Row>) -> Vec<u8> {
        let (filter, mut lines) = (self.filter.as_ref(), Vec::new());
        for row in rows.filter(|row| filter.is_none_or(|filter| filter.matches(row))) {
            write_row(&project(filter, &row), self.is_ion, &mut lines);
            self.items += 1;
        }
        lines
    }

    /// The S3 key of the manifest.
    pub fn manifest(&self) -> &str {
        &self.manifest
    }

    /// The number of items written so far.
    pub fn items(&self) -> u64 {
        self.items
    }

    /// The next lines, about `bytes` long; empty after the last.
    ///
    /// # Errors
    /// [`Unread`], if it could not write any. The call can be repeated.
    pub fn next_chunk(&mut self, bytes: usize) -> Result<Vec<u8>, Unread> {
        let mut lines = Vec::with_capacity(bytes + bytes / 4);
        match self.write_lines(bytes, &mut lines) {
            Err(cause) if lines.is_empty() || cause == Unread::Failed => Err(cause),
            Ok(()) | Err(_) => Ok(lines),
        }
    }

    fn write_lines(&mut self, bytes: usize, lines: &mut Vec<u8>) -> Result<(), Unread> {
        let filter = self.filter.as_ref();
        match &mut self.content {
            Content::Full(rows, rest) => {
                rows.scan(rest, true, &mut |row| {
                    if filter.is_none_or(|filter| filter.matches(row)) {
                        write_row(&project(filter, row), self.is_ion, lines);
                        self.items += 1;
                    }
                    if lines.len() < bytes {
                        ControlFlow::Continue(())
                    } else {
                        ControlFlow::Break(())
                    }
                })?;
            }
            Content::Incremental(changes, view) => {
                while lines.len() < bytes
                    && let Some(change) = changes.next_change()?
                {
                    // The filter applies to the new image, or to the old image of a deleted item.
                    let row = change.after.as_ref().or(change.before.as_ref());
                    if row.is_some_and(|row| filter.is_some_and(|filter| !filter.matches(row))) {
                        continue;
                    }
                    write_change(&self.table, &change, *view, filter, self.is_ion, lines);
                    self.items += 1;
                }
            }
        }
        Ok(())
    }
}

/// Plans the export's filter and projection, if it has any. They were validated when the export was requested.
fn plan_filter(transfer: &Transfer, table: &Table) -> Option<SnapshotQuery> {
    let (operation, request) = export_query(&transfer.request, table.name.as_str())?;
    let context = Context {
        expressions: &mut ExpressionCache::default(),
        catalog: &catalog_of(table),
        origin: &transfer.origin,
    };
    dispatch(operation, &request, context).and_then(SnapshotQuery::new).ok()
}

fn project(filter: Option<&SnapshotQuery>, row: &Row) -> Item {
    filter.map_or_else(|| row.item().clone(), |filter| filter.view.show(row.item()))
}

fn write_row(item: &Item, is_ion: bool, line: &mut Vec<u8>) {
    if is_ion {
        line.extend_from_slice(b"$ion_1_0 {Item:");
        ion::write_item(item, line);
    } else {
        line.extend_from_slice(b"{\"Item\":");
        write_json(item, line);
    }
    line.extend_from_slice(b"}\n");
}

fn write_change(
    table: &Table,
    change: &NetChange,
    view: ExportViewType,
    filter: Option<&SnapshotQuery>,
    is_ion: bool,
    line: &mut Vec<u8>,
) {
    let Some(row) = change.after.as_ref().or(change.before.as_ref()) else {
        return;
    };
    let keys = table.key_of(row.item().attributes());
    let before = change
        .before
        .as_ref()
        .filter(|_| view == ExportViewType::NewAndOldImages);
    let fields = [
        ("Keys", Some(keys)),
        ("OldImage", before.map(|row| project(filter, row))),
        ("NewImage", change.after.as_ref().map(|row| project(filter, row))),
    ];
    let micros = change.second * 1_000_000;
    let prefix = if is_ion {
        format!("$ion_1_0 {{Record:{{Metadata:{{WriteTimestampMicros:{micros}.}}")
    } else {
        format!("{{\"Metadata\":{{\"WriteTimestampMicros\":{{\"N\":\"{micros}\"}}}}")
    };
    line.extend_from_slice(prefix.as_bytes());
    for (name, item) in fields {
        let Some(item) = item else { continue };
        if is_ion {
            line.extend_from_slice(format!(",{name}:").as_bytes());
            ion::write_item(&item, line);
        } else {
            line.extend_from_slice(format!(",\"{name}\":").as_bytes());
            write_json(&item, line);
        }
    }
    line.extend_from_slice(if is_ion { b"}}\n" } else { b"}\n" });
}

fn write_json(item: &Item, line: &mut Vec<u8>) {
    let written = wire::write_body(item.bytes(), line);
    debug_assert!(written.is_ok(), "a stored item is well formed");
}
