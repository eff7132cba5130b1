//! Applies the commit batches of other instances to a running region, if they only write items. That gives the state of a
//! [`Replay`](super::Replay), without a new region and its cold caches.

use super::{Batch, Journal};
use crate::cluster::{RowWrite, in_place, paging};
use crate::ordered::OrderedMap;
use crate::region::Region;
use crate::request::plan::Source;
use crate::store::records::{self, DEBT, Record};
use crate::store::token::{StoredToken, is_live};
use crate::store::value::Encoding;
use crate::store::{Corrupt, compressed};
use crate::table::TableId;
use crate::time::Time;
use crate::value::Item;
use std::rc::Rc;

#[derive(Default)]
struct ItemWrites {
    rows: Vec<(TableId, RowWrite)>,
    /// The item that the next put or delete replaces, with its size.
    stored: Option<(Item, usize)>,
    tokens: Vec<StoredToken>,
    debt: Option<Vec<u8>>,
    /// The latest time of a batch.
    time: Time,
}

impl ItemWrites {
    /// `None` if the batches have any other change.
    fn decode(batches: &[Batch]) -> Option<Self> {
        let mut writes = ItemWrites::default();
        for batch in batches {
            let mut read = |records: &[u8]| records::read(records, batch.encoding, &mut |record| writes.add(record));
            (batch.encoding == Encoding::Tagged).then_some(())?;
            compressed::expand(&batch.content, &mut read).ok()?;
        }
        Some(writes)
    }

    fn add_row(&mut self, id: TableId, item: Item, is_put: bool) {
        let stored = self.stored.take();
        self.rows.push((id, RowWrite { item, is_put, stored }));
    }

    fn add(&mut self, record: Record) -> Result<(), Corrupt> {
        match record {
            Record::Time(time) => self.time = self.time.max(time),
            Record::Stored(_, item, size) => self.stored = Some((item, size)),
            Record::Put(id, item) => self.add_row(id, item, true),
            Record::Delete(id, key) => self.add_row(id, key, false),
            Record::Token(token) => self.tokens.push(*token),
            Record::Extension((DEBT, 0), content) => self.debt = Some(content),
            #[rustfmt::skip]
            Record::Region(_) | Record::Table(_) | Record::Shares(..) | Record::Dropped(_) | Record::Stream(_)
            | Record::Forgotten(_) | Record::ShardChain(..) | Record::Change(..) | Record::Coming(..) | Record::Page(_)
            | Record::Opened(_) | Record::Backup(..) | Record::Recovery(..) | Record::Replaced(..) | Record::Global(..)
            | Record::Written(..) | Record::Ancestors(..) | Record::Scaling(..) | Record::Settings(..)
            | Record::Indexes(..) | Record::Owed(..) | Record::Transfer(_) | Record::Answer(_) | Record::Subscription(_)
            | Record::Second(..) | Record::Sync(..) | Record::Epoch(..) | Record::SetBack(_) | Record::Witnessed(_)
            | Record::WitnessedRow(_) | Record::EntryKey(..) | Record::ShardState(..) | Record::SyncState(..)
            | Record::Restoring(..) | Record::Runs(..) | Record::Extension(..) | Record::Missing(_) => {
                return Err(Corrupt::Undecodable);
            }
        }
        Ok(())
    }
}

impl Journal {
    /// The region must have no changes that are not in this journal. Its live queries continue.
    /// After `None`, the batches need a replay, and the region may have a part of them.
    pub fn apply_in_place(&mut self, region: &mut Region, batches: &[Batch], date: Time) -> Option<()> {
        let is_idle = region.scheduler.is_empty() && region.executor.pending.count() == 0 && !region.needs_blocks();
        (is_idle && region.shard.get().is_none() && in_place::is_at_rest(region.cluster())).then_some(())?;
        // A replay adapts the region to a stored time that is ahead of its clock.
        let writes = ItemWrites::decode(batches).filter(|writes| writes.time <= date)?;
        let cluster = region.cluster_mut();
        let mut tables = OrderedMap::new();
        for (id, _) in &writes.rows {
            if tables.insert(*id, ()).is_none() {
                let stored = self.tables.get(id).filter(|_| in_place::is_plain(cluster, *id))?;
                let rows = cluster.snapshot(&stored.table, Source::Table);
                let is_stored = rows.changes_since(&stored.rows).iter().next().is_none();
                (is_stored && rows.is_partitioned_like(&stored.rows)).then_some(())?;
            }
        }
        in_place::apply(cluster, writes.rows)?;
        for (id, ()) in tables.iter() {
            let stored = self.tables.get_mut(id)?;
            stored.rows = cluster.snapshot(&stored.table, Source::Table);
        }
        let tokens = paging::tokens_mut(cluster);
        for token in writes.tokens {
            if is_live(token.committed_ms, date) {
                tokens.insert(token);
            }
        }
        self.tokens = tokens.recent.clone();
        if let Some(debt) = writes.debt {
            Rc::make_mut(&mut self.extensions).insert((DEBT, 0), debt);
        }
        region.live.note_catch_up();
        Some(())
    }
}
