//! The unusual but legal choices of a seed: the engine's limits, and the options of each process.
//!
//! They have random numbers of their own, so a [plain](super::Scenario::is_plain) run does not depend on them.

use super::dice::Dice;
use super::report::{Coverage, Scenario};
use crate::database::{Ownership, StorageOptions};
use crate::probe::{Limit, Probes};

/// The values to which a seed may lower each limit.
const LIMITS: [(Limit, [usize; 2]); 13] = [
    (Limit::MergeStep, [1, 300]),
    (Limit::Slice, [1, 400]),
    (Limit::LargeRun, [1, 2]),
    (Limit::JointTrees, [1, 2]),
    (Limit::BackfillSlice, [1, 5]),
    (Limit::BackfillBatch, [1, 3]),
    (Limit::UnbudgetedRows, [1, 10]),
    (Limit::SweptRows, [1, 2]),
    (Limit::EncryptedSegments, [1, 3]),
    (Limit::VerifiedRows, [1, 5]),
    (Limit::DeletedKeys, [1, 2]),
    (Limit::DirectBytes, [1, 600]),
    (Limit::PackedSegments, [2, 3]),
];

/// The choices that all processes of a run share.
#[derive(Clone, Copy, Debug)]
pub(in crate::sim) struct Variation {
    /// Of its own random numbers.
    pub seed: u64,
    /// Whether a merge step copies one entry, and compactions, backups and restores are frequent.
    pub merges_often: bool,
    /// Whether limits are lowered, so that a few checkpoints may not complete a compaction.
    pub has_low_limits: bool,
    /// Whether each process is an instance of a shared store.
    pub is_shared: bool,
    /// Whether any read of a job may return wrong bytes.
    pub has_wrong_reads: bool,
    /// Whether tables have indexes whose definitions differ in at most one field.
    pub has_similar_indexes: bool,
    /// Whether a batch or a root of a crashed process may arrive after the next one has started.
    pub has_late_writes: bool,
    /// Whether an archive or another process may keep garbage from being deleted.
    pub has_outside_readers: bool,
    /// Whether commits store responses for the retries of remote clients.
    pub has_remote_clients: bool,
    /// Whether the simulator chooses the ownership and the limits of checkpoints itself, and has a quota.
    pub is_host_fixed: bool,
}

impl Variation {
    /// `None` for a plain run.
    pub fn draw(scenario: &Scenario) -> Option<Variation> {
        let seed = scenario.seed.rotate_left(32) ^ 0x5eed;
        let mut dice = Dice::new(seed, 0);
        let (is_plain, merges_often, is_shared) = (dice.one_in(8), dice.one_in(2), dice.one_in(6));
        let variation = Variation {
            seed,
            merges_often,
            has_low_limits: !dice.one_in(3) || merges_often,
            is_shared,
            // Reads depend on the cache. A failure ends the instance of a shared store.
            has_wrong_reads: dice.one_in(3) && scenario.cache_bytes.is_none() && !is_shared,
            has_similar_indexes: dice.one_in(2),
            has_late_writes: dice.one_in(2) && !is_shared,
            has_outside_readers: dice.one_in(3) && !is_shared,
            has_remote_clients: dice.one_in(3),
            is_host_fixed: false,
        };
        (!is_plain && !scenario.is_plain).then_some(variation)
    }

    /// Random numbers for one purpose.
    pub fn dice(&self, purpose: u64, step: u32) -> Dice {
        Dice::new(self.seed.wrapping_add(purpose << 48), step)
    }

    /// Lowers a third of the limits, and starts to count states.
    pub fn start_probes(variation: Option<Variation>, segment_bytes: usize) -> Probes {
        let mut limits = Vec::new();
        if let Some(variation) = variation.filter(|variation| variation.has_low_limits) {
            let mut dice = variation.dice(1, 0);
            if variation.merges_often {
                limits.push((Limit::MergeStep, 1));
                limits.extend(dice.one_in(2).then_some((Limit::JointTrees, 1)));
            }
            for (limit, values) in LIMITS {
                let mut value = dice.pick(values);
                if limit == Limit::DirectBytes {
                    // As with the usual sizes, the cache takes every direct read. A replica reads a block again after it has probed it.
                    value = value.min(segment_bytes / 4);
                }
                limits.extend(dice.one_in(3).then_some((limit, value)));
            }
        }
        Probes::start(limits)
    }

    /// Changes the options of the process with this number. Returns the arguments of `Database::limit_checkpoints`, if it has any.
    pub fn vary(&self, process: u64, options: &mut StorageOptions) -> Option<(u64, u64)> {
        let mut dice = self.dice(2, process as u32);
        options.is_encrypted = dice.one_in(3);
        options.is_interactive = dice.one_in(3);
        options.part_bytes = dice.pick([0, 0, 100]);
        if self.is_host_fixed {
            return None;
        }
        options.is_strict = !dice.one_in(5);
        options.has_timers &= !dice.one_in(3);
        options.buffer_bytes = dice.pick([0, 2_000, 4 << 20]);
        options.journal_divisor = dice.pick([1, 1, 32, 256]);
        if self.is_shared {
            (options.ownership, options.epoch) = (Ownership::Shared, Some(process));
            options.journal_divisor = options.journal_divisor.min(32);
        }
        let limits = (dice.pick([1, 500, 20_000]), dice.pick([1, 2_000]));
        (self.has_low_limits && !self.is_shared && dice.one_in(2)).then_some(limits)
    }
}

/// Counts the states that the engine has reached. Returns whether a job has stopped at a limit.
pub(super) fn count_states(probes: &Probes, coverage: &mut Coverage) -> bool {
    let states = probes.take_reached();
    states.iter().for_each(|state| coverage.hit(state));
    states.iter().any(|state| state.starts_with("stop: "))
}
