//! Detects that a shard's storage was restored to an earlier time while the other shards kept theirs.
//!
//! A shard stores a *revision* that grows with each change. Every message and reply has a [`Stamp`] with the sender's revision, and with the
//! last one that it has seen of the receiver. Both leave only after they are stored, so a shard that lacks a revision that another has seen
//! was rolled back. Requests within one shard send no message. So each shard also has a *witness*, which it asks after a load and notifies
//! after writes.

use super::map::{ROOT, ShardNumber};
use super::message::{Fault, Reply};
use super::node::Node;
use super::relay::unavailable;
use super::salvage;
use super::state::{Role, Section};
use crate::cluster::local;
use crate::error::resource::ROLLED_BACK;
use crate::error::{Error, Unavailable};
use crate::replica::{Canary, is_in};
use crate::time::{Span, Time};
use serde::{Deserialize, Serialize};
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// How long the first requests after a load wait for the witness. A witness that is down must not stop them.
const WITNESS_TIMEOUT: Span = Span::from_ms(2_000);
/// The witness is notified once no request has arrived for this long. The host needs no alarm for a timer of this length.
const IDLE_DELAY: Span = Span::from_ms(2_000);
/// The time between calls to the witness while requests keep arriving.
const WITNESS_INTERVAL: Span = Span::from_ms(60_000);
const GAPS_MAX: usize = 8;

/// For the last loads of a shard: the revision that it loaded, and the next one. The next one follows the clock, so the revisions that a
/// rollback has lost lie between them, however many changes follow. A wrong clock can hide a rollback, but never report a false one.
type Gaps = Vec<(u64, u64)>;

/// Follows a message or a reply. Releases without it ignore trailing bytes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Stamp {
    revision: u64,
    gaps: Gaps,
    /// The receiver's last revision that the sender knows.
    seen: u64,
}

impl Stamp {
    fn skips(&self, revision: u64) -> bool {
        let is_in_gap = |(loaded, next): &(u64, u64)| *loaded < revision && revision < *next;
        self.gaps.iter().any(is_in_gap)
    }
}

