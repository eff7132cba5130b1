//! The request path: plans a request, executes the plan on the cluster, and builds the response.
//!
//! The caller passes the time with each call. With the default network, every request completes synchronously. With latency, a request is
//! [`Response::Pending`] and completes in a later [`Executor::step`].
//!
//! The executor knows no feature. Each feature owns its state and borrows the executor; `region` calls them in order.

mod action;
#[cfg(test)]
mod diagnosis_tests;
mod gate;
mod memory;
mod metering;
mod observer;
mod pending;
mod planner;
mod receipts;
mod request;
pub mod restore;
mod snapshot_query;
mod usage;

pub use action::ItemAction;
pub use gate::{Cost, Gate, Limits, Patience, adds_data};
pub use memory::{HostMemory, MemoryEstimate, REJECTION_MS, UnlimitedMemory};
pub use metering::RequestMeter;
pub use observer::{Execution, ExecutionObserver};
pub use pending::{Override, Pending};
pub use receipts::Receipts;
pub use request::{CallResult, Caller, Completed, Freshness, InputKind, OwnedRequest, Request, Response};
pub use snapshot_query::{QueryProgress, SnapshotQuery};
pub use usage::Usage;

use crate::cluster::backup::jobs;
use crate::cluster::{Cluster, Committed, Completion, ImageVersion, Ticket, fix_record_times, paging};
use crate::error::{AccessFault, Error, Unavailable};
use crate::features::Feature;
use crate::request::Operation;
use crate::request::plan::{Control, Diagnosis, Outcome, Plan, TableAsk, Work};
use crate::request::respond::{Reply, respond};
use crate::table::{Catalog, IndexName, Origin, TableName};
use crate::time::{Span, Time};
use pending::InFlight;
use planner::Planner;
use std::cell::Cell;
use std::collections::VecDeque;
use std::rc::Rc;

/// Executes requests on a cluster.
#[derive(Debug)]
pub struct Executor {
    /// The cluster. If a change to it completes requests, the next [`Executor::collect`] builds their responses.
    pub cluster: Cluster,
    /// The requests whose responses the host has yet to take.
    pub pending: Pending,
    /// Receives the outcome of each request, if set.
    pub observer: Option<Rc<dyn ExecutionObserver>>,
    /// In a shard, the catalog of the whole database, which requests are planned against instead of the cluster's.
    pub shared_catalog: Option<Rc<Catalog>>,
    /// Admits the writes of a stored database.
    pub gate: Gate,
    /// Whether the last request that completed at once has only repeated a ClientRequestToken.
    pub was_replay: bool,
    origin: Origin,
    seed: u64,
    memory: Rc<dyn HostMemory>,
    planner: Planner,
    /// See [`Executor::next_report`].
    reports: VecDeque<Completion>,
    write_rejection: Option<String>,
    is_read_only: bool,
    /// The estimated size of the journal's next commit batch; `None` without a journal.
    unpersisted_bytes: Option<usize>,
    /// The state in which a request was last rejected for lack of memory.
    exhausted: Cell<ImageVersion>,
}

impl Executor {
    /// An executor without pending requests.
    pub fn new(cluster: Cluster, origin: Origin, seed: u64, memory: Rc<dyn HostMemory>) -> Self {
        Executor {
            cluster,
            pending: Pending::default(),
            observer: None,
            shared_catalog: None,
            gate: Gate::default(),
            was_replay: false,
            origin,
            seed,
            memory,
            planner: Planner::default(),
            reports: VecDeque::new(),
            write_rejection: None,
            is_read_only: false,
            unpersisted_bytes: None,
            exhausted: Cell::default(),
        }
    }

    /// An independent, copy-on-write copy with a healthy cluster. Requests in flight take effect in both; only this one responds.
    pub fn fork(&self) -> Executor {
        let mut cluster = self.cluster.healed_copy();
        // The host runs transfers and replication for the original only.
        paging::mark_fork(&mut cluster, &self.cluster);
        jobs::abort_all(&mut cluster);
        cluster.forget_regions();
        Executor {
            planner: self.planner.clone(),
            ..Executor::new(cluster, self.origin.clone(), self.seed, Rc::clone(&self.memory))
        }
    }

