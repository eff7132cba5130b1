//! The trace in the words of callers: `db.cluster.trace()` and `db.cluster.on()`.

use crate::cluster::Cluster;
use crate::cluster::faults::Target;
use crate::cluster::message::{ActorId, PartitionId, ReplicaId, SequenceNumber};
use crate::cluster::runtime::trace::{EventKind, TraceEvent};
use crate::replica::{Event, Replica};
use serde::Serialize;

/// A part of the trace.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct EventLog {
    /// How much was ever noted: where to go on from.
    pub noted: u64,
    /// Notes that are kept, oldest first.
    pub notes: Vec<EventDescription>,
}

/// A note. Which members there are depends on what happened.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct EventDescription {
    /// What happened.
    pub event: &'static str,
    /// When, in milliseconds since the epoch.
    pub at: f64,
    /// What kind of actor it happened to.
    pub actor: &'static str,
    /// Which of that kind.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<u32>,
    /// The partition that a replica belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<PartitionId>,
    /// The table.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub table: Option<String>,
    /// The index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<String>,
    /// Committed by the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub committed: Option<SequenceNumber>,
    /// Applied by the replica.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub applied: Option<SequenceNumber>,
    /// The kind of a message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<&'static str>,
    /// Why something was throttled, or a replica is down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The zone of a replica that is down, or up again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The replica that leads now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<ReplicaId>,
    /// The replica that led before.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub former: Option<ReplicaId>,
    /// Which leadership of the partition it is, counted from one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ballot: Option<u32>,
    /// For an election: how many requests waited for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waited: Option<u32>,
    /// For an election: the milliseconds since the former leader was heard.
    #[serde(rename = "tookMs", skip_serializing_if = "Option::is_none")]
    pub took_ms: Option<f64>,
    /// The partitions that have taken the place of another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub children: Option<[PartitionId; 2]>,
    /// The first hash of the second of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The replica in whose place another is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaced: Option<ReplicaId>,
    /// The other.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<ReplicaId>,
    /// How many members of a partition are up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub up: Option<u32>,
    /// How many log entries a replica lacked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missed: Option<u64>,
    /// Between which replicas links are cut or whole again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub between: Option<[Vec<TargetDescription>; 2]>,
    /// True if the second ones still reach the first.
    #[serde(rename = "oneWay", skip_serializing_if = "Option::is_none")]
    pub one_way: Option<bool>,
}

/// What a fault is about, as callers name it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum TargetDescription {
    /// A replica.
    Replica(ReplicaId),
    /// A zone.
    Named(String),
}

impl Cluster {
    /// What was noted after the first `after` notes, as far as it is kept.
    pub fn event_log(&self, after: u64) -> EventLog {
        let trace = self.trace();
        let noted = trace.noted();
        let kept = trace.notes().len();
        let wanted = usize::try_from(noted.saturating_sub(after)).unwrap_or(usize::MAX);
        let notes = trace.notes().skip(kept.saturating_sub(wanted));
        let notes = notes.filter(|note| helps_callers(&note.happened));
        EventLog {
            noted,
            notes: notes.map(|note| self.describe_note(note)).collect(),
        }
    }

    fn describe_note(&self, note: &TraceEvent) -> EventDescription {
        let (actor, id) = match note.happened {
            EventKind::Cut(_) | EventKind::Healed(_) => ("network", None),
            _ => name_of(note.actor),
        };
        let replica = match note.actor {
            ActorId::Replica(id) => self.actor(id),
            ActorId::Router
            | ActorId::Admin
            | ActorId::Propagator(_)
            | ActorId::ShardChain(_)
            | ActorId::Sweeper(_)
            | ActorId::Coordinator => None,
        };
        let partition = match note.happened {
            // The one that was split is gone.
            EventKind::Split { children, .. } => Some(children[0]),
            _ => replica.map(Replica::partition),
        };
        // It may have been split since.
        let descendants = partition.map_or_else(Vec::new, |partition| self.layout().descendants(partition));
        let place = descendants.first().and_then(|heir| self.place_of(heir.id));
        let names = place.and_then(|(place, _)| self.names(place));
        let (table, index) = names.map_or((None, None), |(table, index)| (Some(table), index));
        let has_zone = matches!(
            note.happened,
            EventKind::ReplicaDown { .. }
                | EventKind::ReplicaUp
                | EventKind::ReplicaReplaced { .. }
                | EventKind::CaughtUp { .. }
                | EventKind::StaleRead { .. }
        );
        let own = EventDescription {
            event: event_of(&note.happened),
            at: note.at.as_ms(),
            actor,
            id,
            partition: replica.map(Replica::partition),
            table,
            index,
            zone: replica.filter(|_| has_zone).map(|replica| zone_name(replica.zone())),
            ..EventDescription::default()
        };
        add_particulars(own, &note.happened)
    }
}

