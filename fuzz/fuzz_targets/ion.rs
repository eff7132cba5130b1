//! Reads any bytes as a line of Ion: no panic, the result is a well-formed tree, and a valid item survives an export and import unchanged.
#![no_main]

use libfuzzer_sys::fuzz_target;
use snowglobe::transfer::ion;
use snowglobe::value::admit::admit_item;
use snowglobe::value::flat::Map;
use snowglobe::value::{Item, Layer};

fn read_item(line: &[u8]) -> Option<Item> {
    let attributes = ion::read_line(line).ok()??;
    Some(admit_item(&attributes, Layer::Newer).ok()?.item)
}

fn check(line: &[u8]) {
    if let Ok(Some(fields)) = ion::read_fields(line) {
        assert!(Map::read(&fields).is_ok());
    }
    let Some(item) = read_item(line) else {
        return;
    };
    let mut exported = b"$ion_1_0 {Item:".to_vec();
    ion::write_item(&item, &mut exported);
    exported.push(b'}');
    assert!(!exported.contains(&b'\n'), "an item is one line");
    let imported = read_item(&exported).expect("an exported item can be imported");
    assert_eq!(imported.bytes(), item.bytes());
}

fuzz_target!(|data: &[u8]| {
    check(data);
    // The fuzzer starts without a corpus, and would need long to find the syntax around a value.
    for (prefix, suffix) in [
        ("", ""),
        ("\"", "\""),
        ("$dynamodb_NS::[", "]"),
        ("$dynamodb_SS::[", "]"),
        ("{", ":0}"),
    ] {
        check(&[b"{Item:{a:", prefix.as_bytes(), data, suffix.as_bytes(), b"}}"].concat());
    }
});
