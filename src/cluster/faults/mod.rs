//! Faults: what a user, a test or the simulator makes go wrong. Nothing here can lose what was acknowledged.
//!
//! Replicas can be down or paused; links between them can be cut or slow; clocks can stand apart. All faults go through one door: before
//! one takes effect, the partitions that it touches are [watched](Cluster::touch). When a partition is well again, it becomes calm.

mod conditions;
mod control;
mod find;
mod links;
mod watch;

pub use control::{SplitError, Target, UnknownTarget};
pub use find::{KeyValues, LeaderLookupError, RecoveryStatus};
pub(super) use links::LinkFaults;

use super::message::{ActorId, PartitionId, ReplicaId, SequenceNumber};
use crate::ordered::{OrderedMap, OrderedSet};
use crate::replica::Message;
use crate::time::Time;
use std::collections::VecDeque;

/// What is wrong with replicas.
#[derive(Clone, Debug, Default)]
pub(super) struct Faults {
    /// Partitions that a fault touches, or may have touched.
    watched: OrderedSet<PartitionId>,
    /// Replicas that are not up.
    conditions: OrderedMap<ReplicaId, Condition>,
    /// Replicas whose disk has a damaged block that nobody has noticed.
    damaged: OrderedSet<ReplicaId>,
    /// Replicas that have come back and lack something that was committed meanwhile.
    behind: OrderedMap<ReplicaId, Missing>,
    /// Replicas that others have replaced. Callers may still know their names.
    dismissed: OrderedSet<ReplicaId>,
}

/// A replica that is not up.
#[derive(Clone, Debug)]
enum Condition {
    /// The process is gone, its disk is there.
    Down,
    /// The process is gone, and so is its disk.
    Broken,
    /// It handles nothing; messages wait.
    Paused(VecDeque<Waiting>),
}

/// What a replica lacks that has come back.
#[derive(Clone, Copy, Debug)]
struct Missing {
    /// Up to here.
    last: SequenceNumber,
    /// So many log entries.
    entries: u64,
}

/// A message that waits for a paused replica.
#[derive(Clone, Debug)]
struct Waiting {
    since: Time,
    from: ActorId,
    message: Message,
}
