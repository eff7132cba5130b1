//! Checks the streams of a table: each acknowledged write appears exactly once, in order per item, and a record never changes.

use super::client::{Probe, list, take_list};
use super::dice::Dice;
use super::item::{Item, Key, parse_key};
use super::model::{Change, Setting, StreamModel, TABLE_NAMES, TableModel, TableNumber};
use super::node::Node;
use super::register::Version;
use super::report::{Checked, Coverage, ensure, finding};
use super::run::Run;
use super::subscriptions;
use super::timeline::{Tick, Timeline, seconds};
use crate::cluster::RETENTION;
use crate::database::Job;
use crate::error::Error;
use crate::region::RegionOptions;
use crate::request::Operation;
use crate::time::Span;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Records the ARN of a table's current stream, or checks it if it is known.
pub(super) fn identify(table: &mut TableModel, arn: &str) -> Checked {
    let enabled = table.setting(Setting::Stream).versions().last();
    let stream = table.streams.entry(enabled.map_or(0, |version| version.id));
    let stream = stream.or_insert_with(|| StreamModel {
        arn: arn.to_owned(),
        ..StreamModel::default()
    });
    ensure!(stream.arn == arn, "a stream changes its ARN", "{} to {arn}", stream.arn);
    Ok(())
}

/// The time in which a stream must record all writes.
#[derive(Clone, Copy, Debug)]
struct Recording {
    enabled: Tick,
    /// When its table's deletion or its own end was requested.
    ended: Option<Tick>,
}

pub(super) fn check(run: &mut Run<'_>, probe: &mut Probe, number: TableNumber, is_reopened: bool) -> Checked {
    let tick = run.timeline.tick();
    let table = &mut run.model.tables[number];
    let switches = table.setting(Setting::Stream).versions().to_vec();
    let deleted = (table.setting(Setting::Exists).versions().iter().skip(1)).find(|version| version.value == 0);
    let deleted = deleted.map(|version| version.invoked);
    for (at, switch) in switches.iter().enumerate() {
        let (Some(enabled), Some(stream)) = (switch.applied, table.streams.get(&switch.id)) else {
            continue;
        };
        let disabled = switches.get(at + 1).map(|next| next.invoked);
        let recording = Recording {
            enabled,
            ended: disabled.into_iter().chain(deleted).min(),
        };
        let Some(contents) = Contents::read(probe, &stream.arn)? else {
            let has_expired = recording.ended.is_some_and(|ended| !is_retained(&run.timeline, ended));
            ensure!(has_expired, "a stream is missing", "{}", stream.arn);
            continue;
        };
        for key in 0..table.items.len() as Key {
            let mut records = contents.records_of(key);
            check_item(table, key, &records, recording, &run.timeline)?;
            records.retain(|record| !may_have_returned(record, &run.timeline));
            contents.check_order(&records)?;
        }
        let Some(stream) = table.streams.get_mut(&switch.id) else {
            continue;
        };
        for (sequence, (change, _)) in &stream.delivered {
            let found = contents.records.get(sequence).map(|record| record.change);
            // If the request had an unknown outcome, records may be much older than `enabled`.
            ensure!(
                found.map_or(!is_retained(&run.timeline, switch.invoked), |found| found == *change),
                "a stream record changes or disappears",
                "{}: {sequence} was {change:?} and is {found:?}",
                stream.arn
            );
        }
        check_trimmed(stream, &contents, probe, &mut run.coverage)?;
        for (sequence, record) in &contents.records {
            let place = (record.shard.clone(), record.number.clone());
            stream.places.insert(*sequence, place);
            stream.delivered.entry(*sequence).or_insert((record.change, tick));
            run.coverage.hit_if(record.change.is_expiry, "expiry in a stream");
        }
        let has_children = contents.parents.values().any(Option::is_some);
        run.coverage
            .hit_if(has_children && is_reopened, "child shards after a restart");
    }
    Ok(())
}

/// Drops the records of closed streams in a copy of the database. None may return after a crash, and no other may be lost.
pub(super) fn check_drop(run: &mut Run<'_>, dice: &mut Dice) -> Checked {
    let streams = run.node.database.region.catalog().streams();
    // Records that have expired can return when the clock is set back.
    if streams.iter().all(|stream| stream.status.is_recording()) || run.timeline.set_back_seconds() > 0 {
        return Ok(());
    }
    let options = RegionOptions {
        pauses_sweeps: true,
        ..run.recovery_options()
    };
    let read = |node: &Node| -> Checked<Vec<_>> {
        let mut probe = node.probe();
        TABLE_NAMES
            .iter()
            .map(|table| subscriptions::records(&mut probe, table))
            .collect()
    };
    let (mut copy, mut coverage) = (run.node.copy(options.clone())?, Coverage::default());
    copy.unstall();
    if dice.one_in(2) {
        // This checkpoint still has the records.
        copy.database.request(Job::Checkpoint)?;
        copy.flush(0, dice, &mut coverage)?;
    }
    let before = read(&copy)?;
    copy.database.region.executor.drop_closed_streams();
    copy.flush(0, dice, &mut coverage)?;
    while !dice.one_in(16) && copy.step_checkpoint(&mut coverage)? {}
    let expected = read(&copy)?;
    run.coverage
        .hit_if(expected != before, "records of a closed stream dropped");
    copy.reopen(options)?;
    copy.unstall();
    let found = read(&copy)?;
    ensure!(
        found == expected,
        "a crash changes the records after a drop",
        "{found:?}, not {expected:?}"
    );
    Ok(())
}