    /// The region and account in ARNs, unless a caller has its own.
    pub fn origin(&self) -> &Origin {
        &self.origin
    }

    /// The region and account in the ARNs of a request's response.
    #[inline]
    pub fn origin_of<'a>(&'a self, request: Request<'a>) -> &'a Origin {
        request.caller.map_or(&self.origin, |caller| &caller.origin)
    }

    /// The seed that is stored with the data.
    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// Adopts the seed of a stored database.
    pub fn restore_seed(&mut self, seed: u64) {
        self.seed = seed;
    }

    /// The host's memory.
    pub fn memory(&self) -> &Rc<dyn HostMemory> {
        &self.memory
    }

    /// The current virtual time.
    pub fn now(&self) -> Time {
        self.cluster.now()
    }

    /// The tables that requests are planned against.
    pub fn catalog(&self) -> &Rc<Catalog> {
        self.cluster.catalog()
    }

    /// The committed state, sharing its rows with the cluster.
    pub fn committed(&self) -> Committed {
        self.cluster.committed(self.seed)
    }

    /// Plans and executes a request, without any feature.
    pub fn call(&mut self, now: Time, request: Request<'_>) -> CallResult {
        self.catch_up(now);
        let planned = self.plan(request);
        self.execute(now, request, planned)
    }

    /// Processes the events that are due before a request at `now`. Returns whether there were any.
    #[inline]
    pub fn catch_up(&mut self, now: Time) -> bool {
        let is_due = self.cluster.next_deadline().is_some_and(|next| next <= now);
        if is_due {
            self.cluster.catch_up(now);
            self.collect();
        }
        is_due
    }

    /// Validates, plans and authorizes a request.
    ///
    /// # Errors
    /// The service's error for an invalid or unauthorized request.
    #[inline]
    pub fn plan(&mut self, request: Request<'_>) -> Result<Plan, Error> {
        let origin = request.caller.map_or(&self.origin, |caller| &caller.origin);
        let catalog = self.shared_catalog.as_ref().unwrap_or(self.cluster.catalog());
        if Feature::Backups.is_built() && request.operation == Operation::DeleteBackup {
            return self.plan_backup_deletion(request, catalog);
        }
        self.planner.plan(request, catalog, origin)
    }

    /// Plans a rejected request again, for the details of its error. The deduplication cache and other shards have only AWS's fields.
    #[cold]
    pub fn diagnose(&mut self, request: Request<'_>) -> Option<Diagnosis> {
        let planned = self.plan(request);
        let catalog = self.shared_catalog.as_ref().unwrap_or(self.cluster.catalog());
        Diagnosis::of(request.operation, request.tree, &planned, catalog)
    }

    /// The backup of a deleted table would keep a storage full for 35 days.
    #[cold]
    fn plan_backup_deletion(&self, request: Request<'_>, catalog: &Catalog) -> Result<Plan, Error> {
        let mut catalog = catalog.clone();
        catalog.may_delete_system_backups = self.gate.limits.is_some_and(|limits| limits.is_full);
        self.plan_against(request, &Rc::new(catalog))
    }

    /// As [`Executor::plan`], against another catalog and without the caches.
    ///
    /// # Errors
    /// The same.
    pub fn plan_against(&self, request: Request<'_>, catalog: &Rc<Catalog>) -> Result<Plan, Error> {
        Planner::default().plan(request, catalog, self.origin_of(request))
    }

