//! Plans operations on backups, and on point-in-time recovery.

use super::Plan;
use super::table::ask;
use super::work::{Control, RecoveryChange, TableAsk, Work};
use crate::error::Error;
use crate::error::access::AccessFault;
use crate::error::backup::{BackupFault, NoBackup};
use crate::limits;
use crate::request::inputs::{
    BackupTypeFilter, CreateBackup, DeleteBackup, DescribeBackup, DescribeContinuousBackups, ListBackups,
    UpdateContinuousBackups,
};
use crate::request::respond::{BackupStatus, Reply, answer_backup, answer_backups};
use crate::table::{Backup, BackupId, BackupKind, Catalog, Origin, RECOVERY_DAYS, Second, Table, TableName, bare_name};
use std::rc::Rc;

/// The table of an operation on backups: one that is being made does not exist for them.
pub(super) fn find<'c>(catalog: &'c Catalog, name: &str) -> Result<&'c Rc<Table>, Error> {
    let found = catalog.get(name).filter(|table| table.is_made());
    found.ok_or_else(|| Error::TableNotFoundException {
        table: bare_name(name).to_owned(),
    })
}

/// CreateBackup.
pub(in crate::request) fn create(input: &CreateBackup<'_>, catalog: &Catalog, origin: &Origin) -> Result<Plan, Error> {
    let table = find(catalog, input.table_name)?;
    Ok(Plan {
        work: ask(table, TableAsk::BackUp(Rc::from(input.backup_name))),
        reply: Reply::Backup(origin.clone()),
    })
}

/// The backup that an ARN names. The region in it does not matter: AWS was seen to look at its own backups only.
pub(in crate::request) fn named<'c>(arn: &str, catalog: &'c Catalog, origin: &Origin) -> Result<&'c Rc<Backup>, Error> {
    let absent = || Error::BackupNotFoundException(NoBackup::Absent { arn: arn.to_owned() });
    let BackupArn { table, id } = BackupArn::parse(arn, origin)?;
    let id = BackupId::parse(id).ok_or_else(absent)?;
    catalog.backup(&TableName::new(table), id).ok_or_else(absent)
}

/// What a backup's ARN says.
struct BackupArn<'a> {
    table: &'a str,
    id: &'a str,
}

impl<'a> BackupArn<'a> {
    fn parse(arn: &'a str, origin: &Origin) -> Result<Self, Error> {
        let malformed = || Error::invalid(BackupFault::Arn);
        let rest = arn.strip_prefix("arn:").ok_or_else(malformed)?;
        let (place, path) = rest.split_once(":table/").ok_or_else(malformed)?;
        let (table, id) = path.split_once("/backup/").ok_or_else(malformed)?;
        let mut fields = place.split(':');
        let (partition, service) = (fields.next(), fields.next());
        let (region, account) = (fields.next().unwrap_or_default(), fields.next().unwrap_or_default());
        if partition != Some("aws") || service != Some("dynamodb") {
            return Err(Error::invalid(BackupFault::ArnElsewhere));
        }
        if region.is_empty() || account != &*origin.account {
            return Err(Error::AccessDeniedException(AccessFault::Denied));
        }
        Ok(BackupArn { table, id })
    }
}

/// DescribeBackup.
pub(in crate::request) fn describe(
    input: &DescribeBackup<'_>,
    catalog: &Catalog,
    origin: &Origin,
) -> Result<Vec<u8>, Error> {
    let backup = named(input.backup_arn, catalog, origin)?;
    answer_backup(backup, input.backup_arn, BackupStatus::Available, origin)
}

/// DeleteBackup.
pub(in crate::request) fn delete(input: &DeleteBackup<'_>, catalog: &Catalog, origin: &Origin) -> Result<Plan, Error> {
    let backup = named(input.backup_arn, catalog, origin)?;
    if let Some(expires_ms) = backup.expires_ms().filter(|_| !catalog.may_delete_system_backups) {
        return Err(Error::invalid(BackupFault::SystemBackup {
            arn: input.backup_arn.to_owned(),
            expires: Second(expires_ms / 1000).to_string(),
        }));
    }
    let answer = answer_backup(backup, input.backup_arn, BackupStatus::Deleted, origin)?;
    Ok(Plan {
        work: Work::Control(Control::DeleteBackup(backup.rows)),
        reply: Reply::Answered(answer),
    })
}

/// ListBackups: in the order in which they were made.
pub(in crate::request) fn list(input: &ListBackups<'_>, catalog: &Catalog, origin: &Origin) -> Result<Vec<u8>, Error> {
    let [from, to] = [&input.time_range_lower_bound, &input.time_range_upper_bound]
        .map(|bound| bound.as_ref().map(|bound| bound.epoch_ms));
    if let (Some(from), Some(to)) = (from, to)
        && from > to
    {
        return Err(Error::invalid(BackupFault::TimeRange));
    }
    let after = match input.exclusive_start_backup_arn {
        None => None,
        Some(arn) => {
            if !arn.starts_with(&format!("arn:aws:dynamodb:{}:", origin.region)) {
                return Err(Error::invalid(BackupFault::CursorElsewhere));
            }
            BackupId::parse(BackupArn::parse(arn, origin)?.id)
        }
    };
    let limit = input.limit.and_then(|limit| usize::try_from(limit).ok());
    let limit = limit.unwrap_or(limits::LIST_BACKUPS_PAGE_MAX);
    let table = input.table_name.map(bare_name);
    let is_wanted = |backup: &&Rc<Backup>| {
        let of_kind = match input.backup_type.unwrap_or(BackupTypeFilter::User) {
            BackupTypeFilter::User => backup.kind == BackupKind::User,
            BackupTypeFilter::System => backup.kind == BackupKind::System,
            BackupTypeFilter::AwsBackup => false,
            BackupTypeFilter::All => true,
        };
        of_kind
            && table.is_none_or(|table| backup.table.name.as_str() == table)
            && after.is_none_or(|after| backup.id > after)
            && from.is_none_or(|from| backup.id.created_ms >= from)
            && to.is_none_or(|to| backup.id.created_ms < to)
    };
    let mut rest = catalog.backups().iter().filter(is_wanted);
    let page: Vec<&Rc<Backup>> = rest.by_ref().take(limit).collect();
    answer_backups(&page, rest.next().is_some(), origin)
}

/// DescribeContinuousBackups.
pub(in crate::request) fn describe_recovery(
    input: &DescribeContinuousBackups<'_>,
    catalog: &Catalog,
) -> Result<Plan, Error> {
    recovery(find(catalog, input.table_name)?, None)
}

/// UpdateContinuousBackups.
pub(in crate::request) fn update_recovery(
    input: &UpdateContinuousBackups<'_>,
    catalog: &Catalog,
) -> Result<Plan, Error> {
    let asked = &input.point_in_time_recovery_specification;
    let days = asked.recovery_period_in_days.and_then(|days| u32::try_from(days).ok());
    let change = match (asked.point_in_time_recovery_enabled, days) {
        (true, days) => RecoveryChange::On(days),
        (false, None) => RecoveryChange::Off,
        (false, Some(_)) => return Err(Error::invalid(BackupFault::PeriodWhenDisabling)),
    };
    debug_assert!(days.is_none_or(|days| days <= RECOVERY_DAYS), "the rules say so");
    recovery(find(catalog, input.table_name)?, Some(change))
}

fn recovery(table: &Rc<Table>, change: Option<RecoveryChange>) -> Result<Plan, Error> {
    Ok(Plan {
        work: ask(table, TableAsk::Recovery(change)),
        reply: Reply::Recovery,
    })
}
