//! Serializes errors for another shard, which returns them to its client with the same name, message and members.

use crate::error::spread::{RelayedError, SpreadFault};
use crate::error::{CancellationReason, Error, Unavailable};
use crate::value::Item;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The client errors without members that the operations of a spread database can return.
const NAMES: [&str; 11] = [
    "ResourceNotFoundException",
    "ResourceInUseException",
    "LimitExceededException",
    "TableNotFoundException",
    "PolicyNotFoundException",
    "ContinuousBackupsUnavailableException",
    "PointInTimeRecoveryUnavailableException",
    "InvalidExportTimeException",
    "ExportConflictException",
    "ExpiredIteratorException",
    "TrimmedDataAccessException",
];

#[derive(Serialize, Deserialize)]
pub enum Relayed {
    Single(Single),
    Cancelled(Vec<Option<Single>>),
}

#[derive(Serialize, Deserialize)]
pub enum Single {
    Internal,
    Named(String, String),
    Invalid(String),
    Unavailable(String),
    Unreadable(String),
    Throttled,
    ConditionFailed(Option<Item>),
    Duplicate(Option<Item>),
    Conflict,
    CollectionFull,
    InProgress,
    Mismatch,
    /// A release without it takes the reply for lost, which is also an unknown outcome.
    Unconfirmed(String),
}

impl Single {
    fn of(error: &Error) -> Single {
        let message = || error.message().unwrap_or_default().into_owned();
        match error {
            Error::ValidationException(_) => Single::Invalid(message()),
            Error::ServiceUnavailable(_) => Single::Unavailable(message()),
            Error::Unconfirmed { .. } => Single::Unconfirmed(message()),
            Error::Unreadable { table } => Single::Unreadable(table.clone()),
            Error::ConditionalCheckFailedException { item } => Single::ConditionFailed(item.clone()),
            Error::DuplicateItemException { item } => Single::Duplicate(item.clone()),
            Error::TransactionConflictException => Single::Conflict,
            Error::ItemCollectionSizeLimitExceededException => Single::CollectionFull,
            Error::TransactionInProgressException => Single::InProgress,
            Error::IdempotentParameterMismatchException => Single::Mismatch,
            _ if error.is_throttling() => Single::Throttled,
            _ if error.http_status() == 400 => Single::Named(error.name().to_owned(), message()),
            _ => Single::Internal,
        }
    }

    fn of_reason(reason: &CancellationReason) -> Option<Single> {
        Some(match reason {
            CancellationReason::None => return None,
            CancellationReason::ConditionalCheckFailed { item } => Single::ConditionFailed(item.clone()),
            CancellationReason::ValidationError(cause) => Single::Invalid(cause.to_string()),
            CancellationReason::TransactionConflict => Single::Conflict,
            CancellationReason::ProvisionedThroughputExceeded(_) | CancellationReason::ThrottlingError(_) => {
                Single::Throttled
            }
            CancellationReason::DuplicateItem => Single::Duplicate(None),
            CancellationReason::ItemCollectionSizeLimitExceeded => Single::CollectionFull,
        })
    }

    fn into_error(self) -> Error {
        match self {
            Single::Internal => Error::InternalServerError,
            Single::Named(name, message) => match NAMES.into_iter().find(|known| *known == name) {
                Some(name) => Error::Relayed(Box::new(RelayedError { name, message })),
                None => Error::invalid(SpreadFault::Relayed(format!("{name}: {message}"))),
            },
            Single::Invalid(message) => Error::invalid(SpreadFault::Relayed(message)),
            Single::Unavailable(message) => Error::ServiceUnavailable(Unavailable::Shard { message }),
            Single::Unconfirmed(message) => Error::Unconfirmed { message },
            Single::Unreadable(table) => Error::Unreadable { table },
            Single::Throttled => throttled(),
            Single::ConditionFailed(item) => Error::ConditionalCheckFailedException { item },
            Single::Duplicate(item) => Error::DuplicateItemException { item },
            Single::Conflict => Error::TransactionConflictException,
            Single::CollectionFull => Error::ItemCollectionSizeLimitExceededException,
            Single::InProgress => Error::TransactionInProgressException,
            Single::Mismatch => Error::IdempotentParameterMismatchException,
        }
    }
}

pub fn throttled() -> Error {
    Error::ThrottlingException { reasons: Vec::new() }
}

pub fn unavailable(message: &str) -> Error {
    let message = message.to_owned();
    Error::ServiceUnavailable(Unavailable::Shard { message })
}

pub fn serialize<S: Serializer>(error: &Error, serializer: S) -> Result<S::Ok, S::Error> {
    let relayed = match error {
        Error::TransactionCanceledException { reasons } => {
            Relayed::Cancelled(reasons.iter().map(Single::of_reason).collect())
        }
        error => Relayed::Single(Single::of(error)),
    };
    relayed.serialize(serializer)
}

pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Error, D::Error> {
    Ok(match Relayed::deserialize(deserializer)? {
        Relayed::Single(single) => single.into_error(),
        Relayed::Cancelled(reasons) => {
            let reason = |single: Option<Single>| CancellationReason::of(single?.into_error()).ok();
            let reasons = reasons
                .into_iter()
                .map(|single| reason(single).unwrap_or(CancellationReason::None));
            Error::TransactionCanceledException {
                reasons: reasons.collect(),
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_relayed_error_keeps_its_code() {
        let shard = |message: &str| Unavailable::Shard {
            message: message.to_owned(),
        };
        for (cause, code) in [
            (Unavailable::Memory { limit_bytes: 1 }, Some("memoryFull")),
            (Unavailable::Full { remedy: String::new() }, Some("storageFull")),
            (Unavailable::Partition, None),
            // As earlier releases send them.
            (shard("Not enough memory for this request"), Some("memoryFull")),
            (shard("The storage is full. Delete items"), Some("storageFull")),
            (shard("Shard 1 was rolled back to an earlier time"), Some("rolledBack")),
        ] {
            assert_eq!(cause.code(), code);
            let relayed = Single::of(&Error::ServiceUnavailable(cause)).into_error();
            assert!(matches!(relayed, Error::ServiceUnavailable(cause) if cause.code() == code));
        }
    }
}
