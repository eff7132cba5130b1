//! The replica actor: one of the three copies of a partition. It has a replication log, and the rows that follow from it.
//!
//! A replica owns its log, its state and its role, and is reached by [`Message`]s only. It applies an entry when it is committed,
//! which means that a majority of the partition's replicas has it; never before, and in the order of the log. It refuses every
//! message with a lower ballot than one that it has seen. It draws no random number, looks at its clock only while something is
//! wrong, and knows only the addresses that it was given.
//!
//! The leader decides what a write comes to, appends it and sends it to the followers. The first follower to acknowledge makes a
//! majority. Then the leader applies the entry, answers, and tells the followers, which apply it later. Strongly consistent reads
//! go to the leader, all others to any replica.
//!
//! While nobody could tell the followers from the leader, they [mirror](Likeness) it, and all this happens in the leader alone.
//!
//! When the leader is silent, the others elect another ([`Election`]). Logs may then disagree in what was never committed, and the new
//! leader's log wins.

mod core;
mod early;
mod election;
mod follower;
mod id;
mod index_write;
mod install;
mod leader;
mod log;
mod members;
mod message;
mod mirror;
mod outbox;
mod probe;
mod sessions;
mod split;
mod state;
mod timing;
mod transaction;
mod walk;
mod watch;

pub use crate::canary::Canary;
pub(crate) use crate::canary::is_in;
#[cfg(not(target_arch = "wasm32"))]
pub use crate::canary::put_in;
pub use crate::rows::Row;
pub use early::Early;
pub use election::{Election, Offered};
pub use id::{
    ActorId, Ballot, Origin, Part, PartitionId, PropagatorId, ReplicaId, RequestId, Seat, SequenceNumber, ShardChainId,
    SweeperId, TransactionId,
};
pub use index_write::{IndexChange, IndexPosition, IndexWrite};
pub use install::Installed;
pub use log::{Change, Entries, Entry, Hold, LocalChange, Log, Prepared, RowChange};
pub use members::{Member, Members};
pub use message::{Feed, Got, Message, Progress, Reply, Subscribed, ToAdmin, ToLeader};
pub use mirror::{Likeness, Reach};
pub use outbox::{Event, Outbox};
pub use sessions::{Known, Sessions};
pub use state::{Measure, State};
pub use timing::{HEARTBEAT, Timing};
pub use transaction::{Collections, Decision, Foreseen, Prepare, Seen};
pub use walk::{ahead_bytes, fill_page, offer_nearest, shown_item};

use crate::error::Error;
use crate::request::plan::{Get, Walk, Walked, Write, Written};
use crate::rows::{Rebase, Rows};
use crate::runs::Unread;
use crate::table::Table;
use crate::time::Time;
use crate::value::Item;
use core::Core;
use follower::Follower;
use leader::{Leader, not_served};
use std::rc::Rc;

/// Most entries in one message that fills a gap or feeds a propagator that is behind.
pub const ENTRIES_PER_MESSAGE_MAX: usize = 256;

/// Most entries a log holds. A leader whose followers or indexes are further behind refuses writes until they have caught up.
pub const LOG_ENTRIES_MAX: usize = 1 << 16;

/// What `describe` shows a replica as.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum RoleName {
    /// Serves writes and consistent reads.
    Leader,
    /// Holds log and rows.
    Follower,
    /// Holds the log only.
    Log,
    /// Handles nothing: its process is gone, or paused.
    Down,
}

/// One replica of a partition.
#[derive(Clone, Debug)]
pub struct Replica {
    core: Core,
    role: Role,
    /// Counts the timers that it has set for elections: only the last one counts.
    alarm: u32,
}

#[derive(Clone, Debug)]
enum Role {
    Leader(Box<Leader>),
    Follower(Follower),
    /// A follower that has neither log nor rows, because they would equal this leader's.
    Mirror(ReplicaId),
}

