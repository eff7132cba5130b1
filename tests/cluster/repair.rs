//! Partitions that heal: lost replicas are replaced, and nothing is lost with them.

use super::door::{Door, INDEXED_TABLE, TABLE, get_body, network, put_body};
use snowglobe::cluster::{Network, PartitionDescription, ReplicaId, Target};
use snowglobe::replica::RoleName;
use snowglobe::request::Operation;
use snowglobe::time::Span;

fn region() -> Door {
    let mut door = Door::on(Network::default());
    door.ok(Operation::CreateTable, TABLE);
    door
}

fn partition(door: &Door) -> PartitionDescription {
    door.region.describe().partitions.remove(0)
}

fn roles(door: &Door) -> Vec<RoleName> {
    let mut roles: Vec<_> = partition(door).replicas.iter().map(|replica| replica.role).collect();
    roles.sort_by_key(|role| *role as u8);
    roles
}

fn follower(door: &Door) -> ReplicaId {
    let replicas = partition(door).replicas;
    replicas
        .iter()
        .find(|replica| replica.role == RoleName::Follower)
        .unwrap()
        .id
}

fn leader(door: &Door) -> ReplicaId {
    partition(door).leader.unwrap()
}

fn kill(door: &mut Door, id: ReplicaId) {
    door.region.cluster_mut().kill(&Target::Replica(id)).unwrap();
}

/// Lets so many seconds pass, one by one.
fn wait(door: &mut Door, seconds: u64) {
    for _ in 0..seconds * 2 {
        door.advance_ms(500);
    }
}

/// Every item is there, whichever replica is asked.
fn all_there(door: &mut Door, count: u32) {
    for number in 0..count {
        for consistent in [true, false, false, false] {
            let answer = door.ok(Operation::GetItem, &get_body(number, consistent));
            assert!(answer.get("Item").is_some(), "item {number}, consistent {consistent}");
        }
    }
}

#[test]
fn a_dead_replica_is_replaced_by_its_log_first_and_by_its_rows_later() {
    use RoleName::{Follower, Leader, Log};
    let mut door = region();
    for number in 0..50 {
        door.put(number, "red");
    }
    let dead = follower(&door);
    kill(&mut door, dead);
    door.put(50, "red");
    wait(&mut door, 15);
    assert_eq!(roles(&door), [Leader, Follower, Log]);
    assert!(partition(&door).replicas.iter().all(|replica| replica.id != dead));
    door.put(51, "red");
    wait(&mut door, 25);
    assert_eq!(roles(&door), [Leader, Follower, Follower]);
    assert_eq!(door.region.next_deadline(), None, "the partition is well");
    door.region
        .cluster_mut()
        .restart(&Target::Replica(dead))
        .expect("it is known");
    assert_eq!(door.region.next_deadline(), None, "and nothing is left of it");
    all_there(&mut door, 52);
}

#[test]
fn kill_after_kill_with_time_to_recover_loses_nothing() {
    let mut door = region();
    let mut count = 0;
    for round in 0..12 {
        for _ in 0..10 {
            door.put(count, "red");
            count += 1;
        }
        let victim = if round % 3 == 2 { follower(&door) } else { leader(&door) };
        kill(&mut door, victim);
        door.put(count, "red");
        count += 1;
        wait(&mut door, 45);
        assert_eq!(door.region.next_deadline(), None, "round {round}");
    }
    all_there(&mut door, count);
}

#[test]
fn a_lost_zone_stops_nothing_and_comes_back() {
    use RoleName::{Follower, Leader, Log};
    for zone in 0..3 {
        let mut door = region();
        door.put(0, "red");
        door.region.cluster_mut().lose_zone(zone).unwrap();
        door.put(1, "red");
        wait(&mut door, 60);
        assert_eq!(
            roles(&door),
            [Leader, Follower, Log],
            "it is made up for by a log replica only"
        );
        let name = char::from(b'a' + zone).to_string();
        assert!(partition(&door).replicas.iter().all(|replica| replica.zone != name));
        door.put(2, "red");
        door.region.cluster_mut().restart(&Target::Zone(zone)).unwrap();
        wait(&mut door, 60);
        assert_eq!(roles(&door), [Leader, Follower, Follower]);
        assert!(partition(&door).replicas.iter().any(|replica| replica.zone == name));
        assert_eq!(door.region.next_deadline(), None);
        all_there(&mut door, 3);
    }
}

