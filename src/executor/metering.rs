//! Request metering: what a request adds to the CloudWatch metrics of its tables and indexes.
//!
//! Consumed capacity is counted as admission control would charge it, whether or not throttling is on. The cost of a
//! write to a GSI or vector index is counted by the index's propagator, which already computes the index change.

use crate::cluster::{Claim, Cluster, Counters, End, Kind, ShardChainId, TableOrIndex, end, throttled};
use crate::error::throttling::{Access, Limit};
use crate::error::{CancellationReason, Error, ThrottlingReason};
use crate::features::Feature;
use crate::metrics::{Key, Metric};
use crate::request::Operation;
use crate::request::capacity::{self, Units};
use crate::request::plan::{Outcome, ShardAsk, ShardTold, Source, Walk, Walked, Work};
use crate::table::{Table, TableId};
use crate::time::{Span, Time};
use crate::value::Item;
use crate::value::key::PartitionHash;
use std::borrow::Cow;
use std::rc::Rc;

/// The metering state of a request in flight.
#[derive(Debug)]
pub struct RequestMeter {
    operation: Operation,
    started: Time,
    footprint: Footprint,
}

/// The data that a request accesses. It moves with every request, so it must stay small: in wasm, moving more than 64
/// bytes takes a call.
#[derive(Debug)]
enum Footprint {
    /// The request is not metered.
    Nothing,
    Item {
        table: Rc<Table>,
        hash: PartitionHash,
        kind: ItemAccess,
        /// The minimum charge.
        minimum: Units,
    },
    /// A Query or Scan page, or a vector search.
    Page(Rc<Walk>),
    /// A batch or a transaction.
    Many(Vec<Claim>),
    /// A GetRecords request.
    Records(ShardChainId),
}

#[derive(Clone, Copy, Debug)]
enum ItemAccess {
    Get { consistent: bool },
    Write,
}

const _: () = assert!(size_of::<RequestMeter>() <= 64);

impl Footprint {
    #[inline]
    fn of(work: &Work) -> Self {
        if !Feature::Metrics.is_built() {
            return Footprint::Nothing;
        }
        match work {
            Work::Get(get) => {
                let consistent = get.consistent;
                Footprint::Item {
                    table: Rc::clone(&get.table),
                    hash: get.key.hash,
                    kind: ItemAccess::Get { consistent },
                    minimum: capacity::read_units(0, consistent),
                }
            }
            Work::Write(write) => Footprint::Item {
                table: Rc::clone(&write.table),
                hash: write.key.hash,
                kind: ItemAccess::Write,
                minimum: Claim::least_of(write),
            },
            _ => Footprint::of_other(work),
        }
    }

    #[inline(never)]
    fn of_other(work: &Work) -> Self {
        match work {
            Work::Get(_) | Work::Write(_) | Work::Control(_) | Work::Answer => Footprint::Nothing,
            Work::BatchGet(gets) => Footprint::Many(gets.iter().map(Claim::get).collect()),
            Work::BatchWrite(_) if work.is_restore() => Footprint::Nothing,
            Work::BatchWrite(writes) => Footprint::Many(writes.iter().map(Claim::write).collect()),
            Work::TransactWrite(transaction) => {
                let claims = transaction.actions.iter();
                Footprint::all(claims.map(|write| Some(Claim::transact_write(write.as_ref().ok()?))))
            }
            Work::TransactGet(gets) => {
                let claims = gets.iter();
                Footprint::all(claims.map(|get| Some(Claim::transact_get(get.as_ref().ok()?))))
            }
            Work::Walk(walk) => Footprint::Page(Rc::clone(walk)),
            Work::Walks(walks) => Footprint::all(walks.iter().take(1).map(Claim::walk)),
            // Internal readers, whose iterators never expire, are not metered.
            Work::Shard(read) => match read.ask {
                ShardAsk::Records { from, .. } if from.issued_ms.is_some() => Footprint::Records(read.shard_chain),
                ShardAsk::Records { .. } | ShardAsk::Place(_) => Footprint::Nothing,
            },
        }
    }

    /// All claims, or `Nothing` if any part is invalid.
    fn all(claims: impl Iterator<Item = Option<Claim>>) -> Self {
        claims
            .collect::<Option<_>>()
            .map_or(Footprint::Nothing, Footprint::Many)
    }

