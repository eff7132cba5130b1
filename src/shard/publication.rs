//! Publishes the root's catalog to all shards.
//!
//! Until all have a change, its table is *in transition*: table operations see it as CREATING, UPDATING or DELETING, and cannot change it.
//! So a client that waits for ACTIVE reaches no shard with an earlier definition.

use super::catalog::{self, Definitions};
use super::map::{ROOT, ShardNumber};
use super::message::{Fault, Reply};
use super::node::Node;
use super::relay::unavailable;
use super::report::{self, Inspect};
use super::retry::Backoff;
use super::state::{Section, decode};
use crate::error::Error;
use crate::executor::Request;
use crate::replica::{Canary, is_in};
use crate::request::plan::Plan;
use crate::request::string_member;
use crate::table::{Catalog, IndexId, IndexStatus, Table, TableName, TableStatus, TimeToLiveStatus, bare_name};
use crate::time::Span;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::rc::Rc;

/// How long a read waits for a transition to end, so that it sees none without a fault, as in one database.
const READ_WAIT: Span = Span::from_ms(1_000);
/// How long a change waits. With its own publication, it stays below the host's timeout for a forwarded request.
const CHANGE_WAIT: Span = Span::from_ms(8_000);

/// A change of a table that a shard may lack.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Transition {
    table: String,
    /// The catalog version with which it ends.
    version: u64,
    /// An encoded catalog with only this table, as all shards have had it. It is empty for a new table.
    before: ByteBuf,
}

impl Transition {
    /// The table as table operations see it.
    fn describe(&self, current: &Catalog) -> Option<Table> {
        let before = Definitions::decode(&self.before)?.catalog;
        let (before, after) = (before.get(&self.table), current.get(&self.table));
        let mut table = Table::clone(after.or(before)?);
        table.status = match (before, after) {
            (None, _) => TableStatus::Creating,
            (Some(before), Some(_)) if before.is_unfilled() => TableStatus::Creating,
            (Some(_), Some(_)) => TableStatus::Updating,
            (Some(_), None) => TableStatus::Deleting,
        };
        for (id, _, status) in table.fed_statuses_mut() {
            let earlier = before.and_then(|before| before.fed_indexes().find(|index| index.id == id));
            let backfilling = before.is_some();
            *status = earlier.map_or(IndexStatus::Creating { backfilling }, |index| index.status);
        }
        if let Some(ttl) = &mut table.time_to_live
            && before.and_then(|before| before.time_to_live.as_ref()) != Some(ttl)
        {
            ttl.status = match ttl.status.is_on() {
                true => TimeToLiveStatus::Enabling,
                false => TimeToLiveStatus::Disabling,
            };
        }
        Some(table)
    }
}

/// The catalog version that all shards have.
pub fn published(node: &Node) -> u64 {
    node.state().get(&Section::Published.key(&[])).unwrap_or(1)
}

fn stored(node: &Node) -> Vec<Transition> {
    let state = node.state();
    let values = state.section(Section::Transition);
    values.filter_map(|(_, value)| decode(value)).collect()
}

fn unfinished(node: &Node) -> Vec<Transition> {
    let (published, mut transitions) = (published(node), stored(node));
    transitions.retain(|transition| transition.version > published);
    transitions
}

/// Installs the next catalog in the root, and begins the transitions of the tables that it changes.
pub fn begin(node: &Node, next: Definitions, tables: &[TableName]) -> Result<(), Error> {
    let (current, running) = (node.definitions(), unfinished(node));
    let counters = current.counters.as_ref().ok_or(Error::InternalServerError)?;
    for name in tables.iter().map(TableName::as_str) {
        let before = match running.iter().find(|transition| transition.table == name) {
            Some(transition) => transition.before.clone(),
            None => {
                let table = current.catalog.get(name).into_iter();
                ByteBuf::from(Definitions::new(current.version, counters, table, [].iter(), &Catalog::new())?.bytes)
            }
        };
        let (table, version) = (name.to_owned(), next.version);
        let key = Section::Transition.key(name.as_bytes());
        node.state().put(key, &Transition { table, version, before });
    }
    catalog::install(node, next);
    Ok(())
}

/// Asks the root for the unfinished transitions, after a while for them to end.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Settle {
    /// Without one, it concerns all tables.
    table: Option<String>,
    is_change: bool,
    /// The reply is valid only for this version.
    catalog: u64,
}

