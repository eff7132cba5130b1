//! Rows as trees and logs hold them: one pointer each, so that three replicas share a row and its item.
//!
//! A row is one allocation, its key included. Its pointer is no `Rc`, which would also count weak pointers.

use crate::btree;
use crate::runs::{Unread, Value};
use crate::table::Table;
use crate::value::Item;
use std::fmt;
use triomphe::ThinArc;

/// A row of a table or an entry of an index: its encoded key, its item and its size.
///
/// An LSI entry shares the whole base item, but its size is that of the projection.
#[derive(Clone)]
pub struct Row(ThinArc<Header, u8>);

struct Header {
    item: Item,
    size_bytes: u32,
}

impl Row {
    /// A row whose size is its item's.
    pub fn new(key: &[u8], item: Item) -> Self {
        let size_bytes = item.size_bytes();
        Row::of_size(key, item, size_bytes)
    }
    /// A table row, with the size that the table bills for its item.
    pub fn stored(table: &Table, key: &[u8], item: Item) -> Self {
        let size_bytes = table.stored_size(&item);
        Row::of_size(key, item, size_bytes)
    }
    /// A row with an explicit size.
    pub fn of_size(key: &[u8], item: Item, size_bytes: usize) -> Self {
        let size_bytes = u32::try_from(size_bytes).unwrap_or(u32::MAX);
        Row(ThinArc::from_header_and_slice(Header { item, size_bytes }, key))
    }
    /// A row from a run.
    ///
    /// # Errors
    /// [`Unread::Failed`] if the value is not an item.
    pub fn decode(key: &[u8], value: Value<'_>) -> Result<Self, Unread> {
        let item = Item::from_stored(value.bytes).ok_or(Unread::Failed)?;
        Ok(Row::of_size(key, item, value.size as usize))
    }
    /// Its value in a run.
    pub fn value(&self) -> Value<'_> {
        Value {
            bytes: self.item().bytes(),
            size: self.0.header.header.size_bytes,
        }
    }
    /// The key by which rows are ordered, starting with the partition hash.
    pub fn key(&self) -> &[u8] {
        &self.0.slice
    }
    /// The item.
    pub fn item(&self) -> &Item {
        &self.0.header.header.item
    }
    /// Its size, as DynamoDB counts it.
    pub fn size_bytes(&self) -> usize {
        self.0.header.header.size_bytes as usize
    }
    /// True if both are the same row, not merely equal ones.
    pub fn is(&self, other: &Row) -> bool {
        std::ptr::eq(self.0.ptr(), other.0.ptr())
    }
}

impl btree::Row for Row {
    fn key(&self) -> &[u8] {
        self.key()
    }
    fn weight(&self) -> usize {
        self.size_bytes()
    }
    fn is_identical(&self, other: &Self) -> bool {
        self.is(other)
    }

    fn same(&self, other: &Self) -> bool {
        self.is(other) || (self.size_bytes() == other.size_bytes() && self == other)
    }
}

impl PartialEq for Row {
    fn eq(&self, other: &Self) -> bool {
        self.item() == other.item() && crate::bytes::equal(self.key(), other.key())
    }
}

impl Eq for Row {}

impl fmt::Debug for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Row({:?}, {} bytes)", self.key(), self.size_bytes())
    }
}
