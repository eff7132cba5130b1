//! The types between planning and the cluster: work, and its outcomes.

use super::closed::Closed;
use crate::error::{Error, Invalid};
use crate::expression::{Condition, Update, Updated};
use crate::limits;
use crate::request::token::Token;
use crate::table::{
    Annotation, AttributeName, Author, Backup, Expiry, IndexId, KinesisChange, Origin, RecordNumber, RecoveryWindow,
    ReplicaChange, Restoring, RowKey, ScalingChange, ShardChainId, ShardId, SharedChange, StreamRecord, Table,
    TableChange, TableId, TableName, TableSpec, TableStatistics, TimeToLiveChange, Transfer, TransferId,
};
use crate::value::Item;
use crate::value::key::{KeyRange, OrderedBytes, PartitionHash};
use crate::value::vector::{Nearest, Query};
use std::ops::RangeInclusive;
use std::rc::Rc;

/// Work for the cluster, and the [`Outcome`] each kind ends in. A failure of the whole is an [`Error`] instead.
#[derive(Debug)]
pub enum Work {
    /// GetItem: [`Outcome::Got`].
    Get(Box<Get>),
    /// BatchGetItem: [`Outcome::BatchGot`] or [`Outcome::BatchGotSome`], in order.
    BatchGet(Vec<Get>),
    /// PutItem, UpdateItem, DeleteItem: [`Outcome::Wrote`].
    Write(Rc<Write>),
    /// BatchWriteItem: [`Outcome::BatchWrote`], in order.
    BatchWrite(Vec<Write>),
    /// TransactWriteItems, and ExecuteTransaction of writes: [`Outcome::Transacted`] or [`Outcome::Replayed`]. What is refused is a
    /// TransactionCanceledException.
    TransactWrite(Box<TransactWrite>),
    /// TransactGetItems, and ExecuteTransaction of reads: [`Outcome::BatchGot`], in order. A read that was found to be invalid has its
    /// cause instead, and refuses the whole.
    TransactGet(Vec<Result<Get, Invalid>>),
    /// Query, Scan and SearchVectors: [`Outcome::Walked`].
    Walk(Rc<Walk>),
    /// A SELECT of several keys: one page over walks of one table or index, one after the other. [`Outcome::Walked`].
    Walks(Vec<Walk>),
    /// Operations on shards: [`Outcome::Shard`].
    Shard(Box<ShardRead>),
    /// Table operations, for the admin actor: [`Outcome::Table`].
    Control(Control),
    /// Nothing to do: the reply has the answer. [`Outcome::Answered`].
    Answer,
}

/// One item to read by its key.
#[derive(Clone, Debug)]
pub struct Get {
    /// The table.
    pub table: Rc<Table>,
    /// The row.
    pub key: RowKey,
    /// True to read from the leader.
    pub consistent: bool,
}

/// One item to write.
#[derive(Clone, Debug)]
pub struct Write {
    /// The table.
    pub table: Rc<Table>,
    /// The row.
    pub key: RowKey,
    /// What to do to it.
    pub action: Action,
    /// What must hold of the item as it is.
    pub condition: Option<Condition>,
    /// What it comes to if that does not hold.
    pub on_failure: OnFailure,
    /// Index entries that this write may not change, because their index is throttled. `None` if throttling is off.
    pub closed: Option<Rc<Closed>>,
}

/// What a write comes to whose condition does not hold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OnFailure {
    /// ConditionalCheckFailedException.
    #[default]
    Refuse,
    /// ConditionalCheckFailedException that carries the item.
    ReturnOld,
    /// DuplicateItemException: an INSERT that met an item.
    Duplicate,
}

/// What a write does.
#[derive(Clone, Debug)]
pub enum Action {
    /// Puts the item in place of what is there.
    Put(Item),
    /// Changes the item, or an item that only has its key if nothing is there.
    Update {
        /// The change; none stores a key-only item where nothing is and leaves alone what is there.
        update: Option<Update>,
        /// The key attributes.
        key: Item,
        /// True for AttributeUpdates, which words what it cannot do differently.
        legacy: bool,
    },
    /// Deletes the item, if it is there.
    Delete,
    /// Deletes the item if its time to live is still `expiry`.
    Expire {
        /// The attribute that says when.
        attribute: AttributeName,
        /// The time to live that has passed.
        expiry: Expiry,
    },
    /// Applies a write of another region, unless the item has changed.
    Replace(Box<Replacement>),
    /// Puts or deletes a row that moves between shards.
    Migrate(Option<Item>),
    /// Leaves the item as it is: only in transactions, where a condition is all that an action may be.
    Check,
}

