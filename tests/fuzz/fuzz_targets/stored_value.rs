//! Reads any bytes as a journal value, a page and a root. Whole groups behind any bytes are found, and never read wrongly.
#![no_main]

use libfuzzer_sys::fuzz_target;
use snowglobe::store::page::PagePlace;
use snowglobe::store::root::Root;
use snowglobe::store::value::{Encoding, HEADER_BYTES};
use snowglobe::store::{group, records};

fuzz_target!(|data: &[u8]| {
    let _ = group::groups(1, 1, data);
    let _ = Root::decode(1 << 20, data);
    for encoding in [Encoding::Positional, Encoding::Tagged] {
        let _ = records::read(data, encoding, &mut |_| Ok(()));
    }
    let place = PagePlace {
        term: 1,
        number: 1,
        bytes: data.len() as u32,
        crc32c: snowglobe::checksum::crc32c(&[data]),
    };
    let _ = place.open(data);

    let mut value = Vec::new();
    let written = group::append(1, 1, data, &mut value);
    assert_eq!(written, Ok(()), "a group of any bytes can be stored");
    assert_eq!(group::groups(1, 1, &value), Ok(vec![(1, data)]));
    let torn = value.len().saturating_sub(1).max(HEADER_BYTES);
    value.truncate(torn);
    assert_eq!(group::groups(1, 1, &value), Ok(Vec::new()));
});
