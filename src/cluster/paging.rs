//! A cluster on stored rows: delivery that can stall, prefetching, and the cluster's part in a checkpoint.

use super::Cluster;
use super::message::{ActorId, ControlMessage, Envelope, Message};
use super::runtime::stall::Stall;
use super::topology::TableOrIndex;
use crate::replica::{self, Feed, Likeness, Replica, Reply, ToAdmin};
use crate::request::plan::{Get, Source, Walk, Work, Write};
use crate::rows::{Base, Derivation, Derived, Rebase, TableSnapshot};
use crate::runs::{Log, Pager, Unread, read_all};
use crate::table::{FedIndex, StreamId, TableId};
use crate::time::Time;
use crate::value::key::PartitionHash;
use std::rc::Rc;

/// The pager of a stored database.
pub fn pager(cluster: &Cluster) -> Option<&Rc<Pager>> {
    Some(&cluster.runtime.paging.as_ref()?.pager)
}

/// Marks a copy that no checkpoint will store, so that its backfills do not wait for one.
pub fn mark_fork(cluster: &mut Cluster) {
    if let Some(paging) = &mut cluster.runtime.paging {
        paging.is_stored = false;
    }
}

/// Lets an empty cluster hold the stored rows of `origin`, as a fork does. Their segments register misses with that pager.
pub fn share_pager(cluster: &mut Cluster, origin: &Cluster) {
    if let Some(pager) = pager(origin) {
        cluster.runtime.set_pager(Rc::clone(pager));
        mark_fork(cluster);
    }
}

/// Delivers the messages that are due by `until`, unless one of them stalls.
#[inline(never)]
pub(super) fn drain(cluster: &mut Cluster, until: Time) {
    while !cluster.is_stalled()
        && let Some(envelope) = cluster.runtime.next(until)
    {
        if let Some(paging) = &mut cluster.runtime.paging {
            paging.until = until;
        }
        deliver(cluster, envelope);
    }
}

/// Delivers a message, or stalls until its rows are loaded. A replica that is down reads nothing.
pub(super) fn deliver(cluster: &mut Cluster, envelope: Envelope) {
    if let (ActorId::Replica(id), Message::Replica(message)) = (envelope.to, &envelope.message)
        && let Some(mut replica) = cluster.replicas.get(id).filter(|_| cluster.is_up(id))
    {
        if let Likeness::Mirror(leader) = replica.likeness() {
            replica = cluster.replicas.get(leader).unwrap_or(replica);
        }
        if replica.probe(message, cluster.runtime.collection_bytes_max).is_err() {
            return cluster.runtime.stall(envelope.from, envelope.to, envelope.message);
        }
    }
    cluster.deliver(envelope);
}

/// Continues a stalled cluster, as far as the blocks in memory allow.
pub fn resume(cluster: &mut Cluster) {
    let Some(paging) = &mut cluster.runtime.paging else {
        return;
    };
    let until = paging.until;
    match paging.stall.take() {
        None => return,
        Some(Stall::Message(envelope)) => deliver(cluster, envelope),
        Some(Stall::Walk(id, walk)) => walk.resume(&mut cluster.runtime.outbox(id)),
    }
    drain(cluster, until);
    if !cluster.is_stalled() {
        cluster.runtime.advance(until);
    }
}

/// Requests the blocks that work is going to read first.
///
/// # Errors
/// [`Unread`] unless they are in memory.
pub fn prefetch(cluster: &Cluster, work: &Work) -> Result<(), Unread> {
    let leader = |place: TableOrIndex, hash: PartitionHash| -> Option<&Replica> {
        cluster.most_advanced(cluster.layout().get(place)?.owner(hash)?)
    };
    let row = |table: TableId, key: &crate::table::RowKey| {
        let leader = leader(TableOrIndex::table(table), key.hash);
        leader.map_or(Ok(()), |leader| leader.rows().probe(key.bytes.as_bytes()))
    };
    let get = |get: &Get| row(get.table.id, &get.key);
    let write = |write: &Write| row(write.table.id, &write.key);
    let walk = |walk: &Walk| {
        let place = match walk.source {
            Source::Table | Source::Local(_) => TableOrIndex::table(walk.table.id),
            Source::Global(index) | Source::Vector(index) => TableOrIndex::index(walk.table.id, index),
        };
        leader(place, *walk.hashes.start()).map_or(Ok(()), |leader| leader.probe_walk(walk))
    };
    match work {
        Work::Get(own) => get(own),
        Work::BatchGet(gets) => read_all(gets.iter().map(get)),
        Work::TransactGet(gets) => read_all(gets.iter().flatten().map(get)),
        Work::Write(own) => write(own),
        Work::BatchWrite(writes) => read_all(writes.iter().map(write)),
        Work::TransactWrite(transaction) => read_all(transaction.actions.iter().flatten().map(write)),
        Work::Walk(own) => walk(own),
        Work::Walks(walks) => walks.first().map_or(Ok(()), walk),
        Work::Shard(_) | Work::Control(_) | Work::Answer => Ok(()),
    }
}

