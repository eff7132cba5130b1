//! The result of one live query, maintained incrementally and reported as splices.

use super::LiveId;
use crate::error::Error;
use crate::executor::{OwnedRequest, SnapshotQuery};
use crate::replica::shown_item;
use crate::request::respond::LiveChange;
use crate::rows::{ChangedRow, Row, TableSnapshot};
use std::cmp::Ordering;

#[derive(Debug)]
pub(super) struct LiveQuery {
    pub id: LiveId,
    /// Kept to plan the query again when the catalogue changes.
    pub request: OwnedRequest,
    pub plan: SnapshotQuery,
    /// The current result, in the query's order.
    rows: Vec<Row>,
}

impl LiveQuery {
    pub fn new(id: LiveId, request: OwnedRequest, plan: SnapshotQuery) -> Self {
        let rows = Vec::new();
        LiveQuery {
            id,
            request,
            plan,
            rows,
        }
    }

    /// Computes the result from scratch. Returns its size in bytes.
    pub fn run(&mut self, snapshot: &TableSnapshot) -> usize {
        self.rows = self.plan.run(snapshot);
        self.rows.iter().map(|row| row.item().bytes().len()).sum()
    }

    /// The update that replaces the subscriber's result.
    pub fn whole_result(&self) -> Result<Vec<u8>, Error> {
        let all = LiveChange {
            at: 0,
            removed: 0,
            rows: self.rows.iter().map(|row| shown_item(&self.plan.walk, row)).collect(),
        };
        self.plan.view.tell(true, self.rows.len(), &[all])
    }

    /// Applies the `changes` that led to `snapshot`. Returns the update, unless the visible result is unchanged.
    pub fn update(&mut self, changes: &[ChangedRow<'_>], snapshot: &TableSnapshot) -> Option<Result<Vec<u8>, Error>> {
        let mut splices = Vec::new();
        for change in changes {
            let key = change.row.key();
            if !self.plan.range.contains(key) {
                continue;
            }
            if self.plan.walk.limit.is_some() {
                splices = self.replace(self.plan.run(snapshot));
                break;
            }
            let position = self.rows.binary_search_by(|row| self.plan.compare(row.key(), key));
            splices.extend(self.splice(position, change.after.filter(|row| self.plan.passes_filter(row))));
        }
        (!splices.is_empty()).then(|| self.plan.view.tell(false, self.rows.len(), &splices))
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
            if self.rows.get(at).is_none_or(|current| !current.is(row)) {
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
