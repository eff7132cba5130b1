//! What every replica has, whatever its role: its log, the state that follows from it, and how far both are known to be good.
//!
//! What a replica has *verified* equals the present leader's log. Only that is acknowledged, and only that is applied. The rest of the log
//! may be an earlier leader's, and may be cut off.

use super::id::{Ballot, PartitionId, ReplicaId, Seat, SequenceNumber};
use super::log::{Change, Entry, Log};
use super::members::{Member, Members};
use super::message::Progress;
use super::state::State;
use crate::canary::{Canary, is_in};
use crate::time::{Span, Time};
use std::rc::Rc;

/// Log, state and promises.
#[derive(Clone, Debug)]
pub(super) struct Core {
    pub id: ReplicaId,
    pub partition: PartitionId,
    /// The availability zone that it is in, counted from zero.
    pub zone: u8,
    pub seat: Seat,
    /// False if it holds the log only.
    pub has_rows: bool,
    /// Everything said under lower ballots is refused. It survives a crash, like the log and the state.
    pub promised: Ballot,
    /// Who is counted, by the newest entry that says so.
    pub members: Members,
    pub log: Log,
    pub state: State,
    /// The log equals the present leader's up to here.
    pub verified: SequenceNumber,
    /// What the present leader says is committed. It may be ahead of the log.
    pub heard: SequenceNumber,
    /// Known to be committed, and held. It never changes again.
    pub committed: SequenceNumber,
    /// The place in the log that `state` stands at.
    pub applied: SequenceNumber,
    pub grant: Grant,
    /// How long the longest grant was that may still last. It survives a crash: the network may have been slower, and grants longer.
    pub word: Span,
    /// When a leader was last heard, by the member's own clock.
    pub heard_at: Time,
}

/// A member's word to promise nobody else for a while. While it lasts at a majority, its leader may answer reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Grant {
    /// The leadership that it was given to.
    pub ballot: Ballot,
    /// Its end, by the member's own clock; [`Time::MAX`] in a partition in which nothing is wrong.
    pub until: Time,
}

/// What became of an entry that a leader has sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Accepted {
    /// The log has it, and equals the leader's up to it.
    Held,
    /// It is committed here.
    Known,
    /// Entries before it are missing, or are not the leader's.
    Early,
}

impl Core {
    /// A replica of a new partition, in which nothing is wrong.
    pub(super) fn new(own: Member, partition: PartitionId, members: Rc<[Member]>, mut state: State) -> Self {
        state.members = Rc::clone(&members);
        Core {
            id: own.replica,
            partition,
            zone: own.zone,
            seat: own.seat,
            has_rows: own.has_rows,
            promised: Ballot::FIRST,
            members: Members::new(members),
            log: Log::default(),
            state,
            verified: SequenceNumber::ZERO,
            heard: SequenceNumber::ZERO,
            committed: SequenceNumber::ZERO,
            applied: SequenceNumber::ZERO,
            grant: Grant {
                ballot: Ballot::FIRST,
                until: Time::MAX,
            },
            word: Span::ZERO,
            heard_at: Time::default(),
        }
    }

    /// True while a fault touches the partition, or may have: grants end, and heartbeats renew them.
    pub(super) fn is_watched(&self) -> bool {
        self.grant.until != Time::MAX
    }

    /// Takes one entry of the present leader's log. It never touches what is committed.
    #[inline]
    pub(super) fn accept(&mut self, entry: &Rc<Entry>) -> Accepted {
        if entry.sequence == self.log.last().next() && entry.previous == self.log.last_ballot() {
            self.append(Rc::clone(entry));
            self.verified = entry.sequence;
            return Accepted::Held;
        }
        self.accept_unusual(entry)
    }

    #[cold]
    #[inline(never)]
    fn accept_unusual(&mut self, entry: &Rc<Entry>) -> Accepted {
        if entry.sequence <= self.committed {
            return Accepted::Known;
        }
        let before = entry.sequence.previous();
        if self.log.ballot_at(before) != Some(entry.previous) {
            return Accepted::Early;
        }
        if self.log.ballot_at(entry.sequence) != Some(entry.ballot) {
            self.cut_after(before);
            self.append(Rc::clone(entry));
        }
        self.verified = self.verified.max(entry.sequence);
        Accepted::Held
    }

    /// Adds an entry to the log.
    #[inline]
    pub(super) fn append(&mut self, entry: Rc<Entry>) {
        if let Change::Members(after) = &entry.change {
            self.members = self.members.changed(Rc::clone(after));
        }
        self.log.append(entry);
    }

    fn cut_after(&mut self, place: SequenceNumber) {
        assert!(place >= self.committed, "what is committed never changes");
        self.log.cut_after(place);
        self.verified = self.verified.min(place);
        self.members = self.members_of_log();
    }

    /// Promises a ballot: from now on everything said under lower ones is refused, and nothing is known of the log of whoever leads under it.
    pub(super) fn promise(&mut self, ballot: Ballot) {
        assert!(ballot > self.promised, "promises only rise");
        self.promised = ballot;
        self.verified = self.committed;
        self.heard = SequenceNumber::ZERO;
    }

    /// A follower's part: applies what the leader says is committed, as far as it is verified here, and trims.
    #[inline(never)]
    pub(super) fn learn(&mut self, progress: Progress) {
        // Messages overtake each other; progress never goes back.
        self.heard = self.heard.max(progress.committed);
        let good = match is_in(Canary::ApplyAll) {
            true => self.log.last(),
            false => self.verified,
        };
        self.committed = self.committed.max(self.heard.min(good));
        while self.applied < self.committed {
            self.apply_next();
        }
        self.log.trim(progress.trimmed.min(self.applied));
    }

    /// Applies the next entry. The caller knows it to be committed.
    pub(super) fn apply_next(&mut self) -> Rc<Entry> {
        assert!(self.applied < self.committed, "only committed entries are applied");
        let Some(entry) = self.log.get(self.applied.next()).cloned() else {
            unreachable!("what is committed and not applied is held");
        };
        if self.has_rows {
            self.state.apply(&entry);
        }
        self.applied = entry.sequence;
        if let Change::Members(now) = &entry.change {
            self.state.members = Rc::clone(now);
            self.members = self.members_of_log();
        }
        entry
    }
}