#[test]
fn a_damaged_disk_is_not_trusted_again() {
    let mut door = region();
    door.put(0, "red");
    let damaged = leader(&door);
    door.region.cluster_mut().corrupt(damaged).unwrap();
    door.put(1, "red");
    assert_eq!(leader(&door), damaged, "nobody has noticed");
    wait(&mut door, 12);
    door.put(2, "red");
    assert_ne!(leader(&door), damaged);
    wait(&mut door, 60);
    assert!(partition(&door).replicas.iter().all(|replica| replica.id != damaged));
    assert_eq!(door.region.next_deadline(), None);
    all_there(&mut door, 3);
}

#[test]
fn with_two_replicas_lost_a_partition_is_unavailable_and_never_wrong() {
    let mut door = region();
    door.put(0, "red");
    let (first, second) = (leader(&door), follower(&door));
    kill(&mut door, first);
    kill(&mut door, second);
    let begun = door.now;
    let refused = door.call(Operation::PutItem, &put_body(1, "red")).unwrap_err();
    assert_eq!(refused.name(), "ServiceUnavailable");
    assert!(door.now.since(begun) >= Span::from_ms(10_000));
    let refused = door.call(Operation::GetItem, &get_body(0, true)).unwrap_err();
    assert_eq!(refused.name(), "ServiceUnavailable");
    let answer = door.ok(Operation::GetItem, &get_body(0, false));
    assert!(
        answer.get("Item").is_some(),
        "eventually consistent reads go on at the last one"
    );
    door.region.cluster_mut().restart(&Target::Replica(second)).unwrap();
    door.put(2, "red");
    wait(&mut door, 60);
    assert_eq!(door.region.next_deadline(), None);
    assert!(door.ok(Operation::GetItem, &get_body(1, true)).get("Item").is_none());
    assert!(door.ok(Operation::GetItem, &get_body(2, true)).get("Item").is_some());
}

