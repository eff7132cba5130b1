//! The tables and items of the workload, and their JSON.

use super::register::WriteId;
use super::report::{Checked, ensure, finding};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Numbers an item of a table.
pub(in crate::sim) type Key = u64;

pub(in crate::sim) const KEYS: Key = 24;
pub(in crate::sim) const KEYS_PER_COLLECTION: Key = 2;

/// The items of a table.
pub(in crate::sim) type Items = BTreeMap<Key, Item>;

/// An item. No two writes to a key write the same one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sim) struct Item {
    pub id: WriteId,
    /// The TTL attribute, in seconds since the epoch.
    pub expires: Option<u64>,
    pub padding: usize,
}

/// A secondary index. All are sparse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::sim) enum Index {
    Local,
    GlobalAll,
    GlobalInclude,
    /// The definition of `GlobalAll`, under another name.
    Twin,
    /// The same with a sort key.
    Sorted,
    /// The same as `GlobalAll`, but with only the keys.
    KeysOnly,
    /// The same as `GlobalInclude`, but with another attribute.
    OtherInclude,
}

impl Index {
    pub const GLOBAL: [Index; 2] = [Index::GlobalAll, Index::GlobalInclude];
    pub const ALL: [Index; 3] = [Index::Local, Index::GlobalAll, Index::GlobalInclude];

    /// GSIs that differ from one of those in at most one field.
    pub const SIMILAR: [Index; 4] = [Index::Twin, Index::Sorted, Index::KeysOnly, Index::OtherInclude];

    pub fn with_similar() -> impl Iterator<Item = Index> {
        Index::ALL.into_iter().chain(Index::SIMILAR)
    }

    /// The index after which its key attribute is named.
    fn original(self) -> Index {
        match self {
            Index::Local | Index::GlobalAll | Index::GlobalInclude => self,
            Index::Twin | Index::Sorted | Index::KeysOnly => Index::GlobalAll,
            Index::OtherInclude => Index::GlobalInclude,
        }
    }

    /// The attributes that it projects beside the keys; `None` for all.
    fn included(self) -> Option<&'static [&'static str]> {
        match self {
            Index::GlobalAll | Index::Twin | Index::Sorted => None,
            Index::Local | Index::GlobalInclude => Some(&["id"]),
            Index::KeysOnly => Some(&[]),
            Index::OtherInclude => Some(&["padding"]),
        }
    }

    /// The name of the index.
    pub fn name(self) -> &'static str {
        match self {
            Index::Local => "lsi",
            Index::GlobalAll => "gsiAll",
            Index::GlobalInclude => "gsiInclude",
            Index::Twin => "twin",
            Index::Sorted => "sorted",
            Index::KeysOnly => "keysOnly",
            Index::OtherInclude => "otherInclude",
        }
    }

    /// The index key of the item that a write writes.
    pub fn key_of(self, id: WriteId) -> Option<Value> {
        let value = id % [5, 7, 11][self.original() as usize];
        (value != 0).then(|| json!({"S": format!("k{value}")}))
    }

    /// The index entry of an item.
    pub fn project(self, item: &Value) -> Option<Value> {
        let key = self.original().name();
        item.get(key)?;
        let Some(included) = self.included() else {
            return Some(item.clone());
        };
        let names = ["pk", "sk", key].into_iter().chain(included.iter().copied());
        Some(names.map(|name| (name, item[name].clone())).collect())
    }

    pub fn attribute_definition(self) -> Value {
        json!({"AttributeName": self.original().name(), "AttributeType": "S"})
    }

    /// Those of all its keys, to add it to a table.
    pub fn attribute_definitions(self) -> Value {
        let sort_key = (self == Index::Sorted).then(|| json!({"AttributeName": "sk", "AttributeType": "N"}));
        [self.attribute_definition()].into_iter().chain(sort_key).collect()
    }

    pub fn definition(self, is_provisioned: bool) -> Value {
        let key = self.original().name();
        let mut definition = json!({
            "IndexName": self.name(),
            "KeySchema": match self {
                Index::Local => key_schema(&["pk", key]),
                Index::Sorted => key_schema(&[key, "sk"]),
                Index::GlobalAll | Index::GlobalInclude | Index::Twin | Index::KeysOnly | Index::OtherInclude => key_schema(&[key]),
            },
            "Projection": match self.included() {
                None => json!({"ProjectionType": "ALL"}),
                Some([]) => json!({"ProjectionType": "KEYS_ONLY"}),
                Some(names) => json!({"ProjectionType": "INCLUDE", "NonKeyAttributes": names}),
            },
        });
        if is_provisioned && self != Index::Local {
            definition["ProvisionedThroughput"] = throughput();
        }
        definition
    }
}

fn key_schema(attributes: &[&str]) -> Value {
    let element = |(name, kind)| json!({"AttributeName": name, "KeyType": kind});
    attributes.iter().zip(["HASH", "RANGE"]).map(element).collect()
}

