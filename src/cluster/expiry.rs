//! TTL sweeps on demand, for hosts that suspend a database between requests and pay for each wake.

use super::Cluster;
use super::consumers::ttl::Sweeper;
use super::runtime::SweepState;
use crate::time::{Span, Time};
use std::fmt::Write;

/// Makes the next step delete a slice of the expired items, without waiting for the sweep interval. Returns the time of the
/// next sweep: the present if an item has expired, and `None` if none is going to.
pub fn sweep_now(cluster: &mut Cluster) -> Option<Time> {
    cluster.consumers.expedite_sweeps(&mut cluster.runtime)
}

/// The time of the next sweep. Unlike [`sweep_now`], it changes nothing.
pub fn next_sweep(cluster: &Cluster) -> Option<Time> {
    cluster.consumers.sweepers.iter().filter_map(Sweeper::deadline).min()
}

/// Begins or ends a pause of all sweeps. Its end makes the next step delete the items that are overdue.
pub fn allow_sweeps(cluster: &mut Cluster, is_allowed: bool) {
    match (cluster.runtime.sweeps, is_allowed) {
        (SweepState::Allowed, false) => cluster.runtime.sweeps = SweepState::Paused,
        (SweepState::Paused | SweepState::Overdue, false) => {}
        (SweepState::Allowed | SweepState::Paused, true) => cluster.runtime.sweeps = SweepState::Allowed,
        (SweepState::Overdue, true) => {
            cluster.runtime.sweeps = SweepState::Allowed;
            sweep_now(cluster);
        }
    }
}

/// See [`allow_sweeps`].
pub fn sweep_state(cluster: &Cluster) -> SweepState {
    cluster.runtime.sweeps
}

/// Limits the items that a table's sweeps delete from now on, or removes that limit. Tables without one share that of the empty name.
/// Returns what was left of the previous limit.
pub fn limit_sweeps(cluster: &mut Cluster, table: String, rows: Option<usize>) -> usize {
    cluster.runtime.budget().limit_sweeps(table, rows)
}

/// A line `TABLE COUNT` for each partition with TTL to which items were written since the last call.
pub fn take_ttl_writes(cluster: &mut Cluster) -> String {
    let mut lines = String::new();
    for sweeper in cluster.consumers.sweepers.iter_mut() {
        if let (table, count @ 1..) = sweeper.take_written() {
            let _ = writeln!(lines, "{} {count}", table.name);
        }
    }
    lines
}

/// Keeps items for `lag` after they have expired. The next step deletes those that a shorter lag no longer covers.
pub fn set_ttl_lag(cluster: &mut Cluster, lag: Span) {
    cluster.runtime.ttl_lag = lag;
    sweep_now(cluster);
}
