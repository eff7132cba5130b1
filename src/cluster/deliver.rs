//! Delivers each message to its actor, and applies the admin actor's effects: starting and stopping actors.

use super::admin::{Admin, Effect, Output};
use super::inspect::stale_reads::LagMonitor;
use super::message::{ActorId, ControlMessage, Envelope, Message, ReplicaId, TransactionMessage};
use super::runtime::trace::DownReason;
use super::topology::SplitReason;
use super::{Cluster, backup, paging};
use crate::features::Feature;
use crate::replica::{self, Election, Replica, Reply, RoleName, ToAdmin};

impl Cluster {
    pub(super) fn deliver(&mut self, envelope: Envelope) {
        let Envelope { from, to, message } = envelope;
        let runtime = &mut self.runtime;
        match to {
            ActorId::Replica(id) if runtime.is_instant() => {
                // Anything else is the timer of a fault that has ended.
                if let Message::Replica(message) = message {
                    self.deliver_to_replica(id, from, message);
                }
            }
            ActorId::Replica(id) => self.deliver_under_faults(id, from, message),
            ActorId::Router => match message {
                Message::Got(got) => self.router.on_got(got, runtime),
                Message::Reply(reply) => self.router.on_reply(from, reply, runtime),
                Message::Control(message) => self.router.on_control(message, runtime),
                Message::Stream(message) => self.router.on_stream(message, runtime),
                Message::Transaction(message) => self.router.on_transaction(message, runtime),
                Message::Replica(_) | Message::Moved(_) | Message::Halved(_) => message.unexpected(),
            },
            ActorId::Coordinator => match message {
                Message::Reply(reply) => self.coordinator.on_reply(reply, runtime),
                Message::Transaction(message) => self.coordinator.on_transaction(message, runtime),
                Message::Moved(route) => self.coordinator.on_moved(route, runtime),
                Message::Halved(split) => self.coordinator.on_split(split, runtime),
                Message::Control(ControlMessage::Tick) => self.coordinator.on_tick(runtime),
                Message::Replica(_) | Message::Got(_) | Message::Control(_) | Message::Stream(_) => {
                    message.unexpected()
                }
            },
            ActorId::Propagator(id) => self.consumers.deliver_to_propagator(id, from, message, runtime),
            ActorId::ShardChain(id) => self.consumers.deliver_to_shard_chain(id, from, message, runtime),
            ActorId::Sweeper(id) => self.consumers.deliver_to_sweeper(id, message, runtime),
            ActorId::Admin => self.deliver_to_admin(from, message),
        }
    }

    /// Delivers a message outside the event loop. Returns it if the region is already stalled.
    pub(super) fn try_deliver(&mut self, envelope: Envelope) -> Option<Envelope> {
        if self.is_stalled() {
            return Some(envelope);
        }
        paging::deliver(self, envelope);
        None
    }

    #[inline]
    pub(super) fn deliver_to_replica(&mut self, id: ReplicaId, from: ActorId, message: replica::Message) {
        if self.backups.is_due(self.runtime.date()) {
            backup::close_second(self);
        }
        let may_mirror = self.runtime.allows_mirrors(self.is_stepped);
        let handler = self.replicas.prepare_handler(id, &message, may_mirror);
        let Some(replica) = self.replicas.get_mut(handler) else {
            return self.supervisor().reject_undeliverable(id, from, message);
        };
        let before = replica.applied();
        replica.handle(from, message, &mut self.runtime.outbox(id));
        if replica.applied() != before && replica.role() == RoleName::Leader {
            self.on_leader_applied(id);
        }
    }

    /// Delivers to a replica that may be down, paused or lagging.
    #[cold]
    #[inline(never)]
    fn deliver_under_faults(&mut self, id: ReplicaId, from: ActorId, message: Message) {
        Feature::Simulation.assert_built();
        let Some(message) = self.supervisor().intercept(id, from, message) else {
            return;
        };
        LagMonitor::new(&self.replicas, &self.admin, &mut self.runtime).before_read(id, &message);
        let is_heartbeat_ack =
            matches!(&message, replica::Message::Election(message) if matches!(**message, Election::Heard { .. }));
        let applied = self.replicas.get(id).map(Replica::applied);
        self.deliver_to_replica(id, from, message);
        LagMonitor::new(&self.replicas, &self.admin, &mut self.runtime).after_delivery(id, applied);
        let mut supervisor = self.supervisor();
        supervisor.check_caught_up(id);
        if is_heartbeat_ack {
            supervisor.quiesce_if_healthy(id);
        }
    }

    /// Counts a change, and splits the partition if it has exceeded its size limit.
    #[inline]
    pub(super) fn on_leader_applied(&mut self, leader: ReplicaId) {
        self.changes += 1;
        let replica = self.replicas.get(leader);
        if replica.is_some_and(|replica| replica.rows().size_bytes() > self.split_bytes) {
            self.split_oversized(leader);
        }
    }

