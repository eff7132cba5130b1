//! Makes and removes the partitions of tables and indexes, and the propagators that feed indexes.

use super::{Admin, Effect, Output, REPLICAS, take};
use crate::cluster::message::{ActorId, Ballot, ControlMessage, PartitionId, PropagatorId, ReplicaId};
use crate::cluster::message::{IndexPartition, PropagatorConfig};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::{Partition, Partitions, TableOrIndex, even_shares};
use crate::replica::{Member, Replica, Seat, State};
use crate::rows::{Base, Derivation, Derived, TableSnapshot};
use crate::table::{IndexId, Table, TableId};
use crate::value::key::PartitionHash;
use std::rc::Rc;

impl Admin {
    /// Makes the partitions of a new table, holding `states` where it is restored, and those of its indexes.
    pub(super) fn build(&mut self, table: &Table, shares: &[(PartitionHash, State)], out: &mut Output<'_>) {
        let empty;
        let mut shares = shares;
        if shares.is_empty() {
            empty = self.empty_states(table, out.runtime);
            shares = &empty;
        }
        let base = shares.first().and_then(|(_, state)| state.rows.base());
        if let Some((paging, base)) = out.runtime.paging.as_mut().zip(base) {
            paging.bases.insert(table.id, Rc::clone(base));
        }
        self.add_partitions(TableOrIndex::table(table.id), shares, out);
        for index in table.fed_indexes() {
            self.add_index(table, index.id, out);
        }
    }

    /// The initial partitions of a table without rows.
    pub(in crate::cluster) fn empty_states(&self, table: &Table, runtime: &Runtime) -> Vec<(PartitionHash, State)> {
        let base = runtime.paging.as_ref().map(|paging| Base::empty(&paging.pager));
        State::of_partitions(
            table,
            TableSnapshot::on(base.as_ref(), even_shares(self.options.partitions)),
        )
    }

    /// Makes the partitions of a table or index, with their initial states.
    fn add_partitions(&mut self, place: TableOrIndex, shares: &[(PartitionHash, State)], out: &mut Output<'_>) {
        let mut partitions = Vec::new();
        for (first, state) in shares {
            partitions.extend(self.new_partition(*first, state, out));
        }
        match Partitions::new(partitions) {
            Some(partitions) => self.layout.insert(place, partitions),
            None => unreachable!("shares cover every hash"),
        }
    }

    /// Makes a partition that owns the hashes from `first` on.
    pub(super) fn new_partition(
        &mut self,
        first: PartitionHash,
        state: &State,
        out: &mut Output<'_>,
    ) -> Option<Partition> {
        self.make_partition(
            first,
            |own, id, members| Replica::new(own, id, members, state.clone()),
            out,
        )
    }

    /// Makes a partition of replicas that `make` makes.
    pub(super) fn make_partition(
        &mut self,
        first: PartitionHash,
        make: impl Fn(Member, PartitionId, &Rc<[Member]>) -> Replica,
        out: &mut Output<'_>,
    ) -> Option<Partition> {
        let id = PartitionId(take(&mut self.next.partition));
        let replicas: Vec<ReplicaId> = (0..REPLICAS).map(|_| ReplicaId(take(&mut self.next.replica))).collect();
        // The first one leads, so it is in a zone that is there.
        let (lost, up): (Vec<u8>, Vec<u8>) = (0..REPLICAS as u8).partition(|zone| self.is_lost(*zone));
        let member = |((seat, replica), zone): ((u8, &ReplicaId), u8)| Member {
            replica: *replica,
            seat: Seat(seat),
            zone,
            has_rows: true,
        };
        let zones = up.into_iter().chain(lost);
        let members: Rc<[Member]> = (0..).zip(&replicas).zip(zones).map(member).collect();
        for member in members.iter() {
            out.effects.push(Effect::Replica(Box::new(make(*member, id, &members))));
        }
        Some(Partition {
            id,
            first,
            leader: *replicas.first()?,
            ballot: Ballot::FIRST,
            members,
            replicas,
        })
    }

