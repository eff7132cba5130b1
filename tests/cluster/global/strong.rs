//! STRONG tables: what was acknowledged or read stays, whichever two regions are opened.

use super::world::{A, B, C, World, get, put};
use crate::door::network;
use snowglobe::cluster::Target;
use snowglobe::error::Error;
use snowglobe::request::Operation;
use snowglobe::time::{Span, Time};

#[test]
fn a_write_is_acknowledged_only_when_a_second_region_has_stored_it() {
    for make in [World::strong, World::witnessed] {
        let mut world = make();
        world.put(A, "a", 1);
        (world.sites[B].stores, world.sites[C].stores) = (false, false);
        let result = world.call(A, Operation::PutItem, &put("a", 2));
        assert!(matches!(result, Err(Error::InternalServerError)), "{result:?}");
        world.sites[C].stores = true;
        world.put(A, "a", 3);
        world.crash(&[B, C]);
        assert_eq!(world.get(B, "a"), Some(3));
    }
}

#[test]
fn a_read_shows_only_what_a_second_region_has_stored() {
    let mut world = World::strong();
    world.put(A, "a", 1);
    (world.sites[A].stores, world.sites[B].stores) = (false, false);
    let write = world.begin(A, Operation::PutItem, &put("a", 2));
    world.finish(A, write).unwrap();
    let result = world.call(C, Operation::GetItem, &get("a"));
    assert!(matches!(result, Err(Error::InternalServerError)), "{result:?}");
    world.sites[B].stores = true;
    assert_eq!(world.get(C, "a"), Some(2));
    world.crash(&[A, B]);
    assert_eq!(world.get(A, "a"), Some(2));
}

/// A has written 1, then B has written 2 without knowing of it. Neither write has reached another region.
fn with_two_unconfirmed_writes(mut world: World) -> World {
    world.latency = Span::from_ms(100);
    for (site, value) in [(A, 1), (B, 2)] {
        let write = world.begin(site, Operation::PutItem, &put("a", value));
        world.run();
        world.advance_ms(250);
        world.sites[site].is_cut = true;
        world.finish(site, write).unwrap_err();
    }
    world
}

#[test]
fn what_a_consistent_read_has_shown_stays() {
    let scan = r#"{"TableName":"Things","ConsistentRead":true}"#;
    let condition = put("a", 3).replace(
        r#""Item""#,
        r#""ConditionExpression":"attribute_not_exists(id)","Item""#,
    );
    for make in [World::strong, World::witnessed] {
        for (restarts, reading) in [false, true]
            .into_iter()
            .flat_map(|restarts| [0, 1, 2].map(|n| (restarts, n)))
        {
            let mut world = with_two_unconfirmed_writes(make());
            if restarts {
                // A virtual clock continues where the opened regions were: before the write of B.
                world.now = Time::from_whole_ms(world.now.whole_ms() - 3_800);
                world.crash(&[A, C]);
            } else {
                world.sites[A].is_cut = false;
            }
            match reading {
                0 => assert_eq!(world.get(A, "a"), Some(1)),
                1 => assert_eq!(world.ok(A, Operation::Scan, scan)["Items"][0]["v"]["N"], "1"),
                _ => drop(world.call(A, Operation::PutItem, &condition).unwrap_err()),
            }
            if restarts {
                world.crash(&[B, C]);
            } else {
                world.sites[B].is_cut = false;
            }
            assert_eq!(world.get(B, "a"), Some(1), "reading {reading}, restarts: {restarts}");
        }
    }
}

#[test]
fn an_acknowledged_write_wins_against_an_unconfirmed_one_with_a_later_time() {
    let mut world = with_two_unconfirmed_writes(World::strong());
    world.now = Time::from_whole_ms(world.now.whole_ms() - 60_000);
    world.crash(&[A, C]);
    world.put(C, "a", 3);
    world.crash(&[A, B, C]);
    assert_eq!([A, B, C].map(|site| world.get(site, "a")), [Some(3); 3]);
}

#[test]
fn reads_that_repair_one_row_at_the_same_time_both_succeed() {
    let mut world = World::strong();
    world.put(A, "a", 1);
    world.latency = Span::from_ms(100);
    world.crash(&[A, B, C]);
    let reads = [A, B, C].map(|site| (site, world.begin(site, Operation::GetItem, &get("a"))));
    for (site, read) in reads {
        assert_eq!(world.finish(site, read).unwrap()["Item"]["v"]["N"], "1");
    }
}

#[test]
fn the_first_write_after_an_opening_with_latency_has_a_quorum() {
    let mut world = World::strong();
    world.network = network([1.0, 20.0], 0.0, 0.0);
    world.crash(&[A, B, C]);
    world.put(A, "a", 1);
    world.crash(&[B, C]);
    assert_eq!(world.get(B, "a"), Some(1));
}

#[test]
fn a_write_that_is_in_flight_when_the_table_becomes_strong_stays() {
    for ms in (10..60).step_by(10) {
        let mut world = World::new();
        world.region(A).set_network([10.0, 10.0], 0.0, 0.0).unwrap();
        let updates = r#"[{"Create":{"RegionName":"eu-west-2"}},{"Create":{"RegionName":"eu-central-1"}}]"#;
        let request =
            format!(r#"{{"TableName":"Things","MultiRegionConsistency":"STRONG","ReplicaUpdates":{updates}}}"#);
        world.begin(A, Operation::UpdateTable, &request);
        world.advance_ms(ms);
        world.put(A, "a", 1);
        world.advance_ms(500);
        assert_eq!([A, B].map(|site| world.get(site, "a")), [Some(1); 2], "after {ms} ms");
    }
}

#[test]
fn a_write_that_times_out_during_a_failover_is_not_reported_as_a_success() {
    let mut world = World::strong();
    world.put(A, "a", 1);
    let region = world.region(A);
    let leader = region.describe().partitions[0].leader.unwrap();
    region.cluster_mut().kill(&Target::Replica(leader)).unwrap();
    let result = world.call(A, Operation::PutItem, &put("a", 2));
    assert!(matches!(result, Err(Error::InternalServerError)), "{result:?}");
    world.advance_ms(10_000);
    assert_eq!([A, B, C].map(|site| world.get(site, "a")), [Some(1); 3]);
}
