//! The rows of one partition: a B-tree, which in a stored database overlays a base.
//!
//! The rows are `base - hidden + added`. `hidden` has the whole image of each stored row that was replaced or deleted. So applying a change,
//! comparing two versions, counting and deriving indexes never read the storage.

use super::{Base, Row};
use crate::btree::{RowHint, Tree};
use crate::bytes;
use crate::probe::{Limit, limit, reached};
use crate::runs::{Entry, Ranked, Sums, Unread};
use crate::table::Counts;
use crate::value::Item;
use crate::value::key::{KeyRange, OrderedBytes, PartitionHash, hash_of};
use std::cmp::Ordering;
use std::ops::{Bound, ControlFlow, RangeInclusive};
use std::rc::Rc;

/// The partition hashes that a tree covers.
pub type Hashes = RangeInclusive<u64>;

/// The read-ahead of a scan whose length is unknown.
pub const READ_AHEAD_BYTES: usize = 256 * 1024;
/// The most that a request reads ahead.
pub const READ_AHEAD_BYTES_MAX: usize = 2 << 20;
/// After so many adjacent deleted keys, a scan tries to skip the rest of them.
const DELETED_KEYS: usize = 8;
/// An attempt costs about as much as scanning so many entries. One that skips fewer makes the next wait four times as long.
const SKIP_COST_ENTRIES: u64 = 128;
/// A miss among deleted rows reads ahead this multiple of what the scan has passed since its last row.
const READ_AHEAD_GROWTH: usize = 16;

/// Rows in key order. A clone costs O(1), and never sees a later change.
#[derive(Clone, Debug, Default)]
pub struct Rows {
    added: Tree<Row>,
    stored: Option<Box<Stored>>,
}

#[derive(Clone, Debug)]
struct Stored {
    /// Shared by all partitions of the table or index.
    base: Rc<Base>,
    hashes: Hashes,
    hidden: Tree<Row>,
}

/// A row that differs between two versions.
#[derive(Clone, Copy, Debug)]
pub struct ChangedRow<'a> {
    /// The old image; `None` for an insert.
    pub before: Option<&'a Row>,
    /// The new image; `None` for a delete.
    pub after: Option<&'a Row>,
    /// The new image, or the old one for a delete.
    pub row: &'a Row,
}

/// A scan that could not continue.
#[derive(Clone, Debug)]
pub struct Interrupted {
    /// Why.
    pub cause: Unread,
    /// The keys that it has not visited.
    pub rest: KeyRange,
}

impl<'a> ChangedRow<'a> {
    fn new(before: Option<&'a Row>, after: Option<&'a Row>) -> Option<Self> {
        let is_same = before
            .zip(after)
            .is_some_and(|(before, after)| crate::btree::Row::same(before, after));
        let row = after.or(before).filter(|_| !is_same)?;
        Some(ChangedRow { before, after, row })
    }

    /// The change as an entry of a run.
    pub fn entry(&self) -> Entry<'a> {
        Entry {
            key: self.row.key(),
            value: self.after.map(Row::value),
            replaced: self.before.map(|row| row.value().size),
        }
    }
}

/// Pairs two ascending sequences by key.
fn paired<'a, T>(
    left: impl Iterator<Item = T>,
    right: impl Iterator<Item = T>,
    key: impl Fn(&T) -> &'a [u8],
) -> impl Iterator<Item = (Option<T>, Option<T>)> {
    let (mut left, mut right) = (left.peekable(), right.peekable());
    std::iter::from_fn(move || {
        let order = match (left.peek(), right.peek()) {
            (None, None) => return None,
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (Some(a), Some(b)) => bytes::compare(key(a), key(b)),
        };
        Some((left.next_if(|_| order.is_le()), right.next_if(|_| order.is_ge())))
    })
}

fn bounds(range: &KeyRange) -> (Bound<&[u8]>, Bound<&[u8]>) {
    let to = range.to.as_ref().map(OrderedBytes::as_bytes);
    (
        Bound::Included(range.from.as_bytes()),
        to.map_or(Bound::Unbounded, Bound::Excluded),
    )
}

impl From<Tree<Row>> for Rows {
    fn from(added: Tree<Row>) -> Rows {
        Rows { added, stored: None }
    }
}

