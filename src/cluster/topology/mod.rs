//! The topology: the partitions of each table and index by hash range, and the replicas of each partition.

pub mod split_points;
pub mod statistics;

use crate::ordered::OrderedMap;
use crate::replica::{Ballot, Member, PartitionId, ReplicaId};
pub use crate::table::TableOrIndex;
use crate::value::key::PartitionHash;
use std::ops::RangeInclusive;
use std::rc::Rc;

/// A partition and its replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// Its id.
    pub id: PartitionId,
    /// The start of its hash range, which ends where the next partition's starts.
    pub first: PartitionHash,
    /// The current or most recent leader.
    pub leader: ReplicaId,
    /// The leader's ballot.
    pub ballot: Ballot,
    /// The voting members: one per zone, unless a zone is lost.
    pub members: Rc<[Member]>,
    /// The replicas that serve reads, including the leader.
    pub replicas: Vec<ReplicaId>,
}

/// The address of a partition's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    /// The partition.
    pub partition: PartitionId,
    /// Its leader.
    pub leader: ReplicaId,
    /// The leader rejects requests with any other ballot.
    pub ballot: Ballot,
}

/// A split of one partition into two.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionSplit {
    /// The partition that was split.
    pub parent: PartitionId,
    /// The first hash of the second child.
    pub at: PartitionHash,
    /// The children's routes at the time of the split.
    pub routes: [Route; 2],
}

/// Why a partition is split.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SplitReason {
    /// Requested with `cluster.split()`.
    Manual,
    /// It exceeds the size limit.
    Size,
    /// Sustained read load.
    Reads,
    /// Sustained write load.
    Writes,
    /// The table's warm throughput exceeds the capacity of its partitions.
    WarmThroughput,
}

impl SplitReason {
    /// The name in the JavaScript API.
    pub fn name(self) -> &'static str {
        match self {
            SplitReason::Manual => "asked",
            SplitReason::Size => "size",
            SplitReason::Reads => "reads",
            SplitReason::Writes => "writes",
            SplitReason::WarmThroughput => "warmThroughput",
        }
    }
}

impl PartitionSplit {
    /// The index in `routes` of the child that owns a hash.
    pub fn child_of(&self, hash: PartitionHash) -> usize {
        usize::from(hash >= self.at)
    }
}

impl Partition {
    /// The route to its leader.
    pub fn route(&self) -> Route {
        Route {
            partition: self.id,
            leader: self.leader,
            ballot: self.ballot,
        }
    }
}

/// The partitions of one table or index, in hash order. They cover the whole hash space.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partitions(Vec<Partition>);

impl Partitions {
    /// `None` unless the partitions are in hash order and the first starts at zero.
    pub fn new(partitions: Vec<Partition>) -> Option<Self> {
        let covers = partitions.first()?.first == PartitionHash(0);
        let sorted = partitions.is_sorted_by(|a, b| a.first < b.first);
        (covers && sorted).then_some(Partitions(partitions))
    }
    /// All partitions, in hash order.
    pub fn all(&self) -> &[Partition] {
        &self.0
    }
    /// The partition that owns a hash.
    #[inline]
    pub fn owner(&self, hash: PartitionHash) -> Option<&Partition> {
        match self.0.as_slice() {
            [only] => Some(only),
            several => several.get(self.owner_at(hash)),
        }
    }
    /// The partition that owns a hash, and its hash range.
    pub fn owner_with_range(&self, hash: PartitionHash) -> Option<(&Partition, RangeInclusive<PartitionHash>)> {
        let at = self.owner_at(hash);
        let owner = self.0.get(at)?;
        let next = self.0.get(at + 1).map_or(u64::MAX, |next| next.first.0 - 1);
        Some((owner, owner.first..=PartitionHash(next)))
    }
    /// The index in [`Partitions::all`] of the partition that owns a hash.
    pub fn owner_at(&self, hash: PartitionHash) -> usize {
        self.0
            .partition_point(|partition| partition.first <= hash)
            .saturating_sub(1)
    }
    /// The partitions that overlap a hash range, in order.
    pub fn owners(&self, hashes: &RangeInclusive<PartitionHash>) -> &[Partition] {
        if hashes.is_empty() {
            return &[];
        }
        let (first, last) = (self.owner_at(*hashes.start()), self.owner_at(*hashes.end()));
        self.0.get(first..=last).unwrap_or_default()
    }
    /// Each partition with its hash range, in order.
    pub fn ranges(&self) -> impl Iterator<Item = (&Partition, RangeInclusive<PartitionHash>)> {
        let ends = self.0.iter().skip(1).map(|next| PartitionHash(next.first.0 - 1));
        let ends = ends.chain([PartitionHash(u64::MAX)]);
        self.0
            .iter()
            .zip(ends)
            .map(|(partition, end)| (partition, partition.first..=end))
    }
}

