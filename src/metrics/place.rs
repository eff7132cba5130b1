//! What is counted of one table or index while a minute goes on. A put or a get costs it a few additions.

use super::heat::Heat;
use super::metric::Metric;
use super::sample::{Sample, Stat};
use crate::error::throttling::Access;
use crate::ordered::OrderedMap;
use crate::replica::PartitionId;
use crate::request::Operation;
use crate::request::capacity::Units;
use crate::table::{IndexName, Table, TableName, TableOrIndex};
use crate::time::Span;
use crate::value::key::PartitionHash;
use std::ops::RangeInclusive;
use std::rc::Rc;

/// A table or an index as callers know it: what is counted stays when it is dropped, and goes on when there is another of that name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Names {
    /// The table.
    pub table: TableName,
    /// Its global or vector index, if it is that.
    pub index: Option<IndexName>,
}

impl Names {
    /// The names of a place.
    pub fn of(table: &Table, place: TableOrIndex) -> Self {
        let mut indexes = table.fed_indexes();
        let index = place.index.and_then(|id| indexes.find(|index| index.id == id));
        Names {
            table: table.name.clone(),
            index: index.map(|index| index.name.clone()),
        }
    }
}

/// What tells apart the numbers that are counted of one place.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    /// What is measured.
    pub metric: Metric,
    /// The operation, for metrics that have that dimension.
    pub operation: Option<Operation>,
    /// The partition, if it is not the whole.
    pub partition: Option<PartitionId>,
    /// The other region, for metrics that have that dimension.
    pub region: Option<Rc<str>>,
}

impl From<Metric> for Key {
    fn from(metric: Metric) -> Self {
        Key {
            metric,
            operation: None,
            partition: None,
            region: None,
        }
    }
}

/// The metric of what was consumed.
pub fn consumed(access: Access) -> Metric {
    match access {
        Access::Read => Metric::ConsumedReadCapacityUnits,
        Access::Write => Metric::ConsumedWriteCapacityUnits,
    }
}

/// One table or index in the present minute.
#[derive(Debug)]
pub struct Place {
    names: Names,
    /// Half units of reads and of writes, by partition.
    consumed: Vec<(PartitionId, [Stat; 2])>,
    /// The hashes of the partition that consumed last, and its place among all.
    owned: RangeInclusive<PartitionHash>,
    recent: usize,
    heat: Heat,
    /// Requests that were answered at once, by operation: where messages take no time, all are.
    at_once: [u32; Operation::ALL.len()],
    /// The latencies of the other requests. A key of `others` is slow to compare.
    latencies: Vec<(Operation, Sample)>,
    others: OrderedMap<Key, Sample>,
}

/// No hashes.
const NONE: RangeInclusive<PartitionHash> = PartitionHash(1)..=PartitionHash(0);

/// The same when the minute is over.
#[derive(Debug)]
pub struct Counted {
    /// Of what.
    pub names: Names,
    /// What was counted.
    pub samples: Box<[(Key, Sample)]>,
    /// Where it was read and written, if it was.
    pub heat: Option<Box<Heat>>,
}

impl Place {
    /// Nothing is counted yet.
    #[cold]
    pub fn new(names: Names) -> Self {
        Place {
            names,
            consumed: Vec::new(),
            owned: NONE,
            recent: 0,
            heat: Heat::default(),
            at_once: [0; Operation::ALL.len()],
            latencies: Vec::new(),
            others: OrderedMap::new(),
        }
    }

    /// Whether a hash belongs to the partition that consumption is counted for.
    #[inline]
    pub fn is_in_partition(&self, hash: PartitionHash) -> bool {
        *self.owned.start() <= hash && hash <= *self.owned.end()
    }

    /// Counts what is consumed from now on for a partition, which owns these hashes.
    #[inline(never)]
    pub fn enter_partition(&mut self, partition: PartitionId, owned: RangeInclusive<PartitionHash>) {
        let known = self.consumed.iter().position(|(known, _)| *known == partition);
        self.recent = known.unwrap_or(self.consumed.len());
        if known.is_none() {
            self.consumed.push((partition, Default::default()));
        }
        self.owned = owned;
    }

    /// Partitions may be others from now on.
    pub fn leave_partition(&mut self) {
        self.owned = NONE;
    }

    /// Counts what a request has consumed at a hash of the present partition.
    #[inline]
    pub fn consume(&mut self, access: Access, units: Units, hash: PartitionHash) {
        if let Some((_, consumed)) = self.consumed.get_mut(self.recent) {
            consumed[access as usize].add(units.halves());
        }
        self.heat.add(access, hash, units);
    }

