//! A checkpoint: the pages whose rows have changed are written anew, then a catalogue of all pages, then the root that makes it
//! current. It holds the region as it was when it began, a page at a time, while writes go on.

use super::pages::{PAGE_BYTES, Pages, RowPage, Stretch};
use super::{Journal, StoredPast, StoredStream, StoredTable, write_shares};
use crate::cluster::{Past, RETENTION, Replaced, Second, Seen, token_of};
use crate::region::Region;
use crate::rows::TableSnapshot;
use crate::store::Corrupt;
use crate::store::page::{self, PageEntry, PageOf, PagePlace};
use crate::store::records::{RecordWriter, Was};
use crate::store::root::Root;
use crate::table::{Backup, ChangeStream, History, RecordNumber, Recovery, StreamId, StreamRecord, Table};
use crate::time::Time;
use crate::value::key::OrderedBytes;
use std::collections::VecDeque;
use std::ops::Bound;
use std::rc::Rc;

/// A checkpoint being written.
#[derive(Debug)]
pub struct Checkpoint {
    term: u64,
    next_page: u64,
    tables: VecDeque<TableWork>,
    streams: VecDeque<StreamWork>,
    catalogue: Option<RecordWriter>,
    /// Where the catalogue is, once it is written.
    place: Option<PagePlace>,
    done_tables: Vec<TableWork>,
    done_streams: Vec<StreamWork>,
}

/// A table or a backup whose pages are being written.
#[derive(Debug)]
struct TableWork {
    table: Rc<Table>,
    backup: Option<Rc<Backup>>,
    rows: TableSnapshot,
    stretches: VecDeque<Stretch>,
    pages: Pages,
    recovery: Option<Recovery>,
    past: StoredPast,
    /// What the past has that is in no page.
    seconds: VecDeque<Second>,
}

/// A stream whose changes are being written.
#[derive(Debug)]
struct StreamWork {
    stream: Rc<ChangeStream>,
    histories: Vec<History>,
    coming: Vec<StreamRecord>,
    paged: Vec<(u32, RecordNumber)>,
    pages: Vec<PageEntry>,
}

