//! The exceptions of the API: name, HTTP status and message of each.
//!
//! An [`Error`] is a cause as data. The causes are in the files beside this one, grouped by subject, and write their own messages
//! with [`std::fmt::Display`]. Three subjects have their causes elsewhere: values in `src/value/fault.rs`, expressions in
//! `src/expression/fault`, PartiQL in `src/partiql/fault`. Each message stands in the source once. The cause also carries its
//! presentation (an envelope, the older or newer wording), because that follows from the operation.

pub mod access;
pub mod annotation;
pub mod backup;
mod cancellation;
mod invalid;
pub mod item;
pub mod key;
pub mod member;
pub mod resource;
pub mod serialization;
pub mod spread;
pub mod stream;
pub mod table;
pub mod throttling;
pub mod transfer;
pub mod vector;
mod write;

use crate::features::Feature;
use crate::value::Item;
pub use access::AccessFault;
use backup::NoBackup;
pub use cancellation::CancellationReason;
pub use invalid::{Envelope, Invalid};
pub use member::MemberFaults;
pub use resource::{Busy, Exceeded, Missing, NoPolicy, TooSoon, Unavailable};
pub use serialization::SerializationFault;
use std::borrow::Cow;
use std::fmt;
pub use throttling::ThrottlingReason;
use transfer::NoTransfer;
pub use write::MessageKey;

const CONDITION_FAILED: &str = "The conditional request failed";
const TRANSACTION_ONGOING: &str = "Transaction is ongoing for the item";
const WRITE_CONFLICT: &str = "One or more items in this request are being modified by a request in another Region.";
const COLLECTION_FULL: &str = "Collection size exceeded.";
const DUPLICATE_KEY: &str = "Duplicate primary key exists in table";

/// An exception of the API. Variants carry AWS's names, letter for letter.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(
    missing_docs,
    reason = "a variant is the AWS exception of its name; its cause documents itself"
)]
pub enum Error {
    // The framework's, before an operation is looked at.
    SerializationException(SerializationFault),
    UnknownOperationException,
    RequestEntityTooLargeException,
    AccessDeniedException(AccessFault),
    MissingAuthenticationTokenException(AccessFault),
    IncompleteSignatureException(AccessFault),
    InvalidSignatureException(AccessFault),
    UnrecognizedClientException(AccessFault),
    // The operations'.
    ValidationException(Invalid),
    ResourceNotFoundException(Missing),
    ResourceInUseException(Busy),
    LimitExceededException(Box<Exceeded>),
    // The control plane's ThrottlingException, which has no reasons.
    ChangedTooSoon(TooSoon),
    ConditionalCheckFailedException { item: Option<Item> },
    ProvisionedThroughputExceededException { reasons: Vec<ThrottlingReason> },
    RequestLimitExceeded { reasons: Vec<ThrottlingReason> },
    ThrottlingException { reasons: Vec<ThrottlingReason> },
    InternalServerError,
    InternalFailure,
    // An InternalServerError for stored rows that cannot be read.
    Unreadable { table: String },
    // An InternalServerError for a write that a shard has not confirmed.
    Unconfirmed { message: String },
    ServiceUnavailable(Unavailable),
    // Transactions and PartiQL. The item that an INSERT has met is weighed, never shown.
    TransactionCanceledException { reasons: Vec<CancellationReason> },
    TransactionConflictException,
    TransactionInProgressException,
    IdempotentParameterMismatchException,
    DuplicateItemException { item: Option<Item> },
    ItemCollectionSizeLimitExceededException,
    // Streams.
    ExpiredIteratorException,
    TrimmedDataAccessException,
    // Policies.
    PolicyNotFoundException(NoPolicy),
    // Global tables that are strongly consistent.
    ReplicatedWriteConflictException,
    // Global tables of version 2017.11.29.
    GlobalTableNotFoundException { table: String, lead: &'static str },
    // Backups and restores.
    TableNotFoundException { table: String },
    TableAlreadyExistsException { table: String },
    BackupNotFoundException(NoBackup),
    ContinuousBackupsUnavailableException(NoBackup),
    PointInTimeRecoveryUnavailableException(NoBackup),
    InvalidRestoreTimeException(NoBackup),
    // Exports and imports.
    ExportNotFoundException(NoTransfer),
    ExportConflictException,
    InvalidExportTimeException(NoTransfer),
    ImportNotFoundException(NoTransfer),
    ImportConflictException,
    // Spread databases.
    Relayed(Box<spread::RelayedError>),
}

impl Error {
    /// A ValidationException over a cause.
    pub fn invalid(cause: impl Into<Invalid>) -> Self {
        Error::ValidationException(cause.into())
    }

