//! What exports write and imports make: the rows, on their way between tables and the host.

use super::Changed;
use crate::cluster::admin::Exported;
use crate::cluster::{Cluster, Restored};
use crate::request::plan::imported_table;
use crate::rows::TableSnapshot;
use crate::table::{Ending, Failure, Progress, Table, TableSpec, Transfer, TransferId};
use std::rc::Rc;

/// The rows that an export is to write.
#[derive(Clone, Debug)]
pub enum ExportRows {
    /// All that the table had.
    Whole(TableSnapshot),
    /// What has changed.
    Changed(Vec<Changed>),
}

impl Cluster {
    /// Keeps the rows that an export is about: the table may be deleted before the host has them.
    pub(in crate::cluster) fn keep_export(&mut self, id: TransferId, table: &Rc<Table>, exported: Exported) {
        self.catch_up_past();
        let Some(past) = self.archive.pasts.get(&table.id) else {
            return;
        };
        let now = self.now().whole_ms() / 1000;
        let first = self
            .recoveries()
            .get(&table.id)
            .map(|recovery| recovery.since_ms / 1000);
        let at = |second| {
            if second >= now {
                self.rows(table)
            } else {
                past.at(second, table)
            }
        };
        let rows = match exported {
            // The history counts the writes of its first second as the next one's.
            Exported::At(second) if Some(second) == first => {
                let kept = self.archive.first_seconds.get(&table.id).cloned();
                ExportRows::Whole(kept.unwrap_or_else(|| at(second + 1)))
            }
            Exported::At(second) => ExportRows::Whole(at(second)),
            Exported::Between(from, to) if to > now => {
                let mut past = past.clone();
                past.change(now, table, self.rows(table));
                ExportRows::Changed(past.between(from, to, table))
            }
            Exported::Between(from, to) => ExportRows::Changed(past.between(from, to, table)),
        };
        self.archive.exports.insert(id, (Rc::clone(table), rows));
    }

    /// The exports and imports, in the order in which they were begun.
    pub fn transfers(&self) -> &[Rc<Transfer>] {
        self.admin.catalog().transfers()
    }

    /// Whether a job waits for the host.
    pub fn has_waiting_transfer(&self) -> bool {
        self.admin.catalog().waiting_transfer().is_some()
    }

    /// The next job for the host. It is under way from now on.
    pub fn take_transfer(&mut self) -> Option<Rc<Transfer>> {
        let transfer = self.admin.catalog().waiting_transfer()?.at(Progress::Running);
        self.note_transfer(Rc::clone(&transfer));
        Some(transfer)
    }

    /// The table that an export is about, and the rows that it is to write. They are given out once.
    pub fn take_export(&mut self, id: TransferId) -> Option<(Rc<Table>, ExportRows)> {
        self.archive.exports.remove(&id)
    }

    /// Begins to make a table as another one is defined. Nothing is seen of it before [`Cluster::make_filled`].
    pub fn begin_filled(&mut self, spec: TableSpec) -> Restored {
        let table = self.with_admin(|admin, out| admin.filled_table(spec, out));
        self.begin_restore(table)
    }

    /// Takes in a table with all its rows.
    pub fn make_filled(&mut self, restored: Restored) {
        let (table, shares) = restored.into_parts();
        self.with_admin(|admin, out| admin.make_filled(table, &shares, out));
        self.drain(self.now());
    }

    /// The table that an import is to fill. Nothing is seen of it before [`Cluster::end_import`].
    pub fn begin_import(&mut self, id: TransferId) -> Option<Restored> {
        let transfer = Rc::clone(self.admin.catalog().transfer(id)?);
        let spec = imported_table(&transfer)?;
        let table = self.with_admin(|admin, out| admin.imported_table(spec, transfer.uuid, out));
        Some(self.begin_restore(table))
    }

    /// Ends a job.
    pub fn end_transfer(&mut self, id: TransferId, ending: Ending) {
        self.archive.exports.remove(&id);
        if let Some(transfer) = self.admin.catalog().transfer(id).cloned() {
            self.note_transfer(transfer.at(Progress::Ended(Rc::new(ending))));
        }
    }

    /// Ends an import whose table has all items that could be read. It fails if there is a table of that name by now.
    pub fn end_import(&mut self, id: TransferId, restored: Restored, mut ending: Ending) {
        let name = restored.table().name.clone();
        if self.admin.catalog().get(name.as_str()).is_some() {
            ending.failure = Some(Failure {
                code: "TableAlreadyExists".into(),
                message: format!("Table already exists: {name}").into(),
            });
        } else {
            let (table, shares) = restored.into_parts();
            self.with_admin(|admin, out| admin.make_filled(table, &shares, out));
        }
        self.end_transfer(id, ending);
        self.drain(self.now());
    }

    /// Puts a job back that was stored. Its host is gone.
    pub fn restore_transfer(&mut self, transfer: &Rc<Transfer>) {
        let settled = transfer.settled(self.now().whole_ms());
        self.note_transfer(settled);
    }

    /// Lets every job fail that is under way: nobody is there to end it.
    pub fn settle_transfers(&mut self) {
        self.archive.exports.clear();
        self.with_admin(|admin, out| admin.settle_transfers(out));
        self.drain(self.now());
    }

    /// Lists a job as it is.
    pub fn note_transfer(&mut self, transfer: Rc<Transfer>) {
        self.with_admin(|admin, out| admin.note_transfer(transfer, out));
        self.drain(self.now());
    }
}
