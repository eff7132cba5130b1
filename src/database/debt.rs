//! The deadline by which obsolete data leaves the storage, even if no write drives a checkpoint or a merge.
//!
//! ```text
//! record with the tag 60 := due:varint since:varint dropped:varint      epoch seconds, or 0; 0 or 1
//! ```

use super::merger::Goal;
use crate::cluster::paging;
use crate::fields::{Decoder, Encoder};
use crate::persistence::Journal;
use crate::region::Region;
use crate::store::records::{DEBT, RecordWriter, Tally};
use crate::time::Time;

/// Keeps the arithmetic on stored times from overflowing.
const SECOND_MAX: u64 = 1 << 40;
const HOUR: u64 = 3_600;
/// The delay of a cleanup, and that of one which erases all deleted data. They leave time for retries within a day and within 30.
const CLEANUP_DELAY: u64 = 20 * HOUR;
const ERASURE_DELAY: u64 = 27 * 24 * HOUR;
/// The longest retention period, and a day.
const DELAY_MAX: u64 = 36 * 24 * HOUR;
/// Until then, a cleanup rewrites a large tree only if this share of it is obsolete.
const OBSOLETE_SHARE: i64 = 32;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Deadlines {
    /// The time of the next cleanup.
    due: u64,
    /// No deleted data is older.
    since: u64,
    /// Whether a dropped table, index or backup may be stored.
    has_dropped: bool,
}

#[derive(Debug, Default)]
pub(super) struct Debt {
    current: Deadlines,
    /// Those of the last batch.
    recorded: Deadlines,
    /// During a cleanup or a compaction: the debt of the changes since it began.
    newer: Option<Deadlines>,
    /// No cleanup starts before this time.
    retry_at: u64,
}

fn seconds(time: Time) -> u64 {
    time.whole_ms() / 1000
}

/// The earlier of two times, of which 0 is never.
fn earlier(a: u64, b: u64) -> u64 {
    a.wrapping_sub(1).min(b.wrapping_sub(1)).wrapping_add(1)
}

impl Debt {
    pub fn new(journal: &Journal) -> Self {
        let mut input = Decoder(journal.optional_record(DEBT));
        let mut next = || input.uint().unwrap_or(0).min(SECOND_MAX);
        let current = Deadlines {
            due: next(),
            since: next(),
            has_dropped: next() > 0,
        };
        Debt {
            current,
            recorded: current,
            newer: None,
            retry_at: 0,
        }
    }

    /// When the next cleanup is due.
    pub fn due(&self) -> Option<Time> {
        (self.current.due > 0).then(|| Time::from_whole_ms(self.current.due.max(self.retry_at) * 1000))
    }

    pub fn has_dropped(&self) -> bool {
        self.current.has_dropped
    }

    pub fn is_recorded(&self) -> bool {
        self.current == self.recorded
    }

    /// Adds the debt of a batch, and records any change in it and in later catalogs.
    pub fn record(&mut self, tally: Tally, now: Time, journal: &mut Journal, out: &mut RecordWriter) {
        for deadlines in std::iter::once(&mut self.current).chain(&mut self.newer) {
            // Only a clock that was far ahead can have set these.
            if deadlines.since > seconds(now) + HOUR || deadlines.due > seconds(now) + DELAY_MAX {
                deadlines.since = deadlines.since.min(seconds(now));
                deadlines.due = deadlines.due.min(seconds(now) + CLEANUP_DELAY);
            }
            if tally.obsolete > 0 {
                deadlines.since = earlier(deadlines.since, seconds(now));
            }
            if tally.obsolete > 0 || tally.has_dropped || tally.expires {
                deadlines.due = earlier(deadlines.due, seconds(now) + CLEANUP_DELAY);
            }
            deadlines.has_dropped |= tally.has_dropped;
        }
        self.retry_at = self.retry_at.min(self.current.due.max(seconds(now)) + HOUR);
        if std::mem::replace(&mut self.recorded, self.current) != self.current {
            let mut content = Encoder::default();
            for number in [self.current.due, self.current.since, self.current.has_dropped.into()] {
                content.uint(number);
            }
            journal.write_optional_record(DEBT, content.0, out);
        }
    }

    /// The merge goal of a cleanup. If it fails, it is retried after an hour. With `postpones`, no other instance starts one meanwhile.
    pub fn plan(&mut self, now: Time, postpones: bool) -> Goal {
        let Deadlines { due, since, .. } = self.current;
        self.retry_at = seconds(now) + HOUR;
        if postpones && (1..=seconds(now)).contains(&due) {
            self.current.due = self.retry_at;
        }
        if since > 0 && since + ERASURE_DELAY <= seconds(now) {
            Goal::ERASE
        } else {
            Goal::Obsolete(OBSOLETE_SHARE)
        }
    }

    /// Takes the success of one of its checkpoints. A host may pause after it, and the rest stays due.
    pub fn note_progress(&mut self) {
        self.retry_at = 0;
    }

    /// Takes the first checkpoint of a cleanup or a compaction.
    pub fn begin(&mut self) {
        self.newer = Some(Deadlines::default());
    }

    /// For one whose concurrent changes are unknown.
    pub fn assume_deletions(&mut self, began: Time) {
        self.newer = Some(Deadlines {
            due: seconds(began) + CLEANUP_DELAY,
            since: seconds(began),
            has_dropped: false,
        });
    }

    /// Takes the end of its last one. `is_erased`: no earlier deletion is left in the runs. `has_garbage`: a reader has kept segments.
    pub fn finish(&mut self, region: &Region, is_erased: bool, has_garbage: bool) {
        let Some(mut left) = self.newer.take() else { return };
        let soon = seconds(region.date()) + CLEANUP_DELAY;
        if !is_erased {
            left.since = earlier(self.current.since, seconds(region.date()));
            left.due = earlier(left.due, (left.since + ERASURE_DELAY).max(soon));
        }
        if let Some(expiry) = has_garbage.then_some(0).or(paging::next_expiry(region.cluster())) {
            left.due = earlier(left.due, soon.max(expiry.min(SECOND_MAX)));
        }
        (self.current, self.retry_at) = (left, 0);
    }

    /// Takes the end of a checkpoint that has deleted all dropped tables.
    pub fn forget_dropped(&mut self) {
        self.current.has_dropped = false;
    }
}
