//! Entry tables: internal tables whose rows are the entries of a GSI or a vector index.
//!
//! In a spread database, an entry and its item are usually on different shards. So entries cannot be derived from local rows, and are
//! stored as rows themselves. An entry table has exactly the keys and items of the derived index.

use super::{Birth, FedIndex, IndexId, KeySchema, RowKey, Table, TableId, TableName, TableSpec, TableStatus};
use crate::value::flat::Map;
use std::rc::Rc;

/// The key of an entry table, in addition to that of its base table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EntryKey {
    /// The key of the index.
    pub schema: KeySchema,
    /// Vector indexes order equal keys differently.
    pub is_vector: bool,
}

impl EntryKey {
    #[inline(never)]
    pub(super) fn of(&self, table: &Table, entry: Map<'_>) -> Option<RowKey> {
        match self.is_vector {
            true if self.schema.partition.is_empty() => None,
            true => table.vector_key(&self.schema.partition, entry),
            false => table.index_key(&self.schema, entry),
        }
    }
}

impl IndexId {
    /// The id of its entry table. It is stored.
    pub fn entry_table(self) -> TableId {
        TableId(self.0 | 1 << 31)
    }
}

impl Table {
    /// The definition of an index's entry table. No request can name it.
    pub fn entry_table(&self, index: &FedIndex) -> Table {
        let (schema, is_vector) = match index {
            FedIndex::Global(index) => (index.schema.clone(), false),
            FedIndex::Vector(index) => {
                let (partition, sort) = (index.definition.partition().cloned().collect(), Vec::new());
                (KeySchema { partition, sort }, true)
            }
        };
        let name = TableName::new(&format!("#index-{}", index.id().0));
        let birth = Birth {
            id: index.id().entry_table(),
            uuid: self.uuid,
            first_index: IndexId(0),
            now_ms: self.created_ms,
        };
        Table {
            // A vector index without a partition key has the keys of its table.
            entry_key: (!schema.partition.is_empty()).then(|| Rc::new(EntryKey { schema, is_vector })),
            ..TableSpec::on_demand(name, self.schema.clone(), Vec::new()).into_table(birth, TableStatus::Active)
        }
    }
}
