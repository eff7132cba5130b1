//! Reads trees below the API, and audits each root by comparing what recovery gives with and without it.

use super::node::corrupt;
use super::report::{Checked, ensure};
use super::storage::{Disk, Storage};
use crate::persistence::stored_parts;
use crate::probe::unrecorded;
use crate::region::{Region, RegionOptions};
use crate::rows::{Derivation, Row, Rows, TableSnapshot};
use crate::runs::{Cache, Reader, Sizes, Unread};
use crate::store::Corrupt;
use crate::table::{Table, TableId};
use crate::time::Time;
use crate::value::key::KeyRange;
use std::ops::ControlFlow;
use std::rc::Rc;

/// The rows of each table and backup.
pub(super) type Contents = Vec<(TableId, Vec<Row>)>;

/// Repeats a read until it has no miss. It leaves the misses of other readers alone.
pub(super) fn read<T>(disk: &Disk, rows: &TableSnapshot, mut read: impl FnMut() -> Result<T, Unread>) -> Checked<T> {
    let mut reader = Reader::default();
    loop {
        let pager = rows.base().map(|base| &base.pager);
        let result = match pager {
            Some(pager) => reader.attempt(pager, &mut read),
            None => read(),
        };
        match (result, pager) {
            (Err(Unread::Miss), Some(pager)) => disk.supply(&reader.begin_round(pager)),
            (result, _) => return result.map_err(|_| corrupt(Corrupt::Unreadable)),
        }
    }
}

/// Scans a tree. Its reads by key, and the count and size of each partition, must agree with that.
pub(super) fn read_tree(disk: &Disk, rows: &TableSnapshot) -> Checked<Vec<Row>> {
    let (mut range, mut found) = (KeyRange::all(), Vec::new());
    read(disk, rows, || {
        rows.scan(&mut range, true, &mut |row| {
            found.push(row.clone());
            ControlFlow::Continue(())
        })
    })?;
    for row in &found {
        let by_key = read(disk, rows, || rows.get(row.key()))?;
        ensure!(
            by_key.as_ref() == Some(row),
            "a read by key differs from a scan",
            "{row:?}: {by_key:?}"
        );
    }
    read(disk, rows, || rows.partitions().try_for_each(Rows::measure))?;
    for partition in rows.partitions() {
        let is_own = |row: &&Row| {
            rows.owner(row.key())
                .is_some_and(|owner| std::ptr::eq(owner, partition))
        };
        let sizes = found.iter().filter(is_own).map(|row| row.size_bytes() as u64);
        let (counts, expected) = (partition.counts(), (sizes.clone().count() as u64, sizes.sum()));
        ensure!(
            (counts.items, counts.bytes) == expected,
            "the sums of a tree differ from its rows",
            "{counts:?}, not {expected:?}"
        );
    }
    Ok(found)
}

/// The same for a table. Each of its derived trees must have exactly the entries of its rows.
pub(super) fn read_table(disk: &Disk, table: &Rc<Table>, rows: &TableSnapshot) -> Checked<Vec<Row>> {
    let found = read_tree(disk, rows)?;
    for derivation in Derivation::all(table) {
        let mut expected: Vec<Row> = found.iter().filter_map(|row| derivation.entry(row)).collect();
        expected.sort_by(|a, b| a.key().cmp(b.key()));
        let entries = read_tree(disk, &derivation.snapshot(rows))?;
        ensure!(
            entries == expected,
            "a stored index differs from its table",
            "{:?} of {}: {entries:?}, not {expected:?}",
            derivation.index_name(),
            table.name
        );
    }
    Ok(found)
}

/// The contents that recovery would find now. It reads every block of every segment that the root lists. With `checks_indexes`, see [`read_table`].
/// A clock that continues from the stored time must not resume before `since`.
pub(super) fn recover(storage: &Storage, sizes: Sizes, checks_indexes: bool, since: Time) -> Checked<Contents> {
    unrecorded(|| {
        let options = RegionOptions {
            cache: Some(Cache::new(usize::MAX, sizes)),
            // Backfills stay where the root has left them.
            is_paced: true,
            ..RegionOptions::default()
        };
        let recovered = storage.recover(options).map_err(corrupt)?;
        let resumed = recovered.region.date();
        ensure!(
            resumed.whole_ms() >= since.whole_ms(),
            "the stored time is too early",
            "{resumed:?}, before {since:?}"
        );
        let read = |(table, rows): (&Rc<Table>, &TableSnapshot)| match checks_indexes {
            true => Ok((table.id, read_table(&storage.disk, table, rows)?)),
            false => Ok((table.id, read_tree(&storage.disk, rows)?)),
        };
        recovered.journal.stored_rows().map(read).collect()
    })
}

/// Without a fault in this engine, no merge finds entries that contradict each other.
pub(super) fn check_merges(region: &Region) -> Checked {
    let parts = stored_parts(region);
    let mismatch = parts.iter().find(|part| part.has_mismatch());
    let name = mismatch.map(|part| (&part.table, &part.name));
    ensure!(name.is_none(), "a merge finds a mismatch", "{name:?}");
    Ok(())
}
