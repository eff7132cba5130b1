//! The rows of a table or index at a checkpoint.
//!
//! ```text
//! field 1 := a tier of runs, oldest first
//! field 2 := hash:varint sums      the totals from a partition boundary on
//! field 3 := a backfill whose result lies below the tiers
//! field 4 := varint                in a TTL index: no entry expires before this second
//! ```

use super::cache::{Lookup, RowCache};
use super::{Build, BuildProgress, Derivation, Derived, Hashes, Row, TableSnapshot};
use crate::fields::{self, Decoder, Encoder, FieldError};
use crate::job::Backoff;
use crate::ordered::OrderedMap;
use crate::runs::{Pager, Runs, Segment, SegmentPool, Sums, Unread};
use crate::table::{IndexStatus, Table};
use std::cell::{Cell, LazyCell, RefCell};
use std::rc::Rc;

const TIER: u64 = 1;
const CUT: u64 = 2;
const BUILD: u64 = 3;
const EARLIEST: u64 = 4;

/// The stored rows on which overlays lie. Its content never changes; its cells only memoize.
#[derive(Debug)]
pub struct Base {
    /// The pager of the database.
    pub pager: Rc<Pager>,
    runs: RefCell<Runs>,
    /// Until it is complete, `runs` has only the changes since it began.
    build: RefCell<Option<Rc<Build>>>,
    cached: RefCell<RowCache>,
    /// The totals of the rows from a hash on.
    cuts: RefCell<OrderedMap<u64, Sums>>,
    /// The bases of a table's indexes. Each is a function of this one, so any holder of the table's rows can find or create it.
    derived: RefCell<Vec<(Derivation, Rc<Base>)>>,
    /// In a TTL index: no entry expires before this second.
    pub earliest: u64,
    /// `runs` with the progress of merges, for the next root. Readers do not use it, because a fork has loaded only the segments of `runs`.
    merged: RefCell<Option<Runs>>,
    /// Each base passes it on to its successor.
    pub debt: Cell<MergeDebt>,
}

/// The merging that a tree is owed.
#[derive(Clone, Copy, Debug, Default)]
pub struct MergeDebt {
    /// The output to write, if so much is due.
    pub bytes: u64,
    /// Delays the merges up to `failed_tier`.
    pub backoff: Backoff,
    /// The position of the last merge that has failed.
    pub failed_tier: usize,
    /// Whether a compaction has yet to begin the merge of all runs.
    pub needs_full_merge: bool,
    /// Whether a reclamation has merged its retained runs for the current compaction, which would otherwise fill the storage again.
    pub has_reread_damage: bool,
}

impl Base {
    /// A base without rows.
    pub fn empty(pager: &Rc<Pager>) -> Rc<Base> {
        Base::of(pager, Runs::default())
    }

    /// A base with the rows of these runs.
    pub fn of(pager: &Rc<Pager>, runs: Runs) -> Rc<Base> {
        Rc::new(Base::new(pager, runs, None))
    }

    pub(super) fn new(pager: &Rc<Pager>, runs: Runs, build: Option<Rc<Build>>) -> Base {
        Base {
            pager: Rc::clone(pager),
            runs: RefCell::new(runs),
            build: RefCell::new(build),
            cached: RefCell::default(),
            cuts: RefCell::default(),
            derived: RefCell::default(),
            earliest: 0,
            merged: RefCell::default(),
            debt: Cell::default(),
        }
    }

    /// The same rows under another identity, so that rebasing this base does not affect them.
    pub fn detached(&self) -> Rc<Base> {
        self.with_build(self.build())
    }

    /// The same, with `build` in place of its backfill.
    pub(super) fn with_build(&self, build: Option<Rc<Build>>) -> Rc<Base> {
        // A backup or a restored table has the obsolete entries that a running compaction has yet to erase here.
        let debt = MergeDebt {
            needs_full_merge: self.debt.get().needs_full_merge,
            ..MergeDebt::default()
        };
        Rc::new(Base {
            cuts: self.cuts.clone(),
            earliest: self.earliest,
            debt: Cell::new(debt),
            ..Base::new(&self.pager, self.parts().0, build)
        })
    }

    /// The base of the next checkpoint: `runs` and `build` have the rows of `image`, which lies on this base.
    pub fn successor(&self, runs: Runs, build: Option<Rc<Build>>, image: &TableSnapshot, earliest: u64) -> Rc<Base> {
        // If the checkpoint fails, this base stays current. A compaction then has to continue here, and a reclamation must not repeat its work.
        let kept = MergeDebt {
            needs_full_merge: self.debt.get().needs_full_merge,
            has_reread_damage: self.debt.get().has_reread_damage,
            ..MergeDebt::default()
        };
        let successor = Rc::new(Base {
            earliest,
            debt: Cell::new(self.debt.replace(kept)),
            ..Base::new(&self.pager, runs, build)
        });
        self.copy_cuts(&successor, image);
        successor
    }

