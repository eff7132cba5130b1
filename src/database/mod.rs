//! A region with its storage: decides when changes are committed, checkpoints are taken and garbage is deleted, and what each response
//! waits for. The package and the simulators run this same code.
//!
//! It does no I/O and has no timer. The host calls [`Database::begin`] when its callers have had their turn, performs the actions of
//! [`Database::poll`], and reports each to [`Database::complete`]. It polls after each of these calls, until nothing is left.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `protocol` | jobs, actions, outcomes and events |
//! | `writer` | commits, retries, outages and attempts |
//! | `maintenance` | checkpoints and garbage collection |
//! | `buffer` | the limits of the journal |
//! | `merger` | merges, and the throttling of writers |
//! | `space` | the reserve, and the limits for new writes |
//! | `debt` | the deadline for obsolete data |
//! | `progress` | the stored progress of a cleanup |
//! | `restore` | the steps of a restore from an archive |
//! | `shared` | what the host of a shared store decides itself |
//! | `detach` | keeping a database in memory between two openings |
//! | `outbox` | the invariants of all actions |

mod buffer;
mod debt;
mod detach;
mod maintenance;
mod merger;
mod outbox;
mod progress;
mod protocol;
mod restore;
mod shared;
mod space;
mod writer;

pub use protocol::{
    Action, AttemptState, Batches, Event, Failure, Id, Job, JournalSize, Layout, Outcome, Output, Ownership,
    ResponseKind, Retained, RootId, StorageOptions, Violation, Wait,
};

pub use crate::executor::{Freshness, Patience};
pub use shared::Shortage;

use crate::canary::{Canary, is_in};
use crate::cluster::{ImageVersion, Ticket, paging};
use crate::error::Error;
use crate::executor::{CallResult, Completed, Request, Response};
use crate::features::Feature;
use crate::job::JobStatus;
use crate::persistence::{Fallback, Journal, Loss};
use crate::region::Region;
use crate::runs::Round;
use crate::time::Time;
use crate::transfer::BackupRequests;
use std::rc::Rc;
use writer::Writer;

/// A shorter journal is worth a checkpoint only if a write waits for its memory.
const RELIEVED_BYTES_MIN: u64 = 32 * 1024;

/// One database. It stays in memory until it is [attached](Database::attach) to a storage.
#[derive(Debug)]
pub struct Database {
    /// The current state.
    pub region: Region,
    /// The state of the last batch.
    pub journal: Journal,
    /// What readers see while the storage fails.
    pub fallback: Fallback,
    /// Describes the last response. A host that responds by itself replaces it.
    pub response: Freshness,
    revision: u32,
    /// The state that has this revision.
    version: Version,
    /// Present if the host has an archive.
    pub backup_requests: Option<Box<BackupRequests>>,
    writer: Option<Box<Writer>>,
    violation: Option<Violation>,
}

/// The versions of the region and of its subscriptions.
type Version = (ImageVersion, u64);

/// The parts of a database that its writer works on.
struct Contents<'d> {
    region: &'d mut Region,
    journal: &'d mut Journal,
    fallback: &'d mut Fallback,
    revision: u32,
}

impl Database {
    /// A database of a region, of which `journal` is stored.
    pub fn new(region: Region, journal: Journal) -> Self {
        Database {
            region,
            journal,
            fallback: Fallback::default(),
            response: Freshness::default(),
            revision: 0,
            version: Version::default(),
            backup_requests: None,
            writer: None,
            violation: None,
        }
    }

    /// Stores the changes from now on.
    pub fn attach(&mut self, mut options: StorageOptions) {
        options.journal.bytes += self.journal.saved_bytes;
        // The lengths of compressed values would reveal something about their content.
        if let Some(pager) = paging::pager(self.region.cluster()).filter(|_| options.is_encrypted) {
            pager.compresses.set(false);
            pager.is_encrypted.set(true);
        }
        if options.ownership != Ownership::Locked && !is_in(Canary::ExpectNoCheckpoint) || options.has_newer_root {
            self.journal.expect_checkpoint();
        }
        self.region.executor.mark_persisted();
        let revision = self.revision();
        // Relaxed writes are acknowledged before they are stored, so hiding them would break read-your-writes.
        if options.is_strict {
            self.fallback = Fallback::new(&self.region, revision);
        }
        let writer = Writer::new(options, &self.region, &self.journal, revision);
        self.journal.handover = None;
        self.region.executor.gate.failed_flushes = writer.maintenance.earlier_failures();
        if options.ownership == Ownership::Fenced {
            self.journal.inventory.retain_merge_output();
        }
        self.writer.insert(Box::new(writer)).publish_limits(&mut self.region);
    }

