//! The rows that were there when an actor subscribed to a log, a few at a time.

use crate::cluster::runtime::budget::{ROWS_AT_ONCE, WorkBudget};
use crate::rows::{Row, TableSnapshot};
use crate::value::key::OrderedBytes;

/// Rows that one step takes.
const COPY_ROWS: usize = 128;

/// What was there at the beginning, and how much of it has been taken.
#[derive(Clone, Debug)]
pub struct Backfill {
    rows: TableSnapshot,
    /// The last row copied.
    after: Option<OrderedBytes>,
    step: u32,
    /// Rows that may be copied whatever the pace.
    at_once: usize,
}

impl Backfill {
    /// Nothing is taken yet.
    pub fn of(rows: impl Into<TableSnapshot>) -> Self {
        Backfill {
            rows: rows.into(),
            after: None,
            step: 0,
            at_once: ROWS_AT_ONCE,
        }
    }

    /// Counts the steps, from one.
    pub fn next_step(&mut self) -> u32 {
        self.step += 1;
        self.step
    }

    /// Whether the next step may be taken in the present call.
    pub fn may_go_on(&mut self, budget: &mut WorkBudget) -> bool {
        let at_once = self.at_once.checked_sub(COPY_ROWS);
        self.at_once = at_once.unwrap_or(0);
        at_once.is_some() || budget.may_copy(COPY_ROWS)
    }

    /// The rows that the next step takes; none once all are copied.
    pub fn next_rows(&mut self) -> Vec<Row> {
        let rows: Vec<Row> = self.rows.after(self.after.as_ref()).take(COPY_ROWS).cloned().collect();
        if let Some(last) = rows.last() {
            self.after = Some(OrderedBytes::new(last.key()));
        }
        rows
    }
}
