//! Compares each GSI and vector index with its table, across shards and while they serve.
//!
//! The digest of a set of rows is the sum of their hashes, so the shards' digests add up. They are taken on a consistent cut:
//!
//! 1. Each shard takes a snapshot of its tables, delivers the index changes up to it, and holds back later ones.
//! 2. Once all have done so, each takes a snapshot of its entries.
//! 3. Each releases its index changes, and reads both snapshots.
//!
//! Nothing is stored. After a restart, a split or a change of the catalog during the cut, the comparison starts over.
//!
//! A repeated message can begin a dropped comparison again, on a later snapshot that is not part of the cut. So each shard returns a nonce in
//! steps 1 and 3, and the comparison also starts over if their sums differ.

use super::backfill::SLICE_PAUSE;
use super::map::{HashRange, ROOT, ShardNumber};
use super::message::{Fault, Reply};
use super::node::Node;
use super::relay::unavailable;
use super::report::{self, Inspect, Report};
use super::retry::{self, Backoff};
use super::{outbox, rollback, rows};
use crate::error::Error;
use crate::ordered::OrderedMap;
use crate::replica::{Canary, is_in};
use crate::rows::TableSnapshot;
use crate::table::{Catalog, FedIndex, IndexStatus, Table};
use crate::time::{Span, Time};
use crate::value::Item;
use crate::value::key::KeyRange;
use serde::{Deserialize, Serialize};
use std::rc::Rc;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The longest that one message works.
const STEP_TIMEOUT: Span = Span::from_ms(5_000);
/// A comparison without a message for this long is dropped, which releases its index changes and snapshots.
const EXPIRY: Span = Span::from_ms(15_000);
/// The host keeps a shard in memory while it has a timer of this length.
const EXPIRY_POLL: Span = Span::from_ms(1_000);
const COMPARISONS_MAX: usize = 4;
const ATTEMPTS_MAX: u32 = 10;
const SLICE_BYTES: usize = 256 << 10;

/// By index, the digest of its entries minus that of the entries that the items imply. `None` if stored rows cannot be read.
type Differences = Vec<Option<u64>>;

/// The comparisons in which a shard takes part.
#[derive(Debug, Default)]
pub struct Comparisons {
    by_id: OrderedMap<u64, Comparison>,
    /// How many have begun since the load.
    begun: u64,
}

impl Comparisons {
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// The number of the last index change that may be sent.
    pub fn last_released(&self) -> u64 {
        (self.by_id.values().find_map(|comparison| comparison.cut)).unwrap_or(u64::MAX)
    }
}

#[derive(Debug)]
struct Comparison {
    /// Distinguishes it from any other with the same id, also across restarts.
    nonce: u64,
    /// The last index change before the snapshot of the tables, while later ones are held back.
    cut: Option<u64>,
    has_entries: bool,
    expires: Time,
    indexes: Vec<(Rc<Table>, FedIndex)>,
    unread: Vec<Tree>,
    differences: Differences,
}

#[derive(Debug)]
struct Tree {
    /// The position of the index.
    index: usize,
    is_table: bool,
    rows: TableSnapshot,
    rest: KeyRange,
}

/// The indexes that are not being filled.
fn active_indexes(catalog: &Catalog) -> Vec<(Rc<Table>, FedIndex)> {
    let of_table = |table: &Rc<Table>| {
        let active = table.fed_indexes().filter(|index| index.status == IndexStatus::Active);
        let indexes = active.filter_map(|index| Some((Rc::clone(table), table.fed_index(index.id)?)));
        indexes.collect::<Vec<_>>()
    };
    catalog.after(None).flat_map(of_table).collect()
}

impl Comparison {
    fn take_snapshots(&mut self, node: &Node, is_table: bool) {
        for (index, (table, fed)) in self.indexes.iter().enumerate() {
            let id = if is_table { table.id } else { fed.id().entry_table() };
            self.unread.push(Tree {
                index,
                is_table,
                rows: rows::snapshot(&node.executor().cluster, id),
                rest: node.meta().range.keys(),
            });
        }
    }

    /// Reads a slice, and returns whether everything has been read. `None` if it has to wait for blocks.
    fn read_slice(&mut self) -> Option<bool> {
        let Some(tree) = self.unread.last_mut() else {
            return Some(true);
        };
        let ((table, index), difference) = (self.indexes.get(tree.index)?, self.differences.get_mut(tree.index)?);
        let hash = |key: &[u8], item: &Item| xxh3_64_with_seed(item.bytes(), xxh3_64(key));
        let rows = rows::scan_snapshot(&tree.rows, &mut tree.rest, SLICE_BYTES)?;
        *difference = difference.zip(rows.ok()).map(|(sum, rows)| {
            rows.iter().fold(sum, |sum, row| match tree.is_table {
                true => (index.entry(table, row.item())).map_or(sum, |entry| {
                    sum.wrapping_sub(hash(entry.key.bytes.as_bytes(), &entry.item))
                }),
                false => sum.wrapping_add(hash(row.key(), row.item())),
            })
        });
        if difference.is_none() || tree.rest.is_empty() {
            self.unread.pop();
        }
        Some(false)
    }
}

