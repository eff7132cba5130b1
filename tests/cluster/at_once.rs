//! Requests for single items come to the same whether the actors send each other messages for them or not.

use super::door::{ADD_INDEX, Door, TABLE};
use serde_json::{Value, json};
use snowglobe::cluster::{Purpose, Random, TraceLevel};
use snowglobe::region::RegionOptions;
use snowglobe::request::Operation::{self, *};

const LIMITED: &str = r#"{"TableName":"Limited","BillingMode":"PAY_PER_REQUEST",
    "AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"},{"AttributeName":"sk","AttributeType":"N"},
        {"AttributeName":"n","AttributeType":"N"}],
    "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"},{"AttributeName":"sk","KeyType":"RANGE"}],
    "LocalSecondaryIndexes":[{"IndexName":"local","Projection":{"ProjectionType":"KEYS_ONLY"},
        "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"},{"AttributeName":"n","KeyType":"RANGE"}]}]}"#;

/// What changes which parts of a region a write concerns.
fn change(random: &mut Random) -> (Operation, Value) {
    let stream = |is_on: bool| match is_on {
        true => json!({"StreamEnabled": true, "StreamViewType": "NEW_AND_OLD_IMAGES"}),
        false => json!({"StreamEnabled": false}),
    };
    let insights = |action: &str| json!({"TableName": "Things", "ContributorInsightsAction": action});
    let is_on = random.below(2) == 0;
    match random.below(6) {
        0 => (UpdateTable, serde_json::from_str(ADD_INDEX).unwrap()),
        1 => {
            let delete = json!([{"Delete": {"IndexName": "by-colour"}}]);
            (
                UpdateTable,
                json!({"TableName": "Things", "GlobalSecondaryIndexUpdates": delete}),
            )
        }
        2 => (
            UpdateTable,
            json!({"TableName": "Things", "StreamSpecification": stream(is_on)}),
        ),
        3 => {
            let specification = json!({"Enabled": is_on, "AttributeName": "ttl"});
            (
                UpdateTimeToLive,
                json!({"TableName": "Things", "TimeToLiveSpecification": specification}),
            )
        }
        4 => {
            let specification = json!({"PointInTimeRecoveryEnabled": true});
            (
                UpdateContinuousBackups,
                json!({"TableName": "Things", "PointInTimeRecoverySpecification": specification}),
            )
        }
        _ => (
            UpdateContributorInsights,
            insights(if is_on { "ENABLE" } else { "DISABLE" }),
        ),
    }
}

/// A read or write of some of sixty items.
fn request(random: &mut Random) -> (Operation, Value) {
    let key = |n: u64| json!({"pk": {"S": format!("p{}", n % 10)}, "sk": {"N": (n % 60).to_string()}});
    let (n, size) = (random.below(60), random.below(300) as usize);
    let mut item = key(n);
    item["colour"] = json!({"S": if size % 2 == 0 { "red" } else { "green" }});
    item["text"] = json!({"S": "x".repeat(size)});
    item["ttl"] = json!({"N": (1_893_456_000 + random.below(400_000)).to_string()});
    let (key, next) = (key(n), key(n + 1));
    match random.below(10) {
        0 => {
            let writes = json!([{"PutRequest": {"Item": item}}, {"DeleteRequest": {"Key": next}}]);
            (BatchWriteItem, json!({"RequestItems": {"Things": writes}}))
        }
        1 => {
            let put = json!({"Put": {"TableName": "Things", "Item": item}});
            let delete = json!({"Delete": {"TableName": "Things", "Key": next}});
            (TransactWriteItems, json!({"TransactItems": [put, delete]}))
        }
        2 => (
            DeleteItem,
            json!({"TableName": "Things", "Key": key, "ReturnValues": "ALL_OLD"}),
        ),
        3 => {
            let update = json!({"TableName": "Things", "Key": key, "UpdateExpression": "SET colour = :c",
                "ConditionExpression": "attribute_exists(pk)", "ExpressionAttributeValues": {":c": {"S": "blue"}},
                "ReturnValues": "ALL_NEW"});
            (UpdateItem, update)
        }
        4 => (
            GetItem,
            json!({"TableName": "Things", "Key": key, "ConsistentRead": size % 2 == 0}),
        ),
        _ => {
            let put = json!({"TableName": "Things", "Item": item, "ReturnValues": "ALL_OLD", "ReturnConsumedCapacity": "TOTAL"});
            (PutItem, put)
        }
    }
}

