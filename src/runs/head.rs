//! The head of a segment: the index of its blocks, and its Bloom filters.
//!
//! ```text
//! segment := "SNOWGLOB" 0a 00 03 00 field* block*
//! field 1 := (length:varint crc32c:varint last-key:bytes sums)*     one per block
//! field 2 := a filter of the keys' partition hashes
//! field 3 := codec:varint length:varint*                            each block before compression; 0 if it is not compressed
//! field 4 := a filter of the whole keys
//! ```

use super::block::Block;
use super::prefixes::Prefixes;
use super::{Sums, Usage, filter};
use crate::compression::{PLAIN_BYTES_MAX, decompress};
use crate::fields::{self, Decoder, Encoder, FieldError, require};
use std::cell::{Cell, OnceCell, RefCell};
use std::ops::Range;
use std::rc::Weak;

const HEADER: &[u8] = b"SNOWGLOB\x0a\x00\x03\x00";
const BLOCKS: u64 = 1;
const HASH_FILTER: u64 = 2;
const COMPRESSION: u64 = 3;
const KEY_FILTER: u64 = 4;
const LZ4: u8 = 1;
/// Cumulative sums are kept for groups of so many blocks.
const GROUP_BLOCKS: usize = 16;

/// Keys of tables and indexes start with a partition hash of this length.
pub const HASH_BYTES: usize = 8;

#[derive(Debug)]
pub struct Head {
    bytes: Box<[u8]>,
    pub blocks: Vec<BlockHandle>,
    prefixes: Prefixes,
    hash_filter: Range<usize>,
    key_filter: Range<usize>,
    /// The sums of the last 0, 1, 2 and more groups. Few heads ever need them.
    cumulative: OnceCell<Vec<Sums>>,
    pub usage: Usage,
}

#[derive(Debug)]
pub struct BlockHandle {
    /// Within the segment.
    pub range: Range<u32>,
    pub checksum: u32,
    /// Its length before compression.
    pub plain_bytes: u32,
    /// See [`Cache::note_block_read`](super::Cache::note_block_read).
    pub last_read: Cell<u32>,
    /// The sums follow it. They are decoded on use, because heads take much of the cache.
    last: Range<u32>,
    /// Alive while the cache or a reader holds the block.
    pub block: RefCell<Weak<Block>>,
}

impl BlockHandle {
    pub fn is_compressed(&self) -> bool {
        self.plain_bytes as usize != self.range.len()
    }

    /// Puts the uncompressed form of its stored bytes in `plain`.
    pub fn expand(&self, stored: &[u8], plain: &mut Vec<u8>) -> Result<(), FieldError> {
        if self.is_compressed() {
            return decompress(stored, self.plain_bytes as usize, plain);
        }
        stored.clone_into(plain);
        Ok(())
    }
}

/// The filter hashes of a key.
#[derive(Clone, Copy, Debug)]
pub struct KeyHashes {
    pub partition: u64,
    pub whole: u64,
}

impl KeyHashes {
    #[inline(never)]
    pub fn of(key: &[u8]) -> KeyHashes {
        KeyHashes {
            partition: KeyHashes::partition_of(key),
            whole: filter::hash(key),
        }
    }

    pub fn partition_of(key: &[u8]) -> u64 {
        filter::hash(key.get(..HASH_BYTES).unwrap_or(key))
    }
}

/// Encodes a head from its block index, the lengths of field 3, and the filter hashes of its partition hashes and keys.
pub fn write(blocks: &[u8], plain_lengths: &[u8], hashes: &[u64], keys: &[u64], bits_per_key: usize) -> Vec<u8> {
    let mut out = Encoder(HEADER.to_vec());
    out.uint(BLOCKS);
    out.bytes(blocks);
    if plain_lengths.iter().any(|byte| *byte != 0) {
        out.uint(COMPRESSION);
        out.bytes(&[&[LZ4], plain_lengths].concat());
    }
    // If nearly every key has a partition hash of its own, the first filter is as selective as the second.
    let keys = if keys.len() > hashes.len() + hashes.len() / 8 {
        keys
    } else {
        &[]
    };
    for (tag, hashes) in [(HASH_FILTER, hashes), (KEY_FILTER, keys)] {
        if !hashes.is_empty() {
            out.uint(tag);
            out.bytes(&filter::build(hashes, bits_per_key));
        }
    }
    out.0
}

/// Appends a block to the index that [`write`] takes.
pub fn write_handle(block: &[u8], last: &[u8], sums: Sums, out: &mut Encoder) {
    out.uint(block.len() as u64);
    out.uint(crate::checksum::crc32c(&[block]).into());
    out.bytes(last);
    sums.write(out);
}

/// Checks a whole segment without decoding its blocks.
///
/// # Errors
/// If its head or a block does not match its checksum.
pub fn verify_checksums(segment: &[u8], head_bytes: usize, head_checksum: u32) -> Result<(), FieldError> {
    let mut rest = segment;
    let mut take = |length: usize, checksum: u32| {
        let part = rest
            .split_off(..length)
            .filter(|part| crate::checksum::crc32c(&[part]) == checksum);
        part.ok_or(FieldError::Malformed)
    };
    let head = take(head_bytes, head_checksum)?;
    let mut input = Decoder(head.strip_prefix(HEADER).ok_or(FieldError::Malformed)?);
    while let Some((tag, mut handles)) = input.field()? {
        while tag == BLOCKS && !handles.0.is_empty() {
            take(handles.u32()? as usize, handles.u32()?)?;
            handles.bytes()?;
            Sums::read(&mut handles)?;
        }
    }
    require(rest.is_empty())
}

