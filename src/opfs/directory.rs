//! The directory: the location of each value.

use super::format::{self, Change, Unflushed};
use super::space::Blob;
use crate::ordered::OrderedMap;

#[derive(Debug, Default)]
pub struct Directory {
    values: OrderedMap<String, Blob>,
    bytes: u64,
}

impl Directory {
    pub fn get(&self, key: &str) -> Option<&Blob> {
        self.values.get(key)
    }

    /// The entries from `first` on, in key order.
    pub fn entries(&self, first: &str) -> &[(String, Blob)] {
        let (Ok(at) | Err(at)) = self.values.place(first);
        &self.values.as_slice()[at..]
    }

    /// An upper bound on the log space that a snapshot takes, and on the space that deleting every key takes.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The result of `bytes` after changes to distinct keys.
    pub fn bytes_after(&self, changes: &[Change]) -> u64 {
        changes.iter().fold(self.bytes, |bytes, Change { key, value, .. }| {
            let size = |value: Option<&Blob>| value.map_or(0, |blob| format::entry_bytes(key, blob));
            bytes + size(value.as_ref()) - size(self.get(key))
        })
    }

    pub fn apply(&mut self, change: Change) {
        self.bytes = self.bytes_after(std::slice::from_ref(&change));
        match change.value {
            Some(blob) => self.values.insert(change.key, blob),
            None => self.values.remove(&change.key),
        };
    }

    /// The first record of a new log. It is omitted if there are no keys.
    pub fn snapshot(&self) -> Vec<u8> {
        let mut body = Vec::new();
        for (key, blob) in self.values.iter() {
            format::push_change(&mut body, key, Some(blob), Unflushed::default());
        }
        if body.is_empty() {
            body
        } else {
            format::encode_record(0, &body)
        }
    }
}
