//! Writes a checkpoint: new segments, then a catalogue of all segments, then the root that makes it current. It works on a snapshot, in
//! slices, while writes continue. It merges no runs, but its catalog installs the progress that merges have made.
//!
//! Once the root is stored, every holder of rows is rebased in one step, which frees the overlays.

mod log;
mod table;
mod tokens;
mod tree;

pub(super) use tokens::write_tokens;

use super::journal::{Journal, without_records};
use super::{Fallback, Inventory, TreeId};
use crate::canary::{Canary, is_in};
use crate::checksum::crc32c;
use crate::cluster::{backup, paging, retained_from, token_of};
use crate::probe::{Limit, limit, reached};
use crate::region::Region;
use crate::rows::{Base, Rebase};
use crate::runs::{Location, Pager, Segment, SegmentName, Slice, Unread};
use crate::store::records::{RecordWriter, RunsOf};
use crate::store::root::{CataloguePlace, Root};
use crate::store::{Corrupt, value};
use crate::table::{ChangeStream, History, StreamRecord};
use crate::time::Time;
use crate::value::Item;
use log::LogJob;
use std::collections::VecDeque;
use std::rc::{Rc, Weak};
use table::TableJob;
use tokens::TokenJob;
use tree::TreeJob;

/// The segments that one checkpoint encrypts, before their plaintext is deleted.
const ENCRYPTED_SEGMENTS_MAX: usize = 32;
/// The longest response of the deduplication cache that a full storage has room for.
const SCARCE_RESPONSE_BYTES: usize = 1024;
/// A compaction drops the responses to clients that have been idle for so long.
const IDLE_CLIENT_MS: u64 = 60_000;

/// How a checkpoint is written.
#[derive(Clone, Copy, Debug, Default)]
pub struct CheckpointOptions {
    /// The writer epoch.
    pub epoch: u64,
    /// See [`Location::part_bytes`].
    pub part_bytes: u32,
    /// Whether the host encrypts values. Segments that are not encrypted are then rewritten.
    pub is_encrypted: bool,
    /// Its treatment of existing runs.
    pub mode: Mode,
}

impl CheckpointOptions {
    /// Names a new value, and adds it to the inventory.
    pub fn allocate(&self, inventory: &mut Inventory, bytes: u32, segment: Option<&Rc<Segment>>) -> Location {
        let location = Location {
            name: inventory.next_name(self.epoch),
            bytes,
            part_bytes: self.part_bytes,
            is_encrypted: self.is_encrypted,
        };
        inventory.add(location, segment, false);
        location
    }
}

/// The compaction mode of a checkpoint.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Installs the progress of merges.
    #[default]
    Routine,
    /// Waits until each tree is merged into one run.
    Compact,
    /// Copies what is readable. The region does not continue from the result.
    Salvage,
}

/// Data that salvage could not copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Loss {
    /// Damaged blocks of a table or a backup.
    Items {
        /// The table.
        table: String,
        /// By how many items it has shrunk. Lost deletions count against that.
        missing: i64,
        /// The writes and deletions in those blocks.
        unreadable: i64,
    },
    /// The key of an item in a table that was copied, but may have been changed or deleted in a damaged block.
    Outdated(String, Item),
    /// The PITR history of a table before this second.
    History(String, u64),
    /// The records of one shard chain in a table's stream, up to this second.
    Records(String, u64),
}

/// What the host has to do next.
#[derive(Debug)]
pub enum CheckpointStep {
    /// Store this value.
    Write(Location, Vec<u8>),
    /// Load the blocks that the pager has requested.
    Load,
    /// Let other work run.
    Yield,
    /// The overlays are runs now. Call [`Checkpoint::seal`] before the next step.
    Flushed(Vec<FlushedTree>),
    /// Store the root.
    Commit,
    /// Its segments are stored, and it gets no root: see [`Checkpoint::stage`].
    Staged,
}