/// An item that takes the place of exactly another one. `None` is no item.
#[derive(Clone, Debug)]
pub struct Replacement {
    /// What must be there.
    pub expected: Option<Item>,
    /// What is there afterwards.
    pub item: Option<Item>,
    /// Set if it applies a write of another region.
    pub fence: Option<Fence>,
}

/// Rejects a replicated write once its row has changed, even if it has the expected item again. See [`crate::cluster::Commits`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fence(pub u64);

impl Action {
    /// The fence of a replicated write.
    #[inline]
    pub fn fence(&self) -> Option<Fence> {
        match self {
            Action::Replace(replacement) if crate::features::Feature::GlobalTables.is_built() => replacement.fence,
            Action::Replace(_)
            | Action::Put(_)
            | Action::Update { .. }
            | Action::Delete
            | Action::Expire { .. }
            | Action::Migrate(_)
            | Action::Check => None,
        }
    }

    /// On whose behalf the write is done.
    pub fn author(&self) -> Author {
        match self {
            Action::Put(_) | Action::Update { .. } | Action::Delete | Action::Replace(_) | Action::Check => {
                Author::Caller
            }
            Action::Expire { .. } => Author::TimeToLive,
            Action::Migrate(_) => Author::Migration,
        }
    }
}

/// What a write comes to: [`super::evaluate()`].
#[derive(Clone, Debug)]
pub struct Evaluated {
    /// The item after the write; `None` when it is deleted.
    pub after: Option<Item>,
    /// What an update changed, for the answer.
    pub updated: Option<Updated>,
}

/// Writes that happen together or not at all, each to another item.
#[derive(Clone, Debug)]
pub struct TransactWrite {
    /// The writes, in order. One that planning found to be invalid has its cause instead: the transaction will be cancelled, with the
    /// reasons of all its actions.
    pub actions: Vec<Result<Write, Invalid>>,
    /// Makes it the same transaction when it is sent again.
    pub token: Option<Token>,
}

/// A write that was done.
#[derive(Clone, Debug)]
pub struct Written {
    /// The item before.
    pub before: Option<Item>,
    /// The item after.
    pub after: Option<Item>,
    /// What an update changed: as [`Evaluated`] has it.
    pub updated: Option<Updated>,
    /// Size of the item collection after the write, its local index entries included; only on tables with local indexes.
    pub collection_bytes: Option<u64>,
}

/// What a walk goes through.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The table's rows.
    Table,
    /// The entries of the local index at this position of the table's list.
    Local(usize),
    /// The entries of a global index.
    Global(IndexId),
    /// The entries of a vector index.
    Vector(IndexId),
}

/// A walk over rows or index entries: one page of Query or Scan.
///
/// The page ends when `limit` rows were evaluated or when the bytes read pass `page_bytes_max`; then `last` is set, also when
/// that was the very last row, as DynamoDB does.
#[derive(Clone, Debug)]
pub struct Walk {
    /// The table.
    pub table: Rc<Table>,
    /// What to walk.
    pub source: Source,
    /// Partitions to visit: a single hash for Query; for Scan a segment's share of all hashes, from the starting key's on.
    pub hashes: RangeInclusive<PartitionHash>,
    /// The rows to visit: keys of the table or of the index entries. What an ExclusiveStartKey leaves, if there was one.
    pub range: KeyRange,
    /// False to go from the upper end down.
    pub forward: bool,
    /// Most rows to evaluate.
    pub limit: Option<usize>,
    /// Bytes to read before the page ends, counted before filter and projection.
    pub page_bytes_max: usize,
    /// True for the rest of an index range in which the previous page ended. It is free if it is empty and another walk follows.
    pub is_continuation: bool,
    /// Which evaluated rows are returned.
    pub filter: Option<Condition>,
    /// True to read from the leader.
    pub consistent: bool,
    /// A local index read that asks for attributes it does not project: rows show the whole base item, to the filter too.
    pub fetch_base: bool,
    /// True if rows are only counted: `rows` stays empty.
    pub count_only: bool,
    /// A search: of the rows that pass, the nearest are kept in `nearest`, and `rows` stays empty.
    pub search: Option<Search>,
}

impl Work {
    /// Whether it writes the rows of a restore, which consume no capacity.
    #[inline]
    pub fn is_restore(&self) -> bool {
        matches!(self, Work::BatchWrite(writes) if writes.first().is_some_and(|write| write.table.is_unfilled()))
    }

