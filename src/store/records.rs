//! Records: what the journal, pages and catalogues hold, one after another.
//!
//! ```text
//! content    := record*
//! record     := tag:varint length:varint fields field*     the tag is twice the kind, plus one; see `crate::fields`
//! record     := kind:u8 [length:varint] fields             in formats 3 to 9, where kinds from 128 on have a length
//! definition := postcard of a type in store::stored
//! ```
//!
//! A later release adds a setting as a tagged field at the end of a region, table, stream or backup record, or as a record with a new tag.
//! Those with even tags are optional, and are written back unchanged: see [`Extensions`].
//!
//! | Kind | Fields | Says |
//! |---|---|---|
//! | 0 time | micros:u64le | the region's time |
//! | 1 region | definition | the region's seed and counters |
//! | 2 table | definition | a table is made, or has become this |
//! | 3 dropped | table:varint | a table is gone, with its rows |
//! | 4 put | table:varint item | a row is made, or has become this |
//! | 5 delete | table:varint key | a row is gone; the key's attributes, as an item |
//! | 6 stream | definition field* | a stream is made, or has become this (`stream_fields.rs`) |
//! | 7 forgotten | stream:varint | a stream is gone, with its records |
//! | 8 shard chain | stream:varint definition | the shards of one partition's part of a stream |
//! | 9 change | stream:varint change | a stream has recorded a change ([`super::change`]) |
//! | 10 page | see [`super::page`] | in a catalogue of formats 3 to 9: rows or changes that lie elsewhere |
//! | 11 opened | group:u64le | a new owner went on after this group: what an earlier one wrote behind it is void |
//! | 12 coming | as 9 | a change that the stream will record, perhaps under a later number. It holds until the next group |
//! | 13 backup | definition copied:varint | a table was backed up. If `copied` is not 0, the backup begins with the rows that table `copied - 1` had in the group before |
//! | 14 recovery | table:varint days:varint since:u64le | a table can be restored to each second from this millisecond on; 0 days if no more |
//! | 15 replaced | table:varint second:u64le was:u8 item | a table's past: in this second a row was replaced that was this (`was` 1), or one was made with this key (0) |
//! | 16 global | table:varint definition | the table before has replicas in other regions |
//! | 17 written | table:varint item at:u64le count:u64le length:varint region | when a row of a global table was written last, and in which region; the item has its key |
//! | 18 scaling | table:varint definition field* | auto scaling of the table before (`scaling_fields.rs`) |
//! | 19 settings | table:varint definition | what the regions of the table before have agreed on |
//! | 20 indexes | table:varint definition | global indexes of the table before have settings of their own in some regions |
//! | 21 stored | table:varint size:varint item | the row that the next put or delete replaces, unless its key has changed since the checkpoint |
//! | 22 trees | table:varint field* | in a catalogue: the runs of a table and its indexes (`persistence::trees`) |
//! | 23 history | table:varint field* | in a catalogue: the log of a table's PITR history |
//! | 24 records | stream:varint lane:varint field* | in a catalogue: the log of a shard chain |
//! | 25 garbage | location* | in a catalogue: stored segments that it does not use |
//! | 26 entry key | table:varint definition | the table before holds the entries of an index (`table/entry_table.rs`) |
//! | 27 shard state | key:bytes value | a value of a shard's protocol state, or its removal if the value is empty (`shard/state.rs`) |
//! | 28 tokens | newest:varint field* | in a catalog: the runs of one generation of idempotency tokens ([`super::token`]) |
//! | 29 compressed | length:varint u8* | in a commit batch: other records ([`super::compressed`]) |
//! | 30 restoring | table:varint definition | the table before is part of an unfinished restore from an archive |
//! | 31 sync state | slot:varint line | a line of a replica's state, or its removal if it is empty (`sync/state.rs`) |
//! | 128 shares | table:varint (first:u64le)* | the table's partitions begin with these hashes: it was split |
//! | 129 transfer | definition | an export or an import was begun, or has become this |
//! | 130 answer | sender:u64le number:varint answered:varint outcome:u8 bytes | what a call of another tab came to (0 begun, 1 done, 2 failed), and up to which call it has all answers |
//! | 131 owed | table:varint definition | changes of a table that its replicas in other regions have yet to make |
//! | 132 ancestors | table:varint (count:u64le length:varint region)* | what the write of the record before has replaced, by region |
//! | 133 token | definition | a transaction with this idempotency token has committed ([`super::token`]) |
//! | 134 second | table:varint second:u64le | PITR: the group's changes of this table so far were made by the end of this second |
//! | 140 sync | content | how far the other replicas of the table before have followed its changes (`replica_sync.rs`) |
//! | 141 epoch | table:varint epoch:varint | the epoch of the version in the last record 17, unless it is 0 |
//! | 142 set back | micros:u64le | the database was opened with a clock that was behind: PITR history after this time is moved to it |
//! | 143 witnessed | content | this region is the witness of a table, or is not any more ([`super::witness`]) |
//! | 144 witnessed row | content | the latest write of a row in such a table |
//! | 155 subscription | definition | a named stream subscription was made, has moved or was removed ([`super::subscription`]) |

