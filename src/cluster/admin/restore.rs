//! Puts the tables and counters of a snapshot back in place.

use super::{Admin, Next, Output};
use crate::cluster::runtime::random::{Purpose, Random};
use crate::replica::State;
use crate::table::{Table, insights_settled, settled};
use crate::value::key::PartitionHash;

impl Admin {
    /// Takes in a table as it was stored, with the states of its partitions: restoring, before anything is served.
    ///
    /// A table that was being made, changed or filled is at rest, unless a large backfill is incomplete.
    pub(in crate::cluster) fn restore(
        &mut self,
        stored: &Table,
        shares: &[(PartitionHash, State)],
        out: &mut Output<'_>,
    ) {
        assert!(!self.names.contains_key(&stored.id), "a table is restored once");
        let mut table = insights_settled(&settled(stored));
        if let Some(setting) = &mut table.time_to_live {
            setting.status = setting.status.settled();
        }
        table.settle_kinesis();
        self.next.table = self.next.table.max(table.id.0 + 1);
        for index in table.fed_indexes() {
            self.next.index = self.next.index.max(index.id.0 + 1);
        }
        self.build(&table, shares, out);
        self.keep_creating(stored, &mut table, out.runtime);
        let id = table.id;
        self.publish(table, out);
        self.resume_table_builds(id, out);
        self.begin_sweepers(id, out);
        self.follow_capacity(id, out.runtime);
        self.begin_history(id, out);
    }

    /// Where the identifiers that outlive the process stand: the generator's position, the next table, index and stream.
    pub(in crate::cluster) fn counters(&self) -> ([u64; 2], [u32; 3]) {
        let Next {
            table, index, stream, ..
        } = self.next;
        (self.random.position(), [table, index, stream])
    }

    /// Goes on from [`Admin::counters`] of a region with that seed.
    pub(in crate::cluster) fn resume(&mut self, seed: u64, generator: [u64; 2], [table, index, stream]: [u32; 3]) {
        self.random = Random::at(seed, Purpose::Tables, generator);
        self.next.table = self.next.table.max(table);
        self.next.index = self.next.index.max(index);
        self.next.stream = self.next.stream.max(stream);
    }
}
