//! The RPCs between shards. A message may be lost, late or, unless it writes for a client, repeated.
//!
//! ```text
//! message := version:u8 Envelope
//! reply   := Result<the message's reply, Fault>
//! ```
//!
//! Both are serialized with `postcard`. Releases overlap in a deployment, so a type only ever gets new variants at its end.

use super::map::{ROOT, Route, ShardNumber};
use super::node::Node;
use super::state::{Role, decode, encode};
use super::task::Task;
use super::{catalog, destroy, outbox, report, request, rows, split, transaction, walk};
use crate::error::Error;
use crate::ordered::OrderedMap;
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
    /// The message or its reply was lost.
    Lost,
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
            fn start(self, node: Rc<Node>, from: ShardNumber, body: &[u8]) -> Option<Task<'static, Vec<u8>>> {
                match self {
                    $(Kind::$name => {
                        let reply = decode::<$module::$name>(body)?.serve(node, from);
                        Some(Box::pin(async { encode(&reply.await) }))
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

    fn send(&mut self, to: Option<ShardNumber>, kind: &'static str, bytes: Vec<u8>) -> u32 {
        self.last_id = self.last_id.wrapping_add(1);
        let id = self.last_id;
        self.results.insert(id, None);
        self.outgoing.push_back(Outgoing { id, to, kind, bytes });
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
        decode::<Reply<M::Reply>>(&reply).unwrap_or(Err(Fault::Lost))
    }

    /// Returns an encoded reply that is no fault.
    fn exchange(self: &Rc<Self>, to: ShardNumber, kind: Kind, body: Vec<u8>) -> Task<'_, Reply<Vec<u8>>> {
        Box::pin(async move {
            loop {
                let envelope = Envelope {
                    version: VERSION,
                    database: self.meta().database,
                    catalog: self.definitions().version,
                    from: self.number(),
                    to,
                    kind,
                };
                let bytes = [encode(&envelope).as_slice(), &body].concat();
                let reply = self.transmit(Some(to), kind.name(), bytes).await.ok_or(Fault::Lost)?;
                let Some(Err(fault)) = decode::<Reply<()>>(&reply) else {
                    return Ok(reply);
                };
                match &fault {
                    Fault::Behind if kind != Kind::Install => {
                        let install = catalog::Install(ByteBuf::from(self.definitions().bytes.clone()));
                        self.call(to, install).await?;
                        continue;
                    }
                    Fault::Moved(routes) => self.learn(routes),
                    Fault::Ahead(bytes) => catalog::adopt(self, bytes).await?,
                    Fault::Behind | Fault::Busy | Fault::Gone | Fault::Lost | Fault::Error(_) => {}
                }
                return Err(fault);
            }
        })
    }

    /// Waits until all changes so far are stored. Background work calls it between slices, so that they do not pile up in memory.
    pub async fn flush(&self) {
        self.transmit(None, "Flush", Vec::new()).await;
    }

    fn transmit(
        &self,
        to: Option<ShardNumber>,
        kind: &'static str,
        bytes: Vec<u8>,
    ) -> impl Future<Output = Option<Vec<u8>>> {
        let id = self.mailbox.borrow_mut().send(to, kind, bytes);
        self.wait(move || self.mailbox.borrow_mut().take_result(id))
    }
}

/// Executes a message of another shard, and returns the reply.
pub fn receive(node: Rc<Node>, bytes: &[u8]) -> impl Future<Output = Result<Vec<u8>, Error>> + use<> {
    let message = postcard::take_from_bytes::<Envelope>(bytes)
        .ok()
        .and_then(|(envelope, body)| {
            let task = envelope.kind.start(Rc::clone(&node), envelope.from, body)?;
            (envelope.version == VERSION).then_some((envelope, task))
        });
    async move {
        // It may be from a later release, so its sender retries it until the deployment is complete.
        let admitted = message
            .ok_or(Fault::Busy)
            .and_then(|(envelope, task)| admit(&node, envelope).map(|()| task));
        Ok(match admitted {
            Ok(task) => task.await,
            Err(fault) => encode(&Reply::<()>::Err(fault)),
        })
    }
}

fn admit(node: &Node, envelope: Envelope) -> Reply<()> {
    let Envelope { database, to, kind, .. } = envelope;
    if !node.is_split() && to != ROOT && matches!(kind, Kind::Begin | Kind::Erase) {
        return Ok(());
    }
    if !node.is_split() || (database, to) != (node.meta().database, node.number()) {
        return Err(Fault::Gone);
    }
    let needs_catalog = matches!(node.role(), Role::Copying | Role::Active)
        && !matches!(
            kind,
            Kind::Install | Kind::Retire | Kind::Erase | Kind::Decide | Kind::Inquire | Kind::ConfirmChild
        );
    match needs_catalog && envelope.catalog > node.definitions().version {
        true => Err(Fault::Behind),
        false => Ok(()),
    }
}
