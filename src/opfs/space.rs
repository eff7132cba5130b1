//! Extents, the blobs that consist of them, and their allocator.

use super::file::File;
use std::ops::Range;

/// The unit of allocation. No two blobs share a block.
pub const BLOCK_BYTES: u32 = 4096;
/// The blocks before it hold the two copies of the header.
pub const FIRST_BLOCK: u32 = 2;
/// The maximum number of extents in one allocation with [`Fit::Roomy`].
pub const EXTENTS_MAX: u32 = 8;

/// The size of a number of blocks, which is also the offset of the block with that number.
pub fn bytes_of(blocks: u32) -> u64 {
    u64::from(blocks) * u64::from(BLOCK_BYTES)
}

/// A non-empty range of blocks.
pub type Extent = Range<u32>;

/// A byte string in the file: a value or the directory log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Blob {
    /// The number of bytes in use. The rest of the extents is room for appends.
    pub len: u32,
    pub extents: Vec<Extent>,
}

impl Blob {
    pub fn capacity(&self) -> u64 {
        let sizes = self.extents.iter().map(|extent| bytes_of(extent.end - extent.start));
        sizes.sum()
    }

    /// The block after its highest one.
    pub fn end(&self) -> u32 {
        self.extents.iter().map(|extent| extent.end).max().unwrap_or(0)
    }

    /// Removes the blocks that it does not use, and returns them.
    pub fn split_off_spare(&mut self) -> Blob {
        let (mut used, mut spare) = (self.len.div_ceil(BLOCK_BYTES), Blob::default());
        self.extents.retain_mut(|extent| {
            let kept = used.min(extent.end - extent.start);
            if extent.start + kept < extent.end {
                spare.extents.push(extent.start + kept..extent.end);
            }
            (extent.end, used) = (extent.start + kept, used - kept);
            kept > 0
        });
        spare
    }

    /// Maps `len` bytes at `position` to file offsets, each with its part of the `len` bytes. They must be within the capacity.
    fn locate(&self, position: u32, len: usize) -> Vec<(u64, Range<usize>)> {
        let (mut parts, mut skip, mut done) = (Vec::new(), u64::from(position), 0);
        for extent in &self.extents {
            let size = bytes_of(extent.end - extent.start);
            let count = size.saturating_sub(skip).min((len - done) as u64) as usize;
            if count > 0 {
                parts.push((bytes_of(extent.start) + skip, done..done + count));
            }
            done += count;
            skip = skip.saturating_sub(size);
        }
        parts
    }

    pub fn read<F: File>(&self, file: &F, position: u32, len: u32) -> Result<Vec<u8>, F::Error> {
        let mut bytes = vec![0; len as usize];
        for (offset, part) in self.locate(position, bytes.len()) {
            file.read(offset, &mut bytes[part])?;
        }
        Ok(bytes)
    }

    pub fn write<F: File>(&self, file: &mut F, position: u32, bytes: &[u8]) -> Result<(), F::Error> {
        for (offset, part) in self.locate(position, bytes.len()) {
            file.write(offset, &bytes[part])?;
        }
        Ok(())
    }
}

/// How space is allocated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fit {
    /// In few extents, and with room for appends.
    Roomy,
    /// In holes of any size, for a file that cannot grow.
    Tight,
}

/// The free space of a file. It is derived from the directory and never stored, so a crash cannot leak blocks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Space {
    /// In ascending order. None is adjacent to another or to `end`.
    holes: Vec<Extent>,
    end: u32,
}

impl Space {
    /// The space that `used` leaves free. `None` if two extents overlap.
    pub fn around(mut used: Vec<Extent>) -> Option<Space> {
        crate::sort::by_key(&mut used, |extent| extent.start);
        let (mut holes, mut end) = (Vec::new(), FIRST_BLOCK);
        for extent in used {
            if extent.start.checked_sub(end)? > 0 {
                holes.push(end..extent.start);
            }
            end = extent.end;
        }
        Some(Space { holes, end })
    }

    /// The block after the highest allocated one.
    pub fn end(&self) -> u32 {
        self.end
    }

    /// The number of free blocks before `end`.
    pub fn free(&self) -> u32 {
        self.holes.iter().map(|hole| hole.end - hole.start).sum()
    }

    /// Adds at least `bytes` to the capacity of a blob, from the lowest holes that are large enough for `fit`,
    /// and then from the end of the file. `None` if the block numbers are exhausted.
    pub fn extend(&mut self, blob: &mut Blob, bytes: u32, fit: Fit) -> Option<()> {
        let mut missing = bytes.div_ceil(BLOCK_BYTES);
        let smallest = match fit {
            Fit::Roomy => missing.div_ceil(EXTENTS_MAX),
            Fit::Tight => 1,
        };
        let mut add = |extent: Extent| match blob.extents.last_mut() {
            Some(last) if last.end == extent.start => last.end = extent.end,
            _ => blob.extents.push(extent),
        };
        self.holes.retain_mut(|hole| {
            let taken = missing.min(hole.end - hole.start);
            if taken > 0 && taken >= smallest.min(missing) {
                add(hole.start..hole.start + taken);
                hole.start += taken;
                missing -= taken;
            }
            hole.start < hole.end
        });
        if missing > 0 {
            let start = self.end;
            self.end = start.checked_add(missing)?;
            add(start..self.end);
        }
        Some(())
    }

    /// Frees the extents of a blob.
    pub fn release(&mut self, blob: &Blob) {
        for mut extent in blob.extents.iter().cloned() {
            let mut at = self.holes.partition_point(|hole| hole.start < extent.start);
            if self.holes.get(at).is_some_and(|next| next.start == extent.end) {
                extent.end = self.holes.remove(at).end;
            }
            if at > 0 && self.holes[at - 1].end == extent.start {
                at -= 1;
                extent.start = self.holes.remove(at).start;
            }
            if extent.end == self.end {
                self.end = extent.start;
            } else {
                self.holes.insert(at, extent);
            }
        }
    }
}
