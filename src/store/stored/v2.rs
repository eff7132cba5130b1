//! Format version 2. It is released: these types and the order of their members never change.

pub(in crate::store::stored) mod convert;

pub use convert::Stored;

use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// What a frame of a snapshot holds.
#[derive(Serialize, Deserialize)]
pub enum Record {
    Region(Region),
    Table(Box<Table>),
    /// Items of the last table named, one flat item after another.
    Rows(#[serde(with = "serde_bytes")] Vec<u8>),
    End {
        tables: u32,
        rows: u64,
    },
    Stream(Box<ChangeStream>),
    /// A shard chain of the last stream named.
    ShardChain(ShardChain),
    /// Records of the last shard chain, one after another ([`crate::store::change`]).
    Changes(#[serde(with = "serde_bytes")] Vec<u8>),
}

#[derive(Serialize, Deserialize)]
pub struct Region {
    pub seed: u64,
    pub generator: [u64; 2],
    pub next_table: u32,
    pub next_index: u32,
    pub next_stream: u32,
    pub now_ms: u64,
}

#[derive(Serialize, Deserialize)]
pub struct Table {
    pub id: u32,
    pub name: Rc<str>,
    pub uuid: [u8; 16],
    pub hash_seed: u64,
    pub created_ms: u64,
    pub status: TableStatus,
    pub schema: KeySchema,
    pub attributes: Vec<KeyAttribute>,
    pub local_indexes: Vec<LocalIndex>,
    pub global_indexes: Vec<GlobalIndex>,
    pub vector_indexes: Vec<VectorIndex>,
    pub billing: BillingMode,
    pub on_demand_since_ms: Option<u64>,
    pub throughput: ProvisionedThroughput,
    pub on_demand: Option<OnDemandThroughput>,
    pub warm: WarmThroughput,
    pub warm_updating: bool,
    pub class: Option<TableClass>,
    pub class_changed_ms: Option<u64>,
    pub stream: Option<Stream>,
    pub deletion_protection: bool,
    pub encryption: Option<Encryption>,
    pub tags: Vec<Tag>,
    pub time_to_live: Option<TimeToLive>,
    pub kinesis: Vec<KinesisDestination>,
    pub policy: PolicySlot,
    pub stream_policy: PolicySlot,
    pub insights: Option<Insights>,
}

#[derive(Serialize, Deserialize)]
pub struct KeyAttribute {
    pub name: Rc<str>,
    pub key_type: KeyType,
}

#[derive(Serialize, Deserialize)]
pub enum KeyType {
    S,
    N,
    B,
}

#[derive(Serialize, Deserialize)]
pub struct KeySchema {
    pub partition: Vec<KeyAttribute>,
    pub sort: Vec<KeyAttribute>,
}

#[derive(Serialize, Deserialize)]
pub enum Projection {
    All,
    KeysOnly,
    Include(Vec<Rc<str>>),
}

#[derive(Serialize, Deserialize)]
pub struct LocalIndex {
    pub name: Rc<str>,
    pub schema: KeySchema,
    pub projection: Projection,
}

#[derive(Serialize, Deserialize)]
pub struct GlobalIndex {
    pub id: u32,
    pub name: Rc<str>,
    pub schema: KeySchema,
    pub projection: Projection,
    pub throughput: ProvisionedThroughput,
    pub on_demand: Option<OnDemandThroughput>,
    pub warm: WarmThroughput,
    pub status: IndexStatus,
    pub insights: Option<Insights>,
}

#[derive(Serialize, Deserialize)]
pub struct VectorIndex {
    pub id: u32,
    pub definition: VectorDefinition,
    pub status: IndexStatus,
}

#[derive(Serialize, Deserialize)]
pub struct VectorDefinition {
    pub name: Rc<str>,
    pub attribute: Rc<str>,
    pub dimensions: usize,
    pub distance: Distance,
    pub search: Vec<SearchAttribute>,
    pub projection: Projection,
}

#[derive(Serialize, Deserialize)]
pub enum Distance {
    Cosine,
    Euclidean,
    DotProduct,
}

#[derive(Serialize, Deserialize)]
pub struct SearchAttribute {
    pub key: KeyAttribute,
    pub role: SearchRole,
}

#[derive(Serialize, Deserialize)]
pub enum SearchRole {
    Hash,
    Filter,
}

#[derive(Serialize, Deserialize)]
pub enum IndexStatus {
    Creating { backfilling: bool },
    Updating,
    Deleting,
    Active,
}

#[derive(Serialize, Deserialize)]
pub enum TableStatus {
    Creating,
    Updating,
    Deleting,
    Active,
}

#[derive(Serialize, Deserialize)]
pub enum BillingMode {
    Provisioned,
    PayPerRequest,
}

#[derive(Serialize, Deserialize)]
pub enum TableClass {
    Standard,
    StandardInfrequentAccess,
}

#[derive(Serialize, Deserialize)]
pub struct ProvisionedThroughput {
    pub units: Throughput,
    pub increased_ms: Option<u64>,
    pub decreased_ms: Option<u64>,
    pub decreases_today: u64,
}

#[derive(Serialize, Deserialize)]
pub struct Throughput {
    pub read: u64,
    pub write: u64,
}

#[derive(Serialize, Deserialize)]
pub struct OnDemandThroughput {
    pub read_max: Option<u64>,
    pub write_max: Option<u64>,
}

#[derive(Serialize, Deserialize)]
pub struct WarmThroughput {
    pub read: u64,
    pub write: u64,
}

#[derive(Serialize, Deserialize)]
pub struct Encryption {
    pub key: Option<Rc<str>>,
}

#[derive(Serialize, Deserialize)]
pub struct Tag {
    pub key: Rc<str>,
    pub value: Rc<str>,
}

#[derive(Serialize, Deserialize)]
pub struct TimeToLive {
    pub attribute: Rc<str>,
    pub status: TimeToLiveStatus,
    pub changed_ms: u64,
}

#[derive(Serialize, Deserialize)]
pub enum TimeToLiveStatus {
    Enabling,
    Enabled,
    Disabling,
    Disabled,
}

#[derive(Serialize, Deserialize)]
pub struct PolicySlot {
    pub document: Option<Rc<str>>,
    pub revision: u64,
}

#[derive(Serialize, Deserialize)]
pub struct Insights {
    pub mode: InsightsMode,
    pub status: InsightsStatus,
    pub enabled_ms: u64,
    pub updated_ms: u64,
}

#[derive(Serialize, Deserialize)]
pub enum InsightsMode {
    AccessedAndThrottled,
    Throttled,
}

#[derive(Serialize, Deserialize)]
pub enum InsightsStatus {
    Enabling,
    Enabled,
    Disabling,
    Disabled,
}

#[derive(Serialize, Deserialize)]
pub struct KinesisDestination {
    pub arn: Rc<str>,
    pub status: KinesisStatus,
    pub precision: TimePrecision,
    pub stream: u32,
}

#[derive(Serialize, Deserialize)]
pub enum KinesisStatus {
    Enabling,
    Active,
    Updating,
    Disabling,
    Disabled,
}

#[derive(Serialize, Deserialize)]
pub enum TimePrecision {
    Millisecond,
    Microsecond,
    Unnamed,
}

#[derive(Serialize, Deserialize)]
pub struct Stream {
    pub view: Option<StreamView>,
    pub enabled_ms: u64,
}

#[derive(Serialize, Deserialize)]
pub enum StreamView {
    KeysOnly,
    NewImage,
    OldImage,
    NewAndOldImages,
}

#[derive(Serialize, Deserialize)]
pub struct ChangeStream {
    pub id: u32,
    pub table: u32,
    pub table_name: Rc<str>,
    pub schema: KeySchema,
    pub view: StreamView,
    pub label_ms: u64,
    pub status: StreamStatus,
    pub reader: StreamReader,
}

#[derive(Serialize, Deserialize)]
pub enum StreamReader {
    Anyone,
    Kinesis(Rc<str>),
}

#[derive(Serialize, Deserialize)]
pub enum StreamStatus {
    Enabling,
    Enabled,
    Disabling(u64),
    Disabled(u64),
}

/// What the shard chain of a partition has seen, without its records.
#[derive(Serialize, Deserialize)]
pub struct ShardChain {
    pub first_hash: u64,
    pub shards: Vec<Shard>,
    pub next: u64,
    pub trimmed: u64,
}

#[derive(Serialize, Deserialize)]
pub struct Shard {
    pub id: ShardId,
    pub parent: Option<ShardId>,
    pub first: u64,
    pub end: Option<ShardEnd>,
}

#[derive(Serialize, Deserialize)]
pub struct ShardId {
    pub opened_ms: u64,
    pub salt: u32,
}

#[derive(Serialize, Deserialize)]
pub struct ShardEnd {
    pub last: u64,
    pub closed_ms: u64,
}
