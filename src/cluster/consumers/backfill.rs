//! Backfill: reads, in batches, the rows that existed when a consumer subscribed to a log.

use crate::cluster::runtime::budget::{WorkBudget, unbudgeted_rows};
use crate::probe::{Limit, limit};
use crate::rows::{Row, Rows};
use crate::value::key::OrderedBytes;

const BATCH_ROWS: usize = 128;

/// A cursor over the rows in memory. The admin actor backfills the stored ones.
#[derive(Clone, Debug)]
pub struct Backfill {
    rows: Rows,
    /// Key of the last row read.
    after: Option<OrderedBytes>,
    step: u32,
    /// Rows that may still be read without charging the work budget.
    unbudgeted: usize,
}

impl Backfill {
    pub fn new(rows: Rows) -> Self {
        Backfill {
            rows,
            after: None,
            step: 0,
            unbudgeted: unbudgeted_rows(),
        }
    }

    /// Numbers the batches, starting at one.
    pub fn next_step(&mut self) -> u32 {
        self.step += 1;
        self.step
    }

    /// Reserves budget for the next batch; false if it must wait for the next call.
    pub fn try_reserve(&mut self, budget: &mut WorkBudget) -> bool {
        let unbudgeted = self.unbudgeted.checked_sub(BATCH_ROWS);
        self.unbudgeted = unbudgeted.unwrap_or(0);
        unbudgeted.is_some() || budget.try_take(BATCH_ROWS)
    }

    /// The next batch, as each row's stored image and its current one; empty at the end.
    pub fn next_changes(&mut self) -> Vec<(Option<Row>, Option<Row>)> {
        let changes: Vec<_> = self
            .rows
            .overlay(self.after.as_ref())
            .take(limit(Limit::BackfillBatch, BATCH_ROWS))
            .collect();
        if let Some(last) = changes.last() {
            self.after = Some(OrderedBytes::new(last.row.key()));
        }
        changes
            .iter()
            .map(|change| (change.before.cloned(), change.after.cloned()))
            .collect()
    }
}
