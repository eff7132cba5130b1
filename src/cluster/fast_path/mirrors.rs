//! Which followers mirror their leaders, and when they part. See [`crate::replica::Likeness`].
//!
//! They mirror while the network is instant, no partition is watched, and nobody looks at messages. Whatever ends that parts all of them first.

use crate::cluster::Cluster;
use crate::cluster::message::ReplicaId;
use crate::cluster::runtime::trace::TraceLevel;
use crate::replica::{Likeness, Message, Reach, Replica};
use std::borrow::Cow;

impl Cluster {
    /// A replica that is there, with log and rows.
    pub fn replica(&self, id: ReplicaId) -> Option<Cow<'_, Replica>> {
        let actor = self.actor(id)?;
        let Likeness::Mirror(leader) = actor.likeness() else {
            return Some(Cow::Borrowed(actor));
        };
        let mut own = actor.clone();
        own.part_from(self.actor(leader)?);
        Some(Cow::Owned(own))
    }

    /// A replica as the cluster has it: a mirror is without log and rows.
    pub(in crate::cluster) fn actor(&self, id: ReplicaId) -> Option<&Replica> {
        self.replicas.get(id.0 as usize)?.as_ref()
    }

    /// Who handles a message to a replica: its leader, if that has the rows. Parts a partition if the message needs all its members, and
    /// has followers mirror a leader that is about to write.
    #[inline]
    pub(in crate::cluster) fn handler(&mut self, id: ReplicaId, message: &Message) -> ReplicaId {
        let Some(actor) = self.actor(id) else { return id };
        match (actor.likeness(), message.reach()) {
            (Likeness::Apart, Reach::Leader) if self.may_mirror() => self.mirror(id),
            (Likeness::Apart, _) | (Likeness::Mirrored, Reach::Rows | Reach::Leader) => {}
            (Likeness::Mirror(leader), Reach::Rows) => return leader,
            (Likeness::Mirrored, Reach::All) | (Likeness::Mirror(_), Reach::Leader | Reach::All) => {
                self.part_from_others(id)
            }
        }
        id
    }

    /// True while nobody could tell a follower from its leader. The simulator looks at replicas only between messages, and is shown them whole.
    fn may_mirror(&self) -> bool {
        self.runtime.is_plain() && (self.is_stepped || self.runtime.trace().detail == TraceLevel::Events)
    }

    /// Has the followers of a leader mirror it, if they have what it has.
    #[cold]
    fn mirror(&mut self, leader: ReplicaId) {
        let Some(led) = self.actor(leader) else { return };
        let followers = led.others();
        let is_like = |id: &ReplicaId| self.actor(*id).is_some_and(|follower| follower.is_in_step_with(led));
        if !led.is_in_step_with(led) || !followers.iter().all(is_like) {
            return;
        }
        for id in followers {
            if let Some(Some(follower)) = self.replicas.get_mut(id.0 as usize) {
                follower.mirror(leader);
            }
        }
        if let Some(Some(leader)) = self.replicas.get_mut(leader.0 as usize) {
            leader.set_mirrored(true);
        }
    }

    /// Gives the mirrors of a leader log and rows of their own.
    #[cold]
    fn part(&mut self, leader: ReplicaId) {
        let place = self.replicas.get_mut(leader.0 as usize);
        let Some(mut led) = place.and_then(Option::take) else {
            return;
        };
        for id in led.others() {
            if let Some(Some(mirror)) = self.replicas.get_mut(id.0 as usize) {
                mirror.part_from(&led);
            }
        }
        led.set_mirrored(false);
        if let Some(place) = self.replicas.get_mut(leader.0 as usize) {
            *place = Some(led);
        }
    }

    /// Gives a replica and the others of its partition logs and rows of their own, because one of them goes.
    pub(in crate::cluster) fn part_from_others(&mut self, id: ReplicaId) {
        match self.actor(id).map(Replica::likeness) {
            Some(Likeness::Mirrored) => self.part(id),
            Some(Likeness::Mirror(leader)) => self.part(leader),
            Some(Likeness::Apart) | None => {}
        }
    }

    /// Gives every replica log and rows of its own, because something is about to set them apart, or to look at how they agree.
    #[cold]
    pub(in crate::cluster) fn part_all(&mut self) {
        let mirrored = |actor: &&Replica| actor.likeness() == Likeness::Mirrored;
        let leaders: Vec<ReplicaId> = self
            .replicas
            .iter()
            .flatten()
            .filter(mirrored)
            .map(Replica::id)
            .collect();
        for leader in leaders {
            self.part(leader);
        }
    }
}
