//! The file interface that the store needs from its host, and an implementation in memory.

/// A random-access file.
///
/// After a crash, any part of the changes since the last successful `flush` may be missing, and the range of such a write may
/// hold any bytes. A write never damages bytes outside its range.
pub trait File {
    /// The host's error.
    type Error;

    /// The size in bytes.
    fn size(&self) -> Result<u64, Self::Error>;
    /// Fills all of `buffer`.
    fn read(&self, offset: u64, buffer: &mut [u8]) -> Result<(), Self::Error>;
    /// Writes all of `bytes`, and extends the file if necessary.
    fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<(), Self::Error>;
    /// Truncates the file, or extends it with zeros.
    fn resize(&mut self, size: u64) -> Result<(), Self::Error>;
    /// Makes all changes durable.
    fn flush(&mut self) -> Result<(), Self::Error>;
}

/// An access beyond the end of a file in memory.
#[derive(Debug, PartialEq, Eq)]
pub struct OutOfRange;

/// For tests and fuzzing.
impl File for Vec<u8> {
    type Error = OutOfRange;

    fn size(&self) -> Result<u64, OutOfRange> {
        Ok(self.len() as u64)
    }

    fn read(&self, offset: u64, buffer: &mut [u8]) -> Result<(), OutOfRange> {
        let rest = usize::try_from(offset).ok().and_then(|start| self.get(start..));
        buffer.copy_from_slice(rest.and_then(|rest| rest.get(..buffer.len())).ok_or(OutOfRange)?);
        Ok(())
    }

    fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<(), OutOfRange> {
        let end = offset + bytes.len() as u64;
        File::resize(self, end.max(self.len() as u64))?;
        self[offset as usize..end as usize].copy_from_slice(bytes);
        Ok(())
    }

    fn resize(&mut self, size: u64) -> Result<(), OutOfRange> {
        Vec::resize(self, usize::try_from(size).map_err(|_| OutOfRange)?, 0);
        Ok(())
    }

    fn flush(&mut self) -> Result<(), OutOfRange> {
        Ok(())
    }
}
