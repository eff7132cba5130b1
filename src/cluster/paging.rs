//! A cluster on stored rows: delivery that waits for blocks, loading for writes, and the cluster's part in a checkpoint.

pub use super::snapshot_read::ReadBound;

use super::changes::has_prepared;
use super::message::{ActorId, ControlMessage, Envelope, Message, Step, Ticket};
use super::runtime::budget::WorkBudget;
use super::snapshot_read::leader;
use super::topology::TableOrIndex;
use super::{Cluster, suspended};
use crate::canary::{Canary, is_in};
use crate::error::Error;
use crate::job::JobStatus;
use crate::replica::{self, Feed, Likeness, Replica, Reply, ToAdmin, ToLeader};
use crate::request::plan::{ShardRead, Source, Work, Write};
use crate::request::respond::ResponseMemory;
use crate::rows::{Base, Derivation, Derived, ForkedBases, Rebase, TableSnapshot};
use crate::runs::{Eras, Log, Pager, Reader, Round, Unread};
use crate::store::token::Tokens;
use crate::table::{ChangeStream, FedIndex, TableId};
use crate::time::Time;
use std::rc::Rc;

/// A stall also loads the blocks of so many later messages: those of a whole batch.
const PROBED_MESSAGES_MAX: usize = crate::limits::BATCH_GET_KEYS_MAX;
/// Only a large item makes a block this long.
const LONG_BLOCK_BYTES: usize = 128 * 1024;

/// The pager of a stored database.
pub fn pager(cluster: &Cluster) -> Option<&Rc<Pager>> {
    Some(&cluster.runtime.paging.as_ref()?.pager)
}

/// The idempotency tokens of a stored database.
pub fn tokens(cluster: &Cluster) -> &Tokens {
    &cluster.runtime.tokens
}

/// The same, for modification.
pub fn tokens_mut(cluster: &mut Cluster) -> &mut Tokens {
    &mut cluster.runtime.tokens
}

/// Whether other work continues while some waits for blocks. Otherwise a miss stalls the cluster.
pub fn is_concurrent(cluster: &Cluster) -> bool {
    cluster.runtime.is_concurrent()
}

/// Makes every miss stall the cluster.
pub fn set_serial(cluster: &mut Cluster) {
    cluster
        .runtime
        .paging
        .iter_mut()
        .for_each(|paging| paging.is_serial = true);
}

/// The memory limit of the writes that are loading.
pub fn loading_bytes_max(cluster: &Cluster) -> usize {
    cluster
        .runtime
        .paging
        .as_ref()
        .map_or(0, |paging| paging.loading_bytes_max)
}

/// Marks a copy that no checkpoint will store, so that its backfills do not wait for one. It repeats the suspended timers of `origin`,
/// and gets [bases of its own](ForkedBases).
pub fn mark_fork(cluster: &mut Cluster, origin: &Cluster) {
    let Some(paging) = &mut cluster.runtime.paging else {
        return;
    };
    paging.is_stored = false;
    paging.rounds.take();
    let timers = suspended_messages(origin).filter(|envelope| envelope.from == envelope.to);
    cluster.runtime.deliver_first(timers.cloned().collect());
    resume_sweeps(cluster);
    let mut bases = ForkedBases::default();
    for table in cluster.latest_catalog().after(None) {
        if let Some(base) = cluster.runtime.base(table.id) {
            bases.add(base, &mut Derivation::all(table));
        }
    }
    // Backups keep their bases, which have no indexes.
    if !is_in(Canary::ForkSharesBases) {
        rebase(cluster, &bases.rebase);
    }
}

/// Lets TTL sweeps continue, because their deletions so far are being stored.
pub fn resume_sweeps(cluster: &mut Cluster) {
    let budget = cluster.runtime.budget();
    (budget.swept_bytes, budget.batched_changes) = (0, cluster.changes);
}