    /// Executes a plan, or records the error of a request that has none.
    pub fn execute(&mut self, now: Time, request: Request<'_>, planned: Result<Plan, Error>) -> CallResult {
        let Plan { work, mut reply } = match planned {
            Ok(plan) => plan,
            Err(error) => {
                self.cluster.counters().count_rejected(now, &error);
                return CallResult::rejected(error);
            }
        };
        let estimate = MemoryEstimate::of(&work, &self.cluster);
        let is_write = estimate != MemoryEstimate::Read;
        let meter = RequestMeter::start(&self.cluster, now, request.operation, &work);
        if let Err(error) = self.admit_work(&work, estimate) {
            meter.fail(&mut self.cluster.counters(), now, &error);
            return CallResult {
                response: Response::Failed(error),
                is_write,
                may_be_stale: true,
            };
        }
        self.add_unpersisted(estimate);
        let may_be_stale = self.has_journal() && is_eventual_read(&work);

        let ticket = self.cluster.submit(now, work);
        if let Reply::BatchGet(reply) = &mut reply {
            reply.is_http = request.caller.is_some();
        }
        let response = loop {
            match self.cluster.next_completion() {
                Some(completion) if completion.ticket == ticket => {
                    if let Some(observer) = &self.observer {
                        observer.on_outcome(Execution::Immediate(request), &meter, &completion.result);
                    }
                    let (counters, end) = (&mut self.cluster.counters(), (&reply, &completion.result));
                    self.pending.receipts.issue(counters, meter, None, completion.at, end);
                    self.was_replay = matches!(completion.result, Ok(Outcome::Replayed(_)));
                    self.collect();
                    break match completion
                        .result
                        .and_then(|outcome| respond(reply, outcome, &self.memory))
                    {
                        Ok(tree) => Response::Done(tree),
                        Err(error) => Response::Failed(with_arns(error, self.origin_of(request))),
                    };
                }
                Some(completion) => self.complete(completion),
                None => {
                    self.keep_in_flight(InFlight {
                        ticket,
                        reply,
                        origin: self.origin_of(request).clone(),
                        meter,
                        is_write,
                        cost: Cost::default(),
                        freshness: Freshness {
                            // Under simulated latency it reads a later state, whose age the host has not checked.
                            may_be_stale: may_be_stale && self.cluster.network().is_instant(),
                            ..Freshness::default()
                        },
                        change: None,
                    });
                    break Response::Pending(ticket);
                }
            }
        };
        CallResult {
            response,
            is_write,
            may_be_stale,
        }
    }

    #[inline(never)]
    fn keep_in_flight(&mut self, mut request: InFlight) {
        if request.is_write {
            request.cost = self.gate.begin_flight();
        } else if matches!(
            request.reply,
            Reply::BatchGet(_) | Reply::TransactGet(_) | Reply::StatementBatch(_)
        ) {
            let bound = paging::ReadBound {
                memory: Box::new(Rc::clone(&self.memory)),
                may_shorten: matches!(request.reply, Reply::BatchGet(_)),
            };
            paging::bound_read(&mut self.cluster, request.ticket, bound);
        }
        self.pending.in_flight.insert(request.ticket, Box::new(request));
    }

    /// See [`Receipts::settle`].
    #[inline]
    pub fn settle_receipt(&mut self, measured: Span) {
        self.pending.receipts.settle(&mut self.cluster.counters(), measured);
    }

    /// Advances the cluster to `now`.
    pub fn step(&mut self, now: Time) {
        self.cluster.step(now);
        self.collect();
    }

    /// Builds the responses to the requests that the cluster has completed.
    #[inline]
    pub fn collect(&mut self) {
        while let Some(completion) = self.cluster.next_completion() {
            self.complete(completion);
        }
    }

