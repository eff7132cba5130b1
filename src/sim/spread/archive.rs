//! Stands in for the archive of `pkg-config/src/database/archive`: it chooses cuts from everything that the shards have stored, and restores them.

use super::host::ROOT;
use crate::archive::{Bounds, Change, ShardReader, describe_base, describe_log};
use crate::request::wire;
use crate::shard::{RowId, ShardNumber};
use crate::sim::database::dice::Dice;
use crate::sim::database::node::corrupt;
use crate::sim::database::report::{Checked, Coverage, ensure, finding};
use crate::sim::database::storage::{Disk, Recording};
use crate::store::records::{self, Record};
use crate::store::root::{CataloguePlace, Root};
use crate::store::{Corrupt, compressed, group, value};
use crate::time::Time;
use crate::value::Item;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// By shard, its last group.
pub type Cut = BTreeMap<ShardNumber, usize>;
/// By name, the items of each table.
pub type Restored = BTreeMap<String, Vec<Value>>;

struct Base {
    root: Root,
    catalog: Vec<u8>,
    change: Change,
    /// Only the segments that [`describe_base`] lists.
    disk: Disk,
}

impl Base {
    fn new(root: Root, catalog: Vec<u8>, disk: &Disk) -> Result<Base, Corrupt> {
        let (change, segments) = describe_base(&root, &catalog)?;
        let disk = disk.subset(segments.iter().filter_map(|segment| segment.location()));
        Ok(Base {
            root,
            catalog,
            change,
            disk,
        })
    }

    fn empty() -> Result<Base, Corrupt> {
        let catalog = value::header(value::Kind::Page, value::FORMAT_VERSION).to_vec();
        let catalogue = CataloguePlace::Segment(Default::default(), crate::checksum::crc32c(&[&catalog]));
        Base::new(
            Root {
                generation: 0,
                group: 0,
                catalogue,
            },
            catalog,
            &Disk::default(),
        )
    }
}

/// The changes of a chain up to a group.
#[derive(Clone, Default)]
struct Summary {
    revision: u64,
    /// The version of the shared catalog.
    catalog: u64,
    needs: BTreeMap<ShardNumber, u64>,
    /// With the group that has stored each.
    pending: BTreeMap<String, u64>,
}

impl Summary {
    fn read_catalog(&mut self, content: &[u8]) -> Result<(), Corrupt> {
        let mut take = |record| {
            if let Record::ShardState(key, value) = record
                && key == b"c"
            {
                self.catalog = postcard::from_bytes(&value).unwrap_or(0);
            }
            Ok(())
        };
        compressed::expand(content, &mut |plain| {
            records::read(plain, value::Encoding::Tagged, &mut take)
        })
    }

    fn add(&mut self, group: u64, change: &Change) {
        self.revision = change.revision.unwrap_or(self.revision);
        for (shard, revision) in change.needs.iter() {
            let highest = self.needs.entry(*shard).or_default();
            *highest = (*revision).max(*highest);
        }
        for (key, is_stored) in change.pending.iter() {
            self.pending.remove(key);
            self.pending.extend(is_stored.then(|| (key.clone(), group)));
        }
    }
}

pub struct Group {
    /// The true time at which it was stored.
    pub stored: Time,
    pub change: Change,
    /// Absent at the start of a chain.
    log: Option<Vec<u8>>,
    base: Option<Base>,
    summary: Summary,
}

