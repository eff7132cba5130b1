//! Snapshots of a cluster's committed state: the input of persistence, snapshot files, backups and live queries.
//!
//! A snapshot has what the leaders have committed, with each transaction whole or not at all, and costs a pointer per partition. It has no
//! indexes: they are derived from the rows.

use super::Cluster;
use super::changes::ChangedTables;
use super::consumers::stream::{ShardChain, retained_from};
use super::topology::{Partition, TableOrIndex};
use super::transaction::ledger::{Progress, Record};
use crate::replica::{Ballot, Change, Entry, Prepared, Replica};
use crate::request::plan::Source;
use crate::rows::TableSnapshot;
use crate::sort;
use crate::store::snapshot::{RegionImage, RegionRecord, StreamImage, TableImage};
use crate::table::{ChangeStream, History, RecordNumber, StreamRecord, Table, TableStatus};
use std::rc::Rc;

/// The committed state of a cluster at one point in time.
#[derive(Clone, Debug)]
pub struct Committed {
    /// The version of the catalogue.
    pub catalog: u64,
    /// The seed and the id counters.
    pub region: RegionRecord,
    /// All tables that are not being deleted.
    pub tables: Vec<(Rc<Table>, TableSnapshot)>,
    /// All streams, including those of deleted tables.
    pub streams: Vec<(Rc<ChangeStream>, Vec<ShardChainSnapshot>)>,
    /// The transaction ledger, which holds the idempotency tokens.
    pub ledger: TableSnapshot,
}

/// The committed state of one shard chain of a stream.
#[derive(Clone, Debug)]
pub struct ShardChainSnapshot {
    /// Its shards, and a record of every committed change.
    pub history: History,
    /// Records of committed transactions that the partition has not applied yet. Their sequence numbers are provisional: other changes
    /// may be applied first.
    pub provisional: Vec<StreamRecord>,
    /// The number of the first record that the shard chain itself has yet to make.
    pub recorded: RecordNumber,
}

/// Identifies a committed state. Snapshots with equal versions differ only in their time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImageVersion {
    catalog: u64,
    /// Counts the changes that leaders have applied.
    changes: u64,
}

impl Cluster {
    /// Whether a table was ever created, even if it has been deleted.
    pub fn has_had_tables(&self) -> bool {
        let (_, [next_table, ..]) = self.admin.counters();
        next_table > 0
    }

    /// The committed state. Later writes do not change it.
    pub fn committed(&self, seed: u64) -> Committed {
        self.committed_part(seed, &ChangedTables::All)
    }

    /// The same with only these tables and their streams.
    pub fn committed_part(&self, seed: u64, changed: &ChangedTables) -> Committed {
        let (generator, [next_table, next_index, next_stream]) = self.admin.counters();
        let catalog = self.admin.catalog();
        let tables = changed.tables(self).into_iter().filter(|table| match table.status {
            TableStatus::Creating | TableStatus::Updating | TableStatus::Active => true,
            TableStatus::Deleting => false,
        });
        let streams = changed.streams(self).into_iter().map(|stream| {
            let chains = self
                .shard_chains_of(stream.table)
                .filter(|chain| chain.stream() == stream.id);
            let mut chains: Vec<_> = chains.map(|chain| ShardChainSnapshot::of(chain, self)).collect();
            sort::by_key(&mut chains, |chain| chain.history.first_hash);
            (Rc::clone(stream), chains)
        });
        let ledger = self.ledger_leader().map(|leader| leader.rows().clone());
        Committed {
            catalog: catalog.version(),
            ledger: ledger.unwrap_or_default().into(),
            region: RegionRecord {
                seed,
                generator,
                next_table,
                next_index,
                next_stream,
                now_ms: self.date().whole_ms(),
            },
            tables: (tables.map(|table| (Rc::clone(table), self.snapshot(table, Source::Table)))).collect(),
            streams: streams.collect(),
        }
    }

    /// The version of the committed state. Reads and rejected writes do not change it.
    pub fn image_version(&self) -> ImageVersion {
        ImageVersion {
            catalog: self.admin.catalog().version(),
            changes: self.changes,
        }
    }

