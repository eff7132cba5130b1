//! Recovery: rebuilds a region from a checkpoint and the commit batches after it. It reads the catalogue and the journal, and no segment.
//!
//! A checkpoint of formats 3 to 9 has pages instead. They are all loaded, as an overlay without runs, which the next checkpoint migrates.

use super::history::StoredHistory;
use super::journal::{Journal, StoredStream, StoredTable, without_records};
use super::{Batch, Inventory, Preload, trees};
use crate::cluster::backup::{self, PitrHistory, jobs};
use crate::cluster::{ClockSteps, TableBuilder, paging};
use crate::features::Feature;
use crate::fields::Decoder;
use crate::global::{RecoveredVersions, StoredVersions};
use crate::ordered::OrderedMap;
use crate::region::{Region, RegionOptions, Restore};
use crate::rows::{Base, Row, TableSnapshot};
use crate::runs::{Cache, ClockStep, Location, Log, Pager, SegmentPool, Sizes};
use crate::shard;
use crate::store::page::{PageEntry, PageOf, PagePlace};
use crate::store::records::{self, CLOCK_STEP, RECENT_STEPS, Record, RunsOf, Was};
use crate::store::root::CataloguePlace;
use crate::store::snapshot::{RegionRecord, Sink};
use crate::store::token::{Generation, StoredToken};
use crate::store::value::Encoding;
use crate::store::{Corrupt, compressed};
use crate::table::{
    Backup, Catalog, ChangeStream, History, Recovery, StreamId, StreamRecord, Table, TableId, Transfer, TransferId,
};
use crate::time::Time;
use crate::value::Item;
use std::collections::VecDeque;
use std::rc::Rc;

/// A smaller image of a stream record is not worth a lookup.
const SHARED_IMAGE_BYTES_MIN: usize = 256;

/// A recovery in progress: the catalogue first, then its pages, then the batches.
#[derive(Debug)]
pub struct Replay {
    restore: Restore,
    pool: SegmentPool,
    /// The item that the next put or delete replaces, with its size.
    stored: Option<(Item, usize)>,
    /// In a shard: the definitions with their vector indexes, on which the size of a row depends.
    shared_catalog: Option<Rc<Catalog>>,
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
    token_generations: Vec<Generation>,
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
    /// The PITR history in pages: see [`PitrHistory::resume`].
    images: Vec<(u64, Box<[u8]>, Option<Row>)>,
    /// The second and the rows of the last batch, if the table has PITR or a stream. The history gets them when that second ends: like the
    /// database that wrote the journal, it keeps one version of an item per second.
    last_batch: Option<(u64, TableSnapshot)>,
}

impl Replay {
    /// Starts from an empty region. Without a cache in the options, it is resident.
    pub fn new(mut options: RegionOptions) -> Self {
        options
            .cache
            .get_or_insert_with(|| Cache::new(usize::MAX, Sizes::default()));
        let mut restore = Region::restore(options);
        let Some(pager) = paging::pager(restore.cluster()).cloned() else {
            unreachable!("a region with a cache has a pager");
        };
        let segments = OrderedMap::new();
        Replay {
            restore,
            pool: SegmentPool { pager, segments },
            stored: None,
            shared_catalog: None,
            record: None,
            time: Time::default(),
            batch_time: Time::default(),
            tables: OrderedMap::new(),
            streams: OrderedMap::new(),
            transfers: OrderedMap::new(),
            journal: Journal::new(),
            tokens: Vec::new(),
            token_generations: Vec::new(),
            versions: RecoveredVersions::default(),
            pages: VecDeque::new(),
            has_resumed: false,
        }
    }

    /// Loads the catalogue of a checkpoint.
    ///
    /// # Errors
    /// [`Corrupt`] if the value is not the one that was stored there.
    pub fn catalogue(&mut self, place: &CataloguePlace, value: &[u8]) -> Result<(), Corrupt> {
        if let CataloguePlace::Segment(location, _) = place {
            self.journal.inventory = Inventory::at(location.name.checkpoint);
            self.journal.inventory.add(*location, None, true);
            self.journal.catalogue_bytes = value.len();
        }
        records::read(place.open(value)?, Encoding::of(value), &mut |record| match record {
            Record::Page(page) => {
                self.pages.push_back(page);
                Ok(())
            }
            record => self.apply(record),
        })
    }

