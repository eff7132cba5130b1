//! The cluster: all actors of a region, and the loop that delivers their messages.
//!
//! It is deterministic: the same seed, requests and times produce the same messages in the same order. It reads no
//! clock. With the default network a request completes within [`Cluster::submit`] or [`Cluster::step`]; with latency, a
//! later step completes it.
//!
//! Replication and index propagation messages may be lost or reordered, and are retransmitted until acknowledged.
//! Requests, responses and the admin actor's messages use connections, on which loss only causes delay.
//! docs/internals/cluster.md describes the protocols.
//!
//! A module uses only those above it; `tests/tidy.rs` checks that.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `slots` | storage for actors, by id |
//! | `topology` | partitions by hash range, split points, table statistics |
//! | `message` | the messages between actors |
//! | `runtime` | virtual time, the message queue, the network, the trace |
//! | `consumers` | log consumers: index propagation, streams, TTL |
//! | `admission` | throttling with token buckets |
//! | `contributors` | Contributor Insights |
//! | `router` | the request router |
//! | `transaction` | the transaction coordinator and its ledger |
//! | `admin` | the control plane: tables, indexes, splits, repair |
//! | `counters` | write access to the metrics |
//! | `expiry` | TTL sweeps on demand |
//! | `fast_path` | reads and writes without messages |
//! | `faults` | fault injection and the life cycle of replicas |
//! | `inspect` | descriptions, the event log, watching |
//! | `changes` | the tables that have changed |
//! | `recording` | the partitions whose commits are recorded for global tables |
//! | `snapshot` | snapshots of committed state |
//! | `restore` | loading tables from stored rows |
//! | `backup` | backups, PITR history, export and import |
//! | `date` | corrections of the host's clock |
//! | `snapshot_read` | read requests on snapshots |
//! | `suspended` | the reads and messages that are waiting for stored rows |
//! | `paging` | delivery that waits for stored rows; the cluster's part in a checkpoint |
//! | `in_place` | rows that another instance has committed |
//! | `restart` | continuing a cluster that its host has kept |
//! | `fill` | the catalog changes of a restore from an archive |
//! | `local` | the cluster as the local storage of a shard |
//! | `deliver` | message dispatch; starting and stopping actors |

mod admin;
mod admission;
pub mod backup;
mod changes;
mod consumers;
mod contributors;
mod counters;
mod date;
mod deliver;
mod expiry;
mod fast_path;
mod faults;
pub mod fill;
pub mod in_place;
mod inspect;
pub mod local;
mod message;
pub mod paging;
mod recording;
mod restart;
mod restore;
mod router;
mod runtime;
mod slots;
mod snapshot;
mod snapshot_read;
mod suspended;
mod topology;
mod transaction;

pub use admin::{AdminOptions, REPLICAS};
pub(crate) use admission::{Claim, End, Kind, end, throttled};
pub use admission::{MinuteDemand, Replayed, Trial, replay};
pub use changes::{ChangeCursor, ChangedTables};
pub use consumers::propagator::Propagator;
pub use consumers::stream::{RETENTION, ShardChain, has_expired, retained_from};
pub use consumers::ttl::SWEEP_STEP;
pub use contributors::{CONTRIBUTORS_MAX, Contributions, Contributor};
pub use counters::Counters;
pub use expiry::{
    allow_sweeps, limit_sweeps, next_sweep, paused_tables, set_ttl_lag, sweep_now, sweep_state, take_ttl_writes,
};
pub use faults::{SplitError, UnknownTarget};
pub use inspect::Inspector;
pub use inspect::describe::{Description, PartitionDescription, ReplicaDescription};
pub use inspect::events::{EventDescription, EventLog};
pub use inspect::leaders::{KeyValues, LeaderLookupError, RecoveryStatus};
pub use inspect::watch::WatchUpdate;
pub use message::{
    ActorId, Ballot, IndexPosition, PartitionId, PropagatorId, ReplicaId, SequenceNumber, ShardChainId, Ticket,
};
pub use restart::restart_at;
pub use restore::{RestoreError, RowWrite, TableBuilder};
pub use router::Completion;
pub use runtime::ExpiryFilter;
pub use runtime::SweepState;
pub use runtime::clock_steps::ClockSteps;
pub use runtime::commits::Commits;
pub use runtime::network::{InvalidNetwork, Network};
pub use runtime::random::{Purpose, Random};
pub use runtime::trace::{EventKind, Trace, TraceEvent, TraceLevel};
pub use snapshot::{Committed, ImageVersion, ShardChainSnapshot, fix_record_times};
pub use topology::{Layout, Partition, Partitions, TableOrIndex, Target, even_shares};
pub use transaction::Coordinator;
pub use transaction::tokens::token_of;

