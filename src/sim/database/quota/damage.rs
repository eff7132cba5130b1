//! The same workload on a storage with flipped bits, which stay until the last checks.

use super::{KEYS, Run, TABLE, Writes, definition, request};
use crate::database::Job;
use crate::error::{Error, Unavailable};
use crate::persistence::{Mode, StoredPart, distinct_segments, stored_parts};
use crate::request::Operation;
use crate::sim::database::dice::Dice;
use crate::sim::database::report::{Checked, Coverage, Scenario, ensure, finding};
use serde_json::json;
use std::collections::BTreeSet;

struct DamagedRun<'s> {
    run: Run<'s>,
    /// The keys that were unreadable directly after the last flip. Merges must add no item to them.
    affected: BTreeSet<String>,
}

/// Runs a scenario.
///
/// # Errors
/// The first check that fails.
pub fn run_damage(scenario: &Scenario) -> Checked<Coverage> {
    let mut run = Run::near_quota(scenario);
    let definition = definition(run.dice.one_in(3));
    run.execute(&[(Operation::CreateTable, definition)], None)?;
    let first_flip = 20 + run.dice.below(60);
    let second_flip = first_flip + run.dice.below(150);
    let mut damaged = DamagedRun {
        run,
        affected: BTreeSet::new(),
    };
    for step in &scenario.steps.0 {
        damaged.run.dice = Dice::new(scenario.seed, *step);
        let storage = &damaged.run.node.storage;
        scenario.log(|| format!("step {step}: {} free, {} reserved", storage.free(), storage.reserve));
        if [first_flip, second_flip].contains(&u64::from(*step)) {
            damaged.flip_bit()?;
        }
        damaged.step()?;
    }
    damaged.run.dice = Dice::new(scenario.seed, u32::MAX);
    damaged.finish()?;
    Ok(damaged.run.coverage)
}

impl DamagedRun<'_> {
    fn step(&mut self) -> Checked {
        let run = &mut self.run;
        run.pass(2_000);
        let crash_after = run.dice.one_in(12).then(|| run.dice.below(40));
        let count = 1 + run.dice.below(8);
        let writes = match run.dice.below(30) {
            0 => run.node.database.request(Job::Compact).map(|_| Writes::new())?,
            1..3 => run.node.database.request(Job::Checkpoint).map(|_| Writes::new())?,
            3..12 => run.deletes(count),
            _ => run.puts(count),
        };
        self.write(writes, crash_after)
    }

    fn flip_bit(&mut self) -> Checked {
        let run = &mut self.run;
        let segments = distinct_segments(stored_parts(&run.node.database.region));
        if let Some(location) = run
            .dice
            .choose(segments.iter().filter_map(|segment| segment.location()))
        {
            let offset = run.dice.below(location.bytes.into());
            run.scenario.log(|| format!("  flip at {offset} in {location:?}"));
            run.node.storage.disk.damage(location.name, offset as usize);
        }
        // The cache would hide it.
        run.options.clock.start = run.timeline.now();
        run.node.reopen(run.options.clone())?;
        self.affected = self.unreadable()?;
        Ok(())
    }

    /// The keys that fail to read. Every other one must have its last acknowledged write.
    fn unreadable(&self) -> Checked<BTreeSet<String>> {
        let (mut probe, mut keys) = (self.run.node.probe(), BTreeSet::new());
        for key in (0..KEYS).map(|key| key.to_string()) {
            match probe.call(
                Operation::GetItem,
                &json!({"TableName": TABLE, "Key": {"pk": {"S": key}}}),
            )? {
                Ok(found) if found["Item"]["payload"]["S"].as_str() == self.run.items.get(&key).map(String::as_str) => {
                }
                Err(Error::Unreadable { .. }) => drop(keys.insert(key)),
                other => return Err(finding!("damage changes an item", "{key}: {other:?}")),
            }
        }
        Ok(keys)
    }

    /// An absent key may be a false positive of the damaged segment's filter.
    fn may_fail(&self, key: &String) -> bool {
        self.affected.contains(key) || !self.run.items.contains_key(key)
    }

    fn write(&mut self, writes: Writes, crash_after: Option<u64>) -> Checked {
        let requests: Vec<_> = writes
            .iter()
            .map(|(key, payload)| request(key, payload.as_deref()))
            .collect();
        let Some(responses) = self.run.execute(&requests, crash_after)? else {
            return self.reopen(writes);
        };
        for ((key, payload), response) in writes.into_iter().zip(responses) {
            match response {
                Ok(_) => self.run.apply(key, payload),
                Err(Error::Unreadable { .. }) if self.may_fail(&key) => {
                    self.run.coverage.hit("write to a damaged block")
                }
                Err(Error::ServiceUnavailable(Unavailable::Full { .. })) if payload.is_some() => {}
                Err(error) => return Err(finding!("damage fails an unaffected write", "{key}: {error}")),
            }
        }
        Ok(())
    }

    /// Crashes. Without the flipped bits, the storage must still have every item.
    fn reopen(&mut self, in_doubt: Writes) -> Checked {
        let was_full = self.run.node.is_full();
        self.run.node.storage.disk.toggle_damage();
        self.run.reopen(in_doubt)?;
        self.run.node.verify()?;
        self.run
            .coverage
            .hit_if(was_full && self.has_known_damage(), "damage passed in a full storage");
        self.run.node.storage.disk.toggle_damage();
        self.run.node.reopen(self.run.options.clone())
    }

    fn has_known_damage(&self) -> bool {
        stored_parts(&self.run.node.database.region)
            .iter()
            .any(StoredPart::has_known_damage)
    }

    /// One compaction may leave merges to the next.
    fn compact(&mut self) -> Checked {
        (0..3).try_for_each(|_| self.run.run_job(Job::Compact, None))?;
        let jobs = self.run.node.database.jobs();
        ensure!(jobs.is_empty(), "damage stops a merge", "{jobs:?}");
        Ok(())
    }

    fn finish(&mut self) -> Checked {
        for _ in 0..self.run.items.len() / 8 {
            let deletes = self.run.deletes(8);
            self.write(deletes, None)?;
        }
        self.compact()?;
        self.reopen(Writes::new())?;
        let unreadable = self.unreadable()?;
        let added = unreadable.iter().find(|key| !self.may_fail(key));
        ensure!(added.is_none(), "damage spreads", "{added:?}");

        self.run.node.storage.quota = self.run.node.storage.quota.map(|quota| 2 * quota);
        let was_damaged = self.has_known_damage();
        if self.run.dice.one_in(2) {
            self.run.node.storage.disk.toggle_damage();
            self.run.coverage.hit_if(was_damaged, "transient damage");
        } else {
            self.run.run_job(Job::Rewrite(Mode::Salvage), None)?;
            self.run.node.reopen(self.run.options.clone())?;
            self.run.pass(2_000);
            for key in unreadable {
                self.run.write([(key, None)].into(), None)?;
            }
            self.run.coverage.hit_if(was_damaged, "salvage in place");
        }
        for _ in 0..3 {
            self.run.pass(2_000);
            self.run.run_job(Job::Compact, None)?;
        }
        // A compaction does not read a tree that needs no merge, so the manual's remedy includes this.
        self.run.node.verify()?;
        ensure!(!self.has_known_damage(), "damage is still reported", "after its end");
        self.run.reopen(Writes::new())?;
        self.run.node.verify()
    }
}
