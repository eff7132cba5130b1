//! The runtime's state in a stored database. When a message needs blocks that are not in memory, the region *stalls*: it delivers nothing, and
//! its time stands still, until the host has loaded them. So no lease expires, and the order of messages does not depend on the cache.

use super::{Due, Runtime};
use crate::cluster::message::{ActorId, Envelope, Message, ReplicaId};
use crate::ordered::OrderedMap;
use crate::replica::SuspendedWalk;
use crate::rows::Base;
use crate::runs::Pager;
use crate::table::TableId;
use crate::time::Time;
use std::rc::Rc;

/// Present in a cluster whose tables lie on stored runs.
#[derive(Clone, Debug)]
pub struct Paging {
    pub pager: Rc<Pager>,
    /// The current base of each table.
    pub bases: OrderedMap<TableId, Rc<Base>>,
    /// False in a fork, which takes no checkpoints.
    pub is_stored: bool,
    pub stall: Option<Stall>,
    /// The time up to which the stalled call was delivering.
    pub until: Time,
}

/// The work that a stalled region continues with.
#[derive(Clone, Debug)]
pub enum Stall {
    Message(Envelope),
    Walk(ReplicaId, SuspendedWalk),
}

impl Runtime {
    pub fn set_pager(&mut self, pager: Rc<Pager>) {
        self.paging = Some(Box::new(Paging {
            pager,
            bases: OrderedMap::new(),
            is_stored: true,
            stall: None,
            until: Time::default(),
        }));
    }

    /// The base of a table, in a stored database.
    pub fn base(&self, table: TableId) -> Option<&Rc<Base>> {
        self.paging.as_ref()?.bases.get(&table)
    }

    #[inline]
    pub fn is_stalled(&self) -> bool {
        self.paging.as_ref().is_some_and(|paging| paging.stall.is_some())
    }

    /// Stalls the region. The message is delivered again, so its handler must not have had any effect that it would repeat.
    pub fn stall(&mut self, from: ActorId, to: ActorId, message: Message) {
        self.stall_with(Stall::Message(Envelope { from, to, message }));
    }

    pub(super) fn stall_with(&mut self, stall: Stall) {
        let Some(paging) = &mut self.paging else {
            unreachable!("only stored rows can miss");
        };
        assert!(
            paging.stall.replace(stall).is_none(),
            "a stalled region delivers nothing"
        );
    }

    /// Queues messages that have already arrived, for delivery right after the stalled one.
    pub fn deliver_first(&mut self, envelopes: Vec<Envelope>) {
        self.sent += envelopes.len() as u64;
        for envelope in envelopes.into_iter().rev() {
            self.due.push_front(Due { sent: 0, envelope });
        }
    }

    /// Visits the messages in flight.
    pub fn for_each_message(&mut self, visit: &mut dyn FnMut(&mut Message)) {
        let mut delayed = std::mem::take(&mut self.delayed).into_vec();
        let due = self.due.iter_mut().map(|due| &mut due.envelope);
        for envelope in due.chain(delayed.iter_mut().map(|delayed| &mut delayed.envelope)) {
            visit(&mut envelope.message);
        }
        self.delayed = delayed.into();
    }

    /// Whether every log consumer has processed every committed entry.
    pub fn is_caught_up(&self) -> bool {
        let is_timer = |envelope: &Envelope| envelope.from == envelope.to;
        let is_idle = self.due.is_empty() && !self.is_stalled() && !self.budget.has_postponed_rows();
        self.is_instant && is_idle && self.delayed.iter().all(|delayed| is_timer(&delayed.envelope))
    }
}
