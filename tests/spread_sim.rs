//! Runs the simulator of spread databases. docs/internals/testing.md explains the environment variables.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a finding fails the test, with the line that replays it"
)]

use scale::scaled;
use seeds::{check_canaries, includes_usual, seeds, variable};
use snowglobe::replica::Canary;
use snowglobe::sim::database::Coverage;
use snowglobe::sim::spread::{Injection, RESTART_POINT, Scenario, TRANSMISSION, run};
use std::collections::BTreeMap;

#[path = "support/quiet.rs"]
mod quiet;
#[path = "support/scale.rs"]
mod scale;
#[path = "support/seeds.rs"]
mod seeds;

const ACTIONS: u64 = 100;
/// The first seed with large items.
const LARGE_SEED: u64 = 198;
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

/// Each canary, with the first seed of the kind that can catch it.
const CANARIES: [(Canary, u64); 22] = [
    (Canary::ServeAnyHash, 0),
    (Canary::ServeBeforeActivation, 0),
    (Canary::VolatileLocks, 0),
    (Canary::UnlockOnTimeout, 0),
    (Canary::CommitAbandoned, 0),
    (Canary::VolatileDecision, 0),
    (Canary::IgnoreNonce, REPETITION_SEEDS),
    (Canary::SkipValidation, 0),
    (Canary::ExpireAnyRow, 0),
    (Canary::VolatileOutbox, 0),
    (Canary::ReapplyIndexChanges, 0),
    (Canary::SplitWithoutChanges, 0),
    (Canary::SplitWithLocks, 0),
    (Canary::SplitWithOutbox, 0),
    (Canary::SplitWithoutTokens, 0),
    (Canary::SplitWithoutSenders, 0),
    (Canary::ApplyLatePieces, 0),
    (Canary::SkipCatalogPush, 0),
    (Canary::SkipTransitions, 0),
    (Canary::SkipWitness, 0),
    (Canary::VerifyWithoutCut, 0),
    (Canary::KeepRetiredOrphan, 0),
];

/// The same for the rules of cuts and restores.
const ARCHIVE_CANARIES: [(Canary, u64); 12] = [
    (Canary::CutWithoutVotes, 0),
    (Canary::CutWithoutDecision, 0),
    (Canary::CutWithoutAcknowledgments, 0),
    (Canary::CutWithoutLastPiece, 0),
    (Canary::CutWithoutActivation, 0),
    (Canary::CutWithoutCatalog, 0),
    (Canary::RetireWithoutDecisions, DESTRUCTION_SEEDS),
    (Canary::RetireWithoutRevisions, DESTRUCTION_SEEDS),
    (Canary::RestoreStaleLocks, 0),
    (Canary::RestoreAnyHash, 0),
    (Canary::RestoreWithoutDecisions, 0),
    (Canary::RestoreAnyNonce, REPETITION_SEEDS),
];

fn scenario(seed: u64) -> Scenario<'static> {
    Scenario {
        seed,
        actions: ACTIONS,
        // Large items make splits, backfills and index changes take several pieces.
        item_bytes: if seed % (LARGE_SEED + 1) == LARGE_SEED {
            160_000
        } else {
            400
        },
        cuts: variable("SIM_CUTS").unwrap_or(CUTS),
        injection: match seed {
            ..REPETITION_SEEDS => None,
            REPETITION_SEEDS..DESTRUCTION_SEEDS => Some(Injection::Repetition(100)),
            DESTRUCTION_SEEDS.. => Some(Injection::Destruction),
        },
        print: variable::<String>("SIM_PRINT").map(|_| (|line| eprintln!("{line}")) as fn(&str)),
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
    // The range includes the seed with large items.
    let usual = scaled(165, 0)..LARGE_SEED + 2;
    let coverage = check_all(seeds(usual.clone()).map(scenario));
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
    for state in hard_states.iter().filter(|_| includes_usual(usual.clone())) {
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
    check_all(seeds(0..scaled(4, 12)).map(|seed| scenario(REPETITION_SEEDS + seed)));
}

#[test]
fn a_verification_that_repeated_messages_begin_again_reports_no_mismatch() {
    check_all([scenario(REPETITION_SEEDS + 218_712)].into_iter());
}

#[test]
fn destroying_a_busy_database_leaves_a_consistent_archive() {
    check_all(seeds(0..scaled(4, 12)).map(|seed| scenario(DESTRUCTION_SEEDS + seed)));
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
fn a_catalog_that_renames_a_table_or_a_key_causes_no_panic() {
    for (seed, transmission, offset, mask) in [(607_783, 25, 1_757_112_571, 4), (607_780, 117, 3_496_998_822, 8)] {
        let corruption = Injection::Corruption {
            transmission,
            offset,
            mask: &[mask],
        };
        run(&short_scenario(seed, corruption)).unwrap();
    }
}

#[test]
fn every_canary_fails_a_seed() {
    check_canaries(CANARIES, |seed| failure(seed, 0));
}

#[test]
fn every_canary_of_the_archive_fails_a_seed() {
    check_canaries(ARCHIVE_CANARIES, |seed| failure(seed, CANARY_CUTS));
}

fn failure(seed: u64, cuts: u64) -> Option<String> {
    Some(attempt(&Scenario { cuts, ..scenario(seed) }).err()?.0)
}

#[test]
fn a_seed_repeats_its_run() {
    for seed in 0..scaled(2, 4) {
        assert_eq!(run(&scenario(seed)), run(&scenario(seed)));
    }
}
