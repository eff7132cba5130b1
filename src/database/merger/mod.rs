//! Merges runs beside commits and checkpoints, one segment at a time. The next root installs the progress.
//!
//! Each flush adds debt to its tree, and merges work it off. So writes drive them, and they need no timer. Debt that is left at the
//! next flush throttles the writers.

mod packing;
mod sharing;

use super::outbox::Outbox;
use super::protocol::{Action, Id, Violation};
use super::space::STEP_SEGMENTS;
use crate::canary::{Canary, is_in};
use crate::features::Feature;
use crate::job::{Backoff, JobKind, JobStatus};
use crate::persistence::{CheckpointOptions, FlushedTree, Inventory, TreeId};
use crate::probe::reached;
use crate::rows::MergeDebt;
use crate::runs::{Location, Merge, Run, Segment, Slice, Unread};
use packing::Packer;
use sharing::{backup_order, find_shared};
use std::cell::Cell;

/// The debt for each byte that is flushed. It exceeds the write amplification, so merges keep up with any load.
const DEBT_PER_BYTE: u64 = 16;
/// The segments that a compaction writes per tree and checkpoint, before the old ones are deleted.
const COMPACTED_SEGMENTS: u64 = 16;
/// The same for a cleanup, which nobody has asked to wait for. A smaller tree is rewritten for any obsolete entry.
const CLEANED_SEGMENTS: u64 = 4;
/// A paused merge keeps the copied part of one segment of each input. In a tree of up to so many segments, that would be a large share.
const UNPAUSED_SEGMENTS: u64 = 24;
/// The smallest size class is this share of a segment.
const CLASS_SHARE: u64 = 64;
/// Inputs stay stored until a root has installed the output. So merges pause after this many segments, or this share of the stored data.
const UNINSTALLED_SEGMENTS: u64 = 4;
const UNINSTALLED_SHARE: u64 = 16;
/// Throttling pays off old debt within so many checkpoints.
const PAYOFF_CHECKPOINTS: u64 = 2;
/// A slower pace lowers the tail latency, but raises the peak of space. It applies to small batches if compression saves a quarter.
const SLOW_PAYOFF_CHECKPOINTS: u64 = 5;
/// How long anything waits for a read, for each run of the tree. So the runs cannot pile up in a storage that is always slow.
const PATIENCE_MS_PER_RUN: u64 = 100;

/// In a shared store, a merge counts as at least this share of the limit. That bounds the storage calls of a checkpoint.
const SHARED_MERGES_MAX: u64 = 16;
/// A large merge does not start with less than this share of it, which would leave a small segment.
const SHARED_START_SHARE: u64 = 4;

/// The postcondition of a checkpoint's merges.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Goal {
    /// None, because there is no space.
    Deferred,
    /// They work off the debt of flushes.
    #[default]
    Routine,
    /// No merge is due, and at most one in so many entries or bytes of a tree is obsolete.
    Obsolete(i64),
    /// Each tree is one run, or shares its runs and has no obsolete entry.
    Compact,
}

impl Goal {
    pub const ERASE: Goal = Goal::Obsolete(i64::MAX);

    pub fn is_forced(self) -> bool {
        matches!(self, Goal::Obsolete(_) | Goal::Compact)
    }
}

/// The free space of a storage that is nearly full.
#[derive(Clone, Copy, Debug)]
pub(super) struct Room {
    pub bytes: u64,
    /// The segments from this checkpoint on are not cut.
    pub first_checkpoint: u64,
}

/// The action in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Yield,
    Load,
    /// A load that nothing waits for any more.
    Stalled,
    Write(Location),
}

