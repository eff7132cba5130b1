//! Observes the whole cluster from above, and notes stale reads.
//!
//! A replica cannot know that it is behind. Only an observer can, who sees it and its leader at the same moment. Nothing here
//! changes the cluster.

use crate::cluster::Cluster;
use crate::cluster::message::{ActorId, PartitionId, ReplicaId};
use crate::cluster::runtime::trace::EventKind;
use crate::cluster::topology::TableOrIndex;
use crate::replica::{Message, Replica, RoleName};

impl Cluster {
    /// Notes a read that a replica is about to answer from rows that are behind its leader's.
    #[cold]
    pub(in crate::cluster) fn watch_read(&mut self, id: ReplicaId, message: &Message) {
        if !matches!(message, Message::Get { .. } | Message::Walk { .. }) {
            return;
        }
        let Some(reader) = self.actor(id).filter(|reader| reader.role() == RoleName::Follower) else {
            return;
        };
        let applied = reader.applied();
        let partition = reader.partition();
        let Some((place, leader)) = self.place_of(partition) else {
            return;
        };
        let Some(committed) = self.actor(leader).map(Replica::committed) else {
            return;
        };
        if applied < committed {
            self.runtime.note(
                ActorId::Replica(id),
                EventKind::StaleRead {
                    leader,
                    committed,
                    applied,
                },
            );
            let now = self.now();
            if let Some(flow) = self.runtime.flow() {
                flow.second(now).stale_reads += 1;
            }
            self.count_stale_read(message, place, partition);
        }
    }

    /// What a partition is a part of, and who leads it.
    pub(in crate::cluster) fn place_of(&self, partition: PartitionId) -> Option<(TableOrIndex, ReplicaId)> {
        let (place, partition) = self.layout().find(partition)?;
        Some((place, partition.leader))
    }
}
