//! Stores the PITR history of a table.
//!
//! The journal does not repeat that history: replay derives it from the row changes. So a commit batch that spans several seconds, or the
//! moment at which PITR was enabled, has its changes in that order, with a record at each boundary.

use super::journal::StoredTable;
use crate::cluster::backup::PitrHistory;
use crate::features::Feature;
use crate::fields::Encoder;
use crate::rows::TableSnapshot;
use crate::runs::Eras;
use crate::store::records::{CLOCK_STEP, RecordWriter};
use crate::table::Recovery;
use crate::time::Time;

/// How much of a table's history is stored.
#[derive(Clone, Debug, Default)]
pub(super) struct StoredHistory {
    /// [`PitrHistory::epoch`] of the history.
    pub epoch: u64,
    /// The second that was open when a commit batch last compared the table.
    pub second: u64,
}

impl StoredHistory {
    /// A history that is persisted up to now.
    pub fn of(history: &PitrHistory) -> Self {
        StoredHistory {
            epoch: history.epoch(),
            second: history.current_second(),
        }
    }
}

impl StoredTable {
    /// Writes the changes that lead to `rows`, and those of the table's PITR setting.
    pub(super) fn write_history(
        &mut self,
        rows: TableSnapshot,
        pitr: Option<(Recovery, &PitrHistory)>,
        now: Time,
        out: &mut RecordWriter,
    ) {
        let id = self.table.id;
        if self.recovery.is_some() && pitr.is_none_or(|(_, history)| history.epoch() != self.history.epoch) {
            out.recovery(id, None);
            self.recovery = None;
            self.history = StoredHistory::default();
        }
        match pitr.filter(|_| Feature::Backups.is_built()) {
            Some(pitr) => self.write_seconds(rows, pitr, now, out),
            None => drop(self.write_rows(rows, out)),
        }
    }

    #[inline(never)]
    fn write_seconds(
        &mut self,
        rows: TableSnapshot,
        (recovery, history): (Recovery, &PitrHistory),
        now: Time,
        out: &mut RecordWriter,
    ) {
        let id = self.table.id;
        let aligned = |state: TableSnapshot| state.partitioned(rows.boundaries());
        let earliest = history.retained_from(&recovery, now);
        if self.recovery.is_none() {
            self.write_rows(aligned(history.at(earliest)), out);
        }
        if self.recovery.replace(recovery) != Some(recovery) {
            out.recovery(id, Some(&recovery));
        }
        let mut era = Eras::era(self.history.second);
        let mut write_steps = |tick: u64, out: &mut RecordWriter| {
            while let Some(step) = history.eras().step_after(era).filter(|_| era < Eras::era(tick)) {
                let mut content = Encoder::default();
                for number in [id.0.into(), step.from, step.to] {
                    content.uint(number);
                }
                out.optional(CLOCK_STEP, &content.0);
                era += 1;
            }
        };
        for (tick, state) in history.snapshots_from(self.history.second.max(earliest)) {
            write_steps(tick, out);
            if self.write_rows(aligned(state), out) {
                out.second(id, Eras::second(tick));
            }
        }
        write_steps(history.current_second(), out);
        let second = Eras::second(history.current_second());
        // Without a record, replay dates the remaining changes by the batch's time.
        if self.write_rows(rows, out) && second < now.whole_ms() / 1000 {
            out.second(id, second);
        }
        self.history.epoch = history.epoch();
        self.history.second = history.current_second();
    }
}
