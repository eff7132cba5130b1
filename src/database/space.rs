//! The space budget. A *reserve* in the storage always covers the flush of all admitted writes, and one step of a merge.
//!
//! When the storage is full, the reserve is released, checkpoints reclaim what is obsolete, and the reserve is refilled. If it no longer
//! fits, the database is *full*, and admits only deletions. No host's report of its limit is needed, and no state but the reserve itself.

use super::outbox::Outbox;
use super::protocol::{Action, Event, Id, Layout, StorageOptions, Violation};
use super::{Contents, Shortage};
use crate::cluster::paging;
use crate::executor::{Limits, Patience};
use crate::persistence::{Journal, largest_holder};
use crate::region::Region;
use crate::store::records::Tally;
use crate::time::{Span, Time};

/// A database below this share of a segment has no reserve.
const EXEMPT_SHARE: u64 = 32;
/// A merge needs room for a segment, so one has at most this share of the stored data.
const SEGMENT_SHARE: u64 = 8;
/// The room for merges includes this share of the stored data, which bounds the checkpoints that reclaim it.
const MERGE_SHARE: u64 = 32;
/// While space is reclaimed, new segments have this share of that room, because each input of a merge has one that is partly consumed.
const PIECE_SHARE: u64 = 24;
/// The headroom has this share of that room.
const HEADROOM_SHARE: u64 = 8;
/// A file system rounds a segment up by this share of a whole one, on average.
const ROUNDING_SHARE: u64 = 1024;
/// Puts wait while space is reclaimed, so that pauses after the merges have written so many whole segments.
const RECLAIMED_SEGMENTS_MAX: u64 = 128;
/// A step of a reclamation writes about so many. A deletion waits for a step, or for the whole reclamation of a smaller database.
pub(super) const STEP_SEGMENTS: u64 = 3;
/// A commit batch takes at most the memory of so many segments, and this share of the limit.
const BATCH_SEGMENTS: u64 = 8;
const BATCH_MEMORY_SHARE: u64 = 32;
/// A batch is encoded in one step, which must not be a long task on a page's main thread.
const INTERACTIVE_BATCH_SEGMENTS: u64 = 1;
const BATCH_BYTES_MIN: u64 = 32 * 1024;
/// How long writes are rejected before the reserve is tried again.
const REFUSAL: Span = Span::from_ms(1_000);
/// Tokens, stream records and PITR history expire, so reclaiming is worthwhile again after this time even without deletions.
const RECLAIM_INTERVAL: Span = Span::from_ms(600_000);
const UNLIMITED: i64 = i64::MAX / 2;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Phase {
    #[default]
    Idle,
    /// The reserve is deleted, and the writes in flight end.
    Releasing,
    /// A checkpoint frees the journal, dropped tables and the previous checkpoint.
    Flushing,
    /// Further ones install the steps of merges.
    Merging,
    /// The reserve grows beyond its target, to prove that there is free space beside it.
    Refilling,
    /// It returns that excess, down to this size.
    Returning(u64),
}

