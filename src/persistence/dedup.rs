//! The deduplication cache, which makes retried writes idempotent across a failover.
//!
//! One browser tab owns a database, and the others send it their requests. If it closes before it responds, they retry with the next owner,
//! which must not execute a write twice. So the response to a write is stored in the same commit batch as its changes.

use crate::cluster::Ticket;
use crate::ordered::OrderedMap;
use crate::store::answer::{KeptAnswer, Outcome, Sender};
use crate::store::records::RecordWriter;
use crate::time::Time;
use std::collections::VecDeque;

/// The number of clients in the cache. A client draws a new id whenever it is opened, so most ids are obsolete.
const SENDERS_MAX: usize = 100;
/// A response of this length has no item.
const EMPTY_BYTES: usize = 16;

/// Responses that their clients have not acknowledged.
#[derive(Debug, Default)]
pub struct DedupCache {
    /// The time of the next insert.
    pub now: Time,
    senders: OrderedMap<Sender, ClientEntries>,
    inserts: u64,
}

#[derive(Debug, Default)]
struct ClientEntries {
    /// By request number. A burst may have many thousands, so an insert must not visit them all.
    entries: VecDeque<Entry>,
    /// Whether any entry may be unpersisted.
    is_dirty: bool,
    /// The value of [`DedupCache::inserts`] at its last insert.
    last: u64,
    time: Time,
}

#[derive(Debug)]
struct Entry {
    answer: KeptAnswer,
    is_persisted: bool,
    /// Set if its request is pending.
    ticket: Option<Ticket>,
}

impl ClientEntries {
    fn position(&self, number: u64) -> Result<usize, usize> {
        self.entries.binary_search_by_key(&number, |entry| entry.answer.number)
    }
}

impl DedupCache {
    /// Caches a response. It replaces an earlier one to the same request, and evicts those that the client has acknowledged.
    pub fn insert(&mut self, answer: KeptAnswer, ticket: Option<Ticket>) {
        self.add(Entry {
            answer,
            is_persisted: false,
            ticket,
        });
    }

    /// Adds an entry that is already persisted.
    pub(super) fn load(&mut self, answer: KeptAnswer) {
        self.add(Entry {
            answer,
            is_persisted: true,
            ticket: None,
        });
    }

    fn add(&mut self, entry: Entry) {
        let KeptAnswer {
            sender,
            number,
            answered,
            ..
        } = entry.answer;
        self.inserts += 1;
        let client = self.senders.get_or_insert_with(sender, ClientEntries::default);
        (client.last, client.time) = (self.inserts, self.now);
        client.is_dirty |= !entry.is_persisted;
        while (client.entries.pop_front_if(|first| first.answer.number <= answered)).is_some() {}
        match client.position(number) {
            Ok(at) => {
                if let Some(earlier) = client.entries.get_mut(at) {
                    *earlier = entry;
                }
            }
            Err(at) => client.entries.insert(at, entry),
        }
        if self.senders.len() > SENDERS_MAX {
            let oldest = self.senders.iter().min_by_key(|(_, client)| client.last);
            if let Some(sender) = oldest.map(|(sender, _)| *sender) {
                self.senders.remove(&sender);
            }
        }
    }

    /// The outcome of a request; `None` if it was not executed or changed nothing.
    pub fn get(&self, sender: Sender, number: u64) -> Option<&Outcome> {
        let client = self.senders.get(&sender)?;
        Some(&client.entries.get(client.position(number).ok()?)?.answer.outcome)
    }

    /// Writes the new entries to a commit batch. A request that `is_queued` has had no effect, so the next owner may execute it.
    pub(super) fn write_changes(&mut self, is_queued: &dyn Fn(Ticket) -> bool, out: &mut RecordWriter) {
        for (_, client) in self.senders.iter_mut().filter(|(_, client)| client.is_dirty) {
            client.is_dirty = false;
            for entry in client.entries.iter_mut().filter(|entry| !entry.is_persisted) {
                if entry.ticket.is_some_and(is_queued) {
                    client.is_dirty = true;
                } else {
                    (entry.is_persisted, entry.ticket) = (true, None);
                    out.answer(&entry.answer);
                }
            }
        }
    }

