//! Routes a request to its lead, the owner of its first key. The lead divides the work among the shards, and builds the response.

use super::map::{ROOT, ShardNumber};
use super::message::{Fault, Reply};
use super::node::Node;
use super::retry::{Retry, at_most_once};
use super::rows::RowId;
use super::state::Role;
use super::{control, publication, rollback, rows, streams, support, transaction, walk};
use crate::error::Error;
use crate::executor::{Caller, InputKind, MemoryEstimate, OwnedRequest, Request, RequestMeter, adds_data};
use crate::request::plan::{Outcome, Plan, Work};
use crate::request::policy::Environment;
use crate::request::respond::respond;
use crate::request::{Concern, Operation, Service};
use crate::table::Origin;
use crate::time::Span;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::rc::Rc;

/// A forwarded request is in memory as itself, as the body of a message, and in the mailbox.
const MESSAGE_COPIES: usize = 3;

/// A request that its sender has authorized. Planning is deterministic, so the receiver plans it again.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Forward {
    operation: String,
    /// The region and the account in ARNs.
    origin: (Rc<str>, Rc<str>),
    tree: ByteBuf,
}

impl Forward {
    pub fn new(node: &Node, request: Request<'_>) -> Self {
        let origin = node.executor().origin_of(request).clone();
        Forward {
            operation: request.operation.name().to_owned(),
            origin: (origin.region, origin.account),
            tree: ByteBuf::from(request.tree),
        }
    }

    pub fn into_request(self) -> Result<OwnedRequest, Error> {
        let caller = Caller {
            origin: Origin::new(&self.origin.0, &self.origin.1),
            principal: None,
            environment: Environment::default(),
            input: InputKind::Request,
        };
        Ok(OwnedRequest::new(Request {
            caller: Some(&caller),
            operation: Operation::named(&self.operation).ok_or(Error::UnknownOperationException)?,
            tree: &self.tree,
        }))
    }

    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<ByteBuf> {
        Ok(self.execute(node).await?.0)
    }

    async fn execute(self, node: &Rc<Node>) -> Reply<(ByteBuf, Option<u64>)> {
        node.check_active()?;
        let request = self.into_request()?;
        let response = execute(node, request.as_request(), true).await;
        let half_units = node.executor().pending.receipts.half_units();
        node.executor().settle_receipt(Span::ZERO);
        Ok((ByteBuf::from(response?), half_units))
    }
}

/// A [`Forward`] whose reply also has the consumed capacity, in half units.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MeteredForward(Forward);

impl MeteredForward {
    pub(super) async fn handle(self, node: &Rc<Node>, _: ShardNumber) -> Reply<(ByteBuf, Option<u64>)> {
        node.executor().pending.receipts.has_units = true;
        self.0.execute(node).await
    }
}

/// Forwards a request once.
async fn send(node: &Rc<Node>, lead: ShardNumber, request: Request<'_>) -> Reply<ByteBuf> {
    let message = Forward::new(node, request);
    if !node.executor().pending.receipts.has_units {
        return node.call(lead, message).await;
    }
    let (response, half_units) = node.call(lead, MeteredForward(message)).await?;
    node.executor().pending.receipts.issue_forwarded(half_units);
    Ok(response)
}

fn accesses_items(operation: Operation) -> bool {
    matches!(operation.concern(), Concern::Parts | Concern::Statements)
        || matches!(
            operation,
            Operation::GetItem
                | Operation::PutItem
                | Operation::UpdateItem
                | Operation::DeleteItem
                | Operation::BatchGetItem
                | Operation::BatchWriteItem
                | Operation::Query
                | Operation::Scan
                | Operation::SearchVectors
        )
}

/// The hash of the first item that work accesses.
pub fn first_hash(work: &Work) -> Option<u64> {
    let hash = match work {
        Work::Get(get) => get.key.hash,
        Work::BatchGet(gets) => gets.first()?.key.hash,
        Work::TransactGet(gets) => gets.iter().flatten().next()?.key.hash,
        Work::Write(write) => write.key.hash,
        Work::BatchWrite(writes) => writes.first()?.key.hash,
        Work::TransactWrite(transaction) => transaction.actions.iter().flatten().next()?.key.hash,
        Work::Walk(walk) => *walk.hashes.start(),
        Work::Walks(walks) => *walks.first()?.hashes.start(),
        Work::Shard(_) | Work::Control(_) | Work::Answer => return None,
    };
    Some(hash.0)
}

/// The shard that leads some work, by this shard's map.
pub fn lead(node: &Node, work: &Work) -> ShardNumber {
    match first_hash(work) {
        // Any shard can divide a batch, so it does not depend on the owner of its first key.
        Some(_) if matches!(work, Work::BatchGet(_) | Work::BatchWrite(_)) => node.number(),
        Some(hash) => node.map().owner(hash),
        None if matches!(work, Work::Control(_)) => ROOT,
        None => node.number(),
    }
}

/// Responds to a client's request.
pub async fn serve(node: Rc<Node>, request: OwnedRequest) -> Result<Vec<u8>, Error> {
    let result = execute(&node, request.as_request(), false).await;
    result.map_err(|fault| match fault {
        Fault::Error(error) => error,
        Fault::Moved(_) | Fault::Behind | Fault::Ahead(_) | Fault::Busy | Fault::Gone | Fault::Lost(_) => {
            Error::InternalServerError
        }
    })
}

