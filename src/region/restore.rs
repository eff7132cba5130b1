//! Builds a quiescent region from the records of a snapshot.
//!
//! The new clock may be behind the one that the snapshot was stored with. Past times are then clamped to now, and future times keep their
//! distance.

use super::{Region, RegionOptions, Spill};
use crate::cluster::{Cluster, Network, RestoreError, TableBuilder, paging};
use crate::store::snapshot::{RegionRecord, Sink};
use crate::table::{ChangeStream, History, Scaling, StreamRecord, StreamStatus, Table};
use crate::time::{CallersClock, FormerClock, Span, Time};
use crate::value::Item;
use std::rc::Rc;

/// How the clock resumes in a restored region.
#[derive(Clone, Copy, Debug)]
pub struct ClockStart {
    /// The current time.
    pub start: Time,
    /// Whether the clock resumes at the stored time if that is later.
    pub goes_on: bool,
    /// The time on the callers' clock, if it differs.
    pub callers_now: Option<Time>,
    /// As [`CallersClock::until_seconds`].
    pub callers_until_seconds: u64,
    /// How far the region's time is ahead of `start`, which is a date.
    pub lead: Span,
    /// Set on the host's clock. If that is further behind the stored time, it was set back, and PITR history keeps its dates.
    pub skew_max: Option<Span>,
    /// TTL values keep their distance only from a stored time that is at least this.
    pub shifts_ttl_from: Time,
}

impl Default for ClockStart {
    fn default() -> Self {
        ClockStart {
            start: Time::default(),
            goes_on: true,
            callers_now: None,
            callers_until_seconds: 0,
            lead: Span::ZERO,
            skew_max: None,
            shifts_ttl_from: Time::default(),
        }
    }
}

impl ClockStart {
    /// The time at which a region resumes that was stored at `stored`.
    fn now(&self, stored: Time) -> Time {
        if self.goes_on {
            self.start.max(stored)
        } else {
            self.start
        }
    }

    /// How to interpret the stored TTL values.
    fn callers_clock(&self, stored: Time) -> CallersClock {
        let seconds = |time: Time| time.whole_ms() / 1000;
        let now = seconds(self.now(stored));
        let callers = self.callers_now.map_or(now, seconds);
        CallersClock {
            until_seconds: self.callers_until_seconds,
            ahead_seconds: now.cast_signed() - callers.cast_signed(),
            former: (now < seconds(stored) && stored >= self.shifts_ttl_from).then(|| FormerClock {
                last_seconds: seconds(stored),
                ahead_seconds: seconds(stored) - now,
            }),
        }
    }
}

impl Region {
    /// Starts restoring a region from a snapshot's records.
    pub fn restore(options: RegionOptions) -> Restore {
        let (clock, network) = (options.clock, options.network);
        // Without latency, all tables are known and all backfills are done when the region is returned.
        let region = Region::new(RegionOptions {
            network: Network::default(),
            ..options
        });
        Restore {
            clock,
            network,
            spill: paging::pager(region.cluster()).map(Spill::new),
            region,
            table: None,
            stream: None,
            error: None,
        }
    }
}

/// A region that is being read from a snapshot.
#[derive(Debug)]
pub struct Restore {
    clock: ClockStart,
    network: Network,
    region: Region,
    /// Present if the region is stored. Without it, all rows stay in memory.
    pub spill: Option<Spill>,
    table: Option<TableBuilder>,
    stream: Option<(ChangeStream, Vec<History>)>,
    error: Option<RestoreError>,
}

impl Restore {
    /// The region, once the stream has ended.
    ///
    /// # Errors
    /// [`RestoreError`] if the stream is inconsistent, and so was not written by a region.
    pub fn finish(mut self) -> Result<Region, RestoreError> {
        self.close_table();
        self.close_stream();
        self.region.set_callers_clock(CallersClock::default());
        let cluster = &mut self.region.executor.cluster;
        if self.network != Network::default() {
            cluster.complete_restore();
            cluster.set_network(self.network);
        }
        match self.error {
            Some(error) => Err(error),
            None => Ok(self.region),
        }
    }

