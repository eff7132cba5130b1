//! The traffic log of a watched cluster: messages to replicas, and request counts per second.
//!
//! Nothing in the cluster reads it, so a region behaves the same whether or not it is watched.

use crate::cluster::message::{ActorId, Message, PartitionId, ReplicaId, SequenceNumber};
use crate::replica::{self, Election, ToLeader};
use crate::request::plan::Work;
use crate::time::Time;
use std::collections::VecDeque;

/// Maximum number of buffered messages.
pub const MESSAGES_MAX: usize = 4096;

/// Length of a sampling window.
const WINDOW_MICROS: u64 = 100_000;
/// Messages logged individually per window (300 per second). Further ones are merged into an earlier record with the
/// same route, if there is one.
const UNMERGED_MAX: usize = 30;

/// Maximum number of buffered seconds.
const SECONDS_MAX: usize = 600;

/// The category of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum MessageKind {
    /// A write request.
    Write,
    /// A read request.
    Read,
    /// Log entries for a follower.
    Append,
    /// Changes for an index.
    Index,
    /// An election message.
    Vote,
}

/// The sender of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// Any actor outside the partitions.
    Router,
    Replica(ReplicaId),
    /// A consumer of this partition's log.
    LogOf(PartitionId),
}

/// A message to a replica, or `count` messages with the same route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageRecord {
    pub kind: MessageKind,
    pub from: Origin,
    pub to: ReplicaId,
    pub sent: Time,
    pub due: Time,
    /// The last log entry that it carries.
    pub sequence: Option<SequenceNumber>,
    pub is_lost: bool,
    pub count: u32,
}

/// Request counts of one second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Seconds since the epoch.
    pub second: u64,
    pub writes: u32,
    pub reads: u32,
    pub stale_reads: u32,
    /// Requests throttled in whole or in part.
    pub throttled: u32,
}

/// Traffic that the watcher has not taken yet.
#[derive(Clone, Debug, Default)]
pub struct TrafficLog {
    messages: VecDeque<MessageRecord>,
    window: u64,
    /// Messages logged individually in the current window.
    unmerged: usize,
    /// How many of the last `messages` belong to the current window.
    recent: usize,
    traffic: VecDeque<Traffic>,
}

pub type Drained = (VecDeque<MessageRecord>, VecDeque<Traffic>);

impl TrafficLog {
    /// Logs a message, unless `classify` ignores it.
    pub fn log(&mut self, from: ActorId, to: ActorId, message: &Message, sent: Time, arrival: Option<Time>) {
        let ActorId::Replica(to) = to else { return };
        let Message::Replica(message) = message else { return };
        let Some((kind, sequence)) = classify(message) else {
            return;
        };
        let from = match (from, message) {
            (ActorId::Replica(id), _) => Origin::Replica(id),
            (_, replica::Message::ToLeader(ToLeader::IndexWrite(write))) => Origin::LogOf(write.source),
            _ => Origin::Router,
        };
        self.push(MessageRecord {
            kind,
            from,
            to,
            sent,
            due: arrival.unwrap_or(sent),
            sequence,
            is_lost: arrival.is_none(),
            count: 1,
        });
    }

    fn push(&mut self, record: MessageRecord) {
        let window = record.sent.micros() / WINDOW_MICROS;
        if window != self.window {
            self.window = window;
            self.unmerged = 0;
            self.recent = 0;
        }
        let route = |known: &MessageRecord| (known.kind, known.from, known.to, known.is_lost);
        if self.unmerged >= UNMERGED_MAX {
            let mut recent = self.messages.iter_mut().rev().take(self.recent);
            if let Some(same) = recent.find(|known| route(known) == route(&record)) {
                same.count += 1;
                same.sequence = same.sequence.max(record.sequence);
                return;
            }
        }
        if self.messages.len() == MESSAGES_MAX {
            self.messages.pop_front();
        }
        self.messages.push_back(record);
        self.unmerged += 1;
        self.recent = (self.recent + 1).min(MESSAGES_MAX);
    }

    pub fn count_request(&mut self, now: Time, work: &Work) {
        match work {
            Work::Write(_) | Work::BatchWrite(_) | Work::TransactWrite(_) => self.second(now).writes += 1,
            Work::Get(_) | Work::BatchGet(_) | Work::Walk(_) | Work::Walks(_) | Work::TransactGet(_) => {
                self.second(now).reads += 1;
            }
            Work::Shard(_) | Work::Control(_) | Work::Answer => {}
        }
    }

    /// The counts of the second that contains `now`.
    pub fn second(&mut self, now: Time) -> &mut Traffic {
        let second = now.whole_ms() / 1000;
        if self.traffic.back().is_none_or(|last| last.second != second) {
            if self.traffic.len() == SECONDS_MAX {
                self.traffic.pop_front();
            }
            self.traffic.push_back(Traffic {
                second,
                ..Traffic::default()
            });
        }
        let last = self.traffic.len() - 1;
        &mut self.traffic[last]
    }

