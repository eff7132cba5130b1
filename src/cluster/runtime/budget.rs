//! How much background work one call does. A large table's rows are copied into a new index in slices, so that no call holds its thread for
//! long; requests go on between them.

use crate::cluster::message::{ActorId, Envelope, Message};

/// Rows that a new copy takes at once, whatever the pace: small tables have their index at once.
pub const ROWS_AT_ONCE: usize = 4_096;
/// Rows that are copied when time passes: some 30 milliseconds.
const ROWS_A_STEP: usize = 2_048;
/// Rows that are copied beside a request.
const ROWS_A_REQUEST: usize = 128;

/// What a call is made for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallKind {
    /// Somebody waits for an answer.
    Request,
    /// Time passes.
    Step,
}

/// The rows that the present call may still copy, and who waits for the next call.
#[derive(Clone, Debug)]
pub struct WorkBudget {
    /// False if each call does all there is: a virtual clock stands until everything has happened.
    is_bounded: bool,
    rows: usize,
    postponed: Vec<Envelope>,
}

impl WorkBudget {
    /// The pace of a cluster.
    pub fn new(is_bounded: bool) -> Self {
        WorkBudget {
            is_bounded,
            rows: 0,
            postponed: Vec::new(),
        }
    }

    /// Begins a call. Returns whom it is to remind of their work.
    #[inline]
    pub fn begin(&mut self, turn: CallKind) -> Vec<Envelope> {
        if !self.is_bounded {
            return Vec::new();
        }
        self.rows = match turn {
            CallKind::Request => ROWS_A_REQUEST,
            CallKind::Step => ROWS_A_STEP,
        };
        std::mem::take(&mut self.postponed)
    }

    /// Whether the present call may copy so many rows more.
    pub fn may_copy(&mut self, rows: usize) -> bool {
        if self.is_bounded && self.rows < rows {
            return false;
        }
        self.rows = self.rows.saturating_sub(rows);
        true
    }

    /// Reminds an actor of its work in the next call.
    pub fn postpone(&mut self, actor: ActorId, message: Message) {
        self.postponed.push(Envelope {
            from: actor,
            to: actor,
            message,
        });
    }

    /// Whether somebody waits for the next call.
    pub fn has_postponed(&self) -> bool {
        !self.postponed.is_empty()
    }
}
