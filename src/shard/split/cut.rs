//! Decides when and where a shard splits: at the median of its bytes, of its stream records, or of its recent requests.

use super::records;
use crate::cluster::{Cluster, ImageVersion, paging};
use crate::request::plan::Source;
use crate::rows::TableSnapshot;
use crate::runs::{Unread, read_all};
use crate::shard::map::HashRange;
use crate::shard::node::Node;
use crate::shard::{Settings, rollback, support};
use crate::sort;
use crate::time::{Span, Time};

const LOAD_WINDOW: Span = Span::from_ms(60_000);
const SAMPLES: usize = 256;
/// Neither half gets less than this fraction of the size limit or of the load. Otherwise one large or hot item collection, which cannot be
/// divided, would shed tiny shards forever.
const SMALLEST_SHARE: u64 = 8;
/// The bounds of [`record_limit`]. Below the first, records cost less than a shard. The second leaves room for those of earlier splits.
const RECORD_BYTES_MIN: u64 = 256 << 10;
const RECORD_BYTES_MAX: u64 = 500_000_000;
/// How often the records are sampled while so many bytes as that limit are added.
const RECORD_CHECKS: u64 = 4;

/// Measures the request rate, and samples the hashes of requests.
#[derive(Debug, Default)]
pub struct Load {
    since: Time,
    requests: u64,
    samples: Vec<(u64, u64)>,
    /// Set after a window above the limit.
    cut: Option<u64>,
}

impl Load {
    pub fn record(&mut self, now: Time, hash: u64, settings: &Settings) {
        let elapsed = now.since(self.since);
        if elapsed >= LOAD_WINDOW {
            let is_hot = self.requests * 1_000_000 / elapsed.micros() >= u64::from(settings.split_rate);
            let cut = median(std::mem::take(&mut self.samples)).filter(|_| is_hot);
            *self = Load {
                since: now,
                cut,
                ..Load::default()
            };
        }
        // Spreads the samples of a hot shard over a quarter of the window, so that a burst does not decide the cut.
        let stride = u64::from(settings.split_rate / 16).max(1);
        if self.requests.is_multiple_of(stride) {
            match self.samples.get_mut((self.requests / stride) as usize % SAMPLES) {
                Some(sample) => *sample = (hash, 1),
                None => self.samples.push((hash, 1)),
            }
        }
        self.requests += 1;
    }
}

fn weight(samples: &[(u64, u64)]) -> u64 {
    samples.iter().map(|(_, weight)| weight).sum()
}

/// The hash that divides weighted samples most evenly.
fn median(mut samples: Vec<(u64, u64)>) -> Option<u64> {
    sort::by_key(&mut samples, |(hash, _)| *hash);
    let (total, mut below, mut best) = (weight(&samples), 0, None);
    for same in samples.chunk_by(|a, b| a.0 == b.0) {
        best = best.max(Some((below.min(total - below), same.first()?.0)));
        below += weight(same);
    }
    best.and_then(|(smaller, hash)| (smaller * SMALLEST_SHARE >= total).then_some(hash))
}

/// Watches the size of a shard.
#[derive(Debug, Default)]
pub struct SizeTrigger {
    measured: Option<ImageVersion>,
    /// The size at which no cut was found.
    indivisible_bytes: u64,
    /// See [`records::measure`].
    record_progress: u64,
}

#[derive(Clone, Copy, Debug)]
pub enum Reason {
    Size,
    Records,
    Load(u64),
}

/// All trees that count towards the size of a shard.
pub fn trees(node: &Node) -> Vec<TableSnapshot> {
    let cluster = &node.executor().cluster;
    let trees = cluster.latest_catalog().after(None).flat_map(|table| {
        let locals = (0..table.local_indexes.len()).map(Source::Local);
        let indexes = table.fed_indexes().map(|index| Source::Global(index.id));
        let sources = std::iter::once(Source::Table).chain(locals).chain(indexes);
        sources.map(|source| cluster.snapshot(table, source))
    });
    trees.collect()
}

fn size(node: &Node) -> u64 {
    trees(node).iter().map(|tree| tree.counts().bytes).sum()
}

