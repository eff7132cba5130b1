//! Replication: sends appended entries to the followers until they have them, and commits what a majority has.

use super::Leader;
use crate::canary::{Canary, is_in};
use crate::features::Feature;
use crate::replica::core::Core;
use crate::replica::log::Change;
use crate::replica::{
    ActorId, ENTRIES_PER_MESSAGE_MAX, Entries, Event, LOG_ENTRIES_MAX, Message, Outbox, Progress, ReplicaId,
    SequenceNumber,
};
use crate::time::Time;

/// What a follower says that it has.
#[derive(Clone, Copy, Debug)]
pub(super) struct Has {
    /// Its log equals the leader's up to here.
    pub last: SequenceNumber,
    pub applied: SequenceNumber,
    /// True if it holds the log only.
    pub lacks_rows: bool,
}

/// A follower, as far as the leader knows.
#[derive(Clone, Debug)]
pub(super) struct Peer {
    pub replica: ReplicaId,
    /// False until it has told this leader how far it is.
    pub is_known: bool,
    /// Its log equals the leader's up to here.
    pub appended: SequenceNumber,
    pub applied: SequenceNumber,
    /// True if it holds the log only.
    pub lacks_rows: bool,
    /// Until when it has given its word.
    pub lease_until: Time,
    /// When it was heard last.
    pub heard_at: Time,
}

impl Peer {
    /// A follower of which nothing has been heard.
    pub fn new(replica: ReplicaId, now: Time) -> Self {
        Peer {
            replica,
            is_known: false,
            appended: SequenceNumber::ZERO,
            applied: SequenceNumber::ZERO,
            lacks_rows: false,
            lease_until: Time::default(),
            heard_at: now,
        }
    }
}

impl Leader {
    /// True while its followers mirror it.
    #[inline]
    pub(in crate::replica) fn is_mirrored(&self) -> bool {
        self.is_mirrored
    }
    /// From now on its followers mirror it, or do so no more.
    pub(in crate::replica) fn set_mirrored(&mut self, is_mirrored: bool) {
        self.is_mirrored = is_mirrored;
    }

    /// True while no follower and no reader of the log has to hear of an entry. Then each entry is committed before the next write is decided.
    /// Not so with local indexes: the writes of a batch are held against the size of their item collection as it was before the batch.
    #[inline]
    pub(super) fn commits_alone(&self, core: &Core) -> bool {
        let has_readers = !self.subscribers.is_empty() || !self.readers.are_back();
        self.is_mirrored && !has_readers && core.state.locals.is_empty()
    }

    /// Sends what was appended to the followers.
    pub(super) fn replicate(&mut self, core: &mut Core, entries: Entries, out: &mut impl Outbox) {
        if self.is_mirrored {
            return self.commit(core, out);
        }
        let progress = self.progress(core);
        for peer in &self.followers {
            out.tell(
                ActorId::Replica(peer.replica),
                Message::Append {
                    ballot: core.promised,
                    entries: entries.clone(),
                    progress,
                },
            );
        }
        self.arm(out);
        // A partition with a single replica has its majority at once; others must hear from a follower first.
        if self.followers.is_empty() {
            self.commit(core, out);
        }
    }

    /// A follower has appended.
    #[inline(never)]
    pub(super) fn on_appended(&mut self, core: &mut Core, from: ActorId, has: Has, gap: bool, out: &mut impl Outbox) {
        let Some(peer) = self
            .followers
            .iter_mut()
            .find(|peer| ActorId::Replica(peer.replica) == from)
        else {
            return;
        };
        assert!(has.last <= core.log.last(), "a follower holds what this leader sent");
        peer.is_known = true;
        // Acknowledgements overtake each other; what a follower has verified for this leader it keeps.
        peer.appended = peer.appended.max(has.last);
        peer.applied = peer.applied.max(has.applied);
        peer.lacks_rows = has.lacks_rows;
        // The gap may have been filled since: what the follower has acknowledged is not asked for any more.
        if gap && peer.appended < core.log.last() {
            let peer = peer.clone();
            self.send_missing(core, &peer, out);
        }
        self.commit(core, out);
        self.tell_members(core, out);
    }

