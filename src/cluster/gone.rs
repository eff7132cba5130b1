//! The end of a partition whose table or index is dropped, and the answers to messages that were on their way to it.

use super::deliver::ReplicaOutbox;
use super::message::{ActorId, Ballot, ReplicaId};
use super::runtime::trace::EventKind;
use super::{Cluster, router};
use crate::replica::{Measure, Message, Reply, ToLeader};

impl Cluster {
    /// Ends the replicas of a partition that is dropped. Whoever waits for a write is told that it came too late.
    pub(super) fn retire(&mut self, ids: &[ReplicaId]) {
        for id in ids {
            let place = self.replicas.get_mut(id.0 as usize);
            if let Some(replica) = place.and_then(Option::take) {
                let partition = replica.partition();
                let runtime = &mut self.runtime;
                replica.retire(&router::not_found(), &mut ReplicaOutbox { id: *id, runtime });
                self.forget_faults(*id, partition);
            }
        }
    }

    /// What a connection to a replica that is gone comes to: requests learn that the table is not there any more.
    pub(super) fn undeliverable(&mut self, id: ReplicaId, from: ActorId, message: Message) {
        if self.is_dismissed(id) {
            return self.give_back(id, from, message);
        }
        let actor = ActorId::Replica(id);
        let kind = message.kind();
        self.runtime.note(actor, EventKind::Undeliverable { kind });
        let runtime = &mut self.runtime;
        let mut answer = |reply: Reply| runtime.send(actor, from, reply.into());
        match message {
            Message::Get { request, part, .. } => {
                answer(Reply::failed(request, part, Ballot::NONE, router::not_found()));
            }
            Message::Walk { request, .. } => answer(Reply::failed(request, 0, Ballot::NONE, router::not_found())),
            Message::Measure { ticket, partition } => {
                let measure = Box::new(Measure::default());
                answer(Reply::Measured {
                    ticket,
                    partition,
                    measure,
                });
            }
            // Whatever the decision, nothing is left that it could be about.
            Message::ToLeader(ToLeader::Decide {
                transaction, partition, ..
            }) => {
                let collections = Box::default();
                answer(Reply::Decided {
                    transaction,
                    partition,
                    collections,
                });
            }
            Message::ToLeader(message) => message.refuse(&router::not_found(), &mut answer),
            // The rest of the replicas are going, too.
            Message::Append { .. }
            | Message::Commit { .. }
            | Message::Superseded { .. }
            | Message::Install(_)
            | Message::Election(_) => {}
        }
    }
}
