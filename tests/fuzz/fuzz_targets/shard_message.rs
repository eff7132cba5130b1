//! Corrupts one message or reply in a short run of a spread database: no panic. The run supplies valid messages, and shards in the states
//! that accept them.
#![no_main]

use libfuzzer_sys::fuzz_target;
use snowglobe::sim::spread::{Injection, Scenario, run};

fuzz_target!(|input: &[u8]| {
    let [seed, transmission, low, high, mask @ ..] = input else {
        return;
    };
    let corruption = Injection::Corruption {
        transmission: u64::from(*transmission),
        offset: usize::from(u16::from_le_bytes([*low, *high])),
        mask,
    };
    // Messages have no checksum, so a corrupt one may well break an invariant.
    let _ = run(&Scenario {
        seed: u64::from(*seed),
        actions: 24,
        item_bytes: 400,
        cuts: 0,
        injection: Some(corruption),
        print: None,
    });
});
