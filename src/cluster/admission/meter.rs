//! The buckets of one table or one global index.
//!
//! It has a bucket of its own for each key range: a partition, or a share of one that is wider than the warm throughput allows.

use super::bucket::Bucket;
use super::load::Load;
use super::terms::{Allowance, Terms};
use crate::cluster::topology::Partitions;
use crate::cluster::topology::split_points::HashRange;
use crate::error::throttling::{Access, Limit};
use crate::ordered::OrderedMap;
use crate::request::capacity::Units;
use crate::time::Time;
use crate::value::key::PartitionHash;
use std::ops::RangeInclusive;
use std::rc::Rc;

/// Meters reads and writes of a table or an index.
#[derive(Clone, Debug)]
pub(super) struct Meter {
    terms: Terms,
    partitions: Rc<Partitions>,
    read: Buckets,
    write: Buckets,
}

/// The buckets of one kind of requests.
#[derive(Clone, Debug)]
struct Buckets {
    whole: Bucket,
    /// The key ranges that were asked for, by their first hashes; the others are as new.
    ranges: OrderedMap<PartitionHash, KeyRange>,
}

/// A part of all hashes that DynamoDB would have a partition for.
#[derive(Clone, Debug)]
struct KeyRange {
    last: PartitionHash,
    bucket: Bucket,
    load: Load,
}

impl Buckets {
    fn new(allowance: Allowance, now: Time) -> Self {
        Buckets {
            whole: Bucket::new(allowance.whole, now),
            ranges: OrderedMap::new(),
        }
    }
}

impl Meter {
    pub fn new(terms: Terms, partitions: &Rc<Partitions>, now: Time) -> Self {
        Meter {
            terms,
            partitions: Rc::clone(partitions),
            read: Buckets::new(terms.read, now),
            write: Buckets::new(terms.write, now),
        }
    }

    /// True if capacity is provisioned.
    pub fn is_provisioned(&self) -> bool {
        self.terms.provisioned
    }

    /// Goes on under other terms, or with other partitions. What has been saved or is owed stays, within the new measure; another way of
    /// being billed begins anew, and so do the key ranges that are cut.
    pub fn change(&mut self, terms: Terms, partitions: &Rc<Partitions>, now: Time) {
        if self.terms == terms && Rc::ptr_eq(&self.partitions, partitions) {
            return;
        }
        let anew = self.terms.provisioned != terms.provisioned;
        let kinds = [
            (&mut self.read, self.terms.read, terms.read),
            (&mut self.write, self.terms.write, terms.write),
        ];
        for (buckets, old, new) in kinds {
            if anew || old.limit != new.limit {
                buckets.whole = Bucket::new(new.whole, now);
            } else {
                buckets.whole.fill(old.whole, now);
                if new.limit == Limit::KeyRange {
                    // More partitions are new ones.
                    buckets.whole.widen(old.whole, new.whole);
                }
            }
            buckets
                .ranges
                .retain(|first, range| !anew && key_range(&terms, partitions, *first) == (*first, range.last));
        }
        self.terms = terms;
        self.partitions = Rc::clone(partitions);
    }

    fn of(&mut self, access: Access) -> (&mut Buckets, Allowance) {
        match access {
            Access::Read => (&mut self.read, self.terms.read),
            Access::Write => (&mut self.write, self.terms.write),
        }
    }

    /// The limit of the whole, if it is exhausted.
    pub fn exhausted(&mut self, access: Access, now: Time) -> Option<Limit> {
        let (buckets, allowance) = self.of(access);
        buckets.whole.fill(allowance.whole, now);
        (!buckets.whole.is_open()).then_some(allowance.limit)
    }

    /// The bucket and the load of the key range that owns a hash, and what it may consume.
    fn range(&mut self, access: Access, hash: PartitionHash, now: Time) -> (&mut KeyRange, Allowance) {
        let (first, last) = key_range(&self.terms, &self.partitions, hash);
        let (buckets, allowance) = self.of(access);
        let new = || KeyRange {
            last,
            bucket: Bucket::new(allowance.range, now),
            load: Load::default(),
        };
        (buckets.ranges.get_or_insert_with(first, new), allowance)
    }

    /// True if the key range of a hash is exhausted.
    pub fn is_range_exhausted(&mut self, access: Access, hash: PartitionHash, now: Time) -> bool {
        let (range, allowance) = self.range(access, hash, now);
        range.bucket.fill(allowance.range, now);
        !range.bucket.is_open()
    }

    /// The hashes of every key range that is exhausted.
    pub fn exhausted_ranges(&mut self, access: Access, now: Time) -> Vec<RangeInclusive<PartitionHash>> {
        let (buckets, allowance) = self.of(access);
        let mut exhausted = Vec::new();
        for (first, range) in buckets.ranges.iter_mut() {
            range.bucket.fill(allowance.range, now);
            if !range.bucket.is_open() {
                exhausted.push(*first..=range.last);
            }
        }
        exhausted
    }

    /// Takes units for what is at a hash.
    pub fn take(&mut self, access: Access, hash: PartitionHash, units: Units, now: Time) {
        self.of(access).0.whole.take(units);
        self.range(access, hash, now).0.bucket.take(units);
    }

    /// Puts units back that were taken and not consumed.
    pub fn put_back(&mut self, access: Access, hash: PartitionHash, units: Units, now: Time) {
        self.of(access).0.whole.put_back(units);
        self.range(access, hash, now).0.bucket.put_back(units);
    }

    /// Takes note of a request that the key range of a hash had no capacity for.
    pub fn miss(&mut self, access: Access, hash: PartitionHash, units: Units, now: Time) {
        self.range(access, hash, now).0.load.miss(hash, units);
    }

    /// Counts what was consumed at a hash. Returns where its key range is to be cut, once that has been too much for one partition for too
    /// long.
    pub fn count(&mut self, access: Access, hash: PartitionHash, units: Units, now: Time) -> Option<PartitionHash> {
        let (range, allowance) = self.range(access, hash, now);
        range.load.count(hash, units, allowance.range, now)
    }
}

/// The key range that owns a hash: the part of its partition that lies in one share.
fn key_range(terms: &Terms, partitions: &Partitions, hash: PartitionHash) -> HashRange {
    let (first, last) = terms.split_points.range_of(hash);
    match partitions.owner_with_range(hash) {
        Some((_, own)) => (first.max(*own.start()), last.min(*own.end())),
        None => (first, last),
    }
}
