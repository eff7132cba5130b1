//! A restore from an archive into a database that has split. The root changes the catalog, and sends the rows to their owners.
//!
//! The root numbers each slice of rows, and sends the next only after the last has ended. A shard rejects a number below the highest that it
//! has applied, so a late message cannot undo a newer one. That number is stored like a sender's, so a split hands it over.

use super::catalog::Definitions;
use super::control::with_backfills;
use super::map::ShardNumber;
use super::message::{Fault, Reply};
use super::node::Node;
use super::publication::{self, published};
use super::relay::throttled;
use super::report::{self, Report};
use super::retry::{LOCK_TIMEOUT, REQUEST_TIMEOUT, gone};
use super::rows::{self, RowId, RowImage};
use super::state::Section;
use super::{outbox, rollback};
use crate::cluster::fill::{self, Command};
use crate::cluster::{Cluster, ClusterOptions};
use crate::error::Error;
use crate::request::plan::{Action, Write, attempted};
use crate::table::{ChangeStream, Table, TableName};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// No shard has this number.
const SENDER: ShardNumber = ShardNumber::MAX;

fn last_number(node: &Node) -> u64 {
    node.state().get(&Section::Sender.numbered(SENDER)).unwrap_or(0)
}

/// Writes rows with distinct keys. After an error, the host repeats them.
pub async fn write(node: Rc<Node>, writes: Result<Vec<Write>, Error>) -> Result<Vec<u8>, Error> {
    let writes = writes?;
    let mut rest = writes.as_slice();
    rollback::admit(&node, false).await?;
    while !rest.is_empty() {
        let slice;
        (slice, rest) = rest.split_at(rows::slice_length(rest));
        let number = last_number(&node) + 1;
        node.state().put(Section::Sender.numbered(SENDER), &number);
        let image = |write: &Write| RowImage {
            row: RowId::of_write(write),
            item: attempted(&write.action, None),
        };
        let hashes: Vec<u64> = slice.iter().map(|write| write.key.hash.0).collect();
        let results = rows::scatter(&node, &hashes, async |shard, parts| {
            let images = parts.iter().filter_map(|at| slice.get(*at)).map(image).collect();
            node.call(shard, RestoreRows { number, images }).await?;
            Ok(vec![Some(Ok(())); parts.len()])
        });
        results.await.into_iter().collect::<Result<(), Error>>()?;
        node.flush().await;
    }
    Ok(Vec::new())
}

/// A shard's part of a numbered slice.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RestoreRows {
    number: u64,
    images: Vec<RowImage>,
}

impl RestoreRows {
    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<()> {
        // Rows arrive in hash order and as fast as a split copies them, so it might never catch up.
        let is_ready = || !node.splitter.borrow().is_copying() && node.outbox.borrow().has_room_for_bulk();
        let admit = || {
            node.check_owner(self.images.iter().map(|image| image.row.hash()))?;
            is_ready().then_some(()).ok_or(Fault::Busy)
        };
        node.within(LOCK_TIMEOUT, is_ready).await;
        admit()?;
        let estimate = rows::estimate(node, self.images.iter());
        node.await_space(estimate).await?;
        admit()?;
        // A repetition of the last slice must not overwrite the writes that follow the restore.
        let is_unfilled = |image: &RowImage| image.row.resolve(node).is_some_and(|(table, _)| table.is_unfilled());
        if self.number < last_number(node) || !self.images.iter().all(is_unfilled) {
            return Err(throttled().into());
        }
        node.executor().admit(estimate)?;
        node.state().put(Section::Sender.numbered(SENDER), &self.number);
        Ok(rows::apply(node, &self.images, Action::Migrate).await?)
    }
}

/// Replies once the shard's index changes so far have been applied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DrainOutbox;

impl DrainOutbox {
    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<Report> {
        node.check_active()?;
        let last = outbox::last_number(node);
        let is_drained = node.within(report::TIMEOUT, || !node.outbox.borrow().has_any_up_to(last));
        is_drained.await.then(|| Report::of(node)).ok_or(Fault::Busy)
    }
}