/// All sizes are in bytes.
#[derive(Debug, Default)]
pub(super) struct Space {
    pub phase: Phase,
    /// Set while a page unloads.
    pub is_unloading: bool,
    /// A full storage just fails an attempt, so the reserve stays as it is until [`Space::cover_attempt`].
    pub is_in_attempt: bool,
    /// The segments of this checkpoint and later ones were written by the current reclamation.
    pub first_checkpoint: u64,
    /// The free space that merges need.
    pub merge_room: u64,
    /// Whether the host of a shared store has found it full.
    pub has_shortage: bool,
    patience: Patience,
    batch_segments: u64,
    /// False without a reserve.
    is_enabled: bool,
    /// Set until the first root if the data has an earlier layout.
    is_suspended: bool,
    /// Set if the reserve has failed for another reason than space: the credit until the next batch or demand retries it.
    grace: Option<i64>,
    /// Set after a merge has found less room than it needs to cut its inputs. Without cuts, it writes only the live rows.
    pub skips_cuts: bool,
    /// A process that only reads leaves the reserve alone.
    has_written: bool,
    is_full: bool,
    /// Whether anything has changed since space was last reclaimed.
    may_reclaim: bool,
    /// Whether the reserve that was released has room for the flush.
    covers_flush: bool,
    /// Whether a full database is to try its reserve again.
    is_probe_due: bool,
    held: u64,
    /// The size of the reserve, the segments and the journal when the reserve was released.
    footprint: u64,
    /// The part of it that is free between two steps of the merges.
    released: u64,
    /// Whether a deletion has been queued for a whole step, because it or an earlier write needs space.
    is_blocking: bool,
    /// The action in flight, and the size that it asks for.
    resizing: Option<(Id, u64)>,
    /// The space for the write that is waiting.
    demand: u64,
    /// The part of the refill in flight that only probes the space for a rejected write. Its failure rejects no other one.
    probed: u64,
    /// The size above which the reserve shrinks to its target, at the next step.
    ceiling: Option<u64>,
    segment_bytes: u64,
    stored: u64,
    /// The same before compression.
    plain: u64,
    catalog: u64,
    /// The flushed size of the overlays.
    pub rows: u64,
    /// The journal after the current root, before compression.
    journal: u64,
    /// The part of it that compression has saved.
    saved: u64,
    /// The bytes made obsolete since space was last reclaimed.
    freed: u64,
    /// The part of them that compression has saved, if they are like the other data. Only a waiting write relies on the whole.
    freed_saved: u64,
    /// The output of the merges that are reclaiming it.
    merged: u64,
    refuses_until: Time,
    reclaims_at: Time,
}

impl Space {
    pub fn new(options: &StorageOptions, region: &Region, journal: &Journal) -> Self {
        let mut space = Space {
            patience: options.patience,
            batch_segments: if options.is_interactive {
                INTERACTIVE_BATCH_SEGMENTS
            } else {
                BATCH_SEGMENTS
            },
            is_enabled: options.reserve.is_some(),
            is_suspended: options.layout != Layout::Segments,
            saved: journal.saved_bytes,
            may_reclaim: true,
            held: options.reserve.unwrap_or(0),
            segment_bytes: paging::pager(region.cluster()).map_or(0, |pager| pager.cache.sizes.segment_bytes as u64),
            ..Space::default()
        };
        space.measure(journal, options.journal.bytes);
        space
    }

    fn measure(&mut self, journal: &Journal, journal_bytes: u64) {
        (self.stored, self.catalog) = (journal.inventory.listed_bytes(), journal.catalogue_bytes as u64);
        (self.rows, self.journal) = (journal.unflushed_bytes(), journal_bytes);
        self.plain = journal.inventory.listed_plain_bytes();
        self.merge_room = self.merge_room_of(self.stored, journal.inventory.largest_bytes());
    }

    fn merge_room_of(&self, stored: u64, largest_segment: u64) -> u64 {
        let largest = largest_segment.max((stored / SEGMENT_SHARE).min(self.segment_bytes));
        largest + largest / 4 + stored / MERGE_SHARE
    }

    /// Before the root of an attempt: grows the reserve to what the new state needs. Otherwise that could fill the storage, and leave no
    /// room even for deletions. Returns the size that it has asked for, or 0.
    pub fn cover_attempt(&mut self, contents: &Contents<'_>, out: &mut Outbox) -> Result<u64, Violation> {
        let coming = contents.region.executor.gate.admitted.space;
        let flushed = self.unflushed(contents.region) + coming;
        let largest = flushed.min(self.new_segment_bytes(false) as u64);
        let largest = largest.max(contents.journal.inventory.largest_bytes());
        let bytes = self.merge_room_of(self.stored + flushed, largest) + self.overhead();
        if !self.is_enabled || self.held >= bytes || self.is_exempt(contents.region, coming) {
            return Ok(0);
        }
        self.resizing = Some((out.send(Action::Reserve { bytes })?, bytes));
        Ok(bytes)
    }

