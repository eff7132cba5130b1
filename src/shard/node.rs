//! The state that the tasks of a shard share, and the check that it owns a hash.

use super::Settings;
use super::catalog::Definitions;
use super::fence::Fence;
use super::map::{ROOT, Route, ShardMap, ShardNumber, hex};
use super::message::{Fault, Mailbox};
use super::outbox::Outbox;
use super::report::LastCounts;
use super::rollback::Detector;
use super::rows::RowId;
use super::split::{Load, Splitter};
use super::state::{Meta, Role, Section, ShardState};
use super::task::Scheduler;
use super::tracker::Tracker;
use super::transaction::Transactions;
use super::verify::Comparisons;
use super::{backfill, backups, publication};
use crate::cluster::{Purpose, Random};
use crate::error::Error;
use crate::error::spread::Unsupported;
use crate::executor::{Executor, MemoryEstimate};
use crate::replica::{Canary, is_in};
use crate::request::plan::{Outcome, Work};
use crate::table::Catalog;
use std::cell::{Cell, Ref, RefCell, RefMut};
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;

/// No borrow of a field is held across a wait.
pub struct Node {
    pub settings: Settings,
    pub scheduler: Scheduler,
    pub fence: Rc<Fence>,
    pub mailbox: RefCell<Mailbox>,
    pub tracker: RefCell<Tracker>,
    pub outbox: RefCell<Outbox>,
    pub transactions: RefCell<Transactions>,
    pub splitter: RefCell<Splitter>,
    pub load: RefCell<Load>,
    pub detector: Detector,
    pub host_jobs: RefCell<backups::HostJobs>,
    pub comparisons: RefCell<Comparisons>,
    pub last_counts: RefCell<LastCounts>,
    /// Why the last push of the catalog has failed.
    pub publication_error: RefCell<Option<Error>>,
    /// A message that the host has not logged yet.
    pub warning: RefCell<Option<String>>,
    /// The catalog with the stream shards of all shards, as it was last gathered.
    pub stream_directory: RefCell<Option<(u64, Rc<Catalog>)>>,
    /// The left-out feature that an unsplit database uses, as of a version of its catalog.
    pub conflict: Cell<Option<(u64, Option<Unsupported>)>>,
    /// The region's executor while tasks run, and a placeholder otherwise.
    executor: RefCell<Executor>,
    random: RefCell<Random>,
    state: RefCell<ShardState>,
    // Decoded values of `state`.
    meta: RefCell<Meta>,
    map: RefCell<ShardMap>,
    definitions: RefCell<Rc<Definitions>>,
}

impl Node {
    /// `None` if the state is invalid.
    pub fn new(settings: Settings, state: ShardState, placeholder: Executor) -> Option<Node> {
        let (meta, map, definitions) = match state.bytes(&Section::Catalog.key(&[])) {
            None if state.has_any(Section::Meta) => return None,
            None => Default::default(),
            Some(catalog) => (
                state.get::<Meta>(&Section::Meta.key(&[]))?,
                state.get(&Section::Map.key(&[])).unwrap_or_default(),
                Definitions::decode(catalog)?,
            ),
        };
        let node = Node {
            random: RefCell::new(Random::new(settings.entropy, Purpose::Requests)),
            settings,
            scheduler: Scheduler::default(),
            fence: Rc::default(),
            mailbox: RefCell::default(),
            tracker: RefCell::default(),
            outbox: RefCell::default(),
            transactions: RefCell::default(),
            splitter: RefCell::default(),
            load: RefCell::default(),
            detector: Detector::default(),
            host_jobs: RefCell::default(),
            comparisons: RefCell::default(),
            last_counts: RefCell::default(),
            publication_error: RefCell::default(),
            warning: RefCell::default(),
            stream_directory: RefCell::default(),
            conflict: Cell::default(),
            executor: RefCell::new(placeholder),
            state: RefCell::new(state),
            meta: RefCell::new(meta),
            map: RefCell::new(map),
            definitions: RefCell::new(Rc::new(definitions)),
        };
        node.update_fence();
        Some(node)
    }