impl Replica {
    /// A replica of a new partition. The member on the first seat leads it from the start.
    pub fn new(own: Member, partition: PartitionId, members: &Rc<[Member]>, state: State) -> Self {
        Replica::of(Core::new(own, partition, Rc::clone(members), state))
    }
    /// A replica of a partition that is one half of another: its log goes on behind an entry of that one's. Whatever reads the log of the
    /// whole will read it from there on.
    pub fn half(
        own: Member,
        partition: PartitionId,
        members: &Rc<[Member]>,
        state: State,
        last: SequenceNumber,
    ) -> Self {
        let mut core = Core::new(own, partition, Rc::clone(members), state);
        core.log = Log::after(last, Ballot::NONE);
        core.verified = last;
        core.committed = last;
        core.applied = last;
        let mut replica = Replica::of(core);
        if let Role::Leader(leader) = &mut replica.role {
            leader.await_readers();
        }
        replica
    }

    fn of(core: Core) -> Self {
        let role = if core.promised.seat() == core.seat {
            Role::Leader(Box::new(Leader::new(&core)))
        } else {
            Role::Follower(Follower::default())
        };
        Replica { core, role, alarm: 0 }
    }

    /// A replica that is to join a partition. It knows nothing, and nobody counts it before the leader says so.
    pub fn spare(own: Member, partition: PartitionId) -> Self {
        let mut core = Core::new(own, partition, Rc::default(), State::new(0));
        core.promised = Ballot::NONE;
        core.grant.ballot = Ballot::NONE;
        core.grant.until = Time::default();
        Replica {
            core,
            role: Role::Follower(Follower::default()),
            alarm: 0,
        }
    }
    /// Its address.
    pub fn id(&self) -> ReplicaId {
        self.core.id
    }
    /// The partition it is a replica of.
    pub fn partition(&self) -> PartitionId {
        self.core.partition
    }
    /// The availability zone that it is in, counted from zero.
    pub fn zone(&self) -> u8 {
        self.core.zone
    }
    /// True if it holds rows, not only the log.
    pub fn has_rows(&self) -> bool {
        self.core.has_rows
    }
    /// What it does for the partition.
    pub fn role(&self) -> RoleName {
        match &self.role {
            Role::Leader(_) => RoleName::Leader,
            Role::Follower(_) if !self.is_full() => RoleName::Log,
            Role::Follower(_) | Role::Mirror(_) => RoleName::Follower,
        }
    }
    /// True if it asks the others for their votes, or whether they would give them.
    pub fn is_candidate(&self) -> bool {
        match &self.role {
            Role::Leader(_) | Role::Mirror(_) => false,
            Role::Follower(follower) => !matches!(follower.candidacy, election::Candidacy::None),
        }
    }
    /// True if it leads and takes requests.
    pub fn serves(&self) -> bool {
        match &self.role {
            Role::Leader(leader) => leader.is_open(),
            Role::Follower(_) | Role::Mirror(_) => false,
        }
    }
    /// True if it would answer a consistent read at that moment of its own clock.
    pub fn may_read_at(&self, clock: Time) -> bool {
        match &self.role {
            Role::Leader(leader) => leader.may_read_at(clock),
            Role::Follower(_) | Role::Mirror(_) => false,
        }
    }
    /// What it has of its own.
    #[inline]
    fn own(&self) -> &Core {
        assert!(
            !matches!(self.role, Role::Mirror(_)),
            "a mirror shows nothing of its own"
        );
        &self.core
    }
    /// Its log.
    pub fn log(&self) -> &Log {
        &self.own().log
    }
    /// The place of the newest entry of its log.
    pub fn appended(&self) -> SequenceNumber {
        self.own().log.last()
    }
    /// How much of its log it knows to be committed.
    pub fn committed(&self) -> SequenceNumber {
        self.own().committed
    }
    /// How much of its log it has applied.
    pub fn applied(&self) -> SequenceNumber {
        self.own().applied
    }
    /// Number of log entries it holds.
    pub fn log_entries(&self) -> usize {
        self.own().log.len()
    }
    /// The entries behind a place that it has applied, as far as it still holds them.
    pub fn committed_after(&self, place: SequenceNumber) -> Vec<Rc<Entry>> {
        let from = place.max(self.own().log.trimmed()).next();
        if from > self.own().applied {
            return Vec::new();
        }
        self.own().log.slice(from, self.own().applied, usize::MAX)
    }
    /// Feeds a new reader the log after `position`, if this replica is the leader of `ballot`.
    pub fn add_subscriber(&mut self, ballot: Ballot, reader: ActorId, position: SequenceNumber) {
        match &mut self.role {
            Role::Leader(leader) if self.core.promised == ballot => leader.add_subscriber(reader, position),
            Role::Leader(_) | Role::Follower(_) | Role::Mirror(_) => {}
        }
    }
    /// Its rows, as far as applied.
    pub fn rows(&self) -> &Rows {
        &self.own().state.rows
    }
    /// Transactions that are prepared, as far as applied.
    pub fn prepared(&self) -> &[Rc<Prepared>] {
        &self.own().state.prepared
    }
    /// The entries of its local indexes, as far as applied.
    pub fn locals(&self) -> &[Rows] {
        &self.own().state.locals
    }
    /// Moves its rows to a new checkpoint.
    pub fn rebase(&mut self, rebase: &Rebase) {
        self.core.state.rebase(rebase);
    }

