//! Delivers each message to its actor, and does in the cluster what the admin actor asks for.

use super::Cluster;
use super::admin::{Effect, Output};
use super::consumers::propagator::Propagator;
use super::consumers::stream::{StreamMessage, boundary};
use super::message::{
    ActorId, Ballot, ControlMessage, Envelope, Message, PropagatorId, ReplicaId, ShardChainId, SweeperId,
    TransactionMessage,
};
use super::router;
use super::runtime::Runtime;
use super::runtime::trace::{DownReason, EventKind, TraceLevel};
use crate::replica::{self, Election, Event, Got, Outbox, Reply, RoleName, Timing, ToAdmin, ToLeader};
use crate::time::{Span, Time};

impl Cluster {
    /// Hands a message to the actor it is for.
    pub(super) fn deliver(&mut self, envelope: Envelope) {
        let Envelope { from, to, message } = envelope;
        match to {
            ActorId::Replica(id) => self.tell_replica(id, from, message),
            ActorId::Router => match message {
                Message::Got(got) => self.router.on_got(got, &mut self.runtime),
                Message::Reply(reply) => self.router.on_reply(from, reply, &mut self.runtime),
                Message::Control(message) => self.router.on_control(message, &mut self.runtime),
                Message::Stream(message) => self.router.on_stream(message, &mut self.runtime),
                Message::Transaction(message) => self.router.on_transaction(message, &mut self.runtime),
                Message::Replica(_) | Message::Moved(_) | Message::Halved(_) => {
                    unreachable!("this is not for the router")
                }
            },
            ActorId::Coordinator => match message {
                Message::Reply(reply) => self.coordinator.on_reply(reply, &mut self.runtime),
                Message::Transaction(message) => self.coordinator.on_transaction(message, &mut self.runtime),
                Message::Moved(route) => self.coordinator.on_moved(route, &mut self.runtime),
                Message::Halved(halves) => self.coordinator.on_split(halves, &mut self.runtime),
                Message::Control(ControlMessage::Tick) => self.coordinator.on_tick(&mut self.runtime),
                Message::Replica(_) | Message::Got(_) | Message::Control(_) | Message::Stream(_) => {
                    unreachable!("this is not for the coordinator");
                }
            },
            ActorId::Propagator(id) => self.tell_propagator(id, from, message),
            ActorId::ShardChain(id) => self.tell_lineage(id, from, message),
            ActorId::Sweeper(id) => self.tell_sweeper(id, message),
            ActorId::Admin => self.tell_admin(from, message),
        }
    }

    #[inline]
    fn tell_replica(&mut self, id: ReplicaId, from: ActorId, message: Message) {
        if self.runtime.is_instant() {
            self.hand_to_replica(id, from, message);
        } else {
            self.tell_replica_that_may_fail(id, from, message);
        }
    }

    #[inline]
    pub(super) fn hand_to_replica(&mut self, id: ReplicaId, from: ActorId, message: Message) {
        let Message::Replica(message) = message else {
            // The timer of a fault that is over.
            return;
        };
        if self.backups.is_due(self.runtime.now()) {
            super::backup::close_second(self);
        }
        let handler = self.handler(id, &message);
        match self.replicas.get_mut(handler.0 as usize) {
            Some(Some(replica)) => {
                let mut out = ReplicaOutbox {
                    id,
                    runtime: &mut self.runtime,
                };
                let before = replica.applied();
                replica.handle(from, message, &mut out);
                if replica.applied() != before && replica.role() == RoleName::Leader {
                    self.count_change(id);
                }
            }
            Some(None) | None => self.undeliverable(id, from, message),
        }
    }

    /// Takes note of what a leader has applied.
    #[inline]
    pub(super) fn count_change(&mut self, leader: ReplicaId) {
        self.changes += 1;
        let led = self.actor(leader);
        if led.is_some_and(|replica| replica.rows().weight() > self.split_bytes) {
            self.split_large(leader);
        }
    }

