//! Replicas of tables in other regions, as far as this region knows of them. `global::coordination` has the other regions do their part.

use super::{Admin, Output};
use crate::cluster::message::RequestId;
use crate::error::Error;
use crate::error::resource::Transition;
use crate::features::Feature;
use crate::ordered::OrderedSet;
use crate::request::plan::{SharedAsk, Sharing, TableAsk};
use crate::table::{
    BillingMode, Ceiling, Encryption, IndexChange, Membership, OnDemandChange, RegionReplica, RegionReplicaStatus,
    RegionSettings, RegionWitness, ReplicaChange, ReplicaOverrides, ReplicaSource, SharedChange, Stream, StreamView,
    Table, TableChange, TableId, TableStatistics, TableStatus, Throughput, WarmChange,
};
use crate::time::Time;
use std::rc::Rc;

/// For so long a replica stays from which others were made.
const SOURCE_MS: u64 = 24 * 60 * 60 * 1000;

impl Admin {
    /// Refuses to delete a replica from which another was made lately.
    pub(super) fn check_source(table: &Table, ask: &TableAsk, now: Time) -> Result<(), Error> {
        if !Feature::GlobalTables.is_built() {
            return Ok(());
        }
        let Some(global) = &table.global else { return Ok(()) };
        match ask {
            TableAsk::Delete => global.check_source(None, now),
            TableAsk::Replicas(change) => match &**change {
                ReplicaChange::Delete(region) => global.check_source(Some(region), now),
                ReplicaChange::Separate => {
                    let mut others = global.replicas.iter();
                    others.try_for_each(|replica| global.check_source(Some(&replica.region), now))
                }
                ReplicaChange::Leave => global.check_source(None, now),
                _ => Ok(()),
            },
            _ => Ok(()),
        }
    }

    /// Rejects a change of replicas that conflicts with one which was executed after it was planned.
    pub(super) fn check_replica_change(table: &Table, change: &ReplicaChange) -> Result<(), Error> {
        Feature::GlobalTables.assert_built();
        let conflicts = match change {
            ReplicaChange::Create(replica) => table.is_strong() || table.replica_status(&replica.region).is_some(),
            ReplicaChange::Unite(..) => table.global.is_some(),
            _ => false,
        };
        match conflicts {
            true => Err(Error::ResourceInUseException(table.busy(Transition::Updated))),
            false => table.check_idle(),
        }
    }

    /// The part of UpdateTable that is about replicas. The answer shows the table as it was, being updated.
    #[inline(never)]
    pub(super) fn change_replicas(
        &mut self,
        request: RequestId,
        table: &Table,
        change: ReplicaChange,
        out: &mut Output<'_>,
    ) {
        Feature::GlobalTables.assert_built();
        let mut next = table.clone();
        let mut global = next.global.as_deref().cloned().unwrap_or_default();
        let source = ReplicaSource {
            region: None,
            until_ms: out.runtime.date().whole_ms() + SOURCE_MS,
        };
        let mut settings = next.regions.as_deref().cloned().unwrap_or_default();
        // Only a replica that comes or goes has the stream switched on.
        let has_stream = next.stream.is_some_and(|stream| stream.view.is_some())
            || !matches!(change, ReplicaChange::Create(_) | ReplicaChange::Delete(_));
        match change {
            ReplicaChange::Create(replica) => {
                global.source = Some(source);
                global.replicas.push(replica);
            }
            ReplicaChange::Unite(replicas, witness) => {
                global.source = Some(source);
                global.replicas.extend(replicas);
                settings.is_strong = true;
                settings.witness = witness.map(|region| RegionWitness {
                    region,
                    status: RegionReplicaStatus::Creating,
                });
            }
            ReplicaChange::Separate => {
                for known in &mut global.replicas {
                    known.status = RegionReplicaStatus::Deleting;
                }
                if let Some(witness) = &mut settings.witness {
                    witness.status = RegionReplicaStatus::Deleting;
                }
            }
            ReplicaChange::Override(region, asked) => {
                if let Some(known) = global.replicas.iter_mut().find(|known| known.region == region) {
                    known.overrides = std::mem::take(&mut known.overrides).with(&asked);
                    let change = SharedChange::Override(region, known.overrides.clone());
                    next.owe(&change);
                }
            }
            ReplicaChange::Leave => {
                let leaving = global.regions().into_iter().map(|region| (region, Membership::Leave));
                next.sync_mut().unconfirmed.extend(leaving);
            }
            ReplicaChange::Protect(is_protected) => settings.may_leave = !is_protected,
            ReplicaChange::Mode(mode) => settings.mode = Some(mode),
            ReplicaChange::Delete(region) => {
                if let Some(known) = global.replicas.iter_mut().find(|known| known.region == region) {
                    known.status = RegionReplicaStatus::Deleting;
                }
            }
        }
        if !has_stream {
            next.stream = Some(Stream {
                view: Some(StreamView::NewAndOldImages),
                enabled_ms: 0,
            });
            self.begin_stream(&mut next, out);
            self.settle_streams(next.id);
        }
        next.global = (!global.replicas.is_empty()).then(|| Rc::new(global));
        next.regions = (settings != RegionSettings::default()).then(|| Rc::new(settings));
        self.publish(next, out);
        let shown = Table {
            status: TableStatus::Updating,
            ..table.clone()
        };
        self.answer(request, Rc::new(shown), TableStatistics::default(), out);
    }

