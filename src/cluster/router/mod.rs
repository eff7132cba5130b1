//! The request router: sends each part of a request to the partition that owns it, and collects the answers in order.
//!
//! The router holds no data. It knows the tables and partitions that the admin actor published last, and the requests without an
//! answer. Consistent reads and all writes go to the leader of a partition, other reads to any of its replicas.
//!
//! A request does not fail because a leader is lost: it waits for the next one, and is sent [again].

mod again;
mod answers;
mod requests;

use requests::{Batch, Gathered, InFlight, Parts, Requests, Visiting};

use crate::cluster::admission::Admission;
use crate::cluster::contributors::Contributors;
use crate::cluster::message::StreamMessage;
use crate::cluster::message::{ActorId, ControlMessage, ReplicaId, RequestId, TransactionMessage};
use crate::cluster::message::{Ticket, not_found};
use crate::cluster::runtime::Runtime;
use crate::cluster::runtime::random::{Purpose, Random};
use crate::cluster::topology::{Layout, Partition, Route, TableOrIndex};
use crate::error::Error;
use crate::features::Feature;
use crate::replica::{self, Part, ToLeader};
use crate::request::plan::{Control, Get, Outcome, ShardRead, Source, Walk, Walked, Work, Write};
use crate::table::Catalog;
use crate::time::Time;
use std::collections::VecDeque;
use std::rc::Rc;

/// A request that has been answered.
#[derive(Clone, Debug)]
pub struct Completion {
    /// The request.
    pub ticket: Ticket,
    /// What came of it.
    pub result: Result<Outcome, Error>,
    /// When.
    pub at: Time,
}

// On wasm, larger values are moved by a call, and every request's completion is moved several times.
#[cfg(target_pointer_width = "32")]
const _: () = assert!(size_of::<Completion>() <= 64);

/// The router actor.
#[derive(Clone, Debug)]
pub struct Router {
    catalog: Rc<Catalog>,
    layout: Rc<Layout>,
    requests: Requests,
    tickets: u32,
    reads: Random,
    completed: VecDeque<Completion>,
    /// Requests that replicas have given back, until they are sent again.
    held: Vec<replica::Message>,
    /// Replicas that have given back a read lately: others are asked.
    avoided: Vec<ReplicaId>,
    /// True while a timer is set.
    is_ticking: bool,
    contributors: Contributors,
    /// Only where requests are throttled.
    admission: Option<Box<Admission>>,
}

impl Router {
    /// A router that knows no table. It throttles requests, or does not.
    pub fn new(seed: u64, throttling: bool) -> Self {
        Router {
            catalog: Rc::new(Catalog::new()),
            layout: Rc::new(Layout::default()),
            requests: Requests::default(),
            tickets: 0,
            reads: Random::new(seed, Purpose::Reads),
            completed: VecDeque::new(),
            held: Vec::new(),
            avoided: Vec::new(),
            is_ticking: false,
            contributors: Contributors::default(),
            admission: (Feature::Simulation.is_built() && throttling).then(Box::default),
        }
    }

    /// The tables, as requests are to be planned.
    pub fn catalog(&self) -> &Rc<Catalog> {
        &self.catalog
    }
    /// The keys that were asked for most.
    pub fn contributors(&self) -> &Contributors {
        &self.contributors
    }
    /// The next request that has been answered.
    pub fn next_completion(&mut self) -> Option<Completion> {
        self.completed.pop_front()
    }
    /// Number of requests that have been answered and not been taken.
    pub fn completions(&self) -> usize {
        self.completed.len()
    }
    /// Number of requests that have not been answered.
    pub fn pending(&self) -> usize {
        self.requests.len()
    }

    /// The ticket of the next request.
    #[inline]
    pub fn new_ticket(&mut self) -> Ticket {
        self.tickets = self.tickets.wrapping_add(1);
        Ticket(self.tickets)
    }

    /// Counts a request, and applies throttling. Returns false if that has completed it.
    pub fn admit(&mut self, ticket: Ticket, work: &mut Work, out: &mut Runtime) -> bool {
        self.contributors.begin(ticket, work);
        if let Some(admission) = &mut self.admission
            && !work.is_restore()
            && let Some(result) = admission.admit(ticket, work, out.now())
        {
            self.complete(ticket, result, out);
            return false;
        }
        true
    }

