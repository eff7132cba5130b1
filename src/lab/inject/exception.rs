//! The exceptions that a fault can return, and the requests for which AWS returns them.
//!
//! Injected errors have the same fields as real ones. An exception is never injected into a request that cannot cause it, such as a
//! failed condition into an unconditional write.

use crate::error::throttling::{Access, Limit};
use crate::error::{CancellationReason, Error, Exceeded, ThrottlingReason, Unavailable};
use crate::executor::ItemAction;
use crate::limits;
use crate::request::Operation;
use crate::request::plan::{OnFailure, Source, Work};
use crate::table::BillingMode;

/// An exception that a fault can return. Variants have AWS's names.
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

    /// Whether the API model lists it for an operation. Any operation can return the two server errors.
    pub fn applies_to(self, operation: Operation) -> bool {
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

    /// Whether the request may have been executed despite the error. AWS documents that for server errors only.
    pub fn may_hide_success(self) -> bool {
        matches!(self, Exception::InternalServerError | Exception::ServiceUnavailable)
    }

    /// The error for a request, given each action and whether the fault targets it; `None` if the request cannot cause it.
    pub(super) fn error_for(
        self,
        operation: Operation,
        work: &Work,
        actions: &[(ItemAction<'_>, bool)],
    ) -> Option<Error> {
        let is_possible = match self {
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
        (is_possible && self.applies_to(operation)).then(|| self.error(actions))
    }

    fn error(self, actions: &[(ItemAction<'_>, bool)]) -> Error {
        let reasons = |provisioned: bool, limit: Limit| {
            let target = actions.iter().find(|(_, is_target)| *is_target);
            target
                .map(|(action, _)| throttling_reason(*action, limit, provisioned))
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
            // Another transaction holds the first item that the fault targets.
            Exception::TransactionCanceledException => {
                let held = actions.iter().position(|(_, is_target)| *is_target);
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

/// The throttling error for the billing mode of an action's table.
pub(super) fn throttling_error(action: ItemAction<'_>) -> Error {
    Error::throttled(vec![match action.table().billing {
        BillingMode::Provisioned => throttling_reason(action, Limit::Provisioned, true),
        BillingMode::PayPerRequest => throttling_reason(action, Limit::KeyRange, false),
    }])
}

fn throttling_reason(action: ItemAction<'_>, limit: Limit, provisioned: bool) -> ThrottlingReason {
    ThrottlingReason {
        access: match action {
            ItemAction::Write(_) => Access::Write,
            ItemAction::Get(_) | ItemAction::Walk(_) => Access::Read,
        },
        limit,
        provisioned,
        table: action.table().name.as_str().to_owned(),
        // An LSI shares its table's capacity.
        index: action.index().filter(|_| !matches!(action.source(), Source::Local(_))),
        resource: String::new(),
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
