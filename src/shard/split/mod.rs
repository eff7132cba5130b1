//! Splits a shard while it serves: the life cycle of a split in the parent.
//!
//! The intent is stored before the child exists. Until the commit, a restart or a failure erases the child, and a later attempt gets a new
//! number. After the commit, the rest is repeated until it is done.

mod child;
mod convert;
mod copy;
mod cut;
mod records;

pub use child::{Activate, Begin, Piece, erase_if_orphaned};
pub use cut::{Load, start_measuring, trees};

use super::backfill::SLICE_PAUSE;
use super::destroy::Erase;
use super::map::{HashRange, ROOT, Route, ShardNumber};
use super::message::{Fault, Reply};
use super::node::Node;
use super::retry::Backoff;
use super::rows::{self, RowId, RowImage};
use super::state::{Meta, Role, Section};
use super::streams::{self, StreamShard};
use crate::request::plan::Action;
use crate::rows::Row;
use crate::store::token::StoredToken;
use crate::table::TableId;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::rc::Rc;

const CLEANUP_SLICE_BYTES: usize = 256 << 10;

/// A stored split.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Intent {
    pub child: Route,
    pub stage: Stage,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Stage {
    Copying,
    /// The range has shrunk, after the piece of this number, and these stream shards were closed.
    Committed(u64, Vec<StreamShard>),
    /// The child is active, and the root knows it. The moved rows are being deleted.
    CleaningUp,
}

fn intent(node: &Node) -> Option<Intent> {
    node.state().get(&Section::Split.key(&[]))
}

fn store(node: &Node, child: Route, stage: Stage) {
    node.state()
        .put_timed(Section::Split.key(&[]), &Intent { child, stage }, node.now());
}

/// The stage of the split in progress, as `status()` names it.
pub fn stage_name(node: &Node) -> Option<&'static str> {
    match intent(node).map(|intent| intent.stage) {
        Some(Stage::Copying) => Some("copying"),
        Some(Stage::Committed(..)) => Some("activating"),
        Some(Stage::CleaningUp) => Some("cleaning"),
        None => node.splitter.borrow().is_running.then_some("preparing"),
    }
}

/// Whether the local tables may have rows above the shard's range.
pub fn has_moved_rows(node: &Node) -> bool {
    intent(node).is_some_and(|intent| !matches!(intent.stage, Stage::Copying))
}

/// The state of splitting that is not stored.
#[derive(Debug, Default)]
pub struct Splitter {
    pub is_running: bool,
    trigger: cut::SizeTrigger,
    /// Present while rows are copied.
    unsent: Option<copy::Unsent>,
}

impl Splitter {
    /// Whether rows are being copied to a child, or handed over.
    pub fn is_copying(&self) -> bool {
        self.unsent.is_some()
    }

    /// Whether the piece that is being sent is the first since a slice was scanned.
    pub fn take_slice_end(&mut self) -> bool {
        (self.unsent.as_mut()).is_some_and(|unsent| std::mem::take(&mut unsent.has_new_slice))
    }

    /// Notes that a row has changed.
    pub fn record(&mut self, row: RowId, after: Option<&Row>) {
        if let Some(unsent) = &mut self.unsent {
            unsent.put(row, after.map(|row| row.item().clone()));
        }
    }

    /// Notes a new idempotency token.
    pub fn record_token(&mut self, token: &StoredToken) {
        if let Some(unsent) = &mut self.unsent {
            unsent.put_token(token.clone());
        }
    }
}

fn local_tables(node: &Node) -> Vec<TableId> {
    let executor = node.executor();
    executor
        .cluster
        .latest_catalog()
        .after(None)
        .map(|table| table.id)
        .collect()
}

/// Resumes a stored split, and then splits whenever the shard is too large or too busy.
pub async fn run(node: Rc<Node>) {
    let mut backoff = Backoff::default();
    resolve(&node).await;
    loop {
        node.splitter.borrow_mut().is_running = false;
        let reason = node.wait(|| cut::reason(&node)).await;
        node.splitter.borrow_mut().is_running = true;
        let result = match cut::find(&node, reason).await {
            Some(cut) => split(&node, cut).await,
            None => Ok(()),
        };
        node.splitter.borrow_mut().unsent = None;
        resolve(&node).await;
        match result {
            Ok(()) => backoff = Backoff::default(),
            Err(_) if node.is_active() => backoff.wait(&node).await,
            Err(_) => {}
        }
    }
}

