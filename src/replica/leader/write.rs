//! Writes: decides what each comes to, against the newest appended image of its row.

use super::Leader;
use super::answer::{Waiting, collection};
use crate::btree::RowHint;
use crate::canary::{Canary, is_in};
use crate::error::Error;
use crate::replica::core::Core;
use crate::replica::log::{Change, Entry, RowChange};
use crate::replica::sessions::Known;
use crate::replica::state::local_changes;
use crate::replica::{ActorId, Ballot, Entries, Event, LOG_ENTRIES_MAX, Origin, Outbox, Part, Reply, RequestId, Row};
use crate::request::plan::{self, Action, Fence, Write, Written};
use crate::runs::Unread;
use std::rc::Rc;

/// What a write came to.
pub(super) enum Outcome {
    /// It changes a row.
    Change(RowChange, Box<Written>),
    /// It finds nothing to change: a delete of nothing.
    Nothing(Box<Written>),
}

impl Leader {
    /// Decides a write and appends what it comes to.
    pub(super) fn write(
        &mut self,
        core: &mut Core,
        from: ActorId,
        request: RequestId,
        part: Part,
        write: &Write,
        out: &mut impl Outbox,
    ) -> Option<Rc<Entry>> {
        let origin = Origin { request, part };
        let is_routed = from == ActorId::Router;
        if is_routed && self.has_heritage && self.was_known(core, from, origin, write, out) {
            return None;
        }
        if core.log.len() >= LOG_ENTRIES_MAX {
            let error = Error::ThrottlingException { reasons: Vec::new() };
            out.reply(from, Reply::failed(request, part, core.promised, error));
            return None;
        }
        if self.held.holds(write.key.bytes.as_bytes()) {
            let error = Error::TransactionConflictException;
            self.refuse(core, from, origin, error, out);
            return None;
        }
        if write
            .action
            .fence()
            .is_some_and(|fence| self.is_overtaken(core, write, fence, out))
        {
            self.refuse(
                core,
                from,
                origin,
                Error::ConditionalCheckFailedException { item: None },
                out,
            );
            return None;
        }
        let collections = collection(part, write);
        match self.decide(core, write, out.collection_bytes_max()) {
            Ok(Outcome::Change(change, written)) => {
                // Where an answer takes no time, nothing is ever sent again.
                let may_come_again = is_routed && (out.is_slow() || core.is_watched());
                let entry = self.append(core, may_come_again.then_some(origin), Change::Row(change));
                self.waiting.push_back(Waiting {
                    sequence: entry.sequence,
                    to: from,
                    answer: Reply::Wrote {
                        request,
                        part,
                        ballot: entry.ballot,
                        written,
                    },
                    is_read: false,
                    collections,
                });
                Some(entry)
            }
            Ok(Outcome::Nothing(written)) => {
                let answer = Reply::Wrote {
                    request,
                    part,
                    ballot: core.promised,
                    written,
                };
                self.answer(core, from, answer, collections, out);
                None
            }
            Err(error) => {
                self.refuse(core, from, origin, error, out);
                None
            }
        }
    }

    /// Decides a write and commits what it comes to. None if others have a part in it, or if its row is not in memory.
    pub(in crate::replica) fn write_at_once(
        &mut self,
        core: &mut Core,
        ballot: Ballot,
        write: &Write,
        out: &mut impl Outbox,
    ) -> Option<Result<Box<Written>, Error>> {
        let is_settled = core.applied == core.log.last() && self.untold.is_none() && !self.has_heritage;
        if !self.commits_alone(core) || !is_settled || ballot != self.serves || !self.may_read(out) {
            return None;
        }
        if write.action.fence().is_some_and(|fence| !out.holds(fence, write)) {
            return None;
        }
        if self.held.holds(write.key.bytes.as_bytes()) {
            return Some(Err(Error::TransactionConflictException));
        }
        core.state.probe_limit(write, out.collection_bytes_max()).ok()?;
        let found = self.newest_row(core, write).ok()?;
        Some(
            decide(core, write, found, out.collection_bytes_max()).map(|outcome| match outcome {
                Outcome::Change(change, written) => {
                    out.committed(core.partition, &self.append(core, None, Change::Row(change)));
                    self.commit_alone(core);
                    written
                }
                Outcome::Nothing(written) => written,
            }),
        )
    }

    /// Appends a change that was decided elsewhere. `None` if an earlier entry is not applied yet.
    pub(in crate::replica) fn replay(
        &mut self,
        core: &mut Core,
        change: RowChange,
        out: &mut impl Outbox,
    ) -> Option<()> {
        (core.applied == core.log.last() && core.state.split.is_none()).then(|| {
            let entry = self.append(core, None, Change::Row(change));
            self.replicate(core, Entries::from(vec![entry]), out);
        })
    }

