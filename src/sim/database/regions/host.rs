//! One process with several stored regions and the links between them. It makes the calls that `pkg-config/src/emulator/regions` makes.

use super::super::dice::Dice;
use super::super::node::Node;
use super::super::report::{Checked, Coverage, ensure};
use super::super::timeline::Timeline;
use crate::global::{Batch, StorageMark};
use crate::time::{Span, Time};
use std::collections::{BTreeMap, VecDeque};

/// A set of regions that may have a STRONG table.
pub(super) const NAMES: [&str; 3] = ["eu-west-1", "eu-west-2", "eu-central-1"];

/// How soon a region that has rows to apply is called again.
const SETTLE_INTERVAL: Span = Span::from_ms(50);
/// How soon a failed storage write is retried.
const STORAGE_RETRY: Span = Span::from_ms(1_000);
/// The pause within a commit that waits for a checkpoint. With tiny segments, that has thousands of actions.
const CHECKPOINT_PAUSE: Span = Span::from_ms(1);
/// Regions that need more rounds at one instant never agree.
const ROUNDS_MAX: usize = 100;

pub(super) struct Member {
    pub node: Node,
    pub is_open: bool,
    /// The longest that a storage write takes, in microseconds.
    pub storage_latency_us: u64,
    /// When the write in flight completes.
    write_due: Option<Time>,
    /// What that write confirms to the other regions.
    mark: Option<StorageMark>,
}

impl Member {
    pub fn new(node: Node) -> Self {
        Member {
            node,
            is_open: true,
            storage_latency_us: 0,
            write_due: None,
            mark: None,
        }
    }

    /// Completes the storage write that is due, and begins the next. Returns whether anything was stored.
    fn drive_storage(&mut self, timeline: &mut Timeline, dice: &mut Dice, coverage: &mut Coverage) -> Checked<bool> {
        let (node, now) = (&mut self.node, timeline.now());
        if !node.is_writing() {
            self.mark = node
                .database
                .region
                .global
                .storage_mark(&mut node.database.region.executor);
            node.begin_commit(timeline.tick(), coverage)?;
            let latency = Span::from_micros(dice.below(self.storage_latency_us));
            self.write_due = node.is_writing().then_some(now + latency);
        }
        let is_due = self.write_due.take_if(|due| *due <= now).is_some();
        if is_due {
            node.finish_commit(timeline.tick(), dice, coverage)?;
            while node.step_checkpoint(coverage)? && !dice.one_in(4) {}
        }
        if node.is_writing() {
            let pause = if node.is_failing {
                STORAGE_RETRY
            } else {
                CHECKPOINT_PAUSE
            };
            self.write_due.get_or_insert(now + pause);
            return Ok(false);
        }
        let mark = self.mark.take();
        if let Some(mark) = mark {
            node.database.region.global.mark_stored(mark);
        }
        Ok(is_due || mark.is_some())
    }
}

/// One direction between two regions. Batches arrive in order, and wait while it is cut.
#[derive(Default)]
struct Link {
    batches: VecDeque<(Time, Batch)>,
    is_cut: bool,
}

pub(super) struct Host {
    pub members: Vec<Member>,
    /// The longest that a batch takes, in microseconds.
    pub latency_us: u64,
    links: BTreeMap<(usize, usize), Link>,
    /// When the regions have asked for another call of `coordinate`, and of `settle_global`.
    coordinate_at: Option<Time>,
    wake_at: Option<Time>,
}

impl Host {
    pub fn new(members: Vec<Member>) -> Self {
        Host {
            members,
            latency_us: 0,
            links: BTreeMap::new(),
            coordinate_at: None,
            wake_at: None,
        }
    }

    /// The numbers of the open regions.
    pub fn open(&self) -> Vec<usize> {
        (0..self.members.len()).filter(|at| self.members[*at].is_open).collect()
    }

    fn pairs(&self) -> Vec<(usize, usize)> {
        let open = self.open();
        let pairs = open.iter().flat_map(|from| open.iter().map(move |to| (*from, *to)));
        pairs.filter(|(from, to)| from != to).collect()
    }

