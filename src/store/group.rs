//! Groups: what one write to the store adds to the journal. A group is there whole or not at all.
//!
//! ```text
//! journal value := header group*                                             (header: store::value)
//! group         := length:u32le number:u64le head:u32le crc32c:u32le content
//! ```
//!
//! `head` is the checksum of term, length and number; `crc32c` is that of `head` and the content. Groups are numbered through all of a
//! database's life. The term is inside the checksum only: the key of a journal value has it, with the number of its first group. So a store
//! that gives back an old value under a new key is noticed.
//!
//! A group is written once the one before it is stored. So whoever finds a broken group with a whole one behind it has found damage,
//! and not the end of a write. A group whose end is missing says itself how long it is: what it contains is never taken for groups, though an
//! item may be a copy of a journal.
//!
//! A file can get its length before its data, so any sector of an unacknowledged write may be zeros. The header is part of the first write.

use super::value::{self, Encoding, Kind};
use super::{Corrupt, records};
use crate::checksum;

/// Bytes that stand before the content of a journal value's first group.
pub const ROOM_BYTES: usize = value::HEADER_BYTES + HEAD_BYTES;
const HEAD_BYTES: usize = 4 + 8 + 4 + 4;

/// Appends a group to a journal value; to an empty one its header first.
pub fn append(term: u64, number: u64, content: &[u8], value: &mut Vec<u8>) -> Result<(), Corrupt> {
    if value.is_empty() {
        value.extend_from_slice(&value::header(Kind::Journal, value::FORMAT_VERSION));
    }
    value.extend_from_slice(&head(term, number, content)?);
    value.extend_from_slice(content);
    Ok(())
}

/// Makes a journal value of one group, whose records were gathered behind [`ROOM_BYTES`]: a group may be too large to be copied.
///
/// # Errors
/// [`Corrupt::Undecodable`] if there is no such room.
pub fn seal(term: u64, number: u64, mut value: Vec<u8>) -> Result<Vec<u8>, Corrupt> {
    let (room, content) = value.split_at_mut_checked(ROOM_BYTES).ok_or(Corrupt::Undecodable)?;
    let head = head(term, number, content)?;
    room[..value::HEADER_BYTES].copy_from_slice(&value::header(Kind::Journal, value::FORMAT_VERSION));
    room[value::HEADER_BYTES..].copy_from_slice(&head);
    Ok(value)
}

fn head(term: u64, number: u64, content: &[u8]) -> Result<[u8; HEAD_BYTES], Corrupt> {
    let length = u32::try_from(content.len()).map_err(|_| Corrupt::Undecodable)?;
    let own = head_checksum(term, length, number);
    let whole = checksum::crc32c(&[&own.to_le_bytes(), content]);
    let mut head = [0; HEAD_BYTES];
    head[..4].copy_from_slice(&length.to_le_bytes());
    head[4..12].copy_from_slice(&number.to_le_bytes());
    head[12..16].copy_from_slice(&own.to_le_bytes());
    head[16..].copy_from_slice(&whole.to_le_bytes());
    Ok(head)
}

fn head_checksum(term: u64, length: u32, number: u64) -> u32 {
    checksum::crc32c(&[&term.to_le_bytes(), &length.to_le_bytes(), &number.to_le_bytes()])
}

/// A group as it was read: its number and its content.
pub type Numbered<'v> = (u64, &'v [u8]);

/// The whole groups of a journal value, in order. Numbers are missing where a group is damaged; the last may have been cut off.
///
/// # Errors
/// As of [`value::body`]. A value that ends within its header has no groups. Nor has one whose header is zeros, which is
/// [`Corrupt::MissingGroup`] if an intact group shows that it is not a torn first write.
pub fn groups(term: u64, first: u64, value: &[u8]) -> Result<Vec<Numbered<'_>>, Corrupt> {
    let mut rest = match value::body(Kind::Journal, value) {
        Err(Corrupt::Torn) => return Ok(Vec::new()),
        Err(Corrupt::Foreign) if value.starts_with(&[0; value::HEADER_BYTES]) => {
            // The first group begins in the header's sector, and a later one is written only after the first is durable.
            let head = value.get(value::HEADER_BYTES..).and_then(|body| Head::read(term, body));
            if head.is_some() || find_later(term, first, value).is_some() {
                return Err(Corrupt::MissingGroup { number: first });
            }
            return Ok(Vec::new());
        }
        body => body?,
    };
    let mut groups = Vec::new();
    let mut expected = first;
    while !rest.is_empty() {
        let Some(head) = Head::read(term, rest) else {
            // Damage, unless nothing whole stands behind it.
            let Some(found) = find_later(term, expected, rest) else {
                break;
            };
            rest = found;
            continue;
        };
        let Some(after) = head.after() else { break };
        if let Some(content) = head.content().filter(|_| head.number >= expected) {
            expected = head.number + 1;
            groups.push((head.number, content));
        }
        rest = after;
    }
    Ok(groups)
}

/// The rest of `bytes` from the first intact group with a number above `number`.
fn find_later(term: u64, number: u64, bytes: &[u8]) -> Option<&[u8]> {
    // A file may end in preallocated zeros.
    let last = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
    (1..=last).filter_map(|at| bytes.get(at..)).find(|rest| {
        let head = Head::read(term, rest).filter(|head| head.number > number);
        head.is_some_and(|head| head.content().is_some())
    })
}

