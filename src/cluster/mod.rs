//! The cluster: all actors of a region, and the one loop that delivers their messages.
//!
//! It owns the actors and the [`Runtime`]. The same seed, requests and times give the same messages in the same order, and an
//! actor changes only by a message. It reads no clock and keeps no data of its own.
//!
//! With the default network, a request is answered within [`Cluster::submit`] or [`Cluster::step`]. On a network with latency, a
//! later step answers it.
//!
//! docs/internals/replication.md lists all messages: who sends which, and what must have happened before.
//!
//! Appends, commits and everything between propagators and replicas may be lost or reordered, and is sent again until it is
//! acknowledged. Requests, answers and what the admin actor says are carried by connections, which lose only time.

mod admin;
mod admission;
pub mod backup;
mod consumers;
mod contributors;
mod deliver;
mod fast_path;
mod faults;
mod gone;
mod inspect;
mod measured;
mod message;
mod restore;
mod router;
mod runtime;
mod snapshot;
mod topology;
mod transaction;

pub use admin::{Admin, AdminOptions, REPLICAS};
pub use admission::{Admission, MinuteDemand, Replayed, Trial, replay};
pub use consumers::propagator::Propagator;
pub use consumers::stream::{RETENTION, Recording, ShardChain, StreamMessage};
pub use consumers::subscription::Subscription;
pub use consumers::ttl::{SWEEP_STEP, Sweeper};
pub use contributors::{CONTRIBUTORS_MAX, Contributions, Contributor};
pub use faults::{KeyValues, LeaderLookupError, RecoveryStatus, SplitError, Target, UnknownTarget};
pub use inspect::describe::{Description, PartitionDescription, ReplicaDescription};
pub use inspect::events::{EventDescription, EventLog};
pub use inspect::watch::{
    CutDescription, MessageDescription, NetworkDescription, SenderDescription, SetDescription, TrafficDescription, View,
};
pub use measured::Measured;
pub use message::{
    ActorId, Ballot, ControlMessage, Envelope, IndexPosition, Message, OpenedLedger, PartitionId, PropagatorId,
    ReplicaId, RequestId, SequenceNumber, ShardChainId, SweeperId, TransactionId, TransactionMessage,
};
pub use restore::{RestoreError, TableBuilder};
pub use router::{Completion, Router, Ticket};
pub use runtime::Runtime;
pub use runtime::network::{InvalidNetwork, Network};
pub use runtime::random::{Purpose, Random};
pub use runtime::trace::{DownReason, EventKind, SplitReason, TRACE_EVENTS_MAX, Trace, TraceEvent, TraceLevel};
pub use runtime::traffic::MessageKind;
pub use snapshot::{Committed, ImageVersion, ShardChainSnapshot};
pub use topology::{Layout, Partition, PartitionSplit, Partitions, Route, TableOrIndex, even_shares};
pub use transaction::Coordinator;
pub use transaction::tokens::{restore_tokens, token_of};

use crate::limits;
use crate::metrics::Metrics;
use crate::replica::{self, Replica};
use crate::request::plan::Work;
use crate::table::Catalog;
use crate::time::{CallersClock, Span, Time};
use backup::BackupStore;
use faults::Faults;
use inspect::watch::Shown;
use runtime::budget::CallKind;
use std::rc::Rc;

/// How a cluster is set up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClusterOptions {
    /// Everything random follows from it.
    pub seed: u64,
    /// What the network does to messages.
    pub network: Network,
    /// How tables are made.
    pub admin: AdminOptions,
    /// True if requests are throttled by the capacity of what they use.
    pub throttling: bool,
    /// True if large tables are copied into new indexes in slices, one a call.
    pub is_paced: bool,
    /// What a partition may hold before it is split, in bytes; none for AWS's 10 GB.
    pub split_bytes: Option<u64>,
    /// What an item collection may have on tables with local indexes, in bytes; none for AWS's 10 GB.
    pub collection_bytes: Option<u64>,
}

/// All actors and what carries their messages. A clone is an independent cluster that shares rows and tree nodes, and costs
/// no more than its actors' headers.
#[derive(Debug)]
pub struct Cluster {
    runtime: Runtime,
    router: Router,
    admin: Admin,
    coordinator: Coordinator,
    /// By identifier; identifiers are never used again.
    replicas: Vec<Option<Replica>>,
    /// By identifier.
    propagators: Vec<Option<Propagator>>,
    /// By identifier.
    shard_chains: Vec<Option<ShardChain>>,
    /// By identifier.
    sweepers: Vec<Option<Sweeper>>,
    /// What is wrong with replicas.
    faults: Faults,
    /// The rows of backups, PITR histories and pending exports.
    backups: BackupStore,
    /// Counts the changes that streams have recorded.
    recorded: u32,
    /// Counts the changes that leaders have applied.
    changes: u64,
    /// What a partition may hold before it is split, in bytes.
    split_bytes: u64,
    /// True if the owner delivers each message by [`Cluster::deliver_next`].
    is_stepped: bool,
    /// There while somebody watches.
    shown: Option<Box<Shown>>,
}

