//! Recovery: rebuilds a region from a checkpoint and the commit batches after it. All rows are loaded before any actor runs.

use super::history::StoredHistory;
use super::journal::{Journal, StoredStream, StoredTable, without_records};
use super::pages::{Pages, RowPage};
use crate::cluster::TableBuilder;
use crate::cluster::backup::{self, BeforeImage, PitrHistory, jobs};
use crate::global::{RecoveredVersions, StoredVersions};
use crate::ordered::OrderedMap;
use crate::region::{Region, RegionOptions, Restore};
use crate::rows::Row;
use crate::store::Corrupt;
use crate::store::page::{PageEntry, PageOf, PagePlace};
use crate::store::records::{self, Record, Was};
use crate::store::snapshot::{RegionRecord, Sink};
use crate::store::token::StoredToken;
use crate::table::{
    Backup, ChangeStream, History, Recovery, StreamId, StreamRecord, Table, TableId, Transfer, TransferId,
};
use crate::time::Time;
use crate::value::key::OrderedBytes;
use std::collections::VecDeque;
use std::rc::Rc;

/// A recovery in progress: the catalogue first, then its pages, then the batches.
#[derive(Debug)]
pub struct Replay {
    restore: Restore,
    /// Determines the initial partitions of tables.
    empty: Region,
    record: Option<RegionRecord>,
    /// The latest time in anything stored.
    time: Time,
    /// The time of the last batch. It is earlier than `time` if the clock was set back.
    batch_time: Time,
    tables: OrderedMap<TableId, ReplayedTable>,
    streams: OrderedMap<StreamId, StoredStream>,
    transfers: OrderedMap<TransferId, Rc<Transfer>>,
    /// Receives the deduplication cache and the subscriptions as they are read, and the rest at the end.
    journal: Journal,
    tokens: Vec<StoredToken>,
    /// The row versions of global tables.
    versions: RecoveredVersions,
    /// Pages that the catalogue lists and that have not been read.
    pages: VecDeque<PageEntry>,
    /// Whether [`Replay::resume_histories`] has run.
    has_resumed: bool,
}

#[derive(Debug)]
struct ReplayedTable {
    builder: TableBuilder,
    /// Present for a backup.
    backup: Option<Rc<Backup>>,
    recovery: Option<(Recovery, PitrHistory)>,
    history: StoredHistory,
    pages: Pages,
    /// False if rows were found out of order, because the key encoding has changed since they were written. The pages are then rewritten.
    is_ordered: bool,
}

impl Replay {
    /// Starts from an empty region.
    pub fn new(options: RegionOptions) -> Self {
        Replay {
            restore: Region::restore(options.clone()),
            empty: Region::new(options),
            record: None,
            time: Time::default(),
            batch_time: Time::default(),
            tables: OrderedMap::new(),
            streams: OrderedMap::new(),
            transfers: OrderedMap::new(),
            journal: Journal::new(),
            tokens: Vec::new(),
            versions: RecoveredVersions::default(),
            pages: VecDeque::new(),
            has_resumed: false,
        }
    }

    /// Loads the catalogue of a checkpoint.
    ///
    /// # Errors
    /// [`Corrupt`] if the value is not the one that was stored there.
    pub fn catalogue(&mut self, place: &PagePlace, value: &[u8]) -> Result<(), Corrupt> {
        records::read(place.open(value)?, &mut |record| match record {
            Record::Page(page) => {
                self.pages.push_back(page);
                Ok(())
            }
            record => self.apply(record),
        })
    }

    /// The pages to load, in order.
    pub fn pages(&self) -> impl Iterator<Item = PagePlace> {
        self.pages.iter().map(|page| page.place)
    }

    /// Loads the next of [`Replay::pages`].
    ///
    /// # Errors
    /// [`Corrupt`] if the value is not the one that was stored there.
    pub fn page(&mut self, value: &[u8]) -> Result<(), Corrupt> {
        let page = self.pages.pop_front().ok_or(Corrupt::Undecodable)?;
        let content = page.place.open(value)?;
        match page.of {
            PageOf::Rows(id) => self.table(id)?.load_page(page.place, content),
            PageOf::Past(id) => {
                let table = self.table(id)?;
                table.history.pages.push(page);
                records::read(content, &mut |record| match record {
                    Record::Replaced(of, second, was) if of == id => table.load_image(second, was),
                    _ => Err(Corrupt::Undecodable),
                })
            }
            PageOf::Changes(id) => {
                let stream = self.stream(id)?;
                stream.pages.push(page);
                records::read(content, &mut |record| match record {
                    Record::Change(of, change) if of == id => {
                        stream.paged.insert(change.number.lane(), change.number.next());
                        stream.push(*change)
                    }
                    _ => Err(Corrupt::Undecodable),
                })
            }
        }
    }

