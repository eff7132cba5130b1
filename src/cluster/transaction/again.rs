//! What the coordinator asks again, because a leader was lost or has given a request back.
//!
//! It knows of each transaction what is owed, and by whom. A partition's next leader finds what has been prepared in its log, so it may be
//! asked everything twice; and the ledger's rows are written whole.

use super::live::{Participant, Phase};
use super::{Access, BEGIN, Coordinator, DECIDE, END, MARK, log};
use crate::cluster::message::{ActorId, ControlMessage, PartitionId, TransactionId};
use crate::cluster::runtime::Runtime;
use crate::cluster::topology::{Layout, Partition, Route};
use crate::replica::{Decision, ToLeader};
use std::rc::Rc;

impl Coordinator {
    /// A partition has another leader: it is asked everything that the one before owes.
    #[cold]
    #[inline(never)]
    pub(in crate::cluster) fn on_moved(&mut self, route: Route, out: &mut Runtime) {
        self.learn_route(route);
        if let Access::Marking(ledger, _) | Access::Recovering(ledger, _) | Access::Open(ledger) = &mut self.access
            && ledger.route.partition == route.partition
        {
            Rc::make_mut(ledger).route = route;
        }
        for live in &mut self.live {
            let mut participants = live.participants.iter_mut();
            if let Some(known) = participants.find(|known| known.route.partition == route.partition) {
                known.route = route;
            }
        }
        for share in self.reads.iter_mut().flat_map(|reading| &mut reading.gets) {
            if share.0.partition == route.partition {
                share.0 = route;
            }
        }
        self.ask_again(Some(route.partition), out);
    }

    /// A leader does not serve, for the moment or for ever.
    pub(super) fn on_not_served(&mut self, out: &mut Runtime) {
        if !self.is_ticking {
            self.is_ticking = true;
            let after = out.timing().retry();
            out.set_timer(ActorId::Coordinator, after, ControlMessage::Tick.into());
        }
    }

    /// Its own timer.
    pub(in crate::cluster) fn on_tick(&mut self, out: &mut Runtime) {
        self.is_ticking = false;
        self.ask_again(None, out);
    }

    /// The partitions that are about to be asked again. A transaction that asked one of them now would overtake earlier ones, which would be
    /// refused then: it is asked for with them.
    pub(super) fn asked_again(&self) -> Vec<PartitionId> {
        if !self.is_ticking {
            return Vec::new();
        }
        let participants = self.live.iter().flat_map(|live| &live.participants);
        let owing = participants.filter(|participant| participant.owes);
        owing.map(|participant| participant.route.partition).collect()
    }

    /// The way to a partition, as far as it is known. The router's layout may be older than the news of a leader.
    pub(super) fn route(&self, partition: &Partition) -> Route {
        let known = self.routes.get(&partition.id).copied();
        known
            .filter(|known| known.ballot > partition.ballot)
            .unwrap_or(partition.route())
    }

    /// Takes over what the admin actor knows of leaders.
    pub(super) fn learn_routes(&mut self, layout: &Layout) {
        // News of a split may have come before the ledger.
        if layout.splits().len() > self.halves.len() {
            self.halves = layout.splits().to_vec();
        }
        for partition in layout.iter().flat_map(|(_, partitions)| partitions.all()) {
            let route = self.route(partition);
            self.learn_route(route);
        }
    }

    /// Takes note of the way to a partition. If that is half of another, transactions that were planned before the split need it, too.
    fn learn_route(&mut self, route: Route) {
        self.routes.insert(route.partition, route);
        for halves in &mut self.halves {
            let at = halves.routes.iter().position(|half| half.partition == route.partition);
            if let Some(half) = at.and_then(|at| Rc::make_mut(halves).routes.get_mut(at)) {
                *half = route;
            }
        }
    }

    /// Asks one partition, or all, what they owe, in the order of the transactions.
    pub(in crate::cluster) fn ask_again(&mut self, partition: Option<PartitionId>, out: &mut Runtime) {
        let concerns = |route: Route| partition.is_none_or(|partition| partition == route.partition);
        for known in self.live.iter_mut().flat_map(|live| &mut live.participants) {
            known.is_asked_again |= known.owes && concerns(known.route);
        }
        if let Some(ledger) = self.access.ledger()
            && concerns(ledger.route)
        {
            match &self.access {
                Access::Marking(..) => {
                    if let Some(mark) = ledger.mark() {
                        log(out, ledger.route, self.incarnation(), MARK, mark);
                    }
                }
                Access::Recovering(..) => self.walk(ledger, None, out),
                Access::Open(_) if self.sweeping => self.walk(ledger, None, out),
                Access::Open(_) | Access::Closed | Access::Opening => {}
            }
            for (id, write) in &self.ending {
                log(out, ledger.route, *id, END, write.clone());
            }
            for live in &self.live {
                match live.phase {
                    Phase::Beginning => log(out, ledger.route, live.id, BEGIN, ledger.begin(live)),
                    Phase::Deciding => log(out, ledger.route, live.id, DECIDE, ledger.decide(live)),
                    Phase::Preparing | Phase::Committing | Phase::Cancelling => {}
                }
            }
        }
        for live in &self.live {
            let owing = live
                .participants
                .iter()
                .filter(|known| known.owes && concerns(known.route));
            for participant in owing {
                match live.phase {
                    Phase::Preparing => participant.prepare(out),
                    Phase::Committing => participant.decide(live.id, Decision::Commit, out),
                    Phase::Cancelling => participant.decide(live.id, Decision::Cancel, out),
                    Phase::Beginning | Phase::Deciding => {}
                }
            }
        }
        for reading in &self.reads {
            reading.look(concerns, out);
        }
    }
}

impl Participant {
    /// Asks the partition to prepare its part.
    pub(super) fn prepare(&self, out: &mut Runtime) {
        if let Some(prepare) = &self.prepare {
            let prepare = ToLeader::Prepare {
                ballot: self.route.ballot,
                prepare: Rc::clone(prepare),
            };
            out.send(
                ActorId::Coordinator,
                ActorId::Replica(self.route.leader),
                prepare.into(),
            );
        }
    }

    /// Tells the partition how the transaction ends.
    pub(super) fn decide(&self, transaction: TransactionId, decision: Decision, out: &mut Runtime) {
        let message = ToLeader::Decide {
            partition: self.route.partition,
            ballot: self.route.ballot,
            transaction,
            decision,
        };
        out.send(
            ActorId::Coordinator,
            ActorId::Replica(self.route.leader),
            message.into(),
        );
    }
}
