//! DynamoDB's sizes of values, attributes and items in bytes, computed from the flat form.
//!
//! The 400 KB limit, the 1 MB page and consumed capacity use these sizes. They differ from the number of flat bytes. The rules
//! were measured on AWS byte by byte. Values must have been admitted: a malformed one counts nothing.

use super::flat::{Collection, Cursor, Malformed, Map, Tag, ValueRef};
use super::number;

/// What a list or a map counts for by itself.
pub(super) const COLLECTION_BYTES: usize = 3;

/// What each element of a list or entry of a map counts for besides its content.
pub const ELEMENT_BYTES: usize = 1;

/// Bounds the stack of all code that walks a stored item. It is well above what admission accepts.
const STORED_LEVELS_MAX: usize = 128;

/// The size of a value without its name.
pub fn value_size(value: ValueRef<'_>) -> usize {
    admitted(elements_size(value.unmarked().bytes(), 1, false, usize::MAX))
}

/// The size of a top-level attribute: its name in UTF-8 and its value.
pub fn attribute_size(name: &[u8], value: ValueRef<'_>) -> usize {
    name.len() + value_size(value)
}

/// The size of an item, a key or a projected image: the sum of its attributes.
pub fn item_size(attributes: Map<'_>) -> usize {
    admitted(elements_size(
        attributes.0.body.rest(),
        attributes.len(),
        true,
        usize::MAX,
    ))
}

/// The same of an item that may be malformed. This is the only check of its layout, which the JavaScript decoder trusts.
pub(super) fn stored_item_size(attributes: Map<'_>) -> Option<usize> {
    elements_size(attributes.0.body.rest(), attributes.len(), true, STORED_LEVELS_MAX).ok()
}

fn admitted(size: Result<usize, Malformed>) -> usize {
    debug_assert!(size.is_ok(), "sizes are asked of admitted values");
    size.unwrap_or(0)
}

/// The size of the `count` values or map entries that fill `bytes`. Every item that is read from storage passes here, so only
/// collections take a call.
fn elements_size(bytes: &[u8], count: usize, has_names: bool, levels: usize) -> Result<usize, Malformed> {
    let levels = levels.checked_sub(1).ok_or(Malformed)?;
    let (mut cursor, mut size) = (Cursor::new(bytes), 0);
    for _ in 0..count {
        if has_names {
            size += cursor.text()?.len();
        }
        size += match cursor.tag()? {
            Tag::Null | Tag::False | Tag::True => 1,
            Tag::S | Tag::B => cursor.text()?.len(),
            Tag::N => number::size_bytes(cursor.text()?),
            tag @ (Tag::Ss | Tag::Ns | Tag::Bs) => members_size(cursor.collection()?, tag == Tag::Ns)?,
            tag @ (Tag::L | Tag::M) => {
                let Collection { count, body } = cursor.collection()?;
                COLLECTION_BYTES + count * ELEMENT_BYTES + elements_size(body.rest(), count, tag == Tag::M, levels)?
            }
            Tag::NullFalse | Tag::NoDatatype | Tag::ManyDatatypes | Tag::Attributes | Tag::Attribute | Tag::Time => {
                return Err(Malformed);
            }
        };
    }
    cursor.is_empty().then_some(size).ok_or(Malformed)
}

fn members_size(members: Collection<'_>, are_numbers: bool) -> Result<usize, Malformed> {
    let Collection { count, mut body } = members;
    let mut size = 0;
    for _ in 0..count {
        let member = body.text()?;
        size += if are_numbers {
            number::size_bytes(member)
        } else {
            member.len()
        };
    }
    body.is_empty().then_some(size).ok_or(Malformed)
}

#[cfg(test)]
mod tests {
    use crate::value::Item;
    use crate::value::flat::{Tag, Writer};

    /// The size of a stored item with one attribute: `value` within `depth` lists.
    fn stored_size(depth: usize, value: &[u8]) -> Option<usize> {
        let mut writer = Writer::new();
        let mut opened = vec![writer.open(Tag::Attributes, 1)];
        writer.text(b"a");
        opened.extend((0..depth).map(|_| writer.open(Tag::L, 1)));
        writer.entries(value);
        while let Some(open) = opened.pop() {
            writer.close(open);
        }
        Item::from_stored(writer.bytes()).map(|item| item.size_bytes())
    }

    #[test]
    fn a_stored_item_cannot_exhaust_the_stack() {
        assert_eq!(stored_size(32, &[Tag::Null as u8]), Some(1 + 32 * 4 + 1));
        assert_eq!(stored_size(100_000, &[Tag::Null as u8]), None);
        let mut markers = vec![Tag::Attribute as u8; 100_000];
        markers.push(Tag::Null as u8);
        assert_eq!(stored_size(0, &markers), None);
    }

    #[test]
    fn a_stored_collection_has_no_bytes_after_its_elements() {
        assert_eq!(stored_size(1, &[Tag::Null as u8, 0]), None);
        assert_eq!(stored_size(0, &[Tag::Ss as u8, 3, 0, 0, 0, 1, 1, b'x']), Some(2));
        assert_eq!(stored_size(0, &[Tag::Ss as u8, 4, 0, 0, 0, 1, 1, b'x', 0]), None);
    }
}
