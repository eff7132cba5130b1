//! The steps of the protocol, and the faults.
//!
//! A step is atomic and stored, because a message leaves a shard only once the shard's state is stored. A step returns
//! `None` if it is not enabled; a request that a shard holds stays in the network.

use crate::state::{
    ABSENT, Decision, FIRST_CHILD, Images, IndexChange, Key, MOVING_KEYS, Message, Metadata, PARENT, Phase, Piece,
    Push, ROW_A, Request, Response, SHARDS, Shard, ShardId, Stage, State, Status, THIRD, Transaction, Violation,
};
use crate::{Operation, Rule, Scenario};

#[derive(Clone, Copy, Debug)]
pub enum Action {
    /// The scenario's next operation starts on a shard.
    Operate(ShardId),
    StartDrain,
    /// The parent holds everything, and sends the last piece.
    Freeze,
    CleanUp,
    /// The parent sends a piece with one row, or with all unsent rows.
    SendPiece(Option<Key>),
    DrainTimeout,
    /// An inactive child learns from the parent that it is not the child of the current split. That response never
    /// becomes false, so a late one is the same as this action at a later time.
    Abandon(ShardId),
    SendIndexBatch {
        from: ShardId,
        to: ShardId,
    },

    RetryWithToken(ShardId),
    CommitAsLead(ShardId),
    /// The third shard learns of the child from unrelated traffic.
    LearnMap,
    Restart(ShardId),
    Message(usize, Event),
}

#[derive(Clone, Copy, Debug)]
pub enum Event {
    DeliverRequest,
    DeliverResponse,
    /// The sender sees a failure. A request that has not arrived may still do so.
    Timeout,
    Duplicate,
    /// The child crashes after it has stored this many rows of the piece.
    Crash(usize),
}

impl Action {
    /// Whether a fault-free run may rely on this action to finish.
    pub fn is_progress(self, state: &State) -> bool {
        match self {
            Self::Message(index, Event::DeliverRequest) => state.network[index].stage != Stage::Late,
            Self::Message(_, event) => matches!(event, Event::DeliverResponse),
            Self::DrainTimeout | Self::LearnMap | Self::Restart(_) => false,
            _ => true,
        }
    }
}

/// The faults that can happen in a state.
pub fn fault_actions(state: &State) -> Vec<Action> {
    let existing = (0..SHARDS).filter(|&id| state.shards[id].status != Status::Empty);
    let mut actions: Vec<_> = existing.map(Action::Restart).collect();
    for (index, message) in state.network.iter().enumerate() {
        let mut events = match message.stage {
            Stage::Sent => vec![Event::Timeout, Event::Duplicate],
            Stage::Responded(_) => vec![Event::Timeout],
            Stage::Late => vec![],
        };
        if let (Request::Piece(piece), Stage::Sent | Stage::Late) = (&message.request, message.stage) {
            events.extend((0..=piece.images.0.iter().flatten().count()).map(Event::Crash));
        }
        actions.extend(events.into_iter().map(|event| Action::Message(index, event)));
    }
    actions
}

pub struct Model {
    pub scenario: &'static Scenario,
    pub faults: u8,
    pub removed: Option<Rule>,
}

fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}

fn send_piece(state: &mut State, only: Option<Key>, metadata: Option<Metadata>) {
    let split = &mut state.split;
    let mut images = Images::default();
    for key in (0..MOVING_KEYS).filter(|&key| only.is_none_or(|only| only == key)) {
        images[key] = split.unsent[key].take();
    }
    split.last_piece += 1;
    let (child, number) = (split.child, split.last_piece);
    let piece = Piece {
        number,
        images,
        metadata,
    };
    state.send(PARENT, child, Request::Piece(piece));
}

fn enqueue_index_change(state: &mut State, id: ShardId, entry: Key) {
    state.oracle.index_changes[entry] += 1;
    let shard = &mut state.shards[id];
    shard.last_change += 1;
    shard.outbox.push(IndexChange {
        number: shard.last_change,
        entry,
        value: state.oracle.index_changes[entry],
    });
}