/// Returns a response, an error or, for a forwarded request, a redirect. A request is never forwarded twice.
async fn execute(node: &Rc<Node>, request: Request<'_>, is_forwarded: bool) -> Reply<Vec<u8>> {
    let mut retry = Retry::new(node);
    loop {
        let attempt = async {
            if !matches!(node.role(), Role::Active | Role::Copying) {
                return Err(Fault::Gone);
            }
            rollback::admit(node, request.operation.is_read()).await?;
            let (plan, lead) = route(node, request, is_forwarded).await?;
            match lead == node.number() {
                true => run(node, request, plan, &mut retry).await.map(Some),
                false if is_forwarded => Ok(None),
                false => forward(node, lead, request, plan).await.map(Some),
            }
        };
        match attempt.await {
            Ok(response) => return response.ok_or_else(|| node.redirect()),
            Err(fault) => retry.after(node, fault).await?,
        }
    }
}

async fn route(node: &Rc<Node>, request: Request<'_>, is_forwarded: bool) -> Reply<(Plan, ShardNumber)> {
    let (plan, lead) = if request.operation.service() == Service::Streams {
        streams::route(node, request, is_forwarded).await?
    } else {
        // Only the root knows whether a restore has ended.
        let planned = match accesses_items(request.operation) && !node.definitions().catalog.is_restoring() {
            true => node.executor().plan(request),
            false => Box::pin(publication::plan(node, request)).await?,
        };
        let plan = support::check(node, request, planned)?;
        let lead = lead(node, &plan.work);
        (plan, lead)
    };
    // The root does not push its catalog to a shard that is still being copied.
    Ok((
        plan,
        if node.role() == Role::Copying && lead == node.number() {
            ROOT
        } else {
            lead
        },
    ))
}

async fn forward(node: &Rc<Node>, lead: ShardNumber, request: Request<'_>, plan: Plan) -> Reply<Vec<u8>> {
    let is_idempotent = match &plan.work {
        Work::TransactWrite(transaction) => transaction.token.is_some(),
        Work::Write(_) | Work::BatchWrite(_) => false,
        Work::Control(_) => request.operation.is_read(),
        Work::Get(_)
        | Work::BatchGet(_)
        | Work::TransactGet(_)
        | Work::Walk(_)
        | Work::Walks(_)
        | Work::Shard(_)
        | Work::Answer => true,
    };
    let is_write = !request.operation.is_read();
    let estimate = MemoryEstimate::of(&plan.work, &node.executor().cluster);
    drop(plan);
    if let MemoryEstimate::Grow(_) = estimate {
        // The request and its message stay in memory until the reply, and any number of them may be in flight.
        let copies = MemoryEstimate::Grow(request.tree.len().saturating_mul(MESSAGE_COPIES));
        node.executor().memory().check(copies)?;
    }
    let mut reply = send(node, lead, request).await;
    if is_write && is_idempotent && matches!(reply, Err(Fault::Lost(_))) {
        // The first attempt may still commit, so only a success of the second is certain.
        reply = send(node, lead, request).await.or(reply);
    }
    let reply = reply.map(ByteBuf::into_vec);
    if is_write { at_most_once(node, reply) } else { reply }
}

/// Executes a plan as its lead. A fault other than an error means that nothing was written.
async fn run(node: &Rc<Node>, request: Request<'_>, Plan { work, reply }: Plan, retry: &mut Retry) -> Reply<Vec<u8>> {
    let estimate = MemoryEstimate::of(&work, &node.executor().cluster);
    match &work {
        Work::BatchWrite(_) => {
            // A batch stays in memory as a whole, but its owners journal and admit it in slices.
            node.executor().admit(MemoryEstimate::Delete)?;
            node.executor().memory().check(estimate)?;
        }
        Work::Control(control) if !adds_data(control) => node.executor().check_resources(estimate)?,
        // Its plan depends on the current catalog, so it cannot wait.
        Work::Control(_) => node.executor().admit(estimate)?,
        _ => {
            node.await_space_in_order(estimate, &|| RowId::written_by(&work))
                .await?;
            node.executor().admit(estimate)?;
        }
    }
    let meter = RequestMeter::start(&node.executor().cluster, node.now(), request.operation, &work);
    let outcome = match work {
        Work::Get(get) => rows::get(node, get).await,
        Work::Write(write) => rows::write(node, write).await,
        Work::BatchGet(gets) => rows::batch_get(node, &gets).await,
        Work::BatchWrite(writes) => rows::batch_write(node, &writes).await,
        Work::Walk(walk) => walk::page(node, request, std::slice::from_ref(&*walk)).await,
        Work::Walks(walks) => walk::page(node, request, &walks).await,
        Work::TransactWrite(transaction) => transaction::write(node, &transaction, retry).await,
        Work::TransactGet(gets) => transaction::read(node, &gets, retry).await,
        Work::Control(control) => control::execute(node, control).await,
        Work::Shard(_) => node.submit(work).await.map_err(Fault::Error),
        Work::Answer => Ok(Outcome::Answered),
    };
    let result = match outcome {
        Ok(outcome) => Ok(outcome),
        Err(Fault::Error(error)) => Err(error),
        Err(fault) => return Err(fault),
    };
    let executor = &mut *node.executor();
    (executor.pending.receipts).issue(
        &mut executor.cluster.counters(),
        meter,
        None,
        node.now(),
        (&reply, &result),
    );
    Ok(respond(reply, result?, executor.memory())?)
}
