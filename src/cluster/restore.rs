//! Adds tables and streams that have content from the start: recovery, restores, imports and new replicas of global tables.

use super::Cluster;
use super::transaction::tokens::ledger_state;
use crate::replica::State;
use crate::rows::{Row, TableSnapshot};
use crate::store::snapshot::RegionRecord;
use crate::store::token::StoredToken;
use crate::table::{ChangeStream, History, Table, TableSpec};
use crate::time::Time;
use crate::value::Item;
use crate::value::key::{OrderedBytes, PartitionHash, hash_of};

/// A table that is being loaded. It is invisible until it is added to a cluster.
#[derive(Debug)]
pub struct TableBuilder {
    table: Table,
    /// The initial state of each partition, with the lowest hash that it owns.
    partitions: Vec<(PartitionHash, State)>,
}

/// Why a table cannot be restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestoreError {
    /// An item does not match the key schema, or the partition boundaries are invalid.
    InvalidItem,
    /// A table with that name or id exists.
    TableExists,
}

impl TableBuilder {
    /// A table with these rows, which stay shared. Only LSI entries are derived one by one.
    pub fn with_rows(table: Table, rows: TableSnapshot) -> Self {
        let partitions = rows.into_partitions().map(|(first, rows)| {
            let mut state = State::new(table.local_indexes.len());
            if table.local_indexes.is_empty() {
                state.rows = rows;
            } else {
                rows.iter().for_each(|row| state.load(&table, row.clone()));
            }
            (first, state)
        });
        TableBuilder {
            partitions: partitions.collect(),
            table,
        }
    }

    pub(super) fn into_parts(self) -> (Table, Vec<(PartitionHash, State)>) {
        (self.table, self.partitions)
    }

    /// The table's definition.
    pub fn table(&self) -> &Table {
        &self.table
    }

    /// The table's definition. Its key schema and LSIs must not change.
    pub fn table_mut(&mut self) -> &mut Table {
        &mut self.table
    }

    /// The rows loaded so far.
    pub fn rows(&self) -> TableSnapshot {
        TableSnapshot::new(
            self.partitions
                .iter()
                .map(|(first, state)| (*first, state.rows.clone())),
        )
    }

    /// Redistributes the rows to partitions that start at these hashes.
    ///
    /// # Errors
    /// [`RestoreError::InvalidItem`] unless they ascend from zero.
    pub fn repartition(&mut self, boundaries: &[PartitionHash]) -> Result<(), RestoreError> {
        if boundaries.first() != Some(&PartitionHash(0)) || !boundaries.is_sorted_by(|a, b| a < b) {
            return Err(RestoreError::InvalidItem);
        }
        let empty = State::new(self.table.local_indexes.len());
        let partitions = boundaries.iter().map(|first| (*first, empty.clone())).collect();
        let former = std::mem::replace(&mut self.partitions, partitions);
        for row in former.iter().flat_map(|(_, state)| state.rows.iter()) {
            let hash = hash_of(row.key()).ok_or(RestoreError::InvalidItem)?;
            owner(&mut self.partitions, hash)?.load(&self.table, row.clone());
        }
        Ok(())
    }

    /// Puts an item, in any order, and returns its row key.
    ///
    /// # Errors
    /// [`RestoreError::InvalidItem`]
    pub fn add(&mut self, item: Item) -> Result<OrderedBytes, RestoreError> {
        let key = self.table.row_key(item.attributes()).ok_or(RestoreError::InvalidItem)?;
        let row = Row::stored(&self.table, key.bytes.as_bytes(), item);
        owner(&mut self.partitions, key.hash)?.load(&self.table, row);
        Ok(key.bytes)
    }

    /// Deletes an item, if it exists, and returns its row key.
    ///
    /// # Errors
    /// [`RestoreError::InvalidItem`]
    pub fn remove(&mut self, key: &Item) -> Result<OrderedBytes, RestoreError> {
        let key = self.table.row_key(key.attributes()).ok_or(RestoreError::InvalidItem)?;
        owner(&mut self.partitions, key.hash)?.unload(&self.table, key.bytes.as_bytes());
        Ok(key.bytes)
    }
}

/// The partition that owns a hash.
fn owner(partitions: &mut [(PartitionHash, State)], hash: PartitionHash) -> Result<&mut State, RestoreError> {
    let above = partitions.partition_point(|(first, _)| *first <= hash);
    let partition = partitions.get_mut(above.saturating_sub(1));
    partition.map(|(_, state)| state).ok_or(RestoreError::InvalidItem)
}

impl Cluster {
    /// Creates the coordinator's ledger from stored idempotency tokens, oldest first, before any request is served.
    pub fn restore_tokens(&mut self, tokens: Vec<StoredToken>) {
        let state = ledger_state(tokens, self.now());
        if !state.rows.is_empty() {
            self.with_admin(|admin, out| admin.create_ledger(&state, out));
        }
    }

    /// Continues at `now` with the id counters of a snapshot, so that no id is used twice.
    pub fn resume(&mut self, record: &RegionRecord, now: Time) {
        self.step(now);
        let next = [record.next_table, record.next_index, record.next_stream];
        self.admin.resume(record.seed, record.generator, next);
    }

    /// An empty table with this cluster's initial partitions, for [`Cluster::restore`].
    pub fn begin_restore(&self, table: Table) -> TableBuilder {
        let empty = State::new(table.local_indexes.len());
        let boundaries = self.admin.shares().into_iter();
        let partitions = boundaries.map(|first| (first, empty.clone())).collect();
        TableBuilder { table, partitions }
    }

    /// Adds a table with its original name and id. Its GSIs are complete once all due messages are delivered.
    ///
    /// # Errors
    /// [`RestoreError::TableExists`]
    pub fn restore(&mut self, TableBuilder { table, partitions }: TableBuilder) -> Result<(), RestoreError> {
        let mut existing = self.admin.catalog().after(None);
        if existing.any(|other| other.name == table.name || other.id == table.id) {
            return Err(RestoreError::TableExists);
        }
        drop(existing);
        self.with_admin(|admin, out| admin.restore(&table, &partitions, out));
        self.drain(self.now());
        Ok(())
    }

    /// Adds a stream, after its table. Its shards stay open where the table has the same partitions as before.
    pub fn restore_stream(&mut self, stream: ChangeStream, histories: Vec<History>) {
        self.with_admin(|admin, out| admin.restore_stream(stream, histories, out));
        self.drain(self.now());
    }

    /// An empty table with new ids, for [`Cluster::make_filled`].
    pub fn begin_filled(&mut self, spec: TableSpec) -> TableBuilder {
        let table = self.with_admin(|admin, out| admin.filled_table(spec, out));
        self.begin_restore(table)
    }

    /// Creates a new table that has rows from the start.
    pub fn make_filled(&mut self, TableBuilder { table, partitions }: TableBuilder) {
        self.with_admin(|admin, out| admin.make_filled(table, &partitions, out));
        self.drain(self.now());
    }
}
