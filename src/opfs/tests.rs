use super::faulty_disk::{Disk, Fault};
use super::format::HEADER_BYTES;
use super::*;
use crate::scale::scaled;
use oorandom::Rand32;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Debug;

type Model = BTreeMap<String, Vec<u8>>;

fn bytes(len: usize, seed: u32) -> Vec<u8> {
    let mut random = Rand32::new(seed.into());
    let pattern: Vec<u8> = (0..251).map(|_| random.rand_u32() as u8).collect();
    let mut bytes = pattern.repeat(len.div_ceil(pattern.len()));
    bytes.truncate(len);
    bytes
}

fn contents<F: File<Error: Debug>>(store: &Store<F>) -> Model {
    let entry = |key: &str| (key.to_owned(), store.read(key, 0, u32::MAX).unwrap().unwrap());
    store.list("").map(entry).collect()
}

fn put<F: File<Error: Debug>>(store: &mut Store<F>, key: &str, value: &[u8]) {
    store.batch(&[(key, Some(value))]).unwrap();
}

/// Every block is either free or in exactly one blob.
fn assert_no_leak<F: File>(store: &Store<F>) {
    let values = store.directory.entries("").iter().map(|(_, blob)| blob);
    let used = values.chain([&store.log.blob]).flat_map(|blob| blob.extents.clone());
    assert_eq!(Space::around(used.collect()).as_ref(), Some(&store.space));
}

/// Runs a random operation, and applies it to `model` whether or not it succeeds.
fn random_operation<F: File>(
    store: &mut Store<F>,
    random: &mut Rand32,
    model: &mut Model,
) -> Result<(), Error<F::Error>> {
    let mut below = |limit: u32| random.rand_range(0..limit);
    let (kind, count) = (below(20), below(4));
    let mut entry = || {
        // Long keys fill the log quickly, and make records span sectors.
        let key = below(8).to_string().repeat([1, 12_000][below(2) as usize]);
        let limit = [1, 100, 100, 5_000, 5_000, 40_000, 100_000, 400_000][below(8) as usize];
        (key, bytes(below(limit) as usize, below(u32::MAX)), below(3) > 0)
    };
    match kind {
        0 => store.seal(),
        1..=3 => store.reclaim().map(|_| ()),
        4 => {
            // The largest values go, which leaves holes to reclaim.
            let large = model.extract_if(.., |_, value| value.len() > 50_000);
            let keys: Vec<_> = large.map(|(key, _)| key).collect();
            store.batch(&keys.iter().map(|key| (key.as_str(), None)).collect::<Vec<_>>())
        }
        5 => {
            model.insert("huge".to_owned(), bytes(1_300_000, count));
            store.batch(&[("huge", Some(&model["huge"]))])
        }
        6..=11 => {
            let (key, value, _) = entry();
            model.entry(key.clone()).or_default().extend_from_slice(&value);
            store.append(&key, &value)
        }
        _ => {
            let entries: Vec<_> = (0..=count).map(|_| entry()).collect();
            let mut operations = Vec::new();
            for (key, value, is_put) in &entries {
                operations.push((key.as_str(), is_put.then_some(value.as_slice())));
                match is_put {
                    true => model.insert(key.clone(), value.clone()),
                    false => model.remove(key),
                };
            }
            store.batch(&operations)
        }
    }
}

/// Checks the crash images since the last call.
fn check_images(disk: &RefCell<Disk>, allowed: &[Model], context: &str) {
    let images = disk.borrow_mut().images.replace(Vec::new());
    for image in images.unwrap_or_default() {
        let store = Store::open(image).unwrap_or_else(|error| panic!("{context}: {error:?}"));
        assert!(
            allowed.contains(&contents(&store)),
            "{context}: a crash changed the data"
        );
        assert_eq!(store.file.len() as u64, bytes_of(store.space.end()), "{context}");
    }
}

