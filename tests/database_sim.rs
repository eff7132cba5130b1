//! Runs the whole-database simulator. docs/internals/testing.md explains the environment variables.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a finding fails the test, with the line that replays it"
)]

use scale::scaled;
use seeds::{check_canaries, includes_usual, seeds, variable};
use snowglobe::replica::Canary;
use snowglobe::sim::database::{
    Coverage, Finding, Scenario, Steps, run, run_backups, run_call_order, run_damage, run_instances, run_joint,
    run_quota, run_regions, run_rounds, run_visits,
};
use std::cell::RefCell;
use std::collections::BTreeMap;

#[path = "support/quiet.rs"]
mod quiet;
#[path = "support/scale.rs"]
mod scale;
#[path = "support/seeds.rs"]
mod seeds;

const STEPS: u32 = 150;

type Simulator = fn(&Scenario) -> Result<Coverage, Finding>;

fn scenario(seed: u64) -> Scenario {
    Scenario {
        seed,
        steps: Steps::first(STEPS),
        cache_bytes: None,
        is_plain: false,
        print: None,
    }
}

/// A regression seed.
fn plain(seed: u64) -> Scenario {
    Scenario {
        is_plain: true,
        ..scenario(seed)
    }
}

/// The coverage of a run, or the name of the check that failed and the details. A panic in the engine is a failed check.
fn attempt(simulator: Simulator, scenario: &Scenario) -> Result<Coverage, (String, String)> {
    match quiet::catch(|| simulator(scenario)) {
        Ok(result) => result.map_err(|finding| (finding.check.to_owned(), finding.to_string())),
        Err(message) => Err((message.lines().next().unwrap_or_default().to_owned(), message)),
    }
}

/// Shrinks a failing scenario, and returns the line that replays it.
fn explain(simulator: Simulator, scenario: &Scenario, check: &str) -> String {
    let failure = |steps: &Steps| {
        let steps = steps.clone();
        attempt(simulator, &Scenario { steps, ..*scenario }).err()
    };
    let steps = (scenario.steps).shrink(|steps| failure(steps).is_some_and(|(found, _)| found == check));
    let (_, details) = failure(&steps).unwrap();
    format!("SIM_SEED={} SIM_STEPS={steps} finds {details}", scenario.seed)
}

/// Runs the seeds that the environment selects, or the first `usual` ones. They must pass, and reach the `hard_states`.
fn check_seeds(simulator: Simulator, usual: u64, hard_states: &[&str]) {
    if let (Some(seed), None) = (variable("SIM_SEED"), variable::<u64>("SIM_SEEDS")) {
        let scenario = Scenario {
            seed,
            steps: variable("SIM_STEPS").unwrap_or(Steps::first(STEPS)),
            cache_bytes: None,
            is_plain: false,
            print: variable::<String>("SIM_PRINT").map(|_| (|line| eprintln!("{line}")) as fn(&str)),
        };
        if let Err((check, _)) = attempt(simulator, &scenario) {
            let print = None;
            panic!("{}", explain(simulator, &Scenario { print, ..scenario }, &check));
        }
        return;
    }
    let (mut coverage, mut reaching) = (Coverage::default(), Coverage::default());
    let mut failures: BTreeMap<String, Vec<u64>> = BTreeMap::new();
    for seed in seeds(0..usual) {
        match attempt(simulator, &scenario(seed)) {
            Ok(reached) => {
                coverage.add(&reached);
                reaching.add(&reached.distinct());
            }
            Err((check, _)) => {
                // A long batch reports a failure at once, not only at its end.
                eprintln!("seed {seed} fails: {check}");
                failures.entry(check).or_default().push(seed);
            }
        }
    }
    eprintln!("occurrences: {coverage:?}\nseeds: {reaching:?}");
    for (check, seeds) in &failures {
        eprintln!("{} seeds fail with \"{check}\": {seeds:?}", seeds.len());
    }
    let example = |(check, seeds): (&String, &Vec<u64>)| explain(simulator, &scenario(seeds[0]), check);
    let examples: Vec<String> = failures.iter().map(example).collect();
    assert!(examples.is_empty(), "{}", examples.join("\n"));
    for state in hard_states.iter().filter(|_| includes_usual(0..usual)) {
        assert!(coverage.count(state) >= scaled(3, 5), "too few runs reach: {state}");
    }
}