/// A tree of a checkpoint, for merges to work on.
#[derive(Debug)]
pub struct FlushedTree {
    /// Unlike the names, it distinguishes a table from its backups and its TTL index. The trees of tokens all have zeros.
    pub id: TreeId,
    /// The name of its table.
    pub table: String,
    /// Whether it has the rows of a backup.
    pub is_backup: bool,
    /// Whether another tree has one of its segments. The merger finds that out if it matters.
    pub is_shared: bool,
    /// The name of its index.
    pub index: Option<String>,
    /// See [`RunWriter::new`](crate::runs::RunWriter::new).
    pub has_filters: bool,
    /// The bytes flushed, or the bytes made obsolete if those are more, as with deletions.
    pub bytes: u64,
    /// Its new base. That ends with the table, or if the checkpoint is abandoned.
    pub base: Weak<Base>,
}

/// A checkpoint being written.
#[derive(Debug)]
pub struct Checkpoint {
    /// How it is written.
    pub options: CheckpointOptions,
    pager: Rc<Pager>,
    records: RecordWriter,
    tables: Vec<TableJob>,
    streams: Vec<StreamJob>,
    tokens: TokenJob,
    /// The tables and streams whose work is done. The tokens come last.
    done: usize,
    slice: Slice,
    is_sealed: bool,
    is_staged: bool,
    /// New segments, oldest first. They are stored late, because a merge may consume them first.
    fresh: VecDeque<Weak<Segment>>,
    /// The segments to store once the work is done.
    unstored: Vec<Rc<Segment>>,
    /// The segment that the host is writing.
    writing: Option<(Rc<Segment>, Location)>,
    /// The plaintext segments that it may still encrypt.
    encryptable: usize,
    catalogue: Option<(Location, u32)>,
    is_unfinished: bool,
    /// The catalog and the segments that it lists, once it is written.
    pub listed: Vec<SegmentName>,
    /// The data that salvage could not copy.
    pub losses: Vec<Loss>,
}

#[derive(Debug)]
struct StreamJob {
    stream: Rc<ChangeStream>,
    /// Each with the records that the shard chain has yet to make. Their times are not final, so they stay out of the log.
    chains: Vec<(History, LogJob, Vec<StreamRecord>)>,
    provisional: Vec<StreamRecord>,
}

impl Journal {
    /// Begins a checkpoint of the persisted state. It must directly follow a batch or [`Journal::mark_persisted`], before the region
    /// changes.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] for a region without a cache.
    pub fn begin_checkpoint(&mut self, region: &mut Region, options: CheckpointOptions) -> Result<Checkpoint, Corrupt> {
        let pager = Rc::clone(paging::pager(region.cluster()).ok_or(Corrupt::Undecodable)?);
        backup::begin_checkpoint(region.cluster_mut());
        let (cluster, now) = (region.cluster(), region.now());
        for (backup, rows) in backup::list(cluster) {
            if let Some(stored) = self.tables.get_mut(&backup.rows) {
                stored.rows = rows.clone();
            }
        }
        self.expect_checkpoint();
        let mut records = self.writer(value::HEADER_BYTES, 0);
        if let Some(region) = &self.region {
            records.region(region)?;
        }
        records.time(region.date());
        records.unknown_fields();
        self.write_clock_steps(cluster, &mut records);
        for transfer in &self.transfers {
            records.transfer(transfer)?;
        }
        let is_scarce = (region.executor.gate.limits).is_some_and(|limits| limits.is_full || limits.is_paused);
        let (bytes_max, idle_ms) = match options.mode {
            _ if is_scarce => (SCARCE_RESPONSE_BYTES, 0),
            Mode::Compact => (usize::MAX, now.whole_ms().saturating_sub(IDLE_CLIENT_MS)),
            Mode::Routine | Mode::Salvage => (usize::MAX, 0),
        };
        self.dedup.write_all(
            &|ticket| region.is_queued(ticket),
            bytes_max,
            Time::from_whole_ms(idle_ms),
            &mut records,
        );
        self.subscriptions.write_all(&mut records)?;
        region.sync.state.borrow().write_all(&mut records);
        if let Some(shard) = region.shard.get() {
            shard.state().write_all(&mut records);
        }
        let tokens = TokenJob::new(region, &pager, options.mode, &mut records).ok_or(Corrupt::Undecodable)?;
        for token in self.ledger.overlay(None).filter_map(|change| token_of(change.row, now)) {
            records.token(&token);
        }
        self.versions.write(&mut records);
        let tables = self
            .tables
            .values()
            .map(|stored| TableJob::new(stored, cluster, options.mode));
        let committed = region.executor.committed();
        for (table, rows) in &committed.tables {
            // The journal is deleted once the root is stored, so the rows to flush must have every change of it.
            let stored = self.tables.get(&table.id).map(|stored| stored.rows.overlay_sums());
            pager.check_step(
                stored == Some(rows.overlay_sums()),
                "a checkpoint begins at its last batch",
            );
        }
        let streams = committed.streams.into_iter().map(|(stream, chains)| {
            let provisional = chains
                .iter()
                .flat_map(|chain| chain.provisional.iter().cloned())
                .collect();
            let chains = chains.into_iter().map(|chain| {
                let History { stored, records, .. } = &chain.history;
                let count = records.partition_point(|record| record.number < chain.recorded);
                let mut job = LogJob::of_stream(
                    stored,
                    records,
                    count,
                    retained_from(cluster.retention_date()).micros(),
                    &pager,
                );
                if options.mode == Mode::Salvage {
                    job.salvage();
                }
                let later = records.range(count..).cloned().collect();
                (without_records(chain.history), job, later)
            });
            StreamJob {
                stream,
                chains: chains.collect(),
                provisional,
            }
        });
        let tables = tables.collect::<Option<_>>().ok_or(Corrupt::Undecodable)?;
        pager.backlog.set(0);
        pager.wants_checkpoint.set(false);
        Ok(Checkpoint {
            options,
            records,
            tables,
            streams: streams.collect(),
            tokens,
            pager,
            done: 0,
            slice: Slice::default(),
            is_sealed: false,
            is_staged: false,
            fresh: VecDeque::new(),
            unstored: Vec::new(),
            writing: None,
            encryptable: limit(Limit::EncryptedSegments, ENCRYPTED_SEGMENTS_MAX),
            catalogue: None,
            is_unfinished: false,
            listed: Vec::new(),
            losses: Vec::new(),
        })
    }