    /// Makes the partitions of a global or vector index, and has every partition of the table feed it.
    pub(super) fn add_index(&mut self, table: &Table, id: IndexId, out: &mut Output<'_>) {
        let Some(index) = table.fed_index(id) else {
            unreachable!("the table has the index");
        };
        let place = TableOrIndex::index(table.id, id);
        let table = Rc::new(table.clone());
        let stored = out.runtime.base(table.id).cloned();
        let entries = (stored.as_ref()).map(|base| base.derived(&Derivation::new(&table, Derived::Fed(index.clone()))));
        let entries = TableSnapshot::on(entries.as_ref(), even_shares(self.options.partitions)).into_partitions();
        let states: Vec<_> = entries
            .map(|(first, rows)| (first, State { rows, ..State::new(0) }))
            .collect();
        self.add_partitions(place, &states, out);
        let targets = self.targets(place);
        let base = self.layout.get(TableOrIndex::table(table.id)).cloned();
        for partition in base.iter().flat_map(|base| base.all()) {
            let start = PropagatorConfig {
                base: partition.route(),
                after: None,
                table: Rc::clone(&table),
                index: index.clone(),
                targets: targets.clone(),
                indexed: TableSnapshot::on(stored.as_ref(), [PartitionHash(0)]),
            };
            self.start_propagator(id, start, out);
        }
    }

    /// Where the partitions of an index are, for those who feed it.
    pub(super) fn targets(&self, index: TableOrIndex) -> Vec<IndexPartition> {
        let partitions = self.layout.get(index);
        let target = |partition: &Partition| IndexPartition {
            first: partition.first,
            route: partition.route(),
        };
        partitions
            .iter()
            .flat_map(|partitions| partitions.all())
            .map(target)
            .collect()
    }

    pub(super) fn start_propagator(&mut self, index: IndexId, start: PropagatorConfig, out: &mut Output<'_>) {
        let id = PropagatorId(take(&mut self.next.propagator));
        out.effects.push(Effect::Propagator(id));
        self.add_reader(start.base.partition, ActorId::Propagator(id));
        self.propagators.get_or_insert_with(index, Vec::new).push(id);
        if start.after.is_none() {
            self.copying.push(ActorId::Propagator(id));
        }
        out.send(ActorId::Propagator(id), ControlMessage::Start(Box::new(start)));
    }

    pub(super) fn drop_index(&mut self, table: TableId, index: IndexId, out: &mut Output<'_>) {
        self.filling.remove(&index);
        for propagator in self.propagators.remove(&index).unwrap_or_default() {
            out.send(ActorId::Propagator(propagator), ControlMessage::Stop);
            self.remove_reader(ActorId::Propagator(propagator));
        }
        self.drop_partitions(TableOrIndex::index(table, index), out);
        // A split may have waited for its backfill.
        self.succeed_closed(out);
    }

    pub(super) fn drop_partitions(&mut self, place: TableOrIndex, out: &mut Output<'_>) {
        let Some(partitions) = self.layout.remove(place) else {
            return;
        };
        for partition in partitions.all() {
            self.end_shard_chains(partition, None, &[], out);
            self.readers.remove(&partition.id);
            let members = partition.members.iter().map(|member| member.replica);
            let spare = self.repairs.remove(&partition.id).and_then(|repair| repair.spare());
            out.effects.push(Effect::Retire(members.chain(spare).collect()));
        }
    }

    /// Retires everything that holds or feeds a table.
    pub(super) fn retire(&mut self, id: TableId, out: &mut Output<'_>) {
        let places: Vec<TableOrIndex> = self
            .layout
            .iter()
            .map(|(place, _)| place)
            .filter(|place| place.table == id)
            .collect();
        for place in places {
            match place.index {
                Some(index) => self.drop_index(id, index, out),
                None => self.drop_partitions(place, out),
            }
        }
        if let Some(paging) = &mut out.runtime.paging {
            paging.bases.remove(&id);
        }
        self.tell_router(out);
    }
}
