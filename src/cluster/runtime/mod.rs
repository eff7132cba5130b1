//! The runtime: virtual time, and the single queue that carries every message.
//!
//! Messages are delivered one at a time, by arrival time and then by send order. Those without delay wait in a FIFO
//! queue; delayed messages and timers wait in a heap. The runtime knows no actors: its owner dequeues and delivers.

pub mod budget;
pub mod clock_steps;
pub mod commits;
pub mod link_faults;
pub mod network;
mod outbox;
pub mod random;
pub mod stall;
pub mod trace;
pub mod traffic;

use super::message::{ActorId, Envelope, Message, ReplicaId};
use crate::features::Feature;
use crate::limits;
use crate::metrics::Metrics;
use crate::replica::{HEARTBEAT, Timing};
use crate::runs::ClockStep;
use crate::store::token::Tokens;
use crate::table::{Table, TableId};
use crate::time::{Calendar, CallersClock, Span, Time};
use budget::{CallKind, WorkBudget};
use clock_steps::ClockSteps;
use commits::Commits;
use link_faults::LinkFaults;
use network::{Links, Network};
use random::{Purpose, Random};
use std::cell::Cell;
use std::cmp::Ordering;
use std::collections::{BinaryHeap, VecDeque};
use std::rc::Rc;
use trace::{EventKind, Trace, TraceEvent, TraceLevel};
use traffic::TrafficLog;

/// Everything an actor can use besides its own state: time, the network, timers, the trace and the metrics.
#[derive(Clone, Debug)]
pub struct Runtime {
    now: Time,
    /// The time up to which delayed messages were last delivered. It is later than `now` while the cluster catches up.
    target: Time,
    pub calendar: Calendar,
    pub clock_steps: ClockSteps,
    /// The step that has repeated the time of an accepted restore, until the host has logged it.
    pub repeated_by: Cell<Option<ClockStep>>,
    callers_clock: CallersClock,
    /// Number of messages sent; breaks ties between equal arrival times.
    sent: u64,
    due: VecDeque<Due>,
    delayed: BinaryHeap<Delayed>,
    /// How many of those are not timers.
    in_transit: usize,
    network: Network,
    links: Links,
    /// Present while any partition is active.
    faults: Option<Box<LinkFaults>>,
    /// Present while the cluster is watched.
    traffic: Option<Box<TrafficLog>>,
    /// Every message arrives without delay. Cached, because each send checks it.
    is_instant: bool,
    /// `is_instant`, and there is no traffic log.
    is_direct: bool,
    heartbeat: Span,
    /// Size limit of an item collection in a table with LSIs.
    pub collection_bytes_max: u64,
    /// Whether the sequence numbers of stream records follow the date.
    pub numbers_by_date: bool,
    /// How long TTL keeps an item after it has expired.
    pub ttl_lag: Span,
    pub sweeps: SweepState,
    /// The [`ttl_setting`]s whose sweepers do nothing.
    pub paused_ttl: Vec<(TableId, u64)>,
    /// Set in a shard.
    pub expiry_filter: Option<Rc<dyn ExpiryFilter>>,
    /// Number of changes to the network and its faults.
    network_changes: u64,
    random: Random,
    trace: Trace,
    metrics: Metrics,
    budget: WorkBudget,
    pub paging: Option<Box<stall::Paging>>,
    /// The idempotency tokens that have left the ledger. They outlive a coordinator.
    pub tokens: Tokens,
    pub commits: Commits,
}

/// Whether TTL may delete items. The host forbids that while a schema upgrade could still save them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SweepState {
    /// Sweeps delete expired items.
    Allowed,
    /// Sweeps only look for them.
    Paused,
    /// Paused, and a sweep has found one. Sweepers set no timer until the pause ends.
    Overdue,
}

/// Identifies a table's TTL setting.
pub fn ttl_setting(table: &Table) -> Option<(TableId, u64)> {
    Some((table.id, table.time_to_live.as_ref()?.changed_ms))
}

