//! The rows of one global table: their versions, what has changed here, and what was received.

use super::arrivals::{Arrivals, WriteOutcome};
use super::outbox::Outbox;
use crate::btree::{self, Tree};
use crate::ordered::OrderedMap;
use crate::rows::TableSnapshot;
use crate::table::{Ancestors, RegionReplicaStatus, RowVersion, Table};
use crate::time::Time;
use crate::value::Item;
use crate::value::key::OrderedBytes;
use std::rc::Rc;

/// A row that has been written lately.
#[derive(Clone, Debug)]
pub struct WrittenRow {
    /// Its key, as rows are ordered by it.
    pub bytes: OrderedBytes,
    /// The attributes of its key.
    pub key: Item,
    /// The item; `None` if it was deleted.
    pub item: Option<Item>,
    /// When and where.
    pub version: RowVersion,
    /// What it has replaced.
    pub ancestors: Ancestors,
    /// A write of this region that is lost, because the row's present version did not know of it: the count of that write's version.
    pub lost: Option<u64>,
}

impl btree::Row for WrittenRow {
    fn key(&self) -> &[u8] {
        self.bytes.as_bytes()
    }
    fn weight(&self) -> usize {
        1
    }
    fn same(&self, other: &Self) -> bool {
        self.version == other.version
    }
}

/// A row of a STRONG table whose latest version is not known to have reached a quorum in time.
#[derive(Clone, Debug)]
struct Doubt {
    row: OrderedBytes,
    /// A second region that receives the version before this time completes the quorum.
    until: Time,
}

impl btree::Row for Doubt {
    fn key(&self) -> &[u8] {
        self.row.as_bytes()
    }
    fn weight(&self) -> usize {
        1
    }
    fn same(&self, other: &Self) -> bool {
        self.until == other.until
    }
}

/// What becomes of a local write.
#[derive(Clone, Copy, Debug)]
pub enum Verdict {
    /// It is replicated.
    Accepted,
    /// A round of a STRONG table that began `at` has made it, and must reach a quorum before `until`.
    Proposed { at: Time, until: Time },
    /// It was applied after its round had timed out. Other regions may have written the row since, so it is rolled back.
    Late,
}

/// So many versions are kept in any case: looking for those to forget costs time.
const KEPT_MIN: usize = 1024;

/// The other regions that are sent the writes of a table.
fn recipients(table: &Table) -> Vec<Rc<str>> {
    let replicas = table.global.iter().flat_map(|global| &global.replicas);
    let replicas = replicas.map(|replica| (&replica.region, replica.status));
    let witness = table.witness().map(|witness| (&witness.region, witness.status));
    let active = replicas
        .chain(witness)
        .filter(|(_, status)| *status == RegionReplicaStatus::Active);
    active.map(|(region, _)| Rc::clone(region)).collect()
}

/// The item of a key among the rows of a table.
pub fn item_of<'r>(rows: &'r TableSnapshot, key: &[u8]) -> Option<&'r Item> {
    rows.get(key).map(|row| row.item())
}

/// A row to send, with its [`Doubt::until`].
type OutgoingRow = (WrittenRow, Option<Time>);

/// What a region knows of the rows of a global table.
#[derive(Debug, Default)]
pub struct Followed {
    /// The rows, as they were seen last.
    rows: TableSnapshot,
    /// The versions of exactly those rows, so that both are stored together. A version is kept until all regions have stored it.
    versions: Tree<WrittenRow>,
    /// For each other region with a replica.
    outboxes: OrderedMap<Rc<str>, Outbox>,
    arrivals: Arrivals,
    /// Writes of received rows that have ended since the rows were seen last.
    finished: Vec<(OrderedBytes, Time, WriteOutcome)>,
    doubts: Tree<Doubt>,
    /// The lowest count among the versions that were added since [`Followed::take_unrecorded`].
    unrecorded: Option<u64>,
    /// Counts the versions that became known.
    revision: u64,
    /// The revision up to which another region is known to have stored all versions.
    confirmed: u64,
    /// From this number of versions on, [`Followed::forget`] looks for old ones.
    crowded: usize,
    /// What was sent before this count was meant for an earlier table of that name.
    since: u64,
    /// The regions that have joined since [`Followed::take_met`].
    met: Vec<Rc<str>>,
}

impl Followed {
    pub fn new(rows: TableSnapshot, since: u64) -> Self {
        Followed {
            rows,
            since,
            ..Followed::default()
        }
    }

