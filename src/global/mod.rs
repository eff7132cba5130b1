//! Replicates global tables between regions.
//!
//! From time to time, a region compares its global tables with what they were when it looked last. Their trees are copy-on-write, so the work
//! grows with the changes, and not with the table. Each changed row gets a [`RowVersion`]. It goes to the other regions in batches, which the
//! host carries. The latest version of a row wins everywhere, so all replicas become equal. Versions are stored with their rows, and sent again
//! after a restart, until all regions have stored them.
//!
//! docs/internals/global-tables.md describes the protocol and what the host has to do.

mod arrivals;
mod clock;
mod coordination;
mod copy;
mod deletes;
mod durability;
mod outbox;
mod receipt;
#[path = "table.rs"]
mod rows;
mod settings;
mod stored;
#[path = "quorum/mod.rs"]
mod strong;

pub use coordination::coordinate;
pub use durability::StorageMark;
pub use rows::WrittenRow;
pub(super) use settings::share;
pub(super) use stored::{RecoveredVersions, StoredVersions};
pub(super) use strong::is_strong;

use super::Region;
use crate::cluster::{Completion, ImageVersion, Measured, Ticket};
use crate::error::Error;
use crate::ordered::OrderedMap;
use crate::request::Operation;
use crate::request::plan::{Action, OnFailure, Replacement, Source, Work, Write};
use crate::table::{RowVersion, Table, TableId, TableName};
use crate::time::Time;
use crate::value::Item;
use crate::value::key::OrderedBytes;
use arrivals::WriteOutcome;
use clock::VersionClock;
use coordination::Peers;
use durability::Durability;
use rows::{Followed, Verdict};
use settings::Applying;
use std::rc::Rc;
use strong::{Agreement, Word};

/// What a region knows of the rows of its global tables.
#[derive(Debug, Default)]
pub struct GlobalRows {
    clock: VersionClock,
    tables: OrderedMap<TableId, Followed>,
    /// Writes of other regions that are being made here.
    written: OrderedMap<Ticket, Writing>,
    deletes: deletes::PendingDeletes,
    /// Changes of shared settings that are being made here.
    applying: Applying,
    /// What was looked at last; `None` if something else has to be looked at.
    seen: Option<ImageVersion>,
    /// What several regions have to agree on.
    agreement: Agreement,
    /// By STRONG table: the requests that were in flight when its rounds began.
    unagreed: OrderedMap<TableId, Vec<Ticket>>,
    durability: Durability,
    peers: Peers,
    /// Two readings of the clock's counter: see [`Region::forget_versions`].
    barriers: [u64; 2],
}

/// A write of another region that is being made.
#[derive(Debug)]
struct Writing {
    table: TableId,
    row: OrderedBytes,
    measured: Measured,
}

impl GlobalRows {
    /// True while no request waits for other regions.
    #[inline]
    pub(super) fn is_quiet(&self) -> bool {
        self.agreement.is_quiet()
    }
    /// When a request gives up waiting for other regions.
    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.agreement.next_deadline()
    }
}

/// Rows on their way to another region.
#[derive(Clone, Debug)]
pub struct Batch {
    from: Rc<str>,
    rows: Vec<Sent>,
    /// The rows of tables that are strong everywhere, and what the regions say to each other about requests for them.
    strong: (Vec<Sent>, Vec<Word>),
    /// The tables that the sender is about to disassociate.
    leaving: Vec<TableName>,
    oldest: u64,
    /// The regions' common counter when it was sent.
    count: u64,
    sent: Time,
}

#[derive(Clone, Debug)]
struct Sent {
    table: TableName,
    row: WrittenRow,
    /// For a write of a STRONG table that has no quorum yet: until when it can get one.
    doubt: Option<Time>,
}

impl Batch {
    /// The batch's part of the backlog until it is delivered: see [`Region::forget_versions`].
    pub fn oldest(&self) -> u64 {
        self.oldest
    }

    /// How many rows it has.
    pub fn rows(&self) -> usize {
        self.rows.len() + self.strong.0.len()
    }
}

