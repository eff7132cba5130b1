//! A sweeper deletes the expired items of a partition, with the help of the leader.
//!
//! It reads the partition's committed log and keeps all rows that will expire, ordered by time. That can be derived, so nothing
//! is stored. It has one timer, for the earliest expiry, and none if nothing expires. It sweeps at whole steps of [`SWEEP_STEP`],
//! so an item can be read for a short while after it has expired, as on AWS. The leader decides by the item as it then is: an
//! item that was written again meanwhile stays.

mod expiry_queue;

use super::backfill::Backfill;
use super::stream::StreamMessage;
use super::subscription::Subscription;
use super::ttl::expiry_queue::ExpiryQueue;
use crate::cluster::message::{ActorId, ControlMessage, RequestId, SweeperId};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::{Route, TableOrIndex};
use crate::metrics::Metric;
use crate::replica::{Entry, Feed, Reply, Subscribed, ToLeader};
use crate::request::plan::{Action, OnFailure, Write};
use crate::table::{AttributeName, Table};
use crate::time::{Span, Time};
use std::rc::Rc;

/// Sweeps take place at whole multiples of this.
pub const SWEEP_STEP: Span = Span::from_ms(5_000);

/// Most items that one sweep deletes. The next one follows a step later.
const SWEEP_ROWS_MAX: usize = 1_000;

/// The sweeper actor.
#[derive(Clone, Debug)]
pub struct Sweeper {
    id: SweeperId,
    table: Rc<Table>,
    subscription: Subscription,
    expiring: ExpiryQueue,
    /// The rows that were there at the beginning, until all are noted, and what has happened since.
    noting: Option<(Backfill, Vec<Rc<Entry>>)>,
    /// When the timer that was set last goes off.
    alarm: Option<Time>,
    sweeps: u32,
}

impl Sweeper {
    /// A sweeper of a partition, not begun.
    pub fn new(id: SweeperId, table: Rc<Table>, attribute: AttributeName, route: Route) -> Self {
        Sweeper {
            id,
            table,
            subscription: Subscription::new(route),
            expiring: ExpiryQueue::by(attribute),
            noting: None,
            alarm: None,
            sweeps: 0,
        }
    }

    /// Its address.
    pub fn id(&self) -> SweeperId {
        self.id
    }

    /// Takes in what the admin actor says.
    pub fn on_stream(&mut self, message: &StreamMessage, out: &mut Runtime) {
        let own = ActorId::Sweeper(self.id);
        match message {
            StreamMessage::Begin => self.subscription.subscribe(own, out),
            StreamMessage::End => self.subscription.send(own, ToLeader::Unsubscribe, out),
            StreamMessage::Shards { .. } | StreamMessage::Ask { .. } | StreamMessage::Told { .. } => {
                unreachable!("this is not for a sweeper");
            }
        }
    }

    /// The partition has another leader. What was on its way to be deleted is found again.
    pub fn on_moved(&mut self, route: Route, out: &mut Runtime) {
        self.subscription.follow(ActorId::Sweeper(self.id), route, out);
    }

    /// Takes in its own timer.
    pub fn on_control(&mut self, message: &ControlMessage, out: &mut Runtime) {
        if matches!(message, ControlMessage::GoOn) {
            return self.note_rows(out);
        }
        assert!(matches!(message, ControlMessage::Tick), "this is not for a sweeper");
        if self.alarm.is_some_and(|alarm| alarm <= out.now()) {
            self.alarm = None;
            self.sweep(out);
            self.set_alarm(out);
        }
    }

