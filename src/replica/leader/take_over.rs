//! How a leader's memory is made from the log that it has taken over.
//!
//! Everything begins as the state has it, and then takes in the entries behind that, one by one. Who waits for answers, who reads the
//! log, and what the others have, nobody knows yet: the former leader's callers ask again, and nothing is trimmed before readers are back.

use super::transaction::Held;
use super::{Leader, Peer, Source, sources_of};
use crate::canary::{Canary, is_in};
use crate::replica::core::Core;
use crate::replica::log::Change;
use crate::replica::{ActorId, Ballot, Entries, Outbox};
use crate::time::Time;
use std::rc::Rc;

impl Leader {
    /// A leader of what is in the log, which serves nobody yet.
    pub(in crate::replica) fn take_over(core: &mut Core) -> Self {
        let mut leader = Leader {
            held: Held::of(&core.state),
            first: core.log.last().next(),
            serves: Ballot::NONE,
            lease: Time::default(),
            readers: Readers::unknown(),
            has_heritage: true,
            is_closed: core.state.split.is_some(),
            sources: sources_of(core),
            ..Leader::default()
        };
        leader.follow_members(core, Time::default());
        for entry in core.log.behind(core.applied) {
            leader.newest.insert(entry);
            match &entry.change {
                Change::Prepare(prepared) => leader.held.add(Rc::clone(prepared)),
                Change::Commit(prepared) => drop(leader.held.take(prepared.transaction)),
                Change::Cancel(transaction) => drop(leader.held.take(*transaction)),
                Change::Index(write) => {
                    leader.sources.insert(write.source, Source::at(write.position));
                }
                Change::Split(_) => leader.is_closed = true,
                Change::Row(_) | Change::Opened | Change::Members(_) => {}
            }
        }
        core.verified = core.log.last();
        if is_in(Canary::ForgetHeld) {
            leader.held = Held::default();
        }
        if is_in(Canary::ForgetSources) {
            leader.sources.clear();
        }
        leader
    }

    /// Begins the leadership with an entry of its own.
    pub(in crate::replica) fn begin(&mut self, core: &mut Core, out: &mut impl Outbox) {
        for peer in &mut self.followers {
            peer.heard_at = out.clock();
        }
        let opened = self.append(core, None, Change::Opened);
        self.replicate(core, Entries::One(opened), out);
        self.beat(core, out);
    }

    /// Replicates to whoever is counted now.
    pub(super) fn follow_members(&mut self, core: &Core, now: Time) {
        let known = std::mem::take(&mut self.followers);
        let others = core.members.all().map(|member| member.replica);
        let peer = |replica| {
            let before = known.iter().find(|peer| peer.replica == replica);
            before.cloned().unwrap_or_else(|| Peer::new(replica, now))
        };
        self.followers = others.filter(|other| *other != core.id).map(peer).collect();
    }

    /// The leader of a new partition that is one half of another: what reads that one's log will read this one's, from the beginning.
    pub(in crate::replica) fn await_readers(&mut self) {
        self.readers = Readers::unknown();
    }

    /// Learns who reads the log. They may be back already.
    pub(super) fn on_readers(&mut self, core: &mut Core, readers: &[ActorId], out: &mut impl Outbox) {
        let is_here = |reader: &ActorId| self.subscribers.iter().any(|known| known.actor == *reader);
        let missing = readers.iter().copied();
        let missing = missing.filter(|reader| !is_here(reader) && !self.readers.has_left(*reader));
        self.readers = Readers::Missing(missing.collect());
        core.log.trim(self.trimmable(core));
        self.tell_if_drained(core, out);
    }
}

/// Those who read the log and have to subscribe before anything is trimmed.
#[derive(Clone, Debug)]
pub(super) enum Readers {
    /// The admin actor has not said who they are. Some may have been here, and be through with the log, before it does.
    Unknown { left: Vec<ActorId> },
    /// These are missing.
    Missing(Vec<ActorId>),
}

impl Default for Readers {
    fn default() -> Self {
        Readers::Missing(Vec::new())
    }
}

impl Readers {
    fn unknown() -> Self {
        Readers::Unknown { left: Vec::new() }
    }
    /// True if nobody is missing.
    pub fn are_back(&self) -> bool {
        matches!(self, Readers::Missing(missing) if missing.is_empty())
    }
    /// Somebody has subscribed.
    pub fn came(&mut self, reader: ActorId) {
        if let Readers::Missing(missing) = self {
            missing.retain(|known| *known != reader);
        }
    }
    /// Somebody needs the log no more.
    pub fn leave(&mut self, reader: ActorId) {
        match self {
            Readers::Unknown { left } => left.push(reader),
            Readers::Missing(missing) => missing.retain(|known| *known != reader),
        }
    }
    fn has_left(&self, reader: ActorId) -> bool {
        matches!(self, Readers::Unknown { left } if left.contains(&reader))
    }
}
