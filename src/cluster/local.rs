//! The cluster as the local storage of a shard (`crate::shard`), which decides its tables and serializes access to it.

use super::runtime::ExpiryFilter;
use super::{Cluster, Ticket};
use crate::request::plan::{Walk, Walked};
use crate::table::{Shard, StreamId, Table, TableId};
use std::rc::Rc;

/// Creates a table without GSIs or vector indexes, or replaces its definition.
pub fn install(cluster: &mut Cluster, table: Table) {
    cluster.with_admin(|admin, out| admin.install(table, out));
    cluster.drain(cluster.now());
}

/// Deletes a table.
pub fn uninstall(cluster: &mut Cluster, table: TableId) {
    cluster.with_admin(|admin, out| admin.uninstall(table, out));
    cluster.drain(cluster.now());
}

/// Disables a stream.
pub fn disable_stream(cluster: &mut Cluster, stream: StreamId) {
    cluster.with_admin(|admin, out| admin.disable_stream(stream, out));
    cluster.drain(cluster.now());
}

/// Closes every open stream shard and opens its child. Returns the closed ones.
pub fn roll_streams(cluster: &mut Cluster) -> Vec<(StreamId, Shard)> {
    let chains = cluster.consumers.shard_chains.iter_mut();
    let closed = chains.filter_map(|chain| Some((chain.stream(), chain.roll_over(&mut cluster.runtime)?)));
    let closed = closed.collect();
    cluster.drain(cluster.now());
    closed
}

/// The definition of a local table.
pub fn table(cluster: &Cluster, id: TableId) -> Option<&Rc<Table>> {
    cluster.admin.table(id)
}

/// Submits a walk that continues `page`.
pub fn submit_page(cluster: &mut Cluster, walk: Walk, page: Box<Walked>) -> Ticket {
    let ticket = cluster.router.submit_page(walk, page, &mut cluster.runtime);
    cluster.drain(cluster.now());
    ticket
}

/// Restricts the rows that TTL deletes.
pub fn set_expiry_filter(cluster: &mut Cluster, filter: Rc<dyn ExpiryFilter>) {
    cluster.runtime.expiry_filter = Some(filter);
}

/// Changes the image version, because state outside the cluster needs a commit batch.
pub fn note_change(cluster: &mut Cluster) {
    cluster.changes += 1;
}

/// Advances to `now`. Returns whether a write whose rows are loaded then completes within its submission, on a network without latency.
pub fn completes_writes(cluster: &mut Cluster, now: crate::time::Time) -> bool {
    cluster.catch_up(now);
    !cluster.is_stalled() && !cluster.admin.is_splitting()
}
