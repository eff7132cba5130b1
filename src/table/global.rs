//! Global tables: one table with replicas in several regions. Each region has a table of its own, which knows the others.

use super::{IndexChange, IndexName, Table, TableChange, TableClass};
use crate::error::Error;
use crate::error::table::ReplicaFault;
use crate::ordered::OrderedMap;
use crate::time::Time;
use std::rc::Rc;

/// What a table knows of its replicas in other regions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GlobalTable {
    /// The other regions that have it, in the order in which they came.
    pub replicas: Vec<RegionReplica>,
    /// The replica from which others were made lately.
    pub source: Option<ReplicaSource>,
}

/// A replica from which another was made: for a while it cannot be deleted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaSource {
    /// Its region; `None` for the table itself.
    pub region: Option<Rc<str>>,
    /// Until when, in epoch milliseconds.
    pub until_ms: u64,
}

/// A replica in another region.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegionReplica {
    /// The region.
    pub region: Rc<str>,
    /// Where it stands.
    pub status: RegionReplicaStatus,
    /// What it has instead of the table's own settings.
    pub overrides: ReplicaOverrides,
}

impl RegionReplica {
    /// A replica that is there, with the settings that all share.
    pub fn active(region: Rc<str>) -> Self {
        RegionReplica {
            region,
            status: RegionReplicaStatus::Active,
            overrides: ReplicaOverrides::default(),
        }
    }
}

/// Settings of one replica that others do not share.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaOverrides {
    /// `ProvisionedThroughputOverride`
    pub read_units: Option<u64>,
    /// `OnDemandThroughputOverride`
    pub read_max: Option<u64>,
    /// `TableClassOverride`
    pub class: Option<TableClass>,
    /// `KMSMasterKeyId`
    pub key: Option<Rc<str>>,
    /// `GlobalSecondaryIndexes`: those that have a setting of their own.
    pub indexes: Vec<IndexOverrides>,
}

/// Settings of one global index of one replica that others do not share.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexOverrides {
    /// The index.
    pub index: IndexName,
    /// `ProvisionedThroughputOverride`
    pub read_units: Option<u64>,
    /// `OnDemandThroughputOverride`
    pub read_max: Option<u64>,
}

/// A change that the replica in another region has yet to make.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owed {
    /// The region.
    pub region: Rc<str>,
    /// The change.
    pub change: SharedChange,
}

/// A change of what replicas share, or know of each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SharedChange {
    /// The same request is carried out there.
    Request {
        /// The operation, by its name.
        operation: Rc<str>,
        /// The request, a flat tree.
        request: Rc<[u8]>,
    },
    /// The replica in this region has these settings instead of the table's own. That region changes them, others take note.
    Override(Rc<str>, ReplicaOverrides),
}

/// What the regions of a table have agreed on, beside who has it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RegionSettings {
    /// True if strongly consistent reads are so in all regions: `MultiRegionConsistency` is STRONG.
    pub is_strong: bool,
    /// The region that keeps the latest writes of such a table, and has no table itself.
    pub witness: Option<RegionWitness>,
    /// True if a replica may become a table of its own: `DisassociationProtectionEnabled` is false.
    pub may_leave: bool,
    /// `GlobalTableSettingsReplicationMode`, where it was set on a table without replicas.
    pub mode: Option<SettingsMode>,
}

impl RegionSettings {
    /// Those of a table without replicas.
    pub fn of_mode(mode: SettingsMode) -> Self {
        RegionSettings {
            mode: Some(mode),
            ..RegionSettings::default()
        }
    }
}

/// A region that keeps the latest writes of a table, and has no table itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegionWitness {
    /// The region.
    pub region: Rc<str>,
    /// Where it stands.
    pub status: RegionReplicaStatus,
}

/// Whether a table without replicas is to share its settings with those that it gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "named as in the API")]
pub enum SettingsMode {
    Enabled,
    Disabled,
}

