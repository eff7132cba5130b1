//! The segments in the storage, and which of them are garbage.
//!
//! A segment is garbage once no retained root lists it and nothing in this process reads it. Each catalogue lists the stored segments that
//! it does not use, so the next owner finds them without listing the storage.

use crate::canary::{Canary, is_in};
use crate::features::Feature;
use crate::ordered::OrderedMap;
use crate::runs::{Location, Segment, SegmentName};
use std::rc::{Rc, Weak};

/// The segments that this owner knows to be stored, or that may be.
#[derive(Debug)]
pub struct Inventory {
    /// No value of this checkpoint or an earlier one is garbage, because the archive has yet to read it. Checkpoints count from 1.
    pub held: u64,
    entries: OrderedMap<SegmentName, Known>,
    /// The number of the last checkpoint whose root may be stored. A write that was reported as failed may have succeeded.
    latest: u64,
    /// The last one whose root is certainly stored.
    current: u64,
    /// The oldest one whose root is retained.
    oldest: u64,
    next_segment: u64,
    /// Whether a checkpoint without a root has followed the current one.
    is_staged: bool,
}

#[derive(Debug)]
struct Known {
    location: Location,
    segment: Weak<Segment>,
    /// The last checkpoint that lists it.
    listed: Option<u64>,
    /// The same before the last root, in case that is withdrawn.
    listed_before: Option<u64>,
    /// Whether the last catalogue lists it. That counts only once its root is written, because the checkpoint may be abandoned.
    is_in_catalogue: bool,
    /// Whether it is retained only because a late root of an earlier owner may list it.
    is_doubtful: bool,
}

impl Default for Inventory {
    fn default() -> Self {
        Inventory::at(0)
    }
}

impl Inventory {
    /// The inventory of an owner that has opened this checkpoint. It retains no earlier one.
    pub(super) fn at(checkpoint: u64) -> Self {
        Inventory {
            held: 0,
            entries: OrderedMap::new(),
            latest: checkpoint,
            current: checkpoint,
            oldest: checkpoint,
            next_segment: 0,
            is_staged: false,
        }
    }

    /// The number under which the next checkpoint writes its segments.
    pub fn next_checkpoint(&self) -> u64 {
        self.latest.saturating_add(1)
    }

    pub(super) fn next_name(&mut self, epoch: u64) -> SegmentName {
        self.next_segment += 1;
        SegmentName {
            checkpoint: self.next_checkpoint(),
            epoch,
            number: self.next_segment - 1,
        }
    }

    /// Adds a value, before it is written. With `is_listed`, it is retained as long as the current checkpoint.
    pub fn add(&mut self, location: Location, segment: Option<&Rc<Segment>>, is_listed: bool) {
        let known = Known {
            location,
            segment: segment.map(Rc::downgrade).unwrap_or_default(),
            listed: is_listed.then_some(self.current),
            listed_before: None,
            is_in_catalogue: false,
            is_doubtful: false,
        };
        self.entries.insert(location.name, known);
    }

    /// Adds a value that a listing has found, unless a retained root lists it or a restore has written it in this process.
    pub fn add_leftover(&mut self, location: Location, is_listed: bool) {
        let is_unread = (self.entries.get(&location.name)).is_none_or(|known| known.segment.strong_count() == 0);
        if is_unread && !self.is_retained(location.name) {
            self.add(location, None, is_listed);
            if let Some(known) = self.entries.get_mut(&location.name) {
                known.is_doubtful = is_listed;
            }
        }
    }

    /// Retains all values of the current checkpoint as long as its root. It lists the output of a merge in progress as garbage, but a
    /// late root of the same owner may use it.
    pub fn retain_merge_output(&mut self) {
        for (name, known) in self.entries.iter_mut() {
            if name.checkpoint == self.current {
                known.is_doubtful = known.listed.replace(self.current).is_none();
            }
        }
    }

    /// Stops retaining values for late roots.
    pub fn release_doubtful(&mut self) {
        for (_, known) in self.entries.iter_mut().filter(|(_, known)| known.is_doubtful) {
            known.listed = None;
        }
    }

    /// The names of the values, in order.
    pub fn names(&self) -> impl Iterator<Item = SegmentName> {
        self.entries.keys().copied()
    }

    /// Whether a retained root lists a value.
    pub fn is_retained(&self, name: SegmentName) -> bool {
        (self.entries.get(&name)).is_some_and(|known| known.listed >= Some(self.oldest))
    }

    /// Whether the newest root that may be stored omits a value of its own or an earlier checkpoint. Only a snapshot can still read it.
    pub fn is_replaced(&self, name: SegmentName) -> bool {
        name.checkpoint <= self.latest
            && (self.entries.get(&name)).is_some_and(|known| known.listed < Some(self.latest))
    }

    /// Starts a catalogue that lists nothing.
    pub(super) fn begin_catalogue(&mut self) {
        self.entries
            .iter_mut()
            .for_each(|(_, known)| known.is_in_catalogue = false);
    }

