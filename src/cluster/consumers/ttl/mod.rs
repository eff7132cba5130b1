//! TTL: a sweeper deletes the expired items of one partition through its leader.
//!
//! It consumes the committed log into an expiry queue. It has one timer, for
//! the earliest expiry, or none if nothing expires. It sweeps at multiples of [`SWEEP_STEP`], so an expired item stays
//! readable for a short time, as on AWS. The leader rechecks the item, so one that was rewritten meanwhile survives.
//!
//! A sweep that reaches its limit is followed by the next as soon as it is complete, so deletions keep up with any rate of writes.

mod expiry_queue;

use super::backfill::Backfill;
use super::subscription::Subscription;
use crate::cluster::message::{ActorId, ControlMessage, Message, RequestId, StreamMessage, SweeperId};
use crate::cluster::runtime::budget::SWEPT_BYTES_MAX;
use crate::cluster::runtime::{Runtime, SweepState};
use crate::cluster::topology::{Route, TableOrIndex};
use crate::error::Error;
use crate::features::Feature;
use crate::job::{Backoff, JobKind, JobStatus};
use crate::metrics::Metric;
use crate::probe::{Limit, limit};
use crate::replica::{Entry, Feed, Reply, Subscribed, ToLeader};
use crate::request::plan::{Action, OnFailure, Write};
use crate::rows::Rebase;
use crate::table::{AttributeName, Table, TableId};
use crate::time::{Span, Time};
use expiry_queue::{Due, ExpiryQueue, SWEEP_ROWS_MAX};
use std::rc::Rc;

/// Sweeps run at multiples of this interval.
pub const SWEEP_STEP: Span = Span::from_ms(5_000);

/// The first delay after a sweep that could not read its rows. It grows to about a minute.
const RETRY_DELAY: Span = Span::from_ms(64);

/// The rows of one sweep in a process that may end at any moment. The log and the reserve take several times as much.
const SHORT_SWEEP_BYTES: usize = 256 << 10;

/// See [`Runtime::ttl_lag`].
fn lag(runtime: &Runtime) -> Span {
    if Feature::Simulation.is_built() {
        runtime.ttl_lag
    } else {
        Span::ZERO
    }
}

/// The sweeper actor.
#[derive(Clone, Debug)]
pub struct Sweeper {
    id: SweeperId,
    table: Rc<Table>,
    subscription: Subscription,
    queue: ExpiryQueue,
    /// The backfill in progress, and the log entries received during it.
    backfill: Option<(Backfill, Vec<Rc<Entry>>)>,
    /// Deadline of the most recently set timer.
    deadline: Option<Time>,
    sweeps: u32,
    /// The items deleted since nothing was last due.
    deleted: u64,
    backoff: Backoff,
    /// Whether a read of the last sweep has failed.
    has_failed: bool,
    /// Whether it has deleted anything.
    has_deleted: bool,
    /// If it has reached its limit: the replies that the next sweep waits for.
    awaited: usize,
    /// The items written since [`Sweeper::take_written`].
    written: usize,
}

impl Sweeper {
    pub fn new(id: SweeperId, table: Rc<Table>, attribute: AttributeName, route: Route) -> Self {
        Sweeper {
            id,
            table,
            subscription: Subscription::new(route),
            queue: ExpiryQueue::new(attribute),
            backfill: None,
            deadline: None,
            sweeps: 0,
            deleted: 0,
            backoff: Backoff::default(),
            has_failed: false,
            has_deleted: false,
            awaited: 0,
            written: 0,
        }
    }

    pub fn id(&self) -> SweeperId {
        self.id
    }

    pub(super) fn table(&self) -> TableId {
        self.table.id
    }

    pub fn deadline(&self) -> Option<Time> {
        self.deadline
    }

    /// Its table, and the number of items written to its partition since the last call.
    pub fn take_written(&mut self) -> (&Table, usize) {
        (&self.table, std::mem::take(&mut self.written))
    }

    /// A second before which no TTL attribute in the partition expires; `None` if the queue cannot tell.
    pub(super) fn earliest_stated(&self, now: Time) -> Option<u64> {
        let is_complete = self.subscription.received().is_some() && self.backfill.is_none();
        (is_complete && self.queue.is_unconverted())
            .then(|| self.queue.earliest(now).map_or(u64::MAX, |expiry| expiry.0))
    }

    fn has_expired(&self, now: Time) -> bool {
        self.queue.earliest(now).is_some_and(|expiry| expiry.is_due(now))
    }