    /// Sends a follower the entries that it lacks, as many as one message takes; asks it how far it is if that is not known.
    #[inline(never)]
    pub(super) fn send_missing(&self, core: &Core, peer: &Peer, out: &mut impl Outbox) {
        if peer.is_known && self.needs_state(core, peer) {
            let has_rows = core.members.get(peer.replica).is_some_and(|member| member.has_rows);
            let installed = Box::new(core.installed(has_rows));
            return out.tell(ActorId::Replica(peer.replica), Message::Install(installed));
        }
        let entries = if peer.is_known {
            let from = peer.appended.next();
            if from <= core.log.last() {
                out.trace(Event::SentAgain { from });
            }
            core.log.slice(from, core.log.last(), ENTRIES_PER_MESSAGE_MAX)
        } else {
            Vec::new()
        };
        out.tell(
            ActorId::Replica(peer.replica),
            Message::Append {
                ballot: core.promised,
                entries: Entries::from(entries),
                progress: self.progress(core),
            },
        );
    }

    /// True if the log alone does not help a follower.
    pub(super) fn needs_state(&self, core: &Core, peer: &Peer) -> bool {
        let should_have_rows = core.members.get(peer.replica).is_some_and(|member| member.has_rows);
        peer.appended < core.log.trimmed() || (peer.lacks_rows && should_have_rows)
    }

    /// The newest place that a majority of the members, this one among them, has appended.
    #[inline]
    fn majority(&self, core: &Core) -> SequenceNumber {
        match self.followers.as_slice() {
            _ if self.is_mirrored => core.log.last(),
            [one, other] if !core.members.is_changing() => one.appended.max(other.appended),
            _ => self.majority_of_any(core),
        }
    }

    #[cold]
    fn majority_of_any(&self, core: &Core) -> SequenceNumber {
        let last_of = |replica: ReplicaId| {
            let peer = self.followers.iter().find(|peer| peer.replica == replica);
            peer.map_or(core.log.last(), |peer| peer.appended)
        };
        let places = core.members.all().map(|member| last_of(member.replica));
        let has = |place: &SequenceNumber| core.members.is_majority(|member| last_of(member) >= *place);
        places.filter(has).max().unwrap_or_default()
    }

    /// Commits and applies what a majority has, answers what waited for it, tells followers and propagators.
    pub(super) fn commit(&mut self, core: &mut Core, out: &mut impl Outbox) {
        let majority = self.majority(core);
        if majority <= core.committed || majority < self.first {
            core.log.trim(self.trimmable(core));
            return;
        }
        core.committed = majority;
        let applied_before = core.applied;
        while core.applied < core.committed {
            let entry = core.apply_next();
            self.newest.remove(&entry);
            out.committed(core.partition, &entry);
            match &entry.change {
                Change::Members(_) => self.on_members_changed(core, out),
                Change::Split(_) if self.is_announced => self.hand_over_halves(core, out),
                // A new leader is announced first. Who reads the log would ask the former one for the rest, which may lack it.
                Change::Split(_)
                | Change::Row(_)
                | Change::Index(_)
                | Change::Prepare(_)
                | Change::Commit(_)
                | Change::Cancel(_)
                | Change::Opened => {}
            }
            self.answer_waiting(core, out);
        }
        if self.is_mirrored {
            // An entry that nobody reads goes before the next write takes memory: that would otherwise be left in pieces.
            let applied = if out.shows_logs() { applied_before } else { core.applied };
            for peer in &mut self.followers {
                (peer.appended, peer.applied) = (core.committed, applied);
            }
        }
        let progress = self.progress(core);
        if self.untold.is_some() {
            self.ask_how_far(core, out);
        } else if !self.is_mirrored {
            for peer in &self.followers {
                out.tell(
                    ActorId::Replica(peer.replica),
                    Message::Commit {
                        ballot: core.promised,
                        progress,
                    },
                );
            }
        }
        for at in 0..self.subscribers.len() {
            self.feed(core, at, out);
        }
        core.log.trim(progress.trimmed);
        if !self.is_announced {
            self.open_if_ready(core, out);
        }
    }

