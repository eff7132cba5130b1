//! A table with many backups. Erasure must reach the backups without copying the table for each.

use super::{Run, TABLE, Writes, definition, payloads};
use crate::database::Job;
use crate::error::{Error, Unavailable};
use crate::job::JobKind;
use crate::persistence::{Mode, largest_holder};
use crate::request::Operation;
use crate::runs::{Cache, Sizes};
use crate::sim::database::dice::Dice;
use crate::sim::database::node::Node;
use crate::sim::database::report::{Checked, Coverage, Scenario, ensure, finding};
use serde_json::json;
use std::collections::BTreeMap;

const BACKUPS: u64 = 7;
/// The catalog, the heads of small segments, and the entries that a merge copies for several trees.
const OVERHEAD_SHARE: u64 = 4;
const ROUNDS_MAX: u64 = 200;

pub(super) struct Backup {
    arn: String,
    pub items: BTreeMap<String, String>,
}

impl Backup {
    pub fn has(&self, payload: &str) -> bool {
        self.items.values().any(|own| own == payload)
    }
}

/// Runs a scenario. Its steps fill the table.
///
/// # Errors
/// The first check that fails.
pub fn run_backups(scenario: &Scenario) -> Checked<Coverage> {
    let mut run = Run::new(scenario);
    let sizes = Sizes {
        block_bytes: 1_024,
        segment_bytes: run.dice.pick([8 << 10, 32 << 10]),
    };
    run.options.cache = Some(Cache::new(run.dice.pick([0, usize::MAX]), sizes));
    run.node = Node::varied(run.options.clone(), Some(1 << 30), run.variation);
    run.execute(&[(Operation::CreateTable, definition(false))], None)?;
    let overwrites = !run.dice.one_in(3);
    for step in &scenario.steps.0 {
        run.dice = Dice::new(scenario.seed, *step);
        run.put(2, overwrites)?;
        if run.dice.one_in(24) {
            run.run_job(Job::Checkpoint, None)?;
        }
    }
    run.dice = Dice::new(scenario.seed, u32::MAX);
    run.run_job(Job::Checkpoint, None)?;
    // The table changes little, steadily, or much between two of the backups.
    let (steady, burst, burst_at) = (
        run.dice.pick([1, 1, 12]),
        run.dice.pick([0, 80]),
        run.dice.below(BACKUPS + 1),
    );
    let inherits = overwrites && run.dice.one_in(2);
    for at in 0..=BACKUPS {
        let count = steady + u64::from(at == burst_at) * burst;
        run.put(count, overwrites)?;
        let deletes = run.deletes(u64::from(overwrites) * count.div_ceil(2));
        run.write(deletes, None)?;
        if at < BACKUPS {
            run.back_up()?;
        }
        match run.dice.below(6) {
            _ if inherits => run.merge_partly()?,
            0 => run.reopen(Writes::new())?,
            1 => run.run_job(Job::Checkpoint, None)?,
            _ => {}
        }
    }
    // Without a lock, a process takes no checkpoint before its first commit.
    run.run_job(Job::Commit, None)?;
    run.run_job(Job::Checkpoint, None)?;
    run.erase_with_backups()?;
    run.fill_with_backups()?;
    run.count_states();
    Ok(run.coverage)
}

