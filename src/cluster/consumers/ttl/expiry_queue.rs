//! The rows of a partition that have a TTL, ordered by expiry time. In a stored database, this is an overlay on the table's TTL index.
//!
//! A TTL value may refer to the callers' clock ([`CallersClock`]). It is converted to the region's clock when first
//! seen, so the row's remaining lifetime is unaffected if the two clocks drift apart later. Conversions are not stored.

use crate::btree::Tree;
use crate::replica::{Entry, Row};
use crate::rows::{Derivation, Derived, Hashes, READ_AHEAD_BYTES, Rebase, Rows, TableSnapshot, expiry_key};
use crate::runs::Unread;
use crate::table::{AttributeName, Expiry, RowKey, Table};
use crate::time::{CallersClock, Time};
use crate::value::Item;
use crate::value::flat::{Tag, Writer};
use crate::value::key::{KeyRange, OrderedBytes, hash_of};
use std::ops::ControlFlow;
use std::rc::Rc;

const EXPIRY_BYTES: usize = size_of::<u64>();
/// Maximum deletions per sweep.
pub(super) const SWEEP_ROWS_MAX: usize = 1_000;
/// All partitions share the stored index, so a sweep also passes the entries of others.
const EXAMINED_MAX: usize = 64 * SWEEP_ROWS_MAX;
/// Each conversion takes memory. After the clock was set back, stored rows beyond these keep their stated expiry, which is the later one.
const SET_BACK_ROWS_MAX: usize = 20_000;

#[derive(Clone, Debug)]
pub(super) struct ExpiryQueue {
    attribute: AttributeName,
    /// Keyed by big-endian expiry time, then row key. An entry has an item only if its expiry was converted.
    rows: Rows,
    /// Rows whose expiry was converted, keyed by key length, row key and converted expiry, for lookup on the next
    /// write.
    converted: Tree<Row>,
    empty: Item,
    /// The hashes of the partition.
    hashes: Hashes,
    /// The partition has no stored entry below this key; `None` if it has none at all. It spares sweeps the tombstones of earlier ones.
    floor: Option<OrderedBytes>,
    conversion: Option<Conversion>,
    /// A sweep that is waiting for blocks.
    sweep: Option<Sweep>,
    /// The first entry that a checkpoint has stored during that sweep, which may have passed its key before it was written.
    overlooked: Option<OrderedBytes>,
    /// The end of the last unreadable range that has stopped a sweep. The next one continues there if the first range still fails.
    resume: Option<OrderedBytes>,
    /// Whether the last sweep could not read the stored entries.
    pub is_unreadable: bool,
}

/// The stored entries that were there at the start, and are yet to be converted.
#[derive(Clone, Debug)]
struct Conversion {
    entries: TableSnapshot,
    rest: KeyRange,
    clock: CallersClock,
    /// Entries that were read, and may have changed since.
    found: Vec<Row>,
    rows_left: usize,
}

#[derive(Clone, Debug)]
struct Sweep {
    rest: KeyRange,
    due: Vec<Row>,
    examined: usize,
    /// The start of the first damaged or unreadable range that it has skipped.
    skipped: Option<OrderedBytes>,
    /// Whether the storage has failed one of its reads. A second failure ends it, because an outage would fail every block.
    has_failed: bool,
}

/// A row with a TTL.
pub(super) struct Due {
    /// The value of the TTL attribute.
    pub stated: Expiry,
    pub key: RowKey,
}

/// The expiry on the region's clock, and the row key.
fn split(key: &[u8]) -> (Expiry, &[u8]) {
    let parts = key.split_first_chunk::<EXPIRY_BYTES>();
    parts.map_or((Expiry(0), &[]), |(at, row)| (Expiry(u64::from_be_bytes(*at)), row))
}

fn first_key_at(expiry: Expiry) -> OrderedBytes {
    OrderedBytes::new(&expiry_key(expiry, &[]))
}

fn owns(hashes: &Hashes, entry: &Row) -> bool {
    hash_of(split(entry.key()).1).is_some_and(|hash| hashes.contains(&hash.0))
}

