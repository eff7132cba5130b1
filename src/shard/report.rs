//! Gathers reports from all shards: ranges, sizes, backfills and stream shards.

use super::map::{HashRange, Route, ShardNumber, hex};
use super::message::{Reply, Rpc};
use super::node::Node;
use super::retry::no_response;
use super::streams::{self, StreamShard};
use super::{backfill, rollback, rows, split};
use crate::cluster::local;
use crate::error::Error;
use crate::ordered::OrderedMap;
use crate::request::plan::Source;
use crate::rows::{Rows, TableSnapshot};
use crate::runs::{Unread, read_all};
use crate::sort;
use crate::table::{Counts, IndexStatus, StreamId, Table, TableId, TableStatistics};
use crate::time::Span;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// How long a gathering waits for one shard. A request that needs it can then still name that shard.
pub const TIMEOUT: Span = Span::from_ms(15_000);
/// The same for counts, without which a table can be described.
const COUNT_TIMEOUT: Span = Span::from_ms(5_000);

/// Requests a [`Report`].
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Inspect {
    /// The table to count.
    table: Option<u32>,
    /// The stream whose shards to list.
    stream: Option<u32>,
    /// Whether to measure the whole shard.
    has_size: bool,
}

/// The state of a shard.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Report {
    pub shard: ShardNumber,
    pub range: HashRange,
    /// Its right neighbour.
    next: Option<Route>,
    pub is_idle: bool,
    /// The indexes that it has not filled yet.
    pub backfills: Vec<u32>,
    pub bytes: u64,
    /// Of the table, each LSI and each other index.
    counts: Vec<Counts>,
    pub stream_shards: Vec<StreamShard>,
}

impl Report {
    /// A report without the parts that have to be requested.
    pub fn of(node: &Node) -> Report {
        let range = node.meta().range;
        Report {
            shard: node.number(),
            range,
            next: node.map().after(range),
            is_idle: !node.is_busy(),
            backfills: backfill::incomplete(node),
            bytes: 0,
            counts: Vec::new(),
            stream_shards: Vec::new(),
        }
    }
}

impl Inspect {
    fn table(table: TableId) -> Self {
        Inspect {
            table: Some(table.0),
            ..Inspect::default()
        }
    }

    pub fn stream(stream: StreamId) -> Self {
        Inspect {
            stream: Some(stream.0),
            ..Inspect::default()
        }
    }

    fn report(self, node: &Node) -> Result<Report, Unread> {
        let table = self
            .table
            .map_or_else(Vec::new, |table| table_trees(node, TableId(table)));
        let all = if self.has_size { split::trees(node) } else { Vec::new() };
        Ok(Report {
            bytes: count(node, &all)?.iter().map(|counts| counts.bytes).sum(),
            counts: count(node, &table)?,
            stream_shards: self
                .stream
                .map_or_else(Vec::new, |stream| streams::local_shards(node, StreamId(stream))),
            ..Report::of(node)
        })
    }

    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<Report> {
        let report = node.wait(|| match node.check_active().map(|()| self.report(node)) {
            Ok(Err(Unread::Miss)) => None,
            Ok(report) => Some(report.map_err(|_| Error::InternalServerError.into())),
            Err(fault) => Some(Err(fault)),
        });
        report.await
    }
}

/// The trees of a table, in the order of [`Report::counts`].
fn table_trees(node: &Node, id: TableId) -> Vec<TableSnapshot> {
    let (definitions, cluster) = (node.definitions(), &node.executor().cluster);
    let Some(table) = local::table(cluster, id).and_then(|local| definitions.catalog.get(local.name.as_str())) else {
        return Vec::new();
    };
    let locals = (0..table.local_indexes.len()).map(|position| cluster.snapshot(table, Source::Local(position)));
    let entries = table
        .fed_indexes()
        .map(|index| rows::snapshot(cluster, index.id.entry_table()));
    std::iter::once(rows::snapshot(cluster, id))
        .chain(locals)
        .chain(entries)
        .collect()
}

/// Counts the rows in the shard's range. That reads blocks only while it still has rows that have moved.
fn count(node: &Node, trees: &[TableSnapshot]) -> Result<Vec<Counts>, Unread> {
    if !split::has_moved_rows(node) {
        return Ok(trees.iter().map(TableSnapshot::counts).collect());
    }
    let last = node.meta().range.last;
    let own: Vec<Rows> = trees.iter().map(|tree| tree.part(&(0..=last))).collect();
    read_all(own.iter().map(Rows::measure))?;
    Ok(own.iter().map(Rows::counts).collect())
}

