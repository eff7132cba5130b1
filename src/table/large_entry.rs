//! The one exception to AWS's item size limit: the large entries of `snowglobe/kv`. See "Large values" in
//! docs/internals/storage-format.md.
//!
//! The item carries the mark, not its table, so it can be imported, copied or restored into any table with the store's key schema.

use super::{KeyAttribute, Table};
use crate::limits;
use crate::value::flat::Map;
use crate::value::key::KeyType;

/// The attribute that marks a large entry. Its name is permanent.
const MARK: &[u8] = b"snowglobeLarge";

/// Whether an item is marked, and within the higher limit. Its flat bytes count too, because they must fit in a frame of a snapshot.
#[cold]
pub fn is_large_entry(size_bytes: usize, item: Map<'_>) -> bool {
    let flat_bytes: usize = item.iter().map(|(name, value)| name.len() + value.bytes().len()).sum();
    size_bytes.max(flat_bytes + 3 * item.len()) <= limits::LARGE_ENTRY_BYTES_MAX && item.get(MARK).is_some()
}

impl Table {
    /// Whether an item is within the size limit, not counting its entries in local indexes.
    pub fn fits_item(&self, size_bytes: usize, item: Map<'_>) -> bool {
        size_bytes <= limits::ITEM_SIZE_BYTES_MAX || self.takes_large_entries() && is_large_entry(size_bytes, item)
    }

    #[cold]
    fn takes_large_entries(&self) -> bool {
        let is_string = |half: &[KeyAttribute], name: &str| matches!(half, [key] if key.name.as_str() == name && key.key_type == KeyType::S);
        is_string(&self.schema.partition, "pk") && is_string(&self.schema.sort, "sk") && self.local_indexes.is_empty()
    }
}
