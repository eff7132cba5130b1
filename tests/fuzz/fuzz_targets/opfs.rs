//! Opens any bytes as an OPFS file, and as a header or a record with valid checksums. A file that opens must be fully usable.
#![no_main]

use libfuzzer_sys::fuzz_target;
use snowglobe::checksum::crc32c;
use snowglobe::opfs::{Error, Store};

/// The header, and a log of one block at block 2.
const HEADER: [u32; 5] = [1, 0, 1, 2, 1];
const LOG_OFFSET: usize = 8192;
const FILE_BYTES: usize = 12 * 4096;

fn encoded(numbers: &[u32]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_le_bytes()).collect()
}

fn file(header: &[u8], body: &[u8]) -> Vec<u8> {
    let mut file = [b"SNOWOPFS", header].concat();
    file.resize(124, 0);
    file.extend(encoded(&[crc32c(&[&file])]));
    file.resize(LOG_OFFSET, 0);
    let (len, checksum) = (body.len() as u32, crc32c(&[body]));
    file.extend(encoded(&[len, checksum, crc32c(&[&encoded(&[0, len, checksum])])]));
    file.extend(body);
    file.resize(FILE_BYTES, 0);
    file
}

fn check(file: Vec<u8>) {
    let mut store = match Store::open(file) {
        Ok(store) => store,
        Err(error) => return assert!(matches!(error, Error::Damaged(_) | Error::Newer), "{error:?}"),
    };
    let keys: Vec<String> = store.list("").map(str::to_owned).collect();
    for key in &keys {
        let Ok(Some(mut value)) = store.read(key, 0, u32::MAX) else {
            panic!("a listed key has no value");
        };
        assert_eq!(store.append(key, b"more"), Ok(()));
        value.extend(b"more");
        assert_eq!(store.read(key, 0, u32::MAX), Ok(Some(value)));
        assert_eq!(store.batch(&[(key, None)]), Ok(()));
    }
    assert!(store.reclaim().is_ok());
}

fuzz_target!(|data: &[u8]| {
    // The format consists of small 32-bit numbers, which random bytes rarely are.
    let small = encoded(&data.iter().map(|byte| u32::from(byte % 16)).collect::<Vec<_>>());
    check(data.to_vec());
    for bytes in [data, &small] {
        check(file(bytes, &[]));
        check(file(&encoded(&HEADER), bytes));
    }
});
