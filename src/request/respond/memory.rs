//! Bounds the buffers of large responses by the host's memory.

use crate::error::Error;
use std::fmt::Debug;

/// The host keeps memory for a buffer of this size, which has room for an item.
pub const UNCHECKED_BYTES: usize = 512 * 1024;

/// The memory for responses.
pub trait ResponseMemory: Debug {
    /// Whether a temporary, contiguous buffer fits.
    fn has_range(&self, bytes: usize) -> bool;
    /// Whether so many temporary bytes fit, in blocks of at most one item.
    fn has_blocks(&self, bytes: usize) -> bool;
    /// The error for a request whose buffer does not fit.
    fn shortage(&self, bytes: usize) -> Error;
}

impl dyn ResponseMemory + '_ {
    /// An empty buffer of this capacity.
    ///
    /// # Errors
    /// ServiceUnavailable.
    #[inline]
    pub fn buffer(&self, bytes: usize) -> Result<Vec<u8>, Error> {
        if bytes <= UNCHECKED_BYTES {
            return Ok(Vec::with_capacity(bytes));
        }
        self.large_buffer(bytes)
    }

    #[cold]
    #[inline(never)]
    fn large_buffer(&self, bytes: usize) -> Result<Vec<u8>, Error> {
        self.check(bytes)?;
        let mut buffer = Vec::new();
        buffer.try_reserve_exact(bytes).map_err(|_| self.shortage(bytes))?;
        Ok(buffer)
    }

    /// Checks that a buffer would fit.
    ///
    /// # Errors
    /// ServiceUnavailable.
    #[inline(never)]
    pub fn check(&self, bytes: usize) -> Result<(), Error> {
        if bytes <= UNCHECKED_BYTES || self.has_range(bytes) {
            return Ok(());
        }
        Err(self.shortage(bytes))
    }
}
