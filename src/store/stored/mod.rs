//! The records of snapshots, as types of the store's own.
//!
//! `postcard` stores the fields of a structure and the variants of an enum by their order, without names. So the engine's own
//! types are never stored. Each has a stored type with the same contents, and the conversions between them name every member. If
//! an engine's type gains or loses a member, this does not compile, and the stored bytes stay what they were.
//!
//! A released type never changes. What it cannot hold is stored as a tagged field ("Adding a field" in
//! docs/internals/storage-format.md), and in a snapshot as a new record at the end of the enum in [`v8`].

pub mod v2;
pub mod v4;
pub mod v6;
pub mod v7;
pub mod v8;
pub mod v9;

#[cfg(test)]
mod tests;
