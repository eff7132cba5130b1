//! Table operations, which the root executes.

use super::catalog::Definitions;
use super::message::{Fault, Reply};
use super::node::Node;
use super::publication::{self, published};
use super::report;
use super::retry::{REQUEST_TIMEOUT, unconfirmed};
use crate::cluster::backup::{archived, jobs};
use crate::cluster::{Cluster, ClusterOptions, has_expired};
use crate::error::Error;
use crate::replica::{Canary, is_in};
use crate::request::plan::{Control, Outcome, TableAsk, Work};
use crate::table::{Catalog, ChangeStream, IndexId, IndexStatus, Table, TableName, TableStatus};
use crate::time::{Span, Time};
use std::rc::Rc;

/// UpdateTable waits this long for a backfill, so that the new index of a small table is ACTIVE by the next request, as in one database.
const BACKFILL_WAIT: Span = Span::from_ms(2_000);

/// Marks indexes as being filled.
pub fn with_backfills(table: &Rc<Table>, is_filling: impl Fn(IndexId) -> bool) -> Rc<Table> {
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
/// Returns the next catalog and the name of the table, if anything has changed.
fn apply(
    current: &Definitions,
    now: Time,
    control: Control,
) -> Result<(Outcome, Option<(Definitions, TableName)>), Error> {
    let name: TableName = match &control {
        Control::Create(spec) => spec.name.clone(),
        // The backup would be lost with the scratch cluster.
        Control::Of(_, TableAsk::BackUp(_))
        | Control::Shared(_)
        | Control::DeleteBackup(_)
        | Control::Restore(_)
        | Control::Import(_)
        | Control::CancelTransfer(_) => {
            return Err(Error::InternalServerError);
        }
        Control::Of(table, _) => table.name.clone(),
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
        archived::set_recovery(&mut cluster, table.id, catalog.recovery(table.id).copied());
    }
    if matches!(control, Control::Of(_, TableAsk::Export(_))) {
        for job in catalog.transfers() {
            jobs::publish(&mut cluster, Rc::clone(job));
        }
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
    let (mut rest, scratch) = (Catalog::clone(catalog), cluster.latest_catalog());
    for table in &changed {
        rest.set_recovery(table.id, scratch.recovery(table.id).copied());
    }
    if let Outcome::Transfer(job) = &outcome {
        rest.set_transfer(Rc::clone(job), now.whole_ms());
    }
    let next = Definitions::new(current.version + 1, &committed.region, tables, streams, &rest)?;
    Ok((outcome, Some((next, name))))
}

/// Executes a table operation in the root. It responds once all shards have the change.
pub async fn execute(node: &Rc<Node>, control: Control) -> Reply<Outcome> {
    let planned = node.definitions();
    let mut totals = None;
    if let Control::Of(table, TableAsk::Describe | TableAsk::Update(_) | TableAsk::Delete) = &control {
        totals = Some(report::count_table(node, table).await);
    }
    node.until(|| !node.fence.holds_all()).await;
    node.check_active()?;
    if node.definitions().version != planned.version {
        return Err(Fault::Busy);
    }
    let in_transition = match &control {
        Control::Of(table, _) if table.status != TableStatus::Active => Some(Rc::clone(table)),
        _ => None,
    };
    let (mut outcome, next) = match in_transition {
        Some(table) if table.status == TableStatus::Deleting && totals.is_some() => {
            return Ok(Outcome::Table(table, Box::default()));
        }
        Some(_) | None => apply(&planned, node.date(), control)?,
    };
    if let (Outcome::Table(table, statistics), Some(totals)) = (&mut outcome, totals) {
        *table = in_transition.unwrap_or_else(|| Rc::clone(table));
        report::add_counts(&totals, table, statistics);
    }
    let Some((next, name)) = next else { return Ok(outcome) };
    let version = next.version;
    let new_index = next
        .backfilling
        .iter()
        .find(|id| !planned.backfilling.contains(id))
        .copied();
    publication::begin(node, next, &[name])?;
    let is_published = || published(node) >= version || is_in(Canary::SkipCatalogPush);
    if !node.within(REQUEST_TIMEOUT, is_published).await {
        let outcome = "The change is stored, and completes when it has reached all shards";
        return Err(unconfirmed(outcome, node.publication_error.borrow().as_ref()).into());
    }
    if let Some(index) = new_index {
        let is_active =
            || !node.definitions().backfilling.contains(&index) && published(node) == node.definitions().version;
        node.within(BACKFILL_WAIT, is_active).await;
    }
    Ok(outcome)
}
