//! A shard chain holds one partition's part of a stream: a sequence of shards and their records.
//!
//! It consumes the partition's committed log, and writes one record per change, exactly once and in order. It decides
//! when shards roll over, reports them to the admin actor, and serves readers. Records are retained for 24 hours, and
//! shards for 24 hours after they close. It never reads a table.

pub(in crate::cluster) mod boundary;
mod read;
mod record;
mod record_times;

use crate::cluster::consumers::subscription::Subscription;
use crate::cluster::message::{ActorId, Ballot, Message, SequenceNumber, ShardChainId, StreamMessage};
use crate::cluster::runtime::Runtime;
use crate::error::Error;
use crate::replica::{Entry, Feed, Reply, ToLeader};
use crate::runs::{Log, Unread};
use crate::table::{
    ChangeStream, History, KeySchema, Shard, StreamId, StreamRecord, StreamStatus, StreamView, TableId, TableName,
};
use crate::time::{Span, Time};
use record_times::RecordTimes;
use std::rc::Rc;

/// The retention period of stream records.
pub const RETENTION: Span = Span::from_ms(crate::limits::STREAM_RETENTION_SECONDS * 1000);
/// The time of the oldest record that is retained at `now`.
pub fn retained_from(now: Time) -> Time {
    Time::from_micros((now.micros() + 1).saturating_sub(RETENTION.micros()))
}
/// Whether a stream was disabled longer ago than its retention period.
pub fn has_expired(stream: &ChangeStream, now: Time) -> bool {
    match stream.status {
        StreamStatus::Disabling(at) | StreamStatus::Disabled(at) => Time::from_whole_ms(at) + RETENTION <= now,
        StreamStatus::Enabling | StreamStatus::Enabled => false,
    }
}
/// The lifetime of a shard iterator.
const ITERATOR_LIFE_MS: u64 = 15 * 60 * 1000;
/// A non-empty shard rolls over after this time.
const SHARD_LIFE_MS: u64 = 4 * 60 * 60 * 1000;

/// The stream settings that a shard chain needs.
#[derive(Clone, Debug)]
pub struct Recording {
    /// The stream.
    pub stream: StreamId,
    /// The table.
    pub table_id: TableId,
    /// Its name, for errors.
    pub table: TableName,
    /// The table's key schema.
    pub schema: KeySchema,
    /// The stream view type.
    pub view: StreamView,
    /// Whether sequence numbers follow the date.
    pub numbers_by_date: bool,
}

impl Recording {
    /// Extracts the settings of a stream.
    pub fn of(stream: &ChangeStream, numbers_by_date: bool) -> Rc<Self> {
        Rc::new(Recording {
            stream: stream.id,
            table_id: stream.table,
            table: stream.table_name.clone(),
            schema: stream.schema.clone(),
            view: stream.view,
            numbers_by_date,
        })
    }
}

/// The shard chain actor.
#[derive(Clone, Debug)]
pub struct ShardChain {
    id: ShardChainId,
    recording: Rc<Recording>,
    history: History,
    /// `None` once the chain has ended.
    subscription: Option<Subscription>,
    times: RecordTimes,
}

impl ShardChain {
    /// The open shard must be last in `history`. The chain reads no log until it is subscribed.
    pub fn new(id: ShardChainId, recording: Rc<Recording>, mut history: History) -> Self {
        history.distinguish_second(recording.stream);
        for shard in &mut history.shards {
            shard.shard_chain = id;
        }
        ShardChain {
            id,
            recording,
            history,
            subscription: None,
            times: RecordTimes::default(),
        }
    }

    /// Its id.
    pub fn id(&self) -> ShardChainId {
        self.id
    }
    /// The stream that it belongs to.
    pub fn stream(&self) -> StreamId {
        self.recording.stream
    }
    /// The table of that stream, which may have been deleted.
    pub fn table(&self) -> TableId {
        self.recording.table_id
    }
    /// The name of that table.
    pub fn table_name(&self) -> &TableName {
        &self.recording.table
    }
    /// Its shards and records.
    pub fn history(&self) -> &History {
        &self.history
    }
    /// See [`History::set_log`].
    pub fn set_log(&mut self, log: Log) {
        self.history.set_log(log);
    }
    /// See [`History::drop_records`].
    pub(in crate::cluster) fn drop_records(&mut self) -> bool {
        self.history.drop_records()
    }
    /// See [`History::set_back`].
    pub(in crate::cluster) fn set_back(&mut self, date: Time) {
        self.history.set_back(date);
    }
    /// Its position in the log.
    pub fn subscription(&self) -> Option<&Subscription> {
        self.subscription.as_ref()
    }