    #[cold]
    fn split_oversized(&mut self, leader: ReplicaId) {
        let Some(replica) = self.replicas.get(leader) else {
            return;
        };
        let partition = replica.partition();
        if let Some(at) = replica.rows().split_hash(false) {
            self.with_admin(|admin, out| admin.split(partition, at, SplitReason::Size, out));
        }
    }

    #[inline(never)]
    fn deliver_to_admin(&mut self, from: ActorId, message: Message) {
        // Whether a time is ambiguous depends on the changes of the last second.
        if self.backups.is_due(self.runtime.date()) {
            backup::close_second(self);
        }
        let waited = if Feature::Simulation.is_built()
            && let Message::Reply(Reply::ToAdmin(report)) = &message
            && let ToAdmin::Leads { partition, .. } = **report
        {
            self.inspect().blocked_requests().get(&partition).copied().unwrap_or(0)
        } else {
            0
        };
        self.with_admin(|admin, out| match message {
            Message::Control(message) => admin.on_control(from, message, out),
            Message::Stream(message) => admin.on_stream(message, out),
            Message::Transaction(TransactionMessage::OpenLedger) => admin.open_ledger(out),
            Message::Reply(Reply::Measured {
                ticket,
                partition,
                measure,
            }) => admin.on_measured(ticket, partition, &measure, out),
            Message::Reply(Reply::ToAdmin(report)) => admin.on_news(from, *report, waited, out),
            Message::Reply(Reply::NotServed(message)) => admin.on_not_served(*message, out),
            Message::Transaction(_)
            | Message::Reply(_)
            | Message::Replica(_)
            | Message::Got(_)
            | Message::Moved(_)
            | Message::Halved(_) => message.unexpected(),
        });
    }

    /// Runs an action of the admin actor, and applies its effects.
    pub(super) fn with_admin<T>(&mut self, act: impl FnOnce(&mut Admin, &mut Output<'_>) -> T) -> T {
        let mut effects = Vec::new();
        let mut out = Output {
            runtime: &mut self.runtime,
            effects: &mut effects,
            eras: &|table| Some(self.backups.history(table)?.eras().clone()),
        };
        let result = act(&mut self.admin, &mut out);
        if !effects.is_empty() {
            self.apply_effects(effects);
        }
        result
    }

    fn apply_effects(&mut self, effects: Vec<Effect>) {
        let mut in_lost_zone = Vec::new();
        for effect in effects {
            match effect {
                Effect::Replica(replica) => {
                    let (id, is_replacement) = (replica.id(), replica.is_watched());
                    if self.admin.is_lost(replica.zone()) {
                        in_lost_zone.push(id);
                    }
                    self.replicas.push(id, *replica);
                    if is_replacement {
                        // The replica that it replaces may have returned, and the partition become quiescent.
                        self.supervisor().activate(&[id]);
                    }
                }
                Effect::Propagator(id) => self.consumers.start_propagator(id),
                Effect::Sweeper(sweeper) => self.consumers.start_sweeper(*sweeper),
                Effect::ShardChain(mut chain, route) => {
                    if let Some(route) = route {
                        let partition = self.partition(route.partition);
                        let applied = partition.and_then(|partition| self.most_advanced(partition));
                        let position = applied.map(Replica::applied).unwrap_or_default();
                        chain.subscribe(route, position, self.replicas.get_mut(route.leader));
                    }
                    self.consumers.start_shard_chain(*chain);
                }
                Effect::EndShardChain(end) => {
                    let source = self.faults.most_advanced(&self.replicas, &end.partition);
                    let ended = self
                        .consumers
                        .end_shard_chain(end.shard_chain, source, &mut self.runtime);
                    if let Some((stream, shards)) = ended {
                        self.with_admin(|admin, out| admin.on_shard_chain_ended(stream, &end, shards, out));
                    }
                }
                Effect::DropShardChain(id) => drop(self.consumers.shard_chains.remove(id)),
                Effect::Dismiss(id) => self.supervisor().dismiss(id),
                Effect::Close(partition, ids) => self.supervisor().close(partition, &ids),
                Effect::Retire(ids) => self.retire(&ids),
                Effect::Backup(effect) => effect.apply(self),
            }
        }
        if !in_lost_zone.is_empty() {
            self.supervisor().crash(&in_lost_zone, DownReason::Zone);
        }
    }

    /// Removes the replicas of a deleted partition.
    fn retire(&mut self, ids: &[ReplicaId]) {
        let partition = ids.iter().find_map(|id| self.replicas.get(*id)).map(Replica::partition);
        let may_have_lost_leader = self.has_active_partitions();
        self.supervisor().retire(ids);
        // The coordinator waits for a new leader before it retries, and this partition gets none.
        if Feature::Simulation.is_built() && may_have_lost_leader && partition.is_some() {
            self.coordinator.ask_again(partition, &mut self.runtime);
        }
    }
}