/// The capacity that provisioned tables and indexes start with.
pub(in crate::sim) const CAPACITY_UNITS: u64 = 600;

fn throughput() -> Value {
    json!({"ReadCapacityUnits": CAPACITY_UNITS, "WriteCapacityUnits": CAPACITY_UNITS})
}

/// The parameters of CreateTable.
pub(in crate::sim) fn table_definition(name: &str, indexes: &[Index], is_provisioned: bool) -> Value {
    let mut attributes = vec![
        json!({"AttributeName": "pk", "AttributeType": "S"}),
        json!({"AttributeName": "sk", "AttributeType": "N"}),
    ];
    for definition in indexes.iter().map(|index| index.attribute_definition()) {
        if !attributes.contains(&definition) {
            attributes.push(definition);
        }
    }
    let mut table =
        json!({"TableName": name, "KeySchema": key_schema(&["pk", "sk"]), "AttributeDefinitions": attributes});
    if is_provisioned {
        table["ProvisionedThroughput"] = throughput();
    } else {
        table["BillingMode"] = json!("PAY_PER_REQUEST");
    }
    for (field, is_local) in [("LocalSecondaryIndexes", true), ("GlobalSecondaryIndexes", false)] {
        let own = indexes.iter().filter(|index| (**index == Index::Local) == is_local);
        let definitions: Vec<Value> = own.map(|index| index.definition(is_provisioned)).collect();
        if !definitions.is_empty() {
            table[field] = definitions.into();
        }
    }
    table
}

pub(in crate::sim) fn number(value: u64) -> Value {
    json!({"N": value.to_string()})
}

pub(in crate::sim) fn parse_number(value: &Value) -> Option<u64> {
    value["N"].as_str()?.parse().ok()
}

pub(in crate::sim) fn key_json(key: Key) -> Value {
    json!({"pk": {"S": format!("p{}", key / KEYS_PER_COLLECTION)}, "sk": number(key)})
}

pub(in crate::sim) fn parse_key(item: &Value) -> Checked<Key> {
    let key = parse_number(&item["sk"]).filter(|key| *key < KEYS);
    key.ok_or_else(|| finding!("an item is corrupt", "{item}"))
}

impl Item {
    /// Each attribute other than the key, with its value if the item has it.
    pub fn attributes(self) -> impl Iterator<Item = (&'static str, Option<Value>)> {
        let letter = char::from(b'a' + (self.id % 26) as u8).to_string();
        let own = [
            ("id", Some(number(self.id))),
            ("expires", self.expires.map(number)),
            ("padding", Some(json!({"S": letter.repeat(self.padding)}))),
        ];
        let indexed = Index::ALL.map(|index| (index.name(), index.key_of(self.id)));
        own.into_iter().chain(indexed)
    }

    pub fn json(self, key: Key) -> Value {
        let mut item = key_json(key);
        for (name, value) in self.attributes() {
            if let Some(value) = value {
                item[name] = value;
            }
        }
        item
    }

    /// The parameters of an update that results in this item. It also records the id that it replaces, which exposes a second execution.
    pub fn update(self, table: &str, key: Key) -> Value {
        let mut expression = "SET replaces = if_not_exists(id, :none)".to_owned();
        let mut values = json!({":none": number(0)});
        let mut removed = Vec::new();
        for (name, value) in self.attributes() {
            match value {
                Some(value) => {
                    expression += &format!(", {name} = :{name}");
                    values[format!(":{name}")] = value;
                }
                None => removed.push(name),
            }
        }
        if !removed.is_empty() {
            expression += &format!(" REMOVE {}", removed.join(", "));
        }
        json!({"TableName": table, "Key": key_json(key), "UpdateExpression": expression, "ExpressionAttributeValues": values})
    }

    /// Reads an item of a response, and checks that it is exactly what its write wrote.
    pub fn parse(json: &Value) -> Checked<Item> {
        let item = Item {
            id: parse_number(&json["id"]).unwrap_or(0),
            expires: parse_number(&json["expires"]),
            padding: json["padding"]["S"].as_str().map_or(0, str::len),
        };
        let mut expected = item.json(parse_key(json)?);
        if let Some(replaces) = json.get("replaces") {
            ensure!(
                parse_number(replaces) != Some(item.id),
                "a write was applied twice",
                "{item:?}"
            );
            expected["replaces"] = replaces.clone();
        }
        ensure!(*json == expected, "an item is corrupt", "{json}");
        Ok(item)
    }

    pub fn parse_optional(json: Option<&Value>) -> Checked<Option<Item>> {
        json.map(Item::parse).transpose()
    }

    pub fn parse_all(list: &[Value]) -> Checked<Items> {
        let mut items = Items::new();
        for json in list {
            let earlier = items.insert(parse_key(json)?, Item::parse(json)?);
            ensure!(earlier.is_none(), "an item is returned twice", "{json}");
        }
        Ok(items)
    }
}