#[derive(Debug, Default)]
pub(super) struct Merger {
    /// The trees of the last flush that had debt or failures, or follow another one.
    trees: Vec<FlushedTree>,
    /// They take turns.
    turn: usize,
    /// Whether a merge may be due.
    pub has_debt: bool,
    goal: Goal,
    /// Set while space is reclaimed.
    pub room: Option<Room>,
    /// Whether this process has found the storage full.
    pub has_been_full: bool,
    /// During an attempt: its checkpoint number. A merge of the base's runs would only copy them, because the base is retained.
    pub attempt: Option<u64>,
    /// Whether the next forced flush continues a compaction.
    pub is_compaction_unfinished: bool,
    /// The [`Merger::unmerged_trees`] of the database that it continues from.
    pub inherited: String,
    /// Whether its merges are those of a cleanup that stores its progress, and none was cancelled since the flush.
    tracks_progress: bool,
    /// The [`merged`](super::progress::Progress::merged) trees of the last catalog, if that belongs to such a cleanup.
    pub installed: Option<Vec<TreeId>>,
    /// See [`Database::limit_checkpoints`](super::Database::limit_checkpoints).
    pub input_limit: Option<u64>,
    /// Set in a shared store, where the limit includes the flush, and nothing raises it. See [`super::shared`].
    pub is_limit_fixed: bool,
    /// The trees to which the last flush has added a run.
    flushed_trees: u64,
    /// The input that merges may still read before the next flush.
    input_left: u64,
    /// Whether a tree has worked off its debt while a merge was due.
    is_cut_short: bool,
    /// Whether the goal has started a merge of all runs since the last flush.
    has_forced: Cell<bool>,
    /// The result of [`Merger::skip_shared_trees`] for the last flush.
    has_skipped: bool,
    /// Counts the flushes. It is the clock of the backoff.
    flushes: u64,
    merge: Option<Merge>,
    packer: Packer,
    step: Option<(Id, Step)>,
    slice: Slice,
    patience_ms: u64,
    segment_bytes: u64,
    /// The output that no catalog lists, and its limit, in bytes.
    uninstalled: u64,
    uninstalled_max: u64,
    /// The bytes to merge for each byte that is committed.
    rate: u64,
    /// The bytes by which merges are behind that rate; negative if they are ahead.
    owed: i64,
    /// The part of that debt which does not throttle the next commit.
    allowed: i64,
}

fn name_of(tree: &FlushedTree) -> String {
    [tree.table.as_str(), "/", tree.index.as_deref().unwrap_or_default()].concat()
}

fn needs_full_merge(tree: &FlushedTree) -> bool {
    tree.base.upgrade().is_some_and(|base| base.debt.get().needs_full_merge)
}