    /// Marks a value as part of that catalogue.
    pub(super) fn list(&mut self, name: SegmentName) {
        if let Some(known) = self.entries.get_mut(&name) {
            known.is_in_catalogue = true;
        }
    }

    /// The values that are not part of it.
    pub(super) fn unlisted(&self) -> impl Iterator<Item = Location> {
        let unlisted = self.entries.values().filter(|known| !known.is_in_catalogue);
        unlisted.map(|known| known.location)
    }

    /// Records that the root of that catalogue is about to be written.
    pub(super) fn begin_root(&mut self) {
        self.latest = self.next_checkpoint();
        for (_, known) in self.entries.iter_mut().filter(|(_, known)| known.is_in_catalogue) {
            known.listed_before = known.listed.replace(self.latest);
        }
    }

    /// Records that this root is not stored. The next checkpoint reuses its number, because a gap would hide leftovers.
    pub fn withdraw_root(&mut self) {
        self.latest = self.current;
        for (_, known) in self.entries.iter_mut().filter(|(_, known)| known.is_in_catalogue) {
            known.listed = known.listed_before;
        }
    }

    /// Records that this root is stored. With `keeps_previous`, recovery can still fall back to the checkpoint before it.
    pub(super) fn finish_root(&mut self, keeps_previous: bool) {
        self.oldest = if keeps_previous { self.current } else { self.latest };
        (self.current, self.is_staged) = (self.latest, false);
    }

    /// Records a checkpoint that gets no root.
    pub(super) fn finish_staged(&mut self) {
        self.is_staged = true;
    }

    /// The values that the current root lists. After a staged checkpoint, the segments in use stand for those of the coming root.
    fn listed(&self) -> impl Iterator<Item = &Known> {
        self.entries.values().filter(|known| match self.is_staged {
            true => known.segment.strong_count() > 0,
            false => known.listed >= Some(self.current),
        })
    }

    /// Stops retaining the previous checkpoint.
    pub fn release_previous(&mut self) {
        self.oldest = self.current;
    }

    /// Returns the segments that abandoned checkpoints have encrypted to their plaintext, so that the copies become garbage.
    pub fn revert_encryption(&self) {
        for known in self.entries.values().filter(|known| known.listed >= Some(self.current)) {
            if let Some(segment) = known.segment.upgrade().filter(|_| !known.location.is_encrypted)
                && segment.location().is_some_and(|location| location.is_encrypted)
            {
                segment.mark_stored(known.location);
            }
        }
    }

    /// The length of the largest value that the current root lists.
    pub fn largest_bytes(&self) -> u64 {
        let listed = self.listed();
        listed.fold(0, |largest, known| largest.max(known.location.bytes.into()))
    }

    /// The values to delete, after the roots that are not retained. It includes those that are being written.
    pub fn garbage(&self) -> impl Iterator<Item = Location> {
        let is_read =
            |known: &Known| (known.segment.upgrade()).is_some_and(|segment| segment.location() == Some(known.location));
        let garbage = self
            .entries
            .values()
            .filter(|known| !(Feature::Backups.is_built() && (1..=self.held).contains(&known.location.name.checkpoint)))
            .filter(move |known| known.listed < Some(self.oldest) && !is_read(known));
        garbage.map(|known| known.location)
    }

    /// The values that were written after the last root that may be stored, even if this process reads them.
    pub fn unpublished(&self) -> Vec<Location> {
        let is_later = |known: &&Known| match is_in(Canary::DiscardAfterRoot) {
            true => known.location.name.checkpoint > self.current,
            false => known.location.name.checkpoint > self.latest && known.listed.is_none(),
        };
        self.entries
            .values()
            .filter(is_later)
            .map(|known| known.location)
            .collect()
    }

    /// Forgets values that were deleted.
    pub fn forget(&mut self, deleted: &mut [SegmentName]) {
        crate::sort::ascending(deleted);
        self.entries.retain(|name, _| deleted.binary_search(name).is_err());
    }

    /// The total length of the values that the current root lists.
    pub fn listed_bytes(&self) -> u64 {
        let listed = self.listed();
        listed.map(|known| u64::from(known.location.bytes)).sum()
    }

    /// The same before compression.
    pub fn listed_plain_bytes(&self) -> u64 {
        let listed = self.listed();
        let bytes = |known: &Known| {
            known
                .segment
                .upgrade()
                .map_or(known.location.bytes, |segment| segment.bytes)
        };
        listed.map(|known| u64::from(bytes(known))).sum()
    }

    /// The total length of the segments that only the previous root lists. Its catalog does not count, because every root has its own.
    pub fn superseded_bytes(&self) -> u64 {
        let previous = Some(self.oldest)..Some(self.current);
        let segments = self
            .entries
            .values()
            .filter(|known| !known.segment.ptr_eq(&Weak::new()));
        let superseded = segments.filter(|known| previous.contains(&known.listed));
        superseded.map(|known| u64::from(known.location.bytes)).sum()
    }

    /// The total length of the values.
    pub fn bytes(&self) -> u64 {
        self.entries.values().map(|known| u64::from(known.location.bytes)).sum()
    }
}
