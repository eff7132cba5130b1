//! Where all hashes are halved, and their halves again: the places at which partitions are cut for the sake of throughput.
//!
//! The places are the same for every table, however it is partitioned. So a cut in one of them leaves the others where they were.

use crate::value::key::PartitionHash;

/// Neighbouring hashes: the first and the last.
pub type HashRange = (PartitionHash, PartitionHash);

/// All hashes, halved so many times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SplitPoints(u32);

impl SplitPoints {
    /// Halves all hashes until there are that many shares at least.
    pub fn into_shares(count: u64) -> Self {
        // More than a hash has bits are never needed.
        SplitPoints((u64::BITS - count.saturating_sub(1).leading_zeros()).min(u64::BITS - 1))
    }

    /// The hashes of the share that owns a hash.
    pub fn share(self, hash: PartitionHash) -> HashRange {
        let within = u64::MAX >> self.0;
        (PartitionHash(hash.0 & !within), PartitionHash(hash.0 | within))
    }

    /// Where a range of hashes is halved first; `None` if it lies in one share.
    pub fn cut(self, (first, last): HashRange) -> Option<PartitionHash> {
        if self.share(first) == self.share(last) {
            return None;
        }
        // They differ first in the bit that the coarsest cut between them sets.
        let above = u64::MAX
            .checked_shr((first.0 ^ last.0).leading_zeros() + 1)
            .unwrap_or(0);
        Some(PartitionHash(last.0 & !above))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: HashRange = (PartitionHash(0), PartitionHash(u64::MAX));

    /// Cuts a range until it lies in one share.
    fn cut_up(split_points: SplitPoints, range: HashRange) -> Vec<HashRange> {
        let Some(at) = split_points.cut(range) else {
            return vec![range];
        };
        assert!(range.0 < at && at <= range.1);
        let below = (range.0, PartitionHash(at.0 - 1));
        [cut_up(split_points, below), cut_up(split_points, (at, range.1))].concat()
    }

    #[test]
    fn there_are_enough_shares() {
        for (count, shares) in [(0, 1), (1, 1), (2, 2), (3, 4), (4, 4), (5, 8), (200, 256)] {
            let split_points = SplitPoints::into_shares(count);
            let cut = cut_up(split_points, ALL);
            assert_eq!(cut.len(), shares, "{count}");
            for range in cut {
                assert_eq!(split_points.share(range.0), range);
                assert_eq!(split_points.share(range.1), range);
            }
        }
        let finest = SplitPoints::into_shares(u64::MAX);
        assert_eq!(finest.share(PartitionHash(7)), (PartitionHash(6), PartitionHash(7)));
    }

    #[test]
    fn what_was_cut_elsewhere_is_halved_at_the_same_places() {
        let quarters = SplitPoints::into_shares(4);
        let bounds = |from, to| -> Vec<u64> {
            let cut = cut_up(quarters, (PartitionHash(from), PartitionHash(to)));
            cut.iter().map(|(first, _)| first.0).collect()
        };
        let third = u64::MAX / 3;
        assert_eq!(bounds(0, third - 1), [0, 1 << 62]);
        assert_eq!(bounds(third, u64::MAX), [third, 1 << 63, 3 << 62]);
        assert_eq!(bounds(5, 9), [5]);
    }
}
