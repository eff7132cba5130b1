//! Deletes the values that no retained root lists, and then reports the result of a checkpoint.

use super::checkpoint::Ending;
use super::{Compaction, Maintenance};
use crate::database::Contents;
use crate::database::outbox::Outbox;
use crate::database::protocol::{Event, Layout, Ownership, Retained};
use crate::database::space::Phase;
use crate::persistence::Journal;
use crate::replica::{Canary, is_in};
use crate::runs::{Location, SegmentName};

#[derive(Debug)]
pub(super) enum Cleanup {
    Idle,
    List,
    /// The segments that the host has yet to get, and those that it has.
    Delete(Vec<Location>, Vec<SegmentName>),
}

/// Why garbage is being collected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Occasion {
    /// Before a checkpoint writes, or after a claim.
    Preparation,
    Root(Ending),
    /// An abandoned checkpoint may have filled the storage.
    Full,
    /// See [`Maintenance::is_collection_due`].
    Released,
}

impl Maintenance {
    /// Lets the host delete the claims of earlier epochs, which every ownership check would list.
    pub fn note_claim(&mut self, claimed: u64) {
        self.epoch = claimed;
        self.cleanup = Cleanup::Delete(Vec::new(), Vec::new());
    }

    /// A running checkpoint collects the garbage at its end.
    pub(super) fn start_collection(&mut self) {
        if self.current.is_some() && self.running.is_none() && !self.has_work() && self.space.phase == Phase::Idle {
            (self.cleanup, self.occasion) = (Cleanup::List, Occasion::Released);
        }
    }

    /// Begins to delete the segments of an abandoned checkpoint, and the output of merges that no root has.
    pub fn discard_output(&mut self) {
        self.merger.cancel();
        if self.running.is_none() && !self.has_work() && !self.is_shared() {
            (self.cleanup, self.occasion) = (Cleanup::List, Occasion::Full);
        }
    }

    /// Before this owner's first root, only the one that it has opened is retained.
    pub(super) fn retained(&self) -> Retained {
        let roots = self.current.into_iter().chain(self.spare.flatten());
        Retained {
            roots: roots.map(|root| root.generation).collect(),
            batch: self.spare.unwrap_or(self.current).map_or(0, |oldest| oldest.batch),
        }
    }

    pub(super) fn delete_segments(&mut self, journal: &mut Journal) {
        // Until this owner has a root, a late one of an earlier owner may become current, and may list that owner's segments.
        let mut deletes_all = self.options.ownership != Ownership::Fenced || self.current != self.options.root;
        // Its own root may need their space. The host then fences late roots: see `Action::DeleteGarbage`.
        if !deletes_all && self.needs_space() && self.options.layout == Layout::Segments && !self.options.has_newer_root
        {
            journal.inventory.release_doubtful();
            deletes_all = true;
        }
        let writing = self.merger.writing().filter(|_| !is_in(Canary::CollectMergeOutput));
        let garbage = journal.inventory.garbage().filter(|garbage| Some(*garbage) != writing);
        let mut segments: Vec<Location> = garbage
            .filter(|garbage| deletes_all || garbage.name.epoch == self.epoch)
            .collect();
        if let Some(limit) = self.garbage_limit.filter(|_| !self.is_closing) {
            self.defer_garbage(&mut segments, limit, journal.inventory.next_checkpoint());
        }
        let names = segments.iter().map(|segment| segment.name).collect();
        self.cleanup = Cleanup::Delete(segments, names);
    }

    /// Leaves the segments beyond `limit` to later checkpoints, except for leftovers, which no catalog lists.
    fn defer_garbage(&mut self, segments: &mut Vec<Location>, limit: u64, next_checkpoint: u64) {
        // A full storage has to regain the space of its reserve.
        let mut left = limit + u64::from(self.needs_space()) * 2 * self.space.merge_room;
        let count = segments.len();
        segments.retain(|segment| {
            let is_deleted = left > 0 || segment.name.checkpoint >= next_checkpoint;
            left = left.saturating_sub(segment.bytes.into());
            is_deleted
        });
        if segments.len() < count
            && matches!(self.compaction, Some((_, Compaction::Deleting)))
            && let Occasion::Root(ending) = &mut self.occasion
        {
            (ending.is_unfinished, self.merger.is_compaction_unfinished) = (true, true);
        }
    }

    pub(super) fn end_cleanup(&mut self, contents: &Contents<'_>, out: &mut Outbox) {
        self.cleanup = Cleanup::Idle;
        let Occasion::Root(ending) = std::mem::replace(&mut self.occasion, Occasion::Preparation) else {
            return;
        };
        let compaction = self.compaction.take_if(|(_, stage)| *stage == Compaction::Deleting);
        let (job, mut is_unfinished) = (compaction.map(|(job, _)| job), ending.is_unfinished);
        // In a shared store, later checkpoints delete the garbage.
        let is_compacted = job.is_some() && !is_unfinished && !self.is_shared();
        if ending.reclaims {
            // While a fork or a snapshot keeps the inputs, further merges would only use up the reserve.
            let inventory = &contents.journal.inventory;
            let is_pinned =
                ending.merged > 0 && inventory.bytes() > inventory.listed_bytes() + self.space.merge_room / 2;
            self.space.note_usage(inventory.bytes());
            self.space.note_round(ending.merged, is_unfinished && !is_pinned);
        }
        if job.is_some() {
            self.debt
                .note_progress(self.merger.installed.take().filter(|_| is_unfinished));
        }
        if ending.drops {
            self.debt.forget_dropped();
        }
        if is_compacted {
            let inventory = &contents.journal.inventory;
            let has_garbage = inventory.bytes() > inventory.listed_bytes();
            is_unfinished = self.debt.finish(contents.region, self.merger.has_erased(), has_garbage);
            self.space.probe();
        }
        if is_compacted || self.is_closing {
            self.space.settle(contents.region);
        } else if self.options.has_timers && self.space.is_oversized(contents.region) {
            out.emit(Event::TrimDue);
        }
        self.note_surplus(&contents.journal.inventory, ending.merged > 0, out);
        out.emit(Event::Checkpointed { job, is_unfinished });
    }
}
