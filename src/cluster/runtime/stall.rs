//! The runtime's state in a stored database. When a message needs blocks that are not in memory, the region *stalls*: it delivers nothing, and
//! its time stands still, until the host has loaded them. So no lease expires, and the order of messages does not depend on the cache.
//!
//! In a [concurrent](Runtime::is_concurrent) region, requests and background jobs load their blocks without that.

use super::{Due, Runtime};
use crate::cluster::message::{ActorId, Envelope, Message};
use crate::ordered::OrderedMap;
use crate::rows::Base;
use crate::runs::{Pager, Reader, Round};
use crate::table::TableId;
use crate::time::Time;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

/// Present in a cluster whose tables lie on stored runs.
#[derive(Clone, Debug)]
pub struct Paging {
    pub pager: Rc<Pager>,
    /// The current base of each table.
    pub bases: OrderedMap<TableId, Rc<Base>>,
    /// False in a fork, which takes no checkpoints.
    pub is_stored: bool,
    /// Set in a shard, whose tasks take turns at the cluster.
    pub is_serial: bool,
    /// Limits the memory of the reads that are loading, and that of the writes.
    pub loading_bytes_max: usize,
    /// The space for the stream records and PITR history of TTL deletions, until the next commit batch.
    pub deletable_bytes: u64,
    /// Whether a sweep has found none.
    pub has_paused_sweep: bool,
    /// Whether backfills wait for space.
    pub lacks_space: bool,
    /// The tables with a stream or PITR, as of this version of the catalog.
    pub logged: (Vec<TableId>, u64),
    /// The rounds that the host has yet to take.
    pub rounds: RefCell<VecDeque<Rc<Round>>>,
    /// The message that a stalled region continues with.
    pub stall: Option<Envelope>,
    /// The time up to which the stalled call was delivering.
    pub until: Time,
}

impl Paging {
    /// Has the host load the misses of a reader's last attempt.
    pub fn load(&self, reader: &mut Reader) -> Rc<Round> {
        let round = reader.begin_round(&self.pager);
        self.rounds.borrow_mut().push_back(Rc::clone(&round));
        round
    }
}

impl Runtime {
    pub fn set_pager(&mut self, pager: Rc<Pager>, loading_bytes_max: usize) {
        self.paging = Some(Box::new(Paging {
            pager,
            bases: OrderedMap::new(),
            is_stored: true,
            is_serial: false,
            loading_bytes_max,
            deletable_bytes: u64::MAX,
            has_paused_sweep: false,
            lacks_space: false,
            logged: Default::default(),
            rounds: RefCell::default(),
            stall: None,
            until: Time::default(),
        }));
    }

    /// The base of a table, in a stored database.
    pub fn base(&self, table: TableId) -> Option<&Rc<Base>> {
        self.paging.as_ref()?.bases.get(&table)
    }

    /// Whether other work continues while some waits for blocks. Virtual clocks and simulated networks are for tests, whose events
    /// must not depend on the cache.
    #[inline]
    pub fn is_concurrent(&self) -> bool {
        let may_miss = |paging: &Paging| !paging.is_serial && !paging.pager.is_resident();
        self.paging.as_deref().is_some_and(may_miss) && self.is_instant && self.budget.is_bounded()
    }

    /// The messages that have arrived, in the order of their delivery.
    pub fn due_messages(&self) -> impl Iterator<Item = &Envelope> {
        self.due.iter().map(|due| &due.envelope)
    }

    #[inline]
    pub fn is_stalled(&self) -> bool {
        self.paging.as_ref().is_some_and(|paging| paging.stall.is_some())
    }

    /// Stalls the region. The message is delivered again, so its handler must not have had any effect that it would repeat.
    pub fn stall(&mut self, from: ActorId, to: ActorId, message: Message) {
        let Some(paging) = &mut self.paging else {
            unreachable!("only stored rows can miss");
        };
        assert!(
            paging.stall.replace(Envelope { from, to, message }).is_none(),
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
        let is_idle = self.due.is_empty() && !self.is_stalled() && !self.budget.has_postponed_rows();
        self.is_instant && is_idle && self.in_transit == 0
    }
}