    /// Moves the region to a checkpoint whose root is stored, or that is staged. With `keeps_previous`, the checkpoint before it is retained.
    pub fn finish_checkpoint(
        &mut self,
        checkpoint: Checkpoint,
        keeps_previous: bool,
        region: &mut Region,
        fallback: &mut Fallback,
    ) {
        if !checkpoint.is_staged {
            self.inventory.finish_root(keeps_previous);
        } else if is_in(Canary::AttemptTakesCheckpointNumbers) {
            self.inventory.begin_catalogue();
            self.inventory.begin_root();
        } else {
            self.inventory.finish_staged();
        }
        if checkpoint.options.mode == Mode::Salvage {
            return;
        }
        self.catalogue_bytes = checkpoint
            .catalogue
            .map_or(self.catalogue_bytes, |(location, _)| location.bytes as usize);
        let Checkpoint {
            tables,
            streams,
            tokens,
            pager,
            ..
        } = checkpoint;
        tokens.finish(paging::tokens_mut(region.cluster_mut()), &mut self.tokens);
        let mut rebase = Rebase::default();
        for table in tables {
            table.finish(region.cluster_mut(), &mut rebase);
        }
        for StreamJob { stream, chains, .. } in streams {
            for (history, job, _) in chains {
                paging::set_stream_log(region.cluster_mut(), &stream, history.lane(), job.log().clone());
            }
        }
        paging::rebase(region.cluster_mut(), &rebase);
        region.live.rebase(&rebase);
        region.global.rebase(&rebase);
        if let Some(shard) = region.shard.get() {
            shard.rebase(&rebase);
        }
        for (_, stored) in self.tables.iter_mut() {
            rebase.snapshot(&mut stored.rows);
            stored.may_be_checkpointed = false;
        }
        fallback.rebase(&rebase, self);
        drop(rebase);
        pager.cache.purge();
    }
}

