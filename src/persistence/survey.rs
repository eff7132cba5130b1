//! The stored data of a region: lists it, loads it for a fork, and verifies it.

use crate::cluster::{backup, paging};
use crate::features::Feature;
use crate::probe::{Limit, limit};
use crate::region::Region;
use crate::rows::{Base, Derivation, Row, TableSnapshot};
use crate::runs::{Loaded, Log, Segment, Unread, read_all};
use crate::shard::INDEX_MISMATCH;
use crate::sort;
use crate::store::token::Tokens;
use crate::table::Counts;
use crate::value::key::{KeyRange, PartitionHash};
use std::collections::VecDeque;
use std::ops::ControlFlow;
use std::rc::Rc;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The segments that are read concurrently.
const CONCURRENT_SEGMENTS: usize = 4;
/// A verification lets other work run after so many rows, because cached ones never make it wait.
const SLICE_ROWS: usize = 1_024;

/// Starts the name of a backup's part.
const BACKUP: &str = "backup ";

/// One stored tree or log.
#[derive(Clone, Debug)]
pub struct StoredPart {
    /// Its table.
    pub table: String,
    /// What it holds, such as `items` or `index ByDate`.
    pub name: String,
    /// Its segments.
    pub segments: Vec<Rc<Segment>>,
    /// The number of its runs.
    pub runs: usize,
    /// The base of a tree, with its derivation if it is an index. An index follows its table.
    tree: Option<(Rc<Base>, Option<Derivation>)>,
}

impl StoredPart {
    /// Whether a merge, or a read of this process, has found damage in it.
    pub fn has_known_damage(&self) -> bool {
        self.segments.iter().any(|segment| segment.damaged_at.get().is_some())
            || self
                .tree
                .as_ref()
                .is_some_and(|(base, _)| base.parts().0.has_retained())
    }

    /// See [`Runs::has_mismatch`](crate::runs::Runs::has_mismatch).
    pub fn has_mismatch(&self) -> bool {
        (self.tree.as_ref()).is_some_and(|(base, _)| base.parts().0.has_mismatch())
    }

    /// Whether it has the entries of an index.
    pub fn is_index(&self) -> bool {
        matches!(self.tree, Some((_, Some(_))))
    }

    fn is_backup(&self) -> bool {
        Feature::Backups.is_built() && self.name.starts_with(BACKUP)
    }
}

/// All stored trees and logs of a region.
pub fn stored_parts(region: &Region) -> Vec<StoredPart> {
    let tree = |table: &dyn ToString, name: String, base: &Rc<Base>, derivation| {
        let mut segments = Vec::new();
        base.segments(&mut |segment| segments.push(Rc::clone(segment)));
        segments.extend(
            base.build()
                .iter()
                .flat_map(|build| build.progress().output.segments().cloned().collect::<Vec<_>>()),
        );
        StoredPart {
            table: table.to_string(),
            name,
            segments,
            runs: base.parts().0.runs().count(),
            tree: Some((Rc::clone(base), derivation)),
        }
    };
    let log = |table: &dyn ToString, name: &str, log: &Log| StoredPart {
        table: table.to_string(),
        name: name.to_owned(),
        segments: log.segments().to_vec(),
        runs: log.segments().len().min(1),
        tree: None,
    };
    let (cluster, committed) = (region.cluster(), region.executor.committed());
    let mut parts = Vec::new();
    for (table, base) in committed
        .tables
        .iter()
        .filter_map(|(table, rows)| Some((table, rows.base()?)))
    {
        parts.push(tree(&table.name, "items".to_owned(), base, None));
        for derivation in Derivation::all(table) {
            let index = derivation.index_name();
            let name = index.map_or_else(|| "TTL index".to_owned(), |index| format!("index {index}"));
            parts.push(tree(&table.name, name, &base.derived(&derivation), Some(derivation)));
        }
        let history = cluster.backups().history(table.id);
        parts.extend(history.map(|history| log(&table.name, "PITR history", history.parts().0)));
    }
    for (backup, rows) in backup::list(cluster) {
        parts.extend(
            rows.base()
                .map(|base| tree(&backup.table.name, format!("{BACKUP}{}", backup.name), base, None)),
        );
    }
    for (stream, chains) in &committed.streams {
        parts.extend(
            chains
                .iter()
                .map(|chain| log(&stream.table_name, "stream", &chain.history.stored)),
        );
    }
    for generation in &paging::tokens(cluster).generations {
        // A reused token is counted twice, so only the checksums are verified.
        let mut part = tree(&Tokens::TABLE, "items".to_owned(), &generation.base, None);
        part.tree = None;
        parts.push(part);
    }
    parts
}