    /// Before [`Space::note_root`]: shrinks a reserve that is much larger than the ended checkpoint interval has needed.
    pub fn limit_reserve(&mut self, region: &Region) {
        self.ceiling = Some(3 * self.target(region));
    }

    /// Continues from a new root. `journal_bytes` follow it.
    pub fn note_root(&mut self, contents: &Contents<'_>, journal_bytes: u64, saved_bytes: u64) {
        self.saved = saved_bytes;
        self.measure(contents.journal, journal_bytes);
        (self.is_suspended, self.has_written) = (false, true);
    }

    pub fn note_batch(&mut self, bytes: u64, saved_bytes: u64, tally: Tally) {
        self.saved += saved_bytes;
        (self.rows, self.journal) = (self.rows.saturating_add_signed(tally.flushed), self.journal + bytes);
        self.freed_saved += tally.obsolete - tally.obsolete / (self.plain / self.stored.max(1)).max(1);
        self.freed += tally.obsolete + u64::from(tally.has_dropped) * self.headroom();
        (self.has_written, self.may_reclaim, self.grace) = (true, true, None);
        if self.freed >= self.headroom() / 4 {
            self.refuses_until = Time::default();
        }
    }

    /// Tries the reserve of a full database again.
    pub fn probe(&mut self) {
        (self.is_probe_due, self.refuses_until) = (self.is_full, Time::default());
    }

    /// Takes a failed checkpoint, and decides whether a full database reclaims space again without further deletions.
    pub fn note_failure(&mut self, is_full: bool) {
        if !is_full {
            self.reclaims_at = Time::default();
        } else if self.phase == Phase::Merging {
            self.skips_cuts ^= true;
            self.freed += u64::from(self.skips_cuts) * self.merge_room.max(self.headroom());
        }
    }

    /// Lets new work release the reserve, even if that was of no use before.
    pub fn allow_reclaiming(&mut self) {
        self.may_reclaim = true;
    }

    /// Whether [`Space::settle`] would free much.
    pub fn is_oversized(&self, region: &Region) -> bool {
        self.held > self.target(region) / 4 * 5 + self.segment_bytes / 2
    }

    /// Returns what a burst of writes has added to the reserve.
    pub fn settle(&mut self, region: &Region) {
        self.ceiling = Some(self.target(region) / 4 * 5);
    }

    /// Takes a write that has failed for lack of space. Returns whether it is worth repeating once the reserve is released.
    pub fn note_exhaustion(&mut self) -> bool {
        let has_reclaimable = self.held + self.stored > 0 || self.resizing.is_some();
        if self.is_enabled && has_reclaimable && self.may_reclaim && !self.is_reclaiming() && !self.is_in_attempt {
            self.phase = Phase::Releasing;
        }
        self.phase == Phase::Releasing
    }

    /// Whether it needs checkpoints.
    pub fn is_reclaiming(&self) -> bool {
        matches!(self.phase, Phase::Flushing | Phase::Merging)
    }

    /// Whether the storage is full, or has just been.
    pub fn is_scarce(&self) -> bool {
        self.is_full && !self.is_in_attempt || self.phase != Phase::Idle
    }

    fn step_bytes(&self) -> u64 {
        STEP_SEGMENTS * self.segment_bytes
    }

    /// Takes the root of a step of the merges, before the gate closes, and their output.
    pub fn note_step(&mut self, region: &Region, merged: u64) {
        let is_waiting = self.demand > 0 && self.merged + merged > self.step_bytes();
        self.is_blocking = is_waiting && self.admits_deletions(true) && region.has_queued_deletion();
    }

    /// Takes the size of all stored segments, after a checkpoint has deleted its garbage.
    pub fn note_usage(&mut self, bytes: u64) {
        self.released = self.footprint.saturating_sub(bytes);
    }

