//! The state of a region as of one commit batch, and the read-only region that can be built from it.

use super::Journal;
use super::journal::{StoredStream, StoredTable};
use crate::cluster::backup::{self, PitrHistory, jobs};
use crate::cluster::{ChangedTables, Cluster, TableBuilder, paging};
use crate::error::Error;
use crate::executor::{MemoryEstimate, is_eventual_read};
use crate::region::{Region, RegionOptions};
use crate::request::plan::{Get, Source, Walk, Work};
use crate::rows::{Rebase, TableSnapshot};
use crate::runs::Eras;
use crate::table::{Backup, ChangeStream, History, Recovery, Table, TableId, TableStatus, Transfer};
use crate::time::Time;
use std::rc::Rc;

/// The memory of an index entry or a stream record in the built region. Rows and items are shared.
const ENTRY_BYTES: usize = 256;
/// Less than this fits in the memory that is reserved for responses.
const RESERVED_BYTES: usize = 1024 * 1024;

/// A pointer for each table, partition and stream. Stream records and PITR history are not held, because every write would then copy them.
/// Both only grow at their end, so they are taken from the live region and cut off.
#[derive(Debug)]
pub(super) struct StoredState {
    time: Time,
    /// The open second of the PITR histories. It also advances in the tables that a batch skips.
    second: u64,
    /// Whether it has only the tables and streams that may differ from the previous state. It must then be [applied](StoredState::apply).
    is_partial: bool,
    /// By id, like the streams.
    tables: Vec<TableState>,
    streams: Vec<(Rc<ChangeStream>, Vec<History>)>,
    transfers: Vec<Rc<Transfer>>,
}

#[derive(Debug)]
struct TableState {
    table: Rc<Table>,
    /// Present for a backup.
    backup: Option<Rc<Backup>>,
    rows: TableSnapshot,
    recovery: Option<Recovery>,
    /// [`PitrHistory::epoch`] and [`PitrHistory::current_second`] of its PITR history.
    position: (u64, u64),
}

impl StoredState {
    /// The state of the batch that the journal has just written.
    pub fn of(journal: &Journal, region: &Region) -> Self {
        let mut state = StoredState {
            time: region.date(),
            second: region.cluster().backups().open_second(),
            is_partial: false,
            tables: Vec::new(),
            streams: Vec::new(),
            transfers: Vec::new(),
        };
        let stream = |stored: &StoredStream| (Rc::clone(&stored.stream), stored.histories.clone());
        if let ChangedTables::Only(ids) = &journal.compared {
            let streams = journal.compared_streams.iter().filter_map(|id| journal.streams.get(id));
            state
                .tables
                .extend(ids.iter().filter_map(|id| journal.tables.get(id)).map(TableState::of));
            state.streams.extend(streams.map(stream));
            state.is_partial = true;
        } else {
            state.tables.extend(journal.tables.values().map(TableState::of));
            state.streams.extend(journal.streams.values().map(stream));
            state.transfers.clone_from(&journal.transfers);
        }
        state
    }

    /// Advances to the state of the next batch.
    pub fn apply(&mut self, next: StoredState) {
        if !next.is_partial {
            *self = next;
            return;
        }
        (self.time, self.second) = (next.time, next.second);
        for table in next.tables {
            if let Some(own) = self.position(table.table.id).and_then(|at| self.tables.get_mut(at)) {
                *own = table;
            }
        }
        for stream in next.streams {
            let at = self.streams.binary_search_by_key(&stream.0.id, |(own, _)| own.id);
            if let Some(own) = at.ok().and_then(|at| self.streams.get_mut(at)) {
                *own = stream;
            }
        }
    }

    fn position(&self, table: TableId) -> Option<usize> {
        self.tables.binary_search_by_key(&table, |state| state.table.id).ok()
    }

    /// Moves its rows to a new checkpoint, after those of the journal.
    pub fn rebase(&mut self, rebase: &Rebase, journal: &Journal) {
        for state in &mut self.tables {
            // A checkpoint detaches each backup, so its earlier base has no successor, and would keep obsolete segments stored.
            match journal.tables.get(&state.table.id).filter(|_| state.backup.is_some()) {
                Some(stored) => state.rows = stored.rows.clone(),
                None => rebase.snapshot(&mut state.rows),
            }
        }
    }

    /// Whether work only reads items that have not changed since this state.
    pub fn has_result(&self, cluster: &Cluster, work: &Work) -> bool {
        // A replica that lags may show an unstored write that a later one has undone.
        if is_eventual_read(work) && paging::may_lag(cluster) {
            return false;
        }
        let versions = |table: &Rc<Table>, source| {
            let state = self.tables.get(self.position(table.id)?);
            let stored = &state.filter(|state| reads_alike(&state.table, table, source))?.rows;
            let rows = cluster.snapshot(table, Source::Table);
            let is_comparable = rows.is_partitioned_like(stored) && Rc::ptr_eq(rows.base()?, stored.base()?);
            (is_comparable && table.global.is_none()).then_some((stored, rows))
        };
        let get = |get: &Get| {
            let key = get.key.bytes.as_bytes();
            versions(&get.table, Source::Table).is_some_and(|(stored, rows)| {
                (stored.owner(key).zip(rows.owner(key))).is_some_and(|(stored, rows)| rows.has_same_row(stored, key))
            })
        };
        let walk = |walk: &Walk| {
            // Any row may have an entry in a range of an index.
            let is_read = |key: &[u8]| !matches!(walk.source, Source::Table) || walk.range.contains(key);
            versions(&walk.table, walk.source).is_some_and(|(stored, rows)| {
                !rows
                    .changes_since(stored)
                    .iter()
                    .any(|change| is_read(change.row.key()))
            })
        };
        match work {
            Work::Get(own) => get(own),
            Work::BatchGet(gets) => gets.iter().all(get),
            Work::Walk(own) => walk(own),
            Work::Walks(_)
            | Work::TransactGet(_)
            | Work::Write(_)
            | Work::BatchWrite(_)
            | Work::TransactWrite(_)
            | Work::Shard(_)
            | Work::Control(_)
            | Work::Answer => false,
        }
    }