impl ExpiryQueue {
    pub fn new(attribute: AttributeName) -> Self {
        ExpiryQueue {
            attribute,
            rows: Rows::default(),
            converted: Tree::new(),
            empty: Item::empty(),
            hashes: 0..=u64::MAX,
            floor: None,
            conversion: None,
            sweep: None,
            overlooked: None,
            resume: None,
            is_unreadable: false,
        }
    }

    /// Starts with the entries of the base of a partition's `rows`. Their overlay follows as a backfill.
    pub fn start(&mut self, table: &Rc<Table>, rows: &Rows, clock: CallersClock) {
        let derivation = Derivation::new(table, Derived::Expiry(self.attribute.clone()));
        let Some(base) = rows.base().map(|base| base.derived(&derivation)) else {
            return;
        };
        self.rows = Rows::on(Some(&base), 0..=u64::MAX);
        self.hashes = rows.hashes();
        self.floor = (!base.is_empty() && base.earliest < u64::MAX).then(|| first_key_at(Expiry(base.earliest)));
        let is_shifted = clock.ahead_seconds != 0 && clock.until_seconds > 0;
        let first = if is_shifted {
            Some(0)
        } else {
            clock.former.map(|former| former.last_seconds)
        };
        self.conversion = first.filter(|_| self.floor.is_some()).map(|first| Conversion {
            entries: self.rows.clone().into(),
            rest: KeyRange {
                from: first_key_at(Expiry(first)),
                to: clock
                    .former
                    .is_none()
                    .then(|| first_key_at(Expiry(clock.until_seconds))),
            },
            clock,
            found: Vec::new(),
            rows_left: if is_shifted || base.pager.is_resident() {
                usize::MAX
            } else {
                SET_BACK_ROWS_MAX
            },
        });
    }

    /// The TTL attribute.
    pub fn attribute(&self) -> &AttributeName {
        &self.attribute
    }

    /// The first key that may be an entry of the partition, apart from those that expired too long ago.
    fn first(&self, now: Time) -> Option<OrderedBytes> {
        let oldest = first_key_at(Expiry::oldest(now));
        let added = self.rows.added().range(oldest.as_bytes()..).next();
        let added = added.map(|entry| OrderedBytes::new(entry.key()));
        added
            .into_iter()
            .chain(self.floor.clone().map(|floor| floor.max(oldest)))
            .min()
    }

    /// No row expires before this time. Without stored entries, it is the earliest expiry.
    pub fn earliest(&self, now: Time) -> Option<Expiry> {
        match self.conversion {
            Some(_) => Some(Expiry::oldest(now)),
            None => Some(split(self.first(now)?.as_bytes()).0),
        }
    }

    /// Whether every expiry is the stated one, as in the stored index.
    pub fn is_unconverted(&self) -> bool {
        self.converted.is_empty() && self.conversion.is_none()
    }

    /// Moves the queue to a new checkpoint.
    pub fn rebase(&mut self, rebase: &Rebase, now: Time) {
        let Some((base, image)) = self.rows.base().and_then(|base| rebase.successor(base)) else {
            return;
        };
        let mut own = Rows::on(self.rows.base(), 0..=u64::MAX);
        for change in image.overlay(None).filter(|change| owns(&self.hashes, change.row)) {
            own.replace(change.before, change.after.cloned());
        }
        if self.sweep.is_some() {
            let added = self.rows.added().first().map(|entry| OrderedBytes::new(entry.key()));
            self.overlooked = added.into_iter().chain(self.overlooked.take()).min();
        }
        self.floor = self.first(now);
        self.rows = self.rows.rebased(&own, base);
        // The old index would otherwise stay stored, with its deleted or unencrypted keys.
        self.conversion.take_if(|conversion| {
            let mut changed = 0;
            for rows in conversion.entries.partitions_mut() {
                *rows = rows.rebased(&own, base);
                changed += rows.overlay_len();
            }
            // While TTL is paused, no sweep completes it.
            changed > SET_BACK_ROWS_MAX && conversion.rows_left <= SET_BACK_ROWS_MAX
        });
    }

