//! Merges trees that share runs, such as a table and its backups, in one pass. Separate merges would copy the data for each.
//!
//! The entries on which all trees agree go to one segment, which they share. The [others](super::versions) go to *side runs* directly above
//! each tree's merge. No key is in two of them, so no tree is left with an obsolete entry, and each can still continue alone.

use super::merge::{ENTRY_COST_BYTES, Merge};
use super::side_runs::distribute;
use super::tiers::Tier;
use super::versions::{Step, Trees, Versions, is_same};
use super::{Entry, Pager, Run, RunWriter, Runs, Slice, Sums, Unread, read_all};
use crate::canary::{Canary, is_in};
use crate::ordered::OrderedSet;
use crate::probe::{Limit, limit, reached};
use crate::value::key::{KeyRange, OrderedBytes};
use std::rc::Rc;

/// A tree joins a merge that it does not need if it would otherwise keep this share of its data as a second copy.
const KEPT_SHARE: u64 = 8;
/// Each scan reads this share of a segment ahead.
const AHEAD_SHARE: usize = 4;
/// Comparing an entry with that of another tree takes this share of the time for copying it.
const COMPARISON_SHARE: u64 = 4;

/// A step writes a segment for each tree and for each shared side run.
struct Limits {
    trees: usize,
    shared_runs: usize,
}

fn limits(pager: &Pager) -> Limits {
    let (trees, shared_runs) = match pager.has_few_calls.get() {
        true => (16, 12),
        false => (Trees::BITS as usize, 3 * Trees::BITS as usize),
    };
    let trees = limit(Limit::JointTrees, trees);
    Limits { trees, shared_runs }
}

/// Sorts the backups of a joint step, so that those with the same version of an item are adjacent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BackupOrder {
    /// Identifies its table.
    pub table: u32,
    /// A later backup has a higher one.
    pub number: u32,
}

/// The state of a step that several trees take together.
#[derive(Debug, Default)]
pub(super) struct Joint {
    /// The step of each tree: the backups in their order, and then the tables. The writer of the joint step has the entries on which they
    /// all agree.
    pub members: Vec<Merge>,
    /// The position at which further trees are waiting to join.
    end: Option<OrderedBytes>,
    /// The other entries, until the step ends.
    versions: Versions,
    /// Afterwards: the side runs of all trees, each once.
    pub side_runs: Vec<Run>,
}

impl Joint {
    /// See [`Merge::input_bytes`]. A block that several trees share is read once.
    pub fn input_bytes(&self) -> u64 {
        let entries = |member: &Merge| member.scan.consumed.iter().copied().sum::<Sums>().entries;
        let compared = self.members.iter().skip(1).map(entries).sum::<i64>().cast_unsigned();
        let largest = self.members.iter().map(Merge::input_bytes).max().unwrap_or(0);
        largest + compared * ENTRY_COST_BYTES as u64 / COMPARISON_SHARE + self.versions.bytes() as u64
    }
}

impl Tier {
    /// Whether `other` has one of its inputs too.
    fn shares_input(&self, other: &Tier) -> bool {
        other.inputs.iter().any(|run| self.has_input(run))
    }

    /// Shared runs can differ at both ends: a merge drops segments from the start, and one tree's merge may take a further step.
    fn has_input(&self, run: &Run) -> bool {
        let segments = run.segments();
        let samples = [segments.first(), segments.get(segments.len() / 2), segments.last()];
        samples.into_iter().flatten().any(|sample| {
            let has_sample = |own: &Run| {
                (own.segments().get(own.position(sample.last.as_bytes()))).is_some_and(|own| Rc::ptr_eq(own, sample))
            };
            self.inputs.iter().any(has_sample)
        })
    }
}

impl Runs {
    /// The oldest runs, up to the first incomplete merge. There are none if a merge has passed damage.
    fn idle_runs(&self) -> impl Iterator<Item = &Run> {
        let has_bounds = self.runs().any(|run| run.bounds.is_some());
        (self.tiers.iter()).map_while(move |tier| (tier.is_plain() && !has_bounds).then_some(&tier.output))
    }
}

impl Merge {
    /// Whether its merge has copied nothing yet.
    pub fn is_at_start(&self) -> bool {
        self.tier.position.as_bytes().is_empty()
    }

    /// The first key that its merge has not copied.
    pub fn position(&self) -> &OrderedBytes {
        &self.tier.position
    }

