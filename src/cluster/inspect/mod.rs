//! Inspection of a cluster, for the console and for tests.

pub mod describe;
pub mod events;
mod stale_reads;
pub mod watch;
