//! The region: the one entrance. Flat request trees go in, flat response trees and errors come out.
//!
//! It owns a cluster, and keeps what an answer needs to know about each request without one. The caller brings the time with each
//! call. With the default network, each call is answered at once. On a network with latency, a call is [`Answer::Pending`] and
//! completes in a later [`Region::step`].

#[path = "../lab/inject/mod.rs"]
mod faults;
mod feeds;
#[path = "../global/mod.rs"]
mod global;
pub mod journal;
mod live;
#[path = "../executor/reading.rs"]
mod reading;
mod restore;
#[path = "../executor/memory.rs"]
mod room;
#[path = "../lab/explore/mod.rs"]
mod shaken;
mod transfers;

pub use faults::{Among, Blow, Exception, Fault, FaultId, LostKey};
pub use feeds::{Feed, FeedShard};
pub use global::{Batch, GlobalRows, StorageMark, WrittenRow, coordinate};
pub use live::{LiveId, LiveNews, LiveQueries};
pub use restore::{ClockStart, Restore};
pub use room::{Need, Room, Unmeasured};
pub use shaken::{Asked, Event, Shaken, Shaking};
pub use transfers::{ExportLines, ImportLines};

use crate::cluster::{
    AdminOptions, Cluster, ClusterOptions, Committed, Completion, Contributions, Description, EventLog, ImageVersion,
    InvalidNetwork, Measured, Network, Ticket, Trace,
};
use crate::error::{Error, Unavailable};
use crate::expression::ExpressionCache;
use crate::ordered::OrderedMap;
use crate::replica::HEARTBEAT;
use crate::request::authorize::{self, authorize};
use crate::request::plan::{KnownPlans, Plan, Work};
use crate::request::policy::{Environment, Principal};
use crate::request::respond::{Reply, respond};
use crate::request::{Context, Operation, dispatch};
use crate::store::snapshot::RegionImage;
use crate::table::{Catalog, IndexName, Origin, TableName};
use crate::time::{CallersClock, Span, Time};
use faults::{Amendment, Faults};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

/// How a region is set up.
#[derive(Clone, Debug)]
pub struct RegionOptions {
    /// Region and account that ARNs name.
    pub origin: Origin,
    /// Everything random follows from it.
    pub seed: u64,
    /// What the simulated network does to messages.
    pub network: Network,
    /// True if CREATING, UPDATING and DELETING are shown for a while.
    pub transient_states: bool,
    /// Partitions that a new table or index starts with.
    pub partitions: u32,
    /// How many days of the past all tables keep; `None` if only those with point-in-time recovery do.
    pub history_days: Option<u32>,
    /// True if requests are throttled by the capacity of what they use.
    pub throttling: bool,
    /// True if large tables are copied into new indexes in slices, one a call.
    pub is_paced: bool,
    /// What a partition may hold before it is split, in bytes; none for AWS's 10 GB.
    pub split_bytes: Option<u64>,
    /// What an item collection may have on tables with local indexes, in bytes; none for AWS's 10 GB.
    pub collection_bytes: Option<u64>,
    /// The time between heartbeats while something may be wrong.
    pub heartbeat: Span,
    /// The host's memory.
    pub room: Rc<dyn Room>,
    /// How time goes on for a region that was stored.
    pub clock: ClockStart,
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
            split_bytes: None,
            collection_bytes: None,
            heartbeat: HEARTBEAT,
            room: Rc::new(Unmeasured),
            clock: ClockStart::default(),
        }
    }
}

/// Who calls.
#[derive(Clone, Debug)]
pub struct Caller {
    /// Region and account that ARNs are of.
    pub origin: Origin,
    /// Who it has proven to be; where nobody proves anything, nobody is refused anything.
    pub principal: Option<Principal>,
    /// When and from where its request was received.
    pub environment: Environment,
}

/// What came of a call so far.
#[derive(Debug)]
pub enum Answer {
    /// The response, a flat tree.
    Done(Vec<u8>),
    /// The service's error.
    Failed(Error),
    /// Not answered yet.
    Pending(Ticket),
}

