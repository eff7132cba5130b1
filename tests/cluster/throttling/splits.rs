//! Partitions that are split because they have too much to do, or are to do more.

use super::{call, get, ok, on_demand, put, table, with};
use crate::door::{Door, network};
use serde_json::{Value, json};
use snowglobe::region::RegionOptions;
use snowglobe::request::Operation::{self, *};

/// The partitions of the table, or of an index.
fn partitions(door: &Door, index: Option<&str>) -> usize {
    let all = door.region.describe().partitions.into_iter();
    all.filter(|partition| partition.index.as_deref() == index).count()
}

/// Stores items of so many write units.
fn store(door: &mut Door, items: impl Iterator<Item = Value>) {
    for body in items {
        while call(door, PutItem, &body).is_err() {
            door.advance_ms(1_000);
        }
    }
    door.advance_ms(1_000);
}

/// Costs as much as the item that is there.
fn update(pk: &str) -> Value {
    json!({"TableName": "Tab", "Key": {"pk": {"S": pk}}, "UpdateExpression": "ADD n :one",
        "ExpressionAttributeValues": {":one": {"N": "1"}}})
}

/// A load that is the same in each second.
struct Load {
    operation: Operation,
    calls: Vec<Value>,
}

/// What came of a second.
#[derive(Debug, Default, PartialEq)]
struct Second {
    /// The places of the calls that were throttled.
    throttled: Vec<usize>,
    /// The reasons of splits, each with its index.
    splits: Vec<(String, Option<String>)>,
}

impl Load {
    fn second(&self, door: &mut Door) -> Second {
        let before = door.region.event_log(0).total;
        let mut second = Second::default();
        for (at, body) in self.calls.iter().enumerate() {
            match call(door, self.operation, body) {
                Ok(_) => {}
                Err(error) if error.is_throttling() => second.throttled.push(at),
                Err(error) => panic!("{error}"),
            }
        }
        let notes = door.region.event_log(before).events.into_iter();
        let splits = notes.filter(|note| note.event == "split");
        second.splits = splits.map(|note| (note.reason.unwrap(), note.index)).collect();
        door.advance_ms(1_000);
        second
    }
}

fn by(reason: &str, index: Option<&str>) -> (String, Option<String>) {
    (reason.to_owned(), index.map(str::to_owned))
}

#[test]
fn throttles_end_when_busy_partitions_were_split() {
    let mut door = with(&on_demand(json!({})));
    let keys: Vec<String> = (0..100).map(|number| format!("k{number}")).collect();
    store(&mut door, keys.iter().map(|key| put(key, 50)));
    // 5,000 units a second, where four ranges serve 4,000.
    let writes = Load {
        operation: UpdateItem,
        calls: keys.iter().map(|key| update(key)).collect(),
    };
    for at in 0..60 {
        let second = writes.second(&mut door);
        assert!(!second.throttled.is_empty() && second.splits.is_empty(), "second {at}");
    }
    let splits = writes.second(&mut door).splits;
    assert_eq!(splits, vec![by("writes", None); 4]);
    assert_eq!(partitions(&door, None), 5);
    for _ in 0..10 {
        assert_eq!(writes.second(&mut door), Second::default());
    }
    let count = ok(
        &mut door,
        Scan,
        &json!({"TableName": "Tab", "Select": "COUNT", "Limit": 100}),
    );
    assert!(count["Count"].as_u64() > Some(10));
}

#[test]
fn reads_are_counted_by_themselves() {
    let mut door = with(&on_demand(json!({})));
    let keys: Vec<String> = (0..150).map(|number| format!("k{number}")).collect();
    store(&mut door, keys.iter().map(|key| put(key, 400)));
    // 15,000 units a second, where four ranges serve 12,000.
    let read = |key: &String| {
        let mut get = get(key);
        get["ProjectionExpression"] = json!("pk");
        get
    };
    let reads = Load {
        operation: GetItem,
        calls: keys.iter().map(read).collect(),
    };
    for _ in 0..60 {
        let second = reads.second(&mut door);
        assert!(!second.throttled.is_empty() && second.splits.is_empty());
    }
    assert_eq!(reads.second(&mut door).splits, vec![by("reads", None); 4]);
    assert_eq!(reads.second(&mut door), Second::default());
}

