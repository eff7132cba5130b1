//! The tables and items that a request accesses, which decide the events that can happen to it.

use crate::executor::Executor;
use crate::request::plan::{Get, Outcome, Plan, Source, Walk, Work, Write};
use crate::table::{Table, TableId};
use crate::value::Item;
use std::rc::Rc;

/// The data that a request accesses.
#[derive(Debug, Default)]
pub struct Footprint {
    /// Its tables, without duplicates.
    pub tables: Vec<TableId>,
    /// The name of the first of them.
    pub first_table: Option<String>,
    /// The index that it reads.
    pub index: Option<String>,
    /// Whether it may change items.
    pub is_write: bool,
    /// Whether it is an eventually consistent read.
    pub may_be_stale: bool,
    /// A single item that it writes.
    row: Option<Get>,
}

impl Footprint {
    /// Empty for a request without a plan.
    pub fn of(plan: Option<&Plan>) -> Self {
        let mut footprint = Footprint::default();
        let Some(Plan { work, .. }) = plan else {
            return footprint;
        };
        match work {
            Work::Get(get) => footprint.gets(std::slice::from_ref(&**get)),
            Work::BatchGet(gets) => footprint.gets(gets),
            Work::TransactGet(gets) => footprint.tables(gets.iter().flatten().map(|get| &get.table)),
            Work::Walk(walk) => footprint.walk(walk),
            Work::Walks(walks) => walks.iter().for_each(|walk| footprint.walk(walk)),
            Work::Write(write) => {
                footprint.writes(std::iter::once(&**write));
                footprint.row = Some(Get {
                    table: Rc::clone(&write.table),
                    key: write.key.clone(),
                    consistent: true,
                });
            }
            Work::BatchWrite(writes) => footprint.writes(writes.iter()),
            Work::TransactWrite(transaction) => footprint.writes(transaction.actions.iter().flatten()),
            Work::Shard(_) | Work::Control(_) | Work::Answer => {}
        }
        footprint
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
            self.first_table.get_or_insert_with(|| table.name.to_string());
        }
    }

    /// Reads the single item that the request writes.
    pub fn item(&self, executor: &mut Executor) -> Option<Item> {
        let now = executor.now();
        executor.cluster.submit(now, Work::Get(Box::new(self.row.clone()?)));
        match executor.cluster.next_completion()?.result {
            Ok(Outcome::Got(item)) => item,
            _ => None,
        }
    }
}

fn index_name(table: &Table, source: Source) -> Option<String> {
    match source {
        Source::Table => None,
        Source::Local(position) => Some(table.local_indexes.get(position)?.name.as_str().to_owned()),
        Source::Global(id) | Source::Vector(id) => {
            let mut indexes = table.fed_indexes();
            Some(indexes.find(|index| index.id == id)?.name.as_str().to_owned())
        }
    }
}
