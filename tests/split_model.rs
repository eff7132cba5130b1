//! An exhaustive model of the handover in a shard split: a parent, its children and a third shard.
//!
//! Each scenario is a short list of operations. The search interleaves them with the split in every possible way, with
//! every combination of faults up to the scenario's limit: a timeout (the request or its response is lost or late), a
//! duplicate request, a restart, or a crash in the middle of a piece. It checks the invariants of `State::violation`
//! in each state, and that each state can finish without further faults.
//!
//! The model shares no code with the implementation, which the simulator tests. It omits streams, backfills and
//! `destroy()`. For a deeper search: `EXTRA_FAULTS=1 cargo test --release --test split_model -- --nocapture`.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

#[path = "split_model/protocol.rs"]
mod protocol;
#[path = "split_model/search.rs"]
mod search;
#[path = "split_model/state.rs"]
mod state;

use Operation::{ChangeCatalog, ChangeIndex, Delete, Expire, Put, TransactFromThird, TransactWithToken};
use protocol::Model;
use state::{KEPT_ENTRY, Key, MOVING_ENTRY, PARENT, REMOTE_ENTRY, ROW_A, ROW_B, ShardId, THIRD, Violation};

#[derive(Clone, Copy)]
enum Operation {
    Put(Key),
    Delete(Key),
    /// A TTL deletion.
    Expire(Key),
    /// A write to a row of `source` outside the moving range changes an index entry.
    ChangeIndex {
        source: ShardId,
        entry: Key,
    },
    ChangeCatalog,
    /// The third shard leads a transaction that writes `ROW_A`. At most once in a scenario.
    TransactFromThird,
    /// The owner of `ROW_A` leads a transaction with an idempotency token. At most once in a scenario.
    TransactWithToken,
}

struct Scenario {
    /// The rows that exist at the start.
    rows: &'static [Key],
    /// They start in this order, each at any time.
    operations: &'static [Operation],
    /// The index entry of `ROW_A`.
    index_entry: Option<Key>,
    faults: u8,
}

const fn from_third(entry: Key) -> Operation {
    ChangeIndex { source: THIRD, entry }
}

const FROM_PARENT: Operation = ChangeIndex {
    source: PARENT,
    entry: MOVING_ENTRY,
};

const LIFE_CYCLE: Scenario = Scenario {
    rows: &[ROW_A],
    operations: &[Put(ROW_A)],
    index_entry: None,
    faults: 2,
};
const ROWS: Scenario = Scenario {
    rows: &[ROW_A, ROW_B],
    operations: &[Put(ROW_A), Delete(ROW_B)],
    ..LIFE_CYCLE
};
const EXPIRY: Scenario = Scenario {
    operations: &[Expire(ROW_A), Put(ROW_A)],
    ..LIFE_CYCLE
};
const PARTICIPANT: Scenario = Scenario {
    rows: &[],
    operations: &[TransactFromThird, Put(ROW_A)],
    faults: 1,
    ..LIFE_CYCLE
};
const LEAD: Scenario = Scenario {
    operations: &[TransactWithToken, Put(ROW_A)],
    ..PARTICIPANT
};
const OUTBOX: Scenario = Scenario {
    operations: &[Put(ROW_A), Delete(ROW_A)],
    index_entry: Some(REMOTE_ENTRY),
    ..PARTICIPANT
};
const LOCAL_INDEX: Scenario = Scenario {
    index_entry: Some(MOVING_ENTRY),
    ..OUTBOX
};
const INBOX: Scenario = Scenario {
    operations: &[
        from_third(MOVING_ENTRY),
        from_third(KEPT_ENTRY),
        from_third(MOVING_ENTRY),
    ],
    ..PARTICIPANT
};
const PARENT_AS_SENDER: Scenario = Scenario {
    operations: &[FROM_PARENT, FROM_PARENT],
    ..PARTICIPANT
};
const INDEXED_TRANSACTION: Scenario = Scenario {
    index_entry: Some(REMOTE_ENTRY),
    faults: 0,
    ..PARTICIPANT
};
const CATALOG: Scenario = Scenario {
    rows: &[],
    operations: &[ChangeCatalog],
    ..LIFE_CYCLE
};

/// Defines a test for each scenario.
macro_rules! scenarios {
    ($($name:ident: $scenario:ident,)*) => {$(
        #[test]
        fn $name() {
            assert_holds(stringify!($scenario), &$scenario);
        }
    )*};
}

