//! Makes sure that a local delete in an EVENTUAL global table leaves a tombstone.
//!
//! Versions come from comparing a table with its earlier state. An item that is created and deleted between two comparisons shows in neither,
//! and an earlier write of another region would then outlive the delete. So a delete that removed an item is checked when it completes.

use super::{GlobalTables, VersionedRow};
use crate::cluster::Completion;
use crate::executor::Executor;
use crate::request::plan::{Action, Outcome, Work, Write, Written};
use crate::table::{Ancestors, Table};
use crate::value::key::OrderedBytes;
use std::rc::Rc;

/// The deletes of one request.
#[derive(Debug)]
pub struct Deletes {
    /// The version counter when the request was submitted.
    since: u64,
    /// Each with its position in the request.
    rows: Vec<(usize, Rc<Table>, OrderedBytes)>,
}

impl Deletes {
    /// The deletes in EVENTUAL global tables of a request that is about to be submitted, if it has any.
    #[inline(never)]
    pub fn of(work: &Work, since: u64) -> Option<Box<Deletes>> {
        let writes: Vec<Option<&Write>> = match work {
            Work::Write(write) => vec![Some(write)],
            Work::BatchWrite(writes) => writes.iter().map(Some).collect(),
            Work::TransactWrite(transaction) => transaction.actions.iter().map(|write| write.as_ref().ok()).collect(),
            _ => return None,
        };
        let deletes = writes.into_iter().enumerate().filter_map(|(part, write)| {
            let Write { table, key, action, .. } = write?;
            let is_replicated = table.global.is_some() && !table.is_strong();
            (is_replicated && matches!(action, Action::Delete)).then(|| (part, Rc::clone(table), key.bytes.clone()))
        });
        let rows: Vec<_> = deletes.collect();
        (!rows.is_empty()).then(|| Box::new(Deletes { since, rows }))
    }

    /// Adds a tombstone for each delete that has removed an item, unless the row has received a version since the request was submitted.
    pub fn complete(&self, global: &mut GlobalTables, executor: &mut Executor, completion: &Completion) {
        global.track_changes(executor);
        for (part, table, row) in &self.rows {
            let Some(removed) = written(completion, *part).and_then(|written| written.before.as_ref()) else {
                continue;
            };
            let tracked = global.tables.get(&table.id);
            if tracked.is_none_or(|tracked| tracked.has_version_after(row.as_bytes(), self.since)) {
                continue;
            }
            let tombstone = VersionedRow {
                bytes: row.clone(),
                key: table.key_of(removed.attributes()),
                item: None,
                version: global.next_version(executor, table),
                ancestors: Ancestors::default(),
                lost: None,
            };
            if let Some(tracked) = global.tables.get_mut(&table.id) {
                tracked.add_unseen(tombstone);
            }
            global.record(executor);
        }
    }
}

/// The result of one write of a request.
fn written(completion: &Completion, part: usize) -> Option<&Written> {
    match completion.result.as_ref().ok()? {
        Outcome::Wrote(written) => Some(written),
        Outcome::BatchWrote(results) => results.get(part)?.as_deref().ok(),
        Outcome::Transacted(results) => results.get(part),
        _ => None,
    }
}
