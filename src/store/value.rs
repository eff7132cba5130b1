//! The header that every stored value begins with since format version 3.
//!
//! ```text
//! value := "SNOWGLOB" version:u16le kind:u8 cipher:u8 body       (cipher 0: the body is not encrypted)
//! ```

use super::Corrupt;

const MAGIC: &[u8; 8] = b"SNOWGLOB";

/// The oldest format that this build reads.
pub const FORMAT_VERSION_MIN: u16 = 3;
/// An encrypted value. The host decrypts it: it holds one of another version.
const FORMAT_VERSION_ENCRYPTED: u16 = 5;
/// The format that this build writes. Its fields are tagged, so new features need no new version. The host uses 11 to 13, and 14
/// differs from 10 in one bit, so the next one is 15.
pub const FORMAT_VERSION: u16 = 10;

/// Bytes of the header.
pub const HEADER_BYTES: usize = MAGIC.len() + 4;

/// What a value is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The value that makes a checkpoint current ([`super::root`]).
    Root = 0,
    /// A catalogue; in formats 3 to 9 also rows or changes ([`super::page`]).
    Page = 1,
    /// Groups of the journal ([`super::group`]).
    Journal = 2,
}

/// The header of a value in that format.
pub fn header(kind: Kind, version: u16) -> [u8; HEADER_BYTES] {
    let mut header = [0; HEADER_BYTES];
    let [low, high] = version.to_le_bytes();
    let bytes = MAGIC.iter().copied().chain([low, high, kind as u8, 0]);
    for (place, byte) in header.iter_mut().zip(bytes) {
        *place = byte;
    }
    header
}

/// Fills in the header for which `value` has left room.
pub fn seal(kind: Kind, mut value: Vec<u8>) -> Vec<u8> {
    if let Some(room) = value.first_chunk_mut() {
        *room = header(kind, FORMAT_VERSION);
    }
    value
}

/// How the records of a value are encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// By their kind and position, in formats 3 to 9.
    Positional,
    /// As tagged fields.
    Tagged,
}

impl Encoding {
    /// The encoding of a value.
    pub fn of(value: &[u8]) -> Encoding {
        match version_of(value) {
            Some(FORMAT_VERSION) => Encoding::Tagged,
            Some(_) | None => Encoding::Positional,
        }
    }
}

/// The body of a value.
///
/// # Errors
/// [`Corrupt::Torn`], [`Corrupt::Foreign`], [`Corrupt::Version`], or [`Corrupt::Undecodable`] for a value of another kind.
pub fn body(kind: Kind, value: &[u8]) -> Result<&[u8], Corrupt> {
    let (header, body) = value.split_at_checked(HEADER_BYTES).ok_or(Corrupt::Torn)?;
    let (magic, rest) = header.split_at(MAGIC.len());
    if magic != MAGIC {
        return Err(Corrupt::Foreign);
    }
    let [low, high, found_kind, cipher] = *rest.first_chunk().ok_or(Corrupt::Torn)?;
    let found = u16::from_le_bytes([low, high]);
    if !(FORMAT_VERSION_MIN..=FORMAT_VERSION).contains(&found) || found == FORMAT_VERSION_ENCRYPTED {
        return Err(Corrupt::Version { found });
    }
    if (found_kind, cipher) != (kind as u8, 0) {
        return Err(Corrupt::Undecodable);
    }
    Ok(body)
}

/// The format version of a stored value, of whatever format; `None` if Snowglobe has not written it.
pub fn version_of(value: &[u8]) -> Option<u16> {
    let rest = value.strip_prefix(MAGIC)?;
    rest.first_chunk().map(|version| u16::from_le_bytes(*version))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_value_of_its_kind_and_version_opens() {
        let mut value = header(Kind::Page, 3).to_vec();
        value.extend_from_slice(b"rows");
        assert_eq!(body(Kind::Page, &value), Ok(&b"rows"[..]));
        assert_eq!(body(Kind::Root, &value), Err(Corrupt::Undecodable));
        assert_eq!(version_of(&value), Some(3));
        value[8] = 4;
        assert_eq!(body(Kind::Page, &value), Ok(&b"rows"[..]));
        for found in [FORMAT_VERSION_ENCRYPTED, FORMAT_VERSION + 1] {
            value[8] = found as u8;
            assert_eq!(body(Kind::Page, &value), Err(Corrupt::Version { found }));
            assert_eq!(version_of(&value), Some(found));
        }
        value[0] = 0;
        assert_eq!(body(Kind::Page, &value), Err(Corrupt::Foreign));
        assert_eq!(version_of(&value), None);
        assert_eq!(body(Kind::Page, &value[..11]), Err(Corrupt::Torn));
    }
}
