//! Reads a partition's log: each entry after a place, once and in order, whatever the network does.

use crate::cluster::message::{ActorId, SequenceNumber};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::Route;
use crate::replica::{Early, Entries, Entry, Subscribed, ToLeader};
use std::rc::Rc;

/// A place in the log of a partition that an actor subscribed to.
#[derive(Clone, Debug)]
pub struct Subscription {
    route: Route,
    /// The place where it began; unknown until the leader has answered.
    began: bool,
    /// Every entry up to here was handed over.
    received: SequenceNumber,
    early: Early<SequenceNumber, Rc<Entry>>,
}

impl Subscription {
    /// A subscription to a partition whose leader has not been told.
    pub fn new(route: Route) -> Self {
        Subscription {
            route,
            began: false,
            received: SequenceNumber::ZERO,
            early: Early::new(),
        }
    }
    /// A subscription that begins behind a place in the log: nothing before it is wanted.
    pub fn behind(route: Route, place: SequenceNumber) -> Self {
        Subscription {
            began: true,
            received: place,
            ..Subscription::new(route)
        }
    }
    /// The way to the partition's leader.
    pub fn route(&self) -> Route {
        self.route
    }
    /// Every entry up to here was handed over; none if the leader has not answered.
    pub fn received(&self) -> Option<SequenceNumber> {
        self.began.then_some(self.received)
    }
    /// Tells the leader.
    pub fn subscribe(&self, own: ActorId, out: &mut Runtime) {
        let after = self.received();
        self.send(own, ToLeader::Subscribe { after }, out);
    }
    /// Goes on with the next leader, behind the last entry that was handed over.
    pub fn follow(&mut self, own: ActorId, route: Route, out: &mut Runtime) {
        assert_eq!(route.partition, self.route.partition, "an actor reads one log");
        self.route = route;
        self.subscribe(own, out);
    }
    /// True if this is where it begins. Where an earlier leader would have begun does not matter any more.
    pub fn awaits(&self, subscribed: &Subscribed) -> bool {
        !self.began && subscribed.ballot == self.route.ballot
    }
    /// The leader feeds from `position` on. What overtook that news is handed over now.
    pub fn on_subscribed(&mut self, position: SequenceNumber, take: &mut dyn FnMut(&Rc<Entry>)) {
        assert!(!self.began, "an actor begins once");
        self.began = true;
        self.received = position;
        self.take_early(take);
    }
    /// Hands over what is next of some entries, and acknowledges it.
    pub fn on_feed(&mut self, own: ActorId, entries: &Entries, out: &mut Runtime, take: &mut dyn FnMut(&Rc<Entry>)) {
        let missing = self.receive(entries, take);
        if self.began {
            let position = self.received;
            let missing = missing.map(Box::new);
            self.send(own, ToLeader::Fed { position, missing }, out);
        }
    }

    fn receive(&mut self, entries: &Entries, take: &mut dyn FnMut(&Rc<Entry>)) -> Option<SequenceNumber> {
        let mut missing = None;
        for entry in entries.as_slice() {
            let next = self.received.next();
            if !self.began || entry.sequence > next {
                if self.early.keep(entry.sequence, Rc::clone(entry)) && self.began {
                    missing = Some(next);
                }
            } else if entry.sequence == next {
                self.received = next;
                take(entry);
            }
        }
        if self.began {
            self.take_early(take);
        }
        missing
    }

    fn take_early(&mut self, take: &mut dyn FnMut(&Rc<Entry>)) {
        while let Some(entry) = self.early.take(self.received.next()) {
            self.received = entry.sequence;
            take(&entry);
        }
    }

    /// Says something to the leader.
    pub fn send(&self, own: ActorId, message: ToLeader, out: &mut Runtime) {
        out.send(own, ActorId::Replica(self.route.leader), message.into());
    }
}
