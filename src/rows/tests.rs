//! `TableSnapshot` against a plain map, with random rows and random partition boundaries, in memory and as an overlay on runs.

use super::{Base, Rebase, Row, TableSnapshot};
use crate::runs::{Cache, Pager, RunWriter, Sizes};
use crate::scale::scaled;
use crate::value::Item;
use crate::value::flat::{Tag, Writer};
use crate::value::key::{KeyRange, OrderedBytes, PartitionHash};
use oorandom::Rand32;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::rc::Rc;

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

/// The boundaries of up to eight partitions.
fn layout(random: &mut Rand32) -> Vec<PartitionHash> {
    let count = random.rand_range(0..8);
    let firsts: BTreeSet<u64> = (0..count).map(|_| hash(random)).chain([0]).collect();
    firsts.into_iter().map(PartitionHash).collect()
}

fn write(snapshot: &mut TableSnapshot, model: &mut Model, random: &mut Rand32) {
    let most = [3, 40, 900][random.rand_range(0..3) as usize];
    for _ in 0..random.rand_range(0..most) {
        let key = key(random);
        let row = (random.rand_range(0..4) > 0).then(|| row(&key, random));
        snapshot.apply(&key, model.get(&key), row.as_ref());
        match row {
            Some(row) => model.insert(key, row),
            None => model.remove(&key),
        };
    }
}

/// Reads a range in pieces, as a paginated request does.
fn scan(snapshot: &TableSnapshot, mut range: KeyRange, is_forward: bool) -> Vec<Row> {
    let mut rows = Vec::new();
    let mut visit = |row: &Row| {
        rows.push(row.clone());
        match rows.len() % 50 {
            0 => ControlFlow::Break(()),
            _ => ControlFlow::Continue(()),
        }
    };
    while snapshot.scan(&mut range, is_forward, &mut visit).unwrap() {}
    rows
}

fn check_reads(snapshot: &TableSnapshot, model: &Model, random: &mut Rand32) {
    assert!(scan(snapshot, KeyRange::all(), true).iter().eq(model.values()));
    assert_eq!(snapshot.counts().items, model.len() as u64);
    let size_bytes: usize = model.values().map(Row::size_bytes).sum();
    assert_eq!(snapshot.counts().bytes, size_bytes as u64);
    // `get` looks in one partition only, so this also finds a row in the wrong partition.
    assert!(
        model
            .iter()
            .all(|(key, row)| snapshot.get(key) == Ok(Some(row.clone())))
    );
    for rows in snapshot.partitions() {
        rows.measure().unwrap();
        let own = model
            .keys()
            .filter(|key| snapshot.owner(key).is_some_and(|owner| std::ptr::eq(owner, rows)));
        assert_eq!(rows.counts().items, own.count() as u64);
    }

    let from = key(random);
    assert_eq!(snapshot.get(&from), Ok(model.get(&from).cloned()));
    let range = KeyRange {
        from: OrderedBytes::new(&from),
        to: (random.rand_range(0..4) > 0).then(|| OrderedBytes::new(&key(random))),
    };
    let within = || model.values().filter(|row| range.contains(row.key()));
    assert!(scan(snapshot, range.clone(), true).iter().eq(within()));
    assert!(scan(snapshot, range.clone(), false).iter().eq(within().rev()));
}

/// Writes the overlay of one version as a run, and rebases all versions, whether they are older or newer.
fn checkpoint(versions: &mut [(TableSnapshot, Model)], at: usize) {
    let image = versions[at].0.clone();
    let Some(base) = image.base() else { return };
    let mut writer = RunWriter::new(&base.pager, true);
    let mut segments: Vec<_> = image
        .overlay(None)
        .filter_map(|change| writer.add(&change.entry()))
        .collect();
    segments.extend(writer.finish());
    let mut runs = base.runs().unwrap();
    runs.push(segments.into_iter().collect());
    let (old, base) = (base, base.successor(runs, None, &image, 0));
    old.move_cached_rows(&base, &image);
    base.pager.cache.purge();
    let mut rebase = Rebase::default();
    rebase.add(image.clone(), Rc::clone(&base));
    for (snapshot, _) in versions {
        let mut alone = snapshot.clone();
        rebase.snapshot(snapshot);
        for (own, rows) in alone.partitions_mut().zip(snapshot.partitions()) {
            let own = own.rebased(&image.part(&own.hashes()), &base);
            assert!(
                rows.overlay_len() <= own.overlay_len(),
                "no larger for the order of the holders"
            );
        }
    }
}

fn empty_base(cache_bytes: usize) -> Rc<Base> {
    let sizes = Sizes {
        block_bytes: 100,
        segment_bytes: 1_000,
    };
    Base::empty(&Pager::new(Cache::new(cache_bytes, sizes), Box::new(|_| true)))
}

/// Reads the same few keys each time, so that they are cached when a checkpoint changes or deletes them.
fn check_cached_rows((snapshot, model): &(TableSnapshot, Model)) {
    let random = &mut Rand32::new(0);
    for key in (0..12).map(|_| key(random)) {
        snapshot.base().inspect(|base| base.pager.begin_request());
        assert_eq!(snapshot.get(&key), Ok(model.get(&key).cloned()));
    }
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
fn reads_and_changes_match_a_map_across_splits_merges_and_checkpoints() {
    for seed in 0..scaled(24, 100) {
        let random = &mut Rand32::new(seed);
        let base = (seed % 3 > 0).then(|| empty_base([usize::MAX, 0, 3_000, 10_000][seed as usize % 4]));
        let mut versions = vec![(TableSnapshot::on(base.as_ref(), layout(random)), Model::new())];
        for count in 1..6 {
            let (mut snapshot, mut model) = versions[count - 1].clone();
            write(&mut snapshot, &mut model, random);
            if random.rand_range(0..3) > 0 {
                let layout = layout(random);
                snapshot = snapshot.partitioned(layout.clone());
                assert!(snapshot.boundaries().eq(layout), "seed {seed}");
            }
            versions.push((snapshot, model));
            if random.rand_range(0..3) > 0 {
                let fork = versions[count - 1].clone();
                check_cached_rows(&fork);
                checkpoint(&mut versions, random.rand_range(0..count as u32 + 1) as usize);
                check_cached_rows(&versions[count]);
                check_cached_rows(&fork);
            }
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
    let (mut snapshot, mut model) = (TableSnapshot::on(None, layout(random)), Model::new());
    while model.len() < 100 {
        write(&mut snapshot, &mut model, random);
    }
    let absent = (TableSnapshot::default(), Model::new());
    check_reads(&absent.0, &absent.1, random);
    assert_eq!(absent.0.changes_since(&snapshot).iter().count(), 0);
    check_changes(&(snapshot, model), &absent);
}
