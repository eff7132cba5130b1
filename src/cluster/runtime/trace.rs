//! The trace: a list of the latest events, of limited length, for people and tests. Nothing in the cluster reads it.

use crate::cluster::faults::Target;
use crate::cluster::message::{ActorId, Ballot, PartitionId, ReplicaId, SequenceNumber};
use crate::error::ThrottlingReason;
use crate::replica;
use crate::table::{IndexName, TableName};
use crate::time::{Span, Time};
use crate::value::key::PartitionHash;
use std::collections::VecDeque;

/// Most notes kept.
pub const TRACE_EVENTS_MAX: usize = 1024;

/// Something that happened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceEvent {
    /// When.
    pub at: Time,
    /// To whom.
    pub actor: ActorId,
    /// What.
    pub happened: EventKind,
}

/// Why a partition is split.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SplitReason {
    /// Somebody has asked for it.
    Manual,
    /// It holds too much.
    Size,
    /// It is read too often.
    Reads,
    /// It is written too often.
    Writes,
    /// Its table is to take more than its partitions can.
    WarmThroughput,
}

impl SplitReason {
    /// As callers know it.
    pub fn name(self) -> &'static str {
        match self {
            SplitReason::Manual => "asked",
            SplitReason::Size => "size",
            SplitReason::Reads => "reads",
            SplitReason::Writes => "writes",
            SplitReason::WarmThroughput => "warmThroughput",
        }
    }
}

/// Why a replica is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DownReason {
    /// Its process was ended.
    Killed,
    /// Its process was paused.
    Paused,
    /// A block of its disk is damaged.
    Corrupt,
    /// Its zone was lost.
    Zone,
}

impl DownReason {
    /// As callers know it.
    pub fn name(self) -> &'static str {
        match self {
            DownReason::Killed => "killed",
            DownReason::Paused => "paused",
            DownReason::Corrupt => "corrupt",
            DownReason::Zone => "zone",
        }
    }
}

/// Replicas between which links are cut or whole again, as whoever asked for it has named them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut {
    /// Some, and others.
    pub between: [Vec<Target>; 2],
    /// True if the others still reach the first.
    pub one_way: bool,
}

/// What can happen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// A replica noticed something.
    Replica(replica::Event),
    /// The network lost a message on its way to the actor.
    Lost {
        /// What kind of message.
        kind: &'static str,
    },
    /// A replica leads its partition from now on.
    Elected {
        /// Who led before.
        former: ReplicaId,
        /// Its ballot.
        ballot: Ballot,
        /// How long ago the leader before it was heard.
        took: Span,
        /// How many requests waited for it.
        waited: u32,
    },
    /// The replica gets a write that an earlier leader was sent and has not answered.
    Retried {
        /// What kind of message.
        kind: &'static str,
    },
    /// A replica handles nothing any more.
    ReplicaDown {
        /// Why.
        reason: DownReason,
    },
    /// A replica handles messages again.
    ReplicaUp,
    /// Too few members of a partition are up for a leader.
    Unavailable {
        /// How many are.
        up: u32,
    },
    /// Enough members of a partition are up for a leader.
    Available {
        /// How many are.
        up: u32,
    },
    /// Two partitions have taken the place of one.
    Split {
        /// The two.
        children: [PartitionId; 2],
        /// The first hash of the second.
        at: PartitionHash,
        /// Why.
        reason: SplitReason,
    },
    /// A replica is counted in place of another.
    ReplicaReplaced {
        /// The other.
        replaced: ReplicaId,
    },
    /// A replica that held the log only has all rows.
    ReplicaCopied,
    /// A replica that was down or cut off has what was committed meanwhile.
    CaughtUp {
        /// How many log entries it lacked.
        missed: u64,
    },
    /// Nothing arrives any more between some replicas and others.
    Cut(Box<Cut>),
    /// Links are whole again: between some replicas and others, or all. Then no replica is slow and no clock wrong, either.
    Healed(Option<Box<Cut>>),
    /// Nothing is wrong with a partition any more.
    Calm,
    /// A message arrived. Only noted when every message is traced.
    Received {
        /// What kind of message.
        kind: &'static str,
        /// Who sent it.
        from: ActorId,
    },
    /// A message was for an actor that is gone.
    Undeliverable {
        /// What kind of message.
        kind: &'static str,
    },
    /// A table was made.
    TableCreated(TableName),
    /// A table was dropped.
    TableDeleted(TableName),
    /// A global or vector index is complete.
    IndexFilled {
        /// The table.
        table: TableName,
        /// The index.
        index: IndexName,
    },
    /// A replica answers a read from rows that are behind what its leader has committed.
    StaleRead {
        /// The replica that leads.
        leader: ReplicaId,
        /// What it has committed.
        committed: SequenceNumber,
        /// What the replica has applied.
        applied: SequenceNumber,
    },
    /// Something of a request was throttled.
    Throttled(Box<ThrottlingReason>),
}

/// How much is noted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TraceLevel {
    /// What is out of the ordinary.
    #[default]
    Events,
    /// Every message as well.
    Messages,
}

/// The ring.
#[derive(Clone, Debug, Default)]
pub struct Trace {
    notes: VecDeque<TraceEvent>,
    /// How much is noted.
    pub detail: TraceLevel,
    noted: u64,
}

impl Trace {
    /// Notes something; the oldest note gives way.
    pub fn note(&mut self, note: TraceEvent) {
        if self.notes.len() == TRACE_EVENTS_MAX {
            self.notes.pop_front();
        }
        self.notes.push_back(note);
        self.noted += 1;
    }
    /// What is kept, oldest first.
    pub fn notes(&self) -> impl ExactSizeIterator<Item = &TraceEvent> {
        self.notes.iter()
    }
    /// How much was ever noted.
    pub fn noted(&self) -> u64 {
        self.noted
    }
}
