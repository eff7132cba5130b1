//! The tables of a region by name. Requests are planned against this snapshot, without asking the admin actor.

use super::{
    Backup, BackupId, ChangeStream, Label, Progress, Recovery, Table, TableId, TableName, TableStatus, Transfer,
    TransferId,
};
use crate::ordered::{OrderedMap, OrderedSet};
use crate::sort;
use std::cell::OnceCell;
use std::rc::Rc;

/// The tables of a region, in the order of their names, and the streams of their changes.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    /// Set only in a copy for planning, if the storage is full.
    pub may_delete_system_backups: bool,
    tables: OrderedMap<TableName, Rc<Table>>,
    /// Those that concern other regions.
    replicated: OrderedMap<TableName, Rc<Table>>,
    /// In the order in which they were enabled. Few: one for a table that has one, and those disabled within a day.
    streams: Vec<Rc<ChangeStream>>,
    /// The same, sorted by table name on first use.
    streams_by_table: OnceCell<Rc<Vec<Rc<ChangeStream>>>>,
    /// In the order in which they were made.
    backups: Vec<Rc<Backup>>,
    /// Of tables whose point-in-time recovery is on.
    recoveries: OrderedMap<TableId, Recovery>,
    /// Jobs that move data, in the order in which they were begun.
    transfers: Vec<Rc<Transfer>>,
    /// The first of them that the host has not begun.
    waiting: Option<TransferId>,
    /// The other regions of this world, and the names of their tables.
    regions: Vec<(Rc<str>, OrderedSet<Rc<str>>)>,
    /// The number of tables that [block requests](Table::blocks_requests).
    blocking: usize,
    /// Counts its changes.
    version: u64,
}