#[test]
fn a_table_goes_with_its_dead_leader() {
    let mut door = region();
    door.ok(
        Operation::UpdateTable,
        r#"{"TableName":"Things","StreamSpecification":{"StreamEnabled":true,"StreamViewType":"KEYS_ONLY"}}"#,
    );
    door.put(0, "red");
    let dead = leader(&door);
    kill(&mut door, dead);
    door.ok(Operation::DeleteTable, r#"{"TableName":"Things"}"#);
    assert!(!door.region.cluster().has_active_partitions());
    let shard_chains = door.region.cluster().shard_chains();
    let records: usize = shard_chains
        .map(|shard_chain| shard_chain.history().records.len())
        .sum();
    assert_eq!(records, 1);
    assert!(
        door.region
            .cluster()
            .shard_chains()
            .all(|shard_chain| !shard_chain.history().is_open())
    );
}

/// Lets what is due next happen.
fn step(door: &mut Door) {
    door.now = door.region.next_deadline().expect("something is going on");
    door.region.step(door.now);
}

#[test]
fn late_news_of_a_former_leader_dismisses_nobody() {
    let mut door = Door::on(network([1.0, 1.0], 0.0, 0.0));
    door.ok(Operation::CreateTable, TABLE);
    door.settle();
    let (former, dead) = (leader(&door), follower(&door));
    let newest = |door: &Door| {
        let ids = (0..).map(ReplicaId);
        let cluster = door.region.cluster();
        ids.take_while(|id| cluster.replica(*id).is_some()).last().unwrap()
    };
    kill(&mut door, dead);
    let before = newest(&door);
    while newest(&door) == before {
        step(&mut door);
    }
    let come = newest(&door);
    let of = |door: &Door, id| door.region.cluster().replica(id).unwrap().into_owned();
    let placed = of(&door, former).committed();
    let next = partition(&door).replicas;
    let up = |id| id != former && id != dead;
    let next = next.iter().map(|replica| replica.id).find(|id| up(*id)).unwrap();
    while of(&door, next).appended() == placed {
        step(&mut door);
    }
    // The leader's news that the new one is counted takes long. Nothing else that it says meanwhile arrives.
    let slow = Target::Replica(former);
    let cluster = door.region.cluster_mut();
    cluster.slow(&slow, Span::from_ms(20_000)).unwrap();
    let others = [Target::Replica(next), Target::Replica(come)];
    cluster.cut(std::slice::from_ref(&slow), &others, true).unwrap();
    while of(&door, former).committed() == placed {
        step(&mut door);
    }
    door.region.cluster_mut().heal();
    door.region.cluster_mut().promote(next).unwrap();
    wait(&mut door, 2);
    assert_eq!(leader(&door), next);
    kill(&mut door, come);
    wait(&mut door, 90);
    assert_eq!(roles(&door), [RoleName::Leader, RoleName::Follower, RoleName::Follower]);
    assert_eq!(door.region.next_deadline(), None);
}

#[test]
fn a_batch_gives_back_what_an_unavailable_partition_should_have_written() {
    let mut door = region();
    door.ok(Operation::CreateTable, &TABLE.replace("Things", "Others"));
    let lost = door.region.describe().partitions.remove(1);
    for replica in &lost.replicas[..2] {
        kill(&mut door, replica.id);
    }
    let write = r#"[{"PutRequest":{"Item":{"pk":{"S":"p1"},"sk":{"N":"1"}}}}]"#;
    let body = format!(r#"{{"RequestItems":{{"Things":{write},"Others":{write}}}}}"#);
    let answer = door.ok(Operation::BatchWriteItem, &body);
    let unprocessed = answer["UnprocessedItems"].as_object().unwrap();
    assert_eq!(unprocessed.keys().collect::<Vec<_>>(), ["Others"]);
    assert!(door.ok(Operation::GetItem, &get_body(1, true)).get("Item").is_some());
}

#[test]
fn nothing_new_is_up_in_a_lost_zone() {
    let mut door = region();
    for number in 0..10 {
        door.put(number, "red");
    }
    for zone in 0..3 {
        door.region.cluster_mut().lose_zone(zone).unwrap();
        // One table is new, and one has new partitions.
        let table = TABLE.replace("Things", &format!("Others{zone}"));
        door.ok(Operation::CreateTable, &table);
        let split = partition(&door).id;
        door.region.cluster_mut().split(split).expect("there are ten keys");
        door.put(10 + u32::from(zone), "red");
        let name = char::from(b'a' + zone).to_string();
        let check = |door: &Door, is_repaired: bool| {
            for partition in door.region.describe().partitions {
                let lost = partition.replicas.iter().filter(|replica| replica.zone == name);
                let down = lost.filter(|replica| replica.role == RoleName::Down).count();
                let there = partition.replicas.iter().filter(|replica| replica.zone == name).count();
                assert_eq!(down, there, "zone {name} of {}", partition.table);
                assert!(partition.replicas.len() == 3 && (!is_repaired || there == 0));
            }
        };
        check(&door, false);
        wait(&mut door, 60);
        check(&door, true);
        door.region.cluster_mut().restart(&Target::Zone(zone)).unwrap();
        wait(&mut door, 90);
        assert_eq!(door.region.next_deadline(), None);
        all_there(&mut door, 11 + u32::from(zone));
    }
}

#[test]
fn a_replica_that_was_made_for_a_closed_partition_goes_with_it() {
    let mut door = Door::on(Network::default());
    door.ok(Operation::CreateTable, INDEXED_TABLE);
    for number in 0..10 {
        door.put(number, "red");
    }
    // The index takes nothing in, so the log of the table's partition is still read when that has been split.
    let index = door.region.describe().partitions.remove(1);
    for replica in &index.replicas[..2] {
        kill(&mut door, replica.id);
    }
    door.put(10, "red");
    let dead = follower(&door);
    kill(&mut door, dead);
    let whole = partition(&door).id;
    door.region.cluster_mut().split(whole).unwrap();
    wait(&mut door, 15);
    door.region.cluster_mut().restart(&Target::All).unwrap();
    wait(&mut door, 60);
    assert_eq!(door.region.next_deadline(), None);
    assert_eq!(door.scan_count(Some("global")), 11);
    door.region.cluster_mut().pause(&Target::All).unwrap();
    door.region.cluster_mut().resume_replicas(&Target::All).unwrap();
    wait(&mut door, 10);
    assert_eq!(
        door.region.next_deadline(),
        None,
        "nobody is left who belongs to no partition"
    );
}
