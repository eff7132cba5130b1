//! Target tracking: how the provisioned capacity of a table and of its global indexes follows what is consumed.
//!
//! This is what Application Auto Scaling does for DynamoDB, with the alarms that it sets in CloudWatch. Nothing here has a clock: the admin
//! actor brings what was consumed in the last minutes.

use super::{BillingMode, IndexName, ProvisionedThroughput, Table, TableName, Tag};
use crate::error::throttling::Access;
use std::rc::Rc;

/// What moves by itself of a table and its global indexes. Without a target, it is none at all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scaling {
    /// In the order in which they were set.
    pub targets: Vec<ScalableTarget>,
}

/// What is scaled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScaledPlace {
    /// The global index; `None` for the table itself.
    pub index: Option<IndexName>,
    /// Its read or its write capacity.
    pub access: Access,
    /// The other region that it is for: reads are scaled in each by itself. `None` for this region, and for writes.
    pub region: Option<Rc<str>>,
}

/// Between which bounds a capacity moves, and by which rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScalableTarget {
    /// What is scaled.
    pub of: ScaledPlace,
    /// The least capacity, in units a second.
    pub min: u64,
    /// The greatest.
    pub max: u64,
    /// `AutoScalingRoleArn`
    pub role: Option<Rc<str>>,
    /// The rule. Without one, nothing moves.
    pub policy: Option<ScalingPolicy>,
    /// `SuspendedState`
    pub suspended: Suspension,
    /// The target's tags in Application Auto Scaling.
    pub tags: Vec<Tag>,
}

/// The scaling activities that are suspended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Suspension {
    /// The capacity is not lowered.
    pub scale_in: bool,
    /// The capacity is not raised.
    pub scale_out: bool,
    /// Only reported: there are no scheduled actions.
    pub scheduled: bool,
}

/// A rule that tracks a target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScalingPolicy {
    /// Its name.
    pub name: Rc<str>,
    /// How much of the capacity is to be consumed, in thousandths of a percent.
    pub target: u64,
    /// `DisableScaleIn`: the capacity only grows.
    pub only_raises: bool,
    /// `ScaleInCooldown`, in seconds.
    pub lower_cooldown: Option<u64>,
    /// `ScaleOutCooldown`, in seconds.
    pub raise_cooldown: Option<u64>,
}

/// A change of what moves by itself. Each place gets a target, or has none any more.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScalingChange {
    /// In the order of the request.
    pub targets: Vec<(ScaledPlace, Option<ScalableTarget>)>,
    /// True if the answer shows the new state, and not the one before.
    pub shows_new: bool,
}

/// What was consumed in a minute, in half units; `None` for a minute of which nothing is known.
pub type Consumed = Option<u64>;

/// An alarm that raises the capacity needs so many minutes in a row.
const MINUTES_ABOVE: usize = 2;
/// An alarm that lowers it needs so many.
pub const MINUTES_BELOW: usize = 15;
/// The capacity is lowered when less is consumed than the target minus this, in thousandths of a percent.
const MARGIN: u64 = 20_000;
/// All of a capacity, in thousandths of a percent.
const WHOLE: u64 = 100_000;
/// Half units that one unit of capacity serves in a minute.
const HALVES_A_MINUTE: u64 = 2 * 60;

impl Scaling {
    /// The target of a place.
    pub fn get(&self, of: &ScaledPlace) -> Option<&ScalableTarget> {
        self.targets.iter().find(|target| target.of == *of)
    }

    /// What moves after a change; `None` if nothing does.
    pub fn changed(current: Option<&Scaling>, change: &ScalingChange) -> Option<Rc<Scaling>> {
        let mut next = current.cloned().unwrap_or_default();
        for (of, target) in &change.targets {
            let known = next.targets.iter().position(|known| known.of == *of);
            match (known.and_then(|at| next.targets.get_mut(at)), target) {
                (Some(known), Some(target)) => known.clone_from(target),
                (None, Some(target)) => next.targets.push(target.clone()),
                (_, None) => next.targets.retain(|known| known.of != *of),
            }
        }
        (!next.targets.is_empty()).then(|| Rc::new(next))
    }

    /// The same for a new replica in another region, which is made from the table in the region `source`. It begins with the settings of that
    /// table, and knows those of the other replicas.
    pub fn in_region(&self, source: &Rc<str>) -> Scaling {
        let reads = |target: &&ScalableTarget| target.of.access == Access::Read && target.of.region.is_none();
        let own = self.targets.iter().filter(|target| target.of.region.is_none());
        let others = self.targets.iter().filter(reads).map(|target| {
            let mut other = target.clone();
            other.of.region = Some(Rc::clone(source));
            other
        });
        let third = self.targets.iter().filter(|target| target.of.region.is_some());
        Scaling {
            targets: own.cloned().chain(others).chain(third.cloned()).collect(),
        }
    }
}

