//! TTL sweeps on demand, for hosts that suspend a database between requests and pay for each wake.

use super::Cluster;

/// Makes the next step delete a slice of the expired items, without waiting for the sweep interval. Returns false if no item
/// has expired. The cluster then has a TTL timer only where an item is yet to expire.
pub fn sweep_now(cluster: &mut Cluster) -> bool {
    cluster.consumers.expedite_sweeps(&mut cluster.runtime)
}
