//! Backups of tables, and the recovery of a table as it was at a second of the last days.

use super::{Counts, Table, TableId};
use std::fmt;
use std::rc::Rc;

/// What tells a backup apart from all others of its region.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BackupId {
    /// When it was asked for, in epoch milliseconds.
    pub created_ms: u64,
    /// Tells those of one millisecond apart.
    pub mark: u32,
}

impl BackupId {
    /// Reads what stands at the end of a backup's ARN.
    pub fn parse(text: &str) -> Option<Self> {
        let (created, mark) = text.split_once('-')?;
        let id = BackupId {
            created_ms: created.parse().ok()?,
            mark: u32::from_str_radix(mark, 16).ok()?,
        };
        (id.to_string() == text).then_some(id)
    }
}

impl fmt::Display for BackupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:014}-{:08x}", self.created_ms, self.mark)
    }
}

/// Who made a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackupKind {
    /// A caller.
    User,
    /// The region, when a table with point-in-time recovery was deleted.
    System,
}

/// How long a backup of a deleted table is kept.
pub const SYSTEM_BACKUP_DAYS: u64 = 35;
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// A table as it was. Its rows are kept apart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Backup {
    /// Names it in its ARN.
    pub id: BackupId,
    /// Its name, which others may have too.
    pub name: Rc<str>,
    /// Who made it.
    pub kind: BackupKind,
    /// The table.
    pub table: Rc<Table>,
    /// What the table held.
    pub counts: Counts,
    /// Its rows are stored like those of a table with this number.
    pub rows: TableId,
}

impl Backup {
    /// The name of the system backup of a deleted table.
    pub fn system_name(table: &Table) -> Rc<str> {
        format!("{}$DeletedTableBackup", table.name).into()
    }

    /// The table that its rows are stored as: nobody can name it, and it has no indexes.
    pub fn rows_table(&self) -> Table {
        Table {
            id: self.rows,
            local_indexes: Vec::new(),
            ..Table::clone(&self.table)
        }
    }

    /// When it goes by itself, in epoch milliseconds.
    pub fn expires_ms(&self) -> Option<u64> {
        match self.kind {
            BackupKind::User => None,
            BackupKind::System => Some(self.id.created_ms + SYSTEM_BACKUP_DAYS * DAY_MS),
        }
    }
}

/// Point-in-time recovery of a table, while it is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Recovery {
    /// The first moment that can be restored, in epoch milliseconds: when it was enabled, unless memory has become scarce since.
    pub since_ms: u64,
    /// How far it reaches back.
    pub days: u32,
}

/// The seconds between which a table can be restored, counted from the epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecoveryWindow {
    /// The first.
    pub earliest: u64,
    /// The last.
    pub latest: u64,
}

/// AWS restores nothing that is younger, but for the moment at which recovery was enabled.
const LATEST_SECONDS_AGO: u64 = 300;
/// How far recovery reaches back unless a caller says otherwise, and at most.
pub const RECOVERY_DAYS: u32 = 35;

impl Recovery {
    /// The first second that is kept at `now_ms`.
    pub fn earliest(&self, now_ms: u64) -> u64 {
        let period_ms = u64::from(self.days) * DAY_MS;
        self.since_ms.max(now_ms.saturating_sub(period_ms)) / 1000
    }
    /// What can be restored at `now_ms`.
    pub fn window(&self, now_ms: u64) -> RecoveryWindow {
        let earliest = self.earliest(now_ms);
        RecoveryWindow {
            earliest,
            latest: earliest.max((now_ms / 1000).saturating_sub(LATEST_SECONDS_AGO)),
        }
    }
}

/// Where a table comes from that is being restored: shown until it is ACTIVE.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Restoring {
    /// The table it was.
    pub source: Rc<Table>,
    /// The region of that table, if it is another one.
    pub region: Option<Rc<str>>,
    /// The backup, unless the table is restored to a moment.
    pub backup: Option<BackupId>,
    /// The moment to which it is restored, in epoch milliseconds.
    pub at_ms: u64,
    /// Set if the host supplies the rows, from an archive. Only then is all this stored.
    pub fill: Option<Fill>,
}

/// Marks a table as part of a restore from an archive. It is stored with `postcard`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Fill {
    /// The host's id of the job.
    pub job: u32,
    /// The extent of the restore.
    pub scope: FillScope,
}

/// The extent of a restore from an archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum FillScope {
    /// One table, while the others serve.
    Table,
    /// All tables. Requests are rejected.
    Database,
    /// The table is the application's. Requests are rejected while the shards check that it is empty.
    Check,
}

impl Table {
    /// Its part in a restore from an archive.
    #[inline]
    pub fn fill(&self) -> Option<Fill> {
        let is_built = crate::features::Feature::Backups.is_built();
        self.restoring.as_ref().filter(|_| is_built)?.fill
    }

    /// Whether it lacks rows that a restore job has yet to write. It stays CREATING until then.
    #[inline]
    pub fn is_unfilled(&self) -> bool {
        self.fill().is_some_and(|fill| fill.scope != FillScope::Check)
    }

    /// Whether its whole database rejects requests.
    #[inline]
    pub fn blocks_requests(&self) -> bool {
        self.fill().is_some_and(|fill| fill.scope != FillScope::Table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_is_found_by_the_end_of_its_arn_only() {
        let id = BackupId {
            created_ms: 1_791_504_762_511,
            mark: 0x2779_fadd,
        };
        assert_eq!(id.to_string(), "01791504762511-2779fadd");
        assert_eq!(BackupId::parse("01791504762511-2779fadd"), Some(id));
        for other in [
            "1791504762511-2779fadd",
            "01791504762511-2779FADD",
            "01791504762511",
            "",
        ] {
            assert_eq!(BackupId::parse(other), None, "{other}");
        }
    }

    #[test]
    fn the_last_five_minutes_cannot_be_restored_but_the_moment_of_enabling_can() {
        let recovery = Recovery {
            since_ms: 1_000_000_700,
            days: 1,
        };
        let window = |now_ms| {
            let RecoveryWindow { earliest, latest } = recovery.window(now_ms);
            (earliest, latest)
        };
        assert_eq!(window(1_000_000_700), (1_000_000, 1_000_000));
        assert_eq!(window(1_000_299_000), (1_000_000, 1_000_000));
        assert_eq!(window(1_000_400_000), (1_000_000, 1_000_100));
        assert_eq!(window(1_000_000_000 + 2 * DAY_MS), (1_086_400, 1_172_500));
    }
}
