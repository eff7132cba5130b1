//! Runs against a plain map, through a storage in memory. Blocks are tiny, and the cache is empty, small or large.

use super::*;
use crate::fields::{Decoder, Encoder};
use crate::ordered::OrderedMap;
use crate::scale::scaled;
use crate::value::key::{KeyRange, OrderedBytes};
use oorandom::Rand32;
use std::collections::BTreeMap;
use std::rc::Rc;

fn seeds() -> u64 {
    scaled(9, 30)
}

const SIZES: Sizes = Sizes {
    block_bytes: 64,
    segment_bytes: 700,
};
const TIER: u64 = 1;

type Model = BTreeMap<Vec<u8>, Vec<u8>>;

struct Store {
    pager: Rc<Pager>,
    segments: BTreeMap<SegmentName, Vec<u8>>,
    /// Merges cut the segments with lower numbers, as in a full storage.
    cut_before: u64,
}

impl Store {
    fn new(cache_bytes: usize) -> Store {
        Store {
            pager: Pager::new(Cache::new(cache_bytes, SIZES), Box::new(|_| true)),
            segments: BTreeMap::new(),
            cut_before: 0,
        }
    }

    fn put(&mut self, segment: &Rc<Segment>) {
        let name = SegmentName {
            number: self.segments.len() as u64,
            ..SegmentName::default()
        };
        self.segments.insert(name, segment.to_bytes().unwrap());
        segment.mark_stored(Location {
            name,
            bytes: segment.stored_bytes,
            ..Location::default()
        });
    }

    /// Repeats a read until it has no miss.
    fn read<T>(&self, mut read: impl FnMut() -> Result<T, Unread>) -> Result<T, Unread> {
        let mut result = read();
        let mut round = Round::begin(&self.pager);
        for _ in 0..10_000 {
            if !matches!(result, Err(Unread::Miss)) {
                return result;
            }
            for read in &round.reads {
                let range = read.range.start as usize..read.range.end as usize;
                round.supply(read, &self.segments[&read.location.name][range], false);
            }
            let _attempt = round.enter();
            result = read();
            round = Round::begin(&self.pager);
        }
        panic!("a read makes no progress");
    }

    /// Writes random changes as the newest run.
    fn flush(&mut self, runs: &mut Runs, model: &mut Model, random: &mut Rand32) {
        let changes: BTreeMap<_, _> = (0..random.rand_range(1..120))
            .map(|_| (key(random), (random.rand_range(0..4) > 0).then(|| value(random))))
            .collect();
        self.write(runs, model, changes);
    }

    fn write(&mut self, runs: &mut Runs, model: &mut Model, changes: BTreeMap<Vec<u8>, Option<Vec<u8>>>) {
        let mut writer = RunWriter::new(&self.pager, true);
        let mut segments = Vec::new();
        for (key, value) in changes {
            segments.extend(writer.add(&Entry {
                key: &key,
                value: value.as_deref().map(|bytes| Value {
                    bytes,
                    size: bytes.len() as u32,
                }),
                replaced: model.get(&key).map(|old| old.len() as u32),
            }));
            match value {
                Some(value) => model.insert(key, value),
                None => model.remove(&key),
            };
        }
        segments.extend(writer.finish());
        segments.iter().for_each(|segment| self.put(segment));
        runs.push(segments.into_iter().collect());
    }

