//! Random requests on random networks while everything goes wrong that can: a few seconds of seeds.
//!
//! `SIM_SEED=n` replays one seed, with `SIM_PLAN="31 kill leader"` another plan than its own; `SIM_SEEDS=n` runs n from there on.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a finding fails the test, with the line that replays it"
)]

use scale::scaled;
use seeds::{check_canaries, includes_usual, seeds};
use snowglobe::cluster::Network;
use snowglobe::replica::Canary;
use snowglobe::sim::{Fault, Finding, Plan, Reached, Report, SimOptions, run, shrink};

#[path = "support/quiet.rs"]
mod quiet;
#[path = "support/scale.rs"]
mod scale;
#[path = "support/seeds.rs"]
mod seeds;

/// The networks that seeds are run on.
fn networks() -> [Network; 4] {
    let network = |latency_ms, loss, reorder| Network::new(latency_ms, loss, reorder).unwrap();
    [
        Network::default(),
        network([1.0, 30.0], 0.0, 0.0),
        network([0.5, 20.0], 0.0, 0.3),
        network([0.0, 40.0], 0.15, 0.3),
    ]
}

fn options(seed: u64, network: Network) -> SimOptions {
    SimOptions {
        seed,
        network,
        partitions: 1 + (seed % 4) as u32,
        split_bytes: (seed % 7 == 3).then_some(2_000),
        requests: 250,
        concurrency: 1 + (seed % 9) as usize,
        transient_states: seed % 5 == 4,
        plan: Plan::default(),
        fault: None,
        print: std::env::var("SIM_PRINT").is_ok().then_some(|line| eprintln!("{line}")),
    }
}

/// The options of a seed with its plan, or with the one that is asked for.
fn faulty(seed: u64) -> SimOptions {
    let options = options(seed, networks()[(seed / 4 % 4) as usize]);
    let plan = match std::env::var("SIM_PLAN") {
        Ok(plan) => plan.parse().unwrap(),
        Err(_) => Plan::draw(seed, options.requests),
    };
    SimOptions { plan, ..options }
}

/// What a run finds, a broken promise inside the cluster included: the check that failed, and all that is known.
fn find(options: SimOptions) -> Result<Report, (String, String)> {
    match quiet::catch(|| run(options)) {
        Ok(result) => result.map_err(|finding| (finding.check(), finding.to_string())),
        Err(message) => Err((message.lines().next().unwrap_or_default().to_owned(), message)),
    }
}

/// Makes a failing run as small as it can be, and tells how to repeat it.
fn explain(options: &SimOptions, check: &str) -> String {
    let fails = |plan: &Plan| {
        let options = SimOptions {
            print: None,
            plan: plan.clone(),
            ..options.clone()
        };
        find(options).is_err_and(|(found, _)| found == check)
    };
    let plan = shrink(&options.plan, options.requests, fails);
    let found = find(SimOptions {
        plan: plan.clone(),
        ..options.clone()
    });
    let text = found.map_or_else(|(_, text)| text, |_| "nothing".to_owned());
    format!("SIM_SEED={} SIM_PLAN=\"{plan}\" finds {text}", options.seed)
}

fn check(options: &SimOptions) -> Report {
    find(options.clone()).unwrap_or_else(|(check, _)| panic!("{}", explain(options, &check)))
}

#[test]
fn whatever_goes_wrong_nothing_is_lost() {
    let mut reached = Reached::default();
    let mut failures = Vec::new();
    let mut hours = 0.0;
    let usual = 0..scaled(34, 100);
    for seed in seeds(usual.clone()) {
        let options = faulty(seed);
        match find(options.clone()) {
            Ok(report) => {
                reached.add(&report.reached);
                hours += report.took.as_ms() / 3_600_000.0;
            }
            Err((check, _)) => {
                eprintln!("seed {seed} fails: {check}");
                failures.push((options, check));
            }
        }
    }
    eprintln!("{hours:.1} hours, {reached:?}");
    if failures.is_empty() && includes_usual(usual) {
        assert_reached(&reached);
    }
    if failures.is_empty() {
        return;
    }
    // One example of each kind, each as small as it can be.
    let count = failures.len();
    failures.sort_by(|(_, a), (_, b)| a.cmp(b));
    failures.dedup_by(|(_, a), (_, b)| a == b);
    let examples: Vec<String> = failures
        .iter()
        .map(|(options, check)| explain(options, check))
        .collect();
    panic!("{count} of the seeds fail.\n{}", examples.join("\n"));
}

