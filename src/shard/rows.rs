//! Reads and writes of single rows and of batches.

use super::map::ShardNumber;
use super::message::{Fault, Reply};
use super::node::Node;
use super::relay::throttled;
use super::retry::{LOCK_TIMEOUT, REQUEST_TIMEOUT, Retry, at_most_once};
use crate::cluster::{Cluster, local};
use crate::error::{Error, Missing};
use crate::executor::MemoryEstimate;
use crate::limits;
use crate::request::plan::{Action, Get, OnFailure, Outcome, Replacement, Work, Write, Written, evaluate};
use crate::rows::{Row, TableSnapshot};
use crate::runs::Unread;
use crate::table::{RowKey, Table, TableId};
use crate::value::Item;
use crate::value::key::{KeyRange, OrderedBytes, PartitionHash, hash_of};
use serde::{Deserialize, Serialize};
use std::ops::ControlFlow;
use std::rc::Rc;

/// The most parts that the cluster takes in one batch.
const BATCH_ROWS_MAX: usize = 128;
/// The size of a slice of a batch write, including its index entries.
const SLICE_BYTES: usize = 1 << 20;
/// The memory of a row besides its key and its item, for limits on collections of rows.
pub const ROW_OVERHEAD_BYTES: usize = 128;

/// Identifies a row of a table or an entry table.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RowId {
    /// The id of its table.
    pub table: u32,
    /// Its ordered key, which starts with the partition hash.
    #[serde(with = "serde_bytes")]
    pub key: Vec<u8>,
}

impl RowId {
    /// The row with this ordered key.
    pub fn new(table: TableId, key: &[u8]) -> Self {
        let (table, key) = (table.0, key.to_vec());
        RowId { table, key }
    }

    pub(super) fn of_get(get: &Get) -> Self {
        RowId::new(get.table.id, get.key.bytes.as_bytes())
    }

    pub(super) fn of_write(write: &Write) -> Self {
        RowId::new(write.table.id, write.key.bytes.as_bytes())
    }

    pub(super) fn written_by(work: &Work) -> Vec<Self> {
        let mut rows = Vec::new();
        work.for_each_write(&mut |write| rows.push(RowId::of_write(write)));
        rows
    }

    /// Its partition hash.
    pub fn hash(&self) -> u64 {
        hash_of(&self.key).map_or(0, |hash| hash.0)
    }

    /// Its table and its key, unless the table has been deleted.
    pub(super) fn resolve(&self, node: &Node) -> Option<(Rc<Table>, RowKey)> {
        let local = Rc::clone(local::table(&node.executor().cluster, TableId(self.table))?);
        let definitions = node.definitions();
        // The shared definition has the vector indexes, on which the size of a row depends.
        let shared = definitions.catalog.get(local.name.as_str()).cloned();
        let key = RowKey {
            hash: PartitionHash(self.hash()),
            bytes: OrderedBytes::new(&self.key),
        };
        Some((shared.unwrap_or(local), key))
    }

    fn write(&self, node: &Node, action: Action) -> Option<Write> {
        let (table, key) = self.resolve(node)?;
        Some(Write {
            table,
            key,
            action,
            condition: None,
            on_failure: OnFailure::Refuse,
            closed: None,
        })
    }
}

/// A row as it is to become: `None` deletes it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RowImage {
    /// The row.
    pub row: RowId,
    /// Its new item.
    pub item: Option<Item>,
}

impl RowImage {
    /// Its approximate size in memory.
    pub fn size_bytes(&self) -> usize {
        self.row.key.len() + self.item.as_ref().map_or(0, |item| item.bytes().len()) + ROW_OVERHEAD_BYTES
    }
}

pub fn not_found() -> Error {
    Error::ResourceNotFoundException(Missing::Resource)
}

/// The action of a write that streams record.
pub fn put_or_delete(item: Option<Item>) -> Action {
    item.map_or(Action::Delete, Action::Put)
}

/// Writes rows in order, without checking ranges or locks. Those of deleted tables are skipped. It is idempotent.
pub async fn apply(node: &Node, images: &[RowImage], action: fn(Option<Item>) -> Action) -> Result<(), Error> {
    for images in images.chunks(BATCH_ROWS_MAX) {
        let writes = images
            .iter()
            .filter_map(|image| image.row.write(node, action(image.item.clone())));
        for result in write_all(node, writes.collect()).await? {
            result?;
        }
    }
    Ok(())
}

