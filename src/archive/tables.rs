//! The table definitions and the subscriptions that a sequence of records leads to.

use super::values::RawRecord;
use crate::ordered::OrderedMap;
use crate::store::Corrupt;
use crate::store::records::{self, Record, RecordWriter};
use crate::store::subscription::{StoredSubscription, SubscriptionChange};
use crate::store::value::Encoding;
use crate::table::{FillScope, Recovery, Table, TableId, settled};
use std::rc::Rc;

/// Whether a restore reads a source's subscriptions: the application's, the schema version, and the state that `restoreIfEmpty` needs.
fn is_restored(source: &str) -> bool {
    !source.starts_with('#') || ["#version", "#upgrade", "#restored", "#server", "#template-ttl"].contains(&source)
}

/// Whether a record changes the [`Tables`] of a log.
pub fn is_definition(record: RawRecord<'_>) -> bool {
    match record.kind {
        // The other records of a definition follow that of its table.
        Some(records::TABLE | records::DROPPED | records::RECOVERY) => true,
        Some(records::SUBSCRIPTION) => {
            postcard::from_bytes(record.content.0).is_ok_and(|StoredSubscription { source, change, .. }| {
                is_restored(&source) && !matches!(change, SubscriptionChange::Advanced(_))
            })
        }
        Some(_) | None => false,
    }
}

/// Tables and backups. Entry tables and the replication state of global tables are left out.
#[derive(Debug, Default)]
pub struct Tables {
    tables: OrderedMap<TableId, Definition>,
    /// The source and the name of each subscription that a restore reads.
    pub(super) subscriptions: Vec<(String, String)>,
}

#[derive(Debug)]
struct Definition {
    table: Table,
    recovery: Option<Recovery>,
    is_backup: bool,
}

impl Tables {
    /// The tables that these records define.
    ///
    /// # Errors
    /// [`Corrupt`]
    pub fn decode(records: &[u8]) -> Result<Tables, Corrupt> {
        let mut tables = Tables::default();
        tables.load(records)?;
        Ok(tables)
    }

    pub(super) fn load(&mut self, bytes: &[u8]) -> Result<(), Corrupt> {
        records::read(bytes, Encoding::Tagged, &mut |record| {
            self.apply(record);
            Ok(())
        })
    }

    fn apply(&mut self, record: Record) -> Option<()> {
        match record {
            Record::Table(table) => self.put(*table, false),
            Record::Backup(backup, _) => self.put(
                Table {
                    id: backup.rows,
                    ..Table::clone(&backup.table)
                },
                true,
            ),
            Record::Dropped(id) | Record::EntryKey(id, _) => drop(self.tables.remove(&id)),
            // Its activation stores the definition again.
            Record::Restoring(id, restoring) if restoring.fill?.scope != FillScope::Check => {
                drop(self.tables.remove(&id))
            }
            Record::Scaling(id, scaling) => self.tables.get_mut(&id)?.table.scaling = Some(Rc::from(scaling)),
            Record::Recovery(id, recovery) => self.tables.get_mut(&id)?.recovery = recovery,
            Record::Subscription(subscription) if is_restored(&subscription.source) => {
                let StoredSubscription { source, name, change } = *subscription;
                let key = (source, name);
                self.subscriptions.retain(|known| *known != key);
                self.subscriptions
                    .extend((change != SubscriptionChange::Removed).then_some(key));
            }
            _ => {}
        }
        Some(())
    }

    fn put(&mut self, table: Table, is_backup: bool) {
        let recovery = self.tables.get(&table.id).and_then(|known| known.recovery);
        self.tables.insert(
            table.id,
            Definition {
                table,
                recovery,
                is_backup,
            },
        );
    }

    pub(super) fn get(&self, id: TableId) -> Option<&Table> {
        Some(&self.tables.get(&id)?.table)
    }

    fn selected(&self, only: Option<TableId>) -> impl Iterator<Item = &Definition> {
        (self.tables.values()).filter(move |own| only.map_or(!own.is_backup, |id| id == own.table.id))
    }

    /// All tables, or `only` one table or backup, each with whether it is a backup.
    pub fn list(&self, only: Option<TableId>) -> impl Iterator<Item = (&Table, bool)> {
        self.selected(only).map(|own| (&own.table, own.is_backup))
    }

    /// The records of [`Tables::list`], with pending changes completed.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn encode(&self, only: Option<TableId>) -> Result<Vec<u8>, Corrupt> {
        let mut out = RecordWriter::new();
        for Definition { table, recovery, .. } in self.selected(only) {
            out.table(&settled(table))?;
            if recovery.is_some() {
                out.recovery(table.id, recovery.as_ref());
            }
        }
        Ok(out.into_bytes())
    }
}