/// Returns the numbers of failed operations and of compactions.
fn simulate(seed: u64) -> (usize, usize) {
    let (disk, mut random) = (Disk::new(seed, Vec::new()), Rand32::new(!seed));
    disk.borrow_mut().images = Some(Vec::new());
    // The acknowledged state, followed by the states of failed writes whose outcome is unknown.
    let mut allowed = vec![Model::new()];
    let (mut failures, mut compactions) = (0, 0);
    for life in 0..16 {
        let context = format!("seed {seed}, life {life}");
        disk.borrow_mut().failure_percent = 0;
        disk.borrow_mut().calls_left = u32::MAX;
        let mut store = Store::open(&disk).unwrap_or_else(|error| panic!("{context}: {error:?}"));
        check_images(&disk, &allowed, &context);
        allowed.retain(|state| *state == contents(&store));
        assert!(!allowed.is_empty(), "{context}: reopening changed the data");
        disk.borrow_mut().failure_percent = [0, 0, 10, 35][random.rand_range(0..4) as usize];
        disk.borrow_mut().calls_left = random.rand_range(1..50);
        while disk.borrow().calls_left > 0 {
            let (mut next, log) = (allowed[0].clone(), store.log.blob.clone());
            let result = random_operation(&mut store, &mut random, &mut next);
            allowed.push(next.clone());
            check_images(&disk, &allowed, &context);
            if result.is_ok() && next != allowed[0] {
                allowed = vec![next];
            }
            failures += usize::from(result.is_err());
            compactions += usize::from(log.extents != store.log.blob.extents);
            assert!(contents(&store) == allowed[0], "{context}");
            assert_no_leak(&store);
        }
        // Otherwise only the process is killed, and unflushed changes stay in the cache.
        if random.rand_range(0..2) == 0 {
            disk.borrow_mut().lose_power();
        }
    }
    (failures, compactions)
}

#[test]
fn crashes_and_io_errors_lose_no_acknowledged_write() {
    let (failures, compactions): (Vec<_>, Vec<_>) = (0..scaled(4, 16)).map(simulate).unzip();
    let counts: [usize; 2] = [failures.iter().sum(), compactions.iter().sum()];
    assert!(
        counts.iter().all(|count| *count > scaled(12, 50)),
        "too little coverage: {counts:?}"
    );
}

#[test]
fn a_crash_during_recovery_changes_nothing() {
    let (disk, mut random) = (Disk::new(0, Vec::new()), Rand32::new(0));
    disk.borrow_mut().images = Some(Vec::new());
    let (mut store, mut model) = (Store::open(&disk).unwrap(), Model::new());
    for _ in 0..30 {
        random_operation(&mut store, &mut random, &mut model).unwrap();
        let images = disk.borrow_mut().images.replace(Vec::new());
        for image in images.unwrap() {
            let crashed = Disk::new(random.rand_u32().into(), image);
            crashed.borrow_mut().images = Some(Vec::new());
            let recovered = contents(&Store::open(&crashed).unwrap());
            check_images(&crashed, &[recovered], "recovery");
        }
    }
}

#[test]
fn reads_any_range_across_extents() {
    let mut store = Store::open(Vec::new()).unwrap();
    let value = bytes(40_000, 1);
    for (at, part) in value.chunks(3_000).enumerate() {
        store.append("value", part).unwrap();
        put(&mut store, &format!("between/{at}"), b"x");
    }
    assert!(store.directory.get("value").unwrap().extents.len() > 2);
    for offset in [0, 1, 4_095, 4_096, 16_000, 39_999, 40_000, 50_000, u32::MAX] {
        for len in [0, 1, 8_192, 40_000, u32::MAX] {
            let expected = value.iter().copied().skip(offset as usize).take(len as usize);
            assert_eq!(store.read("value", offset, len), Ok(Some(expected.collect())));
        }
    }
    assert_eq!(store.read("missing", 0, 1), Ok(None));
    let listed: Vec<_> = store.list("between/1").map(|key| &key[8..]).collect();
    assert_eq!(listed, ["1", "10", "11", "12", "13"]);
}

#[test]
fn a_small_append_takes_one_flush() {
    let disk = Disk::new(0, Vec::new());
    let mut store = Store::open(&disk).unwrap();
    let before = disk.borrow().flushes;
    for _ in 0..3_000 {
        store.append("journal", &[7; 100]).unwrap();
    }
    // Each compaction takes two more.
    assert!((3_000..3_020).contains(&(disk.borrow().flushes - before)));
    assert_eq!(contents(&store)["journal"], [7; 300_000]);
}

#[test]
fn opening_reads_only_the_directory() {
    let mut store = Store::open(Vec::new()).unwrap();
    for round in 0..3_000 {
        let len = if round < 2_980 { 10 } else { 1 << 20 };
        put(&mut store, &format!("run/{}", round % 20), &bytes(len, round));
    }
    let disk = Disk::new(0, store.file);
    assert_eq!(Store::open(&disk).unwrap().list("").count(), 20);
    assert!(disk.borrow().bytes_read < 80_000);
}

