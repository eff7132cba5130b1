//! Takes the tables out of a cluster, and puts them back: the base of storage, snapshots and restores.
//!
//! The image holds what the leaders have committed, with each transaction whole or not at all. It costs one pointer for each
//! partition. Indexes are not in it. Local ones are derived from the rows when these are put back; global ones are filled by
//! propagators, like a new index.

use super::Cluster;
use super::admin::Output;
use super::topology::{Partition, TableOrIndex};
use super::transaction::ledger::{Progress, Record};
use crate::btree::Tree;
use crate::cluster::consumers::stream::ShardChain;
use crate::ordered::OrderedMap;
use crate::replica::{Ballot, Change, Entry, Prepared, Replica, Row, State};
use crate::request::plan::Source;
use crate::rows::TableSnapshot;
use crate::sort;
use crate::store::snapshot::{RegionImage, RegionRecord, RowSource, StreamImage, TableImage};
use crate::table::{ChangeStream, History, StreamId, StreamRecord, Table, TableStatus};
use crate::time::Time;
use crate::value::Item;
use crate::value::key::{OrderedBytes, PartitionHash, hash_of};
use std::rc::Rc;

impl RowSource for TableSnapshot {
    fn read(&self, position: &mut Option<OrderedBytes>, budget_bytes: usize, row: &mut dyn FnMut(&Item)) -> bool {
        let after = position.clone();
        let mut bytes = 0;
        for next in self.after(after.as_ref()) {
            if bytes > budget_bytes {
                return true;
            }
            row(next.item());
            bytes += next.item().bytes().len();
            *position = Some(OrderedBytes::new(next.key()));
        }
        false
    }
}

/// What a cluster has committed at one moment, by table and stream.
#[derive(Clone, Debug)]
pub struct Committed {
    /// The version of the catalogue.
    pub catalog: u64,
    /// Identity and counters.
    pub region: RegionRecord,
    /// All tables, with the rows of their partitions in the order of their hashes.
    pub tables: Vec<(Rc<Table>, TableSnapshot)>,
    /// All streams, those of tables that are gone included, with what their shard chains have seen.
    pub streams: Vec<(Rc<ChangeStream>, Vec<Seen>)>,
    /// The transaction ledger, which holds the idempotency tokens.
    pub ledger: TableSnapshot,
}

/// What a shard chain has seen, and what it will see.
#[derive(Clone, Debug)]
pub struct Seen {
    /// Its shards, and a record of every committed change.
    pub history: History,
    /// Records of transactions that have happened and that its partition has not ended. Other changes may come before them, and take
    /// their numbers.
    pub coming: Vec<StreamRecord>,
}

/// A table that is being put back.
#[derive(Debug)]
pub struct Restored {
    table: Table,
    /// A state for each partition, with the first hash it owns.
    shares: Vec<(PartitionHash, State)>,
}

/// Why a table cannot be put back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Misfit {
    /// An item lacks the table's key, or has one of another type.
    Item,
    /// A table of that name or identity is there.
    Table,
}

/// Which state an image shows. As long as it stays the same, another image would differ in nothing but its time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImageVersion {
    catalog: u64,
    /// Counts the changes that leaders have applied.
    changes: u64,
}

impl Restored {
    /// A table with the states of its partitions.
    pub(super) fn new(table: Table, shares: Vec<(PartitionHash, State)>) -> Self {
        Restored { table, shares }
    }

    /// The table, and the states of its partitions.
    pub(super) fn into_parts(self) -> (Table, Vec<(PartitionHash, State)>) {
        (self.table, self.shares)
    }

    /// The table.
    pub fn table(&self) -> &Table {
        &self.table
    }

    /// The table, to be changed; its key and local indexes stay what they are.
    pub fn table_mut(&mut self) -> &mut Table {
        &mut self.table
    }

    /// The rows of its partitions, in the order of their hashes.
    pub fn rows(&self) -> TableSnapshot {
        TableSnapshot::new(self.shares.iter().map(|(first, state)| (*first, state.rows.clone())))
    }

    /// The same rows as those of another table, which has no local indexes.
    pub fn copied(&self, table: Table) -> Restored {
        assert!(table.local_indexes.is_empty(), "entries are not copied");
        let copy = |(first, state): &(PartitionHash, State)| {
            let mut copy = State::new(0);
            copy.rows = state.rows.clone();
            (*first, copy)
        };
        Restored {
            table,
            shares: self.shares.iter().map(copy).collect(),
        }
    }

    /// Gives the table partitions that begin with these hashes, the first of which is zero.
    ///
    /// # Errors
    /// [`Misfit::Item`] if they cannot be a table's.
    pub fn share_out(&mut self, firsts: &[PartitionHash]) -> Result<(), Misfit> {
        if firsts.first() != Some(&PartitionHash(0)) || !firsts.is_sorted_by(|a, b| a < b) {
            return Err(Misfit::Item);
        }
        let former = std::mem::take(&mut self.shares);
        let empty = State::new(self.table.local_indexes.len());
        self.shares = firsts.iter().map(|first| (*first, empty.clone())).collect();
        for row in former.iter().flat_map(|(_, state)| state.rows.iter()) {
            let hash = hash_of(row.key()).ok_or(Misfit::Item)?;
            state_of(&mut self.shares, hash)?.load(&self.table, row.clone());
        }
        Ok(())
    }