fn store_images(shard: &mut Shard, images: Images, limit: usize) {
    let present = (0..MOVING_KEYS).filter_map(|key| Some((key, images[key]?)));
    present.take(limit).for_each(|(key, image)| shard.rows[key] = image);
}

fn start_push(state: &mut State) {
    state.push = Some(Push {
        known: 1 << PARENT | 1 << state.shards[THIRD].route,
        confirmed: 0,
    });
}

impl Model {
    fn has(&self, rule: Rule) -> bool {
        self.removed != Some(rule)
    }

    /// The actions other than faults that may be enabled in a state.
    pub fn actions(&self, state: &State) -> Vec<Action> {
        let mut actions = Vec::with_capacity(16);
        let mut offer = |condition: bool, action| actions.extend(condition.then_some(action));
        let phase = state.split.phase;
        let has_piece_in_flight = state.is_waiting(|message| matches!(message.request, Request::Piece(_)));
        let is_between_pieces = phase == Phase::Copy && !has_piece_in_flight;
        offer(is_between_pieces, Action::StartDrain);
        offer(phase == Phase::Drain, Action::Freeze);
        offer(phase == Phase::Drain, Action::DrainTimeout);
        offer(phase == Phase::Cleanup, Action::CleanUp);
        let unsent = state.split.unsent.0.iter().flatten().count();
        offer(is_between_pieces && unsent > 0, Action::SendPiece(None));
        for key in (0..MOVING_KEYS).filter(|&key| state.split.unsent[key].is_some()) {
            offer(is_between_pieces && unsent > 1, Action::SendPiece(Some(key)));
        }
        offer(
            state.shards[THIRD].route != state.shards[PARENT].route,
            Action::LearnMap,
        );
        let has_operations = usize::from(state.operations_started) < self.scenario.operations.len();
        for id in 0..SHARDS {
            let shard = &state.shards[id];
            offer(
                shard.status == Status::Inactive && !self.is_wanted(state, id),
                Action::Abandon(id),
            );
            if shard.status != Status::Active {
                continue;
            }
            offer(has_operations, Action::Operate(id));
            for to in 0..SHARDS {
                let has_changes = shard.outbox.iter().any(|change| state.target(id, change.entry) == to);
                offer(has_changes, Action::SendIndexBatch { from: id, to });
            }
            offer(state.token_request.is_some(), Action::RetryWithToken(id));
            offer(shard.is_leading, Action::CommitAsLead(id));
        }
        for (index, message) in state.network.iter().enumerate() {
            let event = match message.stage {
                Stage::Sent | Stage::Late => Event::DeliverRequest,
                Stage::Responded(_) => Event::DeliverResponse,
            };
            offer(true, Action::Message(index, event));
        }
        actions
    }

    /// The state after `action`, if the action is enabled.
    pub fn apply(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        self.step(&mut state, action)?;
        state.send_owed_requests();
        state.normalize();
        Some(state)
    }

    /// The parent's response to an inactive child that asks whether it belongs to the current split.
    fn is_wanted(&self, state: &State, child: ShardId) -> bool {
        state.split.child == child
            && match state.split.phase {
                Phase::Begin | Phase::Copy | Phase::Drain | Phase::Freeze => true,
                Phase::Activate => self.has(Rule::KeepCommittedChild),
                Phase::Cleanup | Phase::Done | Phase::Erase => false,
            }
    }

    /// All work is done, the child serves, and no other shard has any of its rows.
    pub fn is_finished(&self, state: &State) -> bool {
        let is_settled = |id| {
            let shard = &state.shards[id];
            let is_idle = shard.outbox.is_empty() && shard.lock.is_none() && !shard.has_open_decision;
            is_idle && (id < FIRST_CHILD || id == state.split.child || shard.status == Status::Empty)
        };
        state.split.phase == Phase::Done
            && state.serves(state.split.child, ROW_A)
            && usize::from(state.operations_started) == self.scenario.operations.len()
            && state.transaction == Transaction::None
            && state.push.is_none()
            && state.token_request.is_none()
            && (0..SHARDS).all(is_settled)
    }

