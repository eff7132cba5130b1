//! Propagates changes of the settings that all replicas of a table share.
//!
//! A region numbers its changes and keeps each until the other replica has stored it. That replica stores the number with the change, so it
//! applies each change once and in order.

use super::coordination::{Link, Peers};
use crate::cluster::{Completion, Ticket};
use crate::error::table::ReplicaFault;
use crate::error::{Error, Exceeded};
use crate::executor::{Executor, MemoryEstimate, Request};
use crate::expression::ExpressionCache;
use crate::ordered::OrderedMap;
use crate::request::plan::{Control, Plan, SharedAsk, Sharing, Source, TableAsk, Work};
use crate::request::{Context, Operation, dispatch};
use crate::table::{
    Catalog, IndexChange, RegionReplicaStatus, ReplicaChange, SharedChange, Table, TableChange, TableId, WarmChange,
};
use crate::time::Span;
use crate::value::flat::{Map, Tag, Writer};
use std::rc::Rc;

/// A change is retried after this time if the table is busy.
const BUSY_DELAY: Span = Span::from_ms(50);
/// The same if the region cannot write.
const UNAVAILABLE_DELAY: Span = Span::from_ms(1000);
/// The same if it exceeds a quota.
const QUOTA_DELAY: Span = Span::from_ms(60_000);

/// The changes of other regions that were submitted here.
#[derive(Debug, Default)]
pub struct IncomingChanges {
    /// By table and the region that sent it.
    attempts: OrderedMap<(TableId, Rc<str>), Attempt>,
    has_ended: bool,
}

#[derive(Debug)]
struct Attempt {
    number: u64,
    ticket: Ticket,
    result: Option<Result<(), Error>>,
}

impl IncomingChanges {
    /// Records the result of a change. Other completions, such as those that a fork inherits, are ignored.
    pub fn finish(&mut self, completion: &Completion) {
        let mut attempts = self.attempts.iter_mut().map(|(_, attempt)| attempt);
        if let Some(attempt) = attempts.find(|attempt| attempt.ticket == completion.ticket) {
            attempt.result = Some(completion.result.as_ref().map(drop).map_err(Clone::clone));
            self.has_ended = true;
        }
    }

    /// Whether a change has ended since the last call.
    pub fn take_ended(&mut self) -> bool {
        std::mem::take(&mut self.has_ended) && !self.attempts.is_empty()
    }
}

/// If a request changes a setting that replicas share, makes the admin actor queue it for them atomically with the change.
#[cold]
pub(super) fn share(control: &mut Control, request: Request<'_>, region: &str) {
    let Control::Of(table, ask) = control else { return };
    let is_shared = match ask {
        // Each replica has its own deletion protection and its own stream.
        TableAsk::Update(change) => {
            let shared = TableChange {
                deletion_protection: None,
                stream: None,
                ..TableChange::clone(change)
            };
            shared != TableChange::default()
        }
        TableAsk::TimeToLive(_) | TableAsk::Scale(_) => true,
        _ => false,
    };
    if is_shared {
        *control = Control::Shared(Box::new(SharedAsk {
            table: Rc::clone(table),
            ask: ask.clone(),
            sharing: Sharing::Send(SharedChange::Request {
                operation: Rc::from(request.operation.name()),
                request: Rc::from(forwarded(request, region)),
            }),
        }));
    }
}

/// The request that other regions execute: without the stream, and with the region whose read capacity it scales.
fn forwarded(request: Request<'_>, region: &str) -> Vec<u8> {
    let mut tree = Writer::new();
    let open = tree.open_uncounted(Tag::M);
    let mut count = 0;
    let members = Map::read(request.tree).into_iter().flat_map(|members| members.iter());
    for (name, value) in members.filter(|(name, _)| *name != b"StreamSpecification") {
        tree.text(name);
        tree.copy(value);
        count += 1;
        if name == b"IsRegional" {
            tree.text(b"HomeRegion");
            tree.scalar(Tag::S, region.as_bytes());
            count += 1;
        }
    }
    tree.close_counted(open, count);
    tree.into_bytes()
}

