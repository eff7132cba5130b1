//! Finds the tables whose committed state may have changed, in time proportional to their number.
//!
//! No code reports a change, so none can forget to. A table's rows and streams are a function of these inputs:
//!
//! | Input | A change is noticed because |
//! |---|---|
//! | its replicas and shard chains | their slots record every mutable access |
//! | the catalog and the layout | the catalog has a version, and a new partition starts actors |
//! | the ledger's decisions | a table with a prepared transaction counts as changed until that has ended |
//! | which replica is the most advanced | every table counts as changed while any partition is active |

use super::Cluster;
use super::consumers::stream::ShardChain;
use super::topology::TableOrIndex;
use crate::sort;
use crate::table::{ChangeStream, Table, TableId};
use std::rc::Rc;

/// Debug builds compare the skipped tables with their previous state, unless there are more tables than this.
const CROSS_CHECKED_TABLES_MAX: usize = 64;

/// A position in the changes of one cluster and its later clones. The default one precedes everything.
#[derive(Clone, Debug, Default)]
pub struct ChangeCursor {
    /// The catalog's version; `None` while a partition is active.
    catalog: Option<u64>,
    replicas: u64,
    shard_chains: u64,
    /// The tables that had a prepared transaction.
    prepared: Vec<TableId>,
}

/// A superset of the tables whose rows or streams have changed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ChangedTables {
    /// Any table, and the catalog.
    #[default]
    All,
    /// In ascending order. It may include a deleted table whose stream is retained.
    Only(Vec<TableId>),
}

impl ChangeCursor {
    /// Moves to the present, and returns what it has passed.
    pub fn advance(&mut self, cluster: &Cluster) -> ChangedTables {
        let (replicas, chains) = (&cluster.replicas, &cluster.consumers.shard_chains);
        let catalog = (!cluster.has_active_partitions()).then(|| cluster.latest_catalog().version());
        let mut ids = std::mem::take(&mut self.prepared);
        let is_known = catalog.is_some()
            && catalog == self.catalog
            && chains.visit_modified(self.shard_chains, |chain| ids.push(chain.table()))
            && replicas.visit_modified(self.replicas, |replica| {
                let owner = cluster.layout().owner_of(replica.partition());
                ids.extend(owner.map(|owner| owner.table));
            });
        (self.catalog, self.replicas, self.shard_chains) = (catalog, replicas.version(), chains.version());
        if is_known {
            sort::ascending(&mut ids);
            ids.dedup();
        } else {
            // A deleted table leaves the catalog first, and its stream gets records until its partitions are retired.
            let owners = cluster.layout().iter().map(|(owner, _)| owner);
            ids = (owners.filter(|owner| owner.index.is_none()).map(|owner| owner.table)).collect();
        }
        self.prepared
            .extend(ids.iter().filter(|id| has_prepared(cluster, **id)));
        if is_known {
            ChangedTables::Only(ids)
        } else {
            ChangedTables::All
        }
    }
}

/// Whether a partition of a table holds a prepared transaction.
pub(super) fn has_prepared(cluster: &Cluster, table: TableId) -> bool {
    let partitions = cluster.layout().get(TableOrIndex::table(table));
    let partitions = partitions.map(|partitions| partitions.all()).unwrap_or_default();
    let mut leaders = partitions
        .iter()
        .filter_map(|partition| cluster.most_advanced(partition));
    leaders.any(|leader| !leader.prepared().is_empty())
}

impl ChangedTables {
    /// Whether a table may have changed.
    pub fn contains(&self, table: TableId) -> bool {
        match self {
            ChangedTables::All => true,
            ChangedTables::Only(ids) => ids.binary_search(&table).is_ok(),
        }
    }

    /// The definitions of the tables, in the order of their names.
    pub fn tables<'c>(&self, cluster: &'c Cluster) -> Vec<&'c Rc<Table>> {
        let ChangedTables::Only(ids) = self else {
            return cluster.latest_catalog().after(None).collect();
        };
        let mut tables: Vec<_> = ids.iter().filter_map(|id| cluster.admin.table(*id)).collect();
        sort::by(&mut tables, |a, b| a.name.cmp(&b.name));
        tables
    }

    /// The definitions of their streams.
    pub fn streams<'c>(&self, cluster: &'c Cluster) -> Vec<&'c Rc<ChangeStream>> {
        let catalog = cluster.latest_catalog();
        let ChangedTables::Only(ids) = self else {
            return catalog.streams().iter().collect();
        };
        let mut streams = Vec::new();
        for chain in ids.iter().filter_map(|id| cluster.shard_chains_of(*id).next()) {
            let named = catalog.streams_of(chain.table_name().as_str()).iter();
            streams.extend(named.filter(|stream| stream.table == chain.table()));
        }
        streams
    }

    /// The shard chains of those streams.
    pub fn shard_chains<'c>(&self, cluster: &'c Cluster) -> Vec<&'c ShardChain> {
        match self {
            ChangedTables::All => cluster.shard_chains().collect(),
            ChangedTables::Only(ids) => ids.iter().flat_map(|id| cluster.shard_chains_of(*id)).collect(),
        }
    }

    /// Whether the caller should assert that the other tables are unchanged.
    #[inline]
    pub fn needs_cross_check(&self, cluster: &Cluster) -> bool {
        cfg!(debug_assertions)
            && *self != ChangedTables::All
            && cluster.latest_catalog().len() <= CROSS_CHECKED_TABLES_MAX
    }
}