    /// For a new replica, whose rows are a copy of this one's. Writes in flight may be older than those rows.
    pub fn copy(&self, rows: TableSnapshot, since: u64) -> Self {
        Followed {
            versions: self.versions.clone(),
            doubts: self.doubts.clone(),
            unrecorded: Some(0),
            ..Followed::new(rows, since)
        }
    }

    /// Adds a stored version. Whether it has reached a quorum is not stored.
    pub fn restore(&mut self, row: WrittenRow, is_strong: bool) {
        self.set_doubt(&row.bytes, is_strong.then(Time::default));
        self.versions.insert(row);
    }

    /// The versions of the rows as they were seen last.
    pub fn versions(&self) -> &Tree<WrittenRow> {
        &self.versions
    }

    /// The lowest count among the versions that were added since the last call.
    pub fn take_unrecorded(&mut self) -> Option<u64> {
        self.unrecorded.take()
    }

    /// Whether something was sent to this very table.
    pub fn is_meant(&self, sent: u64) -> bool {
        self.since <= sent
    }

    /// The latest version of a row, applied or not.
    fn known(&self, row: &[u8]) -> Option<&WrittenRow> {
        self.arrivals.target(row).or_else(|| self.versions.get(row))
    }

    fn set_version(&mut self, row: WrittenRow, oldest: u64) {
        self.unrecorded = Some(self.unrecorded.map_or(oldest, |known| known.min(oldest)));
        self.versions.insert(row);
    }

    fn enqueue(&mut self, row: &WrittenRow, except: Option<&str>) {
        self.revision += 1;
        for (region, outbox) in self.outboxes.iter_mut() {
            if except != Some(region) {
                outbox.push(row.bytes.clone(), row.version.count);
            }
        }
    }

    /// Compares the rows with those seen last, and gives local writes the new `version`.
    pub fn follow(
        &mut self,
        table: &Table,
        rows: TableSnapshot,
        version: &RowVersion,
        judge: impl Fn(&[u8]) -> Verdict,
    ) {
        self.meet(&recipients(table), version.count);
        let before = std::mem::replace(&mut self.rows, rows.clone());
        for change in rows.changes_since(&before).iter() {
            let row = change.row;
            let item = change.after.map(|row| row.item());
            if let Some(received) = self.arrivals.explain(row.key(), item) {
                let count = received.version.count;
                self.set_version(received, count);
                continue;
            }
            let replaced = self.versions.get(row.key()).cloned().unwrap_or_else(|| WrittenRow {
                bytes: OrderedBytes::new(row.key()),
                key: table.key_of(row.item().attributes()),
                item: change.before.map(|row| row.item().clone()),
                version: version.unknown(),
                ancestors: Ancestors::default(),
                lost: None,
            });
            self.write_locally(replaced, item.cloned(), version, judge(row.key()));
        }
        for (key, at, outcome) in std::mem::take(&mut self.finished) {
            let item = item_of(&rows, key.as_bytes());
            if let Some(undone) = self.arrivals.finish(&key, at, outcome) {
                self.write_locally(undone, item.cloned(), version, judge(key.as_bytes()));
            }
            self.complete(key.as_bytes());
        }
    }

    /// A write of this region has replaced a version. Received versions that were not applied are not among its ancestors: they are lost.
    fn write_locally(&mut self, replaced: WrittenRow, item: Option<Item>, version: &RowVersion, verdict: Verdict) {
        let (at, doubt) = match verdict {
            Verdict::Accepted => (version.at, None),
            Verdict::Proposed { at, until } => (at, Some(until)),
            Verdict::Late => {
                // If it is stored before it is rolled back, it must lose against every other version.
                let late = WrittenRow {
                    item,
                    version: RowVersion {
                        count: 0,
                        ..version.unknown()
                    },
                    ..replaced.clone()
                };
                self.set_version(late, version.count);
                let target = self.arrivals.target(replaced.bytes.as_bytes()).cloned();
                return self.arrivals.add(target.unwrap_or(replaced));
            }
        };
        let written = WrittenRow {
            item,
            version: RowVersion { at, ..version.clone() },
            ancestors: replaced.ancestors.and(&replaced.version, &version.region),
            lost: None,
            ..replaced
        };
        self.set_doubt(&written.bytes, doubt);
        self.enqueue(&written, None);
        self.arrivals.supersede(&written);
        self.set_version(written, version.count);
    }