    #[inline(never)]
    fn tell_propagator(&mut self, id: PropagatorId, from: ActorId, message: Message) {
        let Some(place) = self.propagators.get_mut(id.0 as usize) else {
            unreachable!("a propagator is made before it is told anything");
        };
        let Some(propagator) = place else {
            let actor = ActorId::Propagator(id);
            let kind = message.kind();
            self.runtime.note(actor, EventKind::Undeliverable { kind });
            return;
        };
        match message {
            Message::Reply(reply) => propagator.on_reply(from, reply, &mut self.runtime),
            Message::Moved(route) => propagator.on_moved(route, &mut self.runtime),
            Message::Halved(halves) => propagator.on_split(&halves, &mut self.runtime),
            Message::Control(message) => {
                let stops = matches!(message, ControlMessage::Stop);
                propagator.on_control(message, &mut self.runtime);
                if stops {
                    *place = None;
                }
            }
            Message::Replica(_) | Message::Got(_) | Message::Stream(_) | Message::Transaction(_) => {
                unreachable!("this is not for a propagator");
            }
        }
    }

    #[inline(never)]
    fn tell_lineage(&mut self, id: ShardChainId, from: ActorId, message: Message) {
        let actor = ActorId::ShardChain(id);
        let Some(Some(shard_chain)) = self.shard_chains.get_mut(id.0 as usize) else {
            let kind = message.kind();
            self.runtime.note(actor, EventKind::Undeliverable { kind });
            if let Message::Stream(StreamMessage::Ask { request, .. }) = message {
                let gone = Reply::failed(request, 0, Ballot::NONE, router::not_found());
                self.runtime.send(actor, from, gone.into());
            }
            return;
        };
        match message {
            Message::Reply(reply) => {
                let recorded = shard_chain.on_reply(reply, &mut self.runtime);
                self.recorded = self.recorded.wrapping_add(recorded as u32);
            }
            Message::Stream(message) => shard_chain.on_stream(message, &mut self.runtime),
            Message::Moved(route) => shard_chain.on_moved(route, &mut self.runtime),
            Message::Replica(_)
            | Message::Got(_)
            | Message::Control(_)
            | Message::Transaction(_)
            | Message::Halved(_) => {
                unreachable!("this is not for a lineage");
            }
        }
    }

    #[inline(never)]
    fn tell_sweeper(&mut self, id: SweeperId, message: Message) {
        let Some(place) = self.sweepers.get_mut(id.0 as usize) else {
            unreachable!("a sweeper is made before it is told anything");
        };
        // Timers and answers may come for one that is gone.
        let Some(sweeper) = place else { return };
        match message {
            Message::Reply(reply) => sweeper.on_reply(reply, &mut self.runtime),
            Message::Moved(route) => sweeper.on_moved(route, &mut self.runtime),
            Message::Control(message) => sweeper.on_control(&message, &mut self.runtime),
            Message::Stream(message) => {
                sweeper.on_stream(&message, &mut self.runtime);
                if matches!(message, StreamMessage::End) {
                    *place = None;
                }
            }
            Message::Replica(_) | Message::Got(_) | Message::Transaction(_) | Message::Halved(_) => {
                unreachable!("this is not for a sweeper")
            }
        }
    }