#[test]
fn space_is_reused_and_returned() {
    let (mut store, mut model, mut random) = (Store::open(Vec::new()).unwrap(), Model::new(), Rand32::new(0));
    let live = |model: &Model| model.values().map(Vec::len).sum::<usize>();
    for round in 0..2_000 {
        let key = format!("{:0500}", random.rand_range(0..200));
        let value = bytes(random.rand_range(0..200_000) as usize, round);
        put(&mut store, &key, &value);
        model.insert(key, value);
    }
    assert!(store.file.len() < live(&model) * 5 / 4);
    for kept in [100, 20, 0] {
        while model.len() > kept {
            store.batch(&[(&model.pop_first().unwrap().0, None)]).unwrap();
        }
        while store.reclaim().unwrap() {}
        assert!(store.file.len() < live(&model) * 5 / 4 + (2 << 20), "{kept}");
        assert!(contents(&store) == model);
        assert_no_leak(&store);
    }
    assert!(store.log.blob.capacity() <= 2 * LOG_ROOM_BYTES);
}

#[test]
fn a_crash_while_reclaiming_changes_nothing() {
    for seed in 0..4 {
        let disk = Disk::new(seed, Vec::new());
        let mut store = Store::open(&disk).unwrap();
        put(&mut store, "first", &bytes(1_500_000, 0));
        for at in 0..12 {
            put(&mut store, &at.to_string().repeat(9_000), &bytes(at * 8_000, 1));
        }
        store.batch(&[("first", None)]).unwrap();
        let (model, size, log) = (contents(&store), store.space.end(), store.log.blob.end());
        disk.borrow_mut().images = Some(Vec::new());
        while store.reclaim().unwrap() {
            check_images(&disk, std::slice::from_ref(&model), "reclaim");
        }
        assert!(store.space.end() < size && store.log.blob.end() < log);
    }
}

#[test]
fn a_full_disk_rejects_writes_and_allows_every_delete() {
    for quota in (100_000..900_000).step_by(50_000) {
        let disk = Disk::new(0, Vec::new());
        disk.borrow_mut().quota = quota;
        let (mut store, mut model) = (Store::open(&disk).unwrap(), Model::new());
        let error = loop {
            let (key, value) = (format!("{:02000}", model.len()), bytes(1_000, 0));
            match store.batch(&[(&key, Some(&value))]) {
                Ok(()) => model.insert(key, value),
                Err(error) => break error,
            };
        };
        assert_eq!(error, Error::File(Fault::Quota));
        assert_eq!(store.append("large", &bytes(900_000, 0)), Err(error));
        assert_no_leak(&store);

        disk.borrow_mut().quota = 0;
        let mut store = Store::open(&disk).unwrap();
        assert!(contents(&store) == model);
        for key in model.keys() {
            store.batch(&[(key, None)]).unwrap();
        }
        disk.borrow_mut().quota = quota;
        put(&mut store, "again", b"x");
    }
}

#[test]
fn a_file_that_cannot_grow_reuses_every_freed_block() {
    let (disk, block) = (Disk::new(0, Vec::new()), BLOCK_BYTES as usize);
    let mut store = Store::open(&disk).unwrap();
    for at in 0..80 {
        put(&mut store, &at.to_string(), b"x");
    }
    disk.borrow_mut().quota = 0;
    for at in (0..80).step_by(2) {
        store.batch(&[(&at.to_string(), None)]).unwrap();
    }
    let value = bytes(40 * block, 1);
    put(&mut store, "value", &value[..30 * block]);
    store.append("value", &value[30 * block..]).unwrap();
    assert_eq!(store.append("value", b"x"), Err(Error::File(Fault::Quota)));
    assert_no_leak(&store);
    assert!(contents(&Store::open(&disk).unwrap())["value"] == value);
}

#[test]
fn a_file_that_cannot_grow_takes_back_the_room_for_appends() {
    let block = BLOCK_BYTES as usize;
    for seed in 0..8 {
        let (disk, key, is_log_full) = (Disk::new(seed, Vec::new()), &"j".repeat(1_000), seed % 2 == 1);
        let mut store = Store::open(&disk).unwrap();
        store.append(key, &bytes(100 * block, 1)).unwrap();
        store.append(key, b"x").unwrap();
        put(&mut store, "last", b"x");
        assert_eq!(store.directory.get(key).unwrap().capacity(), bytes_of(200));
        while is_log_full && store.log.blob.capacity() - u64::from(store.log.blob.len) > store.directory.bytes() + 500 {
            store.append("last", b"").unwrap();
        }

        let (before, log, segment) = (contents(&store), store.log.blob.clone(), bytes(60 * block, 3));
        let mut after = before.clone();
        after.insert("segment".to_owned(), segment.clone());
        disk.borrow_mut().quota = bytes_of(store.space.end());
        disk.borrow_mut().images = Some(Vec::new());
        put(&mut store, "segment", &segment);
        check_images(&disk, &[before, after.clone()], "spare capacity");
        assert_eq!(store.log.blob.extents != log.extents, is_log_full);
        assert_eq!(store.append("other", &segment), Err(Error::File(Fault::Quota)));
        assert_no_leak(&store);
        assert!(contents(&Store::open(&disk).unwrap()) == after);
    }
}

