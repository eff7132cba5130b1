//! Finds replicas for those who cause faults: by what callers name, and by the keys that they lead. Says how far partitions have recovered.

use super::{Condition, Target};
use crate::cluster::Cluster;
use crate::cluster::message::{PartitionId, ReplicaId, SequenceNumber};
use crate::cluster::topology::{Partition, TableOrIndex};
use crate::ordered::OrderedMap;
use crate::replica::{Message, Replica, RoleName};
use crate::table::{KeyAttribute, Table};
use crate::value::key::{self, KeyPart, KeyType};
use crate::value::{Layer, number};
use std::collections::BTreeMap;

/// Values of key attributes by name, as a caller gives them.
pub type KeyValues = BTreeMap<String, (KeyType, Vec<u8>)>;

/// Why no leader is found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaderLookupError {
    /// There is no such table or index.
    Place,
    /// The key lacks a part of the partition key, or has it in another type.
    Key {
        /// The attribute.
        name: String,
        /// Its type.
        key_type: KeyType,
    },
}

/// How far a partition has recovered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecoveryStatus {
    /// The partition.
    pub partition: PartitionId,
    /// What its leader has committed; `None` while nobody leads.
    pub committed: Option<SequenceNumber>,
    /// What all its members have applied; `None` while one of them is down or has no rows.
    pub applied: Option<SequenceNumber>,
}

impl Target {
    /// The target that a caller names: a replica's number, a zone's letter, or the coordinator. No name stands for every replica.
    pub fn named(name: &str) -> Option<Target> {
        match name.as_bytes() {
            [] => Some(Target::All),
            b"coordinator" => Some(Target::Coordinator),
            [zone @ b'a'..=b'z'] => Some(Target::Zone(zone - b'a')),
            _ => name.parse().ok().map(|id| Target::Replica(ReplicaId(id))),
        }
    }
}

impl Cluster {
    /// The replica that leads the partition of a key, or led it last while nobody does. Without a key, that is the first partition.
    ///
    /// # Errors
    /// [`LeaderLookupError`] if there is no such table, index or key.
    pub fn leader_of(
        &self,
        table: &str,
        index: Option<&str>,
        key: Option<&KeyValues>,
    ) -> Result<ReplicaId, LeaderLookupError> {
        let table = self.catalog().get(table).ok_or(LeaderLookupError::Place)?;
        let (place, attributes) = place_and_key(table, index).ok_or(LeaderLookupError::Place)?;
        let partitions = self.layout().get(place).ok_or(LeaderLookupError::Place)?;
        let partition = match key {
            None => partitions.all().first(),
            Some(values) => partitions.owner(hash_of(&attributes, values)?),
        };
        partition
            .map(|partition| partition.leader)
            .ok_or(LeaderLookupError::Place)
    }

    /// The reads and writes that wait for the leader of their partition, where there are any.
    pub(in crate::cluster) fn waiting(&self) -> OrderedMap<PartitionId, u32> {
        let has_leader = |id| {
            let partition = self.partition(id);
            partition.is_some_and(|partition| self.serving_leader(partition).is_some())
        };
        let mut waiting = self.router.waiting(has_leader);
        // Writes are known to the router. Reads are where they were sent, until they are given back.
        for (id, condition) in self.faults.conditions.iter() {
            let Condition::Paused(inbox) = condition else { continue };
            let reads = inbox.iter().filter(|waiting| is_read(&waiting.message)).count() as u32;
            let place = self.actor(*id).and_then(|replica| self.partition(replica.partition()));
            if let Some(place) = place.filter(|place| place.leader == *id && reads > 0) {
                *waiting.get_or_insert_with(place.id, || 0) += reads;
            }
        }
        waiting
    }

    /// How far each partition has recovered, that of the coordinator's ledger too.
    pub fn standings(&self) -> impl Iterator<Item = RecoveryStatus> {
        let ledger = self.admin.ledger().into_iter();
        let partitions = self.layout().iter().flat_map(|(_, partitions)| partitions.all());
        partitions.chain(ledger).map(|partition| self.standing(partition))
    }

    fn standing(&self, partition: &Partition) -> RecoveryStatus {
        let leader = self.actor(partition.leader);
        let leader = leader.filter(|leader| self.is_up(leader.id()) && leader.serves());
        let applied = partition.members.iter().map(|member| {
            let member = self.replica(member.replica).filter(|member| self.is_up(member.id()))?;
            (member.role() != RoleName::Log).then(|| member.applied())
        });
        // The least, or none if there is none for one of them.
        let applied: Option<Vec<SequenceNumber>> = applied.collect();
        RecoveryStatus {
            partition: partition.id,
            committed: leader.map(Replica::committed),
            applied: applied.and_then(|applied| applied.into_iter().min()),
        }
    }
}

fn is_read(message: &Message) -> bool {
    matches!(message, Message::Get { .. } | Message::Walk { .. })
}

/// What of the layout a table or one of its indexes is, and its partition key.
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
        let name = || name.to_owned();
        given.push((
            key_type,
            value.ok_or_else(|| LeaderLookupError::Key { name: name(), key_type })?,
        ));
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
