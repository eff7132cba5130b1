//! Derives the condition keys of a target from its parameters. A PartiQL statement has the keys of the operation that it stands for.

use super::targets::{Resource, SELECT, Target, Usage, member, structures};
use super::{Request, attributes};
use crate::partiql::{self, Returning, Select, Selected, Statement};
use crate::request::Operation;
use crate::request::plan::Source;
use crate::request::policy::Parameters;
use crate::table::{KeyAttribute, KeySchema, Tag};
use crate::value::flat::{Map, View};
use crate::value::key::{KeyType, decode_parts};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

const NONE: &str = "NONE";
const ALL_OLD: &str = "ALL_OLD";
const ALL_NEW: &str = "ALL_NEW";

/// An omitted parameter has its default value, so that omitting it does not evade a condition.
pub(super) fn of(request: &Request<'_>, target: &Target<'_>) -> Parameters {
    let operation = request.operation;
    let is_transaction = matches!(
        operation,
        Operation::TransactGetItems | Operation::TransactWriteItems | Operation::ExecuteTransaction
    );
    let statement = statement(target);
    let statement = statement.as_ref();
    let capacity = || request.member("ReturnConsumedCapacity").unwrap_or(NONE).to_owned();
    let tags = tags(target);
    let mut tag_keys = strings(first(target, "TagKeys"));
    tag_keys.extend(tags.iter().map(|tag| tag.key.to_string()));
    Parameters {
        partition_keys: match statement {
            Some(Statement::Select(select)) => selected_keys(target, select),
            Some(_) | None => planned_keys(target),
        },
        attributes: match statement {
            Some(statement) => attributes::of_statement(statement),
            None => attributes::of_members(&target.members),
        },
        select: matches!(target.usage, Usage::Read | Usage::Scan).then(|| select(target, statement).to_owned()),
        return_values: (target.usage == Usage::Write && operation != Operation::BatchWriteItem)
            .then(|| return_values(target, statement).to_owned()),
        return_consumed_capacity: (target.usage != Usage::Control).then(capacity),
        enclosing_operation: is_transaction.then(|| operation.name()),
        full_table_scan: (target.action == SELECT).then_some(target.usage == Usage::Scan),
        tags,
        tag_keys,
    }
}

fn first<'a>(target: &Target<'a>, name: &str) -> Option<View<'a>> {
    target.members.iter().find_map(|members| member(*members, name))
}

pub(super) fn string(value: Option<View<'_>>) -> Option<&str> {
    match value {
        Some(View::S(text)) => std::str::from_utf8(text).ok(),
        Some(_) | None => None,
    }
}

pub(super) fn strings(list: Option<View<'_>>) -> Vec<String> {
    let Some(View::L(list)) = list else { return Vec::new() };
    let strings = list.iter().filter_map(|element| string(element.view().ok()));
    strings.map(str::to_owned).collect()
}

fn tags(target: &Target<'_>) -> Vec<Tag> {
    let tag = |members: Map<'_>| {
        Some(Tag {
            key: string(member(members, "Key"))?.into(),
            value: string(member(members, "Value")).unwrap_or_default().into(),
        })
    };
    structures(first(target, "Tags")).into_iter().filter_map(tag).collect()
}

/// Binds the target's statement again. The plan does not keep all that it names, and only tables with a policy pay for this.
fn statement(target: &Target<'_>) -> Option<Statement> {
    let parsed = partiql::parse(string(first(target, "Statement"))?).ok()?;
    let parameters: Vec<&[u8]> = match first(target, "Parameters") {
        Some(View::L(values)) => values.iter().map(|value| value.bytes()).collect(),
        Some(_) | None => Vec::new(),
    };
    partiql::bind(&parsed, &partiql::admit(&parameters).ok()?).ok()
}