    /// Whether deletions run beside the reclamation. Between two steps they wait, or their checkpoints would starve the merges.
    fn admits_deletions(&self, is_merging: bool) -> bool {
        match self.phase {
            Phase::Merging => is_merging && self.stored > self.step_bytes(),
            Phase::Refilling => {
                self.held == self.step_bytes() && self.resizing.is_some_and(|(_, asked)| asked > 2 * self.held)
            }
            Phase::Idle | Phase::Releasing | Phase::Flushing | Phase::Returning(_) => false,
        }
    }

    /// The credit of those deletions.
    fn released_credit(&self, region: &Region) -> i64 {
        self.released.cast_signed() - self.need(region).cast_signed()
    }

    /// Whether a checkpoint has to commit the admitted writes, because a batch with their old images would take the space of the flush
    /// or of the merges.
    pub fn excludes_batch(&self, region: &Region) -> bool {
        if self.phase != Phase::Merging {
            return self.phase == Phase::Flushing && self.covers_flush;
        }
        let bytes = region.executor.gate.admitted.memory;
        let spare = self.headroom().cast_signed() + self.released_credit(region).min(0);
        bytes > 0 && (self.journal + bytes).cast_signed() > spare
    }

    /// Takes writes that a checkpoint commits, so that no batch measures them.
    pub fn note_rewrite(&mut self, region: &Region) {
        self.may_reclaim = true;
        if self.phase == Phase::Merging {
            self.freed += region.executor.gate.admitted.memory;
        }
    }

    /// Takes the end of a checkpoint that reclaims space, and the output of its merges.
    pub fn note_round(&mut self, merged: u64, is_unfinished: bool) {
        if self.is_reclaiming() {
            self.merged += merged;
            self.is_blocking &= is_unfinished;
            // A write that blocks a deletion is rejected, but only a refill can show that the storage is full.
            let is_paused = is_unfinished && self.merged > RECLAIMED_SEGMENTS_MAX * self.segment_bytes
                || self.is_blocking && !self.is_full;
            self.phase = if is_unfinished && !is_paused {
                Phase::Merging
            } else {
                Phase::Refilling
            };
            self.may_reclaim = self.merged > 0;
            self.freed += u64::from(is_paused) * self.merge_room;
        }
    }

    /// The size of the next flush. Logs, tokens, outboxes and definitions take no more than their part of the journal.
    fn unflushed(&self, region: &Region) -> u64 {
        let (cluster, catalog) = (region.cluster(), region.cluster().latest_catalog());
        let has_logs = !catalog.streams().is_empty()
            || !catalog.recoveries().is_empty()
            || paging::tokens(cluster).recent.has_overlay()
            || region.sync.host.is_some()
            || region.shard.get().is_some_and(|shard| shard.is_split());
        let backlog = paging::pager(cluster).map_or(0, |pager| pager.backlog.get() as u64);
        self.rows + backlog + if has_logs { self.journal } else { self.journal / 8 }
    }

    /// The least size of the reserve. The flush frees the journal before any merge starts.
    fn need(&self, region: &Region) -> u64 {
        self.unflushed(region) + (self.merge_room + self.saved).saturating_sub(self.journal) + self.overhead()
    }

    /// For two catalogs, and for the storage's own rounding.
    fn overhead(&self) -> u64 {
        2 * self.catalog + self.segment_bytes / EXEMPT_SHARE / 2
    }

    fn headroom(&self) -> u64 {
        (self.merge_room / HEADROOM_SHARE).max(self.overhead())
    }

    /// By how much it is below the size that needs no reserve.
    fn exemption(&self, region: &Region) -> i64 {
        (self.segment_bytes / EXEMPT_SHARE).cast_signed() - (self.stored + self.unflushed(region)).cast_signed()
    }

