//! Followers as mirrors of their leader: they have neither log nor rows, because these would equal the leader's.
//!
//! While every message arrives at once and nothing is wrong, nobody can tell a follower from its leader between two requests. So the leader
//! alone appends, commits and applies. The followers get log and rows of their own before anything can set them apart: these are clones of
//! tree roots, and cost nothing until one of the replicas changes.

use super::follower::Follower;
use super::log::Log;
use super::message::{Message, ToLeader};
use super::state::State;
use super::{Replica, ReplicaId, Role};
use crate::canary::{Canary, is_in};

/// Whether a replica has log and rows of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Likeness {
    /// It does, and so have the others.
    Apart,
    /// It leads, and the others mirror it.
    Mirrored,
    /// It mirrors its leader.
    Mirror(ReplicaId),
}

/// Who has to be there for a message, if followers are mirrors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// Whoever shows the rows.
    Rows,
    /// The leader, who may write.
    Leader,
    /// Every member, with log and rows of its own.
    All,
}

impl Message {
    /// Who has to be there for it.
    #[inline]
    pub fn reach(&self) -> Reach {
        match self {
            Message::Get { get, .. } if !get.consistent => Reach::Rows,
            Message::Walk { walk, .. } if !walk.consistent => Reach::Rows,
            Message::Measure { .. } => Reach::Rows,
            Message::Get { .. } | Message::Walk { .. } => Reach::Leader,
            Message::ToLeader(message) => match message {
                ToLeader::Write { .. }
                | ToLeader::WriteMany { .. }
                | ToLeader::Prepare { .. }
                | ToLeader::Decide { .. }
                | ToLeader::Look { .. }
                | ToLeader::Fed { .. }
                | ToLeader::IndexWrite(_)
                | ToLeader::Subscribe { .. }
                | ToLeader::Unsubscribe => Reach::Leader,
                ToLeader::Appended { .. }
                | ToLeader::Readers(_)
                | ToLeader::Swap { .. }
                | ToLeader::Fill(_)
                | ToLeader::Split(_)
                | ToLeader::Tick => Reach::All,
            },
            Message::Append { .. }
            | Message::Commit { .. }
            | Message::Superseded { .. }
            | Message::Install(_)
            | Message::Election(_) => Reach::All,
        }
    }
}

impl Replica {
    /// Whether it has log and rows of its own.
    #[inline]
    pub fn likeness(&self) -> Likeness {
        match &self.role {
            Role::Leader(leader) if leader.is_mirrored() => Likeness::Mirrored,
            Role::Leader(_) | Role::Follower(_) => Likeness::Apart,
            Role::Mirror(leader) => Likeness::Mirror(*leader),
        }
    }

    /// From now on the others mirror this leader, or do so no more.
    pub fn set_mirrored(&mut self, is_mirrored: bool) {
        if let Role::Leader(leader) = &mut self.role {
            leader.set_mirrored(is_mirrored);
        }
    }

    /// Gives up log and rows. Whoever asks for that has made sure that they equal the leader's.
    pub fn mirror(&mut self, leader: ReplicaId) {
        self.role = Role::Mirror(leader);
        self.core.log = Log::default();
        self.core.state = State::new(0);
    }

    /// Gets log and rows of its own again.
    pub fn part_from(&mut self, leader: &Replica) {
        let led = &leader.core;
        assert!(
            self.likeness() == Likeness::Mirror(led.id) && self.core.promised == led.promised,
            "only a mirror of this leader equals it"
        );
        self.role = Role::Follower(Follower::default());
        self.core.log = led.log.clone();
        self.core.state = led.state.clone();
        self.core.members = led.members.clone();
        self.core.verified = led.applied;
        self.core.heard = led.applied;
        self.core.committed = led.applied;
        self.core.applied = match is_in(Canary::PartBehind) {
            true => led.log.trimmed(),
            false => led.applied,
        };
    }
}