    /// Takes in one message.
    pub fn handle(&mut self, from: ActorId, message: Message, out: &mut impl Outbox) {
        match message {
            Message::Get { request, part, get } => match self.read(&get, out) {
                Some(Ok(item)) => out.got(from, Got { request, part, item }),
                Some(Err(_)) => out.reply(
                    from,
                    Reply::failed(request, part, Ballot::NONE, Error::unreadable(&get.table.name)),
                ),
                None => not_served(from, Message::Get { request, part, get }, out),
            },
            Message::Walk { request, walk, page } => self.on_walk(from, request, walk, page, out),
            Message::Measure { .. } if !self.core.has_rows => not_served(from, message, out),
            Message::Measure { ticket, partition } => self.on_measure(from, ticket, partition, out),
            Message::Append {
                ballot,
                entries,
                progress,
            } => {
                if self.heed(from, ballot, out) {
                    self.on_append(from, entries, progress, out);
                }
            }
            Message::Commit { ballot, progress } => {
                if self.heed(from, ballot, out) {
                    self.core.learn(progress);
                }
            }
            Message::Install(installed) => {
                if self.heed(from, installed.ballot, out) {
                    self.core.install(*installed);
                    self.on_append(from, Entries::none(), Progress::default(), out);
                }
            }
            Message::Superseded { ballot } => {
                if ballot > self.core.promised {
                    self.step_down(ballot, out);
                }
            }
            Message::ToLeader(message) => match &mut self.role {
                Role::Leader(leader) => leader.handle(&mut self.core, from, message, out),
                Role::Follower(_) if message.is_request() => not_served(from, message, out),
                // Who reads the log, or sends acknowledgements, learns where the leader is.
                Role::Follower(_) => {}
                Role::Mirror(_) => unreachable!("it has parted before it is told what only a leader can do"),
            },
            Message::Election(message) => self.on_election(from, *message, out),
        }
    }

    /// True if consistent reads may be answered now.
    #[inline]
    fn may_read(&self, out: &mut impl Outbox) -> bool {
        match &self.role {
            Role::Leader(leader) => leader.may_read(out),
            Role::Follower(_) | Role::Mirror(_) => false,
        }
    }

    /// The item, or that there is none; `None` if this replica may not say so now.
    #[inline]
    pub fn read(&self, get: &Get, out: &mut impl Outbox) -> Option<Result<Option<Item>, Unread>> {
        if !self.core.has_rows || (get.consistent && !self.may_read(out)) {
            return None;
        }
        let row = self.core.state.rows.item(get.key.bytes.as_bytes());
        Some(row)
    }

