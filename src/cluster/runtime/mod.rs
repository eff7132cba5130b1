//! The runtime: virtual time, and the one queue that carries every message.
//!
//! Messages are delivered one at a time, ordered by time of arrival, then by order of sending. A message that arrives at once
//! waits in a plain queue, one that arrives later in a heap. With the default network, nothing is ever later, and one call
//! empties the queue. The runtime knows no actor: its owner takes the messages out and delivers them.

pub mod budget;
pub mod network;
pub mod random;
pub mod trace;
pub mod traffic;

use super::faults::LinkFaults;
use super::message::{ActorId, Envelope, Message, ReplicaId};
use crate::limits;
use crate::metrics::Metrics;
use crate::replica::{HEARTBEAT, Timing};
use crate::time::{CallersClock, Span, Time};
use budget::{CallKind, WorkBudget};
use network::{Links, Network};
use random::{Purpose, Random};
use std::cmp::Ordering;
use std::collections::{BinaryHeap, VecDeque};
use trace::{EventKind, Trace, TraceEvent, TraceLevel};
use traffic::Flow;

/// Time, queue, network and trace.
#[derive(Clone, Debug)]
pub struct Runtime {
    now: Time,
    callers_clock: CallersClock,
    /// Counts messages sent; orders those that arrive at the same time.
    sent: u64,
    due: VecDeque<Due>,
    later: BinaryHeap<Later>,
    network: Network,
    links: Links,
    /// There while some partition is watched.
    faults: Option<Box<LinkFaults>>,
    /// There while somebody watches.
    flow: Option<Box<Flow>>,
    /// Whether every message arrives at once: asked for each, so it is remembered.
    is_instant: bool,
    /// Whether it does, and nobody watches.
    is_plain: bool,
    heartbeat: Span,
    /// What an item collection may have, on tables with local indexes.
    pub collection_bytes_max: u64,
    /// Counts changes of the network and its faults.
    settings: u64,
    random: Random,
    trace: Trace,
    metrics: Metrics,
    budget: WorkBudget,
}

/// A message that arrives now: time does not move on before it is delivered.
#[derive(Clone, Debug)]
struct Due {
    sent: u64,
    envelope: Envelope,
}

// On wasm, larger values are moved by a call, and every message is moved five times.
const _: () = assert!(size_of::<Due>() <= if cfg!(target_pointer_width = "32") { 56 } else { 80 });

/// A message that arrives later, or a timer.
#[derive(Clone, Debug)]
struct Later {
    place: DeliveryOrder,
    envelope: Envelope,
}

/// When a message is delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct DeliveryOrder {
    at: Time,
    sent: u64,
}

impl PartialEq for Later {
    fn eq(&self, other: &Self) -> bool {
        self.place == other.place
    }
}
impl Eq for Later {}
impl PartialOrd for Later {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Later {
    /// Reversed, because `BinaryHeap` hands out the greatest.
    fn cmp(&self, other: &Self) -> Ordering {
        other.place.cmp(&self.place)
    }
}

/// A heartbeat is at least so many latencies apart.
const HEARTBEAT_LATENCIES: u64 = 15;

/// Links that are remembered before those on which everything has arrived are forgotten.
const LINKS_KEPT: usize = 4096;

/// Room the queue keeps when it is empty.
const DUE_SPARE_MAX: usize = 1024;

impl Runtime {
    /// A runtime at the beginning of time. If it is paced, large copies are made in slices.
    pub fn new(seed: u64, network: Network, is_paced: bool) -> Self {
        Runtime {
            now: Time::default(),
            callers_clock: CallersClock::default(),
            sent: 0,
            due: VecDeque::new(),
            later: BinaryHeap::new(),
            network,
            links: Links::default(),
            faults: None,
            flow: None,
            is_instant: network.is_instant(),
            is_plain: network.is_instant(),
            heartbeat: HEARTBEAT,
            collection_bytes_max: limits::COLLECTION_BYTES_MAX,
            settings: 0,
            random: Random::new(seed, Purpose::Network),
            trace: Trace::default(),
            metrics: Metrics::default(),
            budget: WorkBudget::new(is_paced),
        }
    }