    fn current_version(&self) -> Version {
        (self.region.image_version(), self.journal.subscriptions.revision())
    }

    /// A number that changes with the state to store.
    pub fn revision(&mut self) -> u32 {
        let version = self.current_version();
        if version != self.version {
            self.revision = self.revision.wrapping_add(1);
            self.version = version;
        }
        self.revision
    }

    /// Marks the state as changed if only reads have seen a correction of the clock. The next opening may be too late to see it.
    pub fn save_correction(&mut self, may_write_unasked: bool) {
        let is_owner = self
            .writer
            .as_ref()
            .is_some_and(|writer| writer.may_flush(may_write_unasked));
        if is_owner && self.journal.lacks_correction(self.region.cluster()) {
            self.revision = self.revision.wrapping_add(1);
        }
    }

    /// Whether the current state is stored. That of an attempt is not.
    pub fn is_saved(&mut self) -> bool {
        (self.attempt_state() == AttemptState::None || is_in(Canary::AttemptCountsAsSaved))
            && self.parts().is_ok_and(|(writer, contents)| writer.is_saved(&contents))
    }

    /// See [`Job::Attempt`].
    pub fn attempt_state(&self) -> AttemptState {
        (self.writer.as_ref()).map_or(AttemptState::None, |writer| writer.attempt_state())
    }

    /// Runs a request on the region, or on its fallback during a storage outage. The response must not be sent before
    /// [`Database::awaits`] allows it.
    #[inline]
    pub fn handle(&mut self, now: Time, request: Request<'_>) -> CallResult {
        let Database { region, fallback, .. } = self;
        let backups = self.backup_requests.as_mut().filter(|_| Feature::Backups.is_built());
        let (result, is_stored) = if let Some(result) = backups.and_then(|backups| backups.intercept(region, request)) {
            (result, false)
        } else if fallback.is_active() {
            (fallback.call(region, now, request), true)
        } else {
            let result = region.handle(now, request);
            let is_read = !result.is_write && matches!(result.response, Response::Done(_));
            (
                result,
                is_read && fallback.is_read_stored(region, self.revision, request),
            )
        };
        if let Response::Pending(ticket) = result.response {
            self.note_suspended(ticket, request);
        }
        // A fork reads stored rows, but has no writer that would stop it.
        if self.writer.is_none() && self.violation_in_rows().is_some() {
            return CallResult::rejected(Error::InternalServerError);
        }
        let may_be_stale = result.may_be_stale;
        self.response = Freshness {
            is_stored,
            may_be_stale,
            revision: None,
        };
        result
    }

    /// Whether a backup request or a shard has a job for the host's archive.
    #[inline]
    pub fn has_backup_job(&self) -> bool {
        let backups = self.backup_requests.as_ref().filter(|_| Feature::Backups.is_built());
        backups.is_some_and(|backups| {
            backups.has_new() || self.region.shard.get().is_some_and(|shard| shard.has_archive_job())
        })
    }

    /// A read on a snapshot need not wait for the commits of later writes.
    #[inline(never)]
    fn note_suspended(&mut self, ticket: Ticket, request: Request<'_>) {
        if paging::is_suspended(self.region.cluster(), ticket) {
            let revision = self.revision();
            let is_stored = self.is_saved() || self.fallback.is_read_stored(&mut self.region, revision, request);
            if let Some(freshness) = self.region.executor.pending.freshness(ticket) {
                (freshness.is_stored, freshness.revision) = (is_stored, Some(revision));
            }
        }
    }

    /// Whether [`Database::next_round`] has anything to do.
    pub fn needs_blocks(&mut self) -> bool {
        self.region.needs_blocks() || self.fallback.regions().any(|region| region.needs_blocks())
    }

    /// See [`Region::next_round`].
    pub fn next_round(&mut self) -> Option<Rc<Round>> {
        // The regions share a pager, whose misses a region that is not stalled would discard.
        let stalled = self.fallback.regions().find_map(Region::next_stall_round);
        stalled
            .or_else(|| self.region.next_round())
            .or_else(|| self.fallback.regions().find_map(Region::next_round))
    }

    /// See [`Region::resume`].
    pub fn resume(&mut self, round: &Rc<Round>) {
        for region in self.fallback.regions() {
            region.resume(round);
            region.run_queued();
        }
        self.region.resume(round);
    }