    /// Its status, while items may be overdue.
    pub fn status(&self, runtime: &Runtime) -> Option<JobStatus> {
        (self.has_expired(runtime.date()) && !runtime.is_ttl_paused(&self.table)).then(|| JobStatus {
            kind: JobKind::Ttl,
            table: self.table.name.to_string(),
            index: None,
            done: self.deleted,
            total: 0,
            failures: if self.has_deleted && !self.has_failed {
                0
            } else {
                self.backoff.failures
            },
        })
    }

    /// The delay counts from the time that the region is advancing to. Otherwise every retry that a sleep has missed would run at once.
    fn note_failure(&mut self, out: &Runtime) {
        if !std::mem::replace(&mut self.has_failed, true) {
            let present = out
                .paging
                .as_ref()
                .map_or(out.now(), |paging| paging.until.max(out.now()));
            self.backoff.fail(present.micros(), RETRY_DELAY.micros());
        }
    }

    pub(super) fn rebase(&mut self, rebase: &Rebase, now: Time) {
        self.queue.rebase(rebase, now);
    }

    pub(super) fn handle(&mut self, message: Message, out: &mut Runtime) {
        let own = ActorId::Sweeper(self.id);
        match message {
            Message::Stream(StreamMessage::Begin) => self.subscription.subscribe(own, out),
            Message::Stream(StreamMessage::End) => self.subscription.send(own, ToLeader::Unsubscribe, out),
            // The next sweep repeats any deletions that were in flight.
            Message::Moved(route) => self.subscription.follow(own, route, out),
            Message::Reply(reply) => self.on_reply(reply, out),
            Message::Control(ControlMessage::GoOn) => self.continue_backfill(out),
            Message::Control(ControlMessage::Tick) if self.deadline.is_none_or(|deadline| deadline > out.now()) => {}
            Message::Control(ControlMessage::Tick) if out.is_ttl_paused(&self.table) => self.deadline = None,
            // A damaged block must not delay the other items, so only sweeps that delete nothing back off.
            Message::Control(ControlMessage::Tick) if !self.backoff.is_due(out.now().micros()) && !self.has_deleted => {
                self.deadline = None;
                self.arm_timer_after(Time::from_micros(self.backoff.retry_at - 1), out);
            }
            Message::Control(ControlMessage::Tick) if out.sweeps != SweepState::Allowed => self.probe(message, out),
            Message::Control(ControlMessage::Tick) if self.bytes_max(out) == 0 || self.rows_left(out) == 0 => {
                self.deadline = None;
                if self.bytes_max(out) == 0 {
                    out.paging.iter_mut().for_each(|paging| paging.has_paused_sweep = true);
                }
                // Otherwise a long sleep would replay every tick.
                let until = out.paging.as_ref().map_or(out.now(), |paging| paging.until);
                self.arm_timer_after(until.max(out.now()), out);
            }
            Message::Control(ControlMessage::Tick)
                if !out.budget().may_sweep()
                    && (out.budget().is_bounded() || self.bytes_max(out) < SWEPT_BYTES_MAX) =>
            {
                out.budget().postpone_sweep(own)
            }
            Message::Control(ControlMessage::Tick) => {
                let rows_max = self.rows_max(out);
                let cutoff = Time::from_micros(out.date().micros().saturating_sub(lag(out).micros()));
                let Ok(mut due) = self.queue.due(cutoff, rows_max.min(self.rows_left(out))) else {
                    return out.stall(own, own, message);
                };
                if let Some(left) = out.budget().sweep_limit(self.table.name.as_str()) {
                    // Other partitions may have used the limit while this sweep was waiting for blocks.
                    due.truncate(*left);
                    *left -= due.len();
                }
                self.deadline = None;
                if due.is_empty() && !self.queue.is_unreadable || self.has_deleted && !self.has_failed {
                    self.backoff = Backoff::default();
                }
                (self.has_failed, self.has_deleted) = (false, false);
                if self.queue.is_unreadable {
                    self.note_failure(out);
                } else if due.is_empty() {
                    self.deleted = 0;
                }
                let is_full = due.len() >= rows_max;
                let sent = self.sweep(due, out);
                self.awaited = if is_full { sent } else { 0 };
                self.arm_timer(out);
            }
            other => other.unexpected(),
        }
    }

