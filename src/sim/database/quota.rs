//! Runs a database in a storage with a quota: the reserve, the reclamation of space, and cleanups.
//!
//! Bursts of writes fill the storage, and a crash can fall between any two storage actions.

mod attempts;
mod backups;
mod damage;
mod joint;
mod rounds;
mod visits;

pub use backups::run_backups;
pub use damage::run_damage;
pub use joint::run_joint;
pub use rounds::run_rounds;
pub use visits::run_visits;

use super::client::{self, Response, Sent};
use super::dice::Dice;
use super::node::Node;
use super::report::{Checked, Coverage, Scenario, ensure, finding};
use super::single_table::check_items;
use super::timeline::Timeline;
use super::variation::{Variation, count_states};
use crate::database::{Job, Ownership};
use crate::error::{Error, Unavailable};
use crate::probe::Probes;
use crate::region::RegionOptions;
use crate::request::Operation;
use crate::runs::{Cache, Sizes};
use crate::time::Span;
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub(super) const TABLE: &str = "Items";
const KEYS: u64 = 1_000;
pub(super) const DAY_MS: u64 = 86_400_000;
/// Work that takes more storage actions does not end.
const ACTIONS_MAX: u64 = 100_000;
/// A copy of the storage is encrypted after one in so many steps.
const STEPS_PER_ENCRYPTION: u64 = 100;
/// The prefix of a payload that identifies it in the storage.
pub(super) const MARKER_BYTES: usize = 16;

/// The new payload of each key; `None` deletes the item.
pub(super) type Writes = BTreeMap<String, Option<String>>;

struct Run<'s> {
    scenario: &'s Scenario,
    options: RegionOptions,
    dice: Dice,
    timeline: Timeline,
    node: Node,
    /// The acknowledged payload of each key.
    items: BTreeMap<String, String>,
    /// The payloads that were deleted or overwritten.
    obsolete: Vec<String>,
    /// The storage actions between two requests of a burst.
    spacing: u64,
    /// The factor of the payloads and the quota.
    scale: u64,
    /// Oldest first.
    backups: Vec<backups::Backup>,
    variation: Option<Variation>,
    probes: Probes,
    coverage: Coverage,
}

/// Runs a scenario.
///
/// # Errors
/// The first check that fails.
pub fn run_quota(scenario: &Scenario) -> Checked<Coverage> {
    let mut run = Run::near_quota(scenario);
    run.node = Node::varied(run.options.clone(), run.node.storage.quota, run.variation);
    let definition = definition(run.dice.one_in(2));
    run.execute(&[(Operation::CreateTable, definition)], None)?;
    for step in &scenario.steps.0 {
        run.dice = Dice::new(scenario.seed, *step);
        let storage = &run.node.storage;
        scenario.log(|| format!("step {step}: {} free, {} reserved", storage.free(), storage.reserve));
        run.step()?;
        let mut dice = Dice::new(scenario.seed.rotate_left(16), !*step);
        if dice.one_in(STEPS_PER_ENCRYPTION) {
            run.node.check_encryption(&run.options, &mut dice, &mut run.coverage)?;
        }
        run.step_attempt(*step)?;
        if let Some(variation) = run.variation.filter(|variation| variation.merges_often) {
            match variation.dice(3, *step).below(24) {
                0 | 1 => run.back_up()?,
                2 if !run.backups.is_empty() => run.delete_backup()?,
                _ => {}
            }
        }
    }
    run.dice = Dice::new(scenario.seed, u32::MAX);
    run.finish()?;
    run.count_states();
    Ok(run.coverage)
}

impl<'s> Run<'s> {
    fn new(scenario: &'s Scenario) -> Self {
        let mut dice = Dice::new(scenario.seed, 0);
        Run::with_sizes(scenario, draw_sizes(&mut dice), 1, dice)
    }

    /// A merge cannot cut its inputs below a block, and the reserve assumes that this is a small part of a segment. So large blocks come
    /// with the shipped size of segments.
    fn near_quota(scenario: &'s Scenario) -> Self {
        let mut dice = Dice::new(scenario.seed, 0);
        match draw_sizes(&mut dice) {
            sizes if scenario.is_plain || sizes.block_bytes < Sizes::default().block_bytes => {
                Run::with_sizes(scenario, sizes, 1, dice)
            }
            _ => Run::with_sizes(scenario, Sizes::default(), dice.pick([2, 4, 8]), dice),
        }
    }

