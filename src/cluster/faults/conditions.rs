//! Replicas that are down or paused, as others meet them.

use super::{Condition, Missing, Waiting};
use crate::cluster::Cluster;
use crate::cluster::message::{ActorId, ControlMessage, Message, PartitionId, ReplicaId, SequenceNumber};
use crate::cluster::runtime::trace::{DownReason, EventKind};
use crate::replica::{self, Election, Replica, Reply};
use std::collections::VecDeque;

impl Cluster {
    /// True if a replica handles messages.
    pub fn is_up(&self, id: ReplicaId) -> bool {
        !self.faults.conditions.contains_key(&id)
    }

    /// Hands a message to a replica that may be down, paused or behind.
    #[cold]
    #[inline(never)]
    pub(in crate::cluster) fn tell_replica_that_may_fail(&mut self, id: ReplicaId, from: ActorId, message: Message) {
        let now = self.runtime.now();
        let message = match message {
            Message::Control(ControlMessage::Tick) => return self.give_back_overdue(id),
            Message::Control(ControlMessage::GoOn) => return self.check_disk(id),
            Message::Replica(message) => message,
            _ => unreachable!("replicas understand their own words only"),
        };
        match self.faults.conditions.get_mut(&id) {
            Some(Condition::Down | Condition::Broken) => self.give_back(id, from, message),
            Some(Condition::Paused(inbox)) => {
                let is_request = message.is_request();
                inbox.push_back(Waiting {
                    since: now,
                    from,
                    message,
                });
                if is_request {
                    let after = self.runtime.timing().retry();
                    self.runtime
                        .set_timer(ActorId::Replica(id), after, ControlMessage::Tick.into());
                }
            }
            None => {
                self.watch_read(id, &message);
                let may_be_well =
                    matches!(&message, replica::Message::Election(word) if matches!(**word, Election::Heard { .. }));
                let applied = self.actor(id).map(Replica::applied);
                self.hand_to_replica(id, from, message.into());
                self.count_lag(id, applied);
                if !self.faults.behind.is_empty() {
                    self.note_if_caught_up(id);
                }
                if may_be_well {
                    self.calm_if_well(id);
                }
            }
        }
    }

    /// A replica that is down gives requests back; nobody waits for an answer to the rest.
    pub(in crate::cluster) fn give_back(&mut self, id: ReplicaId, to: ActorId, message: replica::Message) {
        if message.is_request() {
            let back = Reply::NotServed(Box::new(message));
            self.runtime.send(ActorId::Replica(id), to, back.into());
        }
    }

    /// Gives back the requests that have waited for a paused replica for too long, and those behind them from the same sender: a connection keeps
    /// its order.
    fn give_back_overdue(&mut self, id: ReplicaId) {
        let (now, patience) = (self.runtime.now(), self.runtime.timing().retry());
        let Some(Condition::Paused(inbox)) = self.faults.conditions.get_mut(&id) else {
            return;
        };
        let requests = inbox.iter().filter(|waiting| waiting.message.is_request());
        let overdue = requests.filter(|waiting| waiting.since + patience <= now);
        let senders: Vec<ActorId> = overdue.map(|waiting| waiting.from).collect();
        let is_overdue = |waiting: &Waiting| waiting.message.is_request() && senders.contains(&waiting.from);
        let (overdue, rest): (VecDeque<_>, VecDeque<_>) = std::mem::take(inbox).into_iter().partition(is_overdue);
        *inbox = rest;
        for waiting in overdue {
            self.give_back(id, waiting.from, waiting.message);
        }
    }

    /// A replica is not counted any more: its process ends, wherever it is. What has waited for it is given back.
    pub(in crate::cluster) fn dismiss(&mut self, id: ReplicaId) {
        self.part_from_others(id);
        self.end_condition(id, false);
        if let Some(place) = self.replicas.get_mut(id.0 as usize) {
            *place = None;
        }
        self.faults.damaged.remove(&id);
        self.faults.behind.remove(&id);
        self.faults.dismissed.insert(id);
    }

    /// A replica is back. If it lacks anything, it is noted when it has that.
    pub(super) fn expect_to_catch_up(&mut self, id: ReplicaId) {
        let Some(replica) = self.actor(id).filter(|replica| replica.has_rows()) else {
            return;
        };
        let most_advanced = self
            .partition(replica.partition())
            .and_then(|place| self.most_advanced(place));
        let last = most_advanced.map_or(SequenceNumber::ZERO, Replica::applied);
        let own = replica.applied();
        if own < last {
            let entries = last.0 - own.0;
            self.faults.behind.insert(id, Missing { last, entries });
        }
    }

    fn note_if_caught_up(&mut self, id: ReplicaId) {
        let Some(Missing { last, entries }) = self.faults.behind.get(&id).copied() else {
            return;
        };
        if self.actor(id).is_some_and(|replica| replica.applied() >= last) {
            self.faults.behind.remove(&id);
            let caught_up = EventKind::CaughtUp { missed: entries };
            self.runtime.note(ActorId::Replica(id), caught_up);
        }
    }

    /// A replica is gone, and its partition with it.
    pub(in crate::cluster) fn forget_faults(&mut self, id: ReplicaId, partition: PartitionId) {
        if let Some(Condition::Paused(inbox)) = self.faults.conditions.remove(&id) {
            // Requests that have waited for it need a response.
            for waiting in inbox {
                self.undeliverable(id, waiting.from, waiting.message);
            }
        }
        self.faults.damaged.remove(&id);
        self.unwatch(partition);
    }

    /// True if others have taken a replica's place.
    pub(in crate::cluster) fn is_dismissed(&self, id: ReplicaId) -> bool {
        self.faults.dismissed.contains(&id)
    }

    /// A replica reads its whole disk. If a block is damaged, nothing on it can be trusted: neither its log nor its promises.
    pub(super) fn check_disk(&mut self, id: ReplicaId) {
        if self.faults.damaged.remove(&id) {
            self.end_condition(id, false);
            self.faults.conditions.insert(id, Condition::Broken);
            if let Some(Some(replica)) = self.replicas.get_mut(id.0 as usize) {
                replica.crash();
            }
            self.note_down(id, DownReason::Corrupt);
        }
    }

    /// Ends a replica's condition. What has waited for it is delivered now if it goes on, and given back if it does not.
    pub(super) fn end_condition(&mut self, id: ReplicaId, goes_on: bool) {
        let Some(Condition::Paused(inbox)) = self.faults.conditions.remove(&id) else {
            return;
        };
        for waiting in inbox {
            if goes_on {
                self.tell_replica_that_may_fail(id, waiting.from, waiting.message.into());
            } else {
                self.give_back(id, waiting.from, waiting.message);
            }
        }
    }
}
