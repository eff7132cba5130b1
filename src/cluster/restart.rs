//! Skips the time for which a host has kept a cluster without running it.

use super::Cluster;
use super::in_place::is_at_rest;
use crate::table::Progress;
use crate::time::{CallersClock, Time};

/// Gives it the state of a cluster that was recovered at `now`: it has no metrics or trace, and still has the items that have expired meanwhile.
/// `None` if recovery would do more than that. The cluster must then be discarded.
pub fn restart_at(cluster: &mut Cluster, now: Time) -> Option<()> {
    let catalog = cluster.latest_catalog();
    let has_transfer = (catalog.transfers().iter()).any(|transfer| !matches!(transfer.progress, Progress::Ended(_)));
    let has_unstored_state = (catalog.after(None)).any(|table| table.is_observed() || table.restoring.is_some());
    (is_at_rest(cluster) && cluster.now() <= now && !has_transfer && !has_unstored_state).then_some(())?;
    cluster.consumers.cancel_sweeps(&mut cluster.runtime);
    cluster.next_deadline().is_none_or(|next| next > now).then_some(())?;
    cluster.step(now);
    cluster.consumers.schedule_sweeps(&mut cluster.runtime);
    cluster.runtime.reset_observations(now);
    cluster.set_callers_clock(CallersClock::default());
    cluster.set_watched(false);
    Some(())
}
