//! A host whose memory is full: what a region still does there, and what it refuses before anything has happened.

use super::door::{ADD_INDEX, Door, INDEXED_TABLE, TABLE, get_body, put_body};
use snowglobe::executor::{HostMemory, MemoryEstimate};
use snowglobe::region::RegionOptions;
use snowglobe::request::Operation;
use std::cell::Cell;
use std::rc::Rc;

/// Memory with room for so many bytes more.
#[derive(Debug)]
struct Left(Cell<usize>);

impl HostMemory for Left {
    fn has_free(&self, need: MemoryEstimate) -> bool {
        match need {
            MemoryEstimate::Read | MemoryEstimate::Delete => true,
            MemoryEstimate::Grow(bytes) => bytes <= self.0.get(),
            MemoryEstimate::GrowWithBuffer {
                growth,
                buffer: gathered,
            } => growth + gathered <= self.0.get(),
        }
    }
    fn limit_bytes(&self) -> u64 {
        4 << 30
    }
}

fn in_memory(left: usize) -> (Door, Rc<Left>) {
    let room = Rc::new(Left(Cell::new(left)));
    let door = Door::new(RegionOptions {
        memory: Rc::clone(&room) as Rc<dyn HostMemory>,
        ..RegionOptions::default()
    });
    (door, room)
}

#[test]
fn a_full_region_reads_and_deletes_and_writes_once_there_is_room() {
    let (mut door, room) = in_memory(usize::MAX);
    door.ok(Operation::CreateTable, INDEXED_TABLE);
    door.put(1, "red");
    room.0.set(0);
    let delete = r#"{"TableName":"Things","Key":{"pk":{"S":"p1"},"sk":{"N":"1"}}}"#;
    let update = r#"{"TableName":"Things","Key":{"pk":{"S":"p1"},"sk":{"N":"1"}},"UpdateExpression":"SET a = :a","ExpressionAttributeValues":{":a":{"N":"1"}}}"#;
    let batch = |entry: &str| format!(r#"{{"RequestItems":{{"Things":[{entry}]}}}}"#);
    let item = put_body(2, "red").replace(r#"{"TableName":"Things","#, "{");
    for (operation, body) in [
        (Operation::PutItem, put_body(2, "red")),
        (Operation::UpdateItem, update.to_owned()),
        (Operation::BatchWriteItem, batch(&format!(r#"{{"PutRequest":{item}}}"#))),
        (Operation::CreateTable, TABLE.replace("Things", "Others")),
        (Operation::UpdateTable, ADD_INDEX.to_owned()),
    ] {
        let refused = door.call(operation, &body).unwrap_err();
        assert_eq!(
            (refused.name(), refused.http_status()),
            ("ServiceUnavailable", 503),
            "{body}"
        );
        assert_eq!(
            refused.message().unwrap(),
            "Not enough memory for this request: all databases in a process share 4096 MB. Reads and deletes still work, and writes resume once memory is freed"
        );
    }
    assert_eq!(
        door.ok(Operation::GetItem, &get_body(1, true))["Item"]["colour"]["S"],
        "red"
    );
    assert_eq!(door.scan_count(Some("global")), 1);
    door.ok(Operation::DeleteItem, delete);
    let key = delete.replace(r#"{"TableName":"Things","#, "{");
    door.ok(
        Operation::BatchWriteItem,
        &batch(&format!(r#"{{"DeleteRequest":{key}}}"#)),
    );
    assert_eq!(door.scan_count(None), 0);
    room.0.set(4_096);
    door.put(2, "red");
}

#[test]
fn a_new_index_needs_room_for_every_row() {
    let (mut door, room) = in_memory(usize::MAX);
    door.ok(Operation::CreateTable, TABLE);
    for number in 0..2_000 {
        door.put(number, "red");
    }
    room.0.set(200_000);
    assert_eq!(
        door.call(Operation::UpdateTable, ADD_INDEX).unwrap_err().name(),
        "ServiceUnavailable"
    );
    room.0.set(1_000_000);
    door.ok(Operation::UpdateTable, ADD_INDEX);
    assert_eq!(door.scan_count(Some("by-colour")), 2_000);
}