    #[inline(never)]
    fn complete(&mut self, completion: Completion) {
        let Some(request) = self
            .pending
            .in_flight
            .remove(&completion.ticket)
            .map(|request| *request)
        else {
            return match &mut self.pending.awaited {
                Some((ticket, outcome)) if *ticket == completion.ticket => *outcome = Some(completion.result),
                Some(_) | None => self.reports.push_back(completion),
            };
        };
        self.gate.end_flight(request.cost);
        if let Some(observer) = &self.observer {
            observer.on_outcome(Execution::Pending(request.ticket), &request.meter, &completion.result);
        }
        let (counters, end) = (&mut self.cluster.counters(), (&request.reply, &completion.result));
        (self.pending.receipts).issue(counters, request.meter, Some(request.ticket), completion.at, end);
        let result = completion
            .result
            .and_then(|outcome| respond(request.reply, outcome, &self.memory));
        let response = Completed {
            ticket: request.ticket,
            result: result.map_err(|error| with_arns(error, &request.origin)),
            is_write: request.is_write,
            freshness: request.freshness,
        };
        match request.change {
            None => self.pending.completed.push_back(response),
            Some(change) => self.pending.complete_with(self.now(), response, *change),
        }
    }

    /// The next completion of work without a caller: work that a feature has submitted to the cluster, or that a fork has inherited.
    #[inline]
    pub fn next_report(&mut self) -> Option<Completion> {
        self.reports.pop_front()
    }

    /// Issues a ticket for a request that a feature completes itself.
    pub fn new_ticket(&mut self, now: Time) -> Ticket {
        let ticket = self.cluster.submit(now, Work::Answer);
        self.collect();
        ticket
    }

    /// Replaces or delays the response of a call, finished or pending.
    pub fn override_response(&mut self, now: Time, call: CallResult, change: Override) -> CallResult {
        let response = match call.response.finished() {
            Err(ticket) => {
                if let Some(request) = self.pending.in_flight.get_mut(&ticket) {
                    request.change = Some(Box::new(change));
                }
                Response::Pending(ticket)
            }
            Ok(result) if change.delay > Span::ZERO => {
                let (ticket, is_write) = (self.new_ticket(now), call.is_write);
                self.pending.receipts.defer(ticket);
                let response = Completed {
                    ticket,
                    result,
                    is_write,
                    freshness: Freshness::default(),
                };
                self.pending.complete_with(self.now(), response, change);
                Response::Pending(ticket)
            }
            Ok(result) => change.error.map_or(result, Err).into(),
        };
        CallResult { response, ..call }
    }

    /// Checks that there is memory for work and for its commit batch, and that a write can be stored.
    ///
    /// # Errors
    /// ServiceUnavailable.
    pub fn admit(&self, estimate: MemoryEstimate) -> Result<(), Error> {
        if matches!(estimate, MemoryEstimate::Grow(_)) {
            self.gate.check_growth(self.now())?;
        }
        self.check_resources(estimate)
    }

    /// See [`Gate::pass`].
    ///
    /// # Errors
    /// The same.
    pub fn pass_gate(&mut self, now: Time, work: &Work, request: Request<'_>) -> Result<bool, Error> {
        (self.gate).pass(&self.cluster, &*self.memory, now, work, request.tree.len())
    }

    /// As [`Executor::admit`], without the check for space.
    ///
    /// # Errors
    /// The same.
    #[inline]
    pub fn check_resources(&self, estimate: MemoryEstimate) -> Result<(), Error> {
        match &self.write_rejection {
            Some(reason) if estimate != MemoryEstimate::Read => {
                let reason = reason.clone();
                Err(Error::ServiceUnavailable(Unavailable::Storage { reason }))
            }
            _ if self.gate.failed_flushes > 0 && self.needs_flush(estimate) => {
                self.request_flush();
                Err(Error::ServiceUnavailable(Unavailable::Unflushed))
            }
            _ => {
                (self.memory.check(estimate.with_journal(self.unpersisted_bytes))).inspect_err(|_| self.request_flush())
            }
        }
    }

    /// See [`Gate::needs_flush`].
    #[cold]
    #[inline(never)]
    pub fn needs_flush(&self, estimate: MemoryEstimate) -> bool {
        match estimate {
            MemoryEstimate::Read | MemoryEstimate::Delete => false,
            MemoryEstimate::Grow(growth) | MemoryEstimate::GrowWithBuffer { growth, .. } => {
                self.gate.needs_flush(&*self.memory, growth as u64)
            }
        }
    }

