//! The rows of a table or index at one point in time.

use super::overlay::counts;
use super::{Base, ChangedRow, Hashes, READ_AHEAD_BYTES, Row, Rows};
use crate::runs::{Sums, Unread};
use crate::table::Counts;
use crate::value::key::{KeyRange, OrderedBytes, PartitionHash, hash_of};
use std::borrow::Cow;
use std::ops::ControlFlow;
use std::rc::Rc;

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
    rows: Rows,
}

/// The difference between two snapshots; see [`TableSnapshot::changes_since`].
#[derive(Debug)]
pub struct Changes<'a> {
    /// Has the same partition boundaries as `newer`.
    older: Cow<'a, TableSnapshot>,
    newer: &'a TableSnapshot,
}

/// Each of the ascending boundaries, with the hash range that it starts.
fn ranges(boundaries: impl IntoIterator<Item = PartitionHash>) -> impl Iterator<Item = (PartitionHash, Hashes)> {
    let mut boundaries = boundaries.into_iter().peekable();
    std::iter::from_fn(move || {
        let first = boundaries.next()?;
        Some((first, first.0..=boundaries.peek().map_or(u64::MAX, |next| next.0 - 1)))
    })
}

impl TableSnapshot {
    /// A snapshot of partitions, each given with the lowest hash that it owns, in hash order.
    pub fn new(partitions: impl IntoIterator<Item = (PartitionHash, Rows)>) -> Self {
        let partitions = partitions.into_iter();
        TableSnapshot {
            partitions: partitions
                .map(|(first, rows)| PartitionSnapshot { first, rows })
                .collect(),
        }
    }

    /// The rows of a base, in partitions that start at these hashes; no rows without a base.
    pub fn on(base: Option<&Rc<Base>>, boundaries: impl IntoIterator<Item = PartitionHash>) -> Self {
        TableSnapshot::new(ranges(boundaries).map(|(first, hashes)| (first, Rows::on(base, hashes))))
    }

    /// The partitions, to start replicas from. The inverse of [`TableSnapshot::new`].
    pub fn into_partitions(self) -> impl Iterator<Item = (PartitionHash, Rows)> {
        let partitions = self.partitions.into_iter();
        partitions.map(|partition| (partition.first, partition.rows))
    }

    /// The rows of each partition.
    pub fn partitions(&self) -> impl Iterator<Item = &Rows> {
        self.partitions.iter().map(|partition| &partition.rows)
    }

    pub(crate) fn partitions_mut(&mut self) -> impl Iterator<Item = &mut Rows> {
        self.partitions.iter_mut().map(|partition| &mut partition.rows)
    }

    /// The stored rows on which it lies.
    pub fn base(&self) -> Option<&Rc<Base>> {
        self.partitions.first()?.rows.base()
    }

    /// The same rows on a base of their own, for a backup or another table.
    #[must_use]
    pub fn detached(mut self) -> Self {
        if let Some(base) = self.base().map(|base| base.detached()) {
            self.partitions_mut().for_each(|rows| *rows = rows.moved_to(&base));
        }
        self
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

    /// The number of rows, and their total size as DynamoDB counts it.
    pub fn counts(&self) -> Counts {
        counts(self.partitions().map(Rows::sums).sum())
    }

    /// The net count and size that it adds to its base.
    pub fn overlay_sums(&self) -> Sums {
        self.partitions().map(Rows::overlay_sums).sum()
    }

    /// The partition that owns a key.
    pub fn owner(&self, key: &[u8]) -> Option<&Rows> {
        Some(&self.partitions.get(self.position(hash_of(key)))?.rows)
    }

    /// The row with this key.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn get(&self, key: &[u8]) -> Result<Option<Row>, Unread> {
        self.owner(key).map_or(Ok(None), |rows| rows.get(key))
    }

