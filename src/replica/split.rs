//! Splits: a partition that has grown too large or too busy becomes two, between two hashes. So item collections stay whole.
//!
//! The leader appends the place of the cut. Nothing is written behind it, and nobody is served any more. Once that entry is applied, the
//! leader hands the admin actor both halves of its state: cuts of trees, which copy no row. The halves begin as partitions of their own.

use super::log::{Hold, Prepared, RowChange};
use super::state::State;
use crate::btree::Tree;
use crate::rows::Row;
use crate::value::key::{OrderedBytes, PartitionHash, hash_of};
use std::rc::Rc;

/// The hash at which a partition's rows fall into two halves of nearly as many; none if all have the same.
pub fn split_hash(rows: &Tree<Row>) -> Option<PartitionHash> {
    let first = hash_of(rows.first()?.key())?;
    let middle = hash_of(rows.middle_key()?)?;
    if middle > first {
        return Some(middle);
    }
    let next = PartitionHash(middle.0.checked_add(1)?);
    let behind = rows.range(next.0.to_be_bytes().as_slice()..).next()?;
    hash_of(behind.key())
}

impl State {
    /// The states of the partitions below a hash, and from it on. What both need, both have.
    pub(super) fn split(&self, at: PartitionHash) -> [State; 2] {
        let key = at.0.to_be_bytes();
        let (below, above) = self.rows.cut(&key);
        let (locals_below, locals_above) = self.locals.iter().map(|tree| tree.cut(&key)).unzip();
        let part = |rows, locals, is_below: bool| {
            let owns = |key: &[u8]| hash_of(key).is_some_and(|hash| (hash < at) == is_below);
            State {
                rows,
                locals,
                prepared: self
                    .prepared
                    .iter()
                    .filter_map(|prepared| prepared.part(&owns))
                    .collect(),
                split: None,
                ..self.clone()
            }
        };
        [part(below, locals_below, true), part(above, locals_above, false)]
    }
}

impl Prepared {
    /// What a transaction has prepared of some rows.
    fn part(&self, owns: &impl Fn(&[u8]) -> bool) -> Option<Rc<Prepared>> {
        let held = self.held.iter().filter(|hold| owns(hold.key.as_bytes()));
        let held: Vec<Hold> = held
            .map(|hold| Hold {
                key: OrderedBytes::new(hold.key.as_bytes()),
                writes: hold.writes,
            })
            .collect();
        if held.is_empty() {
            return None;
        }
        let changes = self.changes.iter().filter(|change| owns(change.key()));
        let collections = self.collections.iter().filter(|(_, range)| owns(range.from.as_bytes()));
        Some(Rc::new(Prepared {
            transaction: self.transaction,
            record: self.record.clone(),
            held,
            changes: changes.map(RowChange::without_place).collect(),
            collections: collections.cloned().collect(),
        }))
    }
}

impl RowChange {
    /// The same change for another tree: where the row was found is not true there.
    fn without_place(&self) -> RowChange {
        RowChange {
            place: None,
            ..self.clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::Item;
    use crate::value::flat::{Tag, Writer};

    fn item() -> Item {
        let mut writer = Writer::new();
        let open = writer.open(Tag::Attributes, 0);
        writer.close(open);
        Item::from_admitted(writer.bytes())
    }

    fn rows(hashes: &[u64]) -> Tree<Row> {
        let mut tree = Tree::new();
        for (at, hash) in hashes.iter().enumerate() {
            let key = [hash.to_be_bytes().as_slice(), &[at as u8]].concat();
            tree.insert(Row::of_size(&key, item(), 1));
        }
        tree
    }

    #[test]
    fn a_partition_is_cut_between_hashes_or_not_at_all() {
        assert_eq!(split_hash(&rows(&[])), None);
        assert_eq!(split_hash(&rows(&[7])), None);
        assert_eq!(
            split_hash(&rows(&[7, 7, 7, 7])),
            None,
            "one item collection stays whole"
        );
        assert_eq!(split_hash(&rows(&[1, 2, 3, 4])), Some(PartitionHash(3)));
        assert_eq!(
            split_hash(&rows(&[7, 7, 7, 7, 9])),
            Some(PartitionHash(9)),
            "behind the large collection"
        );
        assert_eq!(split_hash(&rows(&[1, 7, 7, 7, 7])), Some(PartitionHash(7)));
    }
}