impl Merger {
    /// Continues on the trees of a new checkpoint. `batch_bytes` is the length of its last batch.
    pub fn add_flush(
        &mut self,
        mut trees: Vec<FlushedTree>,
        goal: Goal,
        inventory: &Inventory,
        buffer_bytes: u64,
        batch_bytes: u64,
    ) {
        // A compaction must not fail for a read that has failed before it.
        let is_loading = matches!(self.step, Some((_, Step::Load | Step::Stalled)));
        if is_loading && goal == Goal::Compact && !self.is_compaction_unfinished {
            (self.merge, self.step) = (None, None);
        }
        let (plain_bytes, mut overdue) = (inventory.listed_plain_bytes(), 0);
        // The share of the flush lets merges keep up with writes, even if they drop half of their input.
        let flushed: u64 = trees.iter().map(|tree| tree.bytes).sum();
        self.flushed_trees = trees.iter().filter(|tree| tree.bytes > 0).count() as u64;
        let share = if goal.is_forced() { 0 } else { 2 * DEBT_PER_BYTE };
        self.input_left = match self.input_limit {
            None => u64::MAX,
            // A reclamation ends at a checkpoint that has merged nothing.
            Some(limit) if self.is_limit_fixed && self.room.is_some() => limit,
            Some(limit) if self.is_limit_fixed => limit.saturating_sub(flushed),
            Some(limit) => limit + share * flushed,
        };
        if Feature::Backups.is_built() && (goal.is_forced() || trees.iter().any(|tree| tree.is_backup)) {
            find_shared(&mut trees);
        }
        trees.retain(|tree| {
            let Some(base) = tree.base.upgrade() else { return false };
            self.segment_bytes = base.pager.cache.sizes.segment_bytes as u64;
            let mut debt = base.debt.get();
            overdue += debt.bytes;
            debt.has_reread_damage &= tree.bytes == 0;
            debt.bytes += tree.bytes * DEBT_PER_BYTE;
            debt.bytes = match goal {
                Goal::Deferred => 0,
                // The debt of earlier flushes was another instance's, so only the limit ends its merges.
                Goal::Routine if self.is_limit_fixed && (tree.bytes > 0 || base.parts().0.merge_progress().1 > 0) => {
                    COMPACTED_SEGMENTS * self.segment_bytes
                }
                Goal::Routine => debt.bytes,
                // No reclamation merges it, so each step has to free its input before the next one writes.
                Goal::Obsolete(_) | Goal::Compact if tree.is_shared && self.has_been_full && self.room.is_none() => 1,
                Goal::Obsolete(_) => (CLEANED_SEGMENTS * self.segment_bytes).max(plain_bytes / CLASS_SHARE),
                Goal::Compact => COMPACTED_SEGMENTS * self.segment_bytes,
            };
            debt.needs_full_merge |= goal.is_forced()
                && (!self.is_compaction_unfinished || self.inherited.split(' ').any(|name| name == name_of(tree)));
            base.debt.set(debt);
            // If it fell behind the tree that it shares a merge with, it would need a copy of its own.
            let follows = tree.is_shared && goal == Goal::Routine && base.parts().0.oldest_merge().is_some();
            debt.bytes > 0 || debt.backoff.failures > 0 || follows
        });
        self.packer = Packer::default();
        self.packer.is_search_due = true;
        (self.trees, self.has_debt, self.goal, self.is_cut_short) = (trees, true, goal, goal == Goal::Deferred);
        self.has_skipped = self.room.is_some() && self.skip_shared_trees() && !is_in(Canary::ForgetSkippedTree);
        self.has_forced.set(false);
        self.flushes += 1;
        self.tracks_progress = false;
        let has_slack = inventory.listed_bytes() < plain_bytes / 4 * 3 && batch_bytes < buffer_bytes / 2;
        let checkpoints = if has_slack {
            SLOW_PAYOFF_CHECKPOINTS
        } else {
            PAYOFF_CHECKPOINTS
        };
        self.rate = (overdue / checkpoints / buffer_bytes.max(batch_bytes)).min(2 * DEBT_PER_BYTE);
        // A large batch gets only one root for all of its debt.
        self.uninstalled_max = (UNINSTALLED_SEGMENTS * self.segment_bytes)
            .max(plain_bytes / UNINSTALLED_SHARE)
            .max(batch_bytes * DEBT_PER_BYTE);
        if self.is_limit_fixed && self.room.is_none() {
            self.plan_all();
        }
    }

    /// Starts the merges that are due in all trees, so that the catalog shows their lag. The smallest go first, because a large one would use
    /// up the limit of every checkpoint.
    fn plan_all(&mut self) {
        let mut sized = Vec::new();
        for tree in std::mem::take(&mut self.trees) {
            let planned = self.plan_tree(&tree, false);
            sized.push((planned.map_or(0, |(merge, _)| merge.remaining_bytes()), tree));
        }
        crate::sort::by_key(&mut sized, |(bytes, _)| *bytes);
        self.merge = None;
        self.trees.extend(sized.into_iter().map(|(_, tree)| tree));
        self.turn = self.trees.len().saturating_sub(1);
    }

    /// After [`Merger::add_flush`]: leaves the merges to later checkpoints.
    pub fn postpone(&mut self) {
        self.input_left = 0;
    }

    /// The least input that a merge counts as.
    pub fn least_input(&self) -> u64 {
        u64::from(self.is_limit_fixed) * self.input_limit.unwrap_or(0) / SHARED_MERGES_MAX
    }

    /// After [`Merger::add_flush`] for a cleanup: each tree that is not `merged` needs a merge of all runs.
    pub fn continue_from(&mut self, merged: &[TreeId]) {
        self.tracks_progress = true;
        for tree in &self.trees {
            let Some(base) = tree.base.upgrade() else { continue };
            let mut debt = base.debt.get();
            debt.needs_full_merge = !merged.contains(&tree.id);
            base.debt.set(debt);
        }
    }

