//! The catalogue's record of a table's trees.
//!
//! ```text
//! field 1 := base                     the rows; it comes first
//! field 3 := position:varint base     an LSI
//! field 5 := index:varint base        a GSI or a vector index
//! field 7 := base                     the TTL index
//! ```
//!
//! A derived tree that is missing is backfilled.

use crate::fields::{self, Decoder, Encoder, FieldError};
use crate::rows::{Base, BuildProgress, Derivation, Derived};
use crate::runs::SegmentPool;
use crate::table::{IndexId, Table};
use std::rc::Rc;

const ROWS: u64 = 1;
const LOCAL: u64 = 3;
const FED: u64 = 5;
const EXPIRY: u64 = 7;

/// Identifies a tree across restarts: the id of its table, the tag of its field, and its position or index id, or else 0.
pub type TreeId = [u32; 3];

pub(super) fn id_of(table: &Table, tree: Option<&Derived>) -> TreeId {
    let (tag, id) = field_of(tree);
    [table.id.0, tag as u32, id.unwrap_or(0)]
}

fn field_of(tree: Option<&Derived>) -> (u64, Option<u32>) {
    match tree {
        None => (ROWS, None),
        Some(Derived::Local(position)) => (LOCAL, Some(*position as u32)),
        Some(Derived::Fed(index)) => (FED, Some(index.id().0)),
        Some(Derived::Expiry(_)) => (EXPIRY, None),
    }
}

/// Appends a derived tree, or the rows.
pub(super) fn write(tree: Option<&Derived>, base: &Base, progress: Option<&BuildProgress>, out: &mut Encoder) {
    let (tag, id) = field_of(tree);
    out.field(tag, |out| {
        id.into_iter().for_each(|id| out.uint(id.into()));
        base.write(progress, out);
    });
}

/// The base of a table, without its derived trees.
pub(crate) fn read_rows(mut input: Decoder<'_>, pool: &mut SegmentPool) -> Result<Rc<Base>, FieldError> {
    match input.field()? {
        Some((ROWS, content)) => Base::read(content, None, pool),
        Some(_) | None => Err(FieldError::Malformed),
    }
}

/// The base of a table, with those of its derived trees.
pub(super) fn read(table: &Rc<Table>, mut input: Decoder<'_>, pool: &mut SegmentPool) -> Result<Rc<Base>, FieldError> {
    let mut rows: Option<Rc<Base>> = None;
    while let Some((tag, mut content)) = input.field()? {
        let tree = match tag {
            ROWS => {
                rows = Some(Base::read(content, None, pool)?);
                continue;
            }
            LOCAL => Some(Derived::Local(content.u32()? as usize)),
            FED => table.fed_index(IndexId(content.u32()?)).map(Derived::Fed),
            EXPIRY => (table.time_to_live.as_ref()).map(|setting| Derived::Expiry(setting.attribute.clone())),
            _ => {
                fields::skip(tag)?;
                continue;
            }
        };
        let (rows, tree) = rows.as_ref().zip(tree).ok_or(FieldError::Malformed)?;
        let derivation = Derivation::new(table, tree);
        rows.set_derived(&derivation, &Base::read(content, Some(&derivation), pool)?);
    }
    rows.ok_or(FieldError::Malformed)
}
