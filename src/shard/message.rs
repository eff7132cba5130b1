//! The RPCs between shards. A message may be lost, late or, unless it writes for a client, repeated.
//!
//! ```text
//! message := Envelope body Stamp?
//! reply   := Result<the message's reply, Fault> Stamp?
//! ```
//!
//! Both are serialized with `postcard`. Releases overlap in a deployment, so a type only ever gets new variants at its end.

use super::map::{ROOT, Route, ShardNumber};
use super::node::Node;
use super::rollback::{self, Stamp};
use super::state::{Role, decode, encode};
use super::task::Task;
use super::{
    catalog, destroy, outbox, publication, report, request, restore, rows, salvage, split, transaction, verify, walk,
};
use crate::error::Error;
use crate::ordered::OrderedMap;
use crate::replica::{Canary, is_in};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::VecDeque;
use std::rc::Rc;

const VERSION: u8 = 1;

/// Why a message has no reply. It has had no effect, except after `Lost` and possibly `Error`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Fault {
    /// The receiver does not own a hash. These are the routes that it knows.
    Moved(Vec<Route>),
    /// The receiver needs the sender's catalog.
    Behind,
    /// The request must be planned again, against this newer catalog.
    Ahead(ByteBuf),
    /// The receiver cannot execute it yet.
    Busy,
    /// The receiver is no shard of this database, or not any more.
    Gone,
    /// The message to this shard, or its reply, was lost.
    Lost(#[serde(skip)] ShardNumber),
    /// The error for the client.
    Error(#[serde(with = "super::relay")] Error),
}

impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        Fault::Error(error)
    }
}

pub type Reply<T> = Result<T, Fault>;

/// A message type with its handler.
pub trait Rpc: Serialize + Sized + 'static {
    type Reply: Serialize + DeserializeOwned;
    const KIND: Kind;

    fn serve(self, node: Rc<Node>, from: ShardNumber) -> Task<'static, Reply<Self::Reply>>;
}

macro_rules! messages {
    ($($module:ident::$name:ident -> $reply:ty,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum Kind {
            $($name),*
        }

        $(impl Rpc for $module::$name {
            type Reply = $reply;
            const KIND: Kind = Kind::$name;

            fn serve(self, node: Rc<Node>, from: ShardNumber) -> Task<'static, Reply<$reply>> {
                Box::pin(async move { self.handle(&node, from).await })
            }
        })*

        #[cfg(test)]
        pub fn trace_messages(schema: &mut super::schema::Schema) {
            $(schema.add::<($module::$name, $reply)>(stringify!($name));)*
        }

        impl Kind {
            fn name(self) -> &'static str {
                match self {
                    $(Kind::$name => stringify!($name)),*
                }
            }

            /// Decodes a message. The task executes it, and encodes the reply.
            fn start(self, node: Rc<Node>, from: ShardNumber, body: &[u8]) -> Option<(Task<'static, Vec<u8>>, Option<Stamp>)> {
                match self {
                    $(Kind::$name => {
                        let (message, stamp) = postcard::take_from_bytes::<$module::$name>(body).ok()?;
                        let reply = message.serve(node, from);
                        Some((Box::pin(async { encode(&reply.await) }), decode(stamp)))
                    })*
                }
            }
        }
    };
}

messages! {
    request::Forward -> ByteBuf,
    rows::ReadRows -> Vec<Option<crate::value::Item>>,
    rows::WriteRows -> Vec<rows::RowResult>,
    walk::ContinuePage -> (crate::request::plan::Walked, Option<walk::Position>),
    transaction::Prepare -> transaction::Vote,
    transaction::Decide -> (),
    transaction::Inquire -> Option<transaction::Commit>,
    transaction::Observe -> transaction::Observation,
    transaction::Validate -> Vec<bool>,
    outbox::Propagate -> (),
    catalog::Install -> (),
    report::Inspect -> report::Report,
    split::Allocate -> ShardNumber,
    split::Begin -> (),
    split::Piece -> (),
    split::Activate -> (),
    split::Announce -> (),
    split::ConfirmChild -> bool,
    destroy::Destroy -> (),
    destroy::Retire -> report::Report,
    destroy::Erase -> (),
    transaction::QueuedPrepare -> transaction::Vote,
    publication::Settle -> Vec<publication::Transition>,
    rollback::Attest -> (),
    verify::Compare -> verify::Compared,
    salvage::Identify -> Option<Route>,
    transaction::ShrinkingPrepare -> transaction::Vote,
    outbox::Prune -> (),
    restore::RestoreRows -> (),
    restore::DrainOutbox -> report::Report,
    request::MeteredForward -> (ByteBuf, Option<u64>),
}