use crate::limits;
use crate::metrics::Metrics;
use crate::replica::{Replica, ToLeader};
use crate::request::plan::Work;
use crate::runs::Pager;
use crate::table::{Catalog, TableId};
use crate::time::{CallersClock, Span, Time};
use admin::Admin;
use backup::BackupStore;
use consumers::Consumers;
use faults::{Faults, Supervisor};
use inspect::watch::Watcher;
use message::ControlMessage;
use router::Router;
use runtime::Runtime;
use runtime::budget::CallKind;
use slots::Replicas;
use std::borrow::Cow;
use std::rc::Rc;

/// The configuration of a cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClusterOptions {
    /// The source of all randomness.
    pub seed: u64,
    /// The initial network conditions.
    pub network: Network,
    /// How tables are created.
    pub admin: AdminOptions,
    /// Whether requests that exceed capacity are throttled.
    pub throttling: bool,
    /// Whether large backfills are spread over several calls.
    pub is_paced: bool,
    /// Whether the sequence numbers of stream records follow the date.
    pub numbers_by_date: bool,
    /// The size at which a partition is split; `None` for AWS's 10 GB.
    pub split_bytes: Option<u64>,
    /// The size limit of an item collection in a table with LSIs; `None` for AWS's 10 GB.
    pub collection_bytes: Option<u64>,
}

/// All actors and their runtime. A clone is independent and cheap: it shares rows and tree nodes copy-on-write.
#[derive(Debug)]
pub struct Cluster {
    runtime: Runtime,
    router: Router,
    admin: Admin,
    coordinator: Coordinator,
    replicas: Replicas,
    consumers: Consumers,
    faults: Faults,
    backups: BackupStore,
    /// Number of changes that leaders have applied.
    changes: u64,
    /// The position of the last [`fix_record_times`].
    record_times: ChangeCursor,
    split_bytes: u64,
    /// Set by [`Cluster::step_by_message`].
    is_stepped: bool,
    watcher: Option<Box<Watcher>>,
    /// A clone has none: see [`paging::mark_fork`].
    suspended: Option<Box<suspended::Suspended>>,
}

impl Clone for Cluster {
    fn clone(&self) -> Self {
        Cluster {
            runtime: copied(&self.runtime),
            router: copied(&self.router),
            admin: copied(&self.admin),
            coordinator: copied(&self.coordinator),
            replicas: copied(&self.replicas),
            consumers: copied(&self.consumers),
            faults: copied(&self.faults),
            backups: copied(&self.backups),
            record_times: copied(&self.record_times),
            watcher: copied(&self.watcher),
            suspended: None,
            ..*self
        }
    }
}

/// Clones in a separate function. JIT compilers optimise large functions sooner and take longer over them: with one
/// inlined `clone`, a file of 60 tests would spend a third of its optimisation time on that function.
#[inline(never)]
fn copied<T: Clone>(part: &T) -> T {
    part.clone()
}

/// Construction and configuration.
impl Cluster {
    /// A cluster without tables.
    pub fn new(options: ClusterOptions) -> Self {
        let mut runtime = Runtime::new(options.seed, options.network, options.is_paced);
        runtime.numbers_by_date = options.numbers_by_date;
        runtime.collection_bytes_max = options.collection_bytes.unwrap_or(limits::COLLECTION_BYTES_MAX);
        Cluster {
            runtime,
            router: Router::new(options.seed, options.throttling),
            admin: Admin::new(options.seed, options.admin, options.throttling),
            coordinator: Coordinator::default(),
            replicas: Replicas::default(),
            consumers: Consumers::default(),
            faults: Faults::default(),
            backups: BackupStore::default(),
            changes: 0,
            record_times: ChangeCursor::default(),
            split_bytes: options.split_bytes.unwrap_or(limits::PARTITION_BYTES_MAX),
            is_stepped: false,
            watcher: None,
            suspended: None,
        }
    }

    /// A cluster without tables, whose tables will lie on stored runs. `loading_bytes_max` limits the memory of reads in progress.
    pub fn paged(options: ClusterOptions, pager: Rc<Pager>, loading_bytes_max: usize) -> Self {
        let mut cluster = Cluster::new(options);
        cluster.runtime.set_pager(pager, loading_bytes_max);
        cluster
    }

