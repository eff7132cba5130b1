//! Selects the seeds of a simulator, and checks its canaries against tests/canary-seeds.txt.

use snowglobe::replica::{Canary, put_in};
use std::io::Write;
use std::ops::Range;

/// So many seeds are searched if a canary's recorded seed does not catch it.
const SEARCHED_SEEDS: u64 = 5_000;

pub fn variable<T: std::str::FromStr<Err: std::fmt::Debug>>(name: &str) -> Option<T> {
    Some(std::env::var(name).ok()?.parse().unwrap())
}

/// `SIM_SEEDS` seeds from `SIM_SEED` on, or the usual ones.
pub fn seeds(usual: Range<u64>) -> Range<u64> {
    match (variable("SIM_SEED"), variable("SIM_SEEDS")) {
        (None, None) => usual,
        (first, count) => first.unwrap_or(0)..first.unwrap_or(0) + count.unwrap_or(1),
    }
}

/// Only the usual seeds are certain to reach the rare states.
pub fn includes_usual(usual: Range<u64>) -> bool {
    let selected = seeds(usual.clone());
    selected.start <= usual.start && selected.end >= usual.end
}

fn recorded_seed(prefix: &str) -> Option<u64> {
    // Read at run time, so that new seeds need no compilation.
    let file = std::fs::read_to_string("tests/canary-seeds.txt").unwrap();
    let seed = file.lines().find_map(|line| line.strip_prefix(prefix))?;
    Some(seed.parse().unwrap())
}

/// Each canary must fail a seed that passes without it. Its number is the first seed of the kind that can catch it. `failure` runs a seed,
/// and returns the check that failed.
pub fn check_canaries(canaries: impl IntoIterator<Item = (Canary, u64)>, failure: impl Fn(u64) -> Option<String>) {
    let group = env!("CARGO_CRATE_NAME");
    let mut missed = Vec::new();
    for (canary, first) in canaries {
        let prefix = format!("{group}\t{canary:?}\t");
        let recorded = recorded_seed(&prefix);
        let catch = |seed| {
            put_in(Some(canary));
            let check = failure(seed);
            put_in(None);
            Some((seed, check.filter(|_| failure(seed).is_none())?))
        };
        // Earlier seeds have missed it before, and most changes leave most runs as they are.
        let first = recorded.unwrap_or(first);
        let Some((seed, check)) = (first..first + SEARCHED_SEEDS).find_map(catch) else {
            missed.push(canary);
            continue;
        };
        eprintln!("{canary:?}: seed {seed} fails {check}");
        if recorded != Some(seed) {
            // `eprintln!` would be captured in a test that passes.
            let line = format!("\nstale canary seed: {group}: {canary:?} needs seed {seed}\n");
            std::io::stderr().write_all(line.as_bytes()).unwrap();
        }
        if let Some(path) = std::env::var_os("CANARY_LOG") {
            let mut log = std::fs::File::options().append(true).create(true).open(path).unwrap();
            log.write_all(format!("{prefix}{seed}\n").as_bytes()).unwrap();
        }
    }
    assert!(missed.is_empty(), "no seed catches {missed:?}");
}
