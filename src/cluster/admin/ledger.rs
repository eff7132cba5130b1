//! The table that is the transaction coordinator's ledger. It is created by the first transaction, or when tokens are loaded, and each later
//! coordinator gets the same one.

use super::{Admin, Output};
use crate::cluster::message::{ActorId, OpenedLedger, TransactionMessage};
use crate::cluster::topology::Partition;
use crate::cluster::transaction::ledger;
use crate::replica::State;
use crate::value::key::PartitionHash;
use std::rc::Rc;

impl Admin {
    /// Creates an empty ledger.
    pub(in crate::cluster) fn create_ledger(&mut self, out: &mut Output<'_>) {
        let partition = self.new_partition(PartitionHash(0), &State::new(0), out);
        self.ledger = partition.map(|partition| (Rc::new(ledger::table()), partition));
    }

    /// Hands the ledger to a new transaction coordinator.
    #[inline(never)]
    pub(in crate::cluster) fn open_ledger(&mut self, out: &mut Output<'_>) {
        if self.ledger.is_none() {
            self.create_ledger(out);
        }
        let Some((table, partition)) = &self.ledger else {
            return;
        };
        self.next.coordinator += 1;
        let opened = OpenedLedger {
            table: Rc::clone(table),
            route: partition.route(),
            incarnation: self.next.coordinator,
            layout: Rc::new(self.layout.clone()),
        };
        let message = TransactionMessage::Ledger(Box::new(opened));
        out.runtime.send(ActorId::Admin, ActorId::Coordinator, message.into());
    }

    /// The partition of the transaction coordinator's ledger.
    pub fn ledger(&self) -> Option<&Partition> {
        Some(&self.ledger.as_ref()?.1)
    }
}