    /// Begins a call: what earlier ones have postponed is due.
    #[inline]
    pub fn begin(&mut self, turn: CallKind) {
        for envelope in self.budget.begin(turn) {
            self.push_due(envelope);
        }
    }
    /// Whether somebody waits for the next call.
    pub fn has_postponed(&self) -> bool {
        self.budget.has_postponed()
    }
    /// How much the present call may copy.
    pub fn budget(&mut self) -> &mut WorkBudget {
        &mut self.budget
    }

    /// The present moment of virtual time.
    pub fn now(&self) -> Time {
        self.now
    }
    /// The clock of those who call.
    pub fn callers_clock(&self) -> CallersClock {
        self.callers_clock
    }
    /// Says how the clock of those who call now stands to the region's.
    pub fn set_callers_clock(&mut self, clock: CallersClock) {
        self.callers_clock = clock;
    }
    /// The network as it is.
    pub fn network(&self) -> &Network {
        &self.network
    }
    /// Changes the network. Messages under way arrive as they would have.
    pub fn set_network(&mut self, network: Network) {
        self.network = network;
        self.settings += 1;
        self.look_if_instant();
    }
    /// True if every message arrives at once: no actor is ever seen behind another.
    #[inline]
    pub fn is_instant(&self) -> bool {
        self.is_instant
    }
    /// True if every message arrives at once, and nobody watches.
    #[inline]
    pub fn is_plain(&self) -> bool {
        self.is_plain
    }
    /// True if every message arrives at once, none is under way, and nobody notes them.
    #[inline]
    pub fn is_unseen(&self) -> bool {
        self.is_plain && self.due.is_empty() && self.trace.detail == TraceLevel::Events
    }
    fn look_if_instant(&mut self) {
        self.is_instant = self.network.is_instant() && self.links.len() == 0 && self.faults.is_none();
        self.is_plain = self.is_instant && self.flow.is_none();
    }
    /// Notes from now on what passes, or does so no more.
    pub fn observe(&mut self, is_observed: bool) {
        if is_observed {
            self.flow.get_or_insert_default();
        } else {
            self.flow = None;
        }
        self.look_if_instant();
    }
    /// What has passed, if somebody watches.
    #[inline]
    pub fn flow(&mut self) -> Option<&mut Flow> {
        self.flow.as_deref_mut()
    }
    /// A number that grows with everything that is sent, delivered, noted or set.
    pub fn activity(&self) -> u64 {
        let under_way = self.due.len() + self.later.len();
        let delivered = self.sent - under_way as u64;
        self.sent + delivered + self.trace.noted() + self.settings
    }
    /// True while some partition is watched.
    pub fn is_watched(&self) -> bool {
        self.faults.is_some()
    }
    /// Some partition is watched from now on, or none is any more.
    pub fn watch(&mut self, is_watched: bool) {
        if is_watched {
            self.faults.get_or_insert_default();
        } else {
            self.faults = None;
        }
        self.look_if_instant();
    }
    /// What is wrong with single links and clocks.
    pub fn link_faults(&self) -> Option<&LinkFaults> {
        self.faults.as_deref()
    }
    /// The same, to be changed.
    pub fn link_faults_mut(&mut self) -> &mut LinkFaults {
        self.is_instant = false;
        self.is_plain = false;
        self.settings += 1;
        self.faults.get_or_insert_default()
    }
    /// Links and clocks are right again.
    pub fn heal(&mut self) {
        if let Some(faults) = &mut self.faults {
            **faults = LinkFaults::default();
            self.settings += 1;
        }
    }
    /// What the clock of a replica says.
    #[inline]
    pub fn clock_of(&self, id: ReplicaId) -> Time {
        self.faults
            .as_ref()
            .map_or(self.now, |faults| faults.clock_of(id, self.now))
    }
    /// How long leaders and members wait: on a slow network, longer.
    pub fn timing(&self) -> Timing {
        let slowest = Span::from_micros(self.network.latency_max.micros().saturating_mul(HEARTBEAT_LATENCIES));
        Timing::new(self.heartbeat.max(slowest))
    }
    /// How far a clock may stand from the others'. It does not grow on a slow network: that may become quick again, and clocks stay where they are.
    pub fn skew_max(&self) -> Span {
        Timing::new(self.heartbeat).skew_max()
    }
    /// Sets the time between heartbeats.
    pub fn set_heartbeat(&mut self, heartbeat: Span) {
        self.heartbeat = heartbeat;
    }
    /// What happened.
    pub fn trace(&self) -> &Trace {
        &self.trace
    }
    /// What is measured; a copy of the runtime has nothing of it.
    #[inline]
    pub fn metrics(&mut self) -> &mut Metrics {
        &mut self.metrics
    }
    /// What was measured.
    pub fn measured(&self) -> &Metrics {
        &self.metrics
    }
    /// Sets how much is noted.
    pub fn set_trace_level(&mut self, detail: TraceLevel) {
        self.trace.detail = detail;
    }
    /// Notes something that happened to an actor.
    pub fn note(&mut self, actor: ActorId, happened: EventKind) {
        let at = self.now;
        self.trace.note(TraceEvent { at, actor, happened });
    }

