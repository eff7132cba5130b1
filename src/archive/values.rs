//! The framing of archived values. Records are visited undecoded, because each reader needs few kinds.

use crate::fields::Decoder;
use crate::store::root::{CataloguePlace, Root};
use crate::store::value::{Encoding, HEADER_BYTES};
use crate::store::{Corrupt, compressed, group};
use std::ops::Range;

/// Archived groups are sealed with this term, so their bytes do not depend on the owner that uploads them.
const TERM: u64 = 0;

/// The number of each group in a log, and the range of its content. Unlike a journal value, a log has no torn or missing group.
pub fn groups(log: &[u8]) -> Result<Vec<(u64, Range<usize>)>, Corrupt> {
    let (mut groups, mut end) = (Vec::<(u64, Range<usize>)>::new(), HEADER_BYTES);
    for (number, content) in group::groups(TERM, 0, log)? {
        if let Some((last, _)) = groups.last().filter(|(last, _)| last + 1 != number) {
            return Err(Corrupt::MissingGroup { number: last + 1 });
        }
        let start = end + group::ROOM_BYTES - HEADER_BYTES;
        end = start + content.len();
        groups.push((number, start..end));
    }
    match Encoding::of(log) {
        _ if end != log.len() => Err(Corrupt::Checksum),
        Encoding::Tagged => Ok(groups),
        Encoding::Positional => Err(Corrupt::Undecodable),
    }
}

/// The records of a base's catalog.
pub fn catalog<'v>(root: &Root, value: &'v [u8]) -> Result<&'v [u8], Corrupt> {
    match root.catalogue {
        CataloguePlace::Segment(..) => root.catalogue.open(value),
        CataloguePlace::Page(_) => Err(Corrupt::Undecodable),
    }
}

/// An undecoded record.
#[derive(Clone, Copy)]
pub struct RawRecord<'a> {
    pub tag: u64,
    /// `None` for an optional record.
    pub kind: Option<u8>,
    pub content: Decoder<'a>,
    /// The content with its tag and length.
    pub bytes: &'a [u8],
}

impl<'a> RawRecord<'a> {
    /// Takes the first record of `input`.
    pub fn take(input: &mut Decoder<'a>) -> Result<Option<Self>, Corrupt> {
        let all = input.0;
        Ok(input.field()?.map(|(tag, content)| RawRecord {
            tag,
            kind: u8::try_from(tag / 2).ok().filter(|_| tag % 2 == 1),
            content,
            bytes: all.get(..all.len() - input.0.len()).unwrap_or_default(),
        }))
    }

    /// The key and the value in a record of a shard's state.
    pub fn state(mut self) -> Result<(&'a [u8], &'a [u8]), Corrupt> {
        Ok((self.content.bytes()?, self.content.0))
    }
}

/// Visits records, including those inside compressed ones.
pub fn visit(records: &[u8], take: &mut dyn FnMut(RawRecord<'_>) -> Result<(), Corrupt>) -> Result<(), Corrupt> {
    compressed::expand(records, &mut |plain| {
        let mut input = Decoder(plain);
        while let Some(record) = RawRecord::take(&mut input)? {
            take(record)?;
        }
        Ok(())
    })
}
