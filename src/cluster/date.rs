//! Applies a correction of the host's clock, or a pause of the host. Timers keep the cluster's monotonic time, and dates follow the host.

use super::{ClockSteps, Cluster, backup};
use crate::features::Feature;
use crate::runs::ClockStep;
use crate::time::{Calendar, Span, Time};

impl Cluster {
    /// The current date. Stored times, and those in requests and responses, are dates.
    pub fn date(&self) -> Time {
        self.runtime.date()
    }

    /// The date by which stream records expire.
    pub fn retention_date(&self) -> Time {
        self.runtime.retention_date()
    }

    /// The steps that delay that date.
    pub fn clock_steps(&self) -> &ClockSteps {
        &self.runtime.clock_steps
    }

    /// Sets them, before streams are loaded.
    pub fn load_clock_steps(&mut self, steps: ClockSteps) {
        self.runtime.clock_steps = steps;
    }

    /// The step that has repeated the time of a restore, if one has selected the likelier state since the last call.
    pub fn take_repeating_step(&self) -> Option<ClockStep> {
        self.runtime.repeated_by.take()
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
        self.step_back(before);
    }

    /// The host has not called for a while, and it is `now`. Overdue work is dated to then, as after a restart. Its timers still run at their
    /// own deadlines, so no lease expires and no request times out for the pause.
    pub fn end_pause(&mut self, now: Time) {
        let since = &mut self.runtime.calendar.since;
        *since = now.max(*since);
    }

    /// Records that the date was `before`, and is earlier now.
    pub fn step_back(&mut self, before: Time) {
        let date = self.date();
        self.runtime.clock_steps.add(before, date);
        backup::step_back(self, before);
    }
}
