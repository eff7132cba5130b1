//! How far the other replicas of a global table have followed the changes of its definition.

use super::{Owed, RegionReplicaStatus, SharedChange, Table};
use crate::ordered::OrderedMap;
use std::borrow::Cow;
use std::rc::Rc;

/// The state of a table's exchange with its replicas in other regions. It is stored with the table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaSync {
    /// The number of the latest change of shared settings that was made in this region: see [`Table::shared_changes`].
    pub sent: u64,
    /// By region: the number of its latest change that this table has.
    pub applied: OrderedMap<Rc<str>, u64>,
    /// By region: a change of membership that it may not have stored.
    pub unconfirmed: OrderedMap<Rc<str>, Membership>,
    /// For a STRONG table: the [epoch](super::RowVersion::epoch) of its new versions.
    pub epoch: u32,
    /// By region: why it cannot apply the next change. This is not stored.
    pub rejections: OrderedMap<Rc<str>, Rc<str>>,
}

/// A change of the regions that have a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Membership {
    /// The other region is to have a replica.
    Create,
    /// The other region is to delete its replica.
    Delete,
    /// The other region's replica is to list this one, which is new.
    Join,
    /// This replica is to be disassociated once the other region has stored its writes.
    Leave,
}

impl Table {
    /// The state of its exchange with other regions.
    pub fn sync(&self) -> Cow<'_, ReplicaSync> {
        self.sync.as_deref().map_or_else(Cow::default, Cow::Borrowed)
    }

    /// The same, to be changed.
    pub fn sync_mut(&mut self) -> &mut ReplicaSync {
        Rc::make_mut(self.sync.get_or_insert_default())
    }

    /// Whether it has replicas, or one that it has deleted may still be stored.
    pub fn concerns_other_regions(&self) -> bool {
        self.global.is_some() || self.sync.as_ref().is_some_and(|sync| !sync.unconfirmed.is_empty())
    }

    /// The status of its replica in another region.
    pub fn replica_status(&self, region: &str) -> Option<RegionReplicaStatus> {
        Some(self.global.as_ref()?.replica(region)?.status)
    }

    /// The changes that a region has not stored. They are the latest ones, so the last has the number [`Table::shared_changes`].
    pub fn owed_to<'t>(&'t self, region: &'t str) -> impl Iterator<Item = &'t SharedChange> {
        let owed = self.owed.iter().filter(move |owed| &*owed.region == region);
        owed.map(|owed| &owed.change)
    }

    /// The changes that the region which is furthest behind has not stored.
    fn longest_queue(&self) -> Vec<&SharedChange> {
        let replicas = self.global.iter().flat_map(|global| &global.replicas);
        let queues = replicas.map(|replica| self.owed_to(&replica.region).collect::<Vec<_>>());
        queues.max_by_key(Vec::len).unwrap_or_default()
    }

    /// The number of the latest change of shared settings that was made in this region. Earlier releases stored changes without numbers.
    pub fn shared_changes(&self) -> u64 {
        self.sync().sent.max(self.longest_queue().len() as u64)
    }

    /// The number of the latest change of another region that this table has.
    pub fn applied_changes(&self, region: &str) -> u64 {
        self.sync().applied.get(region).copied().unwrap_or(0)
    }

    /// Queues a change for the other replicas. One that is being created gets it with its copy of the table.
    pub fn owe(&mut self, change: &SharedChange) {
        let Some(global) = self.global.clone() else { return };
        self.sync_mut().sent = self.shared_changes() + 1;
        self.owed.extend(global.present().map(|region| {
            Rc::new(Owed {
                region: Rc::clone(region),
                change: change.clone(),
            })
        }));
    }

    /// Extends a region's queue back to the change after number `applied`, as far as other queues still have those changes.
    pub fn owe_since(&mut self, region: &Rc<str>, applied: u64) {
        let (queue, missing) = (self.longest_queue(), self.shared_changes().saturating_sub(applied));
        if queue.len() > self.owed_to(region).count() {
            let changes = queue.iter().skip(queue.len().saturating_sub(missing as usize));
            let changes: Vec<SharedChange> = changes.copied().cloned().collect();
            self.drop_owed(region, u64::MAX);
            self.owed.extend(changes.into_iter().map(|change| {
                let region = Rc::clone(region);
                Rc::new(Owed { region, change })
            }));
        }
    }

    /// Drops the first changes of a region's queue.
    pub fn drop_owed(&mut self, region: &str, mut count: u64) {
        self.sync_mut().sent = self.shared_changes();
        self.owed.retain(|owed| {
            let is_dropped = count > 0 && &*owed.region == region;
            count -= u64::from(is_dropped);
            !is_dropped
        });
    }

    /// Forgets the exchange with a region whose replica is gone. To be called while that is still listed.
    pub fn end_sync(&mut self, region: &str) {
        self.drop_owed(region, u64::MAX);
        let sync = self.sync_mut();
        sync.applied.remove(region);
        sync.unconfirmed.remove(region);
        sync.rejections.remove(region);
    }

    /// Sets a replica back to CREATING, because its region has not stored it.
    pub fn create_replica_again(&mut self, region: &str) {
        self.end_sync(region);
        let replicas = self
            .global
            .iter_mut()
            .flat_map(|global| &mut Rc::make_mut(global).replicas);
        for replica in
            replicas.filter(|replica| &*replica.region == region && replica.status == RegionReplicaStatus::Active)
        {
            replica.status = RegionReplicaStatus::Creating;
        }
    }
}
