//! Evaluates the plan of a GetItem, Query or Scan directly on a table snapshot, for live queries and exports.

use crate::error::Error;
use crate::replica::{Row, shown_item};
use crate::request::plan::{Plan, Walk, Work};
use crate::request::respond::LiveView;
use crate::rows::TableSnapshot;
use crate::value::key::KeyRange;
use std::ops::Bound;
use std::rc::Rc;

/// What a query reads, and what it shows of that.
#[derive(Debug)]
pub struct Reading {
    /// The walk over the rows.
    pub walk: Rc<Walk>,
    /// The keys of all rows that it may show.
    pub range: KeyRange,
    /// What is shown of a row.
    pub view: LiveView,
}

impl Reading {
    /// What a plan reads: that of a GetItem, a Query or a Scan.
    ///
    /// # Errors
    /// UnknownOperationException for another one.
    pub fn of(plan: Plan) -> Result<Self, Error> {
        let view = LiveView::of(plan.reply).ok_or(Error::UnknownOperationException)?;
        let walk = match plan.work {
            Work::Walk(walk) => walk,
            Work::Get(get) => Rc::new(Walk::of_row(*get)),
            _ => return Err(Error::UnknownOperationException),
        };
        let hashes = KeyRange::hashes(*walk.hashes.start(), *walk.hashes.end());
        let range = if walk.hashes.is_empty() {
            KeyRange::nothing()
        } else {
            walk.range.clone().intersection(hashes)
        };
        Ok(Reading { walk, range, view })
    }

    /// Whether a row is among those that are read.
    pub fn has(&self, row: &Row) -> bool {
        self.range.contains(row.key()) && self.passes(row)
    }

    /// Whether the filter lets a row pass.
    pub fn passes(&self, row: &Row) -> bool {
        let filter = self.walk.filter.as_ref();
        filter.is_none_or(|filter| filter.holds(Some(shown_item(&self.walk, row).attributes())))
    }

    /// Every row that the query shows.
    pub fn read(&self, rows: &TableSnapshot) -> Vec<Row> {
        if self.range.is_empty() {
            return Vec::new();
        }
        let limit = self.walk.limit.unwrap_or(usize::MAX);
        let passes = |row: &&Row| self.passes(row);
        let upper = self
            .range
            .to
            .as_ref()
            .map_or(Bound::Unbounded, |to| Bound::Excluded(to.as_bytes()));
        let rows = rows.range(Bound::Included(self.range.from.as_bytes()), upper);
        if self.walk.forward {
            rows.take(limit).filter(passes).cloned().collect()
        } else {
            rows.rev().take(limit).filter(passes).cloned().collect()
        }
    }

    /// Where the row of a key is among others, or would be.
    pub fn place(&self, rows: &[Row], key: &[u8]) -> Result<usize, usize> {
        rows.binary_search_by(|row| {
            let order = row.key().cmp(key);
            if self.walk.forward { order } else { order.reverse() }
        })
    }
}