scenarios! {
    restarts_leave_one_child: LIFE_CYCLE,
    writes_and_deletions_reach_the_child: ROWS,
    expired_rows_stay_deleted: EXPIRY,
    a_participant_applies_a_decision_once: PARTICIPANT,
    tokens_survive: LEAD,
    index_changes_from_a_moving_row_stay_in_order: OUTBOX,
    a_row_moves_with_its_index_entry: LOCAL_INDEX,
    index_changes_to_the_moving_range_apply_once: INBOX,
    the_parents_own_index_changes_follow_the_range: PARENT_AS_SENDER,
    index_changes_from_a_transaction_stay_in_order: INDEXED_TRANSACTION,
    an_acknowledged_catalog_is_on_every_serving_shard: CATALOG,
}

fn assert_holds(name: &str, scenario: &'static Scenario) {
    let faults = scenario.faults + std::env::var("EXTRA_FAULTS").map_or(0, |extra| extra.parse().unwrap());
    match search::check(&Model {
        scenario,
        faults,
        removed: None,
    }) {
        Ok(states) => println!("{name}: {states} states with a fault limit of {faults}"),
        Err(found) => panic!("{:?} after:\n{}", found.violation, found.trace),
    }
}

/// Defines the rules, each with a scenario and the violation that its removal causes there.
macro_rules! rules {
    ($($rule:ident: $scenario:ident => $violation:ident,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        enum Rule {
            $($rule,)*
        }

        const MUTATIONS: &[(Rule, &Scenario, Violation)] = &[$((Rule::$rule, &$scenario, Violation::$violation),)*];
    };
}

rules! {
    ServeOnlyAfterActivate: ROWS => TwoOwners,
    IgnoreRepeatedBegin: ROWS => WrongRow,
    CopyChanges: ROWS => WrongRow,
    CopyDeletions: ROWS => WrongRow,
    SkipOldPieces: ROWS => WrongRow,
    StorePieceNumberLast: LIFE_CYCLE => WrongRow,
    ResendFailedPiece: ROWS => WrongRow,
    RenumberFailedPiece: ROWS => WrongRow,
    KeepNewerImages: ROWS => WrongRow,
    HoldWrites: ROWS => WrongRow,
    HoldExpiry: EXPIRY => WrongRow,
    CommitAfterLastPiece: ROWS => WrongRow,
    StoreCommitBeforeActivate: LIFE_CYCLE => TwoOwners,
    RetryActivate: LIFE_CYCLE => WrongRow,
    ResumeActivate: LIFE_CYCLE => WrongRow,
    NewChildAfterRestart: LIFE_CYCLE => WrongRow,
    OrphanErasesItself: LIFE_CYCLE => CannotFinish,
    KeepCommittedChild: LIFE_CYCLE => WrongRow,
    RejectPrepares: PARTICIPANT => WrongRow,
    WaitForLocks: PARTICIPANT => WrongRow,
    AcceptDecideInDrain: PARTICIPANT => CannotFinish,
    NumberLocks: PARTICIPANT => WrongRow,
    InquiryCancelsAttempt: PARTICIPANT => WrongRow,
    WaitForLeadLocks: LEAD => WrongRow,
    WaitForDecisions: LEAD => EarlyAcknowledgment,
    CopyTokens: LEAD => TokenLost,
    WaitForOutbox: OUTBOX => IndexOutOfOrder,
    CleanUpSilently: OUTBOX => SpuriousIndexChange,
    AcceptIndexChangesInDrain: LOCAL_INDEX => CannotFinish,
    HoldIndexChanges: INBOX => WrongRow,
    CopySenderNumbers: INBOX => IndexOutOfOrder,
    SkipKnownChanges: INBOX => IndexOutOfOrder,
    RejectForeignKeys: INBOX => WrongRow,
    CheckKeysBeforeSkipping: INBOX => IndexChangeLost,
    BatchStartsAtOldestChange: INBOX => IndexOutOfOrder,
    HoldCatalog: CATALOG => StaleCatalog,
    CopyCatalog: CATALOG => StaleCatalog,
    NameNeighbour: CATALOG => StaleCatalog,
}

#[test]
fn removing_any_rule_causes_a_violation() {
    let mut unexpected = Vec::new();
    for &(rule, scenario, expected) in MUTATIONS {
        let model = Model {
            scenario,
            faults: scenario.faults,
            removed: Some(rule),
        };
        let found = search::check(&model).err();
        if let Some(found) = &found {
            println!("Without {rule:?}, {:?} after:\n{}", found.violation, found.trace);
        }
        let violation = found.map(|found| found.violation);
        if violation != Some(expected) {
            unexpected.push((rule, violation));
        }
    }
    assert_eq!(unexpected, []);
}