    /// Records that a catalog has the progress so far. Returns its size, and whether merges are left.
    pub fn note_install(&mut self) -> (u64, bool) {
        let is_unfinished = self.has_debt || self.is_cut_short;
        if self.goal.is_forced() {
            self.is_compaction_unfinished = is_unfinished;
            for base in self.trees.iter().filter_map(|tree| tree.base.upgrade()) {
                let mut debt = base.debt.get();
                debt.has_reread_damage &= is_unfinished || self.room.is_some();
                base.debt.set(debt);
            }
        }
        let merged = self.trees.iter().filter(|tree| !needs_full_merge(tree));
        self.installed = self.tracks_progress.then(|| merged.map(|tree| tree.id).collect());
        (std::mem::take(&mut self.uninstalled), is_unfinished)
    }

    /// The names of the trees that still need a merge of all runs.
    pub fn unmerged_trees(&self) -> String {
        let mut names = String::new();
        for tree in &self.trees {
            if needs_full_merge(tree) {
                names.push_str(&name_of(tree));
                names.push(' ');
            }
        }
        names
    }

    /// After forced merges: whether no tree has an entry that was obsolete when they began.
    pub fn has_erased(&self) -> bool {
        let is_thorough = matches!(self.goal, Goal::ERASE | Goal::Compact) && !self.has_skipped;
        self.trees.iter().filter_map(|tree| tree.base.upgrade()).all(|base| {
            let runs = base.parts().0;
            (!runs.has_retained() || is_in(Canary::ForgetRetainedRun))
                && (is_thorough && base.debt.get().backoff.failures == 0 || !runs.is_obsolete(i64::MAX))
        })
    }

    /// Drops the debt, and the progress that is not installed. The outcome of a read in flight is ignored.
    pub fn cancel(&mut self) {
        for base in self.trees.iter().filter_map(|tree| tree.base.upgrade()) {
            base.take_merged();
            base.debt.update(|debt| MergeDebt { bytes: 0, ..debt });
        }
        (self.merge, self.has_debt, self.uninstalled, self.is_cut_short) = (None, false, 0, true);
        (self.tracks_progress, self.packer) = (false, Packer::default());
        self.step = self.step.filter(|_| self.writing().is_some());
    }

    pub fn has_uninstalled(&self) -> bool {
        self.uninstalled > 0
    }

    /// Whether it has paused until a root installs its progress.
    pub fn needs_root(&self) -> bool {
        self.has_debt && !self.goal.is_forced() && self.uninstalled > self.uninstalled_max
    }

    /// Whether it has an action in flight that is worth waiting for.
    pub fn is_active(&self) -> bool {
        self.step.is_some() && !self.is_stalled()
    }

    pub fn is_stalled(&self) -> bool {
        matches!(self.step, Some((_, Step::Stalled)))
    }

    pub fn note_slow_load(&mut self, action: Id) {
        if self.step == Some((action, Step::Load)) {
            self.step = Some((action, Step::Stalled));
        }
    }

    /// The segment that the host is writing.
    pub fn writing(&self) -> Option<Location> {
        match self.step {
            Some((_, Step::Write(location))) => Some(location),
            _ => None,
        }
    }

    /// A commit waits for at most twice the work of the batch before it, so merges catch up without a long stall.
    pub fn note_batch(&mut self, bytes: u64) {
        let (share, segment_bytes) = ((self.rate * bytes).cast_signed(), self.segment_bytes.cast_signed());
        let earlier = self.owed.min(segment_bytes).max(-segment_bytes);
        (self.owed, self.allowed) = (earlier + share, (earlier - share).max(0));
    }

    /// A storage call takes much longer than a slice, so commits may get a segment ahead during one.
    pub fn throttles(&self) -> bool {
        match self.step {
            Some((_, Step::Yield)) => self.owed > self.allowed,
            _ => self.is_active() && self.owed > self.segment_bytes.cast_signed(),
        }
    }

