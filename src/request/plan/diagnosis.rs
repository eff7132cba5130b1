//! The table, its key and the wrong attribute behind an error, for the package's hints. AWS's messages rarely name them.

use super::{Plan, Work, keys};
use crate::error::item::{ItemFault, KeyFault, PrimaryKey, WrongAttribute, WrongKey};
use crate::error::{Error, Invalid, Missing};
use crate::features::Feature;
use crate::partiql;
use crate::request::inputs::ExecuteTransaction;
use crate::request::{Concern, Operation, string_member, tree};
use crate::table::Catalog;
use crate::value::flat::Map;

/// What a rejected request is about. It has no attribute value, so a hint cannot show one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Diagnosis {
    /// Its first table that does not exist or is not active.
    MissingTable(String),
    /// Its first key or item that does not match the primary key.
    WrongKey(PrimaryKey, WrongAttribute),
    /// The key of its only table, if it names no index.
    Table(PrimaryKey),
}

impl Diagnosis {
    /// `planned` is the result of planning the request against `catalog`.
    #[cold]
    pub fn of(operation: Operation, tree: &[u8], planned: &Result<Plan, Error>, catalog: &Catalog) -> Option<Self> {
        let cause = match planned {
            Err(Error::ResourceNotFoundException(Missing::Unusable { table })) => {
                return Some(Diagnosis::MissingTable(table.clone()));
            }
            Err(Error::ValidationException(cause)) => Some(cause),
            Err(_) => None,
            Ok(plan) => first_invalid_action(&plan.work),
        };
        // The hint for a wrong attribute is worded for the fields `Key` and `Item`, which a statement does not have.
        let wrong = cause.and_then(wrong_key);
        if let Some(wrong) = wrong.filter(|_| !matches!(operation.concern(), Concern::Statements)) {
            return Some(Diagnosis::WrongKey(wrong.key.clone(), wrong.attribute.clone()));
        }
        let name = only_table(operation, tree)?;
        Some(Diagnosis::Table(keys::primary_key(catalog.usable(&name)?, &name)))
    }
}

/// An invalid action cancels its transaction only when that executes.
fn first_invalid_action(work: &Work) -> Option<&Invalid> {
    match work {
        Work::TransactWrite(transaction) => transaction.actions.iter().find_map(|action| action.as_ref().err()),
        Work::TransactGet(gets) => gets.iter().find_map(|get| get.as_ref().err()),
        Work::Get(_)
        | Work::BatchGet(_)
        | Work::Write(_)
        | Work::BatchWrite(_)
        | Work::Walk(_)
        | Work::Walks(_)
        | Work::Shard(_)
        | Work::Control(_)
        | Work::Answer => None,
    }
}

fn wrong_key(cause: &Invalid) -> Option<&WrongKey> {
    let Invalid::Item {
        fault: ItemFault::Key(KeyFault::Wrong(wrong)),
        ..
    } = cause
    else {
        return None;
    };
    Some(wrong)
}

/// It comes from the request, because some errors precede the lookup of the table.
fn only_table(operation: Operation, tree: &[u8]) -> Option<String> {
    let statement = if Feature::PartiQl.is_built() && operation == Operation::ExecuteStatement {
        string_member(tree, "Statement")?
    } else if Feature::PartiQl.is_built() && operation == Operation::ExecuteTransaction {
        let input: ExecuteTransaction<'_> = tree::decode(tree).ok()?;
        let [only] = input.transact_statements.as_slice() else {
            return None;
        };
        only.statement
    } else {
        let has_index = Map::read(tree).ok()?.get(b"IndexName").is_some();
        return (string_member(tree, "TableName").filter(|_| !has_index)).map(str::to_owned);
    };
    partiql::parse(statement).ok()?.base_table()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::executor::{Request, Response};
    use crate::region::{Region, RegionOptions};
    use crate::request::wire::read_body;
    use crate::time::Time;
    use crate::value::key::KeyType;
    use Operation::*;

    const TABLE: &str = r#"{"TableName":"Order","BillingMode":"PAY_PER_REQUEST",
        "AttributeDefinitions":[{"AttributeName":"a","AttributeType":"S"},{"AttributeName":"b","AttributeType":"N"}],
        "KeySchema":[{"AttributeName":"a","KeyType":"HASH"},{"AttributeName":"b","KeyType":"RANGE"}]}"#;
    const ARN: &str = "arn:aws:dynamodb:us-east-1:000000000000:table/Order";
    const KEY: &str = r#"{"a":{"S":"x"},"b":{"N":"1"}}"#;

    fn diagnose(operation: Operation, body: &str) -> Option<Diagnosis> {
        let (mut region, table) = (Region::new(RegionOptions::default()), TABLE.as_bytes());
        let table = read_body(CreateTable, table).unwrap();
        let created = region.handle(Time::default(), Request::new(CreateTable, &table));
        assert!(matches!(created.response, Response::Done(_)));
        let body = body.replace("KEY", KEY).replace("ARN", ARN);
        let tree = read_body(operation, body.as_bytes()).unwrap();
        region.executor.diagnose(Request::new(operation, &tree))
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
}