/// Limits the size of new segments, and the space that background jobs take.
pub fn set_space(cluster: &mut Cluster, segment_bytes: usize, deletable_bytes: u64, lacks_space: bool) {
    let catalog = cluster.admin.catalog();
    if let Some(paging) = &mut cluster.runtime.paging {
        paging.pager.segment_bytes.set(segment_bytes);
        (paging.deletable_bytes, paging.lacks_space) = (deletable_bytes, lacks_space);
        if paging.logged.1 != catalog.version() {
            let logged =
                (catalog.after(None)).filter(|table| table.has_stream() || catalog.recovery(table.id).is_some());
            paging.logged = (logged.map(|table| table.id).collect(), catalog.version());
        }
        if deletable_bytes > 1 && paging.stall.is_none() && std::mem::take(&mut paging.has_paused_sweep) {
            super::sweep_now(cluster);
        }
    }
}

/// The size of the item that a write replaces, if it `looks_up` and the item is in memory or large. Otherwise the average of its partition.
pub fn row_bytes(cluster: &Cluster, write: &Write, looks_up: bool) -> u64 {
    let Some((leader, _)) = leader(cluster, TableOrIndex::table(write.table.id), write.key.hash) else {
        return 0;
    };
    let missed_bytes = || pager(cluster).map_or(0, |pager| pager.last_request_bytes());
    match looks_up.then(|| leader.rows().item_bytes(write.key.bytes.as_bytes())) {
        Some(Ok(bytes)) => bytes as u64,
        Some(Err(Unread::Miss)) if missed_bytes() > LONG_BLOCK_BYTES => missed_bytes() as u64,
        Some(Err(_)) | None => {
            let counts = leader.rows().counts();
            counts.bytes / counts.items.max(1)
        }
    }
}

/// An epoch second before which no stored data becomes obsolete without a write, if any does: logs and tokens expire, and a backfill ends.
pub fn next_expiry(cluster: &Cluster) -> Option<u64> {
    let has_records = cluster
        .shard_chains()
        .any(|chain| chain.history().stored.last().is_some());
    if has_records || is_building(cluster) || !tokens(cluster).is_empty() {
        return Some(0);
    }
    let expiries = cluster
        .latest_catalog()
        .recoveries()
        .iter()
        .filter_map(|(id, recovery)| {
            let (log, _) = cluster.backups().history(*id)?.parts();
            let second = Eras::second(log.time(log.segments().first()?.last.as_bytes()));
            Some(second.saturating_add(u64::from(recovery.days) * 86_400))
        });
    expiries.min()
}

/// Stops TTL and auto scaling. Backfills complete in memory, because no checkpoint will store them.
pub fn mark_read_only(cluster: &mut Cluster) {
    cluster
        .runtime
        .paging
        .iter_mut()
        .for_each(|paging| paging.is_stored = false);
    cluster.with_admin(|admin, out| admin.pause_expiry(true, out));
}

/// Lets an empty cluster hold the stored rows of `origin`, as a fork does. Their segments register misses with that pager.
pub fn share_pager(cluster: &mut Cluster, origin: &Cluster) {
    if let Some(pager) = pager(origin) {
        cluster.runtime.set_pager(Rc::clone(pager), loading_bytes_max(origin));
        cluster
            .runtime
            .paging
            .iter_mut()
            .for_each(|paging| paging.is_stored = false);
    }
}

/// Makes such a cluster concurrent if `origin` is. Its indexes must be complete, because that also paces their backfills.
pub fn share_schedule(cluster: &mut Cluster, origin: &Cluster) {
    *cluster.runtime.budget() = WorkBudget::new(is_concurrent(origin));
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
        // A sweeper may learn of a deletion after its commit batch, and must not wait for another.
        if cluster.changes == cluster.runtime.budget().batched_changes {
            resume_sweeps(cluster);
        }
    }
}

/// Delivers a message, unless it has to wait for blocks.
pub(super) fn deliver(cluster: &mut Cluster, envelope: Envelope) {
    let is_sweep = matches!(envelope.from, ActorId::Sweeper(_))
        && matches!(
            envelope.message,
            Message::Control(ControlMessage::Tick)
                | Message::Replica(replica::Message::ToLeader(ToLeader::WriteMany { .. }))
        );
    let is_backfill = matches!(envelope.message, Message::Control(ControlMessage::Step(Step::Build(_))));
    if !(is_sweep || is_backfill) || !is_concurrent(cluster) {
        return deliver_or_stall(cluster, envelope);
    }
    // Each sweep repeats the deletions that are not done.
    if is_backfill || !suspended_messages(cluster).any(|own| (own.from, own.to) == (envelope.from, envelope.to)) {
        deliver_or_suspend(cluster, envelope, Reader::default());
    }
}

