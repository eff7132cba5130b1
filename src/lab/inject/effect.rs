//! The kinds of fault, and what each does to a request. A new kind is a variant of [`Effect`] and an arm in `Effect::apply`.

use super::exception::{Exception, throttling_error};
use crate::error::{CancellationReason, Error};
use crate::executor::ItemAction;
use crate::request::Operation;
use crate::request::plan::{Plan, Work};
use crate::request::respond::Reply;

/// The effect of a fault on a request.
#[derive(Clone, Copy, Debug)]
pub enum Effect {
    /// The request is executed normally. The fault may still delay the response.
    None,
    /// The request is throttled as if its table had no capacity left. A batch of several actions still executes one.
    Throttle,
    /// The request is rejected.
    Reject(Exception),
    /// The request is executed, but its response is replaced by the exception.
    LoseResponse(Exception),
}

/// An effect, resolved for one request.
#[derive(Debug, Default)]
pub(super) struct Injection {
    /// Rejects the whole request.
    pub rejection: Option<Error>,
    /// The actions to leave out of a batch, by position.
    pub unprocessed: Vec<(usize, Error)>,
    /// Replaces the response after the request was executed.
    pub replacement: Option<Error>,
}

impl Effect {
    /// Resolves the effect for a request, given each action and whether the fault targets it. `None` if AWS never does this to such a
    /// request.
    pub(super) fn apply(
        self,
        operation: Operation,
        work: &Work,
        actions: &[(ItemAction<'_>, bool)],
    ) -> Option<Injection> {
        let error = |exception: Exception| exception.error_for(operation, work, actions);
        let mut injection = Injection::default();
        match self {
            Effect::None => {}
            Effect::Throttle => injection.throttle(work, actions)?,
            Effect::Reject(exception) => injection.rejection = Some(error(exception)?),
            Effect::LoseResponse(exception) => injection.replacement = Some(error(exception)?),
        }
        Some(injection)
    }
}

impl Injection {
    /// `None` if the request consumes no capacity.
    fn throttle(&mut self, work: &Work, actions: &[(ItemAction<'_>, bool)]) -> Option<()> {
        let throttled = |(action, is_target): &(ItemAction<'_>, bool)| is_target.then(|| throttling_error(*action));
        match work {
            Work::BatchGet(_) | Work::BatchWrite(_) => {
                let all = actions.iter().enumerate();
                self.unprocessed = all.filter_map(|(at, action)| Some((at, throttled(action)?))).collect();
                // A batch with no successful action fails as a whole, and so would return no unprocessed items.
                if self.unprocessed.len() == actions.len() && actions.len() > 1 {
                    self.unprocessed.remove(0);
                }
            }
            Work::TransactWrite(_) | Work::TransactGet(_) => {
                let reasons = actions.iter().map(|action| match throttled(action) {
                    Some(error) => CancellationReason::of(error),
                    None => Ok(CancellationReason::None),
                });
                let reasons = reasons.collect::<Result<_, _>>().ok()?;
                self.rejection = Some(Error::TransactionCanceledException { reasons });
            }
            _ => self.rejection = Some(throttled(actions.first()?)?),
        }
        Some(())
    }
}

/// Removes actions from a batch, and makes the response list them as unprocessed.
pub(super) fn without_unprocessed(mut plan: Plan, unprocessed: Vec<(usize, Error)>) -> Plan {
    match &mut plan.work {
        Work::BatchGet(gets) => remove(gets, &unprocessed),
        Work::BatchWrite(writes) => remove(writes, &unprocessed),
        _ => assert!(unprocessed.is_empty(), "only batches are partly executed"),
    }
    if !unprocessed.is_empty() {
        plan.reply = Reply::Partly(Box::new(plan.reply), unprocessed);
    }
    plan
}

fn remove<T>(actions: &mut Vec<T>, unprocessed: &[(usize, Error)]) {
    let mut positions = 0..;
    actions.retain(|_| {
        let position = positions.next();
        !unprocessed.iter().any(|(at, _)| Some(*at) == position)
    });
}
