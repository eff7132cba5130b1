//! Finds the end of a range of deleted keys without reading them.
//!
//! Adjacent tombstones suggest where it ends. If as many rows follow that key as follow the start, no row lies in between. Otherwise a
//! binary search finds the first one.

use super::scan::after_tombstones;
use super::{Run, Runs, Sums, Unread, read_all};
use crate::value::key::{KeyRange, OrderedBytes};

/// Scanning so many deleted keys is cheaper than a step of the search.
const SCANNED_KEYS: i64 = 8;

/// Sorted keys with order statistics.
pub trait Ranked {
    /// The number of keys from `key` on.
    ///
    /// # Errors
    /// [`Unread`]
    fn rank(&self, key: &[u8]) -> Result<i64, Unread>;

    /// The key of a rank.
    ///
    /// # Errors
    /// [`Unread`]
    fn select(&self, rank: i64) -> Result<Option<OrderedBytes>, Unread>;
}

impl Ranked for Run {
    fn rank(&self, key: &[u8]) -> Result<i64, Unread> {
        Ok(self.sums_from(key)?.entries)
    }

    fn select(&self, mut rank: i64) -> Result<Option<OrderedBytes>, Unread> {
        for segment in self.segments().iter().rev() {
            if rank <= segment.sums.entries {
                let head = segment.head()?;
                let at = head.partition_point(|last| head.sums_from(head.position(last) + 1).entries >= rank);
                let within = usize::try_from(head.sums_from(at).entries.wrapping_sub(rank));
                let block = segment.block(&head, at)?;
                return Ok(within.ok().map(|at| OrderedBytes::new(block.key(at))));
            }
            rank = rank.wrapping_sub(segment.sums.entries);
        }
        Ok(None)
    }
}

struct Search<'s> {
    runs: &'s Runs,
    hidden: &'s dyn Ranked,
    range: &'s KeyRange,
    is_forward: bool,
    /// The sums from the start of the range on.
    start: Result<Sums, Unread>,
    /// No row lies between the start and this bound.
    best: OrderedBytes,
    skipped: u64,
}

impl Search<'_> {
    fn sums_from(&self, key: &OrderedBytes) -> Result<Sums, Unread> {
        let mut sums = self.runs.sums_from(key.as_bytes())?;
        sums.count = sums.count.wrapping_sub(self.hidden.rank(key.as_bytes())?);
        Ok(sums)
    }

    /// Moves to `key`, unless a row lies before it. Returns false if one does.
    fn try_bound(&mut self, key: &OrderedBytes) -> Result<bool, Unread> {
        if (*key > self.best) != self.is_forward {
            return Ok(true);
        }
        let passed = self.sums_from(key)? - self.start?;
        let is_within = self.range.contains(key.as_bytes()) || self.range.to.as_ref() == Some(key);
        let is_deleted = passed.count == 0 && is_within;
        if is_deleted {
            (self.best, self.skipped) = (key.clone(), passed.entries.unsigned_abs());
        }
        Ok(is_deleted)
    }

    /// Moves as far towards `end` as it can. The first step is short, because most keys that are far away are unrelated.
    fn bisect(&mut self, keys: &dyn Ranked, end: &OrderedBytes) -> Result<(), Unread> {
        let (start, sign) = (keys.rank(self.best.as_bytes())?, if self.is_forward { -1 } else { 1 });
        let (mut near, mut far) = (0, keys.rank(end.as_bytes())?.wrapping_sub(start).wrapping_mul(sign));
        while far - near > SCANNED_KEYS {
            let middle = if near == 0 {
                SCANNED_KEYS
            } else {
                near + (far - near) / 2
            };
            match keys.select(start.wrapping_add(sign * middle))? {
                Some(key) if self.try_bound(&key)? => near = middle,
                Some(_) | None => far = middle,
            }
        }
        Ok(())
    }
}

impl Runs {
    /// A later start of `range` that omits only deleted keys, and about how many entries it omits. It is the upper bound of a backward scan.
    /// `hidden` has the keys of values that count as deleted too.
    ///
    /// # Errors
    /// [`Unread`]
    #[inline(never)]
    pub fn skip_deleted(
        &self,
        range: &KeyRange,
        is_forward: bool,
        hidden: &dyn Ranked,
    ) -> Result<Option<(OrderedBytes, u64)>, Unread> {
        let start_of = |range: KeyRange| if is_forward { Some(range.from) } else { range.to };
        let Some(start) = start_of(range.clone()).filter(|_| !range.is_empty()) else {
            return Ok(None);
        };
        let mut search = Search {
            runs: self,
            hidden,
            range,
            is_forward,
            start: Err(Unread::Miss),
            best: start.clone(),
            skipped: 0,
        };
        search.start = search.sums_from(&start);
        let mut too_far = Vec::new();
        let mut suggest = |keys, end: Option<OrderedBytes>| {
            if let Some(end) = end
                && !search.try_bound(&end)?
            {
                too_far.push((keys, end));
            }
            Ok(())
        };
        let last_hidden = match &range.to {
            _ if !is_forward => hidden.rank(range.from.as_bytes())?,
            Some(to) => hidden.rank(to.as_bytes())? + 1,
            None => 1,
        };
        let in_overlay = suggest(hidden, hidden.select(last_hidden)?);
        let in_runs = self
            .runs()
            .filter(|run| !run.is_retained())
            .map(|run| suggest(run, after_tombstones(run, range, is_forward)?.and_then(start_of)));
        read_all(in_runs).and(in_overlay).and(search.start)?;
        if search.best == start {
            for (keys, end) in too_far {
                search.bisect(keys, &end)?;
            }
        }
        Ok((search.best != start).then_some((search.best, search.skipped)))
    }
}
