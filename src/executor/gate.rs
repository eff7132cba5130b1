//! Admission control for the writes of a stored database: a write starts only if its commit batch fits in memory, and its rows in the
//! storage. `database::space` sets the limits.

use super::{HostMemory, MemoryEstimate, REJECTION_MS};
use crate::cluster::{Cluster, backup, paging};
use crate::error::{Error, Unavailable};
use crate::features::Feature;
use crate::request::plan::{Action, Control, RecoveryChange, RestoreSource, Source, TableAsk, Work, Write};
use crate::rows::{flushed_bytes, flushed_overlay_bytes};
use crate::table::{IndexChange, KinesisStatus, Projection, StreamView, Table};
use crate::time::{Span, Time};
use std::cell::Cell;
use std::rc::Rc;

/// The memory of a change, apart from its images.
const CHANGE_BYTES: u64 = 1024;
/// The stored size of a table's definition.
const DEFINITION_BYTES: u64 = 512;
/// The stored size of a stream record, apart from its key and images.
const RECORD_BYTES: u64 = 64;
/// The output of a backfill that may wait for a checkpoint.
const BACKFILL_BYTES: u64 = 4 << 20;
/// The tombstones that each step of a reclamation admits beyond the margin.
const TOMBSTONE_BYTES_MIN: u64 = 4 << 10;

/// After so many failed checkpoints in a row, a database counts as unable to flush. One may be a passing fault.
const FAILED_FLUSHES_MAX: u8 = 2;
/// The writes that it rejects for that retry the checkpoint at this interval.
const FLUSH_RETRY: Span = Span::from_ms(1_000);

/// When a write may wait at the gate. Otherwise it starts, unless the storage is full.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Patience {
    /// The host has its own queue, or the page is unloading.
    #[default]
    Never,
    /// On a virtual clock, the order of events must not depend on the speed of a working storage.
    WhenFull,
    /// Whenever it exceeds a limit.
    Always,
}

/// The admission limits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// When writes wait.
    pub patience: Patience,
    /// The memory of the writes in one commit batch.
    pub batch_bytes: u64,
    /// The space for the writes that are in no batch yet. It is negative once deletions use the margin.
    pub credit: i64,
    /// Further space for deletions whose items stay stored.
    pub margin: i64,
    /// Whether no write may grow the data.
    pub is_full: bool,
    /// Whether space is being reclaimed, which needs all that is free.
    pub is_paused: bool,
    /// Whether deletions continue nevertheless.
    pub admits_deletions: bool,
    /// Whether a checkpoint or a merge is about to free memory.
    pub is_flushing: bool,
    /// Until then, a write beyond the credit is rejected instead of asking for more.
    pub refuses_until: Time,
}

/// The estimated needs of writes, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// Until the next checkpoint, with their old images.
    pub memory: u64,
    /// In that checkpoint.
    pub space: u64,
    /// False if they only delete.
    pub grows: bool,
}

/// The gate of one database.
#[derive(Debug, Default)]
pub struct Gate {
    /// Without them, it is open.
    pub limits: Option<Limits>,
    /// The writes that have started since the last commit batch.
    pub admitted: Cost,
    /// The space that a write has asked for in vain.
    pub demand: Cell<Option<u64>>,
    /// The space of the largest write that was rejected and has not fitted since, and the time of the last rejection.
    /// Smaller ones may pass, so the storage need not be full.
    pub rejected: (u64, Time),
    /// That space, if `status()` has asked whether it is free.
    pub probed: Cell<u64>,
    /// Whether a write is waiting.
    pub is_holding: bool,
    /// Whether the next write is also stored in a replica's outbox, with its old items.
    pub has_outbox: bool,
    /// Whether it is a replica's rebase, which may be far larger than a batch.
    pub is_rebase: bool,
    /// The end of the message of a rejection, which names the largest holder of space.
    pub holder: String,
    /// The checkpoints that have failed since the last one that was stored.
    pub failed_flushes: u8,
    flush_retry_at: Time,
    /// The last write that has started.
    last: Cost,
    /// Those that have not completed, and so may be in no batch.
    in_flight: Cost,
}