    /// Sends a message over the network.
    #[inline]
    pub fn send(&mut self, from: ActorId, to: ActorId, message: Message) {
        let envelope = Envelope { from, to, message };
        if self.is_plain {
            self.push_due(envelope);
        } else {
            self.send_over_network(envelope);
        }
    }

    #[cold]
    fn send_over_network(&mut self, envelope: Envelope) {
        let arrival = if self.is_instant {
            Some(self.now)
        } else {
            self.arrival(&envelope)
        };
        let Envelope { from, to, ref message } = envelope;
        if let Some(flow) = &mut self.flow {
            flow.pass(from, to, message, self.now, arrival);
        }
        match arrival {
            None => {
                let kind = message.kind();
                self.note(to, EventKind::Lost { kind });
            }
            Some(at) => self.deliver_at(at, envelope),
        }
    }

    /// When a message that is sent now arrives; `None` if it is lost.
    fn arrival(&mut self, envelope: &Envelope) -> Option<Time> {
        let Envelope { from, to, ref message } = *envelope;
        let may_be_lost = message.may_be_lost();
        if let Some(faults) = &self.faults
            && faults.cuts(from, to)
        {
            return None;
        }
        let delay = self.faults.as_ref().map_or(Span::ZERO, |faults| faults.delay(from, to));
        let arrival = self.links.arrival(
            &self.network,
            &mut self.random,
            self.now + delay,
            (from, to),
            may_be_lost,
        );
        if self.links.len() > LINKS_KEPT || self.network.is_instant() {
            self.links.forget(self.now);
        }
        self.look_if_instant();
        arrival
    }

    /// Delivers a message to an actor from itself after a span of time, whatever the network.
    pub fn set_timer(&mut self, actor: ActorId, after: Span, message: Message) {
        let envelope = Envelope {
            from: actor,
            to: actor,
            message,
        };
        self.deliver_at(self.now + after, envelope);
    }

    /// Forgets the timers that an actor has set only because something might be wrong.
    pub fn forget_upkeep(&mut self, actor: ActorId) {
        let is_upkeep =
            |Envelope { from, to, message }: &Envelope| *from == actor && *to == actor && message.is_upkeep();
        self.later.retain(|later| !is_upkeep(&later.envelope));
    }

    fn deliver_at(&mut self, at: Time, envelope: Envelope) {
        if at <= self.now {
            self.push_due(envelope);
        } else {
            self.sent += 1;
            let place = DeliveryOrder { at, sent: self.sent };
            self.later.push(Later { place, envelope });
        }
    }

    fn push_due(&mut self, envelope: Envelope) {
        self.sent += 1;
        let sent = self.sent;
        self.due.push_back(Due { sent, envelope });
    }

    /// Where the next message that arrives now stands among all.
    fn next_due(&self) -> Option<DeliveryOrder> {
        let at = self.now;
        self.due.front().map(|next| DeliveryOrder { at, sent: next.sent })
    }

    /// Moves time on to `now`, never back, and not past a message that has yet to be delivered.
    pub fn advance(&mut self, now: Time) {
        assert!(self.due.is_empty(), "what is due is delivered before time moves on");
        assert!(
            self.later.peek().is_none_or(|next| next.place.at >= now),
            "time does not pass a message by"
        );
        self.now = self.now.max(now);
    }

