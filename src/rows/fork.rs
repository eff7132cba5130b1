//! Gives a fork bases of its own.
//!
//! A fork loads the segments that it needs when it is created. Through a shared base it would later reach others: the output of a backfill,
//! which the origin stores, or the tree of an index that only the origin has.

use super::{Base, Build, Derivation, Rebase, TableSnapshot};
use crate::value::key::PartitionHash;
use std::rc::Rc;

/// The copies so far.
#[derive(Debug, Default)]
pub struct ForkedBases {
    /// Moves rows to them.
    pub rebase: Rebase,
    /// Each incomplete backfill, with its copy. Those of a restored table's indexes depend on that of its rows.
    builds: Vec<(Rc<Build>, Rc<Build>)>,
}

impl ForkedBases {
    /// Copies a base, with its trees of these derivations.
    pub fn add(&mut self, base: &Rc<Base>, derivations: &mut dyn Iterator<Item = Derivation>) {
        let copy = self.add_tree(base);
        for derivation in derivations {
            if let Some(tree) = base.known(&derivation) {
                copy.set_derived(&derivation, &self.add_tree(&tree));
            }
        }
    }

    fn add_tree(&mut self, base: &Rc<Base>) -> Rc<Base> {
        if let Some((copy, _)) = self.rebase.successor(base) {
            return Rc::clone(copy);
        }
        let copy = self.copy(base);
        (self.rebase).add(TableSnapshot::on(Some(base), [PartitionHash(0)]), Rc::clone(&copy));
        copy
    }

    fn copy(&mut self, base: &Base) -> Rc<Base> {
        let build = base.build().map(|build| {
            if let Some((_, copy)) = self.builds.iter().find(|(known, _)| Rc::ptr_eq(known, &build)) {
                return Rc::clone(copy);
            }
            let copy = build.resumed_on(self.copy(build.source()));
            self.builds.push((build, Rc::clone(&copy)));
            copy
        });
        base.with_build(build)
    }
}
