//! The simulated storage: journal values, segments and roots in memory, and recovery from them.

use super::client::Probe;
use super::report::{Checked, ensure};
use crate::cluster::paging;
use crate::database::{JournalSize, Retained, RootId};
use crate::persistence::{BatchSequencer, Inventory, Journal, Replay};
use crate::region::{Region, RegionOptions};
use crate::runs::{Location, Pager, Round, SegmentName, Unread};
use crate::store::root::{CataloguePlace, Root};
use crate::store::{Corrupt, group};
use crate::time::Time;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The writer's term and a number within it.
pub(in crate::sim) type ValueKey = (u64, u64);

/// A root and its value.
pub(super) type StoredCheckpoint = (RootId, Vec<u8>);

/// The stored segments, the offsets of their flipped bits, and the reads until one returns wrong bytes. Clones share them, so that forks can read them.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct Disk(
    Rc<RefCell<BTreeMap<SegmentName, Vec<u8>>>>,
    Rc<RefCell<Vec<(SegmentName, usize)>>>,
    Rc<Cell<Option<usize>>>,
);

impl Disk {
    /// A copy of these segments.
    pub fn subset(&self, locations: impl Iterator<Item = Location>) -> Disk {
        let copy = |location: Location| (location.name, self.0.borrow()[&location.name].clone());
        Disk(
            Rc::new(RefCell::new(locations.map(copy).collect())),
            Rc::default(),
            Rc::default(),
        )
    }

    pub fn has(&self, name: SegmentName) -> bool {
        self.0.borrow().contains_key(&name)
    }

    /// Flips a bit.
    pub fn damage(&self, name: SegmentName, offset: usize) {
        self.toggle_damage();
        self.1.borrow_mut().push((name, offset));
        self.toggle_damage();
    }

    /// Restores all flipped bits, or flips them again.
    pub fn toggle_damage(&self) {
        for (name, offset) in self.1.borrow().iter() {
            if let Some(segment) = self.0.borrow_mut().get_mut(name) {
                segment[*offset] ^= 1;
            }
        }
    }

    /// Runs `work`, in which the read after `intact` others returns a flipped bit. Also returns whether there was one.
    pub fn with_wrong_read<T>(&self, intact: Option<usize>, work: impl FnOnce() -> T) -> (T, bool) {
        self.2.set(intact);
        let result = work();
        (result, self.2.take().is_none() && intact.is_some())
    }

    /// Counts a read, and flips a bit of it if that is due.
    fn disturb(&self, bytes: &mut [u8], name: SegmentName) -> bool {
        let left = self.2.get();
        self.2.set(left.and_then(|left| left.checked_sub(1)));
        let at = (name.number as usize * 97 + name.checkpoint as usize * 31) % bytes.len().max(1);
        bytes
            .get_mut(at)
            .filter(|_| left == Some(0))
            .map(|byte| *byte ^= 1)
            .is_some()
    }

    /// Serves every other segment by direct reads, so that requests mix them with rounds.
    pub fn attach(&self, pager: &Pager, is_local: bool) {
        let disk = self.clone();
        pager.set_direct_reader(
            Box::new(move |location, offset, target| {
                let segments = disk.0.borrow();
                let bytes = segments.get(&location.name).filter(|_| location.name.number % 2 == 1);
                let bytes = bytes.and_then(|bytes| bytes.get(offset as usize..offset as usize + target.len()));
                let is_read = bytes.map(|bytes| target.copy_from_slice(bytes)).is_some();
                if is_read {
                    disk.disturb(target, location.name);
                }
                is_read
            }),
            is_local,
        );
    }

    /// Performs the reads of a round.
    pub fn supply(&self, round: &Round) {
        for read in &round.reads {
            let segments = self.0.borrow();
            let range = read.range.start as usize..read.range.end as usize;
            let bytes = segments.get(&read.location.name).and_then(|bytes| bytes.get(range));
            let is_damaged = bytes.is_some() && self.1.borrow().iter().any(|(name, _)| *name == read.location.name);
            let mut bytes = bytes.unwrap_or_default().to_vec();
            let is_wrong = self.disturb(&mut bytes, read.location.name);
            assert!(
                round.supply(read, &bytes, false) || is_damaged || is_wrong,
                "a segment that is read is stored"
            );
        }
    }

