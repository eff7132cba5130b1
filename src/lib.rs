//! Snowglobe: a whole DynamoDB region in one event loop.
//!
//! A module uses only those above it; `tests/tidy.rs` checks that. docs/internals/map.md shows how a request travels through
//! them, and what always holds.
//!
//! | Module | Owns |
//! |---|---|
//! | `scale` | the number of seeds of the unit tests |
//! | `limits` | quotas and the engine's own bounds, units in their names |
//! | `features` | the Cargo features, which `snowglobe/core` leaves out |
//! | `canary` | deliberate mistakes, which the simulators must find |
//! | `probe` | the limits that simulators lower, and the states that they count |
//! | `float` | parsing floats |
//! | `bytes` | comparing bytes |
//! | `ordered` | small maps and sets as sorted vectors |
//! | `sort` | the one sort |
//! | `fields` | tagged fields, the extensible encoding of stored data |
//! | `checksum` | CRC-32 and CRC-32C |
//! | `compression` | LZ4 |
//! | `time` | virtual time, told by whoever calls |
//! | `job` | the progress and the retries of background jobs |
//! | `value` | attribute values as flat bytes, exact numbers, ordered keys, sizes, vectors |
//! | `btree` | the copy-on-write tree that rows stand in |
//! | `runs` | sorted runs in the storage, their merges, and the block cache |
//! | `expression` | conditions, filters, projections and updates: parsed, bound, evaluated |
//! | `partiql` | statements, lowered to expressions and values |
//! | `error` | every exception of the API and every sentence that a caller reads |
//! | `table` | tables as data: schemas, indexes, streams, settings, and what may change about them |
//! | `request` | bytes to typed input, checks, plans for the cluster, and answers |
//! | `sigv4` | who signed an HTTP request |
//! | `rows` | rows in memory over stored runs, and snapshots of a table's committed rows |
//! | `replica` | one copy of a partition: its log and the rows that follow from it |
//! | `store` | snapshots as checked frames, chunks and a manifest |
//! | `metrics` | what CloudWatch tells about a region, by minutes |
//! | `cluster` | all actors and the loop that hands messages between them |
//! | `executor` | the request path: plan, execute, respond |
//! | `live` | live queries, and the shard list for stream subscribers |
//! | `global` | replication of global tables, and the quorum of STRONG ones |
//! | `lab` | fault injection and exploration, for testing applications |
//! | `request_log` | the most recent requests, while somebody reads them |
//! | `shard` | one database over many Durable Objects: routing, transactions, index propagation, splits |
//! | `sync` | the hooks of a replica of `snowglobe/sync` |
//! | `region` | composes the executor and the features; fork and restore |
//! | `transfer` | the data of exports, imports and bulk puts |
//! | `persistence` | the write-ahead log, checkpoints and recovery |
//! | `archive` | reads archived journals and checkpoints: the dependencies of a consistent cut, and the rows at it |
//! | `database` | a region with its storage: commits, checkpoints and garbage collection as actions for the host |
//! | `opfs` | a key-value store in a single file, for the browser's origin private file system |
//! | `http` | JSON 1.0 exchanges |
//! | `js` | the engine as JavaScript holds it; in wasm only |
//! | `sim` | workloads, a model and checkers that drive the cluster; not in wasm |

pub mod archive;
pub mod btree;
pub mod bytes;
mod canary;
pub mod checksum;
pub mod cluster;
pub mod compression;
pub mod database;
pub mod error;
pub mod executor;
pub mod expression;
pub mod features;
pub mod fields;
pub mod float;
pub mod global;
pub mod http;
pub mod job;
#[cfg(target_arch = "wasm32")]
pub mod js;
pub mod lab;
pub mod limits;
pub mod live;
pub mod metrics;
pub mod opfs;
pub mod ordered;
pub mod partiql;
pub mod persistence;
pub mod probe;
pub mod region;
pub mod replica;
pub mod request;
pub mod request_log;
pub mod rows;
pub mod runs;
#[cfg(test)]
#[path = "../tests/support/scale.rs"]
mod scale;
pub mod shard;
pub mod sigv4;
#[cfg(not(target_arch = "wasm32"))]
pub mod sim;
pub mod sort;
pub mod store;
pub mod sync;
pub mod table;
pub mod time;
pub mod transfer;
pub mod value;
