//! Advances the backfills of stored rows in the background: new indexes, TTL indexes and restored tables.
//!
//! An index or a restored table is not ACTIVE before they are complete. Nothing else depends on this: a read completes the backfill it needs.

use super::{Admin, Output, Step};
use crate::cluster::message::{ActorId, ControlMessage};
use crate::cluster::runtime::Runtime;
use crate::cluster::runtime::budget::unbudgeted_rows;
use crate::job::{Backoff, JobKind, JobStatus};
use crate::rows::{Build, Derivation, Derived};
use crate::runs::Unread;
use crate::table::{FedIndex, IndexId, IndexStatus, Table, TableId, TableStatus};
use crate::time::Span;
use std::rc::Rc;

/// The rows of one [`Build::advance`].
const SLICE_ROWS: usize = 128;
/// Even the backfill of a few rows waits for the storage at this size, because an item may have 400 KB.
const UNBUDGETED_BACKLOG_BYTES: usize = 16 << 20;
/// Opening a database and finishing a checkpoint must not stall, so backfills resume after this delay.
const RESUME_DELAY: Span = Span::from_ms(1);
/// The interval at which a backfill checks whether its output has been stored.
const BACKLOG_DELAY: Span = Span::from_ms(100);
/// Other databases may hold the memory, so a backfill checks so many times at that interval before a lack of it is a failure.
const MEMORY_POLLS: u32 = 100;
/// The first delay after a failure. It grows to about a minute.
const RETRY_DELAY: Span = Span::from_ms(64);

/// The backfills of one table.
#[derive(Clone, Debug)]
pub(super) struct Building {
    unbudgeted_rows: usize,
    /// The input rows of the first one that this process has read.
    rows: u64,
    backoff: Backoff,
    memory_polls: u32,
    /// Whether a pause has left it without a timer.
    is_asleep: bool,
    /// The indexes whose propagators are waiting for them.
    pub indexes: Vec<IndexId>,
}

/// The incomplete backfills of a table, each with its tree; `None` for the rows, which come first.
fn builds(table: &Rc<Table>, runtime: &Runtime) -> Vec<(Option<Derived>, Rc<Build>)> {
    let Some(base) = runtime.base(table.id) else {
        return Vec::new();
    };
    let derived = Derivation::all(table).filter_map(|derivation| {
        // A merge can empty the table during a backfill, which must still end: a TTL sweep stays due until then.
        let tree = match base.is_empty() {
            true => base.known(&derivation)?,
            false => base.derived(&derivation),
        };
        Some((Some(derivation.tree), tree.build()?))
    });
    base.build()
        .map(|build| (None, build))
        .into_iter()
        .chain(derived)
        .collect()
}

impl Admin {
    pub(in crate::cluster) fn is_building(&self) -> bool {
        !self.building.is_empty()
    }

    /// The status of each incomplete backfill, in rows.
    pub(in crate::cluster) fn backfills(&self, runtime: &Runtime) -> Vec<JobStatus> {
        let mut jobs = Vec::new();
        for (id, building) in self.building.iter() {
            let Some(table) = self.table(*id) else { continue };
            let mut rows = building.rows;
            for (tree, build) in builds(table, runtime) {
                let index = match &tree {
                    Some(Derived::Local(position)) => table.local_indexes.get(*position).map(|index| &index.name),
                    Some(Derived::Fed(FedIndex::Global(index))) => Some(&index.name),
                    Some(Derived::Fed(FedIndex::Vector(index))) => Some(&index.definition.name),
                    Some(Derived::Expiry(_)) | None => None,
                };
                let (written, total) = (build.progress().output.sums().entries, build.source_rows());
                let total = total.max(0).cast_unsigned();
                jobs.push(JobStatus {
                    kind: JobKind::Backfill,
                    table: table.name.to_string(),
                    index: index.map(ToString::to_string),
                    done: std::mem::take(&mut rows).max(written.cast_unsigned()).min(total),
                    total,
                    failures: building.backoff.failures,
                });
            }
        }
        jobs
    }

    /// Starts the backfills that a published table needs.
    pub(super) fn begin_builds(&mut self, id: TableId, out: &mut Output<'_>) {
        self.schedule_builds(id, Span::ZERO, out);
    }

    /// Continues the backfills of all tables.
    pub(in crate::cluster) fn resume_builds(&mut self, out: &mut Output<'_>) {
        for id in self.names.keys().copied().collect::<Vec<_>>() {
            self.resume_table_builds(id, out);
        }
    }

    /// Stops the backfills before their next slice, or continues them.
    pub(in crate::cluster) fn pause_builds(&mut self, is_paused: bool, out: &mut Output<'_>) {
        self.are_builds_paused = is_paused;
        for (id, building) in self.building.iter_mut() {
            if !is_paused && std::mem::take(&mut building.is_asleep) {
                out.set_timer(RESUME_DELAY, Step::Build(*id));
            }
        }
    }

    pub(super) fn resume_table_builds(&mut self, id: TableId, out: &mut Output<'_>) {
        self.schedule_builds(id, RESUME_DELAY, out);
    }