    /// Works until it has sent an action, or has nothing to do. Without `options`, it writes no segment.
    pub fn step(
        &mut self,
        inventory: &mut Inventory,
        options: Option<CheckpointOptions>,
        out: &mut Outbox,
    ) -> Result<(), Violation> {
        while self.step.is_none() && self.has_debt && !self.needs_root() {
            let Some(merge) = &mut self.merge else {
                let is_spent = self.input_left == 0 && !self.is_limit_fixed;
                self.is_cut_short |= is_spent;
                self.has_debt = !is_spent && self.plan() && self.fit_limit() && self.fit_step();
                continue;
            };
            let (before, result) = (self.slice.0, merge.run(&mut self.slice));
            self.owed -= (self.slice.0 - before) as i64;
            let (step, action) = match (result, merge.unstored()) {
                (Err(Unread::Miss), _) => {
                    let patience_ms = Some(self.patience_ms);
                    (Step::Load, Action::Load { patience_ms })
                }
                (Ok(false), _) => {
                    self.slice = Slice::default();
                    (Step::Yield, Action::Yield)
                }
                (Ok(true), Some(segment)) => {
                    let Some(options) = options else { break };
                    let value = segment
                        .to_bytes()
                        .map_err(|_| Violation("a new segment is in memory"))?;
                    let location = options.allocate(inventory, segment.stored_bytes, Some(segment));
                    (Step::Write(location), Action::WriteSegment { location, value })
                }
                (Ok(true), None) | (Err(Unread::Failed), _) => {
                    self.end_merge(result.is_ok());
                    continue;
                }
            };
            self.step = Some((out.send(action)?, step));
        }
        Ok(())
    }

    /// Starts a step in the next tree that has debt and a merge due. Returns whether there is one.
    fn plan(&mut self) -> bool {
        if Feature::Backups.is_built() && self.plan_packing() {
            return self.merge.is_some();
        }
        // Each incomplete merge takes space, so they take no turns then.
        if self.room.is_some() {
            self.turn = self.trees.len().saturating_sub(1);
        }
        for _ in 0..self.trees.len() {
            self.turn = (self.turn + 1) % self.trees.len();
            let Some(tree) = self.trees.get(self.turn) else {
                continue;
            };
            let Some((merge, patience_ms)) = self.plan_tree(tree, false) else {
                continue;
            };
            reached("merge of shared runs after a tree has passed damage", || {
                let shared = self.trees.iter().filter(|tree| tree.is_shared);
                tree.is_shared
                    && (shared.filter_map(|tree| tree.base.upgrade())).any(|base| base.parts().0.has_retained())
            });
            // The small steps of a full storage cut their inputs, which each tree does alone.
            self.merge = match Feature::Backups.is_built() && tree.is_shared && self.room.is_none() {
                true => self.with_shared_trees(tree, merge),
                false => Some(merge),
            };
            self.patience_ms = patience_ms;
            if self.merge.is_some() {
                return true;
            }
            self.is_cut_short = true;
        }
        false
    }

    /// Adapts the planned step to the limit. Returns false if it has to wait for the next checkpoint.
    fn fit_limit(&mut self) -> bool {
        let (Some(merge), Some(limit)) = (&mut self.merge, self.input_limit) else {
            return true;
        };
        merge.input_max = if self.is_limit_fixed { self.input_left } else { limit };
        if self.is_limit_fixed && self.input_left <= merge.remaining_bytes().min(limit / SHARED_START_SHARE) {
            (self.merge, self.is_cut_short) = (None, true);
        }
        self.merge.is_some()
    }

    /// Adapts the planned step to the room. Returns false if the inputs of the earlier ones have to be deleted first.
    fn fit_step(&mut self) -> bool {
        let Some(merge) = &mut self.merge else { return true };
        merge.keep_compression(self.room.is_some());
        let Some(room) = self.room else { return true };
        let is_large = |segment: &Segment| {
            let is_old = (segment.location()).is_some_and(|location| location.name.checkpoint < room.first_checkpoint);
            is_old && u64::from(segment.stored_bytes) > room.bytes / UNINSTALLED_SHARE
        };
        // A step writes whole rows, and one may fill its input segment. Without cuts, that size says nothing about the rows.
        let row_bytes = u64::from(room.first_checkpoint > 0) * merge.largest_input_bytes();
        let bytes = merge.cut(&is_large).unwrap_or(row_bytes);
        if self.uninstalled > 0 && self.uninstalled + bytes > (room.bytes / 2).min(STEP_SEGMENTS * self.segment_bytes) {
            (self.merge, self.is_cut_short) = (None, true);
        }
        self.merge.is_some()
    }