/// Protects rows from TTL. A later sweep tries them again.
pub trait ExpiryFilter: std::fmt::Debug {
    /// Whether an expired row may be deleted now.
    fn may_delete(&self, table: TableId, key: &crate::table::RowKey) -> bool;
}

/// A message that is delivered before time advances.
#[derive(Clone, Debug)]
struct Due {
    sent: u64,
    envelope: Envelope,
}

// In wasm, moving a larger value takes a call, and every message is moved five times.
const _: () = assert!(size_of::<Due>() <= if cfg!(target_pointer_width = "32") { 56 } else { 80 });

/// A delayed message or a timer.
#[derive(Clone, Debug)]
struct Delayed {
    order: DeliveryOrder,
    envelope: Envelope,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct DeliveryOrder {
    at: Time,
    sent: u64,
}

impl PartialEq for Delayed {
    fn eq(&self, other: &Self) -> bool {
        self.order == other.order
    }
}
impl Eq for Delayed {}
impl PartialOrd for Delayed {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Delayed {
    /// Reversed, because `BinaryHeap` is a max-heap.
    fn cmp(&self, other: &Self) -> Ordering {
        other.order.cmp(&self.order)
    }
}

/// Minimum heartbeat interval, as a multiple of the maximum latency.
const HEARTBEAT_LATENCIES: u64 = 15;

/// Idle links are pruned once more than this many are tracked.
const LINKS_MAX: usize = 4096;

/// Capacity that the FIFO queue retains when empty.
const DUE_CAPACITY_MAX: usize = 1024;

impl Runtime {
    /// With `is_paced`, large backfills are spread over several calls.
    pub fn new(seed: u64, network: Network, is_paced: bool) -> Self {
        Runtime {
            now: Time::default(),
            target: Time::default(),
            calendar: Calendar::default(),
            clock_steps: ClockSteps::default(),
            repeated_by: Cell::new(None),
            callers_clock: CallersClock::default(),
            sent: 0,
            due: VecDeque::new(),
            delayed: BinaryHeap::new(),
            in_transit: 0,
            network,
            links: Links::default(),
            faults: None,
            traffic: None,
            is_instant: network.is_instant(),
            is_direct: network.is_instant(),
            heartbeat: HEARTBEAT,
            collection_bytes_max: limits::COLLECTION_BYTES_MAX,
            numbers_by_date: false,
            ttl_lag: Span::ZERO,
            sweeps: SweepState::Allowed,
            paused_ttl: Vec::new(),
            expiry_filter: None,
            network_changes: 0,
            random: Random::new(seed, Purpose::Network),
            trace: Trace::default(),
            metrics: Metrics::default(),
            budget: WorkBudget::new(is_paced),
            paging: None,
            tokens: Tokens::default(),
            commits: Commits::default(),
        }
    }

    /// Starts a call: resets the work budget and enqueues postponed work.
    #[inline]
    pub fn begin(&mut self, kind: CallKind) {
        for envelope in self.budget.begin(kind, self.is_concurrent()) {
            self.push_due(envelope);
        }
    }
    pub fn has_postponed(&self) -> bool {
        self.budget.has_postponed()
    }
    pub fn budget(&mut self) -> &mut WorkBudget {
        &mut self.budget
    }

    pub fn is_ttl_paused(&self, table: &Table) -> bool {
        ttl_setting(table).is_some_and(|setting| self.paused_ttl.contains(&setting))
    }