/// One step of a comparison.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Compare {
    id: u64,
    /// The catalog version and the range that the receiver must have during the cut.
    expected: (u64, HashRange),
    step: CompareStep,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CompareStep {
    SnapshotTables,
    SnapshotEntries,
    Read,
    Cancel,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Compared {
    /// After `SnapshotTables`, the nonce. After `Read`, the differences and then the nonce.
    Done(Differences),
    /// The step has to be repeated.
    Unfinished,
    /// The comparison has to start over.
    Interrupted,
}

impl Compare {
    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<Compared> {
        let result = self.execute(node).await;
        if result.is_none() {
            node.comparisons.borrow_mut().by_id.remove(&self.id);
        }
        Ok(result.unwrap_or(Compared::Interrupted))
    }

    /// Accesses the comparison, unless it has expired or its cut is invalid.
    fn access<T>(self, node: &Node, access: impl FnOnce(&mut Comparison) -> T) -> Option<T> {
        let mut comparisons = node.comparisons.borrow_mut();
        let comparison = comparisons.by_id.get_mut(&self.id)?;
        comparison.expires = node.now() + EXPIRY;
        let is_unchanged = self.expected == (node.definitions().version, node.meta().range);
        (is_unchanged || comparison.cut.is_none()).then(|| access(comparison))
    }

    async fn execute(self, node: &Rc<Node>) -> Option<Compared> {
        let deadline = node.now() + STEP_TIMEOUT;
        match self.step {
            CompareStep::SnapshotTables => return Some(Compared::Done(vec![Some(self.begin(node).await?)])),
            CompareStep::SnapshotEntries => self.access(node, |comparison| {
                if !std::mem::replace(&mut comparison.has_entries, true) {
                    comparison.take_snapshots(node, false);
                }
            })?,
            CompareStep::Read => {
                // A comparison that a repeated message has begun again has no entries.
                self.access(node, |comparison| comparison.has_entries.then(|| comparison.cut = None))??;
                let read = || (self.access(node, Comparison::read_slice)).map_or(Some(None), |done| done.map(Some));
                while !node.wait(read).await? {
                    if node.now() >= deadline {
                        return Some(Compared::Unfinished);
                    }
                    node.sleep(SLICE_PAUSE).await;
                }
                let mut comparison = node.comparisons.borrow_mut().by_id.remove(&self.id)?;
                comparison.differences.push(Some(comparison.nonce));
                return Some(Compared::Done(comparison.differences));
            }
            CompareStep::Cancel => drop(node.comparisons.borrow_mut().by_id.remove(&self.id)),
        }
        Some(Compared::Done(Vec::new()))
    }

    /// Returns the nonce, once the index changes up to the cut are delivered.
    async fn begin(self, node: &Rc<Node>) -> Option<u64> {
        let may_begin = || {
            let comparisons = node.comparisons.borrow();
            comparisons.by_id.len() < COMPARISONS_MAX && comparisons.last_released() == u64::MAX
        };
        let is_free = node.within(STEP_TIMEOUT, may_begin).await;
        if !is_free || node.comparisons.borrow().by_id.contains_key(&self.id) {
            return None;
        }
        let (cut, indexes) = (outbox::last_number(node), active_indexes(&node.definitions().catalog));
        node.comparisons.borrow_mut().begun += 1;
        let nonce = node.settings.entropy.wrapping_add(node.comparisons.borrow().begun);
        let mut comparison = Comparison {
            nonce,
            cut: (!is_in(Canary::VerifyWithoutCut)).then_some(cut),
            has_entries: false,
            expires: node.now() + EXPIRY,
            differences: vec![Some(0); indexes.len()],
            indexes,
            unread: Vec::new(),
        };
        comparison.take_snapshots(node, true);
        node.comparisons.borrow_mut().by_id.insert(self.id, comparison);
        let is_delivered = || !node.outbox.borrow().has_any_up_to(cut);
        node.within(STEP_TIMEOUT, is_delivered).await.then_some(nonce)
    }
}

/// Drops the comparisons whose coordinator has failed.
pub async fn expire(node: Rc<Node>) {
    let is_idle = || node.comparisons.borrow().is_empty();
    loop {
        node.until(|| !is_idle()).await;
        node.within(EXPIRY_POLL, is_idle).await;
        (node.comparisons.borrow_mut().by_id).retain(|_, comparison| comparison.expires > node.now());
    }
}

/// Runs one step on these shards, and adds up their results.
async fn on_all(
    node: &Rc<Node>,
    shards: &[Report],
    (id, catalog): (u64, u64),
    step: CompareStep,
) -> Reply<Differences> {
    let on_one = async |report: &Report| loop {
        let expected = (catalog, report.range);
        match node.call(report.shard, Compare { id, expected, step }).await? {
            Compared::Done(differences) => return Ok(differences),
            Compared::Unfinished => {}
            Compared::Interrupted => return Err(Fault::Busy),
        }
    };
    let mut sums = Differences::new();
    for reply in node.join(shards.iter().map(on_one)).await {
        let differences = reply?;
        sums.resize(sums.len().max(differences.len()), Some(0));
        for (sum, difference) in sums.iter_mut().zip(differences) {
            *sum = sum.zip(difference).map(|(sum, own)| sum.wrapping_add(own));
        }
    }
    Ok(sums)
}

/// One attempt. The root is first, so that concurrent comparisons cannot hold back each other's index changes.
async fn compare(node: &Rc<Node>, shards: &[Report], catalog: u64) -> Reply<Differences> {
    let id = node.random().bits();
    let (root, others) = shards.split_at(shards.iter().take_while(|report| report.shard == ROOT).count());
    let (mut sums, mut nonces) = (Differences::new(), 0_u64);
    for (receivers, step) in [
        // This has no effect yet. It finds a shard that cannot take part, before any waits for it.
        (shards, CompareStep::Cancel),
        (root, CompareStep::SnapshotTables),
        (others, CompareStep::SnapshotTables),
        (shards, CompareStep::SnapshotEntries),
        (shards, CompareStep::Read),
    ] {
        sums = match on_all(node, receivers, (id, catalog), step).await {
            Ok(sums) => sums,
            Err(fault) => {
                on_all(node, shards, (id, catalog), CompareStep::Cancel).await.ok();
                return Err(fault);
            }
        };
        if step == CompareStep::SnapshotTables {
            nonces = nonces.wrapping_add(sums.first().copied().flatten().unwrap_or(0));
        }
    }
    match sums.pop().flatten() == Some(nonces) {
        true => Ok(sums),
        false => Err(Fault::Busy),
    }
}

/// The result of a verification, for the host.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Findings {
    problems: Vec<Problem>,
    /// Whether a shard rejects requests, so that its stored data cannot be verified.
    is_rolled_back: bool,
}

