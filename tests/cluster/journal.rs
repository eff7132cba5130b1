//! The journal: whatever a region does, its groups and checkpoints make the same region again.

use super::door::{Door, INDEXED_TABLE, get_body, network, put_body};
use super::storage::snapshot;
use oorandom::Rand64;
use serde_json::json;
use snowglobe::cluster::{ChangedTables, Network, Target, paging};
use snowglobe::persistence::{Batch, BatchSequencer, CheckpointOptions, CheckpointStep, Fallback, Journal, Replay};
use snowglobe::region::RegionOptions;
use snowglobe::request::Operation;
use snowglobe::runs::{Cache, Round, SegmentName, Sizes, Unread};
use snowglobe::store::records::RecordWriter;
use snowglobe::store::root::{CataloguePlace, Root};
use snowglobe::store::snapshot::{RegionRecord, Sink, SnapshotReader};
use snowglobe::store::{Corrupt, group};
use snowglobe::table::{ChangeStream, History, Scaling, StreamRecord, Table};
use snowglobe::time::Time;
use snowglobe::value::Item;
use std::collections::BTreeMap;

/// What a host would store.
#[derive(Clone, Default)]
struct Store {
    segments: BTreeMap<SegmentName, Vec<u8>>,
    /// With the generation that its key names.
    root: Option<(u64, Vec<u8>)>,
    /// By term and first group.
    journal: BTreeMap<(u64, u64), Vec<u8>>,
}

/// A region whose changes are stored.
pub struct Owner {
    pub door: Door,
    journal: Journal,
    term: u64,
    groups: u64,
    /// The first group of the journal value that grows.
    value: u64,
    store: Store,
}

fn resident(options: RegionOptions) -> RegionOptions {
    let sizes = Sizes {
        block_bytes: 4_000,
        segment_bytes: 256 * 1024,
    };
    let cache = Some(Cache::new(usize::MAX, sizes));
    RegionOptions { cache, ..options }
}

impl Owner {
    pub fn new(options: RegionOptions) -> Self {
        Owner {
            door: Door::new(resident(options)),
            journal: Journal::new(),
            term: 1,
            groups: 0,
            value: 0,
            store: Store::default(),
        }
    }

    /// What has changed; nothing if nothing has.
    fn take(&mut self) -> Vec<u8> {
        let mut records = RecordWriter::new();
        let has_changed = self.journal.write_batch(&self.door.region, &mut records).unwrap();
        self.door.region.executor.mark_persisted();
        assert_eq!(has_changed, !records.is_empty());
        records.into_bytes()
    }

    /// Stores what has changed. False if nothing has.
    pub fn save(&mut self) -> bool {
        let content = self.take();
        if content.is_empty() {
            return false;
        }
        self.groups += 1;
        // Every third group begins a value, and so does the first of a term.
        if self.value == 0 || self.groups >= self.value + 3 {
            self.value = self.groups;
        }
        let value = self.store.journal.entry((self.term, self.value)).or_default();
        group::append(self.term, self.groups, &content, value).unwrap();
        true
    }

    /// Takes a checkpoint, and calls `meanwhile` after each value that it writes. Returns their number.
    pub fn checkpoint(&mut self, mut meanwhile: impl FnMut(&mut Self)) -> usize {
        let (group, mut written) = (self.groups, 0);
        let options = CheckpointOptions {
            epoch: self.term,
            ..CheckpointOptions::default()
        };
        let mut checkpoint = self.journal.begin_checkpoint(&mut self.door.region, options).unwrap();
        loop {
            let (location, value) = match checkpoint.step(&mut self.journal.inventory).unwrap() {
                CheckpointStep::Write(location, value) => (location, value),
                CheckpointStep::Flushed(_) => {
                    checkpoint.seal();
                    continue;
                }
                CheckpointStep::Yield => continue,
                CheckpointStep::Load | CheckpointStep::Commit | CheckpointStep::Staged => break,
            };
            assert!(
                self.store.segments.insert(location.name, value).is_none(),
                "segments are new"
            );
            written += 1;
            meanwhile(self);
        }
        let generation = self.term << 20;
        let root = checkpoint.root(generation, group, &mut self.journal.inventory).unwrap();
        self.store.root = Some((generation, root));
        self.store.journal.retain(|(_, first), _| first + 2 > group);
        (self.journal).finish_checkpoint(checkpoint, false, &mut self.door.region, &mut Fallback::default());
        for location in self.journal.inventory.garbage() {
            self.store.segments.remove(&location.name);
        }
        written
    }

