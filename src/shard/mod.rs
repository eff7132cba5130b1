//! One database over many shards, each of which owns a range of partition key hashes. docs/internals/spread.md describes the protocol.
//!
//! This module does no I/O. The host gives a [`Shard`] requests and messages, and sends the messages that it produces once the journal has
//! everything that they show. Each multi-step procedure is an `async fn`, polled by the deterministic scheduler in `task`.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `map`, `state`, `fence` | ranges and routes; the stored protocol state; locks and holds |
//! | `node`, `task`, `queue` | the state that tasks share; their scheduler; the order of clients' requests |
//! | `message`, `relay`, `retry` | RPCs between shards, the encoding of errors, and retries |
//! | `request` | routes a request to its lead, which divides it |
//! | `rows`, `walk`, `transaction`, `streams` | items and batches; Query and Scan; transactions; the Streams API |
//! | `tracker`, `outbox`, `backfill` | detects changed rows; propagates them to indexes; fills new indexes |
//! | `catalog`, `control`, `publication` | the replicated table definitions; their changes; pushing them to all shards |
//! | `report`, `verify`, `health` | gathering from all shards; comparing indexes with tables; `status()` |
//! | `rollback`, `salvage` | detecting that a shard was restored; reading it nevertheless |
//! | `split`, `destroy` | the life cycle of shards |
//! | `archived` | interprets the stored state for the archive |
//! | `restore` | writing the tables and rows of an archive |
//! | `backups` | moving backups to the archive; exports from it |
//! | `support` | rejects the features that are left out |

pub mod archived;
mod backfill;
mod backups;
mod catalog;
mod control;
mod destroy;
mod fence;
mod health;
mod map;
mod message;
mod node;
mod outbox;
mod publication;
mod queue;
mod relay;
mod report;
mod request;
mod restore;
mod retry;
mod rollback;
mod routing;
mod rows;
mod salvage;
#[cfg(test)]
mod schema;
mod split;
mod state;
mod streams;
mod support;
mod task;
mod tracker;
mod transaction;
mod verify;
mod walk;

pub use catalog::stored_catalog;
pub use health::Health;
pub use map::ShardNumber;
pub use message::Outgoing;
pub use routing::{Identity, Routing};
pub use rows::{RowId, RowImage};
pub use state::ShardState;
pub use transaction::tokens::{decode_token, encode_token};
pub use verify::INDEX_MISMATCH;

use crate::cluster::{Cluster, ClusterOptions, Ticket, local};
use crate::error::Error;
use crate::executor::{CallResult, Completed, Executor, Freshness, MemoryEstimate, OwnedRequest, Request};
use crate::features::Feature;
use crate::live::{LiveQueries, Scope};
use crate::request::plan::{Plan, Work};
use crate::rows::Rebase;
use crate::store::Corrupt;
use crate::time::Time;
use node::Node;
use state::Role;
use std::cell::RefMut;
use std::rc::Rc;
use task::Task;

/// The default of [`Settings::split_rate`].
pub const SPLIT_RATE: u32 = 500;

/// The configuration of a shard.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The size at which a shard splits.
    pub split_bytes: u64,
    /// The requests per second, over a minute, above which it splits.
    pub split_rate: u32,
    /// The host's address of this object. Other shards reach the root by it.
    pub address: String,
    /// Seeds all ids. It must differ each time that a shard is loaded.
    pub entropy: u64,
    /// Whether a shard that was rolled back serves reads.
    pub is_salvaging: bool,
    /// Whether the host has an archive, on which backups, PITR and exports depend.
    pub has_archive: bool,
}

