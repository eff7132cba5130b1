//! The result of one live query, maintained incrementally and reported as splices.

use super::LiveId;
use crate::cluster::paging;
use crate::error::Error;
use crate::executor::{Executor, MemoryEstimate, OwnedRequest, QueryProgress, SnapshotQuery};
use crate::replica::shown_item;
use crate::request::respond::{LiveChange, LiveResponse};
use crate::rows::{ChangedRow, Row, TableSnapshot};
use crate::runs::{Reader, Unread};
use std::cmp::Ordering;

#[derive(Debug)]
pub(super) struct LiveQuery {
    pub id: LiveId,
    /// Kept to plan the query again when the catalogue changes.
    pub request: OwnedRequest,
    pub plan: SnapshotQuery,
    /// The current result, in the query's order; `None` before the first.
    rows: Option<Vec<Row>>,
    run: Option<QueryProgress>,
    pub reader: Reader,
}

impl LiveQuery {
    pub fn new(id: LiveId, request: OwnedRequest, plan: SnapshotQuery) -> Self {
        LiveQuery {
            id,
            request,
            run: Some(plan.start()),
            plan,
            rows: None,
            reader: Reader::default(),
        }
    }

    /// Whether it is reading the snapshot of its source, which must not advance meanwhile.
    pub fn is_running(&self) -> bool {
        self.run.is_some()
    }

    /// Continues reading `snapshot`. Returns the update once that is done, unless the visible result is unchanged.
    pub fn resume(&mut self, snapshot: &TableSnapshot, executor: &Executor) -> Option<Result<LiveResponse, Error>> {
        let run = self.run.as_mut().filter(|_| !self.reader.is_waiting())?;
        let read = paging::attempt(&executor.cluster, &mut self.reader, &mut || {
            self.plan.run(snapshot, run)
        });
        if self.rows.is_none() {
            let bytes = run.rows.iter().map(|row| row.item().bytes().len()).sum();
            if let Err(error) = executor.memory().check(MemoryEstimate::Grow(bytes)) {
                return Some(Err(error));
            }
        }
        match read {
            Ok(()) => self.reader = Reader::default(),
            Err(Unread::Miss) => return None,
            Err(Unread::Failed) => return Some(Err(Error::unreadable(&self.plan.walk.table.name))),
        }
        let rows = self.run.take()?.rows;
        let Some(current) = &mut self.rows else {
            let result = ResultSet {
                plan: &self.plan,
                rows: self.rows.insert(rows),
            };
            return Some(Ok(result.whole_result()));
        };
        let mut result = ResultSet {
            plan: &self.plan,
            rows: current,
        };
        let splices = result.replace(rows);
        result.update(splices).map(Ok)
    }

    /// Applies changes of its source, which are in key order. Returns the update, unless the visible result is unchanged or [`LiveQuery::resume`] has to compute it.
    pub fn update(&mut self, changes: &[ChangedRow<'_>]) -> Option<LiveResponse> {
        let plan = &self.plan;
        let mut result = ResultSet {
            plan,
            rows: self.rows.as_mut()?,
        };
        let mut splices = Vec::new();
        let first = changes.partition_point(|change| change.row.key() < plan.range.from.as_bytes());
        let rest = changes.iter().skip(first);
        for change in rest.take_while(|change| plan.range.contains(change.row.key())) {
            if plan.walk.limit.is_some() {
                self.run = Some(plan.start());
                return None;
            }
            let position = result
                .rows
                .binary_search_by(|row| plan.compare(row.key(), change.row.key()));
            splices.extend(result.splice(position, change.after.filter(|row| plan.passes_filter(row))));
        }
        result.update(splices)
    }
}

/// The rows of a query, while they are changed.
struct ResultSet<'a> {
    plan: &'a SnapshotQuery,
    rows: &'a mut Vec<Row>,
}

impl ResultSet<'_> {
    /// The update that replaces the subscriber's result.
    fn whole_result(&self) -> LiveResponse {
        let all = LiveChange {
            at: 0,
            removed: 0,
            rows: self.rows.iter().map(|row| shown_item(&self.plan.walk, row)).collect(),
        };
        self.plan.view.response(true, self.rows.len(), vec![all])
    }

    fn update(&self, splices: Vec<LiveChange>) -> Option<LiveResponse> {
        (!splices.is_empty()).then(|| self.plan.view.response(false, self.rows.len(), splices))
    }

    /// Inserts, replaces or removes one row. `position` is the result of a binary search for its key.
    fn splice(&mut self, position: Result<usize, usize>, after: Option<&Row>) -> Option<LiveChange> {
        let walk = &self.plan.walk;
        let shown = after.map(|row| shown_item(walk, row));
        match (position, after.zip(shown.as_ref())) {
            (Ok(at), Some((row, shown))) => {
                let before = std::mem::replace(self.rows.get_mut(at)?, row.clone());
                // The projection may hide the change.
                if self.plan.view.is_same(&shown_item(walk, &before), shown) {
                    return None;
                }
            }
            (Ok(at), None) => drop(self.rows.remove(at)),
            (Err(at), Some((row, _))) => self.rows.insert(at, row.clone()),
            (Err(_), None) => return None,
        }
        let (Ok(at) | Err(at)) = position;
        Some(LiveChange {
            at,
            removed: usize::from(position.is_ok()),
            rows: shown.into_iter().collect(),
        })
    }

    /// Replaces the result, and returns the splices that lead to the new one.
    fn replace(&mut self, rows: Vec<Row>) -> Vec<LiveChange> {
        let mut splices = Vec::new();
        for (at, row) in rows.iter().enumerate() {
            let order = |query: &Self| Some(query.plan.compare(query.rows.get(at)?.key(), row.key()));
            while order(self) == Some(Ordering::Less) {
                splices.extend(self.splice(Ok(at), None));
            }
            if self
                .rows
                .get(at)
                .is_none_or(|current| !current.is(row) && current != row)
            {
                let position = if order(self) == Some(Ordering::Equal) {
                    Ok(at)
                } else {
                    Err(at)
                };
                splices.extend(self.splice(position, Some(row)));
            }
        }
        while self.rows.len() > rows.len() {
            splices.extend(self.splice(Ok(rows.len()), None));
        }
        splices
    }
}
