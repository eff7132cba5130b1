//! Tagged fields, the extensible encoding of storage format 10.
//!
//! ```text
//! field := tag:varint length:varint bytes
//! ```
//!
//! A reader skips an unknown field with an even tag, and rejects one with an odd tag as the data of a newer release. Tags are never reused.

/// Why bytes cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldError {
    /// They do not follow the format.
    Malformed,
    /// They have a required field, with this tag, that this release does not know.
    Unknown(u64),
}

/// Appends values and fields to a buffer.
#[derive(Debug, Default)]
pub struct Encoder(pub Vec<u8>);

impl Encoder {
    /// An unsigned integer, as LEB128.
    pub fn uint(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.0.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.0.push(value as u8);
    }

    /// A signed integer, zigzag-encoded.
    pub fn int(&mut self, value: i64) {
        self.uint(((value << 1) ^ (value >> 63)).cast_unsigned());
    }

    /// Bytes, after their length.
    pub fn bytes(&mut self, bytes: &[u8]) {
        self.uint(bytes.len() as u64);
        self.0.extend_from_slice(bytes);
    }

    /// A field whose content `write` appends.
    pub fn field(&mut self, tag: u64, write: impl FnOnce(&mut Encoder)) {
        let mut content = Encoder::default();
        write(&mut content);
        self.uint(tag);
        self.bytes(&content.0);
    }
}

/// Reads what an [`Encoder`] wrote. Every method fails with [`FieldError::Malformed`] if the bytes end early.
#[derive(Clone, Copy, Debug)]
pub struct Decoder<'a>(pub &'a [u8]);

#[allow(clippy::missing_errors_doc, reason = "documented on the type")]
impl<'a> Decoder<'a> {
    /// An unsigned integer.
    pub fn uint(&mut self) -> Result<u64, FieldError> {
        let mut value = 0;
        for shift in (0..u64::BITS).step_by(7) {
            let (byte, rest) = self.0.split_first().ok_or(FieldError::Malformed)?;
            self.0 = rest;
            value |= u64::from(byte & 0x7f) << shift;
            if *byte < 0x80 {
                return Ok(value);
            }
        }
        Err(FieldError::Malformed)
    }

    /// An unsigned integer that must fit in 32 bits.
    pub fn u32(&mut self) -> Result<u32, FieldError> {
        u32::try_from(self.uint()?).map_err(|_| FieldError::Malformed)
    }

    /// The same as [`Decoder::u32`], without a call for one or two bytes.
    #[inline(always)]
    pub fn short(&mut self) -> Result<u32, FieldError> {
        let value;
        (value, self.0) = match self.0 {
            [low @ ..0x80, rest @ ..] => (u32::from(*low), rest),
            [low, high @ ..0x80, rest @ ..] => (u32::from(low & 0x7f) | u32::from(*high) << 7, rest),
            // A copy, so that the caller's decoder can stay in registers.
            bytes => {
                let mut copy = Decoder(bytes);
                (copy.u32()?, copy.0)
            }
        };
        Ok(value)
    }

    /// The same as [`Decoder::bytes`], without a call.
    #[inline(always)]
    pub fn short_bytes(&mut self) -> Result<&'a [u8], FieldError> {
        let length = self.short()? as usize;
        self.0.split_off(..length).ok_or(FieldError::Malformed)
    }

    /// A signed integer.
    pub fn int(&mut self) -> Result<i64, FieldError> {
        let value = self.uint()?;
        Ok((value >> 1).cast_signed() ^ -(value & 1).cast_signed())
    }

    /// Bytes, after their length.
    #[inline(never)]
    pub fn bytes(&mut self) -> Result<&'a [u8], FieldError> {
        self.short_bytes()
    }

    /// The tag and content of the next field; `None` at the end.
    pub fn field(&mut self) -> Result<Option<(u64, Decoder<'a>)>, FieldError> {
        if self.0.is_empty() {
            return Ok(None);
        }
        Ok(Some((self.uint()?, Decoder(self.bytes()?))))
    }
}

/// Accepts an unknown field if it is optional.
///
/// # Errors
/// [`FieldError::Unknown`] for an odd tag.
pub fn skip(tag: u64) -> Result<(), FieldError> {
    if tag.is_multiple_of(2) {
        Ok(())
    } else {
        Err(FieldError::Unknown(tag))
    }
}

/// Fails with [`FieldError::Malformed`] unless the condition holds.
///
/// # Errors
/// As described.
pub fn require(condition: bool) -> Result<(), FieldError> {
    condition.then_some(()).ok_or(FieldError::Malformed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_read_back_and_truncated_ones_do_not() {
        let mut out = Encoder::default();
        out.field(300, |out| {
            out.uint(u64::MAX);
            out.int(i64::MIN);
            out.int(-1);
        });
        let (tag, mut content) = Decoder(&out.0).field().unwrap().unwrap();
        assert_eq!(
            (tag, content.uint(), content.int(), content.int()),
            (300, Ok(u64::MAX), Ok(i64::MIN), Ok(-1))
        );
        for length in 1..out.0.len() {
            assert!(Decoder(&out.0[..length]).field().is_err());
        }
        for value in [0, 127, 128, 16_383, 16_384, u32::MAX] {
            let mut out = Encoder::default();
            out.uint(value.into());
            let mut input = Decoder(&out.0);
            assert_eq!((input.short(), input.0), (Ok(value), &[][..]));
            assert!(Decoder(&out.0[..out.0.len() - 1]).short().is_err());
        }
        assert_eq!((skip(4), skip(5)), (Ok(()), Err(FieldError::Unknown(5))));
    }
}
