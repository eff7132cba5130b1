//! Leaders that die, and what their callers see of it: nothing but a wait.

use super::door::{Door, TABLE, get_body, network, put_body};
use snowglobe::cluster::{Network, Partition, ReplicaId, TableOrIndex, Target};
use snowglobe::executor::Response;
use snowglobe::request::Operation;
use snowglobe::time::Span;

/// Longer than any election takes.
const PATIENCE: Span = Span::from_ms(30_000);

fn partition(door: &Door) -> Partition {
    let cluster = door.region.cluster();
    let table = cluster.catalog().usable("Things").unwrap();
    cluster.layout().get(TableOrIndex::table(table.id)).unwrap().all()[0].clone()
}

fn kill(door: &mut Door, id: ReplicaId) {
    door.region.cluster_mut().kill(&Target::Replica(id)).unwrap();
}

fn recover(door: &mut Door) {
    door.region.cluster_mut().restart(&Target::All).unwrap();
    door.region.cluster_mut().heal();
    let end = door.now + PATIENCE;
    while door.region.cluster().has_active_partitions() {
        door.now = door.region.next_deadline().expect("a watched partition has timers");
        assert!(door.now < end, "the cluster comes to rest");
        door.region.step(door.now);
    }
}

#[test]
fn a_put_that_meets_a_dead_leader_waits_for_the_next_one() {
    let mut door = Door::on(Network::default());
    door.ok(Operation::CreateTable, TABLE);
    door.put(1, "red");
    let before = partition(&door);
    kill(&mut door, before.leader);
    let killed = door.now;
    door.put(2, "blue");
    let waited = door.now.since(killed);
    assert!(waited > Span::ZERO && waited < Span::from_ms(6_000), "{waited:?}");
    let after = partition(&door);
    assert!(after.leader != before.leader && after.ballot > before.ballot);
    for number in [1, 2] {
        let answer = door.ok(Operation::GetItem, &get_body(number, true));
        assert!(answer.get("Item").is_some(), "what was acknowledged is there");
    }
    recover(&mut door);
    assert_eq!(door.region.next_deadline(), None, "a partition that is well is quiet");
    for number in [1, 2] {
        for _ in 0..6 {
            let answer = door.ok(Operation::GetItem, &get_body(number, false));
            assert!(answer.get("Item").is_some(), "every replica has everything");
        }
    }
}

