//! Finds the differences between a tree and an earlier snapshot of it. Subtrees that both share are skipped, so the work depends
//! on the number of changes, not of rows.

use super::Row;
use super::node::Node;
use std::cmp::Ordering;

/// One key at which two trees differ; never `None` on both sides.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RowDifference<'t, R> {
    /// The row in the earlier tree.
    pub before: Option<&'t R>,
    /// The row in the later tree.
    pub after: Option<&'t R>,
}

/// The changes from one tree to another, in key order.
pub struct Diff<'t, R> {
    before: Side<'t, R>,
    after: Side<'t, R>,
}

/// What is still to be compared in one tree.
struct Side<'t, R> {
    /// Subtrees, the nearest last; they come after `rows`.
    nodes: Vec<&'t Node<R>>,
    rows: &'t [R],
}

/// What comes next in one tree: a row, or a subtree not opened yet.
enum Next<'t, R> {
    Row(&'t R),
    Node(&'t Node<R>),
}

impl<R> Clone for Next<'_, R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<R> Copy for Next<'_, R> {}

impl<'t, R: Row> Next<'t, R> {
    fn is(self, other: Self) -> bool {
        match (self, other) {
            (Next::Row(own), Next::Row(other)) => own.is_identical(other),
            (Next::Node(own), Next::Node(other)) => own.is(other),
            _ => false,
        }
    }

    fn key(self) -> &'t [u8] {
        match self {
            Next::Row(row) => row.key(),
            Next::Node(node) => node.first().map_or(&[], Row::key),
        }
    }
}

impl<'t, R: Row> Side<'t, R> {
    fn new(root: Option<&'t Node<R>>) -> Self {
        Side {
            nodes: root.into_iter().collect(),
            rows: &[],
        }
    }

    fn next(&self) -> Option<Next<'t, R>> {
        let row = self.rows.first().map(Next::Row);
        row.or_else(|| self.nodes.last().copied().map(Next::Node))
    }

    /// Drops what comes next.
    fn pass(&mut self) {
        match self.rows {
            [_, rest @ ..] => self.rows = rest,
            [] => drop(self.nodes.pop()),
        }
    }

    /// Takes the subtree that comes next apart, one level.
    fn open(&mut self) {
        debug_assert!(self.rows.is_empty(), "rows come before subtrees");
        match self.nodes.pop() {
            Some(Node::Leaf(leaf)) => self.rows = leaf.rows(),
            Some(Node::Branch(branch)) => self.nodes.extend(branch.children().iter().rev()),
            None => {}
        }
    }
}

impl<'t, R: Row> Diff<'t, R> {
    pub(super) fn new(before: Option<&'t Node<R>>, after: Option<&'t Node<R>>) -> Self {
        let mut diff = Diff {
            before: Side::new(None),
            after: Side::new(None),
        };
        match (before, after) {
            (Some(before), Some(after)) if before.is(after) => {}
            (Some(before), Some(after)) => diff.open_both(before, after),
            _ => (diff.before, diff.after) = (Side::new(before), Side::new(after)),
        }
        diff
    }

    /// Continues with two subtrees, without the children or rows that they share at either end.
    fn open_both(&mut self, before: &'t Node<R>, after: &'t Node<R>) {
        let (before, after) = match (before, after) {
            (Node::Leaf(before), Node::Leaf(after)) => {
                (self.before.rows, self.after.rows) = unshared(before.rows(), after.rows(), R::is_identical);
                return;
            }
            (Node::Branch(before), Node::Branch(after)) => unshared(before.children(), after.children(), Node::is),
            _ => (std::slice::from_ref(before), std::slice::from_ref(after)),
        };
        self.before.nodes.extend(before.iter().rev());
        self.after.nodes.extend(after.iter().rev());
    }
}

/// Two slices without their common prefix and suffix.
fn unshared<'t, T>(a: &'t [T], b: &'t [T], is_same: impl Fn(&T, &T) -> bool) -> (&'t [T], &'t [T]) {
    let start = a.iter().zip(b).take_while(|(a, b)| is_same(a, b)).count();
    let (a, b) = (&a[start..], &b[start..]);
    let length = a.len().min(b.len());
    let mut ends = a[a.len() - length..].iter().zip(&b[b.len() - length..]);
    let end = length - ends.rposition(|(a, b)| !is_same(a, b)).map_or(0, |at| at + 1);
    (&a[..a.len() - end], &b[..b.len() - end])
}

impl<'t, R: Row> Iterator for Diff<'t, R> {
    type Item = RowDifference<'t, R>;

    fn next(&mut self) -> Option<RowDifference<'t, R>> {
        loop {
            let (before, after) = (self.before.next(), self.after.next());
            // The side with the smaller key goes on alone. At equal keys a shared subtree is on top of both sides at
            // once: whatever contains it is taller and was opened first.
            let order = match (before, after) {
                (None, None) => return None,
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                // Most neighbours of a change are shared, and reading their keys would miss the CPU cache.
                (Some(before), Some(after)) if before.is(after) => {
                    self.before.pass();
                    self.after.pass();
                    continue;
                }
                (Some(before), Some(after)) => crate::bytes::compare(before.key(), after.key()),
            };
            match (order, before, after) {
                (Ordering::Less, Some(Next::Row(row)), _) => {
                    self.before.pass();
                    return Some(RowDifference {
                        before: Some(row),
                        after: None,
                    });
                }
                (Ordering::Greater, _, Some(Next::Row(row))) => {
                    self.after.pass();
                    return Some(RowDifference {
                        before: None,
                        after: Some(row),
                    });
                }
                (Ordering::Less, ..) => self.before.open(),
                (Ordering::Greater, ..) => self.after.open(),
                (Ordering::Equal, Some(Next::Row(before)), Some(Next::Row(after))) => {
                    self.before.pass();
                    self.after.pass();
                    if !before.same(after) {
                        return Some(RowDifference {
                            before: Some(before),
                            after: Some(after),
                        });
                    }
                }
                (Ordering::Equal, Some(Next::Node(before)), Some(Next::Node(after))) => {
                    match before.height().cmp(&after.height()) {
                        Ordering::Greater => self.before.open(),
                        Ordering::Less => self.after.open(),
                        Ordering::Equal => {
                            self.before.pass();
                            self.after.pass();
                            self.open_both(before, after);
                        }
                    }
                }
                (Ordering::Equal, Some(Next::Node(_)), _) => self.before.open(),
                (Ordering::Equal, ..) => self.after.open(),
            }
        }
    }
}
