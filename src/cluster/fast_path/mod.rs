//! Reads and writes single items without messages, while messages take no time and nobody looks at them. What comes of it is the same.

mod mirrors;

use super::Cluster;
use super::deliver::ReplicaOutbox;
use super::router::Ticket;
use crate::replica::Likeness;
use crate::request::plan::{Get, Outcome, Work, Write};

impl Cluster {
    /// Answers a request without messages; none if it takes some.
    #[inline]
    pub(super) fn answer_at_once(&mut self, work: &Work) -> Option<Ticket> {
        if self.is_stepped || !self.runtime.is_unseen() || !self.router.only_routes() {
            return None;
        }
        match work {
            Work::Get(get) => self.get_at_once(get),
            Work::Write(write) => self.write_at_once(write),
            _ => None,
        }
    }

    #[inline]
    fn get_at_once(&mut self, get: &Get) -> Option<Ticket> {
        let id = self.router.reader_of(get)?;
        let mut out = ReplicaOutbox {
            id,
            runtime: &mut self.runtime,
        };
        let mut replica = self.replicas.get(id.0 as usize)?.as_ref()?;
        if let Likeness::Mirror(leader) = replica.likeness() {
            replica = self.replicas.get(leader.0 as usize)?.as_ref()?;
        }
        let item = replica.read(get, &mut out)?;
        Some(self.router.take_in(Ok(Outcome::Got(item)), self.runtime.now()))
    }

    fn write_at_once(&mut self, write: &Write) -> Option<Ticket> {
        let now = self.runtime.now();
        if self.backups.is_due(now) {
            return None;
        }
        let route = self.router.writer_of(write)?;
        let leader = self.replicas.get_mut(route.leader.0 as usize)?.as_mut()?;
        if leader.likeness() != Likeness::Mirrored {
            return None;
        }
        let mut out = ReplicaOutbox {
            id: route.leader,
            runtime: &mut self.runtime,
        };
        let before = leader.applied();
        let result = leader.write_at_once(route.ballot, write, &mut out)?;
        if leader.applied() != before {
            self.count_change(route.leader);
            // It may have asked for a split: the messages for that are delivered before the answer.
            self.drain(now);
        }
        Some(self.router.take_in(result.map(Outcome::Wrote), now))
    }
}
