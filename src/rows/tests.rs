//! `TableSnapshot` against a plain map, with random rows and random partition boundaries.

use super::{Row, TableSnapshot};
use crate::btree::Tree;
use crate::value::Item;
use crate::value::flat::{Tag, Writer};
use crate::value::key::{OrderedBytes, PartitionHash};
use oorandom::Rand32;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Bound, RangeBounds};

const SEEDS: u64 = 50;

type Model = BTreeMap<Vec<u8>, Row>;

/// One of few hashes, so that keys often lie exactly on a boundary. The first and the last hash are among them.
fn hash(random: &mut Rand32) -> u64 {
    u64::from(random.rand_range(0..52)) * (u64::MAX / 51)
}

fn key(random: &mut Rand32) -> Vec<u8> {
    let mut key = hash(random).to_be_bytes().to_vec();
    key.extend((0..random.rand_range(0..3)).map(|_| random.rand_range(0..4) as u8));
    key
}

fn row(key: &[u8], random: &mut Rand32) -> Row {
    let mut item = Writer::new();
    let open = item.open(Tag::Attributes, 1);
    item.text(b"v");
    item.scalar(Tag::S, &b"xxx"[random.rand_range(0..3) as usize..]);
    item.close(open);
    Row::new(key, Item::from_admitted(item.bytes()))
}

/// An empty table with up to eight partitions.
fn layout(random: &mut Rand32) -> TableSnapshot {
    let count = random.rand_range(0..8);
    let firsts: BTreeSet<u64> = (0..count).map(|_| hash(random)).chain([0]).collect();
    TableSnapshot::new(firsts.into_iter().map(|first| (PartitionHash(first), Tree::new())))
}

fn write(snapshot: &mut TableSnapshot, model: &mut Model, random: &mut Rand32) {
    let most = [3, 40, 900][random.rand_range(0..3) as usize];
    for _ in 0..random.rand_range(0..most) {
        let key = key(random);
        let row = (random.rand_range(0..4) > 0).then(|| row(&key, random));
        snapshot.set(&key, row.as_ref());
        match row {
            Some(row) => model.insert(key, row),
            None => model.remove(&key),
        };
    }
}

fn bound(random: &mut Rand32) -> Bound<Vec<u8>> {
    match random.rand_range(0..5) {
        0 => Bound::Unbounded,
        1 | 2 => Bound::Included(key(random)),
        _ => Bound::Excluded(key(random)),
    }
}

fn check_reads(snapshot: &TableSnapshot, model: &Model, random: &mut Rand32) {
    assert!(snapshot.iter().eq(model.values()));
    assert_eq!(snapshot.count(), model.len());
    let size_bytes: usize = model.values().map(Row::size_bytes).sum();
    assert_eq!(snapshot.size_bytes(), size_bytes as u64);
    // `get` looks in one partition only, so this also finds a row in the wrong partition.
    assert!(model.iter().all(|(key, row)| snapshot.get(key) == Some(row)));

    let key = key(random);
    assert_eq!(snapshot.get(&key), model.get(&key));
    let rest = model.values().filter(|row| row.key() > key.as_slice());
    assert!(snapshot.after(Some(&OrderedBytes::new(&key))).eq(rest));

    let bounds = (bound(random), bound(random));
    let within = || {
        model
            .iter()
            .filter(|(key, _)| bounds.contains(*key))
            .map(|(_, row)| row)
    };
    let (lower, upper) = (bounds.0.as_ref(), bounds.1.as_ref());
    let range = || snapshot.range(lower.map(Vec::as_slice), upper.map(Vec::as_slice));
    assert!(range().eq(within()));
    assert!(range().rev().eq(within().rev()));
}

fn check_changes((newer, after): &(TableSnapshot, Model), (older, before): &(TableSnapshot, Model)) {
    let keys: BTreeSet<&Vec<u8>> = before.keys().chain(after.keys()).collect();
    let images = keys.into_iter().map(|key| (&key[..], before.get(key), after.get(key)));
    let expected: Vec<_> = images.filter(|(_, before, after)| before != after).collect();
    let changes = newer.changes_since(older);
    let found = changes
        .iter()
        .map(|change| (change.row.key(), change.before, change.after));
    assert_eq!(found.collect::<Vec<_>>(), expected);
}

#[test]
fn reads_and_changes_match_a_map_across_splits_and_merges() {
    for seed in 0..SEEDS {
        let random = &mut Rand32::new(seed);
        let (mut snapshot, mut model) = (layout(random), Model::new());
        let mut versions = Vec::new();
        for _ in 0..4 {
            write(&mut snapshot, &mut model, random);
            if random.rand_range(0..3) > 0 {
                let layout = layout(random);
                snapshot = snapshot.partitioned_like(&layout);
                assert!(snapshot.is_partitioned_like(&layout), "seed {seed}");
            }
            versions.push((snapshot.clone(), model.clone()));
        }
        // Checked after all writes, which must not have changed earlier versions.
        for version in &versions {
            check_reads(&version.0, &version.1, random);
            versions.iter().for_each(|other| check_changes(version, other));
        }
    }
}

#[test]
fn a_created_table_has_only_inserts_and_a_dropped_table_has_no_changes() {
    let random = &mut Rand32::new(0);
    let (mut snapshot, mut model) = (layout(random), Model::new());
    while model.len() < 100 {
        write(&mut snapshot, &mut model, random);
    }
    let absent = (TableSnapshot::default(), Model::new());
    check_reads(&absent.0, &absent.1, random);
    assert_eq!(absent.0.changes_since(&snapshot).iter().count(), 0);
    check_changes(&(snapshot, model), &absent);
}
