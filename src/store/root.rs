//! The root: the small value whose arrival makes a checkpoint current.
//!
//! ```text
//! root value := header crc32c:u32le field*                              the checksum covers everything after it
//! field 1    := generation:varint group:varint
//! field 3    := location crc32c:varint                                  of the catalogue
//! root value := header crc32c:u32le generation:u64le group:u64le place  in formats 3 to 9
//! ```

use super::Corrupt;
use super::page::PagePlace;
use super::records::word;
use super::value::{self, Encoding, Kind};
use crate::checksum::crc32c;
use crate::fields::{self, Decoder, Encoder};
use crate::runs::Location;
use crate::value::flat::Cursor;

const POSITION: u64 = 1;
const CATALOGUE: u64 = 3;

/// What makes a checkpoint current.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Root {
    /// Counts roots: the greatest is the newest. A term leaves room for 2^20 of them.
    pub generation: u64,
    /// The last group of the journal whose changes are in the checkpoint.
    pub group: u64,
    /// Where the catalogue is.
    pub catalogue: CataloguePlace,
}

/// Where a catalogue is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CataloguePlace {
    /// In a page of formats 3 to 9.
    Page(PagePlace),
    /// Like a segment, with this checksum.
    Segment(Location, u32),
}

impl CataloguePlace {
    /// The records of a value, if it is the one that was stored here.
    ///
    /// # Errors
    /// [`Corrupt::Checksum`] for any other value.
    pub fn open<'v>(&self, value: &'v [u8]) -> Result<&'v [u8], Corrupt> {
        match self {
            CataloguePlace::Page(place) => place.open(value),
            CataloguePlace::Segment(_, checksum) if crc32c(&[value]) == *checksum => value::body(Kind::Page, value),
            CataloguePlace::Segment(..) => Err(Corrupt::Checksum),
        }
    }
}

impl Root {
    /// The value as it is stored.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] for the root of an earlier format.
    pub fn encode(&self) -> Result<Vec<u8>, Corrupt> {
        let CataloguePlace::Segment(location, checksum) = self.catalogue else {
            return Err(Corrupt::Undecodable);
        };
        let mut out = Encoder::default();
        out.field(POSITION, |out| {
            out.uint(self.generation);
            out.uint(self.group);
        });
        out.field(CATALOGUE, |out| {
            location.write(out);
            out.uint(checksum.into());
        });
        let header = value::header(Kind::Root, value::FORMAT_VERSION);
        Ok([header.as_slice(), &crc32c(&[&out.0]).to_le_bytes(), &out.0].concat())
    }

    /// Reads a root of any format. The key of the value names its generation: so an old value under a new key is noticed.
    ///
    /// # Errors
    /// Any [`Corrupt`]: a root that is torn or foreign is as good as absent.
    pub fn decode(generation: u64, value: &[u8]) -> Result<Root, Corrupt> {
        let (stated, rest) = value::body(Kind::Root, value)?
            .split_first_chunk::<4>()
            .ok_or(Corrupt::Torn)?;
        if crc32c(&[rest]) != u32::from_le_bytes(*stated) {
            return Err(Corrupt::Checksum);
        }
        let root = match Encoding::of(value) {
            Encoding::Tagged => Root::read_fields(Decoder(rest))?,
            Encoding::Positional => Root::read_positional(&mut Cursor::new(rest)),
        };
        root.filter(|root| root.generation == generation)
            .ok_or(Corrupt::Undecodable)
    }

    fn read_fields(mut input: Decoder<'_>) -> Result<Option<Root>, Corrupt> {
        let (mut position, mut catalogue) = (None, None);
        while let Some((tag, mut content)) = input.field()? {
            match tag {
                POSITION => position = Some((content.uint()?, content.uint()?)),
                CATALOGUE => catalogue = Some(CataloguePlace::Segment(Location::read(&mut content)?, content.u32()?)),
                _ => fields::skip(tag)?,
            }
        }
        Ok(position.zip(catalogue).map(|((generation, group), catalogue)| Root {
            generation,
            group,
            catalogue,
        }))
    }

    fn read_positional(cursor: &mut Cursor<'_>) -> Option<Root> {
        let root = Root {
            generation: word(cursor)?,
            group: word(cursor)?,
            catalogue: CataloguePlace::Page(PagePlace::read(cursor)?),
        };
        cursor.is_empty().then_some(root)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_root_reads_back_and_a_torn_or_flipped_one_does_not() {
        let location = Location {
            bytes: 4_711,
            ..Location::default()
        };
        let root = Root {
            generation: 3 << 20 | 1,
            group: 70_000_000_000,
            catalogue: CataloguePlace::Segment(location, 0xdead_beef),
        };
        let value = root.encode().unwrap();
        assert_eq!(Root::decode(root.generation, &value), Ok(root));
        assert_eq!(Root::decode(root.generation + 1, &value), Err(Corrupt::Undecodable));
        for place in 0..value.len() {
            assert!(Root::decode(root.generation, &value[..place]).is_err());
            let mut flipped = value.clone();
            // Of the version, too: no format has a number as high as that.
            flipped[place] ^= 0x40;
            assert!(Root::decode(root.generation, &flipped).is_err(), "byte {place}");
        }
    }
}
