//! Propagates changes to GSIs and vector indexes, whose entries live on the shard of their own key.
//!
//! Each change is numbered, and stored in the same commit batch as its cause. A batch has all the oldest unacknowledged changes that the
//! map assigns to a target, and one batch per target is in flight. A target rejects a batch whole unless it owns every key. So the highest
//! number that it has applied covers all earlier changes in its range, which stays true for both halves of a split.

use super::map::{ShardMap, ShardNumber};
use super::message::{Fault, Reply};
use super::node::Node;
use super::retry::Backoff;
use super::rows::{self, RowId, RowImage};
use super::state::{Section, decode_timed, number_of};
use crate::error::Error;
use crate::ordered::OrderedMap;
use crate::replica::{Canary, is_in};
use crate::request::plan::Action;
use crate::rows::{ChangedRow, Row};
use crate::sort;
use crate::table::{FedIndex, IndexRow, Table};
use crate::time::Time;
use crate::value::key::hash_of;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

/// At this size, writes to tables with indexes are throttled.
const OUTBOX_BYTES_MAX: usize = 16 << 20;
/// Deletes and TTL may add so much more, because they make room in a target that is full.
const DELETION_BYTES: usize = 4 << 20;
const BATCH_BYTES_MAX: usize = 1 << 20;

#[derive(Debug)]
struct Change {
    number: u64,
    /// The hash of the item that has changed.
    source: u64,
    entry: RowImage,
    at: Time,
}

#[derive(Debug, Default)]
struct Queue {
    changes: VecDeque<Change>,
    has_sender: bool,
}

/// The unacknowledged changes, by target.
#[derive(Debug, Default)]
pub struct Outbox {
    queues: OrderedMap<ShardNumber, Queue>,
    bytes: usize,
}

impl Outbox {
    pub fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    pub fn is_full(&self, grows: bool) -> bool {
        self.bytes >= OUTBOX_BYTES_MAX + if grows { 0 } else { DELETION_BYTES }
    }

    /// Whether a backfill or a large batch may add to it, and leave room for other writes.
    pub fn has_room_for_bulk(&self) -> bool {
        self.bytes < OUTBOX_BYTES_MAX / 8
    }

    /// The time of its oldest change.
    pub fn oldest(&self) -> Option<Time> {
        self.queues
            .values()
            .filter_map(|queue| Some(queue.changes.front()?.at))
            .min()
    }

    /// Whether it has a change up to this number.
    pub fn has_any_up_to(&self, number: u64) -> bool {
        let mut oldest = self.queues.values().filter_map(|queue| queue.changes.front());
        oldest.any(|change| change.number <= number)
    }

    /// Whether it has a change of an item at or above this hash.
    pub fn has_any_from(&self, hash: u64) -> bool {
        let mut changes = self.queues.values().flat_map(|queue| &queue.changes);
        changes.any(|change| change.source >= hash)
    }

    fn push(&mut self, map: &ShardMap, change: Change) {
        self.bytes += change.entry.size_bytes();
        let queue = self
            .queues
            .get_or_insert_with(map.owner(change.entry.row.hash()), Queue::default);
        queue.changes.push_back(change);
    }

    /// Reassigns the changes after the map has grown.
    pub fn redistribute(&mut self, map: &ShardMap) {
        let mut changes: Vec<Change> =
            (self.queues.iter_mut().flat_map(|(_, queue)| queue.changes.drain(..))).collect();
        sort::by_key(&mut changes, |change| change.number);
        self.bytes = 0;
        changes.into_iter().for_each(|change| self.push(map, change));
    }

    fn claim_target(&mut self, last: u64) -> Option<ShardNumber> {
        let mut queues = self.queues.iter_mut();
        let is_due = |queue: &Queue| queue.changes.front().is_some_and(|change| change.number <= last);
        let (target, queue) = queues.find(|(_, queue)| !queue.has_sender && is_due(queue))?;
        queue.has_sender = true;
        Some(*target)
    }

