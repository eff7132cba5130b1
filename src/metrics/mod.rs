//! Metrics: what CloudWatch tells about a region, by minutes of the region's time.
//!
//! Counting costs a request a few additions: numbers are put in order when a minute is over, and summed up when somebody asks. It is
//! told the time, and draws nothing. Everything is kept for three hours, or for less if that takes more than [`BYTES_MAX`].
//!
//! | File | Has |
//! |---|---|
//! | `metric` | the names, units, dimensions and statistics |
//! | `sample` | sums, extremes and percentiles of whole numbers |
//! | `heat` | what was consumed where among the hashes |
//! | `place` | what is counted of a table or an index while a minute goes on |
//! | `lag` | how far followers are behind their leaders |
//! | `traffic` | the highest traffic of tables and indexes |
//! | `settings` | metrics that follow from how tables are set |
//! | `query` | what was measured of which, and when |

mod heat;
mod lag;
mod metric;
mod place;
mod query;
mod sample;
mod settings;
mod traffic;

pub use heat::{HEAT_SHARES, Heat};
pub use metric::{Metric, Unit};
pub use place::{Key, Names, Place, consumed};
pub use query::{Query, Series};
pub use sample::{Sample, Stat};

use crate::features::Feature;
use crate::ordered::OrderedMap;
use crate::table::{Catalog, Table, TableOrIndex, WarmThroughput};
use crate::time::{Calendar, Time};
use lag::Lags;
use place::Counted;
use std::collections::VecDeque;
use std::rc::Rc;
use traffic::Traffic;

/// For how many minutes metrics are kept, the present one among them.
pub const MINUTES_KEPT: u64 = 180;

/// The most that past minutes take. A table that is read and written takes about one kilobyte for each.
pub const BYTES_MAX: usize = 16 << 20;

const MINUTE_MICROS: u64 = 60_000_000;

/// The number of a moment's minute, counted from the epoch.
fn minute_of(now: Time) -> u64 {
    now.micros() / MINUTE_MICROS
}

/// All that is measured in a region.
#[derive(Debug, Default)]
pub struct Metrics {
    /// The minute that goes on.
    minute: u64,
    /// When it is over.
    ends: Time,
    /// Minutes and queries are dates, whereas counting takes the time.
    calendar: Calendar,
    places: OrderedMap<TableOrIndex, Box<Place>>,
    /// Where among them the last one was that counted something: nearly always the next one, too.
    recent: usize,
    user_errors: Stat,
    lags: Lags,
    traffic: Traffic,
    /// Oldest first; minutes in which nothing was counted are left out.
    past: VecDeque<Minute>,
    past_bytes: usize,
    /// What was counted in all minutes that are over, of tables that are still there.
    totals: OrderedMap<Series, Stat>,
    /// The tables as they were at the end of each minute in which they changed.
    catalogs: VecDeque<(u64, Rc<Catalog>)>,
}

/// A minute that is over.
#[derive(Debug)]
struct Minute {
    number: u64,
    user_errors: Stat,
    places: Vec<Counted>,
}

impl Minute {
    fn bytes(&self) -> usize {
        size_of::<Minute>() + self.places.iter().map(Counted::bytes).sum::<usize>()
    }
}

impl Clone for Metrics {
    /// A copy of a region counts for itself, from nothing. But its tables have had the same traffic.
    fn clone(&self) -> Self {
        Metrics {
            traffic: self.traffic.clone(),
            calendar: self.calendar,
            catalogs: self.catalogs.back().cloned().into_iter().collect(),
            ..Metrics::default()
        }
    }
}

impl Metrics {
    /// Takes in the tables as they are from now on. Their partitions may be others, too.
    pub fn publish(&mut self, catalog: &Rc<Catalog>, now: Time) {
        if !Feature::Metrics.is_built() {
            return;
        }
        self.places.iter_mut().for_each(|(_, place)| place.leave_partition());
        let minute = minute_of(self.calendar.date(now));
        match self.catalogs.back_mut() {
            Some((known, latest)) if *known == minute => *latest = Rc::clone(catalog),
            _ => self.catalogs.push_back((minute, Rc::clone(catalog))),
        }
        // The one from before the first minute that is kept still holds in that minute.
        while self
            .catalogs
            .get(1)
            .is_some_and(|(next, _)| *next <= first_kept(minute))
        {
            self.catalogs.pop_front();
        }
    }

    /// Forgets everything before `now`.
    pub fn restart(&mut self, now: Time) {
        let mut previous = std::mem::take(self);
        self.calendar = previous.calendar;
        if let Some((_, catalog)) = previous.catalogs.pop_back() {
            self.publish(&catalog, now);
        }
    }