    /// The pager of the database.
    pub fn pager(&self) -> &Rc<Pager> {
        &self.pool.pager
    }

    /// After the last batch: the segments to load before [`Replay::finish`], if the database is resident. One with global tables always is,
    /// because replication reads rows synchronously. For the same reason it never skips damaged segments.
    pub fn preload(&self, skips_damage: bool) -> Preload {
        let is_global = self.tables.values().any(|table| table.builder.table().global.is_some());
        if is_global {
            self.pool.pager.set_resident();
        }
        let segments = self.pool.segments.values().filter(|_| self.pool.pager.is_resident());
        let mut preload = Preload::new(segments.cloned().collect());
        preload.skips_damage = skips_damage && !is_global;
        preload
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
            PageOf::Rows(id) => self.table(id)?.load_page(content),
            PageOf::Past(id) => {
                let table = self.table(id)?;
                records::read(content, Encoding::Positional, &mut |record| match record {
                    Record::Replaced(of, second, was) if of == id => table.load_image(second, was),
                    _ => Err(Corrupt::Undecodable),
                })
            }
            PageOf::Changes(id) => {
                let stream = self.stream(id)?;
                records::read(content, Encoding::Positional, &mut |record| match record {
                    Record::Change(of, change) if of == id => stream.push(*change),
                    _ => Err(Corrupt::Undecodable),
                })
            }
        }
    }

    /// Applies the next commit batch. All pages must be loaded.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] if it does not fit the state so far.
    pub fn batch(&mut self, batch: &Batch) -> Result<(), Corrupt> {
        if !self.pages.is_empty() {
            return Err(Corrupt::Undecodable);
        }
        self.resume_histories();
        for (_, stream) in self.streams.iter_mut() {
            stream.provisional.clear();
        }
        let mut apply = |records: &[u8]| records::read(records, batch.encoding, &mut |record| self.apply(record));
        match batch.encoding {
            Encoding::Positional => apply(&batch.content)?,
            Encoding::Tagged => compressed::expand(&batch.content, &mut apply)?,
        }
        self.journal.saved_bytes += (batch.plain_bytes() - batch.content.len()) as u64;
        let second = self.batch_time.whole_ms() / 1000;
        for (_, table) in self.tables.iter_mut() {
            table.end_batch(second);
        }
        Ok(())
    }

    /// Once all pages are loaded, the PITR histories continue from their rows.
    fn resume_histories(&mut self) {
        if !Feature::Backups.is_built() {
            return;
        }
        if std::mem::replace(&mut self.has_resumed, true) {
            return;
        }
        let second = self.time.whole_ms() / 1000;
        for (_, table) in self.tables.iter_mut() {
            if let Some((_, history)) = &mut table.recovery {
                history.resume(second, table.builder.rows(), std::mem::take(&mut table.images));
            }
        }
    }

    /// Moves PITR history that is later than `now` to that time, so that the changes which follow are later than all of it. Returns false if
    /// there is none.
    fn set_back(&mut self, now: Time) -> bool {
        if !Feature::Backups.is_built() {
            return false;
        }
        let second = now.whole_ms() / 1000;
        if self.time.whole_ms() / 1000 <= second || self.tables.values().all(|table| table.recovery.is_none()) {
            return false;
        }
        let stored_time = std::mem::replace(&mut self.time, now);
        for (_, table) in self.tables.iter_mut() {
            table.record_last_batch();
            if let Some((recovery, history)) = &mut table.recovery {
                // History that had expired may have been dropped, so the window must not extend back over it.
                let retained_ms = recovery.since_ms.max(recovery.earliest(stored_time.whole_ms()) * 1000);
                recovery.since_ms = retained_ms.min(now.whole_ms());
                history.set_back(second);
            }
        }
        true
    }

    fn step_back(&mut self, mut input: Decoder<'_>) -> Result<(), Corrupt> {
        // An earlier release copies the last such record to its catalogs.
        if !Feature::Backups.is_built() || !self.has_resumed {
            return Ok(());
        }
        let (id, step) = (TableId(input.u32()?), ClockStep::read(&mut input)?);
        let table = self.table(id)?;
        table.record_last_batch();
        let (recovery, history) = table.recovery.as_mut().ok_or(Corrupt::Undecodable)?;
        history.mark_expired(recovery, Time::from_whole_ms(step.from * 1000));
        history.step_back(step);
        self.time = Time::from_whole_ms(step.to * 1000);
        Ok(())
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
        let has_stepped_back = self.restore.has_stepped_back(self.batch_time);
        if !has_stepped_back {
            journal.set_back = self.set_back(now).then_some(now);
        }
        journal.subscriptions.mark_persisted();
        for segment in self.pool.segments.values() {
            segment
                .location()
                .into_iter()
                .for_each(|location| journal.inventory.add(location, Some(segment), true));
        }
        let mut backups = Vec::new();
        let mut histories = Vec::new();
        let Some(record) = self.record else {
            return Ok((self.restore.finish().map_err(|_| Corrupt::Undecodable)?, journal));
        };
        self.restore.region(RegionRecord {
            now_ms: stored_time.whole_ms(),
            ..record.clone()
        });
        journal.region = Some(record);
        for (id, mut replayed) in std::mem::take(&mut self.tables) {
            replayed.record_last_batch();
            replayed.forget_dropped(replayed.builder.table());
            let mut stored = StoredTable::new(Rc::new(replayed.builder.table().clone()));
            stored.rows = replayed.builder.rows();
            if Feature::Backups.is_built()
                && let Some((recovery, mut history)) = replayed.recovery
            {
                // The stored history ends with the last stored second, but the next change happens in the present one.
                history.resume(now.whole_ms() / 1000, stored.rows.clone(), Vec::new());
                stored.recovery = Some(recovery);
                stored.history = StoredHistory::of(&history);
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
        cluster.load_clock_steps(ClockSteps::decode(journal.optional_record(RECENT_STEPS)));
        if has_stepped_back {
            cluster.step_back(self.batch_time);
        }
        for (_, transfer) in std::mem::take(&mut self.transfers) {
            // The host that ran an unfinished job is gone.
            jobs::publish(cluster, transfer.settled(cluster.date().whole_ms()));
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
        self.versions
            .restore(&mut region.global, &mut region.executor, stored_time);
        journal.versions = StoredVersions::of(&region.global);
        region.cluster_mut().restore_tokens(self.token_generations, self.tokens);
        journal.tokens = paging::tokens(region.cluster()).recent.clone();
        journal.ledger = region.executor.committed().ledger;
        std::mem::swap(region.sync.state.get_mut(), &mut journal.sync_state);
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
            Record::Global(..)
            | Record::Settings(..)
            | Record::Indexes(..)
            | Record::Owed(..)
            | Record::Sync(..)
            | Record::Ancestors(..)
            | Record::Epoch(..)
                if !Feature::GlobalTables.is_built() =>
            {
                return Err(Corrupt::Undecodable);
            }
            Record::Time(time) => (self.time, self.batch_time) = (self.time.max(time), time),
            Record::Region(region) => self.record = Some(region),
            Record::Table(table) => self.put_table(*table)?,
            Record::Shares(id, firsts) => {
                let table = self.table(id)?;
                table.builder.repartition(&firsts).map_err(|_| Corrupt::Undecodable)?;
            }
            Record::Dropped(id) => drop(self.tables.remove(&id)),
            Record::Stored(_, item, size) => self.stored = Some((item, size)),
            Record::Put(id, item) => self.load_row(id, item, true)?,
            Record::Delete(id, key) => self.load_row(id, key, false)?,
            Record::Runs(..) if self.has_resumed => return Err(Corrupt::Undecodable),
            Record::Runs(of, bytes) => self.load_runs(of, Decoder(&bytes))?,
            Record::Extension((CLOCK_STEP, _), bytes) => self.step_back(Decoder(&bytes))?,
            Record::Extension(key, bytes) if bytes.is_empty() && key.0 % 2 == 1 => {
                drop(Rc::make_mut(&mut self.journal.extensions).remove(&key))
            }
            Record::Extension(key, bytes) => drop(Rc::make_mut(&mut self.journal.extensions).insert(key, bytes)),
            Record::Stream(stream) => self.put_stream(*stream),
            Record::Forgotten(id) => drop(self.streams.remove(&id)),
            Record::ShardChain(id, history) => self.stream(id)?.set_shards(*history),
            Record::Change(id, mut change) => {
                let table = self.stream(id)?.stream.table;
                if let Some(table) = self.tables.get(&table) {
                    table.share_images(&mut change);
                }
                self.stream(id)?.push(*change)?
            }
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
            Record::EntryKey(id, key) => self.definition(id)?.entry_key = Some(Rc::from(key)),
            Record::Restoring(id, restoring) => {
                Feature::Backups.assert_built();
                self.definition(id)?.restoring = Some(Rc::from(restoring));
            }
            Record::ShardState(key, value) => {
                Feature::Spread.assert_built();
                self.shared_catalog = shard::stored_catalog(&key, &value).or(self.shared_catalog.take());
                match shard::decode_token(&key, &value) {
                    Some(token) => self.tokens.push(token),
                    None => self.journal.shard_state.get_or_insert_default().load(key, value),
                }
            }
            Record::SyncState(slot, line) => drop(self.journal.sync_state.load(slot, line)?),
            Record::Token(token) => self.tokens.push(*token),
            Record::Second(id, second) => self.table(id)?.end_second(second),
            Record::Backup(backup, origin) => self.put_backup(*backup, origin)?,
            Record::Recovery(id, recovery) => {
                // A step of the clock has no record while there is no history.
                if self.has_resumed
                    && self.restore.has_stepped_back(self.time)
                    && self.tables.values().all(|table| table.recovery.is_none())
                {
                    self.time = Time::default();
                }
                self.table(id)?.set_pitr(recovery);
            }
            // Only a catalogue lists pages, and only a page has before-images.
            Record::Page(_) | Record::Replaced(..) | Record::Missing(_) => return Err(Corrupt::Undecodable),
        }
        Ok(())
    }

    fn load_row(&mut self, id: TableId, item: Item, is_put: bool) -> Result<(), Corrupt> {
        let stored = self.stored.take();
        let builder = &mut self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?.builder;
        let shared = (self.shared_catalog.as_ref()).and_then(|catalog| catalog.get(builder.table().name.as_str()));
        builder
            .load(item, is_put, stored, shared.map(|table| &**table))
            .map_err(|_| Corrupt::Undecodable)
    }

    fn load_runs(&mut self, of: RunsOf, mut input: Decoder<'_>) -> Result<(), Corrupt> {
        match of {
            RunsOf::Table(id) => {
                let builder = &mut self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?.builder;
                let base = trees::read(&Rc::new(builder.table().clone()), input, &mut self.pool)?;
                let rows = TableSnapshot::on(Some(&base), builder.rows().boundaries());
                *builder = TableBuilder::with_rows(builder.table().clone(), rows);
            }
            RunsOf::History(id) => {
                let log = Log::read(input, &mut self.pool)?;
                self.table(id)?
                    .recovery
                    .as_mut()
                    .ok_or(Corrupt::Undecodable)?
                    .1
                    .load_log(log);
            }
            RunsOf::Stream(id, lane) => {
                let log = Log::read(input, &mut self.pool)?;
                let history = self.stream(id)?.histories.iter_mut().find(|known| known.lane() == lane);
                history.ok_or(Corrupt::Undecodable)?.set_log(log);
            }
            RunsOf::Tokens => self.token_generations.push(Generation {
                newest_ms: input.uint()?,
                base: Base::read(input, None, &mut self.pool)?,
            }),
            RunsOf::Garbage => {
                while !input.0.is_empty() {
                    self.journal.inventory.add(Location::read(&mut input)?, None, false);
                }
            }
        }
        Ok(())
    }

    fn put_table(&mut self, table: Table) -> Result<(), Corrupt> {
        match self.tables.get_mut(&table.id) {
            Some(known) => {
                known.forget_dropped(&table);
                let known = known.builder.table_mut();
                // The loaded rows are keyed and indexed by these.
                if (&known.schema, &known.local_indexes) != (&table.schema, &table.local_indexes) {
                    return Err(Corrupt::Undecodable);
                }
                *known = table;
            }
            None => {
                let id = table.id;
                let replayed = ReplayedTable::new(self.restore.cluster().begin_restore(table));
                self.tables.insert(id, replayed);
            }
        }
        Ok(())
    }

    fn put_backup(&mut self, backup: Backup, origin: Option<TableId>) -> Result<(), Corrupt> {
        Feature::Backups.assert_built();
        let table = backup.rows_table();
        let mut replayed = match origin {
            None => ReplayedTable::new(self.restore.cluster().begin_restore(table)),
            Some(id) => {
                let origin = self.tables.get(&id).ok_or(Corrupt::Undecodable)?;
                ReplayedTable::new(TableBuilder::with_rows(table, origin.builder.rows()))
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
    /// Before its definition becomes `next`: see [`Base::forget_dropped`].
    fn forget_dropped(&self, next: &Table) {
        let table = self.builder.table();
        // A new backup lies on the base of its table.
        if self.backup.is_none()
            && table.fed_indexes().next().is_some()
            && let Some(base) = self.builder.rows().base()
        {
            base.forget_dropped(table, &Rc::new(next.clone()));
        }
    }

    fn new(builder: TableBuilder) -> Self {
        ReplayedTable {
            builder,
            backup: None,
            recovery: None,
            images: Vec::new(),
            last_batch: None,
        }
    }

    /// Applies the PITR setting: enabled, another retention period, or disabled.
    fn set_pitr(&mut self, recovery: Option<Recovery>) {
        Feature::Backups.assert_built();
        self.record_last_batch();
        let known = self.recovery.take();
        self.recovery = recovery.map(|recovery| {
            let start = || PitrHistory::new(0, recovery.since_ms / 1000, self.builder.rows());
            (recovery, known.map_or_else(start, |(_, history)| history))
        });
    }

    fn end_batch(&mut self, second: u64) {
        if self.last_batch.as_ref().is_some_and(|(last, _)| *last != second) {
            self.record_last_batch();
        }
        let is_needed = self.recovery.is_some() || self.builder.table().has_stream();
        self.last_batch = is_needed.then(|| (second, self.builder.rows()));
    }

    /// Must precede any other use of the PITR history.
    fn record_last_batch(&mut self) {
        if Feature::Backups.is_built()
            && let Some((second, rows)) = self.last_batch.take()
            && let Some((_, history)) = &mut self.recovery
        {
            history.record(second, rows);
        }
    }

    /// Lets a record share its images with the rows before and after its batch, as it did when it was written. Copies would take twice the
    /// memory that was admitted then.
    fn share_images(&self, change: &mut StreamRecord) {
        let mut images = change.new.iter().chain(&change.old);
        if !images.any(|image| image.bytes().len() >= SHARED_IMAGE_BYTES_MIN) {
            return;
        }
        let Some(key) = self.builder.table().row_key(change.keys.attributes()) else {
            return;
        };
        let key = key.bytes.as_bytes();
        let share = |image: &mut Option<Item>, rows: &TableSnapshot| {
            let item = rows.owner(key).and_then(|rows| rows.added().get(key)).map(Row::item);
            if image.as_ref() == item {
                *image = item.cloned();
            }
        };
        share(&mut change.new, &self.builder.rows());
        if let Some((_, rows)) = &self.last_batch {
            share(&mut change.old, rows);
        }
    }

    /// Dates the changes since the last call in the table's PITR history.
    fn end_second(&mut self, second: u64) {
        if !Feature::Backups.is_built() {
            return;
        }
        self.record_last_batch();
        if let Some((_, history)) = &mut self.recovery {
            history.record(second, self.builder.rows());
        }
    }

    /// Loads a before-image from a page.
    fn load_image(&mut self, second: u64, was: Was) -> Result<(), Corrupt> {
        Feature::Backups.assert_built();
        let table = self.builder.table();
        let (Was::Item(item) | Was::Nothing(item)) = &was;
        let key = table.row_key(item.attributes()).filter(|_| self.recovery.is_some());
        let key = key.ok_or(Corrupt::Undecodable)?.bytes;
        let row = matches!(was, Was::Item(_)).then(|| Row::stored(table, key.as_bytes(), item.clone()));
        self.images.push((second, key.as_bytes().into(), row));
        Ok(())
    }

    fn load_page(&mut self, content: &[u8]) -> Result<(), Corrupt> {
        // A backup shares pages with its table, which may be gone.
        let own = self.backup.is_none().then(|| self.builder.table().id);
        records::read(content, Encoding::Positional, &mut |record| match record {
            Record::Put(id, item) if own.is_none_or(|own| own == id) => {
                self.builder.add(item).map_err(|_| Corrupt::Undecodable)
            }
            _ => Err(Corrupt::Undecodable),
        })
    }
}

impl StoredStream {
    /// Replaces the shards of a shard chain, and keeps its records.
    fn set_shards(&mut self, mut history: History) {
        match self.histories.iter_mut().find(|known| known.lane() == history.lane()) {
            Some(known) => {
                history.records = Rc::clone(&known.records);
                history.set_log(known.stored.clone());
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
