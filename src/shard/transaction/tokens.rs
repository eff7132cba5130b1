//! Idempotency tokens. Each lives with the hash of its transaction's first key, and moves with it.

use crate::cluster::token_of;
use crate::limits::TOKEN_LIFE_MS;
use crate::request::plan::Written;
use crate::request::token::{ContentDigest, Token};
use crate::shard::node::Node;
use crate::shard::state::{Section, decode};
use crate::time::Span;
use crate::value::Item;
use serde::{Deserialize, Serialize};

const SWEEP_INTERVAL: Span = Span::from_ms(60_000);

#[derive(Debug, Serialize, Deserialize)]
pub struct StoredToken {
    /// `None` for a token from before the first split, which every shard gets.
    hash: Option<u64>,
    committed_ms: u64,
    pub content: [u8; 16],
    /// The item size of each action, from which a retry's consumed capacity is computed.
    pub images: Vec<usize>,
}

impl StoredToken {
    fn is_live(&self, node: &Node) -> bool {
        node.now().whole_ms() < self.committed_ms.saturating_add(TOKEN_LIFE_MS)
    }
}

/// As in the cluster's ledger.
pub fn name(token: &Token) -> String {
    format!("{}/{}", token.operation.name(), token.text)
}

pub fn find(node: &Node, name: &str) -> Option<StoredToken> {
    let token = node.state().get::<StoredToken>(&Section::Token.key(name.as_bytes()));
    token.filter(|token| token.is_live(node))
}

fn keys_where(node: &Node, condition: impl Fn(&StoredToken) -> bool) -> Vec<Vec<u8>> {
    let state = node.state();
    let tokens = state
        .section(Section::Token)
        .filter(|(_, value)| decode(value).as_ref().is_some_and(&condition));
    tokens.map(|(key, _)| key.clone()).collect()
}

/// The keys of the tokens that a split at `cut` hands over.
pub fn keys_from(node: &Node, cut: u64) -> Vec<Vec<u8>> {
    keys_where(node, |token| {
        token.is_live(node) && token.hash.is_none_or(|hash| hash >= cut)
    })
}

/// Stores the token of a transaction that commits.
pub fn store(node: &Node, name: &str, content: ContentDigest, hash: u64, written: &[Written]) {
    if node.transactions.borrow().next_sweep <= node.now() {
        node.transactions.borrow_mut().next_sweep = node.now() + SWEEP_INTERVAL;
        for key in keys_where(node, |token| !token.is_live(node)) {
            node.state().remove(key);
        }
    }
    let size = |image: &Option<Item>| image.as_ref().map_or(0, Item::size_bytes);
    let token = StoredToken {
        hash: Some(hash),
        committed_ms: node.now().whole_ms(),
        content: content.0,
        images: (written
            .iter()
            .map(|written| size(&written.before).max(size(&written.after))))
        .collect(),
    };
    let key = Section::Token.key(name.as_bytes());
    node.splitter.borrow_mut().record_token(hash, &key);
    node.state().put(key, &token);
}

/// Takes over the tokens in the cluster's ledger, at the first split.
pub fn import(node: &Node) {
    let ledger = node.executor().committed().ledger;
    for token in ledger
        .overlay(None)
        .filter_map(|change| token_of(change.row, node.now()))
    {
        let stored = StoredToken {
            hash: None,
            committed_ms: token.committed_ms,
            content: token.content,
            images: token.images,
        };
        node.state().put(Section::Token.key(token.name.as_bytes()), &stored);
    }
}