impl Head {
    /// Decodes the head of a segment that has `segment_bytes` in all, and ends with the key `last`.
    #[inline(never)]
    pub fn read(bytes: &[u8], segment_bytes: u32, last: &[u8]) -> Result<Head, FieldError> {
        let mut head = Head {
            bytes: bytes.into(),
            blocks: Vec::new(),
            prefixes: Prefixes::default(),
            hash_filter: 0..0,
            key_filter: 0..0,
            cumulative: OnceCell::new(),
            usage: Usage::default(),
        };
        let mut input = Decoder(bytes.strip_prefix(HEADER).ok_or(FieldError::Malformed)?);
        while let Some((tag, content)) = input.field()? {
            let end = bytes.len() - input.0.len();
            match tag {
                BLOCKS => head.read_handles(content, end)?,
                HASH_FILTER => head.hash_filter = end - content.0.len()..end,
                COMPRESSION => head.read_plain_lengths(content)?,
                KEY_FILTER => head.key_filter = end - content.0.len()..end,
                _ => fields::skip(tag)?,
            }
        }
        let end = head.blocks.last().map(|block| (block.range.end, head.last(block)));
        require(end == Some((segment_bytes, last)))?;
        head.blocks.shrink_to_fit();
        Ok(head)
    }

    /// `input` ends at the offset `end` of the head.
    fn read_handles(&mut self, mut input: Decoder<'_>, end: usize) -> Result<(), FieldError> {
        while !input.0.is_empty() {
            let previous = self.blocks.last();
            let start = previous.map_or(self.bytes.len() as u32, |block| block.range.end);
            let range = start..start.checked_add(input.u32()?).ok_or(FieldError::Malformed)?;
            let (checksum, last) = (input.u32()?, input.bytes()?);
            require(previous.is_none_or(|previous| self.last(previous) < last))?;
            let key_end = end - input.0.len();
            self.prefixes.push(last);
            self.blocks.push(BlockHandle {
                plain_bytes: range.end - start,
                last_read: Cell::new(0),
                range,
                checksum,
                last: (key_end - last.len()) as u32..key_end as u32,
                block: RefCell::default(),
            });
            Sums::read(&mut input)?;
        }
        Ok(())
    }

    fn read_plain_lengths(&mut self, mut input: Decoder<'_>) -> Result<(), FieldError> {
        require(input.uint()? == u64::from(LZ4))?;
        for block in &mut self.blocks {
            let length = input.u32()?;
            require(length == 0 || length > block.plain_bytes && length as usize <= PLAIN_BYTES_MAX)?;
            block.plain_bytes = block.plain_bytes.max(length);
        }
        require(input.0.is_empty())
    }

    /// The length of the segment before compression.
    pub fn plain_bytes(&self) -> u64 {
        let blocks = self.blocks.iter().map(|block| u64::from(block.plain_bytes));
        self.bytes.len() as u64 + blocks.sum::<u64>()
    }

    /// Decodes the stored bytes of a block.
    pub fn read_block(&self, block: &BlockHandle, stored: &[u8]) -> Result<Block, FieldError> {
        let mut plain = Vec::new();
        block.expand(stored, &mut plain)?;
        Block::read(plain, self.last(block))
    }

    pub fn memory_bytes(&self) -> usize {
        size_of::<Head>()
            + self.bytes.len()
            + self.prefixes.memory_bytes()
            + self.blocks.len() * size_of::<BlockHandle>()
    }

    fn slice(&self, range: &Range<usize>) -> &[u8] {
        self.bytes.get(range.clone()).unwrap_or_default()
    }

    /// The last key of a block.
    pub fn last(&self, block: &BlockHandle) -> &[u8] {
        self.slice(&(block.last.start as usize..block.last.end as usize))
    }

    /// The sums of a block's entries.
    pub fn sums(&self, block: &BlockHandle) -> Sums {
        let rest = self.slice(&(block.last.end as usize..self.bytes.len()));
        Sums::read(&mut Decoder(rest)).unwrap_or_default()
    }

    /// The sums of the blocks from this one on.
    pub fn sums_from(&self, at: usize) -> Sums {
        let cumulative = self.cumulative.get_or_init(|| {
            let (mut cumulative, mut sums) = (Vec::new(), Sums::default());
            for group in self.blocks.rchunks(GROUP_BLOCKS) {
                cumulative.push(sums);
                sums = self.add_sums(sums, group);
            }
            cumulative.push(sums);
            cumulative
        });
        let (first, groups) = self.blocks.get(at..).unwrap_or_default().as_rchunks::<GROUP_BLOCKS>();
        self.add_sums(cumulative.get(groups.len()).copied().unwrap_or_default(), first)
    }

    fn add_sums(&self, sums: Sums, blocks: &[BlockHandle]) -> Sums {
        blocks.iter().fold(sums, |sums, block| sums + self.sums(block))
    }

    /// The number of leading blocks whose last keys satisfy `is_before`.
    pub fn partition_point(&self, is_before: impl Fn(&[u8]) -> bool) -> usize {
        self.blocks.partition_point(|block| is_before(self.last(block)))
    }

    /// The block that would hold `key`.
    pub fn position(&self, key: &[u8]) -> usize {
        (self.prefixes).position(key, |at| Some(self.last(self.blocks.get(at)?)))
    }

    /// False if no key of the segment has this partition hash.
    pub fn may_have_hash(&self, hash: &[u8]) -> bool {
        filter::admits(self.slice(&self.hash_filter), filter::hash(hash))
    }

    /// False if the segment lacks a key.
    pub fn may_have(&self, key: KeyHashes) -> bool {
        // The smaller filter is more likely to be in the CPU's cache.
        filter::admits(self.slice(&self.hash_filter), key.partition)
            && filter::admits(self.slice(&self.key_filter), key.whole)
    }
}
