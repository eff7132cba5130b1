//! The exported engine: a handle on one database's region.
//!
//! Requests and responses cross the boundary as bytes in wasm memory, never as JS values. JavaScript writes a flat request tree
//! into the request area, makes one call, and reads the response where the registers say. Serde converts only what is rare:
//! options and descriptions. All state belongs to the handle. Two databases in one process, or two Durable Objects in one
//! isolate, share code, memory, and its budget ([`super::memory`]).

use super::memory::Memory;
use super::options::EngineOptions;
use super::{budget, heap, policy, to_js};
use crate::cluster::{Cluster, Purpose, Random, Ticket, paging};
use crate::database::{Database, Freshness};
use crate::error::Error;
use crate::executor::{CallResult, Caller, Completed, HostMemory, InputKind, MemoryEstimate, Request, Response};
use crate::features::Feature;
use crate::http::{Edge, Exchange, Now, Routed, is_from_console, is_retry};
use crate::live::{LiveId, list_streams_of};
use crate::ordered::OrderedQueue;
use crate::persistence::{Journal, Preload};
use crate::region::Region;
use crate::request::Operation;
use crate::request::respond::{LiveResponse, ResponseMemory};
use crate::request::wire::body_bytes_max;
use crate::request_log::RequestLog;
use crate::runs::ClockStep;
use crate::shard::{Input, Shard, ShardState};
use crate::store::answer::Outcome;
use crate::table::{Origin, Second};
use crate::time::{CallersClock, Span, Time};
use crate::value::flat::{Malformed, Writer};
use std::cell::RefCell;
use std::rc::Rc;
use wasm_bindgen::prelude::*;

/// What a call came to; the values are part of the boundary's contract.
#[derive(Clone, Copy)]
pub(super) enum Status {
    Done = 0,
    Failed = 1,
    Pending = 2,
}

/// Where each word lies in the register block; the values are part of the boundary's contract.
#[derive(Clone, Copy)]
pub(super) enum Register {
    Status = 0,
    Address = 1,
    Length = 2,
    Ticket = 3,
    /// Flags: 1 if an event is scheduled, 2 if a job waits for the host, 4 if blocks are needed, 8 if a checkpoint is, 16 if
    /// the shard needs the host, 32 if a write waits for the storage's budgets, 64 if a cleanup is due, 256 if a backup job waits,
    /// 4096 under memory pressure, 8192 if a write has lacked memory.
    Timed = 4,
    Recorded = 5,
    Noted = 6,
    IsWrite = 7,
}

const REGISTERS: usize = 8;

/// The operations of a restore job; the values are part of the boundary's contract.
const RESTORE_ROWS: usize = 1100;
const RESTORE_COMMAND: usize = 1101;
/// Likewise for a commit of a replica's host.
const SYNC_COMMIT: usize = 1200;

/// Largest request area: room for three bytes a character of the longest body that AWS takes, several times over.
const REQUEST_BYTES_MAX: usize = 256 * 1024 * 1024;
/// A smaller area is rounded up, so that requests of growing size rarely move it.
const ROUNDED_AREA_BYTES: usize = 1024 * 1024;

/// The operations' names with a space between; a name's place is the number that [`Engine::call`] takes. One string, since each that
/// crosses the boundary costs opening several microseconds.
#[wasm_bindgen]
pub fn operations() -> String {
    let names: Vec<&str> = Operation::ALL.iter().map(|operation| operation.name()).collect();
    names.join(" ")
}

/// Whether the operation with this number never writes.
#[wasm_bindgen(js_name = isRead)]
pub fn is_read(operation: usize) -> bool {
    Operation::ALL
        .get(operation)
        .is_some_and(|operation| operation.is_read())
}

/// The module's memory, for those who write requests and read responses. (`memory` itself is the name of wasm's own export.)
#[wasm_bindgen(js_name = linearMemory, unchecked_return_type = "{ readonly buffer: ArrayBuffer }")]
pub fn linear_memory() -> JsValue {
    wasm_bindgen::memory()
}

