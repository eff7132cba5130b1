//! Puts a region together from a group of any bytes, as if its checksum were right: no panic. To be built without debug assertions
//! (`cargo +nightly fuzz run --release replay`): values behind a right checksum are taken for admitted ones.
#![no_main]

use libfuzzer_sys::fuzz_target;
use snowglobe::persistence::Replay;
use snowglobe::region::RegionOptions;

fuzz_target!(|group: &[u8]| {
    let mut replay = Replay::new(RegionOptions::default());
    if replay.batch(group).is_ok() {
        let _ = replay.finish();
    }
});
