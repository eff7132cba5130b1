//! The leader's part: decides what writes come to, appends and replicates them, commits them on a majority, answers, and feeds
//! the readers of its log.
//!
//! Between append and commit, a write is in the log only. Later writes are decided against the newest appended image of their
//! row. If a decision depends on an uncommitted write, a failed condition included, it is answered only when that write is
//! committed.

mod answer;
mod feed;
mod index;
mod lease;
mod members;
mod newest;
mod replication;
mod split;
mod take_over;
mod transaction;
mod write;

use super::core::Core;
use super::log::{Change, Entry};
use super::{
    ActorId, Ballot, Entries, Message, Origin, Outbox, Part, PartitionId, Reply, RequestId, SequenceNumber, ToLeader,
};
use crate::ordered::OrderedMap;
use crate::request::plan::Write;
use crate::time::Time;
use answer::Waiting;
use feed::Subscriber;
use index::{Source, sources_of};
use newest::Newest;
use replication::{Has, Peer};
use std::collections::VecDeque;
use std::rc::Rc;
use take_over::Readers;
use transaction::Held;

/// What a leader has besides log and state.
#[derive(Clone, Debug, Default)]
pub(super) struct Leader {
    /// The ballot under which it takes requests; none until its first own entry is committed.
    serves: Ballot,
    /// True once the admin actor knows that it leads.
    is_announced: bool,
    /// True once the partition is closed, because it is split.
    is_closed: bool,
    /// True once its halves have everything: then it shows nothing any more.
    is_over: bool,
    /// True if writes may come that an earlier leader has taken in, of this partition or of the one that it was split from.
    has_heritage: bool,
    /// Until when it may answer reads.
    lease: Time,
    /// Until when it could if every member gave its word.
    own_lease: Time,
    /// Its first own entry. Entries of earlier leaders are committed with it, never by counting who has them.
    first: SequenceNumber,
    followers: Vec<Peer>,
    subscribers: Vec<Subscriber>,
    /// Readers of an earlier leader's log that have not come back.
    readers: Readers,
    newest: Newest,
    /// What transactions hold, as far as appended.
    held: Held,
    /// Where the members have changed, until the admin actor is told.
    untold: Option<SequenceNumber>,
    /// Answers in the order of the entries they wait for.
    waiting: VecDeque<Waiting>,
    /// Answers that wait for the lease.
    unleased: Vec<Waiting>,
    /// In a global index: what has been appended of each base partition.
    sources: OrderedMap<PartitionId, Source>,
    /// True while a tick is on its way.
    ticking: bool,
    /// True while its followers mirror it: then it commits alone.
    is_mirrored: bool,
}

impl Leader {
    /// The first leader of a new partition. It serves from the start.
    pub(super) fn new(core: &Core) -> Self {
        let mut leader = Leader {
            serves: core.promised,
            is_announced: true,
            has_heritage: !core.state.sessions.is_empty(),
            held: Held::of(&core.state),
            lease: Time::MAX,
            first: core.log.last().next(),
            ..Leader::default()
        };
        leader.follow_members(core, Time::default());
        for peer in &mut leader.followers {
            // All members of a new partition begin with the same.
            peer.is_known = true;
            (peer.appended, peer.applied) = (core.applied, core.applied);
        }
        leader.sources = sources_of(core);
        leader
    }

    /// Takes in what only a leader can do.
    #[inline(never)]
    pub(super) fn handle(&mut self, core: &mut Core, from: ActorId, message: ToLeader, out: &mut impl Outbox) {
        match message {
            ToLeader::Write {
                ballot,
                request,
                part,
                write,
            } => {
                if ballot != self.serves {
                    let write = ToLeader::Write {
                        ballot,
                        request,
                        part,
                        write,
                    };
                    return not_served(from, write, out);
                }
                if let Some(entry) = self.write(core, from, request, part, &write, out) {
                    self.replicate(core, Entries::One(entry), out);
                }
            }
            ToLeader::WriteMany { ballot, .. }
            | ToLeader::Prepare { ballot, .. }
            | ToLeader::Decide { ballot, .. }
            | ToLeader::Look { ballot, .. }
                if ballot != self.serves =>
            {
                not_served(from, message, out);
            }
            ToLeader::WriteMany { request, writes, .. } => self.write_many(core, from, request, &writes, out),
            ToLeader::Appended {
                ballot,
                last,
                applied,
                gap,
                lacks_rows,
            } => {
                assert!(
                    ballot <= core.promised,
                    "a follower with a higher ballot refuses instead"
                );
                if ballot == core.promised {
                    let has = Has {
                        last,
                        applied,
                        lacks_rows,
                    };
                    self.on_appended(core, from, has, gap, out);
                }
            }
            ToLeader::Subscribe { after } => self.on_subscribe(core, from, after, out),
            ToLeader::Readers(readers) => self.on_readers(core, &readers, out),
            ToLeader::Swap { gone, come } => self.on_swap(core, gone, *come, out),
            ToLeader::Fill(replica) => self.on_fill(core, replica, out),
            ToLeader::Split(at) => self.on_split(core, at, out),
            ToLeader::Unsubscribe => self.on_unsubscribe(core, from, out),
            ToLeader::Prepare { prepare, .. } => self.on_prepare(core, from, &prepare, out),
            ToLeader::Decide {
                transaction, decision, ..
            } => self.on_decide(core, from, transaction, decision, out),
            ToLeader::Look { transaction, gets, .. } => {
                if self.may_read(out) {
                    Leader::on_look(core, from, transaction, &gets, out);
                } else {
                    let ballot = self.serves;
                    let look = ToLeader::Look {
                        ballot,
                        transaction,
                        gets,
                    };
                    not_served(from, look, out);
                }
            }
            ToLeader::Fed { position, missing } => self.on_fed(core, from, position, missing.as_deref().copied(), out),
            // The propagator learns of the halves, and sends it again.
            ToLeader::IndexWrite(_) if self.is_closed => {}
            ToLeader::IndexWrite(write) => self.on_index_write(core, from, write, out),
            ToLeader::Tick => self.on_tick(core, out),
        }
    }

    /// Writes of a batch that fell to this partition: replicated together, answered one by one.
    #[inline(never)]
    fn write_many(
        &mut self,
        core: &mut Core,
        from: ActorId,
        request: RequestId,
        writes: &[(Part, Write)],
        out: &mut impl Outbox,
    ) {
        if self.commits_alone(core) {
            for (part, write) in writes {
                if self.write(core, from, request, *part, write, out).is_some() {
                    self.commit(core, out);
                }
            }
            return;
        }
        let entries: Vec<Rc<Entry>> = writes
            .iter()
            .filter_map(|(part, write)| self.write(core, from, request, *part, write, out))
            .collect();
        if !entries.is_empty() {
            self.replicate(core, Entries::from(entries), out);
        }
    }

    fn append(&mut self, core: &mut Core, origin: Option<Origin>, change: Change) -> Rc<Entry> {
        let entry = Rc::new(Entry {
            sequence: core.log.last().next(),
            ballot: core.promised,
            previous: core.log.last_ballot(),
            origin,
            change,
        });
        core.append(Rc::clone(&entry));
        if !self.commits_alone(core) {
            self.newest.insert(&entry);
        }
        entry
    }
}

/// Gives a request back.
#[cold]
#[inline(never)]
pub(super) fn not_served(to: ActorId, request: impl Into<Message>, out: &mut impl Outbox) {
    out.reply(to, Reply::NotServed(Box::new(request.into())));
}