    /// The footprint as admission control sees it.
    fn claims(&self) -> Cow<'_, [Claim]> {
        match self {
            Footprint::Item {
                table,
                hash,
                kind,
                minimum,
            } => Cow::Owned(vec![Claim {
                place: TableOrIndex::table(table.id),
                table: Rc::clone(table),
                hash: *hash,
                kind: match *kind {
                    ItemAccess::Get { consistent } => Kind::Get { consistent },
                    ItemAccess::Write => Kind::Write,
                },
                taken: *minimum,
            }]),
            Footprint::Page(walk) => Cow::Owned(Claim::walk(walk).into_iter().collect()),
            Footprint::Many(claims) => Cow::Borrowed(claims),
            Footprint::Nothing | Footprint::Records(_) => Cow::Borrowed(&[]),
        }
    }

    /// The distinct tables, in request order.
    fn tables(&self) -> impl Iterator<Item = &Table> {
        let (single, claims) = match self {
            Footprint::Item { table, .. } => (Some(&**table), &[][..]),
            Footprint::Page(walk) => (Some(&*walk.table), &[][..]),
            Footprint::Many(claims) => (None, claims.as_slice()),
            Footprint::Nothing | Footprint::Records(_) => (None, &[][..]),
        };
        let firsts = claims.iter().enumerate().filter(|(at, claim)| {
            let mut before = claims.iter().take(*at);
            before.all(|known| known.table.id != claim.table.id)
        });
        single.into_iter().chain(firsts.map(|(_, claim)| &*claim.table))
    }
}

impl RequestMeter {
    /// Starts metering a request that arrives at `now`.
    #[inline]
    pub fn start(cluster: &Cluster, now: Time, operation: Operation, work: &Work) -> Self {
        let (started, footprint) = (now.max(cluster.now()), Footprint::of(work));
        RequestMeter {
            operation,
            started,
            footprint,
        }
    }

