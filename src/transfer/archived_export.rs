//! Writes a full export from the pieces of an archived shard, in which a later image of a row replaces an earlier one.
//!
//! The host reads the shard twice: to note the last piece of each key in its log, and to write the images of those pieces. If the keys do not
//! fit in memory, it repeats that for successive ranges of their digests. So an export stores nothing in the database.

use super::ExportWriter;
use crate::rows::Row;
use crate::shard::RowImage;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use xxhash_rust::xxh3::xxh3_128;

/// They take about 8 MB.
const KEYS_MAX: usize = if cfg!(test) { 16 } else { 250_000 };

/// Selects the last image of each row.
#[derive(Debug)]
pub struct LastImages {
    digests: RangeInclusive<u128>,
    last_pieces: BTreeMap<u128, u32>,
}

impl Default for LastImages {
    fn default() -> Self {
        LastImages {
            digests: 0..=u128::MAX,
            last_pieces: BTreeMap::new(),
        }
    }
}

impl LastImages {
    /// Notes a key of the log.
    pub fn note(&mut self, key: &[u8], piece: u32) {
        let digest = xxh3_128(key);
        if self.digests.contains(&digest) {
            self.last_pieces.insert(digest, piece);
        }
        if self.last_pieces.len() > KEYS_MAX
            && let Some((highest, _)) = self.last_pieces.pop_last()
        {
            self.digests = *self.digests.start()..=highest - 1;
        }
    }

    fn is_last(&self, key: &[u8], piece: u32) -> bool {
        let digest = xxh3_128(key);
        self.digests.contains(&digest) && self.last_pieces.get(&digest).is_none_or(|last| *last == piece)
    }

    /// The lines of the rows that no later piece changes.
    pub fn write(&self, writer: &mut ExportWriter, images: Vec<RowImage>, piece: u32) -> Vec<u8> {
        let images = images.into_iter().filter(|image| self.is_last(&image.row.key, piece));
        writer.lines_of(images.filter_map(|image| Some(Row::new(&image.row.key, image.item?))))
    }

    /// Moves to the remaining digests. Returns false, and starts over for the next shard, if there are none.
    pub fn advance(&mut self) -> bool {
        let next = self.digests.end().checked_add(1);
        self.digests = next.unwrap_or(0)..=u128::MAX;
        self.last_pieces.clear();
        next.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_last_image_is_selected_once_although_the_keys_do_not_fit() {
        // Piece 0 is the base. Piece n changes every key that n + 1 divides.
        let images = || (0..4).flat_map(|piece| (0..200u8).step_by(piece + 1).map(move |key| (key, piece as u32)));
        let (mut last, mut selected, mut rounds) = (LastImages::default(), Vec::new(), 0);
        while rounds == 0 || last.advance() {
            rounds += 1;
            (images().filter(|(_, piece)| *piece > 0)).for_each(|(key, piece)| last.note(&[key], piece));
            selected.extend(images().filter(|(key, piece)| last.is_last(&[*key], *piece)));
        }
        crate::sort::by_key(&mut selected, |image| *image);
        assert_eq!(selected, Vec::from_iter(BTreeMap::from_iter(images())));
        assert!(rounds > 5);
    }
}