use super::answer::{KeptAnswer, Outcome, Sender};
use super::page::PageEntry;
use super::stored::v2::{self, Stored};
use super::stored::{v4, v6, v7, v9};
use super::subscription::StoredSubscription;
use super::token::StoredToken;
use super::value::Encoding;
use super::witness::{WitnessedRow, WitnessedTable};
use super::{Corrupt, change, replica_sync, scaling_fields, stream_fields};
use crate::features::Feature;
use crate::fields::{self, Decoder, Encoder};
use crate::ordered::OrderedMap;
use crate::rows::Row;
use crate::store::snapshot::RegionRecord;
use crate::table::{
    Ancestors, Backup, BackupId, ChangeStream, EntryKey, Fill, GlobalTable, History, IndexOverrides, Owed, Recovery,
    RegionSettings, ReplicaSync, Restoring, RowVersion, Scaling, StreamId, StreamRecord, Table, TableId, Transfer,
};
use crate::time::Time;
use crate::value::Item;
use crate::value::flat::{Cursor, Writer};
use crate::value::key::PartitionHash;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::rc::Rc;

/// One record, read back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// The region's time.
    Time(Time),
    /// The region's seed and counters.
    Region(RegionRecord),
    /// A table as it has become.
    Table(Box<Table>),
    /// A table's partitions begin with these hashes.
    Shares(TableId, Vec<PartitionHash>),
    /// A table is gone.
    Dropped(TableId),
    /// A row as it has become.
    Put(TableId, Item),
    /// A row is gone.
    Delete(TableId, Item),
    /// A stream as it has become.
    Stream(Box<ChangeStream>),
    /// A stream is gone.
    Forgotten(StreamId),
    /// A shard chain without its records.
    ShardChain(StreamId, Box<History>),
    /// A change that a stream has recorded.
    Change(StreamId, Box<StreamRecord>),
    /// A change that a stream will record, unless a later group says otherwise.
    Coming(StreamId, Box<StreamRecord>),
    /// Where rows or changes lie.
    Page(PageEntry),
    /// A new owner went on after this group.
    Opened(u64),
    /// A table was backed up. The backup begins with the rows that this table had in the group before.
    Backup(Box<Backup>, Option<TableId>),
    /// A table can be restored to each second, or no more.
    Recovery(TableId, Option<Recovery>),
    /// What the changes of a second have replaced in a table.
    Replaced(TableId, u64, Was),
    /// A table has replicas in other regions.
    Global(TableId, Box<GlobalTable>),
    /// When the row with this key was written last.
    Written(TableId, Item, RowVersion),
    /// What the write before has replaced.
    Ancestors(TableId, Ancestors),
    /// The capacity of a table moves by itself.
    Scaling(TableId, Box<Scaling>),
    /// What the regions of a table have agreed on.
    Settings(TableId, Box<RegionSettings>),
    /// Global indexes of a table have settings of their own in some regions.
    Indexes(TableId, Vec<(Rc<str>, Vec<IndexOverrides>)>),
    /// Changes of a table that its replicas in other regions have yet to make.
    Owed(TableId, Vec<Owed>),
    /// An export or an import as it has become.
    Transfer(Box<Transfer>),
    /// What a call of another tab came to.
    Answer(Box<KeptAnswer>),
    /// A change of a named stream subscription.
    Subscription(Box<StoredSubscription>),
    /// The idempotency token of a committed transaction.
    Token(Box<StoredToken>),
    /// The group's changes of a table so far were made by the end of this second.
    Second(TableId, u64),
    /// How far the other replicas of a table have followed its changes.
    Sync(TableId, Box<ReplicaSync>),
    /// The epoch of the version before.
    Epoch(TableId, u32),
    /// The database was opened at this time, which is before the stored one.
    SetBack(Time),
    /// A table of which this region is the witness.
    Witnessed(Box<WitnessedTable>),
    /// The latest write of a row in such a table.
    WitnessedRow(Box<WitnessedRow>),
    /// The item that the next put or delete of a table replaces, with its size.
    Stored(TableId, Item, usize),
    /// A table holds the entries of an index.
    EntryKey(TableId, Box<EntryKey>),
    /// A key and a value of a shard's protocol state. An empty value removes the key.
    ShardState(Vec<u8>, Vec<u8>),
    /// A slot and a line of a replica's state. An empty line frees the slot.
    SyncState(usize, Vec<u8>),
    /// A table is part of an unfinished restore from an archive.
    Restoring(TableId, Box<Restoring>),
    /// Encoded runs.
    Runs(RunsOf, Vec<u8>),
    /// An entry of [`Extensions`], or its removal if it is empty.
    Extension((u64, u32), Vec<u8>),
    /// Stands for a record of a feature that this build lacks. [`read`] rejects it.
    Missing(Feature),
}

/// Whose runs a record lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunsOf {
    /// Those of a table and its indexes.
    Table(TableId),
    /// The PITR history of a table.
    History(TableId),
    /// The shard chain of a stream with this lane.
    Stream(StreamId, u32),
    /// A generation of idempotency tokens.
    Tokens,
    /// Segments that are to be deleted.
    Garbage,
}

/// The optional fields of later releases. Those of a definition are keyed by the tag of its record and its id. Whole records are keyed by
/// their tag and 0, and the last one of a tag counts.
pub type Extensions = OrderedMap<(u64, u32), Vec<u8>>;

pub(super) fn tag_of(kind: u8) -> u64 {
    2 * u64::from(kind) + 1
}

/// What was in the place of a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Was {
    /// This item.
    Item(Item),
    /// Nothing with these key attributes.
    Nothing(Item),
}