impl Kind {
    /// Whether a canary drops the stamp of this message or its reply. These are the stamps on which a consistent cut depends.
    fn loses_stamp(self, is_reply: bool) -> bool {
        match (self, is_reply) {
            (Kind::Prepare | Kind::QueuedPrepare | Kind::ShrinkingPrepare, true) => is_in(Canary::CutWithoutVotes),
            (Kind::Decide, false) | (Kind::Inquire, true) => is_in(Canary::CutWithoutDecision),
            (Kind::Decide, true) => is_in(Canary::CutWithoutAcknowledgments),
            (Kind::Activate, false) => is_in(Canary::CutWithoutActivation),
            // The message that was rejected as `Behind` has had a stamp too.
            (Kind::Install | Kind::Inspect, false) => is_in(Canary::CutWithoutCatalog),
            _ => false,
        }
    }

    /// For a message that depends on the data of its shards, whether it only reads. The others also work after a rollback.
    fn is_read(self) -> Option<bool> {
        match self {
            Kind::Attest | Kind::Identify | Kind::Destroy | Kind::Retire | Kind::Erase => None,
            // A forwarded request is checked again when it is planned.
            Kind::Forward
            | Kind::MeteredForward
            | Kind::ReadRows
            | Kind::ContinuePage
            | Kind::Observe
            | Kind::Validate
            | Kind::Install
            | Kind::Inspect
            | Kind::Settle => Some(true),
            Kind::WriteRows
            | Kind::Prepare
            | Kind::QueuedPrepare
            | Kind::ShrinkingPrepare
            | Kind::Prune
            | Kind::RestoreRows
            | Kind::DrainOutbox
            | Kind::Decide
            | Kind::Inquire
            | Kind::Propagate
            | Kind::Allocate
            | Kind::Begin
            | Kind::Piece
            | Kind::Activate
            | Kind::Announce
            | Kind::ConfirmChild
            | Kind::Compare => Some(false),
        }
    }
}

/// The message follows it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Envelope {
    version: u8,
    database: u64,
    /// The version of the sender's catalog. The receiver executes the message with that or a newer one.
    catalog: u64,
    from: ShardNumber,
    to: ShardNumber,
    kind: Kind,
}

/// A message for the host to send, once the journal has all changes that precede it.
#[derive(Clone, Debug)]
pub struct Outgoing {
    /// Identifies it in [`super::Shard::deliver_reply`].
    pub id: u32,
    /// The receiver. Without one, the host itself replies, with no bytes.
    pub to: Option<ShardNumber>,
    /// The name of its type.
    pub kind: &'static str,
    /// Its bytes.
    pub bytes: Vec<u8>,
    /// Whether it ends a slice of background work. The host may then delay the reply, because no request waits for it.
    pub ends_slice: bool,
}

/// The messages that have no reply yet.
#[derive(Debug, Default)]
pub struct Mailbox {
    pub outgoing: VecDeque<Outgoing>,
    /// By id: `None` until the host has reported the result.
    results: OrderedMap<u32, Option<Option<Vec<u8>>>>,
    last_id: u32,
}

impl Mailbox {
    pub fn deliver(&mut self, id: u32, reply: Option<Vec<u8>>) {
        if let Some(result) = self.results.get_mut(&id) {
            result.get_or_insert(reply);
        }
    }

    fn send(&mut self, to: Option<ShardNumber>, kind: &'static str, bytes: Vec<u8>, ends_slice: bool) -> u32 {
        self.last_id = self.last_id.wrapping_add(1);
        let id = self.last_id;
        self.results.insert(id, None);
        self.outgoing.push_back(Outgoing {
            id,
            to,
            kind,
            bytes,
            ends_slice,
        });
        id
    }

    fn take_result(&mut self, id: u32) -> Option<Option<Vec<u8>>> {
        let result = self.results.get_mut(&id)?.take()?;
        self.results.remove(&id);
        Some(result)
    }
}

impl Node {
    /// Sends a message once, or executes it directly if this shard is the receiver. A redirect or a newer catalog is applied before it is
    /// returned.
    pub async fn call<M: Rpc>(self: &Rc<Self>, to: ShardNumber, message: M) -> Reply<M::Reply> {
        if to == self.number() {
            return message.serve(Rc::clone(self), to).await;
        }
        let body = encode(&message);
        drop(message);
        let reply = self.exchange(to, M::KIND, body).await?;
        let (reply, stamp) = postcard::take_from_bytes::<Reply<M::Reply>>(&reply).map_err(|_| Fault::Lost(to))?;
        if !M::KIND.loses_stamp(true) {
            self.observe(to, stamp);
        }
        reply
    }

    fn observe(&self, peer: ShardNumber, stamp: &[u8]) {
        if let Some(stamp) = decode(stamp) {
            rollback::observe(self, peer, &stamp);
        }
    }

