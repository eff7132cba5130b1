//! What live queries are told.

use super::Reply;
use super::encode_items;
use super::item::{projected, raw};
use crate::error::Error;
use crate::expression::Paths;
use crate::request::tree::RawMap;
use crate::value::Item;
use serde::Serialize;

/// What a live query shows of its rows.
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
struct LiveAnswer<'a> {
    is_whole: bool,
    count: usize,
    changes: Vec<ShownChange<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct ShownChange<'a> {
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

    /// The changes, which follow one another, and how many items there are then. The first are the whole result.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn tell(&self, is_whole: bool, count: usize, changes: &[LiveChange]) -> Result<Vec<u8>, Error> {
        let shown = if self.count_only { &[] } else { changes };
        let project = |change: &LiveChange| -> Vec<Vec<u8>> {
            let paths = self.paths.iter();
            paths
                .flat_map(|paths| change.rows.iter().map(|row| projected(row, paths)))
                .collect()
        };
        let kept: Vec<Vec<Vec<u8>>> = shown.iter().map(project).collect();
        let changes = shown.iter().zip(&kept).map(|(change, kept)| {
            let items = if self.paths.is_some() {
                kept.iter().map(|bytes| raw(bytes)).collect::<Result<_, _>>()?
            } else {
                change.rows.iter().map(RawMap::from).collect()
            };
            Ok(ShownChange {
                at: change.at,
                removed: change.removed,
                items,
            })
        });
        // A result has no page limit, so growing its buffer would copy megabytes.
        let whole_items = shown.iter().filter(|_| self.paths.is_none());
        let rows = whole_items.flat_map(|change| &change.rows);
        let item_bytes = rows.map(|row| row.bytes().len() + 1).sum();
        let answer = LiveAnswer {
            is_whole,
            count,
            changes: changes.collect::<Result<_, Error>>()?,
        };
        encode_items(item_bytes, &answer)
    }
}