impl Checkpoint {
    /// Continues it. The previous step must have succeeded; otherwise the checkpoint has to be dropped.
    ///
    /// # Errors
    /// [`Corrupt::Unreadable`] if a segment that it must copy is damaged.
    pub fn step(&mut self, inventory: &mut Inventory) -> Result<CheckpointStep, Corrupt> {
        if let Some((segment, location)) = self.writing.take() {
            segment.mark_stored(location);
        }
        if self.catalogue.is_some() {
            return Ok(CheckpointStep::Commit);
        }
        let next = if self.is_sealed {
            Ok(self.next_unstored())
        } else {
            self.flush()
        };
        let loaded = next.and_then(|segment| segment.map(|segment| Ok((segment.to_bytes()?, segment))).transpose());
        match loaded {
            Err(Unread::Miss) => Ok(CheckpointStep::Load),
            Err(Unread::Failed) => Err(Corrupt::Unreadable),
            Ok(None) if self.is_sealed && self.is_staged => Ok(CheckpointStep::Staged),
            Ok(None) if self.is_sealed => self.write_catalogue(inventory),
            Ok(None) if std::mem::take(&mut self.slice).is_over(&self.pager) => Ok(CheckpointStep::Yield),
            Ok(None) => {
                let mut trees = Vec::new();
                self.tables.iter_mut().for_each(|table| table.flushed(&mut trees));
                self.tokens.flushed(&mut trees);
                Ok(CheckpointStep::Flushed(trees))
            }
            Ok(Some((bytes, segment))) => {
                let location = self.options.allocate(inventory, segment.stored_bytes, Some(&segment));
                self.writing = Some((segment, location));
                Ok(CheckpointStep::Write(location, bytes))
            }
        }
    }

    /// Installs the progress of merges so far. Later progress is left to the next checkpoint.
    pub fn seal(&mut self) {
        self.tables.iter_mut().for_each(TableJob::seal);
        self.tokens.trees().for_each(TreeJob::seal);
        self.is_sealed = true;
    }

    /// Makes it end without a catalog and a root. It encrypts no stored segment, because the plaintext would stay.
    pub fn stage(&mut self) {
        (self.is_staged, self.encryptable) = (true, 0);
    }

    /// Leaves the plaintext beyond so many segments to later checkpoints.
    pub fn limit_encryption(&mut self, segments: usize) {
        self.encryptable = self.encryptable.min(segments);
    }

    /// Whether it loads blocks only to merge the small segments at the ends of logs.
    pub fn is_load_optional(&self) -> bool {
        !self.is_sealed && self.options.mode != Mode::Salvage
    }

    /// Continues without those loads.
    pub fn keep_log_tails(&mut self) {
        self.tables.iter_mut().for_each(TableJob::keep_log_tail);
        for stream in &mut self.streams {
            stream.chains.iter_mut().for_each(|(_, job, _)| job.keep_tail());
        }
    }

    /// Whether its catalog is encoded.
    pub fn has_catalogue(&self) -> bool {
        self.catalogue.is_some()
    }

    /// Works until there is a segment to store; `None` at the end of the slice or of the work.
    fn flush(&mut self) -> Result<Option<Rc<Segment>>, Unread> {
        while self.done <= self.tables.len() + self.streams.len() && !self.slice.is_over(&self.pager) {
            self.fresh
                .retain(|segment| segment.upgrade().is_some_and(|segment| segment.location().is_none()));
            let fresh = || self.fresh.iter().filter_map(Weak::upgrade);
            if fresh().map(|segment| segment.bytes as usize).sum::<usize>() >= self.pager.cache.sizes.segment_bytes {
                return Ok(fresh().next());
            }
            match self.work()? {
                Some(segment) => self.fresh.extend(segment.as_ref().map(Rc::downgrade)),
                None => self.done += 1,
            }
        }
        Ok(None)
    }

    /// The next segment that the catalog needs; `None` once all are stored.
    fn next_unstored(&mut self) -> Option<Rc<Segment>> {
        let is_encrypted = self.options.is_encrypted && !is_in(Canary::EncryptOnlyByMerges);
        let is_stored = |segment: &Rc<Segment>| {
            segment
                .location()
                .is_some_and(|location| location.is_encrypted || !is_encrypted)
        };
        while self.unstored.pop_if(|segment| is_stored(segment)).is_some() {}
        if self.unstored.is_empty() {
            // A backfill may have completed meanwhile, so this is repeated until it finds nothing.
            let (mut unstored, mut plaintext) = (Vec::new(), Vec::new());
            self.segments(&mut |segment| match segment.location() {
                None => unstored.push(Rc::clone(segment)),
                Some(_) => plaintext.extend((!is_stored(segment)).then(|| Rc::clone(segment))),
            });
            let count = plaintext.len().min(self.encryptable);
            self.is_unfinished = count < plaintext.len() && !is_in(Canary::ForgetPlaintext);
            reached("stop: segments to encrypt", || self.is_unfinished);
            self.encryptable -= count;
            unstored.extend(plaintext.drain(..count));
            self.unstored = unstored;
        }
        self.unstored.last().cloned()
    }

