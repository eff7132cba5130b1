//! The hash that orders rows: an MD5 of the letters `Outliers` and the bytes of a key's attributes, as AWS was seen to order
//! rows. The first eight of its sixteen bytes are kept. They order keys like all sixteen, except for one pair in 2^64.

use super::part::NUMBER_BYTES_MAX;
use super::{KeyPart, PartitionHash};
use md5::{Digest, Md5};
use std::cell::RefCell;

/// A hash that is fed part by part.
pub(super) struct KeyHash(Md5);

impl KeyHash {
    /// The hash of no parts yet.
    pub fn new() -> Self {
        KeyHash(Md5::new_with_prefix(b"Outliers"))
    }

    /// Adds a part whose ordered bytes are at hand: text and binary count as they are, a number by its ordered bytes without a
    /// last one that only ends it.
    #[inline]
    pub fn add(&mut self, part: &KeyPart<'_>, ordered: &[u8]) {
        match part {
            KeyPart::S(bytes) | KeyPart::B(bytes) => self.0.update(bytes),
            KeyPart::N(_) => {
                let only_ends = ordered.last() == Some(&0) || ordered.len() == NUMBER_BYTES_MAX;
                let counted = ordered.len() - usize::from(only_ends);
                self.0.update(ordered.get(..counted).unwrap_or_default());
            }
        }
    }

    /// The first eight bytes of the hash.
    pub fn finish(self) -> PartitionHash {
        let hash = self.0.finalize();
        PartitionHash(hash.first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes)))
    }
}

/// Applications ask for the same partition keys again and again, and an MD5 takes a tenth of a whole request. So the hashes of short keys
/// are remembered, each in the one place that its last bytes choose. That is all one can see of it: the hash follows from the key.
#[derive(Clone, Copy)]
struct Known {
    key: [u8; KNOWN_BYTES_MAX],
    length: u8,
    hash: PartitionHash,
}

/// Longest key that is remembered, as ordered bytes.
const KNOWN_BYTES_MAX: usize = 31;
/// Keys that are remembered. A power of two.
const KNOWN_KEYS: usize = 512;

thread_local! {
    static KNOWN: RefCell<Vec<Known>> = const { RefCell::new(Vec::new()) };
}

/// The hash of a partition key with these ordered bytes, made by `make` where it is not remembered.
pub(super) fn remembered(ordered: &[u8], make: impl FnOnce() -> PartitionHash) -> PartitionHash {
    if ordered.len() > KNOWN_BYTES_MAX {
        return make();
    }
    // The end of a key differs most.
    let whole = || ordered.iter().fold(0, |last, byte| last << 8 | u64::from(*byte));
    let last = ordered
        .last_chunk()
        .map_or_else(whole, |last| u64::from_le_bytes(*last));
    let place = (last ^ last >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - KNOWN_KEYS.ilog2());
    KNOWN.with(|known| {
        // A trap in another database may have left the cache borrowed for good.
        let Ok(mut known) = known.try_borrow_mut() else {
            return make();
        };
        if known.is_empty() {
            let none = Known {
                key: [0; KNOWN_BYTES_MAX],
                length: 0,
                hash: PartitionHash(0),
            };
            known.resize(KNOWN_KEYS, none);
        }
        let Some(known) = known.get_mut(place as usize) else {
            return make();
        };
        if crate::bytes::equal(known.key.get(..known.length.into()).unwrap_or_default(), ordered) {
            return known.hash;
        }
        let hash = make();
        if let Some(key) = known.key.get_mut(..ordered.len()) {
            key.copy_from_slice(ordered);
            known.length = ordered.len() as u8;
            known.hash = hash;
        }
        hash
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remembered_hash_is_that_of_its_own_key() {
        // More keys than places, so that many take the place of others, some of them too long to be remembered.
        for _ in 0..2 {
            for number in 0..3 * KNOWN_KEYS {
                let key = format!("{number}{}\0\0", "x".repeat(number % 40));
                let made = PartitionHash(number as u64);
                assert_eq!(remembered(key.as_bytes(), || made), made, "{key}");
            }
        }
    }
}