/// Where a replica stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "named as in the API")]
pub enum RegionReplicaStatus {
    Creating,
    Updating,
    Active,
    Deleting,
}

/// When a row of a global table was written, and where. Later ones win.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RowVersion {
    /// For STRONG tables, it grows with each opening of the regions; 0 for others. A region that was not opened may hold an unconfirmed write
    /// with any time, which must lose against what a quorum writes later.
    pub epoch: u32,
    /// The time.
    pub at: Time,
    /// Of one moment, in which order the regions of a process have seen it.
    pub count: u64,
    /// The region.
    pub region: Rc<str>,
}

impl RowVersion {
    /// A version for a row whose own is not known: it loses against every write.
    #[must_use]
    pub fn unknown(&self) -> Self {
        RowVersion {
            epoch: 0,
            at: Time::default(),
            ..self.clone()
        }
    }
}

/// What a write of a row has replaced: of each other region, its latest write that was there, by the count of its version. Who replaces a write
/// knows of it, so that it is not lost.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ancestors(Option<Rc<OrderedMap<Rc<str>, u64>>>);

impl Ancestors {
    /// Those of a write that is made in a region, and replaces one with these.
    #[must_use]
    pub fn and(&self, replaced: &RowVersion, own: &str) -> Self {
        if &*replaced.region == own {
            return self.clone();
        }
        let mut all = self.0.as_deref().cloned().unwrap_or_default();
        all.insert(Rc::clone(&replaced.region), replaced.count);
        all.remove(own);
        Ancestors(Some(Rc::new(all)))
    }

    /// Whether a write is among them, or one of its region that came later.
    pub fn include(&self, region: &str, count: u64) -> bool {
        let latest = self.0.as_deref().and_then(|all| all.get(region));
        latest.is_some_and(|latest| count <= *latest)
    }

    /// By region.
    pub fn iter(&self) -> impl Iterator<Item = (&Rc<str>, &u64)> {
        self.0.iter().flat_map(|all| all.iter())
    }
}

impl FromIterator<(Rc<str>, u64)> for Ancestors {
    fn from_iter<I: IntoIterator<Item = (Rc<str>, u64)>>(all: I) -> Self {
        let mut known = OrderedMap::new();
        for (region, count) in all {
            known.insert(region, count);
        }
        Ancestors((!known.is_empty()).then(|| Rc::new(known)))
    }
}

/// What is to be done to the replicas of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplicaChange {
    /// A replica is made.
    Create(RegionReplica),
    /// The replica in this region is deleted.
    Delete(Rc<str>),
    /// Two other regions get the table, and it is strong in all of them. The second may be a witness.
    Unite(Vec<RegionReplica>, Option<Rc<str>>),
    /// All other regions lose a table that is strong in all of them.
    Separate,
    /// The replica in this region gets other settings than the table.
    Override(Rc<str>, ReplicaOverrides),
    /// The replica that is asked becomes a table of its own.
    Leave,
    /// It may do so or not: `DisassociationProtectionEnabled`.
    Protect(bool),
    /// `GlobalTableSettingsReplicationMode` of a table without replicas.
    Mode(SettingsMode),
}

impl ReplicaOverrides {
    /// These, with others over them.
    #[must_use]
    pub fn with(self, other: &ReplicaOverrides) -> Self {
        ReplicaOverrides {
            read_units: other.read_units.or(self.read_units),
            read_max: other.read_max.or(self.read_max),
            class: other.class.or(self.class),
            key: other.key.clone().or(self.key),
            indexes: other.indexes.iter().fold(self.indexes, |mut indexes, asked| {
                match indexes.iter_mut().find(|known| known.index == asked.index) {
                    Some(known) => {
                        known.read_units = asked.read_units.or(known.read_units);
                        known.read_max = asked.read_max.or(known.read_max);
                    }
                    None => indexes.push(asked.clone()),
                }
                indexes
            }),
        }
    }