    fn work(&mut self) -> Result<Option<Option<Rc<Segment>>>, Unread> {
        let tables = self.tables.len();
        if let Some(table) = self.tables.get_mut(self.done) {
            return table.work(&mut self.slice, &mut self.losses);
        }
        let Some(StreamJob { stream, chains, .. }) = self.streams.get_mut(self.done - tables) else {
            return self.tokens.work(&mut self.slice, &mut self.losses);
        };
        for (_, job, _) in chains {
            let worked = job.work(&mut self.slice)?;
            let lost = job.lost_until.take();
            (self.losses).extend(lost.map(|micros| Loss::Records(stream.table_name.to_string(), micros / 1_000_000)));
            if worked.is_some() {
                return Ok(worked);
            }
        }
        Ok(None)
    }

    fn segments(&mut self, visit: &mut dyn FnMut(&Rc<Segment>)) {
        self.tables.iter_mut().for_each(|table| table.segments(visit));
        self.tokens.trees().for_each(|tree| tree.segments(visit));
        let chains = self.streams.iter().flat_map(|stream| &stream.chains);
        chains.flat_map(|(_, job, _)| job.log().segments()).for_each(visit);
    }

    fn write_catalogue(&mut self, inventory: &mut Inventory) -> Result<CheckpointStep, Corrupt> {
        let mut records = std::mem::take(&mut self.records);
        inventory.begin_catalogue();
        self.pager.described.replace(Some(Vec::new()));
        for table in &mut self.tables {
            table.list(&mut records)?;
        }
        for StreamJob {
            stream,
            chains,
            provisional,
        } in &self.streams
        {
            records.stream(stream)?;
            for (history, job, later) in chains {
                records.shard_chain(stream.id, history)?;
                records.runs(RunsOf::Stream(stream.id, history.lane()), |out| job.log().write(out));
                later.iter().for_each(|record| records.change(stream.id, record));
            }
            provisional.iter().for_each(|record| records.coming(stream.id, record));
        }
        self.tokens.list(&mut records);
        let mut listed = Vec::new();
        self.segments(&mut |segment| listed.extend(segment.location().map(|location| location.name)));
        listed.pop_if(|_| is_in(Canary::CollectListedSegment));
        listed.iter().for_each(|name| inventory.list(*name));
        crate::sort::ascending(&mut listed);
        let described = self.pager.described.take().unwrap_or_default();
        let is_retained = described.iter().all(|name| listed.binary_search(name).is_ok());
        self.pager.check_step(is_retained, "no segment of a catalog is garbage");
        records.runs(RunsOf::Garbage, |out| {
            inventory.unlisted().for_each(|location| location.write(out))
        });
        let bytes = value::seal(value::Kind::Page, records.into_bytes());
        let length = u32::try_from(bytes.len()).map_err(|_| Corrupt::Undecodable)?;
        let location = self.options.allocate(inventory, length, None);
        inventory.list(location.name);
        listed.push(location.name);
        self.listed = listed;
        self.catalogue = Some((location, crc32c(&[&bytes])));
        Ok(CheckpointStep::Write(location, bytes))
    }

    /// The root, after [`CheckpointStep::Commit`]. `last_batch` is the last batch that the checkpoint includes.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] before that step.
    pub fn root(&self, generation: u64, last_batch: u64, inventory: &mut Inventory) -> Result<Vec<u8>, Corrupt> {
        let (location, checksum) = self.catalogue.ok_or(Corrupt::Undecodable)?;
        inventory.begin_root();
        Root {
            generation,
            group: last_batch,
            catalogue: CataloguePlace::Segment(location, checksum),
        }
        .encode()
    }

    /// Whether it has left plaintext segments to later checkpoints.
    pub fn is_unfinished(&self) -> bool {
        self.is_unfinished
    }
}
