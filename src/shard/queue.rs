//! The clients' requests that have not started. They start in arrival order, except that those on other rows pass a write that waits long.

use super::node::Node;
use super::rows::RowId;
use super::task::Task;
use crate::executor::OwnedRequest;
use crate::request::plan::{Source, Walk, Work};
use crate::table::TableId;
use std::cell::OnceCell;
use std::collections::{BTreeSet, VecDeque};
use std::future::poll_fn;
use std::ops::RangeInclusive;
use std::pin::pin;
use std::rc::Rc;

/// The tasks that wait renew their holds at each poll, so a hold cannot outlast its wait.
#[derive(Default)]
pub struct Queue {
    entries: VecDeque<Entry>,
    is_held: bool,
    held_rows: Vec<Rc<[RowId]>>,
    blocked: Blocked,
}

/// The requests at the front that cannot pass the holds. It is kept until a hold ends, so that a new request is examined only once.
#[derive(Default)]
struct Blocked {
    holds: Vec<Rc<[RowId]>>,
    count: usize,
    /// Those of the holds and of the requests.
    rows: BTreeSet<RowId>,
    /// Ranges are not indexed: no write passes a Query or a Scan, and nothing passes the change of a table.
    has_range: bool,
}

impl Blocked {
    fn follow(&mut self, holds: &[Rc<[RowId]>]) {
        let is_kept = |(at, known)| holds.get(at).is_some_and(|hold| Rc::ptr_eq(hold, known));
        if !self.holds.iter().enumerate().all(is_kept) {
            *self = Blocked::default();
        }
        for hold in holds.iter().skip(self.holds.len()) {
            self.rows.extend(hold.iter().cloned());
            self.holds.push(Rc::clone(hold));
        }
    }
}

struct Entry {
    task: Task<'static, ()>,
    /// `None` for an input that is no request of the API.
    request: Option<OwnedRequest>,
    footprint: OnceCell<Footprint>,
}

/// The read set or write set of a request.
#[derive(Default)]
struct Footprint {
    is_write: bool,
    rows: Vec<RowId>,
    partitions: Vec<(TableId, RangeInclusive<u64>)>,
}

impl Footprint {
    /// It is empty for a request that is rejected, and for one that reads a stream or a GSI, which may lag anyway.
    fn of(node: &Node, request: &OwnedRequest) -> Self {
        let request = request.as_request();
        let Ok(plan) = node.executor().plan(request) else {
            return Footprint::default();
        };
        let is_write = !request.operation.is_read();
        let partitions_of = |walk: &Walk| match walk.source {
            Source::Table | Source::Local(_) => Some((walk.table.id, walk.hashes.start().0..=walk.hashes.end().0)),
            Source::Global(_) | Source::Vector(_) => None,
        };
        let (mut rows, mut partitions) = (Vec::new(), Vec::new());
        match &plan.work {
            Work::Get(get) => rows.push(RowId::of_get(get)),
            Work::BatchGet(gets) => rows.extend(gets.iter().map(RowId::of_get)),
            Work::TransactGet(gets) => rows.extend(gets.iter().flatten().map(RowId::of_get)),
            Work::Write(_) | Work::BatchWrite(_) | Work::TransactWrite(_) => rows = RowId::written_by(&plan.work),
            Work::Walk(walk) => partitions.extend(partitions_of(walk)),
            Work::Walks(walks) => partitions.extend(walks.iter().filter_map(partitions_of)),
            Work::Control(control) if is_write => {
                partitions.extend(control.table().map(|table| (table.id, 0..=u64::MAX)));
            }
            Work::Control(_) | Work::Shard(_) | Work::Answer => {}
        }
        Footprint {
            is_write,
            rows,
            partitions,
        }
    }

    fn overlaps(&self, rows: &BTreeSet<RowId>) -> bool {
        let has_row_in = |(table, hashes): &(TableId, RangeInclusive<u64>)| {
            let start = RowId::new(*table, &hashes.start().to_be_bytes());
            let first = rows.range(start..).next();
            first.is_some_and(|row| row.table == table.0 && hashes.contains(&row.hash()))
        };
        self.rows.iter().any(|row| rows.contains(row)) || self.partitions.iter().any(has_row_in)
    }
}

impl Queue {
    pub fn push(&mut self, task: Task<'static, ()>, request: Option<OwnedRequest>) {
        let footprint = OnceCell::new();
        self.entries.push_back(Entry {
            task,
            request,
            footprint,
        });
    }

    /// Keeps all requests from starting.
    pub fn hold(&mut self) {
        self.is_held = true;
    }

    pub fn release_holds(&mut self) {
        self.is_held = false;
        self.held_rows.clear();
    }

    /// Removes the first request that may start.
    pub fn pop(&mut self, node: &Node) -> Option<Task<'static, ()>> {
        if self.is_held {
            return None;
        }
        self.blocked.follow(&self.held_rows);
        let position = match self.held_rows.is_empty() {
            true => 0,
            false => self.first_independent(node)?,
        };
        Some(self.entries.remove(position)?.task)
    }

    /// The first request that depends neither on the held rows, nor on a request that it would pass.
    fn first_independent(&mut self, node: &Node) -> Option<usize> {
        let blocked = &mut self.blocked;
        loop {
            let entry = self.entries.get(blocked.count)?;
            let footprint = entry.footprint.get_or_init(|| {
                let request = entry.request.as_ref();
                request.map_or_else(Footprint::default, |request| Footprint::of(node, request))
            });
            let must_wait = blocked.has_range && footprint.is_write || footprint.overlaps(&blocked.rows);
            if !must_wait {
                return Some(blocked.count);
            }
            if !footprint.partitions.is_empty() {
                if footprint.is_write {
                    return None;
                }
                blocked.has_range = true;
            }
            blocked.rows.extend(footprint.rows.iter().cloned());
            blocked.count += 1;
        }
    }
}

impl Node {
    /// Runs `future`. While it waits, no queued request that depends on these rows starts. It must not wait for another shard: behind
    /// a Scan or the change of a table, unrelated requests would depend on that shard too.
    pub async fn holding<T>(&self, rows: impl Fn() -> Vec<RowId>, future: impl Future<Output = T>) -> T {
        let (mut future, held) = (pin!(future), OnceCell::new());
        poll_fn(|context| {
            let poll = future.as_mut().poll(context);
            if poll.is_pending() {
                let held: &Rc<[RowId]> = held.get_or_init(|| rows().into());
                let mut queue = self.scheduler.queue.borrow_mut();
                queue.held_rows.extend((!held.is_empty()).then(|| Rc::clone(held)));
            }
            poll
        })
        .await
    }
}
