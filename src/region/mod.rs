//! Composes a region from the executor and its features, and forks and restores it.
//!
//! Each feature owns its state and borrows the executor. A request passes through them in a fixed order: exploration, planning, the
//! quorum of STRONG global tables, injected faults, execution. An unused feature costs one branch. Once a database has split, its shard
//! serves all requests instead.

mod footprints;
mod restore;
mod scheduler;
mod spill;

pub use restore::{ClockStart, Restore};
pub use scheduler::Scheduler;
pub use spill::Spill;

use crate::cluster::{
    AdminOptions, Cluster, ClusterOptions, Contributions, Description, EventLog, ImageVersion, InvalidNetwork, Network,
    Ticket, Trace,
};
use crate::cluster::{backup, paging};
use crate::error::Error;
use crate::executor::{CallResult, Executor, HostMemory, MemoryEstimate, Request, Response, UnlimitedMemory};
use crate::features::Feature;
use crate::global::{self, Batch, GlobalTables, Site};
use crate::lab::explore::{Explorer, Target};
use crate::lab::inject::FaultInjector;
use crate::live::LiveQueries;
use crate::replica::HEARTBEAT;
use crate::request::Operation;
use crate::request::plan::Plan;
use crate::runs::{Ambiguity, Cache, Pager};
use crate::shard::{Input, ShardSlot};
use crate::store::snapshot::RegionImage;
use crate::sync::SyncHooks;
use crate::table::{Catalog, Origin};
use crate::time::{CallersClock, Span, Time};
use std::rc::Rc;

/// Reads that are loading may take this share of the host's memory, up to the maximum. So may writes.
const LOADING_SHARE: u64 = 16;
const LOADING_BYTES_MAX: u64 = 64 << 20;

/// The settings of a region.
#[derive(Clone, Debug)]
pub struct RegionOptions {
    /// The region and account in ARNs.
    pub origin: Origin,
    /// Seeds all random choices.
    pub seed: u64,
    /// The latency, loss and reordering of the simulated network.
    pub network: Network,
    /// Whether tables spend time in CREATING, UPDATING and DELETING.
    pub transient_states: bool,
    /// The initial partition count of a table or an index.
    pub partitions: u32,
    /// Days of history that every table keeps; `None` if only tables with PITR keep any.
    pub history_days: Option<u32>,
    /// Whether requests are throttled when they exceed capacity.
    pub throttling: bool,
    /// Whether large backfills run in slices, one per call.
    pub is_paced: bool,
    /// Whether the sequence numbers of stream records follow the date, so that a rollback of the store does not repeat them.
    pub numbers_by_date: bool,
    /// Whether TTL deletes nothing, even during the recovery, until [`crate::cluster::allow_sweeps`].
    pub pauses_sweeps: bool,
    /// The size at which a partition splits, in bytes; `None` for AWS's 10 GB.
    pub split_bytes: Option<u64>,
    /// The item collection size limit of tables with LSIs, in bytes; `None` for AWS's 10 GB.
    pub collection_bytes: Option<u64>,
    /// The heartbeat interval of a partition that is not quiescent.
    pub heartbeat: Span,
    /// The host's memory.
    pub memory: Rc<dyn HostMemory>,
    /// How the clock resumes in a restored region.
    pub clock: ClockStart,
    /// The block cache of a region that is stored. Without one, it can have no checkpoints.
    pub cache: Option<Rc<Cache>>,
    /// Whether stored rows and commit batches are compressed.
    pub compresses: bool,
}

impl Default for RegionOptions {
    fn default() -> Self {
        RegionOptions {
            origin: Origin::new("local-1", "000000000000"),
            seed: 0,
            network: Network::default(),
            transient_states: false,
            partitions: 1,
            history_days: None,
            throttling: false,
            is_paced: false,
            numbers_by_date: false,
            pauses_sweeps: false,
            split_bytes: None,
            collection_bytes: None,
            heartbeat: HEARTBEAT,
            memory: Rc::new(UnlimitedMemory),
            clock: ClockStart::default(),
            cache: None,
            compresses: true,
        }
    }
}