/// The resource estimate of [`apply`] for these rows.
pub fn estimate<'a>(node: &Node, images: impl Iterator<Item = &'a RowImage> + Clone) -> MemoryEstimate {
    match images
        .clone()
        .any(|image| image.item.is_some() && image.row.resolve(node).is_some())
    {
        true => MemoryEstimate::Grow(images.map(RowImage::size_bytes).sum()),
        false => MemoryEstimate::Delete,
    }
}

/// Whether a write may need more space.
pub fn grows(write: &Write) -> bool {
    MemoryEstimate::of_writes(std::iter::once(write)) != MemoryEstimate::Delete
}

async fn write_all(node: &Node, writes: Vec<Write>) -> Result<Vec<Result<Box<Written>, Error>>, Error> {
    match node.submit(Work::BatchWrite(writes)).await? {
        Outcome::BatchWrote(results) => Ok(results),
        _ => Err(Error::InternalServerError),
    }
}

/// Reads rows at one instant, without checking ranges or locks.
pub async fn read_all(node: &Node, rows: &[RowId]) -> Result<Vec<Option<Item>>, Error> {
    let get = |row: &RowId| {
        let (table, key) = row.resolve(node).filter(|_| rows.len() <= BATCH_ROWS_MAX)?;
        let consistent = true;
        Some(Get { table, key, consistent })
    };
    let gets = rows.iter().map(get).collect::<Option<_>>().ok_or_else(not_found)?;
    match node.submit(Work::BatchGet(gets)).await? {
        Outcome::BatchGot(items) => Ok(items),
        _ => Err(Error::InternalServerError),
    }
}

/// The current rows of a local table.
pub fn snapshot(cluster: &Cluster, table: TableId) -> TableSnapshot {
    let table = local::table(cluster, table);
    table.map_or_else(TableSnapshot::default, |table| {
        cluster.snapshot(table, crate::request::plan::Source::Table)
    })
}

/// Reads the next rows of `range`, which becomes the keys that are left. `None` if it has to wait for blocks.
pub fn scan(node: &Node, table: TableId, range: &mut KeyRange, bytes_max: usize) -> Option<Result<Vec<Row>, Unread>> {
    scan_snapshot(&snapshot(&node.executor().cluster, table), range, bytes_max)
}

