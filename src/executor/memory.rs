//! Estimates the memory that a request needs, so that it can be rejected before it has any effect.
//!
//! A failed allocation aborts the process. So the growth is estimated from the plan and checked against the host's free memory. The
//! estimate need not be exact, because the host also keeps a reserve.

use crate::cluster::{Cluster, TableOrIndex, backup};
use crate::error::{Error, Unavailable};
use crate::request::plan::{Action, Control, RecoveryChange, Restore, RestoreSource, TableAsk, Work, Write};
use crate::request::respond::ResponseMemory;
use crate::runs::{Budget, Reservation};
use crate::table::{IndexChange, Projection, Table, VectorDefinition};
use crate::value::vector;
use std::fmt;
use std::rc::Rc;

/// For how long a request that lacked memory or space counts as recent in `status()`.
pub const REJECTION_MS: u32 = 600_000;

/// The memory that work needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemoryEstimate {
    /// Temporary memory for the response.
    Read,
    /// The same, plus what a delete allocates before it frees more.
    Delete,
    /// Retained memory, in bytes.
    Grow(usize),
    /// Retained memory, plus one contiguous buffer such as the journal's next commit batch.
    GrowWithBuffer {
        /// Retained bytes.
        growth: usize,
        /// The size of the buffer.
        buffer: usize,
    },
}

impl MemoryEstimate {
    /// The memory needed to execute `work`.
    pub fn of(work: &Work, cluster: &Cluster) -> Self {
        match work {
            Work::Write(write) => of_writes(std::iter::once(&**write)),
            Work::BatchWrite(writes) => of_writes(writes.iter()),
            Work::TransactWrite(transaction) => of_writes(transaction.actions.iter().flatten()),
            Work::Control(control) => of_control(control, cluster),
            Work::Get(_)
            | Work::BatchGet(_)
            | Work::TransactGet(_)
            | Work::Walk(_)
            | Work::Walks(_)
            | Work::Shard(_)
            | Work::Answer => MemoryEstimate::Read,
        }
    }

    /// The memory needed to execute writes.
    pub fn of_writes<'a>(writes: impl Iterator<Item = &'a Write>) -> Self {
        of_writes(writes)
    }

    /// Adds the journal's next commit batch, which holds `unpersisted` bytes so far.
    #[inline]
    pub(super) fn with_journal(self, unpersisted: Option<usize>) -> Self {
        match (self, unpersisted) {
            (MemoryEstimate::Grow(growth), Some(bytes)) => MemoryEstimate::GrowWithBuffer {
                growth,
                buffer: bytes.saturating_add(growth),
            },
            _ => self,
        }
    }
}

/// The host's memory.
pub trait HostMemory: fmt::Debug {
    /// Whether there is free memory for the estimate, and for temporary allocations during execution.
    fn has_free(&self, estimate: MemoryEstimate) -> bool;
    /// Whether `growth` fits without putting the process under pressure.
    fn has_spare(&self, _growth: u64) -> bool {
        true
    }
    /// Whether a temporary, contiguous buffer fits.
    fn has_buffer(&self, _bytes: u64) -> bool {
        true
    }
    /// The same without evicting anything, for work that can do with smaller buffers.
    fn has_spare_range(&self, _bytes: u64) -> bool {
        true
    }
    /// Whether temporary blocks of at most one item each fit.
    fn has_temporary_blocks(&self, _bytes: u64) -> bool {
        true
    }
    /// Records the needs of a rejected request.
    fn note_rejection(&self, _growth: u64, _buffer: u64) {}
    /// The total size, in bytes.
    fn limit_bytes(&self) -> u64;
    /// Whether a write lacks memory that a database of the process is about to free. The host retries it after a pause.
    fn must_wait(&self, _growth: u64, _buffer: u64) -> bool {
        false
    }
    /// Whether a request for which there is no free memory may be queued, to wait for some.
    fn may_overdraw(&self, _bytes: u64) -> bool {
        false
    }
    /// See [`Budget::reserve`].
    fn reserve(&self, bytes: u64) -> Option<Rc<Reservation>> {
        Some(Reservation::new(bytes))
    }
}