    /// Assigns `now` to the log entries up to `last`, which it has not received, unless they have a time.
    pub(in crate::cluster) fn fix_times(&mut self, last: SequenceNumber, now: Time) {
        self.times.fix(last, now);
    }

    /// Its history with `entries`, which it has not received yet, as if they arrived at `now`.
    pub fn history_with(&self, entries: &[Rc<Entry>], now: Time) -> History {
        let mut history = self.history.clone();
        for entry in entries {
            history.record(&self.recording, entry, self.times.of(entry, now));
        }
        history
    }

    /// The records that `entries` would append to `history`.
    pub fn records_after(&self, history: &History, entries: &[Rc<Entry>], now: Time) -> Vec<StreamRecord> {
        let mut after = History {
            records: Rc::default(),
            ..history.clone()
        };
        for entry in entries {
            after.record(&self.recording, entry, now);
        }
        after.records.iter().cloned().collect()
    }

    /// Closes the open shard and opens its child. Returns the closed one.
    pub(in crate::cluster) fn roll_over(&mut self, out: &mut Runtime) -> Option<Shard> {
        self.history.is_open().then(|| self.history.close(out.date()))?;
        let closed = *self.history.shards.last()?;
        self.history.open(self.stream(), Some(closed.id), out.date().whole_ms());
        self.report_shards(out);
        Some(closed)
    }

    /// Returns the number of new records.
    pub(super) fn handle(&mut self, from: ActorId, message: Message, out: &mut Runtime) -> usize {
        let (own, now) = (ActorId::ShardChain(self.id), out.date());
        match (message, &mut self.subscription) {
            (Message::Reply(Reply::Feed(Feed::Entries(entries))), Some(subscription)) => {
                let history = &mut self.history;
                let (records, shards) = (history.records.len(), history.shards.len());
                subscription.on_feed(own, &entries, out, &mut |entry| {
                    history.record(&self.recording, entry, self.times.take(entry, now))
                });
                let recorded = history.records.len() - records;
                if history.trim(out.retention_date()) || history.shards.len() != shards {
                    self.report_shards(out);
                }
                return recorded;
            }
            (Message::Reply(_), None) => {}
            (Message::Moved(route), Some(subscription)) => subscription.follow(own, route, out),
            (Message::Moved(route), None) => {
                out.send(own, ActorId::Replica(route.leader), ToLeader::Unsubscribe.into())
            }
            (Message::Stream(StreamMessage::Ask { request, read }), _) => {
                if self.history.trim(out.retention_date()) {
                    self.report_shards(out);
                }
                let served = match self.history.serve(&read, now, out.retention_date()) {
                    Ok(served) => served,
                    Err(Unread::Failed) => Err(Error::unreadable(&self.recording.table)),
                    Err(Unread::Miss) => {
                        out.stall(from, own, StreamMessage::Ask { request, read }.into());
                        return 0;
                    }
                };
                let response = match served {
                    Ok(told) => StreamMessage::Told { request, told }.into(),
                    Err(error) => Reply::failed(request, 0, Ballot::NONE, error).into(),
                };
                out.send(own, ActorId::Router, response);
            }
            (other, _) => other.unexpected(),
        }
        0
    }

    /// A snapshot of its shards and records, and the name of the table.
    pub(in crate::cluster) fn snapshot(&mut self, out: &mut Runtime) -> (History, TableName) {
        if self.history.trim(out.retention_date()) {
            self.report_shards(out);
        }
        (self.history.clone(), self.recording.table.clone())
    }

    fn report_shards(&self, out: &mut Runtime) {
        let shards = StreamMessage::Shards {
            stream: self.recording.stream,
            shard_chain: self.id,
            shards: self.history.shards.clone(),
        };
        out.send(ActorId::ShardChain(self.id), ActorId::Admin, shards.into());
    }
}
