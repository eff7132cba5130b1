//! What a request adds to the metrics of its tables and indexes: found out when it begins, counted when it has ended.
//!
//! Consumed capacity is counted as admission control charges it, whether or not requests are throttled. What a write costs a global or
//! vector index is counted by the index's propagator, which alone knows it without working it out again.

use super::Cluster;
use super::admission::{Claim, End, Kind, end, throttled};
use super::message::{PartitionId, ReplicaId, SequenceNumber, ShardChainId};
use super::topology::TableOrIndex;
use crate::error::throttling::{Access, Limit};
use crate::error::{CancellationReason, Error, ThrottlingReason};
use crate::metrics::{Key, Metric, Place};
use crate::replica::{Message, RoleName};
use crate::request::Operation;
use crate::request::capacity::{self, Units};
use crate::request::plan::{Outcome, ShardAsk, ShardTold, Source, Walk, Walked, Work};
use crate::table::{Table, TableId};
use crate::time::{Span, Time};
use crate::value::Item;
use crate::value::key::PartitionHash;
use std::borrow::Cow;
use std::rc::Rc;

/// What is known of a request until it ends.
#[derive(Debug)]
pub struct Measured {
    operation: Operation,
    began: Time,
    asked: Asked,
}

/// What it asks for. It is moved with every request, so it is small: on wasm, more than 64 bytes are moved by a call.
#[derive(Debug)]
enum Asked {
    /// Nothing that is measured.
    Nothing,
    /// One item.
    Item {
        table: Rc<Table>,
        hash: PartitionHash,
        kind: Single,
        /// What it costs at least.
        least: Units,
    },
    /// A page, or the nearest entries of a vector index.
    Page(Rc<Walk>),
    /// Several items.
    Many(Vec<Claim>),
    /// Records of a stream.
    Records(ShardChainId),
}

/// What is done to one item.
#[derive(Clone, Copy, Debug)]
enum Single {
    Get { consistent: bool },
    Write,
}

const _: () = assert!(size_of::<Measured>() <= 64);

impl Asked {
    #[inline]
    fn of(work: &Work) -> Self {
        match work {
            Work::Get(get) => {
                let consistent = get.consistent;
                Asked::Item {
                    table: Rc::clone(&get.table),
                    hash: get.key.hash,
                    kind: Single::Get { consistent },
                    least: capacity::read_units(0, consistent),
                }
            }
            Work::Write(write) => Asked::Item {
                table: Rc::clone(&write.table),
                hash: write.key.hash,
                kind: Single::Write,
                least: Claim::least_of(write),
            },
            _ => Asked::more(work),
        }
    }

    #[inline(never)]
    fn more(work: &Work) -> Self {
        match work {
            Work::Get(_) | Work::Write(_) | Work::Control(_) | Work::Answer => Asked::Nothing,
            Work::BatchGet(gets) => Asked::Many(gets.iter().map(Claim::get).collect()),
            Work::BatchWrite(writes) => Asked::Many(writes.iter().map(Claim::write).collect()),
            Work::TransactWrite(transaction) => {
                let claims = transaction.actions.iter();
                Asked::all(claims.map(|write| Some(Claim::transact_write(write.as_ref().ok()?))))
            }
            Work::TransactGet(gets) => {
                let claims = gets.iter();
                Asked::all(claims.map(|get| Some(Claim::transact_get(get.as_ref().ok()?))))
            }
            Work::Walk(walk) => Asked::Page(Rc::clone(walk)),
            Work::Walks(walks) => Asked::all(walks.iter().take(1).map(Claim::walk)),
            // The service's own readers, whose places stay good, are no callers.
            Work::Shard(read) => match read.ask {
                ShardAsk::Records { from, .. } if from.issued_ms.is_some() => Asked::Records(read.shard_chain),
                ShardAsk::Records { .. } | ShardAsk::Place(_) => Asked::Nothing,
            },
        }
    }

    /// All of it or, if a part is nothing that can be done, none.
    fn all(claims: impl Iterator<Item = Option<Claim>>) -> Self {
        claims.collect::<Option<_>>().map_or(Asked::Nothing, Asked::Many)
    }

