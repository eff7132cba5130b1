//! Meters the write capacity that index changes consume. Backfill is free.

use super::channel::{Channel, owner};
use crate::cluster::message::PropagatorConfig;
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::TableOrIndex;
use crate::error::throttling::Access;
use crate::features::Feature;
use crate::limits::VECTOR_WRITE_BYTES_MIN;
use crate::metrics::Metric;
use crate::replica::Row;
use crate::request::capacity::write_units;
use crate::table::FedIndex;
use crate::value::key::PartitionHash;

/// An index entry with its partition hash.
type IndexEntry = Option<(PartitionHash, Row)>;

/// Meters the change of one entry. A key change counts as a delete and a put.
pub(super) fn count(
    config: &PropagatorConfig,
    channels: &[Channel],
    (old, new): (&IndexEntry, &IndexEntry),
    out: &mut Runtime,
) {
    if !Feature::Metrics.is_built() {
        return;
    }
    let now = out.present();
    let place = TableOrIndex::index(config.table.id, config.index.id());
    let counts = out.metrics_mut().of(&config.table, place, now);
    let is_same_key = matches!((old, new), (Some((_, old)), Some((_, new))) if old.key() == new.key());
    let bytes = |entry: &IndexEntry| entry.as_ref().map_or(0, |(_, row)| row.item().size_bytes());
    let larger = bytes(old).max(bytes(new));
    let old = old.as_ref().filter(|_| !is_same_key);
    let entries = old.into_iter().chain(new);
    let sizes = entries.map(|(hash, row)| (*hash, if is_same_key { larger } else { row.item().size_bytes() }));
    match config.index {
        FedIndex::Global(_) => {
            for (hash, bytes) in sizes {
                if !counts.is_in_partition(hash) {
                    // A channel does not know its partition's range. Request metering supplies it.
                    counts.enter_partition(owner(channels, hash), hash..=hash);
                }
                counts.consume(Access::Write, write_units(bytes), hash);
            }
        }
        FedIndex::Vector(_) => {
            let bytes: usize = sizes.map(|(_, bytes)| bytes.max(VECTOR_WRITE_BYTES_MIN)).sum();
            counts.add(Metric::VectorWriteRequestBytes, bytes as u64);
        }
    }
}
