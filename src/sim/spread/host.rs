//! Stands in for the Durable Objects of `pkg-config/src/integrations/cloudflare/object/spread`: it loads, drives, stores, crashes and erases shards.

use super::network::{Call, CallId, Caller, Event, Incarnation, LOST, Network, Reply, Wake};
use super::{Injection, Profile, RESTART_POINT, Scenario};
use crate::cluster::Ticket;
use crate::database::Job;
use crate::executor::Request;
use crate::persistence::Journal;
use crate::region::{ClockStart, Region, RegionOptions};
use crate::runs::{Cache, Round};
use crate::shard::{Input, Outgoing, Routing, Settings, Shard, ShardNumber};
use crate::sim::database::node::{Node, corrupt};
use crate::sim::database::report::{Checked, ensure, finding};
use crate::sim::database::storage::{Recording, Storage};
use crate::store::records::{self, Record, RecordWriter};
use crate::store::value::Encoding;
use crate::time::{Span, Time};
use serde::de::DeserializeOwned;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

pub const ROOT: ShardNumber = 0;
/// A run with more events for each action is in a livelock.
const EVENTS_MAX: u64 = 3_000;
const ALARM_MS_MAX: u64 = 8_000;

/// What may leave a shard once all earlier changes are stored.
enum Output {
    Message(Outgoing),
    Reply(CallId, Reply),
}

/// The state of a loaded object.
#[derive(Default)]
struct Process {
    incarnation: Incarnation,
    /// With the step that produced each.
    outputs: VecDeque<(usize, Output)>,
    pending: BTreeMap<Ticket, CallId>,
    /// The step of the last commit batch that was taken, and whether the shard was busy then.
    taken: Option<(usize, bool)>,
    awaits_storage: bool,
    round: Option<Rc<Round>>,
    timer: Option<Time>,
    routing_version: u64,
}

pub struct Object {
    node: Node,
    process: Option<Process>,
    /// Whether the shard was busy at its last stored commit.
    has_alarm: bool,
    /// False for an object that a message has created: it is kept only if that makes it a shard.
    is_original: bool,
    /// How far its clock is ahead.
    skew: Span,
    /// The first and the last hash that it has last served.
    pub range: Option<(u64, u64)>,
}

impl Object {
    fn shard(&self) -> Option<&Shard> {
        self.process.as_ref().and(self.node.database.region.shard.get())
    }

    pub fn is_busy(&self) -> bool {
        self.shard().map_or(self.has_alarm, Shard::is_busy)
    }

    pub fn routing(&self) -> Option<Routing> {
        self.shard()?.routing()
    }

    fn update_alarm(&mut self) {
        if let Some((step, is_busy)) = self.process.as_ref().and_then(|process| process.taken)
            && step <= self.node.stored
        {
            self.has_alarm = is_busy;
        }
    }
}

pub fn parse_hash(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok()
}

/// By the stored key of a sender, the number of its last index change that a shard has applied.
type AppliedChanges = BTreeMap<Vec<u8>, u64>;

fn applied_changes(shard: &Shard) -> AppliedChanges {
    state_entries(shard, b"s")
}

/// The entries of a shard's stored state whose keys start with `prefix`.
fn state_entries<T: DeserializeOwned + Default>(shard: &Shard, prefix: &[u8]) -> BTreeMap<Vec<u8>, T> {
    let (mut out, mut entries) = (RecordWriter::new(), BTreeMap::new());
    shard.state().write_all(&mut out);
    let read = records::read(&out.into_bytes(), Encoding::Tagged, &mut |record| {
        if let Record::ShardState(key, value) = record
            && key.starts_with(prefix)
        {
            entries.insert(key, postcard::from_bytes(&value).unwrap_or_default());
        }
        Ok(())
    });
    assert!(read.is_ok(), "the records of a shard's state can be read");
    entries
}

/// What the loaded shards know of one shard's revisions.
#[derive(Clone, Copy, Debug)]
pub struct Revisions {
    pub current: u64,
    /// Its revision at the last load after which it changed.
    pub loaded: u64,
    /// The highest that another shard has seen.
    pub seen: u64,
}

