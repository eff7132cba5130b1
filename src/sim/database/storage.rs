//! The simulated storage: journal values, pages and roots in memory, and recovery from them.

use crate::persistence::{BatchSequencer, Journal, Replay};
use crate::region::{Region, RegionOptions};
use crate::store::Corrupt;
use crate::store::page::PagePlace;
use crate::store::root::Root;
use std::collections::{BTreeMap, BTreeSet};

/// The writer's term and a number within it.
pub(super) type ValueKey = (u64, u64);

/// A checkpoint whose root is stored.
#[derive(Debug)]
pub(super) struct StoredCheckpoint {
    pub generation: u64,
    pub root: Vec<u8>,
    /// The last group that it contains.
    pub group: u64,
    pub pages: BTreeSet<ValueKey>,
}

#[derive(Debug, Default)]
pub(super) struct Storage {
    /// Values with one group each. A group that was retried is there more than once.
    journal: Vec<(ValueKey, Vec<u8>)>,
    pages: BTreeMap<ValueKey, Vec<u8>>,
    current: Option<StoredCheckpoint>,
    /// The checkpoint before the current one, which recovery falls back to.
    spare: Option<StoredCheckpoint>,
}

/// The result of recovery.
pub(super) struct Recovered {
    pub region: Region,
    pub journal: Journal,
    pub last_group: u64,
}

impl Storage {
    pub fn put_group(&mut self, key: ValueKey, value: &[u8]) {
        self.journal.push((key, value.to_vec()));
    }

    pub fn put_page(&mut self, key: ValueKey, value: Vec<u8>) {
        let replaced = self.pages.insert(key, value);
        assert!(replaced.is_none(), "a page is never overwritten");
    }

    /// Makes a checkpoint current, and deletes what neither it nor the spare needs.
    pub fn put_root(&mut self, checkpoint: StoredCheckpoint) {
        self.spare = self.current.replace(checkpoint);
        let kept = || self.current.iter().chain(&self.spare);
        self.pages.retain(|key, _| kept().any(|kept| kept.pages.contains(key)));
        let covered = self.spare.as_ref().map_or(0, |spare| spare.group);
        self.journal.retain(|((_, group), _)| *group > covered);
    }

    /// Damages the current checkpoint if there is a spare. Returns whether it did.
    pub fn lose_current_checkpoint(&mut self) -> bool {
        let has_spare = self.spare.is_some();
        if has_spare {
            self.current = self.spare.take();
        }
        has_spare
    }

    pub fn bytes(&self) -> usize {
        let values = self.journal.iter().map(|(_, value)| value).chain(self.pages.values());
        values.map(Vec::len).sum()
    }

    pub fn recover(&self, options: RegionOptions) -> Result<Recovered, Corrupt> {
        let mut replay = Replay::new(options);
        let mut after = 0;
        if let Some(checkpoint) = &self.current {
            let root = Root::decode(checkpoint.generation, &checkpoint.root)?;
            let page = |place: PagePlace| self.pages.get(&(place.term, place.number)).ok_or(Corrupt::Torn);
            replay.catalogue(&root.catalogue, page(root.catalogue)?)?;
            for place in replay.pages().collect::<Vec<_>>() {
                replay.page(page(place)?)?;
            }
            after = root.group;
        }
        let mut groups = BatchSequencer::default();
        for ((term, number), value) in self.journal.iter().filter(|((_, number), _)| *number > after) {
            groups.add(*term, *number, value)?;
        }
        let (contents, last_group) = groups.order(after)?;
        for content in contents {
            replay.batch(&content)?;
        }
        let (region, journal) = replay.finish()?;
        Ok(Recovered {
            region,
            journal,
            last_group,
        })
    }
}
