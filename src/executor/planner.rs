//! Turns a request into an authorized plan, through the plan cache and the expression cache.

use super::{InputKind, Request};
use crate::error::Error;
use crate::expression::ExpressionCache;
use crate::features::Feature;
use crate::request::authorize::{self, authorize};
use crate::request::plan::{self, KnownPlans, Plan, Work};
use crate::request::respond::Reply;
use crate::request::{Context, Operation, dispatch};
use crate::table::{Catalog, Origin};
use std::cell::RefCell;
use std::rc::Rc;

/// The caches of planning. A clone shares them, so that forks need not fill their own.
#[derive(Clone, Debug, Default)]
pub(super) struct Planner {
    expressions: Rc<RefCell<ExpressionCache>>,
    plans: Rc<RefCell<KnownPlans>>,
}

impl Planner {
    pub fn plan(&mut self, request: Request<'_>, catalog: &Rc<Catalog>, origin: &Origin) -> Result<Plan, Error> {
        let Request {
            caller,
            operation,
            tree,
        } = request;
        if Feature::Backups.is_built() && caller.is_some_and(|caller| caller.input == InputKind::RestoredRows) {
            return super::restore::plan(tree, catalog);
        }
        if request.is_sync_commit() {
            let (work, reply) = (
                Work::BatchWrite(plan::rows(tree, catalog)?),
                Reply::Answered(Vec::new()),
            );
            return Ok(Plan { work, reply });
        }
        // A trap in one fork leaves the shared caches borrowed forever.
        if self.expressions.try_borrow_mut().is_err() {
            self.expressions = Rc::default();
        }
        if !self.plans.try_borrow_mut().is_ok_and(|plans| plans.are_of(catalog)) {
            self.plans = Rc::new(RefCell::new(KnownPlans::of(catalog)));
        }
        let mut plans = self.plans.borrow_mut();
        let context = Context {
            expressions: &mut self.expressions.borrow_mut(),
            catalog,
            origin,
        };
        let plan = match plans.find(operation, tree) {
            Some(plan) => {
                debug_assert_eq!(
                    format!("{:?}", dispatch(operation, tree, context)),
                    format!("{:?}", Ok::<_, Error>(&plan))
                );
                plan
            }
            None => plan_and_cache(&mut plans, operation, tree, context)?,
        };
        if let Some(caller) = caller
            && let Some(principal) = &caller.principal
        {
            let request = authorize::Request {
                principal,
                environment: &caller.environment,
                origin,
                operation,
                tree,
            };
            authorize(&request, &plan, catalog)?;
        }
        Ok(plan)
    }
}

#[inline(never)]
fn plan_and_cache(
    plans: &mut KnownPlans,
    operation: Operation,
    tree: &[u8],
    context: Context<'_>,
) -> Result<Plan, Error> {
    // Stream subscriptions outlast a restore, which adds no records.
    if !matches!(operation, Operation::GetRecords | Operation::GetShardIterator) {
        context.catalog.check_available()?;
    }
    let plan = dispatch(operation, tree, context)?;
    plans.keep(operation, tree, &plan);
    Ok(plan)
}
