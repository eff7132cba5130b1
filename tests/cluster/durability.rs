//! Features in combination: splits with streams and backfills, PITR with the journal, tokens with restarts.

use super::door::{ADD_INDEX, Door, INDEXED_TABLE, TABLE, get_body, network, put_body};
use super::journal::Owner;
use super::storage::{restore, snapshot};
use super::streams::streaming_table;
use serde_json::{Value, json};
use snowglobe::cluster::{Network, PartitionId, Target};
use snowglobe::error::Error;
use snowglobe::region::{ClockStart, RegionOptions};
use snowglobe::request::Operation;
use snowglobe::request::token::ContentDigest;
use snowglobe::request::wire;
use std::collections::BTreeSet;

const ENABLE_STREAM: &str =
    r#"{"TableName":"Things","StreamSpecification":{"StreamEnabled":true,"StreamViewType":"NEW_IMAGE"}}"#;
const DISABLE_STREAM: &str = r#"{"TableName":"Things","StreamSpecification":{"StreamEnabled":false}}"#;

fn options(seed: u64, network: Network) -> RegionOptions {
    RegionOptions {
        seed,
        network,
        ..RegionOptions::default()
    }
}

fn slow(seed: u64) -> RegionOptions {
    options(seed, network([1.0, 20.0], 0.0, 0.0))
}

fn partitions(partitions: u32) -> RegionOptions {
    RegionOptions {
        partitions,
        ..RegionOptions::default()
    }
}

fn put_all(door: &mut Door, colour: &str) {
    for number in 0..20 {
        door.put(number, colour);
    }
}

fn split(door: &mut Door) {
    door.region.cluster_mut().split(PartitionId(0)).unwrap();
}

fn record_count(door: &mut Door) -> usize {
    door.advance_ms(2_000);
    let arn = door.stream_arn();
    door.records(&arn).len()
}

/// The records as a consumer reads them that finishes each shard before its children, and otherwise takes the newest shard first.
fn records_by_shard_chain(door: &mut Door, arn: &str) -> Vec<Value> {
    let (mut shards, all) = (door.shards(arn), door.records(arn));
    let mut records = Vec::new();
    while !shards.is_empty() {
        let is_ready = |shard: &Value| shards.iter().all(|other| other["ShardId"] != shard["ParentShardId"]);
        let shard = shards.remove(shards.iter().rposition(is_ready).expect("parents form no cycle"));
        let range = &shard["SequenceNumberRange"];
        let number = |value: &Value| value.as_str().map_or(u128::MAX, |text| text.parse().unwrap());
        let (first, last) = (
            number(&range["StartingSequenceNumber"]),
            number(&range["EndingSequenceNumber"]),
        );
        let is_own = |record: &&Value| {
            let own = number(&record["dynamodb"]["SequenceNumber"]);
            (first..=last).contains(&own) && own % 100_000 == first % 100_000
        };
        records.extend(all.iter().filter(is_own).cloned());
    }
    records
}

