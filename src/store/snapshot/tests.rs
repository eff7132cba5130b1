//! What is written reads back, in pieces and chunks of any size; what is damaged is refused.

use super::*;
use crate::checksum;
use crate::error::throttling::Access;
use crate::rows::{Row, Rows, TableSnapshot};
use crate::store::manifest::{Generation, Manifest};
use crate::store::{Corrupt, chunk, value};
use crate::table::*;
use crate::time::Time;
use crate::value::flat::{Tag, Writer};
use crate::value::key::{KeyType, PartitionHash};
use std::collections::VecDeque;

fn rows(count: usize) -> TableSnapshot {
    let mut rows = Rows::default();
    for number in 0..count {
        rows.replace(
            None,
            Some(Row::new(&(number as u64).to_be_bytes(), item(number, number % 500))),
        );
    }
    rows.into()
}

fn item(number: usize, bytes: usize) -> Item {
    let mut writer = Writer::new();
    let map = writer.open(Tag::Attributes, 2);
    writer.text(b"pk");
    writer.scalar(Tag::N, number.to_string().as_bytes());
    writer.text(b"body");
    writer.scalar(Tag::S, &vec![b'x'; bytes]);
    writer.close(map);
    Item::from_admitted(writer.bytes())
}

fn table(name: &str) -> Table {
    let key = KeyAttribute {
        name: AttributeName::new("pk"),
        key_type: KeyType::N,
    };
    Table {
        id: TableId(1),
        name: TableName::new(name),
        uuid: Uuid::from_random([7; 16]),
        created_ms: 1_700_000_000_123,
        status: TableStatus::Active,
        updates: 0,
        entry_key: None,
        schema: KeySchema {
            partition: vec![key.clone()],
            sort: Vec::new(),
        },
        attributes: vec![key],
        local_indexes: Vec::new(),
        global_indexes: Vec::new(),
        vector_indexes: Vec::new(),
        billing: BillingMode::PayPerRequest,
        on_demand_since_ms: None,
        throughput: ProvisionedThroughput::default(),
        on_demand: None,
        warm: WarmThroughput {
            read: 12_000,
            write: 4_000,
        },
        warm_updating: false,
        former: None,
        class: None,
        class_changed_ms: None,
        stream: None,
        deletion_protection: false,
        encryption: None,
        tags: Vec::new(),
        policy: PolicySlot::default(),
        stream_policy: PolicySlot::default(),
        insights: None,
        restoring: None,
        global: None,
        owed: Vec::new(),
        sync: None,
        regions: None,
        scaling: None,
        time_to_live: None,
        kinesis: Vec::new(),
    }
}

/// A stream whose first shard chain has enough records for several frames, and whose second has none.
fn stream() -> StreamImage {
    let id = StreamId(5);
    let histories = (0..2).map(|lane| {
        let mut history = History::new(PartitionHash(u64::from(lane) << 63), RecordNumber::first_of(lane));
        let mut records = VecDeque::new();
        for at in 0..if lane == 0 { 900 } else { 0 } {
            records.push_back(StreamRecord {
                number: history.next,
                at: Time::from_micros(at),
                kind: ChangeKind::Modify,
                author: Author::Caller,
                keys: item(at as usize, 1),
                new: Some(item(at as usize, 40)),
                old: None,
            });
            history.next = history.next.next();
        }
        history.shards.push(Shard {
            id: ShardId::new(id, 7, RecordNumber::first_of(lane)),
            parent: None,
            first: RecordNumber::first_of(lane),
            end: None,
            shard_chain: ShardChainId::default(),
        });
        history.records = Rc::new(records);
        history
    });
    let table = table("first");
    StreamImage {
        stream: Rc::new(ChangeStream {
            id,
            table: table.id,
            table_name: table.name,
            table_uuid: Some(table.uuid),
            schema: table.schema,
            view: StreamView::NewImage,
            label_ms: 8,
            status: StreamStatus::Enabled,
            reader: StreamReader::Anyone,
            shards: Vec::new(),
        }),
        histories: histories.collect(),
    }
}

const REGION: RegionRecord = RegionRecord {
    seed: 42,
    generator: [1, 2],
    next_table: 3,
    next_index: 4,
    next_stream: 6,
    now_ms: 5,
};

fn image() -> RegionImage {
    let tables = [("first", 700), ("empty", 0), ("last", 3)];
    let tables = tables.map(|(name, count)| TableImage {
        table: Rc::new(table(name)),
        rows: rows(count),
    });
    RegionImage {
        region: REGION,
        tables: tables.into(),
        streams: vec![stream()],
        retained_from: Time::from_micros(0),
    }
}

#[derive(Default, PartialEq, Debug)]
struct Collected {
    region: Option<RegionRecord>,
    tables: Vec<(Table, Vec<Item>)>,
    streams: Vec<(ChangeStream, Vec<History>)>,
}

impl Sink for Collected {
    fn region(&mut self, region: RegionRecord) {
        assert!(self.region.replace(region).is_none());
    }
    fn table(&mut self, table: Table) {
        self.tables.push((table, Vec::new()));
    }
    fn scaling(&mut self, scaling: Scaling) {
        self.tables.last_mut().unwrap().0.scaling = Some(Rc::new(scaling));
    }
    fn row(&mut self, item: Item) {
        self.tables.last_mut().unwrap().1.push(item);
    }
    fn stream(&mut self, stream: ChangeStream) {
        self.streams.push((stream, Vec::new()));
    }
    fn shard_chain(&mut self, history: History) {
        self.streams.last_mut().unwrap().1.push(history);
    }
    fn change(&mut self, record: StreamRecord) {
        let history = self.streams.last_mut().unwrap().1.last_mut().unwrap();
        Rc::make_mut(&mut history.records).push_back(record);
    }
}

