//! Faults of requests about exports and imports, with AWS's messages.

use std::fmt;

/// What the older sentences of this layer begin with.
const INVALID: &str = "Invalid Request: ";

/// The cause of a ValidationException about exports and imports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransferFault {
    /// A table's name, or some other text, where its ARN belongs.
    TableArn,
    /// An empty ARN, or one with an invalid table name.
    TableArnName,
    /// The ARN of an index or a stream, or one with an invalid partition, region or account.
    TableArnElsewhere,
    /// Text that is no export's ARN.
    ExportArn,
    /// Text that is no import's ARN.
    ImportArn,
    /// Text that is no bulk operation's ARN.
    BulkArn,
    /// An IncrementalExportSpecification without ExportType.
    UntypedSpecification,
    /// The same for a full export.
    FullSpecification,
    /// An incremental export without it.
    SpecificationMissing,
    /// It has no ExportFromTime.
    FromMissing,
    /// A key without the algorithm that uses keys.
    UnusedKey,
    /// A FilterSpecification without anything.
    FilterEmpty,
    /// A GSI of an imported table has a WarmThroughput.
    IndexWarmThroughput,
    /// Options for CSV with another format.
    FormatOptions {
        /// The format.
        format: &'static str,
    },
    /// A place in a list that the list has not given out.
    NextToken {
        /// As sent.
        token: String,
    },
}

impl fmt::Display for TransferFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TransferFault::TableArn => {
                f.write_str("One or more parameter values were invalid: tableArn is not a valid ARN")
            }
            TransferFault::TableArnName => f.write_str("Invalid TableArn: Invalid Table ARN"),
            TransferFault::TableArnElsewhere => write!(f, "{INVALID}Table ARN is invalid."),
            TransferFault::ExportArn => f.write_str("Invalid Export ARN"),
            TransferFault::ImportArn => f.write_str("Invalid Import ARN"),
            // Built like the two before it.
            TransferFault::BulkArn => f.write_str("Invalid Bulk Operation ARN"),
            TransferFault::UntypedSpecification => write!(
                f,
                "{INVALID}Export Type expected to be Incremental Export when incremental export specification is provided"
            ),
            // The blank before the comma is AWS's.
            TransferFault::FullSpecification => write!(
                f,
                "{INVALID}When Export Type is Full Export , Incremental Export Specification should not be provided"
            ),
            TransferFault::SpecificationMissing => write!(
                f,
                "{INVALID}Incremental Export Specification expected when export type is set as Incremental Export"
            ),
            TransferFault::FromMissing => write!(
                f,
                "{INVALID}ExportFromTime must be provided in IncrementalExportSpecification"
            ),
            TransferFault::UnusedKey => write!(f, "{INVALID}KMS Key Id is not supported for this encryption type"),
            TransferFault::FilterEmpty => write!(
                f,
                "{INVALID}Invalid FilterSpecification: The specification can not be empty"
            ),
            TransferFault::IndexWarmThroughput => write!(
                f,
                "{INVALID}WarmThroughput is not supported on Global Secondary Indexes via ImportTable"
            ),
            TransferFault::FormatOptions { format } => write!(
                f,
                "{INVALID}Unsupported InputFormatOptions for the given input format: {format}."
            ),
            TransferFault::NextToken { token } => write!(f, "{INVALID}Provided nextToken is invalid: {token}"),
        }
    }
}

/// The cause of an exception that says that an export or import cannot be had.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoTransfer {
    /// There is no such export.
    Export {
        /// Its ARN, as sent.
        arn: String,
    },
    /// The export's ARN is of another region.
    ExportElsewhere,
    /// There is no such import.
    Import {
        /// Its ARN, as sent.
        arn: String,
    },
    /// A time in the future, or before the table was created.
    Time,
    /// A time that the PITR history cannot resolve.
    History(Box<super::backup::NoBackup>),
    /// A time before the PITR window.
    BeforeWindow,
    /// Changes from before there was a table.
    FromBeforeTable {
        /// The moment asked for.
        from: String,
    },
    /// Changes up to a moment in the future.
    ToInFuture {
        /// The moment asked for.
        to: String,
    },
    /// Changes of less than fifteen minutes.
    TooShort,
    /// Changes of more than a day.
    TooLong,
}

impl fmt::Display for NoTransfer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // AWS says it twice.
            NoTransfer::Export { arn } => write!(f, "Export not found: Export not found: {arn}"),
            NoTransfer::ExportElsewhere => f.write_str("Export not found: Invalid export arn"),
            // Built like the sentence about exports.
            NoTransfer::Import { arn } => write!(f, "Import not found: Import not found: {arn}"),
            NoTransfer::History(cause) => write!(f, "{cause}"),
            NoTransfer::Time => f.write_str("Export Time is invalid"),
            NoTransfer::BeforeWindow => {
                f.write_str("Point in Time Recovery is not available for specified export time")
            }
            NoTransfer::FromBeforeTable { from } => write!(
                f,
                "Incremental export period from time cannot be less than the table creation time : {from}"
            ),
            NoTransfer::ToInFuture { to } => write!(
                f,
                "Incremental export period to time cannot be greater than the current time : {to}"
            ),
            NoTransfer::TooShort => f.write_str(
                "Difference between export period from time and export period to time is less than 15 minutes",
            ),
            // Built like the sentence about fifteen minutes.
            NoTransfer::TooLong => f.write_str(
                "Difference between export period from time and export period to time is greater than 24 hours",
            ),
        }
    }
}

/// The sentence about a token that came with other parameters before.
pub(super) fn conflict(what: &str) -> String {
    format!("{what} conflict: Duplicate request detected with conflicting parameters")
}
