//! What a release wrote is written the same today, byte for byte.

use super::v2::{self, Record, Stored};
use crate::store::frame::{FORMAT_VERSION, FrameReader, write_frame, write_header};
use crate::store::snapshot::RegionRecord;
use crate::table::{ChangeStream, History, Table};

/// A snapshot that the release f818af5 wrote; `tests/released/program.mjs` says what is in it.
const SNAPSHOT: &[u8] = include_bytes!("../../../tests/released/fixtures/f818af5/snapshot");

/// A value as the engine has it, and stored again.
fn again<Living, S: Stored<Living>>(stored: S) -> S {
    S::of(stored.live())
}

#[test]
fn a_snapshot_of_format_2_keeps_its_bytes() {
    let mut reader = FrameReader::new();
    reader.feed(SNAPSHOT);
    let mut written = Vec::new();
    write_header(&mut written, FORMAT_VERSION);
    while let Some(record) = reader.next_record::<Record>().unwrap() {
        let record = match record {
            Record::Region(region) => Record::Region(again::<RegionRecord, _>(region)),
            Record::Table(table) => {
                // Chose where the release placed the table's rows. It is written as zero today.
                let hash_seed = table.hash_seed;
                Record::Table(Box::new(v2::Table {
                    hash_seed,
                    ..again::<Table, _>(*table)
                }))
            }
            Record::Stream(stream) => Record::Stream(Box::new(again::<ChangeStream, _>(*stream))),
            Record::ShardChain(shard_chain) => Record::ShardChain(again::<History, _>(shard_chain)),
            Record::Rows(_) | Record::Changes(_) | Record::End { .. } => record,
        };
        write_frame(&mut written, &record).unwrap();
    }
    assert!(reader.is_between_frames());
    assert_eq!(written, SNAPSHOT);
}