pub struct Host<'a> {
    pub network: Network<'a>,
    /// All objects that have storage.
    pub objects: BTreeMap<ShardNumber, Object>,
    /// The responses that clients have not taken yet.
    pub responses: BTreeMap<CallId, Reply>,
    /// For each shard, including erased ones.
    pub recordings: BTreeMap<ShardNumber, Rc<RefCell<Recording>>>,
    /// The clock of the recordings. A scenario without cuts has neither.
    clock: Option<Rc<Cell<Time>>>,
    profile: Profile,
    restart_point: Option<u64>,
    step: usize,
    step_max: usize,
    /// By new shard, the [`applied_changes`] of its parent when that last sent `Begin`.
    inherited: BTreeMap<ShardNumber, AppliedChanges>,
    last_incarnation: Incarnation,
    /// The storage of a shard at an earlier time.
    bookmark: Option<(ShardNumber, Storage)>,
    /// That shard, while the bookmark has replaced its storage.
    restored: Option<ShardNumber>,
}

impl<'a> Host<'a> {
    pub fn new(scenario: &Scenario<'a>, profile: Profile) -> Self {
        let mut host = Host {
            network: Network::new(scenario, profile),
            objects: BTreeMap::new(),
            responses: BTreeMap::new(),
            recordings: BTreeMap::new(),
            clock: (scenario.cuts > 0).then(Rc::default),
            profile,
            restart_point: match scenario.injection {
                Some(Injection::Restart(point)) => Some(point),
                Some(Injection::Repetition(_) | Injection::Destruction | Injection::Corruption { .. }) | None => None,
            },
            step: 0,
            step_max: (scenario.actions * EVENTS_MAX) as usize,
            inherited: BTreeMap::new(),
            last_incarnation: 0,
            bookmark: None,
            restored: None,
        };
        host.create(ROOT, true);
        host
    }

    fn create(&mut self, number: ShardNumber, is_original: bool) {
        let skew_ms = if self.profile.has_faults { 3_000 } else { 0 };
        let mut object = Object {
            node: Node::new(RegionOptions::default()),
            process: None,
            has_alarm: false,
            is_original,
            skew: Span::from_ms(self.network.dice.below(skew_ms)),
            range: is_original.then_some((0, u64::MAX)),
        };
        if let Some(clock) = &self.clock {
            let recording = self.recordings.entry(number).or_default();
            recording.borrow_mut().clock = Rc::clone(clock);
            // A late message may create an erased shard again. Its uploads would conflict with the earlier ones.
            object.node.storage.recording = recording.borrow().groups.is_empty().then(|| Rc::clone(recording));
        }
        self.objects.insert(number, object);
    }

    /// Copies the storage of any shard. The root is left out until its first split is complete: it is a whole database.
    pub fn take_bookmark(&mut self) {
        let has_split = self.objects.values().filter(|object| object.range.is_some()).count() > 1;
        let shards = (self.objects.iter()).filter(|(_, object)| has_split && object.node.stored > 0);
        let chosen = self.network.dice.choose(shards);
        self.bookmark = chosen.map(|(number, object)| (*number, object.node.storage.copy()));
    }

    /// Exchanges the storage of a shard with the bookmark, so a second call undoes the first. Returns that shard.
    pub fn restore_bookmark(&mut self) -> Option<ShardNumber> {
        let (number, storage) = self.bookmark.as_mut()?;
        let (number, object) = (*number, self.objects.get_mut(number)?);
        std::mem::swap(&mut object.node.storage, storage);
        (object.has_alarm, object.is_original) = (true, true);
        self.restored = self.restored.xor(Some(number));
        self.network.log(|| format!("shard {number} is restored"));
        self.unload(number, false);
        Some(number)
    }

    /// `None` unless the shard of the bookmark is loaded.
    pub fn bookmarked_revisions(&self) -> Option<Revisions> {
        let (number, _) = self.bookmark.as_ref()?;
        let shard = self.objects.get(number)?.shard()?;
        let gaps: Vec<(u64, u64)> = state_entries(shard, b"g").into_values().next()?;
        let key = [&b"w"[..], &u64::from(*number).to_be_bytes()].concat();
        let others = self.objects.iter().filter(|(other, _)| *other != number);
        let others = others.filter_map(|(_, object)| object.shard());
        let seen = others.flat_map(|other| state_entries::<u64>(other, &key).into_values());
        Some(Revisions {
            current: state_entries(shard, b"e").into_values().next()?,
            loaded: gaps.first()?.0,
            seen: seen.max().unwrap_or(0),
        })
    }