/// In these seeds a partition is split right after a failover, and a GSI backfill is the last reader to subscribe to the new leader.
#[test]
fn a_split_completes_when_its_last_reader_starts_at_the_end_of_the_log() {
    for seed in [845, 4556] {
        check(&faulty(seed));
    }
}

/// Each was the smallest that showed a mistake.
const ONCE_FAILED: &[(u64, &str)] = &[
    // A leader that was cut off had the next one replaced.
    (
        1,
        "142 cut leader; 180+29 kill leader; 1-174 skip; 177 skip; 179 skip; 182 skip; 184 skip; 186-250 skip",
    ),
    // A partition came to rest while a replica was being replaced.
    (
        33,
        "60 network 4; 215 kill leader; 216+47 kill follower; 1-209 skip; 211-214 skip; 217-238 skip; 246-250 skip",
    ),
    // A partition that was asked twice to prepare held its rows for ever.
    (
        35,
        "23+9 cut leader; 23 wait 3000; 23+20 slow leader 300; 59+16 promote other; 1-22 skip; 26-83 skip; 103-176 skip",
    ),
    // What was under way when the network began to lose messages was never sent again.
    (
        140,
        "133 cut-from zone-c; 133+16 network 4; 211+30 slow follower 300; 211+34 heal; 232+9 wait 5000; 1-235 skip",
    ),
    (
        399,
        "56+17 kill leader; 75 slow zone-b 5; 78+5 network 2; 1 skip; 5-22 skip; 28-56 skip; 59-82 skip; 96-217 skip",
    ),
    // A replica that is to get the rows was counted before it had them.
    (
        401,
        "57+22 pause leader; 116+57 slow leader 300; 211 heal; 231+50 pause follower; 234+37 pause leader; 237 kill zone-b; \
        242 restart; 1-56 skip; 60-108 skip; 112 skip; 114-115 skip; 117-234 skip; 239 skip; 243-250 skip",
    ),
    // A coordinator that read before its ledger was open waited for ever.
    (
        491,
        "7+33 cut-from follower; 7 kill zone-a; 1 skip; 3-4 skip; 6 skip; 8-250 skip",
    ),
    // A reader of the log was told twice where to begin.
    (
        580,
        "8+3 promote other; 21 cut follower; 26+55 resume; 29 wait 12000; 51 slow leader 6000; 60 cut follower; \
        60+46 wait 1000; 62 heal; 64+16 network 3; 71+4 promote follower; 1-48 skip; 51-250 skip",
    ),
    // A replica forgot what it had acknowledged, and never caught up.
    (
        1075,
        "219+6 kill zone-b; 219 kill zone-c; 245 restart; 248+47 kill zone-c; 1-224 skip; 226-250 skip",
    ),
    // The timer of a pause outlasted it.
    (
        32,
        "187+52 pause zone-b; 189+45 cut leader; 189+24 split; 1-110 skip; 112-186 skip; 188-189 skip; 199-228 skip",
    ),
    // A zone came back while a replica was being made up for elsewhere.
    (
        35,
        "121+33 slow leader 300; 121+44 lose zone-c; 132 kill leader; 146+48 restart; 1-106 skip; 108-123 skip; 147-250 skip",
    ),
    // What a reader of the log was sent when it subscribed was lost, and never sent again.
    (
        124,
        "9+25 slow partition 6000; 9 split; 11+58 slow partition 300; 11 promote follower; 20+10 network 0; \
        31+1 promote other; 8-14 skip; 16-19 skip; 25 skip; 27 skip; 29-250 skip",
    ),
    // A refusal waited for a lease when the partition came to rest, and was never given.
    (
        111,
        "187 kill leader; 221 kill other; 221+59 slow leader 6000; 1-219 skip; 221-223 skip; 226-243 skip; 247-250 skip",
    ),
    // A lost coordinator's successor took up a transaction in a partition that had been split.
    (
        160,
        "59+44 slow partition 2000; 99+26 split; 113+9 heal; 113 kill ledger; 113 lose-coordinator; 1-65 skip; 84-218 skip",
    ),
    // Two members were replaced at once, and the disk of the third was damaged.
    (
        74,
        "156+40 cut zone-a; 174 kill leader; 217 slow zone-c 6000; 220+18 corrupt index; 1-166 skip; 187-247 skip",
    ),
    // A stream had left the log of a split partition before its leader learned who reads it. The leader waited for it, and an index stood
    // still.
    (
        1472,
        "121+28 slow leader 6000; 167 split; 184+2 kill leader; 1-34 skip; 36-194 skip; 196-250 skip",
    ),
    // A leader that was deposed said where the log ends, and a stream ended too early.
    (
        727,
        "20 cut-to leader; 20 split; 1-10 skip; 13-15 skip; 19 skip; 21-29 skip; 31-49 skip; 52-53 skip; 55 skip; 58-250 skip",
    ),
    // A leader was lost when it had begun to count another member. That one knew nobody, and promised nothing.
    (
        488,
        "11 cut leader; 30 promote other; 61+49 lose zone-b; 91 corrupt leader; 1-56 skip; 59-59 skip; 62-250 skip",
    ),
    // A member that could lead did not know who was counted, and looked for a majority with one that was gone.
    (
        565,
        "18+20 skew leader 6; 23+27 promote follower; 25 slow follower 6000; 25+53 promote follower; 75 kill partition; \
        77 wait 3000; 82+39 wait 1000; 82+34 kill leader; 99+40 cut zone-a; 150 kill other; 151+35 pause leader; 151 restart; \
        161 corrupt other; 1-22 skip; 24 skip; 29 skip; 31-78 skip; 80 skip; 88 skip; 91-92 skip; 97-98 skip; 102 skip; 104 skip; \
        107-229 skip; 233-250 skip",
    ),
    (
        850,
        "15+40 lose zone-c; 37 wait 12000; 45+44 cut-from leader; 50+39 restart; 54 corrupt leader; 54 kill leader; 1-250 skip",
    ),
    (
        1114,
        "166 lose zone-c; 176+30 wait 12000; 199 cut index; 210 restart; 214 kill zone-a; 221 corrupt index; 1-198 skip; \
        200-213 skip; 215 skip; 217-250 skip",
    ),
    (
        1634,
        "28 skew index 4; 28+8 kill leader; 31+48 kill leader; 33 restart; 33+24 cut-from other; 33+50 resume; \
        33 skew leader 16; 33 wait 3000; 33 cut leader; 33 wait 5000; 37+23 wait 1000; 40 network 4; 41+18 pause follower; \
        41+16 heal; 55+21 corrupt leader; 1-62 skip; 66-68 skip; 75-77 skip; 105-108 skip; 111 skip; 114 skip; 117-119 skip; \
        131 skip; 136 skip; 141-143 skip; 147-154 skip; 171 skip; 201 skip; 221 skip; 249-250 skip",
    ),
    // A transaction that was planned before a split asked a former leader of one half for ever.
    (
        9311,
        "196 lose-coordinator; 197 network 2; 197+11 pause zone-c; 200+14 pause zone-a; 227 split; 230 kill leader; 234 restart; \
        248 cut leader; 248 wait 5000; 1-190 skip; 192 skip; 197-199 skip; 202-237 skip; 239-241 skip; 243 skip; 245-250 skip",
    ),
    // A fault right after a recovery shortened a grant whose acknowledgement was still in flight, so two leases overlapped.
    (
        7641,
        "19 slow leader 2000; 21 kill follower; 23 restart; 23 skew leader 16; 23 wait 3000; 23 cut leader; 23 skew leader -16; \
        23 skew follower 16; 23 wait 5000; 23+10 cut ledger; 26 heal; 41 cut leader; 44 skip; 46-250 skip",
    ),
];