    /// Applies the next commit batch. All pages must be loaded.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] if it does not fit the state so far.
    pub fn batch(&mut self, content: &[u8]) -> Result<(), Corrupt> {
        if !self.pages.is_empty() {
            return Err(Corrupt::Undecodable);
        }
        self.resume_histories();
        for (_, stream) in self.streams.iter_mut() {
            stream.provisional.clear();
        }
        records::read(content, &mut |record| self.apply(record))?;
        let second = self.batch_time.whole_ms() / 1000;
        for (_, table) in self.tables.iter_mut() {
            table.end_second(second);
        }
        Ok(())
    }

    /// Once all pages are loaded, the PITR histories continue from their rows.
    fn resume_histories(&mut self) {
        if std::mem::replace(&mut self.has_resumed, true) {
            return;
        }
        let second = self.time.whole_ms() / 1000;
        for (_, table) in self.tables.iter_mut() {
            if let Some((_, history)) = &mut table.recovery {
                history.resume(second, table.builder.rows());
            }
        }
    }

    /// Moves PITR history that is later than `now` to that time, so that the changes which follow are later than all of it. Returns false if
    /// there is none.
    fn set_back(&mut self, now: Time) -> bool {
        let second = now.whole_ms() / 1000;
        if self.time.whole_ms() / 1000 <= second || self.tables.values().all(|table| table.recovery.is_none()) {
            return false;
        }
        let stored_time = std::mem::replace(&mut self.time, now);
        for (_, table) in self.tables.iter_mut() {
            if let Some((recovery, history)) = &mut table.recovery {
                // History that had expired may have been dropped, so the window must not extend back over it.
                let retained_ms = recovery.since_ms.max(recovery.earliest(stored_time.whole_ms()) * 1000);
                recovery.since_ms = retained_ms.min(now.whole_ms());
                history.set_back(second);
                // Its pages have the former times.
                table.history = StoredHistory::default();
            }
        }
        true
    }

    /// The quiescent region, and the journal that describes its storage.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] if the stored state is not a valid region.
    pub fn finish(mut self) -> Result<(Region, Journal), Corrupt> {
        self.resume_histories();
        let mut journal = std::mem::take(&mut self.journal);
        let stored_time = self.time;
        let now = self.restore.now(stored_time);
        journal.set_back = self.set_back(now).then_some(now);
        journal.subscriptions.mark_persisted();
        let mut backups = Vec::new();
        let mut histories = Vec::new();
        let Some(record) = self.record else {
            return Ok((self.empty, journal));
        };
        self.restore.region(RegionRecord {
            now_ms: stored_time.whole_ms(),
            ..record.clone()
        });
        journal.region = Some(record);
        for (id, replayed) in std::mem::take(&mut self.tables) {
            let mut stored = StoredTable::new(Rc::new(replayed.builder.table().clone()));
            stored.rows = replayed.builder.rows();
            stored.history = replayed.history;
            if replayed.is_ordered {
                stored.pages = replayed.pages;
            }
            if let Some((recovery, mut history)) = replayed.recovery {
                // The stored history ends with the last stored second, but the next change happens in the present one.
                history.resume(now.whole_ms() / 1000, stored.rows.clone());
                stored.recovery = Some(recovery);
                stored.history.second = history.current_second();
                histories.push((id, recovery, history));
            }
            match replayed.backup {
                Some(backup) => {
                    backups.push((Rc::clone(&backup), stored.rows.clone()));
                    stored.backup = Some(backup);
                }
                None => self.restore.whole_table(replayed.builder),
            }
            journal.tables.insert(id, stored);
        }
        let cluster = self.restore.cluster();
        for (backup, rows) in backups {
            backup::load_backup(cluster, backup, rows);
        }
        for (table, recovery, history) in histories {
            backup::load_history(cluster, table, recovery, history);
        }
        for (_, transfer) in std::mem::take(&mut self.transfers) {
            // The host that ran an unfinished job is gone.
            jobs::publish(cluster, transfer.settled(cluster.now().whole_ms()));
            journal.transfers.push(transfer);
        }
        for (id, mut stored) in std::mem::take(&mut self.streams) {
            let persisted = stored.histories.iter().cloned().map(without_records).collect();
            for change in std::mem::take(&mut stored.provisional) {
                stored.push(change)?;
            }
            self.restore.stream(ChangeStream::clone(&stored.stream));
            // The provisional records are final now, which the next batch must record.
            for history in std::mem::replace(&mut stored.histories, persisted) {
                self.restore.shard_chain(history);
            }
            journal.streams.insert(id, stored);
        }
        let mut region = self.restore.finish().map_err(|_| Corrupt::Undecodable)?;
        self.versions.restore(&mut region.global, &region.executor, stored_time);
        journal.versions = StoredVersions::of(&region.global);
        region.cluster_mut().restore_tokens(self.tokens);
        journal.ledger = region.executor.committed().ledger;
        Ok((region, journal))
    }

