//! Catalog changes that global tables make directly, without a request.

use super::{Admin, Output};
use crate::cluster::{Cluster, Network};
use crate::ordered::OrderedSet;
use crate::table::{ReplicaOverrides, Table, TableId, TableName};
use std::rc::Rc;

impl Cluster {
    /// Runs `act` with an instant network, so that subsequent requests see its result.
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

    /// Registers another region and the names of its tables.
    pub fn know_region(&mut self, name: &str, tables: OrderedSet<Rc<str>>) {
        self.without_latency(|cluster| cluster.with_admin(|admin, out| admin.know_region(name, tables, out)));
    }

    /// Unregisters all other regions, which a fork cannot reach.
    pub fn forget_regions(&mut self) {
        if crate::features::Feature::GlobalTables.is_built() {
            self.record_commits(&[]);
            self.commits().take();
        }
        if self.latest_catalog().regions().next().is_some() {
            self.without_latency(|cluster| cluster.with_admin(|admin, out| admin.forget_regions(out)));
        }
    }

    /// Whether CREATING, UPDATING and DELETING last for a while.
    pub fn shows_transient_states(&self) -> bool {
        self.admin.shows_transient_states()
    }

    /// Changes the image version, so that new row versions are persisted.
    pub fn bump_image_version(&mut self) {
        self.changes += 1;
    }

    /// Edits a table's replication state. Returns false if nothing changed.
    pub fn edit_table(&mut self, table: &TableName, edit: impl FnOnce(&mut Table)) -> bool {
        let edited = self.with_table(table.as_str(), |admin, id, out| admin.edit_table(id, edit, out));
        edited == Some(true)
    }

    /// Records whether another region has a replica of the table.
    pub fn set_replica(&mut self, table: &TableName, region: &Rc<str>, is_present: bool) {
        self.with_table(table.as_str(), |admin, id, out| {
            admin.set_replica(id, region, is_present, out)
        });
    }

    /// Records whether another region is a witness for the table.
    pub fn set_witness(&mut self, table: &TableName, region: &Rc<str>, is_present: bool) {
        self.with_table(table.as_str(), |admin, id, out| {
            admin.set_witness(id, region, is_present, out)
        });
    }

    /// Records the setting overrides of a region's replica; `None` is this region.
    pub fn set_overrides(&mut self, table: &TableName, region: Option<&Rc<str>>, overrides: ReplicaOverrides) {
        self.with_table(table.as_str(), |admin, id, out| {
            admin.set_overrides(id, region, overrides, out)
        });
    }

    /// Deletes this region's replica of a table.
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