#[test]
fn one_region_matches_the_model() {
    let hard_states = [
        "GSI created or deleted",
        "PITR enabled or disabled",
        "PITR read across a restart",
        "PITR restore",
        "attempt of a process that has not written",
        "attempt published",
        "attempt that waits for a checkpoint",
        "attempt without a lock",
        "audit just before the retention period ends",
        "auto scaling configured",
        "backup restored after a restart",
        "cached response after a restart",
        "checkpoint beside a commit",
        "checkpoint during a backfill",
        "checkpoint during a merge",
        "checkpoint during a stall",
        "checkpoint during writes",
        "checkpoint in a shared store",
        "child shards after a restart",
        "cleanup",
        "clock set back",
        "collection beside an archive",
        "commit by checkpoint",
        "commit that waits for a checkpoint",
        "crash during a checkpoint",
        "crash during a merge",
        "crash during an encryption",
        "encryption during a backfill",
        "encryption during a merge",
        "encryption of PITR history",
        "encryption of a backup",
        "encryption of a stream",
        "expiry in a stream",
        "failed checkpoint",
        "failed checkpoint of an attempt",
        "failed read of a merge",
        "failed root of an attempt",
        "failed storage write",
        "fork during a backfill",
        "fork or snapshot read after a checkpoint",
        "import",
        "iterator at an expired record",
        "joint merge that reaches the position of another",
        "joint merge with side runs",
        "late batch of a fenced owner",
        "late root of a fenced owner",
        "leftovers of an attempt",
        "live query compared after an outage",
        "merge of a segment that another tree is merging",
        "merges of the same inputs at one position, with two outputs",
        "merges of the same inputs at two positions",
        "read during a storage outage",
        "read that returns wrong bytes once",
        "records of a closed stream dropped",
        "recovery from the spare checkpoint",
        "reset of an attempt without segments",
        "restart with requests in flight",
        "restore after the last table is deleted",
        "retry just before its token expires",
        "retry of a transaction after a restart",
        "retry of a transaction that was not applied",
        "root during an outage, while a live query reads",
        "root over staged checkpoints",
        "root that arrives after a discard",
        "salvage that loses PITR history",
        "salvage that loses items",
        "salvage that loses stream records",
        "scan that skips deleted keys",
        "segment stored during a restore",
        "segments of an attempt discarded",
        "snapshot restored",
        "split",
        "stop: buffer of a backfill",
        "stop: input of a checkpoint's merges",
        "stop: input of a merge step",
        "stop: segments to encrypt",
        "stop: slice of a backfill",
        "stop: slice of a flush",
        "stream enabled or disabled",
        "subscription resumed after a restart",
        "torn group",
        "write in doubt at a crash",
        "write with an unknown outcome",
    ];
    check_seeds(run, scaled(100, 300), &hard_states);
}

#[test]
fn results_are_those_of_call_order() {
    let hard_states = [
        "cancelled write",
        "checkpoint beside queued writes",
        "failed read",
        "read that overtakes a write",
        "split",
    ];
    check_seeds(run_call_order, scaled(34, 100), &hard_states);
}

#[test]
fn a_quota_stops_only_growth() {
    let hard_states = [
        "attempt in a full storage",
        "attempt published",
        "attempt that exceeds the quota",
        "batch that exceeds the quota",
        "checkpoint that exceeds the quota",
        "cleanup in a full storage",
        "crash during a cleanup",
        "crash while the reserve is released",
        "delete during a reclamation",
        "delete in a full storage",
        "deleted data erased by a cleanup",
        "leftovers of an attempt",
        "put rejected by a full storage",
        "quota raised",
        "reserve that exceeds the quota",
        "space freed by deletes",
        "write that waits for the reserve",
    ];
    check_seeds(run_quota, scaled(14, 40), &hard_states);
}

#[test]
fn backups_share_their_segments_through_erasure() {
    let hard_states = [
        "backup deleted in a full storage",
        "compaction that a commit interrupts",
        "compaction that copies no backup",
        "item erased from a backup",
        "joint merge of a tree that needs none",
        "joint merge of three trees",
        "joint merge with a shared side run",
    ];
    check_seeds(run_backups, scaled(12, 40), &hard_states);
}

#[test]
fn daily_backups_stay_below_twice_the_distinct_data() {
    let hard_states = [
        "joint merge with a shared side run",
        "packing of small segments",
        "backup between the checkpoints of a cleanup",
    ];
    check_seeds(run_rounds, scaled(2, 12), &hard_states);
}

#[test]
fn backups_join_a_merge_that_has_waited_for_inherited_ones() {
    assert_eq!(run_backups(&scenario(12_600_003)).err(), None);
}

#[test]
fn joint_merges_continue_beside_writes_and_damage() {
    let hard_states = [
        "erasure that waits for space",
        "joint merge that meets damage",
        "merge of shared runs after a tree has passed damage",
        "side run below a merge of newer runs",
    ];
    check_seeds(run_joint, scaled(10, 40), &hard_states);
}

