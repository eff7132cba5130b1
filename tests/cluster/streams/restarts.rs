//! Streams in forks and after restarts.

use super::*;
use snowglobe::region::Restore;
use snowglobe::store::snapshot::{RegionRecord, Sink};
use snowglobe::table::{ChangeStream, History, Scaling, StreamRecord, Table};
use snowglobe::value::Item;

#[test]
fn a_fork_records_for_itself() {
    let (mut door, arn) = streaming("NEW_IMAGE");
    door.put(1, "red");
    let mut fork = Door {
        region: door.region.fork(),
        now: door.now,
    };
    fork.put(2, "blue");
    door.put(3, "green");
    let said_by = |door: &mut Door| door.records(&arn).iter().map(said).collect::<Vec<_>>();
    assert_eq!(said_by(&mut fork), ["INSERT p1/1 red", "INSERT p2/2 blue"]);
    assert_eq!(said_by(&mut door), ["INSERT p1/1 red", "INSERT p3/3 green"]);
}

#[test]
fn a_stream_goes_on_after_a_restart() {
    let mut door = Door::new(RegionOptions {
        network: network([3.0, 9.0], 0.0, 0.0),
        partitions: 2,
        ..RegionOptions::default()
    });
    door.ok(Operation::CreateTable, &streaming_table("NEW_AND_OLD_IMAGES"));
    for number in 0..100 {
        door.put(number, "red");
    }
    let arn = door.stream_arn();
    let shards = door.shards(&arn);
    let iterator = door.iterator(&arn, &shards[0], "TRIM_HORIZON");
    door.put(100, "red");
    // Some records have not reached the shard chains when the snapshot is taken.
    let bytes = snapshot(&door);
    door.settle();
    let before = door.records(&arn);
    assert_eq!(before.len(), 101);

    let same = || RegionOptions {
        partitions: 2,
        ..RegionOptions::default()
    };
    let mut again = restored(&bytes, same());
    assert_eq!(again.stream_arn(), arn);
    assert_eq!(again.shards(&arn), shards);
    let after = again.records(&arn);
    assert_eq!(
        after.iter().map(said).collect::<Vec<_>>(),
        before.iter().map(said).collect::<Vec<_>>()
    );
    assert_eq!(after[0], before[0]);
    assert!(again.read(&iterator).is_ok(), "iterators outlive a restart");
    again.put(101, "blue");
    again.put(0, "blue");
    let later = again.records(&arn);
    assert_eq!(later.len(), 103);
    let mut ids: Vec<&str> = later.iter().map(|record| record["eventID"].as_str().unwrap()).collect();
    ids.sort_unstable();
    ids.dedup();
    assert_eq!(ids.len(), 103);
    assert_eq!(restored(&snapshot(&again), same()).records(&arn), later);
}

#[test]
fn a_restart_with_other_partitions_gives_the_shards_children() {
    let (mut door, arn) = streaming("NEW_IMAGE");
    let parent = door.shards(&arn)[0]["ShardId"].clone();
    for number in 0..20 {
        door.put(number, "red");
    }
    let mut again = restored(
        &snapshot(&door),
        RegionOptions {
            partitions: 4,
            ..RegionOptions::default()
        },
    );
    for number in 0..20 {
        again.put(number, "blue");
    }
    let shards = again.shards(&arn);
    assert_eq!(shards.len(), 5);
    let children: Vec<&Value> = shards.iter().filter(|shard| shard["ParentShardId"] == parent).collect();
    assert_eq!(children.len(), 4);
    assert_eq!(again.records(&arn).len(), 40);
}

#[test]
fn trimming_leaves_no_gap_in_the_shard_lineage_after_a_restart_with_other_partitions() {
    let mut door = Door::new(RegionOptions {
        partitions: 2,
        ..RegionOptions::default()
    });
    door.ok(Operation::CreateTable, &streaming_table("NEW_IMAGE"));
    let arn = door.stream_arn();
    // One partition closes a shard early, with higher sequence numbers than the other one reaches later.
    for round in 0..30 {
        door.put(0, &format!("c{round}"));
    }
    door.advance_ms(5 * HOUR_MS);
    door.put(0, "red");
    door.advance_ms(5 * HOUR_MS);
    for number in 1..10 {
        door.put(number, "red");
    }
    let mut again = restored(&snapshot(&door), RegionOptions::default());
    again.advance_ms(20 * HOUR_MS);
    // Reading trims, and must find every listed shard.
    assert_eq!(again.records(&arn).len(), 9);
    let shards = again.shards(&arn);
    let is_root = |shard: &&Value| shards.iter().all(|other| other["ShardId"] != shard["ParentShardId"]);
    assert_eq!(shards.iter().filter(is_root).count(), 1, "{shards:?}");
}