    pub fn now(&self) -> Time {
        self.now
    }
    #[inline]
    pub fn date(&self) -> Time {
        self.calendar.date(self.now)
    }
    /// The time that has the current date. It is later than `now` while overdue timers run after a pause.
    pub fn present(&self) -> Time {
        self.now.max(self.calendar.since)
    }
    /// The delay of a timer for a date; zero if that has come.
    pub fn until(&self, date: Time) -> Span {
        match date.since(self.date()) {
            Span::ZERO => Span::ZERO,
            left => (self.present() + left).since(self.now),
        }
    }
    /// How far the cluster has yet to catch up with the host's clock.
    pub fn lag(&self) -> Span {
        self.target.since(self.now)
    }
    /// The date by which stream records expire. Timers fire at the dates that a returning clock has skipped, so the host's date decides.
    pub fn retention_date(&self) -> Time {
        let host_date = self.calendar.date(self.now + self.lag());
        self.clock_steps.subtract_from(host_date).min(self.date())
    }
    /// The callers' clock, relative to the region's.
    pub fn callers_clock(&self) -> CallersClock {
        self.callers_clock
    }
    pub fn set_callers_clock(&mut self, clock: CallersClock) {
        self.callers_clock = clock;
    }
    pub fn network(&self) -> &Network {
        &self.network
    }
    /// Messages in flight keep their arrival times.
    pub fn set_network(&mut self, network: Network) {
        self.network = network;
        self.network_changes += 1;
        self.refresh_flags();
    }
    /// True if every message arrives without delay, so that no actor is ever seen to lag.
    #[inline]
    pub fn is_instant(&self) -> bool {
        self.is_instant
    }
    /// True if nothing could distinguish a follower from its leader. The simulator (`is_stepped`) traces messages, but
    /// inspects only materialized replicas between them.
    #[inline]
    pub fn allows_mirrors(&self, is_stepped: bool) -> bool {
        self.is_direct && (is_stepped || self.trace.level == TraceLevel::Events)
    }
    /// True if messages arrive without delay, none is in flight, and none is logged or traced.
    #[inline]
    pub fn allows_fast_path(&self) -> bool {
        self.is_direct && self.due.is_empty() && self.trace.level == TraceLevel::Events && !self.is_stalled()
    }
    fn refresh_flags(&mut self) {
        self.is_instant = self.network.is_instant() && self.links.len() == 0 && self.faults.is_none();
        self.is_direct = self.is_instant && self.traffic.is_none();
    }
    /// Starts or stops the traffic log.
    pub fn set_traffic_log(&mut self, is_enabled: bool) {
        if is_enabled {
            self.traffic.get_or_insert_default();
        } else {
            self.traffic = None;
        }
        self.refresh_flags();
    }
    #[inline]
    pub fn traffic(&mut self) -> Option<&mut TrafficLog> {
        self.traffic.as_deref_mut().filter(|_| Feature::Simulation.is_built())
    }
    /// A counter that increases with every send, delivery, trace event and network change.
    pub fn activity(&self) -> u64 {
        let in_flight = self.due.len() + self.delayed.len();
        let delivered = self.sent - in_flight as u64;
        self.sent + delivered + self.trace.total() + self.network_changes
    }
    pub fn has_active_partitions(&self) -> bool {
        self.faults.is_some()
    }
    /// Sets whether any partition is active.
    pub fn set_active(&mut self, is_active: bool) {
        if is_active {
            self.faults.get_or_insert_default();
        } else {
            self.faults = None;
        }
        self.refresh_flags();
    }
    pub fn link_faults(&self) -> Option<&LinkFaults> {
        self.faults.as_deref()
    }
    pub fn link_faults_mut(&mut self) -> &mut LinkFaults {
        self.is_instant = false;
        self.is_direct = false;
        self.network_changes += 1;
        self.faults.get_or_insert_default()
    }
    /// The time on a replica's clock, including skew.
    #[inline]
    pub fn clock_of(&self, id: ReplicaId) -> Time {
        self.faults
            .as_ref()
            .map_or(self.now, |faults| faults.clock_of(id, self.now))
    }
    /// Heartbeat interval and timeouts, which grow with the network's latency.
    pub fn timing(&self) -> Timing {
        let slowest = Span::from_micros(self.network.latency_max.micros().saturating_mul(HEARTBEAT_LATENCIES));
        Timing::new(self.heartbeat.max(slowest))
    }
    /// Maximum clock skew. It does not grow with latency, because skew persists if the network becomes fast again.
    pub fn skew_max(&self) -> Span {
        Timing::new(self.heartbeat).skew_max()
    }
    pub fn set_heartbeat(&mut self, heartbeat: Span) {
        self.heartbeat = heartbeat;
    }
    pub fn trace(&self) -> &Trace {
        &self.trace
    }
    /// A clone of the runtime starts with empty metrics.
    #[inline]
    pub fn metrics_mut(&mut self) -> &mut Metrics {
        &mut self.metrics
    }
    pub fn metrics(&self) -> &Metrics {
        &self.metrics
    }
    /// Discards the metrics and the trace, which are not stored.
    pub fn reset_observations(&mut self, now: Time) {
        self.metrics.restart(now);
        self.trace.clear();
    }
    pub fn set_trace_level(&mut self, level: TraceLevel) {
        self.trace.level = level;
    }
    /// Appends an event to the trace.
    pub fn record(&mut self, actor: ActorId, kind: EventKind) {
        let at = self.date();
        self.trace.record(TraceEvent { at, actor, kind });
    }