    /// Changes a shared setting, and notes that for the other replicas or for the region that has sent it.
    #[inline(never)]
    pub(super) fn on_shared(&mut self, request: RequestId, shared: SharedAsk, out: &mut Output<'_>) {
        Feature::GlobalTables.assert_built();
        let SharedAsk { table, ask, sharing } = shared;
        self.grow(out);
        if let (Sharing::Receive(..), TableAsk::TimeToLive(_)) = (&sharing, &ask) {
            // The sender has kept the interval between changes. A replica that catches up gets them in quick succession.
            let forget_time = |table: &mut Table| table.time_to_live.iter_mut().for_each(|live| live.changed_ms = 0);
            self.edit_table(table.id, forget_time, out);
        }
        let before = self.table(table.id).cloned();
        self.on_ask(request, &table, ask, out);
        let after = self.table(table.id).filter(|after| after.global.is_some());
        // A request that is rejected leaves the table as it is.
        if before
            .zip(after)
            .is_some_and(|(before, after)| !Rc::ptr_eq(&before, after))
        {
            let note = |table: &mut Table| match sharing {
                Sharing::Send(change) => table.owe(&change),
                Sharing::Receive(region, number) => drop(table.sync_mut().applied.insert(region, number)),
            };
            self.edit_table(table.id, note, out);
        }
    }

    /// Publishes a changed copy of a table. Returns false if it is the same.
    pub(in crate::cluster) fn edit_table(
        &mut self,
        id: TableId,
        edit: impl FnOnce(&mut Table),
        out: &mut Output<'_>,
    ) -> bool {
        let Some(table) = self.table(id) else { return false };
        let mut next = Table::clone(table);
        edit(&mut next);
        let has_changed = next != **table;
        if has_changed {
            self.publish(next, out);
        }
        has_changed
    }

    pub(in crate::cluster) fn shows_transient_states(&self) -> bool {
        self.options.transient_states
    }

    /// Takes note of whether another region has a replica. Without any, the table is a regional one.
    pub(in crate::cluster) fn set_replica(
        &mut self,
        id: TableId,
        region: &Rc<str>,
        is_present: bool,
        out: &mut Output<'_>,
    ) {
        let Some(table) = self.table(id) else { return };
        let mut next = Table::clone(table);
        let mut global = table.global.as_deref().cloned().unwrap_or_default();
        // Only the region that was asked for a replica knows with which settings.
        let mut own = ReplicaOverrides::default();
        match global.replicas.iter_mut().find(|known| known.region == *region) {
            _ if !is_present => {
                next.end_sync(region);
                global.replicas.retain(|known| known.region != *region);
            }
            Some(known) => {
                if known.status == RegionReplicaStatus::Creating {
                    own = known.overrides.clone();
                }
                known.status = RegionReplicaStatus::Active;
            }
            None => global.replicas.push(RegionReplica::active(Rc::clone(region))),
        }
        next.global = (!global.replicas.is_empty()).then(|| Rc::new(global));
        if next.global.is_none() {
            let mode = next.regions.as_deref().and_then(|settings| settings.mode);
            next.regions = mode.map(|mode| Rc::new(RegionSettings::of_mode(mode)));
        }
        if own != ReplicaOverrides::default() {
            next.owe(&SharedChange::Override(Rc::clone(region), own));
        }
        self.publish(next, out);
    }

