//! Adds tables and streams that have content from the start: recovery, restores, imports and new replicas of global tables.

use super::Cluster;
use crate::replica::State;
use crate::rows::{Row, TableSnapshot};
use crate::store::snapshot::RegionRecord;
use crate::store::token::{Generation, StoredToken, is_live};
use crate::table::{ChangeStream, History, RowKey, Table, TableSpec};
use crate::time::Time;
use crate::value::Item;
use crate::value::key::PartitionHash;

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

/// A put or a delete, as the journal has it.
#[derive(Debug)]
pub struct RowWrite {
    /// The new item, or the key of the deleted one.
    pub item: Item,
    /// False for a delete.
    pub is_put: bool,
    /// The item that the table's base has for that key, with its size.
    pub stored: Option<(Item, usize)>,
}

impl RowWrite {
    /// Its key, the stored row and the new one; `None` unless both items have that key. In a shard, `shared` determines the size.
    pub(super) fn rows(self, table: &Table, shared: Option<&Table>) -> Option<(RowKey, Option<Row>, Option<Row>)> {
        let RowWrite { item, is_put, stored } = self;
        let key = table.row_key(item.attributes())?;
        let bytes = key.bytes.as_bytes();
        if (stored.as_ref()).is_some_and(|(item, _)| table.row_key(item.attributes()).as_ref() != Some(&key)) {
            return None;
        }
        let stored = stored.map(|(item, size)| Row::of_size(bytes, item, size));
        let row = is_put.then(|| Row::stored(shared.unwrap_or(table), bytes, item));
        Some((key, stored, row))
    }
}

impl TableBuilder {
    /// A table with these rows, which stay shared. Only LSI entries are derived one by one.
    pub fn with_rows(table: Table, rows: TableSnapshot) -> Self {
        TableBuilder {
            partitions: State::of_partitions(&table, rows),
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
        self.partitions = State::of_partitions(&self.table, self.rows().partitioned(boundaries.iter().copied()));
        Ok(())
    }

    /// Puts an item, in any order.
    ///
    /// # Errors
    /// [`RestoreError::InvalidItem`]
    pub fn add(&mut self, item: Item) -> Result<(), RestoreError> {
        self.load(item, true, None, None)
    }

    /// Puts an item, or deletes the one with its key. `stored` is the item that the table's base has for that key, with its size.
    /// In a shard, `shared` is the definition that determines the size.
    ///
    /// # Errors
    /// [`RestoreError::InvalidItem`]
    pub fn load(
        &mut self,
        item: Item,
        is_put: bool,
        stored: Option<(Item, usize)>,
        shared: Option<&Table>,
    ) -> Result<(), RestoreError> {
        let rows = RowWrite { item, is_put, stored }.rows(&self.table, shared);
        let (key, stored, row) = rows.ok_or(RestoreError::InvalidItem)?;
        owner(&mut self.partitions, key.hash)?.load(&self.table, key.bytes.as_bytes(), stored, row);
        Ok(())
    }
}

/// The partition that owns a hash.
fn owner(partitions: &mut [(PartitionHash, State)], hash: PartitionHash) -> Result<&mut State, RestoreError> {
    let above = partitions.partition_point(|(first, _)| *first <= hash);
    let partition = partitions.get_mut(above.saturating_sub(1));
    partition.map(|(_, state)| state).ok_or(RestoreError::InvalidItem)
}

impl Cluster {
    /// Loads stored idempotency tokens, oldest first, before any request is served.
    pub fn restore_tokens(&mut self, generations: Vec<Generation>, recent: Vec<StoredToken>) {
        let (now, tokens) = (self.now(), &mut self.runtime.tokens);
        tokens.generations = generations;
        // The clock may have been set back.
        for generation in &mut tokens.generations {
            generation.newest_ms = generation.newest_ms.min(now.whole_ms());
        }
        for mut token in recent {
            token.committed_ms = token.committed_ms.min(now.whole_ms());
            if is_live(token.committed_ms, now) {
                tokens.insert(token);
            }
        }
        // The ids of later partitions, and so seeded results, depend on when the ledger is created.
        if tokens.recent.has_overlay() || tokens.trees(now).len() > 1 {
            self.with_admin(|admin, out| admin.create_ledger(out));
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
        let partitions = self.admin.empty_states(&table, &self.runtime);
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
        drain_restore(self);
        Ok(())
    }

    /// Adds a stream, after its table. Its shards stay open where the table has the same partitions as before.
    pub fn restore_stream(&mut self, stream: ChangeStream, histories: Vec<History>) {
        self.with_admin(|admin, out| admin.restore_stream(stream, histories, out));
        drain_restore(self);
    }

    /// Completes the work that a paced cluster has postponed during a restore.
    pub fn complete_restore(&mut self) {
        while self.has_postponed() && !self.is_stalled() {
            without_splits(self, |cluster| cluster.step(cluster.now()));
        }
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

/// Delivers the due messages.
pub(super) fn drain_restore(cluster: &mut Cluster) {
    without_splits(cluster, |cluster| cluster.drain(cluster.now()));
}

/// Splitting stored rows reads blocks, so it is left until the cluster is complete: a restore must not stall.
fn without_splits(cluster: &mut Cluster, work: fn(&mut Cluster)) {
    let split_bytes = cluster.split_bytes;
    if cluster.runtime.paging.is_some() {
        cluster.split_bytes = u64::MAX;
    }
    work(cluster);
    cluster.split_bytes = split_bytes;
}
