//! Writes a checkpoint: the dirty pages, then a catalogue of all pages, then the root that makes it current. It works on a snapshot, one
//! page at a time, while writes continue.

use super::history::StoredHistory;
use super::journal::{Journal, StoredStream, StoredTable, write_shares};
use super::pages::{PAGE_BYTES, PageRun, Pages, RowPage};
use crate::cluster::backup::{BeforeImage, PitrHistory, UndoBatch};
use crate::cluster::{Cluster, RETENTION, ShardChainSnapshot, token_of};
use crate::region::Region;
use crate::store::Corrupt;
use crate::store::page::{self, PageEntry, PageOf, PagePlace};
use crate::store::records::{RecordWriter, Was};
use crate::store::root::Root;
use crate::table::{RecordNumber, StreamRecord};
use crate::time::Time;
use crate::value::key::OrderedBytes;
use std::collections::VecDeque;
use std::ops::Bound;
use std::rc::Rc;

/// A checkpoint being written.
#[derive(Debug)]
pub struct Checkpoint {
    /// The writer epoch.
    epoch: u64,
    next_page: u64,
    tables: VecDeque<TablePager>,
    /// Unlike those of the journal, these have their records.
    streams: VecDeque<StoredStream>,
    catalogue: Option<RecordWriter>,
    /// The location of the catalogue, once it is written.
    place: Option<PagePlace>,
    done_tables: Vec<StoredTable>,
    done_streams: Vec<StoredStream>,
}

/// Produces the pages of a table or a backup.
#[derive(Debug)]
struct TablePager {
    /// The table when the checkpoint began, with the pages so far.
    stored: StoredTable,
    runs: VecDeque<PageRun>,
    /// The PITR history that is in no page yet.
    undo_log: VecDeque<UndoBatch>,
}

impl Journal {
    /// Begins a checkpoint of the persisted state. It must directly follow a batch or [`Journal::mark_persisted`], before the region
    /// changes. Its pages are numbered from `next_page`.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn begin_checkpoint(&self, region: &Region, epoch: u64, next_page: u64) -> Result<Checkpoint, Corrupt> {
        let now = region.now();
        let mut chains = region.executor.committed().streams;
        let mut catalogue = RecordWriter::new();
        if let Some(region) = &self.region {
            catalogue.region(region)?;
        }
        catalogue.time(now);
        for transfer in &self.transfers {
            catalogue.transfer(transfer)?;
        }
        self.dedup.write_all(&mut catalogue);
        self.subscriptions.write_all(&mut catalogue)?;
        for token in self.ledger.iter().filter_map(|row| token_of(row, now)) {
            catalogue.token(&token)?;
        }
        self.versions.write(&mut catalogue);
        let tables = self
            .tables
            .values()
            .map(|stored| TablePager::new(stored, region.cluster()));
        let streams = self.streams.values().map(|stored| {
            let own = chains.iter().position(|(stream, _)| stream.id == stored.stream.id);
            stored.with_records(own.map(|at| chains.swap_remove(at).1).unwrap_or_default(), now)
        });
        Ok(Checkpoint {
            epoch,
            next_page,
            tables: tables.collect(),
            streams: streams.collect(),
            catalogue: Some(catalogue),
            place: None,
            done_tables: Vec::new(),
            done_streams: Vec::new(),
        })
    }

    /// Adopts the pages of a checkpoint whose root is stored. Pages with rows that have changed since it began are dirty.
    pub fn finish_checkpoint(&mut self, checkpoint: Checkpoint) {
        for done in checkpoint.done_tables {
            if let Some(stored) = self.tables.get_mut(&done.table.id) {
                stored.pages = done.pages;
                // PITR may have been disabled and enabled again meanwhile.
                if stored.recovery.is_some() && done.recovery.is_some() && stored.history.epoch == done.history.epoch {
                    stored.history.pages = done.history.pages;
                    stored.history.paged_batches = done.history.paged_batches;
                }
                for change in stored.rows.changes_since(&done.rows).iter() {
                    stored.pages.mark_dirty(change.row.key());
                }
            }
        }
        for done in checkpoint.done_streams {
            if let Some(stored) = self.streams.get_mut(&done.stream.id) {
                stored.pages = done.pages;
                stored.paged = done.paged;
            }
        }
    }
}

