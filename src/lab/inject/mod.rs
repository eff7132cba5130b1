//! Fault injection for `db.faults`: selects requests, and rejects, throttles or delays them, or loses their responses.
//!
//! Faults apply to the plan, so an invalid request still gets its validation error. Each fault counts the requests that it selects, and
//! the first one that is due is injected. `effect.rs` has the kinds of fault.

mod effect;
mod exception;
mod key;

pub use effect::Effect;
pub use exception::Exception;
pub use key::LostKey;

use crate::error::Error;
use crate::executor::{CallResult, Executor, ItemAction, Override, Request, RequestMeter, with_arns};
use crate::request::plan::{Control, Plan, ShardAsk, Work};
use crate::request::{Operation, table_named};
use crate::table::Origin;
use crate::time::{Span, Time};
use effect::{Injection, without_unprocessed};

/// A fault to inject into requests.
#[derive(Clone, Debug)]
pub struct Fault {
    /// The requests that it counts.
    pub selector: Selector,
    /// How many of them it skips first.
    pub after: u32,
    /// How many it then affects; `None` for all.
    pub times: Option<u32>,
    /// Its effect on them.
    pub effect: Effect,
    /// The delay of their responses.
    pub delay: Span,
}

/// The requests that a fault counts.
#[derive(Clone, Debug)]
pub enum Selector {
    /// Valid requests to which the effect can apply.
    Matching {
        /// Only requests of this operation.
        operation: Option<Operation>,
        /// Only requests that access this table.
        table: Option<String>,
    },
    /// All requests in arrival order, so that a count identifies one. If the effect cannot apply to that request, the fault is dropped.
    All,
}

/// Identifies a fault or a lost key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FaultId(pub u32);

/// The injected faults of a region. Forks do not inherit them.
#[derive(Debug, Default)]
pub struct FaultInjector {
    /// The rules that can still apply, oldest first.
    rules: Vec<(FaultId, Rule)>,
    /// How often each rule was applied, by id.
    hits: Vec<u32>,
}

#[derive(Debug)]
enum Rule {
    /// Its `after` and `times` count down.
    Fault(Fault),
    Key(LostKey),
}

impl FaultInjector {
    /// Adds a fault.
    pub fn add(&mut self, fault: Fault) -> FaultId {
        self.add_rule((fault.times != Some(0)).then_some(Rule::Fault(fault)))
    }

    /// Makes a KMS key unusable for all tables that are encrypted with it, until the fault is removed.
    pub fn lose_key(&mut self, key: LostKey) -> FaultId {
        self.add_rule(Some(Rule::Key(key)))
    }

    fn add_rule(&mut self, rule: Option<Rule>) -> FaultId {
        let id = FaultId(u32::try_from(self.hits.len()).unwrap_or(u32::MAX));
        self.hits.push(0);
        self.rules.extend(rule.map(|rule| (id, rule)));
        id
    }

    /// Removes a fault.
    pub fn remove(&mut self, id: FaultId) {
        self.rules.retain(|(other, _)| *other != id);
    }

    /// Removes all faults.
    pub fn clear(&mut self) {
        self.rules.clear();
    }

    /// How many requests a fault has affected.
    pub fn hits(&self, id: FaultId) -> u32 {
        self.hits.get(id.0 as usize).copied().unwrap_or(0)
    }

    /// Whether requests must go through [`FaultInjector::intercept`].
    #[inline]
    pub fn is_active(&self) -> bool {
        !self.rules.is_empty()
    }

    /// Applies the fault that is due, if any, and passes what remains of the request to `execute`.
    #[cold]
    #[inline(never)]
    pub fn intercept(
        &mut self,
        executor: &mut Executor,
        now: Time,
        request: Request<'_>,
        planned: Result<Plan, Error>,
        execute: impl FnOnce(&mut Executor, Result<Plan, Error>) -> CallResult,
    ) -> CallResult {
        if planned.as_ref().is_ok_and(|plan| is_internal_read(&plan.work)) {
            return execute(executor, planned);
        }
        let planned = planned.and_then(|plan| self.check_keys(plan, executor.origin_of(request), now));
        let (Some((injection, delay)), Ok(plan)) = (self.select(request, planned.as_ref().ok()), &planned) else {
            return execute(executor, planned);
        };
        let cluster = &mut executor.cluster;
        let meter = RequestMeter::start(cluster, now, request.operation, &plan.work);
        for error in [&injection.rejection, &injection.replacement].into_iter().flatten() {
            meter.fail_injected(&mut cluster.counters(), error);
        }
        meter.throttle_parts(
            &mut cluster.counters(),
            injection.unprocessed.iter().map(|(at, error)| (*at, error)),
        );

        let origin = executor.origin_of(request);
        let error = injection.replacement.map(|error| with_arns(error, origin));
        let call = match injection.rejection {
            Some(error) => CallResult::rejected(with_arns(error, origin)),
            None => execute(
                executor,
                planned.map(|plan| without_unprocessed(plan, injection.unprocessed)),
            ),
        };
        executor.override_response(now, call, Override { error, delay })
    }

