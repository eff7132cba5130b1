//! What a table was at each second: its rows, and what the changes of each second have replaced.

use crate::rows::{Row, TableSnapshot};
use crate::sort;
use crate::table::Table;
use crate::value::Item;
use crate::value::key::OrderedBytes;
use std::collections::VecDeque;

/// The past of a table. It holds the rows as they are, shared with the table, and the rows that are no more.
#[derive(Clone, Debug)]
pub struct Past {
    epoch: u64,
    /// The rows at the end of the last second that was noted.
    rows: TableSnapshot,
    /// The second that has not been noted, counted from the epoch.
    current: u64,
    /// What was replaced, in the order of the seconds. Seconds without changes are not among them.
    seconds: VecDeque<Second>,
    /// How many of them have been forgotten.
    forgotten: usize,
}

/// What the changes of one second have replaced.
#[derive(Clone, Debug)]
pub struct Second {
    /// The second, counted from the epoch.
    pub at: u64,
    /// A row as it was before, or the key of one that was not there.
    pub replaced: Vec<Replaced>,
}

/// What was in the place of a row.
#[derive(Clone, Debug)]
pub enum Replaced {
    /// This row.
    Row(Row),
    /// Nothing with these key attributes.
    Nothing(Item),
}

/// A row that has changed between two seconds.
#[derive(Clone, Debug)]
pub struct Changed {
    /// The second in which it was last written, counted from the epoch.
    pub at: u64,
    /// The row before.
    pub before: Option<Row>,
    /// The row after.
    pub after: Option<Row>,
}

impl Past {
    /// Begins in the middle of a second with these rows. What follows in that second counts as the next one's: so the rows of this moment
    /// can be had.
    pub fn begin(epoch: u64, second: u64, rows: TableSnapshot) -> Self {
        Past {
            epoch,
            rows,
            current: second + 1,
            seconds: VecDeque::new(),
            forgotten: 0,
        }
    }

    /// Takes in the rows as they are at the beginning of a second.
    pub fn note(&mut self, second: u64, table: &Table, rows: TableSnapshot) {
        if second > self.current {
            self.change(self.current, table, rows);
            self.current = second;
        }
    }

    /// Takes in the rows as the changes of a second have left them.
    pub fn change(&mut self, second: u64, table: &Table, rows: TableSnapshot) {
        self.current = self.current.max(second);
        self.seconds.extend(self.pending(table, &rows));
        self.rows = rows;
    }

    /// What the second that has not ended has replaced so far.
    pub fn pending(&self, table: &Table, rows: &TableSnapshot) -> Option<Second> {
        let replaced: Vec<Replaced> = (rows.changes_since(&self.rows).iter())
            .map(|change| match change.before {
                Some(row) => Replaced::Row(row.clone()),
                None => Replaced::Nothing(table.key_of(change.row.item().attributes())),
            })
            .collect();
        let at = self.current;
        (!replaced.is_empty()).then_some(Second { at, replaced })
    }

    /// Adds what was replaced in a second that is not earlier than those before: reading what was stored.
    pub fn push(&mut self, second: u64, replaced: Replaced) {
        match self.seconds.back_mut().filter(|last| last.at == second) {
            Some(last) => last.replaced.push(replaced),
            None => self.seconds.push_back(Second {
                at: second,
                replaced: vec![replaced],
            }),
        }
    }

    /// The rows and the time with which it goes on, once everything that was stored is read.
    pub fn go_on(&mut self, second: u64, rows: TableSnapshot) {
        self.rows = rows;
        self.current = self.current.max(second);
    }

    /// Dates all later changes to this second, and continues with it: the clock was set back.
    pub fn set_back(&mut self, second: u64) {
        self.current = self.current.min(second);
        let later = self.seconds.partition_point(|noted| noted.at <= second);
        for replaced in self
            .seconds
            .split_off(later)
            .into_iter()
            .flat_map(|noted| noted.replaced)
        {
            self.push(second, replaced);
        }
    }

    /// Distinguishes this history from one that the table had before PITR was disabled. Zero for one that was read from storage.
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// The second to which changes that are not noted yet belong.
    pub fn current(&self) -> u64 {
        self.current
    }