    /// Visits its writes of items.
    pub fn for_each_write(&self, visit: &mut dyn FnMut(&Write)) {
        match self {
            Work::Write(write) => visit(write),
            Work::BatchWrite(writes) => writes.iter().for_each(visit),
            Work::TransactWrite(transaction) => transaction.actions.iter().flatten().for_each(visit),
            Work::Get(_)
            | Work::BatchGet(_)
            | Work::TransactGet(_)
            | Work::Walk(_)
            | Work::Walks(_)
            | Work::Shard(_)
            | Work::Control(_)
            | Work::Answer => {}
        }
    }
}

impl Control {
    /// The existing table that it addresses.
    pub fn table(&self) -> Option<&Rc<Table>> {
        match self {
            Control::Of(table, _) => Some(table),
            Control::Shared(shared) => Some(&shared.table),
            Control::Create(_)
            | Control::DeleteBackup(_)
            | Control::CancelTransfer(_)
            | Control::Import(_)
            | Control::Restore(_) => None,
        }
    }
}

impl Walk {
    /// A walk over a single row of a table.
    pub fn of_row(get: Get) -> Self {
        let behind = [get.key.bytes.as_bytes(), &[0]].concat();
        Walk {
            table: get.table,
            source: Source::Table,
            hashes: get.key.hash..=get.key.hash,
            range: KeyRange {
                from: get.key.bytes,
                to: Some(OrderedBytes::from(behind)),
            },
            forward: true,
            limit: None,
            page_bytes_max: limits::PAGE_BYTES_MAX,
            is_continuation: false,
            filter: None,
            consistent: get.consistent,
            fetch_base: false,
            count_only: false,
            search: None,
        }
    }
}

/// A search among the entries of a vector index: SearchVectors.
#[derive(Clone, Debug)]
pub struct Search {
    /// The attribute that holds an entry's vector.
    pub attribute: AttributeName,
    /// What is searched for.
    pub query: Rc<Query>,
    /// How many of the nearest are wanted.
    pub most: usize,
}

/// A page.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct Walked {
    /// The rows that passed the filter; what the index holds of them unless the walk fetched base items. Empty when counting.
    pub rows: Vec<Item>,
    /// Rows that passed the filter.
    pub matched: usize,
    /// Rows evaluated.
    pub scanned: usize,
    /// Sizes of the rows evaluated: whole items, or what the index holds of them.
    pub evaluated_bytes: usize,
    /// What these were whenever a walk had ended and the page went on in another: each walk is charged by itself.
    pub ended_bytes: Vec<usize>,
    /// Sizes of the base items fetched, one for each row evaluated.
    pub fetched_bytes: Vec<usize>,
    /// The same as they are read, each by whole read units.
    pub fetched_units_bytes: usize,
    /// What a search found.
    #[serde(skip)]
    pub nearest: Nearest,
    /// The last row evaluated, if the page ended before the walk did. Any image that has the keys of table and index.
    pub last: Option<Item>,
}

impl Walked {
    /// Records the end of a walk that another follows in the same page.
    pub fn end_walk(&mut self, walk: &Walk) {
        if !walk.is_continuation || self.evaluated_bytes > 0 {
            self.ended_bytes.push(self.evaluated_bytes);
        }
    }

    /// What a page has a bound for: the rows evaluated; of a local index that fetches base items, both by whole read units, as the
    /// developer guide counts them.
    pub fn read_bytes(&self) -> usize {
        match self.fetched_units_bytes {
            0 => self.evaluated_bytes,
            fetched => self.evaluated_bytes.next_multiple_of(limits::READ_UNIT_BYTES) + fetched,
        }
    }

    /// What a search is charged, in bytes: the entries that were scored. The service's own figure differs from call to call.
    pub fn searched_bytes(&self) -> usize {
        self.evaluated_bytes.max(limits::VECTOR_SEARCH_BYTES_MIN)
    }
}

/// One shard to read.
#[derive(Clone, Debug)]
pub struct ShardRead {
    /// Who keeps its records.
    pub shard_chain: ShardChainId,
    /// The shard.
    pub shard: ShardId,
    /// What is asked.
    pub ask: ShardAsk,
}

/// What is asked of a shard.
#[derive(Clone, Copy, Debug)]
pub enum ShardAsk {
    /// GetShardIterator: [`ShardTold::Place`].
    Place(Starting),
    /// GetRecords: [`ShardTold::Records`].
    Records {
        /// Where to go on.
        from: ShardPlace,
        /// Most records to return.
        limit: usize,
    },
}

