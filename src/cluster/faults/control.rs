//! The fault injection commands. Each takes effect immediately; one that returns an error changes nothing.

use super::{Outage, Queued, Supervisor};
use crate::cluster::Cluster;
use crate::cluster::admin::REPLICAS;
use crate::cluster::message::{ActorId, ControlMessage, Envelope, PartitionId, ReplicaId};
use crate::cluster::runtime::trace::{Cut, DownReason, EventKind};
use crate::cluster::topology::{SplitReason, Target};
use crate::features::Feature;
use crate::replica::Replica;
use crate::time::Span;
use std::collections::VecDeque;

/// Why a partition cannot be split.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SplitError {
    /// The partition does not exist.
    Unknown,
    /// It has fewer than two distinct partition keys.
    OneHash,
}

/// The target of a fault does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnknownTarget;

impl Supervisor<'_> {
    fn resolve(&self, target: &Target) -> Result<Vec<ReplicaId>, UnknownTarget> {
        let all = self.replicas.iter();
        let ids: Vec<ReplicaId> = match target {
            Target::Replica(id) if self.faults.dismissed.contains(id) => return Ok(Vec::new()),
            Target::Replica(id) => self.replicas.get(*id).map(Replica::id).into_iter().collect(),
            Target::Zone(zone) => all.filter(|replica| replica.zone() == *zone).map(Replica::id).collect(),
            Target::All => return Ok(all.map(Replica::id).collect()),
            Target::Coordinator => Vec::new(),
        };
        if ids.is_empty() { Err(UnknownTarget) } else { Ok(ids) }
    }

    fn resolve_all(&self, targets: &[Target]) -> Result<Vec<ReplicaId>, UnknownTarget> {
        let ids: Result<Vec<_>, _> = targets.iter().map(|target| self.resolve(target)).collect();
        Ok(ids?.concat())
    }

    /// Resolves the target of a new fault, and activates its partitions.
    fn activate_target(&mut self, target: &Target) -> Result<Vec<ReplicaId>, UnknownTarget> {
        let ids = self.resolve(target)?;
        self.activate(&ids);
        Ok(ids)
    }
}

impl Cluster {
    /// Crashes replicas. Their disks stay intact, and messages that they have sent still arrive.
    ///
    /// A crashed coordinator is replaced, and its successor finishes open transactions from the ledger. Their callers
    /// get an InternalServerError: the outcome is unknown until they retry with the same idempotency token.
    pub fn kill(&mut self, target: &Target) -> Result<(), UnknownTarget> {
        if *target == Target::Coordinator {
            self.lose_coordinator();
            return Ok(());
        }
        let ids = self.supervisor().resolve(target)?;
        self.supervisor().crash(&ids, DownReason::Killed);
        self.drain(self.now());
        Ok(())
    }

    /// [`Cluster::kill`] for the transaction coordinator.
    pub fn lose_coordinator(&mut self) {
        std::mem::take(&mut self.coordinator).abandon(&mut self.runtime);
        self.coordinator.recover(&mut self.runtime);
        self.drain(self.now());
    }

    /// Crashes every replica in a zone. No replica starts there until the zone is restarted.
    pub fn lose_zone(&mut self, zone: u8) -> Result<(), UnknownTarget> {
        if u32::from(zone) >= REPLICAS {
            return Err(UnknownTarget);
        }
        self.admin.lose_zone(zone);
        let ids = self.supervisor().resolve(&Target::Zone(zone)).unwrap_or_default();
        self.supervisor().crash(&ids, DownReason::Zone);
        self.drain(self.now());
        Ok(())
    }

    /// Corrupts a replica's disk. It is detected at the next restart or after a delay, and the replica is replaced.
    pub fn corrupt(&mut self, id: ReplicaId) -> Result<(), UnknownTarget> {
        for id in self.supervisor().activate_target(&Target::Replica(id))? {
            self.faults.corrupted.insert(id);
            let after = self.runtime.timing().patience();
            self.runtime
                .set_timer(ActorId::Replica(id), after, ControlMessage::GoOn.into());
        }
        Ok(())
    }

    /// Restarts crashed replicas from their disks, and restores lost zones.
    pub fn restart(&mut self, target: &Target) -> Result<(), UnknownTarget> {
        let ids = self.supervisor().resolve(target);
        let zones = match target {
            Target::Zone(zone) => *zone..*zone + 1,
            Target::All => 0..REPLICAS as u8,
            Target::Replica(_) | Target::Coordinator => 0..0,
        };
        let restored = self.with_admin(|admin, out| zones.filter(|zone| admin.restore_zone(*zone, out)).count());
        // A lost zone is a valid target even if it has no replicas.
        for id in if restored > 0 { ids.unwrap_or_default() } else { ids? } {
            self.supervisor().restart(id);
        }
        self.drain(self.now());
        Ok(())
    }

    /// Suspends replicas. Their messages queue up.
    pub fn pause(&mut self, target: &Target) -> Result<(), UnknownTarget> {
        for id in self.supervisor().activate_target(target)? {
            if self.is_up(id) {
                self.faults.outages.insert(id, Outage::Paused(VecDeque::new()));
                self.supervisor().record_down(id, DownReason::Paused);
            }
        }
        Ok(())
    }