    /// The next message that arrives at `until` or before; time moves on to its arrival.
    #[inline]
    pub fn next(&mut self, until: Time) -> Option<Envelope> {
        if self.later.is_empty() {
            let next = self.due.pop_front()?;
            if self.due.is_empty() && self.due.capacity() > DUE_SPARE_MAX {
                self.due.shrink_to(DUE_SPARE_MAX);
            }
            self.received(&next.envelope);
            return Some(next.envelope);
        }
        self.next_of_both(until)
    }

    #[cold]
    fn next_of_both(&mut self, until: Time) -> Option<Envelope> {
        let later = self.later.peek().map(|next| next.place);
        let envelope = match (self.next_due(), later) {
            (Some(due), Some(later)) if due < later => self.due.pop_front()?.envelope,
            (Some(_), None) => self.due.pop_front()?.envelope,
            (_, Some(later)) if later.at <= until.max(self.now) => {
                self.now = self.now.max(later.at);
                self.later.pop()?.envelope
            }
            (_, Some(_) | None) => return None,
        };
        self.received(&envelope);
        Some(envelope)
    }

    #[inline]
    fn received(&mut self, envelope: &Envelope) {
        if self.trace.detail == TraceLevel::Messages {
            let kind = envelope.message.kind();
            let from = envelope.from;
            self.note(envelope.to, EventKind::Received { kind, from });
        }
    }

    /// When the next message arrives.
    pub fn next_arrival(&self) -> Option<Time> {
        if self.budget.has_postponed() || !self.due.is_empty() {
            return Some(self.now);
        }
        self.later.peek().map(|next| next.place.at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::message::ControlMessage;

    const A: ActorId = ActorId::Router;
    const B: ActorId = ActorId::Admin;

    fn say() -> Message {
        Message::Control(ControlMessage::Tick)
    }

    fn at(micros: u64) -> Time {
        Time::from_micros(micros)
    }

    #[test]
    fn messages_due_at_once_arrive_in_the_order_sent() {
        let mut runtime = Runtime::new(1, Network::default(), false);
        runtime.send(A, B, say());
        runtime.send(B, A, say());
        assert_eq!(runtime.next(at(0)).map(|envelope| envelope.to), Some(B));
        assert_eq!(runtime.next(at(0)).map(|envelope| envelope.to), Some(A));
        assert!(runtime.next(at(0)).is_none());
    }

    #[test]
    fn time_moves_to_each_arrival_and_not_past_the_limit() {
        let mut runtime = Runtime::new(1, Network::default(), false);
        runtime.set_timer(A, Span::from_micros(30), say());
        runtime.set_timer(B, Span::from_micros(10), say());
        runtime.set_timer(A, Span::from_micros(10), say());
        assert_eq!(runtime.next_arrival(), Some(at(10)));
        assert_eq!(runtime.next(at(20)).map(|envelope| envelope.to), Some(B));
        assert_eq!(runtime.now(), at(10));
        // Something sent now comes after a timer that was set earlier for the same moment.
        runtime.send(B, B, say());
        assert_eq!(runtime.next(at(20)).map(|envelope| envelope.to), Some(A));
        assert_eq!(runtime.next(at(20)).map(|envelope| envelope.to), Some(B));
        assert!(runtime.next(at(20)).is_none());
        runtime.advance(at(20));
        assert_eq!(runtime.now(), at(20));
        assert_eq!(runtime.next(at(30)).map(|envelope| envelope.to), Some(A));
        assert_eq!(runtime.now(), at(30));
    }

    #[test]
    fn a_clock_that_goes_back_is_ignored() {
        let mut runtime = Runtime::new(1, Network::default(), false);
        runtime.advance(at(50));
        runtime.advance(at(40));
        assert_eq!(runtime.now(), at(50));
    }

    #[test]
    fn latency_delays_and_the_network_can_be_switched_off_again() {
        let mut runtime = Runtime::new(1, Network::new([2.0, 2.0], 0.0, 0.0).unwrap(), false);
        runtime.send(A, B, say());
        assert!(runtime.next(at(1_999)).is_none());
        runtime.set_network(Network::default());
        // On the same link, so it must not overtake the message that is under way.
        runtime.send(A, B, say());
        assert!(runtime.next(at(1_999)).is_none());
        assert!(runtime.next(at(2_000)).is_some());
        assert!(runtime.next(at(2_000)).is_some());
        runtime.send(A, B, say());
        assert!(runtime.next(at(2_000)).is_some());
    }
}
