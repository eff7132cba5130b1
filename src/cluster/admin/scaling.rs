//! Moves provisioned capacity by itself: each minute, as long as there is something to follow.
//!
//! A table has a timer only while something of it that scales was consumed lately, or has more capacity than its minimum. When it is at
//! rest, the next request wakes it.

use super::{Admin, Output, Step};
use crate::cluster::message::RequestId;
use crate::cluster::message::{ActorId, ControlMessage};
use crate::cluster::runtime::Runtime;
use crate::error::throttling::Access;
use crate::features::Feature;
use crate::metrics::{Query, consumed};
use crate::table::{
    Consumed, IndexChange, MINUTES_BELOW, ScalableTarget, ScaledPlace, Scaling, ScalingChange, Table, TableChange,
    TableId, TableStatistics, Throughput,
};
use crate::time::{Span, Time};
use std::rc::Rc;

const MINUTE: Span = Span::from_ms(60_000);
/// A table that is being changed cannot get its minimum yet. After this time it is tried again.
const PATIENCE: Span = Span::from_ms(1_000);

impl Admin {
    /// What moves by itself is set. The answer shows the table as it was, unless it is to show the new state.
    #[inline(never)]
    pub(super) fn change_scaling(
        &mut self,
        request: RequestId,
        table: &Rc<Table>,
        change: &ScalingChange,
        out: &mut Output<'_>,
    ) {
        Feature::Metrics.assert_built();
        if change.targets.is_empty() {
            return self.answer(request, Rc::clone(table), TableStatistics::default(), out);
        }
        let id = table.id;
        let mut next = Table::clone(table);
        next.scaling = Scaling::changed(table.scaling.as_deref(), change);
        let next = Rc::new(next);
        self.publish(Table::clone(&next), out);
        self.raise_to_minimum(id, out);
        self.follow_capacity(id, out.runtime);
        let shown = if change.shows_new { next } else { Rc::clone(table) };
        self.answer(request, shown, TableStatistics::default(), out);
    }

    /// Raises what lies below its minimum, once the table can be changed.
    pub(super) fn raise_to_minimum(&mut self, id: TableId, out: &mut Output<'_>) {
        Feature::Metrics.assert_built();
        let Some(table) = self.table(id).cloned() else { return };
        let raised = |(target, current): (&ScalableTarget, u64)| (current < target.min).then_some(target.min);
        let change = self.capacity_change(&table, &mut |target, current| raised((target, current)));
        if change == TableChange::default() {
            return;
        }
        if table.check_idle().is_err() {
            return out.set_timer(PATIENCE, Step::RaiseToMinimum(id));
        }
        self.carry_out(&table, &change, out);
    }

    /// Has the capacity of a table looked at when the present minute is over.
    pub(in crate::cluster) fn follow_capacity(&mut self, id: TableId, runtime: &mut Runtime) {
        if !Feature::Metrics.is_built() {
            return;
        }
        let is_scaled = self.table(id).is_some_and(|table| table.scaled().next().is_some());
        if is_scaled && self.followed.insert(id) {
            let minute = runtime.date().micros() / MINUTE.micros();
            let after = runtime.until(Time::from_micros(minute * MINUTE.micros()) + MINUTE);
            runtime.set_timer(ActorId::Admin, after, ControlMessage::Step(Step::Scale(id)).into());
        }
    }

    /// Whether a minute's end is awaited for the capacity of a table.
    pub(in crate::cluster) fn follows_capacity(&self, id: TableId) -> bool {
        self.followed.contains(&id)
    }

    /// A minute is over.
    #[inline(never)]
    pub(super) fn scale(&mut self, id: TableId, out: &mut Output<'_>) {
        Feature::Metrics.assert_built();
        self.followed.remove(&id);
        // A cluster without expiry shows a fixed state.
        let Some(table) = self.table(id).filter(|_| !self.is_expiry_paused).cloned() else {
            return;
        };
        let now = out.runtime.date();
        let mut is_at_rest = true;
        let change = self.capacity_change(&table, &mut |target, current| {
            let minutes = last_minutes(&table, target, now, out);
            is_at_rest &= target.is_at_rest(current, &minutes);
            let wanted = target.tracked(current, &minutes)?;
            let throughput = table.throughput_of(&target.of)?;
            let may_change = target.may_change(&throughput, (current, wanted), now.whole_ms());
            may_change.then_some(wanted)
        });
        if change != TableChange::default() && table.check_idle().is_ok() {
            self.carry_out(&table, &change, out);
        }
        if !is_at_rest {
            self.follow_capacity(id, out.runtime);
        }
    }

    /// The change of a table that gives each place the capacity that `wanted` says. Nothing changes if that is nothing. A place keeps what it has
    /// if UpdateTable would refuse the new capacity.
    fn capacity_change(
        &self,
        table: &Table,
        wanted: &mut dyn FnMut(&ScalableTarget, u64) -> Option<u64>,
    ) -> TableChange {
        let mut change = TableChange::default();
        for (target, current) in table.scaled() {
            let Some(units) = wanted(target, current) else { continue };
            let next = with_capacity(change.clone(), table, &target.of, units);
            // Nobody reads the error, which would name the region.
            if self.catalog.check_quota_of_change(table, &next, "").is_ok() {
                change = next;
            }
        }
        change
    }
}

/// What was consumed in the last minutes, the latest first.
fn last_minutes(table: &Table, target: &ScalableTarget, now: Time, out: &Output<'_>) -> Vec<Consumed> {
    let query = Query {
        metric: consumed(target.of.access),
        table: Some(table.name.as_str()),
        index: target.of.index.as_ref().map(|index| index.as_str()),
        operation: None,
        partition: None,
        region: None,
    };
    let this = now.micros() / MINUTE.micros();
    let start = |minutes_ago: u64| Time::from_micros(this.saturating_sub(minutes_ago) * MINUTE.micros());
    let span = (start(MINUTES_BELOW as u64), start(0));
    let known = out.runtime.metrics().get(&query, span, 1, now);
    let of = |minutes_ago: u64| {
        let at = start(minutes_ago);
        known
            .iter()
            .find(|(minute, _)| *minute == at)
            .map(|(_, sample)| sample.stat.sum)
    };
    (1..=MINUTES_BELOW as u64).map(of).collect()
}

/// A change of a table with another capacity for one place.
fn with_capacity(mut change: TableChange, table: &Table, of: &ScaledPlace, units: u64) -> TableChange {
    let with = |throughput: Throughput| match of.access {
        Access::Read => Throughput {
            read: units,
            ..throughput
        },
        Access::Write => Throughput {
            write: units,
            ..throughput
        },
    };
    let Some(name) = &of.index else {
        change.throughput = Some(with(change.throughput.unwrap_or(table.throughput.units)));
        return change;
    };
    let known = change.indexes.iter_mut().find_map(|index| match index {
        IndexChange::Update {
            name: known,
            throughput,
            ..
        } if known == name => throughput.as_mut(),
        _ => None,
    });
    match known {
        Some(throughput) => *throughput = with(*throughput),
        None => {
            let now = table.throughput_of(of).unwrap_or_default();
            change.indexes.push(IndexChange::Update {
                name: name.clone(),
                throughput: Some(with(now.units)),
                on_demand: None,
                warm: Default::default(),
            });
        }
    }
    change
}