    fn with_sizes(scenario: &'s Scenario, sizes: Sizes, scale: u64, mut dice: Dice) -> Self {
        let timeline = Timeline::new();
        let mut options = RegionOptions {
            seed: scenario.seed,
            partitions: dice.pick([1, 3]),
            is_paced: true,
            cache: Some(Cache::new(dice.pick([0, 20_000, usize::MAX]), sizes)),
            ..RegionOptions::default()
        };
        options.clock.start = timeline.now();
        // The reserve is calculated for steps of the usual size.
        let variation = Variation::draw(scenario).map(|variation| Variation {
            has_low_limits: false,
            is_shared: false,
            has_wrong_reads: false,
            has_late_writes: false,
            has_outside_readers: false,
            has_remote_clients: false,
            is_host_fixed: true,
            ..variation
        });
        Run {
            scenario,
            node: Node::varied(options.clone(), Some(scale * (100_000 + dice.below(150_000))), None),
            backups: Vec::new(),
            variation,
            probes: Variation::start_probes(variation, sizes.segment_bytes),
            options,
            dice,
            timeline,
            items: BTreeMap::new(),
            obsolete: Vec::new(),
            spacing: 0,
            scale,
            coverage: Coverage::default(),
        }
    }

    fn step(&mut self) -> Checked {
        let pause_ms = self.dice.pick([0, 10, 2_000]);
        self.pass(pause_ms);
        let crash_after = self.dice.one_in(6).then(|| self.dice.below(24));
        let count = 1 + self.dice.below(8);
        let writes = match self.dice.below(40) {
            0 => return self.reopen(Writes::new()),
            1 => return self.run_job(Job::Compact, crash_after),
            2..4 => return self.pass_day(crash_after),
            4..12 => self.deletes(count),
            12..15 => self.deletes(count).into_iter().chain(self.puts(2)).collect(),
            _ => self.puts(count),
        };
        // Later requests then meet the reclamation that an earlier one has started.
        self.spacing = Dice::new(!self.scenario.seed, self.obsolete.len() as u32).pick([0, 0, 3, 12]);
        self.write(writes, crash_after).map(drop)
    }

    /// Both ways out of a full storage work, and what was deleted leaves it.
    fn finish(&mut self) -> Checked {
        while !self.backups.is_empty() {
            self.delete_backup()?;
        }
        while self.accepts_put()? {}
        if self.dice.one_in(2) {
            self.node.storage.quota = self.node.storage.quota.map(|quota| 2 * quota);
            self.run_job(Job::Probe, None)?;
            ensure!(!self.node.is_full(), "a probe misses new space", "twice the quota");
            self.coverage.hit("quota raised");
        } else {
            // With the shipped sizes, a merge may put all items into one segment, and the reserve then covers a copy of them.
            let kept = self.items.len() / if self.scale > 1 { 4 } else { 2 };
            while self.items.len() > kept {
                let deletes = self.deletes(8);
                self.write(deletes, None)?;
            }
            self.coverage.hit("space freed by deletes");
        }
        ensure!(
            self.accepts_put()?,
            "writes do not resume",
            "{} items",
            self.items.len()
        );
        self.check_erasure()?;
        self.node.storage.check_leaks(&self.node.database.journal.inventory)?;
        self.reopen(Writes::new())?;
        self.node.verify()
    }

    fn count_states(&mut self) {
        count_states(&self.probes, &mut self.coverage);
    }

    fn check_erasure(&mut self) -> Checked {
        let deletes = self.deletes(2);
        self.write(deletes, None)?;
        let was_stored = self.stored_obsolete().is_some();
        for _ in 0..30 {
            self.pass_day(None)?;
        }
        let left = self.stored_obsolete();
        ensure!(left.is_none(), "deleted data is stored after 30 days", "{left:?}");
        self.coverage.hit_if(was_stored, "deleted data erased by a cleanup");
        Ok(())
    }

