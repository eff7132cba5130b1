//! The cached rows of one base. Keys are hashed, so a hot row would otherwise keep a whole block of cold ones in memory.
//!
//! A base never changes, so its entries are never stale. A checkpoint moves them to the next base, and applies its flush to them. A fork
//! or a snapshot that stays on the old base starts again with none.

use super::{Row, TableSnapshot};
use crate::bytes;
use crate::runs::{CachedRow, Pager, Usage};
use hashbrown::HashTable;
use std::cell::RefCell;
use std::rc::{Rc, Weak};
use xxhash_rust::xxh3::xxh3_64;

/// The headers of an entry's three allocations, and its share of the index.
const OVERHEAD_BYTES: usize = 112;

/// At most one entry for each hash of a key.
type Index = RefCell<HashTable<(u32, Weak<Entry>)>>;

/// Finds the entries. The [`Cache`](crate::runs::Cache) owns and evicts them.
#[derive(Debug, Default)]
pub(super) struct RowCache(Rc<Index>);

pub(super) enum Lookup {
    Hit(Row),
    Vacant,
    /// Another key has the same hash. Its row stays, because a reader may have pinned it.
    Collision,
}

#[derive(Debug)]
struct Entry {
    row: Row,
    hash: u32,
    usage: Usage,
    /// The index, while that has this entry.
    index: RefCell<Weak<Index>>,
}

impl CachedRow for Entry {
    fn usage(&self) -> &Usage {
        &self.usage
    }

    fn memory_bytes(&self) -> usize {
        OVERHEAD_BYTES + self.row.key().len() + self.row.item().bytes().len()
    }

    fn is_obsolete(&self) -> bool {
        self.index.borrow().strong_count() == 0
    }
}

impl Drop for Entry {
    fn drop(&mut self) {
        if let Some(index) = self.index.get_mut().upgrade() {
            RowCache(index).remove(self.hash);
        }
    }
}

fn hash(key: &[u8]) -> u32 {
    xxh3_64(key) as u32
}

/// The table uses both ends of a hash.
fn widened(hash: u32) -> u64 {
    u64::from(hash) << 32 | u64::from(hash)
}

impl RowCache {
    /// Looks up a key. Its row is pinned for the running reader, as a block would be.
    pub fn get(&self, key: &[u8], pager: &Pager) -> Lookup {
        let index = self.0.borrow();
        if index.is_empty() {
            return Lookup::Vacant;
        }
        let hash = hash(key);
        let found = index.find(widened(hash), |(own, _)| *own == hash);
        match found.and_then(|(_, entry)| entry.upgrade()) {
            None => Lookup::Vacant,
            Some(entry) if !bytes::equal(entry.row.key(), key) => Lookup::Collision,
            Some(entry) => {
                let row = entry.row.clone();
                pager.use_row(entry, true);
                Lookup::Hit(row)
            }
        }
    }

    /// Adds and pins a row if the pager admits it, after [`Lookup::Vacant`].
    pub fn offer(&self, row: &Row, pager: &Pager) {
        let hash = hash(row.key());
        if pager.admits_row(hash) {
            let entry = self.insert(row, hash, Usage::default());
            pager.cache.insert_row(entry.clone(), false);
            pager.use_row(entry, false);
        }
    }

    /// Applies the overlay of `image`. Its rows are likely to be read again, if the tree is read by key at all. Where a miss is
    /// cheap, it only updates the rows that are cached.
    pub fn refresh(&self, image: &TableSnapshot, pager: &Pager) {
        if self.0.borrow().is_empty() {
            return;
        }
        for change in image.overlay(None) {
            let hash = hash(change.row.key());
            let usage = self.remove(hash).or_else(|| (!pager.is_local()).then(Usage::default));
            if let Some((row, usage)) = change.after.zip(usage) {
                // Otherwise a load would evict the hot rows.
                let is_on_probation = change.before.is_none();
                pager.cache.insert_row(self.insert(row, hash, usage), is_on_probation);
            }
        }
    }

    #[inline(never)]
    fn insert(&self, row: &Row, hash: u32, usage: Usage) -> Rc<Entry> {
        let entry = Rc::new(Entry {
            row: row.clone(),
            hash,
            usage,
            index: RefCell::new(Rc::downgrade(&self.0)),
        });
        let indexed = (hash, Rc::downgrade(&entry));
        (self.0.borrow_mut()).insert_unique(widened(hash), indexed, |(own, _)| widened(*own));
        entry
    }

    #[inline(never)]
    fn remove(&self, hash: u32) -> Option<Usage> {
        let mut index = self.0.borrow_mut();
        let ((_, entry), _) = index.find_entry(widened(hash), |(own, _)| *own == hash).ok()?.remove();
        // Otherwise each tree would keep the index of a whole cache.
        if index.len() < index.capacity() / 8 {
            index.shrink_to_fit(|(own, _)| widened(*own));
        }
        let entry = entry.upgrade()?;
        entry.index.take();
        Some(entry.usage.clone())
    }
}
