//! Immutable sorted runs in a key-value storage: the stored part of an LSM tree. Keys and values are opaque bytes here.
//!
//! | Type | Responsibility |
//! |---|---|
//! | [`Runs`] | the runs of one tree, in tiers, and their merges |
//! | [`Log`] | an append-only run that expires from its start |
//! | [`Eras`] | the dates of a log whose clock was set back |
//! | [`Run`], [`Segment`] | a run is a list of segments. A segment is the unit of writing: a head and blocks |
//! | [`Scan`] | reads several runs in key order |
//! | [`Pager`], [`Cache`] | the misses of the running reader; the blocks and rows in memory |
//! | [`Reader`], [`Round`] | a reader that waits for blocks; its reads |
//!
//! Nothing here does I/O. A read that needs a block which is not in memory registers it with the pager and returns [`Unread::Miss`]. The host
//! loads the block, and the caller retries.

mod block;
mod cache;
mod damage;
mod entry;
mod eras;
mod filter;
mod head;
mod joint;
mod location;
mod log;
mod merge;
mod packing;
mod pager;
mod prefixes;
mod reservation;
mod round;
mod run;
mod scan;
mod segment;
mod side_runs;
mod skip;
#[cfg(test)]
#[cfg(not(target_arch = "wasm32"))]
mod tests;
mod tiers;
mod versions;
mod writer;

pub use cache::{Cache, CachedRow, Sizes, Usage};
pub use entry::{Entry, Sums, Value};
pub use eras::{Ambiguity, ClockStep, Eras};
pub use head::verify_checksums;
pub use joint::BackupOrder;
pub use location::{Location, SegmentName};
pub use log::{Log, LogAppend};
pub use merge::{Merge, Slice};
pub use packing::Stretch;
pub use pager::{DirectReader, Pager, PagerStats};
pub use reservation::{Budget, Reservation};
pub use round::{Read, Reader, Round, Scope};
pub use run::Run;
pub use scan::{Gap, Scan};
pub use segment::{Loaded, Segment, SegmentPool};
pub use skip::Ranked;
pub use tiers::Runs;
pub use writer::RunWriter;

/// Why a read has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unread {
    /// It needs blocks that are not in memory. Retry after the host has loaded them.
    Miss,
    /// A block is damaged, or the storage has failed to read it.
    Failed,
}

/// The outcome of all reads. It does not stop at a miss, so that the host loads their blocks concurrently.
///
/// # Errors
/// [`Unread::Failed`] if any read has failed, and otherwise [`Unread::Miss`] if any has missed.
pub fn read_all(reads: impl IntoIterator<Item = Result<(), Unread>>) -> Result<(), Unread> {
    reads.into_iter().filter_map(Result::err).max().map_or(Ok(()), Err)
}
