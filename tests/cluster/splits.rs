//! Partitions that are split in the middle of everything.

use super::door::{Door, INDEXED_TABLE, get_body, network, put_body};
use serde_json::Value;
use snowglobe::cluster::{Network, PartitionId, SplitError};
use snowglobe::executor::Response;
use snowglobe::region::RegionOptions;
use snowglobe::request::Operation;
use std::collections::BTreeSet;

const STREAMED: &str =
    r#"{"TableName":"Things","StreamSpecification":{"StreamEnabled":true,"StreamViewType":"NEW_AND_OLD_IMAGES"}}"#;

fn region(network: Network) -> Door {
    let mut door = Door::on(network);
    door.ok(Operation::CreateTable, INDEXED_TABLE);
    door.settle();
    door.ok(Operation::UpdateTable, STREAMED);
    door.settle();
    door
}

/// The partitions of the table, or of its global index.
fn partitions(door: &Door, index: Option<&str>) -> Vec<PartitionId> {
    let all = door.region.describe().partitions.into_iter();
    all.filter(|partition| partition.index.as_deref() == index)
        .map(|partition| partition.id)
        .collect()
}

fn split(door: &mut Door, index: Option<&str>, at: usize) {
    let partition = partitions(door, index)[at];
    door.region.cluster_mut().split(partition).unwrap();
}

