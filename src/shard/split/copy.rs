//! Copies the upper range to a child, and hands it over.
//!
//! A scan and all later changes feed one set of unsent rows, which holds the current image of each. Pieces are taken from that set. A piece
//! whose reply is lost returns to it, so a later piece supersedes every earlier one that may still arrive.

use super::{Piece, local_tables};
use crate::cluster::paging;
use crate::replica::{Canary, is_in};
use crate::rows::TableSnapshot;
use crate::shard::fence::Hold;
use crate::shard::map::{HashRange, Route};
use crate::shard::message::{Fault, Reply};
use crate::shard::node::Node;
use crate::shard::retry::Backoff;
use crate::shard::rows::{self, RowId, RowImage};
use crate::shard::state::Section;
use crate::shard::transaction::tokens;
use crate::store::token::{StoredToken, is_live};
use crate::time::Span;
use crate::value::Item;
use crate::value::key::KeyRange;
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;
use std::rc::Rc;

const PIECE_BYTES: usize = 1 << 20;
const PIECE_TOKENS: usize = 4_096;
/// A split whose child is this far behind is abandoned.
const UNSENT_BYTES_MAX: usize = 16 << 20;
const UNSENT_TOKENS_MAX: usize = 16 * PIECE_TOKENS;
/// How long writes are held for locks and index changes to drain.
const DRAIN_TIMEOUT: Span = Span::from_ms(2_000);
/// How long they are held in all.
const HOLD_TIMEOUT: Span = Span::from_ms(2_900);
/// The least time that writes are served between two holds.
const HOLD_INTERVAL: Span = Span::from_ms(1_000);

/// The rows and tokens that the child has not acknowledged.
#[derive(Debug)]
pub struct Unsent {
    cut: u64,
    rows: BTreeMap<RowId, RowImage>,
    bytes: usize,
    has_overflowed: bool,
    /// The host may delay only one piece for each slice of the scan. Otherwise the copy might never catch up with the writes.
    pub(super) has_new_slice: bool,
    tokens: Vec<StoredToken>,
}

impl Unsent {
    /// Records a change.
    pub fn put(&mut self, row: RowId, item: Option<Item>) {
        if !is_in(Canary::SplitWithoutChanges) {
            self.insert(RowImage { row, item });
        }
    }

    fn insert(&mut self, image: RowImage) {
        self.has_overflowed |= self.bytes > UNSENT_BYTES_MAX;
        if image.row.hash() >= self.cut && !self.has_overflowed {
            self.bytes += image.size_bytes();
            self.bytes -= self
                .rows
                .insert(image.row.clone(), image)
                .map_or(0, |old| old.size_bytes());
        }
    }

    pub fn put_token(&mut self, token: StoredToken) {
        self.has_overflowed |= self.tokens.len() >= UNSENT_TOKENS_MAX;
        if token.hash.is_none_or(|hash| hash >= self.cut) && !self.has_overflowed {
            self.tokens.push(token);
        }
    }

    fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.tokens.is_empty()
    }

    fn fits_one_piece(&self) -> bool {
        self.bytes < PIECE_BYTES && self.tokens.len() <= PIECE_TOKENS
    }

    fn take_piece(&mut self) -> (Vec<RowImage>, Vec<StoredToken>) {
        let (mut images, rest) = (Vec::new(), self.bytes.saturating_sub(PIECE_BYTES));
        while self.bytes > rest
            && let Some((_, image)) = self.rows.pop_first()
        {
            self.bytes -= image.size_bytes();
            images.push(image);
        }
        (
            images,
            self.tokens.split_off(self.tokens.len().saturating_sub(PIECE_TOKENS)),
        )
    }

    fn put_back(&mut self, images: Vec<RowImage>, tokens: Vec<StoredToken>) {
        for image in images {
            if !self.rows.contains_key(&image.row) {
                self.insert(image);
            }
        }
        self.tokens.extend(tokens);
    }
}

/// The parent's side of one copy.
struct Sender<'a> {
    node: &'a Rc<Node>,
    child: Route,
    pieces: u64,
    backoff: Backoff,
}

