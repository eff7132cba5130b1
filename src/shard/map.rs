//! Hash ranges, and the map from hashes to shards.

use crate::value::key::{KeyRange, PartitionHash};
use serde::{Deserialize, Serialize};

/// Identifies a shard within its database. Numbers are never reused.
pub type ShardNumber = u32;

/// The first shard, which owns hash 0 and changes the catalog.
pub const ROOT: ShardNumber = 0;

pub fn hex(value: u64) -> String {
    format!("{value:016x}")
}

/// Partition key hashes, including both bounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HashRange {
    pub first: u64,
    pub last: u64,
}

impl HashRange {
    pub const ALL: HashRange = HashRange::from(0);

    /// The hashes from `first` on.
    pub const fn from(first: u64) -> Self {
        HashRange { first, last: u64::MAX }
    }

    pub fn contains(self, hash: u64) -> bool {
        (self.first..=self.last).contains(&hash)
    }

    pub fn keys(self) -> KeyRange {
        KeyRange::hashes(PartitionHash(self.first), PartitionHash(self.last))
    }
}

/// A shard and its first hash. A split takes the upper part of a range, so a route never changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    pub first: u64,
    pub shard: ShardNumber,
}

/// The routes that a shard knows. They include those of the root and of its right neighbour, as in a B-link tree. So a shard that does not
/// own a hash always knows one that is closer to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardMap(Vec<Route>);

impl Default for ShardMap {
    fn default() -> Self {
        ShardMap(vec![Route { first: 0, shard: ROOT }])
    }
}

impl ShardMap {
    /// In hash order.
    pub fn routes(&self) -> &[Route] {
        &self.0
    }

    /// The closest known shard that starts at or below a hash. It may have split since.
    pub fn owner(&self, hash: u64) -> ShardNumber {
        let at = self.0.partition_point(|route| route.first <= hash).saturating_sub(1);
        self.0.get(at).map_or(ROOT, |route| route.shard)
    }

    /// The route that starts directly above a range.
    pub fn after(&self, range: HashRange) -> Option<Route> {
        self.0.iter().find(|route| route.first > range.last).copied()
    }

    /// Returns whether the route is new.
    pub fn add(&mut self, route: Route) -> bool {
        let place = self.0.binary_search_by_key(&route.first, |known| known.first);
        place.map_err(|at| self.0.insert(at, route)).is_err()
    }

    /// Groups the positions of hashes by owner, in the order of their first occurrence.
    pub fn group(&self, hashes: impl Iterator<Item = (usize, u64)>) -> Vec<(ShardNumber, Vec<usize>)> {
        let mut groups: Vec<(ShardNumber, Vec<usize>)> = Vec::new();
        for (at, hash) in hashes {
            let owner = self.owner(hash);
            match groups.iter_mut().find(|(shard, _)| *shard == owner) {
                Some((_, positions)) => positions.push(at),
                None => groups.push((owner, vec![at])),
            }
        }
        groups
    }
}
