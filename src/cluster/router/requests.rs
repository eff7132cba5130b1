//! The requests without an answer, and the parts of its answer that each has so far.
//!
//! A request is named by its place in a list and by how often the place was used before. So a late answer to a failed request
//! finds nothing, even if another request has taken the place.

use super::Ticket;
use crate::cluster::message::{ActorId, Ballot, RequestId};
use crate::cluster::topology::Route;
use crate::error::Error;
use crate::limits;
use crate::replica::Part;
use crate::request::plan::{Walk, Write, Written};
use crate::time::Time;
use crate::value::Item;
use crate::value::key::PartitionHash;
use std::rc::Rc;

/// The requests that have not been answered.
#[derive(Clone, Debug, Default)]
pub(super) struct Requests {
    slots: Vec<Slot>,
    /// Places that nobody uses.
    free: Vec<u32>,
}

/// A place for a request.
#[derive(Clone, Debug)]
struct Slot {
    generation: u32,
    pending: Option<Pending>,
}

/// A request that has not been answered.
#[derive(Clone, Debug)]
pub(super) struct Pending {
    pub(super) ticket: Ticket,
    /// When it came.
    pub(super) since: Time,
    pub(super) gathered: Gathered,
}

/// What has been answered of a request.
#[derive(Clone, Debug)]
pub(super) enum Gathered {
    /// One read, answered whole.
    Got,
    /// Items that are there.
    BatchGot(Box<Parts<Item>>),
    /// One write, answered whole.
    Wrote(InFlight<Rc<Write>>),
    /// What came of writes, and what was asked of each partition.
    BatchWrote(Box<Parts<Result<Box<Written>, Error>>>, Vec<InFlight<Rc<Batch>>>),
    /// A page.
    Walk(Box<Visiting>),
    /// An operation on a shard, answered whole.
    Shard,
    /// A table operation, answered whole.
    Control,
    /// A transaction, answered whole.
    Transaction,
}

impl Gathered {
    /// True if a part of the request is to be answered by that leader, under that ballot. Only writes are asked of another when one is lost:
    /// everything else is answered once.
    #[inline]
    pub(super) fn awaits(&self, part: Part, by: (ActorId, Ballot)) -> bool {
        match self {
            Gathered::Wrote(asked) => asked.is_of(by),
            Gathered::BatchWrote(_, asked) => {
                let mut asked = asked.iter().filter(|asked| asked.is_of(by));
                asked.any(|asked| has_part(&asked.writes, part))
            }
            Gathered::Got
            | Gathered::BatchGot(_)
            | Gathered::Walk(_)
            | Gathered::Shard
            | Gathered::Control
            | Gathered::Transaction => true,
        }
    }
}

/// Writes for one partition, each with its part of the request, in the order of the parts.
pub(super) type Batch = Vec<(Part, Write)>;

/// True if a part of the request is among some writes.
pub(super) fn has_part(writes: &Batch, part: Part) -> bool {
    writes.binary_search_by_key(&part, |(part, _)| *part).is_ok()
}

/// Writes, kept until they are answered: their leader may die with them.
#[derive(Clone, Debug)]
pub(super) struct InFlight<W> {
    /// Who was asked last.
    pub(super) route: Route,
    pub(super) writes: W,
    /// True while they are here, because that replica has given them back.
    pub(super) is_back: bool,
    /// True if an earlier leader may have taken them in.
    pub(super) was_taken: bool,
}

impl<W> InFlight<W> {
    /// Writes that are sent for the first time.
    pub(super) fn new(route: Route, writes: W) -> Self {
        InFlight {
            route,
            writes,
            is_back: false,
            was_taken: false,
        }
    }
    /// True if that leader was asked last, under that ballot.
    pub(super) fn is_of(&self, (leader, ballot): (ActorId, Ballot)) -> bool {
        leader == ActorId::Replica(self.route.leader) && ballot == self.route.ballot
    }
    /// They are sent to another leader, or again to the same.
    pub(super) fn send(&mut self, route: Route) {
        self.was_taken |= !self.is_back;
        self.is_back = false;
        self.route = route;
    }
    /// True if they may have happened, or may yet.
    pub(super) fn may_happen(&self) -> bool {
        self.was_taken || !self.is_back
    }
}

/// Where a page is on its way.
#[derive(Clone, Debug)]
pub(super) struct Visiting {
    pub(super) walk: Rc<Walk>,
    /// The first and the last hash that are still to visit, those of the present visit included.
    pub(super) left: (PartitionHash, PartitionHash),
    /// Where the partition that is visited ends, in the direction of the walk.
    pub(super) end: PartitionHash,
    /// The walks behind this one, last first.
    pub(super) further: Vec<Walk>,
}