pub(crate) const TIME: u8 = 0;
const REGION: u8 = 1;
pub(crate) const TABLE: u8 = 2;
pub(crate) const DROPPED: u8 = 3;
pub(crate) const PUT: u8 = 4;
pub(crate) const DELETE: u8 = 5;
const STREAM: u8 = 6;
const FORGOTTEN: u8 = 7;
const SHARD_CHAIN: u8 = 8;
const CHANGE: u8 = 9;
const PAGE: u8 = 10;
pub(super) const OPENED: u8 = 11;
const COMING: u8 = 12;
pub(crate) const BACKUP: u8 = 13;
pub(crate) const RECOVERY: u8 = 14;
const REPLACED: u8 = 15;
const GLOBAL: u8 = 16;
const WRITTEN: u8 = 17;
const SCALING: u8 = 18;
const SETTINGS: u8 = 19;
const INDEXES: u8 = 20;
const STORED: u8 = 21;
pub(crate) const TREES: u8 = 22;
pub(crate) const HISTORY: u8 = 23;
const RECORDS: u8 = 24;
const GARBAGE: u8 = 25;
pub(crate) const ENTRY_KEY: u8 = 26;
pub(crate) const SHARD_STATE: u8 = 27;
const TOKEN_RUNS: u8 = 28;
pub(super) const COMPRESSED: u8 = 29;
pub(crate) const RESTORING: u8 = 30;
const SYNC_STATE: u8 = 31;
/// In formats 3 to 9, kinds from here on state their length, and an unknown one is skipped.
const SHARES: u8 = 128;
const TRANSFER: u8 = 129;
const ANSWER: u8 = 130;
const OWED: u8 = 131;
const ANCESTORS: u8 = 132;
const TOKEN: u8 = 133;
const SECOND: u8 = 134;
const SYNC: u8 = 140;
const EPOCH: u8 = 141;
const SET_BACK: u8 = 142;
const WITNESSED: u8 = 143;
const WITNESSED_ROW: u8 = 144;
pub(crate) const SUBSCRIPTION: u8 = 155;

/// The tag of the optional record of `database::debt`.
pub(crate) const DEBT: u64 = 60;
/// The tag of the optional record that starts an era of a history: `table:varint from:varint to:varint`.
pub(crate) const CLOCK_STEP: u64 = 62;
/// The tag of the optional record with the cluster's `ClockSteps`.
pub(crate) const RECENT_STEPS: u64 = 64;

/// Whether records with this tag never change an item or a definition on their own: they are bookkeeping, or follow a record that does.
/// An archive may discard a history that has no others, so a kind that is not listed counts as a change.
pub(crate) fn is_bookkeeping(tag: u64) -> bool {
    #[rustfmt::skip]
    const KINDS: &[u8] = &[
        TIME, REGION, STREAM, FORGOTTEN, SHARD_CHAIN, CHANGE, PAGE, OPENED, COMING, REPLACED, GLOBAL, WRITTEN, SETTINGS, INDEXES, STORED,
        TREES, HISTORY, RECORDS, GARBAGE, ENTRY_KEY, SHARD_STATE, TOKEN_RUNS, RESTORING, SYNC_STATE, SHARES, TRANSFER, ANSWER, OWED,
        ANCESTORS, TOKEN, SECOND, SYNC, EPOCH, SET_BACK, WITNESSED, WITNESSED_ROW,
    ];
    matches!(tag, DEBT | CLOCK_STEP | RECENT_STEPS) || KINDS.iter().any(|kind| tag_of(*kind) == tag)
}

/// The job, the source table, the backup and the restored time.
type StoredRestoring = (Fill, v2::Table, Option<(u64, u32)>, u64);

/// The space accounting of a commit batch.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tally {
    /// The bytes that they add to the runs of the next flush.
    pub flushed: i64,
    /// The bytes of the rows that they replace or delete.
    pub obsolete: u64,
    /// Whether they drop a table, an index, a backup or PITR history.
    pub has_dropped: bool,
    /// Whether any of them expires.
    pub expires: bool,
}

/// Writes records, one after another.
#[derive(Debug, Default)]
pub struct RecordWriter {
    /// That of its records.
    pub tally: Tally,
    content: Writer,
    /// Where the content of the last record starts. Its length is inserted there when it ends.
    open: Option<usize>,
    extensions: Rc<Extensions>,
}

impl RecordWriter {
    /// Without records.
    pub fn new() -> Self {
        RecordWriter::default()
    }
    /// Without records, behind `room` bytes that are to be filled in, and with room for so many more.
    pub fn behind(room: usize, capacity: usize, extensions: Rc<Extensions>) -> Self {
        let mut bytes = Vec::with_capacity(room + capacity);
        bytes.resize(room, 0);
        RecordWriter {
            tally: Tally::default(),
            content: Writer::appending(bytes),
            open: None,
            extensions,
        }
    }
    /// Bytes written so far.
    pub fn len(&self) -> usize {
        self.content.len()
    }
    /// True without records.
    pub fn is_empty(&self) -> bool {
        self.content.is_empty()
    }
    /// All records.
    pub fn into_bytes(mut self) -> Vec<u8> {
        self.close();
        self.content.into_bytes()
    }