/// The records of every shard, each behind those of its parent: the shards' identifiers, and the keys that were written.
fn records(door: &mut Door) -> (usize, Vec<String>) {
    let streams = door.ok(Operation::ListStreams, "{}");
    let arn = streams["Streams"][0]["StreamArn"].as_str().unwrap().to_owned();
    let described = door.ok(Operation::DescribeStream, &format!(r#"{{"StreamArn":"{arn}"}}"#));
    let shards = described["StreamDescription"]["Shards"].as_array().unwrap().clone();
    let ids: BTreeSet<&str> = shards.iter().filter_map(|shard| shard["ShardId"].as_str()).collect();
    let mut keys = Vec::new();
    for shard in &shards {
        let parent = shard.get("ParentShardId").and_then(Value::as_str);
        assert!(parent.is_none_or(|parent| ids.contains(parent)));
        let id = shard["ShardId"].as_str().unwrap();
        let ask = format!(r#"{{"StreamArn":"{arn}","ShardId":"{id}","ShardIteratorType":"TRIM_HORIZON"}}"#);
        let iterator = door.ok(Operation::GetShardIterator, &ask);
        let iterator = iterator["ShardIterator"].as_str().unwrap();
        let read = door.ok(Operation::GetRecords, &format!(r#"{{"ShardIterator":"{iterator}"}}"#));
        let read = read["Records"].as_array().unwrap().clone();
        keys.extend(
            read.iter()
                .map(|record| record["dynamodb"]["Keys"]["sk"]["N"].as_str().unwrap().to_owned()),
        );
    }
    (shards.len(), keys)
}

fn all_there(door: &mut Door, count: u32) {
    assert_eq!(door.scan_count(None), u64::from(count));
    assert_eq!(door.scan_count(Some("global")), u64::from(count));
    assert_eq!(door.scan_count(Some("local")), u64::from(count));
    for number in 0..count {
        let answer = door.ok(Operation::GetItem, &get_body(number, true));
        assert!(answer.get("Item").is_some(), "item {number}");
    }
    let (_, mut keys) = records(door);
    keys.sort_by_key(|key| key.parse::<u32>().unwrap());
    let expected: Vec<String> = (0..count).map(|number| number.to_string()).collect();
    assert_eq!(keys, expected, "each change is in the stream once");
}

#[test]
fn everything_goes_on_in_both_halves() {
    let mut door = region(Network::default());
    let mut count = 0;
    for round in 0..3 {
        for _ in 0..20 {
            door.put(count, &format!("colour {}", count % 13));
            count += 1;
        }
        let at = partitions(&door, None).len() - 1;
        split(&mut door, None, at);
        assert_eq!(partitions(&door, None).len(), round + 2);
        split(&mut door, Some("global"), round);
        all_there(&mut door, count);
        door.settle();
    }
    let (shards, _) = records(&mut door);
    assert!(shards > 2, "a shard ends with its partition, and has children");
    let described = door.region.describe();
    let mut ranges: Vec<_> = described.partitions.iter().filter(|one| one.index.is_none()).collect();
    ranges.sort_by(|a, b| a.hash_range.cmp(&b.hash_range));
    assert_eq!(ranges[0].hash_range[0], "0000000000000000");
    assert_eq!(ranges.last().unwrap().hash_range[1], "ffffffffffffffff");
}

#[test]
fn an_item_collection_is_not_cut() {
    let mut door = region(Network::default());
    let partition = partitions(&door, None)[0];
    assert_eq!(door.region.cluster_mut().split(partition), Err(SplitError::OneHash));
    for number in 0..5 {
        door.put(number * 10, "red");
    }
    assert_eq!(door.region.cluster_mut().split(partition), Err(SplitError::OneHash));
    assert_eq!(
        door.region.cluster_mut().split(PartitionId(999)),
        Err(SplitError::Unknown)
    );
}

/// Two writes at once that depend on what was there, and a transaction, with a split after any number of steps.
#[test]
fn a_split_at_any_moment_loses_nothing_and_does_nothing_twice() {
    let add = |number: u32| {
        let key = format!(r#"{{"pk":{{"S":"p{}"}},"sk":{{"N":"{number}"}}}}"#, number % 10);
        format!(
            r#"{{"TableName":"Things","Key":{key},"UpdateExpression":"ADD visits :one","ReturnValues":"ALL_NEW",
                "ExpressionAttributeValues":{{":one":{{"N":"1"}}}}}}"#
        )
    };
    let transaction = |number: u32| {
        let actions = [number, number + 1].map(|number| {
            format!(
                r#"{{"Update":{}}}"#,
                add(number).replace(r#""ReturnValues":"ALL_NEW","#, "")
            )
        });
        format!(r#"{{"TransactItems":[{}]}}"#, actions.join(","))
    };
    let mut splits = 0;
    for steps in 0..200 {
        let mut door = region(network([1.0, 5.0], 0.0, 0.0));
        for number in 0..12 {
            door.ok(
                Operation::PutItem,
                &put_body(number, ["red", "green", "blue"][number as usize % 3]),
            );
        }
        door.settle();
        let mut asked = Vec::new();
        for (operation, body) in [
            (Operation::UpdateItem, add(1)),
            (Operation::UpdateItem, add(2)),
            (Operation::TransactWriteItems, transaction(5)),
            (
                Operation::Scan,
                r#"{"TableName":"Things","ConsistentRead":true}"#.to_owned(),
            ),
        ] {
            let Response::Pending(ticket) = door.begin(operation, &body) else {
                panic!("the network takes time");
            };
            asked.push((ticket, operation));
        }
        if !door.step(steps) {
            break;
        }
        splits += 1;
        split(&mut door, None, 0);
        split(&mut door, Some("global"), 0);
        door.settle();
        while let Some((ticket, result)) = door.region.next_completion() {
            assert!(result.is_ok(), "after {steps} steps: {result:?}");
            asked.retain(|(known, _)| *known != ticket);
        }
        assert_eq!(asked, [], "after {steps} steps everything is answered");
        assert_eq!(partitions(&door, None).len(), 2);
        for number in [1, 2, 5, 6] {
            let item = door.ok(Operation::GetItem, &get_body(number, true));
            assert_eq!(item["Item"]["visits"]["N"], "1", "after {steps} steps, item {number}");
        }
        let (_, keys) = records(&mut door);
        assert_eq!(keys.len(), 16, "after {steps} steps: {keys:?}");
        assert_eq!(door.scan_count(Some("global")), 12);
    }
    assert!(splits > 20, "{splits}");
}

#[test]
fn a_partition_that_outgrows_its_size_is_split() {
    let mut door = Door::new(RegionOptions {
        split_bytes: Some(2_000),
        ..RegionOptions::default()
    });
    door.ok(Operation::CreateTable, INDEXED_TABLE);
    for number in 0..200 {
        door.put(number, "red");
    }
    let described = door.region.describe();
    let own: Vec<_> = described.partitions.iter().filter(|one| one.index.is_none()).collect();
    assert!(own.len() >= 3, "{} partitions", own.len());
    assert_eq!(door.scan_count(None), 200);
    assert_eq!(
        partitions(&door, Some("global")).len(),
        1,
        "all its entries have one key"
    );
    let splits = door
        .region
        .event_log(0)
        .events
        .into_iter()
        .filter(|note| note.event == "split");
    for split in splits {
        assert_eq!(split.reason.as_deref(), Some("size"));
        // Both partitions may have been split again.
        assert_eq!(split.table.as_deref(), Some("Things"));
    }
}

#[test]
fn halves_can_be_split_at_once() {
    let mut door = region(network([2.0, 2.0], 0.0, 0.0));
    for number in 0..20 {
        door.put(number, &format!("colour {number}"));
    }
    // The stream and the propagator come later than the next split, until each has one hash.
    while partitions(&door, None).len() < 10 {
        for partition in partitions(&door, None) {
            let _ = door.region.cluster_mut().split(partition);
        }
        door.now = door.region.next_deadline().unwrap();
        door.region.step(door.now);
    }
    for number in 20..60 {
        door.put(number, &format!("colour {number}"));
    }
    door.settle();
    all_there(&mut door, 60);
}

#[test]
fn a_write_that_the_split_partition_returns_late_is_applied_once() {
    let add = r#"{"TableName":"Things","Key":{"pk":{"S":"p1"},"sk":{"N":"1"}},"UpdateExpression":"ADD n :one",
        "ExpressionAttributeValues":{":one":{"N":"1"}}}"#;
    for seed in 0..300 {
        let mut door = Door::new(RegionOptions {
            seed,
            ..RegionOptions::default()
        });
        door.ok(Operation::CreateTable, INDEXED_TABLE);
        for number in 0..10 {
            door.put(number, "red");
        }
        door.region.set_network([50.0, 300.0], 0.0, 0.0).unwrap();
        split(&mut door, None, 0);
        // The router learns of the halves while the write is on its way to the whole partition and back.
        door.advance_ms(500 + seed);
        door.ok(Operation::UpdateItem, add);
        door.settle();
        let read = door.ok(Operation::GetItem, &get_body(1, true));
        assert_eq!(read["Item"]["n"]["N"], "1", "seed {seed}");
    }
}
