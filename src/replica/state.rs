//! The state that follows from a replica's log: the rows of its partition and the entries of local indexes, as copy-on-write
//! trees.
//!
//! Replicas that have applied the same entries have equal states. They share rows, never nodes.

use super::id::{PartitionId, SequenceNumber, TransactionId};
use super::index_write::IndexPosition;
use super::log::{Change, Entry, LocalChange, Prepared, RowChange};
use super::members::Member;
use super::sessions::Sessions;
use super::transaction::Seen;
use crate::ordered::OrderedMap;
use crate::rows::{Derivation, Derived, Rebase, Row, Rows, TableSnapshot, local_row};
use crate::runs::{Unread, read_all};
use crate::table::{Author, Counts, Table};
use crate::value::key::{KeyRange, PartitionHash};
use std::rc::Rc;

/// The rows of one partition.
#[derive(Clone, Debug, Default)]
pub struct State {
    /// Rows of the table, or entries of the global index.
    pub rows: Rows,
    /// Entries of the local indexes, by position in the table's list.
    pub locals: Vec<Rows>,
    /// In a global index: how far the changes of each base partition have been taken in.
    pub sources: OrderedMap<PartitionId, IndexPosition>,
    /// Transactions that are prepared, in the order of their preparation.
    pub prepared: Vec<Rc<Prepared>>,
    /// Where in the log a row was last deleted.
    pub deleted: SequenceNumber,
    /// Where in the log a row was last written or deleted.
    pub written: SequenceNumber,
    /// The newest transaction that was prepared.
    pub newest_transaction: TransactionId,
    /// What the router's newest requests have led to.
    pub sessions: Sessions,
    /// Who is counted for majorities.
    pub members: Rc<[Member]>,
    /// Where the partition is cut, once it is closed for that.
    pub split: Option<PartitionHash>,
}

/// What the rows of a partition amount to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Measure {
    /// The rows.
    pub rows: Counts,
    /// Entries of the local indexes, by position in the table's list.
    pub locals: Vec<Counts>,
}

impl State {
    /// No rows, and room for the local indexes.
    pub fn new(local_indexes: usize) -> Self {
        State {
            rows: Rows::default(),
            locals: vec![Rows::default(); local_indexes],
            sources: OrderedMap::new(),
            prepared: Vec::new(),
            deleted: SequenceNumber::ZERO,
            written: SequenceNumber::ZERO,
            newest_transaction: TransactionId::default(),
            sessions: Sessions::default(),
            members: Rc::default(),
            split: None,
        }
    }

    /// The states of a table's partitions with these rows, each with its first hash. LSI entries are derived from the rows in memory.
    pub fn of_partitions(table: &Table, rows: TableSnapshot) -> Vec<(PartitionHash, State)> {
        let shared = (!table.local_indexes.is_empty()).then(|| Rc::new(table.clone()));
        let state = |rows: Rows| {
            let local = |position| {
                let derivation = Derivation::new(shared.as_ref()?, Derived::Local(position));
                let mut entries = Rows::on(
                    rows.base().map(|base| base.derived(&derivation)).as_ref(),
                    rows.hashes(),
                );
                derivation.apply_overlay(&rows, &mut entries);
                Some(entries)
            };
            State {
                locals: (0..table.local_indexes.len()).filter_map(local).collect(),
                rows,
                ..State::new(0)
            }
        };
        rows.into_partitions()
            .map(|(first, rows)| (first, state(rows)))
            .collect()
    }

    /// The rows, and the entries of each LSI.
    pub fn trees(&self) -> impl Iterator<Item = &Rows> {
        std::iter::once(&self.rows).chain(&self.locals)
    }

    /// Moves its trees to a new checkpoint.
    pub fn rebase(&mut self, rebase: &Rebase) {
        std::iter::once(&mut self.rows)
            .chain(&mut self.locals)
            .for_each(|rows| rebase.rows(rows));
    }

    /// Applies an entry: the next one in the log.
    pub fn apply(&mut self, entry: &Rc<Entry>) {
        if let Some(origin) = entry.origin {
            self.sessions.note(origin, entry);
        }
        match &entry.change {
            Change::Row(change) => self.apply_row(entry.sequence, change),
            Change::Prepare(prepared) => {
                self.newest_transaction = self.newest_transaction.max(prepared.transaction);
                self.prepared.push(Rc::clone(prepared));
            }
            Change::Commit(prepared) => {
                self.forget(prepared.transaction);
                for change in &prepared.changes {
                    self.apply_row(entry.sequence, change);
                }
            }
            Change::Cancel(transaction) => self.forget(*transaction),
            Change::Opened | Change::Members(_) => {}
            Change::Split(at) => self.split = Some(*at),
            Change::Index(write) => {
                for change in &write.changes {
                    let is_seen = self.rows.replace(change.before.as_ref(), change.after.clone());
                    assert!(is_seen, "an index has the entries that its changes replace");
                }
                let before = self.sources.insert(write.source, write.position);
                assert!(
                    before.unwrap_or_default() == write.previous && write.previous < write.position,
                    "changes of an index are applied once and in order"
                );
            }
        }
    }