/// Replaces the backups of each table by one part, with the segments that only backups have. Deleting one of several frees little.
fn with_pooled_backups(mut parts: Vec<StoredPart>) -> Vec<StoredPart> {
    let mut backups: Vec<StoredPart> = parts.extract_if(.., |part| part.is_backup()).collect();
    if !Feature::Backups.is_built() || backups.is_empty() {
        return parts;
    }
    let address = |segment: &Rc<Segment>| Rc::as_ptr(segment).addr();
    let mut used: Vec<usize> = parts.iter().flat_map(|part| &part.segments).map(address).collect();
    sort::ascending(&mut used);
    while let Some(mut pooled) = backups.pop() {
        let mut own: Vec<StoredPart> = backups.extract_if(.., |part| part.table == pooled.table).collect();
        if !own.is_empty() {
            "backups".clone_into(&mut pooled.name);
        }
        own.push(pooled.clone());
        pooled.segments = distinct_segments(own);
        (pooled.segments).retain(|segment| used.binary_search(&address(segment)).is_err());
        parts.push(pooled);
    }
    parts
}

/// Names the part that takes the most space, as the continuation of a message. It is empty if there is no segment.
pub fn largest_holder(region: &Region) -> String {
    let (parts, mut largest, mut largest_bytes) = (with_pooled_backups(stored_parts(region)), None, 0_u64);
    // A stream has a part for each partition.
    for group in parts.chunk_by(|a, b| a.table == b.table && a.name == b.name) {
        let mut bytes = 0_u64;
        for part in group {
            bytes += (part.segments.iter()).fold(0_u64, |sum, segment| sum + u64::from(segment.stored_bytes));
        }
        if bytes > largest_bytes {
            (largest, largest_bytes) = (group.first(), bytes);
        }
    }
    let Some(StoredPart { table, name, .. }) = largest else {
        return String::new();
    };
    let remedy = if name == "stream" {
        ". compact({ dropClosedStreams: true }) frees the records of disabled streams and deleted tables"
    } else {
        ""
    };
    let kilobytes = largest_bytes.div_ceil(1024);
    format!(". Largest holder of space: the {name} of the table {table} ({kilobytes} KB){remedy}")
}

/// The segments of these parts, each once. The stored ones are in the order of their names.
pub fn distinct_segments(parts: Vec<StoredPart>) -> Vec<Rc<Segment>> {
    let mut segments: Vec<_> = parts.into_iter().flat_map(|part| part.segments).collect();
    sort::by_key(&mut segments, |segment| {
        (
            segment.location().map(|location| location.name),
            Rc::as_ptr(segment).addr(),
        )
    });
    segments.dedup_by(|a, b| Rc::ptr_eq(a, b));
    segments
}

/// Loads whole segments, and holds them in memory for as long as it lives.
#[derive(Debug, Default)]
pub struct Preload {
    pending: Vec<Rc<Segment>>,
    loaded: Vec<Loaded>,
    /// Whether a damaged segment is left to be read on demand.
    pub skips_damage: bool,
}

impl Preload {
    /// Starts with nothing loaded.
    pub fn new(pending: Vec<Rc<Segment>>) -> Self {
        Preload {
            pending,
            ..Preload::default()
        }
    }

    /// The bytes that are not loaded yet.
    pub fn pending_bytes(&self) -> u64 {
        self.pending.iter().map(|segment| u64::from(segment.bytes)).sum()
    }

    /// Continues loading.
    ///
    /// # Errors
    /// [`Unread`]. The call can be repeated.
    pub fn run(&mut self) -> Result<(), Unread> {
        while !self.pending.is_empty() {
            let window = self
                .pending
                .split_off(self.pending.len().saturating_sub(CONCURRENT_SEGMENTS));
            read_all(window.into_iter().map(|segment| match segment.load() {
                Ok(loaded) => {
                    segment.keep_if_resident(&loaded);
                    self.loaded.push(loaded);
                    Ok(())
                }
                Err(Unread::Failed) if self.skips_damage => Ok(()),
                Err(cause) => {
                    self.pending.push(segment);
                    Err(cause)
                }
            }))?;
        }
        Ok(())
    }
}