    /// Resumes paused replicas, and delivers their queued messages.
    pub fn resume_replicas(&mut self, target: &Target) -> Result<(), UnknownTarget> {
        let mut undelivered = Vec::new();
        for id in self.supervisor().resolve(target)? {
            if matches!(self.faults.outages.get(&id), Some(Outage::Paused(_))) {
                for Queued { from, message, .. } in self.faults.end_outage(id) {
                    let (to, message) = (ActorId::Replica(id), message.into());
                    undelivered.extend(self.try_deliver(Envelope { from, to, message }));
                }
                self.supervisor().record_up(id);
            }
        }
        self.runtime.deliver_first(undelivered);
        self.drain(self.now());
        Ok(())
    }

    /// Partitions the network between two sets of replicas, in both directions unless `one_way`. Clients still reach
    /// all of them.
    pub fn cut(&mut self, from: &[Target], to: &[Target], one_way: bool) -> Result<(), UnknownTarget> {
        let mut supervisor = self.supervisor();
        let (senders, receivers) = (supervisor.resolve_all(from)?, supervisor.resolve_all(to)?);
        supervisor.activate(&[senders.as_slice(), &receivers].concat());
        let cuts = &mut self.runtime.link_faults_mut().cuts;
        for sender in &senders {
            for receiver in receivers.iter().filter(|receiver| *receiver != sender) {
                cuts.push((*sender, *receiver));
                if !one_way {
                    cuts.push((*receiver, *sender));
                }
            }
        }
        let cut = Cut::new(from, to, one_way);
        self.runtime.record(ActorId::Admin, EventKind::Cut(cut));
        Ok(())
    }

    /// Restores the links between two sets of replicas, in both directions.
    pub fn heal_cut(&mut self, some: &[Target], others: &[Target]) -> Result<(), UnknownTarget> {
        let supervisor = self.supervisor();
        let (left, right) = (supervisor.resolve_all(some)?, supervisor.resolve_all(others)?);
        let is_between = |(from, to): &(ReplicaId, ReplicaId)| {
            (left.contains(from) && right.contains(to)) || (left.contains(to) && right.contains(from))
        };
        let cuts = self.runtime.link_faults().map_or(&[][..], |faults| &faults.cuts);
        let healed: Vec<_> = cuts.iter().copied().filter(is_between).collect();
        if !healed.is_empty() {
            self.runtime.link_faults_mut().cuts.retain(|cut| !is_between(cut));
            let between = Cut::new(some, others, false);
            self.supervisor().record_healed(&healed, Some(between));
        }
        self.drain(self.now());
        Ok(())
    }

    /// Ends all network partitions, link delays and clock skew.
    pub fn heal(&mut self) {
        if self.runtime.link_faults().is_some_and(|faults| !faults.is_empty()) {
            let healed = std::mem::take(self.runtime.link_faults_mut()).cuts;
            self.supervisor().record_healed(&healed, None);
        }
        self.drain(self.now());
    }

    /// A copy without faults or a watcher, in which TTL deletion runs.
    pub fn healed_copy(&self) -> Cluster {
        let mut copy = self.clone();
        if Feature::Simulation.is_built() && copy.has_active_partitions() {
            let restarted = copy.restart(&Target::All).and(copy.resume_replicas(&Target::All));
            assert!(restarted.is_ok(), "Target::All always resolves");
            copy.heal();
        }
        copy.set_watched(false);
        copy.with_admin(|admin, out| admin.pause_expiry(false, out));
        copy
    }

    /// Delays all messages to and from replicas.
    pub fn slow(&mut self, target: &Target, by: Span) -> Result<(), UnknownTarget> {
        for id in self.supervisor().activate_target(target)? {
            let delays = &mut self.runtime.link_faults_mut().delays;
            match by {
                Span::ZERO => delays.remove(&id),
                _ => delays.insert(id, by),
            };
        }
        Ok(())
    }

    /// The greatest clock skew that leases tolerate.
    pub fn skew_max(&self) -> Span {
        self.runtime.skew_max()
    }

    /// Sets the clock skew of replicas, at most [`Cluster::skew_max`] in either direction.
    pub fn skew_clock(&mut self, target: &Target, micros: i64) -> Result<(), UnknownTarget> {
        let ids = self.supervisor().activate_target(target)?;
        assert!(
            micros.unsigned_abs() <= self.skew_max().micros(),
            "clock skew is bounded"
        );
        for id in ids {
            let skews = &mut self.runtime.link_faults_mut().skews;
            match micros {
                0 => skews.remove(&id),
                _ => skews.insert(id, micros),
            };
        }
        Ok(())
    }

    /// Transfers leadership to a follower without waiting for the lease. Does nothing if it already leads, or if its
    /// partition has no leader.
    pub fn promote(&mut self, id: ReplicaId) -> Result<(), UnknownTarget> {
        let partition = self.replicas.get(id).ok_or(UnknownTarget)?.partition();
        let leader = self.partition(partition).ok_or(UnknownTarget)?.leader;
        self.supervisor().activate(&[id]);
        if self.is_up(leader)
            && let Some(replica) = self.replicas.get_mut(leader)
        {
            replica.hand_over(id, &mut self.runtime.outbox(leader));
        }
        self.drain(self.now());
        Ok(())
    }

    /// Splits a partition into two with about equal row counts. Item collections are not divided.
    pub fn split(&mut self, id: PartitionId) -> Result<(), SplitError> {
        let partition = self.layout().partition(id).ok_or(SplitError::Unknown)?;
        let rows = self.most_advanced(partition).map(Replica::rows);
        let at = rows.and_then(|rows| rows.split_hash(true)).ok_or(SplitError::OneHash)?;
        self.with_admin(|admin, out| admin.split(id, at, SplitReason::Manual, out));
        self.drain(self.now());
        Ok(())
    }
}
