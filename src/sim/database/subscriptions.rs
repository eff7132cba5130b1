//! Named subscriptions: a consumer that reads the streams and stores its positions, and the check of those after a reopen.

use super::client::{Probe, list};
use super::dice::Dice;
use super::model::TABLE_NAMES;
use super::report::{Checked, ensure};
use super::run::Run;
use super::timeline::Tick;
use crate::error::Error;
use crate::limits::STREAM_RETENTION_SECONDS;
use crate::live::list_streams;
use crate::persistence::{SubscriptionKey, Subscriptions};
use crate::request::Operation;
use crate::table::{RecordNumber, ShardId};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// By table. A table has at most one subscription.
type Positions = BTreeMap<&'static str, Progress>;

#[derive(Clone, Debug)]
struct Progress {
    /// The date of the registration, in epoch milliseconds. Records that had expired by then are not owed.
    registered_ms: u64,
    /// The last handled record of each shard.
    handled: BTreeMap<ShardId, RecordNumber>,
}

/// The positions after each change.
#[derive(Clone, Debug, Default)]
pub(super) struct SubscriptionModel(Vec<(Tick, Positions)>);

impl SubscriptionModel {
    fn current(&self) -> Positions {
        self.0
            .last()
            .map(|(_, positions)| positions.clone())
            .unwrap_or_default()
    }

    pub fn crash(&mut self, stored: Tick) {
        self.0.retain(|(tick, _)| *tick <= stored);
    }
}

fn key(table: &str) -> SubscriptionKey {
    SubscriptionKey {
        source: table.to_owned(),
        name: "consumer".to_owned(),
    }
}

/// Registers, advances or removes the subscription of one table.
pub(super) fn consume(run: &mut Run<'_>, dice: &mut Dice) -> Checked {
    let table = dice.pick(TABLE_NAMES);
    let mut positions = run.model.subscriptions.current();
    let subscriptions = &mut run.node.database.journal.subscriptions;
    if dice.one_in(8) {
        subscriptions.remove(&key(table));
        positions.remove(table);
    } else {
        let executor = &run.node.database.region.executor;
        subscriptions.register(&key(table), std::iter::empty(), executor);
        let progress = positions.entry(table).or_insert_with(|| Progress {
            registered_ms: executor.cluster.date().whole_ms(),
            handled: BTreeMap::new(),
        });
        let own = &mut progress.handled;
        let mut probe = run.node.storage.probe(run.node.database.region.fork());
        let committed = shards(&run.node.database.region.executor, table);
        if let Some((shard, oldest)) = dice.choose(committed)
            && let Some(handled) = dice.choose(read(&mut probe, &oldest)?)
            // The fork may have completed writes that are still in flight here, or transactions whose callers have timed out.
            && run.in_flight.is_empty()
            && run.node.database.region.cluster().coordinator().pending() == 0
        {
            subscriptions.advance(&key(table), shard, handled, &run.node.database.region.executor);
            own.insert(shard, own.get(&shard).map_or(handled, |before| handled.max(*before)));
        }
    }
    run.model.subscriptions.0.push((run.timeline.tick(), positions));
    Ok(())
}

/// Checks that each subscription resumes exactly after its last stored position, and that the record there was not lost.
pub(super) fn check(run: &mut Run<'_>, probe: &mut Probe, recovered: &Subscriptions) -> Checked {
    let positions = run.model.subscriptions.current();
    for table in TABLE_NAMES {
        let exists = recovered.names(table).next().is_some();
        let expected = positions.get(table);
        ensure!(
            exists == expected.is_some(),
            "a subscription is lost or returns",
            "{table}"
        );
        let resumed: BTreeMap<_, _> = recovered
            .iterators(&key(table), &probe.region.executor)
            .into_iter()
            .collect();
        for (shard, oldest) in shards(&probe.region.executor, table) {
            let handled = expected.and_then(|progress| progress.handled.get(&shard)).copied();
            let mut records = read(probe, &oldest)?;
            ensure!(
                records.is_empty() || records.last().copied() >= handled,
                "a subscription is ahead of its stream",
                "{table} {shard}: {handled:?} in {records:?}"
            );
            run.coverage
                .hit_if(handled.is_some(), "subscription resumed after a restart");
            // The iterator of a trimmed position is rejected, and the consumer restarts at the oldest record.
            if let (Some(first), Some(handled)) = (records.first(), handled)
                && *first > handled
            {
                continue;
            }
            let iterator = resumed.get(&shard).unwrap_or(&oldest);
            let expiry_ms = shard.opened_ms() + STREAM_RETENTION_SECONDS * 1000;
            if handled.is_none() && is_trimmed(probe, iterator)? {
                let latest_ms = run.timeline.high_water(Tick::MAX - 1).whole_ms();
                ensure!(
                    expiry_ms <= latest_ms + run.timeline.set_back_seconds() * 1000,
                    "a subscription has a gap before any record has expired",
                    "{table} {shard}"
                );
                continue;
            }
            records.retain(|number| Some(*number) > handled);
            let delivered = read(probe, iterator)?;
            // Records that had expired at the registration can return when the clock is set back. Handling one moves no position back.
            let was_old = expected.is_some_and(|progress| expiry_ms <= progress.registered_ms);
            if was_old && run.timeline.set_back_seconds() > 0 && records.ends_with(&delivered) {
                continue;
            }
            ensure!(
                delivered == records,
                "a subscription skips or repeats records",
                "{table} {shard} after {handled:?}: {delivered:?}, not {records:?}"
            );
        }
    }
    Ok(())
}

/// Whether an iterator reports expired records.
fn is_trimmed(probe: &mut Probe, iterator: &str) -> Checked<bool> {
    let response = probe.call(Operation::GetRecords, &json!({"ShardIterator": iterator}))?;
    Ok(matches!(response, Err(Error::TrimmedDataAccessException)))
}

/// The shards of a table's streams, each with its `TRIM_HORIZON` iterator.
pub(super) fn shards(executor: &crate::executor::Executor, table: &str) -> Vec<(ShardId, String)> {
    let streams = list_streams(executor)
        .into_iter()
        .filter(|stream| stream.table == table);
    let shards = streams.flat_map(|stream| stream.shards);
    shards
        .filter_map(|shard| Some((ShardId::parse(&shard.id)?, shard.oldest)))
        .collect()
}

/// The sequence numbers from an iterator on; none if the shard has been trimmed.
pub(super) fn read(probe: &mut Probe, iterator: &str) -> Checked<Vec<RecordNumber>> {
    let mut numbers = Vec::new();
    let mut request = json!({"ShardIterator": iterator});
    while let Ok(mut page) = probe.call(Operation::GetRecords, &request)? {
        let records = list(&page["Records"]).iter();
        let before = numbers.len();
        numbers
            .extend(records.filter_map(|record| RecordNumber::parse(record["dynamodb"]["SequenceNumber"].as_str()?)));
        request["ShardIterator"] = page["NextShardIterator"].take();
        if numbers.len() == before || request["ShardIterator"].is_null() {
            break;
        }
    }
    Ok(numbers)
}

/// The records of all streams of a table, by shard.
pub(super) fn records(probe: &mut Probe, table: &str) -> Checked<BTreeSet<(String, RecordNumber)>> {
    let mut records = BTreeSet::new();
    for (shard, oldest) in shards(&probe.region.executor, table) {
        let numbers = read(probe, &oldest)?;
        records.extend(numbers.into_iter().map(|number| (shard.to_string(), number)));
    }
    Ok(records)
}