impl ScaledPlace {
    /// The name of a policy that was given none.
    pub fn policy_name(&self, table: &TableName) -> Rc<str> {
        let access = match self.access {
            Access::Read => "Read",
            Access::Write => "Write",
        };
        let table = table.as_str();
        Rc::from(match &self.index {
            None => format!("DynamoDB{access}CapacityUtilization:table/{table}"),
            Some(index) => {
                format!(
                    "DynamoDB{access}CapacityUtilization:table/{table}/index/{}",
                    index.as_str()
                )
            }
        })
    }
}

impl ScalableTarget {
    /// The capacity that follows from what was consumed, the last minute first; `None` if it stays.
    pub fn tracked(&self, current: u64, consumed: &[Consumed]) -> Option<u64> {
        let policy = self.policy.as_ref()?;
        let last = consumed.first().copied().flatten()?;
        // Compares without a division: `part` is greater than `whole` if more than the target is consumed.
        let part = |halves: u64| halves.saturating_mul(WHOLE);
        let whole = |target: u64| current.saturating_mul(HALVES_A_MINUTE).saturating_mul(target);
        let all = |minutes: usize, is_so: &dyn Fn(u64) -> bool| {
            let latest = consumed.get(..minutes).unwrap_or_default();
            !latest.is_empty() && latest.iter().all(|halves| halves.is_some_and(is_so))
        };
        let fitting = self.fitting(last);
        if all(MINUTES_ABOVE, &|halves| part(halves) > whole(policy.target)) {
            return (fitting > current && !self.suspended.scale_out).then_some(fitting);
        }
        let is_low = !policy.only_raises
            && !self.suspended.scale_in
            && all(MINUTES_BELOW, &|halves| {
                part(halves) < whole(policy.target.saturating_sub(MARGIN))
            });
        (is_low && fitting < current).then_some(fitting)
    }

    /// The capacity at which a minute's consumption, in half units, is the target.
    pub fn fitting(&self, consumed: u64) -> u64 {
        let target = self.policy.as_ref().map_or(WHOLE, |policy| policy.target);
        consumed
            .saturating_mul(WHOLE)
            .div_ceil(HALVES_A_MINUTE.saturating_mul(target).max(1))
            .min(self.max)
            .max(self.min)
    }

    /// Whether a capacity may change from one number to another at this moment.
    pub fn may_change(&self, throughput: &ProvisionedThroughput, (current, wanted): (u64, u64), now_ms: u64) -> bool {
        let Some(policy) = &self.policy else { return false };
        let (changed_ms, cooldown) = if wanted > current {
            (throughput.increased_ms, policy.raise_cooldown)
        } else {
            (
                throughput.decreased_ms.max(throughput.increased_ms),
                policy.lower_cooldown,
            )
        };
        let is_cool = match (changed_ms, cooldown) {
            (Some(changed), Some(seconds)) => now_ms.abs_diff(changed) >= seconds.saturating_mul(1_000),
            (None, _) | (_, None) => true,
        };
        is_cool && (wanted > current || throughput.may_be_lowered(now_ms))
    }

    /// True while nothing can move: the capacity is at its minimum, or never falls, and nothing was consumed in the last minute.
    pub fn is_at_rest(&self, current: u64, consumed: &[Consumed]) -> bool {
        let Some(policy) = &self.policy else { return true };
        let is_idle = consumed.first().copied().flatten().unwrap_or_default() == 0;
        let can_fall = current > self.min && !policy.only_raises && !self.suspended.scale_in && policy.target > MARGIN;
        is_idle && !can_fall
    }
}

impl Table {
    /// What moves by itself here, with the capacity that each has now. On demand nothing does.
    pub fn scaled(&self) -> impl Iterator<Item = (&ScalableTarget, u64)> {
        let scaling = self.scaling.iter().filter(|_| self.billing == BillingMode::Provisioned);
        let targets = scaling.flat_map(|scaling| &scaling.targets);
        targets.filter_map(|target| Some((target, self.capacity_of(&target.of)?)))
    }

    /// The provisioned capacity of a table or an index, if it is one of this region.
    pub fn throughput_of(&self, of: &ScaledPlace) -> Option<ProvisionedThroughput> {
        let own = match &of.index {
            None => Some(self.throughput),
            Some(name) => {
                let index = self.global_indexes.iter().find(|index| index.name == *name);
                index.map(|index| index.throughput)
            }
        };
        own.filter(|_| of.region.is_none())
    }