/// Moves a table's outbox for a region into `sent`, and lowers `oldest` to what that covers.
fn take_rows(table: &TableName, followed: &mut Followed, to: &str, sent: &mut Vec<Sent>, oldest: &mut u64) {
    let Some((rows, count)) = followed.take(to) else { return };
    *oldest = count.min(*oldest);
    sent.extend(rows.into_iter().map(|(row, doubt)| Sent {
        table: table.clone(),
        row,
        doubt,
    }));
}

impl Region {
    /// Joins another region of the same process: they share the clock that orders their writes. All regions join the same one, before anything
    /// else happens in them.
    pub fn join(&mut self, other: &Region) {
        self.global.clock.join(&other.global.clock);
    }

    /// Finds out what has changed in global tables since it was called last. It must be called before the journal takes a group.
    pub fn follow_global(&mut self) {
        if self.global.seen != Some(self.image_version()) {
            self.follow_tables();
        }
        for (_, tickets) in self.global.unagreed.iter_mut() {
            tickets.retain(|ticket| self.waiting.contains_key(ticket));
        }
    }

    /// Whether every write of a table is now made by a round. Until its last replica is active, a STRONG table takes writes without one.
    fn has_only_agreed_writes(&mut self, table: &Table) -> bool {
        let has_others = self.cluster.latest_catalog().regions().next().is_some();
        let planned = self.cluster.catalog().get(table.name.as_str());
        if !has_others || table.peers().is_none() || planned.is_none_or(|planned| planned.peers().is_none()) {
            self.global.unagreed.remove(&table.id);
            return false;
        }
        if let Some(tickets) = self.global.unagreed.get(&table.id) {
            return tickets.is_empty();
        }
        self.global
            .unagreed
            .insert(table.id, self.waiting.keys().copied().collect());
        false
    }

    fn follow_tables(&mut self) {
        let (tables, now) = (self.global_tables(), self.now());
        for table in &tables {
            let is_agreed = self.has_only_agreed_writes(table);
            let version = self.next_version(table);
            let rows = self.cluster.walked(table, Source::Table);
            let GlobalRows { tables, agreement, .. } = &mut self.global;
            let followed = tables.get_or_insert_with(table.id, || Followed::new(rows.clone(), version.count));
            followed.follow(table, rows, &version, |row| {
                match agreement.proposal(&table.name, row, now) {
                    Some(proposal) => proposal,
                    None if is_agreed => Verdict::Late,
                    None => Verdict::Accepted,
                }
            });
            for region in followed.take_met().iter().filter(|_| table.is_strong()) {
                agreement.greet(region, table, &self.origin.region);
            }
        }
        let is_there = |id: TableId| tables.iter().any(|table| table.id == id);
        self.global.tables.retain(|id, _| is_there(*id));
        self.global.unagreed.retain(|id, _| is_there(*id));
        self.record_global();
        self.global.seen = Some(self.image_version());
    }

    /// Whether a journal stores the region.
    fn has_storage(&self) -> bool {
        self.unstored_bytes.is_some()
    }

    /// Has new versions and the definitions of global tables wait for the storage.
    fn record_global(&mut self) {
        let tables = self.global.tables.iter_mut();
        let witnessed = self
            .global
            .agreement
            .witnessed
            .take_unrecorded(self.global.clock.count());
        let oldest = tables.filter_map(|(_, followed)| followed.take_unrecorded());
        let oldest = oldest.chain(witnessed).min();
        if self.has_storage() {
            self.await_storage(oldest);
        }
        let mark = self.global.durability.latest();
        self.global.agreement.witnessed.note_recorded(mark);
    }

    fn await_storage(&mut self, oldest: Option<u64>) {
        if oldest.is_some() {
            // A version can change while its row stays the same.
            let is_seen = self.global.seen == Some(self.image_version());
            self.cluster.bump_image_version();
            self.global.seen = is_seen.then(|| self.image_version());
        }
        let (latest, durability) = (self.cluster.latest_catalog(), &mut self.global.durability);
        if oldest.is_some() || durability.is_concerned(latest) {
            durability.record(latest, oldest);
        }
    }

