//! Fault injection for replicas, links and clocks. No fault can lose an acknowledged write.
//!
//! A partition is *quiescent* until a fault affects it: it sends no heartbeats and its lease never expires. Every
//! fault first makes its partitions *active* (`Supervisor::activate`). A partition becomes quiescent again once it is
//! healthy. `control` has the commands; `supervisor` and `quiescence` implement them.

mod control;
mod quiescence;
mod supervisor;

pub use control::{SplitError, UnknownTarget};
pub use supervisor::Supervisor;

use super::message::{ActorId, PartitionId, ReplicaId, SequenceNumber};
use super::slots::Replicas;
use super::topology::Partition;
use crate::ordered::{OrderedMap, OrderedSet};
use crate::replica::{Message, Replica};
use crate::time::Time;
use std::collections::VecDeque;

/// The faults of replicas. The runtime holds those of links and clocks.
#[derive(Clone, Debug, Default)]
pub struct Faults {
    /// Partitions that a fault affects or may have affected.
    active: OrderedSet<PartitionId>,
    outages: OrderedMap<ReplicaId, Outage>,
    /// Replicas with disk corruption that has not been detected yet.
    corrupted: OrderedSet<ReplicaId>,
    /// Replicas that have returned and lack committed entries.
    catching_up: OrderedMap<ReplicaId, Backlog>,
    /// Replicas that were replaced. Callers may still use their ids.
    dismissed: OrderedSet<ReplicaId>,
}

/// Why a replica is not up.
#[derive(Clone, Debug)]
enum Outage {
    /// The process has crashed; the disk is intact.
    Crashed,
    /// The process has crashed and the disk is lost.
    DiskLost,
    /// The process is suspended, and its messages queue up.
    Paused(VecDeque<Queued>),
}

/// The `entries` log entries up to `last` that a replica missed.
#[derive(Clone, Copy, Debug)]
struct Backlog {
    last: SequenceNumber,
    entries: u64,
}

/// A message for a paused replica.
#[derive(Clone, Debug)]
struct Queued {
    since: Time,
    from: ActorId,
    message: Message,
}

impl Faults {
    pub fn is_up(&self, id: ReplicaId) -> bool {
        !self.outages.contains_key(&id)
    }

    pub fn has_active_partitions(&self) -> bool {
        !self.active.is_empty()
    }

    /// See [`Cluster::most_advanced`](super::Cluster::most_advanced).
    pub fn most_advanced<'a>(&self, replicas: &'a Replicas, partition: &Partition) -> Option<&'a Replica> {
        if !self.has_active_partitions() {
            return replicas.get(partition.leader);
        }
        let members = partition.replicas.iter().filter_map(|id| replicas.get(*id));
        // A replacement is listed before its rows arrive.
        let members = members.filter(|member| member.has_rows());
        members.max_by_key(|member| (member.applied(), member.id() == partition.leader))
    }

    /// Each paused replica, with the number of reads in its queue.
    pub fn queued_reads(&self) -> impl Iterator<Item = (ReplicaId, u32)> {
        let is_read = |queued: &&Queued| matches!(queued.message, Message::Get { .. } | Message::Walk { .. });
        self.outages.iter().filter_map(move |(id, outage)| match outage {
            Outage::Paused(queue) => Some((*id, queue.iter().filter(is_read).count() as u32)),
            Outage::Crashed | Outage::DiskLost => None,
        })
    }

    /// The messages that are queued for paused replicas.
    pub fn queued_messages(&mut self) -> impl Iterator<Item = &mut Message> {
        let queues = self.outages.iter_mut().filter_map(|(_, outage)| match outage {
            Outage::Paused(queue) => Some(queue),
            Outage::Crashed | Outage::DiskLost => None,
        });
        queues.flatten().map(|queued| &mut queued.message)
    }

    /// Ends a replica's outage, and returns the messages that were queued for it.
    fn end_outage(&mut self, id: ReplicaId) -> VecDeque<Queued> {
        match self.outages.remove(&id) {
            Some(Outage::Paused(queue)) => queue,
            Some(Outage::Crashed | Outage::DiskLost) | None => VecDeque::new(),
        }
    }
}
