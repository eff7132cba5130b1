//! Plans the merges of trees that share segments, so that they keep sharing their data.

use super::{Merger, needs_full_merge};
use crate::checksum::crc32c;
use crate::persistence::FlushedTree;
use crate::rows::MergeDebt;
use crate::runs::{BackupOrder, Merge, Segment};

/// Sets [`FlushedTree::is_shared`]. Only backups and restored tables share segments.
pub(super) fn find_shared(trees: &mut [FlushedTree]) {
    let addresses = |tree: &FlushedTree| -> Vec<usize> {
        let runs = tree.base.upgrade().map(|base| base.parts().0).unwrap_or_default();
        let mut addresses: Vec<usize> = runs.segments().map(Segment::address).collect();
        crate::sort::ascending(&mut addresses);
        addresses.dedup();
        addresses
    };
    let mut all: Vec<usize> = trees.iter().flat_map(addresses).collect();
    crate::sort::ascending(&mut all);
    let is_repeated = |own: &usize| all.get(all.partition_point(|other| other < own) + 1) == Some(own);
    for tree in trees {
        tree.is_shared = addresses(tree).iter().any(is_repeated);
    }
}

pub(super) fn backup_order(tree: &FlushedTree) -> Option<BackupOrder> {
    tree.is_backup.then(|| BackupOrder {
        table: crc32c(&[tree.table.as_bytes()]),
        number: tree.id[0],
    })
}

fn debt_of(tree: &FlushedTree) -> MergeDebt {
    tree.base.upgrade().map(|base| base.debt.get()).unwrap_or_default()
}

impl Merger {
    /// Lets other trees [join](Merge::join) the step of `tree`. One that falls behind would need a copy of its own, so they do that without
    /// debt too. Returns `None` if the tree has to wait for another one, which continues in the next checkpoint.
    #[cold]
    pub(super) fn with_shared_trees(&self, tree: &FlushedTree, own: Merge) -> Option<Merge> {
        let shared = || self.trees.iter().filter(|tree| tree.is_shared);
        let mut steps = vec![(tree, own)];
        steps.extend(shared().filter_map(|tree| Some((tree, self.plan_tree(tree, true)?.0))));
        let first = if self.goal.is_forced() { first_of(&steps)? } else { 0 };
        let (leader, mut merge) = steps.swap_remove(first);
        if debt_of(leader).bytes == 0 {
            return None;
        }
        // A merge may have started in an earlier checkpoint, and have waited for other trees since.
        let is_forced = |tree: &FlushedTree| self.has_forced.get() || self.goal.is_forced() && tree.bytes == 0;
        let may_include = is_forced(leader)
            || steps
                .iter()
                .any(|(tree, other)| is_forced(tree) && other.is_at_start() && merge.is_related(other));
        for (tree, other) in steps {
            if self.goal.is_forced() && is_peer(tree, leader) {
                merge.stop_at(&other);
            }
            merge.join(other);
        }
        // Under steady writes, a table's further merges must not take longer because of its backups, or a cleanup would never end.
        if may_include && merge.is_at_start() {
            let (mut bases, mut trees) = (Vec::new(), Vec::new());
            for tree in shared() {
                if let Some(base) = tree.base.upgrade().filter(|base| base.build().is_none()) {
                    base.edit_merged(&mut |runs| trees.push((runs.clone(), backup_order(tree))));
                    bases.push(base);
                }
            }
            merge.include(&mut trees);
            for (base, (started, _)) in bases.iter().zip(&trees) {
                base.edit_merged(&mut |runs| runs.clone_from(started));
            }
        }
        Some(merge)
    }

    /// Merging a segment that a backup, a restored table or a backfill also uses takes space instead of freeing it. Returns whether
    /// it has skipped a tree with obsolete entries.
    pub(super) fn skip_shared_trees(&self) -> bool {
        let bases = || self.trees.iter().filter_map(|tree| tree.base.upgrade());
        let mut names = Vec::new();
        for base in bases() {
            base.segments(&mut |segment| names.extend(segment.location().map(|location| location.name)));
        }
        crate::sort::ascending(&mut names);
        let mut has_skipped = false;
        for base in bases() {
            let runs = base.parts().0;
            let mut gain = runs.sums().gross_bytes.saturating_sub(runs.sums().bytes);
            for (location, bytes) in runs
                .segments()
                .filter_map(|segment| Some((segment.location()?, segment.bytes)))
            {
                let second = names.get(names.partition_point(|name| *name < location.name) + 1);
                gain = gain.saturating_sub(i64::from(second == Some(&location.name)) * i64::from(bytes));
            }
            if gain < 0 {
                base.debt.update(|debt| MergeDebt { bytes: 0, ..debt });
                has_skipped |= runs.is_obsolete(i64::MAX);
            }
        }
        has_skipped
    }
}

/// Whether `tree` is in the same phase of a compaction as `other`, and worth waiting for.
fn is_peer(tree: &FlushedTree, other: &FlushedTree) -> bool {
    needs_full_merge(tree) == needs_full_merge(other) && debt_of(tree).backoff.failures == 0
}

/// The step that has to precede `steps[0]` in a compaction, or else that one.
fn first_of(steps: &[(&FlushedTree, Merge)]) -> Option<usize> {
    // A tree that is still in an earlier merge has to end it, before it can start with the others.
    let is_earlier = |tree: &FlushedTree| needs_full_merge(tree) && debt_of(tree).backoff.failures == 0;
    let starts = steps.first()?.1.is_at_start();
    let mut first = (steps.iter().position(|(tree, _)| starts && is_earlier(tree))).unwrap_or(0);
    // A backup inherits the merge of its table, which then moves on. The merge that is furthest behind catches up, and the others join it.
    for (at, (tree, merge)) in steps.iter().enumerate() {
        let (leader, leading) = steps.get(first)?;
        if is_peer(tree, leader) && merge.position() < leading.position() && leading.is_related(merge) {
            first = at;
        }
    }
    Some(first)
}
