//! One tree's part in a checkpoint: its overlay becomes a run.

use super::Loss;
use crate::canary::{Canary, is_in};
use crate::features::Feature;
use crate::probe::reached;
use crate::rows::{Base, BuildProgress, Row, Rows, TableSnapshot};
use crate::runs::{Entry, Run, RunWriter, Scan, Segment, Slice, Sums, Unread};
use crate::store::token::Tokens;
use crate::table::Table;
use crate::value::key::{KeyRange, OrderedBytes};
use std::rc::Rc;

/// Computes the next base of a tree.
#[derive(Debug)]
pub(super) struct TreeJob {
    /// The rows to store, on the old base.
    pub image: TableSnapshot,
    old: Rc<Base>,
    /// See [`Base::earliest`].
    pub earliest: u64,
    /// The new run.
    run: Run,
    /// Until that is complete: its writer, and its last key.
    flush: Option<(RunWriter, Option<OrderedBytes>)>,
    /// The size of the backfill output since the last checkpoint.
    backfilled_bytes: u64,
    /// That of an incomplete backfill, when the checkpoint was sealed.
    progress: Option<BuildProgress>,
    /// Present in salvage mode, for the rows of this table or for tokens.
    salvage: Option<(Option<Rc<Table>>, Option<SalvageProgress>)>,
    successor: Option<Rc<Base>>,
}

#[derive(Debug)]
struct SalvageProgress {
    /// The scan of the range that is being copied.
    scan: Option<Scan>,
    /// The start of the next range.
    next: Option<OrderedBytes>,
    writer: RunWriter,
    run: Run,
    /// The entries in the damaged blocks so far, if there were any.
    unreadable: Option<i64>,
}

impl TreeJob {
    /// `None` for rows without a base.
    pub fn new(image: TableSnapshot, has_filters: bool) -> Option<TreeJob> {
        let old = Rc::clone(image.base()?);
        let (runs, build) = old.parts();
        let unstored = runs.segments().filter(|segment| segment.location().is_none());
        Some(TreeJob {
            flush: Some((RunWriter::new(&old.pager, has_filters), None)),
            backfilled_bytes: match build {
                Some(_) => old.pager.backlog.get() as u64,
                None => unstored.map(|segment| u64::from(segment.bytes)).sum(),
            },
            run: Run::default(),
            earliest: 0,
            image,
            old,
            progress: None,
            salvage: None,
            successor: None,
        })
    }

    /// Makes it copy the readable rows to a new run, which reuses the segments that need no change. Without a table, they are idempotency tokens.
    pub fn salvage(&mut self, table: Option<&Rc<Table>>) {
        self.salvage = Some((table.cloned(), None));
    }

    /// Produces at most one segment. Returns `None` when it is done.
    pub fn work(&mut self, slice: &mut Slice, losses: &mut Vec<Loss>) -> Result<Option<Option<Rc<Segment>>>, Unread> {
        let Some((writer, last)) = &mut self.flush else {
            let salvages = Feature::Transfers.is_built() && self.salvage.is_some();
            return salvages.then(|| self.copy_readable(losses)).transpose();
        };
        let mut segment = None;
        let after = last.take();
        let mut changes = self.image.overlay(after.as_ref());
        if is_in(Canary::FlushSkipsEntry) && after.is_some() {
            changes.next();
        }
        for change in changes {
            let entry = change.entry();
            slice.add(&entry);
            segment = writer.add(&entry);
            if segment.is_some() || slice.is_over(&self.old.pager) {
                reached("stop: slice of a flush", || true);
                *last = Some(OrderedBytes::new(entry.key));
                break;
            }
        }
        if last.is_none() {
            segment = writer.finish();
            self.flush = None;
        }
        segment.iter().for_each(|segment| self.run.push(Rc::clone(segment)));
        if self.flush.is_none() {
            self.check_flush();
        }
        Ok(Some(segment))
    }

    /// Compares the new run with the totals that the overlay's B+trees keep.
    fn check_flush(&self) {
        let (sums, added) = (
            self.run.sums(),
            self.image.partitions().map(Rows::overlay_bytes).sum::<u64>(),
        );
        // The net sums miss an overwrite of the same size. Rows that equal their stored image are not flushed, and only they need a pass.
        let recount = || {
            self.image
                .overlay(None)
                .map(|change| change.entry().sums())
                .sum::<Sums>()
        };
        let is_whole = sums.net() == self.image.overlay_sums().net()
            && (sums.gross_bytes == added.cast_signed() || sums == recount());
        self.old.pager.check_step(is_whole, "a flush writes every change");
    }

    /// Checks the change from the old base to the sealed one. It compares no totals with rows, because an earlier release may have mixed those.
    fn check_successor(&mut self) {
        let new = self.successor().parts().0.balance();
        // Salvage replaces the old base, and drops rows.
        if self.image.base().is_some_and(|base| Rc::ptr_eq(base, &self.old)) {
            let (old, added) = (self.old.parts().0.balance(), self.image.overlay_sums().net());
            let is_whole =
                (new.into_iter().zip(old).zip(added)).all(|((new, old), added)| new.wrapping_sub(old) == added);
            self.old
                .pager
                .check_step(is_whole, "a checkpoint changes a tree only by its overlay");
        }
    }

