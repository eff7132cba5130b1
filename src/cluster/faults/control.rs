//! The faults that can be caused by hand. Each takes effect at once, and says so in the trace.

use super::Condition;
use crate::cluster::Cluster;
use crate::cluster::admin::{Output, REPLICAS};
use crate::cluster::deliver::ReplicaOutbox;
use crate::cluster::message::{ActorId, ControlMessage, PartitionId, ReplicaId};
use crate::cluster::runtime::trace::{Cut, DownReason, EventKind, SplitReason};
use crate::ordered::OrderedSet;
use crate::replica::{Replica, split_hash};
use crate::time::Span;
use crate::value::key::PartitionHash;
use std::collections::VecDeque;

/// What a fault is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// A replica.
    Replica(ReplicaId),
    /// Every replica in a zone, counted from zero.
    Zone(u8),
    /// The transaction coordinator.
    Coordinator,
    /// Every replica.
    All,
}

/// Why a partition is not split.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SplitError {
    /// There is no such partition.
    Unknown,
    /// All its items have the same partition key, or it has none.
    OneHash,
}

/// There is no such target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnknownTarget;

impl Cluster {
    /// The replicas that a target stands for.
    fn replicas_of(&self, target: &Target) -> Result<Vec<ReplicaId>, UnknownTarget> {
        let all = self.replicas.iter().flatten();
        let ids: Vec<ReplicaId> = match target {
            // It is known, and there is nothing left of it.
            Target::Replica(id) if self.is_dismissed(*id) => return Ok(Vec::new()),
            Target::Replica(id) => self.actor(*id).map(Replica::id).into_iter().collect(),
            Target::Zone(zone) => all.filter(|replica| replica.zone() == *zone).map(Replica::id).collect(),
            Target::All => return Ok(all.map(Replica::id).collect()),
            Target::Coordinator => Vec::new(),
        };
        if ids.is_empty() { Err(UnknownTarget) } else { Ok(ids) }
    }

    fn replicas_of_all(&self, targets: &[Target]) -> Result<Vec<ReplicaId>, UnknownTarget> {
        let ids: Result<Vec<_>, _> = targets.iter().map(|target| self.replicas_of(target)).collect();
        Ok(ids?.into_iter().flatten().collect())
    }

    /// Ends the processes of replicas. Their disks stay. What they had sent arrives.
    ///
    /// # Errors
    /// [`UnknownTarget`], and nothing happens.
    pub fn kill(&mut self, target: &Target) -> Result<(), UnknownTarget> {
        if *target == Target::Coordinator {
            self.lose_coordinator();
            return Ok(());
        }
        let ids = self.replicas_of(target)?;
        self.end_processes(&ids, DownReason::Killed);
        self.drain(self.now());
        Ok(())
    }

    pub(in crate::cluster) fn end_processes(&mut self, ids: &[ReplicaId], reason: DownReason) {
        self.touch(ids);
        for id in ids {
            if matches!(
                self.faults.conditions.get(id),
                Some(Condition::Down | Condition::Broken)
            ) {
                continue;
            }
            self.end_condition(*id, false);
            self.faults.conditions.insert(*id, Condition::Down);
            if let Some(Some(replica)) = self.replicas.get_mut(id.0 as usize) {
                replica.crash();
            }
            self.note_down(*id, reason);
        }
    }

    /// Loses a zone: every replica in it is down, and nothing is made there until the zone is restarted.
    ///
    /// # Errors
    /// [`UnknownTarget`], and nothing happens.
    pub fn lose_zone(&mut self, zone: u8) -> Result<(), UnknownTarget> {
        if u32::from(zone) >= REPLICAS {
            return Err(UnknownTarget);
        }
        self.admin.lose_zone(zone);
        let ids = self.replicas_of(&Target::Zone(zone)).unwrap_or_default();
        self.end_processes(&ids, DownReason::Zone);
        self.drain(self.now());
        Ok(())
    }

