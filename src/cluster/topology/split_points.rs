//! The hashes at which partitions are split for throughput: the points of repeated bisection of the hash space.
//!
//! They are the same for every table however it is partitioned, so splitting at one point does not move the others.

use crate::value::key::PartitionHash;

/// An inclusive range of hashes.
pub type HashRange = (PartitionHash, PartitionHash);

/// The split points after this many bisections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SplitPoints(u32);

impl SplitPoints {
    /// Bisects until there are at least `count` ranges.
    pub fn for_ranges(count: u64) -> Self {
        // A hash has only 64 bits to bisect.
        SplitPoints((u64::BITS - count.saturating_sub(1).leading_zeros()).min(u64::BITS - 1))
    }

    /// The range that contains a hash.
    pub fn range_of(self, hash: PartitionHash) -> HashRange {
        let within = u64::MAX >> self.0;
        (PartitionHash(hash.0 & !within), PartitionHash(hash.0 | within))
    }

    /// The coarsest split point within a range, if any.
    pub fn cut(self, (first, last): HashRange) -> Option<PartitionHash> {
        if self.range_of(first) == self.range_of(last) {
            return None;
        }
        // The coarsest point between them sets the highest bit in which they differ.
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

    /// Splits a range until it contains no split point.
    fn split_fully(split_points: SplitPoints, range: HashRange) -> Vec<HashRange> {
        let Some(at) = split_points.cut(range) else {
            return vec![range];
        };
        assert!(range.0 < at && at <= range.1);
        let below = (range.0, PartitionHash(at.0 - 1));
        [
            split_fully(split_points, below),
            split_fully(split_points, (at, range.1)),
        ]
        .concat()
    }

    #[test]
    fn there_are_enough_ranges() {
        for (count, ranges) in [(0, 1), (1, 1), (2, 2), (3, 4), (4, 4), (5, 8), (200, 256)] {
            let split_points = SplitPoints::for_ranges(count);
            let cut = split_fully(split_points, ALL);
            assert_eq!(cut.len(), ranges, "{count}");
            for range in cut {
                assert_eq!(split_points.range_of(range.0), range);
                assert_eq!(split_points.range_of(range.1), range);
            }
        }
        let finest = SplitPoints::for_ranges(u64::MAX);
        assert_eq!(finest.range_of(PartitionHash(7)), (PartitionHash(6), PartitionHash(7)));
    }

    #[test]
    fn split_points_do_not_depend_on_earlier_splits() {
        let quarters = SplitPoints::for_ranges(4);
        let bounds = |from, to| -> Vec<u64> {
            let cut = split_fully(quarters, (PartitionHash(from), PartitionHash(to)));
            cut.iter().map(|(first, _)| first.0).collect()
        };
        let third = u64::MAX / 3;
        assert_eq!(bounds(0, third - 1), [0, 1 << 62]);
        assert_eq!(bounds(third, u64::MAX), [third, 1 << 63, 3 << 62]);
        assert_eq!(bounds(5, 9), [5]);
    }
}