    /// The time at which a region that was stored at `stored` continues.
    pub(crate) fn now(&self, stored: Time) -> Time {
        self.clock.now(stored)
    }

    /// Whether the host's clock was set back since `stored`.
    pub(crate) fn has_stepped_back(&self, stored: Time) -> bool {
        self.clock.skew_max.is_some_and(|skew| self.now(stored) + skew < stored)
    }

    fn close_table(&mut self) {
        if let Some(mut table) = self.table.take() {
            if let Some(spill) = &mut self.spill {
                table = spill.finish(table);
            }
            let restored = self.region.executor.cluster.restore(table);
            self.note(restored);
        }
    }

    fn close_stream(&mut self) {
        if let Some((stream, histories)) = self.stream.take() {
            self.region.executor.cluster.restore_stream(stream, histories);
        }
    }

    fn note(&mut self, result: Result<(), RestoreError>) {
        if let Err(error) = result {
            self.error.get_or_insert(error);
        }
    }

    /// Adds the next table, with the rows that it has already.
    pub(crate) fn whole_table(&mut self, mut restored: TableBuilder) {
        self.close_table();
        if let Some(time_to_live) = &mut restored.table_mut().time_to_live {
            time_to_live.changed_ms = self.past(time_to_live.changed_ms);
        }
        self.table = Some(restored);
    }

    /// The cluster with all tables so far, for adding backups, PITR histories and jobs.
    pub(crate) fn cluster(&mut self) -> &mut Cluster {
        self.close_table();
        self.region.cluster_mut()
    }

    /// Clamps a past time to now.
    fn past(&self, stored_ms: u64) -> u64 {
        stored_ms.min(self.region.date().whole_ms())
    }
}

impl Sink for Restore {
    fn region(&mut self, region: RegionRecord) {
        self.region.executor.restore_seed(region.seed);
        let stored = Time::from_whole_ms(region.now_ms);
        self.region.set_callers_clock(self.clock.callers_clock(stored));
        let now = self.clock.now(stored) + self.clock.lead;
        self.region.executor.cluster.set_lead(now, self.clock.lead);
        self.region.executor.cluster.resume(&region, now);
    }
    fn table(&mut self, table: Table) {
        self.whole_table(self.region.executor.cluster.begin_restore(table));
    }
    fn scaling(&mut self, scaling: Scaling) {
        if let Some(table) = &mut self.table {
            table.table_mut().scaling = Some(Rc::new(scaling));
        }
    }
    fn row(&mut self, item: Item) {
        let added = match (&mut self.table, &mut self.spill) {
            (Some(table), Some(spill)) => spill.add(table, item),
            (Some(table), None) => table.add(item),
            (None, _) => Err(RestoreError::InvalidItem),
        };
        self.note(added);
    }
    fn stream(&mut self, mut stream: ChangeStream) {
        self.close_table();
        self.close_stream();
        if let StreamStatus::Disabling(at) | StreamStatus::Disabled(at) = &mut stream.status {
            *at = self.past(*at);
        }
        self.stream = Some((stream, Vec::new()));
    }
    fn shard_chain(&mut self, mut history: History) {
        for end in history.shards.iter_mut().filter_map(|shard| shard.end.as_mut()) {
            end.closed_ms = self.past(end.closed_ms);
        }
        history.set_back(self.region.date());
        if let Some((_, histories)) = &mut self.stream {
            histories.push(history);
        }
    }
    fn change(&mut self, mut record: StreamRecord) {
        record.at = record.at.min(self.region.date());
        let histories = self.stream.as_mut().map(|(_, histories)| histories);
        if let Some(history) = histories.and_then(|histories| histories.last_mut()) {
            Rc::make_mut(&mut history.records).push_back(record);
        }
    }
}
