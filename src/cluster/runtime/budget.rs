//! Limits the background work of one call. A large table is backfilled in slices, so that no call blocks its thread for
//! long and requests run in between.

use crate::cluster::message::{ActorId, Envelope, Message};

/// Rows that a backfill copies regardless of the budget, so that small tables get their index synchronously.
pub const UNBUDGETED_ROWS: usize = 4_096;
/// Rows copied per time step: about 30 ms of work.
const ROWS_PER_STEP: usize = 2_048;
/// Rows copied per request.
const ROWS_PER_REQUEST: usize = 128;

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
}

impl WorkBudget {
    pub fn new(is_bounded: bool) -> Self {
        WorkBudget {
            is_bounded,
            rows: 0,
            postponed: Vec::new(),
        }
    }

    /// Resets the budget, and returns the postponed messages.
    #[inline]
    pub fn begin(&mut self, kind: CallKind) -> Vec<Envelope> {
        if !self.is_bounded {
            return Vec::new();
        }
        self.rows = match kind {
            CallKind::Request => ROWS_PER_REQUEST,
            CallKind::Step => ROWS_PER_STEP,
        };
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

    pub fn has_postponed(&self) -> bool {
        !self.postponed.is_empty()
    }
}
