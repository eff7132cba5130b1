//! What changes of an index add to its metrics. Filling a new index costs nothing.

use super::Start;
use super::channel::{Channel, owner};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::TableOrIndex;
use crate::error::throttling::Access;
use crate::limits::VECTOR_WRITE_BYTES_MIN;
use crate::metrics::Metric;
use crate::replica::Row;
use crate::request::capacity::write_units;
use crate::table::FedIndex;
use crate::value::key::PartitionHash;

/// An entry, and the hash that it is placed by.
type Placed = Option<(PartitionHash, Row)>;

/// Counts the change of an entry. One that moves is deleted in one place and written in another.
pub(super) fn count(start: &Start, channels: &[Channel], (old, new): (&Placed, &Placed), out: &mut Runtime) {
    let now = out.now();
    let place = TableOrIndex::index(start.table.id, start.index.id());
    let counts = out.metrics().of(&start.table, place, now);
    let stays = matches!((old, new), (Some((_, old)), Some((_, new))) if old.key() == new.key());
    let bytes = |entry: &Placed| entry.as_ref().map_or(0, |(_, row)| row.item().size_bytes());
    let larger = bytes(old).max(bytes(new));
    let old = old.as_ref().filter(|_| !stays);
    let entries = old.into_iter().chain(new);
    let sizes = entries.map(|(hash, row)| (*hash, if stays { larger } else { row.item().size_bytes() }));
    match start.index {
        FedIndex::Global(_) => {
            for (hash, bytes) in sizes {
                if !counts.is_in_partition(hash) {
                    // Which hashes it owns else is known where the table's requests are counted.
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
