//! Table operations, which the root executes and pushes to all shards.

use super::catalog::{self, Definitions};
use super::map::ROOT;
use super::message::{Fault, Reply};
use super::node::Node;
use super::report::{self, Inspect};
use super::retry::{Backoff, REQUEST_TIMEOUT};
use super::state::Section;
use crate::cluster::{Cluster, ClusterOptions, RETENTION};
use crate::error::Error;
use crate::replica::{Canary, is_in};
use crate::request::plan::{Control, Outcome, TableAsk, Work};
use crate::table::{ChangeStream, IndexId, IndexStatus, StreamStatus, Table, TableName};
use crate::time::{Span, Time};
use std::rc::Rc;

/// UpdateTable waits this long for a backfill, so that the new index of a small table is ACTIVE by the next request, as in one database.
const BACKFILL_WAIT: Span = Span::from_ms(2_000);

/// Marks indexes as being filled.
fn with_backfills(table: &Rc<Table>, is_filling: impl Fn(IndexId) -> bool) -> Rc<Table> {
    let mut table = Table::clone(table);
    for (_, _, status) in table
        .fed_statuses_mut()
        .filter(|(id, _, status)| is_filling(*id) && **status == IndexStatus::Active)
    {
        *status = IndexStatus::Creating { backfilling: true };
    }
    Rc::new(table)
}

/// Executes an operation on a scratch cluster that has only its table, without rows. So ids, checks and results are the admin actor's.
/// Returns the next catalog, if anything has changed.
fn apply(current: &Definitions, now: Time, control: Control) -> Result<(Outcome, Option<Definitions>), Error> {
    let name: TableName = match &control {
        Control::Create(spec) => spec.name.clone(),
        Control::Of(table, _) => table.name.clone(),
        Control::Shared(_)
        | Control::DeleteBackup(_)
        | Control::Restore(_)
        | Control::Import(_)
        | Control::CancelTransfer(_) => {
            return Err(Error::InternalServerError);
        }
    };
    let (catalog, counters) = (
        &current.catalog,
        current.counters.as_ref().ok_or(Error::InternalServerError)?,
    );
    let (existing, mut cluster) = (catalog.get(name.as_str()), Cluster::new(ClusterOptions::default()));
    cluster.resume(counters, now);
    if let Some(table) = existing {
        let restored = cluster.restore(cluster.begin_restore(Table::clone(table)));
        restored.map_err(|_| Error::InternalServerError)?;
    }
    for stream in catalog.streams().iter().filter(|stream| stream.table_name == name) {
        cluster.restore_stream(ChangeStream::clone(stream), Vec::new());
    }
    let before = cluster.latest_catalog().version();
    cluster.submit(now, Work::Control(control));
    let mut outcome = cluster.next_completion().ok_or(Error::InternalServerError)?.result?;
    if let Outcome::Table(table, _) = &mut outcome {
        *table = with_backfills(table, |id| current.backfilling.contains(&id));
    }
    if cluster.latest_catalog().version() == before {
        return Ok((outcome, None));
    }
    let committed = cluster.committed(counters.seed);
    let is_filling = |id| current.backfilling.contains(&id) || existing.is_some_and(|old| old.fed_index(id).is_none());
    let changed: Vec<_> = (committed
        .tables
        .iter()
        .map(|(table, _)| with_backfills(table, is_filling)))
    .collect();
    let tables = catalog.after(None).filter(|table| table.name != name).chain(&changed);
    let others = catalog
        .streams()
        .iter()
        .filter(|stream| stream.table_name != name && !has_expired(stream, now));
    let streams = others.chain(committed.streams.iter().map(|(stream, _)| stream));
    let next = Definitions::new(
        current.version + 1,
        &committed.region,
        tables,
        streams,
        catalog.transfers(),
    )?;
    Ok((outcome, Some(next)))
}

/// Whether a stream was disabled longer ago than its retention period.
pub fn has_expired(stream: &ChangeStream, now: Time) -> bool {
    match stream.status {
        StreamStatus::Disabling(at) | StreamStatus::Disabled(at) => Time::from_whole_ms(at) + RETENTION <= now,
        StreamStatus::Enabling | StreamStatus::Enabled => false,
    }
}

