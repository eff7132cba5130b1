//! Loads the blocks that one reader has missed, independently of all other readers.
//!
//! A reader alternates between attempts and rounds. An attempt registers its misses, the host reads them concurrently, and the next attempt
//! sees their blocks or their failures. What an attempt uses is pinned until the next one ends, so the reader makes progress at any cache size.

use super::cache::Cached;
use super::{Location, Pager, Segment};
use crate::checksum::crc32c;
use crate::sort;
use std::cell::{Cell, RefCell};
use std::ops::Range;
use std::rc::{Rc, Weak};

/// The least that a read counts as. A limit on bytes then also limits the concurrent storage calls.
const READ_BYTES_MIN: usize = 128 * 1024;

/// A range of a segment to load.
#[derive(Clone, Debug)]
pub struct Read {
    pub(super) segment: Weak<Segment>,
    /// Where the segment is stored.
    pub location: Location,
    /// The range within it.
    pub range: Range<u32>,
    /// Its length before compression.
    pub(super) plain_bytes: u32,
    /// A merge reads past the cache.
    pub(super) is_merge: bool,
    /// After a failure: whether the storage has returned wrong bytes, as opposed to none.
    pub(super) is_damaged: bool,
}

/// The pager's record of the reader that is running.
#[derive(Debug, Default)]
pub(super) struct Attempt {
    pub requested: Vec<Read>,
    pub pinned: Vec<Cached>,
    pub failed: Vec<Read>,
    /// False outside a [`Scope`], where nothing would release the pins.
    pub is_pinning: bool,
}

impl Attempt {
    fn fingerprint(&self) -> u32 {
        self.requested.iter().fold(0, |sum: u32, Read { location, range, .. }| {
            let name = [location.name.checkpoint, location.name.number].map(u64::to_le_bytes);
            crc32c(&[
                name.as_flattened(),
                [sum, range.start, range.end].map(u32::to_le_bytes).as_flattened(),
            ])
        })
    }

    /// Combines adjacent reads.
    fn coalesce(&mut self) {
        sort::by(&mut self.requested, |a, b| {
            (a.location.name, a.range.start).cmp(&(b.location.name, b.range.start))
        });
        self.requested.dedup_by(|next, read| {
            let is_adjacent = next.segment.ptr_eq(&read.segment)
                && next.location == read.location
                && next.range.start <= read.range.end;
            if is_adjacent && next.range.end > read.range.end {
                read.range.end = next.range.end;
                read.plain_bytes = read.plain_bytes.saturating_add(next.plain_bytes);
            }
            is_adjacent
        });
    }
}

/// An attempt in progress. Dropping it returns to the enclosing one.
#[derive(Debug)]
pub struct Scope {
    pager: Rc<Pager>,
    outer: Attempt,
}

impl Scope {
    fn new(pager: &Rc<Pager>, failed: Vec<Read>) -> Scope {
        Scope {
            pager: Rc::clone(pager),
            outer: pager.attempt.replace(Attempt {
                failed,
                is_pinning: true,
                ..Attempt::default()
            }),
        }
    }

    /// Leaves its failures to the next [`Round::begin`] too. Two reads that keep failing could otherwise alternate forever.
    pub fn keep_failures(&mut self) {
        self.outer.failed.clone_from(&self.pager.attempt.borrow().failed);
    }

    /// Ends it, and leaves its misses to the next [`Round::begin`], with the pins that they need.
    pub fn keep_misses(mut self) {
        let mut own = self.pager.attempt.take();
        if !own.requested.is_empty() {
            self.outer.requested.append(&mut own.requested);
            self.outer.pinned.append(&mut own.pinned);
        }
    }
}

impl Drop for Scope {
    fn drop(&mut self) {
        self.pager.attempt.replace(std::mem::take(&mut self.outer));
    }
}

/// The reads of one attempt.
#[derive(Debug)]
pub struct Round {
    pager: Rc<Pager>,
    /// The host performs them concurrently.
    pub reads: Vec<Read>,
    /// See [`Reader::fingerprint`].
    pub fingerprint: u32,
    pinned: RefCell<Vec<Cached>>,
    failed: RefCell<Vec<Read>>,
    is_complete: Cell<bool>,
}

impl Round {
    /// Takes the misses of the current attempt.
    pub fn begin(pager: &Rc<Pager>) -> Rc<Round> {
        let mut attempt = pager.attempt.borrow_mut();
        attempt.coalesce();
        let round = Round::of(pager, &mut attempt);
        if !attempt.is_pinning {
            round.failed.replace(std::mem::take(&mut attempt.failed));
        }
        round
    }

