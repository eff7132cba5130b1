//! Schedules the [packing](Stretch) of the small segments that joint merges leave. It is part of a compaction or a cleanup.

use super::{Merger, PATIENCE_MS_PER_RUN};
use crate::probe::reached;
use crate::runs::{Merge, Stretch};

#[derive(Debug, Default)]
pub(super) struct Packer {
    /// Whether the trees may have stretches that are not in the queue.
    pub is_search_due: bool,
    queue: Vec<Stretch>,
}

impl Merger {
    /// Starts a step that packs segments, or ends the merges of this checkpoint if it has no room for one. Returns whether either is so.
    /// Packing goes before merges, so that the catalog stays small during them too.
    #[cold]
    pub(super) fn plan_packing(&mut self) -> bool {
        if !self.goal.is_forced() || self.room.is_some() || self.attempt.is_some() {
            return false;
        }
        if self.packer.queue.is_empty() && std::mem::take(&mut self.packer.is_search_due) {
            let mut trees = Vec::new();
            for tree in self.trees.iter().filter(|tree| tree.is_shared) {
                if let Some(base) = tree.base.upgrade() {
                    base.edit_merged(&mut |runs| trees.push((runs.clone(), tree.has_filters)));
                }
            }
            self.packer.queue = Stretch::find_all(&trees);
        }
        let Some(stretch) = self.packer.queue.pop() else {
            return false;
        };
        let uninstalled_max = if self.has_been_full { 0 } else { self.uninstalled_max };
        self.merge = stretch.into_step().filter(|_| self.uninstalled <= uninstalled_max);
        self.is_cut_short |= self.merge.is_none();
        self.patience_ms = PATIENCE_MS_PER_RUN
            * self
                .merge
                .as_ref()
                .map_or(0, |merge| merge.packed_segments().len() as u64);
        true
    }

    /// No result depends on packing, so after a failure the merges just continue.
    #[cold]
    pub(super) fn end_packing(&mut self, merge: &Merge, has_succeeded: bool) {
        let Some(packed) = merge.packed_output().filter(|_| has_succeeded) else {
            reached("packing that fails", || true);
            self.packer = Packer::default();
            return;
        };
        reached("packing of small segments", || true);
        for base in self.trees.iter().filter_map(|tree| tree.base.upgrade()) {
            base.edit_merged(&mut |runs| runs.replace_segments(merge.packed_segments(), packed));
        }
        self.uninstalled += u64::from(packed.bytes);
        self.packer.is_search_due = true;
    }
}
