//! The admin actor's output: messages to other actors, and which actors to start or stop.

use super::{BackUp, Exported, Step};
use crate::cluster::consumers::stream::ShardChain;
use crate::cluster::consumers::stream::boundary::ShardChainEnd;
use crate::cluster::consumers::ttl::Sweeper;
use crate::cluster::message::{
    ActorId, Ballot, ControlMessage, PartitionId, PropagatorId, ReplicaId, RequestId, ShardChainId, StreamMessage,
};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::Route;
use crate::error::Error;
use crate::replica::{Replica, Reply};
use crate::request::plan::Restore;
use crate::runs::Eras;
use crate::table::{Recovery, Table, TableId, TransferId};
use crate::time::Span;
use std::rc::Rc;

/// An action that the admin actor delegates to the cluster, mostly starting or stopping an actor.
#[derive(Debug)]
pub enum Effect {
    /// Start a replica.
    Replica(Box<Replica>),
    /// Start a propagator.
    Propagator(PropagatorId),
    /// Remove the replicas of a partition that was split.
    Close(PartitionId, Vec<ReplicaId>),
    /// Remove the replicas of a deleted table or index.
    Retire(Vec<ReplicaId>),
    /// Remove a replica that is no longer a member.
    Dismiss(ReplicaId),
    /// Start a shard chain. It subscribes to the given partition; a closed chain has none.
    ShardChain(Box<ShardChain>, Option<Route>),
    /// Record the remaining committed entries, and close a shard chain.
    EndShardChain(Box<ShardChainEnd>),
    /// Remove a shard chain and its records.
    DropShardChain(ShardChainId),
    /// Start a TTL sweeper.
    Sweeper(Box<Sweeper>),
    /// Work on the rows of backups, PITR histories and exports.
    Backup(BackupEffect),
}

/// Work on rows that the admin actor delegates, because it cannot read them.
#[derive(Debug)]
pub enum BackupEffect {
    /// Take a backup.
    Create(Box<BackUp>),
    /// Release the rows of a deleted backup.
    Delete(TableId),
    /// Apply a table's PITR setting.
    SetPitr(TableId, Option<Recovery>),
    /// Create a table from a backup or a point in time.
    Restore(RequestId, Box<Restore>),
    /// Pin the rows of an export.
    Export(TransferId, Rc<Table>, Exported),
}

/// Collects the admin actor's messages and effects.
pub(in crate::cluster) struct Output<'a> {
    /// The dates of a table's PITR history.
    pub eras: &'a dyn Fn(TableId) -> Option<Eras>,
    pub(in crate::cluster) runtime: &'a mut Runtime,
    pub(in crate::cluster) effects: &'a mut Vec<Effect>,
}

impl Output<'_> {
    pub(super) fn send(&mut self, to: ActorId, message: ControlMessage) {
        self.runtime.send(ActorId::Admin, to, message.into());
    }
    pub(super) fn tell(&mut self, to: ActorId, message: StreamMessage) {
        self.runtime.send(ActorId::Admin, to, message.into());
    }
    pub(super) fn fail(&mut self, request: RequestId, error: Error) {
        let answer = Reply::failed(request, 0, Ballot::NONE, error);
        self.runtime.send(ActorId::Admin, ActorId::Router, answer.into());
    }
    pub(super) fn set_timer(&mut self, after: Span, step: Step) {
        self.runtime
            .set_timer(ActorId::Admin, after, ControlMessage::Step(step).into());
    }
}