    /// Commits and applies the newest entry, for which no follower, no reader of the log and no caller waits.
    #[inline]
    pub(super) fn commit_alone(&mut self, core: &mut Core) {
        core.committed = core.log.last();
        core.apply_next();
        for peer in &mut self.followers {
            (peer.appended, peer.applied) = (core.applied, core.applied);
        }
        core.log.trim(core.applied);
    }

    pub(super) fn progress(&self, core: &Core) -> Progress {
        Progress {
            committed: core.committed,
            trimmed: self.trimmable(core),
        }
    }

    /// What nobody needs any more: applied by every replica, worked off by every propagator.
    pub(super) fn trimmable(&self, core: &Core) -> SequenceNumber {
        if core.log.len() > LOG_ENTRIES_MAX / 2 {
            return self.trimmable_without_slowest(core);
        }
        let peers = self.followers.iter().map(|peer| peer.applied);
        let subscribers = self.subscribers.iter().map(|subscriber| subscriber.done);
        if !self.readers.are_back() && !is_in(Canary::TrimEarly) {
            return core.log.trimmed();
        }
        peers.chain(subscribers).fold(core.applied, SequenceNumber::min)
    }

    /// The same, where the log has grown long: a follower that is far behind is not waited for, and will be sent the state.
    #[cold]
    fn trimmable_without_slowest(&self, core: &Core) -> SequenceNumber {
        if !self.readers.are_back() {
            return core.log.trimmed();
        }
        // One other member with rows keeps what it needs: a single one could be lost.
        let with_rows = self.followers.iter().filter(|peer| !peer.lacks_rows);
        let kept = with_rows.map(|peer| peer.applied).max().unwrap_or(core.applied);
        let subscribers = self.subscribers.iter().map(|subscriber| subscriber.done);
        subscribers.fold(core.applied.min(kept), SequenceNumber::min)
    }

    /// Asks for a tick if the network loses messages and none is on its way.
    pub(super) fn arm(&mut self, out: &mut impl Outbox) {
        if !self.ticking {
            self.ticking = out.tick();
        }
    }

    /// Sends again what has not been acknowledged, until everything is.
    #[inline(never)]
    pub(super) fn on_tick(&mut self, core: &mut Core, out: &mut impl Outbox) {
        Feature::Simulation.assert_built();
        self.ticking = false;
        let mut behind = false;
        for peer in &self.followers {
            if peer.appended < core.log.last() || peer.applied < core.committed {
                behind = true;
                self.send_missing(core, peer, out);
            }
        }
        for at in 0..self.subscribers.len() {
            if let Some(subscriber) = self.subscribers.get_mut(at)
                && subscriber.done < core.applied
            {
                behind = true;
                subscriber.sent = subscriber.done;
                self.feed(core, at, out);
            }
        }
        if behind {
            self.arm(out);
            if !self.ticking {
                self.send_backlog(core, out);
            }
        }
    }

    /// Sends the entries that did not fit into the last retransmission. The network has become lossless, so no further tick comes.
    #[cold]
    fn send_backlog(&self, core: &Core, out: &mut impl Outbox) {
        let peers = self.followers.iter();
        for peer in peers.filter(|peer| peer.is_known && !self.needs_state(core, peer)) {
            let firsts = (peer.appended.next().0..=core.log.last().0).step_by(ENTRIES_PER_MESSAGE_MAX);
            for first in firsts.skip(1).map(SequenceNumber) {
                let append = Message::Append {
                    ballot: core.promised,
                    entries: Entries::from(core.log.slice(first, core.log.last(), ENTRIES_PER_MESSAGE_MAX)),
                    progress: self.progress(core),
                };
                out.tell(ActorId::Replica(peer.replica), append);
            }
        }
    }
}
