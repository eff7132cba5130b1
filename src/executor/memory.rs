//! Room in the host's memory: what a request may need of it, asked before anything has happened.
//!
//! An allocation that finds no room ends the process of a region there and then. So what a request may add to a region is estimated from
//! its plan, and the host is asked whether there is as much. The estimate need not be exact: the host keeps a reserve beside it.

use crate::cluster::{Cluster, TableOrIndex};
use crate::request::plan::{Action, Control, RecoveryChange, Restore, RestoreSource, TableAsk, Work, Write};
use crate::table::{IndexChange, Projection, Table, VectorDefinition};
use crate::value::vector;
use std::fmt;

/// What work needs of memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// Room for an answer, which is given back.
    Read,
    /// The same, and what deleting takes before it gives back more.
    Delete,
    /// Room that it keeps, in bytes.
    Grow(usize),
    /// The same, and room in one piece for all that was written since the last group of a journal.
    GrowAndGather {
        /// What it keeps.
        growth: usize,
        /// What is gathered.
        gathered: usize,
    },
}

/// The host's memory.
pub trait Room: fmt::Debug {
    /// Whether there is room for what is needed, and for whatever carrying it out takes for a moment.
    fn has(&self, need: Need) -> bool;
    /// How much memory there is in all, in bytes.
    fn limit_bytes(&self) -> u64;
}

/// Memory that nobody measures: that of native processes.
#[derive(Clone, Copy, Debug)]
pub struct Unmeasured;

impl Room for Unmeasured {
    fn has(&self, _: Need) -> bool {
        true
    }
    fn limit_bytes(&self) -> u64 {
        u64::MAX
    }
}

/// What a row takes beside its item: places in the trees of three replicas and of each index, an entry in the log, a record in a stream.
const ROW_BYTES: usize = 1024;
/// What a table takes, or a change of its settings.
const TABLE_BYTES: usize = 64 * 1024;
/// What a row that was there takes in another tree: its key, its place in three replicas.
const ENTRY_BYTES: usize = 256;

/// What carrying out work needs.
pub(super) fn need(work: &Work, cluster: &Cluster) -> Need {
    match work {
        Work::Write(write) => of_writes(std::iter::once(&**write)),
        Work::BatchWrite(writes) => of_writes(writes.iter()),
        Work::TransactWrite(transaction) => of_writes(transaction.actions.iter().flatten()),
        Work::Control(control) => of_control(control, cluster),
        Work::Get(_)
        | Work::BatchGet(_)
        | Work::TransactGet(_)
        | Work::Walk(_)
        | Work::Walks(_)
        | Work::Shard(_)
        | Work::Answer => Need::Read,
    }
}

#[inline]
fn of_writes<'a>(writes: impl Iterator<Item = &'a Write>) -> Need {
    let growth = writes.map(|write| match &write.action {
        Action::Put(item) => item.bytes().len() + ROW_BYTES,
        Action::Update { key, .. } => key.bytes().len() + ROW_BYTES,
        Action::Replace(replacement) => replacement
            .item
            .as_ref()
            .map_or(0, |item| item.bytes().len() + ROW_BYTES),
        Action::Delete | Action::Expire { .. } | Action::Check => 0,
    });
    match growth.sum() {
        0 => Need::Delete,
        growth => Need::Grow(growth),
    }
}

#[inline(never)]
fn of_control(control: &Control, cluster: &Cluster) -> Need {
    let (table, ask) = match control {
        Control::Create(_) => return Need::Grow(TABLE_BYTES),
        Control::DeleteBackup(_) => return Need::Delete,
        // Rows are shared with their source, and entries of indexes are made.
        Control::CancelTransfer(_) => return Need::Delete,
        Control::Import(_) => return Need::Grow(TABLE_BYTES),
        Control::Restore(restore) => return Need::Grow(restored(restore)),
        Control::Of(table, ask) => (table, ask),
        Control::Shared(shared) => (&shared.table, &shared.ask),
    };
    match ask {
        TableAsk::Describe | TableAsk::Recovery(None) => Need::Read,
        TableAsk::BackUp(_)
        | TableAsk::Export(_)
        | TableAsk::BulkPut(_)
        | TableAsk::Recovery(Some(RecoveryChange::On(_))) => Need::Grow(TABLE_BYTES),
        TableAsk::Delete | TableAsk::Recovery(Some(RecoveryChange::Off)) => Need::Delete,
        TableAsk::Kinesis(_) | TableAsk::Annotate(_) | TableAsk::Scale(_) | TableAsk::Replicas(_) => {
            Need::Grow(TABLE_BYTES)
        }
        // Items that will expire are kept in a tree of their own.
        TableAsk::TimeToLive(change) if change.enabled => {
            Need::Grow(entries(table, cluster).saturating_add(TABLE_BYTES))
        }
        TableAsk::TimeToLive(_) => Need::Delete,
        TableAsk::Update(change) => {
            let filled = change.indexes.iter().map(|index| match index {
                IndexChange::Create(index) => filling(&index.projection, table, cluster),
                IndexChange::CreateVector(index) => filling_vectors(index, table, cluster),
                IndexChange::Update { .. } | IndexChange::Delete(_) => 0,
            });
            Need::Grow(filled.fold(TABLE_BYTES, usize::saturating_add))
        }
    }
}

/// What a restored table takes: its rows are shared with what it is made of, and its indexes have entries of their own.
fn restored(restore: &Restore) -> usize {
    let rows = match &restore.source {
        RestoreSource::Backup(backup) => usize::try_from(backup.counts.items).unwrap_or(usize::MAX),
        // How many there were at that second is known once they are put together. As many as can be had are allowed.
        RestoreSource::Table(..) => 0,
    };
    let indexes = restore.spec.local_indexes.len() + restore.spec.global_indexes.len();
    rows.saturating_mul(indexes)
        .saturating_mul(ENTRY_BYTES)
        .saturating_add(TABLE_BYTES)
}

/// What an index takes once it is filled. One that projects everything shares the items' bytes.
fn filling(projection: &Projection, table: &Table, cluster: &Cluster) -> usize {
    let copied = match projection {
        Projection::All | Projection::KeysOnly => 0,
        Projection::Include(_) => rows(table, cluster).1,
    };
    entries(table, cluster).saturating_add(copied)
}

/// The same of a vector index, whose entries are items of their own, each with its vector in binary.
fn filling_vectors(index: &VectorDefinition, table: &Table, cluster: &Cluster) -> usize {
    let (count, bytes) = rows(table, cluster);
    let vectors = count.saturating_mul(vector::size_bytes(index.dimensions));
    let copied = match index.projection {
        Projection::KeysOnly => 0,
        Projection::All | Projection::Include(_) => bytes,
    };
    entries(table, cluster).saturating_add(vectors).saturating_add(copied)
}

fn entries(table: &Table, cluster: &Cluster) -> usize {
    rows(table, cluster).0.saturating_mul(ENTRY_BYTES)
}

/// How many rows a table has, and how many bytes they are.
fn rows(table: &Table, cluster: &Cluster) -> (usize, usize) {
    let partitions = cluster.layout().get(TableOrIndex::table(table.id));
    let leaders = partitions.iter().flat_map(|partitions| partitions.all());
    let trees = leaders.filter_map(|partition| cluster.most_advanced(partition).map(|leader| leader.rows()));
    trees.fold((0, 0), |(count, bytes), tree| {
        let weight = usize::try_from(tree.weight()).unwrap_or(usize::MAX);
        (count + tree.len(), bytes.saturating_add(weight))
    })
}