/// A DynamoDB region. Its parts are public so that a feature can borrow the executor: `region.global.backlog(&mut region.executor)`.
#[derive(Debug)]
pub struct Region {
    /// The request path and the cluster.
    pub executor: Executor,
    /// Injected faults.
    pub faults: FaultInjector,
    /// Present only under `shake`.
    pub explorer: Option<Box<Explorer>>,
    /// Replication of global tables.
    pub global: GlobalTables,
    /// Live queries.
    pub live: LiveQueries,
    /// The requests that are waiting for stored rows.
    pub scheduler: Scheduler,
    /// Its part in a spread database.
    pub shard: ShardSlot,
    /// Its part in offline sync.
    pub sync: SyncHooks,
}

impl Region {
    /// A region without tables.
    pub fn new(options: RegionOptions) -> Self {
        let settings = ClusterOptions {
            seed: options.seed,
            network: options.network,
            admin: AdminOptions {
                transient_states: options.transient_states,
                partitions: options.partitions,
                history_days: options.history_days,
            },
            throttling: options.throttling,
            is_paced: options.is_paced,
            numbers_by_date: options.numbers_by_date,
            split_bytes: options.split_bytes,
            collection_bytes: options.collection_bytes,
        };
        let mut cluster = match options.cache {
            None => Cluster::new(settings),
            Some(cache) => {
                let memory = Rc::clone(&options.memory);
                let has_room = move |bytes| memory.has_free(MemoryEstimate::Grow(bytes));
                let loading_bytes = (options.memory.limit_bytes() / LOADING_SHARE).clamp(1, LOADING_BYTES_MAX);
                let pager = Pager::new(cache, Box::new(has_room));
                pager.set_budget(Box::new(Rc::clone(&options.memory)));
                pager.compresses.set(options.compresses);
                Cluster::paged(settings, pager, loading_bytes as usize)
            }
        };
        cluster.set_heartbeat(options.heartbeat);
        crate::cluster::allow_sweeps(&mut cluster, !options.pauses_sweeps, &[]);
        Region::around(Executor::new(cluster, options.origin, options.seed, options.memory))
    }

    fn around(executor: Executor) -> Self {
        Region {
            executor,
            faults: FaultInjector::default(),
            explorer: None,
            live: LiveQueries::default(),
            global: GlobalTables::default(),
            scheduler: Scheduler::default(),
            shard: ShardSlot::default(),
            sync: SyncHooks::default(),
        }
    }

    /// An independent, copy-on-write copy: see [`Executor::fork`]. It inherits no feature's state.
    pub fn fork(&self) -> Region {
        Region::around(self.executor.fork())
    }

    /// A read-only copy as of the end of an epoch second, with the tables whose history covers it. `None` if no table's does.
    pub fn at(&self, second: u64) -> Option<Region> {
        self.at_occurrence(second, None).ok().flatten()
    }

    /// [`Region::at`] for a second that the clock may have repeated.
    ///
    /// # Errors
    /// See [`crate::runs::Eras::locate`].
    pub fn at_occurrence(&self, second: u64, occurrence: Option<usize>) -> Result<Option<Region>, Ambiguity> {
        let mut past = self.executor.fork();
        past.reject_writes(Some("this is a point-in-time view".to_owned()));
        let is_covered = past
            .cluster
            .without_latency(|cluster| backup::rewind(cluster, second, occurrence))?;
        Ok(is_covered.then(|| Region::around(past)))
    }

    /// Runs a request of the database's owner, for a host that needs only the response.
    pub fn call(&mut self, now: Time, operation: Operation, tree: &[u8]) -> Response {
        self.handle(now, Request::new(operation, tree)).response
    }

    /// Runs a request through all features.
    #[inline]
    pub fn handle(&mut self, now: Time, request: Request<'_>) -> CallResult {
        if let Some(shard) = self.shard.get_mut() {
            if shard.is_split() {
                return shard.handle(&mut self.executor, &mut self.live, now, Input::Request(request));
            }
            let result = self.run(now, request);
            self.shard.run(&mut self.executor, &mut self.live, now);
            return result;
        }
        let Some(mut explorer) = take_explorer(&mut self.explorer) else {
            return self.run(now, request);
        };
        let result = explorer.call(self, now, request);
        self.explorer = Some(explorer);
        self.global.process_reports(&mut self.executor);
        result
    }

