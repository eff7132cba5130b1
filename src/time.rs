//! Virtual time: moments and spans in whole microseconds. The core is told the time and never reads a clock.

use std::ops::Add;

/// A moment: microseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Time(u64);

/// A length of time in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span(u64);

impl Time {
    /// Later than every moment that comes.
    pub const MAX: Time = Time(u64::MAX);

    /// The moment at `micros` microseconds since the epoch.
    pub const fn from_micros(micros: u64) -> Self {
        Time(micros)
    }
    /// The moment at `ms` milliseconds since the epoch, as a JavaScript clock gives it, to the nearest microsecond. What is
    /// no moment (NaN, before the epoch) reads as the epoch, so a broken clock cannot move time backwards or stop it.
    pub fn from_ms(ms: f64) -> Self {
        // A cast from a float saturates, and turns NaN into zero.
        Time((ms * 1000.0).round() as u64)
    }
    /// The moment at whole milliseconds since the epoch.
    pub const fn from_whole_ms(ms: u64) -> Self {
        Time(ms.saturating_mul(1000))
    }
    /// Milliseconds since the epoch. `Time::from_ms` gives the same moment back until the year 2041, where microseconds
    /// outgrow a double's 53 bits of precision.
    pub fn as_ms(self) -> f64 {
        self.0 as f64 / 1000.0
    }
    /// Whole milliseconds since the epoch.
    pub const fn whole_ms(self) -> u64 {
        self.0 / 1000
    }
    /// Microseconds since the epoch.
    pub const fn micros(self) -> u64 {
        self.0
    }
    /// The time from an earlier moment to this one; none if that is later.
    pub const fn since(self, earlier: Time) -> Span {
        Span(self.0.saturating_sub(earlier.0))
    }
}

impl Span {
    /// No time at all.
    pub const ZERO: Span = Span(0);

    /// `micros` microseconds.
    pub const fn from_micros(micros: u64) -> Self {
        Span(micros)
    }
    /// `ms` milliseconds.
    pub const fn from_ms(ms: u64) -> Self {
        Span(ms.saturating_mul(1000))
    }
    /// Fractional milliseconds, read as by [`Time::from_ms`].
    pub fn of_host(ms: f64) -> Self {
        Span(Time::from_ms(ms).0)
    }
    /// Microseconds.
    pub const fn micros(self) -> u64 {
        self.0
    }
    /// Milliseconds.
    pub fn as_ms(self) -> f64 {
        self.0 as f64 / 1000.0
    }
}

impl Add<Span> for Time {
    type Output = Time;
    fn add(self, span: Span) -> Time {
        Time(self.0.saturating_add(span.0))
    }
}

/// Converts a region's monotonic time to the date. They differ once the host's clock has been set back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Calendar {
    /// How far the time is ahead of the date.
    pub lead: Span,
    /// When that last changed, or the host resumed after a pause. Events that were due earlier are dated to then.
    pub since: Time,
}

impl Calendar {
    /// A calendar that applies from `since` on.
    pub fn new(since: Time, lead: Span) -> Self {
        Calendar { lead, since }
    }

    /// The date at a time.
    #[inline]
    pub fn date(self, time: Time) -> Time {
        Time(time.max(self.since).0.saturating_sub(self.lead.0))
    }
}

/// The clock of those who call, where the region has another: a virtual one, or one that has not gone back with theirs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallersClock {
    /// Times to live before this second count from the callers' clock, all others from the region's.
    pub until_seconds: u64,
    /// How many seconds the region's clock is ahead of theirs.
    pub ahead_seconds: i64,
    /// While what was stored is read: the clock that it was stored by, if that was ahead.
    pub former: Option<FormerClock>,
}

/// A clock that was ahead of the one that took its place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FormerClock {
    /// Its last second. The seconds from there on are its own.
    pub last_seconds: u64,
    /// How far it was ahead.
    pub ahead_seconds: u64,
}

impl CallersClock {
    /// A second that a caller has named, by the region's clock.
    pub fn seconds_of_region(self, seconds: u64) -> u64 {
        match self.former {
            Some(former) if seconds >= former.last_seconds => seconds.saturating_sub(former.ahead_seconds),
            _ if seconds < self.until_seconds => seconds.saturating_add_signed(self.ahead_seconds),
            _ => seconds,
        }
    }
}

impl Add<Span> for Span {
    type Output = Span;
    fn add(self, other: Span) -> Span {
        Span(self.0.saturating_add(other.0))
    }
}

/// Days from 1970-01-01 to a date of the Gregorian calendar. Years are counted from March, so that the leap day is a year's
/// last, in eras of 400 years, which have 146,097 days each.
pub fn days_since_epoch(year: i64, month: i64, day: i64) -> i64 {
    let year = if month <= 2 { year - 1 } else { year };
    let era = year.div_euclid(400);
    let year_of_era = year.rem_euclid(400);
    let day_of_year = (153 * ((month + 9) % 12) + 2) / 5 + day - 1;
    let day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
    era * 146_097 + day_of_era - 719_468
}

/// The inverse of [`days_since_epoch`]: the year, the month and the day.
pub fn date_of(days: i64) -> (i64, i64, i64) {
    let days = days + 719_468;
    let (era, day_of_era) = (days.div_euclid(146_097), days.rem_euclid(146_097));
    let year_of_era = (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * from_march + 2) / 5 + 1;
    let month = (from_march + 2) % 12 + 1;
    (era * 400 + year_of_era + i64::from(month <= 2), month, day)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn milliseconds_of_a_double_come_back_as_the_same_moment() {
        for micros in [0, 1, 999, 1_000, 1_893_456_000_123_457, 1_893_456_000_000_001] {
            let time = Time::from_micros(micros);
            assert_eq!(Time::from_ms(time.as_ms()), time);
        }
    }

    #[test]
    fn what_is_no_moment_is_the_epoch() {
        assert_eq!(Time::from_ms(f64::NAN), Time::default());
        assert_eq!(Time::from_ms(-5.0), Time::default());
    }
}
