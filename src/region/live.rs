//! Live queries: what a GetItem, a Query or a Scan answers, told again as it changes.
//!
//! Nothing is asked again for that. The trees of rows are copy-on-write, so the difference between what was told and what there is costs
//! what has changed. Only a query with a `Limit` reads its rows again when one of them has changed: others may have moved into it.

use super::Region;
use crate::cluster::ImageVersion;
use crate::error::Error;
use crate::executor::Reading;
use crate::executor::{MemoryEstimate, Request};
use crate::replica::{Row, shown_item};
use crate::request::Operation;
use crate::request::plan::{Source, Walk};
use crate::request::respond::LiveChange;
use crate::rows::TableSnapshot;
use crate::table::{Table, TableId};
use crate::value::key::OrderedBytes;
use std::cmp::Ordering;
use std::collections::VecDeque;
use std::rc::Rc;

/// Identifies a live query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LiveId(pub u32);

/// What is told of a live query: a response, or the error that ends it.
pub type LiveNews = (LiveId, Result<Vec<u8>, Error>);

/// The live queries of a region.
#[derive(Debug, Default)]
pub struct LiveQueries {
    places: Vec<Place>,
    opened: u32,
    news: VecDeque<LiveNews>,
    /// The version of the catalogue by which the queries were planned.
    catalog: u64,
    /// What the queries have told.
    told: ImageVersion,
}

impl LiveQueries {
    /// An empty set for another region, whose identifiers continue these.
    pub fn sibling(&self) -> Self {
        LiveQueries {
            opened: self.opened,
            ..LiveQueries::default()
        }
    }

    /// Takes over the queries of a [`LiveQueries::sibling`]. Their next update is the difference between the two regions.
    pub fn absorb(&mut self, other: LiveQueries) {
        self.places.extend(other.places);
        self.news.extend(other.news);
        self.opened = other.opened;
        self.catalog = u64::MAX;
        self.told = ImageVersion::default();
    }
}

/// A table or an index, as its queries were last told.
#[derive(Debug)]
struct Place {
    table: Rc<Table>,
    source: Source,
    rows: TableSnapshot,
    queries: Vec<LiveQuery>,
}

#[derive(Debug)]
struct LiveQuery {
    id: LiveId,
    operation: Operation,
    request: Vec<u8>,
    reading: Reading,
    /// The rows that it shows, in its order.
    rows: Vec<Row>,
}

/// A row that has changed.
struct RowChange {
    key: OrderedBytes,
    after: Option<Row>,
}

impl Region {
    /// Opens a live query. Its result is the first news of it.
    ///
    /// # Errors
    /// What the operation would answer; UnknownOperationException if it is not one of the three.
    pub fn open_live(&mut self, operation: Operation, request: &[u8]) -> Result<LiveId, Error> {
        let plan = self.executor.plan(Request::new(operation, request))?;
        let reading = Reading::of(plan)?;
        // The rows of a place are those that its queries were told last. This one is to begin with what there is.
        self.look_live();
        self.live.opened = self.live.opened.wrapping_add(1);
        let id = LiveId(self.live.opened);
        let query = LiveQuery {
            id,
            operation,
            request: request.to_vec(),
            reading,
            rows: Vec::new(),
        };
        self.begin_live(query);
        Ok(id)
    }

    /// Ends a live query, if there is one.
    pub fn close_live(&mut self, id: LiveId) {
        for place in &mut self.live.places {
            place.queries.retain(|query| query.id != id);
        }
        self.live.places.retain(|place| !place.queries.is_empty());
        self.live.news.retain(|(of, _)| *of != id);
    }

    /// The next news, if there are any.
    pub fn next_live(&mut self) -> Option<LiveNews> {
        if self.live.news.is_empty() && !self.live.places.is_empty() {
            self.look_live();
        }
        self.live.news.pop_front()
    }

    fn begin_live(&mut self, mut query: LiveQuery) {
        let Walk { table, source, .. } = &*query.reading.walk;
        let known = self.live.places.iter().position(|place| place.is(table.id, *source));
        let at = known.unwrap_or_else(|| {
            self.live.places.push(Place {
                table: Rc::clone(table),
                source: *source,
                rows: self.executor.cluster.walked(table, *source),
                queries: Vec::new(),
            });
            self.live.places.len() - 1
        });
        let Some(place) = self.live.places.get_mut(at) else {
            return;
        };
        query.rows = query.reading.read(&place.rows);
        let all = [LiveChange {
            at: 0,
            removed: 0,
            rows: query
                .rows
                .iter()
                .map(|row| shown_item(&query.reading.walk, row))
                .collect(),
        }];
        let bytes = query.rows.iter().map(|row| row.item().bytes().len()).sum();
        let checked = self.executor.memory().check(MemoryEstimate::Grow(bytes));
        let news = checked.and_then(|()| query.reading.view.tell(true, query.rows.len(), &all));
        let has_failed = news.is_err();
        self.live.news.push_back((query.id, news));
        if !has_failed {
            place.queries.push(query);
        } else if place.queries.is_empty() {
            self.live.places.remove(at);
        }
    }

