//! The place of a segment in the storage.

use crate::fields::{Decoder, Encoder, FieldError};

/// The storage key of a segment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SegmentName {
    /// The number of the checkpoint that wrote it. All leftovers of an interrupted checkpoint share it, so one listing finds them.
    pub checkpoint: u64,
    /// The epoch of its writer.
    pub epoch: u64,
    /// Counts the segments of that epoch.
    pub number: u64,
}

/// Where and how a segment is stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Location {
    /// Its key.
    pub name: SegmentName,
    /// Its stored length.
    pub bytes: u32,
    /// The length of the values into which it is divided; 0 for a single value.
    pub part_bytes: u32,
    /// Whether the host encrypted it.
    pub is_encrypted: bool,
}

impl Location {
    /// Appends it.
    pub fn write(&self, out: &mut Encoder) {
        let SegmentName {
            checkpoint,
            epoch,
            number,
        } = self.name;
        for value in [
            checkpoint,
            epoch,
            number,
            self.bytes.into(),
            self.part_bytes.into(),
            self.is_encrypted.into(),
        ] {
            out.uint(value);
        }
    }

    /// Reads what [`Location::write`] wrote.
    ///
    /// # Errors
    /// [`FieldError::Malformed`]
    pub fn read(input: &mut Decoder<'_>) -> Result<Location, FieldError> {
        Ok(Location {
            name: SegmentName {
                checkpoint: input.uint()?,
                epoch: input.uint()?,
                number: input.uint()?,
            },
            bytes: input.u32()?,
            part_bytes: input.u32()?,
            is_encrypted: input.uint()? != 0,
        })
    }
}
