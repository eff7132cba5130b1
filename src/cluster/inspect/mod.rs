//! Inspection of a cluster for `db.cluster`, the console and tests. Nothing here affects how requests execute.

pub mod describe;
pub mod events;
pub mod leaders;
pub mod stale_reads;
pub mod watch;

use super::admin::Admin;
use super::contributors::Contributions;
use super::faults::Faults;
use super::router::Router;
use super::runtime::Runtime;
use super::slots::Replicas;

/// A read-only view of a cluster.
#[derive(Clone, Copy, Debug)]
pub struct Inspector<'a> {
    pub(super) runtime: &'a Runtime,
    pub(super) router: &'a Router,
    pub(super) admin: &'a Admin,
    pub(super) replicas: &'a Replicas,
    pub(super) faults: &'a Faults,
}

impl Inspector<'_> {
    /// The Contributor Insights report of a table or GSI; `None` if it does not exist.
    pub fn contributors(&self, table: &str, index: Option<&str>) -> Option<Contributions> {
        let table = self.router.catalog().get(table)?;
        self.router.contributors().report(table, index)
    }

    /// A counter that increases whenever a watcher may have something new to report.
    pub fn activity(&self) -> u64 {
        self.runtime.activity()
    }
}

/// The letter that identifies a zone to callers.
fn zone_name(zone: u8) -> String {
    char::from(b'a' + zone).to_string()
}