    /// The rows to delete now.
    ///
    /// # Errors
    /// [`Unread::Miss`]. Repeating the call continues the sweep. Entries in a damaged or unreadable block wait for a later sweep.
    pub fn due(&mut self, now: Time, rows_max: usize) -> Result<Vec<Due>, Unread> {
        let is_backfilling = self.rows.base().is_some_and(|base| base.is_backfilling());
        let skips_stored = is_backfilling || self.floor.is_none();
        self.is_unreadable = false;
        let stored = match skips_stored {
            true => Err(Unread::Failed),
            false => self
                .convert()
                .and_then(|()| self.scan(self.rows.clone(), now, rows_max)),
        };
        self.is_unreadable |= !skips_stored && matches!(stored, Err(Unread::Failed));
        let due = match stored {
            Err(Unread::Miss) => return Err(Unread::Miss),
            Ok((due, next)) if !due.is_empty() || !self.is_unreadable => {
                let first = due.first().map(|entry| OrderedBytes::new(entry.key())).or(next);
                let first = first.into_iter().chain(self.overlooked.take()).min();
                self.floor = first.zip(self.floor.take()).map(|(first, floor)| first.max(floor));
                due
            }
            Ok(_) | Err(Unread::Failed) => self.scan(self.rows.added().clone().into(), now, rows_max)?.0,
        };
        let due = due.iter().filter_map(|entry| {
            let (at, key) = split(entry.key());
            Some(Due {
                stated: Expiry::of(entry.item(), &self.attribute).unwrap_or(at),
                key: RowKey {
                    hash: hash_of(key)?,
                    bytes: OrderedBytes::new(key),
                },
            })
        });
        Ok(due.collect())
    }

    /// The partition's entries that are due, and the key at which the scan has stopped.
    fn scan(&mut self, rows: Rows, now: Time, rows_max: usize) -> Result<(Vec<Row>, Option<OrderedBytes>), Unread> {
        let mut sweep = self.sweep.take().unwrap_or_else(|| Sweep {
            rest: self
                .first(now)
                .map_or_else(KeyRange::nothing, |from| KeyRange { from, to: None }),
            due: Vec::new(),
            examined: 0,
            skipped: None,
            has_failed: false,
        });
        let mut next = None;
        let scanned = rows.scan(
            &sweep.rest,
            true,
            sweep.examined.saturating_mul(64).min(READ_AHEAD_BYTES),
            |entry| {
                if !split(entry.key()).0.is_due(now) || sweep.due.len() >= rows_max || sweep.examined == EXAMINED_MAX {
                    next = Some(OrderedBytes::new(entry.key()));
                    return ControlFlow::Break(());
                }
                sweep.examined += 1;
                sweep.due.extend(owns(&self.hashes, entry).then(|| entry.clone()));
                ControlFlow::Continue(())
            },
        );
        match scanned {
            Ok(_) if rows.base().is_some() && sweep.due.len() < rows_max => self.resume = None,
            Ok(_) => {}
            Err(interrupted) => {
                let failed = rows.base().filter(|_| interrupted.cause == Unread::Failed);
                let Some((end, is_damaged)) = failed.and_then(|base| base.parts().0.end_of_failure(&interrupted.rest))
                else {
                    sweep.rest = interrupted.rest;
                    self.sweep = (interrupted.cause == Unread::Miss).then_some(sweep);
                    return Err(interrupted.cause);
                };
                sweep.skipped.get_or_insert(interrupted.rest.from);
                if is_damaged || !std::mem::replace(&mut sweep.has_failed, true) {
                    sweep.rest.from = self.resume.clone().filter(|resume| *resume > end).unwrap_or(end);
                    self.sweep = Some(sweep);
                    return self.scan(rows, now, rows_max);
                }
                self.resume = Some(end);
            }
        }
        // The next sweep tries that range again.
        if let Some(skipped) = sweep.skipped {
            self.is_unreadable = true;
            self.overlooked = self.overlooked.take().into_iter().chain([skipped]).min();
        }
        Ok((sweep.due, next))
    }

