//! Reads the pages of formats 3 to 9: values with adjacent rows of one table, with records of one stream, or with a catalogue.
//!
//! ```text
//! page value := header record*                          (header: store::value; records: store::records)
//! entry      := of:u8 id:varint place newest:u64le      (of 0: a table's rows, 1: a stream's changes, 2: a table's past; newest: when the last change was
//! place      := term:u64le number:u64le bytes:u32le crc32c:u32le   recorded, in microseconds. The checksum covers the whole value)
//! ```

use super::Corrupt;
use super::records::{half_word, word};
use super::value::{self, Kind};
use crate::checksum;
use crate::table::{StreamId, TableId};
use crate::time::Time;
use crate::value::flat::Cursor;

/// Names a page in the store, and knows it again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PagePlace {
    /// The term in which it was written.
    pub term: u64,
    /// Counts the pages of the term.
    pub number: u64,
    /// Length of the value.
    pub bytes: u32,
    /// Checksum of the value.
    pub crc32c: u32,
}

/// What a page holds a part of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageOf {
    /// A table's rows.
    Rows(TableId),
    /// A stream's changes.
    Changes(StreamId),
    /// What a table was.
    Past(TableId),
}

/// A page as a catalogue lists it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PageEntry {
    /// What it holds a part of.
    pub of: PageOf,
    /// Where it is.
    pub place: PagePlace,
    /// When the newest of its changes was recorded; the epoch for rows.
    pub newest: Time,
}

impl PagePlace {
    /// The records of a value, if it is the one that was stored here.
    ///
    /// # Errors
    /// [`Corrupt::Checksum`] for any other value.
    pub fn open<'v>(&self, value: &'v [u8]) -> Result<&'v [u8], Corrupt> {
        if value.len() != self.bytes as usize || checksum::crc32c(&[value]) != self.crc32c {
            return Err(Corrupt::Checksum);
        }
        value::body(Kind::Page, value)
    }

    pub(super) fn read(cursor: &mut Cursor<'_>) -> Option<Self> {
        Some(PagePlace {
            term: word(cursor)?,
            number: word(cursor)?,
            bytes: half_word(cursor)?,
            crc32c: half_word(cursor)?,
        })
    }
}

impl PageEntry {
    pub(super) fn read(cursor: &mut Cursor<'_>) -> Option<Self> {
        let of = cursor.byte().ok()?;
        let id = u32::try_from(cursor.varint().ok()?).ok()?;
        Some(PageEntry {
            of: match of {
                0 => PageOf::Rows(TableId(id)),
                1 => PageOf::Changes(StreamId(id)),
                2 => PageOf::Past(TableId(id)),
                _ => return None,
            },
            place: PagePlace::read(cursor)?,
            newest: Time::from_micros(word(cursor)?),
        })
    }
}
