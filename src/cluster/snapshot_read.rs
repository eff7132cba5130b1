//! Evaluates a read request on the state at its call, instead of routing it to replicas. So it can wait for blocks while later writes execute.
//!
//! The result equals that of the replicas as long as the network is instant.

use super::Cluster;
use super::router::place_of;
use super::topology::TableOrIndex;
use crate::error::Error;
use crate::replica::{Replica, ahead_bytes, fill_page};
use crate::request::plan::{Get, Outcome, ShardRead, Walk, Walked, Work};
use crate::request::respond::ResponseMemory;
use crate::rows::Rows;
use crate::runs::Unread;
use crate::table::{History, TableName};
use crate::time::Time;
use crate::value::Item;
use crate::value::key::{KeyRange, PartitionHash};
use std::ops::ControlFlow;
use std::rc::Rc;

/// A batch of large items takes several rounds, so that its blocks are not all in memory beside its items.
const ROUND_BYTES_MAX: usize = 4 << 20;
/// Above this size, a round grows only while there is memory for it.
const ROUND_BYTES_MIN: usize = 512 << 10;
/// A bound on such a round, with the large item that ends it and the trial allocations.
const SMALL_ROUND_BYTES: usize = 3 * ROUND_BYTES_MIN;

/// Ends a batch of reads whose items outgrow the memory.
#[derive(Debug)]
pub struct ReadBound {
    /// The host's memory.
    pub memory: Box<dyn ResponseMemory>,
    /// Whether the response may leave keys unprocessed. Otherwise the request is rejected.
    pub may_shorten: bool,
}

/// A read request, with the state that it sees and its progress.
#[derive(Debug)]
pub(super) enum SnapshotRead {
    Item(Lookup),
    Items(Vec<Lookup>),
    Page(Page),
    Records(Box<(History, TableName, ShardRead, Time, Time)>),
}

#[derive(Debug)]
pub(super) struct Lookup {
    /// Present until `item` is known.
    unread: Option<(Get, Rows)>,
    item: Option<Item>,
}

#[derive(Debug)]
pub(super) struct Page {
    /// Each walk with each of its partitions, in the order of the result.
    visits: Vec<(Rc<Walk>, Rows)>,
    visited: usize,
    /// The keys that are left of the current visit, after a miss.
    rest: Option<KeyRange>,
    result: Box<Walked>,
}

/// The replica that has all acknowledged writes of a hash, and the last hash of its partition.
pub(super) fn leader(cluster: &Cluster, place: TableOrIndex, hash: PartitionHash) -> Option<(&Replica, PartitionHash)> {
    let (partition, hashes) = cluster.layout().get(place)?.owner_with_range(hash)?;
    Some((cluster.most_advanced(partition)?, *hashes.end()))
}

impl SnapshotRead {
    /// `None` for work that has to be routed: anything but a valid read, or one that may conflict with a transaction.
    pub fn of(cluster: &mut Cluster, work: &Work) -> Option<SnapshotRead> {
        let items = |gets: &mut dyn Iterator<Item = Option<&Get>>| {
            let mut lookups = Vec::new();
            for get in gets {
                lookups.push(Lookup::of(cluster, get?)?);
            }
            Some(SnapshotRead::Items(lookups))
        };
        match work {
            Work::Get(get) => Lookup::of(cluster, get).map(SnapshotRead::Item),
            Work::BatchGet(gets) => items(&mut gets.iter().map(Some)),
            Work::TransactGet(gets) => items(&mut gets.iter().map(|get| get.as_ref().ok())),
            Work::Walk(walk) => Page::of(cluster, &mut std::iter::once(Rc::clone(walk))).map(SnapshotRead::Page),
            Work::Walks(walks) => Page::of(cluster, &mut walks.iter().cloned().map(Rc::new)).map(SnapshotRead::Page),
            Work::Shard(read) => {
                let chain = cluster.consumers.shard_chains.get_mut(read.shard_chain)?;
                let (history, table) = chain.snapshot(&mut cluster.runtime);
                let read = ShardRead::clone(read);
                Some(SnapshotRead::Records(Box::new((
                    history,
                    table,
                    read,
                    cluster.date(),
                    cluster.retention_date(),
                ))))
            }
            Work::Write(_) | Work::BatchWrite(_) | Work::TransactWrite(_) | Work::Control(_) | Work::Answer => None,
        }
    }

    /// Continues it. Returns `None` after a miss.
    pub fn run(&mut self) -> Option<Result<Outcome, Error>> {
        match self {
            SnapshotRead::Item(lookup) => Some(lookup.run()?.map(|()| Outcome::Got(lookup.item.take()))),
            SnapshotRead::Items(lookups) => {
                // It continues after a miss, so that all blocks load in one round.
                for lookup in lookups.iter_mut() {
                    match lookup.run() {
                        Some(Err(error)) => return Some(Err(error)),
                        None if lookup.fills_round() => return None,
                        Some(Ok(())) | None => {}
                    }
                }
                let is_done = lookups.iter().all(|lookup| lookup.unread.is_none());
                let items = lookups.iter_mut().map(|lookup| lookup.item.take());
                is_done.then(|| Ok(Outcome::BatchGot(items.collect())))
            }
            SnapshotRead::Page(page) => Some(page.run()?.map(|()| Outcome::Walked(std::mem::take(&mut page.result)))),
            SnapshotRead::Records(records) => {
                let (history, table, read, now, retention_date) = &mut **records;
                match history.serve(read, *now, *retention_date) {
                    Ok(served) => Some(served.map(Outcome::Shard)),
                    Err(cause) => interrupted(cause, table),
                }
            }
        }
    }

