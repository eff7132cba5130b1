//! Finds the leader for a key, and reports how far partitions have recovered from faults.

use super::Inspector;
use crate::cluster::message::{PartitionId, ReplicaId, SequenceNumber};
use crate::cluster::topology::{Partition, TableOrIndex};
use crate::ordered::OrderedMap;
use crate::replica::{Replica, RoleName};
use crate::table::{KeyAttribute, Table};
use crate::value::key::{self, KeyPart, KeyType};
use crate::value::{Layer, number};
use LeaderLookupError::NotFound;
use std::collections::BTreeMap;

/// Key attribute values by name.
pub type KeyValues = BTreeMap<String, (KeyType, Vec<u8>)>;

/// Why no leader was found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaderLookupError {
    /// The table or index does not exist.
    NotFound,
    /// A partition key attribute is missing or has the wrong type.
    Key {
        /// The attribute.
        name: String,
        /// The expected type.
        key_type: KeyType,
    },
}

/// The replication progress of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecoveryStatus {
    /// The partition.
    pub partition: PartitionId,
    /// The leader's commit index; `None` without a leader.
    pub committed: Option<SequenceNumber>,
    /// The lowest applied index of its members; `None` while one is down or has no rows.
    pub applied: Option<SequenceNumber>,
}

impl Inspector<'_> {
    /// The current or most recent leader of the partition that owns `key`, or of the first partition without a key.
    pub fn leader_of(
        &self,
        table: &str,
        index: Option<&str>,
        key: Option<&KeyValues>,
    ) -> Result<ReplicaId, LeaderLookupError> {
        let table = self.router.catalog().get(table).ok_or(NotFound)?;
        let (place, attributes) = place_and_key(table, index).ok_or(NotFound)?;
        let partitions = self.admin.layout().get(place).ok_or(NotFound)?;
        let partition = match key {
            None => partitions.all().first(),
            Some(values) => partitions.owner(hash_of(&attributes, values)?),
        };
        Ok(partition.ok_or(NotFound)?.leader)
    }

    /// The number of requests waiting for a leader, for each partition that has any.
    pub(in crate::cluster) fn blocked_requests(&self) -> OrderedMap<PartitionId, u32> {
        let has_leader = |id| {
            let partition = self.admin.place(id);
            partition.is_some_and(|partition| self.serving_leader(partition).is_some())
        };
        let mut waiting = self.router.waiting(has_leader);
        // The router tracks writes. Reads stay in a paused leader's queue until they bounce.
        for (id, reads) in self.faults.queued_reads() {
            if reads > 0
                && let Some(replica) = self.replicas.get(id)
                && self
                    .admin
                    .place(replica.partition())
                    .is_some_and(|partition| partition.leader == id)
            {
                *waiting.get_or_insert_with(replica.partition(), || 0) += reads;
            }
        }
        waiting
    }

    /// The progress of every partition, including the coordinator's ledger.
    pub fn recovery_status(self) -> impl Iterator<Item = RecoveryStatus> {
        let ledger = self.admin.ledger().into_iter();
        let partitions = self.admin.layout().iter().flat_map(|(_, partitions)| partitions.all());
        partitions.chain(ledger).map(move |partition| self.status_of(partition))
    }

    fn status_of(&self, partition: &Partition) -> RecoveryStatus {
        let leader = self.serving_leader(partition).and_then(|id| self.replicas.get(id));
        let applied = partition.members.iter().map(|member| {
            let replica = self.replicas.materialized(member.replica)?;
            (self.faults.is_up(replica.id()) && replica.role() != RoleName::Log).then(|| replica.applied())
        });
        let applied: Option<Vec<SequenceNumber>> = applied.collect();
        RecoveryStatus {
            partition: partition.id,
            committed: leader.map(Replica::committed),
            applied: applied.and_then(|applied| applied.into_iter().min()),
        }
    }
}

/// The layout key and the partition key attributes of a table or index.
fn place_and_key<'a>(table: &'a Table, index: Option<&str>) -> Option<(TableOrIndex, Vec<&'a KeyAttribute>)> {
    let Some(name) = index else {
        return Some((TableOrIndex::table(table.id), table.schema.partition.iter().collect()));
    };
    let mut globals = table.global_indexes.iter();
    if let Some(index) = globals.find(|index| index.name.as_str() == name) {
        let place = TableOrIndex::index(table.id, index.id);
        return Some((place, index.schema.partition.iter().collect()));
    }
    let mut vectors = table.vector_indexes.iter();
    let index = vectors.find(|index| index.definition.name.as_str() == name)?;
    let place = TableOrIndex::index(table.id, index.id);
    Some((place, index.definition.partition().collect()))
}

fn hash_of(attributes: &[&KeyAttribute], values: &KeyValues) -> Result<key::PartitionHash, LeaderLookupError> {
    let mut given = Vec::with_capacity(attributes.len());
    for attribute in attributes {
        let (name, key_type) = (attribute.name.as_str(), attribute.key_type);
        let value = values.get(name).filter(|(own, _)| *own == key_type);
        let value = value.and_then(|(_, value)| match key_type {
            KeyType::N => number::canonical(value, Layer::Newer)
                .ok()
                .map(|text| text.into_owned()),
            KeyType::S | KeyType::B => Some(value.clone()),
        });
        let invalid = || LeaderLookupError::Key {
            name: name.to_owned(),
            key_type,
        };
        given.push((key_type, value.ok_or_else(invalid)?));
    }
    let parts: Vec<KeyPart<'_>> = given.iter().map(part_of).collect();
    Ok(key::hash(&parts))
}

fn part_of((key_type, value): &(KeyType, Vec<u8>)) -> KeyPart<'_> {
    match key_type {
        KeyType::S => KeyPart::S(value),
        KeyType::N => KeyPart::N(value),
        KeyType::B => KeyPart::B(value),
    }
}
