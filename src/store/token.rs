//! The idempotency token of a committed transaction, as it is stored.

use serde::{Deserialize, Serialize};

/// A `ClientRequestToken` and what a retry needs. The fields are stored by position: do not change them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredToken {
    /// The operation's name, a slash and the token.
    pub name: String,
    /// The digest of the request that used it.
    pub content: [u8; 16],
    /// When the transaction committed, in epoch milliseconds.
    pub committed_ms: u64,
    /// The item size of each action, from which a retry's consumed capacity is computed.
    pub images: Vec<usize>,
}
