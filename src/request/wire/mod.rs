//! JSON 1.0, both ways: reads a body into a flat request tree, and writes a flat response tree or an error as a body.
//!
//! Only this module handles JSON text. Reading follows the operation's shapes and stops at the first value that does not fit,
//! with the message of AWS's framework. Null means absent. Members that the API does not have are ignored. If a member comes
//! twice, the last one counts.

mod base64;
mod read;
pub mod scan;
mod write;

pub(crate) use base64::{decode as decode_base64, encode as encode_base64};
pub use read::read_body;
pub use write::{body_bytes_max, write_body, write_error, write_item, write_text};

/// The longest body that is read: 16 MB, as the service takes them.
pub const BODY_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Where the next byte stands that JSON text cannot hold as it is: a quote, a backslash, a control character. Text between
/// them is most of a body, so eight bytes are looked at at once.
fn first_special(bytes: &[u8]) -> Option<usize> {
    let (words, _) = bytes.as_chunks::<8>();
    let plain = 8 * words
        .iter()
        .take_while(|word| is_plain(u64::from_le_bytes(**word)))
        .count();
    let rest = bytes.get(plain..)?;
    let special = rest.iter().position(|byte| matches!(byte, b'"' | b'\\' | 0..0x20))?;
    Some(plain + special)
}

/// A one in each byte.
const ONES: u64 = 0x0101_0101_0101_0101;

/// Whether JSON text can hold these eight bytes as they are.
#[inline(always)]
fn is_plain(word: u64) -> bool {
    const HIGHS: u64 = 0x8080_8080_8080_8080;
    // Each line has a high bit where a byte is zero after the exclusive or, or below a blank.
    let quote = word ^ (ONES * u64::from(b'"'));
    let backslash = word ^ (ONES * u64::from(b'\\'));
    let found = (quote.wrapping_sub(ONES) & !quote)
        | (backslash.wrapping_sub(ONES) & !backslash)
        | (word.wrapping_sub(ONES * u64::from(b' ')) & !word);
    found & HIGHS == 0
}

#[cfg(test)]
mod tests;