#[test]
fn requests_come_to_the_same_with_and_without_messages() {
    for seed in 0..40 {
        let mut doors = [(); 2].map(|()| {
            Door::new(RegionOptions {
                split_bytes: Some(4_000 + seed * 400),
                throttling: seed % 5 == 4,
                ..RegionOptions::default()
            })
        });
        for door in &mut doors {
            door.ok(CreateTable, TABLE);
        }
        doors[1].region.cluster_mut().set_trace_level(TraceLevel::Messages);
        let mut random = Random::new(seed, Purpose::Requests);
        for number in 0..250 {
            match random.below(20) {
                0 => {
                    let ms = [300, 5_000, 3_600_000][random.below(3) as usize];
                    doors.iter_mut().for_each(|door| door.advance_ms(ms));
                }
                1 => {
                    let partitions = doors[0].region.describe().partitions;
                    let id = partitions[random.below(partitions.len() as u64) as usize].id;
                    let [one, other] = doors.each_mut().map(|door| door.region.cluster_mut().split(id));
                    assert_eq!(one, other, "seed {seed}, {number}");
                }
                2 => {
                    doors.iter_mut().for_each(|door| door.region = door.region.fork());
                    doors[1].region.cluster_mut().set_trace_level(TraceLevel::Messages);
                }
                kind => {
                    let (operation, body) = if kind == 3 {
                        change(&mut random)
                    } else {
                        request(&mut random)
                    };
                    let body = body.to_string();
                    let [one, other] = doors
                        .each_mut()
                        .map(|door| format!("{:?}", door.call(operation, &body)));
                    assert_eq!(one, other, "seed {seed}, {number}: {operation:?} {body}");
                }
            }
        }
        for index in [None, Some("by-colour")] {
            let body = json!({"TableName": "Things", "IndexName": index}).to_string();
            let [one, other] = doors.each_mut().map(|door| format!("{:?}", door.call(Scan, &body)));
            assert_eq!(one, other, "seed {seed}: {index:?}");
        }
    }
}

#[test]
fn the_writes_of_a_batch_are_held_against_the_same_size_with_and_without_messages() {
    let put = |n: u32| json!({"PutRequest": {"Item": {"pk": {"S": "a"}, "sk": {"N": n.to_string()}, "text": {"S": "x".repeat(6_000)}}}});
    let body = json!({"RequestItems": {"Limited": [put(1), put(2), put(3)]}}).to_string();
    let [one, other] = [TraceLevel::Events, TraceLevel::Messages].map(|detail| {
        let mut door = Door::new(RegionOptions {
            collection_bytes: Some(10_000),
            ..RegionOptions::default()
        });
        door.ok(CreateTable, LIMITED);
        door.region.cluster_mut().set_trace_level(detail);
        let answer = format!("{:?}", door.call(BatchWriteItem, &body));
        (answer, door.ok(Scan, r#"{"TableName":"Limited"}"#))
    });
    assert_eq!(one, other);
}

#[test]
fn a_partition_that_is_split_while_an_index_is_filled_keeps_its_log_for_the_index() {
    let mut door = Door::new(RegionOptions {
        is_paced: true,
        ..RegionOptions::default()
    });
    door.ok(CreateTable, TABLE);
    for number in 0..12_000 {
        door.put(number, "red");
    }
    door.ok(UpdateTable, ADD_INDEX);
    let partitions = door.region.describe().partitions;
    let table = partitions.iter().find(|partition| partition.index.is_none()).unwrap();
    door.region.cluster_mut().split(table.id).unwrap();
    for number in 0..10 {
        door.put(number, "green");
    }
    assert_eq!(door.describe()["GlobalSecondaryIndexes"][0]["IndexStatus"], "CREATING");
    while door.region.cluster().has_postponed() {
        door.region.step(door.now);
    }
    let query = json!({"TableName": "Things", "IndexName": "by-colour", "KeyConditionExpression": "colour = :c",
        "ExpressionAttributeValues": {":c": {"S": "green"}}, "Select": "COUNT"});
    assert_eq!(door.ok(Query, &query.to_string())["Count"], 10);
}

#[test]
fn single_items_take_no_messages_while_nobody_reads_the_log() {
    let mut door = Door::new(RegionOptions::default());
    door.ok(CreateTable, TABLE);
    // With the first write, the followers begin to mirror their leader.
    door.put(0, "red");
    let before = door.region.cluster().inspect().activity();
    for number in 1..9 {
        door.put(number, "red");
    }
    door.ok(
        GetItem,
        r#"{"TableName":"Things","Key":{"pk":{"S":"p1"},"sk":{"N":"1"}}}"#,
    );
    assert_eq!(door.region.cluster().inspect().activity(), before);
    assert_eq!(door.ok(Scan, r#"{"TableName":"Things"}"#)["Count"], 9);
}