    /// The same as admission control sees it.
    fn claims(&self) -> Cow<'_, [Claim]> {
        match self {
            Asked::Item {
                table,
                hash,
                kind,
                least,
            } => Cow::Owned(vec![Claim {
                place: TableOrIndex::table(table.id),
                table: Rc::clone(table),
                hash: *hash,
                kind: match *kind {
                    Single::Get { consistent } => Kind::Get { consistent },
                    Single::Write => Kind::Write,
                },
                taken: *least,
            }]),
            Asked::Page(walk) => Cow::Owned(Claim::walk(walk).into_iter().collect()),
            Asked::Many(claims) => Cow::Borrowed(claims),
            Asked::Nothing | Asked::Records(_) => Cow::Borrowed(&[]),
        }
    }

    /// Each table once, in the order of the request.
    fn tables(&self) -> impl Iterator<Item = &Table> {
        let (single, claims) = match self {
            Asked::Item { table, .. } => (Some(&**table), &[][..]),
            Asked::Page(walk) => (Some(&*walk.table), &[][..]),
            Asked::Many(claims) => (None, claims.as_slice()),
            Asked::Nothing | Asked::Records(_) => (None, &[][..]),
        };
        let firsts = claims.iter().enumerate().filter(|(at, claim)| {
            let mut before = claims.iter().take(*at);
            before.all(|known| known.table.id != claim.table.id)
        });
        single.into_iter().chain(firsts.map(|(_, claim)| &*claim.table))
    }
}

impl Cluster {
    /// Looks at a request that begins.
    #[inline]
    pub fn measure(&self, now: Time, operation: Operation, work: &Work) -> Measured {
        Measured {
            operation,
            began: now.max(self.now()),
            asked: Asked::of(work),
        }
    }

    /// Counts a request that has ended.
    #[inline]
    pub fn count(&mut self, measured: &Measured, at: Time, result: &Result<Outcome, Error>) {
        match (&measured.asked, result) {
            (Asked::Item { table, hash, kind, .. }, Ok(Outcome::Got(item))) => {
                let consistent = matches!(kind, Single::Get { consistent: true });
                let bytes = item.as_ref().map_or(0, Item::size_bytes);
                let units = capacity::read_units(bytes, consistent);
                self.count_one((table, *hash), (Access::Read, units), measured, at);
            }
            (Asked::Item { table, hash, .. }, Ok(Outcome::Wrote(written))) => {
                let (before, after) = (written.before.as_ref(), written.after.as_ref());
                let units = capacity::own_write(table, before, after);
                self.count_one((table, *hash), (Access::Write, units), measured, at);
            }
            (_, Ok(outcome)) => self.count_others(measured, at, outcome, result),
            (_, Err(error)) => {
                self.count_throttled(&measured.asked, at, throttled(result));
                self.count_error(measured, at, error);
            }
        }
    }

    /// Counts a request for one item of a table.
    #[inline]
    fn count_one(
        &mut self,
        (table, hash): (&Table, PartitionHash),
        (access, units): (Access, Units),
        measured: &Measured,
        at: Time,
    ) {
        let counts = self.counts_at(table, TableOrIndex::table(table.id), hash, at);
        counts.consume(access, units, hash);
        counts.answer(measured.operation, at.since(measured.began));
    }

    /// Counts a write that has come from another region. It costs capacity as any other, but nobody has asked for it here.
    pub fn count_replicated(&mut self, measured: &Measured, at: Time, result: &Result<Outcome, Error>) {
        if let (Asked::Item { table, hash, .. }, Ok(Outcome::Wrote(written))) = (&measured.asked, result) {
            let units = capacity::own_write(table, written.before.as_ref(), written.after.as_ref());
            self.counts_at(table, TableOrIndex::table(table.id), *hash, at)
                .consume(Access::Write, units, *hash);
        }
    }

    /// Measures how long a write was on its way to another region.
    pub fn count_sent(&mut self, table: &Table, region: &Rc<str>, now: Time, took: Span) {
        let counts = self.runtime.metrics().of(table, TableOrIndex::table(table.id), now);
        counts.spread_to(region, Metric::ReplicationLatency, took);
    }

    /// The counts of a table or an index, for the partition that owns a hash.
    #[inline]
    fn counts_at(&mut self, table: &Table, place: TableOrIndex, hash: PartitionHash, at: Time) -> &mut Place {
        if table.scaling.is_some() && !self.admin.follows_capacity(table.id) {
            self.with_admin(|admin, out| admin.follow_capacity(table.id, out));
        }
        let counts = self.runtime.metrics().of(table, place, at);
        if !counts.is_in_partition(hash)
            && let Some(partitions) = self.admin.layout().get(place)
            && let Some((partition, owned)) = partitions.owner_with_range(hash)
        {
            counts.enter_partition(partition.id, owned);
        }
        counts
    }

    fn answer(&mut self, table: &Table, measured: &Measured, at: Time) {
        let place = self.runtime.metrics().of(table, TableOrIndex::table(table.id), at);
        place.answer(measured.operation, at.since(measured.began));
    }

    fn consume(&mut self, claim: &Claim, end: &End<'_>, at: Time) {
        if !matches!(end, End::Throttled) {
            let (access, units) = claim.consumed(end);
            self.counts_at(&claim.table, claim.place, claim.hash, at)
                .consume(access, units, claim.hash);
        }
    }

