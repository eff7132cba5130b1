//! A table that is written while it merges with its backups, in short checkpoints. In half of the runs, they share damaged segments.
//!
//! At the end, the damage or a full storage obstructs an erasure, which has to follow once the obstacle is gone.

use super::{DAY_MS, Run, Writes, definition, request};
use crate::database::Job;
use crate::error::Error;
use crate::persistence::stored_parts;
use crate::request::Operation;
use crate::runs::{Cache, Sizes};
use crate::sim::database::contents::{self, Contents};
use crate::sim::database::dice::Dice;
use crate::sim::database::node::Node;
use crate::sim::database::report::{Checked, Coverage, Scenario, ensure, finding};
use crate::sim::database::single_table::StorageAudit;
use crate::table::TableId;
use std::collections::{BTreeMap, BTreeSet};

const BACKUPS_MAX: usize = 4;
const UNLIMITED: u64 = 1 << 30;
/// Once the storage has been full, each checkpoint takes only one joint step.
const CHECKPOINTS_MAX: u64 = 2_000;

/// The keys of the rows that fail to read, in the table and in each backup.
type Unreadable = BTreeMap<TableId, BTreeSet<Vec<u8>>>;

struct JointRun<'s> {
    run: Run<'s>,
    audit: StorageAudit,
    /// Present while bits are flipped: the rows that were unreadable directly after the last flip. Merges must add none.
    affected: Option<Unreadable>,
    /// The input of one checkpoint's merges.
    merged_bytes: u64,
}

/// Runs a scenario.
///
/// # Errors
/// The first check that fails.
pub fn run_joint(scenario: &Scenario) -> Checked<Coverage> {
    let mut run = Run::new(scenario);
    let sizes = Sizes {
        block_bytes: 1_024,
        segment_bytes: run.dice.pick([4 << 10, 8 << 10]),
    };
    run.options.cache = Some(Cache::new(run.dice.pick([0, usize::MAX]), sizes));
    run.node = Node::varied(run.options.clone(), Some(UNLIMITED), None);
    let definition = definition(run.dice.one_in(4));
    run.execute(&[(Operation::CreateTable, definition)], None)?;
    // Two bits are flipped at the first two of these steps, and restored at the third.
    let first = run.dice.one_in(2).then(|| 5 + run.dice.below(40));
    let damage_steps = first.map(|first| [first, first + run.dice.below(100), first + 100 + run.dice.below(40)]);
    let mut joint = JointRun {
        merged_bytes: run.dice.pick([1, 5_000, 20_000]),
        run,
        audit: StorageAudit::new(sizes),
        affected: None,
    };
    for _ in 0..3 {
        joint.write_some(30, None)?;
        joint.run_job(Job::Checkpoint, None)?;
    }
    joint.back_up()?;
    for step in &scenario.steps.0 {
        joint.run.dice = Dice::new(scenario.seed, *step);
        scenario.log(|| format!("step {step}"));
        match damage_steps.and_then(|steps| steps.iter().position(|at| *at == u64::from(*step))) {
            Some(0 | 1) => joint.flip_bit()?,
            Some(_) => joint.repair(),
            None => joint.step()?,
        }
        joint.run.count_states();
    }
    joint.run.dice = Dice::new(scenario.seed, u32::MAX);
    joint.finish()?;
    joint.run.count_states();
    Ok(joint.run.coverage)
}