/// The size of its own keys' stream records at which a shard splits. It is below the size limit, because they stay while more are added.
fn record_limit(node: &Node) -> u64 {
    (node.settings.split_bytes / 2).clamp(RECORD_BYTES_MIN, RECORD_BYTES_MAX)
}

fn measure_records(node: &Node, cluster: &Cluster) -> (u64, u64) {
    records::measure(cluster, (record_limit(node) / RECORD_CHECKS).max(RECORD_BYTES_MIN))
}

/// Notes the records of a shard that has just been loaded, so that only new ones cause sampling.
pub fn start_measuring(node: &Node, cluster: &Cluster) {
    node.splitter.borrow_mut().trigger.record_progress = measure_records(node, cluster).1;
}

/// Why the shard should split now.
pub fn reason(node: &Node) -> Option<Reason> {
    let version = {
        let cluster = &node.executor().cluster;
        let may_split = node.is_active() && rollback::problem(node).is_none();
        // Stored rows that are being backfilled cannot be measured.
        if !may_split || paging::is_building(cluster) || support::check_database(node, cluster).is_err() {
            return None;
        }
        Some(cluster.image_version())
    };
    if let Some(cut) = node.load.borrow_mut().cut.take() {
        return Some(Reason::Load(cut));
    }
    let trigger = &mut node.splitter.borrow_mut().trigger;
    if trigger.measured == version {
        return None;
    }
    let (bytes, limit) = (size(node), node.settings.split_bytes);
    let (record_bytes, progress) = measure_records(node, &node.executor().cluster);
    // Records count for at most half of the limit. Otherwise those that stay would cause one split after the other.
    let stored_bytes = bytes + record_bytes.saturating_sub(RECORD_BYTES_MIN).min(limit / 2);
    if stored_bytes >= limit && bytes.abs_diff(trigger.indivisible_bytes) > bytes / 16 {
        trigger.measured = None;
        return Some(Reason::Size);
    }
    trigger.measured = version;
    let has_grown = std::mem::replace(&mut trigger.record_progress, progress) != progress;
    (has_grown && record_bytes >= record_limit(node)).then_some(Reason::Records)
}

/// The size of the rows in a range of hashes.
async fn bytes_in(node: &Node, range: HashRange) -> Option<u64> {
    let keys = range.keys();
    let measure = || {
        let (trees, mut total) = (trees(node), 0);
        let parts = trees.iter().flat_map(TableSnapshot::partitions);
        match read_all(parts.map(|rows| rows.range_bytes(&keys).map(|bytes| total += bytes))) {
            Ok(()) => Some(Some(total)),
            Err(Unread::Miss) => None,
            Err(Unread::Failed) => Some(None),
        }
    };
    node.wait(measure).await
}

/// Bisects the range until the halves are nearly equal, or only one hash lies between the candidates.
async fn by_size(node: &Node) -> Option<u64> {
    let (range, total) = (node.meta().range, size(node));
    let (mut low, mut high) = (range.first, range.last);
    let mut best = (0, range.first);
    while low < high && best.0 < total / 16 * 7 + 1 {
        let cut = low.midpoint(high) + 1;
        let upper = bytes_in(node, HashRange { first: cut, ..range }).await?;
        let lower = total.saturating_sub(upper);
        best = best.max((lower.min(upper), cut));
        (low, high) = if upper > lower { (cut, high) } else { (low, cut - 1) };
    }
    (best.0 > node.settings.split_bytes / SMALLEST_SHARE).then_some(best.1)
}

/// The first hash of the new shard, if there is a useful one.
pub async fn find(node: &Node, reason: Reason) -> Option<u64> {
    let cut = match reason {
        Reason::Load(cut) => Some(cut),
        Reason::Records => {
            let samples = records::sample(node).await;
            (weight(&samples) >= record_limit(node)).then(|| median(samples))?
        }
        Reason::Size => {
            let cut = by_size(node).await;
            node.splitter.borrow_mut().trigger.indivisible_bytes = if cut.is_none() { size(node) } else { 0 };
            cut
        }
    };
    let range = node.meta().range;
    cut.filter(|cut| *cut > range.first && *cut <= range.last)
}