impl Run<'_> {
    pub(super) fn put(&mut self, count: u64, may_overwrite: bool) -> Checked {
        let mut puts = self.puts(count);
        puts.retain(|key, _| may_overwrite || !self.items.contains_key(key));
        self.write(puts, None).map(drop)
    }

    /// Leaves the table in the middle of a merge, which the next backup inherits.
    fn merge_partly(&mut self) -> Checked {
        self.node.database.limit_checkpoints(5_000, 1 << 30);
        for _ in 0..40 {
            let deletes = self.deletes(1);
            self.write(deletes, None)?;
            self.run_job(Job::Checkpoint, None)?;
            if self.node.database.jobs().iter().any(|job| job.kind == JobKind::Merge) {
                break;
            }
        }
        self.reopen(Writes::new())
    }

    /// Takes a backup, unless the storage is full.
    pub(super) fn back_up(&mut self) -> Checked {
        let body = json!({"TableName": TABLE, "BackupName": "backup"});
        match self
            .execute(&[(Operation::CreateBackup, body)], None)?
            .into_iter()
            .flatten()
            .next()
        {
            Some(Ok(response)) => self.backups.push(Backup {
                arn: response["BackupDetails"]["BackupArn"]
                    .as_str()
                    .unwrap_or_default()
                    .to_owned(),
                items: self.items.clone(),
            }),
            Some(Err(Error::ServiceUnavailable(Unavailable::Full { .. }))) => {}
            other => return Err(finding!("a backup fails in a working storage", "{other:?}")),
        }
        Ok(())
    }

    /// Checks the items of the oldest backup, and deletes it. That works in a full storage too.
    pub(super) fn delete_backup(&mut self) -> Checked {
        let Backup { arn, items } = self.backups.remove(0);
        let mut probe = self.node.probe();
        probe.ok(
            Operation::RestoreTableFromBackup,
            &json!({"BackupArn": arn, "TargetTableName": "Restored"}),
        )?;
        probe.await_active("Restored")?;
        ensure!(
            payloads(&probe.scan("Restored", None)?) == items,
            "a backup changes",
            "{arn}"
        );
        drop(probe);
        self.coverage
            .hit_if(self.node.is_full(), "backup deleted in a full storage");
        let responses = self.execute(&[(Operation::DeleteBackup, json!({"BackupArn": arn}))], None)?;
        let is_deleted = responses.iter().flatten().all(Result::is_ok);
        ensure!(is_deleted, "a backup cannot be deleted", "{responses:?}");
        Ok(())
    }

    /// A compaction or a month of cleanups at most doubles the storage, and leaves only the items that the table or a backup has.
    fn erase_with_backups(&mut self) -> Checked {
        let before = self.node.database.journal.inventory.listed_bytes();
        self.node.storage.quota = Some(self.node.storage.bytes() as u64 + self.node.storage.reserve + 3 * before);
        let (compacts, interrupts) = (self.dice.one_in(2), self.dice.one_in(2));
        if compacts {
            self.compact_beside_rewrite()?;
        }
        for round in 0..40 {
            let crash_after = (interrupts && round < 30 && self.dice.one_in(2)).then(|| self.dice.below(40));
            match compacts {
                true => self.run_job(Job::Compact, crash_after)?,
                false => self.pass_day(crash_after)?,
            }
            // Without a lock, no cleanup is due before the first commit.
            self.run_job(Job::Commit, None)?;
            ensure!(
                !self.node.is_full(),
                "merges of backups fill the storage",
                "round {round}"
            );
        }
        let after = self.node.database.journal.inventory.listed_bytes();
        ensure!(
            after <= 2 * before + before / OVERHEAD_SHARE,
            "a compaction copies a table for each backup",
            "{before} bytes have become {after}"
        );
        self.coverage
            .hit_if(after <= before, "compaction that copies no backup");
        let left = self.stored_obsolete();
        ensure!(
            left.is_none(),
            "a backup keeps an item that was deleted before it",
            "{left:?}"
        );
        self.coverage
            .hit_if(!self.obsolete.is_empty(), "item erased from a backup");
        self.node.verify()
    }

    /// A commit by checkpoint abandons the checkpoint of a compaction. That must still erase everything before it ends.
    fn compact_beside_rewrite(&mut self) -> Checked {
        self.node.take_compacted();
        self.node.database.limit_checkpoints(20_000, 1 << 30);
        self.node.database.request(Job::Compact)?;
        let mut is_running = true;
        for _ in 0..1 + self.dice.below(6) {
            is_running &= self.node.step(&mut self.coverage)?;
        }
        (self.coverage).hit_if(is_running, "compaction that a commit interrupts");
        self.run_job(Job::Rewrite(Mode::Routine), None)?;
        for _ in 0..ROUNDS_MAX {
            if self.node.take_compacted() {
                let left = self.stored_obsolete();
                ensure!(left.is_none(), "a compaction leaves a deleted item", "{left:?}");
                // Later steps take one checkpoint a day, which is too few with the limit.
                return self.reopen(Writes::new());
            }
            self.run_job(Job::Compact, None)?;
        }
        Err(finding!("a compaction does not end", "{ROUNDS_MAX} checkpoints"))
    }

    /// Once the table is empty, a full storage names the backups. Deleting them frees it.
    fn fill_with_backups(&mut self) -> Checked {
        while !self.items.is_empty() {
            let deletes = self.deletes(32);
            self.write(deletes, None)?;
        }
        (0..8).try_for_each(|_| self.run_job(Job::Compact, None))?;
        self.node.storage.quota = Some(self.node.storage.bytes() as u64 + self.node.storage.reserve + 20_000);
        while self.accepts_put()? {}
        let holder = largest_holder(&self.node.database.region);
        ensure!(
            holder.contains("the backups of"),
            "a full storage does not name its backups",
            "{holder}"
        );
        while !self.backups.is_empty() {
            self.delete_backup()?;
        }
        ensure!(self.accepts_put()?, "writes do not resume", "without backups");
        self.check_erasure()
    }
}