    #[inline]
    pub fn send(&mut self, from: ActorId, to: ActorId, message: Message) {
        let envelope = Envelope { from, to, message };
        if self.is_direct {
            self.push_due(envelope);
        } else {
            self.send_over_network(envelope);
        }
    }

    #[cold]
    fn send_over_network(&mut self, envelope: Envelope) {
        Feature::Simulation.assert_built();
        let arrival = if self.is_instant {
            Some(self.now)
        } else {
            self.arrival(&envelope)
        };
        let Envelope { from, to, ref message } = envelope;
        if let Some(traffic) = &mut self.traffic {
            let date = |time| self.calendar.date(time);
            traffic.log(from, to, message, date(self.now), arrival.map(date));
        }
        match arrival {
            None => {
                let kind = message.kind();
                self.record(to, EventKind::Lost { kind });
            }
            Some(at) => self.deliver_at(at, envelope),
        }
    }

    /// The arrival time of a message sent now; `None` if it is lost.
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
        if self.links.len() > LINKS_MAX || self.network.is_instant() {
            self.links.prune(self.now);
        }
        self.refresh_flags();
        arrival
    }

    /// Sends an actor a message from itself after a delay, bypassing the network.
    pub fn set_timer(&mut self, actor: ActorId, after: Span, message: Message) {
        let envelope = Envelope {
            from: actor,
            to: actor,
            message,
        };
        self.deliver_at(self.now + after, envelope);
    }

    /// Cancels the timers that an actor needs only while its partition is active.
    pub fn cancel_maintenance_timers(&mut self, actor: ActorId) {
        self.cancel_maintenance_timers_of(&|own| own == actor);
    }

    /// The same for several actors, in one pass over the queue.
    pub fn cancel_maintenance_timers_of(&mut self, is_selected: &dyn Fn(ActorId) -> bool) {
        let is_maintenance_timer = |Envelope { from, to, message }: &Envelope| {
            from == to && is_selected(*to) && message.is_maintenance_timer()
        };
        self.delayed.retain(|delayed| !is_maintenance_timer(&delayed.envelope));
    }

    fn deliver_at(&mut self, at: Time, envelope: Envelope) {
        if at <= self.now {
            self.push_due(envelope);
        } else {
            self.sent += 1;
            let order = DeliveryOrder { at, sent: self.sent };
            self.in_transit += usize::from(envelope.from != envelope.to);
            self.delayed.push(Delayed { order, envelope });
        }
    }

    fn push_due(&mut self, envelope: Envelope) {
        self.sent += 1;
        let sent = self.sent;
        self.due.push_back(Due { sent, envelope });
    }

    fn next_due(&self) -> Option<DeliveryOrder> {
        let at = self.now;
        self.due.front().map(|next| DeliveryOrder { at, sent: next.sent })
    }

    /// Advances time to `now`, never backwards. All messages due before then must have been delivered.
    pub fn advance(&mut self, now: Time) {
        assert!(self.due.is_empty(), "due messages are delivered before time advances");
        assert!(
            self.delayed.peek().is_none_or(|next| next.order.at >= now),
            "time cannot skip a message"
        );
        self.now = self.now.max(now);
    }

