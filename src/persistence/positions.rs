//! The positions of one named subscription, from which it learns whether it has missed a record.
//!
//! A shard gets a position when it opens. So a record that expires unhandled in a remaining shard makes that position invalid. Once a whole
//! shard has expired, nothing says where it ended. So a position is *blocked* while the shard's predecessor has unhandled records, and
//! stays so if that expires. A shard's predecessor is its parent, or else the previous stream of its table.
//!
//! A blocked position is 1 less than the plain one. That is outside the lane, and reads the same records in every release.

use crate::cluster::{Cluster, RETENTION, retained_from};
use crate::ordered::OrderedMap;
use crate::runs::Unread;
use crate::sort;
use crate::store::stream_log;
use crate::table::{ChangeStream, History, RecordNumber, Shard, ShardId, TableName};
use crate::time::Time;
use std::rc::Rc;

/// By shard, the first record that was not handled.
pub(super) type Positions = OrderedMap<ShardId, RecordNumber>;

/// The position in a shard that is not to be read.
pub(super) fn skipped() -> RecordNumber {
    RecordNumber::from_u64(u64::MAX)
}

/// A shard, with the history that has its records.
#[derive(Clone, Copy)]
struct ChainShard<'c> {
    shard: &'c Shard,
    history: &'c History,
}

/// The shards of a stream, in the order of their ids.
fn shards_of<'c>(stream: &ChangeStream, cluster: &'c Cluster) -> Vec<ChainShard<'c>> {
    let mut shards = Vec::new();
    for chain in cluster.shard_chains_of(stream.table) {
        if chain.stream() == stream.id {
            let history = chain.history();
            shards.extend(history.shards.iter().map(|shard| ChainShard { shard, history }));
        }
    }
    sort::by_key(&mut shards, |known| known.shard.id);
    shards
}

fn all_shards(cluster: &Cluster) -> impl Iterator<Item = &Shard> {
    cluster.shard_chains().flat_map(|chain| &chain.history().shards)
}

/// A number without its lane.
fn step(number: RecordNumber) -> u64 {
    number.as_u64() - u64::from(number.lane())
}

impl ChainShard<'_> {
    /// The position before its first record. It is never zero, so it can be blocked.
    fn start(self) -> RecordNumber {
        self.shard.first.max(RecordNumber::first_of(self.shard.first.lane()))
    }

    fn is_blocked(self, position: RecordNumber) -> bool {
        position != skipped() && position.lane() != self.shard.first.lane()
    }

    /// Whether it has no further record for this position, and no predecessor has one.
    fn is_finished(self, position: Option<&RecordNumber>) -> bool {
        position.is_none_or(|position| {
            let is_at_end = |last| *position > last || last == self.shard.first;
            let is_handled = self.shard.end.is_some_and(|end| is_at_end(end.last)) && !self.is_blocked(*position);
            is_handled || *position == skipped()
        })
    }

    fn is_old(self, cluster: &Cluster) -> bool {
        self.shard.id.opened_ms().saturating_add(RETENTION.micros() / 1000) <= cluster.date().whole_ms()
    }

    /// Whether it certainly has all its records. It reads no block.
    fn is_complete(self, cluster: &Cluster) -> bool {
        let is_empty = self.history.next <= self.shard.first.next();
        self.history.trimmed <= self.shard.first && (is_empty || !self.is_old(cluster))
    }

    /// The position before its oldest retained record.
    fn horizon(self, cluster: &Cluster) -> Result<RecordNumber, Unread> {
        let (ChainShard { shard, history }, date) = (self, cluster.retention_date());
        if (shard.end).is_some_and(|end| Time::from_whole_ms(end.closed_ms) + RETENTION <= date) {
            return Ok(skipped());
        }
        if self.is_complete(cluster) {
            return Ok(self.start());
        }
        let oldest = stream_log::first_at(history, retained_from(date))?.unwrap_or(history.next);
        let untrimmed = history.trimmed.next_of(history.lane());
        let end = shard.end.map_or(history.next, |end| end.last.next());
        Ok(oldest.max(untrimmed).min(end).max(self.start()))
    }

    /// Whether a subscription without a position here is owed all its records. If that is unknown, its first read sets the position.
    fn is_owed(self, positions: &Positions, cluster: &Cluster) -> bool {
        let Shard { id, parent, first, .. } = *self.shard;
        let is_expired_ancestor = |(earlier, next): (&ShardId, &RecordNumber)| {
            *earlier < id && next.lane() == first.lane() && all_shards(cluster).all(|shard| shard.id != *earlier)
        };
        self.is_complete(cluster)
            || (parent.and_then(|parent| positions.get(&parent))).is_some_and(|next| *next != skipped())
            || self.is_old(cluster) && positions.iter().any(is_expired_ancestor)
    }
}

