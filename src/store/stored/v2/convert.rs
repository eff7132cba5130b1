//! Converts the engine's types to those of format version 2, and back.

use super::*;
use crate::store::snapshot::RegionRecord;
use crate::table;
use crate::value::key::{self, PartitionHash};
use crate::value::vector;

/// A stored form of `Living`, the engine's type of the same contents.
pub trait Stored<Living>: Sized {
    /// What is stored of a value.
    fn of(living: Living) -> Self;
    /// The value that was stored.
    fn live(self) -> Living;
}

impl<Living, S: Stored<Living>> Stored<Vec<Living>> for Vec<S> {
    fn of(living: Vec<Living>) -> Self {
        living.into_iter().map(S::of).collect()
    }
    fn live(self) -> Vec<Living> {
        self.into_iter().map(S::live).collect()
    }
}

impl<Living, S: Stored<Living>> Stored<Option<Living>> for Option<S> {
    fn of(living: Option<Living>) -> Self {
        living.map(S::of)
    }
    fn live(self) -> Option<Living> {
        self.map(S::live)
    }
}

/// Types that are stored as one plain value: how they are written and read.
macro_rules! plain {
    ($($stored:ty = $living:ty, $of:expr, $live:expr;)+) => {$(
        impl Stored<$living> for $stored {
            fn of(living: $living) -> Self {
                $of(living)
            }
            fn live(self) -> $living {
                $live(self)
            }
        }
    )+};
}

plain! {
    bool = bool, |value| value, |value| value;
    u32 = u32, |value| value, |value| value;
    u64 = u64, |value| value, |value| value;
    usize = usize, |value| value, |value| value;
    [u64; 2] = [u64; 2], |value| value, |value| value;
    Rc<str> = Rc<str>, |value| value, |value| value;
    Rc<str> = table::TableName, |name: table::TableName| name.shared(), |name: Rc<str>| table::TableName::new(&name);
    Rc<str> = table::IndexName, |name: table::IndexName| name.shared(), |name: Rc<str>| table::IndexName::new(&name);
    Rc<str> = table::AttributeName, |name: table::AttributeName| name.shared(), |name: Rc<str>| table::AttributeName::new(&name);
    [u8; 16] = table::Uuid, |uuid: table::Uuid| uuid.bytes(), table::Uuid::from_random;
    u32 = table::TableId, |id: table::TableId| id.0, table::TableId;
    u32 = table::IndexId, |id: table::IndexId| id.0, table::IndexId;
    u32 = table::StreamId, |id: table::StreamId| id.0, table::StreamId;
    u64 = PartitionHash, first_hash_stored, first_hash_live;
    u64 = table::RecordNumber, |number: table::RecordNumber| number.as_u64(), table::RecordNumber::from_u64;
}

/// The first hash of a shard chain's partition, as it is stored: the one after it, but for the first of all.
///
/// The first release placed keys by another hash, and stored the first hash itself. So its shard chains fit no partition of
/// today, nor today's shard chains one of its own: they end, and others follow on them. One that has all hashes goes on, whatever
/// placed its keys.
fn first_hash_stored(first: PartitionHash) -> u64 {
    if first.0 == 0 { 0 } else { first.0.saturating_add(1) }
}

fn first_hash_live(stored: u64) -> PartitionHash {
    PartitionHash(stored.saturating_sub(1))
}

/// Structures that are stored member by member. Members behind `but` are not stored: they come back as their defaults. Those
/// behind `once` are stored as they are given here, and ignored: only earlier releases need them.
macro_rules! structures {
    ($($stored:ident = $living:path {
        $($member:ident),+ $(; but $($left:ident),+)? $(; once $past:ident = $value:expr)?
    })+) => {$(
        impl Stored<$living> for $stored {
            fn of(living: $living) -> Self {
                let $living { $($member,)+ $($($left: _,)+)? } = living;
                $stored { $($member: Stored::of($member),)+ $($past: $value)? }
            }
            fn live(self) -> $living {
                let $stored { $($member,)+ $($past: _)? } = self;
                $living { $($member: $member.live(),)+ $($($left: Default::default(),)+)? }
            }
        }
    )+};
}

pub(in crate::store::stored) use structures;