    /// Builds the region that recovery would give, except that no item expires in it. `live` is the region with the unpersisted changes.
    ///
    /// # Errors
    /// ServiceUnavailable if there is no memory for its indexes.
    pub fn region(&self, live: &Region) -> Result<Region, Error> {
        let bytes = self.memory_bytes(live);
        live.executor.memory().check(if bytes < RESERVED_BYTES {
            MemoryEstimate::Read
        } else {
            MemoryEstimate::Grow(bytes)
        })?;
        let committed = live.executor.committed();
        let mut region = Region::new(RegionOptions {
            origin: live.executor.origin().clone(),
            seed: live.executor.seed(),
            memory: Rc::clone(live.executor.memory()),
            ..RegionOptions::default()
        });
        let cluster = region.cluster_mut();
        paging::share_pager(cluster, live.cluster());
        cluster.set_lead(live.now(), live.cluster().calendar().lead);
        cluster.resume(&committed.region, live.now());
        cluster.load_clock_steps(live.cluster().clock_steps().clone());
        backup::pause_ttl(cluster);
        for state in &self.tables {
            if let Some(backup) = &state.backup {
                backup::load_backup(cluster, Rc::clone(backup), state.rows.clone());
                continue;
            }
            let restored = cluster.restore(TableBuilder::with_rows(Table::clone(&state.table), state.rows.clone()));
            restored.map_err(|_| Error::InternalServerError)?;
            if let Some((recovery, history)) = state.history(live, self.time, self.second) {
                backup::load_history(cluster, state.table.id, recovery, history);
            }
        }
        for transfer in &self.transfers {
            jobs::publish(cluster, Rc::clone(transfer));
        }
        for (stream, histories) in &self.streams {
            let own = committed.streams.iter().filter(|(known, _)| known.id == stream.id);
            let present: Vec<&History> = own.flat_map(|(_, chains)| chains).map(|chain| &chain.history).collect();
            let histories = histories.iter().map(|stored| with_records(stored, &present));
            cluster.restore_stream(ChangeStream::clone(stream), histories.collect());
        }
        paging::share_schedule(cluster, live.cluster());
        region.executor.mark_persisted();
        Ok(region)
    }

    fn memory_bytes(&self, live: &Region) -> usize {
        let entries = self.tables.iter().map(|TableState { table, rows, .. }| {
            let indexes = table.local_indexes.len() + table.fed_indexes().count();
            indexes.saturating_mul(rows.partitions().map(|rows| rows.overlay_len()).sum())
        });
        let records = live.cluster().shard_chains().map(|chain| chain.history().records.len());
        let count = entries.chain(records).fold(0, usize::saturating_add);
        count.saturating_mul(ENTRY_BYTES)
    }
}

/// Whether a read gets the same response under a stored definition as under the current one. Items do not depend on the status of an
/// index, for example.
fn reads_alike(stored: &Rc<Table>, table: &Rc<Table>, source: Source) -> bool {
    Rc::ptr_eq(stored, table)
        || (stored.id, source) == (table.id, Source::Table)
            && matches!(stored.status, TableStatus::Active | TableStatus::Updating)
            && stored.global.is_none()
            // They decide on access.
            && (&stored.policy, &stored.tags) == (&table.policy, &table.tags)
}

impl TableState {
    fn of(stored: &StoredTable) -> Self {
        TableState {
            table: Rc::clone(&stored.table),
            backup: stored.backup.clone(),
            rows: stored.rows.clone(),
            recovery: stored.recovery,
            position: (stored.history.epoch, stored.history.second),
        }
    }

    /// Its PITR history up to `time`. If an unstored change has discarded that history, it begins at `time`.
    fn history(&self, live: &Region, time: Time, open_second: u64) -> Option<(Recovery, PitrHistory)> {
        let recovery = self.recovery?;
        let (epoch, second) = self.position;
        let history = live
            .cluster()
            .backups()
            .history(self.table.id)
            .filter(|history| history.epoch() == epoch);
        Some(match history {
            Some(history) => (
                recovery,
                history.truncated(second.max(Eras::tick(Eras::era(second), open_second))),
            ),
            None => {
                let since_ms = time.whole_ms();
                let history = PitrHistory::new(epoch, since_ms / 1000, self.rows.clone());
                (Recovery { since_ms, ..recovery }, history)
            }
        })
    }
}

/// A stored shard chain, with those of its present records that it had then.
fn with_records(stored: &History, present: &[&History]) -> History {
    let mut history = stored.clone();
    if let Some(present) = present.iter().find(|present| present.lane() == stored.lane()) {
        let records = present.records.iter().take_while(|record| record.number < stored.next);
        history.records = Rc::new(records.cloned().collect());
        history.stored = present.stored.clone();
        history.trimmed = present.trimmed;
    }
    history
}