impl Checkpoint {
    /// The next page: its number within the writer epoch, and its value. The catalogue is the last.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn next_page(&mut self) -> Result<Option<(u64, Vec<u8>)>, Corrupt> {
        let Some(catalogue) = &mut self.catalogue else {
            return Ok(None);
        };
        let number = self.next_page;
        let mut seal = |records| {
            self.next_page += 1;
            let value = page::seal(records);
            PagePlace::of(self.epoch, number, &value).map(|place| (place, Some((number, value))))
        };
        while let Some(pager) = self.tables.front_mut() {
            if let Some((first, records)) = pager.next_rows() {
                let (place, page) = seal(records)?;
                let follows = pager.stored.pages.push(RowPage::new(first, place));
                assert!(follows, "rows are written in the order of their keys");
                return Ok(page);
            }
            if let Some((newest, records)) = pager.next_history() {
                let (place, page) = seal(records)?;
                let of = PageOf::Past(pager.stored.table.id);
                pager.stored.history.pages.push(PageEntry { of, place, newest });
                return Ok(page);
            }
            pager.stored.list(catalogue)?;
            self.done_tables
                .extend(self.tables.pop_front().map(|pager| pager.stored));
        }
        while let Some(stream) = self.streams.front_mut() {
            if let Some((newest, records)) = stream.next_records() {
                let (place, page) = seal(records)?;
                let of = PageOf::Changes(stream.stream.id);
                stream.pages.push(PageEntry { of, place, newest });
                return Ok(page);
            }
            stream.list(catalogue)?;
            self.done_streams.extend(self.streams.pop_front());
        }
        let (place, page) = seal(self.catalogue.take().ok_or(Corrupt::Undecodable)?)?;
        self.place = Some(place);
        Ok(page)
    }

    /// The root, after the last page. `last_batch` is the last batch that the checkpoint includes.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] before the last page.
    pub fn root(&self, generation: u64, last_batch: u64) -> Result<Vec<u8>, Corrupt> {
        let catalogue = self.place.ok_or(Corrupt::Undecodable)?;
        Ok(Root {
            generation,
            group: last_batch,
            catalogue,
        }
        .encode())
    }

    /// The number of the writer epoch's next page.
    pub fn pages_end(&self) -> u64 {
        self.next_page
    }

    /// All pages that the checkpoint references, including those that it has kept.
    pub fn pages(&self) -> impl Iterator<Item = PagePlace> {
        let rows = self.done_tables.iter().flat_map(|done| {
            let history = done.history.pages.iter().map(|page| page.place);
            done.pages.all().iter().map(|page| page.place).chain(history)
        });
        let records = self.done_streams.iter().flat_map(|done| &done.pages);
        rows.chain(records.map(|page| page.place)).chain(self.place)
    }
}

impl StoredTable {
    /// Writes the table's definition and page list to the catalogue.
    fn list(&self, catalogue: &mut RecordWriter) -> Result<(), Corrupt> {
        let id = self.table.id;
        match &self.backup {
            Some(backup) => catalogue.backup(backup, None)?,
            None => catalogue.table(&self.table)?,
        }
        write_shares(id, &self.rows, catalogue);
        let (of, newest) = (PageOf::Rows(id), Time::default());
        for &RowPage { place, .. } in self.pages.all() {
            catalogue.page(&PageEntry { of, place, newest });
        }
        if let Some(recovery) = &self.recovery {
            catalogue.recovery(id, Some(recovery));
            self.history.pages.iter().for_each(|page| catalogue.page(page));
        }
        Ok(())
    }
}

impl TablePager {
    fn new(stored: &StoredTable, cluster: &Cluster) -> Self {
        let history = cluster.backups().history(stored.table.id);
        let undo_log = history.into_iter().flat_map(|history| {
            // The open second is written again once it is closed.
            let pending = history.pending(&stored.table, &stored.rows);
            let unpaged = history.batches_after(stored.history.paged_batches);
            unpaged.cloned().chain(pending)
        });
        let earliest = stored
            .recovery
            .map_or(0, |recovery| recovery.earliest(cluster.now().whole_ms()));
        let is_needed = |page: &&PageEntry| page.newest.whole_ms() / 1000 > earliest;
        let history = StoredHistory {
            pages: stored.history.pages.iter().filter(is_needed).copied().collect(),
            paged_batches: history.map_or(0, PitrHistory::batch_count),
            ..stored.history
        };
        TablePager {
            stored: StoredTable {
                table: Rc::clone(&stored.table),
                backup: stored.backup.clone(),
                rows: stored.rows.clone(),
                pages: Pages::default(),
                recovery: stored.recovery,
                history,
            },
            runs: stored.pages.runs().into(),
            undo_log: undo_log.collect(),
        }
    }

