//! Tables whose encryption key cannot be used.

use super::door::{Door, START, TABLE, put_body};
use serde_json::{Value, json};
use snowglobe::error::Error;
use snowglobe::error::key::KeyTrouble;
use snowglobe::lab::inject::{FaultId, LostKey};
use snowglobe::region::RegionOptions;
use snowglobe::request::Operation::{self, *};

const THINGS: &str = r#"{"TableName":"Things"}"#;
const GET: &str = r#"{"TableName":"Things","Key":{"pk":{"S":"p1"},"sk":{"N":"1"}}}"#;

/// A table that is encrypted with a key, and has an item.
fn door(key: Value) -> Door {
    let mut door = Door::new(RegionOptions::default());
    let mut table: Value = serde_json::from_str(TABLE).unwrap();
    table["SSESpecification"] = key;
    door.ok(CreateTable, &table.to_string());
    door.put(1, "red");
    door
}

fn named(key: &str) -> Value {
    json!({"Enabled": true, "SSEType": "KMS", "KMSMasterKeyId": key})
}

/// The sentence without the identifier of DynamoDB's own request.
fn refusal(door: &mut Door, operation: Operation, body: &str) -> String {
    let sentence = door.call(operation, body).expect_err(body).to_string();
    let (before, after) = sentence.split_once("Request ID: ").unwrap();
    let (id, after) = after.split_once(';').unwrap();
    assert_eq!(id.len(), 36);
    format!("{before}{after}")
}

fn lose_key(door: &mut Door, key: &str, trouble: KeyTrouble) -> FaultId {
    let (key, since) = (key.to_owned(), door.region.now());
    door.region.faults.lose_key(LostKey { key, trouble, since })
}

#[test]
fn nothing_of_a_table_can_be_read_or_written_without_its_key() {
    let arn = "arn:aws:kms:local-1:000000000000:key/1234";
    let mut door = door(named(arn));
    door.ok(CreateTable, &TABLE.replace("Things", "Others"));
    // Another name of the same key.
    let lost = lose_key(&mut door, "1234", KeyTrouble::Disabled);
    let sentence = format!(
        "ValidationException: KMS key disabled error: com.amazonaws.services.kms.model.DisabledException: {arn} is disabled. (Service: AWSKMS; Status Code: 400; Error Code: DisabledException;  Proxy: null)"
    );
    let batch = r#"{"RequestItems":{"Others":[{"DeleteRequest":{"Key":{"pk":{"S":"a"},"sk":{"N":"1"}}}}],
        "Things":[{"DeleteRequest":{"Key":{"pk":{"S":"a"},"sk":{"N":"1"}}}}]}}"#;
    for (operation, body) in [
        (GetItem, GET),
        (PutItem, &*put_body(2, "red")),
        (Scan, THINGS),
        (BatchWriteItem, batch),
        (ExecuteStatement, r#"{"Statement":"SELECT * FROM Things"}"#),
        (CreateBackup, r#"{"TableName":"Things","BackupName":"one"}"#),
    ] {
        assert_eq!(refusal(&mut door, operation, body), sentence);
    }
    door.ok(Scan, r#"{"TableName":"Others"}"#);
    let described = door.describe();
    assert_eq!(described["TableStatus"], "INACCESSIBLE_ENCRYPTION_CREDENTIALS");
    let encryption = &described["SSEDescription"];
    assert_eq!(encryption["Status"], "ENABLED");
    let since = encryption["InaccessibleEncryptionDateTime"].as_f64().unwrap();
    assert_eq!(since as u64, START.whole_ms() / 1_000);
    let protection = r#"{"TableName":"Things","DeletionProtectionEnabled":false}"#;
    door.ok(UpdateTable, protection);

    door.region.faults.remove(lost);
    assert_eq!(door.region.faults.hits(lost), 6);
    assert_eq!(door.describe()["TableStatus"], "ACTIVE");
    assert!(door.ok(GetItem, GET)["Item"].is_object());
    lose_key(&mut door, arn, KeyTrouble::Disabled);
    door.ok(DeleteTable, THINGS);
}

#[test]
fn a_key_that_cannot_be_used_encrypts_no_table() {
    let mut door = door(json!({"Enabled": true}));
    let change = |key: &str| json!({"TableName": "Things", "SSESpecification": named(key)}).to_string();
    let new = |key: &str| {
        let mut table: Value = serde_json::from_str(&TABLE.replace("Things", "Others")).unwrap();
        table["SSESpecification"] = named(key);
        table.to_string()
    };
    lose_key(&mut door, "alias/gone", KeyTrouble::Deleted);
    lose_key(&mut door, "going", KeyTrouble::PendingDeletion);
    lose_key(&mut door, "secret", KeyTrouble::Denied);
    let gone = "ValidationException: KMS validation error: com.amazonaws.services.kms.model.NotFoundException: Alias arn:aws:kms:local-1:000000000000:alias/gone is not found. ";
    let going = "ValidationException: KMS validation error: com.amazonaws.services.kms.model.KMSInvalidStateException: arn:aws:kms:local-1:000000000000:key/going is pending deletion. ";
    for (key, beginning) in [
        ("alias/gone", gone),
        ("going", going),
        ("secret", "AccessDeniedException: KMS key access denied error: "),
    ] {
        for (operation, body) in [(UpdateTable, change(key)), (CreateTable, new(key))] {
            let refused = refusal(&mut door, operation, &body);
            assert!(refused.starts_with(beginning), "{refused}");
        }
    }
    door.ok(GetItem, GET);
    // The key that AWS manages can be lost, too, and all faults can be taken back at once.
    lose_key(&mut door, "alias/aws/dynamodb", KeyTrouble::Denied);
    let refused = door.call(GetItem, GET);
    assert!(matches!(refused, Err(Error::AccessDeniedException(_))), "{refused:?}");
    door.region.faults.clear();
    door.ok(GetItem, GET);
    door.ok(UpdateTable, &change("alias/gone"));
}
