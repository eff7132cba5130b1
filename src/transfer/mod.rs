//! Exports, imports and bulk puts: converts between items and lines of DynamoDB JSON or Ion, a chunk at a time.
//!
//! The host reads and writes the buckets. It takes a job with [`jobs::start_next`], moves its data through an [`ExportWriter`], an
//! [`ImportReader`] or [`put_line`], and then finishes the job.

mod bulk;
mod export;
mod import;
pub mod ion;

pub use bulk::put_line;
pub use export::ExportWriter;
pub use import::ImportReader;

use crate::cluster::Cluster;
use crate::cluster::backup::jobs;
use crate::region::Region;
use crate::table::{Catalog, Ending, Progress, Table, TransferId, settled};
use crate::time::Time;
use std::rc::Rc;

/// Whether the host should stop a job: it was cancelled, or does not exist.
pub fn is_cancelled(cluster: &Cluster, id: TransferId) -> bool {
    let job = cluster.latest_catalog().transfer(id);
    job.is_none_or(|job| job.progress == Progress::Cancelling)
}

/// Ends a job that creates no table, at `now`.
pub fn finish(region: &mut Region, now: Time, id: TransferId, ending: Ending) {
    region.step(now);
    let at_ms = now.whole_ms();
    jobs::finish(region.cluster_mut(), id, Ending { at_ms, ..ending });
}

/// A catalogue to plan requests against a table that the region does not have: an exported one may be deleted, an imported one not
/// created yet.
fn catalog_of(table: &Table) -> Catalog {
    let mut catalog = Catalog::new();
    catalog.insert(Rc::new(settled(table)));
    catalog
}
