//! An index of the keys and tables of queued writes, to find the last one that a read overlaps.

use crate::btree::Tree;
use crate::request::plan::{Get, Source, Walk, Work};
use crate::rows::Row;
use crate::table::TableId;
use crate::value::Item;

/// A range with more queued keys than this counts as its whole table, which bounds the search.
const RANGE_KEYS_MAX: usize = 256;

/// The footprints of a FIFO queue of writes. A position counts from its front.
#[derive(Debug, Default)]
pub(super) struct Footprints {
    /// Keyed by table id and row key; the id alone stands for the table. The size of an entry is the number of its last write. A tree of
    /// another type would add its code to the download.
    entries: Tree<Row>,
    /// The number of the write at the front. It wraps.
    first: u32,
}

fn entry_key(table: TableId, key: &[u8]) -> Vec<u8> {
    [&table.0.to_be_bytes(), key].concat()
}

fn for_each_key(work: &Work, visit: &mut dyn FnMut(&[u8])) {
    work.for_each_write(&mut |write| {
        visit(&entry_key(write.table.id, &[]));
        visit(&entry_key(write.table.id, write.key.bytes.as_bytes()));
    });
}

impl Footprints {
    /// Adds the write at the back.
    pub fn push(&mut self, work: &Work, position: usize) {
        let (number, empty) = (self.first.wrapping_add(position as u32), Item::empty());
        for_each_key(work, &mut |key| {
            self.entries.insert(Row::of_size(key, empty.clone(), number as usize));
        });
    }

    /// Removes the write at the front.
    pub fn pop(&mut self, work: &Work) {
        for_each_key(work, &mut |key| {
            if self.last_write(key) == Some(0) {
                self.entries.remove(key);
            }
        });
        self.first = self.first.wrapping_add(1);
    }

    fn position(&self, entry: &Row) -> usize {
        (entry.size_bytes() as u32).wrapping_sub(self.first) as usize
    }

    fn last_write(&self, key: &[u8]) -> Option<usize> {
        self.entries.get(key).map(|entry| self.position(entry))
    }

    /// The position of the last write to a table.
    pub fn last_of_table(&self, table: TableId) -> Option<usize> {
        self.last_write(&entry_key(table, &[]))
    }

    /// The position of the last write that can change the result of a read, other than that of a stream.
    pub fn last_overlap(&self, read: &Work) -> Option<usize> {
        let get = |get: &Get| self.last_write(&entry_key(get.table.id, get.key.bytes.as_bytes()));
        match read {
            Work::Get(own) => get(own),
            Work::BatchGet(gets) => gets.iter().filter_map(get).max(),
            Work::TransactGet(gets) => gets.iter().flatten().filter_map(get).max(),
            Work::Walk(walk) => self.last_in_walk(walk),
            Work::Walks(walks) => walks.iter().filter_map(|walk| self.last_in_walk(walk)).max(),
            Work::Control(control) => self.last_of_table(control.table()?.id),
            Work::Shard(_) | Work::Answer | Work::Write(_) | Work::BatchWrite(_) | Work::TransactWrite(_) => None,
        }
    }

    fn last_in_walk(&self, walk: &Walk) -> Option<usize> {
        let in_table = self.last_of_table(walk.table.id)?;
        // The index entries that a write changes depend on the old item, which may not be loaded.
        if walk.source != Source::Table {
            return Some(in_table);
        }
        let table = entry_key(walk.table.id, &[]);
        let from = entry_key(walk.table.id, walk.range.from.as_bytes());
        let mut last = None;
        for (count, entry) in self.entries.range(from.as_slice()..).enumerate() {
            match entry.key().strip_prefix(table.as_slice()) {
                _ if count > RANGE_KEYS_MAX => return Some(in_table),
                Some([]) => {}
                Some(key) if walk.range.contains(key) => last = last.max(Some(self.position(entry))),
                Some(_) | None => break,
            }
        }
        last
    }
}
