//! Fills a new index: each shard reads its current rows into the outbox, where they are ordered with concurrent changes.

use super::fence::Hold;
use super::node::Node;
use super::retry::Backoff;
use super::state::{Section, decode, number_of};
use super::{outbox, rows};
use crate::table::IndexId;
use crate::time::Span;
use crate::value::key::OrderedBytes;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::rc::Rc;

const SLICE_BYTES: usize = 256 << 10;
/// Lets the host serve requests between slices.
pub const SLICE_PAUSE: Span = Span::from_ms(2);

#[derive(Debug, Serialize, Deserialize)]
pub enum Progress {
    /// The first key that has not been read.
    Reading(ByteBuf),
    /// All rows are in the outbox, up to this change.
    Sending(u64),
}

fn all(node: &Node) -> Vec<(IndexId, Progress)> {
    let state = node.state();
    let stored = state.section(Section::Backfill);
    let progress = |(key, value): (&Vec<u8>, &Vec<u8>)| Some((IndexId(number_of(key)? as u32), decode(value)?));
    stored.filter_map(progress).collect()
}

/// Starts the backfills of these indexes, and forgets all others.
pub fn set_indexes(node: &Node, indexes: &[IndexId]) {
    let known: Vec<IndexId> = all(node).into_iter().map(|(index, _)| index).collect();
    for index in known.iter().filter(|index| !indexes.contains(index)) {
        node.state().remove(Section::Backfill.numbered(index.0));
    }
    for index in indexes.iter().filter(|index| !known.contains(index)) {
        node.state()
            .put(Section::Backfill.numbered(index.0), &Progress::Reading(ByteBuf::new()));
    }
}

/// The indexes that lack entries of this shard's rows.
pub fn incomplete(node: &Node) -> Vec<u32> {
    let incomplete = all(node).into_iter().filter(|(_, progress)| match progress {
        Progress::Reading(_) => true,
        Progress::Sending(last) => node.outbox.borrow().has_any_up_to(*last),
    });
    incomplete.map(|(index, _)| index.0).collect()
}

pub fn is_running(node: &Node) -> bool {
    !node.definitions().backfilling.is_empty() && !incomplete(node).is_empty()
}

/// Reads the next slice, and returns whether that has succeeded. `None` if it has to wait.
fn step(node: &Node) -> Option<bool> {
    let definitions = node.definitions();
    // A split hands over only rows that have no change in the outbox.
    let may_add = node.fence.hold.get() == Hold::None && node.outbox.borrow().has_room_for_bulk();
    let served = node
        .fence
        .served
        .get()
        .filter(|_| may_add && !definitions.backfilling.is_empty())?;
    let (id, from) = all(node).into_iter().find_map(|(index, progress)| match progress {
        Progress::Reading(from) => Some((index, from)),
        Progress::Sending(_) => None,
    })?;
    let (table, index) = (definitions.catalog.after(None)).find_map(|table| Some((table, table.fed_index(id)?)))?;
    // The size of the slice is unknown, but the reserve has to cover the previous one.
    if node.claim_space(0)?.is_err() {
        return Some(false);
    }
    let mut range = served.keys();
    range.from = range.from.max(OrderedBytes::new(&from));
    let Ok(rows) = rows::scan(node, table.id, &mut range, SLICE_BYTES)? else {
        return Some(false);
    };
    for row in &rows {
        outbox::record_in(node, table, &index, None, Some(row));
    }
    let progress = match range.is_empty() {
        true => Progress::Sending(outbox::last_number(node)),
        false => Progress::Reading(ByteBuf::from(range.from.as_bytes())),
    };
    node.state().put(Section::Backfill.numbered(id.0), &progress);
    Some(true)
}

pub async fn run(node: Rc<Node>) {
    let mut backoff = Backoff::default();
    loop {
        if node.wait(|| step(&node)).await {
            backoff = Backoff::default();
            node.end_slice().await;
            node.sleep(SLICE_PAUSE).await;
        } else {
            backoff.wait(&node).await;
        }
    }
}
