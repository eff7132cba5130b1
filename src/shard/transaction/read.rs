//! Read transactions. Each shard reads its rows and watches them. If all confirm afterwards that none has changed or is locked, the rows
//! form a consistent snapshot. Writers can keep a row locked indefinitely, so after a conflict, the read queues for locks as they do.

use super::locking::{self, Share};
use super::{TransactionId, lead};
use crate::error::{CancellationReason, Error, Invalid};
use crate::replica::{Canary, is_in};
use crate::request::plan::{Get, Outcome};
use crate::shard::map::ShardNumber;
use crate::shard::message::{Fault, Reply};
use crate::shard::node::Node;
use crate::shard::retry::{REQUEST_TIMEOUT, Retry};
use crate::shard::rows::{self, RowId};
use crate::time::Time;
use crate::value::Item;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// Rows that were read, each with whether it has changed since. It is not stored: without it, the read is repeated.
#[derive(Debug)]
pub struct Watch {
    rows: Vec<(RowId, bool)>,
    /// Identifies this execution of the message, which may be repeated after a restart.
    nonce: u64,
    expires: Time,
}

impl Watch {
    pub fn invalidate(&mut self, changed: &RowId) {
        let own = self.rows.iter_mut().filter(|(row, _)| row == changed);
        own.for_each(|(_, has_changed)| *has_changed = true);
    }
}

/// Reads rows, and watches them if the transaction has other shards.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Observe {
    watch: Option<TransactionId>,
    rows: Vec<RowId>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Observation {
    nonce: u64,
    /// Each item, and whether it is locked.
    rows: Vec<(Option<Item>, bool)>,
}

impl Observe {
    pub(in crate::shard) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<Observation> {
        rows::admit_reads(node, &self.rows)?;
        let items = rows::read_all(node, &self.rows).await?;
        let locked: Vec<bool> = self.rows.iter().map(|row| node.fence.is_locked(row)).collect();
        let nonce = node.random().bits();
        if let Some(id) = self.watch {
            let (rows, expires) = (
                self.rows.into_iter().map(|row| (row, false)).collect(),
                node.now() + REQUEST_TIMEOUT,
            );
            let watches = &mut node.transactions.borrow_mut().watches;
            watches.retain(|_, watch| watch.expires > node.now());
            watches.insert(id, Watch { rows, nonce, expires });
        }
        let rows = items.into_iter().zip(locked).collect();
        Ok(Observation { nonce, rows })
    }
}

/// Ends a watch. The reply says for each row whether it has changed or is locked.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Validate(TransactionId, u64);

impl Validate {
    pub(in crate::shard) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<Vec<bool>> {
        let watch = node.transactions.borrow_mut().watches.remove(&self.0);
        let rows = watch.filter(|watch| watch.nonce == self.1).ok_or(Fault::Busy)?.rows;
        node.check_owner(rows.iter().map(|(row, _)| row.hash()))?;
        Ok((rows
            .iter()
            .map(|(row, has_changed)| *has_changed || node.fence.is_locked(row)))
        .collect())
    }
}

fn cancelled(reasons: impl Iterator<Item = Option<CancellationReason>>) -> Fault {
    let reasons = reasons
        .map(|reason| reason.unwrap_or(CancellationReason::None))
        .collect();
    Error::TransactionCanceledException { reasons }.into()
}

/// Reads rows under locks. `None` if it does not get them all.
async fn read_locked(node: &Rc<Node>, rows: &[RowId], retry: &mut Retry) -> Option<Vec<Option<Item>>> {
    let (id, first) = (TransactionId::new(node), node.meta().range.first);
    // It stores nothing here, so no split has to wait for it.
    lead::begin(node, id, first, None);
    let shares = locking::acquire(node, id, rows, &|_| false, retry).await;
    let is_consistent = shares.iter().all(Share::is_locked) && lead::is_open(node, id);
    locking::release(node, id, &shares).await;
    let rows = locking::rows_of(&shares).ok().filter(|_| is_consistent)?;
    rows.into_iter().map(|row| Some(row?.item)).collect()
}

/// One attempt at TransactGetItems.
pub async fn read(node: &Rc<Node>, gets: &[Result<Get, Invalid>], retry: &mut Retry) -> Reply<Outcome> {
    if gets.iter().any(Result::is_err) {
        let reasons = gets
            .iter()
            .map(|get| get.as_ref().err().cloned().map(CancellationReason::ValidationError));
        return Err(cancelled(reasons));
    }
    let rows: Vec<RowId> = gets.iter().flatten().map(RowId::of_get).collect();
    if !retry.contended.is_empty()
        && retry.awaits_locks(node)
        && let Some(items) = read_locked(node, &rows, retry).await
    {
        return Ok(Outcome::BatchGot(items));
    }
    let shares = node.map().group(rows.iter().map(RowId::hash).enumerate());
    let watch = (shares.len() > 1 && !is_in(Canary::SkipValidation)).then(|| TransactionId::new(node));
    let observe = |(shard, positions): &(ShardNumber, Vec<usize>)| {
        let rows = rows::select(&rows, positions);
        node.call(*shard, Observe { watch, rows })
    };
    let observed = node.join(shares.iter().map(observe)).await;
    let validate = async |((shard, _), observed): (&(ShardNumber, Vec<usize>), Reply<Observation>)| {
        let Observation { nonce, mut rows } = observed?;
        if let Some(id) = watch {
            let changed = node.call(*shard, Validate(id, nonce)).await?;
            rows.iter_mut()
                .zip(changed)
                .for_each(|((_, has_conflict), has_changed)| *has_conflict |= has_changed);
        }
        Reply::Ok(rows)
    };
    let validated = node.join(shares.iter().zip(observed).map(validate)).await;
    let mut results = vec![(None, true); rows.len()];
    for ((shard, positions), own) in shares.iter().zip(validated) {
        for (at, result) in positions.iter().zip(own?) {
            if let (_, true) = result {
                retry.contended.insert(*shard);
            }
            if let Some(place) = results.get_mut(*at) {
                *place = result;
            }
        }
    }
    let (items, conflicts): (Vec<Option<Item>>, Vec<bool>) = results.into_iter().unzip();
    match conflicts.contains(&true) {
        false => Ok(Outcome::BatchGot(items)),
        true if retry.awaits_locks(node) => Err(Fault::Busy),
        true => Err(cancelled(
            conflicts
                .iter()
                .map(|has| has.then_some(CancellationReason::TransactionConflict)),
        )),
    }
}