#[test]
fn a_gsi_follows_a_split_after_a_stream_was_disabled() {
    let mut door = Door::new(RegionOptions::default());
    door.ok(Operation::CreateTable, INDEXED_TABLE);
    door.ok(Operation::UpdateTable, ENABLE_STREAM);
    put_all(&mut door, "red");
    door.ok(Operation::UpdateTable, DISABLE_STREAM);
    split(&mut door);
    put_all(&mut door, "blue");
    let index = door.ok(Operation::Scan, r#"{"TableName":"Things","IndexName":"global"}"#);
    let colours = index["Items"].as_array().unwrap().iter();
    assert_eq!(colours.filter(|item| item["colour"]["S"] == "blue").count(), 20);
}

#[test]
fn a_backfill_completes_whenever_a_split_meets_it() {
    for (seed, delay_ms) in (0..).zip((0..=200).step_by(10)) {
        let mut door = Door::new(slow(seed));
        door.ok(Operation::CreateTable, TABLE);
        put_all(&mut door, "red");
        if seed % 2 == 0 {
            split(&mut door);
            door.advance_ms(delay_ms / 2);
            door.ok(Operation::UpdateTable, ADD_INDEX);
        } else {
            door.begin(Operation::UpdateTable, ADD_INDEX);
            door.advance_ms(delay_ms / 4);
            split(&mut door);
        }
        door.advance_ms(60_000);
        let status = door.describe()["GlobalSecondaryIndexes"][0]["IndexStatus"].clone();
        assert_eq!(status, "ACTIVE", "seed {seed}");
        assert_eq!(door.scan_count(Some("by-colour")), 20, "seed {seed}");
    }
}

#[test]
fn a_stream_has_the_first_write_after_its_creation_and_after_a_restart() {
    for seed in 0..60 {
        let mut owner = Owner::new(slow(seed));
        owner.door.ok(Operation::CreateTable, &streaming_table("NEW_IMAGE"));
        owner.door.put(1, "red");
        owner.save();
        let mut owner = owner.reopen(slow(seed));
        while owner.door.call(Operation::PutItem, &put_body(2, "red")).is_err() {
            owner.door.advance_ms(1);
        }
        assert_eq!(record_count(&mut owner.door), 2, "seed {seed}");
    }
}

#[test]
fn a_write_during_a_split_keeps_its_stream_record() {
    for seed in 0..60 {
        let mut owner = Owner::new(slow(seed));
        owner.door.ok(Operation::CreateTable, &streaming_table("NEW_IMAGE"));
        put_all(&mut owner.door, "red");
        split(&mut owner.door);
        owner.door.advance_ms(20);
        owner.door.put(1, "blue");
        owner.save();
        assert_eq!(record_count(&mut owner.reopen(slow(seed)).door), 21, "seed {seed}");
        owner.door.ok(Operation::UpdateTable, DISABLE_STREAM);
        owner.door.put(2, "blue");
        assert_eq!(record_count(&mut owner.door), 21, "seed {seed}, disabled");
    }
}

#[test]
fn stream_records_survive_restarts_with_other_partitions() {
    let mut door = Door::new(RegionOptions::default());
    door.ok(Operation::CreateTable, &streaming_table("NEW_IMAGE"));
    put_all(&mut door, "a");
    split(&mut door);
    put_all(&mut door, "b");
    let mut owner = Owner::new(RegionOptions::default());
    owner.door.region = restore(&snapshot(&door), RegionOptions::default());
    for (round, count) in [1, 3, 2, 2, 1].into_iter().enumerate() {
        put_all(&mut owner.door, &format!("c{round}"));
        owner.save();
        if round % 2 == 1 {
            owner.checkpoint(|_| {});
        }
        owner = owner.reopen(partitions(count));
        let arn = owner.door.stream_arn();
        let records = records_by_shard_chain(&mut owner.door, &arn);
        assert_eq!(records.len(), 60 + 20 * round);
        for number in 0..20 {
            let images = records.iter().map(|record| &record["dynamodb"]["NewImage"]);
            let own = images.filter(|image| image["sk"]["N"].as_str() == Some(&number.to_string()));
            assert!(own.map(|image| image["colour"]["S"].as_str()).is_sorted());
        }
    }
}

#[test]
fn stream_records_survive_a_restart_after_a_split_reuses_the_lanes_of_trimmed_shards() {
    let mut door = Door::new(partitions(3));
    door.ok(Operation::CreateTable, &streaming_table("NEW_IMAGE"));
    door.region = restore(&snapshot(&door), partitions(1));
    door.advance_ms(25 * 60 * 60 * 1000);
    let mut owner = Owner::new(partitions(1));
    owner.door.region = restore(&snapshot(&door), partitions(1));
    owner.door.now = door.now;
    put_all(&mut owner.door, "red");
    owner.save();
    split(&mut owner.door);
    owner.save();
    put_all(&mut owner.door, "blue");
    owner.save();
    assert_eq!(record_count(&mut owner.reopen(partitions(1)).door), 40);
}

#[test]
fn a_checkpoint_writes_no_page_for_expired_stream_records() {
    for (hours, pages, records) in [(23, 3, 20), (25, 2, 0)] {
        let mut owner = Owner::new(RegionOptions::default());
        owner.door.ok(Operation::CreateTable, &streaming_table("NEW_IMAGE"));
        put_all(&mut owner.door, "red");
        owner.door.advance_ms(hours * 60 * 60 * 1000);
        owner.save();
        assert_eq!(owner.checkpoint(|_| {}), pages, "after {hours} hours");
        assert_eq!(record_count(&mut owner.reopen(RegionOptions::default()).door), records);
    }
}

fn add_one(token: &str, sort_key: u32) -> String {
    let update = json!({
        "TableName": "Things", "Key": {"pk": {"S": "p"}, "sk": {"N": sort_key.to_string()}},
        "UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}},
    });
    json!({"ClientRequestToken": token, "TransactItems": [{"Update": update}]}).to_string()
}

fn items(door: &mut Door) -> Value {
    door.ok(Operation::Scan, r#"{"TableName":"Things","ConsistentRead":true}"#)["Items"].clone()
}

#[test]
fn a_token_is_stored_with_its_transaction_at_every_crash_point() {
    let mut owner = Owner::new(slow(3));
    owner.door.ok(Operation::CreateTable, TABLE);
    owner.door.begin(Operation::TransactWriteItems, &add_one("pay", 1));
    let mut committed = BTreeSet::new();
    while owner.door.step(1) {
        owner.save();
        let mut next = owner.reopen(RegionOptions::default());
        committed.insert(next.door.scan_count(None));
        next.door.ok(Operation::TransactWriteItems, &add_one("pay", 1));
        assert_eq!(items(&mut next.door)[0]["n"]["N"], "1");
    }
    assert_eq!(committed, BTreeSet::from([0, 1]));
}

#[test]
fn a_stored_token_lasts_ten_minutes() {
    let mut owner = Owner::new(RegionOptions::default());
    owner.door.ok(Operation::CreateTable, TABLE);
    owner.door.ok(Operation::TransactWriteItems, &add_one("pay", 1));
    owner.save();
    for _ in 0..3 {
        owner = owner.reopen(RegionOptions::default());
        owner.door.advance_ms(199_000);
        owner.door.ok(Operation::TransactWriteItems, &add_one("pay", 1));
        let other = owner.door.call(Operation::TransactWriteItems, &add_one("pay", 2));
        assert_eq!(other, Err(Error::IdempotentParameterMismatchException));
        assert!(!owner.save(), "a retry stores nothing");
        owner.checkpoint(|_| {});
    }
    assert_eq!(items(&mut owner.door)[0]["n"]["N"], "1");
    owner = owner.reopen(RegionOptions::default());
    owner.door.advance_ms(3_000);
    owner.door.ok(Operation::TransactWriteItems, &add_one("pay", 1));
    assert_eq!(items(&mut owner.door)[0]["n"]["N"], "2");
}

#[test]
fn the_stored_digest_of_a_request_never_changes() {
    let tree = wire::read_body(Operation::TransactWriteItems, add_one("pay", 1).as_bytes()).unwrap();
    let ContentDigest(digest) = ContentDigest::of(&tree, "TransactItems");
    assert_eq!(u128::from_be_bytes(digest), 0xdc1473d9adf607cf27b37cdedd9c2efc);
}

fn set_pitr(door: &mut Door, is_on: bool) {
    let setting = json!({"PointInTimeRecoveryEnabled": is_on});
    let body = json!({"TableName": "Things", "PointInTimeRecoverySpecification": setting});
    door.ok(Operation::UpdateContinuousBackups, &body.to_string());
}

fn view(door: &Door, second: u64) -> Option<Door> {
    let region = door.region.at(second)?;
    Some(Door { region, now: door.now })
}

/// The items at each second since the start, where PITR has them.
fn history(door: &Door) -> Vec<Option<Value>> {
    let seconds = super::door::START.whole_ms() / 1000..=door.now.whole_ms() / 1000;
    seconds.map(|second| Some(items(&mut view(door, second)?))).collect()
}

#[test]
fn pitr_history_is_the_same_after_a_restart_wherever_groups_end() {
    for seed in 0..40 {
        let mut random = oorandom::Rand64::new(seed);
        let mut owner = Owner::new(RegionOptions::default());
        owner.door.ok(Operation::CreateTable, TABLE);
        for step in 0..60 {
            match random.rand_range(0..20) {
                0 => set_pitr(&mut owner.door, false),
                1..=3 => set_pitr(&mut owner.door, true),
                4..=7 => owner.door.advance_ms(random.rand_range(0..2_000)),
                8 => drop(owner.save()),
                9 => {
                    owner.save();
                    let mut restarts_pitr = random.rand_range(0..2) == 0;
                    owner.checkpoint(|owner| {
                        if std::mem::take(&mut restarts_pitr) {
                            set_pitr(&mut owner.door, false);
                            set_pitr(&mut owner.door, true);
                            owner.save();
                        }
                    });
                }
                10 => {
                    let cluster = owner.door.region.cluster_mut();
                    let last = cluster
                        .layout()
                        .iter()
                        .flat_map(|(_, all)| all.all())
                        .last()
                        .unwrap()
                        .id;
                    let _too_small = cluster.split(last);
                }
                11 => {
                    owner.save();
                    let before = history(&owner.door);
                    let options = RegionOptions {
                        history_days: (random.rand_range(0..2) == 0).then_some(35),
                        ..partitions(random.rand_range(1..4) as u32)
                    };
                    let had_pitr = before.last().unwrap().is_some();
                    owner = owner.reopen(options);
                    owner.door.advance_ms(0);
                    if had_pitr {
                        assert_eq!(history(&owner.door), before, "seed {seed}, step {step}");
                    }
                }
                12 | 13 => {
                    let key = json!({"pk": {"S": "p1"}, "sk": {"N": "1"}});
                    let body = json!({"TableName": "Things", "Key": key});
                    owner.door.ok(Operation::DeleteItem, &body.to_string());
                }
                _ => owner.door.put(random.rand_range(0..4) as u32, &format!("c{step}")),
            }
        }
        owner.save();
        let reopened = owner.reopen(RegionOptions::default());
        assert_eq!(history(&reopened.door), history(&owner.door), "seed {seed}");
    }
}

#[test]
fn pitr_that_is_enabled_after_the_clock_was_set_back_survives_a_restart() {
    let at = |now| RegionOptions {
        clock: ClockStart {
            start: now,
            goes_on: false,
            ..ClockStart::default()
        },
        ..RegionOptions::default()
    };
    let mut owner = Owner::new(RegionOptions::default());
    owner.door.advance_ms(3_600_000);
    owner.door.ok(Operation::CreateTable, TABLE);
    owner.save();
    owner.door.now = super::door::START;
    let mut owner = owner.reopen(at(owner.door.now));
    set_pitr(&mut owner.door, true);
    for colour in ["red", "blue"] {
        owner.door.advance_ms(2_000);
        owner.door.put(1, colour);
        owner.save();
    }
    owner.door.advance_ms(2_000);
    assert_eq!(history(&owner.reopen(at(owner.door.now)).door), history(&owner.door));
}

#[test]
fn a_view_has_its_tables_while_catalogue_updates_are_in_flight() {
    for seed in 0..10 {
        let mut door = Door::new(slow(seed));
        door.ok(Operation::CreateTable, TABLE);
        door.ok(Operation::CreateTable, &TABLE.replace("Things", "Others"));
        set_pitr(&mut door, true);
        door.put(1, "red");
        door.advance_ms(5_000);
        door.ok(Operation::DeleteTable, r#"{"TableName":"Others"}"#);
        let mut view = view(&door, door.now.whole_ms() / 1000 - 2).unwrap();
        assert_eq!(view.scan_count(None), 1, "seed {seed}");
    }
}

#[test]
fn items_do_not_expire_in_a_view_but_do_in_its_fork() {
    let mut door = Door::new(RegionOptions::default());
    door.ok(Operation::CreateTable, TABLE);
    set_pitr(&mut door, true);
    let ttl = json!({"TableName": "Things", "TimeToLiveSpecification": {"Enabled": true, "AttributeName": "sk"}});
    door.ok(Operation::UpdateTimeToLive, &ttl.to_string());
    let second = door.now.whole_ms() / 1000;
    door.put(second as u32 + 10, "red");
    door.advance_ms(60_000);
    assert_eq!(door.scan_count(None), 0);
    let mut view = view(&door, second + 2).unwrap();
    view.advance_ms(60_000);
    assert_eq!(view.scan_count(None), 1);
    view.region = view.region.fork();
    view.advance_ms(60_000);
    assert_eq!(view.scan_count(None), 0);
}

#[test]
fn pitr_dates_the_first_write_after_a_restart_by_its_own_second() {
    let options = RegionOptions {
        history_days: Some(1),
        ..RegionOptions::default()
    };
    let mut owner = Owner::new(options.clone());
    owner.door.ok(Operation::CreateTable, TABLE);
    owner.door.put(1, "red");
    owner.save();
    let before = items(&mut owner.door);
    owner.door.advance_ms(60_000);
    let clock = ClockStart {
        start: owner.door.now,
        ..ClockStart::default()
    };
    let mut door = owner.reopen(RegionOptions { clock, ..options }).door;
    let closed = door.now.whole_ms() / 1000 - 30;
    door.put(1, "blue");
    door.advance_ms(2_000);
    door.put(2, "blue");
    assert_eq!(items(&mut view(&door, closed).unwrap()), before);
}

#[test]
fn a_read_that_waits_for_a_paused_replica_fails_when_its_table_is_deleted() {
    let mut door = Door::new(RegionOptions::default());
    door.ok(Operation::CreateTable, TABLE);
    let leader = door.region.describe().partitions[0].leader.unwrap();
    door.region.cluster_mut().pause(&Target::Replica(leader)).unwrap();
    door.begin(Operation::GetItem, &get_body(1, true));
    door.begin(Operation::DeleteTable, r#"{"TableName":"Things"}"#);
    door.advance_ms(60_000);
    assert_eq!(door.region.executor.pending.count(), 0);
}
