//! The positions of named stream subscriptions.
//!
//! A subscription has a position in each shard that it has read or is to skip. It reads any other shard from the oldest record, so splits
//! and new streams need no bookkeeping. Positions are in the same journal as the records, and therefore never ahead of them after a crash.

use crate::executor::Executor;
use crate::limits::STREAM_RETENTION_SECONDS;
use crate::live::{ShardInfo, list_streams};
use crate::ordered::OrderedMap;
use crate::request::plan::{ShardIterator, ShardPlace};
use crate::runs::Unread;
use crate::store::records::RecordWriter;
use crate::store::subscription::{StoredPosition, StoredSubscription, SubscriptionChange};
use crate::store::{Corrupt, stream_log};
use crate::table::{ChangeStream, RecordNumber, ShardId, StreamReader};
use crate::time::Time;
use std::ops::ControlFlow;
use std::rc::Rc;

/// Identifies a named subscription.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SubscriptionKey {
    /// The table's name, or the ARN of a Kinesis data stream.
    pub source: String,
    /// The name that the application gave it.
    pub name: String,
}

impl SubscriptionKey {
    /// The source `*` is that of `onStream()`, which reads the streams of all tables.
    fn reads(&self, stream: &ChangeStream) -> bool {
        match &stream.reader {
            StreamReader::Anyone => self.source == "*" || self.source == stream.table_name.as_str(),
            StreamReader::Kinesis(arn) => *self.source == **arn,
        }
    }
}

/// By shard, the first record that was not handled.
type Positions = OrderedMap<ShardId, RecordNumber>;

/// The named subscriptions of a database.
#[derive(Debug, Default)]
pub struct Subscriptions {
    current: OrderedMap<SubscriptionKey, Rc<Positions>>,
    /// The persisted positions.
    stored: OrderedMap<SubscriptionKey, Rc<Positions>>,
    /// Counts the changes of `current`.
    revision: u64,
    stored_revision: u64,
}

impl Subscriptions {
    /// Equal numbers mean that nothing has changed.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// The names of a source's subscriptions, in order.
    pub fn names<'a>(&'a self, source: &'a str) -> impl Iterator<Item = &'a str> {
        let own = self.current.keys().filter(move |key| key.source == source);
        own.map(|key| key.name.as_str())
    }

    /// Registers a subscription, unless it exists. `start` has the first record to deliver of each shard, or none to skip the shard.
    pub fn register(&mut self, key: &SubscriptionKey, start: impl Iterator<Item = (ShardId, Option<RecordNumber>)>) {
        if self.current.contains_key(key) {
            return;
        }
        let positions = start.map(|(shard, next)| (shard, next.unwrap_or(RecordNumber::from_u64(u64::MAX))));
        self.current.insert(key.clone(), Rc::new(positions.collect()));
        self.revision += 1;
    }

    /// An iterator for each shard in which a subscription has a position, or may have missed records. They do not expire.
    pub fn iterators(&self, key: &SubscriptionKey, executor: &Executor) -> Vec<(ShardId, String)> {
        let resumed = |shard: ShardInfo| {
            let oldest = ShardIterator::parse(&shard.oldest).ok()?;
            let (positions, first) = (self.current.get(key)?, oldest.place.next);
            let parent = shard.parent.as_deref().and_then(ShardId::parse);
            let is_ancestor = |id: ShardId, next: RecordNumber| {
                let mut shards = (executor.cluster.shard_chains()).flat_map(|chain| &chain.history().shards);
                let precedes = id < oldest.shard && next.lane() == first.lane();
                Some(id) == parent || precedes && !shards.any(|shard| shard.id == id)
            };
            // TRIM_HORIZON would skip expired records silently. That is right only for a shard that is older than the subscription.
            let may_have_missed = || {
                oldest.shard.opened_ms().saturating_add(STREAM_RETENTION_SECONDS * 1000)
                    <= executor.cluster.date().whole_ms()
                    && positions.iter().any(|(id, next)| is_ancestor(*id, *next))
            };
            let place = ShardPlace {
                next: (positions.get(&oldest.shard).copied()).or_else(|| may_have_missed().then_some(first))?,
                horizon: false,
                issued_ms: None,
            };
            Some((oldest.shard, ShardIterator { place, ..oldest }.write()))
        };
        let shards = list_streams(executor).into_iter().flat_map(|stream| stream.shards);
        shards.filter_map(resumed).collect()
    }