/// The groups of a shard, by number.
pub fn ship(recording: &Recording, dice: &mut Dice) -> Checked<Vec<Group>> {
    let mut groups: Vec<Group> = Vec::new();
    for number in 0.. {
        let (root, content) = (recording.roots.get(&number), recording.groups.get(&number));
        let base = root.map(|(_, root, catalog)| Base::new(*root, catalog.clone(), &recording.disk));
        let base = base.or((number == 0).then(Base::empty)).transpose().map_err(corrupt)?;
        let stored = content
            .map(|(time, _)| *time)
            .or(root.map(|(time, ..)| *time))
            .unwrap_or_default();
        let previous = groups.last().map(|last| last.summary.clone()).unwrap_or_default();
        let revision = previous.revision;
        // As after a gap, some bases start a chain although their group is there.
        let (change, log, mut summary) = match (content.filter(|_| base.is_none() || !dice.one_in(4)), &base) {
            (Some((_, content)), _) => {
                let mut log = Vec::new();
                group::append(0, number, content, &mut log).map_err(corrupt)?;
                (
                    describe_log(&log, number).map_err(corrupt)?.remove(0),
                    Some(log),
                    previous,
                )
            }
            (None, Some(base)) => (base.change.clone(), None, Summary::default()),
            (None, None) => break,
        };
        summary.add(number, &change);
        let catalog = base.as_ref().map(|base| &base.catalog[value::HEADER_BYTES..]);
        let records = catalog.or(content.map(|(_, content)| content.as_slice()));
        summary.read_catalog(records.unwrap_or_default()).map_err(corrupt)?;
        ensure!(
            summary.revision >= revision,
            "a revision decreases",
            "group {number}: {change:?}"
        );
        groups.push(Group {
            stored,
            change,
            log,
            base,
            summary,
        });
    }
    Ok(groups)
}

pub struct Archive(pub BTreeMap<ShardNumber, Vec<Group>>);

impl Archive {
    /// The latest consistent cut within upper bounds.
    pub fn choose(&self, mut cut: Cut) -> Cut {
        let summary = |cut: &Cut, shard: &ShardNumber| &self.0[shard][cut[shard]].summary;
        let is_ahead = |cut: &Cut, shard: &ShardNumber| {
            (summary(cut, shard).needs.iter()).any(|(other, needed)| summary(cut, other).revision < *needed)
        };
        while let Some(shard) = self.0.keys().find(|shard| is_ahead(&cut, shard)) {
            cut.entry(*shard).and_modify(|group| *group -= 1);
        }
        let (mut members, mut found) = (Cut::new(), vec![ROOT]);
        while let Some(shard) = found.pop() {
            if members.insert(shard, cut[&shard]).is_none() {
                found.extend(summary(&cut, &shard).needs.keys());
            }
        }
        members
    }

    fn history(&self, cut: &Cut, shard: ShardNumber, dice: &mut Dice) -> Checked<History<'_>> {
        let last = *cut
            .get(&shard)
            .ok_or_else(|| finding!("a cut lacks a shard", "{shard} in {cut:?}"))?;
        let groups = &self.0[&shard][..=last];
        let chain = groups.iter().rposition(|group| group.log.is_none()).unwrap_or(0);
        let base = dice.choose(groups[chain..].iter().filter_map(|group| group.base.as_ref()));
        Ok(History {
            base: base.ok_or_else(|| finding!("a chain has no base", "{shard} in {cut:?}"))?,
            groups,
            bounds: Bounds {
                group: last as u64,
                pending_since: groups[last].summary.pending.values().min().copied(),
                piece_bytes: dice.pick([1, 2_000, 1 << 20]),
            },
        })
    }

    /// Restores a cut from random bases, in random pieces, with restarts between them.
    pub fn restore(&self, cut: &Cut, dice: &mut Dice, coverage: &mut Coverage) -> Checked<Restored> {
        let root = self.history(cut, ROOT, dice)?.open(&[])?.0;
        let definitions = root.tables().encode(None).map_err(corrupt)?;
        let (mut rows, mut next, mut visited) = (BTreeMap::new(), Some(ROOT), Vec::new());
        let catalog = |shard| self.0[&shard][cut[&shard]].summary.catalog;
        while let Some(shard) = next {
            let history = self.history(cut, shard, dice)?;
            let (reader, layers) = history.open(&definitions)?;
            ensure!(
                catalog(shard) <= catalog(ROOT),
                "a shard of a cut has a newer catalog than the root",
                "{shard} in {cut:?}"
            );
            let mut leads = Vec::new();
            for lead in reader.state.leads().unwrap_or_default() {
                leads.push(self.history(cut, lead, dice)?.open(&[])?.0);
            }
            coverage.hit_if(history.base.change.has_rows, "restore from segments");
            coverage.hit_if(!leads.is_empty(), "restore with locks");
            next = reader.state.neighbour();
            let mut restore = ShardRestore {
                history,
                definitions: &definitions,
                reader,
                rows: BTreeMap::new(),
                dice,
            };
            restore.run(layers, &leads)?;
            for (row, item) in restore.rows {
                ensure!(
                    rows.insert(row, item).is_none(),
                    "a restore takes a row from two shards",
                    "{shard} in {cut:?}"
                );
            }
            visited.push(shard);
        }
        let owners = BTreeSet::from_iter(&visited);
        ensure!(
            owners.into_iter().eq(cut.keys()),
            "a cut has a shard without a range",
            "{visited:?} in {cut:?}"
        );
        let tables = root.tables().list(None).map(|(table, _)| {
            let own = rows.iter().filter(|(row, _)| row.table == table.id.0);
            (
                table.name.to_string(),
                own.filter_map(|(_, item)| item.as_ref().map(json_of)).collect(),
            )
        });
        Ok(tables.collect())
    }
}

