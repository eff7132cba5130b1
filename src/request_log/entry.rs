//! One request in the log. It copies a bounded part of the request, and keeps no item or table alive.

use super::fingerprint;
use crate::cluster::Ticket;
use crate::error::Error;
use crate::executor::{Request, Usage};
use crate::request::plan::{Get, Plan, Source, Walk, Work, Write};
use crate::request::wire::{encode_base64, write_body};
use crate::request::{Operation, table_named};
use crate::table::{Catalog, KeyAttribute, Table, Uuid, bare_name};
use crate::time::Time;
use crate::value::flat::{Map, Tag, ValueRef, View, Writer};
use crate::value::key::{KeyType, decode_parts};
use serde::Serialize;

/// Further keys of a batch or a transaction are only counted.
const KEYS_MAX: usize = 25;
/// The most tables that a valid request can name.
const TABLES_MAX: usize = 100;
/// Further names, values and parameters are omitted.
const PLACEHOLDERS_MAX: usize = 100;
/// Longer expressions, values, messages and invalid names are truncated.
const STRING_BYTES_MAX: usize = 1_024;
/// Of a larger list, map or set, only the type is recorded.
const COLLECTION_BYTES_MAX: usize = 8_192;

const EXPRESSIONS: [&str; 5] = [
    "Statement",
    "KeyConditionExpression",
    "FilterExpression",
    "UpdateExpression",
    "ConditionExpression",
];

