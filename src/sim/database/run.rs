//! One run of the one-region simulator: it draws the steps, moves the clock, injects faults, and crashes and reopens the database.

mod attempts;
mod sequences;

use super::audit::Audit;
use super::client::{self, REQUEST_TIMEOUT, Response, Sent};
use super::control::{self, ControlRequest};
use super::data::{self, DataRequest};
use super::dice::Dice;
use super::forks::{self, Held};
use super::model::Model;
use super::node::{Node, VIOLATION, corrupt};
use super::register::WriteId;
use super::report::{Checked, Coverage, Scenario, ensure};
use super::storage::Recovered;
use super::timeline::{Tick, Timeline, Window};
use super::variation::{Variation, count_states};
use super::{outage, salvage, streams, subscriptions};
use crate::canary::put_in;
use crate::cluster::{Network, Purpose, Random, SWEEP_STEP, Ticket, paging};
use crate::database::{Job, Ownership};
use crate::limits::TOKEN_LIFE_MS;
use crate::persistence::Mode;
use crate::probe::{Probes, unrecorded};
use crate::region::{ClockStart, RegionOptions};
use crate::request::Operation;
use crate::runs::{Cache, Sizes};
use crate::sim::blows;
use crate::sim::plan::{Blow, NETWORKS};
use crate::time::{Span, Time};
use serde_json::Value;
use std::collections::BTreeMap;

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
const STEPS_PER_JUMP: usize = 100;
/// Each check that works on a copy of the storage follows one in so many steps.
const STEPS_PER_COPY: u64 = 150;

/// Runs a scenario against one region.
///
/// # Errors
/// The first check that fails.
pub fn run(scenario: &Scenario) -> Checked<Coverage> {
    let mut run = Run::new(scenario);
    let probes = Variation::start_probes(run.node.variation, run.profile.sizes.segment_bytes);
    let result = play(&mut run, &probes);
    if result.as_ref().is_err_and(|finding| finding.check == VIOLATION) {
        // An engine that stops itself must have stored nothing wrong.
        put_in(None);
        run.node.crash(&mut run.dice, &mut run.coverage);
        run.model.crash(run.node.stored);
        run.opened = run.timeline.tick();
        run.audit_storage(run.node.stored)?;
    }
    count_states(&probes, &mut run.coverage);
    result.map(|()| run.coverage)
}

fn play(run: &mut Run<'_>, probes: &Probes) -> Checked {
    let (scenario, variation) = (run.scenario, run.node.variation);
    run.node.has_slow_merges = run.profile.has_slow_loads;
    control::create_table(run)?;
    run.drain()?;
    for step in &scenario.steps.0 {
        run.dice = Dice::new(scenario.seed, *step);
        run.next_id = WriteId::from(*step) * 10;
        scenario.log(|| format!("step {step}"));
        match run.draw_sequence(*step) {
            Some(sequence) => sequence(run)?,
            None => run.step()?,
        }
        run.step_attempt(*step)?;
        // The consumer runs beside the steps, with random numbers of its own.
        let mut dice = Dice::new(!scenario.seed, *step);
        if dice.one_in(4) {
            subscriptions::consume(run, &mut dice)?;
        }
        if dice.one_in(run.profile.checkpoint_interval) {
            let compaction_interval = if variation.is_some_and(|own| own.merges_often) {
                2
            } else {
                16
            };
            let compacts = dice.one_in(compaction_interval);
            run.node.wanted = Some(if compacts { Job::Compact } else { Job::Checkpoint });
            if compacts && variation.is_some() && dice.one_in(3) {
                run.node.wanted = Some(Job::Cleanup);
                run.coverage.hit("cleanup");
            }
            while !dice.one_in(8) && run.node.step_checkpoint(&mut run.coverage)? {}
        }
        if let Some(mut dice) = variation.map(|variation| variation.dice(4, *step)) {
            let has_history = !run.node.database.region.catalog().recoveries().is_empty();
            match dice.below(STEPS_PER_COPY) {
                0 => salvage::check(run, &mut dice)?,
                2..4 if has_history => salvage::check(run, &mut dice)?,
                1 => unrecorded(|| streams::check_drop(run, &mut dice))?,
                4..40 => run.node.close_live_scans()?,
                40 => (run.node).check_encryption(&run.options, &mut dice, &mut run.coverage)?,
                _ => {}
            }
        }
        // A job that has stopped at a limit has progress to store, or to lose.
        if count_states(probes, &mut run.coverage) && variation.is_some() {
            match dice.below(16) {
                0 => run.restart()?,
                1..4 => run.request_checkpoint()?,
                _ => {}
            }
        }
    }
    run.dice = Dice::new(scenario.seed, u32::MAX);
    run.next_id = WriteId::from(u32::MAX);
    run.publish_attempt()?;
    run.finish()
}

