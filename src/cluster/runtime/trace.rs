//! The trace: a ring buffer of recent events, for users and tests. Nothing in the cluster reads it.

use crate::cluster::message::{ActorId, Ballot, PartitionId, ReplicaId, SequenceNumber};
use crate::cluster::topology::{SplitReason, Target};
use crate::error::ThrottlingReason;
use crate::replica;
use crate::table::{IndexName, TableName};
use crate::time::{Span, Time};
use crate::value::key::PartitionHash;
use std::collections::VecDeque;

/// Capacity of the trace.
pub const TRACE_EVENTS_MAX: usize = 1024;

/// An entry of the trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceEvent {
    /// When it occurred.
    pub at: Time,
    /// The actor that it concerns.
    pub actor: ActorId,
    /// What occurred.
    pub kind: EventKind,
}

/// Why a replica is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DownReason {
    /// Its process was killed.
    Killed,
    /// Its process was paused.
    Paused,
    /// Its disk is corrupt.
    Corrupt,
    /// Its zone was lost.
    Zone,
}

impl DownReason {
    /// The name in the JavaScript API.
    pub fn name(self) -> &'static str {
        match self {
            DownReason::Killed => "killed",
            DownReason::Paused => "paused",
            DownReason::Corrupt => "corrupt",
            DownReason::Zone => "zone",
        }
    }
}

/// A network partition, with its sides as the caller named them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut {
    /// The two sides.
    pub between: [Vec<Target>; 2],
    /// True if the second side still reaches the first.
    pub one_way: bool,
}

impl Cut {
    pub(in crate::cluster) fn new(from: &[Target], to: &[Target], one_way: bool) -> Box<Self> {
        let between = [from.to_vec(), to.to_vec()];
        Box::new(Cut { between, one_way })
    }
}

/// The type and details of an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// A replica reported a protocol event.
    Replica(replica::Event),
    /// The network lost a message to the actor.
    Lost {
        /// The message type.
        kind: &'static str,
    },
    /// The replica won an election.
    Elected {
        /// The previous leader.
        former: ReplicaId,
        /// The new ballot.
        ballot: Ballot,
        /// Time since the last message from the previous leader.
        took: Span,
        /// Requests that waited for the election.
        waited: u32,
    },
    /// The replica is sent a write that the previous leader did not acknowledge.
    Retried {
        /// The message type.
        kind: &'static str,
    },
    /// The replica went down.
    ReplicaDown {
        /// The cause.
        reason: DownReason,
    },
    /// The replica is up again.
    ReplicaUp,
    /// The partition lost its quorum.
    Unavailable {
        /// Members that are up.
        up: u32,
    },
    /// The partition regained its quorum.
    Available {
        /// Members that are up.
        up: u32,
    },
    /// The partition was split.
    Split {
        /// The new partitions.
        children: [PartitionId; 2],
        /// The first hash of the second child.
        at: PartitionHash,
        /// The cause.
        reason: SplitReason,
    },
    /// The replica replaced another as a member.
    ReplicaReplaced {
        /// The former member.
        replaced: ReplicaId,
    },
    /// A log-only replica has received all rows.
    ReplicaCopied,
    /// A replica that was down or unreachable has caught up.
    CaughtUp {
        /// Log entries that it had missed.
        missed: u64,
    },
    /// A network partition began.
    Cut(Box<Cut>),
    /// A network partition ended. With `None` all of them did, as did all link delays and clock skew.
    Healed(Option<Box<Cut>>),
    /// The partition is healthy and quiescent again.
    Quiescent,
    /// A message arrived. Only at [`TraceLevel::Messages`].
    Received {
        /// The message type.
        kind: &'static str,
        /// The sender.
        from: ActorId,
    },
    /// A message arrived for an actor that no longer exists.
    Undeliverable {
        /// The message type.
        kind: &'static str,
    },
    /// A table was created.
    TableCreated(TableName),
    /// A table was deleted.
    TableDeleted(TableName),
    /// The backfill of a GSI or vector index finished.
    IndexBackfilled {
        /// The table.
        table: TableName,
        /// The index.
        index: IndexName,
    },
    /// A follower served a read without having applied everything that its leader has committed.
    StaleRead {
        /// The leader.
        leader: ReplicaId,
        /// The leader's commit index.
        committed: SequenceNumber,
        /// The follower's applied index.
        applied: SequenceNumber,
    },
    /// A request was throttled, in whole or in part.
    Throttled(Box<ThrottlingReason>),
}

/// Which events are traced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TraceLevel {
    /// Unusual events.
    #[default]
    Events,
    /// Also every message delivery.
    Messages,
}

/// The most recent events.
#[derive(Clone, Debug, Default)]
pub struct Trace {
    events: VecDeque<TraceEvent>,
    pub(super) level: TraceLevel,
    total: u64,
}

impl Trace {
    /// Appends an event, evicting the oldest if the buffer is full.
    pub fn record(&mut self, event: TraceEvent) {
        if self.events.len() == TRACE_EVENTS_MAX {
            self.events.pop_front();
        }
        self.events.push_back(event);
        self.total += 1;
    }
    /// Evicts all events.
    pub(super) fn clear(&mut self) {
        self.events = VecDeque::new();
    }
    /// The retained events, oldest first.
    pub fn events(&self) -> impl ExactSizeIterator<Item = &TraceEvent> {
        self.events.iter()
    }
    /// Number of events ever recorded.
    pub fn total(&self) -> u64 {
        self.total
    }
}