/// See [`GlobalTables::check`](super::GlobalTables::check).
#[cold]
pub(super) fn check(peers: &Peers, executor: &Executor, table: &Table, ask: &TableAsk) -> Result<(), Error> {
    match ask {
        TableAsk::Replicas(change) if matches!(**change, ReplicaChange::Unite(..)) => {
            let rows = executor.cluster.snapshot(table, Source::Table);
            match rows.counts().items == 0 {
                true => Ok(()),
                false => Err(Error::invalid(ReplicaFault::StrongWithItems)),
            }
        }
        TableAsk::Update(change) => {
            let mut others = table.global.iter().flat_map(|global| global.present());
            others.try_for_each(|other| match peers.catalog(other) {
                Some(catalog) => check_quota(catalog, table, change, other),
                None => Ok(()),
            })
        }
        _ => Ok(()),
    }
}

/// Checks a change against the quotas of another region, whose replica may lack an index so far.
fn check_quota(catalog: &Catalog, table: &Table, change: &TableChange, region: &str) -> Result<(), Error> {
    let Some(replica) = catalog.get(table.name.as_str()) else {
        return Ok(());
    };
    let mut change = change.clone();
    change.indexes.retain(|index| match index {
        IndexChange::Update { name, .. } => replica.global_index(name.as_str()).is_some(),
        IndexChange::Create(_) | IndexChange::CreateVector(_) | IndexChange::Delete(_) => true,
    });
    catalog.check_quota_of_change(replica, &change, region)
}

/// Applies the local table's next pending change to the remote replica, and drops the changes that the replica has stored.
pub(super) fn propagate(link: &mut Link<'_>) {
    let (Some(table), Some(replica)) = (link.table(), link.replica()) else {
        return;
    };
    let (here, there) = (Rc::clone(&link.here), Rc::clone(&link.there));
    if !table
        .global
        .iter()
        .any(|global| global.present().any(|region| *region == there))
    {
        return;
    }
    let (last, applied) = (table.shared_changes(), replica.applied_changes(&here));
    let first = last + 1 - table.owed_to(&there).count() as u64;
    if applied > last {
        // The number is that of an earlier table in this region.
        return mark_applied(link, first - 1);
    }
    let stored = link.stored_replica().filter(|stored| stored.id == replica.id);
    let stored = stored.map_or(0, |stored| stored.applied_changes(&here)).min(applied);
    if stored >= first {
        let cluster = &mut link.local.executor.cluster;
        cluster.edit_table(&link.name, |table| table.drop_owed(&there, stored + 1 - first));
    }
    if applied + 1 < first && table.owed.len() as u64 > last + 1 - first {
        // The replica was copied from a third region that lacked some changes.
        let cluster = &mut link.local.executor.cluster;
        if cluster.edit_table(&link.name, |table| table.owe_since(&there, applied)) {
            return;
        }
    }
    let limit = link.stored_table().map_or(0, |stored| stored.shared_changes());
    let mut pending = (first..=limit).zip(table.owed_to(&there));
    let Some((number, change)) = pending.find(|(number, _)| *number > applied) else {
        return set_rejection(link, None);
    };
    match apply(link, &replica, number, change) {
        None => {}
        Some(Err(Error::ResourceInUseException(_))) => link.retry_after(BUSY_DELAY),
        Some(Err(Error::ServiceUnavailable(_) | Error::InternalServerError)) => link.retry_after(UNAVAILABLE_DELAY),
        Some(Err(ref error @ Error::LimitExceededException(ref exceeded))) => match **exceeded {
            Exceeded::OnlineIndexes => link.retry_after(BUSY_DELAY),
            Exceeded::Account { .. } if number < last && is_superseded(link, &table, &replica) => {
                mark_applied(link, number);
            }
            _ => {
                set_rejection(link, error.message().map(Rc::from));
                link.retry_after(QUOTA_DELAY);
            }
        },
        // Any other error means that the replica has this setting already, or one that conflicts with it.
        Some(Ok(()) | Err(_)) => {
            mark_applied(link, number);
            set_rejection(link, None);
        }
    }
}