/// The first hashes of `count` partitions that divide the hash space evenly.
pub fn even_shares(count: u32) -> impl Iterator<Item = PartitionHash> {
    let width = (u128::from(u64::MAX) + 1) / u128::from(count.max(1));
    (0..count.max(1)).map(move |at| PartitionHash((width * u128::from(at)) as u64))
}

/// The partitions of all tables and indexes.
#[derive(Clone, Debug, Default)]
pub struct Layout {
    places: OrderedMap<TableOrIndex, Rc<Partitions>>,
    /// The table or index of each of those partitions.
    owners: OrderedMap<PartitionId, TableOrIndex>,
    splits: Vec<Rc<PartitionSplit>>,
}

impl Layout {
    /// The partitions of a table or index. In a shard, those of an index are its entry table's.
    pub fn get(&self, place: TableOrIndex) -> Option<&Rc<Partitions>> {
        let entries = || self.places.get(&TableOrIndex::table(place.index?.entry_table()));
        self.places.get(&place).or_else(entries)
    }
    /// Adds a table or index.
    pub fn insert(&mut self, place: TableOrIndex, partitions: Partitions) {
        self.remove(place);
        for partition in partitions.all() {
            self.owners.insert(partition.id, place);
        }
        self.places.insert(place, Rc::new(partitions));
    }
    /// Removes a table or index.
    pub fn remove(&mut self, place: TableOrIndex) -> Option<Rc<Partitions>> {
        let partitions = self.places.remove(&place)?;
        for partition in partitions.all() {
            self.owners.remove(&partition.id);
        }
        Some(partitions)
    }
    /// The table or index of a partition.
    pub fn owner_of(&self, id: PartitionId) -> Option<TableOrIndex> {
        self.owners.get(&id).copied()
    }
    /// A partition by id, for modification.
    pub fn partition_mut(&mut self, id: PartitionId) -> Option<&mut Partition> {
        let partitions = self.places.get_mut(self.owners.get(&id)?)?;
        Rc::make_mut(partitions).0.iter_mut().find(|known| known.id == id)
    }
    /// A partition by id, with its table or index.
    pub fn find(&self, id: PartitionId) -> Option<(TableOrIndex, &Partition)> {
        let owner = self.owner_of(id)?;
        let mut partitions = self.places.get(&owner)?.all().iter();
        Some((owner, partitions.find(|partition| partition.id == id)?))
    }
    /// Replaces a partition with its two children.
    pub fn split(&mut self, of: TableOrIndex, split: Rc<PartitionSplit>, children: [Partition; 2]) {
        if let Some(partitions) = self.places.get_mut(&of) {
            let known = &mut Rc::make_mut(partitions).0;
            if let Some(at) = known.iter().position(|known| known.id == split.parent) {
                self.owners.remove(&split.parent);
                for child in &children {
                    self.owners.insert(child.id, of);
                }
                known.splice(at..=at, children);
                self.splits.push(split);
            }
        }
    }
    /// All past splits, oldest first.
    pub fn splits(&self) -> &[Rc<PartitionSplit>] {
        &self.splits
    }
    /// The current partitions that cover the range of `id`, following its splits.
    pub fn descendants(&self, id: PartitionId) -> Vec<&Partition> {
        let split = self.splits.iter().find(|split| split.parent == id);
        match split {
            Some(split) => split
                .routes
                .iter()
                .flat_map(|child| self.descendants(child.partition))
                .collect(),
            None => self.partition(id).into_iter().collect(),
        }
    }
    /// True if any partition of this layout has a new ballot in `newer`, or is missing from it.
    pub fn has_moved(&self, newer: &Layout) -> bool {
        let of = |layout: &Layout, place| layout.places.get(&place).map(Rc::as_ptr);
        let changed = self
            .places
            .iter()
            .filter(|(place, _)| of(self, **place) != of(newer, **place));
        let mut known = changed.flat_map(|(_, partitions)| partitions.all());
        known.any(|known| newer.partition(known.id).is_none_or(|now| now.ballot != known.ballot))
    }
    /// A partition by id.
    pub fn partition(&self, id: PartitionId) -> Option<&Partition> {
        self.find(id).map(|(_, partition)| partition)
    }
    /// All tables and indexes, each table before its indexes.
    pub fn iter(&self) -> impl Iterator<Item = (TableOrIndex, &Partitions)> {
        self.places.iter().map(|(place, partitions)| (*place, &**partitions))
    }
}

