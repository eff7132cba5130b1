//! The entries of a [joint](super::joint) step that only some of its trees have, and their division into runs.
//!
//! A run for each set of trees would store every version once, but 30 backups have 500 such sets. A run for each tree would store a version
//! once for every tree that has it. So a set is [divided](parts) into a few standard ones, and of those, the ones that save much space get
//! a run.

use super::{Entry, Run, RunWriter, Value};
use crate::bytes;
use crate::ordered::{OrderedMap, OrderedSet};
use crate::sort;

/// A set of the trees of a step, with a bit for each. The backups come first: those of each table together, from the oldest.
pub(super) type Trees = u64;

/// The copies may add this share to the output of a step.
const COPIED_SHARE: usize = 16;
/// A set that has this share of the output is not divided.
const WHOLE_SHARE: usize = 8;

/// The step that the versions belong to.
pub(super) struct Step {
    /// Its other output.
    pub shared_bytes: usize,
    /// The number of its trees that are backups.
    pub backups: u32,
    /// The oldest backup of each table.
    pub oldest: Trees,
    pub is_first: bool,
    pub shared_runs_max: usize,
}

/// Divides a set of trees, of which the first `backups` are backups. See [`Step::oldest`].
///
/// A version belongs to consecutive backups of a table, and mostly to all from the oldest or all up to the newest. Such a range stays whole, and any
/// other is divided as in a segment tree. So n backups have at most 3n sets, and each is in at most n + log n of them. Tables form a set of
/// their own, because their reads would probe each run, and their merges would copy them anyway.
fn parts(mut trees: Trees, backups: u32, oldest: Trees) -> impl Iterator<Item = Trees> {
    std::iter::from_fn(move || {
        let first = trees.trailing_zeros();
        let rest = trees.checked_shr(first)?;
        let end = backups.min(first + 1 + (oldest >> first >> 1).trailing_zeros());
        let part = match rest.trailing_ones().min(end.saturating_sub(first)) {
            0 => trees,
            count if oldest >> first & 1 == 1 || first + count == end => Trees::MAX >> (Trees::BITS - count) << first,
            count => Trees::MAX >> (Trees::BITS - (1 << count.ilog2().min(first.trailing_zeros()))) << first,
        };
        trees &= !part;
        Some(part)
    })
}

/// Compares two entries of one key. Most are the same bytes of a block that their trees share.
pub(super) fn is_same(one: Option<&Entry<'_>>, other: Option<&Entry<'_>>) -> bool {
    let sizes = |entry: &Entry<'_>| (entry.replaced, entry.value.map(|value| value.size));
    one.map(sizes) == other.map(sizes)
        && (one
            .and_then(|entry| entry.value)
            .zip(other.and_then(|entry| entry.value)))
        .is_none_or(|(one, other)| std::ptr::eq(one.bytes, other.bytes) || bytes::equal(one.bytes, other.bytes))
}

/// In key order.
#[derive(Debug, Default)]
pub(super) struct Versions {
    versions: Vec<Version>,
    bytes: usize,
}

#[derive(Debug)]
struct Version {
    /// The trees that have it.
    trees: Trees,
    key: Box<[u8]>,
    /// With its size.
    value: Option<(Box<[u8]>, u32)>,
    replaced: Option<u32>,
}

impl Version {
    fn entry(&self) -> Entry<'_> {
        Entry {
            key: &self.key,
            value: self.value.as_ref().map(|(bytes, size)| Value { bytes, size: *size }),
            replaced: self.replaced,
        }
    }

    fn bytes(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, |(bytes, _)| bytes.len())
    }
}

impl Versions {
    /// Their length, with each counted once.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Adds the entry of each tree for one key. Returns the memory that this takes.
    pub fn add(&mut self, entries: &[Option<Entry<'_>>]) -> usize {
        let (mut known, mut memory): (Trees, _) = (0, 0);
        for (first, entry) in entries.iter().enumerate() {
            let Some(entry) = entry.as_ref().filter(|_| known >> first & 1 == 0) else {
                continue;
            };
            let others = (entries.iter().enumerate().skip(first)).filter(|(at, _)| known >> at & 1 == 0);
            let same = others.filter(|(_, other)| is_same(Some(entry), other.as_ref()));
            let version = Version {
                trees: same.fold(0, |trees, (at, _)| trees | 1 << at),
                key: entry.key.into(),
                value: entry.value.map(|value| (value.bytes.into(), value.size)),
                replaced: entry.replaced,
            };
            known |= version.trees;
            self.bytes += version.bytes();
            memory += version.bytes() + size_of::<Version>();
            self.versions.push(version);
        }
        memory
    }

    /// Writes them like `writer`, and returns each run with the trees that get it.
    pub fn write(&mut self, writer: &RunWriter, step: &Step) -> Vec<(Trees, Run)> {
        let (versions, output_bytes) = (std::mem::take(&mut self.versions), step.shared_bytes + self.bytes);
        // The short last step of a merge would add runs with few entries.
        let least = usize::from(!step.is_first) * writer.pager.cache.sizes.segment_bytes;
        let whole_bytes = output_bytes.max(least) / WHOLE_SHARE;
        let mut sizes = OrderedMap::<Trees, usize>::new();
        for version in &versions {
            *sizes.get_or_insert_with(version.trees, || 0) += version.bytes();
        }
        // Without backups, a set has one part.
        let divide = |trees: Trees| {
            let is_whole = sizes.get(&trees) > Some(&whole_bytes);
            parts(trees, if is_whole { 0 } else { step.backups }, step.oldest)
        };
        let mut saved = OrderedMap::<Trees, usize>::new();
        for (trees, bytes) in sizes.iter() {
            for part in divide(*trees) {
                *saved.get_or_insert_with(part, || 0) += (part.count_ones() as usize - 1) * bytes;
            }
        }
        let shared = worth_sharing(&saved, output_bytes / COPIED_SHARE, step.shared_runs_max);
        let mut runs = OrderedMap::<Trees, Vec<&Version>>::new();
        for version in &versions {
            for mut rest in divide(version.trees) {
                let is_shared = shared.contains(&rest);
                while rest != 0 {
                    let trees = if is_shared { rest } else { 1 << rest.trailing_zeros() };
                    runs.get_or_insert_with(trees, Vec::new).push(version);
                    rest &= !trees;
                }
            }
        }
        let write = |versions: &[&Version]| {
            let mut writer = writer.for_another_run();
            let mut run: Run = versions
                .iter()
                .filter_map(|version| writer.add(&version.entry()))
                .collect();
            writer.finish().into_iter().for_each(|segment| run.push(segment));
            run
        };
        runs.iter().map(|(trees, versions)| (*trees, write(versions))).collect()
    }
}

/// The sets that save the most, until the copies of the others take no more than the `allowed` bytes.
fn worth_sharing(saved: &OrderedMap<Trees, usize>, allowed: usize, count_max: usize) -> OrderedSet<Trees> {
    let mut sets: Vec<_> = saved.iter().map(|(set, bytes)| (*set, *bytes)).collect();
    sort::by(&mut sets, |a, b| (b.1, a.0).cmp(&(a.1, b.0)));
    let (mut copied, mut shared) = (saved.values().sum::<usize>(), OrderedSet::new());
    for (set, bytes) in sets.into_iter().take(count_max) {
        if copied > allowed {
            shared.insert(set);
            copied -= bytes;
        }
    }
    shared
}
