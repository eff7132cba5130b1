//! The attributes that an action names: `dynamodb:Attributes`.
//!
//! These are the top-level names in items, keys, legacy parameters, expressions and statements. A nested path counts by its first name.

use super::parameters::{string, strings};
use super::targets::{member, structure, structures};
use crate::expression::{Condition, Paths};
use crate::ordered::OrderedSet;
use crate::partiql::{Statement, Where};
use crate::value::flat::Map;

/// Members that are maps with attribute names as keys.
const MAPS: &[&str] = &[
    "Item",
    "Key",
    "Expected",
    "AttributeUpdates",
    "KeyConditions",
    "QueryFilter",
    "ScanFilter",
];
const EXPRESSIONS: &[&str] = &[
    "ProjectionExpression",
    "UpdateExpression",
    "ConditionExpression",
    "FilterExpression",
    "KeyConditionExpression",
    "SearchConditionExpression",
];
const KEYWORDS: &[&str] = &["and", "or", "not", "between", "in", "set", "remove", "add", "delete"];

/// The distinct names in the parameters of a native operation.
pub(super) fn of_members(all: &[Map<'_>]) -> Vec<String> {
    let mut names = OrderedSet::new();
    for &members in all {
        let maps = MAPS.iter().filter_map(|name| structure(member(members, name)));
        for map in maps.chain(structures(member(members, "Keys"))) {
            names.extend(names_of(map).map(str::to_owned));
        }
        names.extend(strings(member(members, "AttributesToGet")));
        let placeholders = structure(member(members, "ExpressionAttributeNames"));
        for expression in EXPRESSIONS.iter().filter_map(|name| string(member(members, name))) {
            let resolved = path_heads(expression).filter_map(|word| match word.starts_with('#') {
                true => string(member(placeholders?, word)),
                false => Some(word),
            });
            names.extend(resolved.map(str::to_owned));
        }
    }
    names.into_iter().collect()
}

/// The distinct names in a PartiQL statement.
pub(super) fn of_statement(statement: &Statement) -> Vec<String> {
    fn filtered(filter: &Where) -> impl Iterator<Item = &str> {
        filter.condition().into_iter().flat_map(Condition::top_level_names)
    }
    let mut names = OrderedSet::new();
    match statement {
        Statement::Select(select) | Statement::Exists(select) => {
            names.extend(select.paths.iter().flat_map(Paths::top_level_names));
            names.extend(select.order.iter().map(|order| order.attribute.as_str()));
            names.extend(filtered(&select.filter));
        }
        Statement::Insert(insert) => names.extend(names_of(insert.item.item.attributes())),
        Statement::Update(update) => names.extend(update.update.top_level_names().chain(filtered(&update.filter))),
        Statement::Delete(delete) => names.extend(filtered(&delete.filter)),
        Statement::Faulty(..) => {}
    }
    names.into_iter().map(str::to_owned).collect()
}

fn names_of(map: Map<'_>) -> impl Iterator<Item = &str> {
    map.iter().filter_map(|(name, _)| std::str::from_utf8(name).ok())
}

/// The first name or placeholder of each path in a valid expression.
fn path_heads(expression: &str) -> impl Iterator<Item = &str> {
    let is_in_word = |character: char| character.is_alphanumeric() || matches!(character, '_' | '#' | ':');
    let mut end = 0;
    let words = std::iter::from_fn(move || {
        let start = end + expression.get(end..)?.find(is_in_word)?;
        let (before, rest) = expression.split_at_checked(start)?;
        let (word, after) = rest.split_at(rest.find(|character| !is_in_word(character)).unwrap_or(rest.len()));
        end = start + word.len();
        Some((before, word, after))
    });
    words.filter_map(|(before, word, after)| {
        let is_name = word.starts_with(|first: char| first.is_alphabetic() || first == '#');
        let is_keyword = KEYWORDS.iter().any(|keyword| keyword.eq_ignore_ascii_case(word));
        let is_nested = before.trim_end().ends_with('.');
        let is_function = after.trim_start().starts_with('(');
        (is_name && !is_keyword && !is_nested && !is_function).then_some(word)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::{Operation, wire};

    fn names(operation: Operation, body: &str) -> String {
        let tree = wire::read_body(operation, body.as_bytes()).unwrap_or_default();
        of_members(Map::read(&tree).ok().as_slice()).join(" ")
    }

    #[test]
    fn items_keys_and_expressions_name_attributes() {
        assert_eq!(
            names(
                Operation::PutItem,
                r#"{"Item":{"id":{"S":"a"},"m":{"M":{"inner":{"S":"x"}}}}}"#
            ),
            "id m"
        );
        assert_eq!(
            names(
                Operation::UpdateItem,
                r##"{"Key":{"id":{"S":"a"}},"UpdateExpression":"SET #a.b = if_not_exists(c[1].d, :v), e = :w REMOVE f",
                    "ConditionExpression":"attribute_exists(g) AND NOT size(h) < :n","ExpressionAttributeNames":{"#a":"real"}}"##
            ),
            "c e f g h id real"
        );
        assert_eq!(
            names(
                Operation::Query,
                r#"{"AttributesToGet":["x"],"KeyConditions":{"k":{"ComparisonOperator":"EQ"}}}"#
            ),
            "k x"
        );
        assert_eq!(
            names(Operation::Scan, r#"{"ProjectionExpression":"contains, a . b"}"#),
            "a contains"
        );
        assert_eq!(names(Operation::ListTables, "{}"), "");
    }
}