    /// Damages a block of a replica's disk. It is noticed when the process starts next, or after a while; then the replica is replaced.
    ///
    /// # Errors
    /// [`UnknownTarget`], and nothing happens.
    pub fn corrupt(&mut self, id: ReplicaId) -> Result<(), UnknownTarget> {
        let ids = self.replicas_of(&Target::Replica(id))?;
        self.touch(&ids);
        for id in ids {
            self.faults.damaged.insert(id);
            let after = self.runtime.timing().patience();
            self.runtime
                .set_timer(ActorId::Replica(id), after, ControlMessage::GoOn.into());
        }
        Ok(())
    }

    /// Starts the processes of replicas again that were killed, with what is on their disks.
    ///
    /// # Errors
    /// [`UnknownTarget`], and nothing happens.
    pub fn restart(&mut self, target: &Target) -> Result<(), UnknownTarget> {
        let ids = self.replicas_of(target);
        let zones = match target {
            Target::Zone(zone) => *zone..*zone + 1,
            Target::All => 0..REPLICAS as u8,
            Target::Replica(_) | Target::Coordinator => 0..0,
        };
        let has_zones = self.restore_zones(zones);
        for id in if has_zones { ids.unwrap_or_default() } else { ids? } {
            if !matches!(self.faults.conditions.get(&id), Some(Condition::Down)) {
                continue;
            }
            self.check_disk(id);
            if matches!(self.faults.conditions.get(&id), Some(Condition::Broken)) {
                continue;
            }
            self.faults.conditions.remove(&id);
            let runtime = &mut self.runtime;
            if let Some(Some(replica)) = self.replicas.get_mut(id.0 as usize) {
                replica.restart(&mut ReplicaOutbox { id, runtime });
            }
            self.note_up(id);
        }
        self.drain(self.now());
        Ok(())
    }

    /// Has replicas made in zones again. True if one of them was lost.
    fn restore_zones(&mut self, zones: std::ops::Range<u8>) -> bool {
        let mut effects = Vec::new();
        let mut out = Output {
            runtime: &mut self.runtime,
            effects: &mut effects,
        };
        let mut has_any = false;
        for zone in zones {
            has_any |= self.admin.restore_zone(zone, &mut out);
        }
        self.apply_effects(effects);
        has_any
    }

    /// Has replicas handle nothing. Messages wait for them.
    ///
    /// # Errors
    /// [`UnknownTarget`], and nothing happens.
    pub fn pause(&mut self, target: &Target) -> Result<(), UnknownTarget> {
        let ids = self.replicas_of(target)?;
        self.touch(&ids);
        for id in ids {
            if self.is_up(id) {
                self.faults.conditions.insert(id, Condition::Paused(VecDeque::new()));
                self.note_down(id, DownReason::Paused);
            }
        }
        Ok(())
    }

    /// Has paused replicas go on.
    ///
    /// # Errors
    /// [`UnknownTarget`], and nothing happens.
    pub fn resume_replicas(&mut self, target: &Target) -> Result<(), UnknownTarget> {
        for id in self.replicas_of(target)? {
            if matches!(self.faults.conditions.get(&id), Some(Condition::Paused(_))) {
                self.end_condition(id, true);
                self.note_up(id);
            }
        }
        self.drain(self.now());
        Ok(())
    }

    /// Lets nothing arrive from some replicas at others, and the other way round unless it is `one_way`. Callers still reach all of them.
    ///
    /// # Errors
    /// [`UnknownTarget`], and nothing happens.
    pub fn cut(&mut self, from: &[Target], to: &[Target], one_way: bool) -> Result<(), UnknownTarget> {
        let (from_ids, to_ids) = (self.replicas_of_all(from)?, self.replicas_of_all(to)?);
        self.touch(&[from_ids.as_slice(), &to_ids].concat());
        let faults = self.runtime.link_faults_mut();
        for one in &from_ids {
            for other in to_ids.iter().filter(|other| *other != one) {
                faults.cuts.push((*one, *other));
                if !one_way {
                    faults.cuts.push((*other, *one));
                }
            }
        }
        let between = [from.to_vec(), to.to_vec()];
        let cut = Cut { between, one_way };
        self.runtime.note(ActorId::Admin, EventKind::Cut(Box::new(cut)));
        Ok(())
    }

