//! The admin actor's output: messages to other actors, and which actors to start or stop.

use super::Step;
use crate::cluster::backup::BackupEffect;
use crate::cluster::consumers::stream::boundary::ShardChainEnd;
use crate::cluster::consumers::stream::{ShardChain, StreamMessage};
use crate::cluster::consumers::ttl::Sweeper;
use crate::cluster::message::{
    ActorId, Ballot, ControlMessage, PartitionId, PropagatorId, ReplicaId, RequestId, ShardChainId,
};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::Route;
use crate::error::Error;
use crate::replica::{Replica, Reply};
use crate::time::Span;

/// What the admin actor has the cluster do: actors come and go.
#[derive(Debug)]
pub enum Effect {
    /// A replica comes to life.
    Replica(Box<Replica>),
    /// A propagator comes to life.
    Propagator(PropagatorId),
    /// A partition that was split is not needed any more.
    Close(PartitionId, Vec<ReplicaId>),
    /// A partition is gone with all its replicas: they answer no more.
    Retire(Vec<ReplicaId>),
    /// A replica is not counted any more: its process ends.
    Dismiss(ReplicaId),
    /// A shard chain starts, and reads the log of this partition unless it is closed.
    ShardChain(Box<ShardChain>, Option<Route>),
    /// A shard chain records what is committed, and closes.
    EndShardChain(Box<ShardChainEnd>),
    /// A shard chain is gone, with all its records.
    Forget(ShardChainId),
    /// A sweeper comes to life.
    Sweeper(Box<Sweeper>),
    /// Work on the rows of backups, PITR histories and exports.
    Backup(BackupEffect),
}

/// Where the admin actor's effects go.
pub(in crate::cluster) struct Output<'a> {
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