    /// Whether it stays below that size with so many more bytes.
    pub fn is_exempt(&self, region: &Region, bytes: u64) -> bool {
        bytes.cast_signed() <= self.exemption(region)
    }

    fn credit(&self, region: &Region) -> i64 {
        // A reclamation flushes many small segments. This is at most an eighth of the rows, which `is_short` keeps spare.
        let rounding = self.rows * (self.segment_bytes / ROUNDING_SHARE) / self.new_segment_bytes(true).max(1) as u64;
        let (covered, exemption) = (
            self.held.cast_signed() - (self.need(region) + rounding).cast_signed(),
            self.exemption(region),
        );
        if exemption < 0 { covered } else { covered.max(exemption) }
    }

    /// The size that the reserve should have. It grows geometrically under a load.
    pub fn target(&self, region: &Region) -> u64 {
        let coming = region.executor.gate.admitted.space + self.demand;
        if self.is_exempt(region, coming) {
            return 0;
        }
        let backfill = u64::from(paging::is_building(region.cluster())) * self.plain.min(2 * self.segment_bytes);
        self.need(region) + coming + backfill + self.headroom() + self.unflushed(region) / 4
    }

    /// Whether the reserve has to grow. That starts before the credit is used up, so that writes rarely wait.
    pub fn is_short(&self, region: &Region) -> bool {
        let spare = self.headroom() / 2 + self.unflushed(region) / 8;
        self.held < self.target(region).saturating_sub(spare)
    }

    pub fn is_busy(&self) -> bool {
        self.phase != Phase::Idle || self.resizing.is_some()
    }

    /// Whether the admitted writes depend on the reserve. Deletions do so only if there is none, as after a crash during a reclamation:
    /// their old images could take all free space.
    fn is_needed(&self, region: &Region) -> bool {
        let admitted = region.executor.gate.admitted;
        admitted.grows || self.held == 0 && admitted.memory > 0
    }

    /// Whether a commit waits for the reserve. A batch that no checkpoint can flush would stay in the journal for good.
    pub fn holds_commit(&self, region: &Region) -> bool {
        let admitted = region.executor.gate.admitted;
        let is_uncovered = self.is_needed(region) && admitted.space.cast_signed() > self.credit(region);
        self.phase == Phase::Releasing
            || self.resizing.is_some()
                && (is_uncovered || self.is_in_attempt || self.phase != Phase::Idle && !self.admits_deletions(false))
    }

    /// Sends the next action, if any. It is `is_quiet` if no checkpoint or merge has one in flight.
    pub fn step(
        &mut self,
        contents: &Contents<'_>,
        is_working: bool,
        is_quiet: bool,
        is_committing: bool,
        out: &mut Outbox,
    ) -> Result<(), Violation> {
        let region = &*contents.region;
        let gate = &region.executor.gate;
        if let Some(demand) = gate.demand.take() {
            (self.demand, self.has_written, self.is_probe_due) = (demand, true, self.is_full);
            self.grace = None;
        } else if !gate.is_holding {
            self.demand = 0;
            self.is_blocking = self.is_blocking && region.has_queued_deletion();
        }
        self.has_written |= self.is_needed(region);
        if !self.is_enabled || self.resizing.is_some() || self.is_in_attempt {
            return Ok(());
        }
        let is_active = is_working && self.has_written && (!self.is_suspended || self.is_full);
        if self.phase == Phase::Idle && (self.is_full || gate.probed.get() > 0) && is_active {
            self.is_probe_due |= gate.probed.get() > 0;
            let is_exhausted = self.journal > 0 && self.credit(region) + 2 * self.headroom().cast_signed() <= 0;
            let is_worthwhile = self.freed >= self.freed_saved + self.headroom()
                || self.may_reclaim && is_exhausted
                || self.is_probe_due && (region.now() >= self.reclaims_at || self.freed >= self.headroom() / 4)
 // A fork or a snapshot has ended.
 || self.is_probe_due && contents.journal.inventory.garbage().next().is_some();
            if is_worthwhile {
                self.phase = Phase::Releasing;
            } else if self.is_probe_due {
                self.phase = Phase::Refilling;
            }
        }
        let bytes = match self.phase {
            Phase::Idle if !is_active || self.is_full || self.grace.is_some() => return Ok(()),
            Phase::Idle => {
                let is_long = self.ceiling.take().is_some_and(|ceiling| self.held > ceiling);
                if !(is_long && self.held > self.target(region) || self.is_short(region)) {
                    return Ok(());
                }
                self.target(region)
            }
            // A batch that arrived after the release would take the space that its flush needs.
            Phase::Releasing if is_quiet && !is_committing => 0,
            Phase::Refilling if !is_working => {
                self.phase = Phase::Idle;
                return Ok(());
            }
            Phase::Refilling if is_quiet => match self.held.max(self.target(region)) + self.headroom() {
                // The first step covers the flush of the deletions that run beside the rest.
                bytes if self.held == 0 && bytes > 2 * self.step_bytes() => self.step_bytes(),
                bytes => {
                    self.probed = gate.probed.take();
                    bytes + self.probed
                }
            },
            Phase::Returning(bytes) => bytes,
            Phase::Releasing | Phase::Flushing | Phase::Merging | Phase::Refilling => return Ok(()),
        };
        self.resizing = Some((out.send(Action::Reserve { bytes })?, bytes));
        Ok(())
    }

