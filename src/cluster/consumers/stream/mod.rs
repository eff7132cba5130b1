//! A shard chain keeps one partition's part of a stream: its shards, one after another, and their records.
//!
//! It reads the partition's committed log like a propagator, and turns each change into a record, once and in order. It owns the
//! records and decides where shards begin and end. It tells the admin actor about the shards, and answers readers. Records are
//! kept for a day, shards for a day after their end. It never looks at a table.

pub(in crate::cluster) mod boundary;
mod read;
mod record;

use crate::cluster::consumers::subscription::Subscription;
use crate::cluster::message::{ActorId, Ballot, Message, RequestId, ShardChainId};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::Route;
use crate::replica::{Entry, Feed, Reply, ToLeader};
use crate::request::plan::{ShardRead, ShardTold};
use crate::table::{ChangeStream, History, KeySchema, Shard, StreamId, StreamRecord, StreamView};
use crate::time::{Span, Time};
use std::rc::Rc;

/// How long a record can be read.
pub const RETENTION: Span = Span::from_ms(24 * 60 * 60 * 1000);
/// How long an iterator can be used.
const ITERATOR_LIFE_MS: u64 = 15 * 60 * 1000;
/// A shard that has records is followed by another after this long.
const SHARD_LIFE_MS: u64 = 4 * 60 * 60 * 1000;

/// What a shard chain hears and says, beside the words of replicas.
#[derive(Clone, Debug)]
pub enum StreamMessage {
    /// From the admin actor to a sweeper: start reading the log.
    Begin,
    /// From the admin actor to a sweeper: stop.
    End,
    /// To the admin actor: the shards that there are now.
    Shards {
        /// The stream.
        stream: StreamId,
        /// Who has them.
        shard_chain: ShardChainId,
        /// All of them, oldest first.
        shards: Vec<Shard>,
    },
    /// From the router: a request.
    Ask {
        /// To be handed back.
        request: RequestId,
        /// What is asked.
        read: Box<ShardRead>,
    },
    /// To the router: its answer.
    Told {
        /// From the request.
        request: RequestId,
        /// The answer.
        told: ShardTold,
    },
}

/// What a shard chain records, and for which stream.
#[derive(Clone, Debug)]
pub struct Recording {
    /// The stream.
    pub stream: StreamId,
    /// The table's key.
    pub schema: KeySchema,
    /// What records carry.
    pub view: StreamView,
}

impl Recording {
    /// The recording of a stream.
    pub fn of(stream: &ChangeStream) -> Rc<Self> {
        Rc::new(Recording {
            stream: stream.id,
            schema: stream.schema.clone(),
            view: stream.view,
        })
    }
}

/// The shard chain actor.
#[derive(Clone, Debug)]
pub struct ShardChain {
    id: ShardChainId,
    recording: Rc<Recording>,
    history: History,
    /// None once no more changes come.
    subscription: Option<Subscription>,
}

impl ShardChain {
    /// A shard chain with a history, its open shard last. It reads no log until [`boundary::start`] subscribes it.
    pub fn new(id: ShardChainId, recording: Rc<Recording>, history: History) -> Self {
        let mut shard_chain = ShardChain {
            id,
            recording,
            history,
            subscription: None,
        };
        for shard in &mut shard_chain.history.shards {
            shard.shard_chain = id;
        }
        shard_chain
    }

    /// Its address.
    pub fn id(&self) -> ShardChainId {
        self.id
    }
    /// The stream that it is a part of.
    pub fn stream(&self) -> StreamId {
        self.recording.stream
    }
    /// Its shards and records.
    pub fn history(&self) -> &History {
        &self.history
    }
    /// The log it reads, and how far it is.
    pub fn subscription(&self) -> Option<&Subscription> {
        self.subscription.as_ref()
    }

    /// Shards and records, with the changes that have not reached it yet; now is when they are recorded.
    pub fn history_with(&self, entries: &[Rc<Entry>], now: Time) -> History {
        let mut history = self.history.clone();
        for entry in entries {
            history.record(&self.recording, entry, now);
        }
        history
    }

    /// The records that entries would leave behind a history.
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

    /// Handles a request from the router.
    pub fn on_stream(&mut self, message: StreamMessage, out: &mut Runtime) {
        let own = ActorId::ShardChain(self.id);
        match message {
            StreamMessage::Ask { request, read } => {
                self.trim(out);
                let answer: Message = match self.history.answer(&read, out.now()) {
                    Ok(told) => StreamMessage::Told { request, told }.into(),
                    Err(error) => Reply::failed(request, 0, Ballot::NONE, error).into(),
                };
                out.send(own, ActorId::Router, answer);
            }
            StreamMessage::Begin | StreamMessage::End | StreamMessage::Shards { .. } | StreamMessage::Told { .. } => {
                unreachable!("this is not for a lineage");
            }
        }
    }

    /// The partition has another leader.
    pub fn on_moved(&mut self, route: Route, out: &mut Runtime) {
        let own = ActorId::ShardChain(self.id);
        match &mut self.subscription {
            Some(subscription) => subscription.follow(own, route, out),
            None => out.send(own, ActorId::Replica(route.leader), ToLeader::Unsubscribe.into()),
        }
    }

    /// Takes in what the partition's leader says. Returns how many changes were recorded.
    pub fn on_reply(&mut self, reply: Reply, out: &mut Runtime) -> usize {
        let own = ActorId::ShardChain(self.id);
        let now = out.now();
        let (history, recording) = (&mut self.history, &self.recording);
        let before = (history.records.len(), history.shards.len());
        let mut take = |entry: &Rc<Entry>| history.record(recording, entry, now);
        let Some(subscription) = &mut self.subscription else {
            return 0;
        };
        match reply {
            Reply::Feed(Feed::Entries(entries)) => subscription.on_feed(own, &entries, out, &mut take),
            other => unreachable!("a lineage is not told {}", other.kind()),
        }
        let recorded = self.history.records.len() - before.0;
        if self.history.trim(now) || self.history.shards.len() != before.1 {
            self.tell_shards(out);
        }
        recorded
    }

    /// Records the last entries, closes the open shard and unsubscribes. Returns how many changes were recorded.
    fn finish(&mut self, rest: &[Rc<Entry>], out: &mut Runtime) -> usize {
        let before = self.history.records.len();
        for entry in rest {
            self.history.record(&self.recording, entry, out.now());
        }
        let recorded = self.history.records.len() - before;
        self.history.close(out.now());
        self.history.trim(out.now());
        if let Some(subscription) = self.subscription.take() {
            subscription.send(ActorId::ShardChain(self.id), ToLeader::Unsubscribe, out);
        }
        recorded
    }

    fn trim(&mut self, out: &mut Runtime) {
        if self.history.trim(out.now()) {
            self.tell_shards(out);
        }
    }

    fn tell_shards(&self, out: &mut Runtime) {
        let shards = StreamMessage::Shards {
            stream: self.recording.stream,
            shard_chain: self.id,
            shards: self.history.shards.clone(),
        };
        out.send(ActorId::ShardChain(self.id), ActorId::Admin, shards.into());
    }
}
