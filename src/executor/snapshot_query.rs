//! Runs a GetItem, Query or Scan against a [`TableSnapshot`] instead of the replicas, for live queries and filtered exports.

use crate::error::Error;
use crate::replica::shown_item;
use crate::request::plan::{Plan, Walk, Work};
use crate::request::respond::LiveView;
use crate::rows::{Row, TableSnapshot};
use crate::value::key::KeyRange;
use std::cmp::Ordering;
use std::ops::Bound;
use std::rc::Rc;

/// A planned read, without pagination.
#[derive(Debug)]
pub struct SnapshotQuery {
    /// The source, direction, filter and limit.
    pub walk: Rc<Walk>,
    /// The keys that satisfy the key condition and lie in the scan segment.
    pub range: KeyRange,
    /// The projection.
    pub view: LiveView,
}

impl SnapshotQuery {
    /// The query of a plan.
    ///
    /// # Errors
    /// UnknownOperationException unless it is the plan of a GetItem, Query or Scan.
    pub fn new(plan: Plan) -> Result<Self, Error> {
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
        Ok(SnapshotQuery { walk, range, view })
    }

    /// Whether a row is in the key range and passes the filter.
    pub fn matches(&self, row: &Row) -> bool {
        self.range.contains(row.key()) && self.passes_filter(row)
    }

    /// Whether a row passes the filter expression.
    pub fn passes_filter(&self, row: &Row) -> bool {
        let filter = self.walk.filter.as_ref();
        filter.is_none_or(|filter| filter.holds(Some(shown_item(&self.walk, row).attributes())))
    }

    /// The result. As in DynamoDB, the limit applies before the filter.
    pub fn run(&self, snapshot: &TableSnapshot) -> Vec<Row> {
        if self.range.is_empty() {
            return Vec::new();
        }
        let upper = (self.range.to.as_ref()).map_or(Bound::Unbounded, |to| Bound::Excluded(to.as_bytes()));
        let mut range = snapshot.range(Bound::Included(self.range.from.as_bytes()), upper);
        let rows = std::iter::from_fn(|| {
            if self.walk.forward {
                range.next()
            } else {
                range.next_back()
            }
        });
        let evaluated = rows.take(self.walk.limit.unwrap_or(usize::MAX));
        evaluated.filter(|row| self.passes_filter(row)).cloned().collect()
    }

    /// The order of two keys in the result.
    pub fn compare(&self, a: &[u8], b: &[u8]) -> Ordering {
        if self.walk.forward { a.cmp(b) } else { b.cmp(a) }
    }
}
