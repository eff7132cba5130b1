//! The log propagator: reads the committed log of one base partition and keeps one global or vector index in step with it.
//!
//! It owns its place in the log, and the changes that the index's partitions have not acknowledged. Each committed change reaches
//! the index at least once. It takes effect once and in order, because each message names the position before it. The log keeps
//! each entry until the index has committed what follows from it. A propagator begins with a copy of the rows as they were when
//! it subscribed, so a new index on a full table needs no other machinery.

mod channel;
mod measured;

use super::backfill::Backfill;
use crate::cluster::message::{ActorId, ControlMessage, IndexPosition, PropagatorId, SequenceNumber};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::{PartitionSplit, Route};
use crate::replica::{Early, Entries, Entry, Feed, IndexChange, Reply, Row, RowChange, Subscribed, ToLeader};
use crate::table::{FedIndex, Table};
use crate::value::Item;
use crate::value::key::{OrderedBytes, PartitionHash};
use channel::{Channel, route};
use std::collections::VecDeque;
use std::rc::Rc;

/// What a propagator is to do.
#[derive(Clone, Debug)]
pub struct Start {
    /// The partition whose log it reads.
    pub base: Route,
    /// The place in the log behind which it begins; none if it begins with a copy of the rows.
    pub after: Option<SequenceNumber>,
    /// The table.
    pub table: Rc<Table>,
    /// The index.
    pub index: FedIndex,
    /// The index's partitions, in the order of their hashes.
    pub targets: Vec<Target>,
}

/// A partition of the index.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    /// The first hash it owns.
    pub first: PartitionHash,
    /// The way to the partition's leader.
    pub route: Route,
}

/// Steps of the initial copy that are under way at once.
const COPY_STEPS_MAX: usize = 8;

/// The propagator actor.
#[derive(Clone, Debug)]
pub struct Propagator {
    id: PropagatorId,
    work: Option<Work>,
}

/// A propagator that has been started.
#[derive(Clone, Debug)]
struct Work {
    start: Rc<Start>,
    /// Who leads the partition whose log it reads.
    base: Route,
    /// The place in the log where it began; unknown until the leader has answered.
    began: Option<SequenceNumber>,
    /// Every entry up to here has been turned into changes.
    received: SequenceNumber,
    early: Early<SequenceNumber, Rc<Entry>>,
    copy: Option<Backfill>,
    /// Entries that arrived during the copy. The leader's window bounds them.
    held: VecDeque<Rc<Entry>>,
    channels: Vec<Channel>,
    /// True once the admin actor knows that the copy is complete.
    filled: bool,
    ticking: bool,
    /// True while the copy waits for the next call.
    is_paused: bool,
}

impl Propagator {
    /// A propagator that waits to be started.
    pub fn new(id: PropagatorId) -> Self {
        Propagator { id, work: None }
    }

    /// The base partition and the index it connects, once started.
    pub fn start(&self) -> Option<&Start> {
        self.work.as_ref().map(|work| &*work.start)
    }

    /// Every entry of the base log up to here is in the index.
    pub fn position(&self) -> SequenceNumber {
        self.work.as_ref().map_or(SequenceNumber::ZERO, Work::done)
    }

    /// Takes in what the admin actor says, or its own timer.
    pub fn on_control(&mut self, message: ControlMessage, out: &mut Runtime) {
        let id = ActorId::Propagator(self.id);
        match message {
            ControlMessage::Start(start) => {
                assert!(self.work.is_none(), "a propagator is started once");
                let leader = ActorId::Replica(start.base.leader);
                let after = start.after;
                self.work = Some(Work::new(*start));
                out.send(id, leader, ToLeader::Subscribe { after }.into());
            }
            ControlMessage::Stop => {
                if let Some(work) = self.work.take() {
                    let leader = ActorId::Replica(work.base.leader);
                    out.send(id, leader, ToLeader::Unsubscribe.into());
                }
            }
            ControlMessage::Tick => {
                if let Some(work) = &mut self.work {
                    work.on_tick(id, out);
                }
            }
            ControlMessage::GoOn => {
                if let Some(work) = &mut self.work {
                    work.is_paused = false;
                    work.go_on(id, out);
                }
            }
            ControlMessage::Request { .. }
            | ControlMessage::Table { .. }
            | ControlMessage::Backups { .. }
            | ControlMessage::Published { .. }
            | ControlMessage::Filled { .. }
            | ControlMessage::Hot { .. }
            | ControlMessage::Grown
            | ControlMessage::Step(_) => unreachable!("this is not for a propagator"),
        }
    }

