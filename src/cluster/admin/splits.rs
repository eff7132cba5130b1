//! The admin actor's part in splits: two partitions take the place of one, in one step. What reads the log of the old one works it off;
//! then others go on with the logs of the new ones.
//!
//! Here is also decided how many partitions a warm throughput needs.

use super::{Admin, Effect, Output, Step};
use crate::cluster::message::PropagatorConfig;
use crate::cluster::message::{ActorId, ControlMessage, Message, PartitionId, PropagatorId, SequenceNumber};
use crate::cluster::runtime::trace::EventKind;
use crate::cluster::topology::SplitReason;
use crate::cluster::topology::split_points::SplitPoints;
use crate::cluster::topology::{Partition, PartitionSplit, TableOrIndex};
use crate::features::Feature;
use crate::limits;
use crate::replica::{Member, Replica, State, ToLeader};
use crate::rows::TableSnapshot;
use crate::table::{IndexId, TableId, WarmThroughput};
use crate::value::key::PartitionHash;
use std::rc::Rc;

/// Most partitions that are made for a warm throughput. Admission control divides them further, as if there were more.
const WARM_PARTITIONS_MAX: u64 = 32;

/// What everything new serves. Admission control divides new partitions accordingly.
const NEW: WarmThroughput = WarmThroughput {
    read: limits::WARM_READ_UNITS,
    write: limits::WARM_WRITE_UNITS,
};

/// A partition that was split, as long as somebody reads its log.
#[derive(Clone, Debug)]
pub(super) struct Closing {
    pub place: Partition,
    of: TableOrIndex,
    pub halves: Rc<PartitionSplit>,
    /// The last entry of its log.
    pub last: SequenceNumber,
    /// True once its leader says that all readers have consumed its log.
    is_drained: bool,
}

impl Admin {
    /// Has a partition split at a hash. The leader may be lost with the question, or busy with another change: it is asked until it is done.
    pub(in crate::cluster) fn split(
        &mut self,
        partition: PartitionId,
        at: PartitionHash,
        reason: SplitReason,
        out: &mut Output<'_>,
    ) {
        let is_known = self.splitting.contains_key(&partition);
        if self.layout.partition(partition).is_some() && !is_known {
            self.splitting.insert(partition, (at, reason));
            self.ask_to_split(partition, out);
        }
    }

    /// Has whatever partition owns a hash split there.
    pub(super) fn split_at(
        &mut self,
        place: TableOrIndex,
        at: PartitionHash,
        reason: SplitReason,
        out: &mut Output<'_>,
    ) {
        Feature::Simulation.assert_built();
        let owner = self.layout.get(place).and_then(|partitions| partitions.owner(at));
        if let Some(owner) = owner.filter(|owner| owner.first < at) {
            self.split(owner.id, at, reason, out);
        }
    }

    /// Has the partitions of a table and its indexes halved, if their warm throughput was raised above that of a new table and needs more
    /// partitions. Each half looks again.
    pub(super) fn warm_up(&mut self, id: TableId, out: &mut Output<'_>) {
        if !Feature::Simulation.is_built() {
            return;
        }
        let Some(table) = self.table(id).filter(|_| self.throttling).cloned() else {
            return;
        };
        let indexes = table.global_indexes.iter();
        let indexes = indexes.map(|index| (TableOrIndex::index(id, index.id), index.warm));
        for (place, warm) in [(TableOrIndex::table(id), table.warm)].into_iter().chain(indexes) {
            let (needed, partitions) = (warm.partitions(), self.layout.get(place).cloned());
            if needed <= NEW.partitions() {
                continue;
            }
            let split_points = SplitPoints::for_ranges(needed.min(WARM_PARTITIONS_MAX));
            for (partition, own) in partitions.iter().flat_map(|partitions| partitions.ranges()) {
                if let Some(at) = split_points.cut((*own.start(), *own.end())) {
                    self.split(partition.id, at, SplitReason::WarmThroughput, out);
                }
            }
        }
    }

    pub(super) fn ask_to_split(&mut self, partition: PartitionId, out: &mut Output<'_>) {
        let place = self.layout.partition(partition);
        let (Some((at, _)), Some(place)) = (self.splitting.get(&partition), place) else {
            self.splitting.remove(&partition);
            return;
        };
        // Whoever has read the log of the whole is to read that of the half first: others can only follow on somebody who does.
        if !self.is_half(partition) {
            out.runtime.send(
                ActorId::Admin,
                ActorId::Replica(place.leader),
                ToLeader::Split(*at).into(),
            );
        }
        out.set_timer(out.runtime.timing().retry(), Step::Split(partition));
    }