/// The state of the detection that is not stored.
#[derive(Debug, Default)]
pub struct Detector {
    /// Whether the revision has grown since the load.
    has_advanced: Cell<bool>,
    /// Whether rows have changed since the last call to the witness.
    has_new_writes: Cell<bool>,
    last_request: Cell<Time>,
    witness: Cell<Witness>,
    /// How many tasks have started to wait for the witness, and how many of them have resumed. No task is cancelled in between.
    arrived: Cell<u64>,
    resumed: Cell<u64>,
    /// Whether a shard that is being salvaged has corrected its range.
    has_found_children: Cell<bool>,
    /// Set while the root does not know this database.
    root_error: RefCell<Option<Error>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Witness {
    /// It has not been called since the load.
    Unasked,
    /// Requests wait for its reply, until this time.
    Awaited(Time),
    /// It has not replied. A request from this time on calls it again.
    Silent(Time),
    #[default]
    Replied,
}

/// Starts the detection after a load.
pub fn start(node: &Rc<Node>) {
    let is_restorable = node.is_split() && !is_in(Canary::SkipWitness);
    if is_restorable {
        node.detector.witness.set(Witness::Unasked);
    }
    if node.state().has_any(Section::RolledBack) {
        quarantine(node);
    }
    node.spawn(notify_witness(Rc::clone(node), is_restorable));
}

fn rolled_back(node: &Node) -> Error {
    unavailable(&format!(
        "{} was {ROLLED_BACK} to an earlier time than the other shards. Undo its restore, or see \"Restoring shards\" in docs/preview/spread.md",
        node.name_of(node.number())
    ))
}

/// The error for an object that should be a shard, and does not know the database.
pub fn missing(node: &Node, shard: ShardNumber) -> Error {
    unavailable(&format!(
        "{} is not part of the database. Its storage was deleted, or {ROLLED_BACK} to a time before it became a shard",
        node.name_of(shard)
    ))
}

/// Whether an error of any shard reports a rollback.
pub fn is_cause_of(error: &Error) -> bool {
    matches!(error, Error::ServiceUnavailable(Unavailable::Shard { message }) if message.contains(ROLLED_BACK))
}

fn quarantine(node: &Node) {
    node.fence.is_rolled_back.set(true);
    node.warn(&rolled_back(node));
}

/// Why the shard's data must not be used. A shard that is being destroyed has no such problem.
pub fn problem(node: &Node) -> Option<Error> {
    match node.role() {
        Role::Copying | Role::Active if node.fence.is_rolled_back.get() => Some(rolled_back(node)),
        Role::Copying | Role::Active => node.detector.root_error.borrow().clone(),
        Role::Retired | Role::Erasing | Role::Erased => None,
    }
}

/// # Errors
/// The shard's [`problem`], unless this is a read and the database is being salvaged.
pub fn check(node: &Node, is_read: bool) -> Result<(), Error> {
    let problem = problem(node).filter(|_| !(is_read && node.settings.is_salvaging));
    problem.map_or(Ok(()), Err)
}

/// Precedes each request and each message that uses the shard's data.
///
/// # Errors
/// As [`check`], once the witness has had its time.
pub async fn admit(node: &Rc<Node>, is_read: bool) -> Result<(), Error> {
    await_witness(node).await;
    check(node, is_read)?;
    if node.fence.is_rolled_back.get() && node.is_active() && !node.detector.has_found_children.get() {
        Box::pin(salvage::find_children(node)).await?;
        node.detector.has_found_children.set(true);
    }
    Ok(())
}

/// Calls the witness if that is due, and waits for its first reply. Its callers resume in arrival order.
pub async fn await_witness(node: &Rc<Node>) {
    let (witness, now) = (&node.detector.witness, node.now());
    node.detector.last_request.set(now);
    let next = match witness.get() {
        Witness::Unasked => Some(Witness::Awaited(now + WITNESS_TIMEOUT)),
        Witness::Silent(time) if time <= now => Some(Witness::Silent(now + WITNESS_INTERVAL)),
        Witness::Awaited(_) | Witness::Silent(_) | Witness::Replied => None,
    };
    if let Some(next) = next {
        witness.set(next);
        node.spawn(call_witness(Rc::clone(node)));
    }
    let Detector { arrived, resumed, .. } = &node.detector;
    let (awaited, position) = (witness.get(), arrived.get());
    if !matches!(awaited, Witness::Awaited(_)) && position == resumed.get() {
        return;
    }
    arrived.set(position + 1);
    if let Witness::Awaited(deadline) = awaited {
        let has_replied = || {
            node.scheduler.hold_queue();
            witness.get() != awaited
        };
        node.within(deadline.since(now), has_replied).await;
    }
    // The first caller is polled before the call that it has spawned, so it is the last to see the reply.
    node.until(|| resumed.get() == position).await;
    resumed.set(position + 1);
}

/// The root, or for the root its first child, which it also knows after a rollback.
fn witness_of(node: &Node) -> Option<ShardNumber> {
    let map = node.map();
    let shards = map.routes().iter().map(|route| route.shard);
    shards.filter(|shard| *shard != node.number()).min()
}

async fn call_witness(node: Rc<Node>) {
    let (detector, witness) = (&node.detector, witness_of(&node));
    let reply = match witness {
        Some(witness) => node.call(witness, Attest).await,
        None => Ok(()),
    };
    detector.witness.set(match reply {
        Ok(()) => {
            detector.root_error.take();
            Witness::Replied
        }
        // The root serves all hashes again, so writes to this shard would be lost.
        Err(Fault::Error(error)) if witness == Some(ROOT) => {
            if detector.root_error.replace(Some(error.clone())).is_none() {
                node.warn(&error);
            }
            Witness::Unasked
        }
        Err(_) => Witness::Silent(node.now() + WITNESS_INTERVAL),
    });
}

/// It needs no alarm: a notification that is lost only delays the witness's knowledge until the next load.
async fn notify_witness(node: Rc<Node>, mut is_first_after_load: bool) {
    let detector = &node.detector;
    loop {
        node.until(|| detector.has_new_writes.get()).await;
        let latest = node.now() + WITNESS_INTERVAL;
        let mut is_due = std::mem::take(&mut is_first_after_load);
        while !is_due {
            node.sleep(IDLE_DELAY).await;
            is_due = node.now() >= latest.min(detector.last_request.get() + IDLE_DELAY);
        }
        detector.has_new_writes.set(false);
        if node.is_active() {
            call_witness(Rc::clone(&node)).await;
        }
    }
}

/// Exchanges stamps. The receiver stores the sender's revision before it replies.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Attest;

impl Attest {
    pub(super) async fn handle(self, node: &Rc<Node>, from: ShardNumber) -> Reply<()> {
        if node.state().has_changed(&Section::Seen.numbered(from)) {
            local::note_change(&mut node.executor().cluster);
        }
        Ok(())
    }
}

/// Advances the revision in the commit of a change. A shard that was never active has none, because it may be erased and created again.
pub fn advance(node: &Node) {
    let was_active =
        node.is_active() || node.state().has_any(Section::Revision) && !is_in(Canary::RetireWithoutRevisions);
    if !node.is_split() || !was_active || node.fence.is_rolled_back.get() {
        return;
    }
    let (mut state, key) = (node.state(), Section::Revision.key(&[]));
    let current: u64 = state.get(&key).unwrap_or(0);
    let mut next = current.saturating_add(1);
    if !node.detector.has_advanced.replace(true) {
        next = next.max(node.now().micros());
        let mut gaps: Gaps = state.get(&Section::Gaps.key(&[])).unwrap_or_default();
        gaps.truncate(GAPS_MAX - 1);
        gaps.insert(0, (current, next));
        state.put(Section::Gaps.key(&[]), &gaps);
    }
    state.put(key, &next);
}

/// Notes that rows have changed.
pub fn record_write(node: &Node) {
    node.detector.has_new_writes.set(true);
    advance(node);
}

fn current_stamp(node: &Node, peer: ShardNumber) -> Stamp {
    let state = node.state();
    Stamp {
        revision: state.get(&Section::Revision.key(&[])).unwrap_or(0),
        gaps: state.get(&Section::Gaps.key(&[])).unwrap_or_default(),
        seen: state.get(&Section::Seen.numbered(peer)).unwrap_or(0),
    }
}

/// The stamp for a message or a reply, which covers all changes so far.
pub fn stamp(node: &Node, to: ShardNumber) -> Stamp {
    if node.state().has_writes() {
        advance(node);
    }
    let mut stamp = current_stamp(node, to);
    if node.fence.is_rolled_back.get() {
        // It may be from after the rollback, and would outlast undoing the restore.
        stamp.revision = 0;
    }
    stamp
}

/// Compares a peer's stamp with this shard's history. Returns false if it shows that the peer was rolled back.
pub fn observe(node: &Node, peer: ShardNumber, stamp: &Stamp) -> bool {
    let own = current_stamp(node, peer);
    if (stamp.seen > own.revision || own.skips(stamp.seen)) && !node.fence.is_rolled_back.get() {
        node.state().put(Section::RolledBack.key(&[]), &peer);
        quarantine(node);
    }
    if node.detector.witness.get() == Witness::Unasked && witness_of(node) == Some(peer) && problem(node).is_none() {
        node.detector.witness.set(Witness::Replied);
    }
    // A revision from after a rollback is not recorded, so that undoing the restore repairs the database.
    let is_intact = !stamp.skips(own.seen);
    if is_intact && stamp.revision > own.seen && !node.fence.is_rolled_back.get() {
        node.state().put_deferred(Section::Seen.numbered(peer), &stamp.revision);
    }
    is_intact
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Cluster, ClusterOptions};
    use crate::executor::{Executor, UnlimitedMemory};
    use crate::shard::{SPLIT_RATE, Settings, ShardState};
    use crate::table::Origin;

