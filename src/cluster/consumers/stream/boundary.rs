//! Fixes the log positions at which a shard chain starts and ends.
//!
//! Both take effect in the same step as the catalogue change that causes them, without messages. A message could be overtaken by an
//! acknowledged write, and a journal group taken while it is in flight would store that write without its stream record.

use crate::cluster::Cluster;
use crate::cluster::consumers::stream::ShardChain;
use crate::cluster::consumers::subscription::Subscription;
use crate::cluster::message::{ActorId, SequenceNumber, ShardChainId};
use crate::cluster::topology::{Partition, Route};
use crate::replica::Replica;

/// The end of a shard chain: its stream is disabled, or its partition is split or dropped.
#[derive(Debug)]
pub struct ShardChainEnd {
    /// The shard chain.
    pub shard_chain: ShardChainId,
    /// The partition whose log it reads.
    pub partition: Partition,
    /// After a split, the partitions whose shard chains succeed it.
    pub children: Vec<Partition>,
}

/// Subscribes a new shard chain to everything that a partition commits from now on.
pub(in crate::cluster) fn start(cluster: &mut Cluster, shard_chain: &mut ShardChain, route: Route) {
    let most_advanced = cluster
        .partition(route.partition)
        .and_then(|place| cluster.most_advanced(place));
    let position = most_advanced.map_or(SequenceNumber::ZERO, Replica::applied);
    shard_chain.subscription = Some(Subscription::behind(route, position));
    // If this leader is deposed, its successor keeps the log until the admin actor has named the readers.
    if let Some(Some(leader)) = cluster.replicas.get_mut(route.leader.0 as usize) {
        leader.add_subscriber(route.ballot, ActorId::ShardChain(shard_chain.id), position);
    }
}

/// Records the rest of the committed log, closes the open shard, and starts the successors.
pub(in crate::cluster) fn end(cluster: &mut Cluster, end: &ShardChainEnd) {
    let slot = end.shard_chain.0 as usize;
    let subscription = cluster
        .shard_chains
        .get(slot)
        .and_then(|shard_chain| shard_chain.as_ref()?.subscription());
    let received = subscription.and_then(Subscription::received);
    let rest = cluster.most_advanced(&end.partition).zip(received);
    let rest = rest.map_or_else(Vec::new, |(most_advanced, received)| {
        most_advanced.committed_after(received)
    });
    let Some(Some(shard_chain)) = cluster.shard_chains.get_mut(slot) else {
        return;
    };
    let recorded = shard_chain.finish(&rest, &mut cluster.runtime);
    cluster.recorded = cluster.recorded.wrapping_add(recorded as u32);
    let (stream, shards) = (shard_chain.stream(), shard_chain.history.shards.clone());
    cluster.with_admin(|admin, out| admin.on_shard_chain_ended(stream, end, shards, out));
}
