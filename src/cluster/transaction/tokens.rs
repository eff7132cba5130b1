//! Takes idempotency tokens out of the ledger for storage.

use super::ledger::{self, Progress, Record};
use super::live::Live;
use crate::cluster::runtime::Runtime;
use crate::replica::Row;
use crate::store::token::StoredToken;
use crate::time::Time;

/// The token in a ledger row, if its transaction has committed and the token has not expired.
///
/// A transaction counts from its commit decision on, as its rows do in `Cluster::committed`: both reach storage in one group.
pub fn token_of(row: &Row, now: Time) -> Option<StoredToken> {
    let record = Record::read(row.item()).filter(|record| !record.is_expired(now))?;
    let committed_ms = match record.progress {
        Progress::Begun => return None,
        Progress::Committing => now.whole_ms(),
        Progress::Finished(at_ms) => at_ms,
    };
    Some(StoredToken {
        name: ledger::text_of(row.item())?,
        content: record.content?.0,
        committed_ms,
        images: record.images,
        hash: None,
    })
}

/// Moves the token of a finished transaction to the paged tokens. Returns false if it stays in the ledger: where no checkpoint would
/// expire it, and in a simulated network, whose messages must not depend on the storage.
pub(super) fn page_out(live: &Live, out: &mut Runtime) -> bool {
    let is_paged = out.is_instant() && out.paging.as_ref().is_some_and(|paging| paging.is_stored);
    if is_paged && let Some(content) = live.content {
        out.tokens.insert(StoredToken {
            name: live.name.text.clone(),
            content: content.0,
            committed_ms: out.now().whole_ms(),
            images: live.images.clone(),
            hash: None,
        });
    }
    is_paged
}