    pub fn executor(&self) -> RefMut<'_, Executor> {
        self.executor.borrow_mut()
    }

    pub fn state(&self) -> RefMut<'_, ShardState> {
        self.state.borrow_mut()
    }

    pub fn random(&self) -> RefMut<'_, Random> {
        self.random.borrow_mut()
    }

    pub fn meta(&self) -> Ref<'_, Meta> {
        self.meta.borrow()
    }

    pub fn map(&self) -> Ref<'_, ShardMap> {
        self.map.borrow()
    }

    pub fn definitions(&self) -> Rc<Definitions> {
        Rc::clone(&self.definitions.borrow())
    }

    pub fn number(&self) -> ShardNumber {
        self.meta().number
    }

    /// Names a shard and its object, at the start of a message.
    pub fn name_of(&self, shard: ShardNumber) -> String {
        match shard {
            ROOT => format!("Shard {ROOT} (the root, with the id {})", self.meta().root),
            _ => format!("Shard {shard} (snowglobe-shard:{}:{shard})", hex(self.meta().database)),
        }
    }

    /// Makes the host log the message of an error.
    pub fn warn(&self, error: &Error) {
        self.warning.replace(error.message().map(String::from));
    }

    pub fn role(&self) -> Role {
        self.meta().role
    }

    pub fn is_split(&self) -> bool {
        self.meta().database != 0
    }

    pub fn is_active(&self) -> bool {
        self.role() == Role::Active
    }

    /// Changes the identity, the range or the role. It is stored once the database has split.
    pub fn update_meta(&self, change: impl FnOnce(&mut Meta)) {
        change(&mut self.meta.borrow_mut());
        if self.is_split() {
            self.state().put(Section::Meta.key(&[]), &*self.meta());
        }
        self.update_fence();
    }

    fn update_fence(&self) {
        let serves = self.is_active() || self.role() == Role::Copying && is_in(Canary::ServeBeforeActivation);
        self.fence.served.set(serves.then_some(self.meta().range));
    }

    pub fn set_definitions(&self, definitions: Definitions) {
        self.state()
            .put_bytes(Section::Catalog.key(&[]), definitions.bytes.clone());
        self.executor().shared_catalog = Some(Rc::clone(&definitions.catalog));
        self.definitions.replace(Rc::new(definitions));
    }

    /// Adds routes to the map.
    pub fn learn(&self, routes: &[Route]) {
        let mut map = self.map.borrow_mut();
        if routes.iter().filter(|route| map.add(**route)).count() > 0 {
            self.state().put(Section::Map.key(&[]), &*map);
            self.outbox.borrow_mut().redistribute(&map);
        }
    }

    /// # Errors
    /// Unless the shard is active.
    pub fn check_active(&self) -> Result<(), Fault> {
        match self.role() {
            _ if self.fence.served.get().is_some() => Ok(()),
            Role::Copying | Role::Active => Err(Fault::Busy),
            Role::Retired | Role::Erasing | Role::Erased => Err(Fault::Gone),
        }
    }

    /// The stored range decides who serves a hash, never a map.
    ///
    /// # Errors
    /// Unless the shard serves all of these hashes.
    pub fn check_owner(&self, hashes: impl IntoIterator<Item = u64>) -> Result<(), Fault> {
        self.check_active()?;
        match hashes.into_iter().all(|hash| self.fence.serves(hash)) || is_in(Canary::ServeAnyHash) {
            true => Ok(()),
            false => Err(self.redirect()),
        }
    }

    pub fn redirect(&self) -> Fault {
        Fault::Moved(self.map().routes().to_vec())
    }

    /// Counts a request for a hash towards the load.
    pub fn record_load(&self, hash: u64) {
        self.load.borrow_mut().record(self.now(), hash, &self.settings);
    }

    /// Waits until the storage's reserve covers a write. Other tasks run meanwhile, so it precedes the checks of ownership and locks.
    pub async fn await_space(&self, estimate: MemoryEstimate) -> Result<(), Error> {
        let MemoryEstimate::Grow(bytes) = estimate else {
            return Ok(());
        };
        self.executor().check_resources(estimate)?;
        self.wait(|| self.claim_space(bytes)).await
    }

    /// The same for a client's write of `rows`, which later requests follow. While a full shard reclaims space, only those that depend on
    /// the rows do, so that other reads and deletions continue.
    pub async fn await_space_in_order(
        &self,
        estimate: MemoryEstimate,
        rows: &dyn Fn() -> Vec<RowId>,
    ) -> Result<(), Error> {
        let mut claim = pin!(self.await_space(estimate));
        let in_order = poll_fn(|context| {
            if !self.executor().gate.limits.is_some_and(|limits| limits.is_paused) {
                self.scheduler.hold_queue();
            }
            claim.as_mut().poll(context)
        });
        self.holding(rows, in_order).await
    }

    /// One attempt of [`Node::await_space`].
    pub fn claim_space(&self, bytes: usize) -> Option<Result<(), Error>> {
        let now = self.executor().now();
        self.executor().gate.claim(now, bytes as u64)
    }

    /// Executes work on the local rows.
    pub fn submit(&self, work: Work) -> impl Future<Output = Result<Outcome, Error>> {
        let estimate = MemoryEstimate::of(&work, &self.executor().cluster);
        self.executor().add_unpersisted(estimate);
        self.execute(|cluster| cluster.submit(cluster.now(), work))
    }

    /// Whether work is outstanding that no request will trigger.
    pub fn is_busy(&self) -> bool {
        let is_splitting = self.splitter.borrow().is_running;
        if !self.is_split() {
            return is_splitting;
        }
        match self.role() {
            Role::Copying | Role::Retired | Role::Erasing => true,
            Role::Erased => false,
            Role::Active => {
                is_splitting
                    || self.state().has_any(Section::Split)
                    || !self.outbox.borrow().is_empty()
                    || self.transactions.borrow().is_busy()
                    || backfill::is_running(self)
                    || publication::is_running(self)
                    || backups::unfinished_export(self).is_some()
                    || !self.comparisons.borrow().is_empty()
            }
        }
    }
}