    /// Converts the expiry of the stored entries that were there at the start.
    fn convert(&mut self) -> Result<(), Unread> {
        while let Some(conversion) = &mut self.conversion {
            let Conversion {
                entries,
                rest,
                clock,
                found,
                rows_left,
            } = conversion;
            let clock = *clock;
            if let Some(entry) = found.last().cloned() {
                let current = self.rows.get(entry.key())?.filter(|current| *current == entry);
                found.pop();
                let (stated, key) = split(entry.key());
                if current.is_some() {
                    self.rows.replace(current.as_ref(), None);
                    self.insert(
                        key,
                        &self.item_with(stated),
                        stated,
                        Expiry(clock.seconds_of_region(stated.0)),
                    );
                }
            } else if rest.is_empty() || *rows_left == 0 {
                self.conversion = None;
            } else {
                entries.scan(rest, true, &mut |entry| {
                    let stated = split(entry.key()).0;
                    if clock.seconds_of_region(stated.0) == stated.0 || !owns(&self.hashes, entry) {
                        return ControlFlow::Continue(());
                    }
                    found.push(entry.clone());
                    *rows_left -= 1;
                    match *rows_left == 0 || found.len() == SWEEP_ROWS_MAX {
                        true => ControlFlow::Break(()),
                        false => ControlFlow::Continue(()),
                    }
                })?;
            }
        }
        Ok(())
    }

    /// An item with nothing but the TTL attribute.
    fn item_with(&self, stated: Expiry) -> Item {
        let mut writer = Writer::new();
        let open = writer.open(Tag::Attributes, 1);
        writer.text(self.attribute.as_bytes());
        writer.scalar(Tag::N, stated.0.to_string().as_bytes());
        writer.close(open);
        Item::from_admitted(writer.bytes())
    }

    /// Applies a backfilled change.
    pub fn add(&mut self, before: Option<&Row>, after: Option<&Row>, clock: CallersClock) {
        self.change(before, None, clock);
        self.change(None, after, clock);
    }

    /// Applies a log entry.
    pub fn apply(&mut self, entry: &Entry, clock: CallersClock) {
        for change in entry.change.rows() {
            self.change(change.before.as_ref(), change.after.as_ref(), clock);
        }
    }

    /// A row whose TTL attribute is unchanged keeps its converted expiry.
    fn change<'a>(&mut self, before: Option<&'a Row>, after: Option<&'a Row>, clock: CallersClock) {
        let stated = |row: Option<&'a Row>| Some((row?, Expiry::of(row?.item(), &self.attribute)?));
        let (before, after) = (stated(before), stated(after));
        if before.map(|(_, stated)| stated) == after.map(|(_, stated)| stated) {
            return;
        }
        if let Some((row, stated)) = before {
            let at = self.take_converted(row.key()).unwrap_or(stated);
            let entry = Row::new(&expiry_key(at, row.key()), self.empty.clone());
            self.rows.replace(Some(&entry), None);
        }
        if let Some((row, stated)) = after {
            self.insert(row.key(), row.item(), stated, Expiry(clock.seconds_of_region(stated.0)));
        }
    }

    fn insert(&mut self, key: &[u8], item: &Item, stated: Expiry, at: Expiry) {
        let item = if at == stated { &self.empty } else { item };
        let entry = |key: Vec<u8>| Row::of_size(&key, item.clone(), 0);
        self.rows.replace(None, Some(entry(expiry_key(at, key))));
        if at != stated {
            self.converted
                .insert(entry([&key_prefix(key), at.0.to_be_bytes().as_slice()].concat()));
        }
    }

    /// Removes and returns a row's converted expiry.
    fn take_converted(&mut self, key: &[u8]) -> Option<Expiry> {
        if self.converted.is_empty() {
            return None;
        }
        let key = key_prefix(key);
        let found = self.converted.range(key.as_slice()..).next()?;
        let at = *found.key().strip_prefix(key.as_slice())?.first_chunk()?;
        self.converted.remove(&[key.as_slice(), &at].concat());
        Some(Expiry(u64::from_be_bytes(at)))
    }
}

/// A row's key prefix in `converted`. The length distinguishes keys with a common prefix.
fn key_prefix(key: &[u8]) -> Vec<u8> {
    [&(key.len() as u32).to_be_bytes(), key].concat()
}