/// One database.
#[wasm_bindgen]
pub struct Engine {
    pub(super) database: Database,
    /// The stored rows that a fork holds in memory.
    pub(super) pins: Option<Preload>,
    pub(super) large_update: Option<LiveResponse>,
    /// [`CallResult::is_write`] of the last response.
    is_write: bool,
    /// Whether the last error is [`Error::Unreadable`].
    is_unreadable: bool,
    /// Present only while somebody reads it.
    pub(super) request_log: Option<Rc<RefCell<RequestLog>>>,
    edge: Edge,
    request_ids: Random,
    /// Exchanges whose operation is pending.
    exchanges: OrderedQueue<Ticket, Box<Exchange>>,
    registers: Box<[u32; REGISTERS]>,
    pub(super) request: Vec<u8>,
    response: Vec<u8>,
    pub(super) memory: Rc<Memory>,
    /// See [`EngineOptions::version`]. A copy has none.
    pub(super) wanted_version: Option<f64>,
    /// See [`EngineOptions::declared_ttl`]. A copy has none.
    pub(super) declared_ttl: Option<String>,
}

#[wasm_bindgen]
impl Engine {
    /// A database without tables.
    ///
    /// # Errors
    /// A JS `TypeError` that names the option that is wrong.
    #[wasm_bindgen(constructor)]
    pub fn new(options: JsValue) -> Result<Engine, JsValue> {
        let options = EngineOptions::read(options)?;
        let memory = Rc::new(options.memory());
        let mut region = Region::new(options.region(&memory)?);
        attach_shard(&mut region, &options, None)?;
        Ok(Engine::opened(region, memory, &options))
    }

    pub(super) fn opened(region: Region, memory: Rc<Memory>, options: &EngineOptions) -> Engine {
        let mut engine = Engine::around(region, memory, options.edge(), options.seed);
        engine.wanted_version = options.version;
        engine.declared_ttl.clone_from(&options.declared_ttl);
        engine
    }

    fn around(region: Region, memory: Rc<Memory>, edge: Edge, seed: u64) -> Engine {
        Engine {
            database: Database::new(region, Journal::new()),
            pins: None,
            large_update: None,
            is_write: false,
            is_unreadable: false,
            request_log: None,
            edge,
            request_ids: Random::new(seed, Purpose::Requests),
            exchanges: OrderedQueue::default(),
            registers: Box::new([0; REGISTERS]),
            request: Vec::new(),
            response: Vec::new(),
            memory,
            wanted_version: None,
            declared_ttl: None,
        }
    }

    /// Address of the registers: eight words that every call fills in.
    pub fn registers(&self) -> usize {
        self.registers.as_ptr().addr()
    }

    /// Frees the request area.
    #[wasm_bindgen(js_name = releaseRequest)]
    pub fn release_request(&mut self) {
        self.request = Vec::new();
    }

    /// Frees the last response, which the host has copied.
    #[wasm_bindgen(js_name = releaseResponse)]
    pub fn release_response(&mut self) {
        self.response = Vec::new();
        self.set(Register::Length, 0);
    }

    /// Makes sure that the request area holds `capacity` bytes, whose contents are lost if it does not yet; returns its address. Returns 0,
    /// and leaves no area, when that cannot be: then the registers have the error.
    #[wasm_bindgen(js_name = requestBuffer)]
    pub fn request_buffer(&mut self, capacity: usize) -> usize {
        if self.request.len() < capacity {
            self.request = Vec::new();
            let size = match capacity {
                ..ROUNDED_AREA_BYTES => capacity.next_power_of_two(),
                _ => capacity,
            };
            self.memory.keep_room(size as u64);
            let refusal = if capacity > REQUEST_BYTES_MAX {
                Error::RequestEntityTooLargeException
            } else if self.memory.has_buffer(size as u64)
                && let Some(area) = heap::allocate(size as u64)
            {
                self.request = area;
                self.request.resize(size, 0);
                return self.request.as_ptr().addr();
            } else {
                self.database
                    .region
                    .executor
                    .memory()
                    .reject(MemoryEstimate::Grow(size))
            };
            let status = self.load(Response::Failed(refusal));
            self.finish(status);
            return 0;
        }
        self.request.as_ptr().addr()
    }

    /// Whether there is memory for planning's copies of a request of this size.
    pub(super) fn can_copy(&self, bytes: usize) -> bool {
        bytes <= ROUNDED_AREA_BYTES || self.memory.has_buffer(bytes as u64) && heap::allocate(bytes as u64).is_some()
    }