    /// The region's time.
    pub fn time(&mut self, time: Time) {
        self.kind(TIME);
        self.content.entries(&time.micros().to_le_bytes());
    }
    /// The region's seed and counters.
    ///
    /// # Errors
    /// None that data can cause, as with all definitions.
    pub fn region(&mut self, region: &RegionRecord) -> Result<(), Corrupt> {
        self.kind(REGION);
        self.definition::<v2::Region>(&Stored::of(region.clone()))?;
        self.extension(REGION, 0);
        Ok(())
    }
    /// A table as it has become.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn table(&mut self, table: &Table) -> Result<(), Corrupt> {
        self.kind(TABLE);
        self.definition::<v2::Table>(&Stored::of(table.clone()))?;
        self.extension(TABLE, table.id.0);
        if let Some(key) = table.entry_key.as_ref().filter(|_| Feature::Spread.is_built()) {
            self.kind(ENTRY_KEY);
            self.content.varint(table.id.0 as usize);
            self.definition::<(v2::KeySchema, bool)>(&(Stored::of(key.schema.clone()), key.is_vector))?;
        }
        if let Some((fill, restoring)) = table.fill().zip(table.restoring.as_ref()) {
            let backup = restoring.backup.map(|id| (id.created_ms, id.mark));
            self.kind(RESTORING);
            self.content.varint(table.id.0 as usize);
            self.definition::<StoredRestoring>(&(
                fill,
                Stored::of(Table::clone(&restoring.source)),
                backup,
                restoring.at_ms,
            ))?;
        }
        if !Feature::GlobalTables.is_built() && !Feature::Metrics.is_built() {
            return Ok(());
        }
        if let Some(global) = &table.global {
            self.kind(GLOBAL);
            self.content.varint(table.id.0 as usize);
            self.definition::<v6::GlobalTable>(&Stored::of(GlobalTable::clone(global)))?;
        }
        if let Some(scaling) = &table.scaling {
            self.kind(SCALING);
            self.content.varint(table.id.0 as usize);
            self.definition::<v6::Scaling>(&Stored::of(Scaling::clone(scaling)))?;
            self.content.entries(&scaling_fields::write(scaling));
        }
        if let Some(settings) = &table.regions {
            self.kind(SETTINGS);
            self.content.varint(table.id.0 as usize);
            self.definition::<v7::RegionSettings>(&Stored::of(RegionSettings::clone(settings)))?;
        }
        self.indexes(table)?;
        if let Some(sync) = &table.sync {
            self.record(SYNC, replica_sync::write(table.id, sync).bytes());
        }
        self.owed(table)
    }
    /// What the table's record of replicas has no room for.
    fn indexes(&mut self, table: &Table) -> Result<(), Corrupt> {
        let replicas = table.global.iter().flat_map(|global| &global.replicas);
        let own = replicas.filter(|replica| !replica.overrides.indexes.is_empty());
        let own: Vec<v9::ReplicaIndexes> = own
            .map(|replica| v9::ReplicaIndexes {
                region: Rc::clone(&replica.region),
                indexes: Stored::of(replica.overrides.indexes.clone()),
            })
            .collect();
        if own.is_empty() {
            return Ok(());
        }
        self.kind(INDEXES);
        self.content.varint(table.id.0 as usize);
        self.definition(&own)
    }
    fn owed(&mut self, table: &Table) -> Result<(), Corrupt> {
        if table.owed.is_empty() {
            return Ok(());
        }
        let owed: Vec<v9::Owed> = table.owed.iter().map(|owed| Stored::of(Owed::clone(owed))).collect();
        let mut content = Writer::new();
        content.varint(table.id.0 as usize);
        content.entries(&postcard::to_vec(&owed).map_err(|_| Corrupt::Undecodable)?);
        self.record(OWED, content.bytes());
        Ok(())
    }
    /// When the row with this key was written last, and what that has replaced.
    pub fn written(&mut self, table: TableId, key: &Item, version: &RowVersion, ancestors: &Ancestors) {
        self.kind(WRITTEN);
        self.content.varint(table.0 as usize);
        self.content.entries(key.bytes());
        self.content.entries(&version.at.micros().to_le_bytes());
        self.content.entries(&version.count.to_le_bytes());
        self.content.varint(version.region.len());
        self.content.entries(version.region.as_bytes());
        if version.epoch != 0 {
            let mut content = Writer::new();
            content.varint(table.0 as usize);
            content.varint(version.epoch as usize);
            self.record(EPOCH, content.bytes());
        }
        if ancestors.iter().next().is_none() {
            return;
        }
        let mut content = Writer::new();
        content.varint(table.0 as usize);
        for (region, count) in ancestors.iter() {
            content.entries(&count.to_le_bytes());
            content.varint(region.len());
            content.entries(region.as_bytes());
        }
        self.record(ANCESTORS, content.bytes());
    }
    /// A table's partitions begin with these hashes.
    pub fn shares(&mut self, table: TableId, firsts: impl Iterator<Item = PartitionHash>) {
        let mut content = Writer::new();
        content.varint(table.0 as usize);
        firsts.for_each(|first| content.entries(&first.0.to_le_bytes()));
        self.record(SHARES, content.bytes());
    }
    /// A table is gone.
    pub fn dropped(&mut self, table: TableId) {
        self.kind(DROPPED);
        self.content.varint(table.0 as usize);
    }
    /// A row as it has become.
    pub fn put(&mut self, table: TableId, item: &Item) {
        self.kind(PUT);
        self.content.varint(table.0 as usize);
        self.content.entries(item.bytes());
    }
    /// A row is gone.
    pub fn delete(&mut self, table: TableId, key: &Item) {
        self.kind(DELETE);
        self.content.varint(table.0 as usize);
        self.content.entries(key.bytes());
    }
    /// A stream as it has become.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn stream(&mut self, stream: &ChangeStream) -> Result<(), Corrupt> {
        self.kind(STREAM);
        self.definition::<v2::ChangeStream>(&Stored::of(stream.clone()))?;
        self.content.entries(&stream_fields::write(stream));
        self.extension(STREAM, stream.id.0);
        Ok(())
    }
    /// A stream is gone.
    pub fn forgotten(&mut self, stream: StreamId) {
        self.kind(FORGOTTEN);
        self.content.varint(stream.0 as usize);
    }
    /// A shard chain without its records.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn shard_chain(&mut self, stream: StreamId, history: &History) -> Result<(), Corrupt> {
        self.kind(SHARD_CHAIN);
        self.content.varint(stream.0 as usize);
        self.definition::<v2::ShardChain>(&Stored::of(history.clone()))
    }
    /// A change that a stream has recorded.
    pub fn change(&mut self, stream: StreamId, record: &StreamRecord) {
        self.change_as(CHANGE, stream, record);
    }
    /// A change that a stream will record, unless a later group says otherwise.
    pub fn coming(&mut self, stream: StreamId, record: &StreamRecord) {
        self.change_as(COMING, stream, record);
    }

    fn change_as(&mut self, kind: u8, stream: StreamId, record: &StreamRecord) {
        self.kind(kind);
        self.content.varint(stream.0 as usize);
        let mut bytes = Vec::with_capacity(record.size_bytes() + 32);
        change::write(record, &mut bytes);
        self.content.entries(&bytes);
    }
    /// The row that the next put or delete replaces.
    pub fn stored(&mut self, table: TableId, row: &Row) {
        self.kind(STORED);
        self.content.varint(table.0 as usize);
        self.content.varint(row.size_bytes());
        self.content.entries(row.item().bytes());
    }
    /// The runs that `write` encodes.
    pub fn runs(&mut self, of: RunsOf, write: impl FnOnce(&mut Encoder)) {
        let (kind, ids) = match of {
            RunsOf::Table(table) => (TREES, vec![table.0]),
            RunsOf::History(table) => (HISTORY, vec![table.0]),
            RunsOf::Stream(stream, lane) => (RECORDS, vec![stream.0, lane]),
            RunsOf::Tokens => (TOKEN_RUNS, Vec::new()),
            RunsOf::Garbage => (GARBAGE, Vec::new()),
        };
        let mut content = Encoder::default();
        ids.into_iter().for_each(|id| content.uint(id.into()));
        write(&mut content);
        self.record(kind, &content.0);
    }
    /// The optional records of later releases.
    pub fn unknown_fields(&mut self) {
        let extensions = Rc::clone(&self.extensions);
        for ((tag, _), content) in extensions.iter().filter(|((tag, _), _)| tag.is_multiple_of(2)) {
            self.optional(*tag, content);
        }
    }
    /// A record with an even tag.
    pub fn optional(&mut self, tag: u64, content: &[u8]) {
        self.close();
        let mut out = Encoder::default();
        out.uint(tag);
        out.bytes(content);
        self.content.entries(&out.0);
    }
    /// A new owner went on after `group`.
    pub fn opened(&mut self, group: u64) {
        self.kind(OPENED);
        self.content.entries(&group.to_le_bytes());
    }

    /// A table was backed up. The backup begins with the rows that this table had in the group before.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn backup(&mut self, backup: &Backup, copied: Option<TableId>) -> Result<(), Corrupt> {
        Feature::Backups.assert_built();
        self.kind(BACKUP);
        self.definition::<v4::Backup>(&Stored::of(backup.clone()))?;
        self.content.varint(copied.map_or(0, |table| table.0 as usize + 1));
        self.extension(BACKUP, backup.rows.0);
        Ok(())
    }
    /// A table can be restored to each second, or no more.
    pub fn recovery(&mut self, table: TableId, recovery: Option<&Recovery>) {
        self.kind(RECOVERY);
        self.tally.has_dropped |= recovery.is_none();
        self.content.varint(table.0 as usize);
        self.content
            .varint(recovery.map_or(0, |recovery| recovery.days as usize));
        let since_ms = recovery.map_or(0, |recovery| recovery.since_ms);
        self.content.entries(&since_ms.to_le_bytes());
    }

    /// An export or an import as it has become.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn transfer(&mut self, transfer: &Transfer) -> Result<(), Corrupt> {
        Feature::Transfers.assert_built();
        let stored: v4::Transfer = Stored::of(transfer.clone());
        self.record(TRANSFER, &postcard::to_vec(&stored).map_err(|_| Corrupt::Undecodable)?);
        Ok(())
    }

    /// A change of a named stream subscription.
    ///
    /// # Errors
    /// None that data can cause.
    pub fn subscription(&mut self, subscription: &StoredSubscription) -> Result<(), Corrupt> {
        let content = postcard::to_vec(subscription).map_err(|_| Corrupt::Undecodable)?;
        self.record(SUBSCRIPTION, &content);
        Ok(())
    }

    /// The idempotency token of a committed transaction.
    pub fn token(&mut self, token: &StoredToken) {
        self.record(TOKEN, &token.encode());
    }

    /// The group's changes of a table so far were made by the end of this second.
    pub fn second(&mut self, table: TableId, second: u64) {
        let mut content = Writer::new();
        content.varint(table.0 as usize);
        content.entries(&second.to_le_bytes());
        self.record(SECOND, content.bytes());
    }

    /// A value of a shard's protocol state. An empty one removes the key.
    pub fn shard_state(&mut self, key: &[u8], value: &[u8]) {
        self.kind(SHARD_STATE);
        self.content.text(key);
        self.content.entries(value);
    }

    /// A line of a replica's state. An empty one frees the slot.
    pub fn sync_state(&mut self, slot: usize, line: &[u8]) {
        self.kind(SYNC_STATE);
        self.content.varint(slot);
        self.content.entries(line);
    }

    /// The database was opened at this time, which is before the stored one.
    pub fn set_back(&mut self, time: Time) {
        self.record(SET_BACK, &time.micros().to_le_bytes());
    }

    /// A table of which this region is the witness.
    pub fn witnessed_table(&mut self, table: &WitnessedTable) {
        self.record(WITNESSED, table.write().bytes());
    }

    /// The latest write of a row in such a table.
    pub fn witnessed_row(&mut self, row: &WitnessedRow) {
        self.record(WITNESSED_ROW, row.write().bytes());
    }

    /// What a call of another tab came to.
    pub fn answer(&mut self, answer: &KeptAnswer) {
        let (outcome, bytes): (u8, &[u8]) = match &answer.outcome {
            Outcome::Begun => (0, &[]),
            Outcome::Done(response) => (1, response),
            Outcome::Failed(error) => (2, error),
        };
        let mut content = Writer::new();
        content.entries(&answer.sender.0.to_le_bytes());
        content.varint(answer.number as usize);
        content.varint(answer.answered as usize);
        content.entries(&[outcome]);
        content.entries(bytes);
        self.record(ANSWER, content.bytes());
    }

    fn record(&mut self, kind: u8, content: &[u8]) {
        self.kind(kind);
        self.content.entries(content);
    }
    /// Starts a record.
    fn kind(&mut self, kind: u8) {
        self.tally.has_dropped |= kind == DROPPED;
        self.tally.expires |= matches!(kind, CHANGE | COMING | TOKEN);
        self.close();
        self.content.varint(tag_of(kind) as usize);
        self.open = Some(self.content.len());
    }
    fn close(&mut self) {
        if let Some(start) = self.open.take() {
            let end = self.content.len();
            self.content.varint(end - start);
            let mut bytes = std::mem::take(&mut self.content).into_bytes();
            let length_bytes = bytes.len() - end;
            bytes.get_mut(start..).unwrap_or_default().rotate_right(length_bytes);
            self.content = Writer::appending(bytes);
        }
    }
    fn extension(&mut self, kind: u8, id: u32) {
        if let Some(fields) = self.extensions.get(&(tag_of(kind), id)) {
            self.content.entries(fields);
        }
    }
    fn definition<S: Serialize>(&mut self, stored: &S) -> Result<(), Corrupt> {
        let bytes = postcard::to_vec(stored).map_err(|_| Corrupt::Undecodable)?;
        self.content.entries(&bytes);
        Ok(())
    }
}