/// A request and its result.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Entry {
    pub(super) sequence: u64,
    at: u64,
    operation: &'static str,
    tables: Vec<TableAccess>,
    expressions: Vec<(&'static str, String)>,
    /// The bindings of `#name`, `:value` and the parameters `?1`, `?2` and so on. Values are in DynamoDB JSON.
    placeholders: Vec<(String, String)>,
    /// The name and the message.
    error: Option<(&'static str, String)>,
    /// Whether a batch returned unprocessed items or keys.
    is_partial: bool,
    pub(super) usage: Option<Usage>,
    #[serde(skip)]
    pub(super) ticket: Option<Ticket>,
    #[serde(skip)]
    pub(super) fingerprint: u32,
    #[serde(skip)]
    pub(super) is_full_select: bool,
}

/// The name, type and value of each key attribute. Binary values are in base64.
type Key = Vec<(String, KeyType, String)>;

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct TableAccess {
    table: String,
    index: Option<String>,
    keys: Vec<Key>,
    key_count: usize,
    /// Whether the table had a resource policy and has been deleted since, so that the policy can no longer be evaluated.
    is_policy_lost: bool,
    /// The table's identity, if it has a policy.
    #[serde(skip)]
    protected: Option<Uuid>,
}

impl Entry {
    /// `plan` is `None` for an invalid request.
    pub(super) fn new(now: Time, request: Request<'_>, plan: Option<&Plan>, catalog: &Catalog) -> Entry {
        let input = Map::read(request.tree).ok();
        let member = |name: &str| input?.get(name.as_bytes())?.view().ok();
        let string = |name| match member(name) {
            Some(View::S(bytes)) => Some(truncated(bytes)),
            Some(_) | None => None,
        };
        let expressions = EXPRESSIONS.into_iter().filter_map(|name| Some((name, string(name)?)));
        let mut entry = Entry {
            at: now.whole_ms(),
            operation: request.operation.name(),
            expressions: expressions.collect(),
            fingerprint: fingerprint(request),
            is_full_select: plan.is_some_and(|plan| plan.reply.is_full_select()),
            ..Entry::default()
        };
        if let Some(View::M(names)) = member("ExpressionAttributeNames") {
            for (placeholder, name) in names.iter().take(PLACEHOLDERS_MAX) {
                let name = name.scalar().map(|(_, text)| truncated(text)).unwrap_or_default();
                entry.placeholders.push((truncated(placeholder), name));
            }
        }
        if let Some(View::M(values)) = member("ExpressionAttributeValues") {
            for (placeholder, value) in values.iter().take(PLACEHOLDERS_MAX) {
                entry.placeholders.push((truncated(placeholder), json_of(value)));
            }
        }
        if let Some(View::L(parameters)) = member("Parameters") {
            for (number, value) in (1..=PLACEHOLDERS_MAX).zip(parameters.iter()) {
                entry.placeholders.push((format!("?{number}"), json_of(value)));
            }
        }
        if let Some(plan) = plan {
            entry.add_work(&plan.work);
        }
        if entry.tables.is_empty() {
            if let Some(name) = table_named(request.tree) {
                entry.add_table(name.as_bytes(), string("IndexName"));
            } else if let Some(View::M(tables)) = member("RequestItems") {
                for (name, _) in tables.iter().take(TABLES_MAX) {
                    entry.add_table(bare_name(&truncated(name)).as_bytes(), None);
                }
            }
        }
        for access in &mut entry.tables {
            let table = catalog.get(&access.table);
            access.protected = table.and_then(|table| table.policy.document.as_ref().map(|_| table.uuid));
        }
        entry
    }

    /// The message is omitted: that of a signature error can quote the request's headers.
    pub(super) fn rejected(now: Time, operation: Operation, error: &Error) -> Entry {
        Entry {
            at: now.whole_ms(),
            operation: operation.name(),
            error: Some((error.name(), String::new())),
            ..Entry::default()
        }
    }

    pub(super) fn finish(&mut self, result: Result<&[u8], &Error>) {
        match result {
            Ok(tree) => {
                let member = |name: &str| Map::read(tree).ok()?.get(name.as_bytes())?.view().ok();
                let unprocessed = member("UnprocessedItems").or_else(|| member("UnprocessedKeys"));
                self.is_partial = matches!(unprocessed, Some(View::M(tables)) if !tables.is_empty());
            }
            Err(error) => self.error = Some((error.name(), truncated(error.message().unwrap_or_default().as_bytes()))),
        }
    }

    pub(super) fn mark_deleted_tables(&mut self, catalog: &Catalog) {
        for access in &mut self.tables {
            let current = catalog.get(&access.table).map(|table| table.uuid);
            access.is_policy_lost = access.protected.is_some() && access.protected != current;
        }
    }

    /// An estimate of the memory that it takes.
    pub(super) fn size_bytes(&self) -> usize {
        let mut bytes = size_of::<Entry>();
        for (_, text) in self.expressions.iter().chain(&self.error) {
            bytes += size_of::<(&str, String)>() + text.len();
        }
        for (placeholder, text) in &self.placeholders {
            bytes += size_of::<(String, String)>() + placeholder.len() + text.len();
        }
        for access in &self.tables {
            bytes += size_of::<TableAccess>() + access.table.len() + access.index.as_ref().map_or(0, String::len);
            for (name, _, value) in access.keys.iter().flatten() {
                bytes += size_of::<(String, KeyType, String)>() + name.len() + value.len();
            }
        }
        bytes
    }

    fn add_work(&mut self, work: &Work) {
        match work {
            Work::Get(get) => self.add_get(get),
            Work::BatchGet(gets) => gets.iter().for_each(|get| self.add_get(get)),
            Work::TransactGet(gets) => gets.iter().flatten().for_each(|get| self.add_get(get)),
            Work::Write(write) => self.add_write(write),
            Work::BatchWrite(writes) => writes.iter().for_each(|write| self.add_write(write)),
            Work::TransactWrite(all) => all.actions.iter().flatten().for_each(|write| self.add_write(write)),
            Work::Walk(walk) => self.add_walk(walk),
            Work::Walks(walks) => walks.iter().for_each(|walk| self.add_walk(walk)),
            Work::Shard(_) | Work::Control(_) | Work::Answer => {}
        }
    }

    fn add_get(&mut self, Get { table, key, .. }: &Get) {
        self.add_key(table, None, table.schema.attributes().collect(), key.bytes.as_bytes());
    }

    fn add_write(&mut self, Write { table, key, .. }: &Write) {
        self.add_key(table, None, table.schema.attributes().collect(), key.bytes.as_bytes());
    }

    /// The key of a query is its partition key. A scan has none.
    fn add_walk(&mut self, walk: &Walk) {
        let table = &*walk.table;
        let (index, schema) = match walk.source {
            Source::Table => (None, Some(&table.schema)),
            Source::Local(at) => (
                table.local_indexes.get(at).map(|index| &index.name),
                Some(&table.schema),
            ),
            Source::Global(id) | Source::Vector(id) => {
                let global = table.global_indexes.iter().find(|index| index.id == id);
                let name = table.fed_indexes().find(|index| index.id == id).map(|index| index.name);
                (name, global.map(|index| &index.schema))
            }
        };
        let index = index.map(|name| name.as_str().to_owned());
        match schema.filter(|_| walk.hashes.start() == walk.hashes.end()) {
            Some(schema) => {
                let attributes = schema.partition.as_slice().iter().collect();
                self.add_key(table, index, attributes, walk.range.from.as_bytes());
            }
            None => _ = self.add_table(table.name.as_bytes(), index),
        }
    }

    fn add_key(&mut self, table: &Table, index: Option<String>, attributes: Vec<&KeyAttribute>, encoded: &[u8]) {
        let has_room = self.tables.iter().map(|access| access.keys.len()).sum::<usize>() < KEYS_MAX;
        let Some(access) = self.add_table(table.name.as_bytes(), index) else {
            return;
        };
        access.key_count += 1;
        if has_room && let Some(parts) = decode_parts(encoded, attributes.iter().map(|attribute| attribute.key_type)) {
            let key = attributes.iter().zip(parts).map(|(attribute, (key_type, value))| {
                let value = match key_type {
                    KeyType::S | KeyType::N => String::from_utf8_lossy(&value).into_owned(),
                    KeyType::B => encode_base64(&value),
                };
                (attribute.name.as_str().to_owned(), key_type, value)
            });
            access.keys.push(key.collect());
        }
    }

    fn add_table(&mut self, name: &[u8], index: Option<String>) -> Option<&mut TableAccess> {
        let table = truncated(name);
        let known = self.tables.iter().position(|access| access.table == table);
        let position = known.unwrap_or(self.tables.len());
        if known.is_none() {
            self.tables.push(TableAccess {
                table,
                index,
                ..TableAccess::default()
            });
        }
        self.tables.get_mut(position)
    }
}

/// An attribute value in DynamoDB JSON, truncated. A large value is shortened first, which bounds time and memory.
fn json_of(value: ValueRef<'_>) -> String {
    let value = value.unmarked();
    let (mut tree, mut is_omitted) = (Writer::new(), false);
    tree.tag(Tag::Attribute);
    match (value.scalar(), value.tag()) {
        (Some((tag, text)), _) => tree.scalar(tag, text.get(..STRING_BYTES_MAX).unwrap_or(text)),
        (None, Ok(tag)) if value.bytes().len() > COLLECTION_BYTES_MAX => {
            let empty = tree.open(tag, 0);
            tree.close(empty);
            is_omitted = true;
        }
        (None, _) => tree.copy(value),
    }
    let mut json = Vec::new();
    let is_malformed = write_body(tree.bytes(), &mut json).is_err();
    if is_omitted {
        json.truncate(json.len().saturating_sub("]}".len()));
    }
    if is_omitted || is_malformed {
        json.extend_from_slice("…".as_bytes());
    }
    truncated(&json)
}

fn truncated(bytes: &[u8]) -> String {
    match bytes.split_at_checked(STRING_BYTES_MAX) {
        Some((start, [_, ..])) => format!("{}…", String::from_utf8_lossy(start).trim_end_matches('\u{fffd}')),
        Some(_) | None => String::from_utf8_lossy(bytes).into_owned(),
    }
}