    /// Adds an item, in any order, and tells where it sorts. One with the key of an earlier one takes its place.
    ///
    /// # Errors
    /// [`Misfit::Item`]
    pub fn add(&mut self, item: Item) -> Result<OrderedBytes, Misfit> {
        let key = self.table.row_key(item.attributes()).ok_or(Misfit::Item)?;
        let state = state_of(&mut self.shares, key.hash)?;
        state.load(&self.table, Row::stored(&self.table, key.bytes.as_bytes(), item));
        Ok(key.bytes)
    }

    /// Takes out the item of a key, if there is one, and tells where it sorted.
    ///
    /// # Errors
    /// [`Misfit::Item`]
    pub fn remove(&mut self, key: &Item) -> Result<OrderedBytes, Misfit> {
        let key = self.table.row_key(key.attributes()).ok_or(Misfit::Item)?;
        state_of(&mut self.shares, key.hash)?.unload(&self.table, key.bytes.as_bytes());
        Ok(key.bytes)
    }
}

/// The state that owns a hash.
fn state_of(shares: &mut [(PartitionHash, State)], hash: PartitionHash) -> Result<&mut State, Misfit> {
    let at = shares.partition_point(|(first, _)| *first <= hash);
    let share = shares.get_mut(at.saturating_sub(1));
    share.map(|(_, state)| state).ok_or(Misfit::Item)
}

impl Cluster {
    /// Everything committed, as the trees that hold it: a pointer for each partition. Later writes do not change it.
    pub fn committed(&self, seed: u64) -> Committed {
        let (generator, [next_table, next_index, next_stream]) = self.admin.counters();
        let kept = |table: &Table| match table.status {
            TableStatus::Creating | TableStatus::Updating | TableStatus::Active => true,
            TableStatus::Deleting => false,
        };
        let tables = self.admin.catalog().after(None).filter(|table| kept(table));
        let streams = self.admin.catalog().streams().iter();
        let mut shard_chains: OrderedMap<StreamId, Vec<&ShardChain>> = OrderedMap::new();
        for shard_chain in self.shard_chains() {
            shard_chains
                .get_or_insert_with(shard_chain.stream(), Vec::new)
                .push(shard_chain);
        }
        Committed {
            catalog: self.admin.catalog().version(),
            ledger: self
                .ledger_leader()
                .map(Replica::rows)
                .cloned()
                .unwrap_or_default()
                .into(),
            region: RegionRecord {
                seed,
                generator,
                next_table,
                next_index,
                next_stream,
                now_ms: self.now().whole_ms(),
            },
            tables: tables.map(|table| (Rc::clone(table), self.rows(table))).collect(),
            streams: streams
                .map(|stream| {
                    let own = shard_chains.remove(&stream.id).unwrap_or_default();
                    (Rc::clone(stream), self.seen(own))
                })
                .collect(),
        }
    }

    /// Which state an image would show now. Reads do not change it, nor do writes that are refused.
    pub fn image_version(&self) -> ImageVersion {
        ImageVersion {
            catalog: self.admin.catalog().version(),
            changes: self.changes,
        }
    }

    /// Every table that is not being dropped, with its committed rows. Later writes do not change it.
    pub fn image(&self, seed: u64) -> RegionImage {
        let Committed {
            catalog: _,
            ledger: _,
            region,
            tables,
            streams,
        } = self.committed(seed);
        let now = self.now();
        RegionImage {
            region,
            tables: tables
                .into_iter()
                .map(|(table, rows)| TableImage {
                    table,
                    rows: Box::new(rows),
                })
                .collect(),
            streams: streams
                .into_iter()
                .map(|(stream, seen)| {
                    let whole = |Seen { mut history, coming }| {
                        for record in coming {
                            history.next = record.number.next();
                            Rc::make_mut(&mut history.records).push_back(record);
                        }
                        history.trim(now);
                        history
                    };
                    let histories = seen.into_iter().map(whole).collect();
                    StreamImage { stream, histories }
                })
                .collect(),
        }
    }

    /// All that the shard chains of a stream have seen, and what the leaders have committed that has not reached them.
    fn seen(&self, shard_chains: Vec<&ShardChain>) -> Vec<Seen> {
        let mut seen: Vec<Seen> = shard_chains
            .into_iter()
            .map(|shard_chain| {
                let reads = shard_chain.subscription().and_then(|subscription| {
                    let most_advanced = self.most_advanced(self.partition(subscription.route().partition)?)?;
                    Some((
                        most_advanced.committed_after(subscription.received()?),
                        self.ends(most_advanced),
                    ))
                });
                let (committed, ends) = reads.unwrap_or_default();
                let history = shard_chain.history_with(&committed, self.now());
                let coming = match ends.as_slice() {
                    [] => Vec::new(),
                    ends => shard_chain.records_after(&history, ends, self.now()),
                };
                Seen { history, coming }
            })
            .collect();
        sort::by_key(&mut seen, |seen| seen.history.first_hash);
        seen
    }

