//! The stored rows of a base.
//!
//! An unfinished point-in-time restore is a backfill, whose output only a checkpoint can move out of memory. So it is not run. Its input, its
//! undo log and the later changes are instead *layers*, each of which overwrites the earlier ones in the target.

use super::values::RawRecord;
use crate::ordered::OrderedMap;
use crate::persistence::trees;
use crate::rows::Base;
use crate::runs::{Cache, Log, Pager, Runs, Scan, Segment, SegmentPool, Sizes};
use crate::store::{Corrupt, records};
use crate::table::TableId;
use crate::value::key::KeyRange;
use std::rc::Rc;

/// A scan holds its blocks itself, so this is only for the heads of its segments.
const CACHE_BYTES: usize = 1 << 20;
const READ_AHEAD_BYTES: usize = 1 << 20;

/// A sequence of puts and deletes.
#[derive(Debug)]
pub enum Layer {
    /// The first layer of a table. Its tombstones are skipped.
    Rows(Runs),
    /// The history after a second, newest first.
    Undo(Log, u64),
    Changes(Runs),
}

impl Layer {
    /// Scans the rows in `range`, or continues after the key `last`.
    pub fn scan(&self, range: KeyRange, last: Option<&[u8]>) -> Scan {
        match self {
            Layer::Rows(runs) | Layer::Changes(runs) => {
                runs.scan(&last.into_iter().fold(range, KeyRange::after), true, READ_AHEAD_BYTES)
            }
            Layer::Undo(log, _) => log.scan(
                last.into_iter().fold(KeyRange::all(), KeyRange::before),
                false,
                READ_AHEAD_BYTES,
            ),
        }
    }

    /// The row key in the key of an entry; `None` if the layer ends before that entry.
    pub fn row_key<'k>(&self, key: &'k [u8]) -> Option<&'k [u8]> {
        match self {
            Layer::Rows(_) | Layer::Changes(_) => Some(key),
            Layer::Undo(log, second) => (log.time(key) > *second).then(|| Log::suffix(key)),
        }
    }

    /// Its size, for reporting progress. The needed part of an undo log is unknown.
    pub fn bytes(&self) -> u64 {
        match self {
            Layer::Rows(runs) | Layer::Changes(runs) => runs.bytes(),
            Layer::Undo(..) => 0,
        }
    }
}

fn layers_of(base: &Base) -> Vec<Layer> {
    let (runs, build) = base.parts();
    let Some((input, log, second)) = build.as_ref().and_then(|build| build.undo_input()) else {
        return vec![Layer::Rows(runs)];
    };
    let mut layers = layers_of(input);
    layers.extend([Layer::Undo(log.clone(), second), Layer::Changes(runs)]);
    layers
}

/// The rows and the PITR history of tables and backups. A restore needs no other runs.
#[derive(Debug)]
pub struct BaseRuns {
    pool: SegmentPool,
    rows: OrderedMap<TableId, Rc<Base>>,
    histories: OrderedMap<TableId, Log>,
    /// The last entry table. Its runs follow its definition.
    entry_table: Option<u32>,
}

impl BaseRuns {
    pub fn new() -> Self {
        let pager = Pager::new(Cache::new(CACHE_BYTES, Sizes::default()), Box::new(|_| true));
        let segments = OrderedMap::new();
        BaseRuns {
            pool: SegmentPool { pager, segments },
            rows: OrderedMap::new(),
            histories: OrderedMap::new(),
            entry_table: None,
        }
    }

    /// Applies any record of the catalog.
    pub fn load(&mut self, RawRecord { kind, mut content, .. }: RawRecord<'_>) -> Result<(), Corrupt> {
        match kind {
            Some(records::ENTRY_KEY) => self.entry_table = Some(content.u32()?),
            Some(records::TREES) => {
                let table = content.u32()?;
                if self.entry_table != Some(table) {
                    self.rows
                        .insert(TableId(table), trees::read_rows(content, &mut self.pool)?);
                }
            }
            Some(records::HISTORY) => {
                let table = TableId(content.u32()?);
                self.histories.insert(table, Log::read(content, &mut self.pool)?);
            }
            Some(_) | None => {}
        }
        Ok(())
    }

    pub fn pager(&self) -> &Rc<Pager> {
        &self.pool.pager
    }

    /// Whether it may have a row.
    pub fn has_rows(&self) -> bool {
        self.rows
            .values()
            .any(|base| base.parts().0.sums().count > 0 || base.build().is_some())
    }

    /// The segments of all layers.
    pub fn segments(&self) -> Vec<Rc<Segment>> {
        let mut segments = OrderedMap::new();
        let mut add =
            |segment: &Rc<Segment>| segments.extend(segment.location().map(|at| (at.name, Rc::clone(segment))));
        self.rows.values().for_each(|base| base.segments(&mut add));
        self.histories.values().flat_map(Log::segments).for_each(add);
        segments.values().cloned().collect()
    }

    /// The layers of a table, or those of its rows at the end of `second`. Returns `None` if it has no history for that.
    pub fn layers(&self, table: TableId, second: Option<u64>) -> Option<Vec<Layer>> {
        let mut layers = self.rows.get(&table).map(|base| layers_of(base)).unwrap_or_default();
        if let Some(second) = second {
            let log = self.histories.get(&table)?;
            layers.push(Layer::Undo(log.clone(), log.eras.locate(second, u64::MAX, None).ok()??));
        }
        Some(layers)
    }
}