/// The log of a run must not depend on its cache.
fn without_cache(options: &RegionOptions) -> RegionOptions {
    RegionOptions {
        cache: None,
        ..options.clone()
    }
}

type Action = fn(&mut Run<'_>) -> Checked;

/// The kinds of steps, with their usual weights.
const ACTIONS: [(Action, u64); 21] = [
    (data::read, 12),
    (data::batch_write, 4),
    (data::transact, 10),
    (data::retry_transaction, 5),
    (control::create_table, 1),
    (control::delete_table, 1),
    (control::toggle_index, 3),
    (control::toggle_stream, 3),
    (control::toggle_ttl, 2),
    (control::toggle_pitr, 3),
    (control::set_auto_scaling, 1),
    (control::back_up, 2),
    (control::restore, 2),
    (control::import, 1),
    (|run| run.split(), 4),
    (|run| run.inject_fault(), 4),
    (|run| run.fail_storage(), 1),
    (|run| run.request_checkpoint(), 4),
    (|run| run.wait(), 6),
    (|run| run.restart(), 3),
    (|run| run.settle(), 1),
];
const WRITE_WEIGHT: u64 = 40;
/// The further steps of a run with a [`Variation`].
const VARIED_ACTIONS: [(Action, u64); 3] = [
    (forks::hold, 4),
    (|run| run.await_token_expiry(), 1),
    (|run| run.await_retention_end(), 1),
];
/// Those of one that merges often.
const SHARING_ACTIONS: [(Action, u64); 2] = [(control::back_up, 8), (control::restore, 4)];

/// What stays the same during a run.
pub(super) struct Profile {
    actions: Vec<(Action, u64)>,
    concurrency: usize,
    /// The storage makes progress at one in so many opportunities.
    storage_slowness: u64,
    has_latency: bool,
    /// True if tables span several pages.
    pub has_large_items: bool,
    sizes: Sizes,
    cache_bytes: usize,
    /// True if a stall may last while the storage and the clients continue.
    has_slow_loads: bool,
    /// False if runs are compared across cache sizes. Only a virtual clock promises them the same order of events.
    may_be_paced: bool,
    /// A checkpoint is requested after one in so many steps, besides those that are drawn as steps.
    checkpoint_interval: u64,
}

impl Profile {
    fn draw(scenario: &Scenario, dice: &mut Dice) -> Self {
        let mut paging = Dice::new(!scenario.seed, 0);
        let (block_bytes, segment_bytes) = paging.pick([(1, 256), (128, 1_024), (512, 8_192), (8_192, 2 << 20)]);
        let (cache_bytes, has_slow_loads) = (paging.pick([0, 0, 4_000, usize::MAX]), paging.one_in(2));
        let mut actions = dice.vary(&ACTIONS);
        if let Some(variation) = Variation::draw(scenario) {
            let mut dice = variation.dice(3, 0);
            actions.extend(dice.vary(&VARIED_ACTIONS));
            actions.extend(SHARING_ACTIONS.into_iter().filter(|_| variation.merges_often));
            // A few kinds of step then outweigh the others.
            for (_, weight) in actions.iter_mut().filter(|(_, weight)| *weight > 2) {
                *weight += u64::from(dice.one_in(16)) * dice.below(100);
            }
        }
        actions.push((data::write, WRITE_WEIGHT));
        Profile {
            actions,
            concurrency: dice.pick([1, 2, 4, 8]),
            storage_slowness: dice.pick([1, 1, 2, 6]),
            has_latency: !dice.one_in(3),
            has_large_items: dice.one_in(24),
            sizes: Sizes {
                block_bytes,
                segment_bytes,
            },
            cache_bytes: scenario.cache_bytes.unwrap_or(cache_bytes),
            has_slow_loads: has_slow_loads && scenario.cache_bytes.is_none(),
            may_be_paced: scenario.cache_bytes.is_none(),
            checkpoint_interval: paging.pick([2, 5, 1_000]),
        }
    }

    fn options(&self, seed: u64, now: Time, dice: &mut Dice) -> RegionOptions {
        RegionOptions {
            seed,
            network: match self.has_latency {
                true => blows::network(dice.below(u64::from(NETWORKS)) as u32),
                false => Network::default(),
            },
            transient_states: dice.one_in(6),
            partitions: dice.pick([1, 1, 2, 3]),
            history_days: dice.one_in(5).then_some(1),
            throttling: dice.one_in(8) && !self.has_large_items,
            is_paced: dice.one_in(2) && self.may_be_paced,
            // A reopening can change it, as another release or `seed` does.
            numbers_by_date: !(seed ^ now.whole_ms()).is_multiple_of(4),
            split_bytes: (dice.one_in(8) && !self.has_large_items).then_some(1_000),
            clock: ClockStart {
                start: now,
                goes_on: false,
                ..ClockStart::default()
            },
            cache: Some(Cache::new(self.cache_bytes, self.sizes)),
            ..RegionOptions::default()
        }
    }
}

/// A request in flight, and what its response means for the model.
pub(super) enum Request {
    Data(DataRequest),
    Control(ControlRequest),
}

pub(super) struct Run<'s> {
    pub scenario: &'s Scenario,
    pub profile: Profile,
    pub options: RegionOptions,
    pub dice: Dice,
    pub timeline: Timeline,
    pub node: Node,
    pub model: Model,
    pub coverage: Coverage,
    /// The tick of the last reopen.
    pub opened: Tick,
    pub in_flight: BTreeMap<Ticket, (Request, Tick)>,
    pub held: Vec<Held>,
    next_id: WriteId,
    /// A second damaged disk in one process could lose data legitimately.
    has_damaged_disk: bool,
    /// How many of the next stored groups are followed by a trial recovery.
    trial_recoveries: u64,
    /// True while only backfills are awaited.
    is_settling: bool,
}

