//! Errors of spread databases.

use std::fmt;

/// A feature that a spread database does not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each is named in its message")]
pub enum Unsupported {
    Backups,
    PointInTimeRecovery,
    Exports,
    IncrementalExports,
    Transfers,
    GlobalTables,
    AutoScaling,
    Kinesis,
    ContributorInsights,
    SimulatedPartitions,
    LiveScans,
}

/// The cause of a ValidationException in a spread database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SpreadFault {
    /// A request needs the feature.
    Requested(Unsupported),
    /// The database uses the feature already.
    InUse(Unsupported),
    /// The stored items of a transaction are too large.
    TransactionSize,
    /// The message of an error on another shard.
    Relayed(String),
}

/// A client error that another shard, or the host of a replica, has returned. It has no members besides its message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RelayedError {
    /// The name of the exception.
    pub name: &'static str,
    /// Its message.
    pub message: String,
}

impl fmt::Display for Unsupported {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Unsupported::Backups => "backups",
            Unsupported::PointInTimeRecovery => "point-in-time recovery",
            Unsupported::Exports => "S3 exports",
            Unsupported::IncrementalExports => "incremental exports",
            Unsupported::Transfers => "S3 imports or bulk operations",
            Unsupported::GlobalTables => "global tables",
            Unsupported::AutoScaling => "auto scaling",
            Unsupported::Kinesis => "Kinesis destinations",
            Unsupported::ContributorInsights => "Contributor Insights",
            Unsupported::SimulatedPartitions => "tables with several simulated partitions",
            Unsupported::LiveScans => "live Scans",
        })
    }
}

impl Unsupported {
    /// Whether the option `archive` provides it.
    pub fn is_archived(self) -> bool {
        matches!(
            self,
            Unsupported::Backups | Unsupported::PointInTimeRecovery | Unsupported::Exports
        )
    }

    /// The alternative, as a sentence to append.
    fn alternative(self) -> &'static str {
        match self {
            Unsupported::Backups | Unsupported::PointInTimeRecovery | Unsupported::Exports => {
                " without an archive. Add the option archive"
            }
            Unsupported::IncrementalExports => ". Use a full export, or record changes with onStream()",
            Unsupported::Transfers => ". Use snowglobe import or copy",
            Unsupported::Kinesis => ". Record changes with onStream()",
            Unsupported::LiveScans => ". A live query needs one partition key",
            Unsupported::GlobalTables
            | Unsupported::AutoScaling
            | Unsupported::ContributorInsights
            | Unsupported::SimulatedPartitions => "",
        }
    }

    /// How a database stops using it.
    fn removal(self) -> &'static str {
        match self {
            Unsupported::Backups => "delete them with DeleteBackup, or add the option archive",
            Unsupported::PointInTimeRecovery => {
                "disable it with UpdateContinuousBackups, and remove it from the template, or add the option archive"
            }
            Unsupported::Exports | Unsupported::IncrementalExports | Unsupported::Transfers => {
                "wait until they have ended"
            }
            Unsupported::Kinesis => "disable them with DisableKinesisStreamingDestination",
            Unsupported::ContributorInsights => "disable it with UpdateContributorInsights",
            Unsupported::GlobalTables
            | Unsupported::AutoScaling
            | Unsupported::SimulatedPartitions
            | Unsupported::LiveScans => "copy the data to a new database with snowglobe copy",
        }
    }
}

impl fmt::Display for SpreadFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SpreadFault::Requested(feature) => write!(
                f,
                "A database with static spread does not support {feature}{}",
                feature.alternative()
            ),
            SpreadFault::InUse(feature) => write!(
                f,
                "This database does not split, because static spread does not support {feature}. Requests are still served from one object. To allow splits, {}",
                feature.removal()
            ),
            SpreadFault::TransactionSize => {
                f.write_str("With static spread, the stored items of a write transaction cannot exceed 8 MB in total")
            }
            SpreadFault::Relayed(message) => f.write_str(message),
        }
    }
}
