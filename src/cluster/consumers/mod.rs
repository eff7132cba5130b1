//! Consumers of a partition's committed log: index propagators, stream shard chains and TTL sweepers.

mod backfill;
pub mod propagator;
pub mod stream;
pub mod subscription;
pub mod ttl;

use super::message::{
    ActorId, Ballot, ControlMessage, Message, PropagatorId, ShardChainId, StreamMessage, SweeperId, not_found,
};
use super::runtime::Runtime;
use super::runtime::trace::EventKind;
use super::slots::{SlotId, Slots};
use crate::replica::{Replica, Reply};
use crate::rows::Rebase;
use crate::table::{Shard, StreamId, TableId};
use crate::time::Time;
use propagator::Propagator;
use stream::ShardChain;
use ttl::Sweeper;

/// All log consumers. Timers and replies may still arrive for one that has stopped.
#[derive(Clone, Debug, Default)]
pub struct Consumers {
    pub propagators: Slots<Propagator>,
    pub shard_chains: Slots<ShardChain>,
    pub sweepers: Slots<Sweeper>,
    /// Number of stream records written; wraps.
    pub recorded: u32,
    shard_chain_ids: IdsByTable,
    sweeper_ids: IdsByTable,
}

/// The slots of each table's actors, in ascending order. It includes those that have become empty.
#[derive(Clone, Debug, Default)]
struct IdsByTable(Vec<(TableId, u32)>);

impl IdsByTable {
    fn add(&mut self, table: TableId, id: u32) {
        self.0
            .insert(self.0.partition_point(|(own, _)| *own <= table), (table, id));
    }

    #[inline(never)]
    fn of(&self, table: TableId) -> &[(TableId, u32)] {
        let (_, rest) = self.0.split_at(self.0.partition_point(|(own, _)| *own < table));
        rest.split_at(rest.partition_point(|(own, _)| *own == table)).0
    }
}

impl SlotId<Propagator> for PropagatorId {
    fn index(self) -> usize {
        self.0 as usize
    }
}
impl SlotId<ShardChain> for ShardChainId {
    fn index(self) -> usize {
        self.0 as usize
    }
}
impl SlotId<Sweeper> for SweeperId {
    fn index(self) -> usize {
        self.0 as usize
    }
}

impl Consumers {
    pub fn start_propagator(&mut self, id: PropagatorId) {
        self.propagators.push(id, Propagator::new(id));
    }
    pub fn start_sweeper(&mut self, sweeper: Sweeper) {
        self.sweeper_ids.add(sweeper.table(), sweeper.id().0);
        self.sweepers.push(sweeper.id(), sweeper);
    }
    pub fn start_shard_chain(&mut self, chain: ShardChain) {
        self.shard_chain_ids.add(chain.table(), chain.id().0);
        self.shard_chains.push(chain.id(), chain);
    }

    pub fn shard_chains_of(&self, table: TableId) -> impl Iterator<Item = &ShardChain> {
        let ids = self.shard_chain_ids.of(table).iter();
        ids.filter_map(|(_, id)| self.shard_chains.get(ShardChainId(*id)))
    }

    /// Starts a sweep in each partition that has expired items. Returns the time of the next sweep.
    pub fn expedite_sweeps(&mut self, out: &mut Runtime) -> Option<Time> {
        self.cancel_sweeps(out);
        let sweepers = self.sweepers.iter_mut();
        sweepers.filter_map(|sweeper| sweeper.expedite(out)).min()
    }

    /// Cancels the timers of all sweepers. The caller has to replace them.
    pub fn cancel_sweeps(&self, out: &mut Runtime) {
        out.cancel_maintenance_timers_of(&|actor| matches!(actor, ActorId::Sweeper(_)));
    }

    /// Replaces them with timers for the next regular sweeps.
    pub fn schedule_sweeps(&mut self, out: &mut Runtime) {
        self.sweepers.iter_mut().for_each(|sweeper| sweeper.reschedule(out));
    }

    /// A second before which no row of a table expires, as far as its sweepers have read the log. `None` if they cannot tell.
    pub fn earliest_expiry(&self, table: TableId, now: Time) -> Option<u64> {
        let ids = self.sweeper_ids.of(table).iter();
        let sweepers = ids.filter_map(|(_, id)| self.sweepers.get(SweeperId(*id)));
        sweepers.map(|sweeper| sweeper.earliest_stated(now)).min().flatten()
    }

    /// Moves the consumers' rows to a new checkpoint.
    pub fn rebase(&mut self, rebase: &Rebase, now: Time) {
        self.propagators
            .iter_mut()
            .for_each(|propagator| propagator.rebase(rebase));
        self.sweepers.iter_mut().for_each(|sweeper| sweeper.rebase(rebase, now));
    }

    /// Ends a shard chain after the last entry that `source` has committed. Returns its stream and its final shards.
    pub fn end_shard_chain(
        &mut self,
        id: ShardChainId,
        source: Option<&Replica>,
        out: &mut Runtime,
    ) -> Option<(StreamId, Vec<Shard>)> {
        let chain = self.shard_chains.get_mut(id)?;
        self.recorded = self.recorded.wrapping_add(chain.finish(source, out) as u32);
        Some((chain.stream(), chain.history().shards.clone()))
    }

    #[inline(never)]
    pub fn deliver_to_propagator(&mut self, id: PropagatorId, from: ActorId, message: Message, out: &mut Runtime) {
        let Some(propagator) = self.propagators.get_mut(id) else {
            let kind = message.kind();
            return out.record(ActorId::Propagator(id), EventKind::Undeliverable { kind });
        };
        let stops = matches!(message, Message::Control(ControlMessage::Stop));
        propagator.handle(from, message, out);
        if stops {
            self.propagators.remove(id);
        }
    }

    #[inline(never)]
    pub fn deliver_to_shard_chain(&mut self, id: ShardChainId, from: ActorId, message: Message, out: &mut Runtime) {
        if let Some(chain) = self.shard_chains.get_mut(id) {
            self.recorded = self.recorded.wrapping_add(chain.handle(from, message, out) as u32);
            return;
        }
        let (actor, kind) = (ActorId::ShardChain(id), message.kind());
        out.record(actor, EventKind::Undeliverable { kind });
        if let Message::Stream(StreamMessage::Ask { request, .. }) = message {
            out.send(actor, from, Reply::failed(request, 0, Ballot::NONE, not_found()).into());
        }
    }

    #[inline(never)]
    pub fn deliver_to_sweeper(&mut self, id: SweeperId, message: Message, out: &mut Runtime) {
        let Some(sweeper) = self.sweepers.get_mut(id) else {
            return;
        };
        let stops = matches!(message, Message::Stream(StreamMessage::End));
        sweeper.handle(message, out);
        if stops {
            self.sweepers.remove(id);
        }
    }
}
