//! Merges trees that share most of their runs, such as a table and its backups, in one pass. Separate merges would copy the data for each.
//!
//! The entries on which all trees agree go to one segment, which they share. The other entries of a tree go to a *private* run directly above
//! its merge. No key is in both, so no tree is left with an obsolete entry, and each can still continue alone.

use super::merge::Merge;
use super::tiers::Tier;
use super::{Entry, Run, RunWriter, Runs, Slice, Unread, read_all};
use crate::probe::{Limit, limit, reached};
use crate::value::key::{KeyRange, OrderedBytes};
use std::rc::Rc;

/// Each tree has a scan and a writer in memory.
const TREES_MAX: usize = 32;
/// At most this share of a tree's input may be missing from the other, because each tree gets its own copy of what differs.
const UNSHARED_SHARE: u64 = 3;
/// Each scan reads this share of a segment ahead.
const AHEAD_SHARE: usize = 4;

impl Tier {
    /// The size of the input that `other` has too.
    fn shared_bytes(&self, other: &Tier) -> u64 {
        // Merges drop segments from the start of a run.
        let last = |run: &Run| run.segments().last().map(Rc::as_ptr);
        let is_shared = |run: &&Run| other.inputs.iter().any(|own| last(own) == last(run));
        self.inputs.iter().filter(is_shared).map(Run::bytes).sum()
    }

    /// Adds a private run to the tier above its merge, if all keys of that tier precede the merge's `position`.
    pub(super) fn append(&mut self, run: &Run, position: &OrderedBytes) -> bool {
        let fits = self.inputs.is_empty()
            && self.output.bounds.is_none()
            && self.output.segments().last().is_some_and(|last| last.last < *position);
        if fits {
            run.segments()
                .iter()
                .for_each(|segment| self.output.push(Rc::clone(segment)));
            self.sums = self.output.sums();
        }
        fits
    }
}

impl Merge {
    /// Whether its merge has copied nothing yet.
    pub fn is_at_start(&self) -> bool {
        self.tier.position.as_bytes().is_empty()
    }

    /// Before it runs: advances the step of another tree with this one, if both are at one position in similar inputs.
    pub fn join(&mut self, other: Merge) {
        let shared = self.tier.shared_bytes(&other.tier);
        let largest = self.remaining_bytes().max(other.remaining_bytes());
        // The shared runs shrink faster than the others, so only the start of a merge compares them.
        let is_similar = shared > 0 && (!self.is_at_start() || largest - shared <= largest / UNSHARED_SHARE);
        let has_bounds = (self.tier.inputs.iter().chain(&other.tier.inputs)).any(|run| run.bounds.is_some());
        let is_known = self.steps().iter().any(|step| step.is_step_of(&other.tier));
        let is_full = self.steps().len() >= limit(Limit::JointTrees, TREES_MAX);
        if self.tier.position != other.tier.position || !is_similar || has_bounds || is_known || is_full {
            return;
        }
        if self.members.is_empty() {
            let own = Merge::of(&self.tier, &self.writer.pager, self.writer.has_filters);
            self.members.push(own);
        }
        self.members.push(other);
    }

    /// Whether these runs have another merge of one of its inputs.
    pub fn overlaps(&self, runs: &Runs) -> bool {
        (runs.tiers.iter()).any(|tier| self.tier.shared_bytes(tier) > 0 && !self.is_step_of(tier))
    }

    /// The step of each tree.
    pub fn steps(&self) -> &[Merge] {
        match self.members.as_slice() {
            [] => std::slice::from_ref(self),
            members => members,
        }
    }

    /// Starts again with only its own tree, because each tree passes damage alone.
    #[cold]
    pub(super) fn leave_members(&mut self) {
        reached("joint merge that meets damage", || true);
        self.members.clear();
        self.writer = RunWriter::new(&self.writer.pager, self.writer.has_filters);
        self.budget_bytes = Merge::step_bytes(&self.writer.pager);
        self.keep_compression(false);
    }

    /// Returns whether the step is complete.
    #[cold]
    pub(super) fn copy_jointly(&mut self, slice: &mut Slice) -> Result<bool, Unread> {
        let pager = Rc::clone(&self.writer.pager);
        for member in &mut self.members {
            member.scan.ahead_bytes = pager.cache.sizes.segment_bytes / AHEAD_SHARE;
        }
        while self.budget_bytes > 0 && !slice.is_over(&pager) {
            read_all(self.members.iter_mut().map(|member| member.scan.fill()))?;
            let keys = self.members.iter().filter_map(|member| member.scan.next_key());
            let key = keys.min().map(OrderedBytes::new);
            match &key {
                Some(key) => self.copy_key(key.as_bytes(), slice)?,
                None => self.budget_bytes = 0,
            }
            if self.output.is_some() || self.budget_bytes == 0 {
                self.finish_jointly(key.as_ref());
            }
        }
        Ok(self.budget_bytes == 0)
    }

    /// Copies each tree's entry for the lowest key that any of them has left.
    fn copy_key(&mut self, key: &[u8], slice: &mut Slice) -> Result<(), Unread> {
        let mut entries = Vec::new();
        for member in &mut self.members {
            let has_key = member.scan.next_key() == Some(key);
            let entry = if has_key { member.scan.next_entry()? } else { None };
            entry.iter().for_each(|entry| slice.add(entry));
            entries.push((entry.filter(Entry::has_effect), &mut member.writer, &mut member.private));
        }
        let first = entries.first().and_then(|(entry, ..)| *entry);
        let mut cost = key.len() + first.and_then(|entry| entry.replaced).unwrap_or(0) as usize;
        if entries.iter().all(|(entry, ..)| *entry == first) {
            self.output = first.and_then(|entry| self.writer.add(&entry));
        } else {
            for (entry, writer, private) in entries {
                let Some(entry) = entry else { continue };
                writer.add(&entry).into_iter().for_each(|segment| private.push(segment));
                // The private output of all trees together takes at most the memory of a segment.
                cost += Merge::STEP_SEGMENTS * (key.len() + entry.value.map_or(0, |value| value.bytes.len()));
            }
        }
        self.budget_bytes = self.budget_bytes.saturating_sub(cost);
        Ok(())
    }

    /// Ends the step of every tree after `last`, or else at the end of its inputs.
    fn finish_jointly(&mut self, last: Option<&OrderedBytes>) {
        self.output = self.output.take().or_else(|| self.writer.finish());
        self.budget_bytes = 0;
        for member in &mut self.members {
            (member.writer.finish().into_iter()).for_each(|segment| member.private.push(segment));
            member.output.clone_from(&self.output);
            member.is_last = true;
            member.limit = last.map(|last| KeyRange::all().after(last.as_bytes()).from);
            reached("joint merge with private entries", || !member.private.is_empty());
        }
        reached("joint merge of three trees", || self.members.len() > 2);
    }
}