    /// A partition is closed: its halves take its place.
    pub(super) fn on_halves(
        &mut self,
        partition: PartitionId,
        at: PartitionHash,
        halves: &[State; 2],
        last: SequenceNumber,
        out: &mut Output<'_>,
    ) {
        let Some((of, place)) = self.layout.find(partition) else {
            // A new leader of the old partition repeats what is known.
            return;
        };
        let (of, place) = (of, place.clone());
        let [below, above] = halves;
        let mut half = |first, state: &State| {
            let make = |own, id, members: &Rc<[Member]>| Replica::half(own, id, members, state.clone(), last);
            self.make_partition(first, make, out)
        };
        let (Some(first), Some(second)) = (half(place.first, below), half(at, above)) else {
            return;
        };
        let halves = Rc::new(PartitionSplit {
            parent: partition,
            at,
            routes: [first.route(), second.route()],
        });
        let reason = self.splitting.remove(&partition).map(|(_, reason)| reason);
        let split = EventKind::Split {
            children: [first.id, second.id],
            at,
            reason: reason.unwrap_or(SplitReason::Manual),
        };
        out.runtime.record(ActorId::Replica(place.leader), split);
        if Feature::GlobalTables.is_built() {
            out.runtime.commits.split(partition, [first.id, second.id]);
        }
        let children = [first, second];
        self.end_shard_chains(&place, None, &children, out);
        self.layout.split(of, Rc::clone(&halves), children);
        self.tell_of_halves(of, &halves, out);
        if of.index.is_none() {
            self.end_sweepers(of.table, out);
            self.begin_sweepers(of.table, out);
        }
        self.closing.push(Closing {
            place,
            of,
            halves,
            last,
            is_drained: false,
        });
        self.tell_router(out);
        self.warm_up(of.table, out);
    }

    /// Tells those who write to the old partition.
    fn tell_of_halves(&self, of: TableOrIndex, halves: &Rc<PartitionSplit>, out: &mut Output<'_>) {
        let propagators = of.index.and_then(|index| self.propagators.get(&index));
        let propagators = propagators.into_iter().flatten().map(|id| ActorId::Propagator(*id));
        for actor in propagators.chain([ActorId::Coordinator]) {
            out.runtime
                .send(ActorId::Admin, actor, Message::Halved(Rc::clone(halves)));
        }
    }

    /// Whoever reads the old partition's log has consumed it.
    pub(super) fn on_drained(&mut self, partition: PartitionId, out: &mut Output<'_>) {
        let mut closing = self.closing.iter_mut();
        if let Some(closing) = closing.find(|closing| closing.place.id == partition) {
            closing.is_drained = true;
        }
        self.succeed_closed(out);
        self.tell_router(out);
    }

    /// Lets others go on where everybody is through with an old partition's log.
    pub(super) fn succeed_closed(&mut self, out: &mut Output<'_>) {
        while let Some(at) = self.closing.iter().position(|closing| self.is_through(closing)) {
            let closing = self.closing.swap_remove(at);
            for reader in self.readers.remove(&closing.place.id).unwrap_or_default() {
                if let ActorId::Propagator(id) = reader {
                    self.succeed_propagator(id, &closing, out);
                }
            }
            for route in closing.halves.routes {
                let readers = self.readers.get(&route.partition).cloned().unwrap_or_default();
                let leader = self
                    .layout
                    .partition(route.partition)
                    .map_or(route.leader, |now| now.leader);
                let readers = ToLeader::Readers(readers.into());
                out.runtime
                    .send(ActorId::Admin, ActorId::Replica(leader), readers.into());
                // It may have waited for that.
                if let Some((at, _)) = self.splitting.get(&route.partition) {
                    let split = ToLeader::Split(*at);
                    out.runtime.send(ActorId::Admin, ActorId::Replica(leader), split.into());
                }
            }
            let members = closing.place.members.iter().map(|member| member.replica);
            let spare = self.repairs.remove(&closing.place.id).and_then(|repair| repair.spare());
            out.effects
                .push(Effect::Close(closing.place.id, members.chain(spare).collect()));
        }
    }

    /// Whether the consumers of a split partition have yet to move to its halves.
    pub(in crate::cluster) fn is_splitting(&self) -> bool {
        !self.closing.is_empty()
    }

    /// True for half a partition as long as somebody reads the log of the whole.
    pub(super) fn is_half(&self, partition: PartitionId) -> bool {
        let halves = self.closing.iter().flat_map(|closing| &closing.halves.routes);
        halves.into_iter().any(|half| half.partition == partition)
    }

    /// A propagator that still copies rows has read the log to its end, but its successors would not finish the copy.
    fn is_through(&self, closing: &Closing) -> bool {
        let mut readers = self.readers.get(&closing.place.id).into_iter().flatten();
        closing.is_drained && !readers.any(|reader| self.copying.contains(reader))
    }

    /// Gives the logs of both halves a propagator of their own in place of one of the whole.
    fn succeed_propagator(&mut self, id: PropagatorId, closing: &Closing, out: &mut Output<'_>) {
        let feeds = |(_, propagators): &(&IndexId, &mut Vec<PropagatorId>)| propagators.contains(&id);
        let Some((index, propagators)) = self.propagators.iter_mut().find(feeds) else {
            return;
        };
        let index = *index;
        propagators.retain(|known| *known != id);
        out.send(ActorId::Propagator(id), ControlMessage::Stop);
        let table = self.table(closing.of.table).cloned();
        let Some((table, fed)) = table.and_then(|table| Some((Rc::clone(&table), table.fed_index(index)?))) else {
            return;
        };
        for route in closing.halves.routes {
            let start = PropagatorConfig {
                base: self.layout.partition(route.partition).map_or(route, Partition::route),
                after: Some(closing.last),
                table: Rc::clone(&table),
                index: fed.clone(),
                targets: self.targets(TableOrIndex::index(table.id, index)),
                indexed: TableSnapshot::default(),
            };
            self.start_propagator(index, start, out);
        }
    }
}
