//! Injected faults of links and clocks, which the runtime applies.

use crate::cluster::message::{ActorId, ReplicaId};
use crate::ordered::OrderedMap;
use crate::time::{Span, Time};

/// Empty while all partitions are quiescent.
#[derive(Clone, Debug, Default)]
pub struct LinkFaults {
    /// Directed links that drop every message.
    pub cuts: Vec<(ReplicaId, ReplicaId)>,
    /// Extra latency of messages to and from a replica.
    pub delays: OrderedMap<ReplicaId, Span>,
    /// Clock skew in microseconds.
    pub skews: OrderedMap<ReplicaId, i64>,
}

impl LinkFaults {
    pub fn is_empty(&self) -> bool {
        self.cuts.is_empty() && self.delays.is_empty() && self.skews.is_empty()
    }
    pub fn cuts(&self, from: ActorId, to: ActorId) -> bool {
        match (from, to) {
            (ActorId::Replica(from), ActorId::Replica(to)) => self.cuts.contains(&(from, to)),
            _ => false,
        }
    }
    pub fn delay(&self, from: ActorId, to: ActorId) -> Span {
        let of = |actor| match actor {
            ActorId::Replica(id) if from != to => self.delays.get(&id).copied().unwrap_or_default(),
            _ => Span::ZERO,
        };
        of(from) + of(to)
    }
    pub fn clock_of(&self, id: ReplicaId, now: Time) -> Time {
        let skew = self.skews.get(&id).copied().unwrap_or_default();
        Time::from_micros(now.micros().saturating_add_signed(skew))
    }
    /// True if any fault involves the replica's links or clock.
    pub fn affects(&self, id: ReplicaId) -> bool {
        let is_cut = self.cuts.iter().any(|(from, to)| *from == id || *to == id);
        is_cut || self.delays.contains_key(&id) || self.skews.contains_key(&id)
    }
}
