//! Orders the events of a run. A tick numbers an event; the clock cannot, because it stands still without latency and may be set back.

use crate::time::{Span, Time};

/// The number of an event.
pub(super) type Tick = usize;

/// The ticks between which something took effect, both included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Window {
    pub start: Tick,
    pub end: Tick,
}

impl Window {
    pub fn at(tick: Tick) -> Self {
        Window { start: tick, end: tick }
    }
}

/// 2030-01-01.
const START: Time = Time::from_micros(1_893_456_000_000_000);

/// The clock, and its reading at each tick.
#[derive(Debug)]
pub(super) struct Timeline {
    now: Time,
    readings: Vec<Time>,
    /// The sum of all steps backward.
    set_back: Span,
}

impl Timeline {
    pub fn new() -> Self {
        Timeline {
            now: START,
            readings: vec![START],
            set_back: Span::ZERO,
        }
    }

    pub fn now(&self) -> Time {
        self.now
    }

    /// Numbers a new event.
    pub fn tick(&mut self) -> Tick {
        self.readings.push(self.now);
        self.readings.len() - 1
    }

    pub fn advance_to(&mut self, time: Time) {
        self.now = self.now.max(time);
    }

    pub fn set_back(&mut self, by: Span) {
        self.tick();
        self.now = Time::from_micros(self.now.micros() - by.micros());
        self.set_back = self.set_back + by;
        self.tick();
    }

    /// How far the clock was set back in total, in whole seconds rounded up.
    pub fn set_back_seconds(&self) -> u64 {
        self.set_back.micros().div_ceil(1_000_000)
    }

    pub fn reading(&self, tick: Tick) -> Time {
        self.readings.get(tick).copied().unwrap_or(self.now)
    }

    /// The latest reading up to a tick.
    pub fn high_water(&self, tick: Tick) -> Time {
        self.readings.iter().take(tick + 1).copied().max().unwrap_or(self.now)
    }

    /// An upper bound of the time that has passed since a tick.
    pub fn age(&self, tick: Tick) -> Span {
        (self.now + self.set_back).since(self.reading(tick))
    }

    /// The ticks at which the clock passed the end of a second: more than one if it was set back over it.
    pub fn end_of_second(&self, second: u64) -> Window {
        let is_later = |reading: &Time| seconds(*reading) > second;
        let first_later = self.readings.iter().position(is_later).unwrap_or(self.readings.len());
        Window {
            start: first_later.saturating_sub(1),
            end: self
                .readings
                .iter()
                .rposition(|reading| !is_later(reading))
                .unwrap_or(0),
        }
    }
}

/// Whole seconds since the epoch.
pub(super) fn seconds(time: Time) -> u64 {
    time.whole_ms() / 1000
}
