//! Consumers of a partition's log: GSI propagation, stream shards and TTL deletion.

mod backfill;
pub mod propagator;
pub mod stream;
pub mod subscription;
pub mod ttl;