    /// Whether the merge of another tree can join this one, once both are at one position: they share an input, and have met no damage.
    pub fn is_related(&self, other: &Merge) -> bool {
        let has_bounds = (self.tier.inputs.iter().chain(&other.tier.inputs)).any(|run| run.bounds.is_some());
        // A merge of newer runs lacks most keys of one that has the oldest run.
        (!has_bounds || is_in(Canary::JoinAfterDamage))
            && self.has_oldest_run == other.has_oldest_run
            && self.steps().iter().any(|step| step.tier.shares_input(&other.tier))
    }

    /// Before it runs: advances the step of a related merge with this one, if that is at the same position. Returns whether it does.
    pub fn join(&mut self, other: Merge) -> bool {
        if self.steps().iter().any(|step| step.is_step_of(&other.tier)) {
            return true;
        }
        let has_room = self.steps().len() < limits(&self.writer.pager).trees;
        let joins = self.position() == other.position() && self.is_related(&other) && has_room;
        if joins {
            self.make_joint();
            let order = |member: &Merge| (member.backup.is_none(), member.backup);
            let at = (self.joint.members).partition_point(|member| order(member) <= order(&other));
            self.joint.members.insert(at, other);
        }
        joins
    }

    /// Before it runs: starts a merge in the trees that need none, but share much of what it replaces. They would otherwise keep that as a
    /// second copy. Each tree has its [`Merge::backup`].
    pub fn include(&mut self, trees: &mut [(Runs, Option<BackupOrder>)]) {
        // A table that only merges its side runs would get new ones, and repeat that.
        let erases = (self.steps().iter()).any(|step| step.tier.sums.entries > step.tier.sums.count);
        if !erases || !self.has_oldest_run {
            return;
        }
        let (mut replaced, mut included) = (OrderedSet::new(), Vec::new());
        let inputs = self.steps().iter().flat_map(|step| &step.tier.inputs);
        for segment in inputs.flat_map(Run::segments) {
            replaced.insert(segment.address());
        }
        let mut others: Vec<_> = trees.iter_mut().collect();
        // An old backup may share little with its table, but much with the next backup.
        while let Some(at) = others.iter().rposition(|(runs, _)| {
            let kept = (runs.idle_runs().flat_map(Run::segments)).filter(|own| replaced.contains(&own.address()));
            kept.map(|segment| u64::from(segment.bytes)).sum::<u64>() > runs.bytes() / KEPT_SHARE
        }) {
            let tree = others.remove(at);
            for segment in tree.0.idle_runs().flat_map(Run::segments) {
                replaced.insert(segment.address());
            }
            included.push(tree);
        }
        // If only the oldest were left out, each merge would leave another copy. Together they keep one, and there is room again.
        if self.steps().len() + included.len() > limits(&self.writer.pager).trees {
            return reached("joint merge that leaves out the older backups", || !included.is_empty());
        }
        for (runs, backup) in included {
            let mut started = runs.clone();
            reached("joint merge below a merge of newer runs", || !runs.is_settled());
            started.start_merge(0..runs.idle_runs().count());
            let other = Merge::new(&started, 0, &self.writer.pager, self.writer.has_filters);
            if other.is_some_and(|mut other| {
                other.backup = *backup;
                self.join(other)
            }) {
                reached("joint merge of a tree that needs none", || true);
                *runs = started;
            }
        }
    }

    /// Before it runs: makes it end no later than the position of a related merge that is ahead.
    pub fn stop_at(&mut self, other: &Merge) {
        let is_nearest = self.joint.end.as_ref().is_none_or(|end| other.position() < end);
        if self.position() < other.position() && is_nearest && self.is_related(other) {
            self.make_joint();
            self.joint.end = Some(other.position().clone());
        }
    }

    fn make_joint(&mut self) {
        if self.joint.members.is_empty() {
            let mut own = Merge::of(&self.tier, &self.writer.pager, self.writer.has_filters);
            (own.open_ends, own.backup) = (self.open_ends.clone(), self.backup);
            self.joint.members.push(own);
        }
    }

    /// Whether these runs have another merge of one of its inputs.
    pub fn overlaps(&self, runs: &Runs) -> bool {
        (runs.tiers.iter()).any(|tier| self.tier.shares_input(tier) && !self.is_step_of(tier))
    }

    /// The step of each tree.
    pub fn steps(&self) -> &[Merge] {
        match self.joint.members.as_slice() {
            [] => std::slice::from_ref(self),
            members => members,
        }
    }