    /// Takes in what the partition's leader says.
    pub fn on_reply(&mut self, reply: Reply, out: &mut Runtime) {
        let own = ActorId::Sweeper(self.id);
        let (now, clock) = (out.now(), out.callers_clock());
        let (expiring, noting) = (&mut self.expiring, &mut self.noting);
        // What has happened since is taken in behind the rows that it changes.
        let mut take = |entry: &Rc<Entry>| match noting {
            Some((_, later)) => later.push(Rc::clone(entry)),
            None => expiring.follow(entry, now, clock),
        };
        match reply {
            Reply::Feed(Feed::Subscribed(subscribed)) if !self.subscription.awaits(&subscribed) => {}
            Reply::Feed(Feed::Subscribed(subscribed)) => {
                let Subscribed { position, rows, .. } = *subscribed;
                let mut later = Vec::new();
                self.subscription
                    .on_subscribed(position, &mut |entry| later.push(Rc::clone(entry)));
                self.noting = Some((Backfill::of(rows), later));
                return self.note_rows(out);
            }
            Reply::Feed(Feed::Entries(entries)) => self.subscription.on_feed(own, &entries, out, &mut take),
            // The log tells what became of it; what was refused is found again.
            Reply::Wrote { written, .. } => {
                if written.before.is_some() && written.after.is_none() {
                    let counts = out.metrics().of(&self.table, TableOrIndex::table(self.table.id), now);
                    counts.add(Metric::TimeToLiveDeletedItemCount, 1);
                }
            }
            Reply::Failed { .. } | Reply::NotServed(_) => {}
            other => unreachable!("a sweeper is not told {}", other.kind()),
        }
        self.set_alarm(out);
    }

    /// Notes the rows that were there at the beginning, as many as the present call may, and then what has happened since.
    fn note_rows(&mut self, out: &mut Runtime) {
        let (now, clock) = (out.now(), out.callers_clock());
        while let Some((copying, later)) = &mut self.noting {
            if !copying.may_go_on(out.budget()) {
                out.budget()
                    .postpone(ActorId::Sweeper(self.id), ControlMessage::GoOn.into());
                return;
            }
            let rows = copying.next_rows();
            for row in &rows {
                self.expiring.note(row, now, clock);
            }
            if rows.is_empty() {
                for entry in later {
                    self.expiring.follow(entry, now, clock);
                }
                self.noting = None;
            }
        }
        self.set_alarm(out);
    }

    /// Has the leader delete what has expired.
    fn sweep(&mut self, out: &mut Runtime) {
        let now = out.now();
        let mut writes = Vec::new();
        let due = self.expiring.iter().take_while(|row| row.at.is_due(now));
        for (part, row) in (0..).zip(due.take(SWEEP_ROWS_MAX)) {
            let action = Action::Expire {
                attribute: self.expiring.attribute().clone(),
                expiry: row.stated,
            };
            let write = Write {
                table: Rc::clone(&self.table),
                key: row.key,
                action,
                condition: None,
                on_failure: OnFailure::Refuse,
                closed: None,
            };
            writes.push((part, write));
        }
        if !writes.is_empty() {
            self.sweeps = self.sweeps.wrapping_add(1);
            let request = RequestId {
                slot: 0,
                generation: self.sweeps,
            };
            let write = ToLeader::WriteMany {
                ballot: self.subscription.route().ballot,
                request,
                writes: Rc::new(writes),
            };
            self.subscription.send(ActorId::Sweeper(self.id), write, out);
        }
    }

    /// Sets a timer for the earliest expiry, unless one goes off by then.
    fn set_alarm(&mut self, out: &mut Runtime) {
        let Some(first) = self.expiring.iter().next() else {
            return;
        };
        let expired = Time::from_whole_ms(first.at.0.saturating_mul(1000)).max(out.now());
        let step = SWEEP_STEP.micros();
        let alarm = Time::from_micros((expired.micros() / step + 1).saturating_mul(step));
        if self.alarm.is_none_or(|set| alarm < set) {
            self.alarm = Some(alarm);
            let after = Span::from_micros(alarm.micros() - out.now().micros());
            out.set_timer(ActorId::Sweeper(self.id), after, ControlMessage::Tick.into());
        }
    }
}