/// Moves the positions of a new subscription past the records of a stream that have expired. After a cache miss, a shard is left as it is.
pub(super) fn skip_expired(positions: &mut Positions, stream: &ChangeStream, cluster: &Cluster) {
    for known in shards_of(stream, cluster) {
        let given = positions.get(&known.shard.id).copied().unwrap_or(RecordNumber::ZERO);
        if given < known.history.next
            && let Ok(horizon) = known.horizon(cluster)
        {
            positions.insert(known.shard.id, horizon.max(given));
        }
    }
}

/// Adds the positions of new shards, and blocks or unblocks the others. `streams` are in the order in which they were enabled.
pub(super) fn update(positions: &mut Rc<Positions>, streams: &[&ChangeStream], cluster: &Cluster) {
    let count = positions.len();
    // The disabled streams, and whether they are finished.
    let mut disabled: Vec<(&TableName, bool)> = Vec::new();
    for stream in streams {
        let shards = shards_of(stream, cluster);
        let previous = disabled.iter().rfind(|(table, _)| **table == stream.table_name);
        let is_previous_finished = previous.map(|(_, is_finished)| *is_finished);
        // A parent can follow its child in this order, and then takes another pass.
        for _ in 0..=shards.len() {
            let mut has_changed = false;
            for known in &shards {
                if let Some(next) = position(*known, &shards, is_previous_finished, positions, cluster)
                    && positions.get(&known.shard.id) != Some(&next)
                {
                    Rc::make_mut(positions).insert(known.shard.id, next);
                    has_changed = true;
                }
            }
            if !has_changed {
                break;
            }
        }
        if !stream.status.is_recording() {
            let is_finished = |known: &ChainShard<'_>| known.is_finished(positions.get(&known.shard.id));
            disabled.push((&stream.table_name, shards.iter().all(is_finished)));
        }
    }
    if positions.len() > count {
        prune(Rc::make_mut(positions), cluster);
    }
}

/// Keeps the number of positions at that of the shards and their parents.
pub(super) fn prune(positions: &mut Positions, cluster: &Cluster) {
    positions.retain(|id, _| all_shards(cluster).any(|shard| shard.id == *id || shard.parent == Some(*id)));
}

/// The position that a shard should have, if there is a reason to set it.
fn position(
    known: ChainShard<'_>,
    shards: &[ChainShard<'_>],
    is_previous_finished: Option<bool>,
    positions: &Positions,
    cluster: &Cluster,
) -> Option<RecordNumber> {
    let Shard { id, parent, first, .. } = *known.shard;
    let stored = positions.get(&id).copied();
    let was_blocked = stored.is_some_and(|next| known.is_blocked(next));
    let plain = match stored {
        Some(next) if next == skipped() => return None,
        Some(next) => RecordNumber::from_u64(next.as_u64() + u64::from(was_blocked)),
        None => known.is_owed(positions, cluster).then_some(known.start())?,
    };
    // A reader has passed its predecessor, even if that position was never stored.
    let has_begun = plain > known.start();
    let is_blocked = match parent {
        None => !has_begun && is_previous_finished.map_or(was_blocked, |is_finished| !is_finished),
        Some(parent) => {
            let at = shards.binary_search_by_key(&parent, |known| known.shard.id).ok();
            match (at.and_then(|at| shards.get(at)), positions.get(&parent)) {
                (Some(parent), next) => {
                    // A shard gets another parent if its table is loaded with other partitions: see `shard_succession.rs`.
                    let follows = |last: RecordNumber| last.next() == first || step(last) == step(first);
                    let has_passed = has_begun && parent.shard.end.is_some_and(|end| follows(end.last));
                    !has_passed && !parent.is_finished(next)
                }
                // A child starts no later than the position after its parent's last record.
                (None, Some(next)) if stored.is_none() => *next < first,
                // The children of a split start in the step of that record. It was in the handler when its shard expired.
                // Step 0 has no record: the parent was an empty first shard, and only the previous stream can have blocked it.
                (None, Some(next)) => was_blocked && (step(first) == 0 || step(next.previous()) != step(first)),
                (None, None) => was_blocked,
            }
        }
    };
    Some(RecordNumber::from_u64(
        plain.as_u64().saturating_sub(u64::from(is_blocked)),
    ))
}
