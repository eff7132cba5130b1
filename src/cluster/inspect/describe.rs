//! `db.cluster.describe()`: partitions, replicas and their log positions.

use super::{Inspector, zone_name};
use crate::cluster::message::{PartitionId, ReplicaId, SequenceNumber};
use crate::cluster::topology::{Partition, TableOrIndex};
use crate::replica::RoleName;
use serde::Serialize;

/// A snapshot of the topology.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Description {
    /// Milliseconds since the epoch.
    pub now: f64,
    /// All partitions: tables in creation order, each followed by its indexes.
    pub partitions: Vec<PartitionDescription>,
}

/// A partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PartitionDescription {
    /// Its id.
    pub id: PartitionId,
    /// The table.
    pub table: String,
    /// The GSI or vector index, if it belongs to one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<String>,
    /// Its first and last hash, as 16 hexadecimal digits each, since they exceed JavaScript's safe integers.
    pub hash_range: [String; 2],
    /// The leader, if there is one.
    pub leader: Option<ReplicaId>,
    /// The current or most recent ballot, starting at one.
    pub ballot: u32,
    /// Requests waiting for a leader.
    pub waiting: u32,
    /// Its replicas, in zone order.
    pub replicas: Vec<ReplicaDescription>,
}

/// A replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaDescription {
    /// Its id.
    pub id: ReplicaId,
    /// Its Availability Zone.
    pub zone: String,
    /// Its role.
    pub role: RoleName,
    /// True if it is a candidate in an election.
    pub is_candidate: bool,
    /// The last entry in its log.
    pub appended: SequenceNumber,
    /// The last entry that it knows to be committed.
    pub committed: SequenceNumber,
    /// The last entry that it has applied.
    pub applied: SequenceNumber,
}

impl Inspector<'_> {
    /// The current partitions and replicas.
    pub fn describe(&self) -> Description {
        let mut partitions = Vec::new();
        let waiting = self.blocked_requests();
        for (place, places) in self.admin.layout().iter() {
            let Some((table, index)) = self.names(place) else {
                continue;
            };
            for (partition, range) in places.ranges() {
                partitions.push(PartitionDescription {
                    id: partition.id,
                    table: table.clone(),
                    index: index.clone(),
                    hash_range: [range.start(), range.end()].map(|hash| format!("{:016x}", hash.0)),
                    leader: self.serving_leader(partition),
                    ballot: partition.ballot.round(),
                    waiting: waiting.get(&partition.id).copied().unwrap_or(0),
                    replicas: (partition.members.iter())
                        .filter_map(|member| self.describe_replica(member.replica))
                        .collect(),
                });
            }
        }
        Description {
            now: self.runtime.date().as_ms(),
            partitions,
        }
    }

    /// The table name and the index name, if any; `None` if either was deleted.
    pub(super) fn names(&self, place: TableOrIndex) -> Option<(String, Option<String>)> {
        let table = self.admin.table(place.table)?;
        let index = match place.index {
            None => None,
            Some(id) => {
                let index = table.fed_indexes().find(|index| index.id == id)?;
                Some(index.name.as_str().to_owned())
            }
        };
        Some((table.name.as_str().to_owned(), index))
    }

    /// A partition's leader, if it is up and serving.
    pub(super) fn serving_leader(&self, partition: &Partition) -> Option<ReplicaId> {
        let leader = self.replicas.get(partition.leader)?;
        (self.faults.is_up(partition.leader) && leader.serves()).then_some(partition.leader)
    }

    fn describe_replica(&self, id: ReplicaId) -> Option<ReplicaDescription> {
        let replica = self.replicas.materialized(id)?;
        Some(ReplicaDescription {
            id,
            zone: zone_name(replica.zone()),
            role: if self.faults.is_up(id) {
                replica.role()
            } else {
                RoleName::Down
            },
            is_candidate: self.faults.is_up(id) && replica.is_candidate(),
            appended: replica.appended(),
            committed: replica.committed(),
            applied: replica.applied(),
        })
    }
}
