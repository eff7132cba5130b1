//! The replicas' rows in key order: a copy-on-write B+tree.
//!
//! Owns the order of rows and nothing else: what a row is, how keys are made and what is logged or stored is decided above.
//! Promises that a clone is O(1) and never sees a later change, that a tree nobody shares is changed in place, and that
//! the same calls build the same tree everywhere. Never compares anything but key bytes, never fails, never recurses deeper
//! than the tree is high.
//!
//! ```
//! use snowglobe::btree::{Row, Tree};
//! use std::rc::Rc;
//!
//! #[derive(Clone, Debug, PartialEq)]
//! struct Word(Rc<str>);
//!
//! impl Row for Word {
//!     fn key(&self) -> &[u8] { self.0.as_bytes() }
//!     fn weight(&self) -> usize { self.0.len() }
//!     fn same(&self, other: &Self) -> bool { Rc::ptr_eq(&self.0, &other.0) || self == other }
//! }
//!
//! let mut tree: Tree<Word> = ["snow", "globe", "shake"].map(|word| Word(word.into())).into_iter().fold(
//!     Tree::new(), |mut tree, word| { tree.insert(word); tree });
//! let snapshot = tree.clone();
//! assert!(tree.remove(b"shake").is_some());
//! assert!(tree.range(&b"h"[..]..).map(|word| &*word.0).eq(["snow"]));
//! assert!(snapshot.iter().rev().map(|word| &*word.0).eq(["snow", "shake", "globe"]));
//! assert_eq!(snapshot.diff(&tree).map(|change| change.before.is_some()).collect::<Vec<_>>(), [true]);
//! ```
//!
//! # Layout
//! ```text
//! Branch  heads  [u64; <= 63]        eight bytes of each bound but the first
//!         lows   [Rc<[u8]>; <= 64]   child i holds keys >= lows[i] and < lows[i + 1]; as short as still separates
//!         children, rows below, weight below
//! Leaf    heads  [u64; <= 64]        eight bytes of each key
//!         marks  [u8; <= 64]         a fingerprint of each key
//!         rows   [R; <= 64]          handles in key order; the keys themselves are behind them
//!         weight
//! ```
//! Rows are in leaves only. A key's *head* is its first eight bytes as a big-endian number, padded with zeros: different
//! heads decide, equal ones (`"a"` and `"a\0"`) are settled by the whole keys. Keys here begin with eight bytes of
//! hash, so a search runs through one small array a level and follows a pointer once, at the row it finds. Nodes inside
//! one item collection take their heads after the bytes all their keys share, and follow one pointer to compare those. In leaves
//! that hold parts of several collections the heads of each are the same; there a key is found by its mark.
//!
//! # Invariants
//! [`Tree::check`] asserts them all.
//! - Keys ascend strictly; each is within the bounds of every node above it. The first bound of a branch is the one its
//!   parent has for it, and empty on the left edge.
//! - All leaves are on one level. Nodes hold 24 to 64 entries, a root fewer, but at least one row or two children; the
//!   empty tree has no node.
//! - A node's row count and weight are the sums of what is below it.
//!
//! # Cost
//! | | |
//! |---|---|
//! | `clone`, `len`, `weight`, `is_empty` | O(1) |
//! | `get`, `insert`, `remove`, `seek`, start of a `range` | O(log n) |
//! | a step of a cursor or a range | O(1) on average |
//! | `weight_before`, `nth`, `middle_key`, `cut` | O(log n) nodes |
//! | first change below a node shared with a snapshot | one copy of a node for each level |
//! | `diff`, `same_as` | O(changes * log n) between snapshots, O(n) between strangers |
//! | `bulk_load`, `check` | O(n) |
//!
//! A full node first passes entries on to a sibling, and is split only when both siblings are nearly full: random inserts
//! fill leaves to more than 80 %, inserts in order to 98 % and more.
//!
//! # Why not a map of a library
//! `std::collections::BTreeMap` has no cheap clone: a fork or a checkpoint would copy all rows. `imbl::OrdMap` has one, but keeps no
//! heads and no sums, and cannot be cut. `cargo bench --bench btree` compares the three.
//!
//! Smaller nodes were slower to insert into and to search, and took more memory. Larger ones were no faster.

mod balance;
mod branch;
mod build;
mod check;
mod cursor;
mod diff;
#[cfg(test)]
mod example_tests;
mod head;
mod leaf;
mod mark;
mod node;
mod path;
#[cfg(test)]
mod tests;
mod tree;

pub use build::OutOfOrder;
pub use check::Shape;
pub use cursor::{Cursor, Range};
pub use diff::{Diff, RowDifference};
pub use path::RowHint;
pub use tree::Tree;

/// What a tree holds: a cheap handle (one pointer that counts references) on a row that never changes.
///
/// `key` and `weight` must answer the same for as long as the handle and its clones live.
pub trait Row: Clone {
    /// The key the row is found by; keys are ordered as bytes.
    fn key(&self) -> &[u8];

    /// What the row adds to [`Tree::weight`], in bytes.
    fn weight(&self) -> usize;

    /// Whether two rows with the same key are the same row. Asked by [`Tree::diff`] and [`Tree::same_as`] only; compare
    /// pointers first, contents after.
    fn same(&self, other: &Self) -> bool;

    /// Whether both are handles on one row, so that [`Tree::diff`] need not read it. False is always correct.
    fn is_identical(&self, _other: &Self) -> bool {
        false
    }
}
