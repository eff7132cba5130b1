//! How often a table may be changed: some settings need a while between two changes, others have a quota.
//!
//! Only a region with transient states refuses changes for this. Decreases of capacity are counted by the table itself, and stored with it. The other
//! changes are forgotten when the region is closed.

use super::capacity::DECREASE_AFTER_MS;
use super::{Annotation, BillingMode, Moment, ProvisionedThroughput, Table, TableChange, TableClass};
use crate::error::resource::TooSoon;
use crate::error::{Error, Exceeded};
use crate::features::Feature;

/// How long deletion protection and policies cannot be changed again.
const SETTLED_AFTER_MS: u64 = 15_000;
/// The same for tags.
const TAGGED_AFTER_MS: u64 = 1_500;
const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

/// Switches to capacity on demand within a day.
const ON_DEMAND_MAX: usize = 4;
/// Changes of the table class within [`CLASSES_DAYS`].
const CLASSES_MAX: usize = 2;
const CLASSES_DAYS: u64 = 30;
/// Changes of encryption within a day. After these, the next one can be made [`ENCRYPTION_AFTER_MS`] after the last.
const ENCRYPTIONS_MAX: usize = 4;
const ENCRYPTION_AFTER_MS: u64 = 6 * HOUR_MS;

/// When a table was changed, in epoch milliseconds.
#[derive(Clone, Debug, Default)]
pub struct Changes {
    protection: Option<u64>,
    policy: Option<u64>,
    tags: Option<u64>,
    on_demand: Vec<u64>,
    class: Vec<u64>,
    encryption: Vec<u64>,
}

/// How many of these moments lie within a span before now.
fn within(moments: &[u64], span_ms: u64, now_ms: u64) -> usize {
    let recent = moments.iter().filter(|at| now_ms.abs_diff(**at) < span_ms);
    recent.count()
}

/// When something can be changed again, if that is not yet so.
fn again(changed_ms: Option<u64>, after_ms: u64, now_ms: u64) -> Option<String> {
    let again = changed_ms?.saturating_add(after_ms);
    (now_ms < again && again - now_ms <= after_ms).then(|| shown(again))
}

fn shown(at_ms: u64) -> String {
    Moment(at_ms).to_string()
}

impl Changes {
    /// Takes in an UpdateTable that makes `after` of a table, or refuses it. Protection, class and encryption each go alone in their calls. So
    /// nothing is counted here that is refused further on.
    ///
    /// # Errors
    /// ThrottlingException, LimitExceededException
    pub fn update(&mut self, table: &Table, after: &Table, change: &TableChange, now_ms: u64) -> Result<(), Error> {
        Feature::Simulation.assert_built();
        let name = || table.name.to_string();
        if change.deletion_protection.is_some() {
            if let Some(again) = again(self.protection, SETTLED_AFTER_MS, now_ms) {
                return Err(Error::ChangedTooSoon(TooSoon::Protection { table: name(), again }));
            }
            self.protection = Some(now_ms);
        }
        if let Some(lowered) = lowered_too_often(table, after, now_ms) {
            let last = lowered.decreased_ms.unwrap_or_default();
            return Err(Error::exceeded(Exceeded::Decreases {
                count: lowered.decreases_on(now_ms),
                last: shown(last),
                next: shown(last + DECREASE_AFTER_MS),
            }));
        }
        if table.billing != after.billing && after.billing == BillingMode::PayPerRequest {
            if within(&self.on_demand, DAY_MS, now_ms) >= ON_DEMAND_MAX {
                return Err(Error::exceeded(Exceeded::OnDemand { limit: ON_DEMAND_MAX }));
            }
            self.on_demand.push(now_ms);
        }
        let class = |table: &Table| table.class.unwrap_or(TableClass::Standard);
        if class(table) != class(after) {
            if within(&self.class, CLASSES_DAYS * DAY_MS, now_ms) >= CLASSES_MAX {
                return Err(Error::exceeded(Exceeded::Classes {
                    limit: CLASSES_MAX,
                    days: CLASSES_DAYS,
                }));
            }
            self.class.push(now_ms);
        }
        if change.encryption.is_some() {
            let count = within(&self.encryption, DAY_MS, now_ms);
            let last = self.encryption.last().copied();
            if count >= ENCRYPTIONS_MAX
                && let Some(next) = again(last, ENCRYPTION_AFTER_MS, now_ms)
            {
                return Err(Error::exceeded(Exceeded::Encryptions {
                    now: shown(now_ms),
                    count,
                    last: shown(last.unwrap_or_default()),
                    next,
                }));
            }
            self.encryption.push(now_ms);
        }
        Ok(())
    }

    /// Takes in a change of tags, a policy or Contributor Insights, which makes `after` of a table, or refuses it.
    ///
    /// # Errors
    /// ThrottlingException, LimitExceededException
    pub fn annotate(&mut self, table: &Table, after: &Table, change: &Annotation, now_ms: u64) -> Result<(), Error> {
        Feature::Simulation.assert_built();
        let name = || table.name.to_string();
        match change {
            Annotation::Tag(_) | Annotation::Untag(_) => {
                if again(self.tags, TAGGED_AFTER_MS, now_ms).is_some() {
                    return Err(Error::exceeded(Exceeded::Tags { table: name() }));
                }
                self.tags = Some(now_ms);
            }
            Annotation::Policy { of, .. } if table.policy_slot(*of) != after.policy_slot(*of) => {
                if let Some(again) = again(self.policy, SETTLED_AFTER_MS, now_ms) {
                    return Err(Error::ChangedTooSoon(TooSoon::Policy { table: name(), again }));
                }
                self.policy = Some(now_ms);
            }
            Annotation::Policy { .. } | Annotation::Insights { .. } => {}
        }
        Ok(())
    }
}

/// The capacity that a change lowers once too often on a day: the table's, or that of an index.
fn lowered_too_often(table: &Table, after: &Table, now_ms: u64) -> Option<ProvisionedThroughput> {
    if table.billing != after.billing {
        return None;
    }
    let indexes = table.global_indexes.iter().filter_map(|index| {
        let after = after.global_index(index.name.as_str())?;
        Some((index.throughput, after.throughput))
    });
    let mut all = std::iter::once((table.throughput, after.throughput)).chain(indexes);
    let lowered = all.find(|(before, after)| {
        let is_less = after.units.read < before.units.read || after.units.write < before.units.write;
        is_less && !before.may_be_lowered(now_ms)
    });
    lowered.map(|(before, _)| before)
}