    /// Whether the row of a replicated write has changed since that began, or is about to.
    #[inline(never)]
    fn is_overtaken(&self, core: &Core, write: &Write, fence: Fence, out: &impl Outbox) -> bool {
        let key = write.key.bytes.as_bytes();
        let mut uncommitted = core.log.behind(core.applied).flat_map(|entry| entry.change.rows());
        !out.holds(fence, write)
            || self.newest.get(key).is_some() && uncommitted.any(|change| change.key() == key && change.has_effect())
    }

    fn refuse(&mut self, core: &Core, from: ActorId, origin: Origin, error: Error, out: &mut impl Outbox) {
        let refusal = Reply::failed(origin.request, origin.part, core.promised, error);
        self.answer(core, from, refusal, Vec::new(), out);
    }

    /// Answers a write that an earlier leader had taken in, if it has left an entry: as that leader would have, on the row as it was then.
    /// So a condition is never judged against the write's own effect.
    #[cold]
    #[inline(never)]
    fn was_known(&mut self, core: &Core, from: ActorId, origin: Origin, write: &Write, out: &mut impl Outbox) -> bool {
        let mut tail = core.log.behind(core.applied);
        let known = match tail.find(|entry| entry.origin == Some(origin)) {
            Some(entry) => Known::Entry(Rc::clone(entry)),
            None => core.state.sessions.find(origin),
        };
        let entry = match known {
            _ if is_in(Canary::NoSessions) => return false,
            Known::Unknown => return false,
            Known::Over => return true,
            Known::Entry(entry) => entry,
        };
        let sequence = entry.sequence;
        out.trace(Event::Recognised { sequence });
        let Origin { request, part } = origin;
        let [change] = entry.change.rows() else {
            unreachable!("a write of the router's is one row");
        };
        let before = change.before.as_ref().map(Row::item);
        let answer = match plan::evaluate(write, before) {
            Ok(evaluated) => Reply::Wrote {
                request,
                part,
                ballot: core.promised,
                written: Box::new(Written {
                    before: before.cloned(),
                    after: evaluated.after,
                    updated: evaluated.updated,
                    collection_bytes: None,
                }),
            },
            Err(error) => Reply::failed(request, part, core.promised, error),
        };
        self.answer(core, from, answer, collection(part, write), out);
        true
    }

    /// What a write comes to, on the newest appended state.
    pub(super) fn decide(&self, core: &Core, write: &Write, collection_bytes_max: u64) -> Result<Outcome, Error> {
        let found = self
            .newest_row(core, write)
            .map_err(|_| Error::unreadable(&write.table.name))?;
        decide(core, write, found, collection_bytes_max)
    }

    #[inline]
    fn newest_row(&self, core: &Core, write: &Write) -> Result<Found, Unread> {
        let key = write.key.bytes.as_bytes();
        match self.newest.get(key) {
            Some(change) => Ok((change.after.clone(), None)),
            None => core.state.rows.find(key),
        }
    }
}

/// The row that a write replaces, and its place in the tree.
type Found = (Option<Row>, Option<RowHint>);

fn decide(core: &Core, write: &Write, (before, place): Found, collection_bytes_max: u64) -> Result<Outcome, Error> {
    let author = write.action.author();
    let evaluated = plan::evaluate(write, before.as_ref().map(Row::item))?;
    if let Some(closed) = &write.closed
        && let Some(refusal) = closed.refusal(write, before.as_ref().map(Row::item), evaluated.after.as_ref())
    {
        return Err(refusal);
    }
    let written = Box::new(Written {
        before: before.as_ref().map(|row| row.item().clone()),
        after: evaluated.after.clone(),
        updated: evaluated.updated,
        collection_bytes: None,
    });
    let after = evaluated
        .after
        .map(|item| Row::stored(&write.table, write.key.bytes.as_bytes(), item));
    if matches!(write.action, Action::Check) || (before.is_none() && after.is_none()) {
        return Ok(Outcome::Nothing(written));
    }
    check_collection(core, write, before.as_ref(), after.as_ref(), collection_bytes_max)?;
    let locals = local_changes(&write.table, before.as_ref(), after.as_ref());
    let change = RowChange {
        before,
        after,
        place,
        locals,
        author,
        is_replicated: write.action.fence().is_some(),
    };
    Ok(Outcome::Change(change, written))
}

/// Refuses to let an item collection grow beyond its limit. Only tables with local indexes have one: the collection lies in one partition there.
fn check_collection(
    core: &Core,
    write: &Write,
    before: Option<&Row>,
    after: Option<&Row>,
    bytes_max: u64,
) -> Result<(), Error> {
    if write.table.local_indexes.is_empty() {
        return Ok(());
    }
    let bytes = |row: Option<&Row>| row.map_or(0, Row::size_bytes) as u64;
    let growth = bytes(after).saturating_sub(bytes(before));
    match write.table.collection(&write.key.bytes) {
        Some(range) if growth > 0 && core.state.collection_bytes(&range, bytes_max) + growth > bytes_max => {
            Err(Error::ItemCollectionSizeLimitExceededException)
        }
        Some(_) | None => Ok(()),
    }
}
