//! The event log: the trace as `db.cluster.trace()` and `db.cluster.on()` present it.

use super::{Inspector, zone_name};
use crate::cluster::message::{ActorId, PartitionId, ReplicaId, SequenceNumber};
use crate::cluster::runtime::trace::{EventKind, TraceEvent};
use crate::cluster::topology::Target;
use crate::replica::{Event, Replica};
use serde::Serialize;

/// A suffix of the trace.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct EventLog {
    /// Number of events ever recorded: the cursor for the next call.
    #[serde(rename = "noted")]
    pub total: u64,
    /// The events, oldest first.
    #[serde(rename = "notes")]
    pub events: Vec<EventDescription>,
}

/// An event. Which fields are present depends on its type.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct EventDescription {
    /// The event type.
    pub event: &'static str,
    /// Milliseconds since the epoch.
    pub at: f64,
    /// The kind of actor that it concerns.
    pub actor: &'static str,
    /// The actor's id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<u32>,
    /// The replica's partition.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<PartitionId>,
    /// The table.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub table: Option<String>,
    /// The index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<String>,
    /// The leader's commit index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub committed: Option<SequenceNumber>,
    /// The replica's applied index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub applied: Option<SequenceNumber>,
    /// The message type.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<&'static str>,
    /// The cause of throttling, an outage or a split.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The replica's zone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The current leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<ReplicaId>,
    /// The previous leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub former: Option<ReplicaId>,
    /// The ballot, starting at one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ballot: Option<u32>,
    /// Requests that waited for the election.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waited: Option<u32>,
    /// Time from the previous leader's last message to the election.
    #[serde(rename = "tookMs", skip_serializing_if = "Option::is_none")]
    pub took_ms: Option<f64>,
    /// The children of a split.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub children: Option<[PartitionId; 2]>,
    /// The first hash of the second child.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The replica that was replaced.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaced: Option<ReplicaId>,
    /// Its replacement.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<ReplicaId>,
    /// Members of the partition that are up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub up: Option<u32>,
    /// Log entries that the replica had missed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missed: Option<u64>,
    /// The two sides of a network partition.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub between: Option<[Vec<TargetDescription>; 2]>,
    /// True if the second side still reaches the first.
    #[serde(rename = "oneWay", skip_serializing_if = "Option::is_none")]
    pub one_way: Option<bool>,
}

/// The target of a fault, as callers name it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum TargetDescription {
    /// A replica.
    Replica(ReplicaId),
    /// A zone, `coordinator` or `all`.
    Named(String),
}

impl Inspector<'_> {
    /// The retained events, except the first `after` ever recorded.
    pub fn event_log(&self, after: u64) -> EventLog {
        let trace = self.runtime.trace();
        let total = trace.total();
        let retained = trace.events().len();
        let wanted = usize::try_from(total.saturating_sub(after)).unwrap_or(usize::MAX);
        let events = trace.events().skip(retained.saturating_sub(wanted));
        let events = events.filter(|event| is_public(&event.kind));
        EventLog {
            total,
            events: events.map(|event| self.describe_event(event)).collect(),
        }
    }

    fn describe_event(&self, event: &TraceEvent) -> EventDescription {
        let (actor, id) = match event.kind {
            EventKind::Cut(_) | EventKind::Healed(_) => ("network", None),
            _ => actor_name(event.actor),
        };
        let replica = match event.actor {
            ActorId::Replica(id) => self.replicas.get(id),
            ActorId::Router
            | ActorId::Admin
            | ActorId::Propagator(_)
            | ActorId::ShardChain(_)
            | ActorId::Sweeper(_)
            | ActorId::Coordinator => None,
        };
        let partition = match event.kind {
            // The parent no longer exists.
            EventKind::Split { children, .. } => Some(children[0]),
            _ => replica.map(Replica::partition),
        };
        // The partition may have been split since.
        let descendants = partition.map_or_else(Vec::new, |partition| self.admin.layout().descendants(partition));
        let place = descendants
            .first()
            .and_then(|descendant| self.admin.layout().find(descendant.id));
        let names = place.and_then(|(place, _)| self.names(place));
        let (table, index) = names.map_or((None, None), |(table, index)| (Some(table), index));
        let has_zone = matches!(
            event.kind,
            EventKind::ReplicaDown { .. }
                | EventKind::ReplicaUp
                | EventKind::ReplicaReplaced { .. }
                | EventKind::CaughtUp { .. }
                | EventKind::StaleRead { .. }
        );
        let mut description = EventDescription {
            event: type_name(&event.kind),
            at: event.at.as_ms(),
            actor,
            id,
            partition: replica.map(Replica::partition),
            table,
            index,
            zone: replica.filter(|_| has_zone).map(|replica| zone_name(replica.zone())),
            ..EventDescription::default()
        };
        description.add_details(&event.kind);
        description
    }
}

fn describe_target(target: &Target) -> TargetDescription {
    match target {
        Target::Replica(id) => TargetDescription::Replica(*id),
        Target::Zone(zone) => TargetDescription::Named(zone_name(*zone)),
        Target::Coordinator => TargetDescription::Named("coordinator".to_owned()),
        Target::All => TargetDescription::Named("all".to_owned()),
    }
}