/// What stands before the content of a group.
struct Head<'v> {
    number: u64,
    length: usize,
    checksum: u32,
    stated: u32,
    /// The content, and what follows on the group.
    rest: &'v [u8],
}

impl<'v> Head<'v> {
    fn read(term: u64, bytes: &'v [u8]) -> Option<Self> {
        let (length, rest) = bytes.split_first_chunk::<4>()?;
        let (number, rest) = rest.split_first_chunk::<8>()?;
        let (head, rest) = rest.split_first_chunk::<4>()?;
        let (stated, rest) = rest.split_first_chunk::<4>()?;
        let (length, number) = (u32::from_le_bytes(*length), u64::from_le_bytes(*number));
        let checksum = head_checksum(term, length, number);
        (checksum == u32::from_le_bytes(*head)).then_some(Head {
            number,
            length: usize::try_from(length).ok()?,
            checksum,
            stated: u32::from_le_bytes(*stated),
            rest,
        })
    }

    /// The content, if it is whole.
    fn content(&self) -> Option<&'v [u8]> {
        let content = self.rest.get(..self.length)?;
        (checksum::crc32c(&[&self.checksum.to_le_bytes(), content]) == self.stated).then_some(content)
    }

    /// What follows on the group; nothing if its end is missing.
    fn after(&self) -> Option<&'v [u8]> {
        self.rest.get(self.length..)
    }
}

/// The group that an owner went on after, if this is the first group of its term.
pub fn opened_after(content: &[u8], encoding: Encoding) -> Option<u64> {
    let mut opened = None;
    let first = records::read(content, encoding, &mut |record| {
        if let records::Record::Opened(group) = record {
            opened = Some(group);
        }
        // Only a term's first record can be this: the rest need not be read.
        Err(Corrupt::Torn)
    });
    first.err().and(opened)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::records::RecordWriter;
    use crate::table::TableId;

    fn journal() -> Vec<u8> {
        let mut value = Vec::new();
        for (number, content) in (7..).zip([&b"first"[..], b"", b"third"]) {
            append(2, number, content, &mut value).unwrap();
        }
        value
    }

    fn whole(term: u64, first: u64, value: &[u8]) -> Vec<Numbered<'_>> {
        groups(term, first, value).unwrap()
    }

    #[test]
    fn groups_read_back_under_their_own_term_only() {
        let value = journal();
        assert_eq!(whole(2, 7, &value), [(7, &b"first"[..]), (8, b""), (9, b"third")]);
        assert_eq!(whole(3, 7, &value), []);
    }

    #[test]
    fn a_group_is_sealed_where_it_was_gathered() {
        let dropped = |room| {
            let mut records = RecordWriter::behind(room, 0, Default::default());
            records.dropped(TableId(7));
            records
        };
        let mut copied = Vec::new();
        append(2, 7, &dropped(0).into_bytes(), &mut copied).unwrap();
        assert_eq!(seal(2, 7, dropped(ROOM_BYTES).into_bytes()), Ok(copied));
        assert_eq!(seal(2, 7, vec![0; ROOM_BYTES - 1]), Err(Corrupt::Undecodable));
    }

    #[test]
    fn a_torn_value_has_a_beginning_of_its_groups() {
        let value = journal();
        let all = whole(2, 7, &value);
        for length in 0..value.len() {
            let found = whole(2, 7, &value[..length]);
            assert!(found.len() < 3 && all.starts_with(&found), "{length} bytes");
        }
    }

    #[test]
    fn any_sector_of_the_first_write_may_be_zeros() {
        let mut value = Vec::new();
        append(2, 7, &[1; 1_200], &mut value).unwrap();
        for lost in 1..8 {
            let mut torn = value.clone();
            for (_, sector) in torn.chunks_mut(512).enumerate().filter(|(at, _)| (lost >> at) & 1 == 1) {
                sector.fill(0);
            }
            assert_eq!(whole(2, 7, &torn), [], "sectors {lost:b}");
        }
    }

    #[test]
    fn an_intact_group_behind_a_zeroed_header_proves_damage() {
        let zeroed = |mut value: Vec<u8>, length: usize| {
            value[..length].fill(0);
            groups(2, 7, &value).err()
        };
        let missing = Some(Corrupt::MissingGroup { number: 7 });
        for length in value::HEADER_BYTES..=journal().len() - HEAD_BYTES - b"third".len() {
            assert_eq!(zeroed(journal(), length), missing, "{length} bytes");
        }
        let only = journal()[..ROOM_BYTES + b"first".len()].to_vec();
        assert_eq!(zeroed(only, value::HEADER_BYTES), missing);
        assert_eq!(zeroed(journal(), 4), Some(Corrupt::Foreign));
    }

    /// An item may be a copy of another database's journal.
    #[test]
    fn what_a_torn_group_contains_is_no_group() {
        for first in [6, 7, 8] {
            let mut copy = Vec::new();
            for number in first..first + 3 {
                append(2, number, b"of another database", &mut copy).unwrap();
            }
            let mut value = Vec::new();
            append(2, 7, &[&copy[..], &[0; 99]].concat(), &mut value).unwrap();
            value.pop();
            assert_eq!(whole(2, 7, &value), []);
        }
    }

    #[test]
    fn a_flipped_byte_costs_one_group() {
        let value = journal();
        for place in value::HEADER_BYTES..value.len() {
            let mut flipped = value.clone();
            flipped[place] ^= 0x10;
            assert_eq!(whole(2, 7, &flipped).len(), 2, "byte {place}");
        }
    }
}
