//! Push-style reads for the package: live queries, and the shard list for stream subscribers.
//!
//! A live query is a GetItem, Query or Scan whose result updates when the data changes. The request is not executed again: each table or
//! index is diffed against its snapshot of the last update, which costs only the changed rows and their queries. The exception is a query with a `Limit`. It
//! is re-run when a row in its key range changes, because other rows may have moved into the result.

mod query;
mod streams;
mod watchers;

pub use streams::{ShardInfo, StreamInfo, list_streams, list_streams_of};

use crate::cluster::ImageVersion;
use crate::error::spread::{SpreadFault, Unsupported};
use crate::error::{Error, Unavailable};
use crate::executor::{Executor, OwnedRequest, Request, SnapshotQuery};
use crate::features::Feature;
use crate::ordered::OrderedSet;
use crate::request::plan::{Source, Walk};
use crate::request::respond::LiveResponse;
use crate::rows::{ChangedRow, Hashes, Rebase, TableSnapshot};
use crate::table::Table;
use query::LiveQuery;
use std::collections::VecDeque;
use std::rc::Rc;
use watchers::Watchers;

/// Identifies a live query.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LiveId(pub u32);

/// An update of a live query: a response, or the error that ends the query.
pub type LiveUpdate = (LiveId, Result<LiveResponse, Error>);

/// The live queries of a region.
#[derive(Debug, Default)]
pub struct LiveQueries {
    sources: Vec<WatchedSource>,
    last_id: u32,
    updates: VecDeque<LiveUpdate>,
    /// The queries that were closed while `updates` may have had some of theirs.
    closed: OrderedSet<LiveId>,
    /// The catalogue version that the queries were planned against.
    catalog: u64,
    /// The committed state that the results reflect.
    version: ImageVersion,
    /// Whether the next updates are ordered by query instead of by source.
    has_caught_up: bool,
    /// Set in a database with `spread`.
    scope: Option<Scope>,
}

/// The rows that the live queries of a shard can read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scope {
    /// The hashes that the shard serves.
    pub hashes: Option<Hashes>,
    /// Why the shard serves none of them.
    pub problem: Option<Error>,
    /// Whether index entries are in entry tables. Their snapshots cannot be compared with those of derived indexes.
    pub has_entry_tables: bool,
}

impl Scope {
    fn check(&self, walk: &Walk) -> Result<(), Error> {
        self.problem.clone().map_or(Ok(()), Err)?;
        let hash = walk.hashes.start();
        if hash != walk.hashes.end() {
            return Err(Error::invalid(SpreadFault::Requested(Unsupported::LiveScans)));
        }
        if self.hashes.as_ref().is_some_and(|hashes| hashes.contains(&hash.0)) {
            return Ok(());
        }
        let message =
            "Another shard owns the key of this live query. Use acceptLive(), which follows the key".to_owned();
        Err(Error::ServiceUnavailable(Unavailable::Shard { message }))
    }
}

/// A table or index that has live queries.
#[derive(Debug)]
struct WatchedSource {
    table: Rc<Table>,
    source: Source,
    /// The rows that the queries' results reflect.
    rows: TableSnapshot,
    /// Whether the source has changed while one of its queries was waiting for stored rows.
    is_behind: bool,
    queries: Watchers,
}

impl WatchedSource {
    fn is_read_by(&self, walk: &Walk) -> bool {
        self.table.id == walk.table.id && self.source == walk.source
    }
}

impl LiveQueries {
    /// Opens a live query. Its first update is the whole result.
    ///
    /// # Errors
    /// The operation's own error; UnknownOperationException unless it is GetItem, Query or Scan.
    pub fn open(&mut self, executor: &mut Executor, request: Request<'_>) -> Result<LiveId, Error> {
        let plan = executor.plan(request).and_then(SnapshotQuery::new)?;
        if let Some(scope) = self.scope.as_ref().filter(|_| Feature::Spread.is_built()) {
            scope.check(&plan.walk)?;
        }
        // The new query shares its source's snapshot, which must be current.
        self.refresh(executor);
        self.last_id = self.last_id.wrapping_add(1);
        let id = LiveId(self.last_id);
        self.start(executor, LiveQuery::new(id, OwnedRequest::new(request), plan));
        Ok(id)
    }

    /// Changes the scope. The queries within it start again with a whole result, and the others end.
    pub fn restrict(&mut self, executor: &mut Executor, scope: Scope) {
        if self.scope.as_ref() == Some(&scope) {
            return;
        }
        for query in std::mem::take(&mut self.sources)
            .into_iter()
            .flat_map(|watched| watched.queries.into_queries())
        {
            let plan = executor.plan(query.request.as_request()).and_then(SnapshotQuery::new);
            match plan.and_then(|plan| scope.check(&plan.walk).map(|()| plan)) {
                Ok(plan) => self.start(executor, LiveQuery::new(query.id, query.request, plan)),
                Err(error) => self.updates.push_back((query.id, Err(error))),
            }
        }
        self.scope = Some(scope);
    }

    /// Closes a live query, if it is open, and discards its queued updates.
    pub fn close(&mut self, id: LiveId) {
        self.sources
            .retain_mut(|watched| watched.queries.remove(id).is_none() || !watched.queries.is_empty());
        if !self.updates.is_empty() {
            self.closed.insert(id);
        }
    }

    /// The next update of any query.
    pub fn next_update(&mut self, executor: &mut Executor) -> Option<LiveUpdate> {
        while self.updates.pop_front_if(|(id, _)| self.closed.contains(id)).is_some() {}
        if self.updates.is_empty() {
            self.closed.clear();
            if !self.sources.is_empty() {
                self.refresh(executor);
            }
        }
        self.updates.pop_front()
    }

