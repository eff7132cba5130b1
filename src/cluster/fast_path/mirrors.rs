//! Mirrors: followers that share their leader's log and rows instead of replicating them. See [`Likeness`].
//!
//! Followers mirror while the network is instant, every partition is quiescent and nothing observes messages. Any
//! operation that ends one of these conditions must first call `unmirror_all`.

use crate::cluster::message::ReplicaId;
use crate::cluster::slots::Replicas;
use crate::replica::{Likeness, Message, Reach, Replica};
use std::borrow::Cow;

impl Replicas {
    /// A replica with its log and rows, which are cloned from the leader if it is a mirror.
    pub fn materialized(&self, id: ReplicaId) -> Option<Cow<'_, Replica>> {
        let replica = self.get(id)?;
        let Likeness::Mirror(leader) = replica.likeness() else {
            return Some(Cow::Borrowed(replica));
        };
        let mut copy = replica.clone();
        copy.part_from(self.get(leader)?);
        Some(Cow::Owned(copy))
    }

    /// Returns the replica that handles a message to `id`: its leader, for a read from a mirror. Starts mirroring
    /// before a leader writes, and stops it if the message involves every member.
    #[inline]
    pub fn prepare_handler(&mut self, id: ReplicaId, message: &Message, may_mirror: bool) -> ReplicaId {
        let Some(replica) = self.get(id) else { return id };
        match (replica.likeness(), message.reach()) {
            (Likeness::Apart, Reach::Leader) if may_mirror => self.mirror(id),
            (Likeness::Apart, _) | (Likeness::Mirrored, Reach::Rows | Reach::Leader) => {}
            (Likeness::Mirror(leader), Reach::Rows) => return leader,
            (Likeness::Mirrored, Reach::All) | (Likeness::Mirror(_), Reach::Leader | Reach::All) => self.unmirror(id),
        }
        id
    }

    /// Turns a leader's followers into mirrors, if all of them are in sync with it.
    #[cold]
    fn mirror(&mut self, id: ReplicaId) {
        let Some(leader) = self.get(id) else { return };
        let followers = leader.others();
        let is_in_sync = |id: &ReplicaId| self.get(*id).is_some_and(|follower| follower.is_in_step_with(leader));
        if !leader.is_in_step_with(leader) || !followers.iter().all(is_in_sync) {
            return;
        }
        for follower in followers {
            if let Some(follower) = self.get_mut(follower) {
                follower.mirror(id);
            }
        }
        if let Some(leader) = self.get_mut(id) {
            leader.set_mirrored(true);
        }
    }

    /// Gives every replica in the partition of `member` its own log and rows.
    #[cold]
    pub fn unmirror(&mut self, member: ReplicaId) {
        let id = match self.get(member).map(Replica::likeness) {
            Some(Likeness::Mirrored) => member,
            Some(Likeness::Mirror(leader)) => leader,
            Some(Likeness::Apart) | None => return,
        };
        let Some(mut leader) = self.remove(id) else { return };
        for mirror in leader.others() {
            if let Some(mirror) = self.get_mut(mirror) {
                mirror.part_from(&leader);
            }
        }
        leader.set_mirrored(false);
        self.replace(id, Some(leader));
    }

    /// Gives every replica its own log and rows, before replicas can diverge or replication is observed.
    #[cold]
    pub fn unmirror_all(&mut self) {
        let leaders = self.iter().filter(|replica| replica.likeness() == Likeness::Mirrored);
        for leader in leaders.map(Replica::id).collect::<Vec<_>>() {
            self.unmirror(leader);
        }
    }
}
