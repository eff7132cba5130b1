//! Describes the cluster for callers: partitions, replicas, and how far each log is.

use super::events::zone_name;
use crate::cluster::Cluster;
use crate::cluster::message::{PartitionId, ReplicaId, SequenceNumber};
use crate::cluster::topology::{Partition, TableOrIndex};
use crate::replica::RoleName;
use serde::Serialize;

/// The cluster at a moment.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Description {
    /// The moment, in milliseconds since the epoch.
    pub now: f64,
    /// Every partition, tables in the order they were made, their indexes behind them.
    pub partitions: Vec<PartitionDescription>,
}

/// A partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PartitionDescription {
    /// Identifies it.
    pub id: PartitionId,
    /// The table.
    pub table: String,
    /// The global index or vector index, if it is a part of one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<String>,
    /// The first and the last hash it owns, as 16 hexadecimal digits each: JavaScript's numbers cannot hold them.
    pub hash_range: [String; 2],
    /// The replica that leads; none while nobody does.
    pub leader: Option<ReplicaId>,
    /// Which leadership it is, or was last, counted from one.
    pub ballot: u32,
    /// Requests that wait for a leader.
    pub waiting: u32,
    /// Its replicas, in the order of their zones.
    pub replicas: Vec<ReplicaDescription>,
}

/// A replica. The last three members are sequence numbers in the partition's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaDescription {
    /// Identifies it.
    pub id: ReplicaId,
    /// The zone it is in.
    pub zone: String,
    /// What it does for the partition.
    pub role: RoleName,
    /// True if it asks the others for their votes.
    pub is_candidate: bool,
    /// The newest entry of its log.
    pub appended: SequenceNumber,
    /// The newest entry it knows to be committed.
    pub committed: SequenceNumber,
    /// The newest entry it has applied.
    pub applied: SequenceNumber,
}

impl Cluster {
    /// What the cluster looks like now.
    pub fn describe(&self) -> Description {
        let mut partitions = Vec::new();
        let waiting = self.waiting();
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
            now: self.now().as_ms(),
            partitions,
        }
    }

    /// Names of a table, and of an index where the place is one; none once they are gone.
    pub(in crate::cluster) fn names(&self, place: TableOrIndex) -> Option<(String, Option<String>)> {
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

    /// The leader of a partition, if it is up and serves.
    pub(in crate::cluster) fn serving_leader(&self, partition: &Partition) -> Option<ReplicaId> {
        let leader = self.actor(partition.leader)?;
        (self.is_up(partition.leader) && leader.serves()).then_some(partition.leader)
    }

    fn describe_replica(&self, id: ReplicaId) -> Option<ReplicaDescription> {
        let replica = self.replica(id)?;
        Some(ReplicaDescription {
            id,
            zone: zone_name(replica.zone()),
            role: if self.is_up(id) { replica.role() } else { RoleName::Down },
            is_candidate: self.is_up(id) && replica.is_candidate(),
            appended: replica.appended(),
            committed: replica.committed(),
            applied: replica.applied(),
        })
    }
}
