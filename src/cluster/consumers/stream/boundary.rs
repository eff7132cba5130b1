//! Fixes the log positions at which a lineage starts and ends.
//!
//! Both take effect in the same step as the catalogue change that causes them, without messages. A message could be overtaken by an
//! acknowledged write, and a journal group taken while it is in flight would store that write without its stream record.

use crate::cluster::Cluster;
use crate::cluster::consumers::stream::Lineage;
use crate::cluster::consumers::subscription::Subscription;
use crate::cluster::message::{ActorId, LineageId, SequenceNumber};
use crate::cluster::topology::{Partition, Route};
use crate::replica::Replica;

/// The end of a lineage: its stream is disabled, or its partition is split or dropped.
#[derive(Debug)]
pub struct LineageEnd {
    /// The lineage.
    pub lineage: LineageId,
    /// The partition whose log it reads.
    pub partition: Partition,
    /// After a split, the partitions whose lineages succeed it.
    pub children: Vec<Partition>,
}

/// Subscribes a new lineage to everything that a partition commits from now on.
pub(in crate::cluster) fn start(cluster: &mut Cluster, lineage: &mut Lineage, route: Route) {
    let fullest = cluster.place(route.partition).and_then(|place| cluster.fullest(place));
    let position = fullest.map_or(SequenceNumber::ZERO, Replica::applied);
    lineage.subscription = Some(Subscription::behind(route, position));
    // If this leader is deposed, its successor keeps the log until the admin actor has named the readers.
    if let Some(Some(leader)) = cluster.replicas.get_mut(route.leader.0 as usize) {
        leader.add_subscriber(route.ballot, ActorId::Lineage(lineage.id), position);
    }
}

/// Records the rest of the committed log, closes the open shard, and starts the successors.
pub(in crate::cluster) fn end(cluster: &mut Cluster, end: &LineageEnd) {
    let slot = end.lineage.0 as usize;
    let subscription = cluster
        .lineages
        .get(slot)
        .and_then(|lineage| lineage.as_ref()?.subscription());
    let received = subscription.and_then(Subscription::received);
    let rest = cluster.fullest(&end.partition).zip(received);
    let rest = rest.map_or_else(Vec::new, |(fullest, received)| fullest.committed_after(received));
    let Some(Some(lineage)) = cluster.lineages.get_mut(slot) else {
        return;
    };
    let recorded = lineage.finish(&rest, &mut cluster.runtime);
    cluster.recorded = cluster.recorded.wrapping_add(recorded as u32);
    let (stream, shards) = (lineage.stream(), lineage.history.shards.clone());
    cluster.with_admin(|admin, out| admin.on_lineage_ended(stream, end, shards, out));
}
