//! What somebody who watches the cluster is shown, over and over: `db.cluster.watch()`. Only what is new is described.

use super::describe::PartitionDescription;
use super::events::{EventDescription, zone_name};
use crate::cluster::Cluster;
use crate::cluster::admin::REPLICAS;
use crate::cluster::message::{PartitionId, ReplicaId, SequenceNumber};
use crate::cluster::runtime::network::Network;
use crate::cluster::runtime::traffic::{MessageKind, MessageRecord, Origin, Traffic};
use crate::ordered::OrderedSet;
use crate::replica::Replica;
use crate::time::Time;
use serde::Serialize;

/// What is new.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct View {
    /// The moment, in milliseconds since the epoch.
    pub now: f64,
    /// All partitions, if one of them has changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<PartitionDescription>>,
    /// What the network and its faults are set to, if that has changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<NetworkDescription>,
    /// What happened.
    pub events: Vec<EventDescription>,
    /// Messages that were sent.
    pub messages: Vec<MessageDescription>,
    /// Requests by second.
    pub traffic: Vec<TrafficDescription>,
}

/// What the network and its faults are set to.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NetworkDescription {
    /// How long a message takes, at least and at most.
    pub latency_ms: [f64; 2],
    /// The share of messages that is lost.
    pub loss: f64,
    /// The share of messages that may overtake others.
    pub reorder: f64,
    /// Between which replicas of a partition nothing arrives.
    pub cuts: Vec<CutDescription>,
    /// Replicas whose messages take longer.
    pub slow: Vec<SetDescription>,
    /// Replicas whose clocks are wrong.
    pub clocks: Vec<SetDescription>,
    /// Zones that were lost.
    pub lost_zones: Vec<String>,
}

/// Nothing arrives on this way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct CutDescription {
    /// From this replica.
    pub from: ReplicaId,
    /// At this one.
    pub to: ReplicaId,
}

/// A replica for which something is set.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct SetDescription {
    /// The replica.
    pub id: ReplicaId,
    /// To so many milliseconds.
    pub ms: f64,
}

/// A message, or several on the same way.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MessageDescription {
    /// What it is about.
    pub kind: MessageKind,
    /// The receiver's partition.
    pub partition: PartitionId,
    /// The sender.
    pub from: SenderDescription,
    /// The receiver.
    pub to: ReplicaId,
    /// When it was sent.
    pub sent: f64,
    /// When it arrives.
    pub due: f64,
    /// The last log entry that it carries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<SequenceNumber>,
    /// True if it never arrives.
    #[serde(skip_serializing_if = "is_false")]
    pub is_lost: bool,
    /// How many it stands for.
    pub count: u32,
}

/// Who sent a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum SenderDescription {
    /// A replica.
    Replica(ReplicaId),
    /// `'router'`.
    Named(&'static str),
}

/// The requests of a second since the view before.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TrafficDescription {
    /// When the second began.
    pub at: f64,
    /// Requests that may change items.
    pub writes: u32,
    /// Requests that read items.
    pub reads: u32,
    /// Reads that were answered from old data.
    pub stale_reads: u32,
    /// Requests of which something was throttled.
    pub throttled: u32,
}

/// What those who watch were shown last.
#[derive(Clone, Debug, Default)]
pub struct Shown {
    partitions: Vec<PartitionDescription>,
    network: Option<NetworkDescription>,
    noted: u64,
}

impl Cluster {
    /// Notes what [`Cluster::view`] tells, from now on or no more.
    pub fn observe(&mut self, is_observed: bool) {
        if is_observed {
            self.part_all();
        }
        self.runtime.observe(is_observed);
        self.shown = is_observed.then(|| {
            let noted = self.trace().noted();
            Box::new(Shown {
                noted,
                ..Shown::default()
            })
        });
    }

    /// A number that grows whenever a view may have something new.
    pub fn activity(&self) -> u64 {
        self.runtime.activity()
    }

    /// What is new since the last view. If it is `whole`, partitions and network are there in any case.
    pub fn view(&mut self, whole: bool) -> View {
        let flow = self.runtime.flow();
        let (passages, traffic) =
            flow.map_or_else(Default::default, |flow| (flow.take_passages(), flow.take_traffic()));
        let shown = self.shown.take().unwrap_or_default();
        let partitions = self.describe().partitions;
        let network = self.describe_network();
        let event_log = self.event_log(shown.noted);
        let view = View {
            now: self.now().as_ms(),
            partitions: (whole || partitions != shown.partitions).then(|| partitions.clone()),
            network: (whole || shown.network.as_ref() != Some(&network)).then(|| network.clone()),
            events: event_log.notes,
            messages: passages
                .iter()
                .filter_map(|passage| self.describe_passage(passage))
                .collect(),
            traffic: traffic.iter().map(describe_traffic).collect(),
        };
        self.shown = Some(Box::new(Shown {
            partitions,
            network: Some(network),
            noted: event_log.noted,
        }));
        view
    }

    /// A message between parts that are still there.
    fn describe_passage(&self, passage: &MessageRecord) -> Option<MessageDescription> {
        let partition = self.actor(passage.to)?.partition();
        // The coordinator's ledger is in no description.
        self.layout().partition(partition)?;
        let from = match passage.from {
            Origin::Router => SenderDescription::Named("router"),
            Origin::Replica(id) => SenderDescription::Replica(id),
            Origin::LogOf(source) => SenderDescription::Replica(self.layout().descendants(source).first()?.leader),
        };
        Some(MessageDescription {
            kind: passage.kind,
            partition,
            from,
            to: passage.to,
            sent: passage.sent.as_ms(),
            due: passage.due.as_ms(),
            sequence: passage.sequence,
            is_lost: passage.is_lost,
            count: passage.count,
        })
    }

    fn describe_network(&self) -> NetworkDescription {
        let Network {
            latency_min,
            latency_max,
            loss_millionths,
            reorder_millionths,
        } = *self.network();
        let share = |millionths: u32| f64::from(millionths) / 1_000_000.0;
        let partition_of = |id: ReplicaId| self.actor(id).map(Replica::partition);
        let faults = self.runtime.link_faults();
        let cuts = faults.into_iter().flat_map(|faults| &faults.cuts);
        // Replicas of different partitions have nothing to say to each other.
        let cuts = cuts.filter(|(from, to)| partition_of(*from).is_some_and(|own| Some(own) == partition_of(*to)));
        let cuts: OrderedSet<(ReplicaId, ReplicaId)> = cuts.copied().collect();
        let slow = faults.into_iter().flat_map(|faults| faults.slow.iter());
        let skews = faults.into_iter().flat_map(|faults| faults.skews.iter());
        NetworkDescription {
            latency_ms: [latency_min.as_ms(), latency_max.as_ms()],
            loss: share(loss_millionths),
            reorder: share(reorder_millionths),
            cuts: cuts
                .iter()
                .map(|(from, to)| CutDescription { from: *from, to: *to })
                .collect(),
            slow: slow
                .map(|(id, by)| SetDescription {
                    id: *id,
                    ms: by.as_ms(),
                })
                .collect(),
            clocks: skews
                .map(|(id, micros)| SetDescription {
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