/// Where to start in a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Starting {
    /// At the oldest record.
    TrimHorizon,
    /// Behind the newest record.
    Latest,
    /// At a record.
    At(RecordNumber),
    /// Behind a record.
    After(RecordNumber),
    /// At the first record that was created then or later.
    AtTimestamp {
        /// The moment, in epoch milliseconds.
        epoch_ms: u64,
    },
}

/// A place in a shard: what an iterator stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardPlace {
    /// The record to go on with, or the first one behind it.
    pub next: RecordNumber,
    /// True for the oldest record there is, even if older ones are forgotten before anybody looks.
    pub horizon: bool,
    /// When it was handed out, in epoch milliseconds. The service's own readers have places that stay good.
    pub issued_ms: Option<u64>,
}

/// What a shard answers.
#[derive(Clone, Debug)]
pub enum ShardTold {
    /// Where to start.
    Place(Box<ShardPlace>),
    /// Records.
    Records(Box<RecordsRead>),
}

/// Records, and where to go on.
#[derive(Clone, Debug)]
pub struct RecordsRead {
    /// In order.
    pub records: Vec<StreamRecord>,
    /// Absent once the shard has ended and all of it was read.
    pub next: Option<ShardPlace>,
}

/// A table operation.
#[derive(Clone, Debug)]
pub enum Control {
    /// CreateTable.
    Create(Box<TableSpec>),
    /// Something about a table, as it was when that was planned. It may be another by the time the admin actor is asked.
    Of(Rc<Table>, TableAsk),
    /// The same for a setting that the replicas of a global table share.
    Shared(Box<SharedAsk>),
    /// DeleteBackup, by the number of its rows: [`Outcome::Answered`].
    DeleteBackup(TableId),
    /// RestoreTableFromBackup, RestoreTableToPointInTime.
    Restore(Box<Restore>),
    /// ImportTable, into a new table of this name: [`Outcome::Transfer`].
    Import(Box<(TransferAsk, TableName)>),
    /// CancelBulkOperation: [`Outcome::Answered`].
    CancelTransfer(TransferId),
}

/// A change of a shared setting. The table takes note of it in the same step, so that both are stored together.
#[derive(Clone, Debug)]
pub struct SharedAsk {
    /// The table, as in [`Control::Of`].
    pub table: Rc<Table>,
    /// The change.
    pub ask: TableAsk,
    /// Where it comes from.
    pub sharing: Sharing,
}

/// Where a change of a shared setting comes from.
#[derive(Clone, Debug)]
pub enum Sharing {
    /// From a caller in this region. The other replicas are to get it.
    Send(SharedChange),
    /// From this other region, which has given it this number.
    Receive(Rc<str>, u64),
}

/// A job to begin.
#[derive(Clone, Debug)]
pub struct TransferAsk {
    /// The request, a flat tree.
    pub request: Rc<[u8]>,
    /// Whom its ARNs are for.
    pub origin: Origin,
}

impl TransferAsk {
    /// A job that this request begins.
    pub fn new(request: &[u8], origin: &Origin) -> Self {
        TransferAsk {
            request: Rc::from(request),
            origin: origin.clone(),
        }
    }
}

/// What of a table's past is to be exported, in epoch milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExportSpan {
    /// The table at a moment; none is the latest that can be had.
    Full(Option<u64>),
    /// What has changed between two moments.
    Incremental {
        /// The first, which belongs to it.
        from_ms: u64,
        /// The last, which does not; none is the latest that can be had.
        to_ms: Option<u64>,
    },
}

/// A table to make of what another one was.
#[derive(Clone, Debug)]
pub struct Restore {
    /// The table to make.
    pub spec: TableSpec,
    /// What it is made of.
    pub source: RestoreSource,
}

/// What a table is restored from.
#[derive(Clone, Debug)]
pub enum RestoreSource {
    /// A backup.
    Backup(Rc<Backup>),
    /// A table with point-in-time recovery, at a second since the epoch; none is the latest that can be restored.
    Table(Rc<Table>, Option<u64>),
    /// Items that were read in another region.
    Copy(Restoring, Rc<[Item]>),
}