/// The letter by which callers know a zone.
pub(in crate::cluster) fn zone_name(zone: u8) -> String {
    char::from(b'a' + zone).to_string()
}

fn describe_target(target: &Target) -> TargetDescription {
    match target {
        Target::Replica(id) => TargetDescription::Replica(*id),
        Target::Zone(zone) => TargetDescription::Named(zone_name(*zone)),
        Target::Coordinator => TargetDescription::Named("coordinator".to_owned()),
        Target::All => TargetDescription::Named("all".to_owned()),
    }
}

fn name_of(actor: ActorId) -> (&'static str, Option<u32>) {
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

/// False for the steps of an election that only tell its own tests something.
fn helps_callers(happened: &EventKind) -> bool {
    let EventKind::Replica(event) = happened else {
        return true;
    };
    !matches!(
        event,
        Event::AdoptedLog { .. } | Event::GaveUp { .. } | Event::Recognised { .. }
    )
}

fn event_of(happened: &EventKind) -> &'static str {
    match happened {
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
        EventKind::Calm => "recovered",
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
        EventKind::IndexFilled { .. } => "indexFilled",
        EventKind::StaleRead { .. } => "staleRead",
        EventKind::Throttled(_) => "throttled",
    }
}

fn add_particulars(note: EventDescription, happened: &EventKind) -> EventDescription {
    let named = |name: &str| Some(name.to_owned());
    match happened {
        EventKind::Replica(
            Event::StaleBallot { ballot } | Event::SteppedDown { ballot } | Event::LeaderLost { ballot },
        ) => EventDescription {
            ballot: Some(ballot.round()),
            ..note
        },
        EventKind::Replica(_)
        | EventKind::ReplicaUp
        | EventKind::ReplicaCopied
        | EventKind::Calm
        | EventKind::Healed(None) => note,
        EventKind::CaughtUp { missed } => EventDescription {
            missed: Some(*missed),
            ..note
        },
        EventKind::Cut(cut) | EventKind::Healed(Some(cut)) => EventDescription {
            between: Some(
                cut.between
                    .each_ref()
                    .map(|targets| targets.iter().map(describe_target).collect()),
            ),
            one_way: cut.one_way.then_some(true),
            ..note
        },
        EventKind::Split { children, at, reason } => EventDescription {
            children: Some(*children),
            from: Some(format!("{:016x}", at.0)),
            reason: named(reason.name()),
            ..note
        },
        EventKind::ReplicaReplaced { replaced } => EventDescription {
            replaced: Some(*replaced),
            by: note.id.map(ReplicaId),
            ..note
        },
        EventKind::ReplicaDown { reason } => EventDescription {
            reason: named(reason.name()),
            ..note
        },
        EventKind::Unavailable { up } | EventKind::Available { up } => EventDescription { up: Some(*up), ..note },
        EventKind::Elected {
            former,
            ballot,
            took,
            waited,
        } => EventDescription {
            waited: Some(*waited),
            leader: note.id.map(ReplicaId),
            former: Some(*former),
            ballot: Some(ballot.round()),
            took_ms: Some(took.as_ms()),
            ..note
        },
        EventKind::Lost { kind }
        | EventKind::Received { kind, .. }
        | EventKind::Undeliverable { kind }
        | EventKind::Retried { kind } => EventDescription {
            message: Some(kind),
            ..note
        },
        EventKind::TableCreated(table) | EventKind::TableDeleted(table) => EventDescription {
            table: named(table.as_str()),
            ..note
        },
        EventKind::IndexFilled { table, index } => EventDescription {
            table: named(table.as_str()),
            index: named(index.as_str()),
            ..note
        },
        EventKind::StaleRead {
            leader,
            committed,
            applied,
        } => EventDescription {
            leader: Some(*leader),
            committed: Some(*committed),
            applied: Some(*applied),
            ..note
        },
        EventKind::Throttled(reason) => EventDescription {
            table: named(&reason.table),
            index: reason.index.clone(),
            reason: Some(reason.name()),
            ..note
        },
    }
}
