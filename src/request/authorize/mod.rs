//! Authorization: evaluates the resource policy of everything that a plan touches.
//!
//! There are no identity policies here. A principal of the tables' own account may do everything that no resource policy denies. A
//! principal of another account may do what one allows, if AWS supports the action across accounts. `targets` finds the actions and
//! resources of a plan, `parameters` their condition keys.

mod attributes;
mod parameters;
mod targets;

use super::plan::Plan;
use super::policy::{Access, Decision, Environment, Parameters, Policy, Principal};
use super::{Operation, named};
use crate::error::Error;
use crate::error::access::{AccessFault, Refusal};
use crate::features::Feature;
use crate::table::{Catalog, Origin};
use crate::value::flat::{Map, View};
use targets::{Resource, Target, targets};

/// A request of an authenticated caller.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The caller.
    pub principal: &'a Principal,
    /// When and from where it was received.
    pub environment: &'a Environment,
    /// The region and account of the tables.
    pub origin: &'a Origin,
    /// The operation.
    pub operation: Operation,
    /// The request's members.
    pub tree: &'a [u8],
}

/// Evaluates the policies of everything that a plan touches.
///
/// # Errors
/// AccessDeniedException
#[inline(never)]
pub fn authorize(request: &Request<'_>, plan: &Plan, catalog: &Catalog) -> Result<(), Error> {
    Feature::Access.assert_built();
    let targets = targets(request, plan, catalog);
    if targets.is_empty() && !request.is_same_account() {
        // The account as a whole, or a table that does not exist: no policy allows it.
        return Err(request.denied(request.operation.name(), &request.named_resource(), Refusal::NotAllowed));
    }
    let mut parsed = ParsedPolicy::default();
    for target in &targets {
        let policy = target.policy().map(|document| parsed.of(document)).transpose()?;
        request.check(target, policy)?;
    }
    request.check_lockout(&targets)
}

/// The policy that was parsed last: the actions of a transaction mostly share one.
#[derive(Default)]
struct ParsedPolicy<'a>(Option<(&'a str, Policy)>);

impl<'a> ParsedPolicy<'a> {
    fn of(&mut self, document: &'a str) -> Result<&Policy, Error> {
        let known = self.0.take().filter(|(known, _)| std::ptr::eq(*known, document));
        let entry = known.or_else(|| Some((document, Policy::read(document).ok()?)));
        // Stored policies were validated. If one cannot be read all the same, it must not grant access.
        let (_, policy) = self.0.insert(entry.ok_or(Error::InternalServerError)?);
        Ok(policy)
    }
}

impl<'a> Request<'a> {
    fn is_same_account(&self) -> bool {
        self.principal.account() == &*self.origin.account
    }

    fn member(&self, name: &str) -> Option<&'a str> {
        named::member(self.tree, name)
    }

    fn check(&self, target: &Target<'_>, policy: Option<&Policy>) -> Result<(), Error> {
        let refusal = match policy.map_or(Decision::Nothing, |policy| self.decide(target, policy)) {
            Decision::Deny => Refusal::Denied,
            Decision::Allow | Decision::Nothing if self.is_same_account() => return Ok(()),
            Decision::Allow if is_cross_account(self.operation) && target.resource.owns_policy() => return Ok(()),
            Decision::Allow | Decision::Nothing => Refusal::NotAllowed,
        };
        Err(self.denied(target.action, &target.arn(self.origin), refusal))
    }

    fn decide(&self, target: &Target<'_>, policy: &Policy) -> Decision {
        let parameters: Parameters = parameters::of(self, target);
        let access = Access {
            principal: self.principal,
            action: &qualified(target.action),
            resource: &target.arn(self.origin),
            resource_tags: target.tags(),
            origin: self.origin,
            environment: self.environment,
            parameters: &parameters,
        };
        match (policy.decide(&access), target.resource) {
            // A backup has the table's items, so a statement about the table covers it too.
            (Decision::Allow | Decision::Nothing, Resource::Backup(_)) => policy.decide(&Access {
                resource: &self.origin.table(&target.table.name),
                ..access
            }),
            (decision, _) => decision,
        }
    }

    /// A new policy must let its author replace it, unless the request confirms the lockout. It grants nothing before it is attached.
    fn check_lockout(&self, targets: &[Target<'_>]) -> Result<(), Error> {
        if self.operation != Operation::PutResourcePolicy || self.confirms_lockout() {
            return Ok(());
        }
        let policy = self.member("Policy").and_then(|text| Policy::read(text).ok());
        match (targets.first(), policy) {
            (Some(target), Some(policy)) => self.check(target, Some(&policy)),
            (None, _) | (_, None) => Ok(()),
        }
    }

    fn confirms_lockout(&self) -> bool {
        let confirmed = Map::read(self.tree)
            .ok()
            .and_then(|map| map.get(b"ConfirmRemoveSelfResourceAccess"));
        matches!(confirmed.map(|value| value.view()), Some(Ok(View::Bool(true))))
    }

    fn denied(&self, action: &str, resource: &str, refusal: Refusal) -> Error {
        Error::AccessDeniedException(AccessFault::NotAuthorized {
            principal: self.principal.arn.clone(),
            action: qualified(action),
            resource: resource.to_owned(),
            refusal,
        })
    }

    /// The resource as far as the request names one.
    fn named_resource(&self) -> String {
        let named = ["ResourceArn", "StreamArn", "TableArn", "TableName"]
            .into_iter()
            .find_map(|name| self.member(name));
        match named {
            Some(name) if name.starts_with("arn:") => name.to_owned(),
            Some(name) => format!(
                "arn:aws:dynamodb:{}:{}:table/{name}",
                self.origin.region, self.origin.account
            ),
            None => "*".to_owned(),
        }
    }
}

/// The operations that a policy can open to another account: those of AWS's list "DynamoDB API operations supported by resource-based
/// policies", and the other reads and writes of items.
fn is_cross_account(operation: Operation) -> bool {
    use Operation::*;
    let reads = [GetItem, BatchGetItem, TransactGetItems, Query, Scan, SearchVectors];
    let writes = [PutItem, UpdateItem, DeleteItem, BatchWriteItem, TransactWriteItems];
    let statements = [ExecuteStatement, BatchExecuteStatement, ExecuteTransaction];
    let tables = [DescribeTable, UpdateTable, DeleteTable];
    let tags = [ListTagsOfResource, TagResource, UntagResource];
    let streams = [DescribeStream, GetShardIterator, GetRecords];
    let groups: [&[Operation]; 6] = [&reads, &writes, &statements, &tables, &tags, &streams];
    groups.iter().any(|group| group.contains(&operation))
}

fn qualified(action: &str) -> String {
    format!("dynamodb:{action}")
}
