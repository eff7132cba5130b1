//! The state of the model, and its invariants.

use std::mem::discriminant;

pub type ShardId = u8;

pub const PARENT: ShardId = 0;
/// The shard outside the split. It is also the root, and the other party of each transaction.
pub const THIRD: ShardId = 1;
/// The ids from this one on are children.
pub const FIRST_CHILD: ShardId = 2;
pub const SHARDS: ShardId = 5;

pub type Key = u8;

/// The row that transactions and the index use.
pub const ROW_A: Key = 0;
pub const ROW_B: Key = 1;
pub const MOVING_ENTRY: Key = 2;
/// The keys below this number are in the moving range.
pub const MOVING_KEYS: Key = 3;
/// An index entry in the range that the parent keeps.
pub const KEPT_ENTRY: Key = 3;
/// An index entry on the third shard.
pub const REMOTE_ENTRY: Key = 4;
const KEYS: Key = 5;

/// The value of a missing row. An index entry's value is the number of changes that it has had.
pub const ABSENT: u8 = 0;

/// An array that is indexed by a key or a shard id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Table<T, const N: usize>(pub [T; N]);

impl<T: Default, const N: usize> Default for Table<T, N> {
    fn default() -> Self {
        Self(std::array::from_fn(|_| T::default()))
    }
}

impl<T, const N: usize> std::ops::Index<u8> for Table<T, N> {
    type Output = T;

    fn index(&self, index: u8) -> &T {
        &self.0[usize::from(index)]
    }
}

impl<T, const N: usize> std::ops::IndexMut<u8> for Table<T, N> {
    fn index_mut(&mut self, index: u8) -> &mut T {
        &mut self.0[usize::from(index)]
    }
}

pub type Rows = Table<u8, { KEYS as usize }>;
pub type Images = Table<Option<u8>, { MOVING_KEYS as usize }>;
pub type SenderNumbers = Table<u8, { SHARDS as usize }>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct IndexChange {
    pub number: u8,
    pub entry: Key,
    pub value: u8,
}

/// What the last piece carries besides rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Metadata {
    pub has_token: bool,
    pub senders: SenderNumbers,
    pub catalog: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Piece {
    pub number: u8,
    pub images: Images,
    pub metadata: Option<Metadata>,
}