    /// Parsing and planning copy a request before it is admitted. Returns the status of its rejection if there is no memory for that.
    #[cold]
    fn reject_copies(&mut self, bytes: usize) -> Option<u32> {
        if self.can_copy(bytes) {
            return None;
        }
        let estimate = MemoryEstimate::Grow(self.request.len().saturating_add(bytes));
        let error = self.database.region.executor.memory().reject(estimate);
        self.database.response = Freshness {
            is_stored: self.database.fallback.is_active(),
            ..Freshness::default()
        };
        let status = self.load_call(CallResult::rejected(error));
        Some(self.finish(status))
    }

    /// Runs an operation whose request tree is the first `length` bytes of the request area. Returns a status.
    pub fn call(&mut self, operation: usize, length: usize, now_ms: f64) -> u32 {
        if length > ROUNDED_AREA_BYTES
            && length <= self.request.len()
            && operation < Operation::ALL.len()
            && let Some(status) = self.reject_copies(length)
        {
            return status;
        }
        let now = Time::from_ms(now_ms);
        let call = match (Operation::ALL.get(operation).copied(), self.request.get(..length)) {
            (Some(operation), Some(tree)) => {
                let (log, request) = (open_log(self.request_log.as_deref()), Request::new(operation, tree));
                handle(&mut self.database, log, now, request)
            }
            (None, Some(rows)) if Feature::Backups.is_built() && operation == RESTORE_ROWS => {
                self.database.restore_rows(now, rows)
            }
            (None, Some(command)) if Feature::Backups.is_built() && operation == RESTORE_COMMAND => {
                self.database.restore_command(now, command)
            }
            (None, Some(rows)) if operation == SYNC_COMMIT => {
                super::sync::commit(&mut self.database, now, rows).unwrap_or_else(CallResult::rejected)
            }
            (None, Some(bytes)) => call_shard(&mut self.database, operation, bytes, now),
            (_, None) => CallResult::rejected(Error::UnknownOperationException),
        };
        let status = self.load_call(call);
        self.finish(status)
    }

    /// Whether the last error says that stored data cannot be read.
    #[wasm_bindgen(js_name = isUnreadable)]
    pub fn is_unreadable(&self) -> bool {
        self.is_unreadable
    }

    /// Runs one HTTP exchange whose request tree is the first `length` bytes of the request area. Returns a status. Failures
    /// are responses too, unless there is no memory to parse it. Requests may be signed by the time of those who call.
    pub fn exchange(&mut self, length: usize, now_ms: f64, callers_now_ms: f64) -> u32 {
        if length > ROUNDED_AREA_BYTES
            && let Some(status) = self.reject_copies(length.saturating_mul(2))
        {
            return status;
        }
        let now = Time::from_ms(now_ms);
        let date = self.database.region.cluster().calendar().date(now);
        let clocks = Now {
            region_ms: date.whole_ms(),
            callers_ms: Time::from_ms(callers_now_ms).whole_ms(),
        };
        let tree = self.request.get(..length).unwrap_or_default();
        self.is_write = false;
        self.database.response = Freshness {
            is_stored: self.database.fallback.is_active(),
            ..Freshness::default()
        };
        let log = open_log(self.request_log.as_deref()).filter(|_| !is_from_console(tree));
        let request_ids = &mut self.request_ids;
        let status = match self.edge.route(tree, clocks, &mut || request_ids.bits()) {
            Ok(Routed::Answer(response)) => {
                if let Some(log) = log
                    && let Some((operation, error)) = self.edge.rejection(tree, clocks)
                {
                    log.borrow_mut().reject(date, operation, &error);
                }
                // It shows no data.
                self.database.response.may_be_stale = true;
                self.load_response(response)
            }
            Ok(Routed::Check(check)) => {
                // A policy that is not stored must not grant anything.
                let readable = self.database.readable().ok();
                let stored = readable.map(|region| Rc::clone(region.catalog()));
                self.load_response(check.decide(stored.as_ref().unwrap_or(self.database.region.catalog())))
            }
            Ok(Routed::Call(call)) => {
                let caller = Caller {
                    origin: Origin::new(&call.region, &call.account),
                    principal: call.principal,
                    environment: call.environment,
                    input: InputKind::Request,
                };
                let request = Request {
                    caller: Some(&caller),
                    operation: call.operation,
                    tree: &call.tree,
                };
                if let Some(explorer) =
                    (self.database.region.explorer.as_mut()).filter(|_| Feature::Simulation.is_built())
                {
                    explorer.is_retry = is_retry(tree);
                }
                let result = handle(&mut self.database, log, now, request);
                self.is_write = result.is_write;
                match result.response {
                    Response::Done(tree) => self.load_exchange(&call.exchange, Ok(tree)),
                    Response::Failed(error) => self.load_exchange(&call.exchange, Err(error)),
                    Response::Pending(ticket) => {
                        self.exchanges.insert(ticket, Box::new(call.exchange));
                        self.load(Response::Pending(ticket))
                    }
                }
            }
            // The package writes request trees; this one was not written by it.
            Err(Malformed) => self.load(Response::Failed(Error::InternalServerError)),
        };
        self.finish(status)
    }

