//! The content of the record with a table's [`ReplicaSync`].
//!
//! ```text
//! content := table:varint sent:u64le epoch:varint applied:varint (region number:u64le)* (region membership:u8)*
//! region  := length:varint text
//! ```

use super::records::word;
use crate::table::{Membership, ReplicaSync, TableId};
use crate::value::flat::{Cursor, Writer};
use std::rc::Rc;

pub(super) fn write(table: TableId, sync: &ReplicaSync) -> Writer {
    let mut content = Writer::new();
    content.varint(table.0 as usize);
    content.entries(&sync.sent.to_le_bytes());
    content.varint(sync.epoch as usize);
    content.varint(sync.applied.len());
    for (region, number) in sync.applied.iter() {
        write_text(region, &mut content);
        content.entries(&number.to_le_bytes());
    }
    for (region, change) in sync.unconfirmed.iter() {
        write_text(region, &mut content);
        content.entries(&[match change {
            Membership::Create => 0,
            Membership::Delete => 1,
            Membership::Join => 2,
            Membership::Leave => 3,
        }]);
    }
    content
}

pub(super) fn read(content: &mut Cursor<'_>) -> Option<(TableId, ReplicaSync)> {
    let table = TableId(u32::try_from(content.varint().ok()?).ok()?);
    let mut sync = ReplicaSync {
        sent: word(content)?,
        epoch: u32::try_from(content.varint().ok()?).ok()?,
        ..ReplicaSync::default()
    };
    for _ in 0..content.varint().ok()? {
        sync.applied.insert(read_text(content)?, word(content)?);
    }
    while !content.is_empty() {
        let region = read_text(content)?;
        let change = match content.byte().ok()? {
            0 => Membership::Create,
            1 => Membership::Delete,
            2 => Membership::Join,
            3 => Membership::Leave,
            _ => return None,
        };
        sync.unconfirmed.insert(region, change);
    }
    Some((table, sync))
}

pub(super) fn write_text(text: &str, content: &mut Writer) {
    content.varint(text.len());
    content.entries(text.as_bytes());
}

pub(super) fn read_text(content: &mut Cursor<'_>) -> Option<Rc<str>> {
    std::str::from_utf8(content.text().ok()?).ok().map(Rc::from)
}