    /// The order in which three requests resume. The task with the witness's reply is spawned after `before` of them.
    fn resumed(before: usize, has_reply: bool) -> Vec<usize> {
        let settings = Settings {
            split_bytes: u64::MAX,
            split_rate: SPLIT_RATE,
            address: String::new(),
            entropy: 0,
            is_salvaging: false,
            has_archive: false,
        };
        let (cluster, origin) = (Cluster::new(ClusterOptions::default()), Origin::new("", ""));
        let executor = Executor::new(cluster, origin, 0, Rc::new(UnlimitedMemory));
        let node = Rc::new(Node::new(settings, ShardState::default(), executor).unwrap());
        let (order, mut tasks) = (Rc::new(RefCell::new(Vec::new())), Vec::new());
        let request = |number| {
            let (own, order) = (Rc::clone(&node), Rc::clone(&order));
            node.spawn(async move {
                await_witness(&own).await;
                order.borrow_mut().push(number);
            });
        };
        let (deadline, caller) = (node.now() + WITNESS_TIMEOUT, Rc::clone(&node));
        node.detector.witness.set(Witness::Awaited(deadline));
        (0..before).for_each(request);
        node.spawn(async move {
            caller.sleep(Span::from_ms(if has_reply { 1 } else { 10_000 })).await;
            caller.detector.witness.set(Witness::Replied);
        });
        (before..3).for_each(request);
        node.run(&mut tasks);
        assert!(order.borrow().is_empty());
        // A fourth one arrives in the step of the reply or the timeout.
        request(3);
        node.scheduler.advance_to(node.scheduler.deadline().unwrap());
        node.run(&mut tasks);
        order.take()
    }

    #[test]
    fn requests_resume_in_arrival_order() {
        for before in 0..=3 {
            assert_eq!([resumed(before, true), resumed(before, false)], [[0, 1, 2, 3]; 2]);
        }
    }
}
