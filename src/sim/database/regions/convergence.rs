//! The checks of global tables once replication has finished: equal replicas, and a final state that the consistency model allows.

use super::super::audit::{check_index, has_index};
use super::super::client::{Probe, list};
use super::super::item::{Index, Item, Items, key_json};
use super::super::report::{Checked, ensure};
use super::Run;
use super::history::{History, State};
use super::workload::{BULK_TABLE, TOGGLED_INDEX, call};
use crate::request::Operation;
use crate::sim::database::storage::Disk;
use serde_json::json;

pub(super) fn check(run: &mut Run<'_>) -> Checked {
    if let Some(bulk) = &run.workload.bulk {
        let counts = [count_bulk(run, 0)?, count_bulk(run, 1)?];
        ensure!(
            counts[0] == counts[1] && counts[0] >= bulk.acknowledged,
            "a replica lacks items",
            "{BULK_TABLE} has {counts:?} items, and {} were acknowledged",
            bulk.acknowledged
        );
    }
    for table in 0..run.workload.tables.len() {
        check_table(run, table)?;
    }
    run.workload.admin_region = run.dice.below(2) as usize;
    Ok(())
}

fn count_bulk(run: &Run<'_>, region: usize) -> Checked<u64> {
    let mut probe = run.host.members[region].node.probe();
    let request = json!({"TableName": BULK_TABLE, "Select": "COUNT", "ConsistentRead": true});
    Ok(probe.ok(Operation::Scan, &request)?["Count"].as_u64().unwrap_or(0))
}

/// What all replicas have in common.
#[derive(Debug, PartialEq)]
struct Contents {
    items: Items,
    has_index: bool,
}

/// Reads the replica in a region; `None` if there is none.
fn read_replica(run: &Run<'_>, region: usize, name: &str) -> Checked<Option<(Contents, usize)>> {
    let region = &run.host.members[region].node.database.region;
    let mut probe = Probe::new(region.fork(), &Disk::default());
    let Some(description) = probe.describe(name)? else {
        return Ok(None);
    };
    let indexes = list(&description["GlobalSecondaryIndexes"]).iter();
    let replicas = list(&description["Replicas"]);
    let statuses = indexes.map(|index| &index["IndexStatus"]);
    let mut statuses = statuses.chain(replicas.iter().map(|replica| &replica["ReplicaStatus"]));
    ensure!(
        description["TableStatus"] == "ACTIVE" && statuses.all(|status| status == "ACTIVE"),
        "a global table does not become ACTIVE",
        "{description}"
    );
    let scanned = probe.scan(name, None)?;
    for index in Index::GLOBAL
        .into_iter()
        .filter(|index| has_index(&description, *index))
    {
        check_index(&mut probe, name, index, &scanned)?;
    }
    let contents = Contents {
        items: Item::parse_all(&scanned)?,
        has_index: has_index(&description, TOGGLED_INDEX),
    };
    let global = region.catalog().get(name).and_then(|table| table.global.as_ref());
    Ok(Some((contents, global.map_or(0, |global| global.replicas.len()))))
}

fn check_table(run: &mut Run<'_>, number: usize) -> Checked {
    let (name, count) = (run.workload.tables[number].name, run.host.members.len());
    let mut replicas = Vec::new();
    for region in 0..count {
        replicas.extend(read_replica(run, region, name)?.map(|(contents, others)| (region, contents, others)));
    }
    let regions: Vec<usize> = replicas.iter().map(|(region, ..)| *region).collect();
    let table = &mut run.workload.tables[number];
    ensure!(
        regions.starts_with(&table.replicas) && replicas.iter().all(|(.., others)| others + 1 == regions.len()),
        "a global table loses a replica",
        "{name}: {replicas:?}"
    );
    let (_, contents, _) = &replicas[0];
    ensure!(
        replicas.iter().all(|(_, other, _)| other == contents),
        "replicas do not converge",
        "{name}: {replicas:?}"
    );

    // Settings are changed in one region, so their order is as strict as that of a STRONG item.
    let settings = [
        (&mut table.index, contents.has_index),
        (&mut table.last_replica, regions.len() == count),
    ];
    for (history, is_on) in settings {
        let last = is_on.then_some(1);
        ensure!(
            history.is_linearizable(last),
            "a change of a global table is lost",
            "{name} ends with {last:?} after {history:?}"
        );
        restart(history, last);
    }
    for (key, history) in (0..).zip(&mut table.items) {
        let last = contents.items.get(&key).map(|item| item.id);
        let (is_allowed, check) = match table.is_strong {
            true => (history.is_linearizable(last), "a STRONG table is not linearizable"),
            false => (
                history.allows_last_writer(last, &run.timeline),
                "an acknowledged write loses to an earlier one",
            ),
        };
        ensure!(
            is_allowed,
            check,
            "{name} key {key} ends with {last:?} after {history:?}"
        );
        restart(history, last);
    }
    table.replicas.clone_from(&regions);

    if table.is_strong {
        for region in regions {
            let request = json!({"TableName": name, "Key": key_json(0), "ConsistentRead": true});
            let item = Item::parse_optional(call(run, region, Operation::GetItem, &request)?.get("Item"))?;
            ensure!(
                item.as_ref() == contents.items.get(&0),
                "a STRONG table is not linearizable",
                "{item:?} in {region} after convergence"
            );
        }
    }
    Ok(())
}

fn restart(history: &mut History, initial: State) {
    history.initial = initial;
    history.events.clear();
}
