//! Admits work by the live bytes of the process, and frees memory under pressure: see docs/internals/storage.md.

use super::budget::{self, BudgetHost};
use super::heap;
use crate::executor::{HostMemory, MemoryEstimate, REJECTION_MS};
use crate::request::respond::UNCHECKED_BYTES;
use crate::runs::Reservation;
use std::cell::Cell;
use std::rc::Rc;

const MB: u64 = 1 << 20;
/// The reserve is an eighth of the limit, within these bounds: a response of 16 MB takes about 100 MB until it is JSON over HTTP.
const RESERVE_BYTES_MIN: u64 = 16 * MB;
const RESERVE_BYTES_MAX: u64 = 256 * MB;
/// The reserve under an isolate's default limit, which has its own margin.
const ISOLATE_RESERVE_BYTES: u64 = 4 * MB;
/// Memory grows by this share. Each growth detaches JavaScript's views, and can cause a full garbage collection.
const GROWTH_SHARE: u64 = 8;
/// The caches together keep this share of the target for as long as no write would be rejected.
const CACHE_SHARE: u64 = 3;
/// Pressure is relieved in steps of this size, which amortizes the search for a victim.
const STEP_BYTES: u64 = MB;
/// The most by which the executor's estimate of a write exceeds the gate's.
const ESTIMATE_MARGIN_BYTES: u64 = 128 * 1024;
/// How long a database waits for others to free memory. For as long again, its writes are rejected without a wait.
const WAIT_MS_MAX: f64 = 10_000.0;

thread_local! {
    /// The size of the memory when it last grew ahead, and the live bytes that were certain to fit then.
    static GROWN: Cell<(u64, u64)> = const { Cell::new((0, 0)) };
    /// Where the step of live bytes begins in which pressure was last relieved.
    static RELIEVED: Cell<u64> = const { Cell::new(0) };
}

/// The memory of the process under the limit of one database.
#[derive(Debug)]
pub struct Memory {
    limit: u64,
    /// For the temporary allocations of one request, and for estimates that are too low.
    reserve: u64,
    /// The live bytes above which writes are rejected.
    ceiling: u64,
    /// The live bytes above which caches are evicted and overlays flushed.
    target: u64,
    /// The size up to which memory grows geometrically.
    plenty: u64,
    /// The part of the limit that larger buffers have to leave. Under the default limits none is checked: an isolate's has its own margin.
    margin: Option<u64>,
    /// The growth and the buffer of the largest recent request that was rejected, and its time.
    rejected: Cell<Option<(u64, u64, f64)>>,
    host: Option<BudgetHost>,
    /// When a write of this database began to wait for memory.
    waiting_since: Cell<Option<f64>>,
}

impl Memory {
    /// `budget_bytes` is a size below the limit that only busy databases exceed.
    #[cold]
    pub fn new(limit_bytes: Option<f64>, budget_bytes: Option<f64>, host: Option<BudgetHost>) -> Self {
        let limit = limit_bytes.map_or(heap::BYTES_MAX, |bytes| heap::BYTES_MAX.min(bytes as u64));
        let reserve = match budget_bytes {
            Some(_) => ISOLATE_RESERVE_BYTES,
            None => (limit / 8).clamp(RESERVE_BYTES_MIN, RESERVE_BYTES_MAX),
        };
        // The second reserve is for fragmentation. At 4 GB, a trial allocation fails instead of exceeding the limit.
        let ceiling = limit.saturating_sub(reserve << u8::from(limit < heap::BYTES_MAX));
        let plenty = match budget_bytes {
            Some(bytes) => (bytes as u64).saturating_sub(RESERVE_BYTES_MIN),
            None => limit.saturating_sub(2 * reserve),
        };
        let memory = Memory {
            limit,
            reserve,
            ceiling,
            target: plenty / 4 * 3,
            plenty,
            margin: (budget_bytes.is_none() && limit < heap::BYTES_MAX).then_some(reserve / 4),
            rejected: Cell::new(None),
            host,
            waiting_since: Cell::new(None),
        };
        // An empty database takes memory too.
        memory.relieve(0);
        memory
    }

    /// Whether the live bytes exceed the target.
    #[inline]
    pub fn is_under_pressure(&self) -> bool {
        heap::live() > self.target
    }

    /// Whether the last write at the gate lacked memory.
    #[inline]
    pub fn is_awaited(&self) -> bool {
        self.waiting_since.get().is_some()
    }

    /// Prepares for `growth` that cannot be rejected, and makes up for what has grown since the last call.
    #[inline]
    pub fn keep_room(&self, growth: u64) {
        let (live, (size, fitting)) = (heap::live() + growth, GROWN.get());
        if live > self.target {
            self.relieve(growth);
        }
        if live > fitting || heap::size() != size {
            self.grow_ahead();
        }
    }