fn suspended_messages(cluster: &Cluster) -> impl Iterator<Item = &Envelope> {
    let messages = cluster.suspended.iter().flat_map(|suspended| &suspended.messages);
    messages.map(|(envelope, _)| envelope)
}

/// Whether a backfill, a sweep or the whole cluster is waiting for blocks.
pub fn is_job_loading(cluster: &Cluster) -> bool {
    cluster.is_stalled() || suspended_messages(cluster).next().is_some()
}

/// Lets a BatchGetItem that waits for blocks end early if it runs out of memory.
pub fn bound_read(cluster: &mut Cluster, ticket: Ticket, bound: ReadBound) {
    if let Some(suspended) = &mut cluster.suspended {
        suspended.bound_read(ticket, bound);
    }
}

/// A replica that is down reads nothing.
fn probe(cluster: &Cluster, envelope: &Envelope) -> Result<(), Unread> {
    if let (ActorId::Replica(id), Message::Replica(message)) = (envelope.to, &envelope.message)
        && let Some(mut replica) = cluster.replicas.get(id).filter(|_| cluster.is_up(id))
    {
        if let Likeness::Mirror(leader) = replica.likeness() {
            replica = cluster.replicas.get(leader).unwrap_or(replica);
        }
        replica.probe(message, cluster.runtime.collection_bytes_max)?;
    }
    Ok(())
}

fn deliver_or_stall(cluster: &mut Cluster, envelope: Envelope) {
    // The delivery cannot stall, and the probe may use up the direct reads. A concurrent cluster has loaded and pinned its writes.
    let serial = pager(cluster).filter(|_| !is_concurrent(cluster));
    serial.inspect(|pager| pager.is_probing.set(true));
    let probed = probe(cluster, &envelope);
    serial.inspect(|pager| pager.is_probing.set(false));
    if probed.is_ok() {
        return cluster.deliver(envelope);
    }
    if !is_concurrent(cluster) {
        for later in cluster.runtime.due_messages().take(PROBED_MESSAGES_MAX) {
            let _ = probe(cluster, later);
        }
    }
    cluster.runtime.stall(envelope.from, envelope.to, envelope.message);
}

fn deliver_or_suspend(cluster: &mut Cluster, envelope: Envelope, mut reader: Reader) {
    let Some(pager) = pager(cluster).cloned() else { return };
    reader.attempt(&pager, || deliver_or_stall(cluster, envelope));
    if let Some(paging) = &mut cluster.runtime.paging
        && let Some(envelope) = paging.stall.take()
    {
        paging.load(&mut reader);
        cluster
            .suspended
            .get_or_insert_default()
            .messages
            .push((envelope, reader));
    }
}

/// Continues a stalled cluster, as far as the blocks in memory allow.
pub fn resume_stalled(cluster: &mut Cluster) {
    let Some(paging) = &mut cluster.runtime.paging else {
        return;
    };
    let until = paging.until;
    match paging.stall.take() {
        None => return,
        // It has passed the simulated faults, and was counted.
        Some(Envelope {
            from,
            to: ActorId::Replica(id),
            message: Message::Replica(walk @ replica::Message::Walk { .. }),
        }) if cluster.is_up(id) => cluster.deliver_to_replica(id, from, walk),
        Some(envelope) => deliver(cluster, envelope),
    }
    drain(cluster, until);
    if !cluster.is_stalled() {
        cluster.runtime.advance(until);
    }
}