    pub fn is_own(&self, action: Id) -> bool {
        self.resizing.is_some_and(|(own, _)| own == action)
    }

    /// Takes the new size of the reserve; `None` after a failure that is not for lack of space.
    pub fn complete(&mut self, contents: &mut Contents<'_>, held: Option<u64>, out: &mut Outbox) {
        let Some((_, asked)) = self.resizing.take() else { return };
        if self.probed > 0 && held >= Some(asked) {
            contents.region.executor.gate.rejected.0 = 0;
        }
        let is_released = self.held == 0 || self.held == self.step_bytes();
        let asked = match std::mem::take(&mut self.probed) {
            // Only the refill after a reclamation shows that the storage has become full.
            1.. if !self.is_full && !is_released => self.held,
            probed => asked - probed,
        };
        if self.phase == Phase::Refilling {
            contents.region.executor.gate.holder = largest_holder(contents.region);
        }
        let (region, before) = (&*contents.region, self.held);
        self.held = held.unwrap_or(before.min(asked));
        self.grace = held.is_none().then_some(i64::MIN);
        // A fault of the reserve stops writes only in a storage that has been full.
        if held.is_none() && self.phase == Phase::Idle && self.first_checkpoint == 0 {
            self.grace = Some((region.executor.gate.admitted.space + self.demand).cast_signed());
        } else if held.is_none() {
            self.refuses_until = region.now() + REFUSAL;
        }
        self.phase = match self.phase {
            Phase::Releasing if asked == 0 => {
                (self.merged, self.freed, self.freed_saved, self.may_reclaim) = (0, 0, 0, false);
                self.covers_flush = before >= self.unflushed(region);
                self.footprint = before + self.stored + self.journal.saturating_sub(self.saved);
                self.first_checkpoint = contents.journal.inventory.next_checkpoint();
                self.reclaims_at = region.now() + RECLAIM_INTERVAL;
                Phase::Flushing
            }
            Phase::Releasing | Phase::Flushing | Phase::Merging => self.phase,
            Phase::Idle if held.is_some() && self.held < asked && !self.is_in_attempt => Phase::Releasing,
            // A slow storage may have taken all of the refusal, and the write would ask again.
            Phase::Returning(_) if self.refuses_until != Time::default() => {
                (self.refuses_until, self.is_probe_due) = (region.now() + REFUSAL, false);
                Phase::Idle
            }
            Phase::Idle | Phase::Returning(_) => Phase::Idle,
            Phase::Refilling if (before, asked) == (0, self.step_bytes()) && self.held == asked => Phase::Refilling,
            Phase::Refilling => {
                self.is_probe_due = false;
                self.refuses_until = if self.held < asked {
                    self.demand = 0;
                    region.now() + REFUSAL
                } else {
                    Time::default()
                };
                // One write that is too large does not stop the others.
                let is_full = self.held < asked.min(self.target(region) + self.headroom());
                if held.is_some() && std::mem::replace(&mut self.is_full, is_full) != is_full {
                    out.emit(Event::Space { is_full });
                }
                self.is_blocking &= is_full;
                let kept = (self.held - self.headroom().min(self.held / 2)).min(self.target(region));
                match kept.max(before) {
                    kept if kept < self.held => Phase::Returning(kept),
                    _ => Phase::Idle,
                }
            }
        };
    }

