//! Splits: a partition that has grown too large or too busy becomes two, between two hashes. So item collections stay whole.
//!
//! The leader appends the place of the cut. Nothing is written behind it, and nobody is served any more. Once that entry is applied, the
//! leader hands the admin actor both halves of its state: cuts of trees, which copy no row. The halves begin as partitions of their own.

use super::log::{Hold, Prepared, RowChange};
use super::state::State;
use crate::value::key::{OrderedBytes, PartitionHash, hash_of};
use std::rc::Rc;

impl State {
    /// The states of the partitions below a hash, and from it on. What both need, both have.
    pub(super) fn split(&self, at: PartitionHash) -> [State; 2] {
        let (below, above) = self.rows.cut(at);
        let (locals_below, locals_above) = self.locals.iter().map(|tree| tree.cut(at)).unzip();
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
