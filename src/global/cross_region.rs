//! Requests with an ARN of another region: a restore copies its source from there, and table ARNs are rejected.
//!
//! Only [`coordinate`](super::coordinate) sees two regions at once, so a restore waits for it. The source region plans and authorizes
//! the request, and this region executes it. A waiting restore has changed nothing, and is not stored.

use super::{GlobalTables, Site, region_name};
use crate::cluster::{Ticket, backup};
use crate::error::Error;
use crate::error::backup::BackupFault;
use crate::error::table::ReplicaFault;
use crate::executor::{CallResult, Completed, Executor, Freshness, OwnedRequest, Request, Response};
use crate::request::plan::{Control, Plan, RestoreSource, Work};
use crate::request::respond::{Reply, Shown, TableMember};
use crate::request::{Operation, find_table, string_member};
use crate::table::Origin;
use crate::time::{Span, Time};
use crate::value::flat::{Map, Tag};
use crate::value::key::KeyRange;
use std::ops::ControlFlow;
use std::rc::Rc;

/// A restore fails after this time if its source region has been closed.
const TIMEOUT: Span = Span::from_ms(10_000);

/// A restore that waits for its source region.
#[derive(Debug)]
pub(super) struct PendingRestore {
    ticket: Ticket,
    request: OwnedRequest,
    source_region: Rc<str>,
    pub deadline: Time,
}

fn region_of(arn: &str) -> Option<&str> {
    arn.strip_prefix("arn:")?.split(':').nth(2)
}

impl GlobalTables {
    /// Applies the regions in a request's ARNs, which may replace `planned` with an error. Returns the pending call of a cross-region
    /// restore. A database that was opened alone has no fixed region, and ignores them.
    #[inline]
    pub fn route(
        &mut self,
        executor: &mut Executor,
        now: Time,
        request: Request<'_>,
        planned: &mut Result<Plan, Error>,
    ) -> Option<CallResult> {
        executor.cluster.latest_catalog().regions().next()?;
        self.route_among_peers(executor, now, request, planned)
    }

    #[inline(never)]
    fn route_among_peers(
        &mut self,
        executor: &mut Executor,
        now: Time,
        request: Request<'_>,
        planned: &mut Result<Plan, Error>,
    ) -> Option<CallResult> {
        let source = match (request.operation, &*planned) {
            (_, Err(Error::ValidationException(_))) => return None,
            (Operation::RestoreTableFromBackup, Err(Error::BackupNotFoundException(_))) => "BackupArn",
            (Operation::RestoreTableToPointInTime, Err(Error::TableNotFoundException { .. })) => "SourceTableArn",
            _ => {
                let own = [&**region_name(executor), &*executor.origin_of(request).region];
                let is_foreign = |table: &str| region_of(table).is_some_and(|region| !own.contains(&region));
                let arn = find_table(request.tree, &is_foreign)?.to_owned();
                *planned = Err(Error::invalid(ReplicaFault::ArnRegion { arn }));
                return None;
            }
        };
        let region = region_of(string_member(request.tree, source)?).filter(|region| self.peers.contains(region))?;
        let encryption = Map::read(request.tree).ok()?.get(b"SSESpecificationOverride");
        if encryption.is_none_or(|encryption| encryption.tag() == Ok(Tag::Null)) {
            *planned = Err(Error::invalid(BackupFault::SourceElsewhere));
            return None;
        }
        let ticket = executor.new_ticket(now);
        self.restores.push(PendingRestore {
            ticket,
            request: OwnedRequest::new(request),
            source_region: Rc::from(region),
            deadline: now + TIMEOUT,
        });
        self.peers.request_coordination();
        Some(CallResult {
            response: Response::Pending(ticket),
            is_write: true,
            may_be_stale: false,
        })
    }

    /// Fails the restores whose source region has not responded.
    #[cold]
    pub(super) fn expire_restores(&mut self, executor: &mut Executor, now: Time) {
        for restore in self.restores.extract_if(.., |restore| restore.deadline <= now) {
            respond(executor, restore.ticket, Err(Error::InternalServerError));
        }
    }
}

/// Executes the restores of `local` whose source is in `remote`.
pub(super) fn restore(now: Time, local: &mut Site<'_>, remote: &mut Site<'_>) {
    let there = Rc::clone(region_name(remote.executor));
    let restores = local
        .global
        .restores
        .extract_if(.., |restore| restore.source_region == there);
    for PendingRestore { ticket, request, .. } in restores {
        let request = request.as_request();
        let planned = plan_copy(remote.executor, request, local.executor.origin_of(request).clone());
        match local.executor.execute(now, request, planned).response.finished() {
            Ok(result) => respond(local.executor, ticket, result),
            Err(execution) => local.executor.pending.redirect(execution, ticket),
        }
    }
}

fn respond(executor: &mut Executor, ticket: Ticket, result: Result<Vec<u8>, Error>) {
    let is_write = true;
    executor.pending.completed.push_back(Completed {
        ticket,
        result,
        is_write,
        freshness: Freshness::default(),
    });
}

/// Plans a restore in its source region, and reads the items.
fn plan_copy(source: &mut Executor, request: Request<'_>, origin: Origin) -> Result<Plan, Error> {
    let region = Rc::clone(region_name(source));
    let mut caller = request.caller.cloned();
    if let Some(caller) = &mut caller {
        caller.origin.region = Rc::clone(&region);
    }
    let caller = caller.as_ref();
    let Work::Control(Control::Restore(mut restore)) = source.plan(Request { caller, ..request })?.work else {
        return Err(Error::InternalServerError);
    };
    let rows = backup::source_rows(&mut source.cluster, &mut restore.source)?;
    let mut summary = restore.source.summary();
    summary.region = Some(region);
    let mut items = Vec::new();
    let scanned = rows.scan(&mut KeyRange::all(), true, &mut |row| {
        items.push(row.item().clone());
        ControlFlow::Continue(())
    });
    scanned.map_err(|_| Error::unreadable(&summary.source.name))?;
    restore.source = RestoreSource::Copy(summary, items.into());
    Ok(Plan {
        work: Work::Control(Control::Restore(restore)),
        reply: Reply::Table(origin, Shown::Created, TableMember::TableDescription),
    })
}