    /// Times to live before `until` count from the callers' clock, and the region's is so many seconds ahead of that.
    #[wasm_bindgen(js_name = setCallersClock)]
    pub fn set_callers_clock(&mut self, until: f64, ahead: f64) {
        self.database.region.set_callers_clock(CallersClock {
            until_seconds: until as u64,
            ahead_seconds: ahead as i64,
            ..CallersClock::default()
        });
    }

    /// See [`crate::cluster::Cluster::set_lead`].
    #[wasm_bindgen(js_name = setLead)]
    pub fn set_lead(&mut self, now_ms: f64, lead_ms: f64) {
        (self.database.region.cluster_mut()).set_lead(Time::from_ms(now_ms), Span::of_host(lead_ms));
    }

    /// See [`crate::cluster::Cluster::end_pause`].
    #[wasm_bindgen(js_name = endPause)]
    pub fn end_pause(&mut self, now_ms: f64) {
        self.database.region.cluster_mut().end_pause(Time::from_ms(now_ms));
    }

    /// The date at [`Engine::now`].
    pub fn date(&self) -> f64 {
        self.database.region.date().as_ms()
    }

    /// Lets everything up to `now` happen. Returns how many requests have completed.
    pub fn step(&mut self, now_ms: f64) -> usize {
        let now = Time::from_ms(now_ms);
        let completed = self.database.region.step(now);
        self.finish(Status::Done);
        completed
    }

    /// Loads the registers with the next completed request; 0 when there is none.
    #[wasm_bindgen(js_name = nextCompletion)]
    pub fn next_completion(&mut self) -> u32 {
        self.database.region.executor.settle_receipt(Span::ZERO);
        let Some(Completed {
            ticket,
            result,
            is_write,
            ..
        }) = self.database.next_completion()
        else {
            return 0;
        };
        if let Some(log) = open_log(self.request_log.as_deref()) {
            log.borrow_mut().complete(ticket, &result);
        }
        self.is_write = is_write;
        let status = match (self.exchanges.remove(&ticket), result) {
            (Some(exchange), result) => self.load_exchange(&exchange, result),
            (None, result) => self.load(result.into()),
        };
        self.set(Register::Ticket, ticket.0);
        self.finish(status);
        1
    }

    /// Makes the next step delete a slice of the expired items. Returns the time of the next sweep, or NaN.
    pub fn sweep(&mut self) -> f64 {
        crate::cluster::sweep_now(self.database.region.cluster_mut()).map_or(f64::NAN, crate::time::Time::as_ms)
    }

    /// The time of the next sweep, or NaN.
    #[wasm_bindgen(js_name = nextSweep)]
    pub fn next_sweep(&self) -> f64 {
        crate::cluster::next_sweep(self.database.region.cluster()).map_or(f64::NAN, Time::as_ms)
    }

    /// Whether the next `step` has something to do, whatever time it is: rows are copied into an index in slices.
    #[wasm_bindgen(js_name = hasPostponed)]
    pub fn has_postponed(&self) -> bool {
        self.database.region.cluster().has_postponed()
    }

    /// When something will happen next, in epoch milliseconds; NaN when nothing is going on.
    #[wasm_bindgen(js_name = nextDeadline)]
    pub fn next_deadline(&self) -> f64 {
        self.database.region.next_deadline().map_or(f64::NAN, Time::as_ms)
    }

    /// A number that changes with the definitions of tables and streams.
    #[wasm_bindgen(js_name = catalogVersion)]
    pub fn catalog_version(&self) -> f64 {
        self.database.region.catalog().version() as f64
    }

    /// See [`crate::cluster::Cluster::has_had_tables`].
    #[wasm_bindgen(js_name = hasHadTables)]
    pub fn has_had_tables(&self) -> bool {
        self.database.region.cluster().has_had_tables()
    }