/// A consumer that resumes at an expired record must be rejected. Otherwise it would skip records without noticing.
fn check_trimmed(stream: &StreamModel, contents: &Contents, probe: &mut Probe, coverage: &mut Coverage) -> Checked {
    let expired = (stream.delivered.keys()).filter(|sequence| !contents.records.contains_key(sequence));
    let places = expired.filter_map(|sequence| stream.places.get(sequence));
    let newest: BTreeMap<_, _> = places.map(|(shard, number)| (shard, number)).collect();
    for (shard, number) in newest
        .into_iter()
        .filter(|(shard, _)| contents.parents.contains_key(*shard))
    {
        let request = json!({"StreamArn": stream.arn, "ShardId": shard, "ShardIteratorType": "AT_SEQUENCE_NUMBER",
            "SequenceNumber": number});
        let response = probe.call(Operation::GetShardIterator, &request)?;
        ensure!(response.is_err(), "an iterator skips expired records", "{request}");
        coverage.hit("iterator at an expired record");
    }
    Ok(())
}

/// Whether what was recorded at a tick is certain to be within the retention period.
fn is_retained(timeline: &Timeline, tick: Tick) -> bool {
    timeline.age(tick) + Span::from_ms(1_000) < RETENTION
}

/// Whether a record may have expired before the clock was set back. Such records are readable again unless they were deleted meanwhile.
fn may_have_returned(record: &Record, timeline: &Timeline) -> bool {
    let expiry = record.second + RETENTION.micros() / 1_000_000;
    expiry <= seconds(timeline.high_water(Tick::MAX - 1)) && timeline.set_back_seconds() > 0
}

/// Checks the records of one item against its versions.
fn check_item(table: &TableModel, key: Key, records: &[&Record], recording: Recording, timeline: &Timeline) -> Checked {
    let versions = table.item(key).versions();
    let context = || {
        let changes: Vec<_> = records.iter().map(|record| record.change).collect();
        format!("{} key {key}, {recording:?}: {changes:?} for {versions:?}", table.name)
    };
    let position = |item: Option<Item>| {
        versions
            .iter()
            .position(|version| item.is_some() && version.value == item)
    };

    let mut previous = None;
    for Record { change, .. } in records {
        let is_valid = match change.new {
            Some(_) => position(change.new) > std::mem::replace(&mut previous, position(change.new)),
            None if change.is_expiry => {
                let may_expire = table.explanation(None, seconds(timeline.high_water(Tick::MAX - 1)), timeline);
                position(change.old).is_some_and(|old| may_expire(&versions[old]))
            }
            None => position(change.old).is_some_and(|old| versions[old..].iter().any(is_delete)),
        };
        ensure!(is_valid, "a stream has a duplicate or false record", "{}", context());
    }

    let is_required = |version: &Version<Option<Item>>| {
        let is_before_end = |applied| recording.ended.is_none_or(|ended| applied < ended);
        let is_within = version.invoked > recording.enabled && version.applied.is_some_and(is_before_end);
        version.id != 0 && is_within && is_retained(timeline, version.invoked)
    };
    for pair in versions.windows(2).filter(|pair| is_required(&pair[1])) {
        let (before, version) = (pair[0], pair[1]);
        let mut changes = records.iter().map(|record| record.change);
        let is_recorded = match (before.value, version.value) {
            (_, Some(_)) => changes.any(|change| change.new == version.value),
            (Some(item), None) if before.applied.is_some() && item.expires.is_none() => {
                changes.any(|change| (change.old, change.new) == (before.value, None))
            }
            // The delete may have found no item.
            (_, None) => true,
        };
        ensure!(
            is_recorded,
            "a stream lacks a write",
            "write {}: {}",
            version.id,
            context()
        );
    }

    // A record can return without its successors, if those were in another shard.
    let last = records.last().filter(|last| !may_have_returned(last, timeline));
    if let Some(last) = last.filter(|_| recording.ended.is_none()) {
        let is_current = table.item(key).known() == Some(last.change.new);
        ensure!(is_current, "a stream lacks a write", "the last one: {}", context());
    }
    Ok(())
}

fn is_delete(version: &Version<Option<Item>>) -> bool {
    version.id != 0 && version.value.is_none()
}