#[test]
fn instances_of_a_shared_store_agree() {
    let hard_states = [
        "batches applied in place",
        "checkpoint that loses to another",
        "encryption of a shared store",
        "erasure in a shared store",
        "erasure that waits for space",
        "instance frozen during a checkpoint",
        "slot lost during a checkpoint",
        "third instance opens a checkpoint that a deletion has overlapped",
        "third instance opens a checkpoint that an overwrite has overlapped",
    ];
    check_seeds(run_instances, scaled(16, 100), &hard_states);
}

#[test]
fn damage_fails_only_the_requests_that_need_it() {
    let hard_states = [
        "damage passed in a full storage",
        "salvage in place",
        "transient damage",
        "write to a damaged block",
    ];
    check_seeds(run_damage, scaled(10, 20), &hard_states);
}

#[test]
fn a_compaction_that_cannot_pass_damage_in_a_full_storage_ends() {
    assert_eq!(run_damage(&plain(744_523)).err(), None);
}

#[test]
fn short_visits_complete_a_cleanup() {
    let hard_states = ["cleanup continued after a crash", "crash during a cleanup"];
    check_seeds(run_visits, scaled(6, 20), &hard_states);
}

#[test]
fn a_backup_does_not_prolong_a_cleanup_beside_deletions() {
    assert_eq!(run_visits(&scenario(4_200_057)).err(), None);
}

#[test]
fn the_state_for_outages_keeps_no_segment_that_a_backup_has_replaced() {
    let steps = "16".parse().unwrap();
    assert_eq!(
        run_visits(&Scenario {
            steps,
            ..scenario(500_027)
        })
        .err(),
        None
    );
}

#[test]
fn several_regions_converge() {
    let hard_states = [
        "GSI created or deleted",
        "STRONG read",
        "STRONG table with a witness",
        "STRONG write",
        "STRONG write conflict",
        "bulk load",
        "clock set back",
        "crash after a race with a replicated write",
        "crash after quick changes of a replica",
        "crash during a checkpoint",
        "crash while a storage fails",
        "crash with batches in flight",
        "reopen without one region",
        "replica added or removed",
        "replica deleted before its writes have replicated",
        "request with an unknown outcome",
        "transaction",
    ];
    check_seeds(run_regions, scaled(50, 500), &hard_states);
}

#[test]
fn a_new_replica_gets_no_index_that_is_being_deleted() {
    let steps = "77-78,84,86,88".parse().unwrap();
    assert_eq!(run_regions(&Scenario { steps, ..scenario(559) }).err(), None);
}

#[test]
fn a_replicated_write_hides_no_local_delete_that_restores_its_condition() {
    let steps = "28-30,32-38".parse().unwrap();
    let scenario = Scenario {
        steps,
        ..scenario(11_103_110)
    };
    assert_eq!(run_regions(&scenario).err(), None);
}

#[test]
fn a_batch_in_flight_does_not_take_the_released_reserve() {
    let steps = "1-7,9-18,21-26,29-42,44-68,71,74".parse().unwrap();
    assert_eq!(run_quota(&Scenario { steps, ..plain(313) }).err(), None);
}

#[test]
fn an_interrupted_encryption_does_not_keep_the_released_reserve() {
    let steps = "1-70".parse().unwrap();
    assert_eq!(
        run_quota(&Scenario {
            steps,
            ..scenario(8_700_150)
        })
        .err(),
        None
    );
}

#[test]
fn an_encryption_replaces_the_ttl_index_after_the_clock_was_set_back() {
    let scenario = Scenario {
        steps: "1-11,24".parse().unwrap(),
        ..scenario(21_002_351)
    };
    assert_eq!(run(&scenario).err(), None);
}

fn check_steps(seed: u64, steps: &str) {
    let steps = steps.parse().unwrap();
    assert_eq!(run(&Scenario { steps, ..plain(seed) }).err(), None, "seed {seed}");
}

#[test]
fn a_resumed_replica_loads_the_rows_of_its_queued_requests() {
    check_steps(1_145, "7,46-47,50-52,71");
    // Two of them are walks, of which only one can stall.
    check_steps(2_838, "4-5,15-17,26-28,30,33-36,38-40");
}

#[test]
fn a_transaction_ends_if_its_table_is_deleted_during_a_failover() {
    let scenario = Scenario {
        steps: "2,9,40-41,44,47".parse().unwrap(),
        ..scenario(13_200_952)
    };
    assert_eq!(run(&scenario).err(), None);
}

#[test]
fn all_regions_list_a_replica_that_was_deleted_and_created_just_before_a_crash() {
    let scenario = Scenario {
        steps: "3-4,11,25-26,28-29".parse().unwrap(),
        ..plain(16_102_160)
    };
    assert_eq!(run_regions(&scenario).err(), None);
}