    /// Gives that successor the totals of the partition boundaries that are measured here.
    pub fn copy_cuts(&self, successor: &Base, image: &TableSnapshot) {
        let mut cuts = self.cuts.borrow().clone();
        let (mut above, mut end) = (Sums::default(), u64::MAX);
        for (hash, sums) in cuts.iter_mut().rev() {
            above = above + image.part(&(*hash..=end)).overlay_sums();
            *sums = *sums + above;
            end = hash.saturating_sub(1);
        }
        successor.cuts.replace(cuts);
    }

    /// Moves its cached rows to that successor, when readers move to it.
    pub fn move_cached_rows(&self, successor: &Base, image: &TableSnapshot) {
        let cached = self.cached.take();
        cached.refresh(image, &self.pager);
        successor.cached.replace(cached);
    }

    /// The row with this key.
    pub(super) fn get(&self, key: &[u8]) -> Result<Option<Row>, Unread> {
        let is_vacant = match self.cached.borrow().get(key, &self.pager) {
            Lookup::Hit(row) => return Ok(Some(row)),
            Lookup::Vacant => true,
            Lookup::Collision => false,
        };
        let runs = self.runs()?;
        let caches =
            LazyCell::new(|| is_vacant && !self.pager.is_resident() && self.pager.cache.wants_row(|| runs.bytes()));
        let row = runs
            .get(key, || *caches, |value| Row::decode(key, value))?
            .transpose()?;
        if let Some(row) = row.as_ref().filter(|_| *caches) {
            self.cached.borrow().offer(row, &self.pager);
        }
        Ok(row)
    }

    /// Visits the runs that merges work on: its own, and then the output of an incomplete backfill. Their rows must stay the same.
    pub fn edit_merged(&self, edit: &mut dyn FnMut(&mut Runs)) {
        let (runs, build) = self.parts();
        edit(self.merged.borrow_mut().get_or_insert(runs));
        if let Some(build) = build {
            build.edit_output(edit);
        }
    }

    /// Its runs with the progress of merges, which it then forgets.
    pub fn take_merged(&self) -> Runs {
        let (runs, _) = self.parts();
        self.merged.take().unwrap_or(runs)
    }

    /// Replaces its runs by their merged form. It must have no readers yet.
    pub fn install_merged(&self) {
        self.runs.replace(self.take_merged());
    }

    /// Its runs, and the backfill below them if that is incomplete.
    pub fn parts(&self) -> (Runs, Option<Rc<Build>>) {
        let result = self.build.borrow().as_ref().and_then(|build| build.result());
        if let Some(result) = result {
            self.runs.replace_with(|runs| result.below(runs));
            self.merged
                .replace_with(|merged| merged.as_ref().map(|runs| result.below(runs)));
            self.build.take();
        }
        (self.runs.borrow().clone(), self.build.borrow().clone())
    }

    /// Its backfill, while that is incomplete.
    pub fn build(&self) -> Option<Rc<Build>> {
        self.parts().1
    }

    /// Whether it certainly has no rows.
    pub fn is_empty(&self) -> bool {
        self.runs.borrow().is_empty() && self.build.borrow().is_none()
    }

    /// Whether a backfill is in progress for which readers should not wait.
    pub fn is_backfilling(&self) -> bool {
        self.build().is_some_and(|build| build.is_background.get())
    }