    fn table(&mut self, id: TableId) -> Result<&mut ReplayedTable, Corrupt> {
        self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)
    }

    fn definition(&mut self, id: TableId) -> Result<&mut Table, Corrupt> {
        Ok(self.table(id)?.builder.table_mut())
    }

    fn stream(&mut self, id: StreamId) -> Result<&mut StoredStream, Corrupt> {
        self.streams.get_mut(&id).ok_or(Corrupt::Undecodable)
    }

    fn apply(&mut self, record: Record) -> Result<(), Corrupt> {
        match record {
            Record::Time(time) => (self.time, self.batch_time) = (self.time.max(time), time),
            Record::Region(region) => self.record = Some(region),
            Record::Table(table) => self.put_table(*table)?,
            Record::Shares(id, firsts) => {
                let table = self.table(id)?;
                table.builder.repartition(&firsts).map_err(|_| Corrupt::Undecodable)?;
            }
            Record::Dropped(id) => drop(self.tables.remove(&id)),
            Record::Put(id, item) => {
                let table = self.table(id)?;
                let key = table.builder.add(item).map_err(|_| Corrupt::Undecodable)?;
                table.pages.mark_dirty(key.as_bytes());
            }
            Record::Delete(id, key) => {
                let table = self.table(id)?;
                let key = table.builder.remove(&key).map_err(|_| Corrupt::Undecodable)?;
                table.pages.mark_dirty(key.as_bytes());
            }
            Record::Stream(stream) => self.put_stream(*stream),
            Record::Forgotten(id) => drop(self.streams.remove(&id)),
            Record::ShardChain(id, history) => self.stream(id)?.set_shards(*history),
            Record::Change(id, change) => self.stream(id)?.push(*change)?,
            Record::Coming(id, change) => self.stream(id)?.provisional.push(*change),
            Record::Global(id, global) => self.definition(id)?.global = Some(Rc::from(global)),
            Record::Scaling(id, scaling) => self.definition(id)?.scaling = Some(Rc::from(scaling)),
            Record::Settings(id, settings) => self.definition(id)?.regions = Some(Rc::from(settings)),
            Record::Indexes(id, own) => {
                let global = self.definition(id)?.global.as_mut().ok_or(Corrupt::Undecodable)?;
                for replica in &mut Rc::make_mut(global).replicas {
                    if let Some((_, indexes)) = own.iter().find(|(region, _)| *region == replica.region) {
                        replica.overrides.indexes.clone_from(indexes);
                    }
                }
            }
            Record::Owed(id, owed) => self.definition(id)?.owed = owed.into_iter().map(Rc::new).collect(),
            Record::Written(id, key, version) => self.versions.add(id, key, version),
            Record::Ancestors(id, ancestors) => *self.versions.last(id)?.1 = ancestors,
            Record::Epoch(id, epoch) => self.versions.last(id)?.0.epoch = epoch,
            Record::Sync(id, sync) => self.definition(id)?.sync = Some(Rc::from(sync)),
            Record::Witnessed(table) => self.versions.add_witnessed(*table),
            Record::WitnessedRow(row) => self.versions.add_witnessed_row(*row)?,
            Record::SetBack(time) => drop(self.set_back(time)),
            Record::Opened(_) => {}
            Record::Transfer(transfer) => drop(self.transfers.insert(transfer.id, Rc::from(transfer))),
            Record::Answer(answer) => self.journal.dedup.load(*answer),
            Record::Subscription(change) => self.journal.subscriptions.load(*change),
            Record::Token(token) => self.tokens.push(*token),
            Record::Second(id, second) => self.table(id)?.end_second(second),
            Record::Backup(backup, origin) => self.put_backup(*backup, origin)?,
            Record::Recovery(id, recovery) => self.table(id)?.set_pitr(recovery),
            // Only a catalogue lists pages, and only a page has before-images.
            Record::Page(_) | Record::Replaced(..) => return Err(Corrupt::Undecodable),
        }
        Ok(())
    }

    fn put_table(&mut self, table: Table) -> Result<(), Corrupt> {
        match self.tables.get_mut(&table.id) {
            Some(known) => {
                let known = known.builder.table_mut();
                // The loaded rows are keyed and indexed by these.
                if (&known.schema, &known.local_indexes) != (&table.schema, &table.local_indexes) {
                    return Err(Corrupt::Undecodable);
                }
                *known = table;
            }
            None => {
                let id = table.id;
                let replayed = ReplayedTable::new(self.empty.cluster().begin_restore(table));
                self.tables.insert(id, replayed);
            }
        }
        Ok(())
    }

    fn put_backup(&mut self, backup: Backup, origin: Option<TableId>) -> Result<(), Corrupt> {
        let table = backup.rows_table();
        let mut replayed = match origin {
            None => ReplayedTable::new(self.empty.cluster().begin_restore(table)),
            Some(id) => {
                let origin = self.tables.get(&id).ok_or(Corrupt::Undecodable)?;
                let mut copy = ReplayedTable::new(TableBuilder::with_rows(table, origin.builder.rows()));
                copy.pages = origin.pages.clone();
                copy.is_ordered = origin.is_ordered;
                copy
            }
        };
        let id = backup.rows;
        replayed.backup = Some(Rc::new(backup));
        self.tables.insert(id, replayed);
        Ok(())
    }

    fn put_stream(&mut self, stream: ChangeStream) {
        let id = stream.id;
        let stream = Rc::new(stream);
        match self.streams.get_mut(&id) {
            Some(known) => known.stream = stream,
            None => drop(self.streams.insert(id, StoredStream::new(stream))),
        }
    }
}