    /// More than a quota allows. The cause is boxed, since an error is as large as its largest cause and moves with every answer.
    pub fn exceeded(cause: Exceeded) -> Self {
        Error::LimitExceededException(Box::new(cause))
    }

    /// The error for stored rows of a table that are damaged, or that the storage has failed to read.
    pub fn unreadable(table: &impl fmt::Display) -> Self {
        let table = table.to_string();
        Error::Unreadable { table }
    }

    /// AWS's name of the exception: what follows `#` in `__type`, and the `name` of the JS error.
    pub fn name(&self) -> &'static str {
        match self {
            Error::SerializationException(_) => "SerializationException",
            Error::UnknownOperationException => "UnknownOperationException",
            Error::RequestEntityTooLargeException => "RequestEntityTooLargeException",
            Error::AccessDeniedException(_) => "AccessDeniedException",
            Error::MissingAuthenticationTokenException(_) => "MissingAuthenticationTokenException",
            Error::IncompleteSignatureException(_) => "IncompleteSignatureException",
            Error::InvalidSignatureException(_) => "InvalidSignatureException",
            Error::UnrecognizedClientException(_) => "UnrecognizedClientException",
            Error::ValidationException(_) => "ValidationException",
            Error::ResourceNotFoundException(_) => "ResourceNotFoundException",
            Error::ResourceInUseException(_) => "ResourceInUseException",
            Error::LimitExceededException(_) => "LimitExceededException",
            Error::ConditionalCheckFailedException { .. } => "ConditionalCheckFailedException",
            Error::ProvisionedThroughputExceededException { .. } => "ProvisionedThroughputExceededException",
            Error::RequestLimitExceeded { .. } => "RequestLimitExceeded",
            Error::ThrottlingException { .. } | Error::ChangedTooSoon(_) => "ThrottlingException",
            Error::InternalServerError | Error::Unreadable { .. } | Error::Unconfirmed { .. } => "InternalServerError",
            Error::InternalFailure => "InternalFailure",
            Error::ServiceUnavailable(_) => "ServiceUnavailable",
            Error::TransactionCanceledException { .. } => "TransactionCanceledException",
            Error::TransactionConflictException => "TransactionConflictException",
            Error::TransactionInProgressException => "TransactionInProgressException",
            Error::IdempotentParameterMismatchException => "IdempotentParameterMismatchException",
            Error::DuplicateItemException { .. } => "DuplicateItemException",
            Error::ItemCollectionSizeLimitExceededException => "ItemCollectionSizeLimitExceededException",
            Error::ExpiredIteratorException => "ExpiredIteratorException",
            Error::TrimmedDataAccessException => "TrimmedDataAccessException",
            Error::PolicyNotFoundException(_) => "PolicyNotFoundException",
            Error::ReplicatedWriteConflictException => "ReplicatedWriteConflictException",
            Error::GlobalTableNotFoundException { .. } => "GlobalTableNotFoundException",
            Error::TableNotFoundException { .. } => "TableNotFoundException",
            Error::TableAlreadyExistsException { .. } => "TableAlreadyExistsException",
            Error::BackupNotFoundException(_) => "BackupNotFoundException",
            Error::ContinuousBackupsUnavailableException(_) => "ContinuousBackupsUnavailableException",
            Error::PointInTimeRecoveryUnavailableException(_) => "PointInTimeRecoveryUnavailableException",
            Error::InvalidRestoreTimeException(_) => "InvalidRestoreTimeException",
            Error::ExportNotFoundException(_) => "ExportNotFoundException",
            Error::ExportConflictException => "ExportConflictException",
            Error::InvalidExportTimeException(_) => "InvalidExportTimeException",
            Error::ImportNotFoundException(_) => "ImportNotFoundException",
            Error::ImportConflictException => "ImportConflictException",
            Error::Relayed(error) => error.name,
        }
    }