    fn forget(&mut self, transaction: TransactionId) {
        let before = self.prepared.len();
        self.prepared.retain(|prepared| prepared.transaction != transaction);
        assert!(self.prepared.len() < before, "only what is prepared ends");
    }

    fn apply_row(&mut self, sequence: SequenceNumber, change: &RowChange) {
        self.written = sequence;
        if change.after.is_none() {
            self.deleted = sequence;
        }
        let (before, place) = (change.before.as_ref(), change.place.as_ref());
        let is_seen = self.rows.apply(change.key(), before, change.after.clone(), place);
        assert!(is_seen, "a replica applies a change to what the leader saw");
        assert_eq!(
            change.locals.len(),
            self.locals.len(),
            "an entry covers every local index"
        );
        for (tree, local) in self.locals.iter_mut().zip(&change.locals) {
            let is_seen = tree.replace(local.before.as_ref(), local.after.clone());
            assert!(is_seen, "a local index has the entries that its changes replace");
        }
    }

    /// Puts or deletes a row without a log entry: for restoring a table, before anything is served. `stored` is the row that the base has
    /// for the key, if the key has not been changed yet.
    pub fn load(&mut self, table: &Table, key: &[u8], stored: Option<Row>, after: Option<Row>) {
        if let Some(change) = self.change_of(table, key, stored, after) {
            self.apply_row(SequenceNumber::ZERO, &change);
        }
    }

    /// The change that [`State::load`] makes; `None` for the delete of a missing row.
    pub(super) fn change_of(
        &self,
        table: &Table,
        key: &[u8],
        stored: Option<Row>,
        after: Option<Row>,
    ) -> Option<RowChange> {
        let before = (self.rows.added().get(key).cloned())
            .or(stored.filter(|_| !self.rows.hides(key) && self.rows.base().is_some()));
        (before.is_some() || after.is_some()).then(|| RowChange {
            locals: local_changes(table, before.as_ref(), after.as_ref()),
            before,
            after,
            place: None,
            author: Author::Caller,
            is_replicated: false,
        })
    }

    /// A row as a transaction of reads sees it.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn look(&self, key: &[u8]) -> Result<Seen, Unread> {
        let writes = |prepared: &Rc<Prepared>| prepared.hold(key).is_some_and(|hold| hold.writes);
        let (row, place) = self.rows.find(key)?;
        Ok(Seen {
            row,
            base: self.rows.base().filter(|_| place.is_none()).cloned(),
            deleted: self.deleted,
            written: self.written,
            pending: self.prepared.iter().any(writes),
        })
    }

    /// Rows and bytes.
    #[inline(never)]
    pub fn measure(&self) -> Measure {
        Measure {
            rows: self.rows.counts(),
            locals: self.locals.iter().map(Rows::counts).collect(),
        }
    }

    /// The size of an item collection: of the rows and LSI entries in `range`. Stored rows are counted exactly only if the collection may be
    /// near `bytes_max`, and [`State::probe_collection`] has succeeded.
    pub fn collection_bytes(&self, range: &KeyRange, bytes_max: u64) -> u64 {
        let is_exact = self.may_reach(bytes_max);
        let bytes = |tree: &Rows| is_exact.then(|| tree.range_bytes(range).ok()).flatten();
        self.trees()
            .map(|tree| bytes(tree).unwrap_or_else(|| tree.estimated_range_bytes(range)))
            .sum()
    }

    /// Loads what [`State::collection_bytes`] needs.
    ///
    /// # Errors
    /// [`Unread`]
    pub fn probe_collection(&self, range: &KeyRange, bytes_max: u64) -> Result<(), Unread> {
        if !self.may_reach(bytes_max) {
            return Ok(());
        }
        read_all(self.trees().map(|tree| tree.range_bytes(range).map(drop)))
    }

    fn may_reach(&self, bytes_max: u64) -> bool {
        /// More than one request can add.
        const MARGIN_BYTES: u64 = 64 * 1024 * 1024;
        self.trees().map(Rows::size_bytes).sum::<u64>() + MARGIN_BYTES > bytes_max
    }
}

/// What a write of a row does to the table's local indexes.
pub fn local_changes(table: &Table, before: Option<&Row>, after: Option<&Row>) -> Box<[LocalChange]> {
    let indexes = table.local_indexes.iter();
    let changes = indexes.map(|index| LocalChange {
        before: before.and_then(|row| local_row(table, index, row)),
        after: after.and_then(|row| local_row(table, index, row)),
    });
    changes.collect()
}
