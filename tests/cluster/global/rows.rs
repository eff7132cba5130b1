//! The items of eventually consistent global tables.

use super::world::{A, B, C, World, put};
use crate::door::network;
use snowglobe::cluster::Target;
use snowglobe::request::Operation;
use snowglobe::time::{Span, Time};

/// More than a table keeps versions of in any case.
const MANY: u32 = 1_500;

fn put_many(world: &mut World, site: usize, prefix: &str) {
    for number in 0..MANY {
        world.begin(site, Operation::PutItem, &put(&format!("{prefix}{number}"), number));
        if number % 50 == 0 {
            world.advance_ms(5);
        }
    }
    world.advance_ms(50);
}

fn count(world: &mut World, site: usize) -> u64 {
    let page = world.ok(site, Operation::Scan, r#"{"TableName":"Things","Select":"COUNT"}"#);
    page["Count"].as_u64().unwrap()
}

fn set_clock_back(world: &mut World, ms: u64) {
    world.now = Time::from_whole_ms(world.now.whole_ms() - ms);
}

#[test]
fn opening_with_latency_keeps_replicas_and_versions() {
    let mut world = World::eventual();
    world.sites[B].is_cut = true;
    world.put(A, "a", 1);
    world.network = network([1.0, 20.0], 0.0, 0.0);
    world.crash(&[A, B, C]);
    assert_eq!(world.get(A, "a"), Some(1));
    world.advance_ms(500);
    assert_eq!((world.replicas(A), world.replicas(B)), (vec![B], vec![A]));
    assert_eq!(world.get(B, "a"), Some(1));
}

#[test]
fn versions_are_kept_until_every_region_has_stored_their_rows() {
    for failing in [A, B] {
        let mut world = World::eventual();
        world.sites[failing].stores = false;
        put_many(&mut world, A, "k");
        world.sites[1 - failing].owner.checkpoint(|_| {});
        world.crash(&[A, B, C]);
        assert_eq!([A, B].map(|site| count(&mut world, site)), [u64::from(MANY); 2]);
    }
}

#[test]
fn versions_are_kept_for_a_region_that_is_not_open() {
    let mut world = World::eventual();
    world.update_replica(A, "Create", C);
    world.crash(&[A, B]);
    put_many(&mut world, A, "k");
    world.sites[A].owner.checkpoint(|_| {});
    world.crash(&[A, B, C]);
    assert_eq!(count(&mut world, C), u64::from(MANY));
}

#[test]
fn versions_that_every_region_has_stored_are_forgotten() {
    let mut world = World::eventual();
    put_many(&mut world, A, "k");
    world.sites[A].owner.checkpoint(|_| {});
    world.latency = Span::from_ms(100);
    world.crash(&[A, B, C]);
    let sent = world.rows_in_flight(A);
    assert!(0 < sent && sent < 1_024, "{sent} rows are sent again");
}

#[test]
fn a_write_wins_against_what_it_replaces_after_the_clock_was_set_back() {
    for (writer, open) in [(A, &[A, B, C][..]), (B, &[A, B, C]), (A, &[A]), (B, &[B])] {
        let mut world = World::eventual();
        world.put(A, "a", 1);
        set_clock_back(&mut world, 5_000);
        world.crash(open);
        world.put(writer, "a", 2);
        world.crash(&[A, B, C]);
        assert_eq!(
            [A, B].map(|site| world.get(site, "a")),
            [Some(2); 2],
            "{writer} of {open:?}"
        );
    }
}

#[test]
fn that_also_holds_where_the_replaced_version_is_forgotten() {
    let mut world = World::eventual();
    world.put(A, "a", 1);
    set_clock_back(&mut world, 60_000);
    world.crash(&[A, B, C]);
    put_many(&mut world, A, "k");
    world.sites[A].owner.checkpoint(|_| {});
    world.crash(&[A]);
    world.put(A, "a", 2);
    world.crash(&[A, B, C]);
    assert_eq!([A, B].map(|site| world.get(site, "a")), [Some(2); 2]);
}

#[test]
fn a_received_row_is_stored_with_its_version() {
    for delay_ms in (0..80).step_by(10) {
        let mut world = World::eventual();
        world.network = network([10.0, 10.0], 0.0, 0.0);
        world.crash(&[A, B, C]);
        world.put(B, "a", 1);
        world.advance_ms(200);
        // Only B stores the write of A, or a part of what follows from it.
        world.sites[A].stores = false;
        world.begin(A, Operation::PutItem, &put("a", 2));
        world.advance_ms(30 + delay_ms);
        world.crash(&[A, B, C]);
        world.advance_ms(500);
        assert_eq!(world.get(A, "a"), world.get(B, "a"), "after {delay_ms} ms");
    }
}

#[test]
fn a_received_version_is_stored_also_if_its_item_is_there_already() {
    let mut world = World::eventual();
    world.update_replica(A, "Create", C);
    world.sites.iter_mut().for_each(|site| site.is_cut = true);
    world.put(B, "a", 1);
    world.put(C, "a", 2);
    world.sites[A].stores = false;
    world.put(A, "a", 1);
    (world.sites[A].is_cut, world.sites[B].is_cut) = (false, false);
    world.run();
    world.crash(&[A, B, C]);
    assert_eq!([A, B, C].map(|site| world.get(site, "a")), [Some(1); 3]);
}

#[test]
fn a_local_write_that_waits_for_a_leader_wins_against_an_earlier_remote_one() {
    let mut world = World::eventual();
    world.latency = Span::from_ms(2_000);
    world.put(A, "a", 1);
    world.advance_ms(1_000);
    let cluster = world.region(B).cluster_mut();
    let table = cluster.catalog().get("Things").unwrap().id;
    let partitions = cluster.layout().get(snowglobe::cluster::TableOrIndex::table(table));
    let leader = partitions.unwrap().all()[0].leader;
    cluster.kill(&Target::Replica(leader)).unwrap();
    let begun = world.now;
    world.put(B, "a", 2);
    assert!(
        world.now.since(begun) > Span::from_ms(1_000),
        "the other write has arrived meanwhile"
    );
    world.advance_ms(4_000);
    assert_eq!([A, B].map(|site| world.get(site, "a")), [Some(2); 2]);
    assert_eq!(world.lost, 1);
}

#[test]
fn a_local_delete_right_behind_a_received_item_wins() {
    let mut world = World::eventual();
    world.region(B).set_network([1.0, 1.0], 0.0, 0.0).unwrap();
    world.put(A, "a", 1);
    let delete = r#"{"TableName":"Things","Key":{"id":{"S":"a"}},"ReturnValues":"ALL_OLD"}"#;
    assert_eq!(world.ok(B, Operation::DeleteItem, delete)["Attributes"]["v"]["N"], "1");
    world.advance_ms(2_000);
    assert_eq!([A, B].map(|site| world.get(site, "a")), [None; 2]);
}

const DELETE: &str = r#"{"TableName":"Things","Key":{"id":{"S":"a"}}}"#;

#[test]
fn an_item_that_is_created_and_deleted_at_once_leaves_a_tombstone() {
    let mut world = World::eventual();
    world.latency = Span::from_ms(100);
    world.put(A, "a", 1);
    world.advance_ms(10);
    world.begin(B, Operation::PutItem, &put("a", 2));
    world.begin(B, Operation::DeleteItem, DELETE);
    world.advance_ms(1_000);
    assert_eq!([A, B].map(|site| world.get(site, "a")), [None; 2]);
}

#[test]
fn a_received_write_that_commits_after_its_timeout_is_not_taken_for_a_local_one() {
    for later in [Some(2), None] {
        let mut world = World::eventual();
        let partition = world.region(B).describe().partitions.remove(0);
        let followers = partition
            .replicas
            .iter()
            .filter(|replica| Some(replica.id) != partition.leader);
        for follower in followers {
            world
                .region(B)
                .cluster_mut()
                .kill(&Target::Replica(follower.id))
                .unwrap();
        }
        world.put(A, "a", 1);
        match later {
            Some(value) => world.put(A, "a", value),
            None => drop(world.ok(A, Operation::DeleteItem, DELETE)),
        }
        world.advance_ms(30_000);
        world.region(B).cluster_mut().restart(&Target::All).unwrap();
        world.advance_ms(30_000);
        assert_eq!([A, B].map(|site| world.get(site, "a")), [later; 2]);
    }
}