/// Hands every record of `content` to `take`.
///
/// # Errors
/// [`Corrupt::Undecodable`] for bytes that are no records, [`Corrupt::Field`], and whatever `take` returns.
pub fn read(
    content: &[u8],
    encoding: Encoding,
    take: &mut dyn FnMut(Record) -> Result<(), Corrupt>,
) -> Result<(), Corrupt> {
    match encoding {
        Encoding::Tagged => read_tagged(Decoder(content), take),
        Encoding::Positional => read_positional(&mut Cursor::new(content), take),
    }
}

fn read_tagged(mut input: Decoder<'_>, take: &mut dyn FnMut(Record) -> Result<(), Corrupt>) -> Result<(), Corrupt> {
    while let Some((tag, content)) = input.field()? {
        let mut cursor = Cursor::new(content.0);
        let known = match u8::try_from(tag / 2) {
            Ok(kind) if tag == tag_of(kind) => next_supported(kind, &mut cursor)?,
            Ok(_) | Err(_) => None,
        };
        let Some(mut record) = known else {
            fields::skip(tag)?;
            take(Record::Extension((tag, 0), content.0.to_vec()))?;
            continue;
        };
        let mut extension = Decoder(cursor.rest());
        while let Some((tag, _)) = extension.field()? {
            fields::skip(tag)?;
        }
        if let Record::Scaling(_, scaling) = &mut record {
            scaling_fields::read(Decoder(cursor.rest()), scaling)?;
        }
        let rest = cursor.rest();
        let extension = match &mut record {
            Record::Region(_) => Some((0, rest.to_vec())),
            Record::Table(table) => Some((table.id.0, rest.to_vec())),
            Record::Stream(stream) => Some((stream.id.0, stream_fields::read(Decoder(rest), stream)?)),
            Record::Backup(backup, _) => Some((backup.rows.0, rest.to_vec())),
            _ => None,
        };
        take(record)?;
        extension.map_or(Ok(()), |(id, fields)| take(Record::Extension((tag, id), fields)))?;
    }
    Ok(())
}