    /// Whether a row has a version that was made after this count.
    pub fn has_version_after(&self, row: &[u8], count: u64) -> bool {
        match self.known(row) {
            Some(known) => known.version.count > count,
            // Its version was forgotten: all regions have stored the item.
            None => item_of(&self.rows, row).is_some(),
        }
    }

    /// Adds the version of a local delete that [`Followed::follow`] could not see. An earlier received item may have taken its place since.
    pub fn add_tombstone(&mut self, tombstone: WrittenRow) {
        let row = tombstone.bytes.clone();
        self.enqueue(&tombstone, None);
        self.arrivals.add(tombstone);
        self.complete(row.as_bytes());
    }

    /// Sets the regions that are sent writes. A new replica was copied from one region, and a reopened one may have missed what was in
    /// flight: each gets all versions.
    pub fn meet(&mut self, regions: &[Rc<str>], since: u64) {
        self.outboxes.retain(|region, _| regions.contains(region));
        for region in regions {
            if !self.outboxes.contains_key(region) {
                let mut outbox = Outbox::new(since);
                let keys = self.versions.iter().map(|known| &known.bytes);
                keys.chain(self.arrivals.keys())
                    .for_each(|key| outbox.push(key.clone(), 0));
                self.outboxes.insert(Rc::clone(region), outbox);
                self.met.push(Rc::clone(region));
            }
        }
    }

    /// Treats a region as new at the next [`Followed::meet`]: its replica was deleted and created again.
    pub fn reset(&mut self, region: &str) {
        self.outboxes.remove(region);
    }

    /// The regions that have joined since the last call.
    pub fn take_met(&mut self) -> Vec<Rc<str>> {
        std::mem::take(&mut self.met)
    }

    /// Empties the outbox for a region: each row with its [`Doubt::until`], and the lowest count that they cover.
    pub fn take(&mut self, to: &str) -> Option<(Vec<OutgoingRow>, u64)> {
        let outbox = self.outboxes.get_mut(to)?;
        let oldest = outbox.backlog()?;
        let rows = outbox.take().into_iter().filter_map(|key| {
            let doubt = self.doubts.get(key.as_bytes()).map(|doubt| doubt.until);
            Some((self.known(key.as_bytes())?.clone(), doubt))
        });
        Some((rows.collect(), oldest))
    }

    /// Receives a row of an eventually consistent table. Returns how many more writes of this region are lost: -1 if one turns out to be an
    /// ancestor of this version.
    pub fn receive(&mut self, mut row: WrittenRow, sent: u64, own: &str) -> i32 {
        if self.knows(&row) {
            return 0;
        }
        let known = self.known(row.bytes.as_bytes());
        // Only the region that has made a write counts its loss: so it counts once.
        let made = known.filter(|known| &*known.version.region == own);
        let made = made.map(|known| known.version.count);
        let before = known.and_then(|known| known.lost);
        let is_own = &*row.version.region == own;
        row.lost = before
            .or(made)
            .filter(|count| !is_own && !row.ancestors.include(own, *count));
        let lost = i32::from(row.lost.is_some()) - i32::from(before.is_some());
        // The region that wrote the row sends it to all others, unless its replica was deleted since. Then this one does. A new replica in
        // that region lacks the row, too.
        let writer = self.outboxes.get(&row.version.region);
        if writer.is_none_or(|writer| writer.since > sent) {
            self.enqueue(&row, None);
        }
        self.arrivals.add(row);
        lost
    }

    /// Whether this version of a row is known, or a later one.
    pub fn knows(&self, row: &WrittenRow) -> bool {
        let known = self.known(row.bytes.as_bytes());
        known.is_some_and(|known| known.version >= row.version)
    }

    /// Receives a row of a STRONG table and forwards it to the third region. Returns false if it was known.
    fn relay(&mut self, row: &WrittenRow, doubt: Option<Time>, from: &str) -> bool {
        let known = self.known(row.bytes.as_bytes()).map(|known| &known.version);
        let is_new = known.is_none_or(|known| *known < row.version);
        if is_new || (known == Some(&row.version) && doubt.is_none()) {
            self.set_doubt(&row.bytes, doubt);
        }
        if is_new {
            self.enqueue(row, Some(from));
        }
        is_new
    }

    /// Receives a row of a STRONG table in its witness, which keeps only the version.
    pub fn keep(&mut self, row: WrittenRow, doubt: Option<Time>, from: &str) {
        if self.relay(&row, doubt, from) {
            let count = row.version.count;
            self.set_version(row, count);
        }
    }

