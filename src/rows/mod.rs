//! Rows, the trees that hold them, and snapshots of a table's committed rows.
//!
//! [`Rows`] is a B-tree in memory. In a stored database it is an overlay on a [`Base`]: the rows of the last checkpoint, in sorted runs.
//! Replicas own the mutable trees. Everything above them (persistence, backups, PITR, live queries, exports, global tables) reads rows
//! through [`TableSnapshot`], and does not depend on how a table is partitioned or where its rows are held.

mod base;
mod build;
mod cache;
mod derivation;
mod footprint;
mod fork;
mod overlay;
mod rebase;
mod row;
mod snapshot;
#[cfg(test)]
#[cfg(not(target_arch = "wasm32"))]
mod tests;

pub use base::{Base, MergeDebt};
pub use build::{Build, BuildProgress};
pub use derivation::{Derivation, Derived, expiry_key, local_row};
pub use footprint::{flushed_bytes, flushed_overlay_bytes, flushed_row_bytes};
pub use fork::ForkedBases;
pub use overlay::{ChangedRow, Hashes, Interrupted, READ_AHEAD_BYTES, READ_AHEAD_BYTES_MAX, Rows};
pub use rebase::Rebase;
pub use row::Row;
pub use snapshot::{Changes, TableSnapshot};