    /// A partition has another leader: the one whose log it reads, or one of the index.
    pub fn on_moved(&mut self, route: Route, out: &mut Runtime) {
        if let Some(work) = &mut self.work {
            work.on_moved(ActorId::Propagator(self.id), route, out);
        }
    }

    /// A partition of the index was split.
    pub fn on_split(&mut self, halves: &PartitionSplit, out: &mut Runtime) {
        if let Some(work) = &mut self.work {
            work.on_split(ActorId::Propagator(self.id), halves, out);
        }
    }

    /// Takes in what a replica says: the base partition's leader, or a leader of the index.
    pub fn on_reply(&mut self, from: ActorId, reply: Reply, out: &mut Runtime) {
        let id = ActorId::Propagator(self.id);
        let Some(work) = &mut self.work else { return };
        match reply {
            // Where an earlier leader would have begun does not matter any more.
            Reply::Feed(Feed::Subscribed(subscribed))
                if work.began.is_some() || subscribed.ballot != work.base.ballot => {}
            Reply::Feed(Feed::Subscribed(subscribed)) => work.on_subscribed(id, *subscribed, out),
            Reply::Feed(Feed::Entries(entries)) => work.on_feed(id, &entries, out),
            Reply::IndexWritten { position, missing } => {
                work.on_written(id, from, position, missing.as_deref().copied(), out)
            }
            Reply::Wrote { .. }
            | Reply::Failed { .. }
            | Reply::Walked { .. }
            | Reply::Measured { .. }
            | Reply::Prepared { .. }
            | Reply::Decided { .. }
            | Reply::NotServed(_)
            | Reply::ToAdmin(_)
            | Reply::Looked { .. } => unreachable!("this is not for a propagator"),
        }
    }
}

impl Work {
    fn new(start: Start) -> Self {
        Work {
            channels: start.targets.iter().map(Channel::new).collect(),
            base: start.base,
            began: start.after,
            received: start.after.unwrap_or_default(),
            early: Early::new(),
            copy: None,
            held: VecDeque::new(),
            filled: start.after.is_some(),
            start: Rc::new(start),
            ticking: false,
            is_paused: false,
        }
    }

    fn on_subscribed(&mut self, id: ActorId, subscribed: Subscribed, out: &mut Runtime) {
        let Subscribed { position, rows, .. } = subscribed;
        assert!(self.began.is_none(), "a propagator begins once");
        self.began = Some(position);
        self.received = position;
        self.copy = Some(Backfill::of(rows));
        self.go_on(id, out);
    }

    /// A partition of the index was split: two channels take the place of one.
    fn on_split(&mut self, id: ActorId, halves: &PartitionSplit, out: &mut Runtime) {
        let is_whole = |channel: &Channel| channel.partition() == halves.whole;
        if let Some(at) = self.channels.iter().position(is_whole) {
            let parts = self.channels.remove(at).split(halves);
            for part in &parts {
                part.send_again(id, IndexPosition::default(), out);
            }
            self.channels.splice(at..at, parts);
        }
    }

    fn on_moved(&mut self, id: ActorId, route: Route, out: &mut Runtime) {
        if route.partition == self.base.partition {
            self.base = route;
            // The leader is to know what the index has, not what is on its way there. What comes twice is left out.
            let after = self.began.map(|_| self.done());
            out.send(id, ActorId::Replica(route.leader), ToLeader::Subscribe { after }.into());
        }
        let mut channels = self.channels.iter_mut();
        if let Some(channel) = channels.find(|channel| channel.partition() == route.partition) {
            channel.follow(id, route, out);
        }
    }

    fn on_feed(&mut self, id: ActorId, entries: &Entries, out: &mut Runtime) {
        let mut missing = None;
        for entry in entries.as_slice() {
            // Even the answer to the subscription may be overtaken.
            let last = self.held.back().map_or(self.received, |held| held.sequence);
            let next = last.next();
            if self.began.is_none() || entry.sequence > next {
                if self.early.keep(entry.sequence, Rc::clone(entry)) && self.began.is_some() {
                    missing = Some(next);
                }
            } else if entry.sequence == next {
                self.held.push_back(Rc::clone(entry));
            }
        }
        if self.began.is_none() {
            return;
        }
        self.go_on(id, out);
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
        let before = self.done();
        let Some(channel) = self.channels.iter_mut().find(|channel| channel.leader() == leader) else {
            return;
        };
        channel.acknowledge(position);
        if let Some(missing) = missing {
            channel.send_again(id, missing, out);
        }
        self.go_on(id, out);
        if self.done() > before {
            self.report(id, None, out);
        }
    }