/// A DynamoDB region.
#[derive(Debug)]
pub struct Region {
    origin: Origin,
    seed: u64,
    cluster: Cluster,
    /// Shared with forks, like the known plans: each would learn the same again.
    expressions: Rc<RefCell<ExpressionCache>>,
    known: Rc<RefCell<KnownPlans>>,
    room: Rc<dyn Room>,
    /// What the answers of pending requests need.
    waiting: OrderedMap<Ticket, Waiting>,
    completed: VecDeque<Answered>,
    /// Whether the last call may have changed something.
    is_write: bool,
    /// Whether the last response is valid even if another process has written to the storage. Only kept up with a journal.
    may_be_stale: bool,
    /// Why nothing can be written.
    store_fault: Option<String>,
    /// What was written since the last group of a journal; `None` without a journal.
    unstored_bytes: Option<usize>,
    /// What shakes it; hardly anything does.
    shaken: Option<Box<Shaken>>,
    faults: Faults,
    live: LiveQueries,
    global: GlobalRows,
}

/// What the answer of a pending request needs.
#[derive(Debug)]
struct Waiting {
    /// Who gets it.
    ticket: Ticket,
    reply: Reply,
    /// Whom its ARNs are for.
    origin: Origin,
    /// Whether it may have changed something.
    is_write: bool,
    measured: Measured,
    /// What a fault makes of it.
    amendment: Option<Box<Amendment>>,
}

/// A request that has been answered since it was left pending.
#[derive(Debug)]
struct Answered {
    ticket: Ticket,
    result: Result<Vec<u8>, Error>,
    /// Whether it may have changed something.
    is_write: bool,
}

impl Region {
    /// A region without tables.
    pub fn new(options: RegionOptions) -> Self {
        let mut cluster = Cluster::new(ClusterOptions {
            seed: options.seed,
            network: options.network,
            admin: AdminOptions {
                transient_states: options.transient_states,
                partitions: options.partitions,
                history_days: options.history_days,
            },
            throttling: options.throttling,
            is_paced: options.is_paced,
            split_bytes: options.split_bytes,
            collection_bytes: options.collection_bytes,
        });
        cluster.set_heartbeat(options.heartbeat);
        Region::around(cluster, options.origin, options.seed, options.room)
    }

    /// A region of which nothing has been asked yet.
    fn around(cluster: Cluster, origin: Origin, seed: u64, room: Rc<dyn Room>) -> Self {
        Region {
            origin,
            seed,
            cluster,
            expressions: Rc::default(),
            known: Rc::default(),
            room,
            waiting: OrderedMap::new(),
            completed: VecDeque::new(),
            is_write: false,
            may_be_stale: false,
            store_fault: None,
            unstored_bytes: None,
            shaken: None,
            faults: Faults::default(),
            live: LiveQueries::default(),
            global: GlobalRows::default(),
        }
    }

    /// Region and account that ARNs name unless a call says otherwise.
    pub fn origin(&self) -> &Origin {
        &self.origin
    }
    /// The present moment of virtual time.
    pub fn now(&self) -> Time {
        self.cluster.now()
    }
    /// The tables.
    pub fn catalog(&self) -> &Rc<Catalog> {
        self.cluster.catalog()
    }

    /// Says how the clock of those who call now stands to the region's: times to live may be of theirs.
    pub fn set_callers_clock(&mut self, clock: CallersClock) {
        self.cluster.set_callers_clock(clock);
    }

    /// Runs an operation at `now`. `tree` is its request: a flat map of the API's members.
    pub fn call(&mut self, now: Time, operation: Operation, tree: &[u8]) -> Answer {
        self.call_as(now, None, operation, tree)
    }

    /// Runs an operation for a caller whose credentials say who it is: ARNs are of its region, policies are asked about it.
    pub fn call_as(&mut self, now: Time, caller: Option<&Caller>, operation: Operation, tree: &[u8]) -> Answer {
        if let Some(mut shaken) = self.shaken.take() {
            let answer = shaken.call(self, now, caller, operation, tree);
            self.shaken = Some(shaken);
            return answer;
        }
        if self.cluster.next_deadline().is_some_and(|next| next <= now) {
            self.cluster.catch_up(now);
            self.collect();
        }
        let planned = self.plan(caller, operation, tree);
        if let Ok(plan) = &planned
            && global::is_strong(&plan.work)
            && let Some(answer) = self.begin_strong(now, caller, (operation, tree), plan)
        {
            return answer;
        }
        self.answer(now, caller, operation, tree, planned)
    }

    /// Goes on with a request that was planned.
    #[inline]
    fn answer(
        &mut self,
        now: Time,
        caller: Option<&Caller>,
        operation: Operation,
        tree: &[u8],
        planned: Result<Plan, Error>,
    ) -> Answer {
        if self.faults.are_set() {
            self.call_among_faults(now, caller, (operation, tree), planned)
        } else {
            self.carry_out(now, caller, (operation, tree), planned)
        }
    }

