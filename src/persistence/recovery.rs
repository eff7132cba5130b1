//! Opening: a catalogue, its pages and the journal behind them become a region again. Everything is put together as trees, before any
//! actor runs.

use super::pages::{Pages, RowPage};
use super::{Journal, KeptAnswers, StoredPast, StoredStream, StoredTable, Subscriptions, without_records};
use crate::cluster::{Past, Replaced, Restored, restore_tokens};
use crate::global::{RecoveredVersions, StoredVersions};
use crate::ordered::OrderedMap;
use crate::region::{Region, RegionOptions, Restore};
use crate::replica::Row;
use crate::store::page::{PageEntry, PageOf, PagePlace};
use crate::store::records::{self, Record, Was};
use crate::store::snapshot::{RegionRecord, Sink};
use crate::store::token::StoredToken;
use crate::store::{Corrupt, group};
use crate::table::{
    Backup, ChangeStream, History, RecordNumber, Recovery, StreamId, StreamRecord, Table, TableId, Transfer, TransferId,
};
use crate::time::Time;
use crate::value::key::OrderedBytes;
use std::collections::VecDeque;
use std::rc::Rc;

/// A region that is being read from a store.
#[derive(Debug)]
pub struct Replay {
    restore: Restore,
    /// Gives new tables the partitions that they will have.
    empty: Region,
    record: Option<RegionRecord>,
    /// The latest time in anything stored.
    time: Time,
    /// The time of the last group. It is earlier if the clock was set back.
    group_time: Time,
    tables: OrderedMap<TableId, ReplayedTable>,
    streams: OrderedMap<StreamId, StoredStream>,
    transfers: OrderedMap<TransferId, Rc<Transfer>>,
    answers: KeptAnswers,
    subscriptions: Subscriptions,
    tokens: Vec<StoredToken>,
    /// When rows of global tables were written, by their keys.
    versions: RecoveredVersions,
    /// Pages that the catalogue lists and that have not been read.
    pages: VecDeque<PageEntry>,
    /// True once all pages are read.
    has_begun: bool,
}

#[derive(Debug)]
struct ReplayedTable {
    restored: Restored,
    /// The backup, if it is one.
    backup: Option<Rc<Backup>>,
    recovery: Option<(Recovery, Past)>,
    past: StoredPast,
    pages: Pages,
    /// False once pages were found out of order: the keys of rows are made in another way than when they were written.
    is_ordered: bool,
}

impl Replay {
    /// Begins with an empty region.
    pub fn new(options: RegionOptions) -> Self {
        Replay {
            restore: Region::restore(options.clone()),
            empty: Region::new(options),
            record: None,
            time: Time::default(),
            group_time: Time::default(),
            tables: OrderedMap::new(),
            streams: OrderedMap::new(),
            transfers: OrderedMap::new(),
            answers: KeptAnswers::default(),
            subscriptions: Subscriptions::default(),
            tokens: Vec::new(),
            versions: RecoveredVersions::default(),
            pages: VecDeque::new(),
            has_begun: false,
        }
    }

    /// Takes in the catalogue of a checkpoint.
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

    /// The pages that are to be read, in order.
    pub fn pages(&self) -> impl Iterator<Item = PagePlace> {
        self.pages.iter().map(|page| page.place)
    }

    /// Takes in the next of [`Replay::pages`].
    ///
    /// # Errors
    /// [`Corrupt`] if the value is not the one that was stored there.
    pub fn page(&mut self, value: &[u8]) -> Result<(), Corrupt> {
        let page = self.pages.pop_front().ok_or(Corrupt::Undecodable)?;
        let content = page.place.open(value)?;
        match page.of {
            PageOf::Rows(id) => self
                .tables
                .get_mut(&id)
                .ok_or(Corrupt::Undecodable)?
                .read(page.place, content),
            PageOf::Past(id) => {
                let table = self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                table.past.pages.push(page);
                records::read(content, &mut |record| match record {
                    Record::Replaced(of, second, was) if of == id => table.replaced(second, was),
                    _ => Err(Corrupt::Undecodable),
                })
            }
            PageOf::Changes(id) => {
                let stream = self.streams.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                stream.pages.push(page);
                records::read(content, &mut |record| match record {
                    Record::Change(of, change) if of == id => {
                        stream.note_paged(change.number);
                        stream.push(*change)
                    }
                    _ => Err(Corrupt::Undecodable),
                })
            }
        }
    }

