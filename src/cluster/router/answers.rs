//! Takes in the answers of replicas, the admin actor, shard chains and the transaction coordinator, and completes the requests that
//! wait for them.

use super::Router;
use super::again::table_deleted;
use super::requests::Gathered;
use crate::cluster::message::StreamMessage;
use crate::cluster::message::{ActorId, Ballot, ControlMessage, RequestId, TransactionMessage};
use crate::cluster::runtime::Runtime;
use crate::error::Error;
use crate::replica::{Got, Part, Reply};
use crate::request::plan::{Outcome, Walked, Written};
use crate::value::key::PartitionHash;
use std::rc::Rc;

impl Router {
    /// Takes in what a replica answers, or what stands for an answer.
    pub fn on_reply(&mut self, from: ActorId, reply: Reply, out: &mut Runtime) {
        match reply {
            Reply::Wrote {
                request,
                part,
                ballot,
                written,
            } => self.on_written(request, part, (from, ballot), Ok(written), out),
            Reply::Failed {
                request,
                part,
                ballot,
                error,
            } => self.on_written(request, part, (from, ballot), Err(*error), out),
            Reply::Walked { request, page, ended } => self.on_walked(request, page, ended, out),
            Reply::NotServed(message) => self.on_not_served(from, *message, out),
            Reply::Measured { .. }
            | Reply::ToAdmin(_)
            | Reply::Prepared { .. }
            | Reply::Decided { .. }
            | Reply::Looked { .. }
            | Reply::Feed(_)
            | Reply::IndexWritten { .. } => unreachable!("this is not for the router"),
        }
    }

    /// Takes in what the admin actor says.
    #[inline(never)]
    pub fn on_control(&mut self, message: ControlMessage, out: &mut Runtime) {
        match message {
            ControlMessage::Published { catalog, layout } => {
                self.contributors.publish(&catalog);
                let now = out.now();
                out.metrics_mut().publish(&catalog, now);
                if let Some(admission) = &mut self.admission {
                    admission.publish(&catalog, &layout, out.now());
                }
                self.catalog = catalog;
                let former = std::mem::replace(&mut self.layout, layout);
                self.send_moved(&former, out);
            }
            ControlMessage::Tick => self.on_tick(out),
            ControlMessage::Table {
                request,
                table,
                statistics,
            } => {
                if let Some(pending) = self.requests.close(request) {
                    assert!(
                        matches!(pending.gathered, Gathered::Control),
                        "a request gets an answer of its kind"
                    );
                    self.complete(pending.ticket, Ok(Outcome::Table(table, statistics)), out);
                }
            }
            ControlMessage::Backups { request, outcome } => {
                if let Some(pending) = self.requests.close(request) {
                    self.complete(pending.ticket, Ok(*outcome), out);
                }
            }
            ControlMessage::Request { .. }
            | ControlMessage::Start(_)
            | ControlMessage::Stop
            | ControlMessage::Filled { .. }
            | ControlMessage::Hot { .. }
            | ControlMessage::Grown
            | ControlMessage::Step(_)
            | ControlMessage::GoOn => unreachable!("this is not for the router"),
        }
    }

    /// Takes in what a shard chain says.
    #[inline(never)]
    pub fn on_stream(&mut self, message: StreamMessage, out: &mut Runtime) {
        match message {
            StreamMessage::Told { request, told } => {
                if let Some(pending) = self.requests.close(request) {
                    assert!(
                        matches!(pending.gathered, Gathered::Shard),
                        "a request gets an answer of its kind"
                    );
                    self.complete(pending.ticket, Ok(Outcome::Shard(told)), out);
                }
            }
            StreamMessage::Begin | StreamMessage::End | StreamMessage::Shards { .. } | StreamMessage::Ask { .. } => {
                unreachable!("this is not for the router");
            }
        }
    }

    /// Takes in what the transaction coordinator says.
    #[inline(never)]
    pub fn on_transaction(&mut self, message: TransactionMessage, out: &mut Runtime) {
        let TransactionMessage::Done { request, result } = message else {
            unreachable!("this is not for the router");
        };
        if let Some(pending) = self.requests.close(request) {
            assert!(
                matches!(pending.gathered, Gathered::Transaction),
                "a request gets an answer of its kind"
            );
            self.complete(pending.ticket, *result, out);
        }
    }

    /// Takes in an item.
    pub fn on_got(&mut self, got: Got, out: &mut Runtime) {
        let Got { request, part, item } = got;
        if let Some(Gathered::BatchGot(parts)) = self.requests.gathered(request) {
            if parts.take_in(part, item)
                && let Some(pending) = self.requests.close(request)
                && let Gathered::BatchGot(parts) = pending.gathered
            {
                self.complete(pending.ticket, Ok(Outcome::BatchGot(parts.into_answers())), out);
            }
        } else if let Some(pending) = self.requests.close(request) {
            assert!(
                matches!(pending.gathered, Gathered::Got),
                "a request gets an answer of its kind"
            );
            self.complete(pending.ticket, Ok(Outcome::Got(item)), out);
        }
    }

    /// Takes in what a write came to, or why a request failed. A leader that is not asked any more may have answered late: what it has refused,
    /// the next one may have done.
    fn on_written(
        &mut self,
        request: RequestId,
        part: Part,
        by: (ActorId, Ballot),
        mut result: Result<Box<Written>, Error>,
        out: &mut Runtime,
    ) {
        let gathered = self.requests.gathered(request);
        if gathered.as_ref().is_some_and(|gathered| !gathered.awaits(part, by)) {
            return;
        }
        if let (Err(Error::ResourceNotFoundException(_)), Some(Gathered::Wrote(asked))) = (&result, &gathered) {
            result = Err(table_deleted(asked.was_taken));
        }
        if let Some(Gathered::BatchWrote(parts, _)) = gathered {
            if parts.take_in(part, Some(result))
                && let Some(pending) = self.requests.close(request)
                && let Gathered::BatchWrote(parts, _) = pending.gathered
            {
                let results = parts.into_answers().into_iter().flatten().collect();
                self.complete(pending.ticket, Ok(Outcome::BatchWrote(results)), out);
            }
        } else if let Some(pending) = self.requests.close(request) {
            // Everything else is answered whole, and a failure of any part is a failure of the whole.
            self.complete(pending.ticket, result.map(Outcome::Wrote), out);
        }
    }

    #[inline(never)]
    pub(super) fn on_walked(&mut self, request: RequestId, mut page: Box<Walked>, ended: bool, out: &mut Runtime) {
        let Some(Gathered::Walk(visiting)) = self.requests.gathered(request) else {
            return;
        };
        let (first, last) = visiting.left;
        let is_through = match visiting.walk.forward {
            true => visiting.end >= last,
            false => visiting.end <= first,
        };
        if !ended && !is_through && first <= last {
            visiting.left = match visiting.walk.forward {
                true => (PartitionHash(visiting.end.0 + 1), last),
                false => (first, PartitionHash(visiting.end.0 - 1)),
            };
            return self.visit(request, page, out);
        }
        match visiting.further.pop().filter(|_| !ended) {
            // The page goes on in the next walk.
            Some(walk) => {
                page.end_walk(&visiting.walk);
                visiting.left = (*walk.hashes.start(), *walk.hashes.end());
                visiting.walk = Rc::new(walk);
                self.visit(request, page, out);
            }
            None => {
                if let Some(pending) = self.requests.close(request) {
                    self.complete(pending.ticket, Ok(Outcome::Walked(page)), out);
                }
            }
        }
    }
}