    /// Replaces a sweep during a pause. The queue's earliest expiry is only a lower bound, so it has to read an entry.
    #[cold]
    fn probe(&mut self, tick: Message, out: &mut Runtime) {
        let own = ActorId::Sweeper(self.id);
        let Ok(due) = self.queue.due(out.date(), 1) else {
            return out.stall(own, own, tick);
        };
        self.deadline = None;
        // An unreadable entry may have expired. The sweep after the pause reports it, and backs off.
        if due.is_empty() && !self.queue.is_unreadable {
            self.arm_timer(out);
        } else {
            out.sweeps = SweepState::Overdue;
        }
    }

    /// The size of the rows that it may delete for each commit batch. A stream and PITR history may both need space for them.
    fn bytes_max(&self, out: &Runtime) -> usize {
        let paging = out.paging.as_ref().filter(|paging| {
            let is_paced = paging.lacks_space || !paging.pager.is_resident();
            paging.is_stored && is_paced && paging.logged.0.contains(&self.table.id)
        });
        let bytes = paging.map_or(u64::MAX, |paging| paging.deletable_bytes / 2);
        bytes.min(SWEPT_BYTES_MAX as u64) as usize
    }

    /// A sweep loads all of its stored rows at once, so it takes fewer if they are large.
    fn rows_max(&self, out: &mut Runtime) -> usize {
        let bytes_max = self.bytes_max(out);
        let is_paced = out.budget().is_bounded() || bytes_max < SWEPT_BYTES_MAX;
        let is_short_lived = (out.paging.as_ref()).is_some_and(|paging| paging.pager.is_short_lived.get());
        let bytes_max = if is_short_lived {
            bytes_max.min(SHORT_SWEEP_BYTES)
        } else {
            bytes_max
        };
        let base = out.base(self.table.id).filter(|_| is_paced);
        let sums = base.map(|base| base.parts().0.sums()).unwrap_or_default();
        let row_bytes = (sums.bytes / sums.count.max(1)).max(1);
        ((bytes_max as i64 / row_bytes) as usize).clamp(1, limit(Limit::SweptRows, SWEEP_ROWS_MAX))
    }

    /// What is left of the host's limit, which the partitions of a table share.
    fn rows_left(&self, out: &mut Runtime) -> usize {
        let limit = out.budget().sweep_limit(self.table.name.as_str());
        limit.map_or(usize::MAX, |rows| *rows)
    }

    /// Counts a reply to a sweep that has reached its limit. The last one starts the next sweep, unless this one has made no progress.
    fn count_reply(&mut self, out: &mut Runtime) {
        self.awaited -= 1;
        if self.awaited > 0 || !self.has_deleted {
            return;
        }
        let own = ActorId::Sweeper(self.id);
        self.deadline = Some(out.now());
        if out.budget().is_bounded() || !out.budget().may_sweep() {
            out.budget().postpone_sweep(own);
        } else {
            out.set_timer(own, Span::ZERO, ControlMessage::Tick.into());
        }
    }

    fn on_reply(&mut self, reply: Reply, out: &mut Runtime) {
        let is_awaited = self.awaited > 0 && matches!(reply, Reply::Wrote { .. } | Reply::Failed { .. });
        let (now, clock) = (out.present(), out.callers_clock());
        match reply {
            Reply::Feed(Feed::Subscribed(subscribed)) if !self.subscription.awaits(&subscribed) => {}
            Reply::Feed(Feed::Subscribed(subscribed)) => {
                let Subscribed { position, rows, .. } = *subscribed;
                let mut held = Vec::new();
                self.subscription
                    .on_subscribed(position, &mut |entry| held.push(Rc::clone(entry)));
                self.queue.start(&self.table, &rows, clock);
                self.backfill = Some((Backfill::new(rows), held));
                return self.continue_backfill(out);
            }
            Reply::Feed(Feed::Entries(entries)) => {
                let mut deliver = |entry: &Rc<Entry>| {
                    let written = entry.change.rows().iter().filter(|change| change.after.is_some());
                    self.written = self.written.saturating_add(written.count());
                    match &mut self.backfill {
                        Some((_, held)) => held.push(Rc::clone(entry)),
                        None => self.queue.apply(entry, clock),
                    }
                };
                self.subscription
                    .on_feed(ActorId::Sweeper(self.id), &entries, out, &mut deliver);
            }
            // Only the log updates the queue, so the next sweep retries a failed deletion.
            Reply::Wrote { written, .. } if written.before.is_some() && written.after.is_none() => {
                (self.deleted, self.has_deleted) = (self.deleted + 1, true);
                let weight = SWEPT_BYTES_MAX.div_ceil(self.bytes_max(out).max(1));
                if weight > 1
                    || (out.paging.as_ref()).is_some_and(|paging| paging.is_stored && !paging.pager.is_resident())
                {
                    let (swept, bytes) = (
                        &mut out.budget().swept_bytes,
                        written.before.as_ref().map_or(0, |item| item.size_bytes()),
                    );
                    *swept = swept.saturating_add(bytes.saturating_mul(weight));
                }
                if Feature::Metrics.is_built() {
                    let counts = out
                        .metrics_mut()
                        .of(&self.table, TableOrIndex::table(self.table.id), now);
                    counts.add(Metric::TimeToLiveDeletedItemCount, 1);
                }
            }
            Reply::Failed { error, .. } if matches!(*error, Error::Unreadable { .. }) => self.note_failure(out),
            Reply::Wrote { .. } | Reply::Failed { .. } | Reply::NotServed(_) => {}
            other => Message::Reply(other).unexpected(),
        }
        if is_awaited {
            self.count_reply(out);
        }
        self.arm_timer(out);
    }