/// The input of a shard.
#[derive(Clone, Copy, Debug)]
pub enum Input<'a> {
    /// An API request, to a database that has split.
    Request(Request<'a>),
    /// A message from another shard. The response is the reply.
    Message(&'a [u8]),
    /// Lists all shards, as JSON.
    ListShards,
    /// Compares the indexes with their tables, and lists the problems as JSON.
    Verify,
    /// Erases all other shards. The root [is erased](Shard::is_erased) afterwards.
    Destroy,
    /// In the root: a catalog change of a restore.
    Restore(&'a crate::cluster::fill::Command),
    /// In the root: [rows](crate::executor::restore) of a restore.
    RestoreRows(&'a [u8]),
}

/// The shard of a region, if it is one. A build without the feature has none, so the compiler removes the code that uses it.
#[derive(Debug, Default)]
pub struct ShardSlot(Option<std::mem::ManuallyDrop<Box<Shard>>>);

impl ShardSlot {
    /// The shard.
    #[inline(always)]
    pub fn get(&self) -> Option<&Shard> {
        self.0
            .as_ref()
            .filter(|_| Feature::Spread.is_built())
            .map(|shard| &***shard)
    }

    /// The same, for modification.
    #[inline(always)]
    pub fn get_mut(&mut self) -> Option<&mut Shard> {
        self.0
            .as_mut()
            .filter(|_| Feature::Spread.is_built())
            .map(|shard| &mut ***shard)
    }

    /// Notes a new live query. It cannot wait for the witness as a request does, but fails if that reveals a rollback.
    #[inline(always)]
    pub fn note_live_query(&mut self, executor: &mut Executor, live: &mut LiveQueries) {
        if let Some(shard) = self.get_mut() {
            let node = Rc::clone(&shard.node);
            shard.node.spawn(async move { rollback::await_witness(&node).await });
            shard.run(executor, live, executor.cluster.now());
        }
    }

    /// Continues the shard's tasks.
    #[inline(always)]
    pub fn run(&mut self, executor: &mut Executor, live: &mut LiveQueries, now: Time) {
        if let Some(shard) = self.get_mut() {
            shard.run(executor, live, now);
        }
    }
}

impl Drop for ShardSlot {
    fn drop(&mut self) {
        if Feature::Spread.is_built() {
            drop(self.0.take().map(std::mem::ManuallyDrop::into_inner));
        }
    }
}

impl From<Shard> for ShardSlot {
    fn from(shard: Shard) -> Self {
        ShardSlot(Some(std::mem::ManuallyDrop::new(Box::new(shard))))
    }
}

/// A region's part in a spread database. Until its first split, the region serves requests itself, and nothing of this is stored.
pub struct Shard {
    node: Rc<Node>,
    tasks: Vec<Task<'static, ()>>,
    last_ticket: u32,
    /// Whether the cluster was stalled when the tasks last ran. Changes that it makes when it resumes may cause work.
    is_stalled: bool,
}

impl std::fmt::Debug for Shard {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.node.meta().fmt(f)
    }
}

impl Drop for Shard {
    fn drop(&mut self) {
        // Tasks that have not been polled yet refer to the node that holds them.
        self.node.scheduler.drop_unstarted();
    }
}

impl Shard {
    /// Makes a region a shard, with the state that recovery has found. Stored work resumes with the first step.
    ///
    /// # Errors
    /// [`Corrupt::Undecodable`] for an invalid state.
    pub fn new(
        settings: Settings,
        state: ShardState,
        executor: &mut Executor,
        live: &mut LiveQueries,
    ) -> Result<Shard, Corrupt> {
        let cluster = Cluster::new(ClusterOptions::default());
        let placeholder = Executor::new(cluster, executor.origin().clone(), 0, Rc::clone(executor.memory()));
        let node = Rc::new(Node::new(settings, state, placeholder).ok_or(Corrupt::Undecodable)?);
        let shard = Shard {
            node: Rc::clone(&node),
            tasks: Vec::new(),
            last_ticket: 0,
            is_stalled: false,
        };
        if shard.is_split() {
            executor.shared_catalog = Some(Rc::clone(&node.definitions().catalog));
        }
        local::set_expiry_filter(&mut executor.cluster, Rc::clone(&node.fence) as _);
        crate::cluster::paging::set_serial(&mut executor.cluster);
        tracker::track(&node, &executor.cluster);
        split::start_measuring(&node, &executor.cluster);
        outbox::recover(&node, executor.now())
            .and_then(|()| transaction::recover(&node, executor.now()))
            .ok_or(Corrupt::Undecodable)?;
        rollback::start(&node);
        node.spawn(outbox::run(Rc::clone(&node)));
        node.spawn(backfill::run(Rc::clone(&node)));
        node.spawn(publication::run(Rc::clone(&node)));
        node.spawn(verify::expire(Rc::clone(&node)));
        node.spawn(split::run(Rc::clone(&node)));
        node.spawn(split::erase_if_orphaned(Rc::clone(&node)));
        node.spawn(destroy::run(Rc::clone(&node)));
        live.restrict(executor, shard.scope());
        Ok(shard)
    }

    /// Whether the database has more than the ordinary state. From then on, [`Shard::handle`] serves its requests.
    pub fn is_split(&self) -> bool {
        self.node.is_split()
    }

    /// Checks a request to a database that has not split, and counts it towards the load.
    ///
    /// # Errors
    /// ValidationException if the request needs a feature that is left out; otherwise that of `planned`.
    pub fn admit_unsplit(&self, now: Time, request: Request<'_>, planned: Result<Plan, Error>) -> Result<Plan, Error> {
        let plan = support::check(&self.node, request, planned)?;
        if let Some(hash) = request::first_hash(&plan.work) {
            self.node.load.borrow_mut().record(now, hash, &self.node.settings);
        }
        Ok(plan)
    }

    /// Starts a task for the input, and runs all tasks as far as they can get.
    pub fn handle(
        &mut self,
        executor: &mut Executor,
        live: &mut LiveQueries,
        now: Time,
        input: Input<'_>,
    ) -> CallResult {
        let node = Rc::clone(&self.node);
        let mut owned = None;
        let (is_write, response): (bool, Task<'static, Result<Vec<u8>, Error>>) = match input {
            Input::Request(request) => (
                !request.operation.is_read(),
                Box::pin(request::serve(node, owned.insert(OwnedRequest::new(request)).clone())),
            ),
            Input::Message(bytes) => (true, Box::pin(message::receive(node, bytes))),
            Input::ListShards => (false, Box::pin(report::list_shards(node))),
            Input::Verify => (false, Box::pin(verify::request(node))),
            Input::Destroy => (true, Box::pin(destroy::request(node))),
            Input::Restore(command) => (true, Box::pin(restore::command(node, command.clone()))),
            Input::RestoreRows(rows) => {
                let writes = crate::executor::restore::writes(rows, &node.definitions().catalog);
                (true, Box::pin(restore::write(node, writes)))
            }
        };
        // The cluster's own tickets, which an unsplit database has issued, are far below these.
        self.last_ticket = self.last_ticket.wrapping_add(1);
        let (node, ticket) = (Rc::clone(&self.node), Ticket(self.last_ticket | 1 << 31));
        let task = async move {
            let result = response.await;
            let completed = Completed {
                ticket,
                result,
                is_write,
                freshness: Freshness::default(),
            };
            node.executor().pending.receipts.defer(ticket);
            node.executor().pending.completed.push_back(completed);
        };
        // A request of either shard may be waiting for a message, so none is queued.
        if matches!(input, Input::Message(_)) {
            self.node.spawn(task);
        } else {
            self.node.enqueue(task, owned);
        }
        self.run(executor, live, now);
        executor.pending.receipts.resume(ticket);
        let completed = &mut executor.pending.completed;
        let own = completed.iter().position(|completed| completed.ticket == ticket);
        match own.and_then(|at| completed.remove(at)) {
            Some(completed) => CallResult {
                response: completed.result.into(),
                is_write,
                may_be_stale: false,
            },
            None => CallResult::pending(ticket, is_write),
        }
    }

    /// Runs all tasks as far as they can get. It must follow every change of the cluster, before the next commit batch is taken.
    #[inline(never)]
    fn run(&mut self, executor: &mut Executor, live: &mut LiveQueries, now: Time) {
        let node = &self.node;
        node.scheduler.advance_to(now);
        node.scheduler.calendar.set(executor.cluster.calendar());
        if node.is_split() {
            executor.cluster.catch_up(now);
            executor.collect();
        }
        tracker::track(node, &executor.cluster);
        // A future cannot keep a borrow between polls, so the node holds the executor while they run.
        std::mem::swap(executor, &mut node.executor());
        node.run(&mut self.tasks);
        std::mem::swap(executor, &mut node.executor());
        tracker::track(node, &executor.cluster);
        if node.state().has_writes() {
            rollback::advance(node);
            executor.add_unpersisted(MemoryEstimate::Grow(node.state().take_written_bytes()));
            local::note_change(&mut executor.cluster);
        }
        self.is_stalled = executor.cluster.is_stalled();
        live.restrict(executor, self.scope());
    }

    fn scope(&self) -> Scope {
        Scope {
            hashes: self.node.fence.served.get().map(|range| range.first..=range.last),
            problem: rollback::check(&self.node, true).err(),
            has_entry_tables: self.is_split(),
        }
    }

    /// The next message to send.
    pub fn take_message(&self) -> Option<Outgoing> {
        self.node.mailbox.borrow_mut().outgoing.pop_front()
    }

    /// A message for the host's log.
    pub fn take_warning(&self) -> Option<String> {
        self.node.warning.take()
    }

    /// Supplies the reply to a message, or `None` if it may or may not have been delivered. The next step processes it.
    pub fn deliver_reply(&self, id: u32, reply: Option<Vec<u8>>) {
        self.node.mailbox.borrow_mut().deliver(id, reply);
    }

    /// When the next timer is due.
    pub fn deadline(&self) -> Option<Time> {
        self.node.scheduler.deadline()
    }

    /// Whether work is outstanding that no request will trigger. The host must load the shard again if it is evicted.
    pub fn is_busy(&self) -> bool {
        self.node.is_busy() || self.is_stalled && self.is_split()
    }

    /// Whether the host has to delete all storage of this object.
    pub fn is_erased(&self) -> bool {
        self.node.meta().role == Role::Erased
    }

    /// Whether there is a message, a warning, a timer, outstanding work or an erasure.
    pub fn needs_host(&self) -> bool {
        let has_message = !self.node.mailbox.borrow().outgoing.is_empty() || self.node.warning.borrow().is_some();
        has_message || self.deadline().is_some() || self.is_busy() || self.is_erased()
    }

    /// The shard that probably owns the first key of some work, unless it is this one.
    pub fn locate(&self, work: &Work) -> Option<ShardNumber> {
        Some(request::lead(&self.node, work)).filter(|lead| *lead != self.node.number())
    }

    /// The state that the journal stores.
    pub fn state(&self) -> RefMut<'_, ShardState> {
        self.node.state()
    }

    /// Moves its snapshots to a new checkpoint.
    pub fn rebase(&self, rebase: &Rebase) {
        self.node.tracker.borrow_mut().rebase(rebase);
    }
}
