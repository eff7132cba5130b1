//! The end of a Query or a SELECT on a table: the row after which nothing can follow, so that its key is never a cursor.
//! An index has no such row, because its keys repeat.

use crate::table::Table;
use crate::value::Item;
use crate::value::key::{self, KeyRange, OrderedBytes};

/// The far end of the rows of a table that a request reads, in its direction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    /// Upwards: the first key behind them.
    Upper(Option<OrderedBytes>),
    /// Downwards: the first key that may be among them.
    Lower(OrderedBytes),
}

impl End {
    /// The end of a range in one direction.
    pub fn of(range: &KeyRange, forward: bool) -> Self {
        if forward {
            End::Upper(range.to.clone())
        } else {
            End::Lower(range.from.clone())
        }
    }

    /// True if a row is the last that there can be: the one of a whole key, or of the closed end of a range.
    pub(super) fn is_at(&self, row: &OrderedBytes) -> bool {
        match self {
            End::Upper(to) => key::successor(row.as_bytes()) == *to,
            // The range of `begins_with` starts at the prefix, without the two zeros that end a string or a binary.
            End::Lower(from) => matches!(row.as_bytes().strip_prefix(from.as_bytes()), Some([] | [0, 0])),
        }
    }

    /// True if an item of the table is the last that there can be.
    pub fn is_item(&self, table: &Table, item: &Item) -> bool {
        let row = table.row_key(item.attributes());
        row.is_some_and(|row| self.is_at(&row.bytes))
    }
}
