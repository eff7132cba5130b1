//! Connects a replica to the runtime.

use super::Runtime;
use super::trace::{EventKind, TraceLevel};
use crate::cluster::message::{ActorId, Message, ReplicaId};
use crate::features::Feature;
use crate::replica::{self, Election, Entry, Event, Got, Outbox, PartitionId, Reply, Timing, ToLeader};
use crate::request::plan::{Fence, Write};
use crate::time::{Span, Time};
use std::rc::Rc;

/// The runtime as one replica sees it.
pub struct ReplicaOutbox<'a> {
    id: ReplicaId,
    runtime: &'a mut Runtime,
}

impl Runtime {
    #[inline]
    pub fn outbox(&mut self, id: ReplicaId) -> ReplicaOutbox<'_> {
        ReplicaOutbox { id, runtime: self }
    }
}

impl Outbox for ReplicaOutbox<'_> {
    #[inline]
    fn tell(&mut self, to: ActorId, message: replica::Message) {
        self.runtime
            .send(ActorId::Replica(self.id), to, Message::Replica(message));
    }
    #[inline]
    fn got(&mut self, to: ActorId, got: Got) {
        self.runtime.send(ActorId::Replica(self.id), to, Message::Got(got));
    }
    #[inline]
    fn reply(&mut self, to: ActorId, reply: Reply) {
        self.runtime.send(ActorId::Replica(self.id), to, Message::Reply(reply));
    }
    fn tick(&mut self) -> bool {
        match self.runtime.network().retransmission() {
            Some(after) => {
                let actor = ActorId::Replica(self.id);
                self.runtime.set_timer(actor, after, ToLeader::Tick.into());
                true
            }
            None => false,
        }
    }
    fn stall(&mut self, from: ActorId, message: replica::Message) {
        self.runtime.stall(from, ActorId::Replica(self.id), message.into());
    }
    fn trace(&mut self, event: Event) {
        let actor = ActorId::Replica(self.id);
        self.runtime.record(actor, EventKind::Replica(event));
    }
    fn clock(&self) -> Time {
        self.runtime.clock_of(self.id)
    }
    fn collection_bytes_max(&self) -> u64 {
        self.runtime.collection_bytes_max
    }
    fn timing(&self) -> Timing {
        self.runtime.timing()
    }
    fn alarm(&mut self, after: Span, number: u32) {
        let alarm = replica::Message::Election(Box::new(Election::Alarm { number }));
        self.runtime.set_timer(ActorId::Replica(self.id), after, alarm.into());
    }
    #[inline]
    fn committed(&mut self, partition: PartitionId, entry: &Rc<Entry>) {
        if Feature::GlobalTables.is_built() && self.runtime.commits.is_recording() {
            self.runtime.commits.record(partition, entry);
        }
    }
    fn holds(&self, fence: Fence, write: &Write) -> bool {
        self.runtime.commits.holds(write.table.id, &write.key.bytes, fence)
    }
    fn shows_logs(&self) -> bool {
        self.runtime.trace().level == TraceLevel::Messages
    }
    fn is_slow(&self) -> bool {
        !self.runtime.is_instant()
    }
}