/// A fault in the stored data.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Problem {
    /// The table.
    pub table: String,
    /// See [`StoredPart::name`].
    pub part: String,
    /// What is wrong.
    pub message: &'static str,
}

/// Reads every block from the storage, and compares each index with its table. It needs constant memory.
#[derive(Debug)]
pub struct Verification {
    parts: VecDeque<StoredPart>,
    /// A copy of the segment that is being read, which shares nothing with the cache.
    segment: Option<Rc<Segment>>,
    scan: Option<TreeScan>,
    /// What the rows of the current table imply for its indexes.
    expected: Vec<(Derivation, Digest)>,
    /// The faults so far.
    pub problems: Vec<Problem>,
}

#[derive(Debug)]
struct TreeScan {
    rest: KeyRange,
    digest: Digest,
}

/// Identifies a set of rows, in any order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Digest {
    counts: Counts,
    hash: u64,
}

impl Digest {
    fn add(&mut self, row: &Row) {
        self.counts.items += 1;
        self.counts.bytes += row.size_bytes() as u64;
        self.hash = self
            .hash
            .wrapping_add(xxh3_64_with_seed(row.item().bytes(), xxh3_64(row.key())));
    }
}

impl Verification {
    /// Verifies the last checkpoint of a region. The journal after it was verified when it was opened or written.
    pub fn new(region: &Region) -> Self {
        Verification {
            parts: stored_parts(region).into(),
            segment: None,
            scan: None,
            expected: Vec::new(),
            problems: Vec::new(),
        }
    }

    /// Continues until it is done, and returns true then. Otherwise it is waiting for blocks, or lets other work run.
    pub fn run(&mut self) -> bool {
        let message = match self.check_first() {
            Err(Unread::Miss) => return false,
            Err(Unread::Failed) => Some("a block is damaged or missing"),
            Ok(message) => message,
        };
        (self.segment, self.scan) = (None, None);
        if let Some((part, message)) = self.parts.pop_front().zip(message) {
            if matches!(part.tree, Some((_, None))) {
                self.expected.clear();
            }
            self.problems.push(Problem {
                table: part.table,
                part: part.name,
                message,
            });
        }
        self.parts.is_empty()
    }

    fn check_first(&mut self) -> Result<Option<&'static str>, Unread> {
        let mut parts = self.parts.iter_mut();
        let Some(part) = parts.next() else { return Ok(None) };
        // The original is held until its copy is read, because only the original keeps garbage collection from deleting it.
        while let Some(original) = part.segments.last() {
            self.segment = self.segment.take().or_else(|| original.uncached());
            if let Some(copy) = &self.segment {
                let loaded = copy.load();
                if loaded.is_ok() || copy.damaged_at.get().is_some() {
                    original.damaged_at.set(copy.damaged_at.get());
                }
                loaded?;
            }
            self.segment = None;
            part.segments.pop();
        }
        let Some((base, derivation)) = &part.tree else {
            return Ok(None);
        };
        if self.scan.is_none() && derivation.is_none() {
            let indexes = parts
                .map_while(|part| part.tree.as_ref()?.1.clone())
                .filter(|_| base.build().is_none());
            self.expected = indexes.map(|derivation| (derivation, Digest::default())).collect();
        }
        if base.build().is_some() {
            return Ok(None);
        }
        let TreeScan { rest, digest } = self.scan.get_or_insert_with(|| TreeScan {
            rest: KeyRange::all(),
            digest: Digest::default(),
        });
        let rows = TableSnapshot::on(Some(base), [PartitionHash(0)]);
        let mut budget = limit(Limit::VerifiedRows, SLICE_ROWS);
        let is_paused = rows.scan(rest, true, &mut |row| {
            digest.add(row);
            for (index, expected) in self.expected.iter_mut().filter(|_| derivation.is_none()) {
                index.entry(row).iter().for_each(|entry| expected.add(entry));
            }
            budget -= 1;
            match budget {
                0 => ControlFlow::Break(()),
                _ => ControlFlow::Continue(()),
            }
        })?;
        if is_paused {
            return Err(Unread::Miss);
        }
        let expected = self
            .expected
            .iter()
            .find(|(index, _)| derivation.as_ref().is_some_and(|own| own.is_like(index)));
        Ok(if rows.counts() != digest.counts {
            Some("the stored item count or size is wrong")
        } else {
            expected
                .filter(|(_, expected)| expected != digest)
                .map(|_| INDEX_MISMATCH)
        })
    }
}
