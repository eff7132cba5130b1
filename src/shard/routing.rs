//! The identity of a shard, and the map and key names by which clients route requests.

use super::Shard;
use super::map::{ShardNumber, hex};
use crate::table::{KeyAttribute, Table};
use serde::Serialize;
use std::rc::Rc;

/// A shard's place in its database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Identity {
    /// The id of the database.
    pub database: String,
    /// The number of the shard.
    pub number: ShardNumber,
    /// The address of the root.
    pub root: String,
    /// The shard that it was split from.
    pub parent: Option<ShardNumber>,
    /// Whether it serves its range.
    pub is_active: bool,
}

/// A hint by which a client sends each request to the owner of its first key. Hashes are hexadecimal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Routing {
    /// The id of the database.
    pub database: String,
    /// The version of the catalog.
    pub catalog: u64,
    /// The number of this shard.
    pub number: ShardNumber,
    /// Its last hash.
    pub to: String,
    /// The first hash of each shard that it knows.
    pub routes: Vec<(String, ShardNumber)>,
    tables: Vec<PartitionKey>,
}

/// The partition key of a table or an index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
struct PartitionKey {
    name: Rc<str>,
    partition: Vec<Rc<str>>,
    indexes: Vec<PartitionKey>,
}

impl PartitionKey {
    fn new<'a>(name: Rc<str>, attributes: impl IntoIterator<Item = &'a KeyAttribute>) -> Self {
        PartitionKey {
            name,
            partition: attributes.into_iter().map(|key| key.name.shared()).collect(),
            indexes: Vec::new(),
        }
    }

    fn of(table: &Rc<Table>) -> Self {
        let globals =
            (table.global_indexes.iter()).map(|index| Self::new(index.name.shared(), &index.schema.partition));
        let vectors = table.vector_indexes.iter().map(|index| &index.definition);
        let vectors = vectors.map(|index| Self::new(index.name.shared(), index.partition()));
        PartitionKey {
            indexes: globals.chain(vectors).collect(),
            ..Self::new(table.name.shared(), &table.schema.partition)
        }
    }
}

impl Shard {
    /// `None` before the first split.
    pub fn identity(&self) -> Option<Identity> {
        let meta = self.node.meta();
        self.is_split().then(|| Identity {
            database: hex(meta.database),
            number: meta.number,
            root: meta.root.clone(),
            parent: meta.parent,
            is_active: self.node.is_active(),
        })
    }

    /// Changes whenever [`Shard::routing`] does. It is 0 while there is none.
    pub fn routing_version(&self) -> u64 {
        match self.is_split() && self.node.is_active() {
            true => self.node.definitions().version + self.node.map().routes().len() as u64,
            false => 0,
        }
    }

    /// `None` before the first split, and while the shard does not serve.
    pub fn routing(&self) -> Option<Routing> {
        let (meta, definitions, map) = (self.node.meta(), self.node.definitions(), self.node.map());
        (self.routing_version() != 0).then(|| Routing {
            database: hex(meta.database),
            catalog: definitions.version,
            number: meta.number,
            to: hex(meta.range.last),
            routes: (map.routes().iter().map(|route| (hex(route.first), route.shard))).collect(),
            tables: definitions.catalog.after(None).map(PartitionKey::of).collect(),
        })
    }
}