    /// Finds out what has changed since everything was told.
    fn look_live(&mut self) {
        let now = self.image_version();
        if std::mem::replace(&mut self.live.told, now) == now {
            return;
        }
        let catalog = self.catalog().version();
        if self.live.catalog != catalog {
            self.live.catalog = catalog;
            self.plan_live();
        }
        for place in &mut self.live.places {
            let now = self.executor.cluster.walked(&place.table, place.source);
            let changes = place.follow(now);
            if changes.is_empty() {
                continue;
            }
            for query in &mut place.queries {
                let changed = query.follow(&changes, &place.rows);
                if !changed.is_empty() {
                    let news = query.reading.view.tell(false, query.rows.len(), &changed);
                    self.live.news.push_back((query.id, news));
                }
            }
        }
    }

    /// Plans every query anew: its table or its index may be another one, or gone.
    fn plan_live(&mut self) {
        for mut place in std::mem::take(&mut self.live.places) {
            for mut query in std::mem::take(&mut place.queries) {
                let planned = self
                    .executor
                    .plan(Request::new(query.operation, &query.request))
                    .and_then(Reading::of);
                match planned {
                    Err(error) => self.live.news.push_back((query.id, Err(error))),
                    Ok(reading) if place.is(reading.walk.table.id, reading.walk.source) => {
                        place.table = Rc::clone(&reading.walk.table);
                        query.reading = reading;
                        place.queries.push(query);
                    }
                    Ok(reading) => {
                        query.reading = reading;
                        self.begin_live(query);
                    }
                }
            }
            if !place.queries.is_empty() {
                self.live.places.push(place);
            }
        }
    }
}

impl Place {
    fn is(&self, table: TableId, source: Source) -> bool {
        self.table.id == table && self.source == source
    }

    /// Takes in the rows as they are, and returns those that have changed, in the order of their keys.
    fn follow(&mut self, now: TableSnapshot) -> Vec<RowChange> {
        let changes = (now.changes_since(&self.rows).iter())
            .map(|change| RowChange {
                key: OrderedBytes::new(change.row.key()),
                after: change.after.cloned(),
            })
            .collect();
        self.rows = now;
        changes
    }
}

impl LiveQuery {
    /// Takes in what has changed, and returns what of that it shows.
    fn follow(&mut self, changes: &[RowChange], shares: &TableSnapshot) -> Vec<LiveChange> {
        let is_own = |change: &&RowChange| self.reading.range.contains(change.key.as_bytes());
        let own: Vec<&RowChange> = changes.iter().filter(is_own).collect();
        if own.is_empty() {
            return Vec::new();
        }
        if self.reading.walk.limit.is_some() {
            let rows = self.reading.read(shares);
            return self.replace(rows);
        }
        let mut told = Vec::new();
        for change in own {
            let after = change.after.as_ref().filter(|row| self.reading.passes(row));
            let place = self.reading.place(&self.rows, change.key.as_bytes());
            told.extend(self.change(place, after));
        }
        told
    }

    /// Puts a row where it belongs, or takes one out.
    fn change(&mut self, place: Result<usize, usize>, after: Option<&Row>) -> Option<LiveChange> {
        let walk = &self.reading.walk;
        match (place, after) {
            (Ok(at), Some(row)) => {
                let (new, old) = (shown_item(walk, row), shown_item(walk, self.rows.get(at)?));
                *self.rows.get_mut(at)? = row.clone();
                let is_seen = !self.reading.view.is_same(&old, &new);
                is_seen.then(|| LiveChange {
                    at,
                    removed: 1,
                    rows: vec![new],
                })
            }
            (Ok(at), None) => {
                self.rows.remove(at);
                Some(LiveChange {
                    at,
                    removed: 1,
                    rows: Vec::new(),
                })
            }
            (Err(at), Some(row)) => {
                self.rows.insert(at, row.clone());
                Some(LiveChange {
                    at,
                    removed: 0,
                    rows: vec![shown_item(walk, row)],
                })
            }
            (Err(_), None) => None,
        }
    }

    /// Shows other rows, and returns where they differ.
    fn replace(&mut self, rows: Vec<Row>) -> Vec<LiveChange> {
        let mut told = Vec::new();
        let mut at = 0;
        for row in rows {
            // What comes before it has gone.
            while let Some(order) = self.order(at, &row)
                && order == Ordering::Less
            {
                told.extend(self.change(Ok(at), None));
            }
            if self.rows.get(at).is_none_or(|known| !known.is(&row)) {
                let place = match self.order(at, &row) {
                    Some(Ordering::Equal) => Ok(at),
                    _ => Err(at),
                };
                told.extend(self.change(place, Some(&row)));
            }
            at += 1;
        }
        while at < self.rows.len() {
            told.extend(self.change(Ok(at), None));
        }
        told
    }

    /// Whether the row at a place comes before another one.
    fn order(&self, at: usize, row: &Row) -> Option<Ordering> {
        let order = self.rows.get(at)?.key().cmp(row.key());
        Some(if self.reading.walk.forward {
            order
        } else {
            order.reverse()
        })
    }
}