    /// The committed rows of a table, by partition.
    pub(super) fn rows(&self, table: &Table) -> TableSnapshot {
        self.shares(TableOrIndex::table(table.id), |leader| self.settled(leader))
    }

    /// The committed rows of what a read walks, by partition: those of a table, or the entries of an index as far as it has followed.
    pub fn walked(&self, table: &Table, source: Source) -> TableSnapshot {
        match source {
            Source::Table => self.rows(table),
            Source::Local(position) => self.shares(TableOrIndex::table(table.id), |leader| {
                leader.locals().get(position).cloned().unwrap_or_default()
            }),
            Source::Global(index) | Source::Vector(index) => {
                self.shares(TableOrIndex::index(table.id, index), |leader| leader.rows().clone())
            }
        }
    }

    fn shares(&self, of: TableOrIndex, rows: impl Fn(&Replica) -> Tree<Row>) -> TableSnapshot {
        let partitions = self.admin.layout().get(of);
        let partitions = partitions.map(|partitions| partitions.all()).unwrap_or_default();
        let snapshot = |partition: &Partition| Some((partition.first, rows(self.most_advanced(partition)?)));
        TableSnapshot::new(partitions.iter().filter_map(snapshot))
    }

    /// The rows of a partition, with every transaction that it has prepared at its end: an image is taken between two messages,
    /// when a transaction may have been committed by some partitions and not yet by others. The ledger knows which have happened.
    fn settled(&self, leader: &Replica) -> Tree<Row> {
        let mut rows = leader.rows().clone();
        for prepared in leader.prepared() {
            if !self.has_happened(prepared) {
                continue;
            }
            for change in &prepared.changes {
                match &change.after {
                    Some(row) => drop(rows.insert(row.clone())),
                    None => drop(rows.remove(change.key())),
                }
            }
        }
        rows
    }

    /// The ends, as they will be, of transactions that have happened and that a partition has still prepared.
    fn ends(&self, leader: &Replica) -> Vec<Rc<Entry>> {
        let happened = leader.prepared().iter().filter(|prepared| self.has_happened(prepared));
        let end = |prepared| {
            Rc::new(Entry {
                sequence: leader.applied().next(),
                ballot: Ballot::NONE,
                previous: Ballot::NONE,
                origin: None,
                change: Change::Commit(Rc::clone(prepared)),
            })
        };
        happened.map(end).collect()
    }

    fn has_happened(&self, prepared: &Prepared) -> bool {
        let row = self
            .ledger_leader()
            .and_then(|leader| leader.rows().get(prepared.record.as_bytes()));
        let record = row.and_then(|row| Record::read(row.item()));
        record.is_some_and(|record| {
            record.transaction == prepared.transaction
                && matches!(record.progress, Progress::Committing | Progress::Finished(_))
        })
    }

    /// Goes on at `now` from where another cluster was when its image was taken, with identifiers that must not be used twice.
    pub fn resume(&mut self, record: &RegionRecord, now: Time) {
        self.step(now);
        let next = [record.next_table, record.next_index, record.next_stream];
        self.admin.resume(record.seed, record.generator, next);
    }

    /// Begins to put a table back. Nothing is seen of it before [`Cluster::restore`].
    pub fn begin_restore(&self, table: Table) -> Restored {
        let empty = State::new(table.local_indexes.len());
        let shares = self.admin.shares();
        let shares = shares.into_iter().map(|first| (first, empty.clone())).collect();
        Restored { table, shares }
    }

    /// Puts a table back, with its name and identity. Its global indexes are complete once everything due has been delivered.
    ///
    /// # Errors
    /// [`Misfit::Table`]
    pub fn restore(&mut self, restored: Restored) -> Result<(), Misfit> {
        let Restored { table, shares } = restored;
        let clashes = |known: &Table| known.name == table.name || known.id == table.id;
        if self.admin.catalog().after(None).any(|known| clashes(known)) {
            return Err(Misfit::Table);
        }
        let mut effects = Vec::new();
        let mut out = Output {
            runtime: &mut self.runtime,
            effects: &mut effects,
        };
        self.admin.restore(&table, &shares, &mut out);
        self.apply_effects(effects);
        self.drain(self.now());
        Ok(())
    }

    /// Puts a stream back, behind its table. Its records go on where its table's partitions are what they were.
    pub fn restore_stream(&mut self, stream: ChangeStream, histories: Vec<History>) {
        let mut effects = Vec::new();
        let mut out = Output {
            runtime: &mut self.runtime,
            effects: &mut effects,
        };
        self.admin.restore_stream(stream, histories, &mut out);
        self.apply_effects(effects);
        self.drain(self.now());
    }
}