    /// Loads what a job has missed, and calls `retry` as its next attempt.
    pub fn round<T>(&self, pager: &Rc<Pager>, retry: impl FnOnce() -> T) -> T {
        let round = Round::begin(pager);
        self.supply(&round);
        squeeze(pager);
        let attempt = round.enter();
        let result = retry();
        attempt.keep_misses();
        result
    }

    /// Performs a round of a region, and continues the region.
    pub fn resume(&self, region: &mut Region, round: &Rc<Round>) {
        self.supply(round);
        paging::pager(region.cluster())
            .into_iter()
            .for_each(|pager| squeeze(pager));
        region.resume(round);
        while region.run_queued() {}
    }

    /// Repeats a read until it has no miss.
    pub fn read<T>(
        &self,
        pager: Option<&Rc<Pager>>,
        mut read: impl FnMut() -> Result<T, Unread>,
    ) -> Result<T, Corrupt> {
        let mut result = read();
        while let (Err(Unread::Miss), Some(pager)) = (&result, pager) {
            result = self.round(pager, &mut read);
        }
        result.map_err(|_| Corrupt::Unreadable)
    }

    /// Loads blocks until nothing in a region waits for any. Returns whether anything did. The newest rounds complete first.
    pub fn unstall(&self, region: &mut Region) -> bool {
        let mut rounds: Vec<_> = std::iter::from_fn(|| region.next_round()).collect();
        let was_waiting = !rounds.is_empty();
        while let Some(round) = rounds.pop() {
            self.resume(region, &round);
            rounds.extend(std::iter::from_fn(|| region.next_round()));
        }
        was_waiting
    }
}

/// As under memory pressure: only the pins keep what the readers need.
fn squeeze(pager: &Pager) {
    while pager.cache.capacity() == 0 && pager.cache.shrink_by(usize::MAX) {}
}

/// All groups, checkpoints and segments that a storage has ever had, for the archive.
#[derive(Debug, Default)]
pub(in crate::sim) struct Recording {
    /// The true time, with which each group and root is recorded.
    pub clock: Rc<Cell<Time>>,
    /// By number, the content of each whole group.
    pub groups: BTreeMap<u64, (Time, Vec<u8>)>,
    /// By its last group, each root with its catalog.
    pub roots: BTreeMap<u64, (Time, Root, Vec<u8>)>,
    pub disk: Disk,
}

#[derive(Debug, Default)]
pub(in crate::sim) struct Storage {
    pub recording: Option<Rc<RefCell<Recording>>>,
    /// Values with one group each. A group that was retried is there more than once.
    journal: Vec<(ValueKey, Vec<u8>)>,
    pub disk: Disk,
    /// The segments that were written without a key, including deleted ones.
    plaintext: BTreeSet<SegmentName>,
    /// The limit of all stored bytes. Without one, the database keeps no reserve.
    pub quota: Option<u64>,
    /// The size of the reserve.
    pub reserve: u64,
    current: Option<StoredCheckpoint>,
    /// The checkpoint before it, until the owner has said whether it retains that.
    replaced: Option<StoredCheckpoint>,
    /// The checkpoint before the current one, which recovery falls back to.
    spare: Option<StoredCheckpoint>,
}

/// The result of recovery.
pub(in crate::sim) struct Recovered {
    pub region: Region,
    pub journal: Journal,
    pub last_group: u64,
}

impl Storage {
    /// A copy that shares nothing with it.
    pub fn copy(&self) -> Storage {
        Storage {
            recording: None,
            journal: self.journal.clone(),
            disk: Disk(
                Rc::new(RefCell::clone(&self.disk.0)),
                Rc::new(RefCell::clone(&self.disk.1)),
                Rc::default(),
            ),
            plaintext: self.plaintext.clone(),
            quota: self.quota,
            reserve: self.reserve,
            current: self.current.clone(),
            replaced: self.replaced.clone(),
            spare: self.spare.clone(),
        }
    }

    /// A probe of a region on this storage.
    pub fn probe(&self, region: Region) -> Probe {
        Probe::new(region, &self.disk)
    }

