//! Runs the fuzz targets on seeded inputs. `npm test -- fuzz` runs the same files on libFuzzer, which needs a build of its own.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a panic is how a target reports a fault"
)]
#![allow(unused_attributes, reason = "each target has `no_main`, for libFuzzer")]

// The targets import their macro from this name.
extern crate self as libfuzzer_sys;

mod inputs;

use inputs::{EXPRESSIONS, NUMBERS, STATEMENTS, bodies, items, strings, trees};

/// Defines `fuzz`, which passes bytes to the target as libFuzzer's macro does.
macro_rules! define_target {
    (|$input:ident: &[u8]| $body:block) => {
        pub fn fuzz($input: &[u8]) $body
    };
    (|$input:ident: $type:ty| $body:block) => {
        pub fn fuzz(bytes: &[u8]) {
            fn typed($input: $type) $body
            if let Ok(input) = arbitrary::Arbitrary::arbitrary_take_rest(arbitrary::Unstructured::new(bytes)) {
                typed(input);
            }
        }
    };
}
use define_target as fuzz_target;

/// Each target, with its number of inputs and the valid samples that they derive from.
macro_rules! targets {
    ($($name:ident: $count:expr, $samples:expr;)*) => {
        #[path = "fuzz_targets"]
        mod targets {
            $(pub mod $name;)*
        }

        const NAMES: &[&str] = &[$(stringify!($name)),*];

        $(#[test]
        fn $name() {
            check(targets::$name::fuzz, $count, &$samples);
        })*
    };
}

targets! {
    admit: 20_000, items();
    archive: 20_000, [];
    compressed: 20_000, [];
    expression: 20_000, strings(EXPRESSIONS);
    flat_tree: 20_000, trees();
    json_body: 20_000, bodies();
    key: 20_000, [];
    number: 20_000, strings(NUMBERS);
    opfs: 20_000, [];
    replay: 20_000, [];
    runs: 20_000, [];
    shard_message: 40, [];
    statement: 20_000, strings(STATEMENTS);
    stored_value: 20_000, [];
}

fn check(target: fn(&[u8]), count: u64, samples: &[Vec<u8>]) {
    for seed in 0..count {
        let input = inputs::generate(seed, samples);
        let outcome = std::panic::catch_unwind(|| target(&input));
        assert!(outcome.is_ok(), "seed {seed} fails: b\"{}\"", input.escape_ascii());
    }
}

#[test]
fn every_target_is_listed() {
    let files = std::fs::read_dir("tests/fuzz/fuzz_targets").unwrap();
    for path in files.map(|file| file.unwrap().path()) {
        let name = path.file_stem().unwrap().to_str().unwrap();
        assert!(NAMES.contains(&name), "add {name} to `targets!`");
    }
}