    /// Dequeues the next message due by `until`, and advances time to its arrival.
    #[inline]
    pub fn next(&mut self, until: Time) -> Option<Envelope> {
        if self.delayed.is_empty() {
            let next = self.due.pop_front()?;
            if self.due.is_empty() && self.due.capacity() > DUE_CAPACITY_MAX {
                self.due.shrink_to(DUE_CAPACITY_MAX);
            }
            self.trace_delivery(&next.envelope);
            return Some(next.envelope);
        }
        self.next_of_both(until)
    }

    #[cold]
    fn next_of_both(&mut self, until: Time) -> Option<Envelope> {
        let delayed = self.delayed.peek().map(|next| next.order);
        let envelope = match (self.next_due(), delayed) {
            (Some(due), Some(delayed)) if due < delayed => self.due.pop_front()?.envelope,
            (Some(_), None) => self.due.pop_front()?.envelope,
            (_, Some(delayed)) if delayed.at <= until.max(self.now) => {
                self.now = self.now.max(delayed.at);
                self.target = until;
                let envelope = self.delayed.pop()?.envelope;
                self.in_transit -= usize::from(envelope.from != envelope.to);
                envelope
            }
            (_, Some(_) | None) => return None,
        };
        self.trace_delivery(&envelope);
        Some(envelope)
    }

    #[inline]
    fn trace_delivery(&mut self, envelope: &Envelope) {
        if self.trace.level == TraceLevel::Messages {
            let kind = envelope.message.kind();
            let from = envelope.from;
            self.record(envelope.to, EventKind::Received { kind, from });
        }
    }

    /// When the next message is due; `None` while the region is stalled.
    pub fn next_arrival(&self) -> Option<Time> {
        if self.is_stalled() {
            return None;
        }
        if self.budget.has_postponed() || !self.due.is_empty() {
            return Some(self.now);
        }
        self.delayed.peek().map(|next| next.order.at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::message::ControlMessage;

    const A: ActorId = ActorId::Router;
    const B: ActorId = ActorId::Admin;

    fn tick() -> Message {
        Message::Control(ControlMessage::Tick)
    }

    fn at(micros: u64) -> Time {
        Time::from_micros(micros)
    }

    #[test]
    fn undelayed_messages_arrive_in_send_order() {
        let mut runtime = Runtime::new(1, Network::default(), false);
        runtime.send(A, B, tick());
        runtime.send(B, A, tick());
        assert_eq!(runtime.next(at(0)).map(|envelope| envelope.to), Some(B));
        assert_eq!(runtime.next(at(0)).map(|envelope| envelope.to), Some(A));
        assert!(runtime.next(at(0)).is_none());
    }

    #[test]
    fn time_moves_to_each_arrival_and_not_past_the_limit() {
        let mut runtime = Runtime::new(1, Network::default(), false);
        runtime.set_timer(A, Span::from_micros(30), tick());
        runtime.set_timer(B, Span::from_micros(10), tick());
        runtime.set_timer(A, Span::from_micros(10), tick());
        assert_eq!(runtime.next_arrival(), Some(at(10)));
        assert_eq!(runtime.next(at(20)).map(|envelope| envelope.to), Some(B));
        assert_eq!(runtime.now(), at(10));
        // A message sent now follows an earlier timer for the same instant.
        runtime.send(B, B, tick());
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
        runtime.send(A, B, tick());
        assert!(runtime.next(at(1_999)).is_none());
        runtime.set_network(Network::default());
        // Same link, so it must not overtake the message in flight.
        runtime.send(A, B, tick());
        assert!(runtime.next(at(1_999)).is_none());
        assert!(runtime.next(at(2_000)).is_some());
        assert!(runtime.next(at(2_000)).is_some());
        runtime.send(A, B, tick());
        assert!(runtime.next(at(2_000)).is_some());
    }
}
