//! When a partition is watched, and when it is calm again.

use crate::cluster::Cluster;
use crate::cluster::deliver::ReplicaOutbox;
use crate::cluster::message::{ActorId, PartitionId, ReplicaId};
use crate::cluster::runtime::trace::EventKind;
use crate::replica::Replica;

impl Cluster {
    /// Watches the partitions of some replicas: from this moment, all their members go on as if heartbeats had always been sent. So no fault
    /// can find a lease without an end.
    pub(in crate::cluster) fn touch(&mut self, replicas: &[ReplicaId]) {
        self.part_all();
        self.runtime.watch(true);
        for id in replicas {
            let Some(partition) = self.actor(*id).map(Replica::partition) else {
                continue;
            };
            if self.faults.watched.insert(partition) {
                self.for_members(partition, |replica, out| replica.watch(out));
            }
        }
        self.router.watch(&mut self.runtime);
    }

    /// Brings a partition to rest in which nothing is wrong any more: all its members are up and can reach each other, follow one leader, and
    /// have what it has. Whatever is still on its way from an election comes with a ballot that they have promised or passed.
    pub(super) fn calm_if_well(&mut self, member: ReplicaId) {
        let Some(partition) = self.actor(member).map(Replica::partition) else {
            return;
        };
        if !self.faults.watched.contains(&partition) || !self.is_well(partition) {
            return;
        }
        self.for_members(partition, |replica, out| {
            replica.calm(out);
            out.runtime.forget_upkeep(ActorId::Replica(out.id));
        });
        self.unwatch(partition);
        self.note_partition(partition, EventKind::Calm);
    }

    /// Ends the watch over a partition.
    pub(super) fn unwatch(&mut self, partition: PartitionId) {
        if self.faults.watched.remove(&partition) && self.faults.watched.is_empty() {
            self.runtime.watch(false);
            self.router.rest(&mut self.runtime);
        }
    }

    fn is_well(&self, partition: PartitionId) -> bool {
        let Some(place) = self.partition(partition) else {
            return false;
        };
        let Some(leader) = self.actor(place.leader) else {
            return false;
        };
        leader.promised() == place.ballot
            && !self.admin.is_repairing(partition)
            && place.members.iter().all(|member| {
                let id = member.replica;
                let member = self.actor(id);
                self.is_up(id)
                    && !self.faults.damaged.contains(&id)
                    && self.runtime.link_faults().is_none_or(|faults| faults.spares(id))
                    && member.is_some_and(|member| member.is_in_step_with(leader))
            })
    }

    /// Does something to every member of a partition.
    fn for_members(&mut self, partition: PartitionId, mut change: impl FnMut(&mut Replica, &mut ReplicaOutbox<'_>)) {
        for place in &mut self.replicas {
            if let Some(replica) = place.as_mut().filter(|replica| replica.partition() == partition) {
                let id = replica.id();
                let runtime = &mut self.runtime;
                change(replica, &mut ReplicaOutbox { id, runtime });
            }
        }
    }

    /// True while a fault touches anything, or may have.
    pub fn has_active_partitions(&self) -> bool {
        !self.faults.watched.is_empty()
    }
}