    #[inline(never)]
    fn tell_admin(&mut self, from: ActorId, message: Message) {
        let waited = if let Message::Reply(Reply::ToAdmin(news)) = &message
            && let ToAdmin::Leads { partition, .. } = **news
        {
            self.waiting().get(&partition).copied().unwrap_or(0)
        } else {
            0
        };
        let mut effects = Vec::new();
        let mut out = Output {
            runtime: &mut self.runtime,
            effects: &mut effects,
        };
        match message {
            Message::Control(message) => self.admin.on_control(from, message, &mut out),
            Message::Stream(message) => self.admin.on_stream(message, &mut out),
            Message::Transaction(TransactionMessage::OpenLedger) => self.admin.open_ledger(&mut out),
            Message::Transaction(_) => unreachable!("the admin actor takes no part in transactions"),
            Message::Reply(Reply::Measured {
                ticket,
                partition,
                measure,
            }) => self.admin.on_measured(ticket, partition, &measure, &mut out),
            Message::Reply(Reply::ToAdmin(news)) => self.admin.on_news(from, *news, waited, &mut out),
            Message::Reply(Reply::NotServed(message)) => self.admin.on_not_served(*message, &mut out),
            Message::Reply(_) | Message::Replica(_) | Message::Got(_) | Message::Moved(_) | Message::Halved(_) => {
                unreachable!("this is not for the admin actor");
            }
        }
        self.apply_effects(effects);
    }

    /// Runs an action of the admin actor, and applies its effects.
    pub(super) fn with_admin<T>(
        &mut self,
        act: impl FnOnce(&mut super::Admin, &mut super::admin::Output<'_>) -> T,
    ) -> T {
        let mut effects = Vec::new();
        let mut out = super::admin::Output {
            runtime: &mut self.runtime,
            effects: &mut effects,
        };
        let result = act(&mut self.admin, &mut out);
        self.apply_effects(effects);
        result
    }

    /// Has actors come and go.
    pub(super) fn apply_effects(&mut self, effects: Vec<Effect>) {
        let mut down = Vec::new();
        for effect in effects {
            match effect {
                Effect::Replica(replica) => {
                    let id = replica.id();
                    assert_eq!(
                        id.0 as usize,
                        self.replicas.len(),
                        "replicas are made in the order of their ids"
                    );
                    let is_spare = replica.is_watched();
                    if self.admin.is_lost(replica.zone()) {
                        down.push(id);
                    }
                    self.replicas.push(Some(*replica));
                    if is_spare {
                        // The one that it replaces may have come back, and brought the partition to rest.
                        self.touch(&[id]);
                    }
                }
                Effect::Propagator(id) => {
                    assert_eq!(id.0 as usize, self.propagators.len(), "and so are propagators");
                    self.propagators.push(Some(Propagator::new(id)));
                }
                Effect::ShardChain(mut shard_chain, route) => {
                    let id = shard_chain.id();
                    assert_eq!(id.0 as usize, self.shard_chains.len(), "and so are lineages");
                    if let Some(route) = route {
                        boundary::start(self, &mut shard_chain, route);
                    }
                    self.shard_chains.push(Some(*shard_chain));
                }
                Effect::EndShardChain(end) => boundary::end(self, &end),
                Effect::Forget(id) => {
                    if let Some(place) = self.shard_chains.get_mut(id.0 as usize) {
                        *place = None;
                    }
                }
                Effect::Sweeper(sweeper) => {
                    let id = sweeper.id();
                    assert_eq!(id.0 as usize, self.sweepers.len(), "and so are sweepers");
                    self.sweepers.push(Some(*sweeper));
                }
                Effect::Dismiss(id) => self.dismiss(id),
                Effect::Close(partition, ids) => {
                    for id in ids {
                        self.dismiss(id);
                        self.forget_faults(id, partition);
                    }
                }
                Effect::Retire(ids) => self.retire(&ids),
                Effect::Backup(effect) => effect.apply(self),
            }
        }
        if !down.is_empty() {
            self.end_processes(&down, DownReason::Zone);
        }
    }
}

/// Where a replica's effects go.
pub(super) struct ReplicaOutbox<'a> {
    pub id: ReplicaId,
    pub runtime: &'a mut Runtime,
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
    fn trace(&mut self, event: Event) {
        let actor = ActorId::Replica(self.id);
        self.runtime.note(actor, EventKind::Replica(event));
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
    fn shows_logs(&self) -> bool {
        self.runtime.trace().detail == TraceLevel::Messages
    }
    fn is_slow(&self) -> bool {
        !self.runtime.is_instant()
    }
}
