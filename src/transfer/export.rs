//! Items as lines of an export's files.

use super::ion;
use crate::cluster::{Changed, ExportRows};
use crate::executor::Reading;
use crate::replica::Row;
use crate::request::inputs::{ExportFormat, ExportTableToPointInTime, ExportViewType};
use crate::request::respond::manifest;
use crate::request::{tree, wire};
use crate::rows::TableSnapshot;
use crate::table::{Table, Transfer};
use crate::value::Item;
use crate::value::key::OrderedBytes;
use std::rc::Rc;

/// The lines of an export, in the order of the rows.
#[derive(Debug)]
pub struct ExportLines {
    table: Rc<Table>,
    content: Content,
    /// What is left of the table, and of each item.
    filter: Option<Reading>,
    is_ion: bool,
    manifest: String,
    /// How many items have been written.
    items: u64,
}

#[derive(Debug)]
enum Content {
    /// Rows, after the last that was written.
    Whole(TableSnapshot, Option<OrderedBytes>),
    /// Changes, the next one last.
    Changed(Vec<Changed>, ExportViewType),
}

impl ExportLines {
    pub(super) fn new(transfer: &Transfer, table: Rc<Table>, rows: ExportRows, filter: Option<Reading>) -> Self {
        let asked = tree::decode::<ExportTableToPointInTime<'_>>(&transfer.request).ok();
        let format = asked.as_ref().and_then(|asked| asked.export_format);
        let content = match rows {
            ExportRows::Whole(rows) => Content::Whole(rows, None),
            ExportRows::Changed(mut changes) => {
                changes.reverse();
                let view = asked.and_then(|asked| asked.incremental_export_specification?.export_view_type);
                Content::Changed(changes, view.unwrap_or(ExportViewType::NewAndOldImages))
            }
        };
        ExportLines {
            table,
            content,
            filter,
            is_ion: format == Some(ExportFormat::Ion),
            manifest: manifest(transfer),
            items: 0,
        }
    }

    /// The key of the object that says what was written.
    pub fn manifest(&self) -> &str {
        &self.manifest
    }

    /// How many items have been written so far.
    pub fn items(&self) -> u64 {
        self.items
    }

    /// The next lines, about so many bytes; nothing after the last.
    pub fn next(&mut self, bytes: usize) -> Vec<u8> {
        let mut lines = Vec::with_capacity(bytes + bytes / 4);
        let filter = self.filter.as_ref();
        match &mut self.content {
            Content::Whole(rows, last) => {
                let after = last.clone();
                for row in rows.after(after.as_ref()) {
                    if filter.is_some_and(|filter| !filter.has(row)) {
                        continue;
                    }
                    write_row(&shown(filter, row), self.is_ion, &mut lines);
                    self.items += 1;
                    if lines.len() >= bytes {
                        *last = Some(OrderedBytes::new(row.key()));
                        return lines;
                    }
                }
                *rows = TableSnapshot::default();
            }
            Content::Changed(changes, view) => {
                while lines.len() < bytes
                    && let Some(change) = changes.pop()
                {
                    // What it is decides, or what it was if it is gone.
                    let row = change.after.as_ref().or(change.before.as_ref());
                    if row.is_some_and(|row| filter.is_some_and(|filter| !filter.has(row))) {
                        continue;
                    }
                    write_change(&self.table, &change, *view, filter, self.is_ion, &mut lines);
                    self.items += 1;
                }
            }
        }
        lines
    }
}

/// What a projection leaves of a row.
fn shown(filter: Option<&Reading>, row: &Row) -> Item {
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
    change: &Changed,
    view: ExportViewType,
    filter: Option<&Reading>,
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
    let members = [
        ("Keys", Some(keys)),
        ("OldImage", before.map(|row| shown(filter, row))),
        ("NewImage", change.after.as_ref().map(|row| shown(filter, row))),
    ];
    let micros = change.at * 1_000_000;
    let beginning = if is_ion {
        format!("$ion_1_0 {{Record:{{Metadata:{{WriteTimestampMicros:{micros}.}}")
    } else {
        format!("{{\"Metadata\":{{\"WriteTimestampMicros\":{{\"N\":\"{micros}\"}}}}")
    };
    line.extend_from_slice(beginning.as_bytes());
    for (name, item) in members {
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