    fn of(pager: &Rc<Pager>, attempt: &mut Attempt) -> Rc<Round> {
        pager.cache.begin_round();
        Rc::new(Round {
            pager: Rc::clone(pager),
            fingerprint: attempt.fingerprint(),
            reads: std::mem::take(&mut attempt.requested),
            pinned: RefCell::new(std::mem::take(&mut attempt.pinned)),
            failed: RefCell::default(),
            is_complete: Cell::new(false),
        })
    }

    /// Supplies the bytes of a read; none if it has failed. If it `is_shared`, another round has counted its storage call. Returns false
    /// if any bytes are missing or damaged.
    pub fn supply(&self, read: &Read, bytes: &[u8], is_shared: bool) -> bool {
        if !is_shared {
            self.pager.count_read(&read.range);
        }
        let install = |segment: Rc<Segment>| segment.supply(read, bytes, &mut self.pinned.borrow_mut());
        // Encryption moves a segment, and may delete the old value during a read. The next attempt then misses at the new location.
        let segment = (read.segment.upgrade()).filter(|segment| segment.location() == Some(read.location));
        let damaged = segment.map(install).unwrap_or_default();
        let is_intact = damaged.is_empty();
        let failed = damaged.into_iter().map(|range| Read {
            range,
            is_damaged: !bytes.is_empty(),
            ..read.clone()
        });
        self.failed.borrow_mut().extend(failed);
        is_intact
    }

    /// For a round without reads: whether its reader was denied a reservation, so that the host should pause.
    pub fn awaits_memory(&self) -> bool {
        self.pager.lacks_memory.get()
    }

    /// Whether its reader is a merge.
    pub fn is_merge(&self) -> bool {
        self.reads.iter().all(|read| read.is_merge)
    }

    /// Wakes its [`Reader`], after all reads were supplied.
    pub fn complete(&self) {
        self.is_complete.set(true);
    }

    /// Begins the next attempt of a job that has no [`Reader`]. Only that attempt sees the failures, so a later one reads again.
    pub fn enter(&self) -> Scope {
        Scope::new(&self.pager, self.failed.take())
    }
}

impl Drop for Round {
    /// Otherwise a burst of rounds would leave the cache above its capacity.
    fn drop(&mut self) {
        self.pager.cache.begin_round();
    }
}

/// The pins and failures of one request or message. A failed read is not repeated for it.
#[derive(Debug, Default)]
pub struct Reader {
    last: Attempt,
    round: Option<Rc<Round>>,
    bytes: usize,
}

impl Reader {
    /// Whether its round is incomplete.
    pub fn is_waiting(&self) -> bool {
        self.round.as_ref().is_some_and(|round| !round.is_complete.get())
    }

    /// The memory of the blocks that its last attempt has used or missed.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Runs an attempt.
    #[inline]
    pub fn attempt<T>(&mut self, pager: &Rc<Pager>, read: impl FnOnce() -> T) -> T {
        let scope = self.enter(pager);
        let result = read();
        self.leave(scope);
        result
    }

    /// Runs an attempt that may be postponed before it reads anything. The pins of the last one stay for the next.
    pub fn attempt_pinned<T>(&mut self, pager: &Rc<Pager>, read: impl FnOnce() -> T) -> T {
        let kept = (std::mem::take(&mut self.last.pinned), self.bytes);
        let result = self.attempt(pager, read);
        (self.last.pinned, self.bytes) = kept;
        result
    }

    #[inline(never)]
    fn enter(&mut self, pager: &Rc<Pager>) -> Scope {
        if let Some(round) = &self.round {
            self.last.failed.extend_from_slice(&round.failed.borrow());
        }
        Scope::new(pager, std::mem::take(&mut self.last.failed))
    }

    #[inline(never)]
    fn leave(&mut self, scope: Scope) {
        (self.last, self.round) = (scope.pager.attempt.take(), None);
        if self.last.requested.len() > 1 {
            self.last.coalesce();
        }
        let missed = (self.last.requested.iter()).map(|read| READ_BYTES_MIN.max(read.plain_bytes as usize));
        let used = self.last.pinned.iter().map(|pinned| match pinned {
            // Most readers share them.
            Cached::Head(_) => 0,
            Cached::Block(_) | Cached::Row(_) => pinned.bytes(),
        });
        self.bytes = missed.chain(used).fold(0, usize::saturating_add);
    }

    /// Begins to wait for the misses of its last attempt.
    pub fn begin_round(&mut self, pager: &Rc<Pager>) -> Rc<Round> {
        Rc::clone(self.round.insert(Round::of(pager, &mut self.last)))
    }

    /// Equal for readers whose last attempts have the same misses.
    pub fn fingerprint(&self) -> u32 {
        self.last.fingerprint()
    }

    /// Waits for another reader's round instead. If that lacks a block, the next attempt only misses again.
    pub fn join(&mut self, round: &Rc<Round>) {
        self.round = Some(Rc::clone(round));
    }
}