    fn step(&self, state: &mut State, action: Action) -> Option<()> {
        match action {
            Action::Operate(id) => self.operate(state, id)?,
            Action::SendPiece(key) => send_piece(state, key, None),
            Action::StartDrain => state.split.phase = Phase::Drain,
            Action::DrainTimeout => state.split.phase = Phase::Copy,
            Action::Freeze => self.freeze(state)?,
            Action::CleanUp => {
                (0..MOVING_KEYS).for_each(|key| state.shards[PARENT].rows[key] = ABSENT);
                if !self.has(Rule::CleanUpSilently) {
                    self.write(state, PARENT, ROW_A, ABSENT);
                }
                state.split.phase = Phase::Done;
            }
            Action::Abandon(id) => {
                require(self.has(Rule::OrphanErasesItself))?;
                state.shards[id] = Shard::default();
            }
            Action::SendIndexBatch { from, to } => {
                let mut batch = state.shards[from].outbox.clone();
                batch.retain(|change| state.target(from, change.entry) == to);

                if !self.has(Rule::BatchStartsAtOldestChange) {
                    batch.drain(..batch.len() - 1);
                }
                state.send(from, to, Request::Index(batch));
            }
            Action::RetryWithToken(id) => {
                require(self.may_write(state, id, ROW_A, Rule::HoldWrites) && !state.shards[id].has_open_decision)?;
                if !state.shards[id].metadata.has_token {
                    state.shards[id].is_leading = true;
                } else if state.oracle.is_remote_applied {
                    state.token_request = None;
                } else {
                    state.oracle.violation = Some(Violation::EarlyAcknowledgment);
                }
            }
            Action::CommitAsLead(id) => {
                let image = state.token_request?;
                self.write(state, id, ROW_A, image);
                let shard = &mut state.shards[id];
                (shard.is_leading, shard.has_open_decision, shard.metadata.has_token) = (false, true, true);
                (state.oracle.rows[ROW_A], state.oracle.is_token_used) = (image, true);
            }
            Action::LearnMap => state.shards[THIRD].route = state.shards[PARENT].route,
            Action::Restart(id) => self.restart(state, id)?,
            Action::Message(index, event) => self.transport(state, index, event)?,
        }
        Some(())
    }

    fn operate(&self, state: &mut State, id: ShardId) -> Option<()> {
        let operation = self.scenario.operations[usize::from(state.operations_started)];
        state.operations_started += 1;
        let fresh = state.operations_started + 1;
        let (key, image, hold) = match operation {
            Operation::Put(key) => (key, fresh, Rule::HoldWrites),
            Operation::Delete(key) => (key, ABSENT, Rule::HoldWrites),
            Operation::Expire(key) => (key, ABSENT, Rule::HoldExpiry),
            Operation::ChangeIndex { source, entry } => {
                return require(id == source).map(|()| enqueue_index_change(state, id, entry));
            }
            Operation::ChangeCatalog => {
                state.shards[THIRD].metadata.catalog += 1;
                return require(id == THIRD && state.push.is_none()).map(|()| start_push(state));
            }
            Operation::TransactFromThird => {
                require(id == THIRD)?;
                state.transaction = Transaction::Preparing { image: fresh };
                state.send(THIRD, state.target(THIRD, ROW_A), Request::Prepare);
                return Some(());
            }
            Operation::TransactWithToken => return require(id == THIRD).map(|()| state.token_request = Some(fresh)),
        };
        require(self.may_write(state, id, key, hold))?;
        self.write(state, id, key, image);
        state.oracle.rows[key] = image;
        Some(())
    }

    /// Whether shard `id` is in one of `phases`, in which `rule` makes it hold a request.
    fn holds(&self, state: &State, id: ShardId, rule: Rule, phases: &[Phase]) -> bool {
        id == PARENT && self.has(rule) && phases.contains(&state.split.phase)
    }