    /// The next batch for a target, up to the change `last`. Without one, its sender ends.
    fn next_batch(&mut self, target: ShardNumber, last: u64) -> Option<Propagate> {
        let (queue, mut bytes) = (self.queues.get_mut(&target)?, 0);
        let changes = queue.changes.iter().take_while(|change| {
            let fits = bytes < BATCH_BYTES_MAX && change.number <= last;
            bytes += change.entry.size_bytes();
            fits
        });
        let batch: Vec<_> = changes.map(|change| (change.number, change.entry.clone())).collect();
        if batch.is_empty() {
            queue.has_sender = false;
            if queue.changes.is_empty() {
                self.queues.remove(&target);
            }
            return None;
        }
        Some(Propagate(batch))
    }

    /// The next deletions for a target, after the change `after` and up to `last`, that overtake no change of the same entry.
    fn next_deletions(&self, target: ShardNumber, after: u64, last: u64) -> Propagate {
        let (mut batch, mut bytes, mut earlier) = (Vec::new(), 0, BTreeSet::new());
        for Change { number, entry, .. } in self.queues.get(&target).iter().flat_map(|queue| &queue.changes) {
            if bytes >= BATCH_BYTES_MAX || *number > last {
                break;
            }
            if earlier.insert(&entry.row) && entry.item.is_none() && *number > after {
                bytes += entry.size_bytes();
                batch.push((*number, entry.clone()));
            }
        }
        Propagate(batch)
    }

    fn acknowledge(&mut self, node: &Node, target: ShardNumber, last: u64) {
        let Some(queue) = self.queues.get_mut(&target) else {
            return;
        };
        while let Some(change) = queue.changes.pop_front_if(|change| change.number <= last) {
            self.bytes -= change.entry.size_bytes();
            node.state().remove(Section::Outbox.numbered(change.number));
        }
        node.fence.is_outbox_full.set(self.is_full(false));
    }
}

fn enqueue(node: &Node, change: Change) {
    let mut outbox = node.outbox.borrow_mut();
    outbox.push(&node.map(), change);
    node.fence.is_outbox_full.set(outbox.is_full(false));
}

/// Loads the stored changes.
pub fn recover(node: &Node, now: Time) -> Option<()> {
    for (key, value) in node.state().section(Section::Outbox) {
        let (number, ((source, entry), at)) = (number_of(key)?, decode_timed(value)?);
        enqueue(
            node,
            Change {
                number,
                source,
                entry,
                at: at.unwrap_or(now),
            },
        );
    }
    Some(())
}

/// The number of the last change.
pub fn last_number(node: &Node) -> u64 {
    node.state().get(&Section::LastChange.key(&[])).unwrap_or(0)
}

/// Queues the changes of all indexes that follow from the change of an item.
pub fn record(node: &Node, table: &Table, change: ChangedRow<'_>) {
    for index in table.fed_indexes().filter_map(|index| table.fed_index(index.id)) {
        record_in(node, table, &index, change.before, change.after);
    }
}

/// The same for one index.
pub fn record_in(node: &Node, table: &Table, index: &FedIndex, before: Option<&Row>, after: Option<&Row>) {
    let source = after
        .or(before)
        .and_then(|row| hash_of(row.key()))
        .map_or(0, |hash| hash.0);
    let [before, after] = [before, after].map(|row| index.entry(table, row?.item()));
    if before == after {
        return;
    }
    let is_replaced = |old: &IndexRow| after.as_ref().is_some_and(|new| new.key == old.key);
    let deleted = before.filter(|old| !is_replaced(old)).map(|old| (old.key, None));
    for (key, item) in deleted.into_iter().chain(after.map(|new| (new.key, Some(new.item)))) {
        let row = RowId::new(index.id().entry_table(), key.bytes.as_bytes());
        let (number, entry) = (last_number(node) + 1, RowImage { row, item });
        node.state().put(Section::LastChange.key(&[]), &number);
        if !is_in(Canary::VolatileOutbox) {
            node.state()
                .put_timed(Section::Outbox.numbered(number), &(source, &entry), node.now());
        }
        enqueue(
            node,
            Change {
                number,
                source,
                entry,
                at: node.now(),
            },
        );
    }
}

