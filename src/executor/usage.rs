//! What a request has read and consumed, as `ReturnConsumedCapacity: TOTAL` reports it.

use super::RequestMeter;
use crate::cluster::{Claim, End, Kind, end, throttled};
use crate::error::Error;
use crate::error::throttling::Access;
use crate::request::capacity::{self, Units};
use crate::request::plan::Outcome;
use serde::Serialize;

/// Capacity is counted in half units.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Usage {
    read_halves: u64,
    write_halves: u64,
    /// The items that were scanned, and those that matched.
    items: Option<(usize, usize)>,
}

impl Usage {
    /// Reads and writes together.
    pub fn half_units(&self) -> u64 {
        self.read_halves + self.write_halves
    }

    /// `is_full_select` is true for a SELECT that scans from the first item.
    pub fn of(meter: &RequestMeter, result: &Result<Outcome, Error>, is_full_select: bool) -> Usage {
        let mut usage = Usage::default();
        let is_charged = match result {
            Ok(_) | Err(Error::ConditionalCheckFailedException { .. } | Error::DuplicateItemException { .. }) => true,
            Err(Error::TransactionCanceledException { .. }) => throttled(result).is_empty(),
            Err(_) => false,
        };
        if !is_charged {
            return usage;
        }
        for (part, claim) in meter.claims().iter().enumerate() {
            let end = end(result, part);
            match consumed(claim, &end, is_full_select) {
                (Access::Read, units) => usage.read_halves += units.halves(),
                (Access::Write, units) => usage.write_halves += units.halves(),
            }
            let (scanned, matched) = match end {
                End::Read(item) => (usize::from(item.is_some()), usize::from(item.is_some())),
                End::Walked(page) => (page.scanned, page.matched),
                End::Wrote(_) | End::Replayed(_) | End::Throttled | End::Failed => continue,
            };
            let sums = usage.items.get_or_insert_default();
            *sums = (sums.0 + scanned, sums.1 + matched);
        }
        usage
    }
}

/// Unlike a claim's own figure, this includes the writes to GSIs.
fn consumed(claim: &Claim, end: &End<'_>, is_full_select: bool) -> (Access, Units) {
    let total = match (end, claim.kind) {
        (End::Wrote(written), Kind::TransactWrite) => {
            capacity::transacted_write(&claim.table, written.before.as_ref(), written.after.as_ref())
        }
        (End::Wrote(written), _) => capacity::write(&claim.table, written.before.as_ref(), written.after.as_ref()),
        (End::Walked(page), Kind::Walk { source, consistent, .. }) if is_full_select && page.last.is_none() => {
            capacity::whole(&claim.table, source, consistent, page)
        }
        _ => return claim.consumed(end),
    };
    (claim.access(), total.total())
}