impl dyn HostMemory {
    /// Checks that there is free memory for the estimate.
    ///
    /// # Errors
    /// ServiceUnavailable.
    #[inline]
    pub fn check(&self, estimate: MemoryEstimate) -> Result<(), Error> {
        if self.has_free(estimate) {
            return Ok(());
        }
        Err(self.reject(estimate))
    }

    /// The error for a request whose estimate does not fit.
    #[cold]
    pub fn reject(&self, estimate: MemoryEstimate) -> Error {
        match estimate {
            MemoryEstimate::Read | MemoryEstimate::Delete => {}
            MemoryEstimate::Grow(growth) => self.note_rejection(growth as u64, 0),
            MemoryEstimate::GrowWithBuffer { growth, buffer } => {
                self.note_rejection(growth as u64, growth.min(buffer) as u64)
            }
        }
        let limit_bytes = self.limit_bytes();
        Error::ServiceUnavailable(Unavailable::Memory { limit_bytes })
    }
}

impl ResponseMemory for Rc<dyn HostMemory> {
    fn has_range(&self, bytes: usize) -> bool {
        self.has_buffer(bytes as u64)
    }

    fn has_blocks(&self, bytes: usize) -> bool {
        self.has_temporary_blocks(bytes as u64)
    }

    fn shortage(&self, bytes: usize) -> Error {
        // `status()` has to allow for the other copies of the items too.
        self.reject(MemoryEstimate::Grow(bytes.saturating_mul(3)))
    }
}

impl Budget for Rc<dyn HostMemory> {
    fn reserve(&self, bytes: u64) -> Option<Rc<Reservation>> {
        HostMemory::reserve(&**self, bytes)
    }

    fn has_range(&self, bytes: u64) -> bool {
        self.has_spare_range(bytes)
    }
}

/// The memory of a native process, which is not tracked.
#[derive(Clone, Copy, Debug)]
pub struct UnlimitedMemory;

impl HostMemory for UnlimitedMemory {
    fn has_free(&self, _: MemoryEstimate) -> bool {
        true
    }
    fn limit_bytes(&self) -> u64 {
        u64::MAX
    }
}

/// A row's overhead: slots in the trees of three replicas and of each index, a log entry and a stream record.
const ROW_BYTES: usize = 1024;
/// A table, or a change of its settings.
const TABLE_BYTES: usize = 64 * 1024;
/// An existing row's entry in another tree: its key, and its slots in three replicas.
const ENTRY_BYTES: usize = 256;

#[inline]
fn of_writes<'a>(writes: impl Iterator<Item = &'a Write>) -> MemoryEstimate {
    let growth = writes.map(|write| match &write.action {
        Action::Put(item) | Action::Migrate(Some(item)) => item.bytes().len() + ROW_BYTES,
        Action::Update { key, .. } => key.bytes().len() + ROW_BYTES,
        Action::Replace(replacement) => replacement
            .item
            .as_ref()
            .map_or(0, |item| item.bytes().len() + ROW_BYTES),
        Action::Delete | Action::Expire { .. } | Action::Migrate(None) | Action::Check => 0,
    });
    match growth.sum() {
        0 => MemoryEstimate::Delete,
        growth => MemoryEstimate::Grow(growth),
    }
}

