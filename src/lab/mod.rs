//! Tools for testing an application against the database. A region that does not use them pays one branch for each.
//!
//! | To add | Start in |
//! |---|---|
//! | a fault kind for `db.faults` | `inject/effect.rs`; `src/js/faults.rs` parses its options |
//! | an exception that a fault can return | `inject/exception.rs` |
//! | an event kind for `shake` | [`explore::Event`] |
//!
//! Faults of replicas and of the network are part of the simulated cluster: see `src/cluster/faults`.

pub mod explore;
pub mod inject;
