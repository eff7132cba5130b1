//! Transactions whose partitions are split meanwhile: each half gets the part with its keys, and owes what the whole did.

use super::live::{Live, Participant};
use super::read::Reading;
use super::{Coordinator, Runtime};
use crate::cluster::topology::PartitionSplit;
use crate::replica::{Part, Prepare};
use crate::request::plan::Write;
use std::rc::Rc;

impl Coordinator {
    /// Two partitions have taken the place of one.
    #[cold]
    #[inline(never)]
    pub(in crate::cluster) fn on_split(&mut self, halves: Rc<PartitionSplit>, out: &mut Runtime) {
        for route in halves.routes {
            self.routes.insert(route.partition, route);
        }
        for live in &mut self.live {
            live.split(&halves);
        }
        for reading in &mut self.reads {
            reading.split(&halves);
        }
        self.halves.push(halves);
        self.ask_again(None, out);
    }
}

impl Live {
    /// The halves of a partition take part in its place.
    pub(super) fn split(&mut self, halves: &PartitionSplit) {
        let is_whole = |known: &Participant| known.route.partition == halves.parent;
        if let Some(at) = self.participants.iter().position(is_whole) {
            let parts = self.participants.remove(at).split(halves);
            self.participants.splice(at..at, parts);
        }
    }
}

impl Participant {
    /// The halves, but for one that has nothing to do with the transaction. Of what was found in the ledger nobody knows that.
    fn split(self, halves: &PartitionSplit) -> Vec<Participant> {
        let part = |at: usize| {
            let own = |(_, write): &&(Part, Write)| halves.child_of(write.key.hash) == at;
            let owned =
                |writes: &[(Part, Write)]| -> Vec<(Part, Write)> { writes.iter().filter(own).cloned().collect() };
            let route = halves.routes[at];
            let prepare = self.prepare.as_ref().map(|prepare| {
                Rc::new(Prepare {
                    transaction: prepare.transaction,
                    partition: route.partition,
                    record: prepare.record.clone(),
                    actions: owned(&prepare.actions),
                })
            });
            let is_known = self.prepare.is_some() || !self.actions.is_empty();
            let participant = Participant {
                route,
                actions: owned(&self.actions),
                prepare,
                ..self
            };
            let has_any = !participant.actions.is_empty()
                || participant
                    .prepare
                    .as_ref()
                    .is_some_and(|prepare| !prepare.actions.is_empty());
            (!is_known || has_any).then_some(participant)
        };
        [part(0), part(1)].into_iter().flatten().collect()
    }
}

impl Reading {
    /// Each half is asked for the items that it has.
    pub(super) fn split(&mut self, halves: &PartitionSplit) {
        let Some(at) = self.gets.iter().position(|(route, _)| route.partition == halves.parent) else {
            return;
        };
        let was_alone = self.gets.len() == 1;
        let (_, gets) = self.gets.remove(at);
        for (half, route) in halves.routes.iter().enumerate() {
            let own = gets.iter().filter(|(_, get)| halves.child_of(get.key.hash) == half);
            let own: Vec<_> = own.cloned().collect();
            if !own.is_empty() {
                self.gets.push((*route, Rc::new(own)));
            }
        }
        // One look was enough while one partition had everything.
        if was_alone && self.gets.len() > 1 {
            self.begin_again();
        }
    }
}
