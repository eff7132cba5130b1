//! Limits the background work of one call. A large table is backfilled in slices, so that no call blocks its thread for
//! long and requests run in between.

use crate::cluster::message::{ActorId, ControlMessage, Envelope, Message};
use crate::probe::{Limit, limit};

const UNBUDGETED_ROWS: usize = 4_096;
/// Rows copied per time step: about 30 ms of work.
const ROWS_PER_STEP: usize = 2_048;
/// Rows copied per request.
const ROWS_PER_REQUEST: usize = 128;

/// Work that is postponed to a step also runs in one of so many other calls, because a host may have no timer.
const CALLS_PER_SLICE: u8 = 16;
/// TTL sweeps continue twice as often. Even transactions then write fewer items than they delete.
const CALLS_PER_SWEEP: u8 = 8;
/// Deleted rows stay in memory until a checkpoint, so sweeps pause when so many bytes of them are in no commit batch.
pub const SWEPT_BYTES_MAX: usize = 4 << 20;

/// Rows that a backfill copies regardless of the budget, so that small tables get their index synchronously.
pub fn unbudgeted_rows() -> usize {
    limit(Limit::UnbudgetedRows, UNBUDGETED_ROWS)
}

/// Why the cluster was called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallKind {
    /// A caller is waiting for a response.
    Request,
    /// Time advances.
    Step,
}

/// The rows that the current call may still copy, and the work postponed to the next call.
#[derive(Clone, Debug)]
pub struct WorkBudget {
    /// False if each call finishes all work, as with a virtual clock.
    is_bounded: bool,
    rows: usize,
    postponed: Vec<Envelope>,
    /// Work that most requests should not wait for.
    postponed_to_step: Vec<Envelope>,
    /// The calls since that last ran.
    calls: u8,
    /// The sweepers that have more to delete.
    sweepers: Vec<ActorId>,
    /// The calls since they last ran.
    sweep_calls: u8,
    /// The size of the rows that they have deleted since the last commit batch.
    pub swept_bytes: usize,
    /// The cluster's count of changes at that batch.
    pub batched_changes: u64,
    /// The rows that sweeps may still delete, by table name. The empty name stands for all other tables together.
    sweep_limits: Vec<(String, usize)>,
}

impl WorkBudget {
    pub fn new(is_bounded: bool) -> Self {
        WorkBudget {
            is_bounded,
            rows: 0,
            postponed: Vec::new(),
            postponed_to_step: Vec::new(),
            calls: 0,
            sweepers: Vec::new(),
            sweep_calls: 0,
            swept_bytes: 0,
            batched_changes: 0,
            sweep_limits: Vec::new(),
        }
    }

    /// Resets the budget, and returns the postponed messages. Unless the region `is_concurrent`, those for a step could stall a request.
    #[inline]
    pub fn begin(&mut self, kind: CallKind, is_concurrent: bool) -> Vec<Envelope> {
        if !self.is_bounded && !self.has_sweeps() {
            return Vec::new();
        }
        self.rows = match kind {
            CallKind::Request => ROWS_PER_REQUEST,
            CallKind::Step => ROWS_PER_STEP,
        };
        self.calls += u8::from(is_concurrent);
        if kind == CallKind::Step || self.calls == CALLS_PER_SLICE {
            self.calls = 0;
            self.postponed.append(&mut self.postponed_to_step);
        }
        if self.has_sweeps() {
            self.continue_sweeps(kind);
        }
        std::mem::take(&mut self.postponed)
    }

    #[cold]
    fn continue_sweeps(&mut self, kind: CallKind) {
        self.sweep_calls += 1;
        if kind == CallKind::Step || self.sweep_calls == CALLS_PER_SWEEP {
            self.sweep_calls = 0;
            for sweeper in std::mem::take(&mut self.sweepers) {
                self.postpone(sweeper, ControlMessage::Tick.into());
            }
        }
    }

    /// Sends a sweeper a tick in a later call, once [`WorkBudget::may_sweep`].
    pub fn postpone_sweep(&mut self, sweeper: ActorId) {
        if !self.sweepers.contains(&sweeper) {
            self.sweepers.push(sweeper);
        }
    }

    pub fn may_sweep(&self) -> bool {
        self.swept_bytes < SWEPT_BYTES_MAX
    }

    /// Sets or removes the row limit of a table's sweeps. Returns what was left of the previous one.
    pub fn limit_sweeps(&mut self, table: String, rows: Option<usize>) -> usize {
        let at = self.sweep_limits.iter().position(|(name, _)| *name == table);
        let left = at.map_or(0, |at| self.sweep_limits.swap_remove(at).1);
        if let Some(rows) = rows {
            self.sweep_limits.push((table, rows));
        }
        left
    }

    /// The rows that a table's sweeps may still delete, if they are limited.
    pub fn sweep_limit(&mut self, table: &str) -> Option<&mut usize> {
        let find = |wanted: &str| self.sweep_limits.iter().position(|(name, _)| name == wanted);
        let at = find(table).or_else(|| find(""))?;
        self.sweep_limits.get_mut(at).map(|(_, rows)| rows)
    }

    fn has_sweeps(&self) -> bool {
        !self.sweepers.is_empty() && self.may_sweep()
    }

    /// Takes `rows` from the budget; false if it is insufficient.
    pub fn try_take(&mut self, rows: usize) -> bool {
        if self.is_bounded && self.rows < rows {
            return false;
        }
        self.rows = self.rows.saturating_sub(rows);
        true
    }

    /// Sends an actor a message from itself at the start of the next call.
    pub fn postpone(&mut self, actor: ActorId, message: Message) {
        self.postponed.push(Envelope {
            from: actor,
            to: actor,
            message,
        });
    }

    /// The same, at the start of the next [`CallKind::Step`].
    pub fn postpone_to_step(&mut self, actor: ActorId, message: Message) {
        self.postpone(actor, message);
        self.postponed_to_step.extend(self.postponed.pop());
    }

    pub fn is_bounded(&self) -> bool {
        self.is_bounded
    }

    pub fn has_postponed(&self) -> bool {
        self.has_postponed_rows() || !self.postponed_to_step.is_empty() || self.has_sweeps()
    }

    /// Whether a log consumer has yet to complete its backfill.
    pub fn has_postponed_rows(&self) -> bool {
        !self.postponed.is_empty()
    }
}