    /// Rejects a plan that needs a lost key.
    fn check_keys(&mut self, mut plan: Plan, origin: &Origin, now: Time) -> Result<Plan, Error> {
        for (id, rule) in &self.rules {
            if let Rule::Key(key) = rule {
                let checked = key.check(&mut plan, origin, now);
                checked.inspect_err(|_| count_hit(&mut self.hits, *id))?;
            }
        }
        Ok(plan)
    }

    /// Counts a request, and returns the injection and the delay that are due. `plan` is `None` for an invalid request.
    fn select(&mut self, request: Request<'_>, plan: Option<&Plan>) -> Option<(Injection, Span)> {
        let mut selected = None;
        self.rules.retain_mut(|(id, rule)| {
            let Rule::Fault(fault) = rule else { return true };
            let injection = plan.and_then(|plan| fault.injection(request, &plan.work));
            let counts_all = matches!(fault.selector, Selector::All);
            if injection.is_none() && !counts_all {
                return true;
            }
            if fault.after > 0 {
                fault.after -= 1;
                return true;
            }
            // If two faults are due, the older one applies, and the other waits for the next request.
            let Some(injection) = injection.filter(|_| selected.is_none()) else {
                return !counts_all;
            };
            selected = Some((injection, fault.delay));
            count_hit(&mut self.hits, *id);
            fault.times = fault.times.map(|times| times.saturating_sub(1));
            fault.times != Some(0)
        });
        selected
    }
}

fn count_hit(hits: &mut [u32], id: FaultId) {
    if let Some(hits) = hits.get_mut(id.0 as usize) {
        *hits = hits.saturating_add(1);
    }
}

impl Fault {
    /// `None` if the fault does not select the request, or its effect cannot apply to it.
    fn injection(&self, request: Request<'_>, work: &Work) -> Option<Injection> {
        let (operation, table) = match &self.selector {
            Selector::Matching { operation, table } => (*operation, table.as_deref()),
            Selector::All => (None, None),
        };
        if operation.is_some_and(|operation| operation != request.operation) {
            return None;
        }
        let is_target = |action: ItemAction<'_>| table.is_none_or(|table| action.table().name.as_str() == table);
        let actions = actions(work)?.into_iter();
        let actions: Vec<_> = actions.map(|action| (action, is_target(action))).collect();
        let accesses_table = match table {
            Some(table) if actions.is_empty() => names_table(request.tree, work, table),
            Some(_) => actions.iter().any(|(_, is_target)| *is_target),
            None => true,
        };
        accesses_table.then(|| self.effect.apply(request.operation, work, &actions))?
    }
}

/// The actions of `work`; `None` for a transaction with an invalid action, which is cancelled anyway.
fn actions(work: &Work) -> Option<Vec<ItemAction<'_>>> {
    ItemAction::all(work).into_iter().collect()
}

/// Whether a request without item actions names a table.
fn names_table(tree: &[u8], work: &Work, table: &str) -> bool {
    match work {
        Work::Control(Control::Create(spec)) => spec.name.as_str() == table,
        Work::Control(Control::Of(of, _)) => of.name.as_str() == table,
        _ => table_named(tree).is_some_and(|named| named == table),
    }
}

/// Whether the package's own stream subscribers are reading. Their iterators never expire, and faults do not apply to them.
fn is_internal_read(work: &Work) -> bool {
    match work {
        Work::Shard(read) => matches!(read.ask, ShardAsk::Records { from, .. } if from.issued_ms.is_none()),
        _ => false,
    }
}