    /// Takes in the next group of the journal, once all pages are read.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] if it does not follow on what was taken in before.
    pub fn group(&mut self, content: &[u8]) -> Result<(), Corrupt> {
        if !self.pages.is_empty() {
            return Err(Corrupt::Undecodable);
        }
        self.begin_pasts();
        for stream in self.streams.iter_mut() {
            stream.1.coming.clear();
        }
        records::read(content, &mut |record| self.apply(record))?;
        let second = self.group_time.whole_ms() / 1000;
        for (_, table) in self.tables.iter_mut() {
            table.end_second(second);
        }
        Ok(())
    }

    /// The pages are read: what tables were goes on from their rows.
    fn begin_pasts(&mut self) {
        if std::mem::replace(&mut self.has_begun, true) {
            return;
        }
        let second = self.time.whole_ms() / 1000;
        for (_, table) in self.tables.iter_mut() {
            if let Some((_, past)) = &mut table.recovery {
                past.go_on(second, table.restored.rows());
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
        self.time = now;
        for (_, table) in self.tables.iter_mut() {
            if let Some((recovery, past)) = &mut table.recovery {
                recovery.since_ms = recovery.since_ms.min(now.whole_ms());
                past.set_back(second);
                // Its pages have the former times.
                table.past = StoredPast::default();
            }
        }
        true
    }

    /// The region at rest, and what its store has of it.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] if what was read cannot be in a region.
    pub fn finish(mut self) -> Result<(Region, Journal), Corrupt> {
        self.begin_pasts();
        let mut journal = Journal::new();
        let stored_time = self.time;
        let now = self.restore.now(stored_time);
        journal.set_back = self.set_back(now).then_some(now);
        journal.answers = self.answers;
        journal.subscriptions = self.subscriptions;
        journal.subscriptions.adopt();
        let mut backups = Vec::new();
        let mut pasts = Vec::new();
        let Some(record) = self.record else {
            return Ok((self.empty, journal));
        };
        self.restore.region(RegionRecord {
            now_ms: stored_time.whole_ms(),
            ..record.clone()
        });
        journal.region = Some(record);
        for (id, replayed) in std::mem::take(&mut self.tables) {
            let mut stored = StoredTable::new(Rc::new(replayed.restored.table().clone()));
            stored.rows = replayed.restored.rows();
            stored.past = replayed.past;
            if replayed.is_ordered {
                stored.pages = replayed.pages;
            }
            if let Some((recovery, mut past)) = replayed.recovery {
                // The stored history ends with the last stored second, but the next change happens in the present one.
                past.go_on(now.whole_ms() / 1000, stored.rows.clone());
                stored.recovery = Some(recovery);
                stored.past.second = past.current();
                pasts.push((id, recovery, past));
            }
            match replayed.backup {
                Some(backup) => {
                    backups.push((Rc::clone(&backup), stored.rows.clone()));
                    stored.backup = Some(backup);
                }
                None => self.restore.whole_table(replayed.restored),
            }
            journal.tables.insert(id, stored);
        }
        for (backup, rows) in backups {
            self.restore.backup(backup, rows);
        }
        for (table, recovery, past) in pasts {
            self.restore.recovery(table, recovery, past);
        }
        for (_, transfer) in std::mem::take(&mut self.transfers) {
            self.restore.transfer(&transfer);
            journal.transfers.push(transfer);
        }
        for (id, mut stored) in std::mem::take(&mut self.streams) {
            let firm = stored.histories.iter().cloned().map(without_records).collect();
            for change in std::mem::take(&mut stored.coming) {
                stored.push(change)?;
            }
            self.restore.stream(ChangeStream::clone(&stored.stream));
            // What was coming has come now, and the next group has to say so.
            for history in std::mem::replace(&mut stored.histories, firm) {
                self.restore.shard_chain(history);
            }
            journal.streams.insert(id, stored);
        }
        let mut region = self.restore.finish().map_err(|_| Corrupt::Undecodable)?;
        self.versions.restore(&mut region.global, &region.executor, stored_time);
        journal.versions = StoredVersions::of(&region.global);
        restore_tokens(&mut region.executor.cluster, self.tokens);
        journal.ledger = region.executor.committed().ledger;
        Ok((region, journal))
    }

    fn apply(&mut self, record: Record) -> Result<(), Corrupt> {
        match record {
            Record::Time(time) => (self.time, self.group_time) = (self.time.max(time), time),
            Record::Region(region) => self.record = Some(region),
            Record::Table(table) => self.table(*table)?,
            Record::Shares(id, firsts) => {
                let table = self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                table.restored.share_out(&firsts).map_err(|_| Corrupt::Undecodable)?;
            }
            Record::Dropped(id) => drop(self.tables.remove(&id)),
            Record::Put(id, item) => {
                let table = self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                let key = table.restored.add(item).map_err(|_| Corrupt::Undecodable)?;
                table.pages.mark(key.as_bytes());
            }
            Record::Delete(id, key) => {
                let table = self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                let key = table.restored.remove(&key).map_err(|_| Corrupt::Undecodable)?;
                table.pages.mark(key.as_bytes());
            }
            Record::Stream(stream) => self.stream(*stream),
            Record::Forgotten(id) => drop(self.streams.remove(&id)),
            Record::ShardChain(id, history) => self.streams.get_mut(&id).ok_or(Corrupt::Undecodable)?.replace(*history),
            Record::Change(id, change) => self.streams.get_mut(&id).ok_or(Corrupt::Undecodable)?.push(*change)?,
            Record::Coming(id, change) => self
                .streams
                .get_mut(&id)
                .ok_or(Corrupt::Undecodable)?
                .coming
                .push(*change),
            Record::Global(id, global) => {
                let table = self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                table.restored.table_mut().global = Some(Rc::from(global));
            }
            Record::Scaling(id, scaling) => {
                let table = self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                table.restored.table_mut().scaling = Some(Rc::from(scaling));
            }
            Record::Settings(id, settings) => {
                let table = self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                table.restored.table_mut().regions = Some(Rc::from(settings));
            }
            Record::Indexes(id, own) => {
                let table = self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                let global = table.restored.table_mut().global.as_mut().ok_or(Corrupt::Undecodable)?;
                for replica in &mut Rc::make_mut(global).replicas {
                    if let Some((_, indexes)) = own.iter().find(|(region, _)| *region == replica.region) {
                        replica.overrides.indexes.clone_from(indexes);
                    }
                }
            }
            Record::Owed(id, owed) => {
                let table = self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                table.restored.table_mut().owed = owed.into_iter().map(Rc::new).collect();
            }
            Record::Written(id, key, version) => self.versions.add(id, key, version),
            Record::Ancestors(id, ancestors) => *self.versions.last(id)?.1 = ancestors,
            Record::Epoch(id, epoch) => self.versions.last(id)?.0.epoch = epoch,
            Record::Sync(id, sync) => {
                let table = self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                table.restored.table_mut().sync = Some(Rc::from(sync));
            }
            Record::Witnessed(table) => self.versions.add_witnessed(*table),
            Record::WitnessedRow(row) => self.versions.add_witnessed_row(*row)?,
            Record::SetBack(time) => drop(self.set_back(time)),
            Record::Opened(_) => {}
            Record::Transfer(transfer) => drop(self.transfers.insert(transfer.id, Rc::from(transfer))),
            Record::Answer(answer) => self.answers.replay(*answer),
            Record::Subscription(change) => self.subscriptions.replay(*change),
            Record::Token(token) => self.tokens.push(*token),
            Record::Second(id, second) => self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?.end_second(second),
            Record::Backup(backup, copied) => self.backup(*backup, copied)?,
            Record::Recovery(id, recovery) => {
                let table = self.tables.get_mut(&id).ok_or(Corrupt::Undecodable)?;
                table.recover(recovery);
            }
            // Only catalogues list pages, and only pages have what was replaced.
            Record::Page(_) | Record::Replaced(..) => return Err(Corrupt::Undecodable),
        }
        Ok(())
    }

    fn table(&mut self, table: Table) -> Result<(), Corrupt> {
        match self.tables.get_mut(&table.id) {
            Some(known) => {
                let known = known.restored.table_mut();
                // Rows that are there already lie by these.
                if (&known.schema, &known.local_indexes) != (&table.schema, &table.local_indexes) {
                    return Err(Corrupt::Undecodable);
                }
                *known = table;
            }
            None => {
                let id = table.id;
                let replayed = ReplayedTable::new(self.empty.executor.cluster.begin_restore(table));
                self.tables.insert(id, replayed);
            }
        }
        Ok(())
    }

    fn backup(&mut self, backup: Backup, copied: Option<TableId>) -> Result<(), Corrupt> {
        let table = backup.rows_table();
        let mut replayed = match copied {
            None => ReplayedTable::new(self.empty.executor.cluster.begin_restore(table)),
            Some(id) => {
                let origin = self.tables.get(&id).ok_or(Corrupt::Undecodable)?;
                let mut copy = ReplayedTable::new(origin.restored.copied(table));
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

    fn stream(&mut self, stream: ChangeStream) {
        let id = stream.id;
        let stream = Rc::new(stream);
        match self.streams.get_mut(&id) {
            Some(known) => known.stream = stream,
            None => drop(self.streams.insert(id, StoredStream::new(stream))),
        }
    }
}

impl ReplayedTable {
    fn new(restored: Restored) -> Self {
        ReplayedTable {
            restored,
            backup: None,
            recovery: None,
            past: StoredPast::default(),
            pages: Pages::default(),
            is_ordered: true,
        }
    }

    /// Takes in that recovery is on from now on, reaches back otherwise, or is off.
    fn recover(&mut self, recovery: Option<Recovery>) {
        let known = self.recovery.take();
        self.recovery = recovery.map(|recovery| {
            let begun = || Past::begin(0, recovery.since_ms / 1000, self.restored.rows());
            (recovery, known.map_or_else(begun, |(_, past)| past))
        });
        if self.recovery.is_none() {
            self.past = StoredPast::default();
        }
    }

    /// Dates the changes since the last call in the table's PITR history.
    fn end_second(&mut self, second: u64) {
        if let Some((_, past)) = &mut self.recovery {
            past.change(second, self.restored.table(), self.restored.rows());
        }
    }

    /// Takes in what a second has replaced.
    fn replaced(&mut self, second: u64, was: Was) -> Result<(), Corrupt> {
        let table = self.restored.table();
        let (_, past) = self.recovery.as_mut().ok_or(Corrupt::Undecodable)?;
        let replaced = match was {
            Was::Item(item) => {
                let key = table.row_key(item.attributes()).ok_or(Corrupt::Undecodable)?;
                Replaced::Row(Row::stored(table, key.bytes.as_bytes(), item))
            }
            Was::Nothing(key) if table.row_key(key.attributes()).is_some() => Replaced::Nothing(key),
            Was::Nothing(_) => return Err(Corrupt::Undecodable),
        };
        past.push(second, replaced);
        self.past.noted = past.noted();
        Ok(())
    }

    fn read(&mut self, place: PagePlace, content: &[u8]) -> Result<(), Corrupt> {
        // A backup shares pages with its table, which may be gone.
        let own = self.backup.is_none().then(|| self.restored.table().id);
        let mut last: Option<OrderedBytes> = None;
        records::read(content, &mut |record| {
            let Record::Put(_, item) = record_of(own, record)? else {
                return Err(Corrupt::Undecodable);
            };
            let key = self.restored.add(item).map_err(|_| Corrupt::Undecodable)?;
            match &last {
                Some(last) => self.is_ordered &= *last < key,
                None => {
                    let first = key.clone();
                    let is_changed = false;
                    self.is_ordered &= self.pages.push(RowPage {
                        first,
                        place,
                        is_changed,
                    });
                }
            }
            last = Some(key);
            Ok(())
        })
    }
}

/// A row's record, if it is the table's, where it is known whose it has to be.
fn record_of(own: Option<TableId>, record: Record) -> Result<Record, Corrupt> {
    match &record {
        Record::Put(id, _) if own.is_none_or(|own| own == *id) => Ok(record),
        _ => Err(Corrupt::Undecodable),
    }
}

impl StoredStream {
    /// Takes in the shards of a shard chain. Its records stay.
    fn replace(&mut self, mut history: History) {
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

    fn note_paged(&mut self, number: RecordNumber) {
        match self.paged.iter_mut().find(|(lane, _)| *lane == number.lane()) {
            Some((_, next)) => *next = number.next(),
            None => self.paged.push((number.lane(), number.next())),
        }
    }
}

/// Puts a journal's groups in the order in which they are to be taken in.
///
/// Each owner begins its term with the group after which it went on. What earlier owners wrote behind that is void: nobody was
/// answered for it.
#[derive(Debug, Default)]
pub struct Groups {
    /// Each whole group: its term, its number, its content.
    found: Vec<(u64, u64, Vec<u8>)>,
    /// Each journal value: its term, and the number of its first group. The group before that was stored.
    values: Vec<(u64, u64)>,
}

/// What a journal comes to.
#[derive(Debug, PartialEq, Eq)]
pub enum Order {
    /// The contents of the groups after the checkpoint's, and the number of the last.
    Whole(Vec<Vec<u8>>, u64),
    /// This group is not there, though later ones are.
    Missing(u64),
}

impl Groups {
    /// Adds a journal value, whose key has its term and the number of its first group.
    ///
    /// # Errors
    /// [`Corrupt`] if it is no journal value of this format.
    pub fn add(&mut self, term: u64, first: u64, value: &[u8]) -> Result<(), Corrupt> {
        let groups = group::groups(term, first, value)?;
        self.found.extend(
            groups
                .into_iter()
                .map(|(number, content)| (term, number, content.to_vec())),
        );
        self.values.push((term, first));
        Ok(())
    }

    /// The groups after number `after`, in order. Of a group that was stored twice the first copy counts.
    pub fn order(mut self, after: u64) -> Order {
        crate::sort::by(&mut self.found, |a, b| (a.0, a.1).cmp(&(b.0, b.1)));
        let opened: Vec<(u64, u64)> = self
            .found
            .iter()
            .filter_map(|(term, _, content)| Some((*term, group::opened_after(content)?)))
            .collect();
        let is_void = |term: u64, number: u64| opened.iter().any(|(later, last)| *later > term && number > *last);
        let mut contents = Vec::new();
        let mut last = after;
        for (term, number, content) in self.found {
            if number <= last || is_void(term, number) {
                continue;
            }
            if number != last + 1 {
                return Order::Missing(last + 1);
            }
            contents.push(content);
            last = number;
        }
        let mut begun = self.values.into_iter().filter(|(term, first)| !is_void(*term, *first));
        if begun.any(|(_, first)| first > last + 1) {
            return Order::Missing(last + 1);
        }
        Order::Whole(contents, last)
    }
}