#[derive(Debug, Serialize)]
struct Problem {
    table: String,
    part: String,
    message: String,
}

fn problem(table: &Table, index: Option<&FedIndex>, message: &str) -> Problem {
    let named = index.and_then(|index| table.fed_indexes().find(|named| named.id == index.id()));
    Problem {
        table: table.name.to_string(),
        part: named.map_or_else(|| "items".to_owned(), |index| format!("index {}", index.name)),
        message: message.to_owned(),
    }
}

async fn attempt(node: &Rc<Node>) -> Reply<Vec<Problem>> {
    rollback::check(node, false)?;
    let (shards, error) = report::gather(node, Inspect::default(), report::TIMEOUT).await;
    error.map_or(Ok(()), Err)?;
    let definitions = node.definitions();
    let differences = compare(node, &shards, definitions.version).await?;
    let indexes = active_indexes(&definitions.catalog).into_iter().zip(differences);
    let problems = indexes.filter_map(|((table, index), difference)| {
        let message = match difference {
            Some(0) => return None,
            Some(_) => INDEX_MISMATCH,
            None => "the index was not compared with its table, because a block could not be read",
        };
        Some(problem(&table, Some(&index), message))
    });
    Ok(problems.collect())
}

/// The message for an index that differs from its table.
pub const INDEX_MISMATCH: &str = "the index does not match its table";

async fn find_problems(node: &Rc<Node>) -> Result<Vec<Problem>, Error> {
    let mut backoff = Backoff::default();
    rollback::await_witness(node).await;
    for _ in 0..ATTEMPTS_MAX {
        match attempt(node).await {
            Ok(problems) => return Ok(problems),
            Err(Fault::Error(error)) => return Err(error),
            Err(Fault::Gone) => return Err(retry::gone()),
            Err(Fault::Moved(_) | Fault::Behind | Fault::Ahead(_) | Fault::Busy | Fault::Lost(_)) => {
                backoff.wait(node).await;
            }
        }
    }
    Err(unavailable(
        "The GSIs could not be compared with their tables, because shards kept splitting or restarting. Retry later",
    ))
}

/// Verifies what no shard can verify alone, and returns the [`Findings`] as JSON.
pub async fn request(node: Rc<Node>) -> Result<Vec<u8>, Error> {
    let mut findings = Findings::default();
    if node.is_split() {
        match find_problems(&node).await {
            Ok(problems) => findings.problems = problems,
            Err(error) if rollback::is_cause_of(&error) && !node.definitions().catalog.is_empty() => {
                let (catalog, message) = (&node.definitions().catalog, error.message().unwrap_or_default());
                let tables = catalog.after(None).map(|table| problem(table, None, &message));
                let indexes = active_indexes(catalog).into_iter();
                let indexes = indexes.map(|(table, index)| problem(&table, Some(&index), &message));
                (findings.problems, findings.is_rolled_back) = (tables.chain(indexes).collect(), true);
            }
            Err(error) => return Err(error),
        }
    }
    serde_json::to_vec(&findings).map_err(|_| Error::InternalServerError)
}