impl Rows {
    /// The rows of a base within a hash range; no rows without a base.
    pub fn on(base: Option<&Rc<Base>>, hashes: Hashes) -> Rows {
        let stored = base.map(|base| Stored {
            base: Rc::clone(base),
            hashes,
            hidden: Tree::new(),
        });
        let rows = Rows {
            added: Tree::new(),
            stored: stored.map(Box::new),
        };
        if base.is_some_and(|base| base.is_empty()) {
            // It costs no read now, and each checkpoint keeps the totals exact.
            let _ = rows.measure();
        }
        rows
    }

    /// Its base.
    pub fn base(&self) -> Option<&Rc<Base>> {
        self.stored.as_ref().map(|stored| &stored.base)
    }

    /// The hash range of its base that it covers.
    pub fn hashes(&self) -> Hashes {
        self.stored
            .as_ref()
            .map_or(0..=u64::MAX, |stored| stored.hashes.clone())
    }

    /// The rows in memory. Without a base, these are all rows.
    pub fn added(&self) -> &Tree<Row> {
        &self.added
    }

    fn hidden(&self) -> Option<&Tree<Row>> {
        self.stored.as_ref().map(|stored| &stored.hidden)
    }

    fn hidden_row(&self, key: &[u8]) -> Option<&Row> {
        self.hidden()?.get(key)
    }

    /// Whether its rows may differ from those of its base.
    pub fn has_overlay(&self) -> bool {
        !self.added.is_empty() || self.hidden().is_some_and(|hidden| !hidden.is_empty())
    }

    /// The number of rows in its overlay, including the hidden ones.
    pub fn overlay_len(&self) -> usize {
        self.added.len() + self.hidden().map_or(0, Tree::len)
    }

    /// Whether the stored row of `key` was replaced or deleted.
    pub fn hides(&self, key: &[u8]) -> bool {
        self.hidden_row(key).is_some()
    }

    /// Whether the row of `key` exists and differs from its base.
    pub fn has_changed(&self, key: &[u8]) -> bool {
        let row = self.added.get(key);
        row.is_some() && ChangedRow::new(self.hidden_row(key), row).is_some()
    }

    /// Whether another version on the same base has the very same row for `key`, or none either.
    pub fn has_same_row(&self, other: &Rows, key: &[u8]) -> bool {
        match (self.added.get(key), other.added.get(key)) {
            (Some(own), Some(other)) => own.is(other),
            (None, None) => self.hides(key) == other.hides(key),
            (Some(_), None) | (None, Some(_)) => false,
        }
    }

    /// The row with this key. A row in memory comes with its place, for [`Rows::apply`].
    ///
    /// # Errors
    /// [`Unread`]
    #[inline]
    pub fn find(&self, key: &[u8]) -> Result<(Option<Row>, Option<RowHint>), Unread> {
        match (self.added.find(key), &self.stored) {
            (Some((row, place)), _) => Ok((Some(row.clone()), Some(place))),
            (None, Some(stored)) => Ok((stored.get(key)?, None)),
            (None, None) => Ok((None, None)),
        }
    }

    /// The row with this key.
    ///
    /// # Errors
    /// [`Unread`]
    #[inline]
    pub fn get(&self, key: &[u8]) -> Result<Option<Row>, Unread> {
        match (self.added.get(key), &self.stored) {
            (None, Some(stored)) => stored.get(key),
            (row, _) => Ok(row.cloned()),
        }
    }

    /// The item with this key.
    ///
    /// # Errors
    /// [`Unread`]
    #[inline]
    pub fn item(&self, key: &[u8]) -> Result<Option<Item>, Unread> {
        match (self.added.get(key), &self.stored) {
            (None, Some(stored)) => Ok(stored.get(key)?.map(|row| row.item().clone())),
            (row, _) => Ok(row.map(|row| row.item().clone())),
        }
    }