    /// What an index has.
    pub fn index(&self, name: &IndexName) -> Option<&IndexOverrides> {
        self.indexes.iter().find(|known| known.index == *name)
    }
}

impl IndexOverrides {
    /// Forgets what changes for all replicas. Returns false if nothing is left.
    fn outlast(&mut self, change: &TableChange) -> bool {
        let is_billed_anew = change.billing.is_some();
        for asked in &change.indexes {
            match asked {
                IndexChange::Update {
                    name,
                    throughput,
                    on_demand,
                    ..
                } if *name == self.index => {
                    self.read_units = self.read_units.filter(|_| throughput.is_none());
                    self.read_max = self.read_max.filter(|_| on_demand.is_none());
                }
                IndexChange::Delete(name) if *name == self.index => return false,
                _ => {}
            }
        }
        !is_billed_anew && (self.read_units.is_some() || self.read_max.is_some())
    }
}

impl GlobalTable {
    /// Forgets what replicas have instead of settings that change for all of them.
    pub fn end_overrides(&mut self, change: &TableChange) {
        for ReplicaOverrides {
            read_units,
            read_max,
            class,
            indexes,
            key: _,
        } in self.replicas.iter_mut().map(|replica| &mut replica.overrides)
        {
            *read_units = read_units.filter(|_| change.throughput.is_none() && change.billing.is_none());
            *read_max = read_max.filter(|_| change.on_demand.is_none() && change.billing.is_none());
            *class = class.filter(|_| change.class.is_none());
            indexes.retain_mut(|index| index.outlast(change));
        }
    }

    /// Refuses to delete the replica in a region, `None` for the table itself, if another was made from it lately.
    ///
    /// # Errors
    /// ValidationException
    pub fn check_source(&self, region: Option<&str>, now: Time) -> Result<(), Error> {
        match &self.source {
            Some(source) if source.region.as_deref() == region && now.whole_ms() < source.until_ms => {
                Err(Error::invalid(ReplicaFault::Source))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// The replica in a region.
    pub fn replica(&self, region: &str) -> Option<&RegionReplica> {
        self.replicas.iter().find(|replica| &*replica.region == region)
    }

    /// The regions of the replicas that are there.
    pub fn present(&self) -> impl Iterator<Item = &Rc<str>> {
        let is_there = |replica: &&RegionReplica| match replica.status {
            RegionReplicaStatus::Active | RegionReplicaStatus::Updating => true,
            RegionReplicaStatus::Creating | RegionReplicaStatus::Deleting => false,
        };
        self.replicas.iter().filter(is_there).map(|replica| &replica.region)
    }

    /// The regions of all other replicas.
    pub fn regions(&self) -> Vec<Rc<str>> {
        self.replicas.iter().map(|replica| Rc::clone(&replica.region)).collect()
    }
}

impl Table {
    /// Whether strongly consistent reads of it are so in all regions.
    #[inline]
    pub fn is_strong(&self) -> bool {
        self.regions.as_deref().is_some_and(|settings| settings.is_strong)
    }

    /// The region that keeps its latest writes and has no table.
    pub fn witness(&self) -> Option<&RegionWitness> {
        self.regions.as_deref().and_then(|settings| settings.witness.as_ref())
    }

    /// The other regions that take part in what is strong everywhere; none until all of them do.
    pub fn peers(&self) -> Option<Vec<Rc<str>>> {
        let replicas = self.global.iter().flat_map(|global| &global.replicas);
        let replicas = replicas.map(|replica| (&replica.region, replica.status));
        let witness = self.witness().map(|witness| (&witness.region, witness.status));
        let peers = replicas.chain(witness);
        let peers = peers.map(|(region, status)| (status == RegionReplicaStatus::Active).then(|| Rc::clone(region)));
        peers
            .collect::<Option<Vec<_>>>()
            .filter(|peers| self.is_strong() && !peers.is_empty())
    }
}