#[test]
fn a_hot_key_stays_throttled_and_ends_up_alone() {
    let mut door = with(&on_demand(json!({})));
    store(&mut door, [put("hot", 200)].into_iter());
    let hot = Load {
        operation: UpdateItem,
        calls: vec![update("hot"); 10],
    };
    for _ in 0..70 {
        let second = hot.second(&mut door);
        assert_eq!((second.throttled.len(), second.splits.len()), (5, 0));
    }
    assert_eq!(partitions(&door, None), 1);
    // Its neighbours get nothing until it is set apart, with a cut on each side.
    let mut calls = hot.calls;
    calls.extend((0..40).map(|number| update(&format!("k{number}"))));
    let with_others = Load {
        operation: UpdateItem,
        calls,
    };
    let others = |second: &Second| second.throttled.iter().filter(|at| **at >= 10).count();
    assert!(others(&with_others.second(&mut door)) > 3);
    for _ in 0..125 {
        with_others.second(&mut door);
    }
    let last = with_others.second(&mut door);
    assert_eq!((last.throttled.len(), others(&last)), (5, 0));
    assert_eq!(partitions(&door, None), 3);
}

/// A table whose index has all attributes.
fn indexed(warm: Value) -> Value {
    table(json!({"BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}, {"AttributeName": "g", "AttributeType": "S"}],
        "GlobalSecondaryIndexes": [{"IndexName": "by-g", "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"}, "WarmThroughput": warm}]}))
}

fn units(read: u64, write: u64) -> Value {
    json!({"ReadUnitsPerSecond": read, "WriteUnitsPerSecond": write})
}

#[test]
fn an_index_that_cannot_follow_is_split() {
    let mut door = with(&indexed(units(12_000, 4_000)));
    // The table has enough for all of them.
    let warm = json!({"TableName": "Tab", "WarmThroughput": units(12_000, 16_000)});
    ok(&mut door, UpdateTable, &warm);
    let item = |number: usize| {
        let mut put = put(&format!("k{number}"), 50);
        put["Item"]["g"] = json!({"S": format!("g{number}")});
        put
    };
    store(&mut door, (0..100).map(item));
    let writes = Load {
        operation: UpdateItem,
        calls: (0..100).map(|number| update(&format!("k{number}"))).collect(),
    };
    for _ in 0..60 {
        let second = writes.second(&mut door);
        assert!(!second.throttled.is_empty() && second.splits.is_empty());
    }
    assert_eq!(writes.second(&mut door).splits, vec![by("writes", Some("by-g")); 4]);
    assert_eq!(writes.second(&mut door), Second::default());
}

#[test]
fn a_raised_warm_throughput_has_partitions_made() {
    let mut door = with(&indexed(units(12_000, 4_000)));
    ok(&mut door, PutItem, &put("a", 1));
    assert_eq!((partitions(&door, None), partitions(&door, Some("by-g"))), (1, 1));
    let before = door.region.event_log(0).total;
    let change = |warm: Value| json!({"TableName": "Tab", "WarmThroughput": warm});
    ok(&mut door, UpdateTable, &change(units(12_000, 8_000)));
    assert_eq!((partitions(&door, None), partitions(&door, Some("by-g"))), (8, 1));
    let notes = door.region.event_log(before).events;
    let reasons: Vec<_> = notes.iter().filter_map(|note| note.reason.as_deref()).collect();
    assert_eq!(reasons, ["warmThroughput"; 7]);
    let index = json!({"TableName": "Tab", "GlobalSecondaryIndexUpdates": [
        {"Update": {"IndexName": "by-g", "WarmThroughput": units(30_000, 4_000)}}]});
    ok(&mut door, UpdateTable, &index);
    assert_eq!((partitions(&door, None), partitions(&door, Some("by-g"))), (8, 16));
    // There is a bound.
    ok(&mut door, UpdateTable, &change(units(12_000, 200_000)));
    assert_eq!(partitions(&door, None), 32);
    assert!(ok(&mut door, GetItem, &get("a")).get("Item").is_some());
}