    /// Records that a shard's records up to `handled` were handled. A position never moves back, and a removed subscription stays removed.
    pub fn advance(&mut self, key: &SubscriptionKey, shard: ShardId, handled: RecordNumber, executor: &Executor) {
        let Some(positions) = self.current.get_mut(key) else {
            return;
        };
        if positions.get(&shard).is_some_and(|next| *next > handled) {
            return;
        }
        let positions = Rc::make_mut(positions);
        if positions.insert(shard, handled.next()).is_none() {
            // Only a new shard adds an entry, so this keeps their number at that of the shards.
            let shards = || {
                executor
                    .cluster
                    .shard_chains()
                    .flat_map(|chain| &chain.history().shards)
            };
            positions.retain(|id, _| shards().any(|shard| shard.id == *id));
        }
        self.revision += 1;
    }

    /// The subscription that is furthest behind, and the time of its next record.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn oldest_unhandled(&self, executor: &Executor) -> Result<Option<(Time, &SubscriptionKey)>, Unread> {
        let mut oldest: Option<(Time, &SubscriptionKey)> = None;
        for (key, positions) in self.current.iter() {
            for stream in executor.catalog().streams().iter().filter(|stream| key.reads(stream)) {
                let chains = executor.cluster.shard_chains_of(stream.table);
                for history in chains
                    .filter(|chain| chain.stream() == stream.id)
                    .map(|chain| chain.history())
                {
                    for shard in &history.shards {
                        let next = positions.get(&shard.id).copied().unwrap_or(shard.first);
                        let end = shard.end.map_or(history.next, |end| end.last.next());
                        if next < end {
                            stream_log::scan(history, next, 1, &mut |record| {
                                if record.number < end && oldest.is_none_or(|(at, _)| record.at < at) {
                                    oldest = Some((record.at, key));
                                }
                                ControlFlow::Break(())
                            })?;
                        }
                    }
                }
            }
        }
        Ok(oldest)
    }

    /// Removes a subscription. Returns false if there is none.
    pub fn remove(&mut self, key: &SubscriptionKey) -> bool {
        let is_removed = self.current.remove(key).is_some();
        self.revision += u64::from(is_removed);
        is_removed
    }

    /// Writes what has changed since the last commit batch.
    pub(super) fn write_changes(&mut self, out: &mut RecordWriter) -> Result<(), Corrupt> {
        if self.stored_revision == self.revision {
            return Ok(());
        }
        self.write_difference(out)
    }

    #[inline(never)]
    fn write_difference(&mut self, out: &mut RecordWriter) -> Result<(), Corrupt> {
        for key in self.stored.keys().filter(|key| !self.current.contains_key(*key)) {
            write(key, SubscriptionChange::Removed, out)?;
        }
        for (key, positions) in self.current.iter() {
            let change = match self.stored.get(key) {
                Some(stored) if stored == positions => continue,
                Some(stored) if stored.keys().all(|shard| positions.contains_key(shard)) => {
                    let moved = positions
                        .iter()
                        .filter(|(shard, next)| stored.get(*shard) != Some(*next));
                    SubscriptionChange::Advanced(moved.map(stored_position).collect())
                }
                Some(_) | None => whole(positions),
            };
            write(key, change, out)?;
        }
        self.mark_persisted();
        Ok(())
    }

    /// Marks the current state as stored.
    pub(super) fn mark_persisted(&mut self) {
        self.stored.clone_from(&self.current);
        self.stored_revision = self.revision;
    }

    /// Writes all persisted positions to a checkpoint.
    pub(super) fn write_all(&self, out: &mut RecordWriter) -> Result<(), Corrupt> {
        let mut all = self.stored.iter();
        all.try_for_each(|(key, positions)| write(key, whole(positions), out))
    }

    /// Applies a stored change. [`Subscriptions::mark_persisted`] must follow the last one.
    pub(super) fn load(&mut self, StoredSubscription { source, name, change }: StoredSubscription) {
        let key = SubscriptionKey { source, name };
        let position =
            |StoredPosition { shard, next }| (ShardId::from_parts(shard.0, shard.1), RecordNumber::from_u64(next));
        match change {
            SubscriptionChange::Set(all) => {
                self.current
                    .insert(key, Rc::new(all.into_iter().map(position).collect()));
            }
            SubscriptionChange::Advanced(moved) => {
                let positions = self.current.get_or_insert_with(key, Rc::default);
                Rc::make_mut(positions).extend(moved.into_iter().map(position));
            }
            SubscriptionChange::Removed => drop(self.current.remove(&key)),
        }
    }
}

fn stored_position((shard, next): (&ShardId, &RecordNumber)) -> StoredPosition {
    StoredPosition {
        shard: shard.parts(),
        next: next.as_u64(),
    }
}

fn whole(positions: &Positions) -> SubscriptionChange {
    SubscriptionChange::Set(positions.iter().map(stored_position).collect())
}

fn write(key: &SubscriptionKey, change: SubscriptionChange, out: &mut RecordWriter) -> Result<(), Corrupt> {
    let SubscriptionKey { source, name } = key.clone();
    out.subscription(&StoredSubscription { source, name, change })
}
