//! The rows of a partition that will expire, sorted by when.
//!
//! A time to live may count from the callers' clock ([`CallersClock`]). The sweeper converts it to the region's clock when it first sees it.
//! However far the two clocks go apart after that, the row lives as long as it was to live from then on.

use crate::btree::Tree;
use crate::replica::{Entry, Row, RowChange};
use crate::table::{AttributeName, Expiry, RowKey};
use crate::time::{CallersClock, Time};
use crate::value::key::{OrderedBytes, PartitionHash};

/// Rows by when they expire.
#[derive(Clone, Debug)]
pub(in crate::cluster) struct ExpiryQueue {
    attribute: AttributeName,
    /// By their expiry's big-endian bytes and their key.
    rows: Tree<Row>,
    /// Those whose expiry was converted, by their key's length, their key and that expiry: so that they are found once they are written
    /// again.
    converted: Tree<Row>,
}

/// A row that expires.
pub(in crate::cluster) struct Due {
    /// When, by the region's clock.
    pub at: Expiry,
    /// When, as the item says.
    pub stated: Expiry,
    /// The row.
    pub key: RowKey,
}

const EXPIRY_BYTES: usize = size_of::<u64>();

impl ExpiryQueue {
    /// No rows yet; `attribute` says when they expire.
    pub fn by(attribute: AttributeName) -> Self {
        ExpiryQueue {
            attribute,
            rows: Tree::new(),
            converted: Tree::new(),
        }
    }

    /// The attribute that says when.
    pub fn attribute(&self) -> &AttributeName {
        &self.attribute
    }

    /// The rows, those that expire first first.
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

    /// Takes in a row that was there.
    pub fn note(&mut self, row: &Row, now: Time, clock: CallersClock) {
        if let Some(stated) = Expiry::of(row.item(), &self.attribute) {
            self.insert(row, stated, Expiry(clock.seconds_of_region(stated.0)), now);
        }
    }

    /// Takes in an entry of the log.
    pub fn follow(&mut self, entry: &Entry, now: Time, clock: CallersClock) {
        for change in entry.change.rows() {
            self.change(change, now, clock);
        }
    }

    /// A row that says the same as before expires when it would have.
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
                .insert(entry([&by_key(row), at_bytes.as_slice()].concat()));
        }
    }

    /// Forgets the converted expiry of a row, and returns it.
    fn take_converted(&mut self, row: &Row) -> Option<Expiry> {
        if self.converted.is_empty() {
            return None;
        }
        let key = by_key(row);
        let found = self.converted.range(key.as_slice()..).next()?;
        let at = *found.key().strip_prefix(key.as_slice())?.first_chunk()?;
        self.converted.remove(&[key.as_slice(), &at].concat());
        Some(Expiry(u64::from_be_bytes(at)))
    }
}

/// What the converted expiry of a row stands under. The length tells keys apart that begin alike.
fn by_key(row: &Row) -> Vec<u8> {
    [&(row.key().len() as u32).to_be_bytes(), row.key()].concat()
}