impl<'s> Run<'s> {
    fn new(scenario: &'s Scenario) -> Self {
        let mut dice = Dice::new(scenario.seed, 0);
        let timeline = Timeline::new();
        let profile = Profile::draw(scenario, &mut dice);
        let options = profile.options(scenario.seed, timeline.now(), &mut dice);
        scenario.log(|| format!("open {:?}", without_cache(&options)));
        Run {
            scenario,
            profile,
            node: Node::varied(options.clone(), None, Variation::draw(scenario)),
            held: Vec::new(),
            options,
            dice,
            timeline,
            model: Model::default(),
            coverage: Coverage::default(),
            opened: 0,
            in_flight: BTreeMap::new(),
            next_id: 0,
            has_damaged_disk: false,
            trial_recoveries: 0,
            is_settling: false,
        }
    }

    pub fn new_id(&mut self) -> WriteId {
        self.next_id += 1;
        self.next_id
    }

    pub fn has_similar_indexes(&self) -> bool {
        self.node
            .variation
            .is_some_and(|variation| variation.has_similar_indexes)
    }

    fn log(&self, line: impl FnOnce() -> String) {
        self.scenario.log(|| format!("  {:?} {}", self.timeline.now(), line()));
    }

    fn step(&mut self) -> Checked {
        if self.model.existing().next().is_none() {
            self.await_responses(0)?;
            control::create_table(self)?;
        }
        if let Some(action) = self.dice.weighted(&self.profile.actions) {
            action(self)?;
        }
        self.drive_storage()?;
        self.await_responses(self.profile.concurrency - 1)?;
        let pause_us = self.dice.pick([0, 0, 1_000, 20_000, 400_000]);
        let pause = Span::from_micros(self.dice.below(pause_us));
        self.pass(pause)
    }