structures! {
    Region = RegionRecord { seed, generator, next_table, next_index, next_stream, now_ms }
    Table = table::Table {
        id, name, uuid, created_ms, status, schema, attributes, local_indexes, global_indexes, vector_indexes,
        billing, on_demand_since_ms, throughput, on_demand, warm, warm_updating, class, class_changed_ms, stream,
        deletion_protection, encryption, tags, time_to_live, kinesis, policy, stream_policy, insights;
        but updates, former, restoring, global, owed, sync, regions, scaling, entry_key; once hash_seed = 0
    }
    KeyAttribute = table::KeyAttribute { name, key_type }
    KeySchema = table::KeySchema { partition, sort }
    LocalIndex = table::LocalIndex { name, schema, projection }
    GlobalIndex = table::GlobalIndex {
        id, name, schema, projection, throughput, on_demand, warm, status, insights; but warm_updating
    }
    VectorIndex = table::VectorIndex { id, definition, status }
    VectorDefinition = table::VectorDefinition { name, attribute, dimensions, distance, search, projection }
    SearchAttribute = table::SearchAttribute { key, role }
    ProvisionedThroughput = table::ProvisionedThroughput { units, increased_ms, decreased_ms, decreases_today }
    Throughput = table::Throughput { read, write }
    OnDemandThroughput = table::OnDemandThroughput { read_max, write_max }
    WarmThroughput = table::WarmThroughput { read, write }
    Encryption = table::Encryption { key }
    Tag = table::Tag { key, value }
    TimeToLive = table::TimeToLive { attribute, status, changed_ms }
    PolicySlot = table::PolicySlot { document, revision }
    Insights = table::Insights { mode, status, enabled_ms, updated_ms }
    KinesisDestination = table::KinesisDestination { arn, status, precision, stream }
    Stream = table::Stream { view, enabled_ms }
    ChangeStream = table::ChangeStream { id, table, table_name, schema, view, label_ms, status, reader; but shards, table_uuid }
    ShardChain = table::History { first_hash, shards, next, trimmed; but stored, records }
    Shard = table::Shard { id, parent, first, end; but shard_chain }
    ShardEnd = table::ShardEnd { last, closed_ms }
}

impl Stored<table::ShardId> for ShardId {
    fn of(living: table::ShardId) -> Self {
        let (opened_ms, salt) = living.parts();
        ShardId { opened_ms, salt }
    }
    fn live(self) -> table::ShardId {
        table::ShardId::from_parts(self.opened_ms, self.salt)
    }
}

/// Enums whose variants hold nothing, or one value or member each.
macro_rules! enums {
    ($($stored:ident = $living:ident in $module:path {
        $($variant:ident $(($value:ident))? $({ $member:ident })?),+
    })+) => {$(
        const _: () = {
            use $module as living;
            impl Stored<living::$living> for $stored {
                fn of(value: living::$living) -> Self {
                    match value {
                        $(living::$living::$variant $(($value))? $({ $member })? =>
                            $stored::$variant $((Stored::of($value)))? $({ $member: Stored::of($member) })?,)+
                    }
                }
                fn live(self) -> living::$living {
                    match self {
                        $($stored::$variant $(($value))? $({ $member })? =>
                            living::$living::$variant $(($value.live()))? $({ $member: $member.live() })?,)+
                    }
                }
            }
        };
    )+};
}

pub(in crate::store::stored) use enums;

enums! {
    KeyType = KeyType in key { S, N, B }
    Projection = Projection in table { All, KeysOnly, Include(names) }
    Distance = Distance in vector { Cosine, Euclidean, DotProduct }
    SearchRole = SearchRole in table { Hash, Filter }
    IndexStatus = IndexStatus in table { Creating { backfilling }, Updating, Deleting, Active }
    TableStatus = TableStatus in table { Creating, Updating, Deleting, Active }
    BillingMode = BillingMode in table { Provisioned, PayPerRequest }
    TableClass = TableClass in table { Standard, StandardInfrequentAccess }
    TimeToLiveStatus = TimeToLiveStatus in table { Enabling, Enabled, Disabling, Disabled }
    InsightsMode = InsightsMode in table { AccessedAndThrottled, Throttled }
    InsightsStatus = InsightsStatus in table { Enabling, Enabled, Disabling, Disabled }
    KinesisStatus = KinesisStatus in table { Enabling, Active, Updating, Disabling, Disabled }
    TimePrecision = TimePrecision in table { Millisecond, Microsecond, Unnamed }
    StreamView = StreamView in table { KeysOnly, NewImage, OldImage, NewAndOldImages }
    StreamReader = StreamReader in table { Anyone, Kinesis(arn) }
    StreamStatus = StreamStatus in table { Enabling, Enabled, Disabling(at), Disabled(at) }
}