    /// A mark for the present state, if other regions wait for it to be stored. The host stores the region and calls [`Region::note_stored`].
    pub fn storage_mark(&mut self) -> Option<StorageMark> {
        self.follow_global();
        self.global.durability.issue()
    }

    /// The region is stored as it was when it gave out this mark, or as it was later.
    pub fn note_stored(&mut self, mark: StorageMark) {
        self.global.durability.confirm(mark);
    }

    /// The tables with replicas in other regions, also those of which requests are yet to hear.
    fn global_tables(&self) -> Vec<Rc<Table>> {
        let tables = self.cluster.latest_catalog().after(None);
        tables.filter(|table| table.global.is_some()).cloned().collect()
    }

    /// The table of that name.
    fn latest(&self, name: &TableName) -> Option<&Rc<Table>> {
        self.cluster.latest_catalog().get(name.as_str())
    }

    /// What is known of the rows of the global table of that name.
    fn followed(&self, name: &TableName) -> Option<&Followed> {
        self.global.tables.get(&self.latest(name)?.id)
    }

    fn followed_mut(&mut self, name: &TableName) -> Option<&mut Followed> {
        let id = self.latest(name)?.id;
        self.global.tables.get_mut(&id)
    }

    fn next_version(&self, table: &Table) -> RowVersion {
        let (at, count) = self.global.clock.stamp(self.now());
        RowVersion {
            epoch: table.sync().epoch,
            at,
            count,
            region: Rc::clone(&self.origin.region),
        }
    }

    /// What another region has yet to get; `None` if it has everything.
    pub fn take_batch(&mut self, to: &str) -> Option<Batch> {
        self.follow_global();
        let count = self.global.clock.count();
        let (mut rows, mut oldest) = (Vec::new(), count);
        let mut strong = self.global.agreement.take(to, &mut oldest);
        for table in self.global_tables() {
            if let Some(followed) = self.global.tables.get_mut(&table.id) {
                let rows = if table.is_strong() { &mut strong.0 } else { &mut rows };
                take_rows(&table.name, followed, to, rows, &mut oldest);
            }
        }
        let leaving = self.global.peers.take_leaving(to);
        let is_empty = rows.is_empty() && strong.0.is_empty() && strong.1.is_empty() && leaving.is_empty();
        (!is_empty).then(|| Batch {
            from: Rc::clone(&self.origin.region),
            rows,
            strong,
            leaving,
            oldest,
            count,
            sent: self.now(),
        })
    }

    /// Measures how long it took until another region got what was written here. Tables that are strong everywhere are left out.
    pub fn note_arrival(&mut self, now: Time, to: &Rc<str>, batch: &Batch) {
        let own = Rc::clone(&self.origin.region);
        for Sent { table, row, .. } in batch.rows.iter().filter(|sent| sent.row.version.region == own) {
            if let Some(table) = self.catalog().get(table.as_str()).cloned() {
                // The time of a version can be ahead of the clock.
                let written = row.version.at.min(batch.sent);
                self.cluster.count_sent(&table, to, now, now.since(written));
            }
        }
    }

    /// Takes in what another region has written. Returns how many more writes of this region are lost, because later ones did not know of them.
    pub fn receive_batch(&mut self, now: Time, batch: &Batch) -> i32 {
        self.step(now);
        self.follow_global();
        let own = Rc::clone(&self.origin.region);
        let mut lost = 0;
        for Sent { table, row, .. } in &batch.rows {
            if let Some(followed) = self
                .followed_mut(table)
                .filter(|followed| followed.is_meant(batch.count))
            {
                lost += followed.receive(row.clone(), batch.count, &own);
            }
        }
        for table in &batch.leaving {
            coordination::receive_leaving(self, &batch.from, table);
        }
        self.settle_rows(now);
        self.receive_letter(now, batch);
        lost
    }

