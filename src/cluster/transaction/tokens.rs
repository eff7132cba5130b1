//! Takes idempotency tokens out of the ledger for storage, and puts them back when a database is opened.

use super::ledger::{self, Progress, Record};
use crate::cluster::message::TransactionId;
use crate::replica::{Row, State};
use crate::request::token::ContentDigest;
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
    })
}

/// The ledger's rows for stored tokens, given oldest first.
pub fn ledger_state(tokens: Vec<StoredToken>, now: Time) -> State {
    let table = ledger::table();
    let mut state = State::new(0);
    // Coordinators count their incarnations from one, so these identifiers are never given out.
    for (id, token) in (1..).zip(tokens) {
        let record = Record {
            transaction: TransactionId(id),
            // The clock may have been set back.
            progress: Progress::Finished(token.committed_ms.min(now.whole_ms())),
            content: Some(ContentDigest(token.content)),
            participants: Vec::new(),
            images: token.images,
        };
        let item = ledger::row(&token.name, Some(&record));
        if let Some(key) = table.row_key(item.attributes()).filter(|_| !record.is_expired(now)) {
            let key = key.bytes.as_bytes();
            state.load(&table, key, None, Some(Row::stored(&table, key, item)));
        }
    }
    state
}
