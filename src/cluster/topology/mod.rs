//! The map of the cluster: the partitions of each table and index, by hash range, and the replicas of each.

pub mod split_points;
pub mod statistics;

use super::message::{Ballot, PartitionId, ReplicaId};
use crate::ordered::OrderedMap;
use crate::replica::Member;
pub use crate::table::TableOrIndex;
use crate::value::key::PartitionHash;
use std::ops::RangeInclusive;
use std::rc::Rc;

/// A partition and its replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// Identifies it.
    pub id: PartitionId,
    /// The first hash it owns. It owns all up to the next partition's first.
    pub first: PartitionHash,
    /// The replica that leads it, or led it last.
    pub leader: ReplicaId,
    /// The ballot under which it leads.
    pub ballot: Ballot,
    /// Who is counted for majorities, one in each zone unless one is lost.
    pub members: Rc<[Member]>,
    /// Those that can be read, the leader among them.
    pub replicas: Vec<ReplicaId>,
}

/// Whom to ask for what only a leader can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    /// The partition.
    pub partition: PartitionId,
    /// The replica that leads it.
    pub leader: ReplicaId,
    /// Under which ballot: under another, the replica takes no request.
    pub ballot: Ballot,
}

/// A split: a partition, and the two that took its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionSplit {
    /// The partition that there was.
    pub whole: PartitionId,
    /// The first hash of the second half.
    pub at: PartitionHash,
    /// The ways to the halves, as they were then.
    pub routes: [Route; 2],
}

impl PartitionSplit {
    /// The half that owns a hash, as a position among the routes.
    pub fn half_of(&self, hash: PartitionHash) -> usize {
        usize::from(hash >= self.at)
    }
}

impl Partition {
    /// The way to its leader.
    pub fn route(&self) -> Route {
        Route {
            partition: self.id,
            leader: self.leader,
            ballot: self.ballot,
        }
    }
}

/// The partitions of one table or index, in the order of their hashes. They cover every hash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partitions(Vec<Partition>);

impl Partitions {
    /// Takes partitions in the order of their hashes, the first of which starts at zero; `None` if they are not like that.
    pub fn new(partitions: Vec<Partition>) -> Option<Self> {
        let covers = partitions.first()?.first == PartitionHash(0);
        let sorted = partitions.is_sorted_by(|a, b| a.first < b.first);
        (covers && sorted).then_some(Partitions(partitions))
    }
    /// All of them.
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
    /// The partition that owns a hash, and the hashes that it owns.
    pub fn owner_with_range(&self, hash: PartitionHash) -> Option<(&Partition, RangeInclusive<PartitionHash>)> {
        let at = self.owner_at(hash);
        let owner = self.0.get(at)?;
        let next = self.0.get(at + 1).map_or(u64::MAX, |next| next.first.0 - 1);
        Some((owner, owner.first..=PartitionHash(next)))
    }
    /// The place among [`Partitions::all`] of the partition that owns a hash.
    pub fn owner_at(&self, hash: PartitionHash) -> usize {
        self.0
            .partition_point(|partition| partition.first <= hash)
            .saturating_sub(1)
    }
    /// The partitions that own some of the hashes, in order.
    pub fn owners(&self, hashes: &RangeInclusive<PartitionHash>) -> &[Partition] {
        if hashes.is_empty() {
            return &[];
        }
        let (first, last) = (self.owner_at(*hashes.start()), self.owner_at(*hashes.end()));
        self.0.get(first..=last).unwrap_or_default()
    }
    /// The hashes that each partition owns, in order.
    pub fn ranges(&self) -> impl Iterator<Item = (&Partition, RangeInclusive<PartitionHash>)> {
        let ends = self.0.iter().skip(1).map(|next| PartitionHash(next.first.0 - 1));
        let ends = ends.chain([PartitionHash(u64::MAX)]);
        self.0
            .iter()
            .zip(ends)
            .map(|(partition, end)| (partition, partition.first..=end))
    }
}

