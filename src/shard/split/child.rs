//! The child's side of a split. It serves nothing before it is activated.

use super::ConfirmChild;
use crate::error::Error;
use crate::replica::{Canary, is_in};
use crate::request::plan::Action;
use crate::shard::catalog::{self, Definitions};
use crate::shard::map::{ROOT, Route, ShardNumber};
use crate::shard::message::{Fault, Reply};
use crate::shard::node::Node;
use crate::shard::rows::{self, RowImage};
use crate::shard::state::{Meta, Role, Section};
use crate::shard::streams::{self, StreamShard};
use crate::shard::transaction::tokens;
use crate::time::Span;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::rc::Rc;

const CONFIRM_INTERVAL: Span = Span::from_ms(60_000);

/// Makes an empty object a shard that is being copied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Begin {
    pub(super) meta: Meta,
    pub(super) routes: Vec<Route>,
    pub(super) catalog: ByteBuf,
}

impl Begin {
    pub(in crate::shard) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<()> {
        if node.is_split() {
            return Ok(());
        }
        let is_empty = {
            let executor = node.executor();
            executor.catalog().is_empty() && executor.catalog().streams().is_empty()
        };
        if !is_empty || !node.is_active() {
            return Err(Fault::Busy);
        }
        let Meta {
            database, number, role, ..
        } = self.meta;
        let is_valid =
            database != 0 && role == Role::Copying && (ROOT + 1..=streams::SHARD_NUMBER_MAX).contains(&number);
        let definitions = Definitions::decode(&self.catalog)
            .filter(|_| is_valid)
            .ok_or(Error::InternalServerError)?;
        node.update_meta(|meta| *meta = self.meta);
        node.learn(&self.routes);
        catalog::install(node, definitions);
        Ok(())
    }
}

/// Rows, idempotency tokens and the numbers of applied index changes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Piece {
    pub(super) number: u64,
    pub(super) images: Vec<RowImage>,
    /// Keys and values of the stored state.
    pub(super) values: Vec<(ByteBuf, ByteBuf)>,
}

impl Piece {
    pub(in crate::shard) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<()> {
        let estimate = rows::estimate(node, self.images.iter());
        node.await_space(estimate).await?;
        if node.role() != Role::Copying {
            return Err(Fault::Gone);
        }
        let key = Section::LastPiece.key(&[]);
        if node.state().get(&key) >= Some(self.number) && !is_in(Canary::ApplyLatePieces) {
            return Ok(());
        }
        node.executor().admit(estimate)?;
        rows::apply(node, &self.images, Action::Migrate).await?;
        for (key, value) in self.values {
            if let Some(token) = tokens::decode_token(&key, &value) {
                tokens::insert(node, token);
            } else if key.starts_with(&Section::Sender.key(&[])) {
                node.state().put_bytes(key.into_vec(), value.into_vec());
            }
        }
        node.state().put(key, &self.number);
        Ok(())
    }
}

/// Tells a child that its parent has committed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Activate {
    /// A child that late messages have created again lacks it.
    pub(super) last_piece: u64,
    pub(super) routes: Vec<Route>,
    /// The stream shards that the child's continue.
    pub(super) parents: Vec<StreamShard>,
}

impl Activate {
    pub(in crate::shard) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<()> {
        if node.role() == Role::Copying {
            if node.state().get(&Section::LastPiece.key(&[])) != Some(self.last_piece) {
                return Err(Fault::Gone);
            }
            node.learn(&self.routes);
            node.update_meta(|meta| meta.role = Role::Active);
            node.state().remove(Section::LastPiece.key(&[]));
            streams::reconcile(node, &self.parents);
        }
        Ok(())
    }
}

/// Erases a child that nobody else will: a late `Begin` can create one after its `Erase`, and a late `Retire` can then retire it.
pub async fn erase_if_orphaned(node: Rc<Node>) {
    let is_inactive = || node.number() != ROOT && matches!(node.role(), Role::Copying | Role::Retired);
    // The host may not keep a shard loaded for a whole interval.
    let mut is_due = is_inactive();
    loop {
        node.until(is_inactive).await;
        let role = node.role();
        if is_due && is_orphaned(&node, role).await && node.role() == role {
            node.update_meta(|meta| meta.role = Role::Erased);
        }
        is_due = !node.within(CONFIRM_INTERVAL, || !is_inactive()).await;
    }
}

async fn is_orphaned(node: &Rc<Node>, role: Role) -> bool {
    // A retired shard has to stay until the root has its routes, and the root is erased last.
    let parent = node.meta().parent.filter(|_| role == Role::Copying);
    match node.call(parent.unwrap_or(ROOT), ConfirmChild).await {
        // A child that was rolled back to before its activation stays, so that requests name it.
        Ok(is_wanted) => parent.is_some() && !is_wanted && !node.fence.is_rolled_back.get(),
        Err(fault) => matches!(fault, Fault::Gone) && (parent.is_some() || !is_in(Canary::KeepRetiredOrphan)),
    }
}