impl Clone for Cluster {
    fn clone(&self) -> Self {
        Cluster {
            runtime: copied(&self.runtime),
            router: copied(&self.router),
            admin: copied(&self.admin),
            coordinator: copied(&self.coordinator),
            replicas: copied(&self.replicas),
            propagators: copied(&self.propagators),
            shard_chains: copied(&self.shard_chains),
            sweepers: copied(&self.sweepers),
            faults: copied(&self.faults),
            backups: copied(&self.backups),
            recorded: self.recorded,
            changes: self.changes,
            split_bytes: self.split_bytes,
            is_stepped: self.is_stepped,
            shown: copied(&self.shown),
        }
    }
}

/// Copies a part of the cluster, in a function of its own: engines optimise a function after so many bytes of it have run, and the larger it
/// is the longer that takes. If one function copied everything, a file of 60 tests would spend a third of its optimising on that.
#[inline(never)]
fn copied<T: Clone>(part: &T) -> T {
    part.clone()
}

impl Cluster {
    /// A cluster without tables.
    pub fn new(options: ClusterOptions) -> Self {
        let mut runtime = Runtime::new(options.seed, options.network, options.is_paced);
        runtime.collection_bytes_max = options.collection_bytes.unwrap_or(limits::COLLECTION_BYTES_MAX);
        Cluster {
            runtime,
            router: Router::new(options.seed, options.throttling),
            admin: Admin::new(options.seed, options.admin, options.throttling),
            coordinator: Coordinator::default(),
            replicas: Vec::new(),
            propagators: Vec::new(),
            shard_chains: Vec::new(),
            sweepers: Vec::new(),
            faults: Faults::default(),
            backups: BackupStore::default(),
            recorded: 0,
            changes: 0,
            split_bytes: options.split_bytes.unwrap_or(limits::PARTITION_BYTES_MAX),
            is_stepped: false,
            shown: None,
        }
    }

    /// The present moment of virtual time.
    pub fn now(&self) -> Time {
        self.runtime.now()
    }
    /// The tables, as requests are to be planned.
    pub fn catalog(&self) -> &Rc<Catalog> {
        self.router.catalog()
    }
    /// The tables as they are, also where requests are yet to hear of it.
    pub fn latest_catalog(&self) -> &Catalog {
        self.admin.catalog()
    }
    /// The rows of backups and PITR histories.
    pub fn backups(&self) -> &BackupStore {
        &self.backups
    }
    /// The member of a partition, up or down, that has applied most: whatever was acknowledged, it has. That is the leader, unless one was
    /// lost.
    pub fn most_advanced(&self, partition: &Partition) -> Option<&Replica> {
        if !self.has_active_partitions() {
            return self.actor(partition.leader);
        }
        let members = partition.replicas.iter().filter_map(|id| self.actor(*id));
        // One that is to get the rows is counted among those that have them before they arrive.
        let members = members.filter(|member| member.has_rows());
        members.max_by_key(|member| (member.applied(), member.id() == partition.leader))
    }
    /// A partition of a table, of an index or of the coordinator's ledger.
    pub fn partition(&self, id: PartitionId) -> Option<&Partition> {
        self.admin.place(id)
    }
    /// The partitions as they are.
    pub fn layout(&self) -> &Layout {
        self.admin.layout()
    }
    /// Propagators that have been started, by the index they feed.
    pub fn propagators(&self) -> impl Iterator<Item = &Propagator> {
        self.propagators.iter().flatten()
    }
    /// The shard chains of all streams, in the order of their identifiers.
    pub fn shard_chains(&self) -> impl Iterator<Item = &ShardChain> {
        self.shard_chains.iter().flatten()
    }
    /// Counts the changes that streams have recorded, and wraps: equal figures mean that there are no new ones.
    pub fn recorded(&self) -> u32 {
        self.recorded
    }
    /// What happened.
    pub fn trace(&self) -> &Trace {
        self.runtime.trace()
    }
    /// What was measured.
    pub fn metrics(&self) -> &Metrics {
        self.runtime.measured()
    }
    /// Sets how much the trace notes.
    pub fn set_trace_level(&mut self, detail: TraceLevel) {
        self.part_all();
        self.runtime.set_trace_level(detail);
    }
    /// The network as it is.
    pub fn network(&self) -> &Network {
        self.runtime.network()
    }
    /// Changes the network for messages sent from now on.
    pub fn set_network(&mut self, network: Network) {
        self.part_all();
        let lost_nothing = self.runtime.network().retransmission().is_none();
        self.runtime.set_network(network);
        if lost_nothing && network.retransmission().is_some() {
            self.look_after_messages();
        }
    }

