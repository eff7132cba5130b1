//! Carries out a plan on a cluster, and mends everything in the end.

use super::plan::{Blow, NETWORKS, Whom};
use crate::cluster::{Cluster, Network, PartitionId, ReplicaId, SplitError, TableOrIndex, Target, UnknownTarget};
use crate::time::Span;

/// The networks that a plan can change to.
pub(super) fn network(number: u32) -> Network {
    let of = |latency_ms, loss, reorder| Network::new(latency_ms, loss, reorder).unwrap_or_default();
    match number % NETWORKS {
        0 => Network::default(),
        1 => of([1.0, 30.0], 0.0, 0.0),
        2 => of([0.5, 20.0], 0.0, 0.3),
        3 => of([0.0, 40.0], 0.15, 0.3),
        // Slow enough for longer heartbeats.
        _ => of([50.0, 300.0], 0.0, 0.0),
    }
}

/// The members of the partition that a request was about, its leader first.
fn members(cluster: &Cluster, partition: PartitionId) -> Vec<ReplicaId> {
    let Some(place) = cluster.partition(partition) else {
        return Vec::new();
    };
    let others = place.replicas.iter().filter(|id| **id != place.leader);
    std::iter::once(place.leader).chain(others.copied()).collect()
}

fn struck(cluster: &Cluster, about: PartitionId, whom: Whom) -> Vec<Target> {
    let one = |at: usize| members(cluster, about).get(at).copied().into_iter().collect();
    let ids: Vec<ReplicaId> = match whom {
        Whom::Leader => one(0),
        Whom::Follower => one(1),
        Whom::Other => one(2),
        Whom::Partition => members(cluster, about),
        Whom::Index => {
            let mut indexes = cluster.layout().iter().filter(|(place, _)| place.index.is_some());
            let partitions = indexes.next().map_or(&[][..], |(_, partitions)| partitions.all());
            let at = about.0 as usize % partitions.len().max(1);
            partitions
                .get(at)
                .map(|partition| partition.leader)
                .into_iter()
                .collect()
        }
        Whom::Ledger => {
            let ledger = cluster.ledger().map(|ledger| ledger.leader);
            ledger.into_iter().collect()
        }
        Whom::Zone(zone) => return vec![Target::Zone(zone)],
    };
    ids.into_iter().map(Target::Replica).collect()
}

/// The others of the partition that a replica is in.
fn others(cluster: &Cluster, target: &Target) -> Vec<Target> {
    let id = match target {
        Target::Replica(id) => id,
        Target::Zone(zone) => return vec![Target::Zone((zone + 1) % 3), Target::Zone((zone + 2) % 3)],
        Target::Coordinator | Target::All => return Vec::new(),
    };
    let partition = cluster.replica(*id).map(|replica| replica.partition());
    let members = partition.map_or(Vec::new(), |partition| members(cluster, partition));
    let others = members.into_iter().filter(|member| member != id);
    others.map(Target::Replica).collect()
}

/// Strikes. What is not there cannot be struck, which is no fault. Returns how long to wait.
pub(super) fn strike(cluster: &mut Cluster, about: PartitionId, blow: Blow) -> Span {
    let wait = match blow {
        Blow::Wait(ms) => Span::from_ms(u64::from(ms)),
        _ => Span::ZERO,
    };
    let struck = match blow {
        Blow::Kill(whom)
        | Blow::Pause(whom)
        | Blow::Cut(whom)
        | Blow::CutFrom(whom)
        | Blow::CutTo(whom)
        | Blow::Slow(whom, _)
        | Blow::Skew(whom, _)
        | Blow::Corrupt(whom)
        | Blow::Promote(whom) => struck(cluster, about, whom),
        Blow::Restart | Blow::Resume => vec![Target::All],
        Blow::Heal => {
            cluster.heal();
            return wait;
        }
        Blow::LoseZone(zone) => {
            let _: Result<(), UnknownTarget> = cluster.lose_zone(zone);
            return wait;
        }
        Blow::Split => {
            // One whose rows all have one hash stays whole.
            let _: Result<(), SplitError> = cluster.split(about);
            return wait;
        }
        Blow::LoseCoordinator => {
            cluster.lose_coordinator();
            return wait;
        }
        Blow::Network(number) => {
            cluster.set_network(network(number));
            return wait;
        }
        Blow::Wait(_) => return wait,
    };
    for target in struck {
        // Whoever is not there is not struck.
        let _: Result<(), UnknownTarget> = strike_one(cluster, &target, blow);
    }
    wait
}

fn strike_one(cluster: &mut Cluster, target: &Target, blow: Blow) -> Result<(), UnknownTarget> {
    match blow {
        Blow::Kill(_) => cluster.kill(target),
        Blow::Restart => cluster.restart(target),
        Blow::Pause(_) => cluster.pause(target),
        Blow::Resume => cluster.resume_replicas(target),
        Blow::Cut(_) | Blow::CutFrom(_) | Blow::CutTo(_) => {
            let own = [target.clone()];
            let others = others(cluster, target);
            match blow {
                Blow::CutTo(_) => cluster.cut(&others, &own, true),
                _ => cluster.cut(&own, &others, matches!(blow, Blow::CutFrom(_))),
            }
        }
        Blow::Slow(_, ms) => cluster.slow(target, Span::from_ms(u64::from(ms))),
        Blow::Skew(_, sixteenths) => {
            let most = cluster.skew_max().micros() as i64;
            cluster.skew_clock(target, most * i64::from(sixteenths.clamp(-16, 16)) / 16)
        }
        Blow::Promote(_) | Blow::Corrupt(_) => match (target, blow) {
            (Target::Replica(id), Blow::Promote(_)) => cluster.promote(*id),
            (Target::Replica(id), _) => cluster.corrupt(*id),
            _ => Err(UnknownTarget),
        },
        Blow::Heal | Blow::LoseZone(_) | Blow::Split | Blow::LoseCoordinator | Blow::Network(_) | Blow::Wait(_) => {
            Ok(())
        }
    }
}

/// Everything is as it should be again.
pub(super) fn mend(cluster: &mut Cluster, network: Network) {
    cluster.set_network(network);
    cluster.heal();
    for blow in [Blow::Resume, Blow::Restart] {
        strike(cluster, PartitionId(0), blow);
    }
}

/// The partition that owns the row of a request.
pub(super) fn partition_of(
    cluster: &Cluster,
    table: &crate::table::Table,
    key: &crate::table::RowKey,
) -> Option<PartitionId> {
    let partitions = cluster.layout().get(TableOrIndex::table(table.id))?;
    Some(partitions.owner(key.hash)?.id)
}