    /// The next response to a request that was pending.
    pub fn next_completion(&mut self) -> Option<Completed> {
        let own = self.region.executor.pending.next_completed();
        let is_stored = own.is_none() && self.fallback.is_active();
        let completed = own.or_else(|| self.fallback.next_completion())?;
        self.response = completed.freshness;
        self.response.is_stored |= is_stored || self.response.revision.is_some_and(|own| self.fallback.is_stored(own));
        Some(completed)
    }

    /// The region that readers see.
    ///
    /// # Errors
    /// See [`Fallback::readable`].
    pub fn readable(&mut self) -> Result<&mut Region, Error> {
        self.fallback.readable(&mut self.region)
    }

    /// What the last response has to wait for. `None` if it must not be sent, because what it shows could not be stored. With relaxed
    /// durability, it waits for its commit only if the storage `is_behind`.
    ///
    /// # Errors
    /// The [`Violation`] that has stopped the database.
    pub fn awaits(&mut self, kind: ResponseKind, is_behind: bool) -> Result<Option<Wait>, Violation> {
        let response = self.response;
        let (writer, contents) = self.parts()?;
        Ok(writer.awaits(&contents, kind, response, is_behind))
    }

    /// Requests a job. Returns its number if there is anything to wait for. Requests may share one.
    ///
    /// # Errors
    /// As [`Database::awaits`].
    pub fn request(&mut self, job: Job) -> Result<Option<Id>, Violation> {
        self.write(|writer, contents| writer.request(contents, job))
    }

    /// Begins the next commit if one is due and may begin. Returns false if nothing that is worth waiting for is in progress
    /// then. `may_checkpoint` is false while the database that this one has replaced is writing a checkpoint.
    ///
    /// # Errors
    /// As [`Database::awaits`].
    pub fn begin(&mut self, may_checkpoint: bool) -> Result<bool, Violation> {
        self.write(|writer, contents| writer.begin(contents, may_checkpoint))
    }

    /// The next action or event of the work in progress.
    ///
    /// # Errors
    /// As [`Database::awaits`].
    pub fn poll(&mut self) -> Result<Option<Output>, Violation> {
        self.write(Writer::poll)
    }

    /// Takes the outcome of an action.
    ///
    /// # Errors
    /// As [`Database::awaits`].
    pub fn complete(&mut self, action: Id, outcome: Outcome) -> Result<(), Violation> {
        self.write(|writer, contents| writer.complete(contents, action, outcome))
    }

    /// Takes a failure that belongs to no action, such as a lost lock.
    pub fn fail(&mut self, failure: Failure, reason: String) {
        if let Ok((writer, mut contents)) = self.parts() {
            writer.fail(&mut contents, failure, reason);
        }
    }

    /// Whether [`Database::begin`] has anything to commit.
    pub fn is_commit_due(&mut self) -> bool {
        self.parts().is_ok_and(|(writer, contents)| writer.is_due(&contents))
    }

    /// In a shared store: whether the next commit has to wait for a running checkpoint, which may be that of a replaced database.
    pub fn has_backpressure(&self) -> bool {
        let is_behind = |writer: &Writer| writer.maintenance.is_far_behind();
        self.journal.needs_checkpoint(&self.region) || self.writer.as_deref().is_some_and(is_behind)
    }

    /// Whether the journal exceeds its limit. After an opening, that shows that a checkpoint is overdue.
    pub fn is_journal_overlong(&self) -> bool {
        (self.writer.as_ref()).is_some_and(|writer| writer.maintenance.buffer.exceeds(1))
    }

    /// Under memory pressure: requests a checkpoint if that frees overlays. Returns about how many bytes are going to be freed.
    pub fn relieve(&self, is_urgent: bool, may_write_unasked: bool) -> u64 {
        let Some(pager) = paging::pager(self.region.cluster()).filter(|pager| !pager.is_resident()) else {
            return 0;
        };
        pager.release_buffers();
        let Some(writer) = self
            .writer
            .as_ref()
            .filter(|writer| writer.may_flush(may_write_unasked))
        else {
            return 0;
        };
        writer.maintenance.flushing_bytes().unwrap_or_else(|| {
            let bytes = writer.maintenance.buffer.size.bytes + self.region.executor.gate.admitted.memory;
            let is_due = bytes > if is_urgent { 0 } else { RELIEVED_BYTES_MIN };
            pager.wants_checkpoint.update(|wants| wants || is_due);
            u64::from(is_due) * bytes
        })
    }

