//! The updates of live queries.

use super::Reply;
use super::encode_items;
use super::item::{projected, raw};
use crate::error::Error;
use crate::expression::Paths;
use crate::request::tree::RawMap;
use crate::value::Item;
use serde::Serialize;

/// The encoded size of a change, apart from its items.
const CHANGE_BYTES: usize = 48;

/// The projection of a live query.
#[derive(Debug)]
pub struct LiveView {
    paths: Option<Paths>,
    count_only: bool,
}

/// A change of the list that a live query shows: at a place, so many items are removed and others take their place.
#[derive(Debug)]
pub struct LiveChange {
    /// The place.
    pub at: usize,
    /// How many are removed.
    pub removed: usize,
    /// What comes there.
    pub rows: Vec<Item>,
}

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct EncodedPart<'a> {
    is_whole: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    is_partial: Option<bool>,
    count: usize,
    changes: Vec<EncodedChange<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct EncodedChange<'a> {
    at: usize,
    removed: usize,
    items: Vec<RawMap<'a>>,
}

impl LiveView {
    /// That of a GetItem, a Query or a Scan; `None` for other operations.
    pub fn of(reply: Reply) -> Option<Self> {
        match reply {
            Reply::Get(get) => Some(LiveView {
                paths: get.paths,
                count_only: false,
            }),
            Reply::Walk(reply) => Some(LiveView {
                paths: reply.paths,
                count_only: reply.walk.count_only,
            }),
            _ => None,
        }
    }

    /// What is shown of an item.
    pub fn show(&self, item: &Item) -> Item {
        match &self.paths {
            Some(paths) => Item::from_admitted(&projected(item, paths)),
            None => item.clone(),
        }
    }

    /// Whether two items look the same.
    pub fn is_same(&self, one: &Item, other: &Item) -> bool {
        let alike = |paths: &Paths| projected(one, paths) == projected(other, paths);
        self.count_only || self.paths.as_ref().map_or_else(|| one == other, alike)
    }

    /// An update with these changes, after which the result has `count` items. With `is_whole`, they apply to an empty result.
    pub fn response(&self, is_whole: bool, count: usize, mut changes: Vec<LiveChange>) -> LiveResponse {
        if self.count_only {
            changes.clear();
        }
        LiveResponse {
            paths: self.paths.clone(),
            is_whole,
            count,
            changes,
            position: (0, 0),
        }
    }
}

/// An update of a live query. It has no page limit, so it can be encoded in parts.
#[derive(Debug)]
pub struct LiveResponse {
    paths: Option<Paths>,
    is_whole: bool,
    count: usize,
    changes: Vec<LiveChange>,
    /// The change, and the row within it, at which the next part starts.
    position: (usize, usize),
}

impl LiveResponse {
    /// The approximate size of the whole update, before its projection.
    pub fn bytes(&self) -> usize {
        let rows = self.changes.iter().flat_map(|change| &change.rows);
        rows.map(|row| row.bytes().len()).sum::<usize>() + self.changes.len() * CHANGE_BYTES
    }

    /// Whether any change is in no part yet.
    pub fn has_changes(&self) -> bool {
        self.position.0 < self.changes.len()
    }

    /// Encodes the next changes, until they exceed `bytes_max`. Each part is an update itself, and all but the last have `IsPartial`.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn next_part(&mut self, bytes_max: usize) -> Result<Vec<u8>, Error> {
        let (mut changes, mut bytes, mut projections) = (Vec::new(), 0, Vec::new());
        while bytes <= bytes_max
            && let (index, first) = self.position
            && let Some(change) = self.changes.get(index)
        {
            let mut items = Vec::new();
            for row in change.rows.iter().skip(first) {
                items.push(RawMap::from(row));
                projections.extend(self.paths.as_ref().map(|paths| projected(row, paths)));
                bytes += row.bytes().len() + 1;
                if bytes > bytes_max {
                    break;
                }
            }
            bytes += CHANGE_BYTES;
            let end = first + items.len();
            self.position = if end < change.rows.len() {
                (index, end)
            } else {
                (index + 1, 0)
            };
            changes.push(EncodedChange {
                at: change.at + first,
                removed: if first == 0 { change.removed } else { 0 },
                items,
            });
        }
        for (item, projection) in (changes.iter_mut().flat_map(|change| &mut change.items)).zip(&projections) {
            *item = raw(projection)?;
        }
        let part = EncodedPart {
            is_whole: std::mem::take(&mut self.is_whole),
            is_partial: self.has_changes().then_some(true),
            count: self.count,
            changes,
        };
        // Growing the buffer could copy megabytes.
        encode_items(if self.paths.is_none() { bytes } else { 0 }, &part)
    }
}