    /// The next page of before-images, with the time of its newest.
    fn next_history(&mut self) -> Option<(Time, RecordWriter)> {
        let mut records = RecordWriter::new();
        let mut newest = Time::default();
        while records.len() < PAGE_BYTES
            && let Some(batch) = self.undo_log.pop_front()
        {
            for image in &batch.images {
                let was = match image {
                    BeforeImage::Row(row) => Was::Item(row.item().clone()),
                    BeforeImage::Absent(key) => Was::Nothing(key.clone()),
                };
                records.replaced(self.stored.table.id, batch.second, &was);
            }
            newest = Time::from_whole_ms(batch.second * 1000);
        }
        (!records.is_empty()).then_some((newest, records))
    }

    /// The next page of rows, with its first key.
    fn next_rows(&mut self) -> Option<(OrderedBytes, RecordWriter)> {
        loop {
            match self.runs.pop_front()? {
                PageRun::Keep(pages) => {
                    for page in pages {
                        let follows = self.stored.pages.push(page);
                        assert!(follows, "pages are kept in the order of their keys");
                    }
                }
                PageRun::Write(from, to) => {
                    let (written, rest) = self.fill_page(from.as_ref(), to.as_ref());
                    if let Some(next) = rest {
                        self.runs.push_front(PageRun::Write(Some(next), to));
                    }
                    if written.is_some() {
                        return written;
                    }
                }
            }
        }
    }

    /// One page of the rows in `from..to` with its first key, and the key at which the next page begins.
    fn fill_page(
        &self,
        from: Option<&OrderedBytes>,
        to: Option<&OrderedBytes>,
    ) -> (Option<(OrderedBytes, RecordWriter)>, Option<OrderedBytes>) {
        let lower = from.map_or(Bound::Unbounded, |key| Bound::Included(key.as_bytes()));
        let upper = to.map_or(Bound::Unbounded, |key| Bound::Excluded(key.as_bytes()));
        let mut records = RecordWriter::new();
        let mut first = None;
        for row in self.stored.rows.range(lower, upper) {
            if records.len() >= PAGE_BYTES {
                return (first.map(|first| (first, records)), Some(OrderedBytes::new(row.key())));
            }
            first.get_or_insert_with(|| OrderedBytes::new(row.key()));
            records.put(self.stored.table.id, row.item());
        }
        (first.map(|first| (first, records)), None)
    }
}

impl StoredStream {
    /// Writes the stream's definition, shards and page list to the catalogue.
    fn list(&self, catalogue: &mut RecordWriter) -> Result<(), Corrupt> {
        let id = self.stream.id;
        catalogue.stream(&self.stream)?;
        for history in &self.histories {
            catalogue.shard_chain(id, history)?;
        }
        self.pages.iter().for_each(|page| catalogue.page(page));
        self.provisional.iter().for_each(|record| catalogue.coming(id, record));
        Ok(())
    }

    /// A copy for a checkpoint: with the records of `chains`, and without expired pages.
    fn with_records(&self, chains: Vec<ShardChainSnapshot>, now: Time) -> Self {
        let is_kept = |page: &&PageEntry| page.newest + RETENTION > now;
        // An idle shard chain still has its expired records. In a page they would stay as long as its newest record.
        let trim = |ShardChainSnapshot { mut history, .. }| {
            let expired = history.records.iter().take_while(|record| record.at + RETENTION <= now);
            history.trimmed = expired.last().map_or(history.trimmed, |record| record.number);
            history
        };
        StoredStream {
            stream: Rc::clone(&self.stream),
            histories: chains.into_iter().map(trim).collect(),
            provisional: self.provisional.clone(),
            paged: self.paged.clone(),
            pages: self.pages.iter().filter(is_kept).copied().collect(),
        }
    }

    /// The next page of stream records, with the time of its newest.
    fn next_records(&mut self) -> Option<(Time, RecordWriter)> {
        let id = self.stream.id;
        for history in &self.histories {
            let lane = history.lane();
            let from = self.paged.get(&lane).copied().unwrap_or(RecordNumber::ZERO);
            let is_skipped = |record: &StreamRecord| record.number < from || record.number <= history.trimmed;
            let first = history.records.partition_point(is_skipped);
            let mut records = RecordWriter::new();
            let mut last = None;
            for record in history.records.range(first..) {
                if records.len() >= PAGE_BYTES {
                    break;
                }
                records.change(id, record);
                last = Some(record);
            }
            let Some(last) = last else { continue };
            self.paged.insert(lane, last.number.next());
            return Some((last.at, records));
        }
        None
    }
}
