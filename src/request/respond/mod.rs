//! Answers: turns the cluster's results into the flat response tree.
//!
//! Planning makes a [`Reply`] with everything that an answer needs of the request. Nothing here looks at a table's current state
//! or at the clock. Capacity is computed only if the caller asked for it.

mod annotation;
mod backup;
mod batch;
pub mod capacity;
mod control;
pub mod describe;
mod item;
mod items;
mod kinesis;
mod live;
mod memory;
mod named;
mod scaling;
mod search;
mod statement;
mod stream;
mod transaction;
mod transfer;
mod walk;

pub use annotation::{
    InsightsPage, answer_all_insights, answer_insights, answer_nothing, answer_policy, answer_revision, answer_tags,
};
pub use backup::{BackupStatus, answer_backup, answer_backups};
pub use batch::{BatchGetReply, BatchWriteReply, SentWrite, UnprocessedBlock, WriteShape};
pub use capacity::Detail;
pub use control::{
    answer_definition, answer_endpoints, answer_global_tables, answer_limits, answer_tables, endpoints_at,
};
pub use describe::Shown;
pub use item::{GetReply, Returned, WriteReply};
pub use kinesis::{KinesisAnswer, answer_destination, answer_destinations};
pub use live::{LiveChange, LiveResponse, LiveView};
pub use memory::{ResponseMemory, UNCHECKED_BYTES};
pub use scaling::answer_scaling;
pub use search::SearchReply;
pub use statement::{BatchStatementReply, MemberReply, SelectReply, StatementReply};
pub use stream::{
    IteratorReply, RecordsReply, answer_stream, answer_streams, answer_time_to_live, answer_time_to_live_change,
};
pub use transaction::{ActionShape, TransactGetReply, TransactWriteReply};
pub use transfer::{answer_bulk, answer_cancelled, answer_exports, answer_imports, answer_transfer, manifest};
pub use walk::WalkReply;

use super::plan::{Outcome, ShardTold};
use super::tree;
use crate::error::Error;
use crate::table::{IndexName, Origin, PolicyOf};
use crate::value::flat::Writer;
use items::Items;
use serde::Serialize;
use std::rc::Rc;

/// What an answer needs to know about the request.
#[derive(Debug)]
pub enum Reply {
    /// GetItem.
    Get(GetReply),
    /// PutItem, UpdateItem, DeleteItem.
    Write(WriteReply),
    /// Query, Scan.
    Walk(WalkReply),
    /// SearchVectors.
    Search(SearchReply),
    /// BatchGetItem.
    BatchGet(Box<BatchGetReply>),
    /// BatchWriteItem.
    BatchWrite(BatchWriteReply),
    /// TransactWriteItems.
    TransactWrite(TransactWriteReply),
    /// TransactGetItems.
    TransactGet(TransactGetReply),
    /// ExecuteStatement of a SELECT.
    Select(Box<SelectReply>),
    /// ExecuteStatement of a write.
    Statement(StatementReply),
    /// BatchExecuteStatement.
    StatementBatch(BatchStatementReply),
    /// A table operation: the region and account it is answered for, how the table is shown, the member it is shown under.
    Table(Origin, Shown, TableMember),
    /// UpdateTableReplicaAutoScaling, in this region. True if the package sent it with `IsRegional`.
    Scaling(Rc<str>, bool),
    /// GetShardIterator.
    Iterator(IteratorReply),
    /// GetRecords.
    Records(Box<RecordsReply>),
    /// PutResourcePolicy: the revision of this policy.
    Revision(PolicyOf),
    /// UpdateContributorInsights, of the table or of this index.
    Insights(Option<IndexName>),
    /// CreateBackup: the region and account it is answered for.
    Backup(Origin),
    /// DescribeContinuousBackups, UpdateContinuousBackups.
    Recovery,
    /// ExportTableToPointInTime, ImportTable: the region and account it is answered for.
    Transfer(Origin),
    /// The answer was made when the work was planned.
    Answered(Vec<u8>),
    /// A batch of which some actions were refused before the cluster got the others: where each was, with its error, in order.
    Partly(Box<Reply>, Vec<(usize, Error)>),
}

impl Reply {
    /// Whether it is that of a SELECT that scans from the first item.
    pub fn is_full_select(&self) -> bool {
        matches!(self, Reply::Select(select) if select.scans_all)
    }
}

/// The member of a response that holds a table's description.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TableMember {
    /// `Table`, of DescribeTable.
    Table,
    /// `TableDescription`, of the other operations.
    TableDescription,
}

/// Writes the answer to a request.
///
/// # Errors
/// The error of a batch's member that is not a reason to try again. An outcome of another kind than the reply's is a broken
/// invariant: InternalServerError. A large response needs `memory`: without it, a read gets ServiceUnavailable, and a write that was applied
/// InternalServerError.
#[inline]
pub fn respond(reply: Reply, outcome: Outcome, memory: &dyn ResponseMemory) -> Result<Vec<u8>, Error> {
    match (&reply, &outcome) {
        (Reply::Get(reply), Outcome::Got(item)) => item::got(reply, item.as_ref()),
        (Reply::Write(reply), Outcome::Wrote(written)) => item::wrote(reply, written),
        _ => respond_to_others(reply, outcome, memory),
    }
}