    fn may_write(&self, state: &State, id: ShardId, key: Key, hold: Rule) -> bool {
        let shard = &state.shards[id];
        let is_locked = key == ROW_A && (shard.lock.is_some() || shard.is_leading);
        state.serves(id, key) && !is_locked && !self.holds(state, id, hold, &[Phase::Drain, Phase::Freeze])
    }

    fn write(&self, state: &mut State, id: ShardId, key: Key, image: u8) {
        state.shards[id].rows[key] = image;
        let is_copying = id == PARENT && matches!(state.split.phase, Phase::Copy | Phase::Drain | Phase::Freeze);
        let rule = if image == ABSENT {
            Rule::CopyDeletions
        } else {
            Rule::CopyChanges
        };
        if is_copying && key < MOVING_KEYS && self.has(rule) {
            state.split.unsent[key] = Some(image);
        }
        if let (ROW_A, Some(entry)) = (key, self.scenario.index_entry) {
            if !state.serves(id, key) {
                state.oracle.violation = Some(Violation::SpuriousIndexChange);
            }
            enqueue_index_change(state, id, entry);
        }
    }

    fn freeze(&self, state: &mut State) -> Option<()> {
        let parent = &state.shards[PARENT];
        let is_from_moving_row = |change: &IndexChange| Some(change.entry) == self.scenario.index_entry;
        let obstacles = [
            (Rule::WaitForLocks, parent.lock.is_some()),
            (Rule::WaitForLeadLocks, parent.is_leading),
            (Rule::WaitForDecisions, parent.has_open_decision),
            (Rule::WaitForOutbox, parent.outbox.iter().any(is_from_moving_row)),
        ];
        require(!obstacles.iter().any(|&(rule, exists)| exists && self.has(rule)))?;
        let mut metadata = parent.metadata;
        match self.removed {
            Some(Rule::CopyTokens) => metadata.has_token = false,
            Some(Rule::CopySenderNumbers) => metadata.senders = Default::default(),
            Some(Rule::CopyCatalog) => metadata.catalog = 0,
            _ => {}
        }
        state.split.phase = Phase::Freeze;
        send_piece(state, None, Some(metadata));
        Some(())
    }

    fn restart(&self, state: &mut State, id: ShardId) -> Option<()> {
        state.shards[id].is_leading = false;
        state.network.retain_mut(|message| {
            message.from != id || !matches!(std::mem::replace(&mut message.stage, Stage::Late), Stage::Responded(_))
        });
        if id == THIRD {
            state.shards[THIRD].route = PARENT;
            if let Transaction::Preparing { .. } = state.transaction {
                state.transaction = Transaction::None;
            }
            if state.push.is_some() {
                start_push(state);
            }
        } else if id == PARENT {
            let has_spare_child = state.unused_children().any(|child| child != state.split.child);
            let split = &mut state.split;
            match split.phase {
                Phase::Activate if !self.has(Rule::ResumeActivate) => split.phase = Phase::Cleanup,
                Phase::Activate if !self.has(Rule::StoreCommitBeforeActivate) => {
                    (split.phase, state.shards[PARENT].route) = (Phase::Erase, PARENT);
                }
                Phase::Begin | Phase::Copy | Phase::Drain | Phase::Freeze => {
                    require(has_spare_child)?;
                    (split.phase, split.unsent, split.last_piece) = (Phase::Erase, Images::default(), 0);
                }
                Phase::Activate | Phase::Cleanup | Phase::Done | Phase::Erase => {}
            }
        }
        Some(())
    }