    /// Ends the cuts between some replicas and others, in both directions.
    ///
    /// # Errors
    /// [`UnknownTarget`], and nothing happens.
    pub fn mend(&mut self, some: &[Target], others: &[Target]) -> Result<(), UnknownTarget> {
        let (some_ids, other_ids) = (self.replicas_of_all(some)?, self.replicas_of_all(others)?);
        let is_between = |(from, to): &(ReplicaId, ReplicaId)| {
            (some_ids.contains(from) && other_ids.contains(to)) || (some_ids.contains(to) && other_ids.contains(from))
        };
        let cuts = self.runtime.link_faults().map_or(&[][..], |faults| &faults.cuts);
        let ended: Vec<(ReplicaId, ReplicaId)> = cuts.iter().copied().filter(is_between).collect();
        if !ended.is_empty() {
            self.runtime.link_faults_mut().cuts.retain(|cut| !is_between(cut));
            let between = [some.to_vec(), others.to_vec()];
            let cut = Cut {
                between,
                one_way: false,
            };
            self.note_healed(&ended, Some(Box::new(cut)));
        }
        self.drain(self.now());
        Ok(())
    }

    /// Ends cuts, slow links and wrong clocks.
    pub fn heal(&mut self) {
        if let Some(faults) = self.runtime.link_faults().filter(|faults| !faults.are_none()) {
            let ended = faults.cuts.clone();
            self.runtime.heal();
            self.note_healed(&ended, None);
        }
        self.drain(self.now());
    }

    fn note_healed(&mut self, ended: &[(ReplicaId, ReplicaId)], between: Option<Box<Cut>>) {
        self.runtime.note(ActorId::Admin, EventKind::Healed(between));
        let ids: OrderedSet<ReplicaId> = ended.iter().flat_map(|(from, to)| [*from, *to]).collect();
        for id in ids.iter().filter(|id| self.is_up(**id)).copied().collect::<Vec<_>>() {
            self.expect_to_catch_up(id);
        }
    }

    /// A copy in which every fault has ended, and that nobody watches.
    pub fn healed_copy(&self) -> Cluster {
        let mut copy = self.clone();
        if copy.has_active_partitions() {
            // There are replicas, for one of them is watched.
            let ended = copy
                .restart(&Target::All)
                .and_then(|()| copy.resume_replicas(&Target::All));
            assert!(ended.is_ok(), "all replicas are known");
            copy.heal();
        }
        copy.observe(false);
        copy.with_admin(|admin, out| admin.pause_expiry(false, out));
        copy
    }

    /// Has the messages of replicas take so much longer, both ways.
    ///
    /// # Errors
    /// [`UnknownTarget`], and nothing happens.
    pub fn slow(&mut self, target: &Target, by: Span) -> Result<(), UnknownTarget> {
        let ids = self.replicas_of(target)?;
        self.touch(&ids);
        for id in ids {
            let slow = &mut self.runtime.link_faults_mut().slow;
            if by == Span::ZERO {
                slow.remove(&id);
            } else {
                slow.insert(id, by);
            }
        }
        Ok(())
    }

    /// Sets the time between heartbeats, and with it how soon a lost leader is noticed.
    pub fn set_heartbeat(&mut self, heartbeat: Span) {
        self.runtime.set_heartbeat(heartbeat);
    }

    /// The farthest that a clock may stand from the others': leases allow for that.
    pub fn skew_max(&self) -> Span {
        self.runtime.skew_max()
    }