fn read_positional(
    cursor: &mut Cursor<'_>,
    take: &mut dyn FnMut(Record) -> Result<(), Corrupt>,
) -> Result<(), Corrupt> {
    while let Ok(kind) = cursor.byte() {
        let record = match kind {
            TIME..=INDEXES => next_supported(kind, cursor)?,
            STORED..SHARES => return Err(Corrupt::Undecodable),
            SHARES.. => next_supported(kind, &mut Cursor::new(cursor.text().map_err(|_| Corrupt::Undecodable)?))?,
        };
        record.map_or(Ok(()), &mut *take)?;
    }
    Ok(())
}

/// As [`next`], but rejects a record that needs a feature which this build lacks. Skipping it would lose state at the next checkpoint.
fn next_supported(kind: u8, cursor: &mut Cursor<'_>) -> Result<Option<Record>, Corrupt> {
    let record = next(kind, cursor).ok_or(Corrupt::Undecodable)?;
    match &record {
        Some(Record::Missing(feature)) => feature.require()?,
        Some(Record::Table(table)) => table.require_features()?,
        _ => {}
    }
    Ok(record)
}

/// The fields of a record; nothing for an unknown kind.
fn next(kind: u8, cursor: &mut Cursor<'_>) -> Option<Option<Record>> {
    Some(Some(match kind {
        BACKUP | RECOVERY | REPLACED | HISTORY | SECOND | SET_BACK | RESTORING if !Feature::Backups.is_built() => {
            Record::Missing(Feature::Backups)
        }
        GLOBAL | WRITTEN | SETTINGS | INDEXES | OWED | ANCESTORS | SYNC | EPOCH | WITNESSED | WITNESSED_ROW
            if !Feature::GlobalTables.is_built() =>
        {
            Record::Missing(Feature::GlobalTables)
        }
        SCALING if !Feature::Metrics.is_built() => Record::Missing(Feature::Metrics),
        TRANSFER if !Feature::Transfers.is_built() => Record::Missing(Feature::Transfers),
        ENTRY_KEY | SHARD_STATE if !Feature::Spread.is_built() => Record::Missing(Feature::Spread),
        ENTRY_KEY => {
            let (table, (schema, is_vector)) = (table(cursor)?, definition::<(v2::KeySchema, bool)>(cursor)?);
            let schema = schema.live();
            Record::EntryKey(table, Box::new(EntryKey { schema, is_vector }))
        }
        RESTORING => {
            let (table, (fill, source, backup, at_ms)) = (table(cursor)?, definition::<StoredRestoring>(cursor)?);
            let restoring = Restoring {
                source: Rc::new(source.live()),
                region: None,
                backup: backup.map(|(created_ms, mark)| BackupId { created_ms, mark }),
                at_ms,
                fill: Some(fill),
            };
            Record::Restoring(table, Box::new(restoring))
        }
        SHARD_STATE => Record::ShardState(cursor.text().ok()?.to_vec(), rest(cursor)?.to_vec()),
        SYNC_STATE => Record::SyncState(cursor.varint().ok()?, rest(cursor)?.to_vec()),
        STORED => {
            let (table, size) = (table(cursor)?, cursor.varint().ok()?);
            Record::Stored(table, item(cursor)?, size)
        }
        TREES => Record::Runs(RunsOf::Table(table(cursor)?), rest(cursor)?.to_vec()),
        HISTORY => Record::Runs(RunsOf::History(table(cursor)?), rest(cursor)?.to_vec()),
        RECORDS => Record::Runs(
            RunsOf::Stream(stream(cursor)?, table(cursor)?.0),
            rest(cursor)?.to_vec(),
        ),
        TOKEN_RUNS => Record::Runs(RunsOf::Tokens, rest(cursor)?.to_vec()),
        GARBAGE => Record::Runs(RunsOf::Garbage, rest(cursor)?.to_vec()),
        TIME => Record::Time(Time::from_micros(word(cursor)?)),
        REGION => Record::Region(definition::<v2::Region>(cursor)?.live()),
        TABLE => Record::Table(Box::new(definition::<v2::Table>(cursor)?.live())),
        DROPPED => Record::Dropped(table(cursor)?),
        PUT => Record::Put(table(cursor)?, item(cursor)?),
        DELETE => Record::Delete(table(cursor)?, item(cursor)?),
        STREAM => Record::Stream(Box::new(definition::<v2::ChangeStream>(cursor)?.live())),
        FORGOTTEN => Record::Forgotten(stream(cursor)?),
        SHARD_CHAIN => Record::ShardChain(stream(cursor)?, Box::new(definition::<v2::ShardChain>(cursor)?.live())),
        CHANGE => Record::Change(stream(cursor)?, Box::new(change::read(cursor)?)),
        COMING => Record::Coming(stream(cursor)?, Box::new(change::read(cursor)?)),
        PAGE => Record::Page(PageEntry::read(cursor)?),
        OPENED => Record::Opened(word(cursor)?),
        BACKUP => {
            let backup = definition::<v4::Backup>(cursor)?.live();
            let copied = u32::try_from(cursor.varint().ok()?).ok()?;
            Record::Backup(Box::new(backup), copied.checked_sub(1).map(TableId))
        }
        RECOVERY => {
            let table = table(cursor)?;
            let days = u32::try_from(cursor.varint().ok()?).ok()?;
            let since_ms = word(cursor)?;
            Record::Recovery(table, (days > 0).then_some(Recovery { since_ms, days }))
        }
        REPLACED => {
            let (table, second) = (table(cursor)?, word(cursor)?);
            let was = match cursor.byte().ok()? {
                0 => Was::Nothing,
                1 => Was::Item,
                _ => return None,
            };
            Record::Replaced(table, second, was(item(cursor)?))
        }
        GLOBAL => Record::Global(table(cursor)?, Box::new(definition::<v6::GlobalTable>(cursor)?.live())),
        WRITTEN => {
            let (table, key) = (table(cursor)?, item(cursor)?);
            let (at, count) = (Time::from_micros(word(cursor)?), word(cursor)?);
            let region = Rc::from(std::str::from_utf8(cursor.text().ok()?).ok()?);
            Record::Written(
                table,
                key,
                RowVersion {
                    epoch: 0,
                    at,
                    count,
                    region,
                },
            )
        }
        SCALING => Record::Scaling(table(cursor)?, Box::new(definition::<v6::Scaling>(cursor)?.live())),
        SETTINGS => Record::Settings(
            table(cursor)?,
            Box::new(definition::<v7::RegionSettings>(cursor)?.live()),
        ),
        INDEXES => {
            let table = table(cursor)?;
            let own = definition::<Vec<v9::ReplicaIndexes>>(cursor)?.into_iter();
            Record::Indexes(table, own.map(|own| (own.region, own.indexes.live())).collect())
        }
        OWED => {
            let mut content = Cursor::new(rest(cursor)?);
            let table = table(&mut content)?;
            let owed: Vec<v9::Owed> = postcard::from_bytes(content.rest()).ok()?;
            Record::Owed(table, owed.live())
        }
        ANCESTORS => {
            let mut content = Cursor::new(rest(cursor)?);
            let table = table(&mut content)?;
            let mut all = Vec::new();
            while !content.is_empty() {
                let count = word(&mut content)?;
                all.push((Rc::from(std::str::from_utf8(content.text().ok()?).ok()?), count));
            }
            Record::Ancestors(table, all.into_iter().collect())
        }
        SHARES => {
            let mut content = Cursor::new(rest(cursor)?);
            let table = table(&mut content)?;
            let mut firsts = Vec::new();
            while !content.is_empty() {
                firsts.push(PartitionHash(word(&mut content)?));
            }
            Record::Shares(table, firsts)
        }
        TRANSFER => {
            let stored: v4::Transfer = postcard::from_bytes(rest(cursor)?).ok()?;
            Record::Transfer(Box::new(stored.live()))
        }
        ANSWER => {
            let mut content = Cursor::new(rest(cursor)?);
            let sender = Sender(word(&mut content)?);
            let number = content.varint().ok()? as u64;
            let answered = content.varint().ok()? as u64;
            let outcome = match content.byte().ok()? {
                0 => Outcome::Begun,
                1 => Outcome::Done(content.rest().to_vec()),
                2 => Outcome::Failed(content.rest().to_vec()),
                _ => return None,
            };
            Record::Answer(Box::new(KeptAnswer {
                sender,
                number,
                answered,
                outcome,
            }))
        }
        SUBSCRIPTION => Record::Subscription(postcard::from_bytes(rest(cursor)?).ok()?),
        TOKEN => Record::Token(Box::new(StoredToken::decode(rest(cursor)?)?)),
        SECOND => {
            let mut content = Cursor::new(rest(cursor)?);
            Record::Second(table(&mut content)?, word(&mut content)?)
        }
        SYNC => {
            let (table, sync) = replica_sync::read(&mut Cursor::new(rest(cursor)?))?;
            Record::Sync(table, Box::new(sync))
        }
        EPOCH => {
            let mut content = Cursor::new(rest(cursor)?);
            Record::Epoch(table(&mut content)?, u32::try_from(content.varint().ok()?).ok()?)
        }
        SET_BACK => Record::SetBack(Time::from_micros(word(&mut Cursor::new(rest(cursor)?))?)),
        WITNESSED => Record::Witnessed(Box::new(WitnessedTable::read(&mut Cursor::new(rest(cursor)?))?)),
        WITNESSED_ROW => Record::WitnessedRow(Box::new(WitnessedRow::read(&mut Cursor::new(rest(cursor)?))?)),
        _ => return Some(None),
    }))
}

