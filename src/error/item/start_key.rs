//! Faults of the key after which a page starts.

use std::fmt;

/// A fault of an ExclusiveStartKey.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StartKeyFault {
    /// A starting key of another shape or type.
    Invalid,
    /// A starting key of another partition than the one queried, or the prefix of a descending `begins_with`.
    Outside,
    /// A starting key that the sort key condition excludes, or its inclusive bound in the scan direction.
    OutOfRange,
    /// A starting key on a table without a sort key, or of another partition if there is a sort key condition.
    OfOneRow,
    /// The one key that an equality on the sort key selects.
    OfEquality,
    /// A starting key of another segment.
    OfOtherSegment {
        /// `TotalSegments`
        total: u32,
        /// `Segment`
        segment: u32,
    },
}

impl fmt::Display for StartKeyFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StartKeyFault::Invalid => f.write_str("The provided starting key is invalid"),
            StartKeyFault::Outside => {
                f.write_str("The provided starting key is outside query boundaries based on provided conditions")
            }
            StartKeyFault::OutOfRange => {
                f.write_str("The provided starting key does not match the range key predicate")
            }
            StartKeyFault::OfOneRow => f.write_str("The query can return at most one row and cannot be restarted"),
            StartKeyFault::OfEquality => f.write_str("The provided exclusive start key is invalid"),
            StartKeyFault::OfOtherSegment { total, segment } => write!(
                f,
                "The provided starting key is invalid: Invalid ExclusiveStartKey. Please use ExclusiveStartKey with correct Segment. TotalSegments: {total} Segment: {segment}"
            ),
        }
    }
}
