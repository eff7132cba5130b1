//! Runs the simulator of spread databases. docs/internals/simulator.md explains the environment variables.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a finding fails the test, with the line that replays it"
)]

use snowglobe::replica::{Canary, put_in};
use snowglobe::sim::database::Coverage;
use snowglobe::sim::spread::{Injection, RESTART_POINT, Scenario, TRANSMISSION, run};
use std::collections::BTreeMap;
use std::ops::Range;

#[path = "support/quiet.rs"]
mod quiet;

const ACTIONS: u64 = 100;
const SEEDS: u64 = 200;
/// From this seed on, every message is also repeated.
const REPETITION_SEEDS: u64 = 1_000_000;
/// From this seed on, the database is instead destroyed during the run.
const DESTRUCTION_SEEDS: u64 = 2_000_000;
/// The cuts that are restored after a run.
const CUTS: u64 = 8;
/// Few cuts fall between the two steps that a dependency connects.
const CANARY_CUTS: u64 = 100;
/// A sweep repeats its run for each step, so the run is short.
const SWEEP_ACTIONS: u64 = 24;

/// Each mutation, with a seed that finds it.
const CANARIES: [(Canary, u64); 22] = [
    (Canary::ServeAnyHash, 0),
    (Canary::ServeBeforeActivation, 0),
    (Canary::VolatileLocks, 14),
    (Canary::UnlockOnTimeout, 150),
    (Canary::CommitAbandoned, 484),
    (Canary::VolatileDecision, 99),
    (Canary::IgnoreNonce, REPETITION_SEEDS + 8),
    (Canary::SkipValidation, 901),
    (Canary::ExpireAnyRow, 146),
    (Canary::VolatileOutbox, 19),
    (Canary::ReapplyIndexChanges, 4),
    (Canary::SplitWithoutChanges, 3),
    (Canary::SplitWithLocks, 99),
    (Canary::SplitWithOutbox, 188),
    (Canary::SplitWithoutTokens, 0),
    (Canary::SplitWithoutSenders, 0),
    (Canary::ApplyLatePieces, 93),
    (Canary::SkipCatalogPush, 7),
    (Canary::SkipTransitions, 238),
    (Canary::SkipWitness, 176),
    (Canary::VerifyWithoutCut, 50),
    (Canary::KeepRetiredOrphan, 1),
];

/// The same for the rules of cuts and restores.
const ARCHIVE_CANARIES: [(Canary, u64); 12] = [
    (Canary::CutWithoutVotes, 0),
    (Canary::CutWithoutDecision, 0),
    (Canary::CutWithoutAcknowledgments, 0),
    (Canary::CutWithoutLastPiece, 4),
    (Canary::CutWithoutActivation, 46),
    (Canary::CutWithoutCatalog, 0),
    (Canary::RetireWithoutDecisions, DESTRUCTION_SEEDS + 133),
    (Canary::RetireWithoutRevisions, DESTRUCTION_SEEDS + 70),
    (Canary::RestoreStaleLocks, 0),
    (Canary::RestoreAnyHash, 0),
    (Canary::RestoreWithoutDecisions, 0),
    (Canary::RestoreAnyNonce, REPETITION_SEEDS + 94),
];

fn variable(name: &str) -> Option<u64> {
    Some(std::env::var(name).ok()?.parse().unwrap())
}

/// The seeds that the environment selects, or the usual ones.
fn seeds(usual: Range<u64>) -> Range<u64> {
    match (variable("SIM_SEED"), variable("SIM_SEEDS")) {
        (None, None) => usual,
        (first, count) => first.unwrap_or(0)..first.unwrap_or(0) + count.unwrap_or(1),
    }
}

fn scenario(seed: u64) -> Scenario<'static> {
    Scenario {
        seed,
        actions: ACTIONS,
        // Large items make splits, backfills and index changes take several pieces.
        item_bytes: if seed % 199 == 198 { 160_000 } else { 400 },
        cuts: variable("SIM_CUTS").unwrap_or(CUTS),
        injection: match seed {
            ..REPETITION_SEEDS => None,
            REPETITION_SEEDS..DESTRUCTION_SEEDS => Some(Injection::Repetition(100)),
            DESTRUCTION_SEEDS.. => Some(Injection::Destruction),
        },
        print: variable("SIM_PRINT").map(|_| (|line| eprintln!("{line}")) as fn(&str)),
    }
}

