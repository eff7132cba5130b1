//! Several instances of a shared store. Each executes requests on an engine of its own, and their checkpoints overlap each other's commits.
//!
//! An instance follows `rounds.ts` and `committer.ts` in `pkg-config/src/database/shared-log`. A slot is created atomically here.

mod compaction;
mod store;

use super::client::{self, Response, Sent};
use super::contents;
use super::dice::Dice;
use super::quota::{DAY_MS, MARKER_BYTES, TABLE, Writes, definition, payloads, request};
use super::report::{Checked, Coverage, Scenario, ensure, finding};
use super::single_table::{Items, StorageAudit, check_items};
use super::timeline::Timeline;
use super::variation::{Variation, count_states};
use crate::database::{Job, Shortage};
use crate::persistence::Mode;
use crate::probe::{reached, unrecorded};
use crate::region::RegionOptions;
use crate::request::Operation;
use crate::runs::{Cache, Sizes};
use crate::time::Span;
use compaction::Compaction;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use store::{Engine, Store};

const INSTANCES: usize = 3;
const BACKUPS_MAX: usize = 3;
const STEPS_MAX: u64 = 2_000;

#[derive(Default)]
struct Instance {
    /// The engine that executes its requests.
    current: Option<Engine>,
    /// A replaced one, which continues its checkpoint.
    replaced: Option<Engine>,
}

impl Instance {
    fn checkpointing(&mut self) -> Option<&mut Engine> {
        (self.current.iter_mut().chain(&mut self.replaced)).find(|engine| engine.is_checkpointing())
    }
}

/// What a commit does besides storing its requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Purpose {
    Write,
    /// It starts a checkpoint, unless its instance is running one.
    Checkpoint,
    /// A root takes the place of its batch, as in a full store.
    Rewrite,
    /// It takes the next step of the compaction.
    Compaction,
}

/// A write that has replaced an item of its engine's overlay.
struct Replacement {
    instance: usize,
    is_deletion: bool,
    /// A root with one of these batches has that item, and precedes the write.
    batches: std::ops::Range<u64>,
}

struct Run<'s> {
    scenario: &'s Scenario,
    options: RegionOptions,
    cache_bytes: usize,
    keys: u64,
    dice: Dice,
    timeline: Timeline,
    store: Store,
    instances: [Instance; INSTANCES],
    compaction: Option<Compaction>,
    /// Set while the store is full.
    shortage: Option<Shortage>,
    items: Items,
    /// Oldest first, each with its ARN.
    backups: Vec<(Value, Items)>,
    /// The payloads that were deleted or overwritten.
    obsolete: Vec<String>,
    /// The batch of each item.
    written: BTreeMap<String, u64>,
    replacements: Vec<Replacement>,
    /// The instance that has written the newest root.
    checkpointer: usize,
    audit: StorageAudit,
    coverage: Coverage,
}

/// Runs a scenario.
///
/// # Errors
/// The first check that fails.
pub fn run_instances(scenario: &Scenario) -> Checked<Coverage> {
    let mut dice = Dice::new(scenario.seed, 0);
    let (block_bytes, segment_bytes) = dice.pick([(128, 1_024), (512, 4_096), (4_096, 2 << 20)]);
    let probes = Variation::start_probes(Variation::draw(scenario), segment_bytes);
    let mut run = Run {
        scenario,
        options: RegionOptions {
            seed: scenario.seed,
            partitions: dice.pick([1, 3]),
            is_paced: true,
            ..RegionOptions::default()
        },
        cache_bytes: dice.pick([0, 4_000, usize::MAX]),
        keys: dice.pick([12, 100]),
        timeline: Timeline::new(),
        store: Store::default(),
        instances: Default::default(),
        compaction: None,
        shortage: None,
        items: Items::new(),
        backups: Vec::new(),
        obsolete: Vec::new(),
        written: BTreeMap::new(),
        replacements: Vec::new(),
        checkpointer: 0,
        audit: StorageAudit::new(Sizes {
            block_bytes,
            segment_bytes,
        }),
        coverage: Coverage::default(),
        dice,
    };
    run.create_table()?;
    for step in &scenario.steps.0 {
        run.dice = Dice::new(scenario.seed, *step);
        scenario.log(|| format!("step {step}"));
        run.step()?;
        count_states(&probes, &mut run.coverage);
    }
    run.dice = Dice::new(scenario.seed, u32::MAX);
    run.finish()?;
    count_states(&probes, &mut run.coverage);
    Ok(run.coverage)
}