    /// Sends a request that was invoked at `tick`.
    pub fn send(&mut self, tick: Tick, operation: Operation, body: &Value, request: Request) -> Checked {
        self.log(|| format!("tick {tick}: {operation:?} {:.600}", body.to_string()));
        match client::send(&mut self.node.database.region, self.timeline.now(), operation, body) {
            Sent::Done(response) => self.receive(request, tick, response)?,
            Sent::Pending(ticket) => {
                self.in_flight.insert(ticket, (request, tick));
                return self.collect_after(Some(ticket));
            }
        }
        self.collect()
    }

    fn receive(&mut self, request: Request, invoked: Tick, response: Response) -> Checked {
        let window = Window {
            start: invoked,
            end: self.timeline.tick(),
        };
        self.log(|| match &response {
            Ok(body) => format!("{window:?}: {:.200}", body.to_string()),
            Err(error) => format!("{window:?}: {error}"),
        });
        match request {
            Request::Data(request) => data::receive(self, request, window, &response),
            Request::Control(request) => control::receive(self, request, window, &response),
        }
    }

    /// Completes a stall.
    fn load(&mut self) {
        // A request would fail, whereas a backfill or a sweep has to read again.
        let was_stalled = match self.in_flight.is_empty() && self.is_settling {
            true => self.node.with_wrong_read(Node::unstall),
            false => self.node.unstall(),
        };
        self.coverage.hit_if(was_stalled, "stall");
    }

    fn collect(&mut self) -> Checked {
        self.collect_after(None)
    }

    /// Receives the responses that are ready. That of `sent` comes first, as it does if no stall delays it.
    fn collect_after(&mut self, sent: Option<Ticket>) -> Checked {
        if !self.profile.has_slow_loads {
            self.load();
        }
        self.coverage.hit_if(
            !self.node.database.region.scheduler.is_empty(),
            "request during a stall",
        );
        let mut completions: Vec<_> = std::iter::from_fn(|| self.node.database.region.next_completion()).collect();
        completions.sort_by_key(|(ticket, _)| Some(*ticket) != sent);
        for (ticket, result) in completions {
            if let Some((request, invoked)) = self.in_flight.remove(&ticket) {
                self.receive(request, invoked, client::decode(result))?;
            }
        }
        Ok(())
    }

    /// Gives the storage an opportunity to complete a write, and the writer one to begin the next.
    fn drive_storage(&mut self) -> Checked {
        let slowness = self.profile.storage_slowness;
        if self.dice.one_in(slowness) {
            self.node.begin_commit(self.timeline.tick(), &mut self.coverage)?;
        }
        if self.dice.one_in(slowness) {
            let was_writing = self.node.is_writing();
            self.node
                .finish_commit(self.timeline.tick(), &mut self.dice, &mut self.coverage)?;
            if was_writing && !self.node.is_writing() && self.trial_recoveries > 0 {
                self.trial_recoveries -= 1;
                self.try_recovery()?;
            }
            if self.dice.one_in(2) {
                self.node.step_checkpoint(&mut self.coverage)?;
            }
        }
        Ok(())
    }

    /// A change of the cluster or of a table takes several groups to complete. A crash between them is rare by chance alone.
    pub fn watch_next_groups(&mut self) {
        if !self.node.database.region.cluster().network().is_instant() && self.dice.one_in(3) {
            self.trial_recoveries = 3;
        }
    }