    fn owner(&self, place: TableOrIndex, hash: PartitionHash) -> Option<PartitionId> {
        Some(self.layout().get(place)?.owner(hash)?.id)
    }

    #[inline(never)]
    fn count_others(&mut self, measured: &Measured, at: Time, outcome: &Outcome, result: &Result<Outcome, Error>) {
        match &measured.asked {
            Asked::Nothing => return,
            Asked::Records(shard_chain) => return self.count_records(*shard_chain, measured, at, outcome),
            Asked::Page(walk) => {
                if let Outcome::Walked(page) = outcome {
                    self.count_page(walk, page, at);
                }
            }
            Asked::Item { .. } | Asked::Many(_) => {
                let claims = measured.asked.claims();
                for (part, claim) in claims.iter().enumerate() {
                    self.consume(claim, &end(result, part), at);
                }
                let throttled = throttled(result);
                // A batch of which nothing was done is answered with an error.
                let is_refused = throttled.len() == claims.len();
                self.count_throttled(&measured.asked, at, throttled);
                if is_refused {
                    for table in measured.asked.tables() {
                        self.count_of(table, (Metric::ThrottledRequests, measured.operation), at, 1);
                    }
                    return;
                }
            }
        }
        for table in measured.asked.tables() {
            self.answer(table, measured, at);
            let operation = measured.operation;
            if let Outcome::Walked(page) = outcome
                && matches!(
                    operation,
                    Operation::Query | Operation::Scan | Operation::ExecuteStatement
                )
            {
                self.count_of(table, (Metric::ReturnedItemCount, operation), at, page.matched as u64);
            }
        }
    }

    fn count_page(&mut self, walk: &Walk, page: &Walked, at: Time) {
        if let Source::Vector(index) = walk.source {
            let place = TableOrIndex::index(walk.table.id, index);
            let counts = self.runtime.metrics().of(&walk.table, place, at);
            return counts.add(Metric::VectorSearchRequestBytes, page.searched_bytes() as u64);
        }
        if let Some(claim) = Claim::walk(walk) {
            match claim.is_in_one_place() {
                true => self.consume(&claim, &End::Walked(page), at),
                false => self.consume_over(&claim, *walk.hashes.end(), page, at),
            }
        }
    }

    /// A page over several partition keys is spread over the hashes that it has passed.
    fn consume_over(&mut self, claim: &Claim, last: PartitionHash, page: &Walked, at: Time) {
        let (_, units) = claim.consumed(&End::Walked(page));
        let mut indexes = claim.table.global_indexes.iter();
        let index = indexes.find(|index| Some(index.id) == claim.place.index);
        let passed = page.last.as_ref().and_then(|item| match index {
            Some(index) => claim.table.global_key(index, item.attributes()),
            None => claim.table.row_key(item.attributes()),
        });
        let last = passed.map_or(last, |row| row.hash).max(claim.hash);
        self.counts_at(&claim.table, claim.place, claim.hash, at)
            .consume_over(units, &(claim.hash..=last));
    }

    fn count_records(&mut self, shard_chain: ShardChainId, measured: &Measured, at: Time, outcome: &Outcome) {
        let Outcome::Shard(ShardTold::Records(read)) = outcome else {
            return;
        };
        let shard_chain = self.shard_chains.get(shard_chain.0 as usize).and_then(Option::as_ref);
        let stream = shard_chain.map(|shard_chain| shard_chain.stream());
        let catalog = Rc::clone(self.catalog());
        let stream = catalog.streams().iter().find(|known| Some(known.id) == stream);
        if let Some(table) = stream.and_then(|stream| catalog.get(stream.table_name.as_str())) {
            self.answer(table, measured, at);
            let bytes: usize = read.records.iter().map(|record| record.size_bytes()).sum();
            let counts = [
                (Metric::ReturnedBytes, bytes),
                (Metric::ReturnedRecordsCount, read.records.len()),
            ];
            for (metric, value) in counts {
                self.count_of(table, (metric, measured.operation), at, value as u64);
            }
        }
    }

    fn count_of(&mut self, table: &Table, (metric, operation): (Metric, Operation), at: Time, value: u64) {
        let place = self.runtime.metrics().of(table, TableOrIndex::table(table.id), at);
        let operation = Some(operation);
        place.add(
            Key {
                operation,
                ..Key::from(metric)
            },
            value,
        );
    }