    fn stored_obsolete(&self) -> Option<String> {
        let erasable = (self.obsolete.iter()).filter(|payload| !self.backups.iter().any(|backup| backup.has(payload)));
        self.node.storage.find(erasable, MARKER_BYTES)
    }

    fn accepts_put(&mut self) -> Checked<bool> {
        self.pass(2_000);
        let put = self.puts(1);
        self.write(put, None)
    }

    fn puts(&mut self, count: u64) -> Writes {
        let (dice, scale) = (&mut self.dice, self.scale);
        let put = |_| {
            // Random letters survive compression, so that they can be searched for.
            let length = MARKER_BYTES as u64 + dice.below(scale * 1_500);
            let payload = (0..length).map(|_| char::from(b'a' + dice.below(26) as u8)).collect();
            (dice.below(KEYS).to_string(), Some(payload))
        };
        (0..count).map(put).collect()
    }

    fn deletes(&mut self, count: u64) -> Writes {
        let delete = |_| Some((self.dice.choose(self.items.keys())?.clone(), None));
        (0..count).filter_map(delete).collect()
    }

    /// Sends a burst of writes. Returns whether all were acknowledged.
    fn write(&mut self, writes: Writes, crash_after: Option<u64>) -> Checked<bool> {
        let requests: Vec<_> = (writes.iter())
            .map(|(key, payload)| request(key, payload.as_deref()))
            .collect();
        let was_full = self.node.is_full();
        let Some(responses) = self.execute(&requests, crash_after)? else {
            return self.reopen(writes).map(|()| false);
        };
        for ((key, payload), response) in writes.into_iter().zip(&responses) {
            (self.scenario).log(|| format!("  {key} = {:?}: {response:?}", payload.as_ref().map(String::len)));
            match response {
                Ok(_) => {
                    (self.coverage).hit_if(was_full && payload.is_none(), "delete in a full storage");
                    self.apply(key, payload);
                }
                Err(Error::ServiceUnavailable(Unavailable::Full { .. })) if payload.is_some() => {
                    self.coverage.hit("put rejected by a full storage");
                }
                // Deleting an item that a backup has frees nothing.
                Err(Error::ServiceUnavailable(Unavailable::Full { .. })) if !self.backups.is_empty() => {
                    self.coverage
                        .hit("delete rejected by a storage that is full of backups");
                }
                Err(error) => return Err(finding!("a write fails in a working storage", "{key}: {error}")),
            }
        }
        Ok(responses.iter().all(Result::is_ok))
    }

    fn apply(&mut self, key: String, payload: Option<String>) {
        self.obsolete.extend(match payload {
            Some(payload) => self.items.insert(key, payload),
            None => self.items.remove(&key),
        });
    }

    /// Sends requests, and performs storage actions until none is left. Returns `None` if the process is to crash before that.
    fn execute(&mut self, requests: &[(Operation, Value)], crash_after: Option<u64>) -> Checked<Option<Vec<Response>>> {
        let (mut responses, mut pending) = (BTreeMap::new(), BTreeMap::new());
        let mut unsent = requests.iter().enumerate().peekable();
        for action in 0..crash_after.map_or(ACTIONS_MAX, |actions| actions * (1 + self.spacing / 3)) {
            while let Some((at, (operation, body))) = unsent.next_if(|(at, _)| *at as u64 * self.spacing <= action) {
                match client::send(&mut self.node.database.region, self.timeline.now(), *operation, body) {
                    Sent::Done(response) => drop(responses.insert(at, response)),
                    Sent::Pending(ticket) => drop(pending.insert(ticket, at)),
                }
                (self.coverage).hit_if(self.node.database.is_holding(), "write that waits for the reserve");
            }
            let gate = &self.node.database.region.executor.gate;
            let is_concurrent = gate.admitted.memory > 0 && gate.limits.is_some_and(|limits| limits.admits_deletions);
            self.coverage.hit_if(is_concurrent, "delete during a reclamation");
            let is_busy = self.node.step(&mut self.coverage)?;
            ensure!(
                !self.node.has_outage(),
                "a full storage causes an outage",
                "{} items",
                self.items.len()
            );
            while let Some((ticket, result)) = self.node.database.region.next_completion() {
                responses.extend(pending.remove(&ticket).map(|at| (at, client::decode(result))));
            }
            if !is_busy && unsent.peek().is_none() {
                ensure!(pending.is_empty(), "a request hangs", "{pending:?}");
                ensure!(self.node.database.is_saved(), "a commit hangs", "{responses:?}");
                return Ok(Some(responses.into_values().collect()));
            }
        }
        ensure!(crash_after.is_some(), "background work does not end", "{pending:?}");
        Ok(None)
    }