impl JointRun<'_> {
    fn step(&mut self) -> Checked {
        self.run.pass(2_000);
        self.run.node.database.limit_checkpoints(self.merged_bytes, UNLIMITED);
        let dice = &mut self.run.dice;
        let (crash_after, count) = (dice.one_in(24).then(|| dice.below(16)), 1 + dice.below(8));
        match dice.below(32) {
            0 | 1 => return self.back_up(),
            2 => self.run_job(Job::Checkpoint, crash_after)?,
            3 => self.run_job(Job::Cleanup, crash_after)?,
            4..20 => self.run_job(Job::Compact, crash_after)?,
            // A table with a new run merges its newer runs first. Without one, it continues the joint merge below them.
            _ => {
                self.write_some(count, crash_after)?;
                self.run_job(Job::Compact, None)?;
            }
        }
        if self.run.dice.one_in(8) {
            self.check()?;
        }
        Ok(())
    }

    /// Inserts, overwrites and deletes.
    fn write_some(&mut self, count: u64, crash_after: Option<u64>) -> Checked {
        let run = &mut self.run;
        let replaced = run.deletes(count / 2).into_keys().zip(run.puts(count).into_values());
        let mut writes: Writes = replaced.collect();
        writes.extend(run.puts(count));
        writes.extend(run.deletes(count.div_ceil(2)));
        let requests: Vec<_> = (writes.iter())
            .map(|(key, payload)| request(key, payload.as_deref()))
            .collect();
        let Some(responses) = run.execute(&requests, crash_after)? else {
            return self.reopen(writes);
        };
        for ((key, payload), response) in writes.into_iter().zip(responses) {
            match response {
                Ok(_) => run.apply(key, payload),
                // The scenario `damage` checks which writes may fail.
                Err(Error::Unreadable { .. }) if self.affected.is_some() => {}
                Err(error) => return Err(finding!("a write fails in a working storage", "{key}: {error}")),
            }
        }
        Ok(())
    }

    fn run_job(&mut self, job: Job, crash_after: Option<u64>) -> Checked {
        self.run.scenario.log(|| format!("  {job:?}"));
        self.run.node.database.request(job)?;
        match self.run.execute(&[], crash_after)? {
            Some(_) => Ok(()),
            None => self.reopen(Writes::new()),
        }
    }

    fn back_up(&mut self) -> Checked {
        if self.run.backups.len() >= BACKUPS_MAX {
            self.without_damage(|joint| joint.run.delete_backup())?;
        }
        self.run.back_up()?;
        self.check()
    }

    fn without_damage<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        let disk = self.affected.is_some().then(|| self.run.node.storage.disk.clone());
        disk.iter().for_each(|disk| disk.toggle_damage());
        let result = work(self);
        disk.iter().for_each(|disk| disk.toggle_damage());
        result
    }

    fn reopen(&mut self, in_doubt: Writes) -> Checked {
        self.without_damage(|joint| joint.run.reopen(in_doubt))?;
        // The cache would hide the damage.
        self.run.node.reopen(self.run.options.clone())
    }

    /// A segment is likelier to be hit the more trees share it.
    fn flip_bit(&mut self) -> Checked {
        let run = &mut self.run;
        let parts = stored_parts(&run.node.database.region);
        let segments = (parts.iter().filter(|part| !part.is_index())).flat_map(|part| &part.segments);
        let Some(location) = run.dice.choose(segments.filter_map(|segment| segment.location())) else {
            return Ok(());
        };
        drop(parts);
        let offset = run.dice.below(location.bytes.into());
        run.scenario.log(|| format!("  flip at {offset} in {location:?}"));
        run.node.storage.disk.damage(location.name, offset as usize);
        self.affected = Some(Unreadable::new());
        self.reopen(Writes::new())?;
        let intact = self.check_intact()?;
        self.affected = Some(self.unreadable(&intact)?);
        Ok(())
    }

    fn repair(&mut self) {
        if self.affected.take().is_some() {
            self.run.node.storage.disk.toggle_damage();
        }
    }

    fn check_intact(&mut self) -> Checked<Contents> {
        contents::check_merges(&self.run.node.database.region)?;
        self.without_damage(|JointRun { run, audit, .. }| audit.check(&run.node.storage, &run.items, run.backups.len()))
    }

    /// Every other row must read as it does without the damage.
    fn unreadable(&self, intact: &Contents) -> Checked<Unreadable> {
        let (storage, mut unreadable) = (&self.run.node.storage, Unreadable::new());
        let recovered = self.audit.recover(storage)?;
        for ((_, tree), (id, rows)) in recovered.journal.stored_rows().zip(intact) {
            let keys = unreadable.entry(*id).or_default();
            for row in rows {
                match contents::read(&storage.disk, tree, || tree.get(row.key())) {
                    Ok(found) if found.as_ref() == Some(row) => {}
                    Ok(found) => return Err(finding!("damage changes an item", "{row:?} in {id:?}: {found:?}")),
                    Err(_) => drop(keys.insert(row.key().to_vec())),
                }
            }
        }
        Ok(unreadable)
    }

    fn check(&mut self) -> Checked {
        let intact = self.check_intact()?;
        let Some(affected) = &self.affected else { return Ok(()) };
        for (id, keys) in self.unreadable(&intact)? {
            // A later backup has inherited those of the table.
            let allowed = affected.get(&id).or(affected.values().next());
            let added = keys
                .iter()
                .find(|key| allowed.is_none_or(|allowed| !allowed.contains(*key)));
            ensure!(added.is_none(), "damage spreads", "{added:?} in {id:?}");
        }
        Ok(())
    }

    /// Runs the cleanup if it is due after so many days. One that fails is due again an hour later.
    fn clean_up_after(&mut self, days: u64) -> Checked {
        self.run.pass(days * DAY_MS);
        // Without a lock, no cleanup is due before the first commit.
        self.run_job(Job::Commit, None)?;
        for _ in 0..CHECKPOINTS_MAX {
            if !self.run.is_cleanup_due() {
                return Ok(());
            }
            self.run_job(Job::Cleanup, None)?;
        }
        Err(finding!("a cleanup does not end", "{CHECKPOINTS_MAX} checkpoints"))
    }

    fn finish(&mut self) -> Checked {
        let run = &mut self.run;
        if self.affected.is_none() && run.dice.one_in(2) {
            run.node
                .check_encryption(&run.options, &mut run.dice, &mut run.coverage)?;
        }
        self.write_some(2, None)?;
        self.back_up()?;
        self.reopen(Writes::new())?;
        let mut state = "erasure that waits for the end of damage";
        if self.affected.is_none() {
            state = "erasure that waits for space";
            let storage = &mut self.run.node.storage;
            storage.quota = Some(storage.bytes() as u64 + storage.reserve + 20_000);
            while self.run.accepts_put()? {}
        }
        self.clean_up_after(28)?;
        self.check()?;
        let is_left = self.run.stored_obsolete().is_some();
        self.run.coverage.hit_if(is_left, state);

        if self.run.dice.one_in(2) {
            self.reopen(Writes::new())?;
        }
        self.repair();
        self.run.node.storage.quota = Some(UNLIMITED);
        self.run_job(Job::Probe, None)?;
        self.clean_up_after(1)?;
        let left = self.run.stored_obsolete();
        ensure!(left.is_none(), "an erasure is forgotten", "{state}: {left:?}");
        self.check()?;
        let node = &self.run.node;
        node.storage.check_unknown_segments(&node.database.journal.inventory)?;
        node.verify()
    }
}