    /// What a write comes to, committed if it changes something. None if this replica has to be asked by a message: the others, or those who
    /// read its log, have a part in it.
    #[inline]
    pub fn write_at_once(
        &mut self,
        ballot: Ballot,
        write: &Write,
        out: &mut impl Outbox,
    ) -> Option<Result<Box<Written>, Error>> {
        match &mut self.role {
            Role::Leader(leader) => leader.write_at_once(&mut self.core, ballot, write, out),
            Role::Follower(_) | Role::Mirror(_) => None,
        }
    }

    /// Like [`State::load`], but through the log, for a replica that is serving. `None` unless it leads, and is idle.
    pub fn replay_row(
        &mut self,
        table: &Table,
        key: &[u8],
        stored: Option<Row>,
        after: Option<Row>,
        out: &mut impl Outbox,
    ) -> Option<()> {
        match &mut self.role {
            Role::Leader(leader) => match self.core.state.change_of(table, key, stored, after) {
                Some(change) => leader.replay(&mut self.core, change, out),
                None => Some(()),
            },
            Role::Follower(_) | Role::Mirror(_) => None,
        }
    }

    #[inline(never)]
    fn on_measure(&self, from: ActorId, ticket: u32, partition: PartitionId, out: &mut impl Outbox) {
        let measure = Box::new(self.core.state.measure());
        let measured = Reply::Measured {
            ticket,
            partition,
            measure,
        };
        out.reply(from, measured);
    }

    #[inline(never)]
    fn on_walk(&mut self, from: ActorId, request: RequestId, walk: Rc<Walk>, page: Box<Walked>, out: &mut impl Outbox) {
        if !self.core.has_rows || (walk.consistent && !self.may_read(out)) {
            return not_served(from, Message::Walk { request, walk, page }, out);
        }
        walk::start(&self.core.state, from, request, walk, page, out);
    }

    /// Takes note of a leader's ballot. False if it is stale, and says so to the sender.
    #[inline]
    fn heed(&mut self, from: ActorId, ballot: Ballot, out: &mut impl Outbox) -> bool {
        if ballot == self.core.promised {
            assert!(
                matches!(self.role, Role::Follower(_)),
                "a ballot has one leader, and it does not send to itself"
            );
            return true;
        }
        self.heed_another(from, ballot, out)
    }

    #[cold]
    #[inline(never)]
    fn heed_another(&mut self, from: ActorId, ballot: Ballot, out: &mut impl Outbox) -> bool {
        if ballot < self.core.promised {
            out.trace(Event::StaleBallot { ballot });
            let ballot = self.core.promised;
            out.tell(from, Message::Superseded { ballot });
            return false;
        }
        self.step_down(ballot, out);
        true
    }

    /// Gives way to a higher ballot. Everything a leader owns is dropped, without a word to those who wait: the next leader answers them.
    #[inline(never)]
    fn step_down(&mut self, ballot: Ballot, out: &mut impl Outbox) {
        if let Role::Leader(_) = self.role {
            out.trace(Event::SteppedDown { ballot });
        }
        if self.core.promised == Ballot::NONE {
            // A replica that joins listens for leaders from now on.
            let after = out.timing().grant();
            self.set_alarm(after, out);
        }
        self.follow(ballot);
    }

    /// Ends a replica whose partition is dropped. Whoever waits for a write is told with `error` that it came too late.
    pub fn retire(self, error: &Error, out: &mut impl Outbox) {
        if let Role::Leader(leader) = self.role {
            leader.abandon(error, out);
        }
    }

    // Followers are mirrors nearly always: what they do stays out of the way of a put.
    #[inline(never)]
    fn on_append(&mut self, from: ActorId, entries: Entries, progress: Progress, out: &mut impl Outbox) {
        match &mut self.role {
            Role::Follower(follower) => follower.on_append(&mut self.core, from, &entries, progress, out),
            Role::Leader(_) | Role::Mirror(_) => unreachable!("whoever heeds a leader follows it"),
        }
    }
}