    #[cold]
    #[inline(never)]
    fn grow_ahead(&self) {
        let size = heap::size();
        let spare = if size < self.plenty {
            size / GROWTH_SHARE
        } else {
            self.reserve / 4
        };
        if size < heap::end() && (size < self.plenty || size + spare + self.reserve < self.limit) {
            heap::grow_ahead(spare);
        }
        // At this size, growth means that cached blocks are splitting the free memory.
        if size + self.reserve > self.limit && size > GROWN.get().0 {
            self.evict_to(heap::live().saturating_sub(self.reserve), 0);
        }
        GROWN.set((heap::size(), heap::live() + spare / 2));
    }

    /// Frees memory down to the target. If that is impossible, it tries again only after another step of growth.
    #[cold]
    #[inline(never)]
    fn relieve(&self, growth: u64) {
        let live = heap::live() + growth;
        if live <= self.target || (RELIEVED.get()..RELIEVED.get() + STEP_BYTES).contains(&live) {
            return;
        }
        let goal = self.target.saturating_sub(growth + STEP_BYTES);
        if !self.evict_to(goal, self.target / CACHE_SHARE) {
            self.flush(goal, false);
        }
        // Centred, so that small changes in both directions stay within the step.
        RELIEVED.set(heap::live().saturating_sub(STEP_BYTES / 2));
    }

    /// Frees the engines that have no owner, evicts from the caches down to `floor`, and then unloads idle databases.
    /// Returns whether that has reached the goal.
    #[cold]
    #[inline(never)]
    fn evict_to(&self, goal: u64, floor: u64) -> bool {
        while heap::live() > goal {
            if self.host.as_ref().is_some_and(BudgetHost::free_orphan) {
                continue;
            }
            if !budget::evict(heap::live() - goal, floor) && !self.host.as_ref().is_some_and(BudgetHost::unload) {
                return false;
            }
        }
        true
    }

    fn flush(&self, goal: u64, is_urgent: bool) {
        if let Some(host) = &self.host {
            host.flush(heap::live().saturating_sub(goal).max(STEP_BYTES) as f64, is_urgent);
        }
    }

    /// Whether `growth` and a `buffer` fit, if necessary at the cost of caches. `quarters` is the part of the reserve that has to remain.
    #[cold]
    #[inline(never)]
    fn make_room(&self, growth: u64, buffer: u64, quarters: u64) -> bool {
        growth + buffer <= self.ceiling && self.evict_until(&|| self.fits(growth, buffer, quarters))
    }

    fn evict_until(&self, fits: &dyn Fn() -> bool) -> bool {
        while !fits() {
            let live = heap::live();
            self.evict_to(live.saturating_sub(self.reserve / 16), 0);
            if heap::live() >= live {
                return false;
            }
        }
        true
    }

    fn has_range(&self, bytes: u64) -> bool {
        let Some(margin) = self.margin.filter(|_| bytes > UNCHECKED_BYTES as u64) else {
            return true;
        };
        if bytes > margin {
            return heap::has_range(bytes, self.limit.saturating_sub(margin));
        }
        // Pages may use the margin. They still work if a database with a higher limit has exceeded this one.
        let left = (bytes / 2).max(2 * UNCHECKED_BYTES as u64);
        heap::size() > self.limit || heap::has_range(bytes, self.limit.saturating_sub(left))
    }

    /// Whether the JSON of a response tree fits whatever its contents, so that it need not be measured.
    #[inline]
    pub fn fits_any_json(&self, tree_bytes: usize) -> bool {
        // A NULL in a list grows to 14 bytes, in a buffer that doubles and is then copied.
        let bytes = 48 * tree_bytes as u64;
        bytes <= MB || tree_bytes as u64 <= 2 * MB && heap::size() + bytes < self.limit.min(heap::end())
    }

    fn now_ms(&self) -> f64 {
        self.host.as_ref().map_or(0.0, BudgetHost::now)
    }

    fn recent_rejection(&self) -> Option<(u64, u64, f64)> {
        self.rejected
            .get()
            .filter(|(.., at)| self.now_ms() - at < f64::from(REJECTION_MS))
    }

    /// Whether a request was rejected recently, and would probably be rejected again.
    pub fn repeats_rejection(&self) -> bool {
        let rejected = self.recent_rejection().filter(|&(growth, buffer, _)| {
            // Its request area and its plan were live too.
            let goal = self.ceiling.checked_sub(growth + buffer + self.reserve.min(3 * growth));
            !(goal.is_some_and(|goal| self.evict_to(goal, 0)) && self.has_buffer(growth + buffer))
        });
        self.rejected.set(rejected);
        rejected.is_some()
    }

    fn fits(&self, growth: u64, buffer: u64, quarters: u64) -> bool {
        let (bytes, size, end) = (growth + buffer, heap::size(), heap::end());
        // Only growth ends at the limit: a database without one may have filled the memory beyond it.
        if bytes > 0 && heap::live() + bytes > self.ceiling || !self.has_range(buffer) {
            return false;
        }
        // A large write may reach an end that is not known yet.
        let has_spare = || size + bytes >= self.plenty || heap::allocate(bytes + size / GROWTH_SHARE / 2).is_some();
        if size + bytes + 2 * self.reserve < end && (bytes < STEP_BYTES || has_spare()) {
            return heap::has_blocks(bytes, 0, 0, self.limit.saturating_sub(self.reserve / 2), self.limit);
        }
        // An allocation can trap here. When the end was found, half of a step of growth was left.
        let reserve = self.reserve.min(end / GROWTH_SHARE / 2);
        heap::allocate(buffer)
            .is_some_and(|_held| heap::has_blocks(growth, quarters, reserve / 4, heap::BYTES_MAX, end))
    }

