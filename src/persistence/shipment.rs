//! Prepares stored values for the archive.

use crate::checksum::crc32c;
use crate::runs::{Location, SegmentName};
use crate::store::root::{CataloguePlace, Root};
use crate::store::value::{self, Encoding, Kind};
use crate::store::{Corrupt, group};
use std::ops::RangeInclusive;

/// A journal value of term 0 with the longest prefix of `wanted` that a stored value has, and the number of its groups.
/// A value that is damaged, or of an earlier format, has none.
pub fn reseal(term: u64, first: u64, stored: &[u8], wanted: RangeInclusive<u64>) -> (Vec<u8>, u32) {
    let groups = match Encoding::of(stored) {
        Encoding::Tagged => group::groups(term, first, stored).unwrap_or_default(),
        Encoding::Positional => Vec::new(),
    };
    let (start, mut resealed, mut count) = (*wanted.start(), Vec::with_capacity(stored.len()), 0);
    for ((number, content), expected) in groups.into_iter().filter(|(number, _)| *number >= start).zip(wanted) {
        if number != expected || group::append(0, number, content, &mut resealed).is_err() {
            break;
        }
        count += 1;
    }
    (resealed, count)
}

/// The catalog of a database before its first group.
pub fn empty_catalog() -> Vec<u8> {
    value::header(Kind::Page, value::FORMAT_VERSION).to_vec()
}

/// The root of that catalog. No stored root has its generation, which is 0.
///
/// # Errors
/// As [`Root::encode`].
pub fn empty_root() -> Result<Vec<u8>, Corrupt> {
    let location = Location {
        name: SegmentName {
            checkpoint: 0,
            epoch: 0,
            number: 0,
        },
        bytes: value::HEADER_BYTES as u32,
        part_bytes: 0,
        is_encrypted: false,
    };
    let root = Root {
        generation: 0,
        group: 0,
        catalogue: CataloguePlace::Segment(location, crc32c(&[&empty_catalog()])),
    };
    root.encode()
}
