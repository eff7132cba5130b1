//! The journal's side of a region: what of it is stored, and what is not yet.
//!
//! A group is the difference between what the region has committed now and what it had when the group before was taken. Both are held as
//! copy-on-write trees, so that finding the difference costs what has changed. Replicas, elections and transactions leave no mark
//! of their own: a transaction is in a group whole or not at all, because what is committed is read with every transaction at its end.

mod checkpoint;
mod dedup;
mod fallback;
mod history;
mod pages;
mod recovery;
mod stored_state;
mod subscriptions;

pub use checkpoint::Checkpoint;
pub use dedup::KeptAnswers;
pub use fallback::Fallback;
pub use recovery::{Groups, Order, Replay};
pub use subscriptions::{SubscriptionKey, Subscriptions};

use crate::cluster::{Committed, Seen, even_shares, token_of};
use crate::global::StoredVersions;
use crate::ordered::OrderedMap;
use crate::region::Region;
use crate::rows::TableSnapshot;
use crate::store::Corrupt;
use crate::store::page::PageEntry;
use crate::store::records::RecordWriter;
use crate::store::snapshot::RegionRecord;
use crate::table::{
    Backup, ChangeStream, History, RecordNumber, Recovery, StreamId, StreamRecord, Table, TableId, Transfer,
};
use crate::time::Time;
use history::StoredPast;
use pages::Pages;
use std::rc::Rc;

/// What is stored of a region, and where.
#[derive(Debug, Default)]
pub struct Journal {
    region: Option<RegionRecord>,
    /// The version of the catalogue that the last group had.
    catalog: Option<u64>,
    tables: OrderedMap<TableId, StoredTable>,
    streams: OrderedMap<StreamId, StoredStream>,
    /// Exports and imports.
    transfers: Vec<Rc<Transfer>>,
    /// The transaction ledger, for its idempotency tokens.
    ledger: TableSnapshot,
    /// Answers to calls of other tabs.
    pub answers: KeptAnswers,
    /// The positions of named stream subscriptions.
    pub subscriptions: Subscriptions,
    /// When rows of global tables were written.
    versions: StoredVersions,
    /// The time of the opening, if its clock was behind the stored PITR history and no group says so yet.
    set_back: Option<Time>,
}

/// What is stored of a table, or of a backup, whose rows are stored as a table's.
#[derive(Debug)]
struct StoredTable {
    table: Rc<Table>,
    /// The backup, if it is one.
    backup: Option<Rc<Backup>>,
    /// The rows of its partitions, in the order of their hashes.
    rows: TableSnapshot,
    pages: Pages,
    recovery: Option<Recovery>,
    past: StoredPast,
}

/// What is stored of a stream.
#[derive(Debug)]
struct StoredStream {
    stream: Rc<ChangeStream>,
    /// Its shard chains, without their records: whoever holds those makes the next write copy them all.
    histories: Vec<History>,
    /// What it will record of transactions that have happened.
    coming: Vec<StreamRecord>,
    pages: Vec<PageEntry>,
    /// By shard chain, the number of the first change that is in no page.
    paged: Vec<(u32, RecordNumber)>,
}

impl Journal {
    /// Nothing is stored: the first group, or the first checkpoint, has everything.
    pub fn new() -> Self {
        Journal::default()
    }