    /// The size of the segments and of the journal after the last checkpoint.
    pub fn stored_bytes(&self) -> u64 {
        let journal = self
            .writer
            .as_ref()
            .map_or(0, |writer| writer.maintenance.buffer.size.bytes);
        self.journal.inventory.bytes() + journal
    }

    /// Whether the reserve is smaller than its writer would make it. After an opening, that suggests a full storage.
    pub fn is_reserve_short(&self) -> bool {
        (self.writer.as_ref()).is_some_and(|writer| writer.maintenance.space.is_short(&self.region))
    }

    /// When obsolete data is due to be deleted by [`Job::Cleanup`].
    pub fn cleanup_due(&self) -> Option<Time> {
        Some(self.writer.as_ref()?.cleanup_due()? + self.region.cluster().calendar().lead)
    }

    /// For a single owner that cannot yield during a checkpoint: bounds the input of its merges, over all trees, and the segments that it
    /// deletes. Routine merges also get a share for the flush. A compaction or a cleanup stays unfinished while either has work left.
    pub fn limit_checkpoints(&mut self, merged_bytes: u64, deleted_bytes: u64) {
        if let Some(writer) = &mut self.writer {
            writer.maintenance.merger.input_limit = Some(merged_bytes);
            writer.maintenance.garbage_limit = Some(deleted_bytes);
            writer.maintenance.measure_steps(&self.region, &self.journal);
        }
    }

    /// Collects the garbage again after the next [`Database::begin`], because the archive has released some.
    pub fn collect_garbage(&mut self) {
        if let Some(writer) = &mut self.writer {
            writer.maintenance.is_collection_due = true;
        }
    }

    /// Whether the storage has no room for garbage that only the archive needs.
    pub fn needs_space(&self) -> bool {
        (self.writer.as_ref()).is_some_and(|writer| writer.maintenance.needs_space())
    }

    /// Whether a dropped table may still be stored.
    pub fn has_dropped_data(&self) -> bool {
        (self.writer.as_ref()).is_some_and(|writer| writer.maintenance.debt.has_dropped())
    }

    /// Whether a write needs [`Database::begin`] to be called before it can start.
    pub fn is_holding(&self) -> bool {
        let gate = &self.region.executor.gate;
        gate.is_holding || gate.demand.get().is_some()
    }

    /// For a host that keeps the reserve itself: the size that it should have.
    pub fn reserve_bytes(&self) -> u64 {
        (self.writer.as_ref()).map_or(0, |writer| writer.maintenance.space.target(&self.region))
    }

    /// The number of the last batch that was taken.
    pub fn last_batch(&self) -> u64 {
        self.writer.as_ref().map_or(0, |writer| writer.last_batch())
    }

    /// The incomplete background jobs.
    pub fn jobs(&self) -> Vec<JobStatus> {
        let mut jobs = paging::jobs(self.region.cluster());
        if let Some(writer) = &self.writer {
            writer.maintenance.merger.jobs(&mut jobs);
        }
        jobs
    }

    /// The data that the last checkpoint could not salvage.
    pub fn losses(&self) -> &[Loss] {
        self.writer.as_ref().map_or(&[], |writer| &writer.maintenance.losses)
    }

    #[inline(never)]
    fn parts(&mut self) -> Result<(&mut Writer, Contents<'_>), Violation> {
        self.check(None)?;
        let contents = Contents {
            revision: self.revision(),
            region: &mut self.region,
            journal: &mut self.journal,
            fallback: &mut self.fallback,
        };
        let writer = self.writer.as_deref_mut();
        Ok((writer.ok_or(Violation("only a stored database commits"))?, contents))
    }

    fn write<T>(
        &mut self,
        work: impl FnOnce(&mut Writer, &mut Contents<'_>) -> Result<T, Violation>,
    ) -> Result<T, Violation> {
        let (writer, mut contents) = self.parts()?;
        let result = work(writer, &mut contents);
        self.check(result.as_ref().err().copied())?;
        result
    }

    #[inline]
    fn violation_in_rows(&self) -> Option<Violation> {
        paging::pager(self.region.cluster())?.violation().map(Violation)
    }

    /// Stops the database for good at its first violation.
    #[inline(never)]
    fn check(&mut self, found: Option<Violation>) -> Result<(), Violation> {
        self.violation = self.violation.or(self.violation_in_rows()).or(found);
        self.violation.map_or(Ok(()), Err)
    }
}