    /// The same for all entries and a checkpoint, least recently active client first. A response may contain deleted items. So it is
    /// stored as unknown if it exceeds `bytes_max`, or its client has been idle since `idle_since`.
    pub(super) fn write_all(
        &self,
        is_queued: &dyn Fn(Ticket) -> bool,
        bytes_max: usize,
        idle_since: Time,
        out: &mut RecordWriter,
    ) {
        let mut clients: Vec<&ClientEntries> = self.senders.values().collect();
        crate::sort::by(&mut clients, |a, b| a.last.cmp(&b.last));
        for client in clients {
            let bytes_max = if client.time < idle_since {
                EMPTY_BYTES
            } else {
                bytes_max
            };
            for Entry { answer, ticket, .. } in &client.entries {
                match &answer.outcome {
                    _ if ticket.is_some_and(is_queued) => {}
                    Outcome::Done(bytes) | Outcome::Failed(bytes) if bytes.len() > bytes_max => {
                        out.answer(&KeptAnswer {
                            outcome: Outcome::Begun,
                            ..*answer
                        })
                    }
                    Outcome::Done(_) | Outcome::Failed(_) | Outcome::Begun => out.answer(answer),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(sender: u64, number: u64, answered: u64) -> KeptAnswer {
        KeptAnswer {
            sender: Sender(sender),
            number,
            answered,
            outcome: Outcome::Done(vec![number as u8]),
        }
    }

    #[test]
    fn a_response_is_cached_until_its_client_acknowledges_it() {
        let mut cache = DedupCache::default();
        for number in 1..=3 {
            cache.insert(answer(7, number, 0), None);
        }
        cache.insert(answer(7, 4, 2), None);
        assert_eq!(cache.get(Sender(7), 2), None);
        assert_eq!(cache.get(Sender(7), 3), Some(&Outcome::Done(vec![3])));
        assert_eq!(cache.get(Sender(8), 3), None);
    }

    #[test]
    fn acknowledged_responses_are_not_persisted() {
        let mut cache = DedupCache::default();
        for number in 1..=1_000 {
            cache.insert(answer(7, number, number - 1), None);
        }
        cache.insert(answer(8, 1, 0), None);
        let (mut batch, mut expected) = (RecordWriter::default(), RecordWriter::default());
        expected.answer(&answer(7, 1_000, 999));
        expected.answer(&answer(8, 1, 0));
        for _ in 0..2 {
            cache.write_changes(&|_| false, &mut batch);
            assert_eq!(batch.len(), expected.len());
        }
    }

    #[test]
    fn responses_replace_their_pending_entries_in_any_order() {
        let mut cache = DedupCache::default();
        for number in [5, 2, 9, 3] {
            cache.insert(
                KeptAnswer {
                    outcome: Outcome::Begun,
                    ..answer(7, number, 0)
                },
                None,
            );
        }
        cache.insert(answer(7, 9, 2), None);
        cache.insert(answer(7, 3, 0), None);
        assert_eq!(
            [2, 3, 4, 5, 9].map(|number| cache.get(Sender(7), number).cloned()),
            [
                None,
                Some(Outcome::Done(vec![3])),
                None,
                Some(Outcome::Begun),
                Some(Outcome::Done(vec![9]))
            ]
        );
    }

    #[test]
    fn a_queued_request_is_persisted_once_it_has_started() {
        let mut cache = DedupCache::default();
        cache.insert(
            KeptAnswer {
                outcome: Outcome::Begun,
                ..answer(7, 1, 0)
            },
            Some(Ticket(1)),
        );
        let empty = RecordWriter::default().len();
        for is_queued in [true, false] {
            let (mut batch, mut catalog) = (RecordWriter::default(), RecordWriter::default());
            cache.write_all(&|_| is_queued, usize::MAX, Time::default(), &mut catalog);
            cache.write_changes(&|_| is_queued, &mut batch);
            assert_eq!([batch.len() == empty, catalog.len() == empty], [is_queued; 2]);
        }
    }

    #[test]
    fn a_catalog_omits_long_and_old_responses() {
        let mut cache = DedupCache::default();
        let outcome = Outcome::Done(vec![0; 100]);
        cache.insert(
            KeptAnswer {
                outcome,
                ..answer(7, 1, 0)
            },
            None,
        );
        for (bytes_max, idle_ms, is_stored) in [(100, 0, true), (99, 0, false), (100, 1, false)] {
            let mut catalog = RecordWriter::default();
            cache.write_all(&|_| false, bytes_max, Time::from_whole_ms(idle_ms), &mut catalog);
            assert_eq!(catalog.len() > 100, is_stored);
        }
    }

    #[test]
    fn the_least_recently_active_client_is_evicted() {
        let mut cache = DedupCache::default();
        for sender in 0..=SENDERS_MAX as u64 {
            cache.insert(answer(0, sender + 1, 0), None);
            cache.insert(answer(sender, 1_000, 0), None);
        }
        assert_eq!(cache.get(Sender(1), 1_000), None);
        assert!(cache.get(Sender(0), 1_000).is_some());
        assert!(cache.get(Sender(SENDERS_MAX as u64), 1_000).is_some());
    }
}
