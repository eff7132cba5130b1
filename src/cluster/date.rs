//! Applies a correction of the host's clock. Timers keep the cluster's monotonic time, and dates follow the host.

use super::{Cluster, backup};
use crate::features::Feature;
use crate::time::{Calendar, Span, Time};

impl Cluster {
    /// The current date. Stored times, and those in requests and responses, are dates.
    pub fn date(&self) -> Time {
        self.runtime.date()
    }

    /// Converts between the cluster's time and dates.
    pub fn calendar(&self) -> Calendar {
        self.runtime.calendar
    }

    /// From `now` on, the cluster's time is `lead` ahead of the date.
    #[cold]
    pub fn set_lead(&mut self, now: Time, lead: Span) {
        let before = self.date();
        if lead == self.calendar().lead {
            return;
        }
        self.runtime.calendar = Calendar::new(now, lead);
        let (calendar, date) = (self.calendar(), self.date());
        if Feature::Metrics.is_built() {
            self.runtime.metrics_mut().set_calendar(calendar, now);
        }
        if date >= before {
            // Their timers may be too late now.
            self.consumers.expedite_sweeps(&mut self.runtime);
            return;
        }
        for chain in self.consumers.shard_chains.iter_mut() {
            chain.set_back(date);
        }
        backup::step_back(self, before);
    }
}