    fn record(&self, add: impl FnOnce(&mut Recording, Time)) {
        if let Some(recording) = &self.recording {
            let now = recording.borrow().clock.get();
            add(&mut recording.borrow_mut(), now);
        }
    }

    pub fn put_group(&mut self, key: ValueKey, value: &[u8]) {
        self.record(|recording, now| {
            for (number, content) in group::groups(key.0, key.1, value).unwrap_or_default() {
                recording.groups.insert(number, (now, content.to_vec()));
            }
        });
        self.journal.push((key, value.to_vec()));
    }

    pub fn put_segment(&mut self, location: Location, value: Vec<u8>) {
        self.record(|recording, _| drop(recording.disk.0.borrow_mut().insert(location.name, value.clone())));
        self.plaintext.extend((!location.is_encrypted).then_some(location.name));
        let replaced = self.disk.0.borrow_mut().insert(location.name, value);
        assert!(replaced.is_none(), "a segment is never overwritten");
    }

    pub fn root(&self) -> Option<RootId> {
        self.current.as_ref().map(|(root, _)| *root)
    }

    /// The journal after the current root.
    pub fn journal_size(&self) -> JournalSize {
        let after = self.root().map_or(0, |root| root.batch);
        let values = self.journal.iter().filter(|((_, batch), _)| *batch > after);
        JournalSize {
            bytes: values.clone().map(|(_, value)| value.len() as u64).sum(),
            values: values.count() as u64,
        }
    }

    pub fn put_root(&mut self, root: RootId, value: Vec<u8>) {
        self.record(|recording, now| {
            if let Ok(root) = Root::decode(root.generation, &value)
                && let CataloguePlace::Segment(location, _) = root.catalogue
            {
                let catalog = self.disk.0.borrow()[&location.name].clone();
                recording.roots.entry(root.group).or_insert((now, root, catalog));
            }
        });
        if self.root() != Some(root) {
            (self.replaced, self.spare) = (self.current.replace((root, value)), None);
        }
    }

    /// Deletes the other roots and journal values.
    pub fn retain(&mut self, retained: &Retained) {
        let previous = self.replaced.take().or(self.spare.take());
        self.spare = previous.filter(|(root, _)| retained.roots.contains(&root.generation));
        self.journal.retain(|((_, batch), _)| *batch > retained.batch);
    }

    /// The segments of this checkpoint and of later ones.
    pub fn leftovers(&self, first: u64) -> Vec<Location> {
        let location = |(name, value): (&SegmentName, &Vec<u8>)| Location {
            name: *name,
            bytes: value.len() as u32,
            ..Location::default()
        };
        let segments = self.disk.0.borrow();
        segments
            .iter()
            .filter(|(name, _)| name.checkpoint >= first)
            .map(location)
            .collect()
    }

    pub fn delete_segments(&mut self, garbage: &[Location]) {
        for location in garbage {
            self.disk.0.borrow_mut().remove(&location.name);
        }
    }

    /// Checks that no segment is stored without the owner's knowledge.
    pub fn check_leaks(&self, inventory: &Inventory) -> Checked {
        let (stored, known) = (self.segment_bytes() as u64, inventory.bytes());
        ensure!(
            stored == known,
            "a segment leaks",
            "{stored} bytes are stored, and {known} are known"
        );
        Ok(())
    }

    /// The storage as recovery sees it if the current checkpoint is damaged, unless there is no spare. It shares the segments.
    pub fn without_current_checkpoint(&self) -> Option<Storage> {
        Some(self.with_checkpoint(self.spare.clone()?))
    }

    /// The same journal and segments under another root.
    pub(super) fn with_checkpoint(&self, current: StoredCheckpoint) -> Storage {
        Storage {
            journal: self.journal.clone(),
            disk: self.disk.clone(),
            current: Some(current),
            ..Storage::default()
        }
    }

    /// The same for an owner that defers deletions, and so may also know segments that an earlier one has deleted.
    pub fn check_unknown_segments(&self, inventory: &Inventory) -> Checked {
        let (stored, known) = (self.disk.0.borrow(), inventory.names().collect::<Vec<_>>());
        let unknown = stored.keys().find(|name| !known.contains(name));
        ensure!(unknown.is_none(), "a segment leaks", "{unknown:?}");
        Ok(())
    }