    /// Counts what a page has consumed that went over several hashes. It counts for the partition where it began.
    #[cold]
    pub fn consume_over(&mut self, units: Units, hashes: &RangeInclusive<PartitionHash>) {
        if let Some((_, consumed)) = self.consumed.get_mut(self.recent) {
            consumed[Access::Read as usize].add(units.halves());
        }
        self.heat.add_over(Access::Read, hashes, units);
    }

    /// Counts a request that was answered.
    #[inline]
    pub fn answer(&mut self, operation: Operation, took: Span) {
        if took == Span::ZERO {
            self.at_once[operation as usize] += 1;
        } else if let Some((_, sample)) = self.latencies.iter_mut().find(|(own, _)| *own == operation) {
            sample.spread(took.micros());
        } else {
            self.add_operation(operation, took);
        }
    }

    #[cold]
    fn add_operation(&mut self, operation: Operation, took: Span) {
        let mut sample = Sample::default();
        sample.spread(took.micros());
        self.latencies.push((operation, sample));
    }

    /// Counts anything else.
    #[cold]
    #[inline(never)]
    pub fn add(&mut self, key: impl Into<Key>, value: u64) {
        let sample = self.others.get_or_insert_with(key.into(), Sample::default);
        sample.stat.add(value);
    }

    /// Counts something that happened in a partition.
    #[cold]
    pub fn add_in(&mut self, partition: Option<PartitionId>, metric: Metric, value: u64) {
        self.add(metric, value);
        if partition.is_some() {
            let key = Key::from(metric);
            self.add(Key { partition, ..key }, value);
        }
    }

    /// Counts how long something took in a partition.
    #[cold]
    pub fn spread_in(&mut self, partition: PartitionId, metric: Metric, took: Span) {
        let key = Key::from(metric);
        self.spread(key.clone(), took.micros());
        let partition = Some(partition);
        self.spread(Key { partition, ..key }, took.micros());
    }

    /// Counts how long a write took to another region.
    #[cold]
    pub fn spread_to(&mut self, region: &Rc<str>, metric: Metric, took: Span) {
        let region = Some(Rc::clone(region));
        let key = Key::from(metric);
        self.spread(Key { region, ..key }, took.micros());
    }

    /// Counts a length of time.
    #[inline(never)]
    fn spread(&mut self, key: Key, micros: u64) {
        let sample = self.others.get_or_insert_with(key, Sample::default);
        sample.spread(micros);
    }

    /// Half units of reads and of writes, of all partitions.
    pub fn consumed(&self) -> [u64; 2] {
        let all = self.consumed.iter();
        all.fold([0; 2], |[reads, writes], (_, [read, written])| {
            [reads.saturating_add(read.sum), writes.saturating_add(written.sum)]
        })
    }

    /// What was counted, in the order of the keys.
    pub fn counted(&self) -> Counted {
        let mut samples = self.others.clone();
        let mut note = |key: Key, stat: &Stat| {
            if stat.count > 0 {
                let sample = samples.get_or_insert_with(key, Sample::default);
                sample.stat.merge(stat);
            }
        };
        for access in [Access::Read, Access::Write] {
            let whole = Key::from(consumed(access));
            for (partition, consumed) in &self.consumed {
                let partition = Some(*partition);
                note(whole.clone(), &consumed[access as usize]);
                note(
                    Key {
                        partition,
                        ..whole.clone()
                    },
                    &consumed[access as usize],
                );
            }
        }
        for (operation, sample) in &self.latencies {
            (samples.get_or_insert_with(latency(*operation), Sample::default)).merge(sample);
        }
        for (operation, count) in Operation::ALL.iter().zip(self.at_once) {
            if count > 0 {
                let sample = samples.get_or_insert_with(latency(*operation), Sample::default);
                sample.spread_zeros(count);
            }
        }
        Counted {
            names: self.names.clone(),
            samples: samples.into_iter().collect(),
            heat: (self.heat != Heat::default()).then(|| Box::new(self.heat.clone())),
        }
    }
}

fn latency(operation: Operation) -> Key {
    Key {
        operation: Some(operation),
        ..Key::from(Metric::SuccessfulRequestLatency)
    }
}

impl Counted {
    /// About how much memory it takes.
    pub fn bytes(&self) -> usize {
        let samples = self.samples.iter();
        let samples = samples.map(|(_, sample)| size_of::<(Key, Sample)>() + sample.spread_bytes());
        size_of::<Counted>() + samples.sum::<usize>() + self.heat.as_ref().map_or(0, |_| size_of::<Heat>())
    }
}
