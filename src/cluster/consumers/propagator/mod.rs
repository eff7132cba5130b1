//! The log propagator: applies the committed log of one base partition to one GSI or vector index.
//!
//! It owns its log position and the changes that index partitions have not acknowledged. Each change is delivered at
//! least once, and applied exactly once and in order, because each write names its predecessor's position. The log
//! retains an entry until the index has committed its changes. A propagator starts by backfilling the rows that existed
//! when it subscribed, so a new index on a populated table needs no other mechanism.

mod channel;
mod metering;

use super::backfill::Backfill;
use crate::cluster::message::{
    ActorId, ControlMessage, IndexPosition, Message, PropagatorConfig, PropagatorId, SequenceNumber,
};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::{PartitionSplit, Route};
use crate::replica::{Early, Entries, Entry, Feed, IndexChange, Reply, Row, RowChange, Subscribed, ToLeader};
use crate::rows::{Rebase, TableSnapshot};
use crate::value::Item;
use crate::value::key::PartitionHash;
use channel::{Channel, route};
use std::collections::VecDeque;
use std::rc::Rc;

/// Maximum number of backfill batches in flight per channel.
const BATCHES_IN_FLIGHT_MAX: usize = 8;

/// The propagator actor.
#[derive(Clone, Debug)]
pub struct Propagator {
    id: PropagatorId,
    running: Option<Running>,
}

/// The state of a started propagator.
#[derive(Clone, Debug)]
struct Running {
    config: Rc<PropagatorConfig>,
    /// The current route to the base partition.
    base: Route,
    /// The start position; `None` until the leader has confirmed it.
    started_at: Option<SequenceNumber>,
    /// The last entry converted to index changes.
    received: SequenceNumber,
    early: Early<SequenceNumber, Rc<Entry>>,
    /// See [`PropagatorConfig::indexed`]. It is dropped when the backfill starts.
    indexed: TableSnapshot,
    backfill: Option<Backfill>,
    /// Entries that arrived during the backfill, bounded by the leader's send window.
    held: VecDeque<Rc<Entry>>,
    channels: Vec<Channel>,
    /// True once the admin actor has been notified that the backfill is complete.
    is_backfill_reported: bool,
    has_timer: bool,
    /// True while the backfill is postponed to the next call.
    is_postponed: bool,
}

impl Propagator {
    pub(super) fn new(id: PropagatorId) -> Self {
        Propagator { id, running: None }
    }

    /// Its id.
    pub fn id(&self) -> PropagatorId {
        self.id
    }

    pub(super) fn rebase(&mut self, rebase: &Rebase) {
        if let Some(running) = &mut self.running {
            rebase.snapshot(&mut running.indexed);
        }
    }

    pub(super) fn handle(&mut self, from: ActorId, message: Message, out: &mut Runtime) {
        let id = ActorId::Propagator(self.id);
        match (message, &mut self.running) {
            (Message::Control(ControlMessage::Start(config)), None) => {
                let after = config.after;
                let running = self.running.insert(Running::new(*config));
                running.send_to_base(id, ToLeader::Subscribe { after }, out);
            }
            (message, Some(running)) => running.handle(id, from, message, out),
            (_, None) => {}
        }
    }
}

impl Running {
    fn new(mut config: PropagatorConfig) -> Self {
        Running {
            indexed: std::mem::take(&mut config.indexed),
            channels: config.targets.iter().map(Channel::new).collect(),
            base: config.base,
            started_at: config.after,
            received: config.after.unwrap_or_default(),
            early: Early::new(),
            backfill: None,
            held: VecDeque::new(),
            is_backfill_reported: config.after.is_some(),
            config: Rc::new(config),
            has_timer: false,
            is_postponed: false,
        }
    }

    fn handle(&mut self, id: ActorId, from: ActorId, message: Message, out: &mut Runtime) {
        match message {
            Message::Reply(Reply::Feed(Feed::Subscribed(subscribed))) => {
                // A confirmation from a previous leader is obsolete.
                if self.started_at.is_none() && subscribed.ballot == self.base.ballot {
                    self.on_subscribed(id, *subscribed, out);
                }
            }
            Message::Reply(Reply::Feed(Feed::Entries(entries))) => self.on_feed(id, &entries, out),
            Message::Reply(Reply::IndexWritten { position, missing }) => {
                self.on_written(id, from, position, missing.as_deref().copied(), out);
            }
            Message::Moved(route) => self.on_moved(id, route, out),
            Message::Halved(split) => self.on_split(id, &split, out),
            Message::Control(ControlMessage::Stop) => self.send_to_base(id, ToLeader::Unsubscribe, out),
            Message::Control(ControlMessage::Tick) => self.on_tick(id, out),
            Message::Control(ControlMessage::GoOn) => {
                self.is_postponed = false;
                self.advance_and_report(id, self.committed(), out);
            }
            other => other.unexpected(),
        }
    }

