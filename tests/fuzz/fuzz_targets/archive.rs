//! Reads any bytes as the catalog of a base and as a group of a log, as if their checksums were right: no panic.
//! Like `replay`, it needs a build without debug assertions, which assume that stored items were validated.
#![no_main]

use libfuzzer_sys::fuzz_target;
use snowglobe::archive::{Bounds, ShardReader, describe_base, describe_log};
use snowglobe::checksum::crc32c;
use snowglobe::store::root::{CataloguePlace, Root};
use snowglobe::store::{Corrupt, group, value};

const BOUNDS: Bounds = Bounds {
    group: 1,
    pending_since: Some(0),
    piece_bytes: 1,
};

fn read(base: &[u8], content: &[u8]) -> Result<(), Corrupt> {
    let catalog = [&value::header(value::Kind::Page, value::FORMAT_VERSION), base].concat();
    let catalogue = CataloguePlace::Segment(Default::default(), crc32c(&[&catalog]));
    let (root, mut log) = (
        Root {
            generation: 0,
            group: 0,
            catalogue,
        },
        Vec::new(),
    );
    group::append(0, 1, content, &mut log)?;
    let _ = (describe_base(&root, &catalog), describe_log(&log, 1));
    assert!(
        describe_log(&log[..log.len() - 1], 1).is_err(),
        "a torn log is rejected"
    );

    let open = || {
        let mut reader = ShardReader::new(&root, &catalog, BOUNDS)?;
        reader.load_control(&log).map(|()| reader)
    };
    let (mut reader, lead) = (open()?, open()?);
    for layer in 0..reader.select(&lead.tables().encode(None)?, None)?.unwrap_or(0) {
        let _ = (reader.base_bytes(layer, Some(base)), reader.read_layer(layer, None));
    }
    reader.open_log(log.clone())?;
    let mut offset = 0;
    while let Some(next) = reader.read_log(offset)? {
        assert!(next > offset, "each piece makes progress");
        offset = next;
    }
    for transaction in 0..reader.state.leads().unwrap_or_default().len() {
        reader.read_transaction(transaction, &lead.state, 0)?;
    }
    Ok(())
}

fuzz_target!(|data: &[u8]| {
    let _ = (describe_log(data, 1), read(data, data), read(&[], data));
});