    /// The next step of a tree, and how long to wait for its reads. If it `follows` another tree, it needs no debt.
    fn plan_tree(&self, tree: &FlushedTree, follows: bool) -> Option<(Merge, u64)> {
        let base = tree.base.upgrade()?;
        let (mut debt, mut planned) = (base.debt.get(), None);
        // The output of a backfill, which comes second, is still growing.
        let mut may_force = self.goal.is_forced();
        base.edit_merged(&mut |runs| {
            // Nothing reads a backup, so it merges only to erase data, or to keep sharing the runs of its table.
            let leads = debt.bytes > 0 && (!tree.is_backup || self.goal.is_forced());
            if !leads && !follows || planned.is_some() {
                return;
            }
            let is_forced = std::mem::take(&mut may_force) && {
                let (oldest, all) = (runs.runs().next().map_or(0, Run::bytes), runs.bytes());
                let is_first = runs.merge_progress() == (0, 0) && std::mem::take(&mut debt.needs_full_merge);
                // Under steady writes there is always a new run. It justifies rewriting a large tree only once, to erase deleted data.
                match self.goal {
                    // Each of these reads the damage once more, in case it was transient.
                    Goal::Compact | Goal::ERASE if runs.has_retained() => {
                        let is_due = is_first && !debt.has_reread_damage;
                        debt.has_reread_damage |= is_due && self.room.is_some();
                        is_due
                    }
                    _ if runs.is_merged_around_damage() => false,
                    Goal::Obsolete(share) if all > CLEANED_SEGMENTS * self.segment_bytes || self.room.is_some() => {
                        is_first && runs.is_obsolete(share)
                    }
                    // Merging them for the sake of fewer runs would only copy them.
                    _ if tree.is_shared || tree.is_backup => is_first && runs.is_obsolete(i64::MAX),
                    // With a limit, even a small tree may take several checkpoints, and get a new run in each.
                    _ if !is_first && self.input_limit.is_some() => false,
                    Goal::Compact if all <= debt.bytes || all - oldest > all / COMPACTED_SEGMENTS => true,
                    _ => is_first && runs.is_obsolete(i64::MAX),
                }
            };
            self.has_forced.update(|has_forced| has_forced || is_forced);
            // Merging its side runs would copy them, so a compaction leaves that to tables that are being written.
            let is_idle = tree.is_shared && tree.bytes == 0 && self.goal.is_forced();
            let tier = match (!is_forced && (tree.is_backup || follows || is_idle), self.attempt) {
                (true, _) => runs.oldest_merge(),
                (false, Some(first)) => runs.plan_merge_from(first, self.segment_bytes / CLASS_SHARE),
                (false, None) => runs.plan_merge(is_forced, tree.is_shared, self.segment_bytes / CLASS_SHARE),
            };
            // An unreadable block must not delay the merges of newer runs.
            let is_due =
                |tier: &usize| self.goal.is_forced() || *tier > debt.failed_tier || debt.backoff.is_due(self.flushes);
            let merge = (tier.filter(is_due)).and_then(|tier| Merge::new(runs, tier, &base.pager, tree.has_filters));
            planned = merge.map(|mut merge| {
                merge.backup = backup_order(tree);
                (merge, PATIENCE_MS_PER_RUN * runs.runs().count() as u64)
            });
        });
        if planned.is_none() && !follows {
            debt.bytes = 0;
        }
        base.debt.set(debt);
        planned
    }