    /// After a miss: ends a large batch if there is no memory for another round.
    pub fn stop_early(&mut self, bound: &ReadBound) -> Option<Result<Outcome, Error>> {
        let SnapshotRead::Items(lookups) = self else {
            return None;
        };
        let items = lookups.iter().filter_map(|lookup| lookup.item.as_ref());
        let bytes: usize = items.map(|item| item.bytes().len()).sum();
        // A round holds its reads, their blocks and their items. Rather than fail, a batch continues in small rounds.
        let round_bytes = if bound.may_shorten {
            ROUND_BYTES_MAX
        } else {
            SMALL_ROUND_BYTES
        };
        if bytes < crate::limits::PAGE_BYTES_MAX || bound.memory.has_range(3 * round_bytes) {
            return None;
        }
        if !bound.may_shorten {
            return Some(Err(bound.memory.shortage(bytes)));
        }
        // The response lists the keys with an error as unprocessed.
        let results = lookups.iter_mut().map(|lookup| match lookup.unread {
            Some(_) => Err(Error::InternalServerError),
            None => Ok(lookup.item.take()),
        });
        Some(Ok(Outcome::BatchGotSome(results.collect())))
    }

    /// The size of the rows that a page has evaluated, up to the most that it retains.
    pub fn page_bytes(&self) -> usize {
        match self {
            SnapshotRead::Page(page) => page.result.evaluated_bytes.min(crate::limits::PAGE_BYTES_MAX),
            SnapshotRead::Item(_) | SnapshotRead::Items(_) | SnapshotRead::Records(_) => 0,
        }
    }

    /// Frees the rows of a page. Its next attempt starts again.
    pub fn rewind(&mut self) {
        if let SnapshotRead::Page(page) = self {
            (page.visited, page.rest, *page.result) = (0, None, Walked::default());
        }
    }
}

fn interrupted<T>(cause: Unread, table: &TableName) -> Option<Result<T, Error>> {
    match cause {
        Unread::Miss => None,
        Unread::Failed => Some(Err(Error::unreadable(table))),
    }
}

impl Lookup {
    fn of(cluster: &Cluster, get: &Get) -> Option<Lookup> {
        let (leader, _) = leader(cluster, TableOrIndex::table(get.table.id), get.key.hash)?;
        leader.prepared().is_empty().then(|| Lookup {
            unread: Some((get.clone(), leader.rows().clone())),
            item: None,
        })
    }

    fn fills_round(&self) -> bool {
        let base = self.unread.as_ref().and_then(|(_, rows)| rows.base());
        base.is_some_and(|base| {
            let bytes = base.pager.requested_bytes() as usize;
            bytes > ROUND_BYTES_MAX || bytes > ROUND_BYTES_MIN && !base.pager.has_room(3 * bytes)
        })
    }

    fn run(&mut self) -> Option<Result<(), Error>> {
        if let Some((get, rows)) = &mut self.unread {
            match rows.item(get.key.bytes.as_bytes()) {
                Ok(item) => (self.unread, self.item) = (None, item),
                Err(cause) => {
                    // The overlay lacks the key, and holding it would make later writes copy its nodes.
                    *rows = Rows::on(rows.base(), rows.hashes());
                    return interrupted(cause, &get.table.name);
                }
            }
        }
        Some(Ok(()))
    }
}

impl Page {
    fn of(cluster: &Cluster, walks: &mut dyn Iterator<Item = Rc<Walk>>) -> Option<Page> {
        let mut visits = Vec::new();
        for walk in walks {
            let (first, mut hash) = (visits.len(), *walk.hashes.start());
            loop {
                let (leader, last) = leader(cluster, place_of(&walk), hash)?;
                let rows = leader.source(walk.source).filter(|_| !walk.hashes.is_empty());
                let at = if walk.forward { visits.len() } else { first };
                visits.insert(at, (Rc::clone(&walk), rows.cloned().unwrap_or_default()));
                if last >= *walk.hashes.end() {
                    break;
                }
                hash = PartitionHash(last.0 + 1);
            }
        }
        Some(Page {
            visits,
            visited: 0,
            rest: None,
            result: Box::default(),
        })
    }

    fn run(&mut self) -> Option<Result<(), Error>> {
        while let Some([(walk, rows), later @ ..]) = self.visits.get(self.visited..) {
            match fill_page(rows, self.rest.as_ref().unwrap_or(&walk.range), walk, &mut self.result) {
                Ok(true) => break,
                Ok(false) => (self.visited, self.rest) = (self.visited + 1, None),
                Err(stop) => {
                    self.read_ahead(walk, &stop.rest, later);
                    self.rest = Some(stop.rest);
                    return interrupted(stop.cause, &walk.table.name);
                }
            }
            if later.first().is_some_and(|(next, _)| !Rc::ptr_eq(next, walk)) {
                self.result.end_walk(walk);
            }
        }
        Some(Ok(()))
    }

    /// Requests the blocks of later visits, each of which would otherwise take rounds of its own.
    fn read_ahead(&self, current: &Rc<Walk>, rest: &KeyRange, later: &[(Rc<Walk>, Rows)]) {
        for visits in later.chunk_by(|a, b| Rc::ptr_eq(&a.0, &b.0)) {
            let Some((walk, rows)) = visits.first() else { continue };
            let (range, shares) = match Rc::ptr_eq(walk, current) {
                true => (rest, 1),
                false => (&walk.range, later.len()),
            };
            let bytes = ahead_bytes(rows, walk, &self.result) / shares;
            // All partitions share the base.
            let _ = Rows::on(rows.base(), 0..=u64::MAX).scan(range, walk.forward, bytes, |_| ControlFlow::Break(()));
        }
    }
}
