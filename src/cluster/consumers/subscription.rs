//! A subscription to a partition's log: delivers each entry exactly once and in order, despite loss and reordering.

use crate::cluster::message::{ActorId, SequenceNumber};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::Route;
use crate::replica::{Early, Entries, Entry, Subscribed, ToLeader};
use std::rc::Rc;

/// A consumer's position in a partition's log.
#[derive(Clone, Debug)]
pub struct Subscription {
    route: Route,
    /// False until the leader has confirmed the start position.
    is_started: bool,
    /// The last entry delivered.
    received: SequenceNumber,
    early: Early<SequenceNumber, Rc<Entry>>,
}

impl Subscription {
    /// A subscription whose start position the leader will choose.
    pub fn new(route: Route) -> Self {
        Subscription {
            route,
            is_started: false,
            received: SequenceNumber::ZERO,
            early: Early::new(),
        }
    }
    /// A subscription to the entries after `position`.
    pub fn after(route: Route, position: SequenceNumber) -> Self {
        Subscription {
            is_started: true,
            received: position,
            ..Subscription::new(route)
        }
    }
    /// The route to the partition's leader.
    pub fn route(&self) -> Route {
        self.route
    }
    /// The last entry delivered; `None` until the start position is known.
    pub fn received(&self) -> Option<SequenceNumber> {
        self.is_started.then_some(self.received)
    }
    /// Sends the subscription to the leader.
    pub fn subscribe(&self, own: ActorId, out: &mut Runtime) {
        let after = self.received();
        self.send(own, ToLeader::Subscribe { after }, out);
    }
    /// Resubscribes with a new leader, after the last entry delivered.
    pub fn follow(&mut self, own: ActorId, route: Route, out: &mut Runtime) {
        assert_eq!(route.partition, self.route.partition, "a subscription reads one log");
        self.route = route;
        self.subscribe(own, out);
    }
    /// True if this is the awaited confirmation. One from a previous leader is obsolete.
    pub fn awaits(&self, subscribed: &Subscribed) -> bool {
        !self.is_started && subscribed.ballot == self.route.ballot
    }
    /// Starts after `position`, and delivers the entries that overtook the confirmation.
    pub fn on_subscribed(&mut self, position: SequenceNumber, deliver: &mut dyn FnMut(&Rc<Entry>)) {
        assert!(!self.is_started, "a subscription starts once");
        self.is_started = true;
        self.received = position;
        self.deliver_buffered(deliver);
    }
    /// Delivers the entries that are next in sequence, buffers later ones, and acknowledges.
    pub fn on_feed(&mut self, own: ActorId, entries: &Entries, out: &mut Runtime, deliver: &mut dyn FnMut(&Rc<Entry>)) {
        let missing = self.receive(entries, deliver);
        if self.is_started {
            let position = self.received;
            let missing = missing.map(Box::new);
            self.send(own, ToLeader::Fed { position, missing }, out);
        }
    }

    fn receive(&mut self, entries: &Entries, deliver: &mut dyn FnMut(&Rc<Entry>)) -> Option<SequenceNumber> {
        let mut missing = None;
        for entry in entries.as_slice() {
            let next = self.received.next();
            if !self.is_started || entry.sequence > next {
                if self.early.keep(entry.sequence, Rc::clone(entry)) && self.is_started {
                    missing = Some(next);
                }
            } else if entry.sequence == next {
                self.received = next;
                deliver(entry);
            }
        }
        if self.is_started {
            self.deliver_buffered(deliver);
        }
        missing
    }

    fn deliver_buffered(&mut self, deliver: &mut dyn FnMut(&Rc<Entry>)) {
        while let Some(entry) = self.early.take(self.received.next()) {
            self.received = entry.sequence;
            deliver(&entry);
        }
    }

    /// Sends a message to the leader.
    pub fn send(&self, own: ActorId, message: ToLeader, out: &mut Runtime) {
        out.send(own, ActorId::Replica(self.route.leader), message.into());
    }
}