    /// Checks what a crash would leave now, and continues without one.
    fn try_recovery(&mut self) -> Checked {
        self.log(|| format!("trial recovery at tick {}", self.node.stored));
        let (model, opened) = (self.model.clone(), self.opened);
        self.model.crash(self.node.stored);
        self.opened = self.timeline.tick();
        self.audit_storage(self.node.stored)?;
        (self.model, self.opened) = (model, opened);
        Ok(())
    }

    fn advance_to(&mut self, time: Time) -> Checked {
        // The model dates each request by the timeline, so the region's clock must not fall behind it.
        let moves = time > self.timeline.now();
        if moves {
            self.load();
            self.collect()?;
        }
        // Time passes while a job loads, and a single load must not take a whole jump.
        for _ in 0..STEPS_PER_JUMP {
            let region = &mut self.node.database.region;
            let may_be_concurrent = self.options.is_paced && region.cluster().network().is_instant();
            let next = region.next_deadline().map(|next| next.max(region.now() + SWEEP_STEP));
            let Some(next) = next.filter(|next| moves && may_be_concurrent && *next < time) else {
                break;
            };
            region.step(next);
            self.load();
        }
        self.timeline.advance_to(time);
        self.node.database.region.step(self.timeline.now());
        if moves {
            self.load();
        }
        self.collect()?;
        self.drive_storage()
    }

    /// Lets time pass: event by event while requests are in flight, then in one jump.
    fn pass(&mut self, span: Span) -> Checked {
        let end = self.timeline.now() + span;
        while (span > Span::ZERO || !self.node.database.region.needs_blocks()) && !self.in_flight.is_empty() {
            self.load();
            self.collect()?;
            match self
                .node
                .database
                .region
                .next_deadline()
                .filter(|next| *next < end && !self.in_flight.is_empty())
            {
                Some(next) => self.advance_to(next)?,
                None => break,
            }
        }
        self.advance_to(end)
    }

    /// Waits until at most so many requests are in flight. Faults that block them are healed after a while.
    fn await_responses(&mut self, in_flight_max: usize) -> Checked {
        let start = self.timeline.now();
        let mut heal_at = Some(start + Span::from_ms(20_000));
        while self.in_flight.len() > in_flight_max {
            if self.node.database.region.needs_blocks() {
                self.load();
                self.collect()?;
                continue;
            }
            let next = self.node.database.region.next_deadline().unwrap_or(Time::MAX);
            if heal_at.take_if(|at| next > *at).is_some() {
                self.heal()?;
                continue;
            }
            ensure!(
                next < start + REQUEST_TIMEOUT,
                "a request hangs",
                "invoked at ticks {:?}",
                self.in_flight.values().map(|(_, tick)| tick).collect::<Vec<_>>()
            );
            self.advance_to(next)?;
        }
        Ok(())
    }

    fn drain(&mut self) -> Checked {
        self.await_responses(0)
    }

    fn heal(&mut self) -> Checked {
        self.log(|| "heal".to_owned());
        self.node.is_failing = false;
        blows::mend(self.node.database.region.cluster_mut(), self.options.network);
        self.advance_to(self.timeline.now())
    }

    fn flush(&mut self) -> Checked {
        self.node.is_failing = false;
        (self.node).flush(self.timeline.tick(), &mut self.dice, &mut self.coverage)
    }

    fn split(&mut self) -> Checked {
        if let Some(partition) = self.dice.partition(self.node.database.region.cluster()) {
            let is_split = self.node.database.region.cluster_mut().split(partition).is_ok();
            self.log(|| format!("split {partition:?}: {is_split}"));
            self.coverage.hit_if(is_split, "split");
            self.watch_next_groups();
        }
        self.advance_to(self.timeline.now())
    }