    /// The committed state, as the content of a snapshot file.
    pub fn image(&self, seed: u64) -> RegionImage {
        let committed = self.committed(seed);
        let tables = committed
            .tables
            .into_iter()
            .filter(|(table, _)| !table.is_unfilled())
            .map(|(table, rows)| TableImage { table, rows });
        let history = |ShardChainSnapshot {
                           mut history,
                           provisional,
                           ..
                       }| {
            for record in provisional {
                history.next = record.number.next();
                Rc::make_mut(&mut history.records).push_back(record);
            }
            history.trim(self.retention_date());
            history
        };
        let streams = committed.streams.into_iter().map(|(stream, chains)| StreamImage {
            stream,
            histories: chains.into_iter().map(history).collect(),
        });
        RegionImage {
            region: committed.region,
            tables: tables.collect(),
            streams: streams.collect(),
            retained_from: retained_from(self.retention_date()),
        }
    }

    /// The committed rows of a table, or the entries of one of its indexes as far as they have been propagated.
    pub fn snapshot(&self, table: &Table, source: Source) -> TableSnapshot {
        let owner = match source {
            Source::Table | Source::Local(_) => TableOrIndex::table(table.id),
            Source::Global(index) | Source::Vector(index) => TableOrIndex::index(table.id, index),
        };
        let partitions = self.admin.layout().get(owner);
        let partitions = partitions.map(|partitions| partitions.all()).unwrap_or_default();
        let snapshot = |partition: &Partition| {
            let leader = self.most_advanced(partition)?;
            let mut rows = match source {
                Source::Local(position) => leader.locals().get(position).cloned().unwrap_or_default(),
                Source::Table | Source::Global(_) | Source::Vector(_) => leader.rows().clone(),
            };
            if source == Source::Table {
                for change in decided(leader, self).flat_map(|prepared| &prepared.changes) {
                    rows.apply(change.key(), change.before.as_ref(), change.after.clone(), None);
                }
            }
            Some((partition.first, rows))
        };
        TableSnapshot::new(partitions.iter().filter_map(snapshot))
    }
}

/// The transactions that a partition still holds as prepared although the ledger has their commit decision. A snapshot is taken between two
/// messages, when other partitions may have applied them already, so it includes them.
fn decided<'a>(leader: &'a Replica, cluster: &'a Cluster) -> impl Iterator<Item = &'a Rc<Prepared>> {
    leader.prepared().iter().filter(|prepared| {
        let row = (cluster.ledger_leader()).and_then(|ledger| ledger.rows().added().get(prepared.record.as_bytes()));
        row.and_then(|row| Record::read(row.item())).is_some_and(|record| {
            record.transaction == prepared.transaction
                && matches!(record.progress, Progress::Committing | Progress::Finished(_))
        })
    })
}

/// The replica that has the most of the log that a shard chain reads.
fn source_of<'a>(chain: &ShardChain, cluster: &'a Cluster) -> Option<&'a Replica> {
    cluster.most_advanced(cluster.partition(chain.subscription()?.route().partition)?)
}

/// Assigns the current time to the stream records that a commit batch stores before their shard chains have created them.
pub fn fix_record_times(cluster: &mut Cluster) {
    if cluster.latest_catalog().streams().is_empty() {
        return;
    }
    let mut cursor = std::mem::take(&mut cluster.record_times);
    let last_unreceived = |chain: &ShardChain| {
        let last = source_of(chain, cluster)?.applied();
        (chain.subscription()?.received()? < last).then_some((chain.id(), last))
    };
    let chains = cursor.advance(cluster).shard_chains(cluster).into_iter();
    let (last_entries, now): (Vec<_>, _) = (chains.filter_map(last_unreceived).collect(), cluster.date());
    cluster.record_times = cursor;
    for (id, last) in last_entries {
        if let Some(chain) = cluster.consumers.shard_chains.get_mut(id) {
            chain.fix_times(last, now);
        }
    }
}

impl ShardChainSnapshot {
    /// Includes the log entries that are committed but have not reached the shard chain.
    fn of(chain: &ShardChain, cluster: &Cluster) -> Self {
        let unread = chain.subscription().and_then(|subscription| {
            let leader = source_of(chain, cluster)?;
            let commits = decided(leader, cluster).map(|prepared| {
                Rc::new(Entry {
                    sequence: leader.applied().next(),
                    ballot: Ballot::NONE,
                    previous: Ballot::NONE,
                    origin: None,
                    change: Change::Commit(Rc::clone(prepared)),
                })
            });
            let commits: Vec<Rc<Entry>> = commits.collect();
            Some((leader.committed_after(subscription.received()?), commits))
        });
        let (committed, commits) = unread.unwrap_or_default();
        let history = chain.history_with(&committed, cluster.date());
        let provisional = match commits.as_slice() {
            [] => Vec::new(),
            commits => chain.records_after(&history, commits, cluster.date()),
        };
        ShardChainSnapshot {
            history,
            provisional,
            recorded: chain.history().next,
        }
    }
}