    /// Writes what has changed since the group before, to be stored as the next one. Returns false if nothing has.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn take(&mut self, region: &Region, out: &mut RecordWriter) -> Result<bool, Corrupt> {
        let committed = region.executor.committed();
        let before = out.len();
        if let Some(time) = self.set_back.take() {
            out.set_back(time);
        }
        self.write_region(&committed.region, out)?;
        if self.catalog != Some(committed.catalog) {
            // A backup begins with what its table was in the group before.
            self.write_backups(region, out)?;
            self.write_dropped(region, &committed, out);
            self.write_transfers(region, out)?;
            self.catalog = Some(committed.catalog);
        }
        for (table, rows) in committed.tables {
            self.write_table(region, table, rows, out)?;
        }
        self.versions.write_changes(&region.global, out);
        for (stream, seen) in committed.streams {
            self.write_stream(stream, seen, out)?;
        }
        // The ledger has a transaction's commit decision from the moment that its rows are among the committed ones.
        let decided = committed.ledger.changes_since(&self.ledger);
        for token in decided
            .iter()
            .filter_map(|change| token_of(change.after?, region.now()))
        {
            out.token(&token)?;
        }
        self.ledger = committed.ledger;
        self.subscriptions.take(out)?;
        let has_changed = out.len() > before;
        if has_changed {
            self.answers.take(out);
            out.time(region.now());
            for (id, stored) in self.streams.iter() {
                stored.coming.iter().for_each(|record| out.coming(*id, record));
            }
        }
        Ok(has_changed)
    }

    /// Takes everything that the region has for stored, in a checkpoint that is to begin before anything changes: a region that comes from
    /// elsewhere would be one group as large as itself.
    pub fn adopt(&mut self, region: &Region) {
        let committed = region.executor.committed();
        self.region = Some(committed.region);
        self.catalog = Some(committed.catalog);
        self.ledger = committed.ledger;
        self.tables = OrderedMap::new();
        for (table, rows) in committed.tables {
            let recovery = region.executor.cluster.recoveries().get(&table.id).copied();
            let mut stored = StoredTable::new(table);
            stored.rows = rows;
            stored.recovery = recovery;
            stored.past = region
                .executor
                .cluster
                .past(stored.table.id)
                .map(StoredPast::of)
                .unwrap_or_default();
            self.tables.insert(stored.table.id, stored);
        }
        for (backup, rows) in region.executor.cluster.backups() {
            let mut stored = StoredTable::new(Rc::new(backup.rows_table()));
            stored.backup = Some(Rc::clone(backup));
            stored.rows = rows.clone();
            self.tables.insert(backup.rows, stored);
        }
        self.transfers = region.executor.cluster.transfers().to_vec();
        self.subscriptions.adopt();
        self.versions = StoredVersions::of(&region.global);
        self.set_back = None;
        self.streams = OrderedMap::new();
        for (stream, seen) in committed.streams {
            let mut stored = StoredStream::new(stream);
            stored.follow(seen);
            self.streams.insert(stored.stream.id, stored);
        }
    }

    /// Those that are too old by now are left out by the next checkpoint.
    fn write_transfers(&mut self, region: &Region, out: &mut RecordWriter) -> Result<(), Corrupt> {
        let now = region.executor.cluster.transfers();
        for transfer in now {
            let known = self.transfers.binary_search_by_key(&transfer.id, |known| known.id);
            let known = known.ok().and_then(|at| self.transfers.get(at));
            if known.is_none_or(|known| !Rc::ptr_eq(known, transfer) && known != transfer) {
                out.transfer(transfer)?;
            }
        }
        self.transfers = now.to_vec();
        Ok(())
    }

    fn write_region(&mut self, now: &RegionRecord, out: &mut RecordWriter) -> Result<(), Corrupt> {
        // Time alone is no change: it is told with the next one.
        let is_known = self.region.as_ref().is_some_and(|known| {
            RegionRecord {
                now_ms: known.now_ms,
                ..now.clone()
            } == *known
        });
        if !is_known {
            out.region(now)?;
            self.region = Some(now.clone());
        }
        Ok(())
    }

    fn write_backups(&mut self, region: &Region, out: &mut RecordWriter) -> Result<(), Corrupt> {
        for (backup, rows) in region.executor.cluster.backups() {
            if self.tables.contains_key(&backup.rows) {
                continue;
            }
            let origin = self
                .tables
                .get(&backup.table.id)
                .filter(|origin| origin.rows.has_partitions());
            out.backup(backup, origin.map(|origin| origin.table.id))?;
            let mut stored = StoredTable::new(Rc::new(backup.rows_table()));
            stored.backup = Some(Rc::clone(backup));
            match origin {
                Some(origin) => {
                    stored.rows.clone_from(&origin.rows);
                    stored.pages = origin.pages.clone();
                }
                None => {
                    write_shares(backup.rows, rows, out);
                    stored.rows = TableSnapshot::default().partitioned_like(rows);
                }
            }
            stored.write_rows(rows.clone(), out);
            self.tables.insert(backup.rows, stored);
        }
        Ok(())
    }

    /// Tables go before others come: a new one may have the name of one that is gone.
    fn write_dropped(&mut self, region: &Region, committed: &Committed, out: &mut RecordWriter) {
        self.tables.retain(|id, stored| {
            let stays = match &stored.backup {
                None => committed.tables.iter().any(|(table, _)| table.id == *id),
                Some(_) => region.executor.cluster.backups().any(|(backup, _)| backup.rows == *id),
            };
            if !stays {
                out.dropped(*id);
            }
            stays
        });
        self.streams.retain(|id, _| {
            let stays = committed.streams.iter().any(|(stream, _)| stream.id == *id);
            if !stays {
                out.forgotten(*id);
            }
            stays
        });
    }

    fn write_table(
        &mut self,
        region: &Region,
        table: Rc<Table>,
        rows: TableSnapshot,
        out: &mut RecordWriter,
    ) -> Result<(), Corrupt> {
        let id = table.id;
        let stored = self
            .tables
            .get_or_insert_with(id, || StoredTable::new(Rc::clone(&table)));
        if !stored.rows.has_partitions() {
            out.table(&table)?;
            write_shares(id, &rows, out);
            stored.rows = TableSnapshot::default().partitioned_like(&rows);
        } else if !Rc::ptr_eq(&stored.table, &table) && stored.table != table {
            out.table(&table)?;
        }
        stored.table = table;
        let history = region
            .executor
            .cluster
            .recoveries()
            .get(&id)
            .copied()
            .zip(region.executor.cluster.past(id));
        stored.write_history(rows, history, region.now(), out);
        Ok(())
    }

    fn write_stream(
        &mut self,
        stream: Rc<ChangeStream>,
        seen: Vec<Seen>,
        out: &mut RecordWriter,
    ) -> Result<(), Corrupt> {
        let id = stream.id;
        let mut is_new = false;
        let stored = self.streams.get_or_insert_with(id, || {
            is_new = true;
            StoredStream::new(Rc::clone(&stream))
        });
        if is_new || !is_same(&stored.stream, &stream) {
            out.stream(&stream)?;
        }
        for Seen { history, .. } in &seen {
            let known = stored.histories.iter().find(|known| known.lane() == history.lane());
            let stored_up_to = known.map_or(RecordNumber::ZERO, |known| known.next);
            let new = history.records.partition_point(|record| record.number < stored_up_to);
            let new = history.records.range(new..);
            // Whoever reads the changes back knows the number after the last.
            let next = new.clone().last().map_or(stored_up_to, |record| record.number.next());
            if known.is_none_or(|known| known.shards != history.shards) || next != history.next {
                out.shard_chain(id, history)?;
            }
            for record in new {
                out.change(id, record);
            }
        }
        stored.stream = stream;
        stored.follow(seen);
        Ok(())
    }
}

