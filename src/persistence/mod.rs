//! Persistence: turns a region's committed state into a write-ahead log and checkpoints, and recovers a region from them.
//!
//! The core does no I/O. This module decides what is stored, `store` encodes it, and the host writes the bytes.
//!
//! | Type | Responsibility |
//! |---|---|
//! | [`Journal`] | tracks the persisted state, and writes each commit batch as the difference from it |
//! | [`Checkpoint`] | rewrites dirty pages, then the catalogue and the root |
//! | [`BatchSequencer`], [`Replay`] | recovery: orders the stored batches, and applies them to the last checkpoint |
//! | [`Fallback`] | serves reads from the last persisted state while the storage fails |
//! | [`DedupCache`], [`Subscriptions`] | host state that must be stored atomically with the data |
//!
//! `store` calls a commit batch a *group*, and a writer epoch (the fencing token of the process that owns the storage) a *term*.

mod checkpoint;
mod dedup;
mod fallback;
mod history;
mod journal;
mod pages;
mod recovery;
mod sequencer;
mod stored_state;
mod subscriptions;

pub use checkpoint::Checkpoint;
pub use dedup::DedupCache;
pub use fallback::Fallback;
pub use journal::Journal;
pub use recovery::Replay;
pub use sequencer::BatchSequencer;
pub use subscriptions::{SubscriptionKey, Subscriptions};