    /// Copies what is to be copied, then turns entries into changes, as far as both may go.
    fn go_on(&mut self, id: ActorId, out: &mut Runtime) {
        while let Some(copy) = &mut self.copy {
            if self
                .channels
                .iter()
                .any(|channel| channel.under_way() >= COPY_STEPS_MAX)
            {
                break;
            }
            let Some(began) = self.began else { break };
            if !copy.may_go_on(out.budget()) {
                if !std::mem::replace(&mut self.is_paused, true) {
                    out.budget().postpone(id, ControlMessage::GoOn.into());
                }
                break;
            }
            let rows = copy.next_rows();
            if rows.is_empty() {
                self.copy = None;
                break;
            }
            let position = IndexPosition {
                sequence: began,
                step: copy.next_step(),
            };
            for row in &rows {
                if let Some(put) = entry_of(&self.start, row.item()) {
                    route(&mut self.channels, began, put.0, IndexChange::Put(put.1));
                }
            }
            self.flush(id, position, out);
        }
        if self.copy.is_none() && self.began.is_some() {
            while let Some(entry) = self
                .early
                .take(self.held.back().map_or(self.received, |held| held.sequence).next())
            {
                self.held.push_back(entry);
            }
            self.derive(id, out);
            self.tell_filled(id, out);
        }
        self.arm(id, out);
    }

    /// Turns the entries at hand into changes and sends them, one message to each index partition they concern.
    fn derive(&mut self, id: ActorId, out: &mut Runtime) {
        if self.held.is_empty() {
            return;
        }
        while let Some(entry) = self.held.pop_front() {
            assert_eq!(entry.sequence, self.received.next(), "entries are taken in order");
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

    /// What a change of a row changes in the index.
    fn derive_row(&mut self, sequence: SequenceNumber, change: &RowChange, out: &mut Runtime) {
        let old = change.before.as_ref().and_then(|row| entry_of(&self.start, row.item()));
        let new = change.after.as_ref().and_then(|row| entry_of(&self.start, row.item()));
        // What the index holds stays the same: nothing is written, nothing charged.
        if let (Some((_, old)), Some((_, new))) = (&old, &new)
            && old == new
        {
            return;
        }
        measured::count(&self.start, &self.channels, (&old, &new), out);
        if let Some((hash, old)) = old
            && new.as_ref().is_none_or(|(_, new)| new.key() != old.key())
        {
            let delete = IndexChange::Delete(OrderedBytes::new(old.key()));
            route(&mut self.channels, sequence, hash, delete);
        }
        if let Some((hash, new)) = new {
            route(&mut self.channels, sequence, hash, IndexChange::Put(new));
        }
    }

    fn flush(&mut self, id: ActorId, position: IndexPosition, out: &mut Runtime) {
        let source = self.base.partition;
        for channel in &mut self.channels {
            channel.flush(id, source, position, out);
        }
    }

    /// Every entry up to here is in the index.
    fn done(&self) -> SequenceNumber {
        let under_way = self
            .channels
            .iter()
            .filter_map(Channel::first_under_way)
            .map(SequenceNumber::previous);
        // The copy stands for the entries up to where it began: while it is under way nothing after that is done.
        under_way
            .fold(self.received, SequenceNumber::min)
            .max(self.began.unwrap_or_default())
    }

    fn report(&self, id: ActorId, missing: Option<SequenceNumber>, out: &mut Runtime) {
        let position = self.done();
        let leader = ActorId::Replica(self.base.leader);
        let missing = missing.map(Box::new);
        out.send(id, leader, ToLeader::Fed { position, missing }.into());
    }

    fn tell_filled(&mut self, id: ActorId, out: &mut Runtime) {
        if self.channels.iter().all(Channel::has_copied) && !self.filled {
            self.filled = true;
            let index = self.start.index.id();
            out.send(id, ActorId::Admin, ControlMessage::Filled { index }.into());
        }
    }

    fn arm(&mut self, id: ActorId, out: &mut Runtime) {
        if !self.ticking
            && let Some(after) = out.network().retransmission()
            && self.channels.iter().any(|channel| channel.under_way() > 0)
        {
            self.ticking = true;
            out.set_timer(id, after, ControlMessage::Tick.into());
        }
    }

    fn on_tick(&mut self, id: ActorId, out: &mut Runtime) {
        self.ticking = false;
        for channel in &self.channels {
            channel.send_again(id, IndexPosition::default(), out);
        }
        self.arm(id, out);
    }
}

/// The index entry of an item, and the hash it is placed by.
fn entry_of(start: &Start, item: &Item) -> Option<(PartitionHash, Row)> {
    let entry = start.index.entry(&start.table, item)?;
    Some((entry.key.hash, Row::new(entry.key.bytes.as_bytes(), entry.item)))
}