    /// Receives a row of a STRONG table in a replica. Returns false if it was known.
    pub fn take_in(&mut self, row: WrittenRow, doubt: Option<Time>, from: &str) -> bool {
        let is_new = self.relay(&row, doubt, from);
        if is_new {
            self.arrivals.add(row);
        }
        is_new
    }

    fn set_doubt(&mut self, row: &OrderedBytes, until: Option<Time>) {
        let row = row.clone();
        match until {
            Some(until) => drop(self.doubts.insert(Doubt { row, until })),
            None => drop(self.doubts.remove(row.as_bytes())),
        }
    }

    /// Whether the latest version of a row may have missed its quorum.
    pub fn is_in_doubt(&self, row: &[u8], now: Time) -> bool {
        self.doubts.get(row).is_some_and(|doubt| doubt.until <= now)
    }

    /// All such rows.
    pub fn in_doubt(&self, now: Time) -> impl Iterator<Item = &OrderedBytes> {
        let overdue = self.doubts.iter().filter(move |doubt| doubt.until <= now);
        overdue.map(|doubt| &doubt.row)
    }

    /// Gives a row that is in doubt a new version, which a round proposes.
    pub fn propose_again(&mut self, row: &[u8], version: &RowVersion, until: Time) {
        if let Some(known) = self.versions.get(row).cloned() {
            let (item, at) = (known.item.clone(), version.at);
            self.write_locally(known, item, version, Verdict::Proposed { at, until });
        }
    }

    /// The round that ends at `until` has reached its quorum for a row.
    pub fn resolve_doubt(&mut self, row: &[u8], until: Time) {
        if self.doubts.get(row).is_some_and(|doubt| doubt.until == until) {
            self.doubts.remove(row);
        }
    }

    /// The present revision, unless another region is known to have stored it.
    pub fn unconfirmed(&self) -> Option<u64> {
        (self.confirmed < self.revision).then_some(self.revision)
    }

    /// Another region has stored all versions up to a revision.
    pub fn confirm(&mut self, revision: u64) {
        self.confirmed = self.confirmed.max(revision);
    }

    /// Begins the writes that are due. Returns each version, with the item that its row must still have.
    pub fn begin_writes(&mut self, now: Time) -> Vec<(WrittenRow, Option<Item>)> {
        let mut writes = Vec::new();
        for key in self.arrivals.take_due(now) {
            self.complete(key.as_bytes());
            let item = item_of(&self.rows, key.as_bytes());
            if let Some(target) = self.arrivals.begin(key.as_bytes(), item) {
                writes.push((target, item.cloned()));
            }
        }
        writes
    }

    /// Ends an arrival if its row has the item.
    fn complete(&mut self, row: &[u8]) {
        if let Some((target, oldest)) = self.arrivals.complete(row, item_of(&self.rows, row)) {
            self.set_version(target, oldest);
        }
    }

    /// The write of a received row has ended. The next [`Followed::follow`] evaluates it.
    pub fn finish(&mut self, row: OrderedBytes, now: Time, outcome: WriteOutcome) {
        self.finished.push((row, now, outcome));
    }

    /// What was received and is not applied yet.
    pub fn arrivals(&self) -> &Arrivals {
        &self.arrivals
    }

    /// The lowest count among the versions that are yet to be applied, or to be sent to a region that is open.
    pub fn backlog(&self, is_open: impl Fn(&str) -> bool) -> Option<u64> {
        let open = self.outboxes.iter().filter(|(region, _)| is_open(region));
        let unsent = open.filter_map(|(_, outbox)| outbox.backlog());
        unsent.chain(self.arrivals.backlog()).chain(self.unrecorded).min()
    }

    /// Forgets the versions with a count below `before`, if all regions of the table are open.
    pub fn forget(&mut self, before: u64, is_open: impl Fn(&str) -> bool) {
        if self.versions.len() < self.crowded.max(KEPT_MIN) || !self.outboxes.keys().all(|region| is_open(region)) {
            return;
        }
        // The latest version stays: after a restart, the version clock continues from it.
        let latest = self.versions.iter().map(|known| &known.version).max();
        let is_old = |known: &&WrittenRow| known.version.count < before && Some(&known.version) != latest;
        let old = self.versions.iter().filter(is_old);
        for key in old.map(|known| known.bytes.clone()).collect::<Vec<_>>() {
            self.versions.remove(key.as_bytes());
            self.doubts.remove(key.as_bytes());
        }
        self.crowded = 2 * self.versions.len();
    }
}