    /// Carries out a request if it is right and there is room.
    #[inline]
    fn carry_out(
        &mut self,
        now: Time,
        caller: Option<&Caller>,
        (operation, tree): (Operation, &[u8]),
        planned: Result<Plan, Error>,
    ) -> Answer {
        match planned {
            Ok(mut plan) => {
                let need = room::need(&plan.work, &self.cluster);
                self.is_write = need != Need::Read;
                match self.unavailable(self.journalled(need)) {
                    None => {
                        self.note_unstored(need);
                        if self.unstored_bytes.is_some() {
                            self.may_be_stale = journal::is_eventual(&plan.work);
                        }
                        global::share(&mut plan.work, operation, tree);
                        self.execute(now, caller, operation, plan)
                    }
                    Some(cause) => {
                        self.may_be_stale = true;
                        let error = Error::ServiceUnavailable(cause);
                        let measured = self.cluster.measure(now, operation, &plan.work);
                        self.cluster.count_error(&measured, now, &error);
                        Answer::Failed(error)
                    }
                }
            }
            Err(error) => {
                self.is_write = false;
                self.may_be_stale = false;
                self.cluster.count_refused(now, &error);
                Answer::Failed(error)
            }
        }
    }

    /// Says that a journal has everything that was written so far. From then on, writes are refused before the next group has no room: it
    /// is made in one piece.
    pub fn note_journalled(&mut self) {
        self.unstored_bytes = Some(0);
    }

    /// About what the next group of the journal will have.
    pub fn unstored_bytes(&self) -> usize {
        self.unstored_bytes.unwrap_or(0)
    }

    /// What the next group takes while it is made.
    #[inline]
    fn journalled(&self, need: Need) -> Need {
        match (need, self.unstored_bytes) {
            (Need::Grow(growth), Some(unstored)) => Need::GrowAndGather {
                growth,
                gathered: unstored.saturating_add(growth),
            },
            _ => need,
        }
    }

    #[inline]
    fn note_unstored(&mut self, need: Need) {
        if let (Need::Grow(growth), Some(unstored)) = (need, &mut self.unstored_bytes) {
            *unstored = unstored.saturating_add(growth);
        }
    }

    /// Whether the last response is valid even if another process has written to the storage: that of an eventually consistent read.
    pub fn may_be_stale(&self) -> bool {
        self.may_be_stale
    }

    /// Whether the last call that was answered may have changed something.
    pub fn is_write(&self) -> bool {
        self.is_write
    }

    /// Why what needs this cannot be carried out now.
    fn unavailable(&self, need: Need) -> Option<Unavailable> {
        match &self.store_fault {
            Some(reason) if need != Need::Read => Some(Unavailable::Storage { reason: reason.clone() }),
            _ if self.room.has(need) => None,
            _ => Some(Unavailable::Memory {
                limit_bytes: self.room.limit_bytes(),
            }),
        }
    }

    /// Refuses writes from now on, because what has changed cannot be stored; takes them again when there is no `reason` any more.
    pub fn refuse_writes(&mut self, reason: Option<String>) {
        self.store_fault = reason;
    }

    fn plan(&mut self, caller: Option<&Caller>, operation: Operation, tree: &[u8]) -> Result<Plan, Error> {
        let origin = caller.map_or(&self.origin, |caller| &caller.origin);
        let catalog = self.cluster.catalog();
        // Forks share both caches, and a trap in one of them leaves them borrowed for good.
        if self.expressions.try_borrow_mut().is_err() {
            self.expressions = Rc::default();
        }
        if !self.known.try_borrow_mut().is_ok_and(|known| known.are_of(catalog)) {
            self.known = Rc::new(RefCell::new(KnownPlans::of(catalog)));
        }
        let mut known = self.known.borrow_mut();
        let context = Context {
            expressions: &mut self.expressions.borrow_mut(),
            catalog,
            origin,
        };
        let plan = match known.find(operation, tree) {
            Some(plan) => {
                debug_assert_eq!(
                    format!("{:?}", dispatch(operation, tree, context)),
                    format!("{:?}", Ok::<_, Error>(&plan))
                );
                plan
            }
            None => planned_anew(&mut known, operation, tree, context)?,
        };
        if let Some(caller) = caller
            && let Some(principal) = &caller.principal
        {
            let request = authorize::Request {
                principal,
                environment: &caller.environment,
                origin,
                operation,
                tree,
            };
            authorize(&request, &plan, catalog)?;
        }
        self.check_global(&plan)?;
        Ok(plan)
    }

