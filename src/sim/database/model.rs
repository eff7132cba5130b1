//! The model of a one-region database: a register for each item and each setting of each table that was ever created.

use super::item::{Index, Item, Items, KEYS, Key};
use super::register::{Register, Version, WriteId};
use super::report::{Checked, ensure};
use super::subscriptions::SubscriptionModel;
use super::timeline::{Tick, Timeline, Window, seconds};
use crate::table::{TransferCounts, TransferId};
use serde_json::Value;
use std::collections::BTreeMap;

/// Names are reused, so that a new table meets what an earlier one left in the plan cache and the journal.
pub(super) const TABLE_NAMES: [&str; 3] = ["Alpha", "Beta", "Gamma"];

/// The position of a table in [`Model::tables`].
pub(super) type TableNumber = usize;

/// A property of a table. Its value is a number; zero means off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Setting {
    Exists,
    Stream,
    Ttl,
    Pitr,
    /// The maximum write capacity of auto scaling.
    AutoScaling,
    Index(Index),
}

impl Setting {
    fn position(self) -> usize {
        match self {
            Setting::Exists => 0,
            Setting::Stream => 1,
            Setting::Ttl => 2,
            Setting::Pitr => 3,
            Setting::AutoScaling => 4,
            Setting::Index(index) => 5 + index as usize,
        }
    }
}

/// Where the first items of a restored table come from.
#[derive(Clone, Copy, Debug)]
pub(super) enum Source {
    /// The position of a backup in [`Model::backups`].
    Backup(usize),
    Pitr(TableNumber, PointInTime),
}

/// A state of a table in the past.
#[derive(Clone, Copy, Debug)]
pub(super) struct PointInTime {
    pub window: Window,
    /// Items whose TTL is at most this second may be missing.
    pub second: u64,
}

#[derive(Clone, Debug)]
pub(super) struct TableModel {
    pub name: &'static str,
    pub is_provisioned: bool,
    /// True once requests have found it, so that they must keep finding it.
    pub is_usable: bool,
    /// Set until the items of a restored table have been read.
    pub source: Option<Source>,
    pub is_restored: bool,
    pub is_imported: bool,
    pub items: Vec<Register<Option<Item>>>,
    settings: [Register<u64>; 12],
    /// By the write that enabled the stream.
    pub streams: BTreeMap<WriteId, StreamModel>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct StreamModel {
    pub arn: String,
    /// The records that were read, by sequence number, with the tick of the first read.
    pub delivered: BTreeMap<u128, (Change, Tick)>,
    /// The shard of each of them, and its sequence number as the API gives it.
    pub places: BTreeMap<u128, (String, String)>,
}

/// The content of a stream record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sim) struct Change {
    pub key: Key,
    pub old: Option<Item>,
    pub new: Option<Item>,
    pub is_expiry: bool,
}

#[derive(Clone, Debug)]
pub(super) struct BackupModel {
    pub name: String,
    pub arn: Option<String>,
    pub exists: Register<u64>,
    pub table: TableNumber,
    pub taken: PointInTime,
    /// What its first restore contained.
    pub items: Option<Items>,
}

/// A write to one item.
#[derive(Clone, Copy, Debug)]
pub(super) struct ItemWrite {
    pub table: TableNumber,
    pub key: Key,
    pub value: Option<Item>,
}

#[derive(Clone, Debug)]
pub(super) struct Transaction {
    pub writes: Vec<ItemWrite>,
    /// The request, if it has a token and can be retried.
    pub retry: Option<Value>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Model {
    pub tables: Vec<TableModel>,
    pub backups: Vec<BackupModel>,
    pub transactions: BTreeMap<WriteId, Transaction>,
    pub subscriptions: SubscriptionModel,
    /// The completed imports, each with the tick of its end.
    pub imports: Vec<(Tick, TransferId, TransferCounts)>,
}

/// A sweep that has begun may complete so long after TTL was disabled.
const SWEEP_LAG_SECONDS: u64 = 60;

impl TableModel {
    pub fn new(name: &'static str, is_provisioned: bool) -> Self {
        TableModel {
            name,
            is_provisioned,
            is_usable: false,
            source: None,
            is_restored: false,
            is_imported: false,
            items: (0..KEYS).map(|_| Register::new(None)).collect(),
            settings: std::array::from_fn(|_| Register::new(0)),
            streams: BTreeMap::new(),
        }
    }

    pub fn setting(&self, setting: Setting) -> &Register<u64> {
        &self.settings[setting.position()]
    }

    pub fn setting_mut(&mut self, setting: Setting) -> &mut Register<u64> {
        &mut self.settings[setting.position()]
    }