impl Run<'_> {
    fn create_table(&mut self) -> Checked {
        self.store.journal_divisor = self.dice.pick([1, 32, 128]);
        let mut table = definition(self.dice.one_in(2));
        // Its batches always need a replay. The records expire before the erasure at the end.
        if self.dice.one_in(6) {
            table["StreamSpecification"] = json!({"StreamEnabled": true, "StreamViewType": "KEYS_ONLY"});
        }
        self.commit(0, &[(Operation::CreateTable, table)], Purpose::Write)?;
        self.await_checkpoint(0)
    }

    fn step(&mut self) -> Checked {
        let (at, pause_ms) = (
            self.dice.below(INSTANCES as u64) as usize,
            self.dice.pick([0, 10, 2_000]),
        );
        self.pass(pause_ms);
        match self.dice.below(64) {
            0 | 1 => {
                let is_checkpointing = self.instances[at].checkpointing().is_some();
                self.coverage
                    .hit_if(is_checkpointing, "instance frozen during a checkpoint");
                self.instances[at] = Instance::default();
                Ok(())
            }
            2 | 3 => self.back_up(at),
            4 => self.write(at, Purpose::Rewrite),
            5..8 => self.read(at),
            8..16 => {
                let job = self.dice.pick([Job::Compact, Job::Cleanup]);
                self.compaction.get_or_insert_with(|| Compaction::new(job));
                self.continue_compaction(at)
            }
            16..20 => self.write(at, Purpose::Checkpoint),
            20..44 => self.write(at, Purpose::Write),
            _ => (0..self.dice.below(16)).try_for_each(|_| self.continue_checkpoint(at)),
        }
    }

    fn pass(&mut self, ms: u64) {
        self.timeline.advance_to(self.timeline.now() + Span::from_ms(ms));
    }

    /// Half of the keys are among the latest, which a running checkpoint is flushing.
    fn draw_writes(&mut self) -> Writes {
        let latest = (self.written.iter()).filter(|(_, batch)| **batch + 4 > self.store.batch);
        let (latest, dice): (Vec<_>, _) = (latest.map(|(key, _)| key).collect(), &mut self.dice);
        let count = 1 + dice.below(4);
        let write = |_| {
            let recent = dice.choose(&latest).filter(|_| dice.one_in(2));
            let key = recent.map_or_else(|| dice.below(self.keys).to_string(), |key| (*key).clone());
            let length = MARKER_BYTES as u64 + dice.below(200);
            let payload = (0..length).map(|_| char::from(b'a' + dice.below(26) as u8)).collect();
            (key, (!dice.one_in(4)).then_some(payload))
        };
        (0..count).map(write).collect()
    }

    fn write(&mut self, at: usize, purpose: Purpose) -> Checked {
        let writes = self.draw_writes();
        let requests: Vec<_> = (writes.iter())
            .map(|(key, payload)| request(key, payload.as_deref()))
            .collect();
        self.commit(at, &requests, purpose)?;
        let (batch, flushed) = (self.store.batch, self.store.storage.root().map_or(0, |root| root.batch));
        for (key, payload) in writes {
            let is_deletion = payload.is_none();
            let (old, written) = match payload {
                Some(payload) => (self.items.insert(key.clone(), payload), self.written.insert(key, batch)),
                None => (self.items.remove(&key), self.written.remove(&key)),
            };
            self.obsolete.extend(old);
            self.replacements
                .extend(written.filter(|written| *written > flushed).map(|written| Replacement {
                    instance: at,
                    is_deletion,
                    batches: written..batch,
                }));
        }
        Ok(())
    }

    fn back_up(&mut self, at: usize) -> Checked {
        if self.backups.len() >= BACKUPS_MAX {
            let body = json!({"BackupArn": self.backups[0].0});
            self.commit(at, &[(Operation::DeleteBackup, body)], Purpose::Write)?;
            self.backups.remove(0);
        }
        let body = json!({"TableName": TABLE, "BackupName": "backup"});
        for response in self.commit(at, &[(Operation::CreateBackup, body)], Purpose::Write)? {
            (self.backups).push((response["BackupDetails"]["BackupArn"].clone(), self.items.clone()));
        }
        self.check_storage()
    }

    /// Whatever way an engine has reached the end of the log, it has the items, and the right sums and indexes.
    fn read(&mut self, at: usize) -> Checked {
        let engine = self.take_engine(at, false)?;
        let (storage, database) = (&self.store.storage, &engine.database);
        let found = storage.probe(database.region.fork()).scan(TABLE, None)?;
        check_items(&payloads(&found), &self.items)?;
        for (table, rows) in database.journal.stored_rows() {
            unrecorded(|| contents::read_table(&storage.disk, table, rows))?;
        }
        self.instances[at].current = Some(engine);
        Ok(())
    }

    fn check_storage(&mut self) -> Checked {
        (self.audit.check(&self.store.storage, &self.items, self.backups.len())).map(drop)
    }

    /// The engine of an instance. It has caught up, unless it `may_be_behind`.
    fn take_engine(&mut self, at: usize, may_be_behind: bool) -> Checked<Engine> {
        let (store, instance, now) = (&mut self.store, &mut self.instances[at], self.timeline.now());
        let is_usable = |engine: &mut Engine| {
            engine.is_at_end(store) || may_be_behind && engine.is_valid && !engine.lacks_segments(store)
        };
        let mut engine = instance.current.take_if(is_usable);
        match instance.current.take() {
            Some(behind) if behind.is_checkpointing() => instance.replaced = Some(behind),
            Some(behind) => {
                engine = store.apply_in_place(behind, now)?;
                self.coverage.hit_if(engine.is_some(), "batches applied in place");
            }
            None => {}
        }
        let mut engine = match engine {
            Some(engine) => engine,
            None => self.open(at)?,
        };
        if self.shortage.is_some() {
            engine.database.limit_writes(u64::MAX, self.shortage);
        }
        engine.database.region.step(now);
        self.store.storage.disk.unstall(&mut engine.database.region);
        Ok(engine)
    }

    fn open(&mut self, at: usize) -> Checked<Engine> {
        let batch = self.store.storage.root().map_or(0, |root| root.batch);
        self.replacements.retain(|write| write.batches.end > batch);
        let follows = |is_deletion| {
            self.replacements.iter().any(|write| {
                let are_three = ![at, self.checkpointer].contains(&write.instance) && at != self.checkpointer;
                are_three && write.batches.contains(&batch) && write.is_deletion == is_deletion
            })
        };
        reached(
            "third instance opens a checkpoint that an overwrite has overlapped",
            || follows(false),
        );
        reached(
            "third instance opens a checkpoint that a deletion has overlapped",
            || follows(true),
        );
        let mut options = self.options.clone();
        options.clock.start = self.timeline.now();
        options.cache = Some(Cache::new(self.cache_bytes, self.audit.sizes));
        self.store.load(options)
    }

    /// Executes requests until they are committed. An engine that is behind loses its slot, and its successor repeats them.
    fn commit(&mut self, at: usize, requests: &[(Operation, Value)], purpose: Purpose) -> Checked<Vec<Value>> {
        let may_be_behind = self.dice.one_in(3);
        for may_be_behind in [may_be_behind, false, false] {
            let mut engine = self.take_engine(at, may_be_behind)?;
            let responses = self.execute(&mut engine, requests)?;
            let must_wait = purpose == Purpose::Rewrite || engine.database.has_backpressure();
            self.instances[at].current = Some(engine);
            if must_wait {
                self.await_checkpoint(at)?;
            }
            if self.try_commit(at, purpose)? {
                let responses: Result<_, _> = responses.into_iter().collect();
                return responses.map_err(|error| finding!("a write fails in a working storage", "{error}"));
            }
            let is_checkpointing = self.instances[at].checkpointing().is_some();
            self.coverage.hit_if(is_checkpointing, "slot lost during a checkpoint");
        }
        Err(finding!("a commit fails without a rival", "{purpose:?} of {at}"))
    }

    fn execute(&self, engine: &mut Engine, requests: &[(Operation, Value)]) -> Checked<Vec<Response>> {
        let region = &mut engine.database.region;
        let execute = |(operation, body): &(Operation, Value)| {
            let sent = client::send(region, self.timeline.now(), *operation, body);
            self.store.storage.disk.unstall(region);
            match sent {
                Sent::Done(response) => Ok(response),
                Sent::Pending(_) => (region.next_completion().map(|(_, result)| client::decode(result)))
                    .ok_or_else(|| finding!("a request hangs", "{operation:?} {body}")),
            }
        };
        requests.iter().map(execute).collect()
    }

    fn try_commit(&mut self, at: usize, purpose: Purpose) -> Checked<bool> {
        let may_checkpoint = self.instances[at].checkpointing().is_none();
        let Some(engine) = &mut self.instances[at].current else {
            return Ok(false);
        };
        if let Some(compaction) = self.compaction.as_mut().filter(|_| purpose == Purpose::Compaction) {
            engine.database.request(compaction.job())?;
            compaction.prepare(engine);
        } else if purpose == Purpose::Checkpoint && may_checkpoint {
            engine.database.request(Job::Checkpoint)?;
        }
        let rewrite = (purpose == Purpose::Rewrite).then_some(Job::Rewrite(Mode::Routine));
        engine.database.request(rewrite.unwrap_or(Job::Commit))?;
        engine.database.begin(may_checkpoint)?;
        engine.is_committed = None;
        engine.poll(&self.store)?;
        let root = self.store.storage.root();
        while engine.is_committed.is_none() {
            engine.step(&mut self.store, true)?;
        }
        if self.store.storage.root() != root {
            self.checkpointer = at;
        }
        // A commit without changes has no slot, so only the log can confirm it.
        engine.is_valid &= engine.is_at_end(&self.store);
        let (is_committed, batch) = (engine.is_valid, self.store.batch);
        (self.scenario).log(|| format!("  {at}: {purpose:?} at batch {batch}: {is_committed}"));
        self.note_progress(at);
        Ok(is_committed)
    }

    /// Performs one action of the instance's checkpoint, if it has one.
    fn continue_checkpoint(&mut self, at: usize) -> Checked {
        let root = self.store.storage.root();
        let Some(engine) = self.instances[at].checkpointing() else {
            return Ok(());
        };
        engine.step(&mut self.store, self.dice.one_in(2))?;
        let is_lost = !engine.is_checkpointing() && engine.progress.is_none();
        self.coverage.hit_if(is_lost, "checkpoint that loses to another");
        if self.store.storage.root() != root {
            (self.scenario).log(|| format!("  {at}: {:?}", engine.root));
            contents::check_merges(&engine.database.region)?;
            self.checkpointer = at;
            if self.shortage.is_none() && self.dice.one_in(2) {
                self.check_storage()?;
            }
        }
        self.note_progress(at);
        Ok(())
    }

    fn note_progress(&mut self, at: usize) {
        let Instance { current, replaced } = &mut self.instances[at];
        for engine in current.iter_mut().chain(replaced.iter_mut()) {
            let compaction = self.compaction.as_mut().filter(|own| own.running == Some(engine.epoch));
            if let Some((compaction, progress)) = compaction.zip(engine.progress.take()) {
                compaction.note(progress);
            }
        }
        replaced.take_if(|engine| !engine.is_checkpointing());
    }

    fn await_checkpoint(&mut self, at: usize) -> Checked {
        while self.instances[at].checkpointing().is_some() {
            self.continue_checkpoint(at)?;
        }
        Ok(())
    }

    /// Starts the next step of the compaction, after the one in progress.
    fn continue_compaction(&mut self, at: usize) -> Checked {
        for other in 0..INSTANCES {
            let epoch = self.instances[other].checkpointing().map(|engine| engine.epoch);
            if other == at || self.compaction.as_ref().is_some_and(|own| own.running == epoch) {
                self.await_checkpoint(other)?;
            }
        }
        let obsolete = self.erasable();
        let Some(compaction) = &mut self.compaction else {
            return Ok(());
        };
        if !compaction.has_begun() {
            compaction.obsolete = obsolete;
        }
        let is_last = compaction.job() == Job::Commit;
        self.commit(at, &[], Purpose::Compaction)?;
        if let Some(ended) = self.compaction.take_if(|_| is_last).filter(|ended| ended.is_erased) {
            let left = self.store.storage.find(&ended.obsolete, MARKER_BYTES);
            ensure!(left.is_none(), "a reported erasure leaves deleted data", "{left:?}");
            self.coverage.hit("erasure in a shared store");
        }
        Ok(())
    }

    fn erasable(&self) -> Vec<String> {
        let is_kept =
            |payload: &String| (self.backups.iter()).any(|(_, items)| items.values().any(|own| own == payload));
        self.obsolete
            .iter()
            .filter(|payload| !is_kept(payload))
            .cloned()
            .collect()
    }

    /// Runs a whole compaction or cleanup, on one instance or on any.
    fn compact(&mut self, job: Job) -> Checked {
        let instances = self.dice.pick([1, INSTANCES as u64]);
        self.compaction = Some(Compaction::new(job));
        for _ in 0..STEPS_MAX {
            let at = self.dice.below(instances) as usize;
            self.continue_compaction(at)?;
            if self.compaction.is_none() {
                return (0..INSTANCES).try_for_each(|at| self.await_checkpoint(at));
            }
        }
        Err(finding!("a compaction does not end", "{STEPS_MAX} steps"))
    }

    /// All instances end. A new one runs the cleanup if it is due after so many days.
    fn clean_up_after(&mut self, days: u64) -> Checked {
        self.instances = Default::default();
        self.pass(days * DAY_MS);
        let due = self.take_engine(0, false)?.database.cleanup_due();
        if due.is_some_and(|due| due <= self.timeline.now()) {
            self.compact(Job::Cleanup)?;
        }
        Ok(())
    }

    /// A full store skips the trees that share segments, and erases them once it has space. Then the store gets a key.
    fn finish(&mut self) -> Checked {
        (0..INSTANCES).try_for_each(|at| self.read(at))?;
        self.compaction = None;
        if self.dice.one_in(2) {
            self.back_up(0)?;
            let engine = self.take_engine(0, false)?;
            self.shortage = Some(Shortage {
                first_checkpoint: engine.database.journal.inventory.next_checkpoint(),
                margin: 0,
                is_paused: true,
                rejects: false,
            });
        }
        self.clean_up_after(28)?;
        if self.shortage.take().is_some() {
            let is_left = self.store.storage.find(&self.erasable(), MARKER_BYTES).is_some();
            self.coverage.hit_if(is_left, "erasure that waits for space");
            self.clean_up_after(1)?;
        }
        let left = self.store.storage.find(&self.erasable(), MARKER_BYTES);
        ensure!(left.is_none(), "an erasure is forgotten", "{left:?}");
        if self.dice.one_in(2) {
            let plaintext = self.store.storage.copy();
            (self.instances, self.store.has_key) = (Default::default(), true);
            self.compact(Job::Compact)?;
            self.store.storage.check_encrypted(&plaintext)?;
            self.coverage.hit("encryption of a shared store");
        }
        // Each checkpoint finds the leftovers of the attempts before it.
        for _ in 0..2 {
            self.commit(0, &[], Purpose::Checkpoint)?;
            self.await_checkpoint(0)?;
        }
        let engine = self.take_engine(0, false)?;
        self.store.storage.check_leaks(&engine.database.journal.inventory)?;
        self.check_storage()
    }
}