fn json_of(item: &Item) -> Value {
    let mut json = Vec::new();
    let written = wire::write_body(item.bytes(), &mut json).ok();
    written
        .and_then(|()| serde_json::from_slice(&json).ok())
        .unwrap_or_default()
}

#[derive(Clone, Copy)]
struct History<'a> {
    base: &'a Base,
    groups: &'a [Group],
    bounds: Bounds,
}

impl<'a> History<'a> {
    /// They include the last group of the base, which the reader must skip.
    fn logs(self) -> impl Iterator<Item = (u64, &'a Group, &'a Vec<u8>)> {
        let groups = (0..).zip(self.groups).skip(self.base.root.group as usize);
        groups.filter_map(|(number, group)| Some((number, group, group.log.as_ref()?)))
    }

    /// A reader, and the number of its layers.
    fn open(self, definitions: &[u8]) -> Checked<(ShardReader, usize)> {
        let mut reader = ShardReader::new(&self.base.root, &self.base.catalog, self.bounds).map_err(corrupt)?;
        for (number, group, log) in self.logs() {
            if group.change.has_catalog || self.bounds.pending_since.is_some_and(|since| since <= number) {
                reader.load_control(log).map_err(corrupt)?;
            }
        }
        let layers = reader.select(definitions, None).map_err(corrupt)?;
        Ok((reader, layers.unwrap_or(0)))
    }
}

struct ShardRestore<'a> {
    history: History<'a>,
    definitions: &'a [u8],
    reader: ShardReader,
    rows: BTreeMap<RowId, Option<Item>>,
    dice: &'a mut Dice,
}

impl ShardRestore<'_> {
    fn run(&mut self, layers: usize, leads: &[ShardReader]) -> Checked {
        let disk = &self.history.base.disk;
        for layer in 0..layers {
            self.step(|reader, last: Option<Vec<u8>>| {
                let pager = reader.pager().clone();
                disk.read(Some(&pager), || reader.read_layer(layer, last.as_deref()))
            })?;
        }
        for (.., log) in self.history.logs() {
            self.step(|reader, offset| {
                reader.open_log(log.clone())?;
                reader.read_log(offset.unwrap_or(0))
            })?;
        }
        for (transaction, lead) in leads.iter().enumerate() {
            self.step(|reader, first| reader.read_transaction(transaction, &lead.state, first.unwrap_or(0)))?;
        }
        Ok(())
    }

    fn step<P>(&mut self, read: impl Fn(&mut ShardReader, Option<P>) -> Result<Option<P>, Corrupt>) -> Checked {
        let mut position = None;
        loop {
            position = read(&mut self.reader, position).map_err(corrupt)?;
            self.rows.extend(
                self.reader
                    .take_piece()
                    .into_iter()
                    .map(|image| (image.row, image.item)),
            );
            if position.is_none() {
                return Ok(());
            }
            if self.dice.one_in(32) {
                self.reader = self.history.open(self.definitions)?.0;
            }
        }
    }
}