    /// Succeeds if [`Rows::get`] would.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn probe(&self, key: &[u8]) -> Result<(), Unread> {
        self.stored.as_ref().map_or(Ok(()), |_| self.item_bytes(key).map(drop))
    }

    /// The encoded length of the item with this key, or 0.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn item_bytes(&self, key: &[u8]) -> Result<usize, Unread> {
        Ok(self.get(key)?.map_or(0, |row| row.item().bytes().len()))
    }

    /// Changes the row of `key` from `before` to `after`. Returns false if the overlay shows that it was not `before`.
    #[inline]
    pub fn apply(&mut self, key: &[u8], before: Option<&Row>, after: Option<Row>, place: Option<&RowHint>) -> bool {
        let replaced = match (after, place) {
            (Some(row), Some(place)) => self.added.insert_at(place, row),
            (Some(row), None) => self.added.insert(row),
            (None, _) => self.added.remove(key),
        };
        match (replaced, before, &mut self.stored) {
            (None, None, _) => true,
            // Replicas share their rows, so the contents are rarely compared.
            (Some(replaced), Some(before), _) => replaced.is(before) || replaced == *before,
            (None, Some(before), Some(stored)) => stored.hidden.insert(before.clone()).is_none(),
            (None, Some(_), None) | (Some(_), None, _) => false,
        }
    }

    /// Replaces one row by another, whose key may differ. Returns false if the overlay shows that the rows were not as stated.
    pub fn replace(&mut self, before: Option<&Row>, after: Option<Row>) -> bool {
        let is_moved = before
            .zip(after.as_ref())
            .is_none_or(|(before, after)| before.key() != after.key());
        let is_deleted = before.is_none_or(|before| !is_moved || self.apply(before.key(), Some(before), None, None));
        let is_put =
            after.is_none_or(|after| self.apply(after.clone().key(), before.filter(|_| !is_moved), Some(after), None));
        is_deleted && is_put
    }

    /// Visits the rows of a range until `visit` breaks. Returns whether it did.
    ///
    /// # Errors
    /// [`Interrupted`]
    #[inline]
    pub fn scan(
        &self,
        range: &KeyRange,
        is_forward: bool,
        ahead_bytes: usize,
        mut visit: impl FnMut(&Row) -> ControlFlow<()>,
    ) -> Result<bool, Interrupted> {
        if range.is_empty() {
            return Ok(false);
        }
        let mut added = self.added.range(bounds(range));
        let mut next_added = || if is_forward { added.next() } else { added.next_back() };
        if let Some(stored) = self.stored.as_ref().filter(|stored| !stored.base.is_empty()) {
            return stored.scan(range, is_forward, ahead_bytes, &mut next_added, &mut visit);
        }
        while let Some(row) = next_added() {
            if visit(row).is_break() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Its differences from its base after a key, in key order. Without a base, each row is an insert.
    pub fn overlay(&self, after: Option<&OrderedBytes>) -> impl Iterator<Item = ChangedRow<'_>> + use<'_> {
        let bounds = (
            after.map_or(Bound::Unbounded, |key| Bound::Excluded(key.as_bytes())),
            Bound::Unbounded,
        );
        let hidden = self.hidden().map(|hidden| hidden.range(bounds));
        let pairs = paired(hidden.into_iter().flatten(), self.added.range(bounds), |row| row.key());
        pairs.filter_map(|(before, after)| ChangedRow::new(before, after))
    }

    /// Its differences from an older version on the same base, in key order. Shared subtrees are skipped.
    pub fn changes_since<'a>(&'a self, older: &'a Rows) -> impl Iterator<Item = ChangedRow<'a>> {
        if let Some((own, other)) = self.base().zip(older.base()) {
            (own.pager).ensure(Rc::ptr_eq(own, other), "a checkpoint rebases every holder of rows");
        }
        let hidden = older
            .hidden()
            .zip(self.hidden())
            .map(|(older, newer)| older.diff(newer));
        let pairs = paired(older.added.diff(&self.added), hidden.into_iter().flatten(), |change| {
            change.after.or(change.before).map_or(&[], Row::key)
        });
        pairs.filter_map(move |(added, hidden)| match (added, hidden) {
            // Equal hidden rows mean that both versions have replaced the stored row, or that there is none.
            (Some(added), None) => ChangedRow::new(added.before, added.after),
            // The version that does not hide the stored row has it.
            (Some(added), Some(hidden)) => ChangedRow::new(
                added.before.or(hidden.after.filter(|_| hidden.before.is_none())),
                added.after.or(hidden.before.filter(|_| hidden.after.is_none())),
            ),
            (None, Some(hidden)) if hidden.before.is_none() || hidden.after.is_none() => {
                ChangedRow::new(hidden.after, hidden.before)
            }
            (None, _) => None,
        })
    }

    /// The same rows as an overlay on `base`, which has the rows of `image`. This may be ahead of `image` or behind it.
    #[must_use]
    pub fn rebased(&self, image: &Rows, base: &Rc<Base>) -> Rows {
        if !image.has_overlay() {
            return self.moved_to(base);
        }
        self.rebased_like(image, Rows::on(Some(base), self.hashes()))
    }

    /// The same, given the result for an `other` version. It shares the trees of those `rows`.
    #[must_use]
    pub(super) fn rebased_like(&self, other: &Rows, mut rows: Rows) -> Rows {
        for ChangedRow { before, after, row } in self.changes_since(other) {
            let is_stored = after.is_some() && ChangedRow::new(rows.hidden_row(row.key()), after).is_none();
            if let Some(stored) = rows.stored.as_mut().filter(|_| is_stored) {
                stored.hidden.remove(row.key());
                rows.added.remove(row.key());
            } else {
                rows.apply(row.key(), before, after.cloned(), None);
            }
        }
        rows
    }

    /// The same overlay on a base with the same rows.
    #[must_use]
    pub fn moved_to(&self, base: &Rc<Base>) -> Rows {
        let mut rows = self.clone();
        if let Some(stored) = &mut rows.stored {
            stored.base = Rc::clone(base);
        }
        rows
    }

    /// These rows, which have no base, as inserts on one. Stored rows with the same keys are shadowed, but still counted.
    #[must_use]
    pub fn above(self, base: &Rc<Base>) -> Rows {
        Rows {
            added: self.added,
            ..Rows::on(Some(base), 0..=u64::MAX)
        }
    }

    /// The rows below a hash, and those from it on. No row is copied.
    pub fn cut(&self, at: PartitionHash) -> (Rows, Rows) {
        let key = at.0.to_be_bytes();
        let (first, last) = self.hashes().into_inner();
        let mut halves = (
            Rows::on(self.base(), first..=at.0.saturating_sub(1)),
            Rows::on(self.base(), at.0..=last),
        );
        (halves.0.added, halves.1.added) = self.added.cut(&key);
        if let (Some(own), Some(below), Some(above)) = (self.hidden(), &mut halves.0.stored, &mut halves.1.stored) {
            (below.hidden, above.hidden) = own.cut(&key);
        }
        halves
    }

    /// These rows, and those of the next hash range.
    #[must_use]
    pub(super) fn joined(mut self, next: &Rows) -> Rows {
        let extend = |tree: &mut Tree<Row>, next: &Tree<Row>| match tree.is_empty() {
            true => *tree = next.clone(),
            false => next.iter().for_each(|row| drop(tree.insert(row.clone()))),
        };
        extend(&mut self.added, &next.added);
        if let (Some(own), Some(next)) = (&mut self.stored, &next.stored) {
            extend(&mut own.hidden, &next.hidden);
            own.hashes = *own.hashes.start()..=*next.hashes.end();
        }
        self
    }

    /// The size of the rows that no checkpoint has yet.
    pub fn overlay_bytes(&self) -> u64 {
        self.added.weight()
    }

    /// The net count and size that it adds to its base.
    pub fn overlay_sums(&self) -> Sums {
        let sums = |tree: &Tree<Row>| Sums {
            count: tree.len() as i64,
            bytes: tree.weight().cast_signed(),
            ..Sums::default()
        };
        sums(&self.added) - self.hidden().map_or_else(Sums::default, sums)
    }

    pub(super) fn sums(&self) -> Sums {
        let stored = self.stored.as_ref().map(|stored| stored.base.sums(&stored.hashes));
        self.overlay_sums() + stored.unwrap_or_default()
    }

    /// The number and size of its rows. For one of several stored partitions, they are exact after [`Rows::measure`].
    pub fn counts(&self) -> Counts {
        counts(self.sums())
    }

    /// The size of its rows.
    #[inline]
    pub fn size_bytes(&self) -> u64 {
        match self.stored {
            None => self.added.weight(),
            Some(_) => self.counts().bytes,
        }
    }

    /// Makes [`Rows::counts`] exact, unless a backfill is in progress.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn measure(&self) -> Result<(), Unread> {
        let Some(Stored { base, hashes, .. }) = self.stored.as_deref() else {
            return Ok(());
        };
        base.measure(*hashes.start())?;
        hashes.end().checked_add(1).map_or(Ok(()), |end| base.measure(end))
    }

    /// The size of the rows in a range. It reads two blocks of each run.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn range_bytes(&self, range: &KeyRange) -> Result<u64, Unread> {
        let mut stored = 0;
        if let Some(base) = self.base() {
            let runs = base.runs()?;
            let to = range
                .to
                .as_ref()
                .map_or(Ok(Sums::default()), |to| runs.sums_from(to.as_bytes()));
            stored = (runs.sums_from(range.from.as_bytes())? - to?).bytes;
        }
        Ok(self.with_overlay_bytes(range, stored))
    }

    /// The same without reads. It omits the segments that the range covers only in part.
    pub fn estimated_range_bytes(&self, range: &KeyRange) -> u64 {
        let runs = self.base().map(|base| base.parts().0).unwrap_or_default();
        let pairs = runs.runs().flat_map(|run| {
            let segments = run.segments();
            let first = segments.partition_point(|segment| segment.last < range.from);
            segments
                .iter()
                .skip(first + 1)
                .take_while(|segment| range.contains(segment.last.as_bytes()))
        });
        self.with_overlay_bytes(range, pairs.map(|segment| segment.sums).sum::<Sums>().bytes)
    }

    fn with_overlay_bytes(&self, range: &KeyRange, stored: i64) -> u64 {
        let within = |tree: &Tree<Row>| {
            let to = range
                .to
                .as_ref()
                .map_or(tree.weight(), |to| tree.weight_before(to.as_bytes()));
            to - tree.weight_before(range.from.as_bytes())
        };
        (within(&self.added).saturating_add_signed(stored)).saturating_sub(self.hidden().map_or(0, within))
    }

    /// The hash that divides its rows into two halves; `None` if they seem to have only one. It reads nothing, so stored rows count as
    /// uniformly distributed. With `is_forced`, that is assumed even if no two known hashes differ.
    pub fn split_hash(&self, is_forced: bool) -> Option<PartitionHash> {
        let Some(Stored { base, hashes, .. }) = self.stored.as_deref().filter(|stored| !stored.base.is_empty()) else {
            let (first, middle) = (hash_of(self.added.first()?.key())?, hash_of(self.added.middle_key()?)?);
            if middle > first {
                return Some(middle);
            }
            let next = middle.0.checked_add(1)?.to_be_bytes();
            return hash_of(self.added.range(next.as_slice()..).next()?.key());
        };
        let (runs, _) = base.parts();
        let ends = [self.added.first(), self.added.last()]
            .into_iter()
            .flatten()
            .map(Row::key);
        let known = runs.segments().map(|segment| segment.last.as_bytes()).chain(ends);
        let known = known
            .filter_map(|key| Some(hash_of(key)?.0))
            .filter(|hash| hashes.contains(hash));
        let (low, high) = known.fold((u64::MAX, 0), |(low, high), hash| (hash.min(low), hash.max(high)));
        let (low, high) = match is_forced && self.counts().items > 1 {
            true => hashes.clone().into_inner(),
            false => (low, high),
        };
        (low < high).then(|| PartitionHash(low.midpoint(high) + 1))
    }
}