/// Applies a change in the remote region. `None` while that is in progress.
fn apply(link: &mut Link<'_>, replica: &Table, number: u64, change: &SharedChange) -> Option<Result<(), Error>> {
    let table = link.table()?;
    let remote = &mut link.remote;
    let key = (replica.id, Rc::clone(&link.here));
    let attempts = &remote.global.settings.attempts;
    if attempts.get(&key).is_none_or(|attempt| attempt.number != number) {
        let (operation, request) = match change {
            SharedChange::Request { operation, request } => (operation, request),
            SharedChange::Override(region, overrides) => {
                let other = (*region != link.there).then_some(region);
                let is_idle = other.map_or_else(|| replica.check_idle(), |_| Ok(()));
                let cluster = &mut remote.executor.cluster;
                let is_active = table.replica_status(region) == Some(RegionReplicaStatus::Active);
                if other.is_some() && is_active && replica.replica_status(region).is_none() {
                    // That replica is new, and has not announced itself there yet.
                    cluster.set_replica(&link.name, region, true);
                }
                return Some(is_idle.map(|()| cluster.set_overrides(&link.name, other, overrides.clone())));
            }
        };
        let sharing = Sharing::Receive(Rc::clone(&link.here), number);
        let ticket = match plan(remote.executor, operation, request, sharing) {
            Ok(work) => remote.executor.cluster.submit(link.now, work),
            Err(error) => return Some(Err(error)),
        };
        let result = None;
        let attempts = &mut remote.global.settings.attempts;
        attempts.insert(key.clone(), Attempt { number, ticket, result });
        remote.global.collect(remote.executor);
    }
    let attempts = &mut remote.global.settings.attempts;
    let result = attempts.get_mut(&key)?.result.take()?;
    attempts.remove(&key);
    Some(result)
}

/// Plans another region's request. No caller has sent it here, so neither policies nor injected faults apply.
fn plan(executor: &Executor, operation: &str, request: &[u8], sharing: Sharing) -> Result<Work, Error> {
    let operation = Operation::named(operation).ok_or(Error::UnknownOperationException)?;
    let context = Context {
        expressions: &mut ExpressionCache::default(),
        catalog: executor.cluster.latest_catalog(),
        origin: executor.origin(),
    };
    let Plan { work, .. } = dispatch(operation, request, context)?;
    executor.admit_work(&work, MemoryEstimate::of(&work, &executor.cluster))?;
    match work {
        Work::Control(Control::Of(table, ask)) => {
            let shared = SharedAsk { table, ask, sharing };
            Ok(Work::Control(Control::Shared(Box::new(shared))))
        }
        _ => Err(Error::UnknownOperationException),
    }
}

/// Whether later changes have replaced one that exceeds the remote region's quota: only the capacity differs, and the present one fits.
fn is_superseded(link: &Link<'_>, table: &Table, replica: &Table) -> bool {
    let indexes = table.global_indexes.iter().map(|index| IndexChange::Update {
        name: index.name.clone(),
        throughput: Some(index.throughput.units),
        on_demand: None,
        warm: WarmChange::default(),
    });
    let present = TableChange {
        throughput: Some(table.throughput.units),
        indexes: indexes.collect(),
        ..TableChange::default()
    };
    let mut names = table.global_indexes.iter().map(|index| index.name.as_str());
    let catalog = link.remote.executor.cluster.latest_catalog();
    table.billing == replica.billing
        && names.all(|name| replica.global_index(name).is_some())
        && check_quota(catalog, table, &present, &link.there).is_ok()
}

fn mark_applied(link: &mut Link<'_>, number: u64) {
    let here = Rc::clone(&link.here);
    link.remote.executor.cluster.edit_table(&link.name, |table| {
        table.sync_mut().applied.insert(here, number);
    });
}

/// Sets the reason that DescribeTable shows for a replica that lacks a change.
fn set_rejection(link: &mut Link<'_>, reason: Option<Rc<str>>) {
    let there = Rc::clone(&link.there);
    if link
        .table()
        .is_some_and(|table| table.sync().rejections.get(&there) != reason.as_ref())
    {
        link.local.executor.cluster.edit_table(&link.name, |table| {
            let rejections = &mut table.sync_mut().rejections;
            match reason {
                Some(reason) => rejections.insert(there, reason),
                None => rejections.remove(&there),
            };
        });
    }
}