    /// The network may lose messages from now on. What is under way was sent without a timer to look after it.
    #[cold]
    fn look_after_messages(&mut self) {
        for replica in self.replicas.iter().flatten() {
            let tick = replica::ToLeader::Tick.into();
            self.runtime.set_timer(ActorId::Replica(replica.id()), Span::ZERO, tick);
        }
        for id in (0..)
            .zip(&self.propagators)
            .filter_map(|(id, place)| place.as_ref().map(|_| id))
        {
            let tick = ControlMessage::Tick.into();
            self.runtime
                .set_timer(ActorId::Propagator(PropagatorId(id)), Span::ZERO, tick);
        }
    }

    /// Takes a request in at `now`, and lets happen what happens by then. Its completion follows, perhaps already.
    pub fn submit(&mut self, now: Time, work: Work) -> Ticket {
        // Anything that was to happen before the request does.
        if self.runtime.next_arrival().is_some() || now > self.runtime.now() {
            self.catch_up(now);
        }
        if let Some(ticket) = self.answer_at_once(&work) {
            return ticket;
        }
        if let Some(flow) = self.runtime.flow() {
            flow.request(now, &work);
        }
        let ticket = self.router.submit(work, &mut self.runtime);
        self.drain(now);
        ticket
    }

    /// Says how the clock of those who call now stands to the cluster's.
    pub fn set_callers_clock(&mut self, clock: CallersClock) {
        self.runtime.set_callers_clock(clock);
    }

    /// Lets time pass to `now`: every message that arrives by then is delivered.
    pub fn step(&mut self, now: Time) {
        self.pass(now, CallKind::Step);
    }

    /// The same while somebody waits for an answer: less is done in the background.
    pub fn catch_up(&mut self, now: Time) {
        self.pass(now, CallKind::Request);
    }

    fn pass(&mut self, now: Time, turn: CallKind) {
        self.runtime.begin(turn);
        self.drain(now);
        self.runtime.advance(now);
    }

    /// Whether rows wait for the next call to be copied into an index.
    pub fn has_postponed(&self) -> bool {
        self.runtime.has_postponed()
    }

    /// The keys of a table, or of one of its global indexes, that were asked for most while Contributor Insights are enabled; `None` if
    /// there is no such table or index.
    pub fn contributors(&self, table: &str, index: Option<&str>) -> Option<Contributions> {
        let table = self.router.catalog().get(table)?;
        self.router.contributors().report(table, index)
    }

    /// The next request that has been answered.
    pub fn next_completion(&mut self) -> Option<Completion> {
        self.router.next_completion()
    }
    /// Number of requests that have been answered and not been taken.
    pub fn completions(&self) -> usize {
        self.router.completions()
    }
    /// Number of requests that have not been answered.
    pub fn pending(&self) -> usize {
        self.router.pending()
    }
    /// When the next message or timer is due; `None` when nothing is going on.
    pub fn next_deadline(&self) -> Option<Time> {
        self.runtime.next_arrival()
    }

    /// Loses the transaction coordinator and whatever it knew but its ledger. Another takes its place and ends what it has left
    /// half-way. Who waited for it gets an InternalServerError: the transaction may have happened or not, as with any service
    /// that fails while it answers, and its token tells.
    pub fn lose_coordinator(&mut self) {
        let lost = std::mem::take(&mut self.coordinator);
        lost.abandon(&mut self.runtime);
        self.coordinator.recover(&mut self.runtime);
        self.drain(self.now());
    }
    /// The partition of the transaction coordinator's ledger, once there is one.
    pub fn ledger(&self) -> Option<&Partition> {
        self.admin.ledger()
    }
    /// The replica that leads the transaction coordinator's ledger, once there is one.
    pub fn ledger_leader(&self) -> Option<&Replica> {
        self.most_advanced(self.admin.ledger()?)
    }
    /// The transaction coordinator.
    pub fn coordinator(&self) -> &Coordinator {
        &self.coordinator
    }

    fn drain(&mut self, until: Time) {
        if self.is_stepped {
            return;
        }
        while let Some(envelope) = self.runtime.next(until) {
            self.deliver(envelope);
        }
    }

    /// From now on nothing happens by itself: the owner delivers each message, and can look at everything in between.
    pub fn step_by_message(&mut self) {
        self.is_stepped = true;
    }
    /// Delivers the next message that arrives at `until` or before, and tells whom it was for.
    pub fn deliver_next(&mut self, until: Time) -> Option<ActorId> {
        let envelope = self.runtime.next(until)?;
        let to = envelope.to;
        self.deliver(envelope);
        Some(to)
    }
    /// What the clock of a replica says.
    pub fn clock_of(&self, id: ReplicaId) -> Time {
        self.runtime.clock_of(id)
    }
}
