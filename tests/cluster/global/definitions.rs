//! Replicas and shared settings, where one region has stored a change and another has not.

use super::world::{A, B, C, TABLE, World};
use snowglobe::error::Error;
use snowglobe::request::Operation;
use snowglobe::time::Span;

const ADD_INDEX: &str = r#""AttributeDefinitions":[{"AttributeName":"v","AttributeType":"N"}],
    "GlobalSecondaryIndexUpdates":[{"Create":{"IndexName":"byValue","Projection":{"ProjectionType":"ALL"},
    "KeySchema":[{"AttributeName":"v","KeyType":"HASH"}]}}]"#;
const DELETE_INDEX: &str = r#""GlobalSecondaryIndexUpdates":[{"Delete":{"IndexName":"byValue"}}]"#;

fn has_index(world: &mut World, site: usize) -> bool {
    world.describe(site)["GlobalSecondaryIndexes"].is_array()
}

#[test]
fn a_shared_change_is_in_all_regions_or_in_none_after_a_crash() {
    for (failing, expected) in [(B, true), (A, false)] {
        let mut world = World::eventual();
        world.sites[failing].stores = false;
        world.update(A, ADD_INDEX);
        world.crash(&[A, B, C]);
        assert_eq!([A, B].map(|site| has_index(&mut world, site)), [expected; 2]);
    }
}