    /// Carries out a plan at `now`.
    fn execute(&mut self, now: Time, caller: Option<&Caller>, operation: Operation, plan: Plan) -> Answer {
        let Plan { work, reply } = plan;
        let measured = self.cluster.measure(now, operation, &work);
        let deletes = self.global.deletes_of(&work);
        let ticket = self.cluster.submit(now, work);
        let mut reply = Some(reply);
        let mut answer = None;
        while let Some(completion) = self.cluster.next_completion() {
            if completion.ticket == ticket
                && let Some(reply) = reply.take()
            {
                self.cluster.count(&measured, completion.at, &completion.result);
                if let Some(deletes) = &deletes {
                    deletes.complete(self, &completion);
                }
                answer = Some(completion.result.and_then(|outcome| respond(reply, outcome)));
            } else {
                self.complete(completion);
            }
        }
        let origin = caller.map_or(&self.origin, |caller| &caller.origin);
        match (answer, reply) {
            (Some(Ok(tree)), _) => Answer::Done(tree),
            (Some(Err(error)), _) => Answer::Failed(located(error, origin)),
            (None, Some(reply)) => {
                let origin = origin.clone();
                self.await_answer(ticket, reply, origin, measured);
                if let Some(deletes) = deletes {
                    self.global.await_deletes(ticket, deletes);
                }
                Answer::Pending(ticket)
            }
            (None, None) => unreachable!("a reply is taken for an answer"),
        }
    }

    /// Keeps what is needed to answer a request later.
    #[inline(never)]
    fn await_answer(&mut self, ticket: Ticket, reply: Reply, origin: Origin, measured: Measured) {
        let is_write = self.is_write;
        let waiting = Waiting {
            ticket,
            reply,
            origin,
            is_write,
            measured,
            amendment: None,
        };
        self.waiting.insert(ticket, waiting);
    }

    /// Lets time pass to `now`. Returns how many requests have been answered and not been taken.
    pub fn step(&mut self, now: Time) -> usize {
        self.cluster.step(now);
        self.collect();
        if let Some(mut shaken) = self.shaken.take() {
            shaken.step(self, now);
            self.shaken = Some(shaken);
        }
        while let Some(answered) = self.faults.release(now) {
            self.completed.push_back(answered);
        }
        self.go_on_strong(now);
        self.completed.len()
    }

    fn collect(&mut self) {
        while let Some(completion) = self.cluster.next_completion() {
            self.complete(completion);
        }
    }

    #[inline(never)]
    fn complete(&mut self, completion: Completion) {
        // A fork goes on with what was under way, but nobody waits for it there.
        if let Some(waiting) = self.waiting.remove(&completion.ticket) {
            self.cluster.count(&waiting.measured, completion.at, &completion.result);
            if let Some(deletes) = self.global.take_deletes(completion.ticket) {
                deletes.complete(self, &completion);
            }
            let result = completion.result.and_then(|outcome| respond(waiting.reply, outcome));
            let answered = Answered {
                ticket: waiting.ticket,
                result: result.map_err(|error| located(error, &waiting.origin)),
                is_write: waiting.is_write,
            };
            match waiting.amendment {
                None => self.completed.push_back(answered),
                Some(amendment) => self.amend(answered, *amendment),
            }
        } else {
            self.end_replicated(&completion);
        }
    }

    /// A ticket under which a caller waits for an answer that no work of the cluster gives.
    fn new_ticket(&mut self, now: Time) -> Ticket {
        let ticket = self.cluster.submit(now, Work::Answer);
        self.collect();
        ticket
    }

    /// Has the answer to a pending request given to another ticket.
    fn answer_as(&mut self, pending: Ticket, other: Ticket) {
        match self.waiting.get_mut(&pending) {
            Some(waiting) => waiting.ticket = other,
            None => self.faults.answer_as(pending, other),
        }
    }

    /// The next request that has been answered since it was left pending.
    pub fn next_completion(&mut self) -> Option<(Ticket, Result<Vec<u8>, Error>)> {
        let answered = self.completed.pop_front()?;
        self.is_write = answered.is_write;
        self.may_be_stale = false;
        Some((answered.ticket, answered.result))
    }
    /// Number of requests that have not been answered.
    pub fn pending(&self) -> usize {
        self.waiting.len() + self.faults.held()
    }
    /// When something will happen next; `None` when nothing is going on.
    pub fn next_deadline(&self) -> Option<Time> {
        let next = self.cluster.next_deadline();
        if self.shaken.is_none() && self.faults.held() == 0 && self.global.is_quiet() {
            return next;
        }
        let late = self.shaken.as_ref().and_then(|shaken| shaken.next_deadline());
        let others = [late, self.faults.next_release(), self.global.next_deadline()];
        others.into_iter().flatten().chain(next).min()
    }