    /// The counts of a table or an index in the minute of `now`.
    #[inline]
    pub fn of(&mut self, table: &Table, place: TableOrIndex, now: Time) -> &mut Place {
        if now >= self.ends {
            self.turn(now);
        }
        let is_recent = matches!(self.places.as_slice().get(self.recent), Some((known, _)) if *known == place);
        if !is_recent {
            self.look_up(table, place);
        }
        match self.places.at_mut(self.recent) {
            Some((_, counts)) => counts,
            None => unreachable!("it has just been found"),
        }
    }

    #[inline(never)]
    fn look_up(&mut self, table: &Table, place: TableOrIndex) {
        if !self.places.contains_key(&place) {
            let counts = Box::new(Place::new(Names::of(table, place)));
            self.places.insert(place, counts);
        }
        self.recent = self.places.place(&place).unwrap_or_default();
    }

    /// Follows a correction of the clock. Minutes that are now in the future count towards the current one.
    pub fn set_calendar(&mut self, calendar: Calendar, now: Time) {
        self.calendar = calendar;
        self.turn(now);
        let past = self.past.iter_mut().map(|minute| &mut minute.number);
        let minutes = past.chain(self.catalogs.iter_mut().map(|(minute, _)| minute));
        for minute in minutes.chain(self.traffic.minutes_mut()) {
            *minute = self.minute.min(*minute);
        }
    }

    /// When leaders have applied what.
    pub fn lags(&mut self) -> &mut Lags {
        &mut self.lags
    }

    /// Whether [`Metrics::take_served`] has anything to tell.
    pub fn has_served_more(&mut self, now: Time) -> bool {
        if now >= self.ends {
            self.turn(now);
        }
        self.traffic.is_due(self.minute)
    }

    /// What tables and indexes serve from now on because of their traffic, if they are paid for by the request. Each is told once.
    pub fn take_served(&mut self, now: Time) -> Vec<(TableOrIndex, WarmThroughput)> {
        match self.has_served_more(now) {
            true => self.traffic.take_due(self.minute),
            false => Vec::new(),
        }
    }

    /// Counts a request that was wrong.
    pub fn note_user_error(&mut self, now: Time) {
        if now >= self.ends {
            self.turn(now);
        }
        self.user_errors.add(1);
    }

    /// A minute is over.
    #[cold]
    #[inline(never)]
    fn turn(&mut self, now: Time) {
        if let Some(minute) = self.present() {
            self.add_to_totals(&minute);
            self.past_bytes += minute.bytes();
            self.past.push_back(minute);
        }
        for (place, counts) in self.places.iter() {
            self.traffic.note(self.minute, *place, counts.consumed());
        }
        self.places.clear();
        self.user_errors = Stat::default();
        self.minute = minute_of(self.calendar.date(now));
        self.ends = Time::from_micros((self.minute + 1).saturating_mul(MINUTE_MICROS)) + self.calendar.lead;
        let first = first_kept(self.minute);
        self.lags
            .forget(Time::from_micros(first.saturating_mul(MINUTE_MICROS)) + self.calendar.lead);
        while (self.past.front()).is_some_and(|oldest| oldest.number < first || self.past_bytes > BYTES_MAX) {
            if let Some(oldest) = self.past.pop_front() {
                self.past_bytes -= oldest.bytes();
            }
        }
    }

    fn add_to_totals(&mut self, minute: &Minute) {
        let totals = &mut self.totals;
        query::tell(minute, &mut |_, names, key, sample| {
            if key.partition.is_none() {
                let names = names.cloned();
                let total = totals.get_or_insert_with(Series { key, names }, Stat::default);
                total.merge(&sample.stat);
            }
        });
        let catalog = self.catalogs.back().map(|(_, catalog)| catalog);
        let is_there = |names: &Names| catalog.is_some_and(|catalog| catalog.get(names.table.as_str()).is_some());
        totals.retain(|series, _| series.names.as_ref().is_none_or(is_there));
    }

    /// The minute that goes on, as it would be kept; none if nothing was counted.
    fn present(&self) -> Option<Minute> {
        let has_counted = !self.places.is_empty() || self.user_errors.count > 0;
        has_counted.then(|| Minute {
            number: self.minute,
            user_errors: self.user_errors,
            places: self.places.values().map(|place| place.counted()).collect(),
        })
    }
}

/// The first minute that is kept while another goes on.
fn first_kept(minute: u64) -> u64 {
    minute.saturating_sub(MINUTES_KEPT - 1)
}
