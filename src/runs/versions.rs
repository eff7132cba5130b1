//! The entries of a [joint](super::joint) step that only some of its trees have, and their division into runs.
//!
//! A run for each set of trees would store every version once, but in many small segments. A run for each tree would store a version once
//! for every tree that has it. So only the sets that save much space get a run.

use super::{Entry, Run, RunWriter, Value};
use crate::ordered::OrderedMap;
use crate::sort;

/// A set of the trees of a step, with a bit for each.
pub(super) type Trees = u32;

/// The copies may add this share to the output of a step.
const COPIED_SHARE: usize = 8;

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
        let (first, mut memory) = (self.versions.len(), 0);
        for (at, entry) in entries.iter().enumerate() {
            let Some(entry) = entry else { continue };
            if let Some(known) = (self.versions.iter_mut().skip(first)).find(|known| known.entry() == *entry) {
                known.trees |= 1 << at;
                continue;
            }
            let version = Version {
                trees: 1 << at,
                key: entry.key.into(),
                value: entry.value.map(|value| (value.bytes.into(), value.size)),
                replaced: entry.replaced,
            };
            self.bytes += version.bytes();
            memory += version.bytes() + size_of::<Version>();
            self.versions.push(version);
        }
        memory
    }

    /// Writes them like `writer`, and returns each run with the trees that get it. The step has `shared_bytes` of other output.
    pub fn write(&mut self, writer: &RunWriter, shared_bytes: usize, shared_runs_max: usize) -> Vec<(Trees, Run)> {
        let (sets, mut runs) = (self.sets(), Vec::new());
        let mut copied: usize = sets.iter().map(|(_, bytes)| bytes).sum();
        for (set, bytes) in sets.into_iter().take(shared_runs_max) {
            if copied > (shared_bytes + self.bytes) / COPIED_SHARE {
                runs.push((set, self.take(writer, set, &|own| own == set)));
                copied -= bytes;
            }
        }
        for tree in (0..Trees::BITS).map(|at| 1 << at) {
            runs.push((tree, self.take(writer, tree, &|own| own & tree != 0)));
        }
        self.versions = Vec::new();
        runs.retain(|(_, run)| !run.is_empty());
        runs
    }

    /// Each set of trees, with the bytes that a run for it saves. The largest saving comes first.
    fn sets(&self) -> Vec<(Trees, usize)> {
        let mut saved = OrderedMap::<Trees, usize>::new();
        for version in &self.versions {
            let copies = version.trees.count_ones() as usize - 1;
            *saved.get_or_insert_with(version.trees, || 0) += copies * version.bytes();
        }
        let mut sets: Vec<_> = saved.iter().map(|(set, bytes)| (*set, *bytes)).collect();
        sort::by(&mut sets, |a, b| (b.1, a.0).cmp(&(a.1, b.0)));
        sets
    }

    /// Writes the versions of the selected sets as a run for `trees`, which then need no other copy.
    fn take(&mut self, writer: &RunWriter, trees: Trees, selects: &dyn Fn(Trees) -> bool) -> Run {
        let (mut writer, mut run) = (writer.for_another_run(), Run::default());
        for version in self.versions.iter_mut().filter(|version| selects(version.trees)) {
            (writer.add(&version.entry()).into_iter()).for_each(|segment| run.push(segment));
            version.trees &= !trees;
        }
        writer.finish().into_iter().for_each(|segment| run.push(segment));
        run
    }
}
