//! Checks of a cluster in which nothing is under way any more.

use super::history::Truth;
use super::report::Finding;
use super::table::{key_of, version_of};
use crate::btree::{Row as _, Tree};
use crate::cluster::{Cluster, Partitions, TableOrIndex};
use crate::replica::{Replica, RoleName, Row};
use crate::table::Table;
use crate::value::Item;
use crate::value::key::hash_of;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// Entries that logs may still have: those of the last requests.
const LOG_LEFT_MAX: usize = 100;

/// Checks everything about one table.
pub(super) fn at_rest(cluster: &Cluster, table: &Table, truth: &Truth) -> Result<(), Finding> {
    let mut rows = BTreeMap::new();
    let base = partitions(cluster, TableOrIndex::table(table.id))?;
    for leader in settled_leaders(cluster, base)? {
        collect(leader.rows().added(), &mut rows);
        locals(table, &leader)?;
    }
    let last = truth.values().filter_map(|changes| changes.last()?.1.as_ref());
    let keyed = |item: &Item| {
        Some((
            table.row_key(item.attributes())?.bytes.as_bytes().to_vec(),
            item.clone(),
        ))
    };
    let expected: BTreeMap<Vec<u8>, Item> = last.filter_map(keyed).collect();
    if rows != expected {
        return Err(Finding::Rows {
            held: rows.len(),
            expected: expected.len(),
        });
    }
    streamed(cluster, truth)?;
    for index in table.fed_indexes() {
        let Some(fed) = table.fed_index(index.id) else { continue };
        let mut entries = BTreeMap::new();
        let partitions = partitions(cluster, TableOrIndex::index(table.id, index.id))?;
        for leader in settled_leaders(cluster, partitions)? {
            collect(leader.rows().added(), &mut entries);
        }
        let expected: BTreeMap<Vec<u8>, Item> = expected
            .values()
            .filter_map(|item| fed.entry(table, item))
            .map(|entry| (entry.key.bytes.as_bytes().to_vec(), entry.item))
            .collect();
        same_entries(index.name.as_str(), &entries, &expected)?;
    }
    Ok(())
}

fn same_entries(
    index: &str,
    held: &BTreeMap<Vec<u8>, Item>,
    expected: &BTreeMap<Vec<u8>, Item>,
) -> Result<(), Finding> {
    if held == expected {
        return Ok(());
    }
    let all: BTreeSet<&Vec<u8>> = held.keys().chain(expected.keys()).collect();
    let differs = |key: &&Vec<u8>| held.get(*key) != expected.get(*key);
    let version = |item: Option<&Item>| item.map(|item| (key_of(item), version_of(item)));
    let differences = all.into_iter().filter(differs);
    let differences =
        differences.map(|key| format!("{:?} for {:?}", version(held.get(key)), version(expected.get(key))));
    Err(Finding::Index {
        name: index.to_owned(),
        differences: differences.collect(),
        held: held.len(),
        expected: expected.len(),
    })
}

/// The stream tells every change of every row once, and in order. A partition that was split ends its shards before its halves begin theirs.
fn streamed(cluster: &Cluster, truth: &Truth) -> Result<(), Finding> {
    let mut told = Truth::new();
    for record in cluster
        .shard_chains()
        .flat_map(|shard_chain| shard_chain.history().records.iter())
    {
        let key = key_of(&record.keys).ok_or(Finding::Stream)?;
        told.entry(key)
            .or_default()
            .push((record.old.clone(), record.new.clone()));
    }
    if told == *truth { Ok(()) } else { Err(Finding::Stream) }
}

fn partitions(cluster: &Cluster, place: TableOrIndex) -> Result<&Partitions, Finding> {
    cluster
        .layout()
        .get(place)
        .map(|partitions| &**partitions)
        .ok_or(Finding::Unplaced)
}

/// The leaders of the partitions, each proven equal to its followers.
fn settled_leaders<'a>(cluster: &'a Cluster, partitions: &Partitions) -> Result<Vec<Cow<'a, Replica>>, Finding> {
    let mut leaders = Vec::new();
    for (partition, range) in partitions.ranges() {
        let leader = cluster.replica(partition.leader).ok_or(Finding::Unplaced)?;
        if leader.role() != RoleName::Leader {
            return Err(Finding::Unplaced);
        }
        leader.rows().added().check();
        for row in leader.rows().added().iter() {
            if !hash_of(row.key()).is_some_and(|hash| range.contains(&hash)) {
                return Err(Finding::Unplaced);
            }
        }
        for id in &partition.replicas {
            let replica = cluster.replica(*id).ok_or(Finding::Unplaced)?;
            let behind = replica.applied() != replica.appended() || replica.appended() != leader.appended();
            let differs = !replica.rows().added().same_as(leader.rows().added())
                || replica.locals().len() != leader.locals().len()
                || !replica
                    .locals()
                    .iter()
                    .zip(leader.locals())
                    .all(|(a, b)| a.added().same_as(b.added()));
            if behind || differs || !cluster.is_up(*id) {
                return Err(Finding::Replica { id: *id });
            }
            if !replica.prepared().is_empty() {
                return Err(Finding::Held { id: *id });
            }
            // Followers learn with the next write what nobody needs.
            if *id == partition.leader && replica.log_entries() > LOG_LEFT_MAX {
                return Err(Finding::Untrimmed { id: *id });
            }
        }
        leaders.push(leader);
    }
    Ok(leaders)
}

fn collect(tree: &Tree<Row>, into: &mut BTreeMap<Vec<u8>, Item>) {
    for row in tree.iter() {
        into.insert(btree_key(row), row.item().clone());
    }
}

fn btree_key(row: &Row) -> Vec<u8> {
    row.key().to_vec()
}

/// The local indexes hold an entry for each row that has their key, and the partition's weight is its rows'.
fn locals(table: &Table, leader: &Replica) -> Result<(), Finding> {
    for (index, tree) in table.local_indexes.iter().zip(leader.locals()) {
        let tree = tree.added();
        tree.check();
        let mut entries = BTreeMap::new();
        collect(tree, &mut entries);
        let expected: BTreeMap<Vec<u8>, Item> = leader
            .rows()
            .added()
            .iter()
            .filter_map(|row| {
                let item = row.item().attributes();
                let key = table.local_entry(index, &table.local_row(row.key(), item)?, item)?;
                Some((key.as_bytes().to_vec(), row.item().clone()))
            })
            .collect();
        same_entries(index.name.as_str(), &entries, &expected)?;
    }
    let weight: u64 = leader.rows().added().iter().map(|row| row.weight() as u64).sum();
    if weight == leader.rows().added().weight() {
        Ok(())
    } else {
        Err(Finding::Weight)
    }
}