impl Gate {
    /// Whether a write may start now. If so, it is counted. `request_bytes` bounds what its updates add.
    ///
    /// # Errors
    /// ServiceUnavailable if the storage is full.
    #[inline(never)]
    pub fn pass(
        &mut self,
        cluster: &Cluster,
        memory: &dyn HostMemory,
        now: Time,
        work: &Work,
        request_bytes: usize,
    ) -> Result<bool, Error> {
        self.is_holding = false;
        let Some(limits) = self.limits else { return Ok(true) };
        let mut cost = cost_of(work, request_bytes as u64, cluster);
        if self.has_outbox {
            cost.space += cost.memory + request_bytes as u64;
        } else if self.is_rebase {
            // Chromium lets the reserve exceed the quota somewhat, and an admitted write that does not fit is an outage.
            cost.space *= 2;
        }
        let total = Cost {
            memory: self.admitted.memory + cost.memory,
            space: self.admitted.space + cost.space,
            grows: self.admitted.grows || cost.grows,
        };
        let (excess, mut retaining) = (total.space.cast_signed() - limits.credit, None);
        if !cost.grows && excess > limits.margin {
            work.for_each_write(&mut |write| {
                retaining = (retaining.take()).or_else(|| retaining_table(write, cluster, self.has_outbox));
            });
        }
        // An empty table may use the margin, so that a full database opens with a newer template.
        let is_exempt = matches!(work, Work::Control(Control::Create(_))) && limits.is_full && excess <= limits.margin;
        let mut lacks_space = cost.grows && !is_exempt && (limits.is_full || excess > 0) || retaining.is_some();
        let (is_first, may_ask) = (self.admitted.memory == 0, now >= limits.refuses_until);
        // Earlier writes may free space, and their batch corrects the estimates.
        let (mut is_settled, mut is_paused) = (is_first && !limits.is_paused, limits.is_paused);
        if limits.admits_deletions {
            lacks_space |= cost.grows;
            is_settled = is_first || cost.grows;
            is_paused = lacks_space || !is_first && excess > limits.margin && total.space > TOMBSTONE_BYTES_MIN;
        }
        let is_final = limits.patience == Patience::Never || is_settled && !may_ask;
        if lacks_space && is_final && (limits.is_full || !may_ask) {
            self.note_rejection(now, cost.space);
            return Err(self.full(retaining));
        }
        let needs_flush = cost.grows && self.needs_flush(memory, cost.memory);
        if needs_flush && !limits.is_flushing {
            self.retry_flush(cluster, now);
        }
        self.is_holding = match limits.patience {
            Patience::Never => false,
            Patience::WhenFull => {
                // Without latency, the clock stands still while a write waits, so the results are the same.
                let is_burst = excess > limits.margin.saturating_mul(4) && cluster.network().is_instant();
                is_paused || lacks_space && (limits.is_full || !may_ask || is_burst)
            }
            Patience::Always => {
                let lacks_memory = || {
                    let (growth, buffer) = (cost.memory as usize, total.memory as usize);
                    !memory.has_free(MemoryEstimate::GrowWithBuffer { growth, buffer })
                };
                let must_wait = || match work {
                    // A change of settings takes memory even if it adds no data.
                    Work::Control(_) => matches!(
                        MemoryEstimate::of(work, cluster),
                        MemoryEstimate::Grow(growth) if memory.must_wait(growth as u64, total.memory + growth as u64)
                    ),
                    _ => cost.grows && memory.must_wait(cost.memory, total.memory),
                };
                is_paused
                    || lacks_space
                    || !is_first && total.memory > limits.batch_bytes
                    || (!is_first || limits.is_flushing) && (needs_flush || lacks_memory())
                    || !needs_flush && must_wait()
            }
        };
        if !self.is_holding {
            (self.admitted, self.last) = (total, cost);
            if cost.grows && cost.space >= self.rejected.0 {
                self.rejected.0 = 0;
            }
        } else if lacks_space && may_ask {
            self.demand.set(Some(cost.space));
        }
        Ok(!self.is_holding)
    }

