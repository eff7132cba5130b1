//! The outbox of a replica. Handling a message only changes the replica and fills its outbox.

use super::election::Election;
use super::id::{ActorId, Ballot, PartitionId, ReplicaId, SequenceNumber};
use super::log::Entry;
use super::message::{Got, Message, Reply};
use super::timing::Timing;
use crate::limits;
use crate::request::plan::{Fence, Write};
use crate::time::{Span, Time};
use std::rc::Rc;

/// Where a replica's effects go.
pub trait Outbox {
    /// Tells another replica of the partition something.
    fn tell(&mut self, to: ActorId, message: Message);
    /// Answers with an item.
    fn got(&mut self, to: ActorId, got: Got);
    /// Answers with anything else.
    fn reply(&mut self, to: ActorId, reply: Reply);
    /// Asks for a [`ToLeader::Tick`](super::ToLeader::Tick) after the network's retransmission time. On a network that loses nothing nothing ever has
    /// to be sent twice, and no tick comes: false.
    fn tick(&mut self) -> bool;
    /// Stops the region until the blocks that a message needs are loaded, and then delivers it again.
    fn stall(&mut self, _from: ActorId, _message: Message) {
        unreachable!("only stored rows can miss");
    }
    /// Notes something worth knowing.
    fn trace(&mut self, event: Event);
    /// Reports an entry that the leader commits. A later leader may report it again.
    fn committed(&mut self, _partition: PartitionId, _entry: &Rc<Entry>) {}
    /// Whether no commit has changed the row of a replicated write since it got this fence.
    fn holds(&self, _fence: Fence, _write: &Write) -> bool {
        true
    }

    /// The replica's own clock. It may stand a little off the others'.
    fn clock(&self) -> Time;
    /// How long leaders and members wait.
    fn timing(&self) -> Timing;
    /// Asks for an [`Election::Alarm`] with this number after a while.
    fn alarm(&mut self, after: Span, number: u32);
    /// What an item collection may have, on tables with local indexes.
    fn collection_bytes_max(&self) -> u64 {
        limits::COLLECTION_BYTES_MAX
    }
    /// True if answers take time: then a write may be sent again before its answer has arrived.
    fn is_slow(&self) -> bool;
    /// True if somebody looks at logs after each message: the newest entries are still there then.
    fn shows_logs(&self) -> bool {
        false
    }
    /// Tells another member something about who leads.
    fn elect(&mut self, to: ReplicaId, message: Election) {
        self.tell(ActorId::Replica(to), Message::Election(Box::new(message)));
    }
}

/// What replicas note in the trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// A message of a superseded leader was refused.
    StaleBallot {
        /// The ballot it carried.
        ballot: Ballot,
    },
    /// A leader learnt of a higher ballot and stepped down.
    SteppedDown {
        /// The higher ballot.
        ballot: Ballot,
    },
    /// A majority does not hear the leader.
    LeaderLost {
        /// Its ballot.
        ballot: Ballot,
    },
    /// A candidate took the end of another member's log.
    AdoptedLog {
        /// Its last entry.
        last: SequenceNumber,
    },
    /// A candidate lacked entries that nobody holds any more: another member must lead.
    GaveUp {
        /// The last entry it has.
        last: SequenceNumber,
    },
    /// A write that was sent again was found in the log, and not judged again.
    Recognised {
        /// Its entry.
        sequence: SequenceNumber,
    },
    /// Entries arrived that do not follow on what the log holds.
    LogGap {
        /// The last entry it has.
        last: SequenceNumber,
    },
    /// Index changes arrived that do not follow on what was taken.
    IndexGap {
        /// The base partition.
        source: PartitionId,
    },
    /// Entries were sent again because nobody had acknowledged them in time.
    SentAgain {
        /// From this entry on.
        from: SequenceNumber,
    },
}