    /// Processes events until a client has a response.
    pub fn run_until_response(&mut self) -> Checked {
        while self.responses.is_empty() {
            let event = self.network.next_event().filter(|_| self.step < self.step_max);
            self.step += 1;
            self.clock.iter().for_each(|clock| clock.set(self.network.now));
            self.process(event.ok_or_else(|| finding!("the run does not end", "after {} events", self.step))?)?;
        }
        Ok(())
    }

    fn process(&mut self, event: Event) -> Checked {
        match event {
            Event::Call(to, id, call) => {
                self.call(to, id, &call)?;
                if let Some(Caller::Shard(sender)) = self.network.callers.get(&id) {
                    self.offer_restart(sender.number);
                }
            }
            Event::Reply(id, reply) => match self.network.callers.remove(&id) {
                Some(Caller::Client) => drop(self.responses.insert(id, reply)),
                Some(Caller::Shard(sender)) if self.is_current(sender.number, sender.incarnation) => {
                    let start = reply.as_ref().map(|bytes| &bytes[..bytes.len().min(4)]);
                    (self.network).log(|| format!("shard {} gets reply #{id} {start:?}", sender.number));
                    self.run(sender.number, |region, _, now| {
                        let shard = region.shard.get();
                        shard
                            .into_iter()
                            .zip([reply])
                            .for_each(|(shard, reply)| shard.deliver_reply(sender.message, reply.ok()));
                        region.step(now);
                    })?;
                    sender.receiver.into_iter().for_each(|peer| self.offer_restart(peer));
                }
                Some(Caller::Shard(_)) | None => {}
            },
            Event::Wake(number, incarnation, wake) if self.is_current(number, incarnation) => {
                self.wake(number, wake)?
            }
            Event::Wake(..) => {}
            Event::Alarm(number) => self.load(number)?,
            Event::Crash(number) => self.crash(number),
        }
        Ok(())
    }

    fn is_current(&self, number: ShardNumber, incarnation: Incarnation) -> bool {
        let process = self.objects.get(&number).and_then(|object| object.process.as_ref());
        process.is_some_and(|process| process.incarnation == incarnation)
    }

    /// Recovers a shard without running it. Returns false if it is loaded or has no storage.
    fn recover(&mut self, number: ShardNumber) -> Checked<bool> {
        let Some(object) = self.objects.get_mut(&number).filter(|object| object.process.is_none()) else {
            return Ok(false);
        };
        self.network.log(|| format!("shard {number} loads"));
        object.node.reopen(RegionOptions {
            is_paced: true,
            clock: ClockStart {
                start: self.network.now + object.skew,
                goes_on: false,
                ..ClockStart::default()
            },
            cache: Some(Cache::new(self.profile.cache_bytes, self.profile.sizes)),
            ..RegionOptions::default()
        })?;
        let settings = Settings {
            split_bytes: self.profile.split_bytes,
            split_rate: self.profile.split_rate,
            address: format!("object {number}"),
            entropy: self.network.dice.below(1 << 53),
            is_salvaging: false,
            has_archive: false,
        };
        let (region, state) = (
            &mut object.node.database.region,
            object.node.database.journal.shard_state.take(),
        );
        let shard = Shard::new(
            settings,
            *state.unwrap_or_default(),
            &mut region.executor,
            &mut region.live,
        );
        let shard = shard.map_err(corrupt)?;
        ensure!(
            object.has_alarm || !shard.is_busy(),
            "stored work has no alarm",
            "{shard:?}"
        );
        region.shard = shard.into();
        self.last_incarnation += 1;
        object.process = Some(Process {
            incarnation: self.last_incarnation,
            ..Process::default()
        });
        Ok(true)
    }

    fn load(&mut self, number: ShardNumber) -> Checked {
        match self.recover(number)? {
            true => self.run(number, |region, _, now| _ = region.step(now)),
            false => Ok(()),
        }
    }

    fn call(&mut self, to: ShardNumber, id: CallId, call: &Call) -> Checked {
        if let Call::Message(kind, _) = call {
            self.network.log(|| format!("shard {to} gets #{id} {kind}"));
            if !self.objects.contains_key(&to) {
                self.create(to, false);
            }
        } else if !self.objects.contains_key(&to) {
            self.network.reply(id, LOST);
            return Ok(());
        }
        let (is_new, step) = (self.recover(to)?, self.step);
        self.run(to, |region, process, now| {
            if is_new {
                region.step(now);
            }
            let mut handle = |input| {
                let shard = region.shard.get_mut()?;
                Some(shard.handle(&mut region.executor, &mut region.live, now, input))
            };
            let result = match call {
                Call::Message(_, bytes) => handle(Input::Message(bytes)),
                Call::ListShards => handle(Input::ListShards),
                Call::Verify => handle(Input::Verify),
                Call::Destroy => handle(Input::Destroy),
                Call::Request(operation, tree) => Some(region.handle(now, Request::new(*operation, tree))),
            };
            match result.map_or(Ok(LOST), |result| result.response.finished()) {
                Ok(reply) => process.outputs.push_back((step, Output::Reply(id, reply))),
                Err(ticket) => _ = process.pending.insert(ticket, id),
            }
        })
    }

