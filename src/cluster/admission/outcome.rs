//! Results of requests: what each admitted action has consumed, and the answer with the actions that were not admitted.

use crate::error::{CancellationReason, Error, ThrottlingReason};
use crate::request::plan::{Outcome, Walked, Written};
use crate::value::Item;

/// What came of one action.
pub(crate) enum End<'a> {
    Read(Option<&'a Item>),
    Wrote(&'a Written),
    /// A transaction that had been done before: it costs what reading the item then would have.
    Replayed(usize),
    Walked(&'a Walked),
    /// The leader has refused it for the sake of an index.
    Throttled,
    /// It was refused for another reason, and has cost what it took.
    Failed,
}

/// What came of an action that was let in.
pub(crate) fn end(result: &Result<Outcome, Error>, at: usize) -> End<'_> {
    let failed = |error: &Error| {
        if error.is_throttling() {
            End::Throttled
        } else {
            End::Failed
        }
    };
    match result {
        Ok(Outcome::Got(item)) => End::Read(item.as_ref()),
        Ok(Outcome::BatchGot(items)) => End::Read(items.get(at).and_then(Option::as_ref)),
        Ok(Outcome::Wrote(written)) => End::Wrote(written),
        Ok(Outcome::BatchWrote(parts)) => match parts.get(at) {
            Some(Ok(written)) => End::Wrote(written),
            Some(Err(error)) => failed(error),
            None => End::Failed,
        },
        Ok(Outcome::Transacted(parts)) => parts.get(at).map_or(End::Failed, End::Wrote),
        Ok(Outcome::Replayed(images)) => images.get(at).map_or(End::Failed, |bytes| End::Replayed(*bytes)),
        Ok(Outcome::Walked(page)) => End::Walked(page),
        Ok(Outcome::BatchGotSome(parts)) => match parts.get(at) {
            Some(Ok(item)) => End::Read(item.as_ref()),
            Some(Err(error)) => failed(error),
            None => End::Failed,
        },
        Ok(
            Outcome::Shard(_)
            | Outcome::Table(..)
            | Outcome::Backup(_)
            | Outcome::Recovery(_)
            | Outcome::Transfer(_)
            | Outcome::Answered,
        ) => End::Failed,
        Err(error) => failed(error),
    }
}

/// Why a request was throttled, by its parts.
pub(crate) fn throttled(result: &Result<Outcome, Error>) -> Vec<(usize, &[ThrottlingReason])> {
    fn errors<T>(parts: &[Result<T, Error>]) -> Vec<(usize, &[ThrottlingReason])> {
        let errors = parts.iter().map(|part| part.as_ref().err());
        let reasons = errors.map(|error| error.map_or(&[][..], Error::throttling_reasons));
        reasons.enumerate().collect()
    }
    let mut parts = match result {
        Err(Error::TransactionCanceledException { reasons }) => {
            let reasons = reasons.iter().map(CancellationReason::throttling_reasons);
            reasons.enumerate().collect()
        }
        Err(error) => vec![(0, error.throttling_reasons())],
        Ok(Outcome::BatchGotSome(parts)) => errors(parts),
        Ok(Outcome::BatchWrote(parts)) => errors(parts),
        Ok(_) => Vec::new(),
    };
    parts.retain(|(_, reasons)| !reasons.is_empty());
    parts
}

/// The same, each reason once.
pub(super) fn told(result: &Result<Outcome, Error>) -> Vec<ThrottlingReason> {
    let mut told = Vec::new();
    for reason in throttled(result).into_iter().flat_map(|(_, reasons)| reasons) {
        if !told.contains(reason) {
            told.push(reason.clone());
        }
    }
    told
}