    fn send_to_base(&self, id: ActorId, message: ToLeader, out: &mut Runtime) {
        out.send(id, ActorId::Replica(self.base.leader), message.into());
    }

    fn on_subscribed(&mut self, id: ActorId, subscribed: Subscribed, out: &mut Runtime) {
        let Subscribed { position, rows, .. } = subscribed;
        self.started_at = Some(position);
        self.received = position;
        // The two differ if a checkpoint has completed since the index was created.
        let indexed = std::mem::take(&mut self.indexed).part(&rows.hashes());
        let changes = rows.base().map(|base| rows.rebased(&indexed, base));
        self.backfill = Some(Backfill::new(changes.unwrap_or(rows)));
        self.advance_and_report(id, position, out);
    }

    /// Replaces the channel to a split index partition with two.
    fn on_split(&mut self, id: ActorId, split: &PartitionSplit, out: &mut Runtime) {
        let is_parent = |channel: &Channel| channel.partition() == split.parent;
        if let Some(at) = self.channels.iter().position(is_parent) {
            let children = self.channels.remove(at).split(split);
            for child in &children {
                child.retransmit(id, IndexPosition::default(), out);
            }
            self.channels.splice(at..at, children);
        }
    }

    fn on_moved(&mut self, id: ActorId, route: Route, out: &mut Runtime) {
        if route.partition == self.base.partition {
            self.base = route;
            // Resume after what the index has committed, not what is in flight. Duplicates are skipped.
            let after = self.started_at.map(|_| self.committed());
            self.send_to_base(id, ToLeader::Subscribe { after }, out);
        }
        let mut channels = self.channels.iter_mut();
        if let Some(channel) = channels.find(|channel| channel.partition() == route.partition) {
            channel.follow(id, route, out);
        }
    }

    fn next_expected(&self) -> SequenceNumber {
        self.held.back().map_or(self.received, |held| held.sequence).next()
    }

    fn on_feed(&mut self, id: ActorId, entries: &Entries, out: &mut Runtime) {
        let mut missing = None;
        for entry in entries.as_slice() {
            // Entries can overtake even the confirmation of the subscription.
            let next = self.next_expected();
            if self.started_at.is_none() || entry.sequence > next {
                if self.early.keep(entry.sequence, Rc::clone(entry)) && self.started_at.is_some() {
                    missing = Some(next);
                }
            } else if entry.sequence == next {
                self.held.push_back(Rc::clone(entry));
            }
        }
        if self.started_at.is_none() {
            return;
        }
        self.advance(id, out);
        self.report(id, missing, out);
    }

    fn on_written(
        &mut self,
        id: ActorId,
        leader: ActorId,
        position: IndexPosition,
        missing: Option<IndexPosition>,
        out: &mut Runtime,
    ) {
        let before = self.committed();
        let Some(channel) = self.channels.iter_mut().find(|channel| channel.leader() == leader) else {
            return;
        };
        channel.acknowledge(position);
        if let Some(missing) = missing {
            channel.retransmit(id, missing, out);
        }
        self.advance_and_report(id, before, out);
    }

    /// No acknowledgement follows entries that leave the index unchanged. The leader's send window and a split still wait for them.
    fn advance_and_report(&mut self, id: ActorId, before: SequenceNumber, out: &mut Runtime) {
        self.advance(id, out);
        if self.committed() > before {
            self.report(id, None, out);
        }
    }

    /// Continues the backfill as far as window and budget allow. Once it is complete, processes log entries.
    fn advance(&mut self, id: ActorId, out: &mut Runtime) {
        while let Some(backfill) = &mut self.backfill {
            let is_full = |channel: &Channel| channel.in_flight() >= BATCHES_IN_FLIGHT_MAX;
            if self.channels.iter().any(is_full) {
                break;
            }
            let Some(started_at) = self.started_at else { break };
            if !backfill.try_reserve(out.budget()) {
                if !std::mem::replace(&mut self.is_postponed, true) {
                    out.budget().postpone(id, ControlMessage::GoOn.into());
                }
                break;
            }
            let changes = backfill.next_changes();
            if changes.is_empty() {
                self.backfill = None;
                break;
            }
            let position = IndexPosition {
                sequence: started_at,
                step: backfill.next_step(),
            };
            for (before, after) in &changes {
                let entry = |row: &Option<Row>| entry_of(&self.config, row.as_ref()?.item());
                self.queue(started_at, entry(before), entry(after));
            }
            self.flush(id, position, out);
        }
        if self.backfill.is_none() && self.started_at.is_some() {
            while let Some(entry) = self.early.take(self.next_expected()) {
                self.held.push_back(entry);
            }
            self.derive(id, out);
            self.report_backfilled(id, out);
        }
        self.arm_timer(id, out);
    }