impl Catalog {
    /// A region without tables.
    pub fn new() -> Self {
        Catalog::default()
    }
    /// Number of tables, those being created or deleted included.
    pub fn len(&self) -> usize {
        self.tables.len()
    }
    /// True without tables.
    pub fn is_empty(&self) -> bool {
        self.tables.is_empty()
    }
    /// Publishes a snapshot of a table, replacing the one of that name.
    pub fn insert(&mut self, table: Rc<Table>) {
        self.version += 1;
        if table.concerns_other_regions() {
            self.replicated.insert(table.name.clone(), Rc::clone(&table));
        } else {
            self.replicated.remove(table.name.as_str());
        }
        self.blocking += usize::from(table.blocks_requests());
        let replaced = self.tables.insert(table.name.clone(), table);
        self.blocking -= usize::from(replaced.is_some_and(|table| table.blocks_requests()));
    }
    /// Whether the whole database is being restored from an archive.
    #[inline]
    pub fn is_restoring(&self) -> bool {
        crate::features::Feature::Backups.is_built() && self.blocking > 0
    }
    /// Forgets a table that was deleted.
    pub fn remove(&mut self, name: &str) -> Option<Rc<Table>> {
        self.version += 1;
        self.replicated.remove(name);
        let removed = self.tables.remove(name)?;
        self.blocking -= usize::from(removed.blocks_requests());
        Some(removed)
    }
    /// The table that a caller means by `name_or_arn`, whatever its status.
    pub fn get(&self, name_or_arn: &str) -> Option<&Rc<Table>> {
        self.tables.get(bare_name(name_or_arn))
    }
    /// The table that a caller means, if reads and writes may reach it: one that is being made does not exist for them.
    pub fn usable(&self, name_or_arn: &str) -> Option<&Rc<Table>> {
        self.get(name_or_arn).filter(|table| match table.status {
            TableStatus::Active | TableStatus::Updating => true,
            TableStatus::Creating | TableStatus::Deleting => false,
        })
    }
    /// The tables in the order of their names, after `start` if it is given.
    pub fn after<'a>(&'a self, start: Option<&str>) -> impl Iterator<Item = &'a Rc<Table>> + use<'a> {
        let tables = match start {
            Some(name) => self.tables.after(name),
            None => self.tables.as_slice(),
        };
        tables.iter().map(|(_, table)| table)
    }

    /// The tables that [concern other regions](Table::concerns_other_regions), in the order of their names.
    pub fn replicated(&self) -> impl Iterator<Item = &Rc<Table>> {
        self.replicated.values()
    }

    /// Counts its changes: while it is the same, so are the tables and streams.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// The streams, in the order in which they were enabled.
    pub fn streams(&self) -> &[Rc<ChangeStream>] {
        &self.streams
    }
    /// Those streams, to be changed.
    pub fn streams_mut(&mut self) -> &mut Vec<Rc<ChangeStream>> {
        self.version += 1;
        self.streams_by_table.take();
        &mut self.streams
    }
    /// The streams of the tables that have or had this name, in the order in which they were enabled.
    pub fn streams_of(&self, table: &str) -> &[Rc<ChangeStream>] {
        let sorted = self.streams_by_table.get_or_init(|| {
            let mut streams = self.streams.clone();
            sort::by(&mut streams, |a, b| a.table_name.as_str().cmp(b.table_name.as_str()));
            Rc::new(streams)
        });
        let (_, rest) = sorted.split_at(sorted.partition_point(|stream| stream.table_name.as_str() < table));
        rest.split_at(rest.partition_point(|stream| stream.table_name.as_str() == table))
            .0
    }
    /// The backups, in the order in which they were made.
    pub fn backups(&self) -> &[Rc<Backup>] {
        &self.backups
    }
    /// The backup of a table of that name.
    pub fn backup(&self, table: &TableName, id: BackupId) -> Option<&Rc<Backup>> {
        let is_meant = |backup: &&Rc<Backup>| backup.id == id && backup.table.name == *table;
        self.backups.iter().find(is_meant)
    }
    /// Adds a backup.
    pub fn add_backup(&mut self, backup: Rc<Backup>) {
        self.version += 1;
        let at = self.backups.partition_point(|known| known.id <= backup.id);
        self.backups.insert(at, backup);
    }
    /// Forgets the backup with these rows.
    pub fn remove_backup(&mut self, rows: TableId) -> Option<Rc<Backup>> {
        let at = self.backups.iter().position(|backup| backup.rows == rows)?;
        self.version += 1;
        Some(self.backups.remove(at))
    }

    /// The other regions of this world, and the names of their tables.
    pub fn regions(&self) -> impl Iterator<Item = (&Rc<str>, &OrderedSet<Rc<str>>)> {
        self.regions.iter().map(|(region, tables)| (region, tables))
    }
    /// The names of the tables of another region; `None` if there is no such region.
    pub fn region(&self, name: &str) -> Option<&OrderedSet<Rc<str>>> {
        let known = self.regions.iter().find(|(region, _)| &**region == name);
        known.map(|(_, tables)| tables)
    }
    /// Takes note of another region, and of the tables that it has now.
    pub fn know_region(&mut self, name: &str, tables: OrderedSet<Rc<str>>) {
        match self.regions.iter_mut().find(|(region, _)| &**region == name) {
            Some((_, known)) => *known = tables,
            None => self.regions.push((Rc::from(name), tables)),
        }
    }

    /// Forgets the other regions.
    pub fn forget_regions(&mut self) {
        self.regions.clear();
    }

    /// The point-in-time recovery of a table, if it is on.
    pub fn recovery(&self, table: TableId) -> Option<&Recovery> {
        self.recoveries.get(&table)
    }
    /// All of them.
    pub fn recoveries(&self) -> &OrderedMap<TableId, Recovery> {
        &self.recoveries
    }
    /// Switches a table's point-in-time recovery on or off, or changes it.
    pub fn set_recovery(&mut self, table: TableId, recovery: Option<Recovery>) {
        self.version += 1;
        match recovery {
            Some(recovery) => drop(self.recoveries.insert(table, recovery)),
            None => drop(self.recoveries.remove(&table)),
        }
    }

    /// Moves the start of a PITR window after a step of the clock. The version stays, because a step alone must not cause a commit.
    pub fn set_recovery_start(&mut self, table: TableId, since_ms: u64) {
        if let Some(recovery) = self.recoveries.get_mut(&table) {
            recovery.since_ms = since_ms;
        }
    }

    /// The jobs that move data, in the order in which they were begun.
    pub fn transfers(&self) -> &[Rc<Transfer>] {
        &self.transfers
    }
    /// One of them.
    pub fn transfer(&self, id: TransferId) -> Option<&Rc<Transfer>> {
        let at = self.transfers.binary_search_by_key(&id, |transfer| transfer.id).ok()?;
        self.transfers.get(at)
    }
    /// The first of them that the host has not begun.
    pub fn waiting_transfer(&self) -> Option<&Rc<Transfer>> {
        self.transfer(self.waiting?)
    }
    /// Adds a job, or replaces what is known of it. Those that are too old by now are forgotten.
    pub fn set_transfer(&mut self, transfer: Rc<Transfer>, now_ms: u64) {
        self.version += 1;
        self.transfers.retain(|known| !known.is_forgotten(now_ms));
        match self.transfers.binary_search_by_key(&transfer.id, |known| known.id) {
            Ok(at) => self.transfers.splice(at..=at, [transfer]).for_each(drop),
            Err(at) => self.transfers.insert(at, transfer),
        }
        let waiting = self.transfers.iter().find(|known| known.progress == Progress::Waiting);
        self.waiting = waiting.map(|transfer| transfer.id);
    }

    /// The stream that an ARN names, in whatever region and account.
    pub fn stream(&self, arn: &str) -> Option<&Rc<ChangeStream>> {
        let (_, path) = arn.strip_prefix("arn:")?.split_once(":table/")?;
        let (table, label) = path.split_once("/stream/")?;
        self.streams_of(table)
            .iter()
            .find(|stream| Label(stream.label_ms).to_string() == label)
    }
}

/// The name in `arn:aws:dynamodb:{region}:{account}:table/{name}`, or the text itself if it is no ARN.
pub fn bare_name(name_or_arn: &str) -> &str {
    match name_or_arn
        .strip_prefix("arn:")
        .and_then(|arn| arn.split_once(":table/"))
    {
        Some((_, path)) => path.split('/').next().unwrap_or(path),
        None => name_or_arn,
    }
}