/// The decision to commit a transaction on `ROW_A`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Decision {
    pub participant: ShardId,
    pub lock: u8,
    pub image: u8,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Request {
    Begin,
    Piece(Piece),
    Activate,
    Erase,
    Index(Vec<IndexChange>),
    Catalog(u8),
    Prepare,
    Decide(Decision),
    /// A participant asks the lead for the outcome.
    Inquire,
    /// `Decide` for the transaction that the owner of `ROW_A` leads.
    DecideRemote,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Response {
    Done,
    Failed,
    Redirect(ShardId),
    CatalogStored { neighbour: ShardId },
    Prepared { lock: u8 },
    Outcome(Option<Decision>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Stage {
    Sent,
    Responded(Response),
    /// The request can still arrive, or never. Nobody waits for its response.
    Late,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Message {
    pub from: ShardId,
    pub to: ShardId,
    pub request: Request,
    pub stage: Stage,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Status {
    #[default]
    Empty,
    Inactive,
    Active,
}

/// One shard. A restart keeps everything but `route` (except in the parent) and `is_leading`.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Shard {
    pub status: Status,
    pub rows: Rows,
    pub metadata: Metadata,
    /// Its map: the owner of the moving range.
    pub route: ShardId,
    pub last_piece: u8,
    pub outbox: Vec<IndexChange>,
    pub last_change: u8,
    /// The number of its lock on `ROW_A`, as a participant.
    pub lock: Option<u8>,
    pub last_lock: u8,
    /// It holds an in-memory lock on `ROW_A`, as a lead.
    pub is_leading: bool,
    pub has_open_decision: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Phase {
    Begin,
    Copy,
    /// Writes and prepares are held.
    Drain,
    /// Index and catalog changes are also held, and the last piece is in flight.
    Freeze,
    /// The split is committed.
    Activate,
    Cleanup,
    Done,
    /// A restart has abandoned the child.
    Erase,
}

/// The parent's progress. A restart loses `unsent` and `last_piece`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Split {
    pub phase: Phase,
    pub child: ShardId,
    pub unsent: Images,
    pub last_piece: u8,
}

/// The transaction that the third shard leads.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Transaction {
    None,
    Preparing { image: u8 },
    Committed(Decision),
}

/// The root's catalog push, as bit sets of shards.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Push {
    pub known: u8,
    pub confirmed: u8,
}

/// What a single database would contain. No step of the protocol depends on it.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Oracle {
    pub rows: Rows,
    /// The number of changes that have been produced for each index entry.
    pub index_changes: Rows,
    pub acknowledged_catalog: u8,
    pub is_token_used: bool,
    /// The third shard has applied its part of the transaction with the token.
    pub is_remote_applied: bool,
    pub violation: Option<Violation>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Violation {
    TwoOwners,
    /// The serving shard lacks a committed write, or has a deleted row.
    WrongRow,
    IndexOutOfOrder,
    IndexChangeLost,
    /// An index change from a shard that does not own the changed row.
    SpuriousIndexChange,
    TokenLost,
    /// A retry with the token succeeded before all participants had the transaction's writes.
    EarlyAcknowledgment,
    StaleCatalog,
    CannotFinish,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub struct State {
    pub shards: Table<Shard, { SHARDS as usize }>,
    pub split: Split,
    pub transaction: Transaction,
    pub push: Option<Push>,
    /// The image of the transaction that a client retries with one token until it is acknowledged.
    pub token_request: Option<u8>,
    pub network: Vec<Message>,
    pub operations_started: u8,

    pub oracle: Oracle,
}

impl State {
    /// The parent has `rows`, and has stored its intent to split.
    pub fn new(rows: &[Key]) -> Self {
        let mut state = Self {
            shards: Table::default(),
            split: Split {
                phase: Phase::Begin,
                child: FIRST_CHILD,
                unsent: Images::default(),
                last_piece: 0,
            },
            transaction: Transaction::None,
            push: None,
            token_request: None,
            network: Vec::new(),
            operations_started: 0,

            oracle: Oracle::default(),
        };
        state.shards[PARENT].status = Status::Active;
        state.shards[THIRD].status = Status::Active;
        for &row in rows {
            state.shards[PARENT].rows[row] = 1;
            state.oracle.rows[row] = 1;
        }
        state.send_owed_requests();
        state
    }

    /// The owner of `key` by the map of shard `id`.
    pub fn target(&self, id: ShardId, key: Key) -> ShardId {
        match key {
            KEPT_ENTRY => PARENT,
            REMOTE_ENTRY => THIRD,
            _ => self.shards[id].route,
        }
    }

    pub fn serves(&self, id: ShardId, key: Key) -> bool {
        self.shards[id].status == Status::Active && self.target(id, key) == id
    }

    pub fn is_waiting(&self, matches: impl Fn(&Message) -> bool) -> bool {
        let mut messages = self.network.iter();
        messages.any(|message| message.stage != Stage::Late && matches(message))
    }

    /// Sends a request, unless one of its kind to that shard is outstanding.
    pub fn send(&mut self, from: ShardId, to: ShardId, request: Request) {
        let channel = (from, to, discriminant(&request));
        if !self.is_waiting(|message| (message.from, message.to, discriminant(&message.request)) == channel) {
            self.network.push(Message {
                from,
                to,
                request,
                stage: Stage::Sent,
            });
        }
    }

    /// Sends the requests whose content cannot change. A later start would be the same as a slow delivery.
    pub fn send_owed_requests(&mut self) {
        match self.split.phase {
            Phase::Begin => self.send(PARENT, self.split.child, Request::Begin),
            Phase::Activate => self.send(PARENT, self.split.child, Request::Activate),
            Phase::Erase => self.send(PARENT, self.split.child, Request::Erase),
            Phase::Copy | Phase::Drain | Phase::Freeze | Phase::Cleanup | Phase::Done => {}
        }
        if let Transaction::Committed(decision) = self.transaction {
            self.send(THIRD, decision.participant, Request::Decide(decision));
        }
        let unconfirmed = self.push.map_or(0, |push| push.known & !push.confirmed);
        for id in 0..SHARDS {
            if unconfirmed & (1 << id) != 0 {
                self.send(THIRD, id, Request::Catalog(self.shards[THIRD].metadata.catalog));
            }
            if self.shards[id].lock.is_some() {
                self.send(id, THIRD, Request::Inquire);
            }
            if self.shards[id].has_open_decision {
                self.send(id, THIRD, Request::DecideRemote);
            }
        }
    }

    /// The ids for a new child. The model reuses an id that nothing refers to, which is equivalent to a new one.
    pub fn unused_children(&self) -> impl Iterator<Item = ShardId> {
        (FIRST_CHILD..SHARDS).filter(|&id| {
            self.shards[id].status == Status::Empty && self.network.iter().all(|message| message.to != id)
        })
    }

    /// Gives equivalent states one form: only the order of piece numbers matters, and that of messages does not.
    pub fn normalize(&mut self) {
        let mut used = 1_u32;
        self.for_each_piece_number(|number| used |= 1 << *number);
        self.for_each_piece_number(|number| *number = (used & ((1 << *number) - 1)).count_ones() as u8);
        self.network.sort_unstable();
    }

    fn for_each_piece_number(&mut self, mut visit: impl FnMut(&mut u8)) {
        visit(&mut self.split.last_piece);
        for shard in &mut self.shards.0 {
            visit(&mut shard.last_piece);
        }
        for message in &mut self.network {
            if let Request::Piece(piece) = &mut message.request {
                visit(&mut piece.number);
            }
        }
    }

    /// The first invariant that this state violates.
    pub fn violation(&self) -> Option<Violation> {
        let oracle = &self.oracle;
        if oracle.violation.is_some() {
            return oracle.violation;
        }
        for key in 0..KEYS {
            let mut owners = (0..SHARDS).filter(|&id| self.serves(id, key));
            let Some(owner) = owners.next() else { continue };
            let shard = &self.shards[owner];
            // A locked row may lag behind the lead's decision, but only until that decision reaches this lock.
            let is_pending = key == ROW_A
                && matches!(self.transaction, Transaction::Committed(decision) if shard.lock == Some(decision.lock));
            if owners.next().is_some() {
                return Some(Violation::TwoOwners);
            } else if shard.rows[key] != oracle.rows[key] && !is_pending {
                return Some(Violation::WrongRow);
            } else if key == ROW_A && oracle.is_token_used && !shard.metadata.has_token {
                return Some(Violation::TokenLost);
            } else if shard.metadata.catalog < oracle.acknowledged_catalog {
                return Some(Violation::StaleCatalog);
            }
        }
        let is_queued = |entry, value| {
            let mut changes = self.shards.0.iter().flat_map(|shard| &shard.outbox);
            changes.any(|change| (change.entry, change.value) == (entry, value))
        };
        let is_lost =
            |entry| (oracle.rows[entry]..oracle.index_changes[entry]).any(|value| !is_queued(entry, value + 1));
        (MOVING_ENTRY..KEYS).any(is_lost).then_some(Violation::IndexChangeLost)
    }
}