#[test]
fn what_is_new_has_what_its_warm_throughput_needs() {
    let mut body = indexed(units(12_000, 5_000));
    body["WarmThroughput"] = units(24_000, 4_000);
    let mut door = with(&body);
    assert_eq!((partitions(&door, None), partitions(&door, Some("by-g"))), (8, 8));
    for number in 0..50 {
        let mut put = put(&format!("k{number}"), 1);
        put["Item"]["h"] = json!({"S": format!("h{number}")});
        ok(&mut door, PutItem, &put);
    }
    let create = json!({"TableName": "Tab", "AttributeDefinitions": [{"AttributeName": "h", "AttributeType": "S"}],
        "GlobalSecondaryIndexUpdates": [{"Create": {"IndexName": "by-h", "Projection": {"ProjectionType": "ALL"},
            "KeySchema": [{"AttributeName": "h", "KeyType": "HASH"}], "WarmThroughput": units(12_000, 8_000)}}]});
    ok(&mut door, UpdateTable, &create);
    door.settle();
    assert_eq!(partitions(&door, Some("by-h")), 8);
    let scan = ok(&mut door, Scan, &json!({"TableName": "Tab", "IndexName": "by-h"}));
    assert_eq!(scan["Count"], 50);
}

#[test]
fn states_and_answers_are_those_of_any_change() {
    let answers = |throttling: bool| {
        let mut door = Door::new(RegionOptions {
            throttling,
            transient_states: true,
            network: network([1.0, 1.0], 0.0, 0.0),
            seed: 7,
            ..RegionOptions::default()
        });
        ok(&mut door, CreateTable, &on_demand(json!({})));
        door.advance_ms(6_000);
        let change = json!({"TableName": "Tab", "WarmThroughput": units(12_000, 16_000)});
        let mut answers = vec![ok(&mut door, UpdateTable, &change)];
        for _ in 0..7 {
            answers.push(json!(door.now.micros()));
            answers.push(ok(&mut door, DescribeTable, &json!({"TableName": "Tab"})));
            door.advance_ms(1_000);
        }
        (answers, partitions(&door, None))
    };
    let (throttled, plain) = (answers(true), answers(false));
    assert_eq!(throttled.0, plain.0);
    assert_eq!((throttled.1, plain.1), (16, 1));
}

#[test]
fn without_throttling_nothing_is_split() {
    let mut door = Door::new(RegionOptions::default());
    ok(
        &mut door,
        CreateTable,
        &on_demand(json!({"WarmThroughput": units(12_000, 16_000)})),
    );
    let change = json!({"TableName": "Tab", "WarmThroughput": units(12_000, 32_000)});
    ok(&mut door, UpdateTable, &change);
    store(&mut door, [put("hot", 400)].into_iter());
    let writes = Load {
        operation: UpdateItem,
        calls: vec![update("hot"), update("cold"), update("hot"), update("hot")],
    };
    for _ in 0..70 {
        assert_eq!(writes.second(&mut door), Second::default());
    }
    assert_eq!(partitions(&door, None), 1);
}

#[test]
fn nothing_is_lost_while_partitions_are_made() {
    let mut door = Door::new(RegionOptions {
        throttling: true,
        network: network([1.0, 3.0], 0.0, 0.0),
        seed: 7,
        ..RegionOptions::default()
    });
    ok(&mut door, CreateTable, &indexed(units(12_000, 4_000)));
    let stream = json!({"StreamEnabled": true, "StreamViewType": "NEW_IMAGE"});
    ok(
        &mut door,
        UpdateTable,
        &json!({"TableName": "Tab", "StreamSpecification": stream}),
    );
    let write = |door: &mut Door, numbers: std::ops::Range<u32>| {
        for number in numbers {
            let mut put = put(&format!("k{number}"), 1);
            put["Item"]["g"] = json!({"S": format!("g{number}")});
            ok(door, PutItem, &put);
        }
    };
    write(&mut door, 0..50);
    let warm = units(12_000, 200_000);
    let index = json!([{"Update": {"IndexName": "by-g", "WarmThroughput": warm}}]);
    ok(
        &mut door,
        UpdateTable,
        &json!({"TableName": "Tab", "WarmThroughput": warm}),
    );
    write(&mut door, 50..60);
    ok(
        &mut door,
        UpdateTable,
        &json!({"TableName": "Tab", "GlobalSecondaryIndexUpdates": index}),
    );
    write(&mut door, 60..100);
    door.settle();
    assert_eq!((partitions(&door, None), partitions(&door, Some("by-g"))), (32, 32));
    for scan in [
        json!({"TableName": "Tab"}),
        json!({"TableName": "Tab", "IndexName": "by-g"}),
    ] {
        assert_eq!(ok(&mut door, Scan, &scan)["Count"], 100);
    }
}