    /// Sends an admitted request to its actors. Its completion follows, at once or later.
    pub fn route(&mut self, ticket: Ticket, work: Work, out: &mut Runtime) {
        match work {
            Work::Get(get) => self.submit_get(ticket, get, out),
            Work::BatchGet(gets) => self.submit_gets(ticket, gets, out),
            Work::Write(write) => self.submit_write(ticket, write, out),
            Work::BatchWrite(writes) => self.submit_writes(ticket, writes, out),
            Work::Walk(walk) => self.submit_walk(ticket, walk, Vec::new(), Box::default(), out),
            Work::Walks(mut walks) => {
                walks.reverse();
                match walks.pop() {
                    Some(first) => self.submit_walk(ticket, Rc::new(first), walks, Box::default(), out),
                    None => self.complete(ticket, Ok(Outcome::Walked(Box::default())), out),
                }
            }
            Work::Shard(read) => self.submit_shard_read(ticket, read, out),
            Work::TransactWrite(transaction) => {
                self.submit_transaction(ticket, out, |request, layout| TransactionMessage::Write {
                    request,
                    transaction,
                    layout,
                });
            }
            Work::TransactGet(gets) => {
                self.submit_transaction(ticket, out, |request, layout| TransactionMessage::Read {
                    request,
                    gets,
                    layout,
                });
            }
            Work::Control(control) => self.submit_control(ticket, control, out),
            Work::Answer => self.complete(ticket, Ok(Outcome::Answered), out),
        }
    }

    /// True if a request is answered and nothing else comes of it: no capacity is charged, no key is counted.
    #[inline]
    pub fn only_routes(&self) -> bool {
        self.admission.is_none() && !self.contributors.is_counting()
    }

    /// Takes in a request with its answer.
    #[inline]
    pub fn take_in(&mut self, result: Result<Outcome, Error>, at: Time) -> Ticket {
        self.tickets = self.tickets.wrapping_add(1);
        let ticket = Ticket(self.tickets);
        self.completed.push_back(Completion { ticket, result, at });
        ticket
    }

    fn submit_get(&mut self, ticket: Ticket, get: Box<Get>, out: &mut Runtime) {
        let Some(replica) = self.reader_of(&get) else {
            return self.complete(ticket, Err(not_found()), out);
        };
        self.send_get(ticket, replica, get, out);
    }

    /// Submits a read to a replica that [`Router::reader_of`] has chosen.
    #[cold]
    pub fn submit_get_to(&mut self, replica: ReplicaId, get: Box<Get>, out: &mut Runtime) -> Ticket {
        self.tickets = self.tickets.wrapping_add(1);
        self.send_get(Ticket(self.tickets), replica, get, out);
        Ticket(self.tickets)
    }

    fn send_get(&mut self, ticket: Ticket, replica: ReplicaId, get: Box<Get>, out: &mut Runtime) {
        let request = self.requests.open(ticket, out.now(), Gathered::Got);
        send(out, replica, replica::Message::Get { request, part: 0, get });
    }

    #[inline(never)]
    fn submit_gets(&mut self, ticket: Ticket, gets: Vec<Get>, out: &mut Runtime) {
        if gets.is_empty() {
            return self.complete(ticket, Ok(Outcome::BatchGot(Vec::new())), out);
        }
        let request = self.requests.open(
            ticket,
            out.now(),
            Gathered::BatchGot(Box::new(Parts::missing(gets.len()))),
        );
        for (part, get) in (0..).zip(gets) {
            let Some(replica) = self.reader_of(&get) else {
                return self.fail(request, not_found(), out);
            };
            let get = Box::new(get);
            send(out, replica, replica::Message::Get { request, part, get });
        }
    }

    /// The replica that is asked for an item; none if its table is gone.
    pub fn reader_of(&mut self, get: &Get) -> Option<ReplicaId> {
        let partitions = self.layout.get(TableOrIndex::table(get.table.id))?;
        let partition = partitions.owner(get.key.hash)?;
        Some(if get.consistent {
            partition.leader
        } else {
            any(&mut self.reads, partition, &self.avoided)
        })
    }

