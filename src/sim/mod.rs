//! The simulator: a seed decides the network, the table, the requests, and what goes wrong.
//!
//! It uses [`crate::cluster`] as the region does, and nothing depends on it. It looks at the replicas after every message, and compares
//! all answers in the end with what the logs say. When everything is mended and has come to rest, replicas are compared with each other,
//! indexes with the rows, and streams with the logs. A finding names its seed and its plan, which repeat the run.
//!
//! The module `database` is a second simulator, which drives whole regions with their storage, and `spread` a third, for the shards of a
//! spread database.

mod blows;
mod checks;
#[cfg(not(target_arch = "wasm32"))]
pub mod database;
mod history;
mod plan;
mod report;
mod shrink;
#[cfg(not(target_arch = "wasm32"))]
pub mod spread;
mod table;
mod witness;
mod workload;

pub use plan::{BadPlan, Blow, NETWORKS, Plan, Step, Whom};
pub use report::{Fault, Finding, Reached, Report, SimOptions};
pub use shrink::shrink;
pub use workload::run;