#[test]
fn a_new_replica_gets_the_writes_that_were_sent_to_its_deleted_predecessor() {
    assert_eq!(run_regions(&scenario(18_002_696)).err(), None);
}

#[test]
fn a_probe_that_uses_up_the_direct_reads_leaves_its_rows_in_the_cache() {
    let steps = "3-4,6,21,24,76,80,82-83,86-88,90,92,137,144".parse().unwrap();
    assert_eq!(
        run(&Scenario {
            steps,
            ..scenario(500_208)
        })
        .err(),
        None
    );
}

#[test]
fn a_stream_loses_no_record_while_the_clock_catches_up_with_its_shard() {
    check_steps(7_523, "20-23,26");
}

#[test]
fn every_canary_of_the_commit_path_fails_a_seed() {
    let canaries = [
        Canary::BatchWithStoredRows,
        Canary::RewriteWithoutNumber,
        Canary::CollectMergeOutput,
        Canary::MergeAfterCatalog,
        Canary::ForkSharesBases,
        Canary::BackfillSkipsRow,
    ];
    check_canaries(canaries.map(|canary| (canary, 0)), |seed| {
        Some(attempt(run, &scenario(seed)).err()?.0)
    });
}

/// The canary must fail a check whose name contains `audit`.
fn check_canary(simulator: Simulator, canary: Canary, audit: &str) {
    check_canaries([(canary, 0)], |seed| {
        let (check, details) = attempt(simulator, &scenario(seed)).err()?;
        check.contains(audit).then_some(details)
    });
}

#[test]
fn every_canary_of_encryption_leaves_plaintext() {
    check_canary(run, Canary::ForgetPlaintext, "plaintext");
    check_canary(run, Canary::EncryptOnlyByMerges, "plaintext");
}

#[test]
fn every_canary_of_erasure_leaves_deleted_data() {
    check_canary(run_instances, Canary::ForgetSkippedTree, "erasure");
    check_canary(run_joint, Canary::ForgetRetainedRun, "erasure");
}

#[test]
fn every_canary_of_overlapping_work_fails_a_seed() {
    check_canary(run_instances, Canary::ExpectNoCheckpoint, "");
    check_canary(run_joint, Canary::ExtendMergingRun, "");
    check_canary(run_joint, Canary::JoinAfterDamage, "");
}

#[test]
fn every_canary_of_attempts_fails_a_seed() {
    let canaries = [
        Canary::AttemptCountsAsSaved,
        Canary::AttemptWithoutBatch,
        Canary::AttemptTakesCheckpointNumbers,
        Canary::AttemptTakesBatchNumbers,
        Canary::DiscardAfterRoot,
    ];
    check_canaries(canaries.map(|canary| (canary, 0)), |seed| {
        Some(attempt(run, &scenario(seed)).err()?.0)
    });
}

/// The simulator reports the violation only if the storage still has every acknowledged write.
#[test]
fn the_engine_stops_before_it_stores_the_mistake_of_a_canary() {
    let canaries = [
        Canary::MergeIntoOtherOutput,
        Canary::MergeLosesEntry,
        Canary::MergeDropsInput,
        Canary::FlushSkipsEntry,
        Canary::CollectListedSegment,
    ];
    check_canaries(canaries.map(|canary| (canary, 0)), |seed| {
        let (check, details) = attempt(run, &scenario(seed)).err()?;
        (check == "a storage invariant is violated").then_some(details)
    });
}

#[test]
fn a_seed_repeats_its_run() {
    for seed in 0..scaled(1, 4) {
        for simulator in [run, run_quota, run_regions] {
            assert_eq!(simulator(&scenario(seed)), simulator(&scenario(seed)));
        }
    }
}

thread_local! {
    static LOG: RefCell<Vec<String>> = RefCell::default();
}

/// The requests, responses and faults of a run with this cache.
fn log_of(seed: u64, cache_bytes: usize) -> Vec<String> {
    let scenario = Scenario {
        cache_bytes: Some(cache_bytes),
        print: Some(|line| LOG.with_borrow_mut(|log| log.push(line.to_owned()))),
        ..scenario(seed)
    };
    assert_eq!(run(&scenario).err(), None, "seed {seed}, cache {cache_bytes}");
    LOG.take()
}

#[test]
fn a_seed_gives_the_same_responses_at_every_cache_size() {
    for seed in seeds(0..scaled(4, 20)) {
        let resident = log_of(seed, usize::MAX);
        for cache_bytes in [0, 4_000] {
            let log = log_of(seed, cache_bytes);
            let difference = resident.iter().zip(&log).find(|(expected, found)| expected != found);
            assert_eq!(difference, None, "seed {seed}, cache {cache_bytes}");
            assert_eq!(log.len(), resident.len());
        }
    }
}
