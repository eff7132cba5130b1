//! Faults of requests about backups and restores, with AWS's messages.

use std::fmt;

/// What the older sentences of AWS's layer for backups begin with.
const INVALID: &str = "Invalid Request: ";

/// The cause of a ValidationException about backups and restores.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupFault {
    /// Text that is no backup's ARN.
    Arn,
    /// The ARN of another region, partition or service.
    ArnElsewhere,
    /// A backup that only its age deletes.
    SystemBackup {
        /// Its ARN.
        arn: String,
        /// When that is.
        expires: String,
    },
    /// ListBackups goes on behind a backup of another region.
    CursorElsewhere,
    /// ListBackups asks for a time that ends before it begins.
    TimeRange,
    /// A period for a recovery that is switched off.
    PeriodWhenDisabling,
    /// A restore of a whole database would overwrite data.
    TargetHasItems,
    /// A moment and the latest one.
    BothTimes,
    /// Neither a moment nor the latest one.
    NoTime,
    /// The source's name and its ARN, or neither of them.
    Source,
    /// Neither name nor ARN.
    NoSource,
    /// Text that is no table's ARN.
    SourceArn,
    /// A table of another account.
    SourceOfAnotherAccount,
    /// A table of another region.
    SourceElsewhere,
    /// An index that the source did not have.
    Index {
        /// As the caller named it.
        index: String,
    },
    /// Provisioned throughput for a table that is charged by the request.
    ThroughputOnDemand,
    /// The same where the request says how it is charged.
    ThroughputOverriddenOnDemand {
        /// The index, if it is one's.
        index: Option<String>,
    },
    /// A table that is to be provisioned, without throughput.
    ThroughputMissing,
    /// The same of an index.
    IndexThroughputMissing {
        /// The index.
        index: String,
    },
    /// A ceiling for requests of a table that is provisioned.
    CeilingProvisioned {
        /// `MaxReadRequestUnits` or `MaxWriteRequestUnits`.
        member: &'static str,
    },
    /// A ceiling of nothing.
    CeilingRange {
        /// The member.
        member: &'static str,
    },
}

impl fmt::Display for BackupFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BackupFault::Arn => f.write_str("Invalid Backup ARN"),
            BackupFault::ArnElsewhere => write!(f, "{INVALID}BackupArn is not valid"),
            BackupFault::SystemBackup { arn, expires } => write!(
                f,
                "{INVALID}User is not allowed to delete the system backup with arn {arn}. It will automatically expire on {expires}"
            ),
            BackupFault::CursorElsewhere => {
                write!(f, "{INVALID}The supplied ExclusiveStartBackupArn does not match the region")
            }
            BackupFault::TimeRange => f.write_str(
                "One or more parameter values were invalid: Time range lower bound must be less than or equal to upper bound",
            ),
            BackupFault::PeriodWhenDisabling => write!(
                f,
                "{INVALID}Cannot specify RecoveryPeriodInDays when disabling point-in-time recovery."
            ),
            // The end of the sentence is ours.
            BackupFault::TargetHasItems => f.write_str("The database has items, and a restore never overwrites data: restore into an empty one"),
            BackupFault::BothTimes => write!(
                f,
                "{INVALID}Both RestoreDateTime and UseLatestRestorableTime cannot be set for point-in-time restore request. Please specify only one of them"
            ),
            BackupFault::NoTime => write!(
                f,
                "{INVALID}Either one of RestoreDateTime or UseLatestRestorableTime must be specified, but not both"
            ),
            BackupFault::Source => {
                write!(f, "{INVALID}Must provide exactly one of: sourceTableArn, sourceTableName")
            }
            BackupFault::NoSource => {
                f.write_str("The parameter 'TableName' is required but was not present in the request")
            }
            BackupFault::SourceArn => write!(f, "{INVALID}sourceTableArn is not a valid ARN"),
            BackupFault::SourceOfAnotherAccount => write!(
                f,
                "{INVALID}This action is only supported by accounts that match the resource owner's account."
            ),
            BackupFault::SourceElsewhere => write!(
                f,
                "{INVALID}sseSpecificationOverride must be provided for cross-region restores"
            ),
            BackupFault::Index { index } => write!(
                f,
                "{INVALID}Index {index} does not match a secondary index that existed in the source table and cannot be created during the restore operation"
            ),
            BackupFault::ThroughputOnDemand => write!(
                f,
                "{INVALID}Cannot override ProvisionedThroughput unless BillingMode is PROVISIONED"
            ),
            BackupFault::ThroughputOverriddenOnDemand { index } => {
                write!(f, "{INVALID}Cannot override ProvisionedThroughput")?;
                if let Some(index) = index {
                    write!(f, " for index {index}")?;
                }
                f.write_str(" if BillingMode is overridden to PAY_PER_REQUEST")
            }
            BackupFault::ThroughputMissing => write!(
                f,
                "{INVALID}Must override ProvisionedThroughput if BillingMode is overridden to PROVISIONED"
            ),
            BackupFault::IndexThroughputMissing { index } => {
                write!(f, "{INVALID}Must specify provisioned throughput for index {index}")
            }
            BackupFault::CeilingProvisioned { member } => write!(
                f,
                "{INVALID}Cannot override {member} for OnDemandThroughput unless BillingModeOverride is PAY_PER_REQUEST"
            ),
            BackupFault::CeilingRange { member } => write!(
                f,
                "{INVALID}Requested {member} for OnDemandThroughput is outside of valid range"
            ),
        }
    }
}

/// The cause of an exception that says that backups of something cannot be had, or not now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoBackup {
    /// There is no such backup.
    Absent {
        /// Its ARN, as sent.
        arn: String,
    },
    /// The table is too young.
    Unavailable {
        /// The table's name.
        table: String,
    },
    /// Recovery is off.
    RecoveryOff {
        /// The table's name.
        table: String,
    },
    /// A time that the clock has shown more than once.
    Ambiguous {
        /// The reading before the step.
        from: String,
        /// The reading after it.
        to: String,
    },
    /// A time that the archive does not cover.
    NotArchived {
        /// The archive's explanation.
        message: String,
    },
    /// A moment that is not kept.
    Time {
        /// The moment asked for.
        asked: String,
        /// The first that is kept.
        earliest: String,
        /// The last.
        latest: String,
    },
}

impl fmt::Display for NoBackup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NoBackup::Absent { arn } => write!(f, "Backup not found: {arn}"),
            NoBackup::Unavailable { table } => {
                write!(
                    f,
                    "Backups are being enabled for the table: {table}. Please retry later"
                )
            }
            NoBackup::RecoveryOff { table } => {
                write!(f, "Point in time recovery is not enabled for table '{table}'")
            }
            NoBackup::Ambiguous { from, to } => write!(
                f,
                "The time is ambiguous, because the clock jumped back from {from} to {to}. Choose another time, or read the table with db.at() and the option occurrence"
            ),
            NoBackup::NotArchived { message } => f.write_str(message),
            NoBackup::Time {
                asked,
                earliest,
                latest,
            } => write!(
                f,
                "RestoreDateTime '{asked}' must be within EarliestRestorableDateTime '{earliest}' and LatestRestorableDateTime '{latest}'"
            ),
        }
    }
}