/// Runs a split up to its commit.
async fn split(node: &Rc<Node>, cut: u64) -> Reply<()> {
    if !node.is_split() {
        convert::convert(node).await?;
    }
    let shard = node.call_retrying(ROOT, Allocate).await?;
    node.check_active()?;
    let child = Route { first: cut, shard };
    store(node, child, Stage::Copying);
    let meta = node.meta().clone();
    let begin = Begin {
        meta: Meta {
            number: shard,
            parent: Some(meta.number),
            range: HashRange {
                first: cut,
                ..meta.range
            },
            role: Role::Copying,
            ..meta
        },
        routes: node.map().routes().to_vec(),
        catalog: ByteBuf::from(node.definitions().bytes.clone()),
    };
    node.call_persistently(shard, begin, || node.is_active()).await?;
    let last_piece = copy::hand_over(node, child).await?;

    // The commit. It is stored together with the end of the stream shards, whose records precede the child's.
    store(node, child, Stage::Committed(last_piece, streams::roll_over(node)));
    node.update_meta(|meta| meta.range.last = cut - 1);
    node.learn(&[child]);
    node.load.take();
    Ok(())
}

/// Completes a committed split, or undoes another.
async fn resolve(node: &Rc<Node>) {
    let Some(Intent { child, stage }) = intent(node) else {
        return;
    };
    match stage {
        Stage::Copying => drop(node.call_persistently(child.shard, Erase, || true).await),
        Stage::Committed(last_piece, parents) => {
            let routes = node.map().routes().to_vec();
            let mut backoff = Backoff::default();
            // These may be the only rows of a child whose storage was lost, so they stay until it replies.
            let activate = Activate {
                last_piece,
                routes,
                parents,
            };
            while node.call(child.shard, activate.clone()).await.is_err() && node.is_active() {
                backoff.wait(node).await;
            }
            node.call_persistently(ROOT, Announce(child), || node.is_active())
                .await
                .ok();
            store(node, child, Stage::CleaningUp);
            clean_up(node, child.first).await;
        }
        Stage::CleaningUp => clean_up(node, child.first).await,
    }
    node.state().remove(Section::Split.key(&[]));
}

/// Deletes the rows from a hash on.
async fn clean_up(node: &Node, cut: u64) {
    for table in local_tables(node) {
        let (mut range, mut backoff) = (HashRange::from(cut).keys(), Backoff::default());
        while !range.is_empty() && node.is_active() {
            let mut rest = range.clone();
            let rows = node
                .wait(|| rows::scan(node, table, &mut rest, CLEANUP_SLICE_BYTES))
                .await;
            let deletion = |row: &Row| RowImage {
                row: RowId::new(table, row.key()),
                item: None,
            };
            let deletions: Option<Vec<RowImage>> = rows.ok().map(|rows| rows.iter().map(deletion).collect());
            let is_stored = node.executor().write_rejection().is_none();
            match deletions {
                Some(rows) if is_stored && rows::apply(node, &rows, Action::Migrate).await.is_ok() => range = rest,
                Some(_) | None => backoff.wait(node).await,
            }
            if !range.is_empty() {
                node.end_slice().await;
                node.sleep(SLICE_PAUSE).await;
            }
        }
    }
}

/// Asks a parent whether it is still going to activate the sender.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ConfirmChild;

impl ConfirmChild {
    pub(super) async fn handle(self, node: &Rc<Node>, from: ShardNumber) -> Reply<bool> {
        Ok(intent(node).is_some_and(|intent| intent.child.shard == from))
    }
}

/// Asks the root for a shard number.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Allocate;

impl Allocate {
    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<ShardNumber> {
        node.check_active()?;
        let key = Section::LastShard.key(&[]);
        let number = node.state().get::<ShardNumber>(&key).unwrap_or(ROOT) + 1;
        if number > streams::SHARD_NUMBER_MAX {
            return Err(Fault::Gone);
        }
        node.state().put(key, &number);
        Ok(number)
    }
}

/// Tells the root of a new shard.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Announce(Route);

impl Announce {
    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<()> {
        node.learn(&[self.0]);
        Ok(())
    }
}