    /// Whether only a checkpoint can make room for `growth`. A database that cannot flush stops at the memory's target instead of its
    /// ceiling, which leaves the rest to the other databases of the process.
    #[inline]
    pub fn needs_flush(&self, memory: &dyn HostMemory, growth: u64) -> bool {
        self.failed_flushes >= FAILED_FLUSHES_MAX && !memory.has_spare(growth)
    }

    #[cold]
    fn retry_flush(&mut self, cluster: &Cluster, now: Time) {
        if let Some(pager) = paging::pager(cluster).filter(|_| now >= self.flush_retry_at) {
            pager.wants_checkpoint.set(true);
            self.flush_retry_at = now + FLUSH_RETRY;
        }
    }

    /// Whether the last rejection is recent.
    pub fn has_recent_rejection(&self, now: Time) -> bool {
        now < self.rejected.1 + Span::from_ms(REJECTION_MS.into())
    }

    #[cold]
    fn note_rejection(&mut self, now: Time, bytes: u64) {
        self.rejected = (bytes.max(self.rejected.0), now);
    }

    /// Takes the last write, which has not completed at once.
    pub(super) fn begin_flight(&mut self) -> Cost {
        self.in_flight.memory += self.last.memory;
        self.in_flight.space += self.last.space;
        std::mem::take(&mut self.last)
    }

    pub(super) fn end_flight(&mut self, cost: Cost) {
        self.in_flight.memory -= cost.memory;
        self.in_flight.space -= cost.space;
    }

    /// Drops the estimates of the completed writes, once a batch has all changes. Returns whether there were any.
    pub fn forget_completed(&mut self) -> bool {
        let grows = self.admitted.grows && self.in_flight.memory > 0;
        std::mem::replace(
            &mut self.admitted,
            Cost {
                grows,
                ..self.in_flight
            },
        ) != self.admitted
    }

    /// For a job that adds its rows at once: whether there is space for them. If not, it asks for it.
    pub fn covers(&self, bytes: u64) -> bool {
        let fits = |limits: Limits| {
            !limits.is_full && !limits.admits_deletions && (self.admitted.space + bytes).cast_signed() <= limits.credit
        };
        let is_covered = self.limits.is_none_or(fits);
        if !is_covered {
            self.demand.set(Some(bytes));
        }
        is_covered
    }

    /// For a write of a shard that cannot wait any more.
    ///
    /// # Errors
    /// ServiceUnavailable if the data must not grow.
    pub fn check_growth(&self, now: Time) -> Result<(), Error> {
        let Some(limits) = self.limits.filter(|limits| limits.is_full || limits.is_paused) else {
            return Ok(());
        };
        self.demand.set((now >= limits.refuses_until).then_some(0));
        Err(self.full(None))
    }

    /// For a task of a shard that is about to add `bytes`. `None` while it has to wait for the reserve.
    pub fn claim(&mut self, now: Time, bytes: u64) -> Option<Result<(), Error>> {
        let Some(limits) = self.limits.filter(|limits| limits.patience != Patience::Never) else {
            return Some(Ok(()));
        };
        let lacks_space = limits.is_full || (self.admitted.space + bytes).cast_signed() > limits.credit;
        if lacks_space && now >= limits.refuses_until {
            self.demand.set(self.demand.get().max(Some(bytes)));
        } else if lacks_space && !limits.is_paused {
            self.note_rejection(now, bytes);
            return Some(Err(self.full(None)));
        } else if !limits.is_paused {
            (self.admitted.space, self.admitted.grows) = (self.admitted.space + bytes, true);
            return Some(Ok(()));
        }
        self.is_holding = true;
        None
    }