    /// What another process would find.
    pub fn reopen(&self, options: RegionOptions) -> Owner {
        self.store.open(options, self.term + 1, self.door.now).unwrap()
    }
}

impl Store {
    /// The next owner, unless something is wrong with what is stored.
    fn open(&self, options: RegionOptions, term: u64, now: Time) -> Result<Owner, Corrupt> {
        let mut replay = Replay::new(resident(options));
        let mut after = 0;
        if let Some((generation, root)) = &self.root {
            let root = Root::decode(*generation, root)?;
            let CataloguePlace::Segment(location, _) = root.catalogue else {
                return Err(Corrupt::Undecodable);
            };
            replay.catalogue(&root.catalogue, &self.segments[&location.name])?;
            after = root.group;
        }
        let mut groups = BatchSequencer::after(after);
        for ((term, first), value) in &self.journal {
            groups.add(*term, *first, value)?;
        }
        let (contents, last) = (groups.release(u64::MAX)?, groups.last());
        for content in contents {
            replay.batch(&content)?;
        }
        let mut preload = replay.preload(false);
        let mut loaded = preload.run();
        let mut round = Round::begin(replay.pager());
        while loaded == Err(Unread::Miss) {
            for read in &round.reads {
                let range = read.range.start as usize..read.range.end as usize;
                let bytes = self.segments[&read.location.name].get(range);
                round.supply(read, bytes.unwrap_or_default(), false);
            }
            let _attempt = round.enter();
            loaded = preload.run();
            round = Round::begin(replay.pager());
        }
        loaded.map_err(|_| Corrupt::Unreadable)?;
        let (region, journal) = replay.finish()?;
        Ok(Owner {
            door: Door { region, now },
            journal,
            term,
            groups: last,
            value: 0,
            store: self.clone(),
        })
    }

    /// All values, the last of the journal at the end.
    fn values(&mut self) -> Vec<&mut Vec<u8>> {
        let root = self.root.iter_mut().map(|(_, root)| root);
        root.chain(self.segments.values_mut())
            .chain(self.journal.values_mut())
            .collect()
    }
}

/// Everything that a snapshot has of a region, one thing after another.
#[derive(Default, PartialEq)]
struct Contents(Vec<(String, Vec<Vec<u8>>)>);

impl Contents {
    fn of(owner: &Owner) -> Self {
        let mut contents = Contents::default();
        let mut reader = SnapshotReader::new();
        reader.feed(&snapshot(&owner.door), &mut contents).unwrap();
        reader.finish().unwrap();
        contents
    }
}

impl Contents {
    /// The rows, and the changes of streams in any order.
    fn changes(self) -> Vec<Vec<Vec<u8>>> {
        let mut changes: Vec<_> = self.0.into_iter().map(|(_, images)| images).collect();
        changes.retain(|images| !images.is_empty());
        changes.sort();
        changes
    }
}