impl RestoreSource {
    /// What `RestoreSummary` shows.
    pub fn summary(&self) -> Restoring {
        let (source, backup, at_ms) = match self {
            RestoreSource::Backup(backup) => (&backup.table, Some(backup.id), backup.id.created_ms),
            RestoreSource::Table(table, second) => (table, None, second.unwrap_or_default() * 1000),
            RestoreSource::Copy(summary, _) => return summary.clone(),
        };
        Restoring {
            source: Rc::clone(source),
            region: None,
            backup,
            at_ms,
            fill: None,
        }
    }
}

/// A change of a table's point-in-time recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryChange {
    /// It is on from now on, and reaches back so many days. If it is on already, only that may change.
    On(Option<u32>),
    /// It is off, and nothing of it is kept.
    Off,
}

/// What is asked about a table.
#[derive(Clone, Debug)]
pub enum TableAsk {
    /// UpdateTable.
    Update(Box<TableChange>),
    /// UpdateTable with ReplicaUpdates.
    Replicas(Box<ReplicaChange>),
    /// DeleteTable.
    Delete,
    /// DescribeTable.
    Describe,
    /// UpdateTimeToLive.
    TimeToLive(TimeToLiveChange),
    /// EnableKinesisStreamingDestination, DisableKinesisStreamingDestination, UpdateKinesisStreamingDestination.
    Kinesis(KinesisChange),
    /// How its capacity moves by itself.
    Scale(Box<ScalingChange>),
    /// Tags, a resource policy or Contributor Insights are changed.
    Annotate(Box<Annotation>),
    /// CreateBackup, under this name: [`Outcome::Backup`].
    BackUp(Rc<str>),
    /// DescribeContinuousBackups, and UpdateContinuousBackups with a change: [`Outcome::Recovery`].
    Recovery(Option<RecoveryChange>),
    /// ExportTableToPointInTime: [`Outcome::Transfer`].
    Export(Box<(TransferAsk, ExportSpan)>),
    /// StartBulkPutItems: [`Outcome::Transfer`].
    BulkPut(Box<TransferAsk>),
}

/// What came of the work.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// Of [`Work::Get`].
    Got(Option<Item>),
    /// Of [`Work::BatchGet`] and [`Work::TransactGet`], in its order.
    BatchGot(Vec<Option<Item>>),
    /// Of [`Work::BatchGet`] of which something was throttled, in its order. What was has its error.
    BatchGotSome(Vec<Result<Option<Item>, Error>>),
    /// Of [`Work::Write`].
    Wrote(Box<Written>),
    /// Of [`Work::BatchWrite`], in its order. A write that was throttled comes back as its error.
    BatchWrote(Vec<Result<Box<Written>, Error>>),
    /// Of [`Work::TransactWrite`], in its order.
    Transacted(Vec<Written>),
    /// Of [`Work::TransactWrite`] that had been done before under its token: the sizes of the images then, in its order.
    Replayed(Vec<usize>),
    /// Of [`Work::Walk`].
    Walked(Box<Walked>),
    /// Of [`Work::Shard`].
    Shard(ShardTold),
    /// Of [`Work::Control`]: the table as the operation leaves it.
    Table(Rc<Table>, Box<TableStatistics>),
    /// Of [`TableAsk::BackUp`].
    Backup(Rc<Backup>),
    /// Of [`TableAsk::Recovery`].
    Recovery(RecoveryState),
    /// Of [`TableAsk::Export`], [`TableAsk::BulkPut`] and [`Control::Import`].
    Transfer(Rc<Transfer>),
    /// Of [`Work::Answer`].
    Answered,
}

/// Where backups of a table stand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecoveryState {
    /// False while the table is too young to be backed up.
    pub is_ready: bool,
    /// If point-in-time recovery is on: how many days it reaches back, and what can be restored.
    pub recovery: Option<(u32, RecoveryWindow)>,
}

impl Outcome {
    /// Puts what was refused of a batch to the rest, which has been done: each goes where it was, and they are in order.
    pub fn put_in(&mut self, refused: Vec<(usize, Error)>) {
        match self {
            Outcome::BatchGot(items) => {
                let mut parts = std::mem::take(items).into_iter().map(Ok).collect();
                insert(&mut parts, refused);
                *self = Outcome::BatchGotSome(parts);
            }
            Outcome::BatchGotSome(parts) => insert(parts, refused),
            Outcome::BatchWrote(parts) => insert(parts, refused),
            // Nothing else is done in part.
            _ => {}
        }
    }
}

fn insert<T>(parts: &mut Vec<Result<T, Error>>, refused: Vec<(usize, Error)>) {
    for (at, error) in refused {
        let at = at.min(parts.len());
        parts.insert(at, Err(error));
    }
}