    fn transport(&self, state: &mut State, index: usize, event: Event) -> Option<()> {
        let message = state.network.swap_remove(index);
        let at_stage = |stage| Message {
            stage,
            ..message.clone()
        };
        let response = match (event, message.stage, &message.request) {
            (Event::DeliverRequest, ..) => self.handle_request(state, &message)?,
            (Event::Crash(rows), _, Request::Piece(piece)) => {
                let child = &mut state.shards[message.to];
                require(child.status == Status::Inactive && piece.number > child.last_piece)?;
                store_images(child, piece.images, rows);
                if !self.has(Rule::StorePieceNumberLast) {
                    child.last_piece = piece.number;
                }
                Response::Failed
            }
            (Event::DeliverResponse, Stage::Responded(response), _) => {
                return self.handle_response(state, &message, response);
            }
            (Event::Timeout, stage, _) => {
                state
                    .network
                    .extend((stage == Stage::Sent).then(|| at_stage(Stage::Late)));
                return self.handle_response(state, &message, Response::Failed);
            }
            (Event::Duplicate, ..) => {
                state.network.extend([at_stage(Stage::Sent), at_stage(Stage::Late)]);
                return Some(());
            }
            (Event::Crash(_) | Event::DeliverResponse, ..) => return None,
        };
        if message.stage == Stage::Sent {
            state.network.push(at_stage(Stage::Responded(response)));
        }
        Some(())
    }

    fn handle_request(&self, state: &mut State, message: &Message) -> Option<Response> {
        let id = message.to;
        let shard = &mut state.shards[id];
        match &message.request {
            Request::Begin if shard.status == Status::Empty || !self.has(Rule::IgnoreRepeatedBegin) => {
                *shard = Shard::default();
                shard.route = id;
                shard.status = if self.has(Rule::ServeOnlyAfterActivate) {
                    Status::Inactive
                } else {
                    Status::Active
                };
            }
            Request::Begin => {}
            Request::Erase => *shard = Shard::default(),
            Request::Piece(_) | Request::Activate if shard.status == Status::Empty => return Some(Response::Failed),
            Request::Piece(piece) if piece.number > shard.last_piece || !self.has(Rule::SkipOldPieces) => {
                store_images(shard, piece.images, usize::MAX);
                shard.metadata = piece.metadata.unwrap_or(shard.metadata);
                shard.last_piece = piece.number;
            }
            Request::Piece(_) => {}
            Request::Activate => shard.status = Status::Active,
            _ if shard.status != Status::Active => return None,
            Request::Index(batch) => return self.apply_index_batch(state, message, batch),
            &Request::Catalog(version) => {
                shard.metadata.catalog = shard.metadata.catalog.max(version);
                let neighbour = if self.has(Rule::NameNeighbour) { shard.route } else { id };
                require(!self.holds(state, id, Rule::HoldCatalog, &[Phase::Freeze]))?;
                return Some(Response::CatalogStored { neighbour });
            }
            Request::Prepare => {
                if !state.serves(id, ROW_A)
                    || self.holds(state, id, Rule::RejectPrepares, &[Phase::Drain, Phase::Freeze])
                {
                    return Some(Response::Failed);
                }
                let shard = &mut state.shards[id];
                shard.last_lock += u8::from(shard.lock.is_none() && self.has(Rule::NumberLocks));
                shard.lock = Some(shard.last_lock);
                return Some(Response::Prepared { lock: shard.last_lock });
            }
            &Request::Decide(decision) => self.decide(state, id, Some(decision))?,
            Request::Inquire => {
                if let Transaction::Committed(decision) = state.transaction {
                    return Some(Response::Outcome(Some(decision)));
                }
                if self.has(Rule::InquiryCancelsAttempt) {
                    state.transaction = Transaction::None;
                }
                return Some(Response::Outcome(None));
            }
            Request::DecideRemote => state.oracle.is_remote_applied = true,
        }
        Some(Response::Done)
    }

    fn apply_index_batch(&self, state: &mut State, message: &Message, batch: &[IndexChange]) -> Option<Response> {
        let id = message.to;
        require(!self.holds(state, id, Rule::HoldIndexChanges, &[Phase::Freeze]))?;
        require(self.has(Rule::AcceptIndexChangesInDrain) || id != PARENT || state.split.phase != Phase::Drain)?;
        let highest = state.shards[id].metadata.senders[message.from];
        let is_new = |change: &&IndexChange| change.number > highest || !self.has(Rule::SkipKnownChanges);
        let is_rejected = batch.iter().any(|change| {
            !state.serves(id, change.entry) && (is_new(&change) || self.has(Rule::CheckKeysBeforeSkipping))
        });
        if is_rejected && self.has(Rule::RejectForeignKeys) {
            return Some(Response::Redirect(state.shards[id].route));
        }
        for change in batch.iter().filter(is_new) {
            if change.value != state.oracle.rows[change.entry] + 1 {
                state.oracle.violation = Some(Violation::IndexOutOfOrder);
            }
            state.oracle.rows[change.entry] = change.value;
            state.shards[id].metadata.senders[message.from] = change.number;
            self.write(state, id, change.entry, change.value);
        }
        Some(Response::Done)
    }

