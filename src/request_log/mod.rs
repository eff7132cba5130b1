//! The request log: the most recent requests, with their keys, errors and consumed capacity.
//!
//! A log exists only while somebody reads it. The host reports each request and its final response, so the log shows what the
//! application saw, including injected faults. The executor reports the outcome, from which the capacity follows. Nothing is stored.

mod entry;

pub use entry::Entry;

use crate::checksum::crc32;
use crate::cluster::Ticket;
use crate::error::Error;
use crate::executor::{Execution, ExecutionObserver, Executor, Request, RequestMeter, Response, Usage};
use crate::request::Operation;
use crate::request::plan::Outcome;
use crate::table::Catalog;
use crate::time::Time;
use serde::Serialize;
use std::cell::RefCell;
use std::collections::VecDeque;

/// The limits of the completed entries, and also of those in flight.
const ENTRIES_MAX: usize = 1_000;
const BYTES_MAX: usize = 1 << 20;

/// The most recent requests of a region.
#[derive(Debug, Default)]
pub struct RequestLog {
    /// The request between `start` and `respond`.
    current: Option<Entry>,
    pending: BoundedQueue,
    completed: BoundedQueue,
    /// The sequence number of the last completed entry. Entries that were evicted in flight count too.
    sequence: u64,
}

/// The entries after a sequence number.
#[derive(Debug, Serialize)]
pub struct Page<'a> {
    sequence: u64,
    entries: Vec<&'a Entry>,
}

/// Evicts its oldest entries at the limits.
#[derive(Debug, Default)]
struct BoundedQueue {
    entries: VecDeque<Entry>,
    bytes: usize,
}

impl BoundedQueue {
    /// Returns the number of evicted entries.
    fn push(&mut self, entry: Entry) -> u64 {
        self.bytes += entry.size_bytes();
        self.entries.push_back(entry);
        let mut evicted = 0;
        while (self.entries.len() > ENTRIES_MAX || self.bytes > BYTES_MAX) && self.remove(0).is_some() {
            evicted += 1;
        }
        evicted
    }

    fn remove(&mut self, position: usize) -> Option<Entry> {
        let entry = self.entries.remove(position)?;
        self.bytes -= entry.size_bytes();
        Some(entry)
    }

    fn position(&self, ticket: Ticket) -> Option<usize> {
        self.entries.iter().position(|entry| entry.ticket == Some(ticket))
    }
}

impl RequestLog {
    /// Records a request that is about to run. [`RequestLog::respond`] must follow.
    #[inline(never)]
    pub fn start(&mut self, executor: &mut Executor, now: Time, request: Request<'_>) {
        // Planned as the owner's, so that a request that is denied or throttled has its keys too.
        let plan = executor.plan(Request::new(request.operation, request.tree)).ok();
        let date = executor.cluster.calendar().date(now);
        self.current = Some(Entry::new(date, request, plan.as_ref(), executor.catalog()));
    }

    /// Records the immediate response to the request that was started last.
    #[inline(never)]
    pub fn respond(&mut self, response: &Response) {
        let Some(mut entry) = self.current.take() else { return };
        match response {
            Response::Done(tree) => self.append(entry, Ok(tree)),
            Response::Failed(error) => self.append(entry, Err(error)),
            Response::Pending(ticket) => {
                entry.ticket = Some(*ticket);
                self.sequence += self.pending.push(entry);
            }
        }
    }

    /// Records the response to a pending request.
    pub fn complete(&mut self, ticket: Ticket, result: &Result<Vec<u8>, Error>) {
        let position = self.pending.position(ticket);
        if let Some(entry) = position.and_then(|position| self.pending.remove(position)) {
            self.append(entry, result.as_deref());
        }
    }

    /// Records a request that was rejected before its input was read.
    pub fn reject(&mut self, now: Time, operation: Operation, error: &Error) {
        self.push(Entry::rejected(now, operation, error));
    }

    fn append(&mut self, mut entry: Entry, result: Result<&[u8], &Error>) {
        entry.finish(result);
        self.push(entry);
    }

    fn push(&mut self, mut entry: Entry) {
        self.sequence += 1;
        entry.sequence = self.sequence;
        self.completed.push(entry);
    }

    /// The retained entries after a sequence number, in the order of their responses.
    pub fn read(&mut self, after: u64, catalog: &Catalog) -> Page<'_> {
        let entries = self.completed.entries.iter_mut();
        let entries = entries.filter(|entry| entry.sequence > after).map(|entry| {
            entry.mark_deleted_tables(catalog);
            &*entry
        });
        Page {
            sequence: self.sequence,
            entries: entries.collect(),
        }
    }

    fn executed(&mut self, execution: Execution<'_>) -> Option<&mut Entry> {
        match execution {
            Execution::Pending(ticket) => self.pending.entries.get_mut(self.pending.position(ticket)?),
            // A request that has waited for stored rows or for a quorum runs without its ticket. Equal requests run in order.
            Execution::Immediate(request) => {
                let fingerprint = fingerprint(request);
                let mut entries = self.current.iter_mut().chain(&mut self.pending.entries);
                entries.find(|entry| entry.fingerprint == fingerprint && entry.usage.is_none())
            }
        }
    }
}

impl ExecutionObserver for RefCell<RequestLog> {
    fn on_outcome(&self, execution: Execution<'_>, meter: &RequestMeter, result: &Result<Outcome, Error>) {
        if let Some(entry) = self.borrow_mut().executed(execution) {
            entry.usage = Some(Usage::of(meter, result, entry.is_full_select));
        }
    }
}

fn fingerprint(request: Request<'_>) -> u32 {
    crc32(request.tree) ^ request.operation as u32
}
