//! A block: adjacent entries of a run, and the unit of reading and caching.
//!
//! ```text
//! block := entry+
//! entry := shared:varint suffix:bytes flags:varint [size:varint value:bytes] [replaced:varint]
//! ```
//!
//! A key is the first `shared` bytes of the previous key, and the suffix. Flag 1 announces a value, and flag 2 a replaced size.

use super::{Entry, Usage, Value};
use crate::bytes::{self, common_length};
use crate::fields::{Decoder, Encoder, FieldError, require};
use std::ops::Range;

const HAS_VALUE: u64 = 1;
const REPLACES: u64 = 2;
/// Bounds the memory that a malformed block can expand to. A well-formed one ends after 8 KB, so its keys expand to about half of this.
const KEYS_BYTES_MAX: usize = 8 << 20;
const ENTRIES_MAX: usize = 8 * 1024;

/// Appends an entry to a block whose last key is `previous`.
pub fn write_entry(entry: &Entry<'_>, previous: &[u8], out: &mut Encoder) {
    let shared = common_length(previous, entry.key);
    out.uint(shared as u64);
    out.bytes(entry.key.get(shared..).unwrap_or_default());
    out.uint(entry.value.map_or(0, |_| HAS_VALUE) | entry.replaced.map_or(0, |_| REPLACES));
    if let Some(value) = entry.value {
        // With room for the three numbers, so that the last does not double the buffer of a large value.
        out.0.reserve(value.bytes.len() + 15);
        out.uint(value.size.into());
        out.bytes(value.bytes);
    }
    if let Some(size) = entry.replaced {
        out.uint(size.into());
    }
}

/// Reads an entry with only the suffix of its key, after the length that it shares with the previous key.
#[inline(always)]
fn read_entry<'b>(input: &mut Decoder<'b>) -> Result<(usize, Entry<'b>), FieldError> {
    let (shared, key) = (input.short()? as usize, input.short_bytes()?);
    let flags = u64::from(input.short()?);
    require(flags <= HAS_VALUE | REPLACES)?;
    let mut value = None;
    if flags & HAS_VALUE != 0 {
        let (size, bytes) = (input.short()?, input.short_bytes()?);
        value = Some(Value { bytes, size });
    }
    let replaced = if flags & REPLACES == 0 {
        None
    } else {
        Some(input.short()?)
    };
    Ok((shared, Entry { key, value, replaced }))
}

/// Searches an encoded block in place. `None` if it has no value for `key`, or is malformed.
pub fn find<'b>(block: &'b [u8], key: &[u8]) -> Option<Value<'b>> {
    // The length that the previous key shares with `key`.
    let (mut input, mut matched) = (Decoder(block), 0);
    loop {
        let (shared, entry) = read_entry(&mut input).ok()?;
        if shared <= matched {
            matched = shared + common_length(entry.key, key.get(shared..)?);
            if matched == key.len() && matched == shared + entry.key.len() {
                return entry.value;
            }
        }
    }
}

/// A block in memory. Its keys are expanded for binary search; its values stay in place.
#[derive(Debug)]
pub struct Block {
    pub bytes: Box<[u8]>,
    keys: Vec<u8>,
    slots: Vec<Slot>,
    pub usage: Usage,
    pub is_compressed: bool,
    /// Its compressed form, if a merge has read it.
    pub compressed: Option<Box<[u8]>>,
}

#[derive(Debug)]
struct Slot {
    key: Range<u32>,
    /// With its size.
    value: Option<(Range<u32>, u32)>,
    replaced: Option<u32>,
}

fn slice<'a>(bytes: &'a [u8], range: &Range<u32>) -> &'a [u8] {
    bytes.get(range.start as usize..range.end as usize).unwrap_or_default()
}

impl Block {
    /// Decodes a block whose last key must be `last`.
    pub fn read(bytes: Vec<u8>, last: &[u8]) -> Result<Block, FieldError> {
        // Enough for most blocks, so that a miss does not reallocate.
        let (mut keys, mut slots) = (Vec::with_capacity(224), Vec::<Slot>::with_capacity(8));
        let mut input = Decoder(&bytes);
        let mut previous = 0..0;
        while !input.0.is_empty() {
            let (
                shared,
                Entry {
                    key: suffix,
                    value,
                    replaced,
                },
            ) = read_entry(&mut input)?;
            require(slots.len() < ENTRIES_MAX)?;
            require(shared <= previous.len() && keys.len() + shared + suffix.len() <= KEYS_BYTES_MAX)?;
            let start = keys.len() as u32;
            keys.extend_from_within(previous.start as usize..previous.start as usize + shared);
            keys.extend_from_slice(suffix);
            let key = start..keys.len() as u32;
            require(slots.is_empty() || bytes::compare(slice(&keys, &previous), slice(&keys, &key)).is_lt())?;
            let value = value.map(|value| {
                let start = value.bytes.as_ptr().addr() - bytes.as_ptr().addr();
                (start as u32..(start + value.bytes.len()) as u32, value.size)
            });
            previous = key.clone();
            slots.push(Slot { key, value, replaced });
        }
        require(!slots.is_empty() && bytes::equal(slice(&keys, &previous), last))?;
        Ok(Block {
            bytes: bytes.into(),
            keys,
            slots,
            usage: Usage::default(),
            is_compressed: false,
            compressed: None,
        })
    }

    pub fn len(&self) -> usize {
        self.slots.len()
    }

    pub fn memory_bytes(&self) -> usize {
        size_of::<Block>() + self.bytes.len() + self.keys.capacity() + self.slots.capacity() * size_of::<Slot>()
    }

    pub fn key(&self, at: usize) -> &[u8] {
        self.slots.get(at).map_or(&[], |slot| slice(&self.keys, &slot.key))
    }

    pub fn entry(&self, at: usize) -> Option<Entry<'_>> {
        let slot = self.slots.get(at)?;
        Some(Entry {
            key: slice(&self.keys, &slot.key),
            value: slot.value.as_ref().map(|(range, size)| Value {
                bytes: slice(&self.bytes, range),
                size: *size,
            }),
            replaced: slot.replaced,
        })
    }

    /// The number of leading entries whose keys satisfy `is_before`.
    pub fn partition_point(&self, is_before: impl Fn(&[u8]) -> bool) -> usize {
        self.slots
            .partition_point(|slot| is_before(slice(&self.keys, &slot.key)))
    }

    /// The number of entries below `key`.
    pub fn position(&self, key: &[u8]) -> usize {
        self.partition_point(|own| bytes::compare(own, key).is_lt())
    }
}