    /// Takes note of whether a region keeps the latest writes of a table.
    pub(in crate::cluster) fn set_witness(
        &mut self,
        id: TableId,
        region: &Rc<str>,
        is_present: bool,
        out: &mut Output<'_>,
    ) {
        let Some(table) = self.table(id).cloned() else { return };
        let Some(mut settings) = table.regions.as_deref().cloned() else {
            return;
        };
        settings.witness = is_present.then(|| RegionWitness {
            region: Rc::clone(region),
            status: RegionReplicaStatus::Active,
        });
        let regions = Some(Rc::new(settings));
        self.publish(
            Table {
                regions,
                ..Table::clone(&table)
            },
            out,
        );
    }

    /// Takes note of what the replica in a region has instead of the table's own settings; `None` for this region, which changes them.
    pub(in crate::cluster) fn set_overrides(
        &mut self,
        id: TableId,
        region: Option<&Rc<str>>,
        overrides: ReplicaOverrides,
        out: &mut Output<'_>,
    ) {
        let Some(table) = self.table(id).cloned() else { return };
        let Some(region) = region else {
            let read = overrides
                .read_units
                .filter(|_| table.billing == BillingMode::Provisioned);
            let units = table.throughput.units;
            let ceiling = table.on_demand.and_then(|ceilings| ceilings.read_max);
            let ceiling = overrides.read_max.filter(|most| ceiling != Some(*most));
            let change = TableChange {
                throughput: read
                    .filter(|read| *read != units.read)
                    .map(|read| Throughput { read, ..units }),
                on_demand: ceiling.map(|most| OnDemandChange {
                    read_max: Some(Ceiling::To(most)),
                    write_max: None,
                }),
                class: overrides.class.filter(|class| table.class != Some(*class)),
                encryption: table.encryption.as_ref().and_then(|shared| {
                    let key = overrides.key.as_ref().filter(|key| shared.key.as_ref() != Some(key))?;
                    Some(Some(Encryption {
                        key: Some(Rc::clone(key)),
                    }))
                }),
                indexes: index_changes(&table, &overrides),
                ..TableChange::default()
            };
            if change != TableChange::default() {
                self.carry_out(&table, &change, out);
            }
            return;
        };
        let mut global = table.global.as_deref().cloned().unwrap_or_default();
        if let Some(known) = global.replicas.iter_mut().find(|known| known.region == *region) {
            known.overrides = overrides;
            let global = Some(Rc::new(global));
            self.publish(
                Table {
                    global,
                    ..Table::clone(&table)
                },
                out,
            );
        }
    }

    /// Forgets the other regions.
    pub(in crate::cluster) fn forget_regions(&mut self, out: &mut Output<'_>) {
        self.catalog.forget_regions();
        self.tell_router(out);
    }

    /// Takes note of another region, and of the tables that it has now.
    pub(in crate::cluster) fn know_region(&mut self, name: &str, tables: OrderedSet<Rc<str>>, out: &mut Output<'_>) {
        self.catalog.know_region(name, tables);
        self.tell_router(out);
    }
}

/// The changes that give the indexes of a replica settings of their own.
fn index_changes(table: &Table, overrides: &ReplicaOverrides) -> Vec<IndexChange> {
    let changes = table.global_indexes.iter().filter_map(|index| {
        let own = overrides.index(&index.name)?;
        let units = index.throughput.units;
        let read = own
            .read_units
            .filter(|read| table.billing == BillingMode::Provisioned && *read != units.read);
        let ceiling = own.read_max.filter(|most| {
            let current = index.on_demand.and_then(|ceilings| ceilings.read_max);
            table.billing == BillingMode::PayPerRequest && current != Some(*most)
        });
        (read.is_some() || ceiling.is_some()).then(|| IndexChange::Update {
            name: index.name.clone(),
            throughput: read.map(|read| Throughput { read, ..units }),
            on_demand: ceiling.map(|most| OnDemandChange {
                read_max: Some(Ceiling::To(most)),
                write_max: None,
            }),
            warm: WarmChange::default(),
        })
    });
    changes.collect()
}
