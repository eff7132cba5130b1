//! Bloom filters. The hash and the probe sequence are part of the storage format.

use xxhash_rust::xxh3::xxh3_64;

/// For 1 % false positives.
pub const BITS_PER_KEY: usize = 10;
/// For 0.15 %. On local storage, a larger head costs little.
pub const LOCAL_BITS_PER_KEY: usize = 14;
const PROBES: u32 = 7;

pub fn hash(key: &[u8]) -> u64 {
    xxh3_64(key)
}

/// The byte and the mask of each bit that a hash sets in a filter of that length.
fn probes(hash: u64, length: usize) -> impl Iterator<Item = (usize, u8)> {
    let (first, step) = (hash as u32, (hash >> 32) as u32);
    (0..PROBES).map(move |probe| {
        let bit = (u64::from(first.wrapping_add(step.wrapping_mul(probe))) * (length as u64 * 8)) >> 32;
        ((bit / 8) as usize, 1 << (bit % 8))
    })
}

pub fn build(hashes: &[u64], bits_per_key: usize) -> Vec<u8> {
    let mut filter = vec![0; (hashes.len() * bits_per_key).div_ceil(8).max(8)];
    let length = filter.len();
    for (at, mask) in hashes.iter().flat_map(|hash| probes(*hash, length)) {
        if let Some(byte) = filter.get_mut(at) {
            *byte |= mask;
        }
    }
    filter
}

/// An empty filter admits every key.
pub fn admits(filter: &[u8], hash: u64) -> bool {
    filter.is_empty() || probes(hash, filter.len()).all(|(at, mask)| filter.get(at).is_none_or(|byte| byte & mask != 0))
}
