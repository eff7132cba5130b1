//! Turns an ordinary database into the root of a spread one, before its first split. It copies no stored rows: each derived index becomes
//! an entry table that shares its segments.

use crate::cluster::{TableBuilder, backup, local, paging};
use crate::error::Error;
use crate::request::plan::Source;
use crate::rows::{Derivation, Derived, Rows};
use crate::shard::catalog::{self, Definitions};
use crate::shard::node::Node;
use crate::shard::{backups, support, tracker};
use crate::table::{Catalog, IndexStatus, Progress, Table, TableStatus};
use crate::time::Span;
use std::rc::Rc;

/// Above this size, the conversion waits for the checkpoint that follows large writes.
const ENTRY_BYTES_MAX: u64 = 4 << 20;
const CHECKPOINT_WAIT: Span = Span::from_ms(10_000);

/// Whether no request, job, backfill or table change is in progress, and changes can be stored.
fn is_quiescent(node: &Node) -> bool {
    let executor = node.executor();
    let cluster = &executor.cluster;
    let is_settled = |table: &Rc<Table>| {
        (table.status == TableStatus::Active || table.is_unfilled())
            && table.fed_indexes().all(|index| index.status == IndexStatus::Active)
    };
    executor.pending.count() == 0
        && executor.write_rejection().is_none()
        && !(paging::is_building(cluster) || cluster.has_postponed())
        && cluster.latest_catalog().after(None).all(is_settled)
        && cluster
            .latest_catalog()
            .transfers()
            .iter()
            .all(|job| matches!(job.progress, Progress::Ended(_)))
}

/// The size of the index entries that no checkpoint has. They share memory with their items, but a commit copies each.
fn unstored_entry_bytes(node: &Node) -> u64 {
    let cluster = &node.executor().cluster;
    let of_table = |table: &Rc<Table>| {
        let rows: u64 = cluster
            .snapshot(table, Source::Table)
            .partitions()
            .map(Rows::overlay_bytes)
            .sum();
        rows * table.fed_indexes().count() as u64
    };
    cluster.latest_catalog().after(None).map(of_table).sum()
}

/// All of it happens in one step, so it is in one commit.
pub async fn convert(node: &Node) -> Result<(), Error> {
    let uploaded = backups::upload(node).await?;
    node.within(CHECKPOINT_WAIT, || unstored_entry_bytes(node) <= ENTRY_BYTES_MAX)
        .await;
    node.until(|| is_quiescent(node)).await;
    support::check_database(node, &node.executor().cluster)?;
    let current = Catalog::clone(node.executor().cluster.latest_catalog());
    let is_uploaded =
        current.backups() == uploaded.backups() && current.recoveries().as_slice() == uploaded.recoveries().as_slice();
    if !node.is_active() || !is_uploaded {
        return Err(Error::InternalServerError);
    }
    let committed = node.executor().committed();
    let (tables, streams) = (committed.tables.iter(), committed.streams.iter());
    let (tables, streams) = (tables.map(|(table, _)| table), streams.map(|(stream, _)| stream));
    let definitions = Definitions::new(1, &committed.region, tables, streams, &current)?;
    {
        let cluster = &mut node.executor().cluster;
        backup::archived::drop_local(cluster);
        let mut entry_tables = Vec::new();
        for (table, _) in &committed.tables {
            for index in table.fed_indexes().filter_map(|index| table.fed_index(index.id)) {
                let definition = table.entry_table(&index);
                let (derivation, rows) = (
                    Derivation::new(table, Derived::Fed(index)),
                    cluster.snapshot(table, Source::Table),
                );
                let entries = paging::derived_snapshot(cluster, &derivation, &rows);
                entry_tables.push(TableBuilder::with_rows(definition, entries.detached()));
            }
        }
        for (table, _) in &committed.tables {
            local::install(cluster, catalog::without_indexes(table));
        }
        for table in entry_tables {
            assert!(
                cluster.restore(table).is_ok(),
                "no table has the name or the id of an entry table"
            );
        }
    }
    let (database, root) = (node.random().bits().max(1), node.settings.address.clone());
    node.update_meta(|meta| (meta.database, meta.root) = (database, root));
    node.set_definitions(definitions);
    tracker::track(node, &node.executor().cluster);
    Ok(())
}