/// A store with several records, and the file offset of the last one.
fn sample() -> (Store<Vec<u8>>, usize) {
    let mut store = Store::open(Vec::new()).unwrap();
    put(&mut store, "deleted", b"gone");
    store.append("journal", &bytes(4_000, 1)).unwrap();
    let batch = [("empty", Some(&[][..])), ("日本", Some(b"text")), ("deleted", None)];
    store.batch(&batch).unwrap();
    let last = log_offset(&store) + store.log.blob.len as usize;
    store.append("journal", &bytes(200, 2)).unwrap();
    (store, last)
}

fn log_offset(store: &Store<Vec<u8>>) -> usize {
    bytes_of(store.log.blob.extents[0].start) as usize
}

fn open_flipped(file: &[u8], offsets: &[usize]) -> Result<Model, Error<OutOfRange>> {
    let mut file = file.to_vec();
    offsets.iter().for_each(|offset| file[*offset] ^= 0x10);
    Store::open(file).map(|store| contents(&store))
}

#[test]
fn damage_to_the_log_is_reported() {
    let (mut store, last) = sample();
    let damaged = Err(Error::Damaged("the directory log is corrupt"));
    let start = log_offset(&store);
    for offset in start..last {
        assert_eq!(open_flipped(&store.file, &[offset]), damaged, "{offset}");
    }
    // Until it is sealed, damage to the last record looks like an interrupted commit.
    assert_eq!(open_flipped(&store.file, &[last]).unwrap()["journal"].len(), 4_000);
    store.seal().unwrap();
    for offset in last..start + store.log.blob.len as usize {
        assert_eq!(open_flipped(&store.file, &[offset]), damaged, "{offset}");
    }
}

/// Otherwise its remains would follow the next record, which would then count as complete.
#[test]
fn an_interrupted_record_is_erased() {
    let (mut store, _) = sample();
    let (model, torn) = (contents(&store), log_offset(&store) + store.log.blob.len as usize);
    put(&mut store, &"long".repeat(100), b"torn");
    store.file[torn] ^= 1;
    let mut store = Store::open(store.file).unwrap();
    put(&mut store, "short", b"its data is lost");
    let data = bytes_of(store.directory.get("short").unwrap().extents[0].start);
    assert_eq!(open_flipped(&store.file, &[data as usize]), Ok(model));
}

#[test]
fn a_file_that_got_its_length_before_its_first_header_is_new() {
    let mut store = Store::open(vec![0; HEADER_BYTES]).unwrap();
    put(&mut store, "key", b"value");
    assert_eq!(contents(&Store::open(store.file).unwrap())["key"], b"value");
}

#[test]
fn either_copy_of_the_header_is_enough() {
    let (store, _) = sample();
    for offset in 0..HEADER_BYTES {
        let other = offset + BLOCK_BYTES as usize;
        assert_eq!(open_flipped(&store.file, &[offset]), Ok(contents(&store)));
        assert_eq!(open_flipped(&store.file, &[other]), Ok(contents(&store)));
        let damaged = Err(Error::Damaged("the file has no valid header"));
        assert_eq!(open_flipped(&store.file, &[offset, other]), damaged);
    }
}

#[test]
fn a_rejected_file_is_left_unchanged() {
    let (mut store, _) = sample();
    store.seal().unwrap();
    let rejection = |file: &[u8]| {
        let disk = Disk::new(0, file.to_vec());
        let error = Store::open(&disk).err().unwrap();
        assert!(disk.borrow().cache == file);
        error
    };
    for size in (HEADER_BYTES + 1..store.file.len()).step_by(1_000) {
        assert_eq!(rejection(&store.file[..size]), Error::Damaged("the file is truncated"));
    }
    assert_eq!(
        rejection(&bytes(500, 0)),
        Error::Damaged("the file has no valid header")
    );

    let mut newer = store.file;
    newer[8] = 2;
    let checksum = crc32c(&[&newer[..HEADER_BYTES - 4]]);
    newer[HEADER_BYTES - 4..HEADER_BYTES].copy_from_slice(&checksum.to_le_bytes());
    assert_eq!(rejection(&newer), Error::Newer);
}

/// The file was written by `sample`. Never regenerate it: every later release must open it.
#[test]
fn opens_a_file_of_version_1() {
    let file = include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/opfs-v1.bin"));
    let expected = Model::from([
        ("empty".to_owned(), Vec::new()),
        ("journal".to_owned(), [bytes(4_000, 1), bytes(200, 2)].concat()),
        ("日本".to_owned(), b"text".to_vec()),
    ]);
    assert_eq!(contents(&Store::open(file.to_vec()).unwrap()), expected);
}