fn rest<'a>(cursor: &mut Cursor<'a>) -> Option<&'a [u8]> {
    cursor.take(cursor.rest().len()).ok()
}

fn definition<S: DeserializeOwned>(cursor: &mut Cursor<'_>) -> Option<S> {
    let (stored, rest) = postcard::take_from_bytes(cursor.rest()).ok()?;
    let length = cursor.rest().len() - rest.len();
    cursor.take(length).ok()?;
    Some(stored)
}

pub(super) fn word(cursor: &mut Cursor<'_>) -> Option<u64> {
    Some(u64::from_le_bytes(*cursor.take(size_of::<u64>()).ok()?.first_chunk()?))
}

pub(super) fn half_word(cursor: &mut Cursor<'_>) -> Option<u32> {
    Some(u32::from_le_bytes(*cursor.take(size_of::<u32>()).ok()?.first_chunk()?))
}

fn table(cursor: &mut Cursor<'_>) -> Option<TableId> {
    u32::try_from(cursor.varint().ok()?).ok().map(TableId)
}

fn stream(cursor: &mut Cursor<'_>) -> Option<StreamId> {
    u32::try_from(cursor.varint().ok()?).ok().map(StreamId)
}

pub(super) fn item(cursor: &mut Cursor<'_>) -> Option<Item> {
    Item::from_stored(cursor.value().ok()?.bytes())
}

#[cfg(test)]
mod tests;