    /// Sets the callers' clock relative to the cluster's.
    pub fn set_callers_clock(&mut self, clock: CallersClock) {
        self.runtime.set_callers_clock(clock);
    }
    /// Sets the heartbeat interval, which determines how soon a failed leader is detected.
    pub fn set_heartbeat(&mut self, heartbeat: Span) {
        self.runtime.set_heartbeat(heartbeat);
    }
    /// Sets which events are traced.
    pub fn set_trace_level(&mut self, level: TraceLevel) {
        self.replicas.unmirror_all();
        self.runtime.set_trace_level(level);
    }

    /// Changes the network for messages sent from now on.
    pub fn set_network(&mut self, network: Network) {
        self.replicas.unmirror_all();
        let was_lossless = self.network().retransmission().is_none();
        self.runtime.set_network(network);
        if was_lossless && network.retransmission().is_some() {
            // Messages in flight were sent without retransmission timers.
            for replica in self.replicas.iter() {
                let actor = ActorId::Replica(replica.id());
                self.runtime.set_timer(actor, Span::ZERO, ToLeader::Tick.into());
            }
            for propagator in self.consumers.propagators.iter() {
                let actor = ActorId::Propagator(propagator.id());
                self.runtime.set_timer(actor, Span::ZERO, ControlMessage::Tick.into());
            }
        }
    }
}

/// Requests and time.
impl Cluster {
    /// Submits a request at `now`, and delivers every message due by then. The request may be complete on return.
    pub fn submit(&mut self, now: Time, mut work: Work) -> Ticket {
        if self.runtime.next_arrival().is_some() || now > self.runtime.now() {
            self.catch_up(now);
        }
        if let Some(ticket) = self.try_fast_path(&work) {
            return ticket;
        }
        let calendar = self.calendar();
        if let Some(traffic) = self.runtime.traffic() {
            traffic.count_request(calendar.date(now), &work);
        }
        let ticket = self.router.new_ticket();
        if self.router.admit(ticket, &mut work, &mut self.runtime)
            && !(self.runtime.is_concurrent() && !self.is_stalled() && suspended::start_read(self, ticket, &work))
        {
            self.router.route(ticket, work, &mut self.runtime);
        }
        self.drain(now);
        ticket
    }

    /// Takes the next completed request.
    pub fn next_completion(&mut self) -> Option<Completion> {
        self.router.next_completion()
    }
    /// Number of completed requests that have not been taken.
    pub fn completions(&self) -> usize {
        self.router.completions()
    }
    /// Number of requests in flight.
    pub fn pending(&self) -> usize {
        self.router.pending()
    }

    /// Advances time to `now`, and delivers every message due by then.
    pub fn step(&mut self, now: Time) {
        self.advance(now, CallKind::Step);
    }
    /// Like [`Cluster::step`] with less background work, because a caller is waiting.
    pub fn catch_up(&mut self, now: Time) {
        self.advance(now, CallKind::Request);
    }

    fn advance(&mut self, now: Time, kind: CallKind) {
        if self.is_stalled() {
            return;
        }
        self.runtime.begin(kind);
        self.drain(now);
        if !self.is_stalled() {
            self.runtime.advance(now);
        }
    }

    fn drain(&mut self, until: Time) {
        if self.is_stepped {
            return;
        }
        if self.runtime.paging.is_some() {
            return paging::drain(self, until);
        }
        while let Some(envelope) = self.runtime.next(until) {
            self.deliver(envelope);
        }
    }

    /// Whether it is waiting for stored rows: see [`paging::resume_stalled`].
    #[inline]
    pub fn is_stalled(&self) -> bool {
        self.runtime.is_stalled()
    }
    /// The current virtual time.
    pub fn now(&self) -> Time {
        self.runtime.now()
    }
    /// When the next message or timer is due; `None` if the cluster is idle.
    pub fn next_deadline(&self) -> Option<Time> {
        self.runtime.next_arrival()
    }
    /// Whether a backfill is waiting for the next call, and not for blocks.
    pub fn has_postponed(&self) -> bool {
        self.runtime.has_postponed() && !self.is_stalled()
    }

    /// Stops automatic delivery. The simulator calls [`Cluster::deliver_next`], and checks invariants in between.
    pub fn step_by_message(&mut self) {
        self.is_stepped = true;
    }
    /// Delivers the next message due by `until`, and returns its recipient.
    pub fn deliver_next(&mut self, until: Time) -> Option<ActorId> {
        let envelope = self.runtime.next(until)?;
        let to = envelope.to;
        self.deliver(envelope);
        Some(to)
    }
}

