//! The catalog changes of a restore from an archive. Each is idempotent. The host supplies the rows in between.

use super::Cluster;
use crate::error::Error;
use crate::error::backup::BackupFault;
use crate::request::plan::Source;
use crate::store::Corrupt;
use crate::store::records::{self, Record};
use crate::store::value::Encoding;
use crate::table::{Fill, FillScope, Recovery, Restoring, Table};
use std::rc::Rc;

/// A step of a restore job.
#[derive(Clone, Debug)]
pub enum Command {
    /// Creates tables from archived definitions.
    Begin(Fill, Vec<Table>),
    /// Activates the tables of a job. Each one that has an archived definition here gets all its settings back.
    Finish(u32, Vec<(Table, Option<Recovery>)>),
    /// Deletes them.
    Discard(u32),
}

impl Command {
    /// Decodes `job:u32 kind:u8 record*`.
    pub fn decode(bytes: &[u8]) -> Option<Command> {
        let (job, rest) = bytes.split_first_chunk()?;
        let (job, (kind, content)) = (u32::from_le_bytes(*job), rest.split_first()?);
        let mut tables = Vec::<(Table, Option<Recovery>)>::new();
        let read = records::read(content, Encoding::Tagged, &mut |record| {
            if let Record::Table(table) = record {
                tables.push((*table, None));
            } else if let Record::Restoring(_, restoring) = record {
                tables.last_mut().ok_or(Corrupt::Undecodable)?.0.restoring = Some(Rc::from(restoring));
            } else if let Record::Scaling(_, scaling) = record {
                tables.last_mut().ok_or(Corrupt::Undecodable)?.0.scaling = Some(Rc::from(scaling));
            } else if let Record::Recovery(_, recovery) = record {
                tables.last_mut().ok_or(Corrupt::Undecodable)?.1 = recovery;
            }
            Ok(())
        });
        read.ok()?;
        let scope = match kind {
            0 => FillScope::Database,
            1 => FillScope::Table,
            2 => return Some(Command::Finish(job, tables)),
            3 => return Some(Command::Discard(job)),
            _ => return None,
        };
        let tables = tables.into_iter().map(|(table, _)| table).collect();
        Some(Command::Begin(Fill { job, scope }, tables))
    }

    /// Whether it replaces tables, and so needs a database without items or writes in flight.
    pub fn begins_database(&self) -> bool {
        matches!(self, Command::Begin(fill, _) if fill.scope == FillScope::Database)
    }

    /// Changes the catalog. The cluster must not be stalled.
    ///
    /// # Errors
    /// If the database has items, or the name of a single table is taken. Nothing has changed then.
    pub fn apply(&self, cluster: &mut Cluster) -> Result<(), Error> {
        let (Command::Begin(Fill { job, .. }, _) | Command::Finish(job, _) | Command::Discard(job)) = self;
        let own = tables(cluster, |table| table.fill().is_some_and(|fill| fill.job == *job));
        match self {
            Command::Begin(..) if own.iter().any(|table| table.is_unfilled()) => {}
            Command::Begin(fill, archived) => begin(cluster, *fill, archived)?,
            Command::Finish(_, archived) => own.iter().for_each(|table| activate(cluster, table, archived)),
            Command::Discard(_) => own.iter().for_each(|table| release(cluster, table)),
        }
        cluster.drain(cluster.now());
        Ok(())
    }
}

/// Whether a restore of the whole database would overwrite anything.
pub fn has_items(cluster: &Cluster) -> bool {
    let is_filled =
        |table: &Table| table.restoring.is_some() || cluster.snapshot(table, Source::Table).counts().items > 0;
    !tables(cluster, |table| !table.blocks_requests() && is_filled(table)).is_empty()
}

/// The error for a target that has items.
pub fn not_empty() -> Error {
    Error::invalid(BackupFault::TargetHasItems)
}

/// Marks all tables with [`FillScope::Check`].
pub fn suspend(cluster: &mut Cluster, job: u32) {
    let scope = FillScope::Check;
    for table in tables(cluster, |table| !table.is_unfilled()) {
        mark(cluster, &table, Some(Fill { job, scope }));
    }
}

fn tables(cluster: &Cluster, is_wanted: impl Fn(&Table) -> bool) -> Vec<Rc<Table>> {
    let all = cluster.latest_catalog().after(None);
    all.filter(|table| is_wanted(table)).cloned().collect()
}

fn marked(table: &Table, fill: Option<Fill>) -> Table {
    let summary = table.restoring.as_deref().cloned().unwrap_or_else(|| Restoring {
        source: Rc::new(table.clone()),
        region: None,
        backup: None,
        at_ms: 0,
        fill,
    });
    Table {
        restoring: fill.map(|_| Rc::new(Restoring { fill, ..summary })),
        ..table.clone()
    }
}

fn mark(cluster: &mut Cluster, table: &Table, fill: Option<Fill>) {
    cluster.with_admin(|admin, out| admin.set_restoring(marked(table, fill), out));
}

fn activate(cluster: &mut Cluster, table: &Table, archived: &[(Table, Option<Recovery>)]) {
    mark(cluster, table, None);
    if let Some((source, recovery)) = archived.iter().find(|(source, _)| source.name == table.name) {
        cluster.with_admin(|admin, out| admin.restore_settings(table.id, source, *recovery, out));
    }
}

/// Deletes a table that a restore has created, and unmarks any other.
fn release(cluster: &mut Cluster, table: &Table) {
    match table.is_unfilled() {
        true => cluster.with_admin(|admin, out| admin.discard(table.id, out)),
        false => mark(cluster, table, None),
    }
}

fn begin(cluster: &mut Cluster, fill: Fill, archived: &[Table]) -> Result<(), Error> {
    if fill.scope == FillScope::Database {
        if has_items(cluster) {
            return Err(not_empty());
        }
        for table in tables(cluster, Table::blocks_requests) {
            release(cluster, &table);
        }
    }
    for table in archived {
        let catalog = cluster.latest_catalog();
        let existing = catalog.get(table.name.as_str()).map(|existing| existing.id);
        if fill.scope == FillScope::Table {
            catalog.check_available()?;
            if existing.is_some() {
                let table = table.name.to_string();
                return Err(Error::TableAlreadyExistsException { table });
            }
            catalog.check_creatable(&table.name)?;
        }
        if let Some(id) = existing {
            cluster.with_admin(|admin, out| admin.discard(id, out));
        }
        cluster.with_admin(|admin, out| admin.create_unfilled(&marked(table, Some(fill)), out));
    }
    Ok(())
}