    /// Damages the current checkpoint if there is a spare. Returns whether it did.
    pub fn lose_current_checkpoint(&mut self) -> bool {
        let has_spare = self.spare.is_some();
        if has_spare {
            self.current = self.spare.take();
        }
        has_spare
    }

    fn segment_bytes(&self) -> usize {
        self.disk.0.borrow().values().map(Vec::len).sum()
    }

    pub fn bytes(&self) -> usize {
        self.journal.iter().map(|(_, value)| value.len()).sum::<usize>() + self.segment_bytes()
    }

    /// The length of the current catalog.
    pub fn catalog_bytes(&self) -> usize {
        let Some((root, value)) = &self.current else { return 0 };
        match Root::decode(root.generation, value).map(|root| root.catalogue) {
            Ok(CataloguePlace::Segment(location, _)) => location.bytes as usize,
            _ => value.len(),
        }
    }

    /// The bytes that the quota leaves.
    pub fn free(&self) -> u64 {
        let Some(quota) = self.quota else { return u64::MAX };
        let roots = [&self.current, &self.replaced, &self.spare].into_iter().flatten();
        let bytes = self.bytes() + roots.map(|(_, value)| value.len()).sum::<usize>();
        quota.saturating_sub(bytes as u64 + self.reserve)
    }

    pub fn fits(&self, value: &[u8]) -> bool {
        value.len() as u64 <= self.free()
    }

    /// The first `length` bytes of one of these payloads, if a journal value or a segment has them.
    pub fn find<'p>(&self, payloads: impl IntoIterator<Item = &'p String>, length: usize) -> Option<String> {
        let mut markers: Vec<_> = (payloads.into_iter().map(|payload| &payload.as_bytes()[..length])).collect();
        markers.sort_unstable();
        let segments = self.disk.0.borrow();
        let values = self.journal.iter().map(|(_, value)| value).chain(segments.values());
        let mut windows = values.flat_map(|value| value.windows(length));
        let found = windows.find(|window| markers.binary_search(window).is_ok())?;
        Some(String::from_utf8_lossy(found).into_owned())
    }

    /// Checks that no segment is plaintext, and that no journal value or root is left of the storage `before` its encryption.
    pub fn check_encrypted(&self, before: &Storage) -> Checked {
        let segment = self.plaintext.iter().find(|name| self.disk.has(**name));
        let batch = self.journal.iter().find(|value| before.journal.contains(value));
        let roots = [&self.current, &self.replaced, &self.spare].into_iter().flatten();
        let root = (roots.map(|(root, _)| root))
            .find(|root| before.root().is_some_and(|old| root.generation <= old.generation));
        let left = (segment, batch.map(|(key, _)| key), root);
        ensure!(left == (None, None, None), "an encryption leaves plaintext", "{left:?}");
        Ok(())
    }

    pub fn recover(&self, options: RegionOptions) -> Result<Recovered, Corrupt> {
        let mut replay = Replay::new(options);
        let mut after = 0;
        if let Some((id, value)) = &self.current {
            let root = Root::decode(id.generation, value)?;
            let CataloguePlace::Segment(location, _) = root.catalogue else {
                return Err(Corrupt::Undecodable);
            };
            replay.catalogue(
                &root.catalogue,
                self.disk.0.borrow().get(&location.name).ok_or(Corrupt::Torn)?,
            )?;
            after = root.group;
        }
        let mut groups = BatchSequencer::after(after);
        for ((term, number), value) in self.journal.iter().filter(|((_, number), _)| *number > after) {
            groups.add(*term, *number, value)?;
        }
        let (batches, last_group) = (groups.release(u64::MAX)?, groups.last());
        for batch in batches {
            replay.batch(&batch)?;
        }
        let mut preload = replay.preload(true);
        self.disk.read(Some(replay.pager()), || preload.run())?;
        let (region, journal) = replay.finish()?;
        let has_read =
            paging::pager(region.cluster()).is_some_and(|pager| !pager.is_resident() && pager.has_requests());
        assert!(!has_read, "opening reads no segment");
        Ok(Recovered {
            region,
            journal,
            last_group,
        })
    }
}