#[test]
fn what_once_failed_holds() {
    for (seed, plan) in ONCE_FAILED {
        let plan = plan.parse().unwrap();
        check(&SimOptions { plan, ..faulty(*seed) });
    }
}

/// A batch of seeds that does not get into the states that are hard has gone blind.
fn assert_reached(reached: &Reached) {
    let hard = [
        ("leaders elected", reached.elections),
        ("ends of logs cut off", reached.tails_cut),
        ("logs adopted", reached.logs_adopted),
        ("writes recognised", reached.recognised),
        ("leaders deposed while they had a lease", reached.deposed),
        ("partitions that came to rest", reached.calmed),
        ("partitions whose followers had been mirrors", reached.parted),
        ("requests that lived through two elections", reached.long_lives),
        ("requests with an unknown end", reached.unknown),
        ("requests given up", reached.unavailable),
        ("replicas replaced", reached.replaced),
        ("partitions split", reached.split),
    ];
    for (state, count) in hard {
        assert!(count >= 5, "{state}: {count}");
    }
}

#[test]
fn while_one_member_is_lost_at_a_time_no_request_fails() {
    for seed in seeds(0..scaled(14, 40)) {
        let options = gentle(seed);
        let reached = check(&options).reached;
        let failed = (reached.unknown, reached.unavailable);
        assert_eq!(failed, (0, 0), "SIM_SEED={seed} SIM_PLAN=\"{}\"", options.plan);
    }
}