#[test]
fn a_disabled_stream_outlives_a_restart_and_its_table() {
    let (mut door, arn) = streaming("NEW_IMAGE");
    door.put(1, "red");
    door.ok(Operation::DeleteTable, r#"{"TableName":"Things"}"#);
    // A table of the same name, made at the same moment, has another stream.
    door.ok(Operation::CreateTable, &streaming_table("NEW_IMAGE"));
    let mut again = restored(&snapshot(&door), RegionOptions::default());
    let second = again.stream_arn();
    assert_ne!(arn, second);
    assert_eq!(
        again.records(&arn).iter().map(said).collect::<Vec<_>>(),
        ["INSERT p1/1 red"]
    );
    assert_eq!(again.records(&second), Vec::<Value>::new());
    let listed = again.ok(Operation::ListStreams, r#"{"TableName":"Things"}"#);
    assert_eq!(listed["Streams"].as_array().unwrap().len(), 2);
    again.advance_ms(24 * HOUR_MS);
    let listed = again.ok(Operation::ListStreams, r#"{"TableName":"Things"}"#);
    assert_eq!(listed["Streams"].as_array().unwrap().len(), 1);
}

#[test]
fn a_kinesis_destination_goes_on_after_a_restart() {
    let mut door = Door::new(RegionOptions::default());
    door.ok(Operation::CreateTable, TABLE);
    door.ok(
        Operation::EnableKinesisStreamingDestination,
        r#"{"TableName":"Things","StreamArn":"arn:aws:kinesis:us-east-1:000000000000:stream/changes"}"#,
    );
    door.put(1, "red");
    let mut again = restored(&snapshot(&door), RegionOptions::default());
    again.put(2, "red");
    let feeds = snowglobe::live::list_streams(&again.region.executor);
    assert_eq!(
        feeds[0].kinesis.as_deref(),
        Some("arn:aws:kinesis:us-east-1:000000000000:stream/changes")
    );
    let page = again.read(&feeds[0].shards[0].oldest).unwrap();
    assert_eq!(page["Records"].as_array().unwrap().len(), 2);
    let described = again.ok(
        Operation::DescribeKinesisStreamingDestination,
        r#"{"TableName":"Things"}"#,
    );
    assert_eq!(
        described["KinesisDataStreamDestinations"][0]["DestinationStatus"],
        "ACTIVE"
    );
}

/// Hands a snapshot on with its shard chains as the first release wrote them: it placed keys by another hash.
struct PlacedOtherwise(Restore);

impl Sink for PlacedOtherwise {
    fn region(&mut self, region: RegionRecord) {
        self.0.region(region);
    }
    fn table(&mut self, table: Table) {
        self.0.table(table);
    }
    fn scaling(&mut self, scaling: Scaling) {
        self.0.scaling(scaling);
    }
    fn row(&mut self, item: Item) {
        self.0.row(item);
    }
    fn stream(&mut self, stream: ChangeStream) {
        self.0.stream(stream);
    }
    fn shard_chain(&mut self, mut history: History) {
        history.first_hash.0 = history.first_hash.0.saturating_sub(1);
        self.0.shard_chain(history);
    }
    fn change(&mut self, record: StreamRecord) {
        self.0.change(record);
    }
}

#[test]
fn changes_of_an_item_stay_in_order_when_its_place_changes() {
    let options = || RegionOptions {
        partitions: 3,
        ..RegionOptions::default()
    };
    let mut door = Door::new(options());
    door.ok(Operation::CreateTable, &streaming_table("NEW_IMAGE"));
    let arn = door.stream_arn();
    for number in 0..20 {
        door.put(number, "red");
    }
    let mut sink = PlacedOtherwise(Region::restore(options()));
    let mut reader = SnapshotReader::new();
    reader.feed(&snapshot(&door), &mut sink).unwrap();
    let mut door = Door {
        region: sink.0.finish().unwrap(),
        now: door.now,
    };
    for number in 0..20 {
        door.put(number, "blue");
    }
    // Twice more: by other partitions, of which there are fewer, and by the same ones, which goes on.
    let mut door = restored(
        &snapshot(&door),
        RegionOptions {
            partitions: 2,
            ..options()
        },
    );
    for number in 0..20 {
        door.put(number, "green");
    }
    let mut door = restored(
        &snapshot(&door),
        RegionOptions {
            partitions: 2,
            ..options()
        },
    );
    let shards = door.shards(&arn);
    assert_eq!(shards.len(), 3 + 3 + 2);
    // As readers go: a shard when its parent has been read.
    let mut read: Vec<&Value> = Vec::new();
    while read.len() < shards.len() {
        let is_next = |shard: &&Value| {
            let parent = &shard["ParentShardId"];
            !read.contains(shard) && (parent.is_null() || read.iter().any(|known| known["ShardId"] == *parent))
        };
        // Of several the last: their order must not matter.
        read.push(shards.iter().rfind(is_next).unwrap());
    }
    let mut colours: Vec<Vec<String>> = vec![Vec::new(); 20];
    let mut numbers = Vec::new();
    for shard in read {
        let iterator = door.iterator(&arn, shard, "TRIM_HORIZON");
        for record in door.read(&iterator).unwrap()["Records"].as_array().unwrap() {
            let change = &record["dynamodb"];
            let number: usize = change["Keys"]["sk"]["N"].as_str().unwrap().parse().unwrap();
            colours[number].push(change["NewImage"]["colour"]["S"].as_str().unwrap().to_owned());
            numbers.push(change["SequenceNumber"].clone());
        }
    }
    for seen in colours {
        assert_eq!(seen, ["red", "blue", "green"]);
    }
    let distinct: std::collections::BTreeSet<String> = numbers.iter().map(Value::to_string).collect();
    assert_eq!(distinct.len(), 60);
}
