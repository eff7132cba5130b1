//! A table that changes a little, and is backed up every day. The storage must follow the distinct data, however many cleanups have run.

use super::{DAY_MS, KEYS, Run, Writes, definition};
use crate::database::Job;
use crate::request::Operation;
use crate::runs::{Cache, Sizes};
use crate::sim::database::dice::Dice;
use crate::sim::database::node::Node;
use crate::sim::database::report::{Checked, Coverage, Scenario, ensure, finding};
use std::collections::BTreeSet;

/// The overhead of an item.
const ITEM_BYTES: usize = 40;
/// A day's cleanup that takes more checkpoints does not end.
const CHECKPOINTS_MAX: u64 = 2_000;

/// What a seed does every day.
#[derive(Clone, Copy, Debug)]
struct Habits {
    kept_backups: usize,
    /// Whether its merges take many checkpoints, between which it writes and crashes.
    is_interrupted: bool,
    /// Whether it calls for a compaction instead of waiting for a cleanup.
    compacts: bool,
}

/// Runs a scenario. Every second step is a day.
///
/// # Errors
/// The first check that fails.
pub fn run_rounds(scenario: &Scenario) -> Checked<Coverage> {
    let mut run = Run::new(scenario);
    let sizes = Sizes {
        block_bytes: 1_024,
        segment_bytes: run.dice.pick([32 << 10, 128 << 10]),
    };
    run.options.cache = Some(Cache::new(run.dice.pick([0, usize::MAX]), sizes));
    let habits = Habits {
        kept_backups: run.dice.pick([7, 30, 30, 30]),
        is_interrupted: scenario.seed % 2 == 1,
        compacts: run.dice.one_in(4),
    };
    scenario.log(|| format!("{habits:?}, {sizes:?}"));
    // An audit of every root reads all trees, which is too slow for many checkpoints of many backups.
    let variation = (run.variation).filter(|_| !habits.is_interrupted || habits.kept_backups < 30);
    run.node = Node::varied(run.options.clone(), Some(1 << 30), variation);
    run.execute(&[(Operation::CreateTable, definition(false))], None)?;
    while run.items.len() < KEYS as usize * 9 / 10 {
        run.put(50, false)?;
    }
    run.run_job(Job::Compact, None)?;
    for step in scenario.steps.0.iter().filter(|step| step.is_multiple_of(2)) {
        run.dice = Dice::new(scenario.seed, *step);
        run.live_a_day(habits)?;
        run.check_growth(step / 2)?;
        run.count_states();
    }
    run.dice = Dice::new(scenario.seed, u32::MAX);
    run.reopen(Writes::new())?;
    run.run_job(Job::Commit, None)?;
    run.check_erasure()?;
    run.node.storage.check_leaks(&run.node.database.journal.inventory)?;
    run.node.verify()?;
    Ok(run.coverage)
}

impl Run<'_> {
    /// The day's changes and its backup come at any point of its cleanup.
    fn live_a_day(&mut self, habits: Habits) -> Checked {
        if self.dice.one_in(2) {
            self.reopen(Writes::new())?;
        }
        self.pass(DAY_MS);
        // Without a lock, no cleanup is due before the first commit.
        self.run_job(Job::Commit, None)?;
        if habits.is_interrupted {
            self.node.database.limit_checkpoints(100_000, 1 << 30);
        }
        let (mut compacts, work_at) = (habits.compacts && self.dice.one_in(2), self.dice.below(8));
        self.node.take_compacted();
        for checkpoint in 0..CHECKPOINTS_MAX {
            let is_due = compacts || self.is_cleanup_due();
            if checkpoint == work_at {
                (self.coverage).hit_if(is_due && checkpoint > 0, "backup between the checkpoints of a cleanup");
                self.work(habits)?;
            } else if is_due {
                let crashes = habits.is_interrupted && self.dice.one_in(12);
                let crash_after = crashes.then(|| self.dice.below(200));
                self.run_job(if compacts { Job::Compact } else { Job::Cleanup }, crash_after)?;
                compacts &= !self.node.take_compacted();
                self.run_job(Job::Commit, None)?;
            } else if checkpoint > work_at {
                return Ok(());
            }
        }
        Err(finding!("a cleanup does not end", "{CHECKPOINTS_MAX} checkpoints"))
    }

    /// Changes 1 % of the items, and replaces the oldest backup.
    fn work(&mut self, habits: Habits) -> Checked {
        let deletes = self.deletes(1);
        self.write(deletes, None)?;
        self.put(KEYS / 100 - 1, true)?;
        self.back_up()?;
        if self.backups.len() > habits.kept_backups {
            self.delete_backup()?;
        }
        // A routine checkpoint continues the merges of an interrupted cleanup.
        match self.dice.one_in(2) {
            true => self.run_job(Job::Checkpoint, None),
            false => Ok(()),
        }
    }

    fn check_growth(&mut self, day: u32) -> Checked {
        let tables = self.backups.iter().map(|backup| &backup.items).chain([&self.items]);
        let payloads: BTreeSet<&String> = tables.flat_map(|items| items.values()).collect();
        let distinct: usize = payloads.iter().map(|payload| payload.len() + ITEM_BYTES).sum();
        let (stored, catalog) = (self.node.storage.bytes(), self.node.storage.catalog_bytes());
        let segments = self.node.database.journal.inventory.names().count();
        (self.scenario)
            .log(|| format!("day {day}: {distinct} distinct, {stored} stored, {segments} segments, catalog {catalog}"));
        ensure!(
            stored < 2 * distinct,
            "backups multiply the data",
            "day {day}: {stored} bytes for {distinct}"
        );
        ensure!(
            catalog < distinct / 6,
            "backups inflate the catalog",
            "day {day}: {catalog} bytes for {distinct}"
        );
        Ok(())
    }
}
