//! Creates a replica as a copy of another region's table.

use super::{Site, latest, region_name};
use crate::request::plan::Source;
use crate::table::{
    Encryption, GlobalIndexSpec, GlobalTable, Membership, OnDemandThroughput, RegionReplica, RegionReplicaStatus,
    ReplicaOverrides, ReplicaSource, ReplicaSync, Table, TableSpec, Throughput, WarmChange, settled,
};
use crate::value::key::KeyRange;
use std::ops::ControlFlow;
use std::rc::Rc;

/// Creates the replica of `source`'s table in `target`, with its rows and their versions.
pub fn create_replica(source: &Site<'_>, table: &Table, target: &mut Site<'_>) {
    // The copy counts as having all changes so far, so it must not get an index that is being deleted.
    let table = &settled(table);
    let (from, own) = (region_name(source.executor), Rc::clone(region_name(target.executor)));
    let known = table.global.as_deref().cloned().unwrap_or_default();
    let overrides = known.replica(&own).map(|replica| replica.overrides.clone());
    let mut restored = target
        .executor
        .cluster
        .begin_filled(spec_of(table, &overrides.unwrap_or_default()));
    let rows = source.executor.cluster.snapshot(table, Source::Table);
    let copied = rows.scan(&mut KeyRange::all(), true, &mut |row| {
        let added = restored.add(row.item().clone());
        debug_assert!(added.is_ok(), "a replica has the keys of its source");
        ControlFlow::Continue(())
    });
    assert!(copied.is_ok(), "a database with global tables is resident");
    let others = known.replicas.into_iter();
    let others: Vec<RegionReplica> = others
        .filter(|replica| replica.region != own && replica.status != RegionReplicaStatus::Deleting)
        .collect();
    let mut sync = ReplicaSync {
        applied: table.sync().applied.clone(),
        epoch: table.sync().epoch,
        ..ReplicaSync::default()
    };
    sync.applied.insert(Rc::clone(from), table.shared_changes());
    for other in &others {
        sync.unconfirmed.insert(Rc::clone(&other.region), Membership::Join);
    }
    let created = restored.table_mut();
    created.time_to_live.clone_from(&table.time_to_live);
    created.scaling = (table.scaling.as_ref()).map(|scaling| Rc::new(scaling.in_region(from)));
    created.regions = table.regions.clone().filter(|settings| settings.is_strong);
    created.sync = Some(Rc::new(sync));
    created.global = Some(Rc::new(GlobalTable {
        replicas: [vec![RegionReplica::active(Rc::clone(from))], others].concat(),
        source: known.source.map(|created| ReplicaSource {
            region: Some(created.region.unwrap_or_else(|| Rc::clone(from))),
            ..created
        }),
    }));
    // The replica is reported as created synchronously, so the router must learn of it synchronously too.
    target
        .executor
        .cluster
        .without_latency(|cluster| cluster.make_filled(restored));
    if let (Some(tracked), Some(created)) = (
        source.global.tables.get(&table.id),
        latest(target.executor, &table.name).cloned(),
    ) {
        let rows = target.executor.cluster.snapshot(&created, Source::Table);
        let copy = tracked.copy(rows, target.global.clock.tick());
        target.global.tables.insert(created.id, copy);
        target.global.record_commits(target.executor);
    }
}

/// The shared on-demand maximums, with a replica's override for reads.
fn with_read_max(shared: Option<OnDemandThroughput>, read_max: Option<u64>) -> Option<OnDemandThroughput> {
    match read_max {
        None => shared,
        Some(_) => Some(OnDemandThroughput {
            read_max,
            write_max: shared.and_then(|shared| shared.write_max),
        }),
    }
}

/// The settings that a replica shares with `table`, with its own overrides.
fn spec_of(table: &Table, overrides: &ReplicaOverrides) -> TableSpec {
    let globals = table.global_indexes.iter().map(|index| {
        let own = overrides.index(&index.name);
        let read_max = own.and_then(|own| own.read_max);
        let units = index.throughput.units;
        GlobalIndexSpec {
            name: index.name.clone(),
            schema: index.schema.clone(),
            projection: index.projection.clone(),
            throughput: Throughput {
                read: own.and_then(|own| own.read_units).unwrap_or(units.read),
                ..units
            },
            on_demand: with_read_max(index.on_demand, read_max),
            warm: WarmChange::default(),
        }
    });
    TableSpec {
        billing: table.billing,
        throughput: Throughput {
            read: overrides.read_units.unwrap_or(table.throughput.units.read),
            ..table.throughput.units
        },
        on_demand: with_read_max(table.on_demand, overrides.read_max),
        class: overrides.class.or(table.class),
        stream: table.stream.and_then(|stream| stream.view),
        encryption: table.encryption.as_ref().map(|shared| Encryption {
            key: overrides.key.clone().or_else(|| shared.key.clone()),
        }),
        local_indexes: table.local_indexes.clone(),
        global_indexes: globals.collect(),
        vector_indexes: table
            .vector_indexes
            .iter()
            .map(|index| index.definition.clone())
            .collect(),
        ..TableSpec::on_demand(table.name.clone(), table.schema.clone(), table.attributes.clone())
    }
}