    fn decide(&self, state: &mut State, id: ShardId, decision: Option<Decision>) -> Option<()> {
        require(self.has(Rule::AcceptDecideInDrain) || id != PARENT || state.split.phase != Phase::Drain)?;
        let lock = state.shards[id].lock.take();
        if let Some(decision) = decision.filter(|decision| Some(decision.lock) == lock) {
            self.write(state, id, ROW_A, decision.image);
        }
        Some(())
    }

    fn handle_response(&self, state: &mut State, message: &Message, response: Response) -> Option<()> {
        let split = &mut state.split;
        match (&message.request, response) {
            (Request::Begin, Response::Done) => {
                let rows = state.shards[PARENT].rows;
                (0..MOVING_KEYS).for_each(|key| split.unsent[key] = Some(rows[key]).filter(|&image| image != ABSENT));
                split.phase = Phase::Copy;
            }
            (Request::Piece(piece), _) => self.finish_piece(state, piece, response == Response::Done),
            (Request::Activate, _) if response == Response::Done || !self.has(Rule::RetryActivate) => {
                split.phase = Phase::Cleanup;
            }
            (Request::Erase, Response::Done) => {
                split.phase = Phase::Begin;
                if self.has(Rule::NewChildAfterRestart) {
                    let child = state.unused_children().next()?;
                    state.split.child = child;
                }
            }
            (Request::Index(batch), Response::Done) => {
                state.shards[message.from]
                    .outbox
                    .retain(|change| !batch.contains(change));
            }
            (Request::Index(_), Response::Redirect(owner)) => state.shards[message.from].route = owner,
            (&Request::Catalog(version), Response::CatalogStored { neighbour }) => {
                let push = state.push.as_mut()?;
                push.known |= 1 << neighbour;
                push.confirmed |= 1 << message.to;
                if push.known == push.confirmed {
                    (state.push, state.oracle.acknowledged_catalog) = (None, version);
                }
            }
            (Request::Prepare, _) => {
                let attempt = std::mem::replace(&mut state.transaction, Transaction::None);
                if let (Transaction::Preparing { image }, Response::Prepared { lock }) = (attempt, response) {
                    state.transaction = Transaction::Committed(Decision {
                        participant: message.to,
                        lock,
                        image,
                    });
                    state.oracle.rows[ROW_A] = image;
                }
            }
            (Request::Decide(_), Response::Done) => state.transaction = Transaction::None,
            (Request::Inquire, Response::Outcome(decision)) => self.decide(state, message.from, decision)?,
            (Request::DecideRemote, Response::Done) => state.shards[message.from].has_open_decision = false,
            // The sender's state is unchanged, so it retries.
            _ => {}
        }
        Some(())
    }

    fn finish_piece(&self, state: &mut State, piece: &Piece, is_acknowledged: bool) {
        let split = &mut state.split;
        if split.phase == Phase::Freeze && (is_acknowledged || !self.has(Rule::CommitAfterLastPiece)) {
            (split.phase, split.last_piece) = (Phase::Activate, 0);
            state.shards[PARENT].route = split.child;
        } else if !is_acknowledged {
            split.phase = Phase::Copy;
            split.last_piece -= u8::from(!self.has(Rule::RenumberFailedPiece));
            for key in 0..MOVING_KEYS {
                let (failed, newer) = (piece.images[key], split.unsent[key]);
                split.unsent[key] = match self.removed {
                    Some(Rule::ResendFailedPiece) => newer,
                    Some(Rule::KeepNewerImages) => failed.or(newer),
                    _ => newer.or(failed),
                };
            }
        }
    }
}