    /// Visits the rows of `range` until `visit` breaks, and returns whether it did. `range` becomes the keys that are left, so that another
    /// call resumes the scan.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn scan(
        &self,
        range: &mut KeyRange,
        is_forward: bool,
        visit: &mut dyn FnMut(&Row) -> ControlFlow<()>,
    ) -> Result<bool, Unread> {
        let narrow = if is_forward { KeyRange::after } else { KeyRange::before };
        let mut partitions = self
            .partitions
            .iter()
            .zip(ranges(self.boundaries()).collect::<Vec<_>>());
        while let Some((partition, (first, hashes))) = if is_forward {
            partitions.next()
        } else {
            partitions.next_back()
        } {
            let mut rest = None;
            let scanned = partition.rows.scan(range, is_forward, READ_AHEAD_BYTES, |row| {
                let flow = visit(row);
                if flow.is_break() {
                    rest = Some(narrow(range.clone(), row.key()));
                }
                flow
            });
            if let Err(interrupted) = scanned {
                *range = interrupted.rest;
                return Err(interrupted.cause);
            }
            if let Some(rest) = rest {
                *range = rest;
                return Ok(true);
            }
            *range = match (is_forward, hashes.end().checked_add(1)) {
                (true, Some(next)) => {
                    (range.clone()).intersection(KeyRange::hashes(PartitionHash(next), PartitionHash(u64::MAX)))
                }
                (true, None) => KeyRange::nothing(),
                (false, _) => range.clone().before(&first.0.to_be_bytes()),
            };
        }
        *range = KeyRange::nothing();
        Ok(false)
    }

    /// Its differences from its base after a key, in key order. Without a base, each row is an insert.
    pub fn overlay<'a>(&'a self, after: Option<&'a OrderedBytes>) -> impl Iterator<Item = ChangedRow<'a>> {
        self.partitions().flat_map(move |rows| rows.overlay(after))
    }

    /// The rows that differ from those of `older`, however either snapshot is partitioned. Shared subtrees are skipped, so between two
    /// snapshots of one table this costs O(changes * log n). It reads no stored rows.
    ///
    /// A snapshot without partitions has no changes: dropping a table is not reported as deleting its rows.
    pub fn changes_since<'a>(&'a self, older: &'a TableSnapshot) -> Changes<'a> {
        let older = if older.is_partitioned_like(self) {
            Cow::Borrowed(older)
        } else {
            Cow::Owned(older.partitioned(self.boundaries()))
        };
        Changes { older, newer: self }
    }

    /// The same rows, in partitions that start at these hashes.
    ///
    /// A split costs O(log n) and keeps subtrees shared. A merge inserts row by row. A live table's partitions are only split; they are
    /// merged to go back in time, or when a journal is recovered with another `partitions` option.
    pub fn partitioned(&self, boundaries: impl IntoIterator<Item = PartitionHash>) -> TableSnapshot {
        TableSnapshot::new(ranges(boundaries).map(|(first, hashes)| (first, self.part(&hashes))))
    }

    /// The rows of a hash range, as one tree. A partition that lies within it stays whole, so that diffing it costs nothing.
    #[inline(never)]
    pub fn part(&self, hashes: &Hashes) -> Rows {
        let (start, end) = (
            PartitionHash(*hashes.start()),
            hashes.end().checked_add(1).map(PartitionHash),
        );
        let mut sources = self.partitions.iter().skip(self.position(Some(start))).peekable();
        let mut part: Option<Rows> = None;
        while let Some(source) = sources.next_if(|source| source.first.0 <= *hashes.end()) {
            let mut rows = match source.first < start {
                true => source.rows.cut(start).1,
                false => source.rows.clone(),
            };
            if let Some(end) = end.filter(|end| sources.peek().is_none_or(|next| next.first > *end)) {
                rows = rows.cut(end).0;
            }
            part = Some(match part {
                Some(part) => part.joined(&rows),
                None => rows,
            });
        }
        part.unwrap_or_default()
    }

    /// Changes a row in this snapshot only. `before` matters only if the row is not in memory.
    pub fn apply(&mut self, key: &[u8], before: Option<&Row>, after: Option<&Row>) {
        let owner = self.position(hash_of(key));
        let Some(partition) = self.partitions.get_mut(owner) else {
            unreachable!("partitions cover every hash");
        };
        partition.rows.apply(key, before, after.cloned(), None);
    }

    /// The index of the partition that owns a hash.
    fn position(&self, hash: Option<PartitionHash>) -> usize {
        let above = self.partitions.partition_point(|known| Some(known.first) <= hash);
        above.saturating_sub(1)
    }
}

impl From<Rows> for TableSnapshot {
    /// A snapshot with a single partition.
    fn from(rows: Rows) -> Self {
        TableSnapshot::new([(PartitionHash(0), rows)])
    }
}

impl Changes<'_> {
    /// The changed rows, in key order.
    pub fn iter(&self) -> impl Iterator<Item = ChangedRow<'_>> {
        let pairs = self.older.partitions().zip(self.newer.partitions());
        pairs.flat_map(|(older, newer)| newer.changes_since(older))
    }
}