#[derive(Debug)]
struct Record {
    change: Change,
    shard: String,
    /// Its sequence number, with any leading zeros.
    number: String,
    /// When it was created.
    second: u64,
}

/// Everything that a stream returns.
#[derive(Default)]
pub(in crate::sim) struct Contents {
    /// By sequence number.
    records: BTreeMap<u128, Record>,
    /// The parent of each shard.
    parents: BTreeMap<String, Option<String>>,
}

impl Contents {
    /// `None` if the stream does not exist.
    fn read(probe: &mut Probe, arn: &str) -> Checked<Option<Contents>> {
        let mut contents = Contents::default();
        let mut request = json!({"StreamArn": arn});
        loop {
            let description = match probe.call(Operation::DescribeStream, &request)? {
                Ok(mut response) => response["StreamDescription"].take(),
                Err(Error::ResourceNotFoundException(_)) => return Ok(None),
                Err(error) => return Err(finding!("a healthy database rejects a request", "{arn}: {error}")),
            };
            for shard in list(&description["Shards"]) {
                contents.read_shard(probe, arn, shard)?;
            }
            match description.get("LastEvaluatedShardId") {
                Some(last) => request["ExclusiveStartShardId"] = last.clone(),
                None => return Ok(Some(contents)),
            }
        }
    }

    fn read_shard(&mut self, probe: &mut Probe, arn: &str, shard: &Value) -> Checked {
        let id = shard["ShardId"].as_str().unwrap_or_default();
        let request = json!({"StreamArn": arn, "ShardId": id, "ShardIteratorType": "TRIM_HORIZON"});
        let mut iterator = match probe.call(Operation::GetShardIterator, &request)? {
            Ok(mut response) => response["ShardIterator"].take(),
            // It was trimmed. The checks notice if that loses a record.
            Err(Error::ResourceNotFoundException(_)) => return Ok(()),
            Err(error) => return Err(finding!("a healthy database rejects a request", "{request}: {error}")),
        };
        self.add_shard(shard)?;
        while !iterator.is_null() {
            let mut page = probe.ok(Operation::GetRecords, &json!({"ShardIterator": iterator}))?;
            let records = take_list(&mut page, "Records");
            if records.is_empty() {
                break;
            }
            for record in &records {
                self.add(record, id)?;
            }
            iterator = page["NextShardIterator"].take();
        }
        Ok(())
    }

    pub fn add_shard(&mut self, shard: &Value) -> Checked {
        let id = shard["ShardId"].as_str().unwrap_or_default();
        let parent = shard["ParentShardId"].as_str().map(str::to_owned);
        let is_new = self.parents.insert(id.to_owned(), parent).is_none();
        ensure!(is_new, "two shards have one id", "{id}");
        Ok(())
    }

    fn records_of(&self, key: Key) -> Vec<&Record> {
        let records = self.records.values();
        records.filter(|record| record.change.key == key).collect()
    }

    /// The changes of an item, after checking their order.
    pub fn changes_of(&self, key: Key) -> Checked<Vec<Change>> {
        let records = self.records_of(key);
        self.check_order(&records)?;
        Ok(records.iter().map(|record| record.change).collect())
    }

    pub fn add(&mut self, record: &Value, shard: &str) -> Checked {
        let body = &record["dynamodb"];
        let change = Change {
            key: parse_key(&body["Keys"])?,
            old: Item::parse_optional(body.get("OldImage"))?,
            new: Item::parse_optional(body.get("NewImage"))?,
            is_expiry: record.get("userIdentity").is_some(),
        };
        let number = body["SequenceNumber"].as_str().unwrap_or_default().to_owned();
        let sequence = number.parse().ok();
        let (shard, second) = (shard.to_owned(), body["ApproximateCreationDateTime"].as_u64());
        let second = second.ok_or_else(|| finding!("a stream record has no time", "{record}"))?;
        let earlier = (self.records).insert(
            sequence.unwrap_or(0),
            Record {
                change,
                shard,
                number,
                second,
            },
        );
        ensure!(
            earlier.is_none(),
            "two stream records have one sequence number",
            "{earlier:?} and {change:?}"
        );
        Ok(())
    }

    /// The records of one item form a chain, in an order that a consumer who reads parent shards first will see.
    fn check_order(&self, records: &[&Record]) -> Checked {
        for pair in records.windows(2) {
            let (earlier, later) = (pair[0], pair[1]);
            ensure!(
                earlier.change.new == later.change.old,
                "a stream lacks a write",
                "between {earlier:?} and {later:?}"
            );
            let ancestors = std::iter::successors(Some(&later.shard), |shard| self.parents.get(*shard)?.as_ref());
            ensure!(
                ancestors.take(self.parents.len()).any(|shard| *shard == earlier.shard),
                "shard lineage does not order an item's records",
                "{earlier:?} and {later:?} in {:?}",
                self.parents
            );
        }
        Ok(())
    }
}
