//! The work that waits for blocks while the cluster continues: reads on their snapshots, and the messages of backfills and TTL sweeps.

use super::Cluster;
use super::message::{Envelope, Ticket};
use super::snapshot_read::{ReadBound, SnapshotRead};
use crate::error::Error;
use crate::ordered::OrderedQueue;
use crate::request::plan::{Outcome, Work};
use crate::runs::{Reader, Reservation, Round};
use std::collections::VecDeque;
use std::rc::Rc;

/// Reads up to this size may use twice the memory limit, so that scans do not exclude gets.
const SMALL_READ_BYTES: usize = 512 * 1024;

/// A page of a larger read, and its blocks.
const PAGE_BYTES: usize = 2 << 20;

/// A round, and the reads that wait for it.
type SharedRound = (Rc<Round>, Vec<Ticket>);

#[derive(Debug, Default)]
pub(super) struct Suspended {
    reads: OrderedQueue<Ticket, Box<SuspendedRead>>,
    /// The rounds in flight by fingerprint.
    rounds: OrderedQueue<u32, Box<SharedRound>>,
    /// The memory of the reads that have a round.
    bytes: usize,
    /// The reads that wait for memory instead. They hold only their snapshots.
    deferred: VecDeque<Ticket>,
    /// At most one for each table's backfill, and two for each sweeper.
    pub messages: Vec<(Envelope, Reader)>,
}

#[derive(Debug)]
struct SuspendedRead {
    read: SnapshotRead,
    reader: Reader,
    /// Its share of [`Suspended::bytes`].
    bytes: usize,
    /// Needed only in a full memory.
    reservation: Option<Rc<Reservation>>,
    /// Set for a batch.
    bound: Option<ReadBound>,
}

/// Completes or suspends a read. Returns false if the work has to be routed instead.
#[inline(never)]
pub(super) fn start_read(cluster: &mut Cluster, ticket: Ticket, work: &Work) -> bool {
    let Some(read) = SnapshotRead::of(cluster, work) else {
        return false;
    };
    let read = Box::new(SuspendedRead {
        read,
        reader: Reader::default(),
        bytes: 0,
        reservation: None,
        bound: None,
    });
    match attempt(cluster, ticket, read) {
        // An observer expects its messages.
        Some(Ok(_)) if !cluster.runtime.allows_fast_path() => return false,
        Some(result) => cluster.router.complete(ticket, result, &mut cluster.runtime),
        None => {}
    }
    true
}

/// Returns the result, or suspends the read.
fn attempt(cluster: &mut Cluster, ticket: Ticket, mut own: Box<SuspendedRead>) -> Option<Result<Outcome, Error>> {
    let paging = cluster.runtime.paging.as_ref()?;
    let suspended = cluster.suspended.get_or_insert_default();
    let SuspendedRead {
        read,
        reader,
        bytes,
        reservation,
        bound,
    } = &mut *own;
    suspended.bytes -= *bytes;
    if let Some(result) = reader.attempt(&paging.pager, || read.run()) {
        return Some(result);
    }
    if let Some(result) = bound.as_ref().and_then(|bound| read.stop_early(bound)) {
        return Some(result);
    }
    Reservation::renew(reservation.as_deref());
    let is_large = read.page_bytes() > 0 || reader.bytes() > SMALL_READ_BYTES;
    if is_large && reservation.is_none() && !paging.pager.has_room(PAGE_BYTES) {
        *reservation = paging.pager.reserve(PAGE_BYTES as u64);
        if reservation.is_none() {
            read.rewind();
            *reader = Reader::default();
        }
    }
    let has_progressed = *bytes > 0 && read.page_bytes() > 0;
    *bytes = reader
        .bytes()
        .saturating_add(read.page_bytes())
        .min(paging.loading_bytes_max)
        .max(1);
    let is_small = *bytes <= SMALL_READ_BYTES;
    let shared = suspended.rounds.get_mut(&reader.fingerprint());
    // The gets of a hot key whose block is slow must not use up the limit.
    let is_free = is_small && shared.is_some() && read.page_bytes() == 0;
    if is_free || has_progressed || suspended.bytes < paging.loading_bytes_max << u8::from(is_small) {
        *bytes = if is_free { 1 } else { *bytes };
        suspended.bytes += *bytes;
        if let Some((round, tickets)) = shared.map(Box::as_mut) {
            reader.join(round);
            tickets.push(ticket);
        } else {
            let round = paging.load(reader);
            suspended
                .rounds
                .insert(round.fingerprint, Box::new((round, vec![ticket])));
        }
    } else {
        read.rewind();
        (*reader, *bytes, *reservation) = (Reader::default(), 0, None);
        suspended.deferred.push_back(ticket);
    }
    suspended.reads.insert(ticket, own);
    None
}

/// Continues the reads that have waited for a round, and those for which that frees memory.
pub(super) fn resume_reads(cluster: &mut Cluster, round: &Round, bytes_max: usize) {
    let ended = cluster.suspended.as_mut().and_then(|suspended| {
        (suspended.rounds.get(&round.fingerprint)).filter(|own| std::ptr::eq(&*own.0, round))?;
        suspended.rounds.remove(&round.fingerprint)
    });
    let mut ready = ended.iter().flat_map(|ended| &ended.1).copied();
    while let Some(suspended) = &mut cluster.suspended {
        let has_room = suspended.bytes < bytes_max;
        let Some(ticket) = ready.next().or_else(|| suspended.deferred.pop_front_if(|_| has_room)) else {
            return;
        };
        if let Some(result) = suspended
            .reads
            .remove(&ticket)
            .and_then(|read| attempt(cluster, ticket, read))
        {
            cluster.router.complete(ticket, result, &mut cluster.runtime);
        }
    }
}

impl Suspended {
    pub fn bound_read(&mut self, ticket: Ticket, bound: ReadBound) {
        if let Some(read) = self.reads.get_mut(&ticket) {
            read.bound = Some(bound);
        }
    }

    pub fn has_read(&self, ticket: Ticket) -> bool {
        self.reads.get(&ticket).is_some()
    }
}