impl ReplayedTable {
    fn new(builder: TableBuilder) -> Self {
        ReplayedTable {
            builder,
            backup: None,
            recovery: None,
            history: StoredHistory::default(),
            pages: Pages::default(),
            is_ordered: true,
        }
    }

    /// Applies the PITR setting: enabled, another retention period, or disabled.
    fn set_pitr(&mut self, recovery: Option<Recovery>) {
        let known = self.recovery.take();
        self.recovery = recovery.map(|recovery| {
            let start = || PitrHistory::new(0, recovery.since_ms / 1000, self.builder.rows());
            (recovery, known.map_or_else(start, |(_, history)| history))
        });
        if self.recovery.is_none() {
            self.history = StoredHistory::default();
        }
    }

    /// Dates the changes since the last call in the table's PITR history.
    fn end_second(&mut self, second: u64) {
        if let Some((_, history)) = &mut self.recovery {
            history.record(second, self.builder.table(), self.builder.rows());
        }
    }

    /// Loads a before-image from a page.
    fn load_image(&mut self, second: u64, was: Was) -> Result<(), Corrupt> {
        let table = self.builder.table();
        let (_, history) = self.recovery.as_mut().ok_or(Corrupt::Undecodable)?;
        let image = match was {
            Was::Item(item) => {
                let key = table.row_key(item.attributes()).ok_or(Corrupt::Undecodable)?;
                BeforeImage::Row(Row::stored(table, key.bytes.as_bytes(), item))
            }
            Was::Nothing(key) if table.row_key(key.attributes()).is_some() => BeforeImage::Absent(key),
            Was::Nothing(_) => return Err(Corrupt::Undecodable),
        };
        history.push(second, image);
        self.history.paged_batches = history.batch_count();
        Ok(())
    }

    fn load_page(&mut self, place: PagePlace, content: &[u8]) -> Result<(), Corrupt> {
        // A backup shares pages with its table, which may be gone.
        let own = self.backup.is_none().then(|| self.builder.table().id);
        let mut last: Option<OrderedBytes> = None;
        records::read(content, &mut |record| {
            let item = match record {
                Record::Put(id, item) if own.is_none_or(|own| own == id) => item,
                _ => return Err(Corrupt::Undecodable),
            };
            let key = self.builder.add(item).map_err(|_| Corrupt::Undecodable)?;
            match &last {
                Some(last) => self.is_ordered &= *last < key,
                None => self.is_ordered &= self.pages.push(RowPage::new(key.clone(), place)),
            }
            last = Some(key);
            Ok(())
        })
    }
}

impl StoredStream {
    /// Replaces the shards of a shard chain, and keeps its records.
    fn set_shards(&mut self, mut history: History) {
        match self.histories.iter_mut().find(|known| known.lane() == history.lane()) {
            Some(known) => {
                history.records = Rc::clone(&known.records);
                *known = history;
            }
            None => self.histories.push(history),
        }
    }

    fn push(&mut self, change: StreamRecord) -> Result<(), Corrupt> {
        let lane = change.number.lane();
        let history = self.histories.iter_mut().find(|known| known.lane() == lane);
        let history = history.ok_or(Corrupt::Undecodable)?;
        history.next = history.next.max(change.number.next());
        if change.number > history.trimmed {
            Rc::make_mut(&mut history.records).push_back(change);
        }
        Ok(())
    }
}
