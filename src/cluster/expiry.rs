//! TTL sweeps on demand, for hosts that suspend a database between requests and pay for each wake.

use super::Cluster;
use super::consumers::ttl::Sweeper;
use super::runtime::{SweepState, ttl_setting};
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

/// Begins or ends a pause of all sweeps, and replaces the tables whose sweeps stay paused in either case. The pause of a table ends with
/// its current TTL setting. The end of a pause makes the next step delete the items that are overdue.
pub fn allow_sweeps(cluster: &mut Cluster, is_allowed: bool, except: &[String]) {
    let catalog = cluster.latest_catalog();
    let paused = except
        .iter()
        .filter_map(|name| ttl_setting(catalog.get(name)?))
        .collect();
    let former = std::mem::replace(&mut cluster.runtime.paused_ttl, paused);
    let mut has_resumed = former
        .iter()
        .any(|setting| !cluster.runtime.paused_ttl.contains(setting));
    match (cluster.runtime.sweeps, is_allowed) {
        (SweepState::Allowed, false) => cluster.runtime.sweeps = SweepState::Paused,
        (SweepState::Paused | SweepState::Overdue, false) => {}
        (SweepState::Allowed | SweepState::Paused, true) => cluster.runtime.sweeps = SweepState::Allowed,
        (SweepState::Overdue, true) => (cluster.runtime.sweeps, has_resumed) = (SweepState::Allowed, true),
    }
    if has_resumed {
        sweep_now(cluster);
    }
}

/// The tables that [`allow_sweeps`] has excepted, and whose TTL has not changed since.
pub fn paused_tables(cluster: &Cluster) -> Vec<String> {
    let tables = cluster.latest_catalog().after(None);
    let paused = tables.filter(|table| cluster.runtime.is_ttl_paused(table));
    paused.map(|table| table.name.as_str().to_owned()).collect()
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
