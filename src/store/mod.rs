//! The storage format: the journal, the roots and catalogs of checkpoints, and snapshots.
//!
//! This module encodes and decodes bytes. The caller does the I/O.
//!
//! - The journal is a sequence of commit batches ([`group`]) of [`records`].
//! - A checkpoint replaces a prefix of the journal. It consists of segments (`runs`), a catalog of records that lists them, and a [`root`]
//!   whose write commits it. Formats 3 to 9 had [`page`]s instead of segments; they are only read.
//! - A [`snapshot`] is a stream of checksummed [`frame`]s, which `db.snapshot()` returns. Format 2 stored one in [`chunk`]s that a
//!   [`manifest`] lists; those are only read.

pub mod answer;
mod change;
pub mod chunk;
pub mod compressed;
pub mod frame;
pub mod group;
pub mod manifest;
pub mod page;
pub mod records;
mod replica_sync;
pub mod root;
mod scaling_fields;
pub mod snapshot;
mod stored;
mod stream_fields;
pub mod stream_log;
pub mod subscription;
pub mod token;
pub mod value;
pub mod witness;

use crate::features::MissingFeature;
use crate::fields::FieldError;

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
    /// A required field that this release does not know.
    Field {
        /// Its tag.
        tag: u64,
    },
    /// The data is intact, but needs a feature that this build lacks.
    Unsupported(MissingFeature),
    /// A block is damaged, or the storage has failed to read it.
    Unreadable,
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
            Corrupt::Field { .. } => true,
            Corrupt::Torn
            | Corrupt::Unsupported(_)
            | Corrupt::Unreadable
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
            Corrupt::Field { tag } => write!(
                f,
                "the stored data requires a feature that this build lacks (field {tag})"
            ),
            Corrupt::Unsupported(missing) => {
                write!(f, "the stored data needs the full package, and is unchanged. {missing}")
            }
            Corrupt::Unreadable => f.write_str("a block of the stored data is damaged or missing"),
            Corrupt::MissingChunk { index } => write!(f, "chunk {index} of the stored data is missing"),
            Corrupt::MissingGroup { number } => write!(f, "commit batch {number} of the journal is missing"),
        }
    }
}

impl std::error::Error for Corrupt {}

impl From<MissingFeature> for Corrupt {
    fn from(missing: MissingFeature) -> Corrupt {
        Corrupt::Unsupported(missing)
    }
}

impl From<FieldError> for Corrupt {
    fn from(error: FieldError) -> Corrupt {
        match error {
            FieldError::Malformed => Corrupt::Undecodable,
            FieldError::Unknown(tag) => Corrupt::Field { tag },
        }
    }
}
