//! Finds the rows that have changed, by comparing snapshots, and passes them to everything that follows changes. So requests, TTL and
//! transactions need no code for indexes or splits.

use super::node::Node;
use super::rows::RowId;
use crate::cluster::{ChangeCursor, Cluster, ImageVersion};
use crate::ordered::OrderedMap;
use crate::request::plan::Source;
use crate::rows::{Rebase, TableSnapshot};
use crate::table::TableId;

/// The rows as of the last comparison.
#[derive(Debug, Default)]
pub struct Tracker {
    version: Option<ImageVersion>,
    cursor: ChangeCursor,
    tables: OrderedMap<TableId, TableSnapshot>,
}

impl Tracker {
    pub fn rebase(&mut self, rebase: &Rebase) {
        self.tables.iter_mut().for_each(|(_, rows)| rebase.snapshot(rows));
    }
}

/// Processes the changes since the last call. A new table must be seen before it is written to.
pub fn track(node: &Node, cluster: &Cluster) {
    let mut tracker = node.tracker.borrow_mut();
    let version = Some(cluster.image_version());
    if !node.is_split() || std::mem::replace(&mut tracker.version, version) == version {
        return;
    }
    let (definitions, catalog) = (node.definitions(), cluster.latest_catalog());
    let mut has_writes = false;
    for local in tracker.cursor.advance(cluster).tables(cluster) {
        let rows = cluster.snapshot(local, Source::Table);
        let Some(older) = tracker.tables.insert(local.id, rows.clone()) else {
            continue;
        };
        let shared = definitions.catalog.get(local.name.as_str());
        for change in rows.changes_since(&older).iter() {
            let row = RowId::new(local.id, change.row.key());
            // Other rows are being copied or deleted by a split.
            if node.fence.serves(row.hash()) {
                has_writes = true;
                shared
                    .into_iter()
                    .for_each(|table| super::outbox::record(node, table, change));
                node.transactions.borrow_mut().invalidate(&row);
                node.splitter.borrow_mut().record(row, change.after);
            }
        }
    }
    if has_writes {
        super::rollback::record_write(node);
    }
    if tracker.tables.len() > catalog.len() {
        tracker
            .tables
            .retain(|id, _| crate::cluster::local::table(cluster, *id).is_some());
    }
}
