use super::{Executor, Request, Response, UnlimitedMemory};
use crate::cluster::{Cluster, ClusterOptions};
use crate::error::item::{PrimaryKey, WrongAttribute};
use crate::request::Operation;
use crate::request::plan::Diagnosis;
use crate::request::wire::read_body;
use crate::table::Origin;
use crate::time::Time;
use crate::value::key::KeyType;
use Operation::*;
use std::rc::Rc;

const TABLE: &str = r#"{"TableName":"Order","BillingMode":"PAY_PER_REQUEST",
    "AttributeDefinitions":[{"AttributeName":"a","AttributeType":"S"},{"AttributeName":"b","AttributeType":"N"}],
    "KeySchema":[{"AttributeName":"a","KeyType":"HASH"},{"AttributeName":"b","KeyType":"RANGE"}]}"#;
const ARN: &str = "arn:aws:dynamodb:us-east-1:000000000000:table/Order";
const KEY: &str = r#"{"a":{"S":"x"},"b":{"N":"1"}}"#;

fn diagnose(operation: Operation, body: &str) -> Option<Diagnosis> {
    let origin = Origin::new("us-east-1", "000000000000");
    let mut executor = Executor::new(
        Cluster::new(ClusterOptions::default()),
        origin,
        0,
        Rc::new(UnlimitedMemory),
    );
    let table = read_body(CreateTable, TABLE.as_bytes()).unwrap();
    let planned = executor.plan(Request::new(CreateTable, &table));
    let created = executor.execute(Time::default(), Request::new(CreateTable, &table), planned);
    assert!(matches!(created.response, Response::Done(_)));
    let body = body.replace("KEY", KEY).replace("ARN", ARN);
    let tree = read_body(operation, body.as_bytes()).unwrap();
    executor.diagnose(Request::new(operation, &tree))
}

fn key(table: &str) -> PrimaryKey {
    PrimaryKey {
        table: table.to_owned(),
        attributes: vec![("a".to_owned(), KeyType::S), ("b".to_owned(), KeyType::N)],
    }
}

#[test]
fn it_has_the_first_wrong_attribute_and_the_table_as_the_request_names_it() {
    let missing = |name: &str| WrongAttribute::Missing { name: name.to_owned() };
    let map = WrongAttribute::Type {
        name: "a".to_owned(),
        expected: KeyType::S,
        actual: "M",
    };
    #[rustfmt::skip]
    let cases = [
        (GetItem, r#"{"TableName":"Order","Key":{"a":{"S":"x"}}}"#, "Order", missing("b")),
        (PutItem, r#"{"TableName":"ARN","Item":{"c":{"S":"x"}}}"#, ARN, missing("a")),
        (DeleteItem, r#"{"TableName":"Order","Key":{"a":{"M":{}}}}"#, "Order", map),
        (UpdateItem, r#"{"TableName":"Order","Key":{"a":{"S":"x"},"b":{"N":"1"},"c":{"N":"1"}}}"#, "Order", WrongAttribute::Extra),
        (BatchGetItem, r#"{"RequestItems":{"Order":{"Keys":[KEY,{"b":{"N":"1"}}]}}}"#, "Order", missing("a")),
        (BatchWriteItem, r#"{"RequestItems":{"ARN":[{"PutRequest":{"Item":{"a":{"S":"x"}}}}]}}"#, ARN, missing("b")),
        (TransactGetItems, r#"{"TransactItems":[{"Get":{"TableName":"Order","Key":{"a":{"S":"x"}}}}]}"#, "Order", missing("b")),
        (TransactWriteItems, r#"{"TransactItems":[{"Put":{"TableName":"Order","Item":KEY}},
            {"Delete":{"TableName":"ARN","Key":{"b":{"N":"1"}}}}]}"#, ARN, missing("a")),
    ];
    for (operation, body, table, attribute) in cases {
        let expected = Diagnosis::WrongKey(key(table), attribute);
        assert_eq!(diagnose(operation, body), Some(expected), "{body}");
    }
}

#[test]
fn it_has_the_first_missing_table() {
    #[rustfmt::skip]
    let cases = [
        (Scan, r#"{"TableName":"One"}"#),
        (BatchGetItem, r#"{"RequestItems":{"Order":{"Keys":[KEY]},"One":{"Keys":[KEY]},"Two":{"Keys":[KEY]}}}"#),
        (ExecuteStatement, r#"{"Statement":"SELECT * FROM One"}"#),
    ];
    for (operation, body) in cases {
        let expected = Diagnosis::MissingTable("One".to_owned());
        assert_eq!(diagnose(operation, body), Some(expected), "{body}");
    }
}

#[test]
fn other_errors_have_the_key_of_a_single_table_without_an_index() {
    #[rustfmt::skip]
    let cases = [
        (GetItem, r#"{"TableName":"Order"}"#, true),
        (GetItem, r#"{"TableName":"Other"}"#, false),
        (Query, r#"{"TableName":"Order"}"#, true),
        (Query, r#"{"TableName":"Order","IndexName":"ByState"}"#, false),
        (ExecuteStatement, r#"{"Statement":"DELETE FROM \"Order\""}"#, true),
        (ExecuteStatement, r#"{"Statement":"INSERT INTO \"Order\" VALUE {'a': 'x'}"}"#, true),
        (ExecuteStatement, r#"{"Statement":"SELECT * FROM \"Order\".ByState"}"#, false),
        (ExecuteTransaction, r#"{"TransactStatements":[{"Statement":"DELETE FROM \"Order\""}]}"#, true),
        (ExecuteTransaction, r#"{"TransactStatements":[{"Statement":"DELETE FROM \"Order\""},
            {"Statement":"DELETE FROM \"Order\""}]}"#, false),
    ];
    for (operation, body, has_key) in cases {
        let expected = has_key.then(|| Diagnosis::Table(key("Order")));
        assert_eq!(diagnose(operation, body), expected, "{body}");
    }
}
