//! A shard's part of `status()`. It needs no other shard and no stored row.

use super::map::{ShardNumber, hex};
use super::state::{Role, Section};
use super::{Shard, rollback, split};
use crate::error::Error;
use crate::error::spread::SpreadFault;
use crate::time::Time;
use serde::Serialize;

/// Times are epoch milliseconds.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Health {
    /// The first hash of each shard that it knows.
    routes: Vec<(String, ShardNumber)>,
    split: Option<&'static str>,
    split_since: Option<u64>,
    lock_since: Option<u64>,
    index_change_since: Option<u64>,
    is_destroying: bool,
    /// Why its data must not be used.
    rollback: Option<String>,
    /// Why it cannot split.
    conflict: Option<String>,
}

impl Shard {
    /// The current health.
    pub fn health(&self) -> Health {
        let node = &self.node;
        let message = |error: Error| error.message().map(String::from);
        let routes = (node.map().routes().iter().map(|route| (hex(route.first), route.shard))).collect();
        let split_since = node.state().time_of::<split::Intent>(&Section::Split.key(&[]));
        let conflict = node.conflict.get().and_then(|(_, conflict)| conflict);
        Health {
            routes,
            split: split::stage_name(node),
            split_since: split_since.map(Time::whole_ms),
            lock_since: node.transactions.borrow().locked_since().map(Time::whole_ms),
            index_change_since: node.outbox.borrow().oldest().map(Time::whole_ms),
            is_destroying: !matches!(node.role(), Role::Copying | Role::Active),
            rollback: rollback::problem(node).and_then(message),
            conflict: conflict.and_then(|feature| message(Error::invalid(SpreadFault::InUse(feature)))),
        }
    }
}