    /// Returns an encoded reply that is no fault.
    fn exchange(self: &Rc<Self>, to: ShardNumber, kind: Kind, body: Vec<u8>) -> Task<'_, Reply<Vec<u8>>> {
        Box::pin(async move {
            loop {
                // An inactive child must still find out that its database is gone.
                if let Some(is_read) = kind.is_read().filter(|_| kind != Kind::ConfirmChild) {
                    rollback::check(self, is_read)?;
                }
                let envelope = Envelope {
                    version: VERSION,
                    database: self.meta().database,
                    catalog: self.definitions().version,
                    from: self.number(),
                    to,
                    kind,
                };
                let bytes = [encode(&envelope).as_slice(), &body, &encode(&rollback::stamp(self, to))].concat();
                let ends_slice = kind == Kind::Piece && self.splitter.borrow_mut().take_slice_end();
                let reply = self
                    .transmit(Some(to), kind.name(), bytes, ends_slice)
                    .await
                    .ok_or(Fault::Lost(to))?;
                let Ok((Err(fault), stamp)) = postcard::take_from_bytes::<Reply<()>>(&reply) else {
                    return Ok(reply);
                };
                self.observe(to, stamp);
                // No shard in the map is erased before all are retired.
                let is_expected = self.is_active() && self.map().routes().iter().any(|route| route.shard == to);
                match &fault {
                    Fault::Behind if kind != Kind::Install => {
                        let install = catalog::Install(ByteBuf::from(self.definitions().bytes.clone()));
                        self.call(to, install).await?;
                        continue;
                    }
                    Fault::Moved(routes) => self.learn(routes),
                    Fault::Ahead(bytes) => catalog::adopt(self, bytes).await?,
                    Fault::Gone if is_expected && stamp.is_empty() => return Err(rollback::missing(self, to).into()),
                    Fault::Behind | Fault::Busy | Fault::Gone | Fault::Lost(_) | Fault::Error(_) => {}
                }
                return Err(fault);
            }
        })
    }

    /// Waits until all changes so far are stored. A long write calls it between slices, so that they do not pile up in memory.
    pub async fn flush(&self) {
        self.transmit(None, "Flush", Vec::new(), false).await;
    }

    /// Like [`Self::flush`], for background work: see [`Outgoing::ends_slice`].
    pub async fn end_slice(&self) {
        self.transmit(None, "Flush", Vec::new(), true).await;
    }

    fn transmit(
        &self,
        to: Option<ShardNumber>,
        kind: &'static str,
        bytes: Vec<u8>,
        ends_slice: bool,
    ) -> impl Future<Output = Option<Vec<u8>>> {
        let id = self.mailbox.borrow_mut().send(to, kind, bytes, ends_slice);
        self.wait(move || self.mailbox.borrow_mut().take_result(id))
    }
}

/// Executes a message of another shard, and returns the reply.
pub fn receive(node: Rc<Node>, bytes: &[u8]) -> impl Future<Output = Result<Vec<u8>, Error>> + use<> {
    let message = postcard::take_from_bytes::<Envelope>(bytes)
        .ok()
        .and_then(|(envelope, body)| {
            let (task, stamp) = envelope.kind.start(Rc::clone(&node), envelope.from, body)?;
            (envelope.version == VERSION).then_some((envelope, task, stamp))
        });
    let rejection = |fault| encode(&Reply::<()>::Err(fault));
    async move {
        // It may be from a later release, so its sender retries it until the deployment is complete.
        let Some((envelope, task, stamp)) = message else {
            return Ok(rejection(Fault::Busy));
        };
        let Envelope {
            database,
            from,
            to,
            kind,
            ..
        } = envelope;
        if !node.is_split() && to != ROOT && matches!(kind, Kind::Begin | Kind::Erase) {
            return Ok(task.await);
        }
        if !node.is_split() || (database, to) != (node.meta().database, node.number()) {
            return Ok(rejection(Fault::Gone));
        }
        let mut reply = match admit(&node, envelope, stamp).await {
            Ok(()) => task.await,
            Err(fault) => rejection(fault),
        };
        let stamp = encode(&rollback::stamp(&node, from));
        // A reply may have 16 MB, so its capacity must not double.
        reply.reserve_exact(stamp.len());
        reply.extend(stamp);
        Ok(reply)
    }
}

async fn admit(node: &Rc<Node>, envelope: Envelope, stamp: Option<Stamp>) -> Reply<()> {
    let kind = envelope.kind;
    let stamp = stamp.filter(|_| !kind.loses_stamp(false));
    let is_sender_intact = stamp.is_none_or(|stamp| rollback::observe(node, envelope.from, &stamp));
    if let Some(is_read) = kind.is_read() {
        rollback::admit(node, is_read).await?;
        if !is_sender_intact && !is_read {
            // The stamp of the reply stops its retries.
            return Err(Fault::Busy);
        }
    }
    let needs_catalog = matches!(node.role(), Role::Copying | Role::Active)
        && !matches!(
            kind,
            Kind::Install
                | Kind::Retire
                | Kind::Erase
                | Kind::Decide
                | Kind::Inquire
                | Kind::ConfirmChild
                | Kind::Attest
                | Kind::Identify
        );
    match needs_catalog && envelope.catalog > node.definitions().version {
        true => Err(Fault::Behind),
        false => Ok(()),
    }
}
