//! One partition's part of a page of Query or Scan, or of a search.

use super::{ActorId, Ballot, Message, Outbox, Reply, RequestId, Row, State};
use crate::error::Error;
use crate::features::Feature;
use crate::limits;
use crate::request::plan::{Search, Source, Walk, Walked};
use crate::rows::{Interrupted, READ_AHEAD_BYTES_MAX, Rows};
use crate::runs::{Run, Unread};
use crate::table::stored_vector;
use crate::value::Item;
use crate::value::key::KeyRange;
use std::ops::ControlFlow;
use std::rc::Rc;

/// Continues `page` over the rows of this partition, and responds with it.
#[inline(never)]
pub(super) fn start(
    state: &State,
    to: ActorId,
    request: RequestId,
    mut walk: Rc<Walk>,
    mut page: Box<Walked>,
    out: &mut impl Outbox,
) {
    let rows = state.source(walk.source);
    match rows.map_or(Ok(false), |rows| fill_page(rows, &walk.range, &walk, &mut page)) {
        Ok(ended) => out.reply(to, Reply::Walked { request, page, ended }),
        Err(Interrupted {
            cause: Unread::Failed, ..
        }) => {
            let error = Error::unreadable(&walk.table.name);
            out.reply(to, Reply::failed(request, 0, Ballot::NONE, error));
        }
        Err(Interrupted {
            cause: Unread::Miss,
            rest,
        }) => {
            Rc::make_mut(&mut walk).range = rest;
            out.stall(to, Message::Walk { request, walk, page });
        }
    }
}

/// The bytes to read ahead for the rest of a page. It assumes rows of similar size.
pub fn ahead_bytes(rows: &Rows, walk: &Walk, page: &Walked) -> usize {
    let Some((runs, _)) = rows.base().map(|base| base.parts()) else {
        return 0;
    };
    let (sums, stored) = (runs.sums(), runs.runs().map(Run::bytes).sum::<u64>());
    let count = sums.count.max(1).cast_unsigned();
    let row_bytes = (sums.bytes.max(0).cast_unsigned() / count).max(1) as usize;
    let rows_left = (walk.page_bytes_max.saturating_sub(page.read_bytes()) / row_bytes)
        .saturating_add(1)
        .min(walk.limit.unwrap_or(usize::MAX).saturating_sub(page.scanned)) as u64;
    ((stored + stored / 8).saturating_mul(rows_left) / count).min(READ_AHEAD_BYTES_MAX as u64) as usize
}

/// Adds the rows of `range` to a page. Returns whether that is full.
///
/// # Errors
/// [`Interrupted`], with the keys to continue with.
#[inline(never)]
pub fn fill_page(rows: &Rows, range: &KeyRange, walk: &Walk, page: &mut Walked) -> Result<bool, Interrupted> {
    rows.scan(range, walk.forward, ahead_bytes(rows, walk, page), |row| {
        evaluate(walk, row, page);
        if page.read_bytes() > walk.page_bytes_max || walk.limit.is_some_and(|limit| page.scanned >= limit) {
            page.last = Some(row.item().clone());
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    })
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
