//! Detects stale reads and measures replication lag.
//!
//! A follower cannot know that it lags. Only an observer that sees it and its leader at the same instant can.

use crate::cluster::admin::Admin;
use crate::cluster::message::{ActorId, ReplicaId, SequenceNumber};
use crate::cluster::runtime::Runtime;
use crate::cluster::runtime::trace::EventKind;
use crate::cluster::slots::Replicas;
use crate::metrics::Metric;
use crate::replica::{Message, Replica, RoleName};

/// Compares followers with their leaders, and writes its findings to the trace and the metrics.
pub struct LagMonitor<'a> {
    replicas: &'a Replicas,
    admin: &'a Admin,
    runtime: &'a mut Runtime,
}

impl<'a> LagMonitor<'a> {
    pub fn new(replicas: &'a Replicas, admin: &'a Admin, runtime: &'a mut Runtime) -> Self {
        LagMonitor {
            replicas,
            admin,
            runtime,
        }
    }

    /// Records a stale read if `message` is a read and the replica has not applied all that its leader has committed.
    pub fn before_read(self, id: ReplicaId, message: &Message) {
        let table = match message {
            Message::Get { get, .. } => &get.table,
            Message::Walk { walk, .. } => &walk.table,
            _ => return,
        };
        if let Some(reader) = self.replicas.get(id).filter(|own| own.role() == RoleName::Follower)
            && let Some((place, partition)) = self.admin.layout().find(reader.partition())
            && let Some(committed) = self.replicas.get(partition.leader).map(Replica::committed)
            && reader.applied() < committed
        {
            let (now, leader, applied) = (self.runtime.now(), partition.leader, reader.applied());
            let event = EventKind::StaleRead {
                leader,
                committed,
                applied,
            };
            self.runtime.record(ActorId::Replica(id), event);
            if let Some(traffic) = self.runtime.traffic() {
                traffic.second(now).stale_reads += 1;
            }
            let counts = self.runtime.metrics_mut().of(table, place, now);
            counts.add_in(Some(partition.id), Metric::StaleReads, 1);
        }
    }

    /// Samples the replication lag of a replica if it has applied entries past `before`.
    pub fn after_delivery(self, id: ReplicaId, before: Option<SequenceNumber>) {
        let Some(replica) = self.replicas.get(id).filter(|own| Some(own.applied()) != before) else {
            return;
        };
        let (now, partition, applied) = (self.runtime.now(), replica.partition(), replica.applied());
        let metrics = self.runtime.metrics_mut();
        if replica.role() == RoleName::Leader {
            metrics.lags().lead(partition, applied, now);
        } else if let Some(lag) = metrics.lags().follow(partition, applied, now)
            && let Some((place, _)) = self.admin.layout().find(partition)
            && let Some(table) = self.admin.table(place.table)
        {
            let counts = metrics.of(table, place, now);
            counts.spread_in(partition, Metric::ReplicationLag, lag);
        }
    }
}