/// The answers to a request of many parts, by part.
#[derive(Clone, Debug)]
pub(super) struct Parts<T> {
    answers: Vec<Option<T>>,
    /// A bit for each part that is answered.
    answered: u128,
}

/// A request of more parts is refused before it comes here.
const _: () = assert!(limits::BATCH_GET_KEYS_MAX <= 128 && limits::BATCH_WRITE_REQUESTS_MAX <= 128);

impl<T: Clone> Parts<T> {
    /// So many parts, none of them answered.
    pub(super) fn missing(count: usize) -> Self {
        assert!(count <= 128, "a batch has no more parts");
        Parts {
            answers: vec![None; count],
            answered: 0,
        }
    }

    /// Takes in the answer to a part, which may be that there is nothing. One that comes twice changes nothing. True if no part is missing
    /// any more.
    pub(super) fn take_in(&mut self, part: Part, answer: Option<T>) -> bool {
        if self.has(part) {
            return false;
        }
        if let Some(place) = self.answers.get_mut(part as usize) {
            *place = answer;
        }
        self.answered |= 1 << part;
        self.answered.count_ones() as usize == self.answers.len()
    }

    /// True if a part is answered.
    pub(super) fn has(&self, part: Part) -> bool {
        self.answered >> part & 1 == 1
    }

    /// Number of parts.
    pub(super) fn len(&self) -> usize {
        self.answers.len()
    }

    /// True if nothing is answered.
    pub(super) fn are_empty(&self) -> bool {
        self.answered == 0
    }

    /// The answers, in the order of the parts.
    pub(super) fn into_answers(self) -> Vec<Option<T>> {
        self.answers
    }
}

impl Requests {
    /// Number of requests.
    pub(super) fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Gives a request a place until it is closed.
    pub(super) fn open(&mut self, ticket: Ticket, since: Time, gathered: Gathered) -> RequestId {
        let pending = Some(Pending {
            ticket,
            since,
            gathered,
        });
        if let Some(slot) = self.free.pop()
            && let Some(place) = self.slots.get_mut(slot as usize)
        {
            place.pending = pending;
            return RequestId {
                slot,
                generation: place.generation,
            };
        }
        let slot = self.slots.len() as u32;
        self.slots.push(Slot { generation: 0, pending });
        RequestId { slot, generation: 0 }
    }

    /// What a request has gathered; `None` if it has been closed.
    pub(super) fn gathered(&mut self, request: RequestId) -> Option<&mut Gathered> {
        let slot = self.slots.get_mut(request.slot as usize)?;
        // An answer to a request that has failed meanwhile: somebody else may use its place now.
        if slot.generation != request.generation {
            return None;
        }
        Some(&mut slot.pending.as_mut()?.gathered)
    }

    /// Takes a request out; `None` if that has been done.
    pub(super) fn close(&mut self, request: RequestId) -> Option<Pending> {
        let slot = self.slots.get_mut(request.slot as usize)?;
        if slot.generation != request.generation {
            return None;
        }
        let pending = slot.pending.take()?;
        slot.generation = slot.generation.wrapping_add(1);
        self.free.push(request.slot);
        Some(pending)
    }

    /// The partition's hash that a page visits now; `None` if its request has been closed.
    pub(super) fn visited(&self, request: RequestId) -> Option<PartitionHash> {
        let slot = self.slots.get(request.slot as usize)?;
        let pending = slot
            .pending
            .as_ref()
            .filter(|_| slot.generation == request.generation)?;
        let Gathered::Walk(visiting) = &pending.gathered else {
            return None;
        };
        let (first, last) = visiting.left;
        Some(if visiting.walk.forward { first } else { last })
    }

    /// What every request has gathered that has not been answered.
    pub(super) fn all_gathered(&self) -> impl Iterator<Item = &Gathered> {
        let pending = self.slots.iter().filter_map(|slot| slot.pending.as_ref());
        pending.map(|pending| &pending.gathered)
    }

    /// Every request that has not been answered.
    pub(super) fn pending(&mut self) -> impl Iterator<Item = (RequestId, &mut Pending)> {
        (0..).zip(&mut self.slots).filter_map(|(slot, place)| {
            let request = RequestId {
                slot,
                generation: place.generation,
            };
            Some((request, place.pending.as_mut()?))
        })
    }
}