impl Journal {
    /// Begins a checkpoint of what has been taken as groups: right after the last of them, while the region is as it was then. Its pages are
    /// numbered from `next_page` on.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn checkpoint(&self, region: &Region, term: u64, next_page: u64) -> Result<Checkpoint, Corrupt> {
        let now = region.now();
        let mut seen = region.executor.committed().streams;
        let mut catalogue = RecordWriter::new();
        if let Some(region) = &self.region {
            catalogue.region(region)?;
        }
        catalogue.time(now);
        for transfer in &self.transfers {
            catalogue.transfer(transfer)?;
        }
        self.answers.write(&mut catalogue);
        self.subscriptions.write(&mut catalogue)?;
        for token in self.ledger.iter().filter_map(|row| token_of(row, now)) {
            catalogue.token(&token)?;
        }
        self.versions.write(&mut catalogue);
        Ok(Checkpoint {
            term,
            next_page,
            tables: self
                .tables
                .values()
                .map(|stored| TableWork::new(stored, region))
                .collect(),
            streams: self
                .streams
                .values()
                .map(|stored| {
                    let own = seen.iter().position(|(stream, _)| stream.id == stored.stream.id);
                    let seen = own.map(|at| seen.swap_remove(at).1).unwrap_or_default();
                    StreamWork::new(stored, seen, now)
                })
                .collect(),
            catalogue: Some(catalogue),
            place: None,
            done_tables: Vec::new(),
            done_streams: Vec::new(),
        })
    }

    /// Takes note of a checkpoint whose root is stored. Rows that have changed since it began have changed in its pages, too.
    pub fn checkpointed(&mut self, checkpoint: Checkpoint) {
        for done in checkpoint.done_tables {
            if let Some(stored) = self.tables.get_mut(&done.table.id) {
                stored.pages = done.pages;
                // PITR may have been disabled and enabled again meanwhile.
                if stored.recovery.is_some() && done.recovery.is_some() && stored.past.epoch == done.past.epoch {
                    stored.past.pages = done.past.pages;
                    stored.past.noted = done.past.noted;
                }
                for change in stored.rows.changes_since(&done.rows).iter() {
                    stored.pages.mark(change.row.key());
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
    /// The next page: its number in the term, and its value. The last is the catalogue; nothing follows on it.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn next_page(&mut self) -> Result<Option<(u64, Vec<u8>)>, Corrupt> {
        loop {
            if let Some(mut work) = self.tables.pop_front() {
                if let Some((first, records)) = work.next_rows() {
                    let (place, page) = self.place(records)?;
                    let is_changed = false;
                    let follows = work.pages.push(RowPage {
                        first,
                        place,
                        is_changed,
                    });
                    assert!(follows, "rows are written in the order of their keys");
                    self.tables.push_front(work);
                    return Ok(Some(page));
                }
                if let Some((newest, records)) = work.next_past() {
                    let (place, page) = self.place(records)?;
                    let of = PageOf::Past(work.table.id);
                    work.past.pages.push(PageEntry { of, place, newest });
                    self.tables.push_front(work);
                    return Ok(Some(page));
                }
                self.list_table(&work)?;
                self.done_tables.push(work);
            } else if let Some(mut work) = self.streams.pop_front() {
                if let Some((newest, records)) = work.next_changes() {
                    let (place, page) = self.place(records)?;
                    let of = PageOf::Changes(work.stream.id);
                    work.pages.push(PageEntry { of, place, newest });
                    self.streams.push_front(work);
                    return Ok(Some(page));
                }
                self.list_stream(&work)?;
                self.done_streams.push(work);
            } else if let Some(catalogue) = self.catalogue.take() {
                let (place, page) = self.place(catalogue)?;
                self.place = Some(place);
                return Ok(Some(page));
            } else {
                return Ok(None);
            }
        }
    }

    /// The root, after the last page. `group` is the last that was taken before the checkpoint began.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] before the last page.
    pub fn root(&self, generation: u64, group: u64) -> Result<Vec<u8>, Corrupt> {
        let catalogue = self.place.ok_or(Corrupt::Undecodable)?;
        Ok(Root {
            generation,
            group,
            catalogue,
        }
        .encode())
    }

    /// The number that the term's next page gets.
    pub fn pages_end(&self) -> u64 {
        self.next_page
    }

    /// All pages that the checkpoint needs, those that were there before among them.
    pub fn pages(&self) -> impl Iterator<Item = PagePlace> {
        let rows = self.done_tables.iter().flat_map(|done| {
            let past = done.past.pages.iter().map(|page| page.place);
            done.pages.all().iter().map(|page| page.place).chain(past)
        });
        let changes = self
            .done_streams
            .iter()
            .flat_map(|done| &done.pages)
            .map(|page| page.place);
        rows.chain(changes).chain(self.place)
    }

    fn place(&mut self, records: RecordWriter) -> Result<(PagePlace, (u64, Vec<u8>)), Corrupt> {
        let number = self.next_page;
        self.next_page += 1;
        let value = page::seal(records);
        Ok((PagePlace::of(self.term, number, &value)?, (number, value)))
    }

    fn list_table(&mut self, work: &TableWork) -> Result<(), Corrupt> {
        let Some(catalogue) = &mut self.catalogue else {
            return Ok(());
        };
        match &work.backup {
            Some(backup) => catalogue.backup(backup, None)?,
            None => catalogue.table(&work.table)?,
        }
        write_shares(work.table.id, &work.rows, catalogue);
        for page in work.pages.all() {
            catalogue.page(&PageEntry {
                of: PageOf::Rows(work.table.id),
                place: page.place,
                newest: Time::default(),
            });
        }
        if let Some(recovery) = &work.recovery {
            catalogue.recovery(work.table.id, Some(recovery));
            for page in &work.past.pages {
                catalogue.page(page);
            }
        }
        Ok(())
    }

    fn list_stream(&mut self, work: &StreamWork) -> Result<(), Corrupt> {
        let Some(catalogue) = &mut self.catalogue else {
            return Ok(());
        };
        catalogue.stream(&work.stream)?;
        for history in &work.histories {
            catalogue.shard_chain(work.stream.id, history)?;
        }
        for page in &work.pages {
            catalogue.page(page);
        }
        for record in &work.coming {
            catalogue.coming(work.stream.id, record);
        }
        Ok(())
    }
}

impl TableWork {
    fn new(stored: &StoredTable, region: &Region) -> Self {
        let past = region.executor.cluster.past(stored.table.id);
        let seconds = past.into_iter().flat_map(|past| {
            // The second that has not ended is written once more when it has.
            let pending = past.pending(&stored.table, &stored.rows);
            past.after(stored.past.noted).cloned().chain(pending)
        });
        let earliest = stored
            .recovery
            .map_or(0, |recovery| recovery.earliest(region.now().whole_ms()));
        let is_needed = |page: &&PageEntry| page.newest.whole_ms() / 1000 > earliest;
        TableWork {
            table: Rc::clone(&stored.table),
            backup: stored.backup.clone(),
            rows: stored.rows.clone(),
            stretches: stored.pages.stretches().into(),
            pages: Pages::default(),
            recovery: stored.recovery,
            past: StoredPast {
                pages: stored.past.pages.iter().filter(is_needed).copied().collect(),
                noted: past.map_or(0, Past::noted),
                ..stored.past
            },
            seconds: seconds.collect(),
        }
    }

    /// What was replaced in the next seconds, as many as a page takes, and the last of them.
    fn next_past(&mut self) -> Option<(Time, RecordWriter)> {
        let mut records = RecordWriter::new();
        let mut newest = Time::default();
        while records.len() < PAGE_BYTES
            && let Some(second) = self.seconds.pop_front()
        {
            for replaced in &second.replaced {
                let was = match replaced {
                    Replaced::Row(row) => Was::Item(row.item().clone()),
                    Replaced::Nothing(key) => Was::Nothing(key.clone()),
                };
                records.replaced(self.table.id, second.at, &was);
            }
            newest = Time::from_whole_ms(second.at * 1000);
        }
        (!records.is_empty()).then_some((newest, records))
    }

    /// The rows of the next page, with the key of the first.
    fn next_rows(&mut self) -> Option<(OrderedBytes, RecordWriter)> {
        loop {
            match self.stretches.pop_front()? {
                Stretch::Keep(pages) => {
                    for page in pages {
                        let follows = self.pages.push(page);
                        assert!(follows, "pages are kept in the order of their keys");
                    }
                }
                Stretch::Write(from, to) => {
                    let (written, rest) = self.gather(from.as_ref(), to.as_ref());
                    if let Some(next) = rest {
                        self.stretches.push_front(Stretch::Write(Some(next), to));
                    }
                    if written.is_some() {
                        return written;
                    }
                }
            }
        }
    }

    /// Rows from a key on and before another, as many as a page takes, and the key at which the next page begins.
    fn gather(
        &self,
        from: Option<&OrderedBytes>,
        to: Option<&OrderedBytes>,
    ) -> (Option<(OrderedBytes, RecordWriter)>, Option<OrderedBytes>) {
        let lower = from.map_or(Bound::Unbounded, |key| Bound::Included(key.as_bytes()));
        let upper = to.map_or(Bound::Unbounded, |key| Bound::Excluded(key.as_bytes()));
        let mut records = RecordWriter::new();
        let mut first = None;
        for row in self.rows.range(lower, upper) {
            if records.len() >= PAGE_BYTES {
                return (first.map(|first| (first, records)), Some(OrderedBytes::new(row.key())));
            }
            first.get_or_insert_with(|| OrderedBytes::new(row.key()));
            records.put(self.table.id, row.item());
        }
        (first.map(|first| (first, records)), None)
    }
}

impl StreamWork {
    fn new(stored: &StoredStream, seen: Vec<Seen>, now: Time) -> Self {
        let is_kept = |page: &&PageEntry| page.newest + RETENTION > now;
        // An idle shard chain still has its expired records. In a page they would stay as long as its newest record.
        let trim = |Seen { mut history, .. }| {
            let expired = history.records.iter().take_while(|record| record.at + RETENTION <= now);
            history.trimmed = expired.last().map_or(history.trimmed, |record| record.number);
            history
        };
        StreamWork {
            stream: Rc::clone(&stored.stream),
            histories: seen.into_iter().map(trim).collect(),
            coming: stored.coming.clone(),
            paged: stored.paged.clone(),
            pages: stored.pages.iter().filter(is_kept).copied().collect(),
        }
    }

    /// The changes of the next page, and when the newest was recorded.
    fn next_changes(&mut self) -> Option<(Time, RecordWriter)> {
        let id: StreamId = self.stream.id;
        for history in &self.histories {
            let lane = history.lane();
            let known = self.paged.iter().position(|(known, _)| *known == lane);
            let from = known
                .and_then(|at| self.paged.get(at))
                .map_or(RecordNumber::ZERO, |(_, next)| *next);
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
            let next = last.number.next();
            match known.and_then(|at| self.paged.get_mut(at)) {
                Some(paged) => paged.1 = next,
                None => self.paged.push((lane, next)),
            }
            return Some((last.at, records));
        }
        None
    }
}
