//! Tests of reading and writing records.

use super::*;
use crate::table::{KeySchema, StreamReader, StreamStatus, StreamView, TableName, Uuid};

fn records(content: &[u8], encoding: Encoding) -> Result<Vec<Record>, Corrupt> {
    let mut found = Vec::new();
    read(content, encoding, &mut |record| {
        found.push(record);
        Ok(())
    })?;
    Ok(found)
}

#[test]
fn formats_3_to_9_skip_unknown_records_that_have_a_length() {
    let content = [200, 3, 1, 2, 3, DROPPED, 7];
    let read = |content| records(content, Encoding::Positional);
    assert_eq!(read(&content), Ok(vec![Record::Dropped(TableId(7))]));
    assert_eq!(read(&content[..4]), Err(Corrupt::Undecodable));
    assert_eq!(read(&[GLOBAL]), Err(Corrupt::Undecodable));
}

#[test]
fn unknown_optional_fields_are_written_back_and_required_ones_are_from_a_newer_release() {
    let region = RegionRecord {
        seed: 1,
        generator: [2, 3],
        next_table: 4,
        next_index: 5,
        next_stream: 6,
        now_ms: 7,
    };
    let written = |key, bytes: &[u8]| {
        let mut extensions = Extensions::new();
        extensions.insert(key, bytes.to_vec());
        let mut writer = RecordWriter::behind(0, 0, Rc::new(extensions));
        writer.region(&region).unwrap();
        writer.unknown_fields();
        writer.into_bytes()
    };
    // A field of the region's record, and a whole record.
    for (key, bytes) in [((tag_of(REGION), 0), [40, 1, 9]), ((600, 0), [1, 2, 3])] {
        let found = records(&written(key, &bytes), Encoding::Tagged).unwrap();
        assert_eq!(found[0], Record::Region(region.clone()));
        assert_eq!(found.last(), Some(&Record::Extension(key, bytes.to_vec())));
    }
    for content in [written((tag_of(REGION), 0), &[41, 1, 9]), vec![101, 0]] {
        assert!(records(&content, Encoding::Tagged).unwrap_err().is_newer());
    }
}

#[test]
fn a_stream_keeps_the_id_of_its_table_once_beside_unknown_fields() {
    let stream = ChangeStream {
        id: StreamId(3),
        table: TableId(1),
        table_name: TableName::new("Orders"),
        table_uuid: Some(Uuid::from_random([7; 16])),
        schema: KeySchema {
            partition: Vec::new(),
            sort: Vec::new(),
        },
        view: StreamView::KeysOnly,
        label_ms: 8,
        status: StreamStatus::Enabled,
        reader: StreamReader::Anyone,
        shards: Vec::new(),
    };
    let (key, unknown) = ((tag_of(STREAM), 3), vec![40, 1, 9]);
    let mut extensions = Extensions::new();
    extensions.insert(key, unknown.clone());
    let mut writer = RecordWriter::behind(0, 0, Rc::new(extensions));
    writer.stream(&stream).unwrap();
    let expected = vec![Record::Stream(Box::new(stream)), Record::Extension(key, unknown)];
    assert_eq!(records(&writer.into_bytes(), Encoding::Tagged), Ok(expected));
}

#[test]
fn an_item_that_says_less_than_it_has_is_refused() {
    let put = |item: &[u8]| records(&[&[PUT, 0], item].concat(), Encoding::Positional).map(drop);
    assert_eq!(put(&[0x20, 5, 0, 0, 0, 1, 1, b'a', 3, 0]), Ok(()));
    // Its only attribute ends too early, or is none.
    for value in [[3, 1], [0x22, 0]] {
        let item = [&[0x20, 5, 0, 0, 0, 1, 1, b'a'][..], &value].concat();
        assert_eq!(put(&item), Err(Corrupt::Undecodable));
    }
}