pub(super) fn counts(sums: Sums) -> Counts {
    Counts {
        items: sums.count.max(0).cast_unsigned(),
        bytes: sums.bytes.max(0).cast_unsigned(),
    }
}

impl Ranked for Tree<Row> {
    fn rank(&self, key: &[u8]) -> Result<i64, Unread> {
        Ok(i64::try_from(self.len() - self.totals_before(key).0).unwrap_or(i64::MAX))
    }

    fn select(&self, rank: i64) -> Result<Option<OrderedBytes>, Unread> {
        let position = usize::try_from(rank).ok().and_then(|rank| self.len().checked_sub(rank));
        Ok(position.and_then(|at| Some(OrderedBytes::new(self.nth(at)?.key()))))
    }
}

impl Stored {
    #[inline(never)]
    fn get(&self, key: &[u8]) -> Result<Option<Row>, Unread> {
        if self.hidden.contains(key) {
            return Ok(None);
        }
        self.base.get(key)
    }

    #[inline(never)]
    fn scan<'a>(
        &self,
        range: &KeyRange,
        is_forward: bool,
        ahead_bytes: usize,
        next_added: &mut dyn FnMut() -> Option<&'a Row>,
        visit: &mut dyn FnMut(&Row) -> ControlFlow<()>,
    ) -> Result<bool, Interrupted> {
        let (start_after, end_before): (Narrow, Narrow) = match is_forward {
            true => (KeyRange::after, KeyRange::before),
            false => (KeyRange::before, KeyRange::after),
        };
        let interrupted = |cause, range: &KeyRange, last: Option<&[u8]>| Interrupted {
            cause,
            rest: last.into_iter().fold(range.clone(), start_after),
        };
        let own = |range: &KeyRange| {
            let own = KeyRange::hashes(PartitionHash(*self.hashes.start()), PartitionHash(*self.hashes.end()));
            range.clone().intersection(own)
        };
        let runs = self.base.runs().map_err(|cause| interrupted(cause, range, None))?;
        let (mut scan, mut rest) = (runs.scan(&own(range), is_forward, ahead_bytes), None);
        let later = if is_forward { Ordering::Greater } else { Ordering::Less };
        let deleted_keys = limit(Limit::DeletedKeys, DELETED_KEYS);
        let (mut added, mut deleted, mut deleted_max, mut is_leading) = (next_added(), 0, deleted_keys, true);
        loop {
            if deleted == deleted_max {
                let mut unvisited = scan.last_key().into_iter().fold(range.clone(), start_after);
                // The rest after a miss must not omit a row of the overlay.
                let span = added.map(Row::key).into_iter().fold(own(&unvisited), end_before);
                (deleted, deleted_max) = (0, deleted_max.saturating_mul(4));
                match runs.skip_deleted(&span, is_forward, &self.hidden) {
                    Ok(Some((start, skipped))) => {
                        reached("scan that skips deleted keys", || true);
                        if is_forward {
                            unvisited.from = start;
                        } else {
                            unvisited.to = Some(start);
                        }
                        if skipped >= SKIP_COST_ENTRIES {
                            deleted_max = deleted_keys;
                        }
                        scan = runs.scan(&own(rest.insert(unvisited)), is_forward, ahead_bytes);
                    }
                    // The retry has to repeat the same search, whose blocks it then has.
                    Err(Unread::Miss) => {
                        return Err(interrupted(
                            Unread::Miss,
                            if is_leading { range } else { &unvisited },
                            None,
                        ));
                    }
                    Ok(None) | Err(Unread::Failed) => {}
                }
                is_leading = false;
            }
            let entry = match scan.next_entry() {
                Ok(entry) => entry,
                Err(cause) => return Err(interrupted(cause, rest.as_ref().unwrap_or(range), scan.last_key())),
            };
            while let Some(row) =
                added.filter(|row| entry.is_none_or(|entry| bytes::compare(row.key(), entry.key) != later))
            {
                if visit(row).is_break() {
                    return Ok(true);
                }
                (added, deleted, is_leading) = (next_added(), 0, false);
            }
            let Some(Entry { key, value, .. }) = entry else {
                return Ok(false);
            };
            if let Some(value) = value.filter(|_| !self.hidden.contains(key)) {
                let row = Row::decode(key, value).map_err(|cause| interrupted(cause, range, None))?;
                if visit(&row).is_break() {
                    return Ok(true);
                }
                (scan.ahead_bytes, deleted, is_leading) = (ahead_bytes, 0, false);
            } else {
                deleted += 1;
                scan.ahead_bytes = (scan.ahead_bytes + READ_AHEAD_GROWTH * scan.last_bytes()).min(READ_AHEAD_BYTES_MAX);
            }
        }
    }
}

/// [`KeyRange::after`] or [`KeyRange::before`].
type Narrow = fn(KeyRange, &[u8]) -> KeyRange;
