//! Plans operations on tables.

mod change;
mod indexes;
mod legacy;
mod replicas;
mod scaling;

use super::Plan;
use super::work::{Control, TableAsk, Work};
use crate::error::{Error, Missing};
use crate::features::Feature;
use crate::limits;
use crate::request::inputs::{DeleteTable, DescribeTable, ListTables, UpdateTable};
use crate::request::respond::{Reply, Shown, TableMember, answer_tables};
use crate::table::{Catalog, Ceiling, Origin, Table, TableSpec};
use change::TableUpdate;
pub(in crate::request) use legacy::{create_global, describe_global, global_settings, update_global};
use replicas::ReplicaUpdate;
pub(in crate::request) use scaling::{describe_scaling, update_scaling};
use std::rc::Rc;

/// CreateTable.
pub(in crate::request) fn create(spec: Box<TableSpec>, catalog: &Catalog, origin: &Origin) -> Result<Plan, Error> {
    catalog.check_creatable(&spec.name)?;
    catalog.check_quota_of_new(&spec, &origin.region)?;
    Ok(Plan {
        work: Work::Control(Control::Create(spec)),
        reply: Reply::Table(origin.clone(), Shown::Created, TableMember::TableDescription),
    })
}

/// The table of a control-plane operation, which AWS names when it is missing.
pub(super) fn find<'c>(catalog: &'c Catalog, name: &str) -> Result<&'c Rc<Table>, Error> {
    catalog
        .get(name)
        .ok_or_else(|| Error::ResourceNotFoundException(Missing::Table { table: name.to_owned() }))
}

/// Something asked about a table, for the admin actor.
pub(super) fn ask(table: &Rc<Table>, ask: TableAsk) -> Work {
    Work::Control(Control::Of(Rc::clone(table), ask))
}

/// DeleteTable.
pub(in crate::request) fn delete(input: &DeleteTable<'_>, catalog: &Catalog, origin: &Origin) -> Result<Plan, Error> {
    let table = find(catalog, input.table_name)?;
    table.check_droppable()?;
    Ok(Plan {
        work: ask(table, TableAsk::Delete),
        reply: Reply::Table(origin.clone(), Shown::Deleted, TableMember::TableDescription),
    })
}

/// DescribeTable.
pub(in crate::request) fn describe(
    input: &DescribeTable<'_>,
    catalog: &Catalog,
    origin: &Origin,
) -> Result<Plan, Error> {
    let table = find(catalog, input.table_name)?;
    Ok(Plan {
        work: ask(table, TableAsk::Describe),
        reply: Reply::Table(origin.clone(), Shown::Whole, TableMember::Table),
    })
}

/// The table in which a replica of `snowglobe/sync` stores the pages of a long pull. It is not the application's.
const SYNC_PAGES_TABLE: &str = "snowglobe.sync.pages";

/// ListTables, answered from the catalog.
pub(in crate::request) fn list(input: &ListTables<'_>, catalog: &Catalog) -> Result<Vec<u8>, Error> {
    let limit = input
        .limit
        .and_then(|limit| usize::try_from(limit).ok())
        .unwrap_or(limits::LIST_TABLES_PAGE_MAX);
    let mut names = catalog
        .after(input.exclusive_start_table_name)
        .map(|table| table.name.as_str())
        .filter(|name| *name != SYNC_PAGES_TABLE);
    let page: Vec<&str> = names.by_ref().take(limit).collect();
    answer_tables(&page, names.next().is_some())
}

/// UpdateTable with ReplicaUpdates.
#[inline(never)]
fn update_replicas(update: &ReplicaUpdate<'_>) -> Result<Plan, Error> {
    Feature::GlobalTables.assert_built();
    update.table.check_idle()?;
    Ok(Plan {
        work: ask(update.table, TableAsk::Replicas(Box::new(update.planned()?))),
        reply: Reply::Table(update.origin.clone(), Shown::Whole, TableMember::TableDescription),
    })
}

/// UpdateTable.
pub(in crate::request) fn update(input: &UpdateTable<'_>, catalog: &Catalog, origin: &Origin) -> Result<Plan, Error> {
    let table = find(catalog, input.table_name)?;
    if ReplicaUpdate::is_asked(input) {
        return update_replicas(&ReplicaUpdate {
            input,
            table,
            catalog,
            origin,
        });
    }
    let change = TableUpdate { input, table };
    table.check_online(change.online())?;
    // Both go alone in their calls.
    if input.deletion_protection_enabled.is_some() {
        table.check_protectable()?;
    } else if input.sse_specification.is_some() {
        table.check_usable()?;
    } else {
        table.check_idle()?;
    }
    let change = change.planned()?;
    catalog.check_quota_of_change(table, &change, &origin.region)?;
    let removed = |member: Option<Ceiling>| member == Some(Ceiling::Removed);
    let shown = match change.on_demand {
        Some(ceilings) => Shown::Updated {
            read_removed: removed(ceilings.read_max),
            write_removed: removed(ceilings.write_max),
        },
        None => Shown::Whole,
    };
    Ok(Plan {
        work: ask(table, TableAsk::Update(Box::new(change))),
        reply: Reply::Table(origin.clone(), shown, TableMember::TableDescription),
    })
}
