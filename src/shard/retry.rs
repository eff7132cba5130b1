//! Retry policies: bounded for requests, and unbounded for stored work.

use super::map::ShardNumber;
use super::message::{Fault, Reply, Rpc};
use super::node::Node;
use super::relay::{throttled, unavailable};
use crate::error::Error;
use crate::time::{Span, Time};
use std::rc::Rc;

/// The longest that a request waits for other shards. It is below the host's timeout for a forwarded one.
pub const REQUEST_TIMEOUT: Span = Span::from_ms(20_000);
/// How long one attempt waits for locked rows.
pub const LOCK_TIMEOUT: Span = Span::from_ms(1_000);
/// How long a transaction is retried before it fails with a conflict. Those that share a row commit one at a time, each after two RPCs.
const CONFLICT_TIMEOUT: Span = Span::from_ms(5_000);
const REQUEST_BACKOFF_MS_MAX: u64 = 100;
const BACKGROUND_BACKOFF_MS_MAX: u64 = 30_000;
const POLL_MS_MAX: u64 = 5_000;
const LOSSES_MAX: u32 = 2;
/// Each redirect leads closer to the owner, so this only guards against a damaged map.
const REDIRECTS_MAX: u32 = 256;

/// Exponential backoff with jitter.
#[derive(Debug, Default)]
pub struct Backoff {
    attempts: u32,
}

impl Backoff {
    fn next(&mut self, node: &Node, first_ms: u64, max_ms: u64) -> Span {
        let bound = (first_ms << self.attempts.min(16)).min(max_ms);
        self.attempts = self.attempts.saturating_add(1);
        Span::from_ms(node.random().between(bound.div_ceil(2), bound))
    }

    /// The time until other shards are next polled.
    pub fn next_poll(&mut self, node: &Node) -> Span {
        self.next(node, 10, POLL_MS_MAX)
    }

    /// Waits before background work is retried.
    pub async fn wait(&mut self, node: &Node) {
        node.sleep(self.next(node, 20, BACKGROUND_BACKOFF_MS_MAX)).await;
    }
}

/// The retries of one request.
#[derive(Debug)]
pub struct Retry {
    started: Time,
    backoff: Backoff,
    losses: u32,
    redirects: u32,
}

impl Retry {
    pub fn new(node: &Node) -> Self {
        Retry {
            started: node.now(),
            backoff: Backoff::default(),
            losses: 0,
            redirects: 0,
        }
    }

    /// Whether a lock conflict is still retried instead of being returned.
    pub fn awaits_locks(&self, node: &Node) -> bool {
        node.now() < self.started + CONFLICT_TIMEOUT
    }

    /// Waits until the attempt may be repeated. That must be safe even if a lost message was executed.
    ///
    /// # Errors
    /// The error for the client, if it is not to be repeated.
    pub async fn after(&mut self, node: &Node, fault: Fault) -> Result<(), Error> {
        let is_late = node.now() >= self.started + REQUEST_TIMEOUT;
        match fault {
            Fault::Error(error) => return Err(error),
            Fault::Gone => return Err(gone()),
            Fault::Lost if is_late || self.losses == LOSSES_MAX => return Err(unreachable_shard()),
            Fault::Lost => self.losses += 1,
            Fault::Moved(_) | Fault::Ahead(_) if self.redirects < REDIRECTS_MAX => {
                self.redirects += 1;
                return Ok(());
            }
            Fault::Moved(_) | Fault::Ahead(_) | Fault::Behind | Fault::Busy if is_late => return Err(throttled()),
            Fault::Moved(_) | Fault::Ahead(_) | Fault::Behind | Fault::Busy => {}
        }
        node.sleep(self.backoff.next(node, 4, REQUEST_BACKOFF_MS_MAX)).await;
        Ok(())
    }
}

pub fn gone() -> Error {
    unavailable("The database is being destroyed, or one of its shards was deleted")
}

fn unreachable_shard() -> Error {
    unavailable("A shard of the database did not respond")
}

/// Makes a lost write final: it may have been executed, so only the client may repeat it.
pub fn at_most_once(fault: Fault) -> Fault {
    match fault {
        Fault::Lost => Fault::Error(Error::InternalServerError),
        fault => fault,
    }
}

impl Node {
    /// Sends an idempotent message for a request, with that request's retries.
    pub async fn call_retrying<M: Rpc + Clone>(
        self: &Rc<Self>,
        to: ShardNumber,
        message: M,
    ) -> Result<M::Reply, Error> {
        let mut retry = Retry::new(self);
        loop {
            match self.call(to, message.clone()).await {
                Ok(reply) => return Ok(reply),
                Err(fault) => retry.after(self, fault).await?,
            }
        }
    }

    /// Repeats an idempotent message until it has a reply, the receiver is gone, or `is_wanted` returns false.
    pub async fn call_persistently<M: Rpc + Clone>(
        self: &Rc<Self>,
        to: ShardNumber,
        message: M,
        is_wanted: impl Fn() -> bool,
    ) -> Reply<M::Reply> {
        let mut backoff = Backoff::default();
        loop {
            match self.call(to, message.clone()).await {
                Err(fault) if !matches!(fault, Fault::Gone) && is_wanted() => backoff.wait(self).await,
                reply => return reply,
            }
        }
    }
}