    fn wake(&mut self, number: ShardNumber, wake: Wake) -> Checked {
        let Some(object) = self.objects.get_mut(&number) else {
            return Ok(());
        };
        let (network, node) = (&mut self.network, &mut object.node);
        match wake {
            Wake::Timer if object.process.as_ref().and_then(|process| process.timer) != Some(network.now) => Ok(()),
            Wake::Timer => self.run(number, |region, process, now| {
                process.timer = None;
                region.step(now);
            }),
            Wake::Blocks => {
                network.log(|| format!("shard {number} reads blocks"));
                network.coverage.hit("page miss");
                let disk = node.storage.disk.clone();
                self.run(number, |region, process, _| {
                    if let Some(round) = process.round.take() {
                        disk.resume(region, &round);
                    }
                })
            }
            Wake::Storage => {
                network.log(|| format!("shard {number} stores"));
                node.finish_commit(self.step, &mut network.dice, &mut network.coverage)?;
                let mut has_checkpoint = false;
                while !network.dice.one_in(8) && node.step_checkpoint(&mut network.coverage)? {
                    has_checkpoint = true;
                }
                object.update_alarm();
                self.run(number, |region, process, now| {
                    process.awaits_storage = false;
                    if has_checkpoint {
                        region.step(now);
                    }
                })
            }
        }
    }

    /// Calls the engine of a loaded shard, and does what it needs afterwards.
    fn run(&mut self, number: ShardNumber, call: impl FnOnce(&mut Region, &mut Process, Time)) -> Checked {
        let (network, step) = (&mut self.network, self.step);
        let Some(Object {
            node,
            process: Some(process),
            is_original,
            skew,
            ..
        }) = self.objects.get_mut(&number)
        else {
            return Ok(());
        };
        let now = network.now + *skew;
        call(&mut node.database.region, process, now);
        while let Some((ticket, reply)) = node.database.region.next_completion() {
            let id = process.pending.remove(&ticket);
            let id = id.ok_or_else(|| finding!("a response has no request", "{ticket:?}"))?;
            process.outputs.push_back((step, Output::Reply(id, reply)));
        }
        let Some(shard) = node.database.region.shard.get() else {
            return Ok(());
        };
        while let Some(message) = shard.take_message() {
            if let Some(child) = message.to.filter(|_| message.kind == "Begin") {
                self.inherited.insert(child, applied_changes(shard));
            }
            process.outputs.push_back((step, Output::Message(message)));
        }
        if shard.is_erased() || !shard.is_split() && !*is_original {
            network.log(|| format!("shard {number} is erased"));
            network.coverage.hit_if(shard.is_split(), "shard erased");
            self.unload(number, true);
            self.objects.remove(&number);
            return Ok(());
        }
        let (is_busy, deadline) = (shard.is_busy(), shard.deadline());
        if shard.is_split() {
            node.database.fallback.disable();
        }

        let incarnation = process.incarnation;
        let wake = |wake| Event::Wake(number, incarnation, wake);
        if !node.is_writing() {
            node.begin_commit(step, &mut network.coverage)?;
            if node.is_writing() {
                process.taken = Some((step, is_busy));
                node.wanted = (network.dice.one_in(self.profile.checkpoint_interval)).then_some(Job::Checkpoint);
            }
        }
        let needs_storage = node.is_writing() || Journal::has_backlog(&node.database.region);
        if needs_storage && !std::mem::replace(&mut process.awaits_storage, true) {
            let latency = network.latency();
            network.schedule(latency, wake(Wake::Storage));
        }
        while let Some((_, output)) = process.outputs.pop_front_if(|(step, _)| node.has_stored(*step)) {
            match output {
                Output::Message(message) => network.send(number, incarnation, message),
                Output::Reply(id, reply) => network.reply(id, reply),
            }
        }

        if process.round.is_none()
            && let Some(round) = node.database.region.next_round()
        {
            process.round = Some(round);
            let latency = Span::from_micros(network.latency().micros() / 4);
            network.schedule(latency, wake(Wake::Blocks));
        }
        let cluster = node.database.region.cluster();
        let deadlines = [
            deadline,
            node.database.region.next_deadline(),
            cluster.has_postponed().then_some(now),
        ];
        let delay = deadlines
            .into_iter()
            .flatten()
            .min()
            .map(|time| time.max(now).since(now));
        if let Some(delay) = delay.filter(|_| !cluster.is_stalled())
            && process.timer.is_none_or(|timer| network.now + delay < timer)
        {
            process.timer = Some(network.now + delay);
            network.schedule(delay, wake(Wake::Timer));
        }

        self.check_ownership(number)?;
        if self.network.has_crash() {
            self.crash(number);
        }
        self.offer_restart(number);
        Ok(())
    }