    /// The region's own time, in epoch milliseconds: where a virtual clock goes on after a restore.
    pub fn now(&self) -> f64 {
        self.database.region.now().as_ms()
    }

    /// Every stream that can be read, or those of one table, with iterators that do not expire, as a JS array.
    ///
    /// # Errors
    /// None that data can cause.
    #[wasm_bindgen(unchecked_return_type = "unknown")]
    pub fn feeds(&mut self, table: Option<String>) -> Result<JsValue, JsValue> {
        // Without a readable state, subscribers get the error when they read a shard.
        let feeds = self
            .database
            .readable()
            .map(|region| list_streams_of(&region.executor, table.as_deref()));
        let feeds = feeds.unwrap_or_else(|_| list_streams_of(&self.database.region.executor, table.as_deref()));
        to_js(&feeds)
    }

    /// The region that readers see.
    pub(super) fn readable(&mut self) -> Result<&mut Region, JsValue> {
        let readable = self.database.readable();
        readable.map_err(|error| JsError::new(&error.to_string()).into())
    }

    /// Has [`Engine::next_live`] tell what a GetItem, a Query or a Scan answers, whenever that changes. Its request is written as for a call.
    /// Returns a status; the ticket names the query.
    #[wasm_bindgen(js_name = openLive)]
    pub fn open_live(&mut self, operation: usize, length: usize) -> u32 {
        let opened = match (Operation::ALL.get(operation).copied(), self.request.get(..length)) {
            (Some(operation), Some(tree)) => {
                let readable = self.database.readable();
                readable.and_then(|region| region.live.open(&mut region.executor, Request::new(operation, tree)))
            }
            (None, _) | (_, None) => Err(Error::UnknownOperationException),
        };
        let status = match opened {
            Ok(id) => {
                let Region {
                    shard, executor, live, ..
                } = &mut self.database.region;
                shard.note_live_query(executor, live);
                self.set(Register::Ticket, id.0);
                self.load_response(Vec::new())
            }
            Err(error) => self.load(Response::Failed(error)),
        };
        self.finish(status)
    }

    /// Ends a live query.
    #[wasm_bindgen(js_name = closeLive)]
    pub fn close_live(&mut self, id: u32) {
        self.database.fallback.close_live(&mut self.database.region, LiveId(id));
    }

    pub(super) fn load_call(&mut self, call: CallResult) -> Status {
        (self.is_write, self.database.response.may_be_stale) = (call.is_write, call.may_be_stale);
        self.load(call.response)
    }

    pub(super) fn load(&mut self, answer: Response) -> Status {
        match answer {
            Response::Done(tree) => self.load_response(tree),
            Response::Failed(error) => {
                self.is_unreadable = matches!(error, Error::Unreadable { .. });
                self.response = Vec::new();
                self.response = self
                    .encode_error(&error)
                    .unwrap_or_else(|shortage| write_error(&shortage, Vec::new()));
                Status::Failed
            }
            Response::Pending(ticket) => {
                self.set(Register::Ticket, ticket.0);
                self.response.clear();
                Status::Pending
            }
        }
    }

    fn response_memory(&self) -> &dyn ResponseMemory {
        self.database.region.executor.memory()
    }

    #[inline(never)]
    fn encode_error(&self, error: &Error) -> Result<Vec<u8>, Error> {
        Ok(write_error(error, self.response_memory().buffer(error.reason_bytes())?))
    }

    /// Loads the HTTP response to the result of an operation, or an error if there is no memory for its JSON.
    fn load_exchange(&mut self, exchange: &Exchange, result: Result<Vec<u8>, Error>) -> Status {
        let response = match result {
            Ok(tree) if self.memory.fits_any_json(tree.len()) => exchange.succeed(&tree),
            Ok(tree) => exchange
                .succeed_within(&tree, self.response_memory())
                .unwrap_or_else(|shortage| {
                    // A rejection would say that the write had no effect.
                    exchange.fail(&if self.is_write {
                        Error::InternalServerError
                    } else {
                        shortage
                    })
                }),
            Err(error) => exchange.fail(&self.check_error_json(&error).err().unwrap_or(error)),
        };
        self.load_response(response)
    }

