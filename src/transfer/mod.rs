//! Exports, imports and bulk puts: writes items as lines of DynamoDB JSON or Ion, and reads lines of DynamoDB JSON.
//!
//! The host reads and writes the buckets. It takes a job with [`jobs::start_next`], moves its data through an [`ExportWriter`], an
//! [`ImportReader`] or [`put_line`], and then finishes the job. It converts Ion and CSV input to DynamoDB JSON.

mod archived_export;
mod backup_requests;
mod bulk;
mod export;
mod import;
mod ion;

pub use archived_export::LastImages;
pub use backup_requests::{BackupRequests, BackupValue, Step};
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

/// Adds to the input bytes that a running job reports. Only the host knows the size of the input before conversion.
pub fn add_processed_bytes(cluster: &Cluster, id: TransferId, bytes: u64) {
    if let Some(job) = cluster.latest_catalog().transfer(id) {
        let mut counts = job.moved.get();
        counts.bytes += bytes;
        job.moved.set(counts);
    }
}

/// Ends a job that creates no table, at `now`.
pub fn finish(region: &mut Region, now: Time, id: TransferId, ending: Ending) {
    region.step(now);
    let at_ms = region.cluster().calendar().date(now).whole_ms();
    let ending = Ending { at_ms, ..ending };
    match region.shard.get().filter(|shard| shard.is_split()) {
        Some(shard) => shard.end_export(id, ending),
        None => jobs::finish(region.cluster_mut(), id, ending),
    }
}

/// A catalogue to plan requests against a table that the region does not have: an exported one may be deleted, an imported one not
/// created yet.
fn catalog_of(table: &Table) -> Catalog {
    let mut catalog = Catalog::new();
    catalog.insert(Rc::new(settled(table)));
    catalog
}
