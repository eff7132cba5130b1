//! A reliable, ordered channel to one index partition. Each write names the position of its predecessor, and is
//! retransmitted until it is acknowledged.

use crate::cluster::message::{ActorId, IndexPartition, IndexPosition, PartitionId, SequenceNumber};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::{PartitionSplit, Route};
use crate::replica::{IndexChange, IndexWrite, ToLeader};
use crate::value::key::PartitionHash;
use std::collections::VecDeque;
use std::rc::Rc;

#[derive(Clone, Debug)]
pub(super) struct Channel {
    target: IndexPartition,
    /// Position of the last write sent.
    sent: IndexPosition,
    /// Unsent changes, and the first log entry that they derive from.
    ready: Vec<IndexChange>,
    ready_from: SequenceNumber,
    unacknowledged: VecDeque<Sent>,
}

/// An unacknowledged write.
#[derive(Clone, Debug)]
struct Sent {
    /// The first log entry that it derives from.
    from: SequenceNumber,
    write: Rc<IndexWrite>,
}

impl Channel {
    pub fn new(target: &IndexPartition) -> Self {
        Channel {
            target: *target,
            sent: IndexPosition::default(),
            ready: Vec::new(),
            ready_from: SequenceNumber::ZERO,
            unacknowledged: VecDeque::new(),
        }
    }

    pub fn partition(&self) -> PartitionId {
        self.target.route.partition
    }

    pub fn leader(&self) -> ActorId {
        ActorId::Replica(self.target.route.leader)
    }

    /// Switches to a new leader, and retransmits every unacknowledged write.
    pub fn follow(&mut self, id: ActorId, route: Route, out: &mut Runtime) {
        self.target.route = route;
        self.retransmit(id, IndexPosition::default(), out);
    }

    /// The channels to the children of a split. Each gets the changes in its range, at the same positions.
    pub fn split(self, split: &PartitionSplit) -> [Channel; 2] {
        let part = |at: usize| {
            let owned = |changes: &[IndexChange]| -> Vec<IndexChange> {
                let own = |change: &&IndexChange| change.hash().map(|hash| split.child_of(hash)) == Some(at);
                changes.iter().filter(own).cloned().collect()
            };
            let sent = |sent: &Sent| Sent {
                from: sent.from,
                write: Rc::new(IndexWrite {
                    changes: owned(&sent.write.changes),
                    ..*sent.write
                }),
            };
            Channel {
                target: IndexPartition {
                    first: if at == 0 { self.target.first } else { split.at },
                    route: split.routes[at],
                },
                sent: self.sent,
                ready: owned(&self.ready),
                ready_from: self.ready_from,
                unacknowledged: self.unacknowledged.iter().map(sent).collect(),
            }
        };
        [part(0), part(1)]
    }

    /// Number of unacknowledged writes.
    pub fn in_flight(&self) -> usize {
        self.unacknowledged.len()
    }

    /// The first log entry with unacknowledged changes.
    pub fn first_in_flight(&self) -> Option<SequenceNumber> {
        self.unacknowledged.front().map(|sent| sent.from)
    }

    /// True if no backfill batch is in flight.
    pub fn is_backfilled(&self) -> bool {
        let first = self.unacknowledged.front();
        first.is_none_or(|sent| sent.write.position.step == 0)
    }

    /// Sends the unsent changes as one write.
    pub fn flush(&mut self, id: ActorId, source: PartitionId, position: IndexPosition, out: &mut Runtime) {
        if self.ready.is_empty() {
            return;
        }
        assert!(self.sent < position, "positions rise along a channel");
        let write = Rc::new(IndexWrite {
            source,
            previous: self.sent,
            position,
            changes: std::mem::take(&mut self.ready),
        });
        self.sent = position;
        self.unacknowledged.push_back(Sent {
            from: self.ready_from,
            write: Rc::clone(&write),
        });
        self.send(id, write, out);
    }

    fn send(&self, id: ActorId, write: Rc<IndexWrite>, out: &mut Runtime) {
        out.send(id, self.leader(), ToLeader::IndexWrite(write).into());
    }

    /// Drops the writes that the partition has committed.
    pub fn acknowledge(&mut self, position: IndexPosition) {
        while let Some(first) = self.unacknowledged.front()
            && first.write.position <= position
        {
            self.unacknowledged.pop_front();
        }
    }

    /// Retransmits the unacknowledged writes after a position.
    pub fn retransmit(&self, id: ActorId, after: IndexPosition, out: &mut Runtime) {
        for sent in &self.unacknowledged {
            if sent.write.position > after {
                self.send(id, Rc::clone(&sent.write), out);
            }
        }
    }
}

fn owner_at(channels: &[Channel], hash: PartitionHash) -> usize {
    channels
        .partition_point(|channel| channel.target.first <= hash)
        .saturating_sub(1)
}

/// The index partition that owns a hash.
pub(super) fn owner(channels: &[Channel], hash: PartitionHash) -> PartitionId {
    let channel = channels.get(owner_at(channels, hash));
    channel.map_or(PartitionId(u32::MAX), Channel::partition)
}

/// Queues a change for the index partition that owns its hash.
pub(super) fn route(channels: &mut [Channel], from: SequenceNumber, hash: PartitionHash, change: IndexChange) {
    let Some(channel) = channels.get_mut(owner_at(channels, hash)) else {
        unreachable!("an index has partitions");
    };
    if channel.ready.is_empty() {
        channel.ready_from = from;
    }
    channel.ready.push(change);
}