    #[inline(never)]
    fn check_error_json(&self, error: &Error) -> Result<(), Error> {
        if !self.memory.fits_any_json(error.reason_bytes()) {
            let bytes = body_bytes_max(&self.encode_error(error)?).unwrap_or_default();
            // The tree and the JSON both grow by doubling.
            core::hint::black_box(self.response_memory().buffer(bytes.saturating_mul(5))?);
        }
        Ok(())
    }

    fn load_response(&mut self, tree: Vec<u8>) -> Status {
        self.response = tree;
        Status::Done
    }

    /// What the last call came to.
    pub(super) fn outcome(&self) -> Outcome {
        let status = self.registers.get(Register::Status as usize).copied();
        match status {
            Some(status) if status == Status::Done as u32 => Outcome::Done(self.response.clone()),
            Some(status) if status == Status::Failed as u32 => Outcome::Failed(self.response.clone()),
            _ => Outcome::Begun,
        }
    }

    /// The ticket of the last call, if that is pending.
    pub(super) fn pending_ticket(&self) -> Option<Ticket> {
        let register = |name: Register| self.registers.get(name as usize).copied();
        register(Register::Ticket)
            .filter(|_| register(Register::Status) == Some(Status::Pending as u32))
            .map(Ticket)
    }

    /// Answers as a call was answered before. One whose end is unknown may have happened.
    pub(super) fn repeat(&mut self, outcome: Outcome) -> u32 {
        (self.database.response, self.is_unreadable) = (Freshness::default(), false);
        let status = match outcome {
            Outcome::Begun => self.load(Response::Failed(Error::InternalServerError)),
            Outcome::Done(response) => self.load_response(response),
            Outcome::Failed(error) => {
                self.response = error;
                Status::Failed
            }
        };
        self.finish(status)
    }

    pub(super) fn finish(&mut self, status: Status) -> u32 {
        if let Some(pager) = paging::pager(self.database.region.cluster()) {
            budget::touch(&pager.cache);
        }
        (self.database.journal.subscriptions).follow_shards(&self.database.region.executor);
        self.memory.keep_room(0);
        self.set(Register::Status, status as u32);
        self.set(Register::Address, self.response.as_ptr().addr() as u32);
        self.set(Register::Length, self.response.len() as u32);
        self.set_flags();
        let recorded = self
            .database
            .region
            .cluster()
            .recorded()
            .wrapping_add(self.database.fallback.switches());
        self.set(Register::Recorded, recorded);
        self.set(Register::Noted, self.database.region.trace().total() as u32);
        self.set(Register::IsWrite, u32::from(self.is_write));
        status as u32
    }

    #[inline]
    pub(super) fn set_flags(&mut self) {
        let is_timed = u32::from(self.database.region.next_deadline().is_some());
        let cluster = self.database.region.cluster();
        warn_of_repeated_time(cluster);
        let has_transfer = cluster.latest_catalog().waiting_transfer().is_some();
        let paged = match paging::pager(cluster) {
            Some(_) => {
                let database = &mut self.database;
                let needs_cleanup = database.cleanup_due().is_some_and(|due| due <= database.region.now());
                u32::from(database.needs_blocks())
                    | u32::from(Journal::has_backlog(&database.region)) << 1
                    | u32::from(database.is_holding()) << 3
                    | u32::from(needs_cleanup) << 4
                    | u32::from(self.memory.is_under_pressure()) << 10
                    | u32::from(self.memory.is_awaited()) << 11
            }
            None => 0,
        };
        let mut flags = is_timed | u32::from(has_transfer) << 1 | paged << 2;
        if let Some(shard) = self.database.region.shard.get() {
            flags |= u32::from(shard.needs_host() || !self.database.region.executor.pending.completed.is_empty()) << 4;
            // A view of the stored rows would ignore the shard's range and locks.
            if shard.is_split() {
                self.database.fallback.disable();
            }
        }
        flags |= u32::from(self.database.has_backup_job()) << 8;
        self.set(Register::Timed, flags);
    }

    pub(super) fn set(&mut self, register: Register, word: u32) {
        if let Some(place) = self.registers.get_mut(register as usize) {
            *place = word;
        }
    }
}

// `snowglobe/core` copies a database through a snapshot, which needs no code to clone the cluster.
#[cfg(feature = "backups")]
#[wasm_bindgen]
impl Engine {
    /// An independent database with the same contents; what neither changes is shared.
    ///
    /// # Errors
    /// A JS `Error` if no state can be read: see [`Database::readable`].
    pub fn fork(&mut self) -> Result<Engine, JsValue> {
        let region = self.readable()?.fork();
        Ok(self.copy(region))
    }

