//! A cleanup that takes many processes, as in a Durable Object without an alarm. Each visit writes, runs a slice, and crashes.

use super::{DAY_MS, Run, Writes, definition};
use crate::database::Job;
use crate::request::Operation;
use crate::runs::{Cache, Sizes};
use crate::sim::database::dice::Dice;
use crate::sim::database::node::Node;
use crate::sim::database::report::{Checked, Coverage, Scenario, ensure};

const SIZES: Sizes = Sizes {
    block_bytes: 1_024,
    segment_bytes: 4 << 10,
};
/// The bytes that one checkpoint merges: about a tenth of the table.
const SLICE_BYTES: u64 = 16 << 10;
/// Several times what a table and its index need, for each [`USUAL_BYTES`]. In a larger one, the deletions during one merge of all runs
/// make the next one due.
const VISITS_MAX: u64 = 150;
const USUAL_BYTES: u64 = 24 * SLICE_BYTES;

/// Runs a scenario. Its steps fill the table.
///
/// # Errors
/// The first check that fails.
pub fn run_visits(scenario: &Scenario) -> Checked<Coverage> {
    let mut run = Run::new(scenario);
    run.options.cache = Some(Cache::new(run.dice.pick([0, usize::MAX]), SIZES));
    run.node = Node::varied(run.options.clone(), Some(1 << 30), None);
    let definition = definition(run.dice.one_in(2));
    run.execute(&[(Operation::CreateTable, definition)], None)?;
    for step in &scenario.steps.0 {
        run.dice = Dice::new(scenario.seed, *step);
        let puts = run.puts(2);
        run.write(puts, None)?;
        if run.dice.one_in(16) {
            run.run_job(Job::Checkpoint, None)?;
        }
    }
    run.dice = Dice::new(scenario.seed, u32::MAX);
    let deletes = run.deletes(2);
    run.write(deletes, None)?;
    if run.variation.is_some_and(|variation| variation.merges_often) {
        run.back_up()?;
    }
    // A daily cleanup skips large trees, so the erasure must not continue it.
    run.pass(DAY_MS);
    run.visit(true)?;
    run.erase_in_visits(true)?;
    while !run.backups.is_empty() {
        run.delete_backup()?;
    }
    // The items that those visits have deleted need a deadline too.
    run.erase_in_visits(false)?;
    run.node.verify()?;
    Ok(run.coverage)
}

impl Run<'_> {
    /// After 28 days, the cleanup ends, and has erased everything that was deleted before.
    fn erase_in_visits(&mut self, keeps_deleting: bool) -> Checked {
        let (earlier, mut visits) = (self.obsolete.len(), 0);
        self.pass(28 * DAY_MS);
        let stored_bytes = self.node.database.journal.inventory.listed_bytes();
        let visits_max = VISITS_MAX * stored_bytes.div_ceil(USUAL_BYTES).max(1);
        // The last deletions are made during the cleanup, not by the process that ends it.
        let deleting_visits = u64::from(keeps_deleting) * self.dice.pick([3, visits_max]);
        while self.visit(visits < deleting_visits)? {
            visits += 1;
            ensure!(visits < visits_max, "a cleanup does not end", "{visits} visits");
        }
        self.coverage.hit_if(visits > 2, "cleanup continued after a crash");
        let later = self.obsolete.split_off(earlier);
        let left = self.stored_obsolete();
        ensure!(left.is_none(), "a cleanup leaves deleted data", "{left:?}");
        self.obsolete
            .retain(|payload| self.backups.iter().any(|backup| backup.has(payload)));
        self.obsolete.extend(later);
        Ok(())
    }

    /// Returns whether a cleanup was due.
    fn visit(&mut self, deletes: bool) -> Checked<bool> {
        self.pass(60_000);
        self.reopen(Writes::new())?;
        self.node.database.limit_checkpoints(SLICE_BYTES, 2 * SLICE_BYTES);
        // Without a lock, no cleanup is due before the first commit.
        self.run_job(Job::Commit, None)?;
        if !self.is_cleanup_due() {
            return Ok(false);
        }
        let writes = self.deletes(deletes.into());
        self.write(writes, None)?;
        for _ in 0..=self.dice.below(2) {
            let crash_after = self.dice.one_in(5).then(|| self.dice.below(24));
            let job = match self.dice.below(100) {
                0 => Job::Compact,
                1..10 => Job::Checkpoint,
                _ => Job::Cleanup,
            };
            if self.is_cleanup_due() {
                self.run_job(job, crash_after)?;
            }
        }
        Ok(true)
    }
}
