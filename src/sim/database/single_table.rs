//! Audits the storage of a scenario with one table of payloads, and backups of it.

use super::contents::{self, Contents};
use super::node::corrupt;
use super::quota::{TABLE, payloads};
use super::report::{Checked, ensure, finding};
use super::storage::{Recovered, Storage};
use crate::probe::unrecorded;
use crate::region::RegionOptions;
use crate::rows::Row;
use crate::runs::{Cache, Sizes};
use crate::table::TableId;
use crate::time::Time;
use std::collections::BTreeMap;

/// The payload of each key.
pub(super) type Items = BTreeMap<String, String>;

/// It has to run directly after each new backup, to learn its rows from the table.
pub(super) struct StorageAudit {
    pub sizes: Sizes,
    backups: BTreeMap<TableId, Vec<Row>>,
}

impl StorageAudit {
    pub fn new(sizes: Sizes) -> Self {
        let backups = BTreeMap::new();
        StorageAudit { sizes, backups }
    }

    /// Opens the storage with a cache of its own.
    pub fn recover(&self, storage: &Storage) -> Checked<Recovered> {
        let options = RegionOptions {
            cache: Some(Cache::new(usize::MAX, self.sizes)),
            is_paced: true,
            ..RegionOptions::default()
        };
        storage.recover(options).map_err(corrupt)
    }

    /// An opening must find these items and so many backups, each unchanged, with the right sums and indexes.
    pub fn check(&mut self, storage: &Storage, items: &Items, backups: usize) -> Checked<Contents> {
        let found = unrecorded(|| storage.probe(self.recover(storage)?.region).scan(TABLE, None))?;
        check_items(&payloads(&found), items)?;
        let contents = contents::recover(storage, self.sizes, true, Time::default())?;
        let ((_, table), copies) = (contents.split_first()).ok_or(finding!("a table is lost", "{TABLE}"))?;
        ensure!(
            copies.len() == backups,
            "a backup is lost or returns",
            "{}, not {backups}",
            copies.len()
        );
        for (id, rows) in copies {
            let expected = self.backups.entry(*id).or_insert_with(|| table.clone());
            ensure!(rows == expected, "a backup changes", "{id:?}");
        }
        Ok(contents)
    }
}

pub(super) fn check_items(found: &Items, expected: &Items) -> Checked {
    let wrong = (found.keys().chain(expected.keys())).find(|key| found.get(*key) != expected.get(*key));
    ensure!(
        wrong.is_none(),
        "an item differs from its last acknowledged write",
        "{wrong:?}"
    );
    Ok(())
}
