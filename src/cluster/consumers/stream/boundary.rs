//! Fixes the log positions at which a shard chain starts and ends.
//!
//! Both take effect in the same step as the catalog change that causes them, without messages. An acknowledged write
//! could overtake a message, and a journal commit taken meanwhile would store that write without its stream record.

use super::ShardChain;
use crate::cluster::consumers::subscription::Subscription;
use crate::cluster::message::{ActorId, SequenceNumber, ShardChainId};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::{Partition, Route};
use crate::replica::{Replica, ToLeader};

/// The end of a shard chain: its stream is disabled, or its partition is split or deleted.
#[derive(Debug)]
pub struct ShardChainEnd {
    pub shard_chain: ShardChainId,
    /// The partition whose log it reads.
    pub partition: Partition,
    /// After a split, the partitions whose shard chains succeed it.
    pub children: Vec<Partition>,
}

impl ShardChain {
    /// Subscribes to everything that a partition commits after `position`.
    pub(in crate::cluster) fn subscribe(
        &mut self,
        route: Route,
        position: SequenceNumber,
        leader: Option<&mut Replica>,
    ) {
        self.subscription = Some(Subscription::after(route, position));
        // If this leader is deposed, its successor retains the log until the admin actor has named the consumers.
        if let Some(leader) = leader {
            leader.add_subscriber(route.ballot, ActorId::ShardChain(self.id), position);
        }
    }

    /// Records the rest of `source`'s committed log, closes the open shard and unsubscribes. Returns the number of new
    /// records.
    pub(in crate::cluster) fn finish(&mut self, source: Option<&Replica>, out: &mut Runtime) -> usize {
        let before = self.history.records.len();
        if let Some((source, received)) = source.zip(self.subscription().and_then(Subscription::received)) {
            for entry in source.committed_after(received) {
                let at = self.times.take(&entry, out.date());
                self.history.record(&self.recording, &entry, at);
            }
        }
        let recorded = self.history.records.len() - before;
        self.history.close(out.date());
        self.history.trim(out.retention_date());
        if let Some(subscription) = self.subscription.take() {
            subscription.send(ActorId::ShardChain(self.id), ToLeader::Unsubscribe, out);
        }
        recorded
    }
}
