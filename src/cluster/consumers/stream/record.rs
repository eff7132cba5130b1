//! Appends stream records, rolls shards over, and trims expired records and shards.

use super::{RETENTION, Recording, SHARD_LIFE_MS};
use crate::cluster::message::ShardChainId;
use crate::replica::{self, Entry, RowChange};
use crate::table::{Author, ChangeKind, History, Shard, ShardEnd, ShardId, StreamId, StreamRecord};
use crate::time::Time;
use crate::value::{Item, equal_maps};
use std::rc::Rc;

impl History {
    /// Records the changes of a log entry.
    pub(super) fn record(&mut self, recording: &Recording, entry: &Entry, now: Time) {
        for change in entry.change.rows() {
            self.record_change(recording, change, now);
        }
    }

    /// Records a change unless it is a no-op, rolling the shard over first if that is due.
    fn record_change(&mut self, recording: &Recording, change: &RowChange, now: Time) {
        let Some(kind) = kind_of(change) else { return };
        let (before, after) = (&change.before, &change.after);
        let Some(row) = after.as_ref().or(before.as_ref()) else {
            return;
        };
        self.roll(recording.stream, now);
        if recording.numbers_by_date {
            self.next = self.next.not_before(now);
        }
        let image = |wanted: bool, row: &Option<replica::Row>| {
            let row = row.as_ref().filter(|_| wanted);
            row.map(|row| row.item().clone())
        };
        Rc::make_mut(&mut self.records).push_back(StreamRecord {
            number: self.next,
            at: now,
            kind,
            author: change.author,
            keys: recording.schema.key_of(row.item().attributes()),
            new: image(recording.view.has_new(), after),
            old: image(recording.view.has_old(), before),
        });
        self.next = self.next.next();
    }

    /// Closes a non-empty shard that has reached its lifetime, and opens its child.
    fn roll(&mut self, stream: StreamId, now: Time) {
        let now_ms = now.whole_ms();
        let Some(open) = self.shards.last().filter(|shard| shard.end.is_none()) else {
            return;
        };
        // A shard opened in the future was stored under a clock that was ahead of the current one.
        let is_over = open.id.opened_ms() + SHARD_LIFE_MS <= now_ms || open.id.opened_ms() > now_ms;
        if open.first.next() < self.next && is_over {
            let parent = open.id;
            self.close(now);
            self.open(stream, Some(parent), now_ms);
        }
    }

    /// Dates no record later than `date` or than its successor. Retention and searches need ascending times.
    pub fn set_back(&mut self, mut date: Time) {
        let times = self.records.iter().map(|record| record.at);
        if !times.chain([date]).is_sorted() {
            for record in Rc::make_mut(&mut self.records).iter_mut().rev() {
                date = date.min(record.at);
                record.at = date;
            }
        }
        let first = self.records.front().map_or(date, |record| record.at);
        self.stored.set_back(first.micros());
    }

    /// True if the last shard is open.
    pub fn is_open(&self) -> bool {
        self.shards.last().is_some_and(|last| last.end.is_none())
    }

    /// Opens a shard. As on AWS, its starting sequence number belongs to no record, and is above all numbers of its parent.
    pub fn open(&mut self, stream: StreamId, parent: Option<ShardId>, now_ms: u64) {
        assert!(!self.is_open(), "a shard chain has at most one open shard");
        let id = ShardId::new(stream, now_ms, self.next);
        if !self.shards.is_empty() {
            self.next = self.next.next();
        }
        self.shards.push(Shard {
            id,
            parent,
            first: self.next.previous(),
            end: None,
            shard_chain: self
                .shards
                .last()
                .map_or(ShardChainId::default(), |last| last.shard_chain),
        });
        self.distinguish_second(stream);
    }

    /// If the first shard ends empty within its first millisecond, its child gets the same id. So that takes one from the first's starting
    /// sequence number, which no other id uses. Earlier releases have stored such pairs.
    #[cold]
    pub(super) fn distinguish_second(&mut self, stream: StreamId) {
        if let [first, second, later @ ..] = &mut self.shards[..]
            && first.id == second.id
        {
            second.id = ShardId::new(stream, first.id.opened_ms(), first.first);
            if let Some(third) = later.first_mut() {
                third.parent = Some(second.id);
            }
        }
    }

    /// Closes the open shard. An empty shard ends at its starting sequence number.
    pub fn close(&mut self, now: Time) {
        let next = &mut self.next;
        if let Some(open) = self.shards.last_mut().filter(|shard| shard.end.is_none()) {
            // Earlier releases started a shard at the number of its first record.
            if open.first == *next {
                *next = next.next();
            }
            open.end = Some(ShardEnd {
                last: next.previous(),
                closed_ms: now.whole_ms(),
            });
        }
    }

    /// Drops expired records and shards. Returns true if any shard was dropped.
    pub(in crate::cluster) fn trim(&mut self, now: Time) -> bool {
        let old = |record: &StreamRecord| record.at + RETENTION <= now;
        if self.records.front().is_some_and(old) {
            let records = Rc::make_mut(&mut self.records);
            while let Some(record) = records.pop_front_if(|record| old(record)) {
                self.trimmed = record.number;
            }
        }
        let shards = self.shards.len();
        let kept = |end: ShardEnd| Time::from_whole_ms(end.closed_ms) + RETENTION > now;
        self.shards.retain(|shard| shard.end.is_none_or(kept));
        self.shards.len() != shards
    }
}

/// The event type of a change; `None` if the item is unchanged.
fn kind_of(change: &RowChange) -> Option<ChangeKind> {
    match (&change.before, &change.after) {
        _ if change.author == Author::Migration => None,
        (None, None) => None,
        (None, Some(_)) => Some(ChangeKind::Insert),
        (Some(_), None) => Some(ChangeKind::Remove),
        (Some(before), Some(after)) => (!same(before.item(), after.item())).then_some(ChangeKind::Modify),
    }
}

fn same(a: &Item, b: &Item) -> bool {
    a.bytes() == b.bytes() || equal_maps(a.attributes(), b.attributes())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::RecordNumber;
    use crate::value::key::PartitionHash;

    const STREAM: StreamId = StreamId(1);

    /// Three empty shards of one millisecond.
    fn rolled_over() -> History {
        let mut history = History::new(PartitionHash(0), RecordNumber::first_of(0));
        for _ in 0..3 {
            history.close(Time::from_whole_ms(5));
            history.open(STREAM, history.shards.last().map(|parent| parent.id), 5);
        }
        history
    }

    #[test]
    fn empty_shards_of_one_millisecond_have_different_ids() {
        let shards = rolled_over().shards;
        let [first, second, third] = [0, 1, 2].map(|at| shards[at].id);
        assert!(first != second && second != third && first != third);
        assert_eq!([shards[1].parent, shards[2].parent], [Some(first), Some(second)]);
    }

    #[test]
    fn equal_ids_of_an_earlier_release_are_distinguished() {
        let mut stored = rolled_over();
        let id = stored.shards[0].id;
        (stored.shards[1].id, stored.shards[2].parent) = (id, Some(id));
        stored.distinguish_second(STREAM);
        assert_eq!(stored.shards, rolled_over().shards);
    }
}
