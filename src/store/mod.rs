//! What outlives the process, as bytes: the journal of a database and the pages of its checkpoints, and snapshots.
//!
//! This module owns formats and never does I/O: it turns changes and rows into bytes, and back. Whoever drives it (the wasm bindings, a
//! test) does the reading and writing.
//!
//! - Format versions 3 and 4 store a journal ([`group`]) of [`records`]. A checkpoint shortens it: pages ([`page`]), and one small value that
//!   makes them current ([`root`]).
//! - Format version 2 is a [`snapshot`]: a stream of checked frames ([`frame`]). `db.snapshot()` returns one. A storage may still have one
//!   from an earlier release, in chunks ([`chunk`]) that a [`manifest`] makes current. It is read, and no more written.

pub mod answer;
mod change;
pub mod chunk;
pub mod frame;
pub mod group;
pub mod manifest;
pub mod page;
pub mod records;
mod replica_sync;
pub mod root;
pub mod snapshot;
mod stored;
pub mod subscription;
pub mod token;
pub mod value;
pub mod witness;

/// Why stored bytes were refused. Never raised for a caller's mistake: it means torn, foreign or newer data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Corrupt {
    /// Shorter than its own header says.
    Torn,
    /// A checksum does not match.
    Checksum,
    /// Not data of this engine.
    Foreign,
    /// Written in a format this build does not read.
    Version {
        /// The version found.
        found: u16,
    },
    /// Bytes that check out but do not decode; a bug or a collision, and not trusted either way.
    Undecodable,
    /// A chunk that the manifest names is absent.
    MissingChunk {
        /// Its place in the snapshot.
        index: u32,
    },
    /// A group of the journal is absent, though later ones are there.
    MissingGroup {
        /// Its number.
        number: u64,
    },
}

impl Corrupt {
    /// Whether a later release has written the data. Then it is whole, and an older snapshot must not take its place.
    pub fn is_newer(&self) -> bool {
        match self {
            Corrupt::Version { found } => *found > value::FORMAT_VERSION,
            Corrupt::Torn
            | Corrupt::Checksum
            | Corrupt::Foreign
            | Corrupt::Undecodable
            | Corrupt::MissingChunk { .. }
            | Corrupt::MissingGroup { .. } => false,
        }
    }
}

impl std::fmt::Display for Corrupt {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Corrupt::Torn => f.write_str("the stored data is truncated"),
            Corrupt::Checksum => f.write_str("a checksum of the stored data does not match"),
            Corrupt::Foreign => f.write_str("the stored data was not written by Snowglobe"),
            Corrupt::Version { found } => write!(
                f,
                "the stored data has format version {found}; this build reads versions {} to {}",
                frame::FORMAT_VERSION,
                value::FORMAT_VERSION
            ),
            Corrupt::Undecodable => f.write_str("the stored data cannot be decoded"),
            Corrupt::MissingChunk { index } => write!(f, "chunk {index} of the stored data is missing"),
            Corrupt::MissingGroup { number } => write!(f, "commit batch {number} of the journal is missing"),
        }
    }
}

impl std::error::Error for Corrupt {}