impl Sink for Contents {
    fn region(&mut self, region: RegionRecord) {
        self.0.push((format!("{region:?}"), Vec::new()));
    }
    fn table(&mut self, table: Table) {
        self.0.push((format!("{table:?}"), Vec::new()));
    }
    fn scaling(&mut self, scaling: Scaling) {
        self.0.push((format!("{scaling:?}"), Vec::new()));
    }
    fn row(&mut self, item: Item) {
        self.0.push(("a row".to_owned(), vec![item.bytes().to_vec()]));
    }
    fn stream(&mut self, stream: ChangeStream) {
        self.0.push((format!("{stream:?}"), Vec::new()));
    }
    fn shard_chain(&mut self, history: History) {
        self.0.push((format!("{history:?}"), Vec::new()));
    }
    fn change(&mut self, record: StreamRecord) {
        let at_ms = record.at.whole_ms();
        let what = format!("{:?}", (record.number, at_ms, record.kind, record.author));
        let images = [Some(&record.keys), record.new.as_ref(), record.old.as_ref()];
        let images = images.into_iter().flatten().map(|item| item.bytes().to_vec());
        self.0.push((what, images.collect()));
    }
}

fn assert_same(left: &Owner, right: &Owner, when: &str) {
    let [left, right] = [left, right].map(Contents::of);
    for (left, right) in left.0.iter().zip(&right.0) {
        assert!(left == right, "{when}: {} where {} was", left.0, right.0);
    }
    assert_eq!(left.0.len(), right.0.len(), "{when}");
}

pub const TABLE: &str = r#"{"TableName":"T","BillingMode":"PAY_PER_REQUEST",
    "AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"},{"AttributeName":"sk","AttributeType":"N"},
        {"AttributeName":"colour","AttributeType":"S"}],
    "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"},{"AttributeName":"sk","KeyType":"RANGE"}],
    "StreamSpecification":{"StreamEnabled":true,"StreamViewType":"NEW_AND_OLD_IMAGES"},
    "LocalSecondaryIndexes":[{"IndexName":"local","Projection":{"ProjectionType":"ALL"},
        "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"},{"AttributeName":"colour","KeyType":"RANGE"}]}],
    "GlobalSecondaryIndexes":[{"IndexName":"global","Projection":{"ProjectionType":"ALL"},
        "KeySchema":[{"AttributeName":"colour","KeyType":"HASH"}]}]}"#;