/// The target of a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// One replica.
    Replica(ReplicaId),
    /// Every replica in a zone, numbered from zero.
    Zone(u8),
    /// The transaction coordinator.
    Coordinator,
    /// Every replica.
    All,
}

impl Target {
    /// Parses a replica id, a zone letter or `coordinator`. The empty string means every replica.
    pub fn named(name: &str) -> Option<Target> {
        match name.as_bytes() {
            [] => Some(Target::All),
            b"coordinator" => Some(Target::Coordinator),
            [zone @ b'a'..=b'z'] => Some(Target::Zone(zone - b'a')),
            _ => name.parse().ok().map(|id| Target::Replica(ReplicaId(id))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partitions(count: u32) -> Partitions {
        let partition = |(id, first)| Partition {
            id: PartitionId(id),
            first,
            leader: ReplicaId(id),
            ballot: Ballot::FIRST,
            members: Rc::default(),
            replicas: vec![ReplicaId(id)],
        };
        Partitions::new((0..).zip(even_shares(count)).map(partition).collect()).unwrap()
    }

    #[test]
    fn every_hash_has_one_owner() {
        for count in [1, 2, 3, 7] {
            let partitions = partitions(count);
            let mut next = 0u128;
            for (partition, range) in partitions.ranges() {
                assert_eq!(u128::from(range.start().0), next);
                next = u128::from(range.end().0) + 1;
                for hash in [range.start(), range.end()] {
                    assert_eq!(partitions.owner(*hash), Some(partition));
                }
            }
            assert_eq!(next, 1 << 64, "the last owns the last hash");
        }
    }

    #[test]
    fn a_range_of_hashes_is_owned_by_its_neighbours() {
        let partitions = partitions(4);
        let ids = |from: u64, to: u64| -> Vec<u32> {
            let owners = partitions.owners(&(PartitionHash(from)..=PartitionHash(to)));
            owners.iter().map(|partition| partition.id.0).collect()
        };
        assert_eq!(ids(0, u64::MAX), [0, 1, 2, 3]);
        assert_eq!(ids(1 << 62, (1 << 63) - 1), [1]);
        assert_eq!(ids((1 << 62) - 1, 1 << 62), [0, 1]);
        assert_eq!(ids(5, 4), [0u32; 0]);
    }

    #[test]
    fn partitions_must_cover_every_hash_in_order() {
        let partition = |first| Partition {
            id: PartitionId(0),
            first: PartitionHash(first),
            leader: ReplicaId(0),
            ballot: Ballot::FIRST,
            members: Rc::default(),
            replicas: Vec::new(),
        };
        assert!(Partitions::new(Vec::new()).is_none());
        assert!(Partitions::new(vec![partition(1)]).is_none());
        assert!(Partitions::new(vec![partition(0), partition(0)]).is_none());
    }
}