    /// Advances to `now`. Returns how many responses wait for [`Region::next_completion`].
    pub fn step(&mut self, now: Time) -> usize {
        self.executor.step(now);
        self.global.process_reports(&mut self.executor);
        if let Some(mut explorer) = take_explorer(&mut self.explorer) {
            explorer.step(self, now);
            self.explorer = Some(explorer);
        }
        self.executor.pending.release(now);
        self.step_quorum(now);
        self.shard.run(&mut self.executor, &mut self.live, now);
        if let Some(explorer) = self.explorer.as_mut().filter(|_| Feature::Simulation.is_built()) {
            explorer.redirect(&mut self.executor);
        }
        self.executor.pending.completed.len()
    }

    fn step_quorum(&mut self, now: Time) {
        if !Feature::GlobalTables.is_built() {
            return;
        }
        let faults = &mut self.faults;
        self.global
            .step_quorum(&mut self.executor, now, |global, executor, request| {
                let planned = executor.plan(request);
                execute(executor, faults, global, now, request, planned)
            });
    }

    /// Receives a replication batch: see [`GlobalTables::receive`].
    pub fn receive_batch(&mut self, now: Time, batch: &Batch) -> i32 {
        self.step(now);
        let lost = self.global.receive(&mut self.executor, now, batch);
        if batch.concerns_quorum() {
            self.step_quorum(now);
        }
        lost
    }

    /// Applies received rows, and resumes the work that waited for them or for the storage. Returns whether rows remain, in which case
    /// the host calls it again soon.
    pub fn settle_global(&mut self, now: Time) -> bool {
        self.step(now);
        self.global.apply_arrivals(&mut self.executor, now);
        self.step_quorum(now);
        self.global.poll_leaving(&self.executor);
        self.global.poll_handovers(&self.executor);
        self.global.has_arrivals()
    }

    /// Runs [`global::coordinate`]. The host calls it for each ordered pair of open regions while any of them
    /// [needs it](GlobalTables::needs_coordination).
    pub fn coordinate(&mut self, now: Time, remote: &mut Region) -> Option<Time> {
        let [local, remote] = [self, remote].map(|region| {
            region.step(now);
            let Region { global, executor, .. } = region;
            global.track_changes(executor);
            Site { global, executor }
        });
        global::coordinate(now, local, remote)
    }

    /// When [`Region::step`] next has work to do; `None` while the region is quiescent.
    pub fn next_deadline(&self) -> Option<Time> {
        let (next, release) = (
            self.executor.cluster.next_deadline(),
            self.executor.pending.next_release(),
        );
        if !Feature::Simulation.is_built() || self.explorer.is_none() && release.is_none() && self.global.is_quiescent()
        {
            return next;
        }
        let delayed = self.explorer.as_ref().and_then(|explorer| explorer.next_deadline());
        [next, release, delayed, self.global.next_deadline()]
            .into_iter()
            .flatten()
            .min()
    }

    /// The next response to a request that was pending.
    pub fn next_completion(&mut self) -> Option<(Ticket, Result<Vec<u8>, Error>)> {
        let completed = self.executor.pending.next_completed()?;
        Some((completed.ticket, completed.result))
    }

    /// The current virtual time.
    pub fn now(&self) -> Time {
        self.executor.now()
    }
    /// See [`Cluster::date`].
    pub fn date(&self) -> Time {
        self.cluster().date()
    }
    /// The tables.
    pub fn catalog(&self) -> &Rc<Catalog> {
        self.executor.catalog()
    }
    /// The cluster, for inspection.
    pub fn cluster(&self) -> &Cluster {
        &self.executor.cluster
    }
    /// The cluster, for injecting faults. The next [`Region::step`] collects the requests that this completes.
    pub fn cluster_mut(&mut self) -> &mut Cluster {
        &mut self.executor.cluster
    }
    /// An immutable image of the committed state.
    pub fn image(&self) -> RegionImage {
        self.cluster().image(self.executor.seed())
    }
    /// Identifies the committed state. While it is unchanged, nothing needs to be stored.
    pub fn image_version(&self) -> ImageVersion {
        self.cluster().image_version()
    }