    /// The request's actions, in order.
    pub(crate) fn claims(&self) -> Cow<'_, [Claim]> {
        self.footprint.claims()
    }

    /// Counts the completed request, apart from its latency. Returns whether it counts as successful.
    #[inline]
    pub fn finish(&self, counters: &mut Counters<'_>, at: Time, result: &Result<Outcome, Error>) -> bool {
        if !Feature::Metrics.is_built() {
            return false;
        }
        let (table, hash, access, units) = match (&self.footprint, result) {
            (Footprint::Item { table, hash, kind, .. }, Ok(Outcome::Got(item))) => {
                let consistent = matches!(kind, ItemAccess::Get { consistent: true });
                let bytes = item.as_ref().map_or(0, Item::size_bytes);
                (table, *hash, Access::Read, capacity::read_units(bytes, consistent))
            }
            (Footprint::Item { table, hash, .. }, Ok(Outcome::Wrote(written))) => {
                let units = capacity::own_write(table, written.before.as_ref(), written.after.as_ref());
                (table, *hash, Access::Write, units)
            }
            (_, Ok(outcome)) => return self.finish_other(counters, at, outcome, result),
            (_, Err(error)) => {
                self.count_throttled(counters, at, throttled(result));
                self.fail(counters, at, error);
                return false;
            }
        };
        let counts = counters.for_capacity(table, TableOrIndex::table(table.id), hash, at);
        counts.consume(access, units, hash);
        true
    }

    /// Counts the latency of a request that has succeeded at `at`: the simulated one, unless `measured` is longer.
    #[inline]
    pub fn count_latency(&self, counters: &mut Counters<'_>, at: Time, measured: Span) {
        let latency = at.since(self.started).max(measured);
        match &self.footprint {
            Footprint::Item { table, .. } => counters.of_table(table, at).answer(self.operation, latency),
            Footprint::Records(chain) => {
                if let Some(table) = counters.table_of(*chain) {
                    counters.of_table(&table, at).answer(self.operation, latency);
                }
            }
            Footprint::Nothing | Footprint::Page(_) | Footprint::Many(_) => {
                for table in self.footprint.tables() {
                    counters.of_table(table, at).answer(self.operation, latency);
                }
            }
        }
    }

    /// Counts a write replicated from another region. It consumes capacity, but is not a request to this region.
    pub fn finish_replicated(&self, counters: &mut Counters<'_>, at: Time, result: &Result<Outcome, Error>) {
        if let (Footprint::Item { table, hash, .. }, Ok(Outcome::Wrote(written))) = (&self.footprint, result) {
            let units = capacity::own_write(table, written.before.as_ref(), written.after.as_ref());
            let counts = counters.for_capacity(table, TableOrIndex::table(table.id), *hash, at);
            counts.consume(Access::Write, units, *hash);
        }
    }

    #[inline(never)]
    fn finish_other(
        &self,
        counters: &mut Counters<'_>,
        at: Time,
        outcome: &Outcome,
        result: &Result<Outcome, Error>,
    ) -> bool {
        match &self.footprint {
            Footprint::Nothing => return false,
            Footprint::Records(chain) => self.count_records(counters, *chain, at, outcome),
            Footprint::Page(walk) => {
                if let Outcome::Walked(page) = outcome {
                    charge_page(counters, walk, page, at);
                }
            }
            Footprint::Item { .. } | Footprint::Many(_) => {
                let claims = self.footprint.claims();
                for (part, claim) in claims.iter().enumerate() {
                    charge(counters, claim, &end(result, part), at);
                }
                let throttled = throttled(result);
                // A batch in which every item is throttled fails as a whole.
                let is_rejected = throttled.len() == claims.len();
                self.count_throttled(counters, at, throttled);
                if is_rejected {
                    self.add_to_tables(counters, Metric::ThrottledRequests, at, 1);
                    return false;
                }
            }
        }
        if let Outcome::Walked(page) = outcome
            && let Operation::Query | Operation::Scan | Operation::ExecuteStatement = self.operation
        {
            self.add_to_tables(counters, Metric::ReturnedItemCount, at, page.matched);
        }
        true
    }

    fn count_records(&self, counters: &mut Counters<'_>, chain: ShardChainId, at: Time, outcome: &Outcome) {
        if let Outcome::Shard(ShardTold::Records(read)) = outcome
            && let Some(table) = counters.table_of(chain)
        {
            let bytes: usize = read.records.iter().map(|record| record.size_bytes()).sum();
            let counts = counters.of_table(&table, at);
            counts.add(self.key(Metric::ReturnedBytes), bytes as u64);
            counts.add(self.key(Metric::ReturnedRecordsCount), read.records.len() as u64);
        }
    }

    /// A metric with this request's Operation dimension.
    fn key(&self, metric: Metric) -> Key {
        Key {
            operation: Some(self.operation),
            ..Key::from(metric)
        }
    }

    fn add_to_tables(&self, counters: &mut Counters<'_>, metric: Metric, at: Time, value: usize) {
        for table in self.footprint.tables() {
            counters.of_table(table, at).add(self.key(metric), value as u64);
        }
    }

    /// Counts throttling errors that were injected into parts of a batch, given with their positions.
    pub fn throttle_parts<'e>(&self, counters: &mut Counters<'_>, errors: impl Iterator<Item = (usize, &'e Error)>) {
        let reasons = errors.map(|(part, error)| (part, error.throttling_reasons()));
        self.count_throttled(counters, self.started, reasons.collect());
    }

    #[inline(never)]
    fn count_throttled(&self, counters: &mut Counters<'_>, at: Time, parts: Vec<(usize, &[ThrottlingReason])>) {
        if parts.is_empty() {
            return;
        }
        let claims = self.footprint.claims();
        for (part, reasons) in parts {
            let Some(claim) = claims.get(part) else {
                continue;
            };
            let mut events = Vec::new();
            for reason in reasons {
                let index = reason.index.as_deref();
                let mut indexes = claim.table.global_indexes.iter();
                let index = indexes.find(|known| Some(known.name.as_str()) == index);
                let place = TableOrIndex {
                    table: claim.table.id,
                    index: index.map(|index| index.id),
                };
                let is_new = !events.contains(&(place, reason.access));
                if is_new {
                    events.push((place, reason.access));
                }
                let partition = (place == claim.place)
                    .then(|| counters.owner(place, claim.hash))
                    .flatten();
                let counts = counters.of(&claim.table, place, at);
                counts.add(cause_of(reason), 1);
                if is_new {
                    counts.add_in(partition, event_of(reason.access), 1);
                }
            }
        }
    }

    /// Counts a request that failed.
    #[cold]
    #[inline(never)]
    pub fn fail(&self, counters: &mut Counters<'_>, at: Time, error: &Error) {
        if !Feature::Metrics.is_built() {
            return;
        }
        let cancelled = match error {
            Error::TransactionCanceledException { reasons } => reasons.as_slice(),
            _ => &[],
        };
        let is_throttled =
            error.is_throttling() || cancelled.iter().any(|reason| !reason.throttling_reasons().is_empty());
        let is_condition = matches!(
            error,
            Error::ConditionalCheckFailedException { .. } | Error::DuplicateItemException { .. }
        );
        if !is_throttled && !is_condition {
            counters.count_rejected(at, error);
        }
        // Evaluating a condition consumes capacity even if it fails.
        if is_condition || !cancelled.is_empty() && !is_throttled {
            for claim in self.footprint.claims().iter() {
                charge(counters, claim, &End::Failed, at);
            }
        }
        let conflicts = |table: TableId| match error {
            Error::TransactionConflictException => 1,
            _ => {
                let claims = self.footprint.claims();
                let parts = claims.iter().zip(cancelled);
                let parts = parts.filter(|(claim, reason)| {
                    claim.table.id == table && matches!(reason, CancellationReason::TransactionConflict)
                });
                parts.count()
            }
        };
        for table in self.footprint.tables() {
            let (counts, conflicts) = (counters.of_table(table, at), conflicts(table.id));
            if is_condition {
                counts.add(Metric::ConditionalCheckFailedRequests, 1);
            }
            if conflicts > 0 {
                counts.add(Metric::TransactionConflict, conflicts as u64);
            }
            if is_throttled {
                counts.add(self.key(Metric::ThrottledRequests), 1);
            }
            if error.http_status() >= 500 {
                counts.add(self.key(Metric::SystemErrors), 1);
            }
        }
    }

    /// Counts a request that failed with an injected error.
    #[cold]
    pub fn fail_injected(&self, counters: &mut Counters<'_>, error: &Error) {
        self.finish(counters, self.started, &Err(error.clone()));
        if error.http_status() >= 500 {
            self.add_to_tables(counters, Metric::FaultInjectionServiceInducedErrors, self.started, 1);
        }
    }
}

