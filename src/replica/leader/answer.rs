//! Answers to writes. Each is given when everything that its decision was based on is committed, with the sizes of item
//! collections at that time.

use super::Leader;
use crate::error::Error;
use crate::replica::core::Core;
use crate::replica::transaction::Collections;
use crate::replica::{ActorId, Outbox, Part, Reply, SequenceNumber};
use crate::request::plan::Write;
use crate::value::key::KeyRange;

/// An answer that waits for an entry to be committed.
#[derive(Clone, Debug)]
pub(super) struct Waiting {
    pub sequence: SequenceNumber,
    pub to: ActorId,
    pub answer: Reply,
    /// True if it changes nothing: then it also needs a lease.
    pub is_read: bool,
    /// The item collections whose sizes belong in the answer.
    pub collections: Collections,
}

impl Leader {
    /// Answers what appended nothing: now, or when everything it was decided on is committed.
    pub(super) fn answer(
        &mut self,
        core: &Core,
        to: ActorId,
        mut answer: Reply,
        collections: Collections,
        out: &mut impl Outbox,
    ) {
        let is_settled = core.applied == core.log.last();
        if is_settled && self.may_read(out) {
            measure_collections(core, &mut answer, &collections, out.collection_bytes_max());
            out.reply(to, answer);
            return;
        }
        let waiting = Waiting {
            sequence: core.log.last(),
            to,
            answer,
            is_read: true,
            collections,
        };
        if is_settled {
            self.unleased.push(waiting);
        } else {
            self.waiting.push_back(waiting);
        }
    }

    /// Answers what waited for what has been applied.
    pub(super) fn answer_waiting(&mut self, core: &Core, out: &mut impl Outbox) {
        while let Some(next) = self.waiting.front()
            && next.sequence <= core.applied
            && let Some(next) = self.waiting.pop_front()
        {
            if next.is_read && !self.may_read(out) {
                self.unleased.push(next);
            } else {
                give(core, next, out);
            }
        }
    }

    /// Answers what waited for the lease.
    pub(super) fn answer_unleased(&mut self, core: &Core, out: &mut impl Outbox) {
        if self.may_read(out) {
            for next in std::mem::take(&mut self.unleased) {
                give(core, next, out);
            }
        }
    }

    /// Gives up what has not been answered, because the partition is dropped: who waits for it is told so, with `error`.
    #[inline(never)]
    pub(in crate::replica) fn abandon(self, error: &Error, out: &mut impl Outbox) {
        for waiting in self.waiting.into_iter().chain(self.unleased) {
            match waiting.answer {
                Reply::Wrote {
                    request, part, ballot, ..
                }
                | Reply::Failed {
                    request, part, ballot, ..
                } => {
                    out.reply(waiting.to, Reply::failed(request, part, ballot, error.clone()));
                }
                Reply::Prepared {
                    transaction, partition, ..
                } => {
                    out.reply(waiting.to, Reply::unprepared(transaction, partition, error.clone()));
                }
                // What is decided elsewhere is decided here too, or there is nothing left to decide.
                Reply::Decided {
                    transaction, partition, ..
                } => {
                    let collections = Box::default();
                    let decided = Reply::Decided {
                        transaction,
                        partition,
                        collections,
                    };
                    out.reply(waiting.to, decided);
                }
                // A propagator sends again until it is answered.
                Reply::IndexWritten { .. } => {}
                Reply::Walked { .. }
                | Reply::Measured { .. }
                | Reply::Looked { .. }
                | Reply::NotServed(_)
                | Reply::ToAdmin(_)
                | Reply::Feed(_) => unreachable!("only answers to writes wait"),
            }
        }
    }
}

/// The item collection that a write belongs to, on tables that report its size.
pub(super) fn collection(part: Part, write: &Write) -> Collections {
    if write.table.local_indexes.is_empty() {
        return Vec::new();
    }
    let range = write.table.collection(&write.key.bytes);
    range.map(|range| (part, range)).into_iter().collect()
}

fn give(core: &Core, mut waiting: Waiting, out: &mut impl Outbox) {
    measure_collections(
        core,
        &mut waiting.answer,
        &waiting.collections,
        out.collection_bytes_max(),
    );
    out.reply(waiting.to, waiting.answer);
}

fn measure_collections(core: &Core, answer: &mut Reply, ranges: &[(Part, KeyRange)], bytes_max: u64) {
    match (answer, ranges) {
        (_, []) => {}
        (Reply::Wrote { written, .. }, [(_, range), ..]) => {
            written.collection_bytes = Some(core.state.collection_bytes(range, bytes_max));
        }
        (Reply::Decided { collections, .. }, ranges) => {
            let measure = |(part, range): &(Part, KeyRange)| (*part, core.state.collection_bytes(range, bytes_max));
            *collections = ranges.iter().map(measure).collect();
        }
        _ => unreachable!("no other answer has collections"),
    }
}
