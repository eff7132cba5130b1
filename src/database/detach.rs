//! Returns an idle database to the state of one that was just recovered, for a host that keeps it in memory between two openings.

use super::{Database, JournalSize};
use crate::cluster::{paging, restart_at};
use crate::executor::{Gate, Receipts};
use crate::live::LiveQueries;
use crate::persistence::{Handover, StoredPart, stored_parts};
use crate::time::Time;

impl Database {
    /// Ends the writer, the live queries and the metrics, and advances to `now`. The host must have verified that the storage is unchanged,
    /// and then [attaches](Database::attach) it again, with the same epoch and root.
    ///
    /// Returns the last batch and the stored journal. After `None`, it may differ from a recovered one, and must be discarded.
    pub fn detach(&mut self, now: Time) -> Option<(u64, JournalSize)> {
        let is_working = self.is_commit_due() || self.is_holding() || self.needs_blocks() || self.fallback.is_active();
        (self.is_saved() && !is_working).then_some(())?;
        // After a checkpoint, it may have merge output that no root lists, which any other owner would delete.
        let writer = self.writer.take().filter(|writer| writer.is_replaceable())?;
        let region = &mut self.region;
        let pending = &region.executor.pending;
        let has_requests = !region.scheduler.is_empty() || pending.count() > 0 || !pending.completed.is_empty();
        let has_damage = stored_parts(region).iter().any(StoredPart::has_known_damage);
        (!has_requests && !has_damage && region.shard.get().is_none()).then_some(())?;
        restart_at(region.cluster_mut(), now)?;
        paging::pager(region.cluster())?.reset_stats();
        region.live = LiveQueries::default();
        region.executor.gate = Gate::default();
        region.executor.pending.receipts = Receipts::default();
        self.backup_requests = None;

        let buffer = &writer.maintenance.buffer;
        self.journal.inventory.held = 0;
        self.journal.saved_bytes = buffer.saved_bytes;
        self.journal.handover = Some(Handover {
            has_batch: writer.has_batch,
            unflushed_bytes: writer.maintenance.space.rows,
        });
        let bytes = buffer.size.bytes.saturating_sub(buffer.saved_bytes);
        // The next writer takes the current state for stored.
        (self.current_version() == self.version).then_some((writer.last_batch(), JournalSize { bytes, ..buffer.size }))
    }
}
