//! Answers of Query and Scan.

use super::capacity::{ConsumedCapacity, Detail, consumed_capacity};
use super::item::{projected, raw};
use super::{ResponseMemory, encode_within};
use crate::error::Error;
use crate::expression::{BoundKeyConditions, Paths};
use crate::request::capacity::{self, Consumed};
use crate::request::plan::{End, Source, Walk, Walked};
use crate::request::tree::RawMap;
use crate::table::{KeySchema, Table};
use serde::Serialize;
use std::rc::Rc;

/// What the answer of a walk needs.
#[derive(Clone, Debug)]
pub struct WalkReply {
    /// The walk as it was planned.
    pub walk: Rc<Walk>,
    /// The table as the caller named it.
    pub shown_name: Rc<str>,
    /// What to show of each row.
    pub paths: Option<Paths>,
    /// Capacity asked for.
    pub detail: Detail,
    /// The KeyConditionExpression of a Query, which the plan cache binds to other values.
    pub key_expression: Option<BoundKeyConditions>,
}

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct WalkAnswer<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    items: Option<Vec<RawMap<'a>>>,
    count: usize,
    scanned_count: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_evaluated_key: Option<RawMap<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    consumed_capacity: Option<ConsumedCapacity<'a>>,
}

/// The key schema of the index walked.
pub(super) fn index_schema(table: &Table, source: Source) -> Option<&KeySchema> {
    match source {
        // What a search returns is not paged.
        Source::Table | Source::Vector(_) => None,
        Source::Local(position) => table.local_indexes.get(position).map(|index| &index.schema),
        Source::Global(id) => {
            let mut indexes = table.global_indexes.iter();
            indexes.find(|index| index.id == id).map(|index| &index.schema)
        }
    }
}

/// The answer to Query and Scan.
#[inline(never)]
pub(super) fn walked(reply: &WalkReply, walked: &Walked, memory: &dyn ResponseMemory) -> Result<Vec<u8>, Error> {
    let walk = &*reply.walk;
    let last = walked.last.as_ref().filter(|row| {
        !(matches!(walk.source, Source::Table) && End::of(&walk.range, walk.forward).is_item(&walk.table, row))
    });
    let last = last.map(|row| {
        let schema = index_schema(&walk.table, walk.source);
        walk.table.paging_key(schema, row.attributes())
    });
    let consumed = match reply.detail {
        Detail::None => Consumed::default(),
        Detail::Total | Detail::Indexes => capacity::page(&walk.table, walk.source, walk.consistent, walked),
    };
    let kept: Vec<Vec<u8>> = match &reply.paths {
        Some(paths) if !walk.count_only => walked.rows.iter().map(|row| projected(row, paths)).collect(),
        Some(_) | None => Vec::new(),
    };
    let items: Option<Vec<RawMap<'_>>> = match (walk.count_only, &reply.paths) {
        (true, _) => None,
        (false, Some(_)) => Some(kept.iter().map(|bytes| raw(bytes)).collect::<Result<_, _>>()?),
        (false, None) => Some(walked.rows.iter().map(RawMap::from).collect()),
    };
    let last = last.as_ref().map(RawMap::from);
    let item_bytes = items.iter().flatten().chain(&last).map(|item| item.bytes().len()).sum();
    encode_within(
        memory,
        item_bytes,
        &WalkAnswer {
            items,
            count: walked.matched,
            scanned_count: walked.scanned,
            last_evaluated_key: last,
            consumed_capacity: consumed_capacity(&reply.shown_name, &consumed, reply.detail),
        },
    )
}