    /// Ends the step in each tree that has its tier: none if the table was dropped, and several if backups share it.
    fn end_merge(&mut self, has_succeeded: bool) {
        let Some(merge) = self.merge.take_if(|merge| !has_succeeded || !merge.continues()) else {
            return;
        };
        // Otherwise a step that fails in every checkpoint could keep a compaction from ending.
        if has_succeeded {
            // Every third run needs a merge, so a flush to many trees allows more of them. A cut counts no input.
            let share = self.least_input() * SHARED_MERGES_MAX / (SHARED_MERGES_MAX + self.flushed_trees / 2);
            let least =
                (share * (1 + merge.side_segments())).max(u64::from(self.is_limit_fixed) * merge.output_bytes().0);
            self.input_left = self.input_left.saturating_sub(merge.input_bytes().max(least));
        }
        if Feature::Backups.is_built() && !merge.packed_segments().is_empty() {
            return self.end_packing(&merge, has_succeeded);
        }
        self.packer.is_search_due |= merge.steps().len() > 1;
        let least = self.segment_bytes.div_ceil(CLASS_SHARE);
        let (bytes, stored_bytes) = match merge.output_bytes() {
            (0, _) => (least, least),
            sizes => sizes,
        };
        // Unless space is scarce, the limit also bounds the memory of a resident database.
        let mut output_bytes = if self.room.is_some() { stored_bytes } else { bytes };
        let may_exceed_debt = self.goal == Goal::Routine && self.room.is_none() && !self.is_limit_fixed;
        for base in self.trees.iter().filter_map(|tree| tree.base.upgrade()) {
            let mut debt = base.debt.get();
            base.edit_merged(&mut |runs| {
                reached("merge of a segment that another tree is merging", || {
                    merge.overlaps(runs)
                });
                let mut steps = merge.steps().iter();
                let Some((step, tier)) = steps.find_map(|step| Some((step, step.tier_in(runs)?))) else {
                    return;
                };
                if !has_succeeded {
                    (debt.bytes, debt.failed_tier) = (0, tier);
                    return debt.backoff.fail(self.flushes, 1);
                }
                step.apply(runs, tier);
                let continues = may_exceed_debt
                    && runs.merge_progress().1 > 0
                    && runs.bytes() <= UNPAUSED_SEGMENTS * self.segment_bytes;
                debt.bytes = debt.bytes.saturating_sub(bytes).max(continues.into());
                self.uninstalled += std::mem::take(&mut output_bytes);
                self.is_cut_short |= debt.bytes == 0;
                reached("stop: debt of a tree", || {
                    debt.bytes == 0 && runs.merge_progress().1 > 0
                });
                if tier <= debt.failed_tier {
                    debt.backoff = Backoff::default();
                }
            });
            base.debt.set(debt);
        }
    }

    /// Takes the outcome of an action.
    pub fn complete(&mut self, action: Id, has_succeeded: bool) {
        match self.step.take_if(|(own, _)| *own == action) {
            Some(_) if !has_succeeded => self.end_merge(false),
            Some((_, Step::Write(location))) => {
                if let Some(segment) = self.merge.as_ref().and_then(Merge::unstored) {
                    segment.mark_stored(location);
                }
                if self.merge.as_ref().and_then(Merge::unstored).is_none() {
                    self.end_merge(true);
                }
            }
            _ => {}
        }
    }

    /// Adds the incomplete merges, as one job for each tree.
    pub fn jobs(&self, jobs: &mut Vec<JobStatus>) {
        for tree in (self.trees.iter()).filter(|tree| !tree.is_backup || self.goal.is_forced()) {
            let Some(base) = tree.base.upgrade() else { continue };
            let (mut done, mut total, mut failures) = (0, 0, base.debt.get().backoff.failures);
            base.edit_merged(&mut |runs| {
                let has_met_damage = |merge: &Merge| merge.has_met_damage() && merge.tier_in(runs).is_some();
                failures += u32::from(self.merge.as_ref().is_some_and(has_met_damage));
                let (output, input) = runs.merge_progress();
                (done, total) = (done + output, total + output + input);
            });
            if total > 0 {
                jobs.push(JobStatus {
                    kind: JobKind::Merge,
                    table: tree.table.clone(),
                    index: tree.index.clone(),
                    done,
                    total,
                    failures,
                });
            }
        }
    }
}