    fn copy(&self, region: Region) -> Engine {
        Engine {
            request_ids: self.request_ids.clone(),
            ..Engine::around(region, Rc::clone(&self.memory), self.edge.clone(), 0)
        }
    }

    /// A database to read, as this one was at the end of a second since the epoch; `undefined` if no table remembers it.
    ///
    /// # Errors
    /// As [`Engine::fork`]. For an ambiguous second, an array: the two seconds of the clock's step, and the occurrences around it.
    pub fn at(&mut self, second: f64, occurrence: Option<usize>) -> Result<Option<Engine>, JsValue> {
        let region = self.readable()?.at_occurrence(second as u64, occurrence);
        let region = region.map_err(
            |crate::runs::Ambiguity {
                 step,
                 occurrences: (before, after),
             }| {
                to_js(&[step.from as f64, step.to as f64, before as f64, after as f64]).unwrap_or_default()
            },
        )?;
        if let Some(region) = &region {
            warn_of_repeated_time(region.cluster());
        }
        Ok(region.map(|region| self.copy(region)))
    }
}

#[inline(never)]
fn write_error(error: &Error, buffer: Vec<u8>) -> Vec<u8> {
    let mut writer = Writer::appending(buffer);
    error.write_flat(&mut writer);
    writer.into_bytes()
}

#[inline]
fn warn_of_repeated_time(cluster: &Cluster) {
    #[cold]
    fn warn(step: ClockStep) {
        let (from, to) = (Second(step.from), Second(step.to));
        let _ = policy::warn(&format!(
            "snowglobe: the clock jumped back from {from} to {to}, so PITR history may have the requested time more than once. Using the likeliest state. To read another, call db.at() with occurrence"
        ));
    }
    if Feature::Backups.is_built()
        && let Some(step) = cluster.take_repeating_step()
    {
        warn(step);
    }
}

/// Makes a region a shard if the options say so. `state` is what recovery has found.
pub(super) fn attach_shard(
    region: &mut Region,
    options: &EngineOptions,
    state: Option<Box<ShardState>>,
) -> Result<(), JsValue> {
    if let Some(settings) = options.spread() {
        let shard = Shard::new(
            settings,
            *state.unwrap_or_default(),
            &mut region.executor,
            &mut region.live,
        );
        region.shard = shard.map_err(super::snapshot::corrupt)?.into();
    } else if state.is_some() {
        let error = js_sys::Error::new(
            "the database is spread over several Durable Objects, and is unchanged. Open it in a SnowglobeObject with static spread",
        );
        error.set_name("SpreadRequiredError");
        return Err(error.into());
    }
    Ok(())
}

/// Runs an operation that only a shard has. The numbers are part of the boundary's contract.
#[cold]
fn call_shard(database: &mut Database, operation: usize, bytes: &[u8], now: Time) -> CallResult {
    database.response.is_stored = database.fallback.is_active();
    let region = &mut database.region;
    let (shard, input) = match (region.shard.get_mut(), operation) {
        (Some(shard), 1000) => (shard, Input::Message(bytes)),
        (Some(shard), 1001) => (shard, Input::ListShards),
        (Some(shard), 1002) => (shard, Input::Destroy),
        (Some(shard), 1003) => (shard, Input::Verify),
        _ => return CallResult::rejected(Error::UnknownOperationException),
    };
    shard.handle(&mut region.executor, &mut region.live, now, input)
}

/// The request log, if it is open. A build without metrics cannot open it, so the compiler removes what records.
#[inline(always)]
fn open_log(log: Option<&RefCell<RequestLog>>) -> Option<&RefCell<RequestLog>> {
    log.filter(|_| Feature::Metrics.is_built())
}

/// Runs a request, and records it if the log is open.
#[inline]
pub(super) fn handle(
    database: &mut Database,
    log: Option<&RefCell<RequestLog>>,
    now: Time,
    request: Request<'_>,
) -> CallResult {
    if let Some(log) = log {
        log.borrow_mut().start(&mut database.region.executor, now, request);
    }
    database.region.executor.settle_receipt(Span::ZERO);
    let result = database.handle(now, request);
    policy::warn_about(request, &result.response);
    if let Some(log) = log {
        log.borrow_mut().respond(&result.response);
    }
    result
}
