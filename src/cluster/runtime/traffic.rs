//! What passes through the cluster while somebody watches: messages between replicas, and requests by second.
//!
//! The runtime has a [`Flow`] only then. Nothing in the cluster reads it, so a region goes the same way whether it is watched or not.

use crate::cluster::message::{ActorId, Message, PartitionId, ReplicaId, SequenceNumber};
use crate::replica::{self, Election, ToLeader};
use crate::request::plan::Work;
use crate::time::Time;
use std::collections::VecDeque;

/// Most messages kept until somebody takes them.
pub const PASSAGES_MAX: usize = 4096;

/// The time in which only so many messages are noted by themselves.
const SLOT_MICROS: u64 = 100_000;
/// So many of them, which makes 300 a second. A further one is counted with an earlier one on its way, if there is any.
const SINGLE_MAX: usize = 30;

/// Most seconds whose requests are kept until somebody takes them.
const SECONDS_MAX: usize = 600;

/// What a message is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum MessageKind {
    /// A request that may change something.
    Write,
    /// A request that changes nothing.
    Read,
    /// Log entries for a follower.
    Append,
    /// Changes for an index.
    Index,
    /// Part of an election.
    Vote,
}

/// Where a message comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// From outside the partitions.
    Router,
    /// From a replica.
    Replica(ReplicaId),
    /// From whoever reads the log of that partition.
    LogOf(PartitionId),
}

/// A message to a replica, or several on the same way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageRecord {
    /// What it is about.
    pub kind: MessageKind,
    /// Who sent it.
    pub from: Origin,
    /// Who gets it.
    pub to: ReplicaId,
    /// When it was sent.
    pub sent: Time,
    /// When it arrives.
    pub due: Time,
    /// The last log entry that it carries.
    pub sequence: Option<SequenceNumber>,
    /// True if it never arrives.
    pub is_lost: bool,
    /// How many messages it stands for.
    pub count: u32,
}

/// The requests of a second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// The second, since the epoch.
    pub second: u64,
    /// Requests that may change items.
    pub writes: u32,
    /// Requests that read items.
    pub reads: u32,
    /// Reads that were answered from data that is older than its leader's.
    pub stale_reads: u32,
    /// Requests of which something was throttled.
    pub throttled: u32,
}

/// What has passed and was not taken yet.
#[derive(Clone, Debug, Default)]
pub struct Flow {
    passages: VecDeque<MessageRecord>,
    slot: u64,
    /// Messages that were noted by themselves in this slot.
    singles: usize,
    /// Passages of this slot that are still here: the last ones.
    recent: usize,
    traffic: VecDeque<Traffic>,
}

impl Flow {
    /// Notes a message that was sent now, if it is of a kind that is told.
    pub fn pass(&mut self, from: ActorId, to: ActorId, message: &Message, sent: Time, arrival: Option<Time>) {
        let ActorId::Replica(to) = to else { return };
        let Message::Replica(message) = message else { return };
        let Some((kind, sequence)) = told(message) else { return };
        let from = match (from, message) {
            (ActorId::Replica(id), _) => Origin::Replica(id),
            (_, replica::Message::ToLeader(ToLeader::IndexWrite(write))) => Origin::LogOf(write.source),
            _ => Origin::Router,
        };
        self.note(MessageRecord {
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

    fn note(&mut self, passage: MessageRecord) {
        let slot = passage.sent.micros() / SLOT_MICROS;
        if slot != self.slot {
            self.slot = slot;
            self.singles = 0;
            self.recent = 0;
        }
        let way = |known: &MessageRecord| (known.kind, known.from, known.to, known.is_lost);
        if self.singles >= SINGLE_MAX {
            let mut recent = self.passages.iter_mut().rev().take(self.recent);
            if let Some(same) = recent.find(|known| way(known) == way(&passage)) {
                same.count += 1;
                same.sequence = same.sequence.max(passage.sequence);
                return;
            }
        }
        if self.passages.len() == PASSAGES_MAX {
            self.passages.pop_front();
        }
        self.passages.push_back(passage);
        self.singles += 1;
        self.recent = (self.recent + 1).min(PASSAGES_MAX);
    }

    /// Counts a request that comes in now.
    pub fn request(&mut self, now: Time, work: &Work) {
        match work {
            Work::Write(_) | Work::BatchWrite(_) | Work::TransactWrite(_) => self.second(now).writes += 1,
            Work::Get(_) | Work::BatchGet(_) | Work::Walk(_) | Work::Walks(_) | Work::TransactGet(_) => {
                self.second(now).reads += 1;
            }
            Work::Shard(_) | Work::Control(_) | Work::Answer => {}
        }
    }

    /// The requests of the second that a moment belongs to.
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

    /// Hands out the messages since the last time, oldest first.
    pub fn take_passages(&mut self) -> VecDeque<MessageRecord> {
        self.recent = 0;
        std::mem::take(&mut self.passages)
    }
    /// Hands out the requests since the last time, by second.
    pub fn take_traffic(&mut self) -> VecDeque<Traffic> {
        std::mem::take(&mut self.traffic)
    }
}

/// What a message to a replica is told as, with the last log entry that it carries; `None` for what only keeps the protocols going.
fn told(message: &replica::Message) -> Option<(MessageKind, Option<SequenceNumber>)> {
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
        replica::Message::Election(word) => match **word {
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

    fn passage(to: u32, at: Time) -> MessageRecord {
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

    fn counts(flow: &mut Flow) -> Vec<(u32, u32)> {
        let passages = flow.take_passages();
        passages.iter().map(|passage| (passage.to.0, passage.count)).collect()
    }

    #[test]
    fn many_messages_on_one_way_are_counted_together() {
        let mut flow = Flow::default();
        let start = Time::from_micros(5 * SLOT_MICROS);
        for _ in 0..SINGLE_MAX + 3 {
            flow.note(passage(1, start));
        }
        flow.note(passage(2, start));
        let mut wanted = vec![(1, 1); SINGLE_MAX - 1];
        wanted.extend([(1, 4), (2, 1)]);
        assert_eq!(counts(&mut flow), wanted);
        // What was handed out is not counted up any more.
        flow.note(passage(1, start));
        flow.note(passage(1, start));
        assert_eq!(counts(&mut flow), [(1, 2)]);
        let later = start + Span::from_micros(SLOT_MICROS);
        flow.note(passage(1, later));
        flow.note(passage(1, later));
        assert_eq!(counts(&mut flow), [(1, 1), (1, 1)]);
    }

    #[test]
    fn the_oldest_messages_give_way() {
        let mut flow = Flow::default();
        for at in 0..PASSAGES_MAX as u64 + 5 {
            flow.note(passage(at as u32, Time::from_micros(at)));
        }
        let kept = counts(&mut flow);
        assert_eq!((kept.len(), kept[0]), (PASSAGES_MAX, (5, 1)));
    }

    #[test]
    fn requests_are_counted_by_second() {
        let mut flow = Flow::default();
        for at in [1_000, 1_999_999, 2_000_000] {
            flow.request(Time::from_micros(at), &Work::BatchWrite(Vec::new()));
        }
        flow.request(Time::from_micros(2_000_000), &Work::BatchGet(Vec::new()));
        flow.request(Time::from_micros(2_000_000), &Work::Answer);
        let traffic = flow.take_traffic();
        let figures: Vec<_> = traffic
            .iter()
            .map(|second| (second.second, second.writes, second.reads))
            .collect();
        assert_eq!(figures, [(0, 1, 0), (1, 1, 0), (2, 1, 1)]);
        assert!(flow.take_traffic().is_empty());
    }
}