    /// Advances the merges by one segment. Returns false if none is due.
    fn merge(&mut self, runs: &mut Runs, is_forced: bool) -> bool {
        let Some(tier) = runs.plan_merge(is_forced, false, SIZES.segment_bytes as u64) else {
            return false;
        };
        let mut merge = Merge::new(runs, tier, &self.pager, true).unwrap();
        merge.cut(&|segment| segment.location().unwrap().name.number < self.cut_before);
        loop {
            let is_complete = self.read(|| merge.run(&mut Slice::default())).unwrap();
            merge
                .output
                .iter()
                .filter(|_| is_complete)
                .for_each(|segment| self.put(segment));
            if is_complete && !merge.continues() {
                break;
            }
        }
        assert_eq!(merge.tier_in(runs), Some(tier));
        merge.apply(runs, tier);
        assert_eq!((merge.tier_in(runs), self.pager.violation()), (None, None));
        for tier in runs.tiers.iter().filter(|tier| !tier.lacks_input_sums) {
            let sums = tier.output.sums() + tier.inputs.iter().map(Run::sums).sum::<Sums>();
            assert_eq!((sums.count, sums.bytes), (tier.sums.count, tier.sums.bytes));
        }
        true
    }

    /// The runs as a restart finds them.
    fn reopen(&self, runs: &Runs) -> Runs {
        let mut out = Encoder::default();
        runs.write(TIER, &mut out);
        let mut pool = SegmentPool {
            pager: Rc::clone(&self.pager),
            segments: OrderedMap::default(),
        };
        let (mut input, mut runs) = (Decoder(&out.0), Runs::default());
        while let Some((_, tier)) = input.field().unwrap() {
            runs.read_tier(tier, &mut pool).unwrap();
        }
        runs
    }

    fn get(&self, runs: &Runs, key: &[u8]) -> Result<Option<Vec<u8>>, Unread> {
        self.read(|| runs.get(key, || false, |value| value.bytes.to_vec()))
    }
}

/// Keys often share a partition hash, or are prefixes of each other.
fn key(random: &mut Rand32) -> Vec<u8> {
    let mut key = (u64::from(random.rand_range(0..40)) << 56).to_be_bytes().to_vec();
    key.extend((0..random.rand_range(0..3)).map(|_| random.rand_range(0..3) as u8));
    key
}

fn value(random: &mut Rand32) -> Vec<u8> {
    vec![random.rand_u32() as u8; random.rand_range(0..50) as usize]
}

