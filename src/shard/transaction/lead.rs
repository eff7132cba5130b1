//! The lead of a write transaction collects the locked rows, evaluates all actions, and stores the new images with its decision. That is
//! the commit. Without a stored decision, a transaction is cancelled.

use super::locking::{self, Share};
use super::participant::{self, Commit, CurrentRow, Decide};
use super::{TransactionId, tokens};
use crate::error::{CancellationReason, Error};
use crate::replica::{Canary, is_in};
use crate::request::plan::{Action, Outcome, TransactWrite, Write, Written, evaluate};
use crate::request::token::ContentDigest;
use crate::shard::map::ShardNumber;
use crate::shard::message::{Fault, Reply};
use crate::shard::node::Node;
use crate::shard::retry::{REQUEST_TIMEOUT, Retry, no_response, unconfirmed};
use crate::shard::rollback;
use crate::shard::rows::{self, RowId, RowImage};
use crate::shard::state::{Section, decode, encode};
use crate::store::token::StoredToken;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A transaction that is being prepared or completed.
#[derive(Debug)]
pub struct Attempt {
    /// The hash of its first key.
    pub hash: u64,
    token: Option<(String, ContentDigest)>,
    /// Set once a participant has been told that it is cancelled.
    is_abandoned: bool,
    /// The participants that have yet to apply its decision, once it has one.
    unapplied: Vec<ShardNumber>,
}

pub fn begin(node: &Node, id: TransactionId, hash: u64, token: Option<(String, ContentDigest)>) {
    let attempt = Attempt {
        hash,
        token,
        is_abandoned: false,
        unapplied: Vec::new(),
    };
    node.transactions.borrow_mut().attempts.insert(id, attempt);
}

/// Whether all locks that an attempt has got are still held.
pub fn is_open(node: &Node, id: TransactionId) -> bool {
    (node.transactions.borrow().attempts.get(&id)).is_some_and(|attempt| !attempt.is_abandoned)
}

/// A committed transaction.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Decision {
    hash: u64,
    token: Option<(String, [u8; 16])>,
    pub commits: Vec<(ShardNumber, Commit)>,
}

fn key(id: TransactionId) -> Vec<u8> {
    Section::Decision.key(&encode(&id))
}

pub fn recover(node: &Rc<Node>) -> Option<()> {
    for (key, value) in node.state().section(Section::Decision) {
        let (id, decision): (TransactionId, Decision) = (decode(key.get(1..)?)?, decode(value)?);
        let token = decision.token.map(|(name, content)| (name, ContentDigest(content)));
        begin(node, id, decision.hash, token);
        node.spawn(complete(Rc::clone(node), id, decision.commits));
    }
    Some(())
}

/// Repeats the decision until all participants have applied it, and then forgets it.
async fn complete(node: Rc<Node>, id: TransactionId, commits: Vec<(ShardNumber, Commit)>) {
    if let Some(attempt) = node.transactions.borrow_mut().attempts.get_mut(&id) {
        attempt.unapplied = commits.iter().map(|(shard, _)| *shard).collect();
    }
    let decide = async |(shard, commit)| {
        let commit = Some(commit);
        node.call_persistently(shard, Decide { id, commit }, || node.is_active())
            .await
            .ok();
        if let Some(attempt) = node.transactions.borrow_mut().attempts.get_mut(&id) {
            attempt.unapplied.retain(|other| *other != shard);
        }
    };
    node.join(commits.into_iter().map(decide)).await;
    // A retired lead has stopped retrying, and a restore from the archive needs the decision to complete the transaction.
    if node.is_active() || is_in(Canary::RetireWithoutDecisions) {
        node.state().remove(key(id));
    }
    node.transactions.borrow_mut().attempts.remove(&id);
}

/// Asks the lead for its decision. If there is none yet, there will never be one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Inquire(pub TransactionId);

impl Inquire {
    pub(in crate::shard) async fn handle(self, node: &Rc<Node>, from: ShardNumber) -> Reply<Option<Commit>> {
        node.check_active()?;
        if let Some(attempt) = node.transactions.borrow_mut().attempts.get_mut(&self.0) {
            attempt.is_abandoned = !is_in(Canary::CommitAbandoned);
        }
        let decision = node.state().get::<Decision>(&key(self.0));
        let mut commits = decision.into_iter().flat_map(|decision| decision.commits);
        Ok(commits.find_map(|(shard, commit)| (shard == from).then_some(commit)))
    }
}

/// The error for a committed transaction that a participant has not applied. It is no success yet, because a read could miss it.
fn incomplete(node: &Node, id: TransactionId) -> Option<Error> {
    let shard = *node.transactions.borrow().attempts.get(&id)?.unapplied.first()?;
    let outcome = "The transaction is committed, but not applied on all shards yet";
    Some(unconfirmed(outcome, Some(&no_response(node, shard))))
}

/// The outcome of a transaction whose token is known already.
fn replay(
    node: &Node,
    (name, content): &(String, ContentDigest),
    stored: Option<StoredToken>,
    retry: &Retry,
) -> Option<Reply<Outcome>> {
    let transactions = node.transactions.borrow();
    let mut running = (transactions.attempts.iter()).filter_map(|(id, attempt)| Some((*id, attempt.token.as_ref()?)));
    let (known, result) = match running.find(|(_, (other, _))| other == name) {
        Some((_, (_, known))) if retry.awaits_locks(node) => (*known, Err(Fault::Busy)),
        Some((id, (_, known))) => {
            let error = incomplete(node, id).unwrap_or(Error::TransactionInProgressException);
            (*known, Err(error.into()))
        }
        None => stored.map(|token| (ContentDigest(token.content), Ok(Outcome::Replayed(token.images))))?,
    };
    Some(if known == *content {
        result
    } else {
        Err(Error::IdempotentParameterMismatchException.into())
    })
}