    /// Converts the held entries to index changes, and sends one write to each affected index partition.
    fn derive(&mut self, id: ActorId, out: &mut Runtime) {
        if self.held.is_empty() {
            return;
        }
        while let Some(entry) = self.held.pop_front() {
            assert_eq!(entry.sequence, self.received.next(), "entries are processed in order");
            self.received = entry.sequence;
            for change in entry.change.rows() {
                self.derive_row(entry.sequence, change, out);
            }
        }
        let position = IndexPosition {
            sequence: self.received,
            step: 0,
        };
        self.flush(id, position, out);
    }

    /// Queues the index changes for one row change.
    fn derive_row(&mut self, sequence: SequenceNumber, change: &RowChange, out: &mut Runtime) {
        let entry = |row: &Option<Row>| entry_of(&self.config, row.as_ref()?.item());
        let (old, new) = (entry(&change.before), entry(&change.after));
        // The projection is unchanged: nothing is written or charged.
        if let (Some((_, old)), Some((_, new))) = (&old, &new)
            && old == new
        {
            return;
        }
        metering::count(&self.config, &self.channels, (&old, &new), out);
        self.queue(sequence, old, new);
    }

    /// Queues the replacement of one entry by another, whose key may be in another partition.
    fn queue(
        &mut self,
        sequence: SequenceNumber,
        mut old: Option<(PartitionHash, Row)>,
        new: Option<(PartitionHash, Row)>,
    ) {
        let mut route = |hash, before, after| route(&mut self.channels, sequence, hash, IndexChange { before, after });
        if let Some((hash, old)) = old.take_if(|(_, old)| new.as_ref().is_none_or(|(_, new)| new.key() != old.key())) {
            route(hash, Some(old), None);
        }
        if let Some((hash, new)) = new {
            route(hash, old.map(|(_, old)| old), Some(new));
        }
    }

    fn flush(&mut self, id: ActorId, position: IndexPosition, out: &mut Runtime) {
        let source = self.base.partition;
        for channel in &mut self.channels {
            channel.flush(id, source, position, out);
        }
    }

    /// The last entry whose changes the index has committed.
    fn committed(&self) -> SequenceNumber {
        let in_flight = self
            .channels
            .iter()
            .filter_map(Channel::first_in_flight)
            .map(SequenceNumber::previous);
        // The backfill covers the entries up to the start position. No later entry is committed while it is in flight.
        in_flight
            .fold(self.received, SequenceNumber::min)
            .max(self.started_at.unwrap_or_default())
    }

    fn report(&self, id: ActorId, missing: Option<SequenceNumber>, out: &mut Runtime) {
        let position = self.committed();
        let missing = missing.map(Box::new);
        self.send_to_base(id, ToLeader::Fed { position, missing }, out);
    }

    fn report_backfilled(&mut self, id: ActorId, out: &mut Runtime) {
        if self.channels.iter().all(Channel::is_backfilled) && !self.is_backfill_reported {
            self.is_backfill_reported = true;
            let index = self.config.index.id();
            out.send(id, ActorId::Admin, ControlMessage::Filled { index }.into());
        }
    }

    fn arm_timer(&mut self, id: ActorId, out: &mut Runtime) {
        if !self.has_timer
            && let Some(after) = out.network().retransmission()
            && self.channels.iter().any(|channel| channel.in_flight() > 0)
        {
            self.has_timer = true;
            out.set_timer(id, after, ControlMessage::Tick.into());
        }
    }

    fn on_tick(&mut self, id: ActorId, out: &mut Runtime) {
        self.has_timer = false;
        for channel in &self.channels {
            channel.retransmit(id, IndexPosition::default(), out);
        }
        self.arm_timer(id, out);
    }
}

/// An item's index entry with its partition hash; `None` if the item is not in the index.
fn entry_of(config: &PropagatorConfig, item: &Item) -> Option<(PartitionHash, Row)> {
    let entry = config.index.entry(&config.table, item)?;
    Some((entry.key.hash, Row::new(entry.key.bytes.as_bytes(), entry.item)))
}