fn gentle(seed: u64) -> SimOptions {
    // Where one member is gone and messages are lost, bad luck may keep the others from hearing each other for long.
    let options = options(seed, networks()[(seed % 3) as usize]);
    SimOptions {
        plan: Plan::gentle(seed, options.requests),
        ..options
    }
}

#[test]
fn every_canary_fails_a_seed() {
    const ALL: [Canary; 12] = [
        Canary::AcknowledgeAll,
        Canary::ApplyAll,
        Canary::SharedBallots,
        Canary::ReadAfterLease,
        Canary::PromiseAfterRestart,
        Canary::ServeEarly,
        Canary::NoRoomForClocks,
        Canary::NoSessions,
        Canary::ForgetHeld,
        Canary::ForgetSources,
        Canary::TrimEarly,
        Canary::PartBehind,
    ];
    check_canaries(ALL.map(|canary| (canary, 0)), |seed| Some(find(faulty(seed)).err()?.0));
}

#[test]
fn every_seed_holds_on_every_network() {
    let (mut writes, mut stale) = (0, 0);
    let usual = 0..scaled(10, 30);
    for seed in seeds(usual.clone()) {
        for network in networks() {
            let report = check(&options(seed, network));
            writes += report.writes;
            stale += report.stale_reads;
            if network == Network::default() {
                assert_eq!(report.stale_reads, 0, "an instant network leaves no replica behind");
            }
        }
    }
    assert!(writes > 0);
    // A simulator that never sees a stale read has gone blind.
    assert!(stale > 0 || !includes_usual(usual));
}

#[test]
fn the_same_seed_gives_the_same_messages() {
    for seed in seeds(0..scaled(3, 8)).take(8) {
        let [first, second] = [check(&faulty(seed)), check(&faulty(seed))];
        assert!(first == second, "SIM_SEED={seed} ran differently the second time");
    }
}

#[test]
fn other_seeds_give_other_messages() {
    let [first, second] = [0, 1].map(|seed| check(&options(seed, networks()[1])));
    assert_ne!(first.notes, second.notes);
}

#[test]
fn a_lost_write_is_found() {
    let options = SimOptions {
        fault: Some(Fault::LostWrite),
        ..options(3, Network::default())
    };
    assert!(matches!(run(options), Err(Finding::Lost { .. })));
}

#[test]
fn a_row_too_few_is_found() {
    let options = SimOptions {
        fault: Some(Fault::SilentWrite),
        ..options(3, Network::default())
    };
    assert!(matches!(run(options), Err(Finding::Statistics)));
}