    pub fn item(&self, key: Key) -> &Register<Option<Item>> {
        &self.items[key as usize]
    }

    pub fn item_mut(&mut self, key: Key) -> &mut Register<Option<Item>> {
        &mut self.items[key as usize]
    }

    pub fn exists(&self) -> bool {
        self.setting(Setting::Exists).known() == Some(1)
    }

    /// Returns a test of whether a version explains what a read returned at `second`.
    pub fn explanation<'t>(
        &self,
        read: Option<Item>,
        second: u64,
        timeline: &'t Timeline,
    ) -> impl Fn(&Version<Option<Item>>) -> bool + use<'t> {
        let ttl = read.is_none().then(|| self.setting(Setting::Ttl).clone());
        move |version| {
            let has_expired = |ttl| may_have_expired(version, ttl, second, timeline);
            version.value == read || ttl.as_ref().is_some_and(has_expired)
        }
    }
}

fn may_have_expired(version: &Version<Option<Item>>, ttl: &Register<u64>, second: u64, timeline: &Timeline) -> bool {
    let Some(expires) = version.value.and_then(|item| item.expires) else {
        return false;
    };
    // When the clock is set back, a stored item keeps the lifetime that it had left.
    let expires = expires - timeline.set_back_seconds();
    let due = expires.max(seconds(timeline.reading(version.invoked)));
    let start = timeline.end_of_second(due - SWEEP_LAG_SECONDS).start;
    expires <= second && ttl.may_be(1, Window { start, end: Tick::MAX })
}

impl Model {
    /// The tables that exist for certain.
    pub fn existing(&self) -> impl Iterator<Item = TableNumber> {
        (0..self.tables.len()).filter(|table| self.tables[*table].exists())
    }

    /// The table of that name that exists or may exist.
    pub fn named(&self, name: &str, tick: Tick) -> Option<TableNumber> {
        let may_exist = |table: &TableModel| table.setting(Setting::Exists).may_be(1, Window::at(tick));
        (self.tables.iter()).rposition(|table| table.name == name && may_exist(table))
    }

    /// Checks that `items` are a state that a table had, with each transaction whole or absent.
    pub fn check_state(
        &self,
        check: &'static str,
        (number, then): (TableNumber, PointInTime),
        items: &Items,
        timeline: &Timeline,
    ) -> Checked {
        let table = &self.tables[number];
        let mut positions = Vec::new();
        for (key, register) in (0..).zip(&table.items) {
            let read = items.get(&key).copied();
            let explains = table.explanation(read, then.second, timeline);
            let candidates = || register.candidates(then.window);
            let position = candidates().filter(|(_, version)| explains(version)).last();
            ensure!(
                position.is_some(),
                check,
                "{} key {key} is {read:?} at {then:?}; possible: {:?}",
                table.name,
                candidates().collect::<Vec<_>>()
            );
            positions.push(position.map(|(at, _)| at));
        }
        for (key, item) in items {
            // A restored table inherits ids, but not the transactions that wrote them.
            let Some(transaction) =
                (self.transactions.get(&item.id)).filter(|_| table.item(*key).version(item.id).is_some())
            else {
                continue;
            };
            for write in transaction.writes.iter().filter(|write| write.table == number) {
                let versions = table.item(write.key).versions();
                let written = versions.iter().rposition(|version| version.id == item.id);
                ensure!(
                    written.is_some() && written <= positions[write.key as usize],
                    "a transaction is partly applied",
                    "{} has transaction {} in key {key}, but not in key {}",
                    table.name,
                    item.id,
                    write.key
                );
            }
        }
        Ok(())
    }

    /// A crash: only what was committed by tick `stored` is left.
    pub fn crash(&mut self, stored: Tick) {
        for table in &mut self.tables {
            table.items.iter_mut().for_each(|item| item.crash(stored));
            table.settings.iter_mut().for_each(|setting| setting.crash(stored));
            for stream in table.streams.values_mut() {
                stream.delivered.retain(|_, (_, tick)| *tick <= stored);
            }
        }
        for backup in &mut self.backups {
            backup.exists.crash(stored);
        }
        self.subscriptions.crash(stored);
        self.imports.retain(|(tick, ..)| *tick <= stored);
    }

    /// A snapshot has no backups, no PITR history, no tokens, no subscriptions and no imports.
    pub fn restore_snapshot(&mut self, tick: Tick) {
        self.subscriptions = SubscriptionModel::default();
        self.imports.clear();
        for table in &mut self.tables {
            table.setting_mut(Setting::Pitr).assume(0, tick);
        }
        for backup in &mut self.backups {
            backup.exists.assume(0, tick);
        }
        for transaction in self.transactions.values_mut() {
            transaction.retry = None;
        }
    }
}