/// A random request about table `name`; most are writes.
pub fn request(random: &mut Rand64, name: &str) -> (Operation, String) {
    let number = random.rand_range(0..60);
    let key = format!(r#""pk":{{"S":"p{}"}},"sk":{{"N":"{number}"}}"#, number % 7);
    let colour = ["red", "green", "blue"][random.rand_range(0..3) as usize];
    let filler = "x".repeat(random.rand_range(0..3_000) as usize);
    let item = format!(r#"{{{key},"colour":{{"S":"{colour}"}},"filler":{{"S":"{filler}"}}}}"#);
    match random.rand_range(0..12) {
        0..=4 => (Operation::PutItem, format!(r#"{{"TableName":"{name}","Item":{item}}}"#)),
        5..=6 => (
            Operation::DeleteItem,
            format!(r#"{{"TableName":"{name}","Key":{{{key}}}}}"#),
        ),
        7 => (
            Operation::UpdateItem,
            format!(
                r#"{{"TableName":"{name}","Key":{{{key}}},"UpdateExpression":"ADD n :one",
                    "ExpressionAttributeValues":{{":one":{{"N":"1"}}}}}}"#
            ),
        ),
        8..=9 => {
            let other = format!(r#"{{"pk":{{"S":"q"}},"sk":{{"N":"{number}"}}}}"#);
            let body = format!(
                r#"{{"TransactItems":[{{"Put":{{"TableName":"{name}","Item":{item}}}}},
                    {{"Put":{{"TableName":"{name}","Item":{other}}}}}]}}"#
            );
            (Operation::TransactWriteItems, body)
        }
        10 => (
            Operation::TagResource,
            format!(
                r#"{{"ResourceArn":"arn:aws:dynamodb:local-1:000000000000:table/{name}",
                    "Tags":[{{"Key":"k{number}","Value":"{colour}"}}]}}"#
            ),
        ),
        _ => (Operation::Scan, format!(r#"{{"TableName":"{name}"}}"#)),
    }
}

fn options(seed: u64, network: Network) -> RegionOptions {
    RegionOptions {
        seed,
        network,
        partitions: 1 + (seed % 3) as u32,
        ..RegionOptions::default()
    }
}

#[test]
fn a_batch_compares_only_the_tables_that_were_used() {
    let mut owner = Owner::new(RegionOptions::default());
    for name in ["Idle", "Things", "Unused"] {
        let definition = TABLE.replace("\"T\"", &format!("\"{name}\""));
        owner.door.ok(Operation::CreateTable, &definition);
    }
    owner.door.settle();
    owner.save();
    for number in 0..5 {
        owner.door.put(number, "red");
        assert!(owner.save());
        assert!(matches!(&owner.journal.compared, ChangedTables::Only(ids) if ids.len() == 1));
    }
    assert!(!owner.save());
    assert_eq!(owner.journal.compared, ChangedTables::Only(Vec::new()));
    assert_same(&owner.reopen(RegionOptions::default()), &owner, "after the puts");
}

#[test]
fn a_region_comes_back_from_its_journal_and_its_checkpoints() {
    for seed in 0..40 {
        let network = match seed % 2 {
            0 => Network::default(),
            _ => network([0.5, 20.0], 0.05, 0.2),
        };
        let options = options(seed, network);
        let mut random = Rand64::new(u128::from(seed));
        let mut owner = Owner::new(options.clone());
        for name in ["First", "Second"] {
            owner
                .door
                .ok(Operation::CreateTable, &TABLE.replace("\"T\"", &format!("\"{name}\"")));
        }
        for round in 0..60 {
            for _ in 0..random.rand_range(1..4) {
                let name = ["First", "Second"][random.rand_range(0..2) as usize];
                let (operation, body) = request(&mut random, name);
                // On a slow network much is under way when a group is taken.
                drop(owner.door.begin(operation, &body));
                owner.door.advance_ms(random.rand_range(0..12));
            }
            if !owner.save() {
                continue;
            }
            if round % 9 == 8 {
                owner.checkpoint(|_| {});
            }
            let again = owner.reopen(options.clone());
            assert_same(&again, &owner, &format!("seed {seed}, round {round}"));
            if round % 20 == 19 {
                // The next owner goes on from there. Who waited for an answer does not hear of it.
                owner = again;
                owner.door.settle();
            }
        }
        let dropped = r#"{"TableName":"First"}"#;
        owner.door.ok(Operation::DeleteTable, dropped);
        owner
            .door
            .ok(Operation::CreateTable, &TABLE.replace("\"T\"", "\"First\""));
        // A stream learns of its table's end by a message. Whoever opens the database knows it at once.
        owner.door.advance_ms(1_000);
        assert!(owner.save());
        let again = owner.reopen(options);
        assert_same(&again, &owner, &format!("seed {seed}, at the end"));
    }
}

/// Splits a random partition of a table, or kills a random replica, or starts all again.
fn disturb(random: &mut Rand64, door: &mut Door) {
    let partitions = door.region.describe().partitions;
    let chosen = &partitions[random.rand_range(0..partitions.len() as u64) as usize];
    let cluster = door.region.cluster_mut();
    match random.rand_range(0..3) {
        0 => drop(cluster.split(chosen.id)),
        1 => cluster.kill(&Target::Replica(chosen.replicas[0].id)).unwrap(),
        _ => cluster.restart(&Target::All).unwrap(),
    }
}

#[test]
fn partitions_that_are_split_and_replicas_that_die_leave_nothing_out() {
    for seed in 0..20 {
        let options = options(seed, Network::default());
        let mut random = Rand64::new(u128::from(seed));
        let mut owner = Owner::new(options.clone());
        owner
            .door
            .ok(Operation::CreateTable, &TABLE.replace("\"T\"", "\"First\""));
        let mut most = 0;
        for round in 0..50 {
            disturb(&mut random, &mut owner.door);
            for _ in 0..3 {
                let (operation, body) = request(&mut random, "First");
                drop(owner.door.call(operation, &body));
            }
            if !owner.save() {
                continue;
            }
            if round % 9 == 8 {
                owner.checkpoint(|owner| disturb(&mut Rand64::new(round), &mut owner.door));
                owner.save();
            }
            let again = owner.reopen(options.clone());
            if !owner.door.region.cluster().has_active_partitions() {
                assert_same(&again, &owner, &format!("seed {seed}, round {round}"));
            }
            // Streams of a region that is at rest may have other shards, but they have the same changes.
            let [left, right] = [&again, &owner].map(|owner| Contents::of(owner).changes());
            assert!(left == right, "seed {seed}, round {round}");
            let count = |owner: &Owner| {
                let partitions = owner.door.region.describe().partitions;
                partitions.iter().filter(|one| one.index.is_none()).count()
            };
            assert_eq!(count(&again), count(&owner), "splits are stored");
            most = most.max(count(&owner));
            if round % 20 == 19 {
                owner = again;
            }
        }
        assert!(most > 3, "seed {seed}: {most} partitions");
    }
}

/// With latency, a write can be stored before a rollover is due, and reach its shard chain afterwards.
#[test]
fn a_stream_record_keeps_the_sequence_number_that_it_was_stored_with() {
    const SHARD_LIFE_MS: u64 = 4 * 3_600_000;
    let options = options(0, network([20.0, 20.0], 0.0, 0.0));
    for lead_ms in (0..400).step_by(10) {
        let mut owner = Owner::new(options.clone());
        owner
            .door
            .ok(Operation::CreateTable, &TABLE.replace("\"T\"", "\"Things\""));
        owner.door.put(1, "red");
        owner.door.settle();
        let opened_ms = owner
            .door
            .region
            .cluster()
            .shard_chains()
            .next()
            .unwrap()
            .history()
            .shards[0]
            .id
            .opened_ms();
        owner
            .door
            .advance_ms(opened_ms + SHARD_LIFE_MS - lead_ms - owner.door.now.whole_ms());
        for number in 2..5 {
            drop(owner.door.begin(Operation::PutItem, &put_body(number, "red")));
            for _ in 0..15 {
                owner.door.advance_ms(10);
                owner.save();
            }
        }
        owner.door.put(5, "red");
        owner.door.settle();
        assert!(owner.save());
        let again = owner.reopen(options.clone());
        assert_same(&again, &owner, &format!("{lead_ms} ms before the rollover"));
    }
}

/// The table leaves the catalog before its partitions are retired, and a transaction may be decided in between.
#[test]
fn the_stream_of_a_table_that_is_being_deleted_is_stored_with_its_decided_transactions() {
    let options = options(0, network([10.0, 10.0], 0.0, 0.0));
    let item = json!({"pk": {"S": "p"}, "sk": {"N": "0"}});
    let puts = ["Things", "Others"].map(|name| json!({"Put": {"TableName": name, "Item": item}}));
    let transaction = json!({"TransactItems": puts}).to_string();
    for lead_ms in (0..300).step_by(5) {
        let mut owner = Owner::new(options.clone());
        for name in ["Things", "Others"] {
            (owner.door).ok(Operation::CreateTable, &TABLE.replace("\"T\"", &format!("\"{name}\"")));
        }
        owner.door.settle();
        drop(owner.door.begin(Operation::TransactWriteItems, &transaction));
        owner.door.advance_ms(lead_ms);
        drop(owner.door.begin(Operation::DeleteTable, r#"{"TableName":"Things"}"#));
        for _ in 0..12 {
            owner.door.advance_ms(5);
            if owner.save() {
                let stored = Contents::of(&owner.reopen(options.clone())).changes();
                assert!(stored == Contents::of(&owner).changes(), "deleted after {lead_ms} ms");
            }
        }
    }
}

#[test]
fn reads_and_time_leave_nothing_to_store() {
    let mut owner = Owner::new(RegionOptions::default());
    owner
        .door
        .ok(Operation::CreateTable, &TABLE.replace("\"T\"", "\"Things\""));
    owner.door.put(1, "red");
    assert!(owner.save());
    owner.door.scan_count(None);
    owner.door.advance_ms(3_600_000);
    owner.door.ok(
        Operation::TransactGetItems,
        r#"{"TransactItems":[{"Get":{"TableName":"Things","Key":{"pk":{"S":"p1"},"sk":{"N":"1"}}}}]}"#,
    );
    assert!(!owner.save());
}

#[test]
fn a_checkpoint_writes_only_the_changes_while_writes_continue() {
    let mut owner = Owner::new(RegionOptions::default());
    owner.door.ok(Operation::CreateTable, super::door::TABLE);
    let put = |owner: &mut Owner, number: u32| {
        let filler = number.to_string().repeat(4_000 / number.to_string().len()) + &"x".repeat(owner.groups as usize);
        let item = format!(r#"{{"pk":{{"S":"p{number}"}},"sk":{{"N":"0"}},"filler":{{"S":"{filler}"}}}}"#);
        owner.door.ok(
            Operation::PutItem,
            &format!(r#"{{"TableName":"Things","Item":{item}}}"#),
        );
    };
    for number in 0..1_000 {
        put(&mut owner, number);
    }
    assert!(owner.save());
    let first = owner.checkpoint(|_| {});
    assert!(first > 12, "4 MB in segments of 256 KB, and a catalogue: {first}");
    put(&mut owner, 17);
    assert!(owner.save());
    assert_eq!(owner.checkpoint(|_| {}), 2, "one segment and the catalogue");
    assert_eq!(owner.checkpoint(|_| {}), 1, "the catalogue alone");
    for number in 0..1_000 {
        put(&mut owner, number);
    }
    owner.save();
    let mut number = 2_000;
    owner.checkpoint(|owner| {
        put(owner, number);
        put(owner, number % 1_000);
        owner.save();
        number += 1;
    });
    let again = owner.reopen(RegionOptions::default());
    assert_same(&again, &owner, "after a checkpoint");
    owner.checkpoint(|_| {});
    let again = owner.reopen(RegionOptions::default());
    assert_same(&again, &owner, "after a checkpoint");
}

impl Owner {
    /// Sends a transaction that increments a counter, and returns whether it was executed.
    fn executes(&mut self, token: u32) -> bool {
        let before = self.counter();
        let update = json!({"TableName": "Things", "Key": {"pk": {"S": "p0"}, "sk": {"N": "0"}},
            "UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}});
        let body = json!({"ClientRequestToken": format!("{token:036}"), "TransactItems": [{"Update": update}]});
        self.door.ok(Operation::TransactWriteItems, &body.to_string());
        self.counter() != before
    }

    fn counter(&mut self) -> serde_json::Value {
        self.door.ok(Operation::GetItem, &get_body(0, true))["Item"]["n"].clone()
    }
}

#[test]
fn a_token_that_is_flushed_to_an_older_generation_is_valid_for_ten_minutes() {
    let mut owner = Owner::new(RegionOptions::default());
    owner.door.ok(Operation::CreateTable, super::door::TABLE);
    // At minutes 0, 4 and 8. The last two flushes share a generation.
    for first in [0, 300, 600] {
        assert!((first..first + 300).all(|token| owner.executes(token)));
        owner.save();
        owner.checkpoint(|_| {});
        owner.door.advance_ms(4 * 60_000);
    }
    let tokens = paging::tokens(owner.door.region.cluster());
    assert_eq!((tokens.generations.len(), tokens.recent.has_overlay()), (2, false));
    owner.door.advance_ms(3 * 60_000);
    for mut owner in [owner.reopen(RegionOptions::default()), owner] {
        assert_eq!([0, 300, 600].map(|token| owner.executes(token)), [true, true, false]);
    }
}

#[test]
fn a_batch_that_is_applied_in_place_brings_its_tokens() {
    let mut writer = Owner::new(RegionOptions::default());
    writer.door.ok(Operation::CreateTable, super::door::TABLE);
    writer.save();
    let mut other = writer.reopen(RegionOptions::default());
    assert!(writer.executes(1));
    let batches = [Batch::new(writer.take())];
    let applied = (other.journal).apply_in_place(&mut other.door.region, &batches, writer.door.now);
    assert_eq!((applied, other.counter()), (Some(()), writer.counter()));
    assert_eq!([1, 2].map(|token| other.executes(token)), [false, true]);
}

#[test]
fn an_expired_stream_record_is_not_read_from_a_segment_that_is_still_stored() {
    const HOUR_MS: u64 = 3_600_000;
    let mut owner = Owner::new(RegionOptions::default());
    let created = (owner.door).ok(Operation::CreateTable, &TABLE.replace("\"T\"", "\"Things\""));
    let arn = &created["TableDescription"]["LatestStreamArn"];
    owner.door.put(1, "red");
    owner.door.advance_ms(2 * HOUR_MS);
    owner.door.put(11, "red");
    owner.save();
    owner.checkpoint(|_| {});
    owner.door.advance_ms(23 * HOUR_MS);

    let mut call = |operation, body: serde_json::Value| owner.door.ok(operation, &body.to_string());
    let stream = call(Operation::DescribeStream, json!({"StreamArn": arn}));
    let mut keys = Vec::new();
    for shard in stream["StreamDescription"]["Shards"].as_array().unwrap() {
        let start = json!({"StreamArn": arn, "ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"});
        let iterator = call(Operation::GetShardIterator, start);
        let page = call(Operation::GetRecords, iterator);
        let records = page["Records"].as_array().unwrap().iter();
        keys.extend(records.map(|record| record["dynamodb"]["Keys"]["sk"]["N"].clone()));
    }
    assert_eq!(keys, ["11"]);
}

#[test]
fn groups_of_an_overtaken_owner_are_void_behind_the_place_where_the_next_went_on() {
    let mut groups = BatchSequencer::after(1);
    let value = |term, first: u64, contents: &[&[u8]]| {
        let mut value = Vec::new();
        for (number, content) in (first..).zip(contents) {
            group::append(term, number, content, &mut value).unwrap();
        }
        value
    };
    let opened = |group| {
        let mut writer = RecordWriter::new();
        writer.opened(group);
        writer.into_bytes()
    };
    groups.add(1, 1, &value(1, 1, &[b"a", b"b", b"void"])).unwrap();
    groups.add(2, 3, &value(2, 3, &[&opened(2), b"c"])).unwrap();
    let (contents, last) = (groups.release(u64::MAX).unwrap(), groups.last());
    let expected = [b"b".to_vec(), opened(2), b"c".to_vec()].map(Batch::new);
    assert_eq!((contents, last), (expected.into(), 4));

    // A later value tells that there was a group, also if nothing in it can be read.
    for later in [value(1, 3, &[b"c"]), b"SNOWGLOB".to_vec()] {
        let mut groups = BatchSequencer::default();
        groups.add(1, 1, &value(1, 1, &[b"a"])).unwrap();
        groups.add(1, 3, &later).unwrap();
        assert_eq!(groups.release(u64::MAX), Err(Corrupt::MissingGroup { number: 2 }));
    }
}

/// Does something to one stored value, or to two; tells which, and whether it was more than one wrong byte.
fn damage(random: &mut Rand64, store: &mut Store) -> ([usize; 2], &'static str) {
    let mut values = store.values();
    let mut pick = |values: &[&mut Vec<u8>]| random.rand_range(0..values.len() as u64) as usize;
    let (one, other) = (pick(&values), pick(&values));
    let length = values[one].len() as u64;
    match random.rand_range(0..3) {
        0 => {
            let place = random.rand_range(0..length) as usize;
            values[one][place] ^= random.rand_range(1..256) as u8;
            ([one; 2], "flipped")
        }
        1 => {
            values[one].truncate(random.rand_range(0..length) as usize);
            ([one; 2], "cut")
        }
        _ => {
            let kept = std::mem::take(values[one]);
            let kept = std::mem::replace(values[other], kept);
            *values[one] = kept;
            ([one, other], "exchanged")
        }
    }
}

#[test]
fn damage_is_noticed_or_without_effect_apart_from_the_end_of_the_journal() {
    let options = RegionOptions::default();
    let mut random = Rand64::new(7);
    let mut owner = Owner::new(options.clone());
    owner
        .door
        .ok(Operation::CreateTable, &TABLE.replace("\"T\"", "\"Things\""));
    // What there is after each group.
    let mut states = vec![Contents::default()];
    for round in 0..24 {
        let (operation, body) = request(&mut random, "Things");
        drop(owner.door.begin(operation, &body));
        owner.door.settle();
        if owner.save() {
            states.push(Contents::of(&owner));
        }
        if round == 12 {
            owner.checkpoint(|_| {});
        }
    }
    let newest = states.len() as u64 - 1;
    let (mut noticed, mut lost) = (0, 0);
    for case in 0..600 {
        let mut store = owner.store.clone();
        let last = store.values().len() - 1;
        let (places, how) = damage(&mut random, &mut store);
        let Ok(found) = store.open(options.clone(), 2, owner.door.now) else {
            noticed += 1;
            continue;
        };
        let when = format!("case {case}: values {places:?} of {last} {how}");
        assert!(Contents::of(&found) == states[found.groups as usize], "{when}");
        if found.groups < newest {
            lost += 1;
            assert!(places.contains(&last), "{when}: {} of {newest} groups", found.groups);
            assert!(how == "cut" || found.groups == newest - 1, "{when}");
        }
    }
    assert!(
        noticed > 300 && lost > 10,
        "{noticed} noticed, {lost} with a shorter end"
    );
}

#[test]
fn a_table_whose_key_has_changed_is_refused() {
    let mut groups = Vec::new();
    for local in ["local", "other"] {
        let mut owner = Owner::new(RegionOptions::default());
        let table = TABLE.replace("\"T\"", "\"Things\"").replace("local", local);
        owner.door.ok(Operation::CreateTable, &table);
        owner.door.put(1, "red");
        groups.push(Batch::new(owner.take()));
    }
    let mut replay = Replay::new(RegionOptions::default());
    assert_eq!(replay.batch(&groups[0]), Ok(()));
    assert_eq!(replay.batch(&groups[0]), Ok(()));
    assert_eq!(replay.batch(&groups[1]), Err(Corrupt::Undecodable));
}

#[test]
fn a_recovery_that_completes_a_backfill_splits_no_stored_rows() {
    let paced = || RegionOptions {
        is_paced: true,
        ..RegionOptions::default()
    };
    let mut owner = Owner::new(paced());
    owner.door.ok(Operation::CreateTable, INDEXED_TABLE);
    // The index of the journal's rows is too large for one call.
    for number in 0..8_000 {
        owner.door.put(number, &number.to_string());
        if number == 100 {
            owner.save();
            owner.checkpoint(|_| {});
        }
    }
    owner.save();
    let reopened = owner.reopen(RegionOptions {
        network: network([1.0, 1.0], 0.0, 0.0),
        split_bytes: Some(10_000),
        ..paced()
    });
    let region = &reopened.door.region;
    assert!(!region.cluster().has_postponed() && !region.cluster().is_stalled());
    // A split reads blocks, which the host cannot load before the database is open.
    assert_eq!(region.describe().partitions.len(), 2);
}
