//! The fast path: single-item reads and writes that bypass the message queue.
//!
//! It applies while the network is instant and nothing observes messages. Results are the same as with messages.

mod mirrors;

use super::Cluster;
use super::message::Ticket;
use crate::replica::Likeness;
use crate::request::plan::{Get, Outcome, Work, Write};

impl Cluster {
    /// Completes a request without messages, or returns `None` if it needs them.
    #[inline]
    pub(super) fn try_fast_path(&mut self, work: &Work) -> Option<Ticket> {
        if self.is_stepped || !self.runtime.allows_fast_path() || !self.router.only_routes() {
            return None;
        }
        match work {
            Work::Get(get) => self.fast_get(get),
            Work::Write(write) => self.fast_write(write),
            _ => None,
        }
    }

    #[inline]
    fn fast_get(&mut self, get: &Get) -> Option<Ticket> {
        let id = self.router.reader_of(get)?;
        let mut replica = self.replicas.get(id)?;
        if let Likeness::Mirror(leader) = replica.likeness() {
            replica = self.replicas.get(leader)?;
        }
        let Ok(item) = replica.read(get, &mut self.runtime.outbox(id))? else {
            if self.runtime.is_concurrent() {
                return None;
            }
            // Choosing the replica has drawn a random number, so the message goes to the same one.
            let ticket = self.router.submit_get_to(id, Box::new(get.clone()), &mut self.runtime);
            self.drain(self.now());
            return Some(ticket);
        };
        Some(self.router.take_in(Ok(Outcome::Got(item)), self.runtime.now()))
    }

    fn fast_write(&mut self, write: &Write) -> Option<Ticket> {
        let now = self.runtime.now();
        if self.backups.is_due(now) {
            return None;
        }
        let route = self.router.writer_of(write)?;
        let leader = self.replicas.get_mut(route.leader)?;
        if leader.likeness() != Likeness::Mirrored {
            return None;
        }
        let before = leader.applied();
        let result = leader.write_at_once(route.ballot, write, &mut self.runtime.outbox(route.leader))?;
        if leader.applied() != before {
            self.on_leader_applied(route.leader);
            // The write may have started a split, whose messages are delivered before the response.
            self.drain(now);
        }
        Some(self.router.take_in(result.map(Outcome::Wrote), now))
    }
}