fn select<'a>(target: &Target<'a>, statement: Option<&Statement>) -> &'a str {
    let has_projection = |members: &Map<'_>| {
        string(member(*members, "ProjectionExpression")).is_some()
            || !strings(member(*members, "AttributesToGet")).is_empty()
    };
    let is_specific = match statement {
        Some(Statement::Select(select)) => select.columns.is_some(),
        // A batch can name one table twice, by name and by ARN.
        Some(_) | None => !target.members.is_empty() && target.members.iter().all(has_projection),
    };
    string(first(target, "Select")).unwrap_or(match target.resource {
        _ if is_specific => "SPECIFIC_ATTRIBUTES",
        Resource::Rows(Source::Local(_) | Source::Global(_) | Source::Vector(_)) => "ALL_PROJECTED_ATTRIBUTES",
        Resource::Rows(Source::Table) | Resource::Stream { .. } | Resource::Backup(_) => "ALL_ATTRIBUTES",
    })
}

fn return_values<'a>(target: &Target<'a>, statement: Option<&Statement>) -> &'a str {
    let returning = match statement {
        Some(Statement::Update(update)) => update.returning,
        Some(Statement::Delete(delete)) => delete.returning,
        Some(_) | None => None,
    };
    let on_success = match returning {
        Some(Returning::AllOld) => ALL_OLD,
        Some(Returning::AllNew) => ALL_NEW,
        Some(Returning::ModifiedOld) => "UPDATED_OLD",
        Some(Returning::ModifiedNew) => "UPDATED_NEW",
        None => string(first(target, "ReturnValues")).unwrap_or(NONE),
    };
    // A failed condition can return the whole item too.
    let on_failure = string(first(target, "ReturnValuesOnConditionCheckFailure"));
    if on_failure == Some(ALL_OLD) && on_success != ALL_NEW {
        ALL_OLD
    } else {
        on_success
    }
}

/// The key schema of the table or secondary index that is accessed.
fn schema<'a>(target: &Target<'a>) -> Option<&'a KeySchema> {
    let table = target.table;
    match target.resource {
        Resource::Rows(Source::Table) => Some(&table.schema),
        Resource::Rows(Source::Local(position)) => table.local_indexes.get(position).map(|index| &index.schema),
        Resource::Rows(Source::Global(id)) => {
            let mut indexes = table.global_indexes.iter();
            indexes.find(|index| index.id == id).map(|index| &index.schema)
        }
        Resource::Rows(Source::Vector(_)) | Resource::Stream { .. } | Resource::Backup(_) => None,
    }
}

/// The partition keys that the target's encoded keys begin with.
fn planned_keys(target: &Target<'_>) -> Vec<Vec<String>> {
    let partition: Vec<&KeyAttribute> = match target.resource {
        Resource::Rows(Source::Vector(id)) => {
            let indexes = target.table.vector_indexes.iter().filter(|index| index.id == id);
            indexes.flat_map(|index| index.definition.partition()).collect()
        }
        _ => schema(target)
            .iter()
            .flat_map(|schema| schema.partition.as_slice())
            .collect(),
    };
    let decoded = |key: &&[u8]| {
        let parts = decode_parts(key, partition.iter().map(|attribute| attribute.key_type))?;
        Some(
            parts
                .iter()
                .map(|(key_type, value)| key_value(*key_type, value))
                .collect(),
        )
    };
    target.keys.iter().filter_map(decoded).collect()
}

/// The partition keys in a WHERE clause. The plan of a later page lacks those that were already read.
fn selected_keys(target: &Target<'_>, select: &Select) -> Vec<Vec<String>> {
    let [partition, sort] = [0, 1].map(|position| Some(schema(target)?.attributes().nth(position)?.name.as_str()));
    let Selected::Slices(slices) = select.filter.selected(partition.unwrap_or_default(), sort) else {
        return planned_keys(target);
    };
    let values = slices.iter().filter_map(|slice| match slice.partition.view().view() {
        Ok(View::S(text) | View::N(text)) => Some(key_value(KeyType::S, text)),
        Ok(View::B(bytes)) => Some(key_value(KeyType::B, bytes)),
        Ok(_) | Err(_) => None,
    });
    values.map(|value| vec![value]).collect()
}

/// A key value as conditions compare it.
fn key_value(key_type: KeyType, value: &[u8]) -> String {
    match key_type {
        KeyType::S | KeyType::N => String::from_utf8_lossy(value).into_owned(),
        KeyType::B => STANDARD.encode(value),
    }
}