/// The first hash of each of `count` partitions that share all hashes evenly.
pub fn even_shares(count: u32) -> impl Iterator<Item = PartitionHash> {
    let width = (u128::from(u64::MAX) + 1) / u128::from(count.max(1));
    (0..count.max(1)).map(move |at| PartitionHash((width * u128::from(at)) as u64))
}

/// The partitions of everything.
#[derive(Clone, Debug, Default)]
pub struct Layout {
    places: OrderedMap<TableOrIndex, Rc<Partitions>>,
    halves: Vec<Rc<PartitionSplit>>,
}

impl Layout {
    /// Where a table or an index is.
    pub fn get(&self, place: TableOrIndex) -> Option<&Rc<Partitions>> {
        self.places.get(&place)
    }
    /// Notes where a table or an index is.
    pub fn insert(&mut self, place: TableOrIndex, partitions: Partitions) {
        self.places.insert(place, Rc::new(partitions));
    }
    /// Forgets a table or an index.
    pub fn remove(&mut self, place: TableOrIndex) -> Option<Rc<Partitions>> {
        self.places.remove(&place)
    }
    /// A partition, to be changed.
    pub fn partition_mut(&mut self, id: PartitionId) -> Option<&mut Partition> {
        let mut places = self.places.iter_mut();
        let (_, partitions) = places.find(|(_, partitions)| partitions.0.iter().any(|known| known.id == id))?;
        Rc::make_mut(partitions).0.iter_mut().find(|known| known.id == id)
    }
    /// A partition, and what it belongs to.
    pub fn find(&self, id: PartitionId) -> Option<(TableOrIndex, &Partition)> {
        let mut all = self.places.iter().flat_map(|(place, partitions)| {
            let of = *place;
            partitions.all().iter().map(move |partition| (of, partition))
        });
        all.find(|(_, partition)| partition.id == id)
    }
    /// Two partitions take the place of one.
    pub fn split(&mut self, of: TableOrIndex, halves: Rc<PartitionSplit>, parts: [Partition; 2]) {
        if let Some(partitions) = self.places.get_mut(&of) {
            let known = &mut Rc::make_mut(partitions).0;
            if let Some(at) = known.iter().position(|known| known.id == halves.whole) {
                known.splice(at..=at, parts);
                self.halves.push(halves);
            }
        }
    }
    /// Every split that there was, the oldest first.
    pub fn halves(&self) -> &[Rc<PartitionSplit>] {
        &self.halves
    }
    /// The partitions that hold today what a partition held.
    pub fn descendants(&self, id: PartitionId) -> Vec<&Partition> {
        let split = self.halves.iter().find(|halves| halves.whole == id);
        match split {
            Some(halves) => halves
                .routes
                .iter()
                .flat_map(|half| self.descendants(half.partition))
                .collect(),
            None => self.partition(id).into_iter().collect(),
        }
    }
    /// True if partitions of this layout have other leaders in a newer one, or are not there.
    pub fn has_moved(&self, newer: &Layout) -> bool {
        let of = |layout: &Layout, place| layout.places.get(&place).map(Rc::as_ptr);
        let changed = self
            .places
            .iter()
            .filter(|(place, _)| of(self, **place) != of(newer, **place));
        let mut known = changed.flat_map(|(_, partitions)| partitions.all());
        known.any(|known| newer.partition(known.id).is_none_or(|now| now.ballot != known.ballot))
    }
    /// A partition, wherever it belongs.
    pub fn partition(&self, id: PartitionId) -> Option<&Partition> {
        self.find(id).map(|(_, partition)| partition)
    }
    /// Everything, tables before their indexes.
    pub fn iter(&self) -> impl Iterator<Item = (TableOrIndex, &Partitions)> {
        self.places.iter().map(|(place, partitions)| (*place, &**partitions))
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