fn foresee(write: &Write, current: CurrentRow) -> Result<Written, Error> {
    if current.has_conflict {
        return Err(Error::TransactionConflictException);
    }
    let evaluated = evaluate(write, current.item.as_ref())?;
    Ok(Written {
        before: current.item,
        after: evaluated.after,
        updated: evaluated.updated,
        collection_bytes: current.collection_bytes,
    })
}

/// Evaluates all actions against the rows in the votes.
///
/// # Errors
/// A participant's fault, or TransactionCanceledException.
fn tally(transaction: &TransactWrite, shares: &[Share]) -> Reply<Vec<Written>> {
    let current = locking::rows_of(shares)?;
    participant::check_size(current.iter().flatten().filter_map(|row| row.item.as_ref()))?;
    let mut current = current.into_iter();
    let results = transaction.actions.iter().map(|action| match action {
        Ok(write) => foresee(write, current.next().flatten().ok_or(Error::InternalServerError)?),
        Err(cause) => Err(Error::ValidationException(cause.clone())),
    });
    let results: Vec<Result<Written, Error>> = results.collect();
    if results.iter().all(Result::is_ok) {
        return Ok(results.into_iter().flatten().collect());
    }
    let reason =
        |result: Result<Written, Error>| result.map_or_else(CancellationReason::of, |_| Ok(CancellationReason::None));
    let reasons = results.into_iter().map(reason).collect::<Result<_, _>>()?;
    Err(Error::TransactionCanceledException { reasons }.into())
}

fn commits(writes: &[&Write], written: &[Written], shares: &[Share]) -> Option<Vec<(ShardNumber, Commit)>> {
    let image = |at: &usize| {
        let (write, written) = writes.get(*at).zip(written.get(*at))?;
        let (row, item) = (RowId::of_write(write), written.after.clone());
        (!matches!(write.action, Action::Check)).then_some(RowImage { row, item })
    };
    let commit = |Share { shard, positions, vote }: &Share| {
        let (nonce, images) = (vote.as_ref().ok()?.nonce?, positions.iter().filter_map(image).collect());
        Some((*shard, Commit { nonce, images }))
    };
    shares.iter().map(commit).collect()
}

/// One attempt at TransactWriteItems. After a fault other than an error, it has had no effect.
pub async fn write(node: &Rc<Node>, transaction: &TransactWrite, retry: &mut Retry) -> Reply<Outcome> {
    let writes: Vec<&Write> = transaction.actions.iter().flatten().collect();
    let rows: Vec<RowId> = writes.iter().map(|write| RowId::of_write(write)).collect();
    let hash = rows.first().map_or(node.meta().range.first, RowId::hash);
    if retry.awaits_locks(node) {
        let own: Vec<RowId> = rows
            .iter()
            .filter(|row| node.fence.serves(row.hash()))
            .cloned()
            .collect();
        rows::await_admission(node, &own, true).await;
    }
    let token = (transaction.token.as_ref()).map(|token| (token.name(), token.content));
    // Nothing may wait between this lookup and the start of the attempt.
    let stored = match &token {
        Some((name, _)) => tokens::find(node, name).await?,
        None => None,
    };
    node.check_owner([hash])?;
    if node.fence.holds(hash) {
        return Err(Fault::Busy);
    }
    if let Some(replayed) = token.as_ref().and_then(|token| replay(node, token, stored, retry)) {
        return replayed;
    }

    let id = TransactionId::new(node);
    begin(node, id, hash, token.clone());
    let grows = |at: usize| writes.get(at).is_some_and(|write| rows::grows(write));
    let shares = locking::acquire(node, id, &rows, &grows, retry).await;
    let decided = tally(transaction, &shares).and_then(|written| {
        node.check_active()?;
        rollback::check(node, false)?;
        let commits = commits(&writes, &written, &shares).filter(|_| is_open(node, id));
        Ok((commits.ok_or(Fault::Busy)?, written))
    });
    let (commits, written) = match decided {
        Ok(decided) => decided,
        Err(fault) => {
            locking::release(node, id, &shares).await;
            let has_conflict = shares.iter().any(Share::has_conflict);
            return Err(if has_conflict && retry.awaits_locks(node) {
                Fault::Busy
            } else {
                fault
            });
        }
    };

    if let Some((name, content)) = &token {
        tokens::store(node, name, *content, hash, &written);
    }
    let token = token.map(|(name, content)| (name, content.0));
    let decision = Decision { hash, token, commits };
    if !is_in(Canary::VolatileDecision) {
        node.state().put(key(id), &decision);
    }
    participant::store(node, id);
    node.spawn(complete(Rc::clone(node), id, decision.commits));
    let has_ended = || !node.transactions.borrow().attempts.contains_key(&id);
    node.within(REQUEST_TIMEOUT, has_ended).await;
    Ok(incomplete(node, id).map_or(Ok(Outcome::Transacted(written)), Err)?)
}
