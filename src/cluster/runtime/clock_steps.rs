//! The recent backward steps of the host's clock. Each lowers the dates of stream records, which must not expire if the clock returns.

use crate::fields::{Decoder, Encoder};
use crate::limits::STREAM_RETENTION_SECONDS;
use crate::runs::ClockStep;
use crate::time::Time;

const STEPS_MAX: usize = 16;
/// A shorter step costs a record no more than that of its retention.
const STEP_SECONDS_MIN: u64 = 60;
/// The clock may have been this far ahead before the step, and so return to an earlier date.
const DRIFT_SECONDS: u64 = 3600;

/// Oldest first.
#[derive(Clone, Debug, Default)]
pub struct ClockSteps(Vec<ClockStep>);

impl ClockSteps {
    /// Adds a step between two dates, and drops those that have no effect any more.
    pub fn add(&mut self, from: Time, to: Time) {
        let (from, to) = (from.whole_ms() / 1000, to.whole_ms() / 1000);
        if from < to + STEP_SECONDS_MIN {
            return;
        }
        self.0.retain(|step| to < step.from + STREAM_RETENTION_SECONDS);
        let shortest = self.0.iter().enumerate().min_by_key(|(_, step)| step.length());
        if let Some((at, _)) = shortest.filter(|_| self.0.len() >= STEPS_MAX) {
            self.0.remove(at);
        }
        self.0.push(ClockStep { from, to });
    }

    /// `date` without the steps that the clock may have undone within the retention period.
    pub fn subtract_from(&self, date: Time) -> Time {
        self.0.iter().fold(date, |lowered, step| {
            let period = step.from.saturating_sub(DRIFT_SECONDS)..step.from + STREAM_RETENTION_SECONDS;
            let lower = |time: Time| match period.contains(&(time.whole_ms() / 1000)) {
                true => Time::from_whole_ms(time.whole_ms().saturating_sub(step.length() * 1000)),
                false => time,
            };
            // The step may have continued an earlier one, or followed the clock's return.
            lower(lowered).min(lower(date))
        })
    }

    /// Its stored form.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Encoder::default();
        for step in &self.0 {
            out.uint(step.from);
            out.uint(step.to);
        }
        out.0
    }

    /// Reads the result of [`ClockSteps::encode`].
    pub fn decode(bytes: &[u8]) -> Self {
        let mut input = Decoder(bytes);
        ClockSteps(std::iter::from_fn(|| ClockStep::read(&mut input).ok()).collect())
    }
}