    fn new_segment_bytes(&self, is_reclaiming: bool) -> usize {
        let bytes = if is_reclaiming {
            (self.merge_room / PIECE_SHARE).max(self.segment_bytes / 128)
        } else {
            // The flush of a journal at its limit stays in one segment.
            ((self.stored + self.rows) / SEGMENT_SHARE).max(self.segment_bytes / 3)
        };
        bytes.min(self.segment_bytes) as usize
    }

    /// In a shared store, this takes the place of [`Space::publish`].
    pub fn set_shortage(&mut self, region: &mut Region, shortage: Option<Shortage>) {
        let (bytes, mut deletable) = (self.new_segment_bytes(shortage.is_some()), u64::MAX);
        if let Some(shortage) = shortage {
            (self.first_checkpoint, deletable) = (shortage.first_checkpoint, shortage.margin.into());
            region.executor.gate.holder = largest_holder(region);
        }
        (self.has_shortage, self.demand) = (shortage.is_some(), 0);
        paging::set_space(region.cluster_mut(), bytes, deletable, self.has_shortage);
    }

    /// Passes its limits to the gate, to background jobs and to the writers of runs. Returns whether those of the gate have changed.
    pub fn publish(&self, region: &mut Region, is_working: bool, is_flushing: bool, is_merging: bool) -> bool {
        if !self.is_enabled {
            return false;
        }
        let mut limits = Limits {
            patience: if self.is_unloading {
                Patience::Never
            } else {
                self.patience
            },
            batch_bytes: (self.batch_segments * self.segment_bytes)
                .min(region.executor.memory().limit_bytes() / BATCH_MEMORY_SHARE)
                .max(BATCH_BYTES_MIN),
            credit: if self.is_suspended || self.is_in_attempt {
                UNLIMITED
            } else {
                self.credit(region).max(self.grace.unwrap_or(i64::MIN))
            },
            margin: 2 * self.headroom().cast_signed(),
            is_full: self.is_full && !self.is_in_attempt,
            is_paused: self.phase != Phase::Idle,
            admits_deletions: self.admits_deletions(is_merging),
            is_flushing,
            refuses_until: self.refuses_until,
        };
        if limits.admits_deletions {
            limits.credit = self.released_credit(region);
            let rejects = self.is_blocking && self.is_full;
            limits.refuses_until = if rejects { Time::MAX } else { Time::default() };
        }
        let is_scarce = self.is_scarce();
        let deletable = match limits.credit + limits.margin {
            _ if limits.is_paused => 0,
            bytes if is_scarce => bytes.max(0),
            bytes => bytes.max(limits.margin),
        };
        let segment_bytes = self.new_segment_bytes(self.is_reclaiming());
        paging::set_space(
            region.cluster_mut(),
            segment_bytes,
            deletable.cast_unsigned(),
            is_scarce,
        );
        // An outage rejects the writes that are waiting.
        let limits = is_working.then_some(limits);
        std::mem::replace(&mut region.executor.gate.limits, limits) != limits
    }
}
