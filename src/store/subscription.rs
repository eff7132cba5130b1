//! A change of a named stream subscription, as it is stored.

use serde::{Deserialize, Serialize};

/// The fields are stored by position: do not change them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredSubscription {
    /// The table's name, or the ARN of a Kinesis data stream.
    pub source: String,
    /// The name that the application gave it.
    pub name: String,
    /// What has happened to it.
    pub change: SubscriptionChange,
}

/// The variants are stored by position: do not change them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SubscriptionChange {
    /// It has these positions and no others.
    Set(Vec<StoredPosition>),
    /// These positions are new or have moved.
    Advanced(Vec<StoredPosition>),
    /// It was removed.
    Removed,
}

/// Where a subscription continues in one shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredPosition {
    /// The two parts of the shard's id.
    pub shard: (u64, u32),
    /// The number of the first record that was not handled.
    pub next: u64,
}