/// Executes a table operation in the root. It responds once all shards have the change.
pub async fn execute(node: &Rc<Node>, control: Control) -> Reply<Outcome> {
    let planned = node.definitions();
    let mut counted = None;
    if let Control::Of(table, TableAsk::Describe | TableAsk::Update(_) | TableAsk::Delete) = &control {
        // A shard that does not respond is left out: DynamoDB's counts are approximate too.
        let (reports, _) = report::gather(node, Inspect::table(table.id)).await;
        counted = Some((Rc::clone(table), reports));
    }
    node.until(|| !node.fence.holds_all()).await;
    node.check_active()?;
    if node.definitions().version != planned.version {
        return Err(Fault::Busy);
    }
    let (mut outcome, next) = apply(&planned, node.now(), control)?;
    if let (Outcome::Table(table, statistics), Some((measured, reports))) = (&mut outcome, counted) {
        report::add_counts(&reports, &measured, table, statistics);
    }
    let Some(next) = next else { return Ok(outcome) };
    let version = next.version;
    let new_index = next
        .backfilling
        .iter()
        .find(|id| !planned.backfilling.contains(id))
        .copied();
    catalog::install(node, next);
    let is_published = || published(node) >= version || is_in(Canary::SkipCatalogPush);
    if !node.within(REQUEST_TIMEOUT, is_published).await {
        return Err(Error::InternalServerError.into());
    }
    if let Some(index) = new_index {
        let is_active =
            || !node.definitions().backfilling.contains(&index) && published(node) == node.definitions().version;
        node.within(BACKFILL_WAIT, is_active).await;
    }
    Ok(outcome)
}

fn published(node: &Node) -> u64 {
    node.state().get(&Section::Published.key(&[])).unwrap_or(1)
}

/// Whether this is the root, and a shard may lack its catalog or an index is being filled.
pub fn is_publishing(node: &Node) -> bool {
    let definitions = node.definitions();
    node.number() == ROOT
        && node.is_active()
        && (!definitions.backfilling.is_empty() || definitions.version > published(node))
}

/// Pushes the catalog, and activates the indexes that all shards have filled.
pub async fn publish(node: Rc<Node>) {
    let mut backoff = Backoff::default();
    loop {
        node.until(|| is_publishing(&node)).await;
        let pushed = node.definitions();
        // A shard gets the sender's catalog before it executes any message.
        let (reports, error) = report::gather(&node, Inspect::default()).await;
        node.until(|| !node.fence.holds_all()).await;
        if error.is_none() && node.is_active() {
            if pushed.version > published(&node) {
                node.state().put(Section::Published.key(&[]), &pushed.version);
                backoff = Backoff::default();
            }
            let is_filled = |id: IndexId| {
                pushed.backfilling.contains(&id) && reports.iter().all(|report| !report.backfills.contains(&id.0))
            };
            if let Some(next) = activated(&node.definitions(), is_filled) {
                catalog::install(&node, next);
            }
        }
        let is_waiting = || node.definitions().version == pushed.version && is_publishing(&node);
        if is_waiting() || error.is_some() {
            let version = node.definitions().version;
            node.within(backoff.next_poll(&node), || node.definitions().version != version)
                .await;
        }
    }
}

/// The next catalog, if any of its indexes has been filled.
fn activated(current: &Definitions, is_filled: impl Fn(IndexId) -> bool) -> Option<Definitions> {
    let activate = |table: &Rc<Table>| {
        let mut table = Table::clone(table);
        let filled = table.fed_statuses_mut().filter(|(id, ..)| is_filled(*id));
        filled.for_each(|(_, _, status)| *status = IndexStatus::Active);
        Rc::new(table)
    };
    let catalog = &current.catalog;
    let counters = (current.counters.as_ref()).filter(|_| current.backfilling.iter().any(|id| is_filled(*id)))?;
    let tables: Vec<_> = catalog.after(None).map(activate).collect();
    Definitions::new(
        current.version + 1,
        counters,
        tables.iter(),
        catalog.streams().iter(),
        catalog.transfers(),
    )
    .ok()
}
