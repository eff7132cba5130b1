//! Reads the records of a shard chain, whether they are in its stored log or in memory.
//!
//! An entry of the log has a record's number, its time in microseconds, and the record ([`super::change`]).

use super::change;
use crate::rows::READ_AHEAD_BYTES;
use crate::runs::{Log, Unread};
use crate::table::{History, RecordNumber, StreamRecord};
use crate::time::Time;
use crate::value::flat::Cursor;
use crate::value::key::{KeyRange, OrderedBytes};
use std::ops::ControlFlow;

/// The key and value of a record's entry.
pub fn entry(record: &StreamRecord) -> (Vec<u8>, Vec<u8>) {
    let mut value = Vec::with_capacity(record.size_bytes() + 32);
    change::write(record, &mut value);
    (Log::key(record.number.as_u64(), record.at.micros(), &[]), value)
}

/// Whether the log may have retained records from this number on.
pub fn has_stored(history: &History, from: RecordNumber) -> bool {
    let last = history.stored.last().map(|(number, _)| RecordNumber::from_u64(number));
    last.is_some_and(|last| last >= from && last > history.trimmed)
}

/// Visits the retained records from a number on, until `visit` breaks. `count` is the number that it is expected to take.
///
/// # Errors
/// [`Unread`]
pub fn scan(
    history: &History,
    from: RecordNumber,
    count: usize,
    visit: &mut dyn FnMut(StreamRecord) -> ControlFlow<()>,
) -> Result<(), Unread> {
    if has_stored(history, from) {
        let key = |number: u64| OrderedBytes::new(&number.to_be_bytes());
        let range = KeyRange {
            from: key(from.as_u64().max(history.trimmed.as_u64().saturating_add(1))),
            to: Some(key(history.next.as_u64())),
        };
        let mut scan = history
            .stored
            .scan(range, true, count.saturating_mul(1024).min(READ_AHEAD_BYTES));
        while let Some(entry) = scan.next_entry()? {
            let record = entry
                .value
                .and_then(|value| change::read(&mut Cursor::new(value.bytes)));
            let at = Time::from_micros(history.stored.time(entry.key));
            if visit(StreamRecord {
                at,
                ..record.ok_or(Unread::Failed)?
            })
            .is_break()
            {
                return Ok(());
            }
        }
    }
    let first = history.records.partition_point(|record| record.number < from);
    let _ = history.records.range(first..).cloned().try_for_each(visit);
    Ok(())
}

/// The number of the first retained record at or after a time.
///
/// # Errors
/// [`Unread`]
pub fn first_at(history: &History, time: Time) -> Result<Option<RecordNumber>, Unread> {
    let stored = history.stored.first_key_at(time.micros())?;
    let stored = stored.map(|key| RecordNumber::from_u64(Log::number(key.as_bytes())));
    let earlier = history.records.partition_point(|record| record.at < time);
    Ok(stored.or(history.records.get(earlier).map(|record| record.number)))
}

/// Advances [`History::trimmed`] over the stored records before a time.
///
/// # Errors
/// [`Unread`]
pub fn trim(history: &mut History, retained_from: Time) -> Result<(), Unread> {
    let log = &history.stored;
    let Some((last, _)) = log.last().filter(|_| has_stored(history, RecordNumber::ZERO)) else {
        return Ok(());
    };
    let expired = match log.first_key_at(retained_from.micros())? {
        None => Some(last),
        Some(first) => {
            let mut scan = log.scan(KeyRange::all().before(first.as_bytes()), false, 0);
            scan.next_entry()?.map(|entry| Log::number(entry.key))
        }
    };
    history.trimmed = history.trimmed.max(RecordNumber::from_u64(expired.unwrap_or(0)));
    Ok(())
}