    /// The leader that is asked to write; none if its table is gone.
    pub fn writer_of(&self, write: &Write) -> Option<Route> {
        route_of(&self.layout, write)
    }

    fn submit_write(&mut self, ticket: Ticket, write: Rc<Write>, out: &mut Runtime) {
        let Some(route) = self.writer_of(&write) else {
            return self.complete(ticket, Err(not_found()), out);
        };
        let asked = InFlight::new(route, Rc::clone(&write));
        let request = self.requests.open(ticket, out.now(), Gathered::Wrote(asked));
        let write = ToLeader::Write {
            ballot: route.ballot,
            request,
            part: 0,
            write,
        };
        send(out, route.leader, write.into());
    }

    /// Sends the writes of a batch leader by leader, each leader's in the order of the request.
    #[inline(never)]
    fn submit_writes(&mut self, ticket: Ticket, writes: Vec<Write>, out: &mut Runtime) {
        if writes.is_empty() {
            return self.complete(ticket, Ok(Outcome::BatchWrote(Vec::new())), out);
        }
        let count = writes.len();
        let Some(batches) = by_route(&self.layout, (0..).zip(writes)) else {
            return self.complete(ticket, Err(not_found()), out);
        };
        let gathered = Gathered::BatchWrote(Box::new(Parts::missing(count)), Vec::new());
        let request = self.requests.open(ticket, out.now(), gathered);
        self.send_batches(request, batches, false, out);
    }

    /// Sends writes, and keeps them until they are answered. An earlier leader may have taken them in.
    fn send_batches(&mut self, request: RequestId, batches: Vec<(Route, Batch)>, was_taken: bool, out: &mut Runtime) {
        let Some(Gathered::BatchWrote(_, asked)) = self.requests.gathered(request) else {
            return;
        };
        for (route, writes) in batches {
            let writes = Rc::new(writes);
            asked.push(InFlight {
                was_taken,
                ..InFlight::new(route, Rc::clone(&writes))
            });
            let message = ToLeader::WriteMany {
                ballot: route.ballot,
                request,
                writes,
            };
            send(out, route.leader, message.into());
        }
    }

    /// Continues a page that another shard has begun.
    pub fn submit_page(&mut self, walk: Walk, page: Box<Walked>, out: &mut Runtime) -> Ticket {
        self.tickets = self.tickets.wrapping_add(1);
        self.submit_walk(Ticket(self.tickets), Rc::new(walk), Vec::new(), page, out);
        Ticket(self.tickets)
    }

    #[inline(never)]
    fn submit_walk(
        &mut self,
        ticket: Ticket,
        walk: Rc<Walk>,
        further: Vec<Walk>,
        page: Box<Walked>,
        out: &mut Runtime,
    ) {
        let left = (*walk.hashes.start(), *walk.hashes.end());
        let end = left.0;
        let visiting = Visiting {
            walk,
            left,
            end,
            further,
        };
        let request = self
            .requests
            .open(ticket, out.now(), Gathered::Walk(Box::new(visiting)));
        self.visit(request, page, out);
    }

    /// Sends a page to the partition that it visits next: whoever owns the hash now.
    fn visit(&mut self, request: RequestId, page: Box<Walked>, out: &mut Runtime) {
        let Some(Gathered::Walk(visiting)) = self.requests.gathered(request) else {
            return;
        };
        let walk = Rc::clone(&visiting.walk);
        let (first, last) = visiting.left;
        if first > last {
            return self.on_walked(request, page, false, out);
        }
        let Some(partitions) = self.layout.get(place_of(&walk)) else {
            return self.fail(request, not_found(), out);
        };
        let Some((partition, range)) = partitions.owner_with_range(if walk.forward { first } else { last }) else {
            unreachable!("every hash has an owner");
        };
        visiting.end = if walk.forward { *range.end() } else { *range.start() };
        let replica = if walk.consistent {
            partition.leader
        } else {
            any(&mut self.reads, partition, &self.avoided)
        };
        send(out, replica, replica::Message::Walk { request, walk, page });
    }

