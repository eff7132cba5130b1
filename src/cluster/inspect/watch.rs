//! `db.cluster.watch()`: incremental updates of the cluster's state and traffic.

use super::describe::PartitionDescription;
use super::events::EventDescription;
use super::{Inspector, zone_name};
use crate::cluster::admin::REPLICAS;
use crate::cluster::message::{PartitionId, ReplicaId, SequenceNumber};
use crate::cluster::runtime::network::Network;
use crate::cluster::runtime::traffic::{Drained, MessageKind, MessageRecord, Origin, Traffic};
use crate::ordered::OrderedSet;
use crate::replica::Replica;
use crate::time::Time;
use serde::Serialize;

/// The changes since the previous update.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct WatchUpdate {
    /// Milliseconds since the epoch.
    pub now: f64,
    /// All partitions, if any has changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<PartitionDescription>>,
    /// The network's conditions and faults, if they have changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<NetworkDescription>,
    /// New events.
    pub events: Vec<EventDescription>,
    /// New messages.
    pub messages: Vec<MessageDescription>,
    /// Request counts per second.
    pub traffic: Vec<TrafficDescription>,
}

/// Network conditions and faults.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NetworkDescription {
    /// Minimum and maximum latency.
    pub latency_ms: [f64; 2],
    /// Probability that a message is lost.
    pub loss: f64,
    /// Probability that a message may overtake others.
    pub reorder: f64,
    /// Cut links between replicas of the same partition.
    pub cuts: Vec<CutDescription>,
    /// Added latency per replica.
    pub slow: Vec<OffsetDescription>,
    /// Clock skew per replica.
    pub clocks: Vec<OffsetDescription>,
    /// Lost zones.
    pub lost_zones: Vec<String>,
}

/// A directed link that drops every message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct CutDescription {
    pub from: ReplicaId,
    pub to: ReplicaId,
}

/// A delay or clock skew of one replica.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct OffsetDescription {
    pub id: ReplicaId,
    pub ms: f64,
}

/// A message, or `count` messages with the same route.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MessageDescription {
    pub kind: MessageKind,
    /// The receiver's partition.
    pub partition: PartitionId,
    pub from: SenderDescription,
    pub to: ReplicaId,
    pub sent: f64,
    pub due: f64,
    /// The last log entry that it carries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<SequenceNumber>,
    #[serde(skip_serializing_if = "is_false")]
    pub is_lost: bool,
    pub count: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum SenderDescription {
    Replica(ReplicaId),
    /// `'router'`.
    Named(&'static str),
}

/// Requests within one second, since the previous update.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TrafficDescription {
    /// The start of the second.
    pub at: f64,
    pub writes: u32,
    pub reads: u32,
    pub stale_reads: u32,
    /// Requests throttled in whole or in part.
    pub throttled: u32,
}

/// The state reported in the previous update.
#[derive(Clone, Debug, Default)]
pub struct Watcher {
    partitions: Vec<PartitionDescription>,
    network: Option<NetworkDescription>,
    events_seen: u64,
}

impl Watcher {
    /// A watcher that reports the events after the first `events_seen`.
    pub fn after(events_seen: u64) -> Self {
        Watcher {
            events_seen,
            ..Watcher::default()
        }
    }

    /// The changes since the previous call. A `full` update includes partitions and network even if they are unchanged.
    pub fn update(&mut self, cluster: Inspector<'_>, (messages, traffic): Drained, full: bool) -> WatchUpdate {
        let (partitions, network) = (cluster.describe().partitions, Some(cluster.describe_network()));
        let log = cluster.event_log(self.events_seen);
        let update = WatchUpdate {
            now: cluster.runtime.date().as_ms(),
            partitions: (full || partitions != self.partitions).then(|| partitions.clone()),
            network: network.clone().filter(|_| full || network != self.network),
            events: log.events,
            messages: messages
                .iter()
                .filter_map(|record| cluster.describe_message(record))
                .collect(),
            traffic: traffic.iter().map(describe_traffic).collect(),
        };
        (self.partitions, self.network, self.events_seen) = (partitions, network, log.total);
        update
    }
}

impl Inspector<'_> {
    /// `None` if the sender or the receiver no longer exists.
    fn describe_message(&self, record: &MessageRecord) -> Option<MessageDescription> {
        let partition = self.replicas.get(record.to)?.partition();
        // Descriptions omit the coordinator's ledger.
        self.admin.layout().partition(partition)?;
        let from = match record.from {
            Origin::Router => SenderDescription::Named("router"),
            Origin::Replica(id) => SenderDescription::Replica(id),
            Origin::LogOf(source) => {
                SenderDescription::Replica(self.admin.layout().descendants(source).first()?.leader)
            }
        };
        Some(MessageDescription {
            kind: record.kind,
            partition,
            from,
            to: record.to,
            sent: record.sent.as_ms(),
            due: record.due.as_ms(),
            sequence: record.sequence,
            is_lost: record.is_lost,
            count: record.count,
        })
    }

    fn describe_network(&self) -> NetworkDescription {
        let Network {
            latency_min,
            latency_max,
            loss_millionths,
            reorder_millionths,
        } = *self.runtime.network();
        let probability = |millionths: u32| f64::from(millionths) / 1_000_000.0;
        let partition_of = |id: ReplicaId| self.replicas.get(id).map(Replica::partition);
        let faults = self.runtime.link_faults();
        let cuts = faults.into_iter().flat_map(|faults| &faults.cuts);
        // Replicas of different partitions exchange no messages.
        let cuts = cuts.filter(|(from, to)| partition_of(*from).is_some_and(|own| Some(own) == partition_of(*to)));
        let cuts: OrderedSet<(ReplicaId, ReplicaId)> = cuts.copied().collect();
        let slow = faults.into_iter().flat_map(|faults| faults.delays.iter());
        let skews = faults.into_iter().flat_map(|faults| faults.skews.iter());
        NetworkDescription {
            latency_ms: [latency_min.as_ms(), latency_max.as_ms()],
            loss: probability(loss_millionths),
            reorder: probability(reorder_millionths),
            cuts: cuts
                .iter()
                .map(|(from, to)| CutDescription { from: *from, to: *to })
                .collect(),
            slow: slow
                .map(|(id, by)| OffsetDescription {
                    id: *id,
                    ms: by.as_ms(),
                })
                .collect(),
            clocks: skews
                .map(|(id, micros)| OffsetDescription {
                    id: *id,
                    ms: *micros as f64 / 1000.0,
                })
                .collect(),
            lost_zones: (0..REPLICAS as u8)
                .filter(|zone| self.admin.is_lost(*zone))
                .map(zone_name)
                .collect(),
        }
    }
}

fn describe_traffic(traffic: &Traffic) -> TrafficDescription {
    TrafficDescription {
        at: Time::from_micros(traffic.second * 1_000_000).as_ms(),
        writes: traffic.writes,
        reads: traffic.reads,
        stale_reads: traffic.stale_reads,
        throttled: traffic.throttled,
    }
}

fn is_false(value: &bool) -> bool {
    !value
}