    fn copy_readable(&mut self, losses: &mut Vec<Loss>) -> Result<Option<Rc<Segment>>, Unread> {
        let Some((table, copy)) = &mut self.salvage else {
            return Ok(None);
        };
        let name = || {
            table
                .as_ref()
                .map_or(Tokens::TABLE, |table| table.name.as_str())
                .to_owned()
        };
        let mut runs = match (self.old.runs(), self.old.build()) {
            // A restore from damaged PITR history cannot tell which rows to undo, so only the later writes remain.
            (Err(Unread::Failed), Some(build)) if build.has_memory() => {
                let (missing, unreadable) = (build.source_rows(), build.source_rows());
                losses.push(Loss::Items {
                    table: name(),
                    missing,
                    unreadable,
                });
                self.old = Base::of(&self.old.pager, self.old.parts().0);
                return Ok(None);
            }
            (runs, _) => runs?,
        };
        runs.push(self.run.clone());
        let pager = &self.old.pager;
        let SalvageProgress {
            scan: current,
            next,
            writer,
            run,
            unreadable,
        } = copy.get_or_insert_with(|| SalvageProgress {
            scan: None,
            next: Some(KeyRange::all().from),
            writer: RunWriter::new(pager, true),
            run: Run::default(),
            unreadable: None,
        });
        if let (None, Some(from)) = (&current, &next) {
            let (range, reusable) = runs.next_reusable(from)?;
            next.clone_from(&range.to);
            if let Some(reused) = reusable {
                let segment = writer.finish();
                segment
                    .iter()
                    .cloned()
                    .chain([reused])
                    .for_each(|segment| run.push(segment));
                return Ok(segment);
            }
            *current = Some(runs.scan(&range, true, pager.buffer_bytes() / 2).skipping_damage());
        }
        while let Some(scan) = current
            && let Some(entry) = scan.next_entry()?
        {
            let Some(Ok(row)) = entry.value.map(|value| Row::decode(entry.key, value)) else {
                continue;
            };
            let segment = writer.add(&Entry {
                replaced: None,
                ..entry
            });
            if let Some(table) = table.as_ref().filter(|_| scan.may_be_outdated()) {
                losses.push(Loss::Outdated(name(), table.key_of(row.item().attributes())));
            }
            if let Some(segment) = segment {
                run.push(Rc::clone(&segment));
                return Ok(Some(segment));
            }
        }
        for gap in current.take().iter().flat_map(Scan::gaps) {
            *unreadable = Some(gap.entries.saturating_add(unreadable.unwrap_or(0)));
        }
        if next.is_some() {
            return Ok(None);
        }
        let segment = writer.finish();
        segment.iter().for_each(|segment| run.push(Rc::clone(segment)));
        if let Some(unreadable) = *unreadable {
            losses.push(Loss::Items {
                table: name(),
                missing: (runs.sums() - run.sums()).count,
                unreadable,
            });
        }
        self.run = std::mem::take(run);
        // The old totals at partition boundaries include what is lost.
        self.old = Base::empty(&self.old.pager);
        self.salvage = None;
        Ok(segment)
    }

    /// See [`FlushedTree::bytes`](super::FlushedTree::bytes).
    pub fn flushed_bytes(&self) -> u64 {
        let sums = self.run.sums();
        let replaced = (sums.gross_bytes - sums.bytes).max(0).cast_unsigned();
        self.run.bytes().max(replaced) + self.backfilled_bytes
    }

    /// The new base, once the work is done. It takes over the merges of the old one.
    pub fn successor(&mut self) -> &Rc<Base> {
        self.successor.get_or_insert_with(|| {
            let mut runs = self.old.take_merged();
            runs.push(std::mem::take(&mut self.run));
            self.old.successor(runs, self.old.build(), &self.image, self.earliest)
        })
    }

    /// Fixes the progress of merges and of a backfill that the catalog is going to have.
    pub fn seal(&mut self) {
        self.successor().install_merged();
        self.check_successor();
        self.progress = self.successor().build().map(|build| build.progress());
    }

    /// The progress to store with the new base.
    pub fn progress(&mut self) -> Option<BuildProgress> {
        self.successor().build().and(self.progress.clone())
    }

    /// Visits the segments that the catalogue is going to list.
    pub fn segments(&mut self, visit: &mut dyn FnMut(&Rc<Segment>)) {
        self.successor().segments(visit);
        self.progress()
            .iter()
            .flat_map(|progress| progress.output.segments())
            .for_each(visit);
    }

    /// The image, and its base in the stored checkpoint.
    pub fn finish(mut self) -> (TableSnapshot, Rc<Base>) {
        let base = Rc::clone(self.successor());
        // More partition boundaries may have been measured since the catalogue was written.
        self.old.copy_cuts(&base, &self.image);
        self.old.move_cached_rows(&base, &self.image);
        (self.image, base)
    }
}