    /// A checkpoint frees the overlays, and without writes nothing else would start one. Each state needs only one.
    #[cold]
    #[inline(never)]
    fn request_flush(&self) {
        let version = self.cluster.image_version();
        if let Some(pager) = paging::pager(&self.cluster)
            && self.has_journal()
            && self.exhausted.replace(version) != version
        {
            pager.wants_checkpoint.set(true);
        }
    }

    /// Like [`Executor::admit`], for the work of a request. The scheduler takes that through the gate.
    ///
    /// # Errors
    /// Also AccessDeniedException, for a write to a read-only database.
    #[inline]
    pub fn admit_work(&self, work: &Work, estimate: MemoryEstimate) -> Result<(), Error> {
        let is_export = || matches!(work, Work::Control(Control::Of(_, TableAsk::Export(_))));
        if self.is_read_only && estimate != MemoryEstimate::Read && !is_export() {
            return Err(Error::AccessDeniedException(AccessFault::ReadOnly));
        }
        self.check_resources(estimate)
    }

    /// Rejects all writes but exports for good, and stops TTL and auto scaling. A fork is writable.
    pub fn make_read_only(&mut self) {
        self.is_read_only = true;
        paging::mark_read_only(&mut self.cluster);
    }

    /// See [`paging::drop_closed_streams`]. It does nothing in a read-only database.
    pub fn drop_closed_streams(&mut self) {
        if !self.is_read_only {
            paging::drop_closed_streams(&mut self.cluster);
        }
    }

    /// Rejects writes because they cannot be stored, or accepts them again if `reason` is `None`.
    pub fn reject_writes(&mut self, reason: Option<String>) {
        self.write_rejection = reason;
    }

    /// Why writes are rejected.
    pub fn write_rejection(&self) -> Option<&str> {
        self.write_rejection.as_deref()
    }

    /// Marks the current state as taken by a journal. The next commit batch is built in one allocation, so from now on writes are
    /// rejected before it outgrows the free memory.
    pub fn mark_persisted(&mut self) {
        self.unpersisted_bytes = Some(0);
        fix_record_times(&mut self.cluster);
        paging::resume_sweeps(&mut self.cluster);
    }

    /// Whether a journal stores the data.
    #[inline]
    pub fn has_journal(&self) -> bool {
        self.unpersisted_bytes.is_some()
    }

    /// The estimated size of the journal's next commit batch.
    pub fn unpersisted_bytes(&self) -> usize {
        self.unpersisted_bytes.unwrap_or(0)
    }

    /// Adds a write to that estimate.
    #[inline]
    pub fn add_unpersisted(&mut self, estimate: MemoryEstimate) {
        if let (MemoryEstimate::Grow(growth), Some(bytes)) = (estimate, &mut self.unpersisted_bytes) {
            *bytes = bytes.saturating_add(growth);
        }
    }
}

/// Whether work consists of eventually consistent reads.
#[inline]
pub fn is_eventual_read(work: &Work) -> bool {
    match work {
        Work::Get(get) => !get.consistent,
        Work::BatchGet(gets) => gets.iter().all(|get| !get.consistent),
        Work::Walk(walk) => !walk.consistent,
        Work::Walks(walks) => walks.iter().all(|walk| !walk.consistent),
        Work::Shard(_) => true,
        Work::Write(_)
        | Work::BatchWrite(_)
        | Work::TransactWrite(_)
        | Work::TransactGet(_)
        | Work::Control(_)
        | Work::Answer => false,
    }
}

/// Fills in the ARNs of the throttled resources that an error names.
#[inline(never)]
pub fn with_arns(mut error: Error, origin: &Origin) -> Error {
    for reason in error.throttling_reasons_mut() {
        let table = TableName::new(&reason.table);
        reason.resource = match &reason.index {
            Some(index) => origin.index(&table, &IndexName::new(index)),
            None => origin.table(&table),
        };
    }
    error
}