/// The entries that a derived tree has for the committed `rows` of its table.
///
/// Index replicas may lag, so they are used only if no message is in flight. Then they cost neither time nor memory.
pub fn derived_snapshot(cluster: &Cluster, derivation: &Derivation, rows: &TableSnapshot) -> TableSnapshot {
    let source = match &derivation.tree {
        Derived::Local(position) => Source::Local(*position),
        Derived::Fed(FedIndex::Global(index)) => Source::Global(index.id),
        Derived::Fed(FedIndex::Vector(index)) => Source::Vector(index.id),
        Derived::Expiry(_) => return derivation.snapshot(rows),
    };
    let entries = cluster.snapshot(&derivation.table, source);
    // An index that is waiting for its table to become ACTIVE has no partitions yet.
    if !is_caught_up(cluster) || !entries.has_partitions() {
        return derivation.snapshot(rows);
    }
    debug_assert!(
        entries
            .changes_since(&derivation.snapshot(rows))
            .iter()
            .next()
            .is_none(),
        "an index that has caught up matches its table"
    );
    entries
}

/// Whether a replica may lack a committed write.
pub fn may_lag(cluster: &Cluster) -> bool {
    !cluster.runtime.is_caught_up()
}

fn is_caught_up(cluster: &Cluster) -> bool {
    let has_rows = |replica: &&Replica| !matches!(replica.likeness(), Likeness::Mirror(_));
    let mut replicas = cluster.replicas.iter().filter(has_rows);
    cluster.runtime.is_caught_up()
        && !cluster.admin.is_splitting()
        && replicas.all(|replica| replica.prepared().is_empty())
}

/// A second before which no committed row of a table expires, if its sweepers know one.
pub fn earliest_expiry(cluster: &Cluster, table: TableId) -> Option<u64> {
    cluster
        .consumers
        .earliest_expiry(table, cluster.now())
        .filter(|_| is_caught_up(cluster))
}

/// Replaces the stored records of a shard chain.
pub fn set_stream_log(cluster: &mut Cluster, stream: StreamId, lane: u32, log: Log) {
    let mut chains = cluster.consumers.shard_chains.iter_mut();
    if let Some(chain) = chains.find(|chain| (chain.stream(), chain.history().lane()) == (stream, lane)) {
        chain.set_log(log);
    }
}

/// Moves all rows in the cluster to a new checkpoint.
pub fn rebase(cluster: &mut Cluster, rebase: &Rebase) {
    let install = |message: &mut replica::Message| {
        if let replica::Message::Install(installed) = message {
            installed.state.rebase(rebase);
        }
    };
    cluster.replicas.iter_mut().for_each(|replica| replica.rebase(rebase));
    cluster.faults.queued_messages().for_each(install);
    cluster.runtime.for_each_message(&mut |message| match message {
        Message::Replica(message) => install(message),
        Message::Reply(Reply::Feed(Feed::Subscribed(subscribed))) => rebase.rows(&mut subscribed.rows),
        Message::Reply(Reply::ToAdmin(report)) => {
            if let ToAdmin::Halves { halves, .. } = &mut **report {
                halves.iter_mut().for_each(|half| half.rebase(rebase));
            }
        }
        Message::Control(ControlMessage::Start(config)) => rebase.snapshot(&mut config.indexed),
        Message::Reply(_)
        | Message::Control(_)
        | Message::Got(_)
        | Message::Transaction(_)
        | Message::Stream(_)
        | Message::Moved(_)
        | Message::Halved(_) => {}
    });
    cluster.consumers.rebase(rebase, cluster.runtime.now());
    cluster.backups.rebase(rebase);
    for (_, base) in cluster
        .runtime
        .paging
        .iter_mut()
        .flat_map(|paging| paging.bases.iter_mut())
    {
        if let Some((successor, _)) = rebase.successor(base) {
            *base = Rc::<Base>::clone(successor);
        }
    }
    cluster.with_admin(|admin, out| admin.resume_builds(out));
}

/// Whether a backfill of stored rows is in progress.
pub fn is_building(cluster: &Cluster) -> bool {
    cluster.admin.is_building()
}
