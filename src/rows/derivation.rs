//! The trees that are a function of a table's rows: its indexes, and the index of its TTL attribute.
//!
//! Their entries are stored, so these functions are part of the storage format.

use super::{Row, Rows, TableSnapshot};
use crate::table::{AttributeName, Expiry, FedIndex, LocalIndex, Table};
use crate::value::Item;
use std::rc::Rc;

/// How one tree follows from the rows of a table.
#[derive(Clone, Debug)]
pub struct Derivation {
    /// The table.
    pub table: Rc<Table>,
    /// Which of its trees.
    pub tree: Derived,
}

/// A derived tree of a table.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "there is one per index, and most are GSIs")]
pub enum Derived {
    /// The LSI at this position.
    Local(usize),
    /// A GSI or a vector index.
    Fed(FedIndex),
    /// The rows that have this TTL attribute, by expiry.
    Expiry(AttributeName),
}

/// The key of a row in the TTL index.
pub fn expiry_key(expiry: Expiry, row: &[u8]) -> Vec<u8> {
    [&expiry.0.to_be_bytes(), row].concat()
}

/// The entry of a row in an LSI. It shares the whole item, and has the size of the projection.
pub fn local_row(table: &Table, index: &LocalIndex, row: &Row) -> Option<Row> {
    let item = row.item().attributes();
    let key = table.local_entry(index, &table.local_row(row.key(), item)?, item)?;
    let size = table.projected_size(&index.schema, &index.projection, item);
    Some(Row::of_size(key.as_bytes(), row.item().clone(), size))
}

impl Derivation {
    /// All derived trees of a table.
    pub fn all(table: &Rc<Table>) -> impl Iterator<Item = Derivation> {
        let locals = (0..table.local_indexes.len()).map(Derived::Local);
        let fed = table.fed_indexes().filter_map(|index| table.fed_index(index.id));
        let ttl = table.time_to_live.iter().filter(|setting| setting.status.is_on());
        let trees = locals
            .chain(fed.map(Derived::Fed))
            .chain(ttl.map(|setting| Derived::Expiry(setting.attribute.clone())));
        trees.map(|tree| Derivation::new(table, tree))
    }

    /// One derived tree of a table.
    pub fn new(table: &Rc<Table>, tree: Derived) -> Derivation {
        let table = Rc::clone(table);
        Derivation { table, tree }
    }

    /// The name of its index; `None` for the TTL index.
    pub fn index_name(&self) -> Option<String> {
        let name = match &self.tree {
            Derived::Local(position) => &self.table.local_indexes.get(*position)?.name,
            Derived::Fed(FedIndex::Global(index)) => &index.name,
            Derived::Fed(FedIndex::Vector(index)) => &index.definition.name,
            Derived::Expiry(_) => return None,
        };
        Some(name.to_string())
    }

    /// The entry of a row, if it has one.
    pub fn entry(&self, row: &Row) -> Option<Row> {
        match &self.tree {
            Derived::Local(position) => local_row(&self.table, self.table.local_indexes.get(*position)?, row),
            Derived::Fed(index) => {
                let entry = index.entry(&self.table, row.item())?;
                Some(Row::new(entry.key.bytes.as_bytes(), entry.item))
            }
            Derived::Expiry(attribute) => {
                let key = expiry_key(Expiry::of(row.item(), attribute)?, row.key());
                Some(Row::new(&key, Item::empty()))
            }
        }
    }

    /// Whether its keys start with a partition hash.
    pub fn is_hashed(&self) -> bool {
        !matches!(self.tree, Derived::Expiry(_))
    }

    /// Whether both derive the same entries from the same rows.
    pub fn is_like(&self, other: &Derivation) -> bool {
        match (&self.tree, &other.tree) {
            (Derived::Local(a), Derived::Local(b)) => {
                self.table.local_indexes.get(*a) == other.table.local_indexes.get(*b)
            }
            (Derived::Fed(FedIndex::Global(a)), Derived::Fed(FedIndex::Global(b))) => {
                (&a.schema, &a.projection) == (&b.schema, &b.projection)
            }
            (Derived::Fed(FedIndex::Vector(a)), Derived::Fed(FedIndex::Vector(b))) => a.definition == b.definition,
            (Derived::Expiry(a), Derived::Expiry(b)) => a == b,
            (Derived::Local(_) | Derived::Fed(_) | Derived::Expiry(_), _) => false,
        }
    }

    /// Applies the entries of the overlay of `rows` to `tree`, which must have exactly the entries of their base.
    pub fn apply_overlay(&self, rows: &Rows, tree: &mut Rows) {
        for change in rows.overlay(None) {
            let entry = |row: Option<&Row>| self.entry(row?);
            tree.replace(entry(change.before).as_ref(), entry(change.after));
        }
    }

    /// The whole tree. It reads no stored rows.
    pub fn snapshot(&self, rows: &TableSnapshot) -> TableSnapshot {
        let mut tree = Rows::on(rows.base().map(|base| base.derived(self)).as_ref(), 0..=u64::MAX);
        rows.partitions().for_each(|rows| self.apply_overlay(rows, &mut tree));
        tree.into()
    }
}
