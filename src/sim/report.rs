//! The settings of a run, its result, and what it can find.

use super::plan::Plan;
use crate::cluster::{Network, ReplicaId, TraceEvent};
use crate::error::Error;
use crate::time::{Span, Time};
use std::fmt;

/// What a run is made of.
#[derive(Clone, Debug)]
pub struct SimOptions {
    /// Everything random follows from it.
    pub seed: u64,
    /// The network.
    pub network: Network,
    /// Partitions of the table and of its indexes.
    pub partitions: u32,
    /// What a partition may hold before it is split, in bytes.
    pub split_bytes: Option<u64>,
    /// Number of requests.
    pub requests: u32,
    /// Requests under way at once, at most.
    pub concurrency: usize,
    /// True if states that pass are shown.
    pub transient_states: bool,
    /// What goes wrong.
    pub plan: Plan,
    /// A fault of the model's, to prove that it would be found.
    pub fault: Option<Fault>,
    /// Takes what happens, line by line, for people who look for a cause.
    pub print: Option<fn(&str)>,
}

/// What a run can get wrong on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A write that is said to be done and never reaches the cluster.
    LostWrite,
    /// A row that no index hears of.
    SilentWrite,
}

/// What a run came to.
#[derive(Clone, Debug, PartialEq)]
pub struct Report {
    /// Writes acknowledged.
    pub writes: usize,
    /// Eventually consistent reads that saw an older version than the newest acknowledged.
    pub stale_reads: usize,
    /// Messages that were delivered.
    pub noted: u64,
    /// The last of them.
    pub notes: Vec<TraceEvent>,
    /// How long it took, in the cluster's time.
    pub took: Span,
    /// When it ended.
    pub ended: Time,
    /// The states that it has been in.
    pub reached: Reached,
}

/// How often a run was in states that are worth being in. A batch of seeds that never gets there has gone blind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reached {
    /// Leaders elected.
    pub elections: usize,
    /// Ends of logs that another leader did not have.
    pub tails_cut: usize,
    /// Logs that a candidate took from another member.
    pub logs_adopted: usize,
    /// Writes that were sent again and found in the log.
    pub recognised: usize,
    /// Candidates that lacked what nobody holds any more.
    pub gave_up: usize,
    /// Leaders that followed another while they could still have answered reads.
    pub deposed: usize,
    /// Requests that were sent again.
    pub retried: usize,
    /// Partitions that came to rest.
    pub calmed: usize,
    /// Partitions whose followers had mirrored their leader, until something went wrong.
    pub parted: usize,
    /// Replicas that others have replaced.
    pub replaced: usize,
    /// Partitions that were split.
    pub split: usize,
    /// Requests that lived through two elections or more.
    pub long_lives: usize,
    /// Requests whose callers do not know what became of them.
    pub unknown: usize,
    /// Requests that were given up without having happened.
    pub unavailable: usize,
}

impl Reached {
    /// Adds up.
    pub fn add(&mut self, other: &Reached) {
        self.elections += other.elections;
        self.tails_cut += other.tails_cut;
        self.logs_adopted += other.logs_adopted;
        self.recognised += other.recognised;
        self.gave_up += other.gave_up;
        self.deposed += other.deposed;
        self.retried += other.retried;
        self.calmed += other.calmed;
        self.parted += other.parted;
        self.replaced += other.replaced;
        self.split += other.split;
        self.long_lives += other.long_lives;
        self.unknown += other.unknown;
        self.unavailable += other.unavailable;
    }
}

/// What a run found wrong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// A read saw what it cannot have seen.
    Read {
        /// The row.
        key: (String, u32),
        /// Whether it was consistent.
        consistent: bool,
        /// The request.
        request: u32,
        /// What it saw.
        saw: Option<u64>,
        /// The images that the row had, by their numbers, and the first that it could have seen.
        had: (Vec<Option<u64>>, usize),
    },
    /// A write was told other images than the log has.
    Write {
        /// The row.
        key: (String, u32),
        /// The request.
        request: u32,
    },
    /// A write that was acknowledged is not in the log.
    Lost {
        /// The row.
        key: (String, u32),
        /// The request.
        request: u32,
    },
    /// A write that was refused is in the log.
    Refused {
        /// The row.
        key: (String, u32),
        /// The request.
        request: u32,
    },
    /// A write is in the log twice.
    Twice {
        /// The row.
        key: (String, u32),
    },
    /// Two requests were told that they had deleted the same image.
    Claimed {
        /// The row.
        key: (String, u32),
        /// The second of them.
        request: u32,
    },
    /// A row was deleted that nobody can have deleted.
    Deleted {
        /// The row.
        key: (String, u32),
    },
    /// A write came before another that was answered before it was sent.
    Order {
        /// The row.
        key: (String, u32),
        /// The request.
        request: u32,
    },
    /// Half a transaction happened.
    Halved {
        /// The request.
        request: u32,
    },
    /// No order explains these transactions and writes.
    Circle {
        /// The requests, among them some that only come later.
        requests: Vec<u32>,
    },
    /// A page was out of order, or held a row twice.
    Page,
    /// A request failed.
    Failed(Error),
    /// A request got an answer of another kind, or could not be made: where.
    Mismatched(u32),
    /// A request was never answered.
    Unanswered {
        /// How many were not.
        requests: usize,
    },
    /// A committed entry has changed, or a replica has another.
    Committed {
        /// The replica.
        id: ReplicaId,
    },
    /// Two entries have the same place and ballot.
    Log {
        /// The replica that has the second.
        id: ReplicaId,
    },
    /// Two replicas led under one ballot.
    TwoLeaders {
        /// The first.
        one: ReplicaId,
        /// The second.
        other: ReplicaId,
    },
    /// Two replicas would answer consistent reads.
    TwoReaders {
        /// One of them.
        one: ReplicaId,
        /// The other.
        other: ReplicaId,
    },
    /// A replica that would answer consistent reads lacks what is committed.
    StaleReader {
        /// The replica.
        id: ReplicaId,
    },
    /// Everything was mended, and a minute later something still goes on.
    Restless {
        /// True if a partition is still watched.
        is_watched: bool,
        /// Transactions that are not over.
        transactions: usize,
        /// How long until the next message or timer.
        next: Option<Span>,
        /// What was noted last.
        last: Vec<String>,
    },
    /// A partition or replica is not where it should be, or a row is in the wrong one.
    Unplaced,
    /// A replica differs from its leader.
    Replica {
        /// The replica.
        id: ReplicaId,
    },
    /// A replica still holds rows for a transaction.
    Held {
        /// The replica.
        id: ReplicaId,
    },
    /// A log was never cut off at its beginning.
    Untrimmed {
        /// The replica.
        id: ReplicaId,
    },
    /// The rows are not what was written.
    Rows {
        /// Rows held.
        held: usize,
        /// Rows expected.
        expected: usize,
    },
    /// An index is not what the rows say.
    Index {
        /// The index.
        name: String,
        /// What it holds, and what it should hold.
        differences: Vec<String>,
        /// Entries held.
        held: usize,
        /// Entries expected.
        expected: usize,
    },
    /// The stream does not tell what happened to the rows.
    Stream,
    /// A partition's weight is not that of its rows.
    Weight,
    /// The table's statistics are not those of its rows.
    Statistics,
}

impl Finding {
    /// The check that found it.
    pub fn check(&self) -> String {
        let text = format!("{self:?}");
        let end = text.find([' ', '(', '{']).unwrap_or(text.len());
        text.get(..end).unwrap_or_default().to_owned()
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}