/// A verification holds back the changes after its cut.
fn last_released(node: &Node) -> u64 {
    node.comparisons.borrow().last_released()
}

/// Starts a sender for each target that has changes.
pub async fn run(node: Rc<Node>) {
    loop {
        let target = node
            .wait(|| node.outbox.borrow_mut().claim_target(last_released(&node)))
            .await;
        node.spawn(send(Rc::clone(&node), target));
    }
}

async fn send(node: Rc<Node>, target: ShardNumber) {
    let (mut backoff, mut pruned) = (Backoff::default(), 0);
    while node.is_active() {
        let Some(batch) = node.outbox.borrow_mut().next_batch(target, last_released(&node)) else {
            return;
        };
        let (last, routes) = (
            batch.0.last().map_or(0, |(number, _)| *number),
            node.map().routes().len(),
        );
        match node.call(target, batch).await {
            Ok(()) => {
                node.outbox.borrow_mut().acknowledge(&node, target, last);
                backoff = Backoff::default();
            }
            Err(Fault::Moved(_)) if node.map().routes().len() > routes => {}
            Err(Fault::Error(Error::ServiceUnavailable(_))) => {
                prune(&node, target, &mut pruned).await;
                backoff.wait(&node).await;
            }
            Err(_) => backoff.wait(&node).await,
        }
    }
}

/// Sends a target the deletions after the change `pruned`, and advances that.
async fn prune(node: &Rc<Node>, target: ShardNumber, pruned: &mut u64) {
    loop {
        let batch = node
            .outbox
            .borrow()
            .next_deletions(target, *pruned, last_released(node));
        let Some(&(last, _)) = batch.0.last() else { return };
        if node.call(target, Prune(batch)).await.is_err() {
            return;
        }
        *pruned = last;
    }
}

/// Deletions that overtake the changes which a full target rejects. They stay in the outbox, and are repeated in their turn.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Prune(Propagate);

impl Prune {
    pub(super) async fn handle(self, node: &Rc<Node>, from: ShardNumber) -> Reply<()> {
        self.0.apply(node, from).await.map(drop)
    }
}

/// Numbered changes of index entries, in order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Propagate(Vec<(u64, RowImage)>);

impl Propagate {
    pub(super) async fn handle(self, node: &Rc<Node>, from: ShardNumber) -> Reply<()> {
        if let Some(last) = self.apply(node, from).await? {
            node.state().put(Section::Sender.numbered(from), &last);
        }
        Ok(())
    }

    /// Applies the changes after the sender's stored number, and returns the number of the last.
    async fn apply(self, node: &Rc<Node>, from: ShardNumber) -> Reply<Option<u64>> {
        let estimate = rows::estimate(node, self.0.iter().map(|(_, entry)| entry));
        // Its own changes only move within its storage. A full shard must drain them, or it could not split.
        if from != node.number() {
            node.check_owner(self.0.iter().map(|(_, entry)| entry.row.hash()))?;
            node.await_space(estimate).await?;
        }
        node.until(|| !node.fence.holds_all()).await;
        node.check_owner(self.0.iter().map(|(_, entry)| entry.row.hash()))?;
        let key = Section::Sender.numbered(from);
        let applied = node
            .state()
            .get::<u64>(&key)
            .filter(|_| !is_in(Canary::ReapplyIndexChanges));
        let new = self.0.into_iter().filter(|(number, _)| Some(*number) > applied);
        let (numbers, entries): (Vec<u64>, Vec<RowImage>) = new.unzip();
        let Some((last, first)) = numbers.last().zip(entries.first()) else {
            return Ok(None);
        };
        if from != node.number() {
            node.record_load(first.row.hash());
        }
        node.executor().check_resources(estimate)?;
        rows::apply(node, &entries, Action::Migrate).await?;
        Ok(Some(*last))
    }
}
