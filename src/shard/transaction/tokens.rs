//! Idempotency tokens. Each lives with the hash of its transaction's first key, and moves with it.
//!
//! They are paged like those of any stored database. In the journal, the catalog and a split, they have the form of [`Section::Token`].

use crate::cluster::paging;
use crate::error::Error;
use crate::executor::MemoryEstimate;
use crate::request::plan::Written;
use crate::request::token::ContentDigest;
use crate::runs::Unread;
use crate::shard::node::Node;
use crate::shard::rows::ROW_OVERHEAD_BYTES;
use crate::shard::state::{Section, decode, encode};
use crate::store::token::{StoredToken, Tokens};
use crate::value::Item;
use serde::{Deserialize, Serialize};

/// A value of [`Section::Token`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename = "StoredToken")]
pub struct TokenValue {
    /// `None` for a token from before the first split, which every shard gets.
    hash: Option<u64>,
    committed_ms: u64,
    content: [u8; 16],
    images: Vec<usize>,
}

/// A token as a key and a value of a shard's stored state.
pub fn encode_token(token: StoredToken) -> (Vec<u8>, Vec<u8>) {
    let value = TokenValue {
        hash: token.hash,
        committed_ms: token.committed_ms,
        content: token.content,
        images: token.images,
    };
    (Section::Token.key(token.name.as_bytes()), encode(&value))
}

/// The token in a key and a value of a shard's stored state, if they are one.
pub fn decode_token(key: &[u8], value: &[u8]) -> Option<StoredToken> {
    let name = String::from_utf8_lossy(key.strip_prefix(&[Section::Token as u8])?).into_owned();
    let value: TokenValue = decode(value)?;
    Some(StoredToken {
        name,
        hash: value.hash,
        committed_ms: value.committed_ms,
        content: value.content,
        images: value.images,
    })
}

/// The valid token of a name. Other tasks run while it waits for blocks.
pub async fn find(node: &Node, name: &str) -> Result<Option<StoredToken>, Error> {
    let find = || paging::tokens(&node.executor().cluster).find(name, node.now());
    let found = node.wait(|| Some(find()).filter(|found| !matches!(found, Err(Unread::Miss))));
    found.await.map_err(|_| Error::unreadable(&Tokens::TABLE))
}

/// Adds a token. It is stored with the next commit, which the caller causes.
pub fn insert(node: &Node, token: StoredToken) {
    let mut executor = node.executor();
    executor.add_unpersisted(MemoryEstimate::Grow(ROW_OVERHEAD_BYTES));
    paging::tokens_mut(&mut executor.cluster).insert(token);
}

/// Stores the token of a transaction that commits.
pub fn store(node: &Node, name: &str, content: ContentDigest, hash: u64, written: &[Written]) {
    let size = |image: &Option<Item>| image.as_ref().map_or(0, Item::size_bytes);
    let token = StoredToken {
        name: name.to_owned(),
        hash: Some(hash),
        committed_ms: node.now().whole_ms(),
        content: content.0,
        images: (written
            .iter()
            .map(|written| size(&written.before).max(size(&written.after))))
        .collect(),
    };
    node.splitter.borrow_mut().record_token(&token);
    insert(node, token);
}
