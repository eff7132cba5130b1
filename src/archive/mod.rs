//! Reads the journals and checkpoints in an archive. The package does the I/O, and chooses the cut.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `values` | the groups of a log, the catalog of a base, and their undecoded records |
//! | `tables` | the table definitions and the schema version |
//! | `base` | the stored rows of a base, as layers that are read one after another |
//! | `change` | the summary of each group and base, from which cuts are chosen |
//! | `reader` | the rows of one shard at a cut, in pieces |

mod base;
mod change;
mod reader;
mod tables;
mod values;

pub use change::{Change, describe_base, describe_log};
pub use reader::{Bounds, ShardReader};
pub use tables::Tables;