    fn inject_fault(&mut self) -> Checked {
        let blow = Blow::draw(&mut Random::new(self.dice.below(u64::MAX), Purpose::Faults));
        let is_second_damage = matches!(blow, Blow::Corrupt(_)) && std::mem::replace(&mut self.has_damaged_disk, true);
        let Some(partition) = self
            .dice
            .partition(self.node.database.region.cluster())
            .filter(|_| !is_second_damage)
        else {
            return Ok(());
        };
        self.log(|| format!("{blow:?} in {partition:?}"));
        let wait = blows::strike(self.node.database.region.cluster_mut(), partition, blow);
        self.pass(wait)
    }

    fn fail_storage(&mut self) -> Checked {
        if self.node.is_in_attempt() {
            return self.fail_staged_checkpoint();
        }
        // The host of a shared store replaces its database after a failure.
        if self.node.is_shared() {
            return self.restart();
        }
        if self.dice.one_in(2) {
            // By chance alone, few outages meet a checkpoint.
            self.node.wanted = Some(
                self.dice
                    .pick([Job::Checkpoint, Job::Compact, Job::Rewrite(Mode::Routine)]),
            );
            data::write(self)?;
            self.drive_storage()?;
            while !self.dice.one_in(3) && self.node.step_checkpoint(&mut self.coverage)? {}
        }
        self.open_live_scans(6, 4)?;
        self.log(|| "the storage fails".to_owned());
        self.node.is_failing = true;
        self.node.step_checkpoint(&mut self.coverage)?;
        for _ in 0..self.dice.below(4) {
            data::write(self)?;
            let pause = Span::from_ms(self.dice.below(100));
            self.pass(pause)?;
        }
        outage::check(self)?;
        self.open_live_scans(7, 1)?;
        if self.dice.one_in(3) {
            return self.restart();
        }
        self.node.is_failing = false;
        Ok(())
    }

    /// At one in so many calls. They wait for blocks, so the run then depends on its cache.
    fn open_live_scans(&mut self, purpose: u64, times: u64) -> Checked {
        let Some(variation) = self.node.variation.filter(|_| self.scenario.cache_bytes.is_none()) else {
            return Ok(());
        };
        let mut dice = variation.dice(purpose, self.next_id as u32);
        if dice.one_in(times) {
            self.node.open_live_scans(&mut dice)?;
        }
        Ok(())
    }

    fn request_checkpoint(&mut self) -> Checked {
        self.node.wanted.get_or_insert(Job::Checkpoint);
        Ok(())
    }

    fn wait(&mut self) -> Checked {
        let waits_ms = [
            (1_500, 24),
            (12_000, 12),
            (8 * MINUTE_MS, 6),
            (HOUR_MS, 3),
            (9 * HOUR_MS, 1),
            (48 * HOUR_MS, 1),
        ];
        let longest_ms = self.dice.weighted(&waits_ms).unwrap_or(0);
        if longest_ms > MINUTE_MS {
            // A cluster with faults sends heartbeats for as long as the wait lasts.
            self.heal()?;
        }
        let wait = Span::from_ms(self.dice.below(longest_ms));
        self.log(|| format!("wait {wait:?}"));
        self.pass(wait)
    }

    /// Waits until an event has this age, and then takes a checkpoint, which drops what has expired. Returns false if it is older.
    fn await_age(&mut self, event: Tick, age: Span) -> Checked<bool> {
        self.heal()?;
        self.drain()?;
        let present = self.timeline.age(event);
        if present >= age {
            return Ok(false);
        }
        self.pass(Span::from_micros(age.micros() - present.micros()))?;
        self.node.wanted = Some(Job::Checkpoint);
        data::write(self)?;
        self.drain()?;
        self.flush()?;
        while self.node.step_checkpoint(&mut self.coverage)? {}
        Ok(true)
    }

    /// Retries the latest transaction in the last seconds of its token.
    fn await_token_expiry(&mut self) -> Checked {
        let Some(sent) = data::latest_token(self) else {
            return Ok(());
        };
        if self.await_age(sent, Span::from_ms(TOKEN_LIFE_MS - 20_000))? {
            data::retry_one_of(self, 1, Span::from_ms(TOKEN_LIFE_MS - 15_000))?;
            self.drain()?;
        }
        Ok(())
    }

