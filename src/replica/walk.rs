//! One partition's part of a page of Query or Scan, or of a search.

use super::{ActorId, Ballot, Outbox, Reply, RequestId, Row, State};
use crate::error::Error;
use crate::features::Feature;
use crate::limits;
use crate::request::plan::{Search, Source, Walk, Walked};
use crate::rows::{Interrupted, READ_AHEAD_BYTES, Rows};
use crate::runs::Unread;
use crate::table::stored_vector;
use crate::value::Item;
use crate::value::key::KeyRange;
use std::ops::ControlFlow;
use std::rc::Rc;

/// A walk that is waiting for blocks. It has its own snapshot, so it completes whatever happens to its replica meanwhile.
#[derive(Clone, Debug)]
pub struct SuspendedWalk {
    rows: Rows,
    rest: KeyRange,
    to: ActorId,
    request: RequestId,
    walk: Rc<Walk>,
    page: Box<Walked>,
}

impl SuspendedWalk {
    /// Continues it. It responds, or is suspended again.
    pub fn resume(self, out: &mut impl Outbox) {
        run(
            &self.rows,
            Some(&self.rest),
            self.to,
            self.request,
            self.walk,
            self.page,
            out,
        );
    }
}

/// Continues `page` over the rows of this partition, and responds with it.
pub(super) fn start(
    state: &State,
    to: ActorId,
    request: RequestId,
    walk: Rc<Walk>,
    page: Box<Walked>,
    out: &mut impl Outbox,
) {
    match state.source(walk.source) {
        Some(rows) => run(rows, None, to, request, walk, page, out),
        None => run(&Rows::default(), None, to, request, walk, page, out),
    }
}

/// The bytes to read ahead: those of the rest of the page. A partition's rows are of similar size.
pub(super) fn ahead_bytes(rows: &Rows, walk: &Walk, scanned: usize) -> usize {
    let Some(limit) = walk.limit.filter(|_| rows.base().is_some()) else {
        return READ_AHEAD_BYTES;
    };
    let counts = rows.counts();
    let row_bytes = (counts.bytes / counts.items.max(1)) as usize + 64;
    limit
        .saturating_sub(scanned)
        .saturating_mul(row_bytes)
        .min(READ_AHEAD_BYTES)
}

#[inline(never)]
fn run(
    rows: &Rows,
    rest: Option<&KeyRange>,
    to: ActorId,
    request: RequestId,
    walk: Rc<Walk>,
    mut page: Box<Walked>,
    out: &mut impl Outbox,
) {
    let ahead_bytes = ahead_bytes(rows, &walk, page.scanned);
    let scanned = rows.scan(rest.unwrap_or(&walk.range), walk.forward, ahead_bytes, |row| {
        evaluate(&walk, row, &mut page);
        if page.read_bytes() > walk.page_bytes_max || walk.limit.is_some_and(|limit| page.scanned >= limit) {
            page.last = Some(row.item().clone());
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    });
    match scanned {
        Ok(ended) => out.reply(to, Reply::Walked { request, page, ended }),
        Err(Interrupted {
            cause: Unread::Failed, ..
        }) => {
            out.reply(
                to,
                Reply::failed(request, 0, Ballot::NONE, Error::unreadable(&walk.table.name)),
            );
        }
        Err(Interrupted {
            cause: Unread::Miss,
            rest,
        }) => out.suspend(SuspendedWalk {
            rows: rows.clone(),
            rest,
            to,
            request,
            walk,
            page,
        }),
    }
}

impl State {
    /// The tree that a walk reads.
    pub(super) fn source(&self, source: Source) -> Option<&Rows> {
        match source {
            Source::Table | Source::Global(_) | Source::Vector(_) => Some(&self.rows),
            Source::Local(position) => self.locals.get(position),
        }
    }
}

fn evaluate(walk: &Walk, row: &Row, page: &mut Walked) {
    page.scanned += 1;
    page.evaluated_bytes += read_size(walk, row);
    if walk.fetch_base {
        let fetched = row.item().size_bytes();
        page.fetched_bytes.push(fetched);
        page.fetched_units_bytes += fetched.next_multiple_of(limits::READ_UNIT_BYTES);
    }
    let item = shown_item(walk, row);
    let passes = walk
        .filter
        .as_ref()
        .is_none_or(|filter| filter.holds(Some(item.attributes())));
    if passes {
        page.matched += 1;
        match &walk.search {
            Some(search) => offer_nearest(search, row.key(), row.item(), page),
            None if walk.count_only => {}
            None => page.rows.push(item),
        }
    }
}

/// What a row counts for when it is read. Storage counts a vector that is indexed for less than the list that it is.
fn read_size(walk: &Walk, row: &Row) -> usize {
    match walk.source {
        Source::Table if !walk.table.vector_indexes.is_empty() => row.item().size_bytes(),
        Source::Table | Source::Local(_) | Source::Global(_) | Source::Vector(_) => row.size_bytes(),
    }
}

/// Keeps an entry of a vector index if it is among the nearest of a page.
pub fn offer_nearest(search: &Search, key: &[u8], entry: &Item, page: &mut Walked) {
    Feature::Vectors.assert_built();
    let vector = stored_vector(entry.attributes(), &search.attribute);
    assert!(vector.is_some(), "an entry of a vector index has its vector");
    if let Some(vector) = vector {
        let score = search.query.score(vector);
        page.nearest.offer(&search.query, search.most, score, key, entry);
    }
}

/// What the walk sees of a row. Entries of local indexes share the base item, so what they project is cut out here.
pub fn shown_item(walk: &Walk, row: &Row) -> Item {
    match walk.source {
        Source::Local(position) if !walk.fetch_base => match walk.table.local_indexes.get(position) {
            Some(index) => walk.table.local_item(index, row.item()),
            None => row.item().clone(),
        },
        Source::Local(_) | Source::Table | Source::Global(_) | Source::Vector(_) => row.item().clone(),
    }
}