impl Settle {
    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<Vec<Transition>> {
        // `None` if an earlier release has left a change unpublished: it stored no transition.
        let relevant = || {
            let mut transitions = unfinished(node);
            let is_known = !transitions.is_empty() || published(node) >= node.definitions().version;
            transitions.retain(|transition| self.table.as_ref().is_none_or(|table| *table == transition.table));
            is_known.then_some(transitions)
        };
        let wait = if self.is_change { CHANGE_WAIT } else { READ_WAIT };
        node.within(wait, || relevant().is_some_and(|transitions| transitions.is_empty()))
            .await;
        node.check_active()?;
        if node.definitions().version != self.catalog {
            return Err(Fault::Ahead(ByteBuf::from(node.definitions().bytes.clone())));
        }
        Ok(relevant().ok_or_else(|| {
            let blocker = node.publication_error.borrow().clone();
            blocker.unwrap_or_else(|| unavailable("A change of a table has not reached all shards yet"))
        })?)
    }
}

/// Plans a table operation against the root's catalog, with the statuses of the tables in transition.
pub async fn plan(node: &Rc<Node>, request: Request<'_>) -> Reply<Result<Plan, Error>> {
    let member = |name| string_member(request.tree, name);
    let table = member("TableName").or_else(|| member("ResourceArn")).map(bare_name);
    let (is_change, definitions) = (!request.operation.is_read(), node.definitions());
    let settle = Settle {
        table: table.map(str::to_owned),
        is_change,
        catalog: definitions.version,
    };
    let transitions = match is_in(Canary::SkipTransitions) {
        true => Vec::new(),
        false => node.call(ROOT, settle).await?,
    };
    if node.definitions().version != definitions.version {
        return Err(Fault::Busy);
    }
    let mut view = Rc::clone(&definitions.catalog);
    for transition in &transitions {
        let table = transition.describe(&definitions.catalog);
        Rc::make_mut(&mut view).insert(Rc::new(table.ok_or(Error::InternalServerError)?));
    }
    let planned = node.executor().plan_against(request, &view);
    let changed = table.and_then(|name| view.get(name));
    // This also replaces errors such as "TimeToLive is already enabled", which a retry would take for success.
    Ok(match changed.filter(|_| is_change && !transitions.is_empty()) {
        Some(table)
            if !matches!(
                planned,
                Err(Error::AccessDeniedException(_) | Error::ServiceUnavailable(_))
            ) =>
        {
            table.check_idle().and(planned)
        }
        Some(_) | None => planned,
    })
}

/// Whether this is the root, and a shard may lack its catalog or an index is being filled.
pub fn is_running(node: &Node) -> bool {
    let definitions = node.definitions();
    node.number() == ROOT
        && node.is_active()
        && (!definitions.backfilling.is_empty() || definitions.version > published(node))
}

/// Pushes the catalog, and activates the indexes that all shards have filled.
pub async fn run(node: Rc<Node>) {
    let mut backoff = Backoff::default();
    loop {
        node.until(|| is_running(&node)).await;
        let pushed = node.definitions();
        // A shard gets the sender's catalog before it executes any message.
        let (reports, error) = report::gather(&node, Inspect::default(), report::TIMEOUT).await;
        node.publication_error.replace(error.clone());
        node.until(|| !node.fence.holds_all()).await;
        if error.is_none() && node.is_active() {
            if pushed.version > published(&node) {
                finish(&node, pushed.version);
                backoff = Backoff::default();
            }
            activate(&node, |id| {
                pushed.backfilling.contains(&id) && reports.iter().all(|report| !report.backfills.contains(&id.0))
            });
        }
        let is_waiting = || node.definitions().version == pushed.version && is_running(&node);
        if is_waiting() || error.is_some() {
            let version = node.definitions().version;
            node.within(backoff.next_poll(&node), || node.definitions().version != version)
                .await;
        }
    }
}

fn finish(node: &Node, version: u64) {
    node.state().put(Section::Published.key(&[]), &version);
    for ended in stored(node).iter().filter(|transition| transition.version <= version) {
        node.state().remove(Section::Transition.key(ended.table.as_bytes()));
    }
}

/// Begins the next catalog, if any index has been filled.
fn activate(node: &Node, is_filled: impl Fn(IndexId) -> bool) -> Option<()> {
    let current = node.definitions();
    let counters = (current.counters.as_ref()).filter(|_| current.backfilling.iter().any(|id| is_filled(*id)))?;
    let (catalog, mut changed) = (&current.catalog, Vec::new());
    let activated = |old: &Rc<Table>| {
        let mut table = Table::clone(old);
        for (_, _, status) in table.fed_statuses_mut().filter(|(id, ..)| is_filled(*id)) {
            *status = IndexStatus::Active;
            changed.push(old.name.clone());
        }
        Rc::new(table)
    };
    let tables: Vec<_> = catalog.after(None).map(activated).collect();
    let streams = catalog.streams().iter();
    let next = Definitions::new(current.version + 1, counters, tables.iter(), streams, catalog);
    begin(node, next.ok()?, &changed).ok()
}