    /// Partitions and replicas.
    pub fn describe(&self) -> Description {
        self.cluster.describe()
    }
    /// What was noted after the first `after` notes, as far as it is kept.
    pub fn event_log(&self, after: u64) -> EventLog {
        self.cluster.event_log(after)
    }
    /// The keys of a table, or of one of its global indexes, that were asked for most; `None` if there is no such table or index.
    pub fn contributors(&self, table: &str, index: Option<&str>) -> Option<Contributions> {
        self.cluster.contributors(table, index)
    }
    /// What happened.
    pub fn trace(&self) -> &Trace {
        self.cluster.trace()
    }
    /// The cluster, to look at.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }
    /// The cluster, to have something go wrong in it. Requests that are answered by that are taken in by the next [`Region::step`].
    pub fn cluster_mut(&mut self) -> &mut Cluster {
        &mut self.cluster
    }
    /// Loses the transaction coordinator with all it knows but its ledger; another takes its place. What it had left half-way is
    /// ended, and its callers are answered with an InternalServerError.
    pub fn lose_coordinator(&mut self) {
        self.cluster.lose_coordinator();
        self.collect();
    }
    /// Changes the network for messages sent from now on.
    ///
    /// # Errors
    /// [`InvalidNetwork`], and nothing changes.
    pub fn set_network(&mut self, latency_ms: [f64; 2], loss: f64, reorder: f64) -> Result<(), InvalidNetwork> {
        self.cluster.set_network(Network::new(latency_ms, loss, reorder)?);
        Ok(())
    }

    /// An independent region with the same contents, which it shares until one of them changes something. Requests that are
    /// under way take effect in both and are answered here only. It has no faults.
    pub fn fork(&self) -> Region {
        let mut cluster = self.cluster.healed_copy();
        // The host moves data for this region only.
        cluster.settle_transfers();
        cluster.forget_regions();
        Region {
            expressions: Rc::clone(&self.expressions),
            known: Rc::clone(&self.known),
            ..Region::around(cluster, self.origin.clone(), self.seed, Rc::clone(&self.room))
        }
    }

    /// A region to read, as this one was at the end of a second since the epoch: with the tables that remember it. `None` if none does.
    pub fn at(&self, second: u64) -> Option<Region> {
        let mut then = self.fork();
        then.cluster.without_latency(|cluster| cluster.rewind(second)).then(|| {
            then.refuse_writes(Some("this is a view of the past".to_owned()));
            then
        })
    }

    /// Has requests meet what AWS may do to them, from now on.
    pub fn shake(&mut self, shaken: Shaken) {
        self.shaken = Some(Box::new(shaken));
    }
    /// What shakes it.
    pub fn shaken(&self) -> Option<&Shaken> {
        self.shaken.as_deref()
    }

    /// Everything committed, as the trees that hold it.
    fn committed(&self) -> Committed {
        self.cluster.committed(self.seed)
    }

    /// Everything committed, as it stands; what is written later does not change it.
    pub fn image(&self) -> RegionImage {
        self.cluster.image(self.seed)
    }
    /// Which state an image would show now: while it is the same, nothing needs to be stored.
    pub fn image_version(&self) -> ImageVersion {
        self.cluster.image_version()
    }
}

/// Plans a request that has no known plan, and keeps the plan.
#[inline(never)]
fn planned_anew(
    known: &mut KnownPlans,
    operation: Operation,
    tree: &[u8],
    context: Context<'_>,
) -> Result<Plan, Error> {
    let plan = dispatch(operation, tree, context)?;
    known.keep(operation, tree, &plan);
    Ok(plan)
}

/// An error that says where what it is about lies, as its caller knows the place.
#[inline(never)]
fn located(mut error: Error, origin: &Origin) -> Error {
    for reason in error.throttling_reasons_mut() {
        let table = TableName::new(&reason.table);
        reason.resource = match &reason.index {
            Some(index) => origin.index(&table, &IndexName::new(index)),
            None => origin.table(&table),
        };
    }
    error
}