fn charge(counters: &mut Counters<'_>, claim: &Claim, end: &End<'_>, at: Time) {
    if !matches!(end, End::Throttled) {
        let (access, units) = claim.consumed(end);
        let counts = counters.for_capacity(&claim.table, claim.place, claim.hash, at);
        counts.consume(access, units, claim.hash);
    }
}

fn charge_page(counters: &mut Counters<'_>, walk: &Walk, page: &Walked, at: Time) {
    if let Source::Vector(index) = walk.source {
        let counts = counters.of(&walk.table, TableOrIndex::index(walk.table.id, index), at);
        return counts.add(Metric::VectorSearchRequestBytes, page.searched_bytes() as u64);
    }
    let Some(claim) = Claim::walk(walk) else { return };
    if claim.is_in_one_place() {
        return charge(counters, &claim, &End::Walked(page), at);
    }
    // A page that spans several partition keys is spread over the hash range that it covered.
    let (_, units) = claim.consumed(&End::Walked(page));
    let mut indexes = claim.table.global_indexes.iter();
    let index = indexes.find(|index| Some(index.id) == claim.place.index);
    let last_key = page.last.as_ref().and_then(|item| match index {
        Some(index) => claim.table.global_key(index, item.attributes()),
        None => claim.table.row_key(item.attributes()),
    });
    let last = last_key.map_or(*walk.hashes.end(), |key| key.hash).max(claim.hash);
    let counts = counters.for_capacity(&claim.table, claim.place, claim.hash, at);
    counts.consume_over(units, &(claim.hash..=last));
}

/// The metric for all throttle events.
fn event_of(access: Access) -> Metric {
    match access {
        Access::Read => Metric::ReadThrottleEvents,
        Access::Write => Metric::WriteThrottleEvents,
    }
}

/// The metric for throttle events with this reason.
fn cause_of(reason: &ThrottlingReason) -> Metric {
    match (reason.access, reason.limit) {
        (Access::Read, Limit::Provisioned) => Metric::ReadProvisionedThroughputThrottleEvents,
        (Access::Write, Limit::Provisioned) => Metric::WriteProvisionedThroughputThrottleEvents,
        (Access::Read, Limit::KeyRange) => Metric::ReadKeyRangeThroughputThrottleEvents,
        (Access::Write, Limit::KeyRange) => Metric::WriteKeyRangeThroughputThrottleEvents,
        (Access::Read, Limit::MaxOnDemand) => Metric::ReadMaxOnDemandThroughputThrottleEvents,
        (Access::Write, Limit::MaxOnDemand) => Metric::WriteMaxOnDemandThroughputThrottleEvents,
        (Access::Read, Limit::Account) => Metric::ReadAccountLimitThrottleEvents,
        (Access::Write, Limit::Account) => Metric::WriteAccountLimitThrottleEvents,
    }
}
