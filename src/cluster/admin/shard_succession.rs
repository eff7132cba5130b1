//! Continues a stream whose stored shard chains do not match the partitions of its table, as after a snapshot of a split table.

use crate::cluster::topology::Partition;
use crate::sort;
use crate::table::{History, RecordNumber, StreamId};
use crate::time::Time;
use std::rc::Rc;

/// Closes all histories, and adds one for each partition.
///
/// An item's earlier changes may be in any closed shard, but a shard has one parent. So the closed shards are chained in the order of their
/// last records, which keeps parents first, and the new shards are children of the last one.
pub(super) fn succeed(stream: StreamId, histories: &mut Vec<History>, partitions: &[Partition], now: Time) {
    for history in histories.iter_mut() {
        history.close(now);
    }
    if partitions.is_empty() {
        return;
    }
    sort::by_key(histories, |history| history.next);
    let last = histories.last().map_or(RecordNumber::ZERO, |history| history.next);
    let mut shards: Vec<_> = histories.iter_mut().flat_map(|history| &mut history.shards).collect();
    sort::by_key(&mut shards, |shard| shard.end.map(|end| end.last));
    let (mut parent, mut closed_ms) = (None, 0);
    for shard in shards {
        // A shard that was trimmed before its parent would break the chain.
        if let Some(end) = &mut shard.end {
            closed_ms = closed_ms.max(end.closed_ms);
            end.closed_ms = closed_ms;
        }
        shard.parent = parent.or(shard.parent);
        parent = Some(shard.id);
    }
    for (lane, partition) in (0..).zip(partitions) {
        let mut history = History::new(partition.first, last.next_of(lane));
        history.open(stream, parent, now.whole_ms());
        histories.push(history);
    }
}

/// Joins the histories that share a lane. The journal identifies a shard chain by its lane, so each lane must have one.
pub(super) fn join_lanes(histories: Vec<History>) -> Vec<History> {
    let mut joined: Vec<History> = Vec::new();
    for mut history in histories {
        let Some(known) = joined.iter_mut().find(|known| known.lane() == history.lane()) else {
            joined.push(history);
            continue;
        };
        if history.next < known.next {
            std::mem::swap(known, &mut history);
        }
        known.shards.append(&mut history.shards);
        Rc::make_mut(&mut known.records).extend(history.records.iter().cloned());
        known.first_hash = history.first_hash;
        known.next = history.next;
        known.trimmed = known.trimmed.max(history.trimmed);
    }
    joined
}