    /// Starts again with only its own tree, because each tree passes damage alone.
    #[cold]
    pub(super) fn leave_members(&mut self) {
        reached("joint merge that meets damage", || true);
        self.joint = Joint::default();
        self.writer = RunWriter::new(&self.writer.pager, self.writer.has_filters);
        self.budget_bytes = Merge::step_bytes(&self.writer.pager);
        self.keep_compression(false);
    }

    /// Returns whether the step is complete.
    #[cold]
    pub(super) fn copy_jointly(&mut self, slice: &mut Slice) -> Result<bool, Unread> {
        let pager = Rc::clone(&self.writer.pager);
        for member in &mut self.joint.members {
            member.scan.ahead_bytes = pager.cache.sizes.segment_bytes / AHEAD_SHARE;
        }
        while self.budget_bytes > 0 && !slice.is_over(&pager) {
            read_all(self.joint.members.iter_mut().map(|member| member.scan.fill()))?;
            let keys = self.joint.members.iter().filter_map(|member| member.scan.next_key());
            let key = keys.min().map(OrderedBytes::new);
            let Some(key) = key else {
                self.finish_jointly(None);
                break;
            };
            if let Some(end) = self.joint.end.take_if(|end| *end <= key) {
                reached("joint merge that reaches the position of another", || true);
                self.finish_jointly(Some(end));
                break;
            }
            self.copy_key(key.as_bytes(), slice)?;
            if self.output.is_some() || self.budget_bytes == 0 {
                self.finish_jointly(Some(KeyRange::all().after(key.as_bytes()).from));
            }
        }
        Ok(self.budget_bytes == 0)
    }

    /// Copies each tree's entry for the lowest key that any of them has left.
    fn copy_key(&mut self, key: &[u8], slice: &mut Slice) -> Result<(), Unread> {
        let mut entries = Vec::new();
        for member in &mut self.joint.members {
            let has_key = member.scan.next_key() == Some(key);
            let entry = if has_key { member.scan.next_entry()? } else { None };
            entries.push(entry.filter(Entry::has_effect));
        }
        let first = entries.first().copied().flatten();
        let mut cost = key.len() + first.and_then(|entry| entry.replaced).unwrap_or(0) as usize;
        slice.0 += entries.len() * ENTRY_COST_BYTES;
        if entries.iter().all(|entry| is_same(entry.as_ref(), first.as_ref())) {
            first.iter().for_each(|entry| slice.add(entry));
            self.output = first.and_then(|entry| self.writer.add(&entry));
        } else {
            let memory = self.joint.versions.add(&entries);
            slice.0 += memory;
            // The versions take at most the memory of a segment.
            cost += Merge::STEP_SEGMENTS * memory;
        }
        self.budget_bytes = self.budget_bytes.saturating_sub(cost);
        Ok(())
    }

    /// Ends the step of every tree at this position, or else at the end of its inputs.
    fn finish_jointly(&mut self, position: Option<OrderedBytes>) {
        self.output = self.output.take().or_else(|| self.writer.finish());
        self.budget_bytes = 0;
        let members = &mut self.joint.members;
        let shared_bytes = self.output.as_ref().map_or(0, |segment| segment.bytes as usize);
        let backups = members.iter().filter(|member| member.backup.is_some()).count() as u32;
        let table_of = |at: usize| Some(members.get(at)?.backup?.table);
        let oldest = (0..backups as usize).filter(|at| table_of(*at) != at.checked_sub(1).and_then(table_of));
        let step = Step {
            oldest: oldest.fold(0, |trees, at| trees | 1 << at),
            shared_bytes,
            backups,
            is_first: self.tier.position.as_bytes().is_empty(),
            shared_runs_max: limits(&self.writer.pager).shared_runs,
        };
        let runs = self.joint.versions.write(&self.writer, &step);
        distribute(&runs, members);
        for member in members.iter_mut() {
            member.output.clone_from(&self.output);
            member.is_last = true;
            member.limit.clone_from(&position);
        }
        reached("joint merge with side runs", || !runs.is_empty());
        reached("joint merge with a shared side run", || {
            runs.iter().any(|(trees, _)| trees.count_ones() > 1)
        });
        reached("joint merge of three trees", || members.len() > 2);
        self.joint.side_runs = runs.into_iter().map(|(_, run)| run).collect();
    }
}
