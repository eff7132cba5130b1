//! What the cluster does for tables that have replicas in other regions.

use super::Output;
use crate::cluster::{Admin, Cluster, Network};
use crate::ordered::OrderedSet;
use crate::table::{ReplicaOverrides, Table, TableId, TableName};
use std::rc::Rc;

impl Cluster {
    /// Does something whose messages take no time, whatever the network's latency: requests that follow must see its result.
    pub fn without_latency<T>(&mut self, act: impl FnOnce(&mut Cluster) -> T) -> T {
        let network = *self.network();
        let is_slow = network != Network::default();
        if is_slow {
            self.set_network(Network::default());
        }
        let result = act(self);
        self.drain(self.now());
        if is_slow {
            self.set_network(network);
        }
        result
    }

    /// Takes note of another region, and of the tables that it has now.
    pub fn know_region(&mut self, name: &str, tables: OrderedSet<Rc<str>>) {
        self.without_latency(|cluster| cluster.with_admin(|admin, out| admin.know_region(name, tables, out)));
    }

    /// Forgets the other regions: a copy of this one has no way to them.
    pub fn forget_regions(&mut self) {
        if self.latest_catalog().regions().next().is_some() {
            self.without_latency(|cluster| cluster.with_admin(|admin, out| admin.forget_regions(out)));
        }
    }

    /// Whether CREATING, UPDATING and DELETING are shown for a while.
    pub fn shows_transient_states(&self) -> bool {
        self.admin.shows_transient_states()
    }

    /// Makes the image version change, because versions of rows are to be stored.
    pub fn bump_image_version(&mut self) {
        self.changes += 1;
    }

    /// Changes what a table knows of other regions. Returns false if that has made no difference.
    pub fn edit_table(&mut self, table: &TableName, edit: impl FnOnce(&mut Table)) -> bool {
        let edited = self.with_table(table.as_str(), |admin, id, out| admin.edit_table(id, edit, out));
        edited == Some(true)
    }

    /// Takes note of whether another region has a replica.
    pub fn set_replica(&mut self, table: &TableName, region: &Rc<str>, is_there: bool) {
        self.with_table(table.as_str(), |admin, id, out| {
            admin.set_replica(id, region, is_there, out)
        });
    }

    /// Takes note of whether another region keeps the latest writes of a table.
    pub fn set_witness(&mut self, table: &TableName, region: &Rc<str>, is_there: bool) {
        self.with_table(table.as_str(), |admin, id, out| {
            admin.set_witness(id, region, is_there, out)
        });
    }

    /// Takes note of what the replica in a region has instead of the table's own settings; `None` for this region.
    pub fn set_overrides(&mut self, table: &TableName, region: Option<&Rc<str>>, overrides: ReplicaOverrides) {
        self.with_table(table.as_str(), |admin, id, out| {
            admin.set_overrides(id, region, overrides, out)
        });
    }

    /// Deletes the replica that is here.
    pub fn drop_replica(&mut self, table: &str) {
        self.with_table(table, |admin, id, out| admin.discard(id, out));
    }

    fn with_table<T>(&mut self, name: &str, act: impl FnOnce(&mut Admin, TableId, &mut Output<'_>) -> T) -> Option<T> {
        let id = self.latest_catalog().get(name)?.id;
        let result = self.with_admin(|admin, out| act(admin, id, out));
        self.drain(self.now());
        Some(result)
    }
}