/// The answer to any request but those for single items.
#[inline(never)]
fn respond_to_others(mut reply: Reply, mut outcome: Outcome, memory: &dyn ResponseMemory) -> Result<Vec<u8>, Error> {
    if let Reply::Partly(whole, refused) = reply {
        outcome.put_in(refused);
        return respond(*whole, outcome, memory);
    }
    match (&mut reply, outcome) {
        (Reply::Walk(reply), Outcome::Walked(walked)) => walk::walked(reply, &walked, memory),
        (Reply::Search(reply), Outcome::Walked(walked)) => search::searched(reply, *walked, memory),
        (Reply::BatchGet(reply), Outcome::BatchGot(items)) => batch::got(reply, Items::All(items.iter()), memory),
        (Reply::BatchGet(reply), Outcome::BatchGotSome(items)) => batch::got(reply, Items::Some(items.iter()), memory),
        (Reply::BatchWrite(reply), Outcome::BatchWrote(written)) => batch::wrote(reply, written),
        (Reply::TransactWrite(reply), Outcome::Transacted(written)) => transaction::wrote(reply, &written),
        (Reply::TransactWrite(reply), Outcome::Replayed(images)) => transaction::replayed(reply, &images),
        (Reply::TransactGet(reply), Outcome::BatchGot(items)) => transaction::got(reply, &items, memory),
        (Reply::Select(reply), Outcome::Walked(walked)) => statement::selected(reply, &walked, memory),
        (Reply::Statement(reply), Outcome::Wrote(written)) => statement::wrote(reply, &written),
        (Reply::StatementBatch(reply), Outcome::BatchGot(items)) => {
            statement::got(reply, Items::All(items.iter()), memory)
        }
        (Reply::StatementBatch(reply), Outcome::BatchGotSome(items)) => {
            statement::got(reply, Items::Some(items.iter()), memory)
        }
        (Reply::StatementBatch(reply), Outcome::BatchWrote(written)) => statement::batch_wrote(reply, &written, memory),
        (Reply::Table(origin, shown, member), Outcome::Table(table, statistics)) => {
            control::table(&describe::describe(&table, &statistics, origin, *shown), *member)
        }
        (Reply::Scaling(region, is_regional), Outcome::Table(table, _)) => answer_scaling(&table, region, *is_regional),
        (Reply::Iterator(reply), Outcome::Shard(ShardTold::Place(place))) => stream::located(reply, *place),
        (Reply::Records(reply), Outcome::Shard(ShardTold::Records(read))) => stream::records(reply, &read, memory),
        (Reply::Revision(of), Outcome::Table(table, _)) => annotation::revision(&table, *of),
        (Reply::Insights(index), Outcome::Table(table, _)) => annotation::switched(&table, index.as_ref()),
        (Reply::Backup(origin), Outcome::Backup(backup)) => backup::created(&backup, origin),
        (Reply::Recovery, Outcome::Recovery(state)) => backup::recovery(&state),
        (Reply::Transfer(origin), Outcome::Transfer(transfer)) => answer_transfer(&transfer, None, origin),
        (Reply::Answered(_), Outcome::BatchWrote(written)) if crate::features::Feature::Backups.is_built() => {
            written.into_iter().find_map(Result::err).map_or(Ok(Vec::new()), Err)
        }
        (Reply::Answered(tree), Outcome::Answered | Outcome::Table(..)) => Ok(std::mem::take(tree)),
        (
            Reply::Get(_)
            | Reply::Write(_)
            | Reply::Walk(_)
            | Reply::Search(_)
            | Reply::BatchGet(_)
            | Reply::BatchWrite(_)
            | Reply::TransactWrite(_)
            | Reply::TransactGet(_)
            | Reply::Select(_)
            | Reply::Statement(_)
            | Reply::StatementBatch(_)
            | Reply::Table(..)
            | Reply::Scaling(..)
            | Reply::Iterator(_)
            | Reply::Records(_)
            | Reply::Revision(_)
            | Reply::Insights(_)
            | Reply::Backup(_)
            | Reply::Recovery
            | Reply::Transfer(_)
            | Reply::Answered(_)
            | Reply::Partly(..),
            _,
        ) => {
            debug_assert!(false, "the cluster answers the work it was given");
            Err(Error::InternalServerError)
        }
    }
}

/// The tree of a response. Responses are made of types that trees have.
fn encode<T: Serialize>(response: &T) -> Result<Vec<u8>, Error> {
    let tree = tree::encode(response);
    debug_assert!(tree.is_ok(), "a response is made of what trees have");
    tree.map_err(|_| Error::InternalServerError)
}

/// The usual size of a response without its items.
const OTHER_BYTES: usize = 160;
/// A bound on what surrounds each item of a batch, with its table's name and capacity. A buffer that has to grow doubles.
const MEMBER_BYTES: usize = 1024;

/// As [`encode`], in one allocation if the response is little more than its items.
fn encode_items<T: Serialize>(item_bytes: usize, response: &T) -> Result<Vec<u8>, Error> {
    encode_into(Vec::with_capacity(item_bytes + OTHER_BYTES), response)
}

/// The same for a response that may be large.
fn encode_within<T: Serialize>(memory: &dyn ResponseMemory, bytes: usize, response: &T) -> Result<Vec<u8>, Error> {
    encode_into(memory.buffer(bytes + bytes / 64 + OTHER_BYTES)?, response)
}

#[inline(always)]
fn encode_into<T: Serialize>(buffer: Vec<u8>, response: &T) -> Result<Vec<u8>, Error> {
    let mut writer = Writer::appending(buffer);
    tree::encode_into(response, &mut writer).map_err(|_| Error::InternalServerError)?;
    Ok(writer.into_bytes())
}
