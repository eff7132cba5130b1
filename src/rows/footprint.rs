//! Estimates the stored size of a row before a checkpoint has encoded it.

use super::{Row, TableSnapshot};
use crate::table::{KeySchema, Projection, Table};
use crate::value::Item;

/// The lengths, flags and filter bits of an entry.
const ENTRY_BYTES: u64 = 16;
/// The assumed length of an index key.
const INDEX_KEY_BYTES: u64 = 48;

/// The flushed size, with index entries, of an item of `item_bytes`, or of a tombstone if that is 0. Without the
/// `item`, it is assumed to be in every index.
#[inline(never)]
pub fn flushed_bytes(table: &Table, key: &[u8], item_bytes: u64, item: Option<&Item>) -> u64 {
    let entry = ENTRY_BYTES + key.len() as u64;
    let is_indexed = |schema: &KeySchema| {
        item.is_none_or(|item| (schema.attributes()).all(|key| item.attributes().get(key.name.as_bytes()).is_some()))
    };
    // An entry that moves leaves a tombstone.
    let derived = 2 * (entry + INDEX_KEY_BYTES);
    let copies = (table.local_indexes.len() + table.vector_indexes.len()) as u64;
    let mut bytes = entry + item_bytes + copies * (derived + item_bytes);
    for index in &table.global_indexes {
        bytes +=
            derived + u64::from(index.projection != Projection::KeysOnly && is_indexed(&index.schema)) * item_bytes;
    }
    bytes + u64::from(table.time_to_live.is_some()) * 2 * entry
}

/// The same for a row, or its tombstone.
pub fn flushed_row_bytes(table: &Table, key: &[u8], row: Option<&Row>) -> u64 {
    let item = row.map(Row::item);
    flushed_bytes(table, key, item.map_or(0, |item| item.bytes().len() as u64), item)
}

/// The same for all rows that no checkpoint has.
pub fn flushed_overlay_bytes(table: &Table, rows: &TableSnapshot) -> u64 {
    let changes = rows.overlay(None);
    changes
        .map(|change| flushed_row_bytes(table, change.row.key(), change.after))
        .sum()
}
