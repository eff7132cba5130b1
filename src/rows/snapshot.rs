//! The rows of a table or index at one point in time.

use super::Row;
use crate::btree::Tree;
use crate::value::key::{OrderedBytes, PartitionHash, hash_of};
use std::borrow::Cow;
use std::ops::Bound;

/// The rows of a table or index at one point in time, in key order.
///
/// It shares copy-on-write trees with the replicas, so taking or cloning one costs a pointer per partition, and later writes do not change
/// it. The default snapshot has no partitions: it stands for a table that does not exist.
#[derive(Clone, Debug, Default)]
pub struct TableSnapshot {
    /// In hash order.
    partitions: Vec<PartitionSnapshot>,
}

#[derive(Clone, Debug)]
struct PartitionSnapshot {
    /// The lowest hash that the partition owns.
    first: PartitionHash,
    rows: Tree<Row>,
}

/// The difference between two snapshots; see [`TableSnapshot::changes_since`].
#[derive(Debug)]
pub struct Changes<'a> {
    /// Has the same partition boundaries as `newer`.
    older: Cow<'a, TableSnapshot>,
    newer: &'a TableSnapshot,
}

/// A row that differs between two snapshots.
#[derive(Clone, Copy, Debug)]
pub struct ChangedRow<'a> {
    /// The old image; `None` for an insert.
    pub before: Option<&'a Row>,
    /// The new image; `None` for a delete.
    pub after: Option<&'a Row>,
    /// The new image, or the old one for a delete.
    pub row: &'a Row,
}

impl TableSnapshot {
    /// A snapshot of partitions, each given with the lowest hash that it owns, in hash order.
    pub fn new(partitions: impl IntoIterator<Item = (PartitionHash, Tree<Row>)>) -> Self {
        let partitions = partitions.into_iter();
        TableSnapshot {
            partitions: partitions
                .map(|(first, rows)| PartitionSnapshot { first, rows })
                .collect(),
        }
    }

    /// The partitions, to start replicas from. The inverse of [`TableSnapshot::new`].
    pub fn into_partitions(self) -> impl Iterator<Item = (PartitionHash, Tree<Row>)> {
        let partitions = self.partitions.into_iter();
        partitions.map(|partition| (partition.first, partition.rows))
    }

    /// The lowest hash of each partition, in ascending order.
    pub fn boundaries(&self) -> impl ExactSizeIterator<Item = PartitionHash> {
        self.partitions.iter().map(|partition| partition.first)
    }

    /// False for the snapshot of a table that does not exist.
    pub fn has_partitions(&self) -> bool {
        !self.partitions.is_empty()
    }

    /// Whether both snapshots have the same partition boundaries.
    pub fn is_partitioned_like(&self, other: &TableSnapshot) -> bool {
        self.boundaries().eq(other.boundaries())
    }

    /// The number of rows.
    pub fn count(&self) -> usize {
        self.partitions.iter().map(|partition| partition.rows.len()).sum()
    }

    /// The total size of the rows, as DynamoDB counts it.
    pub fn size_bytes(&self) -> u64 {
        self.partitions.iter().map(|partition| partition.rows.weight()).sum()
    }

    /// The row with this key.
    pub fn get(&self, key: &[u8]) -> Option<&Row> {
        self.partitions.get(self.owner(key))?.rows.get(key)
    }

    /// The rows within the bounds, in key order; `.rev()` for descending order.
    pub fn range(&self, lower: Bound<&[u8]>, upper: Bound<&[u8]>) -> impl DoubleEndedIterator<Item = &Row> {
        let partitions = self.partitions.iter();
        partitions.flat_map(move |partition| partition.rows.range((lower, upper)))
    }

    /// The rows after `key`, or all rows: resumes a scan from its last evaluated key.
    pub fn after(&self, key: Option<&OrderedBytes>) -> impl Iterator<Item = &Row> {
        let lower = key.map_or(Bound::Unbounded, |key| Bound::Excluded(key.as_bytes()));
        self.range(lower, Bound::Unbounded)
    }

    /// All rows, in key order.
    pub fn iter(&self) -> impl Iterator<Item = &Row> {
        self.after(None)
    }

    /// The rows that differ from those of `older`, however either snapshot is partitioned. Shared subtrees are skipped, so between two
    /// snapshots of one table this costs O(changes * log n).
    ///
    /// A snapshot without partitions has no changes: dropping a table is not reported as deleting its rows.
    pub fn changes_since<'a>(&'a self, older: &'a TableSnapshot) -> Changes<'a> {
        let older = if older.is_partitioned_like(self) {
            Cow::Borrowed(older)
        } else {
            Cow::Owned(older.partitioned_like(self))
        };
        Changes { older, newer: self }
    }

    /// The same rows, with the partition boundaries of `other`.
    ///
    /// A split costs O(log n) and keeps subtrees shared. A merge inserts row by row. A live table's partitions are only split; they are
    /// merged to go back in time, or when a journal is recovered with another `partitions` option.
    #[inline(never)]
    pub fn partitioned_like(&self, other: &TableSnapshot) -> TableSnapshot {
        let mut sources = self.partitions.iter().peekable();
        let mut partitions = Vec::with_capacity(other.partitions.len());
        let mut boundaries = other.boundaries().peekable();
        // The rows above the last boundary that was cut.
        let mut rows = Tree::new();
        while let Some(first) = boundaries.next() {
            let end = boundaries.peek().copied();
            while let Some(source) = sources.next_if(|source| end.is_none_or(|end| source.first < end)) {
                if rows.is_empty() {
                    rows = source.rows.clone();
                } else {
                    source.rows.iter().for_each(|row| drop(rows.insert(row.clone())));
                }
            }
            // Where the boundary exists already, the tree stays whole, so that diffing it costs nothing.
            let end = end.filter(|end| sources.peek().is_none_or(|source| source.first != *end));
            let (below, above) = match end {
                Some(end) => rows.cut(&end.0.to_be_bytes()),
                None => (rows, Tree::new()),
            };
            partitions.push(PartitionSnapshot { first, rows: below });
            rows = above;
        }
        TableSnapshot { partitions }
    }

    /// Sets or deletes the row of `key` in this snapshot only.
    pub fn set(&mut self, key: &[u8], row: Option<&Row>) {
        let owner = self.owner(key);
        let Some(partition) = self.partitions.get_mut(owner) else {
            unreachable!("partitions cover every hash");
        };
        match row {
            Some(row) => partition.rows.insert(row.clone()),
            None => partition.rows.remove(key),
        };
    }

    /// The index of the partition that owns `key`.
    fn owner(&self, key: &[u8]) -> usize {
        let hash = hash_of(key);
        let above = self.partitions.partition_point(|known| Some(known.first) <= hash);
        above.saturating_sub(1)
    }
}

impl From<Tree<Row>> for TableSnapshot {
    /// A snapshot with a single partition.
    fn from(rows: Tree<Row>) -> Self {
        TableSnapshot::new([(PartitionHash(0), rows)])
    }
}

impl Changes<'_> {
    /// The changed rows, in key order.
    pub fn iter(&self) -> impl Iterator<Item = ChangedRow<'_>> {
        let pairs = self.older.partitions.iter().zip(&self.newer.partitions);
        let differences = pairs.flat_map(|(older, newer)| older.rows.diff(&newer.rows));
        differences.filter_map(|difference| {
            let (before, after) = (difference.before, difference.after);
            let row = after.or(before)?;
            Some(ChangedRow { before, after, row })
        })
    }
}