#[test]
fn that_also_holds_at_each_moment_of_a_change_with_latency() {
    for ms in (0..80).step_by(10) {
        let mut world = World::eventual();
        for site in [A, B] {
            world.region(site).set_network([10.0, 10.0], 0.0, 0.0).unwrap();
        }
        world.begin(
            A,
            Operation::UpdateTable,
            &format!(r#"{{"TableName":"Things",{ADD_INDEX}}}"#),
        );
        world.advance_ms(ms);
        world.crash(&[A, B, C]);
        assert_eq!(has_index(&mut world, A), has_index(&mut world, B), "after {ms} ms");
    }
}

#[test]
fn a_shared_change_is_not_applied_twice() {
    let mut world = World::eventual();
    world.sites[B].stores = false;
    world.update(A, ADD_INDEX);
    // A never stores that B has the index.
    (world.sites[A].stores, world.sites[B].stores) = (false, true);
    world.update(B, DELETE_INDEX);
    world.crash(&[A, B, C]);
    assert_eq!([A, B].map(|site| has_index(&mut world, site)), [false; 2]);
}

#[test]
fn a_replica_that_catches_up_gets_every_change_of_time_to_live() {
    let mut world = World::eventual();
    world.crash(&[A]);
    for is_enabled in [true, false] {
        let setting = format!(r#""TimeToLiveSpecification":{{"Enabled":{is_enabled},"AttributeName":"v"}}"#);
        world.ok(
            A,
            Operation::UpdateTimeToLive,
            &format!(r#"{{"TableName":"Things",{setting}}}"#),
        );
        world.now = world.now + Span::from_ms(3_600_000);
    }
    world.crash(&[A, B, C]);
    let response = world.ok(B, Operation::DescribeTimeToLive, r#"{"TableName":"Things"}"#);
    assert_eq!(response["TimeToLiveDescription"]["TimeToLiveStatus"], "DISABLED");
}

#[test]
fn a_new_replica_is_known_everywhere_or_nowhere_after_a_crash() {
    for failing in [A, B, C] {
        let mut world = World::eventual();
        world.put(A, "a", 1);
        world.sites[failing].stores = false;
        world.update_replica(A, "Create", C);
        world.crash(&[A, B, C]);
        if failing == A {
            assert_eq!([A, B].map(|site| world.replicas(site)), [[B], [A]]);
            assert!(world.describe(C).is_null());
        } else {
            assert_eq!([A, B, C].map(|site| world.replicas(site)), [[B, C], [A, C], [A, B]]);
            world.put(B, "b", 2);
            assert_eq!(["a", "b"].map(|id| world.get(C, id)), [Some(1), Some(2)]);
        }
    }
}

#[test]
fn a_region_that_was_closed_learns_of_a_new_replica_and_sends_it_its_changes() {
    let mut world = World::eventual();
    world.crash(&[B]);
    world.put(B, "b", 2);
    world.update(B, ADD_INDEX);
    world.crash(&[A, C]);
    world.update_replica(A, "Create", C);
    world.crash(&[B, C]);
    assert_eq!(world.replicas(B), [A, C]);
    assert_eq!((world.get(C, "b"), has_index(&mut world, C)), (Some(2), true));
}

#[test]
fn a_third_region_learns_the_overrides_of_a_new_replica() {
    let mut world = World::eventual();
    world.crash(&[A, C]);
    let create = r#"{"RegionName":"eu-central-1","OnDemandThroughputOverride":{"MaxReadRequestUnits":30}}"#;
    world.update(A, &format!(r#""ReplicaUpdates":[{{"Create":{create}}}]"#));
    world.crash(&[A, B]);
    let replica = &world.describe(B)["Replicas"][1];
    assert_eq!(replica["OnDemandThroughputOverride"]["MaxReadRequestUnits"], 30);
}

#[test]
fn a_deleted_replica_is_gone_everywhere_or_nowhere_after_a_crash() {
    for failing in [A, B, C] {
        let mut world = World::eventual();
        // The deleted replica is the younger table.
        world.advance_ms(100);
        world.update_replica(A, "Create", C);
        world.sites[failing].stores = false;
        world.update_replica(A, "Delete", C);
        world.crash(&[A, B, C]);
        if failing == A {
            assert_eq!([A, B, C].map(|site| world.replicas(site)), [[B, C], [A, C], [A, B]]);
        } else {
            assert_eq!([A, B].map(|site| world.replicas(site)), [[B], [A]]);
            assert!(world.describe(C).is_null());
        }
    }
}

#[test]
fn a_table_stays_a_replica_until_its_deletion_is_stored() {
    let mut world = World::eventual();
    world.sites[B].stores = false;
    world.ok(B, Operation::DeleteTable, r#"{"TableName":"Things"}"#);
    world.put(A, "a", 1);
    world.crash(&[A, B, C]);
    assert_eq!((world.replicas(A), world.get(B, "a")), (vec![B], Some(1)));
}

#[test]
fn another_table_of_the_same_name_is_no_replica() {
    let mut world = World::eventual();
    world.crash(&[B]);
    world.ok(B, Operation::DeleteTable, r#"{"TableName":"Things"}"#);
    world.ok(B, Operation::CreateTable, TABLE);
    world.crash(&[A, B, C]);
    world.put(A, "a", 1);
    assert_eq!((world.replicas(A), world.get(B, "a")), (vec![], None));
}

#[test]
fn a_replica_is_disassociated_only_when_the_others_have_stored_its_writes() {
    let mut world = World::eventual();
    world.update(B, r#""DisassociationProtectionEnabled":false"#);
    world.sites[A].stores = false;
    world.put(B, "a", 1);
    let leave = r#"{"RegionName":"eu-west-2","DisassociationMode":"WAIT_FOR_REPLICATION"}"#;
    world.update(B, &format!(r#""ReplicaUpdates":[{{"Disassociate":{leave}}}]"#));
    assert_eq!(world.replicas(B), [A]);
    world.crash(&[A, B, C]);
    assert_eq!(world.get(A, "a"), Some(1));
    assert!(world.replicas(A).is_empty() && world.replicas(B).is_empty());
}

fn capacity(read_units: u32) -> String {
    format!(r#""ProvisionedThroughput":{{"ReadCapacityUnits":{read_units},"WriteCapacityUnits":5}}"#)
}

/// A global table with 5 read units. Other tables in B have 79,990 of the account's 80,000.
fn near_quota() -> World {
    let mut world = World::eventual();
    world.update(A, &format!(r#""BillingMode":"PROVISIONED",{}"#, capacity(5)));
    for (name, read_units) in [("One", 40_000), ("Two", 39_990)] {
        let table = TABLE.replace(r#""BillingMode":"PAY_PER_REQUEST""#, &capacity(read_units));
        world.ok(B, Operation::CreateTable, &table.replace("Things", name));
    }
    world
}

fn read_units(world: &mut World, site: usize) -> u64 {
    world.describe(site)["ProvisionedThroughput"]["ReadCapacityUnits"]
        .as_u64()
        .unwrap()
}

#[test]
fn a_change_that_exceeds_the_quota_of_another_region_is_rejected() {
    let mut world = near_quota();
    let request = format!(r#"{{"TableName":"Things",{}}}"#, capacity(100));
    let error = world.call(A, Operation::UpdateTable, &request).unwrap_err();
    assert!(
        matches!(error, Error::LimitExceededException(_)) && error.to_string().contains("eu-west-2"),
        "{error}"
    );
    world.update(A, &capacity(10));
    assert_eq!([A, B].map(|site| read_units(&mut world, site)), [10, 10]);
}

#[test]
fn a_replica_whose_quota_rejects_a_change_later_is_updating_until_that_is_resolved() {
    for lowers_capacity in [false, true] {
        let mut world = near_quota();
        world.crash(&[A]);
        world.update(A, &capacity(100));
        world.crash(&[A, B, C]);
        let replica = world.describe(A)["Replicas"][0].clone();
        assert_eq!(replica["ReplicaStatus"], "UPDATING");
        assert!(
            replica["ReplicaStatusDescription"].as_str().unwrap().contains("limit"),
            "{replica}"
        );
        world.put(A, "a", 1);
        assert_eq!((world.get(B, "a"), read_units(&mut world, B)), (Some(1), 5));
        if lowers_capacity {
            world.update(A, &capacity(7));
        } else {
            world.ok(B, Operation::DeleteTable, r#"{"TableName":"One"}"#);
        }
        assert_eq!(read_units(&mut world, B), if lowers_capacity { 7 } else { 100 });
        assert_eq!(world.replicas(A), [B]);
    }
}

#[test]
fn of_two_concurrent_requests_for_one_replica_the_second_is_rejected() {
    let mut world = World::eventual();
    world.region(A).set_network([10.0, 10.0], 0.0, 0.0).unwrap();
    let create = r#"{"TableName":"Things","ReplicaUpdates":[{"Create":{"RegionName":"eu-central-1"}}]}"#;
    let [first, second] = [(); 2].map(|()| world.begin(A, Operation::UpdateTable, create));
    world.finish(A, first).unwrap();
    let result = world.finish(A, second);
    assert!(matches!(result, Err(Error::ResourceInUseException(_))), "{result:?}");
    world.advance_ms(1_000);
    assert_eq!(world.replicas(A), [B, C]);
}

#[test]
fn a_new_replica_serves_requests_at_once_despite_cluster_latency() {
    let mut world = World::new();
    world.put(A, "a", 1);
    world.region(B).set_network([10.0, 10.0], 0.0, 0.0).unwrap();
    world.update_replica(A, "Create", B);
    assert_eq!(world.get(B, "a"), Some(1));
}