fn short_scenario(seed: u64, injection: Injection<'_>) -> Scenario<'_> {
    Scenario {
        actions: SWEEP_ACTIONS,
        cuts: 0,
        injection: Some(injection),
        ..scenario(seed)
    }
}

/// The coverage of a run, or the name of the check that failed and the details. A panic in the engine is a failed check.
fn attempt(scenario: &Scenario<'_>) -> Result<Coverage, (String, String)> {
    let result = quiet::catch(|| run(scenario)).map_err(|message| (message, "a panic".to_owned()))?;
    result.map_err(|finding| (finding.check.to_owned(), finding.detail))
}

/// Runs all scenarios, and then reports the first failure of each check.
fn check_all<'a>(scenarios: impl Iterator<Item = Scenario<'a>>) -> Coverage {
    let (mut coverage, mut failures) = (Coverage::default(), BTreeMap::new());
    for scenario in scenarios {
        let replay = match scenario.injection {
            Some(Injection::Restart(point)) => format!("SIM_SEED={} SIM_POINT={point}", scenario.seed),
            Some(Injection::Repetition(_) | Injection::Destruction | Injection::Corruption { .. }) | None => {
                format!("SIM_SEED={}", scenario.seed)
            }
        };
        match attempt(&scenario) {
            Ok(reached) => coverage.add(&reached),
            Err((check, detail)) => {
                eprintln!("{replay} fails: {check}");
                let example = format!("{replay} finds {check}: {detail}");
                failures.entry(check).or_insert(example);
            }
        }
    }
    eprintln!("{coverage:?}");
    let examples: Vec<String> = failures.into_values().collect();
    assert!(examples.is_empty(), "{}", examples.join("\n"));
    coverage
}

#[test]
fn random_faults_break_no_invariant() {
    let seeds = seeds(0..SEEDS);
    let coverage = check_all(seeds.clone().map(scenario));
    let hard_states = [
        "ConfirmChild",
        "GSI created or deleted",
        "Inquire",
        "Install",
        "QueuedPrepare",
        "checkpoint during a stall",
        "crash during a checkpoint",
        "crash with outstanding work",
        "cut moved back",
        "database destroyed",
        "expiry",
        "indexes verified",
        "page miss",
        "response compared",
        "restore from segments",
        "restore with locks",
        "retry of a committed transaction",
        "retry of a transaction in doubt",
        "rollback detected",
        "table deleted",
        "torn group",
    ];
    for state in hard_states.iter().filter(|_| seeds.end - seeds.start >= SEEDS) {
        assert!(coverage.count(state) >= 5, "too few runs reach: {state}");
    }
}

#[test]
fn undoing_an_undetectable_restore_after_a_commit_is_a_rollback() {
    let coverage = check_all([scenario(8745)].into_iter());
    assert!(coverage.count("second rollback") > 0, "the seed must reach this case");
}

#[test]
fn repeating_every_message_breaks_no_invariant() {
    check_all(seeds(0..12).map(|seed| scenario(REPETITION_SEEDS + seed)));
}

#[test]
fn destroying_a_busy_database_leaves_a_consistent_archive() {
    check_all(seeds(0..12).map(|seed| scenario(DESTRUCTION_SEEDS + seed)));
}

#[test]
fn a_restart_at_every_step_breaks_no_invariant() {
    for seed in seeds(4..5) {
        let restart = |point| short_scenario(seed, Injection::Restart(point));
        let points = match variable("SIM_POINT") {
            Some(point) => point..point + 1,
            None => 0..check_all([restart(u64::MAX)].into_iter()).count(RESTART_POINT),
        };
        check_all(points.map(restart));
    }
}

#[test]
fn a_corrupt_message_causes_no_panic() {
    let mut panics = BTreeMap::new();
    for seed in seeds(1..2) {
        let intact = run(&short_scenario(seed, Injection::Restart(u64::MAX))).unwrap();
        let mut random = oorandom::Rand32::new(seed);
        for transmission in 0..intact.count(TRANSMISSION) {
            let corruption = Injection::Corruption {
                transmission,
                offset: random.rand_u32() as usize,
                mask: &[1 << random.rand_range(0..8)],
            };
            if let Err(message) = quiet::catch(|| run(&short_scenario(seed, corruption))) {
                panics.insert(message, format!("SIM_SEED={seed} {corruption:?}"));
            }
        }
    }
    assert!(panics.is_empty(), "{panics:#?}");
}

#[test]
fn every_mutation_fails_a_seed() {
    check_canaries(&CANARIES, 0);
}

#[test]
fn every_mutation_of_the_archive_fails_a_seed() {
    check_canaries(&ARCHIVE_CANARIES, CANARY_CUTS);
}

fn check_canaries(canaries: &[(Canary, u64)], cuts: u64) {
    let scenario = |seed| Scenario { cuts, ..scenario(seed) };
    let mut stale = Vec::new();
    for &(canary, pinned) in canaries {
        let finding = |seed| {
            put_in(Some(canary));
            let failure = attempt(&scenario(seed)).err();
            put_in(None);
            failure
                .filter(|_| attempt(&scenario(seed)).is_ok())
                .map(|(check, _)| (seed, check))
        };
        // A change of the protocol or the workload changes what a seed does, so a search follows.
        let found = (pinned..pinned + 5_000).find_map(finding);
        eprintln!("{canary:?}, pinned to {pinned}, fails {found:?}");
        stale.extend(found.is_none().then_some(canary));
    }
    assert!(stale.is_empty(), "no seed finds {stale:?}");
}

#[test]
fn a_seed_repeats_its_run() {
    for seed in 0..4 {
        assert_eq!(run(&scenario(seed)), run(&scenario(seed)));
    }
}
