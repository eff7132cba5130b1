//! The write buffer: the changes since the last checkpoint began, measured by their journal before compression.

use super::protocol::{JournalSize, Ownership, StorageOptions};
use crate::cluster::paging;
use crate::persistence::Journal;
use crate::region::Region;

/// A longer journal gets a checkpoint. That bounds the time to open the database.
const JOURNAL_BYTES: u64 = 512 * 1024;
const JOURNAL_VALUES: u64 = 256;
/// A shared log is replayed after every write of another instance.
const SHARED_JOURNAL_VALUES: u64 = 128;
/// Each checkpoint rewrites the catalog, so a large one raises the limits until the journal is this many times as long.
const JOURNAL_PER_CATALOG: u64 = 2;
/// A checkpoint also visits every table, index and stream. So a single owner's limits are at least this much for each of them.
const BYTES_PER_TREE: u64 = 1024;
const VALUES_PER_TREE: u64 = 2;
/// The buffer grows to at most this size, and to these shares of the cache, the stored data and the memory limit.
const GROWN_BYTES_MAX: u64 = 16 << 20;
const CACHE_SHARE: u64 = 2;
const STORED_SHARE: u64 = 16;
const MEMORY_SHARE: u64 = 64;
const OVERRUN_FACTOR: u64 = 3;

#[derive(Debug)]
pub(super) struct Buffer {
    pub size: JournalSize,
    /// The part of its bytes that compression has saved.
    pub saved_bytes: u64,
    /// The length of its last batch.
    pub batch_bytes: u64,
    /// Its size limit in bytes, until the host requests a [trim](super::Job::Trim).
    pub capacity: u64,
    /// Whether the last batch was several times as long. Another one beside its checkpoint would double the peak of memory and space.
    pub is_overrun: bool,
    /// The size limit of the journal in an idle database, which bounds the time to open it.
    limit: u64,
    /// The weight of one journal value against that limit, in bytes.
    value_bytes: u64,
    /// See [`StorageOptions::buffer_bytes`].
    small_bytes: u64,
    divisor: u64,
    may_grow: bool,
    is_shared: bool,
}

impl Buffer {
    pub fn new(options: &StorageOptions, region: &Region, journal: &Journal) -> Self {
        let is_shared = options.ownership == Ownership::Shared;
        let mut buffer = Buffer {
            size: options.journal,
            saved_bytes: journal.saved_bytes,
            batch_bytes: 0,
            capacity: 0,
            is_overrun: false,
            limit: 0,
            value_bytes: JOURNAL_BYTES / SHARED_JOURNAL_VALUES,
            is_shared,
            small_bytes: options.buffer_bytes / options.journal_divisor,
            divisor: options.journal_divisor,
            may_grow: options.has_timers && !is_shared,
        };
        buffer.resize(region, journal);
        buffer
    }

    /// Adapts it to a new checkpoint.
    pub fn resize(&mut self, region: &Region, journal: &Journal) {
        let pager = paging::pager(region.cluster()).filter(|_| self.may_grow);
        let grown = (pager.map_or(0, |pager| pager.cache.capacity() as u64) / CACHE_SHARE)
            .min((journal.inventory.listed_plain_bytes() / STORED_SHARE).max(self.small_bytes))
            .min(region.executor.memory().limit_bytes() / MEMORY_SHARE)
            .min(GROWN_BYTES_MAX / self.divisor);
        let mut limit = JOURNAL_BYTES.max(JOURNAL_PER_CATALOG * journal.catalogue_bytes as u64);
        if !self.is_shared {
            let cluster = region.cluster();
            let trees = (cluster.layout().iter().count() + cluster.latest_catalog().streams().len()) as u64;
            limit = limit.max(trees * BYTES_PER_TREE);
            self.value_bytes = (JOURNAL_BYTES / JOURNAL_VALUES).min(limit / (trees * VALUES_PER_TREE).max(1));
        }
        self.limit = limit / self.divisor;
        self.capacity = self.limit.max(grown);
    }

    pub fn add_batch(&mut self, bytes: u64, saved_bytes: u64) {
        self.size.bytes += bytes;
        self.saved_bytes += saved_bytes;
        self.batch_bytes = bytes;
        self.size.values += 1;
        self.is_overrun = bytes > OVERRUN_FACTOR * self.capacity.max(JOURNAL_BYTES);
    }

    /// How many times a journal of this size fills the limit.
    pub fn load(&self, bytes: u64, values: u64) -> u64 {
        bytes.max(values * self.value_bytes) / self.limit
    }

    /// Whether it exceeds this multiple of the limit.
    pub fn exceeds(&self, factor: u64) -> bool {
        self.load(self.size.bytes.saturating_sub(1), self.size.values.saturating_sub(1)) >= factor
    }

    /// The number of values does not grow with the capacity, because an opening reads each by a call of its own.
    pub fn is_full(&self) -> bool {
        self.size.bytes > self.capacity || self.size.values * self.value_bytes > self.limit
    }
}
