//! Streams. Each shard records the changes of its own rows, with sequence numbers in a lane of its own.

use super::map::{ROOT, ShardNumber};
use super::message::Reply;
use super::node::Node;
use super::report::{self, Inspect};
use crate::cluster::has_expired;
use crate::cluster::local;
use crate::error::{Error, Missing};
use crate::executor::Request;
use crate::request::plan::{Plan, ShardIterator, Work};
use crate::request::{Operation, string_member};
use crate::table::{Catalog, ChangeStream, History, RecordNumber, Shard, ShardChainId, ShardEnd, ShardId, StreamId};
use crate::value::key::PartitionHash;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The root may have used the lanes below this one before it was spread.
const FIRST_LANE: u32 = 1_000;
/// The highest shard number that has a lane.
pub const SHARD_NUMBER_MAX: ShardNumber = 98_999;

/// A shard of a stream, in a message or a stored split.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct StreamShard {
    stream: u32,
    id: (u64, u32),
    parent: Option<(u64, u32)>,
    first: u64,
    /// The last sequence number, and when it was closed.
    end: Option<(u64, u64)>,
}

impl StreamShard {
    fn new(stream: StreamId, shard: &Shard) -> Self {
        StreamShard {
            stream: stream.0,
            id: shard.id.parts(),
            parent: shard.parent.map(ShardId::parts),
            first: shard.first.as_u64(),
            end: shard.end.map(|end| (end.last.as_u64(), end.closed_ms)),
        }
    }

    /// The shard, with the number of its owner in place of a shard chain.
    fn at(self, owner: ShardNumber) -> Shard {
        let id = |(opened_ms, salt)| ShardId::from_parts(opened_ms, salt);
        Shard {
            id: id(self.id),
            parent: self.parent.map(id),
            first: RecordNumber::from_u64(self.first),
            end: self.end.map(|(last, closed_ms)| ShardEnd {
                last: RecordNumber::from_u64(last),
                closed_ms,
            }),
            shard_chain: ShardChainId(owner),
        }
    }
}

pub fn local_shards(node: &Node, id: StreamId) -> Vec<StreamShard> {
    let executor = node.executor();
    let streams = executor
        .cluster
        .latest_catalog()
        .streams()
        .iter()
        .filter(|stream| stream.id == id);
    (streams
        .flat_map(|stream| &stream.shards)
        .map(|shard| StreamShard::new(id, shard)))
    .collect()
}

/// Closes the open stream shards for a split, and returns them.
pub fn roll_over(node: &Node) -> Vec<StreamShard> {
    let closed = local::roll_streams(&mut node.executor().cluster);
    closed
        .iter()
        .map(|(stream, shard)| StreamShard::new(*stream, shard))
        .collect()
}

/// Opens and disables local streams to match the shared catalog. A new stream shard continues its stream's entry in `parents`.
pub fn reconcile(node: &Node, parents: &[StreamShard]) {
    let (definitions, cluster) = (node.definitions(), &mut node.executor().cluster);
    let shared = definitions.catalog.streams().iter();
    let enabled: Vec<&Rc<ChangeStream>> = shared.filter(|stream| stream.status.is_recording()).collect();
    let local = cluster.latest_catalog().streams().to_vec();
    for stream in &local {
        if stream.status.is_recording() && enabled.iter().all(|shared| shared.id != stream.id) {
            local::disable_stream(cluster, stream.id);
        }
    }
    let lane = if node.number() == ROOT {
        0
    } else {
        FIRST_LANE + node.number()
    };
    for stream in enabled
        .into_iter()
        .filter(|shared| local.iter().all(|stream| stream.id != shared.id))
    {
        let parent = parents
            .iter()
            .find(|parent| parent.stream == stream.id.0)
            .map(|parent| parent.at(ROOT));
        let last = parent
            .and_then(|parent| parent.end)
            .map_or(RecordNumber::ZERO, |end| end.last);
        let mut history = History::new(PartitionHash(0), last.next_of(lane));
        history.open(stream.id, parent.map(|parent| parent.id), cluster.date().whole_ms());
        cluster.restore_stream(ChangeStream::clone(stream), vec![history]);
    }
}

/// The shared catalog without expired streams, and with the stream shards that were last gathered.
fn directory(node: &Node) -> Rc<Catalog> {
    let definitions = node.definitions();
    let cached = node
        .stream_directory
        .borrow()
        .clone()
        .filter(|(version, _)| *version == definitions.version);
    let mut catalog = cached.map_or_else(|| Rc::clone(&definitions.catalog), |(_, catalog)| catalog);
    if catalog.streams().iter().any(|stream| has_expired(stream, node.date())) {
        Rc::make_mut(&mut catalog)
            .streams_mut()
            .retain(|stream| !has_expired(stream, node.date()));
    }
    catalog
}

/// Gathers the shards of the stream that a request names.
async fn refresh(node: &Rc<Node>, request: Request<'_>) -> Result<(), Error> {
    let iterator = string_member(request.tree, "ShardIterator").and_then(|text| ShardIterator::parse(text).ok());
    let arn = iterator.map_or_else(
        || string_member(request.tree, "StreamArn"),
        |iterator| Some(iterator.stream),
    );
    let Some(id) = arn.and_then(|arn| directory(node).stream(arn).map(|stream| stream.id)) else {
        return Ok(());
    };
    let (reports, error) = report::gather(node, Inspect::stream(id), report::TIMEOUT).await;
    error.map_or(Ok(()), Err)?;
    let mut catalog = directory(node);
    for stream in Rc::make_mut(&mut catalog)
        .streams_mut()
        .iter_mut()
        .filter(|stream| stream.id == id)
    {
        let shards = reports
            .iter()
            .flat_map(|report| report.stream_shards.iter().map(|shard| shard.at(report.shard)));
        Rc::make_mut(stream).shards = shards.collect();
    }
    node.stream_directory
        .replace(Some((node.definitions().version, catalog)));
    Ok(())
}

/// Plans a request of the Streams API, and finds the shard that has its records.
pub async fn route(node: &Rc<Node>, request: Request<'_>, is_forwarded: bool) -> Reply<(Plan, ShardNumber)> {
    let is_unknown_shard = |planned: &Result<Plan, Error>| {
        matches!(
            planned,
            Err(Error::TrimmedDataAccessException | Error::ResourceNotFoundException(Missing::Shard))
        )
    };
    if matches!(request.operation, Operation::GetShardIterator | Operation::GetRecords) {
        let planned = {
            let executor = node.executor();
            executor.plan_against(request, executor.catalog())
        };
        if planned.is_ok() || is_forwarded {
            return Ok((planned?, node.number()));
        }
    }
    let plan = || {
        let catalog = directory(node);
        node.executor().plan_against(request, &catalog)
    };
    let mut planned = plan();
    if is_unknown_shard(&planned) || planned.is_ok() && request.operation == Operation::DescribeStream {
        refresh(node, request).await?;
        planned = plan();
    }
    let plan = planned?;
    match &plan.work {
        // The local catalog has not found it, so it has been trimmed since it was gathered.
        Work::Shard(read) if read.shard_chain.0 == node.number() => Err(Error::TrimmedDataAccessException.into()),
        Work::Shard(read) => {
            let owner = read.shard_chain.0;
            Ok((plan, owner))
        }
        _ => Ok((plan, node.number())),
    }
}
