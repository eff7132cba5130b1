//! What the clients have sent and seen. The stream gives the order of each item's writes, and `History` checks everything against it.

use crate::error::Error;
use crate::sim::database::item::{Item, Items, KEYS, Key};
use crate::sim::database::report::{Checked, ensure, finding};
use crate::sim::database::streams::Contents;
use crate::sim::history::{self, Act, Fate, History, Truth};
use crate::time::Time;
use crate::value;
use crate::value::flat::{Tag, Writer};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The table with a stream, indexes and TTL.
pub const ITEMS: &str = "items";
/// The table of balances, which sum to zero.
pub const ACCOUNTS: &str = "accounts";
pub const ACCOUNT_COUNT: usize = 5;

/// A transfer between accounts. It was applied if and only if the item that its transaction writes was.
pub struct Transfer {
    pub item: u64,
    pub amounts: [(usize, i64); 2],
}

/// A response has shown that a version of an item was committed, and perhaps replaced.
pub struct Sighting {
    pub time: Time,
    pub key: Key,
    pub id: u64,
    pub is_replaced: bool,
}

#[derive(Default)]
pub struct Model {
    pub now: Time,
    pub sightings: Vec<Sighting>,
    /// After [`Model::check`]: the ids of each item in their order, starting with its absence.
    pub versions: BTreeMap<Key, Vec<Option<u64>>>,
    history: History,
    pub actions: u64,
    pub last_id: u64,
    /// The id that a client has last seen in each item, for conditions that often hold.
    pub latest: BTreeMap<Key, Option<u64>>,
    /// By the id of a conditional write, the id that it must have replaced.
    pub conditions: BTreeMap<u64, Option<u64>>,
    pub transfers: Vec<Transfer>,
    /// The committed transactions that have a token, and when each was first sent.
    pub replayable: Vec<(Time, Value)>,
    /// The name of a table that has been deleted.
    pub free_name: Option<String>,
    pub stream_arn: Value,
    /// The stream records that were read during the run.
    pub delivered: Vec<Value>,
}

/// An item as `History` identifies it.
fn image(id: Option<u64>) -> Option<value::Item> {
    let mut writer = Writer::new();
    let open = writer.open(Tag::Attributes, 1);
    writer.text(b"v");
    writer.scalar(Tag::N, id?.to_string().as_bytes());
    writer.close(open);
    Some(value::Item::from_admitted(writer.bytes()))
}

pub fn id_of(item: Option<Item>) -> Option<u64> {
    item.map(|item| item.id)
}

fn row(key: Key) -> history::Key {
    (ITEMS.to_owned(), key as u32)
}

/// Only an InternalServerError leaves a write in doubt.
pub fn fate_of<T>(response: &Result<T, Error>) -> Fate {
    match response {
        Ok(_) => Fate::Done,
        Err(Error::InternalServerError | Error::Unconfirmed { .. }) => Fate::Unknown,
        Err(_) => Fate::Refused,
    }
}

impl Model {
    /// Starts a read, or atomic writes of these ids.
    pub fn begin(&mut self, is_serializable: bool, writes: &[(Key, Option<u64>)]) -> Act {
        let name = writes.first().and_then(|(_, id)| *id).unwrap_or(self.last_id);
        let writes = writes.iter().map(|(key, id)| (row(*key), *id));
        self.history.ask(name as u32, is_serializable, writes.collect())
    }

    pub fn end(&mut self, act: Act, fate: Fate) {
        self.history.answer(act, fate);
    }

    /// Records a [`Sighting`], unless the item is absent.
    pub fn confirm(&mut self, key: Key, id: Option<u64>, is_replaced: bool) {
        let time = self.now;
        self.sightings.extend(id.map(|id| Sighting {
            time,
            key,
            id,
            is_replaced,
        }));
    }

    /// A strongly consistent read has returned this version.
    pub fn see(&mut self, act: Act, key: Key, id: Option<u64>) {
        self.latest.insert(key, id);
        self.confirm(key, id, false);
        self.history.see(act, row(key), image(id));
    }

    /// An eventually consistent read has returned this version.
    pub fn see_stale(&mut self, act: Act, key: Key, id: Option<u64>) {
        self.history.glimpse(act, row(key), image(id));
    }

    /// A single write has returned the version that it replaced.
    pub fn replace(&mut self, act: Act, key: Key, old: Option<u64>, new: Option<u64>) {
        self.latest.insert(key, new);
        self.confirm(key, old, true);
        self.confirm(key, new, false);
        self.history.tell(act, 0, (image(old), image(new)));
    }

    /// Checks the history against the stream, and both against the final items and balances.
    pub fn check(&mut self, stream: &Contents, items: &Items, balances: &[i64]) -> Checked {
        let (mut truth, mut applied) = (Truth::new(), BTreeSet::new());
        for key in 0..KEYS {
            let changes = stream.changes_of(key)?;
            let ends = (
                changes.first().and_then(|first| first.old),
                changes.last().and_then(|last| last.new),
            );
            let item = items.get(&key).copied();
            ensure!(
                ends == (None, item),
                "an item differs from its stream",
                "{item:?} after {changes:?}"
            );
            for change in &changes {
                if change.is_expiry {
                    let may_expire = change.old.is_some_and(|old| old.expires.is_some());
                    ensure!(may_expire, "TTL deletes an item that does not expire", "{change:?}");
                    self.begin(true, &[(key, None)]);
                }
                let condition = id_of(change.new).and_then(|id| self.conditions.get(&id));
                let holds = condition.is_none_or(|id| *id == id_of(change.old));
                ensure!(holds, "a write ignores its condition", "{condition:?}: {change:?}");
                applied.extend(id_of(change.new));
            }
            let ids = changes.iter().map(|change| id_of(change.new));
            self.versions.insert(key, std::iter::once(None).chain(ids).collect());
            let images = changes
                .iter()
                .map(|change| (image(id_of(change.old)), image(id_of(change.new))));
            truth.insert(row(key), images.collect());
        }
        let judged = self.history.judge(&truth);
        judged.map_err(|finding| finding!("the history is not linearizable", "{finding}"))?;
        let mut expected = [0; ACCOUNT_COUNT];
        for transfer in self
            .transfers
            .iter()
            .filter(|transfer| applied.contains(&transfer.item))
        {
            transfer
                .amounts
                .iter()
                .for_each(|(account, amount)| expected[*account] += amount);
        }
        ensure!(
            expected == balances,
            "a transfer is not applied exactly once",
            "{balances:?}, not {expected:?}"
        );
        Ok(())
    }
}
