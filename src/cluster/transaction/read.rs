//! A transaction of reads: each item is read twice. If no item was written between the two reads, and none was about to be, then
//! all items were like this at one moment between them. If one partition has all items, one read is enough.

use super::{Coordinator, answer, owner};
use crate::cluster::message::not_found;
use crate::cluster::message::{ActorId, RequestId, TransactionId};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::{Layout, Route};
use crate::error::{CancellationReason, Error, Invalid};
use crate::replica::{Part, Seen, ToLeader};
use crate::request::plan::{Get, Outcome};
use std::rc::Rc;

/// A transaction of reads that is not over.
#[derive(Clone, Debug)]
pub(super) struct Reading {
    pub id: TransactionId,
    pub request: RequestId,
    /// What is read where.
    pub gets: Vec<Share>,
    /// The look that is being taken.
    pub look: Look,
    /// Which items have been seen in this look.
    is_seen: Vec<bool>,
    /// What each item was like at the last look.
    seen: Vec<Option<Seen>>,
    /// Which items have been written, or are about to be.
    disturbed: Vec<bool>,
}

/// What is read in one partition.
type Share = (Route, Rc<Vec<(Part, Get)>>);

/// One of the two looks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Look {
    First,
    Last,
}

impl Reading {
    /// A transaction that has not looked at anything.
    pub fn new(id: TransactionId, request: RequestId, gets: Vec<(Route, Vec<(Part, Get)>)>) -> Self {
        let count = gets.iter().map(|(_, gets)| gets.len()).sum();
        Reading {
            id,
            request,
            look: if gets.len() > 1 { Look::First } else { Look::Last },
            gets: gets.into_iter().map(|(route, gets)| (route, Rc::new(gets))).collect(),
            is_seen: vec![false; count],
            seen: vec![None; count],
            disturbed: vec![false; count],
        }
    }

    /// Looks at the items of some partitions that have not been seen in this look.
    pub fn look(&self, concerns: impl Fn(Route) -> bool, out: &mut Runtime) {
        let is_missing = |(part, _): &(Part, Get)| self.is_seen.get(*part as usize) == Some(&false);
        for (route, gets) in &self.gets {
            if concerns(*route) && gets.iter().any(is_missing) {
                let message = ToLeader::Look {
                    ballot: route.ballot,
                    transaction: self.id,
                    gets: Rc::clone(gets),
                };
                out.send(ActorId::Coordinator, ActorId::Replica(route.leader), message.into());
            }
        }
    }

    /// Looks twice from here on, as if nothing had been seen.
    pub fn begin_again(&mut self) {
        self.look = Look::First;
        self.is_seen.fill(false);
        self.seen.fill(None);
        self.disturbed.fill(false);
    }

    /// Takes in what a partition has shown. True if the look is complete.
    pub fn on_seen(&mut self, seen: Vec<(Part, Seen)>) -> bool {
        for (part, seen) in seen {
            let part = part as usize;
            let (Some(place), Some(disturbed), Some(is_seen)) = (
                self.seen.get_mut(part),
                self.disturbed.get_mut(part),
                self.is_seen.get_mut(part),
            ) else {
                continue;
            };
            // A partition may be asked again after its leader was lost, and both answers may come.
            if std::mem::replace(is_seen, true) {
                continue;
            }
            let changed = place.as_ref().is_some_and(|earlier| !seen.is_unchanged_since(earlier));
            *disturbed |= seen.pending || changed;
            *place = Some(seen);
        }
        !self.is_seen.contains(&false)
    }

    /// Goes on to the last look, unless it was taken or what has been seen is enough to give up.
    pub fn looks_again(&mut self) -> bool {
        if self.look == Look::Last || self.disturbed.contains(&true) {
            return false;
        }
        self.look = Look::Last;
        self.is_seen.fill(false);
        true
    }

    /// What the looks have come to.
    pub fn result(self) -> Result<Outcome, Error> {
        if self.disturbed.contains(&true) {
            let reason = |disturbed| match disturbed {
                true => CancellationReason::TransactionConflict,
                false => CancellationReason::None,
            };
            return Err(Error::TransactionCanceledException {
                reasons: self.disturbed.into_iter().map(reason).collect(),
            });
        }
        let item = |seen: Option<Seen>| Some(seen?.row?.item().clone());
        Ok(Outcome::BatchGot(self.seen.into_iter().map(item).collect()))
    }
}

impl Coordinator {
    pub(super) fn on_read(
        &mut self,
        request: RequestId,
        gets: Vec<Result<Get, Invalid>>,
        layout: &Layout,
        out: &mut Runtime,
    ) {
        if gets.iter().any(Result::is_err) {
            let reason = |get: Result<Get, Invalid>| match get {
                Ok(_) => CancellationReason::None,
                Err(cause) => CancellationReason::ValidationError(cause),
            };
            let reasons = gets.into_iter().map(reason).collect();
            return answer(out, request, Err(Error::TransactionCanceledException { reasons }));
        }
        let mut shares: Vec<(Route, Vec<(Part, Get)>)> = Vec::with_capacity(1);
        for (part, get) in (0..).zip(gets.into_iter().flatten()) {
            let Some(partition) = owner(layout, &get.table, get.key.hash) else {
                return answer(out, request, Err(not_found()));
            };
            match shares.iter_mut().find(|(route, _)| route.partition == partition.id) {
                Some((_, share)) => share.push((part, get)),
                None => shares.push((self.route(partition), vec![(part, get)])),
            }
        }
        let id = self.next_id();
        let mut reading = Reading::new(id, request, shares);
        for halves in &self.halves {
            reading.split(halves);
        }
        reading.look(|_| true, out);
        self.reads.push(reading);
    }

    pub(super) fn on_looked(
        &mut self,
        id: TransactionId,
        seen: Result<Vec<(Part, Seen)>, Box<Error>>,
        out: &mut Runtime,
    ) {
        let Some(at) = self.reads.iter().position(|reading| reading.id == id) else {
            return;
        };
        let Some(reading) = self.reads.get_mut(at) else { return };
        let error = match seen {
            Ok(seen) => {
                if !reading.on_seen(seen) {
                    return;
                }
                if reading.looks_again() {
                    // A partition may have been asked twice. An answer that is left from the first look must not be taken for one to this.
                    let id = self.next_id();
                    if let Some(reading) = self.reads.get_mut(at) {
                        reading.id = id;
                        reading.look(|_| true, out);
                    }
                    return;
                }
                None
            }
            Err(error) => Some(*error),
        };
        let reading = self.reads.remove(at);
        let request = reading.request;
        answer(out, request, error.map_or_else(|| reading.result(), Err));
    }
}
