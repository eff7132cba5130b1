//! Looks at a replica after each message that it has handled, and remembers what every partition has committed.
//!
//! What it checks must hold at every moment, whatever goes wrong: committed entries never change, a ballot has one leader, place and
//! ballot name one entry, and one replica at most may answer consistent reads.

use super::report::{Finding, Reached};
use crate::cluster::{Ballot, Cluster, EventKind, PartitionId, ReplicaId, SequenceNumber};
use crate::replica::{Entry, Event, Likeness, Replica, RoleName};
use std::collections::BTreeMap;
use std::rc::Rc;

/// What is known of all partitions and replicas.
#[derive(Debug, Default)]
pub(super) struct Witness {
    partitions: BTreeMap<PartitionId, Known>,
    replicas: BTreeMap<ReplicaId, Seen>,
    /// Notes of the trace that were read.
    noted: u64,
    pub reached: Reached,
}

/// A partition.
#[derive(Debug, Default)]
struct Known {
    /// The place before its first entry: the half of a partition goes on counting where that ended.
    began: u64,
    /// Its committed entries, from the first on.
    committed: Vec<Rc<Entry>>,
    leaders: BTreeMap<u32, ReplicaId>,
    /// The entry of each place and ballot.
    entries: BTreeMap<(SequenceNumber, u32), Rc<Entry>>,
    members: Vec<ReplicaId>,
}

/// A replica as it was when it was looked at last.
#[derive(Clone, Copy, Debug, Default)]
struct Seen {
    /// Its log was compared up to here.
    compared: SequenceNumber,
    last: SequenceNumber,
    last_ballot: Ballot,
    served: bool,
    mirrored: bool,
}

impl Witness {
    /// All partitions that there ever were, the older first, and what each has committed.
    pub fn all_committed(&self) -> impl Iterator<Item = &Rc<Entry>> {
        self.partitions.values().flat_map(|known| &known.committed)
    }

    /// Looks at a replica.
    pub fn look(&mut self, cluster: &Cluster, id: ReplicaId) -> Result<(), Finding> {
        self.read_notes(cluster);
        let Some(replica) = cluster.replica(id) else {
            return Ok(());
        };
        let known = self.partitions.entry(replica.partition()).or_insert_with(|| Known {
            began: replica.log().trimmed().0,
            ..Known::default()
        });
        if !known.members.contains(&id) {
            known.members.push(id);
        }
        let seen = self.replicas.entry(id).or_default();
        let was_mirrored = std::mem::replace(&mut seen.mirrored, replica.likeness() == Likeness::Mirrored);
        self.reached.parted += usize::from(was_mirrored && !seen.mirrored);
        if replica.role() == RoleName::Leader {
            let leader = *known.leaders.entry(replica.promised().0).or_insert(id);
            if leader != id {
                return Err(Finding::TwoLeaders { one: leader, other: id });
            }
        }
        if seen.last > replica.log().last()
            || replica
                .log()
                .ballot_at(seen.last)
                .is_some_and(|ballot| ballot != seen.last_ballot)
        {
            self.reached.tails_cut += 1;
        }
        (seen.last, seen.last_ballot) = (replica.log().last(), replica.log().last_ballot());
        known.compare(&replica, seen)?;
        let serves = cluster.is_up(id) && replica.may_read_at(cluster.clock_of(id));
        if seen.served && !serves && replica.role() != RoleName::Leader && cluster.is_up(id) {
            self.reached.deposed += 1;
        }
        seen.served = serves;
        known.check_readers(cluster)
    }

    /// Looks at every replica: a fault may touch them all.
    pub fn look_at_all(&mut self, cluster: &Cluster) -> Result<(), Finding> {
        let ids: Vec<ReplicaId> = self.replicas.keys().copied().collect();
        ids.into_iter().try_for_each(|id| self.look(cluster, id))
    }

    fn read_notes(&mut self, cluster: &Cluster) {
        let trace = cluster.trace();
        let new = (trace.total() - self.noted) as usize;
        self.noted = trace.total();
        let notes = trace.events();
        let skipped = notes.len().saturating_sub(new);
        for note in notes.skip(skipped) {
            let count = match &note.kind {
                EventKind::Replica(Event::AdoptedLog { .. }) => &mut self.reached.logs_adopted,
                EventKind::Replica(Event::GaveUp { .. }) => &mut self.reached.gave_up,
                EventKind::Replica(Event::Recognised { .. }) => &mut self.reached.recognised,
                EventKind::Elected { .. } => &mut self.reached.elections,
                EventKind::Retried { .. } => &mut self.reached.retried,
                EventKind::ReplicaReplaced { .. } => &mut self.reached.replaced,
                EventKind::Split { .. } => &mut self.reached.split,
                EventKind::Quiescent => &mut self.reached.calmed,
                _ => continue,
            };
            *count += 1;
        }
    }
}

impl Known {
    /// The last place that is known to be committed.
    fn last(&self) -> u64 {
        self.began + self.committed.len() as u64
    }

    fn committed_at(&self, place: u64) -> Option<&Rc<Entry>> {
        let at = place.checked_sub(self.began + 1)?;
        self.committed.get(at as usize)
    }

    /// Compares the part of a log that is new with what everybody else's say.
    fn compare(&mut self, replica: &Replica, seen: &mut Seen) -> Result<(), Finding> {
        let (log, id) = (replica.log(), replica.id());
        let differs = || Finding::Log { id };
        for entry in log.behind(seen.compared) {
            let known = self
                .entries
                .entry((entry.sequence, entry.ballot.0))
                .or_insert_with(|| Rc::clone(entry));
            if !Rc::ptr_eq(known, entry) {
                return Err(differs());
            }
        }
        let committed = replica.committed();
        for place in seen.compared.0 + 1..=committed.0 {
            let Some(entry) = log.get(SequenceNumber(place)) else {
                // Others have applied it as well, and nobody needs it any more.
                continue;
            };
            match self.committed_at(place) {
                Some(known) if Rc::ptr_eq(known, entry) => {}
                None if self.last() + 1 == place => self.committed.push(Rc::clone(entry)),
                Some(_) | None => return Err(Finding::Committed { id }),
            }
        }
        // The last committed entry stands for all before it.
        let is_other = |known: &Rc<Entry>| log.ballot_at(committed).is_some_and(|ballot| ballot != known.ballot);
        if committed.0 > self.last() || self.committed_at(committed.0).is_some_and(is_other) {
            return Err(Finding::Committed { id });
        }
        seen.compared = committed;
        Ok(())
    }

    /// One replica at most may answer consistent reads, and it has applied all that was committed when anybody could before.
    fn check_readers(&self, cluster: &Cluster) -> Result<(), Finding> {
        let mut readers = self.members.iter().copied().filter(|id| {
            let replica = cluster.replica(*id);
            cluster.is_up(*id) && replica.is_some_and(|replica| replica.may_read_at(cluster.clock_of(*id)))
        });
        let Some(one) = readers.next() else { return Ok(()) };
        if let Some(other) = readers.next() {
            return Err(Finding::TwoReaders { one, other });
        }
        let applied = cluster.replica(one).map_or(0, |replica| replica.applied().0);
        if applied < self.last() {
            return Err(Finding::StaleReader { id: one });
        }
        Ok(())
    }
}