    fn capacity_of(&self, of: &ScaledPlace) -> Option<u64> {
        let units = self.throughput_of(of)?.units;
        Some(match of.access {
            Access::Read => units.read,
            Access::Write => units.write,
        })
    }

    /// Scales the writes of a new index, if other regions have replicas of it: between 1 and 10 units, at 70 percent.
    pub fn scale_new_index(&mut self, index: &IndexName) {
        if self.global.is_none() || self.billing != BillingMode::Provisioned {
            return;
        }
        let of = ScaledPlace {
            index: Some(index.clone()),
            access: Access::Write,
            region: None,
        };
        let target = ScalableTarget {
            of: of.clone(),
            min: 1,
            max: 10,
            role: None,
            suspended: Default::default(),
            tags: Vec::new(),
            policy: Some(ScalingPolicy {
                name: of.policy_name(&self.name),
                target: 70_000,
                only_raises: false,
                lower_cooldown: None,
                raise_cooldown: None,
            }),
        };
        let change = ScalingChange {
            targets: vec![(of, Some(target))],
            shows_new: false,
        };
        self.scaling = Scaling::changed(self.scaling.as_deref(), &change);
    }

    /// Forgets what was set for indexes that are gone.
    pub fn prune_scaling(&mut self) {
        let Some(mut scaling) = self.scaling.as_deref().cloned() else {
            return;
        };
        let indexes = &self.global_indexes;
        let is_there = |name: &IndexName| indexes.iter().any(|index| index.name == *name);
        scaling
            .targets
            .retain(|target| target.of.index.as_ref().is_none_or(is_there));
        self.scaling = (!scaling.targets.is_empty()).then(|| Rc::new(scaling));
    }

    /// The first place whose writes are not scaled although other regions have replicas: the table's own, or that of an index.
    pub fn unscaled_writes(&self) -> Option<Option<&IndexName>> {
        let own = std::iter::once(None);
        let mut places = own.chain(self.global_indexes.iter().map(|index| Some(&index.name)));
        places.find(|index| {
            let is_scaled = |target: &ScalableTarget| {
                target.of.access == Access::Write && target.of.index.as_ref() == *index && target.policy.is_some()
            };
            !self.scaling.iter().any(|scaling| scaling.targets.iter().any(is_scaled))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target(min: u64, max: u64, percent: u64) -> ScalableTarget {
        let of = ScaledPlace {
            index: None,
            access: Access::Write,
            region: None,
        };
        ScalableTarget {
            policy: Some(ScalingPolicy {
                name: of.policy_name(&TableName::new("Movies")),
                target: percent * 1_000,
                only_raises: false,
                lower_cooldown: None,
                raise_cooldown: None,
            }),
            of,
            min,
            max,
            role: None,
            suspended: Default::default(),
            tags: Vec::new(),
        }
    }

    /// Units of the last minutes, the latest first.
    fn minutes(units: &[u64]) -> Vec<Consumed> {
        units.iter().map(|units| Some(2 * units)).collect()
    }

    #[test]
    fn the_alarms_are_those_that_were_recorded_of_aws() {
        let seventy = target(1, 100, 70);
        // With a capacity of 1 and a target of 70 %, above 42 units a minute and below 30.
        assert_eq!(seventy.tracked(1, &minutes(&[42, 43])), None);
        assert_eq!(seventy.tracked(1, &minutes(&[43, 43])), Some(2));
        assert_eq!(seventy.tracked(1, &minutes(&[43])), None);
        assert_eq!(seventy.tracked(2, &minutes(&[59; 15])), None);
        assert_eq!(seventy.tracked(3, &minutes(&[60; 15])), Some(2));
        assert_eq!(seventy.tracked(3, &minutes(&[60; 14])), None);
        let mut gap = minutes(&[0; 15]);
        gap[14] = None;
        assert_eq!(seventy.tracked(3, &gap), None);
    }

    #[test]
    fn bounds_are_kept() {
        let seventy = target(5, 20, 70);
        assert_eq!(seventy.tracked(10, &minutes(&[6_000, 6_000])), Some(20));
        assert_eq!(seventy.tracked(20, &minutes(&[6_000, 6_000])), None);
        assert_eq!(seventy.tracked(10, &minutes(&[0; 15])), Some(5));
        assert!(seventy.is_at_rest(5, &minutes(&[0])));
        assert!(!seventy.is_at_rest(6, &minutes(&[0])));
        assert!(!seventy.is_at_rest(5, &minutes(&[1])));
        // What was set by hand below the minimum stays.
        assert_eq!(seventy.tracked(2, &minutes(&[0; 15])), None);
        assert!(seventy.is_at_rest(2, &minutes(&[0])));
    }
}