/// The same for a snapshot.
pub fn scan_snapshot(
    snapshot: &TableSnapshot,
    range: &mut KeyRange,
    bytes_max: usize,
) -> Option<Result<Vec<Row>, Unread>> {
    let (mut rows, mut bytes) = (Vec::new(), 0);
    let scanned = snapshot.scan(range, true, &mut |row| {
        rows.push(row.clone());
        bytes += row.key().len() + row.item().bytes().len() + ROW_OVERHEAD_BYTES;
        if bytes >= bytes_max {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    });
    match scanned {
        Err(Unread::Miss) if rows.is_empty() => None,
        Err(Unread::Failed) if rows.is_empty() => Some(Err(Unread::Failed)),
        Ok(_) | Err(_) => Some(Ok(rows)),
    }
}

/// Checks that this shard serves the rows of a request, and counts the request.
pub fn admit_reads(node: &Node, rows: &[RowId]) -> Reply<()> {
    node.check_owner(rows.iter().map(RowId::hash))?;
    rows.iter().take(1).for_each(|row| node.record_load(row.hash()));
    Ok(())
}

/// Whether writes of these rows would add to a full outbox.
fn is_throttled(node: &Node, rows: &[RowId], grows: bool) -> bool {
    let has_index = |row: &RowId| {
        row.resolve(node)
            .is_some_and(|(table, _)| table.fed_indexes().next().is_some())
    };
    node.outbox.borrow().is_full(grows) && rows.iter().any(has_index)
}

/// Like [`admit_reads`], for rows that are to be written or locked.
pub fn admit_writes(node: &Node, rows: &[RowId], grows: bool) -> Reply<()> {
    node.check_owner(rows.iter().map(RowId::hash))?;
    // The request may have been planned before a restore began.
    node.definitions().catalog.check_available()?;
    if rows.iter().any(|row| node.fence.holds(row.hash())) {
        return Err(Fault::Busy);
    }
    if is_throttled(node, rows, grows) {
        return Err(throttled().into());
    }
    for deletion in rows
        .iter()
        .filter(|_| !grows)
        .filter_map(|row| row.write(node, Action::Delete))
    {
        let executor = node.executor();
        executor.gate.check_deletion(&deletion, &executor.cluster)?;
    }
    admit_reads(node, rows)
}

/// Waits a while for a split to release rows, and for room in the outbox.
pub async fn await_admission(node: &Node, rows: &[RowId], grows: bool) {
    let is_held = |row: &RowId| node.fence.holds(row.hash());
    node.within(LOCK_TIMEOUT, || {
        !rows.iter().any(is_held) && !is_throttled(node, rows, grows)
    })
    .await;
}

/// Also waits for transactions to release them. The caller takes no lock, so it goes before the transactions that wait.
async fn await_release(node: &Node, rows: &[RowId], grows: bool) {
    await_admission(node, rows, grows).await;
    if !node.fence.are_unlocked(rows) {
        let _waiter = node.fence.enqueue(rows, true);
        node.within(LOCK_TIMEOUT, || node.fence.are_unlocked(rows)).await;
    }
}

/// GetItem.
pub async fn get(node: &Node, get: Box<Get>) -> Reply<Outcome> {
    node.check_owner([get.key.hash.0])?;
    node.record_load(get.key.hash.0);
    Ok(node.submit(Work::Get(get)).await?)
}

/// PutItem, UpdateItem and DeleteItem.
pub async fn write(node: &Node, write: Rc<Write>) -> Reply<Outcome> {
    let rows = [RowId::of_write(&write)];
    await_release(node, &rows, grows(&write)).await;
    admit_writes(node, &rows, grows(&write))?;
    if rows.iter().any(|row| node.fence.is_locked(row)) {
        return Err(Error::TransactionConflictException.into());
    }
    Ok(node.submit(Work::Write(write)).await?)
}

/// Executes the parts of a batch on their owners, concurrently, and follows redirects. `execute` gets a shard and the positions of its
/// parts, and returns a result for each part, or `None` to repeat it. A part that cannot be executed gets an error.
pub async fn scatter<T>(
    node: &Node,
    hashes: &[u64],
    execute: impl AsyncFn(ShardNumber, &[usize]) -> Reply<Vec<Option<Result<T, Error>>>>,
) -> Vec<Result<T, Error>> {
    let mut results: Vec<Option<Result<T, Error>>> = hashes.iter().map(|_| None).collect();
    let mut retry = Retry::new(node);
    loop {
        let open = hashes
            .iter()
            .copied()
            .enumerate()
            .zip(&results)
            .filter(|(_, result)| result.is_none());
        let groups = node.map().group(open.map(|(part, _)| part));
        let replies = node
            .join(groups.iter().map(|(shard, parts)| execute(*shard, parts)))
            .await;
        let mut last_fault = Fault::Busy;
        for ((_, parts), reply) in groups.iter().zip(replies) {
            let own = match reply {
                Ok(own) => own,
                Err(Fault::Error(error)) => parts.iter().map(|_| Some(Err(error.clone()))).collect(),
                Err(fault) => {
                    last_fault = fault;
                    continue;
                }
            };
            for (part, result) in parts.iter().zip(own) {
                results
                    .get_mut(*part)
                    .into_iter()
                    .zip([result])
                    .for_each(|(place, result)| *place = result);
            }
        }
        let error = match results.iter().all(Option::is_some) {
            true => Error::InternalServerError,
            false => match retry.after(node, last_fault).await {
                Ok(()) => continue,
                Err(error) => error,
            },
        };
        return (results
            .into_iter()
            .map(|result| result.unwrap_or_else(|| Err(error.clone()))))
        .collect();
    }
}

pub fn select<T: Clone>(all: &[T], positions: &[usize]) -> Vec<T> {
    positions.iter().filter_map(|at| all.get(*at).cloned()).collect()
}

/// Reads rows. The reply ends after the row that exceeds the size limit of a batch.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReadRows(Vec<RowId>);

impl ReadRows {
    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<Vec<Option<Item>>> {
        admit_reads(node, &self.0)?;
        let (mut items, mut bytes) = (read_all(node, &self.0).await?, 0);
        items.retain(|item| {
            let fits = bytes <= limits::BATCH_GET_REPLY_BYTES_MAX;
            bytes += item.as_ref().map_or(0, Item::size_bytes);
            fits
        });
        Ok(items)
    }
}

/// BatchGetItem, and BatchExecuteStatement of reads. The rows of a shard that does not respond are unprocessed.
pub async fn batch_get(node: &Rc<Node>, gets: &[Get]) -> Reply<Outcome> {
    let rows: Vec<RowId> = gets.iter().map(RowId::of_get).collect();
    let hashes: Vec<u64> = rows.iter().map(RowId::hash).collect();
    let results = scatter(node, &hashes, async |shard, parts| {
        let items = node
            .call(shard, ReadRows(select(&rows, parts)))
            .await?
            .into_iter()
            .map(Ok);
        Ok((items.chain(std::iter::repeat_with(|| Err(throttled()))).map(Some))
            .take(parts.len())
            .collect())
    });
    let results = results.await;
    let is_final = |error: &&Error| !error.is_throttling() && !matches!(error, Error::ServiceUnavailable(_));
    match results.iter().filter_map(|result| result.as_ref().err()).find(is_final) {
        Some(error) => Err(error.clone().into()),
        None if results.iter().all(Result::is_ok) => Ok(Outcome::BatchGot(results.into_iter().flatten().collect())),
        None => Ok(Outcome::BatchGotSome(results)),
    }
}

/// Writes rows, each by itself. One with an expected item is a compare-and-set.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WriteRows(Vec<(RowImage, Option<Option<Item>>)>);

/// The result of one write.
#[derive(Debug, Serialize, Deserialize)]
pub enum RowResult {
    /// The item before, and the size of its item collection.
    Written(Option<Item>, Option<u64>),
    Failed(#[serde(with = "super::relay")] Error),
}

impl WriteRows {
    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<Vec<RowResult>> {
        let write = |(RowImage { row, item }, expected)| {
            let action = match expected {
                Some(expected) => Action::Replace(Box::new(Replacement {
                    expected,
                    item,
                    fence: None,
                })),
                None => put_or_delete(item),
            };
            row.write(node, action)
        };
        let writes: Option<Vec<Write>> = self.0.into_iter().take(BATCH_ROWS_MAX).map(write).collect();
        let results = write_locally(node, writes.ok_or_else(not_found)?, &[])
            .await?
            .into_iter();
        let result = |result: Result<Box<Written>, Error>| match result {
            Ok(written) => RowResult::Written(written.before, written.collection_bytes),
            Err(error) => RowResult::Failed(error),
        };
        Ok(results.map(result).collect())
    }
}

/// `later` are the remaining writes of the same request.
async fn write_locally(
    node: &Node,
    mut writes: Vec<Write>,
    later: &[Write],
) -> Reply<Vec<Result<Box<Written>, Error>>> {
    let rows: Vec<RowId> = writes.iter().map(RowId::of_write).collect();
    let grows = writes.iter().any(grows);
    let unwritten = || writes.iter().chain(later).map(RowId::of_write).collect();
    node.await_space_in_order(MemoryEstimate::of_writes(writes.iter()), &unwritten)
        .await?;
    await_release(node, &rows, grows).await;
    admit_writes(node, &rows, grows)?;
    let locked: Vec<bool> = rows.iter().map(|row| node.fence.is_locked(row)).collect();
    writes.retain(|write| !node.fence.is_locked(&RowId::of_write(write)));
    node.executor().admit(MemoryEstimate::of_writes(writes.iter()))?;
    let mut results = write_all(node, writes).await?.into_iter();
    let result = |is_locked: bool| (!is_locked).then(|| results.next()).flatten();
    let results = locked.into_iter().map(result);
    Ok((results.map(|result| result.unwrap_or(Err(Error::TransactionConflictException)))).collect())
}

/// Sends only the rows that a shard owns, because a copy of a 16 MB batch for each of 25 shards would not fit in memory. So statements that
/// depend on the stored item are evaluated here, and written by compare-and-set.
async fn write_remotely(
    node: &Rc<Node>,
    shard: ShardNumber,
    writes: Vec<Write>,
) -> Reply<Vec<Option<Result<Box<Written>, Error>>>> {
    let is_blind = |write: &Write| write.condition.is_none() && matches!(write.action, Action::Put(_) | Action::Delete);
    let rows: Vec<RowId> = writes.iter().map(RowId::of_write).collect();
    let expected: Vec<Option<Option<Item>>> = match writes.iter().all(is_blind) {
        true => vec![None; writes.len()],
        false => (node.call(shard, ReadRows(rows.clone())).await?.into_iter().map(Some)).collect(),
    };
    let evaluated = writes.iter().zip(&expected);
    let evaluated: Vec<_> = evaluated
        .map(|(write, before)| evaluate(write, before.as_ref().and_then(Option::as_ref)))
        .collect();
    let images = rows
        .into_iter()
        .zip(expected)
        .zip(&evaluated)
        .filter_map(|((row, expected), evaluated)| {
            let item = evaluated.as_ref().ok()?.after.clone();
            Some((RowImage { row, item }, expected))
        });
    let message = WriteRows(images.collect());
    let mut results = at_most_once(node, node.call(shard, message).await)?.into_iter();
    let results = evaluated.into_iter().map(
        |evaluated| match evaluated.map(|evaluated| (evaluated, results.next())) {
            Ok((_, Some(RowResult::Failed(Error::ConditionalCheckFailedException { .. })))) => None,
            Err(error) | Ok((_, Some(RowResult::Failed(error)))) => Some(Err(error)),
            Ok((_, None)) => Some(Err(Error::InternalServerError)),
            Ok((evaluated, Some(RowResult::Written(before, collection_bytes)))) => Some(Ok(Box::new(Written {
                before,
                after: evaluated.after,
                updated: evaluated.updated,
                collection_bytes,
            }))),
        },
    );
    Ok(results.collect())
}

/// BatchWriteItem, and BatchExecuteStatement of writes. The rows of a shard that does not respond are unprocessed.
///
/// Each row is copied for messages, for the journal and for every index. So a large batch is written in slices, each after the last one has
/// been stored and the outbox has room. It holds the rows of the remaining slices while it waits for its own storage.
pub async fn batch_write(node: &Rc<Node>, mut writes: &[Write]) -> Reply<Outcome> {
    let (mut results, started) = (Vec::new(), node.now());
    loop {
        let (slice, rest) = writes.split_at(slice_length(writes));
        results.extend(write_slice(node, slice, rest).await);
        writes = rest;
        if writes.is_empty() {
            return Ok(Outcome::BatchWrote(results));
        }
        node.holding(|| rest.iter().map(RowId::of_write).collect(), node.flush())
            .await;
        node.within(LOCK_TIMEOUT, || node.outbox.borrow().has_room_for_bulk())
            .await;
        if node.now() >= started + REQUEST_TIMEOUT {
            results.extend(writes.iter().map(|_| Err(throttled())));
            return Ok(Outcome::BatchWrote(results));
        }
    }
}

/// The number of writes in the next slice, including the one that exceeds its size.
pub fn slice_length(writes: &[Write]) -> usize {
    let mut bytes = 0;
    let fits = |write: &&Write| {
        let fits = bytes < SLICE_BYTES;
        if let Action::Put(item) | Action::Migrate(Some(item)) = &write.action {
            bytes += item.size_bytes() * (1 + write.table.fed_indexes().count());
        }
        fits
    };
    writes.iter().take_while(fits).count()
}

async fn write_slice(node: &Rc<Node>, writes: &[Write], later: &[Write]) -> Vec<Result<Box<Written>, Error>> {
    let hashes: Vec<u64> = writes.iter().map(|write| write.key.hash.0).collect();
    let results = scatter(node, &hashes, async |shard, parts| match shard == node.number() {
        true => Ok(write_locally(node, select(writes, parts), later)
            .await?
            .into_iter()
            .map(Some)
            .collect()),
        false => write_remotely(node, shard, select(writes, parts)).await,
    });
    results.await
}
