//! The content of the records in which a witness keeps the latest writes of STRONG tables.
//!
//! ```text
//! table := name:text epoch:varint whole:u8 replica:text*
//! row   := table:text epoch:varint at:u64le count:u64le region:text ordered:text key:item [item]
//! text  := length:varint bytes
//! ```

use super::records::{item, word};
use super::replica_sync::{read_text, write_text};
use crate::table::{RowVersion, TableName};
use crate::time::Time;
use crate::value::Item;
use crate::value::flat::{Cursor, Writer};
use crate::value::key::OrderedBytes;
use std::rc::Rc;

/// A table of which this region is the witness.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WitnessedTable {
    /// Its name.
    pub name: TableName,
    /// The [epoch](RowVersion::epoch) of the latest opening in which the witness took part.
    pub epoch: u32,
    /// True once all replicas have sent what they have.
    pub is_whole: bool,
    /// The regions of its replicas. Without any, the table and its rows are gone.
    pub replicas: Vec<Rc<str>>,
}

/// The latest write of a row in such a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WitnessedRow {
    /// The table.
    pub table: TableName,
    /// The row's key, as rows are ordered by it. A witness does not know the key schema.
    pub bytes: OrderedBytes,
    /// The attributes of its key.
    pub key: Item,
    /// The item; `None` if it was deleted.
    pub item: Option<Item>,
    /// When and where it was written.
    pub version: RowVersion,
}

impl WitnessedTable {
    pub(super) fn write(&self) -> Writer {
        let mut content = Writer::new();
        write_text(self.name.as_str(), &mut content);
        content.varint(self.epoch as usize);
        content.entries(&[u8::from(self.is_whole)]);
        self.replicas.iter().for_each(|region| write_text(region, &mut content));
        content
    }

    pub(super) fn read(content: &mut Cursor<'_>) -> Option<Self> {
        let mut table = WitnessedTable {
            name: TableName::new(&read_text(content)?),
            epoch: u32::try_from(content.varint().ok()?).ok()?,
            is_whole: content.byte().ok()? != 0,
            replicas: Vec::new(),
        };
        while !content.is_empty() {
            table.replicas.push(read_text(content)?);
        }
        Some(table)
    }
}

impl WitnessedRow {
    pub(super) fn write(&self) -> Writer {
        let mut content = Writer::new();
        write_text(self.table.as_str(), &mut content);
        content.varint(self.version.epoch as usize);
        content.entries(&self.version.at.micros().to_le_bytes());
        content.entries(&self.version.count.to_le_bytes());
        write_text(&self.version.region, &mut content);
        content.varint(self.bytes.as_bytes().len());
        content.entries(self.bytes.as_bytes());
        content.entries(self.key.bytes());
        self.item.iter().for_each(|item| content.entries(item.bytes()));
        content
    }

    pub(super) fn read(content: &mut Cursor<'_>) -> Option<Self> {
        Some(WitnessedRow {
            table: TableName::new(&read_text(content)?),
            version: RowVersion {
                epoch: u32::try_from(content.varint().ok()?).ok()?,
                at: Time::from_micros(word(content)?),
                count: word(content)?,
                region: read_text(content)?,
            },
            bytes: OrderedBytes::new(content.text().ok()?),
            key: item(content)?,
            item: if content.is_empty() { None } else { Some(item(content)?) },
        })
    }
}