    /// The sentence, or `None` where AWS sends none.
    pub fn message(&self) -> Option<Cow<'static, str>> {
        let sentence: Cow<'static, str> = match self {
            Error::SerializationException(fault) => return fault.message(),
            Error::UnknownOperationException | Error::RequestEntityTooLargeException | Error::InternalFailure => {
                return None;
            }
            Error::AccessDeniedException(AccessFault::ReadOnly) => access::READ_ONLY.into(),
            Error::AccessDeniedException(fault)
            | Error::MissingAuthenticationTokenException(fault)
            | Error::IncompleteSignatureException(fault)
            | Error::InvalidSignatureException(fault)
            | Error::UnrecognizedClientException(fault) => invalid::message_of(Feature::Access, fault).to_string().into(),
            Error::ValidationException(invalid) => invalid.to_string().into(),
            Error::ResourceNotFoundException(missing) => missing.to_string().into(),
            Error::ResourceInUseException(busy) => busy.to_string().into(),
            Error::LimitExceededException(exceeded) => exceeded.to_string().into(),
            Error::ChangedTooSoon(cause) => cause.to_string().into(),
            Error::ConditionalCheckFailedException { .. } => CONDITION_FAILED.into(),
            Error::ProvisionedThroughputExceededException { reasons } => {
                throttling::provisioned_sentence(reasons).into()
            }
            Error::RequestLimitExceeded { .. } => throttling::account_sentence().into(),
            Error::ThrottlingException { reasons } => throttling::throttling_sentence(reasons).into(),
            Error::InternalServerError => "Internal server error".into(),
            Error::Unconfirmed { message } => message.clone().into(),
            Error::Unreadable { table } => format!("Stored data of table {table} cannot be read").into(),
            Error::ServiceUnavailable(cause) => cause.to_string().into(),
            Error::TransactionCanceledException { reasons } => cancellation::cancelled(reasons).into(),
            Error::TransactionConflictException => TRANSACTION_ONGOING.into(),
            Error::TransactionInProgressException => {
                "The transaction with the given request token is already in progress.".into()
            }
            Error::IdempotentParameterMismatchException => {
                "DynamoDB rejected the request because you retried a request with a different payload but with an idempotent token that was already used.".into()
            }
            Error::DuplicateItemException { .. } => DUPLICATE_KEY.into(),
            Error::ItemCollectionSizeLimitExceededException => COLLECTION_FULL.into(),
            Error::ExpiredIteratorException => "Shard iterator has expired".into(),
            Error::TrimmedDataAccessException => "The data you are trying to access has been trimmed".into(),
            Error::PolicyNotFoundException(missing) => missing.to_string().into(),
            Error::ReplicatedWriteConflictException => WRITE_CONFLICT.into(),
            Error::GlobalTableNotFoundException { table, lead } => {
                let table = table.clone();
                format!("{lead}{}", Missing::GlobalTable { table }).into()
            }
            Error::TableNotFoundException { table } => format!("Table not found: {table}").into(),
            Error::TableAlreadyExistsException { table } => format!("Table already exists: {table}").into(),
            Error::BackupNotFoundException(cause)
            | Error::ContinuousBackupsUnavailableException(cause)
            | Error::PointInTimeRecoveryUnavailableException(cause)
            | Error::InvalidRestoreTimeException(cause) => invalid::message_of(Feature::Backups, cause).to_string().into(),
            Error::ExportNotFoundException(cause)
            | Error::InvalidExportTimeException(cause)
            | Error::ImportNotFoundException(cause) => invalid::message_of(Feature::Transfers, cause).to_string().into(),
            Error::ExportConflictException => transfer::conflict("Export").into(),
            Error::ImportConflictException => transfer::conflict("Import").into(),
            Error::Relayed(error) => error.message.clone().into(),
        };
        Some(sentence)
    }

    /// 500 where the fault is the service's, 503 where it cannot write, 413 for a body that is too long, 400 everywhere else.
    pub fn http_status(&self) -> u16 {
        if matches!(
            self,
            Error::InternalServerError | Error::InternalFailure | Error::Unreadable { .. } | Error::Unconfirmed { .. }
        ) {
            500
        } else if matches!(self, Error::ServiceUnavailable(_)) {
            503
        } else if matches!(self, Error::RequestEntityTooLargeException) {
            413
        } else {
            400
        }
    }

    /// What stands before `#` in the `__type` of a JSON body.
    pub fn type_prefix(&self) -> &'static str {
        match self {
            Error::ValidationException(_) => "com.amazon.coral.validate",
            Error::SerializationException(_)
            | Error::UnknownOperationException
            | Error::RequestEntityTooLargeException
            | Error::AccessDeniedException(_)
            | Error::MissingAuthenticationTokenException(_)
            | Error::IncompleteSignatureException(_)
            | Error::InvalidSignatureException(_)
            | Error::UnrecognizedClientException(_)
            | Error::InternalFailure
            | Error::ServiceUnavailable(_) => "com.amazon.coral.service",
            Error::ResourceNotFoundException(_)
            | Error::ResourceInUseException(_)
            | Error::LimitExceededException(_)
            | Error::ChangedTooSoon(_)
            | Error::ConditionalCheckFailedException { .. }
            | Error::ProvisionedThroughputExceededException { .. }
            | Error::RequestLimitExceeded { .. }
            | Error::ThrottlingException { .. }
            | Error::InternalServerError
            | Error::Unreadable { .. }
            | Error::Unconfirmed { .. }
            | Error::TransactionCanceledException { .. }
            | Error::TransactionConflictException
            | Error::TransactionInProgressException
            | Error::IdempotentParameterMismatchException
            | Error::DuplicateItemException { .. }
            | Error::ItemCollectionSizeLimitExceededException
            | Error::ExpiredIteratorException
            | Error::TrimmedDataAccessException
            | Error::PolicyNotFoundException(_)
            | Error::ReplicatedWriteConflictException
            | Error::GlobalTableNotFoundException { .. }
            | Error::TableNotFoundException { .. }
            | Error::TableAlreadyExistsException { .. }
            | Error::BackupNotFoundException(_)
            | Error::ContinuousBackupsUnavailableException(_)
            | Error::PointInTimeRecoveryUnavailableException(_)
            | Error::InvalidRestoreTimeException(_)
            | Error::ExportNotFoundException(_)
            | Error::ExportConflictException
            | Error::InvalidExportTimeException(_)
            | Error::ImportNotFoundException(_)
            | Error::ImportConflictException
            | Error::Relayed(_) => "com.amazonaws.dynamodb.v20120810",
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.message() {
            Some(message) => write!(f, "{}: {message}", self.name()),
            None => f.write_str(self.name()),
        }
    }
}

impl std::error::Error for Error {}

impl From<Invalid> for Error {
    fn from(invalid: Invalid) -> Self {
        Error::ValidationException(invalid)
    }
}

impl From<SerializationFault> for Error {
    fn from(fault: SerializationFault) -> Self {
        Error::SerializationException(fault)
    }
}