fn actor_name(actor: ActorId) -> (&'static str, Option<u32>) {
    match actor {
        ActorId::Router => ("router", None),
        ActorId::Admin => ("admin", None),
        ActorId::Coordinator => ("coordinator", None),
        ActorId::Replica(id) => ("replica", Some(id.0)),
        ActorId::Propagator(id) => ("propagator", Some(id.0)),
        ActorId::ShardChain(id) => ("lineage", Some(id.0)),
        ActorId::Sweeper(id) => ("sweeper", Some(id.0)),
    }
}

/// False for the internal steps of an election, which only tests use.
fn is_public(kind: &EventKind) -> bool {
    let EventKind::Replica(event) = kind else {
        return true;
    };
    !matches!(
        event,
        Event::AdoptedLog { .. } | Event::GaveUp { .. } | Event::Recognised { .. }
    )
}

fn type_name(kind: &EventKind) -> &'static str {
    match kind {
        EventKind::Replica(Event::StaleBallot { .. }) => "staleBallot",
        EventKind::Replica(Event::SteppedDown { .. }) => "steppedDown",
        EventKind::Replica(Event::LogGap { .. }) => "logGap",
        EventKind::Replica(Event::IndexGap { .. }) => "indexGap",
        EventKind::Replica(Event::SentAgain { .. }) => "sentAgain",
        EventKind::Replica(Event::LeaderLost { .. }) => "leaderLost",
        EventKind::Replica(Event::AdoptedLog { .. }) => "logAdopted",
        EventKind::Replica(Event::GaveUp { .. }) => "candidateGaveUp",
        EventKind::Replica(Event::Recognised { .. }) => "writeRecognised",
        EventKind::Elected { .. } => "election",
        EventKind::Retried { .. } => "requestRetried",
        EventKind::ReplicaDown { .. } => "replicaDown",
        EventKind::ReplicaUp => "replicaUp",
        EventKind::Unavailable { .. } => "unavailable",
        EventKind::Available { .. } => "available",
        EventKind::Quiescent => "recovered",
        EventKind::Split { .. } => "split",
        EventKind::ReplicaReplaced { .. } => "replicaReplaced",
        EventKind::ReplicaCopied => "replicaCopied",
        EventKind::CaughtUp { .. } => "caughtUp",
        EventKind::Cut(_) => "cut",
        EventKind::Healed(_) => "healed",
        EventKind::Lost { .. } => "messageLost",
        EventKind::Received { .. } => "messageReceived",
        EventKind::Undeliverable { .. } => "undeliverable",
        EventKind::TableCreated(_) => "tableCreated",
        EventKind::TableDeleted(_) => "tableDeleted",
        EventKind::IndexBackfilled { .. } => "indexFilled",
        EventKind::StaleRead { .. } => "staleRead",
        EventKind::Throttled(_) => "throttled",
    }
}

impl EventDescription {
    fn add_details(&mut self, kind: &EventKind) {
        let string = |name: &str| Some(name.to_owned());
        match kind {
            EventKind::Replica(
                Event::StaleBallot { ballot } | Event::SteppedDown { ballot } | Event::LeaderLost { ballot },
            ) => self.ballot = Some(ballot.round()),
            EventKind::Replica(_)
            | EventKind::ReplicaUp
            | EventKind::ReplicaCopied
            | EventKind::Quiescent
            | EventKind::Healed(None) => {}
            EventKind::CaughtUp { missed } => self.missed = Some(*missed),
            EventKind::Cut(cut) | EventKind::Healed(Some(cut)) => {
                let sides = cut.between.each_ref();
                self.between = Some(sides.map(|targets| targets.iter().map(describe_target).collect()));
                self.one_way = cut.one_way.then_some(true);
            }
            EventKind::Split { children, at, reason } => {
                self.children = Some(*children);
                self.from = Some(format!("{:016x}", at.0));
                self.reason = string(reason.name());
            }
            EventKind::ReplicaReplaced { replaced } => {
                self.replaced = Some(*replaced);
                self.by = self.id.map(ReplicaId);
            }
            EventKind::ReplicaDown { reason } => self.reason = string(reason.name()),
            EventKind::Unavailable { up } | EventKind::Available { up } => self.up = Some(*up),
            EventKind::Elected {
                former,
                ballot,
                took,
                waited,
            } => {
                self.waited = Some(*waited);
                self.leader = self.id.map(ReplicaId);
                self.former = Some(*former);
                self.ballot = Some(ballot.round());
                self.took_ms = Some(took.as_ms());
            }
            EventKind::Lost { kind }
            | EventKind::Received { kind, .. }
            | EventKind::Undeliverable { kind }
            | EventKind::Retried { kind } => self.message = Some(kind),
            EventKind::TableCreated(table) | EventKind::TableDeleted(table) => self.table = string(table.as_str()),
            EventKind::IndexBackfilled { table, index } => {
                self.table = string(table.as_str());
                self.index = string(index.as_str());
            }
            EventKind::StaleRead {
                leader,
                committed,
                applied,
            } => {
                self.leader = Some(*leader);
                self.committed = Some(*committed);
                self.applied = Some(*applied);
            }
            EventKind::Throttled(reason) => {
                self.table = string(&reason.table);
                self.index = reason.index.clone();
                self.reason = Some(reason.name());
            }
        }
    }
}
