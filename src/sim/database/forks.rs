//! Keeps forks and snapshots alive across checkpoints, compactions and the end of their origin, and reads them again.

use super::contents::{read_table, read_tree};
use super::control;
use super::node::corrupt;
use super::report::{Checked, ensure};
use super::run::Run;
use super::storage::Disk;
use crate::cluster::paging;
use crate::persistence::{Preload, distinct_segments, stored_parts};
use crate::rows::{Row, TableSnapshot};
use crate::table::Table;
use std::rc::Rc;

const HELD_MAX: usize = 2;

/// The tables of a fork or a snapshot.
pub(super) struct Held {
    /// With their rows, unless reading those would have completed a backfill.
    tables: Vec<(Rc<Table>, TableSnapshot, Option<Vec<Row>>)>,
    is_fork: bool,
    /// The segments of a fork that has loaded them all, as in the package. It must never read the storage again.
    pins: Option<Preload>,
    /// The generation of the origin's root at that time.
    generation: Option<u64>,
}

fn generation(run: &Run<'_>) -> Option<u64> {
    run.node.storage.root().map(|root| root.generation)
}

/// Takes a fork or a snapshot, in place of an earlier one if there are enough.
pub(super) fn hold(run: &mut Run<'_>) -> Checked {
    if run.held.len() == HELD_MAX {
        let oldest = run.held.remove(0);
        check(run, &oldest)?;
    }
    let (origin, disk) = (&run.node.database.region, &run.node.storage.disk);
    let fork = (!run.dice.one_in(3)).then(|| origin.fork());
    let mut pins = None;
    if let Some(fork) = fork.as_ref().filter(|_| !run.dice.one_in(3)) {
        let pins = pins.insert(Preload::new(distinct_segments(stored_parts(fork))));
        disk.read(paging::pager(fork.cluster()), || pins.run())
            .map_err(corrupt)?;
        (run.coverage).hit_if(paging::is_building(fork.cluster()), "fork during a backfill");
    }
    let mut tables = Vec::new();
    for (table, rows) in fork.as_ref().unwrap_or(origin).executor.committed().tables {
        let is_complete = rows.base().is_none_or(|base| base.build().is_none());
        let found = is_complete.then(|| read_tree(disk, &rows)).transpose()?;
        tables.push((table, rows, found));
    }
    run.held.push(Held {
        tables,
        is_fork: fork.is_some(),
        pins,
        generation: generation(run),
    });
    if run.dice.one_in(3) {
        control::toggle_index(run)
    } else {
        Ok(())
    }
}

/// Reads and drops all of them. One that reads the storage must not outlive its process.
pub(super) fn release(run: &mut Run<'_>) -> Checked {
    std::mem::take(&mut run.held)
        .iter()
        .try_for_each(|held| check(run, held))
}

fn check(run: &mut Run<'_>, held: &Held) -> Checked {
    let disk = match held.pins {
        Some(_) => Disk::default(),
        None => run.node.storage.disk.clone(),
    };
    for (table, rows, expected) in &held.tables {
        // A fork may create the indexes that its origin has by now.
        let present = run.node.database.region.catalog().get(table.name.as_str());
        if let Some(present) = present.filter(|present| held.is_fork && present.id == table.id) {
            read_table(&disk, present, rows)?;
        }
        let found = match held.is_fork {
            true => read_table(&disk, table, rows)?,
            false => read_tree(&disk, rows)?,
        };
        ensure!(
            expected.as_ref().is_none_or(|expected| *expected == found),
            "a fork or a snapshot changes",
            "{}: {found:?}, not {expected:?}",
            table.name
        );
    }
    (run.coverage).hit_if(
        held.generation != generation(run),
        "fork or snapshot read after a checkpoint",
    );
    Ok(())
}