fn collect(scan: &mut Scan, found: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<(), Unread> {
    while let Some(entry) = scan.next_entry()? {
        found.extend(entry.value.map(|value| (entry.key.to_vec(), value.bytes.to_vec())));
    }
    Ok(())
}

fn check(store: &Store, runs: &Runs, model: &Model, random: &mut Rand32) {
    let totals = |from: &[u8]| {
        let values = model.range(from.to_vec()..).map(|(_, value)| value.len() as i64);
        (values.clone().count() as i64, values.sum())
    };
    assert_eq!((runs.sums().count, runs.sums().bytes), totals(&[]));
    for _ in 0..6 {
        let from = key(random);
        assert_eq!(store.get(runs, &from), Ok(model.get(&from).cloned()));
        let sums = store.read(|| runs.sums_from(&from)).unwrap();
        assert_eq!((sums.count, sums.bytes), totals(&from));

        let to = [None, Some(key(random)), Some([&from[..8], &[2]].concat())][random.rand_range(0..3) as usize].take();
        let range = KeyRange {
            from: OrderedBytes::new(&from),
            to: to.as_deref().map(OrderedBytes::new),
        };
        let (is_forward, mut found) = (random.rand_range(0..2) == 0, Vec::new());
        let mut scan = runs.scan(&range, is_forward, random.rand_range(0..900) as usize);
        store.read(|| collect(&mut scan, &mut found)).unwrap();
        if !is_forward {
            found.reverse();
        }
        let expected = model.clone().into_iter().filter(|(key, _)| range.contains(key));
        assert_eq!(found, expected.collect::<Vec<_>>());
    }
}

fn filled(store: &mut Store, random: &mut Rand32) -> (Runs, Model) {
    let (mut runs, mut model) = (Runs::default(), Model::new());
    for _ in 0..3 {
        store.flush(&mut runs, &mut model, random);
    }
    (store.reopen(&runs), model)
}

#[test]
fn reads_match_a_map_during_merges_and_after_restarts() {
    for seed in 0..seeds() {
        let random = &mut Rand32::new(seed);
        let mut store = Store::new([0, 2_000, 1 << 20][seed as usize % 3]);
        let (mut runs, mut model) = (Runs::default(), Model::new());
        let mut earlier = (runs.clone(), model.clone());
        for _ in 0..40 {
            match random.rand_range(0..8) {
                0..3 => store.flush(&mut runs, &mut model, random),
                3..6 => drop(store.merge(&mut runs, false)),
                6 => runs = store.reopen(&runs),
                _ => earlier = (runs.clone(), model.clone()),
            }
            check(&store, &runs, &model, random);
        }
        check(&store, &earlier.0, &earlier.1, random);
        while store.merge(&mut runs, true) {}
        check(&store, &runs, &model, random);
        assert_eq!(
            runs.sums().entries,
            model.len() as i64,
            "a full merge leaves no obsolete entry"
        );
    }
}

#[test]
fn a_step_fits_only_the_trees_that_share_its_output() {
    let mut store = Store::new(1 << 20);
    let (mut backup, mut model) = (Runs::default(), Model::new());
    let entry = |number: usize, byte: u8| (format!("{number:04}").into_bytes(), Some(vec![byte; 40]));
    // Each run is one segment, and their merge takes two steps.
    for first in 0..2 {
        let keys = (0..SIZES.segment_bytes / 70).map(|at| 2 * at + first);
        store.write(&mut backup, &mut model, keys.map(|number| entry(number, 1)).collect());
    }
    let mut table = backup.clone();
    store.write(&mut table, &mut model, [entry(0, 2)].into());
    assert!(store.merge(&mut backup, true) && store.merge(&mut table, true));
    let progress = |runs: &Runs| {
        let tier = &runs.tiers[0];
        let inputs: Vec<_> = tier.inputs.iter().map(|run| run.segments().as_ptr()).collect();
        (tier.position.clone(), inputs)
    };
    assert_eq!(progress(&backup), progress(&table));

    let step = Merge::new(&table, 0, &store.pager, true).unwrap();
    assert_eq!((step.tier_in(&table.clone()), step.tier_in(&backup)), (Some(0), None));
}

#[test]
fn a_read_follows_a_segment_that_has_moved_meanwhile() {
    let mut store = Store::new(0);
    let (mut runs, mut model) = (Runs::default(), Model::new());
    store.write(&mut runs, &mut model, [(b"key".to_vec(), Some(vec![1; 40]))].into());
    let runs = store.reopen(&runs);
    let get = || runs.get(b"key", || false, |value| value.bytes.to_vec());
    assert_eq!(get(), Err(Unread::Miss));
    let round = Round::begin(&store.pager);

    let segment = runs.segments().next().unwrap();
    let mut location = segment.location().unwrap();
    let value = store.segments.remove(&location.name).unwrap();
    location.name.number += 1;
    store.segments.insert(location.name, value);
    segment.mark_stored(location);

    assert!(round.supply(&round.reads[0], &[], false));
    let _attempt = round.enter();
    assert_eq!(store.read(get), Ok(Some(vec![1; 40])));
}

#[test]
fn a_search_in_place_finds_exactly_the_values_of_a_block() {
    for seed in 0..seeds() {
        let random = &mut Rand32::new(seed);
        let model: Model = (0..150).map(|_| (key(random), value(random))).collect();
        let (mut encoded, mut previous) = (Encoder::default(), &[][..]);
        for (key, bytes) in &model {
            let value = (!bytes.is_empty()).then_some(Value { bytes, size: 0 });
            block::write_entry(
                &Entry {
                    key,
                    value,
                    replaced: Some(1),
                },
                previous,
                &mut encoded,
            );
            previous = key;
        }
        for key in (0..300).map(|_| key(random)) {
            let expected = model.get(&key).map(Vec::as_slice).filter(|bytes| !bytes.is_empty());
            assert_eq!(block::find(&encoded.0, &key).map(|value| value.bytes), expected);
        }
    }
}

#[test]
fn skipping_deleted_keys_passes_no_value() {
    let mut skips = 0;
    for seed in 0..10 * seeds() {
        let (random, mut store) = (&mut Rand32::new(seed), Store::new(0));
        let (mut runs, mut model) = filled(&mut store, random);
        let (is_forward, from) = (seed % 2 == 0, OrderedBytes::new(&key(random)));
        let range = KeyRange::starting_at(&from).before(&[0xff]);
        for _ in 0..3 {
            let mut keys: Vec<_> = model.keys().filter(|key| range.contains(key)).cloned().collect();
            if !is_forward {
                keys.reverse();
            }
            let deleted = keys.into_iter().take(30).filter(|_| random.rand_range(0..40) > 0);
            store.write(&mut runs, &mut model, deleted.map(|key| (key, None)).collect());
            if seed % 3 == 0 {
                store.merge(&mut runs, false);
            }
            if let Some((start, _)) = store
                .read(|| runs.skip_deleted(&range, is_forward, &Run::default()))
                .unwrap()
            {
                let rest = if is_forward {
                    KeyRange::starting_at(&start)
                } else {
                    range.clone().before(start.as_bytes())
                };
                assert!(
                    model.keys().all(|key| rest.contains(key) == range.contains(key)),
                    "seed {seed}"
                );
                skips += 1;
            }
        }
    }
    assert!(skips > seeds(), "{skips}");
}

#[test]
fn a_reader_that_restarts_after_each_miss_completes_without_a_cache() {
    for seed in 0..seeds() {
        let mut store = Store::new(0);
        let (runs, model) = filled(&mut store, &mut Rand32::new(seed));
        let found = store.read(|| {
            let mut found = Vec::new();
            collect(&mut runs.scan(&KeyRange::all(), true, 10_000), &mut found).map(|()| found)
        });
        assert_eq!(found, Ok(model.into_iter().collect()));
    }
}

/// Under memory pressure, every admission check empties the cache.
#[test]
fn readers_complete_although_the_cache_is_emptied_before_each_attempt() {
    for seed in 0..seeds() {
        let mut store = Store::new(1 << 20);
        let (runs, model) = filled(&mut store, &mut Rand32::new(seed));
        let expected: Vec<_> = model.into_iter().collect();
        let empty_cache = || while store.pager.cache.shrink_by(usize::MAX) {};

        let (mut scan, mut found) = (runs.scan(&KeyRange::all(), true, 0), Vec::new());
        let resumed = store.read(|| {
            empty_cache();
            collect(&mut scan, &mut found)
        });
        assert_eq!((resumed, &found), (Ok(()), &expected));

        let restarted = store.read(|| {
            empty_cache();
            let mut found = Vec::new();
            let scanned = collect(&mut runs.scan(&KeyRange::all(), true, 300), &mut found);
            empty_cache();
            scanned.map(|()| found)
        });
        assert_eq!(restarted, Ok(expected));
    }
}

#[test]
fn a_damaged_byte_fails_some_reads_and_changes_no_result() {
    for seed in 0..seeds() {
        let random = &mut Rand32::new(seed);
        let mut store = Store::new(0);
        let (runs, model) = filled(&mut store, random);
        let at = random.rand_range(0..store.segments.len() as u32) as usize;
        let bytes = store.segments.values_mut().nth(at).unwrap();
        let at = random.rand_range(0..bytes.len() as u32) as usize;
        bytes[at] ^= 1 << random.rand_range(0..8);

        let mut scan = runs.scan(&KeyRange::all(), true, 0);
        assert_eq!(store.read(|| collect(&mut scan, &mut Vec::new())), Err(Unread::Failed));
        let mut scan = runs.scan(&KeyRange::all(), true, 0).skipping_damage();
        let mut certain = Model::new();
        let salvaged = store.read(|| {
            while let Some(entry) = scan.next_entry()? {
                let found = entry.value.map(|value| (entry.key.to_vec(), value.bytes.to_vec()));
                certain.extend(found.filter(|_| !scan.may_be_outdated()));
            }
            Ok(())
        });
        assert_eq!((salvaged, scan.gaps().len()), (Ok(()), 1));
        assert!(certain.iter().all(|(key, value)| model.get(key) == Some(value)));
        for (key, value) in &model {
            let is_in_gap = scan.gaps()[0].range.contains(key);
            assert!(is_in_gap || certain.contains_key(key));
            assert!(
                store
                    .get(&runs, key)
                    .map_or(is_in_gap, |found| found.as_ref() == Some(value))
            );
        }
    }
}

/// The keys that fail to read. All others must have their values.
fn unreadable(store: &Store, runs: &Runs, model: &Model) -> Vec<Vec<u8>> {
    let (random, runs) = (&mut Rand32::new(0), store.reopen(runs));
    let keys = (0..60).map(|_| key(random));
    keys.filter(|key| {
        store
            .get(&runs, key)
            .map(|found| assert_eq!(found.as_ref(), model.get(key)))
            .is_err()
    })
    .collect()
}

#[test]
fn merges_pass_damage_and_recover_every_entry_if_it_ends() {
    let mut passed = 0;
    for seed in 0..seeds() {
        let (random, mut store) = (&mut Rand32::new(seed), Store::new(0));
        let (mut runs, mut model) = filled(&mut store, random);
        let mut flipped = Vec::new();
        let flip = |store: &mut Store, bytes: &[(SegmentName, usize)]| {
            for (name, at) in bytes {
                store.segments.get_mut(name).unwrap()[*at] ^= 1;
            }
        };
        for round in 0..4 {
            for _ in 0..random.rand_range(0..3) {
                store.merge(&mut runs, true);
            }
            let segments: Vec<_> = runs.segments().map(|segment| segment.location().unwrap()).collect();
            let victim = segments[random.rand_u32() as usize % segments.len()];
            let first = flipped.len();
            flipped.push((victim.name, random.rand_range(0..victim.bytes) as usize));
            for tier in Rc::make_mut(&mut runs.tiers) {
                // As an earlier release stores it.
                tier.lacks_input_sums = round == 0 && seed % 3 == 1;
                // The position lies within damage of all inputs.
                for input in tier.inputs.iter().filter(|_| seed % 3 == 0) {
                    flipped.push((input.segments()[0].location().unwrap().name, round));
                }
            }
            flip(&mut store, &flipped[first..]);
            (runs, store.cut_before) = (store.reopen(&runs), seed % 2 * store.segments.len() as u64);

            let (before, mut steps) = (unreadable(&store, &runs, &model), 0);
            while store.merge(&mut runs, steps == 0) {
                steps += 1;
                assert!(steps < 1_000, "seed {seed}: the merges do not end");
                if random.rand_range(0..8) == 0 {
                    flip(&mut store, &flipped);
                    check(&store, &store.reopen(&runs), &model, random);
                    flip(&mut store, &flipped);
                }
            }
            assert_eq!(runs.merge_progress(), (0, 0), "seed {seed}");
            // An insert and its deletion cancel each other, and the key then reaches the damaged block.
            let may_fail = |key: &Vec<u8>| before.contains(key) || !model.contains_key(key);
            assert!(unreadable(&store, &runs, &model).iter().all(may_fail), "seed {seed}");
            passed += u64::from(runs.has_retained());
            store.flush(&mut runs, &mut model, random);
        }
        flip(&mut store, &flipped);
        while store.merge(&mut runs, true) {}
        check(&store, &runs, &model, random);
        assert_eq!((runs.runs().count(), runs.sums().entries), (1, runs.sums().count));
    }
    assert!(passed > 3 * seeds(), "{passed}");
}
