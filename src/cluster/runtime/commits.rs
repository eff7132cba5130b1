//! Records the commits in global tables, and fences replicated writes with them.
//!
//! Two snapshots cannot show who has changed a row, nor that writes have restored its item. For the same reason, the expected item is too
//! weak a condition for a replicated write: it could overwrite a later put and delete.

use crate::btree::{self, Tree};
use crate::ordered::OrderedMap;
use crate::replica::{Entry, PartitionId, SequenceNumber};
use crate::request::plan::Fence;
use crate::table::TableId;
use crate::value::key::OrderedBytes;
use std::rc::Rc;

#[derive(Clone, Debug)]
struct FencedRow(OrderedBytes, Fence);

impl btree::Row for FencedRow {
    fn key(&self) -> &[u8] {
        self.0.as_bytes()
    }
    fn weight(&self) -> usize {
        1
    }
    fn same(&self, other: &Self) -> bool {
        self.1 == other.1
    }
}

/// The commits in the partitions of global tables.
#[derive(Clone, Debug, Default)]
pub struct Commits {
    /// Each with its last recorded entry, which a new leader may commit again.
    pub(in crate::cluster) partitions: OrderedMap<PartitionId, (TableId, SequenceNumber)>,
    /// In commit order, until they are taken.
    entries: Vec<(TableId, Rc<Entry>)>,
    /// The rows that have not changed since their replicated write began. After a network partition, that can be all rows of a table.
    fences: OrderedMap<TableId, Tree<FencedRow>>,
    last_fence: u64,
}

impl Commits {
    /// The number of entries that [`Commits::take`] would return.
    pub fn pending(&self) -> usize {
        self.entries.len()
    }

    /// The entries that have changed rows since the last call.
    pub fn take(&mut self) -> Vec<(TableId, Rc<Entry>)> {
        std::mem::take(&mut self.entries)
    }

    /// A fence that holds until the row changes, or gets another one.
    pub fn add_fence(&mut self, table: TableId, row: OrderedBytes) -> Fence {
        self.last_fence += 1;
        let rows = self.fences.get_or_insert_with(table, Tree::new);
        rows.insert(FencedRow(row, Fence(self.last_fence)));
        Fence(self.last_fence)
    }

    /// A write that has timed out may still be in transit. This rejects it.
    pub fn remove_fence(&mut self, table: TableId, row: &[u8]) {
        let Some(rows) = self.fences.get_mut(&table) else {
            return;
        };
        rows.remove(row);
        if rows.is_empty() {
            self.fences.remove(&table);
        }
    }

    pub(super) fn holds(&self, table: TableId, row: &OrderedBytes, fence: Fence) -> bool {
        let fenced = self.fences.get(&table).and_then(|rows| rows.get(row.as_bytes()));
        fenced.is_some_and(|fenced| fenced.1 == fence)
    }

    pub(super) fn is_recording(&self) -> bool {
        !self.partitions.is_empty()
    }

    #[inline(never)]
    pub(super) fn record(&mut self, partition: PartitionId, entry: &Rc<Entry>) {
        let known = self.partitions.get_mut(&partition);
        let Some((table, last)) = known.filter(|(_, last)| *last < entry.sequence) else {
            return;
        };
        *last = entry.sequence;
        let mut changes = entry
            .change
            .rows()
            .iter()
            .filter(|change| change.has_effect())
            .peekable();
        if changes.peek().is_some() {
            self.entries.push((*table, Rc::clone(entry)));
        }
        let table = *table;
        changes.for_each(|change| self.remove_fence(table, change.key()));
    }

    /// The children of a split may commit before the recorded partitions are listed again.
    pub(in crate::cluster) fn split(&mut self, parent: PartitionId, children: [PartitionId; 2]) {
        if let Some((table, _)) = self.partitions.get(&parent).copied() {
            for child in children {
                self.partitions.insert(child, (table, SequenceNumber::ZERO));
            }
        }
    }
}