    /// An empty set for another region, whose ids continue this one's.
    pub fn sibling(&self) -> Self {
        LiveQueries {
            last_id: self.last_id,
            ..LiveQueries::default()
        }
    }

    /// Takes over the queries of a [`LiveQueries::sibling`]. Their next update is the difference between the two regions.
    pub fn absorb(&mut self, mut other: LiveQueries) {
        // The host may never take the other region's rounds.
        for watched in &mut other.sources {
            watched.queries.reset_readers();
        }
        self.sources.extend(other.sources);
        let closed = other.closed;
        self.updates
            .extend(other.updates.into_iter().filter(|(id, _)| !closed.contains(id)));
        self.last_id = other.last_id;
        self.catalog = u64::MAX;
        self.version = ImageVersion::default();
    }

    /// Watches the source of a new query, and queues its whole result once that is read.
    fn start(&mut self, executor: &Executor, mut query: LiveQuery) {
        let walk = &query.plan.walk;
        let shared = (self.sources.iter()).position(|watched| watched.is_read_by(walk) && !watched.is_behind);
        let at = shared.unwrap_or_else(|| {
            self.sources.push(WatchedSource {
                table: Rc::clone(&walk.table),
                source: walk.source,
                rows: executor.cluster.snapshot(&walk.table, walk.source),
                is_behind: false,
                queries: Watchers::default(),
            });
            self.sources.len() - 1
        });
        let Some(watched) = self.sources.get_mut(at) else {
            return;
        };
        let (id, update) = (query.id, query.resume(&watched.rows, executor));
        if !matches!(update, Some(Err(_))) {
            watched.queries.insert(Box::new(query));
        } else if watched.queries.is_empty() {
            self.sources.remove(at);
        }
        self.updates.extend(update.map(|update| (id, update)));
    }

    /// Continues the queries that are waiting for stored rows.
    pub fn resume(&mut self, executor: &Executor) {
        self.sources.retain_mut(|watched| {
            watched.queries.resume(&watched.rows, executor, &mut self.updates);
            !watched.queries.is_empty()
        });
    }

    /// Moves the snapshots to a new checkpoint.
    pub fn rebase(&mut self, rebase: &Rebase) {
        self.sources
            .iter_mut()
            .for_each(|watched| rebase.snapshot(&mut watched.rows));
    }

    /// After the batches of another instance. Their updates come in the order in which the queries were opened, as after a replay.
    pub fn note_catch_up(&mut self) {
        self.has_caught_up = true;
    }

    /// Queues the updates for everything that was committed since the last call.
    fn refresh(&mut self, executor: &mut Executor) {
        let has_caught_up = std::mem::take(&mut self.has_caught_up);
        let version = executor.cluster.image_version();
        // With simulated latency, a catalog reaches the router after it has changed the version.
        let catalog = executor.catalog().version();
        if std::mem::replace(&mut self.version, version) == version
            && self.catalog == catalog
            && !self.sources.iter().any(|watched| watched.is_behind)
        {
            return;
        }
        if std::mem::replace(&mut self.catalog, catalog) != catalog {
            self.sources.iter_mut().for_each(|watched| watched.is_behind = true);
            self.replan(executor);
        }
        self.detach_running();
        for watched in &mut self.sources {
            watched.is_behind = watched.queries.has_running();
            if watched.is_behind {
                continue;
            }
            let current = executor.cluster.snapshot(&watched.table, watched.source);
            let older = std::mem::replace(&mut watched.rows, current);
            let changes = watched.rows.changes_since(&older);
            let changes: Vec<ChangedRow<'_>> = changes.iter().collect();
            watched.queries.update(&changes, &mut self.updates);
        }
        self.join_current();
        self.resume(executor);
        if has_caught_up {
            crate::sort::by_key(self.updates.make_contiguous(), |(id, _)| *id);
        }
    }

    /// Gives each query that is waiting for stored rows a source of its own, so that the others can advance.
    fn detach_running(&mut self) {
        let mut detached = Vec::new();
        for watched in &mut self.sources {
            while let Some(query) = watched.queries.detach_running() {
                let mut queries = Watchers::default();
                queries.insert(query);
                detached.push(WatchedSource {
                    table: Rc::clone(&watched.table),
                    rows: watched.rows.clone(),
                    queries,
                    ..*watched
                });
            }
        }
        self.sources.append(&mut detached);
    }

    /// Joins the sources that have caught up, so that each change is diffed once.
    fn join_current(&mut self) {
        for watched in std::mem::take(&mut self.sources) {
            let is_same = |other: &&mut WatchedSource| {
                !other.is_behind && (other.table.id, other.source) == (watched.table.id, watched.source)
            };
            match (!watched.is_behind)
                .then(|| self.sources.iter_mut().find(is_same))
                .flatten()
            {
                Some(other) => (watched.queries.into_queries()).for_each(|query| other.queries.insert(query)),
                None => self.sources.push(watched),
            }
        }
    }

    /// Plans every query again: its table or index may have been deleted or recreated.
    fn replan(&mut self, executor: &mut Executor) {
        for mut watched in std::mem::take(&mut self.sources) {
            for mut query in std::mem::take(&mut watched.queries).into_queries() {
                match executor.plan(query.request.as_request()).and_then(SnapshotQuery::new) {
                    Ok(plan) => query.plan = plan,
                    Err(error) => {
                        self.updates.push_back((query.id, Err(error)));
                        continue;
                    }
                }
                if watched.is_read_by(&query.plan.walk) {
                    watched.table = Rc::clone(&query.plan.walk.table);
                    watched.queries.insert(query);
                } else {
                    self.start(executor, LiveQuery::new(query.id, query.request, query.plan));
                }
            }
            if !watched.queries.is_empty() {
                self.sources.push(watched);
            }
        }
    }
}