    /// Sets the clocks of replicas so far from the others', in microseconds, at most [`Cluster::skew_max`] either way.
    ///
    /// # Errors
    /// [`UnknownTarget`], and nothing happens.
    pub fn skew_clock(&mut self, target: &Target, micros: i64) -> Result<(), UnknownTarget> {
        let ids = self.replicas_of(target)?;
        let most = self.skew_max().micros() as i64;
        assert!((-most..=most).contains(&micros), "leases allow for no more");
        self.touch(&ids);
        for id in ids {
            let skews = &mut self.runtime.link_faults_mut().skews;
            if micros == 0 {
                skews.remove(&id);
            } else {
                skews.insert(id, micros);
            }
        }
        Ok(())
    }

    /// Has a follower lead, by a hand-over without a wait. Nothing happens if it leads already, or if nobody does.
    ///
    /// # Errors
    /// [`UnknownTarget`], and nothing happens.
    pub fn promote(&mut self, id: ReplicaId) -> Result<(), UnknownTarget> {
        let partition = self.actor(id).ok_or(UnknownTarget)?.partition();
        let leader = self.partition(partition).ok_or(UnknownTarget)?.leader;
        self.touch(&[id]);
        if self.is_up(leader)
            && let Some(Some(replica)) = self.replicas.get_mut(leader.0 as usize)
        {
            let runtime = &mut self.runtime;
            replica.hand_over(id, &mut ReplicaOutbox { id: leader, runtime });
        }
        self.drain(self.now());
        Ok(())
    }

    /// Splits a partition now, in two halves of nearly as many rows. Item collections stay whole.
    ///
    /// # Errors
    /// [`SplitError`], and nothing happens.
    pub fn split(&mut self, partition: PartitionId) -> Result<(), SplitError> {
        let place = self.layout().partition(partition).ok_or(SplitError::Unknown)?;
        let rows = self.most_advanced(place).map(Replica::rows);
        let at = rows.and_then(split_hash).ok_or(SplitError::OneHash)?;
        self.ask_to_split(partition, at, SplitReason::Manual);
        self.drain(self.now());
        Ok(())
    }

    /// Splits a partition that has outgrown its size, if it can be split.
    #[cold]
    pub(in crate::cluster) fn split_large(&mut self, leader: ReplicaId) {
        let Some(replica) = self.actor(leader) else { return };
        let partition = replica.partition();
        if let Some(at) = split_hash(replica.rows()) {
            self.ask_to_split(partition, at, SplitReason::Size);
        }
    }

    pub(in crate::cluster) fn ask_to_split(&mut self, partition: PartitionId, at: PartitionHash, reason: SplitReason) {
        let mut effects = Vec::new();
        let mut out = Output {
            runtime: &mut self.runtime,
            effects: &mut effects,
        };
        self.admin.split(partition, at, reason, &mut out);
        self.apply_effects(effects);
    }

    pub(super) fn note_down(&mut self, id: ReplicaId, reason: DownReason) {
        self.runtime
            .note(ActorId::Replica(id), EventKind::ReplicaDown { reason });
        if let Some(partition) = self.actor(id).map(Replica::partition) {
            let up = self.count_up(partition);
            if up == 1 {
                self.note_partition(partition, EventKind::Unavailable { up });
            }
        }
    }

    fn note_up(&mut self, id: ReplicaId) {
        self.runtime.note(ActorId::Replica(id), EventKind::ReplicaUp);
        self.expect_to_catch_up(id);
        if let Some(partition) = self.actor(id).map(Replica::partition) {
            let up = self.count_up(partition);
            if up == 2 {
                self.note_partition(partition, EventKind::Available { up });
            }
        }
    }

    fn count_up(&self, partition: PartitionId) -> u32 {
        let members = self.partition(partition).map_or(&[][..], |place| &place.members);
        members.iter().filter(|member| self.is_up(member.replica)).count() as u32
    }

    /// Notes something about a partition, as its leader's or last leader's.
    pub(super) fn note_partition(&mut self, partition: PartitionId, happened: EventKind) {
        if let Some(leader) = self.partition(partition).map(|place| place.leader) {
            self.runtime.note(ActorId::Replica(leader), happened);
        }
    }
}