    /// See [`HostMemory::has_free`]. Far from the limit, it only compares counts.
    #[inline]
    fn admits(&self, growth: u64, buffer: u64, quarters: u64) -> bool {
        let bytes = growth + buffer;
        let is_plenty = heap::size() + bytes < self.plenty.min(heap::end());
        is_plenty && heap::live() + bytes <= GROWN.get().1 || self.make_room(growth, buffer, quarters)
    }

    /// Has overlays flushed, and returns whether that or other work is about to free memory.
    #[cold]
    #[inline(never)]
    fn awaits_relief(&self) -> bool {
        let Some((host, is_flushing)) = self.host.as_ref().and_then(|host| Some((host, host.is_flushing()?))) else {
            return false;
        };
        self.flush(self.target, true);
        let now = host.now();
        // The package looks for overlays only after this call.
        let Some(since) = self.waiting_since.get().filter(|since| now - since < 2.0 * WAIT_MS_MAX) else {
            self.waiting_since.set(Some(now));
            return true;
        };
        now - since < WAIT_MS_MAX && (is_flushing || budget::reserved(Some(now as u64)) > 0)
    }
}

impl HostMemory for Memory {
    #[inline]
    fn has_free(&self, need: MemoryEstimate) -> bool {
        // A full database can be emptied, and an emptied one be read: each goes deeper into the reserve.
        let (growth, buffer, quarters) = match need {
            MemoryEstimate::Read if heap::size() + 2 * self.reserve < heap::end() => return true,
            MemoryEstimate::Read => (0, 0, 1),
            MemoryEstimate::Delete => (0, 0, 2),
            MemoryEstimate::Grow(growth) => (growth, 0, 4),
            MemoryEstimate::GrowWithBuffer { growth, buffer } => (growth, buffer, 4),
        };
        self.admits(growth as u64, buffer as u64, quarters)
    }

    #[cold]
    fn has_spare(&self, growth: u64) -> bool {
        (self.target.checked_sub(growth)).is_some_and(|goal| self.evict_to(goal, self.target / CACHE_SHARE))
    }

    #[cold]
    fn has_buffer(&self, bytes: u64) -> bool {
        self.margin.is_none() || bytes < self.limit.max(MB) && self.evict_until(&|| self.has_range(bytes))
    }

    #[cold]
    fn has_spare_range(&self, bytes: u64) -> bool {
        let Some(margin) = self.margin.filter(|_| bytes > UNCHECKED_BYTES as u64) else {
            return true;
        };
        // Estimates are generous, so the trial itself must not grow the memory.
        let growth = self.limit.saturating_sub(margin + heap::size());
        bytes <= growth || heap::has_range(bytes - growth, heap::size())
    }

    #[cold]
    fn has_temporary_blocks(&self, bytes: u64) -> bool {
        let size_max = self.limit.saturating_sub(self.margin.unwrap_or(0));
        let fits = || heap::live() + bytes <= size_max && heap::has_blocks(bytes, 0, 0, size_max, self.limit);
        self.margin.is_none() || heap::size() + bytes <= size_max || self.evict_until(&fits)
    }

    #[cold]
    fn note_rejection(&self, growth: u64, buffer: u64) {
        if self
            .recent_rejection()
            .is_none_or(|last| growth + buffer >= last.0 + last.1)
        {
            self.rejected.set(Some((growth, buffer, self.now_ms())));
        }
    }

    fn limit_bytes(&self) -> u64 {
        if heap::end() < heap::BYTES_MAX {
            self.limit.min(heap::size())
        } else {
            self.limit
        }
    }

    fn must_wait(&self, growth: u64, buffer: u64) -> bool {
        let fits = self.admits(growth + ESTIMATE_MARGIN_BYTES, buffer, 4);
        if fits {
            self.waiting_since.set(None);
        }
        !fits && self.awaits_relief()
    }

    fn may_overdraw(&self, bytes: u64) -> bool {
        heap::live() + bytes <= self.ceiling + self.reserve / 2 && self.admits(0, 0, 3)
    }

    #[cold]
    fn reserve(&self, bytes: u64) -> Option<Rc<Reservation>> {
        let ceiling = self.plenty.min(heap::end() / 8 * 7);
        match &self.host {
            Some(host) => budget::reserve(
                host,
                bytes,
                ceiling,
                self.reserve.max(RESERVE_BYTES_MIN).min(ceiling / 8),
                &|bytes| self.has_spare_range(bytes),
            ),
            None => Some(Reservation::new(bytes)),
        }
    }
}
