//! The entries of a run, and their sums.

use crate::fields::{Decoder, Encoder, FieldError};
use std::ops::{Add, Sub};

/// What a run says about one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry<'a> {
    /// The key.
    pub key: &'a [u8],
    /// `None` for a tombstone.
    pub value: Option<Value<'a>>,
    /// The size of the value in older runs that it replaces, if there is one.
    pub replaced: Option<u32>,
}

/// A stored value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Value<'a> {
    /// Its encoding.
    pub bytes: &'a [u8],
    /// Its size, as DynamoDB counts it.
    pub size: u32,
}

/// Totals over entries. Each entry subtracts the value that it replaces, so the totals over all runs of a tree are exact.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sums {
    /// The net number of values.
    pub count: i64,
    /// Their net size.
    pub bytes: i64,
    /// The number of entries, including tombstones.
    pub entries: i64,
    /// The size of their values, without subtracting what they replace.
    pub gross_bytes: i64,
}

impl Entry<'_> {
    /// False for a tombstone that replaces nothing, which no run stores.
    pub fn has_effect(&self) -> bool {
        self.value.is_some() || self.replaced.is_some()
    }

    /// Its share of the sums.
    pub fn sums(&self) -> Sums {
        let size = self.value.map_or(0, |value| i64::from(value.size));
        Sums {
            count: i64::from(self.value.is_some()) - i64::from(self.replaced.is_some()),
            bytes: size - self.replaced.map_or(0, i64::from),
            entries: 1,
            gross_bytes: size,
        }
    }
}

impl Sums {
    /// Combines each total with the other's. Stored totals are arbitrary, so `combine` must not overflow.
    pub fn zip(self, other: Sums, combine: impl Fn(i64, i64) -> i64) -> Sums {
        Sums {
            count: combine(self.count, other.count),
            bytes: combine(self.bytes, other.bytes),
            entries: combine(self.entries, other.entries),
            gross_bytes: combine(self.gross_bytes, other.gross_bytes),
        }
    }

    /// The net count and size, which no merge changes.
    pub fn net(self) -> [i64; 2] {
        [self.count, self.bytes]
    }

    /// Appends the four totals.
    pub fn write(self, out: &mut Encoder) {
        for total in [self.count, self.bytes, self.entries, self.gross_bytes] {
            out.int(total);
        }
    }

    /// Reads what [`Sums::write`] wrote.
    ///
    /// # Errors
    /// [`FieldError::Malformed`]
    pub fn read(input: &mut Decoder<'_>) -> Result<Sums, FieldError> {
        Ok(Sums {
            count: input.int()?,
            bytes: input.int()?,
            entries: input.int()?,
            gross_bytes: input.int()?,
        })
    }
}

impl Add for Sums {
    type Output = Sums;
    fn add(self, other: Sums) -> Sums {
        self.zip(other, i64::wrapping_add)
    }
}

impl Sub for Sums {
    type Output = Sums;
    fn sub(self, other: Sums) -> Sums {
        self.zip(other, i64::wrapping_sub)
    }
}

impl std::iter::Sum for Sums {
    fn sum<I: Iterator<Item = Sums>>(sums: I) -> Sums {
        sums.fold(Sums::default(), Add::add)
    }
}
