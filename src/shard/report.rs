//! Gathers reports from all shards: ranges, sizes, backfills and stream shards.

use super::map::{HashRange, Route, ShardNumber, hex};
use super::message::{Reply, Rpc};
use super::node::Node;
use super::streams::{self, StreamShard};
use super::{backfill, rows, split, support};
use crate::cluster::local;
use crate::error::Error;
use crate::request::plan::Source;
use crate::rows::{Rows, TableSnapshot};
use crate::runs::{Unread, read_all};
use crate::sort;
use crate::table::{Counts, IndexStatus, StreamId, Table, TableId, TableStatistics};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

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
    range: HashRange,
    /// Its right neighbour.
    next: Option<Route>,
    is_idle: bool,
    /// The indexes that it has not filled yet.
    pub backfills: Vec<u32>,
    bytes: u64,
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
    pub fn table(table: TableId) -> Self {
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
pub async fn gather<M: Rpc<Reply = Report> + Clone>(node: &Rc<Node>, message: M) -> (Vec<Report>, Option<Error>) {
    let (mut reports, mut error) = (Vec::<Report>::new(), None);
    let mut asked = crate::ordered::OrderedSet::new();
    loop {
        let known: Vec<ShardNumber> = node.map().routes().iter().map(|route| route.shard).collect();
        let new: Vec<ShardNumber> = known.into_iter().filter(|shard| asked.insert(*shard)).collect();
        if new.is_empty() {
            break;
        }
        let replies = node
            .join(new.into_iter().map(|shard| node.call_retrying(shard, message.clone())))
            .await;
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

/// Adds the counts of `measured` to the statistics of a later definition of that table.
pub fn add_counts(reports: &[Report], measured: &Table, table: &Table, statistics: &mut TableStatistics) {
    let total = |at: usize| {
        let counts = reports.iter().filter_map(|report| report.counts.get(at));
        counts.fold(Counts::default(), |sum, counts| Counts {
            items: sum.items + counts.items,
            bytes: sum.bytes + counts.bytes,
        })
    };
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

/// Lists all shards as JSON.
pub async fn list_shards(node: Rc<Node>) -> Result<Vec<u8>, Error> {
    support::check_database(&node, &node.executor().cluster)?;
    let message = Inspect {
        has_size: true,
        ..Inspect::default()
    };
    let (reports, error) = gather(&node, message).await;
    let json = |report: &Report| {
        let Report {
            shard, bytes, is_idle, ..
        } = report;
        let (from, to) = (hex(report.range.first), hex(report.range.last));
        format!(r#"{{"number":{shard},"from":"{from}","to":"{to}","bytes":{bytes},"isIdle":{is_idle}}}"#)
    };
    let list = format!("[{}]", reports.iter().map(json).collect::<Vec<_>>().join(","));
    error.map_or(Ok(list.into_bytes()), Err)
}
