//! The LZ4 block format, for the blocks of segments and the records of commit batches.

use crate::fields::{FieldError, require};
use lz4_flex::block::{CompressTable, compress_into_with_table, decompress_into, get_maximum_output_size};

/// Longer input stays uncompressed, so damaged data cannot make a reader allocate more. It is part of the storage format.
pub const PLAIN_BYTES_MAX: usize = 2 << 20;
/// Compression has to save this share of the input to be worth the time of every read.
const SAVED_SHARE: usize = 8;
/// The format cannot expand further.
const RATIO_MAX: usize = 255;

/// The buffers that successive inputs share. They are allocated on first use.
#[derive(Debug, Default)]
pub struct Compressor {
    table: Option<CompressTable>,
    output: Vec<u8>,
}

impl Compressor {
    /// The compressed form of `plain`; `None` if it should be stored as it is.
    #[inline(never)]
    pub fn compress(&mut self, plain: &[u8]) -> Option<&[u8]> {
        if plain.len() > PLAIN_BYTES_MAX {
            return None;
        }
        let room = get_maximum_output_size(plain.len());
        if self.output.len() < room {
            self.output.resize(room, 0);
        }
        let length = compress_into_with_table(plain, &mut self.output, self.table.get_or_insert_default()).ok()?;
        (self.output.get(..length)).filter(|_| length < plain.len() - plain.len() / SAVED_SHARE)
    }
}

/// Restores an input that had `plain_bytes`, in place of the content of `plain`.
///
/// # Errors
/// [`FieldError::Malformed`]. An implausible length is rejected before anything is allocated.
#[inline(never)]
pub fn decompress(compressed: &[u8], plain_bytes: usize, plain: &mut Vec<u8>) -> Result<(), FieldError> {
    require(compressed.len() < plain_bytes && plain_bytes <= PLAIN_BYTES_MAX)?;
    require(plain_bytes <= compressed.len() * RATIO_MAX)?;
    plain.reserve_exact(plain_bytes.saturating_sub(plain.len()));
    plain.resize(plain_bytes, 0);
    require(decompress_into(compressed, plain).is_ok_and(|length| length == plain_bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn input_reads_back_only_with_its_own_length() {
        let (mut compressor, mut found) = (Compressor::default(), Vec::new());
        for length in [100, PLAIN_BYTES_MAX, 4096] {
            let plain = vec![7; length];
            let compressed = compressor.compress(&plain).unwrap();
            assert!(decompress(compressed, length, &mut found).is_ok() && found == plain);
            for wrong in [0, length - 1, length + 1, usize::MAX] {
                assert_eq!(decompress(compressed, wrong, &mut found), Err(FieldError::Malformed));
                assert!(found.capacity() <= PLAIN_BYTES_MAX);
            }
        }
    }

    #[test]
    fn random_empty_and_oversized_input_stays_uncompressed() {
        let mut random = oorandom::Rand32::new(1);
        let noise: Vec<u8> = (0..4096).map(|_| random.rand_u32() as u8).collect();
        for plain in [noise, Vec::new(), vec![0; PLAIN_BYTES_MAX + 1]] {
            assert_eq!(Compressor::default().compress(&plain), None);
        }
    }
}