/// The region as format version 2 stored it.
fn chunks(max_value_bytes: usize) -> (Vec<Vec<u8>>, Manifest) {
    let generation = Generation(8);
    let stream = SnapshotWriter::new(image()).write_all().unwrap();
    let pieces = stream.chunks(max_value_bytes - chunk::CHUNK_OVERHEAD_BYTES);
    let chunks: Vec<_> = (0..)
        .zip(pieces)
        .map(|(index, piece)| chunk::seal(generation, index, piece))
        .collect();
    let manifest = Manifest {
        generation,
        chunk_count: chunks.len() as u32,
        stream_bytes: stream.len() as u64,
        stream_crc32c: checksum::crc32c(&[&stream]),
    };
    (chunks, manifest)
}

fn recover(chunks: &[Vec<u8>], manifest: Manifest) -> Result<Collected, Corrupt> {
    let mut collected = Collected::default();
    let mut recovery = ChunkedRecovery::new(manifest);
    for chunk in chunks {
        recovery.feed(chunk, &mut collected)?;
    }
    recovery.finish().map(|()| collected)
}

#[test]
fn a_region_comes_back_whatever_the_chunk_size() {
    let mut whole = Collected::default();
    let mut reader = SnapshotReader::new();
    reader
        .feed(&SnapshotWriter::new(image()).write_all().unwrap(), &mut whole)
        .unwrap();
    reader.finish().unwrap();
    assert_eq!(whole.region, Some(REGION));
    assert_eq!(
        whole
            .tables
            .iter()
            .map(|(table, rows)| (table.name.as_str(), rows.len()))
            .collect::<Vec<_>>(),
        [("first", 700), ("empty", 0), ("last", 3)]
    );
    assert_eq!(whole.tables[0].1[699], item(699, 199));
    assert_eq!(
        whole.streams,
        [(ChangeStream::clone(&stream().stream), stream().histories)]
    );
    for max_value_bytes in [100, 1_000, 60 * 1024, 8 * 1024 * 1024] {
        let (chunks, manifest) = chunks(max_value_bytes);
        assert_eq!(recover(&chunks, manifest).unwrap(), whole);
    }
}

#[test]
fn capacity_that_moves_by_itself_comes_back_and_changes_the_format_only_where_it_is() {
    let version = |stream: &[u8]| value::version_of(stream);
    let mut image = image();
    assert_eq!(
        version(&SnapshotWriter::new(self::image()).write_all().unwrap()),
        Some(2)
    );
    let target = |region: Option<&str>| ScalableTarget {
        of: ScaledPlace {
            index: None,
            access: Access::Read,
            region: region.map(Rc::from),
        },
        min: 1,
        max: 20,
        role: None,
        suspended: Default::default(),
        tags: Vec::new(),
        policy: None,
    };
    let with = |targets: Vec<ScalableTarget>| Some(Rc::new(Scaling { targets }));
    let scaling = [
        with(vec![target(None), target(Some("eu-west-2"))]),
        None,
        with(vec![target(Some("eu-west-2"))]),
    ];
    for (image, scaling) in image.tables.iter_mut().zip(scaling) {
        Rc::make_mut(&mut image.table).scaling = scaling;
    }
    let stream = SnapshotWriter::new(image).write_all().unwrap();
    assert_eq!(version(&stream), Some(8));
    let mut whole = Collected::default();
    let mut reader = SnapshotReader::new();
    for piece in stream.chunks(777) {
        reader.feed(piece, &mut whole).unwrap();
    }
    reader.finish().unwrap();
    let read: Vec<_> = whole.tables.iter().map(|(table, _)| table.scaling.clone()).collect();
    assert_eq!(read, [with(vec![target(None)]), None, None]);
}

#[test]
fn missing_swapped_and_damaged_chunks_are_refused() {
    let (whole, manifest) = chunks(4_000);
    assert!(whole.len() > 3);
    assert!(matches!(
        recover(&whole[..whole.len() - 1], manifest.clone()),
        Err(Corrupt::MissingChunk { .. })
    ));
    let mut swapped = whole.clone();
    swapped.swap(0, 1);
    assert_eq!(recover(&swapped, manifest.clone()), Err(Corrupt::Checksum));
    for damaged in 0..whole.len() {
        let mut chunks = whole.clone();
        let middle = chunks[damaged].len() / 2;
        chunks[damaged][middle] ^= 1;
        assert_eq!(recover(&chunks, manifest.clone()), Err(Corrupt::Checksum));
        chunks[damaged].truncate(3);
        assert_eq!(recover(&chunks, manifest.clone()), Err(Corrupt::Torn));
    }
}

#[test]
fn a_stream_without_its_end_is_torn() {
    let stream = SnapshotWriter::new(image()).write_all().unwrap();
    for length in (0..stream.len()).step_by(997) {
        let mut reader = SnapshotReader::new();
        let fed = reader.feed(&stream[..length], &mut Collected::default());
        assert!(fed.is_err() || reader.finish() == Err(Corrupt::Torn));
    }
}
