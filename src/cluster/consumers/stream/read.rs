//! Serves GetShardIterator and GetRecords from a shard chain.

use super::{ITERATOR_LIFE_MS, RETENTION, retained_from};
use crate::error::stream::StreamFault;
use crate::error::{Error, Missing};
use crate::limits;
use crate::request::plan::{RecordsRead, ShardAsk, ShardPlace, ShardRead, ShardTold, Starting};
use crate::runs::Unread;
use crate::store::stream_log;
use crate::table::{History, RecordNumber, Shard, StreamRecord};
use crate::time::Time;
use std::ops::ControlFlow;

impl History {
    /// Serves a request for one shard. The response is ResourceNotFoundException if the shard was trimmed, or an iterator error that the API
    /// documents.
    ///
    /// # Errors
    /// [`Unread`]
    pub(in crate::cluster) fn serve(
        &mut self,
        read: &ShardRead,
        now: Time,
        retention_date: Time,
    ) -> Result<Result<ShardTold, Error>, Unread> {
        let Some(shard) = self.shards.iter().find(|shard| shard.id == read.shard).copied() else {
            // The shard expired after the request was planned.
            return Ok(Err(Error::ResourceNotFoundException(Missing::Resource)));
        };
        // A reader at the end of the stream needs no stored record.
        let first = match read.ask {
            ShardAsk::Place(Starting::TrimHorizon | Starting::Latest) => shard.end.map_or(self.next, |end| end.last),
            ShardAsk::Place(Starting::At(number) | Starting::After(number)) => number,
            ShardAsk::Place(Starting::AtTimestamp { .. }) => RecordNumber::ZERO,
            ShardAsk::Records { from, .. } => from.next,
        };
        if stream_log::has_stored(self, first) {
            stream_log::trim(self, retained_from(retention_date))?;
        }
        Ok(match read.ask {
            ShardAsk::Place(starting) => {
                let found = match starting {
                    // Readers see whole seconds.
                    Starting::AtTimestamp { epoch_ms } => stream_log::first_at(
                        self,
                        Time::from_whole_ms(epoch_ms.div_ceil(1000).saturating_mul(1000))
                            .max(retained_from(retention_date)),
                    )?,
                    Starting::TrimHorizon | Starting::Latest | Starting::At(_) | Starting::After(_) => None,
                };
                self.iterator(&shard, starting, found, now)
                    .map(Box::new)
                    .map(ShardTold::Place)
            }
            ShardAsk::Records { from, limit } => match self.check_iterator(from, now) {
                Ok(()) => Ok(ShardTold::Records(Box::new(self.read(&shard, from, limit, now)?))),
                Err(error) => Err(error),
            },
        })
    }

    /// GetShardIterator. `found` is the first record at its timestamp, if it has one.
    fn iterator(
        &self,
        shard: &Shard,
        starting: Starting,
        found: Option<RecordNumber>,
        now: Time,
    ) -> Result<ShardPlace, Error> {
        let within = |number: RecordNumber| {
            let passed = shard.end.is_some_and(|end| number > end.last);
            if number < shard.first || passed {
                return Err(Error::invalid(StreamFault::SequenceNumber));
            }
            Ok(number)
        };
        let (next, horizon) = match starting {
            Starting::TrimHorizon => (shard.first, true),
            Starting::Latest => (shard.end.map_or(self.next, |end| end.last.next()), false),
            Starting::At(number) => (within(number)?, false),
            Starting::After(number) => (within(number)?.next(), false),
            Starting::AtTimestamp { epoch_ms } => self.at_timestamp(shard, epoch_ms, found, now)?,
        };
        self.check_trimmed(next, horizon)?;
        Ok(ShardPlace {
            next: if horizon && self.has_dropped() { self.next } else { next },
            horizon,
            issued_ms: Some(now.whole_ms()),
        })
    }

    /// The first record at or after a timestamp, or the end of the shard. A timestamp older than the retention period
    /// acts as TRIM_HORIZON.
    fn at_timestamp(
        &self,
        shard: &Shard,
        epoch_ms: u64,
        found: Option<RecordNumber>,
        now: Time,
    ) -> Result<(RecordNumber, bool), Error> {
        if epoch_ms > now.whole_ms() {
            return Err(Error::invalid(StreamFault::TimestampInFuture));
        }
        if Time::from_whole_ms(epoch_ms) + RETENTION <= now {
            return Ok((shard.first, true));
        }
        let found = found.unwrap_or(self.next);
        let after_last = shard.end.map_or(self.next, |end| end.last.next());
        Ok((found.max(shard.first).min(after_last), false))
    }

    fn check_trimmed(&self, next: RecordNumber, horizon: bool) -> Result<(), Error> {
        if self.trimmed != RecordNumber::ZERO && next <= self.trimmed && !horizon {
            return Err(Error::TrimmedDataAccessException);
        }
        Ok(())
    }

    fn check_iterator(&self, from: ShardPlace, now: Time) -> Result<(), Error> {
        if from
            .issued_ms
            .is_some_and(|issued| issued + ITERATOR_LIFE_MS < now.whole_ms())
        {
            return Err(Error::ExpiredIteratorException);
        }
        // A caller's TRIM_HORIZON iterator skips expired records, but reports dropped ones.
        let reports_drop = from.issued_ms.is_some() && self.has_dropped();
        self.check_trimmed(from.next, from.horizon && !reports_drop)
    }

    /// GetRecords.
    fn read(&self, shard: &Shard, from: ShardPlace, limit: usize, now: Time) -> Result<RecordsRead, Unread> {
        let (mut records, mut bytes, mut has_more) = (Vec::new(), 0, false);
        stream_log::scan(self, from.next, limit, &mut |record| {
            if shard.end.is_some_and(|end| record.number > end.last) {
                return ControlFlow::Break(());
            }
            bytes += record.size_bytes();
            has_more = records.len() == limit || (bytes > limits::RECORDS_BYTES_MAX && !records.is_empty());
            if has_more {
                return ControlFlow::Break(());
            }
            records.push(record);
            ControlFlow::Continue(())
        })?;
        let ended = shard.end.is_some() && !has_more;
        let read: Option<RecordNumber> = records.last().map(|record: &StreamRecord| record.number);
        let next = ShardPlace {
            next: read.map_or(from.next, RecordNumber::next),
            horizon: from.horizon && read.is_none(),
            issued_ms: from.issued_ms.map(|_| now.whole_ms()),
        };
        Ok(RecordsRead {
            records,
            next: (!ended).then_some(next),
        })
    }
}
