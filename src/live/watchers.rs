//! The live queries of one source, indexed so that a change visits only those whose key range may contain it.

use super::query::LiveQuery;
use super::{LiveId, LiveUpdate};
use crate::bytes;
use crate::executor::Executor;
use crate::ordered::OrderedSet;
use crate::rows::{ChangedRow, TableSnapshot};
use crate::runs::Reader;
use crate::sort;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;

/// Queries get their updates in the order of their ids.
#[derive(Debug, Default)]
pub(super) struct Watchers {
    queries: BTreeMap<LiveId, Box<LiveQuery>>,
    /// By the prefix that all keys of a query's range have: an item's key, the start of an item collection, or nothing for a scan.
    routes: BTreeMap<Box<[u8]>, OrderedSet<LiveId>>,
    /// The queries that are reading the source's snapshot.
    running: OrderedSet<LiveId>,
}

impl Watchers {
    pub fn is_empty(&self) -> bool {
        self.queries.is_empty()
    }

    pub fn has_running(&self) -> bool {
        !self.running.is_empty()
    }

    pub fn insert(&mut self, query: Box<LiveQuery>) {
        let route = self.routes.entry(query.plan.range.common_prefix().into());
        route.or_default().insert(query.id);
        if query.is_running() {
            self.running.insert(query.id);
        }
        self.queries.insert(query.id, query);
    }

    pub fn remove(&mut self, id: LiveId) -> Option<Box<LiveQuery>> {
        let query = self.queries.remove(&id)?;
        let prefix = query.plan.range.common_prefix();
        if let Some(ids) = self.routes.get_mut(prefix) {
            ids.remove(&id);
            if ids.is_empty() {
                self.routes.remove(prefix);
            }
        }
        self.running.remove(&id);
        Some(query)
    }

    /// Removes the newest running query, unless it is the only query.
    pub fn detach_running(&mut self) -> Option<Box<LiveQuery>> {
        let id = *self.running.iter().next_back().filter(|_| self.queries.len() > 1)?;
        self.remove(id)
    }

    /// Oldest first.
    pub fn into_queries(self) -> impl Iterator<Item = Box<LiveQuery>> {
        self.queries.into_values()
    }

    /// Forgets the reads that the running queries wait for.
    pub fn reset_readers(&mut self) {
        for id in self.running.iter() {
            if let Some(query) = self.queries.get_mut(id) {
                query.reader = Reader::default();
            }
        }
    }

    /// Continues the running queries on the source's snapshot, and removes those that fail.
    pub fn resume(&mut self, rows: &TableSnapshot, executor: &Executor, updates: &mut VecDeque<LiveUpdate>) {
        for &id in std::mem::take(&mut self.running).iter() {
            let Some(query) = self.queries.get_mut(&id) else {
                continue;
            };
            let update = query.resume(rows, executor);
            if matches!(update, Some(Err(_))) {
                self.remove(id);
            } else if query.is_running() {
                self.running.insert(id);
            }
            updates.extend(update.map(|update| (id, update)));
        }
    }

    /// Applies the changes of the source, which are in key order. No query may be running.
    pub fn update(&mut self, changes: &[ChangedRow<'_>], updates: &mut VecDeque<LiveUpdate>) {
        for id in self.affected_by(changes) {
            let Some(query) = self.queries.get_mut(&id) else {
                continue;
            };
            updates.extend(query.update(changes).map(|update| (id, Ok(update))));
            if query.is_running() {
                self.running.insert(id);
            }
        }
    }

    /// The queries whose route is a prefix of a changed key, oldest first.
    fn affected_by(&self, changes: &[ChangedRow<'_>]) -> Vec<LiveId> {
        let mut affected = Vec::new();
        let mut previous = None;
        for change in changes {
            let key = change.row.key();
            // The previous key has had the routes up to this length. Keys with a common prefix are adjacent, so none is found twice.
            let known = previous
                .replace(key)
                .map(|previous| bytes::common_length(previous, key));
            let mut rest = Some(key);
            while let Some(bound) = rest.filter(|bound| Some(bound.len()) > known) {
                let mut below = self.routes.range::<[u8], _>((Bound::Unbounded, Bound::Included(bound)));
                let Some((route, ids)) = below.next_back() else { break };
                let length = bytes::common_length(route, bound);
                if length < route.len() {
                    // Any route that is a prefix of the key and sorts before this one is a prefix of both.
                    rest = bound.get(..length);
                    continue;
                }
                if Some(length) > known {
                    affected.extend(ids.iter());
                }
                rest = length.checked_sub(1).and_then(|shorter| bound.get(..shorter));
            }
        }
        sort::ascending(&mut affected);
        affected
    }
}