    /// Counts what was throttled, by the part of the request.
    pub fn count_throttled_parts<'e>(&mut self, measured: &Measured, errors: impl Iterator<Item = (usize, &'e Error)>) {
        let reasons = errors.map(|(part, error)| (part, error.throttling_reasons()));
        self.count_throttled(&measured.asked, measured.began, reasons.collect());
    }

    #[inline(never)]
    fn count_throttled(&mut self, asked: &Asked, at: Time, parts: Vec<(usize, &[ThrottlingReason])>) {
        if parts.is_empty() {
            return;
        }
        let claims = asked.claims();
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
                let partition = (place == claim.place).then(|| self.owner(place, claim.hash)).flatten();
                let counts = self.runtime.metrics().of(&claim.table, place, at);
                counts.add(cause_of(reason), 1);
                if is_new {
                    counts.add_in(partition, event_of(reason.access), 1);
                }
            }
        }
    }

    /// Counts a request that was answered with an error.
    #[cold]
    #[inline(never)]
    pub fn count_error(&mut self, measured: &Measured, at: Time, error: &Error) {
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
        let is_system = error.http_status() >= 500;
        if !is_throttled && !is_condition && !is_system {
            self.runtime.metrics().note_user_error(at);
        }
        // What was looked at is paid for.
        if is_condition || !cancelled.is_empty() && !is_throttled {
            for claim in measured.asked.claims().iter() {
                self.consume(claim, &End::Failed, at);
            }
        }
        let conflicts = |table: TableId| match error {
            Error::TransactionConflictException => 1,
            _ => {
                let claims = measured.asked.claims();
                let parts = claims.iter().zip(cancelled);
                let parts = parts.filter(|(claim, reason)| {
                    claim.table.id == table && matches!(reason, CancellationReason::TransactionConflict)
                });
                parts.count()
            }
        };
        for table in measured.asked.tables() {
            let conflicts = conflicts(table.id);
            let place = self.runtime.metrics().of(table, TableOrIndex::table(table.id), at);
            if is_condition {
                place.add(Metric::ConditionalCheckFailedRequests, 1);
            }
            if conflicts > 0 {
                place.add(Metric::TransactionConflict, conflicts as u64);
            }
            if is_throttled {
                self.count_of(table, (Metric::ThrottledRequests, measured.operation), at, 1);
            }
            if is_system {
                self.count_of(table, (Metric::SystemErrors, measured.operation), at, 1);
            }
        }
    }

    /// Counts an error that a caller has asked for.
    #[cold]
    pub fn count_fault(&mut self, measured: &Measured, error: &Error) {
        let at = measured.began;
        let result = Err(error.clone());
        self.count_throttled(&measured.asked, at, throttled(&result));
        self.count_error(measured, at, error);
        if error.http_status() >= 500 {
            for table in measured.asked.tables() {
                let metric = Metric::FaultInjectionServiceInducedErrors;
                self.count_of(table, (metric, measured.operation), at, 1);
            }
        }
    }

    /// Counts a request that was refused before it was known what it asks for.
    #[cold]
    pub fn count_refused(&mut self, now: Time, error: &Error) {
        if error.http_status() < 500 {
            self.runtime.metrics().note_user_error(now);
        }
    }
}

impl Cluster {
    /// Counts a read that a replica answers from rows that are behind its leader's.
    pub(super) fn count_stale_read(&mut self, message: &Message, place: TableOrIndex, partition: PartitionId) {
        let table = match message {
            Message::Get { get, .. } => &get.table,
            Message::Walk { walk, .. } => &walk.table,
            _ => return,
        };
        let now = self.now();
        let counts = self.runtime.metrics().of(table, place, now);
        counts.add_in(Some(partition), Metric::StaleReads, 1);
    }

    /// Measures how far behind its leader a follower is that has applied something since it had applied `before`.
    pub(super) fn count_lag(&mut self, id: ReplicaId, before: Option<SequenceNumber>) {
        let now = self.now();
        let Some(replica) = self.actor(id).filter(|replica| Some(replica.applied()) != before) else {
            return;
        };
        let (partition, applied, role) = (replica.partition(), replica.applied(), replica.role());
        if role == RoleName::Leader {
            return self.runtime.metrics().lags().lead(partition, applied, now);
        }
        if let Some(lag) = self.runtime.metrics().lags().follow(partition, applied, now)
            && let Some((place, _)) = self.place_of(partition)
            && let Some(table) = self.admin.table(place.table).map(Rc::clone)
        {
            let counts = self.runtime.metrics().of(&table, place, now);
            counts.spread_in(partition, Metric::ReplicationLag, lag);
        }
    }
}

/// Any throttled read or write.
fn event_of(access: Access) -> Metric {
    match access {
        Access::Read => Metric::ReadThrottleEvents,
        Access::Write => Metric::WriteThrottleEvents,
    }
}

/// One that was throttled for this reason.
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
