//! The rows of a partition that have a TTL, ordered by expiry time.
//!
//! A TTL value may refer to the callers' clock ([`CallersClock`]). It is converted to the region's clock when first
//! seen, so the row's remaining lifetime is unaffected if the two clocks drift apart later.

use crate::btree::Tree;
use crate::replica::{Entry, Row, RowChange};
use crate::table::{AttributeName, Expiry, RowKey};
use crate::time::{CallersClock, Time};
use crate::value::key::{OrderedBytes, PartitionHash};

#[derive(Clone, Debug)]
pub(super) struct ExpiryQueue {
    attribute: AttributeName,
    /// Keyed by big-endian expiry time, then row key.
    rows: Tree<Row>,
    /// Rows whose expiry was converted, keyed by key length, row key and converted expiry, for lookup on the next
    /// write.
    converted: Tree<Row>,
}

/// A row with a TTL.
pub(super) struct Due {
    /// Expiry on the region's clock.
    pub at: Expiry,
    /// The value of the TTL attribute.
    pub stated: Expiry,
    pub key: RowKey,
}

const EXPIRY_BYTES: usize = size_of::<u64>();

impl ExpiryQueue {
    pub fn new(attribute: AttributeName) -> Self {
        ExpiryQueue {
            attribute,
            rows: Tree::new(),
            converted: Tree::new(),
        }
    }

    /// The TTL attribute.
    pub fn attribute(&self) -> &AttributeName {
        &self.attribute
    }

    /// The rows, earliest expiry first.
    pub fn iter(&self) -> impl Iterator<Item = Due> {
        self.rows.iter().filter_map(|row| {
            let (at, key) = row.key().split_first_chunk::<EXPIRY_BYTES>()?;
            let hash = key.first_chunk().map(|hash| PartitionHash(u64::from_be_bytes(*hash)))?;
            let bytes = OrderedBytes::new(key);
            Some(Due {
                at: Expiry(u64::from_be_bytes(*at)),
                stated: Expiry::of(row.item(), &self.attribute)?,
                key: RowKey { hash, bytes },
            })
        })
    }

    /// Adds a backfilled row.
    pub fn add(&mut self, row: &Row, now: Time, clock: CallersClock) {
        if let Some(stated) = Expiry::of(row.item(), &self.attribute) {
            self.insert(row, stated, Expiry(clock.seconds_of_region(stated.0)), now);
        }
    }

    /// Applies a log entry.
    pub fn apply(&mut self, entry: &Entry, now: Time, clock: CallersClock) {
        for change in entry.change.rows() {
            self.change(change, now, clock);
        }
    }

    /// A row whose TTL attribute is unchanged keeps its converted expiry.
    fn change(&mut self, change: &RowChange, now: Time, clock: CallersClock) {
        let stated = |row: &Option<Row>| Expiry::of(row.as_ref()?.item(), &self.attribute);
        let (before, after) = (stated(&change.before), stated(&change.after));
        let mut known = None;
        if let Some((row, stated)) = change.before.as_ref().zip(before) {
            let at = self.take_converted(row).unwrap_or(stated);
            self.rows.remove(&[&at.0.to_be_bytes(), row.key()].concat());
            known = Some(at);
        }
        if let Some((row, stated)) = change.after.as_ref().zip(after) {
            let at = known.filter(|_| before == after);
            let at = at.unwrap_or_else(|| Expiry(clock.seconds_of_region(stated.0)));
            self.insert(row, stated, at, now);
        }
    }

    fn insert(&mut self, row: &Row, stated: Expiry, at: Expiry, now: Time) {
        if at.is_forgotten(now) {
            return;
        }
        let at_bytes = at.0.to_be_bytes();
        let entry = |key: Vec<u8>| Row::of_size(&key, row.item().clone(), 0);
        self.rows.insert(entry([&at_bytes, row.key()].concat()));
        if at != stated {
            self.converted
                .insert(entry([&key_prefix(row), at_bytes.as_slice()].concat()));
        }
    }

    /// Removes and returns a row's converted expiry.
    fn take_converted(&mut self, row: &Row) -> Option<Expiry> {
        if self.converted.is_empty() {
            return None;
        }
        let key = key_prefix(row);
        let found = self.converted.range(key.as_slice()..).next()?;
        let at = *found.key().strip_prefix(key.as_slice())?.first_chunk()?;
        self.converted.remove(&[key.as_slice(), &at].concat());
        Some(Expiry(u64::from_be_bytes(at)))
    }
}

/// A row's key prefix in `converted`. The length distinguishes keys with a common prefix.
fn key_prefix(row: &Row) -> Vec<u8> {
    [&(row.key().len() as u32).to_be_bytes(), row.key()].concat()
}
