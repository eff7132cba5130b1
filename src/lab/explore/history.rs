//! Serves stale reads from forks taken before recent writes. Forks are copy-on-write, so each costs microseconds.

use super::{Call, Event};
use crate::executor::{Executor, Request};
use crate::table::TableId;
use crate::time::{Span, Time};
use std::collections::VecDeque;

/// The longest lag of a replica or an index. AWS gives no bound, only "usually one second or less".
const LAG_MAX: Span = Span::from_ms(1_000);
/// The same in writes.
const SNAPSHOTS_MAX: usize = 64;

/// The state before a write.
#[derive(Debug)]
struct Snapshot {
    /// The write's request number.
    write: u32,
    at: Time,
    /// The tables that it wrote to.
    tables: Vec<TableId>,
    executor: Executor,
}

/// The recent snapshots, oldest first.
#[derive(Debug, Default)]
pub struct History(VecDeque<Snapshot>);

impl History {
    /// Adds a fork that was taken before a write.
    pub fn push(&mut self, executor: Executor, write: Call<'_>, tables: Vec<TableId>) {
        if self.0.len() == SNAPSHOTS_MAX {
            self.0.pop_front();
        }
        self.0.push_back(Snapshot {
            write: write.number,
            at: write.now,
            tables,
            executor,
        });
    }

    /// The snapshots that a read at `now` may see.
    fn recent(&mut self, now: Time) -> impl DoubleEndedIterator<Item = &mut Snapshot> {
        while self.0.pop_front_if(|snapshot| snapshot.at + LAG_MAX <= now).is_some() {}
        self.0.iter_mut()
    }

    /// The response to a read as of before a write; `None` if that is too long ago, or the read fails there.
    pub fn read_before(&mut self, write: u32, call: Call<'_>) -> Option<Vec<u8>> {
        let snapshot = self.recent(call.now).find(|snapshot| snapshot.write == write)?;
        snapshot.read(call.request)
    }

    /// One event for each distinct response other than the current one, naming the latest snapshot that gives it.
    pub fn stale_reads(&mut self, call: Call<'_>, tables: &[TableId], current: &[u8]) -> Vec<Event> {
        let mut seen = vec![current.to_vec()];
        let mut events = Vec::new();
        for snapshot in self.recent(call.now).rev() {
            if snapshot.tables.iter().any(|table| tables.contains(table))
                && let Some(response) = snapshot.read(call.request)
                && !seen.contains(&response)
            {
                events.push(Event::OlderThan(snapshot.write));
                seen.push(response);
            }
        }
        events
    }
}

impl Snapshot {
    fn read(&mut self, request: Request<'_>) -> Option<Vec<u8>> {
        // Time does not advance in a snapshot.
        self.executor.call(self.at, request).response.finished().ok()?.ok()
    }
}