/// Sends a message to every shard, including those that the replies name. Returns reports of disjoint ranges in hash order, and the error
/// of a shard that has not replied. Without an error, they cover all hashes.
pub async fn gather<M: Rpc<Reply = Report> + Clone>(
    node: &Rc<Node>,
    message: M,
    timeout: Span,
) -> (Vec<Report>, Option<Error>) {
    let (mut reports, mut error) = (Vec::<Report>::new(), None);
    let mut asked = crate::ordered::OrderedSet::new();
    loop {
        let known: Vec<ShardNumber> = node.map().routes().iter().map(|route| route.shard).collect();
        let new: Vec<ShardNumber> = known.into_iter().filter(|shard| asked.insert(*shard)).collect();
        if new.is_empty() {
            break;
        }
        let call = async |shard| {
            let (caller, message) = (Rc::clone(node), message.clone());
            let reply = node.timeout(timeout, async move { caller.call_retrying(shard, message).await });
            reply.await.unwrap_or_else(|| Err(no_response(node, shard)))
        };
        let replies = node.join(new.into_iter().map(call)).await;
        let first = reports.len();
        reports.extend(
            replies
                .into_iter()
                .filter_map(|reply| reply.map_err(|cause| error = Some(cause)).ok()),
        );
        node.learn(
            &reports
                .iter()
                .skip(first)
                .filter_map(|report| report.next)
                .collect::<Vec<_>>(),
        );
    }
    sort::by_key(&mut reports, |report| report.range.first);
    // A shard that has split since it replied has reported its child's range too.
    let mut covered = None;
    reports.retain(|report| {
        let is_new = covered < Some(report.range.first);
        covered = covered.max(Some(report.range.last));
        is_new
    });
    (reports, error)
}

/// The totals of a table, in the order of [`Report::counts`].
#[derive(Clone, Debug)]
pub struct Totals {
    measured: Rc<Table>,
    counts: Vec<Counts>,
}

/// By table, the last totals that included every shard.
pub type LastCounts = OrderedMap<TableId, Totals>;

/// Counts a table on all shards. If one does not respond, the result is the last complete one, because DynamoDB's counts are stale too.
pub async fn count_table(node: &Rc<Node>, table: &Rc<Table>) -> Totals {
    let (reports, error) = gather(node, Inspect::table(table.id), COUNT_TIMEOUT).await;
    let mut counts = vec![Counts::default(); 1 + table.local_indexes.len() + table.fed_indexes().count()];
    for report in &reports {
        for (sum, own) in counts.iter_mut().zip(&report.counts) {
            (sum.items, sum.bytes) = (sum.items.saturating_add(own.items), sum.bytes.saturating_add(own.bytes));
        }
    }
    let (measured, mut last) = (Rc::clone(table), node.last_counts.borrow_mut());
    let totals = Totals { measured, counts };
    if error.is_none() && local::table(&node.executor().cluster, table.id).is_some() {
        last.insert(table.id, totals.clone());
    }
    last.get(&table.id).cloned().unwrap_or(totals)
}

/// Adds totals to the statistics of a later definition of their table.
pub fn add_counts(Totals { measured, counts }: &Totals, table: &Table, statistics: &mut TableStatistics) {
    let total = |at: usize| counts.get(at).copied().unwrap_or_default();
    let locals = measured.local_indexes.len();
    statistics.table = total(0);
    statistics.local_indexes = (1..=locals).map(total).collect();
    for (at, index) in table.fed_indexes().enumerate() {
        let position = measured.fed_indexes().position(|known| known.id == index.id);
        // As in one database, an index that is being deleted is reported as empty.
        let position = position.filter(|_| index.status != IndexStatus::Deleting);
        if let Some((counts, position)) = statistics.fed_mut(at).zip(position) {
            *counts = total(1 + locals + position);
        }
    }
}

/// The reports of all shards, with their sizes.
pub async fn measure(node: &Rc<Node>) -> Result<Vec<Report>, Error> {
    let message = Inspect {
        has_size: true,
        ..Inspect::default()
    };
    let (reports, error) = gather(node, message, TIMEOUT).await;
    error.map_or(Ok(reports), Err)
}

/// Lists all shards as JSON.
pub async fn list_shards(node: Rc<Node>) -> Result<Vec<u8>, Error> {
    rollback::admit(&node, true).await?;
    let reports = measure(&node).await?;
    let json = |report: &Report| {
        let Report {
            shard, bytes, is_idle, ..
        } = report;
        let (from, to) = (hex(report.range.first), hex(report.range.last));
        format!(r#"{{"number":{shard},"from":"{from}","to":"{to}","bytes":{bytes},"isIdle":{is_idle}}}"#)
    };
    let list = format!("[{}]", reports.iter().map(json).collect::<Vec<_>>().join(","));
    Ok(list.into_bytes())
}