/// A condition that holds once: a write that is judged twice would be refused.
fn put_once(number: u32) -> String {
    put_body(number, "red").replacen('{', r#"{"ConditionExpression":"attribute_not_exists(pk)","#, 1)
}

#[test]
fn a_leader_that_dies_at_any_moment_of_a_write_has_it_judged_once() {
    let mut moments = 0;
    for steps in 0..40 {
        let mut door = Door::on(network([1.0, 5.0], 0.0, 0.0));
        door.ok(Operation::CreateTable, TABLE);
        door.settle();
        let Response::Pending(_) = door.begin(Operation::PutItem, &put_once(1)) else {
            panic!("the network takes time");
        };
        if !door.step(steps) {
            break;
        }
        moments += 1;
        let leader = partition(&door).leader;
        kill(&mut door, leader);
        let end = door.now + PATIENCE;
        let result = loop {
            if let Some((_, result)) = door.region.next_completion() {
                break result;
            }
            door.now = door.region.next_deadline().expect("somebody waits");
            assert!(door.now < end, "after {steps} steps the put was never answered");
            door.region.step(door.now);
        };
        assert!(result.is_ok(), "after {steps} steps: {result:?}");
        assert!(
            door.call(Operation::PutItem, &put_once(1)).is_err(),
            "the item is there"
        );
        recover(&mut door);
    }
    assert!(moments > 5, "{moments} moments");
}

#[test]
fn a_leader_that_is_heard_but_hears_nobody_is_followed_by_another() {
    let mut door = Door::on(Network::default());
    door.ok(Operation::CreateTable, TABLE);
    let before = partition(&door);
    let deaf = Target::Replica(before.leader);
    let members = before.members.iter().map(|member| member.replica);
    let others: Vec<Target> = members.filter(|id| *id != before.leader).map(Target::Replica).collect();
    door.region.cluster_mut().cut(&others, &[deaf], true).unwrap();
    door.put(1, "red");
    assert!(partition(&door).leader != before.leader);
    recover(&mut door);
}

fn transaction(number: u32) -> String {
    format!(r#"{{"TransactItems":[{{"Put":{}}}]}}"#, put_body(number, "red"))
}

#[test]
fn transactions_that_meet_a_paused_leader_keep_their_order() {
    // In the zone, the leader of the coordinator's ledger is paused, too.
    for (resumed_after, is_zone) in (100..3_000).step_by(100).flat_map(|ms| [(ms, false), (ms, true)]) {
        let mut door = Door::on(Network::default());
        door.ok(Operation::CreateTable, TABLE);
        door.ok(Operation::TransactWriteItems, &transaction(0));
        let leader = partition(&door).leader;
        let zone = door.region.cluster().replica(leader).unwrap().zone();
        let leader = if is_zone {
            Target::Zone(zone)
        } else {
            Target::Replica(leader)
        };
        door.region.cluster_mut().pause(&leader).unwrap();
        let mut open = 0;
        for number in 1..=resumed_after / 100 {
            let Response::Pending(_) = door.begin(Operation::TransactWriteItems, &transaction(number)) else {
                panic!("nobody prepares it");
            };
            open += 1;
            door.advance_ms(100);
        }
        door.region.cluster_mut().resume_replicas(&leader).unwrap();
        let end = door.now + PATIENCE;
        while open > 0 {
            while let Some((_, result)) = door.region.next_completion() {
                assert!(result.is_ok(), "resumed after {resumed_after} ms: {result:?}");
                open -= 1;
            }
            door.advance_ms(100);
            assert!(door.now < end, "every transaction is answered");
        }
    }
}

#[test]
fn the_timer_of_a_pause_may_outlast_it() {
    let mut door = Door::on(Network::default());
    door.ok(Operation::CreateTable, TABLE);
    let leader = Target::Replica(partition(&door).leader);
    door.now = door.now + Span::from_ms(1_400);
    door.region.step(door.now);
    door.region.cluster_mut().pause(&leader).unwrap();
    let Response::Pending(_) = door.begin(Operation::PutItem, &put_body(1, "red")) else {
        panic!("a paused leader does not answer");
    };
    door.region.cluster_mut().resume_replicas(&leader).unwrap();
    // The next heartbeat brings the partition to rest, before the request would have been given back.
    recover(&mut door);
    door.settle();
    assert!(door.region.next_completion().is_some_and(|(_, result)| result.is_ok()));
}

/// Refuses a put at a leader that is lost while its answer is on the way for so long. Meanwhile somebody deletes the item, and the next leader
/// is asked for both. Returns when the put was answered, and with what.
fn refuse_late(by: Span) -> (Door, Span, bool) {
    let mut door = Door::on(network([1.0, 1.0], 0.0, 0.0));
    door.ok(Operation::CreateTable, TABLE);
    door.put(1, "red");
    door.settle();
    let leader = Target::Replica(partition(&door).leader);
    let start = door.now;
    let pass = |door: &mut Door, micros| {
        door.now = start + Span::from_micros(micros);
        door.region.step(door.now);
    };
    // The deletion takes the place of a request that was there before the put: so it is sent again first.
    door.begin(Operation::GetItem, &get_body(1, true));
    pass(&mut door, 1_500);
    let Response::Pending(put) = door.begin(Operation::PutItem, &put_once(1)) else {
        panic!("the network takes time");
    };
    pass(&mut door, 2_100);
    door.region.cluster_mut().slow(&leader, by).unwrap();
    let delete = r#"{"TableName":"Things","Key":{"pk":{"S":"p1"},"sk":{"N":"1"}}}"#;
    door.begin(Operation::DeleteItem, delete);
    loop {
        while let Some((answered, result)) = door.region.next_completion() {
            if answered == put {
                let took = door.now.since(start);
                return (door, took, result.is_ok());
            }
        }
        door.now = door.region.next_deadline().expect("somebody waits");
        door.region.step(door.now);
    }
}

#[test]
fn a_lost_leaders_refusal_is_not_taken_for_the_next_ones_answer() {
    let (_, took, is_done) = refuse_late(Span::from_ms(20_000));
    assert!(is_done, "the next leader finds no item");
    // The refusal arrives while the next leader carries the put out.
    for earlier in (500..4_000).step_by(500) {
        let (mut door, _, is_done) = refuse_late(Span::from_micros(took.micros() - 3_500 - earlier));
        recover(&mut door);
        let answer = door.ok(Operation::GetItem, &get_body(1, true));
        assert_eq!(answer.get("Item").is_some(), is_done, "{earlier} microseconds earlier");
    }
}

#[test]
fn a_slow_network_allows_clocks_no_more() {
    let mut door = Door::on(Network::default());
    let quick = door.region.cluster().skew_max();
    door.region.set_network([1_000.0, 1_000.0], 0.0, 0.0).unwrap();
    // The network may be quick again before the clocks are right.
    assert_eq!(door.region.cluster().skew_max(), quick);
}