/// Continues the suspended reads and messages after a round.
pub fn resume(cluster: &mut Cluster, round: &Round) {
    suspended::resume_reads(cluster, round, loading_bytes_max(cluster));
    while !cluster.is_stalled()
        && let Some(suspended) = &mut cluster.suspended
        && let Some(at) = suspended.messages.iter().position(|(_, reader)| !reader.is_waiting())
    {
        let (envelope, reader) = suspended.messages.swap_remove(at);
        // TTL may have been disabled meanwhile.
        if !matches!(envelope.from, ActorId::Sweeper(id) if cluster.consumers.sweepers.get(id).is_none()) {
            deliver_or_suspend(cluster, envelope, reader);
        }
    }
    drain(cluster, cluster.now());
}

/// Whether a request is a read that is waiting for blocks on its snapshot.
pub fn is_suspended(cluster: &Cluster, ticket: Ticket) -> bool {
    cluster
        .suspended
        .as_ref()
        .is_some_and(|suspended| suspended.has_read(ticket))
}

/// A ticket for a request that is submitted later. It delivers no message.
pub fn new_ticket(cluster: &mut Cluster) -> Ticket {
    cluster.router.new_ticket()
}

/// Whether there are rounds or misses that the host has not taken.
pub fn has_rounds(cluster: &Cluster) -> bool {
    (cluster.runtime.paging.as_ref())
        .is_some_and(|paging| !paging.rounds.borrow().is_empty() || paging.pager.has_requests())
}

/// Takes the oldest round that is waiting for the host.
pub fn next_round(cluster: &Cluster) -> Option<Rc<Round>> {
    cluster.runtime.paging.as_ref()?.rounds.borrow_mut().pop_front()
}

/// Runs an attempt of a reader, and begins its next round after a miss.
///
/// # Errors
/// That of `read`.
pub fn attempt(
    cluster: &Cluster,
    reader: &mut Reader,
    read: &mut dyn FnMut() -> Result<(), Unread>,
) -> Result<(), Unread> {
    let Some(paging) = &cluster.runtime.paging else {
        return read();
    };
    let result = reader.attempt(&paging.pager, read);
    if result == Err(Unread::Miss) {
        paging.load(reader);
    }
    result
}

/// Loads and pins what a write or a table's description reads. Returns whether each block is in memory or has failed.
///
/// # Errors
/// ServiceUnavailable if there is no memory for the large items that it replaces or checks.
pub fn load(cluster: &Cluster, work: &Work, reader: &mut Reader, memory: &dyn ResponseMemory) -> Result<bool, Error> {
    let Some(paging) = &cluster.runtime.paging else {
        return Ok(true);
    };
    paging.pager.begin_request();
    let loaded = reader.attempt(&paging.pager, || {
        let mut result = Ok(());
        work.for_each_write(&mut |write| {
            if let Some((leader, _)) = leader(cluster, TableOrIndex::table(write.table.id), write.key.hash) {
                result = leader
                    .probe_write(write, cluster.runtime.collection_bytes_max)
                    .and(result);
            }
        });
        if let Work::TransactWrite(transaction) = work
            && let Some(token) = &transaction.token
            && matches!(tokens(cluster).find(&token.name(), cluster.now()), Err(Unread::Miss))
        {
            result = Err(Unread::Miss);
        }
        if let Work::Control(control) = work
            && let Some(table) = control.table()
        {
            let indexes = table.fed_indexes().map(|index| TableOrIndex::index(table.id, index.id));
            for place in indexes.chain([TableOrIndex::table(table.id)]) {
                for partition in cluster.layout().get(place).map(|own| own.all()).unwrap_or_default() {
                    result = (cluster
                        .most_advanced(partition)
                        .map_or(Ok(()), Replica::probe_statistics))
                    .and(result);
                }
            }
        }
        result
    });
    paging.pager.end_request();
    if loaded == Err(Unread::Miss) {
        let bytes = reader.bytes();
        // A round holds both its reads and their blocks.
        if bytes > crate::limits::PAGE_BYTES_MAX && !memory.has_blocks(bytes.saturating_mul(2)) {
            *reader = Reader::default();
            return Err(memory.shortage(bytes));
        }
        paging.load(reader);
    }
    Ok(loaded.is_ok())
}