#[inline(never)]
fn of_control(control: &Control, cluster: &Cluster) -> MemoryEstimate {
    let (table, ask) = match control {
        Control::Create(_) => return MemoryEstimate::Grow(TABLE_BYTES),
        Control::DeleteBackup(_) => return MemoryEstimate::Delete,
        Control::CancelTransfer(_) => return MemoryEstimate::Delete,
        Control::Import(_) => return MemoryEstimate::Grow(TABLE_BYTES),
        Control::Restore(restore) => return MemoryEstimate::Grow(restored(restore, cluster)),
        Control::Of(table, ask) => (table, ask),
        Control::Shared(shared) => (&shared.table, &shared.ask),
    };
    match ask {
        TableAsk::Describe | TableAsk::Recovery(None) => MemoryEstimate::Read,
        TableAsk::BackUp(_)
        | TableAsk::Export(_)
        | TableAsk::BulkPut(_)
        | TableAsk::Recovery(Some(RecoveryChange::On(_))) => MemoryEstimate::Grow(TABLE_BYTES),
        TableAsk::Delete | TableAsk::Recovery(Some(RecoveryChange::Off)) => MemoryEstimate::Delete,
        TableAsk::Kinesis(_) | TableAsk::Annotate(_) | TableAsk::Scale(_) | TableAsk::Replicas(_) => {
            MemoryEstimate::Grow(TABLE_BYTES)
        }
        // TTL keeps an index of the items that expire.
        TableAsk::TimeToLive(change) if change.enabled => {
            MemoryEstimate::Grow(entries(table, cluster).saturating_add(TABLE_BYTES))
        }
        TableAsk::TimeToLive(_) => MemoryEstimate::Delete,
        TableAsk::Update(change) => {
            let backfills = change.indexes.iter().map(|index| match index {
                IndexChange::Create(index) => backfill(&index.projection, table, cluster),
                IndexChange::CreateVector(index) => vector_backfill(index, table, cluster),
                IndexChange::Update { .. } | IndexChange::Delete(_) => 0,
            });
            MemoryEstimate::Grow(backfills.fold(TABLE_BYTES, usize::saturating_add))
        }
    }
}

/// A restored table shares its rows with its source, but needs its own index entries.
fn restored(restore: &Restore, cluster: &Cluster) -> usize {
    let rows: usize = match &restore.source {
        RestoreSource::Backup(backup) => {
            let rows = backup::list(cluster).find(|(known, _)| known.rows == backup.rows);
            rows.into_iter()
                .flat_map(|(_, rows)| rows.partitions())
                .map(|rows| rows.added().len())
                .sum()
        }
        // The row count at a point in time is unknown until the restore has run, so it is not limited.
        RestoreSource::Table(..) => 0,
        RestoreSource::Copy(_, items) => items.len(),
    };
    // A copy shares the items' bytes, but has rows of its own.
    let own_rows = usize::from(matches!(restore.source, RestoreSource::Copy(..)));
    let indexes = restore.spec.local_indexes.len() + restore.spec.global_indexes.len() + own_rows;
    rows.saturating_mul(indexes)
        .saturating_mul(ENTRY_BYTES)
        .saturating_add(TABLE_BYTES)
}

/// The size of an index after its backfill. An `ALL` projection shares the items' bytes.
fn backfill(projection: &Projection, table: &Table, cluster: &Cluster) -> usize {
    let copied = match projection {
        Projection::All | Projection::KeysOnly => 0,
        Projection::Include(_) => rows(table, cluster).1,
    };
    entries(table, cluster).saturating_add(copied)
}

/// The same for a vector index, whose entries are separate items with a binary copy of the vector.
fn vector_backfill(index: &VectorDefinition, table: &Table, cluster: &Cluster) -> usize {
    let (count, bytes) = rows(table, cluster);
    let vectors = count.saturating_mul(vector::size_bytes(index.dimensions));
    let copied = match index.projection {
        Projection::KeysOnly => 0,
        Projection::All | Projection::Include(_) => bytes,
    };
    entries(table, cluster).saturating_add(vectors).saturating_add(copied)
}

fn entries(table: &Table, cluster: &Cluster) -> usize {
    rows(table, cluster).0.saturating_mul(ENTRY_BYTES)
}

/// The number and size of a table's rows in memory. Stored rows are backfilled in bounded memory.
fn rows(table: &Table, cluster: &Cluster) -> (usize, usize) {
    let partitions = cluster.layout().get(TableOrIndex::table(table.id));
    let leaders = partitions.iter().flat_map(|partitions| partitions.all());
    let trees = leaders.filter_map(|partition| cluster.most_advanced(partition).map(|leader| leader.rows().added()));
    trees.fold((0, 0), |(count, bytes), tree| {
        let weight = usize::try_from(tree.weight()).unwrap_or(usize::MAX);
        (count + tree.len(), bytes.saturating_add(weight))
    })
}