    /// Audits the streams and the PITR history in the last minutes in which they have an event.
    fn await_retention_end(&mut self) -> Checked {
        let event = self.dice.below(self.timeline.tick() as u64) as Tick;
        if self.await_age(event, Span::from_ms(24 * HOUR_MS - 3 * MINUTE_MS))? {
            self.coverage.hit("audit just before the retention period ends");
            self.settle()?;
        }
        Ok(())
    }

    /// Replaces the process: by a crash, by a clean shutdown, or by restoring a snapshot. The options may change.
    fn restart(&mut self) -> Checked {
        forks::release(self)?;

        // By chance alone, few crashes meet a root or a batch.
        let delays_root = self.node.has_late_writes() && self.dice.one_in(3);
        if delays_root {
            self.node.approach_root(&mut self.coverage)?;
        }
        if self.node.has_late_writes() && self.dice.one_in(2) {
            data::write(self)?;
            self.node.begin_commit(self.timeline.tick(), &mut self.coverage)?;
        }
        let is_snapshot = self.dice.one_in(6);
        let tick = self.timeline.tick();
        if !is_snapshot {
            if self.dice.one_in(3) {
                self.flush()?;
            }
            self.node.crash(&mut self.dice, &mut self.coverage);
        }
        self.reopen(tick, is_snapshot, delays_root)
    }

    /// Starts the next process, and audits what it finds.
    fn reopen(&mut self, tick: Tick, is_snapshot: bool, delays_root: bool) -> Checked {
        (self.coverage).hit_if(!self.in_flight.is_empty(), "restart with requests in flight");
        self.in_flight.clear();
        self.has_damaged_disk = false;
        let gap_ms = self.dice.pick([1, 50, 3_000, 20_000, 2 * HOUR_MS]);
        let gap = Span::from_micros(1 + self.dice.below(gap_ms * 1000));
        if self.dice.one_in(6) {
            self.timeline.set_back(gap);
            self.coverage.hit("clock set back");
        } else {
            self.timeline.advance_to(self.timeline.now() + gap);
        }
        if self.dice.one_in(2) {
            self.options = (self.profile).options(self.scenario.seed, self.timeline.now(), &mut self.dice);
        }
        if self.node.variation.is_some() {
            self.options.compresses = !self.dice.one_in(4);
        }
        self.options.clock.start = self.timeline.now();
        self.node.ownership = self
            .dice
            .pick([Ownership::Locked, Ownership::Locked, Ownership::Fenced]);
        if delays_root {
            self.node.ownership = Ownership::Fenced;
        }
        if is_snapshot {
            (self.node).restore_snapshot(self.options.clone(), tick, &mut self.coverage)?;
            self.coverage.hit("snapshot restored");
        } else {
            self.node.reopen(self.options.clone())?;
        }
        let stored = self.node.stored;
        self.log(|| {
            format!(
                "reopen at tick {stored}, snapshot: {is_snapshot}, {:?}",
                without_cache(&self.options)
            )
        });
        self.model.crash(stored);
        if is_snapshot {
            self.model.restore_snapshot(stored);
        }
        self.opened = self.timeline.tick();
        self.audit_storage(stored)?;
        if is_snapshot {
            // Its checkpoint already has what the options add.
            self.node.stored = self.opened;
        }
        Ok(())
    }

    /// Checks what was recovered, on a second copy: the workload meets the first while it is still starting up.
    fn audit_storage(&mut self, stored: Tick) -> Checked {
        let recovered = self.recover()?;
        subscriptions::check(
            self,
            &mut self.node.probe_of(recovered.region.fork()),
            &recovered.journal.subscriptions,
        )?;
        let probe = self.node.probe_of(recovered.region);
        Audit::after_reopen(self, probe, stored).check()
    }

