//! The engine's part of a replica of `snowglobe/sync`: it captures writes, commits a rebase, and evaluates a write on given items.
//!
//! The host owns the outbox and its rules, so pages without sync do not download them. Rows and [`SyncState`] change within one call,
//! and therefore in one commit batch. docs/internals/sync.md has the design.

mod state;

pub use state::SyncState;

use crate::cluster::{Cluster, local};
use crate::error::Error;
use crate::executor::restore::BATCH_ROWS;
use crate::executor::{CallResult, Executor, MemoryEstimate, Request, Response};
use crate::request::plan::{self, Outcome, Plan, Source, Work, Write};
use crate::request::{Operation, wire};
use crate::time::Time;
use crate::value::Item;
use std::cell::RefCell;
use std::fmt;

/// The owner of the outbox. It never calls the engine from these methods.
pub trait SyncHost: fmt::Debug {
    /// Checks a request that is about to change something. It is JSON: `[operation, input, [table, old item or null]...]`.
    ///
    /// # Errors
    /// The error of the request.
    fn admit(&self, request: &[u8]) -> Result<(), Error>;

    /// Returns the changes of the state for the request that it has just admitted, or for a commit of its own. Either has taken effect.
    fn confirm(&self, is_commit: bool) -> Vec<u8>;
}

/// A region's part in offline sync.
#[derive(Debug, Default)]
pub struct SyncHooks {
    /// Empty unless the database is a replica.
    pub state: RefCell<SyncState>,
    /// Set while it is open as one.
    pub host: Option<Box<dyn SyncHost>>,
}

impl SyncHooks {
    /// Changes the state in the next commit batch.
    pub fn store(&self, executor: &mut Executor, changes: &[u8]) {
        if changes.is_empty() {
            return;
        }
        let mut state = self.state.borrow_mut();
        state.apply(changes);
        if !executor.has_journal() {
            state.mark_persisted();
        }
        executor.add_unpersisted(MemoryEstimate::Grow(changes.len()));
        local::note_change(&mut executor.cluster);
    }

    /// Executes a request of a replica. The scheduler has loaded the rows that it writes.
    ///
    /// # Errors
    /// That of a request which has changed nothing.
    #[inline(never)]
    pub fn execute(
        &self,
        host: &dyn SyncHost,
        executor: &mut Executor,
        now: Time,
        request: Request<'_>,
        plan: Plan,
    ) -> Result<CallResult, Error> {
        // An invalid action cancels its transaction.
        let is_invalid = matches!(&plan.work, Work::TransactWrite(work) if work.actions.iter().any(Result::is_err));
        if is_invalid || MemoryEstimate::of(&plan.work, &executor.cluster) == MemoryEstimate::Read {
            return Ok(executor.execute(now, request, Ok(plan)));
        }
        let is_control = matches!(plan.work, Work::Control(_));
        if !is_control && !local::completes_writes(&mut executor.cluster, now) {
            return Err(Error::ThrottlingException { reasons: Vec::new() });
        }
        if request.is_sync_commit() {
            commit(executor, now, &plan.work)?;
            self.store(executor, &host.confirm(true));
            return Ok(CallResult {
                response: Response::Done(Vec::new()),
                is_write: true,
                may_be_stale: false,
            });
        }
        let json = describe(&executor.cluster, request, &plan.work)?;
        executor.check_resources(MemoryEstimate::Grow(3 * json.len()))?;
        host.admit(&json)?;
        let result = executor.execute(now, request, Ok(plan));
        assert!(
            is_control || !matches!(result.response, Response::Pending(_)),
            "a write is captured in its own commit"
        );
        if !is_control && matches!(result.response, Response::Done(_)) && !executor.was_replay {
            self.store(executor, &host.confirm(false));
        }
        Ok(result)
    }
}

fn commit(executor: &mut Executor, now: Time, work: &Work) -> Result<(), Error> {
    let writes = changed_rows(&executor.cluster, work)?;
    let estimate = MemoryEstimate::of_writes(writes.iter());
    executor.admit_work(work, estimate)?;
    executor.add_unpersisted(estimate);
    for batch in writes.chunks(BATCH_ROWS) {
        let ticket = executor.cluster.submit(now, Work::BatchWrite(batch.to_vec()));
        executor.collect();
        let mut is_written = false;
        while let Some(report) = executor.next_report() {
            is_written |= report.ticket == ticket
                && matches!(&report.result, Ok(Outcome::BatchWrote(rows)) if rows.iter().all(Result::is_ok));
        }
        assert!(is_written, "a rebase is committed whole");
    }
    Ok(())
}

/// The writes of a commit that change their rows. So one that only confirms local writes needs no space, and updates no live query.
///
/// # Errors
/// [`Error::Unreadable`]
pub fn changed_rows(cluster: &Cluster, work: &Work) -> Result<Vec<Write>, Error> {
    let mut changed = Vec::new();
    for_each_row(cluster, work, &mut |write, old| {
        if plan::attempted(&write.action, None).as_ref() != old {
            changed.push(write.clone());
        }
    })?;
    Ok(changed)
}

/// Visits each write with the item that it replaces.
#[inline(never)]
fn for_each_row(cluster: &Cluster, work: &Work, visit: &mut dyn FnMut(&Write, Option<&Item>)) -> Result<(), Error> {
    let mut result = Ok(());
    work.for_each_write(&mut |write| match (cluster.snapshot(&write.table, Source::Table))
        .get(write.key.bytes.as_bytes())
    {
        Ok(row) => visit(write, row.as_ref().map(|row| row.item())),
        Err(_) => result = Err(Error::unreadable(&write.table.name)),
    });
    result
}

fn describe(cluster: &Cluster, request: Request<'_>, work: &Work) -> Result<Vec<u8>, Error> {
    let mut json = Vec::with_capacity(2 * request.tree.len());
    json.push(b'[');
    wire::write_text(request.operation.name().as_bytes(), &mut json);
    json.push(b',');
    wire::write_body(request.tree, &mut json).map_err(|_| Error::InternalServerError)?;
    for_each_row(cluster, work, &mut |write, old| {
        json.extend_from_slice(b",[");
        wire::write_text(write.table.name.as_str().as_bytes(), &mut json);
        json.push(b',');
        wire::write_item(old, &mut json);
        json.push(b']');
    })?;
    json.push(b']');
    Ok(json)
}

/// Evaluates the JSON of a transaction with one action. `image` is that of a BatchWriteItem which puts or deletes its item. Returns the JSON
/// of the new item or null; `None` if the action fails.
pub fn evaluate(executor: &mut Executor, transaction: &[u8], image: &[u8]) -> Option<Vec<u8>> {
    let image = wire::read_body(Operation::BatchWriteItem, image).ok()?;
    let old = plan::attempted(&plan::rows(&image, executor.catalog()).ok()?.first()?.action, None);
    let tree = wire::read_body(Operation::TransactWriteItems, transaction).ok()?;
    let Plan { work, .. } = executor.plan(Request::new(Operation::TransactWriteItems, &tree)).ok()?;
    let mut json = None;
    work.for_each_write(&mut |write| {
        if let Ok(evaluated) = plan::evaluate(write, old.as_ref()) {
            wire::write_item(evaluated.after.as_ref(), json.insert(Vec::new()));
        }
    });
    json
}