    fn run_job(&mut self, job: Job, crash_after: Option<u64>) -> Checked {
        self.scenario.log(|| format!("  {job:?}"));
        self.node.database.request(job)?;
        if self.execute(&[], crash_after)?.is_none() {
            self.coverage.hit_if(job == Job::Cleanup, "crash during a cleanup");
            self.reopen(Writes::new())?;
        }
        Ok(())
    }

    fn pass(&mut self, ms: u64) {
        self.timeline.advance_to(self.timeline.now() + Span::from_ms(ms));
        self.node.database.region.step(self.timeline.now());
    }

    fn is_cleanup_due(&self) -> bool {
        (self.node.database.cleanup_due()).is_some_and(|due| due <= self.timeline.now())
    }

    fn pass_day(&mut self, crash_after: Option<u64>) -> Checked {
        self.pass(DAY_MS);
        if self.is_cleanup_due() {
            self.coverage.hit_if(self.node.is_full(), "cleanup in a full storage");
            self.run_job(Job::Cleanup, crash_after)?;
        }
        Ok(())
    }

    /// Crashes and reopens. The table must have the acknowledged items, with any of the writes `in_doubt`.
    fn reopen(&mut self, in_doubt: Writes) -> Checked {
        self.scenario.log(|| "  crash".to_owned());
        let is_released = self.node.database.needs_space() && self.node.storage.reserve == 0;
        self.coverage.hit_if(is_released, "crash while the reserve is released");
        self.node.crash(&mut self.dice, &mut self.coverage);
        self.node.ownership = self.dice.pick([Ownership::Locked, Ownership::Fenced]);
        self.options.clock.start = self.timeline.now();
        self.node.reopen(self.options.clone())?;
        let found = payloads(&self.node.probe().scan(TABLE, None)?);
        for (key, payload) in in_doubt {
            if found.get(&key) == payload.as_ref() {
                self.apply(key, payload);
            }
        }
        check_items(&found, &self.items)
    }
}

fn draw_sizes(dice: &mut Dice) -> Sizes {
    Sizes {
        block_bytes: dice.pick([1_024, 4_096]),
        segment_bytes: dice.pick([32 << 10, 128 << 10]),
    }
}

/// The payload of each key.
pub(super) fn payloads(items: &[Value]) -> BTreeMap<String, String> {
    let string = |value: &Value| value["S"].as_str().unwrap_or_default().to_owned();
    items
        .iter()
        .map(|item| (string(&item["pk"]), string(&item["payload"])))
        .collect()
}

pub(super) fn request(key: &str, payload: Option<&str>) -> (Operation, Value) {
    let Some(payload) = payload else {
        return (
            Operation::DeleteItem,
            json!({"TableName": TABLE, "Key": {"pk": {"S": key}}}),
        );
    };
    let item = json!({"pk": {"S": key}, "group": {"S": payload[..1]}, "payload": {"S": payload}});
    (Operation::PutItem, json!({"TableName": TABLE, "Item": item}))
}

pub(super) fn definition(has_index: bool) -> Value {
    let attribute = |name| json!({"AttributeName": name, "AttributeType": "S"});
    let key = |name| json!([{"AttributeName": name, "KeyType": "HASH"}]);
    let mut table = json!({
        "TableName": TABLE,
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [attribute("pk")],
        "KeySchema": key("pk"),
    });
    if has_index {
        table["AttributeDefinitions"] = json!([attribute("pk"), attribute("group")]);
        table["GlobalSecondaryIndexes"] =
            json!([{"IndexName": "ByGroup", "KeySchema": key("group"), "Projection": {"ProjectionType": "ALL"}}]);
    }
    table
}
