//! The executor's inputs and outputs: requests, their callers, and responses.

use crate::cluster::Ticket;
use crate::error::Error;
use crate::request::Operation;
use crate::request::policy::{Environment, Principal};
use crate::table::Origin;
use std::rc::Rc;

/// The identity behind a request.
#[derive(Clone, Debug)]
pub struct Caller {
    /// The region and account of the ARNs in its responses.
    pub origin: Origin,
    /// The authenticated principal. Without one, no policy is evaluated.
    pub principal: Option<Principal>,
    /// When and from where the request was received.
    pub environment: Environment,
    /// How its input is planned.
    pub input: InputKind,
}

/// The input of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputKind {
    /// That of its operation.
    Request,
    /// The [rows](super::restore) of a restore job, instead of a tree.
    RestoredRows,
    /// The [rows](crate::request::plan::rows) that the host of a replica commits.
    SyncCommit,
}

/// An API request.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// `None` for the owner of the database.
    pub caller: Option<&'a Caller>,
    /// The API operation.
    pub operation: Operation,
    /// The input, as a flat map of the API's fields.
    pub tree: &'a [u8],
}

impl<'a> Request<'a> {
    /// See [`InputKind::SyncCommit`].
    #[inline]
    pub fn is_sync_commit(self) -> bool {
        self.caller.is_some_and(|caller| caller.input == InputKind::SyncCommit)
    }

    /// A request of the database's owner.
    pub fn new(operation: Operation, tree: &'a [u8]) -> Self {
        let caller = None;
        Request {
            caller,
            operation,
            tree,
        }
    }
}

/// A copy of a [`Request`], to be executed later.
#[derive(Clone, Debug)]
pub struct OwnedRequest {
    caller: Option<Caller>,
    operation: Operation,
    tree: Rc<[u8]>,
}

impl OwnedRequest {
    /// Copies a request.
    pub fn new(request: Request<'_>) -> Self {
        OwnedRequest {
            caller: request.caller.cloned(),
            operation: request.operation,
            tree: Rc::from(request.tree),
        }
    }

    /// Borrows the request.
    pub fn as_request(&self) -> Request<'_> {
        Request {
            caller: self.caller.as_ref(),
            operation: self.operation,
            tree: &self.tree,
        }
    }
}

/// The response to a request, or the ticket under which it will complete.
#[derive(Debug)]
pub enum Response {
    /// The output, as a flat tree.
    Done(Vec<u8>),
    /// The service's error.
    Failed(Error),
    /// The request is in flight.
    Pending(Ticket),
}

impl Response {
    /// The result of a finished request.
    ///
    /// # Errors
    /// The ticket of a pending one.
    pub fn finished(self) -> Result<Result<Vec<u8>, Error>, Ticket> {
        match self {
            Response::Done(tree) => Ok(Ok(tree)),
            Response::Failed(error) => Ok(Err(error)),
            Response::Pending(ticket) => Err(ticket),
        }
    }
}

impl From<Result<Vec<u8>, Error>> for Response {
    fn from(result: Result<Vec<u8>, Error>) -> Self {
        result.map_or_else(Response::Failed, Response::Done)
    }
}

/// A response, with the facts that decide when a persistent host may deliver it.
#[derive(Debug)]
pub struct CallResult {
    /// The response.
    pub response: Response,
    /// Whether the request may have changed something.
    pub is_write: bool,
    /// Whether the response is valid even if another process has written to the storage, as that of an eventually consistent read is.
    /// Meaningful only with a journal.
    pub may_be_stale: bool,
}

impl CallResult {
    /// The result of a request that was rejected before it had any effect.
    pub fn rejected(error: Error) -> Self {
        CallResult {
            response: Response::Failed(error),
            is_write: false,
            may_be_stale: false,
        }
    }

    /// The result of a request that completes later.
    pub fn pending(ticket: Ticket, is_write: bool) -> Self {
        CallResult {
            response: Response::Pending(ticket),
            is_write,
            may_be_stale: false,
        }
    }
}

/// How a response relates to the stored state. The default promises nothing.
#[derive(Clone, Copy, Debug, Default)]
pub struct Freshness {
    /// Whether it shows only stored data, although other changes are not stored.
    pub is_stored: bool,
    /// See [`CallResult::may_be_stale`].
    pub may_be_stale: bool,
    /// The revision of its snapshot, if it may show an earlier state than the current one.
    pub revision: Option<u32>,
}

/// The response to a request that was pending.
#[derive(Debug)]
pub struct Completed {
    /// The ticket that its caller holds.
    pub ticket: Ticket,
    /// The output or the service's error.
    pub result: Result<Vec<u8>, Error>,
    /// As [`CallResult::is_write`].
    pub is_write: bool,
    /// Decides whether the response waits for a commit or an ownership check.
    pub freshness: Freshness,
}
