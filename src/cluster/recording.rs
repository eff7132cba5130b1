//! Selects the partitions whose [commits](Commits) are recorded.

use super::topology::TableOrIndex;
use super::{Cluster, Commits};
use crate::table::TableId;

impl Cluster {
    /// The commits in the tables of [`Cluster::record_commits`].
    pub fn commits(&mut self) -> &mut Commits {
        &mut self.runtime.commits
    }

    /// From now on, records the commits of exactly these tables.
    pub fn record_commits(&mut self, tables: &[TableId]) {
        let mut known = std::mem::take(&mut self.runtime.commits.partitions);
        known.retain(|_, (table, _)| tables.contains(table));
        for table in tables {
            let partitions = self.layout().get(TableOrIndex::table(*table));
            for partition in partitions.map(|partitions| partitions.all()).unwrap_or_default() {
                let applied = || self.most_advanced(partition).map(|replica| replica.applied());
                known.get_or_insert_with(partition.id, || (*table, applied().unwrap_or_default()));
            }
        }
        self.runtime.commits.partitions = known;
    }
}
