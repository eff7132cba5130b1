//! Stores the PITR history of a table.
//!
//! The journal does not repeat that history: replay derives it from the row changes. So a group that spans several seconds, or the moment
//! at which PITR was enabled, has its changes in that order, with a record at each boundary.

use super::StoredTable;
use crate::cluster::Past;
use crate::rows::TableSnapshot;
use crate::store::page::PageEntry;
use crate::store::records::RecordWriter;
use crate::table::Recovery;
use crate::time::Time;

/// How much of a table's history is stored.
#[derive(Clone, Debug, Default)]
pub(super) struct StoredPast {
    pub pages: Vec<PageEntry>,
    /// How many seconds of the history are in the pages.
    pub noted: usize,
    /// [`Past::epoch`] of the history.
    pub epoch: u64,
    /// The second that was open when the last group was taken.
    pub second: u64,
}

impl StoredPast {
    /// A history that the journal has up to now, and no page has.
    pub fn of(past: &Past) -> Self {
        StoredPast {
            epoch: past.epoch(),
            second: past.current(),
            ..StoredPast::default()
        }
    }
}

impl StoredTable {
    /// Writes the changes that lead to `rows`, and those of the table's PITR setting.
    pub(super) fn write_history(
        &mut self,
        rows: TableSnapshot,
        history: Option<(Recovery, &Past)>,
        now: Time,
        out: &mut RecordWriter,
    ) {
        let id = self.table.id;
        if self.recovery.is_some() && history.is_none_or(|(_, past)| past.epoch() != self.past.epoch) {
            out.recovery(id, None);
            self.recovery = None;
            self.past = StoredPast::default();
        }
        let Some((recovery, past)) = history else {
            self.write_rows(rows, out);
            return;
        };
        let aligned = |state: TableSnapshot| state.partitioned_like(&rows);
        let earliest = recovery.earliest(now.whole_ms());
        if self.recovery.is_none() {
            self.write_rows(aligned(past.at(earliest, &self.table)), out);
        }
        if self.recovery.replace(recovery) != Some(recovery) {
            out.recovery(id, Some(&recovery));
        }
        for (second, state) in past.states_from(self.past.second.max(earliest), &self.table) {
            if self.write_rows(aligned(state), out) {
                out.second(id, second);
            }
        }
        // Without a record, replay dates the remaining changes by the group's time.
        if self.write_rows(rows, out) && past.current() < now.whole_ms() / 1000 {
            out.second(id, past.current());
        }
        self.past.epoch = past.epoch();
        self.past.second = past.current();
    }
}
