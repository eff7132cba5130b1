//! Locks the rows of a transaction on all their shards.
//!
//! The first attempt prepares all shards at once, and waits for no lock. A retry first queues on the shards where it has met locks, one after
//! the other in hash order, and then prepares the rest. A waiting transaction thus holds only lower hashes, so there is no deadlock. Each
//! conflict adds a shard to those that are locked in order, so there is no livelock.

use super::TransactionId;
use super::participant::{CurrentRow, Decide, Prepare, Vote};
use crate::error::Error;
use crate::shard::map::ShardNumber;
use crate::shard::message::{Fault, Reply};
use crate::shard::node::Node;
use crate::shard::retry::{CONFLICT_TIMEOUT, Retry};
use crate::shard::rows::{self, RowId};
use crate::sort;
use crate::time::Span;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The longest wait of a transaction that holds locks already. Single writes of those rows wait longer, so they outlast it.
const HOLDING_WAIT: Span = Span::from_ms(500);

/// The rows of one participant.
pub struct Share {
    pub shard: ShardNumber,
    /// Their positions among all rows.
    pub positions: Vec<usize>,
    /// `Busy` if it was not asked.
    pub vote: Reply<Vote>,
}

impl Share {
    pub fn has_conflict(&self) -> bool {
        self.vote.as_ref().is_ok_and(|vote| vote.nonce.is_none())
    }

    pub fn is_locked(&self) -> bool {
        self.vote.as_ref().is_ok_and(|vote| vote.nonce.is_some())
    }
}

/// A [`Prepare`] that first waits for its turn.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct QueuedPrepare {
    prepare: Prepare,
    wait_micros: u64,
}

impl QueuedPrepare {
    pub(in crate::shard) async fn handle(self, node: &Rc<Node>, from: ShardNumber) -> Reply<Vote> {
        self.vote(node, from, true).await
    }

    async fn vote(self, node: &Rc<Node>, from: ShardNumber, may_grow: bool) -> Reply<Vote> {
        let wait = Span::from_micros(self.wait_micros).min(CONFLICT_TIMEOUT);
        let waiter = node.fence.enqueue(&self.prepare.rows, false);
        // A split waits for this transaction to end.
        let is_held = || self.prepare.rows.iter().any(|row| node.fence.holds(row.hash()));
        node.within(wait, || waiter.is_next() || is_held()).await;
        drop(waiter);
        self.prepare.vote(node, from, may_grow).await
    }
}

/// A [`QueuedPrepare`] of rows that are only read or deleted, which a full shard accepts.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShrinkingPrepare(QueuedPrepare);

impl ShrinkingPrepare {
    pub(in crate::shard) async fn handle(self, node: &Rc<Node>, from: ShardNumber) -> Reply<Vote> {
        self.0.vote(node, from, false).await
    }
}

/// Asks one shard for its locks. With `wait`, the request queues for them.
async fn ask(node: &Rc<Node>, shard: ShardNumber, prepare: Prepare, wait: Option<Span>, grows: bool) -> Reply<Vote> {
    let queued = || QueuedPrepare {
        prepare: prepare.clone(),
        wait_micros: wait.map_or(0, Span::micros),
    };
    let vote = match wait {
        Some(_) => node.call(shard, queued()).await,
        None => node.call(shard, prepare.clone()).await,
    };
    match vote {
        // The shard may be full.
        Err(Fault::Error(Error::ServiceUnavailable(_) | Error::ThrottlingException { .. })) if !grows => {
            node.call(shard, ShrinkingPrepare(queued())).await
        }
        vote => vote,
    }
}

/// Asks for all locks. `grows` says whether the row at a position is put or updated. The shares that were not asked come last.
pub async fn acquire(
    node: &Rc<Node>,
    id: TransactionId,
    rows: &[RowId],
    grows: &dyn Fn(usize) -> bool,
    retry: &mut Retry,
) -> Vec<Share> {
    if rows.iter().any(|row| node.fence.is_locked(row)) {
        retry.contended.insert(node.number());
    }
    let groups = node.map().group(rows.iter().map(RowId::hash).enumerate());
    let share = |(shard, positions)| Share {
        shard,
        positions,
        vote: Err(Fault::Busy),
    };
    let may_queue = retry.awaits_locks(node);
    let (mut queued, mut others): (Vec<Share>, Vec<Share>) =
        (groups.into_iter().map(share)).partition(|share| may_queue && retry.contended.contains(&share.shard));
    sort::by_key(&mut queued, |share| Some(rows.get(*share.positions.first()?)?.hash()));
    let prepare = |share: &Share, wait| {
        let rows = rows::select(rows, &share.positions);
        let grows = share.positions.iter().any(|at| grows(*at));
        ask(node, share.shard, Prepare { id, rows }, wait, grows)
    };
    let mut wait_max = CONFLICT_TIMEOUT;
    for share in &mut queued {
        share.vote = prepare(share, Some(retry.lock_wait(node).min(wait_max))).await;
        if !share.is_locked() {
            break;
        }
        wait_max = HOLDING_WAIT;
    }
    if queued.iter().all(Share::is_locked) {
        let calls = others.iter().map(|share| prepare(share, None));
        let votes = node.join(calls).await;
        for (share, vote) in others.iter_mut().zip(votes) {
            share.vote = vote;
            if share.has_conflict() {
                retry.contended.insert(share.shard);
            }
        }
    }
    queued.append(&mut others);
    queued
}

/// The rows in the votes, in the order of the transaction.
///
/// # Errors
/// The first fault of a participant.
pub fn rows_of(shares: &[Share]) -> Reply<Vec<Option<CurrentRow>>> {
    let mut rows = vec![None; shares.iter().map(|share| share.positions.len()).sum()];
    for Share { positions, vote, .. } in shares {
        for (at, row) in positions.iter().zip(&vote.as_ref().map_err(Clone::clone)?.rows) {
            if let Some(place) = rows.get_mut(*at) {
                *place = Some(row.clone());
            }
        }
    }
    Ok(rows)
}

/// Ends an attempt without a commit, and releases its locks, once. A participant that misses this inquires.
pub async fn release(node: &Rc<Node>, id: TransactionId, shares: &[Share]) {
    node.transactions.borrow_mut().attempts.remove(&id);
    let may_have_locked = |share: &&Share| share.is_locked() || matches!(share.vote, Err(Fault::Lost(_)));
    let cancel = |share: &Share| node.call(share.shard, Decide { id, commit: None });
    node.join(shares.iter().filter(may_have_locked).map(cancel)).await;
}
