//! What a request is about, as far as it matters to what may happen to it.

use crate::region::{Answer, Region};
use crate::request::plan::{Get, Outcome, Plan, Source, Walk, Work, Write};
use crate::table::{Table, TableId};
use crate::value::Item;
use std::rc::Rc;

/// What work touches.
#[derive(Debug, Default)]
pub struct Touched {
    /// Its tables, each once.
    pub tables: Vec<TableId>,
    name: Option<Rc<Table>>,
    /// The index that it reads.
    pub index: Option<String>,
    /// Whether it may change items.
    pub is_write: bool,
    /// Whether any replica may answer it.
    pub may_be_stale: bool,
    /// A single item that it writes.
    row: Option<Get>,
}

impl Touched {
    /// What a plan touches; nothing if there is none.
    pub fn by(plan: Option<&Plan>) -> Self {
        let mut touched = Touched::default();
        let Some(Plan { work, .. }) = plan else {
            return touched;
        };
        match work {
            Work::Get(get) => touched.gets(std::slice::from_ref(&**get)),
            Work::BatchGet(gets) => touched.gets(gets),
            Work::TransactGet(gets) => touched.tables(gets.iter().flatten().map(|get| &get.table)),
            Work::Walk(walk) => touched.walk(walk),
            Work::Walks(walks) => walks.iter().for_each(|walk| touched.walk(walk)),
            Work::Write(write) => {
                touched.writes(std::iter::once(&**write));
                touched.row = Some(Get {
                    table: Rc::clone(&write.table),
                    key: write.key.clone(),
                    consistent: true,
                });
            }
            Work::BatchWrite(writes) => touched.writes(writes.iter()),
            Work::TransactWrite(transaction) => touched.writes(transaction.actions.iter().flatten()),
            Work::Shard(_) | Work::Control(_) | Work::Answer => {}
        }
        touched
    }

    fn gets(&mut self, gets: &[Get]) {
        self.tables(gets.iter().map(|get| &get.table));
        self.may_be_stale = !gets.iter().any(|get| get.consistent);
    }

    fn writes<'a>(&mut self, writes: impl Iterator<Item = &'a Write>) {
        self.tables(writes.map(|write| &write.table));
        self.is_write = true;
    }

    fn walk(&mut self, walk: &Walk) {
        self.tables(std::iter::once(&walk.table));
        self.may_be_stale = !walk.consistent;
        self.index = index_name(&walk.table, walk.source);
    }

    fn tables<'a>(&mut self, tables: impl Iterator<Item = &'a Rc<Table>>) {
        for table in tables {
            if !self.tables.contains(&table.id) {
                self.tables.push(table.id);
            }
            self.name.get_or_insert_with(|| Rc::clone(table));
        }
    }

    /// The name of the first table.
    pub fn table_name(&self) -> Option<String> {
        Some(self.name.as_ref()?.name.as_str().to_owned())
    }

    /// The single item that it writes, as a region has it.
    pub fn row(&self, region: &mut Region) -> Option<Item> {
        let now = region.now();
        region.cluster.submit(now, Work::Get(Box::new(self.row.clone()?)));
        match region.cluster.next_completion()?.result {
            Ok(Outcome::Got(item)) => item,
            _ => None,
        }
    }
}

fn index_name(table: &Table, source: Source) -> Option<String> {
    match source {
        Source::Table => None,
        Source::Local(place) => Some(table.local_indexes.get(place)?.name.as_str().to_owned()),
        Source::Global(id) | Source::Vector(id) => {
            let mut indexes = table.fed_indexes();
            Some(indexes.find(|index| index.id == id)?.name.as_str().to_owned())
        }
    }
}

/// Whether a caller can tell two answers apart.
pub fn differs(one: &Answer, other: &Answer) -> bool {
    match (one, other) {
        (Answer::Done(one), Answer::Done(other)) => one != other,
        (Answer::Failed(one), Answer::Failed(other)) => one != other,
        (Answer::Pending(_), Answer::Pending(_)) => false,
        _ => true,
    }
}
