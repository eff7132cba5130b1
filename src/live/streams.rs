//! Lists streams and shards for the package's stream subscriptions, synchronously and whatever the state of the network.
//!
//! Like AWS's own pollers, they run outside the request path. So they need no request to find a shard, and their iterators do not expire.

use crate::executor::Executor;
use crate::request::plan::{ShardIterator, ShardPlace};
use crate::table::{ChangeStream, StreamReader, TimePrecision};
use serde::Serialize;

/// A stream and its shards.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StreamInfo {
    /// The table's name.
    pub table: String,
    /// The stream's ARN.
    pub arn: String,
    /// The ARN of its Kinesis destination, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kinesis: Option<String>,
    /// Whether timestamps have microsecond precision.
    pub is_microsecond: bool,
    /// True while changes are recorded.
    pub is_recording: bool,
    /// True if changes have been committed that are not recorded yet.
    pub is_behind: bool,
    /// Its shards, parents before their children.
    pub shards: Vec<ShardInfo>,
}

/// A shard and its start positions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ShardInfo {
    /// `ShardId`
    pub id: String,
    /// `ParentShardId`
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parent: Option<String>,
    /// A `TRIM_HORIZON` iterator.
    pub oldest: String,
    /// A `LATEST` iterator; none for a closed shard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub newest: Option<String>,
    /// An iterator past the last record of a closed shard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub end: Option<String>,
}

/// Every readable stream, including those to Kinesis.
pub fn list_streams(executor: &Executor) -> Vec<StreamInfo> {
    list_streams_of(executor, None)
}

/// The same for one table, if it is named.
pub fn list_streams_of(executor: &Executor, table: Option<&str>) -> Vec<StreamInfo> {
    let catalog = executor.catalog();
    let streams = table
        .map_or(catalog.streams(), |table| catalog.streams_of(table))
        .iter();
    streams.map(|stream| StreamInfo::of(stream, executor)).collect()
}

impl StreamInfo {
    fn of(stream: &ChangeStream, executor: &Executor) -> Self {
        let arn = executor.origin().stream(&stream.table_name, stream.label_ms);
        let chains = || {
            executor
                .cluster
                .shard_chains_of(stream.table)
                .filter(|chain| chain.stream() == stream.id)
        };
        let table = executor.catalog().get(stream.table_name.as_str());
        let destination = table.and_then(|table| table.kinesis.iter().find(|known| known.stream == stream.id));
        let is_behind = chains().any(|chain| {
            let subscription = chain.subscription();
            subscription.is_some_and(|subscription| {
                let partition = executor.cluster.partition(subscription.route().partition);
                let leader = partition.and_then(|partition| executor.cluster.most_advanced(partition));
                leader.is_none_or(|leader| Some(leader.committed()) > subscription.received())
            })
        });
        let shards = chains().flat_map(|chain| {
            let history = chain.history();
            let arn = &arn;
            history.shards.iter().map(move |shard| {
                let iterator = |next, horizon| {
                    let place = ShardPlace {
                        next,
                        horizon,
                        issued_ms: None,
                    };
                    let shard = shard.id;
                    ShardIterator {
                        stream: arn,
                        shard,
                        place,
                    }
                    .write()
                };
                ShardInfo {
                    id: shard.id.to_string(),
                    parent: shard.parent.map(|parent| parent.to_string()),
                    oldest: iterator(shard.first, true),
                    newest: shard.end.is_none().then(|| iterator(history.next, false)),
                    end: shard.end.map(|end| iterator(end.last.next(), false)),
                }
            })
        });
        StreamInfo {
            table: stream.table_name.to_string(),
            kinesis: match &stream.reader {
                StreamReader::Anyone => None,
                StreamReader::Kinesis(arn) => Some(arn.to_string()),
            },
            is_microsecond: destination.is_some_and(|known| known.precision == TimePrecision::Microsecond),
            is_recording: stream.status.is_recording(),
            is_behind,
            shards: shards.collect(),
            arn,
        }
    }
}
