//! Rows, and snapshots of a table's committed rows.
//!
//! Replicas own the mutable trees. Everything above them (persistence, backups, PITR, live queries, exports, global tables) reads rows
//! through [`TableSnapshot`], and does not depend on how a table is partitioned or where its rows are held.

mod row;
mod snapshot;
#[cfg(all(test, not(target_arch = "wasm32")))]
mod tests;

pub use row::Row;
pub use snapshot::{ChangedRow, Changes, TableSnapshot};
