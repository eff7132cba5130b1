//! Puts a region together from a group of any bytes, as if its checksum were right: no panic. To be built without debug assertions
//! (`cargo +nightly fuzz run --release replay`): values behind a right checksum are taken for admitted ones.
#![no_main]

use libfuzzer_sys::fuzz_target;
use snowglobe::persistence::{Batch, Replay};
use snowglobe::region::RegionOptions;
use snowglobe::store::value::Encoding;

fuzz_target!(|group: &[u8]| {
    for encoding in [Encoding::Positional, Encoding::Tagged] {
        let (mut replay, content) = (Replay::new(RegionOptions::default()), group.to_vec());
        if replay.batch(&Batch { content, encoding }).is_ok() {
            let _ = replay.finish();
        }
    }
});