    /// Joins the regions of a new process. What was in flight in the former one is lost.
    pub fn join(&mut self) {
        self.links.clear();
        self.coordinate_at = None;
        for member in &mut self.members {
            (member.write_due, member.mark) = (None, None);
        }
        let mut open = self.members.iter_mut().filter(|member| member.is_open);
        if let Some(first) = open.next() {
            open.for_each(|member| {
                member
                    .node
                    .database
                    .region
                    .global
                    .join(&first.node.database.region.global)
            });
        }
    }

    pub fn cut(&mut self, one: usize, other: usize) {
        for link in [(one, other), (other, one)] {
            self.links.entry(link).or_default().is_cut = true;
        }
    }

    pub fn heal(&mut self) {
        self.links.values_mut().for_each(|link| link.is_cut = false);
    }

    pub fn has_undelivered(&self) -> bool {
        self.links.values().any(|link| !link.batches.is_empty())
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let members = self.members.iter().filter(|member| member.is_open);
        let own = members.flat_map(|member| [member.node.database.region.next_deadline(), member.write_due]);
        let links = self.links.values().filter(|link| !link.is_cut);
        let arrivals = links.map(|link| link.batches.front().map(|(due, _)| *due));
        own.chain(arrivals)
            .chain([self.coordinate_at, self.wake_at])
            .flatten()
            .min()
    }

    /// Does everything that is due now.
    pub fn run_due(&mut self, timeline: &mut Timeline, dice: &mut Dice, coverage: &mut Coverage) -> Checked {
        let mut rounds = 0;
        loop {
            let mut has_progressed = self.replicate(timeline.now(), dice);
            for member in self.members.iter_mut().filter(|member| member.is_open) {
                has_progressed |= member.drive_storage(timeline, dice, coverage)?;
            }
            if !has_progressed {
                return Ok(());
            }
            rounds += 1;
            ensure!(
                rounds < ROUNDS_MAX,
                "the regions never come to rest",
                "at {:?}",
                timeline.now()
            );
        }
    }

    /// One round of replication. Returns whether another may have something to do.
    fn replicate(&mut self, now: Time, dice: &mut Dice) -> bool {
        let mut has_progressed = false;
        let mut wake_times = Vec::new();
        for member in self.members.iter_mut().filter(|member| member.is_open) {
            wake_times.push(
                member
                    .node
                    .database
                    .region
                    .settle_global(now)
                    .then_some(now + SETTLE_INTERVAL),
            );
        }
        let mut is_due = self.coordinate_at.take_if(|at| *at <= now).is_some();
        for member in self.members.iter_mut().filter(|member| member.is_open) {
            is_due |= member
                .node
                .database
                .region
                .global
                .needs_coordination(&member.node.database.region.executor);
        }
        for (from, to) in self.pairs() {
            let Ok([sender, receiver]) = self.members.get_disjoint_mut([from, to]) else {
                continue;
            };
            let (sender, receiver) = (&mut sender.node.database.region, &mut receiver.node.database.region);
            if is_due {
                let retry_at = sender.coordinate(now, receiver);
                self.coordinate_at = self.coordinate_at.into_iter().chain(retry_at).min();
                has_progressed = true;
            }
            let link = self.links.entry((from, to)).or_default();
            while let Some(batch) = sender.global.take_batch(&mut sender.executor, NAMES[to]) {
                let due = now + Span::from_micros(dice.below(self.latency_us));
                link.batches.push_back((due, batch));
            }
            while let Some((_, batch)) = link.batches.pop_front_if(|(due, _)| *due <= now && !link.is_cut) {
                receiver.receive_batch(now, &batch);
                has_progressed = true;
            }
        }
        self.wake_at = wake_times.into_iter().flatten().min();
        self.forget_versions();
        has_progressed
    }

    fn forget_versions(&mut self) {
        let batches = self.links.values().flat_map(|link| &link.batches);
        let in_flight = batches.map(|(_, batch)| batch.oldest());
        let open = self.members.iter_mut().filter(|member| member.is_open);
        let horizon = open
            .map(|member| {
                member
                    .node
                    .database
                    .region
                    .global
                    .backlog(&mut member.node.database.region.executor)
            })
            .chain(in_flight)
            .min();
        for member in self.members.iter_mut().filter(|member| member.is_open) {
            member.node.database.region.global.forget_versions(horizon.unwrap_or(0));
        }
    }
}
