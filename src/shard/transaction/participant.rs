//! A participant locks rows and returns them, and later writes the images of the lead's decision. It never unlocks on its own.

use super::{Inquire, TransactionId};
use crate::error::Error;
use crate::error::spread::SpreadFault;
use crate::executor::MemoryEstimate;
use crate::replica::{Canary, is_in};
use crate::request::plan::Source;
use crate::shard::map::ShardNumber;
use crate::shard::message::{Fault, Reply};
use crate::shard::node::Node;
use crate::shard::rows::{self, RowId, RowImage};
use crate::shard::state::{Section, decode, decode_timed, encode};
use crate::time::{Span, Time};
use crate::value::Item;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// How long a participant waits for a decision before it inquires.
const INQUIRY_DELAY: Span = Span::from_ms(5_000);

const STORED_BYTES_MAX: usize = 8 << 20;

/// The rows that a transaction has locked.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Locks {
    /// Identifies this execution of the prepare. If the message is repeated after the commit, its locks must not be committed again.
    pub nonce: u64,
    pub rows: Vec<RowId>,
    #[serde(skip)]
    pub since: Time,
}

fn key(id: TransactionId) -> Vec<u8> {
    Section::Locks.key(&encode(&id))
}

fn lock(node: &Node, id: TransactionId, locks: Locks) {
    node.fence.locks.borrow_mut().extend(locks.rows.iter().cloned());
    node.transactions.borrow_mut().prepared.insert(id, locks);
}

fn unlock(node: &Node, id: TransactionId) {
    let locks = node.transactions.borrow_mut().prepared.remove(&id);
    for row in locks.iter().flat_map(|locks| &locks.rows) {
        node.fence.locks.borrow_mut().remove(row);
    }
    node.state().remove(key(id));
}

fn nonce(node: &Node, id: TransactionId) -> Option<u64> {
    Some(node.transactions.borrow().prepared.get(&id)?.nonce)
}

/// Stores the locks of a transaction. The lead stores its own only with the decision.
pub fn store(node: &Node, id: TransactionId) {
    if let Some(locks) = node
        .transactions
        .borrow()
        .prepared
        .get(&id)
        .filter(|_| !is_in(Canary::VolatileLocks))
    {
        node.state().put_timed(key(id), locks, locks.since);
    }
}

pub fn recover(node: &Rc<Node>, now: Time) -> Option<()> {
    for (key, value) in node.state().section(Section::Locks) {
        let (id, (mut locks, since)) = (decode(key.get(1..)?)?, decode_timed::<Locks>(value)?);
        locks.since = since.unwrap_or(now);
        node.spawn(await_decision(Rc::clone(node), id, locks.nonce));
        lock(node, id, locks);
    }
    Some(())
}

async fn await_decision(node: Rc<Node>, id: TransactionId, own: u64) {
    while !node
        .within(INQUIRY_DELAY, || nonce(&node, id) != Some(own) || !node.is_active())
        .await
    {
        let decision = match is_in(Canary::UnlockOnTimeout) {
            true => Ok(None),
            false => node.call(id.lead, Inquire(id)).await,
        };
        if let Ok(commit) = decision {
            // After a failure, the next inquiry repeats it.
            Decide { id, commit }.handle(&node, id.lead).await.ok();
        }
    }
}

/// Locks rows, unless any of them is locked already.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Prepare {
    pub id: TransactionId,
    pub rows: Vec<RowId>,
}

/// The reply to a [`Prepare`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Vote {
    /// Present if the rows are locked for the transaction.
    pub nonce: Option<u64>,
    pub rows: Vec<CurrentRow>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CurrentRow {
    pub item: Option<Item>,
    /// Whether another transaction has locked it.
    pub has_conflict: bool,
    /// The approximate size of its item collection, in a table with LSIs. Responses show whole gigabytes.
    pub collection_bytes: Option<u64>,
}

fn collection_bytes(node: &Node, row: &RowId) -> Option<u64> {
    let (table, key) = row.resolve(node).filter(|(table, _)| !table.local_indexes.is_empty())?;
    let (range, executor) = (table.collection(&key.bytes)?, node.executor());
    let sources = std::iter::once(Source::Table).chain((0..table.local_indexes.len()).map(Source::Local));
    let bytes = |source| {
        Some(
            executor
                .cluster
                .snapshot(&table, source)
                .owner(&row.key)?
                .estimated_range_bytes(&range),
        )
    };
    Some(sources.filter_map(bytes).sum())
}

/// The items travel to the lead, and their images are stored with its decision. All copies must fit in an isolate.
pub fn check_size<'a>(items: impl Iterator<Item = &'a Item>) -> Result<(), Error> {
    match items.map(Item::size_bytes).sum::<usize>() <= STORED_BYTES_MAX {
        true => Ok(()),
        false => Err(Error::invalid(SpreadFault::TransactionSize)),
    }
}

impl Prepare {
    pub(in crate::shard) async fn handle(self, node: &Rc<Node>, from: ShardNumber) -> Reply<Vote> {
        self.vote(node, from, true).await
    }

    /// A decision is applied whatever it costs, so this is the last point at which a full shard can reject rows that `may_grow`.
    pub(super) async fn vote(self, node: &Rc<Node>, from: ShardNumber, may_grow: bool) -> Reply<Vote> {
        let Prepare { id, rows } = self;
        let estimate = match may_grow {
            true => MemoryEstimate::Grow(rows.len() * rows::ROW_OVERHEAD_BYTES),
            false => MemoryEstimate::Delete,
        };
        node.await_space_in_order(estimate, &|| rows.clone()).await?;
        if nonce(node, id).is_some() {
            return Err(Fault::Busy);
        }
        rows::admit_writes(node, &rows, may_grow)?;
        node.executor().admit(estimate)?;
        let items = rows::read_all(node, &rows).await?;
        check_size(items.iter().flatten())?;
        let current = |(row, item): (&RowId, Option<Item>)| CurrentRow {
            item,
            has_conflict: node.fence.is_locked(row),
            collection_bytes: collection_bytes(node, row),
        };
        let current: Vec<CurrentRow> = rows.iter().zip(items).map(current).collect();
        let nonce = current
            .iter()
            .all(|row| !row.has_conflict)
            .then(|| node.random().bits());
        if let Some(nonce) = nonce {
            let since = node.now();
            lock(node, id, Locks { nonce, rows, since });
            if from != node.number() {
                store(node, id);
                node.spawn(await_decision(Rc::clone(node), id, nonce));
            }
        }
        Ok(Vote { nonce, rows: current })
    }
}

/// A participant's part of a commit decision.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Commit {
    pub nonce: u64,
    pub images: Vec<RowImage>,
}

/// Ends a transaction on a participant. Without a commit, it is cancelled.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Decide {
    pub id: TransactionId,
    pub commit: Option<Commit>,
}

impl Decide {
    pub(in crate::shard) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<()> {
        let Some(own) = nonce(node, self.id) else { return Ok(()) };
        if let Some(commit) = self
            .commit
            .filter(|commit| commit.nonce == own || is_in(Canary::IgnoreNonce))
        {
            // After a crash, this is repeated. The rows are still locked, and an unchanged row gets no stream record.
            rows::apply(node, &commit.images, rows::put_or_delete).await?;
        }
        unlock(node, self.id);
        Ok(())
    }
}