    /// Sets the offset of the callers' clock, on which TTL attributes may be based.
    pub fn set_callers_clock(&mut self, clock: CallersClock) {
        self.cluster_mut().set_callers_clock(clock);
    }
    /// Partitions and replicas.
    pub fn describe(&self) -> Description {
        self.cluster().inspect().describe()
    }
    /// The retained events after the first `after`.
    pub fn event_log(&self, after: u64) -> EventLog {
        self.cluster().inspect().event_log(after)
    }
    /// The most accessed keys of a table or a GSI; `None` if it does not exist.
    pub fn contributors(&self, table: &str, index: Option<&str>) -> Option<Contributions> {
        self.cluster().inspect().contributors(table, index)
    }
    /// The cluster's trace.
    pub fn trace(&self) -> &Trace {
        self.cluster().trace()
    }
    /// Replaces the transaction coordinator, keeping only its ledger. Its unfinished transactions are resolved, and their callers get an
    /// InternalServerError.
    pub fn lose_coordinator(&mut self) {
        self.cluster_mut().lose_coordinator();
        self.collect();
    }
    /// Changes the network for messages sent from now on.
    ///
    /// # Errors
    /// [`InvalidNetwork`], and nothing changes.
    pub fn set_network(&mut self, latency_ms: [f64; 2], loss: f64, reorder: f64) -> Result<(), InvalidNetwork> {
        self.cluster_mut().set_network(Network::new(latency_ms, loss, reorder)?);
        Ok(())
    }
}

impl Target for Region {
    fn parts(&mut self) -> (&mut Executor, &mut FaultInjector) {
        (&mut self.executor, &mut self.faults)
    }

    fn run(&mut self, now: Time, request: Request<'_>) -> CallResult {
        if let Some(pager) = paging::pager(self.cluster()).cloned() {
            return self.schedule(&pager, now, request);
        }
        self.catch_up(now);
        let planned = self.executor.plan(request);
        self.serve(now, request, planned)
    }
}

impl Region {
    fn collect(&mut self) {
        self.executor.collect();
        self.global.process_reports(&mut self.executor);
    }

    /// Processes the events that are due before a request. Returns false if that has stalled.
    #[inline]
    fn catch_up(&mut self, now: Time) -> bool {
        if !self.executor.catch_up(now) {
            return true;
        }
        self.global.process_reports(&mut self.executor);
        !self.cluster().is_stalled()
    }

    fn serve(&mut self, now: Time, request: Request<'_>, mut planned: Result<Plan, Error>) -> CallResult {
        let Region {
            executor,
            faults,
            global,
            shard,
            sync,
            ..
        } = self;
        if let Some(host) = &sync.host {
            let result = planned.and_then(|plan| sync.execute(&**host, executor, now, request, plan));
            return result.unwrap_or_else(CallResult::rejected);
        }
        if let Some(shard) = shard.get() {
            planned = shard.admit_unsplit(now, request, planned);
        }
        if Feature::GlobalTables.is_built()
            && let Some(result) = global.route(executor, now, request, &mut planned)
        {
            return result;
        }
        if Feature::GlobalTables.is_built()
            && let Ok(plan) = &planned
        {
            if let Err(error) = global.check(executor, plan) {
                planned = Err(error);
            } else if global::needs_quorum(&plan.work)
                && let Some(result) = global.begin_round(executor, now, request, &plan.work)
            {
                return result;
            }
        }
        execute(executor, faults, global, now, request, planned)
    }
}

#[inline(always)]
fn take_explorer(explorer: &mut Option<Box<Explorer>>) -> Option<Box<Explorer>> {
    if Feature::Simulation.is_built() {
        explorer.take()
    } else {
        None
    }
}

/// The request path below the quorum: injected faults, then execution.
#[inline]
fn execute(
    executor: &mut Executor,
    faults: &mut FaultInjector,
    global: &mut GlobalTables,
    now: Time,
    request: Request<'_>,
    planned: Result<Plan, Error>,
) -> CallResult {
    let mut execute = |executor: &mut Executor, planned| global.execute(executor, now, request, planned);
    let result = if Feature::Simulation.is_built() && faults.is_active() {
        faults.intercept(executor, now, request, planned, execute)
    } else {
        execute(executor, planned)
    };
    global.process_reports(executor);
    result
}