    /// Applies what was received, and continues whatever has waited for that or for the storage. Returns whether rows are still to be applied:
    /// then it is to be called again soon.
    pub fn settle_global(&mut self, now: Time) -> bool {
        self.step(now);
        self.settle_rows(now);
        self.go_on_strong(now);
        coordination::poll_leaving(self);
        let mut tables = self.global.tables.values();
        tables.any(|followed| !followed.arrivals().is_empty())
    }

    /// Writes the received rows that are due.
    fn settle_rows(&mut self, now: Time) {
        self.follow_global();
        if self
            .global
            .tables
            .values()
            .all(|followed| followed.arrivals().is_empty())
        {
            return;
        }
        for table in self.global_tables() {
            let followed = self.global.tables.get_mut(&table.id);
            for (row, expected) in followed.map(|followed| followed.begin_writes(now)).unwrap_or_default() {
                self.write_row(now, Rc::clone(&table), row, expected);
            }
        }
        self.follow_global();
        self.record_global();
    }

    /// Writes a received row if the table still has the `expected` item.
    fn write_row(&mut self, now: Time, table: Rc<Table>, row: WrittenRow, expected: Option<Item>) {
        let id = table.id;
        let Some(key) = table.row_key(row.key.attributes()) else {
            return;
        };
        let item = row.item;
        let write = Write {
            table,
            key,
            action: Action::Replace(Box::new(Replacement { expected, item })),
            condition: None,
            on_failure: OnFailure::Refuse,
            closed: None,
        };
        let work = Work::Write(Rc::new(write));
        let measured = self.cluster.measure(now, Operation::PutItem, &work);
        let ticket = self.cluster.submit(now, work);
        let writing = Writing {
            table: id,
            row: row.bytes,
            measured,
        };
        self.global.written.insert(ticket, writing);
        self.collect();
    }

    /// Takes note of the end of work that was done for another region, if it was such work.
    pub(super) fn end_replicated(&mut self, completion: &Completion) {
        let Some(Writing { table, row, measured }) = self.global.written.remove(&completion.ticket) else {
            return self.global.applying.finish(completion);
        };
        let outcome = match &completion.result {
            Ok(_) => WriteOutcome::Applied,
            Err(Error::ConditionalCheckFailedException { .. }) => WriteOutcome::Overtaken,
            Err(_) => WriteOutcome::Failed,
        };
        if outcome != WriteOutcome::Overtaken {
            self.cluster
                .count_replicated(&measured, completion.at, &completion.result);
        }
        if let Some(followed) = self.global.tables.get_mut(&table) {
            followed.finish(row, completion.at, outcome);
            self.global.seen = None;
        }
    }

    /// The lowest count among the versions that this region has yet to send, apply or store; the present count if there are none.
    pub fn backlog(&mut self) -> u64 {
        self.follow_global();
        let global = &self.global;
        let is_open = |region: &str| global.peers.contains(region);
        let tables = global.tables.values().filter_map(|followed| followed.backlog(is_open));
        let others = [global.agreement.backlog(is_open), global.durability.backlog()];
        let all = tables.chain(others.into_iter().flatten());
        all.fold(global.clock.count(), u64::min)
    }

    /// Forgets the versions that no region needs any more. `horizon` is the minimum of all regions' [`Region::backlog`] and of
    /// [`Batch::oldest`] of all batches in flight. It must not be called once a region has been closed.
    ///
    /// When the horizon passes a barrier, all versions from before that barrier are stored everywhere, and the next barrier is set. They are
    /// forgotten when it passes that one, too: by then, the writes that were concurrent with them have arrived.
    pub fn forget_versions(&mut self, horizon: u64) {
        let global = &mut self.global;
        let [before, latest] = global.barriers;
        if horizon < latest {
            return;
        }
        global.barriers = [latest, global.clock.tick()];
        let is_open = |region: &str| global.peers.contains(region);
        global.agreement.witnessed.forget(before, is_open);
        for (_, followed) in global.tables.iter_mut() {
            followed.forget(before, is_open);
        }
    }
}