    /// Checks that no other shard serves a hash of this one, and that it has the state of its parent.
    fn check_ownership(&mut self, number: ShardNumber) -> Checked {
        let Some(object) = self.objects.get_mut(&number).filter(|_| self.restored != Some(number)) else {
            return Ok(());
        };
        let version = object.shard().map_or(0, Shard::routing_version);
        let is_known = |process: &mut Process| std::mem::replace(&mut process.routing_version, version) == version;
        if object.process.as_mut().is_none_or(is_known) {
            return Ok(());
        }
        object.range = object.routing().and_then(|routing| {
            let (first, _) = routing.routes.iter().find(|(_, shard)| *shard == number)?;
            parse_hash(first).zip(parse_hash(&routing.to))
        });
        let Some((first, last)) = object.range else {
            return Ok(());
        };
        self.network
            .log(|| format!("shard {number} serves {first:016x} to {last:016x}"));
        for (other, object) in self.objects.iter().filter(|(other, _)| **other != number) {
            let overlaps = object.range.is_some_and(|(from, to)| from <= last && first <= to);
            ensure!(!overlaps, "two shards serve one hash", "{number} and {other}");
        }
        // No client can observe this: a sender repeats a whole batch, and applying that again has the same result.
        let inherited = self.inherited.get(&number);
        if let Some((inherited, shard)) = inherited.zip(self.objects.get(&number).and_then(Object::shard)) {
            let own = applied_changes(shard);
            let has_all = inherited.iter().all(|(sender, last)| own.get(sender) >= Some(last));
            ensure!(has_all, "a new shard would apply index changes again", "{number}");
        }
        Ok(())
    }

    fn offer_restart(&mut self, number: ShardNumber) {
        if self.network.is_faulty {
            if self.restart_point == Some(self.network.coverage.count(RESTART_POINT)) {
                self.crash(number);
            }
            self.network.coverage.hit(RESTART_POINT);
        }
    }

    /// Drops a shard's process, and fails its callers. Only an erased shard still sends the replies that it has produced.
    fn unload(&mut self, number: ShardNumber, is_erased: bool) {
        let process = self.objects.get_mut(&number).and_then(|object| object.process.take());
        let Process { outputs, pending, .. } = process.unwrap_or_default();
        for (_, output) in outputs {
            if let Output::Reply(id, reply) = output {
                self.network.reply(id, if is_erased { reply } else { LOST });
            }
        }
        pending.into_values().for_each(|id| self.network.reply(id, LOST));
    }

    /// Loses what is not stored. Only a call or the alarm loads the shard again.
    fn crash(&mut self, number: ShardNumber) {
        let network = &mut self.network;
        let Some(object) = self.objects.get_mut(&number).filter(|object| object.process.is_some()) else {
            return;
        };
        network.coverage.hit_if(object.is_busy(), "crash with outstanding work");
        object.node.crash(&mut network.dice, &mut network.coverage);
        object.update_alarm();
        network.log(|| {
            format!(
                "shard {number} crashes, stored {}, alarm {}",
                object.node.stored, object.has_alarm
            )
        });
        if object.has_alarm {
            let delay = Span::from_ms(network.dice.below(ALARM_MS_MAX));
            network.schedule(delay, Event::Alarm(number));
        }
        // The storage of a Durable Object is transactional, so a first write that fails leaves nothing.
        let is_empty = object.node.stored == 0 && !object.is_original;
        self.unload(number, false);
        if is_empty {
            self.objects.remove(&number);
        }
    }
}
