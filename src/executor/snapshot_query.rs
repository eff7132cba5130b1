//! Runs a GetItem, Query or Scan against a [`TableSnapshot`] instead of the replicas, for live queries and filtered exports.

use crate::error::Error;
use crate::replica::shown_item;
use crate::request::plan::{Plan, Walk, Work};
use crate::request::respond::LiveView;
use crate::rows::{Row, TableSnapshot};
use crate::runs::Unread;
use crate::value::key::KeyRange;
use std::cmp::Ordering;
use std::ops::ControlFlow;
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

/// The state of one run of a [`SnapshotQuery`].
#[derive(Debug)]
pub struct QueryProgress {
    rest: KeyRange,
    evaluated: usize,
    /// The result so far.
    pub rows: Vec<Row>,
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

    /// A run that has not read any row.
    pub fn start(&self) -> QueryProgress {
        QueryProgress {
            rest: self.range.clone(),
            evaluated: 0,
            rows: Vec::new(),
        }
    }

    /// Completes a run. As in DynamoDB, the limit applies before the filter.
    ///
    /// # Errors
    /// [`Unread`]. The call can be repeated.
    pub fn run(&self, snapshot: &TableSnapshot, progress: &mut QueryProgress) -> Result<(), Unread> {
        let QueryProgress { rest, evaluated, rows } = progress;
        let scanned = snapshot.scan(rest, self.walk.forward, &mut |row| {
            rows.extend(self.passes_filter(row).then(|| row.clone()));
            *evaluated += 1;
            match self.walk.limit.is_some_and(|limit| *evaluated >= limit) {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            }
        });
        scanned.map(drop)
    }

    /// The order of two keys in the result.
    pub fn compare(&self, a: &[u8], b: &[u8]) -> Ordering {
        if self.walk.forward { a.cmp(b) } else { b.cmp(a) }
    }
}