/// Executes a command in the root. After a throttling or server error, the host repeats it.
pub async fn command(node: Rc<Node>, command: Command) -> Result<Vec<u8>, Error> {
    rollback::admit(&node, false).await?;
    let mut checked = None;
    match &command {
        Command::Begin(fill, _) if command.begins_database() => checked = Some(check_empty(&node, fill.job).await?),
        Command::Finish(..) => (report::gather(&node, DrainOutbox, report::TIMEOUT).await.1).map_or(Ok(()), Err)?,
        Command::Begin(..) | Command::Discard(_) => {}
    }
    change(&node, checked, |cluster| command.apply(cluster)).await?;
    Ok(Vec::new())
}

/// Checks that no shard has items or can get any, and returns the catalog version for which that holds.
async fn check_empty(node: &Rc<Node>, job: u32) -> Result<u64, Error> {
    loop {
        let current = node.definitions();
        let tables = || current.catalog.after(None);
        // An earlier restore has checked it, and has blocked requests since.
        if tables().any(|table| table.blocks_requests() && table.is_unfilled()) {
            return Ok(current.version);
        }
        // The first count spares a database with items the suspension.
        let reports = report::measure(node).await?;
        if reports.iter().any(|report| report.bytes > 0) || tables().any(|table| table.is_unfilled()) {
            return Err(fill::not_empty());
        }
        if tables().all(|table| table.blocks_requests()) {
            // A prepared transaction may still write.
            let is_idle = reports.iter().all(|report| report.is_idle);
            return is_idle.then_some(current.version).ok_or_else(throttled);
        }
        let suspend = |cluster: &mut Cluster| {
            fill::suspend(cluster, job);
            Ok(())
        };
        change(node, None, suspend).await?;
    }
}

/// Changes the catalog on a scratch cluster, unless it has left the `expected` version, and waits until all shards have it.
async fn change(
    node: &Node,
    expected: Option<u64>,
    apply: impl FnOnce(&mut Cluster) -> Result<(), Error>,
) -> Result<(), Error> {
    node.until(|| !node.fence.holds_all()).await;
    node.check_active().map_err(|_| gone())?;
    let (current, mut cluster) = (node.definitions(), Cluster::new(ClusterOptions::default()));
    if expected.is_some_and(|version| version != current.version) {
        return Err(throttled());
    }
    let (catalog, counters) = (
        &current.catalog,
        current.counters.as_ref().ok_or(Error::InternalServerError)?,
    );
    cluster.resume(counters, node.date());
    for table in catalog.after(None) {
        let restored = cluster.restore(cluster.begin_restore(Table::clone(table)));
        restored.map_err(|_| Error::InternalServerError)?;
    }
    for stream in catalog.streams() {
        cluster.restore_stream(ChangeStream::clone(stream), Vec::new());
    }
    let before = cluster.latest_catalog().clone();
    apply(&mut cluster)?;
    let after = cluster.latest_catalog();
    let names = before.after(None).chain(after.after(None)).map(|table| &table.name);
    let changed = names.filter(|name| before.get(name.as_str()) != after.get(name.as_str()));
    let changed: Vec<TableName> = changed.cloned().collect();
    if !changed.is_empty() {
        let tables = after.after(None);
        let tables: Vec<_> =
            (tables.map(|table| with_backfills(table, |id| current.backfilling.contains(&id)))).collect();
        let (region, streams) = (cluster.committed(counters.seed).region, after.streams().iter());
        let next = Definitions::new(current.version + 1, &region, tables.iter(), streams, catalog)?;
        publication::begin(node, next, &changed)?;
    }
    let version = node.definitions().version;
    match node.within(REQUEST_TIMEOUT, || published(node) >= version).await {
        true => Ok(()),
        false => Err(node.publication_error.borrow().clone().unwrap_or_else(throttled)),
    }
}