    fn schedule_builds(&mut self, id: TableId, delay: Span, out: &mut Output<'_>) {
        // A point-in-time view builds only what is read.
        let Some(table) = self.table(id).filter(|_| !self.is_expiry_paused) else {
            return;
        };
        let builds = builds(table, out.runtime);
        for (tree, build) in &builds {
            let is_hidden = match tree {
                None | Some(Derived::Local(_)) => table.status == TableStatus::Creating,
                Some(Derived::Fed(index)) => table
                    .fed_indexes()
                    .any(|own| own.id == index.id() && own.status != IndexStatus::Active),
                Some(Derived::Expiry(_)) => true,
            };
            build.is_background.update(|is_set| is_set || is_hidden);
        }
        if !builds.is_empty() && !self.building.contains_key(&id) {
            // A large backfill cannot complete within its call, so it would only block the thread.
            let is_large = (builds.iter()).all(|(_, build)| build.source_rows() > unbudgeted_rows() as i64);
            let building = Building {
                unbudgeted_rows: if is_large { 0 } else { unbudgeted_rows() },
                rows: 0,
                backoff: Backoff::default(),
                memory_polls: 0,
                is_asleep: false,
                indexes: Vec::new(),
            };
            self.building.insert(id, building);
            out.set_timer(delay, Step::Build(id));
        }
    }

    /// Gives a reopened table, which is `settled`, the CREATING statuses that were stored, where their backfills are large and incomplete.
    pub(super) fn keep_creating(&mut self, stored: &Table, settled: &mut Table, runtime: &mut Runtime) {
        if self.is_expiry_paused || !runtime.budget().is_bounded() {
            return;
        }
        for (tree, build) in builds(&Rc::new(settled.clone()), runtime) {
            if build.source_rows() <= unbudgeted_rows() as i64 && !build.has_metered_parts() {
                continue;
            }
            if stored.status == TableStatus::Creating {
                settled.status = TableStatus::Creating;
            }
            let Some(Derived::Fed(index)) = tree else { continue };
            let was_creating = |id| {
                (stored.fed_indexes()).any(|own| own.id == id && matches!(own.status, IndexStatus::Creating { .. }))
            };
            for (id, _, status) in settled
                .fed_statuses_mut()
                .filter(|(id, ..)| *id == index.id() && was_creating(*id))
            {
                *status = IndexStatus::Creating { backfilling: true };
                self.filling.insert(id, stored.id);
            }
        }
    }

    /// Advances a table's first incomplete backfill by one slice.
    pub(super) fn on_build(&mut self, id: TableId, out: &mut Output<'_>) {
        let step = Step::Build(id);
        let builds = self
            .table(id)
            .map(|table| builds(table, out.runtime))
            .unwrap_or_default();
        let (Some((tree, build)), Some(building)) = (builds.first(), self.building.get_mut(&id)) else {
            for index in self
                .building
                .remove(&id)
                .into_iter()
                .flat_map(|building| building.indexes)
            {
                self.on_index_complete(id, index, out);
            }
            return self.finish_restore(id, out);
        };
        if self.are_builds_paused {
            building.is_asleep = true;
            return;
        }
        let is_paced = out.runtime.budget().is_bounded();
        let has_backlog = (out.runtime.paging.as_ref()).is_some_and(|paging| {
            let limit = match building.unbudgeted_rows {
                _ if paging.pager.is_short_lived.get() => paging.pager.cache.sizes.segment_bytes,
                0 => 2 * paging.pager.cache.sizes.segment_bytes,
                _ => UNBUDGETED_BACKLOG_BYTES,
            };
            paging.is_stored && paging.pager.backlog.get() > limit
        });
        if is_paced && has_backlog {
            return out.set_timer(BACKLOG_DELAY, step);
        }
        let message = ControlMessage::Step(step).into();
        // TTL may be the way to free a full storage, so its index can use the margin for deletions.
        let lacks_space = (out.runtime.paging.as_ref()).is_some_and(|paging| {
            let has_margin = paging.deletable_bytes > 0 && matches!(tree, Some(Derived::Expiry(_)));
            paging.is_stored && paging.lacks_space && !has_margin
        });
        match if lacks_space {
            Err(Unread::Failed)
        } else {
            build.advance()
        } {
            Err(Unread::Miss) => out.runtime.stall(ActorId::Admin, ActorId::Admin, message),
            Err(Unread::Failed) if !lacks_space && building.memory_polls < MEMORY_POLLS && !build.has_memory() => {
                building.memory_polls += 1;
                out.set_timer(BACKLOG_DELAY, step);
            }
            Err(Unread::Failed) => {
                building.backoff.fail(0, RETRY_DELAY.micros());
                out.set_timer(Span::from_micros(building.backoff.retry_at), step);
            }
            Ok(()) => {
                (building.backoff, building.memory_polls) = (Backoff::default(), 0);
                building.rows = build.result().map_or(building.rows + SLICE_ROWS as u64, |_| 0);
                let unbudgeted = building.unbudgeted_rows.checked_sub(SLICE_ROWS);
                building.unbudgeted_rows = unbudgeted.unwrap_or(0);
                if unbudgeted.is_some() || out.runtime.budget().try_take(SLICE_ROWS) {
                    out.set_timer(Span::ZERO, step);
                } else {
                    out.runtime.budget().postpone_to_step(ActorId::Admin, message);
                }
            }
        }
    }
}