    /// As [`Gate::check_growth`], for a deletion.
    ///
    /// # Errors
    /// ServiceUnavailable if its item would stay stored, and the margin is used up.
    pub fn check_deletion(&self, write: &Write, cluster: &Cluster) -> Result<(), Error> {
        let is_exhausted = (self.limits).is_some_and(|limits| limits.is_full && limits.credit + limits.margin <= 0);
        let retaining = is_exhausted.then(|| retaining_table(write, cluster, false)).flatten();
        retaining.map_or(Ok(()), |table| Err(self.full(Some(table))))
    }

    #[cold]
    fn full(&self, retaining: Option<(Rc<Table>, &'static str)>) -> Error {
        Error::ServiceUnavailable(Unavailable::Full {
            remedy: match retaining {
                Some((table, remedy)) => {
                    [remedy, " of the table ", table.name.as_str(), ", or delete other data"].concat()
                }
                None => "Reads and deletes still work, and writes resume once there is space".to_owned(),
            } + &self.holder,
        })
    }
}

/// The table of a deletion that frees no space, and how to change that.
fn retaining_table(write: &Write, cluster: &Cluster, has_outbox: bool) -> Option<(Rc<Table>, &'static str)> {
    let table = &write.table;
    let remedy = if has_outbox {
        "The outbox keeps deleted items: synchronize, or unsubscribe from a partition"
    } else if backup::list(cluster).any(|(backup, _)| backup.table.id == table.id) {
        "Backups keep deleted items: delete the backups"
    } else if cluster.latest_catalog().recovery(table.id).is_some() {
        "PITR history keeps deleted items: disable point-in-time recovery"
    } else if table.global.is_some() {
        "Stream records keep deleted items for 24 hours: remove the replicas and the stream"
    } else if recorded_view(table)?.has_old() {
        "Stream records keep deleted items for 24 hours: disable the stream"
    } else if is_smaller_than_record(write, cluster) {
        "Stream records take the space of small deleted items for 24 hours: disable the stream"
    } else {
        return None;
    };
    Some((Rc::clone(table), remedy))
}

/// The images that the records of a table with a stream have. Those of a Kinesis destination have both.
fn recorded_view(table: &Table) -> Option<StreamView> {
    let view = table.stream?.view?;
    let has_kinesis = (table.kinesis.iter()).any(|destination| !matches!(destination.status, KinesisStatus::Disabled));
    Some(if has_kinesis { StreamView::NewAndOldImages } else { view })
}

/// Whether the record of a deletion takes all the space that its item frees, if that is compressed like the rest of its table.
#[cold]
fn is_smaller_than_record(write: &Write, cluster: &Cluster) -> bool {
    let (mut stored, mut plain) = (1_u64, 1_u64);
    if let Some(base) = cluster.snapshot(&write.table, Source::Table).base() {
        base.segments(&mut |segment| {
            stored += u64::from(segment.stored_bytes);
            plain += u64::from(segment.bytes);
        });
    }
    let bytes = paging::row_bytes(cluster, write, true);
    bytes > 0 && bytes.saturating_mul(stored) / plain <= RECORD_BYTES + write.key.bytes.as_bytes().len() as u64
}

fn cost_of(work: &Work, mut request_bytes: u64, cluster: &Cluster) -> Cost {
    let mut cost = Cost::default();
    work.for_each_write(&mut |write| {
        let (table, key) = (&write.table, write.key.bytes.as_bytes());
        let (old, new, item) = match &write.action {
            // A lookup would slow down every put.
            Action::Put(item) | Action::Migrate(Some(item)) => {
                let new = item.bytes().len() as u64;
                (paging::row_bytes(cluster, write, false).max(new), new, Some(item))
            }
            Action::Replace(replacement) if replacement.item.is_none() => {
                (paging::row_bytes(cluster, write, true), 0, None)
            }
            Action::Update { .. } | Action::Replace(_) => {
                let old = paging::row_bytes(cluster, write, true);
                (old, old + std::mem::take(&mut request_bytes).max(1), None)
            }
            Action::Delete | Action::Expire { .. } | Action::Migrate(None) => {
                (paging::row_bytes(cluster, write, true), 0, None)
            }
            Action::Check => return,
        };
        let has_history = cluster.latest_catalog().recovery(table.id).is_some();
        let recorded = recorded_view(table).map_or(0, |view| {
            let images = u64::from(view.has_old()) * old + u64::from(view.has_new()) * new;
            (RECORD_BYTES + key.len() as u64 + images).min(old + new)
        });
        let logged = recorded + u64::from(has_history) * old;
        cost.memory += CHANGE_BYTES + old + new;
        cost.space += flushed_bytes(table, key, new, item) + logged;
        cost.grows |= new > 0;
    });
    if let Work::Control(control) = work {
        (cost.memory, cost.space, cost.grows) = (
            CHANGE_BYTES,
            DEFINITION_BYTES + copied_bytes(control, cluster),
            adds_data(control),
        );
    }
    cost
}

/// The bytes that a backup, a restore or a new index adds before a backfill can pause.
fn copied_bytes(control: &Control, cluster: &Cluster) -> u64 {
    let size = |table: &Table| cluster.snapshot(table, Source::Table).counts().bytes;
    let (bytes, copies) = match control {
        Control::Restore(restore) if Feature::Backups.is_built() => {
            let bytes = match &restore.source {
                RestoreSource::Backup(own) => (backup::list(cluster).find(|(known, _)| known.rows == own.rows))
                    .map_or(0, |(_, rows)| rows.counts().bytes),
                RestoreSource::Table(table, _) => size(table),
                RestoreSource::Copy(_, items) => items.iter().map(|item| item.bytes().len() as u64).sum(),
            };
            (
                bytes,
                1 + restore.spec.local_indexes.len() + restore.spec.global_indexes.len(),
            )
        }
        Control::Of(table, TableAsk::BackUp(_)) => {
            return flushed_overlay_bytes(table, &cluster.snapshot(table, Source::Table));
        }
        Control::Of(table, TableAsk::Update(change)) => {
            let copies = |index: &&IndexChange| match index {
                IndexChange::Create(index) => index.projection != Projection::KeysOnly,
                IndexChange::CreateVector(_) => true,
                IndexChange::Update { .. } | IndexChange::Delete(_) => false,
            };
            (size(table), change.indexes.iter().filter(copies).count())
        }
        _ => return 0,
    };
    bytes.min(BACKFILL_BYTES) * copies as u64
}

/// Settings can be changed in a full storage, because that may be the way to free it.
pub fn adds_data(control: &Control) -> bool {
    let ask = match control {
        Control::Create(_) | Control::Import(_) | Control::Restore(_) => return true,
        Control::DeleteBackup(_) | Control::CancelTransfer(_) => return false,
        Control::Of(_, ask) => ask,
        Control::Shared(shared) => &shared.ask,
    };
    match ask {
        TableAsk::BackUp(_) | TableAsk::BulkPut(_) | TableAsk::Recovery(Some(RecoveryChange::On(_))) => true,
        TableAsk::Update(change) => {
            (change.indexes.iter()).any(|index| matches!(index, IndexChange::Create(_) | IndexChange::CreateVector(_)))
        }
        TableAsk::Describe
        | TableAsk::Delete
        | TableAsk::Export(_)
        | TableAsk::Recovery(_)
        | TableAsk::Kinesis(_)
        | TableAsk::Annotate(_)
        | TableAsk::Scale(_)
        | TableAsk::Replicas(_)
        | TableAsk::TimeToLive(_) => false,
    }
}
