//! Plans: the work that the cluster is to do for a valid request, and its results.
//!
//! A plan holds everything that the cluster needs, bound to snapshots of the tables. The cluster looks nothing up by name and
//! never sees a request. [`Reply`] travels beside the work and is for `respond` only. Planning finds, in AWS's order, the faults
//! of a request against its table: the table, the index, keys, index keys, duplicates, sizes. [`evaluate()`] finds the faults
//! that depend on the stored item.

pub(super) mod annotation;
pub(super) mod backup;
pub(super) mod batch;
mod closed;
mod diagnosis;
mod end;
mod evaluate;
pub(super) mod item;
mod iterator;
mod keys;
pub(super) mod kinesis;
mod known;
mod known_query;
pub(super) mod restore;
pub(super) mod search;
mod select;
pub(super) mod statement;
pub(super) mod stream;
pub(super) mod table;
pub(super) mod transaction;
pub(super) mod transfer;
mod transfer_arn;
mod vector;
pub(super) mod walk;
mod work;

pub use batch::rows;
pub use closed::{Closed, ClosedEntries};
pub use diagnosis::Diagnosis;
pub use end::End;
pub use evaluate::{attempted, evaluate};
pub use iterator::ShardIterator;
pub use known::KnownPlans;
pub use transfer::{export_query, imported_table};
pub use work::*;

use super::respond::Reply;
use crate::error::{Error, Missing};
use crate::table::{Catalog, Table};
use std::rc::Rc;

/// What is to be done, and what the answer needs to know about the request.
#[derive(Debug)]
pub struct Plan {
    /// For the cluster.
    pub work: Work,
    /// For `respond`; opaque to the cluster.
    pub reply: Reply,
}

// On wasm, larger values are moved by a call, and every request's plan is moved several times. What is larger is boxed.
#[cfg(target_pointer_width = "32")]
const _: () = assert!(size_of::<Plan>() <= 64);

impl Plan {
    /// The plan of a request that the catalog can answer.
    pub(super) fn answered(tree: Vec<u8>) -> Self {
        Plan {
            work: Work::Answer,
            reply: Reply::Answered(tree),
        }
    }
}

/// A table's name as a caller wrote it: nearly always the table's own, which is shared.
fn shown_name(table: &Table, name: &str) -> Rc<str> {
    if table.name.as_str() == name {
        table.name.shared()
    } else {
        Rc::from(name)
    }
}

/// The table of a data-plane operation. AWS does not name the one that is missing.
fn usable(catalog: &Catalog, name: &str) -> Result<Rc<Table>, Error> {
    catalog.usable(name).cloned().ok_or_else(|| unusable(name))
}

#[cold]
fn unusable(table: &str) -> Error {
    let table = table.to_owned();
    Error::ResourceNotFoundException(Missing::Unusable { table })
}
