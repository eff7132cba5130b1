//! The random choices of one step.

use crate::cluster::{Cluster, PartitionId};
use oorandom::Rand64;

/// Random numbers that depend only on the seed and the step, so a step draws the same ones when others are left out.
#[derive(Debug)]
pub(in crate::sim) struct Dice(Rand64);

impl Dice {
    pub fn new(seed: u64, step: u32) -> Self {
        let key = u128::from(seed) << 32 | u128::from(step);
        Dice(Rand64::new(xxhash_rust::xxh3::xxh3_128(&key.to_le_bytes())))
    }

    pub fn below(&mut self, bound: u64) -> u64 {
        self.0.rand_range(0..bound.max(1))
    }

    pub fn one_in(&mut self, times: u64) -> bool {
        self.below(times) == 0
    }

    /// One of a constant, non-empty list.
    pub fn pick<T: Copy, const N: usize>(&mut self, choices: [T; N]) -> T {
        choices[self.below(N as u64) as usize]
    }

    pub fn choose<T>(&mut self, choices: impl IntoIterator<Item = T>) -> Option<T> {
        let mut choices: Vec<T> = choices.into_iter().collect();
        let at = self.below(choices.len() as u64) as usize;
        (at < choices.len()).then(|| choices.swap_remove(at))
    }

    /// Leaves some choices out and favours others. Such runs reach states that an even mix rarely does.
    pub fn vary<T: Copy>(&mut self, choices: &[(T, u64)]) -> Vec<(T, u64)> {
        let varied = |(choice, weight): &(T, u64)| (*choice, weight * self.pick([0, 1, 1, 1, 3]));
        choices.iter().map(varied).collect()
    }

    /// A partition of a table or, half as often, of an index.
    pub fn partition(&mut self, cluster: &Cluster) -> Option<PartitionId> {
        let weighted = cluster.layout().iter().flat_map(|(place, partitions)| {
            let weight = if place.index.is_some() { 1 } else { 2 };
            partitions.all().iter().map(move |partition| (partition.id, weight))
        });
        self.weighted(&weighted.collect::<Vec<_>>())
    }

    /// One of the choices, in proportion to its weight.
    pub fn weighted<T: Copy>(&mut self, choices: &[(T, u64)]) -> Option<T> {
        let mut left = self.below(choices.iter().map(|(_, weight)| weight).sum());
        for (choice, weight) in choices {
            if left < *weight {
                return Some(*choice);
            }
            left -= weight;
        }
        None
    }
}
