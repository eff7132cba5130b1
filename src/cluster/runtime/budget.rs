//! Limits the background work of one call. A large table is backfilled in slices, so that no call blocks its thread for
//! long and requests run in between.

use crate::cluster::message::{ActorId, Envelope, Message};

/// Rows that a backfill copies regardless of the budget, so that small tables get their index synchronously.
pub const UNBUDGETED_ROWS: usize = 4_096;
/// Rows copied per time step: about 30 ms of work.
const ROWS_PER_STEP: usize = 2_048;
/// Rows copied per request.
const ROWS_PER_REQUEST: usize = 128;

/// Work that is postponed to a step also runs in one of so many other calls, because a host may have no timer.
const CALLS_PER_SLICE: u8 = 16;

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
}

impl WorkBudget {
    pub fn new(is_bounded: bool) -> Self {
        WorkBudget {
            is_bounded,
            rows: 0,
            postponed: Vec::new(),
            postponed_to_step: Vec::new(),
            calls: 0,
        }
    }

    /// Resets the budget, and returns the postponed messages. Unless the region `is_concurrent`, those for a step could stall a request.
    #[inline]
    pub fn begin(&mut self, kind: CallKind, is_concurrent: bool) -> Vec<Envelope> {
        if !self.is_bounded {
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
        std::mem::take(&mut self.postponed)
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
        self.has_postponed_rows() || !self.postponed_to_step.is_empty()
    }

    /// Whether a log consumer has yet to complete its backfill.
    pub fn has_postponed_rows(&self) -> bool {
        !self.postponed.is_empty()
    }
}