/// Views that borrow parts of the cluster.
impl Cluster {
    /// Read access for descriptions and the event log.
    pub fn inspect(&self) -> Inspector<'_> {
        Inspector {
            runtime: &self.runtime,
            router: &self.router,
            admin: &self.admin,
            replicas: &self.replicas,
            faults: &self.faults,
        }
    }

    /// Write access to the metrics.
    #[inline]
    pub fn counters(&mut self) -> Counters<'_> {
        Counters {
            runtime: &mut self.runtime,
            admin: &mut self.admin,
            router: &self.router,
            consumers: &self.consumers,
        }
    }

    fn supervisor(&mut self) -> Supervisor<'_> {
        Supervisor {
            faults: &mut self.faults,
            replicas: &mut self.replicas,
            runtime: &mut self.runtime,
            router: &mut self.router,
            admin: &self.admin,
        }
    }

    /// Starts or stops collecting data for [`Cluster::watch_update`].
    pub fn set_watched(&mut self, is_watched: bool) {
        if is_watched {
            self.replicas.unmirror_all();
        }
        self.runtime.set_traffic_log(is_watched);
        self.watcher = is_watched.then(|| Box::new(Watcher::after(self.trace().total())));
    }

    /// The changes since the previous update. A `full` update always includes partitions and network.
    pub fn watch_update(&mut self, full: bool) -> WatchUpdate {
        let traffic = self.runtime.traffic().map(|log| log.drain()).unwrap_or_default();
        let mut watcher = self.watcher.take().unwrap_or_default();
        let update = watcher.update(self.inspect(), traffic, full);
        self.watcher = Some(watcher);
        update
    }
}

/// State.
impl Cluster {
    /// The router's catalog, against which requests are planned.
    pub fn catalog(&self) -> &Rc<Catalog> {
        self.router.catalog()
    }
    /// The admin actor's catalog, which may be newer than the router's.
    pub fn latest_catalog(&self) -> &Catalog {
        self.admin.catalog()
    }
    /// The partitions of all tables and indexes.
    pub fn layout(&self) -> &Layout {
        self.admin.layout()
    }
    /// A partition of a table, an index or the coordinator's ledger.
    pub fn partition(&self, id: PartitionId) -> Option<&Partition> {
        self.admin.place(id)
    }
    /// A replica with its log and rows.
    pub fn replica(&self, id: ReplicaId) -> Option<Cow<'_, Replica>> {
        self.replicas.materialized(id)
    }
    /// The member of a partition, up or down, that has applied the most entries, and so has every acknowledged write.
    /// That is the leader, except during a failover.
    pub fn most_advanced(&self, partition: &Partition) -> Option<&Replica> {
        self.faults.most_advanced(&self.replicas, partition)
    }
    /// False if a replica has crashed or is paused.
    pub fn is_up(&self, id: ReplicaId) -> bool {
        self.faults.is_up(id)
    }
    /// True until every partition that a fault affected is quiescent again.
    pub fn has_active_partitions(&self) -> bool {
        self.faults.has_active_partitions()
    }
    /// The time on a replica's clock, including skew.
    pub fn clock_of(&self, id: ReplicaId) -> Time {
        self.runtime.clock_of(id)
    }
    /// All index propagators.
    pub fn propagators(&self) -> impl Iterator<Item = &Propagator> {
        self.consumers.propagators.iter()
    }
    /// The shard chains of all streams, in id order.
    pub fn shard_chains(&self) -> impl Iterator<Item = &ShardChain> {
        self.consumers.shard_chains.iter()
    }
    /// The shard chains of one table's streams, in id order.
    pub fn shard_chains_of(&self, table: TableId) -> impl Iterator<Item = &ShardChain> {
        self.consumers.shard_chains_of(table)
    }
    /// A wrapping count of stream records, for detecting new ones.
    pub fn recorded(&self) -> u32 {
        self.consumers.recorded
    }
    /// The rows of backups and PITR histories.
    pub fn backups(&self) -> &BackupStore {
        &self.backups
    }
    /// The transaction coordinator.
    pub fn coordinator(&self) -> &Coordinator {
        &self.coordinator
    }
    /// The partition of the coordinator's ledger, once a transaction has created it.
    pub fn ledger(&self) -> Option<&Partition> {
        self.admin.ledger()
    }
    /// The most advanced replica of the ledger.
    pub fn ledger_leader(&self) -> Option<&Replica> {
        self.most_advanced(self.admin.ledger()?)
    }
    /// The current network conditions.
    pub fn network(&self) -> &Network {
        self.runtime.network()
    }
    /// The most recent events.
    pub fn trace(&self) -> &Trace {
        self.runtime.trace()
    }
    /// The region's CloudWatch metrics.
    pub fn metrics(&self) -> &Metrics {
        self.runtime.metrics()
    }
}