    /// Takes the buffered messages and request counts, oldest first.
    pub fn drain(&mut self) -> Drained {
        self.recent = 0;
        (std::mem::take(&mut self.messages), std::mem::take(&mut self.traffic))
    }
}

/// A message's category and the last log entry that it carries; `None` for protocol overhead.
fn classify(message: &replica::Message) -> Option<(MessageKind, Option<SequenceNumber>)> {
    match message {
        replica::Message::Get { .. } | replica::Message::Walk { .. } => Some((MessageKind::Read, None)),
        replica::Message::Append { entries, .. } => {
            let last = entries.as_slice().last()?;
            Some((MessageKind::Append, Some(last.sequence)))
        }
        replica::Message::Install(installed) => Some((MessageKind::Append, Some(installed.log.last()))),
        replica::Message::ToLeader(message) => match message {
            ToLeader::Write { .. }
            | ToLeader::WriteMany { .. }
            | ToLeader::Prepare { .. }
            | ToLeader::Decide { .. } => Some((MessageKind::Write, None)),
            ToLeader::Look { .. } => Some((MessageKind::Read, None)),
            ToLeader::IndexWrite(write) => Some((MessageKind::Index, Some(write.position.sequence))),
            ToLeader::Appended { .. }
            | ToLeader::Subscribe { .. }
            | ToLeader::Readers(_)
            | ToLeader::Swap { .. }
            | ToLeader::Fill(_)
            | ToLeader::Split(_)
            | ToLeader::Unsubscribe
            | ToLeader::Fed { .. }
            | ToLeader::Tick => None,
        },
        replica::Message::Election(message) => match **message {
            Election::Ask { .. }
            | Election::Silent { .. }
            | Election::Campaign { .. }
            | Election::Promised { .. }
            | Election::Succeed { .. } => Some((MessageKind::Vote, None)),
            Election::Committed { ref entries, .. } => {
                let last = entries.last()?;
                Some((MessageKind::Append, Some(last.sequence)))
            }
            Election::Alarm { .. } | Election::Heartbeat { .. } | Election::Heard { .. } => None,
        },
        replica::Message::Measure { .. } | replica::Message::Commit { .. } | replica::Message::Superseded { .. } => {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::Span;

    fn record(to: u32, at: Time) -> MessageRecord {
        MessageRecord {
            kind: MessageKind::Read,
            from: Origin::Router,
            to: ReplicaId(to),
            sent: at,
            due: at,
            sequence: None,
            is_lost: false,
            count: 1,
        }
    }

    fn counts(log: &mut TrafficLog) -> Vec<(u32, u32)> {
        let messages = log.drain().0;
        messages.iter().map(|record| (record.to.0, record.count)).collect()
    }

    #[test]
    fn excess_messages_on_one_route_are_merged() {
        let mut log = TrafficLog::default();
        let start = Time::from_micros(5 * WINDOW_MICROS);
        for _ in 0..UNMERGED_MAX + 3 {
            log.push(record(1, start));
        }
        log.push(record(2, start));
        let mut wanted = vec![(1, 1); UNMERGED_MAX - 1];
        wanted.extend([(1, 4), (2, 1)]);
        assert_eq!(counts(&mut log), wanted);
        // Records that were taken are no longer merged into.
        log.push(record(1, start));
        log.push(record(1, start));
        assert_eq!(counts(&mut log), [(1, 2)]);
        let later = start + Span::from_micros(WINDOW_MICROS);
        log.push(record(1, later));
        log.push(record(1, later));
        assert_eq!(counts(&mut log), [(1, 1), (1, 1)]);
    }

    #[test]
    fn the_oldest_messages_are_evicted() {
        let mut log = TrafficLog::default();
        for at in 0..MESSAGES_MAX as u64 + 5 {
            log.push(record(at as u32, Time::from_micros(at)));
        }
        let kept = counts(&mut log);
        assert_eq!((kept.len(), kept[0]), (MESSAGES_MAX, (5, 1)));
    }

    #[test]
    fn requests_are_counted_by_second() {
        let mut log = TrafficLog::default();
        for at in [1_000, 1_999_999, 2_000_000] {
            log.count_request(Time::from_micros(at), &Work::BatchWrite(Vec::new()));
        }
        log.count_request(Time::from_micros(2_000_000), &Work::BatchGet(Vec::new()));
        log.count_request(Time::from_micros(2_000_000), &Work::Answer);
        let traffic = log.drain().1;
        let counts: Vec<_> = traffic
            .iter()
            .map(|second| (second.second, second.writes, second.reads))
            .collect();
        assert_eq!(counts, [(0, 1, 0), (1, 1, 0), (2, 1, 1)]);
        assert!(log.drain().1.is_empty());
    }
}