impl Sender<'_> {
    /// Accesses the unsent rows.
    ///
    /// # Errors
    /// If the split has to be abandoned.
    fn unsent<T>(&self, access: impl FnOnce(&mut Unsent) -> T) -> Reply<T> {
        self.node.check_active()?;
        let mut splitter = self.node.splitter.borrow_mut();
        let unsent = splitter.unsent.as_mut().filter(|unsent| !unsent.has_overflowed);
        unsent.map(access).ok_or(Fault::Busy)
    }

    /// Sends one piece, and returns whether the child has stored it.
    async fn send_piece(&mut self) -> Reply<bool> {
        let (node, (images, tokens)) = (self.node, self.unsent(Unsent::take_piece)?);
        let values = {
            let state = node.state();
            let has_senders = node.fence.holds_all() && !is_in(Canary::SplitWithoutSenders);
            let senders = state.section(Section::Sender).filter(|_| has_senders);
            // Tokens are sent in any order, so an expired one could replace its reuse.
            let live = (tokens.iter())
                .filter(|token| is_live(token.committed_ms, node.now()) && !is_in(Canary::SplitWithoutTokens));
            (live.cloned().map(tokens::encode_token))
                .chain(senders.map(|(key, value)| (key.clone(), value.clone())))
                .map(|(key, value)| (ByteBuf::from(key), ByteBuf::from(value)))
                .collect()
        };
        self.pieces += 1;
        let piece = Piece {
            number: self.pieces,
            images: images.clone(),
            values,
        };
        match node.call(self.child.shard, piece).await {
            Ok(()) => Ok(true),
            Err(Fault::Gone) => Err(Fault::Gone),
            Err(_) => self.unsent(|unsent| unsent.put_back(images, tokens)).map(|()| false),
        }
    }

    /// Sends pieces until what is left fits in one.
    async fn catch_up(&mut self) -> Reply<()> {
        while !self.unsent(|unsent| unsent.fits_one_piece())? {
            match self.send_piece().await? {
                true => self.backoff = Backoff::default(),
                false => self.backoff.wait(self.node).await,
            }
        }
        Ok(())
    }

    async fn scan(&mut self) -> Reply<()> {
        let node = self.node;
        // Later tables are empty at first, so their changes are all their rows.
        for table in local_tables(node) {
            let mut range = HashRange::from(self.child.first).keys();
            while !range.is_empty() {
                let rows = node.wait(|| rows::scan(node, table, &mut range, PIECE_BYTES)).await;
                for row in rows.map_err(|_| Fault::Busy)? {
                    let (row, item) = (RowId::new(table, row.key()), Some(row.item().clone()));
                    self.unsent(|unsent| unsent.insert(RowImage { row, item }))?;
                }
                self.unsent(|unsent| unsent.has_new_slice = true)?;
                self.catch_up().await?;
            }
        }
        self.unsent(|unsent| unsent.has_new_slice = false)
    }

    async fn scan_tokens(&mut self) -> Reply<()> {
        let node = self.node;
        let trees = paging::tokens(&node.executor().cluster).trees(node.now());
        for tree in trees.into_iter().map(TableSnapshot::from) {
            let mut range = KeyRange::all();
            while !range.is_empty() {
                let rows = node.wait(|| rows::scan_snapshot(&tree, &mut range, PIECE_BYTES)).await;
                let rows = rows.map_err(|_| Fault::Busy)?;
                for token in rows.iter().filter_map(|row| StoredToken::read(row, node.now())) {
                    self.unsent(|unsent| unsent.put_token(token))?;
                }
                self.catch_up().await?;
            }
        }
        Ok(())
    }

    /// Holds the range and sends the rest. Returns whether the child has everything; the hold has not been released then.
    async fn finish(&mut self) -> Reply<bool> {
        let (node, cut) = (self.node, self.child.first);
        node.fence.hold.set(Hold::Writes(cut));
        node.spawn(limit_hold(Rc::clone(node)));
        // Decisions and index changes are still accepted, or two splits could wait for each other.
        let is_drained = || {
            (!node.transactions.borrow().has_any_from(cut) || is_in(Canary::SplitWithLocks))
                && (!node.outbox.borrow().has_any_from(cut) || is_in(Canary::SplitWithOutbox))
        };
        if !node.within(DRAIN_TIMEOUT, is_drained).await || node.fence.hold.get() == Hold::None {
            return Ok(false);
        }
        node.fence.hold.set(Hold::All(cut));
        while self.send_piece().await? && node.fence.holds_all() {
            if self.unsent(|unsent| unsent.is_empty())? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Releases the hold if the child is slow to reply.
async fn limit_hold(node: Rc<Node>) {
    if !node.within(HOLD_TIMEOUT, || node.fence.hold.get() == Hold::None).await {
        node.fence.hold.set(Hold::None);
    }
}

/// Returns the number of the last piece, once the child has the current state of its range. The caller must commit before it waits for anything.
pub async fn hand_over(node: &Rc<Node>, child: Route) -> Reply<u64> {
    let unsent = Unsent {
        cut: child.first,
        rows: BTreeMap::new(),
        bytes: 0,
        has_overflowed: false,
        has_new_slice: false,
        tokens: Vec::new(),
    };
    node.splitter.borrow_mut().unsent = Some(unsent);
    let mut sender = Sender {
        node,
        child,
        pieces: 0,
        backoff: Backoff::default(),
    };
    sender.scan_tokens().await?;
    sender.scan().await?;
    let mut backoff = Backoff::default();
    loop {
        sender.catch_up().await?;
        // A piece without a hold shortens the hold, and shows that the child is reachable.
        if sender.send_piece().await? {
            let is_complete = sender.finish().await;
            node.fence.hold.set(Hold::None);
            if is_complete? {
                return Ok(sender.pieces);
            }
            node.sleep(HOLD_INTERVAL).await;
        }
        backoff.wait(node).await;
    }
}