    /// Opens a copy of the storage, without latency.
    pub fn recover(&self) -> Checked<Recovered> {
        self.node.storage.recover(self.recovery_options()).map_err(corrupt)
    }

    pub fn recovery_options(&self) -> RegionOptions {
        let mut options = RegionOptions {
            network: Network::default(),
            is_paced: false,
            transient_states: false,
            ..self.options.clone()
        };
        options.clock.start = self.timeline.now();
        options
    }

    /// A paced backfill waits for checkpoints to store its output, and a jump in time takes none.
    fn complete_backfills(&mut self) -> Checked {
        let deadline = self.timeline.now() + Span::from_ms(10 * MINUTE_MS);
        // Without a lock, a large backfill waits for the first write of the process.
        let is_unclaimed = self.node.ownership == Ownership::Fenced && !self.node.has_claimed();
        let mut write_at = is_unclaimed.then(|| self.timeline.now() + Span::from_ms(MINUTE_MS));
        while paging::is_building(self.node.database.region.cluster()) {
            ensure!(self.timeline.now() < deadline, "a backfill hangs", "at {deadline:?}");
            if write_at.take_if(|at| self.timeline.now() >= *at).is_some() {
                control::touch(self)?;
                self.drain()?;
            }
            self.flush()?;
            while self.node.step_checkpoint(&mut self.coverage)? {}
            self.pass(Span::from_ms(100))?;
        }
        Ok(())
    }

    /// Heals all faults, lets background work finish, and checks everything.
    fn settle(&mut self) -> Checked {
        self.heal()?;
        self.drain()?;
        loop {
            self.is_settling = true;
            self.complete_backfills()?;
            self.is_settling = false;
            // End just before a TTL sweep, when the deletes of the previous one have reached all indexes and streams.
            let into_sweep = self.timeline.now().micros() % SWEEP_STEP.micros();
            self.pass(Span::from_micros(2 * MINUTE_MS * 1000 - into_sweep - 1_000))?;
            // A paced backfill copies one slice in each call. With transient states, its index is ACTIVE ten seconds after the last.
            while self.node.database.region.cluster().has_postponed() {
                self.pass(Span::from_micros(3 * SWEEP_STEP.micros()))?;
            }
            // With transient states, the backfill of a new index begins only during that jump.
            if !paging::is_building(self.node.database.region.cluster()) {
                break;
            }
        }
        self.log(|| "audit".to_owned());
        self.node.verify()?;
        let (probe, tick) = (self.node.probe(), self.timeline.tick());
        Audit::at_rest(self, probe, tick).check()
    }

    /// The final checks: of the running database, of what it stored, and of the storage's size once all retention periods have passed.
    fn finish(&mut self) -> Checked {
        self.settle()?;
        self.flush()?;
        self.restart()?;
        self.settle()?;
        let retention_ms = 25 * HOUR_MS + self.timeline.set_back_seconds() * 1000;
        self.pass(Span::from_ms(retention_ms))?;
        self.node.has_slow_merges = false;
        if let Some(variation) = &mut self.node.variation {
            (variation.has_wrong_reads, variation.has_outside_readers) = (false, false);
        }
        // One compaction may leave merges to the next. The node requests each with a change.
        for _ in 0..3 {
            self.flush()?;
            while self.node.step_checkpoint(&mut self.coverage)? {}
            self.node.wanted = Some(Job::Compact);
            control::touch(self)?;
            self.drain()?;
        }
        self.flush()?;
        while self.node.step_checkpoint(&mut self.coverage)? {}
        let (storage, inventory) = (&self.node.storage, &self.node.database.journal.inventory);
        if (self.node.variation).is_some_and(|variation| variation.has_low_limits || variation.is_shared) {
            return storage.check_unknown_segments(inventory);
        }
        storage.check_leaks(inventory)?;
        let probe = self.node.probe();
        super::audit::check_storage_size(self, probe)
    }
}