/// Fails if the stored row of a write cannot be read.
///
/// # Errors
/// [`Error::Unreadable`]
pub fn check_readable(cluster: &Cluster, work: &Work) -> Result<(), Error> {
    let mut result = Ok(());
    work.for_each_write(&mut |write| {
        let leader = leader(cluster, TableOrIndex::table(write.table.id), write.key.hash);
        if leader.is_some_and(|(leader, _)| leader.rows().probe(write.key.bytes.as_bytes()) == Err(Unread::Failed)) {
            result = Err(Error::unreadable(&write.table.name));
        }
    });
    result
}

/// The table whose writes a stream read can see.
pub fn table_of_stream(cluster: &Cluster, read: &ShardRead) -> Option<TableId> {
    let route = cluster
        .consumers
        .shard_chains
        .get(read.shard_chain)?
        .subscription()?
        .route();
    Some(cluster.layout().find(route.partition)?.0.table)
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
    if !is_caught_up(cluster, derivation.table.id) || !entries.has_partitions() {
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

fn is_caught_up(cluster: &Cluster, table: TableId) -> bool {
    cluster.runtime.is_caught_up() && !cluster.admin.is_splitting() && !has_prepared(cluster, table)
}

/// A second before which no committed row of a table expires, if its sweepers know one.
pub fn earliest_expiry(cluster: &Cluster, table: TableId) -> Option<u64> {
    cluster
        .consumers
        .earliest_expiry(table, cluster.date())
        .filter(|_| is_caught_up(cluster, table))
}

/// Replaces the stored records of a shard chain.
pub fn set_stream_log(cluster: &mut Cluster, stream: &ChangeStream, lane: u32, log: Log) {
    let id = (cluster.shard_chains_of(stream.table))
        .find(|chain| (chain.stream(), chain.history().lane()) == (stream.id, lane))
        .map(|chain| chain.id());
    if let Some(chain) = id.and_then(|id| cluster.consumers.shard_chains.get_mut(id)) {
        chain.set_log(log);
    }
}

/// Drops the records of the streams that are disabled, or whose tables are deleted.
pub fn drop_closed_streams(cluster: &mut Cluster) {
    for chain in cluster.consumers.shard_chains.iter_mut() {
        let streams = cluster.admin.catalog().streams_of(chain.table_name().as_str());
        let is_closed = (streams.iter()).any(|stream| stream.id == chain.stream() && !stream.status.is_recording());
        cluster.changes += u64::from(is_closed && chain.drop_records());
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
    cluster.consumers.rebase(rebase, cluster.runtime.date());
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

/// The incomplete backfills of stored rows, and the TTL sweeps that are behind.
pub fn jobs(cluster: &Cluster) -> Vec<JobStatus> {
    let mut jobs = cluster.admin.backfills(&cluster.runtime);
    for sweep in (cluster.consumers.sweepers.iter()).filter_map(|sweeper| sweeper.status(&cluster.runtime)) {
        match jobs
            .iter_mut()
            .find(|job| job.kind == sweep.kind && job.table == sweep.table)
        {
            Some(job) => (job.done, job.failures) = (job.done + sweep.done, job.failures.max(sweep.failures)),
            None => jobs.push(sweep),
        }
    }
    jobs
}

/// The [`Runs::merge_lag`](crate::runs::Runs::merge_lag) of all tables and indexes, as of the last checkpoint.
pub fn merge_lag(cluster: &Cluster, least_bytes: u64) -> u64 {
    let mut lag = 0;
    for table in cluster.latest_catalog().after(None) {
        let Some(base) = cluster.runtime.base(table.id) else {
            continue;
        };
        let derived = Derivation::all(table).filter_map(|derivation| base.known(&derivation));
        for tree in derived.chain([Rc::clone(base)]) {
            lag += tree.parts().0.merge_lag(least_bytes);
        }
    }
    lag
}

/// Pauses or continues the backfills of stored rows. A read still completes the one that it needs.
pub fn pause_backfills(cluster: &mut Cluster, is_paused: bool) {
    if let Some(pager) = pager(cluster) {
        pager.meters_backfills.set(true);
    }
    cluster.with_admin(|admin, out| admin.pause_builds(is_paused, out));
}

/// Whether a backfill of stored rows is in progress.
pub fn is_building(cluster: &Cluster) -> bool {
    cluster.admin.is_building()
}
