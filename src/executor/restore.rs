//! Plans the rows of a restore as a batch write, so that it is scheduled, admitted and stored like a request.
//!
//! ```text
//! request := job:u32 row*
//! row     := postcard of the source table's id, the row's key, and its item or none
//! ```

use crate::error::Error;
use crate::ordered::OrderedMap;
use crate::request::plan::{Action, OnFailure, Plan, Work, Write};
use crate::request::respond::Reply;
use crate::table::{Catalog, FillScope, RowKey, Table};
use crate::value::Item;
use crate::value::key::{OrderedBytes, hash_of};
use std::rc::Rc;

/// The most writes that the cluster takes in one batch.
pub const BATCH_ROWS: usize = 128;

/// The offsets that divide a piece, which is a count and its rows, into batches for one region. `None` if it is malformed.
pub fn batch_bounds(piece: &[u8]) -> Option<Vec<usize>> {
    let (count, mut rest) = postcard::take_from_bytes::<usize>(piece).ok()?;
    let mut bounds = Vec::new();
    for row in 0..count {
        if row.is_multiple_of(BATCH_ROWS) {
            bounds.push(piece.len() - rest.len());
        }
        rest = postcard::take_from_bytes::<(u32, &[u8], Option<&[u8]>)>(rest).ok()?.1;
    }
    bounds.push(piece.len() - rest.len());
    Some(bounds)
}

/// The writes of a request. They reach only the tables that its job is filling.
///
/// # Errors
/// InternalServerError if it is malformed, or has a row of another table.
pub fn writes(request: &[u8], catalog: &Catalog) -> Result<Vec<Write>, Error> {
    decode(request, catalog).ok_or(Error::InternalServerError)
}

fn decode(request: &[u8], catalog: &Catalog) -> Option<Vec<Write>> {
    let (job, mut rest) = request.split_first_chunk()?;
    // By source id. A single table takes all rows.
    let targets = catalog.after(None).filter_map(|table| {
        let fill = table.fill().filter(|fill| fill.job == u32::from_le_bytes(*job))?;
        match fill.scope {
            FillScope::Database => Some((Some(table.restoring.as_ref()?.source.id.0), table)),
            FillScope::Table => Some((None, table)),
            FillScope::Check => None,
        }
    });
    let (targets, mut writes) = (targets.collect::<OrderedMap<Option<u32>, &Rc<Table>>>(), Vec::new());
    while !rest.is_empty() {
        let ((source, key, item), next) = postcard::take_from_bytes::<(u32, &[u8], Option<Item>)>(rest).ok()?;
        rest = next;
        writes.push(Write {
            table: Rc::clone(targets.get(&Some(source)).or(targets.get(&None))?),
            key: RowKey {
                hash: hash_of(key)?,
                bytes: OrderedBytes::new(key),
            },
            action: Action::Migrate(item),
            condition: None,
            on_failure: OnFailure::Refuse,
            closed: None,
        });
    }
    Some(writes)
}

#[cold]
pub(super) fn plan(request: &[u8], catalog: &Catalog) -> Result<Plan, Error> {
    let writes = decode(request, catalog).filter(|writes| writes.len() <= BATCH_ROWS);
    Ok(Plan {
        work: Work::BatchWrite(writes.ok_or(Error::InternalServerError)?),
        reply: Reply::Answered(Vec::new()),
    })
}
