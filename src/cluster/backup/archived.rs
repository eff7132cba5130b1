//! Backups and PITR settings whose rows are in the archive instead of the cluster.

use crate::cluster::Cluster;
use crate::cluster::admin::resolve_source;
use crate::error::Error;
use crate::request::plan::{Restore, RestoreSource};
use crate::store::records::{self, Record};
use crate::store::value::Encoding;
use crate::table::{Birth, Catalog, Fill, FillScope, IndexId, Recovery, Table, TableId, TableStatus};
use crate::time::Time;
use std::rc::Rc;

/// A catalog for planning that also has the backups in `records`.
///
/// # Errors
/// InternalServerError if they cannot be decoded.
pub fn with_backups(catalog: &Catalog, records: &[u8]) -> Result<Rc<Catalog>, Error> {
    let mut view = catalog.clone();
    let read = records::read(records, Encoding::Tagged, &mut |record| {
        if let Record::Backup(backup, _) = record
            && catalog.backup(&backup.table.name, backup.id).is_none()
        {
            view.add_backup(Rc::from(backup));
        }
        Ok(())
    });
    read.map_err(|_| Error::InternalServerError)?;
    Ok(Rc::new(view))
}

/// The table that a restore is to create, with placeholders for its ids.
///
/// # Errors
/// The service's error if the source cannot be restored, or the name is taken.
pub fn restored_table(mut restore: Restore, view: &Catalog, now: Time) -> Result<Table, Error> {
    resolve_source(view, &mut restore.source, now)?;
    if view.get(restore.spec.name.as_str()).is_some() {
        let table = restore.spec.name.to_string();
        return Err(Error::TableAlreadyExistsException { table });
    }
    let mut restoring = restore.source.summary();
    restoring.fill = Some(Fill {
        job: 0,
        scope: FillScope::Table,
    });
    if let RestoreSource::Backup(backup) = &restore.source {
        Rc::make_mut(&mut restoring.source).id = backup.rows;
    }
    let birth = Birth {
        id: restoring.source.id,
        uuid: restoring.source.uuid,
        first_index: IndexId(0),
        now_ms: now.whole_ms(),
    };
    let mut table = restore.spec.into_table(birth, TableStatus::Creating);
    table.restoring = Some(Rc::new(restoring));
    Ok(table)
}

/// Sets the PITR setting of a table.
pub fn set_recovery(cluster: &mut Cluster, table: TableId, recovery: Option<Recovery>) {
    cluster.with_admin(|admin, out| admin.switch_recovery(table, recovery, out));
    cluster.drain(cluster.now());
}

/// Drops all backups and PITR history, once the archive has them.
pub fn drop_local(cluster: &mut Cluster) {
    let catalog = Catalog::clone(cluster.latest_catalog());
    for backup in catalog.backups() {
        cluster.with_admin(|admin, out| admin.forget_backup(backup.rows, out));
    }
    for table in catalog.after(None) {
        set_recovery(cluster, table.id, None);
    }
}
