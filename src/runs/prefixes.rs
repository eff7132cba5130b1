//! Speeds up the binary search of segments and blocks, whose keys are scattered in memory.

use crate::bytes;

/// The first bytes of ascending keys. Most start with a hash, so these decide most comparisons.
#[derive(Clone, Debug, Default)]
pub struct Prefixes(Vec<u32>);

fn prefix(key: &[u8]) -> u32 {
    let padded = || std::array::from_fn(|at| key.get(at).copied().unwrap_or(0));
    u32::from_be_bytes(key.first_chunk().copied().unwrap_or_else(padded))
}

impl Prefixes {
    pub fn push(&mut self, key: &[u8]) {
        self.0.push(prefix(key));
    }

    pub fn memory_bytes(&self) -> usize {
        self.0.capacity() * size_of::<u32>()
    }

    /// The number of keys below `key`. `whole` returns the key at a position.
    #[inline]
    pub fn position<'k>(&self, key: &[u8], whole: impl Fn(usize) -> Option<&'k [u8]>) -> usize {
        let (sought, mut low, mut high) = (prefix(key), 0, self.0.len());
        while low < high {
            let middle = low.midpoint(high);
            let order = self.0.get(middle).cmp(&Some(&sought));
            if order
                .then_with(|| bytes::compare(whole(middle).unwrap_or_default(), key))
                .is_lt()
            {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }
}