    /// Continues the backfill as far as the budget allows, then applies the entries received during it.
    fn continue_backfill(&mut self, out: &mut Runtime) {
        let clock = out.callers_clock();
        while let Some((backfill, held)) = &mut self.backfill {
            if !backfill.try_reserve(out.budget()) {
                out.budget()
                    .postpone(ActorId::Sweeper(self.id), ControlMessage::GoOn.into());
                return;
            }
            let changes = backfill.next_changes();
            for (before, after) in &changes {
                self.queue.add(before.as_ref(), after.as_ref(), clock);
            }
            if changes.is_empty() {
                for entry in held {
                    self.queue.apply(entry, clock);
                }
                self.backfill = None;
            }
        }
        self.arm_timer(out);
    }

    /// Replaces its cancelled timer: with an immediate sweep if a row has expired, or else with one for the earliest expiry.
    /// Returns its deadline.
    pub(super) fn expedite(&mut self, out: &mut Runtime) -> Option<Time> {
        let (own, now) = (ActorId::Sweeper(self.id), out.now());
        let has_expired = !self.is_idle(out) && self.has_expired(out.date());
        self.deadline = has_expired.then_some(now);
        if has_expired {
            out.set_timer(own, Span::ZERO, ControlMessage::Tick.into());
        } else {
            self.arm_timer(out);
        }
        self.deadline
    }

    /// Replaces its cancelled timer with the one that a new sweeper would set.
    pub(super) fn reschedule(&mut self, out: &mut Runtime) {
        (self.deadline, self.backoff, self.deleted) = (None, Backoff::default(), 0);
        self.arm_timer(out);
    }

    /// Sends the leader deletions for the expired rows. Returns their number.
    fn sweep(&mut self, due: Vec<Due>, out: &mut Runtime) -> usize {
        let mut writes = Vec::new();
        let filter = out.expiry_filter.as_ref().filter(|_| Feature::Spread.is_built());
        let may_delete = |row: &Due| filter.is_none_or(|filter| filter.may_delete(self.table.id, &row.key));
        for (part, row) in (0..).zip(due.into_iter().filter(may_delete)) {
            let action = Action::Expire {
                attribute: self.queue.attribute().clone(),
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
        let count = writes.len();
        if count > 0 {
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
        count
    }

    /// Whether it sets no timer until a pause ends.
    fn is_idle(&self, out: &Runtime) -> bool {
        out.sweeps == SweepState::Overdue || out.is_ttl_paused(&self.table)
    }

    /// Sets a timer for the earliest expiry, unless an earlier one is set.
    fn arm_timer(&mut self, out: &mut Runtime) {
        self.arm_timer_after(out.now(), out);
    }

    fn arm_timer_after(&mut self, time: Time, out: &mut Runtime) {
        if self.is_idle(out) {
            return;
        }
        let Some(first) = self.queue.earliest(out.date()) else {
            return;
        };
        let expired = (Time::from_whole_ms(first.0.saturating_mul(1000)) + lag(out) + out.calendar.lead).max(time);
        let step = SWEEP_STEP.micros();
        let deadline = Time::from_micros((expired.micros() / step + 1).saturating_mul(step));
        if self.deadline.is_none_or(|set| deadline < set) {
            self.deadline = Some(deadline);
            let after = Span::from_micros(deadline.micros() - out.now().micros());
            out.set_timer(ActorId::Sweeper(self.id), after, ControlMessage::Tick.into());
        }
    }
}