    /// Its runs. This completes its backfill first.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn runs(&self) -> Result<Runs, Unread> {
        let build = self.build.borrow().clone();
        build.map(|build| build.complete()).transpose()?;
        Ok(self.parts().0)
    }

    /// The base of a derived tree, if it exists already.
    pub fn known(&self, derivation: &Derivation) -> Option<Rc<Base>> {
        let derived = self.derived.borrow();
        let known = derived.iter().find(|(known, _)| known.is_like(derivation));
        known.map(|(_, base)| Rc::clone(base))
    }

    /// The base of a derived tree. A new one is a backfill that has not started.
    pub fn derived(&self, derivation: &Derivation) -> Rc<Base> {
        self.known(derivation).unwrap_or_else(|| {
            let build = (!self.is_empty()).then(|| Build::index(self.detached(), derivation.clone()));
            let base = Rc::new(Base::new(&self.pager, Runs::default(), build));
            self.set_derived(derivation, &base);
            base
        })
    }

    /// Records the base of a derived tree.
    pub fn set_derived(&self, derivation: &Derivation, base: &Rc<Base>) {
        self.derived.borrow_mut().push((derivation.clone(), Rc::clone(base)));
    }

    /// Forgets the trees of the GSIs and vector indexes that `table` no longer has, so that a new index with the same definition is backfilled.
    /// Only the indexes that it had `before` count.
    pub fn forget_dropped(&self, before: &Table, table: &Rc<Table>) {
        let is_left = |derivation: &Derivation| match &derivation.tree {
            Derived::Fed(index) => {
                before.fed_indexes().any(|old| old.id == index.id())
                    && (table.fed_indexes()).any(|own| own.id == index.id() && own.status != IndexStatus::Deleting)
            }
            Derived::Local(_) | Derived::Expiry(_) => false,
        };
        self.derived.borrow_mut().retain(|(known, _)| {
            !matches!(known.tree, Derived::Fed(_))
                || Derivation::all(table).any(|own| is_left(&own) && own.is_like(known))
        });
    }

    /// The derived trees that something still reads.
    pub fn derived_in_use(&self) -> Vec<(Derivation, Rc<Base>)> {
        let derived = self.derived.borrow();
        derived
            .iter()
            .filter(|(_, base)| Rc::strong_count(base) > 1)
            .cloned()
            .collect()
    }

    /// The totals of a hash range. They are estimates until [`Base::measure`] has seen both bounds; adjacent ranges add up exactly anyway.
    pub(super) fn sums(&self, hashes: &Hashes) -> Sums {
        let (runs, build) = self.parts();
        let total = runs.sums() + build.map_or_else(Sums::default, |build| build.sums());
        let from = |hash: u64| match self.cuts.borrow().get(&hash) {
            Some(sums) => *sums,
            None if hash == 0 => total,
            None => total.zip(total, |total, _| {
                ((i128::from(total) * ((1 << 64) - i128::from(hash))) >> 64) as i64
            }),
        };
        from(*hashes.start()) - hashes.end().checked_add(1).map_or_else(Sums::default, from)
    }

    /// Makes the totals at a partition boundary exact.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn measure(&self, hash: u64) -> Result<(), Unread> {
        if self.is_backfilling() {
            return Ok(());
        }
        let runs = self.runs()?;
        if hash > 0 && !self.cuts.borrow().contains_key(&hash) {
            let sums = runs.sums_from(&hash.to_be_bytes())?;
            self.cuts.borrow_mut().insert(hash, sums);
        }
        Ok(())
    }

    /// Visits the segments that reading it may need, apart from the output of an incomplete backfill.
    pub fn segments(&self, visit: &mut dyn FnMut(&Rc<Segment>)) {
        let (runs, build) = self.parts();
        runs.segments().for_each(&mut *visit);
        if let Some(build) = build {
            build.sources(visit);
        }
    }

    /// Appends its fields. Without `progress`, an incomplete backfill restarts when it is read back. All segments must be stored.
    pub fn write(&self, progress: Option<&BuildProgress>, out: &mut Encoder) {
        self.runs.borrow().write(TIER, out);
        for (hash, sums) in self.cuts.borrow().iter() {
            out.field(CUT, |out| {
                out.uint(*hash);
                sums.write(out);
            });
        }
        if let Some(build) = &*self.build.borrow() {
            out.field(BUILD, |out| build.write(progress, out));
        }
        if self.earliest > 0 {
            out.field(EARLIEST, |out| out.uint(self.earliest));
        }
    }

    /// Reads what [`Base::write`] wrote. `derivation` is that of a derived tree.
    ///
    /// # Errors
    /// [`FieldError`]
    pub fn read(
        input: Decoder<'_>,
        derivation: Option<&Derivation>,
        pool: &mut SegmentPool,
    ) -> Result<Rc<Base>, FieldError> {
        Base::read_nested(input, derivation, pool, 0)
    }

    pub(super) fn read_nested(
        mut input: Decoder<'_>,
        derivation: Option<&Derivation>,
        pool: &mut SegmentPool,
        depth: usize,
    ) -> Result<Rc<Base>, FieldError> {
        let mut base = Base::new(&pool.pager, Runs::default(), None);
        while let Some((tag, mut content)) = input.field()? {
            match tag {
                TIER => base.runs.get_mut().read_tier(content, pool)?,
                CUT => drop(
                    base.cuts
                        .get_mut()
                        .insert(content.uint()?.max(1), Sums::read(&mut content)?),
                ),
                BUILD => *base.build.get_mut() = Some(Build::read(content, derivation, pool, depth)?),
                EARLIEST => base.earliest = content.uint()?,
                _ => fields::skip(tag)?,
            }
        }
        Ok(Rc::new(base))
    }
}