    /// How many seconds have been noted, those that are forgotten among them.
    pub fn noted(&self) -> usize {
        self.forgotten + self.seconds.len()
    }

    /// The seconds after the first so many, as far as they are not forgotten.
    pub fn after(&self, noted: usize) -> impl Iterator<Item = &Second> {
        self.seconds.iter().skip(noted.saturating_sub(self.forgotten))
    }

    /// Whether a second has ended, and all its changes are noted.
    pub fn is_over(&self, second: u64) -> bool {
        second < self.current
    }

    /// Forgets what only earlier seconds need.
    pub fn forget_before(&mut self, second: u64) {
        while self.seconds.front().is_some_and(|oldest| oldest.at <= second) {
            self.seconds.pop_front();
            self.forgotten += 1;
        }
    }

    /// The rows at the end of a second.
    pub fn at(&self, second: u64, table: &Table) -> TableSnapshot {
        let mut shares = self.rows.clone();
        let later = self.seconds.iter().rev().take_while(|noted| noted.at > second);
        for noted in later {
            noted.undo(&mut shares, table);
        }
        shares
    }

    /// The rows at the end of second `first` and of each later one with changes, oldest first, as far as these seconds have ended.
    pub fn states_from(&self, first: u64, table: &Table) -> Vec<(u64, TableSnapshot)> {
        if !self.is_over(first) {
            return Vec::new();
        }
        let mut shares = self.rows.clone();
        let mut states = Vec::new();
        for noted in self.seconds.iter().rev().take_while(|noted| noted.at > first) {
            states.push((noted.at, shares.clone()));
            noted.undo(&mut shares, table);
        }
        states.push((first, shares));
        states.reverse();
        states
    }

    /// The history without the changes of `second` and later ones.
    pub fn before(&self, second: u64, table: &Table) -> Past {
        if !self.is_over(second) {
            return self.clone();
        }
        let earlier = self.seconds.iter().take_while(|noted| noted.at < second);
        Past {
            rows: self.at(second.saturating_sub(1), table),
            current: second,
            seconds: earlier.cloned().collect(),
            ..*self
        }
    }

    /// The rows that have changed from the beginning of one second to that of another, each with its last state.
    pub fn between(&self, from: u64, to: u64, table: &Table) -> Vec<Changed> {
        let after = self.at(to.saturating_sub(1), table);
        let before = self.at(from.saturating_sub(1), table);
        let within = self.seconds.iter().filter(|noted| (from..to).contains(&noted.at));
        let mut written: Vec<(OrderedBytes, u64)> = within
            .flat_map(|noted| noted.replaced.iter().map(|replaced| (replaced.key(table), noted.at)))
            .collect();
        sort::by(&mut written, |a, b| a.cmp(b));
        let last_written = |key: &[u8]| {
            let behind = written.partition_point(|(known, _)| known.as_bytes() <= key);
            written.get(behind.saturating_sub(1)).map_or(from, |(_, at)| *at)
        };
        let changes = after.changes_since(&before);
        let changed = changes.iter().map(|change| Changed {
            at: last_written(change.row.key()),
            before: change.before.cloned(),
            after: change.after.cloned(),
        });
        changed.collect()
    }
}

impl Second {
    /// Reverts its changes, the last first: a second may have been stored in parts.
    fn undo(&self, shares: &mut TableSnapshot, table: &Table) {
        for replaced in self.replaced.iter().rev() {
            match replaced {
                Replaced::Row(row) => shares.set(row.key(), Some(row)),
                Replaced::Nothing(_) => shares.set(replaced.key(table).as_bytes(), None),
            }
        }
    }
}

impl Replaced {
    /// Where it sorts.
    fn key(&self, table: &Table) -> OrderedBytes {
        match self {
            Replaced::Row(row) => OrderedBytes::new(row.key()),
            Replaced::Nothing(key) => match table.row_key(key.attributes()) {
                Some(key) => key.bytes,
                None => unreachable!("a row has its table's key"),
            },
        }
    }
}