    #[inline(never)]
    fn submit_shard_read(&mut self, ticket: Ticket, read: Box<ShardRead>, out: &mut Runtime) {
        let shard_chain = ActorId::ShardChain(read.shard_chain);
        let request = self.requests.open(ticket, out.now(), Gathered::Shard);
        out.send(
            ActorId::Router,
            shard_chain,
            StreamMessage::Ask { request, read }.into(),
        );
    }

    /// Hands a transaction to the coordinator, with the partitions as they are now.
    #[inline(never)]
    fn submit_transaction(
        &mut self,
        ticket: Ticket,
        out: &mut Runtime,
        message: impl FnOnce(RequestId, Rc<Layout>) -> TransactionMessage,
    ) {
        let request = self.requests.open(ticket, out.now(), Gathered::Transaction);
        let message = message(request, Rc::clone(&self.layout));
        out.send(ActorId::Router, ActorId::Coordinator, message.into());
    }

    #[inline(never)]
    fn submit_control(&mut self, ticket: Ticket, control: Control, out: &mut Runtime) {
        let request = self.requests.open(ticket, out.now(), Gathered::Control);
        let control = Box::new(control);
        out.send(
            ActorId::Router,
            ActorId::Admin,
            ControlMessage::Request { request, control }.into(),
        );
    }

    fn fail(&mut self, request: RequestId, error: Error, out: &mut Runtime) {
        if let Some(pending) = self.requests.close(request) {
            self.complete(pending.ticket, Err(error), out);
        }
    }

    /// Completes an admitted request.
    pub fn complete(&mut self, ticket: Ticket, mut result: Result<Outcome, Error>, out: &mut Runtime) {
        if let Some(admission) = &mut self.admission {
            admission.settle(ticket, &mut result, out);
        }
        self.contributors.end(ticket, &result);
        let at = out.now();
        self.completed.push_back(Completion { ticket, result, at });
    }
}

/// What a walk goes through.
pub fn place_of(walk: &Walk) -> TableOrIndex {
    match walk.source {
        Source::Table | Source::Local(_) => TableOrIndex::table(walk.table.id),
        Source::Global(index) | Source::Vector(index) => TableOrIndex::index(walk.table.id, index),
    }
}

/// Any replica of a partition, but for those that are to be avoided if there are others.
#[inline]
fn any(reads: &mut Random, partition: &Partition, avoided: &[ReplicaId]) -> ReplicaId {
    if !avoided.is_empty() {
        return any_other(reads, partition, avoided);
    }
    let at = reads.below(partition.replicas.len() as u64);
    partition.replicas.get(at as usize).copied().unwrap_or(partition.leader)
}

#[cold]
fn any_other(reads: &mut Random, partition: &Partition, avoided: &[ReplicaId]) -> ReplicaId {
    let others = partition.replicas.iter().filter(|replica| !avoided.contains(replica));
    let others: Vec<ReplicaId> = others.copied().collect();
    let at = reads.below(others.len() as u64);
    others.get(at as usize).copied().unwrap_or(partition.leader)
}

fn route_of(layout: &Layout, write: &Write) -> Option<Route> {
    let partitions = layout.get(TableOrIndex::table(write.table.id))?;
    Some(partitions.owner(write.key.hash)?.route())
}

/// Writes by the partition that takes them, each partition's in the order of the request; none if a table is gone.
fn by_route(layout: &Layout, writes: impl Iterator<Item = (Part, Write)>) -> Option<Vec<(Route, Batch)>> {
    let mut batches: Vec<(Route, Batch)> = Vec::with_capacity(1);
    for (part, write) in writes {
        let route = route_of(layout, &write)?;
        match batches.iter_mut().find(|(known, _)| *known == route) {
            Some((_, batch)) => batch.push((part, write)),
            None => batches.push((route, vec![(part, write)])),
        }
    }
    Some(batches)
}

fn send(out: &mut Runtime, replica: ReplicaId, message: replica::Message) {
    out.send(ActorId::Router, ActorId::Replica(replica), message.into());
}
