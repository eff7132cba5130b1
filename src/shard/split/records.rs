//! Measures a shard's stream records, which stay for 24 hours and do not move in a split.
//!
//! Only the records of keys that it still owns predict its growth. They are estimated from a sample of the stored logs, so the estimate
//! needs no state, and survives evictions.

use crate::cluster::{Cluster, local, retained_from};
use crate::runs::{Log, Unread};
use crate::shard::node::Node;
use crate::store::stream_log;
use crate::table::{History, RecordNumber, StreamRecord, Table};
use std::ops::ControlFlow;
use std::rc::Rc;

const SAMPLES: u64 = 128;
/// The stored size of a record besides its key and images.
const RECORD_OVERHEAD_BYTES: u64 = 40;

/// The difference between consecutive record numbers.
fn spacing() -> u64 {
    RecordNumber::ZERO.next().as_u64()
}

fn count(log: &Log) -> u64 {
    let counts = log.segments().iter().map(|segment| segment.sums.entries.unsigned_abs());
    counts.fold(0, u64::saturating_add)
}

/// The size of the stored records, and a number that changes about once for every `step_bytes` of new ones.
pub fn measure(cluster: &Cluster, step_bytes: u64) -> (u64, u64) {
    let (mut total, mut progress) = (0, 0);
    for History { stored, next, .. } in cluster.shard_chains().map(|chain| chain.history()) {
        let bytes: u64 = stored.segments().iter().map(|segment| u64::from(segment.bytes)).sum();
        total += bytes;
        if let Some(record_bytes) = bytes.checked_div(count(stored)) {
            // Rounded, so that it stays the same when the average size drifts.
            let records_per_step = (step_bytes / record_bytes.max(1)).next_power_of_two();
            progress += next.as_u64() / spacing() / records_per_step;
        }
    }
    (total, progress)
}

/// The histories of the enabled streams, with their tables.
fn recording(cluster: &Cluster) -> Vec<(Rc<Table>, History)> {
    let streams = cluster.latest_catalog().streams();
    let chains = cluster.shard_chains().filter_map(|chain| {
        let stream = (streams.iter()).find(|stream| stream.id == chain.stream() && stream.status.is_recording())?;
        Some((Rc::clone(local::table(cluster, stream.table)?), chain.history().clone()))
    });
    chains.collect()
}

/// A record, unless it has expired or cannot be read.
async fn read(node: &Node, history: &History, number: RecordNumber) -> Option<StreamRecord> {
    let mut found = None;
    let mut visit = |record| {
        found = Some(record);
        ControlFlow::Break(())
    };
    node.until(|| stream_log::scan(history, number, 1, &mut visit) != Err(Unread::Miss))
        .await;
    found.filter(|record| record.number == number && record.at >= retained_from(node.date()))
}

/// Samples the stored records of the keys that the shard owns. Returns their hashes, each with the bytes that it stands for.
pub async fn sample(node: &Node) -> Vec<(u64, u64)> {
    let histories = recording(&node.executor().cluster);
    let total: u64 = histories.iter().map(|(_, history)| count(&history.stored)).sum();
    let (stride, mut samples) = (total.div_ceil(SAMPLES).max(1), Vec::new());
    for (table, history) in &histories {
        let last = history.stored.last().map_or(0, |(number, _)| number);
        let stored = count(&history.stored);
        for stratum in 0..stored.div_ceil(stride) {
            // A fixed stride could follow the period of the workload.
            let age = stratum * stride + node.random().below(stride);
            let number = RecordNumber::from_u64(last.saturating_sub(age * spacing()));
            if age < stored
                && let Some(record) = read(node, history, number).await
                && let Some(key) = table.row_key(record.keys.attributes())
                && node.fence.serves(key.hash.0)
            {
                samples.push((
                    key.hash.0,
                    (record.size_bytes() as u64 + RECORD_OVERHEAD_BYTES) * stride,
                ));
            }
        }
    }
    samples
}
