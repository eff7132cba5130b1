//! The exceptions that a fault can answer with: which operations AWS gives them to, and what they say of a request.
//!
//! The errors are those of the region itself, with their members. An exception that cannot come of a request, such as a failed
//! condition where there is none, is no answer to it.

use super::action::Action;
use crate::error::throttling::Limit;
use crate::error::{CancellationReason, Error, Exceeded, Unavailable};
use crate::limits;
use crate::request::Operation;
use crate::request::plan::{OnFailure, Work};

/// An exception that a fault can answer with. Variants carry AWS's names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "named as in the API")]
pub enum Exception {
    ConditionalCheckFailedException,
    InternalServerError,
    LimitExceededException,
    ProvisionedThroughputExceededException,
    RequestLimitExceeded,
    ServiceUnavailable,
    ThrottlingException,
    TransactionCanceledException,
    TransactionConflictException,
    TransactionInProgressException,
}

impl Exception {
    /// Every exception.
    pub const ALL: &'static [Exception] = &[
        Exception::ConditionalCheckFailedException,
        Exception::InternalServerError,
        Exception::LimitExceededException,
        Exception::ProvisionedThroughputExceededException,
        Exception::RequestLimitExceeded,
        Exception::ServiceUnavailable,
        Exception::ThrottlingException,
        Exception::TransactionCanceledException,
        Exception::TransactionConflictException,
        Exception::TransactionInProgressException,
    ];

    /// AWS's name.
    pub fn name(self) -> &'static str {
        self.error(&[]).name()
    }

    /// Whether the API's model gives it to an operation. Every operation may meet the two faults of the service.
    pub fn is_of(self, operation: Operation) -> bool {
        use Operation::{
            BatchExecuteStatement, BatchGetItem, BatchWriteItem, CreateTable, DeleteItem, DeleteTable,
            ExecuteStatement, ExecuteTransaction, GetItem, PutItem, Query, Scan, SearchVectors, TransactGetItems,
            TransactWriteItems, UpdateItem, UpdateTable,
        };
        let is_write = matches!(operation, PutItem | UpdateItem | DeleteItem | ExecuteStatement);
        let is_transaction = matches!(operation, TransactGetItems | TransactWriteItems | ExecuteTransaction);
        let has_capacity =
            is_write || is_transaction || matches!(operation, GetItem | Query | Scan | BatchGetItem | BatchWriteItem);
        match self {
            Exception::InternalServerError | Exception::ServiceUnavailable => true,
            Exception::ProvisionedThroughputExceededException => has_capacity,
            Exception::RequestLimitExceeded | Exception::ThrottlingException => {
                has_capacity || matches!(operation, BatchExecuteStatement | SearchVectors)
            }
            Exception::ConditionalCheckFailedException | Exception::TransactionConflictException => is_write,
            Exception::TransactionCanceledException => is_transaction,
            Exception::TransactionInProgressException => matches!(operation, TransactWriteItems | ExecuteTransaction),
            Exception::LimitExceededException => matches!(operation, CreateTable | UpdateTable | DeleteTable),
        }
    }

    /// Whether a request that it answers may have been carried out: AWS says so of the faults of the service only.
    pub fn may_hide_success(self) -> bool {
        matches!(self, Exception::InternalServerError | Exception::ServiceUnavailable)
    }

    /// The answer to a request, whose actions are given with whether the fault is about them; `None` if it is not one of its answers.
    pub(super) fn answer(self, operation: Operation, work: &Work, actions: &[(Action<'_>, bool)]) -> Option<Error> {
        let fits = match self {
            Exception::ConditionalCheckFailedException => {
                matches!(work, Work::Write(write) if write.condition.is_some() && write.on_failure != OnFailure::Duplicate)
            }
            Exception::TransactionConflictException => matches!(work, Work::Write(_)),
            Exception::TransactionInProgressException => matches!(work, Work::TransactWrite(_)),
            Exception::InternalServerError
            | Exception::LimitExceededException
            | Exception::ProvisionedThroughputExceededException
            | Exception::RequestLimitExceeded
            | Exception::ServiceUnavailable
            | Exception::ThrottlingException
            | Exception::TransactionCanceledException => true,
        };
        (fits && self.is_of(operation)).then(|| self.error(actions))
    }

    fn error(self, actions: &[(Action<'_>, bool)]) -> Error {
        let reasons = |provisioned: bool, limit: Limit| {
            let hit = actions.iter().find(|(_, is_hit)| *is_hit);
            hit.map(|(action, _)| action.reason(limit, provisioned))
                .into_iter()
                .collect()
        };
        match self {
            Exception::ConditionalCheckFailedException => Error::ConditionalCheckFailedException { item: None },
            Exception::InternalServerError => Error::InternalServerError,
            Exception::LimitExceededException => Error::exceeded(Exceeded::TableOperations {
                limit: u32::try_from(limits::TABLES_MAX).unwrap_or(u32::MAX),
            }),
            Exception::ProvisionedThroughputExceededException => Error::ProvisionedThroughputExceededException {
                reasons: reasons(true, Limit::Provisioned),
            },
            Exception::RequestLimitExceeded => Error::RequestLimitExceeded {
                reasons: reasons(false, Limit::Account),
            },
            Exception::ServiceUnavailable => Error::ServiceUnavailable(Unavailable::Partition),
            Exception::ThrottlingException => Error::ThrottlingException {
                reasons: reasons(false, Limit::KeyRange),
            },
            // Another transaction holds the first item that the fault is about.
            Exception::TransactionCanceledException => {
                let held = actions.iter().position(|(_, is_hit)| *is_hit);
                let reasons = (0..actions.len()).map(|at| match Some(at) == held {
                    true => CancellationReason::TransactionConflict,
                    false => CancellationReason::None,
                });
                Error::TransactionCanceledException {
                    reasons: reasons.collect(),
                }
            }
            Exception::TransactionConflictException => Error::TransactionConflictException,
            Exception::TransactionInProgressException => Error::TransactionInProgressException,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variants_have_the_names_of_their_errors() {
        for exception in Exception::ALL {
            assert_eq!(exception.name(), format!("{exception:?}"));
        }
    }
}
