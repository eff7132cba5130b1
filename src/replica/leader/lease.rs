//! When a leader may answer. A write that changed something needs a majority, and has it once it is committed. All else is a read, and
//! so is a refusal: another leader could have changed the row. So they need a lease: a majority's word to promise nobody else meanwhile.
//!
//! In a partition in which nothing is wrong the lease has no end. Otherwise heartbeats renew it.

use super::Leader;
use crate::canary::{Canary, is_in};
use crate::replica::core::Core;
use crate::replica::{ActorId, Ballot, Election, Outbox, ReplicaId, ToAdmin};
use crate::time::{Span, Time};

impl Leader {
    /// Until when it may answer reads, by its own clock.
    pub(in crate::replica) fn lease(&self) -> Time {
        self.lease
    }

    /// True once it takes requests.
    pub(in crate::replica) fn is_open(&self) -> bool {
        self.serves != Ballot::NONE
    }

    /// True if reads may be answered now.
    #[inline]
    pub(in crate::replica) fn may_read(&self, out: &mut impl Outbox) -> bool {
        self.lease == Time::MAX || self.may_read_at(out.clock())
    }

    /// True if reads may be answered at that moment of its own clock.
    #[cold]
    pub(in crate::replica) fn may_read_at(&self, clock: Time) -> bool {
        self.is_announced && !self.is_over && (clock < self.lease || is_in(Canary::ReadAfterLease))
    }

    /// Sends every member a heartbeat, and what it lacks.
    pub(in crate::replica) fn beat(&mut self, core: &mut Core, out: &mut impl Outbox) {
        let (timing, ballot) = (out.timing(), core.promised);
        let mut lease_until = out.clock() + timing.lease();
        let mut grant = timing.grant();
        if is_in(Canary::NoRoomForClocks) {
            grant = timing.lease();
        }
        if !self.hears_majority(core, out) {
            // It may be heard all the same, and must not keep the members from choosing a leader that hears them.
            (lease_until, grant) = (out.clock(), Span::ZERO);
        }
        for peer in &self.followers {
            let is_behind = !peer.is_known || peer.appended < core.log.last() || peer.applied < core.committed;
            let is_behind = is_behind || self.needs_state(core, peer);
            let heartbeat = Election::Heartbeat {
                ballot,
                lease_until,
                grant,
            };
            out.elect(peer.replica, heartbeat);
            if is_behind {
                self.send_missing(core, peer, out);
            }
        }
        self.own_lease = lease_until;
        // Whoever has no lease may itself be the one that is missing.
        if self.may_read(out) {
            self.report_missing(core, out);
        }
        self.renew(core, out);
    }

    /// True if a majority has answered lately.
    fn hears_majority(&self, core: &Core, out: &mut impl Outbox) -> bool {
        let since = out.timing().lease();
        let now = out.clock();
        let is_heard = |member| {
            let peer = self.followers.iter().find(|peer| peer.replica == member);
            peer.map_or(member == core.id, |peer| now.since(peer.heard_at) < since)
        };
        core.members.is_majority(is_heard)
    }

    /// A member has given its word.
    pub(in crate::replica) fn on_heard(
        &mut self,
        core: &mut Core,
        from: ReplicaId,
        lease_until: Time,
        out: &mut impl Outbox,
    ) {
        if let Some(peer) = self.followers.iter_mut().find(|peer| peer.replica == from) {
            peer.lease_until = peer.lease_until.max(lease_until);
            peer.heard_at = out.clock();
            self.renew(core, out);
        }
    }

    /// The lease lasts as long as the words of some majority of the present members do.
    pub(super) fn renew(&mut self, core: &mut Core, out: &mut impl Outbox) {
        if self.lease == Time::MAX {
            return;
        }
        let own = core.id;
        let until_of = |replica: ReplicaId| {
            let peer = self.followers.iter().find(|peer| peer.replica == replica);
            peer.map_or(self.own_lease, |peer| peer.lease_until)
        };
        let ends = core.members.all().map(|member| until_of(member.replica));
        let lasts = |until: &Time| {
            core.members
                .is_majority(|member| member == own || until_of(member) >= *until)
        };
        self.lease = ends.filter(lasts).max().unwrap_or_default();
        self.open_if_ready(core, out);
    }

    /// Begins to serve once its first own entry is committed and reads may be answered. Then the admin actor learns of it.
    pub(super) fn open_if_ready(&mut self, core: &mut Core, out: &mut impl Outbox) {
        if !self.is_announced && (core.applied >= self.first || is_in(Canary::ServeEarly)) && out.clock() < self.lease {
            self.is_announced = true;
            if !self.is_closed {
                self.serves = core.promised;
            }
            let leads = ToAdmin::Leads {
                partition: core.partition,
                ballot: core.promised,
                silence: out.clock().since(core.heard_at),
            };
            out.reply(ActorId::Admin, leads.into());
            if self.is_closed {
                self.hand_over_halves(core, out);
            }
        }
        if self.is_announced {
            self.answer_unleased(core, out);
        }
    }

    /// Something may be wrong from now on: the lease ends as if the last whole heartbeat had been heard.
    pub(in crate::replica) fn watch(&mut self, lease_until: Time, heard_at: Time) {
        self.lease = lease_until;
        self.own_lease = lease_until;
        for peer in &mut self.followers {
            peer.lease_until = lease_until;
            peer.heard_at = heard_at;
        }
    }

    /// Nothing is wrong any more: the lease has no end.
    pub(in crate::replica) fn calm(&mut self, core: &mut Core, out: &mut impl Outbox) {
        self.lease = Time::MAX;
        self.answer_unleased(core, out);
    }
}
