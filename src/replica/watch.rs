//! What a fault does to a replica, and how its partition becomes calm again.
//!
//! In a partition in which nothing is wrong, leases and grants have no end. Nobody can be elected then, so no heartbeats are needed. Before a
//! fault takes effect, all members are told in one step to [watch](Replica::watch): they go on as if heartbeats had always been sent.

use super::core::Grant;
use super::election::Candidacy;
use super::follower::Follower;
use super::{ActorId, Ballot, Election, Message, Outbox, Replica, ReplicaId, Role};
use crate::canary::{Canary, is_in};
use crate::time::Time;

impl Replica {
    /// True while its partition is watched.
    pub fn is_watched(&self) -> bool {
        self.core.is_watched()
    }
    /// The highest ballot that it has promised.
    pub fn promised(&self) -> Ballot {
        self.core.promised
    }

    /// Something is about to go wrong, or may. Lease and grant end as if the last whole heartbeat had been exchanged.
    pub fn watch(&mut self, out: &mut impl Outbox) {
        if self.core.is_watched() {
            return;
        }
        let timing = out.timing();
        let beat = timing.beat(out.clock());
        // The acknowledgement of the last real heartbeat may still be in flight and extend the lease, so its grant must not be shortened.
        let until = (beat + timing.grant()).max(self.core.heard_at + self.core.word);
        self.core.grant = Grant {
            ballot: self.core.promised,
            until,
        };
        self.core.heard_at = self.core.heard_at.max(beat);
        self.core.word = until.since(self.core.heard_at);
        if let Role::Leader(leader) = &mut self.role {
            leader.watch(beat + timing.lease(), beat);
            let next = beat + timing.heartbeat();
            self.set_alarm(next.since(out.clock()), out);
        } else {
            self.set_alarm(timing.heartbeat(), out);
        }
    }

    /// Nothing is wrong any more. Whoever says so has made sure that all members agree: see [`Replica::is_in_step_with`].
    pub fn calm(&mut self, out: &mut impl Outbox) {
        // A heartbeat may still come. It must not end the grant, whoever had that before.
        self.core.grant = Grant {
            ballot: self.core.promised,
            until: Time::MAX,
        };
        self.alarm = self.alarm.wrapping_add(1);
        match &mut self.role {
            Role::Leader(leader) => leader.calm(&mut self.core, out),
            // Somebody's answer to a question from before may still come.
            Role::Follower(follower) => follower.candidacy = Candidacy::None,
            Role::Mirror(_) => unreachable!("all replicas part before a partition is watched"),
        }
    }

    /// True if a member follows `leader`, and has everything that it has.
    pub fn is_in_step_with(&self, leader: &Replica) -> bool {
        let (own, led) = (&self.core, &leader.core);
        let serves = match &leader.role {
            Role::Leader(leader) => leader.is_open(),
            Role::Follower(_) | Role::Mirror(_) => false,
        };
        serves
            && own.has_rows
            && own.promised == led.promised
            && (own.id == led.id || own.verified == led.log.last())
            && own.log.last() == led.log.last()
            && own.applied == led.log.last()
            && !led.members.is_changing()
            && led.members.all().all(|member| member.has_rows)
    }

    /// The process ends. What was promised and acknowledged, the log and the state are on disk; everything else is lost.
    pub fn crash(&mut self) {
        self.alarm = self.alarm.wrapping_add(1);
        self.role = Role::Follower(Follower::default());
        self.core.committed = self.core.applied;
        self.core.heard = super::SequenceNumber::ZERO;
    }

    /// The process starts again. It may have given its word to a leader and forgotten it, so it promises nobody anything for as long as that
    /// would last. Only under its own ballot has it bound itself to nobody.
    pub fn restart(&mut self, out: &mut impl Outbox) {
        let is_free = self.core.promised.seat() == self.core.seat || is_in(Canary::PromiseAfterRestart);
        let bound_until = out.clock() + self.core.word.max(out.timing().grant());
        self.core.grant = Grant {
            ballot: self.core.promised,
            until: if is_free { Time::default() } else { bound_until },
        };
        self.set_alarm(crate::time::Span::ZERO, out);
    }

    /// Has another member lead, by a hand-over without a wait: the leader stops serving, and the other runs at once. False if this is no
    /// leader that serves.
    pub fn hand_over(&mut self, to: ReplicaId, out: &mut impl Outbox) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        if !leader.is_open() || !leader.may_hand_over_to(to) {
            return false;
        }
        let ballot = self.core.promised;
        self.role = Role::Follower(Follower::default());
        self.core.verified = self.core.committed;
        let succeed = Message::Election(Box::new(Election::Succeed { ballot }));
        out.tell(ActorId::Replica(to), succeed);
        let after = out.timing().ask_again();
        self.set_alarm(after, out);
        true
    }
}