/// Says where the partitions of a table begin, if it has been split: otherwise the options say it.
pub(super) fn write_shares(table: TableId, rows: &TableSnapshot, out: &mut RecordWriter) {
    if !rows.boundaries().eq(even_shares(rows.boundaries().len() as u32)) {
        out.shares(table, rows.boundaries());
    }
}

impl StoredTable {
    fn new(table: Rc<Table>) -> Self {
        StoredTable {
            table,
            backup: None,
            rows: TableSnapshot::default(),
            pages: Pages::default(),
            recovery: None,
            past: StoredPast::default(),
        }
    }

    /// Writes how these rows differ from those that are stored. Returns whether any does.
    fn write_rows(&mut self, rows: TableSnapshot, out: &mut RecordWriter) -> bool {
        let id = self.table.id;
        if !self.rows.is_partitioned_like(&rows) {
            write_shares(id, &rows, out);
        }
        let written = out.len();
        for change in rows.changes_since(&self.rows).iter() {
            self.pages.mark(change.row.key());
            match change.after {
                Some(row) => out.put(id, row.item()),
                None => out.delete(id, &self.table.key_of(change.row.item().attributes())),
            }
        }
        self.rows = rows;
        out.len() > written
    }
}

impl StoredStream {
    fn new(stream: Rc<ChangeStream>) -> Self {
        StoredStream {
            stream,
            histories: Vec::new(),
            coming: Vec::new(),
            pages: Vec::new(),
            paged: Vec::new(),
        }
    }

    /// Takes what its shard chains have seen for stored.
    fn follow(&mut self, seen: Vec<Seen>) {
        self.coming = seen.iter().flat_map(|seen| seen.coming.iter().cloned()).collect();
        self.histories = seen.into_iter().map(|seen| without_records(seen.history)).collect();
    }
}

fn without_records(history: History) -> History {
    History {
        records: Rc::default(),
        ..history
    }
}

/// Whether two states of a stream are stored alike. Their shards are stored with its shard chains.
fn is_same(stored: &Rc<ChangeStream>, stream: &Rc<ChangeStream>) -> bool {
    Rc::ptr_eq(stored, stream)
        || ChangeStream {
            shards: Vec::new(),
            ..ChangeStream::clone(stored)
        } == ChangeStream {
            shards: Vec::new(),
            ..ChangeStream::clone(stream)
        }
}
